#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The jobs that copy and verify a bucket: from a real MinIO, Cairn and SeaweedFS, and from a mock that answers wrongly."""
import base64
import concurrent.futures
import csv
import dataclasses
import json
import os
import random
import re
import subprocess
import time
import urllib.parse

from tests.harness.counter import NeedsPrivilege
from tests.harness.server_world import run_cases
from tests.harness.waiting import until
from tests.migration.migration_world import (KMS_KEY, MIB, ODD_KEYS, CairnSource, ClusterTarget, Minio, Target, assert_same_bucket, code_of,
                                             days, equal, fill, has, put_parts, true, version_rows, versioned)
from tests.migration.mock_source import Answer, MockSource, Version, document, refusal
from tests.migration.real_services import SeaweedFs
from tests.replication.replica_world import replicate, rule

PATH_KEYS = ("/leading", "a//b", "a/../b", "./c", "..", "a", "a/b")


def target_of(world, source, *settings, target_type=Target):
    target = target_type(world)
    target.connect(source, *settings)
    target.boto.create_bucket(Bucket="reports")
    return target


def copy(target, *words, status=0):
    return target.ask("migrate", "start", "old", "--wait", "--report", "s3://reports", *words, status=status)["migrations"][0]["copy"]


def verify(target, *words, status=0):
    return target.ask("migrate", "verify", "old", "--report", "s3://reports", *words, status=status)["migrations"][0]["verify"]


def copy_when(target, what, condition):
    def job():
        return json.loads(target.attempt("migrate", "status", "--json").stdout)["migrations"][0]["copy"]
    return until(lambda: f"{what}: {job()}", lambda: condition(found := job()) and found)


def copy_end(target):
    job = copy_when(target, "the end", lambda job: job["ended"])
    equal((job["state"], job["failed"]), ("done", 0), f"the job: {job}")
    return job


def assert_report(target, job, wanted):
    """`wanted` lists every line as (key, result, words of the reason)."""
    files = target.boto.list_objects_v2(Bucket="reports", Prefix=job["report"]["prefix"] + "results/").get("Contents", [])
    text = "".join(read(target, file["Key"], "reports").decode() for file in files)
    lines = sorted((urllib.parse.unquote_plus(key), result, reason) for _, key, _, result, reason in csv.reader(text.splitlines()))
    equal([line[:2] for line in lines], [line[:2] for line in sorted(wanted)], f"the report: {text}")
    for line, (key, _, words) in zip(lines, sorted(wanted), strict=True):
        has(line[2], [words], f"the reason for {key}")


def assert_no_uploads(target):
    """Those of a migration would be listed once it has finished."""
    target.ask("migrate", "finish", "old", "--force")
    equal(target.boto.list_multipart_uploads(Bucket="bucket").get("Uploads", []), [], "uploads")


def put(store, key, body=b"text", bucket="bucket", **settings):
    return store.boto.put_object(Bucket=bucket, Key=key, Body=body, **settings).get("VersionId")


def put_many(store, keys, bucket="bucket"):
    with concurrent.futures.ThreadPoolExecutor(1 if isinstance(store, SeaweedFs) else 8) as pool:  # it fails some concurrent PUTs
        list(pool.map(lambda key: put(store, key, bucket=bucket), keys))


def read(store, key, bucket="bucket", **settings):
    return store.boto.get_object(Bucket=bucket, Key=key, **settings)["Body"].read()


def tag(store, key, value):
    store.boto.put_object_tagging(Bucket="bucket", Key=key, Tagging={"TagSet": [{"Key": "stage", "Value": value}]})


def downloads(source, prefix=""):
    return [path for method, path in source.link.requests
            if method == "GET" and path.startswith(f"/bucket/{prefix}") and not re.search("tagging|attributes|retention|legal-hold", path)]


