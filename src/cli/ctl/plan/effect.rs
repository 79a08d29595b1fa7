//! The effect of a manifest, from the API server's answer to a dry run. Pure.

use kube::core::Status;
use kube::core::response::StatusCause;
use multigres_crds::kind::Kind;
use multigres_crds::v1alpha1::{
    CHANGES_WAITING, ChangesStatus, MultigresCluster, MultigresClusterStatus, UpgradeStatus, condition,
};
use multigres_webhooks::document::path::FieldPath;
use multigres_webhooks::document::schema::Schema;
use multigres_webhooks::knowledge::impact::Impact;
use multigres_webhooks::knowledge::lookup::Offline;
use multigres_webhooks::report::{self, Cause, Reason, Report, Warning};
use multigres_webhooks::rules::child_protection::edits::{FieldStep, Steps, changed_fields};
use multigres_webhooks::rules::text::count;
use serde_json::{Map, Value};

use crate::build::{self, Environment, Manifest};
use crate::cli::ctl::answer::Answer;
use crate::cli::documents::Document;
use crate::cli::validate::{self, Judgment};
use crate::impact::ImpactCalculator;
use crate::observe::LAST_APPLIED;

/// A manifest, and what would happen if it were applied.
#[derive(Debug)]
pub struct Plan {
    /// Errors and warnings, with their positions in the manifest.
    pub judgment: Judgment,
    /// The change of the object itself.
    pub effect: Effect,
    /// The consequences for pods and volumes.
    pub consequences: Vec<String>,
    /// The cause for which earlier changes or an upgrade wait, and their consequences.
    pub waiting: Option<(String, Vec<String>)>,
}

/// The change of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Nothing would change, because the API server refuses the manifest.
    Refused,
    /// The object would be created.
    Created,
    /// These fields would change, each with its old and its new value.
    Changed(Vec<String>),
    /// Everything would stay the same.
    Unchanged,
}

/// Evaluates the answer to a dry run.
///
/// # Errors
/// If the API server refuses the request without naming a field. The reason is then not the manifest, but for
/// example a missing permission.
pub fn plan(document: &Document, kind: Kind, live: Option<&Value>, answer: Answer) -> anyhow::Result<Plan> {
    let is_unknown = |warning: &String| unknown_field(kind, warning).is_some();
    let (unknown, mut warnings): (Vec<_>, Vec<_>) = answer.warnings.iter().cloned().partition(is_unknown);
    let mut errors: Vec<Cause> = unknown.iter().filter_map(|warning| unknown_field(kind, warning)).collect();
    errors.extend(answer.result.as_ref().err().into_iter().flat_map(|status| causes(status)));
    let stored = if answer.result.is_ok() || errors.is_empty() { Some(answer.object()?) } else { None };
    let accepted = stored.as_ref().filter(|_| errors.is_empty());
    let consequences = match (kind, accepted) {
        (Kind::Cluster, Some(stored)) => consequences(live, stored, &mut warnings),
        _ => Vec::new(),
    };
    let effect = match (live, accepted) {
        (_, None) => Effect::Refused,
        (None, Some(_)) => Effect::Created,
        (Some(live), Some(stored)) => match changes(live, stored) {
            changes if changes.is_empty() => Effect::Unchanged,
            changes => Effect::Changed(changes),
        },
    };
    let own =
        validate::report_of(kind, stored.as_ref().unwrap_or(&document.object), live).unwrap_or_default();
    let warnings = warnings.into_iter().map(|message| Warning { rule: None, field: None, message }).collect();
    let judgment = Judgment::answered(document, Report { errors, warnings }, &own);
    Ok(Plan { judgment, effect, consequences, waiting: live.and_then(waiting) })
}

/// The changes that wait in a live cluster.
fn waiting(live: &Value) -> Option<(String, Vec<String>)> {
    let status: MultigresClusterStatus = serde_json::from_value(live["status"].clone()).ok()?;
    let changes = status.changes.filter(ChangesStatus::are_waiting)?;
    let of_upgrade = status.upgrade.filter(UpgradeStatus::waits).map(|upgrade| upgrade.message);
    let of_others = || Some(condition(&status.conditions, CHANGES_WAITING)?.message.clone());
    Some((of_upgrade.filter(|message| !message.is_empty()).or_else(of_others)?, changes.waiting))
}

