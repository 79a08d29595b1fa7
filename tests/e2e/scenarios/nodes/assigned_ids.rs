//! A platform that assigns the ids of users, as OpenShift does.

use anyhow::ensure;
use multigres_crds::labels;
use multigres_crds::v1alpha1::{DrillResult, MultigresBackupStatus};
use serde_json::json;

use super::{Fault, layouts, survives};
use crate::bench::Bench;
use crate::scenarios::backups::{ended, request};
use crate::scenarios::failover::primary;
use crate::scenarios::restore::drill;

/// The first id of a namespace's range. No image has a name for it.
const ID: u32 = 1_000_680_000;

/// The manifest for production starts, takes a backup, restores it in a drill, and is rolled out.
pub async fn assigned_user_ids_work(bench: &mut Bench) -> anyhow::Result<()> {
    bench.node.kubectl().must_with_stdin(["apply", "-f", "-"], &policy()).await?;
    let assigned = ("\nspec:\n", "\nspec:\n  assignedUserIds: true\n");
    let (cluster, clients) = layouts::production(bench, &[assigned, ("0 5 * * 0", "*/2 * * * *")]).await?;
    let ids = cluster.shell_beside_postgres(&primary(&cluster).await?, "id -u; id -g").await?;
    ensure!(ids.trim() == format!("{ID}\n0"), "PostgreSQL runs as {ids}");
    let record = ended(&cluster, &request(&cluster, "assigned", json!({"type": "full"})).await?).await?;
    ensure!(record.status.as_ref().is_some_and(MultigresBackupStatus::is_complete), "{record:?}");
    drill(&cluster, "passed", |drill| drill.result == DrillResult::Passed).await?;
    survives(bench, &cluster, &clients, &[(Fault::Rollout, 0, std::time::Duration::ZERO)]).await
}

/// Gives the ids to the pods of clusters that name none.
fn policy() -> String {
    let set = |field| format!("JSONPatch{{op: 'add', path: '/spec/securityContext/{field}', value: {ID}}}");
    let expression = format!(
        "has(object.spec.securityContext.runAsUser) ? [] : [{}, {}]",
        set("runAsUser"),
        set("fsGroup")
    );
    let rule =
        json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]});
    let of_clusters = json!({"matchExpressions": [{"key": labels::CLUSTER, "operator": "Exists"}]});
    let object = |kind, spec| json!({"apiVersion": "admissionregistration.k8s.io/v1beta1", "kind": kind, "metadata": {"name": "ids"}, "spec": spec});
    let policy = json!({
        "matchConstraints": {"resourceRules": [rule], "objectSelector": of_clusters},
        "failurePolicy": "Fail", "reinvocationPolicy": "Never",
        "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": expression}}],
    });
    let items = [
        object("MutatingAdmissionPolicy", policy),
        object("MutatingAdmissionPolicyBinding", json!({"policyName": "ids"})),
    ];
    json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string()
}
