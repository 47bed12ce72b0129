"""Runs client programs; tells apart a program that is missing from one that fails."""
import contextlib
import ctypes
import errno
import glob
import multiprocessing
import os
import select
import shutil
import signal
import subprocess
import time
from pathlib import Path

from tests.harness.counter import Skip
from tests.harness.waiting import until

TAIL = 3000
PIDFD_OPEN = 434  # the system call, on amd64 and arm64; a Python that was built for older kernels lacks os.pidfd_open
FORKING = multiprocessing.get_context("fork")  # workers inherit sockets and closures, which the default method cannot pass on


def need(program):
    path = shutil.which(program)
    if path is None:
        raise Skip(f"{program} is not installed: tools/dev/packages.txt names its package")
    return path


def run(arguments, env, cwd=None, timeout=300, status=0, stdin=None):
    """Standard output of a command; any other exit status than `status` (None: any) is an error with what it said."""
    done = subprocess.run([str(a) for a in arguments], env=env, cwd=cwd, capture_output=True, text=True, timeout=timeout,
                          input=stdin, errors="replace")
    if status is not None and done.returncode != status:
        raise AssertionError(f"{' '.join(map(str, arguments))[:200]}: status {done.returncode}\n"
                             f"{(done.stdout + done.stderr)[-TAIL:]}")
    return done.stdout


def child_pids(pid):
    """The children of the process's main thread."""
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def await_exit(pid):
    """For a process that is not our child. Returns when all its threads have ended."""
    descriptor = ctypes.CDLL(None, use_errno=True).syscall(PIDFD_OPEN, pid, 0)
    if descriptor < 0 and ctypes.get_errno() == errno.ESRCH:
        return
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), f"cannot watch process {pid}")
    select.select([descriptor], [], [])
    os.close(descriptor)


def role_pids(supervisor):
    """The pids of the roles that this process of `cairn server --cluster` has started, by name."""
    children = {}
    for pid in child_pids(supervisor):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The role has just ended.
            children[Path(f"/proc/{pid}/cmdline").read_text().partition("(")[2].partition(")")[0]] = pid
    return children


def group_threads(group):
    """How many threads of a process group have not ended yet."""
    count = 0
    for path in glob.glob("/proc/[0-9]*/task/*/stat"):
        try:
            with open(path, encoding="ascii", errors="replace") as f:
                state, _, of_group = f.read().rpartition(")")[2].split()[:3]
        except (OSError, ValueError):
            continue
        count += int(of_group) == group and state not in "ZX"
    return count


def kill_group(leader):
    """kill -9 of a child that leads a process group, and of the others in it. Returns when all have ended: strace is gone before the
    server under it, which holds its locks and ports until a sync under way has returned."""
    try:
        os.killpg(leader.pid, signal.SIGKILL)
    except ProcessLookupError:
        pass
    leader.wait()
    until(f"process group {leader.pid} is gone after kill -9", lambda: group_threads(leader.pid) == 0)


def freeze(pid):
    """Sends SIGSTOP and waits until it has acted. The other threads go on until the one that takes the signal gets a processor."""
    def has_stopped(path):
        try:
            with open(path, encoding="ascii", errors="replace") as f:
                return f.read().rpartition(")")[2].split()[0] in "TtZX"
        except (FileNotFoundError, ProcessLookupError):
            return True
    os.kill(pid, signal.SIGSTOP)
    until(f"every thread of process {pid} has stopped", lambda: all(map(has_stopped, glob.glob(f"/proc/{pid}/task/*/stat"))))


def fill_tree(root, seed, sizes):
    """A folder tree of files with the given sizes; repeatable bytes. The files are a minute old: S3 tells times in whole
    seconds, so a file uploaded in the second that it was written in looks newer than its copy, and is uploaded again."""
    import random
    written = time.time() - 60
    source = random.Random(seed)
    for number, size in enumerate(sizes):
        folder = os.path.join(root, f"d{number % 3}", "sub dir" if number % 2 else "sub")
        os.makedirs(folder, exist_ok=True)
        path = os.path.join(folder, f"file-{number}.bin")
        with open(path, "wb") as f:
            f.write(source.randbytes(size))
        os.utime(path, (written, written))


def same_tree(left, right):
    done = subprocess.run(["diff", "-r", left, right], capture_output=True, text=True)
    if done.returncode != 0:
        raise AssertionError("trees differ:\n" + done.stdout[-TAIL:])
