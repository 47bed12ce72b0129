#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What the status says may fail, crowded and narrow stripes, and the durability rule.

    tests/cluster/tolerance.py [CASE...]
"""
import json
import os
import shutil
from collections import Counter

from tests.cluster.cluster_world import check, fill, with_cluster
from tests.cluster.status_world import BODY, advice, cluster_of, run
from tests.harness.server_world import NeedsPrivilege, equal, has, true
from tests.harness.waiting import until


def figures(status, domain):
    return status["tolerance"]["data"][domain], status["tolerance"]["service"][domain]


def text_of(status, wanted):
    return " ".join(f"{row['text']} {row['command']}" for row in status["problems"] + status["notices"] if row["id"] == wanted)


def a_single_server_counts_its_disks(world):
    disks = world.dirs(6)
    server = world.up(disks)
    status = server.wait_status("two spare disks", lambda status: figures(status, "disks") == (2, 2))
    equal((status["state"], advice(status, "notices")), ("ok", ["no_machine_tolerance"]), "an empty server")
    has(server.output("status"), "Survives  the loss of 2 disks\n")
    has(server.cli("durability", "rule", "disk")[2], "only for clusters")
    server.s3().make_bucket("bucket")
    equal(server.s3().put("bucket", "key", BODY).status, 200, "a PUT")
    for left in (1, 0):
        os.rename(disks[left], f"{disks[left]}.lost")
        status = server.wait_status(f"{left} spare disks", lambda status, left=left:
                                    len(status["disks_away"]) == 2 - left and figures(status, "disks") == (left, left))
    equal(advice(status, "notices"), ["no_disk_tolerance", "no_machine_tolerance"], "notices without a spare disk")


def small_servers_say_why_no_disk_may_fail(world):
    for count, wanted, words in ((1, (0, 0), "1+0 has no parity"), (2, (1, 0), "interrupting reads or writes")):
        status = world.up(world.dirs(count, first=10 * count)).wait_status("healthy", lambda status: status["state"] == "ok")
        equal(figures(status, "disks"), wanted, f"the figures of {count} disks")
        equal(advice(status, "notices"), ["no_disk_tolerance", "no_machine_tolerance"], "notices")
        has(text_of(status, "no_disk_tolerance"), words)


def three_machines_tolerate_one(world):
    with cluster_of(world) as cluster:
        status = cluster.begin("4+2")
        equal((figures(status, "machines"), figures(status, "zones"), advice(status, "notices")), ((1, 1), (1, 1), []), "an empty cluster")
        cluster.run("node", "maintenance", "node1")
        has(cluster.run("node", "maintenance", "node2", code=1), "writes would be refused")
        cluster.shows("that writes need both other machines", lambda status: figures(status, "machines") == (1, 0))
        cluster.run("node", "in", "node1")
        cluster.await_put("key")
        cluster.run("status", "--wait", "120s")
        cluster.await_metric('cairn_failures_tolerated{of="service",domain="machine"} 1')

        cluster.kill("voter3")
        status = cluster.shows("a lost voter",
                               lambda status: status["metadata_replicas_behind"] == 1 and figures(status, "machines") == (1, 0))
        equal(advice(status, "notices"), ["no_machine_tolerance"], "notices")
        has(cluster.run("status", "--verbose"), ", degraded 0\n")
        cluster.kill("node3")
        cluster.shows("a lost machine", lambda status: figures(status, "machines") == (0, 0))
        cluster.await_metric('cairn_failures_tolerated{of="data",domain="machine"} 0')


def copies_on_two_of_three_machines_are_not_degraded(world):
    """Nothing moves them, because they survive a machine as their class promises."""
    with cluster_of(world) as cluster:
        cluster.begin("4+2")
        cluster.kill("node3")
        cluster.shows("the offline disks", lambda status: len(status["disks_away"]) == 2)
        cluster.await_put("key")  # after this, the gateway plans no shard for those disks
        for number in range(10):
            equal(cluster.s3().put("bucket", f"small{number}", BODY[:20000]).status, 200, "a small PUT")
        cluster.revive("node3")
        cluster.run("status", "--wait", "120s")
        counts = json.loads(cluster.run("durability", "--json"))
        equal((counts["state"], counts["crowded_stripes"]), ("ok", 0), "the state of a healthy cluster")
        true(counts["degraded_placement_stripes"] > 0, f"two copies are on one machine: {counts}")


def key_shares_count(world):
    with cluster_of(world) as cluster:
        equal(cluster.begin("4+2")["tolerance_basis"]["key_shares"], None, "the figures without shares")
        file = os.path.join(world.base, "recovery")
        cluster.run("recovery", "export", file)
        cluster.run("master-key", "split", file)
        cluster.shows("a spare share", lambda status: status["tolerance_basis"]["key_shares"] and figures(status, "machines") == (1, 1))
        cluster.kill(until("a leader", cluster.leader))
        status = cluster.shows("a lost voter", lambda status: status["metadata_replicas_behind"] == 1)
        equal(figures(status, "machines"), (0, 0), "machines that may fail")


def two_nodes_are_exempt_in_two_ways(world):
    with cluster_of(world, nodes=2, disks=4) as cluster:
        status = cluster.begin("4+2")
        equal((figures(status, "machines"), advice(status, "notices")), ((0, 0), ["no_machine_tolerance"]), "4+2 on two nodes")
        has(text_of(status, "no_machine_tolerance"), "cairn class set STANDARD 2+2")
        cluster.run("class", "set", "STANDARD", "2+2")
        cluster.run("bucket", "class", "bucket", "STANDARD")
        cluster.shows("a spare machine", lambda status: figures(status, "machines") == (1, 1))
        cluster.kill("node2")
        cluster.await_put("key")
        has(text_of(cluster.status(), "durability_exempt"), "One of the two storage nodes")


def the_rule_decides_about_writes_to_the_last_machine(world):
    with cluster_of(world, voters=1, disks=6) as cluster:
        has(text_of(cluster.begin("4+2"), "no_machine_tolerance"), "fewer than three voters")
        equal(cluster.run("durability", "rule"), "machine\n", "the default")
        cluster.run("durability", "rule", "rack", code=2)
        cluster.run("repair", "pause")
        cluster.kill("node2")
        cluster.kill("node3")
        status = cluster.shows("refused writes", lambda status: status["writes_refused"] == "only one machine is in service")
        has(text_of(status, "writes_refused"), ["2 offline", "cairn durability rule disk"])

        cluster.run("durability", "rule", "disk")
        cluster.await_put("key")
        cluster.kill("voter1")
        cluster.revive("voter1")
        status = cluster.shows("the stored rule", lambda status: status["durability_rule"] == "disk")
        has(text_of(status, "durability_exempt"), "cairn durability rule machine")
        cluster.run("durability", "rule", "machine")
        cluster.await_put("other", 503)

        cluster.heal()
        status = cluster.shows("all disks", lambda status: not status["disks_away"])
        true("stripes_crowded" in advice(status, "problems"), f"crowded stripes are a problem: {status['problems']}")
        equal(status["tolerance_basis"]["stripes"]["machines"], 0, "machines that the stripes tolerate")
        equal(cluster.cli("durability", "--json")["crowded_stripes"], status["crowded_stripes"], "the count of 'cairn durability'")
        cluster.await_metric(f"cairn_stripes_crowded {status['crowded_stripes']}")
        cluster.run("repair", "resume")
        cluster.run("status", "--wait", "120s")
        equal(cluster.status()["tolerance_basis"]["stripes"]["machines"], 1, "machines that repaired stripes tolerate")


def narrow_stripes_are_not_degraded(world):
    with cluster_of(world) as cluster:
        if not cluster.small_disk("node1", 300):
            raise NeedsPrivilege("mounting needs root")
        disks = cluster.process("node1")["dirs"]
        disks[0] = f"{disks[1]}-too"
        cluster.begin("4+2")
        with open(os.path.join(cluster.folder, "small", "ballast"), "wb") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(disks[0]).free - (4 << 20))
        cluster.shows("a full machine", lambda status: sum(disk["state"] == "full" for disk in status["disks"]) == 2)
        cluster.await_put("key")
        cluster.run("status", "--wait", "120s", "--spread")
        status = cluster.status()
        equal((advice(status, "notices"), figures(status, "machines")),
              (["disks_full", "stripes_narrow", "shared_device", "no_machine_tolerance"], (1, 0)), "the status")
        durability = cluster.cli("durability", "--json")
        equal((durability["state"], durability["narrow_stripes"]), ("ok", status["narrow_stripes"]), "the durability")
        equal(cluster.cli("repair", "status", "--json")["queued_extents"], 0, "extents to repair")
        cluster.run("fsck")
        for line in (f"cairn_stripes_narrow {status['narrow_stripes']}", "cairn_stripes_to_repair 0", "cairn_repair_queue_extents 0"):
            cluster.await_metric(line)
        cluster.run("node", "maintenance", "node1", "--dry-run")

        cluster.kill("node2")
        status = cluster.shows("refused writes", lambda status: status["machine_shortage"])
        has(text_of(status, "writes_refused"), ["1 full, 1 offline", "add disks"])
        cluster.heal()
        cluster.ballast(fill=False)
        cluster.shows("widened stripes", lambda status: status["state"] == "ok" and status["narrow_stripes"] == 0)


def stored_objects_come_to_survive_a_zone(_world):
    """The third zone has only node3. While that has one disk, a write uses six machines, and survives two of them but no zone."""
    def most_in_a_zone(cluster):
        zones = {process["name"]: process["zone"] for process in cluster.state()["processes"]}
        homes = cluster.homes()
        return max(max(Counter(zones[homes[shard["disk"]]] for shard in extent["shards"]).values()) for extent in cluster.extents("key"))

    def case(cluster):
        disk = next(disk for disk, home in cluster.homes().items() if home == "node3")
        cluster.ask("node", "drain", "node6")
        cluster.ask("disk", "drain", disk)
        cluster.await_map()
        fill(cluster, "key")
        equal(most_in_a_zone(cluster), 3, "the most shards in one zone")
        cluster.ask("disk", "in", disk)
        until("no zone has more than two shards of an extent", lambda: most_in_a_zone(cluster) <= 2, pause_seconds=1)
        check(cluster, "key")
    with_cluster(case, nodes=7)


if __name__ == "__main__":
    run("tolerance", a_single_server_counts_its_disks, small_servers_say_why_no_disk_may_fail, three_machines_tolerate_one,
        key_shares_count, two_nodes_are_exempt_in_two_ways, the_rule_decides_about_writes_to_the_last_machine,
        narrow_stripes_are_not_degraded, stored_objects_come_to_survive_a_zone, copies_on_two_of_three_machines_are_not_degraded)
