//! Announces changes within a database, which no pod template shows.

use multigres_crds::resolve::Children;
use multigres_crds::v1alpha1::{ImportFrom, MultiShard, MultiShardSpec};
use multigres_webhooks::report::quote;

use super::{Consequence, Disruption};

/// Lists the consequences of imports and extensions.
pub fn changed(before: &Children, after: &Children) -> Vec<Consequence> {
    let leads = |shard: &&MultiShard| shard.spec.leads_database();
    let before: Vec<&MultiShard> = before.shards.iter().filter(leads).collect();
    let mut lines = Vec::new();
    for MultiShard { spec: new, .. } in after.shards.iter().filter(leads) {
        let old = before.iter().map(|old| &old.spec).find(|old| old.database == new.database);
        let cuts_over =
            |spec: &MultiShardSpec| spec.import_from.as_deref().is_some_and(ImportFrom::cuts_over);
        let mut tell =
            |kind, text: String| lines.push((kind, format!("database {:?}: {text}", new.database)));
        if cuts_over(new) && !old.is_some_and(cuts_over) {
            tell(
                Disruption::ClientsRestricted,
                "cutover: its source becomes read-only, and the sessions there end".to_owned(),
            );
        }
        let Some(old) = old else { continue };
        for extension in new.extensions.iter().filter(|extension| !old.extensions.contains(extension)) {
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
