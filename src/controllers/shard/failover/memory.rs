//! State of failovers: the primaries of the shards, and the failovers in progress.

use kube::runtime::reflector::ObjectRef;
use multigres_crds::v1alpha1::MultiShard;

use crate::controllers::runtime::stores::Waker;
use crate::memory::{Memories, PerObject};

/// The last known primary of each shard, and the failovers in progress.
pub struct Failovers {
    /// The primaries, by uid of their pod.
    pub(super) leaders: PerObject<Leader>,
    /// The failovers in progress, by uid of the shard.
    pub(super) under_way: PerObject<()>,
    /// The shards for whose lost primary the orchestrators were called.
    pub(super) hurried: PerObject<()>,
    /// The last known primary and its term, by shard.
    primaries: PerObject<(String, Option<i64>)>,
    shards: Waker<MultiShard>,
}

/// The shard of which a pod is the primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Leader {
    pub(super) shard: ObjectRef<MultiShard>,
    pub(super) shard_uid: String,
    pub(super) cell: String,
    /// The term in which it is the primary, if known.
    pub(super) term: Option<i64>,
    /// The latest term that a pooler has promised to wait for.
    pub(super) promised: Option<i64>,
}

/// Marks a failover as in progress until it is dropped, also after a panic.
pub(super) struct UnderWay<'a> {
    pub(super) failovers: &'a Failovers,
    pub(super) leader: &'a Leader,
}

impl Drop for UnderWay<'_> {
    fn drop(&mut self) {
        self.failovers.under_way.remove(&self.leader.shard_uid);
        self.failovers.shards.wake(self.leader.shard.clone());
    }
}

impl Failovers {
    /// Creates an empty memory. The waker triggers the reconciliation of a shard after a failover.
    pub fn new(memories: &Memories, shards: Waker<MultiShard>) -> Self {
        let (leaders, under_way) =
            (PerObject::new(memories, "leaders"), PerObject::new(memories, "failovers"));
        let hurried = PerObject::new(memories, "lost primaries");
        Self { leaders, under_way, hurried, primaries: PerObject::new(memories, "primaries"), shards }
    }

    /// True if the shard with this uid has a failover in progress.
    pub fn is_under_way(&self, shard: &str) -> bool {
        self.under_way.get(shard).is_some()
    }

    /// Stores the primary of a shard. Returns the former one if it was another pod. `recorded` is the primary in
    /// the status, which counts only before the first observation by this process.
    pub(super) fn former_primary(
        &self,
        shard: &str,
        recorded: Option<&str>,
        primary: &str,
        term: Option<i64>,
    ) -> Option<String> {
        let mut primaries = self.primaries.lock();
        // An observation of an earlier term is out of date.
        if primaries.get(shard).is_some_and(|(_, known)| term <= *known) {
            return None;
        }
        let before = primaries.insert(shard.to_owned(), (primary.to_owned(), term)).map(|(pod, _)| pod);
        before.or_else(|| recorded.map(str::to_owned)).filter(|former| former != primary)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures::StreamExt;
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::observe::ObjectKey;

    #[test]
    fn each_change_of_the_primary_is_reported_once() {
        let waker = Waker::for_tests(&CancellationToken::new()).0;
        let failovers = Failovers::new(&Memories::default(), waker);
        for (shard, recorded, primary, term, expected) in [
            ("new", None, "a", 1, None),
            ("new", None, "a", 1, None),
            ("new", Some("a"), "b", 2, Some("a")),
            // The cached status is out of date.
            ("new", Some("a"), "b", 2, None),
            ("new", Some("b"), "a", 1, None),
            ("new", Some("b"), "b", 3, None),
            ("new", Some("b"), "a", 4, Some("b")),
            // The operator was restarted.
            ("old", Some("a"), "b", 7, Some("a")),
            ("older", Some("a"), "a", 7, None),
        ] {
            let former = failovers.former_primary(shard, recorded, primary, Some(term));
            assert_eq!(former.as_deref(), expected, "{shard}: {primary} in term {term}");
        }
    }

    #[tokio::test]
    async fn a_panic_ends_a_failover() {
        let leading = CancellationToken::new();
        let (waker, mut woken) = Waker::for_tests(&leading);
        leading.cancel();
        let failovers = Arc::new(Failovers::new(&Memories::default(), waker));
        let leader = Leader {
            shard: ObjectRef::new("shard").within("ns"),
            shard_uid: "s".to_owned(),
            cell: "a".to_owned(),
            term: None,
            promised: None,
        };
        assert_eq!(failovers.under_way.insert(&leader.shard_uid, ()), None);
        let seen = failovers.clone();
        let task = tokio::spawn(async move {
            let _under_way = UnderWay { failovers: &seen, leader: &leader };
            panic!("whatever it may be");
        });
        assert!(task.await.unwrap_err().is_panic());
        assert!(!failovers.under_way.contains("s"));
        assert_eq!(woken.next().await, Some(ObjectKey::new("MultiShard", "ns", "shard")));
    }
}
