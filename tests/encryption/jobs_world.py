"""Sealed objects of every shape, for the suites of jobs."""
import hashlib
from pathlib import Path

from tests.cluster.cluster_world import pattern
from tests.encryption.sse_world import MIB, PROXIED, UNIT, Upload, b64, customer_mode, ok, told
from tests.harness.server_world import equal
from tests.jobs.jobs import ask

CUSTOMER = customer_mode("jobs")
HELD = {"x-amz-object-lock-legal-hold": "ON"}


def begin(world, dirs, *buckets, options=()):
    up = world.up(dirs, *PROXIED, *options)
    for bucket in buckets:
        ok(up.s3().make_bucket(bucket), "make bucket")
    return up, up.s3()


def key_make(up, *more):
    return ask(up, "kms", "key", "create", *more)["arn"]


def put(s3, path, body, mode, more=None):
    headers = {"x-amz-meta-of": "a secret", "content-type": "text/x-test", "content-md5": b64(hashlib.md5(body).digest())}
    return ok(s3.request("PUT", f"/{path}", body=body, headers={**headers, **mode.write, **(more or {})}), f"put {path}")


def shapes(s3, place, mode):
    """Empty, inline, in one extent, and of parts, of which one refers to a range that begins and ends within units. Bytes by path."""
    sizes = {"empty": 0, "tiny": 9, "middle": 70000, "large": 5 * MIB + 4 * UNIT}
    wanted = {place + name: pattern(place + name, size) for name, size in sizes.items()}
    for path, body in wanted.items():
        put(s3, path, body, mode)
    upload, large = Upload(s3, f"{place}parts", mode, {"x-amz-meta-of": "a secret"}), wanted[f"{place}large"]
    upload.part_copy(2, f"{place}large", mode, 3 * UNIT - 1, 5 * MIB)
    upload.part(7, large[:600000])
    upload.complete()
    return wanted | {f"{place}parts": large[3 * UNIT - 1:][:5 * MIB] + large[:600000]}


def smalls(s3, place, mode, count):
    wanted = {f"{place}small{number:03}": pattern(f"{place}{number}", 4000) for number in range(count)}
    for path, body in wanted.items():
        put(s3, path, body, mode)
    return wanted


def same(s3, wanted, mode, old="", new=""):
    for path, body in wanted.items():
        got = ok(s3.request("GET", "/" + path.replace(old, new, 1), headers=mode.read), f"get {path}")
        equal((got.body == body, got.headers.get("x-amz-meta-of"), told(got)), (True, "a secret", mode.told), f"{path} as {mode}")


def segment_files(dirs):
    """The size and digest of each. Their allocated blocks would include the file system's own, which it adds at any time."""
    paths = [path for folder in dirs for path in Path(folder, "segments").rglob("*") if path.is_file()]
    return {path: (path.stat().st_size, hashlib.sha256(path.read_bytes()).hexdigest()) for path in paths}
