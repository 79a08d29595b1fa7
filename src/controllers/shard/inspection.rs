//! Inspects the instances, and undoes harm from their administration. Reloads and measurements follow each inspection. It all
//! runs in the background, because an instance that hangs must not delay an election.

pub mod notices;
pub mod reload;
pub mod slots;

mod collations;
mod consensus;
mod settings;

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::shard::{Pod, ShardState};
use multigres_planner::{Moment, Reason};

use super::Context;
use super::instances::ends;
use super::volumes::space;
use crate::build::reload::Configuration;
use crate::components::{Access, Finding, Health, Inspection, Roles};
use crate::controllers::child::topology;
use crate::status::health::{self, Figures};
use crate::status::{ConditionState, Trouble};

/// Shortest time between two inspections. The poll of a shard starts the next one.
const INTERVAL: Duration = Duration::from_secs(5);
/// Shortest time between two inspections while a reload is imminent, or a volume fills quickly.
const SHORT_INTERVAL: Duration = Duration::from_millis(900);

/// Age at which the figures of an instance count as unknown. A busy one may miss an inspection.
const OUTDATED: Duration = Duration::from_secs(45);
/// Time after which the pooler of a standby that follows will not serve again by itself.
const REFUSES_AFTER: Duration = Duration::from_secs(30);

/// The state about the inspections of a shard.
#[derive(Default)]
pub struct Memory {
    began: Option<Moment>,
    is_running: bool,
    /// The uids of the pods when the last inspection began, by their names.
    uids: BTreeMap<String, String>,
    results: Results,
    /// The last figures of each pod, and their moment. They always change, so they trigger no pass.
    figures: BTreeMap<String, (Figures, Moment)>,
    /// The uids of the standbys that follow while their poolers refuse queries, each with the first and last moment.
    refusals: BTreeMap<String, (Moment, Moment)>,
    failed_reload: Option<reload::Failure>,
    collations: collations::Readings,
}

#[derive(Clone, Default, PartialEq)]
struct Results {
    /// The reason for which the shard has no consensus.
    lost: Option<Trouble>,
    /// True if the main database does not exist.
    is_dropped: bool,
    /// True if a primary has answered.
    has_primary: bool,
    /// The last answer of each pod.
    answers: BTreeMap<String, Inspection>,
}

impl Memory {
    /// True if the shard has lost the tables of its consensus.
    pub fn is_consensus_lost(&self) -> bool {
        self.results.lost.is_some()
    }

    /// True if clients cannot connect, because the main database does not exist, or the primary keeps them out.
    pub fn refuses_clients(&self, primary: Option<&String>) -> bool {
        let answer = primary.and_then(|pod| self.results.answers.get(pod));
        self.results.is_dropped
            || answer.is_some_and(|it| {
                it.is_taken_over || (it.is_primary && (it.awaits_standby || it.has_other_order))
            })
    }

    /// True if a pod keeps clients out, because its image sorts text in another order than the indexes.
    pub fn has_other_order(&self, pod: &str) -> bool {
        self.results.answers.get(pod).is_some_and(|answer| answer.has_other_order)
    }

    /// True if a commit may have waited for some seconds in a pod.
    pub fn commits_wait(&self, pod: &str) -> bool {
        self.results.answers.get(pod).is_some_and(|answer| answer.commits_wait)
    }

    /// True if the primary has given way to another cluster.
    pub fn is_taken_over(&self) -> bool {
        self.results.answers.values().any(|answer| answer.is_primary && answer.is_taken_over)
    }

    /// A standby whose pooler has refused queries for long. It can neither be measured nor reloaded.
    pub fn refusing<'s>(&self, state: &'s ShardState) -> Option<&'s Pod> {
        let is_lasting = |(first, last): &(Moment, Moment)| last.since(*first) >= REFUSES_AFTER;
        state.pods.iter().find(|pod| !pod.terminating && self.refusals.get(&pod.uid).is_some_and(is_lasting))
    }

    /// The last answer of a pod.
    fn answer(&self, pod: &Pod) -> Option<&Inspection> {
        self.results.answers.get(&pod.name).filter(|_| self.uids.get(&pod.name) == Some(&pod.uid))
    }

    /// The digest of the configuration that a pod was last seen with.
    pub fn configuration(&self, pod: &Pod) -> Option<&String> {
        self.answer(pod)?.configuration.as_ref()
    }
}

/// The results of the last inspection, for the status.
pub struct Findings {
    pub troubles: Vec<Trouble>,
    /// The condition about `ALTER SYSTEM`.
    pub overridden: Option<ConditionState>,
    /// The condition about subscriptions that commit asynchronously.
    pub subscriptions: Option<ConditionState>,
    /// The conditions about the health of PostgreSQL.
    pub health: Vec<ConditionState>,
    /// The problem of a primary that refuses writes to prevent a wraparound.
    pub wraparound: Option<Trouble>,
    /// The version of each collation in use, once it was read.
    pub collations: Option<BTreeMap<String, String>>,
    pub reload: reload::Progress,
    /// True if the next inspection should follow soon.
    pub is_hurried: bool,
}

