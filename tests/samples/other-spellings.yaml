# Fields that cannot be combined with those of every-field.yaml: the older spelling of the pooler, backups on a
# volume, other targets of a restore, imports, and TLS between the components.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata:
  name: spellings
  namespace: multigres
spec:
  assignedUserIds: true
  tls: {internal: true}
  globalTopoServer:
    rootPath: /multigres/spellings
  backup:
    filesystem:
      volumeClaimTemplate: &shared
        accessModes: [ReadWriteMany]
        storageClassName: shared
        growUpTo: 10Ti
        resources: {requests: {storage: 10Gi}}
  cells:
    templates:
      - name: zone-a
        spec:
          multiGateway: {service: {type: ClusterIP}}
  databases:
    images:
      multipooler: example.com/shared/multipooler:v1
    templates:
      - name: short
        spec:
          restoreFrom:
            repository: {claim: {name: former-short-backup}}
            target: {name: before-the-release}
          pools:
            - cell: zone-a
              primary:
                replicas: 2
                dataVolumeClaimTemplate: &volume
                  accessModes: [ReadWriteOnce]
                  resources: {requests: {storage: 1Ti}}
                multipooler:
                  image: example.com/primary/multipooler:v1
                  resources: &resources
                    requests: {cpu: 10m, memory: 32Mi}
                    limits: {cpu: 20m, memory: 64Mi}
              replica:
                multipooler: {image: "example.com/replica/multipooler:v1", resources: *resources}
      - name: full
        spec:
          images:
            multipooler: example.com/full/multipooler:v1
          backup:
            filesystem:
              volumeClaimTemplate: *shared
          restoreFrom:
            repository: {claim: {name: former-full-backup}}
            target: {backup: 20261130-020003F}
          tableGroups:
            - name: default
              partitioning: {shards: 1}
              shardTemplate:
                pools:
                  - type: replica
                    cell: zone-a
                    replicas: 2
                    dataVolumeClaimTemplate: *volume
                    multipooler: {image: "example.com/pool/multipooler:v1", resources: *resources}
      - name: imported
        spec:
          importFrom: {method: Logical, secretRef: {name: former}, database: shop, convert: true, cutover: true}
          initdb: {encoding: UTF8, locale: en_US.UTF-8, collation: C, icuLocale: de-DE}
          extensions: [{name: hstore, version: "1.8", schema: tools}]
          pools: &pools
            - cell: zone-a
              primary: {replicas: 2, dataVolumeClaimTemplate: *volume}
      - name: upgraded
        spec:
          importFrom: {cluster: spellings, database: short, acceptChanges: true, verify: Counts, exclude: {schemas: [auth], extensions: [pg_net], eventTriggers: [watch]}}
          pools: *pools
