"""Two storage machines and a witness."""
import contextlib
import subprocess

from tests.harness.counter import equal
from tests.harness.waiting import until
from tests.machines import faults, placement
from tests.machines.client import INLINE, ONE_CALL, Client
from tests.machines.supervised import assert_unformatted, await_log, log_of, running_machines, stopped_machines, wipe
from tests.machines.survival import assert_readable, store, without


@contextlib.contextmanager
def with_witness(disks="1,2,2"):
    """The witness is the first by name, so it founds the cluster."""
    with stopped_machines(disks) as cluster:
        cluster.witnesses.add(cluster.machines[0])
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        yield cluster


def may_stop(cluster, machine):
    return cluster.try_command("machine", "ok-to-stop", machine.name).returncode == 0


def await_repair(cluster):
    cluster.command("status", "--wait", "120s", "--spread")


def refused_start(cluster, machine):
    """Returns the message."""
    done = subprocess.run([*machine.network.prefix, machine.program, *map(str, cluster.words(machine))], env=cluster.rig.environment,
                          capture_output=True, text=True, timeout=60, check=False)
    equal(done.returncode, 2, f"the exit status; it said {done.stderr}")
    return done.stderr


def any_one_of_the_three_may_fail():
    with with_witness() as cluster:
        witness = cluster.machines[0]
        await_log(witness, "2 machines and 1 witness, 4 disks")
        until("the witness has handed over", lambda: cluster.leader() is not witness)
        equal(cluster.await_healthy().tolerance(), (1, 1), "machines that may fail")
        for victim in cluster.machines:
            assert may_stop(cluster, victim), f"{victim} may not stop"
            with without(cluster, victim) as survivors:
                until("the witness does not lead", lambda: cluster.leader() is not witness)
                cluster.check_samples(survivors)
                cluster.writes += store(survivors)
                equal("durability_exempt" in cluster.status().notices, victim is not witness, "whether the status names the exemption")
                cluster.await_leader_metric(f"cairn_witnesses_offline {int(victim is witness)}")
                assert not any(may_stop(cluster, survivor) for survivor in survivors)
            await_repair(cluster)
        placement.assert_safe(placement.locate(cluster, cluster.writes))
        equal([path.name for path in witness.disks[0].iterdir() if path.name == "segments"], [], "folders for shards on the witness")


def the_only_copies_must_not_be_stopped():
    with with_witness() as cluster, placement.repair_paused(cluster):
        _, writer, other = cluster.machines
        with without(cluster, other):
            store([writer], [ONE_CALL])
        equal((may_stop(cluster, writer), may_stop(cluster, other)), (False, True), "whether each may stop")


def a_class_on_one_medium_needs_two_of_its_disks():
    with with_witness("1,3,3") as cluster:
        _, *pair = cluster.machines
        assert may_stop(cluster, pair[0])
        disks = cluster.query("disk", "list")["disks"]
        cluster.command("disk", "medium", "hdd", *(disk["id"] for disk in disks))
        cluster.command("disk", "medium", "nvme", *{disk["node"]: disk["id"] for disk in disks}.values())
        cluster.command("class", "set", "FAST", "1+1", "--medium", "nvme")
        refused = cluster.try_command("machine", "ok-to-stop", pair[0].name)
        assert refused.returncode == 1 and "two nvme disks" in refused.stdout + refused.stderr, refused


def two_that_are_cut_apart_never_both_write():
    with with_witness() as cluster:
        witness, *pair = cluster.machines
        until("the witness has handed over", lambda: cluster.leader() is not witness)
        leader = cluster.leader()
        other = next(machine for machine in pair if machine is not leader)
        with cluster.under_load(), faults.between([leader], [other]):
            cluster.await_offline(other)
            until("the leader's machine writes alone", lambda: Client(leader).write("alone", ONE_CALL).ok)
            assert not Client(other, timeout=15).write("too", ONE_CALL).ok, "both machines have written alone"


def with_one_disk_each_reads_continue():
    with with_witness("1,1,1") as cluster:
        await_log(cluster.machines[1], "needs a second disk")
        assert not may_stop(cluster, cluster.machines[2]), "it may stop although writes would be refused"
        with faults.killed(cluster, cluster.machines[2]):
            cluster.await_offline(cluster.machines[2])
            cluster.check_samples([cluster.machines[1]])
            store([cluster.machines[1]], [INLINE])
            assert not Client(cluster.machines[1]).write("refused", ONE_CALL).ok, "a write with one copy was acknowledged"


def a_cluster_of_two_adds_a_witness_and_replaces_it():
    with stopped_machines("2,2,1") as cluster:
        witness = cluster.machines.pop()
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        scheme = cluster.query("machine", "list")["erasure"]
        cluster.machines.append(witness)
        cluster.witnesses.add(witness)
        cluster.start(witness)
        equal(cluster.await_complete().tolerance(), (1, 1), "machines that may fail")
        equal(cluster.query("machine", "list")["erasure"], scheme, "the scheme")
        assert cluster.try_command("machine", "remove", witness.name).returncode != 0, "it was removed without --force"
        witness.kill()
        wipe(witness)
        cluster.await_offline(witness)
        cluster.command("machine", "replace", witness.name)
        cluster.start(witness)
        cluster.await_complete()
        cluster.kill_all()  # The witness and one machine must have enough key shares.
        for machine in cluster.machines[1:]:
            machine.start()
        until("they serve", lambda: cluster.probe(cluster.machines[1]) == 200)
        assert_readable([cluster.machines[1]], cluster.writes)


def a_machine_stays_what_it_joined_as():
    with with_witness() as cluster:
        witness, machine, _ = cluster.machines
        for changed, text in ((witness, "joined as a witness"), (machine, "is a disk for shards")):
            changed.stop()
            cluster.witnesses ^= {changed}
            assert text in refused_start(cluster, changed)
            cluster.witnesses ^= {changed}
            cluster.start(changed)
            cluster.await_complete()
        cluster.check_samples()


def witnesses_alone_found_nothing():
    with stopped_machines("1,1,1") as cluster:
        cluster.witnesses.update(cluster.machines)
        cluster.start_all()
        await_log(cluster.machines[0], "every listed machine is a witness")
        assert_unformatted(*cluster.machines)


def a_witness_does_not_take_the_place_of_disks():
    with running_machines("1,1,1") as cluster:
        lost = cluster.machines[2]
        lost.kill()
        wipe(lost)
        cluster.await_offline(lost)
        cluster.command("machine", "replace", lost.name)
        cluster.witnesses.add(lost)
        cluster.start(lost)
        until("it is refused", lambda: "a witness cannot take the place" in log_of(lost))
        assert_unformatted(lost)


CASES = [any_one_of_the_three_may_fail, the_only_copies_must_not_be_stopped, two_that_are_cut_apart_never_both_write,
         with_one_disk_each_reads_continue, a_cluster_of_two_adds_a_witness_and_replaces_it, a_machine_stays_what_it_joined_as,
         witnesses_alone_found_nothing, a_witness_does_not_take_the_place_of_disks, a_class_on_one_medium_needs_two_of_its_disks]
