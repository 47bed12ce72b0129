title: Lifecycle
routes:
  GET lifecycle:
    summary: Lists buckets with lifecycle rules.
    query:
      after?: Cursor
    returns:
      buckets[]:
        name: string
        (include): LifecycleProgress
      day_waits_seconds: integer -- The size of an unconfirmed clock jump, or 0. The command omits it.
      next: Cursor | null
  GET lifecycle/preview:
    summary: Lists what a bucket's rules would do.
    query: PreviewQuery
    returns: Preview
    errors:
      404: The bucket does not exist or has no rules.
  POST lifecycle/preview:
    summary: Lists what draft rules would do, and stores nothing.
    description: The preview assumes the default minimum size for transitions, and does not check that their storage classes exist.
    query: PreviewQuery
    body:
      rules: string -- The XML of a PutBucketLifecycleConfiguration. Send it with every page.
    returns: Preview
  POST lifecycle/start:
    summary: Enables rules stored by an older release.
    body:
      bucket: string
    returns:
      bucket: string
  POST lifecycle/confirm-day:
    summary: Confirms the date after a clock jump.
    returns:
      time: time

types:
  LifecycleProgress:
    state: enum(acting, asleep, unreadable) -- Rules are `asleep` if a release that did not execute rules stored them, and `unreadable`
      until they are stored again.
    paused: boolean -- Whether the rules are paused with the suspension of the bucket's account.
    transitions_asleep: boolean -- Whether transitions have yet to be enabled.
    pass_job: integer | null
    pass_began, pass_ended: time | null -- Of the latest pass, or null if it has not been reached.
    rules: RuleProgress[] -- One for each enabled rule.
  RuleProgress:
    id: string
    removed, removed_bytes: integer -- Versions, delete markers and uploads removed since the rules were stored, including objects hidden
      by a new marker.
    moved, moved_bytes: integer -- Transitions to another class.
    locked, failed: integer -- Versions that the latest pass had to skip.
  PreviewQuery:
    name: string -- The bucket.
    days?: integer -- How far to look ahead, up to 36,500. The default is 1.
    after?: Cursor
  Preview:
    versions: PreviewEntry[]
    next: Cursor | null
  PreviewEntry:
    key, rule: string
    action: enum(expire, remove version, remove delete marker, abort upload, transition)
    when: time
    version_id?: string -- It is absent for an upload, like `bytes` and `locked`.
    bytes?: integer
    locked?: boolean
    storage_class?: string -- Only for a transition.
