title: Metadata backups
description: |
  `cairn metadata backup` downloads a checkpoint as follows:

  1. It requests `metadata/checkpoint` without a query, and notes `wanted` and `leadership`.
  2. It requests `metadata/checkpoint/files` from the voters in turn. It picks one that reports the same `leadership` and whose own `wanted`
     has reached that of step 1, preferably a follower.
  3. It polls that route with the index of step 1 as `index` until `ready` is true.
  4. It reads each file from `metadata/checkpoint/bytes` of the same voter.

  If no such voter delivers the files, `metadata/checkpoint` and `metadata/checkpoint/piece` do steps 3 and 4 through the leader.
  A checkpoint is kept for two minutes after each read, as far as `--metadata-retention` allows.
routes:
  GET metadata/checkpoint:
    summary: Requests a checkpoint for a backup.
    query:
      index?: integer
    returns: Checkpoint
  GET metadata/checkpoint/piece:
    summary: Reads up to 1 MiB of a checkpoint's file.
    query: CheckpointPart
    returns:
      bytes: base64
    errors:
      404: The checkpoint is gone, and the download must start again.
  GET metadata/checkpoint/files:
    summary: Requests a checkpoint of this voter.
    query:
      index?: integer
    returns:
      (include): Checkpoint
      leader: boolean -- Whether this voter is the leader.
  GET metadata/checkpoint/bytes:
    summary: Reads up to 4 MiB of a file of that checkpoint as raw bytes. The response is empty at the end of the file.
    query: CheckpointPart
    returns: binary
    errors:
      404: The checkpoint is gone, and the download must start again.
  GET metadata/backup-destinations:
    summary: Lists the destinations of backups.
    returns:
      destinations[]:
        name: string
        oldest_index: integer -- Tiered data that was deleted after this log index is kept.
        unused_seconds: integer
  POST metadata/backup-destinations:
    summary: Registers a destination, or reports its oldest backup.
    description: >-
      A backup posts `name` before it requests its checkpoint, and again before it writes its list, to see whether another run has
      overtaken it. At its end it posts once more, with `oldest_index`.
    body:
      name: string
      oldest_index?: integer -- The lowest `index` of the backups that are left.
    returns:
      tracked: boolean -- False on a single server and below format level 11. The other fields are then absent.
      new?, has_tiered_data?: boolean
      oldest_index?: integer
  POST metadata/backup-destinations/forget:
    summary: Forgets a destination.
    body: Named
    returns: Named
  GET metadata/schedule:
    summary: Shows the schedule of backups to a remote.
    returns: ScheduleSetting
  POST metadata/schedule:
    summary: Sets that schedule, or turns it off.
    body:
      remote?: string -- It is required unless `off` is set, and so is `to`.
      to?: string -- s3://BUCKET/PREFIX at the remote.
      every_seconds?: integer -- The default is an hour.
      keep_seconds?: integer -- The default is 14 days, and 0 keeps all backups.
      off?: boolean
    returns: ScheduleSetting
    errors:
      409: Something else uses the place, or another account replicates to the remote, which the schedule restricts to root's account.
      429: The remote is throttling. Repeat the request.
      502: The test of whether the remote is this store failed. It is made only if a bucket here has the same name.
      504: The remote did not answer that test in time.
  GET metadata/salvage:
    summary: Shows the current or last salvage.
    returns: Salvage
  POST metadata/salvage:
    summary: Starts a salvage.
    body:
      partial?, discard?, existing_only?: boolean
    returns: Salvage
  GET recovery:
    summary: Shows what remains to be done after a restore.
    returns: RestoreProgress
  POST recovery/finish:
    summary: Resumes what a restore has paused, or confirms the review of access.
    body:
      resume?: boolean -- Never set it in a trial, or while the original store exists.
      access_reviewed?: boolean -- It also ends the time in which only root is served.
    returns: RestoreProgress
    errors:
      409: A salvage has not run yet.

