//! The objects of an installation of the operator, except the CRDs.
//!
//! `multigres-operator manifests` prints them, for the same values as the Helm chart. The chart's permissions, webhooks
//! and policies are generated from this code ([`chart`]), and tests compare all objects of both for each value.

mod alerts;
mod cert_manager;
pub mod chart;
mod dashboards;
mod kustomize;
mod monitoring;
mod protection;
mod rbac;
mod values;
mod webhooks;
mod workload;

use std::fs;
use std::io::Write;

use multigres_crds::{defaults, labels};
use serde_json::{Value, json};

use values::{Texts, Values, or};
pub use workload::OPS_PORT;

/// Default name of the objects of the installation. The Service, the webhook configurations and the policies always have it.
pub const NAME: &str = labels::OPERATOR;
/// Port of the Service that API servers call.
const SERVICE_PORT: i32 = 443;
/// Default namespace of the operator.
pub const NAMESPACE: &str = defaults::OPERATOR_NAMESPACE;
/// The image of this version. It is not in a registry yet; `make image` builds it.
pub const IMAGE: &str = concat!("multigres-operator:", env!("CARGO_PKG_VERSION"));

/// Address of the documentation.
pub const MANUAL: &str = concat!(env!("CARGO_PKG_REPOSITORY"), "/blob/main/docs/");

/// Arguments of the installation.
#[derive(Clone, Debug, clap::Args)]
pub struct ManifestsArgs {
    /// Namespace of the operator
    #[arg(long, default_value = NAMESPACE)]
    pub namespace: String,
    /// File with values of the Helm chart; repeat for more. The other options take precedence. The value crds.create
    /// has no effect, because `multigres-operator crds` prints the CustomResourceDefinitions
    #[arg(long, short = 'f', value_name = "FILE", value_parser = read_values)]
    pub values: Vec<Value>,
    /// Image of the operator. Default: multigres-operator with the tag of this version
    #[arg(long)]
    pub image: Option<String>,
    /// Pods of the operator; all of them answer admission, one reconciles. Default: 2
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    pub replicas: Option<u16>,
    /// Address at which API servers reach the webhooks of an operator outside of the cluster (https://HOST:PORT)
    #[arg(long, value_name = "URL", value_parser = https_url)]
    pub webhook_url: Option<String>,
    /// User as which the operator connects, instead of its ServiceAccount
    #[arg(long, value_name = "NAME")]
    pub user: Option<String>,
    /// Namespace with clusters; repeat for more. Default: all namespaces. The operator gets permissions only in
    /// these namespaces, and manifests are checked only there
    #[arg(long = "watch-namespace", value_name = "NAMESPACE")]
    pub watch_namespaces: Vec<String>,
    /// Secret with the webhooks' certificate, which another program such as cert-manager writes
    #[arg(long, value_name = "NAME")]
    pub certificate_secret: Option<String>,
    /// Further arguments of the operator, such as `--log-format=json`. `multigres-operator run --help` lists them
    #[arg(last = true, value_name = "ARGUMENT", conflicts_with = "webhook_url")]
    pub arguments: Vec<String>,
}

impl Default for ManifestsArgs {
    fn default() -> Self {
        Self {
            namespace: NAMESPACE.to_owned(),
            values: Vec::new(),
            image: None,
            replicas: None,
            webhook_url: None,
            user: None,
            watch_namespaces: Vec::new(),
            certificate_secret: None,
            arguments: Vec::new(),
        }
    }
}

impl ManifestsArgs {
    /// Writes the manifests as YAML.
    pub fn run(&self, out: &mut impl Write) -> anyhow::Result<()> {
        Ok(crate::yaml::write(&manifests(self)?, out)?)
    }

    /// The values of the files, changed by the other options.
    fn merged_values(&self) -> anyhow::Result<Values> {
        let mut values = Values::merged(&self.values)?;
        values.replicas = self.replicas.unwrap_or(values.replicas);
        if !self.watch_namespaces.is_empty() {
            values.watch_namespaces.clone_from(&self.watch_namespaces);
        }
        if let Some(secret) = &self.certificate_secret {
            values.webhook.certificate_secret.clone_from(secret);
            values.webhook.cert_manager.enabled = false;
        }
        values.extra_args.extend(self.arguments.iter().cloned());
        Ok(values)
    }
}

fn read_values(path: &str) -> std::io::Result<Value> {
    crate::yaml::read(&fs::read_to_string(path)?)
}

