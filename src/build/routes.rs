//! The Services through which direct clients reach the primary and the standbys of a shard.

use k8s_openapi::api::core::v1::Service;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels::{self, Labels};
use multigres_crds::v1alpha1::MultiShard;

use super::Manifest;
use super::object::{POD_NAME, exposed, metadata, service, service_port, with_not_ready_pods};
use super::ports::POSTGRES;

/// Stands for the pod while the Service of the primary leads to none. The name of an instance ends with a number.
pub const NO_POD: &str = "none";

/// The Service of the primary. It selects a name, so that one write moves it, and it never leads to two pods. It ignores
/// readiness, which follows a promotion only after seconds, and also depends on the exporter.
pub fn primary(shard: &MultiShard, pod: Option<&str>) -> Manifest {
    let pod = pod.unwrap_or(NO_POD);
    let mut service = with_not_ready_pods(selecting(shard, shard.spec.names().primary(), POD_NAME, pod));
    service.metadata.labels.get_or_insert_default().insert(labels::PRIMARY.to_owned(), pod.to_owned());
    Manifest::new(&exposed(service, &shard.spec.primary_service.clone().unwrap_or_default().exposure()))
}

/// The Service of the standbys.
pub fn standbys(shard: &MultiShard) -> Manifest {
    Manifest::new(&selecting(shard, shard.spec.names().standbys(), labels::SERVES_READS, "true"))
}

/// The Services that lead the names of the first data version's voters to those of this one. Clients have them in `uri_direct`.
pub fn first_names(shard: &MultiShard) -> impl Iterator<Item = Manifest> {
    let names = shard.spec.names();
    shard.spec.voting_pools().flat_map(move |pool| {
        (0..pool.replicas).map(move |ordinal| {
            let [name, pod] = [names.first(), names]
                .map(|of| multigres_crds::names::instance(&of.pool(&pool.name), ordinal));
            Manifest::new(&with_not_ready_pods(selecting(shard, name, POD_NAME, &pod)))
        })
    })
}

/// Lets a manifest select no pod, if it is that of a Service.
pub fn lead_nowhere(manifest: &mut Manifest) {
    if manifest.resource.kind == "Service" {
        manifest.select(labels::COMPONENT, NO_POD);
    }
}

/// A Service for the instances that have a label.
fn selecting(shard: &MultiShard, name: String, key: &str, value: &str) -> Service {
    let labels = Labels::of_shard(&shard.spec.names());
    let metadata = metadata(name, shard.namespace_str(), labels.object(), &shard.spec.pods.object_labels);
    service(metadata, labels.with(key, value).selector(), vec![service_port("postgres", POSTGRES, POSTGRES)])
}
