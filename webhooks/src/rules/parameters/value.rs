//! Reads the value of a parameter as PostgreSQL does.

use multigres_crds::parameter::leading_number;

use super::accepted::{self, Accepted, are_words};
use super::lists::names;
use crate::rules::text::alternatives;

/// Units of memory in bytes.
const MEMORY: &[(&str, f64)] =
    &[("B", 1.0), ("kB", 1024.0), ("MB", 1_048_576.0), ("GB", 1_073_741_824.0), ("TB", 1_099_511_627_776.0)];
/// Units of time in milliseconds.
const TIME: &[(&str, f64)] =
    &[("us", 0.001), ("ms", 1.0), ("s", 1000.0), ("min", 60_000.0), ("h", 3_600_000.0), ("d", 86_400_000.0)];
/// The maximum that PostgreSQL lists for each kind of process.
const ALL_PROCESSES: &str = "262143";

/// A parameter of a server.
pub(crate) struct Parameter {
    type_: ParameterType,
    /// True if a server reads it only when it starts.
    pub needs_restart: bool,
    /// The unit, and its factor: `(8.0, "kB")` if the parameter counts pages of 8 kB.
    unit: (f64, &'static str),
    bounds: (f64, f64),
    options: &'static str,
    /// The values that PostgreSQL accepts, if its type and its bounds allow more.
    checked: Option<&'static Accepted>,
    /// The values with which Multigres can work, and the reason against others.
    usable: Vec<(&'static Accepted, &'static str)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ParameterType {
    Boolean,
    Integer,
    Real,
    Enum,
    Text,
}

/// A value of the parameter's type.
#[derive(Clone, Copy)]
enum Setting<'a> {
    /// In the unit of the parameter.
    Number(f64),
    /// A text, or the listed spelling of an option.
    Text(&'a str),
}

/// A problem of a value, and its remedy.
type Objection = (&'static str, String);

impl Parameter {
    /// Reads a line of a server's file. None for a library.
    pub(super) fn read(line: &'static str) -> Option<(&'static str, Self)> {
        let fields: Vec<&'static str> = line.split('\t').collect();
        let [name, type_, context, unit, least, most, options] = fields[..] else { return None };
        let type_ = match type_ {
            "bool" => ParameterType::Boolean,
            "integer" => ParameterType::Integer,
            "real" => ParameterType::Real,
            "enum" => ParameterType::Enum,
            "library" => return None,
            _ => ParameterType::Text,
        };
        let unit = unit.strip_prefix('8').map_or((1.0, unit), |unit| (8.0, unit));
        let bounds = (least.parse().unwrap_or(f64::MIN), most.parse().unwrap_or(f64::MAX));
        let usable = accepted::by_multigres(name)
            .chain((most == ALL_PROCESSES).then_some(accepted::PROCESSES))
            .collect();
        let (needs_restart, checked) = (context == "postmaster", accepted::by_postgres(name));
        Some((name, Self { type_, needs_restart, unit, bounds, options, checked, usable }))
    }

    /// Explains why PostgreSQL refuses a value, and what to write instead.
    pub fn problem(&self, text: &str) -> Option<String> {
        self.accept(text).err().map(|(problem, remedy)| format!("{problem}; use {remedy}"))
    }

    /// Explains why Multigres cannot have a value that PostgreSQL accepts, and what to write instead.
    pub fn obstacle(&self, text: &str) -> Option<String> {
        let value = self.accept(text).ok()?;
        self.usable.iter().find_map(|(usable, why)| {
            let (problem, remedy) = self.objection(usable, value)?;
            Some(format!("{problem}: {why}; use {remedy}"))
        })
    }

    /// True if PostgreSQL rounds the values.
    pub fn is_whole_number(&self) -> bool {
        self.type_ == ParameterType::Integer
    }

    /// An amount of memory in mebibytes.
    pub fn mebibytes(&self, text: &str) -> Option<f64> {
        let (count, unit) = self.unit;
        Some(self.amount(text)? * count * factor(MEMORY, unit)? / factor(MEMORY, "MB")?)
    }

    fn accept<'a>(&self, text: &'a str) -> Result<Setting<'a>, Objection> {
        let value = match self.type_ {
            ParameterType::Boolean => Setting::Text(switch(
                boolean(text).ok_or(("is not a Boolean", "\"on\" or \"off\"".to_owned()))?,
            )),
            ParameterType::Enum => {
                Setting::Text(self.option(text).ok_or_else(|| no_option(self.options.split(',')))?)
            }
            ParameterType::Integer | ParameterType::Real => {
                Setting::Number(self.amount(text).ok_or_else(|| self.no_number())?)
            }
            ParameterType::Text => Setting::Text(text),
        };
        let bounds = Accepted::Between(self.bounds.0, self.bounds.1);
        let objection = self.objection(&bounds, value).or_else(|| self.objection(self.checked?, value));
        objection.map_or(Ok(value), Err)
    }

    /// The listed option that a text means. PostgreSQL does not list other words for `on` and `off`, nor some levels of
    /// messages.
    fn option(&self, text: &str) -> Option<&'static str> {
        let text = text.to_ascii_lowercase();
        let meant = match &*text {
            "true" | "yes" | "1" => "on",
            "false" | "no" | "0" => "off",
            "debug" => "debug2",
            "info" if !self.options.contains("info") => "notice",
            "fatal" | "panic" if self.options.starts_with("debug5") => "error",
            text => text,
        };
        self.options.split(',').find(|option| option.eq_ignore_ascii_case(meant))
    }

