# Clusters whose pod templates a release freezes. Each entry is merged into tests/e2e/one-cell.yaml: into its spec, its
# database and its pool. Add one for each new field that changes a template.
- {}
- spec: &volume {backup: null}
- spec: {backup: {s3: {credentialsSecretRef: null}}}
- spec: {backup: {s3: {endpoint: "https://s3.example.com", caSecretRef: {name: ca}}}}
- spec: {backup: {s3: {endpoint: "https://s3.example.com", insecureSkipVerify: true}}}
- spec: {backup: {compression: lz4}}
- spec: {tls: {internal: true}}
- spec: {assignedUserIds: true}
- spec: {observability: {metrics: true}}
  database: {postgresExporter: {enabled: true}}
- spec: {databases: {images: {postgres: "postgres:17.7"}}}
- spec: {databases: {images: {postgres: "postgres:15.3"}}, backup: null}
- spec: {databases: {images: {postgres: "ghcr.io/cloudnative-pg/postgresql:17.6-minimal-trixie"}}}
- spec: {databases: {images: {postgres: "example.com/team/database:17.5"}}}
- spec: {databases: {images: {postgres: "example.com/team/database:17.5", pgctld: "example.com/pgctld:v0.1.0"}}}
- database: {initdb: {encoding: UTF8, locale: en_US.UTF-8, collation: C, icuLocale: de-DE}}
- database: {directAccess: {enabled: true}}
- database: {connection: Direct}
- database: {connection: Gateway}
- database: {pgHba: [{type: hostnossl, method: reject}]}
- database: {postgresql: {sizing: None}}
- database: {postgresql: {parameters: {max_connections: "333", work_mem: 9MB, max_wal_size: 1GB}}}
- database: {durabilityPolicy: AT_LEAST_1}
  pool: {replicas: 1}
- spec: *volume
  database: {durabilityPolicy: AT_LEAST_1}
  pool: {replicas: 1}
- pool: {replicas: 2}
# Both sides of each limit of the sizing.
- pool: {postgres: {resources: {requests: {cpu: 100m, memory: 256Mi}}}}
- pool: {postgres: {resources: {requests: {cpu: 4500m, memory: 7G}, limits: {memory: 11Gi}}}}
- pool:
    postgres: {resources: {requests: {cpu: "8", memory: 64Gi}, limits: {cpu: "64", memory: 512Gi}}}
    dataVolumeClaimTemplate: {resources: {requests: {storage: 2Ti}}}
- spec:
    tls: {internal: true}
    databases: {images: {postgres: "postgres:17.7"}}
    cells: {templates: [{name: zone-a, spec: {multiGateway: {tls: {secretRef: {name: tls}}}}}]}
  database: {directAccess: {enabled: true}, initdb: {locale: C}}
# The short form.
- spec: &short {globalTopoServer: null, cells: null, backup: null}
  database: &three {pools: null, instances: 3, storage: 10Gi}
- spec: *short
  database: &one {pools: null, instances: 1, storage: 10Gi}
- spec: *short
  database: {pools: null, instances: 2, storage: 10Gi}
- spec: *short
  database: {pools: null, storage: 10Gi, connection: Gateway}
- spec: {globalTopoServer: null, cells: null}
  database: *three
- spec: {globalTopoServer: null, cells: null}
  database: *one
- spec: {databases: {onlyNeededComponents: true}}
# Backup volumes with and without a server.
- spec: {databases: {backupServer: false}, backup: null}
- spec: {backup: {s3: null, filesystem: {volumeClaimTemplate: &claim {resources: {requests: {storage: 50Gi}}}}}}
- spec: {backup: {s3: null, filesystem: {name: fast, server: true, volumeClaimTemplate: *claim}}}
- spec: {backup: {s3: null, filesystem: {name: fast, server: false, volumeClaimTemplate: *claim}}}
- spec: {backup: null, tls: {internal: true}, assignedUserIds: true, databases: {images: {postgres: "postgres:17.7"}}}
# The server takes its limits and its place from the pools.
- spec: *volume
  pool:
    multiPooler: {resources: {limits: {cpu: "1", memory: 512Mi}}}
    placement: &placement
      zone: a
      nodeSelector: {disk: nvme}
      tolerations: [{key: dedicated, operator: Exists}]
      priorityClassName: database
    podLabels: {part: database}
    podAnnotations: {example.com/part: database, container.apparmor.security.beta.kubernetes.io/pgctld: runtime/default}
    serviceAccountName: database
- spec: *volume
  database:
    pools:
    - cell: zone-a
      primary: {replicas: 2, dataVolumeClaimTemplate: *claim, placement: *placement}
      replica: {replicas: 1, dataVolumeClaimTemplate: *claim}
- spec: *volume
  pool:
    podLabels: {part: database}
    placement:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {part: database}}}
# Encryption, and the return after a disaster.
- spec: {backup: {s3: {encryptionKeySecretRef: &key {name: backups, key: key}}}}
- spec: {backup: &encrypted {s3: null, filesystem: {encryptionKeySecretRef: *key, volumeClaimTemplate: *claim}}}
- spec: {backup: {s3: null, filesystem: {server: false, encryptionKeySecretRef: *key, volumeClaimTemplate: *claim}}}
- spec: {backup: *encrypted}
  database: *one
- spec: {backup: {ifExists: Restore, takeOverFrom: shop_shop_0e4b}}
- spec: {backup: {s3: null, ifExists: Restore}}
- database: {restoreFrom: {repository: {claim: {name: old, encryptionKeySecretRef: *key}}}}
# Slots, volumes that grow, and roles.
- database: {slotFailover: true}
- database: {slotFailover: true, postgresql: {sizing: None}}
- pool: {dataVolumeClaimTemplate: {growUpTo: 100Gi}}
- spec: {backup: {s3: null, filesystem: {volumeClaimTemplate: {growUpTo: 100Gi, resources: {requests: {storage: 50Gi}}}}}}
- spec: {databases: {ownersActAs: Group}}
  database: {roles: [{name: app, access: owner}]}
- database:
    roles: [{name: app, access: owner}, {name: team, access: none, login: false}]
    furtherDatabases: [{name: wiki, initdb: {locale: C}, roles: [{name: app, access: owner}]}]
# Huge pages, a reloadable parameter that needs a restart, and both sides of the memory limit for parallel WAL.
- pool: {postgres: {resources: {requests: {memory: 1Gi}, limits: {memory: 1Gi, hugepages-2Mi: 512Mi}}}}
- database: {postgresql: {parameters: {restart_after_crash: "on"}}}
- pool: {postgres: {resources: {requests: {memory: 256Mi}, limits: {memory: 511Mi}}}}
- pool: {postgres: {resources: {requests: {memory: 256Mi}, limits: {memory: 512Mi}}}}
