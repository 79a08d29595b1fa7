//! Creates the roles of a database and their Secrets, and applies changed passwords.
//!
//! The connection Secret of an application appears once its role can log in. A changed password is first applied in
//! PostgreSQL, and then written to the Secret. So clients that follow the Secret can always connect.
//!
//! The PostgreSQL exporter reads its password only when it starts, so its Secret exists before the pods.

pub mod extensions;
pub mod superuser;

mod backlog;
mod passwords;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use futures::future::join_all;
use k8s_openapi::ByteString;
use multigres_crds::defaults;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{DatabaseRecord, DatabaseRole, MultiShard, Truth};
use multigres_planner::consensus_tables::concealment;
use multigres_planner::logins::{
    ARCHIVE_VOTES, Declared, FoundRole, MONITOR, ROLES, RolePlan, is_hash, plan, protection,
};
use multigres_planner::password::StoredPassword;
use multigres_planner::{Moment, Reason};
use multigres_webhooks::report::quote;

use self::superuser::revert_manual_change;
use super::Context;
use super::clients::certificates;
use crate::apply::OwnerReference;
use crate::build::secrets::{monitor, role_connection};
use crate::components::Roles;
use crate::controllers::child::{closed, secrets, topology};
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Interval at which PostgreSQL is asked for the roles even if the spec and all Secrets are unchanged.
const CHECK_INTERVAL: Duration = Duration::from_mins(10);

/// The state about the roles, passwords and extensions of a shard.
#[derive(Default)]
pub struct Memory {
    superuser: superuser::memory::KnownPassword,
    roles: Option<CheckedLogins>,
    extensions: Option<extensions::CheckedExtensions>,
    /// A role whose Secret has the hash of a password.
    role_with_hash: Option<String>,
}

impl Memory {
    /// Makes the next pass compare all roles and extensions with the spec.
    pub fn forget_checks(&mut self) {
        (self.roles, self.extensions) = (None, None);
    }

    /// A role whose Secret has the hash of a password instead of the password.
    pub fn role_with_hash(&self) -> Option<&str> {
        self.superuser.right().is_some_and(is_hash).then_some("postgres").or(self.role_with_hash.as_deref())
    }
}

/// A check in which the roles in PostgreSQL matched the spec.
#[derive(Clone)]
struct CheckedLogins {
    /// Digest of the spec, passwords and connection Secrets of the roles.
    digest: u64,
    /// Digest of the versions of their Secrets, if it is known.
    secrets: Option<u64>,
    asked: Moment,
    /// The roles that can log in. Each pass reports them, because a write of the status can fail.
    names: Vec<String>,
}

/// Content of a Secret.
type SecretData = BTreeMap<String, ByteString>;

/// Names of the roles that can log in, and the problems with others.
#[derive(Debug, Default)]
pub struct LoginReport {
    /// Names of the roles. None if they are unknown.
    pub roles: Option<Vec<String>>,
    /// Problems that occurred.
    pub troubles: Vec<Trouble>,
}

/// Ensures that the Secret with the password of the PostgreSQL exporter exists, if the exporter has its own role.
pub async fn ensure_monitor(shard: &MultiShard, cx: &Context, owner: &OwnerReference) -> Option<Trouble> {
    if !shard.spec.has_monitor() {
        return None;
    }
    let name = shard.spec.names().monitor();
    let key = ObjectKey::new("Secret", shard.namespace_str(), &name);
    let labeled = cx.objects.get(&key).filter(|seen| seen.has_labels(&shard.spec.pods.object_labels));
    if labeled.is_some_and(|seen| cx.applier.is_unchanged(&owner.uid, &key, &seen)) {
        return None;
    }
    let stored = match secrets::read(shard, cx, &name).await {
        Ok(secret) => StoredPassword::of(secret.as_ref(), defaults::PASSWORD_KEY),
        Err(trouble) => return Some(trouble),
    };
    let password = stored.into_password().unwrap_or_else(secrets::random_password);
    secrets::ensure_manifest(cx, owner, &monitor(shard, &password)).await
}

