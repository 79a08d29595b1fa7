//! Pure questions about nodes: which of them could take a pod, and which volumes are lost with theirs.
//!
//! A volume is lost only if it belongs to one node, and that node stays deleted or out of service.

pub mod room;
pub mod spread;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{
    self, Container, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, PersistentVolume,
    PersistentVolumeClaim, PodSpec, ResourceRequirements, Taint, Toleration,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::ResourceExt;
use multigres_crds::quantity;

const HOSTNAME: &str = "kubernetes.io/hostname";
/// The taint of a node that is shut down. People set it, and so do cloud providers for a machine that is only stopped.
const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";
/// Annotation of a claim with the node for which its volume was provisioned.
const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

type Amounts = BTreeMap<String, Quantity>;

/// The parts of a Node that decide where pods can run.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// Name of the Node.
    pub name: String,
    labels: BTreeMap<String, String>,
    taints: Vec<Taint>,
    allocatable: Amounts,
    is_ready: bool,
    is_cordoned: bool,
}

impl From<&v1::Node> for Node {
    fn from(node: &v1::Node) -> Self {
        let (spec, status) = (node.spec.as_ref(), node.status.as_ref());
        let mut conditions = status.iter().flat_map(|status| status.conditions.iter().flatten());
        Self {
            name: node.name_any(),
            labels: node.labels().clone(),
            taints: spec.and_then(|spec| spec.taints.clone()).unwrap_or_default(),
            allocatable: status.and_then(|status| status.allocatable.clone()).unwrap_or_default(),
            is_ready: conditions.any(|one| one.type_ == "Ready" && one.status == "True"),
            is_cordoned: spec.is_some_and(|spec| spec.unschedulable == Some(true)),
        }
    }
}

impl Node {
    /// True if it takes new pods.
    pub fn is_open(&self) -> bool {
        self.is_ready && !self.is_cordoned
    }

    /// True if it is open, and the pod's selector, node affinity and tolerations allow it.
    pub fn admits(&self, pod: &PodSpec) -> bool {
        let affinity = pod.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
        let required =
            affinity.and_then(|it| it.required_during_scheduling_ignored_during_execution.as_ref());
        let is_tolerated = |taint: &Taint| pod.tolerations.iter().flatten().any(|one| tolerates(one, taint));
        self.is_open()
            && pod.node_selector.iter().flatten().all(|(key, value)| self.labels.get(key) == Some(value))
            && required.is_none_or(|selector| self.matches(selector))
            && self.taints.iter().all(|taint| taint.effect == "PreferNoSchedule" || is_tolerated(taint))
    }

    /// True if its pods can use a volume.
    pub fn reaches(&self, volume: &PersistentVolume) -> bool {
        affinity(volume).is_none_or(|selector| self.matches(selector))
    }

    /// True if the requests of a pod fit beside those of the `others`.
    pub fn has_room(&self, pod: &PodSpec, others: &[PodSpec]) -> bool {
        let fits = |resource: &str, needed: i128| {
            self.allocatable.get(resource).is_none_or(|offered| needed <= nanos(offered))
        };
        let all = || others.iter().chain([pod]);
        fits("pods", all().map(|_| 1_000_000_000).sum())
            && ["cpu", "memory"].iter().all(|name| fits(name, all().map(|pod| requested(pod, name)).sum()))
    }

    /// True if it runs, and has this volume.
    pub fn serves(&self, volume: &PersistentVolume) -> bool {
        self.is_ready && self.reaches(volume)
    }

    fn is_out_of_service(&self) -> bool {
        !self.is_ready && self.taints.iter().any(|taint| taint.key == OUT_OF_SERVICE)
    }

    fn matches(&self, selector: &NodeSelector) -> bool {
        selector.node_selector_terms.iter().any(|term| {
            term.match_expressions.iter().flatten().all(|it| is_met(it, self.labels.get(&it.key)))
                && term.match_fields.iter().flatten().all(|it| is_met(it, Some(&self.name)))
        })
    }
}

