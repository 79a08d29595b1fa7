//! Rules for the location of backups.

mod bucket;
pub(crate) mod disasters;
pub(crate) mod server;

use std::collections::BTreeSet;

use multigres_crds::resolve::{backup_location, is_single};
use multigres_crds::v1alpha1::{Backup, DurabilityPolicy, S3Backup, Truth, UpgradePhase};

use self::bucket::{check_bucket, doubtful_server};
use crate::document::path::{FieldPath, Path};
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::View;
use crate::report::{Reason, and_more, quote};
use crate::rules::corrections::{may_correct_database, stays_single};
use crate::rules::volumes::manages_databases;

const BACKUP: Path<'static> = Path::new("spec.backup");
/// What happens after the location has changed, and what the user must do.
const MOVE_STEPS: [&str; 2] = [
    "instances restart, then a full backup is taken; keep the former location and its keys until BackedUp is True again",
    "former backups are neither copied nor deleted; after the move, restore them with restoreFrom.repository",
];

/// Tells if backups in a location have a protection.
type IsProtected = fn(&Backup) -> bool;
/// The protections that a move can end, each with its warning. W27 has those of connections.
const PROTECTIONS: [(IsProtected, &str); 2] = [
    (
        |backup| backup.encryption_key().is_some(),
        "are no longer encrypted; move them to a location with encryptionKeySecretRef",
    ),
    (
        |backup| backup.s3.is_some(),
        "leave their bucket, so they can be lost or deleted with the cluster; keep backup.s3",
    ),
];

/// A change of the location of a database's backups.
struct Move<'a> {
    database: &'a str,
    new: &'a Backup,
    old: &'a Backup,
}

rule!(
    /// Backups have one location: a volume, or an S3 bucket with its region. The names are valid in S3.
    C21 = { backup: one_place, bucket: check_bucket }
);

fn one_place(path: &Path<'_>, backup: &Backup, report: &mut Reporter<'_>) {
    match (&backup.filesystem, &backup.s3) {
        // An empty section of a database has no effect. That of the cluster may be empty: a new cluster gets
        // defaults there.
        (None, None) if *backup == Backup::default() && path.to_string() != BACKUP.to_string() => {
            let message = "is empty; set filesystem or s3, schedules, retention or drill, or remove backup";
            report.error(path, Reason::Required, "", message);
        }
        (Some(_), Some(_)) => {
            let message = "filesystem is set too, but backups have one location; keep one of the two";
            report.error(&path.field("s3"), Reason::Forbidden, "", message);
        }
        _ => {}
    }
}

rule!(
    /// An endpoint does not name the bucket too, a bucket without an endpoint is one of AWS, and any other has credentials.
    W40 = { bucket: doubtful_server }
);

rule!(
    /// Once there may be data, the durability policy can only change from `AT_LEAST_1` to `AT_LEAST_2`. The encryption of
    /// backups can then change only with their location. Neither policy nor location changes before an upgrade has rolled out.
    U11 = cluster: bootstrap_stays, child: backups_stay
);

const AFTER_UPGRADE: &str =
    "while the pods are of an earlier release; let the upgrade end first, as status.upgrade describes";

