# The alerts of the chart. `make generate` writes their rules and docs/runbooks.md from this file.
#
# Texts name labels of the alert in capitals: NAMESPACE, CLUSTER, CELL, DATABASE, SHARD, POD, DATNAME, REASON. An alert with
# REASON in its name becomes one for each reason for which a cluster can be stalled, with the texts in `reasons`.
- name: MultigresNotServingWrites
  severity: critical
  expr: multigres_operator_serving_writes == 0
  for: 2m
  summary: Database "DATABASE" of cluster "NAMESPACE/CLUSTER" does not serve writes
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    Bring back the instances that are not ready, with their volumes. If all are ready and none is the primary, read the
    Event `ElectionFailed` of the MultiShard, and follow [Writes have stopped](troubleshooting.md#writes-have-stopped). If
    a rollout with the fix waits for a primary, [force it](troubleshooting.md#a-rollout-waits-for-a-primary).
  risk: Clients cannot write. Committed data stays on the volumes.

- name: MultigresWritesUnknown
  severity: warning
  expr: multigres_operator_serving_writes_unknown == 1
  for: 10m
  summary: The operator does not know if database "DATABASE" of cluster "NAMESPACE/CLUSTER" serves writes
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    Check that etcd runs, and that [NetworkPolicies](security.md#networkpolicies) let the operator reach etcd and the
    instances. If no standby acknowledges writes, check that the standbys reach the primary and have disk space.
  risk: |-
    Without a standby, commits hang. If the operator only cannot observe the shard, clients may be served, but the Service
    of the primary may miss a failover. Rollouts, repairs and backups wait.

- name: MultigresGatewayDown
  severity: critical
  expr: multigres_operator_gateway_available == 0
  for: 5m
  summary: No gateway of cell "CELL" of cluster "NAMESPACE/CLUSTER" is ready
  command: kubectl --namespace NAMESPACE describe pods --selector 'multigres.com/cluster=CLUSTER,multigres.com/component in (multigateway,unitgateway),multigres.com/cell=CELL'
  action: |-
    Remove the cause that the Events of the pods name, such as a full node or a wrong image. If a container crashes, read
    its log.
  risk: |-
    Clients of this cell's gateways cannot connect. Direct clients and the gateways of other cells are not affected.

- name: MultigresTopologyDown
  severity: critical
  expr: multigres_operator_topology_available == 0
  for: 5m
  summary: The topology server of cluster "NAMESPACE/CLUSTER" does not serve
  command: kubectl --namespace NAMESPACE describe toposervers,pods --selector 'multigres.com/cluster=CLUSTER,multigres.com/component in (etcd,celletcd)'
  action: |-
    Bring back the etcd pods that are not ready, and do not delete their PVCs. If their volumes are lost for good,
    [replace the members](troubleshooting.md#etcd-has-lost-members). For an external etcd, check the server and its
    address in the spec.
  risk: Databases serve as long as their primaries do. No failover happens, and gateways that start find no database.

- name: MultigresNotAvailable
  severity: warning
  expr: |-
    max by (namespace, cluster) (multigres_operator_cluster_condition{type="Available", reason!="Available"})
      unless on (namespace, cluster) multigres_operator_cluster_condition{type="Progressing", reason="Restoring"}
  for: 10m
  summary: A part of cluster "NAMESPACE/CLUSTER" has not been available for ten minutes
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    Find the part that is not available, and run `kubectl describe` on its pods. If its state is unknown, check that the
    operator can reach it.
  risk: While the condition `Available` is `True`, clients are still served.

- name: MultigresOneCopyLeft
  severity: critical
  expr: multigres_operator_replication_members_joined < 2 and multigres_operator_instances_desired > 1
  for: 5m
  summary: At most one instance of database "DATABASE" of cluster "NAMESPACE/CLUSTER" has all data
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    Delete no volume. Run `kubectl describe` on each instance that is not ready, and supply the node, volume or image that
    it lacks. If an instance runs but has not joined, see
    [how it is repaired](troubleshooting.md#an-instance-does-not-follow-its-primary).
  risk: |-
    Writes wait for a second copy. If the last volume is lost, so are the commits that are not archived: about five
    minutes of them, or more if the archive fails.

- name: MultigresUpgradeWaiting
  severity: warning
  expr: |-
    max by (namespace, cluster) (
      multigres_operator_cluster_condition{type="ChangesWaiting", reason=~"UpgradeBlocked|AwaitingApproval"})
  for: 1h
  summary: Cluster "NAMESPACE/CLUSTER" needs a person before it gets the pods of the new operator
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    Take the step that the condition `ChangesWaiting` names, or add the annotation that approves the
    [upgrade](changes.md#upgrades-of-the-operator).
  risk: |-
    The pods lack the fixes of the new version, and other changes of the cluster wait too. Failovers, drains and backups work.

- name: MultigresDependsOnOneNode
  severity: warning
  expr: multigres_operator_cluster_condition{type="DependsOnOneNode", status="True"} == 1
  for: 15m
  summary: A quorum of cluster "NAMESPACE/CLUSTER" depends on one node
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    Add or uncordon a node with enough room. The operator then moves a pod there, unless it waits for a
    [window](changes.md#windows), the end of a pause, or the
    [permission to list nodes](security.md#permissions-of-the-operator). If the pod has a local volume, cordon its node
    and [recreate the instance](troubleshooting.md#an-instance-does-not-follow-its-primary).
  risk: |-
    If the shared node fails with two voters, writes stop until one is back. If it fails with the quorum of etcd, no
    failover happens.

- name: MultigresStandbyBehind
  severity: warning
  expr: multigres_operator_replay_lag_bytes >= 256 * 1024 * 1024 or multigres_operator_replay_lag_seconds >= 300
  for: 5m
  summary: Standby "POD" of cluster "NAMESPACE/CLUSTER" is far behind in its replay
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    End long queries on the standby, or run `SELECT pg_wal_replay_resume()` there if its replay is paused. If it replays
    more slowly than the primary writes, pause the bulk load, or give the instances faster disks or more CPU.
  risk: Reads from this standby are out of date. If it is a voter, a failover waits until it has replayed its WAL.

- name: MultigresConnectionsFilling
  severity: warning
  expr: multigres_operator_connections_used / multigres_operator_connections_limit >= 0.9
  for: 5m
  summary: Instance "POD" of cluster "NAMESPACE/CLUSTER" has few connections left
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    Find out who holds the connections with `SELECT usename, state, count(*) FROM pg_stat_activity GROUP BY 1, 2`. Shrink
    that application's pool, or end its idle sessions. Otherwise, [raise `max_connections`](parameters.md), which restarts
    the instances.
  risk: Once all connections are used, PostgreSQL refuses new clients.

- name: MultigresLongTransaction
  severity: warning
  expr: multigres_operator_oldest_transaction_seconds >= 600
  for: 5m
  summary: A transaction on instance "POD" of cluster "NAMESPACE/CLUSTER" has been open for 15 minutes
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    Unless the transaction is expected, as for a dump, end the process that the command names with
    `SELECT pg_terminate_backend(PID)`. End a prepared transaction with `ROLLBACK PREPARED`. Set
    `idle_in_transaction_session_timeout` to end forgotten transactions.
  risk: Vacuum cannot remove deleted rows, so tables grow. The transaction's locks can block migrations.

- name: MultigresOldTransactionIds
  severity: critical
  expr: multigres_operator_transaction_id_age >= 1e9
  for: 5m
  summary: Database "DATNAME" in shard "SHARD" of cluster "NAMESPACE/CLUSTER" is halfway to a wraparound of transaction ids
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    End long and prepared transactions, and drop the unused slots in `pg_replication_slots`, because they keep vacuum from
    freezing rows. Then run `VACUUM` in that database as the superuser.
  risk: At an age of 2.1 billion, **PostgreSQL refuses all writes**, in every database of the shard.

- name: MultigresOldMultixacts
  severity: critical
  expr: multigres_operator_multixact_age >= 1e9
  for: 5m
  summary: Database "DATNAME" in shard "SHARD" of cluster "NAMESPACE/CLUSTER" is halfway to a wraparound of multixacts
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    End long and prepared transactions, and run `VACUUM` in that database as the superuser. To begin with the oldest
    tables, sort `pg_class` by `mxid_age(relminmxid)`.
  risk: At an age of 2.1 billion, PostgreSQL refuses shared locks on rows, so **writes with foreign keys fail**.

- name: MultigresArchiveFailing
  severity: critical
  expr: multigres_operator_archive_failing == 1
  for: 5m
  summary: Database "DATABASE" of cluster "NAMESPACE/CLUSTER" cannot archive its WAL
  command: kubectl multigres logs --namespace NAMESPACE CLUSTER/DATABASE --component postgresql
  action: |-
    Look for errors of `archive-push`. Grow the backup volume if it is full, or renew the credentials if the bucket
    refuses them. PostgreSQL tries again every minute.
  risk: WAL fills the data volume, and then PostgreSQL stops. Changes that are not archived cannot be restored.

- name: MultigresDataVolumeFilling
  severity: warning
  expr: multigres_operator_data_volume_used_bytes / multigres_operator_data_volume_size_bytes >= 0.85
  for: 5m
  summary: A data volume of shard "SHARD" of cluster "NAMESPACE/CLUSTER" is 85% full
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    If the command says that a replication slot holds the space, let its consumer catch up, or drop the slot. If
    unarchived WAL holds it, [repair the archive](#multigresarchivefailing). Otherwise,
    [grow the volumes](scaling.md#volumes).
  risk: An instance whose volume is full stops. The others have the same data, so writes stop soon after.

- name: MultigresBackupVolumeFilling
  severity: warning
  expr: multigres_operator_backup_volume_filling == 1
  for: 15m
  summary: A backup volume of database "DATABASE" of cluster "NAMESPACE/CLUSTER" will soon be full
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    [Grow the backup volume](backups.md#the-size-of-the-volume), lower `backup.retention`, or
    [move the backups to a bucket](backups.md#move-to-a-bucket).
  risk: Once the volume is full, backups fail and WAL fills the data volume. Then PostgreSQL stops.

- name: MultigresDrillFailed
  severity: critical
  expr: multigres_operator_cluster_condition{type="BackedUp", status="False", reason="DrillFailed"} == 1
  for: 5m
  summary: A backup of cluster "NAMESPACE/CLUSTER" has failed its restore test
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    Read the log of the test's Job, which has the name of the MultiShard and the suffix `-drill`. If the backup is
    damaged, [take a full backup](backups.md#taking-a-backup-now). If the Job does not end, describe its pod. The alert
    lasts until a [restore test](restore.md#restore-tests) passes.
  risk: A restore would probably fail too. The running database is not affected.

- name: MultigresNotBackedUp
  severity: warning
  expr: |-
    multigres_operator_cluster_condition{type="BackedUp", status!="True", reason!~"ArchiveFailing|DrillFailed"} == 1
  for: 15m
  summary: "Cluster \"NAMESPACE/CLUSTER\" is not backed up as planned: REASON"
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: |-
    Look up the alert's reason in [this table](backups.md#when-backedup-is-false), and remove the cause. Then run
    `kubectl multigres backup` to try again at once.
  risk: A restore would lose more than planned, or fail.

- name: MultigresREASON
  severity: warning
  expr: multigres_operator_cluster_condition{type="Stalled", status="True", reason="REASON"} == 1
  for: 15m
  summary: "Cluster \"NAMESPACE/CLUSTER\" needs a person: REASON"
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  reasons:
    PodCannotStart:
      action: |-
        Remove the obstacle that Kubernetes reports, such as a quota, an unbound PVC or a wrong image.
        [This table](troubleshooting.md#a-pod-cannot-start) has the fix for each.
      risk: Writes stop if too few instances are left. Without a quorum of etcd, no failover happens.
    TurndownBlocked:
      action: |-
        Put the removed database, table group or pool back into the spec. If you do want to delete it, set
        `deletionProtection: false`.
      risk: |-
        The removed parts still run. **Turning `deletionProtection` off deletes them**, and with `whenDeleted: Delete`
        their volumes too.
    SharedGateways:
      action: |-
        [Separate the databases](../CHANGELOG.md#databases-that-share-gateways): give them different passwords,
        and set `spec.databases.defaultDatabase` to the one that keeps the gateways. Each other database stops once.
      risk: |-
        **Clients of the gateways can read and write the wrong database, without an error.**
    VolumeNotExpandable:
      command: kubectl --namespace NAMESPACE get pvc --selector multigres.com/cluster=CLUSTER
      action: |-
        Set `allowVolumeExpansion: true` in the StorageClass of the PVCs, or write the former size into the spec.
      risk: The volume keeps its size and may fill up. Rollouts of its pods may wait.
    ImmutableField:
      action: |-
        Write the former value of the named field back into the spec. If the object is a Secret, delete it, and the
        operator creates it again.
      risk: The object keeps its former content. A connection Secret may have an outdated address or password.
    ImageUnsuitable:
      action: |-
        Set an image that meets [the requirements](images.md#requirements), such as an official PostgreSQL image based on
        Debian.
      risk: |-
        A new database does not start. A rollout stops with one instance down: with three voters, the next failure stops
        writes, and with fewer they have stopped already.
    BucketUnusable:
      action: |-
        [Correct the bucket or its credentials](backups.md#when-a-new-database-cannot-use-its-bucket). If another database
        uses the prefix, choose another `keyPrefix`. The pods try again within five minutes.
      risk: A new database does not start. In a move of the backups, one instance is down, which can stop writes.
    NameTaken:
      action: Delete the object that has the name, if nobody needs it. Otherwise, choose another name in the spec.
      risk: |-
        Clients of that Service or Secret get the foreign one. If an older cluster has the name, this cluster's spec is
        not applied.
    ApplyFailed:
      action: |-
        Change the policy, quota or webhook that refuses the named object, or stop the program that overwrites it. The
        operator tries again.
      risk: |-
        That object is missing or out of date. Rollouts can wait for it. If it is the Service of a primary, direct clients
        may miss a failover.
    PasswordMissing:
      action: |-
        Restore the named Secret from your own copy. Without a copy,
        [set a new password](disasters.md#the-secrets-are-lost-too). Until then, drain no node and delete no pod.
      risk: |-
        No new pod of this database can start, so **each drain or deleted pod takes an instance away**, until writes stop.
    PasswordMismatch:
      action: |-
        Repair the instances that are down, so that the operator can change the password. If no primary serves because
        pods started with the new password, write the previous one back, and delete those pods.
      risk: Clients with the new password are refused. Further restarts can stop writes.
    SecretUnavailable:
      action: |-
        Create the named Secret in the cluster's namespace, or correct its key. The superuser's password cannot contain
        `:`, `\` or a line break.
      risk: A database without a usable password for its superuser gets no new instances.
    RolesRefused:
      action: |-
        Read PostgreSQL's answer in the message. Correct [`roles`](logins.md) in the spec, or remove the cause with
        `kubectl multigres psql`.
      risk: The role lacks its declared password, rights or connection Secret. **If it is a superuser, it stays one.**
    ConsensusLost:
      action: |-
        Find out who dropped the database or its schema `multigres`. Then run the command in the message, or
        [restore](restore.md) to a time before the loss.
      risk: |-
        **No failover is possible**, and the operator replaces no pod. If the database was dropped, its data is only in
        the backups, until they expire.
    ParametersRefused:
      action: Correct or remove the named entry of `postgresql.parameters` or `pgHba`.
      risk: The instances keep their former parameters and rules, so a new rule locks nobody out.
    RehearsalFailed:
      action: |-
        Choose an image that has the named library and sorts text like the former one, or write the former image back.
        To roll it out [despite the failure](postgresql-upgrades.md#rehearsals), run `kubectl multigres proceed`.
      risk: No instance has restarted. The new image, and any fix in it, is not in use.
    WritesRefused:
      action: |-
        If the message names a wraparound, [vacuum the named databases](#multigresoldtransactionids). Otherwise, read the
        primary's log. A switchover does not help, because the standbys have the same data.
      risk: |-
        **No client can write.** Reads work, and no commit is lost.
    VolumeFull:
      action: |-
        Raise `storage` or `growUpTo` of the [full volumes](scaling.md#full-volumes). The instances then continue by
        themselves.
      risk: If all data volumes are full, the database takes no writes. No commit is lost.
    VolumeLost:
      action: |-
        Bring the node back. If it is [gone for good](nodes.md#a-node-that-is-gone-for-good), run
        `kubectl multigres replace-lost`. If too few copies are left, [restore from the backups](disasters.md).
      risk: |-
        The next failure can stop writes or failovers. If the backup volume is lost, **nothing can be restored**, and
        unarchived WAL fills the data volumes.
    TopologyRefused:
      action: |-
        Read the answer of etcd or the pooler in the message. Correct the TLS Secrets in the spec, or return to images of
        a supported version.
      risk: Elections, repairs, rollouts and backups can fail, and the Service of the primary may miss a failover.
    TopologyConflict:
      action: |-
        If an older cluster uses the same `rootPath`, create the newer one again with another, provided that it has no
        data. If another program writes the record, stop that program.
      risk: |-
        The newer cluster's spec is not applied. If it has pods, both clusters can mistake each other's instances for
        their own.
    ForeignTopology:
      action: |-
        Create this cluster again with another `rootPath`. If it is to replace the owner of the root, stop that cluster
        and [transfer the root](security.md#handing-over).
      risk: |-
        **No backups are taken**, and no pods are added. Running pods share the topology with the other cluster.
    TopologyRecordUnreadable:
      action: |-
        Read the named record with `etcdctl get`, and stop the program that wrote it. The operator does not overwrite a
        record that it cannot read, so repair the record, or save a copy and delete it.
      risk: Components may not find a cell, database or instance, so new pods and failovers can fail.
    TopologyInvalid:
      action: Correct the address that the message names. An address of etcd has the form `host:port`.
      risk: Elections, repairs, rollouts and backups that need this address do not happen.
    TopologyOutOfSpace:
      action: |-
        Delete keys that do not belong in etcd, or raise the storage of its `dataVolumeClaimTemplate` and run
        `kubectl multigres restart`. Then run `etcdctl defrag --cluster` and `etcdctl alarm disarm`, as the message shows.
      risk: Running primaries serve, but new pods may not join, and a failover may not finish.
    TopologyQuorumLost:
      action: |-
        Start the named etcd pods again with their volumes. Only if most volumes are lost for good,
        [start a new etcd](troubleshooting.md#etcd-has-lost-members), which loses no data of the databases.
      risk: |-
        **No failover happens** without the global etcd. Without the etcd of a cell, its instances cannot be looked up.
    CopyFailed:
      action: |-
        Delete no other volume. Run `kubectl logs` for the container `copy-data` of the named pod, and
        [remove the cause](troubleshooting.md#a-new-instance-does-not-start). If all volumes
        [come from a snapshot](disasters.md#volumes-from-a-snapshot), set `backup.ifExists: Restore`.
      risk: |-
        The shard lacks instances, and its backups may be unusable. **A
        [single instance](single-instance.md#a-lost-volume) is down, and only its former volume has the unarchived
        commits.**
    ForeignBackups:
      action: |-
        Decide which cluster keeps the prefix in the bucket. If it is this one, stop the other and
        [set `backup.takeOverFrom`](disasters.md#another-kubernetes-cluster). Otherwise, give this one another
        `keyPrefix`, or delete it if the other has replaced it.
      risk: |-
        **This cluster takes no backups and archives no WAL, so new writes cannot be restored, and WAL fills the data
        volume.** After a takeover, it refuses clients.
    RestoreFailed:
      action: |-
        [Look up the message](restore.md#when-a-restore-fails). Correct `restoreFrom`, or remove the cause and delete the
        named Job to try again.
      risk: |-
        The new shard does not start. The source's retention waits only
        [for a limited time](backups.md#schedules-and-retention), and may then remove the backup that you need.
    ImportFailed:
      action: |-
        Remove the cause, and delete the Job if the message asks for it. To [give up the import](import.md#failures),
        remove `importFrom`. After a failed cutover, check that the source takes writes.
      risk: The copy is incomplete. **The slot of a logical import keeps WAL, which can fill the disk of the source.**
    ExtensionUnavailable:
      action: Use a PostgreSQL image that has the extension, or correct its name and version in `extensions`.
      risk: Statements that need the extension fail, which can include queries of existing tables.

- name: MultigresRolloutStuck
  severity: warning
  expr: |-
    multigres_operator_rollout_pods
      unless changes(multigres_operator_rollout_pods_updated[10m]) > 0
      unless on (namespace, cluster) multigres_operator_cluster_condition{type="Progressing", reason="Restoring"}
  for: 50m
  summary: The rollout of cluster "NAMESPACE/CLUSTER" has not updated a pod for an hour
  command: kubectl multigres status --namespace NAMESPACE CLUSTER --watch
  action: |-
    Find out what the rollout waits for, and look up [that reason](status.md#reasons). If a new pod does not become ready,
    correct the spec. If the cluster is paused, run `kubectl multigres resume`.
  risk: Some pods keep their old settings. The database serves.

- name: MultigresSpecPending
  severity: warning
  expr: multigres_operator_cluster_spec_pending == 1
  for: 10m
  summary: The operator has not taken up the newest spec of cluster "NAMESPACE/CLUSTER"
  command: kubectl --namespace multigres-system logs --selector app.kubernetes.io/name=multigres-operator --tail 100
  action: |-
    Look in the log for errors of the API server, and remove their cause. If there are none, give the operator more CPU,
    or check whether the API server is overloaded.
  risk: Changes have no effect, and the status is out of date. The database serves.

- name: MultigresQueueAgeing
  severity: warning
  expr: max(multigres_operator_queue_oldest_seconds) > 60
  for: 10m
  summary: Changes wait for the Multigres operator for more than a minute
  command: kubectl --namespace multigres-system logs --selector app.kubernetes.io/name=multigres-operator --tail 100
  action: |-
    If `multigres_operator_reconcile_duration_seconds` is high, find out why the API server or etcd answers slowly.
    Otherwise, give the operator more CPU. If `multigres_operator_queue_depth` only grows, the operator has a bug: delete
    its leading pod.
  risk: Failovers, repairs and rollouts can begin late, and statuses are out of date. Healthy databases serve.

- name: MultigresGatewayCertificateExpires
  severity: critical
  expr: |-
    min by (namespace, cluster, cell) (multigres_operator_gateway_certificate_expiry_timestamp_seconds) - time() < 7 * 86400
      and on (namespace, cluster) multigres_operator_cluster_condition{type="CertificateExpiring"}
  for: 1h
  summary: The certificate of the gateway in cell "CELL" of cluster "NAMESPACE/CLUSTER" expires within a week
  command: kubectl --namespace NAMESPACE get multicells --selector multigres.com/cluster=CLUSTER --output yaml
  action: |-
    Renew the certificate in the Secret that `status.certificate.name` of the cell names. The operator notices within ten
    minutes, and replaces the gateways one at a time.
  risk: Once the certificate has expired, clients that verify it cannot connect.

- name: MultigresDatabaseCertificateExpires
  severity: warning
  expr: |-
    max by (namespace, cluster) (multigres_operator_cluster_condition{type="CertificateExpiring"})
      unless on (namespace, cluster) multigres_operator_gateway_certificate_expiry_timestamp_seconds - time() < 14 * 86400
  for: 1h
  summary: The certificate of a database of cluster "NAMESPACE/CLUSTER" expires soon
  command: kubectl multigres status --namespace NAMESPACE CLUSTER
  action: Renew the certificate in the Secret that the condition `CertificateExpiring` names. The instances load it without a restart.
  risk: Direct clients that verify the certificate cannot connect once it has expired.

- name: MultigresNoLeader
  severity: critical
  expr: absent(multigres_operator_leader == 1)
  for: 3m
  summary: No replica of the Multigres operator leads, or Prometheus does not reach it
  command: kubectl --namespace multigres-system get pods,leases
  action: |-
    If no pod is ready, ask `/readyz` on port 8080 [what it waits for](operating.md#replicas). If a ready pod holds the
    Lease, check how Prometheus scrapes it.
  risk: |-
    Orchestrators still replace a failed primary, but its Service does not follow, so direct clients then cannot write.
    Nothing is repaired, backed up or rolled out, and alerts about clusters cannot fire.

- name: MultigresReviewsFailing
  severity: critical
  expr: sum(increase(multigres_operator_admission_reviews_total{code=~"5.."}[10m])) > 0
  for: 1m
  summary: The Multigres operator fails to review changes
  command: kubectl --namespace multigres-system logs --selector app.kubernetes.io/name=multigres-operator --tail 100
  action: |-
    If admission reviews end with code 504, give the operator more CPU. For code 500, the log has the cause. In an
    emergency, [bypass admission](operating.md#interventions). Check the result with `helm test`.
  risk: The API server refuses changes to clusters. Databases serve.

- name: MultigresCertificateExpires
  severity: critical
  expr: |-
    (multigres_operator_certificate_expiry_timestamp_seconds
      or multigres_operator_backup_certificate_expiry_timestamp_seconds
      or multigres_operator_internal_certificate_expiry_timestamp_seconds) - time() < 7 * 86400
  for: 1h
  summary: A certificate of Multigres expires within a week and was not renewed
  command: kubectl --namespace multigres-system logs --selector app.kubernetes.io/name=multigres-operator --tail 100
  action: |-
    Find in the log why the operator could not renew the certificate, and remove that cause. If
    [cert-manager](security.md#certificates-of-the-webhooks) issues it, describe the Certificate. Components get their
    certificate by a rollout, so check that none is [stuck](#multigresrolloutstuck).
  risk: |-
    If the alert has the label `certificate`, the API server will refuse changes to clusters. With the label `shard`, that
    shard's standbys will take no backups. With neither, the cluster's components will lose their connections to each
    other.