    /// A number in the unit of the parameter.
    fn amount(&self, text: &str) -> Option<f64> {
        let (count, own) = self.unit;
        let (number, unit) = leading_number(text, self.is_whole_number())?;
        let amount = match unit.trim_ascii() {
            "" => number,
            unit => number * factor(units(own), unit)? / (factor(units(own), own)? * count),
        };
        Some(if self.is_whole_number() { amount.round_ties_even() } else { amount })
            .filter(|amount| amount.is_finite())
    }

    fn no_number(&self) -> Objection {
        let (least, most) = match self.usable.first() {
            Some((Accepted::Between(least, most), _)) => (*least, *most),
            _ => self.bounds,
        };
        match units(self.unit.1) {
            units if units == MEMORY => ("is not an amount of memory", "for example \"16MB\"".to_owned()),
            units if units == TIME => ("is not a time", "for example \"5min\"".to_owned()),
            _ if self.is_whole_number() => ("is not a whole number", format!("{least} to {most}")),
            _ => ("is not a number", "for example 0.5".to_owned()),
        }
    }

    fn objection(&self, accepted: &Accepted, value: Setting<'_>) -> Option<Objection> {
        let written = |amount: f64| format!("{}{}", amount * self.unit.0, self.unit.1);
        let is_among =
            |words: &[&str], word: &String| words.iter().any(|known| known.eq_ignore_ascii_case(word));
        Some(match (accepted, value) {
            (Accepted::AtLeast(least) | Accepted::Between(least, _), Setting::Number(amount))
                if amount < *least =>
            {
                ("is too low", format!("at least {}", written(*least)))
            }
            (Accepted::AtMost(most) | Accepted::Between(_, most), Setting::Number(amount))
                if amount > *most =>
            {
                (
                    "is too high",
                    if *most > 0.0 { format!("at most {}", written(*most)) } else { "0".to_owned() },
                )
            }
            (Accepted::ZeroOrAtLeast(least), Setting::Number(amount)) if amount > 0.0 && amount < *least => {
                ("is too low", format!("0 or at least {}", written(*least)))
            }
            (Accepted::MultipleOf(step), Setting::Number(amount)) if amount % step > 0.0 => {
                ("is not a whole number of banks", format!("a multiple of {}", written(*step)))
            }
            (Accepted::NotZero, Setting::Number(0.0)) => ("is zero", "-1 or at least 1".to_owned()),
            (Accepted::OneOf(options), Setting::Text(text)) if !options.contains(&text) => {
                no_option(options.iter().copied())
            }
            (Accepted::ListOf(words), Setting::Text(text))
                if !names(text).is_some_and(|items| items.iter().all(|item| is_among(words, item))) =>
            {
                no_option(words.iter().copied())
            }
            (Accepted::Words(groups, example), Setting::Text(text)) if !are_words(text, groups) => {
                ("is not an option", format!("for example {example:?}"))
            }
            (Accepted::Text(is_accepted, problem, example), Setting::Text(text)) if !is_accepted(text) => {
                (*problem, format!("for example {example:?}"))
            }
            _ => return None,
        })
    }
}

/// Reads a Boolean. The beginning of a word is enough if it is unique.
pub(super) fn boolean(text: &str) -> Option<bool> {
    let text = text.to_ascii_lowercase();
    let begins =
        |words: [&str; 4]| !matches!(&*text, "" | "o") && words.iter().any(|word| word.starts_with(&text));
    [(["true", "yes", "on", "1"], true), (["false", "no", "off", "0"], false)]
        .into_iter()
        .find_map(|(words, meaning)| begins(words).then_some(meaning))
}

fn switch(is_on: bool) -> &'static str {
    if is_on { "on" } else { "off" }
}

