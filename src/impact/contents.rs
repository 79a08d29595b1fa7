//! Announces changes within a database, which no pod template shows.

use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::resolve::Children;
use multigres_crds::v1alpha1::{DatabaseRole, MultiShard, MultiShardSpec, RoleAccess, ShardPool};
use multigres_webhooks::report::{quote, shorten};

use super::clients::privileges;
use super::{Consequence, Disruption};

/// The consequence of a cutover.
pub const CUTOVER: &str = "cutover: its source becomes read-only, and the sessions there end";

/// Lists the consequences of imports, roles, further databases, extensions and the retention of backups.
pub fn changed(before: &Children, after: &Children) -> Vec<Consequence> {
    let leads = |shard: &&MultiShard| shard.spec.leads_database();
    let before: Vec<&MultiShard> = before.shards.iter().filter(leads).collect();
    let mut lines = Vec::new();
    for MultiShard { spec: new, .. } in after.shards.iter().filter(leads) {
        let old = before.iter().map(|old| &old.spec).find(|old| old.database == new.database);
        let former = old.and_then(|old| old.import_from.as_deref());
        let mut tell =
            |kind, text: String| lines.push((kind, format!("database {:?}: {text}", new.database)));
        if new.import_from.as_deref().is_some_and(|from| from.starts_cutover(former)) {
            // A new database does not wait for a window.
            tell(
                if old.is_some() { Disruption::ClientsRestricted } else { Disruption::Revoked },
                CUTOVER.to_owned(),
            );
        }
        if old.is_none()
            && new.import_from.is_none()
            && new.restore_from.is_none()
            && before.iter().flat_map(|it| &it.spec.further_databases).any(|it| it.name == new.database)
        {
            tell(
                Disruption::Extended,
                "starts empty; copy the further database of this name with pg_dump".to_owned(),
            );
        }
        let Some(old) = old else { continue };
        let is_added = |name: &String| old.further_databases.iter().all(|it| it.name != *name);
        for further in new.further_databases.iter().filter(|it| is_added(&it.name)) {
            let has_own = |shard: &&MultiShard| shard.spec.database == further.name;
            if before.iter().any(has_own) && !after.shards.iter().any(|it| has_own(&it)) {
                let text = format!(
                    "further database {} starts empty; copy its data with pg_dump first",
                    quote(&further.name)
                );
                tell(Disruption::Revoked, text);
            }
        }
        if let Some(change) = lower_retention(old, new) {
            tell(Disruption::GivenUp, format!("older backups are deleted within minutes ({change})"));
        }
        if new.replace_lost_instances && !old.replace_lost_instances {
            tell(Disruption::GivenUp, "the volumes of lost instances are replaced from now on".to_owned());
        }
        let accepts = |shard: &MultiShardSpec| shard.accept_collation_change == Some(true);
        let has_other_image =
            |pool: &ShardPool| old.pools.iter().all(|it| it.postgres.image != pool.postgres.image);
        if accepts(new) && (!accepts(old) || new.pools.iter().any(has_other_image)) {
            tell(
                Disruption::Revoked,
                "clients wait for new indexes if an image sorts text differently".to_owned(),
            );
        }
        for text in shared_objects(old, new) {
            tell(Disruption::Revoked, text);
        }
        for text in added_roles(old, new).into_iter().chain(new_attributes(old, new)) {
            tell(Disruption::Extended, text);
        }
        for (kind, text) in further_databases(old, new).into_iter().chain(extensions(old, new)) {
            tell(kind, text);
        }
    }
    lines
}

/// The sole owners whose objects go to their group, because their database gets another owner.
fn shared_objects(old: &MultiShardSpec, new: &MultiShardSpec) -> Vec<String> {
    fn owners<'a>(shard: &'a MultiShardSpec, database: Option<&str>) -> Vec<&'a str> {
        let owns = |role: &&DatabaseRole| {
            shard
                .entries_of(&role.name)
                .any(|(it, entry)| it == database && entry.access == RoleAccess::Owner)
        };
        shard.all_roles().filter(owns).map(|role| role.name.as_str()).collect()
    }
    if !old.has_own_owners() || (old.roles() == new.roles() && old.further_databases == new.further_databases)
    {
        return Vec::new();
    }
    let databases =
        std::iter::once(None).chain(new.further_databases.iter().map(|further| Some(further.name.as_str())));
    let line = |database| {
        let [sole] = owners(old, database)[..] else { return None };
        let is_joined = owners(new, database).iter().any(|owner| *owner != sole);
        is_joined.then(|| {
            format!(
                "the objects of {} go to the group of owners, as which its functions then run",
                quote(sole)
            )
        })
    };
    databases.filter_map(line).collect()
}

