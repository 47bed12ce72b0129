#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Jobs that an operator begins: what each kind does and leaves alone, lists, reports, and kill -9 of whoever works on one.

    tests/jobs/jobs.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import concurrent.futures
import datetime
import json
import os
import threading
import time
import urllib.parse

from tests.cluster.cluster_world import await_idle_job_worker, leader_of, pattern, with_cluster
from tests.harness.any_store import any_store
from tests.harness.preload import shifted_clock
from tests.harness.s3http import S3, md5_base64
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.jobs.lifecycle import DAY, expires, rule, rules_put, versioned, versions
from tests.quotas.quota_world import sample
from tests.upkeep.packing import clean, packed
from tests.upkeep.scrub import flip

ODD_KEYS = ["a b", "a+b", "a,b", 'a"b', "a%2Fb", "größe/ü", "line\nbreak"]
PAGE = 1000


def fill(connect, bucket, names):
    def some(part):
        s3 = connect()
        for name in names[part::16]:
            equal(s3.put(bucket, name, b"x").status, 200, f"put {name}")
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(some, range(16)))


def ask(up, *words, status=0):
    code, out, err = up.cli(*words)
    equal(code, status, f"cairn {words}: {out} {err}")
    return json.loads(out) if isinstance(out, str) else out


def batch(up, *words, status=0):
    return ask(up, "batch", *words, "--wait", status=status)


def counts(job):
    return job["state"], job["done"], job["failures"]


def contents(s3, bucket, prefix=""):
    return {key: s3.get(bucket, key).body for key in s3.list_all(bucket, prefix)}


def tags_of(s3, bucket, key):
    answer = s3.request("GET", f"/{bucket}/{key}", "tagging=")
    return dict(zip(answer.values("Key"), answer.values("Value")))


def list_write(world, text):
    path = os.path.join(world.base, "list.csv")
    with open(path, "wb") as file:
        file.write(text.encode())
    return path


def report_lines(s3, job):
    prefix = job["report"]["prefix"]
    files = contents(s3, job["report"]["bucket"], prefix + "results/").values()
    return sorted(line for body in files for line in body.decode().splitlines())


def moment():
    """A time that lies between what was written before and after it."""
    time.sleep(0.01)
    now = datetime.datetime.now(datetime.UTC)
    time.sleep(0.01)
    return now.strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"


def delete_and_tag(world):
    """Of a prefix, over several pages; a dry run first; the report names every object once; locks win."""
    up = any_store(world)
    s3 = up.s3()
    equal((s3.make_bucket("bucket").status, s3.make_bucket("reports").status), (200, 200), "make bucket")
    names = [f"tmp/{number:04}" for number in range(2 * PAGE + 1)]
    fill(up.s3, "bucket", names + ["tmp", "tmq"])
    dry = ask(up, "batch", "delete", "--from", "s3://bucket/tmp/", "--dry-run")
    equal((counts(dry), dry["samples"][0], len(s3.list_all("bucket"))),
          (("done", len(names), {}), "bucket,tmp/0000,,done", len(names) + 2), "dry run")
    equal(counts(batch(up, "tag", "--from", "s3://bucket/tmp/2", "--tags", "a=1&b=two words")), ("done", 1, {}), "tag")
    equal((tags_of(s3, "bucket", "tmp/2000"), tags_of(s3, "bucket", "tmp/1999")), ({"a": "1", "b": "two words"}, {}), "tags")
    batch(up, "tag", "--from", "s3://bucket/tmp/2", "--tags", "")
    equal(tags_of(s3, "bucket", "tmp/2000"), {}, "tags that were taken away")

    job = batch(up, "delete", "--from", "s3://bucket/tmp/", "--report", "s3://reports/of")
    equal((counts(job), job["bytes"], s3.list_all("bucket")), (("done", len(names), {}), len(names), ["tmp", "tmq"]), "delete")
    equal(report_lines(s3, job), [f"bucket,{name},null,done" for name in names], "report")
    equal(counts(json.loads(s3.get("reports", job["report"]["prefix"] + "report.json").body)), counts(job), "report.json")
    equal(sample(up.all_metrics(), 'cairn_job_rows_total{kind="delete",result="done"}'), len(names), "metrics")

    versioned(s3, "locked", {"x-amz-bucket-object-lock-enabled": "true"})
    held = s3.put("locked", "held", b"1",
                  {"x-amz-object-lock-legal-hold": "ON", "content-md5": md5_base64(b"1")}).headers["x-amz-version-id"]
    equal((s3.put("locked", "free", b"1").status, s3.put("locked", "free", b"2").status), (200, 200), "put")
    dry = batch(up, "delete", "--from", "s3://locked", "--dry-run", "--report", "s3://reports")
    planned = list_write(world, "\n".join(report_lines(s3, dry)))
    equal((counts(batch(up, "delete", "--from", planned)), len(versions(s3, "locked"))), (("done", 2, {}), 5), "markers, by its report")
    job = batch(up, "delete", "--from", "s3://locked", "--all-versions", status=1)
    equal((counts(job), job["samples"], versions(s3, "locked")), (("done", 4, {"locked": 1}), [f"locked,held,{held},locked"], [held]), "all versions")
    has(up.cli("job", "show", str(job["id"]), json_wanted=False)[1], ["1 locked", "s3://locked/", held], "job show")
    equal([entry["kind"] for entry in ask(up, "job", "list")["jobs"]], ["delete", "tag", "tag"] + ["delete"] * 4, "job list")
    clean(up)
    equal(up.stop(), 0, "end")