fn bootstrap_stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let managed = manages_databases(&cx.new);
    let Some(old) = cx.old.as_ref().filter(|old| managed && manages_databases(old)) else { return };
    let mut moves = Vec::new();
    // Pods of an earlier release would take part in the change.
    let upgrade = old.cluster.status.as_ref().and_then(|status| status.upgrade.as_ref());
    let is_upgraded = upgrade.is_some_and(|upgrade| upgrade.phase <= UpgradePhase::RollingOut);
    cx.new.each_kept_database(old, |path, database, before| {
        if may_correct_database(cx, &database.template.name) {
            return;
        }
        let (new, before) = (&database.template.spec, &before.template.spec);
        let spec = path.field("spec");
        let (is, was, written) = (new.policy().as_str(), before.policy().as_str(), database.policy_path());
        let gets_standbys = is_single(before) && is == DurabilityPolicy::AtLeast2.as_str();
        if is != was && old.knows(written.clone()) && !gets_standbys && !stays_single(cx, &database.template.name) {
            // In the short form, `instances` stands for the policy of a single instance.
            let message = if is_single(new) {
                "several instances cannot become one; set it back, and restore the database to a new one".to_owned()
            } else {
                format!(
                    "cannot be changed from {was} to {is}: Multigres reads it only when a shard is bootstrapped; set it back to {was}, and restore the database to a new one"
                )
            };
            report.error(written.clone(), Reason::Forbidden, is, message);
        }
        if gets_standbys && is_upgraded {
            report.error(written, Reason::Forbidden, is, format!("a single instance cannot get standbys {AFTER_UPGRADE}"));
        }
        let own = [new, before].iter().any(|spec| spec.backup.as_ref().is_some_and(Backup::has_location));
        let path = if own { FieldPath::from(&spec.field("backup")) } else { FieldPath::from(&BACKUP) };
        if knows_backup(old, &spec) && knows_backup(&cx.new, &spec) {
            let (is, was) = (backup_location(cx.new.spec(), new), backup_location(old.spec(), before));
            if is_upgraded && Location(is) != Location(was) {
                report.error(path, Reason::Forbidden, "backup", format!("backups cannot move {AFTER_UPGRADE}"));
            } else if check_move(path, is, was, report) {
                moves.push(Move { database: &database.template.name, new: is, old: was });
            }
        }
    });
    announce(&moves, report);
}

fn knows_backup(view: &View<'_>, database: &Path<'_>) -> bool {
    view.knows(&database.field("backup")) && view.knows(&BACKUP)
}

fn backups_stay(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let (ChildSpec::MultiShard(new), Some(old)) = (cx.new.spec, &cx.old) else { return };
    if let ChildSpec::MultiShard(before) = old.spec
        && old.knows(&BACKUP)
        && old.initialized != Truth::False
        && check_move(FieldPath::from(&BACKUP), &new.backup, &before.backup, report)
    {
        announce(&[Move { database: &new.database, new: &new.backup, old: &before.backup }], report);
    }
}

/// Refuses another encryption in the same location. Returns true if the backups move.
fn check_move(path: FieldPath, new: &Backup, old: &Backup, report: &mut Reporter<'_>) -> bool {
    let buckets = new.s3.as_ref().zip(old.s3.as_ref()).filter(|(new, old)| new.has_same_path(old));
    if Location(new) != Location(old) && buckets.is_none() {
        return true;
    }
    if new.encryption_key().is_some() != old.encryption_key().is_some() {
        let message = "the encryption of existing backups cannot change; move them with another keyPrefix or filesystem.name";
        report.error(path, Reason::Forbidden, "encryptionKeySecretRef", message);
    } else if new.encryption_key() != old.encryption_key() {
        report.warn(
            "encryptionKeySecretRef must lead to the same key as before, or nothing is archived any more",
        );
    }
    buckets.is_some_and(|(new, old)| new.server("") != old.server(""))
}

fn announce(moves: &[Move<'_>], report: &mut Reporter<'_>) {
    let Some(first) = moves.first() else { return };
    let whose =
        |one: &Move<'_>, others: usize| format!("backups of {}{}", quote(one.database), and_more(others));
    let (backups, target) = (whose(first, moves.len() - 1), Location(first.new));
    if first.new.s3.as_ref().zip(first.old.s3.as_ref()).is_some_and(|(new, old)| new.has_same_path(old)) {
        report.warn(format!("{backups} stay if {target} is the same store; otherwise, they move there"));
    } else {
        report.warn(format!("{backups} move to {target}, which must have none of them yet"));
    }
    for (has_it, warning) in PROTECTIONS {
        let mut ending = moves.iter().filter(|one| has_it(one.old) && !has_it(one.new));
        if let Some(one) = ending.next() {
            report.warn(format!("{} {warning}", whose(one, ending.count())));
        }
    }
    for step in MOVE_STEPS {
        report.warn(step);
    }
}

/// The location of backups: a bucket, or else a volume.
struct Location<'a>(&'a Backup);

impl PartialEq for Location<'_> {
    fn eq(&self, other: &Self) -> bool {
        match (&self.0.s3, &other.0.s3) {
            (Some(one), Some(other)) => one.is_same_place(other),
            (None, None) => self.0.volume_name() == other.0.volume_name(),
            _ => false,
        }
    }
}

