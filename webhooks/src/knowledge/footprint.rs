//! Detects conflicts between clusters.
//!
//! The footprint of a cluster consists of everything that no other cluster may use: names in its namespace, parts
//! of topologies, and places in buckets. It is small enough to be kept in memory for all clusters. An index finds
//! the few clusters with which a new one may conflict.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::Arc;

use multigres_crds::address::{self, Endpoint};
use multigres_crds::kind::ChildKind;
use multigres_crds::names;
use multigres_crds::resolve::{
    self, configured_backup_location, each_object, key_ranges, section_is_managed, table_groups,
};
use multigres_crds::v1alpha1::{DatabaseTemplate, MultigresCluster, S3Backup};

use crate::lazy::Lazy;

/// The footprint of a cluster, without the names of its many objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Footprint {
    /// Namespace of the cluster.
    pub namespace: Arc<str>,
    /// Name of the cluster.
    pub name: Arc<str>,
    /// The global topology, followed by those of individual cells. The roots of units are below them.
    pub topologies: Vec<UsedTopology>,
    /// The places in buckets where its databases and their shards store their backups.
    pub buckets: Vec<UsedBucket>,
    age: Age,
}

/// Creation time in seconds, and the uid, which decides if two clusters were created in the same second.
type Age = (i64, String);

/// A key prefix in an etcd.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UsedTopology {
    /// The endpoints of the etcd, if known.
    pub endpoints: BTreeSet<Endpoint>,
    /// The prefix of its keys.
    pub root: String,
    /// Index of the cell that uses it. None for the global topology.
    pub cell: Option<usize>,
}

/// A place in a bucket where a database, or one of its shards, stores its backups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UsedBucket {
    /// Index of the database.
    pub database: usize,
    /// True if backups are there, according to the status of the cluster.
    pub has_backups: bool,
    /// Hash of the server, the bucket and the prefix.
    place: HashedKey,
}

impl UsedBucket {
    /// True if both are the same place.
    pub fn is_same_place(&self, other: &Self) -> bool {
        self.place == other.place
    }
}

impl Footprint {
    /// The footprint of a cluster.
    pub fn of(cluster: &MultigresCluster) -> Self {
        let part = |part: &Option<String>| part.as_deref().unwrap_or_default().into();
        let namespace: Arc<str> = part(&cluster.metadata.namespace);
        Self {
            name: part(&cluster.metadata.name),
            topologies: topologies(cluster, &namespace),
            buckets: buckets(cluster, &namespace),
            age: age(cluster),
            namespace,
        }
    }

    /// True if the other cluster is older.
    pub fn is_younger_than(&self, other: &Self) -> bool {
        self.age > other.age
    }

    /// True if objects of both clusters may get the same name. Each name begins with the name of its cluster.
    pub fn may_share_names(&self, other: &Self) -> bool {
        self.namespace == other.namespace
            && (begins_with(&self.name, &other.name) || begins_with(&other.name, &self.name))
    }

    /// True if both footprints belong to the same cluster.
    fn is_of(&self, other: &Self) -> bool {
        self.name == other.name && self.namespace == other.namespace
    }
}

/// True if names of one cluster's objects can begin with the name of the other cluster.
fn begins_with(name: &str, other: &str) -> bool {
    name.strip_prefix(other).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
}

/// Age of a cluster. One that does not exist yet is the youngest.
fn age(cluster: &MultigresCluster) -> Age {
    let metadata = &cluster.metadata;
    let created = metadata.creation_timestamp.as_ref().map_or(i64::MAX, |time| time.0.as_second());
    (created, metadata.uid.clone().unwrap_or_default())
}

fn topologies(cluster: &MultigresCluster, namespace: &str) -> Vec<UsedTopology> {
    let spec = &cluster.spec;
    let global = UsedTopology {
        endpoints: resolve::global_endpoints(cluster),
        root: spec.global_topo_server.root_path.clone(),
        cell: None,
    };
    let own = spec.cells.templates.iter().enumerate().filter_map(|(cell, template)| {
        let external = template.spec.topo_server.as_ref()?.external.as_ref()?;
        let endpoints = address::endpoints(&external.address, namespace);
        Some(UsedTopology { endpoints, root: external.root_path.clone(), cell: Some(cell) })
    });
    std::iter::once(global).chain(own).collect()
}

