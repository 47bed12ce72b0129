#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Benchmark: on a mock of six hard disks, how fast does `cairn server` rebuild objects, compared with how fast clients wrote them?"""
import os
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness.preload import preloaded
from tests.recovery.stores import TESTS, RecoveryWorld, Single, ok

ROUNDS, CLIENTS, OBJECTS_EACH, OBJECT_BYTES = 3, 16, 125, 300000


def measure(world):
    server = Single(world, "slow", 6).up(env=preloaded(world.base, TESTS / "bench" / "hard_disks.c"))
    ok(server.s3().request("PUT", "/bucket"))
    body, objects = os.urandom(OBJECT_BYTES), CLIENTS * OBJECTS_EACH

    def write(client):
        s3 = server.s3()
        for number in range(OBJECTS_EACH):
            ok(s3.put("bucket", f"{client}/{number}", body))
    start = time.monotonic()
    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(write, range(CLIENTS)))
    written = objects / (time.monotonic() - start)
    server.lose(server.disks[2])
    server.run("disk", "replace", server.disks[2])
    start = time.monotonic()
    server.run("status", "--wait", "10m")
    rebuilt = objects / (time.monotonic() - start)
    print(f"objects a second: {written:.0f} written, {rebuilt:.0f} rebuilt", flush=True)
    return rebuilt / written


if __name__ == "__main__":
    ratios = []
    for _ in range(ROUNDS):
        with RecoveryWorld() as each:
            ratios.append(measure(each))
    print(f"rebuilt / written: {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")