impl std::fmt::Display for Location<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Some(s3) = &self.0.s3 else {
            return f.write_str(
                &self.0.volume_name().map_or("a volume".to_owned(), |name| format!("volume {}", quote(name))),
            );
        };
        let parts: Vec<&str> = [Some(&*s3.bucket), s3.key_prefix.as_deref()].into_iter().flatten().collect();
        write!(f, "{} in {}", quote(&parts.join("/")), quote(s3.endpoint.as_ref().unwrap_or(&s3.region)))
    }
}

rule!(
    /// With `insecureSkipVerify`, the certificate of an S3 service is not verified. `http://` needs pgBackRest 2.58.
    W27 = cluster: own_endpoints
);

fn own_endpoints(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let before = cx.old.as_ref().map_or_default(weaknesses);
    for warning in weaknesses(&cx.new).difference(&before) {
        report.warn(warning.as_str());
    }
}

/// The warnings about the connections to the buckets of a cluster.
fn weaknesses(view: &View<'_>) -> BTreeSet<String> {
    let databases = view.databases.iter().filter(|_| manages_databases(view));
    let locations = databases.map(|database| backup_location(view.spec(), &database.template.spec));
    locations.filter_map(|backup| weakness(backup.s3.as_ref()?)).collect()
}

fn weakness(s3: &S3Backup) -> Option<String> {
    let endpoint = s3.endpoint.as_deref().unwrap_or("amazonaws.com");
    if endpoint.starts_with("http://") {
        return Some(format!(
            "backups go to {} unencrypted, which needs pgBackRest 2.58 or later",
            quote(endpoint)
        ));
    }
    (s3.insecure_skip_verify == Some(true)).then(|| {
        format!(
            "backups: any certificate of {} is accepted; replace insecureSkipVerify with caSecretRef",
            quote(endpoint)
        )
    })
}

#[cfg(test)]
mod tests {
    use multigres_crds::kind::ChildKind;
    use multigres_crds::v1alpha1::MultiShard;
    use serde_json::{Value, json};

    use super::{MOVE_STEPS, PROTECTIONS};
    use crate::engine::testing::{create, found, found_in_child, update};
    use crate::knowledge::lookup::Offline;
    use crate::report::Report;
    use crate::testing::reviews::children;
    use crate::testing::{Edit, SHORT, edit, edited, small, volume};

    fn s3(field: &str, value: Value) -> Value {
        let mut backup = json!({"s3": {"bucket": "abc", "region": "eu-west-1"}});
        backup["s3"][field] = value;
        backup
    }

    fn shared(backup: Value) -> Vec<Edit> {
        vec![edit("/spec", "/backup", backup)]
    }

    fn own(backup: Value) -> Vec<Edit> {
        vec![edit(SHORT, "/spec/backup", backup)]
    }

    #[test]
    fn backups_have_one_valid_location() {
        let filesystem = || json!({"volumeClaimTemplate": volume("1Gi")});
        let endpoint: &[&str] = &["Invalid spec.backup.s3.endpoint"];
        let prefix: &[&str] = &["Invalid spec.backup.s3.keyPrefix"];
        create(
            "C21",
            &[
                (shared(s3("keyPrefix", json!("a/b"))), &[]),
                (shared(s3("endpoint", json!("https://s3.example.com:9000"))), &[]),
                (shared(s3("endpoint", json!("s3.example.com"))), &[]),
                (shared(json!({"filesystem": filesystem()})), &[]),
                (shared(json!({})), &[]),
                (own(json!({})), &["Required spec.databases.templates[0].spec.backup"]),
                (
                    shared(
                        json!({"filesystem": filesystem(), "s3": {"bucket": "abc", "region": "eu-west-1"}}),
                    ),
                    &["Forbidden spec.backup.s3"],
                ),
                (shared(s3("bucket", json!(""))), &["Required spec.backup.s3.bucket"]),
                (shared(s3("region", json!(""))), &["Required spec.backup.s3.region"]),
                (shared(s3("endpoint", json!("https://s3.example.com/bucket"))), endpoint),
                (shared(s3("endpoint", json!("https://s3.example.com/"))), endpoint),
                (shared(s3("endpoint", json!("ftp://s3.example.com"))), endpoint),
                (shared(s3("endpoint", json!("https://s3 example.com"))), endpoint),
                (shared(s3("keyPrefix", json!("a=1/B_c.d"))), &[]),
                (shared(s3("keyPrefix", json!("a//b"))), prefix),
                (shared(s3("keyPrefix", json!("a/../b"))), prefix),
                (shared(s3("keyPrefix", json!("a b"))), prefix),
                (shared(s3("keyPrefix", json!("a\n"))), prefix),
                (shared(s3("bucket", json!("my-bucket-x1"))), &[]),
                (shared(s3("bucket", json!("Field_Backups\n"))), &["Invalid spec.backup.s3.bucket"]),
                (shared(s3("bucket", json!("a..b"))), &["Invalid spec.backup.s3.bucket"]),
                (shared(s3("bucket", json!("-a"))), &["Invalid spec.backup.s3.bucket"]),
                (shared(s3("bucket", json!("10.0.0.1"))), &["Invalid spec.backup.s3.bucket"]),
                (shared(s3("region", json!("eu-central-1\n"))), &["Invalid spec.backup.s3.region"]),
                (shared(s3("region", json!("EU"))), &["Invalid spec.backup.s3.region"]),
                (shared(s3("keyPrefix", json!("/a"))), prefix),
                (shared(s3("keyPrefix", json!("a/"))), prefix),
                // The bucket and its region are unknown.
                (shared(json!({"s3": 1})), &[]),
            ],
        );
    }

