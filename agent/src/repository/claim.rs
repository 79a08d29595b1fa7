//! Gets a prefix in a bucket for a cluster, also from its former owner. `hand_over` is the part of that owner.

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use multigres_agent::facts::Claim;

use super::marks::{Marks, Prefix, Takeover, has_answer};

/// Seconds after which an owner that runs has archived again, and so has seen a request. Its `archive_timeout` is five minutes.
const SILENCE: i64 = 400;
/// More than the time for which an owner trusts its mark.
const TRUST: Duration = super::hand_over::TRUST.saturating_mul(2);

/// The prefix has the mark of another cluster. The text says what to do.
#[derive(Debug, thiserror::Error)]
#[error("{0}; see docs/disasters.md")]
pub struct Foreign(String);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Changes nothing. The result is the mark of the former owner, if that is there.
    Look,
    /// Gets the prefix for a shard that goes on with all that is archived. The result says what that may lack.
    Take,
    /// Lets the shard write to the repository.
    Write,
}

/// Marks a prefix. Fails with [`Foreign`] if it has the mark of another cluster than the former owner.
pub fn mark(prefix: &impl Prefix, claim: &Claim, purpose: Purpose) -> Result<Option<String>> {
    let Claim { owner, former: named, is_new, awaits_data } = claim;
    let place = prefix.place();
    let marks = look(prefix, claim, purpose)?;
    if let Some(stranger) = &marks.stranger {
        return refuse(prefix, claim, stranger);
    }
    let has_backups = (*is_new || *awaits_data) && prefix.has_backups()?;
    if let Some(named) = named.as_ref().filter(|_| *awaits_data && !has_backups) {
        ensure!(
            marks.former.is_none(),
            "{place} has the mark {named}, but no backups. Bring them back. For a new database, use another keyPrefix, \
             and remove backup.takeOverFrom"
        );
        ensure!(
            marks.own.is_some(),
            "{place} has neither backups nor the mark {named}. Correct the bucket or its keyPrefix. For a new database, \
             remove backup.takeOverFrom"
        );
    }
    let kind = match &marks.former {
        _ if purpose == Purpose::Look => return Ok(marks.former),
        // Existing backups go to the database that has their data, not to a new one.
        _ if *is_new && has_backups => return Ok(None),
        // If that owner has taken the prefix from this one, its manifest may still say so, which would count as a return.
        Some(former) if !is_new && purpose == Purpose::Take && prefix.takeover(former, owner)?.is_none() => {
            format!("from-{former}-pending-")
        }
        Some(former) => format!("from-{former}-"),
        None if *is_new || marks.own.as_ref() != Some(owner) => String::new(),
        None => match named {
            // The former mark is gone, but this cluster has not begun to write.
            Some(named) if *awaits_data && prefix.takeover(owner, named)? == Some(Takeover::Pending) => {
                if purpose == Purpose::Take {
                    return silence(prefix, owner, named);
                }
                format!("from-{named}-")
            }
            _ => return Ok(None),
        },
    };
    enter(prefix, claim, purpose, &kind)
}

/// The marks, among which the former owner counts as a stranger where it must stay. A name that was left in a manifest must not
/// undo a later takeover. Only a shard that goes on with all that is archived may.
fn look(prefix: &impl Prefix, claim: &Claim, purpose: Purpose) -> Result<Marks> {
    let mut marks = prefix.marks(&claim.owner, claim.former.as_deref())?;
    if let Some(former) = marks.former.as_ref().filter(|_| purpose == Purpose::Write)
        && (claim.awaits_data || prefix.takeover(former, &claim.owner)? == Some(Takeover::Done))
    {
        marks.stranger = Some(former.clone());
    }
    Ok(marks)
}

fn refuse(prefix: &impl Prefix, claim: &Claim, stranger: &str) -> Result<Option<String>> {
    let place = prefix.place();
    bail!(Foreign(match prefix.takeover(stranger, &claim.owner)? {
        Some(Takeover::Pending) => format!(
            "{place} is handed over to {stranger}, which does not serve yet. To go on here, delete that cluster, and set \
             backup.takeOverFrom: {stranger}"
        ),
        Some(Takeover::Done) if !claim.awaits_data => {
            format!(
                "{place} was taken over by {stranger}. Use that cluster, or go on here with another keyPrefix"
            )
        }
        _ => format!(
            "{place} is marked as the repository of {stranger}. Use another keyPrefix, or take it over with \
             backup.takeOverFrom: {stranger}"
        ),
    }))
}

/// Writes an entry, withdraws it if another cluster was faster, and removes the mark of the former owner.
fn enter(prefix: &impl Prefix, claim: &Claim, purpose: Purpose, kind: &str) -> Result<Option<String>> {
    let owner = &claim.owner;
    let entry = prefix.enter(owner, kind)?;
    let (marks, path) = (look(prefix, claim, purpose)?, format!("owner/{owner}/{entry}"));
    if let Some(stranger) = &marks.stranger {
        let _ = prefix.remove(&path);
        return refuse(prefix, claim, stranger);
    }
    let mut lacks = None;
    if let Some(former) = &marks.former {
        if purpose == Purpose::Take {
            await_release(prefix, owner, former, &entry)?;
        }
        prefix.remove(&format!("owner/{former}"))?;
        if purpose == Purpose::Take && silence(prefix, owner, former)?.is_some() {
            prefix.wait(TRUST);
            lacks = silence(prefix, owner, former)?;
        }
    }
    if claim.is_new {
        // Backups need the right to delete. The entry has further files.
        prefix.remove(&format!("{path}/archive/multigres/archive.info.copy"))?;
    }
    Ok(lacks)
}

/// Returns once the former owner has archived its last commit, or has stopped archiving. It may take as long as its archive grows.
fn await_release(prefix: &impl Prefix, owner: &str, former: &str, entry: &str) -> Result<()> {
    let asked = prefix.time_of(&format!("owner/{owner}/{entry}/archive/multigres/archive.info"))?;
    let began = prefix.wait(Duration::ZERO);
    let mut waited = 0;
    while let Some(written) = prefix.last_archived()? {
        let entries = prefix.entries(owner)?;
        ensure!(entries.iter().any(|found| found == entry), "{former} has taken its prefix back");
        if has_answer(&entries, "closed", former) {
            break;
        }
        ensure!(
            has_answer(&entries, "closing", former) || written <= asked + TRUST.as_secs().cast_signed(),
            "{former} still archives, and does not give way. Stop that cluster"
        );
        if asked + waited - written >= SILENCE {
            break;
        }
        waited = prefix.wait(Duration::from_secs(3)).saturating_sub(began).as_secs().cast_signed();
    }
    Ok(())
}

/// The WAL that the archive may lack after a takeover.
fn silence(prefix: &impl Prefix, owner: &str, former: &str) -> Result<Option<String>> {
    let is_released = has_answer(&prefix.entries(owner)?, "closed", former);
    Ok((!is_released)
        .then(|| format!("{former} has not answered, so the commits that it has not archived are missing")))
}

#[cfg(test)]
mod tests;
