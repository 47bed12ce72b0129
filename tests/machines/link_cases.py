"""Writes over links that are cut, saturated or faulty."""
import time

from tests.harness import latency
from tests.harness.waiting import until
from tests.machines import faults, placement
from tests.machines.client import MIB, ONE_CALL, SHAPES, Shape
from tests.machines.deployment import running_cluster
from tests.machines.held_uploads import HeldUploads
from tests.machines.layout import Layout
from tests.machines.load import Load
from tests.machines.network import BLOATED_QUEUE, SHORT_QUEUE
from tests.machines.survival import assert_ok, assert_survives, store

CUT_SECONDS = 6
UPLOADERS = 40


def a_short_cut_leaves_no_write_on_one_machine():
    with running_cluster(Layout("2,2,2")) as cluster, placement.repair_paused(cluster):
        bad = cluster.in_position("follower")[0]
        uploads = HeldUploads([bad], [*SHAPES, *[Shape("medium", MIB)] * 15])
        with faults.cable(cluster, bad):
            uploads.release()
            time.sleep(CUT_SECONDS)
        results = uploads.results()
        assert_ok([result for result in results if result.status != 503])
        assert_survives(cluster, [result for result in results if result.ok], bad)


def _saturate_link(queue):
    with running_cluster(Layout("2,2,2")) as cluster, placement.repair_paused(cluster):
        busy, leader, offline = cluster.in_position("follower")[0], cluster.leader(), set()
        load = Load([busy] * UPLOADERS, [Shape("large", 8 * MIB)], interval_seconds=2, reads=False)

        def watch_until(what, condition):
            def look():
                offline.update(disk["node"] for disk in cluster.status([leader])["disks"] if disk["state"] != "online")
                return condition()
            until(what, look, pause_seconds=0.5)
        with faults.slow_link(cluster, busy, 100, queue), load:
            watch_until(f"{UPLOADERS} uploads are acknowledged", lambda: len(load.acknowledged()) >= UPLOADERS)
            load.stopping.set()
            watch_until("the last uploads are answered", lambda: all(client.done() for client in load.clients))
        extents = assert_survives(cluster, load.acknowledged(), busy)
        assert all(len(extent.holders) == 6 for extent in extents), "the gateway gave up on disks, although nothing was broken"
        assert_ok([result for result in load.results if result.error != "SlowDown"])
        assert not offline, f"the disks of {offline} went offline, although nothing was broken"


def a_busy_link_only_slows_uploads_down():
    _saturate_link(SHORT_QUEUE)


def a_busy_link_with_a_bloated_queue_only_slows_uploads_down():
    _saturate_link(BLOATED_QUEUE)


def _avoid_bad_machine(fault, states):
    """The other three machines have room for a whole stripe."""
    with running_cluster(Layout("2,2,2,2")) as cluster, placement.repair_paused(cluster):
        good, bad = cluster.machines[0], cluster.machines[3]

        def names_the_link(status):
            return any((link["from"], link["from_role"], link["to"]) == (good.name, "gateway", bad.name) and link["state"] in states
                       for link in status.failing_links)
        with fault(cluster, bad), Load([good] * 4, [ONE_CALL], interval_seconds=0.2) as load:
            status = cluster.await_status(f"the link from {good} to {bad} is {' or '.join(states)}", names_the_link)
            later = store([good], [ONE_CALL] * 20)
        assert "link_failing" in status.advice, status
        assert all(bad.name in (link["from"], link["to"]) for link in status.failing_links), f"a healthy link is blamed: {status}"
        assert_ok(load.results)
        latency.expect("the longest request beside a bad machine", max(result.seconds for result in load.results + later), 5)
        extents = assert_survives(cluster, load.acknowledged() + later, cluster.machines[1])
        avoiding = [extent for extent in extents if extent.write in later and len(extent.holders) == 6 and bad not in extent.holders]
        assert len(avoiding) > len(later) / 2, f"only {len(avoiding)} of {len(later)} writes put a whole stripe on the other machines"
        until(f"{bad} gets shards again", lambda: bad in placement.locate(cluster, store([good], [ONE_CALL]))[0].holders)


def a_machine_with_a_wrong_mtu_is_named_and_avoided():
    _avoid_bad_machine(faults.wrong_mtu, ("stalled", "unreachable"))


def a_machine_with_a_slow_link_is_named_and_avoided():
    _avoid_bad_machine(faults.slow_link, ("slow", "stalled"))


def a_leader_with_a_wrong_mtu_hands_over():
    """Without traffic, Raft's own messages are small enough to pass."""
    with running_cluster(Layout("2,2,2")) as cluster:
        bad = cluster.leader()
        with faults.wrong_mtu(cluster, bad):
            until("another voter leads", lambda: cluster.leader() is not bad)
            store(cluster.others(bad), SHAPES)


CASES = [a_short_cut_leaves_no_write_on_one_machine, a_busy_link_only_slows_uploads_down,
         a_busy_link_with_a_bloated_queue_only_slows_uploads_down, a_machine_with_a_wrong_mtu_is_named_and_avoided,
         a_machine_with_a_slow_link_is_named_and_avoided, a_leader_with_a_wrong_mtu_hands_over]
