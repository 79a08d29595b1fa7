//! Tells what another `dataVersion` means. Admission and the controller must agree on it.

use multigres_crds::resolve;
use multigres_crds::v1alpha1::{DataVersion, MultiShardSpec, MultigresCluster, Standing};

use crate::rules::images::PostgresImage;

/// The major version of PostgreSQL that the name of an image shows.
pub fn major(image: &str) -> Option<u32> {
    PostgresImage::named(image).major()
}

/// True if a new version copies the one that serves with this image. The `restoreFrom` of an earlier restore of its own past may
/// have stayed. Another source may have been upgraded itself.
pub fn is_upgrade(serving: &str, new: &MultiShardSpec) -> bool {
    new.restore_from.as_deref().is_none_or(|from| {
        from.repository.is_none()
            && from.source(&new.cluster, &new.database) == (&new.cluster, &new.database)
            && major(serving).zip(major(new.image())).is_some_and(|(old, new)| new > old)
    })
}

/// The way in which the wanted version comes to serve.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// It is restored.
    Restore,
    /// It is a logical copy.
    Upgrade,
    /// It is a former one.
    Return,
    /// It still serves.
    Withdrawal,
    /// Its number was used for data that is gone.
    Spent,
}

/// A change of `dataVersion`.
#[derive(Clone, Debug)]
pub struct Exchange {
    /// Its way.
    pub way: Way,
    /// The version that serves.
    pub serving: DataVersion,
    /// The former versions, the last replaced first. None if they are unknown.
    pub former: Option<Vec<DataVersion>>,
    /// The version that is being built, and is given up.
    pub given_up: Option<i32>,
    /// The highest number so far.
    pub highest: i32,
}

impl Exchange {
    /// The change from one shard to another, in a cluster as it is stored.
    pub fn between(cluster: &MultigresCluster, old: &MultiShardSpec, new: &MultiShardSpec) -> Option<Self> {
        let number = Some(new.version()).filter(|number| *number != old.version())?;
        let status = cluster.status.as_ref().and_then(|status| status.databases.get(&new.database));
        let versions = status.map_or(&[][..], |status| &status.data_versions);
        let with = |standing| versions.iter().filter(move |it| it.standing == standing).cloned();
        // A status lists any later version.
        let of_spec = || {
            let number = if status.is_some() { 1 } else { old.version() };
            let image = if number == old.version() { old.image() } else { "" };
            DataVersion { number, image: image.to_owned(), ..DataVersion::default() }
        };
        let serving =
            with(None).next().or_else(|| with(Some(Standing::Former)).next()).unwrap_or_else(of_spec);
        let former = status.map(|_| {
            with(Some(Standing::Former)).filter(|it| it.number != serving.number).collect::<Vec<_>>()
        });
        let highest = status.and_then(|status| status.highest_data_version).unwrap_or(1).max(old.version());
        let is_new = number > highest || with(Some(Standing::Next)).any(|it| it.number == number);
        let way = match &former {
            _ if number == serving.number => Way::Withdrawal,
            _ if is_new && is_upgrade(&serving.image, new) => Way::Upgrade,
            _ if is_new => Way::Restore,
            Some(former) if former.iter().all(|it| it.number != number) => Way::Spent,
            _ => Way::Return,
        };
        let given_up = with(Some(Standing::Next)).map(|it| it.number).find(|next| *next != number);
        Some(Self { way, serving, former, given_up, highest })
    }

    /// The change of a database in an update, and its first shard afterwards.
    pub fn of(
        old: &MultigresCluster,
        new: &MultigresCluster,
        database: &str,
    ) -> Option<(Self, MultiShardSpec)> {
        let [was, is] = [old, new].map(|cluster| cluster.spec.database(database).map(|it| it.spec.version()));
        was.zip(is).filter(|(was, is)| was != is)?;
        let [was, is] =
            [old, new].map(|cluster| resolve::shards(cluster).find(|it| it.spec.database == database));
        let is = is?.spec;
        Some((Self::between(old, &was?.spec, &is)?, is))
    }
}
