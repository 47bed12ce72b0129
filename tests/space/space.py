#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn space` against df, and against what the test has stored, on loop devices.

    tests/space/space.py [CASE...]
"""
import os
import subprocess
import urllib.request

from tests.harness.counter import equal, true
from tests.harness.waiting import until
from tests.recovery.machine_cluster import MachineCluster
from tests.recovery.stores import MIB, Cluster, Single, ok, run_cases
from tests.space.space_world import (COPIED_BYTES, INLINE_BYTES, PACKED_BYTES, await_packing, begin_upload, define_tier, make_bucket,
                                     mount_disk, near, numbered, parts_of, put_all, settled_space)

FOREIGN_BYTES = 9 * MIB


def df(mounts):
    """Size, used and available bytes."""
    subprocess.run(["sync", "--file-system", *mounts], check=True)
    rows = subprocess.run(["df", "-B1", "--output=size,used,avail", *mounts], check=True, capture_output=True, text=True).stdout
    return [sum(map(int, column)) for column in zip(*(row.split() for row in rows.splitlines()[1:]), strict=True)]


def report_that_matches_df(store, mounts):
    def steady_report():
        before, report = df(mounts), settled_space(store)
        return (before, report) if abs(df(mounts)[1] - before[1]) < MIB / 4 else None
    (size, used, available), report = until("the disks are at rest", steady_report)
    parts = parts_of(report)
    print(store.run("space").stdout)
    equal((report["size_bytes"], report["filesystems"]), (size, len(mounts)), "the file systems")
    near(sum(parts.values()) - parts["free"] - parts["reserve"], used, 0.01 * used, "the used parts against df")
    near(parts["free"], available - 0.05 * size, 0.002 * size, "the free space")
    near(parts["reserve"], 1.05 * size - used - available, 0.002 * size, "the reserve")
    return report


def fill_and_compare(store, empty_bytes, k, m, overhead_bytes=0):
    mounts = store.world.mounts
    packed = numbered("small", 900, PACKED_BYTES)
    make_bucket(store, "packed", packed)
    make_bucket(store, "plain", numbered("large", 8, 3 * MIB) | numbered("copied", 100, COPIED_BYTES) | numbered("tiny", 200, INLINE_BYTES))
    begin_upload(store, "plain", "completed", 2, 5 * MIB)()
    store.run("bucket", "clone", "plain", "clone", "--wait")
    begin_upload(store, "plain", "unfinished", 3, 5 * MIB)
    make_bucket(store, "history", numbered("document", 20, MIB // 2), versions=4)
    make_bucket(store, "cold", numbered("far", 3, 4 * MIB))
    define_tier(store, "GLACIER", "--archive")
    store.change_class("cold", "GLACIER")
    s3 = store.s3()
    ok(s3.request("POST", "/cold/far00000", "restore", b"<RestoreRequest><Days>2</Days></RestoreRequest>"))
    until("the object is restored", lambda: s3.get("cold", "far00000").status == 200)
    await_packing(store, "packed", packed)
    s3.delete_all("packed", list(packed)[::4])
    (mounts[0] / "foreign").write_bytes(os.urandom(FOREIGN_BYTES))

    report = report_that_matches_df(store, mounts)
    parts, packed_bytes = parts_of(report), 1.09 * len(packed) * PACKED_BYTES  # five objects share a cell of 32 KiB
    coded_bytes = 34 * MIB + 10 * MIB + 0.75 * packed_bytes
    equal([parts[name] for name in ("old_versions", "uploads", "restored")], [30 * MIB, 15 * MIB, 4 * MIB])
    near(parts["current"], coded_bytes + 100 * COPIED_BYTES, MIB / 2, "current objects")
    near(parts["parity"], (coded_bytes + 49 * MIB) * m / k + 100 * COPIED_BYTES * m, MIB / 2, "parity")
    near(parts["dead_in_packs"], 0.25 * packed_bytes * (k + m) / k, MIB / 4, "deleted packed objects")
    shard_count = sum(disk["shards"] for disk in store.ask("disk", "list")["disks"])
    near(parts["shard_headers"] / shard_count, 300, 150, "the header of a shard")
    near(parts["other_files"], empty_bytes + FOREIGN_BYTES, overhead_bytes + 0.01 * report["used_bytes"], "other files")
    equal([(row["part"], row["bytes"]) for row in report["advice"] if row["part"] in ("old_versions", "uploads")],
          [("old_versions", 30 * MIB * (k + m) // k), ("uploads", 15 * MIB * (k + m) // k)], "the advice")
    true(all("only copies of deleted files" in row["text"] for row in report["advice"] if row["part"] == "old_versions"), "the warning")


def a_server_on_three_kinds_of_file_system(world):
    server = Single(world, "server", 3)
    for disk, kind in zip(server.disks, ("ext4", "xfs", "btrfs"), strict=True):
        mount_disk(world, disk, 700, kind)
    empty_bytes = df(world.mounts)[1]
    fill_and_compare(server.up(), empty_bytes, 2, 1, overhead_bytes=16 * MIB)  # btrfs keeps blocks that no file shows any more


def six_directories_on_one_file_system(world):
    mount_disk(world, world.folder / "server", 1500)
    server = Single(world, "server", 6).up()
    fill_and_compare(server, 0, 4, 2)
    before = parts_of(server.ask("space"))
    server.lose(server.disks[5])
    report = server.ask("space")
    equal(report["disks_missing"], 1)
    near(parts_of(report)["old_versions"], before["old_versions"] * 5 / 6, MIB / 2, "old versions on the other disks")
    near(report["unexplained_bytes"], 0, 0.01 * report["used_bytes"], "what is not explained")


def separate_roles_on_one_file_system(world):
    mount_disk(world, world.folder / "c", 1500)
    cluster = Cluster(world, voters=3)
    ok(cluster.s3().delete("probe", "probe"))
    fill_and_compare(cluster, 0, 2, 1)


def three_machines(world):
    for number in (1, 3, 5):
        mount_disk(world, world.folder / "c" / f"m{number}", 700)
    cluster = MachineCluster(world, "c", 0)
    ok(cluster.s3().delete("probe", "probe"))
    fill_and_compare(cluster, 0, 4, 2)


def deleted_data_is_followed_until_it_is_free(world):
    mount_disk(world, world.folder / "server", 600)
    server = Single(world, "server", 1).up()
    logged = numbered("logged", 300, 200_000)
    make_bucket(server, "bucket", logged)
    begin_upload(server, "bucket", "parts", 8, 10 * MIB)()
    s3 = server.s3()
    with urllib.request.urlopen(f"http://{server.listen}{s3.presign('GET', '/bucket/parts', 600)}"):  # it keeps the data
        s3.delete_all("bucket", ["parts", *list(logged)[::5]])
        report = server.ask("space")
        equal(parts_of(report)["deleted"], 80 * MIB + 60 * 200_000)
        equal(report["advice"][0]["part"], "deleted")
    report = report_that_matches_df(server, world.mounts)
    parts = parts_of(report)
    true(all(row["part"] != "dead_in_segments" for row in report["advice"]), "dead bytes need no advice")
    equal(parts["current"], 240 * 200_000)
    near(parts["dead_in_segments"], 60 * 200_000, 4 * MIB, "dead bytes outside the open segment")


def a_full_store_is_told_its_largest_part(world):
    mount_disk(world, world.folder / "server", 300)
    server = Single(world, "server", 1).up()
    make_bucket(server, "history", {"key": MIB}, versions=2)
    begin_upload(server, "history", "unfinished", 2, 10 * MIB)
    until("the disk is full", lambda: server.s3().put("history", "key", bytes(MIB)).status == 507, pause_seconds=0)
    first = until("the status has a problem", lambda: server.ask("status")["problems"])[0]
    true(first["text"].startswith("The disks are full. Old versions take") and "the bucket history" in first["text"], str(first))
    print(server.run("status", status=None).stdout)
    equal([row["part"] for row in server.ask("space")["advice"]][:2], ["old_versions", "uploads"])


def a_large_store_is_sampled_in_the_background(world):
    server = Single(world, "server", 2).up("--erasure", "1+0")
    make_bucket(server, "bucket", numbered("a", 8000, 9000) | numbered("large", 3, 10 * MIB), versions=2)
    put_all(server, "bucket", numbered("b", 6000, 9000))
    old_bytes = 8000 * 9000 + 30 * MIB
    current_bytes = old_bytes + 6000 * 9000
    first = server.ask("space")
    equal((first["counting"], parts_of(first)["uncounted"]), (True, old_bytes + current_bytes), "the first answer")
    until("the count has ended", lambda: server.ask("space")["sampled"])
    parts = parts_of(server.ask("space"))
    print(server.run("space").stdout)
    near(parts["old_versions"], old_bytes, 0.02 * old_bytes, "old versions")
    near(parts["current"], current_bytes, 0.02 * current_bytes, "current objects")
    plan = server.up("--erasure", "1+1").ask("bucket", "upgrade", "--wait")
    print(plan["buckets"][0]["result"]["rows_per_second"], "versions a second")
    near(plan["after_bytes"], 2 * (old_bytes + current_bytes), 0.02 * plan["after_bytes"], "the preview of an upgrade")
    equal((plan["buckets"][0]["result"]["done"], server.ask("status")["weak_data_bytes"]), (22_006, 0))


if __name__ == "__main__":
    run_cases("space", [a_server_on_three_kinds_of_file_system, six_directories_on_one_file_system, separate_roles_on_one_file_system,
                        three_machines, deleted_data_is_followed_until_it_is_free, a_full_store_is_told_its_largest_part,
                        a_large_store_is_sampled_in_the_background])
