//! Reasons of conditions: stable names for programs, each explained once.

use strum::{EnumIter, EnumMessage, EnumString, IntoStaticStr};

/// The reason of a condition. `docs/status.md` is generated from the comments here.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumIter, EnumMessage, EnumString, IntoStaticStr,
)]
pub enum Reason {
    /// Everything is ready.
    Ready,
    /// All components of the cluster are available.
    Available,
    /// Everything matches the spec, and nothing blocks the reconciliation.
    Reconciled,
    /// The operator writes nothing until `spec.paused` is removed or false.
    Paused,
    /// The pods are being stopped, because of `spec.hibernated` or because their data version is replaced.
    Stopping,
    /// No pod runs, and the data is kept.
    Stopped,
    /// The pods of a hibernated cluster start again.
    Waking,
    /// Another `dataVersion` is being built, or takes over. The message says if clients are served.
    ReplacingData,
    /// Objects do not exist yet.
    Creating,
    /// An object was changed and has not been reconciled since.
    Reconciling,
    /// Pods are not ready. Run `kubectl describe` on the pod that the message names.
    PodsNotReady,
    /// Kubernetes cannot create, schedule or start a pod, or provide its volume.
    PodCannotStart,
    /// A component is not available; the message names it.
    Unavailable,
    /// The operator cannot determine if a component is available; the message names it.
    Unknown,
    /// A part of the cluster is not ready. If `Available` is `True`, clients are still served.
    ChildNotReady,
    /// The cluster has no database, so the orchestrator does not run.
    NoDatabases,
    /// Only one orchestrator runs until all instances of the shards have joined.
    BringingUp,
    /// The components get TLS between them, in stages. The message says what the present one waits for.
    IntroducingTls,
    /// No primary accepts writes.
    NotServingWrites,
    /// An instance does not follow the primary: its copy would be missing if the primary failed.
    NotReplicating,
    /// The primary is unknown: poolers or the topology do not answer, or no standby acknowledges writes.
    TopologyUnknown,
    /// The operator replaces pods, one at a time.
    RollingOut,
    /// The operator removes instances, one at a time.
    ScalingDown,
    /// A rollout waits until the primary is known. After five minutes, the message says how to continue.
    AwaitingTopology,
    /// A rollout would leave fewer copies than the durability policy needs. Add instances, or repair those that are
    /// down.
    AwaitingQuorum,
    /// A rollout waits because a PodDisruptionBudget refuses an eviction. If the pod has several budgets, delete those
    /// that the operator did not create.
    AwaitingDisruptionBudget,
    /// A rollout, or another backup, waits until a backup of the shard has ended.
    AwaitingBackup,
    /// A switchover waits until the primary has archived its WAL, or has archived nothing for ten minutes.
    AwaitingArchive,
    /// A rollout keeps the primary until an import from this database has ended, because a switchover would restart the
    /// import.
    AwaitingImport,
    /// A backup waits until pods of the shard have been replaced or removed, for half an hour at most.
    AwaitingRollout,
    /// A change or the renewal of a certificate waits for one of `spec.changes.windows`. The message says when it begins.
    AwaitingWindow,
    /// The rollout after an upgrade of the operator waits for a step that only a person can take. The message names it.
    UpgradeBlocked,
    /// The rollout after an upgrade of the operator waits for the annotation in the message.
    AwaitingApproval,
    /// The rollout after an upgrade of the operator waits for that of another cluster, or until this one is available.
    AwaitingTurn,
    /// A change waits while the operator tests its new PostgreSQL image on a restored backup.
    Rehearsing,
    /// A new PostgreSQL image has failed its test on a restored backup, or cannot be tested, so no instance gets it.
    /// Use another image, or skip the test with `kubectl multigres proceed`.
    RehearsalFailed,
    /// Volumes are being expanded. A PVC must be bound first.
    AwaitingVolumeGrowth,
    /// An instance keeps running, because a quota or the nodes have no room for its new pod. Make room, or take the change back.
    AwaitingRoom,
    /// An object of the same name is being deleted.
    AwaitingDeletion,
    /// Something was removed from the spec, but `deletionProtection` keeps it.
    TurndownBlocked,
    /// Several databases share gateways, which ignore the database name. Writes can reach the wrong database.
    SharedGateways,
    /// A database leaves the gateways that it shared with others. Its instances and these gateways restart.
    SeparatingDatabases,
    /// A volume cannot grow, because its StorageClass lacks `allowVolumeExpansion: true`.
    VolumeNotExpandable,
    /// A field of an object differs from the spec, and Kubernetes cannot change it in place.
    ImmutableField,
    /// Another program, probably an admission webhook, changes the images of pods. Exclude these pods from it, or
    /// write its images into the spec.
    ImageRewritten,
    /// The PostgreSQL image, or the image with pgctld, lacks something that the message names, or sorts text in another order.
    ImageUnsuitable,
    /// A new database cannot read or write its bucket, or another database uses its prefix.
    BucketUnusable,
    /// An object with the same name exists and does not belong to this cluster.
    NameTaken,
    /// The API server refuses an object, or another program keeps changing it.
    ApplyFailed,
    /// Another program changed an object at the same time. The operator retries.
    Conflict,
    /// The API server does not answer. The operator retries.
    ApiServerUnreachable,
    /// The database has data, but no Secret has the superuser's password. Restore the Secret, or set a new password.
    /// Until then, the operator replaces no pod.
    PasswordMissing,
    /// The password Secret has changed, and PostgreSQL does not have the new password yet. The operator sets it once a
    /// primary serves and all pods can be replaced. Until then, the connection Secret keeps the previous password.
    PasswordMismatch,
    /// A Secret that the spec names is missing, or lacks the expected content.
    SecretUnavailable,
    /// The clocks of the operator and the API server differ by more than an hour, so no certificate is issued or renewed.
    /// Correct the clock of the operator's node.
    WrongClock,
    /// PostgreSQL refuses to change a role or its password.
    RolesRefused,
    /// The certificate of a gateway or a database expires soon. Renew it in the Secret that the message names. Gateways
    /// are then replaced, and instances reload it.
    CertificateExpiring,
    /// A pooler does not run Multigres v0.1, so its role is unknown. Return to an image of v0.1.
    VersionMismatch,
    /// The PostgreSQL image sorts text in another order than the indexes, so queries may miss rows until these are rebuilt.
    CollationChanged,
    /// A pod that Kubernetes lists as running does not answer. The message names its node, the other silent pods there, and
    /// what they stop.
    NoAnswer,
    /// PostgreSQL has ended or does not start. The message has its own reason, if it gave one.
    PostgresFailed,
    /// The kernel has killed PostgreSQL, because its container lacked memory. Raise the limit, or lower `work_mem`.
    OutOfMemory,
    /// A Secret has a SCRAM verifier or an MD5 hash in place of a password. The operator hashes it again, so clients would
    /// have to send the hash. Write the password itself into the Secret.
    PasswordIsHash,
    /// The topology server does not answer.
    TopologyUnreachable,
    /// The topology server or a pooler refuses a request of the operator.
    TopologyRefused,
    /// An older cluster uses the same `rootPath`, or another program writes the same record.
    TopologyConflict,
    /// The topology root belongs to another cluster. This cluster writes no records, starts no further pods and takes
    /// no backups.
    ForeignTopology,
    /// The operator cannot read a record in the topology, and does not overwrite it.
    TopologyRecordUnreadable,
    /// An address in the topology or in the spec cannot be used.
    TopologyInvalid,
    /// etcd has reached its storage quota, and refuses writes to the topology.
    TopologyOutOfSpace,
    /// etcd has lost its quorum, so the topology can be neither read nor written.
    TopologyQuorumLost,
    /// A member of etcd is being added or removed, because it lost its volume or because their number changes.
    ReplacingMember,
    /// Backups are taken as scheduled, and WAL is archived.
    BackedUp,
    /// Not reported by this version, because backups have no time limit.
    BackupSlow,
    /// Backups are taken, but their volume is nearly full, or will be within three days. Grow it, or lower the retention.
    BackupVolumeFilling,
    /// The current primary has not checked the backup repository yet.
    CheckingRepository,
    /// WAL or a backup is missing in the repository. The operator takes a backup at once.
    ArchiveGap,
    /// A file in the repository no longer has its checksum, so some times cannot be restored. The operator takes a backup at once.
    RepositoryDamaged,
    /// The repository is lost or was emptied. Bring it back, or start a new one with `kubectl multigres backup
    /// --new-repository`.
    RepositoryMissing,
    /// The repository cannot be read, or is not that of this database. Correct the cause that the message names.
    RepositoryUnusable,
    /// The backups are moving to a location that has no backup yet. Restores read the former location.
    RepositoryMoving,
    /// A new instance cannot restore its data from the backups, or a volume has outdated or other data than requested.
    CopyFailed,
    /// No full backup is scheduled, so the WAL archive grows until its storage is full. Set `spec.backup.schedules`.
    NoSchedule,
    /// A backup is missing, and the next one is already due. See the MultigresBackups of the database.
    BackupStale,
    /// The last backup failed. See its MultigresBackup.
    BackupFailed,
    /// PostgreSQL cannot archive its WAL, which therefore fills the data volume. See the log of the primary's PostgreSQL:
    /// often the backup volume is full, or the bucket refuses its credentials.
    ArchiveFailing,
    /// The prefix in the bucket has the owner mark of another cluster. This cluster takes and removes no backups, and
    /// adds no instances. It also stops archiving, so WAL fills its data volume. After a
    /// takeover, it refuses clients.
    ForeignBackups,
    /// A restore test could not start, could not restore the newest backup, or found damaged data. The message has the
    /// cause.
    DrillFailed,
    /// A backup is being taken.
    BackupRunning,
    /// Every shard of the database has its backup.
    BackupComplete,
    /// The cluster that a MultigresBackup names has no such database.
    UnknownDatabase,
    /// The data is being restored from a backup. The instances are created afterwards.
    Restoring,
    /// The data was restored from a backup.
    Restored,
    /// A backup could not be restored. The message names the step that failed.
    RestoreFailed,
    /// The data is being imported. The connection Secrets appear afterwards.
    Importing,
    /// The data was imported.
    Imported,
    /// An import cannot continue. The message names the step that failed.
    ImportFailed,
    /// `importFrom` was removed before the import was complete. The database keeps what was copied.
    ImportAbandoned,
    /// The PostgreSQL image lacks an extension, or PostgreSQL refuses to create or update it.
    ExtensionUnavailable,
    /// A further database or an extension does not exist yet. If PostgreSQL refuses to create the database, the message
    /// contains its answer.
    DatabasePending,
    /// The database had data already, so nothing was restored or imported.
    HasData,
    /// An instance replays WAL, is rewound or shuts down. The operator does not interrupt it while it makes progress.
    Recovering,
    /// The database, or the consensus tables of Multigres in it, were dropped or replaced. No failover is possible. The
    /// operator creates the tables again if that is safe.
    ConsensusLost,
    /// `ALTER SYSTEM` has given parameters other values than the spec, on the instances that the message names. Write them
    /// into the spec, or run `ALTER SYSTEM RESET` there.
    ParametersOverridden,
    /// The instances reload changed parameters or `pgHba` rules: the standbys first, and only while a primary serves.
    Reloading,
    /// A database with `ifExists: Restore` has found no backups, so it starts as a new database.
    NoBackups,
    /// A switchover waits up to three minutes for standbys to copy the logical replication slots. The slots' consumers
    /// must be running.
    AwaitingSlots,
    /// An instance refuses a changed parameter or `pgHba` rule. Instances that have not reloaded keep their former
    /// settings.
    ParametersRefused,
    /// A data volume is 85% full. The message says if a replication slot or unarchived WAL holds the space. Free it, or
    /// grow the volume.
    VolumeFilling,
    /// A data volume is full, so its instance cannot write.
    VolumeFull,
    /// A subscription confirms rows to its publisher before a standby has them, and the operator has not corrected that, as in a
    /// paused cluster. Run `ALTER SUBSCRIPTION … SET (synchronous_commit = on)`.
    SubscriptionsAtRisk,
    /// A new database admits clients and becomes `Ready` after its first backup. Without that backup, a failover could lose
    /// commits.
    AwaitingFirstBackup,
    /// The node of a local volume is deleted or out of service. The message names the PVCs.
    VolumeLost,
    /// Two voters of a shard, or more members of etcd than its quorum can spare, run on one node. The operator moves one
    /// of them if another node has room and its volume can follow. Otherwise, add a node.
    SharedNode,
    /// The operator evicted a voter to give it a node of its own, but the scheduler placed it beside another voter
    /// again. The operator no longer tries that node; see docs/nodes.md.
    MoveFailed,
    /// A test commit does not finish, because a disk or the network hangs. The message says if the primary or its
    /// standbys are at fault. The operator replaces a primary that writes no WAL for 30 s.
    CommitsHang,
    /// The primary refuses writes, for example to prevent a transaction ID wraparound.
    WritesRefused,
    /// Transactions are read-only by default. The message has the statement that resets this.
    ReadOnlyByDefault,
    /// A standby has more than 256 MiB or five minutes of WAL left to replay. Its reads are out of date, and a failover waits
    /// for it. Look for a long query, a paused replay or a slow disk there.
    StandbyBehind,
    /// Clients use 90% of the connections of an instance. End idle sessions, lower the size of their pools, or raise
    /// `max_connections`.
    ConnectionsFilling,
    /// A transaction has been open for ten minutes, so vacuum cannot remove the rows that were deleted since. End it, unless
    /// it is expected.
    LongTransaction,
    /// A database has a transaction ID age or multixact age of a billion. PostgreSQL refuses writes at two billion. Run
    /// `VACUUM` in that database.
    WraparoundRisk,
    /// The roles have changed, but existing objects still lack their new owner or privileges. Wait, or end the
    /// transaction whose lock the message names.
    ObjectsPending,
}

