//! Tests that an engine ends when one of its tasks ends, and on request.

use kube::client::Body;
use tokio::time::{Instant, sleep};

use super::server::Server;
use super::{PATIENCE, cluster, dependencies, eventually, run_engine};
use crate::components::Mode;
use crate::controllers::engine::*;

/// An engine with an API server that never answers.
fn engine() -> Engine {
    let silent = tower::service_fn(|_: axum::http::Request<Body>| {
        std::future::pending::<Result<axum::http::Response<Body>, kube::Error>>()
    });
    Engine::new(&Scope::All, dependencies(Client::new(silent, "default"), Components::new(Mode::Absent)))
}

#[tokio::test(start_paused = true)]
async fn a_watch_that_panics_or_ends_stops_the_engine() {
    let endless = || async { std::future::pending::<()>().await };
    let panics = || async { panic!("as a watch might") };
    let ends = || async {};
    let outcomes = [("", 0), ("a watch", 1), ("a watch ended", 2)];
    for leads in [false, true] {
        for (said, task) in outcomes {
            let engine = engine();
            match task {
                0 => engine.watches.spawn(endless()),
                1 => engine.watches.spawn(panics()),
                _ => engine.watches.spawn(ends()),
            }
            let (elected, finish) = (CancellationToken::new(), CancellationToken::new());
            if leads {
                elected.cancel();
            }
            let run = timeout(Duration::from_mins(10), engine.run(elected, finish)).await;
            match run {
                Ok(result) => assert_eq!(result.unwrap_err().to_string(), said, "leads: {leads}"),
                Err(_) => assert_eq!(said, "", "leads: {leads}: it goes on"),
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_engine_ends_at_a_shutdown() {
    for leads in [false, true] {
        let (elected, finish) = (CancellationToken::new(), CancellationToken::new());
        if leads {
            elected.cancel();
        }
        let run = tokio::spawn(engine().run(elected, finish.clone()));
        sleep(Duration::from_secs(1)).await;
        assert!(!run.is_finished());
        finish.cancel();
        run.await.unwrap().unwrap();
    }
}

/// Admission still answers after the controllers have ended.
#[tokio::test]
async fn caches_are_kept_up_to_date_until_they_are_dropped() {
    let server = Server::default();
    let engine = Engine::new(&Scope::All, dependencies(server.client(), Components::new(Mode::Absent)));
    let (running, ended) = oneshot::channel::<()>();
    engine.watches.spawn(async move {
        std::future::pending::<()>().await;
        drop(running);
    });
    let caches = engine.caches();
    run_engine(engine, std::future::ready(())).await;
    server.create("multigresclusters", cluster("late"));
    eventually("the cluster is in the cache", || !caches.stores.clusters.state().is_empty()).await;
    drop(caches);
    timeout(PATIENCE, ended).await.expect("the task still runs").unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn the_engine_waits_for_rewinds_and_controllers_until_a_timeout() {
    const SECOND: Duration = Duration::from_secs(1);
    for (rewind, work, expected) in [
        (5 * SECOND, Duration::ZERO, 5),
        (100 * SECOND, Duration::ZERO, 1 + REWIND_TIMEOUT.as_secs()),
        (100 * SECOND, 10 * SECOND, 1 + REWIND_TIMEOUT.as_secs()),
        (5 * SECOND, 10 * SECOND, 1 + 10),
    ] {
        let (mut engine, started) = (engine(), Instant::now());
        let finish_work = move |lifecycle: Lifecycle, _: Contexts| {
            let work = async move {
                lifecycle.shutdown.cancelled().await;
                sleep(work).await;
                Ok(())
            };
            work.boxed()
        };
        engine.controllers.push(Box::new(finish_work));
        let context = engine.contexts.shards.clone();
        context.memory.tasks.spawn(sleep(rewind));
        let (elected, finish) = (CancellationToken::new(), CancellationToken::new());
        elected.cancel();
        let run = tokio::spawn(engine.run(elected, finish.clone()));
        sleep(SECOND).await;
        finish.cancel();
        run.await.unwrap().unwrap();
        assert_eq!(started.elapsed().as_secs(), expected);
        assert!(context.memory.tasks.is_closed());
    }
}
