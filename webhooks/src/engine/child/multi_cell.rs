//! The fields of a `MultiCell` that rules check.

use multigres_crds::v1alpha1::{MultiCell, MultiCellSpec, TopologyReference, Unit};

use super::{ChildFields, ChildObject, ChildSpec, GLOBAL_TOPOLOGY, or_none};
use crate::document::path::Path;
use crate::engine::fields::{Field, Visit, VisitPods, container, gateway_service, gateway_tls, unit};
use crate::engine::pods::pods;
use crate::report::quote;

impl ChildObject for MultiCell {
    fn as_spec(&self) -> ChildSpec<'_> {
        ChildSpec::MultiCell(&self.spec)
    }
}

impl ChildFields for MultiCellSpec {
    fn topologies(&self) -> Vec<(&'static str, &TopologyReference)> {
        vec![(GLOBAL_TOPOLOGY, &self.global_topology), ("spec.topology", &self.topology)]
    }

    fn identity(&self) -> Vec<(&'static str, String)> {
        vec![("cell", quote(&self.cell)), ("unit", or_none(self.unit.as_ref()))]
    }

    fn unit(&self) -> Option<Unit> {
        self.unit.as_deref().cloned()
    }

    fn each_pods<'a>(&'a self, visit: VisitPods<'_, 'a>) {
        visit(&Path::new("spec"), pods!(self, &["multigateway"]));
    }

    fn each_field(&self, visit: Visit<'_>) {
        let path = Path::new("spec");
        visit(&path.field("cell"), Field::CellName(&self.cell));
        if let Some(cell) = &self.readers_cell {
            visit(&path.field("readersCell"), Field::CellName(cell));
        }
        unit(&path, self.unit.as_deref(), visit);
        let (path, gateway) = (path.field("multiGateway"), &self.multi_gateway);
        container(&path, Some(&gateway.image), Some(&gateway.resources), visit);
        gateway_service(&path.field("service"), &gateway.service, visit);
        gateway_tls(&path, gateway.tls.as_ref(), visit);
        if let Some(timeout) = &gateway.statement_timeout {
            visit(&path.field("statementTimeout"), Field::Timeout(timeout));
        }
    }
}
