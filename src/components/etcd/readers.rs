//! The topology root of readers.
//!
//! Orchestrators add every instance that they see to the cohort, and may elect it (Multigres v0.1.0). So readers
//! register in a root below that of their shard, in cells of their own. This root also has copies of the shard's
//! records, so that its gateways find all instances.

use multigres_crds::names;
use multigres_crds::v1alpha1::MultiShardSpec;
use prost::Message;

use super::desired::{cell_key, database_key, desired_database};
use super::root;
use crate::components::proto::multigres::Cell;
use crate::components::{Access, Error};

/// Writes the missing or outdated records of the readers' root, if a shard has readers. The records stay after the last
/// reader is removed, because gateways and terminating readers still use them.
pub async fn ensure(global: &Access, shard: &MultiShardSpec) -> Result<(), Error> {
    let root = global.of_readers().root;
    let own = shard.pools.iter().filter(|pool| pool.has_readers()).map(|pool| {
        let name = names::readers_cell(&pool.cell);
        let server_addresses = global.address.split(',').map(str::to_owned).collect();
        Cell { root: format!("{root}/{name}"), name, server_addresses }
    });
    let mut cells: Vec<Cell> = own.collect();
    let Some(database) = desired_database(shard).filter(|_| !cells.is_empty()) else { return Ok(()) };
    cells.extend(global.cells().await?);
    let records = cells.iter().map(|cell| (cell_key(&root, &cell.name), cell.encode_to_vec()));
    let records = records.chain([(database_key(&root, &database.name), database.encode_to_vec())]);
    let etcd = global.etcd()?;
    for (key, value) in records.collect::<std::collections::BTreeMap<_, _>>() {
        let found = etcd.get(&key).await?;
        if found.as_ref().is_none_or(|found| found.value != value) {
            root::claim(global, &etcd).await?;
            etcd.put_if(&key, value, found.map_or(0, |found| found.mod_revision)).await?;
        }
    }
    for copy in global.of_readers().cells().await? {
        if !copy.name.ends_with(names::READERS) && cells.iter().all(|cell| cell.name != copy.name) {
            etcd.delete(&cell_key(&root, &copy.name)).await?;
        }
    }
    Ok(())
}

/// Removes the root of a shard's readers, if it is the tenant's.
pub async fn remove(global: &Access, shard: &MultiShardSpec) -> Result<(), Error> {
    let (etcd, root) = (global.etcd()?, global.of_readers().root);
    if etcd.get(&database_key(&root, &shard.database)).await?.is_none() {
        return Ok(());
    }
    match root::check(global, &etcd).await {
        Err(Error::Foreign { .. }) => return Ok(()),
        checked => checked?,
    }
    // The record of the database sorts last, so that an interrupted removal continues.
    for found in etcd.list(&format!("{root}/")).await? {
        let key = String::from_utf8_lossy(&found.key);
        if key.ends_with("/Cell") || key.ends_with("/Database") {
            etcd.delete(&key).await?;
        }
    }
    Ok(())
}
