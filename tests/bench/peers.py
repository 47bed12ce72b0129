"""The servers that bench_peers.py compares. Each starts on fresh directories below a folder."""
import base64
import enum
import hashlib
import json
import os
import re
import secrets
import ssl
import subprocess
import time
import urllib.request
from pathlib import Path
from typing import Any

from tests.bench.usage import process_seconds
from tests.harness import gomod
from tests.harness.paths import binary
from tests.harness.ports import free_port, free_ports
from tests.harness.process import run
from tests.harness.roles_store import Roles
from tests.harness.s3http import S3, Broken, md5_base64
from tests.harness.server_world import World
from tests.harness.store_client import client_environment
from tests.harness.tls_server import TlsS3
from tests.harness.waiting import until
from tests.machines.network import CLIENT_NETWORK, CLUSTER_NETWORK

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
START_SECONDS = 60
DISKS = 6
BUCKET = "bench"
NODE_ADDRESSES = [f"192.0.2.{number}" for number in range(1, DISKS + 1)]  # local in the benchmark's own network namespace
SSE_S3 = (b"<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>"
          b"</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")
CERTIFIED_ADDRESSES = ["127.0.0.1", *(f"{network}.{number}" for network in (CLUSTER_NETWORK, CLIENT_NETWORK) for number in (1, 2, 3))]
QUIET_SECONDS, QUIET_CPU_SECONDS = 0.25, 0.025
PACK_LOOK_SECONDS = 1.5  # the leader measures its backlog once a second
PACK_REMAINDER_BYTES = 256 << 10  # too little to fill an extent, in each of two buckets


class Feature(enum.Enum):
    PARITY = enum.auto()
    HTTPS = enum.auto()
    SSE_S3 = enum.auto()


class Peer:
    """After start(), it has stored an object in BUCKET. Call stop() even if the start failed."""
    name: str
    program: str
    lacks: frozenset[Feature] = frozenset()
    starts_slowly = False
    setup = "server"  # it runs the groups of rows that name this
    hardware: Any = None  # the group's, for the servers of peers_hardware.py

    def __init__(self) -> None:
        self.hosts = ["127.0.0.1"]
        self.access, self.secret = "BENCH" + secrets.token_hex(6).upper(), secrets.token_hex(20)
        self.processes: list[subprocess.Popen[bytes]] = []

    def install(self) -> str:
        """Fetches the program if necessary, and returns its version."""
        raise NotImplementedError

    def launch(self) -> None:
        raise NotImplementedError

    def start(self, folder: str, https: bool = False) -> None:
        self.begin_start(folder, https)
        self.await_ready()

    def begin_start(self, folder: str, https: bool) -> None:
        self.folder, self.https, self.port = Path(folder), https, free_port()
        self.disks = [self.folder / f"disk{number}" for number in range(1, DISKS + 1)]
        self.cert, self.key = self.folder / "certs" / "public.crt", self.folder / "certs" / "private.key"  # the names that MinIO needs
        self.cert.parent.mkdir()
        if https:
            run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", self.key,
                 "-out", self.cert, "-days", "2", "-subj", "/CN=bench", "-addext",
                 "subjectAltName=" + ",".join(f"IP:{address}" for address in CERTIFIED_ADDRESSES)], None)
        self.launch()

    def await_ready(self) -> None:
        until(f"{self.name} accepts a PUT", self.is_ready, START_SECONDS, 0.1)

    def spawn(self, command: list[str | Path], variables: dict[str, str]) -> None:
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "TMPDIR": str(self.folder), **variables}
        with open(self.folder / "log", "ab") as log:
            self.processes.append(subprocess.Popen(command, env=environment, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log,
                                                   stderr=log))

    def is_ready(self) -> bool:
        if any(process.poll() is not None for process in self.processes):
            raise RuntimeError(f"{self.name} has exited:\n{(self.folder / 'log').read_text(errors='replace')[-2000:]}")
        try:
            self.s3().make_bucket(BUCKET)
            return bool(self.s3().put(BUCKET, "probe", b"x").status == 200)
        except (OSError, Broken):
            return False

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
        self.processes = []

    @property
    def pids(self) -> list[int]:
        return [process.pid for process in self.processes]

    def cpu_seconds(self) -> float:
        return sum(map(process_seconds, self.pids))

    def own_counters(self) -> dict[str, float]:
        """Those that only this kind of server or hardware has."""
        return {}

    def await_packing(self) -> None:
        """For a server that rewrites small objects later."""

    def await_quiet(self) -> None:
        """Until background work has ended, as far as the server's CPU time shows."""
        def is_quiet() -> bool:
            before = self.cpu_seconds()
            time.sleep(QUIET_SECONDS)
            return self.cpu_seconds() - before <= QUIET_CPU_SECONDS
        until(f"{self.name} is idle", is_quiet)

    def forget_cached_data(self) -> None:
        raise NotImplementedError

    @property
    def urls(self) -> list[str]:
        return [f"{'https' if self.https else 'http'}://{host}:{self.port}" for host in self.hosts]

    @property
    def url(self) -> str:
        return self.urls[0]

    def s3(self, host: str = "", port: int = 0) -> S3:
        where = (host or self.hosts[0], port or self.port, self.access, self.secret)
        if not self.https:
            return S3(*where)
        s3 = TlsS3(*where)
        s3.context = ssl.create_default_context(cafile=self.cert)
        return s3

    def client_environment(self) -> dict[str, str]:
        trust = dict.fromkeys(("SSL_CERT_FILE", "AWS_CA_BUNDLE"), str(self.cert)) if self.https else {}
        return {**client_environment(self.folder, self.url, self.access, self.secret), **trust}

    def make_encrypted_bucket(self, bucket: str) -> None:
        s3 = self.s3()
        s3.make_bucket(bucket)
        s3.request("PUT", f"/{bucket}", "encryption=", SSE_S3, {"content-md5": md5_base64(SSE_S3)})
        s3.put(bucket, "probe", b"x")
        if ["x-amz-server-side-encryption" in s3.stat(name, "probe").headers for name in (BUCKET, bucket)] != [False, True]:
            raise RuntimeError(f"{self.name} does not encrypt in just one of its buckets")

    def lose_disks(self, count: int) -> None:
        """A file takes each directory's place, so that the server cannot rebuild the disk."""
        for disk in self.disks[-count:]:
            disk.rename(disk.with_suffix(".lost"))
            disk.touch()


