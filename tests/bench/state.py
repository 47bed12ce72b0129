#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Compares the CPU time of requests, `cairn status`, a start and the audit at two sizes of the metadata.

Each size is a local cluster with one voter, one gateway and three storage nodes, whose objects are made by tests/bench/state.c.
The clusters stay in --data for later runs, and take about 115 bytes for each object. Do not run fsck on them: most shards do not exist.
The steps are `make`, `requests` and `audit`. The exit status is 1 if a cost grows by more than half.
"""
import argparse
import collections
import contextlib
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from tests.bench import document
from tests.bench.usage import thread_seconds
from tests.harness.paths import binary
from tests.harness.ports import cluster_environment
from tests.harness.s3http import S3, Response
from tests.harness.waiting import until

ROOT = Path(__file__).resolve().parents[2]
TOOL = ROOT / "build" / "release" / "tests" / "bench_state"
LAYOUT = ["--voters", "1", "--gateways", "1", "--nodes", "3", "--disks", "2", "--erasure", "4+2", "--repair-wait", "24h"]
BUCKET = "large"
BODY = random.Random(1).randbytes(32 << 10)
READABLE_EVERY = 100
CONNECTIONS = 8
GROWTH_MAX = 1.5


def key_of(number: int) -> str:
    return f"datasets/measurements/{number:016x}-{number * 2654435761 % 2**32:08x}"


# Each gets a random multiple of READABLE_EVERY. Deletions take only keys that no other request reads.
REQUESTS: dict[str, Callable[[S3, int], Response]] = {
    "HEAD": lambda s3, at: s3.stat(BUCKET, key_of(at + 1)),
    "GET of 32 KiB": lambda s3, at: s3.get(BUCKET, key_of(at)),
    "LIST of 100 keys": lambda s3, at: s3.request("GET", f"/{BUCKET}", f"list-type=2&max-keys=100&start-after={key_of(at)}"),
    "PUT of 32 KiB": lambda s3, at: s3.put(BUCKET, f"{key_of(at)}-{random.getrandbits(32)}", BODY),
    "DELETE": lambda s3, at: s3.delete(BUCKET, key_of(at + random.randrange(2, READABLE_EVERY))),
}


class Cluster:
    def __init__(self, data: Path, objects: int) -> None:
        self.objects, self.folder = objects, data / str(objects)
        self.environment = dict(os.environ, **cluster_environment(), CAIRN_BINARY=binary())
        self.shown: dict[str, Any] = {}
        self.costs: dict[str, list[tuple[float, float]]] = collections.defaultdict(list)  # µs of all processes, and of the voter

    def control(self, *words: str) -> str:
        return subprocess.check_output([ROOT / "deploy" / "local-cluster", *words, "--dir", self.folder], env=self.environment, text=True)

    def up(self) -> None:
        self.shown = json.loads(self.control("up", "--json", *LAYOUT))

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        try:
            self.up()
            until("all disks are online", lambda: all(disk["state"] == "online" for disk in self.status()["disks"]))
            yield
        finally:
            self.control("down")

    def process(self, role: str) -> Any:
        return next(process for process in self.shown["processes"] if process["role"] == role)

    def client(self, address: str) -> S3:
        return S3("127.0.0.1", int(address.rpartition(":")[2]), self.shown["access_key"], self.shown["secret_key"])

    def status(self) -> Any:
        with contextlib.closing(self.client(self.shown["admin"])) as admin:
            return json.loads(checked(admin.request("GET", "/admin/v1/status")).body)

    def store(self) -> Path:
        return next(self.folder.glob("**/metadata/store"))

    def make(self) -> None:
        if (self.folder / "made").exists():
            return
        with self.running():
            s3 = self.client(self.shown["gateways"][0])
            checked(s3.make_bucket(BUCKET))
            checked(s3.put(BUCKET, "original", BODY))
        store, new, began = self.store(), self.folder / "new-store", time.monotonic()
        shutil.rmtree(new, ignore_errors=True)
        subprocess.run([TOOL, "make", store, new, BUCKET, "original", str(self.objects)], check=True)
        shutil.rmtree(store)
        new.rename(store)
        (self.folder / "made").touch()
        size = sum(file.stat().st_size for file in store.iterdir())
        print(f"made {self.objects:,} objects in {time.monotonic() - began:.1f} s, {size / self.objects:.0f} bytes each", flush=True)

    def cpu_seconds(self) -> dict[int, float]:
        return {process["pid"]: sum(thread_seconds(process["pid"]).values()) for process in self.shown["processes"]}

    @contextlib.contextmanager
    def measuring(self, name: str, count: int) -> Iterator[None]:
        before = self.cpu_seconds()
        yield
        used = {pid: (seconds - before[pid]) * 1e6 / count for pid, seconds in self.cpu_seconds().items()}
        self.costs[name].append((sum(used.values()), used[self.process("metadata")["pid"]]))

    def measure_requests(self, name: str, count: int) -> None:
        def send(share: int) -> None:
            with contextlib.closing(self.client(self.shown["gateways"][0])) as s3:
                for _ in range(share, count, CONNECTIONS):
                    checked(REQUESTS[name](s3, random.randrange(self.objects // READABLE_EVERY) * READABLE_EVERY))
        with self.measuring(name, count), ThreadPoolExecutor(CONNECTIONS) as pool:
            list(pool.map(send, range(CONNECTIONS)))

    def measure_status(self, name: str, count: int) -> None:
        with self.measuring(name, count):
            for _ in range(count):
                self.status()

    def measure_start(self) -> None:
        with self.running():
            used = {pid: seconds * 1e6 for pid, seconds in self.cpu_seconds().items()}
            self.costs["start"].append((sum(used.values()), used[self.process("metadata")["pid"]]))

    def stop_a_node(self) -> None:
        node = self.process("storage-node")
        self.control("stop", node["name"])
        self.shown["processes"].remove(node)
        until("the node is offline", lambda: self.status()["degraded_stripes"] > self.objects // 4)

    def measure_audit(self) -> None:
        result = json.loads(subprocess.check_output([TOOL, "audit", self.store()]))
        print(f"the audit is clean: {result}", flush=True)
        cost = result["cpu_seconds"] * 1e6 / result["versions"]
        self.costs["audit, for each object"].append((cost, cost))


def checked(response: Response) -> Response:
    if response.status >= 300:
        raise SystemExit(f"a request failed: {response}")
    return response


def measure_in_turns(clusters: list[Cluster], rounds: int, count: int) -> None:
    for cluster in clusters * min(rounds, 3):
        cluster.measure_start()
    with contextlib.ExitStack() as stack:
        for cluster in clusters:
            stack.enter_context(cluster.running())
        for cluster in clusters * rounds:
            cluster.measure_status("status", count // 5)
        for name in REQUESTS:
            for cluster in clusters * rounds:
                cluster.measure_requests(name, count)
        for cluster in clusters:
            until("the deleted objects are collected", lambda cluster=cluster: cluster.status()["gc_items"] == 0)  # type: ignore[misc]
            cluster.stop_a_node()
        for cluster in clusters * rounds:
            cluster.measure_status("status with a node offline", count // 5)


def report(small: Cluster, large: Cluster, title: str) -> bool:
    """Returns whether all costs are within the limit."""
    lines = [f"## {title}", "", document.source("make bench-state", small.folder), "",
             "CPU time in µs of all processes, and in parentheses of the voter: the median of the rounds.", "",
             f"| | {small.objects:,} objects | {large.objects:,} objects | ratio |", "|---|--:|--:|--:|"]
    ratios: list[float] = []
    for name in small.costs:
        before, voter_before = map(statistics.median, zip(*small.costs[name], strict=True))
        after, voter_after = map(statistics.median, zip(*large.costs[name], strict=True))
        ratios.append(after / before)
        lines.append(f"| {name} | {before:,.1f} ({voter_before:,.1f}) | {after:,.1f} ({voter_after:,.1f}) "
                     f"| {after / before:.2f} ({voter_after / voter_before:.2f}) |")
    print("\n".join(lines))
    document.replace(lines)
    small.costs.clear()
    large.costs.clear()
    return max(ratios) <= GROWTH_MAX


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--steps", nargs="+", choices=["make", "requests", "audit"], default=["requests", "audit"],
                        help="a missing cluster is always made")
    parser.add_argument("--sizes", nargs=2, type=int, default=[10_000_000, 100_000_000])
    parser.add_argument("--data", type=Path, default=ROOT / "build" / "bench-state")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--requests", type=int, default=800, help="of each kind in each round")
    options = parser.parse_args()
    if min(options.sizes) < READABLE_EVERY or len(set(options.sizes)) < 2 or options.requests < 20 or options.rounds < 1:
        parser.error("use two different sizes from 100 on, at least 20 requests and at least one round")
    small, large = (Cluster(options.data, size) for size in options.sizes)
    small.make()
    large.make()
    is_flat = True
    if "requests" in options.steps:
        measure_in_turns([small, large], options.rounds, options.requests)
        is_flat &= report(small, large, "Requests with large metadata")
    if "audit" in options.steps:
        small.measure_audit()
        large.measure_audit()
        is_flat &= report(small, large, "The audit of large metadata")
    return 0 if is_flat else 1


if __name__ == "__main__":
    sys.exit(main())
