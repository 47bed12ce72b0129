title: Users and access keys
description: >-
  The two `limited` routes exist so that an older release refuses the request instead of silently ignoring a restriction. A new secret
  key cannot be retrieved again.
routes:
  GET users:
    summary: Lists users.
    query:
      after?: Cursor
    returns:
      users: ListedUser[]
      next?: Cursor
  GET users/show:
    summary: Shows a user.
    query: Named
    returns: UserDetail | DamagedUserDetail
  POST users:
    summary: Creates a user with an access key.
    body: UserRequest
    returns: NewUser | KeyPair
  POST users/limited:
    summary: Creates a user with a permissions boundary, or with a restricted key.
    body:
      (include): UserRequest, KeyDetails
      boundary?: string -- The name of a policy.
    returns: NewUser | KeyPair
  POST users/state:
    summary: Enables or disables a user.
    body:
      name: string
      enabled: boolean
    returns: User | Gone
  POST users/delete:
    summary: Deletes a user.
    body:
      name: string
      force?: boolean -- Leave the user's buckets for root to manage.
      exact_case?: boolean -- Answer 404 if the stored name differs in case.
    returns: Named
    errors:
      409: The user's account has buckets or other identities.
  GET keys:
    summary: Lists access keys.
    query:
      name?: string -- A user. Only then do the keys have `last_used`.
      after?: Cursor
    returns:
      keys: AccessKey[]
      next?: Cursor
  GET keys/show:
    summary: Shows an access key.
    query: Named
    returns:
      (include): AccessKey
      policy?: PolicyDocument | null
      as_written?: PolicyDocument -- What was sent, if it was adapted to keep MinIO's meaning.
  POST keys:
    summary: Creates an access key.
    body: KeyRequest
    returns: NewKey
  POST keys/limited:
    summary: Creates an access key with a policy, a name or an expiry date.
    body:
      (include): KeyRequest, KeyDetails
    returns: NewKey
  POST keys/change:
    summary: Changes an access key.
    body:
      (include): KeyChoice, KeyDetails
      secret_key?: string
      expires?: Duration
      enabled?: boolean
    returns: KeyName
  POST keys/state:
    summary: Enables or disables an access key.
    body:
      (include): KeyChoice
      enabled: boolean
    returns: KeyName
  POST keys/delete:
    summary: Deletes an access key.
    body: KeyChoice
    returns: KeyName
  POST migration-users:
    summary: Plans or performs an import of MinIO's users.
    description: Repeat the request with `next` as `start` until it is null. See docs/reference/from-minio.md.
    body:
      archive: base64 -- The ZIP file. It never appears in a log.
      dry_run: boolean
      account?, root_user?: string
      start?: integer
    returns:
      items: ImportItem[]
      next: integer | null

types:
  PolicyHolder:
    policies, inline_policies: string[]
    boundary?: string -- The permissions boundary, if there is one.
  Damaged:
    (about): Its record cannot be read.
    name: string
    state: enum(damaged)
  ListedUser: User | Damaged
  User:
    name, arn, user_id: string
    created: time | null
    state: enum(enabled, disabled, refused) -- A user is `refused` if one of their policies or groups is unreadable.
    account, canonical_id, display_name, email: string -- Of the user's account.
    owns_account: boolean
    federated?:
      (about): Only if the user holds the keys of somebody from an identity provider.
      provider, name, subject: string
    groups: string[]
    access_keys: integer
    (include): PolicyHolder
  UserBelongings:
    keys: AccessKey[]
    quotas: Quota[]
    rates: Rate[]
  UserDetail:
    (include): User, UserBelongings
  DamagedUserDetail:
    (include): Damaged, UserBelongings
  UserRequest:
    name: string
    account?: string -- `root`, or the user whose account to join. Without it, the user gets a new account.
    display_name?, email?: string -- Of a new account.
    policy?: string -- The name of a policy to attach.
    access_key?, secret_key?: string -- Both or neither.
    expires?: Duration
  NewUser:
    (include): User, KeyPair

  AccessKey:
    access_key, user, name, description: string
    state: enum(enabled, disabled, expired)
    created: time
    expires: time | null -- Null for never.
    has_policy: boolean
    last_used?: time | null -- Null for never.
  KeyRequest:
    user: string
    access_key?, secret_key?: string -- Both or neither.
    expires?: Duration
    replace?: boolean -- The user's existing key gets the new secret. It keeps its state, and whatever the request does not name.
    may_exist?: boolean -- Succeed without a change if the user has this very key, enabled and with the same secret and details.
    exact_case?: boolean -- Answer 404 if the stored name differs in case.
  KeyDetails:
    key_policy?: string | null -- A policy document as a string. Null removes it.
    minio_meaning?: boolean -- The policy was written for MinIO, and is adapted to keep its meaning.
    key_name?, description?: string
    expires_at?: time | null -- Null removes the expiry.
  KeyChoice:
    access_key: string
    user?: string -- The key must belong to this user.
  KeyName:
    access_key, user: string
  KeyPair:
    access_key, secret_key: string
    expires: time | null -- Null for never.
  NewKey:
    user: string
    (include): KeyPair
  ImportItem:
    kind: enum(policy, group, user, key, mapping)
    name: string
    action: enum(create, exists, skip, ignore)
    details: string[]