def move_and_compare(source, target, buckets=("bucket",), ignore=()):
    job = copy(target)
    rows = list(version_rows(source.boto))
    equal((job["done"], job["bytes"]), (len(rows), sum(row.get("Size", 0) for row in rows)), "versions and bytes")
    assert_report(target, job, [])
    equal(verify(target, "--bytes")["done"], len(rows), "verified versions")
    assert_no_uploads(target)
    source.link.assert_only_read()
    for bucket in buckets:
        assert_same_bucket(source.boto, target.boto, bucket, ignore=ignore)


def fill_other_buckets(source):
    for bucket in ("plain", "suspended", "void", "gaps"):
        source.boto.create_bucket(Bucket=bucket)
    put_many(source, ("d-1", "d.1", "d/", "d/1", "d0", *ODD_KEYS), "plain")
    put_parts(source.boto, "gaps", "key", {2: os.urandom(5 * MIB), 5: os.urandom(5 * MIB + 1), 7: b"end"})
    put_many(source, ("null-below", "null-above", "null-marker"), "suspended")
    source.boto.put_bucket_versioning(Bucket="suspended", VersioningConfiguration={"Status": "Enabled"})
    put_many(source, ("null-below", "null-above", "null-marker"), "suspended")
    source.boto.put_bucket_versioning(Bucket="suspended", VersioningConfiguration={"Status": "Suspended"})
    put(source, "null-above", b"newer", "suspended")
    source.boto.delete_object(Bucket="suspended", Key="null-marker")


def everything_arrives_from_cairn(world):
    source = CairnSource(world)
    fill(source.boto)
    fill_other_buckets(source)
    put_many(source, PATH_KEYS)
    put(source, "encrypted/dsse", os.urandom(MIB), ServerSideEncryption="aws:kms:dsse", Tagging="b=1&a=2", StorageClass="STANDARD_IA")
    put_parts(source.boto, "bucket", "parts/kms", [os.urandom(5 * MIB), b"end"], ServerSideEncryption="aws:kms", Tagging="a=1")
    target = target_of(world, source)
    move_and_compare(source, target, ("bucket", "plain", "suspended", "gaps"))
    head = target.boto.head_object(Bucket="bucket", Key="encrypted/dsse")
    equal((head["ServerSideEncryption"], head["StorageClass"]), ("aws:kms:dsse", "STANDARD_IA"), "encryption and class")
    target.stop()


def everything_arrives_from_minio(world):
    source = Minio(world)
    fill(source.boto, kms_key=KMS_KEY)
    fill_other_buckets(source)
    put_parts(source.boto, "bucket", "parts/kms", [os.urandom(12 * MIB) for _ in range(6)], ServerSideEncryption="aws:kms",
              SSEKMSKeyId=KMS_KEY, Tagging="a=1")
    put_parts(source.boto, "bucket", "parts/empty", [b""])
    target = target_of(world, source)
    move_and_compare(source, target, ("bucket", "plain", "suspended"))
    equal(read(target, "key", "gaps", PartNumber=3), b"end", "the last part, which MinIO does not serve by its position")


def everything_arrives_from_seaweedfs(world):
    source = SeaweedFs(world, "seaweed")
    versioned(source.boto, lock=True)
    source.boto.create_bucket(Bucket="plain")
    for bucket in ("bucket", "plain"):
        put_many(source, ("d-1", "d.1", "d/1", "d0", *ODD_KEYS[:4]), bucket)
        for size in (0, 5000, 9 * MIB):
            put(source, "sizes", os.urandom(size), bucket, Metadata={"color": "blue"}, Tagging="team=data", ContentType="text/plain")
        source.boto.delete_object(Bucket=bucket, Key="d0")
        source.boto.delete_object(Bucket=bucket, Key="d-1")
        put(source, "d-1", bucket=bucket)
        put_parts(source.boto, bucket, "parts", [os.urandom(size) for size in (5 * MIB + 7, 9 * MIB, 11)])
    put(source, "locked", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=days(2), ObjectLockLegalHoldStatus="ON")
    target = target_of(world, source)
    move_and_compare(source, target, ("bucket", "plain"), ignore=["parts"])  # its HEAD ignores the part number
    equal(len(read(target, "parts", PartNumber=2)), 9 * MIB, "the second part")


