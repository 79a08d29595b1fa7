//! Decides which objects of a kind are reconciled next.
//!
//! New objects take much longer than others, and so do those whose servers do not answer. Each of these groups has
//! its own workers, and the objects of one namespace can use only some of them. So neither many new clusters nor
//! many broken ones delay a change to another cluster.
//!
//! kube's `Controller` has a single limit for all objects. Without that limit, each waiting object would be a task, and
//! all of them would be polled whenever one ends. Here, it is only a name in a queue.

use std::collections::{HashMap, HashSet, VecDeque};
use std::time::Duration;

use compact_str::CompactString;

use crate::observe::ObjectKey;
use crate::times::SLOW;

/// Number of objects of a group that are reconciled in parallel. This limit keeps a restart or many new clusters
/// from overloading the API server.
const WORKERS: usize = 8;
/// Number of these workers that the objects of one namespace can use.
const WORKERS_PER_NAMESPACE: usize = 6;

/// Objects that share their workers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Group {
    /// Objects that this process reconciles for the first time.
    New,
    /// Objects whose last reconciliation was slow.
    Slow,
    /// All others.
    Quick,
}

impl Group {
    /// The group of an object whose last reconciliation took this long.
    pub fn after(duration: Duration) -> Self {
        if duration >= SLOW { Self::Slow } else { Self::Quick }
    }
}

/// The objects of one kind that wait for their reconciliation, or are being reconciled.
#[derive(Debug, Default)]
pub struct WorkQueue {
    /// One lane for each [`Group`].
    lanes: [Lane; 3],
    /// Objects that wait, and running objects that were added again.
    requested: HashSet<ObjectKey>,
}

impl WorkQueue {
    /// Requests the reconciliation of an object. If it waits already, it keeps its place. If it is running,
    /// [`Self::finish`] reports the request.
    pub fn add(&mut self, object: ObjectKey, group: Group) {
        let is_running = self.lanes.iter().any(|lane| lane.running.contains(&object));
        if self.requested.insert(object.clone()) && !is_running {
            self.lanes[group as usize].add(object);
        }
    }

    /// Gives a free worker to the next object, and returns this object.
    pub fn start_next(&mut self) -> Option<ObjectKey> {
        let object = self.lanes.iter_mut().find_map(Lane::start_next)?;
        self.requested.remove(&object);
        Some(object)
    }

    /// Frees the worker of an object. Returns true if the object was requested in the meantime. The caller must then
    /// add it again, to its new group.
    pub fn finish(&mut self, object: &ObjectKey) -> bool {
        for lane in &mut self.lanes {
            lane.running.retain(|running| running != object);
        }
        self.requested.remove(object)
    }
}

/// The objects of one group. Their namespaces take turns.
#[derive(Debug, Default)]
struct Lane {
    running: Vec<ObjectKey>,
    /// The waiting objects of each namespace, in the order of their requests.
    waiting: HashMap<CompactString, VecDeque<ObjectKey>>,
    /// The namespaces with waiting objects, in the order of their turns.
    turns: VecDeque<CompactString>,
}

impl Lane {
    fn add(&mut self, object: ObjectKey) {
        let waiting = self.waiting.entry(object.namespace.clone()).or_default();
        if waiting.is_empty() {
            self.turns.push_back(object.namespace.clone());
        }
        waiting.push_back(object);
    }

    fn start_next(&mut self) -> Option<ObjectKey> {
        let turn = self.turns.iter().position(|namespace| self.has_worker_for(namespace))?;
        let namespace = self.turns.remove(turn)?;
        let waiting = self.waiting.get_mut(&namespace)?;
        let object = waiting.pop_front()?;
        if waiting.is_empty() {
            self.waiting.remove(&namespace);
        } else {
            self.turns.push_back(namespace);
        }
        self.running.push(object.clone());
        Some(object)
    }

