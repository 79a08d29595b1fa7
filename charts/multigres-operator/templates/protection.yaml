{{- range tpl (.Files.Get "files/protection.json") . | fromJsonArray }}
{{- $_ := set .metadata "labels" (include "multigres-operator.labels" $ | fromYaml) }}
{{- with .spec.matchConstraints }}
{{- include "multigres-operator.limitNamespaces" (list $ .namespaceSelector) }}
{{- end }}
---
{{ toYaml . }}
{{- end }}
