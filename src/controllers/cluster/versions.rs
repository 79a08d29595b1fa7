//! Exchanges the data versions of databases. The planner's `versions.rs` decides, and this file arranges the children.
//!
//! The spec describes only the wanted version. So the one that serves keeps its children as they are until it is replaced.

mod claims;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use kube::ResourceExt;
use kube::api::{Api, ListParams};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::resolve::{self, ChildType, Children, Collected};
use multigres_crds::v1alpha1::*;
use multigres_planner::Reason;
use multigres_planner::versions::{Progress, Request, Version, decide};
use multigres_webhooks::knowledge::versions::is_upgrade;
use multigres_webhooks::report::quote;

use super::{Context, kept_parts, window};
use crate::controllers::child::Child;
use crate::controllers::child::volumes::unreachable;
use crate::controllers::shard::{import, restore};
use crate::events::EventReason;
use crate::status::Trouble;

/// The data versions of a cluster.
#[derive(Default)]
pub struct Versions {
    /// The children that exist beside those that the status describes.
    pub aside: Children,
    /// The versions of each database that has more to tell than a first one.
    pub statuses: BTreeMap<String, (Vec<DataVersion>, Option<i32>)>,
    /// The exchanges that have not ended.
    pub troubles: Vec<Trouble>,
}

/// The shards of one version.
type Shards<'s> = Vec<&'s MultiShard>;

/// Gives each database the children of the version that its clients have. With an error, no child may be applied.
pub async fn arrange(
    cluster: &MultigresCluster,
    cx: &Context,
    children: &mut Children,
    may_begin: bool,
) -> Result<Versions, Trouble> {
    let wanted = |shard: &MultiShard| cluster.spec.database(&shard.spec.database).map(|it| it.spec.version());
    let is_settled = |shard: &MultiShard| {
        wanted(shard).is_none_or(|wanted| {
            shard.spec.standing == (wanted != shard.spec.version()).then_some(Standing::Former)
        })
    };
    // One without a controller is adopted.
    let is_own = |shard: &MultiShard| {
        let mut controllers = shard.owner_references().iter().filter(|owner| owner.controller == Some(true));
        (shard.namespace_str(), Some(&shard.spec.cluster))
            == (cluster.namespace_str(), cluster.metadata.name.as_ref())
            && shard.metadata.deletion_timestamp.is_none()
            && controllers.all(|owner| owner.uid == cluster.uid_str())
    };
    let cached = cx.stores.shards.state().into_iter().filter(|shard| is_own(shard));
    let mut live: Vec<MultiShard> = cached.map(Arc::unwrap_or_clone).collect();
    // The cache may lack the last step, and the next one must not undo it.
    if !live.iter().all(is_settled) {
        let params = ListParams::default().labels(&format!("{}={}", labels::CLUSTER, cluster.name_any()));
        let listed =
            Api::<MultiShard>::namespaced(cx.client.clone(), cluster.namespace_str()).list(&params).await;
        live = listed.map_err(|error| unreachable("the MultiShards", &error))?.items;
        live.retain(is_own);
    }
    live.sort_by_key(ResourceExt::name_any);
    let mut versions = Versions::default();
    let is_managed = resolve::section_is_managed(&cluster.spec, MultiShard::CHILD_KIND);
    for template in cluster.spec.databases.iter().filter(|_| is_managed).flat_map(|it| &it.templates) {
        let mut all = BTreeMap::<i32, Shards<'_>>::new();
        for shard in live.iter().filter(|shard| shard.spec.database == template.name) {
            all.entry(shard.spec.version()).or_default().push(shard);
        }
        let mut all: Vec<Shards<'_>> = all.into_values().collect();
        // The last replaced comes first.
        all.sort_by_key(|shards| {
            (state(shards).is_stopped, Reverse(stopped_at(shards[0])), Reverse(shards[0].spec.version()))
        });
        if all.is_empty()
            && let Some(trouble) = claims::of_another(cluster, cx, template)
        {
            children.shards.retain(|shard| shard.spec.database != template.name);
            versions.troubles.push(trouble);
        }
        let database = Database { cluster, cx, template, all };
        if database
            .all
            .iter()
            .flatten()
            .any(|it| it.spec.version() != template.spec.version() || !it.spec.is_published())
        {
            database.exchange(children, may_begin, &mut versions).await;
        }
        versions.statuses.insert(template.name.clone(), database.status());
    }
    if !super::paused(cluster) {
        versions.troubles.extend(claims::label(cx, &live).await.err());
    }
    Ok(versions)
}