/// Begins an inspection if one is due. `wanted` is the configuration of the spec, and `may_grow` tells if volumes can grow.
pub fn follow(
    shard: &MultiShard,
    cx: &Context,
    state: &ShardState,
    wanted: Option<&Configuration>,
    may_grow: bool,
) -> Findings {
    let Results { lost, answers, .. } = cx.memory.with(shard, |known| {
        let Memory { results, uids, .. } = &mut known.inspection;
        let is_there =
            |pod: &String| state.pods.iter().any(|it| it.name == *pod && uids.get(pod) == Some(&it.uid));
        results.answers.retain(|pod, _| is_there(pod));
        results.clone()
    });
    let reload = wanted.map_or_default(|wanted| reload::progress(shard, cx, state, wanted, &answers));
    let overridden = settings::overridden(shard, &answers);
    let current = settings::current(answers, &state.roles);
    let is_hurried = reload.is_imminent
        || current
            .values()
            .any(|answer| answer.is_primary && (answer.awaits_standby || answer.has_other_order))
        || (may_grow && space::fills_quickly(shard, cx, state.now));
    // The first backup of a shard is made before its tables exist.
    let has_begun = state.roles.primary.is_some() || state.roles.promised > Some(0);
    cx.memory.with(shard, |known| {
        let inspected = &mut known.inspection;
        if has_begun
            && !(inspected.is_running || state.handovers.is_under_way)
            && state.now.is_due(inspected.began, if is_hurried { SHORT_INTERVAL } else { INTERVAL })
        {
            (inspected.began, inspected.is_running) = (Some(state.now), true);
            inspected.uids = state.pods.iter().map(|pod| (pod.name.clone(), pod.uid.clone())).collect();
            cx.memory.tasks.spawn(run(shard.clone(), cx.clone(), state.roles.clone(), wanted.cloned()));
        }
    });
    let faults = current.iter().filter_map(|(pod, answer)| {
        settings::fault(pod, answer).or_else(|| collations::trouble(pod, answer))
    });
    let collations = collations::found(shard, cx);
    let refusing = cx.memory.with(shard, |known| known.inspection.refusing(state).map(refusal));
    let figures = recent_figures(shard, cx, state);
    let before = shard.status.as_ref().map_or(&[][..], |status| &status.conditions);
    Findings {
        health: health::conditions(&figures, before)
            .into_iter()
            .chain(settings::read_only(&current))
            .chain(collations::condition(collations.as_ref(), &current))
            .collect(),
        wraparound: health::wraparound(&figures),
        troubles: lost.into_iter().chain(faults).chain(refusing).chain(reload.refusal.clone()).collect(),
        overridden,
        subscriptions: settings::subscriptions_at_risk(shard, &current),
        collations: collations.map(|found| found.order),
        reload,
        is_hurried,
    }
}

fn refusal(pod: &Pod) -> Trouble {
    let message = format!(
        "The pooler of pod {} refuses queries. The pod is restarted once no write needs it. If it is the only standby, delete it.",
        pod.name
    );
    Trouble::passing(Reason::PodsNotReady, message)
}

/// Forgets outdated figures, and hands the others to the metrics.
fn recent_figures(shard: &MultiShard, cx: &Context, state: &ShardState) -> BTreeMap<String, Figures> {
    let figures: BTreeMap<String, Figures> = cx.memory.with(shard, |known| {
        let figures = &mut known.inspection.figures;
        figures.retain(|pod, (_, at)| state.now.since(*at) < OUTDATED && state.living(pod).is_some());
        figures.iter().map(|(pod, (figures, _))| (pod.clone(), figures.clone())).collect()
    });
    cx.memory.facts.update(shard.uid_str(), |facts| facts.figures.clone_from(&figures));
    figures
}

async fn run(shard: MultiShard, cx: Context, roles: Roles, wanted: Option<Configuration>) {
    let before = cx.memory.with(&shard, |known| known.inspection.results.clone());
    let (mut results, mut has_news) = (before.clone(), false);
    if let Ok(global) = topology::of_shard(&shard, &cx).await {
        let inspector = Inspector { shard: &shard, cx: &cx, roles: &roles, global };
        has_news = inspector.inspect(&mut results).await;
        has_news |= collations::read(&inspector, &results.answers).await;
        // If the primary has not answered, an election may have begun.
        if let Some(wanted) = wanted.filter(|_| results.has_primary && !shard.spec.paused) {
            has_news |= reload::run(&inspector, &wanted, &mut results.answers).await;
        }
    }
    let has_changed = has_news || results != before;
    cx.memory
        .with(&shard, |known| (known.inspection.results, known.inspection.is_running) = (results, false));
    if has_changed {
        cx.stores.shards.waker.wake(ObjectRef::from_obj(&shard));
    }
}

