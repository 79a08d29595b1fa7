//! Checks the operator's behavior in all other tests: it uses exactly its permissions, and its messages are plain
//! and contain no values of Secrets.
//!
//! Integration and end-to-end tests write audit logs and the operator's logs (`testbed::evidence`). These tests
//! read them, so each tier runs them last.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use k8s_openapi::api::rbac::v1::PolicyRule;
use multigres_operator::install::{ManifestsArgs, manifests};
use multigres_planner::Reason;
use serde_json::Value;
use testbed::audit::{AuditEntry, AuditLog};
use testbed::evidence::logs;

const EVIDENCE: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/evidence");
const NAMESPACE: &str = "multigres-system";
const USER: &str = "system:serviceaccount:multigres-system:multigres-operator";

/// Permissions whose use no audit log shows: verb, group, end of the resource's name, and the reason.
const UNSEEN: [(&str, &str, &str, &str); 2] = [
    (
        "update",
        "multigres.com",
        "/finalizers",
        "checked only where OwnerReferencesPermissionEnforcement is on",
    ),
    ("get", "batch", "jobs", "used only while the cache lacks a new Job"),
];

/// A permission: verb, group and resource, with its subresource if it has one.
type Right = (String, String, String);

/// A rule, and the namespace to which it is limited, if any.
struct Granted {
    rule: PolicyRule,
    namespace: Option<String>,
}

impl Granted {
    fn rights(&self) -> impl Iterator<Item = Right> {
        let list = |list: &Option<Vec<String>>| list.clone().unwrap_or_default();
        let (groups, resources) = (list(&self.rule.api_groups), list(&self.rule.resources));
        let mut rights = BTreeSet::new();
        for verb in &self.rule.verbs {
            for group in &groups {
                rights
                    .extend(resources.iter().map(|resource| (verb.clone(), group.clone(), resource.clone())));
            }
        }
        rights.into_iter()
    }

    fn covers(&self, right: &Right, entry: &AuditEntry) -> bool {
        self.rights().any(|granted| granted == *right)
            && self.namespace.as_ref().is_none_or(|namespace| *namespace == entry.namespace)
            && self.rule.resource_names.as_ref().is_none_or(|names| names.contains(&entry.name))
    }
}

/// The rules of the installation, including those for a provided certificate.
fn granted() -> Vec<Granted> {
    let certificate_secret = Some("webhook-certificate".to_owned());
    let args = ManifestsArgs { certificate_secret, ..ManifestsArgs::default() };
    let mut granted = Vec::new();
    for object in manifests(&args).unwrap() {
        let is_role = object["kind"] == "ClusterRole" || object["kind"] == "Role";
        if is_role && object["metadata"]["name"] == "multigres-operator" {
            let namespace = object["metadata"]["namespace"].as_str().map(str::to_owned);
            let rules: Vec<PolicyRule> = serde_json::from_value(object["rules"].clone()).unwrap();
            granted.extend(rules.into_iter().map(|rule| Granted { rule, namespace: namespace.clone() }));
        }
    }
    granted
}

/// The permissions that a request needs. An apply that creates an object needs two.
fn taken(entry: &AuditEntry) -> Vec<Right> {
    let subresource = if entry.subresource.is_empty() { "" } else { "/" };
    let resource = format!("{}{subresource}{}", entry.resource, entry.subresource);
    let verbs = if (entry.verb.as_str(), entry.code) == ("patch", 201) {
        vec!["patch", "create"]
    } else {
        vec![entry.verb.as_str()]
    };
    verbs.into_iter().map(|verb| (verb.to_owned(), entry.group.clone(), resource.clone())).collect()
}

