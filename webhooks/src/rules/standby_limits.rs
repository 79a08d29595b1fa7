//! The rule for parameters that must be at least as high on a standby as on its primary.

use std::collections::BTreeSet;

use multigres_crds::parameter::{find, integer};
use multigres_crds::resolve::{LIMITS, Limit};
use multigres_crds::v1alpha1::{PostgresqlSettings, StringMap, Truth};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::Reason;
use crate::rules::parameters::{OF_SHARD, SHARED};
use crate::rules::volumes::manages_databases;

rule!(
    /// A standby does not start with a lower limit than its primary, so these limits can only be raised while there is data. Standbys get the higher value first.
    P04 = cluster: limits_rise, child: limits_of_shard_rise
);

fn limits_rise(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let managed = manages_databases(&cx.new);
    let Some(old) = cx.old.as_ref().filter(|old| managed && manages_databases(old)) else { return };
    if !cx.new.knows(&Path::new("spec.databases.postgresql")) || !old.unknown().is_empty() {
        return;
    }
    let shared = cx.new.spec().databases.as_ref().and_then(|databases| databases.postgresql.as_ref());
    let mut told = BTreeSet::new();
    cx.new.each_kept_database(old, |path, database, before| {
        let (path, own) = (path.field("spec.postgresql"), database.template.spec.postgresql.as_ref());
        if !cx.new.knows(&path) || !old.may_have_data(&database.template.name) {
            return;
        }
        for limit in LIMITS {
            let was = limit.of(old.spec(), &before.template.spec);
            let is = limit.of(cx.new.spec(), &database.template.spec);
            let sets = |settings: &PostgresqlSettings| find(&settings.parameters, limit.name).is_some();
            let written = [own, shared].into_iter().flatten().find(|settings| sets(settings));
            if written.is_some_and(|settings| is_unreadable(limit, &settings.parameters)) {
                continue;
            }
            if own.is_some_and(sets) || !shared.is_some_and(sets) {
                compare(&path.field("parameters"), limit, (was, is), report);
            } else if is < was && told.insert(limit.name) {
                compare(&SHARED, limit, (was, is), report);
            }
        }
    });
}

fn limits_of_shard_rise(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let (ChildSpec::MultiShard(new), Some(old)) = (cx.new.spec, &cx.old) else { return };
    let ChildSpec::MultiShard(before) = old.spec else { return };
    if old.initialized == Truth::False || !old.knows(&OF_SHARD) {
        return;
    }
    for limit in LIMITS.into_iter().filter(|limit| !is_unreadable(*limit, &new.parameters)) {
        compare(&OF_SHARD, limit, (limit.among(&before.parameters), limit.among(&new.parameters)), report);
    }
}

/// True for a value that is not a number, which another rule reports.
fn is_unreadable(limit: Limit, parameters: &StringMap) -> bool {
    find(parameters, limit.name).is_some_and(|(_, value)| integer(value).is_none())
}

