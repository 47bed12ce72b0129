#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What the slowest of a hundred requests wait for: work in the background, one slow disk of six, too many connections.

    tests/bench/tail.py [--seconds N] [--rounds N] [--data DIR] [--dry]

Small GETs beside a large upload, a scrub, a compaction and a repair, each after the same on a quiet server. The slow disk:
tests/durability/slow_disk.c is preloaded into the server and makes each read of the last of six directories take 200 ms, in turns with
none of it. Overload: rates and latencies of objects of 4 KiB at 32 to 10,000 connections. Writes the section "Tail" of
the summary report, and each round to details/tail.md; --dry: prints only.
"""
import argparse
import json
import os
import shutil
import statistics
import subprocess
import time

from tests.bench import document
from tests.harness import preload
from tests.harness.paths import binary
from tests.harness.server import Server

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SLOW_MS = 200
SIZES = {"4KiB": 4000, "32KiB": 1000, "1MiB": 100}  # objects
CONNECTIONS = (32, 320, 1000, 3200, 10000)  # with the last one some are refused
PACK_SECONDS = 60
DEAD_BYTES = "cairn_disk_dead_bytes"  # freed, and not yet given back by compaction
DEAD_OBJECTS, DEAD_BYTES_MIN = 16000, 100 << 20


def bench(server, op, size, objects, connections, *more):
    command = [binary(), "bench", op, "--bucket", f"tail-{size.lower()}", "--size", size, "--objects", str(objects), "--concurrency",
               str(connections), "--sign", "unsigned", "--keep", "--endpoint", server.url, "--json", *more]
    return json.loads(subprocess.run(command, env=server.client_environment(), capture_output=True, text=True).stdout)


def times(result, op):
    return f"{result['latency'][op]['p50_ms']:.2f} / {result['latency'][op]['p99_ms']:.2f}"


class SlowDisk:
    """Environment of a server, one of whose directories can be made slow."""

    def __init__(self, folder):
        self.file = os.path.join(folder, "slow")
        self.env = preload.slow_disk(folder, self.file)

    def set(self, folder, ms):
        with open(f"{self.file}.new", "w", encoding="utf-8") as f:
            f.write(f"{ms} {os.path.realpath(folder)}\n")
        os.rename(f"{self.file}.new", self.file)
        time.sleep(0.3)  # it looks every 100 ms


def pack_wait(server, objects):
    """Until objects of 4 KiB have left the metadata."""
    deadline = time.monotonic() + PACK_SECONDS
    while server.metric("cairn_objects_packed_total") < objects * 9 // 10:
        if time.monotonic() > deadline:
            raise SystemExit(f"the objects are not packed after {PACK_SECONDS} s")
        time.sleep(0.5)


def compared(name, quiet, busy):
    """Markdown rows of GETs: the ratio of the medians, and each round."""
    p99 = [statistics.median(r["latency"]["get"]["p99_ms"] for r in found) for found in (quiet, busy)]
    return (f"| {name} | {p99[1] / p99[0]:.2f} |", f"| {name} | " +
            " | ".join(", ".join(times(r, "get") for r in found) for found in (quiet, busy)) +
            f" | {sum(r['failed'] for r in quiet + busy)} |")


def slow_disk(server, slow, options):
    """Rows of compared(): each size without and with the slow disk, in turns."""
    for size, objects in SIZES.items():
        bench(server, "put", size, objects, 16)
    pack_wait(server, SIZES["4KiB"])
    rows = []
    for size, objects in SIZES.items():
        results = {0: [], SLOW_MS: []}
        for _ in range(options.rounds):
            for ms, found in results.items():
                slow.set(server.disks[-1], ms)
                found.append(bench(server, "get", size, objects, 8, "--prepared", "--duration", f"{options.seconds}s"))
                time.sleep(1.5 if ms else 0)
        slow.set(server.disks[-1], 0)
        rows.append(compared(f"{size}, one of six disks slow", *results.values()))
        print(*rows[-1], sep="\n", flush=True)
    return rows


# Works: each begins one and yields; then it says whether the work is still under way, and ends it.


def upload(server):
    """Of 5 GiB at a time, the most that one PUT may bring."""
    command = [binary(), "bench", "put", "--bucket", "tail-upload", "--size", "5GiB", "--objects", "1000", "--concurrency", "1", "--sign",
               "unsigned", "--keep", "--endpoint", server.url]
    with subprocess.Popen(command, env=server.client_environment(), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        yield
        under_way = process.poll() is None
        process.kill()
    yield under_way


def scrub(server):
    server.ask("scrub", "start")
    yield
    yield True  # at 8 MiB/s a pass takes minutes


def compaction(server):
    """Two of three objects are deleted out of the disks' logs."""
    bench(server, "put", "64KiB", DEAD_OBJECTS, 16)
    s3 = server.s3(timeout=600)
    keys = s3.list_all("tail-64kib")
    for at in range(0, len(keys), 1000):
        s3.delete_all("tail-64kib", [key for i, key in enumerate(keys[at:at + 1000]) if i % 3 > 0])
    deadline, most, now = time.monotonic() + 120, 0, 0
    while now < DEAD_BYTES_MIN or now > most - DEAD_BYTES_MIN // 10:  # first they are freed, then given back
        if time.monotonic() > deadline:
            raise SystemExit(f"no compaction after two minutes: {most} bytes were dead, {now} are")
        time.sleep(0.2)
        now = server.metric(DEAD_BYTES)
        most = max(most, now)
    yield
    after = server.metric(DEAD_BYTES)
    print(f"dead bytes of the logs: {most:,} at most, {now:,} before the GETs, {after:,} after")
    yield 0 < after < now


