//! Reads the nodes and the persistent volumes. The operator also works without the permission to read them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use k8s_openapi::api::core::v1::{self, PersistentVolume, PersistentVolumeClaim, Pod};
use kube::api::{Api, ListParams};
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Client, ResourceExt};
use multigres_crds::kind::StoredObject;
use tokio::sync::{OnceCell, watch};
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::Context;
use crate::api_error;
use crate::controllers::runtime::intervals::FAST_POLL_INTERVAL;
use crate::nodes::{Node, homes};
use crate::observe::{ObjectKey, WATCH_SECONDS};

/// Longest time for which a pass waits for the first list.
const FIRST_LIST: Duration = Duration::from_secs(2);
/// Pause after a failed list.
const RETRY: Duration = Duration::from_secs(30);

/// None while they are unknown. The list is replaced only if it has changed.
pub type Nodes = Option<Arc<[Node]>>;

/// A watch of the nodes, which begins when a child first needs them.
pub struct NodeWatch {
    client: Client,
    running: OnceCell<(watch::Receiver<Nodes>, AbortOnDropHandle<()>)>,
}

impl NodeWatch {
    pub fn new(client: Client) -> Self {
        Self { client, running: OnceCell::new() }
    }
}

/// The nodes.
pub async fn list(cx: &Context) -> Nodes {
    let NodeWatch { client, running } = &cx.memory.nodes;
    let begin = || async {
        let (sender, mut receiver) = watch::channel(None);
        let task = AbortOnDropHandle::new(tokio::spawn(follow(Api::all(client.clone()), sender)));
        drop(timeout(FIRST_LIST, receiver.changed()).await);
        (receiver, task)
    };
    let (nodes, _) = running.get_or_init(begin).await;
    nodes.borrow().clone()
}

/// Publishes the nodes. After a failure, they are unknown until the next list, because a missing node counts as deleted.
async fn follow(api: Api<v1::Node>, published: watch::Sender<Nodes>) {
    loop {
        let mut events = watcher(api.clone(), watcher::Config::default().timeout(WATCH_SECONDS)).boxed();
        let mut nodes = BTreeMap::new();
        while let Some(Ok(event)) = events.next().await.map(|event| event.inspect_err(log_failure)) {
            let has_changed = match event {
                Event::Init => {
                    nodes.clear();
                    false
                }
                Event::InitApply(node) => {
                    nodes.insert(node.name_any(), Node::from(&node));
                    false
                }
                Event::InitDone => true,
                Event::Apply(node) => {
                    nodes.insert(node.name_any(), Node::from(&node)) != Some(Node::from(&node))
                }
                Event::Delete(node) => nodes.remove(&node.name_any()).is_some(),
            };
            if has_changed {
                published.send_replace(Some(nodes.values().cloned().collect()));
            }
        }
        let had_list = published.send_replace(None).is_some();
        sleep(if had_list { FAST_POLL_INTERVAL } else { RETRY }).await;
    }
}

fn log_failure(error: &watcher::Error) {
    tracing::debug!(error = api_error::watch_message(error), "cannot watch the nodes");
}

/// A claim. None if it cannot be read.
pub async fn claim(cx: &Context, namespace: &str, name: &str) -> Option<PersistentVolumeClaim> {
    or_log("a claim", Api::namespaced(cx.client.clone(), namespace).get(name).await)
}

/// The volume of a claim. None if it has none, or if that cannot be read.
pub async fn volume(cx: &Context, claim: &PersistentVolumeClaim) -> Option<PersistentVolume> {
    let name = claim.spec.as_ref()?.volume_name.as_ref()?;
    or_log("a persistent volume", Api::all(cx.client.clone()).get(name).await)
}

/// The volume of a bound claim.
pub struct Bound {
    pub volume: PersistentVolume,
    /// True if it belongs to a node.
    pub is_local: bool,
}

/// The readings of [`bound`] for a child, by the name of the claim, each with the uid of the claim.
pub type Volumes = BTreeMap<String, (String, Option<Arc<Bound>>)>;

/// The volume of a claim, which is read only once. None if it is not bound, or the operator may not read it.
pub async fn bound(child: &impl StoredObject, cx: &Context, name: &str) -> kube::Result<Option<Arc<Bound>>> {
    let (memory, namespace) = (&cx.memory.volumes, child.namespace_str());
    let seen = cx.objects.get(&ObjectKey::new("PersistentVolumeClaim", namespace, name));
    let Some(seen) = seen.filter(|seen| seen.claim.as_ref().is_some_and(|claim| claim.bound)) else {
        return Ok(None);
    };
    let known = memory.update(child.uid_str(), |known| known.get(name).cloned());
    if let Some((_, bound)) = known.filter(|(uid, _)| *uid == seen.uid) {
        return Ok(bound);
    }
    let claim: PersistentVolumeClaim = Api::namespaced(cx.client.clone(), namespace).get(name).await?;
    let Some(volume) = claim.spec.as_ref().and_then(|spec| spec.volume_name.as_ref()) else {
        return Ok(None);
    };
    let bound = match Api::<PersistentVolume>::all(cx.client.clone()).get(volume).await {
        Ok(volume) => {
            let is_local = homes(&claim, &volume).is_some();
            Some(Arc::new(Bound {
                volume: PersistentVolume { spec: volume.spec, ..Default::default() },
                is_local,
            }))
        }
        Err(kube::Error::Api(status)) if [403, 404].contains(&status.code) => None,
        Err(error) => return Err(error),
    };
    memory.update(child.uid_str(), |known| known.insert(name.to_owned(), (seen.uid, bound.clone())));
    Ok(bound)
}

/// The pods that use the resources of a node. Empty if the operator may list pods only in some namespaces.
pub async fn pods_on(cx: &Context, node: &str) -> Vec<Pod> {
    let fields = format!("spec.nodeName={node},status.phase!=Succeeded,status.phase!=Failed");
    let pods = Api::<Pod>::all(cx.client.clone()).list(&ListParams::default().fields(&fields)).await;
    pods.map_or_default(|pods| pods.items)
}

fn or_log<T>(what: &str, result: kube::Result<T>) -> Option<T> {
    result.inspect_err(|error| tracing::debug!(error = api_error::message(error), "cannot read {what}")).ok()
}
