#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""How long a cluster of processes takes to rebuild a lost node, and what a client notices of it.

    tests/chaos/repair_speed.py [--nodes 7] [--lost-mib 128] [--mbit 1000] [--client]

Each process has a network namespace (packet_links.py), whose port carries --mbit each way while the repair runs; 0: no limit. Objects
are written until one node holds --lost-mib; it is killed and given up, and the time runs until no stripe is degraded. With --client one
client reads objects of 200 KB all the while, one after the other. All processes share this machine's cores and disk: what is
measured is the ports only as long as those are not full, so the cores' load is printed too. CAIRN_BINARY names another binary.
"""
import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time

from tests.chaos import packet_links
from tests.chaos.chaos_cluster import ChaosCluster
from tests.harness.s3http import S3

OBJECT_BYTES, SMALL_BYTES, SMALL_COUNT = 16 << 20, 200_000, 20
QUIET_S = 8  # the node is seen to be away, and the others that no client writes any more
WHOLE_S = 900


def arguments():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--nodes", type=int, default=7)
    parser.add_argument("--lost-mib", type=int, default=128)
    parser.add_argument("--mbit", type=int, default=1000)
    parser.add_argument("--client", action="store_true")
    return parser.parse_args()


def shape(names, mbit):
    limit = ["root", "tbf", "rate", f"{mbit}mbit", "burst", "128kb", "latency", "20ms"]
    for name in names if mbit else []:
        subprocess.run(["tc", "qdisc", "add", "dev", name, *limit], check=True)
        subprocess.run(["tc", "-netns", name, "qdisc", "add", "dev", "eth0", *limit], check=True)


def busy_ticks():
    """Of all cores: (busy, all)."""
    with open("/proc/stat", encoding="ascii") as file:
        ticks = [int(word) for word in file.readline().split()[1:9]]
    return sum(ticks) - ticks[3] - ticks[4], sum(ticks)


class Client(threading.Thread):
    def __init__(self, s3):
        super().__init__(daemon=True)
        self.s3, self.reads, self.failed, self.ends = s3, [], 0, False

    def run(self):
        while not self.ends:
            begun = time.monotonic()
            self.failed += self.s3.get("bucket", f"small{len(self.reads) % SMALL_COUNT}").status != 200
            self.reads.append((begun, time.monotonic() - begun))
            time.sleep(0.005)

    def shown(self, first, end):
        took = sorted(seconds for begun, seconds in self.reads if first <= begun < end)
        return f"p50 {1000 * took[len(took) // 2]:.1f} ms, p99 {1000 * took[len(took) * 99 // 100]:.1f} ms of {len(took)}"


def fill(cluster, s3, node, lost_bytes):
    body, number = os.urandom(OBJECT_BYTES), 0
    assert s3.make_bucket("bucket").status == 200
    for small in range(SMALL_COUNT):
        assert s3.put("bucket", f"small{small}", body[:SMALL_BYTES]).status == 200
    while cluster.cli("node", "drain", node, "--dry-run", "--json")["bytes_to_move"] < lost_bytes:
        assert s3.put("bucket", str(number), body).status == 200
        number += 1


def measure(cluster, options):
    shown = cluster.up(lambda name: None)
    host, port = shown["gateways"][0].rpartition("/")[2].split(":")
    s3, node = S3(host, int(port), shown["access_key"], shown["secret_key"]), cluster.names("storage-node")[0]
    fill(cluster, s3, node, options.lost_mib << 20)
    shape(cluster.everybody(), options.mbit)
    cluster.kill(node)
    client = Client(s3)
    if options.client:
        client.start()
    time.sleep(QUIET_S)
    ticks, begun = busy_ticks(), time.monotonic()
    lost = cluster.cli("repair", "run", "--json")
    while cluster.cli("repair", "status", "--json")["rebuilt_extents"] < lost["shards_to_rebuild"]:
        assert time.monotonic() < begun + WHOLE_S, "the repair does not end"
        time.sleep(0.1)
    end, (busy, total) = time.monotonic(), (now - then for now, then in zip(busy_ticks(), ticks))
    client.ends = True
    assert cluster.status()["degraded_stripes"] == 0
    workers = sum(worker["done_extents"] > 0 for worker in cluster.cli("repair", "status", "--json").get("workers", [])) or 1
    print(f"{options.nodes} nodes, {options.mbit or 'unlimited'} Mbit/s: {lost['bytes_to_rebuild'] >> 20} MiB in {end - begun:.1f} s, "
          f"{workers} workers; cores {100 * busy // total}% busy")
    if options.client:
        client.join()
        print(f"    GET before {client.shown(begun - QUIET_S / 2, begun)}; meanwhile {client.shown(begun, end)}; {client.failed} failed")


def main():
    options = arguments()
    if shutil.which("tc") is None or not packet_links.enter():
        sys.exit("this machine allows no namespaces: that needs root, ip and tc (iproute2) and /dev/net/tun")
    folder = tempfile.mkdtemp(prefix="cairn-repair-speed-")
    cluster = ChaosCluster(os.path.join(folder, "c"), packet_links.PacketLinks(), 1, options.nodes, 1, 1)
    try:
        measure(cluster, options)
    finally:
        cluster.close()
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main()
