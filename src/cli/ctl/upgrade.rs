//! `upgrade`: copies a database into a later major version of PostgreSQL, under its name or as a new cluster.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail, ensure};
use kube::ResourceExt;
use multigres_crds::labels::APPROVE;
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{
    DatabaseTemplateSpec, ImportFrom, ImportMethod, ImportStatus, ImportStep, MultigresCluster, STALLED,
    condition,
};
use multigres_webhooks::plan;
use multigres_webhooks::report::quote;
use serde_json::json;

use super::session::{Session, failed};
use super::successor::{self, Outcome, Proposal};
use super::target::Target;
use super::{INTERRUPTED, change, exchange, follow, print_line};
use crate::cli::{Exit, UNUSABLE};
use crate::status::progress::import_bar;

/// Upgrade a database to a later major version of PostgreSQL
///
/// Shows the edit, and what it would do. New instances follow the old ones by logical replication, and then take over. Clients
/// keep their host and their Secrets, and the old data is kept.
///
/// With --to, writes the manifest of a new cluster instead. At the cutover, the old database becomes read-only, and clients
/// must move to the connection Secrets of the new cluster.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// CLUSTER/DATABASE, or only CLUSTER if it has a single database
    #[arg(value_name = "CLUSTER/DATABASE")]
    source: Target,
    /// The new image of PostgreSQL, for example postgres:18.7
    #[arg(long)]
    image: String,
    /// Copy into a new cluster with this name
    #[arg(long, value_name = "NAME")]
    to: Option<String>,
    /// File for the manifest. Default: the name of the new cluster with .yaml
    #[arg(short, long, value_name = "FILE", requires = "to")]
    output: Option<PathBuf>,
    /// Make the edit. With --to: create the cluster, wait for the copy, and cut over. After an interruption, the same command continues
    #[arg(short, long)]
    yes: bool,
}

/// Proposes the new cluster, and leads through the import if the user wants that.
pub async fn run(session: &Session, args: &Args) -> Exit {
    let old = session.cluster(&args.source.cluster).await?;
    let database = args.source.database_of(&old)?;
    ensure!(
        old.spec.database(&database).is_none_or(|template| template.spec.further_databases.is_empty()),
        "database {} has furtherDatabases, which an upgrade would leave behind; create a cluster with the new image, and \
         copy each database with pg_dump",
        quote(&database)
    );
    let Some(name) = args.to.clone() else {
        return exchange::run(session, &old, &database, args.yes, |spec| upgraded(spec, &args.image)).await;
    };
    let from = ImportFrom {
        method: Some(ImportMethod::Logical),
        cluster: Some(old.name_any()),
        ..ImportFrom::default()
    };
    let written = session.written(&args.source.cluster).await?;
    let manifest = |cutover| {
        successor::manifest(&old, written.clone(), &database, &name, |spec| {
            upgraded(spec, &args.image);
            spec.import_from = Some(Box::new(ImportFrom { cutover, ..from.clone() }));
        })
    };
    let proposal =
        Proposal { manifest: manifest(None)?, file: args.output.as_deref(), purpose: "start the copy" };
    if let Some(mut new) = session.api::<MultigresCluster>().get_opt(&name).await.map_err(failed)? {
        let is_begun = import_of(&mut new, &database)
            .is_some_and(|own| ImportFrom { exclude: None, ..own.request() } == from);
        ensure!(is_begun, "there is a cluster {} already; name a new one with --to", quote(&name));
        let shards = resolve::shards(&new).filter(|shard| shard.spec.database == database);
        let images: Vec<String> =
            shards.flat_map(|shard| shard.spec.pools).map(|pool| pool.postgres.image).collect();
        if let Some(image) = images.first().filter(|_| !images.contains(&args.image)) {
            let name = quote(&name);
            bail!(
                "the upgrade to cluster {name} has another image; use --image {image}, or name a new cluster with --to"
            );
        }
        ensure!(args.yes, "the upgrade to cluster {} has begun; to continue it, add --yes", quote(&name));
    } else {
        match proposal.carry_out(session, args.yes).await? {
            Outcome::Refused => return Ok(ExitCode::from(UNUSABLE)),
            Outcome::Shown => return Ok(ExitCode::SUCCESS),
            Outcome::Created => {}
        }
    }
    let is_copied = |step| matches!(step, ImportStep::Following | ImportStep::CuttingOver | ImportStep::Done);
    if reach(session, &name, &database, is_copied).await?.is_none() {
        eprintln!("the copy continues, without a cutover");
        return Ok(ExitCode::from(INTERRUPTED));
    }
    cut_over(session, &name, &database).await?;
    if !proposal.update(manifest(Some(true))?)? {
        print_line("add cutover: true to importFrom in your manifest")?;
    }
    let Some(done) = reach(session, &name, &database, |step| step == ImportStep::Done).await? else {
        eprintln!("the cutover continues");
        return Ok(ExitCode::from(INTERRUPTED));
    };
    print_line(&done.message)?;
    for difference in &done.differences {
        print_line(difference)?;
    }
    let secrets =
        format!("kubectl get secrets -l {}={name}{}", multigres_crds::labels::CLUSTER, session.options());
    print_line(&format!("move the clients to the connection Secrets of cluster {name}: {secrets}"))?;
    Ok(ExitCode::SUCCESS)
}

