apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: small, namespace: preview}
spec:
  globalTopoServer: {rootPath: /multigres/small, managedSpec: {replicas: 1}}
  admin: {spec: {replicas: 0}}
  orchestrator: {spec: {replicas: 0}}
  cells:
    templates:
    - {name: a, spec: {multiGateway: {replicas: 1, service: {type: ClusterIP}}}}
  databases:
    templates:
    - name: app
      spec:
        durabilityPolicy: AT_LEAST_1
        pools:
        - cell: a
          primary:
            replicas: 1
            dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
