//! Interprets the answer to the eviction or deletion of a pod.

use kube::core::Status;
use multigres_planner::Reason;

use crate::api_error;
use crate::status::Trouble;

/// True if a pod terminates because of a call.
pub fn terminates(pod: &str, result: kube::Result<()>) -> Result<bool, Trouble> {
    match result {
        Ok(()) => Ok(true),
        // The pod is already gone or replaced. The caches will show it.
        Err(kube::Error::Api(status)) if status.code == 404 || status.code == 409 => Ok(false),
        // Kubernetes refuses evictions there, and deletes the pod itself.
        Err(error) if api_error::is_namespace_terminating(&error) => Ok(false),
        Err(kube::Error::Api(status)) if is_refused_by_budget(&status) => {
            let message = format!("pod {pod} cannot be evicted yet: {}", status.message);
            Err(Trouble::passing(Reason::AwaitingDisruptionBudget, message))
        }
        Err(error) => Err(Trouble::passing(
            Reason::ApiServerUnreachable,
            format!("pod {pod}: {}", api_error::message(&error)),
        )),
    }
}

/// True if a disruption budget refuses an eviction for now, or if the pod has several budgets. Kubernetes evicts no
/// pod that has several, and reports this as an internal error.
fn is_refused_by_budget(status: &Status) -> bool {
    status.code == 429 || (status.code == 500 && status.message.contains("more than one PodDisruptionBudget"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_terminating_namespace_is_no_trouble() {
        for (reason, expected) in [("NamespaceTerminating", Some(false)), ("Other", None)] {
            let status = serde_json::json!({ "code": 403, "details": { "causes": [{ "reason": reason }] } });
            let refusal = kube::Error::Api(serde_json::from_value(status).unwrap());
            assert_eq!(terminates("pod", Err(refusal)).ok(), expected, "{reason}");
        }
    }

    #[test]
    fn a_second_disruption_budget_refuses_evictions() {
        let several = "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.";
        for (code, message, expected) in [
            (429, "Cannot evict pod as it would violate the pod's disruption budget.", true),
            (500, several, true),
            (500, "etcdserver: leader changed", false),
            (503, "", false),
        ] {
            let status = Status { code, message: message.to_owned(), ..Status::default() };
            assert_eq!(is_refused_by_budget(&status), expected, "{code} {message}");
        }
    }
}
