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
{{- $defaults := .Files.Get "files/flags.json" | fromJson -}}
{{- range list
  (list "log-level" .Values.log.level)
  (list "log-format" .Values.log.format)
  (list "webhook-address" (printf "%s:%d" .Values.listenAddress (int .Values.webhook.port)))
  (list "ops-address" (printf "%s:%d" .Values.listenAddress (int .Values.ops.port)))
  (list "cluster-domain" .Values.clusterDomain)
-}}
{{- if ne (last .) (get $defaults (first .)) }}{{ $args = append $args (printf "--%s=%s" (first .) (last .)) }}{{ end -}}
{{- end -}}
{{- with .Values.serviceAccount.name }}{{ $args = append $args (printf "--user=system:serviceaccount:%s:%s" $.Release.Namespace .) }}{{ end -}}
{{- range .Values.watchNamespaces }}{{ $args = append $args (printf "--watch-namespace=%s" .) }}{{ end -}}
{{- with include "multigres-operator.certificateSecret" . }}{{ $args = append $args (printf "--certificate-secret=%s" .) }}{{ end -}}
{{- range .Values.extraArgs -}}
{{- $flag := regexFind "^--(webhook-address|ops-address|cluster-domain|watch-namespace)" . -}}
{{- if and $flag (contains $flag (join " " $args)) }}{{ fail (printf "another value sets %s too; remove it from extraArgs" $flag) }}{{ end -}}
{{- end -}}
{{- concat $args (.Values.extraArgs | default list) | toJson -}}
{{- end }}

{{/* A role and its binding to the operator, for a list of the root context, the name, the namespace and the rules. */}}
{{- define "multigres-operator.boundRole" -}}
{{- $root := first . -}}
{{- $kind := ternary "ClusterRole" "Role" (empty (index . 2)) -}}
{{- $metadata := dict "name" (index . 1) "labels" (include "multigres-operator.labels" $root | fromYaml) -}}
{{- with index . 2 }}{{ $_ := set $metadata "namespace" . }}{{ end -}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  {{- toYaml $metadata | nindent 2 }}
rules:
{{ toYaml (last .) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  {{- toYaml $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ $metadata.name }}
subjects:
- kind: ServiceAccount
  name: {{ include "multigres-operator.serviceAccountName" $root }}
  namespace: {{ $root.Release.Namespace | quote }}
{{- end }}

{{/* Annotations of what `helm test` makes, by its place in the order. A pod that fails stays, with its log. */}}
{{- define "multigres-operator.test" -}}
helm.sh/hook: test
helm.sh/hook-weight: {{ . | quote }}
helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{/* A quantity of Kubernetes as a number. */}}
{{- define "multigres-operator.amount" -}}
{{- $factors := dict "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $suffix := regexFind "[a-zA-Z]*$" (toString .) -}}
{{ mulf (trimSuffix $suffix (toString .) | float64) (get $factors $suffix | default 1) }}
{{- end }}

{{/* Refuses values with which no pod of the operator could run. */}}
{{- define "multigres-operator.check" -}}
{{- if eq (int .Values.webhook.port) (int .Values.ops.port) }}{{ fail "webhook.port and ops.port are the same; change one of them" }}{{ end -}}
{{- $resources := .Values.resources | default dict -}}
{{- range $name, $request := $resources.requests -}}
{{- with get ($resources.limits | default dict) $name -}}
{{- if gt (include "multigres-operator.amount" $request | float64) (include "multigres-operator.amount" . | float64) -}}
{{- fail (printf "resources.requests.%s is above resources.limits.%s; raise the limit too" $name $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Limits a selector to the namespaces that are watched and selected. Arguments: the root, and the selector. */}}
{{- define "multigres-operator.limitNamespaces" -}}
{{- $values := (first .).Values }}
{{- $selector := last . }}
{{- $selected := $values.webhook.namespaceSelector }}
{{- $expressions := $selected.matchExpressions | default list }}
{{- with $values.watchNamespaces }}
{{- $expressions = prepend $expressions (dict "key" "kubernetes.io/metadata.name" "operator" "In" "values" .) }}
{{- end }}
{{- $_ := set $selector "matchExpressions" (concat $selector.matchExpressions $expressions) }}
{{- with $selected.matchLabels }}{{ $_ := set $selector "matchLabels" . }}{{ end }}
{{- end }}
