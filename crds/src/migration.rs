//! Opens the resources that earlier releases have stored. No other code asks for their format.
//!
//! A child has its format in `pods.workloadRevision`, and a cluster in `status.format`. A child of an earlier format
//! keeps its spec and its pod templates until the upgrade of its cluster begins.

mod steps;
mod stored;

use std::time::Duration;

use serde_json::{Value, json};

pub use self::steps::{CHOOSE_DATABASE, privileged_roles, shares_gateways, step_for_backups, step_for_roles};
pub use self::stored::behind_own_gateways;
use crate::kind::ChildKind;
use crate::resolve::unmanaged_peer;
use crate::v1alpha1::{MultigresCluster, PodSettings, UpgradeStatus};

/// The format that this release stores. It rises when a pod template or a resolved value changes.
pub const FORMAT: i32 = 10;

/// The first format in which a kind has today's pod templates.
const fn templates_since(kind: ChildKind) -> i32 {
    match kind {
        ChildKind::TopoServer
        | ChildKind::MultiAdmin
        | ChildKind::MultiOrch
        | ChildKind::MultiCell
        | ChildKind::MultiShard => 10,
    }
}

fn format_of(pods: &PodSettings) -> i32 {
    pods.workload_revision.unwrap_or(1)
}

/// True if an earlier release has resolved a child with these settings.
pub fn is_earlier(pods: &PodSettings) -> bool {
    format_of(pods) < FORMAT
}

/// True if an earlier release has built other pod templates from a child than this one does.
pub fn has_earlier_templates(kind: ChildKind, pods: &PodSettings) -> bool {
    format_of(pods) < templates_since(kind)
}

/// True if an earlier release has reconciled a cluster, whose spec may still lack its former values.
pub fn is_unmigrated(cluster: &MultigresCluster) -> bool {
    cluster.status.as_ref().is_some_and(|status| status.format.is_none() && !status.conditions.is_empty())
}

/// A JSON merge patch with the values that absent fields had for a cluster of an earlier release, where today's would harm it.
pub fn former_values(cluster: &MultigresCluster) -> Value {
    let mut patch = stored::former_values(&cluster.spec);
    if cluster.spec.tls.is_none_or(|tls| tls.internal.is_none()) && unmanaged_peer(cluster).is_some() {
        patch["tls"] = json!({"internal": false});
    }
    patch
}

/// The lifetime that earlier releases gave the certificate of the components, until the upgrade of a cluster begins. A
/// longer one replaces the certificate, and so all pods.
pub fn certificate_lifetime(upgrade: Option<&UpgradeStatus>) -> Option<Duration> {
    upgrade.filter(|upgrade| upgrade.waits()).map(|_| Duration::from_hours(365 * 24))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_stays_without_tls_only_if_the_operator_cannot_change_all_of_its_components() {
        let off = json!({"internal": false});
        let external = |address: &str| json!({"globalTopoServer": {"external": {"address": address}}});
        for (spec, expected) in [
            (json!({}), &Value::Null),
            (json!({"admin": {"managed": false}}), &Value::Null),
            (external("etcd.example.com:2379"), &Value::Null),
            (external("c-etcd-client.ns.svc:2379"), &off),
            (json!({"globalTopoServer": {"managed": false}}), &off),
            (json!({"orchestrator": {"managed": false}}), &off),
            (json!({"cells": {"managed": false}, "tls": {}}), &off),
            (json!({"databases": {"managed": false}}), &off),
            (json!({"cells": {"managed": false}, "tls": {"internal": true}}), &Value::Null),
        ] {
            let cluster = json!({"metadata": {"name": "c", "namespace": "ns"}, "spec": spec});
            assert_eq!(&former_values(&serde_json::from_value(cluster).unwrap())["tls"], expected, "{spec}");
        }
    }
}
