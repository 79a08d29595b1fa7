apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: multishards.multigres.com
spec:
  group: multigres.com
  names:
    categories:
    - multigres
    kind: MultiShard
    plural: multishards
    shortNames:
    - mgs
    singular: multishard
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.cluster
      name: Cluster
      type: string
    - jsonPath: .spec.database
      name: Database
      type: string
    - jsonPath: .spec.tableGroup
      name: Group
      type: string
    - jsonPath: .spec.shard
      name: Shard
      type: string
    - jsonPath: .status.readyInstances
      name: Ready
      type: integer
    - jsonPath: .status.desiredInstances
      name: Desired
      type: integer
    - jsonPath: .status.servingWrites
      name: Writes
      type: string
    - jsonPath: .status.primary
      name: Primary
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: The pools of PostgreSQL instances that hold one key range of a table group.
        properties:
          spec:
            description: Desired state of the object.
            properties:
              acceptCollationChange:
                description: Lets instances start with an image that sorts text in another order, and rebuild the indexes.
                nullable: true
                type: boolean
              backup:
                description: Backups of this shard. Only the leading shard of a database uses the schedules.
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
              cluster:
                description: The cluster that this belongs to.
                maxLength: 63
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: cluster cannot be changed
                  rule: self == oldSelf
              connection:
                description: "The server to which the connection Secrets lead, unless a role names another. Default: `Gateway`."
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
                description: "The `dataVersion` of the database. Default: 1."
                format: int32
                maximum: 999999.0
                minimum: 2.0
                nullable: true
                type: integer
              database:
                description: Name of the database.
                maxLength: 63
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: database cannot be changed
                  rule: self == oldSelf
              databaseRecord:
                description: |-
                  The Database record of the topology, the connection Secrets and the roles. Every unit has one. Of the
                  shards of a database in one topology root, only one has it.
                nullable: true
                properties:
                  awaitsDirect:
                    description: True while an upgrade restarts the instances for direct clients. The connection Secrets still lead to the gateway.
                    type: boolean
                  cells:
                    description: The cells of the database.
                    items:
                      type: string
                    maxItems: 50
                    type: array
                  host:
                    description: DNS name of the gateway in the connection Secret.
                    maxLength: 253
                    minLength: 1
                    type: string
                  lead:
                    description: |-
                      The shard that leads the database: it runs the schedules, and generates the passwords of the roles. Absent for
                      that shard itself.
                    nullable: true
                    properties:
                      dataVersion:
                        description: "The `dataVersion` of the database. Default: 1."
                        format: int32
                        maximum: 999999.0
                        minimum: 2.0
                        nullable: true
                        type: integer
                      database:
                        description: Name of the database.
                        maxLength: 63
                        minLength: 1
                        type: string
                      shard:
                        description: Key range of the shard, for example `0-inf` or `80-inf`.
                        maxLength: 16
                        minLength: 1
                        type: string
                      tableGroup:
                        description: Name of the table group.
                        maxLength: 25
                        minLength: 1
                        type: string
                    required:
                    - database
                    - shard
                    - tableGroup
                    type: object
                  ownersActAs:
                    description: "The role that owners' sessions use. Default: `Group`."
                    enum:
                    - Themselves
                    - Group
                    nullable: true
                    type: string
                  port:
                    description: Port of the gateway in the connection Secret.
                    format: int32
                    maximum: 65535.0
                    minimum: 1.0
                    type: integer
                  readsPort:
                    description: Port of the gateway for reads from standbys, in the connection Secrets. Absent if it has none.
                    format: int32
                    maximum: 65535.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  roles:
                    description: Roles for applications.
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
                  shards:
                    description: |-
                      All shards of the database, for the ConfigMap with the shard map. Set only for the leading shard of a database
                      that has other shards than the one of the table group `default`.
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
                  tls:
                    description: True if the gateway requires TLS. The connection Secrets then have the `sslmode` `require`.
                    type: boolean
                  withoutGateway:
                    description: True if no gateway runs. The connection Secrets then name none.
                    type: boolean
                required:
                - host
                - port
                type: object
              directAccess:
                description: If present, clients may connect to PostgreSQL itself.
                nullable: true
                properties:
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
              drillAt:
                description: Requests one restore test at this time.
                format: date-time
                nullable: true
                type: string
              durabilityPolicy:
                description: Number of copies that a commit waits for. Multigres reads it when the shard is bootstrapped.
                enum:
                - AT_LEAST_2
                - MULTI_CELL_AT_LEAST_2
                - AT_LEAST_1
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
              forceRolloutAt:
                description: |-
                  For one hour from this time, allows a rollout although no primary is known. It begins after five minutes
                  without a primary, and replaces one pod at a time, only while every instance is ready. It also ends a wait with `AwaitingRoom`.
                format: date-time
                nullable: true
                type: string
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
              globalTopology:
                description: The global topology.
                properties:
                  address:
                    description: "`host:port` of each etcd endpoint, separated by commas."
                    maxLength: 2048
                    minLength: 1
                    type: string
                  rootPath:
                    description: The key prefix of the topology.
                    maxLength: 255
                    minLength: 1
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
              parameters:
                additionalProperties:
                  type: string
                description: Parameters of PostgreSQL, by name. Multigres sets the others.
                maxProperties: 512
                type: object
              password:
                description: The password of the superuser `postgres`.
                properties:
                  generated:
                    description: Makes the operator create the Secret once, with a random password.
                    type: boolean
                  secretKeyRef:
                    description: The Secret and its key.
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
                - secretKeyRef
                type: object
              paused:
                description: While true, the operator writes nothing.
                type: boolean
              persistentVolumeClaimRetentionPolicy:
                description: Retention of data and backup volumes.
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
              pools:
                description: The pools of instances.
                items:
                  description: A pool of instances with all values resolved.
                  properties:
                    cell:
                      description: The cell that the pool runs in.
                      maxLength: 63
                      minLength: 1
                      type: string
                    dataVolumeClaimTemplate:
                      description: The data volume of each instance.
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
                      properties:
                        image:
                          description: Image of the container.
                          maxLength: 512
                          minLength: 1
                          type: string
                        resources:
                          description: CPU and memory of the container.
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
                      required:
                      - image
                      type: object
                    name:
                      description: Name of the pool, unique in the shard.
                      maxLength: 63
                      minLength: 1
                      type: string
                    pgctldImage:
                      description: Image whose pgctld and pgBackRest run in the PostgreSQL image. Absent if that one has its own.
                      maxLength: 512
                      minLength: 1
                      nullable: true
                      type: string
                    placement:
                      description: Scheduling constraints of the instances.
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
                      properties:
                        image:
                          description: Image of the container.
                          maxLength: 512
                          minLength: 1
                          type: string
                        resources:
                          description: CPU and memory of the container.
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
                      required:
                      - image
                      type: object
                    primaryPreferred:
                      description: Prefers this pool for the primary, unless `primaryPreference` names others.
                      type: boolean
                    replicas:
                      description: Number of instances.
                      format: int32
                      maximum: 100.0
                      minimum: 0.0
                      type: integer
                    serviceAccountName:
                      description: Service account of the pods.
                      maxLength: 253
                      minLength: 1
                      nullable: true
                      type: string
                    slotFailover:
                      description: Keeps copies of the logical replication slots with the option `failover`. Set it in all pools that vote, or in none.
                      type: boolean
                    type:
                      description: |-
                        `replica`: its instances can become the primary. `readOnly`: they are read replicas, for which commits do not
                        wait.
                      enum:
                      - replica
                      - readOnly
                      type: string
                  required:
                  - cell
                  - dataVolumeClaimTemplate
                  - multiPooler
                  - name
                  - postgres
                  - replicas
                  - type
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              postgresExporter:
                description: The Prometheus exporter in each instance, if it is enabled.
                nullable: true
                properties:
                  image:
                    description: Image of the container.
                    maxLength: 512
                    minLength: 1
                    type: string
                  resources:
                    description: CPU and memory of the container.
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
                required:
                - image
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
                description: "The Service that leads to the primary. It also exists if the shard or a role has `connection: Direct`."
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
              replaceLostInstances:
                description: |-
                  Replaces an instance's volume if `pg_rewind` cannot repair it, and the local volumes of deleted or
                  out-of-service nodes. A lost backup PVC is kept.
                type: boolean
              restoreFrom:
                description: The backup from which the shard is restored. Ignored once the shard has data.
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
              shard:
                description: Key range of the shard, for example `0-inf` or `80-inf`.
                maxLength: 16
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: shard cannot be changed
                  rule: self == oldSelf
              standing:
                description: "`Next`: the shard gets its data, but no clients. `Former`: it is replaced, and runs no pod. Absent while it serves."
                enum:
                - Next
                - Former
                nullable: true
                type: string
              switchover:
                description: A requested switchover.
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
              tableGroup:
                description: Name of the table group.
                maxLength: 25
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: tableGroup cannot be changed
                  rule: self == oldSelf
              unit:
                description: |-
                  True if the shard has a topology root, gateways and orchestrators of its own. Its poolers then run as the shard
                  `0-inf` of the table group `default`, the only one that Multigres v0.1.0 serves.
                type: boolean
            required:
            - backup
            - cluster
            - database
            - globalTopology
            - password
            - shard
            - tableGroup
            type: object
          status:
            default:
              observedGeneration: -1
            description: Observed state of the object.
            nullable: true
            properties:
              backup:
                description: Backups of this shard.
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
              backupClaim:
                description: The PVC that has replaced a lost backup volume.
                nullable: true
                type: string
              bucketCredentials:
                description: The Secret with the credentials of the bucket with the backups.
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
              closed:
                description: True while clients are kept out of a new shard, until it has a backup from after its first election.
                nullable: true
                type: boolean
              collations:
                additionalProperties:
                  type: string
                description: "The version of each collation that the primary uses: `libc`, and `icu:LOCALE`. A pod with another one does not start."
                type: object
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
              configuration:
                description: Digest of the parameters and the rules for logins that all instances were last seen with.
                nullable: true
                type: string
              copies:
                additionalProperties:
                  description: Progress of a backup, of a restore, or of the first copy of an instance.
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
                description: "The pods that copy a backup to their volume, by name: new instances, and that of a restore."
                type: object
              damage:
                description: The files of the repository that no longer have their checksums.
                nullable: true
                properties:
                  afterBackup:
                    description: The operator takes a backup that is later than this one.
                    type: string
                  files:
                    description: Segments of WAL, and files of backups as `LABEL/PATH`. If there are 1000, no older WAL counts as sound.
                    items:
                      type: string
                    maxItems: 1000
                    type: array
                required:
                - afterBackup
                - files
                type: object
              desiredInstances:
                description: Number of instances that the spec asks for.
                format: int32
                minimum: 0.0
                type: integer
              fence:
                description: The schema with which an upgrade may have made the database read-only. The operator drops it if the shard serves again.
                nullable: true
                type: string
              firstStandbys:
                description: Progress from a single instance to several.
                nullable: true
                properties:
                  pool:
                    description: The pool of the single instance.
                    type: string
                  step:
                    description: |-
                      `Restarting`: that instance gets its new pod. `Copying`: the others copy its data. `Enlisting`: they become voters, and
                      there is no way back. `Done`: the shard can fail over.
                    enum:
                    - Restarting
                    - Copying
                    - Enlisting
                    - Done
                    type: string
                required:
                - pool
                - step
                type: object
              followingSlots:
                description: The logical slots of which each instance that can become the primary has a copy. See `slotFailover`.
                items:
                  type: string
                maxItems: 100
                type: array
              grownVolumes:
                additionalProperties:
                  x-kubernetes-int-or-string: true
                description: The sizes that data volumes have reached by `growUpTo`, by the name of their pool. New volumes get them too.
                type: object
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
                  `True` permanently once the shard has been initialized with data, and `False` only if it is certain that it
                  has not. While it is `False`, immutable fields can be corrected.
                enum:
                - "True"
                - "False"
                - Unknown
                type: string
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
              knownData:
                additionalProperties:
                  description: The data that an instance was last seen with.
                  properties:
                    claimUid:
                      description: The uid of its PVC.
                      type: string
                    replayedBytes:
                      description: The bytes of WAL that it has replayed as a standby. Absent while it serves.
                      format: int64
                      nullable: true
                      type: integer
                  required:
                  - claimUid
                  type: object
                description: The data of each voter, by the name of its pod. An instance whose data is older than this votes like a new copy.
                type: object
              logicalSlots:
                description: The logical replication slots of the primary, at most 100. A new primary has only the `followingSlots`.
                items:
                  type: string
                maxItems: 100
                type: array
              observedGeneration:
                description: Generation of the spec that this status describes, or -1 before the first reconciliation.
                format: int64
                nullable: true
                type: integer
              passwordVersion:
                description: Version of the password Secret for which pods are replaced. Absent until a changed password needs new pods.
                nullable: true
                type: string
              pools:
                additionalProperties:
                  description: A pool of instances.
                  properties:
                    desiredInstances:
                      description: Number of instances that the spec asks for.
                      format: int32
                      minimum: 0.0
                      type: integer
                    readyInstances:
                      description: Number of instances whose PostgreSQL accepts connections.
                      format: int32
                      minimum: 0.0
                      type: integer
                  type: object
                description: Each pool, by name.
                type: object
              primary:
                description: The pod of the primary, if it is known.
                nullable: true
                type: string
              primaryCell:
                description: The cell of the primary, if it is known.
                nullable: true
                type: string
              readyInstances:
                description: Number of instances whose PostgreSQL accepts connections.
                format: int32
                minimum: 0.0
                type: integer
              rehearsals:
                description: The entries of `spec.pods.rehearsals` that have begun.
                items:
                  description: The state of a rehearsal.
                  properties:
                    message:
                      description: Its progress, the reason for its failure, or the digest of the image that has passed.
                      type: string
                    of:
                      description: The entry of `spec.pods.rehearsals`.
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
                    passed:
                      description: "`True` is final. `False` if it has failed, or cannot go on without a person. `Unknown` while it waits or runs."
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                  required:
                  - message
                  - of
                  - passed
                  type: object
                maxItems: 20
                type: array
              repository:
                description: The location of these backups. While the repository moves, it is the former one, until the new one has a backup.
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
              roles:
                description: Roles for applications and for the PostgreSQL exporter that can log in.
                items:
                  type: string
                maxItems: 1101
                type: array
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
              servingMark:
                description: The place in a bucket that names this data version as the one that serves. Empty once it was replaced.
                nullable: true
                type: string
              servingWrites:
                description: "`True` only if the shard has a primary that serves writes."
                enum:
                - "True"
                - "False"
                - Unknown
                type: string
              switchover:
                description: The state of `spec.switchover`.
                nullable: true
                properties:
                  at:
                    description: The time in the request.
                    format: date-time
                    type: string
                  ended:
                    description: True if the operator no longer works on it.
                    type: boolean
                  message:
                    description: Its result, or the reason why it waits.
                    type: string
                required:
                - at
                - message
                type: object
              volumes:
                additionalProperties:
                  description: The use of an instance's data volume. It is updated when it has changed by five percent.
                  properties:
                    heldBy:
                      description: "What retains WAL, if that fills at least 5% of the volume: `the archive`, or `slot NAME`."
                      nullable: true
                      type: string
                    sizeBytes:
                      description: Size of its file system.
                      format: int64
                      type: integer
                    usedPercent:
                      description: Percentage of its file system that is used.
                      format: int64
                      type: integer
                  required:
                  - sizeBytes
                  - usedPercent
                  type: object
                description: The data volume of each instance, by the name of its pod.
                type: object
            type: object
        required:
        - spec
        title: MultiShard
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec.durabilityPolicy
          message: "durabilityPolicy cannot be changed: it is read at bootstrap only"
          rule: "!has(self.spec.durabilityPolicy) || !has(oldSelf.spec.durabilityPolicy) || self.spec.durabilityPolicy == oldSelf.spec.durabilityPolicy || oldSelf.spec.durabilityPolicy == 'AT_LEAST_1' && self.spec.durabilityPolicy == 'AT_LEAST_2' || self.spec.durabilityPolicy == 'AT_LEAST_1' && has(oldSelf.status) && (has(oldSelf.status.firstStandbys) ? oldSelf.status.firstStandbys.step in ['Restarting', 'Copying'] : has(oldSelf.status.desiredInstances) && oldSelf.status.desiredInstances == 1) || has(oldSelf.status) && has(oldSelf.status.initialized) && oldSelf.status.initialized == 'False'"
    served: true
    storage: true
    subresources:
      status: {}
