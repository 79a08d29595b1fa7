# The short form, with a database that has backups of its own, and one whose slots follow its primary.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: short, namespace: multigres}
spec:
  workloadRevision: 8
  networkPolicy: {enabled: true}
  backup:
    filesystem: {name: fast, server: true, volumeClaimTemplate: {resources: {requests: {storage: 50Gi}}}}
  databases:
    defaultDatabase: app
    connection: Direct
    backupServer: true
    onlyNeededComponents: true
    templates:
    - name: app
      spec: {instances: 3, storage: 10Gi, slotFailover: true}
    - name: wiki
      spec:
        instances: 1
        storage: 1Gi
        backup:
          filesystem: {name: own, server: false, volumeClaimTemplate: {resources: {requests: {storage: 5Gi}}}}