/// An inspection in progress.
struct Inspector<'a> {
    shard: &'a MultiShard,
    cx: &'a Context,
    roles: &'a Roles,
    global: Access,
}

impl Inspector<'_> {
    /// Stores the figures of the pods that have answered.
    fn note_figures<'f>(&self, findings: impl Iterator<Item = (&'f String, &'f Option<Finding>)>) {
        let answers = findings.filter_map(|(pod, finding)| match finding {
            Some(Finding::Answer(_, health)) => Some((pod, health)),
            _ => None,
        });
        let answers: BTreeMap<&String, &Health> = answers.collect();
        let primary = self.roles.primary.as_ref().and_then(|pod| answers.get_key_value(pod));
        let now = self.cx.clock.moment();
        self.cx.memory.with(self.shard, |known| {
            for (&pod, &health) in &answers {
                let other = primary.filter(|(primary, _)| **primary != pod).map(|(_, health)| *health);
                known.inspection.figures.insert(pod.clone(), (Figures::of(health.clone(), other), now));
            }
        });
    }

    /// Stores since when the poolers of standbys refuse queries. One that does not follow may still await its rewind.
    fn note_refusals<'f>(&self, findings: impl Iterator<Item = (&'f String, &'f Option<Finding>)>) {
        let follows = |pod: &String| self.roles.has_joined(pod) && self.roles.primary.as_ref() != Some(pod);
        let pods: Vec<&String> = findings
            .filter(|&(pod, finding)| matches!(finding, Some(Finding::Refusal)) && follows(pod))
            .map(|(pod, _)| pod)
            .collect();
        let now = self.cx.clock.moment();
        self.cx.memory.with(self.shard, |known| {
            let Memory { uids, refusals, .. } = &mut known.inspection;
            let before = std::mem::take(refusals);
            for uid in pods.iter().filter_map(|pod| uids.get(*pod)) {
                refusals.insert(uid.clone(), (before.get(uid).map_or(now, |(first, _)| *first), now));
            }
        });
    }

    /// Inspects, repairs and measures each instance. Returns true if a pass should see a measurement at once.
    async fn inspect(&self, results: &mut Results) -> bool {
        let Self { shard, cx, roles, global } = self;
        let members: Vec<_> =
            roles.members.iter().filter(|(pod, member)| !(member.stopped || roles.is_silent(pod))).collect();
        let asked =
            members.iter().map(|(_, member)| cx.components.sql.inspect(global, &shard.spec, &member.id));
        let findings = join_all(asked).await;
        self.note_figures(members.iter().map(|(pod, _)| *pod).zip(&findings));
        self.note_refusals(members.iter().map(|(pod, _)| *pod).zip(&findings));
        let known = roles.term.map(|term| (term, roles.subterm));
        let (mut is_dropped, mut has_news, mut answers) = (false, false, Vec::new());
        for ((pod, member), finding) in members.into_iter().zip(findings) {
            let is_primary = roles.primary.as_ref() == Some(pod);
            match finding {
                Some(Finding::NoDatabase) => is_dropped |= is_primary || roles.primary.is_none(),
                Some(Finding::Answer(mut answer, Health { position, .. })) => {
                    if let Some(end) = answer.last_end() {
                        ends::note(shard, cx, pod, end).await;
                    }
                    if let Err(error) = settings::repair(self, pod, &member.id, &answer).await {
                        tracing::warn!(%error, pod, "its settings were not repaired");
                    }
                    if let Err(error) =
                        settings::synchronize_subscriptions(self, &member.id, &mut answer).await
                    {
                        tracing::warn!(%error, pod, "its subscriptions still commit asynchronously");
                    }
                    let poolers = roles.members.values().map(|member| &member.id);
                    answers
                        .push((answer.is_primary, answer.lacks_rule(known.filter(|_| is_primary), poolers)));
                    has_news |=
                        space::measure(shard, cx, global, (pod, &member.id), position, answer.is_primary)
                            .await;
                    results.answers.insert(pod.clone(), answer);
                }
                Some(Finding::Refusal) | None => {}
            }
        }
        settings::follow_takeover(self, &results.answers).await;
        // Standbys may lag, so they count only without a primary.
        let has_primary = answers.iter().any(|&(is_primary, _)| is_primary);
        answers.retain(|&(is_primary, _)| is_primary || !has_primary);
        (results.is_dropped, results.has_primary) = (is_dropped && !has_primary, has_primary);
        if results.is_dropped {
            results.lost = Some(consensus::dropped(shard, roles));
        } else if answers.iter().any(|&(_, lacks_rule)| !lacks_rule) {
            results.lost = None;
        } else if !answers.is_empty() {
            results.lost = consensus::rebuild(self).await;
        }
        has_news
    }
}
