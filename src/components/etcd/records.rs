//! Writes and removes the records of cells, databases and poolers in etcd.

use std::collections::BTreeSet;

use async_trait::async_trait;
use multigres_crds::v1alpha1::{MultiCellSpec, MultiShardSpec};
use prost::Message;

use super::desired::{
    CELL, DATABASE, cell_key, database_key, desired_cell, desired_database, pooler_key, pooler_record,
};
use super::lookup::decode;
use super::merge::{WireFields, merge};
use super::root::ATTEMPTS;
use super::{readers, root};
use crate::components::proto::multigres::{Cell, Id, MultiPooler};
use crate::components::registered::Pooler;
use crate::components::{Access, Client, Error, poolers};

/// Result of writing a record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RecordWrite {
    /// Nothing was written, because the record was correct.
    #[default]
    Unchanged,
    /// The record did not exist.
    Created,
    /// The record had other values.
    Updated,
}

/// A record that the operator writes.
struct Record {
    key: String,
    value: Vec<u8>,
    owned: WireFields,
}

impl Record {
    fn of_cell(global: &Access, cell: &MultiCellSpec) -> Self {
        let value = desired_cell(cell).encode_to_vec();
        Self { key: cell_key(&global.root, &cell.cell), value, owned: CELL }
    }

    fn of_database(global: &Access, shard: &MultiShardSpec) -> Option<Self> {
        let value = desired_database(shard)?.encode_to_vec();
        Some(Self { key: database_key(&global.root, &shard.database), value, owned: DATABASE })
    }

    /// The bytes that should replace the existing ones. None if nothing changes.
    fn update(&self, existing: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        merge(existing, &self.value, self.owned)
            .map_err(|source| Error::Unreadable { key: self.key.clone(), source })
    }

    async fn ensure(&self, global: &Access) -> Result<RecordWrite, Error> {
        let etcd = global.etcd()?;
        for _ in 0..ATTEMPTS {
            let (value, revision, written) = match etcd.get(&self.key).await? {
                None => (self.value.clone(), 0, RecordWrite::Created),
                Some(found) => match self.update(&found.value)? {
                    None => return Ok(RecordWrite::Unchanged),
                    Some(value) => (value, found.mod_revision, RecordWrite::Updated),
                },
            };
            root::claim(global, &etcd).await?;
            if etcd.put_if(&self.key, value, revision).await? {
                return Ok(written);
            }
        }
        Err(Error::Conflict { key: self.key.clone() })
    }

    /// Removes the record if it is in the tenant's root, still has the operator's values, and has not changed since it
    /// was read.
    async fn remove(&self, global: &Access) -> Result<(), Error> {
        let etcd = global.etcd()?;
        let Some(found) = etcd.get(&self.key).await? else { return Ok(()) };
        match root::check(global, &etcd).await {
            Err(Error::Foreign { .. }) => return Ok(()),
            checked => checked?,
        }
        if self.update(&found.value)?.is_none() {
            etcd.delete_if(&self.key, found.mod_revision).await?;
        }
        Ok(())
    }
}

/// The marks of roots, and the records of cells.
#[async_trait]
pub trait Records: Send + Sync {
    /// Fails with [`Error::Foreign`] if a root belongs to another cluster.
    async fn check_root(&self, access: &Access) -> Result<(), Error>;

    /// Like [`Self::check_root`], and marks the root as that of the tenant. Every write of a record does this first.
    async fn claim_root(&self, access: &Access) -> Result<(), Error>;

    /// Writes the record of a cell if it is missing or different.
    async fn ensure_cell(&self, global: &Access, cell: &MultiCellSpec) -> Result<RecordWrite, Error>;

    /// Removes the record of a cell, if it still has the operator's values.
    async fn remove_cell(&self, global: &Access, cell: &MultiCellSpec) -> Result<(), Error>;
}

#[async_trait]
impl Records for Client {
    async fn check_root(&self, access: &Access) -> Result<(), Error> {
        root::check(access, &access.etcd()?).await
    }

    async fn claim_root(&self, access: &Access) -> Result<(), Error> {
        root::claim(access, &access.etcd()?).await
    }

    async fn ensure_cell(&self, global: &Access, cell: &MultiCellSpec) -> Result<RecordWrite, Error> {
        Record::of_cell(global, cell).ensure(global).await
    }

    async fn remove_cell(&self, global: &Access, cell: &MultiCellSpec) -> Result<(), Error> {
        Record::of_cell(global, cell).remove(global).await
    }
}

