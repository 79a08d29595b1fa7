//! Revisions of the pod templates. `docs/revisions.md` describes them for users.

/// Revision of clusters that do not set one.
pub const FIRST: i32 = 1;
/// Newest revision, which new clusters get.
pub const NEWEST: i32 = REVISION_9;

/// The revisions after the first. [`Feature::since`] and [`Addition`] say what each adds.
pub const REVISION_2: i32 = 2;
/// See [`REVISION_2`].
pub const REVISION_3: i32 = 3;
/// See [`REVISION_2`].
pub const REVISION_4: i32 = 4;
/// See [`REVISION_2`].
pub const REVISION_5: i32 = 5;
/// See [`REVISION_2`].
pub const REVISION_6: i32 = 6;
/// See [`REVISION_2`].
pub const REVISION_7: i32 = 7;
/// See [`REVISION_2`].
pub const REVISION_8: i32 = 8;
/// See [`REVISION_2`].
pub const REVISION_9: i32 = 9;

/// A property of the pod templates that one of the revisions 2 to 8 adds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Feature {
    /// Hanging processes are restarted.
    HangProbes,
    /// The shared memory of PostgreSQL has a limit.
    SharedMemoryLimit,
    /// Orchestrators do not interrupt a replica that is about to follow, and notice a primary that hangs.
    OrchestratorTimeouts,
    /// A member of etcd that lost its volume is replaced.
    EtcdMemberReplacement,
    /// Standbys can take backups.
    StandbyBackups,
    /// Only the operator removes backups.
    Retention,
    /// `pgctld` accepts connections only from its own pod.
    LocalPgctld,
    /// PostgreSQL always reads the operator's parameters, and starts with the limits that its data needs.
    ParameterFile,
    /// Gateways have a port for reads.
    ReadPort,
    /// An orchestrator leaves others the time for an election.
    ElectionTime,
    /// A standby gets a changed password without a restart.
    PasswordReload,
    /// The PostgreSQL exporter is not a superuser.
    MonitorRole,
    /// The instances of a new shard start only if its bucket can be used.
    BucketCheck,
    /// Gateways hold statements during each handover, and the terminating pod of a primary waits for one.
    Handovers,
    /// A shard with two voters is rolled out, although its writes wait meanwhile.
    PairRollouts,
    /// The orchestrators do not see the instances of `readOnly` pools.
    Readers,
    /// The primary returns to the `primary` pool of the `pools` form.
    Failback,
    /// Gateways limit no statement, and wait for their sessions before they end.
    PatientGateways,
    /// A loop in the container of PostgreSQL replaces its exec probes.
    Watchdog,
    /// initdb does not wait for the disk.
    QuickInitdb,
    /// `jdbcUri` selects the simple protocol, with which gateways lose no `BEGIN`.
    SimpleJdbc,
    /// An init container copies the data of a new instance, without a time limit.
    FirstCopy,
    /// A new shard starts even if its first backup was interrupted.
    RepeatedFirstBackup,
    /// Running instances get changed keys of their bucket.
    BucketKeyReload,
    /// The certificate of a bucket's endpoint is verified.
    VerifiedBuckets,
    /// The backups can move to another location.
    MovableRepository,
    /// PostgreSQL's log is outside of its data, has a size limit, and is copied to the log of its container.
    ContainerLog,
    /// A cluster with one cell has two orchestrators by default.
    SpareOrchestrator,
    /// Gateways and orchestrators have disruption budgets.
    StatelessBudgets,
    /// The orchestrators of all cells avoid each other's nodes, and so do the new gateways of a rollout.
    WideSpread,
    /// The instances of a shard run on one node if only one can mount its backup volume.
    SharedNode,
    /// Service meshes leave the pods alone.
    NoMesh,
    /// The PostgreSQL exporter requests CPU and memory by default.
    ExporterRequests,
    /// An image that should have pgctld, but is not named after it, is checked before an instance starts.
    PgctldCheck,
    /// Gateways and orchestrators notice that the node at the other end of an idle connection has died.
    Keepalives,
    /// A new cluster gets `connection: Direct`, and automatic sizing allows enough connections for that.
    DirectByDefault,
    /// A transaction through a gateway may last a day, and half of a pooler's connections may be in one.
    LongTransactions,
    /// The poolers have a superuser of their own, with which a standby votes only after it has replayed its WAL.
    PoolerRole,
    /// The orchestrators elect only after the operator and after each other, and not while the standbys hear the primary.
    FallbackElections,
    /// The keepalives are about as quick as an election by the operator.
    QuickKeepalives,
    /// An image of PostgreSQL needs neither a user with the id of the pods nor the variable `LANG`.
    AnyUser,
    /// The checks of an idle PostgreSQL start fewer and smaller programs.
    CheapChecks,
    /// One script of the ConfigMap starts pgctld and watches PostgreSQL.
    EntryScript,
    /// A terminating instance may finish its shutdown or rewind.
    LongGrace,
    /// Several segments of WAL are archived and fetched at once.
    ParallelWal,
    /// PostgreSQL uses huge pages only if its pods ask for them.
    RequestedHugePages,
    /// A new cluster gets `ownersActAs: Themselves`.
    OwnOwners,
    /// Running instances reload changed parameters and rules for logins.
    Reload,
    /// Logical slots can follow the primary.
    SlotFailover,
    /// A pod can serve the backup volume, and a new cluster gets `backupServer`.
    BackupServer,
    /// A new cluster copies pgctld into each image that is not named after it.
    CopiedPgctld,
    /// A database can come back from its own backups, which may be encrypted, and its superuser can get a new password.
    Disasters,
}

