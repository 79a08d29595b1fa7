//! Reads and writes the records of cells, databases and poolers in etcd.

use multigres_crds::names;
use multigres_crds::v1alpha1::{MultiCellSpec, MultiShardSpec};
use prost::Message;

use super::desired::{CELL, DATABASE, cell_key, database_key, desired_cell, desired_database, pooler_key};
use super::etcd::Etcd;
use super::merge::{MalformedMessage, WireFields, merge};
use super::proto::etcd::KeyValue;
use super::proto::multigres::{Cell, Id, MultiPooler};
use super::registered::Registered;
use super::{ATTEMPTS, Access, Error, RecordWrite, poolers, root};

/// The root of a cell that only makes the gateways connect again.
pub(super) const NO_ROOT: &str = ".";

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
    pub(super) fn etcd(&self) -> Result<Etcd, Error> {
        Etcd::new(&self.address, self.credentials.as_ref())
    }

    /// Access to the topology of a cell. Like the components, the operator uses the credentials of the global
    /// topology for it.
    pub(super) fn of_cell(&self, cell: &Cell) -> Self {
        Self { address: cell.server_addresses.join(","), root: cell.root.clone(), ..self.clone() }
    }

    pub(super) async fn cell(&self, name: &str) -> Result<Self, Error> {
        let root = if name.ends_with(names::READERS) { self.of_readers().root } else { self.root.clone() };
        let key = cell_key(&root, name);
        let found = self.etcd()?.get(&key).await?;
        let found = found.ok_or_else(|| Error::NotRegistered { what: format!("cell {name}") })?;
        Ok(self.of_cell(&decode(&found)?))
    }

    pub(super) async fn cells(&self) -> Result<Vec<Cell>, Error> {
        let mut cells: Vec<Cell> = self.list("cells", "/Cell").await?;
        cells.retain(|cell| cell.root != NO_ROOT);
        Ok(cells)
    }

    /// The cells of this root, and those of its readers.
    pub(super) async fn all_cells(&self) -> Result<Vec<Cell>, Error> {
        let readers = self.of_readers();
        let (cells, below) = tokio::try_join!(self.cells(), readers.cells())?;
        Ok(cells
            .into_iter()
            .chain(below.into_iter().filter(|cell| cell.name.ends_with(names::READERS)))
            .collect())
    }

    /// The tenant's poolers in a cell.
    pub(super) async fn poolers(&self) -> Result<Vec<Registered<MultiPooler>>, Error> {
        let records = self.list("poolers", "/Pooler").await?.into_iter();
        Ok(records.filter_map(|record| Registered::pooler(record, self)).collect())
    }

    /// One of the tenant's poolers.
    pub(super) async fn pooler(&self, id: &Id) -> Result<Registered<MultiPooler>, Error> {
        let cell = self.cell(&id.cell).await?;
        let found = cell.etcd()?.get(&pooler_key(&cell.root, id)).await?;
        let pooler =
            found.as_ref().map(decode).transpose()?.and_then(|record| Registered::pooler(record, self));
        pooler.ok_or_else(|| Error::NotRegistered { what: format!("pooler {}", id.name) })
    }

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

    /// All records of one kind. Other keys in the same directory are ignored.
    pub(super) async fn list<M: Message + Default>(
        &self,
        directory: &str,
        file: &str,
    ) -> Result<Vec<M>, Error> {
        let found = self.etcd()?.list(&format!("{}/{directory}/", self.root)).await?;
        found.iter().filter(|found| found.key.ends_with(file.as_bytes())).map(decode).collect()
    }
}

pub(super) fn decode<M: Message + Default>(found: &KeyValue) -> Result<M, Error> {
    M::decode(found.value.as_slice())
        .map_err(|_| unreadable(&String::from_utf8_lossy(&found.key), MalformedMessage))
}

fn unreadable(key: &str, source: MalformedMessage) -> Error {
    Error::Unreadable { key: key.to_owned(), source }
}
