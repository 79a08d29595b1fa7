use std::collections::BTreeMap;

use multigres_crds::resolve;
use multigres_crds::v1alpha1::{MultiShardStatus, MultigresCluster, TopoServerStatus, Truth};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;

fn cluster(internal: bool) -> MultigresCluster {
    let mut cluster: Value =
        serde_saphyr::from_str(include_str!("../../../../../tests/samples/two-cells.yaml")).unwrap();
    cluster["spec"]["tls"] = json!({ "internal": internal });
    // An upgrade changes more than TLS.
    cluster["spec"]["imagePullPolicy"] = if internal { "Always" } else { "Never" }.into();
    let databases = cluster["spec"]["databases"]["templates"].as_array_mut().unwrap();
    let mut unit = databases[0].clone();
    unit["name"] = "unit".into();
    databases.push(unit);
    cluster["spec"]["databases"]["defaultDatabase"] =
        cluster["spec"]["databases"]["templates"][0]["name"].clone();
    serde_json::from_value(cluster).unwrap()
}

/// The protocols that a member of etcd serves.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Serves {
    Plain,
    Both,
    Tls,
}

/// A cluster whose pods follow their children in any order. The first instance of a shard is its primary.
struct World {
    children: Children,
    members: [Serves; 3],
    /// True for each pod with TLS, by the name of its child.
    pods: BTreeMap<String, Vec<bool>>,
    state: Option<TlsState>,
}

impl World {
    fn plain() -> Self {
        let children = resolve::children(&cluster(false));
        let mut world =
            Self { children, members: [Serves::Plain; 3], pods: BTreeMap::new(), state: Some(OFF) };
        world.pods = world.workloads().into_iter().map(|(name, _, pods)| (name, pods)).collect();
        world
    }

    /// The name, the root and the wanted pods of each child but etcd.
    fn workloads(&self) -> Vec<(String, String, Vec<bool>)> {
        macro_rules! each {
            ($children:expr, $count:expr) => {
                $children.map(|it| {
                    let root = it.spec.global_topology.root_path.clone();
                    assert_eq!(it.spec.global_topology.tls.is_none(), is_plain(&it.spec.pods));
                    (it.name_any(), root, vec![!is_plain(&it.spec.pods); $count(it)])
                })
            };
        }
        each!(self.children.all::<MultiOrch>(), |it: &MultiOrch| usize::from(it.spec.has_pods()))
            .chain(each!(self.children.admin.iter(), |_| 1))
            .chain(each!(self.children.cells.iter(), |_| 1))
            .chain(each!(self.children.shards.iter(), |_| 3))
            .collect()
    }

    fn facts(&self) -> Facts {
        let mut observed = self.children.clone();
        let ready_for_tls = self.members == [Serves::Both; 3];
        let progressing = if self.members == [Serves::Tls; 3] { "False" } else { "True" };
        let condition = json!({
            "type": PROGRESSING, "status": progressing, "reason": "", "message": "", "lastTransitionTime": "2027-01-01T00:00:00Z",
        });
        let conditions = vec![serde_json::from_value(condition).unwrap()];
        observed.topo_server.as_mut().unwrap().status =
            Some(TopoServerStatus { conditions, ready_for_tls, ..Default::default() });
        for shard in &mut observed.shards {
            let primary = Some(format!("{}-0", shard.name_any()));
            let (initialized, serving_writes) = (Truth::True, Truth::True);
            shard.status =
                Some(MultiShardStatus { primary, initialized, serving_writes, ..Default::default() });
        }
        let mut plain_pods = Vec::new();
        for (child, root, _) in self.workloads() {
            let is_instance = observed.shards.iter().any(|shard| shard.name_any() == child);
            let is_orchestrator = observed.all::<MultiOrch>().any(|orch| orch.name_any() == child);
            for (index, _) in self.pods[&child].iter().enumerate().filter(|(_, has_tls)| !**has_tls) {
                plain_pods.push(PlainPod {
                    name: format!("{child}-{index}"),
                    root: root.clone(),
                    is_instance,
                    is_orchestrator,
                });
            }
        }
        let recorded = self.state.as_ref().map(|state| state.stage);
        Facts { recorded, observed, held: self.children.clone(), plain_pods, ..Facts::default() }
    }

