use std::time::Duration;

use clap::{Args, Command, FromArgMatches};
use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
    ValidatingWebhookConfiguration,
};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{Namespace, Service, ServiceAccount};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::api::rbac::v1::{ClusterRole, ClusterRoleBinding, PolicyRule, Role, RoleBinding};
use multigres_webhooks::wire::configuration;
use serde::de::DeserializeOwned;

use super::*;
use crate::server::ServerArgs;

fn manifests(args: &ManifestsArgs) -> Vec<Value> {
    super::manifests(args).unwrap()
}

fn args() -> ManifestsArgs {
    ManifestsArgs {
        namespace: "ops".to_owned(),
        image: Some("registry.example/operator:v1".to_owned()),
        replicas: Some(3),
        ..ManifestsArgs::default()
    }
}

fn outside() -> ManifestsArgs {
    ManifestsArgs { webhook_url: Some("https://127.0.0.1:9443".to_owned()), ..args() }
}

fn kinds(objects: &[Value]) -> Vec<&str> {
    objects.iter().map(|object| object["kind"].as_str().unwrap()).collect()
}

fn find<K: DeserializeOwned>(objects: &[Value], kind: &str) -> K {
    let object = objects.iter().find(|object| object["kind"] == kind).unwrap();
    serde_json::from_value(object.clone()).unwrap()
}

/// Parses and serializes an object. Fields that the type does not have would be lost.
fn through<K: DeserializeOwned + serde::Serialize>(object: &Value) -> Value {
    json!(serde_json::from_value::<K>(object.clone()).unwrap())
}

#[test]
fn every_manifest_is_valid_for_its_kind() {
    for object in manifests(&args()) {
        let through = match object["kind"].as_str().unwrap() {
            "Namespace" => through::<Namespace>(&object),
            "ServiceAccount" => through::<ServiceAccount>(&object),
            "ClusterRole" => through::<ClusterRole>(&object),
            "ClusterRoleBinding" => through::<ClusterRoleBinding>(&object),
            "Role" => through::<Role>(&object),
            "RoleBinding" => through::<RoleBinding>(&object),
            "Service" => through::<Service>(&object),
            "Deployment" => through::<Deployment>(&object),
            "PodDisruptionBudget" => through::<PodDisruptionBudget>(&object),
            "MutatingWebhookConfiguration" => through::<MutatingWebhookConfiguration>(&object),
            "ValidatingWebhookConfiguration" => through::<ValidatingWebhookConfiguration>(&object),
            "ValidatingAdmissionPolicy" => through::<ValidatingAdmissionPolicy>(&object),
            "ValidatingAdmissionPolicyBinding" => through::<ValidatingAdmissionPolicyBinding>(&object),
            kind => panic!("{kind} is not expected"),
        };
        assert_json_diff::assert_json_eq!(object, through);
    }
}

#[test]
fn an_operator_outside_the_cluster_has_webhook_urls_and_no_pods() {
    let (inside, outside) = (manifests(&args()), manifests(&outside()));
    let pods = ["Service", "Deployment", "PodDisruptionBudget"];
    let rest: Vec<_> = kinds(&inside).into_iter().filter(|kind| !pods.contains(kind)).collect();
    assert_eq!(kinds(&outside), rest);

    let webhooks: ValidatingWebhookConfiguration = find(&outside, "ValidatingWebhookConfiguration");
    for webhook in webhooks.webhooks.unwrap() {
        assert!(webhook.client_config.url.unwrap().starts_with("https://127.0.0.1:9443/"));
    }
}

/// Follows a review from the webhook configuration to the Service, the pod's port, and the address on which the
/// operator listens.
#[test]
fn the_webhooks_lead_to_the_port_of_the_operator() {
    let objects = manifests(&args());
    let service: Service = find(&objects, "Service");
    let deployment: Deployment = find(&objects, "Deployment");
    let configuration: MutatingWebhookConfiguration = find(&objects, "MutatingWebhookConfiguration");
    let (service, template) = ((service.metadata, service.spec.unwrap()), deployment.spec.unwrap().template);

    for webhook in configuration.webhooks.unwrap() {
        let reference = webhook.client_config.service.unwrap();
        assert_eq!(Some(&reference.name), service.0.name.as_ref());
        assert_eq!(Some(&reference.namespace), service.0.namespace.as_ref());
        let port = &service.1.ports.as_ref().unwrap()[0];
        assert_eq!(reference.port, Some(port.port));
        assert_eq!(service_names("ops")[0], format!("{}.{}.svc", reference.name, reference.namespace));
    }
    assert_eq!(service.1.selector, template.metadata.unwrap().labels);

    let ports = template.spec.unwrap().containers.remove(0).ports.unwrap();
    let listening = default_arguments();
    for (name, address) in [("webhooks", listening.webhook_address), ("ops", listening.ops_address)] {
        let port = ports.iter().find(|port| port.name.as_deref() == Some(name)).unwrap();
        assert_eq!(port.container_port, i32::from(address.port()));
    }
}

