//! Results of comparing objects with their manifests, so that the same states are not compared again.

use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use crate::observe::ObjectKey;
use crate::per_object::{Memories, PerObject};

/// Digests of the two states of an object that were compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Digests {
    /// Digest of the manifest. None if the object still differs from it in an immutable field.
    pub desired: Option<u64>,
    /// Digest of the object as it was at the API server.
    pub live: u64,
}

/// Identifies an object among those of its owner. Whole keys would take most of the memory.
#[derive(PartialEq, Eq, Hash)]
struct ShortKey {
    digest: u64,
    is_secret: bool,
}

impl ShortKey {
    fn of(key: &ObjectKey) -> Self {
        let mut hasher = DefaultHasher::new();
        key.hash(&mut hasher);
        Self { digest: hasher.finish(), is_secret: key.kind == "Secret" }
    }
}

/// The last comparison of each object, by the uid of its owner.
pub struct Comparisons<T>(PerObject<HashMap<ShortKey, T>>);

impl<T: Copy + Send + 'static> Comparisons<T> {
    pub fn new(memories: &Memories, name: &'static str) -> Self {
        Self(PerObject::new(memories, name))
    }

    pub fn get(&self, owner_uid: &str, key: &ObjectKey) -> Option<T> {
        self.0.lock().get(owner_uid)?.get(&ShortKey::of(key)).copied()
    }

    pub fn insert(&self, owner_uid: &str, key: &ObjectKey, compared: T) {
        self.0.update(owner_uid, |objects| objects.insert(ShortKey::of(key), compared));
    }

    pub fn remove(&self, owner_uid: &str, key: &ObjectKey) {
        if let Some(objects) = self.0.lock().get_mut(owner_uid) {
            objects.remove(&ShortKey::of(key));
        }
    }

    /// Forgets the other objects of an owner, except for Secrets. Some of them are not part of its manifests.
    pub fn keep_only(&self, owner_uid: &str, wanted: &[ObjectKey]) {
        let wanted: HashSet<ShortKey> = wanted.iter().map(ShortKey::of).collect();
        if let Some(objects) = self.0.lock().get_mut(owner_uid) {
            objects.retain(|key, _| key.is_secret || wanted.contains(key));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unwanted_objects_are_forgotten_except_for_secrets() {
        let comparisons = Comparisons::new(&Memories::default(), "test");
        let keys = [("Service", "a"), ("Service", "b"), ("Secret", "b")];
        let keys = keys.map(|(kind, name)| ObjectKey::new(kind, "ns", name));
        for key in &keys {
            comparisons.insert("owner", key, Digests { desired: Some(1), live: 2 });
        }
        comparisons.keep_only("owner", &keys[..1]);
        assert_eq!(keys.map(|key| comparisons.get("owner", &key).is_some()), [true, false, true]);
    }
}
