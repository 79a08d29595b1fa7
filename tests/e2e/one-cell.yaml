# A cluster in one cell, with gateways and an admin server.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: shop, namespace: shop}
spec:
  globalTopoServer: {rootPath: /multigres/shop}
  admin: {spec: {replicas: 1}}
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
