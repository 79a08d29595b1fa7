//! Computes the consequences of an update for pods and volumes before it happens. It builds the old and the new
//! objects with the same builders as the controllers, and compares them.

mod additions;
mod changes;
mod clients;
mod contents;
mod names;
mod parts;
mod release;
mod roots;
mod running;
mod safeguards;
mod settings;
mod slots;
#[cfg(test)]
pub(crate) mod tests;
mod versions;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::rc::Rc;

use multigres_crds::quantity::Quantity;
use multigres_crds::resolve::{self, Children};
use multigres_crds::v1alpha1::{DatabaseTemplate, MultigresCluster, Retention, RetentionPolicy, Truth};
use multigres_webhooks::knowledge::impact::{self, Impact, Plan, Severity};
use multigres_webhooks::knowledge::lookup::Lookup;
use multigres_webhooks::rules::child_protection::edits::{FieldStep, changed_fields};
use multigres_webhooks::rules::text::count;

use self::changes::Changes;
use self::names::Names;
use self::parts::{Built, Part, Parts, ShardName, managed_by, parts};
pub(crate) use self::running::adopt;
pub use self::slots::lost_slots;
use crate::apply::are_equivalent;
use crate::build::{Environment, METRICS_PORT, Manifest, READS, RESTARTED_AT};

/// Arguments of containers, each with the setting from which it comes.
const SETTINGS: [(&str, &str); 9] = [
    ("--watch-targets=", "databases"),
    ("--grpc-cert=", "tls.internal"),
    ("--peer-cert-file=", "tls.internal"),
    ("--topo-global-server-addresses=", "globalTopoServer.external"),
    ("--topo-etcd-tls-ca=", "globalTopoServer.external.tls"),
    ("--pg-tls-cert-file=", "multiGateway.tls"),
    ("--statement-timeout=", "statementTimeout"),
    ("--connpool-global-capacity=", "connection"),
    ("--cell=", "readOnly pools"),
];
/// Blocks of a pod template, each with the field from which it comes.
const BLOCKS: [(&str, &str); 16] = [
    ("labels", "labels"),
    ("annotations", "annotations"),
    ("resources", "resources"),
    ("affinity", "placement"),
    ("nodeSelector", "placement"),
    ("tolerations", "placement"),
    ("topologySpreadConstraints", "placement"),
    ("priorityClassName", "placement"),
    ("serviceAccountName", "serviceAccountName"),
    ("automountServiceAccountToken", "serviceAccountName"),
    ("imagePullSecrets", "imagePullSecrets"),
    ("terminationGracePeriodSeconds", "drainSeconds"),
    ("lifecycle", "drainSeconds"),
    ("securityContext", "assignedUserIds"),
    ("secret", "another Secret"),
    ("secretKeyRef", "another Secret"),
];

/// The fate of volumes, with the policy that decides it.
const KEPT: &str = "kept (Retain)";
const DELETED: &str = "deleted (Delete)";

/// Computes consequences by comparing workloads.
pub struct ImpactCalculator {
    /// Settings for the builders.
    pub environment: Environment,
}

/// Kind of change, the most disruptive first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Disruption {
    VolumesDeleted,
    Removed,
    Stopped,
    InstancesRemoved,
    /// Backups, an import or a protection of data are given up.
    GivenUp,
    /// Clients lose rights within a database.
    Revoked,
    ClientsRestricted,
    InstancesRestarted,
    Restarted,
    ScaledDown,
    Released,
    Reloaded,
    Extended,
    Grown,
    ScaledUp,
    Added,
}

impl Disruption {
    /// True if no window delays it, although it does harm.
    fn is_immediate(self) -> bool {
        matches!(self, Self::GivenUp | Self::Revoked)
    }

