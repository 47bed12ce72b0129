#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The peak memory and tasks of a server with four disks under many concurrent transfers. Needs root.

The kernel enforces the limit on tasks (RLIMIT_NPROC, as a user without other processes). The server is only told of the memory limit, and
its peak resident size (VmHWM) plus the most bytes seen in its sockets is compared with that. The page cache is not included.
Each row includes the earlier rows of its setting. Exits with 1 if a request fails or a limit is reached.
"""
import argparse
import json
import re
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

from tests.harness.server_world import Up, World
from tests.server.resource_limits import as_own_user

CLIENT_THREADS = 8  # on a busy machine, a single one leaves connections unattended until the server drops them
SETTINGS = {"plain": [], "encrypted": ["--tls-self-signed", "--encryption", "on"]}


def process_status(up: Up, field: str) -> int:
    return int(Path(f"/proc/{up.process.pid}/status").read_text().partition(f"{field}:")[2].split()[0])


def socket_bytes(up: Up) -> int:
    rows = (line.split() for line in Path("/proc/net/tcp").read_text().splitlines())
    return sum(int(queue, 16) for row in rows if row[1].endswith(f":{up.port:04X}") for queue in row[4].split(":"))


def load(up: Up, *arguments: str) -> int:
    """Returns the number of failed requests."""
    certificate = re.search(r"^  certificate +(.*)", up.out, re.M)
    endpoint = [f"https://127.0.0.1:{up.port}", "--ca", certificate[1]] if certificate else [f"http://127.0.0.1:{up.port}"]
    done = up.world.cairn("bench", *arguments, "--endpoint", *endpoint, "--sign", "unsigned", "--keep", "--json", timeout=1800,
                          env={"CAIRN_ACCESS_KEY": up.access, "CAIRN_SECRET_KEY": up.secret})
    print(done.stderr, end="", file=sys.stderr)
    report = json.loads(done.stdout)
    if report["failed"]:
        print(f"the first failed {arguments[0]}: {report['failure']}", *up.log.splitlines()[-3:], sep="\n", file=sys.stderr)
    return int(report["failed"])


def measure(world: World, setting: str, options: argparse.Namespace) -> bool:
    dirs = world.dirs(4)
    up = world.up(dirs, "--memory", f"{options.memory_mib}MiB", *SETTINGS[setting],
                  wrap=["prlimit", f"--nproc={options.tasks}", *as_own_user(world)])
    stored = ["--size", options.size, "--prefix", "stored/", "--objects", "8"]
    failed = load(up, "put", *stored)
    tasks = sockets_mib = resident_mib = 0
    for uploads in (options.transfers, options.transfers // 2, 0):
        downloads = options.transfers - uploads
        loads = [(uploads, ["put", "--size", options.size, "--objects", str(uploads)]),
                 (downloads, ["get", *stored, "--prepared", "--verify", "--duration", "5s"])]
        with ThreadPoolExecutor() as pool:
            running = [pool.submit(load, up, *words, "--concurrency", str(count), "--threads", str(CLIENT_THREADS))
                       for count, words in loads if count > 0]
            while wait(running, timeout=0.25).not_done:
                tasks = max(tasks, process_status(up, "Threads"))
                sockets_mib = max(sockets_mib, socket_bytes(up) >> 20)
        resident_mib = process_status(up, "VmHWM") >> 10
        failed += sum(future.result() for future in running)
        print(f"| {setting} | {uploads} | {downloads} | {failed} | {resident_mib} | {sockets_mib} | {tasks} |", flush=True)
    return bool(failed == 0 and resident_mib + sockets_mib < options.memory_mib and tasks < options.tasks)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--memory-mib", type=int, default=256)
    parser.add_argument("--tasks", type=int, default=128)
    parser.add_argument("--transfers", type=int, default=500)
    parser.add_argument("--size", default="4MiB", help="of each object")
    parser.add_argument("--settings", nargs="+", choices=list(SETTINGS), default=list(SETTINGS), help="encrypted is HTTPS and SSE-S3")
    options = parser.parse_args()
    print("| setting | uploads | downloads | failed | resident MiB | socket MiB | tasks |\n|---|--:|--:|--:|--:|--:|--:|")
    results = []
    for setting in options.settings:
        with World() as world:
            results.append(measure(world, setting, options))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
