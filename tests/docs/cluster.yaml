# A valid cluster, to which tests add the parts of manifests that the manual shows.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: harbor}
spec:
  globalTopoServer: {rootPath: /multigres/harbor}
  cells:
    templates:
      - name: zone-a
        spec: {multiGateway: {service: {type: ClusterIP}}}
      - name: zone-b
        spec: {multiGateway: {service: {type: ClusterIP}}}
  backup: {s3: {bucket: harbor-backups, region: eu-central-1}}
  databases:
    templates:
      - name: ledger
        spec:
          pools:
            - cell: zone-a
              primary:
                replicas: 2
                dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
            - cell: zone-b
              replica:
                dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
