//! Parameters and libraries that servers of each major version of PostgreSQL know.
//!
//! `make e2e ONLY=parameters,proposal UPDATE=1` writes the files for 15 and 17 from real servers. Debian has no
//! package of 16, so no test checks its file; it was compared by hand with a server of version 16.14. Each line has the
//! name, the type, the context (a change of a `postmaster` parameter needs a restart), the unit, the bounds, and the
//! options.

use std::collections::HashMap;

use multigres_crds::resolve::listed_name;

use super::accepted::{Accepted, accepted, are_words};
use crate::lazy::Lazy;
use crate::rules::text::alternatives;

static SERVERS: Lazy<[Server; 3]> = Lazy::new(|| {
    [
        Server::read(15, include_str!("15.tsv")),
        Server::read(16, include_str!("16.tsv")),
        Server::read(17, include_str!("17.tsv")),
    ]
});

/// Reads the files.
pub(crate) fn warm() {
    let _ = &*SERVERS;
}

/// A server of one major version.
pub(crate) struct Server {
    /// The major version.
    pub major: u32,
    parameters: HashMap<&'static str, Parameter>,
}

/// A parameter, or a library that can be loaded.
pub(crate) struct Parameter {
    type_: ParameterType,
    /// The unit, and its factor: `(8.0, "kB")` if the parameter counts pages of 8 kB.
    unit: (f64, &'static str),
    bounds: (f64, f64),
    options: &'static str,
    accepted: Option<&'static Accepted>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ParameterType {
    Boolean,
    Integer,
    Real,
    Enum,
    Text,
    Library,
}

const BOOLEANS: [&str; 8] = ["on", "off", "true", "false", "yes", "no", "1", "0"];
/// The maximum that PostgreSQL lists for each kind of process. It actually applies to all kinds together.
const ALL_PROCESSES: &str = "262143";
/// The maximum that is accepted for each kind, so that their sum is allowed.
const PROCESSES: f64 = 50_000.0;
/// Units of memory in bytes.
const MEMORY: &[(&str, f64)] =
    &[("B", 1.0), ("kB", 1024.0), ("MB", 1_048_576.0), ("GB", 1_073_741_824.0), ("TB", 1_099_511_627_776.0)];
/// Units of time in milliseconds.
const TIME: &[(&str, f64)] =
    &[("us", 0.001), ("ms", 1.0), ("s", 1000.0), ("min", 60_000.0), ("h", 3_600_000.0), ("d", 86_400_000.0)];

impl Server {
    /// The server of a major version. The newest one if that is unknown.
    pub fn of(major: Option<u32>) -> &'static Self {
        let [.., newest] = &*SERVERS;
        SERVERS.iter().find(|server| Some(server.major) == major).unwrap_or(newest)
    }

    fn read(major: u32, file: &'static str) -> Self {
        Self { major, parameters: file.lines().filter_map(Parameter::read).collect() }
    }

    /// The parameter with this name.
    pub fn parameter(&self, name: &str) -> Option<&Parameter> {
        let parameter = self.parameters.get(listed_name(name));
        parameter.filter(|parameter| parameter.type_ != ParameterType::Library)
    }

    /// Names of all parameters.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        let parameters =
            self.parameters.iter().filter(|(_, parameter)| parameter.type_ != ParameterType::Library);
        parameters.map(|(name, _)| *name)
    }

    /// True if the official image has this library.
    pub fn has_library(&self, name: &str) -> bool {
        self.parameters.get(name).is_some_and(|parameter| parameter.type_ == ParameterType::Library)
    }
}

