#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The jobs that compress and expand, the reports of the saving, and compressed data through repair, moves and recovery.

    tests/compression/compressed_data.py [CASE...]
"""
import json
import shutil
import signal
import time
from collections import Counter

from tests.compression.compressible import SMALL_BYTES_MAX, check_compressed, log_text
from tests.harness.counter import equal, true
from tests.harness.past_program import program_of
from tests.harness.paths import binary
from tests.harness.s3http import md5_base64
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.recovery.model import RETAIN_UNTIL, SSE, configure
from tests.recovery.stores import MIB, Cluster, Single, ok, run_cases, take_space
from tests.space.space_world import VERSIONED, body_of, define_tier, extents_of, near, numbered, parts_of, settled_space

SIZES = {"least": SMALL_BYTES_MAX + 1, "medium": 300_000, "large": 3 * MIB + 1}
LONG_BYTES = 70 * MIB  # several extents, whether it is compressed or not


def put_text(store, bucket, sizes, headers=None):
    s3, bodies = store.s3(), {key: log_text(key, size) for key, size in sizes.items()}
    for key, body in bodies.items():
        ok(s3.put(bucket, key, body, headers))
    return bodies


def put_parts(store, bucket, key, parts):
    s3, path = store.s3(), f"/{bucket}/{key}"
    query = "uploadId=" + ok(s3.request("POST", path, "uploads")).value("UploadId")
    listed = ""
    for number, part in enumerate(parts, 1):
        etag = ok(s3.request("PUT", path, f"partNumber={number}&{query}", part)).headers["etag"]
        listed += f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"
    ok(s3.request("POST", path, query, f"<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>".encode()))
    return {key: b"".join(parts)}


def new_bucket(store, bucket, compression="off"):
    ok(store.s3().make_bucket(bucket))
    store.run("bucket", "compression", bucket, compression)


def fill(store, bucket, compression):
    new_bucket(store, bucket, compression)
    return put_text(store, bucket, SIZES) | put_parts(store, bucket, "parts", [log_text(1, 5 * MIB), log_text(2, MIB)])


def check_bytes(store, bucket, bodies):
    s3 = store.s3()
    for key, body in bodies.items():
        true(ok(s3.get(bucket, key)).body == body, f"{bucket}/{key} has other bytes")
        if first := len(body) // 3:
            ranged = ok(s3.request("GET", f"/{bucket}/{key}", headers={"range": f"bytes={first}-{2 * first}"}))
            true(ranged.body == body[first:2 * first + 1], f"a range of {bucket}/{key} has other bytes")


def check_all_compressed(store, bucket, bodies):
    check_bytes(store, bucket, bodies)
    for key in bodies:
        check_compressed(store.ask("explain", bucket, key))


def check_all_plain(store, bucket, bodies):
    check_bytes(store, bucket, bodies)
    equal({key: store.ask("explain", bucket, key)["saved_bytes"] for key in bodies}, dict.fromkeys(bodies, 0), "the savings")


def counts_of(job):
    equal((job["state"], job["failures"]), ("done", {}), "how the job ended")
    return {name: count for name, count in ({"done": job["done"], "as_is": job["as_is"]} | job["skipped"]).items() if count > 0}


def batch(store, kind, source, *options):
    return counts_of(store.ask("batch", kind, f"s3://{source}", "--wait", *options))


def await_frees(store):
    until("the old shards are freed", lambda: store.ask("status")["gc_items"] == 0)


def places_of(store, bucket, keys):
    return {key: [(extent["erasure"], extent["medium"]) for extent in extents_of(store, bucket, key)] for key in keys}


# ---- the jobs ----

def what_clients_see(store, bucket):
    s3 = store.s3()
    listing = ok(s3.request("GET", f"/{bucket}", "versions"))
    seen = [listing.body]
    for line in listing.body.decode().split("<Version>")[1:]:
        key, version = (line.split(f"<{name}>")[1].split("<")[0] for name in ("Key", "VersionId"))
        answer = ok(s3.request("GET", f"/{bucket}/{key}", f"versionId={version}", headers={"x-amz-checksum-mode": "ENABLED"}))
        headers = {name: value for name, value in answer.headers.items() if name not in ("date", "x-amz-request-id", "x-amz-id-2")}
        seen.append((headers, md5_base64(answer.body)))
    return seen


def the_jobs_change_nothing_that_clients_see(world):
    server = Single(world, "server", 3).up()
    s3, old_body = server.s3(), log_text("old", MIB)
    ok(s3.request("PUT", "/bucket", headers={"x-amz-bucket-object-lock-enabled": "true"}))
    lock = {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": RETAIN_UNTIL, "x-amz-tagging": "a=b"}
    old_id = ok(s3.put("bucket", "large", old_body, {**lock, "content-md5": md5_base64(old_body)})).headers["x-amz-version-id"]
    bodies = put_text(server, "bucket", SIZES | {"long": LONG_BYTES})
    bodies |= put_parts(server, "bucket", "parts", [log_text(1, 5 * MIB), log_text(2, 5 * MIB), b"the end"])
    put_text(server, "bucket", {"deleted": MIB})
    ok(s3.delete("bucket", "deleted"))
    server.run("changes", "bucket", "--reader", "test")
    before = what_clients_see(server, "bucket")
    equal(len(before), 8, "the listing and the versions")

    equal(batch(server, "compress", "bucket", "--dry-run"), {"done": 5})
    check_all_plain(server, "bucket", bodies)
    equal(batch(server, "compress", "bucket/l"), {"done": 3})
    equal(batch(server, "compress", "bucket"), {"done": 5, "as_is": 3})
    equal(server.ask("explain", "bucket", "large", "--version-id", old_id)["saved_bytes"], 0, "the saving of the old version")
    equal(batch(server, "compress", "bucket", "--all-versions"), {"done": 7, "as_is": 5})
    check_compressed(server.ask("explain", "bucket", "large", "--version-id", old_id))
    check_all_compressed(server, "bucket", bodies)
    equal(what_clients_see(server, "bucket"), before, "after compressing")
    verified = server.ask("batch", "verify", "s3://bucket", "--all-versions", "--wait")
    equal((verified["done"], verified["failed"]), (7, 0), "what a verify job finds")

    server.run("bucket", "compression", "bucket", "on")
    equal(batch(server, "expand", "bucket", "--all-versions"), {"done": 7})
    equal(batch(server, "expand", "bucket", "--all-versions"), {"done": 7, "as_is": 7})
    check_all_plain(server, "bucket", bodies)
    equal(what_clients_see(server, "bucket"), before, "after expanding")
    ok(s3.put("bucket", "new", b"x"))
    changes = [json.loads(line) for line in server.run("changes", "bucket", "--reader", "test", "--json").stdout.splitlines()]
    equal([change["key"] for change in changes if change.get("key")], ["new"], "what events and replication are told")
    server.insist("fsck")


def the_jobs_skip_and_count(world):
    server = Single(world, "server", 3).up()
    s3 = server.s3()
    for bucket in ("bucket", "reports"):
        new_bucket(server, bucket)
    bodies = put_text(server, "bucket", {"empty": 0, "inline": 500, "copies": SMALL_BYTES_MAX, "tiered": MIB, "shared": MIB, "text": MIB})
    bodies |= put_text(server, "bucket", {"encrypted": MIB}, {SSE: "AES256"})
    noise = {"noise": body_of("noise", 9 * MIB), "brief-noise": body_of("noise", SMALL_BYTES_MAX + 1)}
    for key, body in noise.items():
        ok(s3.put("bucket", key, body))
    bodies |= noise | put_parts(server, "bucket", "mixed", [body_of("part", 5 * MIB), log_text("part", 6 * MIB)])
    ok(s3.request("PUT", "/reports/copy", headers={"x-amz-copy-source": "/bucket/shared"}))
    define_tier(server, "COLD")
    server.change_class("bucket/tiered", "COLD")
    untouched = {key: extents_of(server, "bucket", key) for key in bodies if key not in ("text", "mixed", "empty", "inline")}

    skipped = {"small": 3, "encrypted": 1, "tiered": 1, "shared": 1}
    equal(batch(server, "compress", "bucket", "--dry-run"), {"done": 4, **skipped})
    told = server.run("batch", "compress", "s3://bucket", "--wait", "--report", "s3://reports/job").stdout
    print(told)
    true("2 with data that does not shrink" in told and "1 with data that copies, clones or snapshots share" in told, told)
    lines = [line for key in s3.list_all("reports", "job/") if key.endswith(".csv") for line in s3.get("reports", key).body.splitlines()]
    equal(Counter(line.decode().rpartition(",")[2] for line in lines), {"done": 2, "incompressible": 2, **skipped}, "the report")
    equal({key: extents_of(server, "bucket", key) for key in untouched}, untouched, "what was skipped")
    equal(["compressed_bytes" in extent for extent in extents_of(server, "bucket", "mixed")], [False, True], "the parts")
    check_bytes(server, "bucket", bodies)

    server.run("bucket", "snapshot", "bucket", "snapshot", "--wait")
    equal(batch(server, "expand", "bucket/text"), {"shared": 1})
    ok(s3.delete("bucket", "text"))
    ok(s3.delete("bucket", "shared"))
    ok(s3.delete("reports", "copy"))
    await_frees(server)
    equal(batch(server, "expand", "snapshot/text"), {"done": 1})
    (world.folder / "keys").write_text("snapshot,shared\n")
    equal(counts_of(server.ask("batch", "compress", "--from", "keys", "--wait")), {"done": 1})
    check_all_compressed(server, "snapshot", {"shared": bodies["shared"]})
    check_bytes(server, "snapshot", bodies)
    server.insist("fsck")


def the_jobs_keep_classes_and_media(world):
    server = Single(world, "server", 6, "--erasure", "2+1", "--medium", "hdd", "--medium", "nvme:*/d[123]").up()
    server.run("class", "set", "STANDARD", "--medium", "hdd")
    server.run("class", "set", "FAST", "1+2", "--medium", "nvme")
    bodies = fill(server, "bucket", "off") | put_text(server, "bucket", {"fast": MIB}, {"x-amz-storage-class": "FAST"})
    places = places_of(server, "bucket", bodies)
    equal((places["fast"], places["large"]), ([("1+2", "nvme")], [("2+1", "hdd")]))
    server.run("bucket", "class", "bucket", "FAST")  # it applies only to new data
    for kind, check in (("compress", check_all_compressed), ("expand", check_all_plain)):
        equal(batch(server, kind, "bucket"), {"done": len(bodies)})
        check(server, "bucket", bodies)
        equal(places_of(server, "bucket", bodies), places, f"the places after {kind}")


def weak_cluster(world):
    """Has one object without parity, and the default scheme 2+1."""
    cluster = Cluster(world, code="1+0")
    new_bucket(cluster, "bucket")
    bodies = put_text(cluster, "bucket", {"key": 3 * MIB})
    cluster.run("class", "set", "STANDARD", "2+1")
    cluster.settle()
    return cluster, bodies


def await_mark(cluster):
    """No report shows the mark, but it is the job's first command for a version. If it is late, a case passes without the race."""
    def has_seen_version(process):
        try:
            return read_metric(process.admin, 'cairn_job_rows_seen_total{kind="upgrade"}') > 0
        except KeyError:
            return False
    until("the upgrade has reached the object", lambda: any(map(has_seen_version, cluster.voters + cluster.gateways)), pause_seconds=0.02)
    time.sleep(0.4)


