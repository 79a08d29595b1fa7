{{- $rules := .Files.Get "files/rules.json" | fromJson }}
{{- $name := include "multigres-operator.fullname" . }}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "multigres-operator.serviceAccountName" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "multigres-operator.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
{{- end }}
{{- $namespaced := concat $rules.namespaced (ternary $rules.owners list (not (empty .Values.rbac.changeOwners))) }}
{{- $everywhere := ternary $namespaced list (empty .Values.watchNamespaces) }}
{{ include "multigres-operator.boundRole" (list . $name "" (concat $everywhere $rules.cluster)) }}
{{- /* The rule that names Secrets also covers that of a provided certificate. */}}
{{- range $rule := $rules.own }}
{{- with and $rule.resourceNames (include "multigres-operator.certificateSecret" $) }}
{{- $_ := set $rule "resourceNames" (append $rule.resourceNames .) }}
{{- end }}
{{- end }}
{{ include "multigres-operator.boundRole" (list . $name .Release.Namespace $rules.own) }}
{{- range .Values.watchNamespaces }}
{{ include "multigres-operator.boundRole" (list $ (printf "%s-clusters" $name) . $namespaced) }}
{{- end }}
{{- if .Values.rbac.aggregateClusterRoles }}
{{- range $role, $granted := $rules.people }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-{{ $role }}
  labels:
    {{- include "multigres-operator.labels" $ | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-{{ $role }}: "true"
rules:
{{ toYaml $granted }}
{{- end }}
{{- end }}
