"""RestoreObject through boto3 and the AWS CLI, and the background work behind it. The remote is a second Cairn."""
import datetime
import email.utils
import json
import os
import pathlib
import subprocess

from tests.cluster.cluster_world import leader_of
from tests.events import event_world
from tests.harness.counter import NeedsPrivilege
from tests.harness.preload import shifted_clock
from tests.harness.process import need, run
from tests.tiering.restore_world import (ARCHIVED, ONGOING, await_restored, is_download, metric, restore, restore_and_wait, restore_header,
                                         user)
from tests.tiering.tier_world import MIB, ClusterStore, code_of, connected, equal, fill, has, run_cases, tiered, true, until

SHORT_DAYS = ["--lifecycle-day", "2s"]
LONGEST = 30000  # days; with short ones, more than 16 hours
IN_PROGRESS = (409, "RestoreAlreadyInProgress")


def expiry_of(s3, key):
    return email.utils.parsedate_to_datetime(restore_header(s3, key).split('"')[3])


def midnight_after(days):
    return datetime.datetime.now(datetime.UTC).replace(hour=0, minute=0, second=0, microsecond=0) + datetime.timedelta(days=days + 1)


def assert_listed(store, status):
    """Debian's botocore is older than RestoreStatus."""
    for query in ("", "list-type=2", "versions="):
        asked = store.s3().request("GET", "/bucket", query, headers={"x-amz-optional-object-attributes": "RestoreStatus"})
        equal(asked.body.decode().partition("<RestoreStatus>")[2].partition("</RestoreStatus>")[0], status, f"listing {query}")
        true(b"RestoreStatus" not in store.s3().request("GET", "/bucket", query).body, "a listing that did not ask")


def expire(s3, key, bucket="bucket"):
    equal(restore(s3, key, 1, bucket), 200, "a shorter period")
    until(f"{key} expires", lambda: restore_header(s3, key, bucket) == "")


def await_extents(store, count):
    until(f"{count} extents are on the local disks", lambda: metric(store, "cairn_extents") == count)


def an_archived_object_needs_a_restore(world):
    store, remote = tiered(world, "--archive")
    s3, body = store.boto, store.put("key", MIB)
    equal(restore(s3, "key"), (403, ARCHIVED), "before the move")
    store.move()
    refusal, head = store.s3().get("bucket", "key"), store.s3().stat("bucket", "key")
    equal((refusal.status, refusal.code, refusal.value("StorageClass")), (403, ARCHIVED, "COLD"), "GET")
    equal((head.status, head.headers["x-cairn-archived"], head.headers.get("x-amz-restore")), (200, "true", None), "HEAD")
    assert_listed(store, "")

    remote.link.hold(is_download)
    earliest = midnight_after(3)
    equal(restore(s3, "key", 3, speed="Bulk"), 202, "the first request")
    equal([restore(s3, "key", 9, speed=speed) for speed in ("Bulk", "Expedited", "Expedited", None)],
          [IN_PROGRESS, 202, IN_PROGRESS, IN_PROGRESS], "only a faster tier is accepted meanwhile")
    equal((restore_header(s3, "key"), code_of(store.get, key="key")), (ONGOING, ARCHIVED), "in progress")
    assert_listed(store, "<IsRestoreInProgress>true</IsRestoreInProgress>")

    remote.link.release()
    await_restored(s3, "key")
    remote.link.cut()
    expiry = expiry_of(s3, "key")
    true(expiry in (earliest, midnight_after(3)), f"the expiry {expiry}")
    assert_listed(store, "<IsRestoreInProgress>false</IsRestoreInProgress>"
                         f"<RestoreExpiryDate>{expiry:%F}T00:00:00.000Z</RestoreExpiryDate>")
    true(store.get("key") == body and store.get("key", Range="bytes=-70000") == body[-70000:], "the bytes, without the remote")
    equal(s3.head_object(Bucket="bucket", Key="key")["StorageClass"], "COLD", "the class")
    for days in (10, 1):
        earliest = midnight_after(days)
        equal(restore(s3, "key", days), 200, "a new period")
        true(expiry_of(s3, "key") in (earliest, midnight_after(days)), f"the expiry after {days} days")


