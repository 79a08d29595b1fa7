//! Identifies the data claims of a shard, and labels those that have served. The label outlasts the shard.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{Api, Patch};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::{KnownData, MultiShard};
use serde_json::json;

use super::{Context, data_claim, of_shard, unreachable};
use crate::apply::patch_params;
use crate::build::DATA;
use crate::status::Trouble;

/// The uids of the data claims that are not being deleted, by the names of their pods.
pub fn data_claims(shard: &MultiShard, cx: &Context) -> BTreeMap<String, String> {
    let claims = of_shard(shard, cx).into_iter().filter(|(_, claim)| !claim.deleting);
    let prefix = format!("{DATA}-");
    claims.filter_map(|(key, claim)| Some((key.name.strip_prefix(&prefix)?.to_owned(), claim.uid))).collect()
}

/// Labels the claims with known data.
pub async fn label_used(
    shard: &MultiShard,
    cx: &Context,
    known: &BTreeMap<String, KnownData>,
) -> Result<(), Trouble> {
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(cx.client.clone(), shard.namespace_str());
    for (key, claim) in of_shard(shard, cx) {
        let is_used = known.values().any(|data| data.claim_uid == claim.uid);
        if is_used && !claim.deleting && !claim.has_label(labels::HAS_DATA, "true") {
            let patch = json!({ "metadata": { "uid": claim.uid, "labels": { labels::HAS_DATA: "true" } } });
            let result = claims.patch(&key.name, &patch_params(), &Patch::Merge(patch)).await;
            result.map_err(|error| unreachable(&key, &error))?;
        }
    }
    Ok(())
}

/// True if one of these pods has a claim with that label.
pub fn has_retained_data(shard: &MultiShard, cx: &Context, pods: &[String]) -> bool {
    let mut claims = pods.iter().filter_map(|pod| data_claim(shard, cx, pod));
    claims.any(|(_, claim)| claim.has_label(labels::HAS_DATA, "true"))
}