/// All requests of the operator for resources. Requests of kubectl with its identity do not count.
static REQUESTS: LazyLock<Vec<AuditEntry>> = LazyLock::new(|| {
    let logs = logs(Path::new(EVIDENCE), "audit").unwrap();
    assert!(!logs.is_empty(), "the other tests are to be run before: no audit log is in {EVIDENCE}");
    let mut requests = Vec::new();
    for log in logs {
        let mut entries = AuditLog::new(log).entries().unwrap();
        entries.retain(|entry| {
            entry.user == USER && !entry.resource.is_empty() && !entry.user_agent.starts_with("kubectl")
        });
        requests.extend(entries);
    }
    requests
});

#[test]
#[ignore = "reads what the other tests left: run by make test"]
fn every_used_permission_is_granted() {
    let granted = granted();
    let mut excess = BTreeMap::new();
    for entry in REQUESTS.iter() {
        for right in taken(entry) {
            if !granted.iter().any(|granted| granted.covers(&right, entry)) {
                excess.entry(right).or_insert(entry.clone());
            }
        }
    }
    assert!(excess.is_empty(), "used, but not granted in src/install/rbac.rs: {excess:#?}");
}

#[test]
#[ignore = "reads what all other tests left: run by make test-all"]
fn every_granted_permission_is_used() {
    let used: BTreeSet<Right> = REQUESTS.iter().flat_map(taken).collect();
    let is_unseen = |(verb, group, resource): &Right| {
        UNSEEN.iter().any(|(v, g, ending, _)| verb == v && group == g && resource.ends_with(ending))
    };
    let mut unused: BTreeSet<Right> = granted().iter().flat_map(Granted::rights).collect();
    unused.retain(|right| !used.contains(right) && !is_unseen(right));
    assert!(unused.is_empty(), "granted in src/install/rbac.rs, but not used by any test: {unused:#?}");
}

#[test]
#[ignore = "reads what the other tests left: run by make test"]
fn logs_events_and_conditions_contain_no_debug_forms() {
    let mut wrong = BTreeSet::new();
    for log in logs(Path::new(EVIDENCE), "operator").unwrap() {
        let text = fs::read_to_string(&log).unwrap();
        wrong.extend(text.lines().filter(|line| has_debug_form(line)).map(str::to_owned));
    }
    let mut checked = 0;
    for entry in REQUESTS.iter().filter(|entry| is_for_users(entry)) {
        checked += 1;
        each_text(&entry.request, &mut |text| {
            if has_debug_form(text) {
                wrong.insert(format!("{} {}: {text}", entry.resource, entry.name));
            }
        });
    }
    assert!(checked > 0, "no audit log shows a status or an Event");
    assert!(wrong.is_empty(), "the debug form of a type: {wrong:#?}");
}

#[test]
#[ignore = "reads what the other tests left: run by make test"]
fn every_reason_of_a_stalled_cluster_has_an_alert() {
    let mut stalled = BTreeSet::new();
    for entry in REQUESTS.iter().filter(|entry| entry.resource == "multigresclusters") {
        let conditions = entry.request["status"]["conditions"].as_array().into_iter().flatten();
        let of_stalled = conditions.filter(|one| one["type"] == "Stalled" && one["status"] == "True");
        stalled.extend(of_stalled.filter_map(|one| one["reason"].as_str().map(str::to_owned)));
    }
    assert!(!stalled.is_empty(), "no audit log shows a stalled cluster");
    stalled.retain(|reason| !reason.parse().is_ok_and(Reason::is_lasting));
    assert!(stalled.is_empty(), "add to Reason::is_lasting: {stalled:?}");
}

#[test]
#[ignore = "reads what the other tests left: run by make test"]
fn a_terminating_namespace_causes_no_warning() {
    const TERMINATING: &str = "because it is being terminated";
    let mut warnings = BTreeSet::new();
    for log in logs(Path::new(EVIDENCE), "operator").unwrap() {
        let text = fs::read_to_string(&log).unwrap();
        warnings.extend(text.lines().filter(|line| line.contains("WARN")).map(str::to_owned));
    }
    let events = REQUESTS.iter().filter(|entry| entry.request["type"] == "Warning");
    warnings.extend(events.map(|event| event.request["note"].to_string()));
    warnings.retain(|warning| warning.contains(TERMINATING));
    assert!(warnings.is_empty(), "{warnings:#?}");
}

