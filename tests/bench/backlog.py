#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Measure the backlogs of packing and garbage collection while one server takes small PUTs, and then DELETEs, at its highest rate.

The PUTs need about 12 KiB of disk space for each object. The objects that are deleted have 9 KiB, so each has its own extent.
"""
import argparse
import json
import re
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import Any

from tests.harness.paths import binary
from tests.harness.server import Server

ROOT = Path(__file__).resolve().parents[2]
SAMPLE_SECONDS = 0.5
DRAIN_SECONDS_MAX = 60
REMAINDER_OBJECTS = 32  # too few to fill an extent
Sample = dict[str, float]


def sample(server: Server) -> Sample:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://127.0.0.1:{server.admin_port}/metrics") as response:
        return {name: float(value) for name, value in re.findall(r"^cairn_(\w+) (\S+)$", response.read().decode(), re.M)}


def load(server: Server, *arguments: str) -> tuple[dict[str, Any], list[Sample]]:
    """Runs `cairn bench`, and returns its report and the metrics during the run."""
    command = [binary(), "bench", *arguments, "--sign", "unsigned", "--keep", "--endpoint", server.url, "--json"]
    samples = []
    with subprocess.Popen(command, env=server.client_environment(), stdout=subprocess.PIPE, text=True) as client:
        while client.poll() is None:
            time.sleep(SAMPLE_SECONDS)
            samples.append(sample(server))
        report = json.loads(client.communicate()[0])
    if report["failed"]:
        raise SystemExit(f"{report['failed']} requests failed: {report['failure']}")
    return report, samples


def drain(server: Server, counter: str, total: float) -> str:
    began = time.monotonic()
    while (left := total - sample(server)[counter]) > 0 and time.monotonic() - began < DRAIN_SECONDS_MAX:
        time.sleep(SAMPLE_SECONDS)
    return f"{max(left, 0):,.0f} after {time.monotonic() - began:.1f} s more"


def packing(server: Server, options: argparse.Namespace) -> None:
    report, samples = load(server, "put", "--bucket", "packed", "--size", "4KiB", "--duration", f"{options.seconds}s",
                           "--concurrency", options.clients)
    count = report["requests"]
    print(f"{count:,} PUTs of 4 KiB, {count / report['seconds']:,.0f} a second")
    print(f"  largest backlog: {max(each['pack_backlog_bytes'] for each in samples) / 2**20:.0f} MiB")
    print(f"  overflow: in {sum(each['pack_overflow'] for each in samples):.0f} of {len(samples)} samples")
    print(f"  not packed: {count - samples[-1]['objects_packed_total']:,.0f} at the end, "
          + drain(server, "objects_packed_total", count - REMAINDER_OBJECTS), flush=True)


def collection(server: Server, options: argparse.Namespace) -> None:
    report, samples = load(server, "delete", "--bucket", "deleted", "--size", "9KiB", "--objects", options.deletes,
                           "--concurrency", options.clients)
    count = report["requests"]
    print(f"{count:,} DELETEs, {count / report['seconds']:,.0f} a second")
    print(f"  longest queue: {max(each['gc_queue_items'] for each in samples):,.0f} extents")
    print(f"  not freed: {count - samples[-1]['gc_extents_freed_total']:,.0f} at the end, "
          + drain(server, "gc_extents_freed_total", count))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=60, help="of PUTs")
    parser.add_argument("--deletes", default="80000", help="objects to delete")
    parser.add_argument("--clients", default="64")
    options = parser.parse_args()
    for phase in (packing, collection):
        with tempfile.TemporaryDirectory(dir=ROOT / "build") as data, Server([f"{data}/disk{i}" for i in range(6)]) as server:
            phase(server, options)


if __name__ == "__main__":
    main()