fn compare(parameters: &Path<'_>, limit: Limit, (was, is): (i32, i32), report: &mut Reporter<'_>) {
    if is < was {
        let message = format!(
            "cannot be lowered from {was} to {is}: standbys need at least the value of their primary; set at least \"{was}\", \
             or restore the database as a new one with a lower value"
        );
        report.error(&parameters.key(limit.name), Reason::Forbidden, format!("{was} {is}"), message);
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::resolve;
    use multigres_crds::v1alpha1::MultigresCluster;
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;
    use crate::engine::testing::{found, update};
    use crate::knowledge::lookup::Offline;
    use crate::testing::{Edit, FULL, edit, edited, small};

    const OWN: &str = "spec.databases.templates[1].spec.postgresql.parameters";

    fn shared(settings: Value) -> Vec<Edit> {
        vec![edit("/spec/databases", "/postgresql", settings)]
    }

    fn own(settings: Value) -> Vec<Edit> {
        vec![edit(FULL, "/spec/postgresql", settings)]
    }

    #[test]
    fn limits_of_standbys_cannot_be_lowered() {
        let connections = |number: &str| json!({"parameters": {"max_connections": number}});
        let (auto, none) = (|| json!({"sizing": "Auto"}), || json!({"sizing": "None"}));
        let refused = format!("Forbidden {OWN}[max_connections]");
        update(
            "P04",
            &[
                (vec![], shared(auto()), &[]),
                (own(connections("200")), own(connections("300")), &[]),
                (own(connections("200")), own(connections("100")), &[&refused]),
                (own(connections("200")), own(connections("many")), &[]),
                // Automatic sizing sets 200.
                (own(connections("300")), own(json!(null)), &[&refused]),
                (own(connections("50")), own(json!(null)), &[]),
                ([shared(none()), own(connections("70"))].concat(), shared(connections("60")), &[]),
                (
                    shared(connections("200")),
                    shared(connections("100")),
                    &[&format!("Forbidden {SHARED}[max_connections]")],
                ),
                (
                    own(auto()),
                    own(none()),
                    &[
                        &refused,
                        &format!("Forbidden {OWN}[max_wal_senders]"),
                        &format!("Forbidden {OWN}[max_worker_processes]"),
                    ],
                ),
                (own(auto()), own(json!({"sizing": "never"})), &[]),
                (
                    own(json!({"parameters": {"work_mem": "1GB"}})),
                    own(json!({"parameters": {"work_mem": "1MB"}})),
                    &[],
                ),
            ],
        );
    }

    #[test]
    fn limits_may_be_lowered_before_initialization() {
        let status = json!({"databases": {"full": {"initialized": "False"}}});
        let old =
            edited(small(), &[own(json!({"sizing": "Auto"})), vec![edit("", "/status", status)]].concat());
        assert!(found("P04", &edited(old.clone(), &own(json!(null))), Some(&old), &Offline).is_empty());
    }

    /// Something that happens to a shard. Any order of restarts and failovers is possible, because instances fail.
    #[derive(Clone, Debug)]
    enum Event {
        /// A user changes the settings of the database.
        Change(Value),
        Restart(usize),
        Promote(usize),
        Backup,
        /// A new instance begins with a backup.
        Restore(usize, usize),
    }

    fn event() -> impl Strategy<Value = Event> {
        let number = prop_oneof![Just("50"), Just("60"), Just("100"), Just("300")];
        let sizing =
            prop_oneof![Just(json!({})), Just(json!({"sizing": "Auto"})), Just(json!({"sizing": "None"}))];
        let settings = (sizing, prop::option::of(number)).prop_map(|(mut settings, number)| {
            settings["parameters"] = number.map_or(json!({}), |number| json!({"max_connections": number}));
            settings
        });
        prop_oneof![
            3 => settings.prop_map(Event::Change),
            4 => (0..3_usize).prop_map(Event::Restart),
            2 => (0..3_usize).prop_map(Event::Promote),
            1 => Just(Event::Backup),
            2 => (0..3_usize, any::<prop::sample::Index>()).prop_map(|(instance, backup)| Event::Restore(instance, backup.index(64))),
        ]
    }

    type Limits = [i32; LIMITS.len()];

    /// An instance: the limits that it runs with, and those of its last primary, which are recorded in its data.
    #[derive(Clone, Copy, Debug)]
    struct Instance {
        runs: Limits,
        noted: Limits,
    }

    fn limits(cluster: &Value) -> Limits {
        let cluster: MultigresCluster = serde_json::from_value(cluster.clone()).unwrap();
        let of_database = |shard: &multigres_crds::v1alpha1::MultiShard| shard.spec.database == "full";
        let parameters: StringMap = resolve::shards(&cluster).find(of_database).unwrap().spec.parameters;
        LIMITS.map(|limit| limit.among(&parameters))
    }

    /// Starts a standby, which PostgreSQL refuses if a limit is lower than the one recorded in its data.
    fn start(instance: &mut Instance, configured: Limits) {
        let is_enough = instance.noted.iter().zip(&configured).all(|(noted, configured)| configured >= noted);
        assert!(is_enough, "a standby refuses to start with {configured:?}: {instance:?}");
        instance.runs = configured;
    }

    proptest! {
        #[test]
        fn after_any_accepted_change_every_standby_starts(events in prop::collection::vec(event(), 0..40)) {
            let mut cluster = small();
            let first = limits(&cluster);
            let (mut instances, mut primary, mut backups) =
                ([Instance { runs: first, noted: first }; 3], 0, vec![first]);
            for event in events {
                match event {
                    Event::Change(settings) => {
                        let changed = edited(cluster.clone(), &own(settings));
                        if found("P04", &changed, Some(&cluster), &Offline).is_empty() {
                            cluster = changed;
                        }
                    }
                    Event::Restart(instance) if instance == primary => instances[primary].runs = limits(&cluster),
                    Event::Restart(instance) => start(&mut instances[instance], limits(&cluster)),
                    Event::Promote(instance) => primary = instance,
                    Event::Backup => backups.push(instances[primary].noted),
                    Event::Restore(instance, backup) => {
                        if instance != primary {
                            instances[instance].noted = backups[backup % backups.len()];
                            start(&mut instances[instance], limits(&cluster));
                        }
                    }
                }
                let leads = instances[primary].runs;
                for instance in &mut instances {
                    instance.noted = leads;
                }
            }
        }
    }
}