def lists(world):
    """As a spreadsheet saves one; with versions; keys as they are. One that is wrong anywhere changes nothing."""
    up = any_store(world)
    s3 = up.s3()
    versioned(s3, "bucket")
    many = [f"many/{number:04}" for number in range(5 * PAGE + 1)]
    fill(up.s3, "bucket", ODD_KEYS + ["stays"])
    lines = "".join(f'"bucket","{urllib.parse.quote_plus(key)}"\r\n' for key in ODD_KEYS + many)
    for last, words in (("other,k", "another bucket"), ("bucket,a%zz", "line"), ("bucket", "line"), ("bucket,k,no-version", "version")):
        code, _, err = up.cli("batch", "delete", "--from", list_write(world, f"{lines}{last}\r\n"), "--wait")
        true(code != 0, f"a list that ends with {last} is fine")
        has(err, words, "message")
    equal(len(versions(s3, "bucket")), len(ODD_KEYS) + 1, "versions after lists that are wrong")
    job = batch(up, "delete", "--from", list_write(world, f"\ufeffBucket,Key\r\n{lines}\r\n"), status=1)
    equal((counts(job), s3.list_all("bucket")), (("done", len(ODD_KEYS), {"missing": len(many)}), ["stays"]), "delete")

    began = time.monotonic()
    number = str(ask(up, "batch", "verify", "--from", list_write(world, lines), "--rate", "10")["id"])
    seen = until("it has begun", lambda: ask(up, "job", "show", number)["seen"])
    true(seen < max(PAGE / 2, 20 * (time.monotonic() - began)), "a list goes faster than its rate")
    ask(up, "job", "cancel", number)
    job = batch(up, "verify", "--from", list_write(world, "\n".join(many[:PAGE + 1])), "--bucket", "bucket", "--rate", "900",
                "--report", "s3://bucket/report", status=1)
    equal(report_lines(s3, job), [f"bucket,{name},,missing" for name in many[:PAGE + 1]], "a list in pages")

    first = s3.put("bucket", "a+b", b"first").headers["x-amz-version-id"]
    second = s3.put("bucket", "a+b", b"second").headers["x-amz-version-id"]
    equal(counts(batch(up, "restore-version", "--from", list_write(world, f"bucket,a%2Bb,{first}"))), ("done", 1, {}), "restore-version")
    equal(s3.get("bucket", "a+b").body, b"first", "the version that came back")
    batch(up, "delete", "--from", list_write(world, f"bucket,a%2Bb,{second}\n"))
    equal(s3.request("GET", "/bucket/a%2Bb", f"versionId={second}").status, 404, "the version that was named")
    batch(up, "copy", "--from", list_write(world, "a+b\nstays\n"), "--bucket", "bucket", "--to", "s3://bucket/copies/")
    equal(contents(s3, "bucket", "copies/"), {"copies/a+b": b"first", "copies/stays": b"x"}, "copies")
    equal(counts(batch(up, "restore-version", "--from", "s3://bucket/a")), ("done", 4, {}), "restore-version of a prefix")
    equal(s3.list_all("bucket", "a"), sorted(ODD_KEYS[:5]), "what was deleted")
    equal(up.stop(), 0, "end")


