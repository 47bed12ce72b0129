#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn class set STANDARD K+M`, and the advice that leads to it.

    tests/storage_classes/default_scheme.py [CASE...]
"""
import os
import urllib.error
import urllib.request

from tests.harness.counter import equal, true
from tests.harness.past_program import program_of
from tests.harness.paths import binary
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.recovery.stores import MIB, Cluster, Single, ok, run_cases

LEVEL_11 = "5b02ddc"
BODY = os.urandom(MIB)


def written_scheme(store, bucket):
    ok(store.s3().make_bucket(bucket))
    ok(store.s3().put(bucket, "key", BODY))
    return store.ask("explain", bucket, "key")["extents"][0]["erasure"]


def refused(store, words, reason):
    told = store.run("class", "set", "STANDARD", *words.split(), status=1).stderr
    true(reason in told, told)


def is_healthy(gateway):
    try:
        with urllib.request.urlopen(f"http://{gateway.listen}/minio/health/cluster"):
            return True
    except urllib.error.HTTPError:
        return False


def too_small_cluster(world, voters=1):
    cluster = Cluster(world, voters=voters, nodes=0, code="4+2")
    cluster.add_nodes(3)
    cluster.gateways[0].ready()
    for bucket in ("first", "second"):
        ok(cluster.s3().make_bucket(bucket))
        ok(cluster.s3().put(bucket, "small", BODY[:4096]))
    return cluster


def the_advice_makes_three_single_disks_work(world):
    cluster = too_small_cluster(world, voters=3)
    refused(cluster, "3+1", "3+1 needs 4 disks that accept writes, and the store has 3")
    commands = [row["command"] for row in cluster.ask("status")["problems"] if row["id"].endswith("_too_wide")]
    equal(commands, ["cairn class set STANDARD 2+1", "cairn bucket class first STANDARD", "cairn bucket class second STANDARD"])
    true(not is_healthy(cluster.gateways[0]), "the health check passes too early")
    for command in commands:
        equal(cluster.ask("status")["state"], "degraded", f"before {command}")
        cluster.run(*command.split()[1:])
    equal([written_scheme(cluster, bucket) for bucket in ("new", "first", "second")], ["2+1"] * 3)
    cluster.run("status", "--wait", "2m", "--spread")
    true(is_healthy(cluster.gateways[0]), "the health check fails")
    until("no voter reports refused writes", lambda: all(read_metric(voter.admin, "cairn_writes_refused") == 0 for voter in cluster.voters))

    cluster.leader().kill()
    cluster.nodes[0].kill()
    cluster.leader()
    equal(cluster.ask("status")["erasure"], "2+1", "at the next leader")
    true(cluster.s3().get("first", "key").body == BODY, "an object did not survive a machine")
    for member in cluster.members():
        member.kill().start()
    cluster.settle()
    equal(written_scheme(cluster, "restarted"), "2+1")


def a_bucket_with_the_earlier_default_works_once_there_are_disks(world):
    cluster = too_small_cluster(world)
    cluster.run("class", "set", "STANDARD", "2+1")
    cluster.add_nodes(3)
    cluster.run("status", "--wait", "2m")
    until("the bucket uses all disks", lambda: written_scheme(cluster, "first") == "4+2")


def a_server_changes_its_scheme(world):
    server = Single(world, "server", 6, "--medium", "hdd", "--medium", "nvme:*/d[123]").up("--erasure", "2+1")
    equal(written_scheme(server, "first"), "2+1")
    refused(server, "2+4", "--erasure")
    server.up()
    for words, reason in (("1+0", "parity"), ("six", "K+M"), ("8+4", "the store has 6"), ("2+2 --medium nvme", "needs 4 nvme disks")):
        refused(server, words, reason)
    server.run("class", "set", "STANDARD", "2+4")
    equal([written_scheme(server, bucket) for bucket in ("first", "second")], ["2+1", "2+4"])
    until("the metadata is as safe as the data", lambda: server.ask("status")["metadata_replicas"] == 5)
    equal(written_scheme(server.up(), "third"), "2+4")
    refused(server, "1+1 --medium nvme", "the bucket second")
    equal(server.ask("class", "list")["classes"][0]["erasure"], "2+4", "after a refusal")
    equal(written_scheme(server.up("--erasure", "3+2"), "fourth"), "3+2")


def a_standby_uses_its_own_scheme_and_medium(world):
    primary, standby = Single(world, "primary", 3).up(), Single(world, "standby", 4, "--medium", "hdd").up()
    standby.run("class", "set", "STANDARD", "1+2", "--medium", "hdd")
    primary.add_remote("far", standby)
    primary.run("site", "add", "far")
    standby.run("class", "set", "STANDARD", "3+1")
    primary.run("class", "set", "STANDARD", "1+1")
    equal(written_scheme(primary, "bucket"), "1+1")
    primary.await_standby()
    shown = standby.ask("bucket", "show", "bucket")
    equal((shown["erasure"], shown["medium"]), ("3+1", "hdd"))


def the_change_waits_for_the_upgrade(world):
    cluster = Cluster(world, program=program_of(LEVEL_11))

    def upgrade(members):
        for member in members:
            member.kill().program = binary()
            member.start().ready()
    upgrade(cluster.voters + cluster.nodes[1:] + cluster.gateways)
    refused(cluster, "1+2", "need level 12")
    upgrade(cluster.nodes[:1])
    cluster.insist("class", "set", "STANDARD", "1+2")
    until("new buckets use it", lambda: written_scheme(cluster, "bucket") == "1+2")


if __name__ == "__main__":
    run_cases("default_scheme", [the_advice_makes_three_single_disks_work, a_bucket_with_the_earlier_default_works_once_there_are_disks,
                                 a_server_changes_its_scheme, a_standby_uses_its_own_scheme_and_medium, the_change_waits_for_the_upgrade])
