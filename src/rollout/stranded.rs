//! Decides how to free a shard that its orchestrators leave without a working primary. Either a failover was
//! abandoned, so that standbys have no primary to follow, or the primary has a fault that they do not notice. All
//! functions here are pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use multigres_crds::v1alpha1::{DurabilityPolicy, Truth};

use crate::topology::{HiddenFault, Id, PoolerState, Role, Roles};

/// Time after which a failover counts as abandoned. A successful one takes some seconds.
const ABANDONED_AFTER: Duration = Duration::from_secs(30);
/// Time without writes after which the primary is replaced.
const REPLACE_AFTER: Duration = Duration::from_mins(1);
/// Time after which a primary with a full volume is replaced. PostgreSQL may free some space when it restarts.
const FULL_AFTER: Duration = Duration::from_secs(30);
/// Time after which a promotion does not end any more. A pooler waits 30 seconds for PostgreSQL.
const PROMOTION_TIMEOUT: Duration = Duration::from_mins(1);

/// A shard in which standbys may be stranded, or whose primary may have a hidden fault.
#[derive(Clone, Debug)]
pub struct StrandedShard<'a> {
    /// The roles in the shard.
    pub roles: &'a Roles,
    /// The durability policy, which determines the number of copies.
    pub durability: DurabilityPolicy,
    /// Time for which each standby has been stranded, by pod.
    pub stranded: BTreeMap<&'a str, Duration>,
    /// Time without writes. Zero if writes are served.
    pub silent_for: Duration,
    /// The hidden fault of the primary, and the time for which it has lasted.
    pub fault: Option<(HiddenFault, Duration)>,
    /// True if no standby is being replaced.
    pub is_calm: bool,
    /// True if the last eviction of a primary, and the last attempt, are long enough ago.
    pub may_evict: bool,
}

/// A step that frees a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FreeingStep {
    /// The primary removes a stranded standby from the cohort. This creates a newer rule, so the old promise no
    /// longer matters.
    Remove {
        /// Pod of the standby.
        pod: String,
        /// Its id in the topology.
        id: Id,
    },
    /// The primary is evicted. The next one has a higher term than the promised one.
    Evict {
        /// Pod of the primary.
        primary: String,
        /// The reason.
        cause: EvictionCause,
    },
}

/// The reason for the eviction of a primary. In all cases, no acknowledged write is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EvictionCause {
    /// An abandoned failover left no standby that follows the primary. So no write is acknowledged.
    AbandonedFailover,
    /// The primary has a fault that the orchestrators do not notice. The standbys have every acknowledged write.
    Fault(HiddenFault),
}

