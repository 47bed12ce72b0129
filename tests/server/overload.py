#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""With more clients than the metadata can serve soon, new requests are refused at once, and the others succeed.

    tests/server/overload.py [CASE...]

The metadata is slow because tests/durability/slow_disk.c is preloaded and makes each sync take two seconds: how fast the machine is does
not matter. CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import json
import os
import re
import subprocess
import time

from tests.harness.paths import binary
from tests.harness.preload import slow_disk
from tests.harness.server_world import equal, run_cases, true
from tests.harness.store_client import read_metric
from tests.harness.waiting import until

SYNC_SECONDS = 2
LOOPS = 2
ROOM = 256  # OVERLOAD_ROOM_MIN: so many of each loop may always wait


def slow_syncs(world):
    """(environment of a server, a function that sets how long its syncs take)"""
    file = os.path.join(world.base, "slow")

    def set_seconds(seconds):
        with open(f"{file}.new", "w", encoding="utf-8") as f:
            f.write(f"{seconds * 1000} {os.path.realpath(os.path.join(world.base, 'data'))}\n")
        os.rename(f"{file}.new", file)
        time.sleep(0.3)  # it looks every 100 ms
    return slow_disk(world.base, file, syncs=True), set_seconds


def refused(up):
    return int(re.search(r"^cairn_s3_requests_refused_total (\d+)", up.http("/metrics")[1], re.M)[1])


def with_commits(up, call):
    """The call's result, and how many log entries were committed while it ran."""
    admin = f"127.0.0.1:{up.admin_port}"
    before = read_metric(admin, "cairn_raft_commit_index")
    return call(), read_metric(admin, "cairn_raft_commit_index") - before


def slow_metadata_refuses_writes_at_once(world):
    env, set_seconds = slow_syncs(world)
    up = world.up(world.dirs(3), "--threads", str(LOOPS), env=env)
    s3 = up.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    equal(s3.put("bucket", "k", b"before").status, 200, "put")
    set_seconds(SYNC_SECONDS)
    clients = 3 * ROOM * LOOPS
    load = subprocess.Popen([binary(), "bench", "put", "--bucket", "load", "--size", "1KiB", "--concurrency", str(clients), "--duration",
                             "20s", "--keep", "--json", "--endpoint", f"http://127.0.0.1:{up.port}"], stdout=subprocess.PIPE,
                            env=world.environment({"CAIRN_ACCESS_KEY": up.access, "CAIRN_SECRET_KEY": up.secret}))
    answers = []
    while load.poll() is None:
        answers.append(with_commits(up, lambda: s3.put("bucket", "k", b"meanwhile")))
        equal(s3.get("bucket", "k").status, 200, "a read meanwhile")
        equal(up.http("/healthz")[0], 200, "the admin port meanwhile")
        time.sleep(0.1)
    found = json.load(load.stdout)
    true(found["refused"] > 0 and found["requests"] > 0 and found["failed"] == 0, f"of {clients} clients: {found}")
    early = [(answer, commits) for answer, commits in answers if answer.status != 200]
    true(early, "nobody else was refused")
    for answer, _ in early:
        true(answer.status == 503 and b"<Code>SlowDown</Code>" in answer.body and answer.headers["retry-after"] == "1", f"refused: {answer}")
    true(any(commits == 0 for _, commits in early), "every refusal waited for a sync")
    equal(refused(up), found["refused"] + len(early), "cairn_s3_requests_refused_total")
    loops = set(re.findall(r"event=overload_begins loop=(\d+) waiting=commands", up.log))
    equal(len(re.findall("event=overload_begins", up.log)), len(loops), "lines: one for each loop")

    set_seconds(0)

    def has_ended():
        clients = [up.s3() for _ in range(8)]  # open at once: of single ones the same loop may take each
        for client in clients:
            equal(client.put("bucket", "k", b"after").status, 200, "put")
        return len(re.findall("event=overload_ends", up.log)) >= len(loops)  # each connection belongs to one loop
    until("the overload ends in every loop", has_ended)


CASES = {"slow_metadata_refuses_writes_at_once": slow_metadata_refuses_writes_at_once}

if __name__ == "__main__":
    run_cases("overload", CASES)
