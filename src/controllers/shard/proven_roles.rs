//! Keeps the status of a shard steady while a pooler is too busy to answer.
//!
//! Under load, a pooler may not find out in time if its PostgreSQL works (Multigres v0.1.0). This does not prove a
//! failure, so the status shows the last proven roles for some seconds. All decisions use the current ones.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use multigres_crds::v1alpha1::Truth;

use crate::memory::{Memories, PerObject};
use crate::topology::Roles;

/// Longest time for which the status shows roles that are no longer proven.
const MAX_DOUBT: Duration = Duration::from_secs(5);

/// The last roles of each shard that prove that it serves writes.
pub struct ProvenRoles(PerObject<Proven>);

struct Proven {
    roles: Roles,
    /// Time since which the proof has been missing.
    doubted: Option<Instant>,
}

impl ProvenRoles {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "proven roles"))
    }

    /// Stores the current roles of a shard. Returns the last proven ones if the status should still show them.
    /// `ready` contains the pods whose PostgreSQL and pooler are ready according to Kubernetes.
    pub fn keep(&self, uid: &str, current: &Roles, ready: &BTreeSet<&str>, now: Instant) -> Option<Roles> {
        let mut shards = self.0.lock();
        if let Some(last) = shards.get_mut(uid).filter(|last| lacks_only_proof(&last.roles, current, ready)) {
            let since = *last.doubted.get_or_insert(now);
            return (now.duration_since(since) < MAX_DOUBT).then(|| last.roles.clone());
        }
        if current.serving_writes == Truth::True {
            shards.insert(uid.to_owned(), Proven { roles: current.clone(), doubted: None });
        } else {
            shards.remove(uid);
        }
        None
    }
}

/// True if nothing contradicts the last roles, but the pooler of a ready pod does not know the state of its
/// PostgreSQL.
fn lacks_only_proof(last: &Roles, current: &Roles, ready: &BTreeSet<&str>) -> bool {
    let Some(primary) = last.primary.as_deref() else { return false };
    let is_unsure =
        |pod: &str| current.members.get(pod).map_or(!current.unseen.is_empty(), |member| member.unsure);
    ready.contains(primary)
        && current.primary.as_deref().is_none_or(|pod| pod == primary)
        // A later promise means that an orchestrator is electing another primary.
        && current.promised <= last.promised
        && (current.serving_writes != Truth::False || is_unsure(primary))
        && ready.iter().copied().any(is_unsure)
}

#[cfg(test)]
mod tests {
    use Truth::{False, True, Unknown};

    use super::*;
    use crate::topology::PoolerState;

    const BOTH: [&str; 2] = ["a", "b"];

    /// The roles of a shard with primary `a` and standby `b`.
    fn roles(serving_writes: Truth, unsure: &[&str]) -> Roles {
        let member = |pod: &str| {
            let member = PoolerState { unsure: unsure.contains(&pod), ..PoolerState::default() };
            (pod.to_owned(), member)
        };
        Roles {
            primary: Some("a".to_owned()),
            promised: Some(3),
            serving_writes,
            members: BOTH.map(member).into(),
            ..Roles::default()
        }
    }

    #[test]
    fn proven_roles_are_shown_for_some_seconds_without_proof() {
        let (shards, start) = (ProvenRoles::new(&Memories::default()), Instant::now());
        let (proven, busy) = (roles(True, &[]), roles(False, &["a"]));
        for (second, current, is_kept) in [
            // Nothing was proven before.
            (0, &busy, false),
            (1, &proven, false),
            (11, &busy, true),
            (15, &busy, true),
            (16, &busy, false),
            (17, &busy, false),
            (18, &proven, false),
            (28, &busy, true),
        ] {
            let now = start + Duration::from_secs(second);
            let kept = shards.keep("s", current, &BOTH.into(), now);
            assert_eq!(kept, is_kept.then(|| proven.clone()), "after {second} s");
        }
    }

    #[test]
    fn the_status_shows_at_once_what_is_certain() {
        let proven = roles(True, &[]);
        let without_primary = |roles: Roles| Roles { primary: None, ..roles };
        let unseen = Roles { unseen: vec!["topology etcd:2379".to_owned()], ..Roles::default() };
        let other = Roles { primary: Some("b".to_owned()), ..roles(True, &["a"]) };
        let election = Roles { promised: Some(4), ..roles(False, &["a"]) };
        for (case, current, ready, is_kept) in [
            ("the primary is busy", without_primary(roles(False, &["a"])), &BOTH[..], true),
            ("a standby is busy", roles(True, &["b"]), &BOTH, true),
            ("the topology does not answer", unseen, &BOTH, true),
            ("the primary does not serve", roles(False, &[]), &BOTH, false),
            ("the primary does not serve, and a standby is busy", roles(False, &["b"]), &BOTH, false),
            ("no standby acknowledges writes", roles(Unknown, &[]), &BOTH, false),
            ("another instance is the primary", other, &BOTH, false),
            ("an election has begun", election, &BOTH, false),
            ("the pod of the primary is not ready", roles(False, &["a"]), &["b"], false),
            ("the pod of the busy standby is not ready", roles(True, &["b"]), &["a"], false),
        ] {
            let (shards, now) = (ProvenRoles::new(&Memories::default()), Instant::now());
            assert_eq!(shards.keep("s", &proven, &BOTH.into(), now), None);
            let ready = ready.iter().copied().collect();
            assert_eq!(shards.keep("s", &current, &ready, now).is_some(), is_kept, "{case}");
        }
    }
}