def a_rewrite_does_not_undo_an_upgrade(world):
    cluster, bodies = weak_cluster(world)
    upgrade = cluster.ask("bucket", "upgrade", "bucket")["buckets"][0]["job"]
    cluster.run("job", "pause", upgrade)
    cluster.run("repair", "pause")  # so that the rewrite ends first
    time.sleep(3)  # a younger upgrade job waits for writes before it marks anything
    equal(places_of(cluster, "bucket", bodies), {"key": [("1+0", None)]})
    for node in cluster.nodes:
        node.child.send_signal(signal.SIGSTOP)  # the rewrite chooses its layout, and then waits for the data
    rewrite = cluster.ask("batch", "compress", "s3://bucket")["id"]
    cluster.run("job", "resume", upgrade)
    await_mark(cluster)
    for node in cluster.nodes:
        node.child.send_signal(signal.SIGCONT)
    equal(counts_of(cluster.ask("job", "wait", rewrite)), {"done": 1})
    cluster.run("repair", "resume")
    equal(cluster.ask("job", "wait", upgrade)["done"], 1)
    equal(places_of(cluster, "bucket", bodies), {"key": [("2+1", None)]})
    check_all_compressed(cluster, "bucket", bodies)


def an_upgrade_follows_data_to_a_new_extent(world):
    cluster, bodies = weak_cluster(world)
    cluster.run("class", "set", "WEAK", "1+1")
    upgrade = cluster.ask("bucket", "upgrade", "bucket")["buckets"][0]["job"]
    cluster.run("repair", "pause")
    await_mark(cluster)
    cluster.run("bucket", "class", "bucket", "WEAK")
    cluster.change_class("bucket", "STANDARD_IA")  # this writes a new extent in the bucket's scheme
    equal(places_of(cluster, "bucket", bodies), {"key": [("1+1", None)]})
    cluster.run("repair", "resume")
    equal(cluster.ask("job", "wait", upgrade)["done"], 1)
    equal(places_of(cluster, "bucket", bodies), {"key": [("2+1", None)]})
    check_bytes(cluster, "bucket", bodies)


