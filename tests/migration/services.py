#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Other services as sources and as tiers: real Ceph RGW, Garage, MinIO and SeaweedFS servers, and MOCKS of AWS, Google, B2 and R2."""
import concurrent.futures
import dataclasses
import functools
import gzip
import json
import os

from tests.harness.s3http import S3
from tests.harness.server_world import run_cases
from tests.migration.bucket_comparison import assert_equals_model
from tests.migration.migration_world import (MIB, ODD_KEYS, Minio, Target, assert_same_bucket, code_of, days, equal, has, put_parts, true,
                                             until, versioned)
from tests.migration.mock_clouds import B2, R2, Aws, Google, GoogleUnversioned
from tests.migration.mock_source import Version
from tests.migration.real_services import Ceph, Garage, SeaweedFs

PACKED = gzip.compress(b"let x = 1;\n" * 500)
PARTITIONS = [f"events/hour=2026-01-01 10%3A00%3A00/part-{number:04}" for number in range(1100)]  # as Hive names them; over one page


def read(target, key, bucket="bucket", **settings):
    return target.boto.get_object(Bucket=bucket, Key=key, **settings)["Body"].read()


def keys_of(s3, bucket):
    return [row["Key"] for page in s3.get_paginator("list_objects_v2").paginate(Bucket=bucket) for row in page.get("Contents", [])]


def begin(world, source, bodies):
    """Plans and starts a migration, and reads `bodies` from the source through the target."""
    target = Target(world)
    target.connect(source)
    for plan in target.ask("migrate", "plan", "old")["buckets"]:
        equal([row for row in plan["problems"] if row["blocks"] or row["setting"] == "sample"], [], f"problems of {plan['bucket']}")
        true(plan["sampled"] > 0, "the plan has read objects")
    target.ask("migrate", "start", "old", "--paused")
    for key, body in bodies.items():
        true(read(target, key, ChecksumMode="ENABLED") == body, f"{key} before the copy")
        true(read(target, key, Range="bytes=1-2") == body[1:3], f"a range of {key}")
    equal(target.boto.get_object_tagging(Bucket="bucket", Key="packed")["TagSet"], [], "tags before the copy")
    count = target.boto.head_object(Bucket="bucket", Key="parts", PartNumber=1)["PartsCount"]
    true(b"".join(read(target, "parts", PartNumber=number + 1) for number in range(count)) == bodies["parts"], "the joined parts")
    return target


def finish(target):
    """Returns the texts of what is proved, and of what is not."""
    target.ask("migrate", "resume", "old", "--wait")
    target.ask("migrate", "verify", "old", "--bytes")
    proved, _, unproved = target.text("migrate", "finish", "old").partition("Not proved:")
    has(proved, ["byte by byte", "second kind of listing"])
    return proved, unproved


def fill_versions(s3):
    versioned(s3, "versions", lock=True)
    for key in ("deleted", "twice", "twice", *ODD_KEYS[:3]):
        s3.put_object(Bucket="versions", Key=key, Body=os.urandom(100), ContentType="text/plain", Metadata={"color": "blue"}, Tagging="a=1")
    s3.delete_object(Bucket="versions", Key="deleted")
    s3.put_object(Bucket="versions", Key="locked", Body=b"text", ContentType="text/plain", ObjectLockMode="GOVERNANCE",
                  ObjectLockRetainUntilDate=days(2), ObjectLockLegalHoldStatus="ON")


def real_source(service, world):
    source, bodies = service(world), {key: os.urandom(300_000) for key in ODD_KEYS[:3]}
    source.boto.create_bucket(Bucket="bucket")
    with concurrent.futures.ThreadPoolExecutor(1 if service is SeaweedFs else 8) as pool:  # it fails some concurrent PUTs
        list(pool.map(lambda key: source.boto.put_object(Bucket="bucket", Key=key, Body=bodies.get(key, b"row")), [*PARTITIONS, *bodies]))
    bodies |= {"parts": os.urandom(11 * MIB), "packed": PACKED}
    source.boto.put_object(Bucket="bucket", Key="packed", Body=PACKED, ContentEncoding="gzip")
    parts = [bodies["parts"][at:at + 5 * MIB] for at in range(0, 11 * MIB, 5 * MIB)]
    put_parts(source.boto, "bucket", "parts", parts, ChecksumAlgorithm="CRC32")
    if service is not Garage:
        fill_versions(source.boto)
    target = begin(world, source, bodies)
    equal(keys_of(target.boto, "bucket"), sorted([*PARTITIONS, *bodies]), "keys before the copy")
    proved, unproved = finish(target)
    source.link.assert_only_read()
    equal(keys_of(target.boto, "bucket"), sorted([*PARTITIONS, *bodies]), "keys")
    for key, body in bodies.items():
        true(read(target, key, ChecksumMode="ENABLED") == body, key)
    if service is Garage:
        has(unproved, ["tags:", "old versions:"])
    else:
        assert_same_bucket(source.boto, target.boto, "versions")
    if service is Ceph:
        true("own count agrees" in proved and "the total" not in unproved, proved + unproved)