/// Gives every pool of a database the image, and removes an earlier source.
fn upgraded(spec: &mut DatabaseTemplateSpec, image: &str) {
    let short = spec.pools.iter_mut().flat_map(|cell| [&mut cell.primary, &mut cell.replica]).flatten();
    let full = spec.table_groups.iter_mut().flat_map(|group| &mut group.shard_template.pools);
    for container in short.map(|pool| &mut pool.postgres).chain(full.map(|pool| &mut pool.postgres)).flatten()
    {
        container.image = None;
    }
    let images = spec.images.get_or_insert_default();
    (images.postgres, images.postgres_major) = (Some(image.to_owned()), None);
    // The import creates the versions of the new image.
    spec.extensions.iter_mut().for_each(|extension| extension.version = None);
    spec.restore_from = None;
}

fn import_of<'c>(cluster: &'c mut MultigresCluster, database: &str) -> Option<&'c mut ImportFrom> {
    let template =
        cluster.spec.databases.as_mut()?.templates.iter_mut().find(|template| template.name == database)?;
    template.spec.import_from.as_deref_mut()
}

/// Sets `cutover`, and approves this change.
async fn cut_over(session: &Session, name: &str, database: &str) -> anyhow::Result<()> {
    let old = session.cluster(name).await?;
    let mut new = old.clone();
    import_of(&mut new, database).context("importFrom was removed")?.cutover = Some(true);
    if new.spec == old.spec {
        return Ok(());
    }
    let mut written = MultigresCluster { spec: session.written(name).await?, ..old.clone() };
    import_of(&mut written, database).context("importFrom was removed")?.cutover = Some(true);
    let templates =
        successor::without_blanks(json!(written.spec.databases.map(|databases| databases.templates)));
    let mut patch = json!({ "spec": { "databases": { "templates": templates } } });
    // The source may demand approval, even if this cluster does not.
    patch["metadata"] = json!({ "annotations": { APPROVE: plan::id(&old.spec, &new.spec, false) } });
    let (_, consequences) = change::merge::<MultigresCluster>(session, name, patch).await?;
    Ok(change::print_consequences(&consequences)?)
}

/// Shows the progress until the import is at a step. None if the user interrupts the command.
async fn reach(
    session: &Session,
    name: &str,
    database: &str,
    is_reached: impl Fn(ImportStep) -> bool,
) -> anyhow::Result<Option<ImportStatus>> {
    let mut told = String::new();
    let check = |cluster: &MultigresCluster| {
        let status = cluster.status.as_ref()?;
        let import = status.databases.get(database)?.import.as_ref();
        if let Some(import) = import.filter(|import| is_reached(import.step)) {
            return Some(Ok(import.clone()));
        }
        let stalled = condition(&status.conditions, STALLED).filter(|stalled| stalled.status == "True");
        let ended = import.filter(|import| import.step.is_final()).map(|import| &import.message);
        if let Some(message) = stalled.map(|stalled| &stalled.message).or(ended) {
            return Some(Err(message.clone()));
        }
        let progress = import.map(|import| format!("{} {}", import_bar(import), import.message))?;
        if progress != told {
            eprintln!("{progress}");
            told = progress;
        }
        None
    };
    match follow::until(session, name, check).await?.transpose() {
        Ok(import) => Ok(import),
        Err(message) => bail!("{message}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pool_gets_the_new_image_and_no_former_source() {
        let old: MultigresCluster =
            serde_saphyr::from_str(include_str!("../../../tests/samples/every-field.yaml")).unwrap();
        for template in &old.spec.databases.as_ref().unwrap().templates {
            let fill = |spec: &mut DatabaseTemplateSpec| upgraded(spec, "postgres:17");
            let new = serde_json::from_value(
                successor::manifest(&old, old.spec.clone(), &template.name, "new", fill).unwrap(),
            )
            .unwrap();
            let shard = resolve::shards(&new).next().unwrap().spec;
            assert!(shard.pools.iter().all(|pool| pool.postgres.image == "postgres:17"), "{}", template.name);
            assert_eq!((shard.restore_from, shard.import_from), (None, None));
        }
    }
}
