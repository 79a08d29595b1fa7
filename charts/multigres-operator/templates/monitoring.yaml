{{- if .Values.monitoring.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "multigres-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "multigres-operator.labelsWith" (list . .Values.monitoring.prometheusRule.labels) | nindent 4 }}
spec:
  {{- .Files.Get "files/alerts.json" | replace "multigres-system" .Release.Namespace | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard.enabled }}
{{- range $path, $_ := .Files.Glob "files/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "multigres-operator.fullname" $ }}-dashboard-{{ base $path | trimSuffix ".json" }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "multigres-operator.labelsWith" (list $ $.Values.monitoring.dashboard.labels) | nindent 4 }}
data:
  {{ base $path }}: {{ $.Files.Get $path | toJson }}
{{- end }}
{{- end }}
{{- with .Values.monitoring.clusterPodMonitor }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "multigres-operator.fullname" $ }}-clusters
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "multigres-operator.labelsWith" (list $ .labels) | nindent 4 }}
spec:
  namespaceSelector:
    {{- with $.Values.watchNamespaces }}
    matchNames: {{ toJson . }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchExpressions:
    - key: multigres.com/cluster
      operator: Exists
  podTargetLabels:
  - multigres.com/cluster
  - multigres.com/component
  - multigres.com/cell
  - multigres.com/database
  - multigres.com/tablegroup
  - multigres.com/shard
  - multigres.com/pool
  podMetricsEndpoints:
  {{- range $port := list "metrics" "otel-metrics" "pgctld-metrics" }}
  - port: {{ $port }}
    interval: {{ $.Values.monitoring.clusterPodMonitor.interval }}
  {{- end }}
{{- end }}
{{- end }}
