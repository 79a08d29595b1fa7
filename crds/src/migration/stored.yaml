# A spec as the mutating webhook of each release has stored it, and the former values that it gets.
- release: 2c2692a
  spec:
    globalTopoServer: &topology
      managed: true
      rootPath: /multigres/global
      managedSpec:
        image: gcr.io/etcd-development/etcd:v3.6.6
        replicas: 3
        dataVolumeClaimTemplate: &volume {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
    admin: &component {managed: true, spec: {image: &multigres "ghcr.io/multigres/multigres:v0.1.0"}}
    orchestrator: *component
    cells: &cells {managed: true, multiGatewayImage: *multigres, templates: [{name: a}]}
    databases:
      managed: true
      images:
        postgres: example.com/team/db:17
        multiPooler: *multigres
        postgresExporter: &first-exporter quay.io/prometheuscommunity/postgres-exporter:v0.15.0
      templates:
        - {name: app, spec: {pools: &pools [{cell: a, primary: {replicas: 3, dataVolumeClaimTemplate: *volume}}]}}
  patch:
    cells: {keepGateways: true}
    databases:
      defaultDatabase: app
      images: {pgctld: "example.com/team/db:17"}
      replaceLostInstances: false
      backupVolumeSize: 10Gi
      backupVolumeFollowsData: false
- release: 2c53765c
  spec:
    workloadRevision: 5
    networkPolicy: {enabled: true}
    backup: &backup {schedules: [{name: daily, type: full, cron: "0 2 * * *"}], retention: {full: 7}}
    globalTopoServer: *topology
    admin: *component
    orchestrator: *component
    cells: *cells
    databases:
      managed: true
      images:
        postgres: &pgctld ghcr.io/multigres/pgctld:v0.1.0
        pgctld: *pgctld
        multiPooler: *multigres
        postgresExporter: *first-exporter
      postgresql: {sizing: Auto}
      templates: &with-owner
        - {name: app, spec: {pools: *pools, roles: [{name: app, access: owner}]}}
  patch:
    cells: {keepGateways: true}
    databases:
      defaultDatabase: app
      ownersActAs: Group
      replaceLostInstances: false
      backupVolumeSize: 10Gi
      backupVolumeFollowsData: false
- release: 81d183f5
  spec:
    workloadRevision: 6
    networkPolicy: {enabled: true}
    backup: *backup
    globalTopoServer: *topology
    admin: *component
    orchestrator: *component
    cells:
      managed: true
      multiGatewayImage: *multigres
      templates: [{name: a, spec: {multiGateway: {tls: {secretRef: {name: certificate}}}}}]
    databases:
      managed: true
      defaultDatabase: app
      images: &images
        postgres: *pgctld
        pgctld: *pgctld
        multiPooler: *multigres
        postgresExporter: quay.io/prometheuscommunity/postgres-exporter:v0.19.0
      postgresql: {sizing: Auto}
      backupVolumeSize: 27Gi
      templates: [{name: app, spec: {pools: *pools}}]
  patch:
    cells: {impliedLoadBalancers: true}
    databases: {connection: Gateway, replaceLostInstances: false}
- release: "3468b493"
  spec:
    workloadRevision: 7
    networkPolicy: {enabled: true}
    backup: *backup
    globalTopoServer: *topology
    admin: *component
    orchestrator: *component
    cells: *cells
    databases:
      managed: true
      defaultDatabase: app
      images: *images
      postgresql: {sizing: Auto}
      connection: Direct
      backupVolumeSize: 27Gi
      templates: *with-owner
  patch:
    databases: {ownersActAs: Group, replaceLostInstances: false}
- release: 7c464ec2
  spec:
    workloadRevision: 8
    networkPolicy: {enabled: true}
    backup: *backup
    globalTopoServer: *topology
    admin: *component
    orchestrator: *component
    cells: {managed: true, multiGatewayImage: *multigres}
    databases:
      managed: true
      defaultDatabase: app
      onlyNeededComponents: true
      images: *images
      postgresql: {sizing: Auto}
      connection: Direct
      ownersActAs: Themselves
      backupServer: true
      backupVolumeSize: 27Gi
      templates: &short [{name: app, spec: {instances: 3, storage: 10Gi, roles: [{name: app, access: owner}]}}]
  patch:
    databases: {replaceLostInstances: false}
- release: 3f2164ad
  spec:
    workloadRevision: 9
    networkPolicy: {enabled: true}
    backup: *backup
    globalTopoServer: *topology
    admin: *component
    orchestrator: *component
    cells: {managed: true, multiGatewayImage: *multigres}
    databases:
      managed: true
      defaultDatabase: app
      onlyNeededComponents: true
      images: *images
      postgresql: {sizing: Auto}
      connection: Direct
      ownersActAs: Themselves
      backupServer: true
      replaceLostInstances: true
      backupVolumeSize: 27Gi
      backupVolumeFollowsData: true
      templates: *short
  patch: {}
