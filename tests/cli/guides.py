#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Types the commands that the guides show as "$ command", and compares their output with the page's.

    tests/cli/guides.py [CASE...]

The quick start is typed in tests/server/start_rules.py. Machines, paths and addresses are the test's, and get the page's names in the
output. A case fails if its guide shows output that it has not compared.
"""
import os
import re
import shlex
import shutil

from tests.harness.cluster_store import Machines
from tests.harness.manual import ROOT, assert_shown, transcript, wording
from tests.harness.server import Server
from tests.harness.server_world import equal, run_cases, true
from tests.harness.store_client import http
from tests.harness.tls_server import TlsServer
from tests.harness.waiting import until

BODY = bytes(range(256)) * 4096
WITHOUT_CASE = {"clients"}  # Its output is that of other programs.


def alike(text):
    """Without the leader's place, which is chance, and the note about the test's one file system."""
    return re.sub(r"online +(leader|voter|-) ", "online voter ", text).replace(" (disks share a file system)", "")


class Guide:
    def __init__(self, name, store):
        self.steps, self.store = transcript(f"docs/guides/{name}.md"), store
        machines = getattr(store, "names", [])
        self.names = {f"node{number}": machine for number, machine in enumerate(machines, 1)}
        self.paths = [(disk, f"/mnt/d{number}") for disks in [store.folders[name] for name in machines] or [store.disks]
                      for number, disk in enumerate(disks, 1)]

    def take(self, beginning):
        step = next(step for step in self.steps if step[0].startswith(beginning))
        self.steps.remove(step)
        return step

    def as_on_page(self, output):
        pairs = [*self.paths, *((real, shown) for shown, real in self.names.items())]
        for real, shown in sorted(pairs, key=lambda pair: -len(pair[0])):
            output = output.replace(real, shown)
        return alike(output)

    def compare(self, beginning, output):
        """For a command that the test has run in its own way."""
        assert_shown(alike(self.take(beginning)[1]), self.as_on_page(output))

    def type(self, beginning, *more, **replaced):
        """Types the next command that begins so. `replaced` has pairs of a word of the page and the test's."""
        command, shown = self.take(beginning)
        real = {**self.names, **dict(replaced.values())}
        done = self.store.world.cairn(*(real.get(word, word) for word in shlex.split(command)[1:]), *more,
                                      env={**self.store.key_variables, "CAIRN_ADMIN": self.store.admin})
        equal(done.returncode, 0, f"{command}: {done.stdout}{done.stderr}")
        output = done.stdout + done.stderr
        for word, own in replaced.values():
            output = output.replace(own, word)
        assert_shown(alike(shown), self.as_on_page(output))

    def finish(self):
        equal([command for command, shown in self.steps if set(wording(shown)) - {"", "..."}], [], "commands whose output is not compared")


def fill(store):
    equal(store.s3().make_bucket("photos").status, 200, "a bucket")
    for number in range(4):
        equal(store.s3().put("photos", f"key{number}", BODY).status, 200, "an object")
    store.run("status", "--wait", "2m", "--spread")


def await_problem(store, problem):
    store.wait_status(problem, lambda status: status["disks_away"] and problem in [row["id"] for row in status["problems"]])


def readiness(admin):
    try:
        return http(f"http://{admin}/readyz")[1]
    except OSError:
        return ""


def banner_of(cluster):
    return cluster.running[cluster.names[0]].out.replace("127.0.0.1", "node1")


def install(_world):
    with TlsServer() as server:
        guide = Guide("install", server)
        guide.compare("cairn server", server.log)
        for command in ("cairn status", "docker exec"):
            guide.compare(command, server.output("status"))
        guide.finish()


def cluster(world):
    with Machines(world=world) as store:
        guide = Guide("cluster", store)
        assert_shown(re.search(r"^    Cairn VERSION.*?\n\n(?!    )", (ROOT / "docs/guides/cluster.md").read_text(), re.M | re.S)[0]
                     .replace("VERSION", "..."), guide.as_on_page(banner_of(store)))
        guide.type("cairn status")
        guide.type("cairn recovery export")
        guide.compare("cairn server", banner_of(store))
        guide.finish()


def status(world):
    with Machines(world=world) as store:
        guide = Guide("status", store)
        fill(store)
        for command in ("cairn status", "cairn space", "cairn usage", "cairn fsck", "cairn scrub start"):
            if command == "cairn usage":
                until("the usage is known", lambda: "photos" in store.output("usage"))
            guide.type(command)
        until("the scrub has ended", lambda: all(disk["age_seconds"] is not None for disk in store.ask("scrub", "status")["disks"]))
        guide.type("cairn scrub status")
        store.running[store.names[2]].kill()
        await_problem(store, "machine_offline")
        guide.type("cairn status")
        guide.type("cairn repair status")
        guide.finish()


