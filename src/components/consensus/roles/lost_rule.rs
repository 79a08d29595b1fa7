//! Determines the rule of a shard whose tables were dropped or replaced.
//!
//! Otherwise, only poolers change these tables. The operator records the primary that the standbys follow, and elects nobody.

use super::{ObservedPooler, newest_rule};
use crate::components::proto::multigres::{RuleNumber, ShardRule};

/// The primary and its rule, or the reason why none is certain.
///
/// Poolers remember the highest rule that they have read. If it is not the primary's, as after a restart or the restore of
/// a dump, a new rule gets a higher number. All voters must then follow the primary, so that none has commits that it lacks.
pub fn lost_rule(
    poolers: &[ObservedPooler],
    voters: usize,
) -> Result<(&ObservedPooler, ShardRule), &'static str> {
    let mut promoted = poolers.iter().filter(|one| one.is_promoted());
    let primary =
        promoted.next().filter(|_| promoted.next().is_none()).ok_or("no instance is the only primary")?;
    if poolers.iter().any(|one| one.promised() > primary.promised()) {
        return Err("an election has begun");
    }
    let (newest, promised) = (newest_rule(poolers), primary.promised().unwrap_or_default());
    let number = newest.and_then(|rule| rule.rule_number).unwrap_or_default();
    if let Some(rule) =
        newest.filter(|rule| rule.leader_id == primary.record.id && number.coordinator_term >= promised)
    {
        return Ok((primary, rule.clone()));
    }
    let follows = |one: &&ObservedPooler| {
        one.id() == primary.id()
            || (!one.record.is_reader() && one.streams() && one.followed_host() == primary.record.hostname)
    };
    let cohort_members: Vec<_> = poolers.iter().filter(follows).map(ObservedPooler::id).collect();
    if cohort_members.len() < voters {
        return Err("some instances do not follow the primary");
    }
    let number = RuleNumber {
        coordinator_term: number.coordinator_term.max(promised).max(1),
        leader_subterm: number.leader_subterm + 1,
    };
    let leader_id = Some(primary.id());
    Ok((primary, ShardRule { rule_number: Some(number), leader_id, cohort_members, ..ShardRule::default() }))
}
