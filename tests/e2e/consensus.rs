//! Roles from the poolers' own status, read through the admin server. The status of the cluster is compared with
//! them.

use kube::Client;
use kube::api::{GetParams, Request};
use serde_json::Value;

use crate::cluster::{Cluster, Manifest};

/// The newest rule that a pooler knows.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Consensus {
    /// Term and subterm of the rule.
    pub number: (i64, i64),
    /// The pod that leads.
    pub leader: Option<String>,
    /// Number of instances in the leader's cohort, including the leader.
    pub members: usize,
}

impl Consensus {
    /// Asks every pooler of the database. Poolers that do not answer are omitted.
    pub async fn ask(cluster: &Cluster) -> anyhow::Result<Self> {
        Self::of_database(cluster.client(), &cluster.manifest).await
    }

    /// Asks every pooler of a database that has no client.
    pub async fn of_database(client: &Client, manifest: &Manifest) -> anyhow::Result<Self> {
        let mut answer = admin(client, manifest, "poolers").await?;
        let mut poolers = answer["poolers"].as_array_mut().map_or_default(std::mem::take);
        poolers.retain(|pooler| pooler["shard_key"]["database"] == manifest.database);
        let mut newest = Self::default();
        for pooler in &poolers {
            let id = &pooler["id"];
            let (cell, name) =
                (id["cell"].as_str().unwrap_or_default(), id["name"].as_str().unwrap_or_default());
            let status = admin(client, manifest, &format!("poolers/{cell}/{name}/status")).await;
            let Ok(status) = status else { continue };
            let known = Self::of(&status["consensus_status"]["current_position"]["rule"], &poolers);
            if known.number > newest.number {
                newest = known;
            }
        }
        Ok(newest)
    }

    fn of(rule: &Value, poolers: &[Value]) -> Self {
        let number = |key: &str| rule["rule_number"][key].as_str().and_then(|number| number.parse().ok());
        let leader = poolers.iter().find(|pooler| pooler["id"] == rule["leader_id"]);
        let pod = |pooler: &Value| pooler["hostname"].as_str()?.split('.').next().map(str::to_owned);
        Self {
            number: (number("coordinator_term").unwrap_or(0), number("leader_subterm").unwrap_or(0)),
            leader: leader.and_then(pod),
            members: rule["cohort_members"].as_array().map_or(0, Vec::len),
        }
    }
}

/// Response of the admin server for a path.
pub async fn admin_response(cluster: &Cluster, path: &str) -> anyhow::Result<Value> {
    admin(cluster.client(), &cluster.manifest, path).await
}

async fn admin(client: &Client, manifest: &Manifest, path: &str) -> anyhow::Result<Value> {
    let (namespace, name) = (manifest.namespace, manifest.cluster);
    let service = format!("/api/v1/namespaces/{namespace}/services/{name}-admin:http/proxy/api/v1");
    let (parent, last) = match path.rsplit_once('/') {
        Some((between, last)) => (format!("{service}/{between}"), last),
        None => (service, path),
    };
    Ok(client.request(Request::new(parent).get(last, &GetParams::default())?).await?)
}
