#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Jobs on sealed objects, the cases that wait: kill -9 in a rotation, salvage, clients beside a job, a cluster, and speed.

    tests/encryption/jobs_long.py [CASE...]

CAIRN_OBJECTS: of the case `speed`, 20,000 unless it is set. CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import json
import os
import random
import time

from tests.backup.backup import Site, fsck_clean, metric, packed, salvaged
from tests.cluster.cluster_world import fill, pattern, with_cluster
from tests.encryption.jobs_world import begin, key_make, put, same, segment_files, shapes, smalls
from tests.encryption.sse_world import MIB, PLAIN, S3_MODE, Mode, default_put, kms_modes, ok, told
from tests.harness.inventories import configure, delivered
from tests.harness.server_world import equal, run_cases, true
from tests.harness.waiting import until
from tests.jobs.jobs import ask, batch, counts


def killed_in_a_rotation(world):
    """Each object has the old key or the new one, and reads; the job goes on; in the end the old key is needed no more."""
    dirs = world.dirs(3)
    up, s3 = begin(world, dirs, "bucket")
    old, new = kms_modes(key_make(up))[0], kms_modes(key_make(up))[0]
    wanted = shapes(s3, "bucket/", old) | smalls(s3, "bucket/", old, 600)
    number, seen = str(ask(up, "batch", "reencrypt", "bucket", "--key", new.arn, "--rate", "60")["id"]), 0
    for _ in range(2):
        seen = until("it goes on", lambda up=up, seen=seen: (now := ask(up, "job", "show", number)["seen"]) > seen and now)
        up.kill()
        up, s3 = begin(world, dirs)
        answers = {path: s3.request("GET", f"/{path}") for path in wanted}
        equal([path for path, got in answers.items() if got.body != wanted[path]], [], "what does not read")
        keys = {got.headers["x-amz-server-side-encryption-aws-kms-key-id"] for got in answers.values()}
        true(new.arn in keys and keys <= {old.arn, new.arn}, f"keys after the kill: {keys}")
    equal(counts(ask(up, "job", "wait", number)), ("done", len(wanted), {}), "the job")
    ask(up, "kms", "key", "disable", old.arn)
    same(s3, wanted, new)
    equal(up.stop(), 0, "end")


def salvage(world):
    """What was written, packed or moved after the backup comes back sealed."""
    with Site(world, nodes=3, disks=2, gateways=1) as site:
        fill(site.cluster, "a")
        s3 = site.cluster.s3()
        moved = {path: body for path, body in shapes(s3, "bucket/m/", S3_MODE).items() if len(body) > MIB}
        site.cairn("class", "set", "COPIES", "1+2")
        site.backup()
        newer = {"bucket/n/large": pattern("large", 65 * MIB), "bucket/n/middle": pattern("middle", 200000)}
        for path, body in newer.items():
            put(s3, path, body, S3_MODE)
        default_key = Mode("the default key, which the backup lacks", "aws:kms")
        put(s3, "bucket/n/kms", newer["bucket/n/middle"], default_key)
        small = smalls(s3, "bucket/p/", S3_MODE, 70)
        site.cairn("batch", "change-class", "--from", "s3://bucket/m/", "--class", "COPIES", "--wait")
        until("the old extents are freed", lambda: metric(site, "cairn_gc_extents_freed_total") >= 3)
        names = until("some are packed", lambda: packed(site, [path.removeprefix("bucket/") for path in small]))
        voter = site.lose_voters()
        site.rebuild(voter, "--i-accept-data-loss")
        site.begin_again(voter)
        s3 = site.cluster.s3()
        true(s3.get("bucket", "m/large").status != 200 and s3.get("bucket", "n/middle").status == 404, "nothing is lost")
        salvaged(site)
        site.cairn("metadata", "salvage", "--discard")
        same(s3, moved | newer | {f"bucket/{name}": small[f"bucket/{name}"] for name in names}, S3_MODE)
        put(s3, "bucket/n/again", b"makes it again", default_key)
        true(ok(s3.get("bucket", "n/kms"), "under the default key").body == newer["bucket/n/middle"], "its bytes")
        equal(json.loads(site.cairn("explain", "bucket", "m/parts", "--json"))["storage_class"], "COPIES", "the class")
        until("fsck is clean", lambda: fsck_clean(site))


