#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The work nobody waits for, by command, on a cluster of processes: repair paused, resumed and hastened; shards moved, or not;
the work shared by storage nodes and gateways, which are killed at it.

    tests/upkeep/upkeep.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import json
import os
import signal
import time

from tests.cluster.cluster_world import await_checks, check, fill, pattern, with_cluster
from tests.harness import latency
from tests.harness.process import freeze
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.store_client import read_metric
from tests.harness.waiting import until


def repair(cluster):
    return cluster.ask("repair", "status")


def rebalance(cluster):
    return cluster.ask("rebalance", "plan")


def leader_or_none(cluster):
    """While voters elect one, no verb that the leader answers succeeds."""
    done = cluster.try_cli("metadata", "list", "--json")
    return next((member["name"] for member in json.loads(done)["members"] if member["leads"]), None) if done else None


def repair_is_paused_over_a_failover(_world):
    with_cluster(paused, nodes=7, disks=1, gateways=1, voters=3, repair_wait="6s")


def paused(cluster):
    fill(cluster, "a")
    cluster.await_whole()
    equal(repair(cluster)["paused"], False, "paused at first")
    has(cluster.output("repair", "pause"), "paused", "pause")
    equal(cluster.ask("repair", "pause"), {"action": "pause", "paused": True}, "paused again")
    node = cluster.homes()[next(iter(cluster.extents("a")))["shards"][0]["disk"]]
    cluster.tool("kill", node)
    away = until("a disk given up", lambda: [d for d in repair(cluster)["disks_away"] if d["given_up"]])
    equal([(d["node"], d["maintenance"], d["given_up_in_seconds"]) for d in away], [(node, False, None)], "disks away")
    has(cluster.output("repair", "run", status=1), "resume", "repair run while it is paused")
    old = leader_or_none(cluster)
    cluster.tool("kill", old)
    until("another leader", lambda: leader_or_none(cluster) not in (None, old))
    await_checks(cluster.process(until("a leader", lambda: leader_or_none(cluster)))["admin"], "cairn_repair_checks_total", 3)
    shown = repair(cluster)
    equal((shown["paused"], shown["rebuilt_extents"]), (True, 0), "under the next leader")
    true(cluster.status()["degraded_stripes"] > 0, "rebuilt while paused")
    has(cluster.output("repair", "status"), ["paused: run 'cairn repair resume'", node], "repair status")
    cluster.tool("start", old)
    cluster.output("repair", "resume")  # also by the one that has just started
    cluster.await_nothing_on({node}, "a")
    cluster.await_whole()
    true(repair(cluster)["queued_extents"] == 0, "queued extents in the end")
    check(cluster, "a")


def a_silent_node_is_given_up_by_command(_world):
    with_cluster(given_up, nodes=7, disks=1, gateways=1, voters=1)


def given_up(cluster):
    fill(cluster, "a")
    cluster.await_whole()
    nothing = cluster.ask("repair", "run")
    equal((nothing["disks_given_up"], nothing["shards_to_rebuild"]), (0, 0), "run with nothing to do")
    homes = cluster.homes()
    node = homes[next(iter(cluster.extents("a")))["shards"][0]["disk"]]
    cluster.output("node", "maintenance", node)
    killed = time.monotonic()
    cluster.tool("kill", node)
    until("the disk is away", lambda: [d for d in repair(cluster)["disks_away"] if d["maintenance"]])
    has(cluster.output("repair", "status"), "maintenance", "repair status")
    equal(cluster.ask("repair", "run", "--dry-run")["disks_given_up"], 0, "a node in maintenance")
    cluster.output("node", "in", node)
    away = until("the disk is waited for", lambda: [d for d in repair(cluster)["disks_away"] if not d["maintenance"]])
    true(599 - (time.monotonic() - killed) <= away[0]["given_up_in_seconds"] <= 600, f"ten minutes by default: {away}")
    dry = cluster.ask("repair", "run", "--dry-run")
    true(dry["dry_run"] and dry["disks_given_up"] == 1 and dry["shards_to_rebuild"] > 0 and dry["bytes_to_rebuild"] > 0 and
         dry["unreadable_extents"] == 0, f"dry run: {dry}")
    equal([d["given_up"] for d in repair(cluster)["disks_away"]], [False], "after a dry run")
    run = cluster.ask("repair", "run")
    equal({k: run[k] for k in ("disks_given_up", "shards_to_rebuild")}, {k: dry[k] for k in ("disks_given_up", "shards_to_rebuild")}, "run")
    cluster.await_nothing_on({node}, "a")
    cluster.await_whole()
    check(cluster, "a")


