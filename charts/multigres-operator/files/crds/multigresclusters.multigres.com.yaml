apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: multigresclusters.multigres.com
spec:
  group: multigres.com
  names:
    categories:
    - multigres
    kind: MultigresCluster
    plural: multigresclusters
    shortNames:
    - mgc
    singular: multigrescluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=='Ready')].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=='Ready')].reason
      name: Reason
      type: string
    - jsonPath: .status.summary.instances
      name: Instances
      type: string
    - jsonPath: .status.summary.writes
      name: Writes
      type: string
    - jsonPath: .status.summary.primaryCell
      name: Primary cell
      type: string
    - jsonPath: .status.summary.version
      name: Version
      type: string
    - jsonPath: .status.conditions[?(@.type=='Available')].status
      name: Available
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=='Progressing')].status
      name: Progressing
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=='BackedUp')].status
      name: Backed up
      priority: 1
      type: string
    - jsonPath: .spec.paused
      name: Paused
      priority: 1
      type: boolean
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: "A PostgreSQL cluster: its databases, the cells (failure domains) in which they run, and the gateways to which clients connect."
        properties:
          spec:
            description: Desired state of the object.
            properties:
              admin:
                description: The admin server. By default, none runs.
                nullable: true
                properties:
                  managed:
                    description: "If true, the operator creates and manages the MultiAdmin. Default: true."
                    nullable: true
                    type: boolean
                  spec:
                    description: Template of the MultiAdmin.
                    nullable: true
                    properties:
                      image:
                        description: Image of multiadmin.
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        type: string
                      placement:
                        description: Scheduling constraints of the pods.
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
                      replicas:
                        description: "Number of pods. Default: 0. Without `databases.onlyNeededComponents`, any other field but `image` makes it 1."
                        format: int32
                        maximum: 10.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                      resources:
                        description: CPU and memory of each pod.
                        nullable: true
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
                    type: object
                type: object
              assignedUserIds:
                description: |-
                  Leaves the user and group ids of all pods to a platform that assigns them, such as OpenShift. It cannot be changed
                  once there is data. Default: false, and the pods run as 999.
                nullable: true
                type: boolean
              backup:
                description: Backups of all databases. Each database can override them.
                nullable: true
                properties:
                  acceptGapAt:
                    description: |-
                      Lets a restore by `ifExists` stop at missing or damaged WAL. All later commits are lost. Use the WAL position
                      that the status names, such as `0/5000000`.
                    maxLength: 17
                    minLength: 3
                    nullable: true
                    type: string
                  compression:
                    description: "Compression of new backups and WAL. A change restarts the instances. Default: `zstd`."
                    enum:
                    - zstd
                    - lz4
                    - gzip
                    - bzip2
                    - none
                    nullable: true
                    type: string
                  drill:
                    description: Scheduled restore tests. Each restores the newest backup to a temporary copy, and checks it.
                    nullable: true
                    properties:
                      cron:
                        description: Cron schedule of the restore tests, for example `0 5 * * 0`.
                        maxLength: 100
                        minLength: 1
                        type: string
                      timeZone:
                        description: "Time zone of `cron`, for example `Europe/Berlin`. Default: UTC."
                        maxLength: 64
                        minLength: 1
                        nullable: true
                        type: string
                    required:
                    - cron
                    type: object
                  filesystem:
                    description: A volume for each shard. Cannot be combined with `s3`.
                    nullable: true
                    properties:
                      encryptionKeySecretRef:
                        description: |-
                          The key that encrypts backups and WAL. Keep a copy elsewhere: nothing can be restored without it. Adding,
                          changing or removing it requires another backup location.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret's data.
                            maxLength: 253
                            minLength: 1
                            type: string
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - key
                        - name
                        type: object
                      name:
                        description: Part of the PVC's name. Changing it moves the backups to a new volume, whose StorageClass may differ.
                        maxLength: 20
                        minLength: 1
                        nullable: true
                        type: string
                      persistentVolumeName:
                        description: |-
                          The PersistentVolume to bind, such as one with a lost cluster's backups. Only for a single shard. Changing it
                          requires another backup location.
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      server:
                        description: |-
                          Serves the volume from a separate pod, so that `ReadWriteOnce` is enough. Default:
                          false, or true if the PVC has no `accessModes`. A single instance mounts its volume itself.
                        nullable: true
                        type: boolean
                      volumeClaimTemplate:
                        description: The PVC of the backups. Without `server`, it is `ReadWriteMany`, unless all instances of a shard share a node.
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
                    type: object
                  ifExists:
                    description: |-
                      `Restore`: a database without volumes is restored from the backups and WAL in its backup location, if there are
                      any. Outdated volumes replay the archive. `Require` does the same, but never starts an empty database.
                      Default: `Refuse`, which requires an empty bucket prefix.
                    enum:
                    - Refuse
                    - Restore
                    - Require
                    nullable: true
                    type: string
                  retention:
                    description: Number of backups that are kept.
                    nullable: true
                    properties:
                      days:
                        description: Minimum window for point-in-time recovery (PITR), in days. It can keep more backups than `full`.
                        format: int32
                        maximum: 9999.0
                        minimum: 1.0
                        nullable: true
                        type: integer
                      differential:
                        description: "Differential backups. Default: 1."
                        format: int32
                        maximum: 9999.0
                        minimum: 1.0
                        nullable: true
                        type: integer
                      full:
                        description: "Full backups. Default: 7."
                        format: int32
                        maximum: 9999.0
                        minimum: 1.0
                        nullable: true
                        type: integer
                    type: object
                  s3:
                    description: An S3 bucket. Cannot be combined with `filesystem`.
                    nullable: true
                    properties:
                      bucket:
                        description: Name of the bucket.
                        maxLength: 63
                        type: string
                      caSecretRef:
                        description: "Secret with key `ca.crt`: the CA of `endpoint`. Default: the image's CAs."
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
                      credentialsKeys:
                        description: Other names for the keys of `credentialsSecretRef`.
                        nullable: true
                        properties:
                          accessKeyId:
                            description: "Default: `AWS_ACCESS_KEY_ID`."
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            type: string
                          secretAccessKey:
                            description: "Default: `AWS_SECRET_ACCESS_KEY`."
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            type: string
                          sessionToken:
                            description: "Default: `AWS_SESSION_TOKEN`."
                            maxLength: 253
                            minLength: 1
                            nullable: true
                            type: string
                        type: object
                      credentialsSecretRef:
                        description: "Secret with keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. Default: the identity of the pod."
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
                      encryptionKeySecretRef:
                        description: |-
                          The key that encrypts backups and WAL. Keep a copy elsewhere: nothing can be restored without it. Adding,
                          changing or removing it requires another backup location.
                        nullable: true
                        properties:
                          key:
                            description: Key in the Secret's data.
                            maxLength: 253
                            minLength: 1
                            type: string
                          name:
                            description: Name of the Secret.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - key
                        - name
                        type: object
                      endpoint:
                        description: "URL of an S3-compatible service, without a path. Default: AWS."
                        maxLength: 253
                        minLength: 1
                        nullable: true
                        type: string
                      insecureSkipVerify:
                        description: "Accepts any certificate from `endpoint`. Default: false."
                        nullable: true
                        type: boolean
                      keyPrefix:
                        description: Prefix of all keys, without leading or trailing `/`.
                        maxLength: 200
                        minLength: 1
                        nullable: true
                        type: string
                      region:
                        description: Region of the bucket.
                        maxLength: 63
                        type: string
                    required:
                    - bucket
                    - region
                    type: object
                  schedules:
                    description: |-
                      Scheduled backups. Default: a full backup every night. An empty list means none. WAL is archived
                      continuously, and removed only after full backups: without them, the archive grows until its storage is full.
                    items:
                      description: A schedule of backups.
                      properties:
                        cron:
                          description: Cron schedule of the backups, for example `0 2 * * *`.
                          maxLength: 100
                          minLength: 1
                          type: string
                        name:
                          description: Name of the schedule, unique in the list.
                          maxLength: 32
                          minLength: 1
                          type: string
                        timeZone:
                          description: "Time zone of `cron`, for example `Europe/Berlin`. Default: UTC."
                          maxLength: 64
                          minLength: 1
                          nullable: true
                          type: string
                        type:
                          description: "`full`, `differential` (what changed since the last full backup) or `incremental` (since the last backup)."
                          enum:
                          - full
                          - differential
                          - incremental
                          type: string
                      required:
                      - cron
                      - name
                      - type
                      type: object
                    maxItems: 16
                    nullable: true
                    type: array
                  takeOverFrom:
                    description: |-
                      Takes over the bucket prefix of another cluster, which then refuses clients. Use the owner mark that the status
                      names; see docs/disasters.md.
                    maxLength: 200
                    minLength: 1
                    nullable: true
                    type: string
                type: object
              cells:
                description: "The cells: failure domains, such as zones, each with its own gateway. Default: one cell, `main`."
                properties:
                  impliedLoadBalancers:
                    description: |-
                      Gives a load balancer to each gateway that has `tls` or any annotation of its Service, and no `service.type`.
                      Default: false.
                    nullable: true
                    type: boolean
                  keepGateways:
                    description: |-
                      Runs the gateways also while no connection Secret leads to them, for clients that still have their address.
                      Default: false.
                    nullable: true
                    type: boolean
                  managed:
                    description: "If true, the operator creates and manages a MultiCell for each template. Default: true."
                    nullable: true
                    type: boolean
                  multiGatewayImage:
                    description: Image of the gateways, unless a cell has its own.
                    maxLength: 512
                    minLength: 1
                    nullable: true
                    type: string
                  templates:
                    description: One template per cell.
                    items:
                      description: Template of a MultiCell.
                      properties:
                        name:
                          description: Name of the cell, unique in the cluster.
                          maxLength: 63
                          type: string
                        spec:
                          description: The cell's settings.
                          properties:
                            multiGateway:
                              description: The gateway, through which PostgreSQL clients connect. If absent, it runs only if a connection Secret leads to it.
                              nullable: true
                              properties:
                                autoscaled:
                                  description: "Lets an autoscaler scale the gateways' Deployment. `replicas` is then only the initial number. Default: false."
                                  nullable: true
                                  type: boolean
                                drainSeconds:
                                  description: "Seconds for which a terminating gateway waits for its sessions to end. Default: 60."
                                  format: int32
                                  maximum: 3600.0
                                  minimum: 0.0
                                  nullable: true
                                  type: integer
                                image:
                                  description: "Image of multigateway. Default: `cells.multiGatewayImage`."
                                  maxLength: 512
                                  minLength: 1
                                  nullable: true
                                  type: string
                                replicas:
                                  description: "Number of gateway pods. Default: 2. With `databases.onlyNeededComponents`, it is 0 unless a connection Secret leads to them."
                                  format: int32
                                  maximum: 100.0
                                  minimum: 0.0
                                  nullable: true
                                  type: integer
                                resources:
                                  description: CPU and memory of each gateway pod.
                                  nullable: true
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
                                service:
                                  description: The gateway's Service.
                                  nullable: true
                                  properties:
                                    annotations:
                                      additionalProperties:
                                        type: string
                                      description: Annotations of the Service, for the cloud's load balancer.
                                      maxProperties: 64
                                      type: object
                                    ipFamilyPolicy:
                                      description: |-
                                        IP families of the Service. `PreferDualStack` gives it IPv4 and IPv6 addresses where available. Default:
                                        `SingleStack`.
                                      enum:
                                      - SingleStack
                                      - PreferDualStack
                                      nullable: true
                                      type: string
                                    loadBalancerSourceRanges:
                                      description: CIDR ranges from which the load balancer accepts connections.
                                      items:
                                        type: string
                                      maxItems: 64
                                      type: array
                                    port:
                                      description: "Port on which PostgreSQL clients connect. Default: 5432."
                                      format: int32
                                      maximum: 65535.0
                                      minimum: 1.0
                                      nullable: true
                                      type: integer
                                    reads:
                                      description: |-
                                        Adds a port on which standbys answer queries: 5433, or 5432 if `port` is 5433. Default in a
                                        MultigresCluster: true.
                                      nullable: true
                                      type: boolean
                                    type:
                                      description: |-
                                        Type of the Service. Default: `ClusterIP`. Without `databases.onlyNeededComponents`, source ranges or an annotation
                                        with `balancer` in its key make it `LoadBalancer`.
                                      enum:
                                      - ClusterIP
                                      - NodePort
                                      - LoadBalancer
                                      nullable: true
                                      type: string
                                  type: object
                                statementTimeout:
                                  description: "Time after which a statement is canceled, such as `30s` or `1h30m`. `0s` is no limit. Default: `0s`."
                                  maxLength: 16
                                  minLength: 1
                                  nullable: true
                                  type: string
                                tls:
                                  description: TLS for PostgreSQL clients.
                                  nullable: true
                                  properties:
                                    secretRef:
                                      description: Secret with keys `tls.crt` and `tls.key`. Clients must then use TLS.
                                      properties:
                                        name:
                                          description: Name of the object.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                      required:
                                      - name
                                      type: object
                                  required:
                                  - secretRef
                                  type: object
                              type: object
                            placement:
                              description: Scheduling constraints of the cell's pods.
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
                              description: Annotations of the gateway's pods.
                              maxProperties: 64
                              type: object
                            podLabels:
                              additionalProperties:
                                type: string
                              description: Labels of the gateway's pods, in addition to the operator's own.
                              maxProperties: 64
                              type: object
                            serviceAccountName:
                              description: Service account of the gateway's pods.
                              maxLength: 253
                              minLength: 1
                              nullable: true
                              type: string
                            topoServer:
                              description: "A separate topology server for this cell. Default: the global one."
                              nullable: true
                              properties:
                                external:
                                  description: An existing etcd.
                                  nullable: true
                                  properties:
                                    address:
                                      description: "`host:port` of each endpoint, separated by commas."
                                      maxLength: 2048
                                      type: string
                                    rootPath:
                                      description: The key prefix of this cell's topology.
                                      maxLength: 200
                                      type: string
                                    tls:
                                      description: TLS settings for connections to etcd.
                                      nullable: true
                                      properties:
                                        caSecretRef:
                                          description: "Secret with key `ca.crt`: the CA of etcd's certificate."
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
                                        clientCertSecretRef:
                                          description: "Secret with keys `tls.crt` and `tls.key`: the certificate that identifies the client."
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
                                      type: object
                                  required:
                                  - address
                                  - rootPath
                                  type: object
                                managedSpec:
                                  description: An etcd that the operator creates, with the placement of the cell.
                                  nullable: true
                                  properties:
                                    dataVolumeClaimTemplate:
                                      description: "The volume of each member. Default: 10Gi, `ReadWriteOnce`."
                                      nullable: true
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
                                      description: "Image of etcd. Default: `globalTopoServer.managedSpec.image`."
                                      maxLength: 512
                                      minLength: 1
                                      nullable: true
                                      type: string
                                    replicas:
                                      description: "Members of etcd: 1, 3, 5 or 7. Default: 3."
                                      enum:
                                      - 1
                                      - 3
                                      - 5
                                      - 7
                                      format: int32
                                      maximum: 7.0
                                      minimum: 1.0
                                      nullable: true
                                      type: integer
                                    resources:
                                      description: CPU and memory of each member.
                                      nullable: true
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
                                  type: object
                              type: object
                          type: object
                      required:
                      - name
                      type: object
                    maxItems: 50
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                type: object
              changes:
                description: Approval and windows for changes that disrupt the cluster; see docs/changes.md.
                nullable: true
                properties:
                  approval:
                    description: |-
                      Changes that are refused until the annotation `multigres.com/approve` has their plan's id. `Destructive`: stops
                      and removals. `Disruptive`: restarts too. Default: `None`.
                    enum:
                    - None
                    - Destructive
                    - Disruptive
                    nullable: true
                    type: string
                  rehearse:
                    description: |-
                      Tests a new PostgreSQL image on a restored backup before the rollout. All libraries must load, and all indexes
                      be intact. Default: false.
                    nullable: true
                    type: boolean
                  startAt:
                    description: |-
                      Starts the changes that wait for a window, a rehearsal or their turn, whenever the value changes. `kubectl multigres proceed`
                      sets it to the current time.
                    format: date-time
                    nullable: true
                    type: string
                  windows:
                    description: "Times at which voluntary disruptions may begin. Default: always."
                    items:
                      description: A recurring time in which voluntary disruptions may begin.
                      properties:
                        cron:
                          description: Cron schedule of the window's start, for example `0 2 * * 0`. `Tue#2` is the second Tuesday of a month.
                          maxLength: 128
                          type: string
                        duration:
                          description: Length of the window, from `1m` to `744h`, for example `4h` or `1h30m`.
                          maxLength: 16
                          type: string
                        timeZone:
                          description: "Time zone of `cron`, for example `Europe/Berlin`. Default: UTC."
                          maxLength: 64
                          minLength: 1
                          nullable: true
                          type: string
                      required:
                      - cron
                      - duration
                      type: object
                    maxItems: 16
                    type: array
                type: object
              databases:
                description: The databases, and the settings that they share.
                nullable: true
                properties:
                  backupServer:
                    description: |-
                      Serves the default backup volume from a separate pod, so that `ReadWriteOnce` is enough. Otherwise, it needs
                      `ReadWriteMany`. Default: true.
                    type: boolean
                  backupStorageClassName:
                    description: |-
                      The StorageClass of the default backup volume. Cannot be changed later. Default: the `storageClassName` of the
                      default database.
                    maxLength: 253
                    nullable: true
                    type: string
                  backupVolumeFollowsData:
                    description: |-
                      Grows the default backup volume as it fills, up to what the data volumes, their `growUpTo` and the retention
                      need. Default: true, unless `backupVolumeSize` is set.
                    type: boolean
                  backupVolumeSize:
                    description: |-
                      Size of each shard's backup volume, in databases without `backup.filesystem` or `backup.s3`. It may grow, never
                      shrink. Default: 10Gi. A new cluster gets more if its largest data volume and its retention need it.
                    nullable: true
                    x-kubernetes-int-or-string: true
                  connection:
                    description: |-
                      `Direct`: connection Secrets lead to PostgreSQL itself. `Gateway`: they lead to a gateway, which pools sessions,
                      but can give wrong results; see docs/clients.md. Default: `Direct`.
                    enum:
                    - Direct
                    - Gateway
                    type: string
                  defaultDatabase:
                    description: |-
                      The database that the gateways of the cells serve, if its table group `default` has one shard. Every other
                      shard gets gateways and orchestrators of its own. Default: the first such database. Cannot be changed once
                      there is data.
                    maxLength: 63
                    minLength: 1
                    type: string
                  images:
                    description: Images of every database, unless it has its own.
                    nullable: true
                    properties:
                      multiPooler:
                        description: Image of multipooler.
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        type: string
                      multipooler:
                        description: Alternative spelling of `multiPooler`. Do not set both.
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        type: string
                      pgctld:
                        description: |-
                          Image whose pgctld and pgBackRest run in the PostgreSQL image. Ignored for a PostgreSQL image that comes from the
                          same repository or is named `pgctld`, because it has its own. Default: the shared `postgres`
                          image if its name contains `pgctld` or `multigres`, and otherwise the pgctld image of Multigres.
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        type: string
                      postgres:
                        description: "Image with PostgreSQL: a Debian-based one such as `postgres:17.12`, or one that has pgBackRest and pgctld too."
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        type: string
                      postgresExporter:
                        description: Image of the Prometheus exporter.
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        type: string
                      postgresMajor:
                        description: Major version of PostgreSQL in the images whose tags do not show it. Only admission reads it.
                        format: int32
                        maximum: 99.0
                        minimum: 10.0
                        nullable: true
                        type: integer
                    type: object
                  managed:
                    description: "If true, the operator creates and manages MultiShards from the templates. Default: true."
                    nullable: true
                    type: boolean
                  onlyNeededComponents:
                    description: |-
                      Changes some defaults: only `replicas` starts an admin server or gateways that no Secret needs, only `service.type`
                      exposes gateways, and a cell has one orchestrator. A new cluster gets true if it has no `cells.templates`, or a
                      database with `cells`. Default otherwise: false.
                    type: boolean
                  ownersActAs:
                    description: |-
                      `Themselves`: the sessions of a role with `access: owner` act as that role, as in any PostgreSQL. `Group`: they act as
                      the group of all owners. Default: `Themselves`.
                    enum:
                    - Themselves
                    - Group
                    type: string
                  postgresql:
                    description: Configuration of PostgreSQL in every database, except for what a database sets itself.
                    nullable: true
                    properties:
                      parameters:
                        additionalProperties:
                          type: string
                        description: |-
                          Parameters by name, for example `work_mem: 16MB`, which override the sizing. A change is reloaded if PostgreSQL
                          can do so. Otherwise, it restarts the instances one at a time.
                        maxProperties: 128
                        type: object
                      sizing:
                        description: "`Auto` derives parameters from memory, CPU and volumes; `None` keeps those of Multigres. Default: `Auto`."
                        enum:
                        - Auto
                        - None
                        nullable: true
                        type: string
                    type: object
                  replaceLostInstances:
                    description: |-
                      Replaces an instance's volume if `pg_rewind` cannot repair it, and the local volumes of deleted or
                      out-of-service nodes. Instances and members of etcd get new volumes while the others have all data. Lost backups
                      start anew on another PVC. The former one is kept. Default: true.
                    type: boolean
                  templates:
                    description: One template per database.
                    items:
                      description: Template of a database.
                      properties:
                        name:
                          description: Name of the database in PostgreSQL, unique in the cluster.
                          maxLength: 63
                          type: string
                        spec:
                          description: The database's settings.
                          properties:
                            acceptCollationChange:
                              description: |-
                                Lets instances start with an image that sorts text in another order. Clients are then kept out from the switchover
                                until the indexes are rebuilt. Default: false.
                              nullable: true
                              type: boolean
                            backup:
                              description: Backups of this database.
                              nullable: true
                              properties:
                                acceptGapAt:
                                  description: |-
                                    Lets a restore by `ifExists` stop at missing or damaged WAL. All later commits are lost. Use the WAL position
                                    that the status names, such as `0/5000000`.
                                  maxLength: 17
                                  minLength: 3
                                  nullable: true
                                  type: string
                                compression:
                                  description: "Compression of new backups and WAL. A change restarts the instances. Default: `zstd`."
                                  enum:
                                  - zstd
                                  - lz4
                                  - gzip
                                  - bzip2
                                  - none
                                  nullable: true
                                  type: string
                                drill:
                                  description: Scheduled restore tests. Each restores the newest backup to a temporary copy, and checks it.
                                  nullable: true
                                  properties:
                                    cron:
                                      description: Cron schedule of the restore tests, for example `0 5 * * 0`.
                                      maxLength: 100
                                      minLength: 1
                                      type: string
                                    timeZone:
                                      description: "Time zone of `cron`, for example `Europe/Berlin`. Default: UTC."
                                      maxLength: 64
                                      minLength: 1
                                      nullable: true
                                      type: string
                                  required:
                                  - cron
                                  type: object
                                filesystem:
                                  description: A volume for each shard. Cannot be combined with `s3`.
                                  nullable: true
                                  properties:
                                    encryptionKeySecretRef:
                                      description: |-
                                        The key that encrypts backups and WAL. Keep a copy elsewhere: nothing can be restored without it. Adding,
                                        changing or removing it requires another backup location.
                                      nullable: true
                                      properties:
                                        key:
                                          description: Key in the Secret's data.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                        name:
                                          description: Name of the Secret.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                      required:
                                      - key
                                      - name
                                      type: object
                                    name:
                                      description: Part of the PVC's name. Changing it moves the backups to a new volume, whose StorageClass may differ.
                                      maxLength: 20
                                      minLength: 1
                                      nullable: true
                                      type: string
                                    persistentVolumeName:
                                      description: |-
                                        The PersistentVolume to bind, such as one with a lost cluster's backups. Only for a single shard. Changing it
                                        requires another backup location.
                                      maxLength: 253
                                      minLength: 1
                                      nullable: true
                                      type: string
                                    server:
                                      description: |-
                                        Serves the volume from a separate pod, so that `ReadWriteOnce` is enough. Default:
                                        false, or true if the PVC has no `accessModes`. A single instance mounts its volume itself.
                                      nullable: true
                                      type: boolean
                                    volumeClaimTemplate:
                                      description: The PVC of the backups. Without `server`, it is `ReadWriteMany`, unless all instances of a shard share a node.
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
                                  type: object
                                ifExists:
                                  description: |-
                                    `Restore`: a database without volumes is restored from the backups and WAL in its backup location, if there are
                                    any. Outdated volumes replay the archive. `Require` does the same, but never starts an empty database.
                                    Default: `Refuse`, which requires an empty bucket prefix.
                                  enum:
                                  - Refuse
                                  - Restore
                                  - Require
                                  nullable: true
                                  type: string
                                retention:
                                  description: Number of backups that are kept.
                                  nullable: true
                                  properties:
                                    days:
                                      description: Minimum window for point-in-time recovery (PITR), in days. It can keep more backups than `full`.
                                      format: int32
                                      maximum: 9999.0
                                      minimum: 1.0
                                      nullable: true
                                      type: integer
                                    differential:
                                      description: "Differential backups. Default: 1."
                                      format: int32
                                      maximum: 9999.0
                                      minimum: 1.0
                                      nullable: true
                                      type: integer
                                    full:
                                      description: "Full backups. Default: 7."
                                      format: int32
                                      maximum: 9999.0
                                      minimum: 1.0
                                      nullable: true
                                      type: integer
                                  type: object
                                s3:
                                  description: An S3 bucket. Cannot be combined with `filesystem`.
                                  nullable: true
                                  properties:
                                    bucket:
                                      description: Name of the bucket.
                                      maxLength: 63
                                      type: string
                                    caSecretRef:
                                      description: "Secret with key `ca.crt`: the CA of `endpoint`. Default: the image's CAs."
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
                                    credentialsKeys:
                                      description: Other names for the keys of `credentialsSecretRef`.
                                      nullable: true
                                      properties:
                                        accessKeyId:
                                          description: "Default: `AWS_ACCESS_KEY_ID`."
                                          maxLength: 253
                                          minLength: 1
                                          nullable: true
                                          type: string
                                        secretAccessKey:
                                          description: "Default: `AWS_SECRET_ACCESS_KEY`."
                                          maxLength: 253
                                          minLength: 1
                                          nullable: true
                                          type: string
                                        sessionToken:
                                          description: "Default: `AWS_SESSION_TOKEN`."
                                          maxLength: 253
                                          minLength: 1
                                          nullable: true
                                          type: string
                                      type: object
                                    credentialsSecretRef:
                                      description: "Secret with keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. Default: the identity of the pod."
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
                                    encryptionKeySecretRef:
                                      description: |-
                                        The key that encrypts backups and WAL. Keep a copy elsewhere: nothing can be restored without it. Adding,
                                        changing or removing it requires another backup location.
                                      nullable: true
                                      properties:
                                        key:
                                          description: Key in the Secret's data.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                        name:
                                          description: Name of the Secret.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                      required:
                                      - key
                                      - name
                                      type: object
                                    endpoint:
                                      description: "URL of an S3-compatible service, without a path. Default: AWS."
                                      maxLength: 253
                                      minLength: 1
                                      nullable: true
                                      type: string
                                    insecureSkipVerify:
                                      description: "Accepts any certificate from `endpoint`. Default: false."
                                      nullable: true
                                      type: boolean
                                    keyPrefix:
                                      description: Prefix of all keys, without leading or trailing `/`.
                                      maxLength: 200
                                      minLength: 1
                                      nullable: true
                                      type: string
                                    region:
                                      description: Region of the bucket.
                                      maxLength: 63
                                      type: string
                                  required:
                                  - bucket
                                  - region
                                  type: object
                                schedules:
                                  description: |-
                                    Scheduled backups. Default: a full backup every night. An empty list means none. WAL is archived
                                    continuously, and removed only after full backups: without them, the archive grows until its storage is full.
                                  items:
                                    description: A schedule of backups.
                                    properties:
                                      cron:
                                        description: Cron schedule of the backups, for example `0 2 * * *`.
                                        maxLength: 100
                                        minLength: 1
                                        type: string
                                      name:
                                        description: Name of the schedule, unique in the list.
                                        maxLength: 32
                                        minLength: 1
                                        type: string
                                      timeZone:
                                        description: "Time zone of `cron`, for example `Europe/Berlin`. Default: UTC."
                                        maxLength: 64
                                        minLength: 1
                                        nullable: true
                                        type: string
                                      type:
                                        description: "`full`, `differential` (what changed since the last full backup) or `incremental` (since the last backup)."
                                        enum:
                                        - full
                                        - differential
                                        - incremental
                                        type: string
                                    required:
                                    - cron
                                    - name
                                    - type
                                    type: object
                                  maxItems: 16
                                  nullable: true
                                  type: array
                                takeOverFrom:
                                  description: |-
                                    Takes over the bucket prefix of another cluster, which then refuses clients. Use the owner mark that the status
                                    names; see docs/disasters.md.
                                  maxLength: 200
                                  minLength: 1
                                  nullable: true
                                  type: string
                              type: object
                            cells:
                              description: |-
                                The cells over which the instances of a database with `storage` are spread, in turn. The primary is preferred in the
                                first one. Default: the only cell.
                              items:
                                maxLength: 63
                                minLength: 1
                                type: string
                              maxItems: 10
                              type: array
                            connection:
                              description: |-
                                The server to which the connection Secrets and the shard map of this database lead. Default: `Gateway` if
                                `directAccess.enabled` is false, and otherwise `databases.connection`.
                              enum:
                              - Direct
                              - Gateway
                              nullable: true
                              type: string
                            connectionSecret:
                              description: Labels and annotations of the superuser's connection Secret.
                              nullable: true
                              properties:
                                annotations:
                                  additionalProperties:
                                    type: string
                                  description: Annotations, for example for a tool that copies Secrets to other namespaces.
                                  maxProperties: 64
                                  type: object
                                labels:
                                  additionalProperties:
                                    type: string
                                  description: Labels, in addition to the operator's own.
                                  maxProperties: 64
                                  type: object
                              type: object
                            dataVersion:
                              description: |-
                                Raise it to replace the data under the same name: by `restoreFrom`, or by a copy in a later major version of
                                PostgreSQL. Set it back to return to the former data. Default: 1.
                              format: int32
                              maximum: 999999.0
                              minimum: 1.0
                              nullable: true
                              type: integer
                            directAccess:
                              description: "Direct connections to a database with `connection: Gateway`: for dumps, replication and bulk loads."
                              nullable: true
                              properties:
                                enabled:
                                  description: |-
                                    Adds the address of the instances to the connection Secrets, and lets the clients of the gateways connect to
                                    it. If the database or its gateways have `tls`, the instances restart to get the certificate. Default: false.
                                  nullable: true
                                  type: boolean
                              type: object
                            durabilityPolicy:
                              description: |-
                                Number of copies that a commit waits for. Default: `AT_LEAST_2`. `AT_LEAST_1` is for exactly one instance,
                                without failover. Once there is data, it can change only from `AT_LEAST_1` to `AT_LEAST_2`.
                              enum:
                              - AT_LEAST_2
                              - MULTI_CELL_AT_LEAST_2
                              - AT_LEAST_1
                              nullable: true
                              type: string
                            extensions:
                              description: Extensions that the operator creates and updates. Removing an entry does not drop it.
                              items:
                                description: An extension of PostgreSQL in a database.
                                properties:
                                  name:
                                    description: Name of the extension. The PostgreSQL image must have it.
                                    maxLength: 63
                                    minLength: 1
                                    type: string
                                  schema:
                                    description: "The schema in which it is created. Default: `public`, unless the extension needs another one."
                                    maxLength: 63
                                    minLength: 1
                                    nullable: true
                                    type: string
                                  version:
                                    description: "The version to create, or to update to. Default: that of the image, also after the image has changed."
                                    maxLength: 63
                                    minLength: 1
                                    nullable: true
                                    type: string
                                required:
                                - name
                                type: object
                              maxItems: 50
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            furtherDatabases:
                              description: |-
                                Further databases on the same instances, which only direct clients reach. Removing an entry keeps the database,
                                but its roles cannot log in.
                              items:
                                description: A database that shares the PostgreSQL of another one.
                                properties:
                                  extensions:
                                    description: Extensions that the operator creates and updates in this database.
                                    items:
                                      description: An extension of PostgreSQL in a database.
                                      properties:
                                        name:
                                          description: Name of the extension. The PostgreSQL image must have it.
                                          maxLength: 63
                                          minLength: 1
                                          type: string
                                        schema:
                                          description: "The schema in which it is created. Default: `public`, unless the extension needs another one."
                                          maxLength: 63
                                          minLength: 1
                                          nullable: true
                                          type: string
                                        version:
                                          description: "The version to create, or to update to. Default: that of the image, also after the image has changed."
                                          maxLength: 63
                                          minLength: 1
                                          nullable: true
                                          type: string
                                      required:
                                      - name
                                      type: object
                                    maxItems: 50
                                    type: array
                                    x-kubernetes-list-map-keys:
                                    - name
                                    x-kubernetes-list-type: map
                                  initdb:
                                    description: "Encoding and locale with which the operator creates this database. Cannot be changed. Default: those of the main one."
                                    nullable: true
                                    properties:
                                      collation:
                                        description: "The locale by which text is sorted (`LC_COLLATE`). Default: `locale`."
                                        maxLength: 63
                                        minLength: 1
                                        nullable: true
                                        type: string
                                      encoding:
                                        description: "The encoding, for example `LATIN1`. Default: `UTF8`."
                                        maxLength: 32
                                        minLength: 1
                                        nullable: true
                                        type: string
                                      icuLocale:
                                        description: Sorts and classifies text with ICU, for example by `de-DE`. This needs no locale in the image.
                                        maxLength: 63
                                        minLength: 1
                                        nullable: true
                                        type: string
                                      locale:
                                        description: "A locale of the PostgreSQL image, for example `C`. Default: that of the image, usually `en_US.utf8`."
                                        maxLength: 63
                                        minLength: 1
                                        nullable: true
                                        type: string
                                    type: object
                                  name:
                                    description: Name of the database in PostgreSQL.
                                    maxLength: 63
                                    type: string
                                  roles:
                                    description: |-
                                      Roles that can connect only to the databases that list them. The first entry of a role has its settings, and its
                                      connection Secret leads to that database.
                                    items:
                                      description: A role of PostgreSQL.
                                      properties:
                                        access:
                                          description: |-
                                            `owner` creates and changes tables, `readWrite` reads and writes them, and `readOnly` only reads them. `none` has only
                                            the rights that you grant.
                                          enum:
                                          - owner
                                          - readWrite
                                          - readOnly
                                          - none
                                          type: string
                                        attributes:
                                          description: Attributes of the role in PostgreSQL. `superuser` needs an acknowledgment; see docs/logins.md.
                                          items:
                                            description: An attribute of a role.
                                            enum:
                                            - createdb
                                            - replication
                                            - bypassrls
                                            - createrole
                                            - superuser
                                            type: string
                                          maxItems: 5
                                          type: array
                                        connection:
                                          description: "The server to which the connection Secret of this role leads. Default: that of the database."
                                          enum:
                                          - Direct
                                          - Gateway
                                          nullable: true
                                          type: string
                                        connectionLimit:
                                          description: |-
                                            Maximum number of connections to each PostgreSQL. Poolers share them among all clients of the role. Default:
                                            unlimited.
                                          format: int32
                                          maximum: 10000.0
                                          minimum: 1.0
                                          nullable: true
                                          type: integer
                                        connectionSecret:
                                          description: Labels and annotations of the connection Secret of this role.
                                          nullable: true
                                          properties:
                                            annotations:
                                              additionalProperties:
                                                type: string
                                              description: Annotations, for example for a tool that copies Secrets to other namespaces.
                                              maxProperties: 64
                                              type: object
                                            labels:
                                              additionalProperties:
                                                type: string
                                              description: Labels, in addition to the operator's own.
                                              maxProperties: 64
                                              type: object
                                          type: object
                                        login:
                                          description: "If false, the role has no password and no connection Secret. Default: true."
                                          nullable: true
                                          type: boolean
                                        memberOf:
                                          description: "Roles granted to this one: listed ones, or predefined ones such as `pg_monitor`."
                                          items:
                                            maxLength: 63
                                            type: string
                                          maxItems: 20
                                          type: array
                                        name:
                                          description: Name of the role. Entries with the same name in several databases of the same instances are one role.
                                          maxLength: 63
                                          type: string
                                        passwordSecretRef:
                                          description: "The password. Default: a random one, which only the connection Secret has."
                                          nullable: true
                                          properties:
                                            key:
                                              description: Key in the Secret's data.
                                              maxLength: 253
                                              minLength: 1
                                              type: string
                                            name:
                                              description: Name of the Secret.
                                              maxLength: 253
                                              minLength: 1
                                              type: string
                                          required:
                                          - key
                                          - name
                                          type: object
                                      required:
                                      - access
                                      - name
                                      type: object
                                    maxItems: 10
                                    type: array
                                    x-kubernetes-list-map-keys:
                                    - name
                                    x-kubernetes-list-type: map
                                required:
                                - name
                                type: object
                              maxItems: 50
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            gateway:
                              description: |-
                                The gateways that each shard has in each cell. The shard that the gateways of the cells serve has none; see
                                `defaultDatabase`.
                              nullable: true
                              properties:
                                replicas:
                                  description: "Number of gateway pods. Default: that of the cell."
                                  format: int32
                                  maximum: 100.0
                                  minimum: 0.0
                                  nullable: true
                                  type: integer
                                resources:
                                  description: "CPU and memory of each gateway pod. Default: those of the cell."
                                  nullable: true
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
                                service:
                                  description: |-
                                    The gateways' Service. Here, `type` is `ClusterIP` by default, and other absent fields are those of the cell. A
                                    Service of this type does not get the cell's annotations, and none gets those that name an address.
                                  nullable: true
                                  properties:
                                    annotations:
                                      additionalProperties:
                                        type: string
                                      description: Annotations of the Service, for the cloud's load balancer.
                                      maxProperties: 64
                                      type: object
                                    ipFamilyPolicy:
                                      description: |-
                                        IP families of the Service. `PreferDualStack` gives it IPv4 and IPv6 addresses where available. Default:
                                        `SingleStack`.
                                      enum:
                                      - SingleStack
                                      - PreferDualStack
                                      nullable: true
                                      type: string
                                    loadBalancerSourceRanges:
                                      description: CIDR ranges from which the load balancer accepts connections.
                                      items:
                                        type: string
                                      maxItems: 64
                                      type: array
                                    port:
                                      description: "Port on which PostgreSQL clients connect. Default: 5432."
                                      format: int32
                                      maximum: 65535.0
                                      minimum: 1.0
                                      nullable: true
                                      type: integer
                                    reads:
                                      description: |-
                                        Adds a port on which standbys answer queries: 5433, or 5432 if `port` is 5433. Default in a
                                        MultigresCluster: true.
                                      nullable: true
                                      type: boolean
                                    type:
                                      description: |-
                                        Type of the Service. Default: `ClusterIP`. Without `databases.onlyNeededComponents`, source ranges or an annotation
                                        with `balancer` in its key make it `LoadBalancer`.
                                      enum:
                                      - ClusterIP
                                      - NodePort
                                      - LoadBalancer
                                      nullable: true
                                      type: string
                                  type: object
                              type: object
                            growUpTo:
                              description: "With `storage`: the operator grows data volumes by half whenever one is 80% full, up to this size."
                              nullable: true
                              x-kubernetes-int-or-string: true
                            images:
                              description: Images of this database.
                              nullable: true
                              properties:
                                multiPooler:
                                  description: Image of multipooler.
                                  maxLength: 512
                                  minLength: 1
                                  nullable: true
                                  type: string
                                multipooler:
                                  description: Alternative spelling of `multiPooler`. Do not set both.
                                  maxLength: 512
                                  minLength: 1
                                  nullable: true
                                  type: string
                                pgctld:
                                  description: |-
                                    Image whose pgctld and pgBackRest run in the PostgreSQL image. Ignored for a PostgreSQL image that comes from the
                                    same repository or is named `pgctld`, because it has its own. Default: the shared `postgres`
                                    image if its name contains `pgctld` or `multigres`, and otherwise the pgctld image of Multigres.
                                  maxLength: 512
                                  minLength: 1
                                  nullable: true
                                  type: string
                                postgres:
                                  description: "Image with PostgreSQL: a Debian-based one such as `postgres:17.12`, or one that has pgBackRest and pgctld too."
                                  maxLength: 512
                                  minLength: 1
                                  nullable: true
                                  type: string
                                postgresExporter:
                                  description: Image of the Prometheus exporter.
                                  maxLength: 512
                                  minLength: 1
                                  nullable: true
                                  type: string
                                postgresMajor:
                                  description: Major version of PostgreSQL in the images whose tags do not show it. Only admission reads it.
                                  format: int32
                                  maximum: 99.0
                                  minimum: 10.0
                                  nullable: true
                                  type: integer
                              type: object
                            importFrom:
                              description: A running PostgreSQL to import into the new database. Connection Secrets appear after the import.
                              nullable: true
                              properties:
                                acceptChanges:
                                  description: "Accepts a `Dump` whose source changes meanwhile. The copy lacks those changes. Default: false."
                                  nullable: true
                                  type: boolean
                                cluster:
                                  description: "The cluster of the source, in this namespace. Default without `secretRef`: this cluster."
                                  maxLength: 63
                                  minLength: 1
                                  nullable: true
                                  type: string
                                convert:
                                  description: "Accepts a source with another encoding or locale than this database. Text may then sort differently. Default: false."
                                  nullable: true
                                  type: boolean
                                cutover:
                                  description: |-
                                    Ends a `Logical` import as soon as the copy has caught up: the source becomes read-only, and this database gets
                                    its connection Secrets. Default: false.
                                  nullable: true
                                  type: boolean
                                database:
                                  description: "Name of the source. Default: that in the Secret, or that of this database."
                                  maxLength: 63
                                  minLength: 1
                                  nullable: true
                                  type: string
                                exclude:
                                  description: Objects of the source that are not copied, such as those of a hosting platform.
                                  nullable: true
                                  properties:
                                    eventTriggers:
                                      description: Names of event triggers.
                                      items:
                                        type: string
                                      maxItems: 64
                                      type: array
                                    extensions:
                                      description: Names of extensions.
                                      items:
                                        type: string
                                      maxItems: 64
                                      type: array
                                    schemas:
                                      description: Names of schemas. The extensions in them are left out too.
                                      items:
                                        type: string
                                      maxItems: 64
                                      type: array
                                  type: object
                                method:
                                  description: "`Dump` copies the source once, and only reads it. `Logical` follows the source until `cutover`. Default: `Dump`."
                                  enum:
                                  - Dump
                                  - Logical
                                  nullable: true
                                  type: string
                                secretRef:
                                  description: A Secret with the keys `host`, `username`, `password` and `dbname`, and optionally `port`, `sslmode` and `ca.crt`.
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
                                verify:
                                  description: |-
                                    How the rows of the copy are compared with the source. `Counts` is faster, but misses changed values.
                                    Default: `Checksums`.
                                  enum:
                                  - Checksums
                                  - Counts
                                  nullable: true
                                  type: string
                              type: object
                            initdb:
                              description: Encoding and locale. Cannot be changed once there is data. A restored database has those of its backup.
                              nullable: true
                              properties:
                                collation:
                                  description: "The locale by which text is sorted (`LC_COLLATE`). Default: `locale`."
                                  maxLength: 63
                                  minLength: 1
                                  nullable: true
                                  type: string
                                encoding:
                                  description: "The encoding, for example `LATIN1`. Default: `UTF8`."
                                  maxLength: 32
                                  minLength: 1
                                  nullable: true
                                  type: string
                                icuLocale:
                                  description: Sorts and classifies text with ICU, for example by `de-DE`. This needs no locale in the image.
                                  maxLength: 63
                                  minLength: 1
                                  nullable: true
                                  type: string
                                locale:
                                  description: "A locale of the PostgreSQL image, for example `C`. Default: that of the image, usually `en_US.utf8`."
                                  maxLength: 63
                                  minLength: 1
                                  nullable: true
                                  type: string
                              type: object
                            instances:
                              description: |-
                                Number of instances of a database with `storage`. One is a single instance, without failover. It can become
                                several later, but not the reverse. Default: 3.
                              format: int32
                              maximum: 100.0
                              minimum: 1.0
                              nullable: true
                              type: integer
                            keptDataVersions:
                              description: "Number of replaced data versions that stay, without pods. Older ones are removed. Default: 1."
                              format: int32
                              maximum: 10.0
                              minimum: 0.0
                              nullable: true
                              type: integer
                            passwordSecretRef:
                              description: "The password of the superuser `postgres`. Default: a random one."
                              nullable: true
                              properties:
                                key:
                                  description: Key in the Secret's data.
                                  maxLength: 253
                                  minLength: 1
                                  type: string
                                name:
                                  description: Name of the Secret.
                                  maxLength: 253
                                  minLength: 1
                                  type: string
                              required:
                              - key
                              - name
                              type: object
                            pgHba:
                              description: |-
                                Rules of `pg_hba.conf` for all roles but `postgres` and the operator's own. The first match decides; without one, a
                                password is enough. A change applies to new sessions.
                              items:
                                description: A rule of `pg_hba.conf`.
                                properties:
                                  address:
                                    description: "CIDR range of the clients. Default: all."
                                    maxLength: 63
                                    nullable: true
                                    type: string
                                  databases:
                                    description: "Names of databases. Default: all, and physical replication."
                                    items:
                                      type: string
                                    maxItems: 50
                                    type: array
                                  method:
                                    description: "`scram-sha-256` asks for the password, and `reject` refuses the client."
                                    enum:
                                    - scram-sha-256
                                    - reject
                                    type: string
                                  roles:
                                    description: "Names of roles. Default: all."
                                    items:
                                      type: string
                                    maxItems: 50
                                    type: array
                                  type:
                                    description: |-
                                      `host` matches direct clients, `hostssl` those with TLS, and `hostnossl` those without. Only `local` matches
                                      clients of gateways.
                                    enum:
                                    - local
                                    - host
                                    - hostssl
                                    - hostnossl
                                    type: string
                                required:
                                - method
                                - type
                                type: object
                              maxItems: 32
                              type: array
                            placement:
                              description: |-
                                Scheduling constraints of the instances of a database with `storage`. Absent fields come from the cell's
                                placement.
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
                              description: Annotations of the pods of a database with `storage`.
                              maxProperties: 64
                              type: object
                            podLabels:
                              additionalProperties:
                                type: string
                              description: Labels of the pods of a database with `storage`, in addition to the operator's own.
                              maxProperties: 64
                              type: object
                            pools:
                              description: The pools of each cell, for a database with one shard. Set either this or `tableGroups`.
                              items:
                                description: The pools of one cell. An instance of either pool can become the primary.
                                properties:
                                  cell:
                                    description: "The cell that the pools run in. Default: the only one."
                                    maxLength: 63
                                    type: string
                                  primary:
                                    description: The pool in which the primary should run. Set it in exactly one entry. See `primaryPreference`.
                                    nullable: true
                                    properties:
                                      dataVolumeClaimTemplate:
                                        description: The data volume of each instance.
                                        nullable: true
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
                                      multiPooler:
                                        description: The pooler container.
                                        nullable: true
                                        properties:
                                          image:
                                            description: Image of the container.
                                            maxLength: 512
                                            minLength: 1
                                            nullable: true
                                            type: string
                                          resources:
                                            description: CPU and memory of the container.
                                            nullable: true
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
                                        type: object
                                      multipooler:
                                        description: Alternative spelling of `multiPooler`. Do not set both.
                                        nullable: true
                                        properties:
                                          image:
                                            description: Image of the container.
                                            maxLength: 512
                                            minLength: 1
                                            nullable: true
                                            type: string
                                          resources:
                                            description: CPU and memory of the container.
                                            nullable: true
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
                                        type: object
                                      placement:
                                        description: Scheduling constraints of the instances. Absent fields come from the cell's placement.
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
                                      postgres:
                                        description: The PostgreSQL container.
                                        nullable: true
                                        properties:
                                          image:
                                            description: Image of the container.
                                            maxLength: 512
                                            minLength: 1
                                            nullable: true
                                            type: string
                                          resources:
                                            description: CPU and memory of the container.
                                            nullable: true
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
                                        type: object
                                      replicas:
                                        description: "Number of instances. Default: 1."
                                        format: int32
                                        maximum: 100.0
                                        minimum: 0.0
                                        nullable: true
                                        type: integer
                                      serviceAccountName:
                                        description: Service account of the pods, for example for access to S3.
                                        maxLength: 253
                                        minLength: 1
                                        nullable: true
                                        type: string
                                    type: object
                                  replica:
                                    description: A pool of standbys. It inherits absent fields, except `replicas`, from `primary` of the same entry.
                                    nullable: true
                                    properties:
                                      dataVolumeClaimTemplate:
                                        description: The data volume of each instance.
                                        nullable: true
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
                                      multiPooler:
                                        description: The pooler container.
                                        nullable: true
                                        properties:
                                          image:
                                            description: Image of the container.
                                            maxLength: 512
                                            minLength: 1
                                            nullable: true
                                            type: string
                                          resources:
                                            description: CPU and memory of the container.
                                            nullable: true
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
                                        type: object
                                      multipooler:
                                        description: Alternative spelling of `multiPooler`. Do not set both.
                                        nullable: true
                                        properties:
                                          image:
                                            description: Image of the container.
                                            maxLength: 512
                                            minLength: 1
                                            nullable: true
                                            type: string
                                          resources:
                                            description: CPU and memory of the container.
                                            nullable: true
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
                                        type: object
                                      placement:
                                        description: Scheduling constraints of the instances. Absent fields come from the cell's placement.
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
                                      postgres:
                                        description: The PostgreSQL container.
                                        nullable: true
                                        properties:
                                          image:
                                            description: Image of the container.
                                            maxLength: 512
                                            minLength: 1
                                            nullable: true
                                            type: string
                                          resources:
                                            description: CPU and memory of the container.
                                            nullable: true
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
                                        type: object
                                      replicas:
                                        description: "Number of instances. Default: 1."
                                        format: int32
                                        maximum: 100.0
                                        minimum: 0.0
                                        nullable: true
                                        type: integer
                                      serviceAccountName:
                                        description: Service account of the pods, for example for access to S3.
                                        maxLength: 253
                                        minLength: 1
                                        nullable: true
                                        type: string
                                    type: object
                                type: object
                              maxItems: 20
                              type: array
                            postgresExporter:
                              description: The Prometheus exporter in each instance.
                              nullable: true
                              properties:
                                enabled:
                                  description: "Runs the exporter in each instance. Default: false."
                                  nullable: true
                                  type: boolean
                                image:
                                  description: Image of the exporter.
                                  maxLength: 512
                                  minLength: 1
                                  nullable: true
                                  type: string
                                resources:
                                  description: "CPU and memory of the exporter. Default: requests of 10m and 32Mi."
                                  nullable: true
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
                              type: object
                            postgresql:
                              description: Configuration of PostgreSQL in this database.
                              nullable: true
                              properties:
                                parameters:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    Parameters by name, for example `work_mem: 16MB`, which override the sizing. A change is reloaded if PostgreSQL
                                    can do so. Otherwise, it restarts the instances one at a time.
                                  maxProperties: 128
                                  type: object
                                sizing:
                                  description: "`Auto` derives parameters from memory, CPU and volumes; `None` keeps those of Multigres. Default: `Auto`."
                                  enum:
                                  - Auto
                                  - None
                                  nullable: true
                                  type: string
                              type: object
                            primaryPreference:
                              description: |-
                                The instances to which the primary returns after a failover. Default: the pool in
                                `pools[].primary`.
                              nullable: true
                              properties:
                                afterSeconds:
                                  description: "Seconds for which the shard must be healthy first. They double with each move within a day. Default: 300."
                                  format: int32
                                  maximum: 86400.0
                                  minimum: 10.0
                                  nullable: true
                                  type: integer
                                cells:
                                  description: The preferred cells.
                                  items:
                                    type: string
                                  maxItems: 20
                                  type: array
                                pools:
                                  description: The preferred pools. Without cells and pools, the pool in `pools[].primary` is preferred.
                                  items:
                                    type: string
                                  maxItems: 20
                                  type: array
                              type: object
                            primaryService:
                              description: "The Service that leads to the primary of each shard. It exists if the database or a role has `connection: Direct`."
                              nullable: true
                              properties:
                                annotations:
                                  additionalProperties:
                                    type: string
                                  description: Annotations of the Service, for the cloud's load balancer.
                                  maxProperties: 64
                                  type: object
                                loadBalancerSourceRanges:
                                  description: CIDR ranges from which the load balancer accepts connections.
                                  items:
                                    type: string
                                  maxItems: 64
                                  type: array
                                type:
                                  description: "Type of the Service. Default: `ClusterIP`."
                                  enum:
                                  - ClusterIP
                                  - NodePort
                                  - LoadBalancer
                                  nullable: true
                                  type: string
                              type: object
                            readReplicas:
                              description: |-
                                Number of read replicas of a database with `storage`. They never become the primary, and commits do not wait for
                                them. Default: 0.
                              format: int32
                              maximum: 100.0
                              minimum: 0.0
                              nullable: true
                              type: integer
                            replaceLostInstances:
                              description: |-
                                Replaces an instance's volume if `pg_rewind` cannot repair it, and the local volumes of deleted or
                                out-of-service nodes. Instances get new volumes one at a time, while the others have all data. Lost backups
                                start anew on another PVC. The former one is kept. Default: `databases.replaceLostInstances`.
                              nullable: true
                              type: boolean
                            resources:
                              description: "CPU and memory of PostgreSQL in each instance of a database with `storage`. Default: requests of 250m and 512Mi."
                              nullable: true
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
                            restoreFrom:
                              description: The backup from which a new database or a new `dataVersion` is restored.
                              nullable: true
                              properties:
                                cluster:
                                  description: |-
                                    Name of the source cluster. It must be in the same namespace, unless `repository` is set. Default: this
                                    cluster.
                                  maxLength: 63
                                  minLength: 1
                                  nullable: true
                                  type: string
                                dataVersion:
                                  description: "The `dataVersion` of the source. Default: the one that serves."
                                  format: int32
                                  maximum: 999999.0
                                  minimum: 1.0
                                  nullable: true
                                  type: integer
                                database:
                                  description: "Name of the source database. Default: that of the new database."
                                  maxLength: 63
                                  minLength: 1
                                  nullable: true
                                  type: string
                                repository:
                                  description: Location of the source's backups, if its cluster no longer exists or is elsewhere. It is only read.
                                  nullable: true
                                  properties:
                                    claim:
                                      description: The backup volume of the source's shard.
                                      nullable: true
                                      properties:
                                        encryptionKeySecretRef:
                                          description: The key with which the backups are encrypted, if they are.
                                          nullable: true
                                          properties:
                                            key:
                                              description: Key in the Secret's data.
                                              maxLength: 253
                                              minLength: 1
                                              type: string
                                            name:
                                              description: Name of the Secret.
                                              maxLength: 253
                                              minLength: 1
                                              type: string
                                          required:
                                          - key
                                          - name
                                          type: object
                                        name:
                                          description: Name of the PVC, in the same namespace.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                        path:
                                          description: "Directory of the repository on the volume. Default: the volume itself."
                                          maxLength: 512
                                          minLength: 1
                                          nullable: true
                                          type: string
                                      required:
                                      - name
                                      type: object
                                    s3:
                                      description: An S3 bucket, with the settings of `backup.s3` of the source cluster.
                                      nullable: true
                                      properties:
                                        bucket:
                                          description: Name of the bucket.
                                          maxLength: 63
                                          type: string
                                        caSecretRef:
                                          description: "Secret with key `ca.crt`: the CA of `endpoint`. Default: the image's CAs."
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
                                        credentialsKeys:
                                          description: Other names for the keys of `credentialsSecretRef`.
                                          nullable: true
                                          properties:
                                            accessKeyId:
                                              description: "Default: `AWS_ACCESS_KEY_ID`."
                                              maxLength: 253
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            secretAccessKey:
                                              description: "Default: `AWS_SECRET_ACCESS_KEY`."
                                              maxLength: 253
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            sessionToken:
                                              description: "Default: `AWS_SESSION_TOKEN`."
                                              maxLength: 253
                                              minLength: 1
                                              nullable: true
                                              type: string
                                          type: object
                                        credentialsSecretRef:
                                          description: "Secret with keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. Default: the identity of the pod."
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
                                        encryptionKeySecretRef:
                                          description: |-
                                            The key that encrypts backups and WAL. Keep a copy elsewhere: nothing can be restored without it. Adding,
                                            changing or removing it requires another backup location.
                                          nullable: true
                                          properties:
                                            key:
                                              description: Key in the Secret's data.
                                              maxLength: 253
                                              minLength: 1
                                              type: string
                                            name:
                                              description: Name of the Secret.
                                              maxLength: 253
                                              minLength: 1
                                              type: string
                                          required:
                                          - key
                                          - name
                                          type: object
                                        endpoint:
                                          description: "URL of an S3-compatible service, without a path. Default: AWS."
                                          maxLength: 253
                                          minLength: 1
                                          nullable: true
                                          type: string
                                        insecureSkipVerify:
                                          description: "Accepts any certificate from `endpoint`. Default: false."
                                          nullable: true
                                          type: boolean
                                        keyPrefix:
                                          description: Prefix of all keys, without leading or trailing `/`.
                                          maxLength: 200
                                          minLength: 1
                                          nullable: true
                                          type: string
                                        region:
                                          description: Region of the bucket.
                                          maxLength: 63
                                          type: string
                                      required:
                                      - bucket
                                      - region
                                      type: object
                                  type: object
                                shard:
                                  description: "Key range of the source, for example `0-inf`. Default: that of the shard."
                                  maxLength: 16
                                  minLength: 1
                                  nullable: true
                                  type: string
                                target:
                                  description: "Target of point-in-time recovery (PITR). Default: the end of the archive."
                                  nullable: true
                                  properties:
                                    backup:
                                      description: The end of a backup, for example `20261130-020003F`.
                                      maxLength: 64
                                      minLength: 1
                                      nullable: true
                                      type: string
                                    lsn:
                                      description: A WAL position, for example `0/3000000`.
                                      maxLength: 17
                                      minLength: 3
                                      nullable: true
                                      type: string
                                    name:
                                      description: A restore point that `pg_create_restore_point()` created.
                                      maxLength: 63
                                      minLength: 1
                                      nullable: true
                                      type: string
                                    time:
                                      description: A time, to the microsecond. Every transaction that was committed before it is restored.
                                      format: date-time
                                      nullable: true
                                      type: string
                                  type: object
                              type: object
                            roles:
                              description: Roles for applications, each with a connection Secret. Removing an entry disables its login, but keeps the role.
                              items:
                                description: A role of PostgreSQL.
                                properties:
                                  access:
                                    description: |-
                                      `owner` creates and changes tables, `readWrite` reads and writes them, and `readOnly` only reads them. `none` has only
                                      the rights that you grant.
                                    enum:
                                    - owner
                                    - readWrite
                                    - readOnly
                                    - none
                                    type: string
                                  attributes:
                                    description: Attributes of the role in PostgreSQL. `superuser` needs an acknowledgment; see docs/logins.md.
                                    items:
                                      description: An attribute of a role.
                                      enum:
                                      - createdb
                                      - replication
                                      - bypassrls
                                      - createrole
                                      - superuser
                                      type: string
                                    maxItems: 5
                                    type: array
                                  connection:
                                    description: "The server to which the connection Secret of this role leads. Default: that of the database."
                                    enum:
                                    - Direct
                                    - Gateway
                                    nullable: true
                                    type: string
                                  connectionLimit:
                                    description: |-
                                      Maximum number of connections to each PostgreSQL. Poolers share them among all clients of the role. Default:
                                      unlimited.
                                    format: int32
                                    maximum: 10000.0
                                    minimum: 1.0
                                    nullable: true
                                    type: integer
                                  connectionSecret:
                                    description: Labels and annotations of the connection Secret of this role.
                                    nullable: true
                                    properties:
                                      annotations:
                                        additionalProperties:
                                          type: string
                                        description: Annotations, for example for a tool that copies Secrets to other namespaces.
                                        maxProperties: 64
                                        type: object
                                      labels:
                                        additionalProperties:
                                          type: string
                                        description: Labels, in addition to the operator's own.
                                        maxProperties: 64
                                        type: object
                                    type: object
                                  login:
                                    description: "If false, the role has no password and no connection Secret. Default: true."
                                    nullable: true
                                    type: boolean
                                  memberOf:
                                    description: "Roles granted to this one: listed ones, or predefined ones such as `pg_monitor`."
                                    items:
                                      maxLength: 63
                                      type: string
                                    maxItems: 20
                                    type: array
                                  name:
                                    description: Name of the role. Entries with the same name in several databases of the same instances are one role.
                                    maxLength: 63
                                    type: string
                                  passwordSecretRef:
                                    description: "The password. Default: a random one, which only the connection Secret has."
                                    nullable: true
                                    properties:
                                      key:
                                        description: Key in the Secret's data.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                      name:
                                        description: Name of the Secret.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                    required:
                                    - key
                                    - name
                                    type: object
                                required:
                                - access
                                - name
                                type: object
                              maxItems: 50
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            serviceAccountName:
                              description: Service account of the pods of a database with `storage`, for example for access to S3.
                              maxLength: 253
                              minLength: 1
                              nullable: true
                              type: string
                            slotFailover:
                              description: |-
                                Lets logical replication slots with the option `failover` follow the primary. Needs PostgreSQL 17. A
                                change restarts the instances. Default: false.
                              nullable: true
                              type: boolean
                            storage:
                              description: Size of the data volume of each instance, for example `10Gi`. It may grow later, never shrink.
                              nullable: true
                              x-kubernetes-int-or-string: true
                            storageClassName:
                              description: |-
                                The StorageClass of the data volumes of a database with `storage`. That of the default database also applies to
                                the volumes of etcd and backups. Cannot be changed later. Default: that of Kubernetes.
                              maxLength: 253
                              nullable: true
                              type: string
                            tableGroups:
                              description: The table groups and their shards. Set either this or `pools`.
                              items:
                                description: An entry of `tableGroups`.
                                properties:
                                  name:
                                    description: Name of the table group, unique in the database.
                                    maxLength: 25
                                    type: string
                                  partitioning:
                                    description: Partitioning of the table group into shards.
                                    properties:
                                      shards:
                                        description: Number of shards, of equal key ranges. Cannot be changed once there is data.
                                        format: int32
                                        maximum: 64.0
                                        minimum: 1.0
                                        type: integer
                                    required:
                                    - shards
                                    type: object
                                  shardTemplate:
                                    description: Settings of each shard.
                                    properties:
                                      pools:
                                        description: The pools of each shard.
                                        items:
                                          description: A pool of a table group.
                                          properties:
                                            cell:
                                              description: "The cell that the pool runs in. Default: the only one."
                                              maxLength: 63
                                              type: string
                                            dataVolumeClaimTemplate:
                                              description: The data volume of each instance.
                                              nullable: true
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
                                            multiPooler:
                                              description: The pooler container.
                                              nullable: true
                                              properties:
                                                image:
                                                  description: Image of the container.
                                                  maxLength: 512
                                                  minLength: 1
                                                  nullable: true
                                                  type: string
                                                resources:
                                                  description: CPU and memory of the container.
                                                  nullable: true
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
                                              type: object
                                            multipooler:
                                              description: Alternative spelling of `multiPooler`. Do not set both.
                                              nullable: true
                                              properties:
                                                image:
                                                  description: Image of the container.
                                                  maxLength: 512
                                                  minLength: 1
                                                  nullable: true
                                                  type: string
                                                resources:
                                                  description: CPU and memory of the container.
                                                  nullable: true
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
                                              type: object
                                            name:
                                              description: "Name of the pool, unique in the shard. Default: `<cell>-<type>`."
                                              maxLength: 63
                                              nullable: true
                                              type: string
                                            placement:
                                              description: Scheduling constraints of the instances. Absent fields come from the cell's placement.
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
                                            postgres:
                                              description: The PostgreSQL container.
                                              nullable: true
                                              properties:
                                                image:
                                                  description: Image of the container.
                                                  maxLength: 512
                                                  minLength: 1
                                                  nullable: true
                                                  type: string
                                                resources:
                                                  description: CPU and memory of the container.
                                                  nullable: true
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
                                              type: object
                                            replicas:
                                              description: "Number of instances in each shard. Default: 1."
                                              format: int32
                                              maximum: 100.0
                                              minimum: 0.0
                                              nullable: true
                                              type: integer
                                            serviceAccountName:
                                              description: Service account of the pods, for example for access to S3.
                                              maxLength: 253
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            type:
                                              description: |-
                                                `replica`: its instances can become the primary. `readOnly`: they are read replicas, for which commits do not
                                                wait.
                                              enum:
                                              - replica
                                              - readOnly
                                              type: string
                                          required:
                                          - type
                                          type: object
                                        maxItems: 20
                                        type: array
                                    type: object
                                required:
                                - name
                                - partitioning
                                - shardTemplate
                                type: object
                              maxItems: 20
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            tls:
                              description: |-
                                Your own certificate for direct clients, with the name `*.NAMESPACE.svc`. Setting it restarts the instances.
                                Default: `multiGateway.tls` of the primary's cell, or else a certificate of the operator.
                              nullable: true
                              properties:
                                secretRef:
                                  description: Secret with keys `tls.crt` and `tls.key`. Clients must then use TLS.
                                  properties:
                                    name:
                                      description: Name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - name
                                  type: object
                              required:
                              - secretRef
                              type: object
                          type: object
                      required:
                      - name
                      - spec
                      type: object
                    maxItems: 50
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                type: object
              deletionProtection:
                description: While true, the cluster, its namespace and its volumes cannot be deleted, and no database, table group or pool can be removed from it.
                nullable: true
                type: boolean
              drillAt:
                description: Requests one restore test of each database at this time. `kubectl multigres drill` sets this.
                format: date-time
                nullable: true
                type: string
              forceRolloutAt:
                description: |-
                  For one hour from this time, allows a rollout although no primary is known. It begins after five minutes
                  without a primary, and replaces one pod at a time, only while every instance is ready. Use it if the rollout
                  that contains the fix waits with the reason `AwaitingTopology`. It also ends a wait with `AwaitingRoom`.
                format: date-time
                nullable: true
                type: string
              globalTopoServer:
                description: "The topology server: an etcd through which the components of the cluster find each other. Default: a managed one."
                properties:
                  external:
                    description: An existing etcd. If set, the operator creates none.
                    nullable: true
                    properties:
                      address:
                        description: "`host:port` of each endpoint, separated by commas."
                        maxLength: 2048
                        nullable: true
                        type: string
                      tls:
                        description: TLS settings for connections to etcd.
                        nullable: true
                        properties:
                          caSecretRef:
                            description: "Secret with key `ca.crt`: the CA of etcd's certificate."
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
                          clientCertSecretRef:
                            description: "Secret with keys `tls.crt` and `tls.key`: the certificate that identifies the client."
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
                        type: object
                    type: object
                  managed:
                    description: "If true, the operator creates and manages an etcd. Default: true, unless `external` is set."
                    nullable: true
                    type: boolean
                  managedSpec:
                    description: The etcd that the operator creates if `managed` is true.
                    nullable: true
                    properties:
                      dataVolumeClaimTemplate:
                        description: "The volume of each member. Default: 10Gi, or 1Gi for a new cluster without `cells.templates`."
                        nullable: true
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
                        nullable: true
                        type: string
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
                      replicas:
                        description: "Members of etcd: 1, 3, 5 or 7. Default: 3, or 1 for a new cluster of single instances without `cells.templates`."
                        enum:
                        - 1
                        - 3
                        - 5
                        - 7
                        format: int32
                        maximum: 7.0
                        minimum: 1.0
                        nullable: true
                        type: integer
                      resources:
                        description: CPU and memory of each member.
                        nullable: true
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
                    type: object
                  rootPath:
                    description: |-
                      The key prefix of this cluster's topology. Cannot be changed once there is data. Default, unless `external` is set:
                      `/multigres/global`.
                    maxLength: 200
                    minLength: 1
                    type: string
                type: object
              hibernated:
                description: While true, the cluster runs no pod, and keeps its data. Other changes wait until it wakes.
                nullable: true
                type: boolean
              imagePullPolicy:
                description: "Image pull policy of all containers. Default: that of Kubernetes."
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
              multigresVersion:
                description: Version of Multigres in the images whose tags do not show it, for example `v0.1.0`. Only admission reads it.
                maxLength: 32
                minLength: 1
                nullable: true
                type: string
              networkPolicy:
                description: Connections that the cluster's pods accept.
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
              observability:
                description: Metrics of the cluster's pods for Prometheus, and labels of its objects.
                nullable: true
                properties:
                  clients:
                    description: "Peers that may read the metrics while `networkPolicy.enabled` is true. Default: none outside this cluster."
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
                    description: |-
                      Makes gateways, poolers, pgctld, orchestrators and the admin server serve metrics, which replaces their
                      pods. Default: false.
                    nullable: true
                    type: boolean
                  objectLabels:
                    additionalProperties:
                      type: string
                    description: |-
                      Labels of all objects and pods that the operator creates for the cluster, for policies and cost reports. A change
                      replaces the pods.
                    maxProperties: 64
                    type: object
                  podMonitor:
                    description: A PodMonitor, by which the Prometheus operator finds the pods.
                    nullable: true
                    properties:
                      enabled:
                        description: "If true, the operator creates a PodMonitor with the name of the cluster. Default: false."
                        nullable: true
                        type: boolean
                      interval:
                        description: "Time between two scrapes, for example `30s`. Default: that of the Prometheus."
                        maxLength: 16
                        minLength: 1
                        nullable: true
                        type: string
                      labels:
                        additionalProperties:
                          type: string
                        description: Labels of the PodMonitor, by which a Prometheus selects it.
                        maxProperties: 64
                        type: object
                    type: object
                type: object
              orchestrator:
                description: The orchestrators, which elect a primary if the operator does not. If absent, defaults apply.
                nullable: true
                properties:
                  managed:
                    description: "If true, the operator creates and manages the MultiOrch. Default: true."
                    nullable: true
                    type: boolean
                  spec:
                    description: Template of the MultiOrch.
                    nullable: true
                    properties:
                      image:
                        description: Image of multiorch.
                        maxLength: 512
                        minLength: 1
                        nullable: true
                        type: string
                      placement:
                        description: Scheduling constraints of the pods. Absent fields come from the cell's placement.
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
                      replicas:
                        description: |-
                          Number of pods in each cell. Default: 0 if all databases are single instances. Otherwise 1, or 2 in a cluster with
                          one cell and without `databases.onlyNeededComponents`.
                        format: int32
                        maximum: 3.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                      resources:
                        description: CPU and memory of each pod.
                        nullable: true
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
                    type: object
                type: object
              paused:
                description: While true, the operator changes nothing and elects no primary, and you can edit the cluster's objects by hand.
                nullable: true
                type: boolean
              persistentVolumeClaimRetentionPolicy:
                description: Keeps or deletes the volumes of data, backups and etcd. By default, they are kept.
                nullable: true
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
              restartedAt:
                description: Replaces all pods, one at a time, whenever the value changes. Set it to the current time.
                format: date-time
                nullable: true
                type: string
              switchover:
                description: Requests a planned change of one shard's primary. `kubectl multigres switchover` sets this.
                nullable: true
                properties:
                  at:
                    description: The current time. The request is carried out once, within five minutes.
                    format: date-time
                    type: string
                  from:
                    description: The pod of the primary. Nothing happens if another pod is the primary by now.
                    maxLength: 63
                    minLength: 1
                    type: string
                  to:
                    description: "The pod that is to become the primary. Default: the operator chooses one."
                    maxLength: 63
                    minLength: 1
                    nullable: true
                    type: string
                required:
                - at
                - from
                type: object
              tls:
                description: Encryption of the connections within the cluster.
                nullable: true
                properties:
                  internal:
                    description: |-
                      Requires mutual TLS between the components, the managed etcd and the operator, which issues and renews the
                      certificate. Default: true. Turning it on replaces all pods. It cannot be turned off afterwards.
                    nullable: true
                    type: boolean
                type: object
              workloadRevision:
                description: Has no effect. All clusters have the same pod templates.
                format: int32
                minimum: 1.0
                nullable: true
                type: integer
            type: object
          status:
            default:
              observedGeneration: -1
            description: Observed state of the object.
            nullable: true
            properties:
              admin:
                description: The admin server.
                nullable: true
                properties:
                  available:
                    description: "`True` if a pod is ready."
                    enum:
                    - "True"
                    - "False"
                    - Unknown
                    type: string
                  serviceName:
                    description: The Service of the admin server.
                    type: string
                type: object
              cells:
                additionalProperties:
                  description: A cell.
                  properties:
                    gatewayAvailable:
                      description: "`True` if a gateway pod is ready."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    topoServerAvailable:
                      description: "`True` if the cell's own topology server answers; absent if the cell uses the global one."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      nullable: true
                      type: string
                  type: object
                description: Each cell, by name.
                type: object
              changes:
                description: The changes that wait. Absent without `spec.changes`, unless an upgrade waits.
                nullable: true
                properties:
                  nextWindow:
                    description: Start of the next window.
                    format: date-time
                    nullable: true
                    type: string
                  startAt:
                    description: The last handled value of `spec.changes.startAt`.
                    format: date-time
                    nullable: true
                    type: string
                  startedGeneration:
                    description: The last generation of the spec that has begun to take effect as a whole.
                    format: int64
                    nullable: true
                    type: integer
                  waiting:
                    description: The consequences of the changes that wait, the most disruptive first.
                    items:
                      type: string
                    maxItems: 16
                    type: array
                type: object
              children:
                description: The objects that the operator created from the cluster.
                items:
                  description: An object that the operator created from a cluster.
                  properties:
                    kind:
                      description: Kind of the object.
                      type: string
                    name:
                      description: Name of the object.
                      type: string
                  required:
                  - kind
                  - name
                  type: object
                maxItems: 70000
                type: array
              conditions:
                description: Ready, Available, Progressing, Reconciling, Stalled, and others if they apply.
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
              databases:
                additionalProperties:
                  description: A database.
                  properties:
                    backup:
                      description: Backups, over all shards.
                      nullable: true
                      properties:
                        count:
                          description: Number of backups that can be restored, of all types.
                          format: int32
                          minimum: 0.0
                          type: integer
                        earliestRecoverable:
                          description: Start of the range in `recoverable` that reaches the present. Absent if there is none.
                          format: date-time
                          nullable: true
                          type: string
                        full:
                          description: End times of the full backups that are kept, latest first. At most 100 are listed.
                          items:
                            description: Time is a wrapper around time.Time which supports correct marshaling to YAML and JSON.  Wrappers are provided for many of the factory methods that the time package offers.
                            format: date-time
                            type: string
                          maxItems: 100
                          type: array
                        keptVolumes:
                          description: Backup volumes that are away, or that were replaced meanwhile. Each is kept until you delete its PVC.
                          items:
                            description: A volume with earlier backups.
                            properties:
                              claim:
                                description: The name of its PVC.
                                type: string
                              returned:
                                description: True if it was replaced, and its node is back. Its times can then be restored.
                                type: boolean
                              times:
                                description: The times that it had when it went away.
                                items:
                                  description: Times without a gap in the WAL archive. Both ends can be restored.
                                  properties:
                                    from:
                                      description: The first time.
                                      format: date-time
                                      type: string
                                    until:
                                      description: The last time. Absent while the range grows, because WAL is archived.
                                      format: date-time
                                      nullable: true
                                      type: string
                                  required:
                                  - from
                                  type: object
                                maxItems: 100
                                type: array
                            required:
                            - claim
                            type: object
                          maxItems: 100
                          type: array
                        lastDrill:
                          description: The last restore test.
                          nullable: true
                          properties:
                            message:
                              description: The step that failed, and the reason.
                              nullable: true
                              type: string
                            result:
                              description: "`Passed` if the backup was restored and started, and all checks succeeded."
                              enum:
                              - Passed
                              - Failed
                              type: string
                            seconds:
                              description: Duration in seconds. A restore takes about as long.
                              format: int32
                              minimum: 0.0
                              type: integer
                            time:
                              description: End of the test.
                              format: date-time
                              type: string
                          required:
                          - result
                          - seconds
                          - time
                          type: object
                        lastFailed:
                          description: End of the last failed backup.
                          format: date-time
                          nullable: true
                          type: string
                        lastSuccessful:
                          description: End of the last successful backup.
                          format: date-time
                          nullable: true
                          type: string
                        nextScheduled:
                          description: Time of the next scheduled backup.
                          format: date-time
                          nullable: true
                          type: string
                        recoverable:
                          description: The times to which the data can be restored, oldest first. The WAL archive has gaps between them.
                          items:
                            description: Times without a gap in the WAL archive. Both ends can be restored.
                            properties:
                              from:
                                description: The first time.
                                format: date-time
                                type: string
                              until:
                                description: The last time. Absent while the range grows, because WAL is archived.
                                format: date-time
                                nullable: true
                                type: string
                            required:
                            - from
                            type: object
                          maxItems: 100
                          type: array
                      type: object
                    dataVersions:
                      description: The versions of the data, once there are several or one is restored. Of the former ones, the last replaced is first.
                      items:
                        description: A version of the data of a database.
                        properties:
                          image:
                            description: Its image of PostgreSQL.
                            type: string
                          number:
                            description: Its `dataVersion`.
                            format: int32
                            type: integer
                          origin:
                            description: The backup from which it was restored, and the time of the last commit in it.
                            nullable: true
                            type: string
                          standing:
                            description: "`Next` while it is built, and `Former` once it is replaced. Absent while it serves."
                            enum:
                            - Next
                            - Former
                            nullable: true
                            type: string
                        required:
                        - image
                        - number
                        type: object
                      type: array
                    desiredInstances:
                      description: Number of instances that the spec asks for, over all shards.
                      format: int32
                      minimum: 0.0
                      type: integer
                    followingSlots:
                      description: The logical slots of which each instance that can become the primary has a copy. See `slotFailover`.
                      items:
                        type: string
                      maxItems: 100
                      type: array
                    highestDataVersion:
                      description: The highest `dataVersion` so far. New data needs a higher one.
                      format: int32
                      nullable: true
                      type: integer
                    import:
                      description: Progress of `importFrom`.
                      nullable: true
                      properties:
                        bytes:
                          description: Size of the copy, in bytes.
                          format: int64
                          nullable: true
                          type: integer
                        copiedTables:
                          description: Number of tables that are copied. A dump counts them only at its end.
                          format: int64
                          nullable: true
                          type: integer
                        differences:
                          description: The intended differences between the copy and its source.
                          items:
                            type: string
                          type: array
                        lagBytes:
                          description: WAL of the source that the copy has yet to apply, in bytes.
                          format: int64
                          nullable: true
                          type: integer
                        message:
                          description: The current work, or the action that a person must take.
                          type: string
                        retainedBytes:
                          description: WAL that the slot keeps in the source, in bytes.
                          format: int64
                          nullable: true
                          type: integer
                        slot:
                          description: The replication slot and the publication in the source, while they may exist.
                          nullable: true
                          type: string
                        step:
                          description: The current step. `Done`, `Abandoned` and `Ignored` are final.
                          enum:
                          - Waiting
                          - Checking
                          - Copying
                          - BackingUp
                          - Following
                          - CuttingOver
                          - Stopping
                          - Failed
                          - Done
                          - Abandoned
                          - Ignored
                          type: string
                        tables:
                          description: Number of tables in the source.
                          format: int64
                          nullable: true
                          type: integer
                        totalBytes:
                          description: Size of the source when the copy began, in bytes.
                          format: int64
                          nullable: true
                          type: integer
                      type: object
                    initialized:
                      description: |-
                        `True` permanently once any shard has been initialized with data, and `False` only if it is certain that
                        none has. While it is `False`, immutable fields can be corrected.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    logicalSlots:
                      description: The logical replication slots of its primaries, at most 100. A new primary has only the `followingSlots`.
                      items:
                        type: string
                      maxItems: 100
                      type: array
                    readyInstances:
                      description: Number of instances whose PostgreSQL accepts connections.
                      format: int32
                      minimum: 0.0
                      type: integer
                    servingWrites:
                      description: "`True` only if every shard has a primary that serves writes."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    shards:
                      description: "The shard map: the address of each shard for clients."
                      items:
                        description: The address of a shard for clients.
                        properties:
                          host:
                            description: DNS name of the shard's primary or of its gateway, according to `connection`.
                            maxLength: 253
                            minLength: 1
                            type: string
                          keyRange:
                            description: Key range of the shard; see docs/sharding.md.
                            maxLength: 16
                            minLength: 1
                            type: string
                          port:
                            description: Port of that host.
                            format: int32
                            maximum: 65535.0
                            minimum: 1.0
                            type: integer
                          secret:
                            description: The connection Secret of the superuser.
                            maxLength: 253
                            minLength: 1
                            type: string
                          tableGroup:
                            description: Name of the table group.
                            maxLength: 25
                            minLength: 1
                            type: string
                        required:
                        - host
                        - keyRange
                        - port
                        - secret
                        - tableGroup
                        type: object
                      maxItems: 1280
                      type: array
                  type: object
                description: Each database, by name.
                type: object
              format:
                description: Format in which the operator stores the cluster.
                format: int32
                nullable: true
                type: integer
              globalTopoServer:
                description: The global topology.
                nullable: true
                properties:
                  etcd:
                    description: The etcd that stores the topology.
                    properties:
                      available:
                        description: "`True` if a quorum of its members is ready (managed), or if it answers (external)."
                        enum:
                        - "True"
                        - "False"
                        - Unknown
                        type: string
                    type: object
                type: object
              internalTls:
                description: The stage of a cluster whose components do not all demand TLS. Absent once they do.
                enum:
                - "Off"
                - Etcd
                - Instances
                - Closing
                nullable: true
                type: string
              observedGeneration:
                description: Generation of the spec that this status describes, or -1 before the first reconciliation.
                format: int64
                nullable: true
                type: integer
              orchestrator:
                description: The orchestrator.
                nullable: true
                properties:
                  available:
                    description: "`True` if a pod is ready in every cell."
                    enum:
                    - "True"
                    - "False"
                    - Unknown
                    type: string
                type: object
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
              summary:
                description: The facts that `kubectl get` shows.
                nullable: true
                properties:
                  instances:
                    description: Number of ready instances and of those that the spec asks for, such as `5/6`.
                    type: string
                  primaryCell:
                    description: The cell of the primary, if it is known. If there are primaries in several cells, all of them.
                    nullable: true
                    type: string
                  version:
                    description: Tag of Multigres' image. If gateways and poolers have several, all of them.
                    nullable: true
                    type: string
                  writes:
                    description: "`True` only if every database serves writes. Absent without databases."
                    enum:
                    - "True"
                    - "False"
                    - Unknown
                    nullable: true
                    type: string
                type: object
              upgrade:
                description: The rollout that follows an upgrade of the operator. Absent once it has ended.
                nullable: true
                properties:
                  approved:
                    description: True once the annotation `multigres.com/approve` has had the id of the upgrade.
                    type: boolean
                  message:
                    description: The cause of the wait, and the step that ends it.
                    type: string
                  phase:
                    description: |-
                      `Blocked` until a person takes the step in `message`, and then `AwaitingApproval`, `AwaitingWindow`, `AwaitingTurn`,
                      `RollingOut` and `BackingUp`.
                    enum:
                    - Blocked
                    - AwaitingApproval
                    - AwaitingWindow
                    - AwaitingTurn
                    - RollingOut
                    - BackingUp
                    type: string
                required:
                - phase
                type: object
            type: object
        required:
        - spec
        title: MultigresCluster
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec.globalTopoServer.rootPath
          message: "rootPath cannot be changed: the topology would be lost"
          rule: "!has(oldSelf.spec.globalTopoServer) || !has(oldSelf.spec.globalTopoServer.rootPath) || self.spec.globalTopoServer.rootPath == oldSelf.spec.globalTopoServer.rootPath || has(oldSelf.status) && has(oldSelf.status.databases) && oldSelf.status.databases.all(name, has(oldSelf.status.databases[name].initialized) && oldSelf.status.databases[name].initialized == 'False')"
        - fieldPath: .spec.databases.templates
          message: "shards cannot be changed: resharding is not implemented"
          rule: "!has(self.spec.databases) || !has(self.spec.databases.templates) || !has(oldSelf.spec.databases) || !has(oldSelf.spec.databases.templates) || self.spec.databases.templates.all(d, oldSelf.spec.databases.templates.all(o, o.name != d.name || !has(d.spec.tableGroups) || !has(o.spec.tableGroups) || d.spec.tableGroups.map(g, g.partitioning.shards) == o.spec.tableGroups.map(g, g.partitioning.shards) || d.spec.tableGroups.map(g, g.name) != o.spec.tableGroups.map(g, g.name) || has(oldSelf.status) && has(oldSelf.status.databases) && d.name in oldSelf.status.databases && has(oldSelf.status.databases[d.name].initialized) && oldSelf.status.databases[d.name].initialized == 'False'))"
    served: true
    storage: true
    subresources:
      status: {}
