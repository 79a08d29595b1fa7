//! Leader election with a Lease. All replicas answer admission; only the leader reconciles.
//!
//! A write succeeds only if the Lease has not changed since it was read, so two replicas cannot both succeed. A
//! leader stops writing [`DEADLINE`] after the start of its last successful renewal. Others take over [`DURATION`]
//! after they saw the last change. Both times are measured with monotonic clocks ([`sighting`], [`tenure`]), and
//! hanging calls do not extend them.

mod lease_store;
mod sighting;
mod tenure;
#[cfg(test)]
mod tests;

use std::time::Duration;

use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::ObjectMeta;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

pub use lease_store::LeaseStore;
use sighting::{Seen, SeenLease};
pub use tenure::Fence;
use tenure::Tenure;

use crate::api_error;
use crate::server::readiness::Gate;
use crate::times::{ATTEMPT, DEADLINE, DURATION, PERIOD};

/// Name of the Lease.
pub const LEASE: &str = "multigres-operator";

/// Time without an answer about the Lease after which a candidate is not ready, because it could not take over.
const UNANSWERED: Duration = Duration::from_secs(15);
/// Time after which a candidate exits if all of its calls hang. A new process opens new connections.
const HUNG: Duration = Duration::from_mins(3);

/// A unique name for this process: the host name, for people, and 128 random bits.
pub fn identity() -> String {
    let host = std::env::var("HOSTNAME").unwrap_or_default();
    let host = if host.is_empty() { "multigres-operator" } else { &host };
    format!("{host}_{:032x}", rand::random::<u128>())
}

/// A replica that takes part in the election.
pub struct Election<B> {
    leases: B,
    identity: String,
    tenure: Tenure,
}

/// Reason why this replica no longer leads.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Loss {
    /// Another process wrote or deleted the Lease.
    #[error("the Lease {LEASE} was taken by {0}")]
    Taken(String),
    /// No renewal succeeded in time.
    #[error("the Lease {LEASE} was not renewed for {} s", DEADLINE.as_secs())]
    NotRenewed,
}

/// All calls about the Lease hung for too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("requests for the Lease {LEASE} have hung for {} s", HUNG.as_secs())]
pub struct Hung;

/// Result of an attempt to renew the Lease.
enum Renewal {
    /// The Lease as it was written.
    Done(Box<Lease>),
    /// The Lease changed after it was read or written, so its holder must be read again.
    Raced,
    Lost(Loss),
}

impl<B: LeaseStore> Election<B> {
    /// Takes part with this identity, which must be unique.
    pub fn new(leases: B, identity: String) -> Self {
        Self { leases, identity, tenure: Tenure::none() }
    }

    /// The fence that is open while this replica leads.
    pub fn fence(&self) -> Fence {
        self.tenure.fence()
    }

    /// Waits until this replica leads. The gate is open while the replica can read the Lease. Fails if all calls
    /// about the Lease hang for minutes.
    pub async fn campaign(&self, gate: &Gate) -> Result<(), Hung> {
        let mut sighting = SeenLease::default();
        let (mut answered, mut hanging) = (Instant::now(), None);
        loop {
            let begun = Instant::now();
            match timeout(ATTEMPT, self.try_acquire(&mut sighting)).await {
                Ok(Ok(true)) => {
                    gate.open();
                    self.tenure.renewed(begun);
                    tracing::info!(identity = self.identity, "leading");
                    return Ok(());
                }
                Ok(Ok(false)) => {
                    gate.open();
                    (answered, hanging) = (Instant::now(), None);
                }
                Ok(Err(error)) => {
                    tracing::warn!(
                        error = api_error::message(&error),
                        "the Lease could not be read or written"
                    );
                    hanging = None;
                }
                Err(_) => {
                    tracing::warn!("a request for the Lease hangs");
                    let since = *hanging.get_or_insert(begun);
                    if since.elapsed() >= HUNG {
                        return Err(Hung);
                    }
                }
            }
            if answered.elapsed() >= UNANSWERED {
                gate.close();
            }
            sleep(PERIOD).await;
        }
    }

    /// Renews the Lease as long as possible. Then closes the fence and returns the reason. May be dropped at any
    /// time.
    pub async fn keep_renewing(&self) -> Loss {
        let loss = self.renew_while_possible().await;
        self.tenure.end();
        loss
    }

