//! Requirements of etcd, and of an external topology.

use k8s_openapi::api::core::v1::ConfigMap;
use multigres_crds::v1alpha1::{ExternalTopoServer, StringMap};
use multigres_planner::etcd::{INITIAL_CLUSTER, INITIAL_CLUSTER_STATE};

use super::*;

const SETTINGS: &str = "example-multigres-cluster-etcd-settings";

/// The container of the sample's etcd, and the data of its ConfigMap.
fn etcd_with_settings() -> (Container, StringMap) {
    let manifests = rendered(&sample());
    let maps: Vec<ConfigMap> = all("ConfigMap", &manifests);
    let map = maps.into_iter().find(|map| map.metadata.name.as_deref() == Some(SETTINGS)).unwrap();
    let mut containers = pods(&manifests).into_iter().flat_map(|pod| pod.containers);
    (containers.find(|container| container.name == "etcd").unwrap(), map.data.unwrap())
}

#[test]
fn etcd_members_find_each_other_by_dns_name() {
    let (etcd, settings) = &etcd_with_settings();
    let member = |pod: &str| {
        format!("https://{pod}.example-multigres-cluster-etcd-peer.multigres.svc.cluster.local:2380")
    };
    let members: Vec<String> = (0..3)
        .map(|ordinal| format!("example-multigres-cluster-etcd-{ordinal}"))
        .map(|pod| format!("{pod}={}", member(&pod)))
        .collect();
    assert_eq!(settings[INITIAL_CLUSTER], members.join(","));
    // etcd compares its own entry with this character by character.
    assert_eq!(arg(etcd, "initial-advertise-peer-urls"), Some(member("$(POD_NAME)").as_str()));
    let data = arg(etcd, "data-dir").unwrap();
    assert!(data.strip_prefix(mount_path(etcd, "data").unwrap()).is_some_and(|rest| rest.len() > 1));
}

/// As an argument, this setting would apply to every start. An etcd without data could then join under an id whose
/// votes it has forgotten.
#[test]
fn a_config_map_controls_whether_etcd_may_start_without_data() {
    let (etcd, settings) = etcd_with_settings();
    assert_eq!(settings[INITIAL_CLUSTER_STATE], "new");
    for (flag, variable) in
        [("initial-cluster", INITIAL_CLUSTER), ("initial-cluster-state", INITIAL_CLUSTER_STATE)]
    {
        assert_eq!(arg(&etcd, flag), None, "an argument overrides the variable");
        let variable = etcd.env.iter().flatten().find(|env| env.name == variable).unwrap();
        let key = variable.value_from.as_ref().unwrap().config_map_key_ref.as_ref().unwrap();
        assert_eq!((key.name.as_str(), key.key.as_str()), (SETTINGS, variable.name.as_str()));
    }
    assert_eq!(etcd.termination_message_policy.as_deref(), Some("FallbackToLogsOnError"));
}

#[test]
fn the_quota_of_etcd_is_half_of_its_volume() {
    let quota = |storage: &str| {
        let mut cluster = sample();
        let etcd = cluster.spec.global_topo_server.managed_spec.as_mut().unwrap();
        let mut claim = multigres_crds::resolve::default_values::etcd_volume();
        claim.resources.requests.storage = Some(storage.into());
        etcd.data_volume_claim_template = Some(claim);
        let mut maps: Vec<ConfigMap> = all("ConfigMap", &rendered(&cluster));
        let quota = |map: &mut ConfigMap| map.data.take()?.remove("ETCD_QUOTA_BACKEND_BYTES");
        maps.iter_mut().find_map(quota).unwrap()
    };
    for (storage, expected) in
        [("1Gi", "536870912"), ("10G", "5000000000"), ("100Gi", "8589934592"), ("much", "0")]
    {
        assert_eq!(quota(storage), expected, "{storage}");
    }
}

#[test]
fn releasing_the_topology_server_restarts_no_other_pod() {
    let cluster = sample();
    let mut released = cluster.clone();
    released.spec.global_topo_server.managed = Some(false);
    released.spec.global_topo_server.external = Some(ExternalTopoServer {
        address: Some("example-multigres-cluster-etcd-client.multigres.svc.cluster.local:2379".to_owned()),
        tls: None,
    });
    let is_etcd = |manifest: &Manifest| manifest.name.contains("-etcd");
    let mut before = rendered(&cluster);
    before.retain(|manifest| !is_etcd(manifest));
    let after = rendered(&released);
    assert!(!after.iter().any(is_etcd));
    assert_eq!(yaml(&before), yaml(&after));
}
