#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Disks of a running cluster, by command: replaced, added, drained and removed, while every process stays up.

    tests/cluster/disks.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import os
import shutil
import subprocess
import time

from tests.cluster.cluster_world import await_checks, check, clean, fill, pattern, with_cluster
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until


def disks(cluster):
    return {f"{disk['node']}:{disk['path']}": disk for disk in cluster.ask("disk", "list")["disks"]}


def first_disk(cluster, node):
    return f"{node}:{cluster.process(node)['dirs'][0]}"


def shards_on(cluster, name):
    """A few extents may all have chosen the node's other disk: more are written until one has not."""
    s3 = cluster.gateway_s3(0)

    def has_some():
        equal(s3.put("bucket", f"more/{time.monotonic()}", pattern("more", 1 << 20)).status, 200, "put")
        return disks(cluster)[name]["shards"] > 0
    until(f"{name} has shards", has_some)


def a_disk_is_replaced_while_its_node_runs(_world):
    with_cluster(replaced, nodes=6, disks=2, gateways=1, voters=3)


def replaced(cluster):
    fill(cluster, "a")
    cluster.await_whole()
    name = first_disk(cluster, "node2")
    shards_on(cluster, name)
    path = name.partition(":")[2]
    old = disks(cluster)[name]
    pid = cluster.process("node2")["pid"]
    has(cluster.output("disk", "replace", "--for", name, status=1), ["in service", "cairn disk drain"], "a disk that serves")
    os.rename(path, path + ".lost")
    until("the disk is out of service", lambda: disks(cluster)[name]["state"] == "fenced")
    has(cluster.output("disk", "replace", "--for", name, status=1), "does not exist", "a path that is not there")
    os.mkdir(path)
    with open(os.path.join(path, "letter"), "w", encoding="utf-8") as file:
        file.write("not ours\n")
    has(cluster.output("disk", "replace", "--for", name, status=1), ["not empty", "letter"], "somebody else's directory")
    os.remove(os.path.join(path, "letter"))
    dry = cluster.ask("disk", "replace", "--for", old["id"][:8], "--dry-run")
    true(dry["dry_run"] and dry["shards_to_rebuild"] > 0 and dry["bytes_to_rebuild"] > 0, f"dry run: {dry}")
    equal((os.listdir(path), disks(cluster)[name]["state"]), ([], "fenced"), "after a dry run")
    done = cluster.ask("disk", "replace", "--for", name)
    equal((done["node"], done["path"], done["replaced"]), ("node2", path, old["id"]), "replace")
    cluster.await_disks(12)
    cluster.await_whole()
    now = disks(cluster)
    equal((len(now), now[name]["id"], now[name]["state"]), (12, done["id"], "online"), "disks afterwards")
    until("shards on the new disk, as its node says once a second", lambda: disks(cluster)[name]["shards"] > 0)
    check(cluster, "a")
    # The old one at another path: never taken for one of the cluster's again.
    has(cluster.output("disk", "add", "node2", path + ".lost", status=1), ["replaced", "empty it"], "the replaced disk")
    # And a disk that is replaced at another path.
    other = first_disk(cluster, "node3")
    os.rename(other.partition(":")[2], other.partition(":")[2] + ".lost")
    until("the disk is out of service", lambda: disks(cluster)[other]["state"] == "fenced")
    fresh = other.partition(":")[2] + ".new"
    os.mkdir(fresh)
    cluster.output("disk", "replace", fresh, "--for", other)
    cluster.await_disks(12)
    cluster.await_whole()
    true(f"node3:{fresh}" in disks(cluster) and other not in disks(cluster), "the disk's new path")
    check(cluster, "a")
    equal(cluster.process("node2")["pid"], pid, "node2's process")
    cluster.tool("restart", "node2")
    cluster.await_disks(12)
    cluster.await_whole()
    check(cluster, "a")
    until("fsck is clean", lambda: clean(cluster))


def a_disk_is_added_drained_and_removed(_world):
    with_cluster(added, nodes=6, disks=1, gateways=1, voters=1)


