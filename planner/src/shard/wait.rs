//! Reasons for waiting, with their texts for the status and for the plugin.

use std::fmt;

use super::{Action, Growth, NewRoot};
use crate::Reason;

/// Reason why a pod is not disrupted, or why a shard does not match its spec yet. Texts in the variants are names of
/// pods, unless the comment says otherwise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    /// A step of the rollout is being taken.
    Step(Action),
    /// A pod is left behind in the topology root of the cluster.
    Move(String, NewRoot),
    /// The primary is being handed over.
    Handover,
    /// The last change of the primary, or the last attempt at one, was too recent.
    JustElected,
    /// The running pods may not have the changed password yet.
    NewPassword,
    /// Pods must be replaced or removed first.
    Rollout,
    /// An instance is being rewound.
    Rewind(String),
    /// An instance takes a backup.
    Backup(String),
    /// The primary has yet to archive this number of WAL files.
    Archive(u32),
    /// This MultiShard follows the primary through a replication slot, which another primary would lack.
    Import(String),
    /// The spec has just changed, and may have taken back the reason for a replacement.
    NewSpec,
    /// The successor of an outdated pod could not start.
    Room {
        /// The outdated pod.
        pod: String,
        /// The cause, and what to do.
        why: String,
    },
    /// A volume grows.
    Growth(Growth),
    /// A new pod would not get the password that PostgreSQL has.
    Password,
    /// The topology root or the backups belong to another cluster, as the message says.
    Foreign(Reason, String),
    /// No primary is known to serve writes.
    NoPrimary {
        /// True if a person can let the rollout continue.
        can_be_forced: bool,
    },
    /// This topology, cell or pooler does not answer.
    NoAnswer(String),
    /// The StatefulSet of this pool must be recreated.
    NoStatefulSet(String),
    /// A pod does not exist.
    NoPod {
        /// Name of its pool.
        pool: String,
        /// Its ordinal.
        ordinal: i32,
    },
    /// A pod terminates.
    Terminating(String),
    /// A pod is not ready.
    NotReady(String),
    /// A pod is being removed by its StatefulSet.
    Leaving(String),
    /// An instance does not follow the primary.
    NotFollowing(String),
    /// The successor of the primary has too much WAL left to replay.
    Behind(String),
    /// A member of the cohort has no pod.
    GoneMember(String),
    /// A pod has only just become ready.
    JustReady(String),
    /// The cohort has only just changed.
    NewCohort,
    /// Too few copies would remain without this pod.
    Copies(String),
    /// Too few copies would remain if a pool shrank.
    Shrink {
        /// Name of the pool.
        pool: String,
        /// Number of its instances.
        existing: i32,
        /// Number of wanted ones.
        desired: i32,
    },
    /// The consensus is lost. No action would help, and a new pod would not know the last rule.
    Consensus,
    /// A pod may be in a long step, as after a restart of the operator.
    UnreadLog(String),
    /// The successor of the primary still copies slots.
    Slots(MissingSlots),
}

