{{- $values := .Values.webhook }}
{{- $expressions := $values.namespaceSelector.matchExpressions | default list }}
{{- with .Values.watchNamespaces }}
{{- $expressions = prepend $expressions (dict "key" "kubernetes.io/metadata.name" "operator" "In" "values" .) }}
{{- end }}
{{- range tpl (.Files.Get "files/webhooks.json") . | fromJsonArray }}
{{- $_ := set .metadata "labels" (include "multigres-operator.labelsWith" (list $ .metadata.labels) | fromYaml) }}
{{- range .webhooks }}
{{- $_ := set . "timeoutSeconds" $values.timeoutSeconds }}
{{- $_ := set . "failurePolicy" $values.failurePolicy }}
{{- $selector := .namespaceSelector }}
{{- $_ := set $selector "matchExpressions" (concat $selector.matchExpressions $expressions) }}
{{- with $values.namespaceSelector.matchLabels }}{{ $_ := set $selector "matchLabels" . }}{{ end }}
{{- end }}
---
{{ toYaml . }}
{{- end }}