fn no_option<'a>(options: impl Iterator<Item = &'a str>) -> Objection {
    ("is not an option", alternatives(options))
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
    use super::super::Server;

    /// Compares the beginning of what PostgreSQL or Multigres has against values.
    fn compare(expected: &[(&str, &str, &str)]) {
        for (name, value, expected) in expected {
            let parameter = Server::of(None).parameter(name).unwrap();
            let found = parameter.problem(value).or_else(|| parameter.obstacle(value)).unwrap_or_default();
            assert!(
                found.starts_with(expected) && found.is_empty() == expected.is_empty(),
                "{name} = {value}: {found}"
            );
        }
    }

    #[test]
    fn postgresql_18_has_its_own_values() {
        for (major, name, value, is_accepted) in [
            (17, "log_connections", "of", true),
            (18, "log_connections", "of", false),
            (18, "log_connections", "ON", true),
            (18, "log_connections", "receipt, setup_durations", true),
            (18, "log_connections", "on, receipt", false),
            (18, "io_max_concurrency", "-1", true),
            (18, "io_max_concurrency", "0.5", false),
        ] {
            let problem = Server::of(Some(major)).parameter(name).unwrap().problem(value);
            assert_eq!(problem.is_none(), is_accepted, "{major}: {name} = {value}");
        }
    }

    #[test]
    fn strings_and_enums_are_checked() {
        compare(&[
            ("jit", "OFF", ""),
            ("jit", "tr", ""),
            ("jit", "o", "is not a Boolean; use \"on\" or \"off\""),
            ("wal_compression", "TRUE", ""),
            ("log_min_messages", "debug", ""),
            ("xmloption", "x", "is not an option; use \"content\" or \"document\""),
            ("huge_pages", "yes", "is not an option: the pods ask for no huge pages; use \"off\" or \"try\""),
            ("bonjour", "on", "is not an option; use \"off\""),
            ("standard_conforming_strings", "true", ""),
            ("client_encoding", "utf-8", ""),
            ("client_encoding", "LATIN1", "is another encoding: gateways announce"),
            ("debug_io_direct", "data", "is not an option: "),
            ("log_directory", "/var/log", "is not an option: "),
            ("log_file_mode", "0640", ""),
            ("DateStyle", "iso, dmy", ""),
            ("DateStyle", "", ""),
            ("DateStyle", "DMY, MDY", "is not an option"),
            ("DateStyle", "German", "is not an option: poolers"),
            ("log_destination", "stderr,\"CSVlog\"", ""),
            ("log_destination", "\"stderr,csvlog\"", "is not an option; use \"csvlog\""),
            ("TimeZone", "europe/berlin", ""),
            ("TimeZone", "Asia/Kolkata", "is not a time zone of whole hours: poolers"),
            ("log_timezone", "UTC", ""),
            ("log_timezone", "CET", "is not the current name"),
            ("log_timezone", "Asia/Kolkata", ""),
            ("log_timezone", "Asia/Calcutta", "is not the current name"),
            ("search_path", "\"$user\", \"a,b\", c's", ""),
            ("search_path", "a b", "is not a list of names"),
            ("shared_preload_libraries", "\"a\", $libdir/b", ""),
            ("shared_preload_libraries", "\"a,b\"", "is not a list of libraries"),
            ("session_preload_libraries", "a b", "is not a list of libraries"),
            ("shared_preload_libraries", "'a,b'", "is not a list of libraries"),
            ("shared_preload_libraries", "a,", "is not a list of libraries"),
            ("backtrace_functions", "ExecProcNode, _bt_search", ""),
            ("backtrace_functions", "a-b", "is not a list of functions"),
            ("log_filename", "postgresql-%Y-%m-%d.log", ""),
            ("log_filename", "%D.log", "is not the name of a file"),
        ]);
    }

    #[test]
    fn numbers_and_units_are_checked() {
        let memory = "is not an amount of memory; use for example \"16MB\"";
        compare(&[
            ("work_mem", "16MB", ""),
            ("work_mem", " 1.5 GB ", ""),
            ("work_mem", "4096", ""),
            ("work_mem", "16M", memory),
            ("work_mem", "16mb", memory),
            ("work_mem", "16min", memory),
            ("work_mem", "", memory),
            ("work_mem", "1kB", "is too low; use at least 64kB"),
            ("shared_buffers", "16", ""),
            ("shared_buffers", "64kB", "is too low; use at least 128kB"),
            ("wal_buffers", "-1", ""),
            (
                "wal_buffers",
                "1GB",
                "is too high: the server would take gigabytes of memory to start; use at most 262144kB",
            ),
            ("transaction_buffers", "1MB", ""),
            ("transaction_buffers", "100kB", "is not a whole number of banks; use a multiple of 128kB"),
            ("vacuum_buffer_usage_limit", "0", ""),
            ("vacuum_buffer_usage_limit", "127kB", "is too low; use 0 or at least 128kB"),
            ("statement_timeout", "30s", ""),
            ("statement_timeout", "30", "is too low: "),
            ("post_auth_delay", "1", "is too high: "),
            ("checkpoint_timeout", "15min", ""),
            ("checkpoint_timeout", "2d", "is too high; use at most 86400s"),
            ("checkpoint_timeout", "soon", "is not a time; use for example \"5min\""),
            ("max_connections", "2e2", ""),
            ("max_connections", "many", "is not a whole number"),
            ("max_connections", "19", "is too low: "),
            ("max_worker_processes", "262143", "is too high: "),
            ("max_wal_senders", "0", "is too low: "),
            ("min_wal_size", "16MB", "is too low; use at least 32MB"),
            ("max_stack_depth", "8MB", "is too high: "),
            ("random_page_cost", "1e1", ""),
            ("random_page_cost", "nan", "is not a number; use for example 0.5"),
        ]);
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
