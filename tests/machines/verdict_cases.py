"""What the status, `ok-to-stop` and `/readyz` say about machines that answer but do not work, and the advice that they give."""
import contextlib
import http.client
import os
import shutil

from tests.harness.counter import equal
from tests.harness.preload import shifted_clock, slow_disk
from tests.harness.waiting import until
from tests.machines.client import BUCKET, ONE_CALL, S3_PORT, Client
from tests.machines.machine import mount_memory
from tests.machines.rig import FOLDER
from tests.machines.supervised import await_log, mirror_disks, running_machines, stopped_machines, wipe
from tests.machines.survival import store

SLOW_SWITCH = FOLDER / "slow"
HOUR_MS = 3_600_000


# ---- voters ----

def metadata_dir(machine):
    return machine.folder / "ssd"


@contextlib.contextmanager
def voters_on_their_own_disks():
    """Yields the cluster, a follower, and the other follower."""
    with stopped_machines("2,2,2") as cluster:
        cluster.rig.environment.update(slow_disk(FOLDER, SLOW_SWITCH, syncs=True))
        for machine in cluster.machines:
            mount_memory(metadata_dir(machine), "mode=700,size=1024m")
            cluster.start(machine, "--metadata-dir", metadata_dir(machine))
        cluster.await_complete()
        cluster.make_bucket()
        yield cluster, *cluster.in_position("follower")


def assert_voter_does_not_count(cluster, victim, other, condition):
    verdict = cluster.try_command("machine", "ok-to-stop", other.name)
    assert verdict.returncode == 1 and f"the voter {victim} is {condition}" in verdict.stdout, verdict
    status = cluster.status()
    assert not status.is_ok and f"voter {victim} " in status.problems[f"voter_{condition}"]["text"], status
    equal(status.tolerance()[1], 0, "machines that may fail without a loss of service")
    row = cluster.listing()[victim.name]
    voter = next(process for process in row["processes"] if process["role"] == "metadata")
    equal((row["state"], voter["running"], voter["condition"], voter["full"]), ("degraded", True, condition, condition == "full"),
          "the machine's state, and its voter")
    cluster.command("machine", "ok-to-stop", victim.name)
    store([cluster.leader()], [ONE_CALL])


def a_voter_whose_disk_hangs_does_not_count():
    with voters_on_their_own_disks() as (cluster, victim, other):
        cluster.command("machine", "ok-to-stop", other.name)
        SLOW_SWITCH.write_text(f"{HOUR_MS} {metadata_dir(victim)}")
        cluster.await_status("the voter is named", lambda status: store([other], [ONE_CALL]) and "voter_stalled" in status.problems)
        assert_voter_does_not_count(cluster, victim, other, "stalled")
        await_log(cluster.leader(), "metadata_follower_stalled")
        SLOW_SWITCH.unlink()
        victim.kill()
        offline = cluster.await_status("the voter is offline", lambda status: "metadata_behind" in status.problems)
        assert victim.name in offline.problems["metadata_behind"]["text"], offline
        victim.start()
        cluster.await_complete()
        cluster.command("machine", "ok-to-stop", other.name)


def ok_to_stop_tests_the_voters_of_an_idle_cluster():
    with voters_on_their_own_disks() as (cluster, victim, other):
        SLOW_SWITCH.write_text(f"{HOUR_MS} {metadata_dir(victim)}")
        cluster.command("machine", "ok-to-stop", victim.name)  # It waits for heartbeats, and meanwhile the switch is read.
        assert_voter_does_not_count(cluster, victim, other, "stalled")


def a_full_voter_does_not_count():
    with voters_on_their_own_disks() as (cluster, victim, other):
        ballast, usage = metadata_dir(victim) / "ballast", shutil.disk_usage(metadata_dir(victim))
        with ballast.open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, usage.free - usage.total * 29 // 1000)
        cluster.await_status("the voter is full", lambda status: status["voters_full"] == 1)
        assert_voter_does_not_count(cluster, victim, other, "full")
        equal(cluster.status().tolerance()[0], 1, "machines that may fail without a loss of data")
        ballast.unlink()
        equal(cluster.await_healthy().tolerance(), (1, 1), "machines that may fail")


# ---- disks ----

def disks_of(cluster, write):
    extents = cluster.query("explain", BUCKET, write.key)["extents"]
    return [shard["disk"] for extent in extents for shard in extent["shards"]]


