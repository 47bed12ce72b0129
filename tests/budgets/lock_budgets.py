#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The process-wide locks that one PUT and one GET take in `cairn server` and in a gateway, against the budget below.

    tests/budgets/lock_budgets.py [WORD...]      only the rows that hold each WORD: lock_budgets.py GET 4KiB

Requests take turns on all event loops, with different keys, on a store that has four times as many disks as a stripe. A lock is
process-wide if nearly every request takes it all the same. The lock of one loop, disk or shard is taken by only some of them.
"""
import mmap
import os
import shlex
import struct
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

from tests.budgets.meters import Clock, each_thread
from tests.budgets.run_budgets import LIBRARY, need_library
from tests.harness import counter
from tests.harness.counter import equal, true
from tests.harness.query_api import query
from tests.harness.roles_store import Roles
from tests.harness.server import Server
from tests.harness.tls_server import TlsServer
from tests.harness.waiting import until

PROGRAM = Path(LIBRARY).with_name("cairn_locks")
LOOPS = 12
OPTIONS = ["--threads", str(LOOPS), "--memory", "4GiB"]
DISKS = 24
REQUESTS = 24
NEARLY_ALL = 21
SIZES = {"4KiB": 4 << 10, "256KiB": 256 << 10, "8MiB": 8 << 20}  # in the metadata, in the disks' logs, in their data segments

# How many process-wide locks each source file or library may take. docs/internals/many-cores.md says why these remain.
COMMIT = {"executor_threads.c": 4, "librocksdb": 2, "machine.c": 1, "voter.c": 1, "voter_inbox.c": 1, "voter_read.c": 1}
PUTS = {"4KiB": COMMIT, "256KiB": COMMIT | {"session.c": 1}, "8MiB": COMMIT | {"session.c": 1, "executor_threads.c": 5}}
BUSY_REQUESTS = 64  # make a gateway's loop connect to the voter by itself
BUDGETS = {
    **{(verb, size): PUTS[size] for verb in ("PUT", "TLS-PUT") for size in SIZES},
    **{(verb, size): {} for verb in ("GET", "TLS-GET") for size in SIZES},
    ("SSE-PUT", "256KiB"): PUTS["256KiB"],
    ("SSE-GET", "256KiB"): {},
    ("ROOT-GET", "256KiB"): {},  # the others are signed by a user
    ("AUDITED-GET", "4KiB"): {},
    ("AUDITED-TEMPORARY-GET", "4KiB"): {},
    ("AUDITED-LIMITED-GET", "4KiB"): {},  # by several keys, because each limit has a lock
    ("GATEWAY-PUT", "4KiB"): {"metadata_failover.c": 1},
    ("GATEWAY-GET", "4KiB"): {},
}


class Taken(NamedTuple):
    thread: int
    lock: int
    caller: int


class LockLog:
    """Reads what lock_counter.c writes."""
    COUNT = struct.Struct("Q")
    ENTRY = struct.Struct("3Q")
    ENTRIES = 1 << 20

    def __init__(self, folder):
        path = Path(folder, "locks")
        with open(path, "w+b") as f:
            f.truncate(self.COUNT.size + self.ENTRIES * self.ENTRY.size)
            self.memory = mmap.mmap(f.fileno(), 0, access=mmap.ACCESS_READ)
        self.environment = {"CAIRN_LOCK_LOG": str(path)}

    def count(self):
        return self.COUNT.unpack_from(self.memory)[0]

    def during(self, send):
        first = self.count()
        send()
        return [Taken(*self.ENTRY.unpack_from(self.memory, self.COUNT.size + number % self.ENTRIES * self.ENTRY.size))
                for number in range(first, self.count())]


@cache
def place_of(pid, address):
    """The source file of an address in the program, or the name of its library."""
    bases = {}
    for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
        words = line.split()
        start, end = (int(word, 16) for word in words[0].split("-"))
        base = bases.setdefault(words[-1], start)
        if start <= address < end and Path(words[-1]).name != PROGRAM.name:
            return Path(words[-1]).name.partition(".")[0]
        if start <= address < end:
            found = subprocess.run(["addr2line", "-se", PROGRAM, hex(address - base - 1)], capture_output=True, text=True, check=True)
            return found.stdout.partition(":")[0]
    raise LookupError(hex(address))


def process_wide(series):
    """{lock: how often a request takes it, as the lower quartile}"""
    counts = [Counter(taken.lock for taken in request) for request in series]
    requests = Counter(lock for count in counts for lock in count)
    return {lock: sorted(count[lock] for count in counts)[len(counts) // 4] for lock in requests if requests[lock] >= NEARLY_ALL}


def create_user(cli, name):
    keys = cli("user", "create", name, "--account", "root", "--policy", "readwrite")
    return keys["access_key"], keys["secret_key"]


class Store:
    def __init__(self, pid, log, connect, cli):
        self.pid, self.log = pid, log
        self.connections = [connect() for _ in range(LOOPS)]  # a new connection goes to the loop that has the fewest
        self.root = self.connections[0].access, self.connections[0].secret
        self.cli, self.user = cli, create_user(cli, "ann")
        self.headers, self.session, self.limited_users = {}, None, []
        self.sign_as(self.user)
        for s3 in self.connections:
            equal(s3.request("GET", "/").status, 200, "ListBuckets")
        equal(self.connections[0].make_bucket("locks").status, 200, "make bucket")

    def add_other_signers(self):
        """The last limit is so low that it shows when all are in force."""
        first = self.connections[0]
        self.session = query(first, "sts", Action="GetSessionToken")
        *self.limited_users, starved = (create_user(self.cli, f"limited{number}") for number in range(4))
        for keys in (*self.limited_users, starved):
            self.cli("rate", "set", "key", keys[0], "--requests", "1" if keys is starved else "20k")
        self.sign_as(starved)
        until("the limits are in force", lambda: any(first.request("GET", "/").status == 503 for _ in range(5)))

    def sign_as(self, *signers):
        for number, s3 in enumerate(self.connections):
            s3.access, s3.secret = signers[number % len(signers)]

    def choose_signers(self, verb):
        self.headers = {"x-amz-security-token": self.session.value("SessionToken")} if "TEMPORARY" in verb else {}
        if "TEMPORARY" in verb:
            self.sign_as((self.session.value("AccessKeyId"), self.session.value("SecretAccessKey")))
        elif "LIMITED" in verb:
            self.sign_as(*self.limited_users)
        else:
            self.sign_as(self.root if verb.startswith("ROOT-") else self.user)

    def series(self, verb, size, prefix):
        """What each request takes. All use one bucket, so a lock for each bucket counts as process-wide."""
        body = os.urandom(SIZES[size])
        headers = {"x-amz-server-side-encryption": "AES256"} if prefix.startswith("SSE-") else self.headers

        def send(number):
            s3, key = self.connections[number % LOOPS], f"{prefix}-{size}-{number}"
            equal((s3.put("locks", key, body, headers) if verb.endswith("PUT") else s3.get("locks", key, self.headers)).status, 200, verb)
        return [self.log.during(lambda: send(number)) for number in range(REQUESTS)]  # noqa: B023

    def steady_series(self, verb, size):
        self.choose_signers(verb)
        self.series("PUT", size, verb)
        if verb.endswith("GET"):
            self.series(verb, size, verb)
        return self.series(verb, size, verb if verb.endswith("GET") else f"{verb}-new")

    def check(self, verb, size):
        series = self.steady_series(verb, size)
        names = {thread: name.strip() for thread, name in each_thread(self.pid, "comm")}
        entries = [taken for request in series for taken in request]
        of_loops = [taken for taken in entries if names.get(taken.thread, "").startswith("s3-")]
        equal(len({taken.thread for taken in of_loops}), LOOPS, "loops that took locks")
        shared = process_wide(series)
        found = defaultdict(list)
        for lock, times in shared.items():
            found[min(place_of(self.pid, caller) for caller in {taken.caller for taken in entries if taken.lock == lock})].append(times)
        print(f"{verb} {size}: {len(shared)} process-wide locks, taken {sum(shared.values())} times; "
              f"event loops take {len(shared.keys() & {taken.lock for taken in of_loops})} of them")
        for place, times in sorted(found.items()):
            print(f"  {place}: {' + '.join(map(str, times))}")
        over = {place: len(times) for place, times in found.items() if len(times) > BUDGETS[verb, size].get(place, 0)}
        true(not over, f"takes more process-wide locks than its budget: {over}")
        equal(sorted(found), sorted(BUDGETS[verb, size]), "where they are taken (lower the budget, unless the counter has missed them)")


@contextmanager
def single_server(server_class, folder, is_audited=False):
    log, clock = LockLog(folder), Clock(folder, LIBRARY)
    args = [*OPTIONS, "--erasure", "4+2", *(["--audit-file", os.path.join(folder, "audit")] if is_audited else [])]
    with server_class(disks=DISKS, args=args, env=clock.environment | log.environment) as server:
        store = Store(server.process.pid, log, server.s3, server.ask)
        if is_audited:
            store.add_other_signers()
        clock.stop()
        yield store


@contextmanager
def gateway(folder):
    log, clock, program = LockLog(folder), Clock(folder, LIBRARY), Path(folder, "cairn")
    variables = shlex.join(f"{name}={value}" for name, value in (clock.environment | log.environment).items())
    command = shlex.quote(str(PROGRAM))
    program.write_text(f'#!/bin/sh\n[ "$1" != gateway ] || exec env {variables} {command} "$@" {shlex.join(OPTIONS)}\n'
                       f'exec {command} "$@"\n')
    program.chmod(0o700)
    with Roles(gateways=1, program=str(program)) as cluster:
        process = next(process for process in cluster.shown["processes"] if process["role"] == "gateway")
        store = Store(process["pid"], log, cluster.s3, cluster.ask)
        clock.stop()
        for s3 in store.connections:
            for _ in range(BUSY_REQUESTS):
                equal(s3.get("locks", "missing").status, 404, "GET")
        yield store
        cluster.tool("kill", process["name"])  # an orderly stop needs its timers


def main():
    cases = counter.Counter("lock budgets")
    need_library()
    os.environ["CAIRN_BINARY"] = str(PROGRAM)
    starts = {"": partial(single_server, Server), "TLS": partial(single_server, TlsServer), "GATEWAY": gateway,
              "AUDITED": partial(single_server, Server, is_audited=True)}
    rows = defaultdict(list)
    for verb, size in BUDGETS:
        if set(sys.argv[1:]) <= {verb, size}:
            rows[starts.get(verb.partition("-")[0], starts[""])].append((verb, size))
    for start, chosen in rows.items():
        with tempfile.TemporaryDirectory(prefix="cairn-budgets-") as folder, start(folder) as store:
            for verb, size in chosen:
                cases.case(f"{verb} {size}", store.check, verb, size)
    cases.finish()


if __name__ == "__main__":
    main()
