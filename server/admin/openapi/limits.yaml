title: Quotas and rate limits
description: Changes require format level 5. In a request, null removes a limit, and a limit that is left out keeps its value.
routes:
  GET quotas:
    summary: Lists quotas.
    query:
      after?: Cursor
    returns:
      quotas: Quota[]
      next: Cursor | null
  GET quotas/bucket:
    summary: Shows a bucket's quotas.
    query: Named
    returns: QuotaReport
  GET quotas/account:
    summary: Shows an account's quotas.
    query: Named
    returns: QuotaReport
  GET quotas/user:
    summary: Shows a user's quotas.
    query: Named
    returns: QuotaReport
  POST quotas:
    summary: Sets a quota.
    body:
      (include): QuotaHolder
      max_bytes?, max_objects?, soft_bytes?, soft_objects?: integer | null
    returns: QuotaReport
  POST quotas/assign:
    summary: Counts a bucket towards a user's quota.
    body:
      bucket: string
      user: string | null -- Null unassigns the bucket.
    returns: QuotaReport
  POST quotas/remove:
    summary: Removes a quota.
    body: QuotaHolder
    returns: QuotaHolder
  GET rates:
    summary: Lists rate limits.
    query:
      after?: Cursor
    returns:
      rates: Rate[]
      next: Cursor | null
  POST rates:
    summary: Sets a rate limit.
    body:
      (include): RateHolder
      requests_per_second?, bytes_in_per_second?, bytes_out_per_second?: integer | null
    returns: Rate
  POST rates/remove:
    summary: Removes a rate limit.
    body: RateHolder
    returns: Rate
    errors:
      404: There is no such limit.

types:
  QuotaHolder:
    scope: enum(bucket, account, user)
    name: string
  Quota:
    (include): QuotaHolder
    state: enum(ok, soft, full)
    bytes, objects: integer -- The current usage.
    max_bytes, max_objects, soft_bytes, soft_objects: integer | null
  QuotaReport:
    (include): QuotaHolder
    quotas: Quota[] -- All that apply, starting with its own.
    quota_user?: string | null -- Only for a bucket.
    buckets?: string[] -- Only for an account or user. It has up to 1,000 names.
    bucket_count?: integer -- Only for an account or user.
    unassigned_bucket_count?: integer -- Only for a user. The account's buckets that count towards no user.
  RateHolder:
    scope: enum(account, key)
    name: string
  Rate:
    (include): RateHolder
    requests_per_second, bytes_in_per_second, bytes_out_per_second: integer | null -- Null means unlimited.
