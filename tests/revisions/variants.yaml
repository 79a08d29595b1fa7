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
