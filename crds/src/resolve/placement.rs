//! Resolves on which nodes the pods of a component may run.

use super::pools::PoolSource;
use crate::v1alpha1::{MultigresClusterSpec, Placement};

/// The placement of a pool, which inherits absent settings from its cell.
pub fn pool_placement(spec: &MultigresClusterSpec, pool: &PoolSource<'_>) -> Option<Box<Placement>> {
    let cell = spec.cells.templates.iter().find(|cell| cell.name == pool.cell);
    placement(pool.fields.placement, cell.and_then(|cell| cell.spec.placement.as_deref()))
}

/// The placement of a component, which inherits absent settings from its cell.
pub fn placement(own: Option<&Placement>, cell: Option<&Placement>) -> Option<Box<Placement>> {
    let (Some(own), Some(cell)) = (own, cell) else { return own.or(cell).cloned().map(Box::new) };
    Some(Box::new(Placement {
        zone: own.zone.clone().or_else(|| cell.zone.clone()),
        node_selector: if own.node_selector.is_empty() { &cell.node_selector } else { &own.node_selector }
            .clone(),
        tolerations: if own.tolerations.is_empty() { &cell.tolerations } else { &own.tolerations }.clone(),
        affinity: own.affinity.clone().or_else(|| cell.affinity.clone()),
        priority_class_name: own.priority_class_name.clone().or_else(|| cell.priority_class_name.clone()),
    }))
}
