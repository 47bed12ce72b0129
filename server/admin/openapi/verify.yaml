title: Verification
routes:
  GET fsck:
    summary: Shows the current or last consistency check.
    returns: Fsck
  POST fsck:
    summary: Starts a consistency check, unless one is running.
    body:
      read_tiers?: boolean
    returns: Fsck
  GET explain:
    summary: Locates and verifies an object's shards.
    query:
      bucket, key: string
      version-id?: string
      limit?: integer -- Asks for a page of at most this many `extents`, which also ends after about two seconds. Absent or 0, all are verified.
      offset?: integer -- The `next_offset` of the previous page.
    returns: Explanation
    errors:
      409: The object has not arrived from the source of a migration, or was replaced or deleted meanwhile.

types:
  Fsck:
    (include): Run
    phase?: enum(metadata, shards, objects, tiers) -- Only while it runs.
    phase_done?, phase_total?: integer -- Only while it runs.
    read_tiers: boolean -- Whether the run downloads and verifies the bundles of remote storage classes.
    clean?: boolean -- Only after a run. True if it is complete and found nothing.
    error?: string | null -- Only after a run. It says why the run could not finish.
    finding_count: integer
    findings_by_kind: map<integer>
    findings: Finding[] -- Up to 1,000, plus every `disk_unreachable`. Unreadable local and tiered objects have 1,000 places each.
    checked:
      metadata_index?, rows?, buckets?, versions?, extents?, references?, manifests?, gc_items?: integer -- Once the metadata is checked.
      shards, bundles: integer
      shards_of_open_sessions, shards_to_be_freed: integer -- They belong to writes and deletes in progress, and are only counted.
      follower?: Id -- The voter whose metadata was checked, if that was not the leader.
  Finding:
    kind: FindingKind
    text, todo: string
  FindingKind:
    (values):
      counter_wrong: A bucket's counter or a global counter does not match the rows.
      reference_wrong: An extent's reference count is wrong.
      reference_dangling: A version or part refers to an extent that has no record.
      index_wrong: The group index, repair queue or garbage collection index does not match the records.
      manifest_wrong: A part has no manifest, or a manifest has no part.
      version_wrong: A version has no body, or a body has no version.
      pack_queue: The index of objects that wait for packing lacks a row or has a surplus one. No data is at risk.
      voter_damaged: A follower cannot read its copy of the metadata. The run has checked another copy instead.
      row_orphan: A row belongs to a bucket that does not exist.
      extent_nowhere: An extent's placement group is not in the cluster map.
      placement_crowded: One failure domain holds more shards than parity can replace, although a better placement exists.
      disk_unreachable: A disk's shards could not be checked.
      object_unreadable: The named version has too few readable shards. This covers all that `cairn status` counts as `unreadable`.
      restored_copy_unreadable: The local copy of a restored version has too few readable shards. The remote serves it instead.
      tier_unreachable: The bundles of a remote storage class could not be checked.
      bundle_forbidden: The remote denies access to a bundle that objects need, but not to the class's marker.
      bundle_missing: The remote says that it does not have a bundle that objects need.
      bundle_damaged: Such a bundle has the wrong size or, with `read_tiers`, a wrong checksum.
      bundle_unknown: The remote has a bundle of this store that is unrecorded, or that a salvage has not settled.
      tiered_object_unreadable: The named version needs bytes of a bundle that are missing or damaged.
      shard_absent: A disk lacks a shard that is recorded on it.
      shard_stray: A disk holds a shard that is recorded elsewhere.
      shard_orphan: A disk holds an unrecorded shard from a session that has ended.
      shard_forgotten: A disk holds an unrecorded shard from an unknown session. It is newer than the restored backup.

  Explanation:
    bucket, key, version_id, etag, storage_class: string
    size: integer
    last_modified: time
    checksum_algorithm?: string
    checksum?: string | null -- Null if it is encrypted.
    encryption:
      mode: enum(NOT-SSE, SSE-S3, SSE-KMS, DSSE-KMS, SSE-C, damaged) -- With `damaged`, the other fields are absent.
      key?: string | null -- An ARN.
      bucket_key?: boolean
      generation?: integer | null -- Of the cluster key.
    archive?:
      (about): Only for an archived version.
      restoring: boolean
      restored_until: time | null
    data: string -- How the data is stored.
    saved_bytes: integer -- The part of `size` that compression saves, before parity. A page counts only its own extents.
    extents: Extent[]
    next_offset?: integer -- Only if another page follows. It is the offset in the object at which that page begins.
    mirrors: Mirror[]
  Extent: LocalExtent | TieredExtent
  ExtentRange:
    id: Id
    object_offset, offset, length: integer
    shards: Shard[]
  LocalExtent:
    kind: enum(copies, cauchy)
    (include): ExtentRange
    erasure: Scheme
    cell_bytes, group: integer
    medium: Medium | null
    temporary: boolean -- Whether it is the local copy of a restore.
    compressed_bytes?: integer -- Only if it is compressed. What `length` takes before parity.
  TieredExtent:
    (about): Its list of shards is empty.
    kind: enum(tiered)
    (include): ExtentRange
    tier?:
      class, remote, bucket, key: string
      offset: integer
  Shard:
    index: integer
    kind: enum(data, parity)
    disk: Id
    node: string | null -- Null in `cairn server`.
    path: string
    medium: Medium | null
    state: enum(ok, missing, corrupt, away) -- `away` means offline.
    bytes?, cells?, segment?, offset?: integer -- Only if it is `ok`.
