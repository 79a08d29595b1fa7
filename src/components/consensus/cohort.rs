//! The cohort of a shard: the members whose copies of a commit count, as recorded by the primary.
//!
//! Multiorch adds every instance that follows, and removes those that announce that they leave. An instance that
//! disappears without notice stays in the cohort. Its copies would still count, and a failover would wait for it.

use std::time::Duration;

use super::rewind::REWIND;
use crate::components::Error;
use crate::components::poolers::SET_TERM_PRIMARY;
use crate::components::proto::multigres::announcement::{Address, MarkedId};
use crate::components::proto::multigres::{
    Announcement, CohortUpdateOperation, Id, MultiPooler, PoolerAddress, SetTermPrimaryRequest,
    SetTermPrimaryResponse, ShardRule, UpdateConsensusRuleRequest, UpdateConsensusRuleResponse,
};
use crate::components::registered::Pooler;
use crate::times::BOUND;

/// Names of the method in v0.1.0 and in later versions.
const UPDATE_CONSENSUS_RULE: [&str; 2] = [
    "/consensus.MultiPoolerConsensus/UpdateConsensusRule",
    "/consensus.MultipoolerConsensus/UpdateConsensusRule",
];

/// The primary of a shard, and its consensus rule.
#[derive(Clone, Copy, Debug)]
pub struct CohortLeader<'a> {
    /// The pooler of the primary.
    pub pooler: &'a Pooler,
    /// The newest rule that the primary has written.
    pub rule: &'a ShardRule,
}

impl CohortLeader<'_> {
    /// The address from which standbys stream.
    pub fn address(&self) -> PoolerAddress {
        let postgres_port = self.pooler.port_map.get("postgres").copied().unwrap_or_default();
        PoolerAddress { id: self.pooler.id.clone(), host: self.pooler.hostname.clone(), postgres_port }
    }

    /// True if a pooler is in the cohort.
    pub fn has_member(&self, pooler: &MultiPooler) -> bool {
        pooler.id.as_ref().is_some_and(|id| self.rule.cohort_members.contains(id))
    }

    /// Makes a pooler follow this primary. A former primary rewinds its instance first.
    pub async fn lead(&self, pooler: &Pooler) -> Result<(), Error> {
        let request = SetTermPrimaryRequest { leader: Some(self.address()), rule: Some(self.rule.clone()) };
        let SetTermPrimaryResponse {} = pooler.peer()?.call(SET_TERM_PRIMARY, request, REWIND).await?;
        Ok(())
    }

    /// Makes this pooler announce itself to the gateways as the primary, before it is promoted. As a side effect, it tries
    /// to stream from a closed port until it is recruited again.
    pub async fn announce(&self, bound: Duration) -> Result<(), Error> {
        let Id { component, cell, name } = self.pooler.id.clone().unwrap_or_default();
        let id = Some(MarkedId { component, cell, name, mark: true });
        let leader = Some(Address { id, host: "localhost".to_owned(), postgres_port: 1 });
        let request = Announcement { leader, rule: Some(self.rule.clone()) };
        let SetTermPrimaryResponse {} = self.pooler.peer()?.call(SET_TERM_PRIMARY, request, bound).await?;
        Ok(())
    }

    /// Adds a pooler to the cohort.
    pub async fn add(&self, member: &Id) -> Result<(), Error> {
        self.update(CohortUpdateOperation::Add, member).await
    }

    /// Removes a pooler from the cohort.
    pub async fn remove(&self, member: &Id) -> Result<(), Error> {
        self.update(CohortUpdateOperation::Remove, member).await
    }

    /// The primary refuses if its rule has changed since it was read.
    async fn update(&self, operation: CohortUpdateOperation, member: &Id) -> Result<(), Error> {
        if self.rule.cohort_members.contains(member) == (operation == CohortUpdateOperation::Add) {
            return Ok(());
        }
        let request = UpdateConsensusRuleRequest {
            operation: operation.into(),
            standby_ids: vec![member.clone()],
            expected_outgoing_rule: self.rule.rule_number,
        };
        let _: UpdateConsensusRuleResponse =
            self.pooler.peer()?.call_any(&UPDATE_CONSENSUS_RULE, request, BOUND).await?;
        Ok(())
    }
}
