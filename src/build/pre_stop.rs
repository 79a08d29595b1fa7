//! Hooks that delay the end of a container, so that its clients notice nothing.

use k8s_openapi::api::core::v1::{ExecAction, Lifecycle, LifecycleHandler, SleepAction};

use super::agent;

/// Seconds for which a terminating gateway still accepts connections, until its address is removed from the Service.
const DEREGISTRATION_SECONDS: i64 = 5;
/// Seconds for which a terminating primary waits for a handover to begin, and then to end.
const HANDOVER_SECONDS: i64 = 20;

/// Lets a gateway wait for the sessions on its ports, for some seconds at most.
pub fn gateway(ports: &[i32], seconds: i32) -> Lifecycle {
    if seconds == 0 {
        let sleep = Some(SleepAction { seconds: DEREGISTRATION_SECONDS });
        return before_stop(LifecycleHandler { sleep, ..LifecycleHandler::default() });
    }
    let numbers = [DEREGISTRATION_SECONDS, seconds.into()].into_iter();
    of_agent("drain", numbers.chain(ports.iter().map(|&port| port.into())))
}

/// Lets the pooler of a primary wait for a handover. That of a standby ends at once if it has a primary.
pub fn pooler() -> Lifecycle {
    of_agent("await-handover", [HANDOVER_SECONDS].into_iter())
}

fn of_agent(hook: &str, numbers: impl Iterator<Item = i64>) -> Lifecycle {
    let command = agent::command(&[hook]).into_iter().chain(numbers.map(|number| number.to_string()));
    let exec = Some(ExecAction { command: Some(command.collect()) });
    before_stop(LifecycleHandler { exec, ..LifecycleHandler::default() })
}

fn before_stop(handler: LifecycleHandler) -> Lifecycle {
    Lifecycle { pre_stop: Some(handler), ..Lifecycle::default() }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::net::{TcpListener, TcpStream};
    use std::process::Command;
    use std::time::UNIX_EPOCH;

    use super::*;

    /// Runs a hook, and counts its pauses. Each of them runs `meanwhile` with its number in `$n`, and takes no time.
    fn pauses(hook: Lifecycle, meanwhile: &str) -> usize {
        let mut command = hook.pre_stop.unwrap().exec.unwrap().command.unwrap();
        command[2] = format!("n=0; sleep() {{ echo; n=$((n + 1)); {meanwhile}\n}}\n{}", command[2]);
        let output = Command::new(&command[0]).args(&command[1..]).output().unwrap();
        assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
        output.stdout.len()
    }

    #[test]
    fn hooks_wait_only_while_somebody_is_connected() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (address, directory) = (listener.local_addr().unwrap(), tempfile::tempdir().unwrap());
        let (port, data) = (i32::from(address.port()), directory.path().to_str().unwrap());
        assert_eq!((pauses(gateway(&[1, port], 7), ""), pauses(pooler(port, data), "")), (1, 0));

        let _session = TcpStream::connect(address).unwrap();
        assert_eq!((pauses(gateway(&[1, port], 7), ""), pauses(pooler(port, data), "")), (8, 20));
        let handover = format!(
            "case $n in 3) touch {data}/standby.signal ;; 5) echo \"primary_conninfo = 'host=b'\" >{data}/postgresql.auto.conf ;; esac"
        );
        fs::write(directory.path().join("postgresql.auto.conf"), "primary_conninfo = ''").unwrap();
        assert_eq!(pauses(pooler(port, data), &handover), 5);
        assert_eq!(pauses(pooler(port, data), ""), 0, "it is a standby now");
        fs::write(directory.path().join("postgresql.auto.conf"), "primary_conninfo = ''").unwrap();
        assert_eq!(pauses(pooler(port, data), &handover), 5, "the handover began before the hook");
        fs::write(directory.path().join("postgresql.auto.conf"), "primary_conninfo = ''").unwrap();
        fs::File::open(directory.path().join("standby.signal")).unwrap().set_modified(UNIX_EPOCH).unwrap();
        assert_eq!(pauses(pooler(port, data), ""), 0, "it has had no primary for long");
    }
}
