#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Usage over time: by bucket, account and prefix, over a night that a shifted clock makes, and what it costs.

    tests/quotas/usage.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import csv
import datetime
import io
import time

from tests.harness.any_store import any_store
from tests.harness.preload import shifted_clock
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.jobs.jobs import ask
from tests.jobs.lifecycle import versioned

MIB = 1 << 20
HOUR_S = 3600
PRICE = ("--cost-per-gib-month", "730")  # so a GiB costs 1 for an hour


def amounts(rows):
    return {row["name"]: (row["bytes"], row["objects"]) for row in rows["usage"]}


class Shifted:
    """A server and its commands, at ten past an hour that is so many ahead. Clients of S3 sign with that time, too."""

    def __init__(self, world, hours, *options):
        if not hasattr(world, "first_hour"):
            world.first_hour = int(time.time()) // HOUR_S + 1
        self.now = (world.first_hour + hours) * HOUR_S + 600
        self.env = shifted_clock(world.base, self.now - int(time.time()))
        self.up = world.up(world.dirs(1), *options, env=self.env)
        self.ask("usage")

    def ask(self, *words, json_wanted=True):
        code, out, err = self.up.cli(*words, env=self.env, json_wanted=json_wanted)
        equal(code, 0, f"cairn {words}: {err}")
        return out

    def s3(self, method, path, body=b""):
        when = datetime.datetime.fromtimestamp(self.now, datetime.timezone.utc)
        true(self.up.s3().request(method, path, body=body, when=when).status in (200, 204), f"{method} {path}")

    def hour(self, back=0):
        return datetime.datetime.fromtimestamp(self.now - back * HOUR_S, datetime.timezone.utc).strftime("%Y-%m-%dT%H:00:00Z")


