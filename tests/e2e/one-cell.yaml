# A cluster in one cell, with the defaults.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: shop, namespace: shop}
spec:
  globalTopoServer: {rootPath: /multigres/shop}
  cells:
    templates:
    - name: zone-a
      spec: {multiGateway: {service: {type: ClusterIP}}}
  databases:
    templates:
    - name: orders
      spec:
        pools:
        - cell: zone-a
          primary:
            replicas: 3
            dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}
  backup:
    s3: {bucket: shop-backups, region: eu-central-1, credentialsSecretRef: {name: shop-backups}}
