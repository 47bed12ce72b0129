title: Disks
routes:
  GET disks:
    summary: Lists the disks.
    returns: DiskList
  GET storage/disks:
    summary: Lists the disks. It accepts the storage key.
    returns: DiskList
  POST disks/add:
    summary: Adds a disk to a cluster.
    body:
      node: string
      path: string -- An absolute path on that node.
      dry_run?: boolean
    returns:
      id: Id | null -- Null in a dry run.
      node: string | null
      path: string
      dry_run?: boolean -- Only in a dry run.
      shards_to_move?, bytes_to_move?: integer -- Only in a dry run. It includes moves between other disks.
      (include): Forecast
    errors:
      404: The node or directory does not exist.
      409: The directory is not empty, or the node is unreachable.
  POST disks/replace:
    summary: Replaces a lost disk.
    body:
      path?: string -- The new directory. A single server requires it, and in a cluster it defaults to the lost disk's path.
      for?: string -- The lost disk. A cluster requires it, as NODE:PATH or at least 8 digits of an id.
      dry_run?: boolean -- Only in a cluster.
    returns:
      id?: Id -- The new disk. It is absent in a dry run.
      path: string
      replaced: Id
      node?: string | null -- Only in a cluster.
      dry_run?: boolean -- Only in a cluster.
      shards_to_rebuild?, bytes_to_rebuild?: integer -- Only in a cluster.
      (include): Forecast
    errors:
      409: The disk is in service or may still be needed.
  POST disks/state:
    summary: Drains, restores or removes a cluster's disk.
    body:
      disk: string -- NODE:PATH, or at least 8 digits of an id.
      state: enum(in, draining, removed)
      dry_run?: boolean
    returns:
      id: Id
      node: string | null
      path: string
      state: enum(in, draining, removed)
      (include): Drain
    errors:
      409: A disk to be removed still has shards, or a drain would leave too few disks for the erasure scheme.
  POST disks/medium:
    summary: Sets the medium of disks.
    body:
      medium: enum(hdd, ssd, nvme, auto) | null
      disks: string[] -- Ids, places or patterns.
      force?, dry_run?: boolean
    returns:
      medium: Medium | null
      disks: integer
      dry_run: boolean
    errors:
      409: A class or bucket would be left with too few failure domains, and `force` is not set.
  GET scrub:
    summary: Shows the progress of the scrub.
    returns: Scrub
  POST scrub:
    summary: Starts a scrub of one disk or all disks.
    body:
      disk?: string -- The beginning of an id.
    returns: Scrub
    errors:
      404: No disk in service has that id.
  GET repair:
    summary: Shows the progress of repair.
    returns: Repair
  POST repair:
    summary: Pauses, resumes or forces repair.
    body:
      action: enum(pause, resume, run)
      dry_run?: boolean -- Only for `run`.
    returns: RepairPause | RepairRun
    errors:
      409: The action is `run`, and repair is paused.
  GET rebalance:
    summary: Shows the progress of rebalancing.
    returns: Rebalance
  POST rebalance:
    summary: Starts or stops rebalancing.
    body:
      action: enum(start, stop)
      dry_run?: boolean -- It returns the same as a GET.
    returns: RebalanceChange | Rebalance