    fn severity(self) -> Severity {
        match self {
            Self::VolumesDeleted | Self::Removed | Self::Stopped | Self::InstancesRemoved | Self::GivenUp => {
                Severity::Destructive
            }
            Self::Revoked
            | Self::ClientsRestricted
            | Self::InstancesRestarted
            | Self::Restarted
            | Self::ScaledDown => Severity::Disruptive,
            Self::Released | Self::Reloaded | Self::Extended | Self::Grown | Self::ScaledUp | Self::Added => {
                Severity::Harmless
            }
        }
    }
}

/// A consequence as one line of text.
type Consequence = (Disruption, String);

/// A consequence, and its volumes if the retention policy decides about any.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Line {
    kind: Disruption,
    text: String,
    volumes: Option<Volumes>,
}

/// The volumes that leave with a removal or a scale-down.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Volumes {
    /// The part that is removed or shrinks.
    part: String,
    /// Its number of volumes before and after.
    counts: [i64; 2],
    /// True if at least one is deleted.
    are_deleted: bool,
}

impl Line {
    fn deleted(&self) -> Option<&Volumes> {
        self.volumes.as_ref().filter(|volumes| volumes.are_deleted)
    }

    fn kept(&self) -> Option<&Volumes> {
        self.volumes.as_ref().filter(|volumes| !volumes.are_deleted)
    }
}

impl From<Consequence> for Line {
    fn from((kind, text): Consequence) -> Self {
        Self { kind, text, volumes: None }
    }
}

fn typed(Line { kind, text, .. }: Line) -> impact::Consequence {
    impact::Consequence { severity: kind.severity(), text }
}

impl Impact for ImpactCalculator {
    fn assess(&self, old: &MultigresCluster, new: &MultigresCluster, lookup: &dyn Lookup) -> Plan {
        running::plan(self, old, new, lookup)
    }
}

impl ImpactCalculator {
    /// The consequences if some children of a cluster become others, the most disruptive first. Harm that no window
    /// delays is left out.
    pub fn between(
        &self,
        before: Children,
        after: Children,
        cluster: &MultigresCluster,
    ) -> Vec<impact::Consequence> {
        let all = self.all(Changes::of_children(before, after), cluster, cluster);
        all.into_iter().filter(|line| !line.kind.is_immediate()).map(typed).collect()
    }

    /// All consequences, the most disruptive first.
    fn all(&self, changes: Changes, old: &MultigresCluster, new: &MultigresCluster) -> BTreeSet<Line> {
        let Changes { mut before, mut after, served } = changes;
        let exchanges = versions::exchanged(&mut before, &mut after, old, new);
        let (parameters, reloads) = settings::changed(&before, &after, [old, new]);
        let reasons = Reasons { parameters, outages: outages(&before, &after), never_run: never_run(old) };
        let names = Names([new, old]);
        let mut consequences = release::released(&before, new);
        consequences.extend(reloads);
        consequences.extend(exchanges);
        consequences.extend(roots::departures(&served, &after, new));
        consequences.extend(roots::certificate(old, new));
        consequences.extend(roots::gets_tls(&before, &after));
        consequences.extend(clients::restricted(&before, &after));
        consequences.extend(contents::changed(&before, &after));
        consequences.extend(additions::limits(&before, &after, names));
        let [before, after] = [before, after].map(|children| parts(children, &self.environment));
        consequences.extend(additions::added(&before, &after, old, names));
        let before = managed_by(new, before);
        let mut lines = removals(&before, &after, new, names);
        consequences.extend(restarts(&before, &after, &reasons, names));
        for (part, before, after) in kept(&before, &after) {
            lines.extend(scaling(part, before, after, resolve::retention(&new.spec), names));
            consequences.extend(growth(part, before, after, names));
        }
        consequences.into_iter().map(Line::from).chain(lines).collect()
    }
}

/// Changes that explain why templates differ.
#[derive(Default)]
struct Reasons {
    /// Changed parameters of PostgreSQL.
    parameters: BTreeMap<ShardName, String>,
    /// See [`outages`].
    outages: BTreeMap<Part, &'static str>,
    /// See [`never_run`].
    never_run: BTreeSet<String>,
}

