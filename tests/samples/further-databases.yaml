# Three databases on the same instances, with the settings of logins.
apiVersion: multigres.com/v1alpha1
kind: MultigresCluster
metadata: {name: apps, namespace: multigres}
spec:
  observability: {objectLabels: {example.com/cost-center: "4711"}}
  globalTopoServer: {rootPath: /multigres/apps}
  cells:
    templates:
    - {name: zone-a, spec: {multiGateway: {service: {type: ClusterIP}}}}
  databases:
    connection: Direct
    templates:
    - name: web-shop
      spec:
        connectionSecret: {labels: {team: admins}, annotations: {example.com/copy-to: admins}}
        roles:
        - name: shop
          access: owner
          attributes: [bypassrls]
          connectionSecret: {labels: {team: sales}, annotations: {example.com/copy-to: sales}}
        furtherDatabases:
        - name: git
          initdb: {encoding: UTF8, locale: C, collation: C, icuLocale: de-DE}
          roles: [{name: git, access: owner}]
        - name: team-wiki
          extensions: [{name: hstore, version: "1.8", schema: tools}]
          roles:
          - name: wiki
            access: owner
            attributes: [createdb]
            connectionSecret: {labels: {team: writers}, annotations: {example.com/copy-to: writers}}
          - name: wiki-search
            access: readOnly
            login: true
            memberOf: [pg_read_all_settings]
            connection: Direct
            connectionLimit: 5
            passwordSecretRef: {name: wiki-search, key: password}
        pgHba:
        - {type: hostssl, databases: [git], roles: [git], address: 10.0.0.0/8, method: scram-sha-256}
        - {type: host, roles: [git], method: reject}
        pools:
        - cell: zone-a
          primary:
            replicas: 3
            dataVolumeClaimTemplate: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}