def processed_bytes(server):
    """Since the server started."""
    try:
        return read_metric(server.admin, 'cairn_job_bytes_total{kind="compress"}')
    except KeyError:
        return 0


def a_job_survives_kills(world):
    server = Single(world, "server", 3).up()
    new_bucket(server, "bucket")
    bodies = put_text(server, "bucket", numbered("key", 60, MIB) | {"key00030-long": LONG_BYTES})
    job = server.ask("batch", "compress", "s3://bucket", "--rate", "10")["id"]
    for _ in range(2):
        until("the job is at work", lambda: processed_bytes(server) > 12 * MIB, pause_seconds=0.01)
        equal(server.up().ask("job", "show", job)["state"], "running", "the job after kill -9")
    equal(counts_of(server.ask("job", "wait", job))["done"], len(bodies))
    check_all_compressed(server, "bucket", bodies)
    server.insist("fsck")


def rewrites_that_wait_for_memory_read_nothing(world):
    """Otherwise they would use up the download budget, and the one that has the memory could not go on."""
    server = Single(world, "server", 6, "--memory", "256MiB").up()
    new_bucket(server, "bucket")
    bodies = put_text(server, "bucket", numbered("key", 40, 2 * MIB))
    server.insist("batch", "compress", "s3://bucket")

    def has_read_all():
        held_bytes = read_metric(server.admin, "cairn_download_budget_used_bytes")
        true(held_bytes <= 2 * MIB, f"more than one rewrite is reading: {held_bytes}")
        return read_metric(server.admin, "cairn_compression_input_bytes_total") == len(bodies) * 2 * MIB
    until("all is compressed", has_read_all, pause_seconds=0.001)
    check_bytes(server, "bucket", bodies)


