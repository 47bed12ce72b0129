title: Change feed, targets and transforms
routes:
  GET journal:
    summary: Lists the readers of journals.
    query:
      bucket?: string
    returns:
      (include): JournalLimits
      readers: Reader[]
  POST journal/limits:
    summary: Sets how much journals retain.
    body:
      keep_bytes?, keep_seconds?: integer
    returns: JournalLimits
  GET changes:
    summary: Reads a page of changes, like the change feed on the S3 port.
    query:
      bucket: string
      name: string -- The reader.
    returns:
      cursor: integer
      more: boolean
      changes: Change[]
    errors:
      410: The requested changes are no longer retained.
  POST changes:
    summary: Opens a reader.
    body:
      bucket, reader: string
      since?: string -- A sequence number, a time or `oldest`.
    returns: ReaderPosition
    errors:
      410: The requested changes are no longer retained.
  POST changes/ack:
    summary: Acknowledges changes.
    body: ReaderPosition
    returns: ReaderPosition
  POST changes/remove:
    summary: Removes a reader.
    body:
      bucket, reader: string
    returns: ReaderPosition
  GET targets:
    summary: Lists event targets.
    returns:
      targets: ListedTarget[]
  POST targets:
    summary: Adds a target.
    body:
      name: string
      kind: TargetKind
      settings: Settings
      accounts?: Accounts
      replace?: boolean
    returns: Target
    errors:
      409: The name is taken, or the format level is below 7.
  POST targets/test:
    summary: Requests a test message. The test is finished when the list's `tests_made` reaches `tests_asked`.
    body: Named
    returns: Target
  POST targets/skip:
    summary: Skips a bucket's blocked event.
    body:
      name, bucket: string
    returns:
      bucket, key: string
      sequence: integer
      test_message: boolean
    errors:
      409: The bucket has no pending events for this target.
  POST targets/remove:
    summary: Removes a target.
    body:
      name: string
      force?: boolean
    returns: Target
    errors:
      409: A bucket still uses the target.
  GET transforms:
    summary: Lists transforms.
    returns:
      transforms: Transform[]
  POST transforms:
    summary: Adds a transform.
    body:
      name: string
      settings: Settings
      accounts?: Accounts
      replace?: boolean
      timeout_seconds?, parallel?, max_object_bytes?, max_answer_bytes?: integer
    returns: Transform
    errors:
      409: The name is taken, or the format level is below 8.
  POST transforms/bind:
    summary: Binds a path to a transform.
    body:
      name, bucket, prefix: string
      replace?: boolean
    returns: Transform
    errors:
      409: The path is taken, or the bucket's account may not use the transform.
  POST transforms/unbind:
    summary: Unbinds a path.
    body:
      name, bucket, prefix: string
    returns: Transform
  POST transforms/remove:
    summary: Removes a transform.
    body: Named
    returns: Transform
    errors:
      409: A path is still bound to it.

types:
  JournalLimits:
    keep_bytes, keep_seconds: integer
  Reader:
    bucket, name: string
    kind: enum(feed, watch, target, replica)
    owner: string | null -- A canonical id.
    closed: boolean -- Whether it follows earlier rules, or its bucket was deleted.
    cursor, waiting, dropped, journal_bytes: integer
    oldest, seen: time | null
  ReaderPosition:
    bucket, reader: string
    cursor: integer
  Change:
    (about): docs/reference/events.md explains the fields. Those that do not apply are absent.
    sequence: integer
    time: time
    what: enum(put, post, copy, complete, delete, marker, tag, untag, acl, retention, hold, class, part, part-copy, abort, rebuilt,
      encryption, restore-post, restored, restore-expired)
    cause: enum(client, rule, job, salvage, replica, migration)
    key?, version_id?, etag?, storage_class?, upload_id?, principal?, address?, request_id?: string
    delete_marker?: true
    size?, part_number?: integer
    restored_until?: time

  TargetKind: enum(webhook, lambda, kafka, nats, amqp, redis, postgresql, mqtt, purge)
  Endpoint:
    name, url, arn: string
    tests_asked: integer
    accounts: Accounts
  Target:
    (include): Endpoint
    kind: TargetKind
  Delivery:
    buckets: string[]
    gateway: string | null -- The current sender.
    waiting, dropped, delivered, passed_over, tests_made: integer
    last_delivered, failing_since: time | null
    error, test_error: string | null
  ListedTarget:
    (about): The figures of delivery are up to two seconds old, and are reset by a metadata restore.
    (include): Target, Delivery
  Transform:
    name, url: string
    accounts: Accounts
    timeout_seconds, parallel, max_object_bytes, max_answer_bytes: integer
    paths[]:
      bucket, prefix: string
      accounts: string[] | null -- The path's owner.