fn https_url(url: &str) -> Result<String, &'static str> {
    let host = url.strip_prefix("https://").ok_or("API servers call webhooks over https:// only")?;
    if host.trim_end_matches('/').is_empty() || host.contains(['?', '#', '@']) {
        return Err("expected https://HOST:PORT");
    }
    Ok(url.to_owned())
}

/// Name of a ServiceAccount as a user of the API server.
pub fn service_account_user(namespace: &str, name: &str) -> String {
    format!("system:serviceaccount:{namespace}:{name}")
}

/// DNS names of the Service, for which the serving certificate is issued. API servers use the first one.
pub fn service_names(namespace: &str) -> [String; 3] {
    [format!("{NAME}.{namespace}.svc"), format!("{NAME}.{namespace}"), NAME.to_owned()]
}

/// All objects, in the order in which they can be applied.
///
/// # Errors
/// If the values are invalid.
pub fn manifests(args: &ManifestsArgs) -> anyhow::Result<Vec<Value>> {
    let installation = Installation::new(args)?;
    let mut objects = vec![namespace(&args.namespace)];
    objects.extend(rbac::objects(&installation));
    if installation.has_pods() {
        objects.extend(cert_manager::objects(&installation));
        objects.extend(workload::objects(&installation));
    }
    objects.extend(webhooks::configurations(&installation));
    objects.extend(protection::objects(&installation));
    objects.extend(monitoring::objects(&installation)?);
    Ok(objects)
}

/// Settings of the manifests.
struct Installation {
    namespace: String,
    values: Values,
    image: String,
    /// User as which the operator connects, instead of its ServiceAccount.
    user: Option<String>,
    /// Address of an operator that runs outside of the Kubernetes cluster.
    webhook_url: Option<String>,
}

impl Installation {
    fn new(args: &ManifestsArgs) -> anyhow::Result<Self> {
        let values = args.merged_values()?;
        let installation = Self {
            namespace: args.namespace.clone(),
            image: args.image.clone().unwrap_or_else(|| values.image.reference()),
            user: args.user.clone(),
            webhook_url: args.webhook_url.clone(),
            values,
        };
        if let Some(flag) = workload::repeated_flag(&installation) {
            anyhow::bail!("another value sets {flag} too; remove it from extraArgs");
        }
        Ok(installation)
    }

    /// True if the operator runs inside the Kubernetes cluster.
    fn has_pods(&self) -> bool {
        self.webhook_url.is_none()
    }

    /// Name of the objects that no program looks up by name.
    fn name(&self) -> &str {
        or(&self.values.fullname_override, or(&self.values.name_override, NAME))
    }

    fn service_account(&self) -> &str {
        or(&self.values.service_account.name, NAME)
    }

    fn service_account_user(&self) -> String {
        service_account_user(&self.namespace, self.service_account())
    }

    /// The user as which the operator connects.
    fn operator_user(&self) -> String {
        self.user.clone().unwrap_or_else(|| self.service_account_user())
    }

    /// Secret with the webhooks' certificate, if another program writes it.
    fn certificate_secret(&self) -> Option<String> {
        let webhook = &self.values.webhook;
        if webhook.cert_manager.enabled {
            return Some(cert_manager::certificate_name(self));
        }
        Some(webhook.certificate_secret.clone()).filter(|name| !name.is_empty())
    }

    /// Labels of every object.
    fn labels(&self) -> Texts {
        self.labels_with(&Texts::new())
    }

    /// Labels of every object and further ones, which take precedence over `commonLabels`.
    fn labels_with(&self, further: &Texts) -> Texts {
        self.values.common_labels.clone().into_iter().chain(further.clone()).chain(selector()).collect()
    }

    /// Metadata of an object in the operator's namespace.
    fn metadata(&self, name: &str) -> Value {
        self.labeled_metadata(name, &Texts::new())
    }

    /// Metadata of an object in the operator's namespace, with further labels.
    fn labeled_metadata(&self, name: &str, further: &Texts) -> Value {
        json!({ "name": name, "namespace": self.namespace, "labels": self.labels_with(further) })
    }
}

/// Labels that select the operator's pods.
fn selector() -> Texts {
    [(labels::APP_NAME.to_owned(), NAME.to_owned())].into()
}

/// Removes the fields of an object that are null, false or empty, as the chart does. Nested objects are not changed.
fn without_empty(mut object: Value) -> Value {
    let empty = [Value::Null, json!(false), json!(""), json!([]), json!({})];
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, value| !empty.contains(value));
    }
    object
}

fn namespace(name: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Namespace",
        "metadata": {
            "name": name,
            "labels": { "app.kubernetes.io/name": NAME, "pod-security.kubernetes.io/enforce": "restricted" },
        },
    })
}

#[cfg(test)]
mod tests;
