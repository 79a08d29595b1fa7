//! `check-admission`: a dry run, which shows that API servers reach the webhooks.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use kube::api::{Api, PostParams};
use multigres_crds::v1alpha1::MultigresCluster;

use super::Exit;
use crate::client::Clients;

/// A cluster that admission accepts everywhere.
const CLUSTER: &str = "
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: admission-check}
spec:
  globalTopoServer: {rootPath: /multigres/global}
  cells: {templates: [{name: zone-a}]}
";

/// Check that API servers reach the webhooks, by creating a small cluster as a dry run
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Namespace of the cluster, one that the operator watches
    #[arg(short, long, default_value = "default")]
    namespace: String,
    /// Kubeconfig for the API server. Default: KUBECONFIG, or the ServiceAccount of the pod
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
}

/// Creates the cluster as a dry run. This must be done by another user than the operator, whose own requests are
/// not reviewed.
pub async fn run(args: &Args) -> Exit {
    let client = Clients::configure(args.kubeconfig.as_deref(), "check-admission").await?.calls()?;
    let clusters: Api<MultigresCluster> = Api::namespaced(client, &args.namespace);
    let dry_run = PostParams { dry_run: true, ..PostParams::default() };
    let answer = clusters.create(&dry_run, &crate::yaml::read(CLUSTER)?).await;
    let admitted = answer.context("a small cluster cannot be created")?;
    // The mutating webhook sets this field for every new cluster.
    if admitted.spec.global_topo_server.managed.is_none() {
        bail!(
            "clusters in namespace {} bypass admission: let the operator watch the namespace, and remove its \
             label multigres.com/admission",
            args.namespace
        );
    }
    println!("Admission answers for namespace {}.", args.namespace);
    Ok(ExitCode::SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::super::{documents, validate};
    use super::*;

    #[test]
    fn the_cluster_of_the_check_is_valid() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, CLUSTER).unwrap();
        let mut output = Vec::new();
        let is_wrong =
            validate::print_errors(&documents::read(&[file.path().to_owned()]), &mut output).unwrap();
        assert!(!is_wrong, "{}", String::from_utf8_lossy(&output));
        assert!(crate::yaml::read::<MultigresCluster>(CLUSTER).is_ok());
    }
}