def every_shape(up, s3, bucket):
    """Inline, packed, in one extent, in parts; gives their bytes."""
    wanted = {f"old/{number:03}": pattern(number, 4000) for number in range(100)}
    wanted |= {"old/empty": b"", "old/tiny": b"tiny", "old/middle": pattern("middle", 50000), "old/large": pattern("large", 3 << 20)}
    for key, body in wanted.items():
        equal(s3.put(bucket, key, body, {"x-amz-meta-of": key, "x-amz-tagging": "a=1", "content-type": "text/x-test"}).status, 200, "put")
    parts = [pattern("one", 5 << 20), pattern("two", 5 << 20), b"end"]
    equal(s3.multipart_put(bucket, "old/parts", parts).status, 200, "upload")
    packed(up, 50)
    return wanted | {"old/parts": b"".join(parts)}


def extents(up, bucket, key):
    return [extent["id"] for extent in ask(up, "explain", bucket, key)["extents"]]


def copy_rename_and_clone(world):
    """No byte is written again; each stands by itself when its source is gone; a snapshot refuses changes."""
    up = world.up(world.dirs(6))
    s3 = up.s3()
    equal((s3.make_bucket("bucket").status, s3.make_bucket("other").status), (200, 200), "make bucket")
    wanted = every_shape(up, s3, "bucket")
    described = {key: s3.stat("bucket", key).headers for key in wanted}
    before = extents(up, "bucket", "old/parts")
    equal(counts(batch(up, "copy", "--from", "s3://bucket/old/", "--to", "s3://other/copy/")), ("done", len(wanted), {}), "copy")
    equal(counts(ask(up, "bucket", "clone", "bucket", "clone", "--wait")), ("done", len(wanted), {}), "clone")
    snapshot = ask(up, "bucket", "snapshot", "bucket", "--wait")["target"]["bucket"]
    equal(counts(batch(up, "rename", "s3://bucket/old/", "s3://bucket/new/")), ("done", len(wanted), {}), "rename")
    equal(contents(s3, "bucket"), {"new/" + key[4:]: body for key, body in wanted.items()}, "what was renamed")
    equal(s3.stat("bucket", "new/large").headers["last-modified"], described["old/large"]["last-modified"], "its time")
    batch(up, "delete", "--from", "s3://bucket")
    equal(s3.request("DELETE", "/bucket").status, 204, "delete the source")
    clean(up)
    for bucket, prefix in (("other", "copy/"), ("clone", "old/"), (snapshot, "old/")):
        equal(contents(s3, bucket), {prefix + key[4:]: body for key, body in wanted.items()}, f"objects of {bucket}")
        for key in ("old/001", "old/large", "old/parts"):
            got = s3.stat(bucket, prefix + key[4:]).headers
            for name in ("etag", "content-type", "x-amz-meta-of"):
                equal(got.get(name), described[key].get(name), f"{name} of {key} in {bucket}")
        equal((tags_of(s3, bucket, prefix + "001"), extents(up, bucket, prefix + "parts")), ({"a": "1"}, before), "tags and extents")
        equal(s3.request("GET", f"/{bucket}/{prefix}parts", "partNumber=3").body, b"end", "a part")
    equal((s3.put(snapshot, "k", b"x").status, s3.delete(snapshot, "old/tiny").status, s3.put("clone", "k", b"x").status), (403, 403, 200), "changes")
    rules = f"<LifecycleConfiguration>{rule('all', expires(1))}</LifecycleConfiguration>".encode()
    equal(s3.request("PUT", f"/{snapshot}", "lifecycle=", rules, {"content-md5": md5_base64(rules)}).status, 403, "rules for a snapshot")
    equal(s3.request("DELETE", f"/{snapshot}", "policy=").status, 204, "the way to delete it")
    equal(up.stop(), 0, "end")


