"""The servers of peers.py on limited hardware: machines with slow or long links, and block devices. All of it needs root."""
import contextlib
import dataclasses
import functools
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

from tests.bench.peers import ROOT, Cairn, Minio, Peer
from tests.bench.usage import thread_seconds
from tests.harness.process import run
from tests.harness.waiting import until
from tests.machines import network, repair_traffic, rig, supervised
from tests.machines.cluster import ADMIN_PORT
from tests.machines.distance import apart
from tests.machines.layout import Layout
from tests.machines.machine import Machine

S3_PORT = 9000
DISKS_PER_MACHINE, PARITY = 2, 2
DEVICE_BYTES = 4 << 40  # sparse; the size of a disk decides that of Cairn's segments
HARD_DISK_PROGRAM = os.path.join(ROOT, "build", "release", "tests", "bench_hard_disk")


@dataclasses.dataclass(frozen=True)
class Machines:
    """Network namespaces with two disks each, which are folders. Clients have a network of their own, without limits."""
    count: int
    round_trip_ms: int = 0
    mbit: int = 0

    @property
    def data_shards(self) -> int:
        return self.count * DISKS_PER_MACHINE - PARITY

    def least_seconds(self, operation: str, amount: float) -> float:
        """What the links need if all are equally busy, and every GET uses the shards of its own machine."""
        remote_shards = self.data_shards + (PARITY if operation == "put" else 0) - DISKS_PER_MACHINE
        return amount * remote_shards / self.data_shards / (self.count * self.mbit * 1e6 / 8) if self.mbit else 0


@dataclasses.dataclass(frozen=True)
class Devices:
    """Six loop devices with XFS. With a speed, each stands on the model of tests/bench/hard_disk.c, and otherwise on a plain file."""
    medium: str  # that Cairn is told, because it cannot know what is behind a loop device
    mib_per_second: int = 0
    seek_ms: int = 0

    def least_seconds(self, operation: str, amount: float) -> float:
        """What the disks need if all are equally busy and none seeks."""
        return amount * (6 / 4 if operation == "put" else 1) / (6 * self.mib_per_second * 2**20) if self.mib_per_second else 0


def isolate() -> None:
    """Continues in a child with its own network, mounts and processes."""
    network.isolate()


class OnHardware(Peer):
    @functools.cached_property
    def parts(self) -> contextlib.ExitStack:
        return contextlib.ExitStack()

    def stop(self) -> None:
        super().stop()
        self.parts.close()


class OnMachines(OnHardware):
    setup = "machines"
    hardware: Machines

    def make_rig(self) -> None:
        self.rig = self.parts.enter_context(rig.Rig(Layout(",".join([str(DISKS_PER_MACHINE)] * self.hardware.count)), self.program))
        self.access, self.secret, self.port = rig.ACCESS_KEY, rig.SECRET_KEY, S3_PORT
        self.hosts = [machine.network.client_address for machine in self.rig.machines]
        for disk in (disk for machine in self.rig.machines for disk in machine.disks):  # tmpfs has neither direct nor non-blocking reads
            folder = self.folder / f"{disk.parent.name}-{disk.name}"
            folder.mkdir(mode=0o700)
            run(["mount", "--bind", folder, disk], None)
        if self.hardware.round_trip_ms:
            self.parts.enter_context(apart(self.rig.machines, self.hardware.round_trip_ms))
        if self.hardware.mbit:
            for machine in self.rig.machines:
                machine.network.limit_rate(self.hardware.mbit, network.SHORT_QUEUE)

    def own_counters(self) -> dict[str, float]:
        return {"link_bytes": sum(machine.network.received_bytes() for machine in self.rig.machines)}

    @property
    def pids(self) -> list[int]:
        return [pid for machine in self.rig.machines
                for pid in (machine.processes[supervised.SERVER].pid, *supervised.children_of(machine).values())]


class ClusterWithTls(supervised.SupervisedCluster):
    admin_prefix = "https://"

    def __init__(self, server: OnMachines, options: list[str]) -> None:
        super().__init__(server.rig, options)
        self.server, self.rig.environment["CAIRN_CA"] = server, str(server.cert)

    def probe(self, machine: Machine, path: str = "/readyz") -> int:
        return int(self.server.s3(machine.network.client_address, ADMIN_PORT).request("GET", path).status)


