title: KMS
routes:
  GET kms:
    summary: Shows the state of keys and key services.
    returns: KmsStatus
  POST kms/cluster-key/rotate:
    summary: Rotates the cluster key.
    returns:
      generation: integer
      in_force_in_ms: integer -- How long the command then waits.
  GET kms/keys:
    summary: Lists KMS keys.
    query:
      after?: Cursor
    returns:
      keys: KmsKey[]
      next?: Cursor
  GET kms/keys/show:
    summary: Shows a KMS key.
    query:
      name: string -- An id, ARN or alias.
    returns: KmsKeyDetail
  GET kms/keys/locked:
    summary: Counts the locked versions that need a key, for one page of versions.
    query:
      name: string -- An id, ARN or alias.
      after?: Cursor
    returns:
      locked_versions: integer
      next: Cursor | null
  POST kms/keys:
    summary: Creates a KMS key.
    body:
      alias?, description?, policy?, account?, region?: string
      service?, remote_key?: string -- Both, for a key in a key service.
    returns: KmsKeyDetail
  POST kms/keys/change:
    summary: Changes a KMS key.
    body:
      key: string
      action: enum(enable, disable, schedule-delete, cancel-delete, rotate, rotate-every, rotate-never, policy)
      days?: integer -- For `schedule-delete` and `rotate-every`.
      policy?: string -- For `policy`.
      if_revision?: Revision -- For `policy`.
    returns:
      (include): KmsKeyDetail
      default_of_buckets?: string[] | null -- After `disable` and `schedule-delete`. Null if the buckets could not be read.
    errors:
      412: The policy has another revision than `if_revision`.
  POST kms/aliases:
    summary: Sets an alias.
    body:
      alias, key: string
      account?: string
    returns: KmsKeyDetail
  POST kms/aliases/remove:
    summary: Removes an alias.
    body:
      alias: string
      account?: string
    returns:
      alias: string
  POST kms/services:
    summary: Adds a key service.
    body:
      name: string
      kind: KeyServiceKind
      settings: Settings
      replace?: boolean
    returns: KeyService
  POST kms/services/test:
    summary: Tests a key service.
    body: Named
    returns:
      name: string
      error: string | null
      keys[]:
        remote_key: string
        error: string | null
  POST kms/services/remove:
    summary: Removes a key service.
    body: Named
    returns: KeyService

types:
  KmsStatus:
    cluster_key:
      generation: integer
    keys:
      enabled, disabled, pending_deletion: integer
    services[]:
      (include): KeyService
      keys: integer
      failing_since: time | null
      error: string | null
  KeyServiceKind: enum(vault, aws)
  KeyService:
    name: string
    kind: KeyServiceKind
    settings: ShownSettings
  KmsKey:
    id, arn, account, description: string
    aliases: string[]
    state: enum(enabled, disabled, pending-deletion)
    created: time
    service, remote_key: string | null
    versions: integer
    rotate_days: integer | null
    next_rotation, deletion: time | null
    tags?: map<string>
  KmsKeyDetail:
    (include): KmsKey
    policy: string
