//! The last known content of Secrets that pods read only when they start.

use std::time::SystemTime;

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use multigres_crds::v1alpha1::ReadSecret;
use multigres_planner::Moment;
use multigres_planner::logins::secret_digest;

use crate::per_object::{Memories, PerObject};

/// The last reading of each Secret, by the object whose pods use it.
pub struct ReadSecrets(pub(super) PerObject<(Moment, Reading)>);

impl ReadSecrets {
    /// Creates an empty memory.
    pub fn new(memories: &Memories, name: &'static str) -> Self {
        Self(PerObject::new(memories, name))
    }
}

/// The content of a Secret.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Reading {
    pub(super) secret: ReadSecret,
    /// Time at which the status begins to warn that the certificate in the Secret expires.
    pub(super) warns_from: Option<SystemTime>,
    /// The version of the Secret that the watch showed before it was read. The Secrets of users are not watched.
    pub(super) version: Option<u64>,
}

impl Reading {
    pub(super) fn new(uid: &str, secret: &Secret, values: &[&[u8]]) -> Self {
        let secret = ReadSecret {
            name: secret.name_any(),
            digest: secret_digest(uid, values),
            ..ReadSecret::default()
        };
        Self { secret, warns_from: None, version: None }
    }

    /// This reading, compared with the one in the status. Pods are replaced only if the same Secret has other
    /// content. If the spec names another Secret, this change itself replaces them.
    pub(super) fn following(&self, before: Option<&ReadSecret>) -> Self {
        let is_changed =
            |before: &ReadSecret| before.name == self.secret.name && before.digest != self.secret.digest;
        let renewed = match before {
            Some(before) if is_changed(before) => Some(self.secret.digest.clone()),
            before => before.and_then(|before| before.renewed.clone()),
        };
        Self { secret: ReadSecret { renewed, ..self.secret.clone() }, ..*self }
    }
}
