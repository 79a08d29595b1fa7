//! Finds cells and poolers by their records.

use multigres_crds::names;
use multigres_planner::roles::PoolerId;
use prost::Message;

use super::desired::{cell_key, pooler_key};
use super::merge::MalformedMessage;
use crate::components::proto::etcd::KeyValue;
use crate::components::proto::multigres::Cell;
use crate::components::registered::Pooler;
use crate::components::{Access, Error};

/// The root of a temporary cell (`reconnect.rs`) in the tenant's own etcd.
pub(super) const NO_ROOT: &str = ".";
/// Part of the root of a temporary cell in an external etcd.
pub(super) const TEMPORARY_ROOT: &str = "/~reconnect/";

impl Access {
    pub(in crate::components) async fn cell(&self, name: &str) -> Result<Self, Error> {
        let root = if name.ends_with(names::READERS) { self.of_readers().root } else { self.root.clone() };
        let key = cell_key(&root, name);
        let found = self.etcd()?.get(&key).await?;
        let found = found.ok_or_else(|| Error::NotRegistered { what: format!("cell {name}") })?;
        Ok(self.of_cell(&decode(&found)?))
    }

    pub(super) async fn cells(&self) -> Result<Vec<Cell>, Error> {
        let mut cells: Vec<Cell> = self.list("cells", "/Cell").await?;
        cells.retain(|cell| cell.root != NO_ROOT && !cell.root.contains(TEMPORARY_ROOT));
        Ok(cells)
    }

    /// The cells of this root, and those of its readers.
    pub(in crate::components) async fn all_cells(&self) -> Result<Vec<Cell>, Error> {
        let readers = self.of_readers();
        let (cells, below) = tokio::try_join!(self.cells(), readers.cells())?;
        Ok(cells
            .into_iter()
            .chain(below.into_iter().filter(|cell| cell.name.ends_with(names::READERS)))
            .collect())
    }

    /// The tenant's poolers in a cell.
    pub(in crate::components) async fn poolers(&self) -> Result<Vec<Pooler>, Error> {
        let records = self.list("poolers", "/Pooler").await?.into_iter();
        Ok(records.filter_map(|record| Pooler::of_tenant(record, self)).collect())
    }

    /// One of the tenant's poolers.
    pub(in crate::components) async fn pooler(&self, id: &PoolerId) -> Result<Pooler, Error> {
        let cell = self.cell(&id.cell).await?;
        let found = cell.etcd()?.get(&pooler_key(&cell.root, &id.into())).await?;
        let pooler =
            found.as_ref().map(decode).transpose()?.and_then(|record| Pooler::of_tenant(record, self));
        pooler.ok_or_else(|| Error::NotRegistered { what: format!("pooler {}", id.name) })
    }

    /// All records of one kind. Other keys in the same directory are ignored.
    async fn list<M: Message + Default>(&self, directory: &str, file: &str) -> Result<Vec<M>, Error> {
        let found = self.etcd()?.list(&format!("{}/{directory}/", self.root)).await?;
        found.iter().filter(|found| found.key.ends_with(file.as_bytes())).map(decode).collect()
    }
}

pub(super) fn decode<M: Message + Default>(found: &KeyValue) -> Result<M, Error> {
    let key = || String::from_utf8_lossy(&found.key).into_owned();
    M::decode(found.value.as_slice()).map_err(|_| Error::Unreadable { key: key(), source: MalformedMessage })
}
