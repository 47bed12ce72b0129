#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""MinIO's extensions to S3 (docs/reference/minio-extensions.md), with the real mc and minio-py, and a real MinIO as the control."""
import base64
import gzip
import json
import os
import subprocess
import tarfile
import urllib.parse
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import urllib3

from tests.events import event_world
from tests.harness.conda import programs
from tests.harness.pypi import environment
from tests.harness.s3http import S3, md5_base64
from tests.harness.server_world import run_cases
from tests.harness.waiting import until
from tests.migration.migration_world import MIB, Minio, Target, days, equal, has, true, versioned
from tests.replication import replica_world

BUCKET = {"Bucket": "bucket"}
EXACT = ("--compat", "minio-exact")
SNOWBALL = {"x-amz-meta-snowball-auto-extract": "true"}
OPTION = "x-amz-meta-minio-snowball-"
SSE = "x-amz-server-side-encryption"
LISTINGS = ("list-type=2", "versions=")
ODD_METADATA = {"x-amz-meta-raw": "Grüße €", "x-amz-meta-word": "=?UTF-8?B?w7Y=?=", "x-minio-meta-own": "ö", "x-amz-meta-own": "other"}


def raw(store, keys=None):
    return S3("127.0.0.1", store.port, *(keys or store.keys))


def ok(answer):
    true(answer.status < 300, f"{answer}")
    return answer


def mc(store, *words, works=True):
    alias = dict.fromkeys(("MC_HOST_m", "MC_HOST_other"), f"http://{store.keys[0]}:{store.keys[1]}@127.0.0.1:{store.port}")
    command = [os.path.join(programs("minio-client"), "mc"), *words]
    done = subprocess.run(command, env=store.world.environment(alias), cwd=store.world.base, capture_output=True, text=True, check=False)
    equal(done.returncode == 0, works, f"mc {words}: {done.stdout}{done.stderr}")
    return done.stdout + done.stderr


def minio_py(store, program):
    python = os.path.join(environment("minio-py", ["minio==7.2.20"]), "python3")
    start = "import io, minio, sys\nfrom minio.commonconfig import SnowballObject\nclient = minio.Minio(*sys.argv[1:], secure=False)\n"
    command = [python, "-c", start + program, f"127.0.0.1:{store.port}", *store.keys]
    return subprocess.check_output(command, env=store.world.environment({}), text=True)


def user_denied(store, denials):
    """A client that may do everything, except each action on its key."""
    statements = [{"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::*"]}]
    statements += [{"Effect": "Deny", "Action": [action], "Resource": [f"arn:aws:s3:::bucket/{key}"]} for action, key in denials.items()]
    Path(store.world.base, "policy.json").write_text(json.dumps({"Version": "2012-10-17", "Statement": statements}))
    mc(store, "admin", "policy", "create", "m", "limited", "policy.json")
    mc(store, "admin", "user", "add", "m", "ann", "a-secret-key")
    mc(store, "admin", "policy", "attach", "m", "limited", "--user", "ann")
    return raw(store, ("ann", "a-secret-key"))


def listing(client, query=LISTINGS[0]):
    return client.request("GET", "/bucket", f"{query}&metadata=true")


def details(client, query=LISTINGS[0]):
    """[(key, tags, metadata)]"""
    root = ElementTree.fromstring(ok(listing(client, query)).body)
    return [(entry.findtext("{*}Key"), sorted(urllib.parse.parse_qsl(entry.findtext("{*}UserTags", ""))),
             {item.tag.partition("}")[2]: item.text for item in entry.findall("{*}UserMetadata/*")})
            for entry in root.findall("{*}Contents") + root.findall("{*}Version")]


