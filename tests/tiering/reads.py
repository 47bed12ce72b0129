#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Reading tiered objects, and what fsck says about their bundles, with a remote that works, fails or has lost data."""
import random
import re
from concurrent.futures import ThreadPoolExecutor

import botocore.exceptions

from tests.tiering.restore_world import user
from tests.tiering.tier_world import MIB, MinioRemote, client, equal, has, is_probe, run_cases, tiered, true, until

BLOCK = 65536


def status_of(s3, key):
    try:
        s3.get_object(Bucket="bucket", Key=key)["Body"].read()
    except botocore.exceptions.ClientError as error:
        return error.response["ResponseMetadata"]["HTTPStatusCode"]
    return 200


def is_download(method, path):
    return method == "GET" and not is_probe(path) and "?" not in path


def downloads(remote):
    return sum(is_download(*request) for request in list(remote.link.requests))


def move_alone(store, remote, prefix):
    """Returns the key of the one bundle that the move makes."""
    before = set(remote.bundles())
    store.move(f"bucket/{prefix}")
    (bundle,) = set(remote.bundles()) - before
    return bundle


def rewrite(remote, bundle, change):
    """Returns the bundle's bytes as they were."""
    original = remote.boto.get_object(Bucket="tier", Key=bundle)["Body"].read()
    remote.boto.put_object(Bucket="tier", Key=bundle, Body=change(original))
    return original


def flip(offset):
    return lambda data: data[:offset] + bytes([data[offset] ^ 1]) + data[offset:][1:]


def named_objects(report):
    return {re.match(r"bucket/([^:]+):", row["text"])[1] for row in report["findings"] if row["kind"] == "tiered_object_unreadable"}


def a_range_is_one_request(world):
    store, remote = tiered(world)
    bodies = {"plain": store.put("plain", 21 * MIB + 5), "sealed": store.put("sealed", 9 * MIB, ServerSideEncryption="AES256"),
              "small": store.put("small", 3000, ServerSideEncryption="AES256")}
    store.move()
    generator = random.Random(1)
    for key, body in bodies.items():
        true(store.get(key) == body, f"the bytes of {key}")
        for first in (0, (BLOCK - 1) % len(body), len(body) - 1, *generator.sample(range(len(body)), 5)):
            last, before = first + generator.choice([0, 1, BLOCK, 3 * MIB]), downloads(remote)
            true(store.get(key, Range=f"bytes={first}-{last}") == body[first:last + 1], f"bytes {first} to {last} of {key}")
            equal(downloads(remote) - before, 1, "requests to the remote")


def a_failing_remote_gives_503(world):
    store, remote = tiered(world)
    body = store.put("key", 300_000)
    store.move()
    link = remote.link
    refusals = [(404, "NoSuchKey"), (404, "NoSuchBucket"), (403, "AccessDenied"), (500, "InternalError"), (200, "NotTheData"),
                (206, "NotTheRange")]
    for fault in [link.cut, link.corrupt, *(lambda refusal=refusal: link.refuse(is_download, *refusal) for refusal in refusals)]:
        fault()
        equal(status_of(store.boto, "key"), 503, "the status")
        link.heal()
        true(store.get("key") == body, "the bytes afterwards")
    answers = iter([True])
    link.refuse(lambda *request: is_download(*request) and next(answers, False), 503, "SlowDown")
    true(store.get("key") == body, "a single refusal is not noticed")


def damage_cuts_the_stream(world):
    store, remote = tiered(world)
    body = store.put("key", 30 * MIB)
    rewrite(remote, move_alone(store, remote, "key"), flip(29 * MIB))
    received = bytearray()
    try:
        for chunk in store.boto.get_object(Bucket="bucket", Key="key")["Body"].iter_chunks(BLOCK):
            received += chunk
    except botocore.exceptions.BotoCoreError:
        true(len(received) < 29 * MIB and body.startswith(received), "what has arrived is correct")
    else:
        true(False, "the stream is cut")
    true(store.get("key", Range="bytes=-1000") == body[-1000:], "the bytes after the damage")


def hanging_reads_hold_up_nothing_else(world):
    store, remote = tiered(world, settings=["timeout=600"])
    store.define("--prefix", "other", name="OTHER")
    bodies = {key: store.put(key, 5 * MIB) for key in ("cold", "other", "local")}
    bundle = move_alone(store, remote, "cold")
    store.move("bucket/other", to="OTHER")
    tenant = user(store, "tenant", "--policy", "readwrite")
    tenant.create_bucket(Bucket="theirs")
    tenant.put_object(Bucket="theirs", Key="key", Body=bodies["cold"])
    store.move("theirs")
    remote.link.hold(lambda _, path: path.endswith(bundle))
    s3 = client(store.port, *store.keys)
    with ThreadPoolExecutor(40) as pool:
        for _ in range(40):
            pool.submit(status_of, s3, "cold")
        until("all of the tier's threads for one account wait", lambda: len(remote.link.held) >= 24)
        true(tenant.get_object(Bucket="theirs", Key="key")["Body"].read() == bodies["cold"], "another account's bytes in the same class")
        for key in ("other", "local"):
            true(store.get(key) == bodies[key], f"the bytes of {key}")
        store.stop()


