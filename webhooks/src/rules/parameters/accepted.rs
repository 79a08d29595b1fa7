//! Values that parameters accept, where these are fewer than a server lists.

use std::collections::BTreeSet;

use multigres_crds::schedule;

use super::lists::{libraries, names};
use Accepted::{AtLeast, AtMost, Between, ListOf, MultipleOf, NotZero, OneOf, Text, Words, ZeroOrAtLeast};

/// Values that a parameter accepts. Numbers are in its unit.
pub(super) enum Accepted {
    /// One of these.
    OneOf(&'static [&'static str]),
    /// A list of any of these.
    ListOf(&'static [&'static str]),
    /// A list with at most one word of each group, and an example.
    Words(&'static [&'static [&'static str]], &'static str),
    /// Text that passes a check, what is wrong with any other, and an example.
    Text(fn(&str) -> bool, &'static str, &'static str),
    AtLeast(f64),
    AtMost(f64),
    Between(f64, f64),
    ZeroOrAtLeast(f64),
    MultipleOf(f64),
    NotZero,
}

const LIBRARIES: Accepted =
    Text(are_libraries, "is not a list of libraries", "pg_stat_statements, auto_explain");
const NAMES: Accepted = Text(|value| names(value).is_some(), "is not a list of names", "a, b");
const ZONE: Accepted = Text(is_time_zone, "is not the current name of a time zone", "America/Los_Angeles");
const CHECKS: Accepted =
    ListOf(&["all", "none", "shadowed_variables", "strict_multi_assignment", "too_many_rows"]);
const ORDERS: &[&str] = &["DMY", "Euro", "European", "MDY", "US", "NonEuro", "NonEuropean", "YMD"];
const RESOURCES: &[&str] =
    &["all", "brin", "btree", "generic", "gin", "gist", "hash", "heap", "heap2", "sequence", "spgist"];

/// Parameters whose other values PostgreSQL refuses or ignores.
const BY_POSTGRES: &[(&str, Accepted)] = &[
    ("backtrace_functions", Text(are_functions, "is not a list of functions", "ExecProcNode")),
    ("bonjour", OneOf(&["off"])),
    ("commit_timestamp_buffers", MultipleOf(16.0)),
    ("createrole_self_grant", ListOf(&["inherit", "set"])),
    ("io_max_concurrency", NotZero),
    ("lc_messages", Text(|value| !value.is_empty(), "is not a locale", "C")),
    ("local_preload_libraries", LIBRARIES),
    ("log_connections", Text(are_stages_of_logins, "is not a list of stages", "receipt, authorization")),
    ("log_destination", ListOf(&["csvlog", "jsonlog", "stderr", "syslog"])),
    // Two segments of WAL.
    ("max_wal_size", AtLeast(32.0)),
    ("min_wal_size", AtLeast(32.0)),
    ("multixact_member_buffers", MultipleOf(16.0)),
    ("multixact_offset_buffers", MultipleOf(16.0)),
    ("notify_buffers", MultipleOf(16.0)),
    ("output_plugin_libraries", LIBRARIES),
    ("plpgsql.extra_errors", CHECKS),
    ("plpgsql.extra_warnings", CHECKS),
    ("restrict_nonsystem_relation_kind", ListOf(&["foreign-table", "view"])),
    ("search_path", NAMES),
    ("serializable_buffers", MultipleOf(16.0)),
    ("session_preload_libraries", LIBRARIES),
    ("shared_preload_libraries", LIBRARIES),
    ("subtransaction_buffers", MultipleOf(16.0)),
    ("temp_tablespaces", NAMES),
    ("timezone_abbreviations", OneOf(&["Australia", "Default", "India"])),
    ("transaction_buffers", MultipleOf(16.0)),
    ("vacuum_buffer_usage_limit", ZeroOrAtLeast(128.0)),
    ("wal_consistency_checking", ListOf(RESOURCES)),
];

