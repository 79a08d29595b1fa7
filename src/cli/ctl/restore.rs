//! `restore`: restores a database under its name, or as a new cluster.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::bail;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use multigres_crds::v1alpha1::{
    DatabaseTemplateSpec, MultigresCluster, MultigresClusterSpec, RestoreFrom, RestoreTarget,
};
use multigres_webhooks::report::quote;
use serde_json::Value;

use super::session::{Session, failed};
use super::successor::{self, Outcome, Proposal};
use super::target::Target;
use super::{exchange, print_line};
use crate::cli::{Exit, UNUSABLE};

/// Restore a database to an earlier moment
///
/// Shows the edit that replaces its data, and what that would do. Clients keep their host and their Secrets, and the former
/// data is kept. All shards of the database are restored; with several, the only target is --time.
///
/// With --to, writes the manifest of a new cluster instead, and only reads the old one. Check it for settings that two
/// clusters cannot share, such as host names.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// CLUSTER/DATABASE, or only CLUSTER if it has a single database
    #[arg(value_name = "CLUSTER/DATABASE")]
    source: Target,
    /// Restore into a new cluster with this name
    #[arg(long, value_name = "NAME")]
    to: Option<String>,
    #[command(flatten)]
    moment: Moment,
    /// File for the manifest. Default: the name of the new cluster with .yaml
    #[arg(short, long, value_name = "FILE", requires = "to")]
    output: Option<PathBuf>,
    /// Make the edit, or create the cluster
    #[arg(short, long)]
    yes: bool,
}

/// The moment to which the database is restored.
#[derive(Clone, Debug, Default, clap::Args)]
#[group(multiple = false)]
struct Moment {
    /// Restore to this time, for example 2026-11-30T14:03:00Z. Default: everything that is archived
    #[arg(long)]
    time: Option<Timestamp>,
    /// Restore to this WAL position, for example 0/3000000
    #[arg(long)]
    lsn: Option<String>,
    /// Restore to this restore point, created by `pg_create_restore_point()`
    #[arg(long, value_name = "NAME")]
    restore_point: Option<String>,
    /// Restore to the end of this backup, for example 20261130-020003F
    #[arg(long, value_name = "BACKUP")]
    backup: Option<String>,
}

impl Moment {
    /// The target for the manifest. None for everything that is archived.
    fn target(&self) -> Option<RestoreTarget> {
        let Self { time, lsn, restore_point, backup } = self.clone();
        let target = RestoreTarget { time: time.map(MicroTime), lsn, name: restore_point, backup };
        (target != RestoreTarget::default()).then_some(target)
    }
}

/// Writes the manifest, shows its plan, and creates the cluster if the user wants that.
pub async fn run(session: &Session, args: &Args) -> Exit {
    let cluster = session.cluster(&args.source.cluster).await?;
    let database = args.source.database_of(&cluster)?;
    let target = args.moment.target();
    let Some(to) = &args.to else {
        // A copy is refreshed from its source, unless a moment of its own past is meant.
        let edit = |spec: &mut DatabaseTemplateSpec| {
            let former = spec.restore_from.take().filter(|from| target.is_none() && from.target.is_none());
            spec.restore_from =
                former.or_else(|| Some(Box::new(RestoreFrom { target, ..RestoreFrom::default() })));
        };
        return exchange::run(session, &cluster, &database, args.yes, edit).await;
    };
    if session.api::<MultigresCluster>().get_opt(to).await.map_err(failed)?.is_some() {
        bail!(
            "there is a cluster {} already; name a new one, or leave out --to to replace the data",
            quote(to)
        );
    }
    let manifest =
        manifest(&cluster, session.written(&args.source.cluster).await?, &database, to, target.as_ref())?;
    let proposal = Proposal { manifest, file: args.output.as_deref(), purpose: "restore the database" };
    match proposal.carry_out(session, args.yes).await? {
        Outcome::Refused => return Ok(ExitCode::from(UNUSABLE)),
        Outcome::Shown => return Ok(ExitCode::SUCCESS),
        Outcome::Created => {}
    }
    let options = session.options();
    print_line(&format!("to follow the restore, run: kubectl multigres status {to} --watch{options}"))?;
    Ok(ExitCode::SUCCESS)
}

/// The manifest of a cluster like the old one, but with only the restored database.
fn manifest(
    cluster: &MultigresCluster,
    written: MultigresClusterSpec,
    database: &str,
    name: &str,
    target: Option<&RestoreTarget>,
) -> anyhow::Result<Value> {
    let from =
        RestoreFrom { cluster: Some(cluster.name_any()), target: target.cloned(), ..RestoreFrom::default() };
    successor::manifest(cluster, written, database, name, |spec| spec.restore_from = Some(Box::new(from)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_restored_cluster_copies_the_spec_with_its_own_root_paths() {
        let mut cluster: MultigresCluster =
            serde_saphyr::from_str(include_str!("../../../tests/samples/proposal-cluster.yaml")).unwrap();
        cluster.spec.paused = Some(true);
        let moment = Moment { lsn: Some("0/3000000".to_owned()), ..Moment::default() };
        let restored =
            manifest(&cluster, cluster.spec.clone(), "users_db", "again", moment.target().as_ref()).unwrap();

        let expected = json!({ "cluster": "example-multigres-cluster", "target": { "lsn": "0/3000000" } });
        assert_eq!(restored["metadata"]["name"], "again");
        assert_eq!(restored["spec"]["databases"]["templates"][0]["spec"]["restoreFrom"], expected);
        assert!(restored["spec"].get("paused").is_none());
        // The global etcd is the new cluster's own, that of the cell is not.
        assert_eq!(restored["spec"]["globalTopoServer"]["rootPath"], "/multigres/global");
        let cell = &restored["spec"]["cells"]["templates"][0]["spec"]["topoServer"]["external"];
        assert_eq!(cell["rootPath"], "/multigres/us-east-1-again");

        assert_eq!(Moment::default().target(), None);
        assert!(
            manifest(&cluster, cluster.spec.clone(), "users_db", "example-multigres-cluster", None).is_err()
        );
    }

    #[test]
    fn the_restored_cluster_has_all_table_groups_and_is_exposed_no_further() {
        let mut cluster: MultigresCluster =
            serde_saphyr::from_str(include_str!("../../../tests/samples/tablegroups-cluster.yaml")).unwrap();
        let exposed = serde_json::json!({"service": {"type": "LoadBalancer"}});
        cluster.spec.cells.templates[0].spec.multi_gateway = serde_json::from_value(exposed).unwrap();
        for default_database in [Some("other"), None] {
            cluster.spec.databases.as_mut().unwrap().default_database = default_database.map(str::to_owned);
            let restored = manifest(&cluster, cluster.spec.clone(), "production_db", "again", None).unwrap();
            let databases = &restored["spec"]["databases"];
            let groups = databases["templates"][0]["spec"]["tableGroups"].as_array().unwrap();
            assert_eq!(
                groups.iter().map(|group| group["name"].as_str().unwrap()).collect::<Vec<_>>(),
                ["default", "orders_tg"]
            );
            assert!(databases.get("defaultDatabase").is_none());
            let service = &restored["spec"]["cells"]["templates"][0]["spec"]["multiGateway"]["service"];
            assert_eq!(service["type"] == "ClusterIP", default_database.is_some(), "{service}");
            assert_eq!(restored["spec"]["cells"]["templates"][1]["spec"].get("multiGateway"), None);
        }
    }
}
