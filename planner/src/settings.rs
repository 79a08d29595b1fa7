//! Judges the values that `ALTER SYSTEM` has stored in an instance. Multigres and pgBackRest keep theirs in the same file.
//!
//! No such value may stop a start, or reach other data. No SQL can undo a value with which no server starts, so the parameters
//! that PostgreSQL reads only at its start are reset.

use multigres_crds::parameter::find;
use multigres_crds::v1alpha1::{MultiShardSpec, StringMap};
use postgres_protocol::escape::{escape_identifier, escape_literal};

/// Name of the parameter that makes commits wait for a standby.
pub const STANDBYS: &str = "synchronous_standby_names";
/// The values that each instance gets with its data.
const REQUIRED: [(&str, &str); 2] = [
    ("archive_mode", "on"),
    (
        "archive_command",
        "pgbackrest --stanza=multigres --config=/data/pgbackrest/pgbackrest.conf archive-push %p",
    ),
];
const ARCHIVE_TIMEOUT: (&str, &str) = ("archive_timeout", "5min");
/// Beginnings of the names of parameters with which a crash, a failover or a restore can lose commits.
const GUARDED: [&str; 9] = [
    "archive_library",
    "fsync",
    "full_page_writes",
    "primary_slot_name",
    "recovery_min_apply_delay",
    "recovery_target",
    "synchronous_commit",
    "wal_level",
    "wal_log_hints",
];

/// The parameters without which a consumer of changes can skip commits, if slots follow the primary.
const OF_SLOTS: [&str; 3] = ["hot_standby_feedback", "sync_replication_slots", "synchronized_standby_slots"];

/// Reloadable parameters with which no server or no session may start, and which the agent cannot try out.
const UNTRIED: [&str; 4] =
    ["local_preload_libraries", "log_directory", "log_filename", "session_preload_libraries"];

/// The result of [`review`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Review {
    /// The parameters that guard data or may stop a start, and must be set back, each with its statement.
    pub repairs: Vec<(String, String)>,
    /// The other values that differ from the spec, for people.
    pub overrides: Vec<String>,
}

/// Compares the stored values of an instance with the spec. `read_at_start` names the parameters that its server reads only at
/// a start. A mistake in one shows only then, when no SQL can undo it.
pub fn review(shard: &MultiShardSpec, stored: &StringMap, read_at_start: &[String]) -> Review {
    let mut review = Review::default();
    // Data that an earlier release has created lacks the timeout, so it returns only together with the others.
    let has_timeout = stored.contains_key(ARCHIVE_TIMEOUT.0) || !stored.contains_key("archive_command");
    let required: Vec<_> = REQUIRED.into_iter().chain(has_timeout.then_some(ARCHIVE_TIMEOUT)).collect();
    for &(name, value) in
        required.iter().filter(|&&(name, value)| stored.get(name).is_none_or(|it| it != value))
    {
        review
            .repairs
            .push((name.to_owned(), format!("alter system set {name} = {}", escape_literal(value))));
    }
    for (name, value) in stored {
        let may_stop_start = read_at_start.contains(name) || UNTRIED.contains(&name.as_str());
        let is_expected = match name.as_str() {
            // The pooler sets the first back itself, and the agent overrides the second at each start.
            "primary_conninfo" | "restore_command" => true,
            STANDBYS => shard.wants_standbys(),
            "synchronous_commit" => value == "on",
            _ => {
                required.iter().any(|(it, _)| it == name)
                    || (!may_stop_start && find(&shard.parameters, name).is_some_and(|(_, it)| it == value))
            }
        };
        if is_expected {
            continue;
        }
        let guards_slots = shard.has_slot_failover() && OF_SLOTS.contains(&name.as_str());
        let guards_data = name == STANDBYS || GUARDED.iter().any(|start| name.starts_with(start));
        if guards_data || guards_slots || may_stop_start {
            review.repairs.push((name.clone(), format!("alter system reset {}", escape_identifier(name))));
        } else if name.contains('.') || name.ends_with("_command") {
            // These may be secrets.
            review.overrides.push(name.clone());
        } else {
            review.overrides.push(format!("{name} = {}", escape_literal(value).trim_start()));
        }
    }
    review
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The names of the repairs, and the overrides, after changes to the values of a primary.
    fn reviewed(changes: &[(&str, Option<&str>)]) -> (String, String) {
        let cluster = serde_saphyr::from_str(include_str!("../../tests/samples/two-cells.yaml")).unwrap();
        let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap().spec;
        shard.parameters.clear();
        shard.parameters.insert("Work_Mem".to_owned(), "8MB".to_owned());
        shard.parameters.insert("shared_buffers".to_owned(), "1GB".to_owned());
        let own = [
            ARCHIVE_TIMEOUT,
            (STANDBYS, "ANY 1 (a)"),
            ("synchronous_commit", "on"),
            ("primary_conninfo", ""),
        ];
        let kept =
            REQUIRED.into_iter().chain(own).filter(|(name, _)| changes.iter().all(|(it, _)| it != name));
        let stored = kept.chain(changes.iter().filter_map(|&(name, value)| Some((name, value?))));
        let stored = stored.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let read_at_start = ["archive_mode", "cron.host", "shared_buffers"].map(str::to_owned);
        let review = review(&shard, &stored, &read_at_start);
        (
            review.repairs.into_iter().map(|(name, _)| name).collect::<Vec<_>>().join(" "),
            review.overrides.join(", "),
        )
    }

    #[test]
    fn values_that_guard_data_or_may_stop_a_start_are_set_back_and_others_are_named() {
        let reset_all = ["archive_mode", "archive_command", "restore_command", "archive_timeout", STANDBYS]
            .map(|name| (name, None));
        for (changes, repairs, overrides) in [
            (&[][..], "", ""),
            (&[("archive_timeout", None)], "", ""),
            (&reset_all, "archive_mode archive_command archive_timeout", ""),
            (
                &[("archive_command", Some("true")), ("archive_timeout", Some("0"))],
                "archive_command archive_timeout",
                "",
            ),
            (&[("synchronous_commit", Some("off")), ("fsync", Some("off"))], "fsync synchronous_commit", ""),
            (&[("work_mem", Some("8MB"))], "", ""),
            (&[("shared_buffers", Some("1GB")), ("cron.host", Some("a"))], "cron.host shared_buffers", ""),
            (&[("session_preload_libraries", Some("a"))], "session_preload_libraries", ""),
            (&[("work_mem", Some("1GB")), ("app.key", Some("secret"))], "", "app.key, work_mem = '1GB'"),
        ] {
            assert_eq!(reviewed(changes), (repairs.to_owned(), overrides.to_owned()), "{changes:?}");
        }
    }
}
