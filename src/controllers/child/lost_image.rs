//! Gives the operator's image to a pod that cannot pull the earlier one from which its workload copies the agent.
//!
//! The workload stays as it is, so that its other pods do not restart.

use kube::ResourceExt;
use multigres_agent::VERSION;
use multigres_crds::labels;

use super::pods::{self, Waiting};
use super::{Child, Context};
use crate::build::agent;
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;
use crate::status::obstacle::without_image;

/// Replaces the image in all such pods of a child's workloads.
pub async fn replace<K: Child>(child: &K, cx: &Context, workloads: &[Waiting]) -> Result<(), Trouble> {
    for waiting in workloads {
        in_workload(child, cx, waiting).await?;
    }
    Ok(())
}

async fn in_workload<K: Child>(child: &K, cx: &Context, waiting: &Waiting) -> Result<(), Trouble> {
    let Waiting { key, seen: workload, labels: selector } = waiting;
    let present = &cx.environment.agent_image;
    let is_kept = workload.agent.as_ref().is_some_and(|it| it.version == VERSION && it.image != *present);
    let lacks_it =
        |(_, pod): &(ObjectKey, Observed)| pod.instance.as_ref().is_some_and(|it| it.lacks_agent_image);
    // Only the pods of instances are watched.
    if !is_kept || child.paused() || (key.kind == "StatefulSet" && !child.instances(cx).iter().any(lacks_it))
    {
        return Ok(());
    }
    for pod in pods::list(cx, &key.namespace, selector.clone()).await.unwrap_or_default() {
        let installer = pod.spec.iter().flat_map(|spec| spec.init_containers.iter().flatten());
        let has_present =
            installer.filter(|it| it.name == agent::INSTALL).any(|it| it.image.as_ref() == Some(present));
        // A pod of a former template may have another agent.
        let has_same_agent = pod.labels().get(labels::AGENT) == Some(&VERSION.to_string());
        if has_same_agent && !has_present && without_image(&pod).any(|it| it == agent::INSTALL) {
            tracing::info!(
                pod = pod.name_any(),
                "giving the operator's image to a pod that cannot pull an earlier one"
            );
            cx.applier
                .set_agent_image(&ObjectKey::new("Pod", &key.namespace, &pod.name_any()), present)
                .await?;
        }
    }
    Ok(())
}
