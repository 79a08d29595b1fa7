//! Small pieces of state that the controllers keep about objects.

use std::collections::HashMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{DrillStatus, MultiShard};
use serde_json::json;
use tokio::time::Instant;

use super::runtime::intervals::FAST_POLL_INTERVAL;
use crate::memory::{Memories, PerObject};
use crate::observe::{Change, Observed, content};
use crate::status::Trouble;

/// Orchestrators whose startup is complete. This memory is needed because the caches may not show it yet.
#[derive(Debug)]
pub struct BringUps(PerObject<()>);

impl BringUps {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "bring-ups"))
    }

    /// Stores that a startup is complete. Returns true the first time.
    pub fn end(&self, uid: &str) -> bool {
        self.0.insert(uid, ()).is_none()
    }

    /// True if the startup of a MultiOrch is complete.
    pub fn has_ended(&self, uid: &str) -> bool {
        self.0.contains(uid)
    }
}

/// Times at which the certificates of clusters and shards were last valid.
pub struct Certificates(PerObject<Instant>);

impl Certificates {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "certificates"))
    }

    /// Records that the certificate of a cluster or shard is valid now.
    pub fn record_valid(&self, uid: &str) {
        self.0.insert(uid, Instant::now());
    }

    /// True if the certificate of a cluster or shard was valid within this time.
    pub fn were_valid(&self, uid: &str, within: Duration) -> bool {
        self.0.get(uid).is_some_and(|seen| seen.elapsed() < within)
    }
}

/// The drills of each shard.
pub struct Drills {
    /// The last finished drill. The cached status may not contain it yet.
    last: PerObject<DrillStatus>,
    /// Reason why the API server refuses the objects of a drill that is due.
    refused: PerObject<String>,
}

impl Drills {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self { last: PerObject::new(memories, "drills"), refused: PerObject::new(memories, "refused drills") }
    }

    /// Records a finished drill of a shard.
    pub fn record(&self, uid: &str, drill: DrillStatus) {
        self.last.insert(uid, drill);
    }

    /// The last drill of a shard, from this process or from its status. Their times are not compared, because the
    /// clock may have been ahead.
    pub fn last(&self, shard: &MultiShard) -> Option<DrillStatus> {
        let recorded = || shard.status.as_ref()?.backup.as_ref()?.last_drill.clone();
        self.last.get(shard.uid_str()).or_else(recorded)
    }

    /// Stores the reason why a drill cannot start, or that there is none. Returns true if there was none before.
    pub fn record_refusal(&self, uid: &str, why: Option<String>) -> bool {
        match why {
            Some(why) => self.refused.insert(uid, why).is_none(),
            None => self.refused.remove(uid).is_none(),
        }
    }

    /// Reason why a drill that is due cannot start.
    pub fn refusal(&self, uid: &str) -> Option<String> {
        self.refused.get(uid)
    }
}

/// Pods that the operator has deleted or evicted, until the caches show it.
pub struct EndedPods(PerObject<()>);

impl EndedPods {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "ended"))
    }

    /// Adds a pod that the operator has ended.
    pub fn insert(&self, uid: &str) {
        self.0.insert(uid, ());
    }

    /// True if the operator has ended a pod.
    pub fn contains(&self, uid: &str) -> bool {
        self.0.contains(uid)
    }

    /// Forgets a changed pod once the caches show that it terminates.
    pub fn on_change(&self, change: &Change) {
        let Some(before) = &change.before else { return };
        if change.after.as_ref().is_none_or(|after| after.deleting || after.uid != before.uid) {
            self.0.remove(&before.uid);
        }
    }
}

/// The shards that had data at some time.
pub struct InitializedShards(PerObject<()>);

impl InitializedShards {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "initialized"))
    }

    /// True if a shard had data at some time. The status alone is not enough, because the cached one may be older
    /// than the last write.
    pub fn ever(&self, uid: &str, now: bool) -> bool {
        if now {
            self.0.insert(uid, ());
        }
        self.0.contains(uid)
    }
}

/// The last check of the roles in PostgreSQL, by shard.
pub struct Logins(PerObject<CheckedLogins>);

