#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Batch jobs and lifecycle rules move data to a tier, between tiers and back, with real remotes that also fail."""
import os
import socket
import subprocess
import time

from tests.harness.counter import NeedsPrivilege
from tests.migration.copying import SeaweedFs
from tests.tiering.move_checks import (assert_bodies, assert_class, await_bundles, await_held, await_no_local_data, classes, delete_all,
                                       only, put_many, start_move)
from tests.tiering.tier_world import (MIB, CairnRemote, ClusterStore, MinioRemote, TierBucket, code_of, connected, equal, fill, has,
                                      put_parts, run_cases, tiered, true, until, versioned)

SHORT_DAY = ("--lifecycle-day", "2s")
ANY_SIZE = {"ObjectSizeGreaterThan": 0}


class SeaweedRemote(TierBucket, SeaweedFs):
    pass


def described(store):
    """All that a GET tells about each version, apart from its class."""
    found = []
    for row in store.boto.list_object_versions(Bucket="bucket")["Versions"]:
        answer = store.boto.get_object(Bucket="bucket", Key=row["Key"], VersionId=row["VersionId"], ChecksumMode="ENABLED")
        found.append({**answer, "Key": row["Key"], "Body": hash(answer["Body"].read()), "ResponseMetadata": None, "StorageClass": None})
    return found


def put_rules(store, *rules, bucket="bucket"):
    rules = [{"Status": "Enabled", "Filter": ANY_SIZE, **rule} for rule in rules]
    store.boto.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules})


def transitions(*names):
    return {"Transitions": [{"Days": days, "StorageClass": name} for days, name in enumerate(names)]}


def await_classes(store, *wanted):
    until(lambda: f"{wanted}: {classes(store)}", lambda: tuple(classes(store)) == wanted)


def round_trip(world, remote_type):
    store, remote = tiered(world, "--keep-deleted", "0", remote_type=remote_type)
    remote.boto.create_bucket(Bucket="second")
    store.define("--keep-deleted", "0", name="COLDER", bucket="second")
    store.boto.delete_bucket(Bucket="bucket")
    fill(store.boto)
    before = described(store)
    for name in ("COLD", "COLDER"):
        equal(store.move(to=name)["done"], len(before), "versions")
        await_no_local_data(store)
        assert_class(store, name)
        equal(described(store), before, f"versions in {name}")
    await_bundles(store, remote, 0)
    locked = next(row for row in before if row["Key"] == "locked/compliance")
    equal(code_of(lambda: store.boto.delete_object(Bucket="bucket", Key=locked["Key"], VersionId=locked["VersionId"])), "AccessDenied")
    store.move(to="STANDARD")
    until("the second tier is empty", lambda: not remote.bundles("second"))
    assert_class(store, "STANDARD")
    equal(described(store), before, "versions that came back")
    store.ask("fsck")


def every_kind_of_version_goes_and_returns(world):
    round_trip(world, CairnRemote)


def minio_is_a_tier(world):
    round_trip(world, MinioRemote)


def seaweedfs_is_a_tier(world):
    round_trip(world, SeaweedRemote)


