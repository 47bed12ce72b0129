"""What the tests on separate roles share: their cluster, sample objects, and questions about voters and disks."""
import contextlib
import hashlib
import json
import os
import subprocess
import urllib.request

from tests.harness.counter import equal, true
from tests.harness.paths import binary
from tests.harness.roles_store import Roles
from tests.harness.store_client import read_metric
from tests.harness.waiting import PATIENCE_SECONDS, until

BINARY = binary()
SIZES = (0, 100, 4096, 70000, 1 << 20, 5 << 20, 70 << 20)
SILENT_S = 3.5  # CLUSTER_SILENT_NS


def pattern(name, size):
    return (hashlib.sha256(f"{name} {size}".encode()).digest() * (size // 32 + 1))[:size]


def await_checks(admin, counter, count=2):
    """Until a periodic task has run from start to end: the first run that is counted may have begun before this call."""
    before = read_metric(admin, counter)
    until(f"{counter} at {admin} rises by {count}", lambda: read_metric(admin, counter) >= before + count)


def await_idle_job_worker(admin):
    """Until the process has looked for jobs and finished whatever it found."""
    await_checks(admin, "cairn_job_checks_total")
    until(f"{admin} works on no job", lambda: read_metric(admin, "cairn_job_ranges") == 0)


class Cluster(Roles):
    """Separate roles that start at once, with what the tests of a cluster ask of them."""

    def __init__(self, nodes=6, disks=2, gateways=2, life="", voters=1, repair_wait="", lifecycle_day="", program=BINARY, **options):
        args = ["--certificate-life", life, "--repair-wait", repair_wait, "--lifecycle-day", lifecycle_day]
        super().__init__(nodes, disks, gateways, voters, args, program, **options)
        self.timeout = 60
        self.open()
        self.voter = self.of_role("metadata")[0]["listen"]

    def try_cli(self, *words):
        """What it prints, or nothing where it fails."""
        done = self.attempt(*words)
        return done.stdout if done.returncode == 0 else ""

    def join(self, role, token, *more, data=None, expect=1):
        """Starts a process that must be refused; returns what it said."""
        argv = [BINARY, role, "--data", data or os.path.join(self.base, "stranger"), "--join", self.voter, "--token", token,
                *more]
        done = subprocess.run(argv, capture_output=True, text=True, timeout=60, check=False)
        equal(done.returncode, expect, f"{role}: {done.stderr}")
        return done.stderr

    def spawn(self, name):
        """A gateway that has joined, started by hand."""
        process = self.process(name)
        argv = [BINARY, "gateway", "--data", process["data"], "--name", name, "--s3-listen", process["listen"],
                "--admin-listen", process["admin"]]
        with open(process["log"], "ab") as log:
            return subprocess.Popen(argv, stdout=log, stderr=log)

    def ready(self, name):
        address = self.process(name)["admin"]

        def answers():
            try:
                with urllib.request.urlopen(f"http://{address}/readyz", timeout=PATIENCE_SECONDS) as reply:
                    return reply.status == 200
            except OSError:
                return False
        return until(f"{name} is ready", answers)

    def await_whole(self):
        until(lambda: f"no stripe is degraded: {self.status()}", lambda: self.status()["degraded_stripes"] == 0, pause_seconds=0.5)

    def await_log(self, name, text, seconds=PATIENCE_SECONDS):
        until(f"'{text}' is in the log of {name}", lambda: text in self.log_of(name), seconds)

    def await_map(self, absent_disks=0):
        """Until every gateway uses the current map, and knows how many of its disks are absent."""
        voter = self.client_at(self.admin.split(",")[0])
        revision = until("the voter shows its map", lambda: json.loads(voter.request("GET", "/admin/v1/topology").body).get("revision"))
        for admin in self.gateway_admins:
            until(f"the gateway at {admin} has map {revision} with {absent_disks} absent disks",
                  lambda admin=admin: read_metric(admin, "cairn_map_revision") >= revision and
                  read_metric(admin, "cairn_map_disks_absent") == absent_disks)

    def heartbeat_ages(self):
        """Seconds by storage node; infinite for one that the leader has never heard."""
        return {node["name"]: float("inf") if node["heartbeat_age_seconds"] is None else node["heartbeat_age_seconds"]
                for node in self.ask("node", "list")["nodes"] if node["role"] == "storage-node"}

    def homes(self):
        """Name of the process that has it, by disk."""
        return {disk["id"]: disk["path"].split(os.sep)[-2] for disk in self.ask("disk", "list")["disks"]}

    def extents(self, prefix):
        for size in SIZES:
            yield from self.ask("explain", "bucket", f"{prefix}{size}")["extents"]

    def await_nothing_on(self, names, prefix):
        """All shards of these objects are whole, and none is on a disk of these nodes."""
        def wrong():
            homes = self.homes()
            shards = [shard for extent in self.extents(prefix) for shard in extent["shards"]]
            return [shard for shard in shards if homes.get(shard["disk"], "gone") in names or shard["state"] != "ok"]
        until(lambda: f"no shard is left to move: {wrong()[:3]}", lambda: not wrong(), pause_seconds=0.5)

    def await_disks(self, count):
        def disks():
            return self.ask("disk", "list")["disks"]
        until(lambda: f"{count} disks are online: {disks()}", lambda: sum(disk["state"] == "online" for disk in disks()) == count)

    def unserved(self):
        """Calls between processes of one version that found nobody: a method without its route."""
        return [line for process in self.state()["processes"] for line in self.log_of(process["name"]).splitlines()
                if "is not served here" in line][:3]


def with_cluster(case, kind=Cluster, **options):
    with contextlib.closing(kind(**options)) as cluster:
        case(cluster)
        if cluster.program == BINARY:  # An older program may lack what this one asks for.
            equal(cluster.unserved(), [], "calls that a port of the cluster does not know")
        cluster.stop()  # It fails if a process does not end.


def fill(cluster, prefix, gateway=0):
    s3 = cluster.gateway_s3(gateway)
    true(s3.make_bucket("bucket").status in (200, 409), "make bucket")
    for size in SIZES:
        put = s3.put("bucket", f"{prefix}{size}", pattern(prefix, size))
        equal(put.status, 200, f"put {prefix}{size}: {put.body}")


def check(cluster, prefix):
    for gateway in range(len(cluster.shown["gateways"])):
        s3 = cluster.gateway_s3(gateway)
        for size in SIZES:
            got = s3.get("bucket", f"{prefix}{size}")
            true(got.status == 200 and got.body == pattern(prefix, size), f"get {prefix}{size} of gateway {gateway}: {got}")


def metadata_list(cluster, admin):
    """What the voter at that admin address says of the quorum; None: it does not answer."""
    done = subprocess.run([BINARY, "metadata", "list", "--json", "--admin", admin], env=dict(os.environ, **cluster.key_variables),
                          capture_output=True, text=True, timeout=60, check=False)
    return json.loads(done.stdout) if done.returncode == 0 else None


def voters_of(cluster):
    return cluster.of_role("metadata")


def leader_of(cluster):
    def leader():
        return next((voter for voter in voters_of(cluster) if (metadata_list(cluster, voter["admin"]) or {}).get("leads")), None)
    return until("a voter leads", leader)


def clean(cluster):
    return '"clean": true' in cluster.try_cli("fsck", "--json").replace('"clean":true', '"clean": true')


def restart_with(cluster, name, *options):
    state = cluster.state()
    next(process for process in state["processes"] if process["name"] == name)["options"] = list(options)
    cluster.state_write(state)
    cluster.tool("restart", name)