def undo_and_the_past(world):
    """Written over, deleted, made, and deleted before: all as it was; undo is undone; a clone of that moment."""
    up = any_store(world)
    s3 = up.s3()
    versioned(s3, "bucket")
    for key in ("p/changed", "p/deleted", "p/same", "p/gone", "p/often", "q"):
        equal(s3.put("bucket", key, b"old").status, 200, "put")
    equal(s3.delete("bucket", "p/gone").status, 204, "delete")
    first, then = contents(s3, "bucket"), moment()
    for key in ("p/changed", "p/made", "p/gone", "p/brief", "q"):
        equal(s3.put("bucket", key, b"new").status, 200, "put")
    fill(up.s3, "bucket", ["p/often"] * (PAGE + 50))  # its version of then lies in another page
    equal((s3.delete("bucket", "p/deleted").status, s3.delete("bucket", "p/brief").status), (204, 204), "delete")
    second, later = contents(s3, "bucket"), moment()
    equal(counts(batch(up, "undo", "--since", then, "s3://bucket/p/")), ("done", 5, {}), "undo")
    equal(contents(s3, "bucket"), first | {"q": b"new"}, "the prefix as it was")
    batch(up, "undo", "--since", later, "s3://bucket")
    equal(contents(s3, "bucket"), second, "undo, undone")
    ask(up, "bucket", "clone", "bucket", "past", f"--at={then}", "--wait")
    equal(contents(s3, "past"), first, "a clone of then")
    batch(up, "rename", "s3://bucket/p/", "s3://bucket/r/")
    equal(sorted(contents(s3, "bucket")), ["q", "r/changed", "r/gone", "r/made", "r/often", "r/same"], "renamed, with versions")
    batch(up, "undo", "--since", later, "s3://bucket")
    equal(contents(s3, "bucket"), second, "a rename, undone")
    clean(up)
    equal(up.stop(), 0, "end")


def codes(up, bucket, key):
    shown = ask(up, "explain", bucket, key)
    return shown["storage_class"], {extent["erasure"] for extent in shown["extents"]}


def change_class_and_verify(world):
    """Bytes get the class's code, and a clone keeps the old; verify finds what cannot be read."""
    up = world.up(world.dirs(6))
    s3 = up.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    wanted = every_shape(up, s3, "bucket")
    before = s3.stat("bucket", "old/parts").headers
    ask(up, "class", "set", "CHEAP", "5+1")
    ask(up, "bucket", "clone", "bucket", "clone", "--wait")
    equal(counts(batch(up, "change-class", "--from", "s3://bucket", "--class", "CHEAP")), ("done", len(wanted), {}), "change-class")
    equal((codes(up, "bucket", "old/large"), codes(up, "bucket", "old/parts")), (("CHEAP", {"5+1"}), ("CHEAP", {"5+1", "1+1"})), "codes")
    equal(codes(up, "clone", "old/large"), ("STANDARD", {"4+2"}), "code of the clone")
    after = s3.stat("bucket", "old/parts").headers
    equal((after["etag"], after["last-modified"], after["x-amz-storage-class"]), (before["etag"], before["last-modified"], "CHEAP"), "headers")
    equal((contents(s3, "bucket"), contents(s3, "clone")), (wanted, wanted), "objects")
    job = batch(up, "verify", "--from", "s3://bucket")
    equal((counts(job), job["bytes"]), (("done", len(wanted), {}), sum(map(len, wanted.values()))), "verify")
    job = batch(up, "verify", "--from", list_write(world, "bucket,old/parts\n" * 110), "--report", "s3://clone/report")
    equal((job["done"], len(s3.list_all("clone", job["report"]["prefix"] + "results/"))), (110, 2), "rows and pages of more than 1 GiB")
    clean(up)
    extent = ask(up, "explain", "bucket", "old/large")["extents"][0]
    for shard in extent["shards"][:2]:
        flip(shard["path"], shard)
    job = batch(up, "verify", "--from", "s3://bucket", status=1)
    equal((job["done"], job["failed"], job["samples"][0].split(",")[1]), (len(wanted) - 1, 1, "old/large"), "verify, with damage")
    equal(up.stop(), 0, "end")


