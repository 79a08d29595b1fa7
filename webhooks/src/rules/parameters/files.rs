//! The rule for libraries and locales that parameters name.

use super::Server;
use super::lists::{libraries, library_name};
use super::written::{OfServer, Written, checks};
use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::rule;
use crate::report::{Reason, quote};

rule!(
    /// PostgreSQL starts only if its image has the libraries and locales that parameters name. Only official images,
    /// those of CloudNativePG and the default one are checked.
    P07 = cluster: files, child: files_of_shard
);
checks!(files, files_of_shard = check_files);

fn check_files(path: &Path<'_>, written: &Written<'_>, report: &mut Reporter<'_>) {
    for OfServer { image, server, .. } in written.servers {
        if let Some((kind, missing)) =
            image.further_libraries().and_then(|further| missing(written, server, further))
        {
            let message = format!(
                "image {} has no {kind} {}; use an image that has it, or remove it",
                quote(image.name),
                quote(&missing)
            );
            return report.error(path, Reason::Invalid, missing, message);
        }
    }
}

/// The first library or locale that a parameter names and an image lacks. One with `further` libraries has all locales.
fn missing(
    Written { name, value, .. }: &Written<'_>,
    server: &Server,
    further: &[&str],
) -> Option<(&'static str, String)> {
    if name.starts_with("lc_") {
        return (further.is_empty() && !has_locale(value)).then(|| ("locale", (*value).to_owned()));
    }
    if !name.ends_with("_preload_libraries") || server.parameter(name)?.problem(value).is_some() {
        return None;
    }
    // Local libraries come from the directory `plugins`, which is empty.
    let is_local = name == "local_preload_libraries";
    let directories = ["$libdir/".to_owned(), format!("/usr/lib/postgresql/{}/lib/", server.major)];
    let is_missing = |file: &String| {
        let name = directories.iter().find_map(|directory| file.strip_prefix(directory)).unwrap_or(file);
        is_local
            || name.contains('/')
            || !(server.has_library(library_name(name)) || further.contains(&library_name(name)))
    };
    let kind = if is_local { "local library" } else { "library" };
    libraries(value)?.into_iter().find(is_missing).map(|file| (kind, file))
}

/// The C library ignores case and punctuation in the name of an encoding.
fn has_locale(name: &str) -> bool {
    match name.split_once('.') {
        Some(("C" | "en_US", encoding)) => super::accepted::is_utf8(encoding),
        _ => matches!(name, "" | "C" | "POSIX"),
    }
}
