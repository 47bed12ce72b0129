"""A single server or a cluster on small disks with real file systems, and what it uses of them."""
import contextlib
import os
import re
import subprocess
import time
from pathlib import Path

from tests.harness.counter import NeedsPrivilege
from tests.harness.waiting import until
from tests.machines.client import MIB, S3_PORT, Client
from tests.machines.cluster import ADMIN_PORT
from tests.machines.layout import Layout
from tests.machines.rig import Rig
from tests.machines.supervised import SERVER, SupervisedCluster, children_of

MKFS = {
    "ext4": ["mkfs.ext4", "-q", "-m", "0", "-E", "lazy_itable_init=0,lazy_journal_init=0"],
    "ext4-root-reserve": ["mkfs.ext4", "-q"],
    "xfs": ["mkfs.xfs", "-q"],
    "btrfs": ["mkfs.btrfs", "-q", "--mixed"],  # otherwise its own metadata takes 512 MiB of a small disk
    "btrfs-default": ["mkfs.btrfs", "-q"],
}
LISTEN = ("--s3-listen", f"0.0.0.0:{S3_PORT}", "--admin-listen", f"0.0.0.0:{ADMIN_PORT}")
REPORT_SECONDS = 1.5  # a disk's figures reach the leader within this time


def mount(disk, file_system, mib, image_folder):
    """Covers the rig's disk in memory. bindfs is a FUSE file system that can neither preallocate nor punch holes."""
    if file_system == "tmpfs":
        return
    image = Path(image_folder) / f"{disk.parent.name}-{disk.name}.image"
    command = ["bindfs", "--multithreaded", disk, disk]
    if file_system in MKFS:
        with open(image, "wb") as file:
            file.truncate(mib * MIB)
        subprocess.run([*MKFS[file_system], image], check=True, capture_output=True)
        command = ["mount", "-o", "loop", image, disk]
    if subprocess.run(command, check=False).returncode != 0:
        raise NeedsPrivilege(f"{file_system} cannot be mounted")
    image.unlink(missing_ok=True)
    probe = disk / "probe"
    probe.write_bytes(bytes(8192))
    can_punch = subprocess.run(["fallocate", "--punch-hole", "--length", "4096", probe], capture_output=True, check=False).returncode == 0
    probe.unlink()
    assert can_punch == (file_system != "bindfs"), f"{file_system} is not what this test takes it for"


class TightStore(SupervisedCluster):
    def __init__(self, rig, machine_count, options):
        super().__init__(rig, options)
        del self.machines[machine_count:]
        self.is_single = machine_count == 1
        self.disks = [disk for machine in self.machines for disk in machine.disks]

    def words(self, machine, *options, listed=None):
        if self.is_single:
            return [SERVER, *LISTEN, *self.options, *options, *machine.disks]
        return super().words(machine, *options, listed=listed)

    def await_ready(self):
        until("all are ready", lambda: all(self.probe(machine) == 200 for machine in self.machines), pause_seconds=0.02)

    def await_complete(self):
        self.await_ready()
        if not self.is_single:
            super().await_complete()

    def capacity_bytes(self):
        return sum(space.f_blocks * space.f_frsize for space in map(os.statvfs, self.disks))

    def free_share(self):
        return sum(space.f_bavail * space.f_frsize for space in map(os.statvfs, self.disks)) / self.capacity_bytes()

    def share(self, field):
        """Of the capacity: "used_bytes" or "dead_bytes"."""
        if not self.is_single:
            time.sleep(REPORT_SECONDS)
        return sum(disk.get(field, 0) for disk in self.query("disk", "list")["disks"]) / self.capacity_bytes()

    def metric(self, name):
        paths = ["/metrics"] if self.is_single else ["/metrics", "/metrics/voter"]
        pages = [Client(machine, ADMIN_PORT).request("GET", path).body.decode() for machine in self.machines for path in paths]
        values = re.findall(rf"^{name}(?:{{.*}})? (\d+)", "\n".join(pages), re.M)
        assert values, f"there is no metric {name}"
        return sum(map(int, values))

    def pids(self):
        return [pid for machine in self.machines for pid in (machine.processes[SERVER].pid, *children_of(machine).values())]


@contextlib.contextmanager
def tight_store(machine_count, disk_count, mib, file_system, *options, program=None, image_folder=None):
    """Yields a running store. With one machine it is a single server."""
    with Rig(Layout(",".join([f"{disk_count}x{mib}"] * max(machine_count, 2)))) as rig:
        store = TightStore(rig, machine_count, options)
        for disk in store.disks:
            mount(disk, file_system, mib, image_folder or disk.parent)
        for machine in store.machines:
            machine.program = program or rig.program
        store.start_all()
        store.await_complete()
        yield store
