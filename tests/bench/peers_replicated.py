"""SeaweedFS and Garage, as they come: they keep whole copies instead of parity, and do not sync. The benchmark has a network of its own."""
import json
import os
import secrets
from collections.abc import Sequence
from pathlib import Path

from tests.bench.peers import BUCKET, START_SECONDS, Feature, Peer
from tests.bench.peers_hardware import OnMachines
from tests.harness import conda
from tests.harness.ports import free_port
from tests.harness.process import run
from tests.harness.waiting import until
from tests.machines.supervised import SERVER

MASTER_PORT, GRPC_OFFSET = 9333, 10000
GARAGE_RPC_PORT = 3901


class SeaweedFs(Peer):
    """Master, volume server, filer and S3 gateway in one process, with the default of one copy."""
    name = "SeaweedFS"
    lacks = frozenset({Feature.PARITY})
    starts_slowly = True  # its master delays or fails writes for 15 seconds
    volumes_per_bucket = 7

    def __init__(self) -> None:
        super().__init__()
        self.sockets: list[Path] = []

    def install(self) -> str:
        self.program = os.path.join(conda.programs("seaweedfs"), "weed")
        return str(run([self.program, "version"], None).split()[2])

    def words(self, name: str, address: str, disks: list[Path], master_port: int, peers: str) -> list[str]:
        identity = {"name": "root", "credentials": [{"accessKey": self.access, "secretKey": self.secret}], "actions": ["Admin"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        grpc_ports = {role: free_port() for role in ("volume", "filer", "s3")} | {"master": master_port + GRPC_OFFSET}
        self.sockets += [Path(f"/tmp/seaweedfs-{role}-grpc-{port}.sock") for role, port in grpc_ports.items()]
        tls = [f"-s3.cert.file={self.cert}", f"-s3.key.file={self.key}"] if self.https else []
        return ["server", f"-dir={','.join(map(str, disks))}", f"-ip={address}", "-ip.bind=0.0.0.0", f"-master.port={master_port}",
                f"-volume.port={free_port()}", f"-filer.port={free_port()}",
                *(f"-{role}.port.grpc={port}" for role, port in grpc_ports.items()), "-master.telemetry=false", f"-master.peers={peers}",
                "-volume.max=100", f"-filer.localSocket={self.folder}/{name}-filer.sock", "-s3", f"-s3.port={self.port}",
                "-s3.port.iceberg=0", f"-s3.config={self.folder}/s3.json", f"-s3.localSocket={self.folder}/{name}-s3.sock", *tls]

    def launch(self) -> None:
        self.spawn([self.program, *self.words("one", "127.0.0.1", [self.folder], MASTER_PORT, "none")], {})
        until("SeaweedFS listens", lambda: (self.folder / "one-s3.sock").exists() or self.processes[0].poll() is not None, START_SECONDS)

    def await_volumes(self, bucket: str) -> None:
        until("the volumes exist", lambda: len(list(self.folder.rglob(f"{bucket}_*.vif"))) >= self.volumes_per_bucket, START_SECONDS)

    def await_ready(self) -> None:
        super().await_ready()
        self.await_volumes(BUCKET)

    def make_encrypted_bucket(self, bucket: str) -> None:
        super().make_encrypted_bucket(bucket)
        self.await_volumes(bucket)

    def stop(self) -> None:
        super().stop()
        while self.sockets:
            self.sockets.pop().unlink(missing_ok=True)  # no option moves them


class SeaweedFsMachines(OnMachines, SeaweedFs):
    """Three copies. Each filer has its own database, so a new object is visible at the others only a little later."""
    starts_slowly = False  # there is only one rig at a time

    def launch(self) -> None:
        self.make_rig()
        masters = {machine: MASTER_PORT + place for place, machine in enumerate(self.rig.machines)}  # their sockets share /tmp
        peers = ",".join(f"{machine.network.address}:{port}" for machine, port in masters.items())
        for machine, port in masters.items():
            machine.arguments[SERVER] = [*self.words(machine.name, machine.network.address, machine.disks, port, peers),
                                         "-master.defaultReplication=002"]
            machine.start()


class Garage(Peer):
    name = "Garage"
    lacks = frozenset(Feature)

    def install(self) -> str:
        self.program = os.path.join(conda.programs("garage"), "garage")
        return str(run([self.program, "--version"], None).split()[1].removeprefix("cargo:"))

    def begin_start(self, folder: str, https: bool) -> None:
        self.access, self.secret, self.rpc_secret = "GK" + secrets.token_hex(12), secrets.token_hex(32), secrets.token_hex(32)
        super().begin_start(folder, https)

    def configure(self, name: str, address: str, disks: list[Path], copies: int) -> str:
        path = self.folder / f"{name}.toml"
        data = ", ".join(f'{{ path = "{disk}/data", capacity = "10G" }}' for disk in disks)
        path.write_text(f'metadata_dir = "{disks[0]}/meta"\ndata_dir = [{data}]\nreplication_factor = {copies}\n'
                        f'rpc_bind_addr = "{address}:{GARAGE_RPC_PORT}"\nrpc_public_addr = "{address}:{GARAGE_RPC_PORT}"\n'
                        f'rpc_secret = "{self.rpc_secret}"\n[s3_api]\ns3_region = "us-east-1"\napi_bind_addr = "0.0.0.0:{self.port}"\n')
        return f"--config={path}"

    def set_up(self, commands: Sequence[list[str]]) -> None:
        """`commands` has the start of a command line for each node."""
        for command in commands:
            until("Garage answers", lambda command=command: "HEALTHY" in run([*command, "status"], None, status=None), START_SECONDS)
        first, nodes = commands[0], [run([*command, "node", "id", "--quiet"], None).strip() for command in commands]
        for node in nodes[1:]:
            run([*first, "node", "connect", node], None)
        for place, node in enumerate(nodes):
            run([*first, "layout", "assign", f"--zone=z{place}", "--capacity=20G", node.partition("@")[0]], None)
        run([*first, "layout", "apply", "--version=1"], None)
        run([*first, "key", "import", "--yes", self.access, self.secret], None)
        run([*first, "key", "allow", "--create-bucket", self.access], None)

    def launch(self) -> None:
        command = [self.program, self.configure("one", "127.0.0.1", [self.folder], 1)]
        self.spawn([*command, "server"], {"RUST_LOG": "warn"})
        self.set_up([command])


class GarageMachines(OnMachines, Garage):
    """Three copies, and encrypted traffic between the machines."""

    def launch(self) -> None:
        keys = self.access, self.secret
        self.make_rig()
        self.access, self.secret = keys
        self.rig.environment["RUST_LOG"] = "warn"
        for machine in self.rig.machines:
            machine.arguments[SERVER] = [self.configure(machine.name, machine.network.address, machine.disks, 3), "server"]
            machine.start()
        self.set_up([[*machine.network.prefix, self.program, machine.arguments[SERVER][0]] for machine in self.rig.machines])

    def is_ready(self) -> bool:
        """Each node has to learn of the layout and of the others."""
        return super().is_ready() and all(self.s3(host).put(BUCKET, "probe", b"x").status == 200 for host in self.hosts)
