#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Sealed objects at other stores (docs/guides/replicate.md, docs/guides/sites.md): two real servers.

    tests/encryption/partners.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import contextlib
import hashlib
import hmac
import json
import os
import struct
import subprocess
import types

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from tests.encryption.sse_world import (MIB, PLAIN, PROXIED, S3_MODE, SSE, UNIT, Mode, Upload, b64, bytes_of, copy, customer_mode,
                                        default_put, files_with, key_create, kms_modes, ok, refused, told, update)
from tests.harness.conda import programs
from tests.harness.ports import free_port
from tests.harness.s3http import S3
from tests.harness.server_world import crc32c, equal, has, run_cases, true
from tests.harness.waiting import until
from tests.replication.replica_world import Link, Partner, client, replicate, rule, rules_put, status, versioned
from tests.sites.sites import join, reached
from tests.upkeep.packing import metric

CUSTOMER = customer_mode("customer")
WORDS = b"to be read by nobody"
TAG = b"tag-of-a-sealed-object"
HEADERS = {"content-type": "text/sealed", "x-amz-meta-said": WORDS.decode(), "x-amz-tagging": f"a={TAG.decode()}"}
SAME = ("etag", "content-type", "x-amz-meta-said", "x-amz-checksum-crc64nvme", "x-amz-tagging-count")


def fill(s3, modes, in_parts):
    """{key: (mode, bytes)}: every size class, and references into the midst of other objects' extents."""
    made = {}
    for number, mode in enumerate(modes):
        for size in (0, 100, 40000, 3 * UNIT + 1):
            key = f"{number}-{size}"
            made[key] = mode, (WORDS + bytes_of(key, size))[:size]
            ok(s3.request("PUT", f"/bucket/{key}", "", made[key][1], {**HEADERS, **mode.write}), f"put {mode}")
        ok(copy(s3, f"bucket/{key}", f"bucket/{number}-copy", {**mode.source, **mode.write}), f"copy {mode}")
        made[f"{number}-copy"] = made[key]
        if mode in in_parts:
            upload, first = Upload(s3, f"bucket/{number}-parts", mode, HEADERS), bytes_of("first", 5 * MIB)
            upload.part(3, first)
            upload.part_copy(7, f"bucket/{key}", mode, UNIT + 5, 2 * UNIT - 9)
            upload.complete()
            made[f"{number}-parts"] = mode, first + made[key][1][UNIT + 5:3 * UNIT - 4]
            upload = Upload(s3, f"bucket/{number}-across", mode, HEADERS)
            upload.part_copy(2, f"bucket/{number}-parts", mode, 5 * MIB - 7, 70000)  # one part of two extents
            upload.complete()
            made[f"{number}-across"] = mode, made[f"{number}-parts"][1][5 * MIB - 7:][:70000]
    return made


def get(s3, key, mode):
    return ok(s3.request("GET", f"/bucket/{key}", headers={"x-amz-checksum-mode": "ENABLED", **mode.read}), f"get {key} of {mode}")


def compare(here, there, made, mode_there=lambda mode: mode, same=(*SAME, "x-amz-version-id")):
    for key, (mode, data) in made.items():
        original, replica = get(here, key, mode), get(there, key, mode)
        true(replica.body == data, f"the bytes of {key}, {mode}")
        equal(told(replica), mode_there(mode).told, f"the encryption of {key}")
        equal([replica.headers.get(name) for name in same], [original.headers.get(name) for name in same], f"headers of {key}, {mode}")


def kms_rule(key, **more):
    encryption = f"<EncryptionConfiguration><ReplicaKmsKeyID>{key}</ReplicaKmsKeyID></EncryptionConfiguration>" if key else ""
    return rule("far", more=encryption, **more).replace("</SourceSel", status("SseKmsEncryptedObjects", True) + "</SourceSel")


def pair(world, link=None, *options):
    here, there = Partner(world, "here", *PROXIED, *options), Partner(world, "there", *PROXIED)
    versioned(here.boto)
    versioned(there.boto)
    link = link and link(there.port)
    here.remote("far", link.url if link else there.url, there.keys)
    return here, there, link


def ends(here, key, mode, state, words=None):
    s3 = here.s3()
    until(f"{key} is {state}",
          lambda: s3.request("HEAD", f"/bucket/{key}", headers=mode.read).headers["x-amz-replication-status"] == state)
    if words:
        has(here.destination()["error"], words)


