#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn bucket upgrade`, and the advice that leads to it.

    tests/storage_classes/scheme_upgrade.py [CASE...]
"""
import contextlib
import json
import random
import shutil
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from tests.harness.counter import equal, true
from tests.harness.past_program import program_of
from tests.harness.paths import binary
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.recovery.machine_cluster import MachineCluster
from tests.recovery.model import Model
from tests.recovery.stores import MIB, Cluster, Single, ok, run_cases, take_space
from tests.space.space_world import (COPIED_BYTES, INLINE_BYTES, PACKED_BYTES, await_packing, begin_upload, body_of, check_all, define_tier,
                                     extents_of, make_bucket, mount_disk, near, numbered, settled_space)

MIXED = numbered("large", 4, 3 * MIB + 1) | numbered("medium", 20, 300_000) | numbered("copied", 20, COPIED_BYTES) | \
    {"tiny": INLINE_BYTES, "empty": 0}


def grow(server, disks, *options):
    server.disks = [server.home / f"d{number + 1}" for number in range(disks)]
    return server.up(*options)


def weaknesses(store):
    return [name for name in store.advice("notices") if name.startswith("weak_")]


def scheme_of(store, bucket, key):
    return extents_of(store, bucket, key)[0]["erasure"]


def shard_bytes(store):
    until("nothing moves", lambda: store.ask("rebalance", "plan")["extents_to_move"] == 0)
    settled_space(store)
    return sum(disk["used_bytes"] for disk in store.ask("disk", "list")["disks"])


def refused(store, reason, *words):
    told = store.run("bucket", "upgrade", *words, status=1).stderr
    true(reason in told, told)
    return told


def the_advice_protects_a_grown_server(world):
    server = Single(world, "server", 1).up()
    make_bucket(server, "photos", MIXED)
    equal(weaknesses(server), [])
    server.run(*grow(server, 6).advice("notices")["weak_default"]["command"].split()[1:])
    advice = server.advice("notices")["weak_buckets"]
    true("photos (1+0)" in advice["text"], advice["text"])
    print(server.run("status").stdout, server.run("bucket", "upgrade", "--dry-run").stdout)
    equal((weaknesses(server), server.ask("job", "list")["jobs"]), (["weak_buckets"], []), "after a preview")
    server.run(*advice["command"].split()[1:], "--wait")
    equal((weaknesses(server), server.ask("bucket", "upgrade")["buckets"]), ([], []))
    server.run("status", "--wait", "2m")
    for disk in server.kill().disks[:2]:
        shutil.rmtree(disk)
    check_all(server.up(), "photos", MIXED)


def fill(server):
    packed = numbered("small", 2500, PACKED_BYTES)
    make_bucket(server, "packed", packed)
    make_bucket(server, "photos", MIXED, versions=2)
    server.run("bucket", "snapshot", "photos", "snapshot", "--wait")
    make_bucket(server, "odd", numbered("key", 300, 70_000))  # its shards are far from a multiple of a block
    make_bucket(server, "cold", {"far": 5 * MIB})
    define_tier(server, "COLD")
    server.change_class("cold", "COLD")
    return packed, begin_upload(server, "photos", "parts", 2, 5 * MIB)


def two_upgrades_end_like_a_fresh_store(world):
    server = Single(world, "server", 1).up()
    packed, complete_upload = fill(server)
    tiered = server.ask("explain", "cold", "far")
    world.vault.kill()
    grow(server, 6, "--erasure", "4+2").run("bucket", "upgrade", "--wait")
    await_packing(server, "packed", packed)
    plan = grow(server, 12, "--erasure", "8+4").ask("bucket", "upgrade", "--wait")
    near(plan["after_bytes"], shard_bytes(server), 0.03 * plan["after_bytes"], "the preview")
    equal([scheme_of(server, "packed", "small00000"), scheme_of(server, "snapshot", "large00000"), weaknesses(server)], ["8+4", "8+4", []])
    world.vault.up()
    equal(server.ask("explain", "cold", "far")["extents"], tiered["extents"], "the tiered object")
    fresh = Single(world, "fresh", 12).up("--erasure", "8+4")
    fill(fresh)
    await_packing(fresh, "packed", packed)
    print(shard_bytes(server), "bytes, and in a fresh store", shard_bytes(fresh))
    near(shard_bytes(server), shard_bytes(fresh), 0.05 * shard_bytes(fresh), "the space")
    complete_upload()
    server.run("fsck")
    for disk in server.kill().disks[:4]:
        shutil.rmtree(disk)
    server.up()
    for bucket, sizes in {"packed": packed, "photos": MIXED | {"parts": 10 * MIB}, "snapshot": MIXED, "cold": {"far": 5 * MIB}}.items():
        check_all(server, bucket, sizes)


def has_only_recorded_shards(store):
    done = store.run("fsck", "--json", status=None)
    if done.returncode != 0:
        return False
    checked = json.loads(done.stdout)["checked"]
    return checked["shards_of_open_sessions"] == 0 and checked["shards_to_be_freed"] == 0


def upgrade_under_load(store, scheme, interrupt):
    """The model has versions, locks, clones and every kind of encryption."""
    seed = random.randrange(1 << 32)
    print("seed", seed)
    model, bulk = Model(store, random.Random(seed)), numbered("bulk", 600, 100_000)
    model.work(60)
    model.clone()
    make_bucket(store, "bulk", bulk)
    store.run("quota", "set", "bucket", "bulk", "--size", "1MiB")
    store.run("class", "set", "STANDARD", scheme)
    with model.writing():
        store.run("bucket", "upgrade")
        for _ in range(3):
            left = store.ask("status")["weak_data_bytes"]
            until("the upgrade advances", lambda left=left: store.ask("status")["weak_data_bytes"] <= 0.9 * left)
            print("interrupted with at most", left, "bytes left")
            interrupt()
        until("the jobs have ended", lambda: all(job["ended"] for job in store.ask("job", "list")["jobs"]), pause_seconds=1)
    equal(weaknesses(store), [])
    model.check()
    check_all(store, "bulk", bulk)
    until(lambda: f"interrupted writes have left nothing: {store.run('fsck', '--json', status=None).stdout}",
          lambda: has_only_recorded_shards(store), pause_seconds=1)


def restart_leader(cluster):
    cluster.leader().kill().start().ready()
    cluster.insist("status")


def a_server_is_killed_during_the_upgrade(world):
    server = Single(world, "server", 6).up("--erasure", "1+0").up()
    upgrade_under_load(server, "4+2", server.up)


def separate_roles_lose_their_leader(world):
    cluster = Cluster(world, voters=3, disks=2)
    upgrade_under_load(cluster, "4+2", lambda: restart_leader(cluster))


def three_machines_lose_one(world):
    cluster = MachineCluster(world, "c", 0)
    cluster.run("class", "set", "STANDARD", "2+1")

    def restart_machine():
        cluster.nodes[0].kill().start()
        cluster.settle()
    upgrade_under_load(cluster, "4+2", restart_machine)


def what_would_not_fit_is_refused(world):
    """The free space of both disks together would be enough."""
    server = Single(world, "server", 1)
    mount_disk(world, server.home / "d1", 700)
    mount_disk(world, server.home / "d2", 150)
    server.up().run("rebalance", "stop")
    make_bucket(server, "large", numbered("key", 34, 5 * MIB))
    make_bucket(server, "small", numbered("key", 12, 5 * MIB))
    server.run("bucket", "clone", "large", "clone", "--wait")
    grow(server, 2, "--erasure", "1+1")
    print(refused(server, "takes 230.0 MiB now, 460.0 MiB in 1+1 and up to 588.0 MiB meanwhile, and the disks have room for"))
    refused(server, "170.0 MiB now, 340.0 MiB", "clone", "--dry-run")
    refused(server, "there is no bucket 'absent'", "small", "absent")
    equal(server.ask("status")["weak_buckets"], {"clone": "1+0", "large": "1+0", "small": "1+0"})
    equal([job["kind"] for job in server.ask("job", "list")["jobs"]], ["clone"])
    server.run("bucket", "upgrade", "small", "--wait")
    equal([scheme_of(server, bucket, "key00000") for bucket in ("small", "large")], ["1+1", "1+0"])


@contextlib.contextmanager
def slow_download(server, bucket, key, size):
    """Reads 32 KiB/s during the block, because a client that stops reading is disconnected. Then it reads the rest, and checks it."""
    has_ended = threading.Event()

    def read(download):
        start = b""
        while not has_ended.wait(0.5):
            start += download.read(16 << 10)
        return start + download.read()

    url = f"http://{server.listen}{server.s3().presign('GET', f'/{bucket}/{key}', 600)}"
    with urllib.request.urlopen(url) as download, ThreadPoolExecutor(1) as pool:
        body = pool.submit(read, download)
        try:
            yield
        finally:
            has_ended.set()
        true(body.result() == body_of(key, size), "the download has other bytes")


def known_free_bytes(server):
    """The gauges follow the figures by which shards are placed, which are up to three seconds old."""
    return max(float(line.split()[-1]) for line in server.page("/metrics")[1].splitlines() if line.startswith("cairn_disk_free_bytes"))


def a_download_outlasts_the_upgrade(world):
    """It keeps the old shards, so the disks are nearly full when the second bucket's turn comes."""
    mount_disk(world, world.folder / "server", 2000)
    server = Single(world, "server", 3).up("--erasure", "1+0")
    make_bucket(server, "first", {"film": 70 * MIB})
    make_bucket(server, "second", {"key": MIB})
    server.up("--erasure", "2+1")
    with slow_download(server, "first", "film", 70 * MIB):
        server.run("bucket", "upgrade", "first", "--wait")
        server.run("bucket", "upgrade", "second")
        server.run("repair", "pause")  # the job marks nothing in its first three seconds
        take_space(server.home, 14)
        until("the disks are low on space", lambda: known_free_bytes(server) < 300 * MIB)
        server.run("repair", "resume")
        refused(server, "would not fit", "second", "--dry-run")
        until("the job has reached the object", lambda: read_metric(server.admin, 'cairn_job_rows_seen_total{kind="upgrade"}') == 2)
        checks = read_metric(server.admin, "cairn_repair_checks_total")
        until("repair has seen it", lambda: read_metric(server.admin, "cairn_repair_checks_total") > checks + 5)
        equal(scheme_of(server, "second", "key"), "1+0")
    until("the upgrade continues", lambda: scheme_of(server, "second", "key") == "2+1")