fn stopped_at(shard: &MultiShard) -> Option<k8s_openapi::jiff::Timestamp> {
    condition(shard.conditions(), HIBERNATED).map(|it| it.last_transition_time.0)
}

fn progress(shard: &MultiShard) -> Progress {
    let is_open = shard.is_initialized() && shard.status.as_ref().is_some_and(|it| it.closed != Some(true));
    let is_current =
        shard.status.as_ref().is_some_and(|it| it.observed_generation == shard.metadata.generation);
    match import::recorded(shard).filter(|_| shard.spec.import_from.is_some()) {
        Some(import) if import.step == ImportStep::Done && is_open => Progress::CutOver,
        _ if !shard.spec.is_published()
            && (shard.spec.import_from.is_some() || !is_true(shard.conditions(), restore::RESTORED)) =>
        {
            Progress::Building
        }
        _ if is_open && is_current && is_true(shard.conditions(), READY) => Progress::Proved,
        _ if is_open => Progress::Usable,
        _ => Progress::Building,
    }
}

fn state(shards: &Shards<'_>) -> Version {
    let standing = shards[0].spec.standing.filter(|_| shards.iter().all(|it| !it.spec.is_published()));
    Version {
        number: shards[0].spec.version(),
        standing,
        progress: shards.iter().map(|it| progress(it)).min().unwrap_or_default(),
        is_stopped: shards.iter().all(|it| it.spec.standing == Some(Standing::Former) && it.is_stopped()),
    }
}

/// An existing child, as it is.
fn frozen<K: Child>(child: &K) -> K {
    let mut frozen = child.clone().into_resolved();
    *frozen.meta_mut() = kept_parts::desired(child);
    frozen
}

struct Database<'a> {
    cluster: &'a MultigresCluster,
    cx: &'a Context,
    template: &'a DatabaseTemplate,
    all: Vec<Shards<'a>>,
}

