#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Applications use Cairn while a migration is paused, so nothing arrives unless a request fetches it."""
import base64
import hashlib
import io
import json
import os
import random
import urllib.parse
import zipfile
from concurrent.futures import ThreadPoolExecutor

import botocore.exceptions
import urllib3

from tests.harness.ports import free_port
from tests.harness.s3http import md5_base64
from tests.harness.server_world import run_cases
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.migration.migration_world import (KMS_KEY, MIB, CairnSource, ClusterTarget, Minio, Target, assert_same_bucket, client, code_of,
                                             days, equal, fill, has, put_parts, true, version_rows, versioned)
from tests.transforms import transforms

BUCKET = {"Bucket": "bucket"}


def paused(world, source, *options, buckets=("bucket",)):
    target = Target(world, *options)
    target.connect(source)
    target.ask("migrate", "start", "old", *buckets, "--paused")
    return target


def complete(target):
    target.ask("migrate", "resume", "old", "--wait")
    target.ask("migrate", "verify", "old", "--bytes")
    target.ask("migrate", "finish", "old")


def source_with(source, *keys, versions=False, **settings):
    """Each object's content is its key."""
    if versions:
        versioned(source.boto)
    else:
        source.boto.create_bucket(**BUCKET)
    for key in keys:
        source.boto.put_object(**BUCKET, Key=key, Body=key.encode(), **settings)
    return source


def read(s3, key, **more):
    return s3.get_object(**BUCKET, Key=key, **more)["Body"].read()


def etag(content):
    return f'"{hashlib.md5(content.encode()).hexdigest()}"'


def listed(s3, operation="list_objects_v2", page=1000, **more):
    """Keys and common prefixes, page by page."""
    return [sorted([row["Key"] for name in ("Contents", "Versions", "DeleteMarkers") for row in answer.get(name, [])] +
                   [row["Prefix"] for row in answer.get("CommonPrefixes", [])])
            for answer in s3.get_paginator(operation).paginate(**BUCKET, PaginationConfig={"PageSize": page}, **more)]


def history(s3, page=1000):
    return [(row["Key"], row["VersionId"], row["IsLatest"], row.get("ETag") or None) for row in version_rows(s3, page=page)]


def unsigned(port, path, **headers):
    return urllib3.HTTPConnectionPool("127.0.0.1", port).request("GET", path, headers=headers, retries=False)


