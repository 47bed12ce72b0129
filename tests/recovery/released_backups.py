#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The last release writes the store, its backups and its recovery file. This program restores them."""
import random
import shutil

from tests.harness.past_program import program_of
from tests.harness.paths import binary
from tests.recovery.machine_cluster import MachineCluster
from tests.recovery.model import Model
from tests.recovery.stores import Single, run_cases

RELEASE = "9f40cb2a"


def used(store, recovery_file):
    """Returns the model, and the options that name its scheduled backup."""
    model, place = Model(store, random.Random(1)), f"s3://backups/{store.home.name}"
    store.run("recovery", "export", recovery_file, program=program_of(RELEASE))
    model.work(30)
    store.add_remote("vault", store.world.vault, "--accounts", "root")
    store.run("metadata", "schedule", "--remote", "vault", "--to", place, program=program_of(RELEASE))
    return model, ["--from", place, "--endpoint", f"http://{store.world.vault.endpoint()}"]


def restore_machines(world, is_from_remote):
    cluster = MachineCluster(world, "c", 0, program=program_of(RELEASE))
    model, remote = used(cluster, cluster.recovery_file)
    cluster.await_backup()
    cluster.lose_voters()
    for machine in cluster.nodes:
        machine.program = binary()
    cluster.restore_from_disks("--recovery-file", cluster.recovery_file, *(remote if is_from_remote else []))
    cluster.finish("--discard")
    cluster.settle()
    model.check()


def machines_from_their_disks(world):
    restore_machines(world, is_from_remote=False)


def machines_from_a_remote(world):
    restore_machines(world, is_from_remote=True)


def a_single_server(world):
    server, recovery_file = Single(world, "s", 4), world.folder / "recovery.txt"
    server.program = program_of(RELEASE)
    model, remote = used(server.up(), recovery_file)
    server.kill().program = binary()
    for disk in server.disks:
        shutil.rmtree(disk / "metadata", ignore_errors=True)
    world.run("recovery", "restore", *remote, "--recovery-file", recovery_file, *server.disks)
    server.up("--recovery-file", recovery_file).run("recovery", "finish", "--yes", "--discard")
    model.check()


if __name__ == "__main__":
    run_cases("released_backups", [machines_from_their_disks, machines_from_a_remote, a_single_server])
