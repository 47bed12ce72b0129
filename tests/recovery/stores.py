"""Real processes for recovery tests, and the operator's procedures as the manual gives them.

Unlike in deploy/local-cluster, every process here can change its address, its clock and its file system.
"""
import os
import re
import secrets
import shutil
import subprocess
import time
from datetime import datetime
from pathlib import Path

from tests.harness.counter import true
from tests.harness.paths import binary
from tests.harness.ports import free_port
from tests.harness.server_world import World, run_cases as run_named_cases
from tests.harness.store_client import StoreClient, http, port_of, read_metric
from tests.harness.waiting import PATIENCE_SECONDS, until

TESTS = Path(__file__).resolve().parents[1]
ACCESS, SECRET = "TEST" + secrets.token_hex(8).upper(), secrets.token_hex(20)
DAY_S = 86400
MIB = 1 << 20


def new_address():
    return f"127.0.0.1:{free_port()}"


def ok(response):
    true(response.status < 300, f"the answer is {response!r}")
    return response


def says(done, text):
    true(text in done.stdout + done.stderr, f"'{text}' is not in: {done.stdout}{done.stderr}")


def take_space(folder, leave_percent):
    """Another program fills the file system. Returns its file."""
    usage = shutil.disk_usage(folder)
    path = Path(folder, "ballast")
    with path.open("wb") as file:
        os.posix_fallocate(file.fileno(), 0, max(1, usage.free - int(usage.total * leave_percent / 100)))
    return path


class RecoveryWorld(World):
    """All its stores have the same root keys. A change of `env` or `root_keys` acts on every later process and command."""

    def __init__(self):
        super().__init__()
        self.env = super().environment({"HOME": self.base, "CAIRN_ACCESS_KEY": ACCESS, "CAIRN_SECRET_KEY": SECRET,
                                        "AWS_ACCESS_KEY_ID": ACCESS, "AWS_SECRET_ACCESS_KEY": SECRET})
        self.root_keys = {"CAIRN_ROOT_ACCESS_KEY": ACCESS, "CAIRN_ROOT_SECRET_KEY": SECRET}
        self._vault = None

    def environment(self, env=None):
        return {**self.env, **(env or {})}

    def run(self, *words, status=0, env=None, program=None):
        """status=None accepts every exit status."""
        words = [str(word) for word in words]
        done = self.cairn(*words, env=env, timeout=None, program=program)
        true(status in (None, done.returncode), f"cairn {' '.join(words)}: status {done.returncode}: {done.stdout}{done.stderr}")
        return done

    @property
    def vault(self):
        """Another S3 service, for backups and replicas."""
        if self._vault is None:
            self._vault = Single(self, "vault", 1).up()
            ok(self._vault.s3().request("PUT", "/backups"))
        return self._vault


class Process:
    admin = None  # Each has its own. This hides the property that Single would inherit from StoreClient.

    def __init__(self, world, home, role, disks=0):
        self.world, self.home, self.role, self.name = world, home, role, home.name
        self.data = home / "system" / "data"
        self.data.parent.mkdir(parents=True)
        self.disks = [home / f"d{number + 1}" for number in range(disks)]
        self.listen, self.admin = new_address(), new_address()
        self.program, self.child = binary(), None
        self.options = ["--trusted-proxies", "127.0.0.1"] if role in ("server", "gateway") else []
        world.cleanup.callback(self.kill)

    def words(self):
        words = [self.role, "--s3-listen" if self.role in ("server", "gateway") else "--listen", self.listen]
        if self.role != "storage-node":
            words += ["--admin-listen", self.admin]
        if self.role != "server":
            words += ["--data", self.data, "--name", self.name]
        return words

    def start(self, *options, env=None):
        keys = self.world.root_keys if self.role == "server" else {}
        with (self.home / "process.log").open("ab") as log:
            self.log_start = log.tell()
            self.child = subprocess.Popen([self.program, *self.words(), *self.options, *options, *self.disks], stdin=subprocess.DEVNULL,
                                          stdout=log, stderr=log, env={**self.world.env, **keys, **(env or {})})
        return self

    def is_running(self):
        return self.child is not None and self.child.poll() is None

    def kill(self):
        if self.is_running():
            self.child.kill()
            self.child.wait()
        return self

    def log(self):
        return (self.home / "process.log").read_text(errors="replace")

    def page(self, path):
        """Status and text; status 0 if the admin port is closed."""
        true(self.is_running(), f"{self.name} has ended: {self.log()[-600:]}")
        try:
            return http(f"http://{self.admin}{path}", timeout=30)
        except OSError:
            return 0, ""

    def is_ready(self):
        if self.role != "storage-node":
            return self.page("/readyz")[0] == 200
        true(self.is_running(), f"{self.name} has ended: {self.log()[-600:]}")
        return "' runs on " in self.log()[self.log_start:]

    def ready(self):
        until(f"{self.name} is ready", self.is_ready)
        return self


