//! Names of the objects of a shard and of its pools.

use super::{base, hash};
use crate::defaults;
use crate::fast::CommonPrefix;

/// The parts that identify a shard.
#[expect(
    clippy::struct_field_names,
    reason = "a shard is known by its key range, which the API calls `shard`"
)]
#[derive(Clone, Copy, Debug)]
pub struct Shard<'a> {
    /// Name of the cluster.
    pub cluster: &'a str,
    /// Name of the database.
    pub database: &'a str,
    /// Name of the table group.
    pub table_group: &'a str,
    /// Key range.
    pub shard: &'a str,
    /// The `dataVersion` of the database.
    pub version: i32,
}

impl Shard<'_> {
    /// True for the only shard of the table group `default`.
    pub fn is_default(&self) -> bool {
        self.table_group == defaults::TABLE_GROUP && self.shard == defaults::ALL_KEYS
    }

    /// The only shard of the table group `default` in the same database.
    #[must_use]
    pub fn of_default_group(self) -> Self {
        Self { table_group: defaults::TABLE_GROUP, shard: defaults::ALL_KEYS, ..self }
    }

    /// The shard of the first data version. What clients use has its names in every version.
    #[must_use]
    pub fn first(self) -> Self {
        Self { version: 1, ..self }
    }

    /// The part of a name that tells a later data version.
    fn tag(&self) -> Option<String> {
        (self.version > 1).then(|| format!("v{}", self.version))
    }

    /// Value of the shard's label. It has the data version, because the selectors of the first one cannot change.
    pub fn label(&self) -> String {
        self.tag().map_or_else(|| self.shard.to_owned(), |tag| format!("{}.{tag}", self.shard))
    }

    /// The data version in a [`Self::label`].
    pub fn version_in(label: &str) -> i32 {
        label.rsplit_once(".v").and_then(|(_, number)| number.parse().ok()).unwrap_or(1)
    }

    /// The parts that tell the shard from the others of its cluster. For the only shard of the table group `default`,
    /// that is its database.
    pub fn path(&self) -> Vec<&str> {
        if self.is_default() {
            vec![self.database]
        } else {
            vec![self.database, self.table_group, self.shard]
        }
    }

    fn around(&self, before: &[&str], after: &[&str]) -> String {
        let tag = self.tag();
        base(&[&[self.cluster], before, &self.path(), tag.as_deref().as_slice(), after].concat())
    }

    fn prefix(&self, last: Option<&str>) -> CommonPrefix {
        let (tag, place) = (self.tag(), [self.table_group, self.shard]);
        let parts =
            [&[self.cluster, self.database], tag.as_deref().as_slice(), &place, last.as_slice()].concat();
        CommonPrefix::new(base(&parts))
    }

    /// Name of the Secret with the connection settings of the superuser.
    pub fn connection(&self) -> String {
        self.first().around(&[], &[]) + "-connection"
    }

    /// Name of the Secret with the connection settings of a role.
    pub fn role_connection(&self, role: &str) -> String {
        self.first().around(&[], &[role]) + "-connection"
    }

    /// Name of the unit's MultiOrch.
    pub fn orch(&self) -> String {
        self.around(&["orch"], &[])
    }

    /// Name of the StatefulSet of the unit's orchestrators in a cell.
    pub fn multiorch(&self, cell: &str) -> String {
        self.around(&["multiorch"], &[cell])
    }

    /// Name of the unit's MultiCell in a cell.
    pub fn cell(&self, cell: &str) -> String {
        self.around(&[], &[cell])
    }

    /// Name of the Deployment and Service of the unit's gateway in a cell.
    pub fn multigateway(&self, cell: &str) -> String {
        self.around(&["multigateway"], &[cell])
    }

    /// The root of the unit below a topology root of its cluster. It has a hash instead of the names, because gateways
    /// take whatever follows the first `cells/` of a key for the name of a cell.
    pub fn root(&self, of_cluster: &str) -> String {
        let hash = hash(&[self.database, self.table_group, &self.label()]);
        of_cluster.chars().chain("/_u".chars()).chain(hash).collect()
    }

    /// Common prefix of the names of the shard's own objects.
    pub fn base(&self) -> ShardBase {
        ShardBase(self.prefix(None))
    }

    /// Common prefix of the names of a pool's objects.
    pub fn pool_base(&self, pool: &str) -> PoolBase {
        PoolBase(self.prefix(Some(pool)))
    }

    /// Name of the MultiShard and its PodDisruptionBudget.
    pub fn name(&self) -> String {
        self.base().name().to_owned()
    }

    /// Name of the ConfigMap with `pg_hba.conf`.
    pub fn pg_hba(&self) -> String {
        self.base().pg_hba().to_owned()
    }

    /// Name of the claim of the backup volume.
    pub fn backup(&self) -> String {
        self.base().backup().to_owned()
    }

    /// The names of a backup volume that has a `name`, and of the pod that serves it.
    pub fn volume_base(&self, name: &str) -> ShardBase {
        ShardBase(self.prefix(Some(name)))
    }

    /// Name of the Secret with the certificates of the instances' pgBackRest.
    pub fn pgbackrest(&self) -> String {
        self.base().pgbackrest().to_owned()
    }

    /// Name of the Secret with the password of the PostgreSQL exporter.
    pub fn monitor(&self) -> String {
        self.base().monitor().to_owned()
    }

    /// Name of the Service that leads to the primary.
    pub fn primary(&self) -> String {
        self.first().base().primary().to_owned()
    }

    /// Name of the Service that leads to the standbys.
    pub fn standbys(&self) -> String {
        self.first().base().standbys().to_owned()
    }

    /// Name of the Secret with the certificate that the operator issues for PostgreSQL.
    pub fn server_tls(&self) -> String {
        self.first().base().server_tls().to_owned()
    }

    /// Name of the Job that restores the shard, and of its claim.
    pub fn restore(&self) -> String {
        self.name() + "-restore"
    }

    /// Name of the Job that imports the data of the shard, and of its claim and its NetworkPolicy.
    pub fn import(&self) -> String {
        self.name() + "-import"
    }

    /// Name of the Job that tests the newest backup, and of its claim.
    pub fn drill(&self) -> String {
        self.name() + "-drill"
    }

    /// Name of the Job that tries a new image on the newest backup, and of its claim.
    pub fn rehearsal(&self) -> String {
        self.name() + "-rehearsal"
    }

    /// Name of the Job and the volume with which the shard comes back from its own backups.
    pub fn recovery(&self) -> String {
        self.name() + "-recover"
    }

    /// Name of a pool's StatefulSet.
    pub fn pool(&self, pool: &str) -> String {
        self.pool_base(pool).stateful_set().to_owned()
    }

    /// Name of a pool's headless Service.
    pub fn pool_headless(&self, pool: &str) -> String {
        self.pool_base(pool).headless().to_owned()
    }

    /// Prefix of a pooler's `--service-id`, to which the pod's ordinal is added. The ID stays the same as long as
    /// the member's data exists. It is short, because Multigres allows 63 characters for the cell name and the ID
    /// together.
    pub fn pooler_service_id(&self, pool: &str) -> String {
        hash(&[self.database, self.table_group, self.shard, pool]).into_iter().collect()
    }
}

