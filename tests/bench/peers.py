"""The servers that bench_peers.py compares. Each starts on fresh directories below a folder."""
import base64
import hashlib
import json
import os
import secrets
import ssl
import subprocess
import urllib.request
from pathlib import Path
from typing import Any

from tests.harness import conda, gomod
from tests.harness.paths import binary
from tests.harness.ports import free_port, free_ports
from tests.harness.process import run
from tests.harness.roles_store import Roles
from tests.harness.s3http import S3, Broken, md5_base64
from tests.harness.server_world import World
from tests.harness.store_client import client_environment
from tests.harness.tls_server import TlsS3
from tests.harness.waiting import until

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
START_SECONDS = 60
DISKS = 6
BUCKET = "bench"
NODE_ADDRESSES = [f"192.0.2.{number}" for number in range(1, DISKS + 1)]  # local in the benchmark's own network namespace
SSE_S3 = (b"<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>"
          b"</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")


class Peer:
    """After start(), it has stored an object in BUCKET. Call stop() even if the start failed."""
    name: str
    program: str
    has_parity = True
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
                 "-out", self.cert, "-days", "2", "-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1"], None)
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

    def hardware_counters(self) -> dict[str, float]:
        return {}

    def forget_cached_data(self) -> None:
        raise NotImplementedError

    @property
    def urls(self) -> list[str]:
        return [f"{'https' if self.https else 'http'}://{host}:{self.port}" for host in self.hosts]

    @property
    def url(self) -> str:
        return self.urls[0]

    def s3(self) -> S3:
        if not self.https:
            return S3(self.hosts[0], self.port, self.access, self.secret)
        s3 = TlsS3("127.0.0.1", self.port, self.access, self.secret)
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
        tls = [f"--tls-cert={self.cert}", f"--tls-key={self.key}"] if self.https else []
        self.spawn([self.program, "server", "--s3-listen", f"127.0.0.1:{self.port}", "--admin-listen", self.admin, *tls, *self.options,
                    *self.disks], {"CAIRN_ROOT_ACCESS_KEY": self.access, "CAIRN_ROOT_SECRET_KEY": self.secret})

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

    @staticmethod
    def is_healthy(host: str, port: int) -> bool:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            opener.open(f"http://{host}:{port}/minio/health/cluster?maintenance=true", timeout=5).close()
        except OSError:
            return False
        return True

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


class SeaweedFs(Peer):
    """Master, volume server, filer and S3 gateway in one process, with the default of one copy."""
    name = "SeaweedFS"
    has_parity = False
    starts_slowly = True  # its master delays or fails writes for 15 seconds
    volumes_per_bucket = 7

    def __init__(self) -> None:
        super().__init__()
        self.grpc_ports: dict[str, int] = {}

    def install(self) -> str:
        self.program = os.path.join(conda.programs("seaweedfs"), "weed")
        return str(run([self.program, "version"], None).split()[2])

    def launch(self) -> None:
        identity = {"name": "root", "credentials": [{"accessKey": self.access, "secretKey": self.secret}], "actions": ["Admin"]}
        (self.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        self.grpc_ports = {role: free_port() for role in ("master", "volume", "filer", "s3")}
        ports = [f"-{role}.port={free_port()}" for role in ("master", "volume", "filer")]
        ports += [f"-{role}.port.grpc={port}" for role, port in self.grpc_ports.items()]
        tls = [f"-s3.cert.file={self.cert}", f"-s3.key.file={self.key}"] if self.https else []
        self.spawn([self.program, "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", *ports, "-master.telemetry=false",
                    "-master.peers=none", "-volume.max=100", "-filer.localSocket=filer.sock", "-s3", f"-s3.port={self.port}",
                    "-s3.port.iceberg=0", "-s3.config=s3.json", "-s3.localSocket=s3.sock", *tls], {})
        until("SeaweedFS listens", lambda: (self.folder / "s3.sock").exists() or self.processes[0].poll() is not None, START_SECONDS)

    def await_volumes(self, bucket: str) -> None:
        until("the volumes exist", lambda: len(list(self.folder.glob(f"{bucket}_*.vif"))) >= self.volumes_per_bucket, START_SECONDS)

    def await_ready(self) -> None:
        super().await_ready()
        self.await_volumes(BUCKET)

    def make_encrypted_bucket(self, bucket: str) -> None:
        super().make_encrypted_bucket(bucket)
        self.await_volumes(bucket)

    def stop(self) -> None:
        super().stop()
        for role, port in self.grpc_ports.items():
            Path(f"/tmp/seaweedfs-{role}-grpc-{port}.sock").unlink(missing_ok=True)  # no option moves them
