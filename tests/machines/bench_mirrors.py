#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Compares the rate of small PUTs with one --metadata-dir on each of three machines, and with two. CAIRN_BINARY names another program.

The directories are separate file systems in memory. Each of their syncs is delayed, which models devices that work in parallel.
"""
import argparse
import statistics
import sys

from tests.bench.bench_command import bench
from tests.harness.preload import slow_disk
from tests.machines.client import S3_PORT
from tests.machines.machine import mount_memory
from tests.machines.rig import ACCESS_KEY, FOLDER, SECRET_KEY
from tests.machines.supervised import stopped_machines

RATIO_MIN = 0.9


def put_rate(mirror_count, options):
    with stopped_machines("2,2,2") as cluster:
        switch = FOLDER / "slow"
        switch.write_text(f"{options.sync_ms} {FOLDER / 'ssd'}")
        cluster.rig.environment.update(slow_disk(FOLDER, switch, syncs=True))
        for machine in cluster.machines:
            folders = [FOLDER / "ssd" / f"{machine}-{number}" for number in range(mirror_count)]
            for folder in folders:
                mount_memory(folder, "mode=700,size=4096m")
            cluster.start(machine, *(word for folder in folders for word in ("--metadata-dir", folder)))
        cluster.await_complete()
        cluster.await_mirrors(mirror_count)
        url = f"http://{cluster.leader().network.client_address}:{S3_PORT}"
        result = bench(url, {"CAIRN_ACCESS_KEY": ACCESS_KEY, "CAIRN_SECRET_KEY": SECRET_KEY}, "put", "--size", "4KiB", "--concurrency",
                       str(options.connections), "--duration", f"{options.seconds}s")
        assert result["failed"] == 0, result
        return result["requests_per_second"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--connections", type=int, default=32)
    parser.add_argument("--sync-ms", type=int, default=1)
    options = parser.parse_args()
    ratios = []
    for _ in range(options.runs):
        single, mirrored = put_rate(1, options), put_rate(2, options)
        ratios.append(mirrored / single)
        print(f"one directory {single:.0f}/s, two {mirrored:.0f}/s", flush=True)
    print(f"ratio {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}; at least {RATIO_MIN})")
    return statistics.median(ratios) < RATIO_MIN


if __name__ == "__main__":
    sys.exit(main())
