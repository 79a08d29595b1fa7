//! Keeps the lead of a database with a shard that has data.
//!
//! The leading shard runs the schedules and generates the passwords of roles. A new table group can be the first by
//! name, and its shard may wait long for a node or a volume.

use std::mem;

use multigres_crds::v1alpha1::{MultiShard, Unit};

use super::Context;
use crate::controllers::runtime::stores::find;

/// Leaves the lead of each database where it is, until the next leading shard is initialized.
pub fn keep(cx: &Context, shards: &mut [MultiShard]) {
    for database in shards.chunk_by_mut(|one, other| one.spec.database == other.spec.database) {
        if database.len() > 1 {
            keep_in(database, |shard| find(&cx.stores.shards, Some(shard)));
        }
    }
}

fn keep_in(database: &mut [MultiShard], live: impl Fn(&MultiShard) -> Option<MultiShard>) {
    let initialized = |shard: &MultiShard| live(shard).filter(MultiShard::is_initialized);
    // Without units, only one shard has a record.
    if database.iter().any(|shard| shard.spec.database_record.is_none()) {
        return;
    }
    let next = database.iter().position(|shard| shard.spec.leads_database());
    let Some(next) = next.filter(|next| initialized(&database[*next]).is_none()) else { return };
    let leads = |shard: &MultiShard| initialized(shard).is_some_and(|live| live.spec.leads_database());
    let Some(current) = database.iter().position(leads) else { return };
    let lead = Unit::of(&database[current].spec.names());
    let mut map = database[next].spec.database_record.as_mut().map(|record| mem::take(&mut record.shards));
    for (index, shard) in database.iter_mut().enumerate() {
        let Some(record) = &mut shard.spec.database_record else { continue };
        record.lead = (index != current).then(|| Box::new(lead.clone()));
        if index == current {
            record.shards = map.take().unwrap_or_default();
        }
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::resolve;
    use multigres_crds::v1alpha1::{MultigresCluster, Truth};

    use super::*;

    /// The shards of the sample, with its table group `default` under a name.
    fn shards(first_group: Option<&str>) -> Vec<MultiShard> {
        let sample = include_str!("../../../tests/samples/tablegroups-cluster.yaml");
        let mut cluster: MultigresCluster = serde_saphyr::from_str(sample).unwrap();
        let databases = cluster.spec.databases.as_mut().unwrap();
        databases.default_database = Some("production_db".to_owned());
        let groups = &mut databases.templates[0].spec.table_groups;
        match first_group {
            Some(name) => name.clone_into(&mut groups[0].name),
            None => drop(groups.remove(0)),
        }
        resolve::shards(&cluster).collect()
    }

    /// The leading shard and the length of its map, while these shards are initialized.
    fn lead(group: &str, initialized: &[MultiShard]) -> (String, usize) {
        let mut wanted = shards(Some(group));
        keep_in(&mut wanted, |shard| {
            let mut live = initialized.iter().find(|live| live.metadata.name == shard.metadata.name)?.clone();
            live.status.get_or_insert_default().initialized = Truth::True;
            Some(live)
        });
        wanted.retain(|shard| shard.spec.leads_database());
        let [MultiShard { spec, .. }] = &wanted[..] else { panic!("{} leads", wanted.len()) };
        (spec.table_group.clone(), spec.database_record.as_ref().unwrap().shards.len())
    }

    #[test]
    fn a_new_table_group_leads_only_once_it_is_initialized() {
        for group in ["archive", "default"] {
            let mut initialized = shards(None);
            assert_eq!(lead(group, &[]), (group.to_owned(), 3), "a new database");
            assert_eq!(lead(group, &initialized), ("orders_tg".to_owned(), 3));
            initialized.push(shards(Some(group)).remove(0));
            assert_eq!(lead(group, &initialized), (group.to_owned(), 3));
        }
    }
}
