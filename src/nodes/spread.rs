//! Tells which voters share a node, and keeps a move that has failed from being repeated.
//!
//! A pod is moved at most once for each free node, because the scheduler has the last word.

use std::collections::BTreeMap;

use super::Node;

/// The node of each voter, by the name of its pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layout(pub BTreeMap<String, String>);

impl Layout {
    /// The voters on a node.
    pub fn on<'a>(&'a self, node: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(_, own)| *own == node).map(|(pod, _)| pod.as_str())
    }

    /// A node with more voters than may be missing.
    pub fn critical(&self, spare: usize) -> Option<&str> {
        self.0.values().map(String::as_str).find(|node| self.on(node).count() > spare)
    }

    /// The open nodes that have at least two voters less than the node of a pod.
    pub fn better<'a>(&'a self, pod: &str, nodes: &'a [Node]) -> impl Iterator<Item = &'a Node> {
        let own = self.0.get(pod).map_or(0, |node| self.on(node).count());
        nodes.iter().filter(move |node| node.is_open() && self.on(&node.name).count() + 2 <= own)
    }
}

/// The nodes for which a pod was moved, each with its number of voters at that time. The scheduler has the last word, and
/// knows more reasons against a node than the operator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tried(BTreeMap<String, usize>);

impl Tried {
    /// Remembers that a pod has left for one of these nodes.
    pub fn note<'a>(&mut self, layout: &Layout, targets: impl IntoIterator<Item = &'a String>) {
        self.0.extend(targets.into_iter().map(|node| (node.clone(), layout.on(node).count())));
    }

    /// Forgets all nodes once one of them has got a voter, and each node that is drained, down or gone.
    pub fn update(&mut self, layout: &Layout, nodes: &[Node]) {
        let has_worked = self.0.iter().any(|(node, before)| layout.on(node).count() > *before);
        self.0.retain(|name, _| !has_worked && nodes.iter().any(|node| node.name == *name && node.is_open()));
    }

    /// True if a move to a node has not worked.
    pub fn contains(&self, node: &str) -> bool {
        self.0.contains_key(node)
    }
}
