//! The edit with which `restore` and `upgrade` replace the data of a database under its name.

use std::io;
use std::process::ExitCode;

use anyhow::Context;
use kube::api::{Patch, PatchParams};
use kube::core::Request;
use kube::{Resource, ResourceExt};
use multigres_crds::v1alpha1::{DatabaseTemplateSpec, MultigresCluster};
use serde_json::{Map, Value, json};

use super::session::Session;
use super::{change, print_line};
use crate::cli::Exit;
use crate::yaml;

/// Shows the edit and its consequences, and makes it if the user wants that.
pub async fn run(
    session: &Session,
    cluster: &MultigresCluster,
    database: &str,
    is_wanted: bool,
    edit: impl FnOnce(&mut DatabaseTemplateSpec),
) -> Exit {
    let (name, written) = (cluster.name_any(), session.written(&cluster.name_any()).await?);
    let mut templates = written.databases.iter().flat_map(|it| &it.templates).enumerate();
    let (index, template) =
        templates.find(|(_, it)| it.name == database).context("the database was removed")?;
    let highest = cluster.status.as_ref().and_then(|it| it.databases.get(database)?.highest_data_version);
    let mut new = DatabaseTemplateSpec {
        data_version: Some(template.spec.version().max(highest.unwrap_or(1)) + 1),
        ..template.spec.clone()
    };
    edit(&mut new);
    let [old, new] = [&template.spec, &new].map(|spec| json!(spec));

    let place = format!("/spec/databases/templates/{index}");
    let mut steps = vec![json!({"op": "test", "path": format!("{place}/name"), "value": database})];
    for mut step in json_patch::diff(&old, &new).iter().map(|step| json!(step)) {
        step["path"] = format!("{place}/spec{}", step["path"].as_str().unwrap_or_default()).into();
        steps.push(step);
    }
    let patch = Patch::<()>::Json(serde_json::from_value(steps.into()).map_err(anyhow::Error::from)?);
    let params = PatchParams {
        field_manager: Some(change::MANAGER.to_owned()),
        dry_run: !is_wanted,
        ..PatchParams::default()
    };
    let request =
        Request::new(MultigresCluster::url_path(&(), Some(&session.namespace))).patch(&name, &params, &patch);
    let answer = session.send(request).await?;
    let consequences = answer.warnings.clone();
    answer.object()?;

    print_line(&format!(
        "write this into the spec of database {database} in your manifest, or the next apply takes it back:"
    ))?;
    yaml::write(&[changed(&old, &new)], &mut io::stdout().lock())?;
    print_line("\nconsequences:")?;
    change::print_consequences(&consequences)?;
    let follow = format!(
        "it has begun; to follow it, run: kubectl multigres status {name} --watch{}",
        session.options()
    );
    print_line(if is_wanted { &follow } else { "to make this edit now, add --yes" })?;
    Ok(ExitCode::SUCCESS)
}

/// The fields that differ. A removed one is null.
fn changed(old: &Value, new: &Value) -> Value {
    let fields = [old, new].into_iter().filter_map(Value::as_object).flat_map(Map::keys);
    fields.filter(|field| old[field] != new[field]).map(|field| (field.clone(), new[field].clone())).collect()
}