def pages_lose_nothing(world, source):
    """A page ends within the versions of "d/many". SeaweedFS fills its first page from "d/", and skips "d-"."""
    versioned(source.boto)
    keys = [f"d{separator}{number:03}" for separator, count in (("-", 10), ("/", 960), ("0", 10)) for number in range(count)]
    keys += ["d/many"] * 60
    put_many(source, keys)
    target = target_of(world, source)
    equal(copy(target)["done"], len(keys), "versions")
    equal(len([path for _, path in source.link.requests if path.startswith("/bucket/")]), len(keys), "requests for objects")
    equal(verify(target)["done"], len(keys), "verified versions")
    target.ask("migrate", "finish", "old")
    equal([row["Key"] for row in version_rows(target.boto)], sorted(keys), "keys")


def pages_of_minio_lose_nothing(world):
    pages_lose_nothing(world, Minio(world))


def pages_of_seaweedfs_lose_nothing(world):
    pages_lose_nothing(world, SeaweedFs(world, "seaweed"))


def small_pages_of_seaweedfs_are_in_order(world):
    source, chance = SeaweedFs(world, "seaweed"), random.Random(1)
    versioned(source.boto)
    keys = sorted("a" + "".join(chance.choices(("-a", ".a", ".z", "/a", "/a", "0"), k=chance.randrange(4))) for _ in range(50))
    put_many(source, keys)
    target = target_of(world, source)
    target.ask("migrate", "start", "old", "--paused")
    equal([row["Key"] for row in version_rows(target.boto, page=3)], keys, "versions")
    pages = target.boto.get_paginator("list_objects_v2").paginate(Bucket="bucket", PaginationConfig={"PageSize": 3})
    equal([row["Key"] for page in pages for row in page.get("Contents", [])], sorted(set(keys)), "objects")


def an_etag_that_is_no_md5_does_no_harm(world):
    source, replica = Minio(world), CairnSource(world, name="replica")
    versioned(source.boto)
    versioned(replica.boto)
    put(source, "key", ServerSideEncryption="aws:kms", SSEKMSKeyId=KMS_KEY)
    target = target_of(world, source)
    move_and_compare(source, target)
    target.text("batch", "verify", "s3://bucket", "--wait")
    target.connect(replica, name="replica")
    with_kms = rule("replica", existing=True, more="<EncryptionConfiguration><ReplicaKmsKeyID>alias/aws/s3</ReplicaKmsKeyID>"
                    "</EncryptionConfiguration>").replace("<ReplicaMod", "<SseKmsEncryptedObjects><Status>Enabled</Status>"
                                                          "</SseKmsEncryptedObjects><ReplicaMod")
    replicate(target.s3(), with_kms)
    until(lambda: f"the replica: {target.destination()}", lambda: code_of(replica.boto.head_object, Bucket="bucket", Key="key") is None)


