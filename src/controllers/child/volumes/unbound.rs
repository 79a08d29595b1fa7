//! Replaces claims that never had a volume, if the spec asks for another class or other access modes.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use kube::api::{Api, DeleteParams, PostParams, Preconditions};
use multigres_webhooks::knowledge::lookup::Claim;

use super::fixed_settings;
use crate::apply::post_params;
use crate::controllers::child::Context;

/// True if a cached claim is worth reading for [`delete_if_unfit`].
pub fn may_be_unfit(claim: &Claim, wanted: &PersistentVolumeClaim) -> bool {
    let mut modes: Vec<String> = claim.access_modes.iter().map(|mode| mode.as_str().to_owned()).collect();
    modes.sort_unstable();
    !claim.bound && differs(&(claim.storage_class.clone(), modes), wanted)
}

/// Kubernetes writes the default class into a claim, so any class fits a template without one.
fn differs((class, modes): &(Option<String>, Vec<String>), wanted: &PersistentVolumeClaim) -> bool {
    let (wanted_class, wanted_modes) = fixed_settings(wanted);
    *modes != wanted_modes || (wanted_class.is_some() && *class != wanted_class)
}

/// Deletes a claim that neither has nor names any data, and differs from the wanted one. Returns true if it did. A
/// StatefulSet creates a claim together with its pod, so that `pod` is deleted too. It has never run.
pub async fn delete_if_unfit(
    cx: &Context,
    live: &PersistentVolumeClaim,
    wanted: &PersistentVolumeClaim,
    pod: Option<&str>,
) -> kube::Result<bool> {
    let names_data = live.spec.as_ref().is_some_and(|spec| {
        spec.volume_name.is_some()
            || spec.data_source.is_some()
            || spec.data_source_ref.is_some()
            || spec.selector.is_some()
    });
    if names_data || !differs(&fixed_settings(live), wanted) {
        return Ok(false);
    }
    let namespace = live.namespace().unwrap_or_default();
    let claims = Api::<PersistentVolumeClaim>::namespaced(cx.client.clone(), &namespace);
    // An admission policy may give every new claim the settings of this one.
    let mut trial = wanted.clone();
    (trial.metadata.name, trial.metadata.generate_name) = (None, Some(live.name_any()));
    let admitted = claims.create(&PostParams { dry_run: true, ..post_params() }, &trial).await?;
    if !differs(&fixed_settings(live), &admitted) {
        return Ok(false);
    }
    // The claim may be bound at any moment, which changes its version.
    let preconditions = Preconditions { uid: live.uid(), resource_version: live.resource_version() };
    let params = DeleteParams { preconditions: Some(preconditions), ..DeleteParams::default() };
    claims.delete(&live.name_any(), &params).await?;
    tracing::info!(claim = live.name_any(), "replacing a claim that was never bound");
    let Some(pod) = pod else { return Ok(true) };
    match Api::<Pod>::namespaced(cx.client.clone(), &namespace).delete(pod, &DeleteParams::default()).await {
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(true),
        result => result.map(|_| true),
    }
}