class CairnMachines(OnMachines, Cairn):
    def launch(self) -> None:
        self.make_rig()
        options = [f"--erasure={self.hardware.data_shards}+{PARITY}", *self.tls_options()]
        self.cluster = ClusterWithTls(self, options) if self.https else supervised.SupervisedCluster(self.rig, options)
        self.cluster.start_all()
        self.cluster.await_complete()
        leader = next(member["name"] for member in self.cluster.query("metadata", "list")["members"] if member["leads"])
        self.leader = next(machine for machine in self.rig.machines if machine.name == leader)
        self.hosts.sort(key=lambda host: host == self.leader.network.client_address)  # a single client is not given the leader's short way

    def leader_metrics(self) -> str:
        return self.fetch(f"{self.leader.network.client_address}:{ADMIN_PORT}/metrics/voter")

    def own_counters(self) -> dict[str, float]:
        return {**super().own_counters(), "meta_us": thread_seconds(supervised.children_of(self.leader)["metadata"])["meta"] * 1e6,
                "packed": self.leader_metric("objects_packed_total")}


class MinioMachines(OnMachines, Minio):
    def launch(self) -> None:
        self.make_rig()
        self.rig.environment.update(self.variables())
        scheme = "https" if self.https else "http"  # MinIO encrypts between its machines only if it does so for its clients
        disks = [f"{scheme}://{machine.network.address}:{S3_PORT}{disk}" for machine in self.rig.machines for disk in machine.disks]
        for machine in self.rig.machines:
            machine.arguments[supervised.SERVER] = ["server", "--quiet", "--certs-dir", self.cert.parent, *disks]
            machine.start()

    def is_ready(self) -> bool:
        return all(self.is_healthy(host, S3_PORT) for host in self.hosts) and super().is_ready()


class CairnRepair(Cairn):
    """Its measurement builds a cluster of its own."""
    setup = "repair"

    def launch(self) -> None:
        pass

    def await_ready(self) -> None:
        pass


def replace_machine(_server: Peer, _settings: object) -> dict[str, float]:
    lost_bytes = repair_traffic.LOST_BYTES
    return {"link_bytes": repair_traffic.bytes_per_lost_byte_after_early_join() * lost_bytes, "bytes": lost_bytes}


@contextlib.contextmanager
def hard_disk(folder: Path, devices: Devices) -> Iterator[Path]:
    folder.mkdir()
    with subprocess.Popen([HARD_DISK_PROGRAM, folder, *map(str, (DEVICE_BYTES, devices.mib_per_second, devices.seek_ms * 1000))]) as model:
        try:
            until("the model of a disk is mounted", (folder / "disk").exists)
            yield folder / "disk"
        finally:
            model.terminate()


@contextlib.contextmanager
def loop_device(disk: Path, devices: Devices) -> Iterator[str]:
    """Mounted at `disk`."""
    with contextlib.ExitStack() as parts:
        image = disk.with_suffix(".image")
        if devices.mib_per_second:
            image = parts.enter_context(hard_disk(image, devices))
        else:
            run(["truncate", f"--size={DEVICE_BYTES}", image], None)
        device = str(run(["losetup", "--find", "--show", image], None)).strip()
        parts.enter_context(open(device, "rb"))
        run(["losetup", "--detach", device], None)  # takes effect at its last close, also if this process is killed
        Path("/sys/block", Path(device).name, "queue/rotational").write_text("1" if devices.medium == "hdd" else "0")
        run(["mkfs.xfs", "-q", "-K", "-l", "size=64m", device], None)
        disk.mkdir()
        run(["mount", "-o", "noatime", device, disk], None)
        parts.callback(run, ["umount", disk], None)
        yield device


class OnDevices(OnHardware):
    setup = "devices"
    hardware: Devices

    def launch(self) -> None:
        self.devices = [self.parts.enter_context(loop_device(disk, self.hardware)) for disk in self.disks]
        super().launch()

    def forget_cached_data(self) -> None:
        """A restart on file systems that are mounted anew."""
        for process in self.processes:
            process.terminate()
            process.wait()
        self.processes = []
        for device, disk in zip(self.devices, self.disks, strict=True):
            run(["umount", disk], None)
            run(["mount", "-o", "noatime", device, disk], None)
        super().launch()
        self.await_ready()

    def own_counters(self) -> dict[str, float]:
        rows = [[int(word) for word in Path("/sys/block", Path(device).name, "stat").read_text().split()] for device in self.devices]
        return {"flushes": sum(row[15] for row in rows), "device_read": sum(row[2] for row in rows) * 512,
                "device_written": sum(row[6] for row in rows) * 512}


class CairnDevices(OnDevices, Cairn):
    def launch(self) -> None:
        self.options = (f"--medium={self.hardware.medium}",)
        super().launch()


class MinioDevices(OnDevices, Minio):
    pass
