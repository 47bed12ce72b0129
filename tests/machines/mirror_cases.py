#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Voters of `cairn server --cluster` that mirror their logs over the disks of their machines. CAIRN_BINARY names another program.

    tests/machines/mirror_cases.py [--list | CASE...]
"""
import os
import re
import shutil
import subprocess
import sys

from tests.harness.counter import Counter, choose, equal
from tests.harness.waiting import until
from tests.machines.client import INLINE, ONE_CALL, Client
from tests.machines.load import new_key
from tests.machines.machine import insert, mount_memory, pull
from tests.machines.supervised import await_log, log_of, mirror_disks, running_machines, stopped_machines
from tests.machines.survival import store


def await_service(cluster):
    """Each gateway takes writes again, and has all earlier ones."""
    for machine in cluster.machines:
        until(lambda machine=machine: f"{machine} takes a write: {cluster.status()}",
              lambda machine=machine: Client(machine).write(new_key(ONE_CALL), ONE_CALL).ok)
    cluster.writes += store(cluster.machines, [INLINE, ONE_CALL])
    cluster.check_samples()


def put_back(cluster, shelves):
    for disk, shelf in shelves.items():
        insert(disk, shelf)
    cluster.await_complete()
    cluster.await_mirrors()


def any_three_of_twelve_disks_may_fail():
    with running_machines("4,4,4") as cluster:
        status = cluster.await_mirrors()
        equal((status["erasure"], status.tolerance("disks")), ("8+4", (3, 3)), "the scheme, and the disks that may fail")
        for is_at_start in (False, True):
            for counts in ((2, 1, 0), (1, 1, 1)):
                machines = [cluster.leader(), *cluster.in_position("follower")]
                disks = [disk for machine, count in zip(machines, counts, strict=True) for disk in mirror_disks(machine)[:count]]
                equal(len(disks), 3, "the mirrors to remove")
                if is_at_start:
                    cluster.kill_all()
                shelves = {disk: pull(disk) for disk in disks}
                if is_at_start:
                    cluster.start_all()
                await_service(cluster)
                put_back(cluster, shelves)


def two_of_six_disks_may_fail_while_running():
    with running_machines("2,2,2") as cluster:
        cluster.await_mirrors()
        voters, machines = cluster.voter_ids(), [cluster.leader(), cluster.in_position("follower")[0]]
        shelves = {machine.disks[0]: pull(machine.disks[0]) for machine in machines}
        until("both voters have left their disks",
              lambda: Client(machines[0]).write(new_key(INLINE), INLINE).ok and sorted(cluster.voter_mirrors().values()) == [1, 1, 2])
        cluster.check_samples()
        cluster.kill_all()  # Each has recorded the failure, and can start alone.
        cluster.start_all()
        for machine in cluster.machines:
            until(f"{machine} takes a write", lambda machine=machine: Client(machine).write(new_key(INLINE), INLINE).ok)
        cluster.check_samples()
        put_back(cluster, shelves)
        equal(cluster.voter_ids(), voters, "the voters")


def two_of_six_that_are_missed_at_a_start_need_one_command():
    with running_machines("2,2,2") as cluster:
        cluster.await_mirrors()
        first, second, whole = cluster.machines
        cluster.kill_all()
        for machine in (first, second):
            pull(machine.disks[0])
            insert(machine.disks[0])
        cluster.start_all()
        folder_id = until(lambda: f"the status names the option: {cluster.status([whole])}",
                          lambda: re.search(rf"{first.disks[0]}:.*?--start-without (\w+)", cluster.status([whole]).error))[1]
        first.stop()
        cluster.start(first, "--start-without", folder_id)
        cluster.await_complete()
        cluster.await_mirrors()
        await_service(cluster)


def a_stale_mirror_does_not_vote():
    with running_machines("2,2,2") as cluster:
        cluster.await_mirrors()
        victim, other, absent = cluster.machines
        stale, current = victim.disks
        shelf = pull(stale)
        until("the voter has left the disk", lambda: cluster.voter_mirrors().get(victim.name) == 1)
        cluster.await_status("the leader is known", lambda status: status.fields)
        absent.stop()
        until("a write succeeds", lambda: Client(other).write(new_key(INLINE), INLINE).ok)
        cluster.writes += store([other], [INLINE])
        victim.kill()
        other.kill()
        insert(stale, shelf)
        shelf = pull(current)
        victim.start()
        absent.start()  # These two would be a majority without the last write.
        await_log(victim, "voter_lacks_disks", str(current))
        await_log(absent, "machine_waits", str(current))
        equal(cluster.probe(absent), 503, "the readiness of a gateway")
        insert(current, shelf)
        other.start()
        cluster.await_complete()
        await_service(cluster)


def a_full_mirror_moves_to_another_disk():
    with running_machines("3,3,3", "--erasure", "4+2") as cluster:
        cluster.await_mirrors()
        machine, voters = cluster.leader(), cluster.voter_ids()
        full, _ = mirror_disks(machine)
        [spare] = set(machine.disks) - set(mirror_disks(machine))
        usage = shutil.disk_usage(full)
        with (full / "ballast").open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, usage.free - usage.total * 29 // 1000)
        await_log(machine, "metadata_mirror_moved", str(full), "the disk is full")
        until("the third disk is a mirror", lambda: spare in mirror_disks(machine) and cluster.voter_mirrors()[machine.name] == 2)
        cluster.await_status("no voter is full", lambda status: status["voters_full"] == 0)
        await_service(cluster)
        equal(cluster.voter_ids(), voters, "the voters")


def the_log_is_mirrored_over_two_metadata_dirs():
    with stopped_machines("2,2,2") as cluster:
        for machine in cluster.machines:
            for name in ("ssd1", "ssd2"):
                mount_memory(machine.folder / name, "mode=700,size=1024m")
            cluster.start(machine, "--metadata-dir", machine.folder / "ssd1", "--metadata-dir", machine.folder / "ssd2")
        cluster.await_complete()
        cluster.store_samples()
        cluster.await_mirrors()
        voters = cluster.voter_ids()
        equal([disk for machine in cluster.machines for disk in mirror_disks(machine)], [], "logs on the data disks")
        cluster.kill_all()
        shelves = {machine.folder / "ssd1": pull(machine.folder / "ssd1") for machine in cluster.machines}
        for machine in cluster.machines:
            machine.start()
        await_service(cluster)
        cluster.await_status("the missing mirrors are a problem", lambda status: len(status["voters_unmirrored"]) == 3 and not status.is_ok)
        equal([path for folder in shelves for path in folder.iterdir()], [], "files below the mount points")
        put_back(cluster, shelves)
        equal(cluster.voter_ids(), voters, "the voters")
        assert not any("role_failed" in log_of(machine) for machine in cluster.machines)


def a_metadata_dir_that_cannot_be_used_is_a_problem():
    with running_machines("2,2,2") as cluster:
        cluster.await_mirrors()
        machine = cluster.machines[1]
        ssd = machine.folder / "ssd"
        mount_memory(ssd, "ro,mode=700")
        machine.stop()
        cluster.start(machine, "--metadata-dir", ssd)
        await_log(machine, "metadata_mirror_not_added", "Read-only")
        cluster.await_status("the voter is named", lambda status: status.fields.get("voters_unmirrored") == [machine.name])
        subprocess.run(["mount", "-o", "remount,rw", ssd], check=True)
        for disk in machine.disks:
            await_log(machine, "voter_folder_released", str(disk))
        cluster.await_healthy()


if __name__ == "__main__":
    counter = Counter("mirrors")
    cases = {case.__name__: case for case in (any_three_of_twelve_disks_may_fail, two_of_six_disks_may_fail_while_running,
                                              two_of_six_that_are_missed_at_a_start_need_one_command, a_stale_mirror_does_not_vote,
                                              a_full_mirror_moves_to_another_disk, the_log_is_mirrored_over_two_metadata_dirs,
                                              a_metadata_dir_that_cannot_be_used_is_a_problem)}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
