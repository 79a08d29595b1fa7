//! All reasons for refusals and warnings, with one file for each topic.
//!
//! A rule consists of a function and a one-line summary. [`RULES`] and [`WARNINGS`] list all of them. A guard decides
//! only from the request; [`GUARDS`] lists these. Rules have no side effects. [`judge`](crate::judge) applies them,
//! ignores old errors, and sorts the findings.

mod adoption;
mod ambiguous_ranges;
mod availability;
pub(crate) mod backup_sizes;
mod backups;
pub(crate) mod changes;
pub mod child_protection;
mod collations;
mod conflicts;
mod connection_limits;
mod connections;
mod corrections;
mod cutovers;
mod default_database;
pub(crate) mod deletion_protection;
mod etcd_members;
mod etcd_version;
mod extensions;
mod forced_rollouts;
pub(crate) mod forced_syncs;
mod further_databases;
mod ignored_settings;
pub(crate) mod images;
mod immutable;
mod imports;
mod initdb;
mod internal_tls;
mod kubernetes;
mod logins;
pub(crate) mod manifests;
mod memberships;
mod minor_versions;
mod multigres_version;
mod names;
mod observability;
mod open_gateways;
mod own_images;
mod parameters;
mod pg_hba;
mod pools;
mod postgres_sizes;
mod postgres_version;
mod primaries;
mod priorities;
mod quorum;
mod removal;
mod renames;
pub(crate) mod requested_backups;
mod reserved_labels;
mod resources;
mod restores;
mod schedule_slips;
mod schedules;
mod shared_gateways;
mod single_instances;
mod slots;
mod sources;
mod standalone;
mod standby_limits;
mod statement_timeouts;
mod storage;
mod survival;
pub mod text;
mod topology;
mod topology_moves;
mod units;
mod unpausing;
mod versions;
mod volumes;
mod ways;
mod window_slips;

pub use self::parameters::{is_later, is_reloadable};
use multigres_crds::v1alpha1::MultigresClusterSpec;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use multigres_crds::labels::ACKNOWLEDGE;

use crate::engine::rule::{Guard, Rule};
use crate::engine::rule_set::RuleSet;
use crate::lazy::Lazy;

/// All rules, including warnings, for admission.
pub(crate) fn all() -> &'static RuleSet {
    static ALL: Lazy<RuleSet> = Lazy::new(|| RuleSet::of(RULES.iter().chain(WARNINGS)));
    &ALL
}

/// The rules for a cluster with this spec. For one that is too large, the others would take too long.
pub(crate) fn for_cluster(
    new: &MultigresClusterSpec,
    old: Option<&MultigresClusterSpec>,
) -> &'static RuleSet {
    static SIZE: Lazy<RuleSet> = Lazy::new(|| RuleSet::of([&units::C33]));
    if units::is_too_large(new, old) { &SIZE } else { all() }
}

/// True if a new cluster with this spec would have too many children.
pub fn is_too_large(spec: &MultigresClusterSpec) -> bool {
    units::is_too_large(spec, None)
}

/// The rules that refuse objects.
pub(crate) fn errors() -> &'static RuleSet {
    static ERRORS: Lazy<RuleSet> = Lazy::new(|| RuleSet::of(RULES));
    &ERRORS
}

/// The rules that the CRDs enforce too.
pub(crate) fn in_crd() -> &'static RuleSet {
    static IN_CRD: Lazy<RuleSet> = Lazy::new(|| RuleSet::of(RULES.iter().filter(|rule| rule.in_crd)));
    &IN_CRD
}

/// Initializes everything that rules need before the first request.
pub(crate) fn warm() {
    let _ = [all(), errors(), in_crd()];
    volumes::warm();
    parameters::warm();
}

