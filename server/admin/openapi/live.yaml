title: Traffic, traces and logs
description: >-
  For `traffic`, `trace/all` and `audit`, the leader collects answers from the other processes. That takes up to a second, or four if one
  does not respond. `cairn support bundle` collects `config`, `log` and `topology`.
routes:
  GET traffic:
    summary: Returns recent request, error and byte rates.
    description: >-
      A request counts when it ends, and its bytes as they are transferred. Each gateway keeps its history in memory, and loses it when
      it stops.
    query:
      seconds?: integer -- How far to look back, from 2 to 900. The default is 300.
    returns: Traffic
  GET trace:
    summary: Returns recent S3 requests of this process.
    description: >-
      `cairn server` and gateways serve this route. The first request, without `after`, returns no lines. Recording continues for 10 s
      after each request, and keeps at most 4,096 lines or 4 MiB.
    query:
      after?: integer -- The `last` of the previous response.
      (include): TraceFilter
    returns:
      instance: integer -- It changes when the process restarts, and line numbers start again.
      last: integer -- The number of the last line examined.
      (include): TraceProgress
      lines: TraceLine[]
    errors:
      409: This process does not serve S3.
  GET trace/all:
    summary: Returns recent S3 requests of all gateways.
    description: It works like `trace`.
    query:
      after?: string -- The `cursor` of the previous response.
      (include): TraceFilter
    returns:
      cursor: string
      (include): TraceProgress
      lines: GatewayTraceLine[]
      silent: SilentProcess[]
    errors:
      400: With more than about 100 gateways, a cursor refers to the memory of the leader. After a change of leader, start again without it.
  GET audit:
    summary: Searches the audit files of gateways and voters.
    description: >-
      Each process reads at most 1 MiB for a page, so a page may be empty and still have `next`. A silent process is left out of the
      following pages.
    query:
      bucket?, key?, prefix?, since?, until?: string
      user?: string -- A name or an access key.
      operation?: string -- A part of its name.
      refused?: boolean
      limit?: integer -- At most 500. The default is 100.
      after?: Cursor
    returns: AuditPage
  GET config:
    summary: Returns this process's options, without secrets. The fields are not stable.
    returns: Config
  GET log:
    summary: Returns this process's recent log lines, without the access log.
    returns:
      log?: string -- It is absent if the lines are not valid UTF-8.
  GET topology:
    summary: Returns the cluster map and the voter's state. The fields are not stable.
    query:
      paged?: boolean -- A page then has up to 1,000 groups, and the first has all disks.
      after?: Cursor
    returns: Topology

types:
  SilentProcess:
    (about): A process whose answer is missing. A gateway that stopped more than five minutes ago is not listed.
    node, reason: string
  Traffic:
    step_seconds, gateways: integer
    active: integer -- Requests in progress.
    points: TrafficPoint[] -- The oldest comes first.
    silent: SilentProcess[]
  TrafficPoint:
    time_ms: integer -- When the step ended.
    requests, client_errors, server_errors, received_bytes, sent_bytes: number -- Per second.

  TraceFilter:
    bucket?: string
    status?: string -- Three digits, or a class such as `5xx`.
  TraceProgress:
    more: boolean -- Whether more lines are available.
    dropped: integer -- Lines after `after` that were discarded, regardless of the filters.
  TraceLine:
    time_ms, status, received, sent: integer
    id, method, op, bucket, key, code, principal, peer: string
    cut: boolean -- Whether the response was interrupted.
    us: integer -- The duration in microseconds.
  GatewayTraceLine:
    (include): TraceLine
    node: string

  AuditPage:
    records: AuditRecord[] -- The newest comes first. Within one process, they are ordered by the end of their requests.
    next: Cursor | null
    searched: integer -- On the first page, how many processes have an audit file.
    unaudited: string[] -- On the first page, the processes that have none.
    lost: integer -- Records that the log reports as dropped, in the part that this page covers.
    unreadable: integer -- Lines in that part that are not records.
    skipped_files: integer -- Gzipped files that this page passed over. Only `cairn audit find` reads them.
    silent: SilentProcess[]
  AuditRecord:
    (about): docs/reference/monitor.md explains the fields. Those that do not apply are absent.
    id, node: string
    time: time
    kind: enum(request, entry, source, admin, lost)
    operation?, bucket?, key?, version_id?, error?, principal?, access_key?, address?, method?, uri?, user_agent?, query?, body?: string
    size?, status?, received?, sent?, ms?, count?: integer
    delete_marker?, cut?: boolean
    decision?:
      effect: enum(Allow, Deny)
      action: string
      by: enum(root, user-policy, bucket-policy, acl, rule)
      policy?, sid?, reason?: string
      statement?: integer

  Config:
    version, role: string
    cluster_id, node_id: Id
    erasure: Scheme
    data, config, audit_file, audit_target, traces_endpoint, listen, advertise, s3_listen, admin_listen, tls_cert: string | null
    zone, rack, name, region, signature_v2, minio_admin, bucket_defaults, bucket_etag, metadata_reads: string | null
    join, domains, website_domains, start_without, dirs, medium: string[]
    any_region, tls, metrics_auth, metrics_names: boolean
    threads: integer
  Topology:
    next: Cursor | null
    revision: integer
    voter:
      leading, serving: boolean
      term, commit_index, applied_index, generation, log_bytes, checkpoint_index: integer
      members[]:
        node: string
        votes, leads, self: boolean
        match_index: integer
    disks[]:
      id, node: Id
      removed: boolean
      bytes: integer
      zone, rack, path: string
      medium: Medium | null
    groups[]:
      id, epoch: integer
      class: Scheme
      medium: Medium | null
      writable: boolean
      disks: Id[]