    fn has_worker_for(&self, namespace: &str) -> bool {
        let of_namespace = self.running.iter().filter(|object| object.namespace == namespace);
        self.running.len() < WORKERS && of_namespace.count() < WORKERS_PER_NAMESPACE
    }
}

#[cfg(test)]
mod tests {
    use std::iter::from_fn;

    use proptest::prelude::*;

    use super::*;

    const GROUPS: [Group; 3] = [Group::New, Group::Slow, Group::Quick];

    fn key(namespace: &str, number: usize) -> ObjectKey {
        ObjectKey::new("MultiShard", namespace, &format!("shard-{number}"))
    }

    fn start_all(queue: &mut WorkQueue) -> Vec<ObjectKey> {
        from_fn(|| queue.start_next()).collect()
    }

    #[test]
    fn a_full_group_delays_no_other_group() {
        let mut queue = WorkQueue::default();
        for number in 0..=WORKERS {
            queue.add(key(&format!("ns-{number}"), 0), Group::New);
        }
        let running = start_all(&mut queue);
        assert_eq!(running.len(), WORKERS);
        queue.add(key("ns-0", 1), Group::Quick);
        assert_eq!(start_all(&mut queue), [key("ns-0", 1)]);
        queue.finish(&running[0]);
        assert_eq!(start_all(&mut queue), [key(&format!("ns-{WORKERS}"), 0)]);
    }

    #[test]
    fn many_broken_objects_delay_no_others() {
        let mut queue = WorkQueue::default();
        // At first, broken objects are new. Later, they are known to be slow.
        for number in 0..100 {
            queue.add(key("broken", number), if number < 50 { Group::New } else { Group::Slow });
        }
        assert_eq!(start_all(&mut queue).len(), 2 * WORKERS_PER_NAMESPACE);
        let of_others = GROUPS.map(|group| ("sound", group));
        for (namespace, group) in of_others.into_iter().chain([("broken", Group::Quick)]) {
            let object = key(namespace, 100);
            queue.add(object.clone(), group);
            assert_eq!(queue.start_next().as_ref(), Some(&object), "{group:?}");
            queue.finish(&object);
        }
    }

    #[test]
    fn namespaces_take_turns() {
        let mut queue = WorkQueue::default();
        for (namespace, number) in [("a", 0), ("a", 1), ("a", 2), ("b", 0), ("b", 1)] {
            queue.add(key(namespace, number), Group::Quick);
        }
        assert_eq!(start_all(&mut queue), [key("a", 0), key("b", 0), key("a", 1), key("b", 1), key("a", 2)]);
    }

    proptest! {
        /// Each step requests an object, starts the next one, or finishes the one that has run longest.
        #[test]
        fn each_request_is_served_once_and_no_object_runs_twice(
            steps in prop::collection::vec((0..6, "[ab]", 0..12_usize, 0..GROUPS.len()), 0..300),
        ) {
            let mut queue = WorkQueue::default();
            let (mut requested, mut running) = (HashSet::new(), VecDeque::new());
            // These steps serve all requests that remain.
            let rest = (0..100).flat_map(|_| [3, 5]).map(|step| (step, String::new(), 0, 0));
            for (step, namespace, number, group) in steps.into_iter().chain(rest) {
                if step < 3 {
                    requested.insert(key(&namespace, number));
                    queue.add(key(&namespace, number), GROUPS[group]);
                } else if step < 5 {
                    let Some(object) = queue.start_next() else { continue };
                    prop_assert!(requested.remove(&object) && !running.contains(&object));
                    running.push_back(object);
                } else if let Some(object) = running.pop_front() && queue.finish(&object) {
                    queue.add(object, GROUPS[group]);
                }
            }
            prop_assert!(requested.is_empty() && queue.requested.is_empty());
            let is_empty = |lane: &Lane| lane.running.len() + lane.waiting.len() + lane.turns.len() == 0;
            prop_assert!(queue.lanes.iter().all(is_empty));
        }
    }
}
