#!/usr/bin/env -S PYTHONPATH=. /usr/bin/python3 -B
"""Measures how long `cairn status` takes in a cluster while a script creates and deletes users."""
import argparse
import statistics
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.recovery.stores import Cluster, RecoveryWorld

TARGET_MS = 100


def change_users(cluster: Cluster, stop: threading.Event) -> None:
    while not stop.is_set():
        cluster.run("user", "create", "bench")
        cluster.run("user", "delete", "bench")


def measure(program: str | None, seconds: float) -> list[float]:
    """Milliseconds for each call, including the start of the command."""
    times: list[float] = []
    stop = threading.Event()
    with RecoveryWorld() as world, ThreadPoolExecutor() as pool:
        cluster = Cluster(world, program=program)
        script = pool.submit(change_users, cluster, stop)
        end = time.monotonic() + seconds
        try:
            while (start := time.monotonic()) < end:
                cluster.run("status")
                times.append((time.monotonic() - start) * 1000)
        finally:
            stop.set()
        script.result()
    return times


def report(name: str, times: list[float]) -> None:
    slow = sum(took > TARGET_MS for took in times)
    print(f"{name}: {len(times)} calls, median {statistics.median(times):.0f} ms, slowest {max(times):.0f} ms, {slow} over {TARGET_MS} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--old", type=Path, metavar="PROGRAM", help="also measure a cluster of this program")
    parser.add_argument("--seconds", type=float, default=10, help="for each program (default: 10)")
    options = parser.parse_args()
    if options.old:
        report("old", measure(str(options.old.resolve()), options.seconds))
    report("new", measure(None, options.seconds))


if __name__ == "__main__":
    main()
