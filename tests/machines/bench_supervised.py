#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Measures how soon machines of `cairn server --cluster` serve S3, and what an idle one uses. CAIRN_BINARY names another program.

The time runs from the last machine's start until a PUT has succeeded through each. Memory is the sum of the resident sets of a machine's
processes, so shared pages count several times. Disks are in memory.
"""
import argparse
import os
import statistics
import sys
import time
from pathlib import Path

from tests.harness.waiting import until
from tests.machines.client import BUCKET, ONE_CALL, Client
from tests.machines.supervised import SERVER, children_of, stopped_machines
from tests.machines.survival import store

LIMITS = {"first start, s": 15, "restart, s": 15, "idle memory, MiB": 200, "idle CPU, % of a core": 2}
HEAD_START_SECONDS, SETTLE_SECONDS = 3, 20


def time_start(cluster):
    for machine in cluster.machines[1:]:
        cluster.start(machine)
    time.sleep(HEAD_START_SECONDS)
    started = time.monotonic()
    cluster.start(cluster.machines[0])
    until("all are ready", lambda: all(cluster.probe(machine) == 200 for machine in cluster.machines))
    Client(cluster.machines[0]).make_bucket(BUCKET)
    store(cluster.machines, [ONE_CALL])
    return time.monotonic() - started


def usage_of(machine):
    """CPU seconds and resident MiB."""
    pids = [machine.processes[SERVER].pid, *children_of(machine).values()]
    rows = [Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in pids]
    return (sum(int(row[11]) + int(row[12]) for row in rows) / os.sysconf("SC_CLK_TCK"),
            sum(int(row[21]) for row in rows) * os.sysconf("SC_PAGESIZE") / 2**20)


def measure(disks, idle_seconds):
    """In the order of LIMITS, for the machine that uses most."""
    with stopped_machines(disks) as cluster:
        first_start = time_start(cluster)
        time.sleep(SETTLE_SECONDS)
        before = [usage_of(machine) for machine in cluster.machines]
        time.sleep(idle_seconds)
        after = [usage_of(machine) for machine in cluster.machines]
        cluster.kill_all()
        return (first_start, time_start(cluster), max(memory for _, memory in after),
                max(100 * (end[0] - start[0]) / idle_seconds for start, end in zip(before, after, strict=True)))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--disks", default="4x65536,4x65536,4x65536", help="of each machine; a nearly full one is checked more often")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--idle-seconds", type=int, default=60)
    options = parser.parse_args()
    runs = [measure(options.disks, options.idle_seconds) for _ in range(options.runs)]
    results = dict(zip(LIMITS, zip(*runs, strict=True), strict=True))
    for name, values in results.items():
        print(f"{name:24}{statistics.median(values):7.1f}  ({min(values):.1f} to {max(values):.1f}; limit {LIMITS[name]})")
    return any(max(values) > LIMITS[name] for name, values in results.items())


if __name__ == "__main__":
    sys.exit(main())
