#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Migrates a real MinIO into a cluster while clients read, list and write through Cairn, and a model checks every answer. Both gateways,
the leader and the source are killed during the copy. At the end nothing may differ, and restic must read its repository with its old keys.

    tests/migration/under_load.py [--objects 600] [--seed S]
"""
import argparse
import contextlib
import json
import os
import random
import secrets
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from tests.cluster.cluster_world import leader_of
from tests.harness.counter import Counter
from tests.harness.process import fill_tree, need, run
from tests.harness.s3http import S3
from tests.harness.server_world import World
from tests.harness.store_client import client_environment
from tests.migration.bucket_model import COLD, BucketModel, Unanswered
from tests.migration.migration_world import KMS_KEY, MIB, ClusterTarget, Minio, assert_same_bucket, equal, fill, true, until, versioned

BACKUP_KEYS = ("nightly", "nightly-secret")
FAULTS = ("gateway1", "leader", "source", "gateway2")
OPERATIONS_PER_PHASE = 30  # of each client, at least
RETRY_SECONDS = 0.1


class Client:
    """Acts through both gateways. A request may stay unanswered only if it overlaps a fault that explains it."""

    def __init__(self, model, target, phases):
        self.model, self.phases = model, phases
        self.gateways = [S3("127.0.0.1", port, *target.keys, timeout=120) for port in target.ports]
        self.answered = self.unanswered = self.answered_at_last_failure = 0

    def run(self, stop):
        while not stop.is_set():
            first_phase = len(self.phases) - 1
            self.model.s3 = self.gateways[(self.answered + self.unanswered) % len(self.gateways)]
            try:
                self.model.act()
                self.answered += 1
            except Unanswered as failure:
                faults = set(self.phases[first_phase:]) - {None}
                true(faults - {"source"} or (faults and failure.needs_source), f"no answer, with the faults {faults}: {failure}")
                self.unanswered, self.answered_at_last_failure = self.unanswered + 1, self.answered
                stop.wait(RETRY_SECONDS)


class CopyPace:
    """Lets the copy read only so many cold keys, so that every fault meets an unfinished copy on a machine of any speed."""

    def __init__(self, link):
        self.link, self.admitted, self.allowed_count = link, set(), 0

    def holds(self, _method, path):
        key = path.partition("?")[0]
        if COLD in key and len(self.admitted) < self.allowed_count:
            self.admitted.add(key)
        return COLD in key and key not in self.admitted

    def allow(self, count):
        self.allowed_count += count
        self.link.hold(self.holds)


class Scenario:
    def __init__(self, world, options):
        self.world, self.options, self.began = world, options, time.monotonic()
        self.source, self.target = Minio(world), ClusterTarget(world)
        self.models = [BucketModel(bucket, f"client{number}/", bucket == "versioned", random.Random(options.seed + number))
                       for number, bucket in enumerate(("versioned", "plain") * 2)]
        self.phases = [None]  # each is the name of a fault, or None
        self.clients, self.running = [Client(model, self.target, self.phases) for model in self.models], []

    def say(self, text):
        print(f"  {time.monotonic() - self.began:6.0f} s  {text}", flush=True)

    def each_model(self, store, action):
        for model in self.models:
            model.s3 = S3("127.0.0.1", store.port, *store.keys)
        with ThreadPoolExecutor(len(self.models)) as pool:
            list(pool.map(action, self.models))

    def restic(self, store, *words):
        environment = {**client_environment(self.world.base, store.url, *BACKUP_KEYS), "RESTIC_PASSWORD": "test-only"}
        return run([need("restic"), "--no-cache", "--repo", f"s3:{store.url}/backups", *words], environment)

    def back_up(self, store, name):
        fill_tree(self.world.dir(name), name, [0, 4000, 200_000, 3 * MIB])
        self.restic(store, "backup", self.world.dir(name))

    def fill_source(self):
        fill(self.source.boto, "kinds", KMS_KEY)
        versioned(self.source.boto, "versioned", lock=True)
        self.source.boto.create_bucket(Bucket="plain")
        self.each_model(self.source, lambda model: model.fill(self.options.objects // len(self.models), self.source.boto))
        for command in ("user add old backup backup-secret", "policy attach old readwrite --user backup",
                        f"user svcacct add old backup --access-key {BACKUP_KEYS[0]} --secret-key {BACKUP_KEYS[1]}",
                        "cluster iam export old"):
            self.source.mc("admin", *command.split())
        self.restic(self.source, "init")
        self.back_up(self.source, "before")
        self.say(f"the source has {sum(len(model.histories) for model in self.models)} keys of the clients")

    def wait(self, what, condition):
        """Also fails as soon as a client has."""
        def checked():
            for client in self.running:
                if client.done():
                    client.result()
            return condition()
        return until(what, checked)

    def wait_while_moving(self, what, progress, is_reached):
        """A stall fails, and a large bucket on a slow machine does not."""
        last = progress()
        while not is_reached(last):
            self.wait(f"{what}: still at {last}", lambda before=last: progress() != before)
            last = progress()

    def await_answers(self, without_failure=False):
        for client, start in [(client, client.answered) for client in self.clients]:
            self.wait(f"the clients get answers in the phase {self.phases[-1]}", lambda client=client, start=start: client.answered >=
                      max(start, client.answered_at_last_failure if without_failure else 0) + OPERATIONS_PER_PHASE)

    def await_state(self, passing, wanted):
        def progress():
            time.sleep(0.5)  # Each poll starts a process.
            return [(row["bucket"], row["state"],
                     [(row[job] or {}).get(count) for job in ("copy", "verify") for count in ("seen", "total")])
                    for row in self.target.ask("migrate", "status", "old")["migrations"]]
        self.wait_while_moving(wanted, progress, lambda rows: all(state != passing for _, state, _ in rows))
        equal([row for row in self.target.ask("migrate", "status", "old")["migrations"] if row["state"] != wanted], [], f"not {wanted}")
        self.say(wanted)

    def suffer(self, fault):
        cluster = self.target
        name = leader_of(cluster)["name"] if fault == "leader" else fault
        self.phases.append(fault)
        if fault == "source":
            self.source.stop()
            self.await_answers()
            self.source.start()
        else:
            cluster.tool("kill", name)
            self.await_answers()
            cluster.tool("start", name)
        self.await_answers(without_failure=True)
        self.phases.append(None)
        self.await_answers()

    def copy_through_faults(self):
        pace, cold_count = CopyPace(self.source.link), sum(COLD in key for model in self.models for key in model.histories)
        share = cold_count // (len(FAULTS) + 1)
        pace.allow(0)
        self.target.ask("migrate", "resume", "old")
        for fault in random.Random(self.options.seed).sample(FAULTS, len(FAULTS)):
            pace.allow(share)
            self.wait_while_moving("the copy", lambda: len(pace.admitted), lambda count: count >= pace.allowed_count - share // 2)
            self.say(f"killing {fault} at {100 * len(pace.admitted) // cold_count}% of the copy")
            self.suffer(fault)
        self.source.link.release()
        self.await_state("copying", "copied")

    @contextlib.contextmanager
    def load(self):
        stop = threading.Event()
        with ThreadPoolExecutor(len(self.clients)) as pool:
            self.running = [pool.submit(client.run, stop) for client in self.clients]
            try:
                yield
            finally:
                stop.set()
                self.source.link.release()
        for client in self.running:
            client.result()
        self.say(f"{sum(client.answered for client in self.clients)} operations checked, "
                 f"{sum(client.unanswered for client in self.clients)} unanswered during faults")

    def migrate(self):
        self.target.connect(self.source)
        self.target.ask("migrate", "users", os.path.join(self.world.base, "old-iam-info.zip"), "--yes")
        self.target.ask("migrate", "start", "old", "--paused")
        assert_same_bucket(self.source.boto, self.target.boto, "kinds")
        self.back_up(self.target, "during")
        with self.load():
            self.await_answers()
            self.copy_through_faults()
            self.target.ask("migrate", "verify", "old", "--bytes", "--no-wait")
            self.await_state("verifying", "verified")
            self.target.timeout = None  # The finish compares both sides once more.
            self.target.ask("migrate", "finish", "old")
            self.await_answers()

    def check_result(self):
        self.source.link.assert_only_read()
        self.source.link.cut()
        assert_same_bucket(self.source.boto, self.target.boto, "kinds")
        self.each_model(self.target, BucketModel.check_all)
        self.restic(self.target, "check", "--read-data")
        equal(len(json.loads(self.restic(self.target, "snapshots", "--json"))), 2, "restic's snapshots")


def play(options):
    with World() as world:
        scenario = Scenario(world, options)
        scenario.fill_source()
        scenario.migrate()
        scenario.check_result()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--objects", type=int, default=600)
    parser.add_argument("--seed", type=int, default=secrets.randbelow(1 << 31))
    options, counter = parser.parse_args(), Counter("migration under load")
    print(f"seed {options.seed}", flush=True)
    counter.case("every answer is right and nothing differs", play, options)
    counter.finish()


if __name__ == "__main__":
    main()
