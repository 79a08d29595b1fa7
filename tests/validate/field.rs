//! Manifests with the habits of other operators, and edits whose effect is easy to miss.

use serde_json::{Value, json};

use super::command::{BINARY, Directory, report};

/// A short manifest with additions to its database and to its spec.
fn manifest(of_database: &Value, of_cluster: &Value) -> Value {
    let mut database = json!({"instances": 3, "storage": "10Gi"});
    json_patch::merge(&mut database, of_database);
    let s3 = json!({"bucket": "store", "region": "us-east-1", "endpoint": "https://s3.example.test", "credentialsSecretRef": {"name": "keys"}});
    let templates = json!([{"name": "app", "spec": database}]);
    let mut spec = json!({"backup": {"s3": s3}, "databases": {"images": {"postgres": "postgres:17.12"}, "templates": templates}});
    json_patch::merge(&mut spec, of_cluster);
    json!({"apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster", "metadata": {"name": "c", "namespace": "n"}, "spec": spec})
}

fn with(of_database: &Value) -> Value {
    manifest(of_database, &json!({}))
}

fn parameters(parameters: &Value) -> Value {
    json!({"postgresql": {"parameters": parameters}})
}

/// All findings, each after its level. `--strict` fails if there is any.
fn said(new: &Value, old: Option<&Value>) -> String {
    let directory = Directory::with(&[("new.yaml", &new.to_string()), ("old.yaml", &json!(old).to_string())]);
    let arguments =
        [&["-f", "new.yaml", "-o", "json"][..], if old.is_some() { &["--old", "old.yaml"] } else { &[] }]
            .concat();
    let mut lines = Vec::new();
    for judgment in report(&directory.validate(&arguments)).as_array().unwrap() {
        for level in ["errors", "warnings"] {
            lines.extend(
                judgment[level]
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(|it| format!("{level}: {}", it["message"].as_str().unwrap())),
            );
        }
    }
    let strict = directory.validate(&[&arguments[..], &["--strict"]].concat());
    assert_eq!(strict.code, Some(i32::from(!lines.is_empty())));
    lines.join("\n")
}

/// Each text begins with its level, and may have `…` for any text. An empty one stands for no finding.
fn expect(found: &str, expected: &str) {
    let fits = |line: &str| {
        expected.split('…').try_fold(line, |rest, part| Some(rest.split_once(part)?.1)).is_some()
    };
    assert!(
        if expected.is_empty() { found.is_empty() } else { found.lines().any(fits) },
        "{expected:?} is not in:\n{found}"
    );
}

fn rendered(cluster: &Value) -> String {
    let result = Directory::with(&[]).run(BINARY, &["render", "-f", "-"], &cluster.to_string());
    assert_eq!(result.code, Some(0), "{result:?}");
    result.out
}

