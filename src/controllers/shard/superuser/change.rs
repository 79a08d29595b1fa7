//! Applies a changed password of the superuser to PostgreSQL.
//!
//! Poolers read the password only when they start, so the pods are replaced afterwards, one at a time. Until then,
//! poolers work with their existing connections, and lose the last ones within hours. So the password is changed
//! only while all pods can be replaced:
//!
//! 1. The status gets the version of the Secret, which is part of the pod template. So the pods are replaced even
//!    if the operator is restarted in the middle.
//! 2. The poolers open spare connections, and PostgreSQL gets the new password.
//! 3. The connection Secret gets the new password at once.

use k8s_openapi::api::core::v1::Secret;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, SecretKeyReference, Truth};
use multigres_planner::Reason;
use multigres_planner::logins::{is_verifier_of, set_password};

use crate::controllers::child::topology;
use crate::controllers::context::Context;
use crate::controllers::shard::rollout;
use crate::events::EventReason;
use crate::status::Trouble;

const SUPERUSER: &str = "postgres";
/// Query for the verifier of the superuser's password.
const VERIFIER: &str =
    "select rolpassword from pg_catalog.pg_authid where rolname operator(pg_catalog.=) 'postgres'";
/// The reason for the refusal of an unusable password.
const UNUSABLE: &str = "Standbys cannot log in to their primary with a password that has a colon, a backslash, a line break \
                        or a null character. Choose another one.";

/// True if a primary serves, so that the password in PostgreSQL can be checked and changed.
pub fn is_possible(shard: &MultiShard) -> bool {
    shard.status.as_ref().is_some_and(|status| status.serving_writes == Truth::True)
}

/// True if PostgreSQL accepts a password. None if no primary serves.
pub async fn accepts(shard: &MultiShard, cx: &Context, password: &str) -> Result<Option<bool>, Trouble> {
    if !is_possible(shard) {
        return Ok(None);
    }
    let verifier = topology::execute(shard, cx, VERIFIER.to_owned()).await?;
    Ok(Some(verifier.is_some_and(|verifier| is_verifier_of(&verifier, password))))
}

/// Makes PostgreSQL accept the password of a Secret. Returns true once it does, and None if no primary serves.
/// `is_new` is true if pods were started with another password, even if PostgreSQL already accepts this one.
pub async fn apply(
    shard: &MultiShard,
    cx: &Context,
    secret: &Secret,
    password: &str,
    is_new: bool,
) -> Result<Option<bool>, Trouble> {
    let Some(is_accepted) = accepts(shard, cx, password).await? else { return Ok(None) };
    if is_accepted && !is_new {
        return Ok(Some(true));
    }
    if !is_accepted {
        check(shard, cx, password).await?;
    }
    let recorded = shard.status.as_ref().and_then(|status| status.password_version.as_ref());
    if recorded != secret.metadata.resource_version.as_ref() {
        let version = secret.resource_version().unwrap_or_default();
        cx.passwords.record_version(shard.uid_str(), version);
        return Ok(Some(false));
    }
    if !is_accepted {
        change(shard, cx, secret, password).await?;
    }
    Ok(Some(true))
}

/// Sets the right password again if somebody has changed it in PostgreSQL. The pods still have it, so none is replaced.
/// After a failure, the next check tries again.
pub async fn revert_manual_change(shard: &MultiShard, cx: &Context) {
    if cx.passwords.begin_check(shard.uid_str(), shard.metadata.generation)
        && let Ok(Some(verifier)) = topology::execute(shard, cx, VERIFIER.to_owned()).await
        && let Some(password) = cx.passwords.contradicting(shard.uid_str(), &verifier)
        && topology::execute(shard, cx, set_password(SUPERUSER, &password)).await.is_ok()
    {
        let note = format!(
            "The password of {SUPERUSER} was changed in PostgreSQL and reverted; to change it, edit Secret {}",
            shard.spec.password.secret_key_ref.name
        );
        cx.events.warning(&shard.object_ref(&()), EventReason::PasswordChanged, note).await;
    }
}

async fn change(shard: &MultiShard, cx: &Context, secret: &Secret, password: &str) -> Result<(), Trouble> {
    let access = topology::of_shard(shard, cx).await?;
    cx.topology.open_connections(&access, &shard.spec).await;
    topology::execute(shard, cx, set_password(SUPERUSER, password)).await?;
    let note = format!(
        "PostgreSQL has the password of Secret {}: pods are replaced one at a time, because they read it only when they start",
        secret.name_any()
    );
    cx.events.normal(&shard.object_ref(&()), EventReason::PasswordChanged, note).await;
    Ok(())
}

/// Checks that the pods can use a password, and that all of them can be replaced.
async fn check(shard: &MultiShard, cx: &Context, password: &str) -> Result<(), Trouble> {
    let SecretKeyReference { name, key } = &shard.spec.password.secret_key_ref;
    let trouble = |why: &str, lasting| {
        let message = format!("Key {key} of Secret {name} was changed. {why}");
        Err(Trouble { reason: Reason::PasswordMismatch, message, lasting })
    };
    if !is_usable(password) {
        return trouble(UNUSABLE, true);
    }
    let Some(wait) = rollout::obstacle(shard, cx).await else { return Ok(()) };
    let why = format!("PostgreSQL gets the new password once all pods can be replaced: {}", wait.message);
    trouble(&why, wait.reason == Reason::AwaitingQuorum)
}

/// The problem with a password that a shard without a primary cannot start with.
pub fn unusable(shard: &MultiShard, password: &str) -> Option<Trouble> {
    let SecretKeyReference { name, key } = &shard.spec.password.secret_key_ref;
    let message = || format!("Key {key} of Secret {name} cannot be used. {UNUSABLE}");
    (!is_usable(password)).then(|| Trouble::lasting(Reason::SecretUnavailable, message()))
}

/// True if standbys can log in to their primary with a password. Multipooler v0.1.0 writes it to a password file
/// without escaping it.
fn is_usable(password: &str) -> bool {
    !password.contains([':', '\\', '\n', '\r', '\0'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_that_pgpass_cannot_contain_are_rejected() {
        for password in ["secret", "p@ss/word", "correct horse", "'\"$#", "\u{e9}"] {
            assert!(is_usable(password), "{password}");
        }
        for password in ["a:b", r"a\b", "a\nb", "a\0b"] {
            assert!(!is_usable(password), "{password:?}");
        }
    }
}