/// The node that has taken the volume of a claim with it, because it was deleted or is out of service. A volume of a zone
/// is never lost, even if that zone has no node.
pub fn lost_node(claim: &PersistentVolumeClaim, volume: &PersistentVolume, nodes: &[Node]) -> Option<String> {
    let homes = homes(claim, volume)?;
    // A node that has just registered may lack the label of its storage driver.
    let has_it = |node: &Node| node.reaches(volume) || homes.contains(&node.name);
    let is_lost = !nodes.is_empty() && nodes.iter().all(|node| node.is_out_of_service() || !has_it(node));
    homes.first().filter(|_| is_lost).cloned()
}

/// The nodes that have the volume of a claim, if it is a local one.
pub fn homes(claim: &PersistentVolumeClaim, volume: &PersistentVolume) -> Option<Vec<String>> {
    let terms = affinity(volume)?.node_selector_terms.iter();
    Some(terms.map(|term| named_nodes(term, claim)).collect::<Option<Vec<_>>>()?.concat())
}

/// The nodes to which a term is limited by their names. Storage drivers have labels of their own for these.
fn named_nodes(term: &NodeSelectorTerm, claim: &PersistentVolumeClaim) -> Option<Vec<String>> {
    let selected = claim.annotations().get(SELECTED_NODE);
    let names = |it: &&NodeSelectorRequirement| {
        let is_selected = selected.is_some_and(|node| it.values.iter().flatten().eq([node]));
        it.operator == "In" && ([HOSTNAME, "metadata.name"].contains(&it.key.as_str()) || is_selected)
    };
    term.match_expressions.iter().chain(&term.match_fields).flatten().find(names)?.values.clone()
}

fn affinity(volume: &PersistentVolume) -> Option<&NodeSelector> {
    volume.spec.as_ref()?.node_affinity.as_ref()?.required.as_ref()
}

fn is_met(requirement: &NodeSelectorRequirement, value: Option<&String>) -> bool {
    let values = requirement.values.as_deref().unwrap_or_default();
    let number = |text: Option<&String>| text?.parse::<i64>().ok();
    let numbers = number(value).zip(number(values.first()));
    match requirement.operator.as_str() {
        "In" => value.is_some_and(|value| values.contains(value)),
        "NotIn" => value.is_none_or(|value| !values.contains(value)),
        "Exists" => value.is_some(),
        "DoesNotExist" => value.is_none(),
        "Gt" => numbers.is_some_and(|(is, bound)| is > bound),
        "Lt" => numbers.is_some_and(|(is, bound)| is < bound),
        _ => false,
    }
}

fn tolerates(toleration: &Toleration, taint: &Taint) -> bool {
    let allows =
        |own: &Option<String>, is: &str| own.as_deref().is_none_or(|own| own.is_empty() || own == is);
    allows(&toleration.key, &taint.key)
        && allows(&toleration.effect, &taint.effect)
        && (toleration.operator.as_deref() == Some("Exists")
            || toleration.value.as_deref().unwrap_or_default() == taint.value.as_deref().unwrap_or_default())
}

fn requested(pod: &PodSpec, resource: &str) -> i128 {
    amount(pod, resource, |resources| resources.requests.as_ref())
}

/// The request or the limit of a pod. Sidecars run beside its containers, and other init containers before them.
fn amount(pod: &PodSpec, resource: &str, kind: fn(&ResourceRequirements) -> Option<&Amounts>) -> i128 {
    let of = |container: &Container| {
        container.resources.as_ref().and_then(|it| kind(it)?.get(resource)).map_or(0, nanos)
    };
    let first = || pod.init_containers.iter().flatten();
    let sidecars = first().filter(|container| container.restart_policy.is_some());
    first().map(of).fold(pod.containers.iter().chain(sidecars).map(of).sum(), i128::max)
}

fn nanos(amount: &Quantity) -> i128 {
    quantity::parse(&amount.0).map_or(0, |value| value.0)
}
