"""What the other features do with tiered and archived versions."""
import gzip
import http.client
import io
import os
import pathlib
import zipfile

from tests.harness.ports import free_port
from tests.harness.store_client import read_metric
from tests.replication import replica_world
from tests.tiering.restore_world import ARCHIVED, await_restored, restore, restore_and_wait
from tests.tiering.tier_world import (MIB, ClusterStore, SourceLink, code_of, equal, has, put_parts, run_cases, tiered, true, until,
                                      versioned)
from tests.transforms.transforms import Function, upper


def class_of(store, key, bucket="bucket"):
    return store.boto.head_object(Bucket=bucket, Key=key).get("StorageClass", "STANDARD")


def samples(store):
    """{key: bytes} of small, large and multipart objects, with and without encryption."""
    bodies = {}
    for name, settings in (("plain", {}), ("encrypted", {"ServerSideEncryption": "AES256"})):
        for size in (10, 5000, MIB):
            bodies[f"{name}/{size}"] = store.put(f"{name}/{size}", size, **settings)
        parts = [os.urandom(5 * MIB), b"end"]
        put_parts(store.boto, "bucket", f"{name}/parts", parts, **settings)
        bodies[f"{name}/parts"] = b"".join(parts)
    return bodies


def assert_holds(store, bodies, storage_class, bucket="bucket", prefix=""):
    for key, body in bodies.items():
        true(store.get(prefix + key, bucket) == body, f"the bytes of {prefix}{key}")
        equal(class_of(store, prefix + key, bucket), storage_class, f"the class of {prefix}{key}")


def copy(store, key, to):
    settings = {"ServerSideEncryption": "AES256"} if key.startswith("encrypted") else {}
    store.boto.copy_object(Bucket="bucket", Key=to, CopySource=f"bucket/{key}", **settings)


def copy_part(store, key, to):
    upload = {"Bucket": "bucket", "Key": to, "UploadId": store.boto.create_multipart_upload(Bucket="bucket", Key=to)["UploadId"]}
    part = store.boto.upload_part_copy(**upload, PartNumber=1, CopySource=f"bucket/{key}", CopySourceRange="bytes=2-8")["CopyPartResult"]
    store.boto.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})


def assert_copies_are_local(store, remote, bodies):
    for key in bodies:
        copy(store, key, f"copy/{key}")
        copy_part(store, key, f"part/{key}")
        store.boto.delete_object(Bucket="bucket", Key=key)
    remote.link.cut()
    until("nothing refers to the tier", lambda: store.tier()["live_bytes"] == 0)
    assert_holds(store, bodies, "STANDARD", prefix="copy/")
    assert_holds(store, {key: body[2:9] for key, body in bodies.items()}, "STANDARD", prefix="part/")


