//! Faults of the operator, and of its connection to the API server.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use strum::{IntoStaticStr, VariantArray};
use testbed::{Answer, Network, Proxy, Request};
use tokio::time::{sleep, timeout};

use super::objects::Requests;
use crate::installation::{Installation, NAMESPACE};

/// Time for which the network fails. It is too short for a loss of the leadership.
const OUTAGE: Duration = Duration::from_millis(700);
/// Longest wait for the next write before the operator is killed.
const WRITE: Duration = Duration::from_millis(1500);

/// A kind of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray, IntoStaticStr)]
pub enum Fault {
    KillBetweenWrites,
    Conflict,
    TooManyRequests,
    InternalError,
    GatewayTimeout,
    LostAnswer,
    SlowAnswer,
    CutConnections,
    DroppedWatches,
    ExpiredWatches,
    NetworkStalls,
    ConnectionsRefused,
}

/// The operator, and the proxy between it and the API server.
pub struct Operator {
    pub installation: Installation,
    pub proxy: Proxy,
    requests: Requests,
    injected: Mutex<Vec<(Fault, testbed::Fault)>>,
    /// Number of times that each earlier fault had an effect.
    applied: Mutex<Vec<(Fault, usize)>>,
}

impl Operator {
    /// Restarts the operator of an installation behind a proxy.
    pub async fn new(mut installation: Installation, requests: Requests) -> Self {
        installation.is_overloaded = true;
        installation.end_operator().await.unwrap();
        let proxy = Proxy::start(installation.operator_kubeconfig()).await.unwrap();
        installation.start_operator_with(proxy.kubeconfig()).await.unwrap();
        Self { installation, proxy, requests, injected: Mutex::default(), applied: Mutex::default() }
    }

    /// Starts a fault with a strength from 0 to 9. `next` is a user's edit at the same time, so that the operator
    /// has something to write.
    pub async fn fail(&self, fault: Fault, strength: usize, next: impl Future<Output = ()>) {
        let times = 1 + strength / 2;
        match fault {
            Fault::KillBetweenWrites => {
                let count = AtomicUsize::new(strength);
                // Let the requests for the Lease pass. Other tests cover the loss of leadership.
                let held = self.proxy.inject(Answer::Stall, move |request| {
                    is_work(request)
                        && count
                            .try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1))
                            .is_err()
                });
                next.await;
                // Only an operator that was about to write counts as killed between two writes.
                let was_writing = timeout(WRITE, held.hit(1)).await.is_ok();
                self.installation.stop_operator();
                self.applied.lock().unwrap().push((fault, usize::from(was_writing)));
                self.forget_faults();
                drop(held);
                self.start().await;
                return;
            }
            Fault::Conflict => self.inject(fault, times, Answer::Status(409), is_work),
            Fault::TooManyRequests => self.inject(fault, times, Answer::TooManyRequests(1), is_work),
            Fault::InternalError => self.inject(fault, times, Answer::Status(500), is_work),
            Fault::GatewayTimeout => self.inject(fault, times, Answer::Status(504), is_any_work),
            Fault::LostAnswer => self.inject(fault, times, Answer::Lose, is_work),
            Fault::SlowAnswer => self.inject(fault, times, Answer::Delay(OUTAGE), is_any_work),
            Fault::ExpiredWatches => {
                self.inject(fault, times, Answer::Status(410), Request::is_watch);
                self.proxy.drop_watches();
            }
            Fault::DroppedWatches => self.proxy.drop_watches(),
            Fault::CutConnections => self.proxy.cut(),
            Fault::NetworkStalls | Fault::ConnectionsRefused => {
                let stalls = fault == Fault::NetworkStalls;
                self.proxy.set(if stalls { Network::Stall } else { Network::Refuse });
                next.await;
                sleep(OUTAGE).await;
                self.proxy.set(Network::Pass);
                self.applied.lock().unwrap().push((fault, 1));
                return;
            }
        }
        next.await;
        if matches!(fault, Fault::DroppedWatches | Fault::CutConnections) {
            self.applied.lock().unwrap().push((fault, 1));
        }
    }

    fn inject(
        &self,
        fault: Fault,
        times: usize,
        answer: Answer,
        applies: impl Fn(&Request) -> bool + Send + Sync + 'static,
    ) {
        self.injected.lock().unwrap().push((fault, self.proxy.inject_times(times, answer, applies)));
    }

    /// Ends all faults.
    pub fn forget_faults(&self) {
        let hits = std::mem::take(&mut *self.injected.lock().unwrap())
            .into_iter()
            .map(|(fault, injected)| (fault, injected.hits()));
        self.applied.lock().unwrap().extend(hits);
    }

    /// Number of times that each fault had an effect since the last call.
    pub fn applied(&self) -> Vec<(Fault, usize)> {
        self.forget_faults();
        std::mem::take(&mut *self.applied.lock().unwrap())
    }

    /// Restarts the operator if it has lost its Lease, as the kubelet would. These tests cause that on a slow machine,
    /// because they overload the API server. Any other exit fails the test.
    pub async fn check(&self) {
        if self.installation.operator_has_lost_its_lease() {
            testbed::report("an operator has lost its Lease under a test's load, and is started again");
            self.installation.stop_operator();
            self.start().await;
        }
        self.installation.assert_no_exit();
    }

    /// Does `work`, and checks the operator in the meantime.
    pub async fn running<T>(&self, work: impl Future<Output = T>) -> T {
        let checked = async {
            loop {
                self.check().await;
                sleep(OUTAGE).await;
            }
        };
        tokio::select! {
            result = work => result,
            never = checked => never,
        }
    }

    async fn start(&self) {
        // The previous leader is dead. Without its Lease, the new one does not have to wait.
        let lease = format!("/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases/multigres-operator");
        self.requests.delete(&lease, "Background").await;
        self.installation.start_operator_with(self.proxy.kubeconfig()).await.unwrap();
    }
}

/// True for a write that is not about leader election.
fn is_work(request: &Request) -> bool {
    request.is_write() && request.resource() != "leases"
}

/// True for a write that is not about leader election, and for a read of a single object.
fn is_any_work(request: &Request) -> bool {
    request.resource() != "leases" && !request.is_watch()
}
