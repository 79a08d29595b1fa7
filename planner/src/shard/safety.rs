//! Decides if an instance may be disrupted. Each purpose has its list of guards.
//!
//! A step that nobody has asked for needs two independent signs, and a way back. The random world produces each false alarm for a
//! healthy shard, which must get no action (`a_healthy_database_is_left_alone`).
//!
//! | step | first sign | second sign | false alarms of the first |
//! |---|---|---|---|
//! | elect | The primary's pooler is unreachable, or its PostgreSQL is down. | No voter has heard from it, or the kubelet reports its end. | an operator that is cut off; a busy pooler |
//! | end a hung primary | A test commit has waited for 30 s. | No instance has got further in the WAL. | a lock; a pooler without connections |
//! | depose | The standbys have promised a later term, the volume is full, or a promotion is unfinished. | It serves no writes, and all voters answer. | a running election |
//! | restart | It has not followed for a minute. | It is not ready or is stopped, and its log shows no progress. | a long recovery; a full volume; a lasting fatal error |
//! | restart a deadlocked pooler | It has answered no call for 20 s. | A further call shows that it waits for its own lock. | a busy pooler |
//! | rewind | It has not followed for a minute. | A primary serves writes, and all other voters follow. | replay from the archive |
//! | replace its data | Rewinds have not helped. | The others have enough copies, and a backup can be restored. | a running rewind |
//! | remove from the cohort | It has promised a later term for 30 s, or has left the spec. | The primary serves writes with enough copies. | a running election |
//! | move | It shares its node with a voter. | Another node has room, and all instances are healthy. | a scheduler that chooses otherwise |
//! | delete a lost local volume | Its Node is deleted or out of service. | That has lasted, or a person says so, and the others have enough copies. | a stopped machine |
//!
//! A deleted volume has no way back, so it also needs `replaceLostInstances` or a person.

use std::time::Duration;

use super::state::Membership;
use super::{Password, Pod, Pool, ShardState, Wait};
use crate::roles::{HiddenFault, PoolerState};
use crate::times::FRESH;

/// Like [`FRESH`], without a known primary. An election gets this much time after each replaced pod.
pub(super) const QUIET: Duration = Duration::from_mins(1);

/// The reason to disrupt an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// A primary that serves no writes makes way for another one. This waits for no backup and no rewind.
    Depose,
    /// A primary is elected, or a half-promoted instance is elected again. The election itself checks its quorum.
    Reelect,
    /// A stranded standby leaves the cohort.
    Free,
    /// An instance that can take part in no election gets a new pod. This needs no primary.
    Revive,
    /// A lost instance discards WAL. Repairs do not wait for a backup, because a lost instance has no part in it.
    Rewind,
    /// A lost instance gets a new pod.
    Restart,
    /// A lost instance gets a new volume.
    Recreate,
    /// A pod that serves is replaced.
    Replace,
    /// A pod is replaced without a known primary, because a person has allowed it.
    Force,
    /// An instance that serves is removed.
    Remove,
    /// A pod that serves nothing is replaced. This needs no healthy shard, so that a broken image can be replaced.
    ReplaceIdle,
    /// An instance that serves nothing is removed. It may have the only other copy of a commit.
    RemoveIdle,
    /// All pods are replaced at once, to move to another topology root. Holding one back would split the shard.
    Move,
    /// The primary hands over, although its pod stays.
    Switch,
    /// The primary hands over, because its pod terminates. This cancels a backup.
    Drain,
    /// The primary hands over, because its pooler refuses queries. This also cancels a backup.
    Resign,
}

/// A condition for a disruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(strum::EnumIter))]
pub(super) enum Guard {
    /// No instance is being rewound. An aborted rewind leaves unusable data.
    NoRewind,
    /// No backup is being taken. Any disruption could abort it.
    NoBackup,
    /// The instance is not a primary that is catching up with its archive. Its successor would not archive that WAL.
    NoBacklog,
    /// No volume grows.
    NoGrowth,
    /// A new pod starts. If it has a changed password, it can log in once the shard is healthy and has applied it.
    HasPassword,
    /// A new pod starts, and can log in at once.
    RightPassword,
    /// The backups belong to this shard, because an instance without data starts from them.
    OwnBackups,
    /// A primary is known, and serves writes.
    Primary,
    /// The topology and all poolers answer, except those of stuck pods.
    AllAnswer,
    /// Every instance has a pod that does not terminate, or one that is stuck on a dead node.
    AllExist,
    /// Every standby in the cohort has a pod that stays, because an election needs them.
    StandbysExist,
    /// All instances exist and are ready.
    AllReady,
    /// No pod is about to be deleted by its StatefulSet.
    NoneLeaving,
    /// All instances follow the primary, except detached ones that are replaced or removed anyway.
    AllFollow,
    /// All other members of the cohort follow the primary. Stuck pods are left out, and so are those that were started with a
    /// changed password, because the change waits for the repair.
    CohortFollows,
    /// The cohort has no member without a pod. Together with a disrupted one, it would prevent an election.
    WholeCohort,
    /// The other components had the time to notice that all pods are ready.
    Settled,
    /// Commits get enough copies without the instance.
    Copies,
    /// Like that, unless the instance is the only one, or one of only two voters, whose writes may wait until it is back.
    CopiesOrPair,
    /// The shard can do without the vote of an instance whose new pod would be a reader. That one is missing in each
    /// election, until a primary that serves writes removes it from the cohort.
    SpareVote,
}

