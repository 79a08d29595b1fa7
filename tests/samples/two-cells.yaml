# A small cluster for a single node with two cells. The testbed builds its images.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: two-cells, namespace: multigres}
spec:
  globalTopoServer:
    rootPath: /multigres/global
    managedSpec:
      image: localhost/multigres/etcd:v3.6.18
      replicas: 1
      dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
      resources: {requests: {cpu: 10m, memory: 32Mi}}
  admin: {spec: {image: "localhost/multigres/multigres:v0.1.0", resources: {requests: {cpu: 10m, memory: 32Mi}}}}
  orchestrator: {spec: {image: "localhost/multigres/multigres:v0.1.0", resources: {requests: {cpu: 10m, memory: 32Mi}}}}
  cells:
    multiGatewayImage: localhost/multigres/multigres:v0.1.0
    templates:
    - {name: us-east-1, spec: {multiGateway: {replicas: 1, service: {type: ClusterIP}, resources: {requests: {cpu: 10m, memory: 32Mi}}}}}
    - {name: us-west-2, spec: {multiGateway: {replicas: 1, service: {type: ClusterIP}, resources: {requests: {cpu: 10m, memory: 32Mi}}}}}
  databases:
    images: {postgres: "localhost/multigres/pgctld:v0.1.0", multiPooler: "localhost/multigres/multigres:v0.1.0"}
    templates:
    - name: users_db
      spec:
        pools:
        - cell: us-east-1
          primary:
            dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
            postgres: {resources: {requests: {cpu: 20m, memory: 64Mi}}}
            multipooler: {resources: {requests: {cpu: 10m, memory: 32Mi}}}
          replica: {replicas: 1}
        - cell: us-west-2
          replica:
            replicas: 1
            dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
            postgres: {resources: {requests: {cpu: 20m, memory: 64Mi}}}
            multipooler: {resources: {requests: {cpu: 10m, memory: 32Mi}}}
