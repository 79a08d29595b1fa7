//! The fields of a `MultiOrch` that rules check.

use std::collections::BTreeSet;

use multigres_crds::v1alpha1::{MultiOrch, MultiOrchSpec, TopologyReference, Unit};

use super::{ChildFields, ChildObject, ChildSpec, GLOBAL_TOPOLOGY, or_none};
use crate::document::path::Path;
use crate::engine::fields::{Field, Visit, VisitPods, container, placement, unit};
use crate::engine::pods::Pods;

impl ChildObject for MultiOrch {
    fn as_spec(&self) -> ChildSpec<'_> {
        ChildSpec::MultiOrch(&self.spec)
    }
}

impl ChildFields for MultiOrchSpec {
    fn topologies(&self) -> Vec<(&'static str, &TopologyReference)> {
        vec![(GLOBAL_TOPOLOGY, &self.global_topology)]
    }

    fn identity(&self) -> Vec<(&'static str, String)> {
        vec![("unit", or_none(self.unit.as_ref()))]
    }

    fn unit(&self) -> Option<Unit> {
        self.unit.as_deref().cloned()
    }

    fn used_cells(&self) -> BTreeSet<&str> {
        self.cells.iter().map(|cell| cell.name.as_str()).collect()
    }

    fn each_pods<'a>(&'a self, visit: VisitPods<'_, 'a>) {
        let pods = Pods {
            // Each cell has its own placement.
            placement: None,
            labels: &self.pod_labels,
            annotations: &self.pod_annotations,
            service_account: self.service_account_name.as_ref(),
            containers: &["multiorch"],
        };
        visit(&Path::new("spec"), pods);
    }

    fn each_field(&self, visit: Visit<'_>) {
        let path = Path::new("spec");
        container(&path, Some(&self.image), Some(&self.resources), visit);
        unit(&path, self.unit.as_deref(), visit);
        let list = path.field("cells");
        for (index, cell) in self.cells.iter().enumerate() {
            let path = list.item(index, &cell.name);
            visit(&path.field("name"), Field::CellName(&cell.name));
            placement(&path, cell.placement.as_deref(), visit);
        }
        let list = path.field("databases");
        for (index, name) in self.databases.iter().enumerate() {
            visit(&list.item(index, name), Field::DatabaseName(name));
        }
    }
}