/// The fields that the API server objects to.
fn causes(refusal: &Status) -> Vec<Cause> {
    let causes = refusal.details.iter().flat_map(|details| &details.causes);
    let cause = |cause: &StatusCause| Cause {
        reason: Reason::named(&cause.reason).unwrap_or(Reason::Invalid),
        field: cause.field.clone(),
        message: cause.message.clone(),
        rule: None,
    };
    causes.filter(|cause| !cause.field.is_empty()).map(cause).collect()
}

/// Converts a warning about an unknown field into an error. The API server only warns by default, but kubectl makes
/// it refuse such a manifest.
fn unknown_field(kind: Kind, warning: &str) -> Option<Cause> {
    let field = warning.strip_prefix("unknown field \"")?.strip_suffix('"')?;
    Some(Cause::new(Reason::Invalid, field, Schema::of(kind)?.unknown_field(&FieldPath::parse(field))))
}

/// The consequences of a change or a creation. The running operator announces those of a change as warnings, which
/// may be wrapped. They are removed from `warnings` and returned in full. Consequences that the operator does not
/// announce are left out.
fn consequences(live: Option<&Value>, stored: &Value, warnings: &mut Vec<String>) -> Vec<String> {
    let read = |cluster: &Value| serde_json::from_value::<MultigresCluster>(cluster.clone()).ok();
    let Some(new) = read(stored) else { return Vec::new() };
    let Some(live) = live else { return creation(&new) };
    let calculator = ImpactCalculator { environment: Environment::default() };
    let mut consequences = read(live).map_or_default(|old| calculator.assess(&old, &new, &Offline).lines);
    let mut announced = Vec::new();
    consequences.retain(|text| {
        let lines = report::wrap(text);
        let is_announced = lines.iter().all(|line| warnings.contains(line));
        announced.extend(lines.into_iter().filter(|_| is_announced));
        is_announced
    });
    warnings.retain(|warning| !announced.contains(warning));
    consequences
}

/// The pods and volumes of a new cluster.
fn creation(cluster: &MultigresCluster) -> Vec<String> {
    let manifests = build::render(cluster, &Environment::default());
    let pods: i32 = manifests.iter().filter_map(Manifest::replicas).sum();
    let volumes = |manifest: &Manifest| match manifest.replicas() {
        Some(replicas) => replicas * i32::try_from(manifest.claim_templates().len()).unwrap_or(i32::MAX),
        None => i32::from(manifest.claim().is_some()),
    };
    let volumes: i32 = manifests.iter().map(volumes).sum();
    vec![format!("{} and {} are created", count(pods, "pod"), count(volumes, "volume"))]
}

