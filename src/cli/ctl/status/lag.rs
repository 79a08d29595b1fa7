//! Reads how far standbys are behind their primaries. The poolers of Multigres v0.1.0 do not report it, but PostgreSQL does.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::logins::SEARCH_PATH;

use crate::cli::ctl::session::Session;
use crate::cli::ctl::{kubectl, psql};

/// The address of each standby, and the bytes of the WAL that it has not applied yet.
const QUERY: &str = "select pg_catalog.host(client_addr), \
     greatest(pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_current_wal_lsn(), replay_lsn), 0)::pg_catalog.int8 \
     from pg_catalog.pg_stat_replication where replay_lsn is not null";
/// Longest time for an answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// Number of primaries that are asked at the same time.
const PARALLEL: usize = 8;

/// Bytes of the WAL that standbys have not applied yet, by pod. If a primary cannot be asked, `hidden` gets the reason.
pub async fn read(
    session: &Session,
    shards: &[MultiShard],
    pods: &[Pod],
    hidden: &mut Vec<String>,
) -> BTreeMap<String, u64> {
    let primary =
        |shard: &MultiShard| Some((shard.status.as_ref()?.primary.clone()?, shard.spec.database.clone()));
    let primaries: Vec<(String, String)> = shards.iter().filter_map(primary).collect();
    let answers = stream::iter(&primaries).map(|(pod, database)| ask(session, pod, database));
    let mut lags = BTreeMap::new();
    for answer in answers.buffered(PARALLEL).collect::<Vec<_>>().await {
        match answer {
            Ok(text) => lags.extend(by_pod(&text, pods)),
            Err(why) => hidden.push(format!("replication lag: {why}")),
        }
    }
    lags
}

/// The answer of a primary, or the reason why there is none.
async fn ask(session: &Session, pod: &str, database: &str) -> Result<String, String> {
    let mut psql = psql::in_pod(session, pod, database, &[]);
    psql.args(["--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--command"]);
    psql.arg(format!("set local search_path = {SEARCH_PATH}; {QUERY}"));
    kubectl::output(psql, ANSWER_TIMEOUT).await
}

/// The lags in an answer, by the pods that have the addresses.
fn by_pod(answer: &str, pods: &[Pod]) -> Vec<(String, u64)> {
    let lag = |line: &str| {
        let (address, bytes) = line.split_once('|')?;
        let address: IpAddr = address.parse().ok()?;
        let pod = pods.iter().find(|pod| addresses(pod).any(|own| own == address))?;
        Some((pod.name_any(), bytes.parse().ok()?))
    };
    answer.lines().filter_map(lag).collect()
}

fn addresses(pod: &Pod) -> impl Iterator<Item = IpAddr> {
    let addresses = pod.status.iter().flat_map(|status| status.pod_ips.iter().flatten());
    addresses.filter_map(|address| address.ip.parse().ok())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn lags_are_assigned_to_pods_by_ip_address() {
        let pod = |name: &str, addresses: &[&str]| -> Pod {
            let addresses: Vec<_> = addresses.iter().map(|ip| json!({ "ip": ip })).collect();
            serde_json::from_value(json!({ "metadata": { "name": name }, "status": { "podIPs": addresses } }))
                .unwrap()
        };
        let pods = [pod("a", &["10.0.0.1"]), pod("b", &["10.0.0.2", "fd00::2"]), pod("c", &["10.0.0.3"])];
        let answer = "10.0.0.3|0\nfd00:0::2|4096\n10.0.0.9|7\n|8\n";
        assert_eq!(by_pod(answer, &pods), [("c".to_owned(), 0), ("b".to_owned(), 4096)]);
    }
}
