//! Series of updates, with the real decisions of admission and of the controller. Nothing may be removed, restarted or
//! fenced without approval, and no volume that was announced as kept may be deleted.

use std::collections::BTreeSet;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::resolve::{self, Children};
use multigres_crds::v1alpha1::{
    ImportFrom, MultiShard, MultiShardSpec, MultigresCluster, MultigresClusterStatus, Retention,
};
use multigres_webhooks::document::schema::Strictness;
use multigres_webhooks::knowledge::impact::{Impact, Plan};
use multigres_webhooks::knowledge::lookup::{Known, Lookup, Offline};
use multigres_webhooks::{document, judge};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{from_value, json};

use super::window;
use crate::build::Environment;
use crate::impact::{ImpactCalculator, adopt};
use Switch::{Cutover, Delete, DeleteScaled, Fewer, Parameter, Paused, Removed, Unmanaged, Windows};

const CLOSED: &str = "2027-01-01T12:00:00Z";
const OPEN: &str = "2027-01-03T03:00:00Z";

/// A setting of the cluster or its database `b` that an update turns on or off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Switch {
    Windows,
    Paused,
    Unmanaged,
    Delete,
    DeleteScaled,
    Removed,
    Fewer,
    Parameter,
    Cutover,
}

/// A harmful effect on the database `b`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Harm {
    Removal,
    VolumeLoss,
    Shrinking,
    ScaledLoss,
    Restart,
    Fence,
}

/// The beginning and a further part of the line that announces each.
const LINES: [(Harm, &str, &str); 6] = [
    (Harm::Removal, "database \"b\" removed", ""),
    (Harm::VolumeLoss, "database \"b\" removed", "(Delete)"),
    (Harm::Shrinking, "b east-primary: 4 → 3", ""),
    (Harm::ScaledLoss, "b east-primary: 4 → 3", "(Delete)"),
    (Harm::Restart, "b:", "restart"),
    (Harm::Fence, "database \"b\": cutover", ""),
];

/// The work of the operator between two updates.
#[derive(Clone, Copy, Debug)]
enum Pass {
    Skipped,
    /// It writes the children and the status at this time.
    Whole(&'static str),
    /// It writes only the status.
    Failed,
    /// It writes only the children.
    Unreported,
    /// The same, and admission does not see them yet.
    Unseen,
}

const PARTIAL: [Pass; 4] = [Pass::Skipped, Pass::Failed, Pass::Unreported, Pass::Unseen];

/// An update, and the pass that follows.
type Step = (Vec<Switch>, Pass);

fn manifest(on: &BTreeSet<Switch>) -> MultigresCluster {
    let has = |switch: Switch| on.contains(&switch);
    let policy = |switch: Switch| if has(switch) { "Delete" } else { "Retain" };
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}});
    let pools = |replicas: i32| json!([{"cell": "east", "primary": {"replicas": replicas, "dataVolumeClaimTemplate": claim}}]);
    let mut templates = vec![json!({"name": "a", "spec": {"pools": pools(3)}})];
    if !has(Removed) {
        templates.push(json!({"name": "b", "spec": {
            "pools": pools(if has(Fewer) { 3 } else { 4 }),
            "postgresql": {"parameters": {"wal_buffers": if has(Parameter) { "8MB" } else { "4MB" }}},
            "importFrom": {"method": "Logical", "secretRef": {"name": "old"}, "cutover": has(Cutover)},
        }}));
    }
    let windows = if has(Windows) { json!([{"cron": "0 2 * * 0", "duration": "4h"}]) } else { json!([]) };
    let spec = json!({
        "globalTopoServer": {"rootPath": "/m"},
        "cells": {"templates": [{"name": "east", "spec": {}}]},
        "databases": {"managed": !has(Unmanaged), "defaultDatabase": "a", "templates": templates},
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": policy(Delete), "whenScaled": policy(DeleteScaled)},
        "changes": {"approval": "Disruptive", "windows": windows},
        "paused": has(Paused),
    });
    from_value(json!({"metadata": {"name": "c", "namespace": "n", "generation": 1}, "spec": spec})).unwrap()
}

/// A plan that is computed already.
struct Computed(Plan);

