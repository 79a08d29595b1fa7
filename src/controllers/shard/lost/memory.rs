//! State of instances that do not follow their primary.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::v1alpha1::MultiShard;
use parking_lot::MutexGuard;
use tokio::time::Instant;

use crate::controllers::runtime::stores::Waker;
use crate::memory::{Memories, PerObject};
use crate::rollout::lost::{
    CATCH_UP_TIMEOUT, Follower, RESTART_AGAIN, Remedy, Rewind, Situation, remedy, replacement_candidate,
};

/// The shards with an instance that does not follow, by uid.
pub struct LostInstances {
    shards: PerObject<ShardMemory>,
    waker: Waker<MultiShard>,
}

#[derive(Default)]
struct ShardMemory {
    /// The instances that do not follow, by the uid of their pods.
    not_following: HashMap<String, Absence>,
    /// The instance whose volume would be deleted next, and since when.
    replacement_candidate: Option<(String, Instant)>,
    /// Name of the pod that is being repaired.
    under_repair: Option<String>,
    /// Times of the last restarts, by the pod's name.
    restarted: HashMap<String, Instant>,
}

/// An instance that does not follow.
struct Absence {
    /// Time of the first observation, or of the first known WAL position. The position is unknown while a volume is
    /// being restored.
    begun: Instant,
    /// Time since which the instance has neither streamed nor replayed more WAL.
    since: Instant,
    /// The last known position up to which it has replayed WAL.
    replayed: String,
    rewind: Option<(RepairOutcome, Instant)>,
}

impl Absence {
    fn new(replayed: &str, now: Instant) -> Self {
        Self { begun: now, since: now, replayed: replayed.to_owned(), rewind: None }
    }

    /// Stores how far the instance has replayed WAL. After a long absence, it replays the archive before it
    /// streams, and is not lost in the meantime.
    fn note_progress(&mut self, replayed: &str, now: Instant) {
        if replayed.is_empty() || replayed == self.replayed {
            return;
        }
        if self.replayed.is_empty() {
            self.begun = now;
        }
        replayed.clone_into(&mut self.replayed);
        if now.saturating_duration_since(self.begun) < CATCH_UP_TIMEOUT {
            self.since = now;
        }
    }
}

/// Result of a rewind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RepairOutcome {
    /// The rewind has ended, successfully or not.
    Ended,
    /// The pooler does not support rewinding.
    Unsupported,
}

/// Marks a pod as being repaired until it is dropped, also after a panic.
pub struct Repair {
    lost: Arc<LostInstances>,
    shard: ObjectRef<MultiShard>,
    uid: String,
    pod_uid: String,
}

impl LostInstances {
    /// Creates an empty memory. The waker triggers the reconciliation of a shard after a repair.
    pub fn new(memories: &Memories, waker: Waker<MultiShard>) -> Self {
        Self { shards: PerObject::new(memories, "lost"), waker }
    }

    fn shards(&self) -> MutexGuard<'_, HashMap<String, ShardMemory>> {
        self.shards.lock()
    }

    /// Plans the next repair of a shard from the observations and the remembered times.
    pub fn plan(&self, uid: &str, mut seen: Situation, now: Instant) -> Option<Remedy> {
        let mut shards = self.shards();
        let is_remembered = shards.contains_key(uid);
        if !is_remembered && seen.instances.iter().all(Follower::is_up_to_date) {
            return None;
        }
        let shard = shards.entry(uid.to_owned()).or_default();
        shard.add_times(&mut seen, now);
        let remedy = remedy(&seen);
        shard.restarted.retain(|_, at| now.saturating_duration_since(*at) < RESTART_AGAIN);
        if shard.not_following.is_empty() && shard.under_repair.is_none() && shard.restarted.is_empty() {
            shards.remove(uid);
        }
        remedy
    }

    /// Stores that a pod of a shard was restarted now.
    pub fn note_restart(&self, uid: &str, pod: &str) {
        self.shards.update(uid, |shard| shard.restarted.insert(pod.to_owned(), Instant::now()));
    }

    /// Time since the last restart of a pod with this name.
    pub fn restarted(&self, uid: &str, pod: &str) -> Option<Duration> {
        self.shards().get(uid)?.restarted.get(pod).map(Instant::elapsed)
    }

    /// Restarts the countdown for deleting a volume.
    pub fn restart_countdown(&self, uid: &str) {
        if let Some(shard) = self.shards().get_mut(uid) {
            shard.replacement_candidate = None;
        }
    }

    /// The pod of a shard that is being repaired.
    pub fn under_repair(&self, uid: &str) -> Option<String> {
        self.shards().get(uid)?.under_repair.clone()
    }

    /// Starts to repair a pod, unless the shard already has a repair in progress.
    pub fn begin(self: &Arc<Self>, shard: &MultiShard, pod: &str, pod_uid: &str) -> Option<Repair> {
        let uid = shard.uid().unwrap_or_default();
        let mut shards = self.shards();
        let known = shards.entry(uid.clone()).or_default();
        if known.under_repair.is_some() {
            return None;
        }
        known.under_repair = Some(pod.to_owned());
        let shard = ObjectRef::from_obj(shard);
        Some(Repair { lost: self.clone(), shard, uid, pod_uid: pod_uid.to_owned() })
    }
}

