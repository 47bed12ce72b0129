#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Reads at followers and stand-bys, with real processes: who answers, that it is never old, and that a follower may hang.

    tests/cluster/reads.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import os
import signal
import time

from tests.cluster.cluster_world import leader_of, restart_with, voters_of, with_cluster
from tests.harness.process import freeze
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.store_client import read_metric
from tests.harness.waiting import until

PROCESSES = {"voters": 3, "nodes": 2, "disks": 1, "gateways": 2}
ROUNDS = 90


def answered(cluster):
    return {voter["name"]: read_metric(voter["admin"], "cairn_metadata_follower_reads_total") for voter in voters_of(cluster)}


def write_and_read(cluster):
    """Through gateway2 and gateway1. Returns how many reads each voter has answered as a follower."""
    writer, reader, before = cluster.gateway_s3(1), cluster.gateway_s3(0), answered(cluster)
    for number in range(ROUNDS):
        equal(writer.put("bucket", "k", b"%d" % number).status, 200, "put")
        equal(reader.get("bucket", "k").body, b"%d" % number, "what was just written")
    return {name: count - before[name] for name, count in answered(cluster).items()}


def prepare(cluster):
    equal(cluster.s3().make_bucket("bucket").status, 200, "make bucket")
    until("the cluster has its level", lambda: cluster.status()["links"]["follower_reads"])
    has(cluster.output("status", "--verbose"), ["TLS 1.3 in user space", "reads by all voters"], "status")


def spread(cluster):
    prepare(cluster)
    equal(sum(write_and_read(cluster).values()), 0, "reads at followers while little is asked")
    restart_with(cluster, "gateway1", "--metadata-reads", "spread")
    until("a third of the reads at each follower", lambda: sorted(write_and_read(cluster).values()) == [0, ROUNDS // 3, ROUNDS // 3])
    follower = next(voter for voter in voters_of(cluster) if voter["name"] != leader_of(cluster)["name"])
    reader, gateway = cluster.gateway_s3(0), cluster.process("gateway1")["admin"]
    begun, before = time.monotonic(), read_metric(gateway, "cairn_metadata_follower_failures_total")
    freeze(follower["pid"])
    try:
        equal(cluster.gateway_s3(1).put("bucket", "k", b"new").status, 200, "put")
        for _ in range(ROUNDS):
            equal(reader.get("bucket", "k").body, b"new", "get beside a follower that hangs")
        slow = read_metric(gateway, "cairn_metadata_follower_failures_total") - before
        true(1 <= slow <= 2 + (time.monotonic() - begun) / 5, f"{slow} reads waited for it")  # it is tried again every 5 s
    finally:
        os.kill(follower["pid"], signal.SIGCONT)
    until("it answers again", lambda: write_and_read(cluster)[follower["name"]] > 0)


def reads_are_spread_and_a_follower_may_hang(_world):
    with_cluster(spread, **PROCESSES)


def near(cluster):
    prepare(cluster)
    cluster.tool("add", "metadata")
    restart_with(cluster, "voter4", "--zone", "far")
    restart_with(cluster, "gateway1", "--zone", "far")
    equal({node["name"]: node["zone"] for node in cluster.ask("node", "list")["nodes"]}["voter4"], "far", "its zone")
    wanted = {"voter1": 0, "voter2": 0, "voter3": 0, "voter4": ROUNDS}
    until("all reads at the stand-by", lambda: write_and_read(cluster) == wanted)
    cluster.tool("kill", "voter4")
    equal(cluster.gateway_s3(0).get("bucket", "k").status, 200, "get without it")


def a_stand_by_answers_its_zone(_world):
    with_cluster(near, **PROCESSES)


CASES = {case.__name__: case for case in (reads_are_spread_and_a_follower_may_hang, a_stand_by_answers_its_zone)}

if __name__ == "__main__":
    run_cases("reads", CASES)