def encrypted_data_leaves_encrypted(world):
    store, remote = tiered(world, options=("--trusted-proxies", "127.0.0.1/32"))
    store.boto.meta.events.register("before-sign.s3", lambda request, **_: request.headers.add_header("X-Forwarded-Proto", "https"))
    store.ask("kms", "key", "create", "tiered")
    own = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
    modes = {"s3": {"ServerSideEncryption": "AES256"}, "own": own,
             "kms": {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "alias/tiered"},
             "bucket-key": {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "alias/tiered", "BucketKeyEnabled": True}}
    bodies = {f"{name}/{size}": store.put(f"{name}/{size}", size, Metadata={"note": "confidential"}, **mode)
              for name, mode in modes.items() for size in (100, 5000, 200_000, 2 * MIB)}
    upload = {"Bucket": "bucket", "Key": "s3/slice"}
    upload["UploadId"] = store.boto.create_multipart_upload(**upload, **modes["s3"])["UploadId"]
    part = store.boto.upload_part_copy(**upload, PartNumber=1, CopySource=f"bucket/s3/{2 * MIB}", CopySourceRange="bytes=70001-1900000")
    store.boto.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["CopyPartResult"]["ETag"]}]})
    bodies["s3/slice"] = bodies[f"s3/{2 * MIB}"][70001:1900001]
    plain = store.put("plain", 5000)
    for name in ("COLD", "STANDARD"):
        store.move(to=name)
        for key, body in bodies.items():
            true(store.get(key, **(own if key.startswith("own/") else {})) == body, f"{key} in {name}")
    stored = b"".join(remote.boto.get_object(Bucket="tier", Key=key)["Body"].read() for key in remote.bundles())
    true(plain in stored, "plain data is found at the remote")
    true(b"confidential" not in stored and not any(body[:32] in stored for body in bodies.values()), "encrypted data is readable there")


def small_objects_share_bundles_and_are_repacked(world):
    store, remote = tiered(world, "--keep-deleted", "0")
    bodies = put_many(store, 600, 6000) | put_many(store, 40, 500_000, "medium/") | put_many(store, 5, 100, "tiny/")
    store.move()
    first = remote.bundles()
    equal(len(first), 2, "bundles for 23 MiB")
    await_no_local_data(store)
    store.move()
    equal(remote.bundles(), first, "full bundles after a second move")
    kept = dict(list(bodies.items())[::10])
    delete_all(store, bodies.keys() - kept.keys())
    until("the deletions are counted", lambda: store.tier()["live_bytes"] < 3 * MIB)
    store.move()
    await_bundles(store, remote, 1)
    true(sum(remote.bundles().values()) < 3 * MIB, "the space is reclaimed")
    assert_bodies(store, kept)


def a_large_object_has_a_bundle_for_each_extent(world):
    store, remote = tiered(world)
    bodies = {"large": store.put("large", 70 * MIB)}
    store.move()
    equal(len(remote.bundles()), 2, "bundles")
    await_no_local_data(store)
    assert_bodies(store, bodies)


def rules_move_current_and_older_versions(world):
    store, remote = tiered(world, options=SHORT_DAY)
    store.define("--prefix", "archive", "--archive", name="ARCHIVE")
    versioned(store.boto)
    bodies = [store.put("key", 200_000) for _ in range(3)]
    store.put("small", 5000)
    older = {"NoncurrentVersionTransitions": [{"NoncurrentDays": 1, "NewerNoncurrentVersions": 1, "StorageClass": "ARCHIVE"}]}
    put_rules(store, {**transitions("COLD"), **older, "Filter": {"Prefix": ""}})
    await_classes(store, ("key", "COLD"), ("key", "STANDARD"), ("key", "ARCHIVE"), ("small", "STANDARD"))
    assert_bodies(store, {"key": bodies[-1]})
    put_rules(store, transitions("COLD", "ARCHIVE"))
    await_classes(store, ("key", "ARCHIVE"), ("key", "STANDARD"), ("key", "ARCHIVE"), ("small", "ARCHIVE"))


def rules_only_move_outwards(world):
    store, remote = connected(world, options=SHORT_DAY)
    store.put("labeled", MIB, StorageClass="GLACIER_IR")
    store.define(name="GLACIER_IR")
    store.define("--prefix", "archive", "--archive", name="ARCHIVE")
    for order in (("GLACIER_IR", "GLACIER"), ("ARCHIVE", "GLACIER_IR")):
        equal(code_of(lambda order=order: put_rules(store, transitions(*order))), "InvalidArgument", f"transitions {order}")
    put_rules(store, transitions("GLACIER_IR"))
    until("the version that only had the class's name has moved", lambda: store.tier("GLACIER_IR")["live_bytes"] == MIB)
    put_rules(store, transitions("DEEP_ARCHIVE"))
    equal(store.ask("lifecycle", "preview", "bucket")["versions"], [], "the preview")
    store.put("later", MIB)
    await_classes(store, ("labeled", "GLACIER_IR"), ("later", "DEEP_ARCHIVE"))