def a_repeated_start_copies_the_difference(world, source_type=CairnSource):
    source = source_type(world)
    versioned(source.boto, lock=True)
    ids = {key: put(source, key) for key in ("same", "newer", "tagged", "held", "retained", "lost", "marked")}
    source.boto.create_bucket(Bucket="plain")
    put_many(source, ("overwritten", "lost"), "plain")
    target = target_of(world, source)
    copy(target)
    put(source, "newer", b"second")
    put(source, "overwritten", b"second", "plain")
    tag(source, "tagged", "late")
    source.boto.put_object_legal_hold(Bucket="bucket", Key="held", LegalHold={"Status": "ON"})
    source.boto.put_object_retention(Bucket="bucket", Key="retained", Retention={"Mode": "GOVERNANCE", "RetainUntilDate": days(1)})
    source.boto.delete_object(Bucket="bucket", Key="lost", VersionId=ids["lost"])
    source.boto.delete_object(Bucket="plain", Key="lost")
    source.boto.delete_object(Bucket="bucket", Key="marked")
    assert_report(target, verify(target, status=1), [
        ("newer", "missing", "not been copied"), ("marked", "missing", "not been copied"), ("tagged", "differs", "tags"),
        ("held", "differs", "legal hold"), ("retained", "differs", "retention"), ("lost", "extra", "no longer")])
    source.link.requests.clear()
    copy(target)
    equal(len(downloads(source)), 1, "downloads")
    assert_report(target, verify(target, status=1), [("lost", "extra", "no longer")])
    assert_report(target, copy(target, "--prune"), [("lost", "done", "removed")])
    verify(target, "--bytes")
    target.ask("migrate", "finish", "old")
    for bucket in ("bucket", "plain"):
        assert_same_bucket(source.boto, target.boto, bucket)


def a_repeated_start_from_minio(world):
    a_repeated_start_copies_the_difference(world, Minio)


def locks_that_cannot_be_read_stop_the_copy(world):
    source = Minio(world)
    versioned(source.boto, lock=True)
    put(source, "key", ObjectLockLegalHoldStatus="ON")
    statements = [{"Effect": effect, "Action": [action], "Resource": ["arn:aws:s3:::*"]}
                  for effect, action in (("Allow", "s3:*"), ("Deny", "s3:GetObjectLegalHold"))]
    statements.append({"Effect": "Allow", "Action": ["admin:*"]})
    with open(os.path.join(world.base, "policy.json"), "w", encoding="utf-8") as file:
        json.dump({"Version": "2012-10-17", "Statement": statements}, file)
    source.mc("admin", "policy", "create", "old", "reader", "policy.json")
    source.mc("admin", "user", "add", "old", "reader", "reader-secret")
    source.mc("admin", "policy", "attach", "old", "reader", "--user", "reader")
    source.keys = ("reader", "reader-secret")
    has(copy(target_of(world, source), status=1)["why"], ["s3:GetObjectLegalHold"])


def changes_made_here_are_no_differences(world):
    source = CairnSource(world)
    source.boto.create_bucket(Bucket="bucket")
    put_many(source, ("deleted", "overwritten", "same", "tagged"))
    target = target_of(world, source)
    target.ask("migrate", "start", "old", "--paused")
    target.boto.delete_object(Bucket="bucket", Key="deleted")
    put_many(target, ("a-new", "overwritten", "z-new"))
    target.ask("migrate", "resume", "old", "--wait")
    tag(target, "tagged", "here")
    copy(target, "--prune")
    equal(sorted(downloads(source)), ["/bucket/same", "/bucket/tagged"], "downloads")
    assert_report(target, verify(target, "--bytes"), [
        ("a-new", "changed", "written"), ("deleted", "changed", "deleted"), ("overwritten", "changed", "overwritten"),
        ("tagged", "changed", "tags"), ("z-new", "changed", "written")])


def stalled_in_third_part(world):
    source = CairnSource(world)
    versioned(source.boto)
    put(source, "first")
    put_parts(source.boto, "bucket", "large", [os.urandom(5 * MIB), os.urandom(5 * MIB), b"end"], ServerSideEncryption="AES256")
    put(source, "later")
    target = target_of(world, source)
    source.link.hold(lambda _, path: path.startswith("/bucket/large") and len(downloads(source, "large")) == 3)
    target.ask("migrate", "start", "old")
    until("the third part is asked for", lambda: source.link.held)
    job = copy_when(target, "progress", lambda job: job["passed_bytes"] == 10 * MIB + 8 and job["total"] and job["seen"])
    equal((job["seen"], job["total"], job["total_bytes"]), (1, 3, 10 * MIB + 11), "progress")
    true(job["eta_seconds"] is not None, "the time left")
    return source, target


