#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Real processes beyond 256 disks and 64 nodes.

    tests/scale/large_clusters.py [CASE...]
"""
import random
import shutil

from tests.harness import past_program
from tests.harness.counter import equal, true
from tests.harness.load import Load, OnFailure
from tests.harness.paths import binary
from tests.harness.preload import preloaded
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.recovery.model import Model
from tests.recovery.stores import TESTS, Cluster, ok, run_cases

RELEASED = "34b47c5"  # the same program as 97b3db3
OBJECT_BYTES = 150000  # large enough for erasure coding


def load_on(cluster):
    """A client of the first gateway."""
    ok(cluster.s3().request("PUT", "/load"))
    return Load(cluster.s3, "load", OnFailure.FAIL, clients=1, sizes=[OBJECT_BYTES], pause_seconds=0.25)


def sparse_cluster(world, **shape):
    world.env.update(preloaded(world.base, TESTS / "scale" / "no_preallocation.c"))
    return Cluster(world, **shape)


def disks_of(cluster):
    return cluster.ask("disk", "list")["disks"]


def await_map(cluster):
    cluster.await_disks()
    cluster.settle()
    revision = read_metric(cluster.leader().admin, "cairn_map_revision")
    until("the gateway has the map", lambda: read_metric(cluster.gateways[0].admin, "cairn_map_revision") >= revision)


def await_shards(cluster, nodes, load):
    paths = {str(disk) for node in nodes for disk in node.disks}
    until("the new nodes hold shards", lambda: load.await_writes(3) or
          any(disk["path"] in paths and disk.get("shards") for disk in disks_of(cluster)))


def eight_nodes_of_sixty_disks_rebuild_a_node(world):
    cluster = sparse_cluster(world, nodes=0, code="4+2")
    cluster.gateways[0].ready()
    cluster.nodes += [cluster.join("storage-node", 60).ready() for _ in range(8)]  # 480 disks that open at once starve a small machine
    await_map(cluster)
    model, load = Model(cluster, random.Random(1)), load_on(cluster)
    model.work(20)
    load.write(300)
    true(sum(disk["shards"] > 0 for disk in disks_of(cluster)) > 400, "most disks hold shards")
    until("every disk has the KMS keys", lambda: all((disk / "key-copies").exists() for node in cluster.nodes for disk in node.disks))

    def spare_nodes():
        return (cluster.ask("status")["tolerance_basis"]["stripes"] or {}).get("machines")
    true(cluster.ask("status")["placement_groups"] > 512, "there are so many groups that they are read in the background")
    until("the stripes tolerate two nodes", lambda: spare_nodes() == 2)

    with load:
        lost = cluster.nodes.pop().kill()
        for disk in lost.disks:
            shutil.rmtree(disk)
        until("its disks are offline", lambda: sum(disk["state"] == "absent" for disk in disks_of(cluster)) == 60)
        true(cluster.ask("status")["degraded_stripes"] > 0, "stripes are degraded")
        true(spare_nodes() < 2, "the loss lowers the tolerance at once")
        cluster.run("repair", "run")
        until("the node is rebuilt", lambda: cluster.ask("status")["degraded_stripes"] == 0)
        cluster.insist("node", "remove", lost.name)
    cluster.settle()
    cluster.insist("fsck")

    for node in cluster.nodes[:2]:  # only complete stripes survive this
        node.kill()
    load.verify()
    model.check()


def upgrade(cluster, member, load):
    member.child.terminate()
    equal(member.child.wait(), 0, f"the exit status of {member.name}")
    load.await_writes(3)
    member.program = cluster.program
    member.start()
    cluster.settle()
    load.await_writes(3)


def grow_to_the_small_limits(cluster):
    cluster.nodes += [cluster.join("storage-node", 4).ready() for _ in range(58)]
    until("four disks are refused", lambda: cluster.ask("status")["disks_refused"] == 4)
    true("256" in cluster.advice("notices")["disk_limit"]["text"], "the status names the limit of disks")
    node = cluster.nodes[0]
    true("at most 256" in cluster.run("disk", "add", node.name, node.home, status=1).stderr, "the refusal names the limit")
    until("the status names the limit of processes", lambda: "process_limit" in cluster.advice("notices"))
    extra = cluster.join("storage-node", 1)
    until(lambda: f"the refusal names the limit: {extra.log()}", lambda: "at most 64" in extra.log())
    extra.kill()


def an_upgraded_cluster_grows_past_the_small_limits(world):
    cluster = sparse_cluster(world, voters=3, nodes=4, disks=7, code="2+2", program=past_program.program_of(RELEASED))
    cluster.gateways.append(cluster.join("gateway").ready())
    model, load = Model(cluster, random.Random(1)), load_on(cluster)
    model.work(20)
    cluster.program = binary()
    old_gateway, new_gateway = cluster.gateways
    with load:
        upgrade(cluster, new_gateway, load)
    cluster.gateways.reverse()
    with load:
        for member in cluster.nodes[:2] + cluster.voters + cluster.nodes[2:]:
            upgrade(cluster, member, load)

    # Shards on new nodes then come from the gateway. Moves would connect every node to every other, which times out on a busy machine.
    cluster.run("rebalance", "stop")
    cluster.gateways.reverse()  # the old one holds the level down, and has to cope with whatever is admitted
    with load:
        grow_to_the_small_limits(cluster)
        await_shards(cluster, cluster.nodes[-10:], load)
    load.verify()

    cluster.gateways.reverse()
    with load:
        upgrade(cluster, old_gateway, load)
        until("the refused disks have joined", lambda: len(disks_of(cluster)) == 260)
        cluster.nodes += [cluster.join("storage-node", 8).ready() for _ in range(4)]
        await_map(cluster)
        await_shards(cluster, cluster.nodes[-2:], load)
    equal(cluster.ask("status")["nodes_running"], 66, "the running storage nodes")
    equal({"disk_limit", "process_limit"} & set(cluster.advice("notices")), set(), "the notices about limits")
    cluster.insist("fsck")
    load.verify()
    model.check()


if __name__ == "__main__":
    run_cases("large_clusters", [eight_nodes_of_sixty_disks_rebuild_a_node, an_upgraded_cluster_grows_past_the_small_limits])