class Cairn(Peer):
    options: tuple[str, ...] = ()

    def __init__(self, name: str = "Cairn", program: str | None = None) -> None:
        super().__init__()
        self.name, self.program = name, os.path.abspath(program or binary())

    def install(self) -> str:
        """The hash tells builds of one version apart."""
        version = run([self.program, "version"], None).split()[1]
        return f"{version}, SHA-256 {hashlib.sha256(Path(self.program).read_bytes()).hexdigest()[:8]}"

    def launch(self) -> None:
        self.admin = f"127.0.0.1:{free_port()}"
        for disk in self.disks:
            disk.mkdir(exist_ok=True)
        self.spawn([self.program, "server", "--s3-listen", f"127.0.0.1:{self.port}", "--admin-listen", self.admin, *self.tls_options(),
                    *self.options, *self.disks], {"CAIRN_ROOT_ACCESS_KEY": self.access, "CAIRN_ROOT_SECRET_KEY": self.secret})

    def tls_options(self) -> list[str]:
        return [f"--tls-cert={self.cert}", f"--tls-key={self.key}"] if self.https else []

    def fetch(self, place: str) -> str:
        trust = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.cert) if self.https else None)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), trust)
        with opener.open(f"{'https' if self.https else 'http'}://{place}", timeout=5) as response:
            return str(response.read().decode())

    def leader_metrics(self) -> str:
        return self.fetch(f"{self.admin}/metrics")

    def leader_metric(self, name: str) -> float:
        return float(re.findall(rf"^cairn_{name} (\S+)$", self.leader_metrics(), re.M)[0])

    def await_packing(self) -> None:
        time.sleep(PACK_LOOK_SECONDS)
        until("the small objects are packed", lambda: self.leader_metric("pack_backlog_bytes") < PACK_REMAINDER_BYTES)

    def lose_disks(self, count: int) -> None:
        """Until the server has noticed, it could still read the files that it has open."""
        super().lose_disks(count)
        status = [self.program, "status", "--json", "--admin", self.admin]
        until("the disks are offline", lambda: len(json.loads(run(status, self.client_environment(), status=None))["disks_away"]) == count)


class CairnCluster(Cairn):
    setup = "cluster"
    cluster: Roles | None = None

    def launch(self) -> None:
        self.cluster = Roles(nodes=DISKS, gateways=1, voters=3, program=self.program, world=World(below=self.folder)).open()
        (self.access, self.secret), self.port = self.cluster.keys, self.cluster.port

    @property
    def pids(self) -> list[int]:
        assert self.cluster is not None
        return [process["pid"] for process in self.cluster.shown["processes"]]

    def stop(self) -> None:
        if self.cluster is not None:
            self.cluster.world.close()
        self.cluster = None


class Minio(Peer):
    name = "MinIO"
    version = "v0.0.0-20260212201848-7aac2a2c5b7c"  # the last commit of the open edition
    master_key = "bench:" + base64.b64encode(os.urandom(32)).decode()

    def install(self) -> str:
        self.program = gomod.build("minio", "github.com/minio/minio", self.version)
        return self.version

    def variables(self) -> dict[str, str]:
        return {"MINIO_ROOT_USER": self.access, "MINIO_ROOT_PASSWORD": self.secret, "MINIO_STORAGE_CLASS_STANDARD": "EC:2",
                "MINIO_KMS_SECRET_KEY": self.master_key, "MINIO_BROWSER": "off", "MINIO_UPDATE": "off",
                "MINIO_CI_CD": "1"}  # else it refuses directories on the disk of the system

    def spawn_node(self, address: str, disks: list[str]) -> None:
        self.spawn([self.program, "server", "--quiet", "--address", address, "--certs-dir", self.cert.parent, *disks], self.variables())

    def is_healthy(self, host: str, port: int) -> bool:
        try:
            return bool(self.s3(host, port).request("GET", "/minio/health/cluster", "maintenance=true").status == 200)
        except (OSError, Broken):
            return False

    def launch(self) -> None:
        self.spawn_node(f"127.0.0.1:{self.port}", [str(disk) for disk in self.disks])


class MinioCluster(Minio):
    setup = "cluster"

    def launch(self) -> None:
        self.ports = [self.port, *free_ports(DISKS - 1)]
        disks = [f"http://{address}:{port}{disk}" for address, port, disk in zip(NODE_ADDRESSES, self.ports, self.disks, strict=True)]
        for port in self.ports:
            self.spawn_node(f":{port}", disks)

    def is_ready(self) -> bool:
        return all(self.is_healthy("127.0.0.1", port) for port in self.ports) and super().is_ready()