def rebalancing_is_stopped_and_started(_world):
    with_cluster(rebalanced, nodes=6, disks=1, gateways=1, voters=1)


def rebalanced(cluster):
    for name in "abcdef":
        fill(cluster, name)
    cluster.await_whole()
    equal((rebalance(cluster)["shards_to_move"], rebalance(cluster)["stopped"]), (0, False), "at first")
    cluster.output("rebalance", "stop")
    added = json.loads(cluster.tool("add", "storage-node", "--disks", "1", "--json"))
    cluster.await_disks(7)
    plan = rebalance(cluster)  # at once: it waits for the planner
    true(plan["stopped"] and plan["shards_to_move"] > 0 and plan["bytes_to_move"] > 0, f"plan: {plan}")
    dry = cluster.ask("rebalance", "start", "--dry-run")
    equal((dry["stopped"], dry["shards_to_move"]), (True, plan["shards_to_move"]), "a dry run of start")
    voter = cluster.process("voter1")["admin"]
    before = read_metric(voter, "cairn_repair_checks_total")

    def has_made_passes():
        cluster.output("repair", "run")  # an idle worker sleeps for up to a minute
        return read_metric(voter, "cairn_repair_checks_total") >= before + 5 and repair(cluster)["extents_under_way"] == 0
    until("repair has made passes in which it could have moved shards", has_made_passes)
    equal(rebalance(cluster)["moved_shards"], 0, "moved while stopped")
    has(cluster.output("rebalance", "status"), ["stopped", "To move"], "rebalance status")
    true(added["name"] not in {cluster.homes()[s["disk"]] for e in cluster.extents("a") for s in e["shards"]}, "moved while stopped")
    cluster.output("repair", "pause")
    cluster.output("rebalance", "start")
    await_checks(voter, "cairn_repair_checks_total")
    shown = rebalance(cluster)
    equal((shown["stopped"], shown["paused"], shown["moved_shards"]), (False, True, 0), "while repair is paused")
    cluster.output("repair", "resume")
    done = until("all moved", lambda: (lambda p: p if p["shards_to_move"] == 0 else None)(rebalance(cluster)))
    true(done["moved_shards"] >= plan["shards_to_move"] and done["moved_bytes"] > 0, f"in the end {done}, planned {plan}")
    homes = cluster.homes()
    true(any(homes[s["disk"]] == added["name"] for name in "abcdef" for e in cluster.extents(name) for s in e["shards"]),
         "nothing on the new node")
    cluster.await_whole()
    for name in "abcdef":
        check(cluster, name)
    equal(cluster.ask("fsck")["clean"], True, "fsck")


SHARED_OBJECTS, SHARED_BYTES = 80, 6 << 20


def repair_is_shared_and_outlives_who_works_at_it(_world):
    with_cluster(shared, nodes=8, disks=1, gateways=1, voters=3)


def workers(cluster, shown=None):
    return {worker["name"]: worker for worker in (shown or repair(cluster))["workers"]}


def stopped_at_work(cluster):
    """A storage node that holds a lease and stands still, or nothing: one that was just done goes on."""
    name = next((name for name, w in workers(cluster).items() if w["role"] == "storage-node" and w["extents_under_way"] > 0), None)
    if name is None:
        return None
    freeze(cluster.process(name)["pid"])
    time.sleep(0.2)  # for a report that is on its way
    if workers(cluster)[name]["extents_under_way"] > 0:
        return name
    os.kill(cluster.process(name)["pid"], signal.SIGCONT)
    return None


def moves_seen(shown):
    return sum(worker["done_extents"] for worker in shown["workers"])