impl Parameter {
    fn read(line: &'static str) -> Option<(&'static str, Self)> {
        let fields: Vec<&'static str> = line.split('\t').collect();
        let [name, type_, _, unit, least, most, options] = fields[..] else { return None };
        let type_ = match type_ {
            "bool" => ParameterType::Boolean,
            "integer" => ParameterType::Integer,
            "real" => ParameterType::Real,
            "enum" => ParameterType::Enum,
            "library" => ParameterType::Library,
            _ => ParameterType::Text,
        };
        let unit = unit.strip_prefix('8').map_or((1.0, unit), |unit| (8.0, unit));
        let least = least.parse().unwrap_or(f64::MIN);
        let most = if most == ALL_PROCESSES { PROCESSES } else { most.parse().unwrap_or(f64::MAX) };
        let accepted = accepted(name);
        let bounds = match accepted {
            Some(Accepted::AtLeast(lowest)) => (*lowest, most),
            Some(Accepted::AtMost(highest)) => (least, *highest),
            _ => (least, most),
        };
        Some((name, Self { type_, unit, bounds, options, accepted }))
    }

    /// The problem with a value, and what to write instead.
    pub fn problem(&self, value: &str) -> Option<String> {
        problem_of_text(value).or_else(|| match self.accepted {
            Some(Accepted::OneOf(options)) => {
                (!options.contains(&value)).then(|| no_option(options.iter().copied()))
            }
            Some(Accepted::Words(groups)) => {
                (!are_words(value, groups)).then(|| no_option(groups.concat().into_iter()))
            }
            Some(Accepted::Text(is_accepted, problem)) => {
                (!is_accepted(value)).then(|| (*problem).to_owned())
            }
            _ => self.problem_of_type(value),
        })
    }

    fn problem_of_type(&self, value: &str) -> Option<String> {
        let options = || self.options.split(',');
        match self.type_ {
            ParameterType::Boolean if BOOLEANS.iter().any(|word| word.eq_ignore_ascii_case(value)) => None,
            ParameterType::Boolean => Some("is not a Boolean; use \"on\" or \"off\"".to_owned()),
            ParameterType::Enum if options().any(|option| option.eq_ignore_ascii_case(value)) => None,
            ParameterType::Enum => Some(no_option(options())),
            ParameterType::Integer | ParameterType::Real => self.problem_of_number(value),
            ParameterType::Text | ParameterType::Library => None,
        }
    }

    fn problem_of_number(&self, value: &str) -> Option<String> {
        let (least, most) = self.bounds;
        let (count, unit) = self.unit;
        let written = |amount: f64| format!("{}{unit}", amount * count);
        Some(match (self.amount(value), self.accepted) {
            (Some(amount), _) if amount < least => format!("is too low; use at least {}", written(least)),
            (Some(amount), _) if amount > most && most == 0.0 => "is too high; use 0".to_owned(),
            (Some(amount), _) if amount > most => format!("is too high; use at most {}", written(most)),
            (Some(amount), Some(Accepted::ZeroOrAtLeast(lowest))) if amount > 0.0 && amount < *lowest => {
                format!("is too low; use 0 or at least {}", written(*lowest))
            }
            (Some(amount), Some(Accepted::MultipleOf(step))) if amount % step > 0.0 => {
                format!("is not a multiple of {0}; use for example {0}", written(*step))
            }
            (Some(_), _) => return None,
            (None, _) if units(unit) == MEMORY => {
                "is not an amount of memory; use for example \"16MB\"".to_owned()
            }
            (None, _) if units(unit) == TIME => "is not a time; use for example \"5min\"".to_owned(),
            (None, _) if self.type_ == ParameterType::Integer => {
                format!("is not a whole number; use {least} to {most}")
            }
            (None, _) => "is not a number; use for example 0.5".to_owned(),
        })
    }

    /// An amount of memory in mebibytes.
    pub fn mebibytes(&self, value: &str) -> Option<f64> {
        let (count, unit) = self.unit;
        Some(self.amount(value)? * count * factor(MEMORY, unit)? / factor(MEMORY, "MB")?)
    }

    /// A number in the unit of the parameter.
    fn amount(&self, value: &str) -> Option<f64> {
        let (count, own) = self.unit;
        // PostgreSQL reads such a number as octal.
        let is_octal = matches!(value.trim_start_matches(['-', '+']).as_bytes(), [b'0', b'0'..=b'9', ..]);
        if is_octal && self.type_ == ParameterType::Integer {
            return None;
        }
        if own.is_empty() && self.type_ == ParameterType::Integer {
            return value.parse::<i32>().ok().map(f64::from);
        }
        if own.is_empty() {
            return value.parse::<f64>().ok().filter(|number| number.is_finite());
        }
        let is_of_number = |c: char| c.is_ascii_digit() || matches!(c, '.' | '-' | '+');
        let (number, unit) = value.split_at(value.find(|c| !is_of_number(c)).unwrap_or(value.len()));
        let number: f64 = number.parse().ok()?;
        if unit.is_empty() {
            return Some(number);
        }
        let units = units(own);
        Some(number * factor(units, unit.trim_start())? / (factor(units, own)? * count))
    }
}

