#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The drill for disasters of `cairn server --cluster`. Each draws what survives, full disks, a standby site, a first attempt from a
worse copy, and the order of the commands afterwards. Nothing may be lost in the end, and no key may return without a report."""
import contextlib
import re
import shutil

from tests.harness.counter import equal, true
from tests.harness.waiting import until
from tests.recovery.drill import MachineDrill, main
from tests.recovery.machine_cluster import MachineCluster
from tests.recovery.stores import ok, take_space

DISK_MEGABYTES = 512
FULL_PERCENT = 4.8  # that is free


class RestoreDrill(MachineDrill):
    actions, script = ["disaster"], "restore_drill.py"
    has_chosen_history = False  # in the last disaster

    def new_site(self):
        self.sites += 1
        cluster = MachineCluster(self.world, f"site{self.sites}", self.voter_megabytes, DISK_MEGABYTES if self.voter_megabytes else 0)
        cluster.run("recovery", "export", cluster.recovery_file)
        return cluster

    def draw(self, what, choices):
        choice = self.random.choice(choices)
        print(f"{'':13}{what}: {choice}", flush=True)
        return choice

    def fill_data_disks(self):
        ballast = []

        def top_up():  # the collector frees space meanwhile
            for machine in self.cluster.nodes:
                usage = shutil.disk_usage(machine.home)
                if usage.free > usage.total * FULL_PERCENT / 100:
                    ballast.append(take_space(machine.home, FULL_PERCENT - 0.05).rename(machine.home / f"ballast{len(ballast)}"))
            return all(disk["state"] == "full" for disk in self.cluster.ask("disk", "list")["disks"])
        until("the disks are full", top_up)
        for _ in range(10):
            self.model.delete(self.cluster.s3())
        return ballast

    def run_some_commands(self):
        """All of them are safe while a better copy may still be wanted."""
        cluster = self.cluster
        commands = {"salvage": cluster.salvage, "finish": cluster.finish,
                    "check": lambda: cluster.insist("recovery", "check", str(cluster.recovery_file), "--backups", "--scratch",
                                                    str(self.world.folder)),
                    "rehearse": lambda: until("a rehearsal succeeds", lambda: cluster.recovery(
                        "rehearse", "--scratch", self.world.folder, status=None).returncode == 0),
                    "lifecycle": lambda: cluster.run("lifecycle", "start", "plain", status=None),
                    "claim": lambda: cluster.run("class", "claim", status=None)}
        for name in self.draw("commands", [self.random.sample(list(commands), self.random.randrange(4))]):
            commands[name]()

    def take_worse_copy(self, command, survivor, revoked_keys):
        """Returns the options that choose the better copy."""
        cluster = self.cluster
        if command == "recover":
            printed = self.world.run("metadata", "recover", "--data", survivor.data, "--i-accept-data-loss").stdout
            cluster.start_all()
        elif command == "rebuild":
            printed = cluster.restore()[0]
        else:
            printed = cluster.restore_from_disks("--from", *cluster.backup_place(), "--partial")
        true("Warning:" in printed, f"it warns of other copies: {printed}")
        cluster.await_disks()
        cluster.await_writes()
        ok(cluster.s3(*revoked_keys).get("probe", "probe"))
        true("Missing time: up to" in printed or "access_review" in cluster.advice("notices"), f"the key's return is reported: {printed}")
        self.run_some_commands()
        cluster.await_backup()
        better = until("the status names the newer backup", lambda: cluster.ask("status")["restore"]["newer_backup"])
        cluster.lose_voters()
        return ["--backup", better["name"]]

    def take_newest_copy(self):
        """`--discard` acts a few seconds later. Until then, the history that was not chosen is on the disks, and the restore asks."""
        cluster = self.cluster
        cluster.start_without_leader(cluster.nodes)
        done = cluster.recovery("restore", status=None if self.has_chosen_history else 0)
        if done.returncode == 0:
            return done.stdout
        newest = re.search(r"different histories.*'--backup (\S+)' or", done.stderr)
        true(newest, done.stderr)
        return cluster.restore_from_disks("--backup", newest[1])

    def resume_mirror(self, standby):
        def advice():
            return self.cluster.ask("site", "status")["held_by"] or ""
        until(lambda: f"the mirror runs, or names a direction: {advice()}", lambda: not advice() or "rejoin" in advice())
        if advice():
            true(re.search("rejoin' there$", advice()), f"nothing was lost here, so the standby gives way: {advice()}")
            standby.change_role("rejoin", "--remote", self.cluster.home.name)
        self.cluster.await_standby()
        self.model.store = standby
        self.model.check()
        self.model.store = self.cluster
        self.cluster.run("site", "remove")
        for member in standby.members():
            member.kill()

    def disaster(self):
        cluster, user = self.cluster, self.model.name("user")
        survival = self.draw("surviving voter", ["none", "current", "lagging"])
        mistake = self.draw("first attempt", [None, None, "--from", "rebuild", *(["recover"] * 2 if survival == "lagging" else [])])
        is_full = self.voter_megabytes and self.draw("full disks", [False, not mistake])
        standby = self.new_standby() if self.draw("standby site", [False, not mistake]) else None
        key = cluster.ask("user", "create", user, "--account", "root", "--policy", "readonly")
        keys = key["access_key"], key["secret_key"]
        self.back_up()
        survivor = self.random.choice(cluster.voters)
        put_back = cluster.save_voter(survivor) if survival == "lagging" else contextlib.nullcontext
        cluster.settle()
        self.model.work(25)
        ballast = self.fill_data_disks() if is_full else []
        cluster.run("user", "disable", user)
        if survival == "current" and not mistake:
            survivor = cluster.leader()
        else:
            cluster.await_backup()
        cluster.lose_voters(but=survivor if survival == "current" else None)
        put_back()
        printed = cluster.restore_from_disks(*self.take_worse_copy(mistake, survivor, keys)) if mistake else self.take_newest_copy()
        self.has_chosen_history = "(as you asked)" in printed
        for path in ballast:
            path.unlink()
        cluster.await_disks()
        cluster.await_writes()
        equal(cluster.s3(*keys).get("probe", "probe").status, 403, f"the status for the revoked key, after {printed}")
        self.run_some_commands()
        cluster.finish("--discard", "--access-reviewed")
        if standby:
            self.resume_mirror(standby)


if __name__ == "__main__":
    main(RestoreDrill)
