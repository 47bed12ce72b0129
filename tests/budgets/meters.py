"""What a server does for each of a series of requests, by thread. A meter's each(send, times) calls send() that often and returns a
Counter {(what, by whom): number} for each call, what being a column of budgets.txt; work that goes on behind an answer is counted with
the next request.

Threads are named without their numbers: s3-0 and s3-1 do the same work. Those that work by the clock and not for requests are left out.
"""
import glob
import mmap
import os
import re
import signal
import struct
import subprocess
import time
from collections import Counter

from tests.harness.counter import NeedsPrivilege
from tests.harness.waiting import until

BACKGROUND = ("admin", "cairn", "callgrind", "disk-care", "fsck", "meta-copy", "meta-read", "rocksdb", "server", "thread-supply")


def each_thread(pid, what):
    """(id, text of that file of /proc) of each."""
    for thread in os.listdir(f"/proc/{pid}/task"):
        try:
            with open(f"/proc/{pid}/task/{thread}/{what}", encoding="ascii") as f:
                yield int(thread), f.read()
        except OSError:
            pass  # it has ended


def threads(pid):
    """{id: name} of those that work for requests."""
    found = {}
    for thread, name in each_thread(pid, "comm"):
        if not name.startswith(BACKGROUND):
            found[thread] = re.sub(r"-\d+$", "", name.strip())
    return found


class Clock:
    """The monotonic clock of one server, which counters.c stops: timers would add to a request in proportion to its duration."""

    def __init__(self, folder, library):
        self.path = os.path.join(folder, "clock")
        with open(self.path, "wb") as f:
            f.write(b"\0")
        self.environment = {"LD_PRELOAD": library, "CAIRN_CLOCK_STOP": self.path}

    def stop(self):
        with open(self.path, "r+b") as f:
            f.write(b"\1")


class Memory:
    """Allocations, bytes copied, syncs: counted by counters.c, with which the server is started."""
    ROW = struct.Struct("4Q")
    ROWS = 1024
    WHAT = ("allocations", "copied", "syncs")
    needs = None

    def __init__(self, folder, library):
        path = os.path.join(folder, "counters")
        with open(path, "wb") as f:
            f.truncate(self.ROWS * self.ROW.size)
        with open(path, "rb") as f:
            self.rows = mmap.mmap(f.fileno(), 0, access=mmap.ACCESS_READ)
        self.server = {"env": {"LD_PRELOAD": library, "CAIRN_COUNTERS": path}}

    def read(self, names):
        found = Counter()
        for thread, *counts in self.ROW.iter_unpack(self.rows):
            if thread in names:
                found.update({(what, names[thread]): count for what, count in zip(self.WHAT, counts)})
        return found

    def each(self, pid, send, times):
        names = threads(pid)
        series = [self.read(names)]
        for _ in range(times):
            send()
            series.append(self.read(names))
        return [after - before for before, after in zip(series, series[1:])]


