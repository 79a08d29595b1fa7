# An S3 server with one bucket, and its keys. Its second port allows only reads.
apiVersion: v1
kind: Secret
metadata: {name: s3-keys, namespace: multigres}
stringData: {AWS_ACCESS_KEY_ID: multigres, AWS_SECRET_ACCESS_KEY: correct-horse-battery-staple}
---
apiVersion: v1
kind: Pod
metadata: {name: s3, namespace: multigres, labels: {app: s3}}
spec:
  nodeName: node # beside the control plane, which never fails
  containers:
  - name: s3
    image: localhost/multigres/versitygw:v1.8.0
    command:
    - sh
    - -c
    - |
      mkdir -p /data/buckets/backups /data/meta
      serve() { exec versitygw "$@" --keep-alive --cert /tls/tls.crt --key /tls/tls.key posix --sidecar /data/meta /data/buckets; }
      trap exit TERM
      serve --port :7071 --readonly &
      touch /data/settings
      while . /data/settings; do
        serve --port :7070 $OPTIONS &
        echo $! >/data/pid
        wait $!
      done
    env:
    - {name: ROOT_ACCESS_KEY, valueFrom: {secretKeyRef: {name: s3-keys, key: AWS_ACCESS_KEY_ID}}}
    - {name: ROOT_SECRET_KEY, valueFrom: {secretKeyRef: {name: s3-keys, key: AWS_SECRET_ACCESS_KEY}}}
    readinessProbe: {tcpSocket: {port: 7070}, periodSeconds: 1, failureThreshold: 30}
    volumeMounts: [{name: data, mountPath: /data}, {name: tls, mountPath: /tls}]
  volumes: [{name: data, emptyDir: {}}, {name: tls, secret: {secretName: s3-tls}}]
---
apiVersion: v1
kind: Service
metadata: {name: s3, namespace: multigres}
spec: {selector: {app: s3}, ports: [{name: all, port: 7070}, {name: reads, port: 7071}]}
---
# Admission takes this for another server.
apiVersion: v1
kind: Service
metadata: {name: s3-again, namespace: multigres}
spec: {selector: {app: s3}, ports: [{name: all, port: 7070}]}
