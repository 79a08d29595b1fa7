//! Instances whose roles and answers a test sets.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use multigres_crds::v1alpha1::{MultiShardSpec, Truth};
use multigres_planner::backup::survey::Survey;
use multigres_planner::roles::{Failure, Vacancy};
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::Notify;
use tokio::time::sleep;

use crate::components::{
    Access, BackupOrder, Backups, Commit, Components, Consensus, Coverage, DirectClients, ElectionOrder,
    Error, Finding, Mode, PoolerId, Poolers, Role, Roles, Run, SYNCHRONIZE_SUBSCRIPTIONS, Sql, StoredBackup,
    SurveyOrder,
};

#[derive(Clone)]
pub struct Instances {
    pub state: Arc<Mutex<State>>,
    /// Ends the probe of the primary.
    pub unreachable: Arc<Notify>,
}

#[derive(Default)]
pub struct State {
    pub roles: Roles,
    pub passes: usize,
    pub elections: usize,
    /// Number of elections that fail before one succeeds.
    pub failures: usize,
    /// The notice of a rewind on the volume of the last instance.
    pub notice: &'static str,
    /// The verifier of the superuser's password.
    pub verifier: String,
    /// The result of each inspection.
    pub finding: Option<Finding>,
    /// The kind of commit that never ends.
    pub hanging: Option<Commit>,
    /// The result of each survey of the repository.
    pub survey: Option<Survey>,
}

impl State {
    pub fn promote(&mut self, primary: &str, term: i64) {
        let roles = &mut self.roles;
        for (pod, member) in &mut roles.members {
            member.role = Some(if pod == primary { Role::Primary } else { Role::Standby });
        }
        (roles.primary, roles.term) = (Some(primary.to_owned()), Some(term));
        (roles.serving_writes, roles.vacancy) = (Truth::True, None);
    }

    /// Lets the first instance fail as the primary.
    pub fn vacate(&mut self, is_confirmed: bool) {
        let roles = &mut self.roles;
        let mut voters: Vec<String> = roles.members.keys().cloned().collect();
        let (primary, failure) = (voters.remove(0), Failure::Unreachable);
        roles.members.get_mut(&primary).unwrap().role = None;
        (roles.primary, roles.term, roles.serving_writes) = (None, None, Truth::Unknown);
        roles.vacancy = Some(Vacancy { primary, term: 1, failure, is_confirmed, voters, has_rival: false });
    }
}

#[async_trait]
impl Poolers for Instances {
    async fn roles(&self, _: &Access, _: &MultiShardSpec) -> Roles {
        let mut state = self.state.lock();
        state.passes += 1;
        state.roles.clone()
    }

    async fn roles_without(&self, global: &Access, shard: &MultiShardSpec, lost: Option<&str>) -> Roles {
        let mut seen = State { roles: self.roles(global, shard).await, ..State::default() };
        if lost.is_some() && seen.roles.primary.as_deref() == lost {
            seen.vacate(true);
        }
        seen.roles
    }
}

#[async_trait]
impl Consensus for Instances {
    async fn elect(
        &self,
        _: &Access,
        _: &MultiShardSpec,
        order: &ElectionOrder,
        _: &dyn DirectClients,
    ) -> Result<Option<String>, String> {
        // Passes run in the meantime, and must not begin another election.
        sleep(Duration::from_secs(5)).await;
        let mut state = self.state.lock();
        state.elections += 1;
        if state.elections <= state.failures {
            return Err("too few have voted".to_owned());
        }
        state.promote(&order.to, 2);
        Ok(Some(order.to.clone()))
    }

    async fn until_unreachable(&self, _: SocketAddr, _: std::time::Duration) {
        self.unreachable.notified().await;
    }
}

#[async_trait]
impl Sql for Instances {
    async fn execute(
        &self,
        _: &Access,
        _: &MultiShardSpec,
        statements: String,
    ) -> Result<Option<String>, Error> {
        let mut state = self.state.lock();
        if let Some((_, rest)) = statements.split_once("alter role \"postgres\" password '") {
            rest.split('\'').next().unwrap().clone_into(&mut state.verifier);
        }
        let is_read = statements.starts_with("select rolpassword");
        Ok(Some(if is_read { state.verifier.clone() } else { "[]".to_owned() }))
    }

    async fn query(
        &self,
        _: &Access,
        pooler: &PoolerId,
        statements: String,
    ) -> Result<Option<String>, Error> {
        let (mut state, is_last) = (self.state.lock(), pooler.name.ends_with("-2"));
        if is_last && statements.ends_with("to '/data/rewound/notice'") {
            state.notice = "";
        }
        if let Some(Finding::Answer(answer, _)) = &mut state.finding
            && statements == SYNCHRONIZE_SUBSCRIPTIONS
        {
            answer.asynchronous_subscriptions.clear();
        }
        let discarded = if is_last { state.notice } else { "" };
        Ok(Some(json!({"discarded": discarded, "has_role": true, "uses_role": true}).to_string()))
    }

    async fn inspect(&self, _: &Access, _: &MultiShardSpec, _: &PoolerId) -> Option<Finding> {
        self.state.lock().finding.clone()
    }

    async fn test_commit(&self, _: &Access, _: &PoolerId, commit: Commit) -> Result<(), Option<String>> {
        while self.state.lock().hanging == Some(commit) {
            sleep(Duration::from_secs(1)).await;
        }
        Ok(())
    }
}

#[async_trait]
impl Backups for Instances {
    async fn mark_backups(&self, _: &Access, _: &MultiShardSpec) -> Result<Option<String>, Error> {
        Err(Error::Absent)
    }

    async fn begin_backup(&self, _: &Access, _: &MultiShardSpec, _: &BackupOrder) -> Result<(), Error> {
        Err(Error::Absent)
    }

    async fn look_at_backup(&self, _: &Access, _: &BackupOrder) -> Result<Run<StoredBackup>, Error> {
        Err(Error::Absent)
    }

    async fn survey(
        &self,
        _: &Access,
        _: &MultiShardSpec,
        _: &SurveyOrder,
    ) -> Result<(Survey, Coverage), Error> {
        self.state.lock().survey.clone().map(|survey| (survey, Coverage::default())).ok_or(Error::Absent)
    }
}

impl From<Instances> for Components {
    fn from(fake: Instances) -> Self {
        let fake = Arc::new(fake);
        Self {
            poolers: fake.clone(),
            consensus: fake.clone(),
            backups: fake.clone(),
            sql: fake,
            finds_backups: true,
            ..Self::new(Mode::Simulated)
        }
    }
}
