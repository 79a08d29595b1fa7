//! Brings changed parameters and rules for logins to running instances: to the standbys first, and only while a primary serves.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::shard::ShardState;
use multigres_planner::{Moment, Reason};
use multigres_webhooks::report::shorten;

use super::Inspector;
use crate::build::Manifest;
use crate::build::reload::{Configuration, keep_files};
use crate::controllers::shard::Context;
use crate::status::Trouble;
use crate::topology::{Inspection, NotReloaded, Roles};

/// Time after which a refused configuration is tried again, because the cause may be in the database.
const RETRY: Duration = Duration::from_mins(1);

/// An attempt that has failed.
#[derive(Clone, PartialEq, Eq)]
pub struct Failure {
    digest: String,
    at: Moment,
    pod: String,
    why: NotReloaded,
}

/// The state of a shard's configuration.
#[derive(Default)]
pub struct Progress {
    /// The digest that all instances were last seen with.
    pub confirmed: Option<String>,
    /// Reason and message if an instance may lack the wanted configuration.
    pub awaits: Option<(Reason, String)>,
    /// The problem of an instance that refuses the configuration.
    pub refusal: Option<Trouble>,
    /// True if nothing is known to keep the instances from reloading.
    pub is_imminent: bool,
}

/// The instances that reload now, in their order. Each must succeed before the next one is asked.
fn order<'r>(
    roles: &'r Roles,
    wanted: &Configuration,
    loaded: impl Fn(&str) -> Option<String>,
) -> Vec<&'r String> {
    let Some(primary) = roles.primary.as_ref().filter(|_| roles.is_led()) else { return Vec::new() };
    let lacks = |pod: &&String| loaded(pod).is_some_and(|loaded| wanted.reloads(&loaded));
    let standbys = roles.members.keys().filter(|pod| *pod != primary && roles.has_joined(pod));
    let has_proof = |pod: &String| lacks(&pod) || loaded(pod).as_ref() == Some(&wanted.digest);
    let may_follow = roles.members.len() == 1 || standbys.clone().any(has_proof);
    standbys.chain(may_follow.then_some(primary)).filter(lacks).collect()
}

/// Reloads the instances whose `answers` show another configuration, and updates these. Returns true if a failure has begun or ended.
pub(super) async fn run(
    Inspector { shard, cx, roles, global }: &Inspector<'_>,
    wanted: &Configuration,
    answers: &mut BTreeMap<String, Inspection>,
) -> bool {
    let before = cx.memory.with(shard, |known| known.inspection.failed_reload.clone());
    let is_refused = |failure: &Failure| {
        failure.digest == wanted.digest
            && matches!(failure.why, NotReloaded::Refused(_))
            && cx.clock.moment().since(failure.at) < RETRY
    };
    if before.as_ref().is_some_and(is_refused) {
        return false;
    }
    let mut failure = None;
    for pod in order(roles, wanted, |pod| answers.get(pod)?.configuration.clone()) {
        if cx.memory.hands_over(shard) {
            break;
        }
        if let Err(why) = global.reload(&roles.members[pod].id, wanted).await {
            failure =
                Some(Failure { digest: wanted.digest.clone(), at: cx.clock.moment(), pod: pod.clone(), why });
            break;
        }
        tracing::info!(pod, "reloaded its configuration");
        answers.entry(pod.clone()).or_default().configuration = Some(wanted.digest.clone());
    }
    let is_news = failure.is_some() != before.is_some();
    cx.memory.with(shard, |known| known.inspection.failed_reload = failure);
    is_news
}

/// Keeps a change out of the ConfigMap until an instance has taken it, because new pods, rewinds and Jobs read that.
pub async fn hold_unproven(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    wanted: Option<&Configuration>,
    manifests: &mut [Manifest],
) {
    let confirmed = shard.status.as_ref().and_then(|status| status.configuration.as_ref());
    let Some(wanted) = wanted.filter(|wanted| confirmed.is_some_and(|it| wanted.reloads(it))) else { return };
    let is_unproven = cx.memory.with(shard, |known| {
        let has_failed =
            known.inspection.failed_reload.as_ref().is_some_and(|failure| failure.digest == wanted.digest);
        // Without a primary, the change may be what lets one start.
        (has_failed || state.roles.is_led())
            && state.pods.iter().all(|pod| known.inspection.configuration(pod) != Some(&wanted.digest))
    });
    let maps: Api<ConfigMap> = Api::namespaced(cx.client.clone(), shard.namespace_str());
    if is_unproven && let Ok(existing) = maps.get(&shard.spec.names().pg_hba()).await {
        keep_files(shard, &existing, manifests);
    }
}

