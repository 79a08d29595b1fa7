//! Generates the files of the Helm chart, and the manifests for `kubectl apply`.
//!
//! Permissions and webhooks are defined in Rust, and the chart has the same with Helm's expressions instead of
//! values. The files are committed, so that the chart can be installed from a checkout, and a test compares them.

use std::io;

use kube::ResourceExt;
use multigres_crds::schema::crds;
use serde::Serialize;
use serde_json::{Value, json};

use super::values::{self, DEFAULTS};
use super::{Installation, ManifestsArgs, NAME, alerts, dashboards, manifests, rbac, webhooks};

const RELEASE: &str = "{{ $.Release.Namespace }}";
const CHART: &str = "charts/multigres-operator";
const ACCOUNT: &str = "{{ include \"multigres-operator.serviceAccountName\" $ }}";
const FULL_NAME: &str = "{{ include \"multigres-operator.fullname\" $ }}";
const HEADER: &str = "# Generated; `make generate` writes it anew.\n";
const NAME_LABEL: &str = "    app.kubernetes.io/name: multigres-operator\n";
const ALL_LABELS: &str = "    {{- include \"multigres-operator.labels\" $ | nindent 4 }}\n";

/// A generated file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChartFile {
    /// Path within the repository.
    pub path: String,
    /// Its text.
    pub content: String,
}

/// All generated files.
pub fn files() -> anyhow::Result<Vec<ChartFile>> {
    let installation =
        Installation::new(&ManifestsArgs { namespace: RELEASE.to_owned(), ..ManifestsArgs::default() })?;
    let mut files = vec![
        template("rbac", &rights(&installation)?),
        template("webhooks", &webhooks(&installation)?),
        ChartFile { path: format!("{CHART}/values.schema.json"), content: pretty(&values::schema()?) },
        ChartFile { path: format!("{CHART}/README.md"), content: readme() },
        ChartFile { path: "deploy/install.yaml".to_owned(), content: install()? },
        ChartFile { path: format!("{CHART}/files/alerts.json"), content: pretty(&alerts::rules()?) },
        ChartFile { path: "docs/runbooks.md".to_owned(), content: alerts::runbooks()? },
    ];
    for (name, dashboard) in dashboards::dashboards()? {
        let path = format!("{CHART}/files/dashboards/{name}.json");
        files.push(ChartFile { path, content: pretty(&dashboard) });
    }
    for crd in crds() {
        let path = format!("{CHART}/files/crds/{}.yaml", crd.name_any());
        files.push(ChartFile { path, content: yaml(&[crd])? });
    }
    Ok(files)
}

/// All objects of an installation with default settings, for `kubectl apply`.
fn install() -> anyhow::Result<String> {
    let mut objects: Vec<Value> = crds().into_iter().map(|crd| json!(crd)).collect();
    objects.extend(manifests(&ManifestsArgs::default())?);
    Ok(format!("{HEADER}{}", yaml(&objects)?))
}

/// The permissions, either for all namespaces or for the watched ones.
fn rights(installation: &Installation) -> io::Result<String> {
    let account = yaml(&[rbac::service_account(installation)])?;
    let watched = rbac::namespaced(installation, "{{ . }}");
    let rights = [
        "{{- if .Values.serviceAccount.create }}\n".to_owned(),
        account.replacen(&format!("  name: {NAME}\n"), &format!("  name: {ACCOUNT}\n"), 1),
        "  {{- with .Values.serviceAccount.annotations }}\n  annotations: {{ toJson . }}\n  {{- end }}\n---\n{{- end }}\n".to_owned(),
        "{{- if .Values.watchNamespaces }}\n".to_owned(),
        yaml(&[rbac::cluster_role(installation, false)])?,
        "{{- else }}\n".to_owned(),
        yaml(&[rbac::cluster_role(installation, true)])?,
        "{{- end }}\n---\n".to_owned(),
        with_certificate_secret(&yaml(&rbac::role_and_bindings(installation))?),
        "{{- range .Values.watchNamespaces }}\n---\n".to_owned(),
        yaml(&watched)?,
        "{{- end }}\n{{- if .Values.rbac.aggregateClusterRoles }}\n---\n".to_owned(),
        yaml(&rbac::people(installation))?,
        "{{- end }}\n".to_owned(),
    ];
    Ok(with_chosen_names(&rights.concat()))
}

