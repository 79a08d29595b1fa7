//! The data claims of versions. They may outlast the cluster, so a label tells those that do not serve.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;
use kube::api::{Api, Patch};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels::{self, Labels};
use multigres_crds::v1alpha1::{DatabaseTemplate, MultiShard, MultigresCluster};
use multigres_planner::Reason;
use multigres_webhooks::report::quote;
use serde_json::json;

use super::Context;
use crate::apply::patch_params;
use crate::controllers::child::volumes::unreachable;
use crate::observe::{ObjectKey, Observed};
use crate::status::Trouble;

fn of_shard(cx: &Context, shard: &MultiShard) -> Vec<(ObjectKey, Observed)> {
    let selector = Labels::of_shard(&shard.spec.names()).selector();
    cx.objects.labeled(shard.namespace_str(), "PersistentVolumeClaim", &selector)
}

/// Keeps the label on the claims of exactly those shards that have no clients.
pub async fn label(cx: &Context, shards: &[MultiShard]) -> Result<(), Trouble> {
    for shard in shards {
        let wanted = (!shard.spec.is_published()).then_some("true");
        for (key, claim) in of_shard(cx, shard) {
            if !claim.deleting && claim.has_label(labels::ASIDE, "true") != wanted.is_some() {
                let claims = Api::<PersistentVolumeClaim>::namespaced(cx.client.clone(), &key.namespace);
                let patch = Patch::Merge(json!({ "metadata": { "labels": { labels::ASIDE: wanted } } }));
                claims
                    .patch(&key.name, &patch_params(), &patch)
                    .await
                    .map_err(|it| unreachable(&key, &it))?;
            }
        }
    }
    Ok(())
}

/// The problem of a new version that would find the volumes of an earlier one with its number.
pub fn left_over(cx: &Context, wanted: &[MultiShard]) -> Option<Trouble> {
    let ((claim, _), shard) = wanted.iter().find_map(|shard| Some((of_shard(cx, shard).pop()?, shard)))?;
    let message = format!(
        "Database {}: PVC {} is left from an earlier dataVersion {}. Use a higher number.",
        quote(&shard.spec.database),
        claim.name,
        shard.spec.version()
    );
    Some(Trouble::lasting(Reason::RestoreFailed, message))
}

/// The problem of a new database whose retained volumes have served last under another number.
pub fn of_another(cluster: &MultigresCluster, cx: &Context, database: &DatabaseTemplate) -> Option<Trouble> {
    let has_served = |_: &ObjectKey, claim: &Observed| {
        claim.has_label(labels::DATABASE, &database.name)
            && claim.has_label(labels::HAS_DATA, "true")
            && !(claim.deleting || claim.has_label(labels::ASIDE, "true"))
    };
    let version = |(_, claim): &(ObjectKey, Observed)| {
        claim.labels.get(labels::SHARD).map_or(1, |label| multigres_crds::names::Shard::version_in(label))
    };
    let claims = cx.objects.of_cluster(cluster.namespace_str(), &cluster.name_any(), has_served);
    let is_wanted = claims.iter().any(|claim| version(claim) == database.spec.version());
    let served = claims.first().filter(|_| !is_wanted).map(version)?;
    let message = format!(
        "Database {}: the retained volumes of dataVersion {served} have served last. Create the cluster again with \
         dataVersion: {served}, or delete these volumes.",
        quote(&database.name)
    );
    Some(Trouble::lasting(Reason::RestoreFailed, message))
}
