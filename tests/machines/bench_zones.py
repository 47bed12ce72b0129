#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What distance costs six machines in three zones that are 10 ms apart. The client is in another zone than the leader. It needs root."""
import statistics
import time

from tests.harness.waiting import until
from tests.machines import faults
from tests.machines.client import BUCKET, INLINE, ONE_CALL, STREAMED, Client, Shape
from tests.machines.load import Load
from tests.machines.survival import assert_ok, store
from tests.machines.zone_cases import far_share, three_zones, zone

ROUND_TRIP_MS = 10
TINY = Shape("tiny", 200)  # too small to be packed
REQUEST_COUNT, PACKED_COUNT = 100, 400
OUTAGE_SECONDS = 15


def print_round_trips(name, results):
    assert_ok(results)
    counts = sorted(result.seconds * 1000 / ROUND_TRIP_MS for result in results)
    print(f"| {name} | {statistics.median(counts):.1f} round trips, and {counts[len(counts) * 9 // 10]:.1f} for the slowest tenth |")


def measure_requests(cluster, machine):
    client = Client(machine)
    writes = store([machine], [TINY] * REQUEST_COUNT)
    print_round_trips("PUT of 200 bytes", writes)
    print_round_trips("GET of 200 bytes", [client.read(write.key, TINY) for write in writes])
    writes = store([cluster.leader()], [INLINE] * PACKED_COUNT)[:REQUEST_COUNT]
    until("the objects are packed", lambda: cluster.query("explain", BUCKET, writes[-1].key).get("extents"))
    print_round_trips("GET of a packed object", [client.read(write.key, INLINE) for write in writes])
    writes = store([machine], [STREAMED] * 24)
    print(f"| GET of 3 MiB | {far_share(cluster, machine, writes):.2f} bytes between zones for each byte |")


def measure_outage(cluster, name, label):
    inside = zone(cluster, name)
    outside = cluster.others(*inside)
    with Load(outside, [TINY, ONE_CALL], interval_seconds=0.1) as load:
        load.await_writes(len(outside))
        with faults.between(inside, outside):
            time.sleep(OUTAGE_SECONDS)
    failed_count = sum(not result.ok for result in load.results)
    print(f"| {label} | {max(result.seconds for result in load.results):.1f} s for the slowest request; {failed_count} failed |")
    cluster.await_connected()
    cluster.command("status", "--wait", "120s", "--spread")


def main():
    with three_zones(round_trip_ms=ROUND_TRIP_MS) as cluster:
        print("| Case | Cost |\n|---|---|")
        other_zone = next(name for name in "abc" if name != cluster.leader().zone)
        measure_requests(cluster, zone(cluster, other_zone)[0])
        measure_outage(cluster, other_zone, "A zone is cut off")
        measure_outage(cluster, cluster.leader().zone, "The leader's zone is cut off")


if __name__ == "__main__":
    main()
