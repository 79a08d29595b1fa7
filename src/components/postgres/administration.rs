//! Inspects and repairs the state that an administrator can break: stored settings, and the tables of the consensus.

use multigres_agent::calls::Call;
use multigres_agent::reports::End;
use multigres_crds::v1alpha1::{MultiShardSpec, StringMap};
use multigres_planner::consensus_tables::reconstruction;
use multigres_planner::roles::PoolerId;
use multigres_planner::settings::STANDBYS;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use serde::Deserialize;
use serde_json::Value;

use super::TRANSACTION;
use super::health::Health;
use crate::components::consensus::cohort::CohortLeader;
use crate::components::consensus::observe::observe_poolers;
use crate::components::consensus::roles::lost_rule;
use crate::components::consensus::term::require_standbys;
use crate::components::{Access, Error, agent, sql};

/// Query for the stored rule: its term, subterm and primary, and whether the operator has hidden its table from dumps.
const RULE: &str = "select (select pg_catalog.json_build_array(coordinator_term, leader_subterm, coalesce(leader_id, ''), \
    exists (select from pg_catalog.pg_depend where objid = it.tableoid and deptype = 'e')) from multigres.current_rule it limit 1)";

/// Statements that let the subscriptions of all databases commit synchronously.
pub const SYNCHRONIZE_SUBSCRIPTIONS: &str = include_str!("synchronize_subscriptions.sql");

/// A pooler's answer to each query while it does not serve.
const NOT_SERVING: &str = "planned failover in progress";

/// The result of an inspection.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::large_enum_variant, reason = "nearly every finding is an answer")]
pub enum Finding {
    /// PostgreSQL runs, but does not have the main database.
    NoDatabase,
    /// The pooler passes no query on, as during a demotion.
    Refusal,
    /// PostgreSQL has answered. Its health always changes, unlike its state.
    Answer(Inspection, Health),
}

/// The state of an instance. See `inspection.sql`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Inspection {
    /// The values of `ALTER SYSTEM`.
    pub stored: StringMap,
    /// The parameters that the server and its extensions read only at a start.
    pub read_at_start: Vec<String>,
    kept_standbys: String,
    includes_kept: bool,
    /// False if PostgreSQL was started without `archive_mode`.
    pub is_archiving: bool,
    /// True unless PostgreSQL is in recovery.
    pub is_primary: bool,
    /// True if the replay of WAL is paused.
    pub is_paused: bool,
    /// False if the main database allows no new connections.
    pub is_open: bool,
    /// True while a primary that has started again refuses clients, until a standby has its WAL.
    pub awaits_standby: bool,
    /// True if the instance refuses clients, because another cluster takes its bucket over.
    pub is_taken_over: bool,
    /// True if the instance refuses clients, because its image sorts text in another order than the indexes.
    pub has_other_order: bool,
    /// Set while a primary rebuilds its indexes for that order: the error of the last attempt, or an empty text.
    pub rebuilding: Option<String>,
    last_end: Option<String>,
    /// The digest of the loaded parameters and `pg_hba` rules. None if the instance cannot reload them.
    pub configuration: Option<String>,
    /// True if a statement that began some seconds ago waits for the WAL or for a standby.
    pub commits_wait: bool,
    /// The databases whose transactions are read-only by default.
    pub read_only_databases: Vec<String>,
    /// Names of its logical slots.
    pub logical_slots: Vec<String>,
    /// The usable slots with the option `failover`. On a standby, only finished copies count.
    pub failover_slots: Vec<String>,
    /// The unused slots that a standby has from its time as the primary.
    pub left_slots: Vec<String>,
    /// The subscriptions whose commits wait for no standby, each with its database.
    pub asynchronous_subscriptions: Vec<String>,
    has_tables: bool,
    /// The result of [`RULE`], on a primary.
    #[serde(skip)]
    rule: Option<(i64, i64, String, bool)>,
}

impl Inspection {
    /// The last end of a server in its pod that nobody has stopped.
    pub fn last_end(&self) -> Option<End> {
        serde_json::from_str(self.last_end.as_ref()?).ok()
    }

    /// True if the stored rule is missing, older than the `known` one, or restored from the dump of another shard.
    pub fn lacks_rule<'p>(
        &self,
        known: Option<(i64, i64)>,
        mut poolers: impl Iterator<Item = &'p PoolerId>,
    ) -> bool {
        if !self.is_primary {
            return !self.has_tables;
        }
        self.rule.as_ref().is_none_or(|(term, subterm, leader, is_hidden)| {
            let is_foreign = !is_hidden && *term > 0 && !poolers.any(|id| *leader == id.full_name());
            is_foreign || Some((*term, *subterm)) < known
        })
    }

    /// True if a primary would have other synchronous standbys after `ALTER SYSTEM RESET`.
    pub fn may_lose_standbys(&self) -> bool {
        let names = self.stored.get(STANDBYS).filter(|names| self.is_primary && !names.is_empty());
        names.is_some_and(|names| !(self.includes_kept && self.kept_standbys.contains(&format!("'{names}'"))))
    }
}

