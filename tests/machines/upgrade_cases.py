"""Clusters with crowded stripes, written by the last release that counted only disks. CAIRN_OLD_BINARY saves building it."""
import os

from tests.harness import past_program
from tests.harness.counter import equal
from tests.harness.form import Form
from tests.machines import placement
from tests.machines.client import COPIED, INLINE, NO_ANSWER, ONE_CALL, STREAMED
from tests.machines.deployment import running_cluster
from tests.machines.layout import Layout
from tests.machines.load import Load
from tests.machines.rig import PROGRAM
from tests.machines.separate_roles import ROLES
from tests.machines.survival import assert_ok, assert_survives, store

RELEASE = "5b02ddc"
STRIPED = [ONE_CALL] * 8 + [STREAMED]


def _released_cluster(disks):
    """That release has only separate roles."""
    return running_cluster(Layout(disks), Form.ROLES, program=os.environ.get("CAIRN_OLD_BINARY") or past_program.program_of(RELEASE))


def _upgrade_under_load(cluster):
    """Returns the acknowledged writes. Requests may fail, because crowded stripes cannot be read while their node restarts."""
    with Load(cluster.machines, [INLINE, COPIED, ONE_CALL], interval_seconds=0.5) as load:
        for role in ROLES:
            for machine in cluster.machines:
                machine.stop(role)
                machine.program = PROGRAM
                machine.start(role)
                load.await_writes(3)
                cluster.await_connected()
    cluster.rig.program = PROGRAM
    assert_ok([result for result in load.results if result.status not in (NO_ANSWER, 503, 507)])
    return load.acknowledged()


def _upgrade_and_repair(cluster, writes):
    """Repair must be paused, so that the crowded stripes last until they are reported."""
    crowded = placement.unsafe(placement.locate(cluster, writes))
    assert crowded, f"{RELEASE} wrote no crowded stripe"
    writes = writes + _upgrade_under_load(cluster)
    status = cluster.await_status(f"{len(crowded)} crowded stripes are reported", lambda status: status["crowded_stripes"] >= len(crowded))
    assert "stripes_crowded" in status.advice, status
    equal(status.tolerance()[0], 0, "machines that may fail without a loss of data")
    cluster.command("repair", "resume")
    status = cluster.await_status("the stripes are repaired", lambda status: status.is_ok and status["crowded_stripes"] == 0)
    equal(status.tolerance()[0], 1, "machines that may fail after the repair")
    assert_survives(cluster, writes, next(filter(crowded[0].needs, cluster.machines)))


def an_upgrade_repairs_stripes_crowded_by_a_full_machine():
    with _released_cluster("2x256,4,4") as cluster:
        cluster.command("repair", "pause")
        cluster.fill(cluster.machines[0])
        _upgrade_and_repair(cluster, store(cluster.machines, STRIPED))


def an_upgrade_repairs_stripes_crowded_by_a_reboot():
    with _released_cluster("4,4,4") as cluster:
        rebooted = cluster.machines[2]
        cluster.command("repair", "pause")
        rebooted.stop()
        cluster.await_offline(rebooted)
        writes = store(cluster.others(rebooted), STRIPED)
        rebooted.start()
        cluster.await_connected()
        _upgrade_and_repair(cluster, writes)


CASES = [an_upgrade_repairs_stripes_crowded_by_a_full_machine, an_upgrade_repairs_stripes_crowded_by_a_reboot]