def over_time(world):
    """4 MiB for 3 hours, then 1 MiB for 2; a bucket that is deleted; a clock that is a year ahead takes no history with it."""
    at = Shifted(world, 0)
    for path, body in (("/kept", b""), ("/kept/a", bytes(3 * MIB)), ("/kept/b", bytes(MIB)), ("/brief", b""), ("/brief/a", bytes(2 * MIB))):
        at.s3("PUT", path, body)
    equal([row["cost"] for row in at.ask("usage")["usage"]], [None, None], "costs without a price")
    equal(at.up.stop(), 0, "end")
    at = Shifted(world, 3)
    for path in ("/kept/a", "/brief/a", "/brief"):
        at.s3("DELETE", path)
    at.ask("usage")
    equal(at.up.stop(), 0, "end")

    at = Shifted(world, 4, *PRICE)
    brief, kept = at.ask("usage", "--since", "10h")["usage"]
    equal({name: kept[name] for name in ("name", "from", "until", "bytes", "objects", "average_bytes", "peak_bytes")},
          {"name": "kept", "from": at.hour(9), "until": at.hour(-1), "bytes": MIB, "objects": 1, "average_bytes": round(1.4 * MIB),
           "peak_bytes": 4 * MIB}, "a bucket")
    equal((round(kept["cost"] * 1024, 6), round(kept["gib_months"] * 1024 * 730, 6)), (14, 14), "its cost, in MiB-hours")
    equal((brief["bytes"], round(brief["cost"] * 1024, 6)), (0, 6), "the bucket that was deleted")
    equal(list(amounts(at.ask("usage", "--since", "2h"))), ["kept"], "since then")
    equal(amounts(at.ask("usage", "--by", "account", "--until", at.hour(1))), {"root": (6 * MIB, 3)}, "until then")
    lines = list(csv.DictReader(io.StringIO(at.ask("usage", "--name", "kept", "--every", "hour", "--csv", json_wanted=False))))
    equal([(line["from"], int(line["bytes"]) // MIB) for line in lines],
          [(at.hour(4 - i), size) for i, size in enumerate((4, 4, 4, 1, 1))], "CSV")
    days = at.ask("usage", "--name", "kept", "--every", "day")["usage"]
    equal((round(sum(day["cost"] for day in days) * 1024, 6), {day["from"][10:] for day in days}), (14, {"T00:00:00Z"}), "days")
    has(at.ask("usage", json_wanted=False), ["1.0 MiB", "4.0 MiB", "0.0137", "kept", "A GiB costs 730"], "table")
    equal(at.up.stop(), 0, "end")

    at = Shifted(world, 500 * 24)
    at.s3("PUT", "/kept/c", b"x")
    at.ask("usage")
    equal(at.up.stop(), 0, "end")
    at = Shifted(world, 4)
    equal([row["peak_bytes"] for row in at.ask("usage")["usage"]], [2 * MIB, 4 * MIB], "after a wrong clock")
    equal(at.up.stop(), 0, "end")


def accounts_and_prefixes(world):
    """Nobody asks while they are counted: the planner does it."""
    up = any_store(world, "--lifecycle-day", "2s")
    s3 = up.s3()
    user = ask(up, "user", "create", "ann", "--policy", "readwrite")
    ask(up, "user", "create", "bob", "--account", "ann")
    ann = up.s3(user["access_key"], user["secret_key"])
    versioned(s3, "bucket")
    for bucket, size in (("one", 100), ("one-more", 20)):
        equal((ann.make_bucket(bucket).status, ann.put(bucket, "k", bytes(size)).status), (200, 200), "put")
    for key, size in (('a,"/twice', 1), ('a,"/twice', 2), ('a,"/hidden', 4), ("b/k", 8), ("c", 16)):
        equal(s3.put("bucket", key, bytes(size)).status, 200, "put")
    equal(s3.delete("bucket", 'a,"/hidden').status, 204, "delete")
    for place in ('s3://bucket/a,"/', "s3://bucket/b/", "s3://bucket/b/", "s3://one/k"):
        ask(up, "usage", "track", place)
    equal(amounts(ask(up, "usage", "--by", "account")), {"root": (31, 3), "ann": (120, 2)}, "accounts")
    equal((amounts(ask(up, "usage", "--by", "account", "--name", "bob")), amounts(ask(up, "usage", "--name", "one"))),
          ({"ann": (120, 2)}, {"one": (100, 1)}), "one of each")

    def prefixes(*more):
        return amounts(ask(up, "usage", "--by", "prefix", *more))
    until("prefixes are counted", lambda: prefixes() == {'bucket/a,"/': (7, 1), "bucket/b/": (8, 1), "one/k": (100, 1)})
    equal(s3.put("bucket", "b/more", bytes(32)).status, 200, "put")
    until("and again", lambda: prefixes("--name", "s3://bucket/b") == {"bucket/b/": (40, 2)})
    text = up.cli("usage", "--by", "prefix", "--name", "bucket", "--csv", json_wanted=False)[1]
    equal([line["name"] for line in csv.DictReader(io.StringIO(text))], ['bucket/a,"/', "bucket/b/"], "CSV")
    ask(up, "usage", "untrack", "s3://bucket/b/")
    equal((ann.delete("one", "k").status, ann.request("DELETE", "/one").status), (204, 204), "delete a bucket")
    equal([row["name"] for row in ask(up, "usage", "tracked")["tracked"]], ['bucket/a,"/'], "what is tracked")
    until("the others have ended", lambda: list(prefixes("--since", "1h")) == ['bucket/a,"/'])
    equal((ask(up, "fsck")["clean"], up.stop()), (True, 0), "end")


def in_pages(world):
    """More buckets than one question, one command and one answer have."""
    up = any_store(world)
    s3 = up.s3()
    wanted = {f"bucket-{number:04}": (number, 1) for number in range(1010)}
    for name, (size, _) in wanted.items():
        equal((s3.make_bucket(name).status, s3.put(name, "k", bytes(size)).status), (200, 200), "put")
    for _ in range(2):
        rows = ask(up, "usage")
        equal((amounts(rows), len(rows["usage"])), (wanted, len(wanted)), "buckets")
    equal(amounts(ask(up, "usage", "--by", "account")), {"root": (sum(range(1010)), 1010)}, "their account")
    equal(up.stop(), 0, "end")


def refusals(world):
    up = world.up(world.dirs(1))
    equal(up.s3().make_bucket("bucket").status, 200, "make bucket")
    for words, message in (
        ("--by colour", "bucket, account or prefix"), ("--since yesterday", "a time must look like"), ("--since 2999-01", "in the past"),
        ("--since 1d --until 2d", "before --until"), ("--since 398d", "13 months"), ("--every week", "hour or day"),
        ("--by account --name nobody", "no such user"), ("--csv", "not both"), ("bucket --since 1d", "--name"), ("track /bucket/a", "s3://"),
        ("track s3://bucket", "specify a prefix"), ("track s3://nope/a", "no such bucket"), ("untrack s3://bucket/a", "not tracked"),
        (f"track s3://bucket/{'a' * 901}", "900"),
    ):
        code, _, err = up.cli("usage", *words.split())
        true(code != 0, f"cairn usage {words} is fine")
        has(err, message, f"cairn usage {words}")
    equal((ask(up, "usage", "--since", "397d")["usage"], up.stop()), ([], 0), "end")
    for price in ("0,02", "$1", "-1", "1.2.3", "nan"):
        has(world.cairn("server", f"--cost-per-gib-month={price}", *world.dirs(1)).stderr, "a number like 0.02", f"a price of {price}")


if __name__ == "__main__":
    run_cases("usage", {case.__name__: case for case in (over_time, accounts_and_prefixes, in_pages, refusals)})