def fails(here, key, mode, words):
    ok(here.s3().request("PUT", f"/bucket/{key}", "", WORDS, mode.write), f"put {mode}")
    ends(here, key, mode, "FAILED", words)


def user(store, name, *statements):
    path = os.path.join(store.world.base, f"{name}.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"Version": "2012-10-17",
                   "Statement": [{"Effect": "Allow", "Action": action, "Resource": resource} for action, resource in statements]}, file)
    store.ask("policy", "put", name, path)
    made = store.ask("user", "create", name, "--policy", name, "--account", "root")
    return store.s3(made["access_key"], made["secret_key"])


def rules_keep_objects_sealed(world):
    here, there, _ = pair(world)
    s3, arn, other_arn, far_arn = here.s3(), key_create(here), key_create(here), key_create(there)
    modes = kms_modes(arn)
    refused(rules_put(s3, kms_rule("")), 400, "InvalidRequest", "no key for the copies")
    refused(rules_put(s3, kms_rule("a b")), 400, "InvalidArgument", "no key's name")
    replicate(s3, rule("far"))
    fails(here, "unasked", modes[0], "SseKmsEncryptedObjects")

    replicate(user(here, "author", ("s3:*", "*"), ("kms:Decrypt", arn)), kms_rule(far_arn))
    here.ask("replication", "resync", "bucket", "--failed")
    ends(here, "unasked", modes[0], "COMPLETED")
    ok(default_put(there.s3(), "bucket"), "a default there")
    made = fill(s3, [PLAIN, S3_MODE, CUSTOMER, *modes], in_parts=(CUSTOMER, modes[0]))
    here.becomes("current")
    compare(s3, there.s3(), made, lambda mode: Mode("there", mode.write[SSE], far_arn) if mode.arn else mode if mode.is_sealed else S3_MODE)
    equal(files_with(there.disks, WORDS), [], "files there that tell")

    fails(here, "forbidden", kms_modes(other_arn)[0], "kms:Decrypt")
    here.ask("user", "delete", "author", "--force")
    ok(s3.request("PUT", "/bucket/orphaned", "", WORDS, modes[0].write), "a write without an author")
    until("the status says why", lambda: "put them again" in here.destination()["error"])
    for key in ("forbidden", "orphaned"):
        equal(there.s3().request("HEAD", f"/bucket/{key}").status, 404, key)
    here.stop()
    there.stop()