def added(cluster):
    for name in "abcd":
        fill(cluster, name)
    cluster.await_whole()
    name = first_disk(cluster, "node1")
    has(cluster.output("explain", "bucket", "a70000"), name, "where a shard is, by node and path")
    has(cluster.output("disk", "drain", name, status=1), ["5 disks would be left", "add disks"], "the only place of each stripe")
    has(cluster.output("node", "drain", "node1", status=1), "5 disks would be left", "its node")
    has(cluster.output("disk", "drain", "0123456789", status=1), "there is no disk", "an unknown disk")
    fresh = os.path.join(os.path.dirname(name.partition(":")[2]), "fresh")
    has(cluster.output("disk", "add", "node1", fresh, status=1), "does not exist", "a path that is not there")
    has(cluster.output("disk", "add", "node1", name.partition(":")[2], status=1), "already", "a disk that it has")
    os.mkdir(fresh)
    has(cluster.output("disk", "add", "nobody", fresh, status=1), "no storage node", "an unknown node")
    # What adding would move is told before, changes nothing, and is what is moved.
    cluster.output("rebalance", "stop")
    dry = cluster.ask("disk", "add", "node1", fresh, "--dry-run")
    true(dry["dry_run"] and dry["id"] is None and dry["bytes_to_move"] > 0, f"dry run: {dry}")
    equal((dry["failure_domains"]["breaks"], os.listdir(fresh), len(disks(cluster))), ([], [], 6), "after a dry run")
    has(cluster.output("disk", "add", "node1", fresh, "--dry-run"), ["would be in service", f"{dry['shards_to_move']} shard"], "a dry run")
    has(cluster.output("disk", "add", "node1", name.partition(":")[2], "--dry-run", status=1), "already",
        "a dry run with a disk that it has")
    has(cluster.output("disk", "add", "node1", fresh), ["is in service", "configuration"], "add")
    cluster.await_disks(7)
    until("what was foretold is planned", lambda: cluster.ask("rebalance", "plan")["shards_to_move"] ==
          dry["shards_to_move"])
    cluster.output("rebalance", "start")
    new = disks(cluster)[f"node1:{fresh}"]
    true(new["total_bytes"] > 0 and new["placement"] == "in", f"the new disk: {new}")
    # The old one goes: all that it has stands on the new one then.
    dry = cluster.ask("disk", "drain", name, "--dry-run")
    true(dry["dry_run"] and dry["shards_to_move"] > 0 and dry["bytes_to_move"] > 0, f"dry run: {dry}")
    equal(dry["failure_domains"]["breaks"], [], "the new disk is in the old one's node")
    equal(disks(cluster)[name]["placement"], "in", "after a dry run")
    has(cluster.output("disk", "remove", name, status=1), "cairn disk drain", "a disk with shards")
    cluster.output("disk", "drain", name)
    equal(disks(cluster)[name]["placement"], "draining", "draining")
    cluster.output("disk", "in", name)
    equal(disks(cluster)[name]["placement"], "in", "in again")
    cluster.output("disk", "drain", name)
    fill(cluster, "e")
    until("it can be removed", lambda: cluster.try_cli("disk", "remove", name, "--dry-run"))
    cluster.output("disk", "remove", name)
    true(name not in disks(cluster), "the removed disk is listed")
    cluster.await_whole()
    for prefix in "abcde":
        check(cluster, prefix)
    until("fsck is clean", lambda: clean(cluster))


def unmount(cluster, node):
    """The node starts before its disk is mounted: it finds the empty folder below."""
    path = cluster.process(node)["dirs"][0]
    cluster.tool("stop", node)
    os.rename(path, path + ".unmounted")
    os.mkdir(path)
    cluster.tool("start", node)
    return path


def mount(path):
    """Over the folder, whatever is in there."""
    os.rename(path, path + ".covered")
    os.rename(path + ".unmounted", path)


def a_disk_that_is_not_mounted_is_waited_for(_world):
    with_cluster(unmounted, nodes=6, disks=1, gateways=1, voters=1)


