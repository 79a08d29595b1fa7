//! The liveness probe that restarts a hanging pooler or pgctld. The agent does the same for PostgreSQL.
//!
//! A process that hangs keeps its connections and its role, and is not replaced until its container is stopped. The
//! kubelet does this after about 20 seconds.

use k8s_openapi::api::core::v1::Probe;

use crate::build::container::http_get;

/// Liveness probe for the pooler or pgctld.
pub fn server(port: i32) -> Probe {
    Probe {
        period_seconds: Some(5),
        timeout_seconds: Some(5),
        failure_threshold: Some(4),
        termination_grace_period_seconds: Some(10),
        ..http_get("/live", port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A restart needs at least twenty seconds without an answer, even on a busy node.
    #[test]
    fn liveness_probes_tolerate_at_least_20_seconds() {
        let probe = server(1);
        assert!(probe.period_seconds.unwrap() * probe.failure_threshold.unwrap() >= 20);
    }
}
