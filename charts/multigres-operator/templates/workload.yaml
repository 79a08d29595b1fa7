{{- include "multigres-operator.check" . -}}
apiVersion: v1
kind: Service
metadata:
  name: multigres-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "multigres-operator.labels" . | nindent 4 }}
spec:
  selector:
    app.kubernetes.io/name: multigres-operator
  {{- with .Values.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with .Values.service.ipFamilies }}
  ipFamilies: {{ toJson . }}
  {{- end }}
  ports:
  - name: webhooks
    port: 443
    targetPort: webhooks
    protocol: TCP
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "multigres-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "multigres-operator.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  {{- with .Values.updateStrategy }}
  strategy: {{ toJson . }}
  {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: multigres-operator
  template:
    metadata:
      labels:
        {{- merge (dict "app.kubernetes.io/name" "multigres-operator") (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        {{- merge (dict "multigres.com/agent-image" (include "multigres-operator.image" . | trimAll "\"")) (.Values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ include "multigres-operator.serviceAccountName" . }}
      # Longer than draining and finishing take together.
      terminationGracePeriodSeconds: 30
      {{- if .Values.hostNetwork }}
      hostNetwork: true
      {{- end }}
      {{- if ne .Values.dnsPolicy "ClusterFirst" }}
      dnsPolicy: {{ .Values.dnsPolicy }}
      {{- else if .Values.hostNetwork }}
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.podSecurityContext }}
      securityContext: {{ toJson . }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      topologySpreadConstraints:
      {{- with .Values.topologySpreadConstraints }}
      {{- toYaml . | nindent 6 }}
      {{- else }}
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: multigres-operator
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      containers:
      - name: operator
        image: {{ include "multigres-operator.image" . }}
        {{- if ne (include "multigres-operator.pullPolicy" .) "IfNotPresent" }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        {{- end }}
        args: {{ include "multigres-operator.args" . }}
        env:
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: AGENT_IMAGE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.annotations['multigres.com/agent-image']
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        ports:
        - name: webhooks
          containerPort: {{ .Values.webhook.port }}
          protocol: TCP
        - name: ops
          containerPort: {{ .Values.ops.port }}
          protocol: TCP
        livenessProbe:
          httpGet:
            path: /livez
            port: ops
        readinessProbe:
          httpGet:
            path: /readyz
            port: ops
          periodSeconds: 2
        resources: {{ toJson .Values.resources }}
        {{- with .Values.containerSecurityContext }}
        securityContext: {{ toJson . }}
        {{- end }}
{{- if .Values.podDisruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "multigres-operator.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "multigres-operator.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: multigres-operator
{{- end }}
