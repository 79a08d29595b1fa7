apiVersion: multigres.com/v1alpha1
kind: MultigresBackup
metadata:
  generation: 1
  name: nightly
status:
  observedGeneration: 1
  conditions:
  - lastTransitionTime: "2026-01-02T03:04:05Z"
    message: Every shard has its backup.
    observedGeneration: 1
    reason: BackupComplete
    status: "True"
    type: Complete
  - lastTransitionTime: "2026-01-02T03:04:05Z"
    message: Every shard has its backup.
    observedGeneration: 1
    reason: BackupComplete
    status: "False"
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
  recoverableFrom: "2026-01-02T03:04:05Z"
  shards:
  - tableGroup: default
    shard: 0-inf
    jobId: ""
    fromPrimary: false
    verified: false
    completionTime: "2026-01-02T03:04:05Z"