def a_crash_keeps_the_copied_parts(world):
    source, target = stalled_in_third_part(world)
    target.kill()
    source.link.release()
    target.start()
    equal(copy_end(target)["done"], 3, "versions")
    equal(len(downloads(source, "large")), 4, "downloads of parts")
    assert_no_uploads(target)
    assert_same_bucket(source.boto, target.boto)


def an_overtaken_upload_is_aborted(world):
    source, target = stalled_in_third_part(world)
    target.stop()
    source.link.release()
    source.boto.delete_object(Bucket="bucket", Key="large", VersionId=source.boto.head_object(Bucket="bucket", Key="large")["VersionId"])
    target.start()
    copy_end(target)
    assert_no_uploads(target)


def abandoning_leaves_no_upload(world):
    _, target = stalled_in_third_part(world)
    target.ask("migrate", "abandon", "old", "--force")
    until("no upload is left", lambda: "Uploads" not in target.boto.list_multipart_uploads(Bucket="bucket"))


def an_outage_is_waited_out(world):
    source, target = stalled_in_third_part(world)
    source.link.cut()
    source.link.release()
    has(copy_when(target, "it waits", lambda job: job["waiting"])["waiting"], ["remote 'old'"])
    source.link.cut(False)
    copy_end(target)
    has(target.log, ["migration_waits", "migration_continues"])
    verify(target, "--bytes")


def full_disks_are_waited_out(world):
    for number in range(3):
        folder = world.dir(f"target{number}")
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=600m", "tmpfs", folder], capture_output=True, check=False).returncode != 0:
            raise NeedsPrivilege("a tmpfs cannot be mounted")
        world.cleanup.callback(subprocess.run, ["umount", "--lazy", folder], check=False)
    source, target = stalled_in_third_part(world)
    for folder in target.disks:
        space = os.statvfs(folder)
        subprocess.run(["fallocate", "-l", str(space.f_bavail * space.f_bsize - 16 * MIB), os.path.join(folder, "others")], check=True)
    target.wait_status("full", lambda status: status["writes_refused"])
    source.link.release()
    copy_when(target, "it waits", lambda job: job["waiting"])
    for folder in target.disks:
        os.remove(os.path.join(folder, "others"))
    copy_end(target)
    verify(target, "--bytes")


def gateways_share_the_bandwidth(world):
    """A slow machine only makes the copy slower, so the lower bound always holds. A gateway may count itself alone at first."""
    source = CairnSource(world)
    for bucket in ("one", "two", "three", "four"):
        source.boto.create_bucket(Bucket=bucket)
        put(source, "key", os.urandom(2 * MIB), bucket)
    target = target_of(world, source, "bandwidth=1MiB", target_type=ClusterTarget)
    began = time.monotonic()
    copy(target)
    true(time.monotonic() - began > 6.5, "8 MiB at 1 MiB a second")


def flipped(answer):
    return dataclasses.replace(answer, body=answer.body[:-1] + bytes([answer.body[-1] ^ 1]))