/// The databases of which the status is certain that no instance has run.
fn never_run(cluster: &MultigresCluster) -> BTreeSet<String> {
    let databases = cluster.status.iter().flat_map(|status| &status.databases);
    databases.filter(|(_, it)| it.initialized == Truth::False).map(|(name, _)| name.clone()).collect()
}

/// The pools whose shard has too few voters to serve during a rollout, each with the effect.
fn outages(before: &Children, after: &Children) -> BTreeMap<Part, &'static str> {
    let mut outages = BTreeMap::new();
    // A single instance restarts before it gets standbys.
    let singles = before.shards.iter().filter(|shard| shard.spec.durability_policy.is_single());
    for shard in after.shards.iter().chain(singles).map(|shard| &shard.spec) {
        let effect = match shard.voting_pools().map(|pool| pool.replicas).sum::<i32>() {
            1 if shard.durability_policy.is_single() => "the database stops while its only instance restarts",
            2 => "writes wait while one of its two voters restarts",
            _ => continue,
        };
        for pool in shard.voting_pools() {
            outages.insert(Part::Pool { shard: ShardName::of(shard), pool: pool.name.clone() }, effect);
        }
    }
    outages
}

/// The parts that exist both before and after.
fn kept<'p>(before: &'p Parts, after: &'p Parts) -> impl Iterator<Item = (&'p Part, &'p Built, &'p Built)> {
    before.iter().filter_map(|(part, before)| Some((part, before, after.get(part)?)))
}

/// Lists removed parts. If a larger part is removed, the parts within it are not listed.
fn removals(before: &Parts, after: &Parts, new: &MultigresCluster, names: Names<'_>) -> Vec<Line> {
    let policy = resolve::retention(&new.spec).deleted();
    let templates = new.spec.databases.iter().flat_map(|databases| &databases.templates);
    let groups = |DatabaseTemplate { spec, .. }: &DatabaseTemplate| -> Vec<String> {
        resolve::table_groups(spec).iter().map(|group| group.name.to_owned()).collect()
    };
    let databases: HashMap<&String, Vec<String>> =
        templates.map(|database| (&database.name, groups(database))).collect();
    let mut removed: BTreeMap<(String, Option<String>), [i64; 3]> = BTreeMap::new();
    for (part, built) in before.iter().filter(|(part, _)| !after.contains_key(part)) {
        let what = match part.owner() {
            Some(ShardName { database, .. }) if !databases.contains_key(database) => {
                (format!("database {database:?}"), None)
            }
            Some(ShardName { database, table_group, .. }) if !databases[database].contains(table_group) => {
                (format!("table group {table_group:?} of {database:?}"), None)
            }
            // The backups move to a bucket, and the operator keeps their former volume.
            _ if matches!(part, Part::Backups(_)) => continue,
            _ => (part.to_string(), Some(names.of(part))),
        };
        let [pods, lost, retained] = removed.entry(what).or_default();
        *pods += built.pods();
        match built.manifest.retention().on_leaving(policy) {
            Retention::Delete => *lost += built.volumes(),
            Retention::Retain => *retained += built.volumes(),
        }
    }
    let line = |((what, name), [pods, lost, retained]): ((String, Option<String>), [i64; 3])| {
        let parts: Vec<String> =
            [(pods, "pod", "deleted"), (lost, "volume", DELETED), (retained, "volume", KEPT)]
                .into_iter()
                .filter(|(number, ..)| *number > 0)
                .map(|(number, thing, fate)| format!("{} {fate}", count(number, thing)))
                .collect();
        let kind = if lost > 0 { Disruption::VolumesDeleted } else { Disruption::Removed };
        let text = format!("{} removed: {}", name.as_ref().unwrap_or(&what), parts.join(", "));
        let volumes = Volumes { part: what, counts: [lost + retained, 0], are_deleted: lost > 0 };
        (!parts.is_empty()).then_some(Line { kind, text, volumes: (lost + retained > 0).then_some(volumes) })
    };
    removed.into_iter().filter_map(line).collect()
}

