//! The period in which a replica leads, measured by its own monotonic clock.

use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::times::DEADLINE;

/// Controls the fence of a leader, which closes when this is dropped.
#[derive(Debug)]
pub(super) struct Tenure(watch::Sender<Option<Instant>>);

impl Tenure {
    pub(super) fn none() -> Self {
        Self(watch::Sender::new(None))
    }

    /// Extends leadership after a successful write of the Lease. `begun` is the start of the request. Other replicas
    /// count from a later time, when they see the change.
    pub(super) fn renewed(&self, begun: Instant) {
        self.0.send_replace(Some(begun + DEADLINE));
    }

    /// The time at which leadership ends without another renewal. None if this replica does not lead.
    pub(super) fn until(&self) -> Option<Instant> {
        *self.0.borrow()
    }

    /// Ends leadership.
    pub(super) fn end(&self) {
        self.0.send_replace(None);
    }

    pub(super) fn fence(&self) -> Fence {
        Fence(self.0.subscribe())
    }
}

/// Shows writers if this replica leads. It closes at the right time even if everything else hangs.
#[derive(Clone, Debug)]
pub struct Fence(watch::Receiver<Option<Instant>>);

impl Fence {
    /// True if this replica leads now.
    pub fn is_open(&self) -> bool {
        self.0.has_changed().is_ok() && self.0.borrow().is_some_and(|until| Instant::now() < until)
    }

    /// Waits until this replica leads. Never returns if it can no longer lead.
    pub async fn opened(mut self) {
        while !self.is_open() {
            if self.0.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Waits until this replica no longer leads.
    pub async fn closed(mut self) {
        loop {
            let until = *self.0.borrow_and_update();
            let Some(until) = until.filter(|until| Instant::now() < *until) else { return };
            tokio::select! {
                () = sleep_until(until) => {}
                changed = self.0.changed() => if changed.is_err() { return },
            }
        }
    }
}

/// Opens and closes a fence in the tests of other modules.
#[cfg(test)]
pub(crate) struct FenceGate(Tenure);

#[cfg(test)]
impl FenceGate {
    pub(crate) fn open(&self) {
        self.0.renewed(Instant::now());
    }

    pub(crate) fn close(&self) {
        self.0.end();
    }
}

#[cfg(test)]
impl Fence {
    pub(crate) fn for_tests() -> (Self, FenceGate) {
        let tenure = Tenure::none();
        (tenure.fence(), FenceGate(tenure))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_fence_closes_after_the_deadline() {
        let tenure = Tenure::none();
        let fence = tenure.fence();
        assert!(!fence.is_open());
        assert!(fence.clone().opened().now_or_never().is_none());
        let begun = Instant::now();
        tenure.renewed(begun);
        fence.clone().opened().await;
        advance(DEADLINE / 2).await;
        assert!(fence.is_open());
        fence.clone().closed().await;
        assert_eq!(begun.elapsed(), DEADLINE);
        assert!(!fence.is_open());
    }

    #[tokio::test(start_paused = true)]
    async fn a_renewal_keeps_the_fence_open_until_the_end_of_the_tenure() {
        let tenure = Tenure::none();
        let begun = Instant::now();
        tenure.renewed(begun);
        let closed = tenure.fence().closed();
        tokio::pin!(closed);
        advance(DEADLINE * 9 / 10).await;
        tenure.renewed(Instant::now());
        advance(DEADLINE * 9 / 10).await;
        assert!(closed.as_mut().now_or_never().is_none());
        tenure.end();
        closed.await;
        assert_eq!(begun.elapsed(), DEADLINE * 9 / 10 * 2);
    }

    #[tokio::test]
    async fn dropping_the_tenure_closes_the_fence() {
        let tenure = Tenure::none();
        tenure.renewed(Instant::now());
        let fence = tenure.fence();
        assert!(fence.is_open());
        drop(tenure);
        assert!(!fence.is_open());
        fence.closed().await;
    }
}
