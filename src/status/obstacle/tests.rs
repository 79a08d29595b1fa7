use multigres_crds::v1alpha1::AccessMode;
use serde_json::{Value, from_value, json};

use super::*;

const CREATED: &str = "2026-01-01T00:00:00Z";

fn pod(affinity: &Value, status: &Value) -> Pod {
    let volume = |claim: &str| json!({"name": claim, "persistentVolumeClaim": {"claimName": claim}});
    from_value(json!({
        "metadata": {"name": "a-0", "creationTimestamp": CREATED},
        "spec": {"containers": [], "affinity": affinity, "volumes": [volume("data-a-0"), volume("a-backup")]},
        "status": status,
    }))
    .unwrap()
}

fn pending(reasons: &str) -> Value {
    let message = format!(
        "0/3 nodes are available: {reasons}. no new claims to deallocate, preemption: 0/3 nodes are available: 1 a, 2 b."
    );
    json!({"conditions": [{"type": "PodScheduled", "status": "False", "message": message}]})
}

fn event(second: u32, type_: &str, reason: &str, message: &str) -> Event {
    from_value(json!({
        "metadata": {"creationTimestamp": CREATED}, "involvedObject": {}, "type": type_, "reason": reason,
        "message": message, "lastTimestamp": format!("2026-01-01T00:00:{second:02}Z"),
    }))
    .unwrap()
}

#[test]
fn only_a_volume_that_no_node_can_use_may_be_deleted() {
    for (reasons, may_be_lost) in [
        ("3 node(s) had volume node affinity conflict", true),
        ("3 node(s) didn't match PersistentVolume's node affinity", true),
        ("1 Insufficient cpu, 2 node(s) didn't match PersistentVolume's node affinity", false),
        ("1 node(s) were unschedulable, 2 node(s) didn't match PersistentVolume's node affinity", false),
        ("3 Insufficient memory", false),
    ] {
        let message = of_pod(&pod(&Value::Null, &pending(reasons)), &[]).unwrap().trouble.message;
        assert!(message.contains(&format!("{reasons}. ")) && !message.contains("preemption"), "{message}");
        assert_eq!(message.contains("delete"), may_be_lost, "{message}");
        assert!(!message.contains("a-backup"), "{message}");
    }
}

#[test]
fn a_drain_of_a_shared_node_says_what_it_waits_for() {
    let term = json!({"topologyKey": "node", "labelSelector": {"matchLabels": {labels::SHARD: "0-inf"}}});
    let together = json!({"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}});
    let says = |reasons| {
        of_pod(&pod(&together, &pending(reasons)), &[]).unwrap().trouble.message.contains("A drain")
    };
    assert!(says("1 node(s) were unschedulable, 2 node(s) didn't match pod affinity rules"));
    assert!(!says("1 Insufficient cpu, 2 node(s) didn't match pod affinity rules"));
}

#[test]
fn a_failed_pull_of_the_agent_names_the_pull_secrets() {
    let container = json!({
        "name": agent::INSTALL, "image": "i", "imageID": "", "ready": false, "restartCount": 0,
        "state": {"waiting": {"reason": "ErrImagePull", "message": "401"}},
    });
    let found = of_pod(&pod(&Value::Null, &json!({"initContainerStatuses": [container]})), &[]).unwrap();
    assert!(
        found.trouble.message.contains("401. Pods copy a program from the operator's image"),
        "{found:?}"
    );
    assert!(found.trouble.message.contains("imagePullSecrets of the cluster"), "{found:?}");
}

#[test]
fn containers_and_events_say_why_a_node_does_not_start_a_pod() {
    let attach = || event(1, "Warning", "FailedAttachVolume", "Multi-Attach error for volume v");
    for (reason, events, expected) in [
        ("ImagePullBackOff", vec![], Some("cause. Correct the image")),
        ("CreateContainerConfigError", vec![], Some("cause. Provide")),
        ("ContainerCreating", vec![attach()], Some("for volume v. The pod starts once")),
        ("ContainerCreating", vec![event(2, "Normal", "Pulling", ""), attach()], None),
        ("CrashLoopBackOff", vec![], None),
    ] {
        let container = json!({
            "name": "c", "image": "i", "imageID": "", "ready": false, "restartCount": 0,
            "state": {"waiting": {"reason": reason, "message": "cause"}},
        });
        let found = of_pod(&pod(&Value::Null, &json!({"initContainerStatuses": [container]})), &events);
        let lasts = found.as_ref().map(|found| found.trouble.lasting);
        assert_eq!(lasts, expected.map(|_| events.is_empty()), "{reason}");
        assert!(
            found.as_ref().zip(expected).is_none_or(|(found, words)| found.trouble.message.contains(words)),
            "{found:?}"
        );
    }
}

#[test]
fn a_refusal_counts_until_a_pod_is_created() {
    let created = || event(2, "Normal", "SuccessfulCreate", "");
    for (cause, remedy) in [
        ("exceeded quota: q", "Raise the ResourceQuota"),
        ("failed quota: q: must specify limits.cpu", "add a LimitRange"),
        ("maximum memory usage per Container is 1Mi", "that the LimitRange allows"),
        ("violates PodSecurity", "security policy"),
        ("unable to validate against any security context constraint", "assignedUserIds"),
        ("denied by a webhook", "Remove the cause"),
    ] {
        let refused = |second| event(second, "Warning", "FailedCreate", cause);
        let message = of_events("Job j", &[refused(2), created()]).unwrap().trouble.message;
        assert!(message.contains(cause) && message.contains(remedy), "{message}");
        assert_eq!(of_events("Job j", &[refused(1), created()]), None);
    }
}

#[test]
fn a_claim_that_only_waits_for_its_pod_is_no_obstacle() {
    let claim = Claim {
        created: CREATED.parse().ok(),
        storage_class: Some("disk".to_owned()),
        access_modes: vec![AccessMode::ReadWriteMany],
        ..Claim::default()
    };
    let says = |reasons, events: &[Event]| {
        Some(of_claim(&claim, &pod(&Value::Null, &pending(reasons)), events)?.trouble.message)
    };
    assert_eq!(says("3 Insufficient cpu", &[event(1, "Normal", "WaitForFirstConsumer", "")]), None);
    let failed =
        [event(1, "Warning", "ProvisioningFailed", "not supported"), event(2, "Normal", "Provisioning", "")];
    assert!(says("3 Insufficient cpu", &failed).unwrap().contains("is not bound: not supported."));
    let unserved = says("pod has unbound immediate PersistentVolumeClaims", &[]).unwrap();
    assert!(unserved.contains("no ReadWriteMany volume of class \"disk\" exists"), "{unserved}");
}
