//! Finds the password of a role.
//!
//! A generated password is the same on all shards of a database. Its source is the role's connection Secret of the
//! leading shard. Users replace the password by deleting this Secret, or by changing the password in it.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Secret;
use multigres_crds::v1alpha1::{DatabaseRole, MultiShard, SecretKeyReference};
use multigres_crds::{defaults, names};
use multigres_planner::Reason;
use multigres_planner::logins::{Declared, MONITOR};
use multigres_planner::password::StoredPassword;
use multigres_webhooks::report::quote;

use crate::build::secrets::role_passwords;
use crate::controllers::child::secrets;
use crate::controllers::shard::Context;
use crate::status::Trouble;

/// Name of the Secret from which a shard takes the password of a role, unless that is its own connection Secret.
pub fn source(shard: &MultiShard, role: &DatabaseRole) -> Option<String> {
    if let Some(reference) = &role.password_secret_ref {
        return Some(reference.name.clone());
    }
    let lead = shard.spec.database_record.as_ref()?.lead.as_ref()?;
    Some(lead.names(&shard.spec.cluster).role_connection(&role.name))
}

/// The password of an application. `connection` is the role's connection Secret of this shard.
pub async fn of_application(
    shard: &MultiShard,
    cx: &Context,
    role: &DatabaseRole,
    connection: Option<&Secret>,
) -> Result<String, Trouble> {
    if let Some(reference) = &role.password_secret_ref {
        return in_key(shard, cx, &role.name, reference).await;
    }
    let (own, has_role) = (generated(connection), can_log_in(shard, &role.name));
    if let Some(lead) = source(shard, role) {
        // The Secret of a shard that has just become the leading one does not exist yet.
        let password = generated(secrets::read(shard, cx, &lead).await?.as_ref());
        return password.or(own.filter(|_| has_role)).ok_or_else(|| {
            let message = format!(
                "Role {} gets its password from Secret {lead}, which appears once the shard of that Secret serves writes.",
                quote(&role.name)
            );
            Trouble::passing(Reason::SecretUnavailable, message)
        });
    }
    match own {
        Some(password) => Ok(password),
        // A user has deleted the Secret.
        None if has_role => Ok(secrets::random_password()),
        None => match of_other_shards(shard, cx, &role.name).await? {
            Some(password) => Ok(password),
            None => Ok(kept(shard, cx, &role.name).await?.unwrap_or_else(secrets::random_password)),
        },
    }
}

/// The password that a role had in an earlier cluster of this name.
async fn kept(shard: &MultiShard, cx: &Context, role: &str) -> Result<Option<String>, Trouble> {
    let name = names::role_passwords(&shard.spec.cluster, &shard.spec.database);
    Ok(StoredPassword::of(secrets::read(shard, cx, &name).await?.as_ref(), role).into_password())
}

/// Keeps the generated passwords for a later cluster, once all of them are known.
pub async fn keep(shard: &MultiShard, cx: &Context, wanted: &[Declared<'_>]) -> Option<Trouble> {
    if !shard.spec.leads_database() {
        return None;
    }
    let generated =
        shard.spec.all_roles().filter(|role| role.can_log_in() && role.password_secret_ref.is_none());
    let with_password = |role: &DatabaseRole| {
        let found = wanted.iter().find(|wanted| wanted.name == role.name)?;
        Some((found.name, found.password.clone()?))
    };
    let passwords = generated.map(with_password).collect::<Option<BTreeMap<_, _>>>()?;
    let is_empty = passwords.is_empty();
    let manifest = role_passwords(shard, passwords);
    if is_empty && cx.objects.get(&manifest.key()).is_none() {
        return None;
    }
    secrets::publish(shard, cx, &manifest).await
}

/// The password of the PostgreSQL exporter.
pub async fn of_exporter(shard: &MultiShard, cx: &Context) -> Result<String, Trouble> {
    let reference =
        SecretKeyReference { name: shard.spec.names().monitor(), key: defaults::PASSWORD_KEY.to_owned() };
    in_key(shard, cx, MONITOR, &reference).await
}

/// The password with which a role already logs in to other shards of the database.
async fn of_other_shards(shard: &MultiShard, cx: &Context, role: &str) -> Result<Option<String>, Trouble> {
    for other in secrets::other_shards(shard, cx).iter().filter(|other| can_log_in(other, role)) {
        let connection = secrets::read(shard, cx, &other.spec.published_as().role_connection(role)).await?;
        if let Some(password) = generated(connection.as_ref()) {
            return Ok(Some(password));
        }
    }
    Ok(None)
}

/// True if the status of a shard names a role, which it does only once the role's Secret was written.
fn can_log_in(shard: &MultiShard, role: &str) -> bool {
    shard.status.as_ref().is_some_and(|status| status.roles.iter().any(|name| name == role))
}

/// The password in a connection Secret.
fn generated(connection: Option<&Secret>) -> Option<String> {
    StoredPassword::of(connection, "password").into_password()
}

/// The password of a role in one key of a Secret.
async fn in_key(
    shard: &MultiShard,
    cx: &Context,
    role: &str,
    SecretKeyReference { name, key }: &SecretKeyReference,
) -> Result<String, Trouble> {
    let stored = StoredPassword::of(secrets::read(shard, cx, name).await?.as_ref(), key);
    let problem = match stored {
        StoredPassword::Password(password) => return Ok(password),
        StoredPassword::Nothing => {
            format!("does not exist. Create it, with the password in key {}", quote(key))
        }
        StoredPassword::Unreadable => format!("has no password in key {}. Add it", quote(key)),
    };
    Err(Trouble::passing(
        Reason::SecretUnavailable,
        format!("Role {}: Secret {name} {problem}.", quote(role)),
    ))
}
