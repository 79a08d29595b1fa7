//! Access to the Lease, behind a trait so that elections can be tested in virtual time.

use k8s_openapi::api::coordination::v1::Lease;
use kube::api::{Api, PostParams};

use super::LEASE;

/// Reads and writes the Lease.
pub trait LeaseStore: Send + Sync {
    /// The Lease, if it exists.
    fn read(&self) -> impl Future<Output = kube::Result<Option<Lease>>> + Send;

    /// Creates the Lease if it does not exist.
    fn create(&self, lease: &Lease) -> impl Future<Output = kube::Result<Lease>> + Send;

    /// Replaces the Lease if it has not changed since it was read.
    fn replace(&self, lease: &Lease) -> impl Future<Output = kube::Result<Lease>> + Send;
}

impl LeaseStore for Api<Lease> {
    async fn read(&self) -> kube::Result<Option<Lease>> {
        self.get_opt(LEASE).await
    }

    async fn create(&self, lease: &Lease) -> kube::Result<Lease> {
        Api::create(self, &PostParams::default(), lease).await
    }

    async fn replace(&self, lease: &Lease) -> kube::Result<Lease> {
        Api::replace(self, LEASE, &PostParams::default(), lease).await
    }
}
