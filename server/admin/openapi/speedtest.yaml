title: Speed test
routes:
  GET speedtest:
    summary: Shows the current or last speed test.
    description: A test stops if nobody asks for it for 20 seconds.
    returns: Speedtest
  POST speedtest:
    summary: Starts a speed test.
    body:
      only?: enum(disks, links, s3)
      duration_ms?: integer -- Of each measurement, from 1,000 to 60,000. The default is 5,000.
      object_bytes?: integer -- From 1 KiB to 1 GiB. The default is 16 MiB.
      concurrency?: integer -- At each gateway, from 1 to 256. The default is 16.
      space_bytes?: integer -- The most space to use for each disk, at least 16 MiB. The default is 4 GiB.
      force?: boolean -- Run even if the store is degraded or nearly full.
    returns: Speedtest
    errors:
      409: Another test is running, an upgrade is under way, or the store is degraded or nearly full.
  POST speedtest/stop:
    summary: Asks the speed test to stop and clean up.
    body:
      id?: Id -- Stop only this test.
    returns: Speedtest

types:
  Speedtest:
    state: enum(idle, running, done, stopped, failed) -- If it is idle, this leader has run no test, and there are no other fields.
    id?: Id
    error?: string -- Why it stopped or failed. A single measurement that fails has an error in its own row instead.
    step?: enum(disks, links, put, get, cleanup)
    step_number?, step_count?: integer
    is_cleaned_up?: boolean -- Only at the end. If it is false, the leader keeps trying to remove the test bucket.
    duration_ms?, object_bytes?, concurrency?, space_bytes?: integer
    data_shards?, parity_shards?: integer -- The scheme of the test's objects.
    medium?: string | null -- Their medium.
    disks?[]:
      id: Id
      node, medium: string | null
      path: string
      write_bytes_per_second?, syncs_per_second?: integer
      read_bytes_per_second?: integer -- It is missing if the file system has no direct I/O.
      error?: string
    links?[]:
      from, to: string
      bytes_per_second?: integer -- In each direction, with both in use.
      round_trip_us?: integer
      error?: string
    put?, get?: SpeedtestOperation
    skipped?[]:
      part: enum(links, s3)
      reason: string
    outliers?[]:
      kind: SpeedtestSubject
      name: string
      measure: enum(write, read, sync, transfer)
      value, peers: integer -- In syncs or bytes per second.
    bottlenecks?[]:
      operation: enum(put, get)
      kind: SpeedtestSubject
      name: string -- The hardware that sets the lowest limit.
      limit_bytes_per_second: integer
      is_saturated: boolean -- If it is false, S3 stayed below half of the limit, so the processors or the time per request set the pace.
  SpeedtestSubject:
    (values):
      disk: One disk.
      machine: The network of one machine, with all its partners.
      link: The link between two machines.
  SpeedtestOperation:
    bytes_per_second, objects_per_second, elapsed_us: integer
    gateways[]:
      node: string
      bytes_per_second: integer
      objects?, elapsed_us?, median_us?, p99_us?: integer
      refused?: integer -- The number of SlowDown responses.
      error?: string