/// The roles that enter the spec.
fn added_roles(old: &MultiShardSpec, new: &MultiShardSpec) -> Option<String> {
    let names = new.all_roles().map(|role| role.name.as_str());
    let names: BTreeSet<&str> = names.filter(|name| old.all_roles().all(|was| was.name != *name)).collect();
    (!names.is_empty())
        .then(|| format!("roles are added: {}", shorten(&Vec::from_iter(names).join(", "), 50)))
}

/// The attributes and memberships that roles gain.
fn new_attributes(old: &MultiShardSpec, new: &MultiShardSpec) -> Vec<String> {
    let mut lines = Vec::new();
    for role in new.all_roles() {
        let is_shared = role.access == RoleAccess::Owner && !new.has_own_owners();
        let others = if is_shared { ", shared by all owners" } else { "" };
        let had = old.all_roles().find(|was| was.name == role.name).map_or_default(privileges);
        for one in privileges(role).iter().filter(|one| !had.contains(one)) {
            lines.push(format!("role {} gets {one}{others}", quote(&role.name)));
        }
    }
    lines
}

/// The further databases that come and go.
fn further_databases(old: &MultiShardSpec, new: &MultiShardSpec) -> Vec<Consequence> {
    let mut lines = Vec::new();
    if old.further_databases.is_empty() && !new.further_databases.is_empty() {
        lines.push((
            Disruption::Extended,
            "roles that you create with SQL from now on need GRANT CONNECT".to_owned(),
        ));
    }
    for (with, without, kind, what) in
        [(new, old, Disruption::Extended, "added"), (old, new, Disruption::Released, "locked and kept")]
    {
        let names = with.further_databases.iter().map(|further| further.name.as_str());
        let names: Vec<&str> =
            names.filter(|name| without.further_databases.iter().all(|other| other.name != *name)).collect();
        if !names.is_empty() {
            lines.push((kind, format!("further databases are {what}: {}", shorten(&names.join(", "), 50))));
        }
    }
    lines
}

/// The extensions that come, go or get another version. One that exists stays in its schema.
fn extensions(old: &MultiShardSpec, new: &MultiShardSpec) -> Vec<Consequence> {
    let [old, new] = [old, new].map(|shard| {
        let versions = shard.all_extensions().map(|(further, it)| ((further, it.name.as_str()), &it.version));
        versions.collect::<BTreeMap<_, _>>()
    });
    let line = |&(further, name): &(Option<&str>, &str), what: &str| {
        let place = further.map_or_default(|further| format!(" of {}", quote(further)));
        format!("extension {}{place} {what}", quote(name))
    };
    let changed = new.iter().filter(|&(key, version)| old.get(key) != Some(version));
    let removed = old.keys().filter(|&key| !new.contains_key(key));
    changed
        .map(|(key, _)| (Disruption::Extended, line(key, "is created or updated")))
        .chain(removed.map(|key| (Disruption::Released, line(key, "stays, and is no longer updated"))))
        .collect()
}

/// The limits of the retention that become lower.
fn lower_retention(old: &MultiShardSpec, new: &MultiShardSpec) -> Option<String> {
    let [old, new] = [old, new].map(|shard| shard.backup.retention.unwrap_or_default());
    let limits = [
        ("full", old.full(), new.full()),
        ("differential", old.differential(), new.differential()),
        ("days", old.days.unwrap_or(0), new.days.unwrap_or(0)),
    ];
    let lower = limits.into_iter().filter(|(_, was, is)| is < was);
    let changes: Vec<String> =
        lower.map(|(name, was, is)| format!("retention.{name} {was} → {is}")).collect();
    (!changes.is_empty()).then(|| changes.join(", "))
}