/// Compares the last answers of the instances with the spec.
pub fn progress(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    wanted: &Configuration,
    answers: &BTreeMap<String, Inspection>,
) -> Progress {
    let confirmed = shard.status.as_ref().and_then(|status| status.configuration.clone());
    let loaded = |pod: &str| answers.get(pod)?.configuration.as_ref();
    if !state.pods.is_empty() && state.pods.iter().all(|pod| loaded(&pod.name) == Some(&wanted.digest)) {
        return Progress { confirmed: Some(wanted.digest.clone()), ..Progress::default() };
    }
    // After a restart of the operator, only the status tells that the spec has changed.
    let lacks = |pod: &&String| loaded(pod).or(confirmed.as_ref()).is_some_and(|it| *it != wanted.digest);
    let Some(pod) = state.pods.iter().map(|pod| &pod.name).find(lacks) else {
        return Progress { confirmed, ..Progress::default() };
    };
    let failure = cx
        .memory
        .with(shard, |known| known.inspection.failed_reload.clone())
        .filter(|it| it.digest == wanted.digest);
    let is_imminent = failure.is_none()
        && !state.is_paused
        && state.roles.is_led()
        && state.pods.iter().all(|pod| pod.outdated.is_none() && state.roles.has_joined(&pod.name));
    let mut progress = Progress { confirmed, is_imminent, ..Progress::default() };
    let lacking = "does not have the parameters and rules of the spec yet";
    match failure {
        Some(Failure { pod, why: NotReloaded::Refused(why), .. }) => {
            let message = format!(
                "Pod {pod} refuses the new configuration: {}. Correct the spec.",
                shorten(&why, 2000)
            );
            progress.refusal = Some(Trouble::lasting(Reason::ParametersRefused, message));
        }
        Some(Failure { pod, why: NotReloaded::Failed(why), .. }) => {
            progress.awaits =
                Some((Reason::Reloading, format!("pod {pod} {lacking}: {}", shorten(&why, 2000))));
        }
        None => progress.awaits = Some((Reason::Reloading, format!("pod {pod} {lacking}"))),
    }
    progress
}

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::Truth;

    use super::*;
    use crate::topology::{PoolerState, Role};

    #[test]
    fn the_primary_reloads_last_and_only_what_a_standby_has_proven() {
        let wanted =
            Configuration { digest: "a/2".to_owned(), parameters: String::new(), rules: String::new() };
        // The first instance is the primary. Each has its digest, and streams or not.
        for (serves, instances, expected) in [
            (true, &[("a/1", false), ("a/1", true), ("a/1", true)][..], "1 2 0"),
            (true, &[("a/1", false), ("a/2", true), ("a/1", false)], "0"),
            (true, &[("a/2", false), ("a/2", true), ("a/1", true)], "2"),
            (true, &[("a/1", false)], "0"),
            (false, &[("a/1", false), ("a/1", true), ("a/1", true)], ""),
            (true, &[("a/1", false), ("a/1", false), ("a/2", false)], ""),
            (true, &[("a/1", false), ("b/1", true)], ""),
            (true, &[("b/1", false), ("a/2", true), ("b/1", true)], ""),
        ] {
            let member = |(index, (_, streaming)): (usize, &(&str, bool))| {
                let role = Some(if index == 0 { Role::Primary } else { Role::Standby });
                (
                    index.to_string(),
                    PoolerState { role, streaming: *streaming, in_cohort: true, ..PoolerState::default() },
                )
            };
            let roles = Roles {
                primary: Some("0".to_owned()),
                serving_writes: Truth::from(serves),
                members: instances.iter().enumerate().map(member).collect(),
                ..Roles::default()
            };
            let found =
                order(&roles, &wanted, |pod| Some(instances[pod.parse::<usize>().ok()?].0.to_owned()));
            assert_eq!(found.into_iter().cloned().collect::<Vec<_>>().join(" "), expected, "{instances:?}");
        }
    }
}
