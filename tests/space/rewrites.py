#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Jobs that rewrite data never weaken it and leave room for clients, and space that is held without use can be freed.

    tests/space/rewrites.py [CASE...]
"""
import json
import re
import threading
import time
from pathlib import Path

from tests.compression.compressible import log_text
from tests.harness.counter import equal, true
from tests.harness.past_program import program_of
from tests.harness.paths import binary
from tests.harness.waiting import until
from tests.recovery.stores import MIB, TESTS, Cluster, Single, ok, run_cases, says, take_space
from tests.space.space_world import body_of, check_all, extents_of, make_bucket, near, numbered, parts_of, settled_space
from tests.space.tolerance import Tolerance, UnequalMachines, available_shares, check_tolerance, tolerance_of, unequal_server, wipe

UNEQUAL_MEGABYTES = [48, 200, 48, 200, 48, 200]
LAST_RELEASE = "9f40cb2a"
TEXT = (log_text(1, 20000) * 200)[:3 * MIB]
SEALED = {"x-amz-server-side-encryption": "AES256"}


def job_of(store, *words):
    return json.loads(store.run(*words, "--wait", "--json", status=None).stdout)


def put_text(store, bucket, count):
    keys = list(numbered("key", count, 0))
    for key in keys:
        ok(store.s3().put(bucket, key, TEXT))
    return keys


# ---- weakening ----

def fill_by_jobs(store, least):
    """The small disks cannot hold the result of either job."""
    store.run("class", "set", "STANDARD", "4+2")
    ok(store.s3().make_bucket("logs"))
    store.run("bucket", "compression", "logs", "on")
    keys = put_text(store, "logs", 70)
    job = job_of(store, "batch", "expand", "s3://logs")
    true(job["state"] == "failed" and "the last 15%" in job["why"], str(job))
    expanded = [key for key in keys if "compressed_bytes" not in extents_of(store, "logs", key)[0]]
    true(0 < len(expanded) < len(keys), f"{len(expanded)} objects were expanded")
    equal((job["done"], job["bytes"]), (len(expanded), len(expanded) * len(TEXT)), "what the failed job has counted")

    store.run("bucket", "compression", "logs", "off")
    store.run("class", "set", "GLACIER_IR", "3+3")
    job = job_of(store, "batch", "change-class", "s3://logs", "--class", "GLACIER_IR")
    equal((job["state"], list(job["failures"]), job["done"] + job["failed"]), ("done", ["no_room"], len(keys)))
    says(store.run("job", "show", str(job["id"])), "leave the last 15% of each disk to clients")
    check_tolerance(store, "logs", keys, least)
    true(min(available_shares(store)) > 0.11, f"the shares that are left: {available_shares(store)}")
    ok(store.s3().put("logs", "client", bytes(MIB)))
    check_tolerance(store, "logs", ["client"], least)
    return keys


def jobs_stop_before_small_disks_are_full(world):
    server = unequal_server(world, UNEQUAL_MEGABYTES)
    keys = fill_by_jobs(server, Tolerance(2, 0))
    server.kill()
    for disk in server.disks[3::2]:
        wipe(disk)
    server.up()
    for key in keys:
        true(ok(server.s3().get("logs", key)).body == TEXT, f"{key} has other bytes")


def jobs_stop_on_three_machines(world):
    fill_by_jobs(UnequalMachines(world, UNEQUAL_MEGABYTES), Tolerance(2, 1))


def described_job_kinds():
    text = Path(TESTS.parent, "server/admin/openapi/jobs.yaml").read_text()
    return set(re.split(r",\s+", re.search(r"  Job:.*?kind: enum\((.*?)\)", text, re.DOTALL)[1]))


def no_kind_of_job_weakens_data(world):
    """With three of six disks, a client's write would take 2+1. A new kind of job must be entered here."""
    commands = {
        "change-class": ["--class", "WIDE"], "compress": [], "expand": [], "repack": [], "reencrypt": ["--mode", "sse-s3", "--seal"],
        "verify": [], "tag": ["--tags", "a=b"],
    }
    others = {"lifecycle", "upgrade"}
    never_replace_shards = {"delete", "copy", "restore-version", "undo", "clone", "rename", "inventory", "usage", "migrate",
                            "migrate-verify"}
    equal(set(commands) | others | never_replace_shards, described_job_kinds(), "the kinds of job")
    server = unequal_server(world, [100] * 6)
    server.run("class", "set", "WIDE", "3+3")
    ok(server.s3().make_bucket("bucket"))
    ok(server.s3().put("bucket", "key-plain", TEXT))
    copy_range(server, "bucket", "key-plain", "key-range", 0, MIB // 4)
    for key, compression in (("key-compressed", "on"), ("key-plain", "off")):
        server.run("bucket", "compression", "bucket", compression)
        ok(server.s3().put("bucket", key, TEXT))
    keys = ["key-plain", "key-compressed", "key-range"]
    server.run("class", "set", "STANDARD", "2+4")
    upgrade = server.ask("bucket", "upgrade", "bucket")["buckets"][0]["job"]
    server.run("repair", "pause")  # the job marks nothing in its first three seconds
    ballast = [take_space(disk, 4.9) for disk in server.disks[3:]]
    until("a client's write is narrow", lambda: server.s3().put("bucket", "probe", TEXT).status == 200 and
          tolerance_of(server, "bucket", "probe").disks == 1)
    server.run("repair", "resume")
    server.run("lifecycle", "add", "bucket", "--id", "wide", "--prefix", "key", "--transition", "1d", "--storage-class", "WIDE",
               "--endpoint", server.url)
    jobs = {kind: server.ask("batch", kind, "s3://bucket/key", *options)["id"] for kind, options in commands.items()}
    ended = {kind: json.loads(server.run("job", "wait", str(job), "--json", status=None).stdout) for kind, job in jobs.items()}
    for kind in ("change-class", "repack", "reencrypt"):
        true("no_room" in ended[kind]["failures"], str(ended[kind]))
    equal([ended[kind]["state"] for kind in ("compress", "expand")], ["failed", "failed"])
    until("the rule has tried", lambda: server.metric_or('cairn_job_rows_total{kind="lifecycle",result="no_room"}', 0) > 0)
    until("the upgrade says why it waits", lambda: "free space" in server.run("job", "show", str(upgrade)).stdout)
    check_tolerance(server, "bucket", keys, Tolerance(2, 0))
    for path in ballast:
        path.unlink()
    equal(server.ask("job", "wait", str(upgrade))["waiting"], None)


def workers_keep_the_rule_below_its_level(world):
    cluster = Cluster(world, nodes=6, code="4+2", program=program_of(LAST_RELEASE))
    cluster.run("class", "set", "WIDE", "3+3")
    ok(cluster.s3().make_bucket("bucket"))
    ok(cluster.s3().put("bucket", "key", TEXT, {"x-amz-storage-class": "WIDE"}))
    for member in cluster.voters + cluster.gateways:
        member.kill().program = binary()
        member.start().ready()
    cluster.settle()
    cluster.nodes[0].kill()
    until("a client's write is narrow", lambda: cluster.s3().put("bucket", "probe", TEXT).status == 200 and
          extents_of(cluster, "bucket", "probe")[0]["erasure"] == "3+2")
    job = job_of(cluster, "batch", "change-class", "s3://bucket/key", "--class", "STANDARD")
    equal(job["failures"], {"unavailable": 1})
    equal(extents_of(cluster, "bucket", "key")[0]["erasure"], "3+3")
    cluster.nodes[0].program = binary()
    cluster.nodes[0].start().ready()
    cluster.insist("batch", "change-class", "s3://bucket/key", "--class", "STANDARD", "--wait")
    equal(extents_of(cluster, "bucket", "key")[0]["erasure"], "4+2")


def a_class_move_follows_an_upgrade(world):
    server = Single(world, "server", 6).up()
    for name in ("STANDARD", "REDUCED_REDUNDANCY"):
        server.run("class", "set", name, "2+1")
    sizes = numbered("key", 120, MIB // 4)
    make_bucket(server, "bucket", sizes)
    move = server.ask("batch", "change-class", "s3://bucket", "--class", "STANDARD_IA", "--rate", "10")["id"]
    server.run("class", "set", "STANDARD", "4+2")
    server.run("bucket", "upgrade", "--wait")
    equal(server.ask("job", "wait", str(move))["done"], len(sizes))
    equal({extents_of(server, "bucket", key)[0]["erasure"] for key in sizes}, {"4+2"})


def an_upgrade_leaves_room_for_clients(world):
    server = unequal_server(world, [96] * 6)
    server.run("class", "set", "STANDARD", "2+1")
    sizes = numbered("key", 230, MIB)
    make_bucket(server, "bucket", sizes)
    server.run("class", "set", "STANDARD", "4+2")
    statuses, ended = set(), threading.Event()

    def write():
        while not ended.wait(0.5):
            statuses.add(server.s3().put("bucket", "client", bytes(MIB)).status)
    client = threading.Thread(target=write)
    client.start()
    try:
        server.run("bucket", "upgrade", "--wait")
    finally:
        ended.set()
        client.join()
    equal(statuses, {200}, "the answers to a client")
    true("state=full" not in server.log(), "a disk was full")
    check_tolerance(server, "bucket", list(sizes)[::10], Tolerance(2, 0))
    check_all(server, "bucket", sizes)


def a_canceled_job_counts_its_last_page(world):
    server = unequal_server(world, UNEQUAL_MEGABYTES)
    ok(server.s3().make_bucket("logs"))
    server.run("bucket", "compression", "logs", "on")
    keys = put_text(server, "logs", 70)
    job = str(server.ask("batch", "expand", "s3://logs")["id"])
    until("the job says why it waits", lambda: "free space" in (server.ask("job", "show", job)["waiting"] or ""))
    server.run("job", "pause", job)
    until("the range is given back", lambda: server.ask("job", "show", job)["done"] > 0)
    server.run("job", "cancel", job)
    ended = json.loads(server.run("job", "wait", job, "--json", status=1).stdout)
    equal(ended["done"], sum("compressed_bytes" not in extents_of(server, "logs", key)[0] for key in keys))


# ---- partly used extents ----

def copy_range(store, bucket, source, key, first, length, headers=None):
    s3, path = store.s3(), f"/{bucket}/{key}"
    query = "uploadId=" + ok(s3.request("POST", path, "uploads", headers=headers)).value("UploadId")
    copied = ok(s3.request("PUT", path, f"partNumber=1&{query}", headers={
        "x-amz-copy-source": f"/{bucket}/{source}", "x-amz-copy-source-range": f"bytes={first}-{first + length - 1}"}))
    part = f"<Part><PartNumber>1</PartNumber><ETag>{copied.value('ETag')}</ETag></Part>"
    ok(s3.request("POST", path, query, f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode()))


def a_small_range_is_copied_not_shared(world):
    server = Single(world, "server", 3).up()
    make_bucket(server, "bucket", {"large": 16 * MIB})
    source = extents_of(server, "bucket", "large")[0]["id"]
    for length, is_shared in ((1, False), (MIB - 1, False), (MIB, True)):
        copy_range(server, "bucket", "large", "range", 7, length)
        equal(extents_of(server, "bucket", "range")[0]["id"] == source, is_shared, f"whether {length} bytes are shared")
        true(ok(server.s3().get("bucket", "range")).body == body_of("large", 16 * MIB)[7:7 + length], "the bytes of the copy")


def keep_ranges(store, bucket, ranges, headers=None):
    """Leaves only ranges of an object of 16 MiB. Returns their bytes."""
    ok(store.s3().put(bucket, "large", body := TEXT * 5 + TEXT[:MIB], headers))
    for key, (first, length) in ranges.items():
        copy_range(store, bucket, "large", key, first, length, headers)
    ok(store.s3().delete(bucket, "large"))
    return {key: body[first:first + length] for key, (first, length) in ranges.items()}


def check_bodies(store, bucket, bodies):
    for key, body in bodies.items():
        true(ok(store.s3().get(bucket, key)).body == body, f"{bucket}/{key} has other bytes")


def ranges_of_the_last_release_are_shown_and_repacked(world):
    server = Single(world, "server", 3)
    world.mount(world.folder / "disks", 1000)
    server.disks = [world.folder / "disks" / disk.name for disk in server.disks]
    server.program = program_of(LAST_RELEASE)
    server.up()
    for bucket in ("tiny", "sealed", "compressed"):
        ok(server.s3().make_bucket(bucket))
    server.run("bucket", "compression", "compressed", "on")
    bodies = {"tiny": keep_ranges(server, "tiny", {"one": (5, 1)}) | keep_ranges(server, "tiny", {"a": (0, 1), "b": (9, 2 * MIB)}),
              "sealed": keep_ranges(server, "sealed", {"one": (70_000, 70_000)}, SEALED),
              "compressed": keep_ranges(server, "compressed", {"one": (MIB, 2 * MIB)})}
    make_bucket(server, "whole", {"key": 4 * MIB})
    server.run("bucket", "clone", "whole", "clone", "--wait")
    server.program = binary()
    server.up()
    report = until("the store has its new level", lambda: (found := settled_space(server))["partly_used"] and found)
    equal([row["bucket"] for row in report["partly_used"]], ["tiny", "sealed", "compressed"])
    near(report["partly_used"][0]["bytes"], 1.5 * 30 * MIB, MIB, "the unused bytes")
    equal(parts_of(report)["partly_used"], sum(row["bytes"] for row in report["partly_used"]))
    says(server.run("space"), "in the bucket tiny")
    true("'cairn batch repack'" in report["advice"][0]["text"], str(report["advice"]))
    equal(job_of(server, "batch", "repack", "s3://tiny", "--dry-run")["done"], 3)
    equal([job_of(server, "batch", "repack", f"s3://{bucket}")["done"] for bucket in (*bodies, "whole", *bodies)], [3, 1, 1, 0, 0, 0, 0])
    parts = parts_of(settled_space(server))
    true(parts["partly_used"] == 0 and parts["current"] < 8 * MIB, str(parts))
    true("compressed_bytes" in extents_of(server, "compressed", "one")[0], "the range is still compressed")
    for bucket, kept in bodies.items():
        check_bodies(server, bucket, kept)
    server.insist("fsck")


def repack_when_short(store, is_restored=False):
    store.run("class", "set", "STANDARD", "4+2")
    ok(store.s3().make_bucket("bucket"))
    bodies = {}
    for number in range(8):
        bodies |= keep_ranges(store, "bucket", {f"range{number}": (number, MIB)})
    time.sleep(3)  # the planner has several rounds
    near(parts_of(settled_space(store))["partly_used"], 8 * 15 * MIB * 1.5, MIB, "what is held while there is room")
    if is_restored:
        store.await_backup()
        store.lose_voters()
        store.restore_from_disks()
        store.finish()
    for disk in store.disks:
        take_space(disk, 13)
    if is_restored:
        until("space is short", lambda: max(available_shares(store)) < 0.2)
        time.sleep(8)  # the map learns of it, and the planner has several rounds
        equal([job for job in store.ask("job", "list")["jobs"] if job["kind"] == "repack"], [], "repacks before the discard")
        store.finish("--discard")
    until("the space has come back", lambda: min(available_shares(store)) > 0.25 and not store.ask("space")["partly_used"], pause_seconds=1)
    check_bodies(store, "bucket", bodies)


def a_server_repacks_when_space_is_short(world):
    repack_when_short(unequal_server(world, [150] * 6))


def three_machines_repack_when_space_is_short(world):
    repack_when_short(UnequalMachines(world, [150] * 6))


def no_repack_begins_until_a_restore_is_discarded(world):
    repack_when_short(UnequalMachines(world, [150] * 6), is_restored=True)


def the_speed_test_counts_dead_bytes_as_free(world):
    server = Single(world, "server", 1)
    world.mount(server.disks[0], 700)
    server.up()
    sizes = numbered("key", 1500, 200_000)
    make_bucket(server, "bucket", sizes)
    server.s3().delete_all("bucket", [key for number, key in enumerate(sizes) if number % 5 < 2])
    until("the deleted data is dead", lambda: server.ask("disk", "list")["disks"][0]["dead_bytes"] > 70 * MIB)
    take_space(server.disks[0], 9)
    disk = server.ask("speedtest", "disks", "--duration", "1s")["disks"][0]
    true(disk.get("write_bytes_per_second", 0) > 0, str(disk))


if __name__ == "__main__":
    run_cases("rewrites", [
        jobs_stop_before_small_disks_are_full, jobs_stop_on_three_machines, no_kind_of_job_weakens_data,
        workers_keep_the_rule_below_its_level, a_class_move_follows_an_upgrade, an_upgrade_leaves_room_for_clients,
        a_canceled_job_counts_its_last_page, a_small_range_is_copied_not_shared, ranges_of_the_last_release_are_shown_and_repacked,
        a_server_repacks_when_space_is_short, three_machines_repack_when_space_is_short, the_speed_test_counts_dead_bytes_as_free,
        no_repack_begins_until_a_restore_is_discarded,
    ])
