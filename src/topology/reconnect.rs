//! Makes the gateways close their connection to a pooler, and open another one.
//!
//! A gateway does so if a registration is removed and written again. But Multigres v0.1.0 notices the removal only of a key
//! that begins with `poolers/`, without a root. So a cell without a root exists for a moment, in which the pooler's id is
//! registered and removed. That key is outside of the tenant's root, so this is done only in an etcd of its own.

use std::time::Duration;

use multigres_planner::roles::PoolerId;
use prost::Message;
use tokio::time::sleep;

use super::desired::{cell_key, pooler_key};
use super::lookup::NO_ROOT;
use super::proto::multigres::{Cell, Id, MultiPooler};
use super::{Access, Error, root};

/// Time for the gateways to watch a new cell, and to act on a removal.
const NOTICE: Duration = Duration::from_millis(600);

impl Access {
    /// Ends the statements that wait in the gateways for one of the tenant's poolers.
    pub async fn reconnect_gateways(&self, pooler: &PoolerId) -> Result<(), Error> {
        let id = &Id::from(pooler);
        let etcd = self.etcd()?;
        if !root::is_at_home(self, &etcd).await {
            return Ok(());
        }
        let home = self.cell(&id.cell).await?;
        let (records, record) = (home.etcd()?, pooler_key(&home.root, id));
        // The record of the cell may lead anywhere.
        root::check(&home, &records).await?;
        let name = format!("reconnect-{}", id.name);
        let cells = [&self.root, &self.of_readers().root].map(|root| cell_key(root, &name));
        let cell = Cell {
            name,
            server_addresses: self.address.split(',').map(str::to_owned).collect(),
            root: NO_ROOT.to_owned(),
        };
        // Without an address and a database, no component uses it.
        let (key, stand_in) =
            (pooler_key("", id), MultiPooler { id: Some(id.clone()), ..MultiPooler::default() });
        let key = key.trim_start_matches('/');

        etcd.put_if(key, stand_in.encode_to_vec(), 0).await?;
        for key in &cells {
            etcd.put_if(key, cell.encode_to_vec(), 0).await?;
        }
        sleep(NOTICE).await;
        etcd.delete(key).await?;
        sleep(NOTICE).await;
        for key in &cells {
            etcd.delete(key).await?;
        }
        // If the pooler writes its record meanwhile, that has the same effect.
        if let Some(found) = records.get(&record).await? {
            records.put_if(&record, found.value, found.mod_revision).await?;
        }
        tracing::info!(pooler = id.name, "the gateways connect to a pooler again");
        Ok(())
    }
}
