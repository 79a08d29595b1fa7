//! Components as they are registered in the topology, and how to call them.
//!
//! Only a [`Registered`] can be called, and only this file creates one: for a pod of the tenant.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::Deref;

use super::credentials::ComponentTls;
use super::proto::multigres::{MultiOrch, MultiPooler};
use super::rpc::GrpcPeer;
use super::tenant::Host;
use super::{Access, Error};

/// The registration of one of the tenant's components, and what is needed to call it.
#[derive(Clone, Debug)]
pub struct Registered<R> {
    record: R,
    /// Address of its pod. None if that does not run.
    ip: Option<IpAddr>,
    /// None if it does not use TLS.
    tls: Option<ComponentTls>,
}

impl<R> Registered<R> {
    fn at(&self, hostname: &str, ports: &BTreeMap<String, i32>) -> Result<GrpcPeer, Error> {
        let ip = self.ip.ok_or_else(|| Error::Unreachable {
            address: hostname.to_owned(),
            why: "its pod does not run".to_owned(),
            sent: false,
        })?;
        GrpcPeer::registered(ip, ports, self.tls.as_ref())
    }
}

impl Registered<MultiPooler> {
    /// A pooler, if it belongs to the tenant.
    pub fn pooler(record: MultiPooler, access: &Access) -> Option<Self> {
        let Host::Own(ip) = access.tenant.host(&record.hostname) else { return None };
        Some(Self { record, ip, tls: access.components.clone() })
    }

    /// The gRPC server of a pooler.
    pub fn peer(&self) -> Result<GrpcPeer, Error> {
        self.at(&self.hostname, &self.port_map)
    }
}

impl Registered<MultiOrch> {
    /// The orchestrators in a cell that belong to the tenant and run.
    pub async fn orchs(records: Vec<MultiOrch>, access: &Access, cell: &str) -> Result<Vec<Self>, Error> {
        let own = access.tenant.pods.orchestrators(cell).await?;
        let orch = |record: MultiOrch| {
            let ip = record.hostname.parse().ok().filter(|ip| own.contains(ip))?;
            Some(Self { record, ip: Some(ip), tls: access.components.clone() })
        };
        Ok(records.into_iter().filter_map(orch).collect())
    }

    /// The gRPC server of an orchestrator.
    pub fn peer(&self) -> Result<GrpcPeer, Error> {
        self.at(&self.hostname, &self.port_map)
    }
}

impl<R> Deref for Registered<R> {
    type Target = R;

    fn deref(&self) -> &R {
        &self.record
    }
}

#[cfg(test)]
impl<R> Registered<R> {
    /// A component on this machine.
    pub fn local(record: R) -> Self {
        Self { record, ip: Some(super::testing::LOCALHOST), tls: None }
    }
}

#[cfg(test)]
impl<R> std::ops::DerefMut for Registered<R> {
    fn deref_mut(&mut self) -> &mut R {
        &mut self.record
    }
}
