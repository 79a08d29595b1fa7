//! Announces changes within a database, which no pod template shows.

use multigres_crds::resolve::Children;
use multigres_crds::v1alpha1::{Extension, MultiShard, MultiShardSpec};
use multigres_webhooks::report::quote;

use super::{Consequence, Disruption};

/// The consequence of a cutover.
pub const CUTOVER: &str = "cutover: its source becomes read-only, and the sessions there end";

/// Lists the consequences of imports, extensions and the retention of backups.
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
        let Some(old) = old else { continue };
        if let Some(change) = lower_retention(old, new) {
            tell(Disruption::GivenUp, format!("older backups are deleted within minutes ({change})"));
        }
        if new.replace_lost_instances && !old.replace_lost_instances {
            tell(Disruption::GivenUp, "the volumes of lost instances are replaced from now on".to_owned());
        }
        // An extension that exists stays in its schema.
        let differs = |is: &&Extension| {
            old.extensions.iter().all(|was| was.name != is.name || was.version != is.version)
        };
        for extension in new.extensions.iter().filter(differs) {
            tell(Disruption::Extended, format!("extension {} is created or updated", quote(&extension.name)));
        }
        for extension in
            old.extensions.iter().filter(|old| new.extensions.iter().all(|new| new.name != old.name))
        {
            tell(
                Disruption::Released,
                format!("extension {} stays, and is no longer updated", quote(&extension.name)),
            );
        }
    }
    lines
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