def pause_cancel_and_restart(world):
    """Nothing changes during a pause, which lasts over a kill -9; what was written after a job began stays; a bucket goes under a job."""
    dirs = world.dirs(1)
    up = world.up(dirs)
    s3 = up.s3()
    equal((s3.make_bucket("bucket").status, s3.make_bucket("brief").status), (200, 200), "make bucket")
    fill(up.s3, "bucket", [f"{number:03}" for number in range(300)])
    number = str(ask(up, "batch", "delete", "--from", "s3://bucket", "--rate", "50")["id"])
    until("it has begun", lambda: ask(up, "job", "show", number)["done"] > 0)
    equal(ask(up, "job", "pause", number)["state"], "paused", "pause")
    left = s3.list_all("bucket")
    true(0 < len(left) < 300, f"{len(left)} are left")
    equal(s3.put("bucket", left[-1], b"newer").status, 200, "put")
    await_idle_job_worker(f"127.0.0.1:{up.admin_port}")
    up.kill()
    up = world.up(dirs)
    s3 = up.s3()
    await_idle_job_worker(f"127.0.0.1:{up.admin_port}")
    equal((ask(up, "job", "show", number)["state"], s3.list_all("bucket")), ("paused", left), "during the pause")
    ask(up, "job", "resume", number)
    job = ask(up, "job", "wait", number)
    equal((counts(job), job["changed"], contents(s3, "bucket")), (("done", 299, {}), 1, {left[-1]: b"newer"}), "in the end")
    equal(up.cli("job", "resume", number)[0], 1, "resume of one that has ended")

    fill(up.s3, "brief", [f"{number:03}" for number in range(100)])
    number = str(ask(up, "batch", "delete", "--from", "s3://brief", "--rate", "10")["id"])
    until("it has begun", lambda: ask(up, "job", "show", number)["done"] > 0)
    ask(up, "job", "cancel", number)
    left = s3.list_all("brief")
    job = ask(up, "job", "wait", number, status=1)
    equal((job["state"], job["done"], s3.list_all("brief")), ("canceled", 100 - len(left), left), "canceled")
    number = str(ask(up, "batch", "verify", "--from", "s3://brief", "--rate", "1")["id"])
    ask(up, "job", "pause", number)
    s3.delete_all("brief", left)
    equal((s3.request("DELETE", "/brief").status, s3.make_bucket("brief").status), (204, 200), "another bucket of its name")
    ask(up, "job", "resume", number)
    job = ask(up, "job", "wait", number, status=1)
    equal((job["state"], job["why"]), ("failed", "its bucket was deleted"), "a job without its bucket")
    equal(up.stop(), 0, "end")


def with_a_write_meanwhile(up, write, *words):
    """The job is slow, and stands still for the write."""
    number = str(ask(up, *words, "--rate", "10")["id"])
    ask(up, "job", "pause", number)
    equal(write().status, 200, "put")
    ask(up, "job", "resume", number)
    return ask(up, "job", "wait", number)


