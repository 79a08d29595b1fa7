//! Decides who owns a topology root, and keeps the mark that says so.
//!
//! A mark also covers the roots below it, such as those of cells and units, unless they have their own.

use prost::Message;
use tonic::Code;

use super::Etcd;
use super::desired::mark_key;
use crate::components::proto::etcd::KeyValue;
use crate::components::proto::multigres::{Cell, MultiPooler, PoolerType};
use crate::components::tenant::Host;
use crate::components::{Access, Error, Owner};

/// Number of attempts to write a key that others write at the same time.
pub const ATTEMPTS: usize = 4;

/// Fails with [`Error::Foreign`] if a root belongs to another owner. Writes nothing.
pub async fn check(access: &Access, etcd: &Etcd) -> Result<(), Error> {
    let found = etcd.get(&mark_key(&access.root)).await?;
    next_mark(access, etcd, found.as_ref()).await.map(drop)
}

/// Like [`check`], and marks the root as the tenant's.
pub async fn claim(access: &Access, etcd: &Etcd) -> Result<(), Error> {
    let key = mark_key(&access.root);
    for _ in 0..ATTEMPTS {
        let found = etcd.get(&key).await?;
        let Some(mark) = next_mark(access, etcd, found.as_ref()).await? else { return Ok(()) };
        let revision = found.map_or(0, |found| found.mod_revision);
        if etcd.put_if(&key, mark.to_string().into(), revision).await? {
            tracing::info!(root = access.root, %mark, "marked the topology root");
            return Ok(());
        }
    }
    Err(Error::Conflict { key })
}

/// Removes the tenant's mark if the root has no records of cells and databases.
pub async fn release(access: &Access, etcd: &Etcd) -> Result<(), Error> {
    let (keys, key) = (keys_below(access, etcd).await?, mark_key(&access.root));
    let is_used = ["/Cell", "/Database"].iter().any(|file| ending_in(&keys, file).next().is_some());
    let mark = keys.iter().find(|found| found.key == key.as_bytes());
    if let Some(mark) = mark.filter(|mark| !is_used && own_mark(access, mark).is_some()) {
        etcd.delete_if(&key, mark.mod_revision).await?;
    }
    Ok(())
}

/// The mark to write, or None if the root needs no new one. Fails if the root belongs to another owner.
async fn next_mark(access: &Access, etcd: &Etcd, found: Option<&KeyValue>) -> Result<Option<Owner>, Error> {
    let own = access.tenant.owner();
    let above = if found.is_none() { mark_above(access, etcd).await? } else { None };
    let nearest = found.or(above.as_ref());
    if let Some(owner) = nearest.and_then(|mark| own_mark(access, mark)) {
        // Complete the tenant's mark with the parts that were unknown when it was written.
        let is_incomplete = found.is_some_and(|mark| Owner::parse(&mark.value).as_ref() != Some(&owner));
        return Ok(is_incomplete.then_some(owner));
    }
    if is_own_etcd(access, etcd).await {
        return Ok(Some(own));
    }
    let other = match found {
        Some(mark) => Some(own.describe(&mark.value)),
        None => stranger(access, etcd, above.as_ref()).await?,
    };
    match other {
        Some(whose) => Err(Error::Foreign { root: access.root.clone(), whose, own: own.to_string() }),
        None => Ok(Some(own)),
    }
}

/// The owner in a mark, completed by the tenant's names. None if the mark is not the tenant's.
fn own_mark(access: &Access, mark: &KeyValue) -> Option<Owner> {
    Owner::parse(&mark.value)?.merged(&access.tenant.owner())
}

/// The nearest mark above a root. Users of a shared etcd may lack the permission to read there.
async fn mark_above(access: &Access, etcd: &Etcd) -> Result<Option<KeyValue>, Error> {
    let mut path = access.root.as_str();
    while let Some((parent, _)) = path.rsplit_once('/') {
        match etcd.get(&mark_key(parent)).await {
            Ok(None) => path = parent,
            Err(Error::Refused { code: Code::PermissionDenied, .. }) => break,
            found => return found,
        }
    }
    Ok(None)
}

