//! Reads the order of text that the indexes need, and reports their rebuilding. The agents keep pods with another order out.

use std::collections::BTreeMap;
use std::time::Duration;

use multigres_agent::calls::Collations;
use multigres_crds::v1alpha1::{COLLATION_CHANGED, MultiShard};
use multigres_planner::{Moment, Reason};
use multigres_webhooks::report::{quote, shorten};

use super::Inspector;
use crate::components::Inspection;
use crate::controllers::shard::Context;
use crate::status::{ConditionState, Trouble};

/// Interval of the readings, because an owner can begin to use another collation.
const INTERVAL: Duration = Duration::from_mins(10);
/// The same after a failure, and while indexes are outdated.
const SHORT_INTERVAL: Duration = Duration::from_secs(20);

/// The readings of a shard.
#[derive(Default)]
pub struct Readings {
    found: Option<Collations>,
    /// The last attempt: its moment, and the time until the next.
    tried: Option<(Moment, Duration)>,
    /// Its term, its generation of the spec, and if the primary was rebuilding.
    occasion: (Option<i64>, Option<i64>, bool),
}

/// Asks the primary, if that is due. True if the answer is news.
pub async fn read(
    Inspector { shard, cx, roles, global }: &Inspector<'_>,
    answers: &BTreeMap<String, Inspection>,
) -> bool {
    let primary = roles.primary.as_ref().and_then(|pod| roles.members.get(pod).zip(answers.get(pod)));
    let Some((member, answer)) = primary.filter(|(_, answer)| answer.is_primary) else { return false };
    let (occasion, now) =
        ((roles.term, shard.metadata.generation, answer.rebuilding.is_some()), cx.clock.moment());
    let is_due = cx.memory.with(shard, |known| {
        let readings = &known.inspection.collations;
        readings.occasion != occasion || readings.tried.is_none_or(|(at, interval)| now.since(at) >= interval)
    });
    if !is_due {
        return false;
    }
    let found = global
        .collations(&member.id)
        .await
        .inspect_err(|error| tracing::debug!(%error, "its collations are not known"))
        .ok();
    let interval =
        if found.as_ref().is_some_and(|it| it.outdated.is_empty()) { INTERVAL } else { SHORT_INTERVAL };
    cx.memory.with(shard, |known| {
        let readings = &mut known.inspection.collations;
        (readings.tried, readings.occasion) = (Some((now, interval)), occasion);
        found.is_some_and(|found| readings.found.replace(found.clone()) != Some(found))
    })
}

/// The result of the last reading.
pub fn found(shard: &MultiShard, cx: &Context) -> Option<Collations> {
    cx.memory.with(shard, |known| known.inspection.collations.found.clone())
}

/// The problem of a primary that rebuilds its indexes.
pub fn trouble(pod: &str, answer: &Inspection) -> Option<Trouble> {
    if !answer.is_primary || (answer.rebuilding.is_none() && !answer.has_other_order) {
        return None;
    }
    let meanwhile = if answer.has_other_order { "Clients are kept out" } else { "Queries may miss rows" };
    Some(match answer.rebuilding.as_deref().filter(|error| !error.is_empty()) {
        None => Trouble::passing(
            Reason::CollationChanged,
            format!(
                "Pod {pod} rebuilds indexes, because its image sorts text in another order. {meanwhile} until then."
            ),
        ),
        Some(error) => Trouble::lasting(
            Reason::CollationChanged,
            format!(
                "Pod {pod} cannot rebuild its indexes for the order of text of its image: {}. {meanwhile}. Remove the cause, \
                 and it tries again within five minutes. See docs/postgresql-upgrades.md",
                shorten(error, 600)
            ),
        ),
    })
}

/// The condition about outdated indexes, or else about a standby whose image has another order than they.
pub fn condition(
    found: Option<&Collations>,
    answers: &BTreeMap<String, Inspection>,
) -> Option<ConditionState> {
    let outdated =
        found.map_or_default(|found| found.outdated.iter().map(|name| quote(name)).collect::<Vec<_>>());
    let message = if outdated.is_empty() {
        let (pod, _) = answers.iter().find(|(_, answer)| answer.has_other_order)?;
        format!(
            "Pod {pod} refuses clients, because its image sorts text in another order than the indexes. They are rebuilt once the \
             primary has that image. If no rollout is under way, run kubectl multigres restart."
        )
    } else {
        format!(
            "The image sorts text in another order than the indexes of these databases: {}. The primary rebuilds them, unless its \
             pod still waits for an upgrade of the operator.",
            outdated.join(", ")
        )
    };
    Some(ConditionState::new(COLLATION_CHANGED, true, Reason::CollationChanged, message))
}
