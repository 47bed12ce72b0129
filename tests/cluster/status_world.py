"""A cluster on loopback for cases about its status."""
import contextlib
import os
import subprocess

from tests.chaos.chaos_cluster import BINARY, ChaosCluster
from tests.harness.s3http import S3
from tests.harness.server_world import equal, run_cases
from tests.harness.waiting import until

BODY = bytes(range(256)) * 4096


class OwnHosts:
    """Stands in for the links of a ChaosCluster: voterN and nodeN listen on 127.0.0.N, and so look like one machine."""

    def place(self, process):
        if process["role"] != "gateway":
            process["listen"] = process["listen"].replace("127.0.0.1", f"127.0.0.{process['name'][-1]}")

    def inside(self, _name):
        return []

    def heal(self):
        pass

    close = heal


class StatusCluster(ChaosCluster):
    def begin(self, erasure):
        self.state["erasure"] = erasure
        self.up(lambda name: None)
        equal(self.s3().make_bucket("bucket").status, 200, "a bucket")
        return self.shows("a healthy cluster", lambda status: status["state"] == "ok")

    def s3(self, gateway="gateway1"):
        host, port = self.process(gateway)["listen"].split(":")
        return S3(host, int(port), self.state["access_key"], self.state["secret_key"])

    def await_put(self, key, wanted=200):
        until(f"a PUT gets {wanted}", lambda: self.s3().put("bucket", key, BODY).status == wanted)

    def run(self, *words, code=0):
        done = subprocess.run([BINARY, *words, "--admin", self.admin_addresses()], env=self.environment(), capture_output=True, text=True,
                              check=False)
        equal(done.returncode, code, f"cairn {words}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def shows(self, what, wanted):
        return until(lambda: f"the status shows {what}: {self.run('status')}",
                     lambda: (status := self.status()) and wanted(status) and status)

    def await_metric(self, line):
        host, port = self.process(until("a leader", self.leader))["admin"].split(":")
        voter = S3(host, int(port), self.state["access_key"], self.state["secret_key"])
        until(f"the leader exports {line}", lambda: line in voter.request("GET", "/metrics").body.decode().splitlines())

    def log(self, name):
        with open(self.process(name)["log"], encoding="utf-8") as file:
            return file.read()


@contextlib.contextmanager
def cluster_of(world, links=None, voters=3, nodes=3, disks=2, gateways=1):
    cluster = StatusCluster(os.path.join(world.base, "cluster"), links or OwnHosts(), voters, nodes, disks, gateways)
    try:
        yield cluster
    finally:
        late = cluster.close()
    equal(late, [], "processes that do not end")


def advice(status, kind):
    """The ids, without the one that every new store has."""
    return [row["id"] for row in status[kind] if row["id"] != "recovery_file"]


def run(suite, *cases):
    run_cases(suite, {case.__name__: case for case in cases})
