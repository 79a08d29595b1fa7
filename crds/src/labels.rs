//! Labels of all objects that are created for a cluster.
//!
//! Selectors use only `multigres.com/*`, and name every level down to the selected object. So no Service or
//! StatefulSet of one shard selects a pod of another.

use strum::{EnumIter, IntoStaticStr};

use crate::names;
use crate::v1alpha1::StringMap;

/// Prefix of the operator's own labels, annotations and finalizers.
pub const PREFIX: &str = "multigres.com/";
/// Label: name of the cluster.
pub const CLUSTER: &str = "multigres.com/cluster";
/// Label: the component that the object belongs to, see [`Component`].
pub const COMPONENT: &str = "multigres.com/component";
/// Label: name of the cell.
pub const CELL: &str = "multigres.com/cell";
/// Label: name of the database.
pub const DATABASE: &str = "multigres.com/database";
/// Label: name of the table group.
pub const TABLE_GROUP: &str = "multigres.com/tablegroup";
/// Label: key range of the shard, and a later data version, as in `0-inf.v2`.
pub const SHARD: &str = "multigres.com/shard";
/// Label: name of the pool.
pub const POOL: &str = "multigres.com/pool";
/// Label: type of the pool.
pub const POOL_TYPE: &str = "multigres.com/pool-type";
/// Label of pods and their workloads: `"true"` if they belong to a shard with a topology root of its own.
pub const UNIT: &str = "multigres.com/unit";
/// Label of pods and their workloads: `"true"` if the terminating pod of a primary waits for a handover.
pub const AWAITS_HANDOVER: &str = "multigres.com/awaits-handover";
/// Label of pods and their workloads: `"true"` if their poolers have a role of their own, and need no password to log in.
pub const POOLER_ROLE: &str = "multigres.com/pooler-role";
/// Label of pods: the version of the agent that they run. Those of earlier releases lack it, and run scripts.
pub const AGENT: &str = "multigres.com/agent";
/// Name of the server of a shard's backups, on its pod and on the instances that use it.
pub const REPOSITORY: &str = "multigres.com/repository";
/// `true` on the pods of `readOnly` pools.
pub const READ_ONLY: &str = "multigres.com/read-only";
/// The value of [`COMPONENT`] for that server.
pub const REPOSITORY_COMPONENT: &str = "repository";
/// Label of the Service of a primary: the pod to which it leads, or `none`.
pub const PRIMARY: &str = "multigres.com/primary";
/// Label of pods: `"true"` while the Service of the standbys leads to the pod.
pub const SERVES_READS: &str = "multigres.com/serves-reads";
/// Label of pods: `primary` on the last known primary of a shard that has the clients.
pub const INSTANCE_ROLE: &str = "multigres.com/instance-role";
/// Label: name of the role whose connection settings a Secret contains.
pub const ROLE: &str = "multigres.com/role";
/// Label: name of the schedule that created a backup.
pub const SCHEDULE: &str = "multigres.com/schedule";
/// Label of etcd's volumes: `"true"` if the members use TLS. The volumes contain the members' URLs.
pub const INTERNAL_TLS: &str = "multigres.com/internal-tls";
/// Label of a data claim: `"true"` once its instance has served. No empty database begins beside a retained claim with it.
pub const HAS_DATA: &str = "multigres.com/has-data";
/// Label of a claim: `"true"` while its data version has no clients.
pub const ASIDE: &str = "multigres.com/aside";
/// Label of a claim: the Unix time at which a person has declared its volume lost.
pub const LOST: &str = "multigres.com/lost";
/// Label of a workload that is stopped: the replicas that it gets back.
pub const AWAKE_REPLICAS: &str = "multigres.com/awake-replicas";
/// Label of a child: `"true"` while the cluster manages the child.
pub const MANAGED: &str = "multigres.com/managed";
/// Annotation of a cluster: the id of the plan that an update is approved for.
pub const APPROVE: &str = "multigres.com/approve";
/// Annotation: the ids of the warnings that admission leaves out, separated by commas.
pub const ACKNOWLEDGE: &str = "multigres.com/acknowledge";
/// Annotation of a claim: `"true"` lets people delete it, although its cluster has `deletionProtection`.
pub const ALLOW_DELETION: &str = "multigres.com/allow-deletion";
/// Label: the application that the object belongs to.
pub const APP_NAME: &str = "app.kubernetes.io/name";
/// Label: the same as [`COMPONENT`], for other tools.
pub const APP_COMPONENT: &str = "app.kubernetes.io/component";
/// Label: the tool that manages the object.
pub const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
/// Label: the same as [`CLUSTER`], for other tools.
pub const PART_OF: &str = "app.kubernetes.io/part-of";
/// Value of [`MANAGED_BY`] on all objects that the operator creates.
pub const OPERATOR: &str = "multigres-operator";

/// True for a label that the operator sets.
pub fn is_own(key: &str) -> bool {
    key.starts_with(PREFIX) || [APP_NAME, APP_COMPONENT, MANAGED_BY, PART_OF].contains(&key)
}

/// Labels of an object that belongs to a cluster as a whole.
pub fn of_cluster(cluster: &str) -> StringMap {
    [(CLUSTER, cluster), (APP_NAME, "multigres"), (MANAGED_BY, OPERATOR), (PART_OF, cluster)]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .into()
}

