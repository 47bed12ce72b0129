"""A real MinIO that writes to several drives, and Cairn started on them once it has stopped."""
import base64
import hashlib
import os
import random
import shutil
from pathlib import Path

from tests.harness.conda import programs
from tests.harness.counter import equal
from tests.migration.bucket_comparison import assert_same_version, bucket_content
from tests.migration.migration_world import KMS_KEY, MIB, Minio, client, put_parts

REMOTE = "minio-disks"
OLDEST = "minio-server==2023.08.23.10.07.06"
NAMES = ("a", "a-1", "a.b", "a0", "b", "é", "z z")  # '-' and '.' sort before the slash, and '0' after it


class DrivesMinio(Minio):
    def __init__(self, world, drive_count, package="minio-server", has_key=True, pools=1, **variables):
        self.package, self.has_key, self.pools, self.more_variables = package, has_key, pools, variables
        self.drives = [Path(world.dir(f"drive{number}")) for number in range(1, pools * drive_count + 1)]
        super().__init__(world)

    def command(self):
        count, stem = len(self.drives) // self.pools, self.drives[0].with_name("drive")
        volumes = [f"{stem}{{{first + 1}...{first + count}}}" for first in range(0, len(self.drives), count)] if count > 1 else self.drives
        return [os.path.join(programs(self.package), "minio"), "server", "--address", f"127.0.0.1:{self.port}", *volumes]

    def shared_variables(self):
        """Those that a Compose file would keep."""
        key = {"MINIO_KMS_SECRET_KEY": f"{KMS_KEY}:{self.kms_secret}"} if self.has_key else {}
        return {"MINIO_ROOT_USER": self.keys[0], "MINIO_ROOT_PASSWORD": self.keys[1], **key}

    def variables(self):
        return self.shared_variables() | self.more_variables | {
            "MINIO_BROWSER": "off", "MINIO_UPDATE": "off", "_MINIO_SCANNER": "off", "MINIO_CI_CD": "1",  # or it refuses the system's disk
            "MINIO_COMPRESSION_ENABLE": "on", "MINIO_COMPRESSION_ALLOW_ENCRYPTION": "on", "MINIO_COMPRESSION_EXTENSIONS": ".log",
            "MINIO_COMPRESSION_MIME_TYPES": "none/none"}

    def cairn(self, *options, **variables):
        """Stops MinIO, and starts Cairn in its place."""
        self.stop()
        self.world.keys = self.keys
        up = self.world.up(self.drives, "--compat", "minio-exact", *options, env=self.shared_variables() | variables)
        up.boto = client(up.port, *self.keys)
        return up

    def fingerprint(self):
        """Of everything on the drives but Cairn's folder."""
        paths = (path for drive in self.drives for path in drive.rglob("*") if ".cairn" not in path.parts)
        return {path: (path.stat().st_mtime_ns, path.is_file() and hashlib.sha256(path.read_bytes()).digest()) for path in paths}

    def forget_cairn(self):
        for drive in self.drives:
            shutil.rmtree(drive / ".cairn", ignore_errors=True)


def compressible(rng, size):
    """Text with runs, near and far repetitions, and noise, so that every element of S2 occurs."""
    pieces, length = [b"start"], 0
    while length < size:
        run = rng.randbytes(rng.randint(1, 5)) * rng.choice((3, 30, 300, 30_000))
        pieces.append(rng.choice((run, rng.choice(pieces), rng.randbytes(rng.choice((5, 80, 400, 70_000))))))
        length += len(pieces[-1])
    return b"".join(pieces)[:size]


def write_history(s3, bucket, seed, steps, has_key=True):
    """Seeded uploads, tags and deletes, with versioning off, on, suspended and on again."""
    rng = random.Random(seed)
    # No key lies below another, because MinIO would hide it from its listing.
    keys = [f"{rng.choice(NAMES)}/{rng.choice(NAMES)}/{rng.choice(NAMES)}{rng.choice(('.log', '.bin'))}" for _ in range(steps // 4)]
    keys += [name + ".log" for name in NAMES]
    s3.create_bucket(Bucket=bucket)
    for status in (None, "Enabled", "Suspended", "Enabled"):
        if status:
            s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})
        for _ in range(steps // 4):
            write_step(s3, {"Bucket": bucket, "Key": rng.choice(keys)}, rng, has_key)


def write_step(s3, place, rng, has_key):
    versions = [row["VersionId"] for row in s3.list_object_versions(Bucket=place["Bucket"], Prefix=place["Key"]).get("Versions", [])]
    context = base64.b64encode(b'{"z":"<1>","a":"\\u00e9"}').decode()
    encryptions = ({"ServerSideEncryption": "AES256"},
                   {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": KMS_KEY, "SSEKMSEncryptionContext": context})
    settings = rng.choice(({}, {}, {"ChecksumAlgorithm": "CRC32"}, {"Metadata": {"step": str(rng.random())}}))
    settings |= rng.choice(({}, {}, *encryptions)) if has_key else {}
    kind = rng.random()
    if kind < 0.12:
        s3.delete_object(**place)
    elif kind < 0.2 and versions:
        s3.delete_object(**place, VersionId=rng.choice(versions))
    elif kind < 0.3 and versions:
        s3.put_object_tagging(**place, VersionId=rng.choice(versions), Tagging={"TagSet": [{"Key": "k v", "Value": f"{kind}+"}]})
    elif kind < 0.34:
        put_parts(s3, place["Bucket"], place["Key"], [compressible(rng, 5 * MIB + 3), compressible(rng, 70_000)], **settings)
    else:
        s3.put_object(**place, Body=compressible(rng, rng.choice((0, 1, 777, 9000, 65_536, 200_001, MIB, 2 * MIB + 5))), **settings)


def snapshot(s3):
    """Everything that a client can read, by bucket. In one page, because the oldest MinIO repeats versions after a marker."""
    return {bucket["Name"]: bucket_content(s3, bucket["Name"]) for bucket in s3.list_buckets()["Buckets"]}


def assert_snapshot(s3, expected, what):
    buckets = [bucket["Name"] for bucket in s3.list_buckets()["Buckets"] if not bucket["Name"].startswith("cairn-reports")]
    equal(buckets, sorted(expected), f"the buckets {what}")
    for bucket, originals in expected.items():
        found = bucket_content(s3, bucket, page=7)
        equal({key: [row["id"] for row in rows] for key, rows in found.items()},
              {key: [row["id"] for row in rows] for key, rows in originals.items()}, f"the versions of {bucket} {what}")
        for key, rows in originals.items():
            for original, copy in zip(rows, found[key], strict=True):
                assert_same_version(original, copy, f"{key!r} {what}")


def finish(up):
    up.ask("migrate", "start", REMOTE, "--wait")
    up.ask("migrate", "verify", REMOTE, "--bytes")
    up.ask("migrate", "finish", REMOTE)