def full_disks_stop_a_job(world):
    server = Single(world, "server", 1)
    world.mount(server.disks[0], 400)
    server.up()
    new_bucket(server, "bucket", "on")
    bodies = dict.fromkeys(numbered("key", 16, 0), log_text(1, 100) * 300_000)
    for key, body in bodies.items():
        ok(server.s3().put("bucket", key, body))
    ballast = take_space(server.disks[0], 40)
    job = json.loads(server.run("batch", "expand", "s3://bucket", "--wait", "--json", status=1).stdout)
    true(job["state"] == "failed" and "the disks are full" in job["why"], str(job))
    check_bytes(server, "bucket", bodies)
    ballast.unlink()
    server.insist("batch", "compress", "s3://bucket", "--wait")
    check_all_compressed(server, "bucket", bodies)


def the_jobs_wait_for_the_format_level(world):
    cluster = Cluster(world, program=program_of("5b02ddc"))
    ok(cluster.s3().make_bucket("bucket"))
    bodies = put_text(cluster, "bucket", SIZES)

    def update(members):
        for member in members:
            member.kill().program = binary()
            member.start().ready()
        cluster.settle()
    update(cluster.voters + cluster.nodes[1:] + cluster.gateways)
    for kind in ("compress", "expand"):
        told = cluster.run("batch", kind, "s3://bucket", status=1).stderr
        true("need level 12" in told, told)
    equal(cluster.ask("usage", "--saving", "--name", "bucket")["usage"][0]["saved_bytes"], 0)
    update(cluster.nodes[:1])
    cluster.insist("batch", "compress", "s3://bucket", "--wait")
    check_all_compressed(cluster, "bucket", bodies)


