#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Measures nearly full stores under random overwrites. CAIRN_BINARY names another program.

writes: the bytes that one disk's device receives for each shard byte, with metadata and the file system's journal.
ageing: what a store uses in the second and the last quarter of a long run.
"""
import argparse
import subprocess
import sys
from pathlib import Path

from tests.harness import scratch
from tests.machines.ageing import age
from tests.machines.overwrites import MIXES, Overwrites
from tests.machines.tight_store import MKFS, tight_store

# The live share, the limit, and the capacities that are written before and during the measurement.
FILLS = {60: (0.60, 2, 1.0, 0.5), 85: (0.85, 6, 0.3, 0.18)}
GROWTH_LIMIT = 1.2


def device_written_bytes(disk):
    device = subprocess.check_output(["findmnt", "--noheadings", "--output", "SOURCE", disk], text=True).split()[-1]
    return 512 * int(Path("/sys/block", Path(device).name, "stat").read_text().split()[6])


def measure_writes(options):
    """Yields whether each figure is within its limit."""
    folder = scratch.make("cairn-image-")
    with tight_store(1, 1, options.mib, options.file_system, image_folder=None if options.in_memory else folder) as store:
        load = Overwrites(store, options.mix, turnover_max=float("inf"))
        for share, limit, warm_up, measured in (FILLS[fill] for fill in sorted(options.fill)):
            load.fill(share)
            load.overwrite(warm_up)
            before = device_written_bytes(store.disks[0])
            shard_bytes = load.overwrite(measured)
            ratio = (device_written_bytes(store.disks[0]) - before) / shard_bytes
            load.assert_all_accepted()
            print(f"{share:.0%} live, {store.share('dead_bytes'):.1%} dead, {store.free_share():.1%} free: "
                  f"{ratio:.2f} bytes for each shard byte (limit {limit})", flush=True)
            yield ratio < limit
            load.await_collection()
    scratch.remove(folder)


def measure_ageing(options):
    for machine_count in options.machines:
        second, last = age(machine_count, options.capacities)
        print(f"machines: {machine_count}; the second and the last quarter (limit: {GROWTH_LIMIT} times)")
        for name, before in second.items():
            print(f"{name:18}{before:9.2f}{last[name]:9.2f}{last[name] / before:7.2f}", flush=True)
            yield last[name] <= GROWTH_LIMIT * before


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(required=True)
    writes = commands.add_parser("writes")
    writes.set_defaults(measure=measure_writes)
    writes.add_argument("--mib", type=int, default=15259, help="the size of the disk (16 GB)")
    writes.add_argument("--file-system", choices=MKFS, default="ext4")
    writes.add_argument("--mix", choices=MIXES, default="medium", help="medium objects all go through the log")
    writes.add_argument("--fill", type=int, nargs="+", choices=FILLS, default=list(FILLS))
    writes.add_argument("--in-memory", action="store_true", help="keep the disk's image in memory")
    ageing = commands.add_parser("ageing")
    ageing.set_defaults(measure=measure_ageing)
    ageing.add_argument("--machines", type=int, nargs="+", choices=(1, 3), default=(1, 3))
    ageing.add_argument("--capacities", type=float, default=20)
    options = parser.parse_args()
    return False in list(options.measure(options))


if __name__ == "__main__":
    sys.exit(main())
