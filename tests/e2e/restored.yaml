# A database that starts from a backup of another cluster, and keeps its own backups in a bucket.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: restored, namespace: multigres}
spec:
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  globalTopoServer:
    rootPath: /multigres/restored
    managedSpec:
      image: localhost/multigres/etcd:v3.6.18
      replicas: 1
      dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      resources: {requests: {cpu: 10m, memory: 32Mi}}
  admin: {managed: false}
  orchestrator: {spec: {image: "localhost/multigres/multigres:v0.1.0", resources: {requests: {cpu: 10m, memory: 32Mi}}}}
  cells:
    multiGatewayImage: localhost/multigres/multigres:v0.1.0
    templates:
    - {name: zone-a, spec: {multiGateway: {replicas: 1, service: {type: ClusterIP}, resources: {requests: {cpu: 10m, memory: 32Mi}}}}}
  databases:
    images: {postgres: "localhost/multigres/pgctld:v0.1.0", multiPooler: "localhost/multigres/multigres:v0.1.0"}
    templates:
    - name: orders
      spec:
        restoreFrom:
          cluster: two-cells
          database: users_db
          target: {lsn: "0/10"}
        backup:
          s3:
            bucket: backups
            region: us-east-1
            endpoint: https://s3.multigres.svc:7070
            credentialsSecretRef: {name: s3-keys}
            caSecretRef: {name: s3-ca}
          drill: {cron: "* * * * *"}
        pools:
        - cell: zone-a
          primary:
            dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
            postgres: {resources: {requests: {cpu: 20m, memory: 64Mi}}}
            multipooler: {resources: {requests: {cpu: 10m, memory: 32Mi}}}
          replica: {replicas: 1}
