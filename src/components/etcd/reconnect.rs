//! Makes the gateways close their connection to a pooler, and open another one.
//!
//! A gateway does so if a registration is removed and written again. So the operator creates a temporary cell, and registers
//! and removes the pooler's id there. Multigres v0.1.0 notices a removal in only two cases:
//!
//! - The key begins with `poolers/`. That is outside of the tenant's root, so it is used only in the tenant's own etcd.
//! - The gateway lists the cell again, because it has found the cell's record changed. It reads these records whenever it must
//!   forward a cancel request to a gateway that it does not know. So this way needs a connection to each gateway.

use std::net::SocketAddr;
use std::time::Duration;

use futures::future::join_all;
use multigres_planner::roles::PoolerId;
use prost::Message;
use prost::bytes::BytesMut;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::desired::{cell_key, pooler_key};
use super::lookup::{NO_ROOT, TEMPORARY_ROOT, decode};
use super::{Etcd, root};
use crate::components::proto::multigres::{Cell, Id, MultiPooler};
use crate::components::{Access, Error};

/// Time for the gateways to watch a new cell, and to act on a removal.
const NOTICE: Duration = Duration::from_millis(600);
/// Beginning of the temporary cell's name. It sorts first, because gateways read cells by name, and another cell's etcd may hang.
const CELL_PREFIX: &str = "0-reconnect-";

impl Access {
    /// Ends the statements that wait in the gateways for one of the tenant's poolers. `gateways` finds their addresses for clients.
    pub async fn reconnect_gateways(
        &self,
        pooler: &PoolerId,
        gateways: impl Future<Output = Result<Vec<SocketAddr>, Error>>,
    ) -> Result<(), Error> {
        let temporary = TemporaryCell::of(self, pooler).await?;
        let gateways = if temporary.cell.root == NO_ROOT { None } else { Some(gateways.await?) };
        temporary.remove_pooler(gateways).await?;
        temporary.end().await?;
        tracing::info!(pooler = pooler.name, "the gateways connect to a pooler again");
        Ok(())
    }

    /// Removes the temporary cells that an interrupted [`Self::reconnect_gateways`] has left for these poolers.
    pub async fn finish_reconnecting(&self, poolers: &[&PoolerId]) -> Result<(), Error> {
        let left = self.etcd()?.list(&format!("{}/cells/{CELL_PREFIX}", self.root)).await?;
        for pooler in poolers {
            let key = cell_key(&self.root, &format!("{CELL_PREFIX}{}", pooler.name));
            if left.iter().any(|found| found.key == key.as_bytes()) {
                TemporaryCell::of(self, pooler).await?.end().await?;
            }
        }
        Ok(())
    }
}

/// A cell with only a stand-in for one pooler.
struct TemporaryCell {
    etcd: Etcd,
    cell: Cell,
    /// The keys of the cell's record, for the gateways without and with readers.
    keys: [String; 2],
    /// The key of the stand-in.
    stand_in: String,
    /// The etcd and the key of the pooler's own record.
    original: (Etcd, String),
}

impl TemporaryCell {
    /// Determines the cell and its keys for a pooler. Writes nothing.
    async fn of(global: &Access, pooler: &PoolerId) -> Result<Self, Error> {
        let (id, etcd) = (&Id::from(pooler), global.etcd()?);
        let root = if root::is_own_etcd(global, &etcd).await {
            NO_ROOT.to_owned()
        } else {
            root::check(global, &etcd).await?;
            format!("{}{TEMPORARY_ROOT}{}", global.root, id.name)
        };
        let own_cell = global.cell(&id.cell).await?;
        let original = (own_cell.etcd()?, pooler_key(&own_cell.root, id));
        // Users can edit the cell's record, so it may name another cluster's root.
        root::check(&own_cell, &original.0).await?;
        let name = format!("{CELL_PREFIX}{}", id.name);
        Ok(Self {
            etcd,
            keys: [&global.root, &global.of_readers().root].map(|root| cell_key(root, &name)),
            stand_in: pooler_key(&root, id).trim_start_matches("./").to_owned(),
            cell: Cell {
                name,
                server_addresses: global.address.split(',').map(str::to_owned).collect(),
                root,
            },
            original,
        })
    }

    /// Registers the stand-in and removes it. If `gateways` are given, makes them list the cell again.
    async fn remove_pooler(&self, gateways: Option<Vec<SocketAddr>>) -> Result<(), Error> {
        let Self { etcd, cell, keys, stand_in, original: (records, key) } = self;
        let Some(found) = records.get(key).await? else { return Ok(()) };
        // No component uses a stand-in without a database. Its address is real, because a new gateway keeps the first it sees.
        let MultiPooler { id, hostname, port_map, .. } = decode(&found)?;
        put(etcd, keys, cell).await?;
        put(etcd, &[stand_in], &MultiPooler { id, hostname, port_map, ..MultiPooler::default() }).await?;
        sleep(NOTICE).await;
        etcd.delete(stand_in).await?;
        if let Some(gateways) = gateways {
            put(etcd, keys, &Cell { root: format!("{}/empty", cell.root), ..cell.clone() }).await?;
            join_all(gateways.into_iter().map(cancel_nothing)).await;
        }
        sleep(NOTICE).await;
        Ok(())
    }

    /// Removes the cell, and shows the pooler to the gateways again.
    async fn end(&self) -> Result<(), Error> {
        for key in self.keys.iter().rev().chain([&self.stand_in]) {
            self.etcd.delete(key).await?;
        }
        // Write the pooler's record again, unchanged. A conflict is harmless: the pooler's own write has the same effect.
        let (records, key) = &self.original;
        if let Some(found) = records.get(key).await? {
            records.put_if(key, found.value, found.mod_revision).await?;
        }
        Ok(())
    }
}

/// Writes a record to some keys. They may exist already, after an interrupted call.
async fn put(etcd: &Etcd, keys: &[impl AsRef<str> + Sync], record: &impl Message) -> Result<(), Error> {
    for key in keys {
        let revision = etcd.get(key.as_ref()).await?.map_or(0, |found| found.mod_revision);
        etcd.put_if(key.as_ref(), record.encode_to_vec(), revision).await?;
    }
    Ok(())
}

/// Sends a cancel request for process 0, which no gateway has, and waits until the gateway closes the connection.
async fn cancel_nothing(gateway: SocketAddr) {
    let mut request = BytesMut::new();
    postgres_protocol::message::frontend::cancel_request(0, 0, &mut request);
    let exchange = async {
        let mut stream = TcpStream::connect(gateway).await?;
        stream.write_all(&request).await?;
        stream.read(&mut [0]).await
    };
    if let Err(error) = timeout(NOTICE, exchange).await.unwrap_or_else(|elapsed| Err(elapsed.into())) {
        tracing::warn!(%error, %gateway, "a gateway may keep its connection to a lost pooler");
    }
}
