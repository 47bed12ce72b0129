#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The drill of rewrites: jobs, lifecycle rules and upgrades are drawn at random on unequal disks that fill up.
After each action, every version has its bytes, and survives as much as before or as much as its owner has chosen since.
"""
import json
import random
import shutil

from tests.compression.compressible import log_text
from tests.harness.counter import true
from tests.harness.waiting import until
from tests.recovery.drill import main
from tests.recovery.stores import MIB, ok, take_space
from tests.space.rewrites import copy_range
from tests.space.space_world import VERSIONED
from tests.space.tolerance import Tolerance, UnequalMachines, tolerance_of, unequal_server

CLASSES = {"REDUCED_REDUNDANCY": "2+1", "GLACIER_IR": "3+3", "STANDARD_IA": None, "STANDARD": None}
BUCKETS = ("plain", "versioned")
SMALL_MEGABYTES, LARGE_MEGABYTES = 40, 160


class RewriteDrill:
    script = "rewrite_drill.py"
    actions = ["change_class", "change_class", "transition", "compress", "expand", "seal", "repack", "upgrade", "fill", "fill", "unfill",
               "restart"]

    def __init__(self, world, seed):
        self.random, self.ballast, self.count = random.Random(seed), [], 0
        self.store = self.new_store(world, self.random.sample([SMALL_MEGABYTES, LARGE_MEGABYTES] * 3, 6))
        self.bodies, self.floors = {}, {}  # by bucket, key and version
        self.bucket_parity = dict.fromkeys(BUCKETS, 1)
        self.store.run("class", "set", "STANDARD", "2+1")
        for name, scheme in CLASSES.items():
            if scheme:
                self.store.run("class", "set", name, scheme)
        for bucket in BUCKETS:
            ok(self.store.s3().make_bucket(bucket))
        ok(self.store.s3().request("PUT", "/versioned", "versioning", VERSIONED))
        self.write(14)

    @staticmethod
    def new_store(world, megabytes):
        return unequal_server(world, megabytes)

    def keep(self, bucket, key, body):
        name = bucket, key, ok(self.store.s3().stat(bucket, key)).headers.get("x-amz-version-id")
        self.bodies[name], self.floors[name] = body, tolerance_of(self.store, *name)

    def write(self, count):
        """A client may be refused, or get a narrow scheme."""
        for _ in range(count):
            self.count += 1
            bucket, key = self.random.choice(BUCKETS), f"key{self.count}"
            self.store.run("bucket", "compression", bucket, self.random.choice(["on", "off"]))
            body = (log_text(self.count, 20000) * 300)[:self.random.choice([MIB // 5, 2 * MIB, 5 * MIB])]
            answer = self.store.s3().put(bucket, key, body, {"x-amz-storage-class": self.random.choice(list(CLASSES))})
            true(answer.status in (200, 507), f"the answer is {answer!r}")
            if answer.status == 200 and bucket == "plain" and not self.ballast and self.random.random() < 0.3:
                copy_range(self.store, bucket, key, key, 0, len(body) // 8)
                body = body[:len(body) // 8]
            if answer.status == 200:
                self.keep(bucket, key, body)

    def choose(self, bucket, storage_class):
        """The owner accepts the complete scheme of this class. All of them fit three machines with one to spare."""
        scheme = CLASSES[storage_class]
        parity = int(scheme.split("+")[1]) if scheme else self.bucket_parity[bucket]
        for name, floor in self.floors.items():
            if name[0] == bucket:
                self.floors[name] = Tolerance(min(floor.disks, parity), min(floor.machines, 1))

    def batch(self, kind, bucket, *options):
        done = self.store.run("batch", kind, f"s3://{bucket}", *options, "--wait", "--json", status=None)
        if not done.stdout:
            true("the disks are full" in done.stderr, done.stderr)
            return
        job = json.loads(done.stdout)
        print(f"           {job['state']}, done {job['done']}, {job['failures']}", flush=True)
        true(set(job["failures"]) <= {"no_room", "weaker", "plain"} and (job["state"] == "done" or "15%" in job["why"]), str(job))

    def change_class(self):
        bucket, storage_class = self.random.choice(BUCKETS), self.random.choice(list(CLASSES))
        self.choose(bucket, storage_class)
        self.batch("change-class", bucket, "--class", storage_class, "--all-versions")

    def transition(self):
        bucket, storage_class = self.random.choice(BUCKETS), "GLACIER_IR"  # STANDARD_IA takes objects only after 30 days
        self.choose(bucket, storage_class)
        self.store.run("lifecycle", "add", bucket, "--id", "move", "--transition", "1d", "--storage-class", storage_class,
                       "--endpoint", self.store.url)
        passes, first = set(), max((job["id"] for job in self.store.ask("job", "list")["jobs"]), default=0)

        def has_passed():
            """Each pass replaces the one before it in the list, and the first may find nothing due."""
            passes.update(job["id"] for job in self.store.ask("job", "list")["jobs"] if job["kind"] == "lifecycle" and job["id"] >= first)
            return len(passes) >= 3
        until(lambda: f"the rule has had two passes: {self.store.run('job', 'list').stdout}", has_passed, pause_seconds=1)
        ok(self.store.s3().request("DELETE", f"/{bucket}", "lifecycle"))

    def compress(self):
        self.batch("compress", self.random.choice(BUCKETS), "--all-versions")

    def expand(self):
        self.batch("expand", self.random.choice(BUCKETS), "--all-versions")

    def seal(self):
        self.batch("reencrypt", "plain", "--mode", "sse-s3", "--seal")

    def repack(self):
        self.batch("repack", "plain")

    def upgrade(self):
        """It goes on beside the next actions, or waits for room."""
        self.store.run("class", "set", "STANDARD", "4+2")
        bucket = self.random.choice(BUCKETS)
        done = self.store.run("bucket", "upgrade", bucket, status=None)
        true(done.returncode == 0 or "would not fit" in done.stderr or "not full" in done.stderr, done.stderr)
        if done.returncode == 0:
            self.bucket_parity[bucket] = 2

    def fill(self):
        self.unfill()
        for disk in self.random.sample(self.store.disks, self.random.randint(1, 3)):
            usage, left_percent = shutil.disk_usage(disk), self.random.choice([5, 10, 20])
            if usage.free > usage.total * (left_percent + 5) / 100:
                self.ballast.append(take_space(disk, left_percent))

    def unfill(self):
        while self.ballast:
            self.ballast.pop().unlink()

    def restart(self):
        self.store.up()

    def perform(self, action):
        self.write(3)
        getattr(self, action)()
        for name, floor in self.floors.items():
            bucket, key, version = name
            answer = ok(self.store.s3().request("GET", f"/{bucket}/{key}", f"versionId={version}" if version else ""))
            true(answer.body == self.bodies[name], f"{name} has other bytes")
            found = tolerance_of(self.store, *name)
            true(found.disks >= floor.disks and found.machines >= floor.machines, f"{name} survives {found}, not {floor}")
            self.floors[name] = Tolerance(found.disks, min(found.machines, 1))


class MachineRewriteDrill(RewriteDrill):
    script = "rewrite_drill.py --machines"

    @staticmethod
    def new_store(world, megabytes):
        return UnequalMachines(world, megabytes)

    def restart(self):
        self.unfill()
        self.random.choice(self.store.nodes).kill().start()
        self.store.settle()


if __name__ == "__main__":
    main(RewriteDrill, MachineRewriteDrill)
