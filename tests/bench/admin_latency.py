#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Measures how long `cairn status` takes in a cluster beside each of the slowest admin commands.

The exit status is 1 if one call of the new program takes longer than the target.
"""
import argparse
import functools
import json
import os
import statistics
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.s3http import S3
from tests.recovery.stores import ACCESS, SECRET, Cluster, RecoveryWorld, ok

TARGET_MS = 1000
PART_BYTES = 64 << 20


def link(address: str) -> S3:
    host, port = address.split(":")
    return S3(host, int(port), ACCESS, SECRET, timeout=600)


def fill(cluster: Cluster, options: argparse.Namespace) -> None:
    s3, admin = link(cluster.endpoint()), link(cluster.admin)
    s3.make_bucket("large")
    s3.multipart_put("large", "object", [os.urandom(PART_BYTES)] * (options.gibibytes * (1 << 30) // PART_BYTES))
    for number in range(options.buckets):
        s3.make_bucket(f"bucket-{number}")
    for number in range(options.users):
        ok(admin.request("POST", "/admin/v1/users", body=json.dumps({"name": f"user-{number}", "policy": "readwrite"}).encode()))


def loads(cluster: Cluster) -> dict[str, Callable[[], object]]:
    def get(target: str) -> Callable[[], object]:
        path, _, query = target.partition("?")
        return lambda: ok(link(cluster.admin).request("GET", f"/admin/v1/{path}", query))

    def change_user() -> None:
        cluster.run("user", "create", "bench")
        cluster.run("user", "delete", "bench")

    return {"nothing": functools.partial(time.sleep, 0.1), "explain without pages": get("explain?bucket=large&key=object"),
            "user create and delete": change_user, "user list": get("users"), "access report": get("access/broad"),
            "usage": get("usage"), "space": get("space")}


def repeat(load: Callable[[], object], stop: threading.Event) -> None:
    while not stop.is_set():
        load()


def status_times(cluster: Cluster, load: Callable[[], object], seconds: float) -> list[float]:
    """Milliseconds for each call, including the start of the command."""
    times: list[float] = []
    stop = threading.Event()
    with ThreadPoolExecutor() as pool:
        script = pool.submit(repeat, load, stop)
        end = time.monotonic() + seconds
        try:
            while (start := time.monotonic()) < end:
                cluster.run("status")
                times.append((time.monotonic() - start) * 1000)
        finally:
            stop.set()
    script.result()
    return times


def measure(name: str, program: str | None, options: argparse.Namespace) -> float:
    """Returns the slowest call."""
    slowest = 0.0
    with RecoveryWorld() as world:
        cluster = Cluster(world, program=program)
        fill(cluster, options)
        for beside, load in loads(cluster).items():
            times = status_times(cluster, load, options.seconds)
            print(f"{name}, beside {beside}: {len(times)} calls, median {statistics.median(times):.0f} ms, slowest {max(times):.0f} ms",
                  flush=True)
            slowest = max(slowest, *times)
    return slowest


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--old", type=Path, metavar="PROGRAM", help="also measure a cluster of this program")
    parser.add_argument("--seconds", type=float, default=10, help="beside each command (default: 10)")
    parser.add_argument("--gibibytes", type=int, default=2, help="of the object that is explained (default: 2)")
    parser.add_argument("--buckets", type=int, default=5000, help="(default: 5000)")
    parser.add_argument("--users", type=int, default=3000, help="(default: 3000)")
    options = parser.parse_args()
    if options.old:
        measure("old", str(options.old.resolve()), options)
    slowest = measure("new", None, options)
    print(f"The slowest call took {slowest:.0f} ms, and the target is {TARGET_MS} ms.")
    sys.exit(slowest > TARGET_MS)


if __name__ == "__main__":
    main()
