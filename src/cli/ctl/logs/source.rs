//! The containers that have a log. Pure.

use std::fmt;

use k8s_openapi::api::core::v1::{ContainerStatus, Pod};
use kube::ResourceExt;

use crate::build::LOG_VARIABLE;
use crate::cli::ctl::pods::containers;

/// The component whose log is a file in the container that runs it.
pub const POSTGRESQL: &str = "postgresql";

/// One run of a container, or of PostgreSQL in it. Each run has its own log.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Source {
    /// Name of the pod.
    pub pod: String,
    /// Name of the container, or [`POSTGRESQL`].
    pub container: String,
    /// Path of PostgreSQL's log, if its container copies it to its own log.
    pub copied_file: Option<String>,
    /// UID of the pod. A recreated pod has the same name, but another UID.
    uid: String,
    /// Number of the container's restarts.
    restarts: i32,
}

impl Source {
    /// True if the log is a file in the container.
    pub fn is_file(&self) -> bool {
        self.container == POSTGRESQL
    }

    /// True if there is a log of an earlier run too.
    pub fn was_restarted(&self) -> bool {
        self.restarts > 0
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.pod, self.container)
    }
}

/// The containers of a pod that have started.
pub fn sources(pod: &Pod) -> Vec<Source> {
    let has_started = |container: &&ContainerStatus| {
        let state = container.state.as_ref();
        let has_begun = state.is_some_and(|state| state.running.is_some() || state.terminated.is_some());
        has_begun || container.restart_count > 0
    };
    let source = |container: &ContainerStatus| Source {
        pod: pod.name_any(),
        container: container.name.clone(),
        copied_file: None,
        uid: pod.uid().unwrap_or_default(),
        restarts: container.restart_count,
    };
    containers(pod).filter(has_started).map(source).collect()
}

/// PostgreSQL's own log, if the container that runs it has started.
pub fn postgresql(pod: &Pod) -> Option<Source> {
    let container = sources(pod).into_iter().find(|source| source.container == "pgctld")?;
    let sidecars = pod.spec.iter().flat_map(|spec| spec.init_containers.iter().flatten());
    let mut variables = sidecars.flat_map(|sidecar| sidecar.env.iter().flatten());
    let copied_file =
        variables.find(|found| found.name == LOG_VARIABLE).and_then(|found| found.value.clone());
    Some(Source { container: POSTGRESQL.to_owned(), copied_file, ..container })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_container_has_a_log_once_it_has_started() {
        let container = |name: &str, state: &str, restarts: i32| {
            let details = if state == "terminated" { json!({ "exitCode": 0 }) } else { json!({}) };
            json!({ "name": name, "restartCount": restarts, "state": { state: details } })
        };
        let pod = json!({ "metadata": { "name": "p", "uid": "u" }, "status": {
            "initContainerStatuses": [container("init", "terminated", 0)],
            "containerStatuses": [
                container("runs", "running", 0), container("crashes", "waiting", 3), container("new", "waiting", 0),
            ],
        } });
        let sources = sources(&serde_json::from_value(pod).unwrap());
        let names: Vec<String> = sources.iter().map(ToString::to_string).collect();
        assert_eq!(names, ["p/init", "p/runs", "p/crashes"]);
        assert!(!sources.iter().any(Source::is_file));
    }
}
