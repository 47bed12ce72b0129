#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Inventories: what their files say, when they come, where they may go, and kill -9 of who writes one; and as the list of a batch.

    tests/jobs/inventory.py [CASE...]

Real readers of both formats: tests/clients/client_duckdb.py. CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import datetime
import gzip
import hashlib
import json
import os
import random
import re
import signal
import time

from tests.cluster.cluster_world import await_checks, await_idle_job_worker, with_cluster
from tests.harness.any_store import any_store
from tests.harness.form import Form
from tests.harness.inventories import (FIELDS, ODD_KEYS, configuration, configure, csv_rows, delivered, document_put, every_kind,
                                       rows_wanted, same_rows)
from tests.harness.past_program import program_of
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.jobs.jobs import ask, batch, counts, fill
from tests.jobs.lifecycle import FIRST_RELEASE, program, versioned, versions

MANY = 10000
UUID = "[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}"


def started(world, *options, buckets=("bucket", "reports")):
    up = any_store(world, *options)
    for bucket in buckets:
        equal(up.s3().make_bucket(bucket).status, 200, "make bucket")
    return up, up.s3()


def listed(up):
    return {row["id"]: row for row in ask(up, "inventory", "list")["inventories"]}


def ended(up, name):
    """The newest job of a configuration that was just put. The planner looks at once when the day is confirmed."""
    ask(up, "lifecycle", "confirm-day")
    row = until(f"{name} has ended", lambda: (row := listed(up)[name])["state"] not in ("new", "running") and row)
    return ask(up, "job", "show", str(row["job"]))


def files_and_fields(world):
    up, s3 = started(world, buckets=("reports", "empty"))
    every_kind(s3, "bucket")
    configured = time.time()
    configure(s3, "bucket", "all", versions="All", fields=reversed(FIELDS), prefix='in "quotes"')
    configure(s3, "bucket", "some", only="a", prefix="slash/", often="Weekly")
    configure(s3, "bucket", "now", fields=["Size", "LifecycleExpirationDate"])
    configure(s3, "bucket", "off", target="nowhere", enabled=False)
    configure(s3, "empty", "none")
    wanted, job, folder = rows_wanted(s3, "bucket"), ended(up, "all"), 'in "quotes"/bucket/all/'
    key, manifest, files = delivered(s3, folder)
    same_rows(csv_rows(manifest, files), wanted)
    began = datetime.datetime.fromtimestamp(int(manifest["creationTimestamp"]) / 1000, datetime.timezone.utc)
    true(configured - 1 <= began.timestamp() <= time.time(), f"it began at {began}")
    equal({name: value for name, value in manifest.items() if name not in ("files", "creationTimestamp")},
          {"sourceBucket": "bucket", "destinationBucket": "arn:aws:s3:::reports", "version": "2016-11-30", "fileFormat": "CSV",
           "fileSchema": ", ".join(["Bucket", "Key", "VersionId", "IsLatest", "IsDeleteMarker", *FIELDS])}, "manifest")
    data, link = next(iter(files)), f"{folder}hive/dt={began:%Y-%m-%d-%H-%M}/symlink.txt"
    true(re.fullmatch(f"{folder}data/{UUID}.csv.gz", data), f"a data file is called {data}")
    equal(s3.list_all("reports", folder), [f"{folder}{began:%Y-%m-%dT%H-%MZ}/manifest.checksum", key, data, link], "keys")
    equal((s3.get("reports", link).body.decode(), counts(job)), (f"s3://reports/{data}\n", ("done", len(wanted), {})), "symlink.txt, job")

    lines = gzip.decompress(b"".join(delivered(s3, "slash/bucket/some/")[2].values())).decode()
    equal(lines, "".join(f'"bucket","{key}"\n' for key in ("a%20b", "a%22b", "a%252Fb", "a%2Bb", "a%2Cb")), "lines of a prefix")
    current = [row for row in wanted if (row["IsLatest"], row["IsDeleteMarker"]) == ("true", "false")]
    equal(csv_rows(*delivered(s3, "bucket/now/")[1:]),
          [{name: row[name] for name in ("Bucket", "Key", "Size", "LifecycleExpirationDate")} for row in current], "current versions")
    equal((delivered(s3, "empty/none/")[2], listed(up)["off"]["state"]), ({}, "disabled"), "an empty bucket; one that is not enabled")
    daily, weekly = (datetime.datetime.fromisoformat(listed(up)[name]["due"]) for name in ("all", "some"))
    equal((daily.date(), weekly.strftime("%a %T"), (weekly - began).days < 7),
          (began.date() + datetime.timedelta(1), "Sun 00:00:00", True), "next")
    has(up.cli("inventory", "list", json_wanted=False)[1], ["weekly", "s3://reports/slash/bucket/some/"], "inventory list")
    equal((ask(up, "fsck")["clean"], up.stop()), (True, 0), "end")


