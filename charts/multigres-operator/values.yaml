# Name of the Deployment, the roles and most other objects. Empty: multigres-operator. The names of the Service, the
# webhook configurations, the admission policies, the Lease and the Secret multigres-operator-ca are fixed.
nameOverride: ""
# The same, with precedence over nameOverride. Names never contain that of the release.
fullnameOverride: ""

# Pods of the operator. All of them answer admission requests; one of them, the leader, reconciles.
replicas: 2

# Image of the operator: these parts, or the whole reference as one string, such as r.example/operator:v1.
image:
  # Registry, without a trailing slash. Empty: the default registry of the container runtime.
  registry: ""
  repository: multigres-operator
  # Empty: the chart's appVersion.
  tag: ""
  # Digest, such as sha256:…. If set, the tag is not used.
  digest: ""
  pullPolicy: IfNotPresent
# Secrets with credentials for the registry: [{name: …}].
imagePullSecrets: []

log:
  # error, warn, info, debug or trace, optionally with levels for single modules: info,multigres_webhooks=debug
  level: info
  # text or json.
  format: text

# Further arguments of the operator; `multigres-operator run --help` lists them. Prefer a value if there is one: the log,
# the certificate, the ports, the namespace and the user can be set only by values.
extraArgs: []
# Environment variables of the operator, in the form of a container's `env`.
extraEnv: []

crds:
  # Install and upgrade the CustomResourceDefinitions. Uninstalling the chart keeps them.
  create: true

rbac:
  # Add permissions for Multigres clusters to the Kubernetes roles view, edit and admin.
  aggregateClusterRoles: true
  # Add the verb delete for Secrets and MultiAdmins. API servers with OwnerReferencesPermissionEnforcement,
  # as on OpenShift, demand it before the operator may change their owner.
  changeOwners: false

serviceAccount:
  # False: use an existing ServiceAccount. The chart binds the permissions to it.
  create: true
  # Empty: multigres-operator.
  name: ""
  annotations: {}

# Namespaces in which the operator manages clusters. Empty: all namespaces. If the list is not empty, the operator has
# permissions only in these namespaces, and manifests are checked only there.
watchNamespaces: []

# DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

# Address on which the pods listen. [::] accepts IPv4 and IPv6. Use 0.0.0.0 if the nodes have net.ipv6.bindv6only=1, where [::]
# accepts IPv6 only.
listenAddress: "[::]"

webhook:
  # Port of the pods for admission requests.
  port: 9443
  # Seconds for which the API server waits for an answer, from 1 to 30. Without an answer, it refuses the change.
  timeoutSeconds: 5
  # Fail or Ignore. With Ignore, changes are stored unchecked while the operator does not answer, and new clusters
  # get no defaults.
  failurePolicy: Fail
  # Label selector (matchLabels, matchExpressions) for the namespaces in which manifests are checked. Empty: all.
  # The operator also manages clusters in other namespaces, but without checks, defaults and deletion protection.
  namespaceSelector: {}
  # Secret with tls.crt, tls.key and ca.crt that another program writes. Empty: the operator issues its own certificates.
  certificateSecret: ""
  certManager:
    # Let cert-manager issue the certificate.
    enabled: false
    # Issuer, which must write its authority into ca.crt: {name: …, kind: …}. Empty: the chart creates a self-signed
    # authority.
    issuerRef: {}

ops:
  # Port of the pods for /livez, /readyz and /metrics.
  port: 8080

service:
  # SingleStack, PreferDualStack or RequireDualStack. Empty: the default of the Kubernetes cluster.
  ipFamilyPolicy: ""
  # [IPv4], [IPv6], or both in the order of preference. Empty: the default of the Kubernetes cluster.
  ipFamilies: []

# Run the pods in the network of their nodes, if the API server cannot reach pods otherwise. The NetworkPolicies of
# clusters then block the operator, because they identify it by its pods. Allow the addresses of the nodes, as shown
# in docs/security.md.
hostNetwork: false
# With hostNetwork, ClusterFirst becomes ClusterFirstWithHostNet, because the operator needs the names of Services.
dnsPolicy: ClusterFirst

podDisruptionBudget:
  enabled: true

monitoring:
  podMonitor:
    # Create a PodMonitor for the Prometheus operator.
    enabled: false
    labels: {}
    interval: 30s
  clusterPodMonitor:
    # Create a PodMonitor for the pods of all clusters. Set `spec.observability` of a cluster to let its pods serve
    # metrics, and to allow Prometheus in its NetworkPolicies.
    enabled: false
    labels: {}
    interval: 30s
  prometheusRule:
    # Create a PrometheusRule with alerts for the Prometheus operator. docs/runbooks.md has a runbook for each alert.
    enabled: false
    labels: {}
  dashboard:
    # Create ConfigMaps with two dashboards, which Grafana's sidecar finds by their label.
    enabled: false
    labels:
      grafana_dashboard: "1"

networkPolicy:
  # Create a NetworkPolicy that allows only connections to the ports for admission and metrics.
  enabled: false
  # Clients that may read the metrics, as a list of NetworkPolicy peers. Empty: all.
  metricsClients: []

resources:
  requests:
    cpu: 100m
    memory: 128Mi
  limits:
    memory: 512Mi

# Set a security context to null to remove it, for platforms that assign the user.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  seccompProfile:
    type: RuntimeDefault
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop:
    - ALL

priorityClassName: ""
podAnnotations: {}
podLabels: {}
# Labels of every object of the chart except the CustomResourceDefinitions.
commonLabels: {}
# Update strategy of the Deployment.
updateStrategy: {}
# Empty: the pods are spread over nodes if possible.
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
affinity: {}