/// Parameters with whose other values Multigres or a pod cannot work, by the reason.
const BY_MULTIGRES: &[(&str, &[(&str, Accepted)])] = &[
    ("the pods ask for no huge pages", &[("huge_pages", OneOf(&["off", "try"]))]),
    ("containers have a stack of 8 MiB", &[("max_stack_depth", AtMost(7680.0))]),
    ("container runtimes forbid io_uring", &[("io_method", OneOf(&["sync", "worker"]))]),
    ("not every volume supports it", &[("debug_io_direct", OneOf(&[""]))]),
    ("the libraries of the image would not be found", &[("dynamic_library_path", OneOf(&["$libdir"]))]),
    ("not every image has it", &[("log_timezone", ZONE), ("TimeZone", ZONE)]),
    (
        "the log must be in the data directory",
        &[
            ("log_directory", OneOf(&["log", "pg_log"])),
            ("log_filename", Text(is_file, "is not the name of a file", "postgresql-%a.log")),
        ],
    ),
    (
        "the server would take gigabytes of memory to start",
        &[
            ("max_locks_per_transaction", AtMost(10_000.0)),
            ("max_pred_locks_per_transaction", AtMost(10_000.0)),
            ("min_dynamic_shared_memory", AtMost(1024.0)),
            ("pg_stat_statements.max", AtMost(1_000_000.0)),
            ("track_activity_query_size", AtMost(102_400.0)),
            ("wal_buffers", AtMost(32_768.0)),
        ],
    ),
    (
        "a pooler needs ten connections, and leaves ten for others",
        &[
            ("max_connections", Between(20.0, 50_000.0)),
            ("reserved_connections", AtMost(5.0)),
            ("superuser_reserved_connections", AtMost(5.0)),
        ],
    ),
    (
        "poolers could not connect in time",
        &[("post_auth_delay", AtMost(0.0)), ("pre_auth_delay", AtMost(0.0))],
    ),
    (
        "poolers could not read times",
        &[
            ("DateStyle", Words(&[&["ISO"], ORDERS], "ISO, DMY")),
            ("TimeZone", Text(has_whole_hours, "is not a time zone of whole hours", "UTC")),
        ],
    ),
    ("no role could log in", &[("db_user_namespace", OneOf(&["off"]))]),
    ("poolers could not create their tables", &[("default_table_access_method", OneOf(&["heap"]))]),
    (
        "gateways announce the default to every client",
        &[
            ("client_encoding", Text(is_unicode, "is another encoding", "UTF8")),
            ("standard_conforming_strings", OneOf(&["on"])),
        ],
    ),
    (
        "it would end the connections or statements of poolers and backups",
        &[
            ("idle_in_transaction_session_timeout", ZeroOrAtLeast(1000.0)),
            ("idle_session_timeout", AtMost(0.0)),
            ("statement_timeout", ZeroOrAtLeast(10_000.0)),
            ("tcp_user_timeout", ZeroOrAtLeast(1000.0)),
            ("transaction_timeout", ZeroOrAtLeast(10_000.0)),
        ],
    ),
    (
        "standbys would answer no queries",
        &[(
            "default_transaction_isolation",
            OneOf(&["read committed", "read uncommitted", "repeatable read"]),
        )],
    ),
    (
        "standbys could not follow, or not confirm commits",
        &[
            ("max_wal_senders", Between(1.0, 50_000.0)),
            ("recovery_min_apply_delay", AtMost(0.0)),
            ("synchronized_standby_slots", OneOf(&[""])),
            ("wal_receiver_status_interval", AtLeast(1.0)),
            ("wal_receiver_timeout", ZeroOrAtLeast(1000.0)),
            ("wal_sender_timeout", ZeroOrAtLeast(1000.0)),
        ],
    ),
];

/// The limit of each kind of process.
pub(super) const PROCESSES: (&Accepted, &str) =
    (&AtMost(50_000.0), "all kinds of processes share one maximum");

/// Regions of time zones. Other names, such as `CET`, are unknown to images without the package `tzdata-legacy`.
const REGIONS: &str = "Africa America Antarctica Arctic Asia Atlantic Australia Etc Europe Indian Pacific";
/// Time zones in these regions that some images do not know: former names, which are in the same package, and a new one.
const RARE: &str = "Africa/Asmera America/Argentina/ComodRivadavia America/Buenos_Aires America/Catamarca America/Cordoba \
    America/Coyhaique America/Fort_Wayne America/Godthab America/Indianapolis America/Jujuy America/Knox_IN \
    America/Louisville America/Mendoza America/Rosario Antarctica/South_Pole Asia/Ashkhabad Asia/Calcutta Asia/Choibalsan \
    Asia/Chungking Asia/Dacca Asia/Katmandu Asia/Macao Asia/Rangoon Asia/Saigon Asia/Thimbu Asia/Ujung_Pandang \
    Asia/Ulan_Bator Atlantic/Faeroe Australia/ACT Australia/LHI Australia/NSW Australia/North Australia/Queensland \
    Australia/South Australia/Tasmania Australia/Victoria Australia/West Europe/Kiev Europe/Uzhgorod Europe/Zaporozhye \
    Pacific/Enderbury Pacific/Ponape Pacific/Truk";
