//! Checks that a shard can write and delete in its bucket, that no other database has backups there, and marks the prefix.

use anyhow::{Result, anyhow, ensure};
use multigres_agent::facts::Trial;

use crate::paths::{BUCKET_CHECKED, CONTROL, DATA};
use crate::repository::bucket::{Bucket, undeletable, unreadable, unwritable};
use crate::repository::claim::{Purpose, mark};
use crate::repository::{Repository, code_of};
use crate::system::files::Files;
use crate::system::{facts, pod_name, variable};

/// The exit code of pgBackRest for a command that its version does not have.
const NO_SUCH_COMMAND: i32 = 48;

pub fn check() -> Result<()> {
    let facts = facts()?;
    let Some(trial) = &facts.trial else { return Ok(()) };
    let [endpoint, region, bucket, path] = ["S3_ENDPOINT", "S3_REGION", "S3_BUCKET", "PATH"]
        .map(|name| variable(&format!("PGBACKREST_REPO1_{name}")).unwrap_or_default());
    let (place, passed) =
        (format!("{bucket}{path}"), BUCKET_CHECKED.has()?.then(|| BUCKET_CHECKED.text()).transpose()?);
    let whole = format!("{endpoint} {region} {place}");
    let Some((note, advice)) = reason(trial, &whole, passed.as_deref().map(str::trim_end), DATA.has()?)
    else {
        return Ok(());
    };
    let repository = Repository::of_variables();
    let plain = repository.clone().with("STANZA", "");
    let is_used = plain.is_used().map_err(|error| {
        let advice = "Correct the certificate of the endpoint, or name its authority in caSecretRef";
        if error.to_string().contains("certificate") {
            anyhow!("its bucket cannot be read: {error}. {advice}")
        } else {
            unreadable(&error)
        }
    })?;
    ensure!(!is_used || (trial.may_be_same && is_own(&repository)?), "{place} {advice}");
    let probe = format!("write-test-{}", pod_name());
    match plain.run(&["repo-put", &probe]) {
        Err(error) if code_of(&error) != Some(NO_SUCH_COMMAND) => return Err(unwritable(&error, &place)),
        // Without `repo-put`, this finds nothing to delete. So the claim deletes a file too.
        _ => plain.run(&["repo-rm", &probe]).map_err(|error| undeletable(&error, &place))?,
    };
    if let Some(claim) = &facts.claim {
        mark(&Bucket::of(&repository)?, claim, Purpose::Write)?;
    }
    BUCKET_CHECKED.put(format!("{note}\n"))
}

/// True if a repository has the backups of the local data. The marks then tell if it belongs to a copy of that data.
fn is_own(repository: &Repository) -> Result<bool> {
    let system = CONTROL.has()?.then(|| std::fs::read(&*CONTROL)).transpose()?;
    let system = system.and_then(|bytes| bytes.first_chunk().copied()).map(u64::from_ne_bytes);
    Ok(system.is_some() && repository.info()?.db.last().map(|database| database.system_id) == system)
}

/// If a pod with this place must try it: what it notes afterwards, and what is wrong if the place has backups.
fn reason<'a>(
    trial: &Trial,
    place: &'a str,
    passed: Option<&str>,
    has_data: bool,
) -> Option<(&'a str, &'static str)> {
    if trial.moves_to.as_deref() == Some(place) {
        let advice = "has backups already. Use another keyPrefix, or return to the former location";
        return (passed != Some(place)).then_some((place, advice));
    }
    let advice = "has the backups of another database. Create the database with another keyPrefix. If it is that one, delete \
                  it and its empty volumes, and create it with backup.ifExists: Restore";
    // The backups belong to an instance that has started before, for example from a retained volume.
    (trial.is_new && !has_data && passed.is_none()).then_some(("", advice))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_shard_and_a_move_are_checked_once_by_pods_with_the_new_place() {
        for (is_new, moves_to, passed, has_data, expected) in [
            (true, None, None, false, Some("")),
            (true, None, Some(""), false, None),
            (true, None, None, true, None),
            (false, Some("p"), None, true, Some("p")),
            (false, Some("p"), Some("q"), true, Some("p")),
            (false, Some("p"), Some("p"), true, None),
            (false, Some("q"), None, false, None),
        ] {
            let trial = Trial { is_new, moves_to: moves_to.map(str::to_owned), may_be_same: false };
            assert_eq!(
                reason(&trial, "p", passed, has_data).map(|(note, _)| note),
                expected,
                "{trial:?} {passed:?}"
            );
        }
    }
}