def mock_bad_objects_are_reported(world):
    body = os.urandom(300_000)
    sse_c = b"<Error><Code>InvalidRequest</Code><Message>The object was stored using a form of Server Side Encryption.</Message></Error>"
    bad = [
        (Version("flipped", [body], spoil=flipped), "damaged", "ETag"),
        (Version("flipped-small", [b"small"], spoil=flipped), "damaged", "ETag"),
        (Version("flipped-part", [body, body], spoil=flipped), "damaged", "ETag"),
        (Version("checksum", [body], headers={"x-amz-checksum-crc32": base64.b64encode(bytes(4)).decode()}), "damaged", "checksum"),
        (Version("cut", [body], spoil=lambda a: Answer(200, body[:-9], {**a.headers, "Content-Length": len(body)})), "unavailable", "old"),
        (Version("longer", [body], spoil=lambda a: Answer(200, body + b"!", a.headers)), "differs", "300001"),
        (Version("no-ranges", [body, body], spoil=lambda a: Answer(200, body * 2, {**a.headers, "Content-Range": ""})), "damaged", "range"),
        (Version("web-page", [body], spoil=lambda _: Answer(200, b"<html>")), "damaged", "invalid"),
        (Version("denied", [body], spoil=lambda _: refusal(403, "AccessDenied")), "denied", "AccessDenied"),
        (Version("failing", [body], spoil=lambda _: refusal(500, "InternalError")), "unavailable", "InternalError"),
        (Version("phantom", [body], spoil=lambda _: refusal(404, "NoSuchVersion")), "missing", "NoSuchVersion"),
        (Version("archived", [body], spoil=lambda _: refusal(403, "InvalidObjectState")), "unsupported", "InvalidObjectState"),
        (Version("sse-c", [body], spoil=lambda _: Answer(400, sse_c)), "unsupported", "SSE-C"),
        (Version("metadata", [body], headers={"x-amz-meta-long": "m" * 3000}), "unsupported", "2 KiB"),
        (Version("id", [body], id="v" * 200), "unsupported", "version id"),
        (Version("k" * 1025, [body]), "unsupported", "1024"),
    ]
    spoilers = iter([flipped, lambda _: refusal(503, "SlowDown")])
    good = [Version("good", [body]), Version("recovers", [body], spoil=lambda answer: next(spoilers, lambda same: same)(answer))]
    target = target_of(world, MockSource(world, good + [row[0] for row in bad]))
    assert_report(target, copy(target, status=1), [(version.key, result, words) for version, result, words in bad])
    equal(verify(target, status=1)["failed"], len(bad), "differences")
    assert_no_uploads(target)
    equal({row["Key"]: read(target, row["Key"]) == body for row in version_rows(target.boto)}, {"good": True, "recovers": True},
          "the bucket")


def mock_only_bytes_show_other_contents(world):
    versions = [Version("large", [os.urandom(MIB), b"end"]), Version("small", [b"small"])]
    source = MockSource(world, versions)
    source.knows_parts = False
    target = target_of(world, source)
    assert_report(target, copy(target), [("large", "done", "not checked")])
    versions[1].headers["x-amz-meta-color"] = "red"
    assert_report(target, verify(target, status=1), [("small", "differs", "metadata")])
    versions[1].headers.clear()
    verify(target, "--bytes")
    for version in versions:
        version.spoil = flipped
    verify(target)
    assert_report(target, verify(target, "--bytes", status=1), [("large", "differs", "contents"), ("small", "differs", "contents")])


def mock_other_contents_are_not_forgotten(world):
    version = Version("key", [b"contents"])
    source = MockSource(world, [version])
    target = target_of(world, source)
    copy(target)
    version.spoil = flipped
    verify(target, "--bytes", status=1)
    source.intercept = lambda _key, _query: refusal(503, "SlowDown")
    verify(target, "--no-wait")
    target.ask("migrate", "start", "old", "bucket")  # This cancels the waiting comparison.
    source.intercept = lambda _key, _query: None
    copy(target)
    assert_report(target, verify(target, status=1), [("key", "differs", "contents")])
    target.text("migrate", "finish", "old", status=1)
    version.spoil = None
    verify(target)
    version.spoil = flipped
    verify(target)  # After a clean comparison, the contents are no longer read.


def unfinished_comparison(world):
    """Leaves a comparison that has reported other contents for the first key, and waits for the last."""
    source = MockSource(world, [Version("first", [b"one"]), Version("last", [b"two"])], page_rows=1)
    target = target_of(world, source)
    copy(target)
    source.versions[0].spoil = flipped
    source.intercept = lambda key, _query: key == "last" and refusal(503, "SlowDown")
    verify(target, "--bytes", "--no-wait")
    until("the finding", lambda: json.loads(target.attempt("migrate", "status", "--json").stdout)["migrations"][0]["verify"]["failed"])
    return source, target