def a_download_outlasts_two_upgrades(world):
    """The second puts some shards where the download expects those of the original scheme."""
    server, sizes = Single(world, "server", 4).up("--erasure", "1+0").up(), numbered("film", 12, 30 * MIB)
    make_bucket(server, "films", sizes)
    with contextlib.ExitStack() as downloads:
        for key, size in sizes.items():
            downloads.enter_context(slow_download(server, "films", key, size))
        for scheme in ("3+1", "2+2"):
            server.run("class", "set", "STANDARD", scheme)
            server.run("bucket", "upgrade", "films", "--wait")


def classes_are_respected_and_a_canceled_upgrade_is_reported(world):
    server = Single(world, "server", 6).up("--erasure", "1+0").up()
    make_bucket(server, "photos", MIXED)
    begin_upload(server, "photos", "parts", 35, 5 * MIB)()  # more extents than one answer holds
    make_bucket(server, "scratch", {"key": MIB})
    server.run("class", "set", "CHEAP", "2+1")
    server.run("bucket", "class", "scratch", "CHEAP")
    for name in ("CHEAP", "STANDARD_IA"):
        ok(server.s3().put("photos", name, bytes(MIB), {"x-amz-storage-class": name}))
    server.run("class", "set", "STANDARD", "3+3")
    make_bucket(server, "strong", {"key": MIB})
    server.run("class", "set", "STANDARD", "4+2")
    equal(server.ask("status")["weak_buckets"], {"photos": "1+0"})
    job = server.ask("bucket", "upgrade", "photos")["buckets"][0]["job"]
    server.run("job", "pause", job)
    equal(server.ask("bucket", "upgrade", "photos")["buckets"][0]["job"], job, "the job of a repeated command")
    server.run("job", "cancel", job)
    equal(server.advice("notices")["no_disk_tolerance"]["command"], "cairn bucket upgrade --wait")
    server.run("repair", "pause")
    refused(server, "paused")
    server.run("repair", "resume")
    server.run(*server.advice("notices")["weak_data"]["command"].split()[1:])
    places = (("photos", "CHEAP"), ("photos", "STANDARD_IA"), ("scratch", "key"), ("strong", "key"))
    equal(([scheme_of(server, *place) for place in places], weaknesses(server)), (["2+1", "4+2", "2+1", "3+3"], []))