/// True if the etcd was created for the tenant. There, the tenant owns every root, even if another has marked it first.
pub async fn is_own_etcd(access: &Access, etcd: &Etcd) -> bool {
    let tenant = &access.tenant;
    if tenant.is_standalone || !tenant.has_address(&access.address) {
        return false;
    }
    let members = etcd.state().await.map_or_default(|state| state.members);
    !members.is_empty() && members.iter().all(|member| tenant.has_member(member) == Some(true))
}

/// Describes the stranger who uses a root that has no mark itself, if there is one.
async fn stranger(access: &Access, etcd: &Etcd, above: Option<&KeyValue>) -> Result<Option<String>, Error> {
    let keys = keys_below(access, etcd).await?;
    if let Some(pooler) = first_pooler(access, &keys).await? {
        let is_own = match access.tenant.host(&pooler.hostname) {
            Host::Own(_) => true,
            Host::Neighbor => access.tenant.is_standalone,
            Host::Foreign => false,
        };
        return Ok((!is_own).then(|| "another cluster, whose pods are registered there".to_owned()));
    }
    let file = mark_key("");
    let foreign = above.or_else(|| ending_in(&keys, &file).find(|mark| own_mark(access, mark).is_none()));
    Ok(foreign.map(|mark| access.tenant.owner().describe(&mark.value)))
}

/// The pooler that decides who owns a root without a mark: the oldest one in the oldest cell that has any.
async fn first_pooler(access: &Access, keys: &[KeyValue]) -> Result<Option<MultiPooler>, Error> {
    // The root may be that of a cell. Poolers that were shut down do not count there, because their cluster may be gone.
    if let Some(pooler) = oldest(keys, &access.root).filter(|pooler| pooler.r#type() != PoolerType::Drained) {
        return Ok(Some(pooler));
    }
    let mut cells = records::<Cell>(keys, &format!("{}/cells/", access.root), "/Cell");
    cells.sort_by_key(|(created, _)| *created);
    let mut unseen = Ok(None);
    for (_, cell) in cells {
        let here = oldest(keys, &cell.root);
        let cell = access.of_cell(&cell);
        let is_listed = cell.address == access.address && cell.root.starts_with(&format!("{}/", access.root));
        let first = if here.is_some() || is_listed {
            here.map(Ok)
        } else {
            let keys = async { keys_below(&cell, &cell.etcd()?).await }.await;
            keys.map(|keys| oldest(&keys, &cell.root)).transpose()
        };
        match first {
            Some(Ok(pooler)) => return Ok(Some(pooler)),
            Some(Err(error)) => unseen = Err(error),
            None => {}
        }
    }
    unseen
}

/// The pooler that has registered first in the root of a cell. Poolers that were shut down come last.
fn oldest(keys: &[KeyValue], root: &str) -> Option<MultiPooler> {
    let poolers = records::<MultiPooler>(keys, &format!("{root}/poolers/"), "/Pooler").into_iter();
    let first = poolers.min_by_key(|(created, pooler)| (pooler.r#type() == PoolerType::Drained, *created));
    first.map(|(_, pooler)| pooler)
}

/// The readable records of one kind, with the revisions at which they were created.
fn records<M: Message + Default>(keys: &[KeyValue], directory: &str, file: &str) -> Vec<(i64, M)> {
    let found = ending_in(keys, file).filter(|found| found.key.starts_with(directory.as_bytes()));
    found.filter_map(|found| Some((found.create_revision, M::decode(found.value.as_slice()).ok()?))).collect()
}

fn ending_in<'a>(keys: &'a [KeyValue], file: &'a str) -> impl Iterator<Item = &'a KeyValue> {
    keys.iter().filter(|found| found.key.ends_with(file.as_bytes()))
}

async fn keys_below(access: &Access, etcd: &Etcd) -> Result<Vec<KeyValue>, Error> {
    etcd.list(&format!("{}/", access.root)).await
}
