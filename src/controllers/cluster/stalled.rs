//! Publishes Events when a cluster becomes stalled, and when it recovers.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use multigres_crds::v1alpha1::{MultigresCluster, STALLED, condition};

use super::Context;
use crate::events::EventReason;

/// Publishes an Event if the new conditions differ from the recorded ones.
pub async fn publish(cluster: &MultigresCluster, cx: &Context, recorded: &[Condition], now: &[Condition]) {
    let reason = |conditions| stalled(conditions).map(|condition: &Condition| condition.reason.as_str());
    if !cx.memory.with(cluster, |known| known.stall.is_news(reason(recorded), reason(now))) {
        return;
    }
    if let Some(condition) = stalled(now) {
        cx.events.about_condition(cluster, condition).await;
    } else {
        let note = "No longer stalled.".to_owned();
        cx.events.normal(cluster, EventReason::Resumed, note).await;
    }
}

fn stalled(conditions: &[Condition]) -> Option<&Condition> {
    condition(conditions, STALLED).filter(|condition| condition.status == "True")
}
