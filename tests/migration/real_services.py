"""Real SeaweedFS and Garage servers from conda-forge, and a real Ceph RGW from Debian. Each has one node, on the loopback address."""
import json
import subprocess
import uuid
from pathlib import Path

from tests.harness.process import need
from tests.migration.migration_world import ForeignSource, free_port, kill_group, programs, run, until


class SeaweedFs(ForeignSource):
    def __init__(self, world, name="seaweed"):
        super().__init__(world, name)

    def command(self):
        identity = {"name": "root", "credentials": [{"accessKey": self.keys[0], "secretKey": self.keys[1]}], "actions": ["Admin"]}
        Path(self.folder, "s3.json").write_text(json.dumps({"identities": [identity]}))
        ports = [f"-{name}={free_port()}" for role in ("master", "volume", "filer") for name in (f"{role}.port", f"{role}.port.grpc")]
        return [Path(programs("seaweedfs"), "weed"), "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", *ports,
                "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=100", "-s3", f"-s3.port={self.port}",
                f"-s3.port.grpc={free_port()}", "-s3.port.iceberg=0", "-s3.config=s3.json"]

    def variables(self):
        return {"TMPDIR": self.folder}  # for its log files


class Garage(ForeignSource):
    def __init__(self, world, name="garage"):
        super().__init__(world, name, keys=("GK" + "0123456789ab" * 2, "ab" * 32))

    def words(self, *words):
        return [Path(programs("garage"), "garage"), "-c", Path(self.folder, "garage.toml"), *words]

    def command(self):
        address = f"127.0.0.1:{free_port()}"
        Path(self.folder, "garage.toml").write_text(f"""
            metadata_dir = "{self.folder}/metadata"
            data_dir = "{self.folder}/data"
            replication_factor = 1
            rpc_bind_addr = "{address}"
            rpc_public_addr = "{address}"
            rpc_secret = "{self.keys[1]}"
            [s3_api]
            s3_region = "us-east-1"
            api_bind_addr = "127.0.0.1:{self.port}"
        """)
        return self.words("server")

    def variables(self):
        return {"RUST_LOG": "warn"}

    def configure(self):
        def garage(*words, check=True):
            return subprocess.run(self.words(*words), env=self.world.environment({}), capture_output=True, text=True, check=check)

        until(lambda: f"Garage answers: {self.log_tail()}", lambda: garage("status", check=False).returncode == 0)
        garage("layout", "assign", "--zone", "zone", "--capacity", "1G", garage("node", "id", "--quiet").stdout[:16])
        garage("layout", "apply", "--version", "1")
        garage("key", "import", "--yes", *self.keys)
        garage("key", "allow", "--create-bucket", self.keys[0])


class Ceph(ForeignSource):
    """A monitor, an OSD that keeps its data in memory, and the gateway."""

    def __init__(self, world, name="ceph"):
        super().__init__(world, name)

    def variables(self):
        return {"CEPH_CONF": str(Path(self.folder, "ceph.conf"))}

    def tool(self, program, *words):
        return run([need(program), *words], self.world.environment(self.variables()), cwd=self.folder)

    def daemon(self, program, *words):
        self.tool(program, *words, "--mkfs")
        self.world.cleanup.callback(kill_group, self.spawn([need(program), *words, "-f"]))

    def command(self):
        monitor = f"v2:127.0.0.1:{free_port()}"
        settings = {
            "fsid": uuid.uuid4(), "mon_host": monitor, "public_addr": "127.0.0.1", "cluster_addr": "127.0.0.1", "ms_bind_msgr1": "false",
            "auth_cluster_required": "none", "auth_service_required": "none", "auth_client_required": "none", "ms_mon_client_mode": "crc",
            "run_dir": self.folder, "crash_dir": self.folder, "admin_socket": '""', "log_file": '""', "mon_cluster_log_to_file": "false",
            "mon_data": self.world.dir("ceph-mon"), "mon_data_avail_crit": 0, "paxos_propose_interval": 0.05,
            "osd_data": self.world.dir("ceph-osd"), "osd_objectstore": "memstore", "osd_crush_chooseleaf_type": 0,
            "osd_pool_default_size": 1, "osd_pool_default_pg_num": 1, "osd_pool_default_pgp_num": 1,
            "rgw_data": self.folder, "rgw_frontends": f"beast endpoint=127.0.0.1:{self.port}", "rgw_thread_pool_size": 32,
        }
        Path(self.variables()["CEPH_CONF"]).write_text("[global]\n" + "".join(f"{name} = {value}\n" for name, value in settings.items()))
        self.tool("monmaptool", "--create", "--fsid", str(settings["fsid"]), "--addv", "a", f"[{monitor}]", "monmap")
        self.daemon("ceph-mon", "--id", "a", "--monmap", "monmap")
        self.tool("ceph", "osd", "create")
        self.daemon("ceph-osd", "--id", "0")
        self.tool("radosgw-admin", "user", "create", "--uid=root", "--display-name=root", f"--access-key={self.keys[0]}",
                  f"--secret-key={self.keys[1]}")
        return [need("radosgw"), "-f"]
