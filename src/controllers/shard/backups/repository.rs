//! Surveys the repository of a shard, and lets its files be read again.

use kube::ResourceExt;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::shard::{BackupTask, ShardState};
use multigres_planner::upkeep::repository::{Found, OUTDATED};
use multigres_webhooks::report::shorten;
use tokio::time::timeout;

use super::memory::KnownBackups;
use super::{access, is_moving, lacks_election, lost_volume, pooler, server};
use crate::components::{Access, PoolerId, Recheck, Roles, SurveyOrder};
use crate::controllers::shard::Context;
use crate::events::EventReason;

/// Notes the circumstances that outdate a survey.
pub fn observe(shard: &MultiShard, cx: &Context, roles: &Roles) {
    let claim = lost_volume::claim(shard, cx).map(|claim| claim.uid);
    let is_served = !server::is_down(shard, cx);
    cx.memory.backups.known(shard, |known| {
        if !std::mem::replace(&mut known.has_read_status, true) {
            known.repository.damage =
                shard.status.as_ref().and_then(|it| it.damage.clone()).map_or_default(Into::into);
        }
        if is_moving(shard) {
            known.repository.note_move();
        } else {
            known.repository.note_volume(claim, is_served);
        }
        let occasion = &mut known.repository.occasion;
        occasion.grows = !known.archive.fails();
        occasion.generation = shard.metadata.generation;
        if let Some(primary) = &roles.primary {
            occasion.primary = (primary.clone(), roles.term);
        }
    });
}

/// Lets the primary survey the repository in the background, if that is due.
pub async fn survey(shard: &MultiShard, cx: &Context, state: &ShardState) {
    let can_answer = state.roles.is_led() && !state.handovers.is_under_way;
    let Some(primary) = state.roles.primary.as_ref().filter(|_| can_answer) else { return };
    let is_awaited = cx.memory.with(shard, |known| known.planner.needs_backup(state.now));
    let begun = cx.memory.backups.known(shard, |known| {
        // An expiry would look like a gap, and a backup closes one only after its verification.
        let is_free = known.task().is_none_or(|task| task != BackupTask::Other && !state.backups.is_urgent);
        let hurries = is_awaited || known.coverage.is_partial;
        let running = is_free.then(|| known.repository.begin(hurries, state.now))??;
        Some((running, known.repository.occasion.clone(), known.repository.found.clone()))
    });
    let Some((running, occasion, before)) = begun else { return };
    let Some(global) = access(shard, cx).await else { return };
    let order = SurveyOrder {
        primary: pooler(&state.roles, primary),
        grows: occasion.grows,
        mends: !state.is_paused && state.foreign.is_none(),
        commits: before.map_or_default(|before| before.survey.commits.clone()),
        recheck: if is_awaited { Recheck::Restore } else { Recheck::InTurn },
        damage: cx.memory.backups.known(shard, |known| known.repository.damage.clone()),
    };
    let (cx, shard, reference) = (cx.clone(), shard.clone(), ObjectRef::from_obj(shard));
    tokio::spawn(async move {
        let survey = tokio::select! {
            survey = timeout(OUTDATED, cx.components.backups.survey(&global, &shard.spec, &order)) => survey,
            () = cx.fence.clone().closed() => return,
        };
        match survey {
            Ok(Ok((survey, coverage))) => {
                let found = Found::new(survey, occasion, cx.clock.moment());
                // Clients wait for that backup.
                let is_new = lacks_election(&shard, &found);
                cx.memory.backups.known(&shard, |known| {
                    known.repository.end(found);
                    known.coverage = coverage;
                });
                drop(running);
                cx.stores.shards.waker.wake(reference);
                if !is_new {
                    reread(&shard, &cx, &global, &order.primary).await;
                }
            }
            Ok(Err(error)) => tracing::info!(shard = reference.name, %error, "the repository is not known"),
            Err(_) => tracing::warn!(shard = reference.name, "the repository does not answer"),
        }
    });
}

/// Reads the next share of the repository, if that is due.
async fn reread(shard: &MultiShard, cx: &Context, global: &Access, primary: &PoolerId) {
    let backups = &cx.memory.backups;
    let Some(_running) = backups.known(shard, |known| known.repository.begin_reading(cx.clock.moment()))
    else {
        return;
    };
    let verdicts = match timeout(OUTDATED, global.reread(primary)).await {
        Ok(Ok(verdicts)) => verdicts,
        Ok(Err(error)) => {
            return tracing::info!(shard = shard.name_any(), %error, "the repository was not read again");
        }
        Err(_) => return tracing::warn!(shard = shard.name_any(), "the repository does not answer"),
    };
    let damaged: Vec<String> =
        verdicts.iter().filter(|(_, is_sound)| !**is_sound).map(|(file, _)| file.clone()).collect();
    let has_changed = backups.known(shard, |KnownBackups { repository, .. }| {
        let has_changed =
            repository.found.as_ref().is_some_and(|found| repository.damage.note(verdicts, &found.survey));
        has_changed.then(|| repository.note_change()).is_some()
    });
    if has_changed {
        cx.stores.shards.waker.wake(ObjectRef::from_obj(shard));
    }
    if has_changed && !damaged.is_empty() {
        let note = format!(
            "The times that need these damaged files cannot be restored: {}",
            shorten(&damaged.join(", "), 800)
        );
        cx.events.warning(shard, EventReason::RepositoryDamaged, note).await;
    }
}
