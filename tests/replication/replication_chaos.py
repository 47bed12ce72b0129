#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Two real clusters replicate to each other under the chaos suite's load, on the same keys, while the way between them is cut and their
processes are killed. At the end they must be equal, and hold every version that was acknowledged and that nobody deleted.

    tests/replication/replication_chaos.py [--seconds 20] [--seed S]
"""
import argparse
import os
import random
import secrets
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import botocore.exceptions

from tests.chaos.workload import BUCKET, run_worker
from tests.cluster.cluster_world import leader_of, with_cluster
from tests.harness.counter import Counter
from tests.harness.process import FORKING
from tests.harness.server_world import equal
from tests.harness.waiting import until
from tests.replication.replica_world import Link, assert_equal, client, content, days, replicate, rule, versioned

B = {"Bucket": BUCKET}


class Side:
    def __init__(self, cluster):
        self.cluster, self.keys = cluster, cluster.keys
        self.ports = [int(url.rpartition(":")[2]) for url in cluster.shown["gateways"]]
        self.s3, self.link = client(self.ports[0], *self.keys), Link(self.ports[1])
        self.written, self.deleted, self.changes = set(), set(), 0
        versioned(self.s3, BUCKET, lock=True)

    def send_to(self, other):
        self.cluster.output("remote", "add", "other", other.link.url, f"access-key={other.keys[0]}", f"secret-key={other.keys[1]}")
        replicate(self.cluster.gateway_s3(0), rule("other", BUCKET, everything=True), bucket=BUCKET)

    def change(self, source):
        """A new version of a few keys, or another tag, lock or the end of one that either side has written."""
        key = f"shared/{source.randrange(4)}"
        listed = self.s3.list_object_versions(**B, Prefix=key, MaxKeys=6)
        if "Versions" not in listed or source.random() < 0.3:
            self.written.add(self.s3.put_object(**B, Key=key, Body=source.randbytes(source.choice((3, 20000))))["VersionId"])
            return
        one, what = {**B, "Key": key, "VersionId": source.choice(listed["Versions"])["VersionId"]}, source.random()
        if key.endswith("0"):  # a lock that meets a delete of the other side keeps its version on one side: no key has both
            self.deleted.add(one["VersionId"])
            self.s3.delete_object(**one)
        elif what < 0.5:
            self.s3.put_object_tagging(**one, Tagging={"TagSet": [{"Key": "n", "Value": f"{source.random()}"}]})
        elif what < 0.75:
            self.s3.put_object_legal_hold(**one, LegalHold={"Status": source.choice(("ON", "OFF"))})
        else:
            self.s3.put_object_retention(**one, Retention={"Mode": "COMPLIANCE", "RetainUntilDate": days(1 + source.random())})
        self.changes += 1

    def keep_changing(self, source, stop):
        while not stop.wait(0.02):
            try:
                self.change(source)
            except (botocore.exceptions.ClientError, botocore.exceptions.BotoCoreError):
                pass  # refused by a lock, gone meanwhile, or a process is down

    def is_current(self):
        return '"state": "current"' in self.cluster.try_cli("replication", "status", "--json").replace('":"', '": "')


def fault(sides, source):
    side, kind = source.choice(sides), source.choice(("one way", "both ways", "gateway1", "gateway2", "leader", "node1"))
    name = leader_of(side.cluster)["name"] if kind == "leader" else kind
    links = {"one way": [side.link], "both ways": [one.link for one in sides]}.get(kind)
    print(f"  {sides.index(side)}: {kind}", flush=True)
    for link in links or []:
        link.cut()
    if not links:
        side.cluster.tool("kill", name)
    time.sleep(source.uniform(0.5, 3))
    for link in links or []:
        link.cut(False)
    if not links:
        side.cluster.tool("start", name)


def kept_versions(sides):
    return (sides[0].written | sides[1].written) - sides[0].deleted - sides[1].deleted


def run(sides, options, folder):
    sides[0].send_to(sides[1])
    sides[1].send_to(sides[0])
    source, stop, start = random.Random(options.seed), FORKING.Event(), time.monotonic()
    load = []
    for number, side in enumerate(sides * 2):
        plan = {"seed": options.seed, "gateways": [("127.0.0.1", port) for port in side.ports], "access": side.keys[0],
                "secret": side.keys[1],
                "files": {number: os.path.join(folder, f"{number}")}, "start": start, "epoch_s": 6.0, "pause_s": 0.15, "archive_bytes": 10 << 20}
        load.append(FORKING.Process(target=run_worker, args=(number, plan, stop)))
    load += [threading.Thread(target=side.keep_changing, args=(random.Random(source.random()), stop)) for side in sides]
    for one in load:
        one.start()
    try:
        while time.monotonic() < start + options.seconds:
            fault(sides, source)
            time.sleep(source.uniform(0, 1))
        until("both sides have written and changed versions", lambda: all(side.written and side.changes for side in sides))
        for count in range(0, 2 * options.seconds + 1, 10):  # In steps, so that a stalled load fails and a slow machine does not.
            until(f"the load has kept {count} versions", lambda: len(kept_versions(sides)) > count)
    finally:
        stop.set()
        for one in load:
            one.join()
    began = time.monotonic()
    until("both sides are current", lambda: all(side.is_current() for side in sides * 2), 240)
    print(f"  current after {time.monotonic() - began:.1f} s", flush=True)
    with ThreadPoolExecutor(2) as pool:
        one, other = pool.map(lambda side: content(side.s3, BUCKET), sides)
    assert_equal(one, other, "the two clusters")
    ids = {row["id"] for rows in one.values() for row in rows}
    equal(kept_versions(sides) - ids, set(), "acknowledged versions that are missing")
    print(f"  {len(ids)} versions of {len(one)} keys, {sum(side.changes for side in sides)} changes of them", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--seconds", type=int, default=20)
    parser.add_argument("--seed", type=int, default=secrets.randbelow(1 << 31))
    options, counter, shape = parser.parse_args(), Counter("replication chaos"), {"nodes": 4, "disks": 1, "voters": 3}
    print(f"seed {options.seed}", flush=True)
    with tempfile.TemporaryDirectory(prefix="cairn-replication-") as folder:
        counter.case("two clusters end equal", lambda: with_cluster(
            lambda one: with_cluster(lambda other: run([Side(one), Side(other)], options, folder), **shape), **shape))
    counter.finish()


if __name__ == "__main__":
    main()