class Stranger(Link):
    """A mock of another service: a Cairn behind a link that hides what it is, and can deny or hide its encryption."""
    knows_encryption, tells = True, True

    def carry(self, source, target, goes_there):
        def sendall(data):
            if goes_there and not self.knows_encryption and SSE.encode() in data:
                source.sendall(b"HTTP/1.1 501 Not Implemented\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
            elif goes_there:
                target.sendall(data)
            else:
                data = data.replace(b"x-amz-cairn-replica", b"x-hidden")
                target.sendall(data if self.tells else data.replace(SSE.encode(), b"x-hidden"))
        super().carry(source, types.SimpleNamespace(sendall=sendall, shutdown=target.shutdown), goes_there)


def other_services_encrypt_or_get_nothing(world):
    here, there, link = pair(world, Stranger)
    s3 = here.s3()
    replicate(s3, rule("far"))
    made = fill(s3, [S3_MODE], in_parts=(S3_MODE,))
    here.becomes("current")
    compare(s3, there.s3(), made, same=SAME)
    true("x-amz-meta-cairn-source-version" in get(there.s3(), "0-100", S3_MODE).headers, "it was taken for another service")
    fails(here, "customer", CUSTOMER, "SSE-C")
    link.tells = False
    fails(here, "ignored", S3_MODE, "without encrypting it")
    link.knows_encryption = False
    fails(here, "unknown", S3_MODE, "enable that encryption on the remote")
    equal({row["Key"] for row in there.boto.list_object_versions(Bucket="bucket")["Versions"]}, set(made), "what is there")
    here.stop()


def minio_encrypts_once_it_has_a_key(world):
    here, port, names = Partner(world, "here"), free_port(), ("minio-root", "minio-root-secret")
    s3, there = here.s3(), S3("127.0.0.1", port, *names)
    command = [os.path.join(programs("minio-server"), "minio"), "server", "--address", f"127.0.0.1:{port}", world.dir("minio")]

    @contextlib.contextmanager
    def minio(**more):
        settings = {"MINIO_ROOT_USER": names[0], "MINIO_ROOT_PASSWORD": names[1], "MINIO_BROWSER": "off", "MINIO_UPDATE": "off", **more}
        with subprocess.Popen(command, env=world.environment(settings), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                yield
            finally:
                process.kill()

    versioned(here.boto)
    here.remote("far", f"http://127.0.0.1:{port}", names)
    replicate(s3, kms_rule("theirs"))
    with minio():
        ok(s3.put("bucket", "plain", b"x"), "put")
        until("MinIO says that the bucket is not there", lambda: here.destination()["reason"] == "bucket")
        versioned(client(port, *names))
        fails(here, "early", S3_MODE, "enable that encryption on the remote")
    with minio(MINIO_KMS_SECRET_KEY=f"theirs:{b64(os.urandom(32))}"):
        modes = [S3_MODE, kms_modes(key_create(here))[0]]
        made = {**fill(s3, modes, in_parts=modes), "early": (S3_MODE, WORDS)}
        here.ask("replication", "resync", "bucket", "--failed")
        here.becomes("current")
        compare(s3, there, made, lambda mode: Mode("there", "aws:kms", "arn:aws:kms:theirs") if mode.arn else mode, ("x-amz-meta-said",))
        equal(files_with([command[-1]], bytes_of("first", 64)), [], "files there that tell")


def a_stand_by_reads_everything(world):
    first, second = Partner(world, "first", *PROXIED), Partner(world, "second", *PROXIED)
    s3, far, old_arn, arn = first.s3(), second.s3(), key_create(first), key_create(first)
    versioned(first.boto)
    modes, old = [PLAIN, S3_MODE, CUSTOMER, *kms_modes(arn)], kms_modes(old_arn)[0]
    made = fill(s3, modes, in_parts=modes[-1:])
    ok(default_put(s3, "bucket", "aws:kms", arn), "a default, which is not for what is there")
    ok(s3.request("PUT", "/bucket/moved", "", WORDS, old.write), "put")
    join(first, second)
    reached(second)
    equal(told(get(far, "moved", old)), old.told, "before its key changes")
    refused(update(far, "bucket/moved", arn), 403, "AccessDenied", "a rewrap at the stand-by")
    for key in ("moved", "1-100"):
        ok(update(s3, f"bucket/{key}", arn), "a rewrap")
    made.update({"moved": (modes[3], WORDS), "1-100": (modes[3], made["1-100"][1])})
    first.boto.put_object_acl(Bucket="bucket", Key="5-100", ACL="public-read")  # its wrap goes along once more
    first.ask("kms", "key", "disable", old_arn)
    reached(second)
    second.ask("site", "promote")
    compare(s3, far, made)
    ok(far.request("PUT", "/bucket/new", "", WORDS, modes[3].write), "a write under the first site's key")
    first.stop()
    second.stop()


def large_and_packed_objects_stay_sealed(world):
    first, second = Partner(world, "first", *PROXIED), Partner(world, "second", *PROXIED, "--encryption", "on")
    s3 = first.s3()
    first.boto.create_bucket(Bucket="bucket")
    made = {"large": (S3_MODE, bytes_of("large", 130 * MIB)), "plain": (PLAIN, WORDS),
            **{f"small-{number}": (CUSTOMER, bytes_of(str(number), 3000)) for number in range(600)}}
    for key, (mode, data) in made.items():
        ok(s3.request("PUT", f"/bucket/{key}", "", data, {**(HEADERS if mode.is_sealed else {}), **mode.write}), f"put {key}")
    upload = Upload(s3, "bucket/ends-empty", CUSTOMER)
    upload.part(5, made["large"][1][:65 * MIB])
    upload.part(10000, b"")
    upload.complete()
    made["ends-empty"] = CUSTOMER, made["large"][1][:65 * MIB]
    until("some are packed", lambda: metric(first, "cairn_objects_packed_total") > 0)
    join(first, second)
    reached(second)
    compare(s3, second.s3(), made, lambda mode: mode if mode.is_sealed else S3_MODE)
    equal(second.boto.get_object_tagging(Bucket="bucket", Key="large")["TagSet"], [{"Key": "a", "Value": TAG.decode()}], "tags")
    equal(files_with(second.disks, WORDS) + files_with(second.disks, TAG), [], "files at a stand-by with --encryption on that tell")
    first.stop()
    second.stop()


def what_is_owed_is_sent_whatever_a_job_tags(world):
    here, there, link = pair(world, Link)
    s3 = here.s3()
    replicate(s3, rule("far", match="<Tag><Key>a</Key><Value>1</Value></Tag>"))
    link.cut()
    ok(s3.request("PUT", "/bucket/k", "", WORDS, {**S3_MODE.write, "x-amz-tagging": "a=1"}), "put")
    here.ask("batch", "tag", "--from", "s3://bucket", "--tags", "a=2", "--wait")
    link.cut(False)
    here.becomes("current")
    equal(get(there.s3(), "k", S3_MODE).body, WORDS, "the copy")
    here.stop()
    there.stop()


def a_key_service_is_waited_for(world):
    here, there, link = pair(world, Link, "--key-cache", "1s")
    s3, service, far_arn = here.s3(), Link(there.port), key_create(there)  # the other store is the key service too
    here.ask("kms", "service", "add", "outside", "aws", service.url, "region=us-east-1", f"access-key={there.keys[0]}",
              f"secret-key={there.keys[1]}")
    mode = kms_modes(here.ask("kms", "key", "create", "--service", "outside", "--remote-key", far_arn)["arn"])[0]
    replicate(s3, kms_rule(far_arn))
    link.cut()
    context = {f"{SSE}-context": b64(b'{"of":"a client"}')}
    ok(s3.request("PUT", "/bucket/k", "", WORDS, {**mode.write, **context}), "put")
    service.cut()
    until("the cached key ends", lambda: s3.request("GET", "/bucket/k").status == 503)
    link.cut(False)
    until("more tries than other versions get", lambda: here.destination()["failures"].get("source", 0) > 12, 150)
    equal((here.destination()["state"], here.destination()["failed"]), ("waiting", 0), "meanwhile")
    has(here.destination()["error"], "outside")
    service.cut(False)
    here.becomes("current")
    equal(get(there.s3(), "k", mode).body, WORDS, "the copy")
    true(files_with(there.disks, b'"of":"a client"'), "its context is there")


def uint(number):
    return bytes((number >> shift & 0x7f) | (0x80 if number >> shift + 7 else 0) for shift in range(0, max(number.bit_length(), 1), 7))


def field(data):
    return uint(len(data)) + data


def envelope(text, headers=b"", metadata=b"", mode=b"\x04"):
    """(envelope, ciphertext) of a small object under CUSTOMER's key, by docs/formats/encryption.md."""
    key, nonce, fields = os.urandom(64), os.urandom(12), b"\x01" + mode + os.urandom(16)
    wrap = fields + AESGCM(hmac.digest(CUSTOMER.key, fields, "sha256")).encrypt(bytes(12), key, None)
    contents = nonce + AESGCM(key[:32]).encrypt(nonce, field(b"") + field(headers) + field(metadata), b"contents")
    sealed = AESGCM(key[:32]).encrypt(nonce[::-1], text, b"bytes")
    return b"\x80\x00" + field(wrap) + field(contents) + nonce[::-1] + sealed[-16:], sealed[:-16]


def parcel(s3, key, sealed, method="PUT", query="", piece=None, spoil=lambda body: body, more=None):
    """By docs/formats/replication.md."""
    wrapping, data = sealed
    pieces = b"\x01" + (piece or b"\x00" + uint(len(data)) + b"\x00" + uint(len(data)) + b"\x00") if data else b"\x00"
    label = b"\x01" + field(wrapping) + bytes(8) + pieces
    manifest = b"\x01\x00" + os.urandom(16).hex().encode() + uint(1 << 40) + bytes(8) + field(b"0" * 32) + bytes(6)
    headers = {"x-amz-cairn-sealed": (struct.pack(">I", len(label)) + hashlib.sha256(label).digest()).hex(),
               **({} if query else {"x-amz-cairn-replica": b64(manifest)}), **(more or {})}
    return s3.request(method, f"/bucket/{key}", query, spoil(label + data + struct.pack("<I", crc32c(data))), headers)


def a_forged_parcel_gives_nothing(world):
    store = Partner(world, "here", *PROXIED)
    versioned(store.boto)
    s3, writer = store.s3(), user(store, "writer", ("s3:PutObject", "*"))
    good = envelope(WORDS, field(b"Content-Type") + field(b"text/sealed"))
    ok(parcel(s3, "good", good), "a parcel")
    equal((got := get(s3, "good", CUSTOMER)).body, WORDS, "its bytes")
    equal(got.headers["content-type"], "text/sealed", "its header")

    others, empty = Upload(s3, "bucket/k", S3_MODE), (good[0], b"")
    unit = b"\x01" + bytes(28) + uint(len(WORDS))
    for what, answer, wanted in (
            ("without s3:ReplicateObject", parcel(writer, "k", good), "AccessDenied"),
            ("an upload without it", parcel(writer, "k", empty, "POST", "uploads="), "AccessDenied"),
            ("under the cluster's key", parcel(s3, "k", envelope(WORDS, mode=b"\x01\x01\x01")), "AccessDenied"),
            ("under a key of the KMS", parcel(s3, "k", envelope(WORDS, mode=b"\x02\x00\x01a\x02{}\x01b")), "AccessDenied"),
            ("as a mirror, at no stand-by", parcel(s3, "k", good, more={"x-amz-cairn-mirror": "1"}), "ServiceUnavailable"),
            ("a part of SSE-S3", parcel(s3, "k", good, query=f"partNumber=1&uploadId={others.id}"), "AccessDenied"),
            ("another wrap", parcel(s3, "good", empty, query="replica="), "AccessDenied"),
            ("no envelope", parcel(s3, "k", (b"", WORDS)), "InvalidArgument"),
            ("more than its units hold", parcel(s3, "k", good, piece=unit + b"\x00" + uint(len(WORDS) - 15) + b"\x00"), "InvalidArgument"),
            ("a byte more", parcel(s3, "k", good, spoil=lambda body: body + b"x"), "InvalidArgument"),
            ("half a label", parcel(s3, "k", good, spoil=lambda body: body[:50]), "BadDigest"),
            ("another label", parcel(s3, "k", good, spoil=lambda body: b"\x02" + body[1:]), "BadDigest"),
            ("other bytes", parcel(s3, "k", good, spoil=lambda body: body[:-5] + bytes([body[-5] ^ 1]) + body[-4:]), "BadDigest")):
        equal(answer.code, wanted, f"{what}: {answer.body}")
    equal(s3.request("HEAD", "/bucket/k").status, 404, "what has come of them")

    for key, sealed in (("cookie", envelope(WORDS, field(b"Set-Cookie") + field(b"a=b"))), ("nested", envelope(WORDS, metadata=good[0])),
                        ("lines", envelope(WORDS, metadata=field(b"a\r\nb") + field(b"c")))):
        ok(parcel(s3, key, sealed), f"{key}, into which nobody can look yet")
        refused(s3.request("GET", f"/bucket/{key}", headers=CUSTOMER.read), 500, "InternalError", f"a read of {key}")
        refused(copy(s3, f"bucket/{key}", "bucket/k", CUSTOMER.source), 500, "InternalError", f"a copy of {key}")
    denial = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::bucket/guarded",
              "Condition": {"Null": {f"s3:{SSE}-customer-algorithm": "false"}}}
    store.boto.put_bucket_policy(Bucket="bucket", Policy=json.dumps({"Version": "2012-10-17", "Statement": [denial]}))
    refused(parcel(user(store, "bringer", ("s3:*", "*")), "guarded", good), 403, "AccessDenied", "where a policy denies SSE-C")
    ok(default_put(s3, "bucket", more="<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>"), "a block")
    refused(parcel(s3, "k", good), 403, "AccessDenied", "where SSE-C is blocked")
    store.stop()


CASES = {case.__name__: case for case in (rules_keep_objects_sealed, a_stand_by_reads_everything, a_forged_parcel_gives_nothing,
                                          other_services_encrypt_or_get_nothing, large_and_packed_objects_stay_sealed,
                                          minio_encrypts_once_it_has_a_key, a_key_service_is_waited_for,
                                          what_is_owed_is_sent_whatever_a_job_tags)}

if __name__ == "__main__":
    run_cases("partners", CASES)
