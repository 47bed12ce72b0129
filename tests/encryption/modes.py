#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Every mode of encryption through S3: what answers say, what is refused, and what lies on the disks.

    tests/encryption/modes.py [CASE...]
"""
import hashlib
import json
import os
import re
import shutil
import zlib

from tests.encryption.sse_world import (MIB, PLAIN, PROXIED, S3_MODE, SSE, UNIT, Upload, b64, bytes_of, copy, customer, customer_mode,
                                        default_put, document_put, files_with, key_create, kms_modes, ok, refused, told, update)
from tests.harness.any_store import any_store
from tests.harness.form import Form
from tests.harness.server_world import equal, run_cases, true
from tests.harness.waiting import until

EXTENT = 1024 * UNIT
MINE, OTHER = customer_mode("mine"), customer_mode("other")


def begin(world, count, *options):
    up = any_store(world, *PROXIED, *options, disks=count)
    s3 = up.s3()
    ok(s3.make_bucket("bucket"), "make bucket")
    return up, s3


def head(s3, key, headers=None, bucket="bucket"):
    return s3.request("HEAD", f"/{bucket}/{key}", headers=headers)


def metric(up, name):
    return int(re.search(rf"^{name} (\d+)", up.http("/metrics")[1], re.MULTILINE)[1])


def answers_name_the_mode(world):
    up, s3 = begin(world, 1)
    for mode in (PLAIN, S3_MODE, MINE, *kms_modes(key_create(up))):
        for size in (0, 100, 300000):
            body = bytes_of(mode.name, size)
            md5, crc = hashlib.md5(body), b64(zlib.crc32(body).to_bytes(4, "big"))
            sent = {"content-md5": b64(md5.digest()), "x-amz-checksum-crc32": crc, "x-amz-meta-who": "me", "content-type": "text/x-test"}
            put = ok(s3.put("bucket", "key", body, {**mode.write, **sent}), f"put {mode}")
            equal(put.headers["etag"] == f'"{md5.hexdigest()}"', mode.has_md5, f"{mode}: the ETag is the MD5")
            checked = {**mode.read, "x-amz-checksum-mode": "ENABLED"}
            got, looked = s3.get("bucket", "key", checked), head(s3, "key", checked)
            true(got.body == body, f"{mode}: the bytes")
            for answer in (put, got, looked):
                equal((told(answer), answer.headers["etag"], answer.headers["x-amz-checksum-crc32"]), (mode.told, put.headers["etag"], crc))
            equal([looked.headers[name] for name in ("x-amz-meta-who", "content-type", "content-length")], ["me", "text/x-test", str(size)])
            attributes = s3.request("GET", "/bucket/key", "attributes=", headers={**mode.read, "x-amz-object-attributes": "Checksum"})
            equal(attributes.value("ChecksumCRC32"), crc, f"{mode}: attributes")
        refused(s3.put("bucket", "key", b"x", {**mode.write, "content-md5": b64(bytes(16))}), 400, "BadDigest", mode.name)

        upload = Upload(s3, "bucket/parts", mode, {"x-amz-meta-who": "me"})
        part = upload.part(7, body)
        equal((told(upload.created), told(part)), (mode.told, mode.told), f"{mode}: create and part")
        equal(part.headers["etag"] == f'"{md5.hexdigest()}"', mode.has_md5, f"{mode}: the part's ETag is the MD5")
        for _ in ("while it is under way", "and again when it is an object"):
            got = s3.request("GET", upload.path, f"part=&partNumber=7&uploadId={upload.id}", headers={**mode.read, "range": "bytes=70000-"})
            true(got.body == body[70000:], f"{mode}: GetPart {got}")
            equal(told(upload.complete()), {} if mode.key else mode.told, f"{mode}: complete")
        got = s3.request("GET", "/bucket/parts", "partNumber=1", headers=mode.read)
        equal((got.body == body, got.headers["x-amz-meta-who"]), (True, "me"), f"{mode}: by part")


def bad_input_is_refused(world):
    world.form = Form.SERVER
    up, s3 = begin(world, 1)
    ok(s3.put("bucket", "mine", b"secret", MINE.write), "put")
    ok(s3.put("bucket", "plain", b"open"), "put")
    ok(s3.put("bucket", "s3", b"ours", S3_MODE.write), "put")

    def without(name):
        return {key: value for key, value in MINE.write.items() if not key.endswith(name)}

    kms = {SSE: "aws:kms"}
    for what, headers, code in (
            ("over http", without("-proto"), "InvalidArgument"),
            ("the proxy says http", {**MINE.write, "x-forwarded-proto": "http"}, "InvalidArgument"),
            ("no algorithm", without("-algorithm"), "InvalidArgument"),
            ("no key", without("-key"), "InvalidArgument"),
            ("no MD5", without("-md5"), "InvalidArgument"),
            ("another MD5", {**MINE.write, f"{SSE}-customer-key-md5": b64(bytes(16))}, "InvalidArgument"),
            ("a short key", customer(bytes(31)), "InvalidArgument"),
            ("a long key", customer(bytes(33)), "InvalidArgument"),
            ("another cipher", {**MINE.write, f"{SSE}-customer-algorithm": "AES128"}, "InvalidEncryptionAlgorithmError"),
            ("an unknown mode", {SSE: "aes256"}, "InvalidEncryptionAlgorithmError"),
            ("two modes", {**MINE.write, **S3_MODE.write}, "InvalidArgument"),
            ("a key without aws:kms", {**S3_MODE.write, f"{SSE}-aws-kms-key-id": "a"}, "InvalidArgument"),
            ("a context that is no JSON", {**kms, f"{SSE}-context": b64(b"{")}, "InvalidArgument"),
            ("a context with a number", {**kms, f"{SSE}-context": b64(b'{"a":1}')}, "InvalidArgument"),
            ("a context with a NUL", {**kms, f"{SSE}-context": b64(rb'{"a":"\u0000"}')}, "InvalidArgument"),
            ("a context with S3's own name", {**kms, f"{SSE}-context": b64(b'{"AWS:s3:arn":"x"}')}, "InvalidArgument"),
            ("no such key", {**kms, f"{SSE}-aws-kms-key-id": "alias/none"}, "KMS.NotFoundException")):
        answer = s3.put("bucket", "new", b"x", headers)
        refused(answer, 400, code, what)
        true(b64(MINE.key).encode() not in answer.body, f"{what}: the key is not repeated")
    equal(head(s3, "new").status, 404, "nothing was stored")

    refused(s3.get("bucket", "mine"), 400, "InvalidRequest", "without its key")
    refused(s3.get("bucket", "mine", OTHER.read), 403, "AccessDenied", "with another key")
    equal([head(s3, "mine", headers).status for headers in ({}, OTHER.read, MINE.read)], [400, 403, 200], "HEAD")
    for key in ("plain", "s3"):
        refused(s3.get("bucket", key, MINE.read), 400, "InvalidRequest", f"a key for {key}")
    refused(s3.get("bucket", "s3", S3_MODE.write), 400, "InvalidRequest", "a mode in a read")
    refused(copy(s3, "bucket/mine", "bucket/new", {}), 400, "InvalidRequest", "a copy without the key")
    refused(copy(s3, "bucket/mine", "bucket/new", OTHER.source), 403, "AccessDenied", "a copy with another key")
    upload = Upload(s3, "bucket/parts", MINE)
    for headers in ({}, OTHER.read, S3_MODE.write):
        refused(upload.send(1, b"x", headers), 400, "InvalidRequest", f"a part with {list(headers)}")
    refused(Upload(s3, "bucket/parts", PLAIN).send(1, b"x", MINE.read), 400, "InvalidRequest", "a key for a part of a plain upload")
    upload = Upload(s3, "bucket/sums", MINE, {"x-amz-checksum-algorithm": "SHA256"})
    digest = b64(hashlib.sha256(b"x").digest())
    ok(upload.send(1, b"x", {**MINE.read, "x-amz-checksum-sha256": digest}), "a part")
    equal([s3.request("GET", upload.path, f"uploadId={upload.id}", headers=headers).values("ChecksumSHA256") for headers in ({}, MINE.read)],
          [[], [digest]], "ListParts tells checksums to who has the key")
    refused(s3.request("PUT", "/bucket/new", "renameObject=", headers={"x-amz-rename-source": "plain", **S3_MODE.write}), 501,
            "NotImplemented", "a rename encrypts nothing")

    up.stop()
    s3 = world.up(world.dirs(1), "--trusted-proxies", "192.0.2.0/24").s3()
    refused(s3.get("bucket", "mine", MINE.read), 400, "InvalidArgument", "who is not trusted says https")


def defaults_act(world):
    world.form = Form.SERVER
    up, s3 = begin(world, 1)
    arn = key_create(up)
    kms, with_bucket_key, dsse = kms_modes(arn)

    def written(headers=None, bucket="bucket"):
        ok(s3.put(bucket, "key", b"x", headers), "put")
        return told(head(s3, "key", bucket=bucket))

    equal(written(), {}, "without a default")
    for mode, algorithm, key, more in ((S3_MODE, "AES256", None, ""), (kms, "aws:kms", arn.rsplit("/")[-1], ""),
                                       (dsse, "aws:kms:dsse", arn, ""),
                                       (with_bucket_key, "aws:kms", arn, "<BucketKeyEnabled>true</BucketKeyEnabled>")):
        ok(default_put(s3, "bucket", algorithm, key, more), f"default {mode}")
        equal(written(), mode.told, f"by default {mode}")
        equal(told(copy(s3, "bucket/key", "bucket/copy", {})), mode.told, "a copy")
        equal(told(Upload(s3, "bucket/parts", PLAIN).created), mode.told, "an upload")
    equal(written(S3_MODE.write), S3_MODE.told, "the request wins")
    equal(written({**kms.write, f"{SSE}-bucket-key-enabled": "false"}), kms.told, "also about the bucket key")

    ok(s3.put("bucket", "old", b"old", MINE.write), "SSE-C")
    ok(default_put(s3, "bucket", more="<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>"), "block")
    refused(s3.put("bucket", "new", b"x", MINE.write), 403, "AccessDenied", "blocked")
    refused(s3.request("POST", "/bucket/new", "uploads=", headers=MINE.write), 403, "AccessDenied", "blocked")
    equal(s3.get("bucket", "old", MINE.read).body, b"old", "what is there is read")
    ok(s3.request("DELETE", "/bucket", "encryption="), "delete", 204)
    equal(written(), {}, "the default is gone")

    for options, bucket, status in ((("--encryption", "on"), "second", 200), (("--bucket-defaults", "aws"), "third", 403)):
        up.stop()
        up = world.up(world.dirs(1), *PROXIED, *options)
        s3 = up.s3()
        ok(s3.make_bucket(bucket), "make bucket")
        equal([written(bucket=name) for name in ("bucket", bucket)], [S3_MODE.told] * 2, f"with {options}")
        equal(s3.request("GET", "/bucket", "encryption=").value("SSEAlgorithm"), "AES256", "the default is told")
        equal([s3.put(name, "key", b"x", MINE.write).status for name in ("bucket", bucket)], [200, status], "SSE-C")


def nothing_stands_in_clear(world):
    """Bytes, headers, metadata, checksums, tags and the customer's key are in no file; those of a plain object are found so."""
    world.form = Form.SERVER
    up, s3 = begin(world, 3)
    secrets = {}
    for number, mode in enumerate((PLAIN, S3_MODE, MINE, *kms_modes(key_create(up)))):
        words = secrets[mode] = [os.urandom(12).hex() for _ in range(8)]
        sent = {**mode.write, "x-amz-meta-a": words[0], "content-disposition": words[1], "x-amz-tagging": f"a={words[2]}"}
        for word, size in zip(words[3:6], (4000, 50000, MIB)):
            body = (word.encode() * (size // len(word)))
            digest = hashlib.sha256(body).digest()
            ok(s3.put("bucket", f"{number}/{size}", body, {**sent, "x-amz-checksum-sha256": b64(digest)}), "put")
        upload = Upload(s3, f"bucket/{number}/parts", mode, sent)
        upload.part(1, words[6].encode() * 1000)
        upload.complete()
        ok(document_put(s3, f"bucket/{number}/4000", "tagging=",
                        f"<Tagging><TagSet><Tag><Key>b</Key><Value>{words[7]}</Value></Tag></TagSet></Tagging>"), "tags")
        equal([s3.request("GET", f"/bucket/{number}/{key}", "tagging=").values("Value") for key in (4000, "parts")], [words[7:], words[2:3]])
        secrets[mode] = [word.encode() for word in words] + [digest] + ([mode.key, b64(mode.key).encode()] if mode.key else [])
    up.stop()
    for mode, needles in secrets.items():
        equal([bool(files_with([world.base], needle)) for needle in needles], [not mode.is_sealed] * len(needles), f"{mode} is found")


def sealed_tags_count(world):
    """For policies and for lifecycle rules, neither of which has the customer's key."""
    _, s3 = begin(world, 1, "--lifecycle-day", "1s")
    for key in ("keep", "drop"):
        ok(s3.put("bucket", key, b"x", {**MINE.write, "x-amz-tagging": f"fate={key}"}), "put")
    deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bucket/*",
            "Condition": {"StringEquals": {"s3:ExistingObjectTag/fate": "drop"}}}
    ok(document_put(s3, "bucket", "policy=", json.dumps({"Version": "2012-10-17", "Statement": [deny]})), "policy", 204)
    ok(copy(s3, "bucket/keep", "bucket/copy", {**MINE.source, **S3_MODE.write}), "copy")
    equal(s3.request("GET", "/bucket/copy", "tagging=").values("Value"), ["keep"], "the copy's tags")
    equal([s3.get("bucket", key, MINE.read).status for key in ("keep", "drop")], [200, 403], "by the policy")
    rule = "<Filter><Tag><Key>fate</Key><Value>drop</Value></Tag></Filter><Status>Enabled</Status><Expiration><Days>1</Days></Expiration>"
    ok(document_put(s3, "bucket", "lifecycle=", f"<LifecycleConfiguration><Rule>{rule}</Rule></LifecycleConfiguration>"), "rules")
    until("the rule has acted", lambda: "drop" not in s3.list_all("bucket"))
    equal(s3.list_all("bucket"), ["copy", "keep"], "what is left")


def a_key_policy_sees_the_object(world):
    up, s3 = begin(world, 1)
    kms = kms_modes(key_create(up))[0]
    shut = {"StringLike": {"kms:EncryptionContext:aws:s3:arn": "arn:aws:s3:::bucket/shut/*"}}
    path = os.path.join(world.base, "policy.json")
    with open(path, "w") as f:
        json.dump({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": {"AWS": "000000000000"}, "Action": "kms:*", "Resource": "*"},
            {"Effect": "Deny", "Principal": "*", "Action": "kms:GenerateDataKey", "Resource": "*", "Condition": shut}]}, f)
    code, _, err = up.cli("kms", "key", "policy", kms.arn, path)
    equal(code, 0, f"a policy: {err}")
    equal([s3.put("bucket", key, b"x", kms.write).status for key in ("open/a", "shut/a")], [200, 403])


def segment_bytes(world):
    return sum(entry.stat().st_blocks * 512 for folder in world.dirs(3) for entry in os.scandir(os.path.join(folder, "segments")))


def no_data_moves(world):
    """From mode to mode and bucket to bucket; each copy opens by its own key when all before it are gone."""
    world.form = Form.SERVER
    up, s3 = begin(world, 3)
    ok(s3.make_bucket("other"), "make bucket")
    first, second = key_create(up), key_create(up)
    body = bytes_of("moves", 24 * MIB)
    ok(s3.put("bucket", "0", body, MINE.write), "put")
    before, source, mode = segment_bytes(world), "bucket/0", MINE
    for number, target in enumerate((OTHER, *kms_modes(first), S3_MODE), 1):
        path = f"{('bucket', 'other')[number % 2]}/{number}"
        answer = ok(copy(s3, source, path, {**mode.source, **target.write}), f"copy to {target}")
        equal((told(answer), hashlib.md5(body).hexdigest() in answer.value("ETag")), (target.told, target.has_md5), f"copy to {target}")
        ok(s3.delete(*source.split("/")), "delete", 204)
        source, mode = path, target
    was = head(s3, "5", bucket="other").headers
    for arn, bucket_key in ((first, True), (second, False)):
        ok(update(s3, source, arn, bucket_key), "update")
        equal(told(head(s3, "5", bucket="other")), kms_modes(arn)[bucket_key].told, "after the update")
    true(segment_bytes(world) - before < MIB, f"{segment_bytes(world) - before} bytes more on the disks")
    equal(up.cli("kms", "key", "disable", first)[0], 0, "disable")
    got = s3.get("other", "5")
    equal((got.body == body, got.headers["etag"], got.headers["last-modified"]), (True, was["etag"], was["last-modified"]), "at the end")
    equal(up.cli("kms", "key", "disable", second)[0], 0, "disable")
    refused(s3.get("other", "5"), 400, "KMS.DisabledException", "under a key that is disabled")


def an_update_has_its_limits(world):
    up, s3 = begin(world, 1)
    arn = key_create(up)
    for mode in (PLAIN, MINE, kms_modes(arn)[2]):
        ok(s3.put("bucket", "key", b"x", mode.write), "put")
        refused(update(s3, "bucket/key", arn), 400, "InvalidRequest", f"of {mode}")
    ok(copy(s3, "bucket/key", "bucket/key", S3_MODE.write), "onto itself, in another mode")
    refused(update(s3, "bucket/key", arn.rsplit("/")[-1]), 400, "InvalidRequest", "an id is no ARN")
    refused(update(s3, "bucket/none", arn), 404, "NoSuchKey", "of nothing")
    ann = up.cli("user", "create", "ann", "--policy", "aws/AdministratorAccess")[1]
    hers = key_create(up, "--account", ann["account"])
    allow = {"Effect": "Allow", "Principal": {"AWS": ann["account"]}, "Action": "s3:*", "Resource": "arn:aws:s3:::bucket/*"}
    ok(document_put(s3, "bucket", "policy=", json.dumps({"Version": "2012-10-17", "Statement": [allow]})), "policy", 204)
    as_ann = up.s3(ann["access_key"], ann["secret_key"])
    ok(as_ann.put("bucket", "hers", b"x", kms_modes(hers)[0].write), "she may use her key")
    refused(update(as_ann, "bucket/key", hers), 403, "AccessDenied", "but not put the owner's object under it")

    ok(s3.request("PUT", "/locked", headers={"x-amz-bucket-object-lock-enabled": "true"}), "make bucket")
    sent = {**S3_MODE.write, "content-md5": b64(hashlib.md5(b"x").digest())}
    older = ok(s3.put("locked", "key", b"x", sent), "put").headers["x-amz-version-id"]
    ok(s3.put("locked", "key", b"x", {**sent, "x-amz-object-lock-legal-hold": "ON"}), "put")
    refused(update(s3, "locked/key", arn), 403, "AccessDenied", "of a locked version")
    ok(update(s3, "locked/key", arn, query=f"&versionId={older}"), "of an older one")
    equal([told(s3.request("GET", "/locked/key", query))[SSE] for query in ("", f"versionId={older}")], ["AES256", "aws:kms"], "modes")


def every_size_class_survives(world):
    """Packed, whole copies, one stripe, many, two extents, a stream of unknown length: with two of six disks gone, then repaired."""
    world.form = Form.SERVER
    dirs = world.dirs(6)
    up, s3 = begin(world, 6)
    sizes = [3000] * 100 + [UNIT, UNIT + 1, 2 * UNIT, 500000, 8 * UNIT, 3 * MIB, EXTENT + 1]
    objects = {str(number): (bytes_of(str(number), size), (S3_MODE, MINE)[number % 2]) for number, size in enumerate(sizes)}
    for key, (body, mode) in objects.items():
        ok(s3.put("bucket", key, body, mode.write), "put")
    body = bytes_of("stream", 700000)
    headers = s3.sign("PUT", "/bucket/stream", "", {**S3_MODE.write, "transfer-encoding": "chunked"}, "UNSIGNED-PAYLOAD")
    ok(s3.raw(s3.head("PUT", "/bucket/stream", headers) + b"%x\r\n%b\r\n0\r\n\r\n" % (len(body), body), "PUT"), "a stream")
    objects["stream"] = (body, S3_MODE)
    until("small objects are packed", lambda: metric(up, "cairn_objects_packed_total") >= 30)
    ok(s3.request("PUT", "/bucket/renamed", "renameObject=", headers={"x-amz-rename-source": "1"}), "rename")
    objects["renamed"] = objects.pop("1")
    ok(copy(s3, "bucket/2", "bucket/copy", MINE.write), "copy")
    upload = Upload(s3, "bucket/piece", S3_MODE)
    upload.part_copy(1, "bucket/3", MINE, 100, 200)
    upload.complete()
    objects.update(copy=(objects["2"][0], MINE), piece=(objects["3"][0][100:300], S3_MODE))

    for lost in (dirs[:2], dirs[2:4]):
        up.stop()
        for folder in lost:
            shutil.rmtree(folder)
            os.mkdir(folder)
        up = world.up(dirs, *PROXIED)
        s3 = up.s3()
        for key, (body, mode) in objects.items():
            true(s3.get("bucket", key, mode.read).body == body, f"{key} without {lost}")
            true(s3.get("bucket", key, {**mode.read, "range": "bytes=-77"}).body == body[-77:], f"the end of {key}")
        if lost == dirs[:2]:
            equal([up.cli("disk", "replace", folder)[0] for folder in lost], [0, 0], "replace")
            up.wait_status("repaired", lambda status: status["degraded_stripes"] == 0)


CASES = {case.__name__: case for case in (
    answers_name_the_mode, bad_input_is_refused, defaults_act, nothing_stands_in_clear, sealed_tags_count, a_key_policy_sees_the_object,
    no_data_moves, an_update_has_its_limits, every_size_class_survives)}

if __name__ == "__main__":
    run_cases("encryption", CASES)
