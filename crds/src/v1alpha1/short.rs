//! Settings that the short form of a database implies: its policy, its preferred cell and the shared StorageClass.
//! `resolve::table_groups` has its pools.

use super::*;
use crate::resolve::default_database;

impl DatabaseTemplateSpec {
    /// True if the database is written with `instances` or `storage`, and without pools.
    pub fn is_short(&self) -> bool {
        (self.instances.is_some() || self.storage.is_some())
            && self.pools.is_empty()
            && self.table_groups.is_empty()
    }

    /// The durability policy, or its default.
    pub fn policy(&self) -> DurabilityPolicy {
        let is_alone = self.instances == Some(1) && self.is_short();
        self.durability_policy.or(is_alone.then_some(DurabilityPolicy::AtLeast1)).unwrap_or_default()
    }

    /// True if the short form has read replicas. Its long form is then a table group, which has no `primary` pool.
    pub fn has_read_replicas(&self) -> bool {
        self.is_short()
            && self.read_replicas > Some(0)
            && self.cells.first().is_some_and(|cell| !cell.is_empty())
    }

    /// `primaryPreference`, with the first of several `cells` if no `primary` pool stands for it.
    pub fn preference(&self) -> Option<Box<PrimaryPreference>> {
        let mut preference = self.primary_preference.clone();
        if self.has_read_replicas() && self.cells.iter().any(|cell| *cell != self.cells[0]) {
            let preference = preference.get_or_insert_default();
            if preference.cells.is_empty() && preference.pools.is_empty() {
                preference.cells.push(self.cells[0].clone());
            }
        }
        preference
    }

    /// The fields of the short form that are set.
    pub fn short_fields(&self) -> impl Iterator<Item = &'static str> + use<> {
        let fields = [
            ("instances", self.instances.is_some()),
            ("storage", self.storage.is_some()),
            ("storageClassName", self.storage_class_name.is_some()),
            ("growUpTo", self.grow_up_to.is_some()),
            ("resources", self.resources.is_some()),
            ("readReplicas", self.read_replicas.is_some()),
            ("cells", !self.cells.is_empty()),
            ("placement", self.placement.is_some()),
            ("podLabels", !self.pod_labels.is_empty()),
            ("podAnnotations", !self.pod_annotations.is_empty()),
            ("serviceAccountName", self.service_account_name.is_some()),
        ];
        fields.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| name)
    }
}

impl MultigresClusterSpec {
    /// The default database, or else the first one, if it has the short form.
    pub fn class_source(&self) -> Option<&DatabaseTemplate> {
        let default = default_database(self).and_then(|name| self.database(name));
        default.or(self.databases.as_ref()?.templates.first()).filter(|database| database.spec.is_short())
    }

    /// Its `storageClassName`, which the volumes of etcd and backups get if they name none.
    pub fn shared_class(&self) -> Option<&str> {
        self.class_source()?.spec.storage_class_name.as_deref()
    }
}