def uploads_cannot_name_a_remote_class(world):
    store, _ = tiered(world)
    s3, named = store.boto, {"Bucket": "bucket", "Key": "key"}
    store.put("source", 10)
    has(store.s3().put("bucket", "key", b"x", {"x-amz-storage-class": "COLD"}).value("Message"), "kept at a remote")
    for call, more in ((s3.put_object, {}), (s3.create_multipart_upload, {}), (s3.copy_object, {"CopySource": "bucket/source"})):
        equal(code_of(call, **named, StorageClass="COLD", **more), "InvalidStorageClass", call.__name__)

    upload, body = s3.create_multipart_upload(**named, StorageClass="STANDARD_IA")["UploadId"], os.urandom(MIB)
    store.define("--archive", "--prefix", "later/", name="STANDARD_IA")
    etag = s3.upload_part(**named, UploadId=upload, PartNumber=1, Body=body)["ETag"]
    s3.complete_multipart_upload(**named, UploadId=upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
    true(store.get("key") == body, "an upload that began before its class became remote")


def copies_of_tiered_objects_are_local(world):
    store, remote = tiered(world)
    bodies = samples(store)
    store.move()
    equal(restore(store.boto, "plain/5000"), (403, ARCHIVED), "a class that is not archival")
    assert_copies_are_local(store, remote, bodies)


def copies_of_archived_objects_need_a_restore(world):
    store, remote = tiered(world, "--archive")
    bodies = samples(store)
    store.move()
    for key in bodies:
        equal([code_of(call, store=store, key=key, to="refused") for call in (copy, copy_part)], [ARCHIVED] * 2, key)
        equal(restore(store.boto, key), 202, key)
    for key in bodies:
        await_restored(store.boto, key)
    store.boto.copy_object(Bucket="bucket", Key="plain/5000", CopySource="bucket/plain/5000", StorageClass="STANDARD")
    equal(class_of(store, "plain/5000"), "STANDARD", "a copy onto itself")
    assert_copies_are_local(store, remote, bodies)


def metadata_operations_need_no_remote(world):
    store, remote = tiered(world, "--archive")
    s3, bodies = store.boto, samples(store)
    store.move()
    remote.link.cut()
    for key, body in bodies.items():
        shown = s3.get_object_attributes(Bucket="bucket", Key=key, ObjectAttributes=["StorageClass", "ObjectSize", "ObjectParts"])
        equal((shown["StorageClass"], shown["ObjectSize"]), ("COLD", len(body)), f"the attributes of {key}")
        s3.put_object_tagging(Bucket="bucket", Key=key, Tagging={"TagSet": [{"Key": "stage", "Value": "old"}]})
        renamed = store.s3().request("PUT", f"/bucket/new/{key}", "renameObject=", headers={"x-amz-rename-source": key})
        equal(renamed.status, 200, f"the rename of {key}")
    equal(store.ask("batch", "reencrypt", "bucket/new/encrypted/", "--mode", "sse-kms", "--wait")["done"], 4, "rewrapped keys")
    s3.create_bucket(Bucket="copies")
    store.ask("batch", "copy", "--from", "s3://bucket/new/", "--to", "s3://copies/", "--wait")
    remote.link.heal()
    equal({restore(s3, key, bucket="copies") for key in bodies}, {202}, "the copies are archived too")
    for key in bodies:
        await_restored(s3, key, "copies")
    assert_holds(store, bodies, "COLD", "copies")


def encrypting_needs_a_restore(world):
    store, _ = tiered(world, "--archive")
    body = store.put("key", MIB)
    store.move()
    words = ("batch", "reencrypt", "bucket", "--mode", "sse-s3", "--seal", "--wait")
    equal(store.ask(*words, status=1)["failures"], {"archived": 1}, "before the restore")
    restore_and_wait(store.boto, "key")
    store.ask(*words)
    assert_holds(store, {"key": body}, "STANDARD")


def every_download_respects_the_archive(world):
    port = free_port()
    store, remote = tiered(world, "--archive", options=["--website-listen", f"127.0.0.1:{port}", "--website-domain", "web.test"])
    store.define("--prefix", "warm/", name="WARM")
    s3, raw, body, uploads = store.boto, store.s3(), b"text " * 50_000, {}
    for key in ("COLD", "WARM"):
        named = {"Bucket": "bucket", "Key": key}
        uploads[key] = s3.create_multipart_upload(**named, ACL="public-read")["UploadId"]
        etag = s3.upload_part(**named, UploadId=uploads[key], PartNumber=1, Body=body)["ETag"]
        s3.complete_multipart_upload(**named, UploadId=uploads[key], MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
        store.move(f"bucket/{key}", to=key)
    s3.put_bucket_website(Bucket="bucket", WebsiteConfiguration={"IndexDocument": {"Suffix": "index.html"}})
    store.ask("transform", "add", "upper", Function(upper).url)

    def website(key):
        connection = http.client.HTTPConnection("127.0.0.1", port)
        world.cleanup.callback(connection.close)
        connection.request("GET", f"/{key}", headers={"Host": "bucket.web.test"})
        return connection.getresponse().read()

    def folder(key):
        with zipfile.ZipFile(io.BytesIO(raw.request("GET", "/bucket", "cairn-archive=").body)) as archive:
            return archive.read(f"bucket/{key}" if f"bucket/{key}" in archive.namelist() else "CAIRN-ERRORS.txt")

    def command(key):
        path = pathlib.Path(world.base, key)
        done = world.cairn("cp", f"s3://bucket/{key}", str(path),
                           env={"CAIRN_ACCESS_KEY": store.keys[0], "CAIRN_SECRET_KEY": store.keys[1], "CAIRN_ENDPOINT": store.url})
        return path.read_bytes() if path.exists() else done.stderr.encode()

    def downloads(key):
        queries = ("partNumber=1", f"part=&partNumber=1&uploadId={uploads[key]}", "transform=upper")
        answers = [raw.request("GET", f"/bucket/{key}", query).body for query in queries] + [website(key), folder(key), command(key)]
        return [True if answer.lower() == body else answer[:500].decode() for answer in answers]

    equal(downloads("WARM"), [True] * 6, "tiered")
    for refusal in downloads("COLD"):
        has(str(refusal), "it is archived")
    restore_and_wait(s3, "COLD")
    remote.link.cut()
    equal(downloads("COLD"), [True] * 6, "restored")


def a_cache_serves_tiered_data_and_sees_restores(world):
    store, remote = tiered(world, "--archive", store_type=ClusterStore)
    store.define("--prefix", "warm/", name="WARM")
    cluster = store
    cluster.tool("stop", "gateway2")
    state = cluster.state()
    gateway = next(process for process in state["processes"] if process["name"] == "gateway2")
    gateway["options"] = ["--cache", world.dir("cache"), "--cache-size", "64MiB"]
    cluster.state_write(state)
    cluster.tool("start", "gateway2")
    store.boto.put_bucket_tagging(Bucket="bucket", Tagging={"TagSet": [{"Key": "cairn:max-stale-seconds", "Value": "300"}]})
    edge, bodies = cluster.gateway_s3(1), {key: store.put(key, MIB) for key in ("COLD", "WARM")}
    for key in bodies:
        store.move(f"bucket/{key}", to=key)
    until("the cache is loaded", lambda: read_metric(gateway["admin"], "cairn_cache_loading") == 0)
    true(edge.get("bucket", "WARM").body == bodies["WARM"], "through the cache")
    equal([edge.get("bucket", "COLD").code for _ in range(3)], [ARCHIVED] * 3, "before the restore")
    restore_and_wait(store.boto, "COLD")
    until("the cache is written", lambda: read_metric(gateway["admin"], "cairn_cache_queued_bytes") == 0)
    remote.link.cut()
    for key, body in bodies.items():
        true(edge.get("bucket", key).body == body, f"{key} without the remote")


def inventories_show_the_class(world):
    store, remote = tiered(world, "--archive", options=["--lifecycle-day", "4s"])
    store.put("key", MIB)
    store.move()
    remote.link.cut()
    store.boto.create_bucket(Bucket="reports")
    store.boto.put_bucket_inventory_configuration(Bucket="bucket", Id="all", InventoryConfiguration={
        "Id": "all", "IsEnabled": True, "IncludedObjectVersions": "Current", "Schedule": {"Frequency": "Daily"},
        "OptionalFields": ["StorageClass"], "Destination": {"S3BucketDestination": {"Bucket": "arn:aws:s3:::reports", "Format": "CSV"}}})
    files = until("an inventory", lambda: [key for key in store.s3().list_all("reports") if key.endswith(".csv.gz")])
    has(gzip.decompress(store.get(files[0], "reports")).decode(), '"key","COLD"')


def archived_pair(world):
    """A store with archived samples, and a second one, its remote "second", that has a remote class of the same name."""
    store, remote = tiered(world, "--archive")
    second = type(store)(world, name="second")
    second.connect(remote, name="far")
    second.define("--archive", "--prefix", "second/")
    store.remote("second", second.url, second.keys)
    store.boto.put_bucket_versioning(Bucket="bucket", VersioningConfiguration={"Status": "Enabled"})
    bodies = samples(store)
    store.move()
    return store, second, remote, bodies


def await_all(store, bodies):
    until("all have arrived", lambda: all(code_of(store.boto.head_object, Bucket="bucket", Key=key) is None for key in bodies))


def replication_reads_through(world):
    store, second, _, bodies = archived_pair(world)
    versioned(second.boto)
    replica_world.replicate(store.s3(), replica_world.rule("second", existing=True, everything=True))
    await_all(second, bodies)
    assert_holds(second, bodies, "STANDARD")
    second.move()
    tags = [{"Key": "stage", "Value": "old"}]
    store.boto.put_object_tagging(Bucket="bucket", Key="plain/5000", Tagging={"TagSet": tags})
    until("an archived replica gets tags", lambda: second.boto.get_object_tagging(Bucket="bucket", Key="plain/5000")["TagSet"] == tags)
    restore_and_wait(second.boto, "plain/5000")
    true(second.get("plain/5000") == bodies["plain/5000"], "the restored replica")


def a_standby_gets_all_data(world):
    store, second, remote, bodies = archived_pair(world)
    remote.link.cut()
    store.ask("site", "add", "second")
    until("the mirror meets the outage", lambda: "cannot be read" in store.log)
    bodies["written-meanwhile"] = store.put("written-meanwhile", MIB)
    await_all(second, ["written-meanwhile"])
    remote.link.heal()
    await_all(second, bodies)
    remote.link.cut()
    assert_holds(second, bodies, "STANDARD")


def a_tier_that_is_down_does_not_stall_the_standby(world):
    store, remote = tiered(world)
    second, bodies = type(store)(world, name="second"), {"old/key": store.put("old/key", MIB)}
    store.remote("second", second.url, second.keys)
    store.ask("site", "add", "second")
    await_all(second, bodies)
    store.move()
    remote.link.cut()
    for number in range(12):  # more than the mirror sends at once
        store.ask("batch", "copy", "--from", "s3://bucket/old/", "--to", f"s3://bucket/{number}/", "--wait")
        bodies[f"{number}/key"] = bodies["old/key"]
    store.put("later", MIB)
    await_all(second, ["later"])
    remote.link.heal()
    await_all(second, bodies)
    assert_holds(second, bodies, "STANDARD")


def the_admin_port_reads_no_tiered_inventory(world):
    store, _ = tiered(world)
    store.define("--archive", "--prefix", "archive/", name="ARCHIVE")
    for name, size, cause in (("COLD", 5000, "at the remote"), ("ARCHIVE", 100, "archived")):
        key = f"{name}/bucket/all/2026-01-01T00-00Z/manifest.json"
        store.boto.put_bucket_inventory_configuration(Bucket="bucket", Id="all", InventoryConfiguration={
            "Id": "all", "IsEnabled": False, "IncludedObjectVersions": "Current", "Schedule": {"Frequency": "Daily"},
            "Destination": {"S3BucketDestination": {"Bucket": "arn:aws:s3:::bucket", "Prefix": name, "Format": "CSV"}}})
        store.put(key, size)
        store.move(f"bucket/{name}/", to=name)
        has(store.attempt("batch", "verify", "--from", f"s3://bucket/{key}").stderr, cause)


def migration_needs_a_restore_at_the_source(world):
    store, second, _, bodies = archived_pair(world)
    store.link = SourceLink(store.port)
    second.connect(store)
    has(second.text("migrate", "start", "old", "--wait", status=1), "unsupported")
    equal(code_of(second.get, key="plain/5000"), "ServiceUnavailable", "a read")
    equal(restore(second.boto, "plain/5000"), (403, ARCHIVED), "a restore at the destination")
    equal({restore(store.boto, key) for key in bodies}, {202}, "restores at the source")
    for key in bodies:
        await_restored(store.boto, key)
    second.ask("migrate", "start", "old", "--wait")
    second.ask("migrate", "verify", "old", "--bytes")
    second.ask("migrate", "finish", "old")
    assert_holds(second, bodies, "STANDARD")
    store.link.assert_only_read()


CASES = (uploads_cannot_name_a_remote_class, copies_of_tiered_objects_are_local, copies_of_archived_objects_need_a_restore,
         metadata_operations_need_no_remote, encrypting_needs_a_restore, every_download_respects_the_archive, inventories_show_the_class,
         a_cache_serves_tiered_data_and_sees_restores, replication_reads_through, a_standby_gets_all_data,
         a_tier_that_is_down_does_not_stall_the_standby, the_admin_port_reads_no_tiered_inventory, migration_needs_a_restore_at_the_source)

if __name__ == "__main__":
    run_cases("tiering_other_features", {case.__name__: case for case in CASES})