def a_slow_disk_is_named_and_avoided():
    with stopped_machines("3,3,3", "--erasure", "4+2") as cluster:
        cluster.rig.environment.update(slow_disk(FOLDER, SLOW_SWITCH, syncs=True))
        cluster.start_all()
        cluster.await_complete()
        cluster.make_bucket()
        cluster.await_mirrors()
        writer, victim = cluster.machines[:2]
        slow = next(disk for disk in cluster.listing()[victim.name]["disks"] if disk["path"] == str(mirror_disks(victim)[-1]))

        def count_uses():
            placements = [disks_of(cluster, write) for write in store([writer] * 12, [ONE_CALL])]
            equal({len(disks) for disks in placements}, {6}, "the shards of each object")
            return sum(slow["id"] in disks for disks in placements)
        SLOW_SWITCH.write_text(f"500 {slow['path']}")
        status = cluster.await_status("the disk is named", lambda status: store([writer] * 4, [ONE_CALL]) and "disk_slow" in status.notices)
        assert f"{victim}:{slow['path']} " in status.notices["disk_slow"]["text"], status
        equal(len(status["disks_slow"]), 1, "slow disks")
        cluster.command("repair", "pause")  # or shards would be moved there afterwards
        until("writes avoid it", lambda: count_uses() == 0)
        await_log(victim, "metadata_mirror_", slow["path"], "no longer used")
        SLOW_SWITCH.write_text(f"0 {slow['path']}")
        cluster.await_status("the notice is gone", lambda status: "disk_slow" not in status.notices)
        until("writes use it again", lambda: count_uses() > 0)


# ---- clocks ----

def unsigned_status(machine, path):
    with contextlib.closing(http.client.HTTPConnection(machine.network.client_address, S3_PORT)) as connection:
        connection.request("GET", path)
        return connection.getresponse().status


def a_machine_with_a_wrong_clock_is_not_ready():
    with running_machines("2,2,2") as cluster:
        victim, switch = cluster.in_position("follower")[0], FOLDER / "shifted"
        victim.stop()
        victim.environment = {**victim.environment, **shifted_clock(FOLDER, 3600, while_exists=switch)}
        victim.start()
        cluster.await_complete()
        switch.touch()
        health = Client(victim, cluster.health_port)
        until("it blames its clock", lambda: health.request("GET", "/readyz").body.startswith(b"not ready\nclock"))
        for path in ("ready", "cluster", "cluster/read"):
            equal(unsigned_status(victim, f"/minio/health/{path}"), 503, f"MinIO's health check {path}")
        equal([cluster.probe(machine) for machine in cluster.others(victim)], [200, 200], "/readyz of the others")
        switch.unlink()
        until("it is ready again", lambda: cluster.probe(victim) == 200)


# ---- advice ----

def offline_advice(cluster, *machines):
    """Returns the commands and texts of the advice about these machines, once the status has it for each."""
    def advice_of(status):
        return [advice for advice in status["problems"] if advice["id"] == "machine_offline"]
    for machine in machines:
        cluster.await_offline(machine)
    status = cluster.await_status(f"{machines} are offline", lambda status: len(advice_of(status)) == len(machines))
    return " ".join(f"{advice['text']} {advice['command']}" for advice in advice_of(status))


def a_machine_is_not_replaced_while_data_is_unreadable():
    with running_machines("2,2,2,2,2", "--erasure", "4+2") as cluster:
        first, second = cluster.machines[3:]
        first.kill()
        advice = offline_advice(cluster, first)
        for command in ("replace", "remove"):
            assert f"cairn machine {command} {first}" in advice, advice
            cluster.command("machine", command, first.name, "--dry-run")

        second.kill()
        cluster.await_status("data is unreadable", lambda status: "data_unreadable" in status.problems)
        advice = offline_advice(cluster, first, second)
        for options in ([], ["--dry-run"]):
            refusal = cluster.try_command("machine", "replace", first.name, *options)
            assert refusal.returncode == 1 and "only copies" in refusal.stderr and "--force" in refusal.stderr, refusal
        assert "machine replace" not in advice and "machine remove" not in advice, advice
        equal(cluster.listing()[first.name]["state"], "offline", "its state after the refusal")

        cluster.command("machine", "replace", first.name, "--force")
        equal(cluster.listing()[first.name]["state"], "replacing", "its state after --force")
        second.start()
        wipe(first)
        first.start()
        cluster.await_complete()
        cluster.check_samples()


def no_removal_is_offered_for_a_dead_machine_of_three():
    with running_machines("2,2,2") as cluster:
        dead = cluster.machines[2]
        dead.kill()
        advice = offline_advice(cluster, dead)
        assert "can be replaced" in cluster.try_command("machine", "remove", dead.name).stderr
        assert f"cairn machine replace {dead}" in advice and "machine remove" not in advice, advice


def a_recovery_prints_no_command_for_separate_roles():
    with running_machines("2,2,2") as cluster:
        survivor = cluster.leader()
        cluster.kill_all()
        output = survivor.run("metadata", "recover", "--data", next(survivor.folder.glob("*/voter")), "--i-accept-data-loss")
        assert "Start the machines as usual" in output and "--listen" not in output and "token create" not in output, output


CASES = [a_voter_whose_disk_hangs_does_not_count, ok_to_stop_tests_the_voters_of_an_idle_cluster, a_full_voter_does_not_count,
         a_machine_with_a_wrong_clock_is_not_ready, a_machine_is_not_replaced_while_data_is_unreadable,
         no_removal_is_offered_for_a_dead_machine_of_three, a_recovery_prints_no_command_for_separate_roles,
         a_slow_disk_is_named_and_avoided]
