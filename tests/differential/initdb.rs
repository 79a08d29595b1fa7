//! Encodings, locales and extensions, against the initdb and the server of each major version.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use multigres_crds::v1alpha1::MultigresCluster;
use multigres_operator::build::{self, CHECK_INITDB, Environment};
use multigres_webhooks::document::{self, schema::Strictness};
use multigres_webhooks::judge::{self, Context};
use multigres_webhooks::report::Report;
use rand::seq::IndexedRandom;
use serde_json::{Value, from_value, json};

use super::parameters::{VERSIONS, manifest};
use crate::postgres::Server;

const ENCODINGS: &str = "UTF8 utf-8 unicode UTF16 SQL_ASCII ascii EUC_CN eucJP EUC_JIS_2004 EUC_KR EUC_TW KOI8 KOI8-R KOI8U \
    WIN windows WIN866 Windows-874 windows-1252 cp1252 alt abc tcvn tcvn5712 vscii SJIS BIG5 GBK WIN932";
const LOCALES: &str = "C c POSIX posix C.UTF-8 C.utf8 c.utf8 POSIX.UTF-8 en_US.UTF-8 en_US.UTF8 en-US.UTF-8 en_us.utf8 \
    en_US.utf_8 enUS.utf8 en_US de_DE.ISO-8859-1";
const OF_ICU: &str =
    "de de-DE DE_at und und-u-ks-level2 de@collation=phonebook en_US.UTF-8 fil C POSIX jp cz-CZ german 1";

fn settings() -> Vec<Value> {
    let numbered = [("LATIN", 1..=11), ("ISO-8859-", 1..=16), ("WIN", 1250..=1259)]
        .into_iter()
        .flat_map(|(family, numbers)| numbers.map(move |number| format!("{family}{number}")));
    let mut all: Vec<Value> = OF_ICU.split(' ').map(|name| json!({"icuLocale": name})).collect();
    for name in ENCODINGS.split(' ').map(str::to_owned).chain(numbered) {
        all.push(json!({"encoding": name, "locale": "C"}));
        all.push(json!({"encoding": name, "locale": "C", "icuLocale": "de"}));
    }
    for name in LOCALES.split(' ') {
        all.push(json!({"locale": name}));
        all.push(json!({"encoding": "ISO-8859-1", "locale": "C", "collation": name}));
    }
    all.extend(["unicode", "SQL_ASCII", "LATIN1"].map(|name| json!({"encoding": name})));
    all
}

/// The answer of admission to a field of a database, and the arguments that its pods would try with initdb.
fn admit(server: &Server, field: &str, value: Value) -> (Report, Option<Value>) {
    let mut manifest = manifest(server.version, "shared_preload_libraries", "pg_stat_statements");
    manifest["spec"]["databases"]["templates"][0]["spec"][field] = value;
    document::decode::<MultigresCluster, _>(&manifest, None, Strictness::Offline, |cluster, _| {
        let objects = build::render(&cluster.object, &Environment::default());
        let arguments = objects.iter().find_map(|object| {
            let containers = object.body["spec"]["template"]["spec"]["initContainers"].as_array()?;
            Some(containers.iter().find(|container| container["name"] == CHECK_INITDB)?["args"].clone())
        });
        (judge::cluster(cluster, None, &Context::OFFLINE), arguments)
    })
    .unwrap()
}

/// Compiles the default locale of the official images, and one that they lack.
fn compile_locales(directory: &Path) -> bool {
    [("en_US", "UTF-8", "en_US.utf8"), ("de_DE", "ISO-8859-1", "de_DE.iso88591")].into_iter().all(
        |(place, set, name)| {
            let output =
                Command::new("localedef").args(["-i", place, "-f", set]).arg(directory.join(name)).output();
            output.is_ok_and(|output| output.status.success())
        },
    )
}

fn compare(server: &Server, locales: &Path, settings: &Value) -> Result<String, String> {
    let (report, arguments) = admit(server, "initdb", settings.clone());
    let arguments: Vec<String> = from_value(arguments.unwrap()).unwrap();
    let output = server
        .command("initdb")
        .args(arguments)
        .env("LOCPATH", locales)
        .env("LC_ALL", "en_US.utf8")
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    // initdb looks at the directory, which has the server's data, only after it has accepted the settings.
    let works = said.contains("exists but is not empty");
    let is_warned = report.warnings.iter().any(|warning| warning.rule == Some("W42"));
    let is_unofficial = settings.to_string().contains("de_DE");
    let kind = match (report.errors.first(), works) {
        (Some(_), false) => "refused by both",
        (None, true) if is_warned == is_unofficial => "accepted by both",
        (None, false) if is_warned && !said.contains("encoding") => "unknown locale, with a warning",
        (error, _) => {
            let error = error.map(|error| &error.message);
            return Err(format!(
                "{}: {settings}: {error:?}, warned: {is_warned}, but {said}",
                server.version
            ));
        }
    };
    Ok(kind.to_owned())
}

/// Each server is asked for the extensions of all versions.
async fn compare_extensions(servers: &[Server]) {
    let mut lists = Vec::new();
    for server in servers {
        let (_running, client) = server.start("").await.unwrap();
        let rows = client.query("SELECT name::text FROM pg_available_extensions", &[]).await.unwrap();
        lists.push(rows.iter().map(|row| row.get::<_, String>(0)).collect::<BTreeSet<_>>());
    }
    let all: BTreeSet<String> = lists.iter().flatten().cloned().collect();
    for (server, available) in servers.iter().zip(&lists) {
        let (report, _) = admit(server, "extensions", all.iter().map(|name| json!({"name": name})).collect());
        let warnings = report.warnings.iter().filter(|warning| warning.rule == Some("W47"));
        let named: BTreeSet<String> =
            warnings.map(|warning| warning.message.split('"').nth(3).unwrap().to_owned()).collect();
        assert_eq!(named, &all - available, "{}", server.version);
    }
}

#[tokio::test]
async fn initdb_and_its_extensions_agree_with_admission() {
    let servers = VERSIONS.map(Server::new);
    compare_extensions(&servers).await;
    let locales = tempfile::tempdir().unwrap();
    if !compile_locales(locales.path()) {
        return testbed::report("initdb: not compared, because localedef or the package locales is missing");
    }
    let (mut random, mut results) = (super::random(), Vec::new());
    for settings in settings() {
        // conda-forge builds PostgreSQL 15 and 16 without ICU.
        let able = &servers[if settings["icuLocale"].is_null() { 0 } else { 2 }..];
        results.push(compare(able.choose(&mut random).unwrap(), locales.path(), &settings));
    }
    super::conclude(
        "initdb",
        results,
        &["accepted by both", "refused by both", "unknown locale, with a warning"],
    );
}