def hardware(world):
    with Machines(4, 3, ["--erasure", "2+1"], world=world) as store:
        guide, second = Guide("hardware", store), store.names[1]
        fill(store)
        shutil.rmtree(store.folders[second][2])
        store.wait_status("the disk is offline", lambda status: status["disks_away"])  # It may hold no shard, and so be no problem.
        guide.type("cairn disk list")
        os.mkdir(store.folders[second][2])
        for command in ("cairn status --wait 12h", "cairn node maintenance", "cairn node in", "cairn status --wait 30m",
                        "cairn machine list"):
            guide.type(command)
        until("the plan is made", lambda: not store.ask("rebalance", "status")["planning"])
        for command in ("cairn rebalance status", "cairn class set", "cairn bucket upgrade --dry-run", "cairn bucket upgrade --wait",
                        "cairn machine remove"):
            guide.type(command)
        store.running[second].kill()
        await_problem(store, "machine_offline")
        guide.type("cairn machine replace", "--force")
        guide.finish()


def backup(world):
    with Machines(world=world) as store, Server(3, name="vault", world=world) as vault:
        guide = Guide("backup", store)
        fill(store)
        equal(vault.s3().make_bucket("backups").status, 200, "a bucket")
        (world.folder / "vault.secret").write_text(vault.secret)
        guide.type("cairn recovery export")
        guide.type("cairn remote add", url=("https://vault.example:9000", vault.url), key=("access-key=KEY", f"access-key={vault.access}"))
        guide.type("cairn recovery backup")
        store.wait_status("both backups are current",
                          lambda status: status["remote_backup"]["moment_ms"] and status["metadata_backup"]["state"] == "current")
        guide.type("cairn status")
        guide.type("cairn recovery check")
        guide.finish()


def restore(world):
    with Machines(world=world) as store:
        guide = Guide("restore", store)
        fill(store)
        store.run("recovery", "export", "cairn-recovery.txt")
        store.wait_status("the backup is current", lambda status: status["metadata_backup"]["state"] == "current"
                          and status["metadata_backup"]["age_seconds"] == 0)
        store.stop()
        for disk in store.disks:
            shutil.rmtree(os.path.join(disk, "voter"), ignore_errors=True)
        for name in store.names:
            store.start_machine(name)
        until("all machines wait", lambda: all("leader" in readiness(admin) for admin in store.gateway_admins))
        guide.type("cairn recovery restore", machine=("node1", f"{store.addresses[0]}:{store.gateway_port}"))
        until("all disks are back", lambda: (done := store.cli("status"))[0] == 0 and not done[1]["disks_away"]
              and all(disk["state"] == "online" for disk in done[1]["disks"]))
        guide.type("cairn recovery finish", "--yes")
        guide.type("cairn recovery finish --discard", "--yes")
        guide.type("cairn fsck")
        store.stop()
        folder = os.path.join(world.base, "export")
        done = world.cairn("export", *store.disks, "--to", folder)
        guide.compare("cairn export", (done.stderr + done.stdout).replace(folder, "/mnt/usb/export"))
        guide.finish()


def secure(world):
    with Machines(world=world, keys=("admin", "a-secret-that-is-long-enough")) as store:
        guide = Guide("secure", store)
        store.wait_status("the key is in shares", lambda status: status["master_key"]["kept"] == "shares")
        guide.type("cairn master-key status")
        guide.type("cairn master-key create", file=("/etc/cairn/master.key", os.path.join(world.base, "master.key")))
    with Server(4, world=world, keys=store.keys) as server:
        guide.type("cairn credentials", **{shown: (shown, disk) for disk, shown in Guide("secure", server).paths})
    guide.finish()


def upgrade(world):
    with Machines(world=world) as store:
        guide = Guide("upgrade", store)
        guide.type("cairn machine ok-to-stop")
        guide.type("cairn status")
        guide.finish()


def monitor(world):
    with Server(world=world) as server:
        guide = Guide("monitor", server)
        guide.type("cairn support bundle")
        guide.finish()


def every_guide_with_a_transcript_has_a_case(_world):
    for page in (ROOT / "docs/guides").glob("*.md"):
        true(not transcript(str(page)) or page.stem in {*CASES, *WITHOUT_CASE}, f"no case types {page.name}")


CASES = {case.__name__: case for case in (install, cluster, status, hardware, backup, restore, secure, upgrade, monitor,
                                          every_guide_with_a_transcript_has_a_case)}

if __name__ == "__main__":
    run_cases("guides", CASES)
