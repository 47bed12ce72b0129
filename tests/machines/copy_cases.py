"""Machines and disks that turn up where the cluster does not expect them."""
import subprocess
from pathlib import Path

from tests.harness.counter import equal
from tests.harness.waiting import until
from tests.machines.client import ONE_CALL, Client
from tests.machines.machine import insert, pull
from tests.machines.supervised import SERVER, add_disk, await_log, running_machines
from tests.machines.survival import store, without


def copy_disk(source, target):
    subprocess.run(["cp", "-a", "--sparse=always", f"{source}/.", target], check=True)


# ---- clones ----

def clone_of(cluster, original):
    """Stops the original, and returns a stopped machine with a copy of its disks, on which its name is a local address, as on Debian."""
    clone = cluster.rig.add_machine([4096] * len(original.disks))
    original.stop()
    for source, target in zip(original.disks, clone.disks, strict=True):
        copy_disk(source, target)
    hosts = clone.folder / "hosts"
    hosts.write_text(Path("/etc/hosts").read_text().replace(f"{original.network.address} ", "127.0.1.1 "))
    clone.network.prefix = [*clone.network.prefix, "unshare", "--mount", "sh", "-c", f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh"]
    clone.arguments[SERVER] = cluster.words(clone)
    return clone


def await_named(cluster, clone, original):
    status = cluster.await_status("the clone is named", lambda status: status.fields.get("clones") == [
        {"name": original.name, "address": clone.network.address}])
    assert not status.is_ok and clone.network.address in status.problems["clone_running"]["text"], status


def assert_serves_nothing(cluster, clone):
    assert not Client(clone).write("onto-the-clone", ONE_CALL).ok, "the clone acknowledged a write"
    assert cluster.probe(clone) != 200, "the clone is ready"


def a_clone_does_not_serve():
    with running_machines("2,2,2") as cluster:
        original = cluster.in_position("follower")[0]
        clone = clone_of(cluster, original)
        original.start()
        cluster.await_complete()
        clone.start()
        await_log(clone, "node_id_in_use", "process=gateway")
        assert_serves_nothing(cluster, clone)
        await_named(cluster, clone, original)
        store([original])

        original.stop()
        cluster.await_offline(original)
        assert_serves_nothing(cluster, clone)
        original.start()
        cluster.await_connected()
        clone.stop()
        cluster.await_complete()
        cluster.check_samples()


def a_clone_that_starts_first_gives_way():
    with running_machines("2,2,2") as cluster:
        original = cluster.in_position("follower")[0]
        clone = clone_of(cluster, original)
        cluster.await_offline(original)
        clone.start()
        until("the cluster takes it for the machine", lambda: cluster.probe(clone) == 200)
        original.start()
        await_named(cluster, clone, original)
        until("the clone says why", lambda: b"identity" in Client(clone, cluster.health_port).request("GET", "/readyz").body)
        assert_serves_nothing(cluster, clone)
        cluster.await_connected()
        store([original])


def a_clone_of_the_leader_is_named():
    with running_machines("2,2,2") as cluster:
        original = cluster.machines[0]
        clone = clone_of(cluster, original)
        original.start()
        cluster.await_complete()
        while (leader := cluster.leader()) is not original:
            leader.stop()
            leader.start()
            cluster.await_complete()
        clone.start()
        await_named(cluster, clone, original)
        assert_serves_nothing(cluster, clone)
        equal(cluster.leader(), original, "the leader")


# ---- disks ----

def disk_owners(cluster):
    return {disk["id"]: name for name, row in cluster.listing().items() for disk in row["disks"]}


def two_disks_change_machines():
    with running_machines("3,3,3", "--erasure", "4+2") as cluster:
        cluster.await_mirrors()
        before, voters = disk_owners(cluster), cluster.voter_ids()
        first, second = (machine.disks[0] for machine in cluster.machines[:2])  # Each brings a mirror of its voter.
        cluster.kill_all()
        shelves = pull(first), pull(second)
        insert(first, shelves[1])
        insert(second, shelves[0])
        cluster.start_all()
        cluster.await_complete()
        after = disk_owners(cluster)
        moves = sorted((before[disk], after[disk]) for disk in before if before[disk] != after[disk])
        equal(moves, [("m1", "m2"), ("m2", "m1")], "the moves")
        equal(cluster.voter_ids(), voters, "the voters")
        cluster.await_mirrors()
        cluster.command("status", "--wait", "120s", "--spread")
        with without(cluster, cluster.machines[0]) as survivors:
            cluster.check_samples(survivors)


def a_copy_of_a_disk_is_named():
    with running_machines("2,2,2") as cluster:
        before = disk_owners(cluster)
        owner, other = cluster.machines[:2]
        cluster.await_mirrors()
        source, voters = owner.disks[1], cluster.voter_ids()
        other.stop()
        add_disk(other)
        owner.freeze()
        copy_disk(source, other.disks[-1])
        owner.thaw()
        cluster.await_status("only the stopped machine is offline", lambda status: status.offline_machines == {other.name})
        cluster.start(other)
        status = cluster.await_status("the copy is named", lambda status: "disk_duplicated" in status.problems)
        text = status.problems["disk_duplicated"]["text"]
        assert f"{other}:{other.disks[-1]} is refused" in text and f"{owner}:{source}" in text, text
        equal(disk_owners(cluster), before, "the machines of the disks")
        equal(cluster.voter_ids(), voters, "the voters")


CASES = [a_clone_does_not_serve, a_clone_that_starts_first_gives_way, a_clone_of_the_leader_is_named, two_disks_change_machines,
         a_copy_of_a_disk_is_named]
