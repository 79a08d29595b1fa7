//! The transcript in `docs/plugin.md`: its commands are run in order, and must print the same output.

use std::path::Path;
use std::{env, fs};

use super::Person;
use crate::installation::{Installation, Namespace};
use crate::samples::{SMALL, converged};

/// Start of a block with commands and their output.
const BLOCK: &str = "```console\n";
const END: &str = "```\n";

/// Replaces the output of each command in a page by the current one.
fn transcript(page: &str, run: impl Fn(&str) -> String) -> String {
    let mut blocks = page.split(BLOCK);
    let mut transcript = blocks.next().unwrap().to_owned();
    for block in blocks {
        let (block, text) = block.split_once(END).unwrap();
        transcript += BLOCK;
        for command in block.lines().filter(|line| line.starts_with("$ ")) {
            transcript.extend([command, "\n", &run(command)]);
        }
        transcript.extend([END, text]);
    }
    transcript
}

/// Replaces the random parts in names of pods, which have a fixed length.
fn masked(text: &str) -> String {
    let mut masked = text.to_owned();
    for deployment in ["small-multiadmin-", "small-multigateway-a-"] {
        let pods = text.split_whitespace().filter(|word| word.starts_with(deployment));
        for pod in pods.map(|pod| pod.trim_end_matches(':')).filter(|pod| pod.len() > deployment.len() + 5) {
            masked = masked.replace(pod, &format!("{}xxxxx", &pod[..pod.len() - 5]));
        }
    }
    masked
}

#[tokio::test]
async fn the_transcript_is_up_to_date() {
    let installation = Installation::shared().await;
    // The output contains the name of the namespace.
    let namespace = Namespace::create(installation, "shop").await;
    namespace.apply(SMALL).await.unwrap();
    converged(&namespace, "small").await;
    let person = Person::of(&namespace);
    person.file("larger.yaml", &SMALL.replace("replicas: 2", "replicas: 3"));

    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/plugin.md");
    let committed = fs::read_to_string(&path).unwrap();
    let run = |command: &str| {
        let args = command.strip_prefix("$ kubectl multigres ").unwrap();
        let result = person.run(&args.split_whitespace().collect::<Vec<_>>());
        // In the documentation, the namespace comes from the user's context.
        masked(&(result.out + &result.err)).replace(" --namespace shop", "")
    };
    let present = transcript(&committed, run);
    if env::var_os("UPDATE").is_some() {
        fs::write(&path, &present).unwrap();
        return;
    }
    assert!(committed.contains(BLOCK));
    assert!(committed == present, "docs/plugin.md is out of date: make generate\n{present}");
}
