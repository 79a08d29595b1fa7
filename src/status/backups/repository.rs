//! Says why the newest commits of a shard cannot be restored from its repository.

use multigres_planner::Reason;
use multigres_planner::backup::damage::Damage;
use multigres_planner::backup::survey::{Chain, Fault, Survey};

use crate::status::ConditionState;

/// The problem that a survey has found. `is_moving` is true until the location in the spec has a backup.
pub fn problem(survey: &Survey, chain: Chain, is_moving: bool) -> Option<(Reason, String)> {
    let gap = |why: &str| {
        let message =
            format!("The newest commits cannot be restored, because {why}. The operator takes a backup.");
        (Reason::ArchiveGap, message)
    };
    let lost = survey.lost().map(|backup| {
        let message = format!(
            "Backup {} is missing in the repository. The operator takes another one. Find out what has deleted it.",
            backup.id
        );
        (Reason::ArchiveGap, message)
    });
    Some(match (&survey.fault, chain) {
        (Some(Fault::Unusable(why)), _) => (
            Reason::RepositoryUnusable,
            format!("The repository cannot be used: {why}. Check its volume, or its bucket and the credentials."),
        ),
        _ if is_moving || survey.is_former => (
            Reason::RepositoryMoving,
            "The backups move to another location. It gets a backup once the primary uses it. Until then, \
             restores read the former one."
                .to_owned(),
        ),
        (Some(Fault::Missing), _) => (
            Reason::RepositoryMissing,
            "The repository is lost or empty, so nothing can be restored, and WAL fills the data volume. Bring it back, \
             or start a new one: kubectl multigres backup CLUSTER/DATABASE --new-repository"
                .to_owned(),
        ),
        (None, Chain::Whole) => return lost,
        (None, Chain::Mendable) => (
            Reason::CheckingRepository,
            "The archive lacks WAL that the primary has. The primary archives these files, unless the cluster is paused.".to_owned(),
        ),
        (None, Chain::Broken(file)) => gap(&format!("the archive lacks {file}")),
        (None, Chain::NoBackup) => lost.unwrap_or_else(|| match survey.backups.last() {
            Some(newest) if newest.is_damaged => gap(&format!("backup {} lacks files", newest.id)),
            _ => gap("the repository has no recent backup of this timeline"),
        }),
        (None, Chain::Misled(timeline)) => (
            Reason::RepositoryUnusable,
            format!(
                "A restore would follow timeline {timeline}, which is not that of the primary. Once all instances follow, \
                 a switchover starts a newer timeline. If this lasts, check if another cluster writes to the repository."
            ),
        ),
    })
}

/// The problem of damaged files, until a backup has followed them.
pub fn damaged(damage: &Damage, survey: &Survey) -> Option<(Reason, String)> {
    damage.wanted(survey).filter(|_| survey.fault.is_none())?;
    let message = format!(
        "The repository has damaged files: {}. The times that need them cannot be restored. The operator takes a backup. Check \
         the storage of the repository.",
        damage.names()
    );
    Some((Reason::RepositoryDamaged, message))
}

/// The problem in a condition, if it is one of those above.
pub fn recorded_problem(said: ConditionState) -> Option<(Reason, String)> {
    use Reason::{
        ArchiveGap, CheckingRepository, RepositoryDamaged, RepositoryMissing, RepositoryMoving,
        RepositoryUnusable,
    };
    matches!(
        said.reason,
        ArchiveGap
            | CheckingRepository
            | RepositoryDamaged
            | RepositoryMissing
            | RepositoryMoving
            | RepositoryUnusable
    )
    .then_some((said.reason, said.message))
}
