#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""docs/formats say it all: open_object.py, which knows nothing else, opens what a server has sealed.

    tests/encryption/reader.py
"""
import json
import os
import random
import shutil
import subprocess
import sys
from pathlib import Path

from tests.encryption.open_object import Store
from tests.encryption.sse_world import MIB, PLAIN, PROXIED, S3_MODE, SSE, UNIT, Upload, b64, copy, customer_mode, kms_modes, ok
from tests.harness.server_world import Counter, Skip, World, equal, has, listing, true
from tests.upkeep.packing import packed

READER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "open_object.py")
CUSTOMER = customer_mode("reader")
SMALL_COUNT = 100  # enough for the packer to find an extent worth it


def noise(seed, size):
    return random.Random(seed).randbytes(size)


def fill(up):
    """{key: (mode, bytes)}"""
    s3, kept = up.s3(), {}

    def put(key, mode, size, headers=None):
        kept[key] = mode, noise(key, size)
        ok(s3.request("PUT", f"/bucket/{key}", "", kept[key][1], {**mode.write, **(headers or {})}), key)

    for name in "another", "bucket":
        ok(s3.make_bucket(name), name)
    for number in range(SMALL_COUNT):
        put(f"small{number}", S3_MODE, 8000)
    kept = {"small1": kept["small1"]}
    put("plain", PLAIN, 100000)
    put("empty", S3_MODE, 0)
    put("inline", CUSTOMER, 100, {"content-type": "text/x-secret", "x-amz-meta-of": "ann"})
    put("units", S3_MODE, 2 * UNIT)
    put("large", CUSTOMER, 6 * MIB + 1)
    ok(copy(s3, "bucket/large", "bucket/copy", {**CUSTOMER.source, **S3_MODE.write}), "copy")
    kept["copy"] = S3_MODE, kept["large"][1]
    upload = Upload(s3, "bucket/parts", S3_MODE)
    upload.part(2, noise(2, 5 * MIB))
    upload.part_copy(5, "bucket/large", CUSTOMER, UNIT + 7, 5 * MIB + 3)
    upload.part(9, b"the end")
    upload.complete()
    kept["parts"] = S3_MODE, noise(2, 5 * MIB) + kept["large"][1][UNIT + 7:][:5 * MIB + 3] + b"the end"
    arn = up.cli("kms", "key", "create")[1]["arn"]
    equal(up.cli("kms", "key", "rotate", arn)[0], 0, "rotate")
    for mode in kms_modes(arn):
        context = {} if "bucket key" in mode.name else {f"{SSE}-context": b64('{"z": "ü\\"", "a": "b"}'.encode())}
        put(mode.name.replace(" ", "-"), mode, 70000, context)
    equal(up.cli("bucket", "compression", "bucket", "on")[0], 0, "compression")
    text = noise("text", 256 << 10).hex().encode()
    kept["compressed"] = PLAIN, text + noise("frame", 256 << 10) + text[:1000]  # its third frame is stored as it is
    ok(s3.request("PUT", "/bucket/compressed", "", kept["compressed"][1]), "compressed")
    true(up.cli("explain", "bucket", "compressed")[1]["saved_bytes"] > 0, "it is stored compressed")
    packed(up, SMALL_COUNT // 2)
    return kept


def main():
    counter = Counter("reader")

    def has_ldb():
        if shutil.which("ldb") is None:
            raise Skip("rocksdb-tools is not installed")

    if not counter.case("ldb is there", has_ldb):
        counter.finish()
    with World() as world:
        dirs = world.dirs(6)
        up = world.up(dirs, *PROXIED)
        kept = fill(up)
        equal(up.stop(), 0, "stop")
        before = listing(os.path.dirname(dirs[0]))

        def read(key, customer_key=None, folders=dirs, more=(), status=0):
            named = ["--customer-key", "/dev/stdin"] if customer_key else []
            done = subprocess.run([sys.executable, "-B", READER, "bucket", key, *folders, *named, *more], input=customer_key or b"",
                                  capture_output=True, check=False)
            equal(done.returncode, status, f"status: {done.stderr.decode()}")
            true(status == 0 or done.stdout == b"", "bytes beside a refusal")
            return done.stdout if status == 0 else done.stderr.decode()

        def opens(key, folders=dirs):
            mode, body = kept[key]
            true(b"".join(Store([Path(folder) for folder in folders], None, mode.key).open("bucket", key)[1]) == body, "other bytes")

        def as_a_program():
            true(read("inline", b64(CUSTOMER.key).encode() + b"\n") == kept["inline"][1], "other bytes")
            equal(json.loads(read("inline", CUSTOMER.key, more=["--describe"])),
                  {"size": 100, "headers": {"Content-Type": "text/x-secret"}, "metadata": {"of": "ann"}})

        def refuses():
            has(read("inline", status=1), "--customer-key")
            has(read("inline", bytes(32), status=1), "the key is wrong")
            has(read("inlin", status=1), "is not in")
            has(read("large", CUSTOMER.key, with_store[:3], status=1), "needs 4 shards")

        with_store = sorted(dirs, key=lambda folder: not os.path.isdir(os.path.join(folder, "metadata", "store")))
        for key in kept:
            counter.case(f"opens {key}", opens, key)
        for lost in (1, 2), (3, 4):  # one pair at least has had data shards
            counter.case(f"without the directories {lost}", opens, "copy", [d for i, d in enumerate(with_store) if i not in lost])
        counter.case("as a program: bytes, headers and user metadata", as_a_program)
        counter.case("what cannot be opened says why", refuses)
        counter.case("no file has changed", lambda: true(listing(os.path.dirname(dirs[0])) == before, "files differ"))
    counter.finish()


if __name__ == "__main__":
    main()
