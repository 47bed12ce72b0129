#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Measure a cluster on this machine beside `cairn server`: 3 voters, 6 storage nodes of two disks each, a gateway, on loopback.

    tests/bench/cluster_bench.py [--seconds 10] [--lost-gib 10] [--joined-gib 2]

Prints Markdown: throughput and latency of 4 KiB and 10 MiB objects through both, in turns; memory of each role idle and loaded;
the bytes that move when a seventh node joins, beside the least that would give it its share; the time to full strength after one
of six nodes is lost for good, and the latency of a writer meanwhile. The last two have a fresh cluster each. Client and servers
share the machine; every write is durable before it is acknowledged.
"""
import argparse
import os
import time

from tests.bench.bench_command import bench
from tests.harness.roles_store import Roles
from tests.harness.server import Server

REPAIR_WAIT_S = 10
DATA, WIDTH = 4, 6  # the code of a cluster of six nodes: 4+2
SHARE = 1 / 3 / 3   # of a seventh node: each of three zones has two shards of six, and it is the third node of its zone
ROLES = {"metadata": "voter", "storage-node": "storage node", "gateway": "gateway"}


def cluster_of_six():
    return Roles(voters=3, disks=2, gateways=1, args=["--repair-wait", f"{REPAIR_WAIT_S}s"])


def row(what, results):
    cells = []
    for one in results:
        latency = one["latency"][one["operation"]]
        rate = one["sent_mib_per_second"] + one["received_mib_per_second"]
        figure = f"{rate:.0f} MiB/s" if "MiB" in what else f"{one['requests_per_second']:.0f}/s"
        cells.append(f"{figure}, {latency['p50_ms']:.2f} / {latency['p99_ms']:.2f} ms, {one['failed']} failed")
    print(f"| {what} | {cells[0]} | {cells[1]} |", flush=True)


def side_by_side(cluster, server, seconds):
    print("| what | cluster: rate, p50 / p99 | `cairn server`, 6 DIRs |\n|---|---|---|")
    time_words = ["--duration", f"{seconds}s"]
    for what, words in (("4 KiB PUT, 32 connections", ["put", "--size", "4KiB", "--concurrency", "32", *time_words]),
                        ("4 KiB GET, 32 connections", ["get", "--size", "4KiB", "--concurrency", "32", "--objects", "5000", *time_words]),
                        ("10 MiB PUT, 8 connections", ["put", "--size", "10MiB", "--concurrency", "8", *time_words]),
                        ("10 MiB GET, 8 connections", ["get", "--size", "10MiB", "--concurrency", "8", "--objects", "50", *time_words])):
        row(what, [bench(cluster.url, cluster.client_environment(), *words), bench(server.url, server.client_environment(), *words)])


def fill(cluster, gib):
    bench(cluster.url, cluster.client_environment(), "put", "--size", "10MiB", "--objects", str(int(gib * 1024 / 10)), "--concurrency", "4",
          "--bucket", "kept", "--keep")
    return cluster.ask("status")["bytes"]


def wait_until(reached):
    while not reached():
        time.sleep(0.5)


def node_joins(cluster, gib):
    """Moved bytes are those that the leader counts since it leads; nothing else moves in this cluster."""
    stored = fill(cluster, gib) * WIDTH / DATA
    cluster.tool("add", "storage-node")
    joined = time.monotonic()
    wait_until(lambda: cluster.ask("rebalance", "plan")["bytes_to_move"] > 0)
    wait_until(lambda: cluster.ask("rebalance", "plan")["bytes_to_move"] == 0)
    moved = cluster.ask("rebalance", "plan")["moved_bytes"]
    print(f"\nA seventh node joins six that hold {stored / (1 << 30):.1f} GiB of shards: {moved / (1 << 30):.2f} GiB moved in "
          f"{time.monotonic() - joined:.0f} s, {moved / (stored * SHARE):.2f} times the least that gives it its share, a ninth.",
          flush=True)


def node_lost(cluster, gib):
    load = ["put", "--size", "4KiB", "--concurrency", "1", "--bucket", "load", "--duration", "20s"]
    held = fill(cluster, gib)
    quiet = bench(cluster.url, cluster.client_environment(), *load)
    cluster.tool("kill", "node6")
    lost = time.monotonic()
    time.sleep(REPAIR_WAIT_S)
    busy = bench(cluster.url, cluster.client_environment(), *load)
    wait_until(lambda: cluster.ask("status")["degraded_stripes"] == 0)
    print(f"\nOne of six nodes lost for good, {held / (1 << 30):.1f} GiB of objects, given up after {REPAIR_WAIT_S} s: full "
          f"strength {time.monotonic() - lost:.0f} s after the loss. A writer of 4 KiB objects before: p50 {latency(quiet)}; for 20 s of "
          f"the repair: p50 {latency(busy)}.", flush=True)


def latency(result):
    put = result["latency"]["put"]
    return f"{put['p50_ms']:.2f} ms, p99 {put['p99_ms']:.2f} ms, {result['failed']} failed"


def resident(cluster):
    """The largest of each role, in MiB."""
    largest = {}
    for process in cluster.shown["processes"]:
        with open(f"/proc/{process['pid']}/statm", encoding="ascii") as f:
            mib = int(f.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / (1 << 20)
        largest[process["role"]] = max(largest.get(process["role"], 0), mib)
    return largest


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--seconds", type=int, default=10, help="of each measurement (default %(default)s)")
    parser.add_argument("--lost-gib", type=float, default=10, help="GiB of objects when a node is lost (default %(default)s)")
    parser.add_argument("--joined-gib", type=float, default=2, help="GiB of objects when a node joins (default %(default)s)")
    options = parser.parse_args()
    with cluster_of_six() as cluster:
        idle = resident(cluster)
        with Server() as server:
            side_by_side(cluster, server, options.seconds)
        loaded = resident(cluster)
        print("\n| role | MiB resident, idle | after the load |\n|---|---|---|")
        for role, name in ROLES.items():
            print(f"| {name} | {idle[role]:.0f} | {loaded[role]:.0f} |")
    with cluster_of_six() as cluster:
        node_joins(cluster, options.joined_gib)
    with cluster_of_six() as cluster:
        node_lost(cluster, options.lost_gib)


main()