class Procedures(StoreClient):
    """What an operator does alike with a single server and a cluster."""

    access, secret, timeout = ACCESS, SECRET, None
    key_variables = {}  # They come from the world, where a case can change them.

    @property
    def host(self):
        return self.endpoint().rpartition(":")[0]

    @property
    def port(self):
        return port_of(self.endpoint())

    def insist(self, *words):
        """The runbooks' `until cairn ...; do sleep; done`."""
        attempts = []
        until(lambda: f"cairn {' '.join(words)}: {attempts[-1].stdout}{attempts[-1].stderr}",
              lambda: attempts.append(self.run(*words, status=None)) or attempts[-1].returncode == 0)

    def advice(self, kind):
        return {row["id"]: row for row in self.ask("status")[kind]}

    def await_collector(self):
        """The queue need not become empty, because it keeps emptied packs for backups. It has settled when only a new item leaves it."""
        s3 = self.s3()
        true(s3.request("PUT", "/probe").status in (200, 409), "the bucket for the marker exists")

        def has_settled():
            ok(s3.put("probe", "garbage", bytes(300000)))
            count = self.ask("status")["gc_items"]
            ok(s3.delete("probe", "garbage"))
            until("a new item is freed", lambda: self.ask("status")["gc_items"] <= count)
            return self.ask("status")["gc_items"] == count
        until("the collector has settled", has_settled)

    def add_remote(self, name, other, *options):
        secret = self.world.folder / "secret"
        secret.write_text(SECRET)
        self.run("remote", "add", name, f"http://{other.endpoint()}", f"access-key={ACCESS}", f"secret-key=@{secret}", *options)

    def change_class(self, source, to, **expected):
        self.run("batch", "change-class", f"s3://{source}", "--class", to, "--all-versions", "--wait", **expected)

    def pair_with(self, standby, *options):
        for site, other in ((self, standby), (standby, self)):
            site.add_remote(other.home.name, other, "--accounts", "root")
        self.run("site", "add", standby.home.name, *options)
        self.await_standby()

    def change_role(self, command, *options, **expected):
        return self.run("site", command, "--reverse-remote", self.home.name, "--yes", *options, **expected)

    def await_standby(self):
        now_ms = time.time() * 1000
        until(lambda: f"the standby has caught up: {self.ask('site', 'status')}",
              lambda: (self.ask("site", "status")["cursor_ms"] or 0) > now_ms)


class Single(Process, Procedures):
    def __init__(self, world, name, disks, *options):
        super().__init__(world, world.folder / name, "server", disks)
        self.options += options

    def up(self, *options, env=None):
        return self.kill().start(*options, env=env).ready()

    def endpoint(self):
        return self.listen

    def lose(self, disk):
        """Returns where its contents are now."""
        moved = disk.rename(disk.with_suffix(".lost"))
        until("the disk is offline", lambda: any(row["path"] == str(disk) for row in self.ask("status")["disks_away"]))
        return moved


