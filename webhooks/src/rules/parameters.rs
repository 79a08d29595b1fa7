//! Rules for the names and values of PostgreSQL's parameters.

mod accepted;
mod files;
pub(super) mod lists;
mod server;
#[cfg(test)]
mod tests;
mod value;
mod written;

use multigres_crds::parameter::{canonical, integer};

use self::written::{OfServer, Written, checks};
use crate::document::path::{FieldPath, Path};
use crate::engine::findings::Reporter;
use crate::engine::rule::rule;
use crate::report::{Reason, quote};
use crate::rules::text::suggestion;
pub(crate) use files::P07;
pub(super) use server::{Server, warm};
pub use server::{is_later, is_reloadable};

/// Path of the parameters of all databases.
pub(super) const SHARED: Path<'static> = Path::new("spec.databases.postgresql.parameters");
/// Path of the parameters of a MultiShard.
pub(super) const OF_SHARD: Path<'static> = Path::new("spec.parameters");

/// Parameters that Multigres sets, and the program that does. A name that ends with `_` stands for all that begin with it.
const OWNED: [(&str, &str); 25] = [
    ("allow_alter_system", "multipooler"),
    ("archive_", "pgBackRest"),
    ("cluster_name", "pgctld"),
    ("config_file", "pgctld"),
    ("data_directory", "pgctld"),
    ("default_transaction_read_only", "multipooler"),
    ("external_pid_file", "pgctld"),
    ("full_page_writes", "pgctld"),
    ("hba_file", "pgctld"),
    ("hosts_file", "pgctld"),
    ("hot_standby", "pgctld"),
    ("ident_file", "pgctld"),
    ("listen_addresses", "pgctld"),
    // With another value, roles could not log in.
    ("password_encryption", "pgctld"),
    ("port", "pgctld"),
    ("primary_", "multipooler"),
    ("promote_trigger_file", "multipooler"),
    ("recovery_target", "pgBackRest"),
    ("recovery_target_", "pgBackRest"),
    ("restore_command", "pgBackRest"),
    ("ssl", "pgctld"),
    ("ssl_", "pgctld"),
    ("synchronous_", "multipooler"),
    ("unix_socket_", "pgctld"),
    ("wal_level", "pgctld"),
];

/// The statistics that cannot be logged together with those of whole statements.
const PARTIAL_STATISTICS: [&str; 3] = ["log_executor_stats", "log_parser_stats", "log_planner_stats"];
const STATEMENT_STATISTICS: [&str; 1] = ["log_statement_stats"];

/// The spellings of the value that such a parameter has in every instance.
fn spellings_in_effect(name: &str) -> &'static [&'static str] {
    match name {
        "archive_mode" | "full_page_writes" | "hot_standby" | "synchronous_commit" => {
            &["on", "true", "yes", "1"]
        }
        "default_transaction_read_only" => &["off", "false", "no", "0"],
        "password_encryption" => &["scram-sha-256"],
        "port" => &["5432"],
        "wal_level" => &["logical"],
        _ => &[],
    }
}

/// The program that sets a parameter. None if users may set it.
fn owner(name: &str) -> Option<&'static str> {
    let is_it =
        |(owned, _): &&(&str, &str)| name == *owned || owned.ends_with('_') && name.starts_with(*owned);
    OWNED.iter().find(is_it).map(|(_, owner)| *owner)
}

rule!(
    /// PostgreSQL starts only if its version knows each parameter. Of the parameters of extensions, which have a dot in their name, those that come with PostgreSQL are checked, and cause only warnings.
    P01 = cluster: known, child: known_of_shard
);
checks!(known, known_of_shard = check_name);

fn check_name(path: &Path<'_>, written: &Written<'_>, report: &mut Reporter<'_>) {
    let name = written.spelling;
    if let Some((other, _)) =
        written.beside.iter().find(|(other, _)| *other != name && canonical(other) == written.name)
    {
        report.warn_of(
            &path.into(),
            format!("{} is the same parameter as {}; keep one", quote(name), quote(other)),
        );
    }
    for OfServer { image, server, .. } in written.servers.iter().filter(|_| owner(&written.name).is_none()) {
        let advice = || suggestion(&written.name, server.names()).unwrap_or_else(|| "remove it".to_owned());
        let extension =
            name.split_once('.').filter(|(one, other)| is_identifier(one) && is_identifier(other));
        let (major, since) = (server.major, server.first_minor(&written.name));
        let message = match (server.parameter(name), extension, since.map(|since| (since, image.minor()))) {
            (None, Some((extension, _)), _) if server.has_extension(extension) => {
                return report.warn_of(
                    &path.into(),
                    format!("its extension has no parameter {}; {}", quote(name), advice()),
                );
            }
            (None, Some(_), _) => {
                let end = |name: &'_ str| name.split_once('.').map(|(_, end)| end.to_owned());
                let plain = name.replace('.', "_");
                let known = server.names().filter(|known| end(known) == end(name) || *known == plain);
                let Some(hint) = suggestion(name, known) else { return };
                return report.warn_of(&path.into(), format!("{} has no effect; {hint}", quote(name)));
            }
            (None, ..) => format!("PostgreSQL {major} has no parameter {} to set; {}", quote(name), advice()),
            (_, _, Some((since, None))) => {
                let message = format!(
                    "{name} needs PostgreSQL {major}.{since}; check that image {} has it",
                    quote(image.name)
                );
                return report.warn_of(&path.into(), message);
            }
            (_, _, Some((since, Some(minor)))) if minor < since => {
                format!(
                    "PostgreSQL {major}.{minor} has no parameter {}; use {major}.{since} or later, or remove it",
                    quote(name)
                )
            }
            _ => continue,
        };
        return report.error(path, Reason::NotSupported, name, message);
    }
}

