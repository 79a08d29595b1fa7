//! Direct access: clients connect to PostgreSQL itself, with the certificate of the gateways if these have one.

use k8s_openapi::api::core::v1::{Probe, Volume, VolumeMount};
use kube::ResourceExt;
use multigres_crds::names;
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec};

use super::container::with_script_before;
use super::ports::POSTGRES;
use super::volume;

const CERTIFICATE: &str = "tls";
const CERTIFICATE_PATH: &str = "/etc/multigres/tls";
/// Makes PostgreSQL load a renewed certificate.
const RELOAD: &str = include_str!("direct/reload.sh");
/// Part of the script that starts PostgreSQL. These are no parameters, because older pods read those too, and would
/// not start without the files. Other pods must use TLS, as at a gateway; standbys do whenever it is offered. The
/// exporter connects from the same pod, without it.
const START: &str = r#"if [ "$1" = start ] && [ -f /etc/multigres/tls/tls.key ]; then
    sed 's/^host /hostssl /' "$directory/pg_hba_template.conf" >/data/pg_hba_tls.conf
    printf 'host all all %s scram-sha-256\n' 127.0.0.1/32 ::1/128 >>/data/pg_hba_tls.conf
    set -- "$@" -o "-c ssl=on -c ssl_cert_file=/etc/multigres/tls/tls.crt -c ssl_key_file=/etc/multigres/tls/tls.key" \
        -o "-c hba_file=/data/pg_hba_tls.conf"
fi
"#;

/// `host:port` of all instances that can be the primary, separated by commas. None without direct access.
pub fn hosts(shard: &MultiShard) -> Option<String> {
    shard.spec.direct_access.as_ref()?;
    let mut hosts = voters(shard);
    // The handover of a primary that leaves may wait for hours.
    let primary =
        shard.status.as_ref().and_then(|status| status.primary.as_ref()).map(|pod| host(shard, pod));
    hosts.extend(primary.filter(|primary| !hosts.contains(primary)));
    Some(hosts.iter().map(|host| format!("{host}:{POSTGRES}")).collect::<Vec<_>>().join(","))
}

/// Host names of the instances that the spec lets vote.
pub fn voters(shard: &MultiShard) -> Vec<String> {
    let voters = shard.spec.voting_pools().flat_map(|pool| {
        let set = shard.spec.names().pool(&pool.name);
        (0..pool.replicas).map(move |at| host(shard, &names::instance(&set, at)))
    });
    voters.collect()
}

fn host(shard: &MultiShard, pod: &str) -> String {
    format!("{pod}.{}.svc", shard.namespace().unwrap_or_default())
}

/// The volume with the certificate.
pub fn volume(shard: &MultiShardSpec) -> Option<Volume> {
    Some(volume::secret(CERTIFICATE, &shard.certificate()?.name))
}

/// Its mount in the container of PostgreSQL.
pub fn mount(shard: &MultiShardSpec) -> Option<VolumeMount> {
    shard.certificate().map(|_| volume::mount_read_only(CERTIFICATE, CERTIFICATE_PATH))
}

/// Extends the script that runs in place of `pg_ctl`.
pub fn with_tls(pg_ctl: &str) -> String {
    pg_ctl.replace("exec pg_ctl", &format!("{START}exec pg_ctl"))
}

/// Extends a probe, so that it also loads a renewed certificate. No pod needs a restart for this.
pub fn reloading(probe: Probe) -> Probe {
    with_script_before(probe, "reload-tls", RELOAD, &[CERTIFICATE_PATH, "/data/certificate-version"])
}
