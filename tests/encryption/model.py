#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Writes, copies, copies ranges, renames, rewraps, rotates, moves and restarts at random; every read is compared with a plain model.

    tests/encryption/model.py [CASE...]

CAIRN_SEED chooses another history, CAIRN_STEPS a longer one.
"""
import hashlib
import os
import random

from tests.encryption.sse_world import (MIB, PLAIN, PROXIED, S3_MODE, UNIT, Upload, copy, customer_mode, key_create, kms_modes, ok, told,
                                        update)
from tests.harness.server_world import equal, run_cases, true

SEED = int(os.environ.get("CAIRN_SEED", "1"))
STEPS = int(os.environ.get("CAIRN_STEPS", "150"))
PATHS = [f"{bucket}/{number}" for bucket in ("one", "two") for number in range(5)]
PART_MIN = 5 * MIB
MARKS = (0, 1024, 8192, UNIT, 65536, 2 * UNIT, 4 * UNIT, 32 * UNIT)


class History:
    def __init__(self, world):
        self.world, self.chance, self.model = world, random.Random(SEED), {}
        self.start()
        self.arns = [key_create(self.up) for _ in range(2)]
        self.modes = [PLAIN, S3_MODE, S3_MODE, customer_mode("a"), customer_mode("b"), *kms_modes(self.arns[0]), kms_modes(self.arns[1])[1]]
        for bucket in ("one", "two"):
            ok(self.s3.make_bucket(bucket), "make bucket")
        self.put(2 * PART_MIN)

    def start(self):
        self.up = self.world.up(self.world.dirs(3), *PROXIED)
        self.s3 = self.up.s3()

    def size(self):
        return max(0, self.chance.choice(MARKS) + self.chance.choice((-1, 0, 1, self.chance.randrange(5000))))

    def any(self, least=0):
        """A path with its bytes and mode; None where no object is so long."""
        paths = sorted(path for path, (body, _) in self.model.items() if len(body) >= least)
        path = self.chance.choice(paths) if paths else None
        return path and (path, *self.model[path])

    def target(self):
        return self.chance.choice(PATHS), self.chance.choice(self.modes)

    def put(self, size=None):
        (path, mode), body = self.target(), self.chance.randbytes(self.size() if size is None else size)
        ok(self.s3.put(*path.split("/"), body, mode.write), f"put {mode}")
        self.model[path] = (body, mode)
        return path

    def copy(self):
        (source, body, was), (path, mode) = self.any(), self.target()
        answer = ok(copy(self.s3, source, path, {**was.source, **mode.write, "x-amz-metadata-directive": "REPLACE"}), f"{was} to {mode}")
        equal(hashlib.md5(body).hexdigest() in answer.value("ETag"), mode.has_md5, f"{was} to {mode}: the ETag is the MD5")
        self.model[path] = (body, mode)
        return path

    def parts(self):
        """Each is new, or a range of whatever is there."""
        (path, mode), whole = self.target(), b""
        upload = Upload(self.s3, path, mode)
        numbers = sorted(self.chance.sample(range(1, 10001), self.chance.choice((1, 1, 2))))
        for number in numbers:
            length = self.size() + (1 if number == numbers[-1] else PART_MIN)
            found = self.any(length) if self.chance.random() < 0.8 else None
            if found:
                first = self.chance.randrange(len(found[1]) - length + 1)
                upload.part_copy(number, found[0], found[2], first, length)
                whole += found[1][first:first + length]
            else:
                whole += self.chance.randbytes(length)
                upload.part(number, whole[-length:])
        upload.complete()
        self.model[path] = (whole, mode)
        return path

    def rename(self):
        source = self.any()[0]
        path = self.chance.choice([path for path in PATHS if path != source and path[:3] == source[:3]])
        ok(self.s3.request("PUT", f"/{path}", "renameObject=", headers={"x-amz-rename-source": source[4:]}), "rename")
        self.model[path] = self.model.pop(source)
        return path

    def rewrap(self):
        (path, body, was), mode = self.any(), self.chance.choice(kms_modes(self.chance.choice(self.arns))[:2])
        may = was.name.startswith(("SSE-S3", "SSE-KMS"))
        ok(update(self.s3, path, mode.arn, "bucket key" in mode.name), f"{was} to {mode}", 200 if may else 400)
        self.model[path] = (body, mode if may else was)
        return path

    def verb(self, *words):
        code, _, err = self.up.cli(*words)
        equal(code, 0, f"{words}: {err}")

    def rotate(self):
        self.verb("kms", *self.chance.choice((("cluster-key", "rotate"), ("key", "rotate", self.chance.choice(self.arns)))))

    def restart(self):
        self.up.kill()
        self.up.process.wait()
        self.start()

    def check(self, path):
        body, mode = self.model[path]
        got = ok(self.s3.get(*path.split("/"), mode.read), f"get {mode}")
        true(got.body == body, f"{path}, {mode}, {len(body)} bytes")
        equal(told(got), mode.told, "its mode")
        for _ in range(2 if body else 0):
            first, length = self.chance.randrange(len(body)), self.size() + 1
            for text, wanted in ((f"{first}-{first + length - 1}", body[first:first + length]), (f"-{length}", body[-length:])):
                got = self.s3.get(*path.split("/"), {**mode.read, "range": f"bytes={text}"})
                true(got.body == wanted, f"{text} of {path}, {mode}, {len(body)} bytes: {got}")


def reads_agree_with_the_model(world):
    history = History(world)
    common = (history.put, history.copy, history.copy, history.parts, history.rename, history.rewrap)
    rare = {STEPS // 4: history.rotate, STEPS // 2: history.restart, STEPS * 2 // 3: history.rotate}
    for step in range(STEPS):
        act = rare.get(step) or history.chance.choice(common)
        try:
            path = act()
            for each in [path] if path else sorted(history.model):
                history.check(each)
        except AssertionError as error:
            raise AssertionError(f"seed {SEED}, step {step}, {act.__name__}: {error}") from error
    for path in sorted(history.model):
        history.check(path)
    code, found, err = history.up.cli("fsck")
    equal((code, found["clean"] if found else err), (0, True), "fsck")


if __name__ == "__main__":
    run_cases("encryption_model", {"reads_agree_with_the_model": reads_agree_with_the_model})
