//! Direct access: clients connect to PostgreSQL itself, which has the user's certificate or one of the operator.

use k8s_openapi::api::core::v1::{Volume, VolumeMount};
use multigres_certs::{Peers, Timing};
use multigres_crds::names;
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec};

use crate::build::ports::POSTGRES;
use crate::build::{Environment, volume};

const CERTIFICATE: &str = "tls";
/// Name of the operator's certificate and of its files. `tls.crt` and `tls.key` of its Secret are the authority.
const ISSUED: &str = "postgresql";

/// `host:port` of all instances that can be the primary, separated by commas. None without direct access.
pub fn hosts(shard: &MultiShard) -> Option<String> {
    let mut hosts = shard.spec.has_direct_access().then(|| named(shard, shard.spec.names().first()))?;
    // The handover of a primary that leaves may wait for hours.
    let primary = shard.status.as_ref().and_then(|status| status.primary.as_ref()).map(|pod| shard.host(pod));
    hosts.extend(primary.filter(|primary| !voters(shard).contains(primary)));
    Some(hosts.iter().map(|host| format!("{host}:{POSTGRES}")).collect::<Vec<_>>().join(","))
}

/// Host names of the instances that the spec lets vote.
pub fn voters(shard: &MultiShard) -> Vec<String> {
    named(shard, shard.spec.names())
}

fn named(shard: &MultiShard, names: names::Shard<'_>) -> Vec<String> {
    let voters = shard.spec.voting_pools().flat_map(|pool| {
        let set = names.pool(&pool.name);
        (0..pool.replicas).map(move |at| shard.host(&names::instance(&set, at)))
    });
    voters.collect()
}

/// The instances of a shard, for which the operator issues a certificate. Clients may have a copy of its authority that
/// nothing updates, so that one lasts ten times as long as others.
pub fn peers(shard: &MultiShard, environment: &Environment) -> Peers {
    let (names, any) = (shard.spec.names(), shard.host("*"));
    let dns_names =
        vec![format!("{any}.{}", environment.cluster_domain), any, names.primary(), names.standbys()];
    let timing = Timing { authority: environment.certificates.authority * 10, ..environment.certificates };
    Peers { name: ISSUED, file: ISSUED, dns_names, timing }
}

/// The directory with the certificate, if PostgreSQL has one. It tells the agent if clients must use TLS.
fn certificate_path(shard: &MultiShardSpec) -> Option<&'static str> {
    let of_user = shard.certificate().map(|_| "/etc/multigres/tls");
    of_user.or(shard.is_direct().then_some("/etc/multigres/issued-tls"))
}

/// The volume with the certificate, without the private key of the operator's authority.
pub fn volume(shard: &MultiShardSpec) -> Option<Volume> {
    if shard.has_issued_certificate() {
        let keys = ["crt", "key"].map(|ending| format!("{ISSUED}.{ending}"));
        return Some(volume::secret_keys(CERTIFICATE, shard.names().server_tls(), &keys));
    }
    Some(volume::secret(CERTIFICATE, &shard.certificate()?.name))
}

/// Its mount in the container of PostgreSQL.
pub fn mount(shard: &MultiShardSpec) -> Option<VolumeMount> {
    certificate_path(shard).map(|path| volume::mount_read_only(CERTIFICATE, path))
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, SystemTime};

    use multigres_certs::SecretData;

    use super::*;

    #[test]
    fn the_authority_of_clients_outlasts_years_of_renewals() {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        let shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
        let (peers, now) = (peers(&shard, &Environment::default()), SystemTime::now());
        let first = peers.renew(&SecretData::new(), now).unwrap().unwrap();
        assert_eq!(peers.renew(&first, now).unwrap(), None);
        let later = peers.renew(&first, now + Duration::from_hours(5 * 365 * 24)).unwrap().unwrap();
        assert_eq!(later["ca.crt"], first["ca.crt"]);
        assert_ne!(later["postgresql.crt"], first["postgresql.crt"]);
    }
}
