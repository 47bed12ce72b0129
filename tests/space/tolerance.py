"""Stores on small, unequal disks, and what each version in them survives, judged only from the shards that `cairn explain` has verified."""
import shutil
from collections import Counter
from typing import NamedTuple

from tests.harness.counter import true
from tests.recovery.machine_cluster import MachineCluster
from tests.recovery.stores import Single

DAY = ("--lifecycle-day", "4s")


class Tolerance(NamedTuple):
    disks: int
    machines: int


class UnequalMachines(MachineCluster):
    def __init__(self, world, megabytes):
        self.sizes = list(megabytes)
        super().__init__(world, "c", 0)

    def prepare(self, machine):
        machine.options += DAY
        for disk in machine.disks:
            self.world.mount(disk, self.sizes.pop(0))

    @property
    def disks(self):
        return [disk for machine in self.nodes for disk in machine.disks]


def unequal_server(world, megabytes):
    server = Single(world, "server", len(megabytes), *DAY)
    for disk, size in zip(server.disks, megabytes, strict=True):
        world.mount(disk, size)
    return server.up()


def extent_tolerance(extent):
    good = [shard for shard in extent["shards"] if shard["state"] == "ok"]
    spare = len(good) - int(extent["erasure"].split("+")[0])
    left, machines = spare, -1
    for _, count in Counter(shard["node"] for shard in good).most_common():
        machines += left >= 0
        left -= count
    return Tolerance(spare, machines)


def tolerance_of(store, bucket, key, version=None):
    """None for a version that has no shards."""
    extents = store.ask("explain", bucket, key, *(["--version-id", version] if version else []))["extents"]
    found = [extent_tolerance(extent) for extent in extents if extent["kind"] != "tiered"]
    return Tolerance(min(row.disks for row in found), min(row.machines for row in found)) if found else None


def check_tolerance(store, bucket, keys, least):
    for key in keys:
        found = tolerance_of(store, bucket, key)
        true(found.disks >= least.disks and found.machines >= least.machines, f"{bucket}/{key} survives {found}, not {least}")


def available_shares(store):
    return [(disk["free_bytes"] + disk["dead_bytes"]) / disk["total_bytes"] for disk in store.ask("disk", "list")["disks"]]


def wipe(disk):
    for path in disk.iterdir():
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