def beside_clients(world):
    """What they write while a job runs stays; a key that they write over and over is in each snapshot."""
    up = any_store(world)
    s3 = up.s3()
    equal((s3.make_bucket("bucket").status, s3.make_bucket("other").status), (200, 200), "make bucket")
    names = [f"{number:02}" for number in range(21)]
    fill(up.s3, "bucket", names)
    equal(s3.put("other", "19", b"older").status, 200, "put")
    job = with_a_write_meanwhile(up, lambda: s3.put("other", "20", b"newer"),
                                 "batch", "copy", "--from", "s3://bucket", "--to", "s3://other")
    equal((job["changed"], contents(s3, "other")), (1, dict.fromkeys(names, b"x") | {"20": b"newer"}), "a copy to another bucket")

    enough = threading.Event()

    def write_over(name):
        own = up.s3()
        while not enough.is_set():
            equal(own.put("bucket", name, b"y").status, 200, "put")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        writers = pool.map(write_over, names[-8:])
        try:
            for number in range(3):
                ask(up, "bucket", "snapshot", "bucket", f"snapshot-{number}", "--wait")
        finally:
            enough.set()
        list(writers)
    equal([s3.list_all(f"snapshot-{number}") for number in range(3)], [names] * 3, "keys of the snapshots")
    equal(up.stop(), 0, "end")


def a_pass_that_waits(world):
    """Its delete markers are no older than they are: else the versions below them would go too early."""
    up = any_store(world, *DAY)
    s3 = up.s3()
    versioned(s3, "bucket")
    fill(up.s3, "bucket", [f"{number:02}" for number in range(20)])
    slow = [str(ask(up, "batch", "verify", "--from", "s3://bucket", "--rate", "1")["id"]) for _ in range(2)]
    until("the worker is busy", lambda: all(ask(up, "job", "show", number)["seen"] for number in slow))
    rules_put(s3, "bucket", rule("all", "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>"))
    until("the pass has begun", lambda: len(ask(up, "job", "list")["jobs"]) == 3)
    then = moment()
    ask(up, "job", "cancel", slow[0])
    until("all has expired", lambda: s3.list_all("bucket") == [])
    equal(ask(up, "bucket", "clone", "bucket", "past", f"--at={then}", "--wait")["done"], 20, "objects of before the pass's turn")
    equal(up.stop(), 0, "end")


def ended_jobs_are_forgotten_after_30_days(world):
    dirs, ids = world.dirs(1), []
    for days in (0, 2, 31):
        later = shifted_clock(world.base, days * 86400)
        up = world.up(dirs, env=later)
        if days == 0:
            equal(up.s3().make_bucket("bucket").status, 200, "make bucket")
        if days < 30:
            ids.append(up.ask("batch", "delete", "--from", "s3://bucket/tmp/", "--wait", env=later)["id"])
            up.stop()
    until("the jump of the clock is confirmed", lambda: up.attempt("lifecycle", "confirm-day", env=later).returncode == 0)
    until("only the newer job is left", lambda: [job["id"] for job in up.ask("job", "list", env=later)["jobs"]] == ids[1:])


def refusals(world):
    up = any_store(world)
    s3 = up.s3()
    equal((s3.make_bucket("bucket").status, s3.make_bucket("other").status), (200, 200), "make bucket")
    versioned(s3, "kept")
    for words, message in (
        ("batch shred --from s3://bucket", "unknown command 'shred'"),
        ("batch delete", "usage"),
        ("batch delete --from s3://bucket --from s3://other", "twice"),
        ("batch delete --from s3://nope", "no bucket 'nope'"),
        ("batch delete --from bucket/prefix", "s3://BUCKET/PREFIX"),
        ("batch delete --from s3://bucket --to s3://other", "does not take --to"),
        ("batch delete --from s3://bucket --rate 0", "rate"),
        ("batch delete --from s3://bucket --report s3://nope", "no bucket 'nope'"),
        ("batch delete --from /dev/null", "no keys"),
        ("batch copy --from s3://bucket", "needs --to"),
        ("batch copy --from s3://bucket/a --to s3://bucket/ab", "begin with the other"),
        ("batch rename s3://bucket/a s3://other/b", "within its bucket"),
        ("batch tag --from s3://bucket --tags a", "KEY=VALUE"),
        ("batch change-class --from s3://bucket --class NOPE", "no such class"),
        ("batch undo --since 1s s3://bucket", "versioning"),
        ("batch undo --since yesterday s3://kept", "a time must look like"),
        ("batch undo --since 2999-01-01 s3://kept", "in the future"),
        ("batch undo --since 3d s3://kept", "created after"),
        ("bucket clone bucket other", "that name already exists"),
        ("bucket clone bucket No_Name", "not a valid bucket name"),
        ("bucket clone bucket/a new", "whole bucket"),
        ("job show 7", "no such job"),
        ("job wait 7", "no such job"),
        ("job pause x", "usage"),
    ):
        code, _, err = up.cli(*words.split())
        true(code != 0, f"cairn {words} is fine")
        has(err, message, f"cairn {words}")

    def post(path, **body):
        return S3("127.0.0.1", up.admin_port, up.access, up.secret).request("POST", f"/admin/v1/jobs{path}", body=json.dumps(body).encode())
    for wrong in ({"dry_run": "true"}, {"list": 1}, {"source": {"bucket": "bucket", "Prefix": "a"}},
                  {"source": {"bucket": "bucket", "prefix": 2024}}, {"source": None}, {"kind": "shred"}):
        equal(post("", **{"kind": "delete", "source": {"bucket": "bucket"}} | wrong).status, 400, f"a delete with {wrong}")
    equal(ask(up, "job", "list")["jobs"], [], "jobs")
    number = json.loads(post("", kind="delete", source={"bucket": "kept"}, list=True).body)["id"]
    for entry, status in (({"key": "k", "VersionId": "null"}, 400), ({"key": "k", "version_id": None}, 400), ({"key": "k"}, 200)):
        equal(post("/keys", id=number, before=0, keys=[entry], last=True).status, status, f"a list with {entry}")
    equal(up.stop(), 0, "end")