/// Lists the pods that are replaced because their template changes. The pods of a shard are one entry, because they
/// are replaced one at a time, or all at once if the shard becomes a unit.
fn restarts(before: &Parts, after: &Parts, reasons: &Reasons, names: Names<'_>) -> Vec<Consequence> {
    let (mut shards, mut lines): (BTreeMap<&ShardName, (i64, String)>, _) = (BTreeMap::new(), Vec::new());
    let mut moves: BTreeMap<&ShardName, i64> = BTreeMap::new();
    // Equal shards share their manifests, so each pair is compared once.
    let mut compared: HashMap<[*const Manifest; 2], Option<String>> = HashMap::new();
    for (part, before, after) in kept(before, after) {
        let pods = before.pods().min(after.pods());
        let (old, new) = (&before.manifest, &after.manifest);
        let difference = compared.entry([Rc::as_ptr(old), Rc::as_ptr(new)]).or_insert_with(|| {
            (pods > 0 && !is_same_template(old, new)).then(|| reason(old, new, part.shard(), reasons))
        });
        let is_upgraded = pods > 0 && before.has_earlier_template && !after.has_earlier_template;
        let Some(why) = difference.as_deref().or(is_upgraded.then_some("a newer operator")) else { continue };
        if let Some(shard) = part.shard().filter(|shard| reasons.never_run.contains(&shard.database)) {
            let line = format!("{shard}: no instance has run yet; they start with the change ({why})");
            lines.push((Disruption::Added, line));
        } else if let Some(shard) = part.shard().filter(|_| before.is_of_unit() != after.is_of_unit()) {
            *moves.entry(shard).or_default() += pods;
        } else if let Some(shard) = part.shard() {
            shards.entry(shard).or_insert_with(|| (0, why.to_owned())).0 += pods;
            if let Some(effect) = reasons.outages.get(part) {
                lines.push((Disruption::InstancesRestarted, format!("{shard}: {effect}")));
            }
        } else {
            let pods = restart(pods, if after.is_deployment() { "" } else { " one at a time" });
            lines.push((Disruption::Restarted, format!("{}: {pods} ({why})", names.of(part))));
        }
    }
    lines.extend(shards.into_iter().map(|(shard, (pods, why))| {
        let pods = restart(pods, " one at a time, primary last");
        (Disruption::InstancesRestarted, format!("{shard}: {pods} ({why})"))
    }));
    lines.extend(moves.into_iter().map(|(shard, pods)| {
        let (disruption, effect) = if shard.is_default() {
            (Disruption::Stopped, "the database stops for about a minute")
        } else {
            (Disruption::InstancesRestarted, "the shard can run from now on")
        };
        (disruption, format!("{shard}: {} (defaultDatabase): {effect}", restart(pods, " at once")))
    }));
    lines
}

/// True if the API server stores the same template for both, so that no pod is replaced.
fn is_same_template(old: &Manifest, new: &Manifest) -> bool {
    let (old, new) = (old.pod_template(), new.pod_template());
    old == new || old.zip(new).is_some_and(|(old, new)| are_equivalent(old, new))
}

fn restart(pods: i64, how: &str) -> String {
    if pods == 1 { "1 pod restarts".to_owned() } else { format!("{pods} pods restart{how}") }
}