def unmounted(cluster):
    fill(cluster, "a")
    cluster.await_whole()
    before = disks(cluster)
    paths = {node: unmount(cluster, node) for node in ("node1", "node2")}
    name = f"node1:{paths['node1']}"
    cluster.await_log("voter1", "empty_disk_waits")
    until("the reason is told", lambda: disks(cluster)[name]["reason"])
    has(cluster.log_of("node1"), f"dir_not_mounted path={paths['node1']}", "the node's log")
    has(cluster.output("status", "--verbose"), ["mount the disk", f"cairn disk replace --for {name}"], "what status says")
    fill(cluster, "b")
    await_checks(cluster.process("voter1")["admin"], "cairn_map_checks_total")
    until("groups are planned", lambda: not cluster.ask("rebalance", "status")["planning"])
    equal({disk["id"] for disk in disks(cluster).values()}, {disk["id"] for disk in before.values()}, "the disks of the cluster")
    equal(cluster.log_of("voter1").count("disk_taken_over"), 0, "disks taken over")
    mount(paths["node1"])  # while the node runs
    until("the mounted disk is in service, without a restart", lambda: disks(cluster)[name]["state"] == "online")
    cluster.tool("stop", "node2")
    mount(paths["node2"])
    cluster.tool("start", "node2")
    cluster.await_disks(6)
    cluster.await_whole()
    for node in ("node3", "node4"):
        cluster.tool("kill", node)
    check(cluster, "a")
    check(cluster, "b")
    for node in ("node3", "node4"):
        cluster.tool("start", node)
    cluster.await_disks(6)
    # It was a new disk after all: it takes the places at a word, though the node has it in service already.
    name = f"node5:{unmount(cluster, 'node5')}"
    until("the reason is told", lambda: disks(cluster)[name]["reason"])
    dry = cluster.ask("disk", "replace", "--for", name, "--dry-run")
    true(dry["shards_to_rebuild"] > 0, f"a dry run: {dry}")
    cluster.output("disk", "replace", "--for", name)
    cluster.await_disks(6)
    cluster.await_whole()
    check(cluster, "a")
    until("fsck is clean", lambda: clean(cluster))


def a_disk_that_was_replaced_too_soon_is_taken_back(_world):
    with_cluster(taken_back, nodes=6, disks=1, gateways=1, voters=1, repair_wait="6s")


def taken_back(cluster):
    """Longer unmounted than the wait, and repair has not come far: the old contents are worth more than the new disk's."""
    fill(cluster, "a")
    cluster.await_whole()
    before = disks(cluster)
    cluster.output("repair", "pause")
    paths = [unmount(cluster, node) for node in ("node1", "node2")]
    until("both are replaced", lambda: cluster.log_of("voter1").count("disk_taken_over") == 2)
    for path in paths:
        mount(path)
    until("both are taken back", lambda: cluster.log_of("voter1").count("disk_taken_back") == 2)
    cluster.await_disks(6)
    equal({name: disk["id"] for name, disk in disks(cluster).items()}, {name: disk["id"] for name, disk in before.items()}, "disks")
    cluster.await_map()
    for node in ("node3", "node4"):
        cluster.tool("kill", node)
    check(cluster, "a")
    for node in ("node3", "node4"):
        cluster.tool("start", node)
    cluster.output("repair", "resume")
    cluster.await_disks(6)
    cluster.await_whole()
    check(cluster, "a")
    until("fsck is clean", lambda: clean(cluster))


def disks_in_swapped_places_are_where_they_are(_world):
    with_cluster(swapped, nodes=6, disks=2, gateways=1, voters=1)


