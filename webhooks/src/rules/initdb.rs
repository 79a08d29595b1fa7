//! Rules for the encoding, the locale and the extensions of a database.

mod names;
mod settings;

use multigres_crds::v1alpha1::{Extension, FurtherDatabase, Initdb};

use self::names::{DEFAULT_LOCALE, USUAL_LOCALES, WITHOUT_ICU, plain};
pub(super) use self::settings::Settings;
use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::contents::Contents;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::{Reason, quote};
use crate::rules::corrections::may_correct_database;
use crate::rules::volumes::manages_databases;

rule!(
    /// `initdb` names an encoding of PostgreSQL, and locales that fit it. The name of an extension is a possible name of a file.
    C39 = cluster: well_formed, child: well_formed_in_shard
);

fn well_formed(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        let spec = &database.template.spec;
        check(&path.field("spec"), spec.initdb.as_deref(), &spec.extensions, report);
        Contents::of(database.template).each_further(&path.field("spec"), |path, further| {
            check(path, of_further(further, spec.initdb.as_deref()).as_ref(), &further.extensions, report);
        });
    });
}

fn well_formed_in_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(spec) = cx.new.spec {
        check(&Path::new("spec"), spec.initdb.as_deref(), &spec.extensions, report);
        Contents::of_shard(spec).each_further(&Path::new("spec"), |path, further| {
            check(path, of_further(further, spec.initdb.as_deref()).as_ref(), &further.extensions, report);
        });
    }
}

/// The settings of a further database that has its own, with the locales that it takes from the main one.
fn of_further(further: &FurtherDatabase, main: Option<&Initdb>) -> Option<Initdb> {
    let (own, main) = (further.initdb.as_deref()?.clone(), main.cloned().unwrap_or_default());
    let is_inherited = own.locale.is_none();
    let icu_locale = own.icu_locale.or(main.icu_locale.filter(|_| is_inherited && own.collation.is_none()));
    let collation = own.collation.or(main.collation.filter(|_| is_inherited));
    Some(Initdb { encoding: own.encoding, locale: own.locale.or(main.locale), collation, icu_locale })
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
    let written = encoding.as_deref().unwrap_or("UTF8");
    let locales = [locale.as_deref().unwrap_or(DEFAULT_LOCALE), collation.as_deref().unwrap_or("C")];
    if let Some(problem) = problem_with_encoding(written, locales, icu_locale.is_some()) {
        report.error(
            &path.field("encoding"),
            Reason::Invalid,
            written,
            format!("{} {problem}", quote(written)),
        );
    }
}

fn problem_with_encoding(written: &str, locales: [&str; 2], uses_icu: bool) -> Option<String> {
    // pgctld splits the arguments at white space.
    let Some(encoding) = names::encoding(written).filter(|_| !written.contains(char::is_whitespace)) else {
        // A name that is only similar would be that of another alphabet.
        let example = quote(names::character_set(written).unwrap_or("UTF8"));
        return Some(format!("is not an encoding of a database; use for example {example}"));
    };
    if uses_icu && WITHOUT_ICU.contains(&encoding) {
        return Some("does not work with ICU; use \"UTF8\", or remove icuLocale".to_owned());
    }
    let mut needed = locales.into_iter().filter_map(names::encoding_of);
    let other = needed.find(|other| ![*other, "SQL_ASCII"].contains(&encoding))?.replace("UTF8", "UTF-8");
    Some(format!("does not fit a locale for {other}; set locale to \"C\", or to one with this encoding"))
}

rule!(
    /// `initdb` cannot change once the database may have data, since it is read only when the data is created. Its defaults may be written out.
    U22 = cluster: stays
);

