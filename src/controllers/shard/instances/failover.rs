//! Holds the election that the planner decides on.

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::roles::{Roles, Vacancy};

use super::task::Running;
use super::{Task, commits};
use crate::components::ElectionOrder;
use crate::controllers::child::topology;
use crate::controllers::shard::Context;
use crate::controllers::shard::clients::gateway_connections::gateways;
use crate::controllers::shard::clients::routes::PrimaryService;
use crate::events::EventReason;
use crate::metrics::ShardFacts;
use crate::status::Trouble;

/// Holds an election in the background. Without a vacancy, it repeats the election of the half-promoted pod `to`.
pub async fn elect(
    shard: &MultiShard,
    cx: &Context,
    roles: &Roles,
    vacancy: Option<&Vacancy>,
    to: &str,
) -> Result<(), Trouble> {
    let global = topology::of_shard(shard, cx).await?;
    let running = cx.fence.is_open().then(|| Running::begin(shard, cx, Task::Handover));
    let Some(running) = running.flatten() else { return Ok(()) };
    let order = ElectionOrder { vacancy: vacancy.cloned(), to: to.to_owned(), at: cx.clock.now().0 };
    let former = vacancy.and_then(|vacancy| roles.members.get(&vacancy.primary));
    let lost = former.filter(|former| former.is_lost).map(|former| former.id.clone());
    let clients = PrimaryService(shard.clone(), cx.clone());
    cx.memory.tasks.spawn(async move {
        let PrimaryService(shard, cx) = &clients;
        let result = cx.components.consensus.elect(&global, &shard.spec, &order, &clients).await;
        // Reconnecting ends the statements that wait for the lost primary. After a failure, the next pass does it.
        if let (Ok(Some(_)), Some(lost)) = (&result, lost) {
            drop(global.reconnect_gateways(&lost, gateways(shard, cx)).await);
        }
        drop(running);
        if let Err(why) = result {
            let note = format!("No primary was elected: {why}. The operator tries again");
            tracing::warn!(note, "an election failed");
            cx.events.warning(shard, EventReason::ElectionFailed, note).await;
        }
    });
    announce(shard, cx, vacancy, to).await;
    Ok(())
}

async fn announce(shard: &MultiShard, cx: &Context, vacancy: Option<&Vacancy>, to: &str) {
    let Some(Vacancy { primary, term, failure, .. }) = vacancy else {
        let note =
            format!("The promotion of pod {to} was not finished, so the operator repeats its election");
        return cx.events.warning(shard, EventReason::HandoverFailed, note).await;
    };
    if cx.memory.with(shard, |known| known.instances.announced_term.replace(*term)) != Some(*term) {
        cx.memory.facts.update(shard.uid_str(), ShardFacts::count_failover);
        let hangs = commits::hung_primary(shard, cx).is_some();
        let why = if hangs { commits::HANGS.to_owned() } else { failure.to_string() };
        let former = if primary.is_empty() {
            "one that is no longer registered".to_owned()
        } else {
            format!("pod {primary}")
        };
        let note = format!("The operator elects a primary in place of {former}: {why}");
        tracing::info!(note, "took a step");
        cx.events.once(shard, EventReason::FailoverTriggered, note).await;
    }
}