    fn pass(&mut self) {
        let mut children = resolve::children(&cluster(true));
        self.state = decide(&self.facts(), &mut children);
        for (before, after) in self.children.shards.iter().zip(&children.shards) {
            let gets_tls = is_plain(&before.spec.pods) && !is_plain(&after.spec.pods);
            assert!(gets_tls || before.spec == after.spec, "the instances would be replaced twice");
        }
        assert!(self.state.is_some() || self.members == [Serves::Tls; 3], "the status hides an open etcd");
        self.children = children;
    }

    /// Lets one pod of etcd or of another child follow its spec.
    fn step(&mut self, choice: usize) {
        let workloads = self.workloads();
        let Some((child, _, wanted)) = workloads.get(choice % (workloads.len() + 1)) else {
            let etcd = &self.children.topo_server.as_ref().unwrap().spec;
            let wanted = match (is_plain(&etcd.pods), etcd.accepts_plain_text) {
                (true, _) => Serves::Plain,
                (false, true) => Serves::Both,
                (false, false) => Serves::Tls,
            };
            return self
                .members
                .iter_mut()
                .filter(|member| **member != wanted)
                .take(1)
                .for_each(|it| *it = wanted);
        };
        let pods = self.pods.get_mut(child).unwrap();
        match pods.iter().zip(wanted).rposition(|(is, wanted)| is != wanted) {
            Some(last) => pods[last] = wanted[last],
            None => pods.clone_from(wanted),
        }
    }

