//! Collects the votes of an election.

use futures::future::join_all;
use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::DurabilityPolicy;
use multigres_planner::logins::IS_NEW_COPY;
use multigres_planner::succession::{Position, Voter, lsn, needs_absent_voter};
use tokio::time::{Instant, sleep, timeout};

use super::roles::{ObservedPooler, ballots};
use super::term::{DEMOTION, POLL, RECRUITMENT, Term, is_replaying, voter};
use crate::components::proto::multigres::{Id, ShardRule};
use crate::components::registered::Pooler;
use crate::components::sql;
use crate::times::BOUND;

/// Query: has this standby read the whole archive? It must wait for WAL, and its `restore_command` must not have timed out.
const HAS_READ_ARCHIVE: &str = "select wait_event in ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream') \
     and coalesce(pg_catalog.now() - modification > '15 s', true) \
     from pg_catalog.pg_stat_activity, pg_catalog.pg_stat_file('../archive-timeout', true) where backend_type = 'startup'";
/// A new copy of a backup may vote only while this file is recent and not empty. See `votes.sql`.
const MAY_VOTE: &str = "/data/may-vote";

/// The members of a cohort.
pub struct Electorate<'a> {
    members: Vec<Member<'a>>,
    policy: DurabilityPolicy,
}

struct Member<'a> {
    id: &'a Id,
    /// The member's pooler. None if it cannot vote.
    observed: Option<&'a ObservedPooler>,
    /// True for a new copy of a backup.
    is_copy: bool,
    /// False for a third voter that is outside of the cohort, and so has acknowledged no commit.
    has_acknowledged: bool,
    /// The member's WAL position, or why it has not voted. Before the first vote, the position comes from its status.
    vote: Result<Position, String>,
}

impl<'a> Electorate<'a> {
    /// The members of the rule `whole`. Its cohort is that of `outgoing`, possibly with the third voter added back.
    pub async fn of(
        poolers: &'a [ObservedPooler],
        whole: &'a ShardRule,
        outgoing: &ShardRule,
        policy: DurabilityPolicy,
    ) -> Self {
        let members: Vec<_> = ballots(poolers, whole)
            .into_iter()
            .map(|(id, observed)| Member::new(id, observed, outgoing))
            .collect();
        Self { members: join_all(members).await, policy }
    }

    /// Recruits members for a term after this one until their votes `suffice`, and returns that term. `at` is the current time.
    pub async fn recruit(
        &mut self,
        mut term: Term,
        at: Timestamp,
        suffice: impl Fn(&[Voter]) -> bool,
    ) -> Result<Term, String> {
        self.check_copies()?;
        let began = Instant::now();
        // While a replay is awaited, each round has a new term, so that the orchestrators always see a recent promise.
        loop {
            let voters = self.members.iter().filter(|member| member.observed.is_some() && !member.is_copy);
            let last = voters.max_by_key(|member| is_replaying(&member.vote));
            term = term.ahead_of_orchestrators(last.map(|member| member.id.clone()), at + began.elapsed());
            let calls: Vec<_> =
                self.members.iter_mut().map(|member| member.vote_unless_copy(&term)).collect();
            join_all(calls).await;
            if suffice(&self.voters()) {
                return Ok(term);
            }
            if began.elapsed() > RECRUITMENT || !self.members.iter().any(|member| is_replaying(&member.vote))
            {
                break;
            }
            sleep(POLL).await;
        }
        self.check_copies()?;
        // If two volumes are lost, the archive may have the last copy of a commit.
        let needs_archive = self.with_new_volumes().len() > 1;
        // The copies vote one after the other, so that no orchestrator can elect with the copies alone.
        for member in &mut self.members {
            if let Some(copy) = member.observed.filter(|_| member.is_copy) {
                member.vote = vote_of_copy(&term, copy, needs_archive).await;
            }
        }
        Ok(term)
    }

    /// The reasons for which members that answer have not voted, each after a semicolon.
    pub fn refusals(&self) -> String {
        let refusal = |member: &Member| {
            Some(format!("; pod {}: {}", member.observed?.record().pod(), member.vote.as_ref().err()?))
        };
        self.members.iter().filter_map(refusal).collect()
    }

