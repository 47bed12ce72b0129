"""Compares two buckets through boto3 alone, so that the result does not depend on `cairn migrate verify`."""
import hashlib
import itertools
import re

from tests.harness.counter import equal

HEADERS = ("ETag", "LastModified", "ContentLength", "ContentType", "CacheControl", "ContentDisposition", "ContentEncoding",
           "ContentLanguage", "Expires", "ObjectLockMode", "ObjectLockRetainUntilDate", "ObjectLockLegalHoldStatus")
CHECKSUMS = ("ChecksumCRC32", "ChecksumCRC32C", "ChecksumSHA1", "ChecksumSHA256")


def merge_rows(http_response, parsed, **_):
    """boto3 separates versions from delete markers. This adds "Rows", which has both in the order of the response."""
    lists = {b"Version": iter(parsed.get("Versions", [])), b"DeleteMarker": iter(parsed.get("DeleteMarkers", []))}
    parsed["Rows"] = [next(lists[name]) for name in re.findall(rb"<(Version|DeleteMarker)>", http_response.content)]


def version_rows(s3, bucket="bucket", prefix="", page=1000):
    """Yields versions and delete markers in the listing's order. A marker has no "Size"."""
    s3.meta.events.register("after-call.s3.ListObjectVersions", merge_rows, unique_id="merge_rows")
    for listed in s3.get_paginator("list_object_versions").paginate(Bucket=bucket, Prefix=prefix, PaginationConfig={"PageSize": page}):
        yield from listed["Rows"]


def version_content(s3, bucket, row):
    """Everything that a client can read of a listed version."""
    time = row["LastModified"].replace(microsecond=0)  # Cairn lists whole seconds, as AWS does
    listed = {"id": row["VersionId"], "time": time, "latest": row["IsLatest"], "marker": "Size" not in row}
    if listed["marker"]:
        return listed
    version = {"Bucket": bucket, "Key": row["Key"], "VersionId": row["VersionId"]}
    head = s3.head_object(**version, ChecksumMode="ENABLED")
    part_count = int(head["ETag"].strip('"').partition("-")[2] or 0)
    return {**listed, **{name: head[name] for name in HEADERS + CHECKSUMS if name in head},
            "size": row["Size"], "encrypted": "ServerSideEncryption" in head,
            "metadata": {name.lower(): value for name, value in head["Metadata"].items()},
            "bytes": hashlib.sha256(s3.get_object(**version)["Body"].read()).hexdigest(),
            "tags": sorted((tag["Key"], tag["Value"]) for tag in s3.get_object_tagging(**version)["TagSet"]),
            "parts": [s3.head_object(**version, PartNumber=number + 1)["ContentLength"] for number in range(part_count)]}


def bucket_content(s3, bucket="bucket", prefix="", page=1000):
    """{key: its versions, newest first}"""
    keys = {}
    for row in version_rows(s3, bucket, prefix, page):
        keys.setdefault(row["Key"], []).append(version_content(s3, bucket, row))
    return keys


def assert_same_version(original, copy, what, ignore=()):
    """The copy may have a checksum that the original lacks."""
    names = (original.keys() | (copy.keys() - set(CHECKSUMS))) - set(ignore)
    differences = {name: (original.get(name), copy.get(name)) for name in names if original.get(name) != copy.get(name)}
    equal(differences, {}, f"{what}, version {original['id']}, as (source, target)")


def assert_same_bucket(source, target, bucket="bucket", prefix="", ignore=()):
    """`ignore` names fields of version_content()."""
    originals, copies = bucket_content(source, bucket, prefix), bucket_content(target, bucket, prefix)
    equal(sorted(copies), sorted(originals), f"keys of {bucket}")
    for key, versions in originals.items():
        equal([row["id"] for row in copies[key]], [row["id"] for row in versions], f"versions of {key!r}")
        for original, copy in zip(versions, copies[key], strict=True):
            assert_same_version(original, copy, repr(key), ignore)


def assert_equals_model(target, versions, bucket="bucket"):
    """`versions` are those of a mock source."""
    def modelled(one):
        if not one.parts:
            return one.key, one.id
        return one.key, one.id, b"".join(one.parts), f'"{one.etag}"', one.tags, one.is_retained, one.is_held

    def stored(row):
        if "Size" not in row:
            return row["Key"], row["VersionId"]
        version = {"Bucket": bucket, "Key": row["Key"], "VersionId": row["VersionId"]}
        got = target.get_object(**version)
        tags = {tag["Key"]: tag["Value"] for tag in target.get_object_tagging(**version)["TagSet"]} if got.get("TagCount") else {}
        return (row["Key"], row["VersionId"], got["Body"].read(), got["ETag"], tags, "ObjectLockMode" in got,
                got.get("ObjectLockLegalHoldStatus") == "ON")

    for row, one in itertools.zip_longest(version_rows(target, bucket), versions):
        equal(row and stored(row), one and modelled(one), f"a version of {bucket}")
