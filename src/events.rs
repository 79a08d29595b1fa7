//! Publishes Kubernetes Events about the operator's actions and problems.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::{Client, Resource};
use parking_lot::Mutex;
use strum::{EnumIter, EnumMessage, IntoStaticStr};
use tokio::time::Instant;

use crate::api_error;

/// Time for which an Event is merged with equal ones. A [`Recorder`] forgets it then.
const MERGE_PERIOD: Duration = Duration::from_mins(6);
/// Number of different notes that one subject gets in that time. Further ones share one Event.
const MAX_NOTES: usize = 5;

/// The reason of an Event. `docs/status.md` is generated from the comments here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumIter, EnumMessage, IntoStaticStr)]
pub enum EventReason {
    /// The operator created objects. A new cluster gets one Event for all of them.
    Created,
    /// The operator reverted another user's or program's edit of an object that it manages.
    DriftReverted,
    /// An object that the spec no longer contains was deleted.
    Deleted,
    /// The operator no longer manages an object, as the spec asks. You can edit it.
    Released,
    /// The cluster is no longer stalled.
    Resumed,
    /// The primary has failed, and the operator elects another one.
    FailoverTriggered,
    /// An election had no winner, and is repeated.
    ElectionFailed,
    /// A switchover to a standby has begun.
    HandoverStarted,
    /// A switchover failed. If the primary had stopped, an election follows. After three failures, a rollout evicts the
    /// primary instead.
    HandoverFailed,
    /// Another instance became the primary.
    PrimaryChanged,
    /// PostgreSQL has ended without being stopped, or has not started. The message has its reason.
    PostgresFailed,
    /// An instance did not follow the primary, and was rewound with `pg_rewind`, or only restarted if that discarded nothing.
    InstanceRewound,
    /// A rewind discarded WAL that the primary does not have. The message says where it is kept.
    WalDiscarded,
    /// An instance does not follow the primary and could not be rewound.
    RewindFailed,
    /// The volume of an instance is recreated from the backup, because a rewind did not help.
    InstanceReplaced,
    /// An instance is lost and was not replaced.
    InstanceNotReplaced,
    /// A standby had no primary after an unfinished failover, and can now rejoin its shard.
    StandbyFreed,
    /// The operator ended sessions of superusers that had taken the reserved connections of an instance.
    SessionsEnded,
    /// A pod was evicted for a rollout or a repair.
    PodEvicted,
    /// A pod was deleted for a rollout or a repair.
    PodDeleted,
    /// An instance was removed, because the spec asks for fewer.
    ScaledDown,
    /// The pooler of a removed instance was removed from the topology.
    PoolerRemoved,
    /// The topology had lost the record of a running pooler, and the operator wrote it again.
    PoolerRegistered,
    /// An instance that is no longer wanted was removed from the cohort, whose members elect the primary.
    CohortMemberRemoved,
    /// An import is complete, was abandoned, or was ignored because the database has data.
    ImportEnded,
    /// A database was deleted during its import, and its slot could not be dropped ([imports](import.md#failures)).
    ImportSlotLeft,
    /// The orchestrators start in all cells, because the startup of the cluster is complete or took too long.
    BringUpEnded,
    /// The gateways of the cells were restarted, because a database no longer shares them.
    GatewaysRestarted,
    /// The topology record of a cell or a database had other values and was corrected.
    TopologyRecordWritten,
    /// The deletion of an object waits, because its topology record cannot be removed yet ([deletion](deletion.md)).
    DeletionWaits,
    /// An object was deleted although its topology record could not be removed ([deletion](deletion.md)).
    TopologyRecordLeft,
    /// A member of etcd was removed, because it had lost its volume or is no longer wanted.
    EtcdMemberRemoved,
    /// A new member of etcd was added, without a vote yet.
    EtcdMemberAdded,
    /// The new member of etcd has a vote.
    EtcdMemberPromoted,
    /// The volume of a member of etcd was lost with its node, and the member gets a new one.
    EtcdVolumeReplaced,
    /// The password Secret was missing, and was restored from the connection Secret.
    PasswordRestored,
    /// PostgreSQL has a new password, or a password that was changed by hand was reverted.
    PasswordChanged,
    /// Roles for applications or for the PostgreSQL exporter were changed in PostgreSQL.
    RolesChanged,
    /// The operator reverted changes to PostgreSQL settings that protect data or let the poolers connect.
    SettingsRestored,
    /// The operator turned `synchronous_commit` on for subscriptions, so that a failover loses none of their rows.
    SubscriptionsChanged,
    /// The operator created the lost consensus tables of Multigres again.
    ConsensusRebuilt,
    /// A volume was 80% full, and a larger size was requested within its `growUpTo`.
    VolumeGrown,
    /// A replication slot that stayed on a former primary was dropped, because it would hold WAL and vacuum.
    SlotDropped,
    /// The certificate of a gateway, or that of all components, was changed, so the pods are replaced.
    CertificateRenewed,
    /// The credentials of the bucket with the backups were changed.
    CredentialsChanged,
    /// A backup was taken.
    BackupTaken,
    /// A backup failed.
    BackupFailed,
    /// Not published by this version, because backups have no time limit.
    BackupSlow,
    /// The next backup is due, and the one before has not ended.
    BackupStale,
    /// PostgreSQL cannot archive its WAL, so its volume fills up.
    ArchiveFailing,
    /// WAL or a backup is missing in the repository, so a backup is taken.
    ArchiveGap,
    /// A file in the repository no longer has its checksum, or cannot be read.
    RepositoryDamaged,
    /// The backup volume was lost with its node, so a new repository begins on a new PersistentVolumeClaim (PVC). The
    /// former PVC is kept.
    BackupVolumeReplaced,
    /// The retention removed backups.
    BackupsExpired,
    /// The retention could not remove backups.
    BackupsNotExpired,
    /// Another `dataVersion` of a database serves its clients.
    DataReplaced,
    /// A primary stops, although its last commits may not be archived. They stay on its volumes.
    LastCommitsNotArchived,
    /// The data of a new database was restored from a backup.
    Restored,
    /// A restore test of the newest backup has passed.
    DrillPassed,
    /// A restore test of the newest backup has failed, or could not start.
    DrillFailed,
    /// A new PostgreSQL image has passed its test on a restored backup. The message has its digest.
    RehearsalPassed,
    /// A new PostgreSQL image has failed its test on a restored backup.
    RehearsalFailed,
}

