//! Inspects the instances, and undoes harm from their administration. Reloads and measurements follow each inspection. This
//! runs in the background, because an instance that hangs must not delay an election.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use kube::Resource;
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, PARAMETERS_OVERRIDDEN, PoolType};
use multigres_planner::settings::review;
use multigres_planner::shard::{Pod, ShardState};
use multigres_planner::{Moment, Reason};
use multigres_webhooks::report::{quote, shorten};

use super::{Context, reload, space};
use crate::build::direct;
use crate::controllers::child::topology;
use crate::events::EventReason;
use crate::status::{ConditionState, Trouble};
use crate::topology::{Access, Error, Finding, Inspection, PoolerId, Roles};

/// Shortest time between two inspections. The poll of a shard starts the next one.
const INTERVAL: Duration = Duration::from_secs(5);
/// The same, while a reload is imminent or a volume fills quickly.
const SHORT_INTERVAL: Duration = Duration::from_millis(900);

/// The results of the inspections of a shard.
#[derive(Default)]
pub struct Inspected {
    began: Option<Moment>,
    is_running: bool,
    /// The uids of the pods when the results were asked for.
    uids: BTreeMap<String, String>,
    results: Results,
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

/// True if the shard has lost its consensus. No action would help, and a new pod would not know the last rule.
pub fn is_lost(shard: &MultiShard, cx: &Context) -> bool {
    cx.memory.with(shard, |known| known.inspected.results.lost.is_some())
}

/// True if clients cannot connect, because the main database does not exist.
pub fn is_dropped(shard: &MultiShard, cx: &Context) -> bool {
    cx.memory.with(shard, |known| known.inspected.results.is_dropped)
}

impl Inspected {
    /// The last answer of a pod.
    pub fn answer(&self, pod: &Pod) -> Option<&Inspection> {
        self.results.answers.get(&pod.name).filter(|_| self.uids.get(&pod.name) == Some(&pod.uid))
    }

    /// The digest of the configuration that a pod was last seen with.
    pub fn configuration(&self, pod: &Pod) -> Option<&String> {
        self.answer(pod)?.configuration.as_ref()
    }
}

/// The findings of the last inspection.
pub struct Findings {
    pub troubles: Vec<Trouble>,
    /// The condition about `ALTER SYSTEM`.
    pub overridden: Option<ConditionState>,
    pub reload: reload::Progress,
    /// True if the next inspection should follow soon.
    pub is_hurried: bool,
}

/// Begins an inspection if one is due. `may_grow` tells if volumes can grow.
pub fn follow(shard: &MultiShard, cx: &Context, state: &ShardState, may_grow: bool) -> Findings {
    let (Results { lost, answers, .. }, fills) = cx.memory.with(shard, |known| {
        let Inspected { results, uids, .. } = &mut known.inspected;
        let is_there =
            |pod: &String| state.pods.iter().any(|it| it.name == *pod && uids.get(pod) == Some(&it.uid));
        results.answers.retain(|pod, _| is_there(pod));
        (results.clone(), known.space.values().any(|reading| reading.is_urgent(state.now)))
    });
    let reload = reload::progress(shard, cx, state, &answers);
    let is_hurried = reload.is_imminent || (may_grow && fills);
    // The first backup of a shard is made before its tables exist.
    let has_begun = state.roles.primary.is_some() || state.roles.promised > Some(0);
    cx.memory.with(shard, |known| {
        let inspected = &mut known.inspected;
        if has_begun
            && !(inspected.is_running || state.handovers.is_under_way)
            && state.now.is_due(inspected.began, if is_hurried { SHORT_INTERVAL } else { INTERVAL })
        {
            (inspected.began, inspected.is_running) = (Some(state.now), true);
            inspected.uids = state.pods.iter().map(|pod| (pod.name.clone(), pod.uid.clone())).collect();
            cx.memory.tasks.spawn(run(shard.clone(), cx.clone(), state.roles.clone()));
        }
    });
    let faults = answers.iter().filter_map(|(pod, answer)| fault(pod, answer));
    Findings {
        troubles: lost.into_iter().chain(faults).chain(reload.refusal.clone()).collect(),
        overridden: overridden(shard, &answers),
        reload,
        is_hurried,
    }
}

fn fault(pod: &str, answer: &Inspection) -> Option<Trouble> {
    if answer.is_paused {
        let message = format!(
            "Pod {pod} has paused its replay. Run SELECT pg_wal_replay_resume() in it, or wait for its repair."
        );
        return Some(Trouble::passing(Reason::NotReplicating, message));
    }
    let message = format!("Pod {pod} was started without archive_mode, and archives no WAL. Delete the pod.");
    (!answer.is_archiving).then(|| Trouble::passing(Reason::ArchiveFailing, message))
}

fn overridden(shard: &MultiShard, answers: &BTreeMap<String, Inspection>) -> Option<ConditionState> {
    let lines = answers.iter().filter_map(|(pod, answer)| {
        let overrides = review(&shard.spec, &answer.stored).overrides;
        (!overrides.is_empty()).then(|| format!("pod {pod} has {}", overrides.join(", ")))
    });
    let lines: Vec<String> = lines.collect();
    let message = format!(
        "By ALTER SYSTEM, {}. Write the values into the spec, or run ALTER SYSTEM RESET.",
        shorten(&lines.join("; "), 8000)
    );
    (!lines.is_empty())
        .then(|| ConditionState::new(PARAMETERS_OVERRIDDEN, true, Reason::ParametersOverridden, message))
}

async fn run(shard: MultiShard, cx: Context, roles: Roles) {
    let before = cx.memory.with(&shard, |known| known.inspected.results.clone());
    let (mut results, mut has_news) = (before.clone(), false);
    if let Ok(global) = topology::of_shard(&shard, &cx).await {
        let inspector = Inspector { shard: &shard, cx: &cx, roles: &roles, global };
        has_news = inspector.inspect(&mut results).await;
        // Without its answer, an election may have begun.
        if results.has_primary {
            has_news |= reload::run(&shard, &cx, (&inspector.global, &roles), &mut results.answers).await;
        }
    }
    let has_changed = has_news || results != before;
    cx.memory.with(&shard, |known| (known.inspected.results, known.inspected.is_running) = (results, false));
    if has_changed {
        cx.stores.shards.waker.wake(ObjectRef::from_obj(&shard));
    }
}

struct Inspector<'a> {
    shard: &'a MultiShard,
    cx: &'a Context,
    roles: &'a Roles,
    global: Access,
}

