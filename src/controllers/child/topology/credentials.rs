//! Keeps the Secrets with the credentials for topologies and components, so that not every call reads them.

use std::collections::HashMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use multigres_crds::kind::StoredObject;
use multigres_planner::Moment;
use serde_json::json;

use crate::controllers::runtime::intervals::FAST_POLL_INTERVAL;
use crate::observe::{Observed, content};
use crate::per_object::{Memories, PerObject};
use crate::status::Trouble;

/// Secrets with the credentials for topologies and components, and the digests of their versions. So a Secret whose
/// metadata is watched is read again only after it has changed.
pub struct CredentialSecrets(PerObject<(u64, Secret)>);

impl CredentialSecrets {
    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "credentials"))
    }

    /// Stores a watched Secret as it was read.
    pub fn record(&self, secret: &Secret) {
        let version = content(&json!({ "kind": "Secret", "metadata": secret.metadata }));
        self.0.insert(secret.uid_str(), (version, secret.clone()));
    }

    /// The content of a Secret. None if it has changed since it was read.
    pub fn get(&self, seen: &Observed) -> Option<Secret> {
        let (version, secret) = self.0.get(&seen.uid)?;
        (version == seen.content).then_some(secret)
    }
}

/// Secrets of users with credentials for topologies, by the cluster that uses them. They are not watched, so each
/// one is read again after a while.
pub struct UserSecrets(PerObject<HashMap<String, ReadAttempt>>);

/// The last attempt to read a Secret.
struct ReadAttempt {
    at: Moment,
    result: Result<Secret, Trouble>,
}

impl UserSecrets {
    /// Interval at which a Secret is read.
    const READ_INTERVAL: Duration = Duration::from_mins(1);

    /// Creates an empty memory.
    pub fn new(memories: &Memories) -> Self {
        Self(PerObject::new(memories, "user secrets"))
    }

    /// Records an attempt to read a Secret.
    pub fn record(&self, cluster: &str, name: &str, result: &Result<Secret, Trouble>, now: Moment) {
        let attempt = ReadAttempt { at: now, result: result.clone() };
        self.0.update(cluster, |secrets| secrets.insert(name.to_owned(), attempt));
    }

    /// The result of the last attempt. None if the Secret must be read now. After a failure, the next
    /// reconciliation reads it again, because nothing else reports that the Secret was created.
    pub fn get(&self, cluster: &str, name: &str, now: Moment) -> Option<Result<Secret, Trouble>> {
        let secrets = self.0.lock();
        let ReadAttempt { at, result } = secrets.get(cluster)?.get(name)?;
        let valid_for = if result.is_ok() { Self::READ_INTERVAL } else { FAST_POLL_INTERVAL };
        (now.since(*at) < valid_for).then(|| result.clone())
    }

    /// Forgets the Secrets of a cluster, because a server may no longer accept them.
    pub fn forget(&self, cluster: &str) {
        self.0.remove(cluster);
    }
}

#[cfg(test)]
mod tests {
    use multigres_planner::Reason;

    use super::*;

    #[test]
    fn a_watched_secret_is_read_again_after_a_change() {
        let metadata = |version: &str| json!({ "name": "tls", "uid": "a", "resourceVersion": version });
        let seen = |version| Observed::project(&json!({ "kind": "Secret", "metadata": metadata(version) }));
        let memories = Memories::default();
        let secrets = CredentialSecrets::new(&memories);
        assert_eq!(secrets.get(&seen("5")), None);
        let secret: Secret =
            serde_json::from_value(json!({ "metadata": metadata("5"), "data": { "tls.crt": "YQ==" } }))
                .unwrap();
        secrets.record(&secret);
        assert_eq!((secrets.get(&seen("5")), secrets.get(&seen("6"))), (Some(secret), None));
        memories.forget("a");
        assert_eq!(secrets.get(&seen("5")), None);
    }

    #[test]
    fn the_secrets_of_users_are_read_again_after_a_while() {
        let at = |milliseconds| Moment(Duration::from_millis(milliseconds));
        let missing = Trouble::passing(Reason::SecretUnavailable, "missing");
        for (result, valid_for) in [(Ok(Secret::default()), 60_000), (Err(missing), 1000)] {
            let secrets = UserSecrets::new(&Memories::default());
            secrets.record("cluster", "tls", &result, at(0));
            assert_eq!(secrets.get("cluster", "tls", at(valid_for - 1)), Some(result));
            assert_eq!(secrets.get("cluster", "tls", at(valid_for)), None);
            assert_eq!(
                (secrets.get("cluster", "ca", at(0)), secrets.get("other", "tls", at(0))),
                (None, None)
            );
            secrets.forget("cluster");
            assert_eq!(secrets.get("cluster", "tls", at(0)), None);
        }
    }
}