    async fn renew_while_possible(&self) -> Loss {
        let (mut next, mut written) = (Instant::now() + PERIOD, None);
        while let Some(until) = self.tenure.until() {
            sleep_until(next.min(until)).await;
            let begun = Instant::now();
            if begun >= until {
                break;
            }
            next = begun + PERIOD;
            match timeout_at(until.min(begun + ATTEMPT), self.renew(written.take())).await {
                Ok(Ok(Renewal::Done(lease))) => {
                    self.tenure.renewed(begun);
                    written = Some(*lease);
                }
                Ok(Ok(Renewal::Raced)) => next = begun + PERIOD / 4,
                Ok(Ok(Renewal::Lost(loss))) => return loss,
                Ok(Err(error)) => {
                    tracing::warn!(error = api_error::message(&error), "the Lease was not renewed");
                    next = begun + PERIOD / 2;
                }
                Err(_) => tracing::warn!("the Lease was not renewed in time"),
            }
        }
        Loss::NotRenewed
    }

    /// Releases the Lease, so that another replica can take over at once. Closes the fence first, so the caller
    /// must ensure that no write is in progress.
    pub async fn release(&self) {
        self.tenure.end();
        let released = async {
            while let Err(error) = self.try_release().await {
                tracing::warn!(error = api_error::message(&error), "the Lease is not released yet");
                sleep(PERIOD / 4).await;
            }
        };
        if timeout(ATTEMPT, released).await.is_err() {
            tracing::warn!("the Lease was not released; it expires by itself");
        }
    }

    async fn try_acquire(&self, sighting: &mut SeenLease) -> kube::Result<bool> {
        let lease = self.leases.read().await?;
        let seen = lease.as_ref().map_or(Seen::Missing, seen);
        if !sighting.may_take(seen, &self.identity, Instant::now()) {
            return Ok(false);
        }
        let Some(mut lease) = lease else {
            let lease = Lease {
                metadata: ObjectMeta { name: Some(LEASE.to_owned()), ..ObjectMeta::default() },
                spec: Some(self.claim(None)),
            };
            return Ok(none_on_conflict(self.leases.create(&lease).await)?.is_some());
        };
        lease.spec = Some(self.claim(lease.spec.as_ref()));
        Ok(none_on_conflict(self.leases.replace(&lease).await)?.is_some())
    }

    /// Renews the Lease. With the result of the previous renewal, this takes one request instead of two, so a slow API
    /// server has twice the time to answer.
    async fn renew(&self, written: Option<Lease>) -> kube::Result<Renewal> {
        let lease = if written.is_some() { written } else { self.leases.read().await? };
        let Some(mut lease) = lease else {
            return Ok(Renewal::Lost(Loss::Taken("somebody who deleted it".to_owned())));
        };
        if holder(&lease) != self.identity {
            return Ok(Renewal::Lost(Loss::Taken(format!("{:?}", holder(&lease)))));
        }
        if let Some(spec) = &mut lease.spec {
            spec.renew_time = Some(MicroTime(Timestamp::now()));
        }
        let renewed = none_on_conflict(self.leases.replace(&lease).await)?;
        Ok(renewed.map(Box::new).map_or(Renewal::Raced, Renewal::Done))
    }

    /// Releases the Lease if this replica still holds it. The caller must retry after a conflict: an abandoned
    /// renewal may have been written after the Lease was read.
    async fn try_release(&self) -> kube::Result<()> {
        let Some(mut lease) = self.leases.read().await? else { return Ok(()) };
        if holder(&lease) != self.identity {
            return Ok(());
        }
        if let Some(spec) = &mut lease.spec {
            spec.holder_identity = None;
        }
        self.leases.replace(&lease).await.map(|_| ())
    }

    fn claim(&self, before: Option<&LeaseSpec>) -> LeaseSpec {
        let now = MicroTime(Timestamp::now());
        let transitions = before.and_then(|spec| spec.lease_transitions).unwrap_or(0);
        LeaseSpec {
            holder_identity: Some(self.identity.clone()),
            lease_duration_seconds: i32::try_from(DURATION.as_secs()).ok(),
            acquire_time: Some(now.clone()),
            renew_time: Some(now),
            lease_transitions: Some(if before.is_some() { transitions + 1 } else { 0 }),
            ..LeaseSpec::default()
        }
    }
}

fn holder(lease: &Lease) -> &str {
    lease.spec.as_ref().and_then(|spec| spec.holder_identity.as_deref()).unwrap_or_default()
}

fn seen(lease: &Lease) -> Seen {
    match holder(lease) {
        "" => Seen::GivenUp,
        holder => Seen::Held { holder: holder.to_owned(), version: lease.resource_version() },
    }
}

/// Treats a conflict as None, because another replica was faster.
fn none_on_conflict(result: kube::Result<Lease>) -> kube::Result<Option<Lease>> {
    match result {
        Ok(lease) => Ok(Some(lease)),
        Err(kube::Error::Api(status)) if status.code == 409 => Ok(None),
        Err(error) => Err(error),
    }
}
