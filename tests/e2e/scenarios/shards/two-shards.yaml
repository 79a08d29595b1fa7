# A database with two shards, which are both units.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: source, namespace: multigres}
spec:
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain}
  globalTopoServer:
    rootPath: /multigres/global
    managedSpec: {image: "localhost/multigres/etcd:v3.6.18", replicas: 1, resources: &small {requests: {cpu: 10m, memory: 32Mi}}}
  admin: {managed: false}
  orchestrator: {spec: {image: &multigres "localhost/multigres/multigres:v0.1.0", resources: *small}}
  cells:
    templates:
    - {name: zone-a, spec: {multiGateway: {image: *multigres, replicas: 1, service: {type: ClusterIP}, resources: *small}}}
  databases:
    images: {postgres: "localhost/multigres/pgctld:v0.1.0", multiPooler: *multigres}
    templates:
    - name: sales
      spec:
        tableGroups:
        - name: default
          partitioning: {shards: 2}
          shardTemplate:
            pools:
            - type: replica
              cell: zone-a
              replicas: 3
              dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
              postgres: {resources: {requests: {cpu: 20m, memory: 64Mi}}}
              multiPooler: {resources: *small}