/// All rules that refuse objects.
pub const RULES: &[Rule] = &[
    names::C01,
    topology::C02,
    topology::C03,
    topology::C04,
    pools::C05,
    names::C06,
    names::C07,
    pools::C08,
    pools::C09,
    pools::C10,
    names::C11,
    pools::C12,
    volumes::C13,
    resources::C14,
    pools::C15,
    images::C16,
    pools::C17,
    pools::C18,
    conflicts::C19,
    conflicts::C20,
    backups::C21,
    reserved_labels::C22,
    kubernetes::C23,
    storage::C25,
    topology::C26,
    topology::C27,
    conflicts::C30,
    postgres_version::C31,
    default_database::C32,
    units::C33,
    topology::C34,
    primaries::C35,
    statement_timeouts::C36,
    multigres_version::C37,
    changes::C38,
    initdb::C39,
    single_instances::C40,
    versions::C41,
    own_images::C42,
    immutable::U01,
    topology_moves::U02,
    etcd_members::U03,
    immutable::U04,
    volumes::U05,
    volumes::classes::U06,
    postgres_version::U07,
    topology_moves::U08,
    removal::U09,
    adoption::U10,
    backups::U11,
    quorum::U13,
    internal_tls::U14,
    etcd_version::U15,
    default_database::U16,
    units::U18,
    primaries::U19,
    immutable::U20,
    initdb::U22,
    versions::U23,
    standalone::K03,
    standalone::K04,
    shared_gateways::K07,
    requested_backups::B01,
    requested_backups::B02,
    schedules::B03,
    requested_backups::B07,
    backups::server::B11,
    backups::disasters::B12,
    restores::R01,
    restores::R02,
    restores::R03,
    restores::R04,
    restores::R05,
    imports::I01,
    imports::I02,
    imports::I03,
    imports::I05,
    sources::I06,
    parameters::P01,
    parameters::P02,
    parameters::P03,
    standby_limits::P04,
    postgres_sizes::P05,
    parameters::P07,
    parameters::P08,
    slots::P09,
    logins::L01,
    logins::L02,
    further_databases::L06,
    pg_hba::L07,
    memberships::L09,
    memberships::L10,
];

/// All rules about requests. They look at more than the spec.
pub const GUARDS: &[Guard] = &[
    deletion_protection::U12,
    changes::U21,
    child_protection::K01,
    child_protection::K02,
    child_protection::K05,
    requested_backups::K06,
    requested_backups::B05,
];

/// All rules that warn, the most important first.
pub const WARNINGS: &[Rule] = &[
    forced_syncs::W50,
    unpausing::W16,
    shared_gateways::W23,
    units::W33,
    units::W34,
    logins::L03,
    cutovers::W49,
    imports::I04,
    forced_rollouts::W19,
    parameters::W31,
    collations::W38,
    kubernetes::moves::W51,
    kubernetes::neighbors::W56,
    storage::W14,
    images::W01,
    own_images::W26,
    initdb::W42,
    extensions::W47,
    multigres_version::W37,
    connections::W43,
    priorities::W28,
    schedules::B04,
    restores::W21,
    restores::W41,
    parameters::W39,
    connection_limits::L05,
    pg_hba::L08,
    ways::L11,
    backups::W40,
    resources::W20,
    schedules::B06,
    schedules::B08,
    schedule_slips::B10,
    window_slips::W48,
    ignored_settings::W04,
    connections::W44,
    renames::W12,
    manifests::W52,
    standalone::W17,
    availability::W24,
    shared_gateways::W05,
    availability::W25,
    availability::W06,
    open_gateways::W10,
    ambiguous_ranges::W32,
    connections::W45,
    internal_tls::W30,
    observability::W29,
    backup_sizes::W11,
    backups::W27,
    storage::W13,
    storage::W15,
    postgres_sizes::P06,
    images::W03,
    minor_versions::W55,
    images::W02,
    availability::W08,
    survival::W35,
];

/// The warnings about danger to data or missing fixes, which each update repeats.
pub(crate) const DANGERS: [&str; 7] = [
    forced_syncs::W50.id,
    connections::W43.id,
    shared_gateways::W23.id,
    parameters::W31.id,
    schedules::B06.id,
    schedules::B08.id,
    minor_versions::W55.id,
];

/// Ids that no rule has any more, and that manifests may still acknowledge. No new rule may get one of them.
pub(crate) const RETIRED: [&str; 10] = ["B09", "C24", "L04", "U17", "W07", "W09", "W18", "W22", "W36", "W46"];

/// The ids of the rules that the annotation of an object names.
pub(crate) fn acknowledged(metadata: &ObjectMeta) -> impl Iterator<Item = &str> {
    let ids = metadata.annotations.as_ref().and_then(|all| all.get(ACKNOWLEDGE));
    ids.into_iter().flat_map(|ids| ids.split([',', ' ', '\n'])).filter(|id| !id.is_empty())
}