types:
  DiskList:
    disks: Disk[]
    disks_abridged: boolean -- True if `disks` has only those that need attention.
    media[]:
      medium: Medium | null -- Null if it is unknown.
      disks, disks_online, disks_full: integer
      total_bytes, free_bytes, used_bytes, dead_bytes: integer -- Of the online disks.
  DiskPlace:
    id: Id
    node: string | null -- A name, or null in `cairn server` and for an unknown node.
    path: string
  Disk:
    (about): All numbers of an absent disk are 0.
    (include): DiskPlace
    placement: enum(in, draining, out) -- `out` means that it is marked as failed.
    state: enum(online, full, fenced, absent, unknown) -- A disk is absent once its node has been silent for 3.5 s.
    reason: string -- Why the disk is fenced, that it is slow, or what to do if an empty directory has taken its place. Otherwise it
      is empty.
    needs_attention: boolean -- True if the disk is offline, draining, at least 85% full, or may be missing shards.
    medium: Medium | null -- Null if it is unknown.
    medium_source: enum(detected, option, command) | null
    device: string | null -- The kernel's name for the block device, such as `sda`. Null if it is unknown, or the disk's node is silent.
    serial: string | null -- Its serial number. Null in the same cases, and if the device consists of several disks.
    filesystem: string | null -- It is equal for disks in one file system or pool, each of which reports all of its space. Null if it is unknown,
      as in a cluster.
    total_bytes, free_bytes, used_bytes, dead_bytes, shards, write_queue_bytes, fsyncs: integer
    scrub_age_seconds: integer | null -- The time since the last complete scrub, or null if there was none.
    scrub_overdue_seconds: integer -- The time since the current scrub should have been complete, or 0.
  AwayDisk:
    (about): An offline disk.
    (include): DiskPlace
    given_up: boolean -- Whether it is marked as failed.
    maintenance: boolean
    needs_replacement: boolean -- Whether a single server has no other disk to rebuild it on.
    away_seconds: integer
    given_up_in_seconds: integer | null -- Null if one of the three flags is true.

  Drain:
    dry_run: boolean
    shards_on_it: integer
    shards_to_move, bytes_to_move: integer -- As currently recorded for a drain.
    (include): Forecast
  Forecast:
    eta_seconds?: integer | null -- Only for a dry run or a drain. It is based on the rate of recent moves, and is null if nothing has
      moved since the leader started.
    failure_domains?: DomainForecast | null -- Only for a dry run or a drain. Null if no disk is added or leaves, or no plan is possible.
  DomainKind: enum(zone, rack, node)
  DomainForecast:
    groups: integer -- The number of writable placement groups.
    strengthens, breaks: DomainKind[] -- The kinds of failure domain whose protection improves, or is lost.
    zone, rack, node: DomainEffect
  DomainEffect:
    exposed_before, exposed_after: integer -- Groups that would not survive the loss of one such domain.
    most_before, most_after: integer -- The most shards of one extent in a single domain, over all groups.
    groups_worse, groups_better: integer -- Groups that would have more, or fewer, shards in one domain than before.

  Scrub:
    disks: ScrubbedDisk[] -- The disks in service.
  ScrubbedDisk:
    (about): The optional fields are absent if the disk's node runs an older release.
    (include): DiskPlace
    shards: integer
    age_seconds: integer | null -- The time since the last complete pass, or null if there was none.
    shards_checked, bytes_checked: integer -- In the current pass.
    damaged_shards: integer -- Shards that scrubs or reads have found damaged since the process started.
    period_seconds?: integer -- The `--scrub-every` of the disk's process, or the default for this disk.
    next_pass_in_seconds?: integer | null -- The time until the next pass begins, or null while one is under way.
    due_in_seconds?, overdue_seconds?: integer -- The time until the current pass, or else the next, should be complete, and the time
      since then. At least one is 0.
    target_bytes_per_second?: integer -- The rate that the scrub aims at, counting 64 KiB extra for each shard.

  RepairCounts:
    queued_extents, rebuilt_extents, rebuilt_bytes, failed_extents: integer
    eta_seconds: Eta
  Repair:
    paused: boolean -- Whether an operator has paused repair, or a restore awaits its salvage.
    held: boolean -- Whether a whole zone or at least half of the storage nodes are unreachable. Their disks are then not marked as failed.
    (include): RepairCounts
    extents_under_way: integer -- It includes moves.
    stripes_by_strength: Strength
    disks_away: AwayDisk[]
    workers: Worker[]
  Worker:
    (about): A process of a cluster that has copied data since the leader started. The leader comes first.
    id: Id
    name: string | null
    role: Role | enum(none)
    takes_extents: integer -- Its current limit of concurrency.
    extents_under_way, done_extents, done_bytes, failed_extents: integer
  RepairPause:
    action: enum(pause, resume)
    paused: boolean
  RepairRun:
    action: enum(run)
    dry_run: boolean
    disks_given_up, shards_to_rebuild, bytes_to_rebuild: integer
    unreadable_extents: integer -- Extents that must wait for these disks, or for nodes in maintenance.
    (include): Forecast
  Rebalance:
    stopped: boolean
    paused: boolean -- Whether repair is paused, which pauses moves too.
    planning: boolean -- True for a few seconds after disks or nodes change, while the amount to move is unknown.
    extents_to_move, shards_to_move, bytes_to_move: integer
    eta_seconds: Eta
    moved_shards, moved_bytes, failed_extents: integer -- Since the leader started.
    failure_domains: DomainForecast | null -- For when all moves are complete. Null in `cairn server`.
    workers: Worker[]
  RebalanceChange:
    action: enum(start, stop)
    stopped: boolean