impl EventReason {
    /// The reason as it is written in an Event.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// The explanation of the reason, as in `docs/status.md`.
    pub fn meaning(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }
}

/// Publishes the Events of the operator.
#[derive(Clone)]
pub struct Events {
    client: Client,
    recent: Arc<Mutex<Vec<Series>>>,
}

/// Events that are merged. A [`Recorder`] ignores notes and repeats the first, so each note has its own.
struct Series {
    /// The objects and the reason.
    subject: String,
    /// None for the notes beyond [`MAX_NOTES`].
    note: Option<String>,
    last: Instant,
    recorder: Recorder,
}

impl Events {
    /// A publisher that uses this client.
    pub fn new(client: Client) -> Self {
        Self { client, recent: Arc::default() }
    }

    /// Publishes a normal Event that is not merged with later ones. So nothing is kept of it, which would take 4 KB for
    /// each of many new clusters.
    pub async fn once(&self, about: &impl Resource<DynamicType = ()>, reason: EventReason, note: String) {
        Self::new(self.client.clone()).normal(about, reason, note).await;
    }

    /// Publishes a normal Event.
    pub async fn normal(&self, about: &impl Resource<DynamicType = ()>, reason: EventReason, note: String) {
        self.publish(EventType::Normal, about, None, reason.as_str(), note).await;
    }

