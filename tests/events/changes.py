#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The feed of a bucket's changes: `cairn changes`, the S3 port, and the consumer that docs/reference/events.md shows.

    tests/events/changes.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import datetime
import json
import os
import re
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness.paths import binary
from tests.harness.ports import free_port
from tests.harness.server_world import ROOT, equal, has, run_cases, true
from tests.harness.waiting import until
from tests.quotas.quota_world import user


def begin(world, **more):
    up = world.up(world.dirs(3), **more)
    equal(up.s3().make_bucket("bucket").status, 200, "make bucket")
    return up, up.s3()


def puts(s3, *keys):
    for key in keys:
        equal(s3.put("bucket", key, b"12345").status, 200, f"put of {key!r}")


def lines(up, reader, *more):
    return [json.loads(line) for line in up.output("changes", "bucket", "--reader", reader, "--json", *more).splitlines()]


def keys(changes):
    return [change["key"] for change in changes]


def feed(s3, query, method="POST", bucket="bucket"):
    answer = s3.request(method, f"/{bucket}", "changes=&" + query)
    return json.loads(answer.body) if answer.status == 200 else (answer.status, answer.code)


def each_reader_has_its_place(world):
    up, s3 = begin(world)
    puts(s3, "before")
    has(up.output("changes", "bucket", "--reader", "one", "--since", "1", status=1), "no reader, so its changes are not recorded")
    equal((lines(up, "one"), lines(up, "slow")), ([], []), "new readers")
    puts(s3, "a", "b\x1b")
    time.sleep(0.01)
    between = datetime.datetime.now(datetime.UTC).isoformat()
    time.sleep(0.01)
    s3.delete("bucket", "a")
    first = lines(up, "one")
    equal([(change["what"], change["key"], change.get("size"), change["principal"], change["cause"]) for change in first],
          [("put", "a", 5, "root", "client"), ("put", "b\x1b", 5, "root", "client"), ("delete", "a", None, "root", "client")], "changes")
    up.kill()
    up = world.up(world.dirs(3))
    equal(lines(up, "one"), [], "acknowledged, also after kill -9")
    equal(lines(up, "one", "--since", str(first[1]["sequence"])), first[1:], "since a sequence")
    equal(lines(up, "third", "--since", between), first[2:], "since a time")
    equal(lines(up, "third", "--since", "oldest"), first, "since the oldest")
    has(up.output("changes", "bucket", "--reader", "one", "--since", str(1 << 40), status=1), "has not reached")
    has(up.output("changes", "bucket", "--reader", "one", "--since", "2020-01-01", status=1),
        f"the oldest available is sequence {(1 << 32) + 1},")
    has(up.output("changes", "bucket", "--reader", "one", "--since", "soon", status=1), "'since' must be")
    has(up.output("journal"), "bucket               feed    slow                          3")
    has(up.output("changes", "bucket", "--reader", "slow"), "b\\x1b\n")
    has(up.output("changes", "bucket", "--reader", "one", "--since", str(first[0]["sequence"]), status=1),
        f"sequence {first[2]['sequence'] + 1},")
    for reader in ("one", "slow", "third"):
        up.ask("changes", "bucket", "--reader", reader, "--remove")
    equal(up.ask("journal")["readers"], [], "readers")
    has(up.output("changes", "nothing", "--reader", "one", status=1), "no bucket 'nothing'")
    up.ask("fsck")


def what_was_not_written_comes_again(world):
    up, s3 = begin(world)
    lines(up, "r")
    puts(s3, "a")
    with open("/dev/full", "wb") as full:
        done = subprocess.run([binary(), "changes", "bucket", "--reader", "r", "--admin", f"127.0.0.1:{up.admin_port}"], stdout=full,
                              check=False,
                              stderr=subprocess.PIPE, env=world.environment({"CAIRN_ACCESS_KEY": up.access, "CAIRN_SECRET_KEY": up.secret}))
    equal((done.returncode, keys(lines(up, "r"))), (1, ["a"]), f"after a full disk: {done.stderr}")


def follow_outlives_the_server(world):
    admin = f"127.0.0.1:{free_port()}"
    up, s3 = begin(world, admin=admin)
    lines(up, "r")
    follower = world.spawn_any(["changes", "bucket", "--reader", "r", "--follow", "--json", "--admin", admin],
                               env={"CAIRN_ACCESS_KEY": up.access, "CAIRN_SECRET_KEY": up.secret})
    puts(s3, "a")
    until("it is printed", lambda: '"key":"a"' in follower.out)
    up.kill()
    until("it says so", lambda: "retrying" in follower.log)
    puts(world.up(world.dirs(3), admin=admin).s3(), "b")
    until("it goes on", lambda: '"key":"b"' in follower.out)
    equal(follower.stop(), 0, "exit status")