impl Purpose {
    /// The guards, in the order in which they are reported.
    #[rustfmt::skip]
    fn guards(self) -> &'static [&'static [Guard]] {
        #[allow(clippy::enum_glob_use, reason = "the table names every guard")]
        use Guard::*;
        const PLANNED: &[Guard] = &[NoRewind, NoBackup, NoBacklog];
        const HEALTHY: &[Guard] = &[AllReady, NoneLeaving, Primary, AllFollow, WholeCohort, Settled];
        const STABLE: &[Guard] = &[NoRewind, NoGrowth, OwnBackups, AllExist, NoneLeaving];
        const ONLY_FAULT: &[Guard] = &[Primary, AllAnswer, CohortFollows];
        match self {
            Self::Depose =>      &[&[HasPassword, AllAnswer, StandbysExist, SpareVote]],
            Self::Reelect =>     &[&[NoRewind]],
            Self::Free =>        &[&[Primary, Copies]],
            Self::Revive =>      &[STABLE, &[HasPassword, SpareVote]],
            Self::Rewind =>      &[STABLE, ONLY_FAULT],
            Self::Restart =>     &[STABLE, ONLY_FAULT, &[HasPassword, SpareVote]],
            Self::Recreate =>    &[STABLE, ONLY_FAULT, &[HasPassword, Copies, SpareVote]],
            Self::Replace =>     &[PLANNED, &[RightPassword], HEALTHY, &[CopiesOrPair, SpareVote]],
            Self::Force =>       &[PLANNED, &[RightPassword, AllReady, NoneLeaving, Settled, SpareVote]],
            Self::Remove =>      &[PLANNED, HEALTHY, &[Copies]],
            Self::ReplaceIdle => &[PLANNED, &[HasPassword, SpareVote]],
            Self::RemoveIdle =>  &[PLANNED, &[Primary, Copies]],
            Self::Move =>        &[&[RightPassword]],
            Self::Switch =>      &[PLANNED, HEALTHY],
            Self::Drain =>       &[&[NoRewind, Primary, StandbysExist, CohortFollows]],
            Self::Resign =>      &[&[NoRewind, AllAnswer, StandbysExist, CohortFollows]],
        }
    }
}

/// Succeeds if the instance with this name may be disrupted now. Its pod need not exist.
pub fn may_go(shard: &ShardState, pod: &str, purpose: Purpose) -> Result<(), Wait> {
    let guards = purpose.guards().iter().copied().flatten();
    #[cfg(test)]
    let guards = guards.filter(|guard| super::tests::REMOVED.get() != Some(**guard));
    guards.into_iter().find_map(|guard| guard.objection(shard, pod, purpose)).map_or(Ok(()), Err)
}

