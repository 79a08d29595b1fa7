//! The parts that all pods have in common.

use k8s_openapi::api::core::v1::{
    Container, LocalObjectReference, PodAffinityTerm, PodSecurityContext, PodSpec, PodTemplateSpec,
    SeccompProfile, Sysctl, TopologySpreadConstraint, Volume,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelectorRequirement;
use kube::api::ObjectMeta;
use multigres_crds::labels::Labels;
use multigres_crds::v1alpha1::{ImagePullPolicy, Placement, PodSettings, StringMap};

use super::object::{selector, unless_empty};

/// Annotation with the time at which the user last requested new pods.
pub const RESTARTED_AT: &str = "multigres.com/restarted-at";

/// The value of [`RESTARTED_AT`].
pub fn restart_time(settings: &PodSettings) -> Option<String> {
    Some(settings.restarted_at.as_ref()?.0.strftime("%Y-%m-%dT%H:%M:%SZ").to_string())
}

/// Annotations for changes to Secrets that pods read only when they start. Each is absent until its Secret changes
/// for the first time, so that no pod restarts only because of the annotation.
pub mod renewed {
    /// Certificate of a gateway.
    pub const CERTIFICATE: &str = "multigres.com/certificate";
    /// Certificate that the components present to each other.
    pub const INTERNAL: &str = "multigres.com/internal-certificate";
    /// Password of the superuser.
    pub const PASSWORD: &str = "multigres.com/password-version";
    /// Not a Secret: the topology, in which pods register only when they start.
    pub const TOPOLOGY: &str = "multigres.com/topology-lost-at";
}

/// Adds an annotation to a pod template, if it has a value.
pub fn annotate(template: &mut PodTemplateSpec, name: &str, value: Option<&String>) {
    if let Some(value) = value {
        let annotations = template.metadata.get_or_insert_default().annotations.get_or_insert_default();
        annotations.insert(name.to_owned(), value.clone());
    }
}

/// Makes the kernel close an idle connection soon after its peer has died. Multigres v0.1.0 sends no pings to etcd, so a
/// watch would miss all changes for two hours after the node of its member has failed.
pub fn add_keepalives(template: &mut PodTemplateSpec) {
    let sysctl = |(name, value): (&str, u8)| Sysctl {
        name: format!("net.ipv4.tcp_keepalive_{name}"),
        value: value.to_string(),
    };
    let context = template.spec.get_or_insert_default().security_context.get_or_insert_default();
    context.sysctls = Some([("time", 2), ("intvl", 1), ("probes", 4)].map(sysctl).into());
}

/// The label that tells nodes apart.
const NODE: &str = "kubernetes.io/hostname";

/// The user `postgres` of the images. initdb needs a user with a name, and pgctld and multipooler must run as the
/// same one.
const USER: i64 = 999;
/// Enough time for a component to drain, and for a pooler to shut down PostgreSQL.
const TERMINATION_GRACE_SECONDS: i64 = 60;

/// Labels that keep a pod out of Istio, with sidecars or without.
const NO_ISTIO: [(&str, &str); 2] =
    [("sidecar.istio.io/inject", "false"), ("istio.io/dataplane-mode", "none")];
/// Annotation that keeps a pod out of Linkerd.
const NO_LINKERD: (&str, &str) = ("linkerd.io/inject", "disabled");

/// The pods of one workload.
pub struct Pod<'a> {
    /// Labels of the operator.
    pub labels: &'a Labels,
    /// Labels of the pods that should be spread over nodes.
    pub spread: StringMap,
    /// Settings that all pods of the cluster share.
    pub settings: &'a PodSettings,
    /// Constraints on the nodes that the pods may run on.
    pub placement: Option<&'a Placement>,
    /// Labels that the user adds.
    pub custom_labels: &'a StringMap,
    /// Annotations that the user adds.
    pub custom_annotations: &'a StringMap,
    /// ServiceAccount of the pods.
    pub service_account: Option<&'a String>,
    /// Init containers and sidecars, in the order in which they start.
    pub sidecars: Vec<Container>,
    /// Containers.
    pub containers: Vec<Container>,
    /// Volumes that are not created from claim templates.
    pub volumes: Vec<Volume>,
}