impl Feature {
    /// The first revision that has the feature.
    pub const fn since(self) -> i32 {
        match self {
            Self::HangProbes
            | Self::SharedMemoryLimit
            | Self::OrchestratorTimeouts
            | Self::EtcdMemberReplacement => REVISION_2,
            Self::StandbyBackups | Self::Retention | Self::LocalPgctld | Self::ParameterFile => REVISION_3,
            Self::ReadPort | Self::ElectionTime | Self::PasswordReload | Self::MonitorRole => REVISION_4,
            Self::BucketCheck => REVISION_5,
            Self::Handovers
            | Self::PairRollouts
            | Self::Readers
            | Self::Failback
            | Self::PatientGateways
            | Self::Watchdog
            | Self::QuickInitdb
            | Self::SimpleJdbc
            | Self::FirstCopy
            | Self::RepeatedFirstBackup
            | Self::BucketKeyReload
            | Self::VerifiedBuckets
            | Self::MovableRepository
            | Self::ContainerLog
            | Self::SpareOrchestrator
            | Self::StatelessBudgets
            | Self::WideSpread
            | Self::SharedNode
            | Self::NoMesh
            | Self::ExporterRequests
            | Self::PgctldCheck
            | Self::Keepalives => REVISION_6,
            Self::DirectByDefault
            | Self::LongTransactions
            | Self::PoolerRole
            | Self::FallbackElections
            | Self::QuickKeepalives
            | Self::AnyUser
            | Self::CheapChecks => REVISION_7,
            Self::EntryScript
            | Self::LongGrace
            | Self::ParallelWal
            | Self::RequestedHugePages
            | Self::OwnOwners
            | Self::Reload
            | Self::SlotFailover
            | Self::BackupServer
            | Self::CopiedPgctld
            | Self::Disasters => REVISION_8,
        }
    }

    /// True if a value of `workloadRevision` has the feature.
    pub fn is_in(self, revision: Option<i32>) -> bool {
        Addition(self.since()).is_in(revision)
    }
}

/// A property of the pod templates that a later revision adds. These are constants, because a released enum gets no new variants.
#[derive(Clone, Copy, Debug)]
pub struct Addition(i32);

impl Addition {
    /// Voters spread over the nodes without regard to readers.
    pub const VOTER_SPREAD: Self = Self(REVISION_9);
    /// A cluster with only the needed components has one orchestrator by default, because the operator elects.
    pub const ONE_ORCHESTRATOR: Self = Self(REVISION_9);
    /// The members of etcd wake up less often.
    pub const CALM_ETCD: Self = Self(REVISION_9);
    /// An orchestrator that repairs a standby never stops it for a rewind.
    pub const GENTLE_REPAIRS: Self = Self(REVISION_9);

    /// True if a value of `workloadRevision` has the property.
    pub fn is_in(self, revision: Option<i32>) -> bool {
        revision.unwrap_or(FIRST) >= self.0
    }
}
