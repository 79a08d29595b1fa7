//! Announces consequences of changed topology roots that no pod template shows.

use std::collections::BTreeSet;

use multigres_crds::kind::ChildKind;
use multigres_crds::migration::behind_own_gateways;
use multigres_crds::resolve::{self, Children, cell_etcds, section_is_managed};
use multigres_crds::v1alpha1::{DatabaseTemplateSpec, MultiShard, MultigresCluster, ServiceType};

use super::{Consequence, Disruption};

/// Lists the consequences of databases that leave the gateways of the cells. `served` are the databases that these have
/// served, and `after` contains the changed shards.
pub fn departures(served: &[String], after: &Children, new: &MultigresCluster) -> Vec<Consequence> {
    let mut lines = Vec::new();
    let has_moved = |MultiShard { spec, .. }: &&MultiShard| {
        spec.unit && spec.version() == 1 && spec.names().is_default() && served.contains(&spec.database)
    };
    for MultiShard { spec, .. } in after.shards.iter().filter(has_moved) {
        let (name, host) = (&spec.database, spec.database_record.as_ref().map_or("", |record| &record.host));
        let service = host.split('.').next().unwrap_or_default();
        lines.push(format!(
            "database {name:?}: clients must connect to the new host {service}, as in its Secrets"
        ));
        let mut templates = new.spec.databases.iter().flat_map(|databases| &databases.templates);
        let own = templates.find(|template| template.name == *name).map(|template| &template.spec);
        if is_exposed(new, None) && !is_exposed(new, own) {
            lines.push(format!(
                "database {name:?}: not reachable from outside of Kubernetes without its gateway.service.type"
            ));
        }
    }
    // The controller restarts the gateways once they have served two databases, and at most one is left.
    let staying = behind_own_gateways(&new.spec);
    let known: BTreeSet<&String> = served.iter().chain(staying.iter().copied()).collect();
    if staying.len() <= 1 && known.len() > 1 && section_is_managed(&new.spec, ChildKind::MultiShard) {
        lines.push("the gateways of the cells restart at once, to forget the databases that leave; clients must reconnect".to_owned());
    }
    lines.into_iter().map(|line| (Disruption::ClientsRestricted, line)).collect()
}

/// True if clients outside of Kubernetes reach a gateway of the cells, or one of a database's units.
fn is_exposed(cluster: &MultigresCluster, unit_of: Option<&DatabaseTemplateSpec>) -> bool {
    let service = |cell| resolve::gateway(&cluster.spec, Some(cell), unit_of).service;
    cluster.spec.cells.templates.iter().any(|cell| service(cell).type_ != Some(ServiceType::ClusterIP))
}

/// Announces a new certificate of the components, which names the etcds of the cells.
pub fn certificate(old: &MultigresCluster, new: &MultigresCluster) -> Option<Consequence> {
    resolve::etcd_tls(new)?;
    let [before, after] = [old, new]
        .map(|cluster| cell_etcds(&cluster.spec).map(|etcd| &etcd.cell.name).collect::<BTreeSet<_>>());
    let line = "all pods restart, one instance at a time: the certificate of tls.internal names the etcds of the cells";
    (before != after).then(|| (Disruption::InstancesRestarted, line.to_owned()))
}

/// Announces what the stages of TLS add to the restarts.
pub fn gets_tls(before: &Children, after: &Children) -> Option<Consequence> {
    let is_plain = |shard: &MultiShard| shard.spec.pods.internal_tls_secret_ref.is_none();
    let line = "tls.internal: only the operator elects during the rollout, and gateways pause for seconds after the switchover";
    (before.shards.iter().any(is_plain) && !after.shards.iter().all(is_plain))
        .then(|| (Disruption::Restarted, line.to_owned()))
}
