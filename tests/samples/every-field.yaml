# Contains every field of the schema, together with every-option.yaml, proposal-cluster.yaml, further-databases.yaml and
# other-spellings.yaml.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata:
  name: fields
  namespace: multigres
spec:
  paused: true
  hibernated: false
  deletionProtection: true
  workloadRevision: 1
  multigresVersion: v0.1.0
  changes:
    approval: Destructive
    windows: [{cron: "0 2 * * 0", duration: 4h, timeZone: Europe/Berlin}]
    rehearse: true
    startAt: "2026-01-02T03:04:05Z"
  switchover: {at: "2026-01-02T03:04:05Z", from: a-0, to: a-1}
  tls: {internal: false}
  globalTopoServer:
    rootPath: /multigres/fields
    managedSpec:
      image: example.com/etcd:v3.6.7
      replicas: 3
      dataVolumeClaimTemplate:
        accessModes: [ReadWriteOnce]
        storageClassName: fast
        resources: {requests: {storage: 2Gi}}
      resources: &resources
        requests: {cpu: 10m, memory: 32Mi}
        limits: {cpu: 20m, memory: 64Mi}
      placement: &placement
        zone: a
        nodeSelector: {disk: nvme}
        tolerations: [{key: dedicated, operator: Equal, value: database, effect: NoExecute, tolerationSeconds: 60}]
        priorityClassName: database
        affinity:
          nodeAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
              nodeSelectorTerms:
                - matchExpressions: [{key: kubernetes.io/arch, operator: In, values: [amd64]}]
      podLabels: {part: etcd}
      podAnnotations: {example.com/part: etcd}
      serviceAccountName: etcd
  admin:
    spec:
      placement: *placement
      podLabels: {part: admin}
      podAnnotations: {example.com/part: admin}
      serviceAccountName: admin
  orchestrator:
    spec:
      placement: *placement
      podLabels: {part: orchestrator}
      podAnnotations: {example.com/part: orchestrator}
      serviceAccountName: orchestrator
  backup:
    s3:
      bucket: backups
      region: eu-central-1
      endpoint: https://s3.example.com
      keyPrefix: multigres
      credentialsSecretRef: {name: s3-credentials}
      credentialsKeys: &keys {accessKeyId: id, secretAccessKey: key, sessionToken: token}
      caSecretRef: {name: s3-ca}
      insecureSkipVerify: false
    schedules: &schedules
      - {name: nightly, type: full, cron: "0 2 * * *", timeZone: Europe/Berlin}
      - {name: hourly, type: incremental, cron: "15 * * * *"}
    retention: &retention {full: 14, differential: 7, days: 30}
    compression: lz4
    drill: &drill {cron: "0 5 * * 0", timeZone: UTC}
  observability:
    metrics: true
    podMonitor: {enabled: true, labels: {release: prometheus}, interval: 30s}
    clients:
      - namespaceSelector: {matchLabels: {team: monitoring}, matchExpressions: [{key: stage, operator: In, values: [live]}]}
        podSelector: {matchLabels: {app: prometheus}, matchExpressions: [{key: part, operator: NotIn, values: [agent]}]}
      - ipBlock: {cidr: 10.0.0.0/8, except: [10.1.0.0/16]}
  cells:
    keepGateways: true
    impliedLoadBalancers: true
    templates:
      - name: zone-a
        spec:
          multiGateway:
            image: example.com/multigateway:v1
            service: {type: ClusterIP, reads: true}
            statementTimeout: 1h30m
            drainSeconds: 300
            autoscaled: true
          placement: *placement
          topoServer:
            external:
              address: etcd-a.example.com:2379
              rootPath: /multigres/fields/zone-a
              tls:
                caSecretRef: {name: etcd-a-ca}
                clientCertSecretRef: {name: etcd-a-client}
      - name: zone-b
        spec:
          multiGateway: {service: {type: ClusterIP, ipFamilyPolicy: PreferDualStack}}
          topoServer:
            managedSpec:
              image: example.com/etcd:v3.6.8
              replicas: 5
              dataVolumeClaimTemplate:
                accessModes: [ReadWriteOnce]
                storageClassName: fast
                resources: {requests: {storage: 1Gi}}
              resources: *resources
  databases:
    defaultDatabase: short
    connection: Gateway
    ownersActAs: Themselves
    backupVolumeSize: 3Ti
    images:
      postgres: example.com/shared/postgres:17.5
      postgresMajor: 17
      pgctld: example.com/shared/pgctld:v1
      multiPooler: example.com/shared/multipooler:v1
      postgresExporter: example.com/shared/exporter:v1
    postgresql:
      sizing: Auto
      parameters: {work_mem: 16MB, max_connections: "200"}
    templates:
      - name: short
        spec:
          replaceLostInstances: true
          acceptCollationChange: true
          dataVersion: 1
          keptDataVersions: 2
          connection: Direct
          primaryService:
            type: LoadBalancer
            annotations: {example.com/primary: internal}
            loadBalancerSourceRanges: [10.9.0.0/16]
          primaryPreference: {cells: [zone-a], pools: [zone-a-primary], afterSeconds: 600}
          roles:
            - {name: app, access: owner, connection: Gateway, memberOf: [auditors]}
            - {name: reports, access: readOnly, connectionLimit: 5, passwordSecretRef: {name: reports, key: password}}
            - {name: auditors, access: none, login: false}
          restoreFrom:
            cluster: former
            database: orders
            dataVersion: 2
            shard: 0-inf
            repository:
              s3:
                bucket: former
                region: eu-central-1
                endpoint: https://former.example.com
                keyPrefix: multigres
                credentialsSecretRef: {name: former-credentials}
                credentialsKeys: *keys
                caSecretRef: {name: former-ca}
                insecureSkipVerify: false
            target: {time: "2026-11-30T14:03:00Z"}
          postgresql:
            sizing: None
            parameters: {work_mem: 32MB, search_path: '"$user", app''s'}
          images:
            pgctld: example.com/short/pgctld:v1
            postgresMajor: 17
            postgresExporter: example.com/short/exporter:v1
          postgresExporter:
            enabled: true
            resources: *resources
          pools:
            - cell: zone-a
              primary:
                replicas: 2
                dataVolumeClaimTemplate: &volume
                  accessModes: [ReadWriteOnce]
                  storageClassName: fast
                  resources: {requests: {storage: 1Ti}}
                  growUpTo: 2Ti
                postgres: {image: "example.com/own/postgres:17.5", resources: *resources}
                multiPooler: {image: "example.com/own/multipooler:v1", resources: *resources}
                placement: *placement
                podLabels: {part: primary}
                podAnnotations: {example.com/part: primary}
                serviceAccountName: primary
            - cell: zone-b
              replica:
                replicas: 1
                dataVolumeClaimTemplate: *volume
                postgres: {image: "example.com/replica/pgctld:v1", resources: *resources}
                multiPooler: {image: "example.com/replica/multipooler:v1", resources: *resources}
                placement: *placement
                podLabels: {part: replica}
                podAnnotations: {example.com/part: replica}
                serviceAccountName: replica
      - name: full
        spec:
          directAccess: {enabled: true}
          tls: {secretRef: {name: full-certificate}}
          gateway:
            replicas: 1
            resources: *resources
            service:
              type: LoadBalancer
              port: 6432
              reads: true
              ipFamilyPolicy: PreferDualStack
              annotations: {example.com/internal: "true"}
              loadBalancerSourceRanges: [10.0.0.0/8]
          postgresExporter:
            enabled: true
            image: example.com/own/exporter:v1
          backup:
            s3:
              bucket: own
              region: eu-central-1
              endpoint: https://own.example.com
              keyPrefix: full
              credentialsSecretRef: {name: own-credentials}
              credentialsKeys: *keys
              caSecretRef: {name: own-ca}
              insecureSkipVerify: false
            schedules: *schedules
            retention: *retention
            drill: *drill
            compression: gzip
          restoreFrom:
            repository: {claim: {name: former-backup, path: multigres}}
            target: {lsn: 0/3000000}
          tableGroups:
            - name: default
              partitioning: {shards: 1}
              shardTemplate:
                pools:
                  - name: main
                    type: replica
                    cell: zone-a
                    replicas: 3
                    dataVolumeClaimTemplate: *volume
                    postgres: {image: "example.com/main/pgctld:v1", resources: *resources}
                    multiPooler: {image: "example.com/main/multipooler:v1", resources: *resources}
                    placement: *placement
                    podLabels: {part: main}
                    podAnnotations: {example.com/part: main}
                    serviceAccountName: main
