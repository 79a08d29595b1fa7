# Generated; `make generate` writes it anew.
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "multigres-operator.serviceAccountName" $ }}
  namespace: "{{ $.Release.Namespace }}"
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
---
{{- end }}
{{- if .Values.watchNamespaces }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "multigres-operator.fullname" $ }}
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
rules:
- apiGroups:
  - storage.k8s.io
  resources:
  - storageclasses
  verbs:
  - list
  - watch
- apiGroups:
  - scheduling.k8s.io
  resources:
  - priorityclasses
  verbs:
  - list
  - watch
- apiGroups:
  - authentication.k8s.io
  resources:
  - selfsubjectreviews
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - get
  resourceNames:
  - kube-system
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - mutatingwebhookconfigurations
  - validatingwebhookconfigurations
  verbs:
  - list
  - watch
  - patch
  resourceNames:
  - multigres-operator
- apiGroups:
  - apiextensions.k8s.io
  resources:
  - customresourcedefinitions
  verbs:
  - get
  resourceNames:
  - multigresclusters.multigres.com
  - multigresbackups.multigres.com
  - toposervers.multigres.com
  - multiadmins.multigres.com
  - multiorches.multigres.com
  - multicells.multigres.com
  - multishards.multigres.com
{{- else }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "multigres-operator.fullname" $ }}
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
rules:
- apiGroups:
  - multigres.com
  resources:
  - multigresclusters
  - multigresbackups
  verbs:
  - list
  - watch
- apiGroups:
  - multigres.com
  resources:
  - multigresbackups
  verbs:
  - get
  - create
  - delete
- apiGroups:
  - multigres.com
  resources:
  - toposervers
  - multiadmins
  - multiorches
  - multicells
  - multishards
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
- apiGroups:
  - multigres.com
  resources:
  - toposervers
  - multiorches
  - multicells
  - multishards
  verbs:
  - delete
- apiGroups:
  - multigres.com
  resources:
  - multigresclusters/status
  - multigresbackups/status
  - toposervers/status
  - multiadmins/status
  - multiorches/status
  - multicells/status
  - multishards/status
  verbs:
  - patch
- apiGroups:
  - multigres.com
  resources:
  - multigresclusters/finalizers
  - multigresbackups/finalizers
  - toposervers/finalizers
  - multiadmins/finalizers
  - multiorches/finalizers
  - multicells/finalizers
  - multishards/finalizers
  verbs:
  - update
- apiGroups:
  - apps
  resources:
  - deployments
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
- apiGroups:
  - apps
  resources:
  - statefulsets
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - services
  - configmaps
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
- apiGroups:
  - batch
  resources:
  - jobs
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - networking.k8s.io
  resources:
  - networkpolicies
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
- apiGroups:
  - monitoring.coreos.com
  resources:
  - podmonitors
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
  - watch
  - delete
- apiGroups:
  - ""
  resources:
  - pods/eviction
  verbs:
  - create
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
  - patch
- apiGroups:
  - storage.k8s.io
  resources:
  - storageclasses
  verbs:
  - list
  - watch
- apiGroups:
  - scheduling.k8s.io
  resources:
  - priorityclasses
  verbs:
  - list
  - watch
- apiGroups:
  - authentication.k8s.io
  resources:
  - selfsubjectreviews
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - namespaces
  verbs:
  - get
  resourceNames:
  - kube-system
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - mutatingwebhookconfigurations
  - validatingwebhookconfigurations
  verbs:
  - list
  - watch
  - patch
  resourceNames:
  - multigres-operator