impl Pod<'_> {
    /// Builds the pod template.
    pub fn template(self) -> PodTemplateSpec {
        PodTemplateSpec { metadata: Some(self.metadata()), spec: Some(self.spec()) }
    }

    fn metadata(&self) -> ObjectMeta {
        let mut annotations = self.custom_annotations.clone();
        annotations.extend(restart_time(self.settings).map(|time| (RESTARTED_AT.to_owned(), time)));
        let mut custom = self.settings.object_labels.clone();
        custom.extend(self.custom_labels.clone());
        let mut labels = self.labels.pod(&custom);
        // A proxy takes the port of the admin server, and keeps Jobs from completing. The user's values win.
        for (key, value) in NO_ISTIO {
            labels.entry(key.to_owned()).or_insert_with(|| value.to_owned());
        }
        annotations.entry(NO_LINKERD.0.to_owned()).or_insert_with(|| NO_LINKERD.1.to_owned());
        ObjectMeta { labels: Some(labels), annotations: Some(annotations), ..ObjectMeta::default() }
    }

    fn spec(self) -> PodSpec {
        let pull_secrets = self.settings.image_pull_secrets.iter();
        let pull_secrets = pull_secrets.map(|secret| LocalObjectReference { name: secret.name.clone() });
        let pull = |container| with_pull_policy(container, self.settings.image_pull_policy);
        let spec = PodSpec {
            automount_service_account_token: Some(false),
            // These environment variables would conflict with the components' own configuration.
            enable_service_links: Some(false),
            image_pull_secrets: unless_empty(&pull_secrets.collect()),
            security_context: Some(security_context(self.settings)),
            service_account_name: self.service_account.cloned(),
            termination_grace_period_seconds: Some(TERMINATION_GRACE_SECONDS),
            topology_spread_constraints: Some(vec![spread_over_nodes(self.spread)]),
            init_containers: unless_empty(&self.sidecars.into_iter().map(pull).collect()),
            containers: self.containers.into_iter().map(pull).collect(),
            volumes: unless_empty(&self.volumes),
            ..PodSpec::default()
        };
        place(spec, self.placement)
    }
}

fn with_pull_policy(container: Container, policy: Option<ImagePullPolicy>) -> Container {
    Container { image_pull_policy: policy.map(|policy| policy.as_str().to_owned()), ..container }
}

/// Satisfies the restricted Pod Security Standard. The kubelet changes the permissions of files only if the root of
/// the volume has the wrong ones. Otherwise it would make PostgreSQL's password file readable for the group each
/// time, and libpq would ignore the file.
fn security_context(settings: &PodSettings) -> PodSecurityContext {
    let id = (settings.assigned_user_ids != Some(true)).then_some(USER);
    PodSecurityContext {
        run_as_non_root: Some(true),
        run_as_user: id,
        run_as_group: id,
        fs_group: id,
        fs_group_change_policy: Some("OnRootMismatch".to_owned()),
        seccomp_profile: Some(SeccompProfile { type_: "RuntimeDefault".to_owned(), localhost_profile: None }),
        ..PodSecurityContext::default()
    }
}

fn spread_over_nodes(labels: StringMap) -> TopologySpreadConstraint {
    TopologySpreadConstraint {
        label_selector: Some(selector(labels)),
        max_skew: 1,
        topology_key: NODE.to_owned(),
        when_unsatisfiable: "ScheduleAnyway".to_owned(),
        ..TopologySpreadConstraint::default()
    }
}

/// Spreads a pod without regard to those that have a label.
pub fn spread_without(pod: &mut PodSpec, label: &str) {
    let lacks =
        LabelSelectorRequirement { key: label.to_owned(), operator: "DoesNotExist".to_owned(), values: None };
    for constraint in pod.topology_spread_constraints.iter_mut().flatten() {
        constraint.label_selector.get_or_insert_default().match_expressions = Some(vec![lacks.clone()]);
    }
}

/// Spreads the pods of each template of a Deployment on their own. Otherwise, the old pods of a rollout count too, and
/// all new ones may get the same node.
pub fn spread_each_template(pod: &mut PodSpec) {
    for constraint in pod.topology_spread_constraints.iter_mut().flatten() {
        constraint.match_label_keys = Some(vec!["pod-template-hash".to_owned()]);
    }
}

/// Selects the nodes of the pods with these labels.
pub fn beside(labels: StringMap) -> PodAffinityTerm {
    PodAffinityTerm {
        label_selector: Some(selector(labels)),
        topology_key: NODE.to_owned(),
        ..PodAffinityTerm::default()
    }
}

/// Keeps the pods with these labels on one node, instead of spreading them.
pub fn keep_together(pod: &mut PodSpec, labels: StringMap) {
    pod.topology_spread_constraints = None;
    let affinity = pod.affinity.get_or_insert_default().pod_affinity.get_or_insert_default();
    affinity.required_during_scheduling_ignored_during_execution.get_or_insert_default().push(beside(labels));
}

fn place(spec: PodSpec, placement: Option<&Placement>) -> PodSpec {
    let Some(placement) = placement else { return spec };
    let mut nodes = placement.node_selector.clone();
    if let Some(zone) = &placement.zone {
        nodes.insert("topology.kubernetes.io/zone".to_owned(), zone.clone());
    }
    PodSpec {
        node_selector: unless_empty(&nodes),
        tolerations: unless_empty(&placement.tolerations),
        affinity: placement.affinity.clone(),
        priority_class_name: placement.priority_class_name.clone(),
        ..spec
    }
}
