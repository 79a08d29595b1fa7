//! A stream of admission reviews, as users cause them. If the API server gets no response, it refuses the change.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context;
use kube::Client;
use kube::api::{Api, PostParams};
use kube::core::DynamicObject;
use kube::discovery::ApiResource;
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_operator::api_error;
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::cluster::{INTERVAL, PATIENCE};
use crate::report::Report;

/// Pause between two reviews.
const PAUSE: Duration = Duration::from_millis(20);
/// Name of the reviewed cluster, which is never stored.
const NAME: &str = "reviewed";

/// Causes admission reviews until it is dropped.
pub struct Reviews {
    seen: Arc<Mutex<Seen>>,
    task: JoinHandle<()>,
}

/// Reviews that failed during some time.
pub struct Failures {
    /// Number of these reviews.
    pub count: usize,
    /// Time from the first to the last of them.
    pub lasted: Duration,
}

#[derive(Default)]
struct Seen {
    admitted: usize,
    failed: Vec<(Instant, String)>,
}

impl Reviews {
    /// Creates a cluster like that of a manifest again and again, as a dry run.
    pub fn start(client: Client, manifest: &str) -> anyhow::Result<Self> {
        let mut cluster: Value = serde_saphyr::from_str(manifest)?;
        cluster["metadata"] = json!({ "name": NAME });
        let cluster: DynamicObject = serde_json::from_value(cluster)?;
        let resource = ApiResource::erase::<MultigresCluster>(&());
        let clusters = Api::<DynamicObject>::namespaced_with(client, "default", &resource);
        let seen = Arc::new(Mutex::new(Seen::default()));
        let task = tokio::spawn(ask(clusters, cluster, Arc::clone(&seen)));
        Ok(Self { seen, task })
    }

    /// Returns the reviews that failed since the last call, and reports their number and duration.
    pub fn failed(&self, report: &Report, when: &str) -> Failures {
        let Seen { admitted, failed } = std::mem::take(&mut *lock(&self.seen));
        report.note(&format!("{when}: {admitted} reviews were answered, {} failed", failed.len()));
        let mut lasted = Duration::ZERO;
        if let (Some((first, error)), Some((last, _))) = (failed.first(), failed.last()) {
            lasted = *last - *first;
            report.note(&format!("reviews failed for {:.1} s; the first one: {error}", lasted.as_secs_f64()));
        }
        Failures { count: failed.len(), lasted }
    }

    /// Waits until this many more reviews were answered.
    pub async fn advance(&self, by: usize) -> anyhow::Result<()> {
        let until = lock(&self.seen).admitted + by;
        let answered = async {
            while lock(&self.seen).admitted < until {
                sleep(INTERVAL).await;
            }
        };
        timeout(PATIENCE, answered).await.with_context(|| format!("no {by} more reviews are answered"))
    }
}

impl Drop for Reviews {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn ask(clusters: Api<DynamicObject>, cluster: DynamicObject, seen: Arc<Mutex<Seen>>) {
    let dry_run = PostParams { dry_run: true, ..PostParams::default() };
    loop {
        match clusters.create(&dry_run, &cluster).await {
            Ok(_) => lock(&seen).admitted += 1,
            Err(error) => lock(&seen).failed.push((Instant::now(), api_error::message(&error))),
        }
        sleep(PAUSE).await;
    }
}

fn lock(seen: &Mutex<Seen>) -> MutexGuard<'_, Seen> {
    seen.lock().unwrap_or_else(PoisonError::into_inner)
}
