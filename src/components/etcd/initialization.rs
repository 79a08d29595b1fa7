//! Keeps the orchestrators from initializing a shard for a second time.
//!
//! An orchestrator takes a shard for a new one if no pooler can read its rule, as during a long lock. If it holds the claim
//! to initialize the shard, or finds none, it then deposes the primary without the consent of a quorum (Multigres v0.1.0).
//! An empty claim names no orchestrator, so each of them leaves the shard alone.

use multigres_crds::v1alpha1::MultiShardSpec;

use super::desired::initialization_key;
use super::root;
use crate::components::{Access, Error};

impl Access {
    /// Empties the claim of a shard that has a primary.
    pub async fn forbid_initialization(&self, shard: &MultiShardSpec) -> Result<(), Error> {
        let (etcd, key) = (self.etcd()?, initialization_key(&self.root, shard));
        let found = etcd.get(&key).await?;
        if found.as_ref().is_none_or(|found| !found.value.is_empty()) {
            root::check(self, &etcd).await?;
            etcd.put_if(&key, Vec::new(), found.map_or(0, |found| found.mod_revision)).await?;
        }
        Ok(())
    }

    /// Removes an empty claim, which is left from earlier data of the shard.
    pub async fn allow_initialization(&self, shard: &MultiShardSpec) -> Result<(), Error> {
        let (etcd, key) = (self.etcd()?, initialization_key(&self.root, shard));
        if let Some(found) = etcd.get(&key).await?.filter(|found| found.value.is_empty()) {
            root::check(self, &etcd).await?;
            etcd.delete_if(&key, found.mod_revision).await?;
            tracing::info!("the orchestrators may initialize the shard again");
        }
        Ok(())
    }
}