class Calls:
    """System calls, by strace, which is attached meanwhile."""
    WHAT = ("calls", "wakes")
    needs = "strace"
    # How often they are needed is the scheduler's choice; writev: the rest of an answer, when the client is slow to read it.
    WAITS = ("epoll_pwait", "epoll_wait", "restart_syscall", "sched_yield", "writev")
    LOG = ("write(2<", "poll([{fd=2<")  # by the clock, for all requests of 20 ms

    def __init__(self, folder):
        self.log = os.path.join(folder, "strace")
        self.server = {}

    def each(self, pid, send, times):
        strace = subprocess.Popen(["strace", "-f", "-qq", "-ttt", "-y", "-s0", "-e", "signal=none", "-o", self.log, "-p", str(pid)],
                                  stderr=subprocess.PIPE, text=True)
        try:
            until("strace has attached or ended",
                  lambda: strace.poll() is not None or all("TracerPid:\t0\n" not in status for _, status in each_thread(pid, "status")))
            if strace.poll() is not None:
                raise NeedsPrivilege(f"strace cannot attach: {strace.stderr.read().strip()}")
            names, ends = threads(pid), [time.time()]
            for _ in range(times):
                send()
                ends.append(time.time())
        finally:
            strace.send_signal(signal.SIGINT)
            strace.communicate()
        return self.split(names, ends)

    def socket_bytes(self):
        """What the last series read from sockets and wrote to them. An interrupted call has its result on a later line."""
        total, is_transfer = 0, {}
        with open(self.log, encoding="ascii", errors="replace") as lines:
            for line in lines:
                thread, _, what = line.split(None, 2)
                if not what.startswith("<..."):
                    is_transfer[thread] = re.match(r"(read|write|recv|send)\w*\(\d+<socket:", what)
                if is_transfer.get(thread) and (result := re.search(r" = (\d+)$", what)):
                    total += int(result[1])
        return total

    def split(self, names, ends):
        found = [Counter() for _ in ends]
        is_blocked = {}  # by thread: its last epoll_ctl asked for room in a socket, which is waiting too
        with open(self.log, encoding="ascii", errors="replace") as lines:
            for line in lines:
                thread, when, what = line.split(None, 2)
                call = what.split("(")[0]
                is_call = call.isidentifier()  # not: <... resumed>, +++ exited +++
                if "EPOLL_CTL_DEL" in what:  # libuv changes a watch by removing and adding it, which counts once
                    is_call = False
                elif call == "epoll_ctl":
                    was_blocked, is_blocked[thread] = is_blocked.get(thread), "EPOLLOUT" in what
                    is_call = not was_blocked and not is_blocked[thread]
                if int(thread) in names and is_call and call not in self.WAITS and not what.startswith(self.LOG):
                    request = sum(float(when) >= end for end in ends)  # 0 and the last: outside of all
                    column = "wakes" if call == "futex" or "<anon_inode:[eventfd]>" in what else "calls"
                    found[request % len(ends)][column, f"{names[int(thread)]} {call}"] += 1
        return found[1:]


class Instructions:
    """By valgrind, under which the server runs: it shows every program the same processor, so that figures of machines compare."""
    WHAT = ("instructions",)
    needs = "valgrind"
    THREADS = ("s3", "meta")  # those of the disks work by the clock as well, for scrub, and valgrind makes that much of it
    SERIES = 3
    # The skip list of RocksDB has a random shape, which alone moves a small GET by up to 10%. Its search is not counted.
    UNCOUNTED = ("--toggle-collect=rocksdb::InlineSkipList*FindGreaterOrEqual*", "--collect-atstart=yes")

    def __init__(self, folder, library):
        self.out, self.library = os.path.join(folder, "callgrind"), os.path.basename(library)
        self.server = {"wrap": ["valgrind", "-q", "--tool=callgrind", "--separate-threads=yes", "--compress-strings=no",
                                *self.UNCOUNTED, f"--callgrind-out-file={self.out}"]}

    def in_library(self, profile):
        """Instructions of counters.c itself, which is preloaded for its clock. The line after calls= is the cost of the callee."""
        parts = re.split(r"^ob=(.*)$", re.sub(r"^calls=.*\n.*\n", "", profile, flags=re.M), flags=re.M)
        return sum(int(count) for name, costs in zip(parts[1::2], parts[2::2]) if os.path.basename(name) == self.library
                   for count in re.findall(r"^[-+*\d]\S* (\d+)$", costs, re.M))

    def read(self, names):
        """Since the last time."""
        self.ask("dump")
        found = Counter()
        for path in glob.glob(self.out + ".*"):
            name = names.get(int(path.rsplit("-", 1)[-1]))
            with open(path, encoding="utf-8", errors="replace") as f:
                profile = f.read()
            total = re.search(r"^(?:summary|totals): (\d+)", profile, re.M)
            if name and total:
                found["instructions", name] += int(total.group(1)) - self.in_library(profile)
            os.remove(path)
        return found

    def ask(self, *words):
        asked = subprocess.run(["vgdb", f"--pid={self.pid}", *words], capture_output=True, text=True, timeout=120)
        if asked.returncode != 0:
            raise NeedsPrivilege(f"vgdb cannot reach valgrind, for which it needs ptrace: {asked.stderr.strip()}")
        return asked.stdout

    def each(self, pid, send, times):
        self.pid, names = pid, threads(pid)
        numbers = re.findall(r"^Thread (\d+): .*\(lwpid (\d+)\)", self.ask("v.info", "scheduler"), re.M)
        names = {int(number): names[int(thread)] for number, thread in numbers if names.get(int(thread)) in self.THREADS}
        self.read(names)
        series, requests = [], times // self.SERIES
        for _ in range(self.SERIES):
            for _ in range(requests):
                send()
            series.append(Counter({key: count // requests for key, count in self.read(names).items()}))
        return series
