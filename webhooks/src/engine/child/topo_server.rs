//! The fields of a `TopoServer` that rules check.

use multigres_crds::v1alpha1::{TopoServer, TopoServerSpec, TopologyReference};

use super::{ChildFields, ChildObject, ChildSpec, or_none};
use crate::document::path::Path;
use crate::engine::fields::{Field, Visit, VisitPods, claim, container};
use crate::engine::pods::pods;

impl ChildObject for TopoServer {
    fn as_spec(&self) -> ChildSpec<'_> {
        ChildSpec::TopoServer(&self.spec)
    }
}

impl ChildFields for TopoServerSpec {
    fn topologies(&self) -> Vec<(&'static str, &TopologyReference)> {
        Vec::new()
    }

    fn identity(&self) -> Vec<(&'static str, String)> {
        vec![("cell", or_none(self.cell.as_ref()))]
    }

    fn each_pods<'a>(&'a self, visit: VisitPods<'_, 'a>) {
        visit(&Path::new("spec"), pods!(self, &["etcd"]));
    }

    fn each_field(&self, visit: Visit<'_>) {
        let path = Path::new("spec");
        if let Some(cell) = &self.cell {
            visit(&path.field("cell"), Field::CellName(cell));
        }
        container(&path, Some(&self.image), Some(&self.resources), visit);
        claim(&path, Some(&self.data_volume_claim_template), visit);
    }
}