#[test]
fn a_new_database_is_told_what_will_not_work() {
    let standard = |mut database: Value| {
        database["images"] =
            json!({"postgres": "example.test/cloudnative-pg/postgresql:17.12-standard-trixie"});
        database
    };
    let apart = |labels: Value| {
        let terms =
            json!([{"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": labels}}]);
        json!({"placement": {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}}})
    };
    let pages = |memory: &str, pages: &str, written: Value| json!({"resources": {"limits": {"memory": memory, "hugepages-2Mi": pages}}, "postgresql": {"parameters": written}});
    let image = |name: &str| json!({"images": {"postgres": name}});
    let own = with(&json!({}))["spec"]["backup"].clone();
    for (database, expected) in [
        (json!({}), ""),
        (parameters(&json!({"pg_stat_statements.track": "all", "auto_explain.log_min_duration": "1s"})), ""),
        (parameters(&json!({"pgaudit.log": "all"})), "warnings…pgaudit have no effect"),
        (parameters(&json!({"cron.timezone": "UTC"})), "warnings…pg_cron have no effect"),
        (parameters(&json!({"pg_stat_statement.track": "all"})), "warnings…did you mean"),
        (parameters(&json!({"app.tenant": "a"})), ""),
        (standard(parameters(&json!({"pgaudit.log": "all"}))), ""),
        (
            standard(parameters(&json!({"shared_preload_libraries": "pgaudit, pg_partman_bgw"}))),
            "errors…no library \"pg_partman_bgw\"",
        ),
        (standard(json!({"extensions": [{"name": "vector"}]})), ""),
        (standard(json!({"extensions": [{"name": "postgis"}]})), "warnings…not in the image"),
        (pages("16Gi", "1Gi", json!({"huge_pages": "on"})), ""),
        (pages("16Gi", "1Gi", json!({"huge_pages": "on", "shared_buffers": "1GB"})), "errors…cannot start"),
        (
            pages(
                "16Gi",
                "1Gi",
                json!({"huge_pages": "on", "shared_buffers": "900MB", "max_locks_per_transaction": "2048"}),
            ),
            "errors…cannot start",
        ),
        (pages("16Gi", "16Mi", json!({"huge_pages": "on"})), "errors…cannot start"),
        (pages("16Gi", "1Gi", json!({"shared_buffers": "2GB"})), "warnings…huge pages hold at most"),
        (pages("2Gi", "8Gi", json!({"huge_pages": "on", "shared_buffers": "6GB"})), ""),
        (apart(json!({"multigres.com/cluster": "c"})), "warnings…also selects etcd"),
        (apart(json!({"multigres.com/database": "app"})), "warnings…also selects"),
        (apart(json!({"multigres.com/component": "postgres"})), "warnings…selects no pod"),
        (apart(json!({"cnpg.io/cluster": "c"})), "warnings…selects no pod"),
        (apart(json!({"multigres.com/cluster": "c", "multigres.com/component": "multipooler"})), ""),
        (apart(json!({"app": "kafka"})), ""),
        (json!({"postgresExporter": {"enabled": true}}), "warnings…observability.clients is empty"),
        (json!({"restoreFrom": {"repository": own}}), "errors…backup.ifExists: Restore"),
        (json!({"podLabels": {"sidecar.istio.io/inject": "true"}}), "warnings…service mesh"),
        (image("postgres:17"), "warnings…no fixed version"),
        (image("postgres:17-bookworm"), "warnings…no fixed version"),
        (image("pgvector/pgvector:pg17"), "warnings…no fixed version"),
        (parameters(&json!({"timezone": "US/Pacific"})), "errors…not the current name"),
        (parameters(&json!({"timezone": "Europe/Kiev"})), "errors…not the current name"),
        (parameters(&json!({"timezone": "Asia/Kolkata"})), "errors…whole hours"),
        (parameters(&json!({"idle_session_timeout": "1h"})), "errors…ALTER ROLE"),
        (parameters(&json!({"output_plugin_libraries": "pgoutput, wal2json"})), ""),
        (json!({"storage": {"size": "10Gi"}}), "errors…such as storage: 10Gi"),
        (json!({"imageName": "postgres:17.12"}), "errors…images: {postgres: IMAGE}"),
        (json!({"postgresql": {"work_mem": "8MB"}}), "errors…below parameters"),
        (parameters(&json!({"shared_preload_libraries": ["a", "b"]})), "errors…as one text"),
        (json!({"backup": {"retention": {"days": "30d"}}}), "errors…without a unit"),
    ] {
        expect(&said(&with(&database), None), expected);
    }
}