/// True for a part of the name of an extension's parameter that a configuration file may have.
fn is_identifier(name: &str) -> bool {
    name.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_alphanumeric() || c == '_')
}

rule!(
    /// PostgreSQL starts only if the value of each parameter has the right type and unit, and is within its bounds.
    P02 = cluster: valid, child: valid_of_shard
);
checks!(valid, valid_of_shard = check_value);

fn check_value(path: &Path<'_>, written: &Written<'_>, report: &mut Reporter<'_>) {
    let Written { name, value, .. } = written;
    if owner(name).is_some() {
        return;
    }
    // After a line break, a server could not read its configuration at all.
    if value.contains(|c: char| c.is_control() && c != '\t') {
        let message = format!("{} has a control character; remove it", quote(value));
        return report.error(path, Reason::Invalid, value, message);
    }
    let problem = written.parameters().find_map(|parameter| parameter.problem(value));
    match problem.or_else(|| conflict(written)) {
        // The extension keeps its default.
        Some(problem) if name.contains('.') => {
            report.warn_of(&path.into(), format!("{name}: {} {problem}", quote(value)));
        }
        Some(problem) => report.error(path, Reason::Invalid, value, format!("{} {problem}", quote(value))),
        None => {}
    }
}

/// Names another parameter that excludes this one.
fn conflict(written: &Written<'_>) -> Option<String> {
    let others: &[&str] = match &*written.name {
        name if STATEMENT_STATISTICS.contains(&name) => &PARTIAL_STATISTICS,
        name if PARTIAL_STATISTICS.contains(&name) => &STATEMENT_STATISTICS,
        _ => return None,
    };
    let is_on = |value: &str| value::boolean(value) == Some(true);
    let other =
        others.iter().find(|other| is_on(written.value) && written.other(other).is_some_and(is_on))?;
    Some(format!("cannot be combined with {other}; turn one of them off"))
}

rule!(
    /// Replication, backups, connections and files belong to Multigres, which sets their parameters itself. Only a value that is in effect anyway, such as `wal_level: logical`, may be written.
    P03 = cluster: not_owned, child: not_owned_of_shard
);
checks!(not_owned, not_owned_of_shard = check_owner);

fn check_owner(path: &Path<'_>, written: &Written<'_>, report: &mut Reporter<'_>) {
    let is_in_effect =
        spellings_in_effect(&written.name).iter().any(|value| written.value.eq_ignore_ascii_case(value));
    if let Some(owner) = owner(&written.name).filter(|_| !is_in_effect) {
        report.error(path, Reason::Forbidden, written.spelling, format!("is set by {owner}; remove it"));
    }
}

rule!(
    /// With some values that PostgreSQL accepts, Multigres or a pod cannot work. The message has the reason.
    P08 = cluster: usable, child: usable_of_shard
);
checks!(usable, usable_of_shard = check_use);

fn check_use(path: &Path<'_>, written: &Written<'_>, report: &mut Reporter<'_>) {
    let Written { name, value, servers, .. } = written;
    if owner(name).is_some() || (name == "huge_pages" && servers.iter().all(|server| server.has_huge_pages)) {
        return;
    }
    if let Some(obstacle) = written.parameters().find_map(|parameter| parameter.obstacle(value)) {
        let of_role = if name.ends_with("_timeout") && !name.starts_with("wal_") {
            ", and ALTER ROLE … SET for the roles of applications"
        } else {
            ""
        };
        report.error(path, Reason::Invalid, value, format!("{} {obstacle}{of_role}", quote(value)));
    }
}

rule!(
    /// PostgreSQL keeps confirmed commits through a crash of its node only with `fsync`.
    W31 = cluster: unsafe_commits, child: unsafe_commits_of_shard
);
checks!(unsafe_commits, unsafe_commits_of_shard = check_sync);

fn check_sync(path: &Path<'_>, written: &Written<'_>, report: &mut Reporter<'_>) {
    if written.name == "fsync" && value::boolean(written.value) == Some(false) {
        let message = "fsync is off: if a node crashes, its data is damaged, and confirmed commits may be lost; remove it";
        report.warn_of(&FieldPath::from(path), message);
    }
}

rule!(
    /// The parameters of a single transaction have no effect in the configuration, and neither has `sync_replication_slots`. A number that begins with 0 is octal.
    W39 = cluster: misleading, child: misleading_of_shard
);
checks!(misleading, misleading_of_shard = check_effect);

fn check_effect(path: &Path<'_>, written: &Written<'_>, report: &mut Reporter<'_>) {
    let Written { name, value, .. } = written;
    if matches!(&**name, "transaction_isolation" | "transaction_read_only" | "transaction_deferrable") {
        report.warn_of(&path.into(), format!("{name} has no effect here; did you mean default_{name}?"));
    }
    if name == "sync_replication_slots" && value::boolean(value) == Some(true) {
        report.warn_of(
            &path.into(),
            format!(
                "{name} has no effect, because slotFailover decides if slots follow the primary; remove it"
            ),
        );
    }
    let digits = value.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default();
    if let Some(number) = integer(digits).filter(|number| digits.parse() != Ok(*number))
        && name != "log_file_mode"
        && written.parameters().any(value::Parameter::is_whole_number)
    {
        report.warn_of(
            &path.into(),
            format!("{name}: {digits} is octal, and means {number}; remove the leading 0"),
        );
    }
}
