//! A new cluster that gets the data of a database: its manifest, its plan and its creation.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::Path;

use anyhow::{Context, bail, ensure};
use kube::{Resource, ResourceExt};
use multigres_crds::resolve;
use multigres_crds::v1alpha1::{
    Backup, DatabaseTemplate, DatabaseTemplateSpec, MultigresCluster, MultigresClusterSpec,
};
use multigres_webhooks::report::quote;
use serde_json::{Value, json};

use super::session::Session;
use super::{plan, print_line};
use crate::cli::UNUSABLE;
use crate::yaml;

/// A cluster that does not exist yet.
pub struct Proposal<'a> {
    pub manifest: Value,
    /// File for the manifest. Default: the name of the cluster with `.yaml`.
    pub file: Option<&'a Path>,
    /// The effect of its creation, for the advice.
    pub purpose: &'a str,
}

/// The result of a proposal.
pub enum Outcome {
    Refused,
    Shown,
    Created,
}

impl Proposal<'_> {
    fn file(&self) -> std::path::PathBuf {
        let default =
            || format!("{}.yaml", self.manifest["metadata"]["name"].as_str().unwrap_or_default()).into();
        self.file.map_or_else(default, Path::to_owned)
    }

    /// Writes a later manifest into the file, unless that was edited. Returns true if it has.
    pub fn update(&self, later: Value) -> anyhow::Result<bool> {
        let (mut written, mut text) = (Vec::new(), Vec::new());
        yaml::write(std::slice::from_ref(&self.manifest), &mut written)?;
        yaml::write(&[later], &mut text)?;
        let is_ours = fs::read(self.file()).is_ok_and(|found| found == written || found == text);
        if is_ours {
            fs::write(self.file(), text).with_context(|| self.file().display().to_string())?;
        }
        Ok(is_ours)
    }

    /// Writes the manifest, shows its plan, and creates the cluster if the user wants that.
    pub async fn carry_out(&self, session: &Session, is_wanted: bool) -> anyhow::Result<Outcome> {
        let file = self.file();
        write_new(&file, self.manifest.clone())?;
        print_line(&format!("{} has the manifest", file.display()))?;
        if plan::show(session, std::slice::from_ref(&file)).await? == UNUSABLE {
            return Ok(Outcome::Refused);
        }
        if !is_wanted {
            let create = format!("kubectl create --save-config -f {}{}", file.display(), session.options());
            print_line(&format!("to {}, run: {create}", self.purpose))?;
            return Ok(Outcome::Shown);
        }
        let created = session.kubectl().args(["create", "--save-config", "-f"]).arg(&file).status();
        if !created.context("kubectl, which creates the cluster, cannot be started")?.success() {
            bail!("the cluster was not created; its manifest is in {}", file.display());
        }
        Ok(Outcome::Created)
    }
}

/// Writes a manifest to a new file. An existing file is kept, because it may have been edited. This is an error unless
/// it has the same content, as after a run without `--yes`.
fn write_new(file: &Path, manifest: Value) -> anyhow::Result<()> {
    let mut text = Vec::new();
    yaml::write(&[manifest], &mut text)?;
    match File::create_new(file) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            let is_same = fs::read(file).is_ok_and(|existing| existing == text);
            ensure!(
                is_same,
                "{} exists already; delete it, or name another file with --output",
                file.display()
            );
            Ok(())
        }
        out => out.and_then(|mut out| out.write_all(&text)).with_context(|| file.display().to_string()),
    }
}

