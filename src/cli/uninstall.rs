//! `uninstall --check`: lists the objects that remain without the operator, and those that could then no longer be
//! deleted.

use std::fmt::Debug;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use kube::api::{Api, ListParams};
use kube::core::{NamespaceResourceScope, PartialObjectMeta};
use kube::{Client, Resource, ResourceExt};
use multigres_crds::kind::{HasKind, StoredObject};
use multigres_crds::v1alpha1::{MultiCell, MultiShard, MultigresCluster};
use serde::de::DeserializeOwned;

use super::Exit;
use crate::admission::AUTHORITY;
use crate::client::Clients;
use crate::controllers::{FINALIZER, IMPORT_FINALIZER};
use crate::install;
use crate::leader_election::LEASE;

/// List what would remain after the operator is uninstalled, and what could then no longer be deleted
///
/// Exits with 1 if the operator is still needed to delete an object, and with 0 otherwise. Changes nothing.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Only check. This is required, because Helm or kubectl uninstalls the operator
    #[arg(long)]
    check: bool,
    /// Namespace of the operator
    #[arg(long, env = "POD_NAMESPACE", default_value = install::NAMESPACE)]
    namespace: String,
    /// Namespace with clusters; repeat for more. Default: all namespaces
    #[arg(long = "watch-namespace", value_name = "NAMESPACE")]
    watch_namespaces: Vec<String>,
    /// Kubeconfig for the API server. Default: KUBECONFIG, or the ServiceAccount of the pod
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
}

/// Lists the objects that need the operator, and prints what happens to them.
pub async fn run(args: &Args) -> Exit {
    if !args.check {
        bail!("Helm or kubectl uninstalls the operator, and this command only checks: add --check");
    }
    let client = Clients::configure(args.kubeconfig.as_deref(), "uninstall").await?.calls()?;
    let clusters = list::<MultigresCluster>(&client, &args.watch_namespaces).await?;
    let cells = list::<MultiCell>(&client, &args.watch_namespaces).await?;
    let shards = list::<MultiShard>(&client, &args.watch_namespaces).await?;
    let remains = Remains {
        clusters: clusters.iter().map(name).collect(),
        held: held(&cells).chain(held(&shards)).collect(),
    };
    io::stdout().write_all(remains.describe(&args.namespace).as_bytes())?;
    Ok(if remains.held.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// The objects of a kind in these namespaces, or in all namespaces if the list is empty.
async fn list<K>(client: &Client, namespaces: &[String]) -> anyhow::Result<Vec<PartialObjectMeta<K>>>
where
    K: HasKind + Resource<Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned,
{
    let mut apis: Vec<Api<K>> =
        namespaces.iter().map(|namespace| Api::namespaced(client.clone(), namespace)).collect();
    if apis.is_empty() {
        apis.push(Api::all(client.clone()));
    }
    let mut objects = Vec::new();
    for api in apis {
        let found = api.list_metadata(&ListParams::default()).await;
        objects.extend(found.with_context(|| format!("{}s cannot be listed", K::KIND.as_str()))?);
    }
    Ok(objects)
}

/// The objects with the operator's finalizer, each as kind and `namespace/name`.
fn held<K: HasKind>(objects: &[PartialObjectMeta<K>]) -> impl Iterator<Item = String> {
    let is_held = |object: &&PartialObjectMeta<K>| {
        object.finalizers().iter().any(|name| name == FINALIZER || name == IMPORT_FINALIZER)
    };
    objects.iter().filter(is_held).map(|object| format!("{} {}", K::KIND.as_str(), name(object)))
}

fn name<K: HasKind>(object: &PartialObjectMeta<K>) -> String {
    format!("{}/{}", object.namespace_str(), object.name_any())
}

/// Objects that remain without the operator, each as `namespace/name`.
#[derive(Debug)]
struct Remains {
    clusters: Vec<String>,
    /// Objects with the operator's finalizer. Their kind precedes the namespace.
    held: Vec<String>,
}

impl Remains {
    fn describe(&self, namespace: &str) -> String {
        let mut parts = Vec::new();
        if !self.held.is_empty() {
            parts.push(format!(
                "Do not uninstall the operator yet. Without it, these objects and their namespaces cannot be \
                 deleted:\n{}\
                 Delete their clusters first. If the operator is gone already, see {}deletion.md.\n",
                lines(&self.held),
                install::MANUAL
            ));
        }
        if !self.clusters.is_empty() {
            parts.push(format!(
                "These clusters continue to run, but nobody repairs, updates or backs them up:\n{}",
                lines(&self.clusters)
            ));
        }
        parts.push(format!(
            "Some objects of the operator stay. To remove them after `helm uninstall`, run:\n  \
             kubectl --namespace {namespace} delete secret/{AUTHORITY} lease/{LEASE}\n\
             The CustomResourceDefinitions stay too. If you delete them, all clusters are deleted.\n"
        ));
        parts.join("\n")
    }
}

fn lines(names: &[String]) -> String {
    format!("  {}\n", names.join("\n  "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clusters_that_need_the_operator_are_listed_first() {
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        for (clusters, held, begin) in [
            (names(&[]), names(&[]), "Some objects of the operator stay."),
            (names(&["shop/prod"]), names(&[]), "These clusters continue to run"),
            (names(&["shop/prod"]), names(&["MultiCell shop/prod-a"]), "Do not uninstall the operator yet."),
        ] {
            let text = Remains { clusters: clusters.clone(), held: held.clone() }.describe("ops");
            assert!(text.starts_with(begin), "{text}");
            for name in clusters.iter().chain(&held) {
                assert!(text.contains(&format!("\n  {name}\n")), "{text}");
            }
            assert!(text.contains("--namespace ops delete secret/multigres-operator-ca lease/"), "{text}");
        }
    }
}
