//! The connection of a command to an API server, with the user's kubeconfig and a namespace.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{anyhow, bail};
use kube::api::{Api, ListParams};
use kube::core::NamespaceResourceScope;
use kube::{Client, Resource, ResourceExt};
use multigres_crds::kind::ChildKind;
use multigres_crds::v1alpha1::{MultiShard, MultigresCluster};
use multigres_webhooks::report::quote;
use multigres_webhooks::rules::text::advice;

use crate::client::{self, Clients};

/// The API server and the namespace, by kubectl's own options.
#[derive(Clone, Debug, clap::Args)]
pub struct Connection {
    /// Namespace. Default: that of the context
    #[arg(short, long, value_name = "NAME", global = true)]
    namespace: Option<String>,
    /// Context of the kubeconfig. Default: the current one
    #[arg(long, value_name = "NAME", global = true)]
    context: Option<String>,
    /// Kubeconfig. Default: KUBECONFIG, or ~/.kube/config
    #[arg(long, value_name = "FILE", global = true)]
    kubeconfig: Option<PathBuf>,
}

impl Connection {
    /// Reads the options from the words of an unfinished command.
    pub fn of_words(words: &[String]) -> Self {
        let value = |names: &[&str]| {
            let mut pairs = words.windows(2);
            pairs.find(|pair| names.contains(&pair[0].as_str())).map(|pair| pair[1].clone())
        };
        Self {
            namespace: value(&["-n", "--namespace"]),
            context: value(&["--context"]),
            kubeconfig: value(&["--kubeconfig"]).map(PathBuf::from),
        }
    }

    /// The options that the user has given, each after a space.
    fn given(&self) -> String {
        let Self { namespace, context, kubeconfig } = self;
        let kubeconfig = kubeconfig.as_ref().map(|file| file.display().to_string());
        let options = [
            ("namespace", namespace.as_deref()),
            ("context", context.as_deref()),
            ("kubeconfig", kubeconfig.as_deref()),
        ];
        options.into_iter().filter_map(|(name, value)| Some(format!(" --{name} {}", value?))).collect()
    }
}

/// A connection to an API server as the user.
#[derive(Clone)]
pub struct Session {
    /// The namespace of all objects that are named.
    pub namespace: String,
    /// The client for short calls.
    pub client: Client,
    /// The client for watches, and for logs that are followed.
    watches: Client,
    connection: Connection,
    spans_namespaces: bool,
}

impl Session {
    /// Reads the kubeconfig. The API server is not called yet.
    pub async fn open(connection: Connection) -> anyhow::Result<Self> {
        let config = client::read(connection.kubeconfig.as_deref(), connection.context.as_deref()).await?;
        let namespace = connection.namespace.clone().unwrap_or_else(|| config.default_namespace.clone());
        let clients = Clients::new(config, "kubectl multigres")?;
        Ok(Self {
            namespace,
            client: clients.calls()?,
            watches: clients.watches()?,
            connection,
            spans_namespaces: false,
        })
    }

    /// A session whose lists and watches cover all namespaces.
    pub fn in_all_namespaces(&self) -> Self {
        Self { spans_namespaces: true, ..self.clone() }
    }

    /// True for a session from [`Self::in_all_namespaces`].
    pub fn spans_namespaces(&self) -> bool {
        self.spans_namespaces
    }

    /// `kubectl` with the same connection and namespace.
    pub fn kubectl(&self) -> Command {
        let Connection { context, kubeconfig, .. } = &self.connection;
        let mut kubectl = Command::new("kubectl");
        kubectl.args(["--namespace", &self.namespace]);
        kubectl.args(context.iter().flat_map(|context| ["--context", context]));
        if let Some(kubeconfig) = kubeconfig {
            kubectl.arg("--kubeconfig").arg(kubeconfig);
        }
        kubectl
    }

    /// Options for commands that are suggested to the user, so that they use the same namespace and API server.
    pub fn options(&self) -> String {
        self.connection.given()
    }

    /// The shards of the data version of a database that serves.
    pub async fn shards(&self, cluster: &str, database: &str) -> anyhow::Result<Vec<MultiShard>> {
        let shards = self.api::<MultiShard>().list(&ListParams::default()).await.map_err(failed)?;
        let is_of = |shard: &MultiShard| {
            shard.spec.cluster == cluster && shard.spec.database == database && shard.spec.is_published()
        };
        Ok(shards.items.into_iter().filter(is_of).collect())
    }

    /// The spec of a cluster in the form in which it is stored, which may be the short one.
    pub async fn written(
        &self,
        name: &str,
    ) -> anyhow::Result<multigres_crds::v1alpha1::MultigresClusterSpec> {
        let objects = kube::core::Request::new(MultigresCluster::url_path(&(), Some(&self.namespace)));
        let stored = self.send(objects.get(name, &kube::api::GetParams::default())).await?.object()?;
        // Unlike the trait, this function writes nothing out.
        Ok(multigres_crds::v1alpha1::MultigresClusterSpec::deserialize(&stored["spec"])?)
    }

    /// The objects of a kind in the namespace.
    pub fn api<K>(&self) -> Api<K>
    where
        K: Resource<Scope = NamespaceResourceScope>,
        K::DynamicType: Default,
    {
        self.scoped(self.client.clone())
    }

    /// The objects of a kind in the namespace, to be watched.
    pub fn watched<K>(&self) -> Api<K>
    where
        K: Resource<Scope = NamespaceResourceScope>,
        K::DynamicType: Default,
    {
        self.scoped(self.watches.clone())
    }

