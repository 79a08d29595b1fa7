//! State that the controllers keep about objects. It is removed when the object is deleted.
//!
//! All such state is in [`PerObject`]s, which register with a [`Memories`]. So new state is automatically removed,
//! swept and counted too. A test fails if a file keeps anything else behind a lock.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::hash::BuildHasher;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};

/// All memories of one process, or of one test.
#[derive(Clone, Default)]
pub struct Memories(Arc<Mutex<Vec<Memory>>>);

#[derive(Clone)]
struct Memory {
    name: &'static str,
    entries: Arc<dyn Entries>,
}

/// The entries of a memory, independent of their type.
pub trait Entries: Send + Sync {
    /// Forgets an object.
    fn forget(&self, uid: &str);
    /// Forgets all objects that no longer exist.
    fn keep_only(&self, exists: &dyn Fn(&str) -> bool);
    /// Number of entries.
    fn count(&self) -> usize;
}

impl Memories {
    /// Registers entries. A [`PerObject`] does this itself. Collections that remove deleted objects by themselves
    /// are registered only to be counted.
    pub fn include(&self, name: &'static str, entries: Arc<dyn Entries>) {
        self.0.lock().push(Memory { name, entries });
    }

    /// Removes a deleted object from all memories.
    pub fn forget(&self, uid: &str) {
        for memory in self.all() {
            memory.entries.forget(uid);
        }
    }

    /// Removes everything about objects that no longer exist. This is needed because a reconciliation that was still
    /// running when its object was deleted may have stored something afterwards.
    pub fn sweep(&self, exists: impl Fn(&str) -> bool) {
        for memory in self.all() {
            memory.entries.keep_only(&exists);
        }
    }

    /// Number of objects in each memory, by the memory's name.
    pub fn counts(&self) -> Vec<(&'static str, usize)> {
        self.all().iter().map(|memory| (memory.name, memory.entries.count())).collect()
    }

    fn all(&self) -> Vec<Memory> {
        self.0.lock().clone()
    }
}

impl fmt::Debug for Memories {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Memories").field(&self.counts()).finish()
    }
}

/// Collects one item from each engine of the process, so that metrics can combine them.
#[derive(Clone, Debug)]
pub struct Gathered<T>(Arc<Mutex<Vec<T>>>);

impl<T> Default for Gathered<T> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<T: Clone> Gathered<T> {
    /// Adds the item of another engine.
    pub fn add(&self, one: T) {
        self.0.lock().push(one);
    }

    /// The items of all engines.
    pub fn all(&self) -> Vec<T> {
        self.0.lock().clone()
    }
}

impl Gathered<Memories> {
    /// Number of remembered objects, by the name of the memory.
    pub fn counts(&self) -> BTreeMap<&'static str, usize> {
        let mut counts = BTreeMap::new();
        for (name, count) in self.all().iter().flat_map(Memories::counts) {
            *counts.entry(name).or_default() += count;
        }
        counts
    }
}

impl<V: Clone + Send + 'static> Gathered<PerObject<V>> {
    /// The values of all objects.
    pub fn values(&self) -> Vec<V> {
        self.all().iter().flat_map(|memory| memory.lock().values().cloned().collect::<Vec<_>>()).collect()
    }
}

/// One value for each object, by uid.
#[derive(Debug)]
pub struct PerObject<V>(Arc<Mutex<HashMap<String, V>>>);

impl<V> Clone for PerObject<V> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<V: Send + 'static> PerObject<V> {
    /// Creates an empty memory and registers it.
    pub fn new(memories: &Memories, name: &'static str) -> Self {
        let entries = Arc::new(Mutex::new(HashMap::new()));
        memories.include(name, entries.clone());
        Self(entries)
    }

    /// Locks the whole memory.
    pub fn lock(&self) -> MutexGuard<'_, HashMap<String, V>> {
        self.0.lock()
    }

    /// The value of an object.
    pub fn get(&self, uid: &str) -> Option<V>
    where
        V: Clone,
    {
        self.lock().get(uid).cloned()
    }

    /// True if there is a value for an object.
    pub fn contains(&self, uid: &str) -> bool {
        self.lock().contains_key(uid)
    }

    /// Stores the value of an object. Returns the previous one.
    pub fn insert(&self, uid: &str, value: V) -> Option<V> {
        self.lock().insert(uid.to_owned(), value)
    }

    /// Removes the value of an object, and returns it.
    pub fn remove(&self, uid: &str) -> Option<V> {
        self.lock().remove(uid)
    }

    /// Changes the value of an object. If it has none yet, the change starts from the default.
    pub fn update<T>(&self, uid: &str, change: impl FnOnce(&mut V) -> T) -> T
    where
        V: Default,
    {
        change(self.lock().entry(uid.to_owned()).or_default())
    }
}

impl<V: Send, S: BuildHasher + Send> Entries for Mutex<HashMap<String, V, S>> {
    fn forget(&self, uid: &str) {
        self.lock().remove(uid);
    }

    fn keep_only(&self, exists: &dyn Fn(&str) -> bool) {
        let mut entries = self.lock();
        entries.retain(|uid, _| exists(uid));
        // An empty map would keep the memory of thousands of entries.
        if entries.capacity() > 4 * entries.len().max(64) {
            entries.shrink_to_fit();
        }
    }

    fn count(&self) -> usize {
        self.lock().len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forgetting_an_object_clears_it_from_all_memories() {
        let memories = Memories::default();
        let (names, counts) =
            (PerObject::new(&memories, "names"), PerObject::<u32>::new(&memories, "counts"));
        for uid in ["a", "b", "c"] {
            assert_eq!(names.insert(uid, format!("object {uid}")), None);
            counts.update(uid, |count| *count += 1);
        }
        memories.forget("a");
        assert!(!names.contains("a") && counts.get("a").is_none() && names.contains("b"));
        memories.sweep(|uid| uid == "c");
        assert_eq!(memories.counts(), [("names", 1), ("counts", 1)]);
        let census = Gathered::default();
        census.add(memories.clone());
        census.add(memories);
        assert_eq!(census.counts(), BTreeMap::from([("names", 2), ("counts", 2)]));
        assert_eq!((names.remove("c"), counts.get("c")), (Some("object c".to_owned()), Some(1)));
    }

    /// Files that may use other locks: they guard a map that follows a watch, entries that expire, or nothing that outlives a call.
    const OTHERS: [&str; 5] = [
        "src/events.rs",
        "src/per_object.rs",
        "src/observe.rs",
        "src/observe/cluster_index.rs",
        "src/observe/classes.rs",
    ];

    #[test]
    fn shared_state_about_objects_is_always_a_per_object() {
        crate::sources::each(|name, text| {
            for line in text.lines().map(str::trim).filter(|line| !line.starts_with("//")) {
                let is_shared = ["Mutex<", "RwLock<", "DashMap<"].iter().any(|lock| line.contains(lock));
                assert!(!is_shared || OTHERS.contains(&name), "{name}: use a PerObject instead of {line}");
            }
        });
    }
}
