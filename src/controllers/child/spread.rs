//! Reports voters that share a node, and finds one that could move. The scheduler only prefers to spread pods, and never
//! moves one, so a drain of all nodes leaves the last one empty.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{DEPENDS_ON_ONE_NODE, StringMap, condition};
use multigres_planner::{Moment, Reason};

use super::{Child, Context, nodes, pods, window};
use crate::controllers::runtime::intervals::RESYNC_INTERVAL;
use crate::nodes::Node;
use crate::nodes::spread::{Layout, Tried};
use crate::status::ConditionState;
use crate::status::obstacle::{claims_of, shares_a_node};

/// Time after which a search is repeated if no watch reports the end of its hindrance.
const INTERVAL: Duration = Duration::from_mins(1);
/// Largest number of nodes whose pods are counted in one search.
pub const MEASURED_NODES: usize = 20;

/// The voters of a child.
pub struct Voters<'a> {
    /// Labels of their pods.
    pub selector: StringMap,
    /// Their nodes. It lacks no voter.
    pub layout: Layout,
    /// Number of voters that may be missing.
    pub spare: usize,
    /// The voter that is not moved.
    pub leader: Option<&'a str>,
}

/// The result of [`survey`].
#[derive(Debug, Default)]
pub struct Spread {
    /// Present while the quorum depends on one node.
    pub condition: Option<ConditionState>,
    pub next: Option<Move>,
}

/// A voter that shares its node, and fits on another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    pub pod: String,
    pub uid: String,
    targets: Vec<String>,
    from: Layout,
}

/// The reason why no voter moves. Later variants tell more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Hindrance {
    Unknown,
    TwoVoters,
    NoNode,
    Volume,
    Room,
    Tried,
}

/// The state about the moves of a child.
#[derive(Clone, Default)]
pub struct Memory {
    /// None until the first search.
    tried: Option<Tried>,
    searched: Option<Search>,
}

/// The last search for a move. It holds until a voter or a node changes, or until it expires.
#[derive(Clone)]
struct Search {
    question: Question,
    nodes: Arc<[Node]>,
    result: Result<Move, Hindrance>,
    expires: Moment,
}

/// The pods that could move, each with the better nodes.
type Question = BTreeMap<String, Vec<String>>;

/// Checks how the voters of a child are spread.
pub async fn survey<K: Child>(child: &K, cx: &Context, voters: &Voters<'_>) -> Spread {
    if voters.layout.critical(1).is_none() {
        cx.memory.moves.remove(child.uid_str());
        return Spread::default();
    }
    let next = next_move(child, cx, voters).await;
    let condition = voters.layout.critical(voters.spare).map(|node| {
        let pods = voters.layout.on(node).collect::<Vec<_>>().join(", ");
        let remedy = match &next {
            Ok(_) if child.paused() => "The operator moves one of them after the pause",
            Ok(_) if window::closed_until(child, cx).is_some() => {
                "The operator moves one of them in the next window"
            }
            Ok(_) => "The operator moves one of them once all are healthy",
            Err(Hindrance::Unknown) => {
                "The operator moves none, because it cannot read the nodes or the volumes"
            }
            Err(Hindrance::TwoVoters) => "Add a third voter, because a move would pause writes",
            Err(Hindrance::NoNode) => "Add or uncordon a node that the placement allows",
            Err(Hindrance::Volume) => "Their volumes cannot move; see docs/nodes.md",
            Err(Hindrance::Room) => "Make room on another node, or add one",
            Err(Hindrance::Tried) => {
                "The scheduler has not chosen a free node for the moved pod; see docs/nodes.md"
            }
        };
        let reason = if next == Err(Hindrance::Tried) { Reason::MoveFailed } else { Reason::SharedNode };
        let message = format!("Pods {pods} share node {node}, so no quorum is left without it. {remedy}.");
        ConditionState::new(DEPENDS_ON_ONE_NODE, true, reason, message)
    });
    Spread { condition, next: next.ok() }
}

/// The stored condition, while the nodes of some voters are unknown.
pub fn unchanged<K: Child>(child: &K, cx: &Context) -> Spread {
    // The pod that could move may be replaced meanwhile.
    if let Some(known) = cx.memory.moves.lock().get_mut(child.uid_str()) {
        known.searched = None;
    }
    let kept = condition(child.conditions(), DEPENDS_ON_ONE_NODE).and_then(|said| {
        Some(ConditionState::new(DEPENDS_ON_ONE_NODE, true, said.reason.parse().ok()?, &said.message))
    });
    Spread { condition: kept, next: None }
}

