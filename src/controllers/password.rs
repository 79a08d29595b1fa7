//! Decides which password of a database is right, from its Secrets, its claims and PostgreSQL itself. Without a
//! primary, the password in PostgreSQL cannot be changed, so the data must be opened with the right one.

use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use tokio::time::Instant;

use crate::apply::MANAGER;
use crate::logins::is_verifier_of;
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

/// Content of the password Secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoredPassword {
    /// It does not exist.
    Nothing,
    /// It exists without a readable password.
    Unreadable,
    /// A password.
    Password(String),
}

impl StoredPassword {
    /// Reads a Secret.
    pub fn of(secret: Option<&Secret>, key: &str) -> Self {
        match secret {
            None => Self::Nothing,
            Some(secret) => text(secret, key).map_or(Self::Unreadable, Self::Password),
        }
    }

    /// The password, if there is one.
    pub fn into_password(self) -> Option<String> {
        match self {
            Self::Password(password) => Some(password),
            Self::Nothing | Self::Unreadable => None,
        }
    }
}

/// Decision about a password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PasswordVerdict {
    /// Create a password, because no data exists yet.
    Create,
    /// Recreate the password Secret with this password.
    Restore(String),
    /// The password Secret is right.
    Right(String),
    /// The password Secret was changed. Clients keep this previous password, if it is known, until PostgreSQL has
    /// the new one.
    Changed(Option<String>),
    /// The password is lost.
    Missing,
    /// The Secret has no readable password.
    Unreadable,
}

/// Decides from the password Secret (`stored`), the connection Secret (`published`) and PostgreSQL. `has_data` is
/// true if data was initialized with a password. `is_accepted` is true if PostgreSQL accepts the password of the
/// password Secret, or that of the connection Secret if the password Secret does not exist. If PostgreSQL was not
/// asked, the connection Secret decides.
pub fn judge(
    stored: StoredPassword,
    published: Option<String>,
    has_data: bool,
    is_accepted: Option<bool>,
) -> PasswordVerdict {
    match (stored, published) {
        (StoredPassword::Nothing, _) if !has_data => PasswordVerdict::Create,
        (StoredPassword::Nothing, Some(published)) if is_accepted != Some(false) => {
            PasswordVerdict::Restore(published)
        }
        (StoredPassword::Nothing, _) => PasswordVerdict::Missing,
        (StoredPassword::Unreadable, _) => PasswordVerdict::Unreadable,
        (StoredPassword::Password(stored), published) => {
            let is_published = published.as_ref().is_none_or(|published| *published == stored);
            if has_data && !is_accepted.unwrap_or(is_published) {
                PasswordVerdict::Changed(published)
            } else {
                PasswordVerdict::Right(stored)
            }
        }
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
    text(connection, PASSWORD).filter(|_| is_own)
}

/// The text of a key, without line breaks at its end, which Multigres ignores too. None if nothing is left, because
/// PostgreSQL would remove the password of a role instead of setting an empty one.
fn text(secret: &Secret, key: &str) -> Option<String> {
    let value = secret.data.as_ref()?.get(key)?;
    let text = std::str::from_utf8(&value.0).ok()?.trim_end_matches(['\r', '\n']);
    (!text.is_empty()).then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::ByteString;
    use serde_json::json;

    use super::*;

    #[test]
    fn the_password_of_existing_data_is_never_guessed() {
        let password = |text: &str| StoredPassword::Password(text.to_owned());
        let (old, new) = (|| "old".to_owned(), || "new".to_owned());
        let published = || Some(old());
        let (some, none) = (true, false);
        for (what, stored, published, has_data, is_accepted, expected) in [
            ("the first time", StoredPassword::Nothing, None, none, None, PasswordVerdict::Create),
            ("lost", StoredPassword::Nothing, published(), some, None, PasswordVerdict::Restore(old())),
            (
                "lost and accepted",
                StoredPassword::Nothing,
                published(),
                some,
                Some(true),
                PasswordVerdict::Restore(old()),
            ),
            (
                "lost and refused",
                StoredPassword::Nothing,
                published(),
                some,
                Some(false),
                PasswordVerdict::Missing,
            ),
            ("lost by all", StoredPassword::Nothing, None, some, None, PasswordVerdict::Missing),
            (
                "lost before anything ran",
                StoredPassword::Nothing,
                published(),
                none,
                None,
                PasswordVerdict::Create,
            ),
            (
                "without its key",
                StoredPassword::Unreadable,
                published(),
                some,
                None,
                PasswordVerdict::Unreadable,
            ),
            ("as before", password("old"), published(), some, None, PasswordVerdict::Right(old())),
            ("no client was told", password("old"), None, some, None, PasswordVerdict::Right(old())),
            ("changed", password("new"), published(), some, None, PasswordVerdict::Changed(published())),
            (
                "refused",
                password("new"),
                published(),
                some,
                Some(false),
                PasswordVerdict::Changed(published()),
            ),
            ("accepted", password("new"), published(), some, Some(true), PasswordVerdict::Right(new())),
            ("changed before data", password("new"), published(), none, None, PasswordVerdict::Right(new())),
            // Somebody has deleted the connection Secret, or another shard of the database was faster.
            ("changed unseen", password("new"), None, some, Some(false), PasswordVerdict::Changed(None)),
            (
                "changed elsewhere",
                password("old"),
                published(),
                some,
                Some(false),
                PasswordVerdict::Changed(published()),
            ),
        ] {
            assert_eq!(judge(stored, published, has_data, is_accepted), expected, "{what}");
        }
    }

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
    fn line_breaks_at_the_end_of_a_password_are_ignored() {
        let stored = |value: &[u8]| {
            let data =
                [("key".to_owned(), ByteString(value.to_vec())), ("other".to_owned(), ByteString::default())];
            StoredPassword::of(Some(&Secret { data: Some(data.into()), ..Secret::default() }), "key")
        };
        for value in ["secret", "secret\n", "secret\r\n", "secret\n\n"] {
            assert_eq!(stored(value.as_bytes()), StoredPassword::Password("secret".to_owned()), "{value:?}");
        }
        assert_eq!(stored(b" a b "), StoredPassword::Password(" a b ".to_owned()));
        for unreadable in [&b""[..], b"\n", b"\xff"] {
            assert_eq!(stored(unreadable), StoredPassword::Unreadable, "{unreadable:?}");
        }
        assert_eq!(StoredPassword::of(Some(&Secret::default()), "key"), StoredPassword::Unreadable);
        assert_eq!(StoredPassword::of(None, "key"), StoredPassword::Nothing);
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
