//! Observes the servers of a topology, and changes their members.

use async_trait::async_trait;
use multigres_crds::v1alpha1::Truth;
use multigres_planner::etcd::MemberChange;

use crate::components::{Access, Client, Error, EtcdState};

/// The state of topology servers.
#[async_trait]
pub trait Servers: Send + Sync {
    /// True if a topology server answers.
    async fn reachable(&self, topology: &Access) -> Truth;

    /// Members and alarms of an etcd, as reported by a quorum.
    async fn etcd(&self, topology: &Access) -> Result<EtcdState, Error>;
}

#[async_trait]
impl Servers for Client {
    async fn reachable(&self, topology: &Access) -> Truth {
        if !topology.is_online {
            return Truth::Unknown;
        }
        // The key need not exist. The read needs a quorum, like those of the components.
        let answer = async { topology.etcd()?.get(&topology.root).await };
        answer.await.inspect_err(|error| tracing::debug!(%error, "the topology")).is_ok().into()
    }

    async fn etcd(&self, topology: &Access) -> Result<EtcdState, Error> {
        topology.etcd()?.state().await
    }
}

impl Access {
    /// Changes the members of an etcd.
    pub async fn change_members(&self, change: &MemberChange) -> Result<(), Error> {
        let etcd = self.etcd()?;
        // The name of the Service may be an alias of another cluster's etcd.
        if etcd.state().await?.members.iter().any(|member| self.tenant.has_member(member) == Some(false)) {
            let (what, why) = (self.address.clone(), "it leads to the etcd of another cluster".to_owned());
            return Err(Error::Invalid { what, why });
        }
        match change {
            MemberChange::Remove(id) => etcd.remove_member(*id).await,
            MemberChange::AddLearner(url) => etcd.add_learner(url).await,
            MemberChange::Promote(id) => etcd.promote_member(*id).await,
            MemberChange::Readdress(id, urls) => etcd.update_member(*id, urls.clone()).await,
        }
    }
}
