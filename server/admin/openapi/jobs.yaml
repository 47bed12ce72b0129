title: Jobs
routes:
  GET jobs:
    summary: Lists jobs, the unfinished ones first.
    query:
      after?: Cursor
    returns:
      jobs: Job[]
      next: Cursor | null
  POST jobs:
    summary: Starts a batch job, clone or snapshot.
    body:
      kind: enum(delete, copy, tag, restore-version, change-class, repack, compress, expand, verify, reencrypt, undo, rename, clone,
        snapshot)
      source: Place
      target?: Place -- For `copy`, `rename`, `clone` and `snapshot`.
      report?: Place
      rate?: integer -- Rows per second, up to 1,000,000.
      dry_run?, all_versions?: boolean
      list?: boolean -- The job waits for its keys, which `jobs/keys` takes.
      tags?: map<string> -- For `tag`.
      class?: string -- For `change-class`.
      time?: string -- For `undo`, `clone` and `snapshot`. It is a time in UTC, or an age such as `15m`.
      mode?: ReencryptMode -- For `reencrypt`, like the following fields.
      key?: string
      bucket_key?, seal?: boolean
    returns:
      (include): Job
      warning?: string -- When a clone or snapshot is started below format level 11.
    errors:
      400: A field does not apply to the kind or has the wrong type, including null.
      409: Some voter or gateway runs a release without jobs, encryption or compression.
  GET jobs/show:
    summary: Shows a job.
    query:
      name: integer -- Its number.
    returns: Job
  POST jobs/keys:
    summary: Uploads part of a job's key list.
    body:
      id: integer
      before: integer -- The number of keys already sent.
      keys[]:
        key: string
        version_id?: string
      last?: boolean -- True in the final request.
    returns: Job
  POST jobs/state:
    summary: Pauses, resumes or cancels a job.
    body:
      id: integer
      action: enum(pause, resume, cancel)
    returns: Job

types:
  ReencryptMode: enum(keep, sse-s3, sse-kms, dsse)
  JobPlace:
    bucket: string
    prefix: string | null
  Job:
    id: integer
    kind: enum(lifecycle, delete, copy, tag, restore-version, change-class, verify, undo, clone, rename, inventory, usage, reencrypt,
      repack, upgrade, compress, expand, migrate, migrate-verify)
    state: enum(preparing, running, paused, ending, done, failed, canceled)
    why: string | null -- The reason for a failure.
    owner: enum(root, bucket) -- `bucket` means that the store started it, usually for a bucket's configuration.
    dry_run: boolean
    source, target, report: JobPlace | null
    began, ended: time | null
    encryption?:
      (about): Only for `reencrypt`.
      mode: ReencryptMode
      key: string | null
      bucket_key, seal: boolean
    seen, done, bytes, changed, failed, customer_key, as_is: integer -- See docs/reference/protect.md.
    skipped?:
      (about): Only for `compress` and `expand`. See docs/reference/storage-classes.md.
      small, encrypted, tiered, shared, incompressible: integer
    failures: map<integer> -- The count of each result.
    total: integer | null -- Null if it is unknown.
    rows_per_second: integer
    eta_seconds: Eta
    total_bytes?: integer | null -- Only for a migration, like `passed_bytes`.
    passed_bytes?: integer
    waiting?: string | null -- What the job is waiting for.
    samples: ReportLine[]
    ranges[]:
      done: boolean
      worker, at: string | null
      seen: integer
  ReportLine: string | null -- A line of the job's report, or null if it is not valid UTF-8.