impl Impact for Computed {
    fn assess(&self, _: &MultigresCluster, _: &MultigresCluster, _: &dyn Lookup) -> Plan {
        self.0.clone()
    }
}

struct World {
    /// Puts in faulty decisions: plans compare two specs and name the old policy, waiting children get the new one,
    /// paused or leaving ones keep theirs, and `Delete` is admitted at any time.
    is_faulty: bool,
    on: BTreeSet<Switch>,
    cluster: MultigresCluster,
    controlled: Children,
    released: Children,
    /// The controlled and the released children in the cache of admission.
    cached: [Children; 2],
    /// True if the removal of `b` was announced with its volumes kept. No later approval undoes that.
    is_promised: bool,
    /// Since the children last matched the spec.
    approved: BTreeSet<Harm>,
    happened: BTreeSet<Harm>,
}

impl Lookup for World {
    fn controlled_children(&self, _: &MultigresCluster) -> Known<Children> {
        Known::Yes(self.cached[0].clone())
    }

    fn children(&self, _: &str, _: &str) -> Known<Children> {
        let mut all = self.cached[0].clone();
        all.shards.extend_from_slice(&self.cached[1].shards);
        Known::Yes(all)
    }

    fn now(&self) -> Known<Timestamp> {
        Known::Yes(CLOSED.parse().unwrap())
    }
}

fn cuts_over(shard: &MultiShardSpec) -> bool {
    shard.import_from.as_deref().is_some_and(ImportFrom::cuts_over)
}

impl World {
    /// Makes an update, and approves it if admission asks for that.
    fn update(&mut self, switches: &[Switch]) {
        let on = &self.on ^ &switches.iter().copied().collect::<BTreeSet<_>>();
        let old = &self.cluster;
        let mut new = MultigresCluster { spec: manifest(&on).spec, ..old.clone() };
        let calculator = ImpactCalculator { environment: Environment::default() };
        let plan = Computed(if self.is_faulty {
            let mut judged = new.clone();
            let policy = judged.spec.persistent_volume_claim_retention_policy.get_or_insert_default();
            policy.when_deleted = resolve::retention(&old.spec).when_deleted;
            calculator.assess(old, &judged, &Offline)
        } else {
            calculator.assess(old, &new, &*self)
        });
        let cx = judge::Context { lookup: &*self, impact: Some(&plan) };
        let report = document::decode(&json!(new), Some(&json!(old)), Strictness::Server, |new, old| {
            judge::cluster(new, old, &cx)
        });
        let mut errors = report.unwrap().errors;
        errors.retain(|error| !self.is_faulty || error.rule != Some("U09"));
        if errors.iter().any(|error| error.rule != Some("U21")) {
            return;
        }
        for (harm, start, part) in LINES {
            if part == "(Delete)"
                && plan.0.lines.iter().any(|line| line.starts_with(start) && line.contains("(Retain)"))
            {
                self.approved.remove(&harm);
                self.is_promised |= harm == Harm::VolumeLoss;
            }
            if !errors.is_empty()
                && plan.0.added.iter().any(|one| one.text.starts_with(start) && one.text.contains(part))
            {
                self.approved.insert(harm);
            }
        }
        self.is_promised &= on.contains(&Removed);
        if new.spec != self.cluster.spec {
            new.metadata.generation = new.metadata.generation.map(|generation| generation + 1);
        }
        (self.on, self.cluster) = (on, new);
    }

    fn shard(&self) -> Option<MultiShardSpec> {
        let mut all = self.controlled.shards.iter().chain(&self.released.shards);
        all.find(|shard| shard.spec.database == "b").map(|shard| shard.spec.clone())
    }

    fn pass(&mut self, pass: Pass) -> Result<(), String> {
        let before = [self.controlled.clone(), self.released.clone()];
        match pass {
            Pass::Skipped => {}
            Pass::Whole(now) => self.reconcile(now, true)?,
            Pass::Failed => self.reconcile(CLOSED, false)?,
            Pass::Unreported | Pass::Unseen => {
                let earlier = (self.cluster.status.clone(), self.approved.clone());
                self.reconcile(CLOSED, true)?;
                (self.cluster.status, self.approved) = earlier;
            }
        }
        self.cached = if matches!(pass, Pass::Unseen) {
            before
        } else {
            [self.controlled.clone(), self.released.clone()]
        };
        Ok(())
    }

