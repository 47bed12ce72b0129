title: Roles, accounts and sessions
description: An account is created and deleted together with the user who owns it, and is named after that user.
routes:
  GET roles:
    summary: Lists roles.
    query:
      after?: Cursor
    returns:
      roles: ListedRole[]
      next?: Cursor
  GET roles/show:
    summary: Shows a role.
    query: Named
    returns: RoleDetail | DamagedRoleDetail
  POST roles:
    summary: Creates a role.
    body:
      name: string
      (include): RoleTrust
      account?, description?: string
      policy?, boundary?: string -- The name of a policy.
    returns: IamRole | Named
  POST roles/trust:
    summary: Changes who may assume a role, or for how long.
    body:
      name: string
      (include): RoleTrust
      if_revision?: Revision
    returns: IamRole | Named
    errors:
      412: The trust policy has another revision than `if_revision`.
  POST roles/delete:
    summary: Deletes a role.
    body: Named
    returns: Named | ListedRole
  GET accounts:
    summary: Lists accounts.
    query:
      after?: Cursor
    returns:
      accounts: Account[]
      next?: Cursor
  GET accounts/show:
    summary: Shows an account.
    query: Named
    returns: AccountDetail
  POST accounts/state:
    summary: Suspends or resumes an account.
    body:
      name: string
      suspended: boolean
      pause_lifecycle?: boolean -- Whether the lifecycle rules of its buckets are paused until it is resumed. Without this field, an
        existing pause stays. `true` needs format level 12.
    returns:
      name, account: string
      suspended, lifecycle_paused: boolean
  GET accounts/limits:
    summary: Shows an account's limits.
    query: Named
    returns: AccountLimits
  POST accounts/limits:
    summary: Sets one or more of an account's limits.
    body:
      name: string
      buckets?, delete_markers?, empty_versions?, uploads?, parts?, readers?, configurations?, destinations?: integer | null
    returns: AccountLimits
  GET sessions/revoked:
    summary: Lists session revocations.
    returns:
      revocations: Revocation[]
  POST sessions/revoke:
    summary: Revokes temporary credentials.
    body:
      of: RevocationScope
      name?: string -- It is required unless `of` is `all`.
    returns: Revocation

types:
  ListedRole: IamRole | Damaged
  IamRole:
    name, account, arn, role_id, description: string
    state: enum(ok, refused)
    created: time | null
    max_session_seconds: integer
    (include): PolicyHolder
  RoleBelongings:
    trust?: PolicyDocument
    revision: Revision
    last_used: time | null
  RoleDetail:
    (include): IamRole, RoleBelongings
  DamagedRoleDetail:
    (include): Damaged, RoleBelongings
  RoleTrust:
    trust?: string -- The trust policy.
    trust_user?: string -- Instead of `trust`, the one user who may assume the role.
    max_session?: Duration -- From `1h` to `12h`.
  Account:
    name, account, canonical_id, display_name, email: string
    suspended, lifecycle_paused: boolean
  AccountDetail:
    (include): Account
    users, groups, policies, roles, providers, buckets: integer
  AccountLimits:
    name: string
    limits:
      buckets, delete_markers, empty_versions, uploads, parts, readers, configurations, destinations: AccountLimit
  AccountLimit:
    used: integer | null -- Null if it is not counted.
    limit: integer | null -- Null for no limit.
  RevocationScope: enum(all, user, role, provider, subject, key)
  Revocation:
    of: RevocationScope
    name: string
    revoked: time | null
