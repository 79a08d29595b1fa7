//! Writes and removes the records of cells, databases and poolers in etcd.

use multigres_crds::v1alpha1::{MultiCellSpec, MultiShardSpec};
use prost::Message;

use super::desired::{CELL, DATABASE, cell_key, database_key, desired_cell, desired_database, pooler_key};
use super::lookup::{decode, unreadable};
use super::merge::{WireFields, merge};
use super::proto::multigres::{Id, MultiPooler};
use super::registered::Registered;
use super::root::ATTEMPTS;
use super::{Access, Error, poolers, root};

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
pub(super) struct Record {
    key: String,
    value: Vec<u8>,
    owned: WireFields,
}

impl Record {
    pub(super) fn of_cell(global: &Access, cell: &MultiCellSpec) -> Self {
        let value = desired_cell(cell).encode_to_vec();
        Self { key: cell_key(&global.root, &cell.cell), value, owned: CELL }
    }

    pub(super) fn of_database(global: &Access, shard: &MultiShardSpec) -> Option<Self> {
        let value = desired_database(shard)?.encode_to_vec();
        Some(Self { key: database_key(&global.root, &shard.database), value, owned: DATABASE })
    }

    /// The bytes that should replace the existing ones. None if nothing changes.
    fn update(&self, existing: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        merge(existing, &self.value, self.owned).map_err(|error| unreadable(&self.key, error))
    }

    pub(super) async fn ensure(&self, global: &Access) -> Result<RecordWrite, Error> {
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
    pub(super) async fn remove(&self, global: &Access) -> Result<(), Error> {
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

impl Access {
    /// Registers one of the tenant's poolers as it describes itself, unless it has a record.
    pub(super) async fn register(&self, record: MultiPooler) -> Result<bool, Error> {
        let unknown = || Error::NotRegistered { what: format!("the pooler of pod {}", record.pod()) };
        let answer =
            poolers::status(&Registered::pooler(record.clone(), self).ok_or_else(unknown)?).await.0?;
        let id = answer.consensus_status.and_then(|consensus| consensus.id).ok_or_else(unknown)?;
        let cell = self.cell(&id.cell).await?;
        let (etcd, key) = (cell.etcd()?, pooler_key(&cell.root, &id));
        // The record of the cell may lead anywhere.
        root::check(&cell, &etcd).await?;
        let record =
            MultiPooler { id: Some(id), r#type: answer.status.unwrap_or_default().pooler_type, ..record };
        etcd.put_if(&key, record.encode_to_vec(), 0).await
    }

    /// Removes the registration of a pooler from a cell, if it is the tenant's. The record of the cell may
    /// lead anywhere.
    pub(super) async fn deregister(&self, id: &Id) -> Result<(), Error> {
        let (etcd, key) = (self.etcd()?, pooler_key(&self.root, id));
        let Some(found) = etcd.get(&key).await? else { return Ok(()) };
        if Registered::pooler(decode(&found)?, self).is_none() {
            return Ok(());
        }
        if etcd.delete_if(&key, found.mod_revision).await? { Ok(()) } else { Err(Error::Conflict { key }) }
    }
}
