//! The admission policies that extend `deletionProtection` to the namespace and the volumes of a cluster.
//!
//! The API server evaluates them itself, once for each cluster in the namespace of a request. So they hold while the
//! operator is down, they need no permissions or marks, and no other namespace depends on the operator.
//!
//! A finalizer would block the deletion of namespaces while no operator runs, and would come too late for a namespace. The policies
//! allow a request if the API server cannot read the clusters, or a missing CustomResourceDefinition would block all namespaces.

use multigres_crds::GROUP;
use multigres_crds::kind::{ChildKind, Kind};
use multigres_crds::labels::{ALLOW_DELETION, CLUSTER};
use multigres_crds::v1alpha1::VERSION;
use multigres_webhooks::wire::configuration::asked_by_others;
use serde_json::{Value, json};

use super::{Installation, NAME, webhooks};

const API_VERSION: &str = "admissionregistration.k8s.io/v1";
const IS_PROTECTED: &str = "has(params.spec.deletionProtection) && params.spec.deletionProtection == true";
/// A deletion that has begun cannot be undone, and must be able to finish.
const NOT_TERMINATING: &str = "!has(oldObject.metadata.deletionTimestamp)";

/// The policies and their bindings.
pub(super) fn objects(installation: &Installation) -> [Value; 5] {
    let (namespaces, volumes) = (format!("{NAME}-namespaces"), format!("{NAME}-volumes"));
    [
        policy(installation, &namespaces, of_namespaces()),
        policy(installation, &volumes, of_volumes(&installation.operator_user())),
        binding(installation, &namespaces, &namespaces, "Deny"),
        // A refusal names only one cluster, but there is a warning for each.
        binding(installation, &format!("{namespaces}-warnings"), &namespaces, "Warn"),
        binding(installation, &volumes, &volumes, "Deny"),
    ]
}

/// The objects that a policy refuses to delete.
struct Refusals {
    resources: Vec<Value>,
    objects: Value,
    conditions: Vec<Value>,
    validations: Vec<Value>,
}

fn of_namespaces() -> Refusals {
    let message = "'MultigresCluster \"' + params.metadata.name + '\" in this namespace is protected from deletion: \
                   set its spec.deletionProtection to false first'";
    Refusals {
        resources: vec![deletion_of("", "namespaces", "Cluster")],
        objects: json!({}),
        conditions: Vec::new(),
        validations: vec![validation("false", message)],
    }
}

/// The garbage collector is exempt, because it deletes the claims of instances that were scaled away. So a StatefulSet
/// that owns claims is protected too.
fn of_volumes(operator_user: &str) -> Refusals {
    let problem = "'it would delete data of MultigresCluster \"' + params.metadata.name + '\", which has deletionProtection: '";
    let claim_may_go = format!(
        "request.kind.kind != 'PersistentVolumeClaim' || !has(dyn(oldObject.spec).volumeName) \
         || oldObject.metadata.?annotations[?'{ALLOW_DELETION}'].orValue('') == 'true'"
    );
    let annotate = format!(
        "{problem} + 'if you mean to, first run: kubectl --namespace ' + request.namespace + ' annotate pvc ' \
         + oldObject.metadata.name + ' {ALLOW_DELETION}=true'"
    );
    let set_may_go = "dyn(oldObject.spec).?persistentVolumeClaimRetentionPolicy.?whenDeleted.orValue('') != 'Delete' \
                      || dyn(request).?options.?propagationPolicy.orValue('') == 'Orphan'";
    Refusals {
        resources: vec![
            deletion_of("", "persistentvolumeclaims", "Namespaced"),
            deletion_of("apps", "statefulsets", "Namespaced"),
        ],
        objects: json!({ "matchExpressions": [{ "key": CLUSTER, "operator": "Exists" }] }),
        conditions: vec![
            json!(asked_by_others(operator_user, Kind::Child(ChildKind::MultiShard))),
            condition(
                "of-this-cluster",
                &format!("oldObject.metadata.labels['{CLUSTER}'] == params.metadata.name"),
            ),
        ],
        validations: vec![
            validation(&claim_may_go, &annotate),
            validation(set_may_go, &format!("{problem} + 'use --cascade=orphan'")),
        ],
    }
}

/// Every field is set explicitly, so that GitOps tools see no defaults of the API server.
fn policy(installation: &Installation, name: &str, refusals: Refusals) -> Value {
    let common =
        [condition("deletion-protected", IS_PROTECTED), condition("not-terminating", NOT_TERMINATING)];
    let spec = json!({
        // Otherwise, no namespace could be deleted while the definition of the clusters is missing.
        "failurePolicy": "Ignore",
        "paramKind": { "apiVersion": format!("{GROUP}/{VERSION}"), "kind": "MultigresCluster" },
        "matchConstraints": {
            "matchPolicy": "Equivalent",
            "namespaceSelector": webhooks::namespace_selector(&installation.values),
            "objectSelector": refusals.objects,
            "resourceRules": refusals.resources,
        },
        "matchConditions": common.into_iter().chain(refusals.conditions).collect::<Value>(),
        "validations": refusals.validations,
    });
    object(installation, "ValidatingAdmissionPolicy", name, &spec)
}

/// Without a namespace of its own, the reference selects the clusters in that of the request. A Namespace is in itself.
fn binding(installation: &Installation, name: &str, policy: &str, action: &str) -> Value {
    let clusters = json!({ "selector": {}, "parameterNotFoundAction": "Allow" });
    let spec = json!({ "policyName": policy, "paramRef": clusters, "validationActions": [action] });
    object(installation, "ValidatingAdmissionPolicyBinding", name, &spec)
}

fn object(installation: &Installation, kind: &str, name: &str, spec: &Value) -> Value {
    let metadata = json!({ "name": name, "labels": installation.labels() });
    json!({ "apiVersion": API_VERSION, "kind": kind, "metadata": metadata, "spec": spec })
}

fn deletion_of(group: &str, resource: &str, scope: &str) -> Value {
    json!({ "apiGroups": [group], "apiVersions": ["v1"], "operations": ["DELETE"], "resources": [resource], "scope": scope })
}

fn condition(name: &str, expression: &str) -> Value {
    json!({ "name": name, "expression": expression })
}

fn validation(is_allowed: &str, message: &str) -> Value {
    json!({ "expression": is_allowed, "messageExpression": message, "reason": "Forbidden" })
}
