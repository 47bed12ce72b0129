#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Counts the bytes between machines for each lost byte, when one machine of three is replaced. CAIRN_BINARY names another program.

With 4+2 on two disks each, the least is 2: four shards are read for the two that were lost. Everything on the cluster's links counts,
with packet headers, from the new machine's start until nothing is left to rebuild or move.
"""
import time

from tests.harness.counter import equal
from tests.harness.form import Form
from tests.harness.waiting import until
from tests.machines import placement
from tests.machines.client import MIB, Shape
from tests.machines.deployment import running_cluster
from tests.machines.layout import DISK_MIB, Layout
from tests.machines.supervised import stopped_machines, wipe
from tests.machines.survival import assert_readable, store

LIMIT = 2.1
EARLY_SECONDS = 12  # in which the cluster must do nothing; rebalancing would begin within a few
OBJECTS = [Shape("large", 8 * MIB)] * 48
LOST_BYTES = sum(shape.size for shape in OBJECTS) * 2 // 4  # two shards of 4+2


def _link_bytes(cluster):
    return sum(machine.network.received_bytes() for machine in cluster.machines)


def _assert_whole(cluster, writes):
    equal({(extent.scheme, len(extent.holders)) for extent in placement.locate(cluster, writes)}, {("4+2", 6)}, "the extents")


def _fill_and_kill(cluster):
    """Returns the writes and the dead machine."""
    writes = store(cluster.machines[:1], OBJECTS)
    cluster.await_healthy()
    _assert_whole(cluster, writes)
    dead = cluster.others(cluster.leader())[-1]
    dead.kill()
    cluster.await_offline(dead)
    return writes, dead


def _is_settled(cluster):
    strengths, moves = cluster.query("repair", "status")["stripes_by_strength"], cluster.query("rebalance", "status")
    return strengths["full"] == sum(strengths.values()) and not moves["planning"] and moves["extents_to_move"] == 0


def _judge(cluster, writes, bytes_before):
    until("everything is rebuilt and in its place", lambda: _is_settled(cluster), pause_seconds=0.5)
    link_bytes = _link_bytes(cluster) - bytes_before
    _assert_whole(cluster, writes)
    assert_readable([cluster.leader()], writes)
    return link_bytes / LOST_BYTES


def bytes_per_lost_byte():
    """With `cairn server --cluster` and `cairn machine replace`."""
    with stopped_machines("2,2,2") as cluster:
        cluster.start_all()
        cluster.await_complete()
        cluster.make_bucket()
        writes, dead = _fill_and_kill(cluster)
        cluster.command("machine", "replace", dead.name)
        wipe(dead)
        bytes_before = _link_bytes(cluster)
        dead.start()
        cluster.await_complete()
        return _judge(cluster, writes, bytes_before)


def bytes_per_lost_byte_after_early_join():
    """With separate roles. A new node joins before the old one is given up, and healthy shards that moved to it would move again."""
    with running_cluster(Layout("2,2,2"), Form.ROLES) as cluster:
        writes, _ = _fill_and_kill(cluster)
        new = cluster.rig.add_machine([DISK_MIB] * 2)
        bytes_before = _link_bytes(cluster)
        cluster.join(new, "storage-node")
        until("the groups include the new disks", lambda: cluster.query("rebalance", "status")["extents_to_move"] > 0, pause_seconds=0.5)
        time.sleep(EARLY_SECONDS)
        cluster.command("repair", "run")
        return _judge(cluster, writes, bytes_before)


MEASUREMENTS = (bytes_per_lost_byte, bytes_per_lost_byte_after_early_join)


def a_replacement_reads_each_stripe_once():
    for measure in MEASUREMENTS:
        figure = measure()
        assert 2 <= figure <= LIMIT, f"{measure.__name__} is {figure:.2f}"


CASES = [a_replacement_reads_each_stripe_once]

if __name__ == "__main__":
    for measurement in MEASUREMENTS:
        print(f"{measurement.__name__:40}{measurement():.2f}", flush=True)