class Cluster(Procedures):
    def __init__(self, world, name="c", voters=1, nodes=3, disks=1, voter_megabytes=0, program=None, code="2+1"):
        self.world, self.home, self.voter_megabytes = world, world.folder / name, voter_megabytes
        self.program = program or binary()
        self.recovery_file = self.home / "recovery.txt"
        self.made = 0
        first = self.machine("metadata")
        self.voters = [first]
        world.run("cluster", "init", "--data", first.data, "--listen", first.listen, "--name", first.name, "--erasure", code,
                  env=world.root_keys, program=self.program)
        first.start().ready()
        self.nodes = [self.join("storage-node", disks) for _ in range(nodes)]
        self.gateways = [self.join("gateway")]
        for _ in range(voters - 1):
            self.add_voter()
        if nodes > 0:
            until("all disks have joined", lambda: len(self.ask("disk", "list")["disks"]) == nodes * disks)
            self.settle()

    def machine(self, role, disks=0):
        self.made += 1
        process = Process(self.world, self.home / f"{role[0]}{self.made}", role, disks)
        process.program = self.program
        if role == "metadata" and self.voter_megabytes:
            self.world.mount(process.data.parent, self.voter_megabytes)
        return process

    def members(self):
        return self.voters + self.nodes + self.gateways

    @property
    def admin(self):
        return ",".join(voter.admin for voter in self.voters if voter.is_running())

    def endpoint(self):
        return self.gateways[0].listen

    def join_option(self):
        return ["--join", ",".join(voter.listen for voter in self.voters)]

    def join(self, role, disks=0):
        return self.machine(role, disks).start(*self.join_option(), "--token", self.ask("token", "create", "--role", role)["token"])

    def leader(self):
        return until("a voter leads", lambda: next((voter for voter in self.voters if voter.is_running() and
                                                    "\ncairn_metadata_leader 1" in voter.page("/metrics")[1]), None))

    def await_writes(self):
        self.gateways[0].ready()
        s3 = self.s3()
        until("writes are accepted", lambda: s3.request("PUT", "/probe").status in (200, 409) and
              s3.put("probe", "probe", bytes(300000)).status == 200)

    def settle(self):
        for member in self.members():
            member.ready()
        self.await_writes()
        self.run("status", "--wait", f"{PATIENCE_SECONDS}s")

    def add_voter(self):
        voter = self.join("metadata").ready()
        self.voters.append(voter)
        self.insist("metadata", "promote", voter.name)
        return voter

    def join_nodes(self, count):
        self.nodes += [self.join("storage-node", 1) for _ in range(count)]
        self.await_disks()

    def add_nodes(self, count):
        self.join_nodes(count)
        self.await_moves()

    def await_moves(self):
        until("all shards have moved", lambda: self.ask("rebalance", "plan")["extents_to_move"] == 0)

    def await_disks(self):
        wanted = ["online" for node in self.nodes for _ in node.disks]
        until(lambda: f"all disks are online: {self.run('disk', 'list').stdout}",
              lambda: [disk["state"] for disk in self.ask("disk", "list")["disks"]] == wanted)

    def remove_voter(self, voter):
        self.insist("metadata", "remove", voter.name)
        self.voters.remove(voter.kill())
        shutil.rmtree(voter.data)

    def move(self):
        for member in self.members():
            member.kill().listen = new_address()
        for member in self.members():
            member.start(*self.join_option())
        self.settle()
        revision = read_metric(self.leader().admin, "cairn_map_revision")  # a gateway learns of it with its next heartbeat
        until("the gateways know the new addresses",
              lambda: all(read_metric(gateway.admin, "cairn_map_revision") >= revision for gateway in self.gateways))

    def backup_place(self):
        return [f"s3://backups/{self.home.name}", "--endpoint", f"http://{self.world.vault.endpoint()}"]

    def back_up(self):
        self.run("metadata", "backup", "--to", *self.backup_place())

    def lose_voters(self):
        for voter in self.voters:
            shutil.rmtree(voter.kill().data)
        self.voters = []

    def rebuild(self, voter, *options, **expected):
        return self.world.run("metadata", "rebuild", "--from", *self.backup_place(), "--data", voter.data, *options,
                              "--i-accept-data-loss", **expected)

    def restart_around(self, voter):
        self.voters = [voter.start().ready()]
        for member in self.nodes + self.gateways:
            member.kill().start(*self.join_option())
        until("all storage nodes are heard", lambda: self.ask("status")["nodes_running"] == len(self.nodes))

    def salvage(self):
        """Returns its report."""
        unknown = [process["address"] for process in self.ask("status")["processes_unknown"]]
        for node in self.nodes:
            if node.listen in unknown:
                (node.kill().data / "identity").unlink()
                node.start(*self.join_option(), "--token", self.ask("token", "create", "--role", node.role)["token"])
        for member in self.members():
            member.ready()
        self.await_disks()
        return self.ask("metadata", "salvage")

    def finish(self, *options):
        """Its own fsck may find shards that are still being repaired."""
        self.await_disks()
        printed = self.run("recovery", "finish", "--yes", *options, status=None)
        true("The restore is finished" in printed.stdout, printed.stdout + printed.stderr)
        return printed.stdout

    def start_restored(self, voter):
        self.restart_around(voter)
        return self.salvage()

    def restore(self):
        """On a new machine. Returns what the rebuild printed, and the report of the salvage."""
        self.lose_voters()
        voter = self.machine("metadata")
        printed = self.rebuild(voter, "--recovery-file", self.recovery_file, "--listen", voter.listen, "--name", voter.name).stdout
        return printed, self.start_restored(voter)

    def await_backup(self):
        index = self.ask("status")["metadata_index"]
        until(lambda: f"the backup on the disks has log entry {index}: {self.ask('status')['metadata_backup']}",
              lambda: self.ask("status")["metadata_backup"]["index"] >= index)

    def recovery(self, command, *options, **expected):
        return self.world.run("recovery", command, "--nodes", ",".join(node.listen for node in self.nodes),
                              "--recovery-file", self.recovery_file, *options, **expected)

    def restore_onto(self, voter, *options, **expected):
        return self.recovery("restore", "--data", voter.data, "--listen", voter.listen, "--name", voter.name, *options, **expected)

    def restore_from_disks(self, *options):
        """Returns what the command printed. The storage nodes keep running."""
        voter = self.machine("metadata")
        printed = self.restore_onto(voter, *options).stdout
        self.voters = [voter.start().ready()]
        for gateway in self.gateways:
            gateway.kill().start(*self.join_option()).ready()
        return printed


def restored_moment(printed):
    return datetime.fromisoformat(re.search(r"every change up to (\S+)Z", printed)[1] + "+00:00").timestamp()


def run_cases(suite, cases):
    run_named_cases(suite, {case.__name__: case for case in cases}, RecoveryWorld)
