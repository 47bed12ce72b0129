#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A server within limits on tasks, open files and memory (docs/reference/plan.md). The kernel enforces the first two."""
import contextlib
import os
import re
import resource
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.s3http import Broken
from tests.harness.server_world import NeedsPrivilege, as_nobody, equal, has, open_files, run_cases, true
from tests.harness.waiting import until

MIB = 1 << 20
BODY = os.urandom(MIB)


def as_own_user(world):
    """A command prefix. RLIMIT_NPROC counts all tasks of a user, and does not bind root."""
    if not as_nobody(world):
        raise NeedsPrivilege("only root can run the server as a user without other processes")
    user = str(1_000_000 + os.getpid())
    subprocess.run(["chown", "-R", user, world.base], check=True)
    return ["setpriv", "--reuid", user, "--regid", user, "--clear-groups"]


def metric(up, name):
    return float(re.search(rf"^{name}(?:{{.*}})? (\S+)", up.http("/metrics")[1], re.M)[1])


def thread_names(up):
    names = []
    for path in Path(f"/proc/{up.process.pid}/task").glob("*/comm"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            names.append(path.read_text().strip())
    return names


def round_trips(up, count, headers=None):
    def round_trip(number):
        with contextlib.closing(up.s3()) as s3:
            equal(s3.put("bucket", str(number), BODY, headers).status, 200, "PUT")
            true(s3.get("bucket", str(number)).body == BODY, "GET returns what was put")
    with ThreadPoolExecutor(count) as pool:
        list(pool.map(round_trip, range(count)))


def serves_without_new_threads(world):
    dirs = world.dirs(4)
    user = as_own_user(world)
    up = world.up(dirs, wrap=user)
    subprocess.run([*user, "prlimit", "--nproc=1", "--pid", str(up.process.pid)], check=True)
    up.s3().make_bucket("bucket")
    round_trips(up, 16, {"x-amz-server-side-encryption": "aws:kms"})
    equal(up.cli("user", "add", "ann")[0], 0, "user add")
    equal(up.cli("fsck")[0], 0, "fsck")
    true(metric(up, "cairn_thread_pools_limited") > 0, "the metric shows the shortage")
    equal(up.stop(), 0, "exit status")


def a_start_with_too_few_tasks_is_refused(world):
    dirs = world.dirs(2)
    user = as_own_user(world)
    up = world.up(dirs, wrap=user)
    up.s3().make_bucket("bucket")
    equal(up.s3().put("bucket", "kept", BODY).status, 200, "PUT")
    equal(up.stop(), 0, "exit status")
    for limit in range(1, 64, 2):
        up = world.spawn(dirs, wrap=["prlimit", f"--nproc={limit}", *user])
        until(f"the start with {limit} tasks ends", lambda up=up: "  access key" in up.out or up.process.poll() is not None)
        if up.process.poll() is None:
            break
        equal(up.process.returncode, 1, f"exit status with {limit} tasks")
        has(up.log.splitlines()[-1], "limit on tasks")
    true(up.wait().s3().get("bucket", "kept").body == BODY, "the object is still there")
    round_trips(up, 8)
    equal(up.status()["state"], "ok", f"the state with {limit} tasks")
    equal(up.stop(), 0, "exit status")


def pools_give_threads_back(world):
    up = world.up(world.dirs(1), "--threads", "8")
    equal(thread_names(up).count("hash"), 1, "threads before any load")
    up.s3().make_bucket("bucket")

    def pool_threads():
        return sum(name in ("hash", "disk-read") for name in thread_names(up))
    until("a pool has grown", lambda: round_trips(up, 32) or pool_threads() > 2)
    until("the pools have shrunk", lambda: pool_threads() == 2)


def arena_count(up):
    """Besides the main one, glibc reserves 64 MiB at a multiple of that for each arena, of which the unused end is inaccessible."""
    ends = re.findall(r"^(\w+)-\w+ rw-p 0+ 00:00 0 *\n\w+-(\w+) ---p ", Path(f"/proc/{up.process.pid}/maps").read_text(), re.M)
    return 1 + sum(int(start, 16) % (64 * MIB) == 0 and int(end, 16) - int(start, 16) == 64 * MIB for start, end in ends)


def all_threads_that_are_asked_for_serve(world):
    up = world.up(world.dirs(1), "--threads", "256", "--memory", "4GiB")
    equal(sum(name.startswith("s3-") for name in thread_names(up)), 256, "event loops")
    up.s3().make_bucket("bucket")
    with contextlib.ExitStack() as stack:  # each connection gets a loop of its own
        for number in range(256):
            s3 = stack.enter_context(contextlib.closing(up.s3()))
            equal(s3.put("bucket", str(number), BODY[:20000]).status, 200, "PUT")
            true(s3.get("bucket", str(number)).body == BODY[:20000], "GET returns what was put")
    if not re.search(rb"__[at]san_init", Path(f"/proc/{up.process.pid}/exe").read_bytes()):  # sanitizers replace malloc
        equal(arena_count(up), 8, "malloc arenas")
    equal(up.stop(), 0, "exit status")


def idle_buffers_are_given_back(world):
    up = world.up(world.dirs(3))
    up.s3().make_bucket("bucket")
    round_trips(up, 16)
    true(metric(up, "cairn_buffers_idle_bytes") >= 4 * MIB, "buffers are kept for the next request")
    until("the buffers are freed", lambda: metric(up, "cairn_buffers_idle_bytes") < 4 * MIB)


def clients_leave_descriptors_to_the_disks(world):
    up = world.up(world.dirs(4), wrap=["prlimit", "--nofile=512"])
    s3 = up.s3()
    s3.make_bucket("bucket")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection(("127.0.0.1", up.port), 60)) for _ in range(600)]
        true(clients[-1].recv(12) in (b"", b"HTTP/1.1 503"), "the last client is refused")
        equal(s3.put("bucket", "key", BODY).status, 200, "a PUT that opens new segments")
        equal(up.status()["state"], "ok", "state")
    until("the connections are closed", lambda: len(open_files(up.process.pid)) < 256)
    round_trips(up, 4)


