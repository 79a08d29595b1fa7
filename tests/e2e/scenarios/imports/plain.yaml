# A PostgreSQL that no operator manages, with a user who is not a superuser.
apiVersion: v1
kind: Secret
metadata: {name: plain}
stringData: {host: plain, username: mover, password: "not in any log", dbname: shop}
---
apiVersion: v1
kind: Service
metadata: {name: plain}
spec: {selector: {app: plain}, ports: [{port: 5432}]}
---
apiVersion: v1
kind: Pod
metadata: {name: plain, labels: {app: plain}}
spec:
  securityContext: {runAsUser: 999, fsGroup: 999}
  terminationGracePeriodSeconds: 1
  volumes: [{name: data, emptyDir: {}}]
  containers:
  - name: pgctld
    image: localhost/multigres/pgctld:v0.1.0
    volumeMounts: [{name: data, mountPath: /data}]
    env:
    - {name: PGDATA, value: /data/pg_data}
    - {name: PGHOST, value: /data}
    - {name: PGUSER, value: mover}
    - {name: PGDATABASE, value: shop}
    - {name: PGPASSWORD, valueFrom: {secretKeyRef: {name: plain, key: password}}}
    startupProbe: {exec: {command: [pg_isready]}, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 120}
    command:
    - sh
    - -ec
    - |
      initdb --no-sync --locale=C --encoding=UTF8 --username=postgres --auth=trust
      echo 'host all mover all scram-sha-256' >>$PGDATA/pg_hba.conf
      postgres --single postgres >/dev/null <<SQL
      create role mover login replication password '$PGPASSWORD' in role pg_signal_backend
      create database shop owner mover
      SQL
      exec postgres -h '*' -k /data -c wal_level=logical
