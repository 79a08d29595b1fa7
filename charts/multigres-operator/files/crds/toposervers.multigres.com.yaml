apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: toposervers.multigres.com
spec:
  group: multigres.com
  names:
    categories:
    - multigres
    kind: TopoServer
    plural: toposervers
    shortNames:
    - mgts
    singular: toposerver
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.cluster
      name: Cluster
      type: string
    - jsonPath: .status.available
      name: Available
      type: string
    - jsonPath: .status.readyReplicas
      name: Ready
      type: integer
    - jsonPath: .spec.replicas
      name: Desired
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: The etcd of a cluster's topology.
        properties:
          spec:
            description: Desired state of the object.
            properties:
              acceptsPlainText:
                description: |-
                  With `pods.internalTlsSecretRef`: also accepts plain text. An etcd that has run without TLS needs this until
                  `status.readyForTls` is true, and its clients have the certificate.
                type: boolean
              cell:
                description: The cell whose topology this etcd stores. Absent for the global topology.
                maxLength: 63
                minLength: 1
                nullable: true
                type: string
                x-kubernetes-validations:
                - message: cell cannot be changed
                  rule: self == oldSelf
              cluster:
                description: The cluster that this belongs to.
                maxLength: 63
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: cluster cannot be changed
                  rule: self == oldSelf
              dataVolumeClaimTemplate:
                description: The volume of each member.
                properties:
                  accessModes:
                    description: "Access modes of the volume. Default in a MultigresCluster: `ReadWriteOnce`."
                    items:
                      description: Access mode of a volume.
                      enum:
                      - ReadWriteOnce
                      - ReadOnlyMany
                      - ReadWriteMany
                      - ReadWriteOncePod
                      type: string
                    maxItems: 4
                    type: array
                  growUpTo:
                    description: The operator grows the volume by half whenever it is 80% full, up to this size. Not for etcd.
                    nullable: true
                    x-kubernetes-int-or-string: true
                  resources:
                    description: The size of the volume.
                    properties:
                      requests:
                        description: Requested amounts.
                        properties:
                          storage:
                            description: Bytes of storage, for example `100Gi`. It may grow later, never shrink.
                            nullable: true
                            x-kubernetes-int-or-string: true
                        type: object
                    type: object
                  storageClassName:
                    description: |-
                      The StorageClass. Default: that of Kubernetes. An empty name asks for a statically provisioned volume. Cannot be
                      changed later.
                    maxLength: 253
                    nullable: true
                    type: string
                type: object
              image:
                description: Image of etcd.
                maxLength: 512
                minLength: 1
                type: string
              paused:
                description: While true, the operator writes nothing.
                type: boolean
              persistentVolumeClaimRetentionPolicy:
                description: Retention of the volumes.
                properties:
                  whenDeleted:
                    description: "Applies when the cluster, the database or the pool is deleted. Default: `Retain`."
                    enum:
                    - Retain
                    - Delete
                    nullable: true
                    type: string
                  whenScaled:
                    description: "Applies when a pool is scaled down. Default: `Retain`."
                    enum:
                    - Retain
                    - Delete
                    nullable: true
                    type: string
                type: object
              placement:
                description: Scheduling constraints of the members.
                nullable: true
                properties:
                  affinity:
                    description: Affinity of the pods, in addition to their spread over nodes.
                    nullable: true
                    properties:
                      nodeAffinity:
                        description: As in a Pod.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: As in a Pod.
                            items:
                              properties:
                                preference:
                                  description: As in a Pod.
                                  properties:
                                    matchExpressions:
                                      description: As in a Pod.
                                      items:
                                        properties:
                                          key:
                                            description: As in a Pod.
                                            type: string
                                          operator:
                                            description: As in a Pod.
                                            type: string
                                          values:
                                            description: As in a Pod.
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchFields:
                                      description: As in a Pod.
                                      items:
                                        properties:
                                          key:
                                            description: As in a Pod.
                                            type: string
                                          operator:
                                            description: As in a Pod.
                                            type: string
                                          values:
                                            description: As in a Pod.
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                  type: object
                                weight:
                                  description: As in a Pod.
                                  format: int32
                                  type: integer
                              required:
                              - preference
                              - weight
                              type: object
                            type: array
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: As in a Pod.
                            properties:
                              nodeSelectorTerms:
                                description: As in a Pod.
                                items:
                                  properties:
                                    matchExpressions:
                                      description: As in a Pod.
                                      items:
                                        properties:
                                          key:
                                            description: As in a Pod.
                                            type: string
                                          operator:
                                            description: As in a Pod.
                                            type: string
                                          values:
                                            description: As in a Pod.
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchFields:
                                      description: As in a Pod.
                                      items:
                                        properties:
                                          key:
                                            description: As in a Pod.
                                            type: string
                                          operator:
                                            description: As in a Pod.
                                            type: string
                                          values:
                                            description: As in a Pod.
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                  type: object
                                type: array
                            required:
                            - nodeSelectorTerms
                            type: object
                        type: object
                      podAffinity:
                        description: As in a Pod.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: As in a Pod.
                            items:
                              properties:
                                podAffinityTerm:
                                  description: As in a Pod.
                                  properties:
                                    labelSelector:
                                      description: As in a Pod.
                                      properties:
                                        matchExpressions:
                                          description: As in a Pod.
                                          items:
                                            properties:
                                              key:
                                                description: As in a Pod.
                                                type: string
                                              operator:
                                                description: As in a Pod.
                                                type: string
                                              values:
                                                description: As in a Pod.
                                                items:
                                                  type: string
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: As in a Pod.
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: As in a Pod.
                                      items:
                                        type: string
                                      type: array
                                    mismatchLabelKeys:
                                      description: As in a Pod.
                                      items:
                                        type: string
                                      type: array
                                    namespaceSelector:
                                      description: As in a Pod.
                                      properties:
                                        matchExpressions:
                                          description: As in a Pod.
                                          items:
                                            properties:
                                              key:
                                                description: As in a Pod.
                                                type: string
                                              operator:
                                                description: As in a Pod.
                                                type: string
                                              values:
                                                description: As in a Pod.
                                                items:
                                                  type: string
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: As in a Pod.
                                          type: object
                                      type: object
                                    namespaces:
                                      description: As in a Pod.
                                      items:
                                        type: string
                                      type: array
                                    topologyKey:
                                      description: As in a Pod.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: As in a Pod.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: As in a Pod.
                            items:
                              properties:
                                labelSelector:
                                  description: As in a Pod.
                                  properties:
                                    matchExpressions:
                                      description: As in a Pod.
                                      items:
                                        properties:
                                          key:
                                            description: As in a Pod.
                                            type: string
                                          operator:
                                            description: As in a Pod.
                                            type: string
                                          values:
                                            description: As in a Pod.
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: As in a Pod.
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: As in a Pod.
                                  items:
                                    type: string
                                  type: array
                                mismatchLabelKeys:
                                  description: As in a Pod.
                                  items:
                                    type: string
                                  type: array
                                namespaceSelector:
                                  description: As in a Pod.
                                  properties:
                                    matchExpressions:
                                      description: As in a Pod.
                                      items:
                                        properties:
                                          key:
                                            description: As in a Pod.
                                            type: string
                                          operator:
                                            description: As in a Pod.
                                            type: string
                                          values:
                                            description: As in a Pod.
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: As in a Pod.
                                      type: object
                                  type: object
                                namespaces:
                                  description: As in a Pod.
                                  items:
                                    type: string
                                  type: array
                                topologyKey:
                                  description: As in a Pod.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                        type: object
                      podAntiAffinity:
                        description: As in a Pod.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: As in a Pod.
                            items:
                              properties:
                                podAffinityTerm:
                                  description: As in a Pod.
                                  properties:
                                    labelSelector:
                                      description: As in a Pod.
                                      properties:
                                        matchExpressions:
                                          description: As in a Pod.
                                          items:
                                            properties:
                                              key:
                                                description: As in a Pod.
                                                type: string
                                              operator:
                                                description: As in a Pod.
                                                type: string
                                              values:
                                                description: As in a Pod.
                                                items:
                                                  type: string
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: As in a Pod.
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: As in a Pod.
                                      items:
                                        type: string
                                      type: array
                                    mismatchLabelKeys:
                                      description: As in a Pod.
                                      items:
                                        type: string
                                      type: array
                                    namespaceSelector:
                                      description: As in a Pod.
                                      properties:
                                        matchExpressions:
                                          description: As in a Pod.
                                          items:
                                            properties:
                                              key:
                                                description: As in a Pod.
                                                type: string
                                              operator:
                                                description: As in a Pod.
                                                type: string
                                              values:
                                                description: As in a Pod.
                                                items:
                                                  type: string
                                                type: array
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: As in a Pod.
                                          type: object
                                      type: object
                                    namespaces:
                                      description: As in a Pod.
                                      items:
                                        type: string
                                      type: array
                                    topologyKey:
                                      description: As in a Pod.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: As in a Pod.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: As in a Pod.
                            items:
                              properties:
                                labelSelector:
                                  description: As in a Pod.
                                  properties:
                                    matchExpressions:
                                      description: As in a Pod.
                                      items:
                                        properties:
                                          key:
                                            description: As in a Pod.
                                            type: string
                                          operator:
                                            description: As in a Pod.
                                            type: string
                                          values:
                                            description: As in a Pod.
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: As in a Pod.
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: As in a Pod.
                                  items:
                                    type: string
                                  type: array
                                mismatchLabelKeys:
                                  description: As in a Pod.
                                  items:
                                    type: string
                                  type: array
                                namespaceSelector:
                                  description: As in a Pod.
                                  properties:
                                    matchExpressions:
                                      description: As in a Pod.
                                      items:
                                        properties:
                                          key:
                                            description: As in a Pod.
                                            type: string
                                          operator:
                                            description: As in a Pod.
                                            type: string
                                          values:
                                            description: As in a Pod.
                                            items:
                                              type: string
                                            type: array
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: As in a Pod.
                                      type: object
                                  type: object
                                namespaces:
                                  description: As in a Pod.
                                  items:
                                    type: string
                                  type: array
                                topologyKey:
                                  description: As in a Pod.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                        type: object
                    type: object
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: Run only on nodes with all of these labels.
                    maxProperties: 32
                    type: object
                  priorityClassName:
                    description: The priority class of the pods.
                    maxLength: 253
                    minLength: 1
                    nullable: true
                    type: string
                  tolerations:
                    description: Node taints that the pods tolerate.
                    items:
                      description: The pod this Toleration is attached to tolerates any taint that matches the triple <key,value,effect> using the matching operator <operator>.
                      properties:
                        effect:
                          description: Effect indicates the taint effect to match. Empty means match all taint effects. When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                          type: string
                        key:
                          description: Key is the taint key that the toleration applies to.
                          type: string
                        operator:
                          description: Operator represents a key's relationship to the value.
                          type: string
                        tolerationSeconds:
                          description: TolerationSeconds represents the period of time the toleration (which must be of effect NoExecute, otherwise this field is ignored) tolerates the taint.
                          format: int64
                          type: integer
                        value:
                          description: Value is the taint value the toleration matches to. If the operator is Exists, the value should be empty, otherwise just a regular string.
                          type: string
                      type: object
                    maxItems: 32
                    type: array
                  zone:
                    description: Run only on nodes of this zone (label `topology.kubernetes.io/zone`).
                    maxLength: 63
                    minLength: 1
                    nullable: true
                    type: string
                type: object
              podAnnotations:
                additionalProperties:
                  type: string
                description: Annotations of the pods.
                maxProperties: 64
                type: object
              podLabels:
                additionalProperties:
                  type: string
                description: Labels of the pods, in addition to the operator's own.
                maxProperties: 64
                type: object
              pods:
                description: Settings that all pods of the cluster share.
                properties:
                  assignedUserIds:
                    description: "Leaves the user and group ids of all pods to the platform. Default: false."
                    nullable: true
                    type: boolean
                  hibernated:
                    description: While true, the child runs no pod, and its objects stay as they are.
                    type: boolean
                  imagePullPolicy:
                    description: Image pull policy of all containers.
                    enum:
                    - Always
                    - IfNotPresent
                    - Never
                    nullable: true
                    type: string
                  imagePullSecrets:
                    description: Secrets with registry credentials, in the same namespace.
                    items:
                      description: An object of the same namespace, by name.
                      properties:
                        name:
                          description: Name of the object.
                          maxLength: 253
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 16
                    type: array
                  internalTlsSecretRef:
                    description: |-
                      Secret with keys `ca.crt`, `tls.crt` and `tls.key`, with which the components of the cluster authenticate
                      each other. Without it, they neither encrypt nor authenticate connections.
                    nullable: true
                    properties:
                      name:
                        description: Name of the object.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  networkPolicy:
                    description: "Connections that the pods accept. Default: all of them."
                    nullable: true
                    properties:
                      clients:
                        description: "Peers that may connect to the PostgreSQL ports of gateways, and of instances with `directAccess`. Default: all."
                        items:
                          description: NetworkPolicyPeer describes a peer to allow traffic to/from. Only certain combinations of fields are allowed
                          properties:
                            ipBlock:
                              description: ipBlock defines policy on a particular IPBlock. If this field is set then neither of the other fields can be.
                              properties:
                                cidr:
                                  description: cidr is a string representing the IPBlock Valid examples are "192.168.1.0/24" or "2001:db8::/64"
                                  type: string
                                except:
                                  description: except is a slice of CIDRs that should not be included within an IPBlock Valid examples are "192.168.1.0/24" or "2001:db8::/64" Except values will be rejected if they are outside the cidr range
                                  items:
                                    type: string
                                  type: array
                              required:
                              - cidr
                              type: object
                            namespaceSelector:
                              description: namespaceSelector selects namespaces using cluster-scoped labels.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label selector requirements. The requirements are ANDed.
                                  items:
                                    description: A label selector requirement is a selector that contains values, a key, and an operator that relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the selector applies to.
                                        type: string
                                      operator:
                                        description: operator represents a key's relationship to a set of values. Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: values is an array of string values.
                                        items:
                                          type: string
                                        type: array
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: matchLabels is a map of {key,value} pairs.
                                  type: object
                              type: object
                            podSelector:
                              description: podSelector is a label selector which selects pods.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label selector requirements. The requirements are ANDed.
                                  items:
                                    description: A label selector requirement is a selector that contains values, a key, and an operator that relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the selector applies to.
                                        type: string
                                      operator:
                                        description: operator represents a key's relationship to a set of values. Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: values is an array of string values.
                                        items:
                                          type: string
                                        type: array
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: matchLabels is a map of {key,value} pairs.
                                  type: object
                              type: object
                          type: object
                        maxItems: 32
                        type: array
                      enabled:
                        description: |-
                          If true, the operator creates a `NetworkPolicy` for each child: all pods accept the operator and the cluster's
                          own pods. Gateways, and instances with `directAccess`, also accept PostgreSQL clients. Default: true in a
                          MultigresCluster, and false in a child.
                        nullable: true
                        type: boolean
                    type: object
                  objectLabels:
                    additionalProperties:
                      type: string
                    description: Labels of the pods and of all other objects, in addition to the operator's own.
                    maxProperties: 64
                    type: object
                  observability:
                    description: Metrics of the pods. If absent, only etcd and the PostgreSQL exporter serve metrics.
                    nullable: true
                    properties:
                      clients:
                        description: "Peers that may read metrics although a `NetworkPolicy` closes the pods. Default: nobody."
                        items:
                          description: NetworkPolicyPeer describes a peer to allow traffic to/from. Only certain combinations of fields are allowed
                          properties:
                            ipBlock:
                              description: ipBlock defines policy on a particular IPBlock. If this field is set then neither of the other fields can be.
                              properties:
                                cidr:
                                  description: cidr is a string representing the IPBlock Valid examples are "192.168.1.0/24" or "2001:db8::/64"
                                  type: string
                                except:
                                  description: except is a slice of CIDRs that should not be included within an IPBlock Valid examples are "192.168.1.0/24" or "2001:db8::/64" Except values will be rejected if they are outside the cidr range
                                  items:
                                    type: string
                                  type: array
                              required:
                              - cidr
                              type: object
                            namespaceSelector:
                              description: namespaceSelector selects namespaces using cluster-scoped labels.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label selector requirements. The requirements are ANDed.
                                  items:
                                    description: A label selector requirement is a selector that contains values, a key, and an operator that relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the selector applies to.
                                        type: string
                                      operator:
                                        description: operator represents a key's relationship to a set of values. Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: values is an array of string values.
                                        items:
                                          type: string
                                        type: array
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: matchLabels is a map of {key,value} pairs.
                                  type: object
                              type: object
                            podSelector:
                              description: podSelector is a label selector which selects pods.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label selector requirements. The requirements are ANDed.
                                  items:
                                    description: A label selector requirement is a selector that contains values, a key, and an operator that relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the selector applies to.
                                        type: string
                                      operator:
                                        description: operator represents a key's relationship to a set of values. Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: values is an array of string values.
                                        items:
                                          type: string
                                        type: array
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: matchLabels is a map of {key,value} pairs.
                                  type: object
                              type: object
                          type: object
                        maxItems: 32
                        type: array
                      metrics:
                        description: "Makes the components of Multigres serve metrics for Prometheus. Default: false."
                        nullable: true
                        type: boolean
                    type: object
                  rehearsals:
                    description: |-
                      Only for a MultiShard: new images that are tried on a restored backup, one after the other. Its cluster sets them while
                      it holds them back.
                    items:
                      description: A new image of PostgreSQL, with the settings that arrive together with it.
                      properties:
                        image:
                          description: The image of PostgreSQL.
                          maxLength: 512
                          minLength: 1
                          type: string
                        imagePullSecrets:
                          description: Secrets for pulling these images.
                          items:
                            description: An object of the same namespace, by name.
                            properties:
                              name:
                                description: Name of the object.
                                maxLength: 253
                                minLength: 1
                                type: string
                            required:
                            - name
                            type: object
                          maxItems: 16
                          type: array
                        pgctldImage:
                          description: Image whose pgctld and pgBackRest run in it. Absent if it has its own.
                          maxLength: 512
                          minLength: 1
                          nullable: true
                          type: string
                        sessionPreloadLibraries:
                          description: The parameter `session_preload_libraries`.
                          type: string
                        sharedPreloadLibraries:
                          description: The parameter `shared_preload_libraries`.
                          type: string
                      required:
                      - image
                      type: object
                    maxItems: 20
                    type: array
                  replaceLostMembers:
                    description: "Only for a TopoServer: gives a member a new volume if the node of its local one is deleted or out of service."
                    type: boolean
                  replacedBackupClaims:
                    description: |-
                      Only for a MultiShard: the number of its backup volumes that were lost and replaced. Leave it out: the operator
                      takes it from `status.backupClaim`.
                    format: int32
                    minimum: 0.0
                    type: integer
                  restartedAt:
                    description: Replaces all pods, one at a time, whenever the value changes.
                    format: date-time
                    nullable: true
                    type: string
                  singleInstancePool:
                    description: |-
                      Only for a MultiShard: the pool of its single instance while that gets standbys. Leave it out: the operator takes it
                      from `status.firstStandbys`.
                    maxLength: 63
                    nullable: true
                    type: string
                  workloadRevision:
                    description: Format in which the operator has written the child. It has no effect in a child that you manage.
                    format: int32
                    minimum: 1.0
                    nullable: true
                    type: integer
                type: object
              replicas:
                description: "Members of etcd: 1, 3, 5 or 7."
                enum:
                - 1
                - 3
                - 5
                - 7
                format: int32
                maximum: 7.0
                minimum: 1.0
                type: integer
              resources:
                description: CPU and memory of each member.
                properties:
                  limits:
                    additionalProperties:
                      x-kubernetes-int-or-string: true
                    description: Resource limits of the container, not below its requests.
                    maxProperties: 32
                    type: object
                  requests:
                    additionalProperties:
                      x-kubernetes-int-or-string: true
                    description: Resource requests of the container, such as `cpu` and `memory`.
                    maxProperties: 32
                    type: object
                type: object
              serviceAccountName:
                description: Service account of the pods.
                maxLength: 253
                minLength: 1
                nullable: true
                type: string
            required:
            - cluster
            - dataVolumeClaimTemplate
            - image
            - replicas
            type: object
          status:
            default:
              observedGeneration: -1
            description: Observed state of the object.
            nullable: true
            properties:
              available:
                description: "`True` if a quorum of members is ready."
                enum:
                - "True"
                - "False"
                - Unknown
                type: string
              conditions:
                description: Ready, Progressing, Reconciling, Stalled, and others if they apply.
                items:
                  description: Condition contains details for one aspect of the current state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition transitioned from one status to another.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation that the condition was set based upon.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating the reason for the condition's last transition.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              formed:
                description: True once all members have started. From then on, a member whose volume is empty must be replaced.
                type: boolean
              internalCertificate:
                description: The Secret with the certificate that the components of the cluster present to each other.
                nullable: true
                properties:
                  digest:
                    description: Digest of the content that the operator read last.
                    type: string
                  expires:
                    description: Expiry of the certificate.
                    format: date-time
                    nullable: true
                    type: string
                  name:
                    description: Name of the Secret.
                    type: string
                  renewed:
                    description: The digest for which pods are replaced. Absent until the content changes for the first time.
                    nullable: true
                    type: string
                type: object
              members:
                description: Number of pods up to the last member with a vote, when etcd last answered. It follows `spec.replicas`.
                format: int32
                minimum: 0.0
                nullable: true
                type: integer
              observedGeneration:
                description: Generation of the spec that this status describes, or -1 before the first reconciliation.
                format: int64
                nullable: true
                type: integer
              readyForTls:
                description: "With `spec.acceptsPlainText`: true once each member also accepts TLS, and the others know its address for that."
                type: boolean
              readyReplicas:
                description: Members that are ready.
                format: int32
                minimum: 0.0
                type: integer
              rollout:
                description: Progress of the current rollout. Absent if there is none.
                nullable: true
                properties:
                  total:
                    description: All pods.
                    format: int32
                    minimum: 0.0
                    type: integer
                  updated:
                    description: Pods that match the spec.
                    format: int32
                    minimum: 0.0
                    type: integer
                  waitingFor:
                    description: Reason why the next step waits.
                    nullable: true
                    type: string
                type: object
            type: object
        required:
        - spec
        title: TopoServer
        type: object
    served: true
    storage: true
    subresources:
      status: {}
