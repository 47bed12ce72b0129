#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""`cairn export` beside GETs of the same objects, in turns. The goal is half their rate.

Each object is read once, from the page cache. The GETs discard the bytes. The export's time includes its start, its replay, and writing
and syncing the files, so it is measured with a target in memory and with one on the store's file system.
"""
import argparse
import os
import shutil
import statistics
import tempfile
import time

from tests.bench.bench_command import bench
from tests.harness.server import Server

LOADS = (("10MiB", 100, 8), ("256KiB", 4000, 32), ("4KiB", 30_000, 32))  # size, objects, connections
GOAL = 0.5


def load_rate(server, *words):
    result = bench(server.url, {**os.environ, **server.key_variables}, *words, "--sign", "unsigned", "--keep")
    if result["failed"]:
        raise SystemExit(f"{result['failed']} requests failed: {result['failure']}")
    return result["requests_per_second"]


def export_rate(server, parent, count):
    folder = tempfile.mkdtemp(dir=parent)
    try:
        os.sync()
        start = time.monotonic()
        done = server.world.cairn("export", *server.disks, "--to", folder, "--scratch", server.base)
        if done.returncode != 0 or f"Exported {count} objects" not in done.stdout.replace(",", ""):
            raise SystemExit(done.stdout + done.stderr)
        return count / (time.monotonic() - start)
    finally:
        shutil.rmtree(folder)


def rows(size, count, connections, options):
    load = ("--size", size, "--objects", str(count), "--concurrency", str(connections))
    with Server(6) as server:
        targets, turns = {"memory": options.memory, "disk": server.base}, []
        load_rate(server, "put", *load)
        for _ in range(options.rounds):
            gets = load_rate(server.start() if server.missing() else server, "get", "--prepared", *load)
            server.stop()
            turns.append({"get": gets} | {name: export_rate(server, parent, count) for name, parent in targets.items()})
    for name in targets:
        ratios = [turn[name] / turn["get"] for turn in turns]
        rates = " | ".join(f"{statistics.median(turn[which] for turn in turns):,.0f}" for which in ("get", name))
        verdict = "yes" if statistics.median(ratios) >= GOAL else "**no**"
        spread = f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
        yield f"| {count:,} of {size} | {name} | {rates} | {spread} | {verdict} |"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--memory", default="/dev/shm", help="a folder in memory with 1.1 GiB of room")
    options = parser.parse_args()
    print("| Objects | Target | GET/s | Exported/s | Ratio (range) | At least half |\n|---|---|---|---|---|---|")
    for load in LOADS:
        for row in rows(*load, options):
            print(row, flush=True)
    print(f"\n{os.cpu_count()} cores, load average {os.getloadavg()[1]:.1f}")


if __name__ == "__main__":
    main()