def stored_data_keeps_surviving_a_machine(world):
    cluster = Cluster(world, disks=2)
    make_bucket(cluster, "photos", {"key": MIB})
    cluster.run("class", "set", "STANDARD", "5+1")
    cluster.run("bucket", "class", "photos", "STANDARD")
    cluster.run("bucket", "class", "probe", "STANDARD")
    refused(cluster, "photos survives the loss of a machine in 2+1, and would not in 5+1")


def stored_data_keeps_surviving_a_zone(world):
    cluster = Cluster(world, nodes=0)
    for zone in "aabc":
        token = cluster.ask("token", "create", "--role", "storage-node")["token"]
        cluster.nodes.append(cluster.machine("storage-node", 1).start(*cluster.join_option(), "--token", token, "--zone", zone))
    cluster.await_disks()
    cluster.settle()
    cluster.run("class", "set", "STANDARD", "3+1")
    refused(cluster, "probe survives the loss of a zone in 2+1, and would not in 3+1", "probe")


def a_class_of_equal_parity_hides_no_weak_data(world):
    server = Single(world, "server", 6).up("--erasure", "2+1").up()
    sizes = {"large": MIB, "copied": COPIED_BYTES}
    make_bucket(server, "photos", sizes)
    server.run("class", "set", "CHEAP", "4+1")
    for key, size in sizes.items():
        ok(server.s3().put("photos", f"cheap-{key}", bytes(size), {"x-amz-storage-class": "CHEAP"}))
    server.run("class", "set", "STANDARD", "4+2")
    server.run("bucket", "class", "photos", "STANDARD")  # the state that a canceled upgrade leaves
    equal(server.ask("status")["weak_data_bytes"], sum(sizes.values()))
    server.run("bucket", "upgrade", "--wait")
    equal(weaknesses(server), [])