/// Makes the roles of a shard match its spec while its primary accepts writes. A shard is not Ready before that, nor
/// before it has its [`protection`].
pub async fn apply(shard: &MultiShard, cx: &Context, roles: &Roles) -> LoginReport {
    let before = shard.status.as_ref().map_or(&[][..], |status| &status.roles);
    // Another shard has the roles of applications if this one has no record.
    let no_record = DatabaseRecord::default();
    let record = shard.spec.database_record.as_ref().unwrap_or(&no_record);
    if shard.spec.paused || roles.serving_writes != Truth::True || certificates::lacks_authority(shard, cx) {
        return LoginReport::default();
    }
    revert_manual_change(shard, cx).await;
    let remember = |checked| cx.memory.with(shard, |known| known.logins.roles = checked);
    let checked = cx.memory.with(shard, |known| known.logins.roles.clone());
    let checked = checked.filter(|checked| cx.clock.moment().since(checked.asked) < CHECK_INTERVAL);
    let authority = certificates::authority(shard, cx);
    // The first backup needs only the protection. Roles get their Secrets, and with them their passwords, after it.
    let is_open = !closed::is_closed(shard, cx);
    let state =
        secrets::secrets_digest(shard, cx, authority.as_deref(), &secrets_of(shard)).filter(|_| is_open);
    if let Some(checked) = checked.as_ref().filter(|checked| state.is_some() && checked.secrets == state) {
        return LoginReport { roles: Some(checked.names.clone()), troubles: Vec::new() };
    }
    let (mut wanted, mut connections, mut troubles) = (Vec::new(), Vec::new(), Vec::new());
    let (mut declared, groups): (Vec<&DatabaseRole>, Vec<_>) =
        shard.spec.all_roles().filter(|_| is_open).partition(|role| role.can_log_in());
    // Only the data version that serves can keep a new password.
    declared.retain(|role| {
        shard.spec.is_published()
            || role.password_secret_ref.is_some()
            || secrets::may_exist(shard, cx, &shard.spec.published_as().role_connection(&role.name))
    });
    wanted.extend(groups.into_iter().map(|role| Declared::of(&shard.spec, role, None)));
    let secrets = join_all(declared.iter().map(|role| read(shard, cx, role)).collect::<Vec<_>>()).await;
    for (role, secrets) in declared.iter().zip(secrets) {
        let (password, connection) = secrets.map_err(|trouble| troubles.push(trouble)).ok().unzip();
        wanted.push(Declared::of(&shard.spec, role, password));
        connections.push(connection.flatten());
    }
    if is_open && shard.spec.has_monitor() {
        let password = passwords::of_exporter(shard, cx).await.map_err(|trouble| troubles.push(trouble));
        wanted.push(Declared::of_exporter(password.ok()));
    }
    let with_hash = wanted.iter().find(|role| role.password.as_deref().is_some_and(is_hash));
    cx.memory.with(shard, |known| known.logins.role_with_hash = with_hash.map(|role| role.name.to_owned()));
    let protection = protection(&shard.spec);
    let digest = digest(shard, record, &wanted, &connections, &protection, authority.as_deref());
    if let Some(checked) = checked.filter(|checked| checked.digest == digest) {
        let roles = Some(checked.names.clone());
        remember(Some(CheckedLogins { secrets: state.filter(|_| troubles.is_empty()), ..checked }));
        return LoginReport { roles, troubles };
    }
    // The spec may return to the one that was right before the next check confirms this change.
    remember(None);
    let changed = if wanted.is_empty() && before.is_empty() {
        // Restored data may have roles of its source. They stay as they are until the spec has roles.
        topology::execute(shard, cx, protection).await.map(|_| RolePlan::default())
    } else {
        change(shard, cx, &wanted, &protection).await
    };
    // The tables are hidden afterwards, because some roles may read them.
    let plan = match topology::execute(shard, cx, concealment()).await.and(changed) {
        Ok(plan) => plan,
        Err(trouble) => return LoginReport { roles: None, troubles: [troubles, vec![trouble]].concat() },
    };
    // After a failure, `archive_timeout` does this.
    drop(topology::execute(shard, cx, ARCHIVE_VOTES.to_owned()).await);
    wanted.retain(|wanted| !plan.refused.iter().chain(&plan.waiting).any(|name| name == wanted.name));
    if let Some(role) = plan.waiting.first() {
        troubles.push(Trouble::passing(
            Reason::DatabasePending,
            format!("Role {} waits for its database.", quote(role)),
        ));
    }
    // In a small database, this gives a role all its rights before it has its Secret.
    let unfinished = backlog::advance(shard, cx).await.err();
    let unwritten = write_secrets(shard, cx, record, &mut wanted).await;
    let is_right = plan == RolePlan::default() && unwritten.is_empty();
    troubles.extend(unwritten);
    if !plan.refused.is_empty() {
        let message = format!(
            "Role {} is a superuser. Give it that attribute in the spec, choose another name, or run `alter role` with `nosuperuser`.",
            plan.refused.iter().map(|role| quote(role)).collect::<Vec<_>>().join(", ")
        );
        troubles.push(Trouble::lasting(Reason::RolesRefused, message));
    }
    let mut names = able_to_log_in(&wanted, before);
    if is_right && unfinished.is_none() {
        let names = names.iter().cloned().collect();
        remember(Some(CheckedLogins { digest, secrets: None, asked: cx.clock.moment(), names }));
    }
    troubles.extend(unfinished);
    if !is_right {
        // A removed role stays in the status until its sessions have ended, so that the operator continues to check
        // it.
        names.extend(before.iter().cloned());
    }
    LoginReport { roles: Some(names.into_iter().collect()), troubles }
}

