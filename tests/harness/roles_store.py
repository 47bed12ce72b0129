"""The store as separate voters, storage nodes and gateways, which deploy/local-cluster runs."""
import json
import os
import re
import subprocess
from pathlib import Path

from tests.harness.form import Form
from tests.harness.paths import ROOT, binary
from tests.harness.ports import cluster_environment
from tests.harness.store import Store
from tests.harness.store_client import ServerFailed, port_of

TOOL_SECONDS = 180
TOOL_OPTIONS = ("--erasure", "--certificate-life", "--any-region", "--bucket-etag", "--slow-failed-sign-ins", "--domain",
                "--website-domain", "--lifecycle-day", "--repair-wait")


def option_groups(args):
    """Each option with its value."""
    groups = []
    for word in map(str, args):
        if word.startswith("--"):
            groups.append([])
        groups[-1].append(word)
    return groups


class Roles(Store):
    """`program` replaces the program under test in the processes, but not in commands. The cluster makes its own root keys."""

    form = Form.ROLES

    def __init__(self, nodes=6, disks=1, gateways=2, voters=1, args=(), program=None, **options):
        super().__init__("c", args, **options)
        self.shape = ["--nodes", nodes, "--disks", disks, "--gateways", gateways, "--voters", voters]
        self.program, self.port_range = str(program or binary()), cluster_environment()
        self.state_path, self.shown, self.given_options = Path(self.base, self.name, "cluster.json"), None, []

    @property
    def gateway_addresses(self):
        return [url.removeprefix("http://") for url in self.shown["gateways"]]

    @property
    def gateway_admins(self):
        return [process["admin"] for process in self.of_role("gateway")]

    @property
    def admin(self):
        return self.shown["admin"]

    @admin.setter
    def admin(self, addresses):
        """Sends the following commands to other voters."""
        self.shown["admin"] = addresses

    @property
    def disks(self):
        return [folder for process in self.processes() for folder in process["dirs"]]

    def metric_pages(self):
        return super().metric_pages() + [(voter["admin"], "/metrics") for voter in self.of_role("metadata")]

    def tool(self, *words, must=True):
        """Runs deploy/local-cluster, as in tool("kill", "node1")."""
        env = {**os.environ, **self.extra_env, **self.port_range, "CAIRN_BINARY": self.program}
        done = subprocess.run([ROOT / "deploy" / "local-cluster", *map(str, words), "--dir", self.state_path.parent], env=env,
                              capture_output=True, text=True, timeout=TOOL_SECONDS, check=False)
        if must and done.returncode != 0:
            raise ServerFailed(f"local-cluster {words}: {done.stderr.strip()}")
        return done.stdout

    def state(self):
        return json.loads(self.state_path.read_text())

    def state_write(self, state):
        self.state_path.write_text(json.dumps(state))

    def processes(self):
        return self.state()["processes"] if self.state_path.exists() else []

    def process(self, name):
        return [process for process in self.processes() if process["name"] == name][0]

    def of_role(self, role):
        return [process for process in self.processes() if process["role"] == role]

    def log_of(self, name):
        return Path(self.process(name)["log"]).read_text(errors="replace")

    def give_options(self, groups):
        """Each option goes to the roles whose help lists it."""
        state = self.state()
        helps = {role: self.world.cairn(role, "--help").stdout for role in {process["role"] for process in state["processes"]}}
        takers = {group[0]: [role for role, text in helps.items() if re.search(rf"^  {group[0]}\s", text, re.M)] for group in groups}
        if unknown := [option for option, roles in takers.items() if not roles]:
            raise ServerFailed(f"no role has the option {unknown[0]}; the case must name its form")
        for process in state["processes"]:
            process["options"] = [word for group in groups if process["role"] in takers[group[0]] for word in group]
        self.state_write(state)
        self.given_options = groups

    def launch(self):
        groups = option_groups(self.args)
        up = ["up", "--json", *self.shape, *(word for group in groups if group[0] in TOOL_OPTIONS for word in group)]
        self.shown = json.loads(self.tool(*up))
        if (others := [group for group in groups if group[0] not in TOOL_OPTIONS]) != self.given_options:
            self.stop()  # The tool can add options only to processes that it has already made.
            self.give_options(others)
            self.shown = json.loads(self.tool(*up))
        self.keys = self.shown["access_key"], self.shown["secret_key"]
        gateway, voter = self.of_role("gateway")[0], self.of_role("metadata")[0]
        self.gateway_port, self.website_port, self.admin_port = map(port_of, (gateway["listen"], gateway["website"], voter["admin"]))

    def stop(self):
        self.tool("down")
        return 0

    def kill(self):
        for process in reversed(self.processes()):
            self.tool("kill", process["name"], must=False)

    def discard(self):
        """One call of the tool is quicker than one for each process."""
        try:
            self.tool("down")
        except ServerFailed:
            self.kill()

    def missing(self):
        return [process["name"] for process in json.loads(self.tool("status", "--json"))["processes"] if process["pid"] == 0]

    def gateway_pids(self):
        return [process["pid"] for process in self.of_role("gateway")]

    def log_paths(self):
        return [process["log"] for process in self.processes()]
