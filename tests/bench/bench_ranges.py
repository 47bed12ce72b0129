#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Benchmark: one client reads an object that is not in the page cache, range by range. The programs take turns.

    tests/bench/bench_ranges.py real|mock PROGRAM...

`mock` uses the mock of hard disks in hard_disks.c. Rates are medians, and ratios compare with the first program.
"""
import contextlib
import os
import random
import statistics
import sys
import time
from pathlib import Path

from tests.harness.page_cache import evict
from tests.harness.preload import preloaded
from tests.harness.server import Server
from tests.recovery.stores import TESTS, RecoveryWorld

MIB = 1 << 20
ROUNDS, PARTS, PART_BYTES = 5, 16, 8 * MIB
LOADS = (("sequential", MIB, 128), ("sequential", 8 * MIB, 16), ("random", MIB, 16))  # order, bytes of a range, ranges


def rate(server: Server, offsets: list[int], length: int) -> float:
    evict(path for disk in server.disks for path in Path(disk).glob("segments/*.seg"))
    s3 = server.s3()
    start = time.monotonic()
    for first in offsets:
        assert len(s3.get("bucket", "k", {"range": f"bytes={first}-{first + length - 1}"}).body) == length
    return len(offsets) * length / MIB / (time.monotonic() - start)


def compare(servers: list[Server], order: str, length: int, count: int) -> None:
    rounds = []
    every = range(0, PARTS * PART_BYTES, length)
    for seed in range(ROUNDS):
        offsets = list(every[:count]) if order == "sequential" else random.Random(seed).sample(every, count)
        rounds.append([rate(server, offsets, length) for server in servers])
    for number in range(len(servers)):
        ratios = [rates[number] / rates[0] for rates in rounds]
        print(f"{order} {length // MIB} MiB, program {number + 1}: {statistics.median(rates[number] for rates in rounds):.0f} MiB/s, "
              f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})", flush=True)


def main() -> None:
    if len(sys.argv) < 3 or sys.argv[1] not in ("real", "mock"):
        sys.exit(__doc__)
    with RecoveryWorld() as world, contextlib.ExitStack() as stack:
        environment = preloaded(world.base, TESTS / "bench" / "hard_disks.c") if sys.argv[1] == "mock" else {}
        servers = []
        for number, program in enumerate(sys.argv[2:]):
            os.environ["CAIRN_BINARY"] = program
            server = stack.enter_context(Server([f"{world.folder}/{number}/slow/d{disk}" for disk in range(6)], env=environment))
            server.s3().make_bucket("bucket")
            server.s3().multipart_put("bucket", "k", [os.urandom(PART_BYTES)] * PARTS)
            servers.append(server)
        for load in LOADS:
            compare(servers, *load)


if __name__ == "__main__":
    main()