def beside_clients(world):
    """What a client writes while plain objects are sealed stays his; a reader has right bytes all the time."""
    up, s3 = begin(world, world.dirs(3), "bucket")
    wanted = smalls(s3, "bucket/", PLAIN, 300) | {f"bucket/z{number:02}": pattern(number, MIB) for number in range(40)}
    for path in list(wanted)[300:]:
        put(s3, path, wanted[path], PLAIN)
    number = str(ask(up, "batch", "reencrypt", "bucket", "--seal", "--rate", "100")["id"])
    chance, written = random.Random(25), set()
    while not ask(up, "job", "show", number)["ended"]:
        for path in chance.sample(list(wanted), 20):
            equal(s3.request("GET", f"/{path}").body == wanted[path], True, f"bytes of {path}")
        written.add(path)
        wanted[path] = chance.randbytes(5000)
        put(s3, path, wanted[path], PLAIN)
    equal(ask(up, "job", "show", number)["failed"], 0, "failures")
    same(s3, {path: wanted[path] for path in written}, PLAIN)
    same(s3, {path: body for path, body in wanted.items() if path not in written}, S3_MODE)
    equal(up.stop(), 0, "end")


def in_a_cluster(_world):
    """Gateways do the work, and the voter that leads opens an inventory."""
    def test(cluster):
        def verb(*words):
            return cluster.ask(*words)
        s3, kms = cluster.s3(), kms_modes(verb("kms", "key", "create")["arn"])[0]
        for bucket in ("bucket", "reports"):
            ok(s3.make_bucket(bucket), "make bucket")
        sealed, plain = shapes(s3, "bucket/s/", S3_MODE), shapes(s3, "bucket/p/", PLAIN)
        for bucket in ("bucket", "reports"):
            ok(default_put(s3, bucket, "aws:kms", kms.arn), "default")
        equal(counts(verb("batch", "reencrypt", "bucket", "--seal", "--report", "s3://reports", "--wait")), ("done", 10, {}), "reencrypt")
        same(s3, sealed | plain, kms)
        configure(s3, "bucket", "all")
        verb("lifecycle", "confirm-day")
        key = delivered(s3, "bucket/all/", seconds=120)[0]
        equal(counts(verb("batch", "verify", "--from", f"s3://reports/{key}", "--wait")), ("done", 10, {}), "verify")
        equal({told(s3.stat("reports", name)) == kms.told for name in s3.list_all("reports")}, {True}, "what the store wrote")
    with_cluster(test, nodes=3, disks=1, gateways=2)


def cpu_seconds(up):
    with open(f"/proc/{up.process.pid}/stat") as file:
        return sum(map(int, file.read().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")


def speed(world):
    """Objects of 70 KB that share their extents: copies by reference are the fastest way to have many."""
    dirs, count = world.dirs(3), int(os.environ.get("CAIRN_OBJECTS", "20000"))
    up, s3 = begin(world, dirs, "seed", "bucket")
    arn, body = key_make(up), pattern("body", 70000)
    for number in range(100):
        put(s3, f"bucket/0/{number:02}", body, S3_MODE)
    for fold, (source, target) in enumerate([("bucket/0/", "seed/")] * 20 + [("seed/", "bucket/")] * (count // 2000)):
        batch(up, "copy", "--from", f"s3://{source}", "--to", f"s3://{target}{fold + 1}/")
    ok(default_put(up.s3(), "bucket"), "default")  # the first connection has been idle for too long
    ask(up, "kms", "cluster-key", "rotate")
    before = segment_files(dirs)
    rounds = {"batch tag, to compare": ("tag", "--tags", "a=1"), "the cluster key": ("reencrypt",),
              "a KMS key": ("reencrypt", "--key", arn)}
    for name, words in rounds.items():
        began, cpu = time.monotonic(), cpu_seconds(up)
        job = batch(up, *words, "--from", "s3://bucket")
        equal(counts(job), ("done", count // 2000 * 2000 + 100, {}), name)
        print(f"  {name}: {job['done'] / (time.monotonic() - began):,.0f} objects a second, "
              f"{(cpu_seconds(up) - cpu) / job['done'] * 1e6:.0f} microseconds of CPU for each")
    equal(segment_files(dirs), before, "bytes of segments")
    equal(up.stop(), 0, "end")


CASES = (killed_in_a_rotation, salvage, beside_clients, in_a_cluster, speed)

if __name__ == "__main__":
    run_cases("encryption-jobs-long", {case.__name__: case for case in CASES})
