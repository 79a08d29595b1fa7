//! The command `render`, which prints all objects that the operator would create for a cluster.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use multigres_crds::kind::Kind;
use multigres_crds::{GROUP, with_child_type};
use multigres_webhooks::document::schema::Schema;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{Exit, documents, validate};
use crate::build::{self, Build, CLUSTER_DOMAIN, Environment, Manifest};
use crate::yaml;

/// Print every object that the operator would create for the manifests
///
/// Exits with 1 if a manifest is invalid, and with 2 if the input cannot be read; then it prints nothing.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Manifests to read: files, directories with YAML files, or `-` for standard input
    #[arg(short, long = "filename", value_name = "FILE", num_args = 1.., required = true)]
    files: Vec<PathBuf>,
    /// Namespace for manifests without one
    #[arg(short, long, default_value = "default")]
    namespace: String,
    /// DNS domain of the Kubernetes cluster
    #[arg(long, default_value = CLUSTER_DOMAIN)]
    cluster_domain: String,
    /// Namespace of the operator, for the network policies
    #[arg(long, value_name = "NAMESPACE", default_value = crate::install::NAMESPACE)]
    operator_namespace: String,
    /// Image of the operator, from which pods copy the agent
    #[arg(long, value_name = "IMAGE", default_value = build::OPERATOR_IMAGE)]
    agent_image: String,
}

/// Prints children and workloads in a form that `kubectl apply` accepts. Prints nothing for an invalid manifest.
pub fn run(args: &Args) -> Exit {
    let environment = Environment {
        cluster_domain: args.cluster_domain.clone(),
        operator_namespace: args.operator_namespace.clone(),
        agent_image: args.agent_image.clone(),
        ..Environment::default()
    };
    let input = documents::read(&args.files).in_namespace(&args.namespace);
    let documents = input.usable()?;
    if validate::print_errors(&input, &mut anstream::stderr().lock())? {
        return Ok(ExitCode::FAILURE);
    }
    let (mut objects, mut found): (Vec<Value>, bool) = (Vec::new(), false);
    for document in documents {
        if let Ok(kind) = validate::kind(&document.object) {
            found = true;
            if kind == Kind::Cluster && document.object["metadata"]["name"].is_null() {
                bail!(
                    "{}: the cluster has no name; set metadata.name, with which the names of its objects begin",
                    document.file.name
                );
            }
            // Apply the same defaults as at the creation of the object.
            let mut object = match kind {
                Kind::Cluster => validate::defaulted(&document.object, None),
                Kind::Backup | Kind::Child(_) => document.object.clone(),
            };
            if let Some(schema) = Schema::of(kind) {
                schema.normalize(&mut object);
            }
            // An exported object may have a status of another version, which admission ignores too.
            object.as_object_mut().and_then(|fields| fields.remove("status"));
            let manifests = manifests(kind, object, &environment)
                .with_context(|| format!("{}: not a {}", document.file.name, kind.as_str()))?;
            objects.extend(manifests.into_iter().map(Manifest::into_body));
        }
    }
    if !found {
        bail!("nothing to render: the input has no manifest of {GROUP}");
    }
    yaml::write(&objects, &mut std::io::stdout().lock())?;
    Ok(ExitCode::SUCCESS)
}

fn manifests(kind: Kind, object: Value, environment: &Environment) -> serde_json::Result<Vec<Manifest>> {
    match kind {
        Kind::Cluster => Ok(build::render(&serde_json::from_value(object)?, environment)),
        // A MultigresBackup is a request, from which no objects are built.
        Kind::Backup => Ok(Vec::new()),
        Kind::Child(kind) => with_child_type!(kind, K => built::<K>(object, environment)),
    }
}

fn built<K: Build + DeserializeOwned>(
    object: Value,
    environment: &Environment,
) -> serde_json::Result<Vec<Manifest>> {
    Ok(serde_json::from_value::<K>(object)?.build(environment))
}
