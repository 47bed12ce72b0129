#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Stores whose disks are 85% full take overwrites without end. CAIRN_BINARY names another program.

    tests/machines/run_full_disks.py [--list | CASE...]
"""
import functools
import sys

from tests.harness.counter import Counter, choose
from tests.harness.past_program import program_of
from tests.harness.waiting import until
from tests.machines.ageing import age
from tests.machines.client import BUCKET, Client
from tests.machines.overwrites import Overwrites
from tests.machines.tight_store import tight_store

RELEASE = "5b02ddc"


def overwrites_are_accepted(file_system, mix, mib=1024, machine_count=1, disk_count=1):
    options = {1: [], 6: ["--erasure", "4+2"]}[machine_count * disk_count]
    with tight_store(machine_count, disk_count, mib, file_system, *options) as store:
        load = Overwrites(store, mix, 1.5 if options else 1)
        load.fill(0.85)
        load.overwrite(0.3)
        load.assert_all_accepted()
        if file_system == "ext4" and mix == "large":
            until("no space is unaccounted for", lambda: store.share("used_bytes") + store.free_share() > 0.96)
        if store.is_single:
            assert store.metric("cairn_compaction_copied_bytes_total") > 0 or mix == "large"
        store.kill_all()
        store.start_all()
        store.await_complete()
        load.await_collection()
        load.overwrite(0.05)
        load.assert_all_accepted()
        load.check()


def scattered_deletes_return_space(file_system):
    with tight_store(1, 1, 16384, file_system) as store:
        empty, load = store.free_share(), Overwrites(store, "large")
        load.fill(0.02)
        Client(store.machines[0]).delete_all(BUCKET, [str(number) for number in range(len(load.sizes)) if number % 10])

        def used_share():
            """Without the ballast, which a FUSE file system gets because it may hide a quota."""
            ballast_bytes = sum(path.stat().st_size for path in store.machines[0].disks[0].glob("ballast.tmp"))
            return empty - store.free_share() - ballast_bytes / (16384 << 20)
        until(lambda: f"the space is free: {used_share():.2%} is used", lambda: used_share() < 0.006)
        load.check(range(0, len(load.sizes), 10))


def dead_space_of_the_release_comes_back(file_system, mix):
    with tight_store(1, 1, 4096, file_system, program=program_of(RELEASE)) as store:
        machine, load = store.machines[0], Overwrites(store, mix)
        load.fill(0.8)
        until("the release refuses writes", lambda: load.overwrite(0.02) and load.refusals, 300, pause_seconds=1)
        machine.stop()
        machine.program = store.rig.program
        machine.start()
        store.await_complete()
        until("the disk has room", lambda: store.free_share() > 0.05 and store.metric("cairn_disk_writable"))
        load.refusals.clear()
        load.overwrite(0.15)
        load.assert_all_accepted()
        load.check()


CASES = {
    "ext4": functools.partial(overwrites_are_accepted, "ext4", "medium"),
    "ext4_large_objects": functools.partial(overwrites_are_accepted, "ext4", "large"),
    "ext4_small_objects": functools.partial(overwrites_are_accepted, "ext4", "small"),
    "ext4_with_a_reserve_for_root": functools.partial(overwrites_are_accepted, "ext4-root-reserve", "mixed", 4096),
    "xfs": functools.partial(overwrites_are_accepted, "xfs", "mixed", 2048),
    "btrfs": functools.partial(overwrites_are_accepted, "btrfs", "mixed", 2048),
    "without_holes": functools.partial(overwrites_are_accepted, "bindfs", "mixed"),
    "six_disks": functools.partial(overwrites_are_accepted, "tmpfs", "mixed", 700, disk_count=6),
    "three_machines": functools.partial(overwrites_are_accepted, "tmpfs", "mixed", machine_count=3, disk_count=2),
    "deletes_on_btrfs": functools.partial(scattered_deletes_return_space, "btrfs"),
    "deletes_without_holes": functools.partial(scattered_deletes_return_space, "bindfs"),
    "upgrade_on_ext4": functools.partial(dead_space_of_the_release_comes_back, "ext4", "medium"),
    "upgrade_on_btrfs": functools.partial(dead_space_of_the_release_comes_back, "btrfs", "large"),
    "a_server_ages": functools.partial(age, 1),
    "three_machines_age": functools.partial(age, 3),
}

if __name__ == "__main__":
    counter = Counter("full disks")
    for name in choose(list(CASES), sys.argv[1:]):
        counter.case(name, CASES[name])
    counter.finish()
