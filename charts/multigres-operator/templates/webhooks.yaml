# Generated; `make generate` writes it anew.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  labels:
    {{- include "multigres-operator.labelsWith" (list $ (dict "app.kubernetes.io/component" "admission")) | nindent 4 }}
  name: multigres-operator
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: multigres-operator
      namespace: "{{ $.Release.Namespace }}"
      path: /mutate
      port: 443
  failurePolicy: {{ $.Values.webhook.failurePolicy }}
  matchConditions:
  - expression: "!(request.userInfo.username in ['system:serviceaccount:{{ $.Release.Namespace }}:{{ include "multigres-operator.serviceAccountName" $ }}', 'system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager'])"
    name: asked-by-others
  - expression: "!(request.operation == 'UPDATE' && has(oldObject.metadata.deletionTimestamp))"
    name: not-terminating
  matchPolicy: Equivalent
  name: clusters.defaulting.multigres.com
  namespaceSelector:
    matchExpressions:
    - key: multigres.com/admission
      operator: NotIn
      values:
      - disabled
    {{- include "multigres-operator.watched" $ }}
  objectSelector: {}
  reinvocationPolicy: IfNeeded
  rules:
  - apiGroups:
    - multigres.com
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    resources:
    - multigresclusters
    scope: Namespaced
  sideEffects: None
  timeoutSeconds: {{ $.Values.webhook.timeoutSeconds }}
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: multigres-operator
      namespace: "{{ $.Release.Namespace }}"
      path: /mutate
      port: 443
  failurePolicy: {{ $.Values.webhook.failurePolicy }}
  matchConditions:
  - expression: "!(request.userInfo.username in ['system:serviceaccount:{{ $.Release.Namespace }}:{{ include "multigres-operator.serviceAccountName" $ }}', 'system:serviceaccount:kube-system:generic-garbage-collector', 'system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager'])"
    name: asked-by-others
  - expression: "!(request.operation == 'UPDATE' && has(oldObject.metadata.deletionTimestamp))"
    name: not-terminating
  matchPolicy: Equivalent
  name: backups.defaulting.multigres.com
  namespaceSelector:
    matchExpressions:
    - key: multigres.com/admission
      operator: NotIn
      values:
      - disabled
    {{- include "multigres-operator.watched" $ }}
  objectSelector: {}
  reinvocationPolicy: IfNeeded
  rules:
  - apiGroups:
    - multigres.com
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    resources:
    - multigresbackups
    scope: Namespaced
  sideEffects: None
  timeoutSeconds: {{ $.Values.webhook.timeoutSeconds }}
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: multigres-operator
      namespace: "{{ $.Release.Namespace }}"
      path: /mutate
      port: 443
  failurePolicy: {{ $.Values.webhook.failurePolicy }}
  matchConditions:
  - expression: "!(request.userInfo.username in ['system:serviceaccount:{{ $.Release.Namespace }}:{{ include "multigres-operator.serviceAccountName" $ }}', 'system:serviceaccount:kube-system:generic-garbage-collector', 'system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager'])"
    name: asked-by-others
  - expression: "!(request.operation == 'UPDATE' && has(oldObject.metadata.deletionTimestamp))"
    name: not-terminating
  matchPolicy: Equivalent
  name: children.defaulting.multigres.com
  namespaceSelector:
    matchExpressions:
    - key: multigres.com/admission
      operator: NotIn
      values:
      - disabled
    {{- include "multigres-operator.watched" $ }}
  objectSelector: {}
  reinvocationPolicy: IfNeeded
  rules:
  - apiGroups:
    - multigres.com
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    resources:
    - toposervers
    - multiadmins
    - multiorches
    - multicells
    - multishards
    scope: Namespaced
  sideEffects: None
  timeoutSeconds: {{ $.Values.webhook.timeoutSeconds }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  labels:
    {{- include "multigres-operator.labelsWith" (list $ (dict "app.kubernetes.io/component" "admission")) | nindent 4 }}
  name: multigres-operator
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: multigres-operator
      namespace: "{{ $.Release.Namespace }}"
      path: /validate
      port: 443
  failurePolicy: {{ $.Values.webhook.failurePolicy }}
  matchConditions:
  - expression: "!(request.userInfo.username in ['system:serviceaccount:{{ $.Release.Namespace }}:{{ include "multigres-operator.serviceAccountName" $ }}', 'system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager'])"
    name: asked-by-others
  - expression: "!(request.operation == 'UPDATE' && has(oldObject.metadata.deletionTimestamp))"
    name: not-terminating
  - expression: request.operation != 'DELETE' || (has(oldObject.spec) && has(oldObject.spec.deletionProtection) && oldObject.spec.deletionProtection == true)
    name: deletion-protected
  matchPolicy: Equivalent
  name: clusters.validation.multigres.com
  namespaceSelector:
    matchExpressions:
    - key: multigres.com/admission
      operator: NotIn
      values:
      - disabled
    {{- include "multigres-operator.watched" $ }}
  objectSelector: {}
  rules:
  - apiGroups:
    - multigres.com
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    - DELETE
    resources:
    - multigresclusters
    scope: Namespaced
  sideEffects: None
  timeoutSeconds: {{ $.Values.webhook.timeoutSeconds }}
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: multigres-operator
      namespace: "{{ $.Release.Namespace }}"
      path: /validate
      port: 443
  failurePolicy: {{ $.Values.webhook.failurePolicy }}
  matchConditions:
  - expression: "!(request.userInfo.username in ['system:serviceaccount:{{ $.Release.Namespace }}:{{ include "multigres-operator.serviceAccountName" $ }}', 'system:serviceaccount:kube-system:generic-garbage-collector', 'system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager'])"
    name: asked-by-others
  - expression: "!(request.operation == 'UPDATE' && has(oldObject.metadata.deletionTimestamp))"
    name: not-terminating
  - expression: request.operation != 'DELETE' || (has(oldObject.spec) && has(oldObject.spec.reclaimPolicy) && oldObject.spec.reclaimPolicy == 'Expire')
    name: data-expires
  matchPolicy: Equivalent
  name: backups.validation.multigres.com
  namespaceSelector:
    matchExpressions:
    - key: multigres.com/admission
      operator: NotIn
      values:
      - disabled
    {{- include "multigres-operator.watched" $ }}
  objectSelector: {}
  rules:
  - apiGroups:
    - multigres.com
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    - DELETE
    resources:
    - multigresbackups
    - multigresbackups/status
    scope: Namespaced
  sideEffects: None
  timeoutSeconds: {{ $.Values.webhook.timeoutSeconds }}
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: multigres-operator
      namespace: "{{ $.Release.Namespace }}"
      path: /validate
      port: 443
  failurePolicy: {{ $.Values.webhook.failurePolicy }}
  matchConditions:
  - expression: "!(request.userInfo.username in ['system:serviceaccount:{{ $.Release.Namespace }}:{{ include "multigres-operator.serviceAccountName" $ }}', 'system:serviceaccount:kube-system:generic-garbage-collector', 'system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager'])"
    name: asked-by-others
  - expression: "!(request.operation == 'UPDATE' && has(oldObject.metadata.deletionTimestamp))"
    name: not-terminating
  matchPolicy: Equivalent
  name: children.validation.multigres.com
  namespaceSelector:
    matchExpressions:
    - key: multigres.com/admission
      operator: NotIn
      values:
      - disabled
    {{- include "multigres-operator.watched" $ }}
  objectSelector: {}
  rules:
  - apiGroups:
    - multigres.com
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    - DELETE
    resources:
    - toposervers
    - multiadmins
    - multiorches
    - multicells
    - multishards
    - toposervers/status
    - multiadmins/status
    - multiorches/status
    - multicells/status
    - multishards/status
    - toposervers/scale
    - multiadmins/scale
    - multiorches/scale
    - multicells/scale
    - multishards/scale
    scope: Namespaced
  sideEffects: None
  timeoutSeconds: {{ $.Values.webhook.timeoutSeconds }}
