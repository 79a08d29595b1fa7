//! Reports databases that share the gateways of a cluster, and cleans up after those that leave them.
//!
//! A gateway of Multigres v0.1.0 sends every client to the primary with the highest term that it has ever seen in its
//! topology root, whatever the database. So once a database has left, its poolers are deregistered, because their host
//! names still answer, and then the gateways restart. The condition in the status says that this is still to do.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{Api, DeleteParams, ListParams};
use kube::core::Selector;
use multigres_crds::defaults;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels::{self, Component, Labels};
use multigres_crds::v1alpha1::{MultiShard, MultigresCluster, SHARED_GATEWAYS, Truth, condition};
use multigres_planner::Reason;
use multigres_webhooks::report::quote;

use super::{Context, tls_rollout};
use crate::api_error;
use crate::controllers::child::topology;
use crate::controllers::runtime::intervals::{FAST_POLL_INTERVAL, POLL_INTERVAL};
use crate::events::EventReason;
use crate::observe::Observed;
use crate::status::Trouble;

/// The state of a cluster's own gateways.
#[derive(Debug, Default)]
pub struct Sharing {
    /// Reason why the gateways can mix up databases.
    pub trouble: Option<Trouble>,
    /// Time until the facts that trigger no reconciliation are checked again.
    pub next_poll: Option<Duration>,
}

/// The databases that have to do with the cluster's own topology root.
#[derive(Debug, Default)]
struct Tenants {
    /// Those whose shard is to run there.
    staying: BTreeSet<String>,
    /// Those that have pods there.
    running: BTreeSet<String>,
    /// Those that have a pod there that does not terminate.
    living: BTreeSet<String>,
    /// Those whose shard is a unit, and could have been there before.
    units: BTreeSet<String>,
    /// True if the status says that the gateways are shared.
    is_reported: bool,
}

/// The next step.
#[derive(Debug, PartialEq, Eq)]
enum Step {
    /// The gateways serve at most one database.
    Nothing,
    /// Report that these databases share the gateways, until a person separates them.
    Report(Vec<String>),
    /// Wait until this database has no pods in the root.
    Await(String),
    /// Deregister the databases that have left, and restart the gateways.
    CleanUp,
    /// Look for registrations of units. The retained etcd of an earlier cluster with this name may have some.
    Look,
}

impl Tenants {
    fn step(&self) -> Step {
        if self.staying.len() > 1 {
            return Step::Report(self.staying.iter().cloned().collect());
        }
        let is_shared = self.is_reported || self.running.union(&self.staying).count() > 1;
        match self.running.difference(&self.staying).next() {
            Some(leaving) if is_shared => Step::Await(leaving.clone()),
            _ if self.is_reported => Step::CleanUp,
            _ if self.units.is_empty() => Step::Nothing,
            _ => Step::Look,
        }
    }

    /// The units whose last pods in the root have begun to terminate. Their successors answer under the same host names,
    /// so the gateways must lose them before they elect a primary.
    fn moved(&self) -> BTreeSet<String> {
        &self.units - &self.living
    }

    fn of(cluster: &MultigresCluster, cx: &Context, shards: &[MultiShard]) -> Self {
        let databases = |are_units: bool| {
            let specs = shards.iter().map(|shard| &shard.spec);
            let specs = specs
                .filter(|spec| spec.unit == are_units && spec.names().is_default() && spec.version() == 1);
            specs.map(|spec| spec.database.clone()).collect()
        };
        let pods = cx.objects.of_cluster(cluster.namespace_str(), &cluster.name_any(), |key, pod| {
            key.kind == "Pod"
                && !pod.has_label(labels::UNIT, "true")
                && pod.has_label(labels::TABLE_GROUP, defaults::TABLE_GROUP)
                && pod.has_label(labels::SHARD, defaults::ALL_KEYS)
        });
        let database = |(_, pod): &(_, Observed)| pod.labels.get(labels::DATABASE).map(ToString::to_string);
        let conditions = cluster.status.as_ref().map_or(&[][..], |status| &status.conditions);
        Self {
            staying: databases(false),
            running: pods.iter().filter_map(database).collect(),
            living: pods.iter().filter(|(_, pod)| !pod.deleting).filter_map(database).collect(),
            units: databases(true),
            is_reported: condition(conditions, SHARED_GATEWAYS).is_some(),
        }
    }
}

/// Checks that the gateways of a cluster with these shards serve at most one database, and cleans up if others have
/// left.
pub async fn reconcile(cluster: &MultigresCluster, cx: &Context, shards: &[MultiShard]) -> Sharing {
    let tenants = Tenants::of(cluster, cx, shards);
    let set_clean = |generation| cx.memory.with(cluster, |known| known.clean_root = generation);
    let generation = cluster.metadata.generation.unwrap_or_default();
    let is_paused = cluster.spec.paused == Some(true);
    let result = match tenants.step() {
        Step::Nothing => return Sharing::default(),
        Step::Report(databases) => Err(shared(&databases)),
        Step::Await(database) => {
            if !is_paused && let Err(trouble) = forget(cluster, cx, &tenants.moved()).await {
                tracing::warn!(trouble.message, "the poolers of a database that moves are still registered");
            }
            let trouble = separating(&format!("database {} has left them", quote(&database)));
            set_clean(None);
            let next_poll = Some(if is_paused { POLL_INTERVAL } else { FAST_POLL_INTERVAL });
            return Sharing { trouble: Some(trouble), next_poll };
        }
        // The cached status may not show yet that this is done.
        Step::CleanUp | Step::Look
            if cx.memory.with(cluster, |known| known.clean_root) == Some(generation) =>
        {
            Ok(true)
        }
        Step::CleanUp if is_paused => Err(separating("the cluster is unpaused")),
        Step::CleanUp => clean_up(cluster, cx, &tenants).await.map(|()| true).map_err(|trouble| {
            separating(&format!("they have restarted, which waits for this: {}", trouble.message))
        }),
        Step::Look => look(cluster, cx, &tenants).await,
    };
    if matches!(result, Ok(true)) {
        set_clean(Some(generation));
        return Sharing::default();
    }
    set_clean(None);
    let trouble = result.err();
    let next_poll = trouble.as_ref().is_none_or(|trouble| !trouble.lasting).then_some(POLL_INTERVAL);
    Sharing { trouble, next_poll }
}

