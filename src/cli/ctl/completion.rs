//! `completion`: lets kubectl complete the commands of the plugin.
//!
//! kubectl runs the program `kubectl_complete-multigres` with the words after `kubectl multigres`. It expects a
//! candidate on each line, and then a directive, as the library Cobra writes them.

use clap::{Arg, Command, CommandFactory, ValueHint};
use kube::ResourceExt;
use kube::api::ListParams;
use multigres_crds::v1alpha1::MultigresCluster;

use super::session::{Connection, Session};
use super::{Plugin, print_line};

/// The words of an unfinished command.
#[derive(Debug, clap::Args)]
pub struct Words {
    /// The last one is completed
    #[arg(last = true)]
    words: Vec<String>,
}

/// The program that kubectl runs.
pub const PROGRAM: &str = "#!/bin/sh\nexec kubectl-multigres complete-words -- \"$@\"";

/// Cobra's directives: complete nothing else, or names of files.
const NOTHING_ELSE: &str = ":4";
const FILES: &str = ":0";

/// Words that may follow.
#[derive(Debug, PartialEq, Eq)]
enum Candidates {
    These(Vec<String>),
    Clusters,
    Files,
}

/// Prints the candidates. Without a connection, there are no names of clusters.
pub async fn complete(Words { words }: &Words) -> std::io::Result<()> {
    let mut plugin = Plugin::command();
    plugin.build();
    let found = match candidates(&plugin, words) {
        Candidates::Files => return print_line(FILES),
        Candidates::These(found) => found,
        Candidates::Clusters => clusters(Connection::of_words(words)).await.unwrap_or_default(),
    };
    let prefix = words.last().map_or_default(String::as_str);
    found.iter().filter(|word| word.starts_with(prefix)).try_for_each(|word| print_line(word))?;
    print_line(NOTHING_ELSE)
}

async fn clusters(connection: Connection) -> anyhow::Result<Vec<String>> {
    let session = Session::open(connection).await?;
    let clusters = session.api::<MultigresCluster>().list_metadata(&ListParams::default()).await?;
    Ok(clusters.items.iter().map(ResourceExt::name_any).collect())
}

/// Candidates for the last word.
fn candidates(plugin: &Command, words: &[String]) -> Candidates {
    let Some((word, before)) = words.split_last() else { return Candidates::These(Vec::new()) };
    let Some(command) = before.iter().find_map(|word| plugin.find_subcommand(word)) else {
        let visible = plugin.get_subcommands().filter(|command| !command.is_hide_set());
        return Candidates::These(visible.map(|command| command.get_name().to_owned()).collect());
    };
    let option = before.last().and_then(|name| command.get_arguments().find(|option| is_named(option, name)));
    if let Some(option) = option.filter(|option| option.get_action().takes_values()) {
        let values = option.get_possible_values();
        let values: Vec<String> = values.iter().map(|value| value.get_name().to_owned()).collect();
        let is_file = option.get_value_hint() == ValueHint::AnyPath;
        return if is_file { Candidates::Files } else { Candidates::These(values) };
    }
    if word.starts_with('-') {
        let names = command.get_arguments().filter_map(Arg::get_long);
        return Candidates::These(names.map(|name| format!("--{name}")).collect());
    }
    match command.get_positionals().next() {
        Some(_) => Candidates::Clusters,
        None => Candidates::These(Vec::new()),
    }
}

fn is_named(option: &Arg, word: &str) -> bool {
    let long = word.strip_prefix("--").is_some_and(|name| option.get_long() == Some(name));
    long || option.get_short().is_some_and(|name| word == format!("-{name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn completions_depend_on_the_preceding_words() {
        let mut plugin = Plugin::command();
        plugin.build();
        let after =
            |words: &str| candidates(&plugin, &words.split(' ').map(str::to_owned).collect::<Vec<_>>());
        for (words, expected) in [("st", "status"), ("status -", "--watch"), ("status --output ", "json")] {
            let Candidates::These(found) = after(words) else { panic!("{words}") };
            assert!(found.iter().any(|word| word == expected), "{words}: {found:?}");
            assert!(!found.iter().any(|word| word == "complete-words"));
        }
        for (words, expected) in [
            ("status ", Candidates::Clusters),
            ("status --watch sm", Candidates::Clusters),
            ("plan -f ", Candidates::Files),
            ("status --namespace ", Candidates::These(Vec::new())),
        ] {
            assert_eq!(after(words), expected, "{words}");
        }
        for words in [&[][..], &["completion".to_owned(), String::new()]] {
            assert_eq!(candidates(&plugin, words), Candidates::These(Vec::new()));
        }
    }
}
