//! Checks the manifest of a cluster as both webhooks would, and with the defaults that they would store.

use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::MultigresCluster;
use multigres_webhooks::document::schema::Strictness;
use multigres_webhooks::json;
use multigres_webhooks::knowledge::lookup::{Known, Lookup};
use multigres_webhooks::report::{Cause, Report, Warning};
use multigres_webhooks::rules::is_too_large;
use multigres_webhooks::{defaulting, document, judge};
use serde_json::{Value, json};

use crate::build::Environment;
use crate::clock::time_of_day;
use crate::impact::ImpactCalculator;

/// The rule that demands an approval. It is about the change of the manifest, whatever is stored.
const APPROVAL: &str = "U21";

/// Knows the time, but no other objects.
struct OnlyTime;

impl Lookup for OnlyTime {
    fn is_offline(&self) -> bool {
        true
    }

    fn now(&self) -> Known<Timestamp> {
        Known::Yes(time_of_day())
    }
}

/// The findings about a manifest, which may replace an old manifest or an exported cluster.
pub fn report(new: &Value, old: Option<&Value>) -> Result<Report, Cause> {
    let Some(old) = old else { return judged(new, None) };
    let migrated = json::of(old, defaulting::with_former_values);
    let old = migrated.as_ref().unwrap_or(old);
    // A stored object has got the defaults of a new one, as far as they existed at its creation.
    let is_exported = old["metadata"]["uid"].is_string();
    let stored = defaulted(old, is_exported.then_some(old));
    let mut report = judged(new, Some(&stored))?;
    if !is_exported && !report.errors.is_empty() {
        report = with_doubts(report, new, old, &stored)?;
    }
    if report.errors.is_empty() {
        let manifests = [Some(&new["spec"]), (!is_exported).then_some(&old["spec"])];
        let warnings = document::decode(new, Some(&stored), Strictness::Offline, |new, old| {
            old.map(|old| judge::anew::warnings(new, old, manifests))
        });
        report.warnings.extend(warnings?.into_iter().flatten());
    }
    Ok(report)
}

/// Turns the errors into warnings that rest on defaults of the old manifest. The cluster may have been created from an
/// earlier manifest or by an earlier release, and so may have the very values that the new manifest writes.
fn with_doubts(strict: Report, new: &Value, old: &Value, stored: &Value) -> Result<Report, Cause> {
    let mut hopeful = stored.clone();
    if let Some(spec) = hopeful.get_mut("spec") {
        adopt(spec, &old["spec"], &new["spec"]);
        adopt_images(spec, &old["spec"]["databases"], &new["spec"]["databases"]);
    }
    let mut report = judged(new, Some(&hopeful))?;
    for error in strict.errors {
        if report.errors.iter().any(|other| other.rule == error.rule && other.field == error.field) {
            continue;
        }
        if error.rule == Some(APPROVAL) {
            report.errors.push(error);
        } else {
            let message = format!(
                "{error}. This only assumes the former value, which the old manifest lacks; kubectl multigres plan knows it"
            );
            report.warnings.push(Warning { rule: error.rule, field: Some(error.field), message });
        }
    }
    Ok(report)
}

/// Replaces each default in `stored` by the value that the new manifest writes.
fn adopt(stored: &mut Value, old: &Value, new: &Value) {
    match stored {
        Value::Object(fields) => {
            // These are the same in every cluster that does not write them.
            for (name, field) in
                fields.iter_mut().filter(|(name, _)| !["managed", "rootPath"].contains(&name.as_str()))
            {
                adopt(field, &old[name], &new[name]);
            }
        }
        _ if old.is_null() && !new.is_null() => stored.clone_from(new),
        _ => {}
    }
}

/// Gives each stored database the images that the new manifest writes for it, if it only has the shared defaults.
fn adopt_images(stored: &mut Value, old: &Value, new: &Value) {
    let templates = stored.pointer_mut("/databases/templates").and_then(Value::as_array_mut);
    for database in templates.into_iter().flatten() {
        let written =
            new["templates"].as_array().and_then(|all| all.iter().find(|it| it["name"] == database["name"]));
        for (name, image) in written.and_then(|it| it["spec"]["images"].as_object()).into_iter().flatten() {
            if old["images"][name].is_null() && database["spec"]["images"][name].is_null() {
                json_patch::merge(database, &json!({"spec": {"images": {name: image}}}));
            }
        }
    }
}

fn judged(new: &Value, stored: Option<&Value>) -> Result<Report, Cause> {
    let impact = ImpactCalculator { environment: Environment::default() };
    let cx = judge::Context { lookup: &OnlyTime, impact: Some(&impact) };
    document::decode::<MultigresCluster, _>(
        &defaulted(new, stored),
        stored,
        Strictness::Offline,
        |new, old| {
            if !old.is_some_and(|old| is_too_large(&old.object.spec)) {
                return judge::cluster(new, old, &cx);
            }
            let mut found = judge::cluster(new, None, &cx);
            let message =
                "the old manifest has too many shards (C33), so this one is checked as a new cluster"
                    .to_owned();
            found.warnings.insert(0, Warning { rule: None, field: None, message });
            found
        },
    )
}

/// The cluster after the mutating webhook.
pub fn defaulted(cluster: &Value, old: Option<&Value>) -> Value {
    let old = old.map_or(&Value::Null, |old| &old["spec"]);
    let defaults = json::of(&cluster["spec"], |new| json::of(old, |old| defaulting::cluster(new, old)));
    let mut cluster = cluster.clone();
    // The patch only adds fields, so it always applies. If it does not, the unchanged manifest is checked.
    let _ = json_patch::patch(&mut cluster, &defaults.patch);
    cluster
}

#[cfg(test)]
mod tests;
