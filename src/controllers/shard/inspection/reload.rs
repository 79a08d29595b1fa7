//! Brings changed parameters and rules for logins to running instances: to the standbys first, and only while a primary serves.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::reload::Change;
use multigres_planner::shard::ShardState;
use multigres_planner::{Moment, Reason};
use multigres_webhooks::report::shorten;

use super::Inspector;
use crate::build::reload::{Configuration, stored};
use crate::components::{Inspection, NotReloaded};
use crate::controllers::shard::Context;
use crate::status::Trouble;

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

impl Failure {
    fn refuses(&self, wanted: &Configuration) -> bool {
        self.digest == wanted.digest && matches!(self.why, NotReloaded::Refused(_))
    }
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

/// Reloads the instances whose `answers` show another configuration, and updates these. Returns true if a failure has begun or ended.
pub(super) async fn run(
    Inspector { shard, cx, roles, global }: &Inspector<'_>,
    wanted: &Configuration,
    answers: &mut BTreeMap<String, Inspection>,
) -> bool {
    let before = cx.memory.with(shard, |known| known.inspection.failed_reload.clone());
    // Only another attempt ends a refusal.
    let must_wait = |failure: &Failure| !roles.is_led() || cx.clock.moment().since(failure.at) < RETRY;
    if before.as_ref().is_some_and(|failure| failure.refuses(wanted) && must_wait(failure)) {
        return false;
    }
    let loaded = answers.iter().filter_map(|(pod, answer)| Some((&**pod, answer.configuration.as_deref()?)));
    let order: Vec<String> =
        Change::new(roles, &wanted.digest, loaded).order().into_iter().cloned().collect();
    let mut failure = None;
    for pod in &order {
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

/// The configuration that stays in the ConfigMap until an instance has taken a change, because new pods, rewinds and Jobs read that.
pub async fn proven(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    wanted: Option<&Configuration>,
) -> Option<Configuration> {
    let wanted = wanted?;
    let (loaded, is_refused) = cx.memory.with(shard, |known| {
        let pods = state.pods.iter();
        let loaded = pods.filter_map(|pod| Some((&*pod.name, known.inspection.configuration(pod)?.clone())));
        (
            loaded.collect::<Vec<_>>(),
            known.inspection.failed_reload.as_ref().is_some_and(|it| it.refuses(wanted)),
        )
    });
    let change = Change::new(&state.roles, &wanted.digest, loaded.iter().map(|(pod, it)| (*pod, &**it)));
    let confirmed = shard.status.as_ref().and_then(|status| status.configuration.as_deref());
    let maps: Api<ConfigMap> = Api::namespaced(cx.client.clone(), shard.namespace_str());
    if !change.awaits_trial(confirmed, is_refused) {
        return None;
    }
    stored(maps.get(&shard.spec.names().pg_hba()).await.ok()?)
        .filter(|stored| change.may_keep(&stored.digest))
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
        None => {
            // This message hides those about the roles.
            let cause = if !state.roles.is_led() {
                ": no primary serves writes"
            } else if state.roles.has_joined(pod) {
                ""
            } else {
                ": it does not follow the primary"
            };
            progress.awaits = Some((Reason::Reloading, format!("pod {pod} {lacking}{cause}")));
        }
    }
    progress
}