def swapped(cluster):
    """The mounts of a node's disks are exchanged, and then one of the two fails."""
    fill(cluster, "a")
    cluster.await_whole()
    first, second = cluster.process("node1")["dirs"]
    one, two = (disks(cluster)[f"node1:{path}"]["id"] for path in (first, second))
    cluster.tool("stop", "node1")
    os.rename(first, first + ".moved")
    os.rename(second, first)
    os.rename(first + ".moved", second)
    cluster.tool("start", "node1")
    until("paths follow the disks", lambda: disks(cluster).get(f"node1:{first}", {}).get("id") == two and
          disks(cluster).get(f"node1:{second}", {}).get("id") == one)
    # Swapped back, but one is dead, and a fresh one is mounted in its place.
    cluster.tool("stop", "node1")
    os.rename(first, first + ".dead")
    os.rename(second, first)
    os.mkdir(second)
    cluster.tool("start", "node1")
    until("the dead disk is where the healthy one was", lambda: disks(cluster).get(f"node1:{second}", {}).get("id") == two)
    until("the healthy one serves", lambda: disks(cluster).get(f"node1:{first}", {}).get("state") == "online")
    has(cluster.output("disk", "replace", "--for", f"node1:{first}", status=1), "in service", "the healthy one")
    for dry_run in (["--dry-run"], []):
        cluster.output("disk", "replace", "--for", f"node1:{second}", *dry_run)
    cluster.await_disks(12)
    cluster.await_whole()
    check(cluster, "a")
    # A line of the node's configuration is lost: who looks at the disk learns that it is not the disk's fault.
    state = cluster.state()
    next(process for process in state["processes"] if process["name"] == "node1")["dirs"].remove(second)
    cluster.state_write(state)
    cluster.tool("restart", "node1")
    until("the reason is told", lambda: "configuration" in disks(cluster)[f"node1:{second}"]["reason"])
    cluster.await_log("voter1", f"node_without_disk node=node1 path={second}")
    # While the node runs.
    paths = cluster.process("node2")["dirs"]
    there = [disks(cluster)[f"node2:{path}"]["id"] for path in paths]
    os.rename(paths[0], paths[0] + ".moved")
    os.rename(paths[1], paths[0])
    os.rename(paths[0] + ".moved", paths[1])
    wanted = {(f"node2:{paths[0]}", there[1], "online"), (f"node2:{paths[1]}", there[0], "online")}
    until("both serve where they are", lambda: wanted <= {(name, disk["id"], disk["state"]) for name, disk in disks(cluster).items()})
    check(cluster, "a")


def a_disk_of_last_week_is_looked_through(_world):
    with_cluster(last_week, nodes=6, disks=1, gateways=1, voters=1)


def last_week(cluster):
    fill(cluster, "a")
    cluster.await_whole()
    path = cluster.process("node1")["dirs"][0]
    cluster.tool("stop", "node1")
    subprocess.run(["cp", "-a", path, path + ".old"], check=True)
    cluster.tool("start", "node1")
    cluster.await_disks(6)
    fill(cluster, "b")
    cluster.await_whole()
    await_checks(cluster.process("voter1")["admin"], "cairn_disk_log_checks_total")
    cluster.tool("kill", "node1")
    shutil.rmtree(path)
    os.rename(path + ".old", path)
    cluster.tool("start", "node1")
    cluster.await_log("voter1", "disk_in_doubt")
    until("it is looked through", lambda: cluster.status()["state"] == "ok")
    cluster.await_whole()
    for node in ("node3", "node4"):
        cluster.tool("kill", node)
    check(cluster, "a")
    check(cluster, "b")


def new_disks_of_one_server_get_their_share(world):
    """Directories that `cairn server` did not have before: what is stored moves to them too, and no read fails meanwhile."""
    up = world.up(world.dirs(8))
    equal(up.s3().make_bucket("bucket").status, 200, "bucket")
    for number in range(60):
        equal(up.s3().put("bucket", f"k{number}", pattern(str(number), 300000)).status, 200, f"PUT {number}")
    equal(up.stop(), 0, "end")
    up = world.up(world.dirs(10))

    def settled():
        for number in range(0, 60, 7):
            equal(up.s3().get("bucket", f"k{number}").body, pattern(str(number), 300000), f"GET {number} while shards move")
        plan = up.cli("rebalance", "plan")[1]
        return plan["shards_to_move"] == 0 and plan["moved_shards"] > 0

    until("all is where it belongs", settled)
    shards = {disk["path"]: disk["shards"] for disk in up.status()["disks"]}
    true(all(shards.values()), f"a disk without shards: {shards}")
    for number in range(60):
        equal(up.s3().get("bucket", f"k{number}").body, pattern(str(number), 300000), f"GET {number}")
    equal(up.stop(), 0, "end")


CASES = {case.__name__: case for case in (a_disk_is_replaced_while_its_node_runs, a_disk_is_added_drained_and_removed,
                                             a_disk_that_is_not_mounted_is_waited_for,
                                             a_disk_that_was_replaced_too_soon_is_taken_back,
                                             disks_in_swapped_places_are_where_they_are,
                                             a_disk_of_last_week_is_looked_through,
                                             new_disks_of_one_server_get_their_share)}

if __name__ == "__main__":
    run_cases("disks", CASES)