    /// Carries out the decisions of the controller, and judges their effects.
    fn reconcile(&mut self, now: &str, writes_children: bool) -> Result<(), String> {
        let policy = resolve::retention(&self.cluster.spec);
        let mut wanted = resolve::children(&self.cluster);
        let running = |wanted: &Children| {
            let mut existing = self.controlled.clone();
            adopt(&mut existing, wanted, &self.released);
            existing
        };
        let changes = window::decide(
            &self.cluster,
            running,
            |_, _| false,
            &Environment::default(),
            now.parse().unwrap(),
            &mut wanted,
        );
        let observed_generation = self.cluster.metadata.generation;
        let status =
            MultigresClusterStatus { observed_generation, changes, ..MultigresClusterStatus::default() };
        let waits = status.has_waiting_changes();
        self.cluster.status = Some(status);
        if !writes_children {
            return Ok(());
        }
        if self.is_faulty {
            for shard in &mut wanted.shards {
                shard.spec.persistent_volume_claim_retention_policy = policy;
            }
        } else if self.on.contains(&Paused) || !self.on.contains(&Unmanaged) {
            let Children { shards, topo_server, .. } = &mut self.controlled;
            let shards =
                shards.iter_mut().map(|shard| &mut shard.spec.persistent_volume_claim_retention_policy);
            let etcd =
                topo_server.as_mut().map(|etcd| &mut etcd.spec.persistent_volume_claim_retention_policy);
            for own in shards.chain(etcd) {
                own.when_deleted = Some(own.deleted().on_leaving(policy.deleted()));
            }
        }
        if self.on.contains(&Paused) {
            for shard in &mut self.controlled.shards {
                if super::is_withdrawn(&self.cluster, &shard.spec) {
                    shard.spec.import_from.as_mut().unwrap().cutover = None;
                }
            }
            return Ok(());
        }
        let before = self.shard();
        if self.on.contains(&Unmanaged) {
            self.released.shards.append(&mut self.controlled.shards);
        }
        let is_wanted =
            |shard: &MultiShard| wanted.shards.iter().any(|other| other.metadata.name == shard.metadata.name);
        self.released.shards.retain(|shard| !is_wanted(shard));
        self.controlled = wanted;

        let may_fence = self.on.contains(&Cutover) && !self.on.contains(&Removed);
        if !may_fence && self.controlled.shards.iter().any(|shard| cuts_over(&shard.spec)) {
            return Err("a withdrawn cutover goes on".to_owned());
        }
        for harm in harms(before.as_ref(), self.shard().as_ref()) {
            if !self.approved.contains(&harm) || (harm == Harm::VolumeLoss && self.is_promised) {
                return Err(format!("{harm:?} without approval"));
            }
            if harm == Harm::VolumeLoss && !self.on.contains(&Delete) {
                return Err("VolumeLoss although the spec says Retain".to_owned());
            }
            if before.is_some() && now == CLOSED && self.on.contains(&Windows) {
                return Err(format!("{harm:?} outside of the window"));
            }
            self.happened.insert(harm);
        }
        if !waits {
            self.approved.clear();
        }
        Ok(())
    }
}

/// The harm that Kubernetes and the shard's controller do if a shard changes like this.
fn harms(before: Option<&MultiShardSpec>, after: Option<&MultiShardSpec>) -> Vec<Harm> {
    let mut all = vec![(Harm::Fence, after.is_some_and(cuts_over) && !before.is_some_and(cuts_over))];
    match (before, after) {
        (Some(old), None) => {
            let policy = old.persistent_volume_claim_retention_policy.deleted();
            all.extend([(Harm::Removal, true), (Harm::VolumeLoss, policy == Retention::Delete)]);
        }
        (Some(old), Some(new)) => {
            let shrinks = new.pools[0].replicas < old.pools[0].replicas;
            let policy = new.persistent_volume_claim_retention_policy.scaled();
            all.extend([
                (Harm::Shrinking, shrinks),
                (Harm::ScaledLoss, shrinks && policy == Retention::Delete),
                (Harm::Restart, old.parameters["wal_buffers"] != new.parameters["wal_buffers"]),
            ]);
        }
        (None, _) => {}
    }
    all.into_iter().filter_map(|(harm, happens)| happens.then_some(harm)).collect()
}