    #[test]
    fn unprotected_connections_to_buckets_cause_a_warning() {
        let at = |endpoint: &str| s3("endpoint", json!(endpoint));
        let skip = |skip: bool| vec![edit("/spec/backup/s3", "/insecureSkipVerify", json!(skip))];
        let unmanaged = edit("/spec/databases", "/managed", json!(false));
        let open = "backups go to \"http://s3:9000\" unencrypted, which needs pgBackRest 2.58 or later";
        let skipped = "backups: any certificate of \"https://s3\" is accepted; replace insecureSkipVerify with caSecretRef";
        let (plain, secure) = (|| shared(at("http://s3:9000")), || shared(at("https://s3")));
        create(
            "W27",
            &[
                (vec![], &[]),
                (shared(s3("keyPrefix", json!("a"))), &[]),
                (secure(), &[]),
                (plain(), &[open]),
                ([secure(), skip(true), own(at("http://s3:9000"))].concat(), &[open, skipped]),
                ([plain(), vec![unmanaged]].concat(), &[]),
            ],
        );
        update(
            "W27",
            &[
                (plain(), vec![edit("/spec", "/paused", json!(true))], &[]),
                (secure(), skip(true), &[skipped]),
            ],
        );
        let authority = || vec![edit("/spec/backup/s3", "/caSecretRef", json!({"name": "ca"}))];
        create(
            "C21",
            &[
                ([secure(), skip(true)].concat(), &[]),
                ([secure(), skip(false), authority()].concat(), &[]),
                (
                    [secure(), skip(true), authority()].concat(),
                    &["Forbidden spec.backup.s3.insecureSkipVerify"],
                ),
            ],
        );
    }