const BACKUP: &str = "-backup";

/// True if a claim of a shard is that of a backup volume, with or without a `name`.
pub fn is_backup_claim(name: &str) -> bool {
    let base = name.split_once('.').map_or(name, |(base, _)| base);
    base.ends_with(BACKUP) && backup_claim_number(base, name).is_some()
}

/// Name of a shard's backup claim after this number of lost ones, of which `base` was the first. No other claim has a dot
/// in its name.
pub fn backup_claim(base: &str, number: u32) -> String {
    if number == 0 { base.to_owned() } else { format!("{base}.{number}") }
}

/// The number for which [`backup_claim`] gives this name.
pub fn backup_claim_number(base: &str, name: &str) -> Option<u32> {
    let number = name.strip_prefix(base)?.strip_prefix('.').map_or(Some(0), |text| text.parse().ok())?;
    (backup_claim(base, number) == name).then_some(number)
}

/// Prefix of the names of a shard's objects, for callers that need several names.
#[derive(Clone, Debug)]
pub struct ShardBase(CommonPrefix);

#[expect(missing_docs, reason = "the names are those of `Shard`")]
impl ShardBase {
    pub fn name(&mut self) -> &str {
        self.0.with("")
    }

    pub fn pg_hba(&mut self) -> &str {
        self.0.with("-pg-hba")
    }

    pub fn backup(&mut self) -> &str {
        self.0.with(BACKUP)
    }

    pub fn repository(&mut self) -> &str {
        self.0.with("-repository")
    }

    pub fn pgbackrest(&mut self) -> &str {
        self.0.with("-pgbackrest")
    }

    pub fn primary(&mut self) -> &str {
        self.0.with("-primary")
    }

    pub fn standbys(&mut self) -> &str {
        self.0.with("-standbys")
    }

    pub fn server_tls(&mut self) -> &str {
        self.0.with("-server-tls")
    }

    pub fn monitor(&mut self) -> &str {
        self.0.with("-monitor")
    }
}

/// Prefix of the names of a pool's objects, for callers that need several names.
#[derive(Clone, Debug)]
pub struct PoolBase(CommonPrefix);

#[expect(missing_docs, reason = "the names are those of `Shard`")]
impl PoolBase {
    pub fn stateful_set(&mut self) -> &str {
        self.0.with("-pg")
    }

    pub fn headless(&mut self) -> &str {
        self.0.with("-pg-headless")
    }

    /// Name of an instance, like [`super::instance`].
    pub fn instance(&mut self, ordinal: i32) -> &str {
        self.0.with(format_args!("-pg-{ordinal}"))
    }
}