/// Runs a series from a converged cluster, and then lets everything happen that waits.
fn run(start: &[Switch], steps: &[Step], is_faulty: bool) -> Result<BTreeSet<Harm>, String> {
    let on: BTreeSet<Switch> = start.iter().copied().collect();
    let cluster = manifest(&on);
    let mut world = World {
        is_faulty,
        on,
        controlled: resolve::children(&cluster),
        cluster,
        released: Children::default(),
        cached: [Children::default(), Children::default()],
        is_promised: false,
        approved: BTreeSet::new(),
        happened: BTreeSet::new(),
    };
    world.pass(Pass::Whole(OPEN))?;
    for (switches, pass) in steps {
        world.update(switches);
        world.pass(*pass)?;
    }
    let holds: Vec<Switch> = [Paused, Unmanaged].into_iter().filter(|hold| world.on.contains(hold)).collect();
    world.update(&holds);
    world.pass(Pass::Whole(OPEN))?;
    Ok(world.happened)
}

fn series(seed: u64) -> (Vec<Switch>, Vec<Step>) {
    let mut rng = StdRng::seed_from_u64(seed);
    let start = [Windows, Delete, DeleteScaled].into_iter().filter(|_| rng.random_bool(0.6)).collect();
    let switches = [
        Windows,
        Paused,
        Unmanaged,
        Delete,
        Delete,
        DeleteScaled,
        Removed,
        Removed,
        Fewer,
        Fewer,
        Parameter,
        Cutover,
    ];
    let times = [None, Some(CLOSED), Some(CLOSED), Some(OPEN)];
    let mut steps = Vec::new();
    for _ in 0..6 {
        let number = rng.random_range(1..=2_usize);
        let chosen: Vec<Switch> = switches.sample(&mut rng, number).copied().collect();
        steps.push((chosen, *times.choose(&mut rng).unwrap()));
    }
    let steps = steps
        .into_iter()
        .map(|(chosen, now)| (chosen, now.map_or_else(|| *PARTIAL.choose(&mut rng).unwrap(), Pass::Whole)));
    (start, steps.collect())
}

/// `SERIES` sets the number of seeds.
#[test]
fn only_what_was_approved_happens() {
    let mut happened = BTreeSet::new();
    for seed in 0..std::env::var("SERIES").map_or(48_u64, |number| number.parse().unwrap()) {
        let (start, steps) = series(seed);
        happened.extend(
            run(&start, &steps, false)
                .unwrap_or_else(|fault| panic!("{fault}: seed {seed}, {start:?}, {steps:?}")),
        );
    }
    assert_eq!(happened.len(), LINES.len(), "the series cause only {happened:?}");
}

#[test]
fn faulty_decisions_are_found() {
    for (start, updates) in [
        (Windows, vec![vec![Removed, Delete]]),
        (Windows, vec![vec![Removed], vec![Delete]]),
        (Delete, vec![vec![Paused], vec![Delete], vec![Removed]]),
    ] {
        let steps: Vec<Step> = updates.into_iter().map(|update| (update, Pass::Whole(CLOSED))).collect();
        assert_eq!(run(&[start], &steps, true).unwrap_err(), "VolumeLoss without approval", "{steps:?}");
        assert_eq!(run(&[start], &steps, false).unwrap(), BTreeSet::from([Harm::Removal]), "{steps:?}");
    }
    let mut faults = (0..500).map(series).filter_map(|(start, steps)| run(&start, &steps, true).err());
    assert!(faults.any(|fault| fault.starts_with("VolumeLoss")), "no random series finds it");
}

#[test]
fn delete_never_overtakes_retain() {
    let passes = || PARTIAL.into_iter().chain([Pass::Whole(CLOSED)]);
    for (first, second) in passes().flat_map(|first| passes().map(move |second| (first, second))) {
        for removal in [vec![Delete, Removed], vec![Delete, Removed, Windows], vec![Delete, Removed, Paused]]
        {
            let steps = [(vec![Delete], first), (removal, second), (vec![Delete], Pass::Skipped)];
            assert_eq!(run(&[], &steps, false), Ok(BTreeSet::from([Harm::Removal])), "{steps:?}");
        }
    }
}
