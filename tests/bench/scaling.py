#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What each role of a cluster costs for each request: with 1, 2 and 3 gateways or storage nodes, and with 1, 3 and 5 voters.

    tests/bench/scaling.py [--seconds N] [--rounds N] [--dry]

Clusters of deploy/local-cluster, each with six disks and 4+2, take turns; gateways spread their reads, as they do under load. Client and
cluster share the processors, so rates say nothing here: what is counted is the CPU time of each thread. That of packing and freeing small
objects, which comes later, is in it; what idle processes use, and the scrub, are not. Writes the costs to details/scaling.md,
and what follows from them to build/bench-reports/scaling.md. docs/reference/plan.md quotes those figures.
--dry: prints only.
"""
import argparse
import collections
import concurrent.futures
import os
import time

from tests.bench import document, scaling_model as model
from tests.bench.bench_command import bench
from tests.bench.scaling_model import DELETE, GET, GET_LARGE, LIST, PUT, PUT_LARGE, Shape
from tests.bench.usage import thread_seconds
from tests.harness.roles_store import Roles
from tests.harness.store_client import read_metric

SCALING = os.path.join(document.REPORTS, "scaling.md")
DISKS = 6
IDLE_SECONDS = 3
SETTLE_SECONDS = 60
SCRUB = "disk-care"  # the thread that scrubs at its own pace

WORDS = {  # the objects are those of all gateways; each has its part of them, in a bucket of its own
    PUT: ("put", "4KiB", 9000, 24), GET: ("get", "4KiB", 9000, 256), LIST: ("list", "4KiB", 9000, 24),
    DELETE: ("delete", "4KiB", 9000, 24), PUT_LARGE: ("put", "10MiB", 48, 8), GET_LARGE: ("get", "10MiB", 48, 8)}
SMALL, LARGE = (PUT, GET, LIST, DELETE), (PUT_LARGE, GET_LARGE)
CLUSTERS = (  # what is measured on each, in this order
    {Shape(gateways=1): SMALL + LARGE, Shape(gateways=2): (PUT, GET) + LARGE, Shape(gateways=3): (PUT, GET) + LARGE},
    {Shape(voters=1): SMALL}, {Shape(voters=5): SMALL}, {Shape(nodes=1): LARGE}, {Shape(nodes=2): LARGE})


class Meter:
    """What each role used since the last look beyond what it uses idle: CPU seconds by thread, and what scaling_model.py has beside."""

    def __init__(self, cluster):
        leader = next(member["name"] for member in cluster.ask("metadata", "list")["members"] if member["leads"])
        self.processes = [(process["pid"], "leader" if process["name"] == leader else process["role"])
                          for process in cluster.shown["processes"]]
        self.admin = cluster.shown["admin"].split(",")[0]
        self.idle, self.at, self.seen = collections.Counter(), time.monotonic(), self.read()
        time.sleep(IDLE_SECONDS)
        self.idle.update({key: used / IDLE_SECONDS for key, used in self.look().items()})

    def read(self):
        seen = collections.Counter({("leader", "entries"): read_metric(self.admin, "cairn_raft_commit_index")})
        for pid, role in self.processes:
            for thread, seconds in thread_seconds(pid).items():
                if thread != SCRUB:
                    seen[role, "rpc-in" if thread.startswith("rpc-in") else thread] += seconds
            with open(f"/proc/{pid}/io", encoding="ascii") as f:
                seen[role, "received"] += int(next(f).split()[1])  # read by system calls
        return seen

    def look(self):
        now, seen = time.monotonic(), self.read()
        used = {key: max(0, value - self.seen[key] - self.idle[key] * (now - self.at)) for key, value in seen.items()}
        self.at, self.seen = now, seen
        return used


def settle(admin, packed):
    """Until what the load left to the background is done."""
    deadline = time.monotonic() + SETTLE_SECONDS
    while read_metric(admin, "cairn_objects_packed_total") < packed or read_metric(admin, "cairn_gc_queue_items") > 0:
        if time.monotonic() > deadline:
            raise SystemExit(f"packing and freeing take more than {SETTLE_SECONDS} s")
        time.sleep(0.25)


def measure(cluster, meter, shape, load, seconds):
    """What one request or GiB of the load uses, by role and thread; of the voters that follow, one of them."""
    verb, size, objects, connections = WORDS[load]
    words = [verb, "--size", size, "--objects", str(objects // shape.gateways), "--concurrency", str(connections), "--keep",
             *(["--prepared"] if verb != "put" else []), *(["--duration", f"{seconds}s"] if verb in ("get", "list") else [])]
    packed = read_metric(meter.admin, "cairn_objects_packed_total")
    meter.look()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(bench, url, cluster.client_environment(), *words, "--bucket", f"scaling-{shape.gateways}-{i}")
                for i, url in enumerate(cluster.shown["gateways"][:shape.gateways])]
    results = [run.result() for run in runs]
    if any(result["failed"] for result in results):
        raise SystemExit(f"{load}: {[result['failure'] for result in results]}")
    settle(meter.admin, packed + objects * 9 // 10 if load == PUT else 0)
    units = sum(result["requests"] for result in results) * (10 / 1024 if load in LARGE else 1)
    return {(role, name): used / units / (shape.voters - 1 if role == "metadata" else 1) for (role, name), used in meter.look().items()}


def round_of(figures, seconds):
    for cluster_loads in CLUSTERS:
        first, gateways = next(iter(cluster_loads)), max(shape.gateways for shape in cluster_loads)
        with Roles(first.nodes, DISKS // first.nodes, gateways, first.voters, ["--erasure", "4+2"],
                   env={"CAIRN_METADATA_READS": "spread"}) as cluster:
            meter = Meter(cluster)
            for shape, loads in cluster_loads.items():
                for load in loads:
                    used = measure(cluster, meter, shape, load, seconds)
                    figures[shape, load].append(used)
                    roles = dict.fromkeys(role for role, _ in used)
                    print(f"{shape}, {load}: " + ", ".join(f"{role} {model.cpu(used, role):.3g}" for role in roles), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=4, help="of each load that reads (default %(default)s)")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--dry", action="store_true")
    options = parser.parse_args()
    figures = collections.defaultdict(list)
    for _ in range(options.rounds):
        round_of(figures, options.seconds)
    costs = model.costs_page(figures, document.source("make bench-scaling", "/tmp"))
    measured = document.source("make bench-scaling")
    if options.dry:
        print("\n".join(costs + model.section(figures, measured, "")))
    else:
        document.replace(model.section(figures, measured, document.write_raw("scaling", costs, SCALING)), SCALING)


main()