/// A problem that any value may have. After a line break, a server could not read its configuration at all.
pub fn problem_of_text(value: &str) -> Option<String> {
    value.contains(char::is_control).then(|| "has a control character; remove it".to_owned())
}

fn no_option<'a>(options: impl Iterator<Item = &'a str>) -> String {
    format!("is not an option; use {}", alternatives(options))
}

/// All units that can be converted to this one.
fn units(unit: &str) -> &'static [(&'static str, f64)] {
    [MEMORY, TIME].into_iter().find(|units| factor(units, unit).is_some()).unwrap_or_default()
}

fn factor(units: &[(&str, f64)], unit: &str) -> Option<f64> {
    units.iter().find(|(name, _)| *name == unit).map(|(_, factor)| *factor)
}

#[cfg(test)]
mod tests {
    use super::super::accepted::ACCEPTED;
    use super::*;

    #[test]
    fn every_supported_version_has_parameters() {
        for (major, expected) in [(Some(15), 15), (Some(16), 16), (Some(17), 17), (None, 17), (Some(99), 17)]
        {
            let server = Server::of(major);
            assert_eq!(server.major, expected);
            assert!(server.names().count() > 300 && server.has_library("pg_stat_statements"), "{expected}");
        }
        let removed = |major| Server::of(Some(major)).parameter("old_snapshot_threshold").is_none();
        assert!(!removed(16) && removed(17));
        assert!(Server::of(None).parameter("pg_stat_statements").is_none());
    }

    /// Compares what is wrong with values of parameters.
    fn compare(expected: &[(&str, &str, Option<&str>)]) {
        for (name, value, problem) in expected {
            let found = Server::of(None).parameter(name).unwrap().problem(value);
            assert_eq!(found.as_deref(), *problem, "{name} = {value}");
        }
    }

    #[test]
    fn strings_and_enums_are_checked() {
        let time_zone = Some("is not a time zone; use for example \"Europe/Berlin\" or \"UTC\"");
        let names = Some("is not a list of names; use for example \"a, b\"");
        compare(&[
            ("jit", "OFF", None),
            ("jit", "maybe", Some("is not a Boolean; use \"on\" or \"off\"")),
            ("wal_compression", "lz4", None),
            ("xmloption", "x", Some("is not an option; use \"content\" or \"document\"")),
            ("huge_pages", "on", Some("is not an option; use \"off\" or \"try\"")),
            ("bonjour", "on", Some("is not an option; use \"off\"")),
            ("log_statement_stats", "on", Some("is not an option; use \"off\"")),
            ("client_encoding", "UTF8", None),
            ("client_encoding", "LATIN1", Some("is not an option; use \"UTF8\"")),
            ("debug_io_direct", "data", Some("is not an option; use \"\"")),
            ("log_directory", "/var/log", Some("is not an option; use \"log\" or \"pg_log\"")),
            ("log_file_mode", "0640", None),
            ("DateStyle", "iso, dmy", None),
            ("DateStyle", "", None),
            ("DateStyle", "DMY, MDY", Some("is not an option; use \"DMY\", \"ISO\", \"MDY\" or \"YMD\"")),
            ("DateStyle", "German", Some("is not an option; use \"DMY\", \"ISO\", \"MDY\" or \"YMD\"")),
            ("log_destination", "stderr,csvlog", None),
            (
                "log_destination",
                "stderr,file",
                Some("is not an option; use \"csvlog\", \"jsonlog\", \"stderr\" or \"syslog\""),
            ),
            ("TimeZone", "Europe/Berlin", None),
            (
                "TimeZone",
                "Asia/Kolkata",
                Some("is not a time zone that poolers can read; use for example \"UTC\""),
            ),
            ("log_timezone", "UTC", None),
            ("log_timezone", "CET", time_zone),
            ("log_timezone", "Asia/Kolkata", None),
            ("log_timezone", "Asia/Calcutta", time_zone),
            ("search_path", "\"$user\", public", None),
            ("search_path", "\"a b\", c's", None),
            ("search_path", "a b", names),
            ("search_path", "a,", names),
            ("search_path", "\"a", names),
            ("search_path", "a\nb", Some("has a control character; remove it")),
            ("backtrace_functions", "ExecProcNode, _bt_search", None),
            (
                "backtrace_functions",
                "a-b",
                Some("is not a list of functions; use for example \"ExecProcNode\""),
            ),
            ("log_filename", "postgresql-%Y-%m-%d.log", None),
            (
                "log_filename",
                "%D.log",
                Some("is not the name of a file; use for example \"postgresql-%a.log\""),
            ),
        ]);
    }

