"""What the tests of `cairn space` and `cairn bucket upgrade` share: real file systems, and data of every kind."""
import random
import subprocess
from concurrent.futures import ThreadPoolExecutor

from tests.harness.counter import NeedsPrivilege, true
from tests.harness.waiting import until
from tests.recovery.stores import MIB, ok

VERSIONED = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
PACKED_BYTES, COPIED_BYTES, INLINE_BYTES = 6000, 40_000, 500


def mount_disk(world, path, megabytes, kind="ext4"):
    image = world.folder / f"image{len(world.mounts)}"
    path.mkdir(parents=True, exist_ok=True)
    with image.open("wb") as file:
        file.truncate(megabytes * MIB)
    subprocess.run([f"mkfs.{kind}", "-q", image], check=True, capture_output=True)
    if subprocess.run(["mount", "-o", "loop", image, path], capture_output=True, check=False).returncode != 0:
        raise NeedsPrivilege(f"this user may not mount {kind}")
    world.mounts.append(path)


def near(found, wanted, tolerance, what):
    true(abs(found - wanted) <= tolerance, f"{what}: {found:,.0f} is not within {tolerance:,.0f} of {wanted:,.0f}")


def parts_of(report):
    return {part["id"]: part["bytes"] for part in report["parts"]}


def settled_space(store):
    def report_without_garbage():
        report = store.ask("space")
        return report if parts_of(report)["deleted"] == 0 and report["disks_missing"] == 0 else None
    return until("nothing waits in the queues", report_without_garbage, pause_seconds=0.5)


def body_of(key, size):
    return random.Random(key).randbytes(size)


def put_all(store, bucket, sizes):
    def put_some(keys):
        s3 = store.s3()
        for key in keys:
            ok(s3.put(bucket, key, body_of(key, sizes[key])))
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(put_some, [list(sizes)[first::8] for first in range(8)]))


def check_all(store, bucket, sizes):
    s3 = store.s3()
    for key, size in sizes.items():
        true(ok(s3.get(bucket, key)).body == body_of(key, size), f"{bucket}/{key} has other bytes")


def numbered(prefix, count, size):
    return {f"{prefix}{number:05}": size for number in range(count)}


def make_bucket(store, bucket, sizes, versions=1):
    ok(store.s3().make_bucket(bucket))
    if versions > 1:
        ok(store.s3().request("PUT", f"/{bucket}", "versioning", VERSIONED))
    for _ in range(versions):
        put_all(store, bucket, sizes)


def extents_of(store, bucket, key):
    return store.ask("explain", bucket, key).get("extents", [])


def await_packing(store, bucket, sizes):
    """Fewer objects than fill an extent stay inline, and so do all in a scheme with one data shard."""
    for key in list(sizes)[:-100:40]:
        until(f"{key} is packed", lambda key=key: extents_of(store, bucket, key), pause_seconds=1)


def begin_upload(store, bucket, key, part_count, part_bytes):
    """Returns the function that completes it."""
    s3, path, body = store.s3(), f"/{bucket}/{key}", body_of(key, part_count * part_bytes)
    query = "uploadId=" + ok(s3.request("POST", path, "uploads")).value("UploadId")
    parts = ""
    for index in range(part_count):
        answer = ok(s3.request("PUT", path, f"partNumber={index + 1}&{query}", body[index * part_bytes:(index + 1) * part_bytes]))
        parts += f"<Part><PartNumber>{index + 1}</PartNumber><ETag>{answer.headers['etag']}</ETag></Part>"
    return lambda: ok(store.s3().request("POST", path, query, f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()))


def define_tier(store, name, *options):
    """The remote is a second Cairn."""
    store.add_remote("far", store.world.vault)
    store.run("class", "set", name, "--remote", "far", "--bucket", "backups", "--prefix", store.home.name, *options)
