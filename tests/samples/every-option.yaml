apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata:
  name: full
  namespace: multigres
spec:
  globalTopoServer:
    rootPath: /multigres/full
    external:
      address: etcd-0.example.com:2379,etcd-1.example.com:2379
      tls:
        caSecretRef: {name: etcd-ca}
        clientCertSecretRef: {name: etcd-client}
  orchestrator:
    managed: true
    spec:
      replicas: 3
  cells:
    templates:
      - name: zone-a
        spec:
          multiGateway:
            service:
              type: ClusterIP
              port: 6432
              annotations: {service.example.com/internal: "true"}
              loadBalancerSourceRanges: [10.0.0.0/8]
            tls:
              secretRef: {name: gateway-tls}
          placement:
            zone: a
            nodeSelector: {disk: nvme}
            tolerations: [{key: dedicated, operator: Exists}]
            priorityClassName: database
          podLabels: {team: storage, app.kubernetes.io/name: overridden}
          podAnnotations: {example.com/scrape: "true", multigres.com/restarted-at: never}
          serviceAccountName: gateway
      - name: zone-b
        spec:
          multiGateway:
            service:
              loadBalancerSourceRanges: [10.0.0.0/8, 192.168.0.0/16]
  databases:
    templates:
      - name: orders
        spec:
          durabilityPolicy: MULTI_CELL_AT_LEAST_2
          passwordSecretRef: {name: orders-superuser, key: secret}
          postgresExporter:
            enabled: true
            resources:
              requests: {cpu: 10m, memory: 32Mi}
          backup:
            s3:
              bucket: backups
              region: eu-central-1
              credentialsSecretRef: {name: s3-credentials}
          tableGroups:
            - name: default
              partitioning: {shards: 1}
              shardTemplate:
                pools:
                  - type: replica
                    cell: zone-a
                    replicas: 2
                    dataVolumeClaimTemplate: &volume
                      accessModes: [ReadWriteOnce]
                      storageClassName: fast
                      resources: {requests: {storage: 1Ti}}
                  - name: far
                    type: replica
                    cell: zone-b
                    dataVolumeClaimTemplate: *volume
                    serviceAccountName: s3-reader
                  - type: readOnly
                    cell: zone-b
                    dataVolumeClaimTemplate: *volume
            - name: orders_tg
              partitioning: {shards: 2}
              shardTemplate:
                pools:
                  - type: replica
                    cell: zone-a
                    replicas: 3
                    dataVolumeClaimTemplate: *volume
  imagePullSecrets: [{name: registry}]
  imagePullPolicy: IfNotPresent
  networkPolicy:
    enabled: true
    clients:
    - namespaceSelector: {matchLabels: {team: web}, matchExpressions: [{key: stage, operator: In, values: [live]}]}
      podSelector: {matchLabels: {app: web}, matchExpressions: [{key: part, operator: NotIn, values: [batch]}]}
    - ipBlock: {cidr: 10.0.0.0/8, except: [10.1.0.0/16]}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Delete}
  restartedAt: "2026-01-02T03:04:05Z"
  drillAt: "2026-01-02T03:04:05Z"
  forceRolloutAt: "2026-01-02T03:04:05Z"
