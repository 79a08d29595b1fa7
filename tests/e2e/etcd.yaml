# Topology servers that the operator does not manage.
apiVersion: v1
kind: Namespace
metadata: {name: etcd}
---
apiVersion: v1
kind: Pod
metadata: {name: etcd-global, namespace: etcd, labels: {app: etcd-global}}
spec:
  containers:
  - name: etcd
    image: localhost/multigres/etcd:v3.6.18
    command: [etcd, --data-dir=/tmp/etcd, "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://etcd-global.etcd.svc:2379"]
    readinessProbe: {httpGet: {path: /readyz, port: 2379}, periodSeconds: 1}
    volumeMounts: [{name: tmp, mountPath: /tmp}]
  volumes: [{name: tmp, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata: {name: etcd-global, namespace: etcd}
spec: {selector: {app: etcd-global}, ports: [{name: http, port: 2379}]}
---
apiVersion: v1
kind: Pod
metadata: {name: etcd-us-east-1, namespace: etcd, labels: {app: etcd-us-east-1}}
spec:
  containers:
  - name: etcd
    image: localhost/multigres/etcd:v3.6.18
    command: [etcd, --data-dir=/tmp/etcd, "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://etcd-us-east-1.etcd.svc:2379"]
    readinessProbe: {httpGet: {path: /readyz, port: 2379}, periodSeconds: 1}
    volumeMounts: [{name: tmp, mountPath: /tmp}]
  volumes: [{name: tmp, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata: {name: etcd-us-east-1, namespace: etcd}
spec: {selector: {app: etcd-us-east-1}, ports: [{name: http, port: 2379}]}