# ---- the reports ----

def usage_of(store, *options):
    return {row["name"]: (row["bytes"], row.get("saved_bytes")) for row in store.ask("usage", "--saving", *options)["usage"]}


def the_reports_show_the_saving(world):
    server = Single(world, "server", 3).up("--erasure", "2+1")
    sizes = numbered("key", 8, 4 * MIB)
    for bucket in ("logs", "plain"):
        new_bucket(server, bucket)
    ok(configure(server.s3(), "/logs", "versioning", VERSIONED.decode()))
    for bucket in ("logs", "logs", "plain"):
        put_text(server, bucket, sizes)
    before = settled_space(server)
    equal(before["compression"], {"original_bytes": 0, "stored_bytes": 0, "saved_bytes": 0})
    true("ompression" not in "".join(server.run(*words).stdout for words in (["space"], ["usage"], ["explain", "logs", "key00000"])),
         "nothing is said while nothing is compressed")

    server.run("quota", "set", "bucket", "logs", "--size", "65MiB")
    print(server.run("batch", "compress", "s3://logs", "--all-versions", "--wait").stdout)
    saved = 2 * sum(server.ask("explain", "logs", key)["saved_bytes"] for key in sizes)  # both versions have the same bytes
    await_frees(server)
    after = settled_space(server)
    equal((after["compression"]["original_bytes"], after["compression"]["stored_bytes"]), (64 * MIB, 64 * MIB - saved))
    near(after["compression"]["saved_bytes"], 1.5 * saved, 100, "the saving with parity")
    shrunk = sum(parts_of(before)[part] - parts_of(after)[part] for part in ("current", "old_versions", "parity"))
    near(shrunk, after["compression"]["saved_bytes"], 100, "how much smaller the parts are")
    shard_bytes = sum(disk["used_bytes"] for disk in server.ask("disk", "list")["disks"])
    near(shard_bytes, 1.5 * (96 * MIB - saved), MIB, "what the disks hold")
    equal(sum(parts_of(after).values()) + after["unexplained_bytes"], after["size_bytes"], "the sum of the parts")
    near(parts_of(after)["shard_headers"], 0, MIB / 4, "the headers")
    equal(usage_of(server), {"logs": (64 * MIB, saved), "plain": (32 * MIB, 0)})
    equal(usage_of(server, "--by", "account"), {"root": (96 * MIB, saved)})
    true("cannot be used with --every" in server.run("usage", "--saving", "--every", "hour", status=1).stderr, "the saving has no history")
    true(server.s3().put("logs", "more", log_text("more", 2 * MIB)).status >= 400, "the quota counts the original bytes")
    for words, wanted in ((["space"], "Compression stores 64.0 MiB in"), (["usage", "--saving"], "saved by compression"),
                          (["bucket", "show", "logs"], "of 64.0 MiB, before parity"),
                          (["explain", "logs", "key00000"], "before parity, which saves")):
        told = server.run(*words).stdout
        print(told)
        true(wanted in told, told)

    server.run("bucket", "clone", "logs", "clone", "--wait")
    near(settled_space(server)["compression"]["saved_bytes"], 1.5 * saved, 100, "the saving with a clone")
    near(usage_of(server)["clone"][1], saved / 4, 100, "the clone's share")
    tenant = server.ask("user", "create", "tenant")
    keys = {"CAIRN_ACCESS_KEY": tenant["access_key"], "CAIRN_SECRET_KEY": tenant["secret_key"]}
    for words in (["space"], ["usage"], ["explain", "logs", "key00000"], ["batch", "expand", "s3://logs"]):
        refusal = server.run(*words, env=keys, status=1)
        true(refusal.stdout == "" and "access denied" in refusal.stderr, f"a tenant is told {refusal}")


