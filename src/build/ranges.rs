//! Address ranges in the form that every version of Kubernetes accepts: `10.0.0.0/8` for `10.1.2.3/8`.

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use multigres_crds::range::{ANNOTATION, Range};
use multigres_crds::v1alpha1::GatewayService;

/// The settings of a Service with corrected ranges, in the field and in the annotation.
pub fn service(wanted: &GatewayService) -> GatewayService {
    let mut service = wanted.clone();
    service.load_balancer_source_ranges.iter_mut().for_each(correct);
    if let Some(list) = service.annotations.get_mut(ANNOTATION) {
        let mut ranges: Vec<String> = list.split(',').map(str::to_owned).collect();
        ranges.iter_mut().for_each(correct);
        *list = ranges.join(",");
    }
    service
}

/// The peers of a NetworkPolicy with corrected ranges.
pub fn peers(wanted: &[NetworkPolicyPeer]) -> Vec<NetworkPolicyPeer> {
    let mut peers = wanted.to_vec();
    for block in peers.iter_mut().filter_map(|peer| peer.ip_block.as_mut()) {
        correct(&mut block.cidr);
        block.except.iter_mut().flatten().for_each(correct);
    }
    peers
}

/// Keeps any other text as it is, so that existing objects do not change.
fn correct(text: &mut String) {
    if let Some(range) = Range::corrected(text) {
        *text = range.to_string();
    }
}
