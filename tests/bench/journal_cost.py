#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What a journal costs a PUT of 4 KiB, and a million changes that nobody reads: the section "The journal" of the summary report.

    tests/bench/journal_cost.py [--rounds N] [--also PROGRAM] [--dry]

Servers take turns and stand still meanwhile. --also: a build from before journals takes part, and is the measure. --dry: prints only.
"""
import argparse
import contextlib
import os
import signal
import statistics
import subprocess
import time

from tests.bench import document
from tests.bench.bench_command import bench
from tests.bench.usage import thread_seconds
from tests.harness.paths import binary  # type: ignore[attr-defined]
from tests.harness.server import Server  # type: ignore[attr-defined]

STEP = 30_000
LIMIT_MIB = 32


def put(server: Server, prefix: str, size: str, count: int) -> None:
    result = bench(server.url, server.client_environment(), "put", "--bucket", "cost", "--prefix", f"{prefix}/", "--size", size,
                   "--objects", str(count), "--concurrency", "64", "--keep")
    if result["failed"]:
        raise SystemExit(f"{result['failed']} writes failed: {result['failure']}")


def step(server: Server, number: int) -> float:
    """Microseconds of the server's CPU time for each object."""
    server.process.send_signal(signal.SIGCONT)
    before = sum(thread_seconds(server.process.pid).values())
    put(server, str(number), "4KiB", STEP)
    used = sum(thread_seconds(server.process.pid).values()) - before
    server.process.send_signal(signal.SIGSTOP)
    return used * 1e6 / STEP


def begin(stack: contextlib.ExitStack, program: str, has_reader: bool, follows: bool = False) -> Server:
    os.environ["CAIRN_BINARY"] = program
    server = stack.enter_context(Server())
    stack.callback(server.process.send_signal, signal.SIGCONT)
    s3 = server.s3()
    if s3.make_bucket("cost").status != 200 or (has_reader and s3.request("POST", "/cost", "changes=&reader=r").status != 200):
        raise SystemExit("no bucket, or no reader")
    if follows:
        follower = subprocess.Popen([program, "changes", "cost", "--reader", "r", "--follow", "--admin", f"127.0.0.1:{server.admin_port}"],
                                    env=dict(os.environ, CAIRN_ACCESS_KEY=server.access, CAIRN_SECRET_KEY=server.secret),
                                    stdout=subprocess.DEVNULL)
        stack.callback(follower.kill)
    return server


def costs(program: str, other: str | None, rounds: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        servers = {"a build without journals": begin(stack, other, False)} if other else {}
        servers["no reader"] = begin(stack, program, False)
        servers["a reader that is away"] = begin(stack, program, True)
        servers["`cairn changes --follow`"] = begin(stack, program, True, True)
        steps = [[step(server, number) for server in servers.values()] for number in range(rounds)]
    lines = ["| bucket with | µs of CPU time a PUT | times the first row's, round by round |", "|---|---|---|"]
    for at, name in enumerate(servers):
        ratios = [row[at] / row[0] for row in steps]
        lines.append(f"| {name} | {statistics.median(row[at] for row in steps):.0f} | "
                     f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}) |")
    return lines


def unread(program: str) -> list[str]:
    lines = ["| changes | journal, MiB | dropped | readers behind | the server's memory, MiB |", "|---|---|---|---|---|"]
    with contextlib.ExitStack() as stack:
        server = begin(stack, program, True)
        server.ask("journal", "limit", "--size", f"{LIMIT_MIB}MiB")
        for number in range(1, 11):
            put(server, "same", "1B", 100_000)
            time.sleep(2)
            if number % 2 == 0:
                lines.append(f"| {number * 100_000:,} | {server.metric('cairn_journal_bytes') / 2**20:.1f} | "
                             f"{server.metric('cairn_journal_dropped_total'):,.0f} | {server.metric('cairn_journal_readers_behind'):.0f} | "
                             f"{server.memory_bytes() / 2**20:.0f} |")
    return lines


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--also")
    parser.add_argument("--dry", action="store_true")
    options, program = parser.parse_args(), binary()
    lines = ["## The journal", "", document.source("make bench-growth", "/tmp"), "",
             f"`cairn server` on six directories, {options.rounds} rounds of {STEP:,} PUTs of 4 KiB over 64 connections; the median.", "",
             *costs(program, options.also, options.rounds), "",
             f"The same keys written again and again for a reader that never comes, with a limit of {LIMIT_MIB} MiB:", "", *unread(program)]
    print("\n".join(lines))
    if not options.dry:
        document.replace(lines)


if __name__ == "__main__":
    main()
