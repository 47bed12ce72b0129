#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A file system shuts down under a running server, and is unmounted, repaired and mounted again. CAIRN_BINARY names another program.

    tests/machines/run_dead_disks.py [--list | CASE...]
"""
import contextlib
import fcntl
import json
import subprocess
import sys

from tests.harness.counter import Counter, choose, equal
from tests.harness.waiting import until
from tests.machines.cluster import ADMIN_PORT
from tests.machines.loop_disk import EXT4, XFS, LoopDisk
from tests.machines.rig import ACCESS_KEY, SECRET_KEY
from tests.machines.supervised import SERVER, await_log, log_of, stopped_machines
from tests.machines.survival import assert_readable, store


def disk_states(machine):
    return {disk["path"]: disk["state"] for disk in json.loads(machine.run("disk", "list", "--json"))["disks"]}


def await_ok(machine):
    machine.run("status", "--wait", "60s")


@contextlib.contextmanager
def single_server(disk_count, file_system):
    with stopped_machines(f"{disk_count},1") as cluster:  # a rig has at least two machines
        machine = cluster.machines[0]
        disks = [LoopDisk(path, file_system) for path in machine.disks]
        machine.arguments[SERVER] = [SERVER, "--address", ":9000", "--admin-listen", f":{ADMIN_PORT}", *machine.disks]
        machine.environment = machine.environment | {"CAIRN_ACCESS_KEY": ACCESS_KEY, "CAIRN_SECRET_KEY": SECRET_KEY}
        machine.start()
        until("the server is ready", lambda: cluster.probe(machine) == 200)
        cluster.store_samples([machine])
        yield cluster, machine, disks
        cluster.check_samples([machine])
        assert_readable([machine], store([machine]))
        machine.stop()


def await_returns(machine, count):
    until(lambda: f"{count} disks have returned: {log_of(machine)[-1500:]}", lambda: log_of(machine).count("disk_returned") == count)


def each_disk_of_a_server_is_repaired():
    """In turn, so the one with the metadata's database is among them."""
    with single_server(3, XFS) as (cluster, machine, disks):
        for count, disk in enumerate(disks, 1):
            disk.shut_down()
            disk.unmount_when_free()
            cluster.check_samples([machine])
            disk.repair()
            disk.mount()
            await_returns(machine, count)
            await_ok(machine)


def a_disk_is_mounted_again_at_once():
    with single_server(3, EXT4) as (_, machine, disks):
        disks[0].shut_down()
        await_log(machine, "disk_released")
        disks[0].mount_again_when_free()
        await_returns(machine, 1)
        await_ok(machine)


def all_disks_of_a_server_fail_together():
    for count in (3, 1):
        with single_server(count, XFS) as (_, machine, disks):
            for disk in disks:
                disk.shut_down()
            for disk in disks:
                disk.unmount_when_free()
            for disk in disks:
                disk.mount()
            await_returns(machine, len(disks))
            await_ok(machine)


def a_disk_returns_only_with_its_lock():
    with single_server(3, XFS) as (_, machine, disks):
        disk = disks[2]
        disk.shut_down()
        disk.unmount_when_free()
        aside = disk.path.with_name("aside")
        aside.mkdir()
        disk.mount(aside)
        with open(aside / "lock") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            subprocess.run(["mount", "--move", aside, disk.path], check=True)
            await_log(machine, "disk_return_failed", "in use by another server")
            equal(disk_states(machine)[str(disk.path)], "fenced", "the disk's state")
        await_returns(machine, 1)
        with open(disk.path / "lock") as lock, contextlib.suppress(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            raise AssertionError("the server has not locked the disk that returned")


def disks_of_a_machine_are_repaired(layout):
    with stopped_machines(layout) as cluster:
        machine = cluster.machines[0]
        disks = [LoopDisk(path, XFS) for path in machine.disks]
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        cluster.await_mirrors(len(disks))
        with cluster.under_load():
            for count, disk in enumerate(disks, 1):
                disk.shut_down()
                disk.unmount_when_free()
                disk.repair()
                disk.mount()
                await_returns(machine, count)
                cluster.await_complete()
                cluster.await_mirrors(len(disks))


def each_disk_of_a_machine_is_repaired():
    disks_of_a_machine_are_repaired("2,2,2")


def the_only_disk_of_a_machine_is_repaired():
    disks_of_a_machine_are_repaired("1,1,1")


def a_machine_restarts_with_a_dead_disk():
    with stopped_machines("2,2,2") as cluster:
        machine = cluster.machines[0]
        disk = LoopDisk(machine.disks[0], XFS)
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        cluster.await_mirrors()
        disk.shut_down()
        until("m1 has one mirror", lambda: cluster.voter_mirrors().get("m1") == 1)
        machine.stop()
        machine.start()
        until("m1 serves", lambda: cluster.probe(machine) == 200)
        cluster.check_samples([machine])
        disk.mount_again_when_free()
        cluster.await_complete()
        cluster.await_mirrors()


CASES = [each_disk_of_a_server_is_repaired, a_disk_is_mounted_again_at_once, all_disks_of_a_server_fail_together,
         a_disk_returns_only_with_its_lock, each_disk_of_a_machine_is_repaired, the_only_disk_of_a_machine_is_repaired,
         a_machine_restarts_with_a_dead_disk]

if __name__ == "__main__":
    counter = Counter("dead_disks")
    cases = {case.__name__: case for case in CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
