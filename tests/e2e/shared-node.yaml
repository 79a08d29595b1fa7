# Three instances that share a node, because only one node can mount their backup volume.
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
    filesystem:
      volumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
