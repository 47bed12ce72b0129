"""What each layout of machines, disks and zones tolerates, also when a machine is full or offline."""
import re

from tests.harness.counter import equal
from tests.harness.form import Form
from tests.harness.waiting import until
from tests.machines import faults, placement
from tests.machines.client import BUCKET, COPIED, ONE_CALL, STREAMED, Client
from tests.machines.deployment import running_cluster
from tests.machines.layout import Layout
from tests.machines.survival import assert_readable, assert_survives, store, without


def three_equal_machines_tolerate_the_loss_of_each():
    with running_cluster(Layout("2,2,2")) as cluster:
        writes = store(cluster.machines)
        healthy, degraded = cluster.await_healthy(), []
        with placement.repair_paused(cluster):
            for victim in cluster.machines:
                with without(cluster, victim) as survivors:
                    assert_readable(survivors, writes)
                    writes += store(survivors)
                    degraded.append(cluster.status())
            placement.assert_safe(placement.locate(cluster, writes))
        equal(healthy.advice, {}, "the advice for a healthy cluster")
        equal(healthy.tolerance(), (1, 1), "machines that may fail")
        equal([status.tolerance() for status in degraded], [(0, 0)] * 3, "machines that may fail while one is offline")


def a_full_machine_makes_stripes_narrower():
    with running_cluster(Layout("2x256,4,4")) as cluster:
        small = cluster.machines[0]
        cluster.fill(small)
        with placement.repair_paused(cluster):
            writes = store(cluster.machines, [ONE_CALL, STREAMED] * 4)
            extents = assert_survives(cluster, writes, cluster.machines[2])
        equal({extent.scheme for extent in extents if small not in extent.holders}, {"2+2"}, "the schemes on the other two machines")
        cluster.command("status", "--wait", "120s")
        status = cluster.await_status("narrow stripes are a notice", lambda status: status.is_ok and "stripes_narrow" in status.notices)
        assert status["narrow_stripes"] > 0, status
        equal((status["crowded_stripes"], status.tolerance()[0]), (0, 1), "crowded stripes, and machines that the data tolerates")
        placement.assert_safe(placement.locate(cluster, writes))
        small.free_disks()
        until("the stripes are wide", lambda: {extent.scheme for extent in placement.locate(cluster, writes)} == {"4+2"}, pause_seconds=2)
        placement.assert_safe(placement.locate(cluster, writes))


def two_full_machines_of_three_refuse_writes():
    with running_cluster(Layout("2x256,2x256,4")) as cluster:
        writes = store(cluster.machines)
        for machine in cluster.machines[:2]:
            cluster.fill(machine)
        for machine, shape in zip(cluster.machines, (STREAMED, ONE_CALL, COPIED), strict=True):
            equal(Client(machine).write("refused", shape).status, 507, f"a {shape.name} write with room on only one machine")
        assert_readable(cluster.machines, writes)
        cluster.await_status("the status reports that writes are refused", lambda status: status.reports_outage)
        cluster.machines[0].free_disks()
        until("writes are accepted again", lambda: Client(cluster.machines[0]).write("accepted", ONE_CALL).ok)


def a_reboot_crowds_no_stripe():
    with running_cluster(Layout("4,4,4")) as cluster:
        rebooted = cluster.machines[2]
        with placement.repair_paused(cluster):
            rebooted.stop()
            cluster.await_offline(rebooted)
            writes = store(cluster.others(rebooted) * 2)
            rebooted.start()
            assert_survives(cluster, writes, cluster.machines[1])
            equal(cluster.status()["crowded_stripes"], 0, "crowded stripes")
        cluster.command("status", "--wait", "120s", "--spread")
        extents = placement.locate(cluster, writes)
        placement.assert_safe(extents)
        equal({extent.scheme for extent in extents if extent.write.shape == STREAMED}, {"4+2"}, "the schemes after repair")


def three_zones_are_kept_apart():
    with running_cluster(Layout("2,2,2,2,2,2", zones="a,b,c,a,b,c")) as cluster, placement.repair_paused(cluster):
        writes = store(cluster.machines[:3])
        placement.assert_safe(placement.locate(cluster, writes), "zone")
        healthy = cluster.await_healthy()
        with without(cluster, *(machine for machine in cluster.machines if machine.zone == "c")) as survivors:
            assert_readable(survivors, writes)
            later = store(survivors)
        placement.assert_safe(placement.locate(cluster, later), "zone")
        equal(healthy.tolerance("zones"), (1, 1), "zones that may fail")


def no_write_is_refused_for_the_sake_of_zones():
    with running_cluster(Layout("2,2,2", zones="a,a,b")) as cluster, placement.repair_paused(cluster):
        writes = store(cluster.machines)
        with without(cluster, cluster.machines[2]) as survivors:
            writes += store(survivors)
        placement.assert_safe(placement.locate(cluster, writes))
        status = cluster.status()
        equal((status.tolerance("zones"), status.tolerance()), ((0, 0), (1, 1)), "zones and machines that may fail")


def three_single_disks_can_change_the_default_scheme():
    """It needs separate roles, because `--cluster` refuses to create a cluster with too few disks for its scheme."""
    with running_cluster(Layout("1,1,1"), Form.ROLES, is_healthy=False) as cluster:
        text = " ".join(cluster.command("status", "--verbose").split())
        assert "cairn class set STANDARD 2+1" in text and "cairn bucket class" in text, f"the status lacks the commands: {text}"
        refusal = cluster.try_command("class", "set", "STANDARD", "5+2")
        assert refusal.returncode != 0 and {"7", "3"} <= set(re.findall(r"\d+", refusal.stderr)), f"5+2 on three disks: {refusal}"
        cluster.command("class", "set", "STANDARD", "2+1")
        cluster.command("bucket", "class", BUCKET, "STANDARD")
        cluster.command("status", "--wait", "120s")
        client = Client(cluster.machines[1], bucket="newer")
        equal(client.make_bucket("newer").status, 200, "CreateBucket")
        equal(client.write("key", ONE_CALL).status, 200, "a write to a new bucket")
        equal(cluster.query("explain", "newer", "key")["extents"][0]["erasure"], "2+1", "the scheme of a new bucket")
        assert_survives(cluster, store(cluster.machines), cluster.machines[2])
        with faults.all_ports_closed(cluster):
            until("the gateways judge their reach by the new scheme", lambda: all(cluster.probe(each) == 503 for each in cluster.machines))


CASES = [three_equal_machines_tolerate_the_loss_of_each, a_full_machine_makes_stripes_narrower, two_full_machines_of_three_refuse_writes,
         a_reboot_crowds_no_stripe, three_zones_are_kept_apart, no_write_is_refused_for_the_sake_of_zones,
         three_single_disks_can_change_the_default_scheme]