def a_remote_that_hangs_holds_up_no_other_work(world):
    store, remote = tiered(world, options=SHORT_DAY)
    bodies = put_many(store, 10, 4 * MIB, "a/")
    store.put("z", 100)
    store.boto.create_bucket(Bucket="other")
    store.put("key", MIB, "other")
    remote.link.hold(only("PUT"))
    past = "2020-01-01T00:00:00Z"
    put_rules(store, {"Transitions": [{"Date": past, "StorageClass": "COLD"}]}, {"Filter": {"Prefix": "z"}, "Expiration": {"Date": past}})
    await_held(remote)
    equal([key for key, _ in classes(store)], list(bodies), "keys when the first move begins")
    job = start_move(store, "other")
    store.ask("batch", "verify", "s3://bucket", "--wait")
    store.ask("job", "cancel", job)
    equal(store.ask("job", "wait", job, status=1)["state"], "canceled")
    store.stop()
    true("tier_move_failed" not in store.log, "all this happened before the requests timed out")
    remote.link.heal()
    store.start()
    await_classes(store, *((key, "COLD") for key in bodies))
    assert_bodies(store, bodies)


def a_restart_fails_no_object_of_a_job(world):
    """An unfinished request to the admin port draws out the stop."""
    store, remote = tiered(world)
    bodies = put_many(store, 20, 5000)
    store.move()
    remote.link.hold(only("GET"))
    job = start_move(store, to="STANDARD")
    await_held(remote)
    with socket.create_connection(("127.0.0.1", store.admin_port)) as slow:
        slow.sendall(b"POST /admin/v1/jobs HTTP/1.1\r\nHost: store\r\nContent-Length: 2\r\n\r\n{")
        store.ask("job", "show", job)
        store.stop()
    remote.link.heal()
    store.start()
    equal(store.ask("job", "wait", job)["done"], len(bodies), "versions")
    assert_class(store, "STANDARD")


def a_remote_that_fails_costs_no_local_data(world):
    store, remote = tiered(world, "--keep-deleted", "0", options=SHORT_DAY)
    bodies = {"large": store.put("large", 2 * MIB), "small": store.put("small", 5000)}
    faults = {"full": lambda: remote.link.refuse(only("PUT")), "down": remote.link.cut, "wrong": lambda: remote.link.corrupt(only("GET")),
              "forgetful": lambda: remote.link.refuse(only("GET"), 404, "NoSuchKey")}
    for name, fault in faults.items():
        fault()
        for key in bodies:
            has(store.move(f"bucket/{key}", status=1)["why"], "cannot store data in the class COLD", name)
        assert_class(store, "STANDARD")
        remote.link.heal()
    await_bundles(store, remote, 0)
    assert_bodies(store, bodies)
    store.move()
    remote.link.corrupt(only("GET"))
    equal(store.move(to="STANDARD", status=1)["failures"], {"damaged": 2}, "a move back from a remote that returns wrong bytes")
    remote.link.heal()
    assert_class(store, "COLD")
    assert_bodies(store, bodies)


def rules_try_again_after_an_outage(world):
    store, remote = tiered(world, options=SHORT_DAY)
    store.put("key", MIB)
    remote.link.refuse(only("PUT"))
    put_rules(store, transitions("COLD"), {"Filter": {"Prefix": "log"}, "Expiration": {"Days": 1}})
    until("a move has failed", lambda: "tier_move_failed" in store.log)
    store.put("log", 100)
    await_classes(store, ("key", "STANDARD"))
    remote.link.heal()
    await_classes(store, ("key", "COLD"))


