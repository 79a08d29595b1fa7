//! `plan`: the effect of manifests on the live objects. The API server computes the effect by a dry run, so the
//! result reflects its rules, its defaults and the existing objects.

mod effect;
mod method;

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use clap::builder::styling::{AnsiColor, Style};
use kube::Resource;
use kube::api::{GetParams, Patch, PatchParams, PostParams};
use kube::core::Request;
use multigres_crds::kind::Kind;
use multigres_crds::{GROUP, with_type};
use serde_json::Value;

use self::effect::{Effect, Plan};
use self::method::Method;
use super::answer::Answer;
use super::session::Session;
use crate::cli::documents::{self, Document};
use crate::cli::{Exit, UNUSABLE, validate};

/// Show what manifests would do to the live cluster
///
/// Exits with 0 if they would change nothing, with 1 if they would change something, and with 2 if they are refused
/// or something fails.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Manifests: files, directories with YAML files, or `-` for standard input. Other kinds are skipped
    #[arg(short, long = "filename", value_name = "FILE", num_args = 1.., required = true)]
    files: Vec<PathBuf>,
}

/// Shows the effect of the manifests.
pub async fn run(session: &Session, args: &Args) -> Exit {
    Ok(ExitCode::from(show(session, &args.files).await?))
}

/// Shows the effect of each manifest, and writes nothing. Returns the exit status.
pub async fn show(session: &Session, files: &[PathBuf]) -> anyhow::Result<u8> {
    let input = documents::read(files).in_namespace(&session.namespace);
    let (mut code, mut is_empty) = (0, true);
    for document in input.usable()? {
        let kind = match validate::kind(&document.object) {
            Ok(kind) => kind,
            Err(cause) if document.is_of_api() => bail!("{}: {cause}", document.file.name),
            Err(_) => continue,
        };
        is_empty = false;
        let plan = plan(session, document, kind).await?;
        print(&plan, &mut anstream::stdout().lock())?;
        code = code.max(plan.effect.code());
    }
    if is_empty {
        bail!("nothing to plan: the input has no manifest of {GROUP}");
    }
    Ok(code)
}

async fn plan(session: &Session, document: &Document, kind: Kind) -> anyhow::Result<Plan> {
    let (file, metadata) = (&document.file.name, &document.object["metadata"]);
    let name = metadata["name"].as_str().with_context(|| format!("{file}: the object has no name"))?;
    let namespace = metadata["namespace"].as_str();
    let path = with_type!(kind, K => K::url_path(&(), namespace));
    let about = || format!("{file}: {} {name}", kind.as_str());
    let live = session.send(Request::new(&path).get(name, &GetParams::default())).await?;
    let is_absent = matches!(&live.result, Err(status) if status.is_not_found());
    let live = if is_absent { None } else { Some(live.object().with_context(about)?) };
    let answer = apply(session, &Request::new(&path), name, &document.object, live.as_ref()).await?;
    effect::plan(document, kind, live.as_ref(), answer).with_context(about)
}

/// Applies a manifest as a dry run, in the same way as the tool that applied it last.
async fn apply(
    session: &Session,
    objects: &Request,
    name: &str,
    manifest: &Value,
    live: Option<&Value>,
) -> anyhow::Result<Answer> {
    let patching = PatchParams { dry_run: true, ..PatchParams::default() };
    let request = match Method::new(manifest, live) {
        Method::Create => {
            let params = PostParams { dry_run: true, ..PostParams::default() };
            objects.create(&params, serde_json::to_vec(manifest)?)
        }
        Method::Merge(patch) => objects.patch(name, &patching, &Patch::Merge(patch)),
        Method::ServerSide(manager) => {
            // Without force, the dry run would fail at the first field that another tool has set too.
            let params = PatchParams { force: true, field_manager: Some(manager), ..patching };
            objects.patch(name, &params, &Patch::Apply(manifest))
        }
    };
    session.send(request).await
}

fn print(plan: &Plan, out: &mut impl Write) -> io::Result<()> {
    let (color, text) = match &plan.effect {
        Effect::Refused => (AnsiColor::Red, "is refused"),
        Effect::Created => (AnsiColor::Green, "would be created"),
        Effect::Changed(_) => (AnsiColor::Yellow, "would change"),
        Effect::Unchanged => (AnsiColor::Green, "would not change"),
    };
    let (style, about) = (color.on_default(), Style::new().bold());
    let validate::Judgment { kind, namespace, name, .. } = &plan.judgment;
    writeln!(out, "{about}{kind} {namespace}/{name}{about:#} {style}{text}{style:#}")?;
    if let Effect::Changed(fields) = &plan.effect {
        fields.iter().try_for_each(|field| writeln!(out, "  {field}"))?;
    }
    if !plan.consequences.is_empty() {
        writeln!(out, "consequences:")?;
    }
    plan.consequences.iter().try_for_each(|consequence| writeln!(out, "  {consequence}"))?;
    if let Some((cause, consequences)) = &plan.waiting {
        writeln!(out, "waiting: {cause}")?;
        consequences.iter().try_for_each(|consequence| writeln!(out, "  {consequence}"))?;
    }
    writeln!(out)?;
    validate::print_judgments(std::slice::from_ref(&plan.judgment), out)?;
    out.flush()
}

impl Effect {
    /// Exit status, as that of `kubectl diff`.
    fn code(&self) -> u8 {
        match self {
            Self::Unchanged => 0,
            Self::Created | Self::Changed(_) => 1,
            Self::Refused => UNUSABLE,
        }
    }
}
