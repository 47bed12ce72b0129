#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The settings for compression, and every path on which new data is written.

    tests/compression/compressed_writes.py [CASE...]
"""
import hashlib
import io
import json
import os
import random
import tarfile

from tests.harness.counter import equal, true
from tests.harness.past_program import program_of
from tests.harness.paths import binary
from tests.harness.s3http import S3, crc32_base64, md5_base64
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.recovery.stores import ACCESS, MIB, SECRET, Cluster, Single, ok, run_cases

LEVEL_11 = "5b02ddc"
SSE_S3 = {"x-amz-server-side-encryption": "AES256"}
ENCRYPTION = ("<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>"
              "</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")
NEVER = "encrypted objects are never compressed"


def log_text(size, seed=0):
    """No two lines are alike, so bytes from a wrong place do not pass."""
    draw = random.Random(seed)
    lines = (f"request {number:08} of run {seed} answered with status 200 after {draw.randrange(100):02} ms\n"
             for number in range(size // 60 + 1))
    return "".join(lines).encode()[:size]


TEXT = log_text(MIB + 12345)


def has(text, words):
    true(words in text, f"no {words!r} in {text!r}")


def configure(store, bucket, subresource, text):
    ok(store.s3().request("PUT", f"/{bucket}", f"{subresource}=", text.encode(), {"content-md5": md5_base64(text.encode())}))


def make_bucket(store, bucket, compression=None):
    ok(store.s3().make_bucket(bucket))
    if compression:
        store.run("bucket", "compression", bucket, compression)


def is_compressed(store, bucket, key):
    """Goes by the lengths in the headers of the shards on the disks."""
    shown = store.ask("explain", bucket, key)
    true(shown["extents"], f"{bucket}/{key} has no extents")
    stored = sum(extent["shards"][0]["bytes"] * int(extent["erasure"].partition("+")[0]) for extent in shown["extents"])
    true(stored < shown["size"] / 2 or stored >= shown["size"], f"{bucket}/{key} is only partly compressed: {stored} of {shown['size']}")
    return stored < shown["size"]


def check(store, bucket, key, body, compressed=True):
    s3 = store.s3()
    true(ok(s3.get(bucket, key)).body == body, f"the contents of {bucket}/{key}")
    equal(s3.stat(bucket, key).headers["content-length"], str(len(body)), f"the size of {bucket}/{key}")
    first = len(body) // 4
    true(ok(s3.get(bucket, key, {"range": f"bytes={first}-{3 * first}"})).body == body[first:3 * first + 1], f"a range of {bucket}/{key}")
    equal(is_compressed(store, bucket, key), compressed, f"whether {bucket}/{key} is compressed")


def compresses_uploads(store, bucket):
    ok(store.s3().put(bucket, "probe", TEXT))
    true(ok(store.s3().get(bucket, "probe")).body == TEXT, "the contents")
    return is_compressed(store, bucket, "probe")


def refused(store, words, reason, status=1, **options):
    has(store.run(*words.split(), status=status, **options).stderr, reason)


def the_own_setting_wins_over_the_default(world):
    store = Single(world, "store", 3).up()
    for bucket, setting in (("follows", None), ("always", "on"), ("never", "off")):
        make_bucket(store, bucket, setting)

    def effects():
        return [compresses_uploads(store, bucket) for bucket in ("follows", "always", "never")]
    equal(store.ask("bucket", "compression-default"), {"compression": "off", "from_minio_variable": False, "encrypts": False})
    equal(effects(), [False, True, False], "in a new store")
    ok(store.s3().put("follows", "earlier", TEXT))
    store.run("bucket", "compression-default", "on")
    equal(effects(), [True, True, False], "with the default on")
    check(store, "follows", "earlier", TEXT, compressed=False)
    store.up()
    make_bucket(store, "later")
    equal([*effects(), compresses_uploads(store, "later")], [True, True, False, True], "after a restart")
    equal(store.ask("bucket", "compression", "never", "default"),
          {"bucket": "never", "compression": "default", "compresses": True, "encrypts": False})
    equal(store.run("bucket", "compression", "s3://never").stdout,
          "Compression is on for new objects in 'never', which follows the store's default.\n")
    has(store.run("bucket", "show", "never").stdout, "compression           on, the store's default\n")
    store.run("bucket", "compression-default", "off")
    check(store, "follows", "probe", TEXT)
    equal(effects(), [False, True, False], "with the default off again")
    store.run("fsck")


def wrong_commands_are_refused(world):
    store = Single(world, "store", 1).up()
    make_bucket(store, "bucket")
    refused(store, "bucket compression absent on", "there is no bucket 'absent'")
    refused(store, "bucket compression absent", "there is no bucket 'absent'")
    refused(store, "bucket compression bucket zstd", "on|off|default", status=2)
    refused(store, "bucket compression-default default", "on|off", status=2)
    equal(world.run("__complete", "bucket", "compression", "bucket", "o").stdout.split(), ["on", "off"], "completions")


def only_operators_choose(world):
    store = Single(world, "store", 1).up()

    def user(name, action, *options):
        policy = world.folder / f"{name}.json"
        policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": action, "Resource": "*"}}))
        store.run("policy", "put", name, policy)
        made = store.ask("user", "create", name, "--policy", name, *options)
        return {"CAIRN_ACCESS_KEY": made["access_key"], "CAIRN_SECRET_KEY": made["secret_key"]}
    reader, writer = user("reader", "cairn:SettingRead", "--account", "root"), user("writer", "cairn:SettingWrite", "--account", "root")
    tenant = user("tenant", "*")
    host, port = store.endpoint().split(":")
    ok(S3(host, int(port), *tenant.values()).make_bucket("theirs"))
    for words in ("bucket compression theirs", "bucket compression-default"):
        statuses = [[store.run(*words.split(), *value, env=keys, status=None).returncode for keys in (tenant, reader)]
                    for value in ([], ["on"])]
        equal(statuses, [[1, 0], [1, 1]], f"a tenant and a reader show and change {words}")
        equal(compresses_uploads(store, "theirs"), False, "after the refusals")
        store.run(*words.split(), "on", env=writer)
        equal(compresses_uploads(store, "theirs"), True, f"after {words}")
        store.run("bucket", "compression", "theirs", "default")


def encrypted_objects_are_not_compressed(world):
    store = Single(world, "store", 3).up()
    make_bucket(store, "bucket", "on")
    ok(store.s3().put("bucket", "asked", TEXT, SSE_S3))
    check(store, "bucket", "asked", TEXT, compressed=False)
    true(NEVER not in store.run("bucket", "compression", "bucket").stdout, "a warning without a default encryption")
    configure(store, "bucket", "encryption", ENCRYPTION)
    until("the log warns", lambda: "compression_without_effect" in store.log())
    equal(compresses_uploads(store, "bucket"), False, "with a default encryption")
    has(store.run("bucket", "compression", "bucket", "on").stdout, NEVER)
    has(store.run("bucket", "show", "bucket").stdout, NEVER)
    store.up("--encryption", "on")
    has(store.run("bucket", "compression-default", "on").stdout, NEVER)
    make_bucket(store, "other")
    has(store.run("bucket", "compression", "other").stdout, NEVER)
    equal(compresses_uploads(store, "other"), False, "on a server that encrypts")


def apply_sets_both(world):
    store = Single(world, "store", 3).up()
    file = world.folder / "store.yaml"

    def apply(text, **expected):
        file.write_text(f"s3: http://{store.endpoint()}\n{text}")
        done = store.run("apply", file, "--yes", **expected)
        return done.stdout + done.stderr
    text = "compression: on\nbuckets:\n  logs: {}\n  video: {compression: off}\n  secrets: {encryption: {algorithm: AES256}}\n"
    has(apply(text), f"secrets encrypts new objects by default, and {NEVER}")
    equal([compresses_uploads(store, bucket) for bucket in ("logs", "video")], [True, False])
    equal(store.ask("apply", str(file), "--dry-run")["changes"], [], "a second run")
    apply("buckets:\n  video: {}\n")
    equal([compresses_uploads(store, bucket) for bucket in ("logs", "video")], [True, False], "what the file does not name stays")
    apply("compression: off\nbuckets:\n  logs: {compression: on}\n  video: {compression: default}\n")
    equal([store.ask("bucket", "show", bucket)["compression"] for bucket in ("logs", "video")], ["on", "default"])
    equal([compresses_uploads(store, bucket) for bucket in ("logs", "video")], [True, False])
    has(apply("buckets:\n  logs: {compression: zstd}\n", status=None), "on, off or default")


def minios_variables_set_the_default(world):
    store = Single(world, "store", 3).up()
    make_bucket(store, "bucket")

    def start(*options, **variables):
        store.up(*options, env=variables)
        return compresses_uploads(store, "bucket")

    def ignored(name, reason):
        lines = [line for line in store.log()[store.log_start:].splitlines() if "setting_ignored" in line and name in line]
        true(len(lines) == 1 and reason in lines[0], f"{name}: {lines}")
    equal(start(MINIO_COMPRESSION_ENABLE="on"), False, "in another mode")
    ignored("MINIO_COMPRESSION_ENABLE", "only with --compat minio-exact")
    equal(start("--compat", "minio-exact", MINIO_COMPRESSION_ENABLE="on", MINIO_COMPRESSION_EXTENSIONS=".txt",
                MINIO_COMPRESSION_MIME_TYPES="text/*", MINIO_COMPRESSION_ALLOW_ENCRYPTION="on"), True)
    ignored("MINIO_COMPRESSION_EXTENSIONS", "by name or type")
    ignored("MINIO_COMPRESSION_MIME_TYPES", "by name or type")
    ignored("MINIO_COMPRESSION_ALLOW_ENCRYPTION", "never compresses encrypted objects")
    has(store.run("bucket", "compression-default").stdout, "because of MINIO_COMPRESSION_ENABLE")
    equal(start(MINIO_COMPRESSION_ENABLE="perhaps"), True, "an invalid value changes nothing")
    ignored("MINIO_COMPRESSION_ENABLE", "neither on nor off")
    equal(start(), False, "without the variable")
    equal(start(MINIO_COMPRESS="true"), True, "the oldest name")
    equal(start(MINIO_COMPRESS_ENABLE="on", MINIO_COMPRESSION_ENABLE="off"), False, "the current name wins")
    store.run("bucket", "compression-default", "off")
    equal(start(MINIO_COMPRESSION_ENABLE="on"), False, "the operator's choice wins")
    ignored("MINIO_COMPRESSION_ENABLE", "compression-default")
    store.run("bucket", "compression-default", "on")
    equal(start(), True, "the operator's choice stays without the variable")


def post_form(s3, bucket, key, body):
    head = (f'--edge\r\nContent-Disposition: form-data; name="key"\r\n\r\n{key}\r\n'
            '--edge\r\nContent-Disposition: form-data; name="file"; filename="file"\r\n\r\n')
    form = head.encode() + body + b"\r\n--edge--\r\n"
    headers = {"host": f"{s3.host}:{s3.port}", "content-type": "multipart/form-data; boundary=edge", "content-length": str(len(form))}
    return s3.raw(s3.head("POST", f"/{bucket}", headers) + form)


def tar_of(name, body):
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        entry = tarfile.TarInfo(name)
        entry.size = len(body)
        tar.addfile(entry, io.BytesIO(body))
    return archive.getvalue()


def uploads_keep_their_original_figures(world):
    store = Single(world, "store", 3, "--compat", "minio").up()
    s3 = store.s3()
    make_bucket(store, "bucket", "on")
    put = ok(s3.put("bucket", "put", TEXT, {"x-amz-checksum-crc32": crc32_base64(TEXT)}))
    equal(put.headers["etag"], f'"{hashlib.md5(TEXT).hexdigest()}"', "ETag")
    equal(s3.get("bucket", "put", {"x-amz-checksum-mode": "ENABLED"}).headers["x-amz-checksum-crc32"], crc32_base64(TEXT), "checksum")
    equal(s3.request("GET", "/bucket", "list-type=2").values("Size"), [str(len(TEXT))], "the listed size")
    check(store, "bucket", "put", TEXT)
    equal(s3.put("bucket", "wrong", TEXT, {"content-md5": md5_base64(b"other")}).code, "BadDigest")

    parts = [log_text(9 * MIB + 1, 1), log_text(MIB, 2)]
    etag = hashlib.md5(b"".join(hashlib.md5(part).digest() for part in parts)).hexdigest()
    has(ok(s3.multipart_put("bucket", "parts", parts)).value("ETag"), f"{etag}-2")
    check(store, "bucket", "parts", b"".join(parts))
    true([s3.request("GET", "/bucket/parts", f"partNumber={number}").body for number in (1, 2)] == parts, "the parts")

    configure(store, "bucket", "policy", json.dumps({"Version": "2012-10-17", "Statement": {
        "Effect": "Allow", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::bucket/form"}}))
    ok(post_form(s3, "bucket", "form", TEXT))
    check(store, "bucket", "form", TEXT)
    ok(s3.put("bucket", "archive.tar", tar_of("entry", TEXT), {"x-amz-meta-snowball-auto-extract": "true"}))
    check(store, "bucket", "entry", TEXT)
    noise = os.urandom(MIB)
    ok(s3.put("bucket", "noise", noise))
    check(store, "bucket", "noise", noise, compressed=False)


def quotas_count_original_bytes(world):
    store = Single(world, "store", 3).up()
    make_bucket(store, "bucket", "on")
    store.run("quota", "set", "bucket", "bucket", "--size", "2MiB")
    true(compresses_uploads(store, "bucket"), "the first object is compressed")
    equal(store.ask("bucket", "show", "bucket")["bytes"], len(TEXT))
    equal(store.s3().put("bucket", "second", TEXT).code, "QuotaExceeded")


def copy_part(s3, bucket, key, source, headers):
    upload = "uploadId=" + ok(s3.request("POST", f"/{bucket}/{key}", "uploads=")).value("UploadId")
    part = ok(s3.request("PUT", f"/{bucket}/{key}", f"partNumber=1&{upload}", headers={"x-amz-copy-source": source, **headers}))
    etag = part.value("ETag")
    listing = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
    ok(s3.request("POST", f"/{bucket}/{key}", upload, listing.encode()))


def copies_follow_the_bucket_if_they_rewrite(world):
    store = Single(world, "store", 3).up()
    s3 = store.s3()
    make_bucket(store, "small", "on")
    make_bucket(store, "plain")
    store.run("class", "set", "MIRROR", "1+1")
    for source, target in (("small", "plain"), ("plain", "small")):
        ok(s3.put(source, "source", TEXT))
        ok(s3.put(source, "encrypted", TEXT, SSE_S3))
        copy_source = {"x-amz-copy-source": f"/{source}/source"}
        ok(s3.request("PUT", f"/{target}/shared", headers=copy_source))
        check(store, target, "shared", TEXT, compressed=source == "small")
        ok(s3.request("PUT", f"/{target}/rewritten", headers={**copy_source, "x-amz-storage-class": "MIRROR"}))
        check(store, target, "rewritten", TEXT, compressed=target == "small")
        ok(s3.request("PUT", f"/{target}/now-encrypted", headers={**copy_source, **SSE_S3}))
        check(store, target, "now-encrypted", TEXT, compressed=False)
        copy_part(s3, target, "decrypted-part", f"/{source}/encrypted", {})
        check(store, target, "decrypted-part", TEXT, compressed=target == "small")
        copy_part(s3, target, "range", f"/{source}/source", {"x-amz-copy-source-range": "bytes=300001-900000"})
        true(ok(s3.get(target, "range")).body == TEXT[300001:900001], "a part that is a range of its source")
    ok(s3.request("PUT", "/small/renamed", "renameObject=", headers={"x-amz-rename-source": "/small/source"}))
    check(store, "small", "renamed", TEXT)


def clones_inherit_the_own_setting(world):
    store = Single(world, "store", 3).up()
    make_bucket(store, "bucket", "on")
    ok(store.s3().put("bucket", "key", TEXT))
    for command in ("clone", "snapshot"):
        store.run("bucket", command, "bucket", command, "--wait")
        equal(store.ask("bucket", "compression", command)["compression"], "on", command)
    ok(store.s3().delete("bucket", "key"))
    for bucket in ("clone", "snapshot"):
        check(store, bucket, "key", TEXT)
    equal(compresses_uploads(store, "clone"), True)


def logs_and_reports_follow_their_bucket(world):
    store = Single(world, "store", 3).up()
    s3 = store.s3()
    make_bucket(store, "bucket")
    make_bucket(store, "logs", "on")
    make_bucket(store, "reports", "on")
    configure(store, "bucket", "logging", "<BucketLoggingStatus><LoggingEnabled><TargetBucket>logs</TargetBucket>"
                                          "<TargetPrefix>of/</TargetPrefix></LoggingEnabled></BucketLoggingStatus>")
    keys = [f"{'long-name-' * 90}{number}" for number in range(200)]
    for key in keys:
        ok(s3.put("bucket", key, b"x"))
    store.run("batch", "delete", "s3://bucket/", "--report", "s3://reports/", "--wait")
    store.child.terminate()  # which writes the access log
    equal(store.child.wait(), 0, "exit status")
    store.up()
    s3 = store.s3()
    for bucket in ("logs", "reports"):
        files = {key: ok(s3.get(bucket, key)).body for key in s3.list_all(bucket)}
        true(all(key.encode() in b"".join(files.values()) for key in keys), f"the {bucket} name every key")
        largest = max(files, key=lambda key, files=files: len(files[key]))
        check(store, bucket, largest, files[largest])


def the_destination_of_a_replica_decides(world):
    source, target = Single(world, "source", 3).up(), Single(world, "target", 3).up()
    source.add_remote("far", target)
    parts = [log_text(5 * MIB, 1), TEXT]
    for bucket, here, there in (("shrinks", "off", "on"), ("grows", "on", "off")):
        for store, setting in ((source, here), (target, there)):
            make_bucket(store, bucket, setting)
            configure(store, bucket, "versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
        configure(source, bucket, "replication",
                  "<ReplicationConfiguration><Rule><Priority>1</Priority><Filter></Filter><Status>Enabled</Status>"
                  "<DeleteMarkerReplication><Status>Disabled</Status></DeleteMarkerReplication>"
                  f"<Destination><Bucket>arn:cairn:replication::far:{bucket}</Bucket></Destination></Rule></ReplicationConfiguration>")
        ok(source.s3().put(bucket, "whole", TEXT))
        ok(source.s3().multipart_put(bucket, "parts", parts))
        until("the replicas arrive", lambda bucket=bucket: len(target.s3().list_all(bucket)) == 2)
        for key, body in (("whole", TEXT), ("parts", b"".join(parts))):
            check(target, bucket, key, body, compressed=there == "on")
            equal(target.s3().stat(bucket, key).headers["etag"], source.s3().stat(bucket, key).headers["etag"], "ETag")


def a_standby_gets_own_settings_and_keeps_its_default(world):
    primary, standby = Single(world, "primary", 3).up(), Single(world, "standby", 3).up()
    primary.run("bucket", "compression-default", "on")
    make_bucket(primary, "own", "on")
    make_bucket(primary, "follows")
    primary.add_remote("far", standby)
    primary.run("site", "add", "far")

    def mirrored():
        primary.await_standby()
        for bucket in ("own", "follows"):
            ok(primary.s3().put(bucket, "key", TEXT))
        primary.await_standby()
        true(all(ok(standby.s3().get(bucket, "key")).body == TEXT for bucket in ("own", "follows")), "the contents")
        return [is_compressed(standby, bucket, "key") for bucket in ("own", "follows")]
    equal(mirrored(), [True, False])
    refused(standby, "bucket compression own off", "standby")
    standby.run("bucket", "compression-default", "on")
    primary.run("bucket", "compression", "own", "off")
    equal(mirrored(), [False, True])


def a_migration_compresses(world):
    old, new = Single(world, "old", 1).up(), Single(world, "new", 3).up()
    parts = [log_text(5 * MIB, 1), TEXT]
    bodies = {"whole": TEXT, "early": log_text(300000), "parts": b"".join(parts)}
    make_bucket(old, "bucket", "on")
    ok(old.s3().put("bucket", "whole", TEXT))
    ok(old.s3().put("bucket", "early", bodies["early"]))
    ok(old.s3().multipart_put("bucket", "parts", parts))
    new.run("bucket", "compression-default", "on")
    new.add_remote("old", old, "--accounts", "root")
    new.run("migrate", "start", "old", "--paused")
    true(ok(new.s3().get("bucket", "early")).body == bodies["early"], "a read from the source")
    configure(new, "bucket/early", "tagging", "<Tagging><TagSet></TagSet></Tagging>")  # a change copies the object at once
    check(new, "bucket", "early", bodies["early"])
    new.run("migrate", "resume", "old", "--wait")
    new.run("migrate", "verify", "old")
    for key, body in bodies.items():
        check(new, "bucket", key, body)
        equal(new.s3().stat("bucket", key).headers["etag"], old.s3().stat("bucket", key).headers["etag"], "ETag")


def all_gateways_agree_and_a_cache_serves_original_bytes(world):
    cluster = Cluster(world)
    edge = cluster.machine("gateway")
    edge.start(*cluster.join_option(), "--token", cluster.ask("token", "create", "--role", "gateway")["token"],
               "--cache", edge.home / "cache", "--cache-size", "64MiB").ready()
    until("the cache is loaded", lambda: read_metric(edge.admin, "cairn_cache_loading") == 0)
    host, port = edge.listen.split(":")
    s3, body = S3(host, int(port), ACCESS, SECRET), log_text(3 * MIB + 7)
    make_bucket(cluster, "bucket")
    until("the second gateway writes", lambda: s3.put("bucket", "before", TEXT).status == 200)
    cluster.run("bucket", "compression-default", "on")
    ok(s3.put("bucket", "key", body))
    equal(compresses_uploads(cluster, "bucket"), True)
    check(cluster, "bucket", "before", TEXT, compressed=False)
    check(cluster, "bucket", "key", body)

    def counts():
        return [read_metric(edge.admin, f"cairn_cache_{kind}_bytes_total") for kind in ("hit", "miss")]

    def cache_serves_all():
        hits_before, misses_before = counts()
        true(ok(s3.get("bucket", "key")).body == body, "the contents")
        hits, misses = counts()
        return hits > hits_before and misses == misses_before
    until("the cache serves the object", cache_serves_all)
    true(ok(s3.get("bucket", "key", {"range": "bytes=1000001-2000000"})).body == body[1000001:2000001], "a cached range")


def nothing_is_compressed_during_an_upgrade(world):
    cluster = Cluster(world, program=program_of(LEVEL_11))
    gateway, variable = cluster.gateways[0], {"MINIO_COMPRESSION_ENABLE": "on"}
    make_bucket(cluster, "bucket")

    def upgrade(members):
        for member in members:
            member.kill().program = binary()
            member.start().ready()
    upgrade(cluster.voters + cluster.nodes[1:] + [gateway])
    gateway.kill().start("--compat", "minio-exact", env=variable).ready()
    has(gateway.log(), "compression needs format level 12")
    refused(cluster, "bucket compression bucket on", "needs format level 12")
    refused(cluster, "bucket compression-default on", "needs format level 12")
    equal(cluster.ask("bucket", "compression", "bucket")["compresses"], False)
    until("writes are accepted", lambda: cluster.s3().put("bucket", "probe", TEXT).status == 200)
    equal(compresses_uploads(cluster, "bucket"), False, "with an old storage node")
    upgrade(cluster.nodes[:1])
    cluster.insist("bucket", "compression", "bucket", "on")
    cluster.settle()
    equal(compresses_uploads(cluster, "bucket"), True, "after the upgrade")
    gateway.kill().start(env=variable).ready()
    gateway.kill().start().ready()
    equal(cluster.ask("bucket", "compression-default")["compression"], "on", "a separate gateway without the variable changes nothing")


if __name__ == "__main__":
    run_cases("compression", [
        the_own_setting_wins_over_the_default, wrong_commands_are_refused, only_operators_choose, encrypted_objects_are_not_compressed,
        apply_sets_both, minios_variables_set_the_default, uploads_keep_their_original_figures, quotas_count_original_bytes,
        copies_follow_the_bucket_if_they_rewrite, clones_inherit_the_own_setting, logs_and_reports_follow_their_bucket,
        the_destination_of_a_replica_decides, a_standby_gets_own_settings_and_keeps_its_default, a_migration_compresses,
        all_gateways_agree_and_a_cache_serves_original_bytes, nothing_is_compressed_during_an_upgrade])