    fn scoped<K: Resource<Scope = NamespaceResourceScope, DynamicType: Default>>(
        &self,
        client: Client,
    ) -> Api<K> {
        if self.spans_namespaces { Api::all(client) } else { Api::namespaced(client, &self.namespace) }
    }

    /// The cluster with this name. If it does not exist, the error suggests a similar one.
    pub async fn cluster(&self, name: &str) -> anyhow::Result<MultigresCluster> {
        // In a URL, the part after the slash would be a subresource.
        if let Some((cluster, _)) = name.split_once('/') {
            bail!("this command is about a whole cluster; name only {}", quote(cluster));
        }
        if let Some(cluster) = self.api::<MultigresCluster>().get_opt(name).await.map_err(failed)? {
            return Ok(cluster);
        }
        let everywhere = Api::<MultigresCluster>::all(self.client.clone());
        let mut found = everywhere.list_metadata(&ListParams::default()).await;
        if found.is_err() {
            found = self.api::<MultigresCluster>().list_metadata(&ListParams::default()).await;
        }
        // Without permission to list clusters, there is no suggestion.
        let found = found.map_or_default(|found| found.items);
        let existing: Vec<(String, String)> = found
            .iter()
            .map(|cluster| (cluster.namespace().unwrap_or_default(), cluster.name_any()))
            .collect();
        bail!(unknown_cluster(&self.namespace, name, &existing))
    }
}

/// Says that a cluster does not exist, and suggests a similar one. `existing` has namespaces and names.
fn unknown_cluster(namespace: &str, name: &str, existing: &[(String, String)]) -> String {
    let unknown = format!("there is no MultigresCluster {} in namespace {}", quote(name), quote(namespace));
    if let Some((elsewhere, _)) = existing.iter().find(|(_, other)| other == name) {
        return format!("{unknown}; there is one in namespace {}: add -n {elsewhere}", quote(elsewhere));
    }
    let here = existing.iter().filter(|(of, _)| of == namespace).map(|(_, name)| name.as_str());
    match here.clone().next() {
        Some(_) => format!("{unknown}; {}", advice(name, here)),
        None => unknown,
    }
}

/// The error of a failed call. If the user lacks a permission, it names a role that includes it.
pub fn failed(error: kube::Error) -> anyhow::Error {
    match error {
        kube::Error::Api(status) if status.is_forbidden() => anyhow!(with_role(&status.message)),
        error => error.into(),
    }
}

/// Completes the API server's message about a missing permission with one of Kubernetes' roles that includes it.
pub fn with_role(message: &str) -> String {
    let right = message.split_once(" cannot ").map_or_default(|(_, right)| right);
    let is_read = ["get ", "list ", "watch "].iter().any(|verb| right.starts_with(verb));
    let is_of_child = ChildKind::ALL.iter().any(|kind| right.contains(&format!("\"{}\"", kind.plural())));
    // Only the operator may write children.
    if !right.contains(" in the namespace ") || is_of_child && !is_read {
        return message.to_owned();
    }
    let role = if is_read && !right.contains("\"secrets\"") { "view" } else { "edit" };
    format!("{message}: the ClusterRole {role:?} has this right")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggested_commands_repeat_the_connection_options() {
        let words = ["status", "-n", "shop", "--context", "eu"].map(str::to_owned);
        assert_eq!(Connection::of_words(&words).given(), " --namespace shop --context eu");
        assert_eq!(Connection::of_words(&words[..1]).given(), "");
    }

    #[test]
    fn similar_names_are_suggested_for_an_unknown_cluster() {
        let existing = [("shop", "prod"), ("shop", "test"), ("lab", "trial")]
            .map(|(namespace, name)| (namespace.to_owned(), name.to_owned()));
        for (namespace, name, expected) in [
            ("shop", "prd", "; did you mean \"prod\"?"),
            ("shop", "orders", "; there is \"prod\" or \"test\""),
            ("shop", "trial", "; there is one in namespace \"lab\": add -n lab"),
            ("default", "x", ""),
        ] {
            let begin = format!("there is no MultigresCluster \"{name}\" in namespace \"{namespace}\"");
            assert_eq!(unknown_cluster(namespace, name, &existing), begin + expected);
        }
    }

    #[test]
    fn an_error_about_a_missing_permission_names_a_role_that_has_it() {
        let message = |right: &str| format!("x is forbidden: User \"ann\" cannot {right}");
        let of = "resource \"multigresclusters\" in API group \"multigres.com\" in the namespace \"shop\"";
        let of_child = of.replace("multigresclusters", "multishards");
        for (right, role) in [
            (format!("list {of}"), Some("view")),
            (format!("patch {of}"), Some("edit")),
            (format!("list {of_child}"), Some("view")),
            (format!("patch {of_child}"), None),
            ("get resource \"secrets\" in API group \"\" in the namespace \"shop\"".to_owned(), Some("edit")),
            ("list resource \"nodes\" in API group \"\" at the cluster scope".to_owned(), None),
        ] {
            let (told, message) = (with_role(&message(&right)), message(&right));
            let role = role.map(|role| format!(": the ClusterRole \"{role}\" has this right"));
            assert_eq!(told, message + &role.unwrap_or_default());
        }
        assert_eq!(with_role("admission webhook refused it"), "admission webhook refused it");
    }
}