def a_copied_range_saves_only_its_share(world):
    server = Single(world, "server", 3).up()
    for bucket in ("source", "copy"):
        new_bucket(server, bucket, "on")
    put_text(server, "source", {"key": 12 * MIB})
    s3 = server.s3()
    query = "uploadId=" + ok(s3.request("POST", "/copy/key", "uploads")).value("UploadId")
    copied = {"x-amz-copy-source": "/source/key", "x-amz-copy-source-range": "bytes=0-999999"}
    etag = ok(s3.request("PUT", "/copy/key", f"partNumber=1&{query}", headers=copied)).value("ETag")
    listed = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
    ok(s3.request("POST", "/copy/key", query, listed.encode()))
    equal(extents_of(server, "copy", "key")[0]["id"], extents_of(server, "source", "key")[0]["id"], "the shared extent")
    ok(s3.delete("source", "key"))
    await_frees(server)
    near(usage_of(server)["copy"][1], server.ask("explain", "copy", "key")["saved_bytes"], 10, "the saving of the range")


def a_large_store_counts_the_saving_on_request(world):
    server = Single(world, "server", 1).up()
    s3 = server.s3()
    for number in range(1001):  # so many that the census runs in the background
        ok(s3.make_bucket(f"empty{number}"))
    new_bucket(server, "logs", "on")
    put_text(server, "logs", {"key": MIB})

    def row_of(*options):
        return server.ask("usage", "--name", "logs", *options)["usage"][0]
    true("saved_bytes" not in row_of() and "ompression" not in server.run("usage").stdout, "the plain command shows no saving")
    time.sleep(1)  # for a census, if one had begun
    equal(row_of("--saving")["saved_bytes"], None, "the first answer")
    until("the saving is counted", lambda: row_of("--saving")["saved_bytes"])
    time.sleep(2)
    true(row_of("--saving")["saving_age_seconds"] >= 2, "the count has its age")
    told = server.run("usage", "--name", "logs", "--saving").stdout
    print(told)
    true("The saving was counted" in told, told)


# ---- compressed data elsewhere ----

def is_whole(store, bucket, keys):
    return all(shard["state"] == "ok" for key in keys for extent in extents_of(store, bucket, key) for shard in extent["shards"])


def a_lost_disk_is_rebuilt(world):
    cluster = Cluster(world)
    bodies = fill(cluster, "bucket", "on")
    node = cluster.nodes[0]
    shutil.rmtree(node.disks[0].rename(node.disks[0].with_suffix(".lost")))
    node.disks[0].mkdir()
    until("the status is not ok", lambda: cluster.ask("status")["state"] != "ok")
    check_bytes(cluster, "bucket", bodies)
    cluster.insist("disk", "replace", "--for", f"{node.name}:{node.disks[0]}")
    cluster.settle()
    until("every shard is back", lambda: is_whole(cluster, "bucket", bodies))
    check_all_compressed(cluster, "bucket", bodies)
    cluster.insist("fsck")
    cluster.nodes[1].kill()
    check_bytes(cluster, "bucket", bodies)