def fill(store):
    versioned(store.boto)
    for key, headers in (("kept", {"x-amz-tagging": "old=1"}), ("kept", {"x-amz-tagging": "keep=yes&a%20b=c%2Bd"}), ("gone", {}),
                         ("plain", {"cache-control": "no-store", "x-amz-meta-two-words": "<&>"}),
                         ("secret", {SSE: "AES256", "x-amz-tagging": "keep=yes", "x-amz-meta-color": "blue"})):
        ok(raw(store).put("bucket", key, b"x", {"content-type": "text/plain", **headers}))
    store.boto.delete_object(**BUCKET, Key="gone")


def entry(name, data=b"", **fields):
    info = tarfile.TarInfo(name)
    info.size = len(data)
    for field, value in fields.items():
        setattr(info, field, value)
    return info.tobuf(tarfile.PAX_FORMAT) + data + bytes(-len(data) % 512)


def snowball(client, body, headers=None):
    return client.put("bucket", "archive.tar", body, {**SNOWBALL, **(headers or {})})


def contents(store):
    rows = store.boto.list_objects_v2(**BUCKET).get("Contents", [])
    return {row["Key"]: store.boto.get_object(**BUCKET, Key=row["Key"])["Body"].read() for row in rows}


def audited(world, operation):
    records = map(json.loads, Path(world.base, "audit.json").read_text().splitlines())
    return sorted((record["key"], record["status"]) for record in records if record.get("operation") == operation)


def listings_match_minio(world):
    seen = []
    for store in (Minio(world), Target(world, name="aws"), Target(world, *EXACT)):
        fill(store)
        equal(mc(store, "find", "m/bucket", "--tags", "keep=").split(), ["m/bucket/plain"], "objects without the tag")
        equal(mc(store, "find", "m/bucket", "--metadata", "color=blue").split(), ["m/bucket/secret"], "objects with the metadata")
        has(minio_py(store, "print([o.metadata for o in client.list_objects('bucket', include_user_meta=True)])"), "blue", "minio-py")
        limited = user_denied(store, {"s3:GetObjectTagging": "kept", "s3:GetObject": "secret"})
        seen.append([*(details(raw(store), query) for query in LISTINGS), details(limited)])
        equal(seen[-1], seen[0], "the listings of Cairn and MinIO")


def listings_of_encrypted_objects(world):
    store = Target(world, "--trusted-proxies", "127.0.0.1", "--audit-file", f"{world.base}/audit.json")
    client, arn, key = raw(store), store.ask("kms", "key", "create")["arn"], os.urandom(32)
    store.boto.create_bucket(**BUCKET)
    common = {"x-amz-tagging": "keep=yes", "x-amz-meta-color": "blue", "x-amz-meta-not*xml": "1", "x-forwarded-proto": "https"}
    ok(client.put("bucket", "kms", b"x", {**common, SSE: "aws:kms", f"{SSE}-aws-kms-key-id": arn}))
    ok(client.put("bucket", "own", b"x", {**common, f"{SSE}-customer-algorithm": "AES256", f"{SSE}-customer-key-md5": md5_base64(key),
                                          f"{SSE}-customer-key": base64.b64encode(key).decode()}))
    equal([(tags, metadata.get("X-Amz-Meta-Color")) for _, tags, metadata in details(client)],
          [([("keep", "yes")], "blue"), ([("keep", "yes")], None)], "tags and metadata")
    until("each object is audited", lambda: audited(world, "HeadObject") == [("kms", 200), ("own", 200)])
    store.ask("kms", "key", "disable", arn)
    until("only the tags are left", lambda: [(tags, metadata.get("X-Amz-Meta-Color")) for _, tags, metadata in details(client)]
          == [([("keep", "yes")], None)] * 2)


def listings_during_a_migration(world):
    source, target = Minio(world), Target(world, *EXACT)
    fill(source)
    target.connect(source)
    target.ask("migrate", "start", "old", "--paused")
    for query in LISTINGS:
        equal(details(raw(target), query), details(raw(source), query), query)
    source.link.watch = lambda data: b"tagging" not in data
    for query in LISTINGS:
        ok(raw(target).request("GET", "/bucket", query))
        equal(listing(raw(target), query).status, 503, "a listing whose tags cannot be fetched")


