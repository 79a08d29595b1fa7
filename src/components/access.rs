//! The address and the credentials of a topology. Every call begins with an [`Access`].

use std::collections::BTreeMap;

use multigres_crds::names;

use super::etcd::desired::PLAIN;
use super::proto::multigres::Cell;
use super::{ClientCredentials, ComponentTls, Error, Etcd, Tenant};

/// Makes the real calls. It keeps no connections: calls are rare, and addresses and certificates may change in between.
#[derive(Clone, Copy, Debug)]
pub struct Client;

/// Address and credentials of a topology, and credentials of the components that are registered there.
#[derive(Clone)]
pub struct Access {
    /// The cluster on whose behalf the topology is used.
    pub tenant: Tenant,
    /// `host:port` of each endpoint, separated by commas.
    pub address: String,
    /// Prefix of all keys.
    pub root: String,
    /// Credentials for etcd, if it requires them.
    pub credentials: Option<ClientCredentials>,
    /// Credentials for the registered components, if they require them.
    pub components: Option<ComponentTls>,
    /// False if the components do not really run, so that nothing may be called.
    pub is_online: bool,
    /// The pods whose poolers are known to let each call wait. An observation does not ask them.
    pub silent: BTreeMap<String, Silence>,
}

/// The way in which a pooler lets calls wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Silence {
    /// No connection reaches it.
    Unreachable,
    /// It has connections, but does not even refuse an unknown call.
    Frozen,
}

impl Access {
    /// Fails with [`Error::Absent`] if no connection may be opened.
    pub(super) fn check_online(&self) -> Result<(), Error> {
        if self.is_online { Ok(()) } else { Err(Error::Absent) }
    }

    pub(super) fn etcd(&self) -> Result<Etcd, Error> {
        self.check_online()?;
        Etcd::new(&self.address, self.credentials.as_ref())
    }

    /// Access to the topology of a cell. Like the components, the operator uses the credentials of the global
    /// topology for it, unless the record asks for plain text.
    pub(super) fn of_cell(&self, cell: &Cell) -> Self {
        let address = cell.server_addresses.join(",");
        let credentials = self.credentials.clone().filter(|_| !address.starts_with(PLAIN));
        Self { address: address.replace(PLAIN, ""), root: cell.root.clone(), credentials, ..self.clone() }
    }

    /// Access to the root of the readers.
    pub(super) fn of_readers(&self) -> Self {
        Self { root: names::readers_root(&self.root), ..self.clone() }
    }
}
