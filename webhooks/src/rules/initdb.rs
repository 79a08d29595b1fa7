//! Rules for the encoding, the locale and the extensions of a database.

use multigres_crds::v1alpha1::{Extension, Initdb};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, quote};
use crate::rules::corrections::may_correct_database;
use crate::rules::text::advice;
use crate::rules::volumes::manages_databases;

/// The encodings in which PostgreSQL can store text.
const ENCODINGS: &str = "UTF8 SQL_ASCII EUC_CN EUC_JP EUC_JIS_2004 EUC_KR EUC_TW ISO_8859_5 ISO_8859_6 ISO_8859_7 ISO_8859_8 \
    KOI8R KOI8U LATIN1 LATIN2 LATIN3 LATIN4 LATIN5 LATIN6 LATIN7 LATIN8 LATIN9 LATIN10 WIN866 WIN874 WIN1250 WIN1251 \
    WIN1252 WIN1253 WIN1254 WIN1255 WIN1256 WIN1257 WIN1258";
/// The locales of the official images of PostgreSQL, as [`plain`] writes them.
const USUAL_LOCALES: [&str; 4] = ["c", "posix", "cutf8", "enusutf8"];

/// A name without the differences that PostgreSQL and the C library ignore.
fn plain(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

rule!(
    /// `initdb` names an encoding of PostgreSQL, and locales that fit it. The name of an extension is a possible name of a file.
    C39 = cluster: well_formed, child: well_formed_in_shard
);

fn well_formed(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        let spec = &database.template.spec;
        check(&path.field("spec"), spec.initdb.as_deref(), &spec.extensions, report);
    });
}

fn well_formed_in_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(spec) = cx.new.spec {
        check(&Path::new("spec"), spec.initdb.as_deref(), &spec.extensions, report);
    }
}

fn check(spec: &Path<'_>, initdb: Option<&Initdb>, extensions: &[Extension], report: &mut Reporter<'_>) {
    for (index, Extension { name, .. }) in extensions.iter().enumerate() {
        if name.contains("--") || name.contains(|c: char| c == '/' || c.is_control() || c.is_whitespace()) {
            let message =
                format!("{} is not a name of an extension; use one of pg_available_extensions", quote(name));
            report.error(
                &spec.field("extensions").item(index, name).field("name"),
                Reason::Invalid,
                name,
                message,
            );
        }
    }
    let Some(Initdb { encoding, locale, collation, icu_locale }) = initdb else { return };
    let path = spec.field("initdb");
    for (field, name) in [("locale", locale), ("collation", collation), ("icuLocale", icu_locale)] {
        let is_part = |c: char| c.is_ascii_alphanumeric() || "_.@-=;".contains(c);
        if let Some(name) = name.as_ref().filter(|name| !name.chars().all(is_part)) {
            let message = format!(
                "{} is not a name of a locale; use for example \"C\" or \"en_US.UTF-8\"",
                quote(name)
            );
            report.error(&path.field(field), Reason::Invalid, name, message);
        }
    }
    let Some(encoding) = encoding else { return };
    let is_utf8 = |locale: &String| plain(locale).ends_with("utf8");
    let message = if encoding.contains(char::is_whitespace)
        || !ENCODINGS.split(' ').any(|known| plain(known) == plain(encoding))
    {
        format!(
            "{} is not an encoding of a database; {}",
            quote(encoding),
            advice(encoding, ENCODINGS.split(' '))
        )
    } else if !["utf8", "sqlascii"].contains(&plain(encoding).as_str())
        && (locale.as_ref().is_none_or(is_utf8) || collation.as_ref().is_some_and(is_utf8))
    {
        format!(
            "{} does not fit a locale for UTF-8; set locale to \"C\", or to one with this encoding",
            quote(encoding)
        )
    } else {
        return;
    };
    report.error(&path.field("encoding"), Reason::Invalid, encoding, message);
}

rule!(
    /// `initdb` cannot change once the database may have data, since it is read only when the data is created.
    U22 = cluster: stays
);

fn stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = cx.old.as_ref().filter(|old| manages_databases(old) && manages_databases(&cx.new)) else {
        return;
    };
    cx.new.each_kept_database(old, |path, database, before| {
        let (name, path) = (&database.template.name, path.field("spec.initdb"));
        if database.template.spec.initdb != before.template.spec.initdb && old.knows(&path) && !may_correct_database(cx, name) {
            let message = "cannot be changed once there is data; set it back, or import the data into a new database (importFrom)";
            report.error(&path, Reason::Forbidden, name, message);
        }
    });
}

rule!(
    /// The official images of PostgreSQL have only the locales `C`, `C.UTF-8` and `en_US.UTF-8`.
    W42 = cluster: unusual_locales
);

fn unusual_locales(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|_, database| {
        let Some(Initdb { locale, collation, .. }) = database.template.spec.initdb.as_deref() else { return };
        if let Some(name) = [locale, collation]
            .into_iter()
            .flatten()
            .find(|name| !USUAL_LOCALES.contains(&plain(name).as_str()))
        {
            report.warn(format!(
                "official images lack locale {}; use an image that has it, or initdb.icuLocale",
                quote(name)
            ));
        }
    });
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, update};
    use crate::testing::{Edit, SHORT, edit};

    const PATH: &str = "spec.databases.templates[0].spec";

    fn initdb(settings: Value) -> Vec<Edit> {
        vec![edit(SHORT, "/spec/initdb", settings)]
    }

    #[test]
    fn encoding_and_locale_must_fit() {
        let encoding: &[&str] = &[&format!("Invalid {PATH}.initdb.encoding")];
        let extension = |name: &str| vec![edit(SHORT, "/spec/extensions", json!([{"name": name}]))];
        create(
            "C39",
            &[
                (initdb(json!({"encoding": "utf-8", "icuLocale": "de-DE"})), &[]),
                (initdb(json!({"encoding": "LATIN1", "locale": "C"})), &[]),
                (initdb(json!({"encoding": "LATIN1"})), encoding),
                (initdb(json!({"encoding": "LATIN1", "locale": "C", "collation": "C.UTF-8"})), encoding),
                (initdb(json!({"encoding": "SJIS", "locale": "C"})), encoding),
                (initdb(json!({"encoding": "UTF 8"})), encoding),
                (initdb(json!({"locale": "C --auth=trust"})), &[&format!("Invalid {PATH}.initdb.locale")]),
                (extension("uuid-ossp"), &[]),
                (extension("../a"), &[&format!("Invalid {PATH}.extensions[0].name")]),
            ],
        );
        let warning =
            "official images lack locale \"de_DE.UTF-8\"; use an image that has it, or initdb.icuLocale";
        create(
            "W42",
            &[
                (initdb(json!({"locale": "en_US.utf8"})), &[]),
                (initdb(json!({"collation": "de_DE.UTF-8"})), &[warning]),
            ],
        );
    }

    #[test]
    fn the_locale_changes_only_before_there_is_data() {
        let no_data = vec![edit("", "/status", json!({"databases": {"short": {"initialized": "False"}}}))];
        let changed = || initdb(json!({"locale": "C"}));
        update(
            "U22",
            &[(vec![], changed(), &[&format!("Forbidden {PATH}.initdb")]), (no_data, changed(), &[])],
        );
    }
}
