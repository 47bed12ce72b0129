title: Status
routes:
  GET status:
    summary: Reports the health of the store.
    query:
      disks?: enum(brief) -- With more than 48 disks, list only those that need attention.
    returns: Status
  GET space:
    summary: Reports what uses the space on the disks.
    returns: Space
  GET durability:
    summary: Counts stripes by redundancy.
    returns: Durability
  GET durability/rule:
    summary: Shows which loss a write must survive.
    returns: RuleSetting
  POST durability/rule:
    summary: Changes which loss a write must survive.
    body: RuleSetting
    returns: RuleSetting
    errors:
      409: This is a single server, a process runs an older release, or the layout cannot meet the rule for zones.
  GET storage/status:
    summary: Returns only the counts of `status`. It accepts the storage key.
    returns: StatusCounts
  GET storage/durability:
    summary: Returns only the counts of `durability`. It accepts the storage key.
    returns:
      (include): StripeCounts, VerificationCounts
      oldest_verification_seconds?: integer

types:
  Health: enum(ok, degraded, unreadable data)
  DurabilityRule: enum(zone, machine, disk)
  RuleSetting:
    rule: DurabilityRule
  Advice:
    id: string -- The kind of advice, such as `disk_offline`.
    text: string
    command: string -- What to run next.

  # Every integer at the top of the status belongs here, because storage/status returns them all.
  StatusTotals:
    buckets, versions, uploads, extents, stripes: integer
    objects: integer -- Current versions only.
    bytes: integer -- The size of all versions.
    degraded_stripes: integer -- Stripes below the full redundancy of their class, plus outdated metadata mirrors. 0 means that nothing
      needs repair.
    crowded_stripes, narrow_stripes: integer -- See docs/reference/status.md.
    metadata_replicas: integer -- The number of copies of the metadata.
    metadata_replicas_behind: integer -- How many of them lag.
    metadata_index: integer -- The position in the metadata's log.
    gc_items: integer -- The length of the garbage collection queue.
    placement_groups: integer -- Nothing can be written while it is 0.
    leader_busy_percent: integer -- How much of about the last minute the leader's thread for metadata commands was busy.
    scrubs_overdue: integer -- Disks that have not completed a scrub within `--scrub-every`.
    disks_in_doubt: integer -- Disks that fsck is checking, because they returned with outdated contents or have a damaged log.
    lifecycle_day_waits_seconds: integer -- The size of an unconfirmed clock jump, or 0. Meanwhile, rules stay at the previous date.
    weak_data_bytes: integer -- Data with less parity than the default, unless a class or bucket has its scheme and medium.
    failing_link_count, failing_gateway_count, quota_warning_count, limit_warning_count, weak_bucket_count: integer -- The total number,
      of which the status lists only some.
    gateways_running?, nodes_running?: integer -- Only in a cluster.
    processes_joined?: integer -- Only in a cluster. The processes in the cluster map, including stopped and removed ones.
    disks_refused?: integer -- Only in a cluster. Disks that storage nodes report, but that the cluster has not admitted.
    voters_full?: integer -- Only in a cluster. Voters whose disk is full.
  StatusCounts:
    (include): StatusTotals
    bucket_report_age_seconds?: integer

  Status:
    state: Health
    problems, notices: Advice[] -- What needs attention.
    version: string -- The program's version.
    cluster_id: Id
    compat: enum(aws, minio, minio-exact) -- Whose behaviour the store follows.
    erasure: Scheme -- The scheme of new buckets.
    medium: Medium | null -- The medium of `STANDARD`.
    (include): StatusTotals, DiskList
    capacity: Capacity
    stripes_by_strength: Strength
    writes_refused: string | null -- Why new objects get 503 or 507.
    tolerance:
      data, service: Tolerance | null
    tolerance_basis:
      (about): The figures behind `tolerance`. `stripes` and `writes` take each storage node for a machine.
      stripes: Tolerance | null -- Null until they are counted.
      writes, metadata, quorum: Tolerance | null
      whole_quorum: Tolerance | null -- The figures if all voters ran.
      key_shares: Tolerance | null -- Null without shares.
      nodes_per_host: integer
      disks_per_device?: integer -- The most disks of one node that share a device or pool. In `tolerance`, they count as one.
      has_zones: boolean
    durability_rule: DurabilityRule
    exempt_schemes[]:
      (about): Schemes in use whose writes need not survive a machine.
      (include): SchemeInUse
      reason: enum(no_parity, layout, lone_node)
      safe_erasure: Scheme | null
    zone_unsafe_schemes?[]:
      (about): Schemes in use that cannot survive the loss of a zone, although another could.
      (include): SchemeInUse
      safe_erasure: Scheme
    zones?: Zone[] -- Only in a cluster, like the next two.
    leader_zone?: string | null
    repair_bytes_per_second?: integer | null
    machine_shortage: MachineShortage | null
    code_unwritable: Scheme | null -- A scheme in use, without a medium, that cannot be written.
    scheme_too_wide: WideScheme | null
    scheme_with_parity: Scheme | null -- A suggested default, if the present one has no parity and there are several disks.
    buckets_too_wide: map<Scheme> -- Buckets for whose scheme there have never been enough disks. It may be incomplete with more than
      1,000 buckets.
    weak_buckets: map<Scheme> -- Up to 100 buckets with less parity than the default.
    space_advice: SpaceAdvice | null -- While a disk is full, the first `advice` of `space`, up to 30 seconds old.
    space_limits?: SpaceLimit[] -- Likewise, its `limits`.

    disks_away: AwayDisk[]
    disks_slow[]:
      (about): Disks that are much slower than the others. See docs/reference/hardware.md.
      node: string | null
      path: string
    disks_duplicated?[]:
      (about): Only in a cluster. Disks that are refused, because another node, the owner, serves a disk with the same id.
      node, path, owner, owner_path: string
    media_troubled[]:
      (about): Schemes in use whose medium is in trouble.
      medium: Medium
      erasure: Scheme
      trouble: enum(full, offline, short)
      disks: integer
    disk_limit?, process_limit?: string | null -- Only in a cluster. It says why no further disk or process would be admitted.
    repair:
      (include): RepairCounts
    repair_paused: boolean
    mirrors: Mirror[]

    links: Links | null -- Null in `cairn server`.
    failing_links[]:
      (about): Up to 64 links in each state. See docs/reference/status.md.
      from, to, address: string
      from_role, to_role: Role
      state: enum(slow, unstable, stalled, unreachable)
    failing_gateways[]:
      (about): Up to 64 gateways that those links keep from serving.
      name: string
      reads, writes, reaches_leader: boolean
    clocks_off[]:
      (about): Gateways whose clock is more than a minute ahead of the leader's, or behind it (negative).
      node: string
      seconds: integer
    clones?[]:
      (about): Only in a cluster. Running copies of a machine or process, which are refused.
      name: string
      address: string -- The host from which it connects, or `local` for that of a voter.
    fork?: Fork | null -- Only in a cluster. It is set from the proof of a rollback until a salvage has run.
    voters_unmirrored?: string[] -- Only in a cluster. The voters whose log is not on all the disks that should have it.
    voters_troubled?[]:
      (about): Only in a cluster. The voters that are not `working`.
      name: string
      condition: VoterCondition
    machines?[]:
      (about): Only with `cairn server --cluster`.
      name: string
      zone?: string
      witness?: boolean
      state: MachineState
      votes, serves_s3: boolean
      shards?: integer -- For a machine that is being replaced or removed.
      removable?: boolean -- For an offline machine. Whether `machines/remove` would accept it without `force`.
    voters_wanted?: integer -- Only with `cairn server --cluster`.
    machines_differ?: string -- Only with `cairn server --cluster`. A sentence about a machine whose keys or clock differ from the
      leader's, or empty.
    machines_with_other_root_keys?: string -- Only with `cairn server --cluster`. The names of the machines whose root keys differ from the
      leader's, with commas between them, or empty.
    processes_unknown?[]:
      (about): Only in a cluster. Running processes that joined after the restored backup was taken.
      id: Id
      role: enum(gateway, storage-node)
      address: string

    master_key: MasterKey | UnknownMasterKey
    ca?: Authority -- Only in a cluster.
    https_expiring[]:
      (about): HTTPS certificates that expire within 14 days.
      process: string
      seconds_left: integer
    recovery_file_exported: boolean
    restriction_ignored: string | null -- A message if the leader has a variable that restricts access in MinIO but not in Cairn.
    public_acl_buckets?: string[] -- Up to five buckets that have had a public ACL in a MinIO mode. It is absent if they cannot be read.

    needs_salvage, salvage_is_automatic, shards_kept, kms_keys_pending: boolean -- The progress of a recovery. See
      docs/guides/restore.md.
    restore: Restore
    metadata_backup: ContinuousBackup | null
    remote_backup: BackupSchedule | null
    site: PairedSite | null

    bucket_report_age_seconds: integer | null -- With more than 1,000 buckets, the age of `lifecycle_asleep`, `targets_failing`,
      `replication_troubled`, `replication_paused`, `migrations` and the warnings about quotas and limits. Null if they were read for
      this request.
    lifecycle_asleep: string[] -- Buckets whose lifecycle rules have yet to be enabled. It is up to a minute old.
    journal:
      (about): It is up to a second old.
      bytes, readers, waiting, oldest_seconds, readers_behind, dropped: integer
    targets_failing: ListedTarget[]
    replication_troubled: Destination[] -- Destinations that are waiting, are late or have failures.
    replication_paused: PausedDestination[] | null -- Destinations in a place that a class, the backup, a migration or the other site
      has claimed. Null if the claims cannot be read.
    key_services_failing[]:
      name, error: string
      failing_since: time
    services_failing[]:
      (about): As the answering process sees them.
      kind: enum(collector, issuer, transform)
      name, error: string
      seconds_ago: integer
    quota_warnings: Quota[] -- Up to 20 quotas that are not `ok`.
    limit_warnings[]:
      (about): Up to 20 account limits that are reached.
      name, kind, description: string
      used, limit: integer
    migrations:
      buckets: integer -- How many are migrating.
      troubled: MigrationSummary[] -- Up to 20.
      minio_drives?: MinioImport
    tiers: Tier[]
    restores_lack_space: boolean -- Whether the restore of an archived object is waiting for local space.

  Capacity:
    (about): Disks on one file system count its space once. All figures except `usable_bytes` leave out offline disks.
    usable_bytes: integer -- The bytes of objects that the empty disks would hold with the default scheme.
    room_bytes: integer -- An estimate of how many more fit now. It is 0 while writes are refused.
    size_bytes: integer -- Of the file systems.
    shard_bytes: integer -- Data and parity on them.
    free_bytes: integer -- What new shards may use, so without the reserves.
    shares_filesystem: boolean -- Whether some disks are on one file system, and so would fail together.
  PausedDestination:
    bucket, remote, remote_bucket: string
    reason: string -- It ends with what to do.
  SchemeInUse:
    erasure: Scheme
    medium: Medium | null
    is_default: boolean
  MachineShortage:
    (about): A scheme that only one machine or zone can take.
    (include): SchemeInUse
    domain?: enum(machine, zone)
    full, out_of_service: integer -- How many of the other machines are in this state.
  WideScheme:
    (about): There have never been enough disks for the default scheme.
    disks_needed, disks: integer
    suggested: Scheme
    survives_node: boolean -- Whether the suggested scheme survives the loss of a node.
  Mirror:
    (about): A copy of the metadata in a directory.
    path: string
    state: enum(current, joining, failed)
    active: boolean
  Links:
    tls: enum(user space)
    cipher: string -- The leader's fastest.
    older: string[] -- Processes whose release uses slower encryption and checksums.
    follower_reads: boolean -- Whether the format level allows them.

  Space:
    size_bytes, used_bytes, filesystems: integer -- Of the measured file systems, as `df` shows them.
    disks: integer
    disks_missing: integer -- Disks that are left out, because they are offline, did not answer or run an older release.
    parts[]:
      (about): See docs/reference/status.md.
      id, label: string
      group: enum(current, old_versions, uploads, parity, waiting, metadata, reserve, other_files, free)
      bytes: integer
    capacity: Capacity -- As in the status.
    system_reserve_bytes: integer -- How much of the part `reserve` the file systems keep for themselves.
    largest_buckets[]:
      (about): The five buckets that take most space, the largest first. It is empty until the versions have been counted.
      bucket: string
      bytes: integer -- With parity, old versions and uploads.
    unexplained_bytes: integer -- The size minus all parts. It may be negative.
    compression: SpaceCompression | null -- Null until the versions have been counted.
    partly_used[]:
      (about): The 20 buckets that have most of the part `partly_used`, the largest first.
      bucket: string
      bytes: integer -- With parity.
    advice: SpaceAdvice[] -- What can be freed, the largest first.
    limits?: SpaceLimit[]
    counting: boolean -- Whether versions are being counted.
    sampled: boolean -- Whether the last count used samples.
    count_age_seconds: integer | null -- The age of that count, if it ran in the background.
  SpaceCompression:
    (about): The parts count compressed data as it is stored, so the saving is not one of them.
    original_bytes, stored_bytes: integer -- Of the compressed data, without parity.
    saved_bytes: integer -- With parity.
  SpaceLimit:
    (about): A directory that is low on space because of a limit. See docs/reference/plan.md.
    node: string | null
    path: string -- Empty for a voter's own directory.
    kind: enum(option, quota, hidden) -- The option --dir-limit, the quota of a btrfs subvolume, or a limit that a refused write has shown.
  SpaceAdvice:
    part, text: string
    bytes: integer -- With parity, and without shared data.

  StripeCounts:
    extents, stripes, degraded_stripes, narrow_stripes: integer
    degraded_placement_stripes: integer -- Stripes with more shards in one zone, rack or node than the online disks make necessary.
    crowded_stripes: integer -- Those among them that would not survive the loss of that failure domain.
  VerificationCounts:
    disks: integer
    disks_away: integer -- Offline disks.
    disks_never_verified: integer -- Disks without a complete scrub.
  Durability:
    state: Health
    (include): StripeCounts, VerificationCounts
    stripes_by_strength: Strength
    classes[]:
      class: Scheme -- The intended scheme. `1+2` stands for the small, replicated objects of a 4+2 bucket.
      (include): StripeCounts
      stripes_by_strength: Strength
    oldest_verification_seconds: integer | null -- The age of the oldest scrub. Null if a disk is offline or was never verified.