fn shared(databases: &[String]) -> Trouble {
    let message = format!(
        "Databases {} share the gateways, so writes can reach the wrong database. Set \
         spec.databases.defaultDatabase to the one that keeps the gateways. Each other database then stops once, and \
         gets gateways of its own.",
        databases.iter().map(|database| quote(database)).collect::<Vec<_>>().join(", ")
    );
    Trouble::lasting(Reason::SharedGateways, message)
}

fn separating(until: &str) -> Trouble {
    let message =
        format!("The gateways can send clients to the wrong database until {}.", until.trim_end_matches('.'));
    Trouble::passing(Reason::SeparatingDatabases, message)
}

/// True if no unit is registered in the cluster's own root, and false if that is not known. Other conditions report a
/// topology that does not answer.
async fn look(cluster: &MultigresCluster, cx: &Context, tenants: &Tenants) -> Result<bool, Trouble> {
    let topology = cluster.status.as_ref().and_then(|status| status.global_topo_server.as_ref());
    if topology.is_none_or(|topology| topology.etcd.available != Truth::True) {
        return Ok(false);
    }
    let Ok(registered) = registered(cluster, cx).await else { return Ok(false) };
    match registered.intersection(&tenants.units).next() {
        Some(unit) => Err(separating(&format!("old registrations of database {} are removed", quote(unit)))),
        None => Ok(true),
    }
}

async fn registered(cluster: &MultigresCluster, cx: &Context) -> Result<BTreeSet<String>, Trouble> {
    let global = topology::access(cx, cluster, &tls_rollout::global_topology(cluster)).await?;
    topology::written(global.registered_databases().await)
}

async fn forget(
    cluster: &MultigresCluster,
    cx: &Context,
    databases: &BTreeSet<String>,
) -> Result<(), Trouble> {
    let global = topology::access(cx, cluster, &tls_rollout::global_topology(cluster)).await?;
    topology::written(global.forget_databases(databases).await)
}

async fn clean_up(cluster: &MultigresCluster, cx: &Context, tenants: &Tenants) -> Result<(), Trouble> {
    let left = &(&registered(cluster, cx).await? | &tenants.units) - &tenants.staying;
    forget(cluster, cx, &left).await?;
    restart_gateways(cluster, cx)
        .await
        .map_err(|error| Trouble::passing(Reason::ApiServerUnreachable, api_error::message(&error)))?;
    let note =
        "Restarted the gateways of the cells, so that they forget the databases that have left".to_owned();
    cx.events.normal(cluster, EventReason::GatewaysRestarted, note).await;
    Ok(())
}

/// Deletes all pods at once, because each of them may still lead to a database that has left.
async fn restart_gateways(cluster: &MultigresCluster, cx: &Context) -> kube::Result<()> {
    let pods: Api<Pod> = Api::namespaced(cx.client.clone(), cluster.namespace_str());
    let selector: Selector =
        Labels::new(&cluster.name_any(), Component::MultiGateway).selector().into_iter().collect();
    for pod in pods.list_metadata(&ListParams::default().labels_from(&selector)).await? {
        match pods.delete(&pod.name_any(), &DeleteParams::default()).await {
            Err(kube::Error::Api(status)) if status.code == 404 => {}
            result => drop(result?),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gateways_restart_only_after_every_other_database_has_left() {
        let report = || Step::Report(vec!["a".to_owned(), "b".to_owned()]);
        let wait = || Step::Await("b".to_owned());
        for (what, staying, running, units, is_reported, expected) in [
            ("one database", "a", "a", "", false, Step::Nothing),
            ("it is removed", "", "a", "", false, Step::Nothing),
            ("it is replaced by a unit", "", "a", "b", false, Step::Look),
            ("a unit is added", "a", "a", "b", false, Step::Look),
            ("two stored databases", "a b", "a b", "", false, report()),
            ("they have no pods yet", "a b", "", "", true, report()),
            ("one becomes a unit", "a", "a b", "b", true, wait()),
            ("the status did not say so yet", "a", "a b", "b", false, wait()),
            ("one is removed", "a", "a b", "", true, wait()),
            ("both leave, and one is left", "", "b", "a b", true, wait()),
            ("the unit has left", "a", "a", "b", true, Step::CleanUp),
            ("the removed one has left", "a", "a", "", true, Step::CleanUp),
        ] {
            let [staying, running, units] =
                [staying, running, units].map(|names| names.split_whitespace().map(str::to_owned).collect());
            let tenants = Tenants { staying, running, units, is_reported, ..Tenants::default() };
            assert_eq!(tenants.step(), expected, "{what}");
        }
    }
}