#[test]
fn the_webhooks_exempt_the_user_of_the_operator() {
    for (user, name, subject) in [
        (None, "system:serviceaccount:ops:multigres-operator", "ServiceAccount"),
        (Some("jane".to_owned()), "jane", "User"),
    ] {
        let objects = manifests(&ManifestsArgs { user, ..outside() });
        let binding: ClusterRoleBinding = find(&objects, "ClusterRoleBinding");
        assert_eq!(binding.subjects.unwrap()[0].kind, subject);
        let webhooks: MutatingWebhookConfiguration = find(&objects, "MutatingWebhookConfiguration");
        for webhook in webhooks.webhooks.unwrap() {
            let conditions = webhook.match_conditions.unwrap();
            assert!(conditions.iter().any(|condition| condition.expression.contains(&format!("'{name}'"))));
        }
    }
}

/// The arguments of the servers without any settings.
fn default_arguments() -> ServerArgs {
    let none = ServerArgs::augment_args(Command::new("run")).get_matches_from(["run"]);
    ServerArgs::from_arg_matches(&none).unwrap()
}

/// If a replica ends by itself, for example because it has lost its Lease, API servers use it until its probes have
/// failed.
#[test]
fn a_stopping_replica_answers_until_api_servers_use_others() {
    /// Number of failed probes after which a pod is not ready, if the manifest sets none.
    const THRESHOLD: i32 = 3;
    /// Time until all nodes know that a pod is not ready.
    const PROPAGATION: Duration = Duration::from_secs(2);
    let seconds = |count: i64| Duration::from_secs(count.try_into().unwrap());
    let deployment: Deployment = find(&manifests(&args()), "Deployment");
    let mut pod = deployment.spec.unwrap().template.spec.unwrap();
    let killed = seconds(pod.termination_grace_period_seconds.unwrap());
    let probe = pod.containers.remove(0).readiness_probe.unwrap();
    let threshold = probe.failure_threshold.unwrap_or(THRESHOLD);
    let unready = seconds((probe.period_seconds.unwrap() * threshold).into());
    let ServerArgs { drain, grace, .. } = default_arguments();
    assert!(drain >= unready + PROPAGATION, "{drain:?}");
    assert!(drain + grace < killed, "{drain:?} and {grace:?}");
}

fn verbs<'a>(rules: &'a [PolicyRule], group: &str, resource: &str) -> Vec<&'a str> {
    let all = |list: &Option<Vec<String>>, name: &str| list.iter().flatten().any(|have| have == name);
    let rules = rules.iter().filter(|rule| all(&rule.api_groups, group) && all(&rule.resources, resource));
    rules.flat_map(|rule| rule.verbs.iter().map(String::as_str)).collect()
}

#[test]
fn the_operator_has_minimal_permissions() {
    let role: ClusterRole = find(&manifests(&args()), "ClusterRole");
    let rules = role.rules.unwrap();
    for rule in &rules {
        for list in [Some(&rule.verbs), rule.api_groups.as_ref(), rule.resources.as_ref()] {
            assert!(list.is_some_and(|list| !list.is_empty() && !list.contains(&"*".to_owned())), "{rule:?}");
        }
    }
    assert_eq!(
        verbs(&rules, "", "secrets"),
        ["get", "list", "watch", "create", "update", "patch"],
        "no Secret is ever deleted"
    );
    assert_eq!(verbs(&rules, "", "pods"), ["list", "watch", "patch", "delete"]);
    assert_eq!(
        verbs(&rules, "", "persistentvolumeclaims"),
        ["get", "list", "watch", "create", "patch", "delete"]
    );
    assert_eq!(verbs(&rules, "multigres.com", "multigresclusters"), ["list", "watch", "patch"]);
    assert_eq!(verbs(&rules, "multigres.com", "multishards/status"), ["patch"]);
    assert!(verbs(&rules, "apps", "daemonsets").is_empty());
    for rule in
        rules.iter().filter(|rule| rule.api_groups == Some(vec!["admissionregistration.k8s.io".to_owned()]))
    {
        assert_eq!(rule.resource_names, Some(vec![configuration::NAME.to_owned()]));
        assert_eq!(rule.verbs, ["list", "watch", "patch"]);
    }
}

#[test]
fn the_operator_may_delete_each_kind_that_it_prunes() {
    let rules = find::<ClusterRole>(&manifests(&args()), "ClusterRole").rules.unwrap();
    for kind in crate::controllers::workload_kinds() {
        assert!(verbs(&rules, &kind.group, &kind.plural).contains(&"delete"), "{}", kind.plural);
    }
}

