//! Tests the order in which leadership and its work end, in virtual time and with a real engine whose watch fails.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use super::*;
use crate::server::Readiness;

/// A Lease without other candidates, and a log of events in their order.
#[derive(Clone, Default)]
struct World {
    lease: Arc<Mutex<Option<Lease>>>,
    journal: Arc<Mutex<Vec<&'static str>>>,
}

impl World {
    fn record(&self, what: &'static str) {
        self.journal.lock().unwrap().push(what);
    }

    fn journal(&self) -> Vec<&'static str> {
        self.journal.lock().unwrap().clone()
    }

    fn holder(&self) -> Option<String> {
        self.lease.lock().unwrap().clone()?.spec?.holder_identity
    }

    fn set_holder(&self, holder: &str) {
        self.lease.lock().unwrap().as_mut().unwrap().spec.as_mut().unwrap().holder_identity =
            Some(holder.to_owned());
    }
}

#[expect(clippy::unused_async_trait_impl, reason = "like a request, a call has no effect until it is polled")]
impl LeaseStore for World {
    async fn read(&self) -> kube::Result<Option<Lease>> {
        Ok(self.lease.lock().unwrap().clone())
    }

    async fn create(&self, lease: &Lease) -> kube::Result<Lease> {
        self.replace(lease).await
    }

    async fn replace(&self, lease: &Lease) -> kube::Result<Lease> {
        *self.lease.lock().unwrap() = Some(lease.clone());
        if self.holder().is_none() {
            self.record("released");
        }
        Ok(lease.clone())
    }
}

/// Logs when it is dropped, as by a task that ends or is aborted.
struct Ends(World);

impl Drop for Ends {
    fn drop(&mut self) {
        self.0.record("work ended");
    }
}

/// A task that takes some time to finish.
fn tasks(world: &World, finishing: Duration) -> LeaderTasks {
    let world = world.clone();
    let part = move |elected: CancellationToken, finish: CancellationToken| async move {
        let ends = Ends(world);
        tokio::select! {
            () = elected.cancelled() => {}
            () = finish.cancelled() => return Ok(()),
        }
        finish.cancelled().await;
        sleep(finishing).await;
        ends.0.record("finished");
        Ok(())
    };
    LeaderTasks::start([part])
}

struct Run {
    world: World,
    readiness: Readiness,
    shutdown: CancellationToken,
    end: tokio::task::JoinHandle<anyhow::Result<()>>,
}

impl Run {
    async fn start(world: &World, tasks: LeaderTasks) -> Self {
        let (readiness, shutdown) = (Readiness::default(), CancellationToken::new());
        let election = Election::new(world.clone(), "me".to_owned());
        let end = tokio::spawn(lead(election, tasks, readiness.gate("lease"), shutdown.clone()));
        sleep(Duration::from_secs(1)).await;
        Self { world: world.clone(), readiness, shutdown, end }
    }
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_releases_the_lease_after_the_work_has_finished() {
    let world = World::default();
    let run = Run::start(&world, tasks(&world, FINISH * 9 / 10)).await;
    assert_eq!(run.world.holder().as_deref(), Some("me"));
    let before = world.lease.lock().unwrap().clone();
    run.shutdown.cancel();
    sleep(FINISH / 2).await;
    assert_eq!(world.holder().as_deref(), Some("me"));
    assert_ne!(world.lease.lock().unwrap().clone(), before, "it is not renewed");
    run.end.await.unwrap().unwrap();
    assert_eq!(world.journal(), ["finished", "work ended", "released"]);
}

#[tokio::test(start_paused = true)]
async fn the_lease_is_not_released_if_the_work_does_not_finish() {
    let world = World::default();
    let run = Run::start(&world, tasks(&world, FINISH * 2)).await;
    let begun = Instant::now();
    run.shutdown.cancel();
    let error = run.end.await.unwrap().unwrap_err();
    assert!(error.to_string().contains("did not finish"), "{error:#}");
    assert!(begun.elapsed() <= FINISH + ABORT);
    assert_eq!(world.journal(), ["work ended"]);
    assert_eq!(world.holder().as_deref(), Some("me"));
}

#[tokio::test(start_paused = true)]
async fn a_stolen_lease_ends_the_work_at_once() {
    for shuts_down in [false, true] {
        let world = World::default();
        let run = Run::start(&world, tasks(&world, FINISH)).await;
        if shuts_down {
            run.shutdown.cancel();
        }
        world.set_holder("thief");
        let begun = Instant::now();
        let error = run.end.await.unwrap().unwrap_err();
        assert!(error.to_string().contains("thief"), "{error:#}");
        assert!(begun.elapsed() < Duration::from_secs(5), "{:?}", begun.elapsed());
        assert_eq!(world.journal(), ["work ended"]);
        assert_eq!(run.readiness.closed(), ["lease"]);
    }
}

/// A candidate that should stop does not wait for its election.
#[tokio::test(start_paused = true)]
async fn a_candidate_ends_at_a_shutdown() {
    let world = World::default();
    let leader = Run::start(&world, tasks(&world, Duration::ZERO)).await;
    world.set_holder("another");
    leader.end.await.unwrap().unwrap_err();
    let candidate = Run::start(&world, tasks(&world, Duration::ZERO)).await;
    assert!(candidate.readiness.closed().is_empty());
    candidate.shutdown.cancel();
    candidate.end.await.unwrap().unwrap();
    assert_eq!(world.holder().as_deref(), Some("another"));
}

#[tokio::test(start_paused = true)]
async fn a_panic_in_any_task_ends_the_process() {
    for leads in [false, true] {
        let (world, cue) = (World::default(), Arc::new(Notify::new()));
        let run = Run::start(&world, tasks(&world, Duration::ZERO)).await;
        if leads {
            run.shutdown.cancel();
            run.end.await.unwrap().unwrap();
        } else {
            world.set_holder("another");
            run.end.await.unwrap().unwrap_err();
        }
        let part = |_: CancellationToken, _: CancellationToken| {
            let cue = cue.clone();
            async move {
                cue.notified().await;
                panic!("as a watch might")
            }
        };
        let run = Run::start(&world, LeaderTasks::start([part])).await;
        assert_eq!(world.holder().as_deref() == Some("me"), leads);
        assert!(run.readiness.closed().is_empty());
        cue.notify_one();
        let error = run.end.await.unwrap().unwrap_err();
        assert!(format!("{error:#}").contains("panicked"), "{error:#}");
        assert_eq!(run.readiness.closed(), ["lease"]);
        assert!(!world.journal().ends_with(&["released"]) || leads, "{:?}", world.journal());
    }
}