/// A check in which the roles in PostgreSQL matched the spec.
#[derive(Clone, Copy)]
struct CheckedLogins {
    /// Digest of the spec, passwords and connection Secrets of the roles.
    digest: u64,
    /// Digest of the versions of their Secrets, if it is known.
    secrets: Option<u64>,
    asked: Instant,
}

impl Logins {
    /// Interval at which PostgreSQL is asked for the roles even if the spec and all Secrets are unchanged.
    const CHECK_INTERVAL: Duration = Duration::from_mins(10);

    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "logins"))
    }

    /// Records that the roles in PostgreSQL match this digest.
    pub fn record_right(&self, uid: &str, digest: u64) {
        self.0.insert(uid, CheckedLogins { digest, secrets: None, asked: Instant::now() });
    }

    /// Forgets the last check, because the roles in PostgreSQL may change now.
    pub fn forget(&self, uid: &str) {
        self.0.remove(uid);
    }

    /// True if the roles in PostgreSQL recently matched this digest. If so, stores the versions of their Secrets
    /// for [`Self::are_unchanged`].
    pub fn are_right(&self, uid: &str, digest: u64, secrets: Option<u64>) -> bool {
        let mut shards = self.0.lock();
        let known = shards.get_mut(uid).filter(|known| known.digest == digest);
        let Some(known) = known.filter(|known| known.asked.elapsed() < Self::CHECK_INTERVAL) else {
            return false;
        };
        known.secrets = secrets;
        true
    }

    /// True if the roles in PostgreSQL were right recently, and their Secrets have not changed since.
    pub fn are_unchanged(&self, uid: &str, secrets: Option<u64>) -> bool {
        let is_same =
            |known: CheckedLogins| known.secrets == secrets && known.asked.elapsed() < Self::CHECK_INTERVAL;
        secrets.is_some() && self.0.get(uid).is_some_and(is_same)
    }
}

/// The children whose deletion waits, and the time at which this process first saw it. The deletion timestamp is
/// not used, because it comes from another clock that may differ by minutes.
pub struct PendingDeletions(PerObject<Instant>);

impl PendingDeletions {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "partings"))
    }

    /// Time for which the deletion has waited.
    pub fn waited(&self, uid: &str) -> Duration {
        self.0.lock().entry(uid.to_owned()).or_insert_with(Instant::now).elapsed()
    }

    /// True the first time that the deletion is seen.
    pub fn is_first(&self, uid: &str) -> bool {
        !self.0.contains(uid)
    }
}

/// Reason of a condition of each object at the last reconciliation, so that an Event is published only when it changes.
pub struct ReportedReasons(PerObject<Option<String>>);

impl ReportedReasons {
    /// Creates an empty memory.
    pub fn new(memories: &Memories, name: &'static str) -> Self {
        Self(PerObject::new(memories, name))
    }

    /// True if the reason has changed. The recorded condition counts only before the first reconciliation by this
    /// process, because the caches may not contain the last write.
    pub fn is_news(&self, uid: &str, recorded: Option<&str>, now: Option<&str>) -> bool {
        let before = self.0.insert(uid, now.map(str::to_owned));
        before.as_ref().map_or(recorded, Option::as_deref) != now
    }
}

/// Secrets with the credentials for topologies and components, and the digests of their versions. So a Secret whose
/// metadata is watched is read again only after it has changed.
pub struct CredentialSecrets(PerObject<(u64, Secret)>);

impl CredentialSecrets {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "credentials"))
    }

    /// Stores a watched Secret as it was read.
    pub fn record(&self, secret: &Secret) {
        let version = content(&json!({ "kind": "Secret", "metadata": secret.metadata }));
        self.0.insert(secret.uid_str(), (version, secret.clone()));
    }

    /// The content of a Secret. None if it has changed since it was read.
    pub fn get(&self, seen: &Observed) -> Option<Secret> {
        let (version, secret) = self.0.get(&seen.uid)?;
        (version == seen.content).then_some(secret)
    }
}

/// Secrets of users with credentials for topologies, by the cluster that uses them. They are not watched, so each
/// one is read again after a while.
pub struct UserSecrets(PerObject<HashMap<String, ReadAttempt>>);

