#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Scrub: bytes that change on a disk are found and mended though nobody reads them; how far it is, by command.

    tests/upkeep/scrub.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import os

from tests.cluster.cluster_world import check, fill, pattern, with_cluster
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until


def flip(folder, shard):
    """One byte in the middle of the shard, behind the program's back."""
    with open(os.path.join(folder, "segments", f"{shard['segment']:016x}.seg"), "r+b") as file:
        file.seek(shard["offset"] + 8192)
        byte = file.read(1)
        file.seek(shard["offset"] + 8192)
        file.write(bytes([byte[0] ^ 1]))


def damage_of_a_cluster_is_mended(_world):
    with_cluster(cluster_mended, nodes=6, disks=1, gateways=1, voters=3)


def rebuilt(cluster):
    return cluster.ask("repair", "status")["rebuilt_extents"]


def cluster_mended(cluster):
    fill(cluster, "a")
    cluster.await_whole()
    shown = cluster.ask("scrub", "status")["disks"]
    equal(sorted(disk["node"] for disk in shown), [f"node{n}" for n in range(1, 7)], "whose disks")
    true(all(disk["shards"] > 0 and disk["damaged_shards"] == 0 for disk in shown), f"at first: {shown}")
    until("every disk was read once",
          lambda: all(d["age_seconds"] is not None for d in cluster.ask("scrub", "status")["disks"]))
    extents = cluster.ask("explain", "bucket", f"a{5 << 20}")["extents"]
    shard = extents[0]["shards"][1]
    node = cluster.homes()[shard["disk"]]
    before = rebuilt(cluster)  # a slow machine may have missed a shard of a write
    flip(cluster.process(node)["dirs"][0], shard)
    has(cluster.output("scrub", "start", "0123456789", status=1), "no disk", "an unknown disk")
    has(cluster.output("scrub", "start", shard["disk"]), "1 disk.", "scrub start")
    cluster.await_log(node, "shard_corrupt")
    until("it is rebuilt", lambda: rebuilt(cluster) > before)
    cluster.await_whole()
    now = cluster.ask("explain", "bucket", f"a{5 << 20}")["extents"]
    equal([s["state"] for s in now[0]["shards"]], ["ok"] * 6, "the shards afterwards")
    damaged = {disk["node"]: disk["damaged_shards"] for disk in cluster.ask("scrub", "status")["disks"]}
    true(damaged[node] > 0 and sum(damaged.values()) == damaged[node], f"found: {damaged}")
    has(cluster.output("scrub", "status"), ["LAST PASS", node], "scrub status")
    check(cluster, "a")


def damage_of_a_server_is_mended(world):
    dirs = world.dirs(3)
    up = world.up(dirs)
    s3 = up.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    equal(s3.put("bucket", "a", pattern("a", 5 << 20)).status, 200, "put")
    shard = up.cli("explain", "bucket", "a")[1]["extents"][0]["shards"][0]
    path = next(disk["path"] for disk in up.cli("disk", "list")[1]["disks"] if disk["id"] == shard["disk"])
    flip(path, shard)
    code, out, err = up.cli("scrub", "start")
    equal((code, len(out["disks"])), (0, 3), f"scrub start: {err}")
    until("it is found", lambda: [d for d in up.cli("scrub", "status")[1]["disks"] if d["damaged_shards"] > 0])
    up.wait_status("it is whole", lambda status: status["repair"]["rebuilt_extents"] > 0 and status["degraded_stripes"] == 0)
    true(s3.get("bucket", "a").body == pattern("a", 5 << 20), "the object")


CASES = {case.__name__: case for case in (damage_of_a_cluster_is_mended, damage_of_a_server_is_mended)}

if __name__ == "__main__":
    run_cases("scrub", CASES)