fn buckets(cluster: &MultigresCluster, namespace: &str) -> Vec<UsedBucket> {
    let spec = &cluster.spec;
    // With `generateName`, the API server will choose a unique name.
    let Some(name) = cluster.metadata.name.as_deref().filter(|name| !name.is_empty()) else {
        return Vec::new();
    };
    if !section_is_managed(spec, ChildKind::MultiShard) {
        return Vec::new();
    }
    let has_backups = |database: &str| {
        let status = cluster.status.as_ref().and_then(|status| status.databases.get(database));
        status.and_then(|status| status.backup.as_ref()).is_some_and(|backup| backup.count > 0)
    };
    let mut buckets = Vec::new();
    for (database, template) in spec.databases.iter().flat_map(|databases| &databases.templates).enumerate() {
        let location = configured_backup_location(spec, &template.spec);
        let Some(s3) = location.and_then(|location| location.s3.as_ref()) else { continue };
        let has_backups = has_backups(&template.name);
        let (server, places) = (s3.server(namespace), prefixes(s3, name, template).into_iter());
        let places = places.map(|prefix| HashedKey::of((&server, &s3.bucket, prefix)));
        buckets.extend(places.map(|place| UsedBucket { database, has_backups, place }));
    }
    buckets
}

/// The prefix of a database, and those of its shards that have their own.
fn prefixes(s3: &S3Backup, cluster: &str, database: &DatabaseTemplate) -> Vec<String> {
    let mut prefixes = vec![s3.prefix(cluster, &database.name)];
    for group in table_groups(&database.spec) {
        for range in key_ranges(group.shards) {
            let shard = names::Shard {
                cluster,
                database: &database.name,
                table_group: group.name,
                shard: &range,
                version: 1,
            };
            prefixes.extend((!shard.is_default()).then(|| s3.shard_prefix(&shard)));
        }
    }
    prefixes
}

impl UsedTopology {
    /// True if both have the same root on a common etcd.
    pub fn is_same_place(&self, other: &Self) -> bool {
        self.root == other.root && !self.endpoints.is_disjoint(&other.endpoints)
    }

    /// True if some keys belong to both.
    pub fn overlaps(&self, other: &Self) -> bool {
        !self.endpoints.is_disjoint(&other.endpoints) && paths_overlap(&self.root, &other.root)
    }
}

/// True if both paths are equal, or if one contains the other.
pub(crate) fn paths_overlap(one: &str, other: &str) -> bool {
    let within = |inner: &str, outer: &str| {
        inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    within(one, other) || within(other, one)
}

/// Hashes of the kinds and names of a cluster's objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectNames(Vec<HashedKey>);

impl ObjectNames {
    /// The objects of a cluster.
    pub fn of(cluster: &MultigresCluster) -> Self {
        let mut objects = Vec::new();
        each_object(cluster, &mut |_, kind, name| objects.push(HashedKey::of((kind, name))));
        objects.sort_unstable();
        Self(objects)
    }

    /// True if the cluster probably has an object of this kind and name.
    pub fn has(&self, kind: &str, name: &str) -> bool {
        self.has_key(HashedKey::of((kind, name)))
    }

    fn has_key(&self, key: HashedKey) -> bool {
        self.0.binary_search(&key).is_ok()
    }
}

/// Another cluster, with which a new one may conflict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Neighbor {
    /// The cluster's footprint.
    pub footprint: Footprint,
    /// Kinds and names of its objects.
    pub objects: ObjectNames,
}

/// Something that two clusters must not share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conflict {
    /// A part of a topology.
    Topology,
    /// The name of an object.
    Name,
}

impl Neighbor {
    /// Everything that other clusters need to know about this one.
    pub fn of(cluster: &MultigresCluster) -> Self {
        Self { footprint: Footprint::of(cluster), objects: ObjectNames::of(cluster) }
    }

    /// The conflict between two clusters, if there is one.
    pub fn conflict(&self, other: &Self) -> Option<Conflict> {
        let overlaps =
            |own: &UsedTopology| other.footprint.topologies.iter().any(|theirs| own.overlaps(theirs));
        if self.footprint.topologies.iter().any(overlaps) {
            return Some(Conflict::Topology);
        }
        let is_shared = |object: &HashedKey| other.objects.has_key(*object);
        let shares_names =
            self.footprint.may_share_names(&other.footprint) && self.objects.0.iter().any(is_shared);
        shares_names.then_some(Conflict::Name)
    }
}

/// Hash of a resource that a cluster uses. Hashes save memory, because there are many long names. They are
/// randomized, so nobody can provoke collisions. Among a million objects, the probability of a collision is one in
/// thirty million.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct HashedKey(u64);

impl HashedKey {
    fn of(taken: impl Hash) -> Self {
        static STATE: Lazy<RandomState> = Lazy::new(RandomState::new);
        Self(STATE.hash_one(taken))
    }
}

/// Initializes the hash function before the first request.
pub(crate) fn warm() {
    let _ = HashedKey::of(());
}

