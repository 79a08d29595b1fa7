//! `manifest`: prints the long form of a cluster.

use std::io;
use std::process::ExitCode;

use kube::Resource;
use kube::api::GetParams;
use kube::core::Request;
use multigres_crds::defaults::TABLE_GROUP;
use multigres_crds::resolve::{is_single, table_groups};
use multigres_crds::v1alpha1::{
    Container, DatabaseTemplateSpec, MultigresCluster, MultigresClusterSpec, ShortPool,
};
use serde_json::{Value, json};

use super::session::Session;
use crate::cli::Exit;
use crate::yaml;

/// Print the manifest of a cluster with its pools, cells and stored defaults written out
///
/// To apply it changes nothing that runs. Use it when a database needs more than the fields beside `instances`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Name of the cluster
    name: String,
}

/// Prints the manifest.
pub async fn run(session: &Session, args: &Args) -> Exit {
    // This explains a mistyped name.
    session.cluster(&args.name).await?;
    let objects = Request::new(MultigresCluster::url_path(&(), Some(&session.namespace)));
    let stored = session.send(objects.get(&args.name, &GetParams::default())).await?.object()?;
    yaml::write(&[long_form(&stored).map_err(anyhow::Error::from)?], &mut io::stdout().lock())?;
    Ok(ExitCode::SUCCESS)
}

/// The manifest of a stored cluster, in which no database is short.
fn long_form(stored: &Value) -> serde_json::Result<Value> {
    let read = serde_json::from_value::<MultigresClusterSpec>(stored["spec"].clone())?;
    let mut spec = json!(read);
    for (index, database) in read.databases.iter().flat_map(|databases| &databases.templates).enumerate() {
        if database.spec.is_short() {
            json_patch::merge(
                &mut spec["databases"]["templates"][index]["spec"],
                &with_pools(&database.spec),
            );
        }
    }
    let mut metadata = stored["metadata"].as_object().cloned().unwrap_or_default();
    metadata.retain(|field, _| ["name", "namespace", "labels", "annotations"].contains(&field.as_str()));
    if let Some(Value::Object(annotations)) = metadata.get_mut("annotations") {
        annotations.remove("kubectl.kubernetes.io/last-applied-configuration");
    }
    metadata.retain(|_, value| *value != json!({}));
    Ok(
        json!({"apiVersion": stored["apiVersion"], "kind": stored["kind"], "metadata": metadata, "spec": spec}),
    )
}

/// The merge patch that replaces the fields beside `instances` by pools. Only a table group can have read replicas.
fn with_pools(database: &DatabaseTemplateSpec) -> Value {
    let mut patch: Value = database.short_fields().map(|field| (field, Value::Null)).collect();
    let pools = table_groups(database).into_iter().flat_map(|group| group.pools).map(|pool| {
        let mut written = json!(ShortPool {
            replicas: pool.fields.replicas,
            data_volume_claim_template: pool.claim().cloned(),
            postgres: database
                .resources
                .clone()
                .map(|resources| Container { image: None, resources: Some(resources) }),
            placement: database.placement.clone(),
            pod_labels: database.pod_labels.clone(),
            pod_annotations: database.pod_annotations.clone(),
            service_account_name: database.service_account_name.clone(),
            ..ShortPool::default()
        });
        if !database.has_read_replicas() {
            let role = if pool.is_primary() { "primary" } else { "replica" };
            return json!({"cell": pool.cell, role: written});
        }
        json_patch::merge(&mut written, &json!({"name": pool.name, "type": pool.type_, "cell": pool.cell}));
        written
    });
    let pools: Value = pools.collect();
    if database.has_read_replicas() {
        patch["tableGroups"] =
            json!([{"name": TABLE_GROUP, "partitioning": {"shards": 1}, "shardTemplate": {"pools": pools}}]);
    } else {
        patch["pools"] = pools;
    }
    patch["primaryPreference"] = json!(database.preference());
    if is_single(database) {
        patch["durabilityPolicy"] = json!(database.policy());
    }
    patch
}

#[cfg(test)]
mod tests {
    use multigres_crds::resolve;

    use super::*;
    use crate::cli::validate::defaulted;

    fn children(cluster: &Value) -> String {
        format!("{:?}", resolve::children(&serde_json::from_value(cluster.clone()).unwrap()))
    }

    #[test]
    fn the_long_form_has_the_same_children_and_still_starts_what_is_needed() {
        for database in [
            json!({"instances": 1, "storage": "1Gi"}),
            json!({"storage": "1Gi", "storageClassName": "fast", "growUpTo": "90Gi", "readReplicas": 1}),
        ] {
            let spec = json!({"databases": {"templates": [{"name": "app", "spec": database}]}});
            let mut stored = defaulted(&json!({"metadata": {"name": "c", "uid": "1"}, "spec": spec}), None);
            let mut long = long_form(&stored).unwrap();
            assert_eq!(long["metadata"], json!({"name": "c"}));
            assert_eq!(long["spec"]["databases"]["templates"][0]["spec"].get("storage"), None);
            assert_eq!(defaulted(&long, None), long);
            for cluster in [&mut stored, &mut long] {
                cluster["spec"]["databases"]["connection"] = json!("Gateway");
            }
            assert_eq!(children(&long), children(&stored), "{database}");
        }
    }
}
