#!/usr/bin/env python3
"""Cairn beside other S3 servers, and beside what the hardware allows: writes two sections of the summary report, and details/peers.md.

    tools/bench/bench_peers.py [--rounds N] [--seconds N] [--only TEXT] [--peer NAME]... [--data DIR] [--output FILE]

The servers take turns at every group of workloads on one bucket, --rounds times (default 3), each workload for --seconds (default 2): a
slow minute of the machine hits all. The load comes from warp, which takes three seconds more to begin. Without Go there are neither peers
nor warp, and only the section on the hardware is written, in which Cairn is alone. --only: the workloads whose names contain TEXT, with
those that share their bucket, and no hardware.
"""
import argparse
import collections
import contextlib
import os
import re
import shutil
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.dont_write_bytecode = True
sys.path[:0] = [os.path.join(ROOT, "tools", "bench"), os.path.join(ROOT, "tests", "clients", "lib")]

import document  # noqa: E402
import limits  # noqa: E402
import peers_report  # noqa: E402
import warp  # noqa: E402
from counter import Skip  # noqa: E402
from peers import PEERS, Cairn  # noqa: E402
from peers_report import AT_REST  # noqa: E402
from s3http import S3  # noqa: E402
from space import unwritten_bytes  # noqa: E402
from usage import Watch  # noqa: E402

MIB, GIB = 1 << 20, 1 << 30
VERSIONED = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"

Workload = collections.namedtuple("Workload", "name verb arguments")
# Workloads that follow one another on one bucket: what the PUTs leave, the others use. once: preparing takes too long for more rounds.
Group = collections.namedtuple("Group", "workloads versioned once opaque", defaults=(False, False, False))


def of_size(size, connections, objects):
    common = ["--obj.size", size, "--concurrent", str(connections)]
    some = [*common, "--objects", str(objects)]
    there = [*some, "--list-existing"]
    return [Workload(f"PUT {size}", "put", common), Workload(f"GET {size}", "get", there), Workload(f"STAT {size}", "stat", there),
            Workload(f"mixed {size}", "mixed", some),
            Workload(f"DELETE {size}", "delete", [*common, "--objects", "100000", "--list-existing", "--batch", "1"])]


GROUPS = [
    Group(of_size("4KiB", 16, 400)),
    Group(of_size("64KiB", 16, 400)),
    Group(of_size("1MiB", 4, 100)),
    Group(of_size("10MiB", 4, 16)),
    Group([Workload(f"PUT {size}, opaque ETags", "put", ["--obj.size", size, "--concurrent", "4"]) for size in ("1MiB", "10MiB")], opaque=True),
    Group([Workload("GET 128KiB of 64MiB", "get", ["--obj.size", "64MiB", "--range-size", "128KiB", "--objects", "8", "--concurrent", "16"]),
           *of_size("64MiB", 4, 8)]),
    Group([Workload("multipart, 8 parts of 8MiB", "multipart-put",
                    ["--parts", "8", "--part.size", "8MiB", "--part.concurrent", "2", "--concurrent", "2"])]),
    Group([Workload("PUT 4KiB, versioned", "put", ["--obj.size", "4KiB", "--concurrent", "16"])], versioned=True),
    Group([Workload("LIST 100,000 keys", "list",
                    ["--obj.size", "1B", "--objects", "100000", "--max-keys", "1000", "--concurrent", "16"])], once=True),
]


def disk_bytes(folder):
    """What its files and directories take, without blocks that are reserved and not written (of large files: others reserve none)."""
    out = subprocess.run(["du", "-s", "--block-size=1", folder], capture_output=True, text=True, check=True).stdout
    large = subprocess.run(["find", folder, "-type", "f", "-size", "+1M"], capture_output=True, text=True, check=True).stdout
    return int(out.split()[0]) - sum(unwritten_bytes(path) for path in large.splitlines())


@contextlib.contextmanager
def serving(kind, data, versioned=False, opaque=False):
    """A server on empty directories, with a bucket."""
    server, folder = kind(), os.path.join(data, kind.name)
    os.makedirs(folder)
    server.start(folder)
    try:
        s3 = S3("127.0.0.1", server.port, server.access, server.secret)
        answers = [s3.request("PUT", f"/{warp.BUCKET}")]
        if versioned:
            answers.append(s3.request("PUT", f"/{warp.BUCKET}", "versioning", body=VERSIONED))
        if any(answer.status != 200 for answer in answers):
            raise SystemExit(f"{kind.name}: no bucket: {answers}")
        if opaque:
            server.opaque_etags(warp.BUCKET)
        yield server, folder
    finally:
        server.stop()
        shutil.rmtree(folder)
        os.sync()  # what it left unwritten is not the next one's load


