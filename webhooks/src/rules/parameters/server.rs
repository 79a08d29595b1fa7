//! Parameters and libraries that servers of each major version of PostgreSQL know.
//!
//! `servers.tsv` has columns of `pg_settings`: the name, the type, the context, the unit, the bounds and the options. The last
//! one lists the major versions. `make e2e ONLY=parameters,proposal UPDATE=1` writes the lines of 15, 17 and 18 from real
//! servers, and with `POSTGRES=19 ONLY=parameters_reach` those of 19. `extensions.tsv` applies to all versions. `tests/differential/` gives both files to real servers.

use std::collections::HashMap;

use multigres_crds::parameter::canonical;

use super::value::Parameter;
use crate::lazy::Lazy;

/// Parameters that a minor version has added, with the major and the minor version.
const LATER: [(&str, u32, u32); 13] = [
    ("composite_type_mismatch", 15, 20),
    ("composite_type_mismatch", 16, 16),
    ("composite_type_mismatch", 17, 12),
    ("composite_type_mismatch", 18, 7),
    ("file_extend_method", 16, 12),
    ("file_extend_method", 17, 8),
    ("file_extend_method", 18, 2),
    ("output_plugin_libraries", 15, 19),
    ("output_plugin_libraries", 16, 15),
    ("output_plugin_libraries", 17, 11),
    ("output_plugin_libraries", 18, 6),
    ("restrict_nonsystem_relation_kind", 15, 8),
    ("restrict_nonsystem_relation_kind", 16, 4),
];
/// The only parameter of an extension that 15 lacks.
const NOT_IN_15: &str = "auto_explain.log_parameter_max_length";

/// The major version of the default image.
const DEFAULT_MAJOR: u32 = 17;

static SERVERS: Lazy<[Server; 5]> = Lazy::new(|| [15, 16, 17, 18, 19].map(Server::read));

/// Reads the files.
pub(crate) fn warm() {
    let _ = &*SERVERS;
}

/// True if the parameter is known, and each version of PostgreSQL that has it can reload it.
pub fn is_reloadable(name: &str) -> bool {
    let mut known = SERVERS.iter().filter_map(|server| server.parameter(name)).peekable();
    known.peek().is_some() && known.all(|parameter| !parameter.needs_restart)
}

/// True if a parameter was added to a major version only after this minor version.
pub fn is_later(name: &str, major: u32, minor: u32) -> bool {
    Server::of(Some(major)).first_minor(name) > Some(minor)
}

/// A server of one major version.
pub(crate) struct Server {
    /// The major version.
    pub major: u32,
    parameters: HashMap<&'static str, Parameter>,
    libraries: Vec<&'static str>,
}

impl Server {
    /// The server of a major version. That of the default image if the version is unknown, and the newest one if it is
    /// not supported.
    pub fn of(major: Option<u32>) -> &'static Self {
        let [.., newest] = &*SERVERS;
        SERVERS.iter().find(|server| server.major == major.unwrap_or(DEFAULT_MAJOR)).unwrap_or(newest)
    }

    fn read(major: u32) -> Self {
        let rows = include_str!("servers.tsv").lines().filter_map(|line| line.rsplit_once('\t'));
        let lines = rows
            .filter(|(_, majors)| majors.split(' ').any(|it| it.parse() == Ok(major)))
            .map(|(line, _)| line);
        let of_extensions =
            include_str!("extensions.tsv").lines().filter(|line| major > 15 || !line.starts_with(NOT_IN_15));
        let libraries = lines.clone().filter_map(|line| Some(line.split_once("\tlibrary\t")?.0)).collect();
        Self {
            major,
            parameters: lines.chain(of_extensions).filter_map(Parameter::read).collect(),
            libraries,
        }
    }

    /// The parameter with this name, in any case.
    pub fn parameter(&self, name: &str) -> Option<&Parameter> {
        self.parameters.get(&*canonical(name)).or_else(|| self.parameters.get(&*name.to_ascii_lowercase()))
    }

    /// The first minor version with a parameter, unless all have it.
    pub fn first_minor(&self, name: &str) -> Option<u32> {
        LATER
            .iter()
            .find(|(later, major, _)| *later == name && *major == self.major)
            .map(|(.., minor)| *minor)
    }

    /// Names of all parameters.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        self.parameters.keys().copied()
    }

    /// True if the parameters of an extension are known.
    pub fn has_extension(&self, extension: &str) -> bool {
        self.names()
            .any(|name| name.split_once('.').is_some_and(|(of, _)| of.eq_ignore_ascii_case(extension)))
    }

    /// True if the official image has this library.
    pub fn has_library(&self, name: &str) -> bool {
        self.libraries.contains(&name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_supported_version_has_parameters() {
        for (major, expected) in [(Some(15), 15), (Some(16), 16), (Some(17), 17), (None, 17), (Some(99), 19)]
        {
            let server = Server::of(major);
            assert_eq!(server.major, expected);
            assert!(server.names().count() > 300 && server.has_library("pg_stat_statements"), "{expected}");
        }
        let removed = |major| Server::of(Some(major)).parameter("old_snapshot_threshold").is_none();
        assert!(!removed(16) && removed(17));
        assert!(Server::of(None).parameter("pg_stat_statements").is_none());
    }
}