def mock_a_canceled_comparison_keeps_its_finding(world):
    source, target = unfinished_comparison(world)
    target.ask("migrate", "start", "old", "bucket")
    source.intercept = lambda _key, _query: None
    copy(target)
    assert_report(target, verify(target, status=1), [("first", "differs", "contents")])


def mock_a_finding_outlives_the_address(world):
    source, target = unfinished_comparison(world)
    target.connect(MockSource(world, source.versions), "--replace", "--moved")
    until("the end of the dropped job", lambda: {job["state"] for job in target.ask("job", "list")["jobs"]} == {"done", "canceled"})
    assert_report(target, verify(target, status=1), [("first", "differs", "contents")])
    has(target.attempt("migrate", "status").stdout, ["does not repair a version's contents"])
    target.boto.delete_object(Bucket="bucket", Key="first", VersionId="null")
    target.boto.put_object(Bucket="bucket", Key="first", Body=b"right")
    verify(target)


def mock_a_comparison_reads_the_new_address(world):
    source = MockSource(world, [Version("first", [b"one"])])
    moved = MockSource(world, [*source.versions, Version("second", [b"two"])])
    target = target_of(world, source)
    copy(target)
    for _ in range(3):  # An address is cached for only a second, which one round could miss.
        target.connect(source, "--replace", "--moved")
        verify(target)
        target.connect(moved, "--replace", "--moved")
        equal(verify(target, status=1)["failures"]["missing"], 1)


def mock_commands_do_not_lose_to_the_worker(world):
    """Each start cancels a short job, often just while its worker ends it."""
    target = target_of(world, MockSource(world, [Version("key", [b"contents"])]))
    copy(target)
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda options: target.ask("migrate", "start", "old", "bucket", *options), [[], ["--prune"]] * 50))
    copy(target)
    verify(target)


def mock_a_failed_probe_grants_no_right(world):
    source = MockSource(world, [Version("first", [b"one"]), Version("second", [b"two"])])
    target = target_of(world, source)
    copy(target)
    failures = iter([refusal(500, "InternalError")])
    source.intercept = lambda _, query: "tagging" in query and next(failures, refusal(403, "AccessDenied"))
    has(verify(target, status=1)["why"], ["s3:GetObjectTagging"])


def mock_keys_and_errors_are_escaped(world):
    hostile = "\x1b[2J\x9b\u202e\nFORGED"
    target = target_of(world, MockSource(world, [Version(hostile, [b"one"], spoil=lambda _: refusal(403, hostile))]))
    for words in (["start", "old", "--wait"], ["verify", "old"], ["status", "--wait"]):
        text = target.text("migrate", *words, status=1)
        has(text, "FORGED")
        equal(re.findall("[\x1b\x9b\u202e]|^FORGED", text, re.M), [], f"unescaped text of {words}")


def mock_aws_keeps_its_order_within_a_second(world):
    ids = [base64.b64encode(os.urandom(24), b"._").decode() for _ in range(1100)]
    versions = [Version("a key+", [] if number % 50 else [name.encode(), b"!"], name) for number, name in enumerate(ids)]
    source = MockSource(world, versions[3:], page_rows=51)
    target = target_of(world, source)
    copy(target)
    source.versions = versions
    copy(target)
    equal(verify(target, "--bytes")["done"], len(ids), "verified versions")
    target.ask("migrate", "finish", "old")
    equal([row["VersionId"] for row in version_rows(target.boto)], ids, "the order")
    equal(read(target, "a key+", PartNumber=1), ids[0].encode(), "the first part")