impl Reason {
    /// The reason as it is written in a condition.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// The explanation of the reason, as in `docs/status.md`.
    pub fn meaning(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }

    /// True if a cluster can be stalled for this reason until a person acts. Each of these reasons has an alert.
    pub fn is_lasting(self) -> bool {
        matches!(
            self,
            Self::TurndownBlocked
                | Self::PodCannotStart
                | Self::SharedGateways
                | Self::VolumeNotExpandable
                | Self::ImmutableField
                | Self::ImageUnsuitable
                | Self::BucketUnusable
                | Self::CopyFailed
                | Self::NameTaken
                | Self::ApplyFailed
                | Self::PasswordMissing
                | Self::PasswordMismatch
                | Self::SecretUnavailable
                | Self::RolesRefused
                | Self::TopologyRefused
                | Self::TopologyConflict
                | Self::ForeignTopology
                | Self::ForeignBackups
                | Self::TopologyRecordUnreadable
                | Self::TopologyInvalid
                | Self::TopologyOutOfSpace
                | Self::TopologyQuorumLost
                | Self::RestoreFailed
                | Self::ImportFailed
                | Self::ExtensionUnavailable
                | Self::ConsensusLost
                | Self::ParametersRefused
                | Self::RehearsalFailed
                | Self::WritesRefused
                | Self::VolumeFull
                | Self::VolumeLost
        )
    }
}