/// An index of all clusters by the resources that they use.
#[derive(Debug, Default)]
pub struct Neighbors {
    /// By namespace and name. The names are sorted, so those with a common prefix are adjacent.
    clusters: HashMap<Arc<str>, BTreeMap<Arc<str>, Arc<Neighbor>>>,
    /// By the endpoints of their topologies, and by the places of their backups.
    by_resource: HashMap<HashedKey, Vec<Arc<Neighbor>>>,
}

impl Neighbors {
    /// Adds or replaces a cluster.
    pub fn put(&mut self, cluster: Neighbor) {
        let Footprint { namespace, name, .. } = cluster.footprint.clone();
        self.remove(&namespace, &name);
        let cluster = Arc::new(cluster);
        for resource in resources(&cluster.footprint) {
            self.by_resource.entry(resource).or_default().push(cluster.clone());
        }
        self.clusters.entry(namespace).or_default().insert(name, cluster);
    }

    /// Removes a cluster.
    pub fn remove(&mut self, namespace: &str, name: &str) {
        let Some(clusters) = self.clusters.get_mut(namespace) else { return };
        let Some(cluster) = clusters.remove(name) else { return };
        if clusters.is_empty() {
            self.clusters.remove(namespace);
        }
        for resource in resources(&cluster.footprint) {
            if let Entry::Occupied(mut entry) = self.by_resource.entry(resource) {
                entry.get_mut().retain(|other| !other.footprint.is_of(&cluster.footprint));
                if entry.get().is_empty() {
                    entry.remove();
                }
            }
        }
    }

    /// Number of entries in the index.
    pub fn entries(&self) -> usize {
        self.clusters.values().map(BTreeMap::len).sum::<usize>() + self.by_resource.len()
    }

    /// The other clusters that may conflict with this one, sorted by namespace and name.
    pub fn of(&self, footprint: &Footprint) -> Vec<Arc<Neighbor>> {
        let by_resource =
            resources(footprint).filter_map(|resource| self.by_resource.get(&resource)).flatten();
        let others = by_resource.chain(self.named_like(footprint));
        let others = others.filter(|other| !other.footprint.is_of(footprint));
        let named =
            |other: &'_ Arc<Neighbor>| (other.footprint.namespace.clone(), other.footprint.name.clone());
        let sorted: BTreeMap<_, _> = others.map(|other| (named(other), other)).collect();
        sorted.into_values().cloned().collect()
    }

    /// The clusters whose objects may get the same names.
    fn named_like(&self, footprint: &Footprint) -> Vec<&Arc<Neighbor>> {
        let Some(clusters) = self.clusters.get(&footprint.namespace) else { return Vec::new() };
        let name = &footprint.name;
        let shorter = name.match_indices('-').filter_map(|(end, _)| clusters.get(&name[..end]));
        let longer = format!("{name}-");
        let longer =
            clusters.range(Arc::from(&*longer)..).take_while(|(other, _)| other.starts_with(&longer));
        shorter.chain(longer.map(|(_, other)| other)).collect()
    }
}