impl Wait {
    /// The reason of the condition.
    pub fn reason(&self) -> Reason {
        match self {
            Self::Move(..) => Reason::SeparatingDatabases,
            Self::Backup(_) => Reason::AwaitingBackup,
            Self::Archive(_) => Reason::AwaitingArchive,
            Self::Import(_) => Reason::AwaitingImport,
            Self::Growth(_) => Reason::AwaitingVolumeGrowth,
            Self::Room { .. } => Reason::AwaitingRoom,
            Self::Consensus => Reason::ConsensusLost,
            Self::Slots(_) => Reason::AwaitingSlots,
            Self::Foreign(reason, _) => *reason,
            Self::NoPrimary { .. } | Self::NoAnswer(_) => Reason::AwaitingTopology,
            Self::Copies(_) | Self::Shrink { .. } => Reason::AwaitingQuorum,
            Self::Step(Action::LeaveCohort(_) | Action::Shrink { .. })
            | Self::Leaving(_)
            | Self::GoneMember(_) => Reason::ScalingDown,
            _ => Reason::RollingOut,
        }
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const NO_PRIMARY: &str = "no primary is known to serve writes, so no pod can be replaced safely";
        match self {
            Self::Step(Action::End { pod, cause, .. }) => {
                write!(
                    f,
                    "pod {pod} is being {}: {cause}",
                    if cause.is_idle() { "deleted" } else { "evicted" }
                )
            }
            Self::Step(step @ Action::LeaveCohort(pod)) => {
                write!(f, "pod {pod} is being removed from the cohort: {}", step.why())
            }
            Self::Step(Action::HandOver { from, to, cause }) => {
                write!(f, "switchover from pod {from} to {to}: {cause}")
            }
            Self::Step(step) => f.write_str(&step.why()),
            Self::Move(_, NewRoot::NoOrchestrator) => f.write_str(
                "the instances move to the shard's new gateways as soon as one of its orchestrators is ready",
            ),
            Self::Move(pod, _) => write!(
                f,
                "pod {pod} is replaced together with all other instances, to move to the shard's new gateways"
            ),
            Self::Handover => f.write_str("a switchover is in progress"),
            Self::NewPassword => f.write_str("the standbys may not have the changed password yet"),
            Self::JustElected => {
                f.write_str("the last change of the primary, or attempt at one, is too recent")
            }
            Self::Rollout => f.write_str("pods must be replaced or removed first"),
            Self::Rewind(pod) => write!(f, "pod {pod} is being repaired"),
            Self::Backup(pod) => write!(f, "pod {pod} takes a backup"),
            Self::Archive(files) => write!(f, "the primary has yet to archive {files} of its WAL files"),
            Self::Import(shard) => write!(f, "the primary stays until the import into {shard} has ended"),
            Self::Growth(Growth { volume, size, wanted }) => {
                write!(f, "volume {volume} has {size} of {wanted}")
            }
            Self::Room { pod, why } => {
                write!(
                    f,
                    "pod {pod} keeps running, because {why}. To replace it anyway, set spec.forceRolloutAt to the current time"
                )
            }
            Self::NewSpec => f.write_str("the StatefulSets are getting the changed spec"),
            Self::Password => f.write_str("a new pod would not get the password that PostgreSQL has"),
            Self::Foreign(_, message) => f.write_str(message),
            Self::NoPrimary { can_be_forced: false } => f.write_str(NO_PRIMARY),
            Self::NoPrimary { can_be_forced: true } => write!(
                f,
                "{NO_PRIMARY}; to replace pods one at a time anyway, set spec.forceRolloutAt to the current time"
            ),
            Self::NoAnswer(what) => write!(f, "{what} does not answer"),
            Self::NoStatefulSet(pool) => write!(f, "the StatefulSet of pool {pool} does not exist yet"),
            Self::NoPod { pool, ordinal } => write!(f, "pod {ordinal} of pool {pool} does not exist"),
            Self::Terminating(pod) => write!(f, "pod {pod} is being replaced"),
            Self::NotReady(pod) => write!(f, "pod {pod} is not ready"),
            Self::Leaving(pod) => write!(f, "pod {pod} is being removed"),
            Self::NotFollowing(pod) => write!(f, "pod {pod} does not yet follow the primary"),
            Self::Behind(pod) => write!(f, "pod {pod} must replay more WAL before it can become the primary"),
            Self::GoneMember(pod) => write!(f, "pod {pod} no longer exists, but is still in the cohort"),
            Self::JustReady(pod) => write!(f, "pod {pod} has only just become ready"),
            Self::NewCohort => f.write_str("the set of voting instances has only just changed"),
            Self::Copies(pod) => write!(
                f,
                "without pod {pod}, fewer instances would follow the primary than the durability policy needs; scale \
                 up first"
            ),
            Self::Shrink { pool, existing, desired } => write!(
                f,
                "pool {pool} has {existing} instances and needs only {desired}, but the scale-down waits: too few \
                 other instances follow the primary; repair those first"
            ),
            Self::Consensus => f.write_str("no instance is changed until the tables of Multigres are back"),
            Self::UnreadLog(pod) => {
                write!(f, "pod {pod} is replaced unless its log shows that it replays WAL")
            }
            Self::Slots(slots) => {
                write!(f, "the switchover waits up to three minutes for pod {} to copy {slots}", slots.pod)
            }
        }
    }
}

/// The logical slots that the successor of the primary lacks. It is displayed as their names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingSlots {
    /// Name of the successor's pod.
    pub pod: String,
    /// Names of the slots. Empty if the primary has not listed them.
    pub names: Vec<String>,
}

impl fmt::Display for MissingSlots {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.names.split_at(self.names.len().min(10)) {
            ([], _) => f.write_str("the slots"),
            (first, []) => f.write_str(&first.join(", ")),
            (first, rest) => write!(f, "{} and {} more", first.join(", "), rest.len()),
        }
    }
}

/// Reason why a requested backup does not start.
#[derive(Clone, Debug, PartialEq, Eq, strum::Display)]
pub enum BackupWait {
    /// The cluster is paused.
    #[strum(to_string = "the cluster is paused")]
    Paused,
    /// The cluster hibernates.
    #[strum(to_string = "the cluster hibernates")]
    Hibernated,
    /// The shard is not initialized.
    #[strum(to_string = "the database has no data yet")]
    NoData,
    /// The topology root or the backups belong to another cluster.
    #[strum(to_string = "{message}")]
    Foreign {
        /// The reason of the condition.
        reason: Reason,
        /// The problem, and what to do.
        message: String,
    },
    /// The server of the backup volume does not serve the primary.
    #[strum(to_string = "the server of the backup volume is away; see the condition BackedUp of the cluster")]
    ServerAway,
    /// An instance works on the backups.
    #[strum(to_string = "a backup of the shard is being taken")]
    Busy,
    /// The result of an attempt is unknown.
    #[strum(to_string = "pod {pod} was taking a backup and does not answer")]
    Silent {
        /// The pod of the attempt.
        pod: String,
    },
    /// No pooler answers.
    #[strum(to_string = "no pooler answers")]
    NoPooler,
    /// A pod is being disrupted.
    #[strum(to_string = "a pod of the shard is being replaced")]
    Step,
    /// Changes to the pods come first.
    #[strum(to_string = "pods of the shard must be replaced first")]
    Rollout,
    /// No primary serves writes.
    #[strum(to_string = "no primary serves writes")]
    NoPrimary,
    /// No standby can take it.
    #[strum(to_string = "no standby follows the primary")]
    NoStandby,
}

impl BackupWait {
    /// The reason of the condition.
    pub fn reason(&self) -> Reason {
        match self {
            Self::Paused => Reason::Paused,
            Self::Hibernated => Reason::Stopped,
            Self::NoData => Reason::Unavailable,
            Self::Foreign { reason, .. } => *reason,
            Self::ServerAway => Reason::RepositoryUnusable,
            Self::Busy | Self::Silent { .. } => Reason::AwaitingBackup,
            Self::NoPooler => Reason::TopologyUnknown,
            Self::Step | Self::Rollout => Reason::AwaitingRollout,
            Self::NoPrimary => Reason::NotServingWrites,
            Self::NoStandby => Reason::NotReplicating,
        }
    }
}