def a_rate_shortens_pages(world):
    store = Target(world, *EXACT)
    store.boto.create_bucket(**BUCKET)
    keys = [f"{number:03}" for number in range(300)]
    ok(snowball(raw(store), b"".join(map(entry, keys)), {"x-amz-tagging": "a=b"}))
    client = user_denied(store, {})
    store.ask("rate", "set", "key", "ann", "--requests", "5")
    first = until("a short page", lambda: (page := listing(client)).value("IsTruncated") == "true" and page)
    equal(first.values("UserTags"), ["a=b"] * len(first.values("Key")), "the tags of the short page")
    rest = store.boto.list_objects_v2(**BUCKET, ContinuationToken=first.value("NextContinuationToken"))
    equal(first.values("Key") + [row["Key"] for row in rest["Contents"]], keys, "the keys of both pages")


def snowballs_match_minio(world):
    tar = b"".join([entry("./", type=tarfile.DIRTYPE), entry("./empty", type=tarfile.DIRTYPE), entry("./a//b", b"1"), entry("zero"),
                    entry("large", os.urandom(3 * MIB + 1)), entry("ü/u\u0308/" + "n" * 200, b"2")])
    seen = []
    for store in (Minio(world), Target(world, "--compat", "minio", name="loose"), Target(world, *EXACT)):
        store.boto.create_bucket(**BUCKET)
        minio_py(store, "for packs in (False, True): client.upload_snowball_objects("
                        "'bucket', [SnowballObject(f'py{packs}', data=io.BytesIO(b'abc'), length=3)], compression=packs)")
        ok(snowball(raw(store), tar, {"x-amz-storage-class": ""}))
        ok(snowball(raw(store), gzip.compress(tar), {OPTION + "prefix": "in", OPTION + "ignore-dirs": "true"}))
        seen.append({key: md5_base64(data) for key, data in contents(store).items()})
        equal((len(seen[-1]), seen[-1]), (11, seen[0]), "the objects of Cairn and MinIO")
    store = Target(world, name="aws")
    store.boto.create_bucket(**BUCKET)
    ok(snowball(raw(store), tar))
    equal(list(contents(store)), ["archive.tar"], "the objects in AWS mode")


def each_entry_is_a_put(world):
    store, hook = Target(world, *EXACT, "--audit-file", f"{world.base}/audit.json"), event_world.Hook()
    versioned(store.boto, lock=True)
    ok(event_world.configure(raw(store), "bucket", event_world.rule(store.ask("target", "add", "hook", "webhook", hook.url)["arn"])))
    client, tar = user_denied(store, {"s3:PutObject": "denied"}), entry("a", bytes(MIB)) + entry("a", b"last")
    ok(snowball(client, tar, {SSE: "AES256", "content-md5": md5_base64(tar), "x-amz-object-lock-mode": "GOVERNANCE",
                              "x-amz-object-lock-retain-until-date": days(1).strftime("%Y-%m-%dT%H:%M:%SZ")}))
    head = store.boto.head_object(**BUCKET, Key="a")
    equal((head["ServerSideEncryption"], head["ObjectLockMode"], head["Metadata"]), ("AES256", "GOVERNANCE", {}), "the entry's settings")
    equal([row["Size"] for row in store.boto.list_object_versions(**BUCKET)["Versions"]], [4, MIB], "versions, newest first")
    equal([event_world.key_of(record) for record in hook.records(2)], ["a", "a"], "events")
    refusal = snowball(client, entry("./denied"))
    equal((refusal.code, refusal.value("Key")), ("AccessDenied", "denied"), "a denied entry")
    records = [("a", 200), ("a", 200), ("archive.tar", 200), ("archive.tar", 403), ("denied", 403)]
    until("each entry is audited", lambda: audited(world, "PutObject") == records)
    ok(snowball(client, entry("denied") + entry("b"), {OPTION + "ignore-errors": "true"}))
    equal(snowball(client, entry("a"), {"if-none-match": "*"}).status, 412, "a condition")
    store.ask("quota", "set", "bucket", "bucket", "--size", "2MiB")
    equal(snowball(client, gzip.compress(entry("c", bytes(2 * MIB)))).code, "QuotaExceeded", "an entry above the quota")
    equal(contents(store), {"a": b"last", "b": b""}, "the objects")