    #[test]
    fn settings_used_at_initialization_cannot_change() {
        let policy = |policy: &str| vec![edit(SHORT, "/spec/durabilityPolicy", json!(policy))];
        let unmanaged = || vec![edit("/spec/databases", "/managed", json!(false))];
        let no_data = || edit("", "/status", json!({"databases": {"short": {"initialized": "False"}}}));
        let path = "spec.databases.templates[0].spec";
        let volume = || json!({"filesystem": {"volumeClaimTemplate": volume("10Gi")}});
        let upgrade = |phase: &str| vec![edit("", "/status", json!({"upgrade": {"phase": phase}}))];
        update(
            "U11",
            &[
                (vec![], policy("AT_LEAST_2"), &[]),
                (vec![], policy("MULTI_CELL_AT_LEAST_2"), &[&format!("Forbidden {path}.durabilityPolicy")]),
                (policy("Nonsense"), policy("MULTI_CELL_AT_LEAST_2"), &[]),
                (vec![], own(volume()), &[]),
                (
                    shared(s3("keyPrefix", json!("a"))),
                    vec![edit("/spec/backup", "/s3/credentialsSecretRef", json!({"name": "s"}))],
                    &[],
                ),
                (
                    shared(s3("endpoint", json!("https://S3.x:443"))),
                    shared(s3("endpoint", json!("s3.x"))),
                    &[],
                ),
                (
                    vec![no_data()],
                    [policy("MULTI_CELL_AT_LEAST_2"), own(s3("keyPrefix", json!("a")))].concat(),
                    &[],
                ),
                (
                    vec![no_data(), edit("/spec", "/paused", json!(true))],
                    policy("MULTI_CELL_AT_LEAST_2"),
                    &[&format!("Forbidden {path}.durabilityPolicy")],
                ),
                (
                    upgrade("RollingOut"),
                    own(s3("keyPrefix", json!("a"))),
                    &[&format!("Forbidden {path}.backup")],
                ),
                (upgrade("AwaitingWindow"), own(volume()), &[]),
                // The same location at another place of the spec.
                (shared(s3("keyPrefix", json!("a"))), own(s3("keyPrefix", json!("a"))), &[]),
                (own(json!({"s3": 1})), own(s3("keyPrefix", json!("a"))), &[]),
                // Ignored templates were never bootstrapped.
                (unmanaged(), policy("MULTI_CELL_AT_LEAST_2"), &[]),
                (unmanaged(), shared(s3("keyPrefix", json!("a"))), &[]),
                (vec![], [unmanaged(), policy("MULTI_CELL_AT_LEAST_2")].concat(), &[]),
                (
                    unmanaged(),
                    vec![
                        edit("/spec/databases", "/managed", json!(true)),
                        edit(SHORT, "/spec/durabilityPolicy", json!("MULTI_CELL_AT_LEAST_2")),
                    ],
                    &[],
                ),
            ],
        );
    }

    #[test]
    fn a_move_of_backups_is_announced() {
        let bucket = |prefix: &str| own(s3("keyPrefix", json!(prefix)));
        let shard = |cluster: &Value| {
            let stored = edited(cluster.clone(), &[edit("/metadata", "/uid", json!("6f1b8a52"))]);
            let shards = children(ChildKind::MultiShard, &serde_json::from_value(stored).unwrap());
            shards.into_iter().find(|shard| shard["spec"]["database"] == "short").unwrap()
        };
        assert!(MOVE_STEPS.iter().all(|step| step.len() <= Report::MAX_WARNING));
        for (before, edits, target) in [
            (vec![], bucket("a"), "\"abc/a\" in \"eu-west-1\""),
            (bucket("a"), bucket("c"), "\"abc/c\" in \"eu-west-1\""),
            (bucket("a"), own(json!(null)), "a volume"),
        ] {
            let told = format!("backups of \"short\" move to {target}, which must have none of them yet");
            let unprotected =
                (target == "a volume").then(|| format!("backups of \"short\" {}", PROTECTIONS[1].1));
            let expected: Vec<&str> =
                [&*told].into_iter().chain(unprotected.as_deref()).chain(MOVE_STEPS).collect();
            let old = edited(small(), &before);
            let new = shard(&edited(old.clone(), &edits));
            let found = found_in_child::<MultiShard>("U11", &new, Some(&shard(&old)), &Offline);
            assert_eq!(found, expected, "{edits:?}");
            update("U11", &[(before, edits, expected.as_slice())]);
        }
    }

    #[test]
    fn a_move_that_ends_a_protection_causes_a_warning() {
        let key = || json!({"name": "backups", "key": "key"});
        let plain = || s3("keyPrefix", json!("a"));
        let encrypted = || s3("encryptionKeySecretRef", key());
        let on_volume = |key: Value| json!({"filesystem": {"encryptionKeySecretRef": key}});
        for (before, after, expected) in [
            (encrypted(), plain(), [true, false]),
            (encrypted(), on_volume(key()), [false, true]),
            (encrypted(), json!({"filesystem": {}}), [true, true]),
            (plain(), encrypted(), [false, false]),
            (on_volume(key()), encrypted(), [false, false]),
        ] {
            // The database's own location replaces the shared one as a whole, with its key.
            let old = edited(small(), &shared(before));
            let told = found("U11", &edited(old.clone(), &own(after)), Some(&old), &Offline);
            let ended =
                PROTECTIONS.map(|(_, warning)| told.contains(&format!("backups of \"short\" {warning}")));
            assert_eq!(ended, expected, "{told:?}");
        }
    }
}