impl Move {
    /// Remembers that the pod was evicted.
    pub fn note<K: Child>(&self, child: &K, cx: &Context) {
        cx.memory.moves.update(child.uid_str(), |known| {
            known.tried.get_or_insert_default().note(&self.from, &self.targets);
            known.searched = None;
        });
    }

    /// The reason for the eviction.
    pub fn why(&self) -> String {
        let own = self.from.0.get(&self.pod).map_or("", String::as_str);
        format!("it shares node {own} with another voter, and fits on node {}", self.targets.join(" or "))
    }
}

async fn next_move<K: Child>(child: &K, cx: &Context, voters: &Voters<'_>) -> Result<Move, Hindrance> {
    if voters.layout.0.len() < 3 {
        return Err(Hindrance::TwoVoters);
    }
    let (nodes, layout) = (nodes::list(cx).await.ok_or(Hindrance::Unknown)?, &voters.layout);
    let names = |pod: &String| layout.better(pod, &nodes).map(|node| node.name.clone()).collect();
    let others = layout.0.keys().filter(|pod| voters.leader != Some(pod));
    let mut question: Question = others.map(|pod| (pod.clone(), names(pod))).collect();
    question.retain(|_, nodes| !nodes.is_empty());
    let (uid, now) = (child.uid_str(), cx.clock.moment());
    let (tried, searched) = cx.memory.moves.update(uid, |known| {
        let tried = known.tried.get_or_insert_with(|| recorded(child, layout, &question));
        tried.update(layout, &nodes);
        (tried.clone(), known.searched.clone())
    });
    if question.is_empty() {
        return Err(Hindrance::NoNode);
    }
    let holds =
        |last: &Search| now < last.expires && last.question == question && Arc::ptr_eq(&last.nodes, &nodes);
    if let Some(last) = searched.filter(holds) {
        return last.result;
    }
    let mut result = Err(Hindrance::Unknown);
    let pods = pods::list(cx, child.namespace_str(), voters.selector.clone()).await.unwrap_or_default();
    for pod in pods.iter().rev().filter(|pod| question.contains_key(&pod.name_any())) {
        let Err(before) = result else { break };
        result = move_of(cx, pod, layout, &nodes, &tried).await.map_err(|hindrance| hindrance.max(before));
    }
    let is_unwatched = matches!(result, Err(Hindrance::Unknown | Hindrance::Room));
    let expires = Moment(now.0 + if is_unwatched { INTERVAL } else { RESYNC_INTERVAL });
    let search = Search { question, nodes, result: result.clone(), expires };
    cx.memory.moves.update(uid, |known| known.searched = Some(search));
    result
}

/// The nodes that an earlier process has tried, so that a restart repeats no move.
fn recorded<K: Child>(child: &K, layout: &Layout, question: &Question) -> Tried {
    let mut tried = Tried::default();
    let said = condition(child.conditions(), DEPENDS_ON_ONE_NODE);
    if said.is_some_and(|said| said.reason == Reason::MoveFailed.as_str()) {
        tried.note(layout, question.values().flatten());
    }
    tried
}

async fn move_of(
    cx: &Context,
    pod: &Pod,
    layout: &Layout,
    nodes: &[Node],
    tried: &Tried,
) -> Result<Move, Hindrance> {
    let (name, namespace) = (pod.name_any(), pod.namespace().unwrap_or_default());
    let (spec, uid) = pod.spec.as_ref().zip(pod.uid()).ok_or(Hindrance::Unknown)?;
    let mut targets: Vec<&Node> = layout.better(&name, nodes).filter(|node| node.admits(spec)).collect();
    let any_or = |targets: &[&Node], hindrance| if targets.is_empty() { Err(hindrance) } else { Ok(()) };
    any_or(&targets, Hindrance::NoNode)?;
    for claim in claims_of(pod) {
        let claim = nodes::claim(cx, &namespace, claim).await.ok_or(Hindrance::Unknown)?;
        let volume = nodes::volume(cx, &claim).await.ok_or(Hindrance::Unknown)?;
        targets.retain(|node| node.reaches(&volume) && !shares_a_node(pod));
    }
    any_or(&targets, Hindrance::Volume)?;
    targets.retain(|node| !tried.contains(&node.name));
    any_or(&targets, Hindrance::Tried)?;
    for (full, node) in targets.iter().enumerate() {
        let others = async {
            Vec::from_iter(nodes::pods_on(cx, &node.name).await.into_iter().filter_map(|pod| pod.spec))
        };
        if full >= MEASURED_NODES || node.has_room(spec, &others.await) {
            // The scheduler may choose any of the remaining nodes.
            let targets = targets[full..].iter().map(|node| node.name.clone()).collect();
            return Ok(Move { pod: name, uid, targets, from: layout.clone() });
        }
    }
    Err(Hindrance::Room)
}