impl Database<'_> {
    fn version(&self, number: i32) -> Option<&Shards<'_>> {
        self.all.iter().find(|shards| shards[0].spec.version() == number)
    }

    /// The version that the clients have, or had last.
    fn serving(&self) -> Option<&Shards<'_>> {
        let has_served = self.all.iter().filter(|shards| state(shards).standing != Some(Standing::Next));
        has_served.min_by_key(|shards| state(shards).standing.is_some())
    }

    async fn exchange(&self, children: &mut Children, may_begin: bool, versions: &mut Versions) {
        let (name, number) = (&self.template.name, self.template.spec.version());
        let is_wanted = |shard: &MultiShard| shard.spec.database == *name && shard.spec.version() == number;
        let mut wanted: Vec<MultiShard> =
            children.shards.extract_if(.., |shard| shard.spec.database == *name).filter(is_wanted).collect();
        let mut states: Vec<Version> = self.all.iter().map(state).collect();
        let live = self.version(number);
        // A shard that is missing is not proved.
        for own in states
            .iter_mut()
            .filter(|it| it.number == number && live.is_some_and(|it| it.len() < wanted.len()))
        {
            own.progress = Progress::Building;
        }
        let leftover = live.is_none().then(|| claims::left_over(self.cx, &wanted)).flatten();
        let keeps = if self.cluster.spec.deletion_protection == Some(true) {
            usize::MAX
        } else {
            self.template.spec.kept_versions()
        };
        let standings =
            decide(&states, Request { number, keeps, may_begin: may_begin && leftover.is_none() });
        let own = standings.get(&number).copied();
        let serves = own == Some(None);
        for shard in &mut wanted {
            // While changes wait, it has its stored spec.
            shard.spec.standing = own.flatten();
            if shard.spec.standing == Some(Standing::Next) {
                self.prepare(shard);
            }
        }
        // The status describes the version that serves, or else the one that has stopped last.
        let shown = if serves { None } else { self.serving().map(|shards| shards[0].spec.version()) };
        for shard in self
            .all
            .iter()
            .flatten()
            .filter(|it| it.spec.version() != number || own == Some(Some(Standing::Former)))
        {
            let Some(&standing) = standings.get(&shard.spec.version()) else { continue };
            let mut kept = frozen(*shard);
            let (own, of_cluster) = (
                &mut kept.spec.persistent_volume_claim_retention_policy,
                resolve::retention(&self.cluster.spec),
            );
            own.when_deleted = Some(own.deleted().on_leaving(of_cluster.deleted()));
            kept.spec.standing = standing;
            kept.add_to(if shown == Some(shard.spec.version()) {
                &mut *children
            } else {
                &mut versions.aside
            });
        }
        let still_serves = shown.filter(|shown| standings.get(shown) == Some(&None));
        self.arrange_roots(children, &mut versions.aside, own, shown);
        versions
            .troubles
            .extend(leftover.filter(|_| may_begin).or_else(|| self.trouble(own, still_serves, may_begin)));
        if serves
            && !super::paused(self.cluster)
            && live.is_some_and(|shards| state(shards).standing.is_some())
        {
            let note = format!("Database {}: dataVersion {number} serves", quote(name));
            self.cx.events.normal(self.cluster, EventReason::DataReplaced, note).await;
        }
        match own {
            Some(None) => children.shards.extend(wanted),
            Some(Some(Standing::Next)) => versions.aside.shards.extend(wanted),
            _ => {}
        }
    }

    /// Gives a shard of the next version its source. In an upgrade, that is the version that serves.
    fn prepare(&self, shard: &mut MultiShard) {
        let live = self.all.iter().flatten().find(|it| it.metadata.name == shard.metadata.name);
        let source = self.serving().map(|shards| shards[0]);
        let spec = &mut shard.spec;
        let copies = live.map_or_else(
            || source.is_none_or(|source| is_upgrade(source.spec.image(), spec)),
            |it| it.spec.import_from.is_some(),
        );
        if !copies {
            spec.restore_from = spec.restore_from.take().or_else(|| live?.spec.restore_from.clone());
            return;
        }
        // The source must know its fence first, to lift it if the upgrade is taken back.
        let fence = source.and_then(|it| it.status.as_ref()?.fence.as_ref());
        let cuts_over = live.is_some_and(|live| {
            let slot = import::recorded(live).and_then(|it| it.slot.as_ref());
            let is_whole = live.status.as_ref().is_some_and(|it| it.ready_instances >= it.desired_instances);
            let has_begun = live.spec.import_from.as_deref().is_some_and(ImportFrom::cuts_over);
            slot.map_or(has_begun, |slot| fence == Some(slot) && (has_begun || is_whole))
        });
        let from = ImportFrom {
            method: Some(ImportMethod::Logical),
            cutover: cuts_over.then_some(true),
            ..ImportFrom::default()
        };
        (spec.restore_from, spec.import_from) = (None, Some(Box::new(from)));
    }

    /// Gives the wanted version and the shown one their orchestrators and the records of their cells, and the gateways to the one that serves.
    #[expect(
        clippy::option_option,
        reason = "the wanted version may not exist, and has no standing if it serves"
    )]
    fn arrange_roots(
        &self,
        children: &mut Children,
        aside: &mut Children,
        own: Option<Option<Standing>>,
        shown: Option<i32>,
    ) {
        let (cluster, number) = (self.cluster, self.template.spec.version());
        let (resolved, running) =
            (resolve::children_without_shards(cluster), window::running(cluster, self.cx, children));
        let version_of = |unit: &Option<Box<Unit>>| {
            Some(unit.as_ref().filter(|it| it.database == self.template.name)?.data_version.unwrap_or(1))
        };
        let is_later = |cell: &MultiCell| version_of(&cell.spec.unit).is_some_and(|version| version > 1);
        let is_own = |unit: &Option<Box<Unit>>| {
            own.is_some_and(|it| it != Some(Standing::Former)) && version_of(unit) == Some(number)
        };
        let orchs: Vec<_> =
            children.unit_orchs.extract_if(.., |it| version_of(&it.spec.unit).is_some()).collect();
        let cells: Vec<_> = children.cells.extract_if(.., |it| is_later(it)).collect();
        let place = if own == Some(None) { &mut *children } else { aside };
        place.unit_orchs.extend(orchs.into_iter().filter(|it| is_own(&it.spec.unit)));
        place.cells.extend(cells.into_iter().filter(|it| is_own(&it.spec.unit)));

        let stays = |unit: &Option<Box<Unit>>| shown.is_some() && version_of(unit) == shown;
        children.unit_orchs.extend(running.unit_orchs.iter().filter(|it| stays(&it.spec.unit)).map(frozen));
        children
            .cells
            .extend(running.cells.iter().filter(|it| is_later(it) && stays(&it.spec.unit)).map(frozen));
        let has_own_root = resolve::default_database(&cluster.spec) == Some(&self.template.name)
            && resolve::has_default_shard(&self.template.spec);
        if let Some(orch) = children.orch.as_mut().filter(|_| has_own_root) {
            let runs = shown == Some(1) || (own == Some(None) && number == 1);
            orch.spec.databases = Vec::from_iter(runs.then(|| self.template.name.clone()));
        }

        let roots = if own == Some(None) { &resolved } else { &running };
        let has_gateways = |cell: &&mut MultiCell| {
            version_of(&cell.spec.unit) == Some(1) || (has_own_root && cell.spec.unit.is_none())
        };
        for cell in children.cells.iter_mut().filter(has_gateways) {
            if let Some(MultiCell { spec, .. }) =
                roots.cells.iter().find(|it| it.metadata.name == cell.metadata.name)
            {
                cell.spec.global_topology.root_path.clone_from(&spec.global_topology.root_path);
                cell.spec.topology.root_path.clone_from(&spec.topology.root_path);
            }
        }
    }

    /// The wait or the failure that keeps an exchange from ending.
    #[expect(clippy::option_option, reason = "as above")]
    fn trouble(
        &self,
        own: Option<Option<Standing>>,
        serving: Option<i32>,
        may_begin: bool,
    ) -> Option<Trouble> {
        let (name, number) = (quote(&self.template.name), self.template.spec.version());
        let said = |shard: &MultiShard, type_, status| {
            condition(shard.conditions(), type_).filter(|it| it.status == status).cloned()
        };
        let shards = || self.version(number).into_iter().flatten();
        let Some(serving) = serving else {
            let mut others =
                self.all.iter().filter(|it| state(it).standing != Some(Standing::Next)).flatten();
            let message = match others
                .find(|it| it.spec.version() != number && !(it.spec.rests() && it.is_stopped()))
            {
                Some(other) => format!(
                    "dataVersion {} stops. {}",
                    other.spec.version(),
                    said(other, HIBERNATED, "False").map_or_default(|it| it.message)
                ),
                None if own == Some(None) => return None,
                None => format!(
                    "clients wait for dataVersion {number}. {}",
                    shards().find_map(|it| said(it, READY, "False")).map_or_default(|it| it.message)
                ),
            };
            return Some(Trouble::passing(
                Reason::ReplacingData,
                format!("Database {name}: {}", message.trim_end()),
            ));
        };
        if !may_begin && own != Some(Some(Standing::Next)) {
            return None;
        }
        if let Some(failure) = shards().find_map(|it| said(it, STALLED, "True")) {
            let message = format!(
                "Database {name} still serves dataVersion {serving}. Set it back to that, or try again with a higher number than {number}. {}",
                failure.message
            );
            return Some(Trouble::lasting(failure.reason.parse().unwrap_or(Reason::RestoreFailed), message));
        }
        let step = shards().find_map(|it| said(it, READY, "False")).map_or_default(|it| it.message);
        let message = format!("Database {name} serves dataVersion {serving} until {number} is ready. {step}");
        Some(Trouble::passing(Reason::ReplacingData, message.trim_end()))
    }

    /// The versions for the status, and the highest number so far.
    fn status(&self) -> (Vec<DataVersion>, Option<i32>) {
        let version = |shards: &Shards<'_>| {
            let origin = [RECOVERED, restore::RESTORED]
                .iter()
                .find_map(|it| condition(shards[0].conditions(), it).filter(|it| it.status == "True"));
            let Version { number, standing, .. } = state(shards);
            DataVersion {
                number,
                standing,
                image: shards[0].spec.image().to_owned(),
                origin: origin.map(|it| it.message.clone()),
            }
        };
        let mut versions: Vec<DataVersion> = self.all.iter().map(version).collect();
        versions.sort_by_key(|it| it.standing.is_some());
        let recorded = self
            .cluster
            .status
            .as_ref()
            .and_then(|it| it.databases.get(&self.template.name)?.highest_data_version);
        let highest =
            versions.iter().map(|it| it.number).chain(recorded).max().filter(|highest| *highest > 1);
        versions.retain(|it| highest.is_some() || self.template.spec.version() > 1 || it.origin.is_some());
        (versions, highest)
    }
}
