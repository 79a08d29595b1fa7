//! Reads the objects of clusters that the user may read.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Event, Pod};
use kube::ResourceExt;
use kube::api::{ListParams, ObjectMeta};
use kube::core::ObjectList;
use multigres_crds::labels;
use multigres_crds::v1alpha1::{MultiShard, MultigresCluster};

use super::{lag, moves};
use crate::cli::ctl::session::{Session, failed, with_role};

/// A cluster and what belongs to it.
#[derive(Clone, Debug)]
pub struct Objects {
    /// The cluster.
    pub cluster: MultigresCluster,
    /// Its shards.
    pub shards: Vec<MultiShard>,
    /// Its pods. None if the user may not see them.
    pub pods: Option<Vec<Pod>>,
    /// Bytes of the WAL that standbys have not applied yet, by pod.
    pub lags: BTreeMap<String, u64>,
    /// Events about changes of primaries.
    pub moves: Vec<Event>,
    /// Reasons why something is not shown.
    pub hidden: Vec<String>,
}

/// Reads one cluster, or all clusters of the session. Permission to read clusters is enough: other objects that
/// the user may not read are left out.
pub async fn read(session: &Session, name: Option<&str>) -> anyhow::Result<Vec<Objects>> {
    let clusters = match name {
        Some(name) => vec![session.cluster(name).await?],
        None => session.api::<MultigresCluster>().list(&ListParams::default()).await.map_err(failed)?.items,
    };
    let selector =
        name.map_or_else(|| labels::CLUSTER.to_owned(), |name| format!("{}={name}", labels::CLUSTER));
    let (all, labeled) = (ListParams::default(), ListParams::default().labels(&selector));
    let about_shards = ListParams::default().fields("involvedObject.kind=MultiShard");
    let (shards, pods, events) = (session.api::<MultiShard>(), session.api::<Pod>(), session.api::<Event>());
    let (shards, pods, events) =
        tokio::join!(shards.list(&all), pods.list(&labeled), events.list(&about_shards));
    let mut hidden = Vec::new();
    let shards = permitted(shards, &mut hidden)?.unwrap_or_default();
    let pods = permitted(pods, &mut hidden)?;
    let lags = match (&clusters[..], &pods) {
        ([cluster], Some(pods)) if !session.spans_namespaces() => {
            let is_of = |shard: &&MultiShard| Some(&shard.spec.cluster) == cluster.metadata.name.as_ref();
            let shards: Vec<MultiShard> = shards.iter().filter(is_of).cloned().collect();
            lag::read(session, &shards, pods, &mut hidden).await
        }
        _ => BTreeMap::new(),
    };
    let mut moves = permitted(events, &mut hidden)?.unwrap_or_default();
    moves.retain(moves::is_about_primary);
    let objects = |cluster: MultigresCluster| {
        let name = cluster.metadata.name.as_deref();
        let is_near = |other: &ObjectMeta| other.namespace == cluster.metadata.namespace;
        let is_of =
            |shard: &&MultiShard| is_near(&shard.metadata) && Some(shard.spec.cluster.as_str()) == name;
        let has_label = |pod: &&Pod| {
            is_near(&pod.metadata) && pod.labels().get(labels::CLUSTER).map(String::as_str) == name
        };
        Objects {
            shards: shards.iter().filter(is_of).cloned().collect(),
            pods: pods.as_ref().map(|pods| pods.iter().filter(has_label).cloned().collect()),
            lags: lags.clone(),
            moves: moves.clone(),
            hidden: hidden.clone(),
            cluster,
        }
    };
    Ok(clusters.into_iter().map(objects).collect())
}

/// The objects, or None and the reason in `hidden` if the user may not see them.
fn permitted<K: Clone>(
    listed: kube::Result<ObjectList<K>>,
    hidden: &mut Vec<String>,
) -> anyhow::Result<Option<Vec<K>>> {
    match listed {
        Ok(list) => Ok(Some(list.items)),
        Err(kube::Error::Api(status)) if status.is_forbidden() => {
            hidden.push(with_role(&status.message));
            Ok(None)
        }
        Err(error) => Err(failed(error)),
    }
}