#[test]
fn the_operator_does_what_is_meant() {
    let preloads = |list: &str| format!("shared_preload_libraries = '{list}'");
    for (database, expected) in [
        (parameters(&json!({"pg_stat_statements.track": "all"})), preloads("pg_stat_statements")),
        (json!({"extensions": [{"name": "pg_stat_statements"}]}), preloads("pg_stat_statements")),
        (
            parameters(&json!({"shared_preload_libraries": "pg_trgm", "auto_explain.log_wal": "on"})),
            preloads("pg_trgm, auto_explain"),
        ),
        (
            parameters(&json!({"shared_preload_libraries": "auto_explain", "auto_explain.log_wal": "on"})),
            preloads("auto_explain"),
        ),
        (
            json!({"resources": {"limits": {"memory": "2Gi", "hugepages-2Mi": "1Gi"}}}),
            "shared_buffers = '925MB'".to_owned(),
        ),
        (
            json!({"resources": {"limits": {"memory": "4Gi", "hugepages-2Mi": "32Mi"}}}),
            "shared_buffers = '1024MB'".to_owned(),
        ),
    ] {
        assert!(rendered(&with(&database)).contains(&expected), "{database}");
    }
    assert!(
        !rendered(&with(&parameters(&json!({"pgaudit.log": "all"})))).contains("shared_preload_libraries")
    );
    let cells = json!({"cells": {"templates": [{"name": "main", "spec": {"multiGateway": {"tls": {"secretRef": {"name": "own"}}}}}]}});
    assert!(!rendered(&manifest(&json!({}), &cells)).contains("LoadBalancer"));
    expect(&said(&manifest(&json!({}), &cells), None), "warnings…set tls of the database");
}

#[test]
fn a_change_is_told_in_the_words_of_the_manifest() {
    let bucket = |s3: Value| manifest(&json!({}), &json!({"backup": {"s3": s3}}));
    let old = with(&json!({}));
    let placed = |field: &str, value: Value| {
        let mut new = old.clone();
        new["metadata"][field] = value;
        new
    };
    for (new, expected, moves) in [
        (
            placed("name", json!("d")),
            "warnings…\"n/c\" is removed, and \"n/d\" starts without its data",
            false,
        ),
        (placed("namespace", json!("m")), "warnings…\"n/c\" is removed, and \"m/c\" starts", false),
        (placed("namespace", Value::Null), "warnings…set --namespace", false),
        (bucket(json!({"region": "garage"})), "warnings: app: 3 pods restart…(backup.s3.region)", false),
        (bucket(json!({"endpoint": "http://s3.example.test"})), "warnings: app…(backup.s3.endpoint)", false),
        (bucket(json!({"endpoint": "https://other.example.test"})), "warnings…stay if", true),
        (
            bucket(
                json!({"endpoint": "https://other.example.test", "encryptionKeySecretRef": {"name": "a", "key": "b"}}),
            ),
            "errors…encryption of existing backups",
            true,
        ),
        (bucket(json!({"keyPrefix": "other"})), "warnings…must have none of them yet", true),
        (bucket(json!({"credentialsSecretRef": null})), "warnings…no credentials", false),
        (
            bucket(json!({"credentialsSecretRef": {"name": "other"}})),
            "warnings: app…(credentialsSecretRef)",
            false,
        ),
        (
            with(&json!({"passwordSecretRef": {"name": "own", "key": "word"}})),
            "warnings: app…(passwordSecretRef)",
            false,
        ),
        (
            with(&parameters(&json!({"pg_stat_statements.track": "all"}))),
            "warnings: app…restart…shared_preload_libraries",
            false,
        ),
        (with(&json!({"images": {"postgres": "postgres:17"}})), "warnings: Debian trixie → unknown", false),
    ] {
        let found = said(&new, Some(&old));
        expect(&found, expected);
        assert_eq!(found.contains(" move "), moves, "{found}");
    }
}

#[test]
fn a_no_break_space_is_named_in_its_line() {
    let text = serde_saphyr::to_string(&with(&json!({}))).unwrap();
    for (written, saved) in
        [("instances: ", "instances:\u{a0}"), ("storage: ", "storage:\u{a0}"), (" storage", "\u{a0}storage")]
    {
        let result =
            Directory::with(&[("a.yaml", &text.replace(written, saved))]).validate(&["-f", "a.yaml"]);
        let line = text.lines().position(|line| line.contains(written)).unwrap() + 1;
        let all = result.out + &result.err;
        assert!(
            all.contains("U+00A0, a no-break space") && all.contains(&format!("a.yaml:{line}:")),
            "{all}"
        );
    }
}