def again_and_again(world):
    """Each day, each Sunday, and no more once it is deleted."""
    up, s3 = started(world, "--lifecycle-day", "1s")
    equal(s3.put("bucket", "k", b"x").status, 200, "put")
    configure(s3, "bucket", "daily")
    configure(s3, "bucket", "weekly", often="Weekly")

    def made(name):
        return len(s3.list_all("reports", f"bucket/{name}/data/"))
    until("four days have had one", lambda: made("daily") >= 4 and made("weekly"))
    true(1 <= made("weekly") < made("daily"), f"{made('weekly')} weekly ones")
    jobs = [job["id"] for job in ask(up, "job", "list")["jobs"] if job["target"]["prefix"] == "bucket/daily/"]
    true(len(jobs) <= 2, f"jobs {jobs} have not taken each other's place")  # one may end while the list is read
    equal(s3.request("DELETE", "/bucket", "id=daily&inventory=").status, 204, "delete")
    before = made("daily")
    time.sleep(1)  # the next day begins
    await_checks(f"127.0.0.1:{up.admin_port}", "cairn_job_planner_rounds_total")
    await_idle_job_worker(f"127.0.0.1:{up.admin_port}")
    equal((made("daily"), list(listed(up))), (before, ["weekly"]), "after the delete")
    equal(up.stop(), 0, "end")


