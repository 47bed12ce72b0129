"""Large uploads through two machines of three, while the third goes away."""
import contextlib
import signal

from tests.harness.waiting import until
from tests.machines import faults, placement
from tests.machines.client import MIB, Shape
from tests.machines.deployment import running_cluster
from tests.machines.held_uploads import HeldUploads
from tests.machines.layout import Layout
from tests.machines.survival import assert_ok, assert_survives

LARGE = (Shape("plain", 24 * MIB), Shape("encrypted", 24 * MIB, is_encrypted=True), Shape("multipart", 25 * MIB, part_bytes=24 * MIB),
         Shape("encrypted-multipart", 25 * MIB, part_bytes=24 * MIB, is_encrypted=True))


@contextlib.contextmanager
def _half_sent_uploads():
    """Yields the cluster, a machine with open shards, and the uploads. They must succeed, and then survive the loss of another machine."""
    with running_cluster(Layout("2,2,2")) as cluster, placement.repair_paused(cluster):
        bad, other = cluster.in_position("follower")
        before = bad.network.received_bytes()
        uploads = HeldUploads(cluster.others(bad), LARGE, sent_share=0.5, seconds_per_mib=0.2)
        expected_bytes = len(uploads.uploads) * 4 * MIB  # its share of what was sent is 6 MiB, less what the gateway still buffers
        until(f"{bad} has open shards", lambda: bad.network.received_bytes() - before >= expected_bytes)
        yield cluster, bad, uploads
        assert_ok(uploads.results())
        assert_survives(cluster, uploads.results(), other)


def uploads_outlive_a_clean_restart():
    with _half_sent_uploads() as (cluster, bad, uploads):
        cluster.command("node", "maintenance", bad.name)
        bad.send(signal.SIGTERM, cluster.storage_process)
        uploads.release()
        bad.wait_for_exit(cluster.storage_process)
        bad.start(cluster.storage_process)


def _finish_during(fault):
    with _half_sent_uploads() as (cluster, bad, uploads), fault(cluster, bad):
        uploads.release()
        assert_ok(uploads.results())


def uploads_outlive_a_killed_machine():
    _finish_during(faults.killed)


def uploads_outlive_a_pulled_cable():
    _finish_during(faults.cable)


CASES = [uploads_outlive_a_clean_restart, uploads_outlive_a_killed_machine, uploads_outlive_a_pulled_cable]
