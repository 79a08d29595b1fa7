//! Applies a changed password of the superuser to PostgreSQL.
//!
//! The planner decides when. Then:
//!
//! 1. The status gets the version of the Secret, which is part of the pod template. So the pods are replaced even
//!    if the operator is restarted in the middle.
//! 2. The poolers open spare connections, and PostgreSQL gets the new password.
//! 3. The connection Secret gets the new password at once.
//!
//! Only pods of an earlier release need the first step. Today's poolers log in without a password, so their pods stay.

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use multigres_crds::v1alpha1::{MultiShard, SecretKeyReference, Truth};
use multigres_planner::Reason;
use multigres_planner::logins::{is_verifier_of, pooler_password, set_password};
use multigres_planner::shard::Wait;

use crate::controllers::child::topology;
use crate::controllers::child::upgrade::has_old_pods;
use crate::controllers::shard::Context;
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

/// The state of a changed password.
#[derive(Clone, Debug)]
pub enum Change {
    /// PostgreSQL has it.
    Done,
    /// PostgreSQL has it, but the pods do not have the version of its Secret in their template.
    Unrecorded,
    /// PostgreSQL can get this password.
    Possible(String),
    /// PostgreSQL cannot get it now. The problem says more, if a primary serves.
    Blocked(Option<Trouble>),
}

/// Compares the password of a Secret with that in PostgreSQL. None if no primary serves. `is_new` is true if pods were
/// started with another password, even if PostgreSQL already accepts this one.
pub async fn review(
    shard: &MultiShard,
    cx: &Context,
    secret: &Secret,
    password: &str,
    is_new: bool,
) -> Option<Change> {
    Some(match accepts(shard, cx, password).await.transpose()? {
        Err(trouble) => Change::Blocked(Some(trouble)),
        Ok(true) if is_new && has_old_pods(shard, cx) && !is_recorded(shard, secret) => Change::Unrecorded,
        Ok(true) => Change::Done,
        Ok(false) if is_usable(password) => Change::Possible(password.to_owned()),
        Ok(false) => Change::Blocked(Some(mismatch(shard, UNUSABLE, true))),
    })
}

async fn set(shard: &MultiShard, cx: &Context, password: &str) -> Result<(), Trouble> {
    let statements = format!("{};\n{}", set_password(SUPERUSER, password), pooler_password());
    topology::execute(shard, cx, statements).await.map(drop)
}

fn is_recorded(shard: &MultiShard, secret: &Secret) -> bool {
    shard.status.as_ref().and_then(|status| status.password_version.as_ref())
        == secret.metadata.resource_version.as_ref()
}

/// Lets the next status record the version of a Secret.
pub fn record(shard: &MultiShard, cx: &Context, secret: &Secret) {
    cx.memory.with(shard, |known| known.logins.superuser.version = secret.resource_version());
}

/// Takes the next step of a change. Returns true once PostgreSQL has the password.
pub async fn apply(
    shard: &MultiShard,
    cx: &Context,
    secret: &Secret,
    password: &str,
) -> Result<bool, Trouble> {
    let mut note = format!("PostgreSQL has the password of Secret {}", secret.name_any());
    if has_old_pods(shard, cx) {
        if !is_recorded(shard, secret) {
            record(shard, cx, secret);
            return Ok(false);
        }
        topology::of_shard(shard, cx).await?.open_connections(&shard.spec).await;
        note += ": pods are replaced one at a time, because they read it only when they start";
    }
    set(shard, cx, password).await?;
    cx.events.normal(shard, EventReason::PasswordChanged, note).await;
    Ok(true)
}

/// Sets the right password again if somebody has changed it in PostgreSQL. The pods still have it, so none is replaced.
/// After a failure, the next check tries again.
pub async fn revert_manual_change(shard: &MultiShard, cx: &Context) {
    if !cx
        .memory
        .with(shard, |known| known.logins.superuser.begin_check(shard.metadata.generation, cx.clock.moment()))
    {
        return;
    }
    let Ok(Some(verifier)) = topology::execute(shard, cx, VERIFIER.to_owned()).await else { return };
    let Some(password) = cx.memory.with(shard, |known| known.logins.superuser.to_compare(&verifier)) else {
        return;
    };
    if is_verifier_of(&verifier, &password) {
        cx.memory.with(shard, |known| known.logins.superuser.record_match(verifier));
    } else if set(shard, cx, &password).await.is_ok() {
        let note = format!(
            "The password of {SUPERUSER} was changed in PostgreSQL and reverted; to change it, edit Secret {}",
            shard.spec.password.secret_key_ref.name
        );
        cx.events.warning(shard, EventReason::PasswordChanged, note).await;
    }
}

/// Reports a changed password that PostgreSQL does not have yet. Without a primary, only a person can solve this.
pub fn pending(shard: &MultiShard, wait: Option<&Wait>) -> Trouble {
    if let Some(wait) = wait {
        let why = format!("PostgreSQL gets the new password once all pods can be replaced: {wait}");
        return mismatch(shard, &why, wait.reason() == Reason::AwaitingQuorum);
    }
    let why = format!(
        "PostgreSQL gets the new password as soon as a primary serves. If none does, because pods were restarted in the \
         meantime, write the former password back and delete these pods. Secret {} has it, unless the password is your \
         own.",
        shard.spec.published_as().connection()
    );
    mismatch(shard, &why, !is_possible(shard))
}

fn mismatch(shard: &MultiShard, why: &str, lasting: bool) -> Trouble {
    let SecretKeyReference { name, key } = &shard.spec.password.secret_key_ref;
    let message = format!("Key {key} of Secret {name} was changed. {why}");
    Trouble { reason: Reason::PasswordMismatch, message, lasting }
}

/// The problem with a password that a shard cannot start with. None if its primary already serves.
pub fn unusable(shard: &MultiShard, password: &str) -> Option<Trouble> {
    let SecretKeyReference { name, key } = &shard.spec.password.secret_key_ref;
    let message = || format!("Key {key} of Secret {name} cannot be used. {UNUSABLE}");
    (!is_usable(password) && !is_possible(shard))
        .then(|| Trouble::lasting(Reason::SecretUnavailable, message()))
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
