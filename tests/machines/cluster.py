"""A cluster on a rig, as its operator sees it."""
import json
import subprocess

from tests.harness.waiting import PATIENCE_SECONDS, until
from tests.machines.client import Client
from tests.machines.rig import ACCESS_KEY, SECRET_KEY
from tests.machines.status import Status

METADATA_PORT, STORAGE_PORT = 7000, 7001
ADMIN_PORT, GATEWAY_ADMIN_PORT = 9001, 9002
RESERVE_SHARE = 0.05
POSITIONS = ("leader", "follower", "non-voter")


class Cluster:
    def __init__(self, rig):
        self.rig, self.layout, self.machines = rig, rig.layout, rig.machines
        self.voters = self.machines[:self.layout.voter_count]

    def others(self, *excluded):
        return [machine for machine in self.machines if machine not in excluded]

    def try_command(self, *words, voters=None):
        """A frozen voter is left out, because it accepts the connection and a command never sends its request twice."""
        voters = voters or [voter for voter in self.voters if not voter.is_frozen] or self.voters
        addresses = ",".join(f"{voter.network.client_address}:{ADMIN_PORT}" for voter in voters)
        environment = {**self.rig.environment, "CAIRN_ACCESS_KEY": ACCESS_KEY, "CAIRN_SECRET_KEY": SECRET_KEY}
        return subprocess.run([self.rig.program, *words, "--admin", addresses], env=environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, check=False)

    def command(self, *words):
        done = self.try_command(*words)
        assert done.returncode == 0, f"cairn {' '.join(map(str, words))} exited with {done.returncode}: {done.stderr}{done.stdout}"
        return done.stdout

    def query(self, *words):
        return json.loads(self.command(*words, "--json"))

    def status(self, voters=None):
        return Status(self.try_command("status", "--json", voters=voters))

    def await_status(self, what, condition, seconds=PATIENCE_SECONDS):
        status = None

        def is_reached():
            nonlocal status
            status = self.status()
            return status.fields and condition(status)
        until(lambda: f"{what}; the last answer was: {status}", is_reached, seconds, pause_seconds=0.5)
        return status

    def await_connected(self):
        for machine in self.machines:
            until(f"the gateway of {machine} is ready", lambda machine=machine: self.probe(machine) == 200)
        return self.await_status("every machine is connected", lambda status: status.is_connected)

    def await_healthy(self):
        self.await_connected()
        return self.await_status("the status is ok", lambda status: status.is_ok and status.is_connected)

    def await_offline(self, machine):
        return self.await_status(f"{machine} is offline", lambda status: machine.name in status.offline_machines)

    def fill(self, machine):
        machine.fill_disks()
        self.await_status(f"the disks of {machine} are full", lambda status: all(
            disk["free_bytes"] < disk["total_bytes"] * RESERVE_SHARE for disk in status["disks"] if disk["node"] == machine.name))

    @staticmethod
    def probe(machine, path="/readyz"):
        """The HTTP status of a health check of the machine's gateway."""
        return Client(machine, GATEWAY_ADMIN_PORT).request("GET", path).status

    def current_leader(self):
        """None during an election. Each voter answers for itself, and a deposed leader may not know it yet."""
        terms = {}
        for voter in self.voters:
            response = Client(voter, ADMIN_PORT).request("GET", "/admin/v1/metadata") if voter.is_running else None
            if response and response.status == 200 and (view := json.loads(response.body))["leads"]:
                terms[voter] = view["term"]
        return max(terms, key=terms.get, default=None)

    def leader(self):
        return until("a voter leads", self.current_leader)

    def in_position(self, position):
        leader = self.leader()
        followers = [voter for voter in self.voters if voter is not leader]
        return {"leader": [leader], "follower": followers, "non-voter": self.others(*self.voters)}[position]