types:
  Restore:
    (about): See docs/guides/restore.md.
    was_restored, needs_salvage, shards_kept: boolean
    on_hold: boolean -- The store may be a trial, because `cairn recovery finish` has not run. Bucket replication and events go on.
    has_leftovers: boolean -- The disks may hold shards and backups of the lost history.
    needs_review, root_only: boolean -- Revoked access may be back, and whether only root is served until that has been reviewed.
    moment_ms: integer -- Up to which the restored metadata had every change, or 0 if that is unknown.
    gap_seconds: integer | null -- How much time may be missing after that, or null if that is unknown.
    newer_backup: OtherBackup | null -- A backup on the data disks with changes that the restored metadata lacks.
  OtherBackup:
    name: string -- For `--backup`.
    moment: string
  RestoreProgress:
    (include): Restore
    paused:
      lifecycle: string[] -- The buckets whose rules do not act.
      inventories[]:
        bucket, id: string
      backups: string | null -- The destination of the scheduled backups.
      remote_classes: boolean -- Deletions there are held.
      mirror: string | null -- The remote of the standby site.
  Checkpoint:
    ready: boolean
    wanted: integer -- The `index` of the query or, without one, the voter's applied index.
    leadership?: string -- Only without `index`. It identifies the leader and its term, and is absent if the voter knows no leader.
    cluster?: Id -- Only when it is ready, like the following fields.
    index?, term?: integer
    files?[]:
      name: string
      size, crc32c: integer
  CheckpointPart:
    index: integer
    name: string -- The file.
    offset: integer
  ScheduleSetting:
    schedule: BackupSchedule | null
  BackupSchedule:
    remote, to: string
    paused: boolean -- By a restore.
    every_seconds, keep_seconds, age_seconds: integer
    moment_ms: integer -- The time of the latest backup, or 0 before the first.
    error: string | null
  ContinuousBackup:
    (about): See docs/guides/backup.md.
    state: enum(starting, missing, behind, current)
    age_seconds, moment_ms, index, checkpoint_bytes, log_bytes: integer
    tolerates: Tolerance
    lacks_deletions: boolean
    error: string | null
  Salvage:
    (include): Run
    error: string | null -- Why the run could not finish.
    discard, existing_only: boolean -- The options of the run.
    restore_was_current: boolean -- The last restore lost no change that the data disks had heard of.
    automatic: boolean -- Whether the leader started it after `cairn metadata recover`.
    disks_away: integer -- Disks that were unreachable, or extents whose shards did not respond.
    tiers_away: integer -- Remote storage classes that could not be searched.
    shards, extents: integer -- Unrecorded data from sessions that the backup does not know.
    bundles, bundles_damaged: integer -- Bundles that are newer than the backup, with and without a readable index.
    objects_back, bytes_back: integer -- What was recovered.
    part_extents: integer -- Extents of multipart uploads.
    lone_extents: integer -- Extents of incomplete objects or objects without a record, and unreadable packed extents.
    objects_refused: integer -- Objects skipped because a newer one exists, the bucket is missing, or the original request's condition
      fails.
    objects_displaced: integer -- Objects that a newer one has replaced.
    objects_set_aside: integer -- Displaced and refused objects that are kept in the salvage bucket.
    objects_unreadable: integer -- Objects whose shards are damaged, or whose KMS key does not decrypt them.
    objects_held: integer -- Objects that Object Lock or a process of an older release blocks for now. Nothing is discarded while there
      are any.
    voters_read, voters_away: integer -- After a rollback, the voters with the lost history that were read, and that were left out.
    objects_lost: integer -- Versions and delete markers that those voters have, and that cannot be recovered. `findings` names them.
    sessions_discarded: integer -- Sessions whose remaining shards were released.
    extents_relocated: integer -- Extents whose shards had moved since the backup.
    extents_incomplete: integer -- Extents in the backup with some shards left, but too few.
    findings[]:
      (about): The first of the objects that did not simply come back.
      bucket, key, reason: string
      kept_as: string | null
    kms_keys: map<string> -- What the restore did to KMS keys, by their ids.