/// Uses the names that the values choose for the ServiceAccount, and for the roles and their bindings.
fn with_chosen_names(rights: &str) -> String {
    let subject = |name: &str| format!("- kind: ServiceAccount\n  name: {name}\n");
    rights
        .replace(&subject(NAME), &subject(ACCOUNT))
        .replace(&format!("\n  name: {NAME}"), &format!("\n  name: {FULL_NAME}"))
}

/// Adds the name of a provided certificate's Secret after that of the operator's own.
fn with_certificate_secret(rights: &str) -> String {
    let own = format!("  - {}\n", crate::admission::AUTHORITY);
    let provided =
        "  {{- with include \"multigres-operator.certificateSecret\" $ }}\n  - {{ . }}\n  {{- end }}\n";
    rights.replace(&own, &format!("{own}{provided}"))
}

fn webhooks(installation: &Installation) -> io::Result<String> {
    const OPT_OUT: &str = "      values:\n      - disabled\n";
    const TIMEOUT: &str = "  timeoutSeconds: 5\n";
    const FAILURE_POLICY: &str = "  failurePolicy: Fail\n";
    const OWN_LABELS: &str =
        "    app.kubernetes.io/component: admission\n    app.kubernetes.io/name: multigres-operator\n";
    let labels = "    {{- include \"multigres-operator.labelsWith\" (list $ (dict \"app.kubernetes.io/component\" \"admission\")) | nindent 4 }}\n";
    let watched = "    {{- include \"multigres-operator.watched\" $ }}\n";
    Ok(yaml(&webhooks::configurations(installation))?
        .replace(OWN_LABELS, labels)
        .replace(OPT_OUT, &format!("{OPT_OUT}{watched}"))
        .replace(TIMEOUT, "  timeoutSeconds: {{ $.Values.webhook.timeoutSeconds }}\n")
        .replace(FAILURE_POLICY, "  failurePolicy: {{ $.Values.webhook.failurePolicy }}\n"))
}

fn template(name: &str, text: &str) -> ChartFile {
    let text = text
        .replace(NAME_LABEL, ALL_LABELS)
        // The user that the webhooks exempt.
        .replace(&format!(":{NAME}'"), &format!(":{ACCOUNT}'"));
    let content = format!("{HEADER}{text}");
    ChartFile { path: format!("{CHART}/templates/{name}.yaml"), content }
}

/// The README of the chart, with the default values and their comments.
fn readme() -> String {
    format!(
        "# Helm chart of multigres-operator\n\n\
         <!-- Generated by make generate; do not edit. -->\n\n\
         ```sh\n\
         helm install multigres-operator charts/multigres-operator --namespace multigres-system --create-namespace --wait\n\
         helm test multigres-operator --namespace multigres-system\n\
         ```\n\n\
         `helm test` creates a small cluster as a dry run, to check that the API server reaches the operator.\n\n\
         Kubernetes 1.30 or later is required. The image is not in a registry yet: [build and push it](../../docs/install.md) first.\n\
         [UPGRADING.md](../../UPGRADING.md) describes upgrades, also from a chart without `crds.create`.\n\n\
         ## Values\n\n\
         Helm refuses values that are not in this list or have another type.\n\n\
         ```yaml\n{DEFAULTS}```\n"
    )
}

fn pretty(value: &Value) -> String {
    format!("{value:#}\n")
}

fn yaml(objects: &[impl Serialize]) -> io::Result<String> {
    let mut yaml = Vec::new();
    crate::yaml::write(objects, &mut yaml)?;
    String::from_utf8(yaml).map_err(io::Error::other)
}
