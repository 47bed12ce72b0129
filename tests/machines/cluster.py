"""A cluster on a rig, as its operator sees it."""
import json
import subprocess
from concurrent.futures import as_completed

from tests.harness.counter import equal
from tests.harness.waiting import PATIENCE_SECONDS, until
from tests.machines import background
from tests.machines.client import BUCKET, Client
from tests.machines.rig import ACCESS_KEY, SECRET_KEY
from tests.machines.status import Status

ADMIN_PORT = 9001
RESERVE_SHARE = 0.05
POSITIONS = ("leader", "follower", "non-voter")


class Cluster:
    """What both forms share. SupervisedCluster and SeparateRoles install them, and set these attributes."""

    storage_port: int
    health_port: int      # of the gateway's health checks
    admin_prefix = ""     # "https://" if the admin ports have a certificate
    storage_process: str  # the process that an operator restarts in order to restart a storage node

    def __init__(self, rig, machines, admin_machines):
        """`admin_machines` are those that answer admin commands."""
        self.rig, self.layout, self.machines, self.admin_machines = rig, rig.layout, machines, admin_machines

    def others(self, *excluded):
        return [machine for machine in self.machines if machine not in excluded]

    def try_command(self, *words, through=None):
        """A frozen machine is left out, because it accepts the connection and a command never sends its request twice."""
        through = through or [machine for machine in self.admin_machines if not machine.is_frozen] or self.admin_machines
        addresses = ",".join(f"{self.admin_prefix}{machine.network.client_address}:{ADMIN_PORT}" for machine in through)
        environment = {**self.rig.environment, "CAIRN_ACCESS_KEY": ACCESS_KEY, "CAIRN_SECRET_KEY": SECRET_KEY}
        return subprocess.run([self.rig.program, *words, "--admin", addresses], env=environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, check=False)

    def command(self, *words):
        done = self.try_command(*words)
        assert done.returncode == 0, f"cairn {' '.join(map(str, words))} exited with {done.returncode}: {done.stderr}{done.stdout}"
        return done.stdout

    def query(self, *words):
        return json.loads(self.command(*words, "--json"))

    def status(self, through=None):
        return Status(self.try_command("status", "--json", through=through))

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

    def hidden_crashes(self):
        """Describes the roles that ended unasked and that the rig cannot see, because it did not start them."""
        return []

    def make_bucket(self, through=None):
        equal(Client(through or self.machines[0]).make_bucket(BUCKET).status, 200, "CreateBucket")

    def probe(self, machine, path="/readyz"):
        """The HTTP status of a health check of the machine's gateway."""
        return Client(machine, self.health_port).request("GET", path).status

    def await_leader_metric(self, line):
        def lines():
            return Client(self.leader(), ADMIN_PORT).request("GET", "/metrics/voter").body.decode().splitlines()
        until(f"the leader's metrics have {line}", lambda: line in lines(), pause_seconds=0.5)

    def leader(self):
        return self.in_position("leader")[0]

    def voters(self):
        """The machines that vote. Only a leader can say, so ask before a fault that may leave none."""
        positions = self._positions()
        return [machine for machine in self.machines if machine.name in positions]

    def in_position(self, position):
        positions = self._positions()
        return [machine for machine in self.machines if positions.get(machine.name, "non-voter") == position]

    def _positions(self):
        """Maps the name of each voter to "leader" or "follower"."""
        members = until("a voter leads", self._view_of_leader)["members"]
        return {member["name"]: "leader" if member["leads"] else "follower" for member in members if member["role"] == "voter"}

    def _view_of_leader(self):
        """None during an election. A deposed leader may not know it yet, so the highest term counts.

        A machine of `--cluster` relays the request to its leader, and answers late if it is cut off. So a majority of answers is enough.
        """
        requests = [background.start(Client(machine, ADMIN_PORT).request, "GET", "/admin/v1/metadata")
                    for machine in self.admin_machines if machine.is_running]
        views = []
        for request in as_completed(requests):
            response = request.result()
            if response.status == 200 and (view := json.loads(response.body))["leads"]:
                views.append(view)
            if len(views) > len(requests) / 2:
                break
        return max(views, key=lambda view: view["term"], default=None)