impl Inspector<'_> {
    /// Returns true if a measurement has news.
    async fn inspect(&self, results: &mut Results) -> bool {
        let Self { shard, cx, roles, global } = self;
        let members: Vec<_> =
            roles.members.iter().filter(|(pod, member)| !(member.stopped || roles.is_silent(pod))).collect();
        let asked =
            members.iter().map(|(_, member)| cx.topology.sql.inspect(global, &shard.spec, &member.id));
        let findings = join_all(asked).await;
        let known = roles.term.map(|term| (term, roles.subterm));
        let (mut is_dropped, mut has_news, mut answers) = (false, false, Vec::new());
        for ((pod, member), finding) in members.into_iter().zip(findings) {
            let is_primary = roles.primary.as_ref() == Some(pod);
            match finding {
                Some(Finding::NoDatabase) => is_dropped |= is_primary || roles.primary.is_none(),
                Some(Finding::Answer(mut answer)) => {
                    if let Err(error) = self.repair(pod, &member.id, &answer).await {
                        tracing::warn!(%error, pod, "its settings were not repaired");
                    }
                    let poolers = roles.members.values().map(|member| &member.id);
                    answers
                        .push((answer.is_primary, answer.lacks_rule(known.filter(|_| is_primary), poolers)));
                    has_news |= space::measure(shard, cx, global, (pod, &member.id), &answer).await;
                    // The position is no news.
                    answer.position = 0;
                    results.answers.insert(pod.clone(), answer);
                }
                None => {}
            }
        }
        // Standbys may lag, so they count only without a primary.
        let has_primary = answers.iter().any(|&(is_primary, _)| is_primary);
        answers.retain(|&(is_primary, _)| is_primary || !has_primary);
        (results.is_dropped, results.has_primary) = (is_dropped && !has_primary, has_primary);
        if results.is_dropped {
            results.lost = Some(self.dropped());
        } else if answers.iter().any(|&(_, lacks_rule)| !lacks_rule) {
            results.lost = None;
        } else if !answers.is_empty() {
            results.lost = self.rebuild().await;
        }
        has_news
    }

    fn dropped(&self) -> Trouble {
        let (database, namespace) = (&self.shard.spec.database, self.shard.namespace_str());
        let Self { roles, .. } = self;
        let pod = roles.primary.as_ref().or(roles.members.keys().find(|pod| !roles.is_silent(pod)));
        let server = match roles.primary {
            Some(_) => "host=/data/pg_sockets".to_owned(),
            None => format!("host={} target_session_attrs=read-write", direct::voters(self.shard).join(",")),
        };
        let message = format!(
            "Database {} was dropped, together with the tables of Multigres. Its data is in the backups. To go on with an empty \
             one, run: kubectl exec --namespace {namespace} {} -c pgctld -- sh -c 'PGPASSWORD=$(cat $POSTGRES_PASSWORD_FILE) \
             createdb --maintenance-db=\"{server} user=postgres dbname=template1\" {database}'",
            quote(database),
            pod.map_or("POD", String::as_str)
        );
        Trouble::lasting(Reason::ConsensusLost, message)
    }

    /// Creates the tables again, or says why they are still lost.
    async fn rebuild(&self) -> Option<Trouble> {
        let Self { shard, cx, global, .. } = self;
        let spec = &shard.spec;
        let lost =
            format!("The tables of Multigres in database {} were dropped or replaced", quote(&spec.database));
        let voters =
            spec.pools.iter().filter(|pool| pool.type_ == PoolType::Replica).map(|pool| pool.replicas);
        let voters = usize::try_from(voters.sum::<i32>()).unwrap_or_default();
        let result = if spec.paused {
            Ok(Err("the cluster is paused"))
        } else {
            global.rebuild_tables(spec, voters).await
        };
        match result {
            Ok(Ok(())) => {
                // The database may be a new one.
                cx.memory.with(shard, |known| (known.logins, known.extensions) = (None, None));
                let note = format!("{lost}, and were created again");
                cx.events.warning(&shard.object_ref(&()), EventReason::ConsensusRebuilt, note).await;
                None
            }
            Ok(Err(why)) => {
                let (cluster, database, namespace) = (&spec.cluster, &spec.database, shard.namespace_str());
                let message = format!(
                    "{lost}, and are not created again while {why}. If that lasts, restore the database: kubectl multigres restore \
                     --namespace {namespace} {cluster}/{database} --to {cluster}-restored --time TIME_BEFORE_THE_LOSS"
                );
                Some(Trouble::lasting(Reason::ConsensusLost, message))
            }
            Err(error) => Some(Trouble::passing(
                Reason::ConsensusLost,
                format!("{lost}, and cannot be created yet: {error}"),
            )),
        }
    }

    /// Sets back what guards the data. An instance that has not joined may be in an election or a rewind.
    async fn repair(&self, pod: &str, id: &PoolerId, answer: &Inspection) -> Result<(), Error> {
        let Self { shard, cx, roles, global } = self;
        if shard.spec.paused || !roles.has_joined(pod) || cx.memory.hands_over(shard) {
            return Ok(());
        }
        let repairs = review(&shard.spec, &answer.stored).repairs;
        let (mut names, statements): (Vec<&str>, Vec<&str>) =
            repairs.iter().map(|(name, it)| (name.as_str(), it.as_str())).unzip();
        if !statements.is_empty() {
            global.alter_system(&shard.spec, id, &statements).await?;
        }
        if answer.is_primary && !answer.is_open {
            global.open_database(&shard.spec, id).await?;
            names.push("allow_connections");
        }
        if !names.is_empty() {
            let note = format!("Set back {} in pod {pod}", names.join(", "));
            cx.events.warning(&shard.object_ref(&()), EventReason::SettingsRestored, note).await;
        }
        if answer.may_lose_standbys() && roles.is_led() && !shard.spec.durability_policy.is_single() {
            global.keep_standbys(id).await?;
        }
        for slot in
            answer.left_slots.iter().filter(|_| roles.is_led() && roles.primary.as_deref() != Some(pod))
        {
            global.drop_slot(&shard.spec, id, slot).await?;
            let note = format!(
                "Dropped slot {} of the former primary {pod}; its consumer must start anew",
                quote(slot)
            );
            cx.events.warning(&shard.object_ref(&()), EventReason::SlotDropped, note).await;
        }
        Ok(())
    }
}