/// The last attempt to read a Secret.
struct ReadAttempt {
    at: Instant,
    result: Result<Secret, Trouble>,
}

impl UserSecrets {
    /// Interval at which a Secret is read.
    const READ_INTERVAL: Duration = Duration::from_mins(1);

    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "user secrets"))
    }

    /// Records an attempt to read a Secret.
    pub fn record(&self, cluster: &str, name: &str, result: &Result<Secret, Trouble>) {
        let attempt = ReadAttempt { at: Instant::now(), result: result.clone() };
        self.0.update(cluster, |secrets| secrets.insert(name.to_owned(), attempt));
    }

    /// The result of the last attempt. None if the Secret must be read now. After a failure, the next
    /// reconciliation reads it again, because nothing else reports that the Secret was created.
    pub fn get(&self, cluster: &str, name: &str) -> Option<Result<Secret, Trouble>> {
        let secrets = self.0.lock();
        let ReadAttempt { at, result } = secrets.get(cluster)?.get(name)?;
        let valid_for = if result.is_ok() { Self::READ_INTERVAL } else { FAST_POLL_INTERVAL };
        (at.elapsed() < valid_for).then(|| result.clone())
    }

    /// Forgets the Secrets of a cluster, because a server may no longer accept them.
    pub fn forget(&self, cluster: &str) {
        self.0.remove(cluster);
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use multigres_crds::v1alpha1::{DrillResult, MultiShardStatus};

    use super::*;
    use multigres_planner::Reason;

    #[test]
    fn the_last_drill_of_this_process_comes_before_that_of_the_status() {
        let drills = Drills::new(&Memories::default());
        let drill = |at: &str| DrillStatus {
            time: Time(format!("2026-11-{at}:00Z").parse().unwrap()),
            result: DrillResult::Passed,
            seconds: 1,
            message: None,
        };
        let mut shard: MultiShard = {
            let cluster = serde_saphyr::from_str(include_str!("../../tests/samples/two-cells.yaml")).unwrap();
            multigres_crds::resolve::shards(&cluster).next().unwrap()
        };
        shard.metadata.uid = Some("a".to_owned());
        assert_eq!(drills.last(&shard), None);
        let mut status = MultiShardStatus::default();
        // An earlier process had a clock that was ahead.
        status.backup.get_or_insert_default().last_drill = Some(drill("30T05:02"));
        shard.status = Some(status);
        assert_eq!(drills.last(&shard), Some(drill("30T05:02")));
        drills.record("a", drill("29T05:02"));
        assert_eq!(drills.last(&shard), Some(drill("29T05:02")));
    }

    #[test]
    fn a_refused_drill_is_news_once() {
        let drills = Drills::new(&Memories::default());
        for (why, is_news) in [("quota", true), ("another quota", false)] {
            assert_eq!(drills.record_refusal("a", Some(why.to_owned())), is_news, "{why}");
            assert_eq!(drills.refusal("a").as_deref(), Some(why));
        }
        drills.record_refusal("a", None);
        assert_eq!(drills.refusal("a"), None);
        assert!(drills.record_refusal("a", Some("quota".to_owned())));
    }

    #[test]
    fn the_end_of_a_startup_is_reported_once() {
        let bring_ups = BringUps::new(&Memories::default());
        assert!(!bring_ups.has_ended("a"));
        assert!(bring_ups.end("a") && !bring_ups.end("a") && bring_ups.has_ended("a"));
        bring_ups.0.remove("a");
        assert!(bring_ups.0.lock().is_empty());
    }

    #[test]
    fn shards_with_data_are_remembered() {
        let memories = Memories::default();
        let shards = InitializedShards::new(&memories);
        assert!(!shards.ever("a", false));
        assert!(shards.ever("a", true));
        assert!(shards.ever("a", false) && !shards.ever("b", false));
        memories.forget("a");
        assert!(!shards.ever("a", false));
    }

    #[tokio::test(start_paused = true)]
    async fn the_waiting_time_starts_when_this_process_sees_the_deletion() {
        const MINUTE: Duration = Duration::from_mins(1);
        let memories = Memories::default();
        let pending_deletions = PendingDeletions::new(&memories);
        assert!(pending_deletions.is_first("a"));
        assert_eq!(pending_deletions.waited("a"), Duration::ZERO);
        tokio::time::advance(MINUTE).await;
        assert!(!pending_deletions.is_first("a") && pending_deletions.waited("a") <= MINUTE);
        // Another deletion has its own time.
        assert_eq!(pending_deletions.waited("b"), Duration::ZERO);
        tokio::time::advance(Duration::from_millis(1)).await;
        assert!(pending_deletions.waited("a") > MINUTE && pending_deletions.waited("b") <= MINUTE);
        memories.forget("a");
        assert!(pending_deletions.is_first("a"));
    }

    #[test]
    fn each_change_of_a_stall_is_reported_once() {
        const TAKEN: Option<&str> = Some("NameTaken");
        const CONFLICT: Option<&str> = Some("TopologyConflict");
        let memories = Memories::default();
        let reported_stalls = ReportedReasons::new(&memories, "stalls");
        for (uid, recorded, now, is_news) in [
            ("a", None, None, false),
            ("a", None, TAKEN, true),
            // The cached condition is outdated.
            ("a", None, TAKEN, false),
            ("a", TAKEN, CONFLICT, true),
            ("a", TAKEN, CONFLICT, false),
            ("a", CONFLICT, None, true),
            ("a", CONFLICT, None, false),
            // It was reported before the operator was restarted.
            ("b", TAKEN, TAKEN, false),
            ("c", TAKEN, None, true),
        ] {
            assert_eq!(reported_stalls.is_news(uid, recorded, now), is_news, "{uid} {recorded:?} {now:?}");
        }
        memories.forget("a");
        assert!(reported_stalls.is_news("a", None, TAKEN));
    }

    #[test]
    fn a_problem_is_news_until_it_is_reported() {
        const FAILING: Option<&str> = Some("ArchiveFailing");
        let memories = Memories::default();
        let [new, restarted] = ["new", "restarted"].map(|name| ReportedReasons::new(&memories, name));
        assert!(new.is_news("a", None, FAILING));
        assert!(!new.is_news("a", None, FAILING));
        assert!(new.is_news("a", FAILING, Some("BackedUp")));
        assert!(new.is_news("a", FAILING, FAILING));
        assert!(!restarted.is_news("a", FAILING, FAILING));
    }

    #[test]
    fn a_watched_secret_is_read_again_after_a_change() {
        let metadata = |version: &str| json!({ "name": "tls", "uid": "a", "resourceVersion": version });
        let seen = |version| Observed::project(&json!({ "kind": "Secret", "metadata": metadata(version) }));
        let memories = Memories::default();
        let secrets = CredentialSecrets::new(&memories);
        assert_eq!(secrets.get(&seen("5")), None);
        let secret: Secret =
            serde_json::from_value(json!({ "metadata": metadata("5"), "data": { "tls.crt": "YQ==" } }))
                .unwrap();
        secrets.record(&secret);
        assert_eq!((secrets.get(&seen("5")), secrets.get(&seen("6"))), (Some(secret), None));
        memories.forget("a");
        assert_eq!(secrets.get(&seen("5")), None);
    }

    #[tokio::test(start_paused = true)]
    async fn the_secrets_of_users_are_read_again_after_a_while() {
        let secrets = UserSecrets::new(&Memories::default());
        let missing = Trouble::passing(Reason::SecretUnavailable, "missing");
        for (result, valid_for) in [(Ok(Secret::default()), 60), (Err(missing), 1)] {
            assert_eq!(secrets.get("cluster", "tls"), None);
            secrets.record("cluster", "tls", &result);
            tokio::time::advance(Duration::from_millis(valid_for * 1000 - 1)).await;
            assert_eq!(secrets.get("cluster", "tls"), Some(result));
            assert_eq!((secrets.get("cluster", "ca"), secrets.get("other", "tls")), (None, None));
            tokio::time::advance(Duration::from_millis(1)).await;
        }
        secrets.record("cluster", "tls", &Ok(Secret::default()));
        secrets.forget("cluster");
        assert_eq!(secrets.get("cluster", "tls"), None);
    }
}