fn stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = cx.old.as_ref().filter(|old| manages_databases(old) && manages_databases(&cx.new)) else {
        return;
    };
    cx.new.each_kept_database(old, |path, database, before| {
        let (name, spec, former) = (&database.template.name, &database.template.spec, &before.template.spec);
        let mut compare = |path: &Path<'_>, was: Option<&Initdb>, is: Option<&Initdb>, advice: &str| {
            let settings = |initdb: Option<&Initdb>| Settings::of(initdb, old.spec(), former);
            if was != is
                && settings(was) != settings(is)
                && old.knows(path)
                && !may_correct_database(cx, name)
            {
                let message = format!("cannot be changed once there is data; set it back, or {advice}");
                report.error(path, Reason::Forbidden, name, message);
            }
        };
        let (path, main) = (path.field("spec"), former.initdb.as_deref());
        compare(
            &path.field("initdb"),
            main,
            spec.initdb.as_deref(),
            "import the data into a new database (importFrom)",
        );
        Contents::of(database.template).each_further(&path, |path, further| {
            if let Some(was) = former.further_databases.iter().find(|was| was.name == further.name) {
                let [was, is] = [was, further].map(|it| of_further(it, main).or(main.cloned()));
                compare(
                    &path.field("initdb"),
                    was.as_ref(),
                    is.as_ref(),
                    "copy the data into a database with another name",
                );
            }
        });
    });
}

rule!(
    /// The official images of PostgreSQL have only the locales `C`, `C.UTF-8` and `en_US.UTF-8`. A locale of ICU begins with a language.
    W42 = cluster: unusual_locales
);

fn unusual_locales(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|_, database| {
        let spec = &database.template.spec;
        for initdb in spec
            .initdb
            .iter()
            .chain(spec.further_databases.iter().filter_map(|further| further.initdb.as_ref()))
        {
            let is_usual = |name: &str| USUAL_LOCALES.map(names::locale).contains(&names::locale(name));
            if let Some(name) = initdb.locale.iter().chain(&initdb.collation).find(|name| !is_usual(name)) {
                let advice =
                    match USUAL_LOCALES.into_iter().find(|usual| plain(usual).starts_with(&plain(name))) {
                        Some(meant) => format!("did you mean {}?", quote(meant)),
                        None => "use an image that has it, or initdb.icuLocale".to_owned(),
                    };
                report.warn(format!("official images lack locale {}; {advice}", quote(name)));
            }
            if let Some(name) = initdb.icu_locale.as_ref().filter(|name| !names::has_language(name)) {
                report.warn(format!(
                    "icuLocale {} names no language of ICU; use for example \"de-DE\"",
                    quote(name)
                ));
            }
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
                (initdb(json!({"encoding": "unicode"})), &[]),
                (initdb(json!({"encoding": "ISO-8859-1", "locale": "de_DE.iso88591"})), &[]),
                (initdb(json!({"locale": "ru_RU.CP1251"})), encoding),
                (initdb(json!({"encoding": "SQL_ASCII"})), &[]),
                (initdb(json!({"encoding": "SQL_ASCII", "icuLocale": "de"})), encoding),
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
                (initdb(json!({"locale": "c"})), &["official images lack locale \"c\"; did you mean \"C\"?"]),
                (
                    initdb(json!({"locale": "en-US.UTF-8"})),
                    &["official images lack locale \"en-US.UTF-8\"; did you mean \"en_US.UTF-8\"?"],
                ),
                (
                    initdb(json!({"icuLocale": "jp"})),
                    &["icuLocale \"jp\" names no language of ICU; use for example \"de-DE\""],
                ),
            ],
        );
    }

    #[test]
    fn a_hint_never_names_another_alphabet() {
        for (written, hint) in [("ISO_8859_11", "\"UTF8\""), ("cp1252", "\"WIN1252\"")] {
            assert!(
                super::problem_with_encoding(written, ["C"; 2], false).unwrap().ends_with(hint),
                "{written}"
            );
        }
    }

    #[test]
    fn defaults_may_be_written_out() {
        let refused: &[&str] = &[&format!("Forbidden {PATH}.initdb")];
        let own_image = vec![edit(SHORT, "/spec/images", json!({"postgres": "example.com/ours:1"}))];
        let locale = |name: &str| initdb(json!({"locale": name}));
        update(
            "U22",
            &[
                (locale("C"), initdb(json!({"locale": "C", "collation": "POSIX", "encoding": "utf-8"})), &[]),
                (locale("C"), initdb(json!({"locale": "C", "encoding": "LATIN1"})), refused),
                (vec![], locale("en_US.utf8"), &[]),
                (vec![], locale("en-US.utf8"), refused),
                (own_image, locale("en_US.utf8"), refused),
                (vec![], initdb(json!({"icuLocale": "en-US"})), refused),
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