def every_kind_of_version_is_restored(world):
    store, remote = tiered(world, "--archive")
    fill(store.boto, "all")
    store.put("two-extents", 65 * MIB, "all", ServerSideEncryption="AES256")
    store.put("small-encrypted", 5000, "all", ServerSideEncryption="AES256")
    versions = [(row["Key"], row["VersionId"]) for row in store.boto.list_object_versions(Bucket="all")["Versions"]]
    bodies = [store.get(key, "all", VersionId=version) for key, version in versions]
    store.move("all")
    for key, version in versions:
        equal(code_of(store.get, key=key, bucket="all", VersionId=version), ARCHIVED, f"{key}, whatever its other versions are")
        equal(restore(store.boto, key, bucket="all", VersionId=version), 202, key)
    for key, version in versions:
        await_restored(store.boto, key, "all", VersionId=version)
    remote.link.cut()
    for (key, version), body in zip(versions, bodies, strict=True):
        true(store.get(key, "all", VersionId=version) == body, f"the bytes of {key}")
    equal(metric(store, "cairn_restores_failures_total"), 0, "failures")
    remote.link.heal()
    store.ask("fsck")


def the_aws_cli_restores(world):
    need("aws")
    store, _ = connected(world)
    older = store.put("older", MIB)
    store.move(to="GLACIER")
    store.define("--archive", name="GLACIER")
    body = store.put("key", 9 * MIB)
    store.move("bucket/key", to="GLACIER")
    env = world.environment({"AWS_ACCESS_KEY_ID": store.keys[0], "AWS_SECRET_ACCESS_KEY": store.keys[1],
                             "AWS_DEFAULT_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true"})
    aws, named = ["/usr/bin/aws", "--endpoint-url", store.url], ["--bucket", "bucket", "--key", "key"]
    refused = subprocess.run([*aws, "s3api", "get-object", *named, "key"], env=env, cwd=world.base, capture_output=True, text=True,
                             check=False)
    has(refused.stderr, ARCHIVED)
    run([*aws, "s3api", "restore-object", *named, "--restore-request", "Days=2,GlacierJobParameters={Tier=Standard}"], env)
    await_restored(store.boto, "key")
    for key, wanted in (("key", body), ("older", older)):
        run([*aws, "s3", "cp", f"s3://bucket/{key}", key], env, cwd=world.base)
        true(pathlib.Path(world.base, key).read_bytes() == wanted, f"the download of {key}")
    equal(restore(store.boto, "older"), 200, "an object that had the class before it became archival")


def a_restore_expires_and_sends_events(world):
    store, _ = tiered(world, "--archive", options=SHORT_DAYS)
    body, hook = store.put("key", MIB), event_world.Hook()
    store.move()
    store.ask("target", "add", "hook", "webhook", hook.url)
    rule = event_world.rule("arn:cairn:sqs:us-east-1:hook:webhook", "ObjectRestore:*")
    equal(event_world.configure(store.s3(), "bucket", rule).status, 200, "the rule")
    store.text("changes", "bucket", "--reader", "index")
    restore_and_wait(store.boto, "key", LONGEST)
    expiry = f"{expiry_of(store.boto, 'key'):%FT%T}.000Z"
    await_extents(store, 1)
    expire(store.boto, "key")
    equal(code_of(store.get, key="key"), ARCHIVED, "after the expiry")
    await_extents(store, 0)

    records = hook.records(4)
    equal([record["eventName"] for record in records],
          [f"ObjectRestore:{name}" for name in ("Post", "Completed", "Post", "Delete")], "events")
    restored = {"restoreEventData": {"lifecycleRestorationExpiryTime": expiry, "lifecycleRestoreStorageClass": "COLD"}}
    equal([record.get("glacierEventData") for record in records], [None, restored, None, None], "their data")
    equal([record["userIdentity"]["principalId"] for record in records], ["root", "s3.amazonaws.com"] * 2, "who")
    changes = [json.loads(line) for line in store.attempt("changes", "bucket", "--reader", "index", "--json").stdout.splitlines()]
    equal([(change["what"], change.get("restored_until")) for change in changes],
          [("restore-post", None), ("restored", expiry), ("restore-post", None), ("restore-expired", None)], "the change feed")
    restore_and_wait(store.boto, "key", LONGEST)
    true(store.get("key") == body, "a second restore")


