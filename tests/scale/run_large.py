#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Stores of the size that companies have, restarted, damaged and read: what many tables do, small stores hide. `make large`, some ten
minutes, 10 GB of disk.

    tests/scale/run_large.py [--megabytes N] [--dir DIR]     size of the disk's index and of the metadata (2048), DIR (build/large)
"""
import argparse
import glob
import os
import shutil
import subprocess
import time

from tests.harness.counter import Counter, equal, true
from tests.harness.paths import binary
from tests.harness.server import Server

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
OBJECT_BYTES = 900  # below what is packed into extents: it stays in the metadata
ROW_BYTES = 1200    # of the state, for each object
SAMPLE = 500
STEP = 200000


def disk_index(options: argparse.Namespace) -> None:
    program = os.path.join(ROOT, "build", "release", "tests", "large_index")
    equal(subprocess.run([program, options.dir, str(options.megabytes)], check=False).returncode, 0, "large_index")


def put(server: Server, number: int, count: int) -> None:
    """`count` objects below a prefix of their own."""
    env = dict(server.client_environment(), CAIRN_ACCESS_KEY=server.access, CAIRN_SECRET_KEY=server.secret)
    subprocess.run([binary(), "bench", "put", "--endpoint", server.url, "--bucket", "large", "--prefix", f"{number:03}/", "--size",
                    str(OBJECT_BYTES), "--objects", str(count), "--concurrency", "64", "--keep"], env=env, check=True,
                   stdout=subprocess.DEVNULL)


def started(server: Server) -> float:
    begin = time.monotonic()
    server.start_seconds = 600
    server.start()
    return time.monotonic() - begin


def look(server: Server, count: int, keys: list[str]) -> None:
    """The listing has as many keys as were put, and some objects are read."""
    s3 = server.s3()
    found = s3.list_all("large")
    equal(len(found), count, "keys of the listing")
    for key in keys or found[::max(1, count // SAMPLE)]:
        answer = s3.get("large", key)
        equal((answer.status, len(answer.body)), (200, OBJECT_BYTES), f"GET {key}")


def flip(path: str) -> None:
    """One bit in the middle of a file."""
    with open(path, "r+b") as file:
        middle = os.path.getsize(path) // 2
        file.seek(middle)
        byte = file.read(1)[0]
        file.seek(middle)
        file.write(bytes([byte ^ 1]))


def metadata(options: argparse.Namespace) -> None:
    count = options.megabytes * (1 << 20) // ROW_BYTES // STEP * STEP or STEP
    server = Server(disks=[os.path.join(options.dir, f"disk{number}") for number in (1, 2, 3)])
    try:
        server.start()
        for number in range(count // STEP):
            put(server, number, STEP)
        look(server, count, [])
        print(f"{count} objects; ended with {server.stop()}, started in {started(server):.1f} s", flush=True)
        look(server, count, [])
        equal(server.stop(), 0, "end")
        stores = [path for path in glob.glob(os.path.join(options.dir, "disk*", "metadata", "store")) if os.path.isdir(path)]
        true(stores, "no directory has the metadata's state")
        tables = sorted(glob.glob(os.path.join(stores[0], "*.sst")))
        for number in (len(tables) // 3, 2 * len(tables) // 3):
            flip(tables[number])
        print(f"two of {len(tables)} tables damaged: started in {started(server):.1f} s", flush=True)
        look(server, count, [])  # the state is made anew from a checkpoint as soon as the damage is met
        equal(server.stop(), 0, "end")
    finally:
        server.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--megabytes", type=int, default=2048)
    parser.add_argument("--dir", default=os.path.join(ROOT, "build", "large"))
    options = parser.parse_args()
    shutil.rmtree(options.dir, ignore_errors=True)
    os.makedirs(options.dir)
    counter = Counter("large")
    counter.case(f"a disk with an index of {options.megabytes} MB", disk_index, options)
    counter.case(f"metadata of {options.megabytes} MB", metadata, options)
    shutil.rmtree(options.dir, ignore_errors=True)
    counter.finish()


if __name__ == "__main__":
    main()