impl Access {
    /// Removes the tenant's mark from a root that has no records any more.
    pub async fn release_root(&self) -> Result<(), Error> {
        root::release(self, &self.etcd()?).await
    }

    /// Writes the record of a shard's database if it is missing or different, and if this shard is responsible for
    /// it.
    pub async fn ensure_database(&self, shard: &MultiShardSpec) -> Result<RecordWrite, Error> {
        let Some(record) = Record::of_database(self, shard) else { return Ok(RecordWrite::Unchanged) };
        let written = record.ensure(self).await?;
        readers::ensure(self, shard).await?;
        Ok(written)
    }

    /// Removes the record of a shard's database, if this shard is responsible for it and it still has the operator's
    /// values.
    pub async fn remove_database(&self, shard: &MultiShardSpec) -> Result<(), Error> {
        let Some(record) = Record::of_database(self, shard) else { return Ok(()) };
        readers::remove(self, shard).await?;
        match self.allow_initialization(shard).await {
            Ok(()) | Err(Error::Foreign { .. }) => record.remove(self).await,
            failed => failed,
        }
    }

    /// The tenant's databases that have a pooler registered in a topology root.
    pub async fn registered_databases(&self) -> Result<BTreeSet<String>, Error> {
        let mut databases = BTreeSet::new();
        for cell in self.cells().await? {
            let poolers = self.of_cell(&cell).poolers().await?;
            databases.extend(poolers.iter().map(|pooler| pooler.database().to_owned()));
        }
        Ok(databases)
    }

    /// Removes the records of databases that have left a topology root, and those of their poolers.
    pub async fn forget_databases(&self, databases: &BTreeSet<String>) -> Result<(), Error> {
        let etcd = self.etcd()?;
        root::check(self, &etcd).await?;
        for cell in self.cells().await? {
            let cell = self.of_cell(&cell);
            let poolers = cell.poolers().await?;
            let left = poolers.iter().filter(|pooler| databases.contains(pooler.database()));
            for id in left.filter_map(|pooler| pooler.id.as_ref()) {
                cell.deregister(id).await?;
            }
        }
        for database in databases {
            etcd.delete(&database_key(&self.root, database)).await?;
        }
        Ok(())
    }

    /// Removes the records that lead to the etcd of a cell, also from the roots of units that no longer exist.
    pub async fn forget_etcd(&self, address: &str) -> Result<(), Error> {
        let etcd = self.etcd()?;
        root::check(self, &etcd).await?;
        for found in etcd.list(&format!("{}/", self.root)).await? {
            let key = String::from_utf8_lossy(&found.key);
            let leads_there = |cell: Cell| cell.server_addresses == [address];
            if key.ends_with("/Cell") && decode(&found).is_ok_and(leads_there) {
                etcd.delete_if(&key, found.mod_revision).await?;
            }
        }
        Ok(())
    }

    /// Writes the missing record of one of the tenant's poolers, from its own status. Returns false if it has a record.
    pub async fn register_pooler(&self, shard: &MultiShardSpec, hostname: String) -> Result<bool, Error> {
        self.check_online()?;
        let record = pooler_record(shard, hostname);
        let unknown = || Error::NotRegistered { what: format!("the pooler of pod {}", record.pod()) };
        let answer = poolers::status(&Pooler::of_tenant(record.clone(), self).ok_or_else(unknown)?).await.0?;
        let id = answer.consensus_status.and_then(|consensus| consensus.id).ok_or_else(unknown)?;
        let cell = self.cell(&id.cell).await?;
        let (etcd, key) = (cell.etcd()?, pooler_key(&cell.root, &id));
        // Users can edit the cell's record, so it may name another cluster's root.
        root::check(&cell, &etcd).await?;
        let record =
            MultiPooler { id: Some(id), r#type: answer.status.unwrap_or_default().pooler_type, ..record };
        etcd.put_if(&key, record.encode_to_vec(), 0).await
    }

    /// Removes the registration of a pooler from a cell, if it is the tenant's. The cell's record may name the root of
    /// another cluster.
    pub(in crate::components) async fn deregister(&self, id: &Id) -> Result<(), Error> {
        let (etcd, key) = (self.etcd()?, pooler_key(&self.root, id));
        let Some(found) = etcd.get(&key).await? else { return Ok(()) };
        if Pooler::of_tenant(decode(&found)?, self).is_none() {
            return Ok(());
        }
        if etcd.delete_if(&key, found.mod_revision).await? { Ok(()) } else { Err(Error::Conflict { key }) }
    }
}