impl StrandedShard<'_> {
    /// Decides the next step.
    pub fn step(&self) -> Option<FreeingStep> {
        let Self { roles, .. } = self;
        let primary = roles.primary.as_ref()?;
        let standbys: Vec<(&String, &PoolerState)> = roles
            .members
            .iter()
            .filter(|(_, member)| member.in_cohort && member.role != Some(Role::Primary))
            .collect();
        if roles.serving_writes == Truth::True && self.has_copies(&standbys) {
            let (pod, member) =
                standbys.iter().find(|(pod, member)| member.abandoned && self.is_abandoned(pod))?;
            return Some(FreeingStep::Remove { pod: (*pod).clone(), id: (&member.id).into() });
        }
        let cause = self.eviction_cause(&standbys)?;
        (self.may_evict && self.is_calm && roles.unseen.is_empty())
            .then(|| FreeingStep::Evict { primary: primary.clone(), cause })
    }

    /// The reason to evict the primary, if there is one.
    fn eviction_cause(&self, standbys: &[(&String, &PoolerState)]) -> Option<EvictionCause> {
        let all_stranded = standbys.iter().any(|(_, member)| member.abandoned)
            && standbys.iter().all(|(pod, _)| self.is_abandoned(pod));
        if all_stranded && self.silent_for >= REPLACE_AFTER {
            return Some(EvictionCause::AbandonedFailover);
        }
        let (fault, lasts_for) = self.fault?;
        let mut streaming = standbys.iter().map(|(_, member)| member.streaming);
        let (can_elect, replace_after) = match fault {
            // An election needs all members of the cohort except one, and this primary takes part in none.
            HiddenFault::FullVolume => (!standbys.is_empty() && streaming.all(|streams| streams), FULL_AFTER),
            HiddenFault::UnfinishedPromotion => (streaming.any(|streams| streams), PROMOTION_TIMEOUT),
        };
        (can_elect && lasts_for >= replace_after).then_some(EvictionCause::Fault(fault))
    }

    fn is_abandoned(&self, pod: &str) -> bool {
        self.stranded.get(pod).is_some_and(|time| *time >= ABANDONED_AFTER)
    }

    /// True if commits have enough copies for the durability policy without the stranded standbys.
    fn has_copies(&self, standbys: &[(&String, &PoolerState)]) -> bool {
        let streaming = standbys.iter().filter(|(_, member)| member.streaming);
        let cells = streaming.clone().map(|(_, member)| member.id.cell.as_str());
        let cells: BTreeSet<&str> = cells.chain(self.roles.primary_cell()).collect();
        // The primary has a copy too.
        self.durability.is_met_by(streaming.count() + 1, cells.len())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use DurabilityPolicy::{AtLeast2, MultiCellAtLeast2};

    use super::*;

    /// A standby in a cell, which streams, is stranded, or neither.
    pub(crate) fn standby(cell: &str, streaming: bool, abandoned: bool) -> PoolerState {
        let id = crate::topology::PoolerId { cell: cell.to_owned(), name: String::new() };
        PoolerState {
            role: Some(Role::Standby),
            streaming,
            abandoned,
            in_cohort: true,
            id,
            ..PoolerState::default()
        }
    }

    /// A shard whose primary is pod `a` in cell 1.
    pub(crate) fn roles(serving_writes: Truth, standbys: &[(&str, PoolerState)]) -> Roles {
        let primary = PoolerState { role: Some(Role::Primary), ..standby("1", false, false) };
        let members = standbys.iter().map(|(pod, member)| ((*pod).to_owned(), member.clone()));
        Roles {
            primary: Some("a".to_owned()),
            serving_writes,
            members: members.chain([("a".to_owned(), primary)]).collect(),
            ..Roles::default()
        }
    }

    pub(crate) fn one_stranded(serving: Truth, cell: &str) -> Roles {
        roles(serving, &[("b", standby(cell, true, false)), ("c", standby("1", false, true))])
    }

    pub(crate) fn all_stranded(serving: Truth) -> Roles {
        roles(serving, &[("b", standby("2", false, true)), ("c", standby("1", false, true))])
    }

    /// A shard whose primary has a full volume.
    pub(crate) fn full(standbys: &[(&str, PoolerState)]) -> Roles {
        let mut roles = roles(Truth::False, standbys);
        roles.members.get_mut("a").unwrap().hidden_fault = Some(HiddenFault::FullVolume);
        roles
    }

    /// The step after a state has lasted for some seconds.
    fn after(
        seconds: u64,
        roles: &Roles,
        durability: DurabilityPolicy,
        is_calm: bool,
    ) -> Option<FreeingStep> {
        let time = Duration::from_secs(seconds);
        let stranded = roles.members.iter().filter(|(_, member)| member.abandoned);
        let silent_for = if roles.serving_writes == Truth::True { Duration::ZERO } else { time };
        let stranded = stranded.map(|(pod, _)| (pod.as_str(), time)).collect();
        let fault = roles.hidden_fault().map(|fault| (fault, time));
        StrandedShard { roles, durability, stranded, silent_for, fault, is_calm, may_evict: true }.step()
    }

    #[test]
    fn a_stranded_standby_is_removed_from_the_cohort() {
        let freed =
            Some(FreeingStep::Remove { pod: "c".to_owned(), id: (&standby("1", false, true).id).into() });
        for (what, time, roles, policy, expected) in [
            ("for long enough", 30, one_stranded(Truth::True, "1"), AtLeast2, &freed),
            ("it may be recruited just now", 29, one_stranded(Truth::True, "1"), AtLeast2, &None),
            ("the copies are in one cell", 600, one_stranded(Truth::True, "1"), MultiCellAtLeast2, &None),
            ("they are in two", 30, one_stranded(Truth::True, "2"), MultiCellAtLeast2, &freed),
            ("no writes are known to be served", 59, one_stranded(Truth::Unknown, "1"), AtLeast2, &None),
        ] {
            assert_eq!(after(time, &roles, policy, true), *expected, "{what}");
        }
    }

    #[test]
    fn the_primary_is_evicted_if_all_standbys_are_stranded() {
        let cause = EvictionCause::AbandonedFailover;
        let evicted = Some(FreeingStep::Evict { primary: "a".to_owned(), cause });
        let unseen = Roles { unseen: vec!["pooler d".to_owned()], ..all_stranded(Truth::Unknown) };
        let without_primary = Roles { primary: None, ..all_stranded(Truth::Unknown) };
        let silent =
            roles(Truth::Unknown, &[("b", standby("1", false, false)), ("c", standby("1", false, true))]);
        for (what, time, roles, is_calm, expected) in [
            ("for long enough", 60, all_stranded(Truth::Unknown), true, &evicted),
            ("writes are known to be refused", 60, all_stranded(Truth::False), true, &evicted),
            ("it may pass", 59, all_stranded(Truth::Unknown), true, &None),
            ("writes are served", 600, all_stranded(Truth::True), true, &None),
            ("a standby is being replaced", 600, all_stranded(Truth::Unknown), false, &None),
            ("somebody does not answer", 600, unseen, true, &None),
            ("nobody leads", 600, without_primary, true, &None),
            ("one is only slow", 600, silent, true, &None),
        ] {
            assert_eq!(after(time, &roles, AtLeast2, is_calm), *expected, "{what}");
        }
    }

    #[test]
    fn a_primary_with_a_full_volume_is_evicted_if_the_others_can_elect_one() {
        let cause = EvictionCause::Fault(HiddenFault::FullVolume);
        let evicted = Some(FreeingStep::Evict { primary: "a".to_owned(), cause });
        let [follows, apart] = [true, false].map(|streaming| standby("1", streaming, false));
        let followed = full(&[("b", follows.clone()), ("c", follows.clone())]);
        let unseen = Roles { unseen: vec!["pooler d".to_owned()], ..followed.clone() };
        let with_room = roles(Truth::False, &[("b", follows.clone())]);
        for (what, time, roles, is_calm, expected) in [
            ("for long enough", 30, followed.clone(), true, &evicted),
            ("it may free some space", 29, followed.clone(), true, &None),
            ("a standby does not follow", 600, full(&[("b", follows), ("c", apart)]), true, &None),
            ("without a standby", 600, full(&[]), true, &None),
            ("a standby is being replaced", 600, followed, false, &None),
            ("somebody does not answer", 600, unseen, true, &None),
            ("the volume is not full", 600, with_room, true, &None),
        ] {
            assert_eq!(after(time, &roles, AtLeast2, is_calm), *expected, "{what}");
        }
    }

    #[test]
    fn a_primary_whose_promotion_did_not_end_is_evicted_if_a_standby_follows() {
        let cause = EvictionCause::Fault(HiddenFault::UnfinishedPromotion);
        let evicted = Some(FreeingStep::Evict { primary: "a".to_owned(), cause });
        let promoted = |streaming: bool| {
            let standbys = [("b", standby("1", streaming, false)), ("c", standby("1", false, false))];
            let mut roles = roles(Truth::False, &standbys);
            roles.members.get_mut("a").unwrap().hidden_fault = Some(HiddenFault::UnfinishedPromotion);
            roles
        };
        for (what, time, roles, expected) in [
            ("for long enough", 60, promoted(true), &evicted),
            ("it may still end", 59, promoted(true), &None),
            ("no standby follows", 600, promoted(false), &None),
        ] {
            assert_eq!(after(time, &roles, AtLeast2, true), *expected, "{what}");
        }
    }
}