def shared(cluster):
    s3, body = cluster.s3(), pattern("shared", SHARED_BYTES)
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    for number in range(SHARED_OBJECTS):
        equal(s3.put("bucket", str(number), b"%8d" % number + body).status, 200, "put")
    nodes = [process["name"] for process in cluster.state()["processes"] if process["role"] == "storage-node"]
    cluster.tool("kill", nodes[0])
    until("the disk is away", lambda: repair(cluster)["disks_away"])
    until("all others ask for work", lambda: sum(w["takes_extents"] > 1 for w in workers(cluster).values()) == len(nodes))  # and the gateway
    lost = cluster.ask("repair", "run")["shards_to_rebuild"]
    killed = until("a storage node at work", lambda: stopped_at_work(cluster), pause_seconds=0)
    cluster.tool("kill", killed)
    with latency.limit("reassigning the leases of a dead worker", 10):
        until("its extents have gone to others", lambda: workers(cluster)[killed]["extents_under_way"] == 0)
    true(workers(cluster)[killed]["failed_extents"] > 0, f"it died with a lease: {workers(cluster)}")
    until("rebuilt without it", lambda: repair(cluster)["rebuilt_extents"] >= lost)
    shown = repair(cluster)
    worked = {name: w for name, w in workers(cluster, shown).items() if w["done_extents"] > 0}
    true(len(worked) >= 5, f"spread: {worked}")  # each takes more when it is done, so the shares depend on the scheduler
    true(any(w["role"] == "gateway" for w in worked.values()), f"the gateway is idle, and works: {worked}")
    true(sum(w["done_bytes"] for w in worked.values()) >= shown["rebuilt_bytes"] >= lost * SHARED_BYTES // 4, f"bytes: {shown}")
    has(cluster.output("repair", "status"), ["Workers", *worked], "repair status")
    cluster.tool("start", killed)
    until("its disk is back", lambda: len(repair(cluster)["disks_away"]) == 1)  # its shards may be rebuilt already, but the drain needs it
    cluster.await_whole()

    leader, leaving = leader_or_none(cluster), next(name for name in nodes[1:] if name != killed)
    pid, before = cluster.process(leader)["pid"], moves_seen(repair(cluster))
    cluster.output("node", "drain", leaving)
    until("moves have begun", lambda: moves_seen(repair(cluster)) > before, pause_seconds=0)
    os.kill(pid, signal.SIGKILL)
    until("another leader", lambda: leader_or_none(cluster) not in (None, leader))
    cluster.tool("start", leader)
    until("all is moved", lambda: rebalance(cluster)["shards_to_move"] == 0)
    until("all ask the next leader", lambda: sum(w["takes_extents"] > 0 for w in rebalance(cluster)["workers"]) == len(nodes))
    cluster.await_whole()
    for name in (leaving, killed, next(name for name in nodes[1:] if name not in (leaving, killed))):
        cluster.tool("kill", name)  # what is left has no shard to spare: each that was rebuilt or moved there is read
    for number in range(SHARED_OBJECTS):
        got = s3.get("bucket", str(number))
        true(got.status == 200 and got.body == b"%8d" % number + body, f"get {number}: {got.status}")


def crowded(cluster):
    s3 = cluster.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    cluster.output("durability", "rule", "disk")  # the default rule writes no crowded stripes
    cluster.output("repair", "pause")
    cluster.tool("kill", "node3")

    def has_three_shards():
        (extent,) = cluster.ask("explain", "bucket", "probe")["extents"]
        return [shard["state"] for shard in extent["shards"]] == ["ok"] * 3 and cluster.status()["degraded_stripes"] == 0
    until("an object is whole on two nodes",  # once the gateway takes spares
          lambda: s3.put("bucket", "probe", pattern("probe", 200000)).status == 200 and has_three_shards())
    cluster.tool("start", "node3")
    cluster.output("status", "--wait", "50s")
    has(cluster.output("status", "--wait", "1s", "--spread", status=1), " crowded into")
    cluster.output("repair", "resume")
    cluster.output("status", "--wait", "50s", "--spread")
    cluster.tool("kill", "node1")
    equal(s3.get("bucket", "probe").body, pattern("probe", 200000), "the object without the next node")


def the_next_node_waits_for_crowded_stripes(_world):
    with_cluster(crowded, nodes=3, gateways=1)


CASES = {case.__name__: case for case in (repair_is_paused_over_a_failover, a_silent_node_is_given_up_by_command,
                                          rebalancing_is_stopped_and_started, repair_is_shared_and_outlives_who_works_at_it,
                                          the_next_node_waits_for_crowded_stripes)}

if __name__ == "__main__":
    run_cases("upkeep", CASES)