    /// Publishes a normal Event about one pod of an object.
    pub async fn of_pod(
        &self,
        about: &impl Resource<DynamicType = ()>,
        pod: &str,
        reason: EventReason,
        note: String,
    ) {
        let pod = ObjectReference {
            api_version: Some("v1".to_owned()),
            kind: Some("Pod".to_owned()),
            name: Some(pod.to_owned()),
            namespace: about.meta().namespace.clone(),
            ..ObjectReference::default()
        };
        self.publish(EventType::Normal, about, Some(pod), reason.as_str(), note).await;
    }

    /// Publishes an Event that refers to a second object, so that Kubernetes does not merge it with Events about
    /// others.
    pub async fn with(
        &self,
        type_: EventType,
        about: &impl Resource<DynamicType = ()>,
        other: ObjectReference,
        reason: EventReason,
        note: String,
    ) {
        self.publish(type_, about, Some(other), reason.as_str(), note).await;
    }

    /// Publishes a warning.
    pub async fn warning(&self, about: &impl Resource<DynamicType = ()>, reason: EventReason, note: String) {
        self.publish(EventType::Warning, about, None, reason.as_str(), note).await;
    }

    /// Publishes a warning with the reason and the message of a condition.
    pub async fn about_condition(&self, about: &impl Resource<DynamicType = ()>, condition: &Condition) {
        let reason = condition.reason.as_str();
        self.publish(EventType::Warning, about, None, reason, condition.message.clone()).await;
    }

    /// The recorder that merges a note with equal ones, and the text to publish.
    fn recorder(&self, subject: String, note: String) -> (Recorder, String) {
        let mut recent = self.recent.lock();
        recent.retain(|series| series.last.elapsed() < MERGE_PERIOD);
        let known = recent
            .iter()
            .filter(|series| series.subject == subject)
            .filter_map(|series| series.note.as_ref());
        let (text, note) = if known.filter(|other| **other != note).count() < MAX_NOTES {
            (note.clone(), Some(note))
        } else {
            (format!("Similar Events are combined. The first was: {note}"), None)
        };
        let found = recent.iter().position(|series| series.subject == subject && series.note == note);
        let recorder = match found {
            Some(index) => recent.swap_remove(index).recorder,
            None => Recorder::new(self.client.clone(), Reporter::from("multigres-operator")),
        };
        recent.push(Series { subject, note, last: Instant::now(), recorder: recorder.clone() });
        (recorder, text)
    }

    /// Publishes an Event. A failure is only logged.
    async fn publish(
        &self,
        type_: EventType,
        about: &impl Resource<DynamicType = ()>,
        secondary: Option<ObjectReference>,
        reason: &str,
        note: String,
    ) {
        let (about, other) = (about.object_ref(&()), secondary.as_ref().map(|other| &other.name));
        let (recorder, note) = self.recorder(format!("{:?} {other:?} {reason}", about.uid), note);
        let note: String = note.chars().take(1000).collect();
        let event = Event {
            type_,
            reason: reason.to_owned(),
            note: Some(note),
            // The API requires an action.
            action: reason.to_owned(),
            secondary,
        };
        if let Err(error) = recorder.publish(&event, &about).await {
            if api_error::is_namespace_terminating(&error) {
                return;
            }
            let error = api_error::message(&error);
            tracing::warn!(reason, %error, "an Event could not be published");
        }
    }
}

#[cfg(test)]
mod tests {
    use strum::IntoEnumIterator;

    use super::*;

    #[test]
    fn every_event_reason_is_used() {
        let mut unused: Vec<String> =
            EventReason::iter().map(|reason| format!("EventReason::{}", reason.as_str())).collect();
        crate::sources::each(|_, text| unused.retain(|reason| !text.contains(reason.as_str())));
        // It stays because a release had it.
        unused.retain(|reason| !reason.ends_with("::BackupSlow"));
        assert!(unused.is_empty(), "{unused:?}");
    }
}
