//! The tables in which Multigres keeps its consensus. They lie in the main database, among those of its users.

use multigres_crds::v1alpha1::DurabilityPolicy;
use postgres_protocol::escape::escape_literal;

use crate::logins::{backlog, block};
use crate::roles::PoolerId;

/// The tables of Multigres v0.1.0, each after those that it refers to.
const NAMES: &str =
    "'{current_rule,heartbeat,rule_history,tablegroup,tablegroup_table,shard}'::pg_catalog.text[]";
/// Turns the guards off. PostgreSQL would log a warning for a `commit` without a `begin`, but a failure after a `begin` would
/// leave a connection of the pooler unusable.
const MAINTENANCE: &str = "set local multigres.maintenance = on; set local log_min_messages = error";

/// Statements that keep the tables out of dumps and publications, and out of the reach of restores. They write nothing if the
/// tables are so already, or do not exist.
pub fn concealment() -> String {
    statements(false)
}

/// Statements that create the tables again, with the rule of a primary. A rule with a higher number stays.
pub fn reconstruction(
    (term, subterm): (i64, i64),
    primary: &PoolerId,
    cohort: &[PoolerId],
    policy: DurabilityPolicy,
) -> String {
    let name = |id: &PoolerId| escape_literal(&id.full_name());
    let (primary, cohort) = (name(primary), cohort.iter().map(name).collect::<Vec<_>>().join(", "));
    // See `agent/src/start/single.rs`.
    let copies = if policy.is_single() { 0 } else { policy.copies() };
    let access = format!(
        "begin if exists (select from pg_catalog.pg_database where datname = pg_catalog.current_database() \
         and datdba <> pg_catalog.to_regrole('multigres_owner')) \
         then execute {}; end if; end",
        escape_literal(&backlog::access())
    );
    format!(
        "{};\ndelete from multigres.current_rule where (coordinator_term, leader_subterm) <= ({term}, {subterm});\n\
         delete from multigres.rule_history where (coordinator_term, leader_subterm) > ({term}, {subterm});\n\
         insert into multigres.current_rule values ('0', {term}, {subterm}, {primary}, {primary}, array[{cohort}], '{}', '{}', \
         {copies}, pg_catalog.now()) on conflict do nothing;\n{}",
        statements(true),
        policy.as_str(),
        policy.quorum_type(),
        block(&access)
    )
}

fn statements(is_rebuild: bool) -> String {
    let [blanks, replace, guards, hide] = [
        include_str!("consensus_tables/blanks.sql"),
        include_str!("consensus_tables/replace.sql"),
        include_str!("consensus_tables/guards.sql"),
        include_str!("consensus_tables/hide.sql"),
    ]
    .map(|code| block(&code.replace(":names", NAMES).replace(":is_rebuild", &is_rebuild.to_string())));
    [MAINTENANCE, &blanks, "commit", MAINTENANCE, &replace, &guards, &hide].join(";\n")
}