impl Access {
    /// Inspects an instance. Returns None if it does not answer.
    pub async fn inspect(&self, shard: &MultiShardSpec, id: &PoolerId) -> Option<Finding> {
        let pooler = self.pooler(id).await.ok()?;
        let answer = match sql::ask(&pooler, include_str!("inspection.sql")).await {
            Ok(answer) => answer,
            Err(error) if error.why().contains(NOT_SERVING) => return Some(Finding::Refusal),
            Err(error) => {
                let dropped = format!("database \"{}\" does not exist", shard.database);
                return error.why().contains(&dropped).then_some(Finding::NoDatabase);
            }
        };
        let answer: Value = serde_json::from_str(&answer).ok()?;
        let mut found = Inspection::deserialize(&answer).ok()?;
        if found.is_primary && found.has_tables {
            found.rule = serde_json::from_str(&sql::ask(&pooler, RULE).await.ok()?).ok();
        }
        Some(Finding::Answer(found, Health::deserialize(&answer["health"]).ok()?))
    }

    /// Runs statements of `ALTER SYSTEM` on an instance, and makes them take effect.
    pub async fn alter_system(&self, id: &PoolerId, statements: &[&str]) -> Result<(), Error> {
        let pooler = self.pooler(id).await?;
        for statement in statements.iter().chain(&["select pg_catalog.pg_reload_conf()"]) {
            sql::ask(&pooler, statement).await?;
        }
        Ok(())
    }

    /// Saves a primary's synchronous standbys in a configuration file, so that they survive `ALTER SYSTEM RESET`.
    pub async fn keep_standbys(&self, id: &PoolerId) -> Result<(), Error> {
        agent::call(&self.pooler(id).await?, "standbys", &Call::KeepStandbys).await
    }

    /// Lets an instance look at the marks of its bucket, and refuse clients or admit them again.
    pub async fn follow_takeover(&self, id: &PoolerId) -> Result<(), Error> {
        let call = Call::FollowTakeover(self.tenant.owner_of_backups().to_string());
        agent::call(&self.pooler(id).await?, "takeover", &call).await
    }

    /// Drops a slot, unless the instance has become a primary.
    pub async fn drop_slot(&self, id: &PoolerId, slot: &str) -> Result<(), Error> {
        let statement = format!(
            "select pg_catalog.pg_drop_replication_slot({}) where pg_catalog.pg_is_in_recovery()",
            escape_literal(slot)
        );
        sql::ask(&self.pooler(id).await?, &statement).await.map(drop)
    }

    /// Allows connections to the main database again. The statement uses one of the pooler's open connections.
    pub async fn open_database(&self, shard: &MultiShardSpec, id: &PoolerId) -> Result<(), Error> {
        let statement =
            format!("alter database {} allow_connections true", escape_identifier(&shard.database));
        sql::ask(&self.pooler(id).await?, &statement).await.map(drop)
    }

    /// Creates the tables of the consensus again. The inner error says why that is not safe.
    pub async fn rebuild_tables(
        &self,
        shard: &MultiShardSpec,
        voters: usize,
    ) -> Result<Result<(), &'static str>, Error> {
        let (poolers, policy) = (observe_poolers(self, shard).await?, shard.durability_policy);
        let (primary, rule) = match lost_rule(&poolers, voters) {
            Ok((primary, rule)) => (primary.record(), rule),
            Err(why) => return Ok(Err(why)),
        };
        if !policy.is_single() {
            // The pooler may have taken its synchronous standbys from the rule in a restored dump.
            require_standbys(CohortLeader { pooler: primary, rule: &rule }, policy).await?;
        }
        let number = rule.rule_number.unwrap_or_default();
        let cohort: Vec<PoolerId> = rule.cohort_members.into_iter().map(PoolerId::from).collect();
        let id = PoolerId::from(rule.leader_id.unwrap_or_default());
        let statements =
            reconstruction((number.coordinator_term, number.leader_subterm), &id, &cohort, policy);
        sql::in_session(primary, None, statements, TRANSACTION).await.map(|_| Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_outdated_or_foreign_rule_is_lost() {
        let own = [PoolerId { cell: "a".to_owned(), name: "0".to_owned() }];
        for (rule, expected) in [
            (Some((3, 1, "a_0", false)), false),
            (Some((4, 0, "a_0", true)), false),
            // The former primary of a promotion that has not written its rule yet.
            (Some((3, 1, "b_7", true)), false),
            (Some((9, 0, "b_7", false)), true),
            (Some((3, 0, "a_0", true)), true),
            (None, true),
        ] {
            let rule =
                rule.map(|(term, subterm, leader, is_hidden)| (term, subterm, leader.to_owned(), is_hidden));
            let found = Inspection { is_primary: true, rule, ..Inspection::default() };
            assert_eq!(found.lacks_rule(Some((3, 1)), own.iter()), expected, "{found:?}");
            assert!(
                !Inspection { is_primary: false, has_tables: true, ..found }
                    .lacks_rule(Some((3, 1)), own.iter())
            );
        }
    }
}
