# Takes the place of the server in s3.yaml. Its bucket has versions and object lock.
apiVersion: v1
kind: Pod
metadata: {name: s3, namespace: multigres, labels: {app: s3}}
spec:
  nodeName: node
  terminationGracePeriodSeconds: 1
  containers:
  - name: s3
    image: localhost/multigres/minio:2025
    command:
    - sh
    - -ec
    - |
      export HOME=/data MC_HOST_own="https://$MINIO_ROOT_USER:$MINIO_ROOT_PASSWORD@127.0.0.1:7070"
      mkdir -p /data/certs /data/buckets
      cp /tls/tls.crt /data/certs/public.crt
      cp /tls/tls.key /data/certs/private.key
      minio server --certs-dir /data/certs --address :7070 /data/buckets &
      until mc --insecure mb --with-lock own/backups; do sleep 1; done
      mc --insecure retention set --default compliance 1d own/backups
      touch /data/ready
      wait
    env:
    - {name: MINIO_ROOT_USER, valueFrom: {secretKeyRef: {name: s3-keys, key: AWS_ACCESS_KEY_ID}}}
    - {name: MINIO_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: s3-keys, key: AWS_SECRET_ACCESS_KEY}}}
    - {name: MINIO_BROWSER, value: "off"}
    - {name: MINIO_UPDATE, value: "off"}
    readinessProbe: {exec: {command: [test, -e, /data/ready]}, periodSeconds: 3}
    volumeMounts: [{name: data, mountPath: /data}, {name: tls, mountPath: /tls}]
  volumes: [{name: data, emptyDir: {}}, {name: tls, secret: {secretName: s3-tls}}]