/// The manifest of a cluster like the old one, but with only this database. `spec` is that of the old one as it was written, and
/// `fill` says where the data comes from.
pub fn manifest(
    cluster: &MultigresCluster,
    mut spec: MultigresClusterSpec,
    database: &str,
    name: &str,
    fill: impl FnOnce(&mut DatabaseTemplateSpec),
) -> anyhow::Result<Value> {
    if cluster.name_any() == name {
        bail!("{} is the old cluster; give the new one another name", quote(name));
    }
    // These settings only concern the old cluster.
    (spec.paused, spec.restarted_at, spec.force_rollout_at, spec.workload_revision) =
        (None, None, None, None);
    (spec.switchover, spec.drill_at, spec.hibernated) = (None, None, None);
    forget_recovery(&mut spec.backup);
    let databases = spec.databases.get_or_insert_default();
    databases.templates.retain(|template| template.name == database);
    // Admission stores the only database of the new cluster here.
    databases.default_database = None;
    // The database gets the gateways of the cells, which must not expose it further than its own did.
    if resolve::default_database(&cluster.spec) != Some(database) {
        let unit_of = databases.templates.first().map(|template| &template.spec);
        let has_own = unit_of.is_some_and(|database| database.gateway.is_some());
        // A cell that gets a `multiGateway` also gets its pods.
        for cell in spec.cells.templates.iter_mut().filter(|it| has_own || it.spec.multi_gateway.is_some()) {
            let service = resolve::gateway(&cluster.spec, Some(cell), unit_of).service;
            cell.spec.multi_gateway.get_or_insert_default().service = Some(service);
        }
    }
    if let Some(DatabaseTemplate { spec, .. }) = databases.templates.first_mut() {
        (spec.restore_from, spec.import_from, spec.data_version) = (None, None, None);
        forget_recovery(&mut spec.backup);
        // Clients of the old database must not reach the new one.
        if let Some(service) = &mut spec.primary_service {
            service.annotations.retain(|key, _| !resolve::claims_an_address(key));
        }
        fill(spec);
    }
    // If both clusters use the same etcd, each needs its own path. A managed one, also that of a cell, is not shared.
    let own = |path: &str| format!("{path}-{name}");
    if spec.global_topo_server.external.is_some() {
        spec.global_topo_server.root_path = own(&spec.global_topo_server.root_path);
    }
    let topologies = spec.cells.templates.iter_mut().filter_map(|cell| cell.spec.topo_server.as_mut());
    for external in topologies.filter_map(|topology| topology.external.as_mut()) {
        external.root_path = own(&external.root_path);
    }
    Ok(json!({
        "apiVersion": MultigresCluster::api_version(&()),
        "kind": MultigresCluster::kind(&()),
        "metadata": { "name": name, "namespace": cluster.namespace() },
        "spec": without_blanks(json!(spec)),
    }))
}

/// Removes the blanks that stand for absent fields of the short form.
pub fn without_blanks(value: Value) -> Value {
    let is_blank = |field: &str, value: &Value| match field {
        "cell" | "rootPath" => *value == json!(""),
        "cells" | "globalTopoServer" => *value == json!({}),
        _ => false,
    };
    match value {
        Value::Array(items) => items.into_iter().map(without_blanks).collect(),
        Value::Object(fields) => {
            let fields = fields.into_iter().map(|(field, value)| (field, without_blanks(value)));
            fields.filter(|(field, value)| !is_blank(field, value)).collect()
        }
        other => other,
    }
}

/// Removes the settings about the repository of the old cluster. With `ifExists`, the manifest outlives that cluster.
fn forget_recovery(backup: &mut Option<Backup>) {
    if let Some(backup) = backup {
        (backup.take_over_from, backup.accept_gap_at) = (None, None);
        backup.filesystem.iter_mut().for_each(|volume| volume.persistent_volume_name = None);
    }
    // Admission refuses an empty section.
    backup.take_if(|backup| *backup == Backup::default());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_successor_keeps_the_short_form_and_finds_its_own_backups() {
        let bucket = json!({"bucket": "b", "region": "r"});
        let of_database = json!({"instances": 3, "storage": "1Gi", "backup": {"ifExists": "Restore"}});
        let spec = json!({
            "backup": {"s3": bucket, "ifExists": "Restore", "takeOverFrom": "n_c_1"},
            "databases": {"templates": [{"name": "app", "spec": of_database}]},
        });
        let cluster = serde_json::from_value(json!({"metadata": {"name": "c"}, "spec": spec})).unwrap();
        let written = MultigresClusterSpec::deserialize(&spec).unwrap();
        let again = manifest(&cluster, written, "app", "again", |_| {}).unwrap();
        assert_eq!(
            again["spec"],
            json!({"backup": {"s3": bucket, "ifExists": "Restore"}, "databases": spec["databases"]})
        );
    }

    #[test]
    fn an_edited_manifest_is_kept() {
        let restored = json!({"kind": "MultigresCluster"});
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("again.yaml");
        write_new(&file, restored.clone()).unwrap();
        write_new(&file, restored).unwrap();
        let error = write_new(&file, json!({ "kind": "other" })).unwrap_err().to_string();
        assert!(error.contains("again.yaml exists already"), "{error}");
    }
}