    #[test]
    fn numbers_and_units_are_checked() {
        let memory = Some("is not an amount of memory; use for example \"16MB\"");
        compare(&[
            ("work_mem", "16MB", None),
            ("work_mem", "1.5 GB", None),
            ("work_mem", "4096", None),
            ("work_mem", "16M", memory),
            ("work_mem", "16min", memory),
            ("work_mem", "016MB", memory),
            ("work_mem", "", memory),
            ("work_mem", "1kB", Some("is too low; use at least 64kB")),
            ("shared_buffers", "16", None),
            ("shared_buffers", "64kB", Some("is too low; use at least 128kB")),
            ("wal_buffers", "-1", None),
            ("wal_buffers", "1GB", Some("is too high; use at most 262144kB")),
            ("transaction_buffers", "32", None),
            ("transaction_buffers", "1MB", None),
            ("transaction_buffers", "100kB", Some("is not a multiple of 128kB; use for example 128kB")),
            ("vacuum_buffer_usage_limit", "0", None),
            ("vacuum_buffer_usage_limit", "127kB", Some("is too low; use 0 or at least 128kB")),
            ("statement_timeout", "30s", None),
            ("statement_timeout", "30", Some("is too low; use 0 or at least 10000ms")),
            ("post_auth_delay", "1", Some("is too high; use 0")),
            ("checkpoint_timeout", "15min", None),
            ("checkpoint_timeout", "2d", Some("is too high; use at most 86400s")),
            ("checkpoint_timeout", "soon", Some("is not a time; use for example \"5min\"")),
            ("max_connections", "200", None),
            ("max_connections", "2e2", Some("is not a whole number; use 20 to 50000")),
            ("max_connections", "0200", Some("is not a whole number; use 20 to 50000")),
            ("max_connections", "19", Some("is too low; use at least 20")),
            ("max_connections", "262143", Some("is too high; use at most 50000")),
            ("max_wal_senders", "0", Some("is too low; use at least 1")),
            ("min_wal_size", "16MB", Some("is too low; use at least 32MB")),
            ("max_stack_depth", "8MB", Some("is too high; use at most 7680kB")),
            ("random_page_cost", "1.1", None),
            ("random_page_cost", "1e1", None),
            ("random_page_cost", "nan", Some("is not a number; use for example 0.5")),
        ]);
    }

    #[test]
    fn accepted_values_belong_to_existing_parameters() {
        for (name, _) in ACCEPTED {
            assert!(Server::of(None).parameter(name).is_some(), "{name}");
        }
    }

    #[test]
    fn memory_parameters_are_converted_to_mebibytes() {
        for (name, value, expected) in [
            ("shared_buffers", "16384", Some(128.0)),
            ("shared_buffers", "2GB", Some(2048.0)),
            ("wal_keep_size", "1000", Some(1000.0)),
            ("checkpoint_timeout", "1s", None),
        ] {
            assert_eq!(
                Server::of(None).parameter(name).unwrap().mebibytes(value),
                expected,
                "{name} = {value}"
            );
        }
    }
}
