//! Gives a single instance its first standbys, while it serves.
//!
//! The rule of a single instance allows no election. It is replaced only once commits wait for a standby, and its replacement is
//! such a commit. So a standby that knows the new rule has every commit that did not wait.

use multigres_agent::calls::Call;
use multigres_crds::v1alpha1::{DurabilityPolicy, FirstStandbysStep as Step, MultiShardSpec};
use multigres_planner::roles::PoolerId;
use postgres_protocol::escape::escape_literal;

use super::cohort::CohortLeader;
use super::observe::{leader_of, observe_poolers};
use super::roles::{ObservedPooler, leader, newest_rule};
use super::term::require_standbys;
use crate::components::proto::multigres::ShardRule;
use crate::components::{Access, Error, agent, sql};
use crate::times::BOUND;

const POLICY: DurabilityPolicy = DurabilityPolicy::AtLeast2;
/// Turns the guards of the table off, and raises the number of the rule. Standbys ignore a primary with the rule that they have.
const NEXT_RULE: &str = "set local multigres.maintenance = on; \
                         update multigres.current_rule set leader_subterm = leader_subterm + 1";
/// Query: would the instance start as an ordinary one with the new rule? The kubelet may take a minute to update the facts. A pod
/// of an earlier release has them in a script.
const KNOWS_OF_STANDBYS: &str = "select pg_catalog.strpos(pg_catalog.pg_read_file('/etc/pgctld/agent.json'), '\"Joining\"') > 0 \
     and coalesce(pg_catalog.strpos(pg_catalog.pg_read_file('/etc/pgctld/single.sh', 0, 9999, true), e'STANDBYS=\\'joining') > 0, true)";
/// Query: does the rule allow elections?
const HAS_ELECTIONS: &str =
    "select exists (select from multigres.current_rule where durability_required_count > 0)";
/// Condition: the setting for commits is loaded.
const HAS_STANDBYS: &str = "exists (select from pg_catalog.pg_stat_replication where sync_priority > 0)";
/// Condition: the checkpointer, which makes commits wait, is at a point where it has seen each reload.
const HAS_RELOADED: &str = "exists (select from pg_catalog.pg_stat_activity where backend_type = 'checkpointer' \
                            and wait_event in ('CheckpointerMain', 'CheckpointWriteDelay'))";

impl Access {
    /// Takes the next step towards a cohort of so many `voters`. Returns the step that follows the recorded one. Each
    /// step may be repeated.
    pub async fn enlist_standbys(
        &self,
        shard: &MultiShardSpec,
        voters: usize,
        step: Step,
    ) -> Result<Step, Error> {
        let poolers = observe_poolers(self, shard).await?;
        let has_voters = newest_rule(&poolers).is_some_and(|rule| rule.cohort_members.len() > 1);
        // Without a primary, the election must not wait for this.
        let Some(primary) = leader(&poolers).filter(|it| it.is_promoted()) else {
            return Ok(if has_voters { Step::Done } else { step });
        };
        let CohortLeader { pooler, rule } = leader_of(&poolers)?;
        if has_voters {
            return join(CohortLeader { pooler, rule }).await.map(|()| Step::Done);
        }
        let is_standby = |it: &&ObservedPooler| {
            it.record().id != pooler.id && !it.record().is_reader() && it.rule().is_some()
        };
        let (following, others): (Vec<_>, Vec<_>) =
            poolers.iter().filter(is_standby).partition(|it| it.streams() && !it.is_astray(primary));
        let untold: Vec<_> = others.iter().filter(|it| it.followed_host() != pooler.hostname).collect();
        if !untold.is_empty() {
            sql::execute(pooler, NEXT_RULE.to_owned(), BOUND).await?;
            let mut next = rule.clone();
            next.rule_number.get_or_insert_default().leader_subterm += 1;
            for standby in untold {
                CohortLeader { pooler, rule: &next }.lead(standby.record()).await?;
            }
            return Ok(step);
        }
        // Commits are about to wait for these standbys.
        if following.len() + 1 < voters || following.iter().any(|it| it.is_behind(primary)) {
            return Ok(step);
        }
        let ask = async |query: String| {
            Ok::<_, Error>(sql::execute(pooler, query, BOUND).await?.as_deref() == Some("t"))
        };
        if !ask(KNOWS_OF_STANDBYS.to_owned()).await? {
            return Ok(step);
        }
        if step < Step::Enlisting {
            return Ok(Step::Enlisting);
        }
        let members = following.iter().map(|it| it.id()).chain([primary.id()]);
        let next = ShardRule { cohort_members: members.collect(), ..rule.clone() };
        if ask(format!("select {HAS_STANDBYS}")).await? {
            sql::execute(pooler, replacement(&next), BOUND).await?;
            join(CohortLeader { pooler, rule }).await?;
        } else {
            require_standbys(CohortLeader { pooler, rule: &next }, POLICY).await?;
        }
        Ok(step)
    }
}

/// Makes the first instance an ordinary member, if the rule allows elections.
async fn join(CohortLeader { pooler, rule }: CohortLeader<'_>) -> Result<(), Error> {
    if sql::execute(pooler, HAS_ELECTIONS.to_owned(), BOUND).await?.as_deref() != Some("t") {
        return Ok(());
    }
    agent::call(pooler, "membership", &Call::Join(rule.rule_number.unwrap_or_default().coordinator_term))
        .await
}

/// The statements that give the rule of a single instance this cohort, if commits wait for a standby.
fn replacement(rule: &ShardRule) -> String {
    let names = rule.cohort_members.iter().map(|id| escape_literal(&PoolerId::from(id.clone()).full_name()));
    format!(
        "{NEXT_RULE}, cohort_members = array[{}], durability_policy_name = '{}', durability_quorum_type = '{}', \
         durability_required_count = {}, created_at = pg_catalog.now() \
         where durability_required_count = 0 and {HAS_STANDBYS} and {HAS_RELOADED}",
        names.collect::<Vec<_>>().join(", "),
        POLICY.as_str(),
        POLICY.quorum_type(),
        POLICY.copies()
    )
}
