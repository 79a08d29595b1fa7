//! The fields of a `MultiAdmin` that rules check.

use multigres_crds::v1alpha1::{MultiAdmin, MultiAdminSpec, TopologyReference};

use super::{ChildFields, ChildObject, ChildSpec, GLOBAL_TOPOLOGY};
use crate::document::path::Path;
use crate::engine::fields::{Visit, VisitPods, container};
use crate::engine::pods::pods;

impl ChildObject for MultiAdmin {
    fn as_spec(&self) -> ChildSpec<'_> {
        ChildSpec::MultiAdmin(&self.spec)
    }
}

impl ChildFields for MultiAdminSpec {
    fn topologies(&self) -> Vec<(&'static str, &TopologyReference)> {
        vec![(GLOBAL_TOPOLOGY, &self.global_topology)]
    }

    fn each_pods<'a>(&'a self, visit: VisitPods<'_, 'a>) {
        visit(&Path::new("spec"), pods!(self, &["multiadmin"]));
    }

    fn each_field(&self, visit: Visit<'_>) {
        container(&Path::new("spec"), Some(&self.image), Some(&self.resources), visit);
    }
}
