//! Parameters, against real servers of each major version.

use multigres_crds::v1alpha1::MultigresCluster;
use multigres_operator::build::{self, Environment};
use multigres_webhooks::document::{self, schema::Strictness};
use multigres_webhooks::judge::{self, Context};
use multigres_webhooks::report::Report;
use serde_json::{Value, json};

use super::values;
use crate::postgres::Server;

pub const VERSIONS: [&str; 4] = ["15.18", "16.14", "17.10", "18.6"];
/// Libraries that come with PostgreSQL and have parameters.
const EXTENSIONS: &str =
    "auth_delay, auto_explain, pg_prewarm, pg_stat_statements, pg_trgm, plpgsql, postgres_fdw";
/// Rules that refuse what PostgreSQL may accept, because Multigres, the pod or the image cannot have it.
const NAMED: [&str; 4] = ["P03", "P05", "P07", "P08"];
/// Options of the official images that the servers of conda-forge are built without.
const NOT_BUILT: [&str; 3] = ["lz4", "zstd", "huge_page_size"];

pub fn manifest(version: &str, name: &str, value: &str) -> Value {
    let mut parameters = json!({name: value});
    if name.contains('.') {
        parameters["shared_preload_libraries"] = EXTENSIONS.into();
    }
    let volume = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "100Gi"}}});
    let postgres = json!({"resources": {"requests": {"memory": "2Gi"}, "limits": {"memory": "2Gi"}}});
    json!({
        "apiVersion": "multigres.com/v1alpha1",
        "kind": "MultigresCluster",
        "metadata": {"name": "a", "namespace": "a"},
        "spec": {
            "globalTopoServer": {"rootPath": "/multigres/a"},
            "cells": {"templates": [{"name": "a", "spec": {}}]},
            // With direct clients, the operator overrides superuser_reserved_connections.
            "databases": {"connection": "Gateway", "templates": [{"name": "a", "spec": {
                "images": {"postgres": format!("postgres:{version}")},
                "postgresql": {"parameters": parameters},
                "pools": [{"cell": "a", "primary": {"replicas": 3, "dataVolumeClaimTemplate": volume, "postgres": postgres}}],
            }}]},
        },
    })
}

/// The answer of admission, and the file that the operator would render.
fn admit(manifest: &Value) -> (Report, String) {
    document::decode::<MultigresCluster, _>(manifest, None, Strictness::Offline, |cluster, _| {
        let objects = build::render(&cluster.object, &Environment::default());
        let file = objects.iter().find_map(|object| object.body["data"]["postgresql.conf"].as_str());
        (judge::cluster(cluster, None, &Context::OFFLINE), file.unwrap().to_owned())
    })
    .unwrap()
}

/// The result of starting a server with a file.
#[derive(Debug)]
enum Outcome {
    /// The parameter has the written value.
    Effective,
    /// A client can log in, but the value has no effect.
    Ignored,
    /// The server does not start, or refuses clients.
    Unusable,
}

async fn outcome(server: &Server, file: &str, name: &str, value: &str) -> (Outcome, String) {
    let (_running, client) = match server.start(file).await {
        Ok(started) => started,
        Err(log) => return (Outcome::Unusable, log),
    };
    // The driver sets the encoding itself, and with -1 or 0, some parameters are computed from others.
    let query = "SELECT FROM pg_file_settings f JOIN pg_settings s ON lower(s.name) = lower(f.name) \
                 WHERE lower(f.name) = lower($1) AND f.setting = $2 \
                 AND (f.error IS NULL AND s.sourcefile = f.sourcefile OR s.name = 'client_encoding' \
                 OR s.name LIKE '%\\_buffers')";
    let is_set = client.query(query, &[&name, &value]).await.is_ok_and(|rows| !rows.is_empty());
    let log = server.log();
    (if is_set && !log.contains("invalid list syntax") { Outcome::Effective } else { Outcome::Ignored }, log)
}

async fn compare(server: &Server, name: &str, value: &str) -> Result<String, String> {
    let (report, file) = admit(&manifest(server.version, name, value));
    if let Some(rule) = report.errors.iter().filter_map(|error| error.rule).find(|rule| NAMED.contains(rule))
    {
        return Ok(format!("refused by {rule}"));
    }
    let is_warned = report.warnings.iter().any(|warning| matches!(warning.rule, Some("P01" | "P02" | "W39")));
    let (outcome, log) = outcome(server, &file, name, value).await;
    let is = |word: &str| word.eq_ignore_ascii_case(name) || word.eq_ignore_ascii_case(value);
    let kind = match (report.errors.first(), outcome) {
        (None, Outcome::Effective) => "accepted, and effective",
        (None, Outcome::Ignored) if is_warned => "accepted with a warning, and ignored",
        (None, Outcome::Unusable) if NOT_BUILT.iter().any(|option| is(option)) => "not built",
        (None, Outcome::Ignored) if is("default_text_search_config") || is("default_tablespace") => {
            "accepted, and names an object yet to be created"
        }
        (Some(_), Outcome::Ignored | Outcome::Unusable) => "refused by both",
        (error, outcome) => {
            let (version, said) = (server.version, log.lines().find(|line| !line.contains(" LOG: ")));
            return Err(format!(
                "{version}: {name} = {value:?}: {:?}, but {outcome:?}: {said:?}",
                error.map(|error| &error.message)
            ));
        }
    };
    Ok(kind.to_owned())
}

#[tokio::test]
async fn postgresql_agrees_with_admission() {
    let servers = VERSIONS.map(Server::new);
    // Each server also gets the parameters of the other versions.
    let mut listed = Vec::new();
    for server in &servers {
        let (_running, client) =
            server.start(&format!("shared_preload_libraries = '{EXTENSIONS}'")).await.unwrap();
        listed.extend(values::listed(&client).await);
    }
    let (mut random, mut results) = (super::random(), Vec::new());
    for server in servers.iter().cycle().take(super::cases()) {
        let (name, value) = values::written(&listed, &mut random);
        results.push(compare(server, &name, &value).await);
    }
    super::conclude("parameters", results, &["accepted, and effective", "refused by both", "refused by P08"]);
}