def damage_first_shard(server, key, offset):
    shard = extents_of(server, "bucket", key)[0]["shards"][0]
    with open(f"{shard['path']}/segments/{shard['segment']:016x}.seg", "r+b") as file:
        file.seek(shard["offset"] + offset)
        garbled = bytes(byte ^ 0xff for byte in file.read(8192))
        file.seek(shard["offset"] + offset)
        file.write(garbled)


def damaged_shards_are_rebuilt(world):
    server = Single(world, "server", 3).up("--erasure", "2+1")
    new_bucket(server, "bucket", "on")
    bodies = put_text(server, "bucket", dict.fromkeys(("table", "frame", "scrubbed"), 3 * MIB))

    def damaged_count():
        return sum(disk["damaged_shards"] for disk in server.ask("scrub", "status")["disks"])
    damage_first_shard(server, "table", 96)  # just behind the record's head
    damage_first_shard(server, "frame", 200_000)
    check_bytes(server, "bucket", {key: bodies[key] for key in ("table", "frame")})
    until("the reads have found the damage", lambda: damaged_count() >= 2)
    damage_first_shard(server, "scrubbed", 200_000)
    server.run("scrub", "start")
    until("the scrub has found the damage", lambda: damaged_count() >= 3)
    until("every shard is rebuilt", lambda: is_whole(server, "bucket", bodies))
    check_all_compressed(server, "bucket", bodies)
    server.insist("fsck")


def class_changes_and_upgrades_keep_data_compressed(world):
    server = Single(world, "server", 6).up("--erasure", "1+0").up()
    server.run("class", "set", "CHEAP", "2+1")
    bodies = fill(server, "kept", "on")
    for bucket, compression in (("upgraded", "on"), ("old", "off"), ("plain", "off")):
        fill(server, bucket, compression)
    server.run("bucket", "compression", "kept", "off")
    server.run("bucket", "compression", "old", "on")
    for bucket, check in (("kept", check_all_compressed), ("old", check_all_compressed), ("plain", check_all_plain)):
        server.change_class(bucket, "CHEAP")
        check(server, bucket, bodies)
        equal({place for places in places_of(server, bucket, bodies).values() for place in places}, {("2+1", None)}, bucket)

    server.run("class", "set", "STANDARD", "4+2")
    server.run("bucket", "upgrade", "upgraded", "--wait")
    equal({place for places in places_of(server, "upgraded", bodies).values() for place in places}, {("4+2", None)})
    check_all_compressed(server, "upgraded", bodies)
    server.insist("fsck")
    for disk in server.kill().disks[:2]:
        shutil.rmtree(disk)
    check_bytes(server.up(), "upgraded", bodies)


def a_tier_gets_plain_bytes(world):
    server = Single(world, "server", 3).up()
    bodies = fill(server, "bucket", "on")
    check_all_compressed(server, "bucket", bodies)
    define_tier(server, "GLACIER", "--archive")
    server.change_class("bucket", "GLACIER")
    vault, s3 = world.vault.s3(), server.s3()
    bundles = b"".join(vault.get("backups", key).body for key in vault.list_all("backups", ""))
    true(all(body[:1000] in bundles for body in bodies.values()) and len(bundles) > sum(map(len, bodies.values())), "the bundles are plain")
    server.run("fsck", "--read-tiers")

    for key in bodies:
        ok(s3.request("POST", f"/bucket/{key}", "restore", b"<RestoreRequest><Days>2</Days></RestoreRequest>"))
    until("the objects are restored", lambda: all(s3.get("bucket", key).status == 200 for key in bodies))
    equal({extent["temporary"] for key in bodies for extent in extents_of(server, "bucket", key)}, {True}, "the restored copies")
    equal(batch(server, "compress", "bucket"), {"tiered": len(bodies)})
    check_all_plain(server, "bucket", bodies)

    server.change_class("bucket/large", "STANDARD")
    check_all_compressed(server, "bucket", {"large": bodies["large"]})
    server.run("bucket", "compression", "bucket", "off")
    server.change_class("bucket/medium", "STANDARD")
    check_all_plain(server, "bucket", {"medium": bodies["medium"]})
    server.insist("fsck")


