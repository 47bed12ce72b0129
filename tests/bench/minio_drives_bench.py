#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Starts Cairn on the drives of a stopped MinIO, and measures the time to the first GET, the peak memory, and the import's rate beside
that of an import over S3 from the same MinIO.

MinIO writes one object of 4 KiB, whose folder is then copied under many names. The page cache is warm.
"""
import argparse
import os
import re
import statistics
import time
from pathlib import Path

from tests.harness.server_world import ROOT, World
from tests.migration.drives_world import REMOTE, DrivesMinio

BODY = bytes(range(256)) * 16
LAYOUTS = {"flat": lambda number: f"key{number:08}",
           "nested": lambda number: f"a{number // 10_000:04}/b{number // 100 % 100:02}/key{number % 100:02}"}


def spread(values):
    return f"{statistics.median(values):.2f} ({min(values):.2f} to {max(values):.2f})"


def filled_minio(world, options, layout, count):
    minio = DrivesMinio(world, options.drives, has_key=False)
    minio.boto.create_bucket(Bucket="bucket")
    minio.boto.put_object(Bucket="bucket", Key="original", Body=BODY)
    minio.stop()
    for drive in minio.drives:
        original = drive / "bucket/original/xl.meta"
        content = original.read_bytes()
        original.unlink()
        original.parent.rmdir()
        for number in range(count):
            folder = f"{drive}/bucket/{LAYOUTS[layout](number)}"
            if number % 100 == 0:
                os.makedirs(os.path.dirname(folder), exist_ok=True)
            os.mkdir(folder)
            if options.link and number % 50_000 > 0:  # a file has at most 65,000 names
                os.link(original, f"{folder}/xl.meta")
            else:
                original = Path(folder, "xl.meta")
                original.write_bytes(content)
    return minio


def peak_mib(up):
    return int(re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{up.process.pid}/status").read_text(encoding="ascii"))[0]) / 1024


def first_answers(minio, key, watch_seconds):
    """Returns the seconds to the first GET and for a listing after it, and the peak MiB."""
    began = time.monotonic()
    up = minio.cairn()
    if up.boto.get_object(Bucket="bucket", Key=key)["Body"].read() != BODY:
        raise SystemExit("the first GET has other bytes")
    served = time.monotonic()
    up.boto.list_objects_v2(Bucket="bucket", StartAfter=key[:-1])
    listed = time.monotonic()
    while time.monotonic() < served + watch_seconds and up.ask("migrate", "status")["migrations"][0]["state"] == "copying":
        time.sleep(1)
    copy, peak = up.ask("migrate", "status")["migrations"][0]["copy"], peak_mib(up)
    print(f"  {served - began:.2f} s, {peak:.0f} MiB, {copy['seen']} copied and {copy['total']} counted", flush=True)
    up.stop()
    minio.forget_cairn()
    return served - began, listed - served, peak


def imported_seconds(up, count, began):
    up.ask("migrate", "status", "--wait")
    seconds = time.monotonic() - began
    if (copied_count := up.ask("bucket", "show", "bucket")["objects"]) != count:
        raise SystemExit(f"{copied_count} of {count} objects were imported")
    up.stop()
    return seconds


def from_drives(minio, count):
    """The time includes the server's start, because the import begins within it."""
    began = time.monotonic()
    seconds = imported_seconds(minio.cairn(), count, began)
    minio.forget_cairn()
    return seconds


def over_s3(minio, count):
    minio.start()
    began = time.monotonic()
    up = minio.world.up([minio.world.dir(minio.world.unique_name("empty")) for _ in minio.drives], env=minio.shared_variables())
    up.ask("remote", "add", "old", minio.url, f"access-key={minio.keys[0]}", f"secret-key={minio.keys[1]}")
    up.ask("migrate", "start", "old")
    seconds = imported_seconds(up, count, began)
    minio.stop()
    return seconds


def start_row(world, options, layout):
    minio = filled_minio(world, options, layout, options.objects)
    rounds = [first_answers(minio, LAYOUTS[layout](options.objects - 1), options.watch) for _ in range(options.rounds)]
    gets, listings, peaks = zip(*rounds, strict=True)
    return (f"{options.objects:,} {layout}: first GET after {spread(gets)} s, a listing in {spread(listings)} s, "
            f"at most {max(peaks):.0f} MiB")


def rate_row(world, options, layout):
    count, ways = options.rate_objects, (from_drives, over_s3)
    minio = filled_minio(world, options, layout, count)
    rounds = [{way: count / way(minio, count) for way in (ways if number % 2 == 0 else ways[::-1])} for number in range(options.rounds)]
    return (f"{count:,} {layout}: {spread([one[from_drives] for one in rounds])} objects a second from {REMOTE}, "
            f"{spread([one[over_s3] for one in rounds])} over S3; ratio {spread([one[from_drives] / one[over_s3] for one in rounds])}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--objects", type=int, default=1_000_000, help="for the first GET and the memory; 0 skips those")
    parser.add_argument("--rate-objects", type=int, default=100_000, help="for the rates; 0 skips those")
    parser.add_argument("--watch", type=int, default=300, help="seconds of the import during which the memory is watched")
    parser.add_argument("--drives", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--layouts", nargs="+", choices=LAYOUTS, default=list(LAYOUTS))
    parser.add_argument("--link", action="store_true", help="make hard links instead of copies, which is quicker and needs less room")
    parser.add_argument("--data", default=os.path.join(ROOT, "build"), help="a folder on the disk to measure")
    options = parser.parse_args()
    for layout in options.layouts:
        for row, count in ((start_row, options.objects), (rate_row, options.rate_objects)):
            if count > 0:
                with World(options.data) as world:
                    print(row(world, options, layout), flush=True)  # before the files are deleted, which takes minutes


if __name__ == "__main__":
    main()