def survives_without_descriptors(world):
    up = world.up(world.dirs(4), "--memory", "256MiB")
    s3 = up.s3()
    s3.make_bucket("bucket")
    most = resource.prlimit(up.process.pid, resource.RLIMIT_NOFILE)[1]
    resource.prlimit(up.process.pid, resource.RLIMIT_NOFILE, (3, most))
    bodies = [BODY[:8000]] * 1200 + [BODY]  # enough to make the metadata database write a table
    statuses = [s3.put("bucket", f"short{number}", body).status for number, body in enumerate(bodies)]
    equal(set(statuses), {200, 503}, "answers")
    resource.prlimit(up.process.pid, resource.RLIMIT_NOFILE, (most, most))

    def writes():
        with contextlib.suppress(Broken), contextlib.closing(up.s3()) as client:
            return client.put("bucket", "after", BODY).status == 200
    until("writes work again", writes, pause_seconds=0.5)
    up.wait_status("the store is healthy", lambda status: status["state"] == "ok")
    s3 = up.s3()
    for number, status in enumerate(statuses):
        true(status != 200 or s3.get("bucket", f"short{number}").body == bodies[number], f"object {number} is intact")
    equal(up.stop(), 0, "exit status")


def budgets_follow_the_memory(world):
    dirs = world.dirs(12)
    for memory, wanted in (("256MiB", [32, 18]), ("4GiB", [384, 288]), ("64GiB", [768, 576])):
        up = world.up(dirs, "--memory", memory)
        equal([metric(up, f"cairn_{kind}_budget_bytes") / MIB for kind in ("upload", "download")], wanted, f"budgets with {memory}")
        up.s3().make_bucket("bucket")
        round_trips(up, 8, {"x-amz-server-side-encryption": "AES256"})
        equal(up.stop(), 0, "exit status")
    world.refused(dirs, "256", "--memory", "100MiB", code=2)


if __name__ == "__main__":
    run_cases("resource_limits", {case.__name__: case for case in (
        serves_without_new_threads, a_start_with_too_few_tasks_is_refused, pools_give_threads_back, clients_leave_descriptors_to_the_disks,
        survives_without_descriptors, budgets_follow_the_memory, all_threads_that_are_asked_for_serve, idle_buffers_are_given_back)})
