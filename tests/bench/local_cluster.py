"""A cluster of deploy/local-cluster in a temporary folder for as long as it is measured, and the load on it."""
import json
import os
import shutil
import subprocess
import tempfile

from tests.harness.paths import binary
from tests.harness.ports import cluster_environment

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
MIB = 1 << 20


class Cluster:
    """words: options of `deploy/local-cluster up`; below: where its folder is made; program: another than this commit's;
    environment: more variables for its processes."""

    def __init__(self, *words, below=None, program=None, environment=None):
        self.folder = os.path.join(tempfile.mkdtemp(prefix="cairn-bench-", dir=below), "cluster")
        self.variables = dict(os.environ, **(environment or {}), **cluster_environment(), CAIRN_BINARY=program or binary())
        self.shown = json.loads(self.tool("up", "--json", *words))
        self.url = self.shown["gateways"][0]
        self.environment = dict(os.environ, CAIRN_ACCESS_KEY=self.shown["access_key"],
                                CAIRN_SECRET_KEY=self.shown["secret_key"])

    def tool(self, *words):
        return subprocess.run([os.path.join(ROOT, "deploy", "local-cluster"), *words, "--dir", self.folder], check=True,
                              env=self.variables, capture_output=True, text=True).stdout

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.tool("down")
        shutil.rmtree(os.path.dirname(self.folder), ignore_errors=True)

    def cli(self, *words):
        return json.loads(subprocess.run([binary(), *words, "--json", "--admin", self.shown["admin"]], env=self.environment,
                                         check=True, capture_output=True, text=True).stdout)

    def resident(self):
        """The largest of each role, MiB."""
        largest = {}
        for process in self.shown["processes"]:
            with open(f"/proc/{process['pid']}/statm", encoding="ascii") as f:
                mib = int(f.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / MIB
            largest[process["role"]] = max(largest.get(process["role"], 0), mib)
        return largest


def bench(url, environment, *words):
    done = subprocess.run([binary(), "bench", *words, "--endpoint", url, "--json"], env=environment, capture_output=True, text=True)
    if not done.stdout.strip():
        raise SystemExit(f"cairn bench {' '.join(words)}: {done.stderr.strip()}")
    return json.loads(done.stdout)