impl ShardMemory {
    /// Adds the remembered times to the observations, and remembers the observations.
    fn add_times(&mut self, seen: &mut Situation, now: Instant) {
        let follows = |uid: &String| {
            let instance = seen.instances.iter().find(|instance| instance.uid == *uid);
            instance.is_none_or(Follower::is_up_to_date)
        };
        // Keep an instance that is missing only because the topology does not answer.
        if seen.all_answered {
            self.not_following.retain(|uid, _| !follows(uid));
        }
        for instance in seen.instances.iter_mut().filter(|instance| !instance.is_up_to_date()) {
            let absence = self.not_following.entry(instance.uid.clone());
            let absence = absence.or_insert_with(|| Absence::new(&instance.replayed, now));
            absence.note_progress(&instance.replayed, now);
            instance.not_following_for = now.saturating_duration_since(absence.since);
            instance.rewind = match absence.rewind {
                None => Rewind::Untried,
                Some((RepairOutcome::Unsupported, _)) => Rewind::Unsupported,
                Some((RepairOutcome::Ended, at)) => Rewind::Tried(now.saturating_duration_since(at)),
            };
        }
        let candidate = replacement_candidate(seen);
        if self.replacement_candidate.as_ref().map(|(uid, _)| uid.as_str()) != candidate {
            self.replacement_candidate = candidate.map(|uid| (uid.to_owned(), now));
        }
        seen.replacement_candidate = self
            .replacement_candidate
            .as_ref()
            .map(|(uid, since)| (uid.clone(), now.saturating_duration_since(*since)));
    }
}

impl Repair {
    /// Ends the repair with its result.
    pub fn end(self, outcome: RepairOutcome) {
        let mut shards = self.lost.shards();
        let absence = shards.get_mut(&self.uid).and_then(|shard| shard.not_following.get_mut(&self.pod_uid));
        if let Some(absence) = absence {
            absence.rewind = Some((outcome, Instant::now()));
        }
    }
}

