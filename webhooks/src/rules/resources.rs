//! Rules for CPU, memory and other quantities.

use multigres_crds::quantity::{Nanos, Quantity};
use multigres_crds::v1alpha1::{Backup, ResourceRequirements, VolumeClaimTemplate};

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::rule;
use crate::report::{Reason, quote};

const UNIT: i128 = 1_000_000_000;
/// More CPUs than nearly any pod needs. Such a number is usually meant in thousandths.
const MANY: i128 = 100 * UNIT;
/// Less memory than any process needs, and less storage than any volume has.
const LITTLE: i128 = UNIT << 20;
/// Less memory than PostgreSQL takes if its pooler uses all connections, of which each takes 3 to 6 MB.
const LEAST_OF_POSTGRES: i128 = 512 * LITTLE;
/// Less memory than any of the other programs takes.
const LEAST_OF_OTHERS: i128 = 10 * LITTLE;
/// Less CPU than a program needs to answer its probes in time.
const LEAST_CPU: i128 = UNIT / 100;
/// etcd writes its WAL in files of 64 MB.
const ETCD: Need = Need(128 * LITTLE, "etcd reserves for its WAL");
/// An empty database takes 48 MB, and with the smallest sizing up to 96 MB of WAL.
const DATA: Need = Need(160 * LITTLE, "an empty database and its WAL take");
/// A week of full backups of an empty database takes 4 MB each, and the WAL between them.
const BACKUPS: Need = Need(128 * LITTLE, "the backups of an empty database take");

