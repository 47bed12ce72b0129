#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""How fast jobs and the upkeep of small objects go, and what clients notice of a lifecycle pass.

    tests/bench/jobs.py [--objects N] [--data DIR] [--dry]

Writes the section "Jobs" of the summary report; --dry: prints only.
"""
import argparse
import json
import os
import shutil
import statistics
import subprocess
import time
from typing import Any

from tests.bench import document
from tests.harness.paths import binary
from tests.harness.s3http import md5_base64
from tests.harness.server import Server
from tests.harness.server_world import ROOT  # it says where the next two are

Json = dict[str, Any]
ROUND_S = 5
QUIET_ROUNDS = 4  # before the pass, and as many after it
DUE = "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>"
FILTERS = ("<Prefix>old/</Prefix>", "<Tag><Key>keep</Key><Value>no</Value></Tag>", "<ObjectSizeGreaterThan>1000</ObjectSizeGreaterThan>")


def bench(server: Server, *words: str) -> Json:
    done = subprocess.run([binary(), "bench", *words, "--sign", "unsigned", "--endpoint", server.url, "--json"],
                          env=server.client_environment(), capture_output=True, text=True, check=True)
    return json.loads(done.stdout)


def load(server: Server) -> Json:
    return bench(server, "mixed", "--bucket", "load", "--concurrency", "8", "--duration", f"{ROUND_S}s")


def p99(rounds: list[Json], op: str) -> tuple[float, str]:
    values = [one["latency"][op]["p99_ms"] for one in rounds]
    return statistics.median(values), f"{statistics.median(values):.1f} ({min(values):.1f} to {max(values):.1f})"


def job_row(server: Server, what: str, *words: str) -> str:
    began, job = time.monotonic(), server.ask(*words)
    while job["ended"] is None:
        time.sleep(0.5)
        job = server.ask("job", "show", str(job["id"]))
    if job["state"] != "done" or job["failed"] > 0:
        raise SystemExit(f"{what}: {job}")
    took = time.monotonic() - began
    return f"| {what} | {job['done']:,} | {took:.0f} | {job['done'] / took:,.0f} |"


def lifecycle(server: Server, objects: int) -> tuple[str, list[str]]:
    """Its row of the table, and the lines about the load."""
    quiet = [load(server) for _ in range(QUIET_ROUNDS)]
    rules = "".join(f"<Rule><Status>Enabled</Status><Filter>{one}</Filter>{DUE}</Rule>" for one in FILTERS)
    body = f"<LifecycleConfiguration>{rules}</LifecycleConfiguration>".encode()
    began = time.monotonic()
    status = server.s3().request("PUT", "/jobs", "lifecycle=", body, {"content-md5": md5_base64(body)}).status
    put_ms = 1000 * (time.monotonic() - began)
    server.ask("lifecycle", "start", "jobs")  # now, and not within a minute
    busy = []
    while not (shown := server.ask("bucket", "show", "jobs"))["lifecycle_rules"]["pass_ended"]:
        busy.append(load(server))
    took, removed = time.monotonic() - began, objects - shown["objects"]
    if status != 200 or removed != objects // 2 + objects // 10:
        raise SystemExit(f"the rules: status {status}, {removed} objects removed")
    quiet += [load(server) for _ in range(QUIET_ROUNDS)]
    text = (f"PutBucketLifecycle answered in {put_ms:.0f} ms. Beside the pass ran `cairn bench mixed --concurrency 8` on another bucket. "
            f"Its p99 in ms, as the median and the spread of rounds of {ROUND_S} s; the goal is at most twice the quiet one:")
    lines = [text, "", "| request | quiet, before and after | during the pass | ratio |", "|---|---|---|---|"]
    for op in ("get", "put"):
        (calm, calm_text), (during, during_text) = p99(quiet, op), p99(busy[:-1] or busy, op)
        lines.append(f"| {op.upper()} | {calm_text} | {during_text} | {during / calm:.2f} |")
    return f"| a lifecycle pass over all {objects:,} under load, three rules | {removed:,} | {took:.0f} | {removed / took:,.0f} |", lines


def counter_row(server: Server, what: str, metric: str, count: int, before: float) -> str:
    """From when it first moves."""
    while (first := server.metric(metric)) == before:
        time.sleep(0.05)
    began = time.monotonic()
    while (last := server.metric(metric)) < before + count * 0.99:
        time.sleep(0.05)
    took = time.monotonic() - began
    return f"| {what} | {last - first:,.0f} | {took:.1f} | {(last - first) / took:,.0f} |"


def upkeep(server: Server, count: int) -> list[str]:
    packed, freed = "cairn_objects_packed_total", "cairn_gc_extents_freed_total"
    bench(server, "put", "--bucket", "small", "--size", "4KiB", "--objects", str(count), "--keep")
    so_far = server.metric(packed)
    rows = [counter_row(server, "packing objects of 4 KiB", packed, count - int(so_far), so_far)]
    bench(server, "put", "--bucket", "large", "--size", "16KiB", "--objects", str(count), "--keep")
    rows.append(job_row(server, "`batch verify` of 16 KiB each", "batch", "verify", "--from", "s3://large"))
    so_far = server.metric(freed)
    server.ask("batch", "delete", "--from", "s3://large")
    return [*rows, counter_row(server, "freeing their extents, while `batch delete` takes them", freed, count, so_far)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--objects", type=int, default=1_000_000)
    parser.add_argument("--data", default=os.path.join(ROOT, "build", "bench-jobs"))
    parser.add_argument("--dry", action="store_true")
    options = parser.parse_args()
    objects = options.objects
    shutil.rmtree(options.data, ignore_errors=True)
    os.makedirs(options.data)
    try:
        with Server([os.path.join(options.data, f"disk{i}") for i in range(1, 7)]) as server:
            rows = upkeep(server, objects // 20)
            for prefix, tenths in (("old/", 5), ("tagged/", 1), ("keep/", 4)):
                bench(server, "put", "--bucket", "jobs", "--prefix", prefix, "--size", "100", "--objects", str(objects * tenths // 10),
                      "--concurrency", "64", "--keep")
            rows.append(job_row(server, "`batch tag`", "batch", "tag", "--from", "s3://jobs/tagged/", "--tags", "keep=no"))
            row, lines = lifecycle(server, objects)
            rows += [row, job_row(server, "`bucket clone`", "bucket", "clone", "jobs", "clone")]
        section = ["## Jobs", "",
                   document.source("make bench-jobs", options.data) + " `cairn server` with six directories; objects of 100 bytes "
                   "unless said; one run.", "", "| work | objects | seconds | a second |", "|---|---|---|---|", *rows, "", *lines]
    finally:
        shutil.rmtree(options.data, ignore_errors=True)
    if options.dry:
        print("\n".join(section))
    else:
        document.replace(section)


if __name__ == "__main__":
    main()
