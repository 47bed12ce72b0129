title: Remotes and replication
description: Remotes require format level 8. Any route that asks a remote returns 429 while it is throttling, and can then be repeated.
routes:
  GET remotes:
    summary: Lists remotes.
    returns:
      remotes: ListedRemote[]
  POST remotes:
    summary: Adds or replaces a remote.
    body:
      name: string
      settings: Settings
      accounts?: Accounts
      default?: boolean -- It requires format level 11. A replacement keeps the flag unless the body sets it.
      replace?: boolean
      moved?: boolean -- It confirms that a new URL leads to the same store.
      force?: boolean -- Without it, a change of more than the limits is first tested with each class and the backup there.
    returns:
      (include): Remote
      dropped_settings?: ShownSettings -- After a replacement, those that the body did not repeat.
    errors:
      409: The name is taken. While a bucket migrates from the remote or a class uses it, a new URL without `moved` and other `accounts`
        than root are refused too. So are other `accounts` for the remote of the backup or of the other site, and a URL at which two
        uses would share a place.
      429: The remote is throttling.
      502: The test with the new settings failed.
      504: The remote did not answer in time.
  POST remotes/test:
    summary: Requests a test of a remote. It is finished when the list's `tests_made` reaches `tests_asked`.
    body: Named
    returns: Remote
  POST remotes/remove:
    summary: Removes a remote.
    body:
      name: string
      force?: boolean
    returns: Remote
    errors:
      409: A bucket, class, migration or backup still uses the remote.
  GET remotes/share:
    summary: Shows which accounts may replicate to a remote bucket.
    query:
      name, bucket: string
    returns: RemoteShare
  POST remotes/share:
    summary: Sets which accounts may replicate to a remote bucket.
    body: RemoteShare
    returns: RemoteShare
  GET replication:
    summary: Shows the progress of replication.
    query:
      bucket?: string
    returns:
      destinations: Destination[]
  POST replication/resync:
    summary: Resynchronizes a bucket.
    body:
      bucket: string
      remote?: string
      failed?: boolean -- Only retry the versions that have failed.
    returns:
      bucket: string
      destinations: integer
    errors:
      409: The bucket has no such destination.

types:
  Remote:
    (include): Endpoint
    kind: string
    default: boolean
    settings: ShownSettings
  ListedRemote:
    (about): The figures of delivery are as for a target.
    (include): Remote, Delivery
  RemoteShare:
    name, bucket: string
    accounts: string[] | null -- Null for all. It is empty if no account has claimed the bucket.
  FailureReason: enum(away, busy, full, keys, bucket, source, denied, refused, damaged)
  Destination:
    bucket, remote, remote_bucket: string
    mirror: boolean -- Whether this is a site's mirror.
    state: enum(current, copying, walking, waiting, incomplete) -- `walking` means that the bucket is being scanned.
    pending, pending_bytes, failed: integer -- Versions that have not been replicated.
    lag_seconds: integer -- The age of the oldest unprocessed change.
    threshold_seconds: integer -- The rules' threshold for the lag, or 0.
    late: boolean -- Whether it is exceeded.
    copied, copied_bytes, walked: integer
    last_copied: time | null
    failures:
      (about): Failed attempts, by reason.
      away, busy, full, keys, bucket, source, denied, refused, damaged: integer
    reason: FailureReason | null -- Of the latest failure.
    error: string | null
    waiting_since, retry: time | null
    deletes_refused: integer -- Deletes that the remote refused.
    changes_dropped: integer -- Changes that the journal dropped.
