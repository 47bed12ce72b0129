#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Mixes features with disasters. Clients work on a real cluster, and between them an operator does something drawn at random.
After each action, everything that was acknowledged must still be there, except for losses that the documentation states.

A seed fixes the actions and the requests, but not the timing of the processes.
"""
import argparse
import contextlib
import itertools
import random
import shutil
import time

from tests.compression.compressible import CompressibleModel
from tests.harness.counter import Counter, NeedsPrivilege, equal, true
from tests.harness.preload import shifted_clock
from tests.harness.waiting import until
from tests.recovery.machine_cluster import MachineCluster
from tests.recovery.model import LARGE_SIZES, Model, configure, delete_prefix
from tests.recovery.stores import DAY_S, Cluster, RecoveryWorld, ok, restored_moment, take_space

VOTER_MEGABYTES = 160
NODES_MAX = 6
PACKED_OBJECTS = 150
REPLICATION = ("<ReplicationConfiguration><Role>arn:aws:iam::000000000000:role/vault</Role><Rule><ID>all</ID><Priority>1</Priority>"
               "<Status>Enabled</Status><Filter><Prefix></Prefix></Filter>"
               "<DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication>"
               "<Destination><Bucket>arn:aws:s3:::locked</Bucket></Destination></Rule></ReplicationConfiguration>")
ACTIONS = ["replace_disk", "replace_voter", "replace_voter_unseen", "fill_disks", "move_addresses", "shift_clock", "rotate_keys",
           "add_node", "rotate_master_key", "rotate_ca", "clone", "back_up", "restore", "restore_from_voter_files", "fail_over",
           "tier_out", "tier_back", "restore_from_disks", "switch_sites", "rejoin", "thin_packs"]
WITHOUT_CLIENTS = ["restore", "restore_from_voter_files", "fail_over", "restore_from_disks", "switch_sites", "rejoin", "rewrite",
                   "disaster"]
VOTER_FILES = ["identity", "node.key", "node.pem", "ca.pem", "ca.key", "credentials"]


class Drill:
    actions, model_class, script = ACTIONS, Model, "drill.py"

    def __init__(self, world, seed):
        self.world, self.random, self.sites = world, random.Random(seed), 0
        try:
            world.mount(world.folder / "trial", 1)
            self.voter_megabytes = VOTER_MEGABYTES
        except NeedsPrivilege as reason:
            print(f"NOTE the drill fills no disk: {reason}")
            self.voter_megabytes = 0
        self.cluster = self.new_site()
        self.model = self.model_class(self.cluster, self.random)
        ok(world.vault.s3().request("PUT", "/locked", headers={"x-amz-bucket-object-lock-enabled": "true"}))
        ok(world.vault.s3().request("PUT", "/tier"))
        self.open_site()

    def new_site(self):
        """What a restore needs is saved once, at the beginning: both the recovery file and the voter's files of older runbooks."""
        self.sites += 1
        cluster = Cluster(self.world, f"site{self.sites}", voters=3, nodes=4, voter_megabytes=self.voter_megabytes)
        cluster.run("recovery", "export", cluster.recovery_file)
        cluster.first_voter = cluster.voters[0]
        (cluster.home / "saved").mkdir(mode=0o700)
        for name in VOTER_FILES:
            shutil.copy2(cluster.first_voter.data / name, cluster.home / "saved")
        return cluster

    def open_site(self):
        self.cluster.add_remote("vault", self.world.vault)
        ok(configure(self.cluster.s3(), "/locked", "replication", REPLICATION))
        # Without a delay, only the backups keep the bundles that a restore needs.
        self.cluster.run("class", "set", "COLD", "--remote", "vault", "--bucket", "tier", "--keep-deleted", "0")
        self.back_up()

    def replace_disk(self):
        node = self.random.choice(self.cluster.nodes)
        disk = node.disks[0]
        shutil.rmtree(disk.rename(disk.with_suffix(".lost")))
        disk.mkdir()
        until("the status is not ok", lambda: self.cluster.ask("status")["state"] != "ok")
        self.cluster.insist("disk", "replace", "--for", f"{node.name}:{disk}")

    def add_node(self):
        if len(self.cluster.nodes) < NODES_MAX:
            self.cluster.add_nodes(1)

    def replace_voter(self):
        lost = self.cluster.voters[0].kill()
        self.cluster.leader()
        self.cluster.remove_voter(lost)
        self.cluster.add_voter()

    def replace_voter_unseen(self):
        """The majority that is left consists of a new voter and one that has never heard of it."""
        cluster = self.cluster
        leader = cluster.leader()
        absent, replaced = self.random.sample([voter for voter in cluster.voters if voter is not leader], 2)
        absent.kill()
        cluster.add_voter()
        cluster.remove_voter(replaced)
        leader.kill()
        absent.start()
        cluster.leader()
        self.model.check()
        leader.start()

    def fill_disks(self):
        if not self.voter_megabytes:
            return
        s3 = self.cluster.s3()
        ballast = [take_space(voter.data.parent, 5) for voter in self.cluster.voters]
        while (response := s3.put("probe", self.model.name("fill"), self.random.randbytes(900),
                                  {"x-amz-meta-pad": self.random.randbytes(900).hex()})).status == 200:
            pass
        equal(response.status, 507, f"the status of {response!r}")
        self.model.check()
        self.model.delete(s3)
        self.random.choice(self.cluster.voters).kill().start().ready()
        for path in ballast:
            path.unlink()
        self.cluster.settle()
        delete_prefix(s3, "probe", "fill")

    def move_addresses(self):
        self.cluster.move()

    def shift_clock(self):
        member = self.random.choice(self.cluster.members())
        member.kill().start(env=shifted_clock(self.world.base, self.random.choice([-3600, 3600, 70 * DAY_S, 100 * DAY_S])))
        time.sleep(self.random.uniform(1, 4))  # how long the fault lasts
        member.kill().start()

    def rotate_keys(self):
        self.cluster.run("kms", "key", "rotate", self.model.kms_keys[-1])
        self.cluster.run("kms", "cluster-key", "rotate")
        self.model.create_key()

    def rotate_master_key(self):
        self.cluster.insist("master-key", "split", str(self.cluster.recovery_file))
        self.cluster.insist("master-key", "rotate")

    def rotate_ca(self):
        self.cluster.run("ca", "rotate", "--wait", "2m")

    def clone(self):
        self.model.clone()

    def tier_out(self):
        for bucket in ("plain", "locked"):
            self.cluster.change_class(bucket, "COLD")
        self.model.tiered(("plain", "locked"))
        if self.random.random() < 0.7:
            self.cluster.await_collector()

    def tier_back(self):
        self.cluster.change_class(self.random.choice(["plain", "locked"]), "STANDARD")

    def back_up(self):
        self.cluster.back_up()
        self.model.backed_up()

    def thin_packs(self):
        """After a backup, packs are emptied. The survivor stays in the metadata, unless other objects fill a pack with it."""
        s3 = self.cluster.s3()
        versions = [self.model.put(s3, "plain", self.model.name("packed"), [8000]) for _ in range(PACKED_OBJECTS)]
        survivor = versions[len(versions) // 2]

        def extent_ids():
            return [extent["id"] for extent in self.cluster.ask("explain", "plain", survivor.key)["extents"]]
        first_ids = until("the objects are packed", extent_ids, pause_seconds=1)
        self.back_up()
        for version in versions:
            if version is not survivor:
                equal(version.request(s3, "DELETE").status, 204, f"the delete of {version}")
                version.is_deleted = True
        until("the survivor has left its extent", lambda: extent_ids() != first_ids, pause_seconds=1)
        self.cluster.await_collector()

    def resume_after_salvage(self):
        self.cluster.run("metadata", "salvage", "--discard")
        for _ in range(2):
            self.cluster.add_voter()

    def finish_restore(self, report):
        self.model.restored(report)
        self.cluster.run("lifecycle", "start", "plain")
        self.resume_after_salvage()
        self.cluster.settle()
        self.back_up()

    def restore(self):
        self.finish_restore(self.cluster.restore()[1])

    def restore_from_voter_files(self):
        self.cluster.lose_voters()
        shutil.copytree(self.cluster.home / "saved", self.cluster.first_voter.data)
        self.cluster.rebuild(self.cluster.first_voter)
        self.finish_restore(self.cluster.start_restored(self.cluster.first_voter))

    def start_background_work(self):
        """Packing, tiering, an upload, and a rebalance or a repair. Returns a function that completes the upload."""
        s3 = self.cluster.s3()
        for _ in range(PACKED_OBJECTS):
            self.model.put(s3, "plain", self.model.name("packed"), [8000])
        if len(self.cluster.nodes) < NODES_MAX and self.random.random() < 0.5:
            self.cluster.join_nodes(1)
        else:
            self.replace_disk()
        self.cluster.await_writes()
        self.cluster.run("batch", "change-class", "s3://locked", "--class", "COLD", "--all-versions", "--rate", "5")
        return self.model.begin_upload(self.cluster.s3())

    def restore_from_disks(self):
        cluster = self.cluster
        complete_upload = self.start_background_work()
        cluster.await_backup()
        self.model.backed_up()
        certain_count = len(self.model.versions)
        with self.model.writing():
            time.sleep(self.random.uniform(0, 2))  # when the disaster strikes
            until("the backup is current", lambda: cluster.ask("status")["metadata_backup"]["state"] == "current")
            lost_at = time.time()
            cluster.lose_voters()
            for gateway in cluster.gateways:
                gateway.kill()
        moment = restored_moment(cluster.restore_from_disks())
        true(all(not moment < version.acknowledged < lost_at - 10 for version in self.model.versions), "at most 10 seconds are lost")
        cluster.await_disks()
        cluster.await_writes()
        self.model.restored_until(max(moment, self.model.versions[certain_count - 1].acknowledged + 1e-6))
        complete_upload(cluster.s3())
        self.finish_restore(cluster.salvage())

    def new_standby(self):
        standby = self.new_site()
        ok(standby.s3().delete("probe", "probe"))
        ok(standby.s3().request("DELETE", "/probe"))
        self.cluster.pair_with(standby)
        return standby

    def switch_back_from(self, other):
        self.model.store = other
        self.model.check()
        self.model.work(25)
        other.await_standby()
        other.change_role("switch")
        self.model.store = self.cluster
        self.cluster.run("site", "remove")
        self.cluster.run("lifecycle", "start", "plain")
        for member in other.members():
            member.kill()
        self.back_up()  # a salvage does not restore what the other site has renamed

    def switch_sites(self):
        standby = self.new_standby()
        self.start_background_work()
        with self.model.writing(also_allowed=403):
            self.cluster.change_role("switch")
        self.switch_back_from(standby)

    def rejoin(self):
        standby, s3 = self.new_standby(), self.cluster.s3()
        standby.run("site", "promote")
        mirrored_count = len(self.model.versions)
        self.start_background_work()(s3)
        self.model.put(s3, "locked", "only here", LARGE_SIZES)
        self.model.versions, unmirrored = self.model.versions[:mirrored_count], self.model.versions[mirrored_count:]
        self.cluster.change_role("rejoin")
        standby.await_standby()
        self.model.check_kept(unmirrored)
        self.switch_back_from(standby)

    def fail_over(self):
        first, standby = self.cluster, self.new_standby()
        self.model.work(10)
        first.await_standby()
        for member in first.members():
            member.kill()
        standby.run("site", "promote")
        self.cluster = self.model.store = standby
        standby.settle()
        self.open_site()

    def perform(self, action):
        self.model.work(25)
        with contextlib.nullcontext() if action in WITHOUT_CLIENTS else self.model.writing():
            getattr(self, action)()
        self.cluster.settle()
        self.model.check()
        self.model.check_replication(self.world.vault)
        true(all(member.is_running() for member in self.cluster.members()), "every process is still running")


class MachineDrill(Drill):
    """The same on machines that each run `cairn server --cluster`."""

    actions = [*(action for action in ACTIONS if action not in ("replace_voter_unseen", "restore_from_voter_files")),
               "replace_machine", "remove_machine"]
    script = "drill.py --machines"

    def new_site(self):
        self.sites += 1
        cluster = MachineCluster(self.world, f"site{self.sites}", self.voter_megabytes)
        cluster.run("recovery", "export", cluster.recovery_file)
        return cluster

    def replace_disk(self):
        self.cluster.replace_disk(self.random.choice(self.cluster.nodes))

    def replace_voter(self):
        machine = self.random.choice(self.cluster.voters).kill()
        shutil.rmtree(machine.data)
        machine.start()

    def replace_machine(self):
        self.cluster.replace(self.random.choice(self.cluster.nodes))

    def remove_machine(self):
        if len(self.cluster.nodes) == 3:
            self.add_node()
        self.cluster.remove(self.random.choice(self.cluster.nodes[1:]))  # the first serves the clients

    def rotate_master_key(self):
        self.cluster.insist("master-key", "rotate")

    def resume_after_salvage(self):
        self.cluster.remove_again()
        self.cluster.run("metadata", "salvage", "--discard")


class CompressedDrill(Drill):
    """The same with compression on at every site, and data that shrinks."""

    actions, model_class, script = [*ACTIONS, "rewrite"], CompressibleModel, "drill.py --compressed"

    def new_site(self):
        cluster = super().new_site()
        cluster.insist("bucket", "compression-default", "on")
        return cluster

    def rewrite(self):
        self.back_up()  # a salvage does not recover what was both written and rewritten after the backup
        for kind in ("expand", "compress"):
            jobs = [self.cluster.ask("batch", kind, f"s3://{bucket}", "--all-versions", "--wait") for bucket in ("plain", "locked")]
            true(any(job["done"] > job["as_is"] for job in jobs), f"{kind} has rewritten nothing: {jobs}")


def run_seed(kind, seed, actions):
    print(f"again: tests/recovery/{kind.script} --seed {seed} {' '.join(actions)}", flush=True)
    with RecoveryWorld() as world:
        drill, start = kind(world, seed), time.monotonic()
        for action in actions:
            print(f"{time.monotonic() - start:7.1f} s  {action}", flush=True)
            drill.perform(action)


def main(kind=Drill, machine_kind=MachineDrill):
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(10**9), help="the first seed; the default is a new one")
    parser.add_argument("--steps", type=int, default=12, help="actions for each seed")
    parser.add_argument("--seconds", type=int, default=0, help="begin further seeds for so long")
    parser.add_argument("--machines", dest="kind", action="store_const", const=machine_kind, default=kind,
                        help="run `cairn server --cluster`, which has some actions of its own")
    parser.add_argument("--compressed", dest="kind", action="store_const", const=CompressedDrill,
                        help="compress all buckets and write text, which adds the action rewrite")
    parser.add_argument("actions", nargs="*", help=f"instead of random ones: {', '.join(kind.actions)}")
    options = parser.parse_args()
    if unknown := set(options.actions) - set(options.kind.actions):
        parser.error(f"there is no action {unknown.pop()}")
    counter, deadline = Counter("drill"), time.monotonic() + options.seconds
    for seed in itertools.count(options.seed):
        actions = options.actions or random.Random(seed).choices(options.kind.actions, k=options.steps)
        counter.case(f"seed {seed}", run_seed, options.kind, seed, actions)
        if time.monotonic() >= deadline:
            break
    counter.finish()


if __name__ == "__main__":
    main()
