# Types that several subjects use.
types:
  Error:
    error: string -- A message for people, which may change.
  Cursor: string -- A position in a list. Pass the `next` of one page as `after` to get the following one.
  Id: string -- The 32 hexadecimal digits that identify a store, process, disk or extent.
  Scheme: string -- An erasure scheme K+M, such as `4+2`.
  Duration: string -- A number with a unit, such as `10m`, `12h` or `90d`.
  Medium: enum(hdd, ssd, nvme) -- See docs/reference/storage-classes.md.
  Role: enum(metadata, storage-node, gateway) -- What a process of a cluster does.
  Eta: integer | null -- The seconds until the work is done, or null if there is no estimate.
  Settings: map<string> -- The settings of a connection to another service. One of them is `url`.
  ShownSettings: map<string | null> -- Settings in which secrets are null.
  Accounts: string[] | null -- Up to 100 accounts that may use it, each by its owner's name, or null for all.
  Named:
    name: string
  Gone:
    (about): An empty object, because another request deleted the resource right after this one changed it.
  Place:
    bucket: string
    prefix?: string
  Tolerance:
    (about): How many may fail at once. See docs/reference/status.md.
    disks, machines, zones: integer
  Strength:
    (about): Stripes by their redundancy. `missing_3` and above are present only if they are not 0.
    full, smaller_code, missing_1, missing_2, unreadable: integer
    missing_3?, missing_4?, missing_5?, missing_6?: integer
  RunState: enum(none, running, done, failed)
  Run:
    run: integer -- The number of the run, counted from 1 since the server started.
    started?: boolean -- Only after a POST. It says whether this request started the run.
    state: RunState
    started_ms, ended_ms: integer -- A timestamp, or 0 if it has not been reached.
  Permission: enum(READ, WRITE, READ_ACP, WRITE_ACP, FULL_CONTROL)
