#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""How one bucket bears its growth: the same measurements at 10 thousand, 100 thousand, 1 and 10 million objects of 10 bytes.

    tests/bench/growth.py [--sizes N,N...] [--disks N] [--data DIR] [--dry]

Each size has a server of its own, on N directories (default 6) below DIR (default ./build/growth), and a bucket of ten folders.
They are written and listed; the server is killed and started again; then nine of the ten folders are deleted, the first ones, as
clients do it: a page is listed and goes into one DeleteObjects. Pages have 1,000 keys. Writes details/growth.md and growth.svg
there, and the section "Growth" of the summary report; --dry: prints only.
"""
import argparse
import concurrent.futures
import json
import os
import shutil
import statistics
import subprocess
import time

from tests.bench import document, svg_chart
from tests.harness.paths import binary
from tests.harness.server import Server

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
MIB = 1 << 20
BUCKET = "growth"
FOLDERS = 10
PAGE_KEYS = 1000
PAGES = 50
DELETERS = 4
REST_SECONDS = 10
START_SECONDS = 600

TABLE = [  # figure, what it is called, format
    ("puts", "PUTs a second, 64 connections", "{:,.0f}"),
    ("puts_slowest", "the same, slowest of the ten folders", "{:,.0f}"),
    ("keys", "keys listed a second, page by page", "{:,.0f}"),
    ("page_start", "page at the start, ms", "{:.2f}"),
    ("page_middle", "page in the middle, ms", "{:.2f}"),
    ("page_end", "page at the end, ms", "{:.2f}"),
    ("started", "from the start after kill -9 until ready, s", "{:.1f}"),
    ("deletes", "objects deleted a second, DeleteObjects over 4 connections", "{:,.0f}"),
    ("page_deleted_first", "first page at the start after nine of ten objects were deleted, ms", "{:.2f}"),
    ("page_deleted", f"pages there {REST_SECONDS} s later, ms", "{:.2f}"),
    ("memory", "server, resident MiB: after the PUTs", "{:,.0f}"),
    ("memory_started", "after the start", "{:,.0f}"),
    ("memory_deleted", "after the deletes", "{:,.0f}"),
    ("store", "metadata state, MiB: after the PUTs", "{:,.0f}"),
    ("store_deleted", f"{REST_SECONDS} s after the deletes", "{:,.0f}"),
    ("pending", "compactions behind by MiB: after the PUTs", "{:,.0f}"),
    ("pending_deleted", "after the deletes", "{:,.0f}"),
]
CHARTS = {
    "PUT and DELETE, objects/s": {"PUT": "puts", "deleted": "deletes"},
    "Listing, keys/s": {"": "keys"},
    "Page of 1,000 keys, ms": {"start": "page_start", "middle": "page_middle", "end": "page_end", "9/10 deleted": "page_deleted"},
    "Server memory, MiB": {"PUTs": "memory", "restart": "memory_started", "deletes": "memory_deleted"},
    "Ready after kill -9, s": {"": "started"},
    "Compactions behind by, MiB": {"PUTs": "pending", "deletes": "pending_deleted"},
}


def put(server, folder, count):
    command = [binary(), "bench", "put", "--bucket", BUCKET, "--prefix", f"{folder}/", "--size", "10B", "--objects", str(count),
               "--concurrency", "64", "--sign", "unsigned", "--keep", "--endpoint", server.url, "--json"]
    result = json.loads(subprocess.run(command, env=server.client_environment(), capture_output=True, text=True).stdout)
    if result["failed"]:
        raise SystemExit(f"{result['failed']} writes failed: {result['failure']}")
    return result["seconds"]


def page(s3, after="", prefix=""):
    response = s3.request("GET", f"/{BUCKET}", f"list-type=2&max-keys={PAGE_KEYS}&prefix={prefix}&start-after={after}")
    if response.status != 200:
        raise SystemExit(f"listing: {response}")
    return response


def page_ms(s3, after, pages=PAGES):
    times = []
    for _ in range(pages):
        begin = time.perf_counter()
        page(s3, after)
        times.append((time.perf_counter() - begin) * 1e3)
    return statistics.median(times)


def walk(s3, prefix=""):
    """The keys, a list for each page."""
    after, more = "", True
    while more:
        response = page(s3, after, prefix)
        keys = response.values("Key")
        if keys:
            yield keys
            after = keys[-1]
        more = response.value("IsTruncated") == "true"


def folder_delete(server, folder):
    """Returns how many keys it had."""
    s3, count = server.s3(timeout=600), 0
    for keys in walk(s3, f"{folder}/"):
        s3.delete_all(BUCKET, keys)
        count += len(keys)
    return count


class Row(dict):
    """The figures of one size; shows each when it is there."""

    def __init__(self, server, size):
        super().__init__()
        self.server, self.size = server, size

    def note(self, **figures):
        self.update(figures)
        print(f"{self.size:>10,}: " + ", ".join(f"{name} {value:.5g}" for name, value in figures.items()), flush=True)

    def note_server(self, ending=""):
        self.note(**{f"memory{ending}": self.server.memory_bytes() / MIB,
                     f"store{ending}": self.server.metric("cairn_metadata_store_bytes") / MIB,
                     f"pending{ending}": self.server.metric("cairn_metadata_compaction_pending_bytes") / MIB})


def measure(server, size):
    row, each = Row(server, size), size // FOLDERS
    seconds = [put(server, folder, each) for folder in range(FOLDERS)]
    row.note(puts=size / sum(seconds), puts_slowest=each / max(seconds))
    row.note_server()
    s3 = server.s3(timeout=600)
    row.note(page_start=page_ms(s3, ""), page_middle=page_ms(s3, f"{FOLDERS // 2}/"),
             page_end=page_ms(s3, f"{FOLDERS - 1}/{max(0, each - PAGE_KEYS - 1):012}"))
    begin = time.monotonic()
    listed = sum(map(len, walk(s3)))
    row.note(keys=listed / (time.monotonic() - begin))
    if listed != size:
        raise SystemExit(f"{listed} of {size} keys are listed")
    server.kill()
    server.start_seconds = START_SECONDS
    begin = time.monotonic()
    server.start()
    row.note(started=time.monotonic() - begin, memory_started=server.memory_bytes() / MIB)
    begin = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(DELETERS) as pool:
        deleted = sum(pool.map(lambda folder: folder_delete(server, folder), range(FOLDERS - 1)))
    row.note(deletes=deleted / (time.monotonic() - begin))
    row.note_server("_deleted")
    s3 = server.s3(timeout=600)
    row.note(page_deleted_first=page_ms(s3, "", 1))
    time.sleep(REST_SECONDS)
    row.note(page_deleted=page_ms(s3, ""), store_deleted=server.metric("cairn_metadata_store_bytes") / MIB)
    return row


def figures_page(options, rows):
    lines = ["# Growth of one bucket", "", document.source("make bench-growth", ROOT), "",
             f"Objects of 10 bytes on {options.disks} directories.", "",
             "| objects | " + " | ".join(f"{size:,}" for size in rows) + " |", "|---" * (len(rows) + 1) + "|"]
    lines += [f"| {name} | " + " | ".join(form.format(row[figure]) for row in rows.values()) + " |" for figure, name, form in TABLE]
    return lines + ["", "The first page after so many deletes steps over what they left. That makes the server clear it away:",
                    "later pages are quick again."]


def section(link):
    return ["## Growth", "",
            f"{document.source('make bench-growth')} One bucket of up to 10 million objects of 10 bytes: {link}.", "",
            "![Curves over the number of objects](details/growth.svg)"]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sizes", default="10000,100000,1000000,10000000")
    parser.add_argument("--disks", type=int, default=6)
    parser.add_argument("--data", default=os.path.join(ROOT, "build", "growth"))
    parser.add_argument("--dry", action="store_true")
    options = parser.parse_args()
    rows = {}
    for size in map(int, options.sizes.split(",")):
        shutil.rmtree(options.data, ignore_errors=True)
        try:
            with Server([os.path.join(options.data, f"disk{i}") for i in range(1, options.disks + 1)]) as server:
                rows[size] = measure(server, size)
        finally:
            shutil.rmtree(options.data, ignore_errors=True)
    lines = figures_page(options, rows)
    print("\n".join(lines))
    if not options.dry:
        charts = {title: {name: [row[figure] for row in rows.values()] for name, figure in series.items()}
                  for title, series in CHARTS.items()}
        document.replace(section(document.write_raw("growth", lines)))
        svg_chart.write(os.path.join(document.REPORTS, "details", "growth.svg"), list(rows), charts)


main()