def mock_source(service, world):
    versions = [Version("packed", [PACKED], headers={"Content-Encoding": "gzip", "x-amz-meta-color": "blue"}),
                Version("parts", [b"first", b"second", b"third"]),
                *(Version(key, [b"odd key"], tags={"a": "1"} if service.has_tags else {}) for key in ODD_KEYS[:3])]
    bodies = {version.key: b"".join(version.parts) for version in versions}
    if service.is_versioned:
        versions += [Version("deleted", []), *(Version(key, [os.urandom(9)]) for key in ["deleted"] + ["edited"] * 5)]
    for age, version in enumerate(versions):
        version.id = service.version_id(len(versions) - age)
    source = service(world, versions, page_rows=3)
    target = begin(world, source, bodies)
    finish(target)
    model = [dataclasses.replace(version, id=version.id if service.is_versioned else "null") for version in source.versions]
    if service.is_versioned and not service.has_markers:
        model[0].id = f"{model[1].id}-deleted"
    assert_equals_model(target.boto, model)
    equal(target.boto.head_object(Bucket="bucket", Key="packed")["Metadata"], {"color": "blue"}, "metadata")


def tier_round_trip(world, remote, stored_keys):
    def bundles():
        return set(stored_keys()) - bookkeeping

    store, bodies = Target(world), {f"key-{size}": os.urandom(size) for size in (5000, 200_000, 6 * MIB)}
    store.connect(remote)
    store.ask("class", "set", "COLD", "--remote", "old", "--bucket", "bucket", "--keep-deleted", "0")
    bookkeeping = set(stored_keys())
    store.boto.create_bucket(Bucket="data")
    for key, body in bodies.items():
        store.boto.put_object(Bucket="data", Key=key, Body=body)
    for storage_class in ("COLD", "STANDARD"):
        equal(store.ask("batch", "change-class", "s3://data", "--class", storage_class, "--wait")["done"], len(bodies), "moved objects")
        true(storage_class != "COLD" or bundles(), "the remote has bundles")
        for key, body in bodies.items():
            true(read(store, key, "data") == body and read(store, key, "data", Range="bytes=100-4000") == body[100:4001], key)
    until(lambda: f"the bundles are deleted: {bundles()}", lambda: all("cairn-" in key for key in bundles()))
    equal(json.loads(store.attempt("status", "--json").stdout)["problems"], [], "problems")


def real_tier(service, world):
    remote = service(world)
    remote.boto.create_bucket(Bucket="bucket")
    tier_round_trip(world, remote, lambda: [key for key in keys_of(remote.boto, "bucket") if not key.endswith("/")])


def mock_tier(service, world):
    remote = service(world, [])
    remote.is_versioned = service is B2
    tier_round_trip(world, remote, lambda: [version.key for version in remote.versions])


def minio_with_hidden_keys(world, scans=False):
    source, target = Minio(world, scans=scans), Target(world)
    source.boto.create_bucket(Bucket="bucket")
    for key in ("logs/2024/x", "logs/y", "logs"):
        source.boto.put_object(Bucket="bucket", Key=key, Body=b"text")
    target.connect(source)
    target.ask("migrate", "start", "old", "--wait")
    return source, target


def minio_serves_hidden_keys(world):
    _, target = minio_with_hidden_keys(world)
    for key in ("logs/2024/x", "logs/y"):
        read(target, key)
    has(target.text("migrate", "verify", "old", status=1), ["logs/2024/x", "logs/y"])
    has(target.text("migrate", "start", "old", "--wait", status=1), ["does not list it"])
    target.text("migrate", "finish", "old", status=1)
    has(target.text("migrate", "finish", "old", "--force"), ["Not proved:", "that the copy is complete"])
    equal((read(target, "logs/2024/x"), code_of(lambda: read(target, "logs/y"))), (b"text", "NoSuchKey"), "what could be copied")


def minio_counts_hidden_keys(world):
    """MinIO's scanner first runs after about a minute."""
    source, target = minio_with_hidden_keys(world, scans=True)
    root = S3("127.0.0.1", source.port, *source.keys)
    until("MinIO's scan", lambda: b'"objectsCount":3' in root.request("GET", "/minio/admin/v3/datausageinfo").body, 400)
    equal(target.ask("migrate", "verify", "old")["migrations"][0]["proof"]["count_is_higher"], True)
    has(target.text("migrate", "finish", "old", status=1), ["counts more keys", "--accept-count"])
    has(target.text("migrate", "finish", "old", "--accept-count").partition("Not proved:")[2], ["counts more keys"])


def minio_ends_listings_early(world):
    source, target = Minio(world), Target(world)
    source.boto.create_bucket(Bucket="bucket")
    for key in [f"d-{number}" for number in range(30)] + ["d/1", "d/2", "d/3"]:
        source.boto.put_object(Bucket="bucket", Key=key, Body=b"text")
    target.connect(source)
    target.ask("migrate", "start", "old", "--paused")
    for side in (source, target):
        keys = [row["Key"] for row in side.boto.list_objects(Bucket="bucket", Marker="d/1", MaxKeys=5).get("Contents", [])]
        print(f"{type(side).__name__} lists {keys}")
    equal(keys, ["d/2", "d/3"], "the keys after the marker")
    finish(target)


def cases_of(case, *services):
    return {f"{case.__name__}_{service.__name__.lower()}": functools.partial(case, service) for service in services}


if __name__ == "__main__":
    REAL, MOCKS = (Ceph, Garage, Minio, SeaweedFs), (Aws, Google, B2, R2)
    run_cases("services", {case.__name__: case for case in (minio_counts_hidden_keys, minio_serves_hidden_keys, minio_ends_listings_early)}
              | cases_of(real_source, *REAL) | cases_of(real_tier, *REAL)
              | cases_of(mock_source, *MOCKS, GoogleUnversioned) | cases_of(mock_tier, *MOCKS))
