//! The cluster on whose behalf the operator acts, and its pods.
//!
//! Users choose their etcd and can write any record there. They can also make a Service name an alias of any host. So
//! only the API server says where a pod is.

use std::net::IpAddr;
use std::sync::Arc;

use multigres_crds::{address, names};

use super::{EtcdMember, Owner};

/// Number of characters of a cluster's name with which even shortened names of its objects begin.
const COMMON_PREFIX: usize = 32;

/// The cluster on whose behalf the operator acts.
#[derive(Clone)]
pub struct Tenant {
    /// Namespace of the cluster.
    pub namespace: String,
    /// Name of the cluster.
    pub cluster: String,
    /// True for a child that no cluster controls.
    pub is_standalone: bool,
    /// Identity of the Kubernetes cluster. Empty if it is unknown.
    pub kubernetes: String,
    /// The pods in its namespace.
    pub pods: Arc<dyn Pods>,
}

/// The pods in a tenant's namespace, as the API server has them.
pub trait Pods: Send + Sync {
    /// The name of the cluster of an instance's pod, and its address while it has one. None if there is no such pod.
    fn instance(&self, name: &str) -> Option<(String, Option<IpAddr>)>;

    /// True if the pooler of an instance's pod gets a role of its own.
    fn has_pooler_role(&self, name: &str) -> bool;

    /// True if a pod was started without the certificate of the components.
    fn is_plain(&self, name: &str) -> bool;
}

/// The pod behind the host name of a pooler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Host {
    /// A pod of the tenant, with its address while it has one. The pod may be gone.
    Own(Option<IpAddr>),
    /// A pod of another cluster in the namespace.
    Neighbor,
    /// Anything else.
    Foreign,
}

impl Tenant {
    /// The owner in the marks of its topology roots.
    pub fn owner(&self) -> Owner {
        Owner::new(&self.namespace, if self.is_standalone { "" } else { &self.cluster }, &self.kubernetes)
    }

    /// The owner in the marks of its backups, whose prefix always has the name of a cluster.
    pub fn owner_of_backups(&self) -> Owner {
        Owner::new(&self.namespace, &self.cluster, &self.kubernetes)
    }

    /// The pod behind a registered host name, which is `POD.NAMESPACE.svc.DOMAIN`.
    pub(super) fn host(&self, hostname: &str) -> Host {
        let labels: Vec<&str> = hostname.split('.').collect();
        let [pod, namespace, "svc", ..] = labels[..] else { return Host::Foreign };
        if namespace != self.namespace {
            return Host::Foreign;
        }
        match self.pods.instance(pod) {
            Some((cluster, ip)) if cluster == self.cluster => Host::Own(ip),
            None if self.may_have_named(pod) => Host::Own(None),
            _ => Host::Neighbor,
        }
    }

    /// True if the names of the tenant's objects begin like this one.
    fn may_have_named(&self, object: &str) -> bool {
        let example = names::base(&[&self.cluster, "x"]);
        let length = (self.cluster.len() + 1).min(COMMON_PREFIX);
        object.starts_with(example.get(..length).unwrap_or(&example))
    }

    /// True if the member of an etcd is a pod that was created for the tenant. None if it has no name of a pod.
    pub(super) fn has_member(&self, member: &EtcdMember) -> Option<bool> {
        let (_, authority) = member.peer_urls.first()?.split_once("://")?;
        let labels: Vec<&str> = authority.split(['.', ':']).collect();
        let [pod, _, namespace, "svc", ..] = labels[..] else { return None };
        Some(namespace == self.namespace && self.may_have_named(pod))
    }

    /// True if each endpoint is a name in the tenant's namespace. Such a name can be an alias.
    pub fn has_address(&self, list: &str) -> bool {
        let endpoints = address::endpoints(list, &self.namespace);
        endpoints.iter().all(|endpoint| endpoint.host.rsplit('.').next() == Some(&self.namespace))
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{LOCALHOST, tenant};
    use super::*;

    #[test]
    fn only_pods_of_the_cluster_have_an_address() {
        for (hostname, expected) in [
            ("c-running.ns.svc.cluster.local", Host::Own(Some(LOCALHOST))),
            ("c-running.ns.svc.another.domain", Host::Own(Some(LOCALHOST))),
            // A Service with this name may be an alias.
            ("c-gone.ns.svc.cluster.local", Host::Own(None)),
            ("c-d-running.ns.svc.cluster.local", Host::Neighbor),
            ("cd-gone.ns.svc.cluster.local", Host::Neighbor),
            ("c-running.victim.svc.cluster.local", Host::Foreign),
            ("c-running.victim.ns.svc.cluster.local", Host::Foreign),
            ("c-running.ns.example.com", Host::Foreign),
            ("10.0.0.1", Host::Foreign),
            ("", Host::Foreign),
        ] {
            assert_eq!(tenant().host(hostname), expected, "{hostname}");
        }
    }

    #[test]
    fn pods_that_are_gone_are_recognized_by_a_shortened_name() {
        for cluster in ["c".to_owned(), "Not_a.label".to_owned(), "c".repeat(63)] {
            let pod = names::base(&[&cluster, "orders_db", "default", "0-inf", "main"]);
            assert!(Tenant { cluster, ..tenant() }.may_have_named(&pod), "{pod}");
        }
    }

    #[test]
    fn members_of_etcd_are_recognized_by_their_urls() {
        for (url, expected) in [
            ("http://c-etcd-0.c-etcd-peer.ns.svc.cluster.local:2380", Some(true)),
            ("https://c-etcd-0.c-etcd-peer.ns.svc:2380", Some(true)),
            ("http://c-etcd-0.c-etcd-peer.victim.svc.cluster.local:2380", Some(false)),
            ("http://d-etcd-0.d-etcd-peer.ns.svc.cluster.local:2380", Some(false)),
            ("http://10.0.0.1:2380", None),
        ] {
            let member = EtcdMember { peer_urls: vec![url.to_owned()], ..EtcdMember::default() };
            assert_eq!(tenant().has_member(&member), expected, "{url}");
        }
        assert!(tenant().has_address("c-etcd-client.ns.svc:2379"));
        assert!(
            !tenant().has_address("c-etcd-client.victim.svc:2379") && !tenant().has_address("10.0.0.1:2379")
        );
    }
}
