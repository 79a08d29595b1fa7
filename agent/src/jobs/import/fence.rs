//! The fence of the source. A client can override `default_transaction_read_only`, so each table also gets a trigger.
//!
//! Every writer passes this gate: it shares an advisory lock until its transaction ends, and fails if the sequence `state` is 2.
//! So whoever holds that lock alone knows that no write is under way. No snapshot hides a change of a sequence.

use anyhow::Result;
use postgres_protocol::escape::escape_identifier;
use serde_json::json;

use super::Job;
use crate::system::outcome::refusal;
use crate::system::pause;

/// The keys of the advisory lock.
pub const GATE: &str = "1836411252, 1";
pub const MAY_FENCE: &str = "select pg_catalog.pg_has_role(datdba, 'usage') and pg_catalog.pg_has_role('pg_signal_backend', 'usage') \
    from pg_catalog.pg_database where datname = pg_catalog.current_database()";
/// True if the fence is built. Another role could create a schema with its name, and let this one run its code.
const IS_BUILT: &str = "exists (select from pg_catalog.pg_namespace where nspname = :'slot' \
    and pg_catalog.pg_get_userbyid(nspowner) = current_user)";

impl Job<'_> {
    /// Runs a script of the fence. psql replaces no variable in the body of a function, and the name of the slot is the Job's own.
    fn fence(&self, script: &str) -> Result<String> {
        let psql = self.at_source().set("is_built", IS_BUILT).set("end_sessions", sql!("fence_sessions"));
        psql.run(&script.replace("$SLOT", &self.slot).replace("$GATE", GATE))
    }

    /// Runs a script again and again while long transactions keep their locks. So no client waits long.
    fn patiently(&self, script: &str) -> Result<()> {
        let attempt = || self.fence(&format!("set lock_timeout = '2s';\n{script}")).map(drop);
        for _ in 1..20 {
            if attempt().is_ok() {
                return Ok(());
            }
            pause(3000);
        }
        attempt()
    }

    /// Builds the open gate.
    pub(super) fn build_fence(&self) -> Result<()> {
        if self.at_source().command(MAY_FENCE)? != "t" {
            return Err(refusal(
                "the user may not fence the source; make it the owner of the database, and grant it pg_signal_backend",
            ));
        }
        self.fence(sql!("fence_gate"))?;
        self.patiently(sql!("fence_triggers"))
    }

    /// After this, no write can commit.
    pub(super) fn close_fence(&self) -> Result<()> {
        let advice =
            "The source may be read-only. If the cutover cannot end, remove importFrom and run there";
        self.note(&json!({}), &format!("{advice}: {}", self.how_to_lift()))?;
        self.fence(sql!("fence_close")).map(drop)
    }

    pub(super) fn open_fence(&self) -> Result<()> {
        self.fence(sql!("fence_open")).map(drop)
    }

    pub(super) fn remove_fence(&self) -> Result<()> {
        if self.fence("select :is_built")? != "t" {
            return Ok(());
        }
        self.open_fence()?;
        self.patiently(sql!("fence_remove"))
    }

    /// The statements with which a person removes the fence.
    pub(super) fn how_to_lift(&self) -> String {
        format!(
            "SET default_transaction_read_only = off; DROP SCHEMA {} CASCADE; ALTER DATABASE {} RESET default_transaction_read_only;",
            self.slot,
            escape_identifier(&self.source.database)
        )
    }
}