/// Time zones whose clocks differ from UTC by a part of an hour.
const PARTS_OF_HOURS: &str = "America/St_Johns Asia/Colombo Asia/Kabul Asia/Kathmandu Asia/Kolkata Asia/Tehran Asia/Yangon \
    Australia/Adelaide Australia/Broken_Hill Australia/Darwin Australia/Eucla Australia/Lord_Howe Australia/Yancowinna \
    Indian/Cocos Pacific/Chatham Pacific/Marquesas";

/// The values that PostgreSQL accepts, if these are fewer than it lists.
pub(super) fn by_postgres(parameter: &str) -> Option<&'static Accepted> {
    among(BY_POSTGRES, parameter)
}

/// Each limit on the values with which Multigres can work, and its reason.
pub(super) fn by_multigres(parameter: &str) -> impl Iterator<Item = (&'static Accepted, &'static str)> {
    BY_MULTIGRES.iter().filter_map(move |(why, parameters)| Some((among(parameters, parameter)?, *why)))
}

fn among(table: &'static [(&str, Accepted)], parameter: &str) -> Option<&'static Accepted> {
    table.iter().find(|(name, _)| *name == parameter).map(|(_, accepted)| accepted)
}

/// True for a list with at most one word of each group.
pub(super) fn are_words(value: &str, groups: &[&[&str]]) -> bool {
    let group_of = |word: &String| {
        groups.iter().position(|group| group.iter().any(|known| known.eq_ignore_ascii_case(word)))
    };
    let mut used = BTreeSet::new();
    names(value).is_some_and(|words| {
        words.iter().map(group_of).all(|group| group.is_some_and(|group| used.insert(group)))
    })
}

/// False also for a list with wrong separators or quotation marks, which PostgreSQL takes for the name of one file.
fn are_libraries(value: &str) -> bool {
    let is_library =
        |file: &String| !file.is_empty() && !file.contains([',', ' ', ';', '\'', '"', '[', ']', '{', '}']);
    libraries(value).is_some_and(|files| files.iter().all(is_library))
}

/// True for any spelling of UTF-8.
pub(super) fn is_utf8(encoding: &str) -> bool {
    encoding.bytes().filter(u8::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).eq(*b"utf8")
}

fn is_unicode(encoding: &str) -> bool {
    is_utf8(encoding) || encoding.eq_ignore_ascii_case("unicode")
}

/// Since PostgreSQL 18, `log_connections` is either a list, or a Boolean that is written in full.
fn are_stages_of_logins(value: &str) -> bool {
    names(value).is_some_and(|words| match &words[..] {
        [word] if is_among("on off true false yes no 1 0", word) => true,
        words => words
            .iter()
            .all(|word| is_among("all authentication authorization receipt setup_durations", word)),
    })
}

fn are_functions(value: &str) -> bool {
    value.bytes().all(|c| c.is_ascii_alphanumeric() || matches!(c, b'_' | b',' | b' '))
}

/// True for the pattern of a file name. Some conversions of the time have slashes.
fn is_file(pattern: &str) -> bool {
    let is_elsewhere = ["/", "%D", "%x", "%E", "%O"].iter().any(|part| pattern.contains(part));
    !is_elsewhere && !matches!(pattern, "" | "." | "..") && pattern.len() <= 200
}

fn is_time_zone(name: &str) -> bool {
    let is_place = name.split_once('/').is_some_and(|(region, _)| is_among(REGIONS, region));
    (is_place || is_among("GMT UTC", name)) && !is_among(RARE, name) && schedule::is_zone_in_any_case(name)
}

/// True for a time zone whose clocks differ from UTC by whole hours.
fn has_whole_hours(name: &str) -> bool {
    !is_among(PARTS_OF_HOURS, name)
}

fn is_among(names: &str, name: &str) -> bool {
    names.split(' ').any(|known| known.eq_ignore_ascii_case(name))
}

#[cfg(test)]
mod tests {
    use super::super::Server;
    use super::*;

    #[test]
    fn accepted_values_belong_to_existing_parameters() {
        for (name, _) in BY_POSTGRES.iter().chain(BY_MULTIGRES.iter().flat_map(|(_, table)| *table)) {
            assert!(
                [16, 17, 18].iter().any(|major| Server::of(Some(*major)).parameter(name).is_some()),
                "{name}"
            );
        }
    }
}
