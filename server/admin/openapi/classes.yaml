title: Storage classes
routes:
  GET classes:
    summary: Lists storage classes.
    returns:
      classes: StorageClass[] -- `STANDARD`, the scheme of new buckets, comes first. Remote classes come last.
  POST classes:
    summary: Creates or changes a class. Fields that are left out keep their values.
    body:
      name: string
      erasure?: Scheme
      medium?: enum(hdd, ssd, nvme, any) | null
      force?: boolean -- Accept a scheme or medium with too few failure domains.
    returns: LocalClass
    errors:
      409: There are too few writable disks or failure domains, 16 classes exist, or 24 schemes already have placement groups. A new
        scheme for `STANDARD` is also refused below format level 12, and on a server that runs with `--erasure`.
  POST classes/remote:
    summary: Creates or changes a remote class. Fields that are left out keep their values.
    description: It requires format level 11. If the body has `remote`, `bucket` or `prefix`, the place is tested first.
    body:
      name: string
      remote?, bucket?, prefix?: string
      archive?: boolean
      keep_deleted_seconds?: integer
      cost_per_gib_month?: number | null
    returns:
      (include): TierSettings
      warnings: string[]
    errors:
      409: The class holds data, so its place cannot change. Or something else uses the place.
      429: The remote is throttling. Repeat the request.
      502: The remote failed.
      504: The remote did not answer in time.
  POST classes/remove:
    summary: Removes a class.
    body:
      name: string
      force?: boolean -- Deleted data does not count, and stays at the remote.
    returns:
      name: string
      remote?: string -- The remote of a remote class.
      unfinished?: true -- There is much deleted data. The class still exists, and the request must be repeated.
    errors:
      409: The class holds data.
  POST classes/claim:
    summary: Resumes deletions in remote classes after a copy of the store was noticed.
    returns:
      was_held: boolean
    errors:
      409: There is no remote class.

types:
  StorageClass: LocalClass | RemoteClass
  LocalClass:
    name: string
    erasure: Scheme
    disks: integer -- The minimum number.
    losses: integer -- How many may fail.
    overhead: number -- Bytes on disk per byte of data.
    medium: Medium | null -- Null if the class uses all disks.
  TierSettings:
    name, remote, bucket, prefix: string
    archive: boolean
    keep_deleted_seconds: integer
    cost_per_gib_month: number | null -- Null means the store's price.
  Tier:
    (about): A remote class. See docs/guides/storage-classes.md.
    (include): TierSettings
    versions, bytes: integer -- The versions in the class and their size, counting each clone.
    bundles, stored_bytes: integer -- What is at the remote.
    live_bytes: integer -- The part that is in use.
    deleted_bundles, deleted_bytes: integer -- What waits to be deleted.
    restoring, restored, restored_bytes: integer -- Archived versions with a pending or completed restore.
    state: enum(ok, unreadable, unmarked, unwritable, endangered, damaged) -- The result of the leader's latest test.
    error: string | null
    bad_bundles: integer -- Bundles in use that are known to be missing or damaged.
    check_failed: boolean -- Whether the latest background check could not finish.
    rules_doubt: string | null -- Why the bucket's lifecycle rules are not known to be harmless.
    deletions_held: boolean -- Whether a copy of the store was noticed. See docs/reference/storage-classes.md.
    owner_error: string | null -- Why the record of ownership cannot be used.
  RemoteClass:
    (include): Tier
    kept_because: string | null -- Why deleted data is still there.
