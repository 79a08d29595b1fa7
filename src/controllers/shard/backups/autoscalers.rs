//! Keeps the autoscalers of nodes from the pods of a running backup, and from those with the only copy of something. Karpenter
//! takes a pod with a local volume for one that can move.

use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::shard::ShardState;
use serde_json::json;

use super::server;
use crate::api_error;
use crate::build::data_claim_name;
use crate::controllers::child::nodes;
use crate::controllers::runtime::intervals::RESYNC_INTERVAL;
use crate::controllers::shard::Context;
use crate::observe::{ObjectKey, Observed};

/// Gives the instances and the server the annotations, or takes them away. They stay as they are while a volume cannot be read.
pub async fn hold_off(shard: &MultiShard, cx: &Context, state: &ShardState) -> kube::Result<()> {
    let is_local =
        async |claim: &str| nodes::bound(shard, cx, claim).await.map(|it| it.is_some_and(|it| it.is_local));
    let has_local_backups =
        shard.spec.backup.filesystem.is_some() && is_local(&shard.spec.backup_claim()).await?;
    let source = state.backups.requests.iter().find_map(|request| request.part.as_ref()?.pooler.as_ref());
    // The primary may be unknown for a moment.
    let primary = cx.memory.backups.known(shard, |known| known.repository.occasion.primary.0.clone());
    let key = |pod: &str| ObjectKey::new("Pod", shard.namespace_str(), pod);
    // Instances that mount a local backup volume share its node, so one of them keeps it.
    let keeper = state
        .pods
        .iter()
        .map(|pod| &pod.name)
        .min()
        .filter(|_| has_local_backups && !shard.spec.backup.is_served());
    for pod in &state.pods {
        let must_stay = source.is_some_and(|source| pod.name == *source || pod.name == primary)
            || keeper == Some(&pod.name)
            || (state.durability.is_single() && is_local(&data_claim_name(&pod.name)).await?);
        if let Some(seen) = cx.objects.get(&key(&pod.name)) {
            annotate(cx, &key(&pod.name), seen, must_stay).await;
        }
    }

    // No cache has the pod of the server. Another one takes its place only after it has been away.
    let must_stay = source.is_some() || has_local_backups;
    let is_known = cx.memory.backups.known(shard, |known| {
        known.server.annotated.is_some_and(|(stays, at)| {
            stays == must_stay
                && (!stays || (known.server.away < Some(at) && state.now.since(at) < RESYNC_INTERVAL))
        })
    });
    if !is_known && let Some(pods) = server::pods(shard, cx).await {
        let mut is_done = true;
        for pod in pods {
            is_done &= annotate(cx, &key(&pod.name_any()), Observed::project(&json!(pod)), must_stay).await;
        }
        cx.memory
            .backups
            .known(shard, |known| known.server.annotated = is_done.then_some((must_stay, state.now)));
    }
    Ok(())
}

/// Tells autoscalers if a pod must stay. Returns false if that has failed.
async fn annotate(cx: &Context, key: &ObjectKey, pod: Observed, must_stay: bool) -> bool {
    let Some(patch) = pod.instance.and_then(|pod| pod.autoscalers.patch(must_stay)) else { return true };
    let result = cx.applier.annotate_pod(key, patch).await;
    result.inspect_err(|error| tracing::warn!(pod = %key.name, "{}", api_error::chain(error))).is_ok()
}