def allow_everyone(s3, **more):
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bucket/*", **more}
    s3.put_bucket_policy(**BUCKET, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))


def applications_switch_at_the_start(world):
    source = source_with(CairnSource(world), "gone/key", "kept/key", "replaced")
    target = paused(world, source)
    s3 = target.boto
    equal(read(s3, "kept/key", Range="bytes=2-5"), b"pt/k", "a range from the source")
    equal(target.s3().request("PUT", "/bucket/kept/key", headers={"if-none-match": "*"}).status, 412, "If-None-Match")
    s3.put_object(**BUCKET, Key="replaced", Body=b"new")
    s3.delete_object(**BUCKET, Key="gone/key")
    equal(listed(s3, Delimiter="/", page=1), [["kept/"], ["replaced"]], "both sides")
    source.link.cut()
    equal([code_of(s3.get_object, **BUCKET, Key=key) for key in ("kept/key", "replaced", "gone/key")],
          ["ServiceUnavailable", None, "NoSuchKey"], "reads without the source")
    source.link.cut(False)
    complete(target)
    equal((listed(s3), read(s3, "replaced")), ([["kept/key", "replaced"]], b"new"), "after the copy")
    source.link.assert_only_read()
    target.stop()


# ---- reads ----

def read_requests(s3):
    yield from (("absent", "", {}), ("deleted", "", {}), ("sizes", "versionId=null", {}), ("sizes", f"versionId={'0f' * 16}", {}),
                ("sizes", "versionId=0f0f0f0f-0000-4000-8000-000000000000", {}))
    for row in version_rows(s3):
        key, tag = urllib.parse.quote(row["Key"]), row.get("ETag", '"none"')
        yield key, f"versionId={row['VersionId']}", {}
        if not row["IsLatest"] or key.startswith("odd/"):
            continue
        for query in ("partNumber=1", "partNumber=2", "partNumber=4", "response-content-type=a%2Fb", "tagging=", "acl=", "retention=",
                      "legal-hold="):
            yield key, query, {}
        for name, value in (("range", "bytes=3-40"), ("range", "bytes=-5"), ("range", "bytes=99999999-"), ("if-none-match", tag),
                            ("if-match", '"other"'), ("if-unmodified-since", "Sat, 01 Jan 2000 00:00:00 GMT")):
            yield key, "", {name: value}
        yield key, "attributes=", {"x-amz-object-attributes": "ETag,ObjectSize,StorageClass"}
        if "checksum" in key:
            yield from ((key, query, {"x-amz-checksum-mode": "ENABLED"}) for query in ("", "partNumber=1"))


def answers_to(raw, requests):
    answers = {}
    for key, query, headers in requests:
        for method in ("GET",) if query.endswith("=") else ("GET", "HEAD"):
            answer = raw.request(method, f"/bucket/{key}", query, headers=headers)
            fields = {name: value for name, value in answer.headers.items() if name not in ("date", "x-amz-request-id", "x-amz-id-2")}
            if answer.status == 405:  # a source does not always tell the time of a delete marker
                true("1970" not in fields.pop("last-modified", ""), "an unknown time is left out")
            content = answer.code if answer.status >= 400 else hashlib.sha256(answer.body).hexdigest()
            answers[f"{method} {key}?{query} {headers}"] = {*fields.items(), ("status", answer.status), ("content", content)}
    return answers


def reads_equal_those_after_the_copy(world, source, **settings):
    fill(source.boto, **settings)
    target = paused(world, source)
    assert_same_bucket(source.boto, target.boto)
    requests = list(read_requests(source.boto))
    before = answers_to(target.s3(), requests)
    source.link.cut()
    equal(code_of(target.boto.get_object, **BUCKET, Key="sizes"), "ServiceUnavailable", "reading has copied nothing")
    source.link.cut(False)
    complete(target)
    after = answers_to(target.s3(), requests)
    equal([(name, before[name] - answer, answer - before[name]) for name, answer in after.items() if answer != before[name]], [],
          "differences, as (request, before, after)")
    target.stop()


def reads_from_minio(world):
    reads_equal_those_after_the_copy(world, Minio(world), kms_key=KMS_KEY)


def reads_from_cairn(world):
    reads_equal_those_after_the_copy(world, CairnSource(world))


def a_download_keeps_to_its_clients_pace(world):
    source, part = source_with(CairnSource(world), "small"), os.urandom(16 * MIB)
    put_parts(source.boto, "bucket", "large", [part] * 12)
    target = paused(world, source)
    body, start = target.boto.get_object(**BUCKET, Key="large")["Body"], source.link.bytes
    for count in range(1, 5):
        true(body.read(len(part)) == part, "the content")
        for _ in range(20):
            equal(read(target.boto, "small"), b"small", "another read meanwhile")
        true(source.link.bytes - start < count * len(part) + 96 * MIB, "only socket buffers are filled ahead of the client")
    source.link.cut()
    try:
        body.read()
        true(False, "a download that has lost its source ends as if it were complete")
    except (botocore.exceptions.BotoCoreError, urllib3.exceptions.HTTPError):
        source.link.cut(False)
    target.boto.get_object(**BUCKET, Key="large")["Body"].close()
    target.stop()


# ---- listings ----

def listings_of(s3):
    options = [{"Prefix": prefix, "Delimiter": delimiter, "page": page}
               for prefix in ("", "a", "a/", "b/../") for delimiter in ("", "/", "-") for page in (1, 3, 1000)]
    shown = {f"{operation} {more}": listed(s3, operation, **more)
             for operation in ("list_objects", "list_objects_v2", "list_object_versions") for more in options}
    shown.update({f"after {key}": listed(s3, StartAfter=key, Delimiter="/") for key in ("a/1", "b//", "zz")})
    return {**shown, **{f"versions by {page}": history(s3, page) for page in (1, 2, 1000)}}


def listings_equal_those_after_the_copy(world, source, versioning):
    keys = [f"{folder}{name}" for folder in ("", "a/", "a/x/", "a-", "b/", "emptied/") for name in ("1", "2-ü +")]
    chance = random.Random(43)
    source_with(source, *keys)
    if versioning:
        source.boto.put_bucket_versioning(**BUCKET, VersioningConfiguration={"Status": "Enabled"})
        for key in chance.choices(keys, k=12):
            chance.choice((source.boto.put_object, source.boto.put_object, source.boto.delete_object))(**BUCKET, Key=key)
        for change in (source.boto.put_object, source.boto.delete_object):
            change(**BUCKET, Key="only-markers/key")
        source.boto.put_bucket_versioning(**BUCKET, VersioningConfiguration={"Status": versioning})
    target = paused(world, source)
    s3 = target.boto
    equal(history(s3, 2), history(source.boto), "before any change")
    for key in ["a/new", "b/../odd", "b//odd", "/odd", "c/" + "long" * 80, *chance.sample(keys, 3)]:
        s3.put_object(**BUCKET, Key=key, Body=b"new")
    for key, version, *_ in chance.sample(history(s3), 3):
        s3.delete_object(**BUCKET, Key=key, VersionId=version)
    s3.delete_objects(**BUCKET, Delete={"Objects": [{"Key": key} for key in keys[-3:]]})
    before = listings_of(s3)
    complete(target)
    for name, pages in listings_of(s3).items():
        equal(before[name], pages, name)
    target.stop()


def listings_without_versions(world):
    listings_equal_those_after_the_copy(world, Minio(world), None)


def listings_with_versions(world):
    listings_equal_those_after_the_copy(world, Minio(world), "Enabled")


def listings_with_suspended_versioning(world):
    listings_equal_those_after_the_copy(world, CairnSource(world), "Suspended")


def a_listing_passes_pages_of_deleted_keys(world):
    keys = [f"folder/{number:04}" for number in range(1200)]
    source = source_with(Minio(world), *keys, *(f"other{number}/key" for number in range(9)))
    s3 = paused(world, source).boto
    equal(listed(s3, Prefix="folder/"), [keys[:1000], keys[1000:]], "full pages")
    source.link.requests.clear()
    equal((len(listed(s3, Delimiter="/")[0]), len(source.link.requests)), (10, 1), "prefixes, and requests to the source")
    for chosen in (keys[:1000], keys[1000:-1]):
        s3.delete_objects(**BUCKET, Delete={"Objects": [{"Key": key} for key in chosen]})
    equal((listed(s3, Prefix="f", page=1), listed(s3, Prefix="f", Delimiter="/")), ([keys[-1:]], [["folder/"]]), "the last key")
    s3.delete_object(**BUCKET, Key=keys[-1])
    equal(listed(s3, Prefix="f", Delimiter="/"), [[]], "the empty folder")


def a_bucket_is_emptied_page_by_page(world):
    source = source_with(Minio(world), *["a", "b", "c"] * 5, versions=True)
    target = paused(world, source)
    for key in "aaabd":
        target.boto.put_object(**BUCKET, Key=key)
    for page in target.boto.get_paginator("list_object_versions").paginate(**BUCKET, PaginationConfig={"PageSize": 2}):
        versions = [{"Key": row["Key"], "VersionId": row["VersionId"]} for row in page["Versions"]]
        equal(target.boto.delete_objects(**BUCKET, Delete={"Objects": versions}).get("Errors"), None, "errors")
    equal(history(target.boto), [], "before the copy")
    complete(target)
    equal(history(target.boto), [], "after the copy")


def a_listing_outlasts_the_copy(world):
    source = source_with(CairnSource(world), "a", "b", "c")
    target = paused(world, source)
    source.link.hold(lambda _, path: "delimiter=held" in path)
    with ThreadPoolExecutor() as pool:
        pages = pool.submit(listed, target.boto, Delimiter="held")
        until("the listing waits for the source", lambda: source.link.held)
        target.boto.delete_object(**BUCKET, Key="b")
        complete(target)
        source.link.release()
        equal(pages.result(), [["a", "c"]], "the listing")


# ---- writes ----

def conditions_see_the_source(world):
    source = source_with(Minio(world), "put", "delete", "copy", "parts", "batch", "race", versions=True)
    target = paused(world, source)
    s3, raw = target.boto, target.s3()
    upload = s3.create_multipart_upload(**BUCKET, Key="parts")["UploadId"]
    part = s3.upload_part(**BUCKET, Key="parts", UploadId=upload, PartNumber=1, Body=b"part")["ETag"]
    parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{part}</ETag></Part></CompleteMultipartUpload>".encode()
    for key, query, body, headers in (("put", "", bytes(MIB), {}), ("copy", "", b"", {"x-amz-copy-source": "bucket/put"}),
                                      ("parts", f"uploadId={upload}", parts, {})):
        equal([raw.request("POST" if query else "PUT", f"/bucket/{key}", query, body, {**headers, name: value}).status
               for name, value in (("if-none-match", "*"), ("if-match", etag("other")), ("if-match", etag(key)))], [412, 412, 200], key)
    equal(read(s3, "put"), bytes(MIB), "the conditional write")
    equal([raw.request("DELETE", "/bucket/delete", headers={"if-match": etag(key)}).status for key in ("other", "delete")], [412, 204],
          "DeleteObject")
    for content, code in (("other", "PreconditionFailed"), ("batch", "")):
        body = f"<Delete><Object><Key>batch</Key><ETag>{etag(content)}</ETag></Object></Delete>".encode()
        equal(raw.request("POST", "/bucket", "delete=", body, {"content-md5": md5_base64(body)}).code, code, "DeleteObjects")
    equal(raw.request("PUT", "/bucket/absent", headers={"if-match": etag("any")}).status, 404, "If-Match of a missing key")
    for key, condition in (("race", {"if-match": etag("race")}), ("absent", {"if-none-match": "*"})):
        source.link.hold(lambda *_: True)
        with ThreadPoolExecutor(8) as pool:
            writes = [pool.submit(target.s3().request, "PUT", f"/bucket/{key}", "", b"%d" % n, condition) for n in range(8)]
            until("all writers ask the source", lambda: len(source.link.held) == 8)
            source.link.release()
        equal(sorted(write.result().status for write in writes), [200] + [412] * 7, f"writers of {key}")
    complete(target)
    equal(listed(s3), [["absent", "copy", "parts", "put", "race"]], "after the copy")
    target.stop()


def the_locks_of_the_source_hold(world):
    source = Minio(world)
    fill(source.boto)
    s3 = paused(world, source).boto
    compliance, governance, held = ({"Key": row["Key"], "VersionId": row["VersionId"]} for row in version_rows(s3, prefix="locked/"))
    equal(code_of(s3.put_object_retention, **BUCKET, **compliance, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": days(5)}),
          "AccessDenied", "weakening a retention")
    equal(code_of(s3.delete_object, **BUCKET, **governance), "AccessDenied", "a delete without the bypass")
    answer = s3.delete_objects(**BUCKET, Delete={"Objects": [compliance, governance, held]}, BypassGovernanceRetention=True)
    equal([(row["Key"], row["Code"]) for row in answer["Errors"]], [(row["Key"], "AccessDenied") for row in (compliance, held)], "errors")
    equal(listed(s3, Prefix="locked/"), [[compliance["Key"], held["Key"]]], "what is left")
    newest, second, *_ = version_rows(s3, prefix="sizes")
    s3.delete_object(**BUCKET, Key="sizes", VersionId=newest["VersionId"])
    equal(s3.head_object(**BUCKET, Key="sizes")["VersionId"], second["VersionId"], "the version that has become current")
    s3.put_object_legal_hold(**BUCKET, Key="described", LegalHold={"Status": "ON"})
    equal(s3.head_object(**BUCKET, Key="described")["ObjectLockLegalHoldStatus"], "ON", "a new hold")


def changes_fetch_their_object(world):
    source = source_with(Minio(world), "tag", "untag", "acl", "copy", "part", "rename", "taken", "form", Tagging="from=source")
    source.boto.put_object(**BUCKET, Key="sealed", Body=b"sealed", ServerSideEncryption="AES256")
    put_parts(source.boto, "bucket", "parts", [bytes(5 * MIB), b"end"], ChecksumAlgorithm="CRC32")
    target = paused(world, source)
    target.ask("compat", "set", "bucket", "--acls", "obey")
    s3, raw, tags = target.boto, target.s3(), [{"Key": "from", "Value": "here"}]
    s3.put_object_tagging(**BUCKET, Key="tag", Tagging={"TagSet": tags})
    s3.delete_object_tagging(**BUCKET, Key="untag")
    s3.put_object_acl(**BUCKET, Key="acl", ACL="public-read")
    s3.create_bucket(Bucket="plain")
    equal(s3.copy_object(Bucket="plain", Key="k", CopySource="bucket/copy")["CopyObjectResult"]["ETag"], etag("copy"), "CopyObject")
    upload = {**BUCKET, "Key": "k", "UploadId": s3.create_multipart_upload(**BUCKET, Key="k")["UploadId"]}
    equal(s3.upload_part_copy(**upload, PartNumber=1, CopySource="bucket/part")["CopyPartResult"]["ETag"], etag("part"), "UploadPartCopy")
    equal([raw.request("PUT", f"/bucket/{key}", "renameObject=", headers={"x-amz-rename-source": "rename", "if-none-match": "*"}).status
           for key in ("taken", "renamed", "again")], [412, 200, 404], "RenameObject")
    parts = s3.get_object_attributes(**BUCKET, Key="parts", ObjectAttributes=["ObjectParts"])["ObjectParts"]["Parts"]
    equal([part["Size"] for part in parts], [5 * MIB, 3], "GetObjectAttributes")
    arn = s3.put_object(Bucket="plain", Key="k", ServerSideEncryption="aws:kms")["SSEKMSKeyId"]
    body = f"<ObjectEncryption><SSE-KMS><KMSKeyArn>{arn}</KMSKeyArn></SSE-KMS></ObjectEncryption>".encode()
    equal(raw.request("PUT", "/bucket/sealed", "encryption=", body).code, "", "UpdateObjectEncryption")
    form = s3.generate_presigned_post("bucket", "form")
    equal(urllib3.PoolManager().request("POST", form["url"], fields={**form["fields"], "file": ("f", b"posted")}).status, 204, "a form")
    equal([code_of(s3.delete_object_tagging, **BUCKET, Key="absent1"), code_of(s3.put_object_acl, **BUCKET, Key="absent2", ACL="private"),
           code_of(s3.copy_object, **BUCKET, Key="k", CopySource="bucket/absent3")], ["NoSuchKey"] * 3, "keys that neither side has")
    complete(target)
    equal([s3.get_object_tagging(**BUCKET, Key=key)["TagSet"] for key in ("tag", "untag")], [tags, []], "tags")
    equal((read(s3, "form"), read(s3, "renamed"), unsigned(target.port, "/bucket/acl").data), (b"posted", b"rename", b"acl"), "contents")
    equal(listed(s3, Prefix="r"), [["renamed"]], "the old name stays deleted")
    target.stop()


def bucket_changes_are_refused_with_the_cause(world):
    target = paused(world, source_with(CairnSource(world), "key"))
    raw, enabled = target.s3(), b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
    for answer in (raw.request("DELETE", "/bucket"), raw.request("PUT", "/bucket", "versioning=", enabled)):
        equal((answer.status, answer.code), (409, "InvalidBucketState"), "the refusal")
        has(answer.value("Message"), "being migrated")


# ---- failures of the source ----

def a_lost_source_gives_503(world):
    source = source_with(Minio(world), "key", "fetched", "replaced", "deleted", versions=True)
    target = paused(world, source)
    s3, raw = target.boto, target.s3()
    version = s3.head_object(**BUCKET, Key="key")["VersionId"]
    s3.delete_object_tagging(**BUCKET, Key="fetched")
    requests = [("GET", "/bucket", query, {}) for query in ("", "list-type=2", "versions=", "cairn-archive=")]
    requests += [("GET", "/bucket/key", query, {}) for query in ("", f"versionId={version}", "tagging=", "acl=")]
    requests += [("HEAD", "/bucket/key", "", {}), ("GET", "/bucket/absent", "", {}), ("DELETE", "/bucket/key", f"versionId={version}", {}),
                 ("DELETE", "/bucket/key", "", {"if-match": etag("key")}), ("PUT", "/bucket/key", "", {"if-none-match": "*"}),
                 ("PUT", "/bucket/copy", "", {"x-amz-copy-source": "bucket/key"})]
    for lose in (lambda: source.mc("rb", "--force", "old/bucket"), source.stop):
        lose()
        for method, path, query, headers in requests:
            answer = raw.request(method, path, query, headers=headers)
            equal(answer.status, 503, f"{method} {path}?{query}")
            true(b"127.0.0.1" not in answer.body, f"the source's address stays private: {answer.body}")
    equal(code_of(s3.delete_objects, **BUCKET, Delete={"Objects": [{"Key": "key", "VersionId": version}]}), "ServiceUnavailable", "a batch")
    put_parts(s3, "bucket", "replaced", [b"new"])
    s3.delete_object(**BUCKET, Key="deleted")
    equal((read(s3, "fetched"), read(s3, "replaced"), code_of(s3.get_object, **BUCKET, Key="deleted")), (b"fetched", b"new", "NoSuchKey"),
          "what is here")
    target.stop()


def a_silent_source_delays_no_other(world):
    silent, other = source_with(CairnSource(world), "key"), CairnSource(world, name="other")
    other.boto.create_bucket(Bucket="other")
    other.boto.put_object(Bucket="other", Key="key", Body=b"other")
    target = paused(world, silent)
    target.connect(other, name="second")
    target.ask("migrate", "start", "second", "--paused")
    silent.link.hold(lambda *_: True)
    with ThreadPoolExecutor(150) as pool:
        reads = [pool.submit(target.s3().request, "GET", "/bucket/key") for _ in range(150)]
        until("the reads wait", lambda: read_metric(target.admin, "cairn_s3_requests_active") >= 150)
        equal(target.boto.get_object(Bucket="other", Key="key")["Body"].read(), b"other", "a read from the other source")
        target.boto.put_object(**BUCKET, Key="new")
        true(not any(waiting.done() for waiting in reads), "the first reads are still waiting")
        target.stop()
    silent.link.release()


def slow_listings_delay_no_read(world):
    source = source_with(CairnSource(world), "key")
    target = paused(world, source)
    source.link.hold(lambda _, path: "max-keys" in path)
    with ThreadPoolExecutor(32) as pool:
        listings = [pool.submit(target.s3().request, "GET", "/bucket") for _ in range(32)]
        until("the listings have all of their threads", lambda: len(source.link.held) == 32)
        equal(read(target.boto, "key"), b"key", "a read from the same source")
        source.link.release()
    equal({listing.result().status for listing in listings}, {200}, "the listings")
    target.stop()


# ---- authorization ----

def refused_callers_never_reach_the_source(world):
    source = source_with(CairnSource(world), "key")
    source.boto.put_object(**BUCKET, Key="public", Body=b"public", Tagging="public=yes")
    target = paused(world, source)
    made = target.ask("user", "create", "uploader", "--policy", "writeonly")
    uploader = target.s3(made["access_key"], made["secret_key"])
    source.link.requests.clear()
    for path in ("", "?versions", "/key", "/absent", "/key?tagging", "/key?acl", "/key?versionId=null"):
        equal(unsigned(target.port, f"/bucket{path}").status, 403, path)
    for method, query, headers in (("GET", "", {}), ("DELETE", "versionId=null", {}), ("PUT", "", {"x-amz-copy-source": "bucket/public"}),
                                   ("PUT", "renameObject=", {"x-amz-rename-source": "public"})):
        equal(uploader.request(method, "/bucket/key", query, headers=headers).status, 403, f"{method} {query} {headers}")
    equal(source.link.requests, [], "requests to the source")
    by_tag = {"Condition": {"StringEquals": {"s3:ExistingObjectTag/public": "yes"}}}
    for more, statuses in (({}, [200, 200, 403]), (by_tag, [200, 403, 403])):
        allow_everyone(target.boto, **more)
        equal([unsigned(target.port, f"/bucket/{key}").status for key in ("public", "key", "absent")], statuses, f"the policy {more}")


def encryption_protects_what_has_not_arrived(world):
    source = source_with(CairnSource(world, "--trusted-proxies", "127.0.0.1/32"), "kms", ServerSideEncryption="aws:kms")
    secret, name = bytes(range(32)), "x-amz-server-side-encryption-customer"
    customer = {f"{name}-algorithm": "AES256", f"{name}-key": base64.b64encode(secret).decode(), f"{name}-key-md5": md5_base64(secret),
                "x-forwarded-proto": "https", "x-forwarded-for": "127.0.0.1"}
    equal(source.s3().request("PUT", "/bucket/customer", "", b"secret", customer).code, "", "an upload with SSE-C")
    target = paused(world, source)
    allow_everyone(target.boto)
    equal((unsigned(target.port, "/bucket/kms").status, read(target.boto, "kms")), (403, b"kms"), "without and with the right to the key")
    answer = target.s3().request("GET", "/bucket/customer")
    equal(answer.status, 503, "an object that cannot be copied")
    has(answer.value("Message"), "cannot be carried over")


def odd_keys_name_no_other_object(world):
    source = source_with(Minio(world), "x", "a/x")
    source.boto.create_bucket(Bucket="other")
    source.boto.put_object(Bucket="other", Key="x", Body=b"private")
    s3 = paused(world, source).boto
    for key in ("../other/x", "a/../../other/x", "..\\other\\x", "%2e%2e/other/x", "./x", "a//x", "a/../x", "x?acl", "..", "k" * 300):
        equal(code_of(s3.get_object, **BUCKET, Key=key), "NoSuchKey", f"reading {key}")
        equal(code_of(s3.delete_object_tagging, **BUCKET, Key=key), "NoSuchKey", f"fetching {key}")
        equal(listed(s3, Prefix=key), [[]], f"listing {key}")
    equal(read(s3, "/x"), b"x", "a leading slash, which a bucket from MinIO ignores")
    equal([path for _, path in source.link.requests if "other/" in path.partition("?")[0] and "%25" not in path], [], "paths at the source")


# ---- other ways to read ----

def websites_archives_and_transforms(world):
    keys, port = ["docs/index.html", "error.html", "index.html"], free_port()
    source = source_with(CairnSource(world), *keys)
    source.boto.put_object(**BUCKET, Key="large", Body=b"x" * MIB)
    target = paused(world, source, "--website-domain", "site.test", "--website-listen", f"127.0.0.1:{port}")
    s3, raw = target.boto, target.s3()
    allow_everyone(s3)
    s3.put_bucket_website(**BUCKET,
                          WebsiteConfiguration={"IndexDocument": {"Suffix": "index.html"}, "ErrorDocument": {"Key": "error.html"}})
    pages = [unsigned(port, path, Host="bucket.site.test") for path in ("/", "/docs", "/absent")]
    equal([(page.status, page.data) for page in pages], [(200, b"index.html"), (302, b""), (404, b"error.html")], "the website")
    s3.put_object(**BUCKET, Key="new", Body=b"new")
    with zipfile.ZipFile(io.BytesIO(raw.request("GET", "/bucket", "cairn-archive=").body)) as archive:
        true({name.removeprefix("bucket/"): archive.read(name) for name in archive.namelist()} ==
             {"large": b"x" * MIB, **{key: key.encode() for key in [*keys, "new"]}}, f"the archive: {archive.namelist()}")
    transforms.add(target, "upper", transforms.upper)
    target.ask("transform", "bind", "upper", "bucket/large")
    true(read(s3, "large") == b"X" * MIB, "a bound transform applies")
    s3.delete_object(**BUCKET, Key="docs")
    source.link.cut()
    equal([unsigned(port, path, Host="bucket.site.test").status for path in ("/", "/docs")], [503, 503], "the website without the source")
    target.stop()


def a_caching_gateway_keeps_nothing_of_the_source(world):
    source, target = source_with(CairnSource(world), "key", "other"), ClusterTarget(world, voters=1)
    state = target.state()
    gateway = next(process for process in state["processes"] if process["role"] == "gateway")
    gateway["options"] = ["--cache", world.dir("cache"), "--cache-size", "16MiB"]
    target.state_write(state)
    for step in ("stop", "start"):
        target.tool(step, gateway["name"])
    target.connect(source)
    target.ask("migrate", "start", "old", "--paused")
    target.boto.put_bucket_tagging(**BUCKET, Tagging={"TagSet": [{"Key": "cairn:max-stale-seconds", "Value": "300"}]})
    target.boto.delete_object_tagging(**BUCKET, Key="other")
    until("the cache answers", lambda: "age" in target.boto.head_object(**BUCKET, Key="other")["ResponseMetadata"]["HTTPHeaders"])
    equal([read(target.boto, "key") for _ in range(3)], [b"key"] * 3, "reads from the source")
    client(target.ports[1], *target.keys).put_object(**BUCKET, Key="key", Body=b"new")
    equal((read(target.boto, "key"), listed(target.boto)), (b"new", [["key", "other"]]), "after a write through the other gateway")


CASES = {case.__name__: case for case in (
    applications_switch_at_the_start, reads_from_minio, reads_from_cairn, a_download_keeps_to_its_clients_pace, listings_without_versions,
    listings_with_versions, listings_with_suspended_versioning, a_listing_passes_pages_of_deleted_keys, a_bucket_is_emptied_page_by_page,
    a_listing_outlasts_the_copy, conditions_see_the_source, the_locks_of_the_source_hold, changes_fetch_their_object,
    bucket_changes_are_refused_with_the_cause, a_lost_source_gives_503, a_silent_source_delays_no_other, slow_listings_delay_no_read,
    refused_callers_never_reach_the_source, odd_keys_name_no_other_object, websites_archives_and_transforms,
    encryption_protects_what_has_not_arrived, a_caching_gateway_keeps_nothing_of_the_source)}

if __name__ == "__main__":
    run_cases("migration_read_through", CASES)