def a_clock_jump_expires_nothing(world):
    later = pathlib.Path(world.base, "later")
    store, _ = tiered(world, "--archive", options=SHORT_DAYS)
    store.put("key", MIB)
    store.move()
    restore_and_wait(store.boto, "key", LONGEST)
    store.stop()
    shift = {**shifted_clock(world.base, 30 * 86400, later), **store.server_variables()}
    world.up(store.disks, *SHORT_DAYS, s3=f"127.0.0.1:{store.port}", admin=store.admin, env=shift)
    later.touch()
    until("the jump is noticed", lambda: metric(store, "cairn_lifecycle_day_waits_seconds") > 0)
    rounds = metric(store, "cairn_job_planner_rounds_total")
    until("a whole round has passed", lambda: metric(store, "cairn_job_planner_rounds_total") > rounds + 1)
    later.unlink()
    has(restore_header(store.boto, "key"), "expiry-date")


def a_restore_survives_outages_and_crashes(world):
    store, remote = tiered(world, "--archive")
    body = store.put("key", 3 * MIB)
    store.move()
    remote.link.cut()
    equal(restore(store.boto, "key"), 202, "while the remote is down")
    until("an attempt fails", lambda: "object_restore_failed" in store.log)
    remote.link.corrupt(is_download)
    remote.link.cut(False)
    until("wrong bytes are noticed", lambda: metric(store, "cairn_tier_damaged_reads_total") > 0)
    remote.link.hold(is_download)
    until("a download hangs", lambda: remote.link.held)
    store.stop()
    held = len(remote.link.held)
    store.start()
    until("a download hangs again", lambda: len(remote.link.held) > held)
    equal(restore_header(store.boto, "key"), ONGOING, "so far")
    store.kill()
    remote.link.heal()
    store.start()
    await_restored(store.boto, "key")
    true(store.get("key") == body, "the bytes")


def a_new_leader_continues(world):
    store, remote = tiered(world, "--archive", store_type=ClusterStore)
    body = store.put("key", 3 * MIB, ServerSideEncryption="AES256")
    store.move()
    remote.link.hold(is_download)
    equal(restore(store.boto, "key"), 202, "the request")
    until("the download has begun", lambda: remote.link.held)
    store.tool("kill", leader_of(store)["name"])
    remote.link.release()
    until("it is readable", lambda: code_of(store.get, key="key") is None)
    remote.link.cut()
    true(store.get("key") == body, "the bytes")


def a_lost_bundle_holds_up_nothing(world):
    store, remote = tiered(world, "--archive", options=SHORT_DAYS)
    store.put("lost", MIB)
    store.move()
    for name in remote.bundles():
        remote.boto.delete_object(Bucket="tier", Key=name)
    store.put("whole", MIB)
    store.move()
    equal(restore(store.boto, "lost", LONGEST), 202, "the request")
    restore_and_wait(store.boto, "whole", LONGEST)
    until("the request is canceled after a day", lambda: "the request was canceled" in store.log)
    equal(restore_header(store.boto, "lost"), "", "its state")


def a_version_changes_during_its_restore(world):
    store, remote = tiered(world, "--archive")
    keys = ("deleted", "kept", "replaced")
    for key in keys:
        store.put(key, MIB)
    store.move()
    remote.link.hold(is_download)
    equal([restore(store.boto, key) for key in keys], [202] * 3, "the requests")
    until("a download has begun", lambda: remote.link.held)
    store.boto.delete_object(Bucket="bucket", Key="deleted")
    body = store.put("replaced", 10)
    remote.link.release()
    await_restored(store.boto, "kept")
    equal((store.get("replaced"), restore_header(store.boto, "replaced")), (body, ""), "the new version")
    await_extents(store, 1)
    store.boto.delete_object(Bucket="bucket", Key="kept")
    await_extents(store, 0)


def a_snapshot_has_its_own_restores(world):
    store, remote = tiered(world, "--archive", options=SHORT_DAYS)
    body = store.put("key", MIB)
    store.move()
    restore_and_wait(store.boto, "key", LONGEST)
    store.ask("bucket", "snapshot", "bucket", "frozen", "--wait")
    equal(code_of(store.get, key="key", bucket="frozen"), ARCHIVED, "in the snapshot")
    remote.link.cut()
    restore_and_wait(store.boto, "key", LONGEST, "frozen")  # it shares the local copy
    await_extents(store, 1)
    expire(store.boto, "key")
    true(store.get("key", "frozen") == body, "after the other restore has expired")
    expire(store.boto, "key", "frozen")
    await_extents(store, 0)


