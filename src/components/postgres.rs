//! Administers PostgreSQL through the poolers. This file runs the SQL of the controllers.

pub mod administration;
pub mod backups;
pub mod commits;
pub mod health;
pub mod instance;

use std::time::Duration;

use async_trait::async_trait;
use futures::future::join_all;
use multigres_crds::v1alpha1::MultiShardSpec;
use multigres_planner::roles::PoolerId;

use self::commits::Commit;
use super::consensus::observe::{leader_of, observe_poolers};
use super::sql::{self, END_DIRECT_SESSIONS};
use super::{Access, Client, Error, Finding};
use crate::times::BOUND;

/// Longest duration of a transaction. It may create a database or an extension.
const TRANSACTION: Duration = Duration::from_secs(15);

/// Statements of the superuser.
#[async_trait]
pub trait Sql: Send + Sync {
    /// Runs SQL on the primary of a shard as the superuser, in one transaction. Returns the first value, if the first
    /// statement has a result.
    async fn execute(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        statements: String,
    ) -> Result<Option<String>, Error>;

    /// Like [`Self::execute`], on one instance, which may be a standby.
    async fn query(
        &self,
        global: &Access,
        pooler: &PoolerId,
        statements: String,
    ) -> Result<Option<String>, Error>;

    /// Inspects an instance. None if it does not answer.
    async fn inspect(&self, global: &Access, shard: &MultiShardSpec, pooler: &PoolerId) -> Option<Finding> {
        global.inspect(shard, pooler).await
    }

    /// Lets a primary commit, however long that takes. The error has the text of a refusal, or None if the call was lost.
    async fn test_commit(
        &self,
        global: &Access,
        primary: &PoolerId,
        commit: Commit,
    ) -> Result<(), Option<String>> {
        global.test_commit(primary, commit).await
    }
}

#[async_trait]
impl Sql for Client {
    async fn execute(
        &self,
        global: &Access,
        shard: &MultiShardSpec,
        statements: String,
    ) -> Result<Option<String>, Error> {
        let poolers = observe_poolers(global, shard).await?;
        sql::execute(leader_of(&poolers)?.pooler, statements, TRANSACTION).await
    }

    async fn query(
        &self,
        global: &Access,
        pooler: &PoolerId,
        statements: String,
    ) -> Result<Option<String>, Error> {
        sql::in_session(&global.pooler(pooler).await?, None, statements, BOUND).await
    }
}

impl Access {
    /// Ends the sessions of direct clients that are at least `age` old, unless the instance is a primary.
    pub async fn end_sessions(&self, standby: &PoolerId, age: Duration) -> Result<(), Error> {
        let query = format!(
            "{END_DIRECT_SESSIONS} and pg_catalog.pg_is_in_recovery() \
             and pg_catalog.age(pg_catalog.now(), backend_start) operator(pg_catalog.>=) '{} seconds'",
            age.as_secs()
        );
        sql::in_session(&self.pooler(standby).await?, None, query, BOUND).await.map(drop)
    }

    /// Ends sessions of direct clients that have taken the reserved connections of an instance. Returns their number.
    pub async fn free_reserve(&self, pooler: &PoolerId) -> Result<u32, Error> {
        let pooler = self.pooler(pooler).await?;
        Ok(sql::ask(&pooler, include_str!("postgres/free_reserve.sql")).await?.parse().unwrap_or_default())
    }

    /// Lets all poolers of a shard open spare connections to PostgreSQL, before the password of the superuser changes.
    pub async fn open_connections(&self, shard: &MultiShardSpec) {
        let poolers = observe_poolers(self, shard).await.unwrap_or_default();
        join_all(poolers.iter().map(|observed| sql::open_connections(observed.record()))).await;
    }
}
