//! Permissions of the operator. The comment of each rule gives the reason.

use kube::CustomResourceExt;
use multigres_crds::kind::{ChildKind, Kind};
use multigres_crds::{GROUP, with_type};
use multigres_webhooks::wire::configuration;
use serde_json::{Value, json};

use crate::admission::AUTHORITY;
use crate::controllers::IDENTITY;

use super::{Installation, without_empty};

const RBAC: &str = "rbac.authorization.k8s.io";
/// Verbs to keep objects in the desired state. Server-side apply needs `create` and `patch`. Objects that apply
/// cannot correct are replaced with `update`.
const KEEP: &[&str] = &["get", "list", "watch", "create", "update", "patch"];
/// The same verbs and `delete`, for objects that are deleted when their owner no longer needs them.
const KEEP_AND_PRUNE: &[&str] = &["get", "list", "watch", "create", "update", "patch", "delete"];
const WATCH: &[&str] = &["list", "watch"];
/// The kinds of which a cluster can have several children.
const SEVERAL: [ChildKind; 4] =
    [ChildKind::TopoServer, ChildKind::MultiOrch, ChildKind::MultiCell, ChildKind::MultiShard];

/// The ServiceAccount, and all roles with their bindings.
pub(super) fn objects(installation: &Installation) -> Vec<Value> {
    let values = &installation.values;
    let mut objects = Vec::from_iter(values.service_account.create.then(|| service_account(installation)));
    objects.push(cluster_role(installation, values.watch_namespaces.is_empty()));
    objects.extend(role_and_bindings(installation));
    objects.extend(values.watch_namespaces.iter().flat_map(|watched| namespaced(installation, watched)));
    if values.rbac.aggregate_cluster_roles {
        objects.extend(people(installation));
    }
    objects
}

fn service_account(installation: &Installation) -> Value {
    let mut metadata = installation.metadata(installation.service_account());
    metadata["annotations"] = json!(installation.values.service_account.annotations);
    json!({ "apiVersion": "v1", "kind": "ServiceAccount", "metadata": without_empty(metadata) })
}

/// The `ClusterRole` of the operator. If `everywhere` is true, it includes the permissions in all namespaces.
fn cluster_role(installation: &Installation, everywhere: bool) -> Value {
    let rules = if everywhere {
        [granted_in_namespaces(installation), cluster_rules()].concat()
    } else {
        cluster_rules()
    };
    role("ClusterRole", &json!({ "name": installation.name(), "labels": installation.labels() }), &rules)
}

/// The binding of the `ClusterRole`, and the Role in the operator's own namespace with its binding.
fn role_and_bindings(installation: &Installation) -> [Value; 3] {
    let certificates: Vec<String> =
        [AUTHORITY.to_owned()].into_iter().chain(installation.certificate_secret()).collect();
    let own = role("Role", &installation.metadata(installation.name()), &own_rules(&certificates));
    [binding(installation, &cluster_role(installation, false)), own.clone(), binding(installation, &own)]
}

/// Role and binding of the operator in a namespace with clusters.
fn namespaced(installation: &Installation, watched: &str) -> [Value; 2] {
    let mut metadata = installation.metadata(&format!("{}-clusters", installation.name()));
    metadata["namespace"] = json!(watched);
    let role = role("Role", &metadata, &granted_in_namespaces(installation));
    [role.clone(), binding(installation, &role)]
}

fn role(kind: &str, metadata: &Value, rules: &[Value]) -> Value {
    json!({ "apiVersion": format!("{RBAC}/v1"), "kind": kind, "metadata": metadata, "rules": rules })
}

/// Binds a Role or a `ClusterRole` to the operator.
fn binding(installation: &Installation, role: &Value) -> Value {
    let subject = match &installation.user {
        Some(user) if *user != installation.service_account_user() => {
            json!({ "apiGroup": RBAC, "kind": "User", "name": user })
        }
        _ => {
            json!({ "kind": "ServiceAccount", "name": installation.service_account(), "namespace": installation.namespace })
        }
    };
    json!({
        "apiVersion": format!("{RBAC}/v1"),
        "kind": if role["kind"] == "Role" { "RoleBinding" } else { "ClusterRoleBinding" },
        "metadata": role["metadata"],
        "roleRef": { "apiGroup": RBAC, "kind": role["kind"], "name": role["metadata"]["name"] },
        "subjects": [subject],
    })
}