/// Names of the roles that can log in. A role whose password cannot be read now counts if it could log in before.
fn able_to_log_in(wanted: &[Declared<'_>], before: &[String]) -> BTreeSet<String> {
    let is_able = |wanted: &&Declared<'_>| {
        wanted.password.is_some() || before.iter().any(|before| before == wanted.name)
    };
    wanted.iter().filter(is_able).map(|wanted| wanted.name.to_owned()).collect()
}

/// Writes the connection Secrets of all applications whose password is known. A role whose Secret cannot be written
/// loses its password here, so that it does not enter the status: its Secret would then look deleted by a user.
async fn write_secrets(
    shard: &MultiShard,
    cx: &Context,
    record: &DatabaseRecord,
    wanted: &mut [Declared<'_>],
) -> Vec<Trouble> {
    let (mut troubles, authority) = (Vec::new(), certificates::authority(shard, cx));
    for wanted in &mut *wanted {
        let role = shard.spec.all_roles().find(|role| role.name == wanted.name);
        let Some((role, password)) = role.zip(wanted.password.as_deref()) else { continue };
        let told = role.password_secret_ref.is_none().then_some(password);
        let manifest = role_connection(shard, record, &role.name, told, authority.as_deref());
        if let Some(trouble) = secrets::publish(shard, cx, &manifest).await {
            troubles.push(trouble);
            wanted.password = None;
        }
    }
    troubles.extend(passwords::keep(shard, cx, wanted).await);
    troubles
}

/// Names of the Secrets of roles: the connection Secret of each application, the source of its password, and the
/// Secret of the exporter.
fn secrets_of(shard: &MultiShard) -> Vec<String> {
    let logins = || shard.spec.all_roles().filter(|role| role.can_log_in());
    let connections = logins().map(|role| shard.spec.published_as().role_connection(&role.name));
    let passwords = logins().filter_map(|role| passwords::source(shard, role));
    let monitor = shard.spec.has_monitor().then(|| shard.spec.names().monitor());
    connections.chain(passwords).chain(monitor).collect()
}

/// Password of a role, and the content of its connection Secret if that exists.
async fn read(
    shard: &MultiShard,
    cx: &Context,
    role: &DatabaseRole,
) -> Result<(String, Option<SecretData>), Trouble> {
    let name = shard.spec.published_as().role_connection(&role.name);
    let connection = secrets::read(shard, cx, &name).await?;
    let password = passwords::of_application(shard, cx, role, connection.as_ref()).await?;
    Ok((password, connection.and_then(|secret| secret.data)))
}

/// Compares the roles with those in PostgreSQL, and changes them. Returns the plan.
async fn change(
    shard: &MultiShard,
    cx: &Context,
    wanted: &[Declared<'_>],
    protection: &str,
) -> Result<RolePlan, Trouble> {
    let found = topology::execute(shard, cx, format!("{ROLES};\n{protection}")).await?.unwrap_or_default();
    let mut found: Vec<FoundRole> = serde_json::from_str(&found)
        .map_err(|_| Trouble::passing(Reason::RolesRefused, "The roles cannot be read from the primary."))?;
    if shard.spec.database_record.is_none() {
        // Roles of applications are not removed from a shard that no longer has the record.
        found.retain(|role| role.name == MONITOR);
    }
    let plan = plan(wanted, &found);
    if !plan.statements.is_empty() {
        // The plan may give the database an owner, from which the superuser needs more protection.
        topology::execute(shard, cx, plan.request(protection)).await?;
    }
    if !plan.changes.is_empty() {
        let note = format!("Database {}: {}", quote(&shard.spec.database), plan.changes.join(", "));
        cx.events.normal(shard, EventReason::RolesChanged, note).await;
    }
    Ok(plan)
}

/// Digest of everything that determines the roles and their connection Secrets. The Secrets themselves are
/// included, so that edits are detected.
fn digest(
    shard: &MultiShard,
    record: &DatabaseRecord,
    wanted: &[Declared<'_>],
    connections: &[Option<SecretData>],
    protection: &str,
    authority: Option<&str>,
) -> u64 {
    let mut hasher = DefaultHasher::new();
    let form = |role: &str| role_connection(shard, record, role, None, authority).into_body();
    let forms: Vec<_> = wanted.iter().map(|role| role.name).chain([""]).map(form).collect();
    // These are plain data, so serialization cannot fail.
    serde_json::to_string(&(
        record,
        shard.spec.standing,
        &shard.spec.further_databases,
        forms,
        connections,
        protection,
    ))
    .unwrap_or_default()
    .hash(&mut hasher);
    for role in wanted {
        (role.name, &role.password).hash(&mut hasher);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shard() -> MultiShard {
        let cluster = serde_saphyr::from_str(include_str!("../../../tests/samples/two-cells.yaml")).unwrap();
        multigres_crds::resolve::shards(&cluster).next().unwrap()
    }

    #[test]
    fn other_direct_addresses_change_the_digest() {
        let changes: [fn(&mut MultiShard); 3] = [
            |shard| shard.spec.direct_access = serde_json::from_str("{}").unwrap(),
            |shard| shard.spec.pools[0].replicas += 1,
            |shard| shard.status.get_or_insert_default().primary = Some("one-that-leaves".to_owned()),
        ];
        let (mut shard, record) = (shard(), DatabaseRecord::default());
        (shard.spec.connection, shard.spec.direct_access, shard.spec.primary_service) = (None, None, None);
        for (index, change) in changes.into_iter().enumerate() {
            let before = digest(&shard, &record, &[], &[], "", None);
            change(&mut shard);
            assert_ne!(digest(&shard, &record, &[], &[], "", None), before, "{index}");
        }
    }

    #[test]
    fn an_edited_connection_secret_changes_the_digest() {
        let (shard, record) = (shard(), DatabaseRecord::default());
        let data = |host: &str| Some(SecretData::from([("host".to_owned(), ByteString(host.into()))]));
        let digest = |connection: Option<SecretData>| digest(&shard, &record, &[], &[connection], "", None);
        assert_eq!(digest(data("a")), digest(data("a")));
        for edited in [data("b"), Some(SecretData::new()), None] {
            assert_ne!(digest(edited), digest(data("a")));
        }
    }

    #[test]
    fn a_role_stays_in_the_status_while_its_secret_is_unreadable() {
        let roles = [("new", Some("a")), ("known", Some("b")), ("silent", None), ("never", None)];
        let wanted = roles.map(|(name, password)| {
            let mut role = Declared::of_exporter(password.map(str::to_owned));
            role.name = name;
            role
        });
        let names = able_to_log_in(&wanted, &["known", "silent", "removed"].map(str::to_owned));
        assert_eq!(names.into_iter().collect::<Vec<_>>(), ["known", "new", "silent"]);
    }
}