/// The least storage that a volume needs, and the end of a sentence that says why.
#[derive(Clone, Copy)]
struct Need(i128, &'static str);

rule!(
    /// An amount is a Kubernetes quantity and not negative, and a limit is not below its request.
    C14 = { resources: amounts }
);

fn amounts(path: &Path<'_>, resources: &ResourceRequirements, report: &mut Reporter<'_>) {
    for (field, amounts) in [("requests", &resources.requests), ("limits", &resources.limits)] {
        let path = path.field(field);
        for (resource, amount) in amounts.iter() {
            let problem = match amount.value() {
                None if amount.0.is_empty() => "is empty; set an amount, or leave the field out",
                None => "is not a quantity; use for example \"500m\", \"2Gi\" or 1",
                Some(value) if value.0 < 0 => "is negative; use 0 or more",
                Some(_) => continue,
            };
            let message = format!("{} {problem}", quote(&amount.0));
            report.error(&path.key(resource), Reason::Invalid, &amount.0, message);
        }
    }
    limits_hold_requests(path, resources, report);
}

fn limits_hold_requests(path: &Path<'_>, resources: &ResourceRequirements, report: &mut Reporter<'_>) {
    let path = path.field("limits");
    for (resource, limit) in resources.limits.iter() {
        let Some(request) = resources.requests.get(resource) else { continue };
        // A negative limit is reported separately.
        let comparable = limit.value().zip(request.value()).filter(|(limit, _)| limit.0 >= 0);
        if comparable.is_some_and(|(limit, request)| limit < request) {
            let (limit, request) = (quote(&limit.0), quote(&request.0));
            let message =
                format!("{limit} is below the request of {request}; raise the limit or lower the request");
            report.error(&path.key(resource), Reason::Invalid, format!("{limit} {request}"), message);
        }
    }
}

rule!(
    /// An amount of memory, storage or CPU that is far too small or too large probably has the wrong suffix, or stops the program.
    W20 = { resources: doubtful_resources, claim: doubtful_data_volume, backup: doubtful_backup_volume }
);

fn doubtful_resources(path: &Path<'_>, resources: &ResourceRequirements, report: &mut Reporter<'_>) {
    // A small request does not restrict a program.
    for (resource, amount) in resources.requests.iter() {
        if let Some(doubt) = doubt_about(resource, amount) {
            report.warn_once(&path.field("requests").key(resource), doubt);
        }
    }
    for (resource, amount) in resources.limits.iter() {
        if let Some(doubt) = doubt_about(resource, amount).or_else(|| low_limit(path, resource, amount)) {
            report.warn_once(&path.field("limits").key(resource), doubt);
        }
    }
}

fn doubtful_data_volume(path: &Path<'_>, claim: &VolumeClaimTemplate, report: &mut Reporter<'_>) {
    doubtful_storage(path, claim, need(path), report);
}

/// The need of the data volume at this path: that of etcd, in a cluster or a TopoServer, or that of an instance.
fn need(claim: &Path<'_>) -> Need {
    if claim.is_below("managedSpec") || claim.is_below("spec") { ETCD } else { DATA }
}

fn doubtful_backup_volume(path: &Path<'_>, backup: &Backup, report: &mut Reporter<'_>) {
    if let Some(filesystem) = &backup.filesystem {
        let path = path.field("filesystem.volumeClaimTemplate");
        doubtful_storage(&path, &filesystem.volume_claim_template, BACKUPS, report);
    }
}

fn doubtful_storage(path: &Path<'_>, claim: &VolumeClaimTemplate, need: Need, report: &mut Reporter<'_>) {
    let Some(amount) = &claim.resources.requests.storage else { return };
    if let Some(doubt) = doubt_about("storage", amount).or_else(|| small_volume(need, amount)) {
        report.warn_once(&path.size(), doubt);
    }
}

/// Explains why a quantity is probably wrong.
fn doubt_about(resource: &str, amount: &Quantity) -> Option<String> {
    if is_usual(resource, &amount.0) {
        return None;
    }
    let Nanos(value) = amount.value().filter(|value| value.0 > 0)?;
    let is_fraction = |unit: i128| value % unit != 0;
    let problem = match resource {
        "cpu" if is_fraction(UNIT / 1000) => "is finer than a thousandth",
        "cpu" if value >= MANY && is_number(&amount.0) => "is in whole CPUs",
        "memory" | "ephemeral-storage" | "storage" if value < UNIT => "is less than a byte",
        "memory" | "ephemeral-storage" | "storage" if value < LITTLE => "is less than 1Mi",
        "memory" | "ephemeral-storage" | "storage" if is_fraction(UNIT) => "has a fraction of a byte",
        _ => return None,
    };
    let advice = match meant(resource, &amount.0) {
        Some(meant) => format!("did you mean {}?", quote(&meant)),
        None if resource != "cpu" && value < LITTLE => "use for example \"1Gi\"".to_owned(),
        None => format!("use {}", quote(&rounded(resource, value))),
    };
    Some(format!("{resource} {} {problem}; {advice}", quote(&amount.0)))
}

/// True for a whole number of the unit that people use for a resource.
fn is_usual(resource: &str, amount: &str) -> bool {
    let number = match resource {
        "cpu" => amount.strip_suffix('m'),
        _ => amount.strip_suffix("Mi").or_else(|| amount.strip_suffix("Gi")),
    };
    number.is_some_and(is_number)
}

/// Explains why a limit is too low for the program whose resources are at this path.
fn low_limit(resources: &Path<'_>, resource: &str, amount: &Quantity) -> Option<String> {
    let Nanos(value) = amount.value().filter(|value| value.0 > 0)?;
    let problem = match resource {
        "cpu" if value < LEAST_CPU => "the program hardly runs; use 100m or more",
        "memory"
            if value < LEAST_OF_POSTGRES && (resources.is_below("postgres") || resources.is_of_short()) =>
        {
            "PostgreSQL is killed under load; use 1Gi or more"
        }
        "memory" if value < LEAST_OF_OTHERS => "the program is killed; use 64Mi or more",
        _ => return None,
    };
    Some(format!("{resource} limit {}: {problem}", quote(&amount.0)))
}

/// Explains why a volume is too small for its content.
fn small_volume(Need(least, content): Need, amount: &Quantity) -> Option<String> {
    amount.value().filter(|value| (1..least).contains(&value.0))?;
    Some(format!("storage {} is less than {content}; use 1Gi or more", quote(&amount.0)))
}

/// The probably intended quantity, if the number has no suffix or `m`, which means thousandths.
fn meant(resource: &str, amount: &str) -> Option<String> {
    let number = amount.strip_suffix('m').unwrap_or(amount);
    let suffix = match resource {
        "cpu" => "m",
        "storage" if !amount.ends_with('m') => "Gi",
        _ => "Mi",
    };
    is_number(number).then(|| format!("{number}{suffix}"))
}

/// The quantity in a usual unit, rounded up.
fn rounded(resource: &str, value: i128) -> String {
    let (unit, suffix) = if resource == "cpu" { (UNIT / 1000, "m") } else { (LITTLE, "Mi") };
    format!("{}{suffix}", (value + unit - 1) / unit)
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|c| c.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{BACKUPS, doubt_about, low_limit, need, small_volume};
    use crate::document::path::Path;
    use crate::engine::testing::create;
    use crate::testing::{Edit, FULL, SHORT, edit, volume};

    const PATH: &str = "spec.admin.spec.resources";

    #[test]
    fn invalid_quantities_are_rejected() {
        let admin =
            |resources: Value| vec![edit("", "/spec/admin", json!({"spec": {"resources": resources}}))];
        let at = |at: &str, pointer: &str| -> Vec<Edit> {
            let value = json!({"resources": {"requests": {"cpu": "x"}}});
            vec![edit(at, pointer, value)]
        };
        create(
            "C14",
            &[
                (admin(json!({"requests": {"cpu": "500m", "memory": 1}, "limits": {"cpu": 1}})), &[]),
                (admin(json!({"requests": {"memory": "2Gi"}, "limits": {"memory": "2048Mi"}})), &[]),
                (admin(json!({"requests": {"cpu": "1 core"}})), &[&format!("Invalid {PATH}.requests[cpu]")]),
                (admin(json!({"limits": {"cpu": -1}})), &[&format!("Invalid {PATH}.limits[cpu]")]),
                (
                    admin(json!({"requests": {"memory": "1025Mi"}, "limits": {"memory": "1Gi"}})),
                    &[&format!("Invalid {PATH}.limits[memory]")],
                ),
                (admin(json!({"requests": {"cpu": true}})), &[]),
                (
                    at("/spec/globalTopoServer", "/managedSpec"),
                    &["Invalid spec.globalTopoServer.managedSpec.resources.requests[cpu]"],
                ),
                (
                    at("/spec/cells/templates/0", "/spec")
                        .into_iter()
                        .chain(at("/spec/cells/templates/0/spec", "/multiGateway"))
                        .collect(),
                    &["Invalid spec.cells.templates[0].spec.multiGateway.resources.requests[cpu]"],
                ),
                (
                    at(FULL, "/spec/postgresExporter"),
                    &["Invalid spec.databases.templates[1].spec.postgresExporter.resources.requests[cpu]"],
                ),
                (
                    at(SHORT, "/spec/pools/0/replica/multipooler"),
                    &[
                        "Invalid spec.databases.templates[0].spec.pools[0].replica.multipooler.resources.requests[cpu]",
                    ],
                ),
                (
                    at(FULL, "/spec/tableGroups/0/shardTemplate/pools/1/postgres"),
                    &[
                        "Invalid spec.databases.templates[1].spec.tableGroups[0].shardTemplate.pools[1].postgres.resources.requests[cpu]",
                    ],
                ),
            ],
        );
    }

    #[test]
    fn quantities_with_a_likely_wrong_unit_are_found() {
        for (resource, amount, doubt) in [
            ("memory", "512Mi", None),
            ("memory", "1Mi", None),
            ("memory", "0", None),
            ("cpu", "500m", None),
            ("cpu", "0.1", None),
            ("cpu", "96", None),
            ("cpu", "128000m", None),
            ("cpu", "500", Some("cpu \"500\" is in whole CPUs; did you mean \"500m\"?")),
            ("example.com/gpu", "1m", None),
            ("memory", "512m", Some("memory \"512m\" is less than a byte; did you mean \"512Mi\"?")),
            ("memory", "1024m", Some("memory \"1024m\" is less than 1Mi; did you mean \"1024Mi\"?")),
            ("memory", "512", Some("memory \"512\" is less than 1Mi; did you mean \"512Mi\"?")),
            ("memory", "64k", Some("memory \"64k\" is less than 1Mi; use for example \"1Gi\"")),
            ("memory", "0.3333Gi", Some("memory \"0.3333Gi\" has a fraction of a byte; use \"342Mi\"")),
            ("storage", "10", Some("storage \"10\" is less than 1Mi; did you mean \"10Gi\"?")),
            ("cpu", "0.0001", Some("cpu \"0.0001\" is finer than a thousandth; use \"1m\"")),
            ("cpu", "1.0001", Some("cpu \"1.0001\" is finer than a thousandth; use \"1001m\"")),
        ] {
            assert_eq!(doubt_about(resource, &amount.into()).as_deref(), doubt, "{resource} {amount}");
        }
    }

    #[test]
    fn limits_below_the_minimum_are_found() {
        for (container, resource, amount, is_low) in [
            ("spec.postgres", "memory", "256Mi", true),
            ("spec.postgres", "memory", "512Mi", false),
            ("spec.postgres", "memory", "0", false),
            ("spec.postgresExporter", "memory", "256Mi", false),
            ("spec", "cpu", "1m", true),
            ("spec", "cpu", "10m", false),
            ("spec", "cpu", "0", false),
            ("spec", "memory", "5Mi", true),
            ("spec", "memory", "10Mi", false),
        ] {
            let found = low_limit(&Path::new(container).field("resources"), resource, &amount.into());
            assert_eq!(found.is_some(), is_low, "{container} {resource} {amount}: {found:?}");
        }
    }

    #[test]
    fn low_requests_cause_no_warning() {
        let resources = json!({"requests": {"cpu": "1m", "memory": "5Mi"}});
        create("W20", &[(vec![edit("", "/spec/admin", json!({"spec": {"resources": resources}}))], &[])]);
    }

    #[test]
    fn volumes_below_the_minimum_are_found() {
        let (pools, etcd) = (Path::new("spec.pools"), Path::new("spec.globalTopoServer.managedSpec"));
        for (owner, amount, is_small) in [
            (etcd, "50Mi", true),
            (etcd, "128Mi", false),
            (Path::new("spec"), "128Mi", false),
            (pools.item(0, "a"), "150Mi", true),
            (pools.item(0, "a"), "160Mi", false),
        ] {
            let found = small_volume(need(&owner.field("dataVolumeClaimTemplate")), &amount.into());
            assert_eq!(found.is_some(), is_small, "{owner} {amount}: {found:?}");
        }
        assert!(small_volume(BACKUPS, &"50Mi".into()).is_some());
    }

    #[test]
    fn doubtful_quantities_cause_a_warning() {
        let admin =
            |resources: Value| vec![edit("", "/spec/admin", json!({"spec": {"resources": resources}}))];
        create(
            "W20",
            &[
                (admin(json!({"requests": {"cpu": "500m", "memory": "512Mi"}})), &[]),
                (
                    admin(json!({"requests": {"memory": "512m"}, "limits": {"memory": "512m"}})),
                    &[&format!(
                        "memory \"512m\" is less than a byte; did you mean \"512Mi\"? \
                         ({PATH}.requests[memory] and 1 more)"
                    )],
                ),
                (
                    admin(json!({"limits": {"memory": "5Mi"}})),
                    &[&format!(
                        "memory limit \"5Mi\": the program is killed; use 64Mi or more ({PATH}.limits[memory])"
                    )],
                ),
                (
                    vec![edit(
                        "/spec/globalTopoServer",
                        "/managedSpec",
                        json!({"dataVolumeClaimTemplate": volume("50Mi")}),
                    )],
                    &[
                        "storage \"50Mi\" is less than etcd reserves for its WAL; use 1Gi or more (globalTopoServer)",
                    ],
                ),
            ],
        );
    }
}