#[test]
#[ignore = "reads what the other tests left: run by make test"]
fn only_files_that_a_test_has_overwritten_count_as_damaged() {
    let events = REQUESTS.iter().filter(|entry| entry.request["reason"] == "RepositoryDamaged");
    let mut shards: BTreeSet<_> =
        events.filter_map(|event| event.request["regarding"]["name"].as_str()).collect();
    shards.retain(|shard| !["damaged-", "drilled-"].iter().any(|cluster| shard.starts_with(cluster)));
    assert!(shards.is_empty(), "{shards:#?}");
}

/// True for a request with text for users: an Event or a status.
fn is_for_users(entry: &AuditEntry) -> bool {
    !entry.request.is_null() && entry.resource != "secrets"
}

#[test]
#[ignore = "reads what the other tests left: run by make test"]
fn logs_events_and_conditions_contain_no_secret_values() {
    let secrets = REQUESTS.iter().filter(|entry| entry.resource == "secrets");
    let values: BTreeSet<String> = secrets.flat_map(|entry| values_in(&entry.request)).collect();
    assert!(!values.is_empty(), "no audit log shows a Secret");
    let mut shown = BTreeSet::new();
    for log in ["operator", "component"].iter().flat_map(|writer| logs(Path::new(EVIDENCE), writer).unwrap())
    {
        let bytes = fs::read(&log).unwrap();
        let text = String::from_utf8_lossy(&bytes);
        shown.extend(text.lines().filter(|line| has_word_of(line, &values)).map(str::to_owned));
    }
    for entry in REQUESTS.iter().filter(|entry| is_for_users(entry)) {
        each_text(&entry.request, &mut |text| {
            if has_word_of(text, &values) {
                shown.insert(format!("{} {}: {text}", entry.resource, entry.name));
            }
        });
    }
    assert!(shown.is_empty(), "a value of a Secret: {shown:#?}");
}

/// Length of a generated password. Names, and the passwords of tests, are shorter.
const SECRET: usize = 32;

/// The secret parts of all values of a Secret, as plain text and as base64: passwords, also those in URIs, and
/// private keys.
fn values_in(secret: &Value) -> Vec<String> {
    let long = |text: &str| -> Vec<String> {
        words(text).filter(|word| word.len() >= SECRET).map(str::to_owned).collect()
    };
    let encoded = secret["data"].as_object().into_iter().flatten().filter_map(|(_, value)| value.as_str());
    let secrets = encoded.flat_map(|encoded| {
        let plain = BASE64_STANDARD.decode(encoded).unwrap_or_default();
        let plain = long(&String::from_utf8_lossy(&plain));
        // Without a secret part, ignore the encoded form, because it may be long as well.
        if plain.is_empty() { plain } else { [plain, long(encoded)].concat() }
    });
    secrets.collect()
}

/// The parts of a text that consist of letters and digits.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_ascii_alphanumeric())
}

/// True if a text contains one of these words.
fn has_word_of(text: &str, secrets: &BTreeSet<String>) -> bool {
    words(text).any(|word| secrets.contains(word))
}

#[test]
fn passwords_are_found_in_any_encoding() {
    let password = "0123456789abcdefghijABCDEFGHIJzz";
    let secret = |value: &str| serde_json::json!({ "data": { "uri": BASE64_STANDARD.encode(value) } });
    assert_eq!(values_in(&secret("postgresql://postgres:old@host:5432/app")), Vec::<String>::new());
    assert_eq!(values_in(&Value::Null), Vec::<String>::new());
    let words = values_in(&secret(password)).into_iter().collect();
    let of_address = values_in(&secret(&format!("postgres:{password}@host")));
    assert!(of_address.contains(&password.to_owned()), "{of_address:?}");
    for (text, expected) in [
        (format!("uri=\"postgresql://postgres:{password}@host:5432/app\""), true),
        (secret(password).to_string(), true),
        (format!("pod=\"{}\"", &password[1..]), false),
    ] {
        assert_eq!(has_word_of(&text, &words), expected, "{text}");
    }
}

