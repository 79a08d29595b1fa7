//! Chooses the image from which the pods of a workload copy the agent.
//!
//! Each operator has another image, but most have the same agent. So a workload keeps its image, and no pod restarts. It gets
//! that of the operator with another version of the agent, and with a restart that the user asks for.

use multigres_agent::VERSION;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::StringMap;

use super::{Child, Context};
use crate::build::{Environment, restart_time};
use crate::observe::{ObjectKey, Observed};

/// The settings with which the objects of a child are built.
pub fn environment<K: Child>(child: &K, cx: &Context) -> Environment {
    let (workloads, restart) = (cx.objects.controlled_by(child.uid_str()), restart_time(child.pods()));
    let kept_agent_images = kept(&workloads, &child.instances(cx), restart.as_deref());
    Environment { kept_agent_images, ..cx.environment.clone() }
}

fn kept(
    objects: &[(ObjectKey, Observed)],
    pods: &[(ObjectKey, Observed)],
    restart: Option<&str>,
) -> StringMap {
    let set_of = |pod: &ObjectKey| pod.name.rsplit_once('-').map_or_default(|(set, _)| set.to_owned());
    // A StatefulSet whose volumes grow is deleted without its pods, and created again.
    let orphans = pods.iter().filter(|(pod, _)| {
        objects.iter().all(|(key, _)| key.kind != "StatefulSet" || key.name != set_of(pod))
    });
    let workloads =
        objects.iter().filter(|(key, _)| matches!(key.kind.as_str(), "StatefulSet" | "Deployment"));
    let workloads = workloads.map(|(key, workload)| (key.name.to_string(), workload));
    let image = |(name, object): (String, &Observed)| {
        let agent = object.agent.as_ref()?;
        (agent.version == VERSION && agent.restarted_at.as_deref() == restart)
            .then(|| (name, agent.image.clone()))
    };
    workloads.chain(orphans.map(|(pod, seen)| (set_of(pod), seen))).filter_map(image).collect()
}

#[cfg(test)]
mod tests {
    use multigres_crds::labels;
    use serde_json::{Value, json};

    use super::*;
    use crate::build::{RESTARTED_AT, agent};

    #[test]
    fn a_workload_keeps_its_image_while_that_has_the_same_agent() {
        let marks = |version: u32| json!({"labels": {labels::AGENT: version.to_string()}, "annotations": {agent::IMAGE: "old", RESTARTED_AT: "noon"}});
        let seen = |name: &str, object: Value| {
            (ObjectKey::new(object["kind"].as_str().unwrap(), "ns", name), Observed::project(&object))
        };
        let workload = |kind: &str, marks: Value, ready: i32| {
            vec![seen(
                "a",
                json!({"kind": kind, "spec": {"template": {"metadata": marks}}, "status": {"readyReplicas": ready}}),
            )]
        };
        let pod = |reason: &str| {
            let statuses = json!([{"name": agent::INSTALL, "state": {"waiting": {"reason": reason}}}]);
            vec![seen(
                "a-0",
                json!({"kind": "Pod", "metadata": marks(VERSION), "status": {"initContainerStatuses": statuses}}),
            )]
        };
        let set = || workload("StatefulSet", marks(VERSION), 0);
        for (case, objects, pods, restart, is_kept) in [
            ("a new tag", set(), pod("PodInitializing"), "noon", true),
            ("a set that is created again", vec![], pod("PodInitializing"), "noon", true),
            ("gateways", workload("Deployment", marks(VERSION), 1), vec![], "noon", true),
            ("a restart", set(), pod("PodInitializing"), "night", false),
            ("a lost image", set(), pod("ImagePullBackOff"), "noon", true),
            ("no gateway", workload("Deployment", marks(VERSION), 0), vec![], "noon", true),
            ("another agent", workload("StatefulSet", marks(VERSION + 1), 3), pod(""), "noon", false),
            ("scripts", workload("StatefulSet", json!({}), 3), vec![], "noon", false),
            ("a Job", workload("Job", marks(VERSION), 1), vec![], "noon", false),
        ] {
            let found = kept(&objects, &pods, Some(restart));
            assert_eq!(found.get("a").map(String::as_str), is_kept.then_some("old"), "{case}");
        }
    }
}
