//! Projection of a Job.

use multigres_planner::upkeep::JobRun;
use serde_json::Value;

/// Projects a Job as the API server has it.
pub(super) fn project(job: &Value) -> JobRun {
    let status = &job["status"];
    let time = |value: &Value| value.as_str().and_then(|time| time.parse().ok());
    let mut conditions = status["conditions"].as_array().into_iter().flatten();
    let ended = conditions.find_map(|condition| {
        let succeeded = match condition["type"].as_str()? {
            "Complete" => true,
            "Failed" => false,
            _ => return None,
        };
        let holds = condition["status"] == "True";
        holds.then(|| (time(&condition["lastTransitionTime"]).unwrap_or_default(), succeeded))
    });
    JobRun { began: time(&status["startTime"]), ended, failures: status["failed"].as_i64().unwrap_or(0) }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::jiff::Timestamp;
    use serde_json::json;

    use super::*;

    #[test]
    fn the_end_of_a_job_is_read_from_its_conditions() {
        let at = "2026-11-30T02:00:00Z";
        let run = |type_: &str, status: &str| {
            let condition = json!({"type": type_, "status": status, "lastTransitionTime": at});
            project(&json!({"status": {"startTime": at, "failed": 2, "conditions": [condition]}}))
        };
        let time: Timestamp = at.parse().unwrap();
        for (type_, status, ended) in [
            ("Complete", "True", Some((time, true))),
            ("Failed", "True", Some((time, false))),
            ("Failed", "False", None),
            // The Job fails, but its pods are still terminating.
            ("FailureTarget", "True", None),
        ] {
            assert_eq!(
                run(type_, status),
                JobRun { began: Some(time), ended, failures: 2 },
                "{type_} {status}"
            );
        }
        assert_eq!(project(&json!({})), JobRun::default());
    }
}
