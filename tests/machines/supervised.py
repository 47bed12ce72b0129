"""A cluster on a rig whose machines each run `cairn server --cluster`, and the things that happen to such machines."""
import collections
import contextlib
import functools
import json
import subprocess
from pathlib import Path

from tests.harness.counter import equal
from tests.harness.process import role_pids
from tests.harness.waiting import until
from tests.machines.checked_workload import CheckedWorkload
from tests.machines.client import SHAPES, Shape
from tests.machines.cluster import ADMIN_PORT, Cluster
from tests.machines.layout import Layout
from tests.machines.machine import insert, mount_memory, pull
from tests.machines.rig import Rig
from tests.machines.survival import assert_readable, store

SERVER = "server"
SUPERVISOR_PORT = 19000
SAMPLES = (*SHAPES, Shape("encrypted", 100_000, is_encrypted=True))


@functools.cache
def _hosts_file():
    """Replaces /etc/hosts in the rig's private mount namespace."""
    path = Path("/run/hosts")
    path.touch()
    subprocess.run(["mount", "--bind", path, "/etc/hosts"], check=True)
    return path


def publish_names(machines):
    lines = ["127.0.0.1 localhost", *(f"{machine.network.address} {machine}" for machine in machines)]
    with _hosts_file().open("r+") as file:  # in one write and without truncating, because running processes read it
        file.write("\n".join(lines).ljust(1000) + "\n")


def wipe(machine):
    """Gives a stopped machine empty disks, and returns where the old ones are."""
    shelves = [pull(disk) for disk in machine.disks]
    for disk in machine.disks:
        insert(disk)
    return shelves


def add_disk(machine, mib=4096):
    machine.disks.append(machine.folder / f"disk{len(machine.disks) + 1}")
    mount_memory(machine.disks[-1], f"mode=700,size={mib}m")


def assert_unformatted(*machines):
    equal([path for machine in machines for disk in machine.disks for path in disk.iterdir()], [], "files on the disks")


def mirror_disks(machine):
    """Those with a log of its voter."""
    return [disk for disk in machine.disks if any(disk.glob("voter/metadata/log-*"))]


def log_of(machine):
    return (machine.logs / f"{machine}-{SERVER}.log").read_text()


def await_log(machine, *texts):
    until(lambda: f"{machine} logs {texts}: {log_of(machine)[-1500:]}",
          lambda: any(all(text in line for text in texts) for line in log_of(machine).splitlines()))


def children_of(machine):
    """The pids of its roles, by name."""
    return role_pids(machine.processes[SERVER].pid)


class SupervisedCluster(Cluster):
    storage_port, health_port, storage_process = SUPERVISOR_PORT + 2, ADMIN_PORT, SERVER

    def __init__(self, rig, options=()):
        machines = list(rig.machines)  # One list serves as both, because cases add machines to it and remove them.
        super().__init__(rig, machines, admin_machines=machines)
        self.options, self.writes, self.witnesses = list(options), [], set()
        self.role_pids = collections.defaultdict(set)  # by machine, pid of its supervisor, and role
        publish_names(rig.machines)

    def install(self):
        self.options += ["--erasure", self.layout.scheme]
        self.start_all()
        self.await_complete()

    def storage_address(self, machine):
        """The address by which the status names the machine's storage node."""
        return f"{machine}:{self.storage_port}"

    def words(self, machine, *options, listed=None):
        zone = ["--zone", machine.zone] if machine.zone else []
        witness = ["--witness"] if machine in self.witnesses else []
        return [SERVER, "--cluster", ",".join(map(str, listed or self.machines)), *zone, *witness, *self.options, *options, *machine.disks]

    def start(self, machine, *options, listed=None):
        machine.arguments[SERVER] = self.words(machine, *options, listed=listed)
        machine.start()

    def start_all(self, *options):
        for machine in self.machines:
            self.start(machine, *options)

    def kill_all(self):
        for machine in self.machines:
            machine.kill()

    def await_connected(self):
        status = super().await_connected()
        self._note_role_pids()
        return status

    def _note_role_pids(self):
        for machine in self.machines:
            if SERVER not in machine.processes or machine.crashes():
                continue
            for role, pid in children_of(machine).items():
                self.role_pids[machine, machine.processes[SERVER].pid, role].add(pid)

    def hidden_crashes(self):
        """A supervisor logs a role that fails. One that exits with status 0 is not logged, and shows only in its successor's pid."""
        self._note_role_pids()
        logged = [f"{machine} logged {line}" for machine in self.machines for line in log_of(machine).splitlines()
                  if "event=role_failed" in line]
        unlogged = [f"a role on {machine} exited with {code}" for machine in self.machines for code in machine.unreaped_exit_codes]
        restarted = [f"{role} on {machine} was restarted" for (machine, _, role), pids in self.role_pids.items() if role and len(pids) > 1]
        return logged + unlogged + restarted

    def listing(self):
        done = self.try_command("machine", "list", "--json")
        return {row["name"]: row for row in json.loads(done.stdout)["machines"]} if done.returncode == 0 else {}

    def voter_ids(self):
        return {name: process["id"] for name, row in self.listing().items() for process in row["processes"] if process.get("votes")}

    def voter_mirrors(self):
        return {name: process.get("mirrors") for name, row in self.listing().items() for process in row["processes"]
                if process.get("votes")}

    def await_mirrors(self, count=2):
        until(lambda: f"each voter has {count} mirrors: {self.voter_mirrors()}", lambda: set(self.voter_mirrors().values()) == {count},
              pause_seconds=0.5)
        return self.await_healthy()

    def await_complete(self):
        """Exactly these machines and disks are in service, with the right number of voters and no process left over."""
        voter_count = 5 if len(self.machines) >= 5 else min(3, len(self.machines))

        def is_complete():
            rows = self.listing()
            processes = [process for row in rows.values() for process in row["processes"]]
            return ({name: (row["state"], len(row["disks"])) for name, row in rows.items()}
                    == {machine.name: ("online", 0 if machine in self.witnesses else len(machine.disks)) for machine in self.machines}
                    and sum(process.get("votes", False) for process in processes) == voter_count
                    and len(processes) == 2 * len(self.machines) + voter_count)
        until(lambda: f"the cluster is complete: {self.try_command('machine', 'list')}", is_complete, pause_seconds=0.5)
        return self.await_healthy()

    def store_samples(self, machines=None):
        machines = machines or self.machines
        self.make_bucket(machines[0])
        self.writes = store(machines, SAMPLES)

    def check_samples(self, machines=None):
        assert_readable(machines or self.machines, self.writes)

    @contextlib.contextmanager
    def under_load(self):
        """Afterwards the cluster must be complete, with every acknowledged write."""
        with CheckedWorkload(self, seed=1) as workload:
            yield
            self.await_complete()
        workload.machines = self.machines
        workload.check()
        self.check_samples()


@contextlib.contextmanager
def stopped_machines(disks, *options, zones=""):
    with Rig(Layout(disks, zones=zones)) as rig:
        yield SupervisedCluster(rig, options)


@contextlib.contextmanager
def running_machines(disks, *options):
    """Yields a complete cluster with some objects."""
    with stopped_machines(disks, *options) as cluster:
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        yield cluster