def policy(effect, principal, bucket, **condition):
    statement = {"Effect": effect, "Principal": principal, "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement | ({"Condition": condition} if condition else {})]})


def removed(s3, bucket):
    for key in s3.list_all(bucket):
        s3.delete(bucket, key)
    return s3.request("DELETE", f"/{bucket}").status == 204


def rights_are_asked_at_each_run(world):
    """What was allowed when it was put may not be any more; each failure says why. Refusals of the PUT: tests/s3/s3_inventory.py."""
    up, s3 = started(world, "--lifecycle-day", "1s", buckets=("reports",))
    user = ask(up, "user", "create", "ann", "--policy", "readwrite")
    ann = up.s3(user["access_key"], user["secret_key"])
    equal([ann.make_bucket(name).status for name in ("anns", "gone", "taken", "shut", "full")], [200] * 5, "make bucket")
    equal(ann.put("anns", "k", b"x").status, 200, "put")
    document_put(s3, "/reports", "policy=", policy("Allow", {"Service": "s3.amazonaws.com"}, "reports"))
    configure(ann, "anns", "reports")
    until("it is in another account's bucket", lambda: listed(up)["reports"]["state"] == "done")
    equal(s3.request("DELETE", "/reports", "policy=").status, 204, "delete the policy")
    for name in ("gone", "taken", "shut", "full"):
        configure(ann, "anns", name, target=name)
    for name in ("gone", "taken"):
        until("the bucket is gone", lambda name=name: removed(ann, name))
    equal(s3.make_bucket("taken").status, 200, "another's bucket of that name")
    document_put(ann, "/shut", "policy=", policy("Deny", "*", "shut"))
    ask(up, "quota", "set", "bucket", "full", "--size", "1")
    reasons = {"reports": "another account", "gone": "does not exist", "taken": "another account", "shut": "denies", "full": "quota"}
    for name, words in reasons.items():
        until(f"the job for {name} has failed with {words!r}", lambda name=name, words=words: any(
            job["state"] == "failed" and job["target"]["bucket"] == name and words in job["why"] for job in ask(up, "job", "list")["jobs"]))
    equal(s3.list_all("taken"), [], "the bucket that somebody else has made")
    equal(ann.make_bucket("gone").status, 200, "make bucket")
    until("it comes again", lambda: any(key.endswith(".checksum") for key in ann.list_all("gone")))
    equal(up.stop(), 0, "end")


def asleep_after_an_upgrade(world):
    """Nobody has asked where those may write that an earlier release stored: each one sleeps until it is put again."""
    world.form = Form.SERVER
    dirs = world.dirs(1)
    analytics = b"<AnalyticsConfiguration><Id>a</Id><StorageClassAnalysis/></AnalyticsConfiguration>"
    with program(program_of(FIRST_RELEASE)):
        up, s3 = started(world)
        for name, form in (("forgotten", "CSV"), ("again", "CSV"), ("orc", "ORC")):
            equal(s3.request("PUT", "/bucket", f"id={name}&inventory=", configuration(name, form=form)).status // 100, 2, "put")
        equal((s3.request("PUT", "/bucket", "analytics=&id=a", analytics).status // 100, up.stop()), (2, 0), "put, end")
    up = world.up(dirs)
    s3 = up.s3()
    until("the level has risen", lambda: up.cli("usage")[0] == 0)
    configure(s3, "bucket", "again")
    equal(ended(up, "again")["state"], "done", "the one that was put again")
    equal({name: row["state"] for name, row in listed(up).items()}, {"forgotten": "asleep", "again": "done", "orc": "asleep"}, "states")
    equal({key.split("/")[1] for key in s3.list_all("reports")}, {"again"}, "what was written")
    equal((s3.request("GET", "/bucket", "id=orc&inventory=").value("Format"), s3.request("GET", "/bucket", "analytics=&id=a").value("Id"),
           s3.request("GET", "/bucket", "analytics=").values("Id"), s3.request("DELETE", "/bucket", "analytics=&id=a").status),
          ("ORC", "a", ["a"], 204), "what would be refused today")
    equal(up.stop(), 0, "end")


def as_the_list_of_a_batch(world):
    up, s3 = started(world)
    equal(s3.put("bucket", "null", b"null").status, 200, "put")
    versioned(s3, "bucket")
    for key in [*ODD_KEYS, "twice", "twice", "hidden"]:
        equal(s3.put("bucket", key, b"then").status, 200, "put")
    equal(s3.delete("bucket", "hidden").status, 204, "delete")
    then = versions(s3, "bucket")
    for name, options in (("now", {"fields": ["Size"]}), ("parquet", {"form": "Parquet"}), ("all", {"versions": "All"})):
        configure(s3, "bucket", name, **options)
    ended(up, "all")
    now, parquet, every = (f"s3://reports/{delivered(s3, f'bucket/{name}/')[0]}" for name in ("now", "parquet", "all"))
    later = [s3.put("bucket", key, b"later").headers["x-amz-version-id"] for key in ("later", "twice")]
    current = len(ODD_KEYS) + 2
    for source in (now, every):
        equal(counts(batch(up, "verify", "--from", source)), ("done", current, {}), f"verify of {source}")
    equal(counts(ask(up, "batch", "delete", "--from", now, "--dry-run")), ("done", current, {}), "a dry run")

    def forged(name, change=lambda manifest: manifest, lines=b'"bucket","later"\n', checksum=True, spoil=b""):
        packed, place = gzip.compress(lines), f"bucket/{name}/2026-01-01T00-00Z/manifest"
        text = json.dumps(change({"sourceBucket": "bucket", "fileFormat": "CSV", "fileSchema": "Bucket, Key", "files": [
            {"key": f"{name}.csv.gz", "size": len(packed), "MD5checksum": hashlib.md5(packed).hexdigest()}]})).encode()
        files = {f"{name}.csv.gz": packed + spoil, f"{place}.json": text}
        for key, body in (files | ({f"{place}.checksum": hashlib.md5(text).hexdigest().encode()} if checksum else {})).items():
            equal(s3.put("reports", key, body).status, 200, "put")
        return f"s3://reports/{place}.json"
    stale = forged("stale")
    equal(s3.put("reports", stale.removeprefix("s3://reports/"), b"{}").status, 200, "put")
    equal(s3.put("bucket", "site/manifest.json", b"{}").status, 200, "put")
    before = versions(s3, "bucket")
    for source, more, words in (
        (now, [], "--bucket"), (now, ["--bucket", "reports"], "another bucket"), (parquet, ["--bucket", "bucket"], "CSV only"),
        (now, ["--bucket", "bucket", "--all-versions"], "IncludedObjectVersions"), ("s3://bucket/site/manifest.json", [], "--prefix"),
        ("s3://reports/bucket/no/time/manifest.json", ["--bucket", "bucket"], "no such object"), (stale, ["--bucket", "bucket"], "MD5"),
        (forged("open", checksum=False), ["--bucket", "bucket"], "manifest.checksum"),
        (forged("bad", spoil=b"x"), ["--bucket", "bucket"], "MD5"),
        (forged("source", lambda manifest: manifest | {"sourceBucket": "reports"}), ["--bucket", "bucket"], "bucket in its path"),
        (forged("line", lines=b'"reports","k"\n'), ["--bucket", "bucket"], "bucket differs"),
        (forged("late", lines=b'"bucket","later"\n"bucket"'), ["--bucket", "bucket"], "invalid line"),
    ):
        code, _, err = up.cli("batch", "delete", "--from", source, *more, "--wait")
        true(code != 0, f"delete from {source} {more} is fine")
        has(err, words, f"delete from {source} {more}")
    equal(versions(s3, "bucket"), before, "versions after all that was refused")
    noise = random.Random(1).randbytes(3 << 19).hex().encode()  # the file is fetched in pieces
    large = forged("large", lines=b"".join(b'"bucket","later","%s"\n' % noise[at:at + 100000] for at in range(0, len(noise), 100000)))
    equal(counts(batch(up, "verify", "--from", large)), ("done", 32, {}), "a file of more than a MiB")
    equal(counts(batch(up, "delete", "--from", "s3://bucket/site/manifest.json", "--prefix", "--all-versions")),
          ("done", 1, {}), "--prefix")

    equal(counts(batch(up, "delete", "--from", every, "--bucket", "bucket", "--all-versions")), ("done", len(then), {}), "all versions")
    equal(versions(s3, "bucket"), later, "what the inventory does not have")
    equal(up.stop(), 0, "end")


def killed_in_a_cluster(_world):
    with_cluster(in_cluster, nodes=3, disks=1, gateways=2, lifecycle_day="10s")


def begun(s3, name):
    """A new inventory, as soon as its first range has saved its first file; gives the files so far."""
    configure(s3, "bucket", name, fields=["Size"], often="Weekly")

    def files_with_the_first():
        keys = s3.list_all("reports", f"bucket/{name}/data/")
        return any(key.endswith("010000000001.csv.gz") for key in keys) and keys
    return until("the first data file is there", files_with_the_first, pause_seconds=0)


def job_of(cluster, name):
    jobs = cluster.ask("job", "list")["jobs"]
    return next((job for job in jobs if job["kind"] == "inventory" and job["target"]["prefix"] == f"bucket/{name}/"), {})


def robbed(cluster, name):
    """False: its manifest was written before the file was deleted."""
    s3 = cluster.s3()
    equal(s3.delete("reports", begun(s3, name)[0]).status, 204, "delete")
    job = until("it has ended", lambda: (job := job_of(cluster, name)).get("ended") and job)
    equal(s3.request("DELETE", "/bucket", f"id={name}&inventory=").status, 204, "delete")
    return job["state"] == "failed" and "was deleted" in job["why"]


def killed(cluster, name):
    """The files that it had when all gateways were killed; None: it had ended by then."""
    gateways = [process for process in cluster.state()["processes"] if process["role"] == "gateway"]
    first = begun(cluster.s3(), name)
    for process in gateways:
        os.kill(process["pid"], signal.SIGKILL)
    job = job_of(cluster, name)
    for process in gateways:
        cluster.tool("start", process["name"])
    return first if job["state"] == "running" and job["done"] < MANY else None


def in_cluster(cluster):
    """With so short a day each page is a file. No manifest names less than all; after kill -9 each key is listed once."""
    s3 = cluster.s3()
    equal((s3.make_bucket("bucket").status, s3.make_bucket("reports").status), (200, 200), "make bucket")
    # A file ends after 7 ms here. A fast machine lists all short keys in that time, but cannot compress a page of these.
    noise = random.Random(1)
    names = sorted(f"{number % 3}/{number:05}/{noise.randbytes(400).hex()}" for number in range(MANY))
    fill(cluster.s3, "bucket", names)
    true(any(robbed(cluster, f"robbed{attempt}") for attempt in range(5)), "nobody misses a file")
    for name in "abcde":
        if first := killed(cluster, name):
            break
    true(first, "each kill came too late")
    s3 = cluster.s3()
    key, manifest, files = delivered(s3, f"bucket/{name}/")
    equal(sorted(row["Key"] for row in csv_rows(manifest, files)), names, "keys")
    true(set(first) < set(files), f"{first} are not among {list(files)}")
    job = cluster.ask("batch", "delete", "--from", f"s3://reports/{key}", "--dry-run")
    equal(counts(job), ("done", len(names), {}), "as the list of a batch")


if __name__ == "__main__":
    run_cases("inventory", {case.__name__: case for case in (
        files_and_fields, again_and_again, rights_are_asked_at_each_run, asleep_after_an_upgrade, as_the_list_of_a_batch,
        killed_in_a_cluster)})
