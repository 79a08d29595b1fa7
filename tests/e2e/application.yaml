# Writes a number five times a second, in turns to both addresses of its Secret, and prints those that are acknowledged.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      volumes: [{name: login, secret: {secretName: demo-app-web-connection}}]
      containers:
      - name: web
        image: IMAGE
        envFrom: [{secretRef: {name: demo-app-web-connection}}]
        env:
        - {name: PGSSLMODE, value: verify-full}
        - {name: PGSSLROOTCERT, value: /tmp/ca.crt}
        - {name: PGCONNECT_TIMEOUT, value: "2"}
        volumeMounts: [{name: login, mountPath: /login}]
        command:
        - bash
        - -c
        - |
          cp /login/ca.crt /tmp
          until psql -Xq "$uri" -c 'create table if not exists orders (number int primary key)'; do sleep 1; done
          for ((number = 1; ; number++)); do
            if ((number % 2)); then address=$uri; else address=$uri_direct; fi
            timeout 5 psql -Xq "$address" -c "insert into orders values ($number)" 2>/dev/null && echo "$number $EPOCHREALTIME"
            sleep 0.2
          done
