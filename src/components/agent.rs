//! Calls the agent beside an instance's PostgreSQL, which has the programs, the data and the access to the backups.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use multigres_agent::calls::{Attempt, Call, Run, Work};
use multigres_agent::{DIRECTORY, PROGRAM, versioned_name};
use serde::de::DeserializeOwned;
use tokio::time::sleep;

use super::registered::Pooler;
use super::{Error, sql};

/// Longest duration of a call.
const CALL: Duration = Duration::from_secs(30);
/// First and longest pause between two looks at some work.
const PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(5));
/// The exit code of a shell that lacks a program.
const NOT_FOUND: &str = "127";
/// The bytes of a program that fit into one statement.
const PART: usize = 1 << 20;

/// Makes a call about a topic, on which an instance has one at a time.
pub async fn call<T: DeserializeOwned>(pooler: &Pooler, topic: &str, call: &Call) -> Result<T, Error> {
    let mut output = output(pooler, topic, call).await?;
    if output.trim() == NOT_FOUND {
        lend(pooler, topic).await?;
        output = self::output(pooler, topic, call).await?;
    }
    answer(&output).map_err(|why| failure(topic, why))
}

/// Does some work to its end. It needs neither a session nor the operator meanwhile.
pub async fn finish<T: DeserializeOwned>(pooler: &Pooler, topic: &str, work: Work) -> Result<T, Error> {
    let attempt = Attempt { place: topic.to_owned(), id: topic.to_owned() };
    let (mut next, mut pause) = (Call::Start(attempt.clone(), work), PAUSES.0);
    loop {
        match call(pooler, topic, &next).await? {
            Run::Absent => return Err(failure(topic, "it was interrupted".to_owned())),
            Run::Running(_) => sleep(pause).await,
            Run::Done(result) => return Ok(result),
            Run::Failed(why) => return Err(failure(topic, why)),
        }
        (next, pause) = (Call::Look(attempt.clone()), PAUSES.1.min(pause * 3 / 2));
    }
}

fn failure(topic: &str, why: String) -> Error {
    Error::Invalid { what: format!("the {topic}"), why }
}

/// Returns the answer, and the exit code in the last line. They pass through memory, because the volume may be full.
async fn output(pooler: &Pooler, topic: &str, call: &Call) -> Result<String, Error> {
    let (name, file) = (versioned_name(), format!("/dev/shm/multigres-{topic}"));
    let program = format!(
        "agent={DIRECTORY}/{name}; [ -e $agent ] || agent=/tmp/{name}; \
         {{ $agent call; echo $?; }} >{file}; cat >/dev/null"
    );
    // This is plain data, so serialization cannot fail.
    pipe(pooler, &serde_json::to_vec(call).unwrap_or_default(), &program).await?;
    sql::as_pooler(pooler, &format!("select pg_catalog.pg_read_file('{file}')"), CALL).await
}

fn answer<T: DeserializeOwned>(output: &str) -> Result<T, String> {
    match output.lines().rev().take(2).collect::<Vec<_>>()[..] {
        ["0", answer] => serde_json::from_str(answer).map_err(|error| error.to_string())?,
        ["2" | "126"] => {
            Err("its pod lacks the agent, and has another architecture than the operator. Replace the pod"
                .to_owned())
        }
        ref lines => Err(format!(
            "the agent has ended with code {}. See the log of its pod",
            lines.first().unwrap_or(&"none")
        )),
    }
}

/// Copies the operator's agent into a container that has none, or another version.
async fn lend(pooler: &Pooler, topic: &str) -> Result<(), Error> {
    let read = async { tokio::fs::read(std::env::current_exe()?.with_file_name(PROGRAM)).await };
    let program = read.await.map_err(|error| failure("agent of the operator", error.to_string()))?;
    let path = format!("/tmp/{}", versioned_name());
    for (index, part) in program.chunks(PART).enumerate() {
        pipe(pooler, part, &format!("base64 -d {}{path}.{topic}", if index == 0 { ">" } else { ">>" }))
            .await?;
    }
    // The container may have restarted meanwhile.
    let is_whole = format!("[ $(wc -c <{path}.{topic}) = {} ]", program.len());
    pipe(
        pooler,
        &[],
        &format!("cat >/dev/null; {is_whole} && chmod +x {path}.{topic} && mv {path}.{topic} {path}"),
    )
    .await
}

/// Gives bytes to a command, in base64. The role of the poolers also works while an instance refuses clients.
async fn pipe(pooler: &Pooler, input: &[u8], command: &str) -> Result<(), Error> {
    let statement = format!("copy (select '{}') to program '{command}'", STANDARD.encode(input));
    sql::as_pooler(pooler, &statement, CALL).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::answer;

    #[test]
    fn only_the_answer_of_an_agent_that_has_succeeded_counts() {
        assert_eq!(answer::<Option<u8>>("a note\n{\"Ok\":7}\n0\n"), Ok(Some(7)));
        assert_eq!(answer::<Option<u8>>("{\"Err\":\"no room\"}\n0\n"), Err("no room".to_owned()));
        for output in ["", "0\n", "{\"Ok\":null}\n", "{\"Ok\":null}\n137\n", "{\"Ok\":\n0\n", "126\n"] {
            assert!(answer::<Option<u8>>(output).is_err(), "{output}");
        }
    }
}
