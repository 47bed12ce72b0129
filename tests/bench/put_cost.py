#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What a PUT of 1 KiB costs each thread of `cairn server` as its store grows: the section "Cost of a PUT" of the summary report.

    tests/bench/put_cost.py [--steps N] [--also PROGRAM] [--dry]

Each step writes 100,000 objects over 64 connections; their packing runs beside it. --also: another build of cairn takes the same steps,
in turns, and stands still meanwhile. --dry: prints only.
"""
import argparse
import collections
import contextlib
import os
import signal

from tests.bench import document
from tests.bench.bench_command import bench
from tests.bench.usage import thread_seconds
from tests.harness.paths import binary  # type: ignore[attr-defined]
from tests.harness.server import Server  # type: ignore[attr-defined]

STEP = 100_000
STEPS_OF_A_ROW = 3  # compactions come in bursts
PARTS = {"s3": "requests", "meta-ahead": "look-ups", "meta": "deciding", "meta-hash": "chain", "meta-write": "writing",
         "meta-log": "log", "meta-copy": "checkpoints", "rocksdb:high": "flushes", "rocksdb:low": "compactions"}
REST = "packing, scrub"


def step(server: Server, number: int) -> collections.Counter:
    """Microseconds of CPU time for each object, by part."""
    server.process.send_signal(signal.SIGCONT)
    before = thread_seconds(server.process.pid)
    result = bench(server.url, server.client_environment(), "put", "--bucket", "cost", "--prefix", f"{number * 7 % 10}{number}/",
                   "--size", "1KiB", "--objects", str(STEP), "--concurrency", "64", "--keep")
    if result["failed"]:
        raise SystemExit(f"{result['failed']} writes failed: {result['failure']}")
    used: collections.Counter = collections.Counter()
    for thread, seconds in thread_seconds(server.process.pid).items():
        used[PARTS.get("s3" if thread.startswith("s3-") else thread, REST)] += (seconds - before.get(thread, 0)) * 1e6 / STEP
    server.process.send_signal(signal.SIGSTOP)
    return used


def rows(name: str, steps: list[collections.Counter]) -> list[str]:
    lines = []
    for first in range(0, len(steps), STEPS_OF_A_ROW):
        some = steps[first:first + STEPS_OF_A_ROW]
        means = [sum(used[part] for used in some) / len(some) for part in (*PARTS.values(), REST)]
        totals = [sum(used.values()) for used in some]
        lines.append(f"| {name} | {first * STEP:,} to {(first + len(some)) * STEP:,} | " + " | ".join(f"{mean:.0f}" for mean in means) +
                     f" | {sum(means):.0f} ({min(totals):.0f} to {max(totals):.0f}) |")
    return lines


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--steps", type=int, default=12)
    parser.add_argument("--also")
    parser.add_argument("--dry", action="store_true")
    options = parser.parse_args()
    programs = {**({"the other build": options.also} if options.also else {}), "this commit": binary()}
    steps: dict[str, list] = {name: [] for name in programs}
    with contextlib.ExitStack() as stack:
        servers = {}
        for name, program in programs.items():
            os.environ["CAIRN_BINARY"] = program
            servers[name] = stack.enter_context(Server())
            stack.callback(servers[name].process.send_signal, signal.SIGCONT)
        for number in range(options.steps):
            for name, server in servers.items():
                steps[name].append(step(server, number))
                print(name, (number + 1) * STEP, {part: round(used) for part, used in steps[name][-1].items()}, flush=True)
    lines = ["## Cost of a PUT", "", document.source("make bench-growth", "/tmp"), "",
             "`cairn server` on six directories, PUTs of 1 KiB over 64 connections. µs of CPU time for each: the mean of",
             f"{STEPS_OF_A_ROW} steps of {STEP:,} objects (least to most).", "",
             "| program | objects | " + " | ".join((*PARTS.values(), REST)) + " | all |",
             "|---" * (len(PARTS) + 4) + "|", *(line for name, theirs in steps.items() for line in rows(name, theirs))]
    if options.dry:
        print("\n".join(lines))
    else:
        document.replace(lines)


if __name__ == "__main__":
    main()
