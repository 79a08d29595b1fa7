apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: multigresbackups.multigres.com
spec:
  group: multigres.com
  names:
    categories:
    - multigres
    kind: MultigresBackup
    plural: multigresbackups
    shortNames:
    - mgb
    singular: multigresbackup
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.cluster
      name: Cluster
      type: string
    - jsonPath: .spec.database
      name: Database
      type: string
    - jsonPath: .spec.type
      name: Type
      type: string
    - jsonPath: .status.conditions[?(@.type=='Complete')].status
      name: Complete
      type: string
    - jsonPath: .status.conditions[?(@.type=='Failed')].status
      name: Failed
      type: string
    - jsonPath: .status.recoverableFrom
      name: Recoverable from
      priority: 1
      type: string
    - jsonPath: .status.shards[0].backupId
      name: Backup ID
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: One backup of a database, over all its shards.
        properties:
          spec:
            description: Desired state of the object.
            properties:
              cluster:
                description: The cluster of the database, in the same namespace.
                maxLength: 63
                minLength: 1
                type: string
              database:
                description: Name of the database.
                maxLength: 63
                minLength: 1
                type: string
              forcePrimary:
                description: "Takes the backup from the primary, even if a standby could take it. Default: false."
                nullable: true
                type: boolean
              newRepository:
                description: "Starts a new repository for each shard that has lost its own. An existing one is kept. Default: false."
                nullable: true
                type: boolean
              reclaimPolicy:
                description: |-
                  Applies when this object is deleted. `Retain` keeps the backup until it expires. `Expire` removes it, and all
                  backups that build on it. Default: `Retain`.
                enum:
                - Retain
                - Expire
                type: string
              schedule:
                description: The schedule of the backup. Only the operator sets it.
                maxLength: 32
                minLength: 1
                nullable: true
                type: string
              type:
                description: |-
                  `full`, `differential` (what changed since the last full backup) or `incremental` (since the last backup).
                  Default: `full`.
                enum:
                - full
                - differential
                - incremental
                type: string
            required:
            - cluster
            - database
            type: object
            x-kubernetes-validations:
            - message: a backup cannot be changed; create another one
              rule: self == oldSelf
          status:
            default:
              observedGeneration: -1
            description: Observed state of the object.
            nullable: true
            properties:
              completionTime:
                description: End of the last shard's backup.
                format: date-time
                nullable: true
                type: string
              conditions:
                description: Complete, Failed, Reconciling and Stalled.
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
              observedGeneration:
                description: Generation of the spec that this status describes, or -1 before the first reconciliation.
                format: int64
                nullable: true
                type: integer
              recoverableFrom:
                description: The earliest moment to which the database can be restored from this backup.
                format: date-time
                nullable: true
                type: string
              shards:
                description: The backup of each shard.
                items:
                  description: The backup of one shard.
                  properties:
                    backupId:
                      description: Name of the backup in the repository, once it exists.
                      nullable: true
                      type: string
                    completionTime:
                      description: End of the backup.
                      format: date-time
                      nullable: true
                      type: string
                    error:
                      description: Reason why there is no backup.
                      nullable: true
                      type: string
                    fromPrimary:
                      description: True if the primary took the backup.
                      type: boolean
                    jobId:
                      description: ID of the backup job in Multigres.
                      type: string
                    pooler:
                      description: The pod that the backup is taken from.
                      nullable: true
                      type: string
                    progress:
                      description: Progress of the running backup.
                      nullable: true
                      properties:
                        bytes:
                          description: Bytes of the database that are done.
                          format: int64
                          minimum: 0.0
                          type: integer
                        bytesPerSecond:
                          description: Average rate of this attempt.
                          format: int64
                          minimum: 0.0
                          type: integer
                        secondsLeft:
                          description: Estimated seconds until completion. Absent until something is copied.
                          format: int64
                          minimum: 0.0
                          nullable: true
                          type: integer
                        time:
                          description: Time of the observation.
                          format: date-time
                          type: string
                        totalBytes:
                          description: Size of the database, in bytes.
                          format: int64
                          minimum: 0.0
                          type: integer
                      required:
                      - bytes
                      - bytesPerSecond
                      - time
                      - totalBytes
                      type: object
                    shard:
                      description: Key range of the shard.
                      type: string
                    sizeBytes:
                      description: Size of the database, in bytes.
                      format: int64
                      minimum: 0.0
                      nullable: true
                      type: integer
                    startTime:
                      description: Start of the backup.
                      format: date-time
                      nullable: true
                      type: string
                    stopLSN:
                      description: WAL position at which the backup ended.
                      nullable: true
                      type: string
                    tableGroup:
                      description: Name of the table group.
                      type: string
                    verified:
                      description: True once the checksum of every file is verified.
                      type: boolean
                  required:
                  - shard
                  - tableGroup
                  type: object
                maxItems: 1280
                type: array
                x-kubernetes-list-map-keys:
                - tableGroup
                - shard
                x-kubernetes-list-type: map
              startTime:
                description: Start of the first shard's backup.
                format: date-time
                nullable: true
                type: string
            type: object
        required:
        - spec
        title: MultigresBackup
        type: object
    served: true
    storage: true
    subresources:
      status: {}
