"""A cluster on a rig with separate roles: a storage node and a gateway on each machine, and a voter on the first three."""
from tests.harness.waiting import until
from tests.machines.client import S3_PORT
from tests.machines.cluster import ADMIN_PORT, Cluster

ROLES = ("metadata", "storage-node", "gateway")
METADATA_PORT, STORAGE_PORT, GATEWAY_ADMIN_PORT = 7000, 7001, 9002


class SeparateRoles(Cluster):
    storage_port, health_port, storage_process = STORAGE_PORT, GATEWAY_ADMIN_PORT, "storage-node"

    def __init__(self, rig):
        """Of two machines only the first gets a voter, because a second one would add no tolerance."""
        super().__init__(rig, rig.machines, admin_machines=rig.machines[:3 if len(rig.machines) >= 3 else 1])

    def install(self):
        self._start_voters()
        for machine in self.machines:
            self.join(machine, "storage-node")
        disk_count = sum(map(len, self.layout.disks_mib))
        until("all disks have joined", lambda: len(self.query("disk", "list")["disks"]) == disk_count)
        for machine in self.machines:
            self.join(machine, "gateway")

    def join(self, machine, role):
        token = machine.folder / f"{role}.token"
        token.touch(0o600)
        token.write_text(self.command("token", "create", "--role", role))
        voters = ",".join(f"{voter.network.address}:{METADATA_PORT}" for voter in self.admin_machines)
        machine.arguments[role] = [role, "--join", voters, "--token-file", token, *_options(machine, role)]
        machine.start(role)

    def _start_voters(self):
        first, *others = self.admin_machines
        first.run("cluster", "init", "--erasure", self.layout.scheme, "--data", first.folder / "metadata", "--name", first.name,
                  "--listen", f"{first.network.address}:{METADATA_PORT}")
        first.arguments["metadata"] = ["metadata", *_options(first, "metadata")]
        first.start("metadata")
        self.await_status("the first voter answers", lambda status: status.fields)
        for voter in others:
            self.join(voter, "metadata")
            until(f"{voter} has caught up and is promoted",
                  lambda voter=voter: self.try_command("metadata", "promote", voter.name).returncode == 0)

    def storage_address(self, machine):
        """The address by which the status names the machine's storage node."""
        return f"{machine.network.address}:{self.storage_port}"


def _options(machine, role):
    address, client_address = machine.network.address, machine.network.client_address
    own = {
        "metadata": ["--listen", f"{address}:{METADATA_PORT}", "--admin-listen", f"{client_address}:{ADMIN_PORT}"],
        "storage-node": ["--listen", f"{address}:{STORAGE_PORT}", *machine.disks],
        "gateway": ["--s3-listen", f"{client_address}:{S3_PORT}", "--admin-listen", f"{client_address}:{GATEWAY_ADMIN_PORT}"],
    }
    zone = ["--zone", machine.zone] if machine.zone else []
    return ["--data", machine.folder / role, "--name", machine.name, *zone, *own[role]]