    /// The members, for the choice of the successor.
    pub fn voters(&self) -> Vec<Voter> {
        let voter = |member: &Member| match member.observed {
            Some(observed) => voter(observed.record(), member.vote.clone()),
            None => Voter { pod: String::new(), cell: member.id.cell.clone(), recruited: None },
        };
        self.members.iter().map(voter).collect()
    }

    /// The poolers that have voted, or those that answer but have not.
    pub fn poolers(&self, have_voted: bool) -> Vec<&'a Pooler> {
        let members = self.members.iter().filter(|member| member.vote.is_ok() == have_voted);
        members.filter_map(|member| member.observed).map(ObservedPooler::record).collect()
    }

    /// The pods that may have acknowledged commits with a former volume.
    fn with_new_volumes(&self) -> Vec<&'a str> {
        let members = self.members.iter().filter(|member| member.has_acknowledged && member.is_copy);
        members.filter_map(|member| Some(member.observed?.record().pod())).collect()
    }

    /// Fails if the votes of new copies could hide a commit that an absent member still has.
    fn check_copies(&self) -> Result<(), String> {
        let pods = self.with_new_volumes();
        let Some(pod) = pods.first().filter(|_| needs_absent_voter(&self.voters(), self.policy, &pods))
        else {
            return Ok(());
        };
        Err(format!(
            "pod {pod} has a new or rolled-back volume, so an absent voter may have the last copy of some commits. Bring \
             that voter back, or give those commits up by removing the file /data/copied in this pod"
        ))
    }
}

impl<'a> Member<'a> {
    async fn new(id: &'a Id, observed: Option<&'a ObservedPooler>, outgoing: &ShardRule) -> Self {
        let answer = async { sql::ask(observed?.record(), IS_NEW_COPY).await.ok() }.await;
        // A member that refuses the query might be a new copy, so it gets no vote. Only a demoted primary is expected to refuse.
        let observed = observed.filter(|observed| answer.is_some() || observed.is_demoted_by_vote());
        let is_copy = answer.is_some_and(|answer| answer == "t");
        let vote = observed.and_then(ObservedPooler::position).ok_or_else(|| "it does not answer".to_owned());
        Self { id, observed, is_copy, has_acknowledged: outgoing.cohort_members.contains(id), vote }
    }

    async fn vote_unless_copy(&mut self, term: &Term) {
        match self.observed {
            Some(_) if self.is_copy => self.vote = Err("it is a new copy".to_owned()),
            Some(observed) => self.vote = vote_of(term, observed).await,
            None => {}
        }
    }
}

/// Permits one vote of a new copy. After its vote, the copy fetches no more WAL from the archive.
async fn vote_of_copy(term: &Term, copy: &ObservedPooler, needs_archive: bool) -> Result<Position, String> {
    let has_read = async {
        while needs_archive && !sql::confirms(copy.record(), HAS_READ_ARCHIVE).await {
            sleep(POLL).await;
        }
    };
    timeout(BOUND, has_read).await.map_err(|_| "it has not reached the end of the archive")?;
    let permit = |may_vote: bool| format!("copy (select where {may_vote}) to '{MAY_VOTE}'");
    sql::ask(copy.record(), &permit(true)).await.map_err(|error| error.to_string())?;
    let vote = vote_of(term, copy).await;
    // If the withdrawal fails, the permission expires by itself.
    drop(sql::ask(copy.record(), &permit(false)).await);
    vote
}

async fn vote_of(term: &Term, observed: &ObservedPooler) -> Result<Position, String> {
    if !observed.is_demoted_by_vote() {
        return term.vote(observed.record()).await;
    }
    // After the clean shutdown of a demotion, nothing is left to replay.
    let replayed = lsn(observed.replayed()).unwrap_or_default();
    term.recruit(observed.record(), DEMOTION).await.map(|at| Position { lsn: at.lsn.max(replayed), ..at })
}