def measure(server, folder, workload, seconds):
    """{figure: value}"""
    before = disk_bytes(folder) if workload.verb == "put" else 0
    with Watch(*server.pids) as watch:
        result = warp.run(server, workload.verb, workload.arguments, seconds)
    cpu = watch.cpu_seconds(result.start, result.end)
    figures = {"objects/s": result.objects / result.seconds, "p50 ms": result.percentile(50) * 1e3, "p99 ms": result.percentile(99) * 1e3,
               "CPU s per 1,000": cpu * 1e3 / result.objects, "peak MiB": watch.peak_bytes() / MIB, "failed": result.failed}
    if result.bytes:
        figures.update({"MiB/s": result.bytes / MIB / result.seconds, "CPU s per GiB": cpu * GIB / result.bytes})
    if workload.verb == "put":
        figures["disk bytes per byte"] = (disk_bytes(folder) - before) / result.bytes
    return figures


REST_SECONDS, REST_SECONDS_MAX = 100, 500


def disk_bytes_at_rest(kinds, data, seconds):
    """{server: disk bytes for each byte of objects of 4 KiB}, once none has changed its folder for REST_SECONDS."""
    with contextlib.ExitStack() as stack:
        servers = {kind.name: stack.enter_context(serving(kind, data)) for kind in kinds}
        empty = {name: disk_bytes(folder) for name, (_, folder) in servers.items()}
        put = {name: warp.run(server, "put", ["--obj.size", "4KiB", "--concurrent", "16"], seconds).bytes
               for name, (server, _) in servers.items()}
        used, since, begin = None, time.monotonic(), time.monotonic()
        while time.monotonic() - since < REST_SECONDS and time.monotonic() - begin < REST_SECONDS_MAX:
            time.sleep(5)
            now = {name: disk_bytes(folder) for name, (_, folder) in servers.items()}
            if now != used:
                used, since = now, time.monotonic()
        return {name: (used[name] - empty[name]) / put[name] for name in servers}


# Also a file opened so that each write is synced. A call that another thread interrupts is two lines, of which the first counts.
SYNCS = re.compile(r" (fsync|fdatasync|sync_file_range|syncfs)\(| openat\(.*\bO_D?SYNC\b")


def syncs_per_write(kind, data, seconds):
    """How often the kernel is asked to sync for each acknowledged PUT of 4 KiB, 16 at a time: strace tells."""
    calls = os.path.join(data, "strace")
    with serving(kind, data) as (server, _):
        with subprocess.Popen(["strace", "-fqq", "-e", "trace=fsync,fdatasync,sync_file_range,syncfs,openat", "-o", calls, "-p",
                               str(server.pids[0])]) as tracer:
            result = warp.run(server, "put", ["--obj.size", "4KiB", "--concurrent", "16"], seconds)
            tracer.terminate()
    with open(calls, encoding="ascii", errors="replace") as f:
        return sum(SYNCS.search(line) is not None for line in f) / result.objects


def take_turns(kinds: list, groups: list[Group], options: argparse.Namespace) -> tuple[dict, list[str]]:
    """{workload: {server: the figures of each round}}, and what took too long."""
    seen: dict = collections.defaultdict(lambda: collections.defaultdict(list))
    cut = []
    for group in groups:
        if not any(options.only in workload.name for workload in group.workloads):
            continue
        for _ in range(1 if group.once else options.rounds):
            for kind in kinds:
                with serving(kind, options.data, group.versioned, group.opaque) as (server, folder):
                    for workload in group.workloads:
                        try:
                            figures = measure(server, folder, workload, options.seconds)
                        except warp.TooLong:
                            cut.append(f"{workload.name} of {kind.name}")
                            break
                        seen[workload.name][kind.name].append(figures)
                        print(workload.name, kind.name, {name: round(value, 3) for name, value in figures.items()}, flush=True)
    return seen, cut


def compare(options, least):
    peers = [peer for peer in PEERS if options.peer is None or peer.name in options.peer]
    kinds = [Cairn, *peers]
    warp.install()
    versions = {kind.name: kind().install() for kind in kinds}
    seen, cut = take_turns(kinds, GROUPS, options)
    if options.only in AT_REST:
        for name, times in disk_bytes_at_rest(kinds, options.data, 10 * options.seconds).items():
            seen[AT_REST][name].append({"disk bytes per byte": times, "failed": 0})
            print(AT_REST, name, round(times, 3), flush=True)
    syncs = {kind.name: syncs_per_write(kind, options.data, options.seconds) for kind in kinds}
    link = document.write_raw("peers", peers_report.figures_page(options, seen, cut), options.output)
    document.replace(peers_report.section(link, kinds, versions, syncs, seen, least), options.output)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=2)
    parser.add_argument("--only", default="")
    parser.add_argument("--peer", action="append")
    parser.add_argument("--data", default=os.path.join(ROOT, "build", "bench-peers"))
    parser.add_argument("--output", default=document.PERFORMANCE)
    options = parser.parse_args()
    shutil.rmtree(options.data, ignore_errors=True)
    least = {}
    if not options.only:
        lines, least = limits.section(options.data, options.rounds, options.seconds)
        document.replace(lines, options.output)
    os.makedirs(options.data, exist_ok=True)
    try:
        compare(options, least)
    except Skip as e:
        print(f"Neither peers nor warp here, so Cairn was measured alone, beside the hardware: {e}")
    finally:
        shutil.rmtree(options.data, ignore_errors=True)


if __name__ == "__main__":
    main()