/// Describes the difference between the pod templates of two workloads. If several things differ, the first of them
/// in this order is named.
fn reason(old: &Manifest, new: &Manifest, shard: Option<&ShardName>, reasons: &Reasons) -> String {
    if let Some(images) = images(old, new) {
        return images;
    }
    if old.template_annotation(RESTARTED_AT) != new.template_annotation(RESTARTED_AT) {
        return "restartedAt".to_owned();
    }
    for (port, setting) in [(READS, "reads"), (METRICS_PORT, "observability")] {
        if old.has_port(port) != new.has_port(port) {
            return setting.to_owned();
        }
    }
    if let Some(parameters) = shard.and_then(|shard| reasons.parameters.get(shard)) {
        return parameters.clone();
    }
    let setting = changed_setting(old, new);
    setting.or_else(|| changed_block(old, new)).unwrap_or("changed settings").to_owned()
}

/// The setting of the first argument that differs between two pod templates, if it is known.
fn changed_setting(old: &Manifest, new: &Manifest) -> Option<&'static str> {
    let has_changed = |argument: &str| {
        let [old, new] = [old, new].map(|pods| pods.arguments().find(|other| other.starts_with(argument)));
        old != new
    };
    SETTINGS.into_iter().find(|(argument, _)| has_changed(argument)).map(|(_, setting)| setting)
}

/// The field of the first block that differs between two pod templates, if it is known.
fn changed_block(old: &Manifest, new: &Manifest) -> Option<&'static str> {
    let changes = changed_fields(old.pod_template()?, new.pod_template()?);
    changes.iter().flatten().find_map(|step| {
        BLOCKS
            .into_iter()
            .find(|(block, _)| matches!(step, FieldStep::Field(name) if name == block))
            .map(|(_, field)| field)
    })
}

/// The first container's image that differs, as `old → new`. Shows only the tags if the rest is equal.
fn images(old: &Manifest, new: &Manifest) -> Option<String> {
    let after: HashMap<&str, &str> = new.containers().collect();
    let (old, new) = old
        .containers()
        .filter_map(|(container, old)| Some((old, *after.get(container)?)))
        .find(|(old, new)| old != new)?;
    match (old.rsplit_once(':'), new.rsplit_once(':')) {
        (Some((old_name, old_tag)), Some((new_name, new_tag))) if old_name == new_name => {
            Some(format!("image {old_tag} → {new_tag}"))
        }
        _ => Some(format!("image {old} → {new}")),
    }
}

fn scaling(
    part: &Part,
    before: &Built,
    after: &Built,
    retention: RetentionPolicy,
    names: Names<'_>,
) -> Option<Line> {
    let (old, new) = (before.pods(), after.pods());
    if old == new {
        return None;
    }
    let unit = if part.shard().is_some() { "instances" } else { "pods" };
    let line = format!("{}: {old} → {new} {unit}", names.of(part));
    Some(if new > old {
        (Disruption::ScaledUp, line).into()
    } else if before.volumes() == 0 {
        (if new == 0 { Disruption::Stopped } else { Disruption::ScaledDown }, line).into()
    } else if part.shard().is_none() {
        (Disruption::VolumesDeleted, format!("{line}; the volumes of removed members are deleted")).into()
    } else {
        let are_deleted = retention.scaled() == Retention::Delete;
        let (kind, fate) = if are_deleted {
            (Disruption::VolumesDeleted, DELETED)
        } else {
            (Disruption::InstancesRemoved, KEPT)
        };
        let volumes = Some(Volumes { part: part.to_string(), counts: [old, new], are_deleted });
        Line { kind, text: format!("{line}; volumes are {fate}"), volumes }
    })
}

fn growth(part: &Part, before: &Built, after: &Built, names: Names<'_>) -> Option<Consequence> {
    let (old, new) = (before.storage()?, after.storage()?);
    let size = |text: &str| Quantity::from(text).value();
    let volumes = if matches!(part, Part::Backups(_)) { "volume grows" } else { "volumes grow" };
    (old != new && size(old) < size(new)).then(|| {
        (Disruption::Grown, format!("{}: {volumes} {old} → {new} online, no restart", names.of(part)))
    })
}