impl Drop for Repair {
    fn drop(&mut self) {
        if let Some(shard) = self.lost.shards().get_mut(&self.uid) {
            shard.under_repair = None;
        }
        self.lost.waker.wake(self.shard.clone());
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tokio::time::advance;
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::rollout::lost::{LOST_AFTER, REPLACE_AFTER, REWIND_AGAIN};

    const SECOND: Duration = Duration::from_secs(1);

    fn lost_instances() -> Arc<LostInstances> {
        Arc::new(LostInstances::new(&Memories::default(), Waker::for_tests(&CancellationToken::new()).0))
    }

    fn shard() -> MultiShard {
        serde_json::from_value(json!({
            "apiVersion": "multigres.com/v1alpha1",
            "kind": "MultiShard",
            "metadata": { "name": "s", "namespace": "ns", "uid": "s" },
            "spec": {
                "cluster": "c", "database": "d", "tableGroup": "default", "shard": "0-inf",
                "globalTopology": { "address": "etcd:2379", "rootPath": "/m" },
                "password": { "secretKeyRef": { "name": "s", "key": "k" } },
                "backup": {},
            },
        }))
        .unwrap()
    }

    /// A shard with a primary, a standby, and a third instance that follows or not.
    fn seen(is_streaming: bool) -> Situation {
        let instance = |uid: &str, is_primary, is_streaming| Follower {
            uid: uid.to_owned(),
            is_primary,
            is_streaming,
            in_cohort: true,
            is_member: true,
            ..Follower::default()
        };
        Situation {
            serving: true,
            all_answered: true,
            pods_stable: true,
            may_replace: true,
            instances: vec![
                instance("a", true, false),
                instance("b", false, true),
                instance("c", false, is_streaming),
            ],
            ..Situation::default()
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_instance_is_lost_after_not_following_for_some_time() {
        let lost = lost_instances();
        let plan = |seen| lost.plan("s", seen, Instant::now());
        assert_eq!(plan(seen(false)), None);
        advance(LOST_AFTER.saturating_sub(SECOND)).await;
        assert_eq!(plan(seen(false)), None);
        assert_eq!(plan(seen(true)), None);
        assert!(lost.shards().is_empty());
        assert_eq!(plan(seen(false)), None);
        advance(LOST_AFTER.saturating_sub(SECOND)).await;
        assert_eq!(plan(seen(false)), None);
        // An instance that does not answer is not known to follow.
        assert_eq!(plan(Situation { all_answered: false, instances: vec![], ..seen(false) }), None);
        advance(SECOND).await;
        assert_eq!(plan(seen(false)), Some(Remedy::Rewind("c".to_owned())));
        lost.shards.remove("s");
        assert_eq!(plan(seen(false)), None);
    }

    #[tokio::test(start_paused = true)]
    async fn an_instance_that_replays_the_archive_is_not_lost() {
        let lost = lost_instances();
        let plan = |replayed: u64| {
            let mut seen = seen(false);
            seen.instances[2].replayed = format!("0/{replayed:X}");
            lost.plan("s", seen, Instant::now())
        };
        let rewind = Some(Remedy::Rewind("c".to_owned()));
        let looks = CATCH_UP_TIMEOUT.as_secs() / LOST_AFTER.as_secs();
        for replayed in 0..looks {
            assert_eq!(plan(replayed), None, "{replayed}");
            advance(LOST_AFTER).await;
        }
        assert_eq!(plan(looks), rewind, "it takes too long");
        lost.shards.remove("s");
        assert_eq!(plan(1), None);
        advance(LOST_AFTER).await;
        assert_eq!(plan(1), rewind, "it makes no progress");
    }

    #[tokio::test(start_paused = true)]
    async fn an_instance_can_replay_the_archive_after_a_long_restore() {
        let lost = lost_instances();
        let plan = |is_member: bool, replayed: &str| {
            let mut seen = seen(false);
            (seen.instances[2].is_member, seen.instances[2].replayed) = (is_member, replayed.to_owned());
            lost.plan("s", seen, Instant::now())
        };
        assert_eq!(plan(false, ""), None);
        advance(CATCH_UP_TIMEOUT).await;
        assert_eq!(plan(true, "0/1"), None);
        advance(LOST_AFTER).await;
        assert_eq!(plan(true, "0/2"), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_volume_is_replaced_some_time_after_a_failed_rewind() {
        let lost = lost_instances();
        let plan = |seen| lost.plan("s", seen, Instant::now());
        plan(seen(false));
        advance(LOST_AFTER).await;
        assert_eq!(plan(seen(false)), Some(Remedy::Rewind("c".to_owned())));
        lost.begin(&shard(), "c-0", "c").unwrap().end(RepairOutcome::Ended);
        advance(LOST_AFTER).await;
        // The time counts from here.
        assert_eq!(plan(seen(false)), None);
        advance(REPLACE_AFTER.saturating_sub(SECOND)).await;
        assert!(!matches!(plan(seen(false)), Some(Remedy::Replace(_))));
        // A single observation in which a condition does not hold.
        assert_eq!(plan(Situation { serving: false, ..seen(false) }), None);
        assert!(!matches!(plan(seen(false)), Some(Remedy::Replace(_))));
        advance(REPLACE_AFTER.saturating_sub(SECOND)).await;
        assert!(!matches!(plan(seen(false)), Some(Remedy::Replace(_))));
        lost.restart_countdown("s");
        assert!(!matches!(plan(seen(false)), Some(Remedy::Replace(_))));
        advance(REPLACE_AFTER).await;
        assert_eq!(plan(seen(false)), Some(Remedy::Replace("c".to_owned())));
    }

    #[tokio::test(start_paused = true)]
    async fn a_restart_is_remembered_by_the_name_of_the_pod() {
        let lost = lost_instances();
        assert_eq!(lost.restarted("s", "c-0"), None);
        lost.note_restart("s", "c-0");
        advance(SECOND).await;
        assert_eq!(lost.restarted("s", "c-0"), Some(SECOND));
        assert_eq!((lost.restarted("s", "b-0"), lost.restarted("t", "c-0")), (None, None));
        assert_eq!(lost.plan("s", seen(true), Instant::now()), None);
        assert_eq!(lost.restarted("s", "c-0"), Some(SECOND), "also while all instances follow");
        advance(RESTART_AGAIN).await;
        lost.plan("s", seen(true), Instant::now());
        assert!(lost.shards().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_rewind_is_repeated_later_unless_its_outcome_is_unknown() {
        for (outcome, later) in
            [(RepairOutcome::Ended, Some(Remedy::Rewind("c".to_owned()))), (RepairOutcome::Unsupported, None)]
        {
            let lost = lost_instances();
            let plan = || lost.plan("s", Situation { may_replace: false, ..seen(false) }, Instant::now());
            plan();
            advance(LOST_AFTER).await;
            let repair = lost.begin(&shard(), "c-0", "c").unwrap();
            assert_eq!(lost.under_repair("s").as_deref(), Some("c-0"));
            assert!(lost.begin(&shard(), "b-0", "b").is_none(), "two at once");
            repair.end(outcome);
            assert_eq!(lost.under_repair("s"), None);
            advance(REWIND_AGAIN.saturating_sub(SECOND)).await;
            assert_eq!(plan(), None, "{outcome:?}");
            advance(SECOND).await;
            assert_eq!(plan(), later, "{outcome:?}");
        }
    }

    #[tokio::test]
    async fn a_panic_ends_a_repair() {
        let lost = lost_instances();
        let repair = lost.begin(&shard(), "c-0", "c").unwrap();
        let task = tokio::spawn(async move {
            let _repair = repair;
            panic!("whatever it may be");
        });
        assert!(task.await.unwrap_err().is_panic());
        assert_eq!(lost.under_repair("s"), None);
    }
}
