//! PostgreSQL's own log, which each instance writes to its volume.

use std::process::Stdio;
use std::time::Duration;

use futures::stream::LocalBoxStream;
use futures::{StreamExt, stream};
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use super::line::{self, Line};
use super::source::Source;
use crate::cli::ctl::kubectl;
use crate::cli::ctl::session::Session;

/// Path of the log in a pod of an earlier release, which does not name it.
const FILE: &str = "/data/pg_data/postgresql.log";
/// Maximum number of earlier lines. There is a limit because that file grows without one.
const MOST: i64 = 100_000;
/// Longest time to read the earlier lines.
const READ_TIMEOUT: Duration = Duration::from_mins(1);
/// Number of logs that are read at the same time.
const PARALLEL: usize = 8;
/// Maximum age of the earlier lines that are shown for an instance that starts later.
const RECENT: SignedDuration = SignedDuration::from_mins(1);

/// The end of each log. Prints an error for each log that cannot be read, and returns the others.
pub async fn read(
    session: &Session,
    sources: &[Source],
    tail: Option<i64>,
    after: Option<Timestamp>,
) -> Vec<(Source, Vec<Line>)> {
    let count = tail.unwrap_or(MOST).to_string();
    let log = |source| {
        let output = kubectl::output(command(session, source, &["-n", &count]), READ_TIMEOUT);
        async move { (source, output.await) }
    };
    let mut logs = Vec::new();
    for (source, answer) in stream::iter(sources).map(log).buffered(PARALLEL).collect::<Vec<_>>().await {
        match answer {
            Ok(text) => {
                let texts: Vec<String> = text.lines().map(stamped).collect();
                let mut lines = line::lines(source, texts.iter().map(String::as_str));
                // This also removes the rest of a message that began before the first line.
                lines.retain(|line| line.time > after.unwrap_or(Timestamp::MIN));
                logs.push((source.clone(), lines));
            }
            Err(why) => {
                eprintln!("{source}: {why}");
                // If the user lacks this permission, the other logs cannot be read either.
                if why.contains(" is forbidden: ") {
                    break;
                }
            }
        }
    }
    logs
}

/// The lines of a log after a time, as they are written. Without a time, those of the last minute come first.
pub fn follow(session: &Session, source: Source, after: Option<Timestamp>) -> LocalBoxStream<'static, Line> {
    let now = Timestamp::now();
    let after = after.unwrap_or_else(|| now.saturating_sub(RECENT).unwrap_or(now));
    // `-F` continues if the file is replaced, for example when an instance is recreated.
    let mut tail = Command::from(command(session, &source, &["-n", "1000", "-F"]));
    let child = tail.stdin(Stdio::null()).stdout(Stdio::piped()).kill_on_drop(true).spawn();
    let mut child = match child {
        Ok(child) => child,
        Err(error) => {
            eprintln!("{source}: kubectl cannot be started: {error}");
            return stream::empty().boxed_local();
        }
    };
    let Some(out) = child.stdout.take() else { return stream::empty().boxed_local() };
    // The process ends when the stream is dropped.
    let texts = stream::unfold((child, BufReader::new(out).split(b'\n')), |(child, mut texts)| async move {
        let text = texts.next_segment().await.ok().flatten()?;
        Some((String::from_utf8_lossy(&text).into_owned(), (child, texts)))
    });
    let mut last = Timestamp::MIN;
    let line = move |text: String| {
        let line = Line::new(&source, &stamped(&text), last);
        last = line.time;
        std::future::ready((line.time > after).then_some(line))
    };
    texts.filter_map(line).boxed_local()
}

fn command(session: &Session, source: &Source, options: &[&str]) -> std::process::Command {
    let mut tail = kubectl::exec(session, &source.pod, &[]);
    tail.arg("tail").args(options).arg(source.copied_file.as_deref().unwrap_or(FILE));
    tail
}

/// A line with its time first, as the logs of containers have it. Multigres sets the time zone of the log to UTC.
fn stamped(line: &str) -> String {
    // A line that begins with a tab continues the message of the previous line.
    if line.starts_with('\t') {
        return line.to_owned();
    }
    let mut words = std::iter::once(0).chain(line.match_indices(' ').map(|(space, _)| space + 1));
    let timed = words.find_map(|start| {
        let mut words = line[start..].splitn(4, ' ');
        let (date, time, _zone) = (words.next()?, words.next()?, words.next()?);
        let time: Timestamp = format!("{date}T{time}Z").parse().ok()?;
        Some(format!("{time} {}{}", line[..start].trim_start(), words.next().unwrap_or_default()))
    });
    timed.unwrap_or_else(|| line.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timestamp_is_moved_to_the_start_of_the_line() {
        for (line, expected) in [
            (
                " 2026-11-30 02:34:12.468 UTC [54] LOG:  restored",
                "2026-11-30T02:34:12.468Z [54] LOG:  restored",
            ),
            (
                "10.0.0.1 2026-11-30 02:34:12.5 UTC [9] postgres@app ERROR:  no",
                "2026-11-30T02:34:12.5Z 10.0.0.1 [9] postgres@app ERROR:  no",
            ),
            ("2026-11-30 02:34:12 UTC", "2026-11-30T02:34:12Z "),
            ("\tselect 2026-11-30 02:34:12 UTC", "\tselect 2026-11-30 02:34:12 UTC"),
            ("postgres: no time", "postgres: no time"),
            ("", ""),
        ] {
            assert_eq!(stamped(line), expected);
        }
    }
}
