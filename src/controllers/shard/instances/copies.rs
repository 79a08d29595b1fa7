//! Reads the progress of pods that copy a backup. Nothing in them answers yet, so it comes from their logs.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{Api, LogParams};
use multigres_agent::reports::Progress;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{CopyProgress, MultiShard};
use multigres_planner::shard::Work;
use tokio::time::timeout;

use crate::controllers::shard::Context;
use crate::controllers::shard::restore::job_message;
use crate::observe::{COPY_DATA, ObjectKey, Observed};
use crate::status::progress;

/// Shortest time between two readings.
const INTERVAL: Duration = Duration::from_secs(5);
/// Longest wait for a log. A kubelet that is down must not delay the shard.
const BOUND: Duration = Duration::from_secs(2);

/// The progress of each pod that has printed any lately. None if no pod may copy.
pub async fn observe(
    shard: &MultiShard,
    cx: &Context,
    pods: &[(ObjectKey, Observed)],
    is_restoring: bool,
) -> Option<BTreeMap<String, CopyProgress>> {
    let instances = pods.iter().filter(|(_, pod)| pod.instance.as_ref().is_some_and(|pod| pod.is_copying));
    let mut containers: Vec<_> = instances.map(|(key, _)| (key.name.to_string(), COPY_DATA)).collect();
    let (now, last) = (cx.clock.moment(), cx.memory.with(shard, |known| known.instances.copies.take()));
    if containers.is_empty() && !is_restoring {
        return None;
    }
    // Most pods have their data, and are done before the first reading.
    let (mut at, mut copies) = last.unwrap_or((now, BTreeMap::new()));
    if now.since(at) >= INTERVAL {
        if is_restoring {
            let pods = job_message::pods(cx, shard.namespace_str(), &shard.spec.names().restore()).await;
            containers.extend(pods.first().map(|newest| (newest.name_any(), "data")));
        }
        let api: Api<Pod> = Api::namespaced(cx.client.clone(), shard.namespace_str());
        let readings: Vec<_> =
            containers.into_iter().map(|(pod, container)| read(&api, cx, pod, container)).collect();
        (at, copies) = (now, join_all(readings).await.into_iter().flatten().collect());
    }
    cx.memory.with(shard, |known| {
        known.instances.copies = Some((at, copies.clone()));
        for (pod, copy) in pods.iter().filter_map(|(key, pod)| Some((pod, copies.get(&*key.name)?))) {
            known.planner.note_work(&pod.uid, Work::Measured { step: 0, mark: copy.bytes }, at);
        }
    });
    Some(copies)
}

async fn read(api: &Api<Pod>, cx: &Context, pod: String, container: &str) -> Option<(String, CopyProgress)> {
    let recent = LogParams {
        container: Some(container.to_owned()),
        since_seconds: Some(20),
        tail_lines: Some(20),
        limit_bytes: Some(1 << 16),
        ..LogParams::default()
    };
    let log = timeout(BOUND, api.logs(&pod, &recent)).await.ok()?.ok()?;
    Some((pod, progress::at(Progress::last(&log)?, cx.clock.now())))
}
