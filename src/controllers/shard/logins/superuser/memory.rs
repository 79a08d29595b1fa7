//! The password of a shard's superuser that is known to be right.

use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use multigres_planner::Moment;
use multigres_planner::password::StoredPassword;

use crate::apply::MANAGER;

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
    asked: Option<(Option<i64>, Moment)>,
}

/// The password of a shard.
#[derive(Default)]
pub struct KnownPassword {
    right: Option<RightPassword>,
    /// Digest of the Secrets when they were last right, so that they are not read again.
    pub digest: Option<u64>,
    /// Version of a changed Secret that the status must record.
    pub version: Option<String>,
}

impl KnownPassword {
    /// The password that is known to be right.
    pub fn right(&self) -> Option<&str> {
        self.right.as_ref().map(|right| right.password.as_str())
    }

    /// Records that this password is right.
    pub fn record_right(&mut self, password: &str) {
        self.right = Some(RightPassword { password: password.to_owned(), ..RightPassword::default() });
    }

    /// Forgets the right password. Pods may already run with that of a changed Secret, which must not be reverted.
    pub fn forget(&mut self) {
        (self.right, self.digest) = (None, None);
    }

    /// True if it is time to compare the right password with that in PostgreSQL: once for each generation of the shard,
    /// and then regularly.
    pub fn begin_check(&mut self, generation: Option<i64>, now: Moment) -> bool {
        let is_recent = |(of, at): (Option<i64>, Moment)| of == generation && now.since(at) < CHECK_INTERVAL;
        let due = self.right.as_mut().filter(|right| !right.asked.is_some_and(is_recent));
        due.map(|right| right.asked = Some((generation, now))).is_some()
    }

    /// The right password, unless this verifier has matched it before.
    pub fn to_compare(&self, verifier: &str) -> Option<String> {
        let right = self.right.as_ref().filter(|right| right.verifier.as_deref() != Some(verifier))?;
        Some(right.password.clone())
    }

    /// Records that a verifier matches the right password.
    pub fn record_match(&mut self, verifier: String) {
        if let Some(right) = &mut self.right {
            right.verifier = Some(verifier);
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
    StoredPassword::of(Some(connection), PASSWORD).into_password().filter(|_| is_own)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_right_password_is_compared_with_postgresql() {
        let (mut known, at) = (KnownPassword::default(), |second| Moment(Duration::from_secs(second)));
        assert!(!known.begin_check(Some(1), at(0)));
        known.record_right("secret");
        for (second, generation, is_due) in [(0, 1, true), (59, 1, false), (60, 1, true), (60, 2, true)] {
            assert_eq!(known.begin_check(Some(generation), at(second)), is_due, "{second} {generation}");
        }
        known.record_match("verifier".to_owned());
        assert_eq!(
            [known.to_compare("verifier"), known.to_compare("by hand")],
            [None, Some("secret".to_owned())]
        );
        known.forget();
        assert!(!known.begin_check(Some(3), at(60)) && known.to_compare("by hand").is_none());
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