def a_hanging_remote_gives_503(world):
    store, remote = tiered(world, settings=["timeout=2"])
    store.put("key", 5 * MIB)
    store.move()
    remote.link.hold(is_download)
    with ThreadPoolExecutor(100) as pool:
        equal(set(pool.map(lambda _: status_of(store.boto, "key"), range(100))), {503}, "the statuses")
    # Drop the abandoned downloads. Serving them all at once could make the next read time out.
    remote.link.refuses = is_download
    remote.link.release()
    until("the abandoned downloads are dropped", lambda: not remote.link.held)
    remote.link.heal()
    equal(status_of(store.boto, "key"), 200, "the status afterwards")


def fsck_names_the_affected_objects(world):
    store, remote = tiered(world, remote_type=MinioRemote)
    keys = ["missing", "short/1", "short/2", "flipped/1", "flipped/2", "index", "good"]
    for key in keys:
        store.put(key, 20_000)
    bundles = {prefix: move_alone(store, remote, prefix) for prefix in ("missing", "short", "flipped", "index", "good")}
    before = downloads(remote)
    equal(store.ask("fsck")["checked"]["bundles"], 5, "bundles")
    equal(downloads(remote), before, "downloads after a plain fsck")
    changes = {"missing": bytes, "short": lambda data: data[:30_000], "flipped": flip(100), "index": flip(-50)}
    originals = {bundles[prefix]: rewrite(remote, bundles[prefix], change) for prefix, change in changes.items()}
    remote.boto.delete_object(Bucket="tier", Key=bundles["missing"])
    unreadable = {key for key in keys if status_of(store.boto, key) != 200}
    report = store.ask("fsck", status=1)
    equal(report["findings_by_kind"], {"bundle_missing": 1, "bundle_damaged": 1, "tiered_object_unreadable": 2}, "the findings")
    equal(named_objects(report), {key for key in unreadable if "flipped" not in key}, "the objects")
    report = store.ask("fsck", "--read-tiers", status=1)
    equal(report["findings_by_kind"], {"bundle_missing": 1, "bundle_damaged": 3, "tiered_object_unreadable": 3}, "the findings")
    equal(named_objects(report), unreadable, "the objects")
    for bundle, data in originals.items():
        remote.boto.put_object(Bucket="tier", Key=bundle, Body=data)
    has(store.text("fsck", "--read-tiers"), "5 bundles, with their contents")


def fsck_calls_nothing_lost_that_it_cannot_see(world):
    store, remote = tiered(world)
    store.put("key", MIB)
    store.move()
    link = remote.link
    for fault in (link.cut, lambda: link.refuse(lambda *_: True, 404, "NoSuchBucket"),
                  lambda: link.refuse(lambda _, path: "?" not in path, 403, "AccessDenied")):
        fault()
        equal(store.ask("fsck", "--read-tiers", status=1)["findings_by_kind"], {"tier_unreachable": 1}, "the findings")
        link.heal()
    store.ask("fsck")


def fsck_reports_unknown_bundles_and_leaves_them(world):
    store, remote = tiered(world, "--prefix", "a/b")
    store.put("key", MIB)
    folder = move_alone(store, remote, "key").rpartition("/")[0]
    keys = [f"{folder}/{number:032x}" for number in (*range(1, 1003), 1 << 127)]  # more than a page, on both sides of the real one
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda key: remote.boto.put_object(Bucket="tier", Key=key), [*keys, f"{folder}/notes.txt", "a/b/other"]))
    equal(store.ask("fsck", status=1)["findings_by_kind"], {"bundle_unknown": len(keys)}, "the findings")
    equal(remote.link.sent("DELETE"), [], "deletes")


if __name__ == "__main__":
    run_cases("tiering_reads", {case.__name__: case for case in (
        a_range_is_one_request, a_failing_remote_gives_503, damage_cuts_the_stream, hanging_reads_hold_up_nothing_else,
        a_hanging_remote_gives_503, fsck_names_the_affected_objects, fsck_calls_nothing_lost_that_it_cannot_see,
        fsck_reports_unknown_bundles_and_leaves_them)})
