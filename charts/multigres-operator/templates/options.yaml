{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "multigres-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "multigres-operator.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: multigres-operator
  policyTypes:
  - Ingress
  ingress:
  # API servers connect from addresses that no selector covers.
  - ports:
    - port: webhooks
      protocol: TCP
  - ports:
    - port: ops
      protocol: TCP
    {{- with .Values.networkPolicy.metricsClients }}
    from: {{ toJson . }}
    {{- end }}
{{- end }}
{{- if .Values.monitoring.podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "multigres-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "multigres-operator.labelsWith" (list . .Values.monitoring.podMonitor.labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: multigres-operator
  podMetricsEndpoints:
  - port: ops
    path: /metrics
    # The labels namespace and pod of some metrics are those of a database.
    honorLabels: true
    interval: {{ .Values.monitoring.podMonitor.interval }}
{{- end }}
{{- if .Values.webhook.certManager.enabled }}
{{- if not .Values.webhook.certManager.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ include "multigres-operator.fullname" . }}-self-signed
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "multigres-operator.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "multigres-operator.fullname" . }}-authority
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "multigres-operator.labels" . | nindent 4 }}
spec:
  isCA: true
  commonName: {{ include "multigres-operator.fullname" . }}-authority
  secretName: {{ include "multigres-operator.fullname" . }}-authority
  # Certificates of an authority that is replaced stay trusted until they expire.
  duration: 8760h
  renewBefore: 2920h
  issuerRef:
    kind: Issuer
    name: {{ include "multigres-operator.fullname" . }}-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ include "multigres-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "multigres-operator.labels" . | nindent 4 }}
spec:
  ca:
    secretName: {{ include "multigres-operator.fullname" . }}-authority
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "multigres-operator.fullname" . }}-webhook
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "multigres-operator.labels" . | nindent 4 }}
spec:
  secretName: {{ include "multigres-operator.fullname" . }}-webhook
  dnsNames:
  - multigres-operator.{{ .Release.Namespace }}.svc
  - multigres-operator.{{ .Release.Namespace }}
  - multigres-operator
  duration: 2160h
  renewBefore: 720h
  issuerRef:
    {{- with .Values.webhook.certManager.issuerRef }}
    {{- toYaml . | nindent 4 }}
    {{- else }}
    kind: Issuer
    name: {{ include "multigres-operator.fullname" . }}
    {{- end }}
{{- end }}