fn each_text(value: &Value, see: &mut impl FnMut(&str)) {
    match value {
        Value::String(text) => see(text),
        Value::Array(items) => items.iter().for_each(|item| each_text(item, see)),
        Value::Object(fields) => fields.values().for_each(|field| each_text(field, see)),
        _ => {}
    }
}

/// Enumerations whose names precede their content in debug forms, and names of the library's errors.
const OF_TYPES: [&str; 8] =
    ["Some(", "Ok(", "Err(", "Error(", "ApiError", "HyperError", "ServiceError", "status: Failure"];

/// True if a text contains the debug form of a type, such as `Some(…)` or `Status { code: … }`.
fn has_debug_form(text: &str) -> bool {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let is_struct = |(at, _): (usize, &str)| {
        let name = text[..at].rsplit(|c| !is_word(c)).next().unwrap_or_default();
        let field = text[at + 3..].split(|c| !is_word(c)).next().unwrap_or_default();
        let after = &text[at + 3 + field.len()..];
        name.starts_with(char::is_uppercase) && !field.is_empty() && after.starts_with(": ")
    };
    OF_TYPES.iter().any(|part| text.contains(part)) || text.match_indices(" { ").any(is_struct)
}

#[test]
fn debug_forms_are_recognized() {
    for (text, expected) in [
        ("ApiError: no: Forbidden (Status { status: Some(Failure), code: 403 })", true),
        ("took a step action=Evict { pod: \"a\", why: \"old\" }", true),
        ("reason=Some(\"x\")", true),
        ("secrets \"a\" is forbidden: User \"b\" cannot get resource", false),
        ("put back fields=\"spec.replicas\"", false),
        ("{\"a\": {\"b\": 1}}, or Text { without a field }", false),
        ("", false),
    ] {
        assert_eq!(has_debug_form(text), expected, "{text}");
    }
}

#[test]
fn permissions_are_limited_to_their_namespace_and_names() {
    let request = |verb: &str, group: &str, resource: &str, namespace: &str, name: &str| -> AuditEntry {
        let reference = serde_json::json!({
            "apiGroup": group, "resource": resource, "namespace": namespace, "name": name,
        });
        let event = serde_json::json!({
            "verb": verb, "user": {}, "objectRef": reference, "responseStatus": { "code": 200 },
            "stageTimestamp": "",
        });
        serde_json::from_value(event).unwrap()
    };
    let webhooks = ("admissionregistration.k8s.io", "mutatingwebhookconfigurations");
    for (entry, expected) in [
        (request("update", "coordination.k8s.io", "leases", NAMESPACE, "multigres-operator"), true),
        (request("update", "coordination.k8s.io", "leases", "default", "multigres-operator"), false),
        (request("patch", webhooks.0, webhooks.1, "", "multigres-operator"), true),
        (request("get", webhooks.0, webhooks.1, "", "another"), false),
        (request("patch", "apps", "deployments", "shop", "a"), true),
        (request("patch", "apps", "daemonsets", "shop", "a"), false),
        (request("deletecollection", "apps", "deployments", "shop", ""), false),
    ] {
        let is_granted = |right: Right| granted().iter().any(|granted| granted.covers(&right, &entry));
        assert_eq!(taken(&entry).into_iter().all(is_granted), expected, "{entry:?}");
    }
    let mut applied = request("patch", "apps", "deployments", "shop", "a");
    assert_eq!(taken(&applied).len(), 1);
    applied.code = 201;
    let verbs: Vec<String> = taken(&applied).into_iter().map(|(verb, ..)| verb).collect();
    assert_eq!(verbs, ["patch", "create"]);
}
