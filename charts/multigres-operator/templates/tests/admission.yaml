{{- /* `helm test`: a user creates a small cluster as a dry run, in a namespace that the operator watches. */}}
{{- $namespace := .Release.Namespace }}
{{- with .Values.watchNamespaces }}{{ $namespace = first . }}{{ end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "multigres-operator.fullname" . }}-test
  namespace: {{ .Release.Namespace }}
  annotations: {{- include "multigres-operator.test" "-1" | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "multigres-operator.fullname" . }}-test
  namespace: {{ $namespace }}
  annotations: {{- include "multigres-operator.test" "-1" | nindent 4 }}
rules:
- apiGroups:
  - multigres.com
  resources:
  - multigresclusters
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "multigres-operator.fullname" . }}-test
  namespace: {{ $namespace }}
  annotations: {{- include "multigres-operator.test" "-1" | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "multigres-operator.fullname" . }}-test
subjects:
- kind: ServiceAccount
  name: {{ include "multigres-operator.fullname" . }}-test
  namespace: {{ .Release.Namespace }}
---
apiVersion: v1
kind: Pod
metadata:
  # Without the operator's labels, by which the Service would select it.
  name: {{ include "multigres-operator.fullname" . }}-test
  namespace: {{ .Release.Namespace }}
  annotations: {{- include "multigres-operator.test" "0" | nindent 4 }}
spec:
  serviceAccountName: {{ include "multigres-operator.fullname" . }}-test
  restartPolicy: Never
  {{- with .Values.podSecurityContext }}
  securityContext: {{ toJson . }}
  {{- end }}
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets: {{ toJson . }}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector: {{ toJson . }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations: {{ toJson . }}
  {{- end }}
  containers:
  - name: check
    image: {{ include "multigres-operator.image" . }}
    imagePullPolicy: {{ include "multigres-operator.pullPolicy" . }}
    args: ["check-admission", "--namespace={{ $namespace }}"]
    resources: {{ toJson .Values.resources }}
    {{- with .Values.containerSecurityContext }}
    securityContext: {{ toJson . }}
    {{- end }}