def a_salvage_finds_compressed_and_rewritten_versions(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    old = fill(cluster, "compressed", "off")
    fill(cluster, "expanded", "on")
    fill(cluster, "twice", "on")
    new_bucket(cluster, "new", "on")
    cluster.back_up()
    new = put_text(cluster, "new", SIZES | {"long": LONG_BYTES})
    mixed = {"mixed": log_text("mixed", 66 * MIB) + body_of("mixed", 20 * MIB)}
    ok(cluster.s3().put("new", "mixed", mixed["mixed"]))
    layouts = {key: [extent.get("compressed_bytes") for extent in extents_of(cluster, "new", key)] for key in new | mixed}
    true(len(layouts["long"]) > 1 and len(layouts["mixed"]) > 1, str(layouts))
    for kind, bucket in (("compress", "compressed"), ("expand", "expanded"), ("expand", "twice"), ("compress", "twice")):
        equal(batch(cluster, kind, bucket), {"done": len(old)})
    await_frees(cluster)

    report = cluster.restore()[1]
    equal((report["objects_back"], report["findings"]), (len(new) + 1, []), "the salvage")
    equal({key: [extent.get("compressed_bytes") for extent in extents_of(cluster, "new", key)] for key in layouts}, layouts)
    check_bytes(cluster, "new", mixed)
    for bucket, bodies in (("new", new), ("compressed", old), ("twice", old)):
        check_all_compressed(cluster, bucket, bodies)
    check_all_plain(cluster, "expanded", old)
    cluster.run("metadata", "salvage", "--discard")
    cluster.insist("fsck")


def a_salvage_follows_compressed_versions_to_and_from_a_tier(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    define_tier(cluster, "COLD")
    buckets = {bucket: fill(cluster, bucket, "on") for bucket in ("out", "back", "both")}
    buckets["out"] |= put_text(cluster, "out", {"long": LONG_BYTES})
    cluster.change_class("back", "COLD")
    cluster.back_up()
    for bucket, name in (("out", "COLD"), ("back", "STANDARD"), ("both", "COLD"), ("both", "STANDARD")):
        cluster.change_class(bucket, name)
    await_frees(cluster)

    equal(cluster.restore()[1]["findings"], [], "the salvage")
    cluster.run("metadata", "salvage", "--discard")
    for bucket, bodies in buckets.items():
        check_bytes(cluster, bucket, bodies)
    cluster.insist("fsck", "--read-tiers")


if __name__ == "__main__":
    run_cases("compressed_data", [
        the_jobs_change_nothing_that_clients_see, the_jobs_skip_and_count, the_jobs_keep_classes_and_media, a_job_survives_kills,
        rewrites_that_wait_for_memory_read_nothing,
        full_disks_stop_a_job, the_jobs_wait_for_the_format_level, the_reports_show_the_saving, a_lost_disk_is_rebuilt,
        damaged_shards_are_rebuilt, class_changes_and_upgrades_keep_data_compressed, a_tier_gets_plain_bytes,
        a_salvage_finds_compressed_and_rewritten_versions, a_rewrite_does_not_undo_an_upgrade, an_upgrade_follows_data_to_a_new_extent,
        a_copied_range_saves_only_its_share, a_large_store_counts_the_saving_on_request,
        a_salvage_follows_compressed_versions_to_and_from_a_tier,
    ])
