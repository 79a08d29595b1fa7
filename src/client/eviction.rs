//! Evictions of pods.

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::policy::v1::Eviction;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{DeleteOptions, ObjectMeta, Preconditions};
use kube::api::{Api, PostParams};
use kube::core::Status;

/// Evicts a pod. The API server refuses if the pod has another uid (409), or if a disruption budget forbids it (429).
/// `grace` replaces its grace period, in seconds.
///
/// `Api::evict` of kube 5 is not used: API servers ignore the options that it sends, and with them the uid.
pub async fn evict(pods: &Api<Pod>, name: &str, uid: &str, grace: Option<u32>) -> kube::Result<()> {
    let preconditions = Preconditions { uid: Some(uid.to_owned()), resource_version: None };
    let eviction = Eviction {
        metadata: ObjectMeta { name: Some(name.to_owned()), ..ObjectMeta::default() },
        delete_options: Some(DeleteOptions {
            preconditions: Some(preconditions),
            grace_period_seconds: grace.map(i64::from),
            ..DeleteOptions::default()
        }),
    };
    pods.create_subresource::<_, Status>("eviction", name, &PostParams::default(), &eviction).await.map(drop)
}