def repair(server):
    disk = server.disks[-2]
    shutil.rmtree(disk)
    time.sleep(2)  # the server finds out
    os.makedirs(disk)
    server.ask("disk", "replace", disk)
    yield
    yield server.metric("cairn_repair_queue_extents") > 0


def beside(server, options):
    """Rows of compared(): GETs of 4 KiB on a quiet server, and beside work that was begun a moment ago."""
    rows = []
    works = {"uploads of 5 GiB, one at a time": upload, "a scrub": scrub, "compaction": compaction, "the repair of a lost disk": repair}
    for name, begin in works.items():
        quiet, busy = [], []
        for work, found in ((None, quiet), (begin(server), busy)):
            if work:
                next(work)
            time.sleep(1)
            for _ in range(options.rounds):
                found.append(bench(server, "get", "4KiB", SIZES["4KiB"], 8, "--prepared", "--duration", f"{options.seconds}s"))
            if work and not next(work):
                name += " (over before the end)"
        rows.append(compared(f"4KiB, beside {name}", quiet, busy))
        print(*rows[-1], sep="\n", flush=True)
    return rows


def overload(server, options):
    rows = []
    for op in ("get", "put"):
        results = []
        for connections in CONNECTIONS:
            more = ["--prepared"] if op == "get" else ["--prefix", f"over{connections}/"]
            results.append(bench(server, op, "4KiB", SIZES["4KiB"], connections, "--duration", f"{2 * options.seconds}s", *more))
        peak = max(r["requests_per_second"] for r in results)
        for connections, r in zip(CONNECTIONS, results):
            rate = r["requests_per_second"]
            rows.append(f"| {op.upper()} | {connections:,} | {rate:,.0f} | {100 * rate / peak:.0f}% | {times(r, op)} | "
                        f"{r['refused']:,} | {r['failed']} |")
            print(rows[-1], flush=True)
    return rows


def rounds_page(load, rows):
    return ["# Tail: each round", "", document.source("make bench-tail", ROOT), "",
            f"Six directories; load average before it {load:.1f}. GETs over 8 connections, p50 / p99 in ms of each round.",
            f"The slow disk takes {SLOW_MS} ms for each read; with it and without it in turns.", "",
            "| object | quiet | meanwhile | failed |", "|---|---|---|---|", *(row for _, row in rows)]


def section(link, rows, overload_rows):
    return ["## Tail", "", f"{document.source('make bench-tail')} Each round: {link}.", "",
            "| GETs over 8 connections | p99, times that of the quiet server (goal: at most 3) |", "|---|---|", *(row for row, _ in rows), "",
            "**Overload.** Objects of 4 KiB. Goals: 80% of the peak at ten times its connections; none refused up to 1,000.",
            "A refused request (503 SlowDown) is sent again after a second.", "",
            "| | connections | succeeded/s | of the peak | p50 / p99 ms | refused | failed |", "|---|---|---|---|---|---|---|",
            *overload_rows]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=4)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--data", default=os.path.join(ROOT, "build", "tail"))
    parser.add_argument("--dry", action="store_true")
    options = parser.parse_args()
    load = os.getloadavg()[0]
    shutil.rmtree(options.data, ignore_errors=True)
    os.makedirs(options.data)
    try:
        slow = SlowDisk(options.data)
        with Server([os.path.join(options.data, f"disk{i}") for i in range(1, 7)], env=slow.env) as server:
            slow_rows = slow_disk(server, slow, options)
            overload_rows = overload(server, options)
            beside_rows = beside(server, options)
    finally:
        shutil.rmtree(options.data, ignore_errors=True)
    rows = beside_rows + slow_rows
    if options.dry:
        print("\n".join(rounds_page(load, rows) + section("", rows, overload_rows)))
    else:
        document.replace(section(document.write_raw("tail", rounds_page(load, rows)), rows, overload_rows))


if __name__ == "__main__":
    main()