def over_http(world):
    up, s3 = begin(world)
    start = feed(s3, "reader=r")
    equal((start["changes"], start["more"]), ([], False), "a new reader")
    puts(s3, "a", "b", "c")
    page = feed(s3, "reader=r&max=2")
    equal((keys(page["changes"]), page["more"], feed(s3, "reader=r&max=2")), (["a", "b"], True, page), "until it is acknowledged")
    page = feed(s3, f"reader=r&ack={page['cursor']}")
    equal(keys(page["changes"]), ["c"], "behind it")
    equal(s3.make_bucket("quiet").status, 200, "make bucket")
    pool = ThreadPoolExecutor(2)
    earlier = pool.submit(feed, up.s3(), "reader=earlier&wait=50", bucket="quiet")  # its time runs out first
    until("the earlier poll has come", lambda: len(up.ask("journal")["readers"]) == 2)
    poll = pool.submit(feed, up.s3(), f"reader=r&ack={page['cursor']}&wait=50")
    until("the poll has acknowledged its cursor", lambda: all(reader["waiting"] == 0 for reader in up.ask("journal")["readers"]))
    puts(s3, "late")
    page = poll.result()
    equal((keys(page["changes"]), earlier.done()), (["late"], False), "a long poll is ended by a change, and not by its time")
    equal(feed(s3, f"reader=r&ack={page['cursor']}&wait=1"), {"cursor": page["cursor"], "more": False, "changes": []}, "one that ends empty")
    for query, refusal in (("reader=nobody&ack=1", (404, "NoSuchReader")), (f"reader=r&ack={1 << 40}", (400, "InvalidArgument")),
                           ("reader=r&since=1", (410, "ChangesGone")), ("reader=r&since=1&ack=1", (400, "InvalidArgument")),
                           ("reader=a%20b", (400, "InvalidArgument")), ("reader=r&wait=51", (400, "InvalidArgument")),
                           ("reader=r&max=0", (400, "InvalidArgument")), ("max=1", (400, "InvalidArgument"))):
        equal(feed(s3, query), refusal, query)
    equal(feed(user(up, "stranger"), "reader=r"), (403, "AccessDenied"), "another account")
    answers = []
    waits = threading.Thread(target=lambda: answers.append(feed(up.s3(), "reader=waits&wait=50")))
    waits.start()
    until("it has come", lambda: len(up.ask("journal")["readers"]) == 3)
    equal(feed(s3, "reader=r", "DELETE")[0], 204, "removed")
    equal(up.stop(), 0, "exit status")
    waits.join()
    equal(answers[0]["changes"], [], "a stop answers those who wait")


def a_gap_is_never_silent(world):
    up, s3 = begin(world)
    cursor = feed(s3, "reader=r")["cursor"]
    up.ask("journal", "limit", "--age", "1s")
    puts(s3, "old")
    until("dropped", lambda: up.ask("journal")["readers"][0]["dropped"] == 1)
    up.ask("journal", "limit", "--age", "1d")
    puts(s3, "new")
    equal((feed(s3, "reader=r"), feed(s3, f"reader=r&ack={cursor}")), ((410, "ChangesGone"),) * 2, "over HTTP")
    has(up.output("changes", "bucket", "--reader", "r", "--follow", status=1), "fell behind by more than the journal's limits")
    equal(keys(lines(up, "r", "--since", "oldest")), ["new"], "from the oldest on")


def the_consumer_of_the_manual(world):
    """It is killed again and again while keys are written."""
    python = sys.executable
    with open(os.path.join(ROOT, "docs", "reference", "events.md"), encoding="utf-8") as page:
        source = re.search(r"```python\n(.*?)```", page.read(), re.DOTALL).group(1)
    true(len(source.strip().splitlines()) <= 10, "it has more than ten lines")
    up, s3 = begin(world)
    source = source.replace("127.0.0.1:9000/photos", f"127.0.0.1:{up.port}/bucket")
    lines(up, "indexer")
    wanted, out = [f"key-{i}" for i in range(300)], os.path.join(world.base, "printed")

    def printed():
        with open(out, encoding="utf-8") as file:
            return list(dict.fromkeys(re.findall(r"put (key-\d+)\n", file.read())))
    for part in (wanted[:100], wanted[100:200], wanted[200:]):
        with open(out, "ab") as file, subprocess.Popen([python, "-c", source], stdout=file, env=world.environment(
                {"AWS_ACCESS_KEY_ID": up.access, "AWS_SECRET_ACCESS_KEY": up.secret, "no_proxy": "*"})) as consumer:
            try:
                puts(s3, *part[:50])
                until("it reads", lambda part=part: part[0] in printed())
                puts(s3, *part[50:])
                until("all are there", lambda part=part: part[-1] != wanted[-1] or wanted[-1] in printed())
            finally:
                consumer.kill()
    equal(printed(), wanted, "keys")


CASES = {case.__name__: case for case in (each_reader_has_its_place, what_was_not_written_comes_again, follow_outlives_the_server,
                                          over_http,
                                          a_gap_is_never_silent, the_consumer_of_the_manual)}

if __name__ == "__main__":
    run_cases("changes", CASES)
