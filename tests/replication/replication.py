#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Replication (docs/guides/replicate.md) between real servers, and to a real MinIO, which comes from conda-forge.

    tests/replication/replication.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files. Two clusters under faults: replication_chaos.py.
"""
import base64
import datetime
import json
import os
import socket
import subprocess
import time

from tests.harness.conda import programs
from tests.harness.ports import free_port
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.quotas.quota_world import sample
from tests.replication.replica_world import (MIB, Link, Partner, assert_equal, client, code_of, content, days, replicate, rule, rules_put,
                                             upload, versioned)

B = {"Bucket": "bucket"}
TAG = "<Tag><Key>copy</Key><Value>yes</Value></Tag>"
ODD_KEYS = ("a b+c&d=e?f#g%41", "ü/€/😀", "../dots/./x", "//slashes//", "k" * 1024)


def pair(world, *more, lock=False):
    here, there = Partner(world, "here"), Partner(world, "there")
    link = Link(there.port)
    for store in (here, there):
        versioned(store.boto, lock=lock)
    here.remote("far", link.url, there.keys, *more)
    return here, there, link


def put(s3, key, body=b"x", **more):
    return s3.put_object(**B, Key=key, Body=body, **more)["VersionId"]


def tag(s3, key, version, **tags):
    s3.put_object_tagging(**B, Key=key, VersionId=version,
                          Tagging={"TagSet": [{"Key": name, "Value": value} for name, value in tags.items()]})


def retain(s3, key, version, mode, count, **more):
    s3.put_object_retention(**B, Key=key, VersionId=version, Retention={"Mode": mode, "RetainUntilDate": days(count)}, **more)


def state(s3, key, **more):
    return s3.head_object(**B, Key=key, **more).get("ReplicationStatus")


def keys(s3, bucket="bucket"):
    return [row["Key"] for row in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


def of_every_kind(s3):
    for key in ODD_KEYS:
        put(s3, key, key.encode())
    for size in (0, 1, 5000, 300000, 3 * MIB):
        put(s3, "sizes", os.urandom(size), ContentType="text/x", CacheControl="no-cache", Metadata={"size": str(size)}, Tagging="a=b%20c")
    put(s3, "summed", b"summed", ChecksumAlgorithm="SHA256")
    upload(s3, "parts", (5 * MIB, 5 * MIB + 1, 3), Metadata={"of": "parts"})
    upload(s3, "summed parts", (5 * MIB, 70000), ChecksumAlgorithm="CRC32")
    put(s3, "locked", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=days(1), ObjectLockLegalHoldStatus="ON")
    s3.copy_object(**B, Key="copied", CopySource="bucket/sizes")
    put(s3, "deleted")
    s3.delete_object(**B, Key="deleted")


def a_version_is_the_same_there(world):
    here, there, link = pair(world, lock=True)
    has(here.output("remote", "test", "far"), "accepts the keys")
    put(here.boto, "older")
    link.cut()
    replicate(here.s3(), rule("far", everything=True))
    of_every_kind(here.boto)
    here.ask("bucket", "etag", "bucket", "opaque")
    put(here.boto, "opaque", os.urandom(100000))
    upload(here.boto, "opaque parts", (5 * MIB, 1))
    long = put(here.boto, "long tags")
    tag(here.boto, "long tags", long, **{f"{number}" * 128: "ä" * 256 for number in range(10)})
    shown = here.becomes("waiting")
    owed = [row for key, rows in content(here.boto).items() if key != "older" for row in rows]
    equal((shown["pending"], shown["pending_bytes"], shown["reason"]), (len(owed), sum(row.get("ContentLength", 0) for row in owed), "away"), "lag")
    equal((state(here.boto, "sizes"), state(here.boto, "older")), ("PENDING", None), "while it is away")
    has(here.output("status", "--verbose"), "Replication   bucket -> far/bucket")
    link.cut(False)
    equal(here.becomes("current")["copied"], len(owed), "copied")
    equal((state(here.boto, "sizes"), state(there.boto, "sizes")), ("COMPLETED", "REPLICA"), "status")
    assert_equal({key: rows for key, rows in content(here.boto).items() if key != "older"}, content(there.boto, page=2), "the first copy")
    equal(there.boto.head_object(**B, Key="parts", PartNumber=2)["ContentLength"], 5 * MIB + 1, "its parts")

    sizes, locked = ([row["id"] for row in content(here.boto)[key]] for key in ("sizes", "locked"))
    tag(here.boto, "sizes", sizes[1], other="tag")
    here.boto.delete_object_tagging(**B, Key="sizes", VersionId=sizes[2])
    here.boto.delete_object(**B, Key="sizes", VersionId=sizes[0])
    here.boto.delete_object(**B, Key="deleted", VersionId=content(here.boto)["deleted"][1]["id"])
    retain(here.boto, "locked", locked[0], "GOVERNANCE", 2)
    here.boto.put_object_legal_hold(**B, Key="locked", LegalHold={"Status": "OFF"})
    here.becomes("current")
    before = link.bytes
    here.ask("replication", "resync", "bucket")
    equal(here.becomes("current")["copied"], len(owed) + 1, "a resync sends the older one alone")
    true(link.bytes - before < 100000, f"a resync took {link.bytes - before} bytes")
    assert_equal(content(here.boto), content(there.boto), "after changes")
    equal(sample(here.all_metrics(), "cairn_replication_copied_total"), len(owed) + 1, "metric")
    for store in (here, there):
        store.ask("fsck")
        store.stop()


def rules_choose(world):
    here, there, link = pair(world)
    versioned(there.boto, "second")
    put(here.boto, "logs/old")
    put(here.boto, "tagged/old", Tagging="copy=yes")
    here.boto.put_bucket_replication(**B, ReplicationConfiguration={"Role": "arn:aws:iam::000000000000:role/far", "Rules": [
        {"Priority": 1, "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "DeleteMarkerReplication": {"Status": "Disabled"},
         "ExistingObjectReplication": {"Status": "Enabled"}, "Destination": {"Bucket": "arn:aws:s3:::bucket"}},
        {"Priority": 2, "Status": "Enabled", "Filter": {"Prefix": "logs/cold/"}, "DeleteMarkerReplication": {"Status": "Enabled"},
         "Destination": {"Bucket": "arn:aws:s3:::bucket", "StorageClass": "STANDARD_IA"}},
        {"Priority": 3, "Status": "Enabled", "Filter": {"Tag": {"Key": "copy", "Value": "yes"}},
         "DeleteMarkerReplication": {"Status": "Disabled"}, "Destination": {"Bucket": "arn:aws:s3:::second"}},
        {"Priority": 4, "Status": "Disabled", "Filter": {}, "DeleteMarkerReplication": {"Status": "Disabled"},
         "Destination": {"Bucket": "arn:aws:s3:::second"}}]})
    equal(len(here.boto.get_bucket_replication(**B)["ReplicationConfiguration"]["Rules"]), 4, "rules")
    made = {key: put(here.boto, key, **more) for key,
            more in (("logs/a", {}), ("logs/both", {"Tagging": "copy=yes&x=y"}), ("logs/cold/b", {}),
                                                             ("logs/cold/c", {}), ("other", {"Tagging": "copy=no"}), ("logs/gone", {}))}
    here.becomes("current")
    link.cut()
    tag(here.boto, "retagged", put(here.boto, "retagged", Tagging="copy=yes"), copy="before it has gone")
    link.cut(False)
    tag(here.boto, "logs/a", made["logs/a"], copy="yes")
    tag(here.boto, "other", made["other"], copy="yes")
    tag(here.boto, "logs/both", made["logs/both"], copy="no more")
    here.boto.delete_object(**B, Key="logs/a")
    here.boto.delete_object(**B, Key="logs/cold/c")
    here.boto.delete_object(**B, Key="logs/gone", VersionId=made["logs/gone"])
    here.becomes("current")
    equal((keys(there.boto), keys(there.boto, "second")),
          (["logs/a", "logs/both", "logs/cold/b", "logs/gone", "logs/old"], ["logs/both", "retagged"]), "there")
    equal(there.boto.get_object_tagging(Bucket="second", Key="logs/both")["TagSet"], [{"Key": "copy", "Value": "no more"}], "its tags")
    equal((there.boto.head_object(**B, Key="logs/cold/b")["StorageClass"], state(here.boto, "other")), ("STANDARD_IA", None),
          "class, status")
    equal(code_of(here.boto.put_bucket_versioning, **B, VersioningConfiguration={"Status": "Suspended"}), "InvalidBucketState", "suspend")
    has(here.output("remote", "remove", "far", status=1), "the bucket bucket is replicated to it")
    here.boto.delete_bucket_replication(**B)
    equal((state(here.boto, "logs/both"), here.ask("journal")["readers"]), ("COMPLETED", []), "without rules")
    here.ask("remote", "remove", "far")
    here.stop()


def what_is_wrong_is_refused(world):
    here = Partner(world, "here", "--forbid-targets", "127.0.0.2/32")
    raw, keys_of = here.s3(), ("access-key=a", "secret-key=unsaid")
    here.boto.create_bucket(**B)
    for words, said in ((("http://h/bucket", *keys_of), "rules name the buckets"), (("http://h", "access-key=a"), "secret-key"),
                        (("ftp://h", *keys_of), "https://"), *((("http://h", *keys_of, f"bandwidth={rate}"), "'bandwidth' must be")
                                                                for rate in ("fast", "1", "8-8=1M", "8-25=1M", "1M,2M", "8-9=1M,"))):
        has(here.output("remote", "add", "far", *words, status=1), said)
    with socket.create_server(("127.0.0.2", 0)) as forbidden:
        here.remote("far", f"http://127.0.0.2:{forbidden.getsockname()[1]}", ("a", "unsaid"))
        has(here.output("remote", "test", "far", status=1), "--forbid-targets")
    here.remote("far", here.url, ("a", "unsaid"), "--replace")
    has(here.output("remote", "test", "far", status=1), "InvalidAccessKeyId")
    true("unsaid" not in here.output("remote", "list") + here.log, "a secret is shown")
    equal((rules_put(raw, rule("far")).code, here.ask("target", "list")["targets"]), ("InvalidRequest", []), "without versioning")
    here.boto.put_bucket_versioning(**B, VersioningConfiguration={"Status": "Enabled"})
    for rules, code in (([], "MalformedXML"), ([rule("nobody")], "InvalidRequest"), ([rule("far", "No_Bucket")], "InvalidArgument"),
                        ([rule("far"), rule("far")], "InvalidRequest"), ([rule("far", match=TAG, everything=True)], "InvalidRequest"),
                        ([rule("far", match=f"<Prefix/>{TAG}")], "MalformedXML"), ([rule("far", more="<Account>1</Account>")], "InvalidArgument"),
                        ([rule("far", f"bucket{number}", priority=number) for number in range(8)], "InvalidRequest")):
        equal(rules_put(raw, *rules).code, code, f"{rules}")
    has(here.output("replication", "resync", "bucket", status=1), "no such destination")
    here.remote("far", here.url, here.keys, "--replace")
    replicate(raw, rule("far"))
    put(here.boto, "k")
    until("it is told", lambda: "the source bucket itself" in (here.destination()["error"] or ""))
    for header in ("", "AAAA", "not base64"):
        equal(raw.put("bucket", "k", b"x", {"x-amz-cairn-replica": header}).code, "InvalidArgument", f"the manifest {header!r}")
    equal(raw.request("PUT", "/bucket/k", "tagging=", b"", {"x-amz-cairn-replica": "AAAA"}).code, "NotImplemented", "where none belongs")
    here.stop()


def uint(number):
    return bytes((number >> shift & 0x7f) | (0x80 if number >> shift + 7 else 0) for shift in range(0, number.bit_length(), 7))


def manifest(flags=0, time_ms=1, attributes=bytes(5)):
    whole = bytes([1, flags]) + os.urandom(16).hex().encode() + uint(time_ms) + bytes(10) + attributes
    return {"x-amz-cairn-replica": base64.b64encode(whole).decode()}


def locked(count):
    return manifest(attributes=bytes([0, 0, 2, 0]) + uint(int(days(count).timestamp() * 1000)))


def a_replica_takes_rights(world):
    here = Partner(world, "here")
    versioned(here.boto, lock=True)
    put(here.boto, "first")
    put(here.boto, "between")
    version = put(here.boto, "k")

    def user(name, allowed, denied="s3:GetObjectTorrent", **condition):
        path = os.path.join(world.base, f"{name}.json")
        with open(path, "w", encoding="utf-8") as file:
            json.dump({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": allowed, "Resource": "*"},
                                                              {"Effect": "Deny", "Action": denied, "Resource": "*", **condition}]}, file)
        here.ask("policy", "put", name, path)
        made = here.ask("user", "create", name, "--policy", name, "--account", "root")
        return here.s3(made["access_key"], made["secret_key"])

    writer, careful = user("writer", ["s3:PutObject", "s3:DeleteObject"]), user("careful", "s3:*",
                                                                                ["s3:DeleteObjectVersion", "s3:PutObjectLegalHold"])
    modest = user("modest", "s3:*", "s3:PutObjectRetention",
                  Condition={"NumericGreaterThan": {"s3:object-lock-remaining-retention-days": "30"}})
    for what, answer, wanted in (
            ("no replica", writer.put("bucket", "other", b"x"), 200),
            ("no s3:ReplicateObject", writer.put("bucket", "k", b"x", manifest()), 403),
            ("no s3:ReplicateDelete", writer.request("DELETE", "/bucket/k", "", b"", manifest()), 403),
            ("a delete that is denied", careful.request("DELETE", "/bucket/k", f"versionId={version}", b"", manifest()), 403),
            ("a hold that is denied", careful.put("bucket", "k", b"x", manifest(attributes=bytes([0, 0, 0, 1, 0]))), 403),
            ("a lock of 29 days", modest.put("bucket", "k", b"x", locked(29)), 200),
            ("a lock of 32 days", modest.put("bucket", "k", b"x", locked(32)), 403),
            ("a mirror that is not root", careful.put("bucket", "k", b"x", manifest(flags=1)), 403),
            ("a null version of no mirror", here.s3().put("bucket", "k", b"x", manifest(flags=2)), 400),
            ("of next week", careful.put("bucket", "k", b"x", manifest(time_ms=int(days(7).timestamp() * 1000))), 400),
            ("below the first version", careful.put("bucket", "first", b"x", manifest()), 200),
            ("of long ago", careful.put("bucket", "k", b"x", manifest()), 200)):
        equal(answer.status, wanted, f"{what}: {answer.body}")
    equal(here.boto.head_object(**B, Key="k")["VersionId"], version, "the current version")
    here.stop()


def a_policy_that_demands_tags_takes_tagged_replicas(world):
    here, there = Partner(world, "here"), Partner(world, "there")
    for store in (here, there):
        versioned(store.boto)
    there.boto.put_bucket_policy(**B, Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Deny", "Principal": "*", "Action": ["s3:PutObject", "s3:ReplicateObject"], "Resource": "arn:aws:s3:::bucket/*",
        "Condition": {"StringNotEquals": {"s3:RequestObjectTag/team": "a"}}}]}))
    here.remote("far", there.url, there.keys)
    replicate(here.s3(), rule("far"))

    def outcome(key):
        return until(key, lambda: (status := here.boto.head_object(**B, Key=key)["ReplicationStatus"]) != "PENDING" and status)

    for key, size, tags, wanted in (("small", 1, "team=a", "COMPLETED"), ("large", 2 * MIB, "team=a", "COMPLETED"),
                                    ("other", 1, "team=b", "FAILED")):
        put(here.boto, key, bytes(size), Tagging=tags)
        equal(outcome(key), wanted, key)
    here.boto.put_object_tagging(**B, Key="small", Tagging={"TagSet": [{"Key": "team", "Value": "b"}]})
    equal(outcome("small"), "FAILED", "a change to a denied tag")


def both_sides_write(world):
    here, there, link = pair(world, lock=True)
    back = Link(here.port)
    there.remote("near", back.url, here.keys)
    replicate(here.s3(), rule("far", everything=True))
    replicate(there.s3(), rule("near", everything=True))
    shared = put(here.boto, "shared")
    here.becomes("current")
    link.cut()
    back.cut()
    written = []
    for number in range(60):
        written.append(put((here, there, there)[number % 3].boto, "k", f"{number}".encode()))
        time.sleep(0.001)  # within one millisecond, the order of the buckets decides
    here.boto.delete_object(**B, Key="k")
    time.sleep(0.001)
    last = put(there.boto, "k", b"last")
    tag(here.boto, "shared", shared, by="here")
    tag(there.boto, "shared", shared, by="there")
    retain(here.boto, "shared", shared, "COMPLIANCE", 3)
    retain(there.boto, "shared", shared, "COMPLIANCE", 2)
    link.cut(False)
    back.cut(False)
    for store in (here, there, here, there):
        store.becomes("current")
    found = content(here.boto)
    assert_equal(found, content(there.boto, page=7), "both sides")
    equal(([row["id"] for row in found["k"] if "marker" not in row], found["k"][0]["latest"]), ([last, *reversed(written)], True), "by their times")
    equal((found["shared"][0]["tags"], found["shared"][0]["ObjectLockRetainUntilDate"] > days(2)), ([("by", "there")], True), "later tags, longer lock")
    there.boto.delete_object(**B, Key="k", VersionId=written[0])
    here.boto.delete_object(**B, Key="k", VersionId=last)
    for store in (here, there, here, there):
        store.becomes("current")
    assert_equal(content(here.boto), content(there.boto), "after deletes")
    equal(code_of(there.boto.head_object, **B, Key="k"), "404", "the marker is on top")
    equal((here.destination()["copied"], there.destination()["copied"]), (22, 41), "nothing went back")
    for store in (here, there):
        store.ask("fsck")
        store.stop()


def each_side_keeps_its_own_rules(world):
    here, there = Partner(world, "here", "--lifecycle-day", "1s"), Partner(world, "there")
    for store, other in ((here, there), (there, here)):
        versioned(store.boto, lock=store is there)
        store.remote("other", other.url, other.keys)
    there.boto.put_object_lock_configuration(**B, ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 30}}})
    for store in (here, there):
        replicate(store.s3(), rule("other", everything=True))
    version = put(here.boto, "k")
    here.becomes("current")
    tag(there.boto, "k", version, by="there")
    there.becomes("current")
    equal([(row["tags"], row.get("ObjectLockMode")) for store in (here, there) for row in content(store.boto)["k"]],
          [([("by", "there")], None), ([("by", "there")], "COMPLIANCE")], "a default retention")
    here.boto.put_bucket_lifecycle_configuration(**B, LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}]})
    until("it expires", lambda: not keys(here.boto))
    here.ask("replication", "resync", "bucket")
    here.becomes("current")
    equal(keys(there.boto), ["k"], "after a marker of lifecycle")
    here.stop()


def it_converges_alone(world):
    here, there, link = pair(world)
    here.ask("journal", "limit", "--size", "64KiB")
    made = there.ask("user", "create", "copier", "--policy", "readwrite", "--account", "root")
    here.remote("far", link.url, (made["access_key"], made["secret_key"]), "--replace")
    replicate(here.s3(), rule("far"))
    link.cut()
    raw = here.s3()
    for number in range(700):
        equal(raw.put("bucket", f"{number % 100}/{'long' * 30}", f"{number}".encode()).status, 200, "put")
    until("the journal drops changes", lambda: here.destination()["changes_dropped"] > 0)
    there.ask("quota", "set", "bucket", "bucket", "--objects", "10")
    link.cut(False)
    until("it is full", lambda: here.destination()["reason"] == "full")
    there.ask("user", "delete", "copier", "--force")
    there.ask("quota", "remove", "bucket", "bucket")
    until("the keys are not known", lambda: here.destination()["reason"] == "keys")
    here.remote("far", link.url, there.keys, "--replace")
    until("it goes on", lambda: here.destination()["pending"] < 650)
    for store in (here, there):
        store.kill()
    for store in (here, there):
        store.start()
    shown = here.becomes("current")
    equal((shown["pending"], shown["failed"], shown["lag_seconds"]), (0, 0, 0), "lag")
    assert_equal(content(here.boto), content(there.boto), "at the end")
    has(here.output("replication", "status"), ["bucket -> far/bucket: current", "full ", "keys ", "Dropped"])
    here.stop()


def a_refusal_holds_up_no_other(world):
    here, there, link = pair(world)
    there.boto.put_bucket_policy(**B, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::bucket/no/*"}]}))
    replicate(here.s3(), rule("far"))
    for key in ("no/1", "yes/1", "no/2", "yes/2"):
        put(here.boto, key)
    shown = here.becomes("incomplete")
    equal((shown["failed"], shown["reason"], keys(there.boto), state(here.boto, "no/1")), (2, "denied", ["yes/1", "yes/2"], "FAILED"),
          "refused")
    has(here.output("replication", "status"), ["2 objects; to retry now", "denied: 403 AccessDenied"])
    until("a retry is planned", lambda: here.destination()["retry"])
    there.boto.delete_bucket_policy(**B)
    here.ask("replication", "resync", "bucket", "--failed")
    here.becomes("current")
    equal(state(here.boto, "no/1"), "COMPLETED", "after a retry")

    parts = []
    link.watch = lambda data: b"partNumber=" not in data[:200] or parts.append(data) or len(parts) != 2
    upload(here.boto, "parts", (5 * MIB, 5 * MIB, 1))
    here.becomes("current")
    equal([part.split(b"partNumber=")[1][:1] for part in parts], [b"1", b"2", b"2", b"3"], "a part that fails is sent again, alone")
    assert_equal(content(here.boto), content(there.boto), "at the end")
    here.stop()


def bandwidth_is_kept(world):
    hour = datetime.datetime.now(datetime.UTC).hour
    here, there, link = pair(world, f"bandwidth={(hour + 3) % 24}-{(hour + 4) % 24}=10kB,{hour}-{(hour + 2) % 24}=1MiB,1GiB")
    for number in range(6):
        put(here.boto, f"{number}", bytes(MIB // 2))
    began = time.monotonic()
    replicate(here.s3(), rule("far", existing=True))
    here.becomes("current")
    true(time.monotonic() - began > 2.8, f"3 MiB at 1 MiB a second took {time.monotonic() - began:.1f} s")
    before = link.bytes
    upload(here.boto, "long", (60 * MIB, 1))
    until("it is on its way", lambda: link.bytes > before + MIB // 2)
    here.stop()
    true(link.bytes - before < 60 * MIB, "a stop waits for a transfer")
    equal(there.boto.list_multipart_uploads(**B).get("Uploads"), None, "uploads that are left there")


def without_names(found):
    """What another store keeps of a version. It tells no order of markers but that of the newest."""
    def kept(row):
        metadata = {name: value for name, value in row.get("Metadata", {}).items() if name != "cairn-source-version"}
        return {**{name: value for name, value in row.items() if name not in ("time", "ChecksumCRC32", "ChecksumSHA256")}, "id": None,
                "Metadata": metadata}
    return {key: [kept(row) for row in rows] for key, rows in found.items()}


def to_minio(world):
    port, names = free_port(), ("minio-root", "minio-root-secret")
    with open(os.path.join(world.base, "minio.log"), "wb") as log:
        minio = subprocess.Popen([os.path.join(programs("minio-server"), "minio"), "server", "--address", f"127.0.0.1:{port}",
                                  world.dir("minio")],
                                 env=world.environment({"MINIO_ROOT_USER": names[0], "MINIO_ROOT_PASSWORD": names[1],
                                                        "MINIO_BROWSER": "off",
                                                        "MINIO_UPDATE": "off"}), stdout=log, stderr=log)
    try:
        here, there = Partner(world, "here"), client(port, *names)
        versioned(here.boto, lock=True)
        old = [put(here.boto, "old", f"{number}".encode()) for number in range(3)]
        link = Link(port)
        here.remote("minio", link.url, names)
        replicate(here.s3(), rule("minio", everything=True))
        put(here.boto, "old", b"newest")
        until("MinIO says that the bucket is not there", lambda: here.destination()["reason"] == "bucket")
        of_every_kind(here.boto)  # while it waits, so that each key is listed first: MinIO takes a PUT of //slashes//, but no listing
        versioned(there, lock=True)
        crowded = put(here.boto, "crowded", Metadata={"much": "m" * 2000})
        shorter, ended = (put(here.boto, key, ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=days(9))
                          for key in ("shorter", "ended"))
        shown = here.becomes("incomplete")
        refused = [key for key in ODD_KEYS if state(here.boto, key) == "FAILED"]
        true(shown["failed"] == len(refused) and ODD_KEYS[0] not in refused, f"keys that MinIO takes: {shown}")
        found = content(here.boto)
        for key in refused:
            here.boto.delete_object(**B, Key=key, VersionId=found[key][0]["id"])
        tag(here.boto, "sizes", found["sizes"][1]["id"], other="tag")
        here.boto.delete_object(**B, Key="sizes", VersionId=found["sizes"][2]["id"])
        here.boto.delete_object(**B, Key="deleted", VersionId=found["deleted"][1]["id"])
        here.boto.delete_object(**B, Key="copied")
        retain(here.boto, "locked", found["locked"][0]["id"], "GOVERNANCE", 2)
        here.boto.put_object_legal_hold(**B, Key="locked", LegalHold={"Status": "OFF"})
        tag(here.boto, "crowded", crowded, other="tag")
        retain(here.boto, "shorter", shorter, "GOVERNANCE", 1, BypassGovernanceRetention=True)
        here.boto.put_object_retention(**B, Key="ended", VersionId=ended, Retention={}, BypassGovernanceRetention=True)
        puts = []  # the way is cut when the old ones are there, and the newest is not yet above them
        link.watch = lambda data: not data.startswith(b"PUT /bucket/old ") or puts.append(data) or len(puts) != len(old) + 1
        for _ in range(2):
            here.becomes("current")
            here.ask("replication", "resync", "bucket")
        here.becomes("current")
        mine, theirs = without_names(content(here.boto)), without_names(content(there))
        equal([row["bytes"] for row in theirs.pop("old")], [row["bytes"] for row in mine["old"] + mine.pop("old")[:1]], f"the newest again, above {old}")
        assert_equal(mine, theirs, "MinIO")
        put(here.boto, "report", b"without a slash")
        here.becomes("current")
        put(here.boto, "/report", b"with a slash")
        here.boto.delete_object(**B, Key="/report")
        has(here.becomes("incomplete")["error"], "leading slash")
        equal(there.get_object(**B, Key="report")["Body"].read(), b"without a slash", "the key that MinIO takes it for")
        here.stop()
    finally:
        minio.kill()
        minio.wait()


CASES = {case.__name__: case for case in (
    a_version_is_the_same_there, rules_choose, what_is_wrong_is_refused, a_replica_takes_rights, both_sides_write,
    each_side_keeps_its_own_rules, it_converges_alone, a_policy_that_demands_tags_takes_tagged_replicas,
    a_refusal_holds_up_no_other, bandwidth_is_kept, to_minio)}

if __name__ == "__main__":
    run_cases("replication", CASES)
