apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata:
  generation: 1
  name: small
  namespace: multigres
status:
  observedGeneration: 1
  conditions:
  - lastTransitionTime: "1970-01-01T00:00:00Z"
    message: another cluster has it
    observedGeneration: 1
    reason: ApplyFailed
    status: "False"
    type: Ready
  - lastTransitionTime: "1970-01-01T00:00:00Z"
    message: All components are available.
    observedGeneration: 1
    reason: Available
    status: "True"
    type: Available
  - lastTransitionTime: "1970-01-01T00:00:00Z"
    message: another cluster has it
    observedGeneration: 1
    reason: ApplyFailed
    status: "True"
    type: Progressing
  - lastTransitionTime: "1970-01-01T00:00:00Z"
    message: another cluster has it
    observedGeneration: 1
    reason: ApplyFailed
    status: "True"
    type: Reconciling
  - lastTransitionTime: "1970-01-01T00:00:00Z"
    message: Nothing blocks the reconciliation.
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Stalled
  summary:
    instances: 3/3
    writes: "True"
    version: v0.1.0
  globalTopoServer:
    etcd:
      available: "True"
  cells:
    a:
      gatewayAvailable: "True"
  databases:
    app:
      desiredInstances: 3
      readyInstances: 3
      servingWrites: "True"
      initialized: Unknown
      shards:
      - tableGroup: default
        keyRange: 0-inf
        host: small-app-default-0-inf-primary.multigres.svc
        port: 5432
        secret: small-app-connection
  admin:
    available: "True"
    serviceName: ""
  orchestrator:
    available: "True"
  children:
  - kind: MultiAdmin
    name: small-admin
  - kind: MultiCell
    name: small-a
  - kind: MultiOrch
    name: small-orch
  - kind: MultiShard
    name: small-app-default-0-inf
  - kind: TopoServer
    name: small-etcd
  format: 10