/// Labels of a MultigresBackup that a schedule creates.
pub fn of_scheduled_backup(cluster: &str, database: &str, schedule: &str) -> StringMap {
    let mut labels = of_cluster(cluster);
    labels.insert(DATABASE.to_owned(), database.to_owned());
    labels.insert(SCHEDULE.to_owned(), schedule.to_owned());
    labels
}

/// The component to which an object belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumIter, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum Component {
    /// The topology server.
    Etcd,
    /// The admin server.
    MultiAdmin,
    /// The orchestrators.
    MultiOrch,
    /// The gateways.
    MultiGateway,
    /// PostgreSQL instances with their poolers.
    MultiPooler,
    /// Jobs that restore backups.
    Restore,
    /// The orchestrators of a unit. With the value of the others, their selectors would match these pods too.
    UnitOrch,
    /// The gateways of a unit. With the value of the others, their Services would send clients to these pods too.
    UnitGateway,
    /// The topology server of a cell. With the value of the global one, its Services would select these pods too.
    CellEtcd,
}

impl Component {
    /// The label's value.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// True for a value that the label of some pod has.
    pub fn is_known(value: &str) -> bool {
        value == REPOSITORY_COMPONENT
            || <Self as strum::IntoEnumIterator>::iter().any(|it| it.as_str() == value)
    }
}

/// The labels of an object, and those of its pods and its selector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Labels {
    cluster: String,
    component: &'static str,
    identity: StringMap,
}

impl Labels {
    /// Labels of a component of a cluster.
    pub fn new(cluster: &str, component: Component) -> Self {
        let identity = [(CLUSTER, cluster), (COMPONENT, component.as_str())];
        Self {
            cluster: cluster.to_owned(),
            component: component.as_str(),
            identity: identity.map(|(key, value)| (key.to_owned(), value.to_owned())).into(),
        }
    }

    /// Adds a cell, database, table group, shard or pool.
    #[must_use]
    pub fn with(mut self, key: &str, value: &str) -> Self {
        self.identity.insert(key.to_owned(), value.to_owned());
        self
    }

    /// Labels of the global etcd, or of that of a cell.
    pub fn of_etcd(cluster: &str, cell: Option<&str>) -> Self {
        match cell {
            Some(cell) => Self::new(cluster, Component::CellEtcd).with(CELL, cell),
            None => Self::new(cluster, Component::Etcd),
        }
    }

    /// Labels of all objects of a shard.
    pub fn of_shard(shard: &names::Shard<'_>) -> Self {
        Self::new(shard.cluster, Component::MultiPooler)
            .with(DATABASE, shard.database)
            .with(TABLE_GROUP, shard.table_group)
            .with(SHARD, &shard.label())
    }

    /// Labels of the pod with this name, which serves the backups of a shard.
    pub fn of_repository(shard: &names::Shard<'_>, server: &str) -> Self {
        let labels = Self::of_shard(shard).with(COMPONENT, REPOSITORY_COMPONENT).with(REPOSITORY, server);
        Self { component: REPOSITORY_COMPONENT, ..labels }
    }

    /// Labels of the gateways or orchestrators of a unit.
    pub fn of_unit(shard: &names::Shard<'_>, component: Component) -> Self {
        Self::of_shard(shard).of(component).with(UNIT, "true")
    }

    /// Changes the component.
    #[must_use]
    pub fn of(self, component: Component) -> Self {
        Self { component: component.as_str(), ..self.with(COMPONENT, component.as_str()) }
    }

    /// Labels that select the pods of a workload.
    pub fn selector(&self) -> StringMap {
        self.identity.clone()
    }

    /// Labels of any object except pods.
    pub fn object(&self) -> StringMap {
        let mut labels = self.identity.clone();
        for (key, value) in [
            (APP_NAME, "multigres"),
            (APP_COMPONENT, self.component),
            (MANAGED_BY, OPERATOR),
            (PART_OF, &self.cluster),
        ] {
            labels.insert(key.to_owned(), value.to_owned());
        }
        labels
    }

    /// Labels of a child CR that a cluster manages.
    pub fn child(&self) -> StringMap {
        let mut labels = self.object();
        labels.insert(MANAGED.to_owned(), "true".to_owned());
        labels
    }

    /// Labels of a pod, including `custom` ones.
    ///
    /// Only pods have `app.kubernetes.io/instance`: Argo CD would consider a claim or Secret with this label as part
    /// of its application, and delete it.
    pub fn pod(&self, custom: &StringMap) -> StringMap {
        let mut labels = custom.clone();
        labels.extend(self.object());
        labels.insert("app.kubernetes.io/instance".to_owned(), self.cluster.clone());
        labels
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Labels that are missing in `is_own` would not be protected against edits.
    #[test]
    fn every_label_that_the_operator_sets_is_protected() {
        for labels in [
            Labels::new("c", Component::MultiPooler).with(POOL, "p").child(),
            of_scheduled_backup("c", "orders", "daily"),
        ] {
            assert!(labels.len() > 5 && labels.keys().all(|key| is_own(key)), "{labels:?}");
        }
        assert!(!is_own("app.kubernetes.io/instance") && !is_own("team"));
    }
}
