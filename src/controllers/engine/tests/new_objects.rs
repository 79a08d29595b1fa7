//! Objects that were created, but that their watch has not reported yet.

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::json;

use super::server::Server;
use crate::apply::{Applier, CACHE_DELAY, Cached, OwnerReference};
use crate::build::Manifest;
use crate::per_object::Memories;

fn manifest(name: &str, value: &str) -> Manifest {
    let object = json!({ "metadata": { "name": name, "namespace": "ns" }, "data": { "key": value } });
    Manifest::new(&serde_json::from_value::<ConfigMap>(object).unwrap())
}

#[tokio::test(start_paused = true)]
async fn a_new_object_is_assumed_to_exist_until_it_is_overdue_or_lost() {
    let applier = Applier::new(Server::default().client(), &Memories::default());
    let [api_version, kind, name, uid] = ["v1", "Owner", "owner", "uid"].map(str::to_owned);
    let owner = OwnerReference { api_version, kind, name, uid };
    let is_assumed = |name: &str, value: &str| applier.is_just_created(&manifest(name, value), &owner.uid);

    applier.ensure(&manifest("a", "1"), &owner, Cached::Absent).await.unwrap();
    assert!(is_assumed("a", "1"));
    assert!(!is_assumed("a", "2"), "its manifest has changed");
    assert!(!is_assumed("b", "1"), "it was never created");
    tokio::time::advance(CACHE_DELAY).await;
    assert!(!is_assumed("a", "1"));

    applier.ensure(&manifest("b", "1"), &owner, Cached::Absent).await.unwrap();
    assert!(is_assumed("b", "1"));
    applier.record_loss(&owner.uid);
    assert!(!is_assumed("b", "1"));
}
