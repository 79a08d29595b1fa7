//! The passwords of superusers that are known to be right.

use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use multigres_planner::logins::is_verifier_of;
use multigres_planner::password::StoredPassword;
use tokio::time::Instant;

use crate::apply::MANAGER;
use crate::memory::{Memories, PerObject};

/// The key of the password in a connection Secret.
const PASSWORD: &str = "password";
/// Interval at which PostgreSQL is asked if it still has the right password. After a change by hand, this must happen
/// while the poolers still have connections.
const CHECK_INTERVAL: Duration = Duration::from_mins(1);

/// A password that is known to be right.
#[derive(Default)]
struct RightPassword {
    password: String,
    /// The verifier that matched it last, because comparing one is expensive.
    verifier: Option<String>,
    /// Generation of the shard and time at which PostgreSQL was last asked.
    asked: Option<(Option<i64>, Instant)>,
}

/// The passwords of the shards.
pub struct Passwords {
    /// The passwords that are known to be right, so that their Secrets are not compared again.
    right: PerObject<RightPassword>,
    /// Versions of changed Secrets that the statuses must record.
    versions: PerObject<String>,
    /// Digests of the states in which the Secrets of the shards were right.
    right_states: PerObject<u64>,
}

impl Passwords {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self {
            right: PerObject::new(memories, "passwords"),
            versions: PerObject::new(memories, "password versions"),
            right_states: PerObject::new(memories, "settled passwords"),
        }
    }

    /// True if this password is known to be right.
    pub fn is_right(&self, shard: &str, password: &str) -> bool {
        self.right.lock().get(shard).is_some_and(|right| right.password == password)
    }

    /// Records that this password is right.
    pub fn record_right(&self, shard: &str, password: &str) {
        self.right.insert(shard, RightPassword { password: password.to_owned(), ..RightPassword::default() });
    }

    /// True if the right password of a shard is known.
    pub fn is_known(&self, shard: &str) -> bool {
        self.right.contains(shard)
    }

    /// Forgets the right password of a shard, because it is being changed or in doubt.
    pub fn forget(&self, shard: &str) {
        self.right.remove(shard);
        self.right_states.remove(shard);
    }

    /// True if it is time to compare the right password with that in PostgreSQL: once for each generation of the shard,
    /// and then regularly.
    pub fn begin_check(&self, shard: &str, generation: Option<i64>) -> bool {
        let is_recent = |(of, at): (Option<i64>, Instant)| of == generation && at.elapsed() < CHECK_INTERVAL;
        let mut shards = self.right.lock();
        let due = shards.get_mut(shard).filter(|right| !right.asked.is_some_and(is_recent));
        due.map(|right| right.asked = Some((generation, Instant::now()))).is_some()
    }

    /// The right password, if this verifier belongs to another one.
    pub fn contradicting(&self, shard: &str, verifier: &str) -> Option<String> {
        let is_new = |right: &&RightPassword| right.verifier.as_deref() != Some(verifier);
        let password = self.right.lock().get(shard).filter(is_new)?.password.clone();
        if !is_verifier_of(verifier, &password) {
            return Some(password);
        }
        self.right.lock().get_mut(shard)?.verifier = Some(verifier.to_owned());
        None
    }

    /// Stores the version of a changed Secret for the next status.
    pub fn record_version(&self, shard: &str, version: String) {
        self.versions.insert(shard, version);
    }

    /// The version of the Secret that was changed last.
    pub fn version(&self, shard: &str) -> Option<String> {
        self.versions.get(shard)
    }

    /// Stores the state in which the Secrets of a shard are right.
    pub fn record_state(&self, shard: &str, state: u64) {
        self.right_states.insert(shard, state);
    }

    /// The last state in which the Secrets of a shard were right.
    pub fn right_state(&self, shard: &str) -> Option<u64> {
        self.right_states.get(shard)
    }
}

/// The password in a connection Secret, if the operator wrote it and it has not been changed since. The field
/// managers show this.
pub fn published_password(connection: &Secret) -> Option<String> {
    let has_password = |fields: &serde_json::Value| fields["f:data"].get(format!("f:{PASSWORD}")).is_some();
    let managed = connection.metadata.managed_fields.iter().flatten();
    let is_own = managed
        .filter(|entry| entry.manager.as_deref() == Some(MANAGER))
        .any(|entry| entry.fields_v1.as_ref().is_some_and(|fields| has_password(&fields.0)));
    StoredPassword::of(Some(connection), PASSWORD).into_password().filter(|_| is_own)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_right_password_is_compared_with_postgresql() {
        let passwords = Passwords::new(&Memories::default());
        assert!(!passwords.begin_check("a", Some(1)));
        passwords.record_right("a", "secret");
        for (seconds, generation, is_due) in [(0, 1, true), (59, 1, false), (1, 1, true), (0, 2, true)] {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            assert_eq!(passwords.begin_check("a", Some(generation)), is_due, "{seconds} {generation}");
        }
        let verifier = |password: &[u8]| postgres_protocol::password::scram_sha_256(password);
        let (right, wrong) = (verifier(b"secret"), verifier(b"by hand"));
        for (verifier, expected) in
            [(&right, None), (&right, None), (&wrong, Some("secret")), (&String::new(), Some("secret"))]
        {
            assert_eq!(passwords.contradicting("a", verifier).as_deref(), expected);
        }
        passwords.forget("a");
        assert!(!passwords.begin_check("a", Some(3)) && passwords.contradicting("a", &wrong).is_none());
    }

    fn connection(owners: &[(&str, &str)]) -> Secret {
        let entry = |(manager, field): &(&str, &str)| {
            json!({"manager": manager, "operation": "Apply", "fieldsType": "FieldsV1", "time": "2026-01-01T00:00:05Z",
                   "fieldsV1": {"f:data": {*field: {}}}})
        };
        let entries: Vec<_> = owners.iter().map(entry).collect();
        serde_json::from_value(json!({
            "metadata": {"managedFields": entries, "creationTimestamp": "2026-01-01T00:00:00Z"},
            "data": {"password": "b2xk"},
        }))
        .unwrap()
    }

    #[test]
    fn only_passwords_written_by_the_operator_are_trusted() {
        assert_eq!(published_password(&connection(&[(MANAGER, "f:password")])).as_deref(), Some("old"));
        for edited in
            [&[][..], &[(MANAGER, "f:host"), ("kubectl-edit", "f:password")], &[("velero", "f:password")]]
        {
            assert_eq!(published_password(&connection(edited)), None, "{edited:?}");
        }
    }
}