def the_preview_counts_objects_that_will_be_packed(world):
    server = Single(world, "server", 3).up("--erasure", "1+0")
    make_bucket(server, "photos", numbered("small", 20, PACKED_BYTES) | {"large": MIB})
    plan = server.up("--erasure", "2+1").ask("bucket", "upgrade", "--dry-run")
    equal(plan["after_bytes"], (20 * PACKED_BYTES + MIB) * 3 // 2)


def unreadable_objects_do_not_hold_up_the_others(world):
    server = Single(world, "server", 6).up("--erasure", "1+0")
    sizes = numbered("key", 100, 100_000)
    make_bucket(server, "photos", sizes)
    ok(server.s3().put("photos", "rotten", b"rotten" * 20_000))
    segment = next(path for path in server.kill().home.glob("d*/segments/*") if b"rotten" * 100 in path.read_bytes())
    server.up("--erasure", "2+1").run("status", "--wait", "2m")
    with segment.open("r+b") as file:
        file.seek(file.read().index(b"rotten" * 100) + 300)
        file.write(b"damage")
    disk = next(disk for disk in reversed(server.disks) if disk not in segment.parents)
    moved = server.lose(disk)
    server.run("bucket", "upgrade", "--wait", status=1)
    job = server.ask("job", "list")["jobs"][0]
    equal(job["failures"], {"damaged": 1, "unavailable": 100 - job["done"]})
    moved.rename(disk)
    until("the rest follows by itself", lambda: server.ask("status")["weak_data_bytes"] == 120_000)
    check_all(server, "photos", sizes)


def a_backup_from_before_the_upgrade_is_restored(world):
    cluster = Cluster(world, disks=2, code="1+1")
    cluster.run("recovery", "export", cluster.recovery_file)
    sizes = MIXED | numbered("many", 60, 70_000)
    make_bucket(cluster, "photos", sizes)
    cluster.run("class", "set", "STANDARD", "2+1")
    packed = numbered("small", 200, PACKED_BYTES)
    make_bucket(cluster, "packed", packed)
    await_packing(cluster, "packed", packed)
    cluster.back_up()
    cluster.run("class", "set", "STANDARD", "5+1")
    refused(cluster, "survives the loss of a machine in 1+1, and would not in 5+1", "photos")
    for scheme in ("2+1", "4+2"):
        cluster.run("class", "set", "STANDARD", scheme)
        cluster.run("bucket", "upgrade", "--wait")
        settled_space(cluster)
    cluster.run("class", "set", "STRONG", "3+3")
    ok(cluster.s3().put("photos", "newer", body_of("newer", MIB), {"x-amz-storage-class": "STRONG"}))
    equal(cluster.restore()[1]["findings"], [])
    cluster.settle()
    cluster.run("metadata", "salvage", "--discard")  # some objects may have been packed after the backup
    cluster.insist("fsck")
    cluster.await_moves()
    cluster.nodes[0].kill()
    check_all(cluster, "photos", sizes | {"newer": MIB})
    check_all(cluster, "packed", packed)


def a_restore_finds_another_scheme_in_the_old_places(world):
    """With schemes of equal width, the second upgrade puts some extents' shards exactly where the backup has them."""
    cluster = Cluster(world, nodes=4, code="3+1")
    cluster.run("recovery", "export", cluster.recovery_file)
    sizes = numbered("key", 100, 70_000)
    make_bucket(cluster, "photos", sizes)
    cluster.back_up()
    for scheme in ("2+2", "1+3"):
        cluster.run("class", "set", "STANDARD", scheme)
        cluster.run("bucket", "upgrade", "--wait")
        settled_space(cluster)
    equal(cluster.restore()[1]["findings"], [])
    check_all(cluster, "photos", sizes)


def a_standby_upgrades_its_own_copy(world):
    primary, standby = Single(world, "primary", 1).up(), Single(world, "standby", 1).up()
    primary.add_remote("far", standby)
    primary.run("site", "add", "far")
    make_bucket(primary, "photos", MIXED)
    primary.await_standby()
    grow(standby, 3, "--erasure", "2+1").run("bucket", "upgrade", "--wait")
    equal([scheme_of(store, "photos", "large00000") for store in (primary, standby)], ["1+0", "2+1"])


def it_waits_for_the_format_level(world):
    cluster = Cluster(world, program=program_of("5b02ddc"))
    make_bucket(cluster, "photos", MIXED)

    def update(members):
        for member in members:
            member.kill().program = binary()
            member.start().ready()
        cluster.settle()
    update(cluster.voters + cluster.nodes[1:] + cluster.gateways)
    refused(cluster, "need level 12")
    equal(cluster.ask("space")["disks_missing"], 1, "disks of the old release")
    update(cluster.nodes[:1])
    cluster.insist("class", "set", "STANDARD", "1+2")
    cluster.run("bucket", "upgrade", "--wait")
    equal(scheme_of(cluster, "photos", "large00000"), "1+2")
    check_all(cluster, "photos", MIXED)


if __name__ == "__main__":
    run_cases("scheme_upgrade", [the_advice_protects_a_grown_server, two_upgrades_end_like_a_fresh_store,
                                 a_server_is_killed_during_the_upgrade, separate_roles_lose_their_leader, three_machines_lose_one,
                                 what_would_not_fit_is_refused, classes_are_respected_and_a_canceled_upgrade_is_reported,
                                 stored_data_keeps_surviving_a_machine, a_class_of_equal_parity_hides_no_weak_data,
                                 the_preview_counts_objects_that_will_be_packed, a_restore_finds_another_scheme_in_the_old_places,
                                 unreadable_objects_do_not_hold_up_the_others, a_backup_from_before_the_upgrade_is_restored,
                                 a_download_outlasts_the_upgrade, a_standby_upgrades_its_own_copy, it_waits_for_the_format_level,
                                 stored_data_keeps_surviving_a_zone, a_download_outlasts_two_upgrades])
