"""The procedures of stores.py for a cluster of `cairn server --cluster`. Each machine has a loopback address of its own."""
import functools
import itertools
import json
import shutil
import subprocess
from pathlib import Path

from tests.harness.counter import equal
from tests.harness.ports import free_ports
from tests.harness.process import await_exit
from tests.harness.waiting import until
from tests.recovery.stores import SECRET, Cluster, Process

VOTER_PORT_DISTANCE = 10001


class Machine(Process):
    def __init__(self, cluster):
        home = cluster.home / f"m{next(cluster.numbers)}"
        if cluster.disk_megabytes:
            cluster.world.mount(home, cluster.disk_megabytes)
        super().__init__(cluster.world, home, "server", disks=2)
        cluster.prepare(self)
        self.cluster, self.data = cluster, self.data.with_name("voter")
        if cluster.voter_megabytes:
            self.world.mount(self.data.parent, cluster.voter_megabytes)
        self.take_new_address()

    def take_new_address(self):
        s3_port, admin_port = self.cluster.ports
        self.host = f"127.{s3_port >> 8}.{s3_port & 255}.{next(self.cluster.numbers)}"  # the reserved port makes it unique
        self.name, self.listen, self.admin = f"{self.host}-{s3_port}", f"{self.host}:{s3_port}", f"{self.host}:{admin_port}"

    def words(self):
        listed = ",".join(machine.listen for machine in self.cluster.nodes)
        return [*super().words(), "--cluster", listed, "--metadata-dir", self.data.parent]

    def kill(self):
        """Returns when its roles have ended too."""
        pids = Path(f"/proc/{self.child.pid}/task/{self.child.pid}/children").read_text().split() if self.is_running() else []
        super().kill()
        for pid in pids:
            await_exit(int(pid))
        return self


class MachineCluster(Cluster):
    def __init__(self, world, name, voter_megabytes, disk_megabytes=0, program=None):
        self.world, self.home = world, world.folder / name
        self.voter_megabytes, self.disk_megabytes = voter_megabytes, disk_megabytes
        self.recovery_file = self.home / "recovery.txt"
        self.ports, self.numbers = free_ports(2), itertools.count(1)
        self.nodes = self.gateways = [Machine(self) for _ in range(3)]
        for machine in self.nodes:
            machine.program = program or machine.program
        self.start_all()
        self.settle()

    def prepare(self, machine):
        """A subclass may give a new machine its disks and options."""

    @property
    def voters(self):
        return [machine for machine in self.nodes if machine.data.exists()]

    def members(self):
        return self.nodes

    @property
    def admin(self):
        return ",".join(machine.admin for machine in self.nodes if machine.is_running())

    def start_all(self):
        for machine in self.nodes:
            machine.start()

    def listing(self):
        done = self.run("machine", "list", "--json", status=None)
        return json.loads(done.stdout)["machines"] if done.returncode == 0 else []

    def leader(self):
        name = next(member["name"] for member in self.ask("metadata", "list")["members"] if member["leads"])
        return next(machine for machine in self.nodes if machine.name == name)

    def await_machines(self):
        wanted = {machine.name: ("online", len(machine.disks)) for machine in self.nodes}
        until(lambda: f"the machines are complete: {self.run('machine', 'list', status=None)}",
              lambda: {row["name"]: (row["state"], len(row["disks"])) for row in self.listing()} == wanted, pause_seconds=0.5)

    def settle(self):
        self.await_machines()
        super().settle()

    def replace_disk(self, machine):
        def disk_ids():
            return {disk["id"] for row in self.listing() for disk in row["disks"]}
        before, disk = until("the disks are listed", disk_ids), machine.disks[0]
        shutil.rmtree(disk.rename(disk.with_suffix(".lost")))
        disk.mkdir()
        until("the new disk has joined", lambda: disk_ids() - before, pause_seconds=0.5)

    def join_nodes(self, count):
        for _ in range(count):
            self.nodes.append(Machine(self))
            self.nodes[-1].start()
        self.await_machines()  # the store need not be healthy: its standby may have been promoted
        for machine in self.nodes:
            machine.ready()

    def add_nodes(self, count):
        super().add_nodes(count)
        self.settle()

    def replace(self, machine):
        machine.kill()
        for folder in (*machine.disks, *machine.data.parent.iterdir()):
            shutil.rmtree(folder)
        until("it is offline", lambda: any(row["state"] == "offline" for row in self.listing()))
        self.run("machine", "replace", machine.name)
        machine.start()

    def remove(self, machine):
        self.run("machine", "remove", machine.name)
        until("it has stopped by itself", lambda: not machine.is_running())
        equal(machine.child.returncode, 0, "its exit status")
        self.nodes.remove(machine)

    def move(self):
        for machine in self.nodes:
            machine.kill().take_new_address()
        self.start_all()

    def has_rejoined(self, machine):
        status, text = machine.page("/readyz")
        if "cairn machine replace" in text:  # the backup knows only its predecessor
            self.run("machine", "replace", machine.name, "--force", status=None)
        return status == 200

    def remove_again(self):
        """The machines that have left since the backup."""
        for name in {row["name"] for row in self.listing()} - {machine.name for machine in self.nodes}:
            self.insist("machine", "remove", name)
        self.settle()

    def lose_voters(self, but=None):
        for machine in self.nodes:
            machine.kill()
        for machine in self.voters:
            if machine is not but:
                shutil.rmtree(machine.data)

    def save_voter(self, machine):
        """Returns a function that puts this state of the stopped machine's voter back, as if it had been offline since."""
        saved = machine.kill().data.with_name("saved")
        subprocess.run(["cp", "-a", machine.data, saved], check=True)
        machine.start()

        def put_back():
            shutil.rmtree(machine.data, ignore_errors=True)
            saved.rename(machine.data)
        return put_back

    def start_without_leader(self, machines):
        for machine in machines:
            if not machine.is_running():
                machine.start()
        until(lambda: f"the machines wait for a leader: {[machine.page('/readyz') for machine in machines]}",
              lambda: all("leader" in machine.page("/readyz")[1] for machine in machines))

    def recovery(self, command, *options, **expected):
        """The key shares take the place of the recovery file, unless that is among the options."""
        return self.world.run("recovery", command, "--machine", self.nodes[0].listen, *options, **{"env": self.world.root_keys, **expected})

    def restore_from_disks(self, *options):
        self.start_without_leader(self.nodes)
        return self.recovery("restore", *options).stdout

    def await_disks(self):
        until("the disks are online", lambda: sum(disk["online"] for row in self.listing() for disk in row["disks"]) == 2 * len(self.nodes))
        for machine in self.nodes:
            machine.ready()

    def salvage(self):
        self.await_disks()
        is_whole = all(disk["online"] for row in self.listing() for disk in row["disks"])
        return self.ask("metadata", "salvage", *([] if is_whole else ["--partial"]))

    def restore(self):
        self.lose_voters()
        chosen = self.nodes[-1]
        printed = self.rebuild(chosen, "--recovery-file", self.recovery_file, "--name", chosen.name,
                               "--listen", f"{chosen.host}:{self.ports[0] + VOTER_PORT_DISTANCE}").stdout
        self.start_all()
        for machine in self.nodes:
            until(f"{machine.name} has rejoined", functools.partial(self.has_rejoined, machine))
        found = subprocess.run(["grep", "-rlF", "-e", "PRIVATE KEY", "-e", SECRET, chosen.data], capture_output=True, check=False)
        equal(found.stdout, b"", "files of the rebuilt voter with a secret")
        return printed, self.salvage()