def mock_a_bad_listing_verifies_nothing(world):
    source = MockSource(world, [Version("key", [b"text"])])
    target = target_of(world, source)
    copy(target)
    stuck = document("ListVersionsResult", "<IsTruncated>true</IsTruncated><NextKeyMarker>a</NextKeyMarker>")
    for answer in (Answer(200, b"<html/>"), document("ListVersionsResult"), stuck, refusal(403, "AccessDenied")):
        source.intercept = lambda _, query, answer=answer: "versions" in query and answer
        has(verify(target, status=1)["why"], ["cannot be read"])
        target.text("migrate", "finish", "old", status=1)
    source.intercept = lambda _, query: "versions" in query and document("ListVersionsResult", "<IsTruncated>false</IsTruncated>")
    copy(target, "--prune")
    assert_report(target, verify(target, status=1), [("key", "extra", "no longer")])


def mock_nothing_is_lost_silently(world):
    versions = [Version("key", [b"%d" % number], f"{number:032x}") for number in range(1, 6)] + [Version("parts", [b"one", b"two"])]
    source, hidden = MockSource(world, versions, page_rows=2), Version("key/hidden", [b"hidden"])

    def quirks(key, query):
        """Each page begins with a "latest" version, no header counts the tags, and one key is in no listing."""
        if "versions" in query:
            return Answer(body=re.sub(rb"<IsLatest>\w+", b"<IsLatest>true", source.listing(query).body, count=1))
        if key == "parts" and "tagging" in query:
            return document("Tagging", "<TagSet><Tag><Key>color</Key><Value>red</Value></Tag></TagSet>")
        return key == hidden.key and "tagging" not in query and hidden.answer(0, None)
    source.intercept = quirks
    target = target_of(world, source)
    equal(copy(target)["done"], len(versions), "copied versions")
    equal(target.boto.get_object_tagging(Bucket="bucket", Key="parts")["TagSet"], [{"Key": "color", "Value": "red"}], "the tags")
    equal(target.s3().request("DELETE", "/bucket/key/hidden", "tagging=").status, 503, "a change of the key that is not listed")
    equal(target.boto.head_object(Bucket="bucket", Key=hidden.key)["ContentLength"], 6, "its size afterwards")
    assert_report(target, verify(target, status=1), [(hidden.key, "missing", "does not list")])
    failures = iter([refusal(503, "SlowDown")])
    source.intercept = lambda _, query: "tagging" in query and next(failures, refusal(403, "AccessDenied"))
    has(verify(target, status=1)["why"], ["s3:GetObjectTagging"])


CASES = (everything_arrives_from_cairn, everything_arrives_from_minio, everything_arrives_from_seaweedfs, pages_of_minio_lose_nothing,
         pages_of_seaweedfs_lose_nothing, an_etag_that_is_no_md5_does_no_harm, a_repeated_start_copies_the_difference,
         a_repeated_start_from_minio, changes_made_here_are_no_differences, a_crash_keeps_the_copied_parts, an_overtaken_upload_is_aborted,
         abandoning_leaves_no_upload, an_outage_is_waited_out, full_disks_are_waited_out, gateways_share_the_bandwidth,
         mock_bad_objects_are_reported, mock_only_bytes_show_other_contents, mock_aws_keeps_its_order_within_a_second,
         mock_a_bad_listing_verifies_nothing, locks_that_cannot_be_read_stop_the_copy, small_pages_of_seaweedfs_are_in_order,
         mock_nothing_is_lost_silently, mock_other_contents_are_not_forgotten, mock_a_failed_probe_grants_no_right,
         mock_a_canceled_comparison_keeps_its_finding, mock_a_finding_outlives_the_address, mock_a_comparison_reads_the_new_address,
         mock_keys_and_errors_are_escaped, mock_commands_do_not_lose_to_the_worker)

if __name__ == "__main__":
    run_cases("migration_copying", {case.__name__: case for case in CASES})