def killed_in_a_cluster(_world):
    with_cluster(in_cluster, nodes=3, disks=1, gateways=2, voters=3)


def shown_in(cluster, number):
    return json.loads(until("a voter leads", lambda: cluster.try_cli("job", "show", number, "--json")))


def in_cluster(cluster):
    """Both gateways work on one job. Of one with a rate the worker is killed, then the leader: each copy is made exactly once."""
    s3 = cluster.s3()
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    versioned(s3, "copies")
    names = sorted(f"{number % 7}/{number:05}" for number in range(5 * PAGE))
    fill(cluster.s3, "bucket", names)
    job = json.loads(cluster.output("batch", "tag", "--from", "s3://bucket", "--tags", "a=1", "--report", "s3://copies/report", "--wait",
                                 "--json"))
    equal(report_lines(s3, job), [f"bucket,{name},null,done" for name in names], "report of a job in ranges")
    true(len({key.rpartition("/")[2][:2] for key in s3.list_all("copies", job["report"]["prefix"] + "results/")}) > 1, "it had one range")
    before = cluster.ask("bucket", "show", "copies")["objects"]

    number = str(json.loads(cluster.output("batch", "copy", "--from", "s3://bucket", "--to", "s3://copies/c/", "--rate", "500",
                                        "--json"))["id"])
    until("it has begun", lambda: shown_in(cluster, number)["done"] > 0)
    worker = shown_in(cluster, number)["ranges"][0]["worker"]
    cluster.tool("kill", worker)
    until("the other gateway has taken over", lambda: shown_in(cluster, number)["ranges"][0]["worker"] not in (worker, None))
    cluster.tool("start", worker)
    leader = leader_of(cluster)["name"]
    equal(shown_in(cluster, number)["state"], "running", "before the leader is killed")
    cluster.tool("kill", leader)
    job = json.loads(until("it has ended", lambda: cluster.try_cli("job", "wait", number, "--json")))
    cluster.tool("start", leader)
    s3 = cluster.s3()
    equal((counts(job), s3.list_all("copies", "c/")), (("done", len(names), {}), [f"c/{name}" for name in names]), "copies")
    equal(cluster.ask("bucket", "show", "copies")["objects"], before + len(names), "versions")
    equal(cluster.ask("fsck")["clean"], True, "fsck")


if __name__ == "__main__":
    run_cases("jobs", {case.__name__: case for case in (
        delete_and_tag, lists, copy_rename_and_clone, undo_and_the_past, change_class_and_verify, pause_cancel_and_restart,
        beside_clients, a_pass_that_waits, refusals, killed_in_a_cluster, ended_jobs_are_forgotten_after_30_days)})