- apiGroups:
  - apiextensions.k8s.io
  resources:
  - customresourcedefinitions
  verbs:
  - get
  resourceNames:
  - multigresclusters.multigres.com
  - multigresbackups.multigres.com
  - toposervers.multigres.com
  - multiadmins.multigres.com
  - multiorches.multigres.com
  - multicells.multigres.com
  - multishards.multigres.com
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "multigres-operator.fullname" $ }}
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "multigres-operator.fullname" $ }}
subjects:
- kind: ServiceAccount
  name: {{ include "multigres-operator.serviceAccountName" $ }}
  namespace: "{{ $.Release.Namespace }}"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "multigres-operator.fullname" $ }}
  namespace: "{{ $.Release.Namespace }}"
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
rules:
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - get
  - create
  - update
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
  - list
  - watch
  - patch
  resourceNames:
  - multigres-operator-ca
  {{- with include "multigres-operator.certificateSecret" $ }}
  - {{ . }}
  {{- end }}
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "multigres-operator.fullname" $ }}
  namespace: "{{ $.Release.Namespace }}"
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "multigres-operator.fullname" $ }}
subjects:
- kind: ServiceAccount
  name: {{ include "multigres-operator.serviceAccountName" $ }}
  namespace: "{{ $.Release.Namespace }}"
{{- range .Values.watchNamespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "multigres-operator.fullname" $ }}-clusters
  namespace: "{{ . }}"
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
rules:
- apiGroups:
  - multigres.com
  resources:
  - multigresclusters
  - multigresbackups
  verbs:
  - list
  - watch
- apiGroups:
  - multigres.com
  resources:
  - multigresbackups
  verbs:
  - get
  - create
  - delete
- apiGroups:
  - multigres.com
  resources:
  - toposervers
  - multiadmins
  - multiorches
  - multicells
  - multishards
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
- apiGroups:
  - multigres.com
  resources:
  - toposervers
  - multiorches
  - multicells
  - multishards
  verbs:
  - delete
- apiGroups:
  - multigres.com
  resources:
  - multigresclusters/status
  - multigresbackups/status
  - toposervers/status
  - multiadmins/status
  - multiorches/status
  - multicells/status
  - multishards/status
  verbs:
  - patch
- apiGroups:
  - multigres.com
  resources:
  - multigresclusters/finalizers
  - multigresbackups/finalizers
  - toposervers/finalizers
  - multiadmins/finalizers
  - multiorches/finalizers
  - multicells/finalizers
  - multishards/finalizers
  verbs:
  - update
- apiGroups:
  - apps
  resources:
  - deployments
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
- apiGroups:
  - apps
  resources:
  - statefulsets
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - services
  - configmaps
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
- apiGroups:
  - batch
  resources:
  - jobs
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - networking.k8s.io
  resources:
  - networkpolicies
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
- apiGroups:
  - monitoring.coreos.com
  resources:
  - podmonitors
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
  - list
  - watch
  - create
  - update
  - patch
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
  - watch
  - delete
- apiGroups:
  - ""
  resources:
  - pods/eviction
  verbs:
  - create
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "multigres-operator.fullname" $ }}-clusters
  namespace: "{{ . }}"
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "multigres-operator.fullname" $ }}-clusters
subjects:
- kind: ServiceAccount
  name: {{ include "multigres-operator.serviceAccountName" $ }}
  namespace: "{{ $.Release.Namespace }}"
{{- end }}
{{- if .Values.rbac.aggregateClusterRoles }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "multigres-operator.fullname" $ }}-view
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups:
  - multigres.com
  resources:
  - toposervers
  - multiadmins
  - multiorches
  - multicells
  - multishards
  - multigresclusters
  - multigresbackups
  verbs:
  - get
  - list
  - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "multigres-operator.fullname" $ }}-edit
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
- apiGroups:
  - multigres.com
  resources:
  - toposervers
  - multiadmins
  - multiorches
  - multicells
  - multishards
  - multigresclusters
  - multigresbackups
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - multigres.com
  resources:
  - multigresclusters
  - multigresbackups
  verbs:
  - create
  - update
  - patch
  - delete
  - deletecollection
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "multigres-operator.fullname" $ }}-admin
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups:
  - multigres.com
  resources:
  - toposervers
  - multiadmins
  - multiorches
  - multicells
  - multishards
  - multigresclusters
  - multigresbackups
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - multigres.com
  resources:
  - multigresclusters
  - multigresbackups
  verbs:
  - create
  - update
  - patch
  - delete
  - deletecollection
{{- end }}
