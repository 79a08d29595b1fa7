//! Poolers as they are registered in the topology, and how to call them.
//!
//! Only a [`Pooler`] can be called, and only this file creates one: for a pod of the tenant.

use std::net::{IpAddr, SocketAddr};
use std::ops::Deref;

use super::credentials::ComponentTls;
use super::proto::multigres::MultiPooler;
use super::rpc::GrpcPeer;
use super::tenant::Host;
use super::{Access, Error};

/// The registration of one of the tenant's poolers, and what is needed to call it.
#[derive(Clone, Debug)]
pub struct Pooler {
    record: MultiPooler,
    /// Address of its pod. None if that does not run.
    ip: Option<IpAddr>,
    /// None if it does not use TLS.
    tls: Option<ComponentTls>,
    /// True if its pod gives it a role of its own. Data of an earlier release may still lack that role.
    pub has_own_role: bool,
}

impl Pooler {
    /// A pooler, if it belongs to the tenant.
    pub fn of_tenant(record: MultiPooler, access: &Access) -> Option<Self> {
        let Host::Own(ip) = access.tenant.host(&record.hostname) else { return None };
        let has_own_role = access.tenant.pods.has_pooler_role(record.pod());
        let tls = access.components.clone().filter(|_| !access.tenant.pods.is_plain(record.pod()));
        Some(Self { record, ip, tls, has_own_role })
    }

    /// The address of its gRPC server, while its pod runs.
    pub fn address(&self) -> Option<SocketAddr> {
        Some((self.ip?, u16::try_from(*self.port_map.get("grpc")?).ok()?).into())
    }

    /// The gRPC server of a pooler.
    pub fn peer(&self) -> Result<GrpcPeer, Error> {
        let ip = self.ip.ok_or_else(|| Error::Unreachable {
            address: self.hostname.clone(),
            why: "its pod does not run".to_owned(),
            sent: false,
        })?;
        GrpcPeer::registered(ip, &self.port_map, self.tls.as_ref())
    }
}

impl Deref for Pooler {
    type Target = MultiPooler;

    fn deref(&self) -> &MultiPooler {
        &self.record
    }
}

#[cfg(test)]
impl Pooler {
    /// A pooler on this machine.
    pub fn local(record: MultiPooler) -> Self {
        Self { record, ip: Some(std::net::Ipv4Addr::LOCALHOST.into()), tls: None, has_own_role: false }
    }
}

#[cfg(test)]
impl std::ops::DerefMut for Pooler {
    fn deref_mut(&mut self) -> &mut MultiPooler {
        &mut self.record
    }
}
