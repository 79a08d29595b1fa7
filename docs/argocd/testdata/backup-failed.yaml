apiVersion: multigres.com/v1alpha1
kind: MultigresBackup
metadata:
  generation: 1
  name: nightly
status:
  observedGeneration: 1
  conditions:
  - lastTransitionTime: "2026-01-02T03:04:05Z"
    message: "Shard default/0-inf: the repository is full"
    observedGeneration: 1
    reason: BackupFailed
    status: "False"
    type: Complete
  - lastTransitionTime: "2026-01-02T03:04:05Z"
    message: "Shard default/0-inf: the repository is full"
    observedGeneration: 1
    reason: BackupFailed
    status: "True"
    type: Failed
  - lastTransitionTime: "2026-01-02T03:04:05Z"
    message: The backup has ended.
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2026-01-02T03:04:05Z"
    message: The backup has ended.
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Stalled
  completionTime: "2026-01-02T03:04:05Z"
  shards:
  - tableGroup: default
    shard: 0-inf
    jobId: ""
    fromPrimary: false
    verified: false
    error: the repository is full
    completionTime: "2026-01-02T03:04:05Z"
