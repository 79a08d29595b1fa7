//! Runs psql on several shards with the same input, and shows the result of each.

use std::io::{Read, Write};
use std::pin::pin;
use std::process::{Command, Output, Stdio};
use std::sync::Arc;
use std::{future, thread};

use anyhow::Context;
use futures::{FutureExt, StreamExt, stream};
use multigres_webhooks::rules::text::count;
use tokio::io::AsyncWriteExt;
use tokio::sync::oneshot;

/// Number of shards on which psql runs at the same time.
const PARALLEL: usize = 8;

/// All of the input, once it has ended, or the reason why it cannot be read.
type Input = Result<Arc<[u8]>, String>;

/// Reads an input in the background. A psql with `--command` does not read it, and must not wait for its end.
pub fn read(mut source: impl Read + Send + 'static) -> impl Future<Output = Input> + Clone {
    let (sender, receiver) = oneshot::channel();
    thread::spawn(move || {
        let mut bytes = Vec::new();
        let read = source.read_to_end(&mut bytes).map_err(|error| error.to_string());
        sender.send(read.map(|_| Arc::from(bytes))).ok();
    });
    receiver.map(|read| read.unwrap_or_else(|error| Err(error.to_string()))).shared()
}

/// Runs the command of each shard, also after a failure, and writes the results in their order. Returns true if all
/// have succeeded.
pub async fn run(
    commands: Vec<(String, Command)>,
    input: impl Future<Output = Input> + Clone,
    out: &mut impl Write,
    errors: &mut impl Write,
) -> anyhow::Result<bool> {
    let all = count(i64::try_from(commands.len())?, "shard");
    let results = stream::iter(commands).map(|(shard, command)| {
        let input = input.clone();
        async move { (shard, output(command, input).await) }
    });
    let (mut results, mut failed) = (pin!(results.buffered(PARALLEL)), Vec::new());
    while let Some((shard, result)) = results.next().await {
        let (has_succeeded, printed, messages) = match result {
            Ok(Output { status, stdout, stderr }) => (status.success(), stdout, stderr),
            Err(error) => (false, Vec::new(), format!("{error:#}\n").into_bytes()),
        };
        writeln!(out, "-- {shard}: {}", if has_succeeded { "succeeded" } else { "failed" })?;
        out.write_all(&printed)?;
        out.flush()?;
        errors.write_all(&messages)?;
        failed.extend((!has_succeeded).then_some(shard));
    }
    if !failed.is_empty() {
        writeln!(errors, "failed on {} of {all}: {}", failed.len(), failed.join(", "))?;
    }
    Ok(failed.is_empty())
}

/// Runs a command. It gets all of the input or nothing, because a part of a statement may be another statement.
async fn output(command: Command, input: impl Future<Output = Input>) -> anyhow::Result<Output> {
    let mut command = tokio::process::Command::from(command);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    let mut child = command.spawn().context(super::NO_KUBECTL)?;
    let pipe = child.stdin.take();
    let unreadable = async move {
        match (input.await, pipe) {
            (Err(why), _) => return why,
            // If the command has ended already, its status tells why.
            (Ok(bytes), Some(mut pipe)) => drop(pipe.write_all(&bytes).await),
            (Ok(_), None) => {}
        }
        future::pending().await
    };
    tokio::select! {
        output = child.wait_with_output() => Ok(output?),
        why = unreadable => anyhow::bail!("standard input cannot be read: {why}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn results(scripts: &[&str], input: impl Future<Output = Input> + Clone) -> (bool, String, String) {
        let command = |(script, number): (&&str, u8)| {
            let mut command = Command::new("sh");
            command.args(["-c", script]);
            (format!("g/{number}"), command)
        };
        let (mut out, mut errors) = (Vec::new(), Vec::new());
        let commands = scripts.iter().zip(1..).map(command).collect();
        let has_succeeded = run(commands, input, &mut out, &mut errors).await.unwrap();
        (has_succeeded, String::from_utf8(out).unwrap(), String::from_utf8(errors).unwrap())
    }

    #[tokio::test]
    async fn every_shard_gets_the_input_and_a_failure_stops_no_other() {
        let found = results(&["cat", "echo no >&2; exit 3", "cat"], read(&b"select 1;\n"[..])).await;
        let out = "-- g/1: succeeded\nselect 1;\n-- g/2: failed\n-- g/3: succeeded\nselect 1;\n";
        assert_eq!(found, (false, out.to_owned(), "no\nfailed on 1 of 3 shards: g/2\n".to_owned()));
    }

    #[tokio::test]
    async fn a_command_that_reads_nothing_does_not_wait_for_the_input() {
        let found = results(&["echo 1"], future::pending()).await;
        assert_eq!(found, (true, "-- g/1: succeeded\n1\n".to_owned(), String::new()));
    }

    #[tokio::test]
    async fn an_unreadable_input_is_a_failure() {
        let (has_succeeded, _, errors) = results(&["cat"], future::ready(Err("broken".to_owned()))).await;
        assert!(!has_succeeded && errors.starts_with("standard input cannot be read: broken"), "{errors}");
    }
}
