"""Clusters that accept writes which do not survive the loss of a machine, and say so."""
import signal

from tests.harness.counter import equal
from tests.harness.form import Form
from tests.harness.waiting import until
from tests.machines import faults, placement
from tests.machines.client import MIB, ONE_CALL, Client, Shape
from tests.machines.deployment import running_cluster
from tests.machines.held_uploads import HeldUploads
from tests.machines.layout import Layout
from tests.machines.load import new_key
from tests.machines.survival import assert_ok, assert_readable, assert_survives, store, without


def _write_with_a_notice(disks):
    with running_cluster(Layout(disks)) as cluster:
        extents = placement.locate(cluster, store(cluster.machines))
        equal({extent.scheme for extent in extents if extent.write.shape == ONE_CALL}, {"4+2"}, "the schemes")
        assert placement.unsafe(extents), "4+2 cannot survive a machine on this layout, but the test's own judgement says so"
        cluster.command("status", "--wait", "120s")
        status = cluster.await_healthy()
        assert "no_machine_tolerance" in status.notices, status
        assert status.notices["no_machine_tolerance"]["command"].startswith("cairn "), status.notices
        equal(status.tolerance(), (0, 0), "machines that may fail")


def two_machines_with_a_wide_scheme_get_a_notice():
    _write_with_a_notice("4,4")


def a_machine_with_too_few_disks_causes_a_notice():
    _write_with_a_notice("1,4,4")


def two_machines_keep_writing_while_one_is_offline():
    """It needs separate roles. With `--cluster` both machines vote, so neither may be offline."""
    with running_cluster(Layout("2,2", "2+2"), Form.ROLES) as cluster:
        second = cluster.machines[1]
        writes = store(cluster.machines)
        with without(cluster, second) as survivors:
            writes += store(survivors)
            assert_readable(survivors, writes)
            status = cluster.status()
        cluster.command("status", "--wait", "120s", "--spread")
        assert_survives(cluster, writes, second)
        assert "durability_exempt" in status.notices, status


def two_machines_keep_writing_while_one_is_stopping():
    """The node waits for the upload for longer than a new write waits for a second node.

    It needs separate roles. With `--cluster` a machine stops as a whole, and takes one of the two voters with it.
    """
    with running_cluster(Layout("2,2", "2+2"), Form.ROLES) as cluster:
        first, second = cluster.machines
        uploads = HeldUploads([first], [Shape("long", 32 * MIB)], sent_share=0.2, seconds_per_mib=1)
        uploads.release()
        second.send(signal.SIGTERM, "storage-node")
        store([first], [ONE_CALL] * 20)
        assert_ok(uploads.results())
        second.wait_for_exit("storage-node")


def two_machines_are_not_exempt_while_both_are_online():
    with running_cluster(Layout("2,2", "2+2")) as cluster, faults.closed_port(cluster, cluster.machines[1], faults.REJECT):
        equal(Client(cluster.machines[0]).write("unsafe", ONE_CALL).status, 503, "a write that reaches only one machine")
        equal(cluster.status().offline_machines, set(), "offline machines")


def the_disk_rule_accepts_writes_on_one_machine():
    with running_cluster(Layout("2,2,2")) as cluster:
        client, writes = Client(cluster.machines[0]), []

        def write():
            writes.append(client.write(new_key(ONE_CALL), ONE_CALL))
            return writes[-1].status
        assert cluster.try_command("durability", "rule", "shelf").returncode != 0, "an unknown rule is accepted"
        equal(cluster.status()["durability_rule"], "machine", "the default rule")
        with placement.repair_paused(cluster):
            with faults.all_ports_closed(cluster, verdict=faults.REJECT):
                for rule, expected in (("disk", 200), ("machine", 503)):
                    cluster.command("durability", "rule", rule)
                    equal(cluster.status()["durability_rule"], rule, "the rule")
                    until(f"the gateway follows the {rule} rule", lambda expected=expected: write() == expected)
            acknowledged = [result for result in writes if result.ok]
            equal(cluster.await_connected().tolerance()[0], 0, "machines that may fail without a loss of data")
            placement.assert_safe(placement.locate(cluster, acknowledged), "disk")
        cluster.command("status", "--wait", "120s", "--spread")
        assert_survives(cluster, acknowledged, cluster.machines[0])


CASES = [two_machines_with_a_wide_scheme_get_a_notice, a_machine_with_too_few_disks_causes_a_notice,
         two_machines_keep_writing_while_one_is_stopping,
         two_machines_keep_writing_while_one_is_offline, two_machines_are_not_exempt_while_both_are_online,
         the_disk_rule_accepts_writes_on_one_machine]