/// The changes to labels, annotations and the spec, each with its old and its new value.
fn changes(live: &Value, stored: &Value) -> Vec<String> {
    let (mut changes, nothing) = (Vec::new(), Value::Object(Map::new()));
    for (name, pointer) in [
        ("metadata.labels", "/metadata/labels"),
        ("metadata.annotations", "/metadata/annotations"),
        ("spec", "/spec"),
    ] {
        let [old, new] = [live, stored].map(|object| object.pointer(pointer).unwrap_or(&nothing));
        let is_written = |steps: &[FieldStep<'_>]| steps.first() != Some(&FieldStep::Field(LAST_APPLIED));
        for steps in changed_fields(old, new).iter().filter(|steps| is_written(steps)) {
            let [old, new] = [old, new].map(|value| shown(follow(value, steps)));
            changes.push(format!("{name}{}: {old} → {new}", Steps(steps)));
        }
    }
    changes
}

fn follow<'v>(value: &'v Value, steps: &[FieldStep<'_>]) -> &'v Value {
    steps.iter().fold(value, |value, step| match step {
        FieldStep::Field(name) => &value[*name],
        FieldStep::Item(index) => &value[*index],
    })
}

fn shown(value: &Value) -> String {
    match value {
        Value::Null => "absent".to_owned(),
        Value::Array(items) => count(i64::try_from(items.len()).unwrap_or(i64::MAX), "item"),
        value => report::display(value),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::documents;

    const MANIFEST: &str = "
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: small, namespace: shop}
spec:
  globalTopoServer: {rootPath: /multigres/global}
  cells: {templates: [{name: a, spec: {multiGateway: {replicas: 3}}}]}
";

    fn document() -> Document {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, MANIFEST).unwrap();
        documents::read(&[file.path().to_owned()]).documents.remove(0)
    }

    /// The answer of an API server that stores the manifest as it is, or refuses it.
    fn planned(live: Option<&Value>, refusal: Option<Status>, warnings: &[&str]) -> anyhow::Result<Plan> {
        let document = document();
        let result = refusal.map_or_else(|| Ok(document.object.clone()), |status| Err(Box::new(status)));
        let warnings = warnings.iter().map(|warning| (*warning).to_owned()).collect();
        plan(&document, Kind::Cluster, live, Answer { result, warnings })
    }

    fn finding_texts(plan: &Plan) -> Vec<String> {
        plan.judgment.findings().map(|finding| format!("{} {}", finding.id, finding.message)).collect()
    }

    #[test]
    fn an_accepted_manifest_is_compared_with_the_live_object() {
        let created = planned(None, None, &["be careful"]).unwrap();
        assert_eq!(created.effect, Effect::Created);
        assert_eq!(finding_texts(&created), ["Notice be careful"]);
        assert_eq!(created.consequences.len(), 1);

        let mut live = document().object;
        assert_eq!(planned(Some(&live), None, &[]).unwrap().effect, Effect::Unchanged);

        live["spec"]["cells"]["templates"][0]["spec"]["multiGateway"]["replicas"] = json!(2);
        live["metadata"]["labels"] = json!({"team": "a"});
        live["metadata"]["annotations"] = json!({LAST_APPLIED: "{}"});
        let changed = planned(Some(&live), None, &["be careful"]).unwrap();
        let fields = [
            "metadata.labels.team: \"a\" → absent",
            "spec.cells.templates[0].spec.multiGateway.replicas: 2 → 3",
        ];
        assert_eq!(changed.effect, Effect::Changed(fields.map(str::to_owned).into()));

        // Only consequences that the running operator announces are shown, and not as warnings too.
        assert!(changed.consequences.is_empty(), "{:?}", changed.consequences);
        let announced = "multigateway a: 2 → 3 pods";
        let changed = planned(Some(&live), None, &["be careful", announced]).unwrap();
        assert_eq!(
            (&changed.consequences[..], finding_texts(&changed)),
            (&[announced.to_owned()][..], vec!["Notice be careful".to_owned()])
        );
    }

    #[test]
    fn a_refusal_lists_the_invalid_fields() {
        let status = json!({"code": 422, "reason": "Invalid", "message": "is invalid", "details": {"causes": [
            {"reason": "FieldValueForbidden", "field": "spec.paused", "message": "no"},
        ]}});
        let refused = planned(None, Some(serde_json::from_value(status).unwrap()), &[]).unwrap();
        assert_eq!(
            (&refused.effect, finding_texts(&refused)),
            (&Effect::Refused, vec!["FieldValueForbidden spec.paused: no".to_owned()])
        );

        let unknown = planned(None, None, &["unknown field \"spec.unheardOf\""]).unwrap();
        let expected = vec!["FieldValueInvalid spec.unheardOf: unknown field".to_owned()];
        assert_eq!((&unknown.effect, finding_texts(&unknown)), (&Effect::Refused, expected));

        let forbidden = Status::failure("users cannot patch", "Forbidden").with_code(403);
        let error = planned(None, Some(forbidden), &[]).unwrap_err();
        assert_eq!(error.to_string(), "users cannot patch");
    }
}
