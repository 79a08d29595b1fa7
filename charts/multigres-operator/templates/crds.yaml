{{- if .Values.crds.create }}
{{- range dig "spec" "versions" list (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "multigresclusters.multigres.com") }}
{{- if eq (dig "schema" "openAPIV3Schema" "properties" "spec" "properties" "cells" "type" "" .) "array" }}
{{- fail "the Go operator of the Multigres project has installed its CustomResourceDefinitions here; replacing them would drop the fields of its clusters. Use another Kubernetes cluster; see docs/go-operator.md" }}
{{- end }}
{{- end }}
{{- range $path, $_ := .Files.Glob "files/crds/*.yaml" }}
---
{{ $.Files.Get $path | replace "\nmetadata:\n" "\nmetadata:\n  annotations:\n    helm.sh/resource-policy: keep\n" }}
{{- end }}
{{- end }}
