//! The controllers' handle of etcd, the poolers and PostgreSQL.

use std::collections::BTreeMap;
use std::sync::Arc;

use multigres_crds::v1alpha1::TopologyReference;

use super::consensus::Offline;
use super::{Access, Backups, Client, ClientCredentials, Consensus, Poolers, Records, Servers, Sql, Tenant};

/// The calls that tests replace. All others are methods of [`Access`].
#[derive(Clone)]
pub struct Components {
    /// Observes etcd.
    pub servers: Arc<dyn Servers>,
    /// Writes to etcd.
    pub records: Arc<dyn Records>,
    /// Observes roles.
    pub poolers: Arc<dyn Poolers>,
    /// Replaces failed primaries.
    pub consensus: Arc<dyn Consensus>,
    /// Runs statements.
    pub sql: Arc<dyn Sql>,
    /// Takes backups.
    pub backups: Arc<dyn Backups>,
    /// True if the first backup of a new shard can be taken and found.
    pub finds_backups: bool,
    /// The source of the answers.
    pub mode: Mode,
}

/// The source of a topology's answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Running components.
    Online,
    /// No component runs, as on fake nodes. Everything is unknown, and nothing is written.
    Absent,
    /// A test, which replaces some calls. The others answer as if the topology were absent.
    Simulated,
}

impl Components {
    /// A handle in which no call is replaced.
    pub fn new(mode: Mode) -> Self {
        let consensus: Arc<dyn Consensus> =
            if mode == Mode::Online { Arc::new(Client) } else { Arc::new(Offline) };
        Self {
            servers: Arc::new(Client),
            records: Arc::new(Client),
            poolers: Arc::new(Client),
            consensus,
            sql: Arc::new(Client),
            backups: Arc::new(Client),
            finds_backups: mode == Mode::Online,
            mode,
        }
    }

    /// True if nothing can be observed.
    pub fn is_absent(&self) -> bool {
        self.mode == Mode::Absent
    }

    /// Access to one topology, with credentials from its Secrets.
    pub fn access(
        &self,
        tenant: Tenant,
        to: &TopologyReference,
        credentials: Option<ClientCredentials>,
    ) -> Access {
        let (address, root) = (to.address.clone(), to.root_path.clone());
        let is_online = self.mode == Mode::Online;
        Access { tenant, address, root, credentials, components: None, is_online, silent: BTreeMap::new() }
    }
}
