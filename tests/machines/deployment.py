"""Installs a cluster with separate roles on a rig: a storage node and a gateway on each machine, and a voter on the first three."""
import contextlib

from tests.harness.counter import equal
from tests.harness.waiting import until
from tests.machines.client import BUCKET, S3_PORT, Client
from tests.machines.cluster import ADMIN_PORT, GATEWAY_ADMIN_PORT, METADATA_PORT, STORAGE_PORT, Cluster
from tests.machines.rig import Rig

ROLES = ("metadata", "storage-node", "gateway")


@contextlib.contextmanager
def running_cluster(layout, is_healthy=True, **rig_options):
    """Yields a cluster with an empty bucket. `is_healthy` is false for a layout whose status cannot become ok."""
    with Rig(layout, **rig_options) as rig:
        cluster = Cluster(rig)
        _start_voters(cluster)
        for machine in cluster.machines:
            join(cluster, machine, "storage-node")
        disk_count = sum(map(len, layout.disks_mib))
        until("all disks have joined", lambda: len(cluster.query("disk", "list")["disks"]) == disk_count)
        for machine in cluster.machines:
            join(cluster, machine, "gateway")
        cluster.command("recovery", "export", cluster.voters[0].folder / "recovery.txt")
        cluster.await_connected()
        if is_healthy:
            cluster.await_healthy()
            until("the placement groups include every disk", lambda: not cluster.query("rebalance", "status")["planning"])
        equal(Client(cluster.machines[0]).make_bucket(BUCKET).status, 200, "CreateBucket")
        yield cluster


def _options(machine, role):
    address, client_address = machine.network.address, machine.network.client_address
    own = {
        "metadata": ["--listen", f"{address}:{METADATA_PORT}", "--admin-listen", f"{client_address}:{ADMIN_PORT}"],
        "storage-node": ["--listen", f"{address}:{STORAGE_PORT}", *machine.disks],
        "gateway": ["--s3-listen", f"{client_address}:{S3_PORT}", "--admin-listen", f"{client_address}:{GATEWAY_ADMIN_PORT}"],
    }
    zone = ["--zone", machine.zone] if machine.zone else []
    return ["--data", machine.folder / role, "--name", machine.name, *zone, *own[role]]


def _start_voters(cluster):
    first = cluster.voters[0]
    first.run("cluster", "init", "--erasure", cluster.layout.scheme, "--data", first.folder / "metadata", "--name", first.name,
              "--listen", f"{first.network.address}:{METADATA_PORT}")
    first.arguments["metadata"] = ["metadata", *_options(first, "metadata")]
    first.start("metadata")
    cluster.await_status("the first voter answers", lambda status: status.fields)
    for voter in cluster.voters[1:]:
        join(cluster, voter, "metadata")
        until(f"{voter} has caught up and is promoted",
              lambda voter=voter: cluster.try_command("metadata", "promote", voter.name).returncode == 0)


def join(cluster, machine, role):
    token = machine.folder / f"{role}.token"
    token.touch(0o600)
    token.write_text(cluster.command("token", "create", "--role", role))
    voters = ",".join(f"{voter.network.address}:{METADATA_PORT}" for voter in cluster.voters)
    machine.arguments[role] = [role, "--join", voters, "--token-file", token, *_options(machine, role)]
    machine.start(role)
