{{/* Name of the objects that nobody looks up by name. */}}
{{- define "multigres-operator.fullname" -}}
{{ .Values.fullnameOverride | default .Values.nameOverride | default "multigres-operator" }}
{{- end }}

{{- define "multigres-operator.labels" -}}
{{ include "multigres-operator.labelsWith" (list . dict) }}
{{- end }}

{{/* Labels of an object, for a list of the root context and further labels. Of two with the same key, the first is used. */}}
{{- define "multigres-operator.labelsWith" -}}
{{- $root := first . -}}
{{- $name := dict "app.kubernetes.io/name" "multigres-operator" -}}
{{- $ofHelm := dict
  "app.kubernetes.io/instance" $root.Release.Name
  "app.kubernetes.io/version" $root.Chart.AppVersion
  "app.kubernetes.io/managed-by" $root.Release.Service
  "helm.sh/chart" (printf "%s-%s" $root.Chart.Name ($root.Chart.Version | replace "+" "_"))
-}}
{{ merge $name (last . | default dict) ($root.Values.commonLabels | default dict) $ofHelm | toYaml }}
{{- end }}

{{- define "multigres-operator.image" -}}
{{- $image := .Values.image -}}
{{- if kindIs "string" $image -}}
{{ $image | toJson }}
{{- else -}}
{{- $name := $image.repository -}}
{{- with $image.registry }}{{ $name = printf "%s/%s" . $image.repository }}{{ end -}}
{{- if $image.digest -}}
{{ printf "%s@%s" $name $image.digest }}
{{- else -}}
{{ printf "%s:%s" $name ($image.tag | default .Chart.AppVersion) }}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "multigres-operator.pullPolicy" -}}
{{- if kindIs "string" .Values.image }}IfNotPresent{{ else }}{{ .Values.image.pullPolicy }}{{ end -}}
{{- end }}

{{- define "multigres-operator.serviceAccountName" -}}
{{ .Values.serviceAccount.name | default "multigres-operator" }}
{{- end }}

{{- define "multigres-operator.certificateSecret" -}}
{{- if .Values.webhook.certManager.enabled -}}
{{ include "multigres-operator.fullname" . }}-webhook
{{- else -}}
{{ .Values.webhook.certificateSecret }}
{{- end -}}
{{- end }}

{{/* Arguments as a JSON list. What is the operator's default is left out. */}}
{{- define "multigres-operator.args" -}}
{{- $args := list "run" -}}
{{- if ne .Values.log.level "info" }}{{ $args = append $args (printf "--log-level=%s" .Values.log.level) }}{{ end -}}
{{- if ne .Values.log.format "text" }}{{ $args = append $args (printf "--log-format=%s" .Values.log.format) }}{{ end -}}
{{- $webhooks := printf "%s:%d" .Values.listenAddress (int .Values.webhook.port) -}}
{{- if ne $webhooks "[::]:9443" }}{{ $args = append $args (printf "--webhook-address=%s" $webhooks) }}{{ end -}}
{{- $ops := printf "%s:%d" .Values.listenAddress (int .Values.ops.port) -}}
{{- if ne $ops "[::]:8080" }}{{ $args = append $args (printf "--ops-address=%s" $ops) }}{{ end -}}
{{- if ne .Values.clusterDomain "cluster.local" }}{{ $args = append $args (printf "--cluster-domain=%s" .Values.clusterDomain) }}{{ end -}}
{{- with .Values.serviceAccount.name }}{{ $args = append $args (printf "--user=system:serviceaccount:%s:%s" $.Release.Namespace .) }}{{ end -}}
{{- range .Values.watchNamespaces }}{{ $args = append $args (printf "--watch-namespace=%s" .) }}{{ end -}}
{{- with include "multigres-operator.certificateSecret" . }}{{ $args = append $args (printf "--certificate-secret=%s" .) }}{{ end -}}
{{- range .Values.extraArgs -}}
{{- $flag := regexFind "^--(webhook-address|ops-address|cluster-domain|watch-namespace)" . -}}
{{- if and $flag (contains $flag (join " " $args)) }}{{ fail (printf "another value sets %s too; remove it from extraArgs" $flag) }}{{ end -}}
{{- end -}}
{{- concat $args (.Values.extraArgs | default list) | toJson -}}
{{- end }}

{{/* Further conditions of a webhook's namespaceSelector. */}}
{{- define "multigres-operator.watched" -}}
{{- with .Values.watchNamespaces }}
    - key: kubernetes.io/metadata.name
      operator: In
      values: {{ toJson . }}
{{- end }}
{{- with .Values.webhook.namespaceSelector.matchExpressions }}
{{ toYaml . | indent 4 }}
{{- end }}
{{- with .Values.webhook.namespaceSelector.matchLabels }}
    matchLabels: {{ toJson . }}
{{- end }}
{{- end }}

{{/* Annotations of what `helm test` makes, by its place in the order. A pod that fails stays, with its log. */}}
{{- define "multigres-operator.test" -}}
helm.sh/hook: test
helm.sh/hook-weight: {{ . | quote }}
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
