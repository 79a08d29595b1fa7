//! Decides who may become the primary in a handover or an election.
//!
//! The operator first recruits the members of the cohort for a new term: each promises to follow no primary of an
//! earlier one, and reports its position in the WAL. A pooler promotes its PostgreSQL without checking positions or
//! quorums. So only [`successor`] keeps them from losing commits.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use multigres_crds::v1alpha1::DurabilityPolicy;

/// Most bytes of WAL that a successor may have left to replay, during which statements would wait.
pub const MAX_LAG: u64 = 256 << 20;

/// The end of an instance's WAL. A later rule outranks a longer WAL, so the fields are compared in this order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    /// Term and subterm of the newest rule in it.
    pub rule: (i64, i64),
    /// Its length.
    pub lsn: u64,
}

/// A member of the cohort.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    /// Name of its pod.
    pub pod: String,
    /// Name of its cell.
    pub cell: String,
    /// Its position after its promise. None if it has refused, or has not answered.
    pub recruited: Option<Position>,
}

/// Reason why nobody may become the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub enum Refusal {
    /// The others could have commits of their own, or the recruited ones could acknowledge none.
    #[strum(to_string = "too few instances took part")]
    TooFew,
    /// The cohort is not known to be the current one.
    #[strum(to_string = "the cohort has changed in the meantime")]
    OtherRule,
}

/// True if the recruited voters can acknowledge commits, and the others cannot. A single instance is never elected, because
/// its pooler would refuse the promotion.
pub fn can_elect(cohort: &[Voter], policy: DurabilityPolicy) -> bool {
    !policy.is_single()
        && is_quorum(cohort, policy, |voter| voter.recruited.is_some())
        && !is_quorum(cohort, policy, |voter| voter.recruited.is_none())
}

/// True if an absent voter may have the last copy of a commit, because the pods `emptied` have lost their data since.
pub fn needs_absent_voter(cohort: &[Voter], policy: DurabilityPolicy, emptied: &[&str]) -> bool {
    let is_emptied = |voter: &Voter| emptied.contains(&voter.pod.as_str());
    cohort.iter().any(|voter| voter.recruited.is_none() && !is_emptied(voter))
        && is_quorum(cohort, policy, |voter| voter.recruited.is_none() || is_emptied(voter))
}

fn is_quorum(cohort: &[Voter], policy: DurabilityPolicy, counts: impl Fn(&Voter) -> bool) -> bool {
    let cells: Vec<&String> = cohort.iter().filter(|voter| counts(voter)).map(|voter| &voter.cell).collect();
    policy.is_met_by(cells.len(), cells.iter().collect::<BTreeSet<_>>().len())
}

/// The voter that may become the primary: the wanted one if nobody is ahead of it. `rule` is the one that names the
/// `cohort`.
pub fn successor<'v>(
    cohort: &'v [Voter],
    rule: (i64, i64),
    policy: DurabilityPolicy,
    wanted: &str,
) -> Result<&'v Voter, Refusal> {
    if !can_elect(cohort, policy) {
        return Err(Refusal::TooFew);
    }
    let newest = cohort.iter().min_by_key(|voter| (Reverse(voter.recruited), voter.pod != wanted));
    newest.filter(|voter| voter.recruited.is_some_and(|at| at.rule == rule)).ok_or(Refusal::OtherRule)
}

/// Checks that the `winner` of an abandoned election may become the primary after all. It may have acknowledged commits
/// on its own timeline, so a longer WAL of the same rule must not outrank it. Voters with one count as absent.
pub fn confirm(
    cohort: &[Voter],
    rule: (i64, i64),
    policy: DurabilityPolicy,
    winner: &str,
) -> Result<(), Refusal> {
    let own = cohort.iter().find(|voter| voter.pod == winner).and_then(|voter| voter.recruited);
    let own = own.ok_or(Refusal::TooFew)?;
    let mut cohort = cohort.to_vec();
    for voter in &mut cohort {
        voter.recruited.take_if(|at| at.rule == own.rule && at.lsn > own.lsn);
    }
    let is_first = successor(&cohort, rule, policy, winner)?.pod == winner;
    is_first.then_some(()).ok_or(Refusal::OtherRule)
}

/// Reads a position in the WAL as PostgreSQL prints it, such as `1/A0000028`.
pub fn lsn(text: &str) -> Option<u64> {
    let (high, low) = text.split_once('/')?;
    let number = |text| u32::from_str_radix(text, 16).ok().map(u64::from);
    Some(number(high)? << 32 | number(low)?)
}

#[cfg(test)]
mod tests;