#[test]
fn manifests_are_printed_as_yaml() {
    let mut yaml = Vec::new();
    args().run(&mut yaml).unwrap();
    let read: Vec<Value> = serde_saphyr::from_multiple(std::str::from_utf8(&yaml).unwrap()).unwrap();
    assert_eq!(read, manifests(&args()));
}

#[test]
fn webhook_urls_must_use_https() {
    for (url, good) in [
        ("https://127.0.0.1:9443", true),
        ("https://operator.example:443/", true),
        ("http://127.0.0.1:9443", false),
        ("https://", false),
        ("https://user@host", false),
        ("127.0.0.1:9443", false),
    ] {
        assert_eq!(https_url(url).is_ok(), good, "{url}");
    }
}

#[test]
fn watched_namespaces_limit_permissions_and_webhooks() {
    let namespaces = ["shop", "bank"].map(str::to_owned).to_vec();
    let objects = manifests(&ManifestsArgs { watch_namespaces: namespaces, ..args() });
    let role: ClusterRole = find(&objects, "ClusterRole");
    let mut resources: Vec<String> =
        role.rules.unwrap().into_iter().flat_map(|rule| rule.resources.unwrap()).collect();
    resources.sort();
    let expected = [
        "customresourcedefinitions",
        "mutatingwebhookconfigurations",
        "namespaces",
        "nodes",
        "persistentvolumes",
        "priorityclasses",
        "selfsubjectreviews",
        "storageclasses",
        "validatingwebhookconfigurations",
    ];
    assert_eq!(resources, expected);
    for namespace in ["shop", "bank"] {
        let in_namespace = |kind: &str| {
            objects
                .iter()
                .filter(|object| object["kind"] == kind && object["metadata"]["namespace"] == namespace)
                .count()
        };
        assert_eq!((in_namespace("Role"), in_namespace("RoleBinding")), (1, 1));
    }
    for object in objects.iter().filter(|object| object["kind"].as_str().unwrap().contains("Webhook")) {
        for webhook in object["webhooks"].as_array().unwrap() {
            let selected = &webhook["namespaceSelector"]["matchExpressions"][1];
            assert_eq!(selected["values"], json!(["shop", "bank"]), "{webhook:#}");
        }
    }
    let deployment: Deployment = find(&objects, "Deployment");
    let args = deployment.spec.unwrap().template.spec.unwrap().containers.remove(0).args.unwrap();
    assert_eq!(args, ["run", "--watch-namespace=shop", "--watch-namespace=bank"]);
}

#[test]
fn the_operator_may_read_a_provided_certificate() {
    let certificate_secret = Some("webhook-tls".to_owned());
    let arguments = vec!["--log-format=json".to_owned()];
    let objects = manifests(&ManifestsArgs { certificate_secret, arguments, ..args() });
    let deployment: Deployment = find(&objects, "Deployment");
    let args = deployment.spec.unwrap().template.spec.unwrap().containers.remove(0).args.unwrap();
    assert_eq!(args, ["run", "--certificate-secret=webhook-tls", "--log-format=json"]);
    let role: Role = find(&objects, "Role");
    let names = role.rules.unwrap().into_iter().find_map(|rule| rule.resource_names).unwrap();
    assert_eq!(names, ["multigres-operator-ca", "webhook-tls"]);
}

#[test]
fn options_take_precedence_over_values() {
    let values = json!({
        "replicas": 5,
        "image": { "tag": "other" },
        "watchNamespaces": ["bank"],
        "webhook": { "certManager": { "enabled": true } },
    });
    let options = ManifestsArgs {
        watch_namespaces: vec!["shop".to_owned()],
        certificate_secret: Some("tls".to_owned()),
        ..args()
    };
    assert_eq!(manifests(&ManifestsArgs { values: vec![values], ..options.clone() }), manifests(&options));
}

#[test]
fn aggregated_roles_allow_edits_of_clusters_but_not_of_children() {
    let objects = manifests(&args());
    for (role, may_edit) in [("view", false), ("edit", true), ("admin", true)] {
        let name = format!("multigres-operator-{role}");
        let found = objects.iter().find(|object| object["metadata"]["name"] == name).unwrap();
        assert_eq!(
            found["metadata"]["labels"][format!("rbac.authorization.k8s.io/aggregate-to-{role}")],
            "true"
        );
        let rules: Vec<PolicyRule> = serde_json::from_value(found["rules"].clone()).unwrap();
        assert_eq!(verbs(&rules, "multigres.com", "multishards"), ["get", "list", "watch"]);
        assert_eq!(
            verbs(&rules, "multigres.com", "multigresclusters").contains(&"patch"),
            may_edit,
            "{role}"
        );
    }
}
