{{- $values := .Values.webhook }}
{{- range tpl (.Files.Get "files/webhooks.json") . | fromJsonArray }}
{{- $_ := set .metadata "labels" (include "multigres-operator.labelsWith" (list $ .metadata.labels) | fromYaml) }}
{{- range .webhooks }}
{{- $_ := set . "timeoutSeconds" $values.timeoutSeconds }}
{{- $_ := set . "failurePolicy" $values.failurePolicy }}
{{- include "multigres-operator.limitNamespaces" (list $ .namespaceSelector) }}
{{- end }}
---
{{ toYaml . }}
{{- end }}
