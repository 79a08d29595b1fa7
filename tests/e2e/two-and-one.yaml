# A cluster whose first cell has most of the voters.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: shop, namespace: shop}
spec:
  globalTopoServer: {rootPath: /multigres/shop}
  admin: {spec: {replicas: 1}}
  cells:
    templates:
    - {name: zone-a, spec: {placement: {zone: eu-central-1a}, multiGateway: &gateway {replicas: 1, service: {type: ClusterIP}}}}
    - {name: zone-b, spec: {placement: {zone: eu-central-1b}, multiGateway: *gateway}}
  databases:
    templates:
    - name: orders
      spec:
        pools:
        - cell: zone-a
          primary:
            replicas: 2
            dataVolumeClaimTemplate: &volume {accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}
        - {cell: zone-b, replica: {replicas: 1, dataVolumeClaimTemplate: *volume}}
  backup:
    s3: {bucket: shop-backups, region: eu-central-1, credentialsSecretRef: {name: shop-backups}}