/// The endpoints of all topologies, and the places of backups. Root paths are not included, because they may be nested.
fn resources(footprint: &Footprint) -> impl Iterator<Item = HashedKey> {
    let endpoints = footprint.topologies.iter().flat_map(|topology| &topology.endpoints).map(HashedKey::of);
    endpoints.chain(footprint.buckets.iter().map(|bucket| bucket.place))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::testing::{Edit, edit, edited, small};

    fn neighbor(namespace: &str, name: &str, edits: &[Edit]) -> Neighbor {
        let named =
            [edit("/metadata", "/name", json!(name)), edit("/metadata", "/namespace", json!(namespace))];
        let cluster = edited(edited(small(), &named), edits);
        Neighbor::of(&serde_json::from_value(cluster).unwrap())
    }

    fn names(found: &[Arc<Neighbor>]) -> Vec<String> {
        found.iter().map(|other| format!("{}/{}", other.footprint.namespace, other.footprint.name)).collect()
    }

    #[test]
    fn clusters_that_share_a_topology_server_are_neighbors() {
        let external =
            |address: &str| [edit("/spec/globalTopoServer", "/external", json!({"address": address}))];
        let mut known = Neighbors::default();
        for (namespace, name, address) in [
            ("ns", "c", "e:1"),
            ("ns", "other", "e:1"),
            ("elsewhere", "c", "e.ns.svc:1,f:1"),
            ("elsewhere", "d", "e:1"),
        ] {
            known.put(neighbor(namespace, name, &external(address)));
        }
        let of = neighbor("ns", "c", &external("e:1"));
        assert_eq!(names(&known.of(&of.footprint)), ["elsewhere/c", "ns/other"]);
        assert_eq!(names(&known.of(&neighbor("ns", "n", &[]).footprint)), Vec::<String>::new());
        // The previous resources are free again.
        known.put(neighbor("elsewhere", "c", &[]));
        assert_eq!(names(&known.of(&of.footprint)), ["ns/other"]);
        known.remove("ns", "other");
        assert!(known.of(&of.footprint).is_empty());
        for (namespace, name) in [("ns", "c"), ("elsewhere", "c"), ("elsewhere", "d")] {
            known.remove(namespace, name);
        }
        assert!(known.clusters.is_empty() && known.by_resource.is_empty());
    }

    #[test]
    fn clusters_that_share_a_bucket_are_neighbors() {
        let bucket =
            |bucket: &str| [edit("/spec", "/backup", json!({"s3": {"bucket": bucket, "region": "r"}}))];
        let mut known = Neighbors::default();
        for (namespace, name, place) in
            [("ns", "c", "a"), ("elsewhere", "c", "a"), ("other", "c", "b"), ("other", "d", "a")]
        {
            known.put(neighbor(namespace, name, &bucket(place)));
        }
        let of = neighbor("ns", "c", &bucket("a"));
        assert_eq!(names(&known.of(&of.footprint)), ["elsewhere/c"]);
        known.remove("elsewhere", "c");
        assert!(known.of(&of.footprint).is_empty());
    }

    /// Objects of `a` and `a-b` may get the same names, but those of `a` and `ab` cannot.
    #[test]
    fn clusters_with_a_common_name_prefix_are_neighbors() {
        let mut known = Neighbors::default();
        for (namespace, name) in
            [("ns", "a"), ("ns", "a-b"), ("ns", "a-b-c"), ("ns", "a-bc"), ("ns", "ab"), ("elsewhere", "a")]
        {
            known.put(neighbor(namespace, name, &[]));
        }
        for (name, expected) in [
            ("a", &["ns/a-b", "ns/a-b-c", "ns/a-bc"][..]),
            ("a-b", &["ns/a", "ns/a-b-c"]),
            ("a-b-c-d", &["ns/a", "ns/a-b", "ns/a-b-c"]),
            ("ab", &[]),
            ("", &[]),
        ] {
            assert_eq!(names(&known.of(&neighbor("ns", name, &[]).footprint)), expected, "{name}");
        }
    }

    #[test]
    fn the_younger_of_two_conflicting_clusters_yields() {
        let with = |namespace: &str, name: &str, made: &str, uid: &str, address: &str| {
            let edits = [
                edit("/metadata", "/creationTimestamp", json!(made)),
                edit("/metadata", "/uid", json!(uid)),
                edit("/spec/globalTopoServer", "/external", json!({"address": address})),
            ];
            neighbor(namespace, name, &edits)
        };
        let (noon, later) = ("2026-01-01T12:00:00Z", "2026-01-01T12:00:01Z");
        let first = with("ns", "c", noon, "b", "e.example.com:1");
        for (other, younger, conflict) in [
            (with("ns", "d", later, "a", "e.example.com:1"), true, Some(Conflict::Topology)),
            (with("elsewhere", "d", noon, "a", "e.example.com:1"), false, Some(Conflict::Topology)),
            (with("ns", "d", noon, "c", "other.example.com:1"), true, None),
            (with("ns", "c", noon, "c", "other.example.com:1"), true, Some(Conflict::Name)),
            (with("elsewhere", "c", noon, "c", "other.example.com:1"), true, None),
            (neighbor("ns", "new", &[]), true, None),
        ] {
            assert_eq!(other.footprint.is_younger_than(&first.footprint), younger, "{other:?}");
            assert_ne!(first.footprint.is_younger_than(&other.footprint), younger, "{other:?}");
            assert_eq!((other.conflict(&first), first.conflict(&other)), (conflict, conflict), "{other:?}");
        }
    }

    #[test]
    fn topologies_overlap_if_one_contains_the_other() {
        let topology = |root: &str, endpoints: &str| UsedTopology {
            endpoints: address::endpoints(endpoints, "ns"),
            root: root.to_owned(),
            cell: None,
        };
        let one = topology("/a/b", "e:1,f:1");
        for (root, endpoints, overlaps) in [
            ("/a/b", "f.ns.svc:1", true),
            ("/a", "e:1", true),
            ("/a/b/c", "e:1", true),
            ("/a/bc", "e:1", false),
            ("/a/b", "e:2", false),
            ("/a/b", "", false),
        ] {
            let other = topology(root, endpoints);
            assert_eq!(
                (one.overlaps(&other), other.overlaps(&one)),
                (overlaps, overlaps),
                "{root} {endpoints}"
            );
        }
    }
}
