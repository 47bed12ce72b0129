title: Buckets
routes:
  GET buckets:
    summary: Lists buckets by name, 1,000 per page.
    query:
      after?: Cursor
    returns:
      buckets: Bucket[]
      next: Cursor | null
  GET buckets/show:
    summary: Shows a bucket.
    query:
      name: string
      saving?: boolean -- Whether to count what compression saves.
    returns: BucketDetail
  POST buckets/class:
    summary: Sets a bucket's storage class.
    body:
      bucket, class: string
    returns:
      bucket, class: string
      erasure: Scheme -- For future writes.
      medium: Medium | null
  POST buckets/upgrade:
    summary: Converts buckets and their data to the default scheme.
    body:
      buckets?: string[] -- The default is all.
      dry_run?: boolean
    returns: Upgrade | UpgradeCounting
    errors:
      409: The upgrade is refused, and the message says why.
  POST buckets/etag:
    summary: Selects MD5 or opaque ETags. It requires format level 6.
    body: EtagSetting
    returns: EtagSetting
  GET buckets/compression:
    summary: Shows whether a bucket compresses new objects.
    query: Named
    returns: BucketCompression
  POST buckets/compression:
    summary: Sets whether a bucket compresses new objects. It requires format level 12.
    body:
      bucket: string
      compression: CompressionSetting
    returns: BucketCompression
  GET compression:
    summary: Shows the store's default for compression.
    returns: CompressionDefault
  POST compression:
    summary: Sets the store's default for compression. It requires format level 12.
    body:
      compression: enum(on, off)
    returns: CompressionDefault
  POST buckets/compat:
    summary: Changes MinIO's settings of a bucket. It requires format level 12.
    body:
      bucket: string
      (include): CompatChange
      adopt?: boolean -- The settings that the body omits become MinIO's where they can.
      dry_run?: boolean
    returns:
      bucket: string
      dry_run: boolean
      compat: Compat -- The result.
      changed: CompatChange
      effects: string[]
  POST compat:
    summary: Sets the store's mode.
    body: ExactMode
    returns: ExactMode
  POST apply/turn:
    summary: Takes or releases the lock of `cairn apply`.
    description: >-
      This advisory lock keeps runs of `cairn apply` from overlapping. It lives in the leader's memory and does not block other requests.
    body:
      holder: string -- Up to 127 printable characters.
      seconds: integer -- At most 600. With 0, the lock is released.
    returns:
      granted: boolean -- False if someone else holds it.
      holder: string
      seconds: integer -- The remaining time.

types:
  Bucket:
    name: string
    created: time
    erasure: Scheme
    medium: Medium | null -- Null if it uses all disks.
    own_medium: boolean -- False while it follows `STANDARD`.
    versioning: enum(unset, enabled, suspended)
    objects, bytes: integer
    owner: string | null -- The user who owns the account, `root`, or null if the user was deleted.
    owner_id: string -- The canonical id.
    object_lock: boolean
    public: boolean -- Whether `exposure` is anything but `private`. Object ACLs are not examined.
    exposure: enum(public, conditional, accounts, private) -- Who can read, list, write or delete some object, or grant that, with Deny
      statements taken into account. It is anyone, anyone whose request meets conditions, the users of every account, or none of these.
    acls_can_publish: boolean -- Whether object ACLs can make single objects public.
  BucketDetail:
    (include): Bucket
    default_retention: Retention | null
    default_event_hold: Period | null
    default_storage_class: enum(STANDARD, INTELLIGENT_TIERING) -- The class of objects that do not name one.
    etag: EtagKind
    compression: CompressionSetting
    compresses: boolean -- The effect of that setting and the store's default.
    saved_bytes?: integer | null -- With `saving`, what compression saves before parity. Null until the versions have been counted.
    ownership: enum(ObjectWriter, BucketOwnerPreferred, BucketOwnerEnforced)
    grants[]:
      grantee: string -- `owner`, `AllUsers`, `AuthenticatedUsers`, `LogDelivery` or a canonical id.
      permission: Permission
    policy: enum(none, private, public, unreadable) -- If it is unreadable, only root has access.
    public_access_block, account_public_access_block: PublicAccessBlock
    default_encryption:
      (about): It is effective from format level 10.
      algorithm: enum(none, AES256, aws:kms, aws:kms:dsse, unreadable)
      kms_key: string | null -- Null means the account's default.
      bucket_key, block_customer_keys: boolean
    encryption, lifecycle, cors, website: boolean -- Whether that configuration exists.
    compat: Compat
    tags[]:
      key, value: string
    lifecycle_rules: LifecycleProgress | null
    quotas: Quota[] -- All that apply, starting with its own.
    quota_user: string | null -- The user towards whose quota it counts.
    bucket_defaults: enum(classic, aws) | null -- For new buckets. Null in a cluster, where the `config` of each gateway has it.
    server_encrypts: boolean | null -- Whether the server applies SSE-S3 even if the algorithm is `none`. Null in a cluster, where it is
      an option of each gateway.
  Period:
    days, years: integer
  Retention:
    (about): One period is above 0, unless there is a default event hold.
    mode: enum(GOVERNANCE, COMPLIANCE)
    (include): Period
  PublicAccessBlock:
    block_public_acls, ignore_public_acls, block_public_policy, restrict_public_buckets: boolean
  EtagKind: enum(md5, opaque) -- For new uploads.
  EtagSetting:
    bucket: string
    etag: EtagKind
  CompressionSetting: enum(on, off, default) -- A bucket's own setting. With `default`, it follows the store's default.
  BucketCompression:
    bucket: string
    compression: CompressionSetting
    compresses: boolean -- The effect of that setting and the store's default.
    encrypts: boolean | null -- Whether new objects are encrypted by default, which keeps them from being compressed. Null if that depends
      on the options of a cluster's gateways.
  CompressionDefault:
    compression: enum(on, off) -- For buckets without a setting of their own.
    from_minio_variable: boolean -- Whether `MINIO_COMPRESSION_ENABLE` turned it on.
    encrypts: boolean | null -- Whether the server encrypts all new objects, which keeps them from being compressed. Null in a cluster.
  Compat:
    (about): MinIO's settings of a bucket. See docs/reference/minio-exact.md.
    acls: enum(obey, ignore)
    access: enum(aws, minio)
    slashes: enum(keep, trim)
    upload_expiry: string -- A duration, or `off`.
  CompatChange:
    acls?: enum(obey, ignore)
    access?: enum(aws, minio)
    slashes?: enum(keep, trim)
    upload_expiry?: string
  ExactMode:
    compat: enum(minio-exact)
  Upgrade:
    counting: false
    dry_run: boolean
    before_bytes, after_bytes: integer -- The totals include upgrades that are already running.
    room_bytes, eta_seconds, buckets_omitted: integer
    buckets[]:
      name: string
      from, to: Scheme
      before_bytes, after_bytes: integer
      job: integer | null
  UpgradeCounting:
    (about): A large store is still measuring and has done nothing. Repeat the request.
    counting: true