def bad_archives_store_nothing(world):
    store, good = Target(world, *EXACT), entry("good", b"x")
    store.boto.create_bucket(**BUCKET)
    bomb = gzip.compress(good + entry("bomb", size=4096 * MIB)) + gzip.compress(bytes(MIB)) * 4096
    for body, words in (
            (good + entry("a/../b"), ".."), (good + entry("k" * 1025), "1,024"), (good + entry("\udcff"), "UTF-8"),
            (good + entry("link", type=tarfile.SYMTYPE, linkname="good"), "a link"),
            (good + entry("link", type=tarfile.LNKTYPE, linkname="good"), "a link"),
            (good + entry("pipe", type=tarfile.FIFOTYPE), "special"),
            (good + entry("holes", b"x", pax_headers={"GNU.sparse.size": "9", "GNU.sparse.map": "8,1"}), "sparse"),
            (good + entry("cut", size=1000), "complete"), (good + good[:100], "complete"), (good + bytes(1024) + good, "complete"),
            (good + entry("wide", pax_headers={"comment": "x" * 200_000}), "complete"), (b"\xff\x06\0\0S2sTwO" + good, "gzip"),
            (good + entry("own", pax_headers={"minio.metadata.Content-Type": "a/b"}), "own headers"),
            (gzip.compress(good)[:-4], "damaged"), (gzip.compress(entry("many") * 100_001), "100,000"),
            (bomb, "128 MiB"), (bomb, "128 MiB"), (bomb, "128 MiB")):  # the memory of each must be given back
        has(snowball(raw(store), body).value("Message") or "accepted", words, "the refusal")
    equal(snowball(raw(store), good, {"content-md5": md5_base64(b"other")}).code, "BadDigest", "a wrong digest")
    equal(snowball(raw(store), good, {OPTION + "prefix": "../up"}).status, 400, "a prefix with ..")
    equal(contents(store), {}, "the objects")


def the_rest_is_refused(world):
    with zipfile.ZipFile(Path(world.base, "a.zip"), "w") as archive:
        archive.writestr("inner", "x")
    for mode in ("minio", "minio-exact"):
        store = Target(world, "--compat", mode, name=mode)
        store.boto.create_bucket(**BUCKET)
        for method, path, query, headers in (
                ("DELETE", "", "minio-inventory=&id=1", {}), ("GET", "", "qos=", {}), ("PUT", "", "replication-reset=", {}),
                ("PUT", "", "", {"x-minio-force-create": "true"}), ("PUT", "/k", "", {"x-minio-source-mtime": "2020-01-01T00:00:00Z"}),
                ("PUT", "/k", "", {"x-minio-new": "1"}), ("POST", "/k", "uploads=", SNOWBALL)):
            equal(raw(store).request(method, "/bucket" + path, query, headers=headers).status, 501, f"{method} {query} {headers}")
        url = raw(store).presign("PUT", "/bucket/k", 600, query="x-amz-meta-snowball-auto-extract=true")
        equal(urllib3.PoolManager().request("PUT", store.url + url, body=entry("other")).status, 501, "a presigned snowball")
        fan_out = {"x-minio-fanout-list": '{"key":"other"}'}
        form = store.boto.generate_presigned_post("bucket", "k", fan_out, [fan_out])
        equal(urllib3.PoolManager().request("POST", form["url"], fields={**form["fields"], "file": ("f", b"x")}).status, 501, "a fan-out")
        mc(store, "cp", "-a", "a.zip", "m/bucket")
        has(mc(store, "ls", "--zip", "m/bucket/a.zip/", works=False), "ZIP", "mc ls --zip")
        has(mc(store, "rm", "--force", "--purge", "m/bucket/a.zip", works=False), "forced delete", "mc rm --purge")
        equal(raw(store).request("DELETE", "/bucket", headers={"x-minio-force-delete": "true"}).code, "BucketNotEmpty", "a forced delete")
        equal(list(contents(store)), ["a.zip"], "the objects")
        for line in ("mb m/copy", "mirror -a m/bucket m/copy", "mirror -a m/bucket m/copy", "stat m/copy/a.zip", "stat m/copy",
                     "ilm rule add --expire-days 1 m/copy", "ilm rule ls m/copy", "rm m/copy/a.zip", "rb --force m/bucket"):
            mc(store, *line.split())