def changes_during_a_move_win(world):
    store, remote = tiered(world, "--keep-deleted", "0")
    bodies = {key: store.put(key, 20_000) for key in ("deleted", "kept", "replaced")}
    remote.link.hold(only("GET"))
    job = start_move(store)
    await_held(remote)
    delete_all(store, ["deleted"])
    bodies = {"kept": bodies["kept"], "replaced": store.put("replaced", 20_000)}
    remote.link.heal()
    equal(store.ask("job", "wait", job)["changed"], 2, "versions that had changed")
    equal(classes(store), [("kept", "COLD"), ("replaced", "STANDARD")])
    assert_bodies(store, bodies)


def a_slow_move_takes_turns(world):
    """A slow machine only makes the move slower, so the lower bound always holds. A turn lasts a minute."""
    store, remote = tiered(world, settings=["bandwidth=1MiB"])
    parts = [os.urandom(5 * MIB) for _ in range(9)]
    put_parts(store.boto, "bucket", "key", parts)
    began, job = time.monotonic(), start_move(store)
    until("the job has ended", lambda: store.ask("job", "show", job)["ended"], 400, 2)
    true(time.monotonic() - began > 75, "45 MiB were written and read back at 1 MiB a second")
    equal(store.ask("job", "wait", job)["done"], 1, "versions")
    equal(len(remote.link.sent("PUT")), len(parts), "uploads")
    assert_bodies(store, {"key": b"".join(parts)})


def full_disks_are_relieved(world):
    for number in range(3):
        folder = world.dir(f"target{number}")
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=600m", "tmpfs", folder], capture_output=True, check=False).returncode != 0:
            raise NeedsPrivilege("a tmpfs cannot be mounted")
        world.cleanup.callback(subprocess.run, ["umount", "--lazy", folder], check=False)
    store, _ = connected(world, options=SHORT_DAY)
    bodies = put_many(store, 20, 5000, "batch/small") | put_many(store, 2, 8 * MIB, "batch/large")
    for number in range(200):
        if code_of(lambda number=number: store.put(f"rule/{number}", 16 * MIB)):
            break
    store.wait_status("full", lambda status: status["writes_refused"])
    store.define()
    put_rules(store, {**transitions("COLD"), "Filter": {"Prefix": "rule/1"}})
    store.move("bucket/batch/")
    until("the rule has acted", lambda: all(name == "COLD" for key, name in classes(store) if key.startswith("rule/1")))
    until("there is room again", lambda: code_of(lambda: store.put("new", 16 * MIB)) is None)
    assert_bodies(store, bodies)


def a_cluster_moves_while_its_processes_are_killed(world):
    store, remote = tiered(world, "--keep-deleted", "0", store_type=lambda world: ClusterStore(world, lifecycle_day="2s"))
    bodies = put_many(store, 1100, 2000, "a/") | put_many(store, 200, 2000, "b/") | put_many(store, 3, 2 * MIB, "c/")
    remote.link.hold(only("GET"))
    put_rules(store, transitions("COLD"))
    await_held(remote)
    leader = next(row["name"] for row in store.ask("metadata", "list")["members"] if row["leads"])
    for action in ("kill", "start"):
        for name in (leader, "gateway1", "gateway2"):
            store.tool(action, name)
        remote.link.heal()
    await_classes(store, *((key, "COLD") for key in bodies))
    assert_bodies(store, dict(list(bodies.items())[::-7]))
    delete_all(store, bodies)
    await_bundles(store, remote, 0)


CASES = (every_kind_of_version_goes_and_returns, minio_is_a_tier, seaweedfs_is_a_tier, encrypted_data_leaves_encrypted,
         small_objects_share_bundles_and_are_repacked, a_large_object_has_a_bundle_for_each_extent, rules_move_current_and_older_versions,
         rules_only_move_outwards, a_remote_that_hangs_holds_up_no_other_work, a_remote_that_fails_costs_no_local_data,
         rules_try_again_after_an_outage, changes_during_a_move_win, a_slow_move_takes_turns, full_disks_are_relieved,
         a_restart_fails_no_object_of_a_job, a_cluster_moves_while_its_processes_are_killed)

if __name__ == "__main__":
    run_cases("tiering_moves", {case.__name__: case for case in CASES})