impl Guard {
    fn objection(self, shard: &ShardState, leaving: &str, purpose: Purpose) -> Option<Wait> {
        let roles = &shard.roles;
        let pod =
            |objects: &dyn Fn(&Pod) -> bool| Some(shard.pods.iter().find(|pod| objects(pod))?.name.clone());
        let in_cohort = |objects: &dyn Fn(&str, &PoolerState) -> bool| {
            let found = roles.members.iter().find(|(pod, member)| member.in_cohort && objects(pod, member));
            found.map(|(pod, _)| pod.clone())
        };
        let is_gone = |pod: &str| shard.living(pod).is_none();
        let is_repair =
            matches!(purpose, Purpose::Revive | Purpose::Rewind | Purpose::Restart | Purpose::Recreate);
        let is_stuck = |pod: &str| is_repair && pod != leaving && shard.is_stuck(pod);
        match self {
            Self::NoRewind => {
                // A pooler locks up before it touches the data, and the call to it would not end.
                let is_locked_up = |pod: &String| {
                    pod == leaving && roles.members.get(pod).is_some_and(|member| member.is_locked_up)
                };
                shard.rewinding.clone().filter(|pod| !is_locked_up(pod)).map(Wait::Rewind)
            }
            Self::NoBackup => shard.backups.source(shard.time).map(|pod| Wait::Backup(pod.to_owned())),
            Self::NoBacklog => {
                shard.backups.backlog.filter(|_| roles.primary.as_deref() == Some(leaving)).map(Wait::Archive)
            }
            Self::NoGrowth => shard.growth.clone().map(Wait::Growth),
            Self::HasPassword => (shard.password == Password::Missing).then_some(Wait::Password),
            Self::RightPassword => (shard.password != Password::Right).then_some(Wait::Password),
            Self::OwnBackups => shard.foreign.clone().map(|(reason, message)| Wait::Foreign(reason, message)),
            Self::Primary => (!roles.is_led()).then_some(Wait::NoPrimary { can_be_forced: false }),
            // An election and a handover need each vote.
            Self::AllAnswer if !is_repair => roles.unseen.first().cloned().map(Wait::NoAnswer),
            Self::AllAnswer => shard.first_unseen().cloned().map(Wait::NoAnswer),
            Self::AllExist => {
                let is_held = |pod: &str| {
                    let set = pod.rsplit_once('-').map(|(set, _)| set);
                    shard.pools.iter().any(|pool| set == Some(&pool.set) && awaits_primary(shard, pool))
                };
                shard
                    .pod_names()
                    .into_iter()
                    .find(|pod| is_gone(pod) && !is_held(pod) && !is_stuck(pod))
                    .map(Wait::Terminating)
            }
            Self::StandbysExist => {
                let goes = |pod: &str| shard.living(pod).is_none_or(|pod| shard.is_leaving(pod));
                in_cohort(&|pod, _| pod != leaving && goes(pod)).map(Wait::Terminating)
            }
            Self::AllReady => unready(shard),
            Self::NoneLeaving => pod(&|pod| shard.is_leaving(pod)).map(Wait::Leaving),
            Self::AllFollow => {
                let may_lag = |pod: &Pod| shard.membership(pod) == Membership::Detached && is_due(shard, pod);
                pod(&|pod| !shard.is_full_member(pod) && !may_lag(pod)).map(Wait::NotFollowing)
            }
            Self::CohortFollows => in_cohort(&|pod, member| {
                pod != leaving && !member.is_up_to_date() && !member.locked_out && !is_stuck(pod)
            })
            .map(Wait::NotFollowing),
            Self::WholeCohort => {
                let former = || roles.former.first().map(|id| id.name.clone());
                in_cohort(&|pod, _| is_gone(pod)).or_else(former).map(Wait::GoneMember)
            }
            Self::Settled => {
                let pause = if roles.is_led() { FRESH } else { QUIET };
                // An orchestrator that has not reached a new pod yet removes it from the cohort again.
                let new_cohort = shard.has_new_cohort.then_some(Wait::NewCohort);
                pod(&|pod| pod.ready_for < pause).map(Wait::JustReady).or(new_cohort)
            }
            Self::CopiesOrPair if shard.durability.is_single() || shard.is_pair() => None,
            Self::Copies | Self::CopiesOrPair => {
                (!shard.has_copies_without(leaving)).then(|| Wait::Copies(leaving.to_owned()))
            }
            Self::SpareVote => {
                shard.living(leaving).filter(|pod| shard.loses_its_vote(pod))?;
                // These steps bring writes back, so they cannot wait for writes.
                if matches!(purpose, Purpose::Depose | Purpose::Revive) && can_elect_without(shard, leaving) {
                    return None;
                }
                [Self::Primary, Self::Copies]
                    .into_iter()
                    .find_map(|guard| guard.objection(shard, leaving, purpose))
            }
        }
    }
}

/// True if all other members of the cohort can vote, and are enough for the durability policy. They need not follow.
/// False without a known primary, because only that one tells the cohort.
fn can_elect_without(shard: &ShardState, leaving: &str) -> bool {
    let others = shard.roles.members.iter().filter(|(pod, member)| member.in_cohort && *pod != leaving);
    let voters = others.map(|(pod, member)| {
        let votes =
            member.role.is_some() && !member.stopped && member.hidden_fault != Some(HiddenFault::FullVolume);
        shard.living(pod).filter(|pod| votes && !shard.is_leaving(pod))
    });
    let voters: Option<Vec<&Pod>> = voters.collect();
    shard.roles.former.is_empty() && voters.is_some_and(|voters| shard.are_enough(voters))
}

/// The first instance that is missing or not ready. If only another container, such as an exporter, is not ready,
/// this does not prevent the replacement or removal of the pod.
fn unready(shard: &ShardState) -> Option<Wait> {
    shard.pools.iter().find_map(|pool| {
        if pool.awaits_stateful_set() && shard.pods_of(pool).next().is_some() {
            return Some(Wait::NoStatefulSet(pool.name.clone()));
        }
        (0..shard.replicas(pool)).find_map(|ordinal| match shard.pod(pool, ordinal) {
            Some(pod) if pod.terminating => Some(Wait::Terminating(pod.name.clone())),
            Some(pod) if pod.ready || (pod.serving && is_due(shard, pod)) => None,
            Some(pod) => Some(Wait::NotReady(pod.name.clone())),
            None if awaits_primary(shard, pool) => None,
            None => (!pool.is_orphaned()).then(|| Wait::NoPod { pool: pool.name.clone(), ordinal }),
        })
    })
}

/// True if a pool gets no new pods, because they would be readers without a primary.
fn awaits_primary(shard: &ShardState, pool: &Pool) -> bool {
    pool.is_read_only && !shard.roles.is_led()
}

/// True if a pod must be replaced, or can be removed next.
fn is_due(shard: &ShardState, pod: &Pod) -> bool {
    let surplus = shard.surplus().into_iter().filter_map(|(_, pod)| pod);
    shard.outdated().map(|(pod, _)| pod).chain(surplus).any(|due| due.name == pod.name)
}