/// Roles that Kubernetes aggregates into its own ones for people. Viewers can read everything, and editors can write
/// clusters. Only the operator writes children.
fn people(installation: &Installation) -> Vec<Value> {
    rules_of_people()
        .map(|(name, rules)| {
            let mut labels = installation.labels();
            labels.insert(format!("{RBAC}/aggregate-to-{name}"), "true".to_owned());
            let metadata = json!({ "name": format!("{}-{name}", installation.name()), "labels": labels });
            role("ClusterRole", &metadata, &rules)
        })
        .into()
}

/// The rules of all roles, for the chart.
pub(super) fn rules() -> Value {
    let people: Value = rules_of_people().into_iter().collect();
    json!({ "cluster": cluster_rules(), "namespaced": namespaced_rules(), "owners": owner_rules(),
 "own": own_rules(&[AUTHORITY]), "people": people })
}

fn rules_of_people() -> [(&'static str, Vec<Value>); 3] {
    let written = Kind::WRITTEN.map(Kind::plural);
    let kinds: Vec<_> = ChildKind::ALL.map(ChildKind::plural).into_iter().chain(written.clone()).collect();
    let view = rule(GROUP, &kinds, &["get", "list", "watch"]);
    let edit = rule(GROUP, &written, &["create", "update", "patch", "delete", "deletecollection"]);
    [("view", vec![view.clone()]), ("edit", vec![view.clone(), edit.clone()]), ("admin", vec![view, edit])]
}

/// Permissions in the operator's own namespace.
fn own_rules(certificates: &[impl AsRef<str>]) -> [Value; 3] {
    [
        // Leader election.
        rule("coordination.k8s.io", &["leases"], &["get", "create", "update"]),
        // Certificates of the webhooks.
        named(rule("", &["secrets"], &["get", "list", "watch", "patch"]), certificates),
        rule("", &["secrets"], &["create"]),
    ]
}

/// Permissions on resources without a namespace.
fn cluster_rules() -> Vec<Value> {
    vec![
        // Warn about volumes whose class does not exist or cannot grow.
        rule("storage.k8s.io", &["storageclasses"], WATCH),
        // Find the released backup volume of a database that should come back, and the node of a local volume.
        rule("", &["persistentvolumes"], &["get", "list"]),
        // Find a free node for a voter that shares one, and notice that the node of a local volume is gone.
        rule("", &["nodes"], WATCH),
        // Warn about pods whose priority class does not exist.
        rule("scheduling.k8s.io", &["priorityclasses"], WATCH),
        // Check that the operator is the user that the webhooks exempt.
        rule("authentication.k8s.io", &["selfsubjectreviews"], &["create"]),
        // Its uid identifies the Kubernetes cluster in the marks of topology roots and backups.
        named(rule("", &["namespaces"], &["get"]), &[IDENTITY]),
        own_webhooks(),
        own_crds(),
    ]
}

fn granted_in_namespaces(installation: &Installation) -> Vec<Value> {
    let for_owners = installation.values.rbac.change_owners.then(owner_rules);
    namespaced_rules().into_iter().chain(for_owners.into_iter().flatten()).collect()
}

/// Rules for changing an object's owner, which needs the permission to delete it where
/// OwnerReferencesPermissionEnforcement is on. The operator never deletes these kinds.
fn owner_rules() -> [Value; 2] {
    [("", "secrets"), (GROUP, &ChildKind::MultiAdmin.plural())]
        .map(|(group, kind)| rule(group, &[kind], &["delete"]))
}

/// Permissions in each namespace with clusters.
fn namespaced_rules() -> Vec<Value> {
    let written = Kind::WRITTEN.map(Kind::plural).to_vec();
    let children = ChildKind::ALL.map(ChildKind::plural).to_vec();
    let kinds = [written.clone(), children.clone()].concat();
    let subresource = |name: &str| kinds.iter().map(|kind| format!("{kind}/{name}")).collect::<Vec<_>>();
    vec![
        // People write these kinds.
        rule(GROUP, &written, WATCH),
        // After an upgrade, a migration writes former values into the spec once.
        rule(GROUP, &[Kind::Cluster.plural()], &["patch"]),
        // Schedules create backups, and delete old ones.
        rule(GROUP, &[Kind::Backup.plural()], &["get", "create", "delete"]),
        rule(GROUP, &children, KEEP),
        // A cluster has several of these, which may be removed. The admin server is released, or deleted with its cluster.
        rule(GROUP, &SEVERAL.map(ChildKind::plural), &["delete"]),
        rule(GROUP, &subresource("status"), &["patch"]),
        // Needed to set owner references with `blockOwnerDeletion`, if OwnerReferencesPermissionEnforcement is on.
        rule(GROUP, &subresource("finalizers"), &["update"]),
        // The server of a repository is deleted when the backups move away.
        rule("apps", &["deployments"], KEEP_AND_PRUNE),
        rule("apps", &["statefulsets"], KEEP_AND_PRUNE),
        rule("", &["services", "configmaps"], KEEP_AND_PRUNE),
        // Delete the claim of a lost instance, if the user allows it (`replaceLostInstances`), and the temporary
        // claims of restores and drills.
        rule("", &["persistentvolumeclaims"], &["get", "list", "watch", "create", "patch", "delete"]),
        // An instance keeps running while a quota has no room for its new pod.
        rule("", &["resourcequotas", "limitranges"], &["list"]),
        // Gateways and orchestrators have budgets only with some settings.
        rule("policy", &["poddisruptionbudgets"], KEEP_AND_PRUNE),
        // Restores and drills. The next Job replaces the last one.
        rule("batch", &["jobs"], &["get", "list", "watch", "create", "patch", "delete"]),
        // Policies are deleted when `networkPolicy.enabled` becomes false.
        rule("networking.k8s.io", &["networkpolicies"], KEEP_AND_PRUNE),
        // Let Prometheus find the pods of clusters. Deleted when `observability.podMonitor.enabled` becomes false.
        rule("monitoring.coreos.com", &["podmonitors"], KEEP_AND_PRUNE),
        // Passwords, connection Secrets, credentials and certificates, read by name only. None is ever deleted.
        // Only the metadata of the clusters' Secrets is watched, for which Kubernetes has no separate permission.
        rule("", &["secrets"], KEEP),
        // Rollouts: healthy pods are evicted, pods that serve nothing are deleted. A label puts a pod behind the Service
        // of the standbys.
        rule("", &["pods"], &["list", "watch", "patch", "delete"]),
        rule("", &["pods/eviction"], &["create"]),
        // Read the progress of pods that copy a backup, recover or are rewound.
        rule("", &["pods/log"], &["get"]),
        // Read why Kubernetes cannot create a pod, or provide its volume.
        rule("", &["events"], &["list"]),
        rule("events.k8s.io", &["events"], &["create", "patch"]),
    ]
}

/// Write the `caBundle` of the operator's own webhook configurations.
fn own_webhooks() -> Value {
    let resources = ["mutatingwebhookconfigurations", "validatingwebhookconfigurations"];
    let rule = rule("admissionregistration.k8s.io", &resources, &["list", "watch", "patch"]);
    named(rule, &[configuration::NAME])
}

/// Check that the definitions of the operator's kinds have the fields that it writes.
fn own_crds() -> Value {
    let rule = rule("apiextensions.k8s.io", &["customresourcedefinitions"], &["get"]);
    named(rule, &Kind::ALL.map(|kind| with_type!(kind, K => K::crd_name())))
}

fn named(mut rule: Value, names: &[impl AsRef<str>]) -> Value {
    rule["resourceNames"] = names.iter().map(|name| json!(name.as_ref())).collect();
    rule
}

fn rule(group: &str, resources: &[impl AsRef<str>], verbs: &[&str]) -> Value {
    let resources: Vec<&str> = resources.iter().map(AsRef::as_ref).collect();
    json!({ "apiGroups": [group], "resources": resources, "verbs": verbs })
}
