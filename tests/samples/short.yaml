# The short form, with a database that has backups of its own, and one whose slots follow its primary.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: short, namespace: multigres}
spec:
  networkPolicy: {enabled: true}
  backup:
    ifExists: Restore
    takeOverFrom: shop_short_0e4b
    filesystem: {name: fast, server: true, encryptionKeySecretRef: &key {name: backups, key: key}, volumeClaimTemplate: {resources: {requests: {storage: 50Gi}}}}
  databases:
    defaultDatabase: app
    connection: Direct
    backupServer: true
    replaceLostInstances: true
    onlyNeededComponents: true
    templates:
    - name: app
      spec: {instances: 3, storage: 10Gi, slotFailover: true}
    - name: wiki
      spec:
        instances: 1
        storage: 1Gi
        backup:
          ifExists: Refuse
          takeOverFrom: shop_short_0e4b
          filesystem: {name: own, server: false, encryptionKeySecretRef: *key, volumeClaimTemplate: {resources: {requests: {storage: 5Gi}}}}
