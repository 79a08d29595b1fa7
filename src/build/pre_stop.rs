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