def copies_keep_their_tags(world):
    asks = {"x-amz-tagging-directive": "ACCESS"}
    for store in (Minio(world), Target(world, "--compat", "minio")):
        fill(store)
        mc(store, "cp", "-a", "m/bucket/kept", "other/bucket/copy")
        equal(details(raw(store))[0][:2], ("copy", [("a b", "c+d"), ("keep", "yes")]), "the copy")
    limited = user_denied(store, {"s3:GetObjectTagging": "kept"})
    true("x-amz-tagging" not in ok(limited.get("bucket", "kept", asks)).headers, "no tags without the right")
    largest = [{"Key": f"{number}" + "字" * 127, "Value": "字" * 256} for number in range(10)]
    store.boto.put_object_tagging(**BUCKET, Key="plain", Tagging={"TagSet": largest})
    equal(ok(limited.get("bucket", "plain", asks)).headers["x-amz-tagging"].count("="), 10, "the largest tags")


def metadata_keeps_its_form(world):
    def metadata(store, key):
        return {name: value for name, value in ok(raw(store).stat("bucket", key)).headers.items() if "-meta-" in name}

    source, target, replica = Minio(world), Target(world, *EXACT), Target(world, *EXACT, name="replica")
    versioned(source.boto)
    ok(raw(source).put("bucket", "migrated", b"x", ODD_METADATA))
    expected = metadata(source, "migrated")
    equal(set(expected), set(ODD_METADATA), "MinIO's headers")
    target.connect(source)
    target.ask("migrate", "start", "old", "--paused")
    equal(metadata(target, "migrated"), expected, "before it has arrived")
    for words in (("resume", "old", "--wait"), ("verify", "old"), ("finish", "old")):
        target.ask("migrate", *words)
    ok(raw(target).put("bucket", "put", b"x", {**ODD_METADATA, SSE: "AES256"}))
    raw(target).multipart_put("bucket", "parts", [bytes(5 * MIB), b"x"], ODD_METADATA)
    target.boto.copy_object(**BUCKET, Key="copied", CopySource="bucket/put")
    versioned(replica.boto)
    target.remote("replica", replica.url, replica.keys)
    replica_world.replicate(raw(target), replica_world.rule("replica", existing=True))
    until("the replicas have arrived", lambda: len(contents(replica)) == 4)
    for key in ("migrated", "put", "parts", "copied"):
        equal((metadata(target, key), metadata(replica, key)), (expected, expected), key)
    mc(replica, "mb", "m/copy")
    mc(replica, "mirror", "-a", "m/bucket", "m/copy")  # it sends back what a listing has told it
    equal(replica.boto.list_objects_v2(Bucket="copy")["KeyCount"], 4, "mirrored replicas")


run_cases("minio_extensions", {case.__name__: case for case in (
    listings_match_minio, listings_of_encrypted_objects, listings_during_a_migration, a_rate_shortens_pages, snowballs_match_minio,
    each_entry_is_a_put, bad_archives_store_nothing, the_rest_is_refused, copies_keep_their_tags, metadata_keeps_its_form)})
