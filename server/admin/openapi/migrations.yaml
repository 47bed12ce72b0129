title: Migrations
description: A 502 means that the source failed, a 504 that it took more than 20 seconds, and a 429 that it is throttling.
routes:
  GET migrations:
    summary: Lists migrations.
    query:
      remote?: string
      after?: Cursor
    returns:
      migrations: Migration[]
      next: Cursor | null
      minio_drives?: MinioImport -- On the first page.
  GET migrations/source:
    summary: Lists the names of a source's buckets.
    query:
      remote: string
    returns:
      buckets: string[]
  GET migrations/count:
    summary: Counts a part of a source's bucket. Add up the parts of all pages.
    query:
      (include): MigrationChoice
      after?: Cursor
    returns: SourceCount
  GET migrations/room:
    summary: Estimates how many bytes of objects fit.
    returns:
      free_bytes: integer
  GET migrations/plan:
    summary: Shows what a start would do.
    query:
      (include): MigrationChoice
      account?: string
    returns:
      (include): MigrationPlan
      bytes_here: integer
      sampled: integer -- The number of versions that it read.
      quota_free_bytes?: integer -- If the account has a size quota.
  POST migrations:
    summary: Starts or repeats a migration. A dry run returns the plan.
    body:
      (include): MigrationChoice
      account?: string
      without?: string[] -- Settings whose problems are accepted.
      paused?, prune?, dry_run?: boolean
      report?: Place
    returns: ChangedMigration | MigrationPlan
    errors:
      409: A setting blocks the start, and `without` does not name it.
  POST migrations/state:
    summary: Pauses or resumes a migration.
    body:
      (include): MigrationChoice
      action: enum(pause, resume)
    returns: ChangedMigration
  POST migrations/verify:
    summary: Starts a comparison with the source.
    body:
      (include): MigrationChoice
      bytes?: boolean -- Compare the contents too.
      report?: Place -- docs/reference/from-minio.md names the default.
    returns: ChangedMigration
  POST migrations/finish:
    summary: Finishes a migration.
    description: It does not compare again or look for other buckets.
    body:
      (include): MigrationChoice
      force?, accept_count?, dry_run?: boolean
    returns: ChangedMigration
    errors:
      409: Without `force`, the state must be `verified`, and every key that was read from the source must have arrived.
  POST migrations/reclaim:
    summary: Makes MinIO unable to start on its drives, and repeats the copy so that it frees their files.
    body:
      (include): MigrationChoice
      force?: boolean -- Required the first time.
      accept_weaker?: boolean -- Also frees versions whose copy has less parity, or that have no checksum or usable ETag.
      accept_writes?: boolean -- Goes on although MinIO has written since the import began.
    returns: ChangedMigration
  POST migrations/abandon:
    summary: Abandons a migration.
    body:
      (include): MigrationChoice
      force?: boolean
    returns: ChangedMigration

types:
  MigrationChoice:
    remote, bucket: string
  MigrationState: enum(preparing, copying, paused, incomplete, copied, verifying, differs, verified, finished, abandoned) -- See
    docs/reference/from-minio.md.
  MinioImport:
    (about): Of a server that began on MinIO's drives, until it has finished the import and has started without them.
    buckets: integer -- That have not finished.
    needed_bytes: integer -- Of the objects that the copies have yet to go through.
    is_counted: boolean -- If not, more is needed.
    room_bytes: integer | null -- The bytes of objects that the import may still write.
    fits: boolean
    is_freeing: boolean -- Whether `cairn migrate reclaim` has ever been accepted.
    missing_drives: integer | null -- Null if the drives do not answer.
    minio_has_written: boolean | null -- Since the import began. Null likewise.
    next: string | null -- The next command.
    notices: MinioImportNotice[]
    skipped: MinioImportSkip[] -- Up to 20 of the users and settings that the first start left out.
    skipped_count: integer
  MinioImportNotice:
    id, text, command: string
  MinioImportSkip:
    kind, name, reason: string
  MigrationSummary:
    bucket, remote: string
    state: MigrationState
    trouble: string | null -- What needs attention.
    started, ended: time | null
    without: string | null -- The settings whose problems were accepted, separated by commas.
    proof: Proof | null -- Null unless the state is `verified` or `finished`.
  Migration:
    (include): MigrationSummary
    copy: Job | null -- The latest copy.
    verify: Job | null -- The latest comparison after it.
  ChangedMigration:
    (include): Migration
    tiers[]:
      (about): This store's classes at the source.
      class, bucket: string
      is_certain: boolean
  Proof:
    proved, unproved: string[]
    count_is_higher?: boolean -- Whether the finish needs `accept_count`.
  MigrationPlan:
    bucket: string
    state: MigrationState | null -- Null before the start.
    refusal: string | null -- Why it cannot start.
    settings: string[] -- Those that are carried over.
    problems[]:
      setting, reason: string
      blocks: boolean
    restricts_remote: boolean -- Whether the start will close the remote to other accounts.
  SourceCount:
    objects, versions, delete_markers, bytes, unusable_ids, archived: integer
    archived_keys: string[] -- Up to 10.
    next: Cursor | null
