"""Cairn beside what this machine allows: the programs of tests/bench in the same run, and Cairn's own client on both sides."""
import collections
import contextlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests", "clients", "lib"))

import document  # noqa: E402
from ports import free_ports  # noqa: E402
from server import Server, binary  # noqa: E402

PROGRAMS = os.path.join(ROOT, "build", "release", "tests")
DISKS = 6
OVERHEAD = 6 / 4  # bytes written per byte stored at 4+2

Load = collections.namedtuple("Load", "name verb size_mib connections objects")
LOADS = [Load("PUT 10MiB", "put", 10, 8, 16), Load("GET 10MiB", "get", 10, 8, 16),
         Load("GET 4KiB", "get", 1 / 256, 16, 1000), Load("PUT 4KiB", "put", 1 / 256, 16, 1000)]


@contextlib.contextmanager
def echo(size):
    port = free_ports(1)[0]
    with subprocess.Popen([os.path.join(PROGRAMS, "bench_echo"), str(port), str(size)]) as process:
        try:
            time.sleep(0.5)
            yield f"http://127.0.0.1:{port}"
        finally:
            process.terminate()


def rate(url, load, seconds, environment):
    """Requests in a second."""
    command = [binary(), "bench", load.verb, "--endpoint", url, "--size", f"{int(load.size_mib * 1024)}KiB", "--duration", f"{seconds}s",
               "--objects", str(load.objects), "--concurrency", str(load.connections), "--threads", str(os.cpu_count()),
               "--sign", "unsigned", "--json"]
    done = subprocess.run(command, env=environment, capture_output=True, text=True)
    if done.returncode != 0:
        raise SystemExit(f"{' '.join(command)}: status {done.returncode}: {done.stderr or done.stdout}")
    return json.loads(done.stdout)["requests_per_second"]


def section(data, rounds, seconds):
    """The lines of the document, and {load: the least of its limits}, in MiB/s or requests a second."""
    shutil.rmtree(data, ignore_errors=True)
    os.makedirs(data)
    ours, echoed = {}, {}
    try:
        out = subprocess.run([os.path.join(PROGRAMS, "bench_limits"), data], capture_output=True, text=True, check=True).stdout
        machine = json.loads(out)
        with Server([os.path.join(data, f"disk{i}") for i in range(DISKS)]) as server:
            for load in LOADS:
                with echo(int(load.size_mib * (1 << 20))) as url:
                    turns = [(rate(server.url, load, seconds, server.client_environment()),
                              rate(url, load, seconds, server.client_environment())) for _ in range(rounds)]
                unit = max(load.size_mib, 1)  # MiB of large objects, the number of small ones
                ours[load.name], echoed[load.name] = (statistics.median(rates) * unit for rates in zip(*turns))
    finally:
        shutil.rmtree(data, ignore_errors=True)
    return report(machine, ours, echoed)


def report(machine, ours, echoed):
    bounds = [("PUT 10MiB", "MiB/s", 0.7, {"disk / 1.5": machine["write_mib"] / OVERHEAD, "MD5 lanes": machine["md5_lanes_mib"],
                                           "socket": echoed["PUT 10MiB"]}),
              ("GET 10MiB", "MiB/s", 0.7, {"socket": echoed["GET 10MiB"]}),
              ("GET 4KiB", "/s", 0.4, {"echo": echoed["GET 4KiB"]}),
              ("PUT 4KiB", "/s", 0.5, {"16 writers, each with a sync of its own": machine["syncs_of_16"]})]
    rows, least = [], {}
    for name, unit, target, found in bounds:
        least[name] = min(found.values())
        share = ours[name] / least[name]
        rows.append(f"| {name} | {ours[name]:,.0f} {unit} | " + ", ".join(f"{what} {value:,.0f}" for what, value in found.items()) +
                    f" | {share:.0%} | {target:.0%} | {'yes' if share >= target else '**no**'} |")
    lines = ["## Beside the hardware", "",
            f"{document.source('make bench-peers')} Cairn and a bare HTTP server on h2o's sockets (tests/bench/echo.c) in turns,",
            "8 connections for 10 MiB and 16 for 4 KiB, bodies unsigned. The share is of the least limit.", "",
            "| what | Cairn | limits | share | target | reached |", "|---|---|---|---|---|---|", *rows, "",
            f"The machine alone (tests/bench/limits.c): {machine['write_mib']:,.0f} MiB/s written to {DISKS} files past the page cache;",
            f"{machine['syncs']:,.0f} writes of 4 KiB a second, each with a sync, from one thread,",
            f"{machine['syncs_of_16']:,.0f} from 16. On all processors together {machine['copy_mib']:,.0f} MiB/s of memory copied,",
            f"{machine['md5_lanes_mib']:,.0f} hashed with MD5 in lanes ({machine['md5_mib']:,.0f} of one stream),",
            f"{machine['encode_mib']:,.0f} encoded at 4+2."]
    return lines, least
