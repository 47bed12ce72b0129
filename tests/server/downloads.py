#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Large GETs: how far they read ahead, and what happens when a cell in the page cache is damaged.

    tests/server/downloads.py [CASE...]
"""
import os
import socket
from pathlib import Path
from typing import Any

from tests.cluster.cluster_world import BINARY, Cluster, with_cluster
from tests.harness.counter import Skip
from tests.harness.page_cache import evict, is_cached, need_reads_from_memory
from tests.harness.past_program import program_of
from tests.harness.s3http import S3
from tests.harness.server import Server
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.upkeep.scrub import flip, rebuilt

BEFORE_PREFETCH = "34b47c5"
MIB = 1 << 20
PART_BYTES = 6 * MIB
BODY = os.urandom(3 * PART_BYTES)
SMALL_CLUSTER = {"nodes": 3, "disks": 1, "gateways": 1}

Shard = dict[str, Any]  # as in `cairn explain`, with the "folder" of its disk


def upload(s3: S3) -> None:
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    s3.multipart_put("bucket", "k", [BODY[at:at + PART_BYTES] for at in range(0, len(BODY), PART_BYTES)])


def download(s3: S3) -> None:
    true(s3.get("bucket", "k").body == BODY, "the object")


def read_blocks(s3: S3, blocks: range) -> None:
    for first in (block * MIB for block in blocks):
        true(s3.get("bucket", "k", {"range": f"bytes={first}-{first + MIB - 1}"}).body == BODY[first:first + MIB], f"the range at {first}")


def last_shards(store: Server | Cluster) -> list[Shard]:
    """The shards of the last part."""
    folders = {disk["id"]: disk["path"] for disk in store.ask("disk", "list")["disks"]}
    return [shard | {"folder": folders[shard["disk"]]} for shard in store.ask("explain", "bucket", "k")["extents"][-1]["shards"]]


def a_stopped_client_holds_one_unit(_world: object) -> None:
    with Server() as server, socket.socket() as client:
        upload(server.s3())
        download(server.s3())
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)  # keeps the server's send buffer small
        until("the first GET has ended", lambda: server.metric("cairn_download_budget_used_bytes") == 0)
        client.connect(("127.0.0.1", server.port))
        client.sendall(f"GET {server.s3().presign('GET', '/bucket/k', 600)} HTTP/1.1\r\nHost: 127.0.0.1:{server.port}\r\n\r\n".encode())
        has(client.recv(12).decode(), "200")
        held_bytes = server.metric("cairn_download_budget_used_bytes")
        client.close()
        until("the memory is given back", lambda: server.metric("cairn_download_budget_used_bytes") == 0)
        need_reads_from_memory(segment_of(last_shards(server)[0]))
        if server.metric("cairn_reads_hedged_total") > 0:
            raise Skip("a disk was late, and is therefore read ahead")
        equal(held_bytes, 2 * MIB, "the memory of the GET")


def segment_of(shard: Shard) -> Path:
    return Path(shard["folder"], "segments", f"{shard['segment']:016x}.seg")


def a_server_repairs_what_a_get_finds(_world: object) -> None:
    with Server() as server:
        upload(server.s3())
        download(server.s3())
        for shard in last_shards(server)[:2]:
            flip(shard["folder"], shard)
        download(server.s3())
        until("it is rebuilt", lambda: server.ask("status")["repair"]["rebuilt_extents"] > 0)


def check_repair(cluster: Cluster) -> None:
    download(cluster.s3())
    shard = last_shards(cluster)[0]
    node, before = cluster.homes()[shard["disk"]], rebuilt(cluster)
    flip(shard["folder"], shard)

    def is_found() -> bool:
        download(cluster.s3())  # a GET avoids a disk that was slow a moment ago
        return "shard_corrupt" in cluster.log_of(node)
    until("the node reports the damage", is_found)
    until("it is rebuilt", lambda: rebuilt(cluster) > before)


def a_cluster_repairs_what_a_get_finds(_world: object) -> None:
    def check(cluster: Cluster) -> None:
        upload(cluster.s3())
        check_repair(cluster)
    with_cluster(check, **SMALL_CLUSTER)


def check_mixed(upgraded: list[str]) -> None:
    def check(cluster: Cluster) -> None:
        upload(cluster.s3())
        for name in upgraded:
            cluster.tool("restart", name, "--binary", BINARY)
        until("the object can be read", lambda: cluster.s3().get("bucket", "k").status == 200)
        read_blocks(cluster.s3(), range(8))
        check_repair(cluster)
        true(all("0x0211" not in cluster.log_of(node) for node in cluster.homes().values()), "no node has refused a prefetch")
    with_cluster(check, program=program_of(BEFORE_PREFETCH), **SMALL_CLUSTER)


def a_new_gateway_reads_from_old_nodes(_world: object) -> None:
    check_mixed(["gateway1"])


def an_old_gateway_reads_from_new_nodes(_world: object) -> None:
    check_mixed(["node1", "node2", "node3"])


def check_prefetch(store: Server | Cluster) -> None:
    """The probes lie almost 1 MiB inside shards that no range touches. The eighth range prefetches at least 1 MiB of each."""
    upload(store.s3())
    shards = last_shards(store)

    def is_loaded() -> bool:
        return any(is_cached(segment_of(shard), shard["offset"] + MIB * 15 // 16) for shard in shards)
    evict(map(segment_of, shards))
    if is_loaded():
        raise Skip("the file system keeps its files in memory")
    read_blocks(store.s3(), range(9))
    until("the last part is in the page cache", is_loaded)
    read_blocks(store.s3(), range(9, len(BODY) // MIB))


def a_server_prefetches_sequential_ranges(_world: object) -> None:
    with Server() as server:
        check_prefetch(server)
        equal(server.stop(), 0, "the exit status")


def a_cluster_prefetches_sequential_ranges(_world: object) -> None:
    with_cluster(check_prefetch, **SMALL_CLUSTER)


CASES = {case.__name__: case for case in (
    a_stopped_client_holds_one_unit, a_server_repairs_what_a_get_finds, a_cluster_repairs_what_a_get_finds,
    a_new_gateway_reads_from_old_nodes, an_old_gateway_reads_from_new_nodes, a_server_prefetches_sequential_ranges,
    a_cluster_prefetches_sequential_ranges)}

if __name__ == "__main__":
    run_cases("downloads", CASES)