def a_tier_that_hangs_holds_up_no_other(world):
    store, remote = tiered(world, "--archive")
    other = type(remote)(world, name="other")
    store.connect(other, name="other")
    store.define("--archive", name="OTHER", remote="other")
    keys = [f"a/{number}" for number in range(100)]
    for key in [*keys, "b"]:
        store.put(key, 20_000)
    store.move("bucket/a/")
    store.move("bucket/b", to="OTHER")
    remote.link.hold(is_download)
    equal({restore(store.boto, key) for key in keys}, {202}, "the requests")
    until("a download hangs", lambda: remote.link.held)
    restore_and_wait(store.boto, "b")
    remote.link.release()
    for key in keys:
        await_restored(store.boto, key)


def restores_leave_space_free(world):
    for number in range(3):
        folder = world.dir(f"target{number}")
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=900m", "tmpfs", folder], capture_output=True, check=False).returncode != 0:
            raise NeedsPrivilege("a tmpfs cannot be mounted")
        world.cleanup.callback(subprocess.run, ["umount", "--lazy", folder], check=False)
    store, _ = tiered(world, "--archive")
    tenant = user(store, "tenant", "--policy", "readwrite")
    tenant.create_bucket(Bucket="theirs")
    tenant.put_object(Bucket="theirs", Key="key", Body=os.urandom(32 * MIB))
    store.put("key", 32 * MIB)
    store.move()
    store.move("theirs")
    clones = [f"clone{number}" for number in range(60)]  # each counts in full, so that the test needs little data
    for name in clones:
        store.ask("bucket", "clone", "bucket", name, "--wait")
        equal(restore(store.boto, "key", bucket=name), 202, name)
    until("a restore waits", lambda: metric(store, "cairn_restores_waiting_for_space") == 1)
    until("the status says so", lambda: "restores_lack_space" in store.advice())
    restore_and_wait(tenant, "key", bucket="theirs")
    waiting = next(name for name in reversed(clones) if restore_header(store.boto, "key", name) == ONGOING)
    for name in set(clones) - {waiting}:
        store.boto.delete_object(Bucket=name, Key="key")
    await_restored(store.boto, "key", waiting)
    until("nothing waits", lambda: metric(store, "cairn_restores_waiting_for_space") == 0)


def restoring_and_reading_are_separate_rights(world):
    store, _ = tiered(world, "--archive")
    store.put("key", MIB)
    store.move()
    reader, tenant = user(store, "reader", "--policy", "readonly", "--account", "root"), user(store, "tenant", "--policy", "readwrite")
    equal([restore(s3, key) for s3 in (reader, tenant) for key in ("key", "absent")], [(403, "AccessDenied")] * 4, "without the right")
    equal([code_of(s3.get_object, Bucket="bucket", Key="key") for s3 in (reader, tenant)], [ARCHIVED, "AccessDenied"], "reads")
    grant = {"Effect": "Allow", "Principal": "*", "Action": "s3:RestoreObject", "Resource": "arn:aws:s3:::bucket/*"}
    store.boto.put_bucket_policy(Bucket="bucket", Policy=json.dumps({"Version": "2012-10-17", "Statement": [grant]}))
    equal(restore(tenant, "key"), 202, "with the right")
    await_restored(reader, "key")
    equal([code_of(s3.get_object, Bucket="bucket", Key="key") for s3 in (reader, tenant)], [None, "AccessDenied"], "reads afterwards")


CASES = (an_archived_object_needs_a_restore, every_kind_of_version_is_restored, the_aws_cli_restores, a_restore_expires_and_sends_events,
         a_clock_jump_expires_nothing, a_restore_survives_outages_and_crashes, a_new_leader_continues, a_lost_bundle_holds_up_nothing,
         a_version_changes_during_its_restore, a_snapshot_has_its_own_restores, a_tier_that_hangs_holds_up_no_other,
         restores_leave_space_free, restoring_and_reading_are_separate_rights)

if __name__ == "__main__":
    run_cases("tiering_restores", {case.__name__: case for case in CASES})