    fn check(&self) {
        for has_tls in self.pods.values().flatten() {
            let deaf = if *has_tls { Serves::Plain } else { Serves::Tls };
            assert!(!self.members.contains(&deaf), "a pod does not reach etcd: {:?}", self.members);
        }
        for shard in &self.children.shards {
            let (root, instances) = (&shard.spec.global_topology.root_path, &self.pods[&shard.name_any()]);
            for orch in
                self.children.all::<MultiOrch>().filter(|it| it.spec.global_topology.root_path == *root)
            {
                let reaches_all = |has_tls: &bool| instances.iter().all(|instance| instance == has_tls);
                assert!(
                    self.pods[&orch.name_any()].iter().all(reaches_all),
                    "an orchestrator takes a pooler for dead"
                );
            }
            for cell in self.children.cells.iter().filter(|it| it.spec.global_topology.root_path == *root) {
                assert!(
                    instances[0] || self.pods[&cell.name_any()] == [false],
                    "a gateway has left its primary"
                );
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    /// Nothing but the status is carried from one pass to the next, so each pass is also one of a restarted operator.
    #[test]
    fn the_components_reach_each_other_in_each_stage(choices in prop::collection::vec(any::<(bool, usize)>(), 0..200)) {
        let mut world = World::plain();
        let mut stages = Vec::new();
        for (has_pass, choice) in choices.into_iter().chain((0..200).map(|choice| (choice % 4 == 0, choice))) {
            if has_pass {
                world.pass();
                stages.push(world.state.as_ref().map(|state| state.stage));
            }
            world.step(choice);
            world.check();
        }
        stages.dedup();
        prop_assert_eq!(stages, [Some(TlsStage::Etcd), Some(TlsStage::Instances), Some(TlsStage::Closing), None]);
        prop_assert_eq!(world.members, [Serves::Tls; 3]);
        prop_assert!(world.pods.values().all(|pods| !pods.is_empty() && !pods.contains(&false)));
    }
}

/// A world in which `is_reached` has just become true.
fn once(is_reached: impl Fn(&World) -> bool) -> World {
    let mut world = World::plain();
    for choice in 0..500 {
        world.pass();
        world.step(choice);
        if is_reached(&world) {
            return world;
        }
    }
    panic!("the world never gets there");
}

#[test]
fn a_single_member_of_etcd_restarts_only_while_all_shards_serve() {
    let world = once(|world| world.pods.values().all(|pods| !pods.is_empty() && !pods.contains(&false)));
    for (members, serving_writes, closes) in [
        (1, Truth::True, true),
        (1, Truth::Unknown, false),
        (1, Truth::False, false),
        (3, Truth::False, true),
    ] {
        let (mut facts, mut children) = (world.facts(), resolve::children(&cluster(true)));
        facts.observed.topo_server.as_mut().unwrap().spec.accepts_plain_text = true;
        facts.observed.shards[1].status.as_mut().unwrap().serving_writes = serving_writes;
        children.topo_server.as_mut().unwrap().spec.replicas = members;
        let state = decide(&facts, &mut children).unwrap();
        assert_eq!(!children.topo_server.unwrap().spec.accepts_plain_text, closes, "{:?}", state.message);
    }
}

#[test]
fn gateways_change_with_their_primary_while_a_standby_is_left() {
    let mut world = once(|world| world.children.shards.iter().all(|shard| !is_plain(&shard.spec.pods)));
    for shard in &world.children.shards {
        world.pods.insert(shard.name_any(), vec![true, false, true]);
    }
    world.pass();
    assert!(world.children.cells.iter().all(|cell| !is_plain(&cell.spec.pods)));
    assert!(world.children.all::<MultiOrch>().all(|orch| !orch.spec.has_pods()));
}

#[test]
fn a_shard_without_data_keeps_its_orchestrators_and_gets_other_changes() {
    let mut facts = once(|world| world.members == [Serves::Both; 3]).facts();
    facts.observed.shards[0].status = None;
    let mut children = resolve::children(&cluster(true));
    assert!(decide(&facts, &mut children).unwrap().message.unwrap().contains("once it has data"));
    let (orch, shard) = (&children.orch.as_ref().unwrap().spec, &children.shards[0].spec);
    assert!(orch.has_pods() && is_plain(&orch.pods) && is_plain(&shard.pods));
    assert_ne!(shard.pods, facts.held.shards[0].spec.pods);
    assert!(!children.unit_orchs[0].spec.has_pods());
}

#[test]
fn a_new_child_of_a_waiting_cluster_has_no_tls() {
    let mut facts = World::plain().facts();
    facts.observed.shards.pop();
    let mut children = facts.observed.clone();
    children.shards.extend(resolve::children(&cluster(true)).shards.pop());
    assert_eq!(decide(&facts, &mut children).unwrap().stage, TlsStage::Off);
    assert!(all(&children).all(is_plain) && children.shards[1].spec.global_topology.tls.is_none());
}

#[test]
fn nothing_gets_tls_beside_a_plain_child_that_a_person_manages() {
    let facts = Facts { unmanaged: Some(ChildKind::MultiShard), ..World::plain().facts() };
    let mut children = Children { shards: Vec::new(), ..resolve::children(&cluster(true)) };
    assert!(decide(&facts, &mut children).unwrap().message.unwrap().contains("manage spec.databases"));
    assert!(all(&children).all(is_plain) && !children.topo_server.unwrap().spec.accepts_plain_text);
}

#[test]
fn a_new_cluster_opens_the_volumes_of_a_plain_etcd() {
    let mut children = resolve::children(&cluster(true));
    let plain_volumes = vec![children.topo_server.as_ref().unwrap().name_any()];
    let state = decide(&Facts { plain_volumes, ..Facts::default() }, &mut children);
    assert_eq!(state.unwrap().stage, TlsStage::Closing);
    assert!(!all(&children).any(is_plain) && children.topo_server.unwrap().spec.accepts_plain_text);
}

#[test]
fn etcd_stays_open_for_another_cluster() {
    let facts = once(|world| world.pods.values().flatten().all(|has_tls| *has_tls)).facts();
    let mut children = resolve::children(&cluster(true));
    let state = decide(&Facts { neighbor: Some("ns/other".to_owned()), ..facts }, &mut children).unwrap();
    assert!(state.needs_person && state.message.unwrap().contains("ns/other"));
    assert!(children.topo_server.unwrap().spec.accepts_plain_text);
}

#[test]
fn the_source_of_an_import_keeps_its_orchestrators() {
    for (importer, words) in [(Some("copy".to_owned()), "MultiShard copy"), (None, "next window")] {
        let facts = Facts { importer, awaits_window: true, ..World::plain().facts() };
        let mut children = resolve::children(&cluster(true));
        let said = decide(&facts, &mut children).unwrap().message.unwrap();
        assert!(said.starts_with(AFTER_IMPORT) && said.contains(words), "{said}");
        assert!(all(&children).all(is_plain) && children.orch.unwrap().spec.has_pods());
    }
}
