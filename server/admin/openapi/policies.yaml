title: Policies and groups
routes:
  GET policies:
    summary: Lists policies.
    query:
      after?: Cursor
    returns:
      policies: Policy[]
      next?: Cursor
  GET policies/show:
    summary: Shows a policy.
    query:
      name: string
      key?: string -- The owner of an inline policy, as `user/NAME`, `group/NAME` or `role/NAME`.
    returns:
      name: string
      policy: PolicyDocument
      as_written?: PolicyDocument -- What was sent, if it was adapted to keep MinIO's meaning.
      revision: Revision
  POST policies:
    summary: Stores a managed policy or, with a user, group or role, an inline one.
    body:
      (include): PolicyBinding
      policy: string -- The document.
      minio_forms?: boolean -- Accept forms that only MinIO allows.
      minio_meaning?: boolean -- The policy was written for MinIO, and is adapted to keep its meaning.
      if_revision?: Revision
    returns:
      (include): PolicyBinding
      warnings?: string[] -- Such as a Deny that can never match.
    errors:
      412: The policy has another revision than `if_revision`.
  POST policies/delete:
    summary: Deletes a managed or inline policy.
    body:
      (include): PolicyBinding
      exact_case?: boolean -- For a managed policy, answer 404 if the stored name differs in case.
    returns: PolicyBinding
    errors:
      409: The policy is built in or attached.
  POST policies/attach:
    summary: Attaches a policy to a user, group or role.
    body: PolicyBinding
    returns: PolicyBinding
  POST policies/detach:
    summary: Detaches a policy from a user, group or role.
    body: PolicyBinding
    returns: PolicyBinding
  POST policies/bound:
    summary: Sets the permissions boundary of a user or role.
    body: BoundaryBinding
    returns: BoundaryBinding
  POST policies/unbound:
    summary: Removes a permissions boundary.
    body: BoundaryBinding
    returns: BoundaryBinding
  POST policies/simulate:
    summary: Evaluates a request.
    body:
      user: string -- A user, `role/NAME` or `key/KEY`.
      action: string
      resource: string -- An ARN.
      context?: map<string | string[]> -- The values of condition keys.
    returns: Simulation
  GET groups:
    summary: Lists groups.
    query:
      after?: Cursor
    returns:
      groups: Group[]
      next?: Cursor
  POST groups:
    summary: Creates a group.
    body: Named
    returns: Named
  POST groups/member:
    summary: Adds or removes a member.
    body:
      group, user: string
      member: boolean
    returns: Group | Gone
  POST groups/state:
    summary: Enables or disables a group.
    body:
      name: string
      enabled: boolean
    returns: Named
  POST groups/delete:
    summary: Deletes a group.
    body:
      name: string
      exact_case?: boolean -- Answer 404 if the stored name differs in case.
    returns: Named
    errors:
      409: The group has members.
  GET access/bucket:
    summary: Reports who can access a bucket.
    description: Each page examines up to 2,000 records or runs for half a second, so a page may be empty and still have `next`.
    query:
      name: string
      after?: Cursor
    returns:
      access: Access[]
      acls_can_publish: boolean -- Whether object ACLs can make single objects public.
      next?: Cursor
  GET access/unused:
    summary: Reports unused keys and roles.
    description: Its pages are like those of `access/bucket`.
    query:
      since?: Duration -- The default is `90d`.
      after?: Cursor
    returns:
      unused: Unused[]
      unused_seconds: integer
      noted_since: time | null -- When the recording of use began.
      noted_long_enough: boolean -- If it is false, the list is empty because use has not been recorded for long enough.
      next?: Cursor
  GET access/broad:
    summary: Reports policies with broad permissions.
    description: Its pages are like those of `access/bucket`.
    query:
      after?: Cursor
    returns:
      broad: BroadFinding[]
      next?: Cursor

types:
  PolicyDocument: map<any> -- A policy in the language of AWS IAM.
  Revision: string -- See docs/reference/s3.md.
  Policy:
    name: string
    built_in: boolean
    attached: integer -- The number of users and groups that have it.
    created: time | null
    state: enum(ok, damaged)
  PolicyBinding:
    name: string -- The policy.
    user?, group?, role?: string -- At most one of the three.
  BoundaryBinding:
    name: string -- The policy.
    user?, role?: string -- One of the two.
  Group:
    name: string
    state: enum(ok, damaged)
    enabled: boolean
    members: string[]
    created: time | null
    (include): PolicyHolder
  Simulation:
    allowed: boolean
    action, resource: string
    why?: string -- The reason, unless it is an Allow in one of `policies`.
    policies: PolicyVerdict[]
  PolicyVerdict:
    policy: string
    of: enum(user, group, role, boundary, key, bucket)
    name: string -- Of the holder.
    says: enum(nothing, allow, deny)
    limit?: true -- It marks a boundary or the policy of an access key.
    inline?: true
    statement?: integer
    sid?: string
  Access:
    kind: enum(everybody, every account, root, account, user, role, mapping)
    name: string
    may: enum(read, list, write, delete, policy)[]
    on: string -- What the permissions apply to.
    conditional: boolean -- Whether conditions restrict them.
    by: enum(root, policy, bucket policy, ACL, ownership)
    policy, sid: string
    statement: integer -- The granting statement, numbered from 1, or 0 if there is none.
  Unused:
    kind: enum(key, role)
    name: string
    user: string | null
    state: enum(enabled, disabled, expired)
    created, last_used: time | null
  BroadFinding:
    kind: enum(user, group, policy, role, mapping, bucket, target, remote, transform)
    name: string
    policy: string -- The name of an inline policy. Otherwise it is empty.
    statement: integer
    sid, finding: string
    conditional: boolean
    action?: string -- It is absent for buckets, and for the warnings that docs/reference/tenants.md describes.
    attached?: integer -- Only for a managed policy.
