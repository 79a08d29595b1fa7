tests:
- healthStatus:
    status: Progressing
    message: The operator has not looked at this version yet.
  inputPath: testdata/cluster-just-created.yaml
- healthStatus:
    status: Healthy
    message: "Ready: The cluster is ready. A change waits for the window of Sun 2026-01-04 02:00 UTC: app/0-inf: 3 pods restart one at a time, primary last. To start it now, use kubectl multigres proceed."
  inputPath: testdata/cluster-awaiting-window.yaml
- healthStatus:
    status: Progressing
    message: "Creating: MultiShard small-app-default-0-inf does not exist yet."
  inputPath: testdata/cluster-creating.yaml
- healthStatus:
    status: Progressing
    message: "PodsNotReady: MultiShard small-app-default-0-inf: 1 of 3 pods are up to date"
  inputPath: testdata/cluster-pods-not-ready.yaml
- healthStatus:
    status: Progressing
    message: "RollingOut: MultiShard small-app-default-0-inf: 1 of 3 pods are up to date"
  inputPath: testdata/cluster-rolling-out.yaml
- healthStatus:
    status: Progressing
    message: "Reconciling: MultiShard small-app-default-0-inf: its current spec has not been reconciled yet"
  inputPath: testdata/cluster-child-not-looked-at.yaml
- healthStatus:
    status: Progressing
    message: "ApplyFailed: another cluster has it"
  inputPath: testdata/cluster-retrying.yaml
- healthStatus:
    status: Progressing
    message: "Unknown: Database \"app\": its availability is unknown."
  inputPath: testdata/cluster-not-known-to-serve.yaml
- healthStatus:
    status: Healthy
    message: "Ready: The cluster is ready."
  inputPath: testdata/cluster-ready.yaml
- healthStatus:
    status: Progressing
    message: The operator has not looked at this version yet.
  inputPath: testdata/cluster-changed.yaml
- healthStatus:
    status: Degraded
    message: "Unavailable: Database \"app\" is not available."
  inputPath: testdata/cluster-not-serving.yaml
- healthStatus:
    status: Degraded
    message: "TopologyConflict: another cluster has it"
  inputPath: testdata/cluster-stalled.yaml
- healthStatus:
    status: Degraded
    message: "NameTaken: MultiShard small-app-default-0-inf: 1 of 3 pods are up to date"
  inputPath: testdata/cluster-child-stalled.yaml
- healthStatus:
    status: Suspended
    message: "Paused: The operator writes nothing until the cluster is unpaused."
  inputPath: testdata/cluster-paused.yaml
- healthStatus:
    status: Progressing
    message: Pending deletion
  inputPath: testdata/cluster-deleted.yaml
- healthStatus:
    status: Progressing
    message: The operator has not looked at this version yet.
  inputPath: testdata/shard-just-created.yaml
- healthStatus:
    status: Progressing
    message: "Creating: Service small-app-default-0-inf does not exist yet"
  inputPath: testdata/shard-creating.yaml
- healthStatus:
    status: Progressing
    message: "PodsNotReady: 1 of 3 pods of StatefulSet small-app-default-0-inf-a-primary-pg are ready"
  inputPath: testdata/shard-pods-not-ready.yaml
- healthStatus:
    status: Progressing
    message: "RollingOut: 1 of 3 pods of StatefulSet small-app-default-0-inf-a-primary-pg are up to date"
  inputPath: testdata/shard-rolling-out.yaml
- healthStatus:
    status: Progressing
    message: "AwaitingTopology: the topology does not answer"
  inputPath: testdata/shard-waiting.yaml
- healthStatus:
    status: Progressing
    message: "TopologyUnknown: no pooler was seen"
  inputPath: testdata/shard-not-known-to-serve.yaml
- healthStatus:
    status: Healthy
    message: "Ready: Everything is ready."
  inputPath: testdata/shard-ready.yaml
- healthStatus:
    status: Degraded
    message: "NameTaken: another cluster has it"
  inputPath: testdata/shard-stalled.yaml
- healthStatus:
    status: Suspended
    message: "Paused: The operator writes nothing until the cluster is unpaused."
  inputPath: testdata/shard-paused.yaml
- healthStatus:
    status: Progressing
    message: "BackupRunning: Pod small-app-default-0-inf-a-primary-pg-1 takes the backup."
  inputPath: testdata/backup-running.yaml
- healthStatus:
    status: Healthy
    message: "BackupComplete: Every shard has its backup."
  inputPath: testdata/backup-complete.yaml
- healthStatus:
    status: Degraded
    message: "BackupFailed: Shard default/0-inf: the repository is full"
  inputPath: testdata/backup-failed.yaml
