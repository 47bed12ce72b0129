#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Directories that are not what statfs() says: subvolumes, datasets, partitions, quotas, caps, and file systems that lack something.

    tests/recovery/file_systems.py [CASE...]

The file systems are real. ZFS is zfs-fuse, not the kernel's OpenZFS.
"""
import ctypes
import os
import random
import shutil
import subprocess
from pathlib import Path

from tests.harness.counter import NeedsPrivilege, NotApplicable, Skip, equal, true
from tests.harness.store_client import http
from tests.harness.waiting import until
from tests.recovery.machine_cluster import MachineCluster
from tests.recovery.model import Model, delete_prefix
from tests.recovery.servers import fill
from tests.recovery.stores import MIB, Single, ok, run_cases, says

GIB = 1 << 30
CLONE_NEWNS = 0x20000
HIDDEN = "df does not show"


def shell(*words):
    if shutil.which(words[0]) is None:
        raise Skip(f"{words[0]} is not installed")
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True, check=False)
    true(done.returncode == 0, f"{words}: {done.stdout}{done.stderr}")
    return done.stdout.strip()


def new_image(world, size):
    if os.geteuid() != 0 or not os.path.exists("/dev/loop-control"):
        raise NeedsPrivilege("it needs root and loop devices")
    image = world.folder / world.unique_name("image")
    shell("truncate", "-s", size, image)
    return image


def mount(world, path, *words):
    path.mkdir(parents=True, exist_ok=True)
    shell(*words, path)
    world.mounts.append(path)


def mount_btrfs(world, path, size="8G"):
    image = new_image(world, size)
    shell("mkfs.btrfs", "-q", image)
    mount(world, path, "mount", "-o", "loop", image)
    return path


def subvolume(path):
    shell("btrfs", "subvolume", "create", path)
    return path


def start_zfs(world):
    """The daemon's socket and state are in a mount namespace of this process, apart from any ZFS of the machine."""
    image = new_image(world, "2G")
    if shutil.which("zfs-fuse") is None:
        raise Skip("zfs-fuse is not installed")
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        raise NeedsPrivilege("this user may not create a mount namespace")
    shell("mount", "--make-rprivate", "/")
    for folder in ("/run", "/var/lib/zfs"):
        mount(world, Path(folder), "mount", "-t", "tmpfs", "tmpfs")
    Path("/run/lock").mkdir()
    daemon = subprocess.Popen(["zfs-fuse", "--no-daemon", "--no-kstat-mount"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    world.cleanup.callback(daemon.wait)
    world.cleanup.callback(daemon.kill)
    until("zfs-fuse listens", Path("/run/zfs/zfs_socket").exists)
    shell("zpool", "create", "-m", "none", "tank", image)


def with_objects(store):
    model = Model(store, random.Random(1))
    model.work(20)
    return model


def minio_metric(server, name):
    text = http(f"http://{server.listen}/minio/v2/metrics/cluster")[1]
    return int(next(line for line in text.splitlines() if line.startswith(f"minio_cluster_capacity_{name}_bytes")).split()[-1])


# ---- pools ----

def assert_one_device(server, size_bytes, spaces):
    """Every report of capacity and of tolerance."""
    server.up(env={"MINIO_PROMETHEUS_AUTH_TYPE": "public"})
    true("they fail together" in server.log(), f"the start warns: {server.log()}")
    status, space = server.ask("status"), server.ask("space")
    sizes = {"status": status["capacity"]["size_bytes"], "media": sum(row["total_bytes"] for row in status["media"]),
             "space": space["size_bytes"], "MinIO's metric": minio_metric(server, "raw_total"),
             "the metric of media": sum(int(line.split()[-1]) for line in server.page("/metrics")[1].splitlines()
                                        if line.startswith("cairn_medium_total_bytes"))}
    for report, size in sizes.items():
        true(size_bytes * 0.8 < size <= size_bytes, f"{report} shows {size} bytes of {size_bytes}")
    usable = status["capacity"]["usable_bytes"]
    true(abs(minio_metric(server, "usable_total") - usable) < usable / 20, "MinIO's usable capacity is that of the status")
    equal((space["filesystems"], len({disk["filesystem"] for disk in status["disks"]})), (spaces, spaces), "file systems")
    equal((status["tolerance"]["data"]["disks"], status["tolerance"]["service"]["disks"]), (0, 0), "disks that may fail")
    true("shared_device" in server.advice("notices"), "the status gives the cause")


def subvolumes_of_btrfs_are_one_disk(world):
    server = Single(world, "s", 0)
    pool = mount_btrfs(world, server.home / "pool")
    server.disks = [subvolume(pool / f"d{number}") for number in range(6)]
    assert_one_device(server, 8 * GIB, spaces=1)


def datasets_of_zfs_are_one_disk(world):
    start_zfs(world)
    server = Single(world, "s", 3)
    for disk in server.disks:
        shell("zfs", "create", "-o", f"mountpoint={disk}", f"tank/{disk.name}")
        world.mounts.append(disk)
    assert_one_device(server, 2 * GIB, spaces=1)
    with_objects(server).check()


def partitions_fail_together_but_have_their_own_space(world):
    server = Single(world, "s", 2)
    loop = shell("losetup", "--find", "--show", "--partscan", new_image(world, "2G"))
    world.cleanup.callback(shell, "losetup", "--detach", loop)
    sectors = GIB // 512
    for index, disk in enumerate(server.disks):
        shell("addpart", loop, index + 1, index * sectors, sectors)
        major, minor = Path(f"/sys/class/block/{Path(loop).name}p{index + 1}/dev").read_text().split(":")
        node = world.folder / f"partition{index}"
        shell("mknod", node, "b", major, minor.strip())
        shell("mkfs.ext4", "-q", node)
        mount(world, disk, "mount", node)
    assert_one_device(server, 2 * GIB, spaces=2)


def separate_file_systems_are_separate_disks(world):
    server = Single(world, "s", 3)
    for disk in server.disks:
        mount_btrfs(world, disk, "1G")
    status = server.up().ask("status")
    equal((status["capacity"]["size_bytes"], status["tolerance"]["data"]["disks"]), (3 * GIB, 1), "the size, and the disks that may fail")
    true("shared_device" not in server.advice("notices") and "fail together" not in server.log(), "there is no warning")
    equal([file for disk in server.disks for file in disk.glob("ballast*")], [], "ballast without any quota")


# ---- limits ----

def is_short_outage(store, status, cause):
    """The manual's: the database has met a hidden quota. It must end by itself."""
    return status == 503 and cause == HIDDEN and "Disk quota exceeded" in store.log()


def fill_until_named(model, size, cause):
    """A checkpoint or a compaction may make room again after a refusal."""
    store = model.store

    def advice():
        status = store.ask("status")
        return {row["id"]: row["text"] for row in status["problems"] + status["notices"]}

    def is_named():
        refusal = fill(model, size)
        if is_short_outage(store, refusal, cause):
            return False
        equal(refusal, 507, f"the refusal of {size} bytes")
        return cause in advice().get("space_limit", "")
    until(lambda: f"the status names {cause}: {advice()}", is_named)
    equal({disk["state"] for disk in store.ask("disk", "list")["disks"]} - {"online", "full"}, set(), "the states of failed disks")


def assert_survives_limit(store, restart, cause, sizes=(4 * MIB, 7000, 900), make_room=lambda: None):
    model = with_objects(store)
    for size in sizes:
        fill_until_named(model, size, cause)
    victim = model.pick(lambda version: version.key.startswith("fill"))

    def is_deleted():
        answer = store.s3().delete("plain", victim.key)
        if is_short_outage(store, answer.status, cause):
            return False
        ok(answer)
        return True
    until("the full store accepts a delete", is_deleted)
    victim.is_deleted = True
    restart()
    model.check()
    fill_until_named(model, sizes[0], cause)
    delete_prefix(store.s3(), "plain", "fill")
    make_room()
    until("writes are accepted again", lambda: store.s3().put("plain", "again", os.urandom(MIB)).status == 200)


def set_quota(share, size):
    shell("btrfs", "quota", "enable", share)
    shell("btrfs", "qgroup", "limit", size, share)


def set_hidden_quota(share, size):
    """A quota on a parent group, which Cairn cannot read."""
    shell("btrfs", "quota", "enable", share)
    shell("btrfs", "qgroup", "create", "1/1", share)
    shell("btrfs", "qgroup", "assign", "--no-rescan", f"0/{shell('btrfs', 'inspect-internal', 'rootid', share)}", "1/1", share)
    shell("btrfs", "quota", "rescan", "-w", share)
    shell("btrfs", "qgroup", "limit", size, "1/1", share)


def in_a_subvolume(world, limit, size, disks=1):
    server = Single(world, "s", 0)
    share = subvolume(mount_btrfs(world, server.home / "pool") / "share")
    limit(share, size)
    server.disks = [share / f"d{number}" for number in range(disks)]
    return server.up()


def a_server_survives_the_quota_of_its_subvolume(world):
    server = in_a_subvolume(world, set_quota, "150M", disks=3)
    true(server.ask("status")["capacity"]["size_bytes"] <= 150 * MIB, "the quota is the size, and counts once")
    assert_survives_limit(server, server.up, "btrfs subvolume")


def raise_hidden_quota(server):
    shell("btrfs", "qgroup", "limit", "1G", "1/1", server.disks[0])
    (server.disks[0] / "limit").unlink()


def a_server_survives_a_hidden_quota(world):
    server = in_a_subvolume(world, set_hidden_quota, "150M")
    assert_survives_limit(server, server.up, HIDDEN)
    raise_hidden_quota(server)
    until("the larger quota is used", lambda: server.s3().put("plain", "large", os.urandom(160 * MIB)).status == 200)


def metadata_bytes(disk):
    """du goes on, but fails, if a file is deleted meanwhile."""
    return int(subprocess.run(["du", "-sb", disk / "metadata"], capture_output=True, check=False).stdout.split()[0])


def the_metadata_survives_a_hidden_quota(world):
    """Inline objects free their space only with a compaction and the checkpoint after it, which take over a minute."""
    def await_compaction():
        until("the metadata has shrunk", lambda: metadata_bytes(server.disks[0]) < 4 * MIB, 180)
    server = in_a_subvolume(world, set_hidden_quota, "60M")
    assert_survives_limit(server, server.up, HIDDEN, sizes=(3500,), make_room=await_compaction)


def scattered_deletes_free_the_metadata(world):
    """The objects that stay share their files with the deleted ones."""
    def stays_full():
        """A start absorbs the log, which makes some room."""
        stored_count = len(model.versions)
        server.up()
        equal(fill(model, 3500), 507, "the refusal")
        return len(model.versions) - stored_count < 200

    server = Single(world, "s", 1, "--dir-limit", "128MiB").up()
    model = with_objects(server)
    until("the store stays full", stays_full, 300)
    full_bytes = metadata_bytes(server.disks[0])
    filled = [version for version in model.versions if version.key.startswith("fill")]
    deleted = [version.key for number, version in enumerate(filled) if number % 10 != 0]
    for first in range(0, len(deleted), 1000):
        server.s3().delete_all("plain", deleted[first:first + 1000])
    until("the metadata has shrunk", lambda: metadata_bytes(server.disks[0]) < full_bytes / 4, 180)
    until("writes are accepted again", lambda: server.s3().put("plain", "again", os.urandom(3500)).status == 200)
    s3 = server.s3()
    for version in filled[::10]:
        version.check(s3)


def await_checkpoint(server):
    def checkpoints():
        return set((server.disks[0] / "metadata").glob("checkpoint-*"))
    before = checkpoints()
    until("a checkpoint has replaced the last one", lambda: checkpoints() and not checkpoints() & before, 180)


def a_compaction_without_room_makes_nothing_worse(world):
    """A cap never reports less than a part of the reserve, so this needs a real file system."""
    server = Single(world, "s", 1)
    world.mount(server.disks[0], 400)
    s3 = server.up().s3()
    ok(s3.make_bucket("plain"))
    ok(s3.make_bucket("versions"))
    ok(s3.request("PUT", "/versions", query="versioning",
                  body=b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))
    ok(s3.put("versions", "key", b"bytes"))
    keys = [f"key{number}" for number in range(1200)]
    for key in keys:
        ok(s3.put("plain", key, os.urandom(3500)))

    await_checkpoint(server)
    reserve_bytes = 400 * MIB // 20
    shell("fallocate", "--length", shutil.disk_usage(server.disks[0]).free - reserve_bytes * 58 // 100, server.disks[0] / "other")
    until("the metadata is full", lambda: "metadata_full" in server.log())
    s3 = server.s3()
    for key in keys[::3]:
        ok(s3.delete("plain", key))
    await_checkpoint(server)
    equal(server.s3().request("DELETE", "/versions/key").status, 204, "a delete marker")


def the_room_of_the_log_goes_to_the_compaction(world):
    """The few objects that stay can be copied only after a checkpoint has freed the log. By then, nothing is deleted any more."""
    server = Single(world, "s", 1)
    world.mount(server.disks[0], 400)
    s3 = server.up().s3()
    ok(s3.make_bucket("plain"))
    bodies = {f"key{number}": os.urandom(3500) for number in range(2000)}
    for key, body in bodies.items():
        ok(s3.put("plain", key, body))
    await_checkpoint(server)
    s3 = server.s3()
    for _ in range(500):
        ok(s3.put("plain", "overwritten", os.urandom(3500)))
    reserve_bytes = 400 * MIB // 20
    shell("fallocate", "--length", shutil.disk_usage(server.disks[0]).free - reserve_bytes * 56 // 100, server.disks[0] / "other")
    until("the metadata is full", lambda: "metadata_full" in server.log())
    keys = list(bodies)
    for first in range(0, len(keys), 1000):
        s3.delete_all("plain", keys[first + 50:first + 1000])
    until("the metadata has shrunk", lambda: metadata_bytes(server.disks[0]) < 4 * MIB, 240)
    s3 = server.s3()
    for key in keys[:50] + keys[1000:1050]:
        true(ok(s3.get("plain", key)).body == bodies[key], f"{key} has stayed")


def a_server_stops_at_its_cap(world):
    server = Single(world, "s", 3, "--dir-limit", "128MiB").up()
    equal(server.ask("status")["capacity"]["size_bytes"], 3 * 128 * MIB, "the size")
    assert_survives_limit(server, server.up, "--dir-limit")


def a_cap_below_what_is_stored_loses_nothing(world):
    server = Single(world, "s", 2).up()
    model = with_objects(server)
    for _ in range(50):
        model.put(server.s3(), "plain", model.name("fill"), [4 * MIB], {})
    server.up(env={"CAIRN_DIR_LIMIT": "128MiB"})
    equal([server.s3().put("plain", "more", os.urandom(size)).status for size in (MIB, 100)], [507, 507], "the refusals")
    fill_until_named(model, MIB, "--dir-limit")
    model.check()
    delete_prefix(server.s3(), "plain", "fill")
    until("writes are accepted again", lambda: server.s3().put("plain", "again", os.urandom(MIB)).status == 200)


def a_large_store_beyond_its_cap_takes_delete_markers(world):
    """Clones of one file stand for 30 GiB of data."""
    server = Single(world, "s", 1)
    mount_btrfs(world, server.disks[0])
    ok(server.up().s3().make_bucket("versions"))
    ok(server.s3().request("PUT", "/versions", query="versioning",
                           body=b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))
    ok(server.s3().put("versions", "key", b"bytes"))
    shell("dd", "if=/dev/zero", f"of={server.disks[0]}/filler", "bs=1M", "count=128", "conv=fsync")
    for number in range(240):
        shell("cp", "--reflink=always", server.disks[0] / "filler", server.disks[0] / f"clone{number}")
    server.up(env={"CAIRN_DIR_LIMIT": "1GiB"})
    until("small writes are refused", lambda: server.s3().put("versions", "more", b"bytes").status == 507)
    equal(server.s3().request("DELETE", "/versions/key").status, 204, "the delete")


def a_disk_that_returns_keeps_its_cap(world):
    server = Single(world, "s", 3)
    target, link = server.disks[2], server.home / "link"
    target.mkdir(parents=True, exist_ok=True)
    link.symlink_to(target)
    server.disks[2] = link
    server.options.extend(["--dir-limit", f"128MiB:{link}"])
    server.up().kill()
    away = target.rename(world.folder / "away")
    server.up()
    away.rename(target)

    def sizes():
        return [disk["total_bytes"] for disk in server.ask("disk", "list")["disks"] if disk["state"] == "online"]
    until("the disk is back", lambda: len(sizes()) == 3 and all(sizes()))
    equal(min(sizes()), 128 * MIB, "its size")


def caps_do_not_exceed_their_pool(world):
    server = Single(world, "s", 3, "--dir-limit", "1GiB")
    world.mount(server.home, 900)
    server.up()
    until("each disk has been measured with the others", lambda: server.ask("status")["capacity"]["size_bytes"] <= 900 * MIB)


def a_wrong_cap_is_refused(world):
    for value, cause in (("1MiB", "at least 128MiB"), ("much", "at least 128MiB"), ("1GiB:/elsewhere", "matches none")):
        says(world.run("server", "--dir-limit", value, world.folder / "d", status=2), cause)


def assert_cluster_survives(world, prepare, cause):
    class Limited(MachineCluster):
        def prepare(self, machine):
            machine.words = lambda: type(machine).words(machine)[:-2]  # without --metadata-dir, the voter is on the limited disks
            prepare(machine)

    def restart():
        for machine in cluster.nodes:
            machine.kill()
        cluster.start_all()
        for machine in cluster.nodes:
            machine.ready()
        until("all disks are back", lambda: sum(disk["online"] for row in cluster.listing() for disk in row["disks"]) == 6)
        until("the gateway reaches them", lambda: cluster.s3().put("plain", "fill-probe", os.urandom(MIB)).status in (200, 507))
    cluster = Limited(world, "c", 0)
    assert_survives_limit(cluster, restart, cause)
    return cluster


def in_subvolumes(world, limit):
    def prepare(machine):
        share = subvolume(mount_btrfs(world, machine.home / "pool") / "share")
        limit(share, "200M")
        machine.disks = [share / "d1", share / "d2"]
    return prepare


def a_cluster_stops_at_its_caps(world):
    cluster = assert_cluster_survives(world, lambda machine: machine.options.extend(["--dir-limit", "128MiB"]), "--dir-limit")
    equal([row["size_bytes"] for row in cluster.listing()], [256 * MIB] * 3, "the machines' sizes")


def a_cap_in_the_file_names_a_directory_as_it_was_given(world):
    def prepare(machine):
        (machine.home / "link").symlink_to(machine.home)
        machine.disks = [machine.home / "link" / "d1", machine.home / "d2"]
        (machine.home / "cairn.ini").write_text(f"[server]\ndir-limit = 128MiB\ndir-limit = 256MiB:{machine.disks[0]}\n")
        machine.options.extend(["--config", machine.home / "cairn.ini", "--medium", "ssd", "--medium", f"nvme:{machine.disks[0]}"])

    class Linked(MachineCluster):
        def prepare(self, machine):
            prepare(machine)
    server = Single(world, "s", 0)
    prepare(server)
    equal(server.up().ask("status")["capacity"]["size_bytes"], 384 * MIB, "a single server's size")
    cluster = Linked(world, "c", 0)
    equal([row["size_bytes"] for row in cluster.listing()], [384 * MIB] * 3, "the machines' sizes")
    equal(sorted(disk["medium"] for disk in cluster.ask("disk", "list")["disks"]), ["nvme"] * 3 + ["ssd"] * 3, "the media")


def a_cluster_survives_its_quotas(world):
    cluster = assert_cluster_survives(world, in_subvolumes(world, set_quota), "btrfs subvolume")
    true(all(row["size_bytes"] <= 200 * MIB for row in cluster.listing()), "a machine's quota counts once")
    equal(cluster.ask("status")["tolerance_basis"]["disks_per_device"], 2, "disks that fail together")


def a_cluster_survives_hidden_quotas(world):
    assert_cluster_survives(world, in_subvolumes(world, set_hidden_quota), HIDDEN)


def a_voter_survives_the_quota_of_its_own_directory(world):
    class Limited(MachineCluster):
        def prepare(self, machine):
            share = subvolume(mount_btrfs(world, machine.home / "pool") / "share")
            set_quota(share, "40M")
            machine.words = lambda: [*type(machine).words(machine)[:-1], share]
    model = with_objects(Limited(world, "c", 0))
    fill_until_named(model, 3500, "btrfs subvolume")
    model.check()
    delete_prefix(model.store.s3(), "plain", "fill")


# ---- what a file system lacks ----

def unstable_inodes_are_named_and_fence_nothing(world):
    server = Single(world, "s", 1)
    below = new_image(world, "0").with_name("below")
    below.mkdir()
    if " 2.33." not in shell("mergerfs", "-V"):
        raise NotApplicable("later versions of mergerfs always have stable inode numbers")
    mount(world, server.disks[0], "mergerfs", "-o", "minfreespace=1M", below)
    model = with_objects(server.up())
    true("use_ino" in server.log(), f"the start gives the remedy: {server.log()}")
    superblock = server.disks[0] / "disk"
    inode = superblock.stat().st_ino

    def is_renumbered():
        shell("mount", "-i", "-o", "remount", server.disks[0])  # drops the unused inodes of this file system only
        return superblock.stat().st_ino != inode
    until("the superblock has another inode number", is_renumbered)
    model.put(server.s3(), "plain", "large", [80 * MIB], {})  # each new segment checks the disk's identity
    model.check()
    true("disk_fenced" not in server.log(), server.log())


if __name__ == "__main__":
    run_cases("file_systems", [
        subvolumes_of_btrfs_are_one_disk, datasets_of_zfs_are_one_disk, partitions_fail_together_but_have_their_own_space,
        separate_file_systems_are_separate_disks, a_server_survives_the_quota_of_its_subvolume, a_server_survives_a_hidden_quota,
        the_metadata_survives_a_hidden_quota, scattered_deletes_free_the_metadata, a_compaction_without_room_makes_nothing_worse,
        the_room_of_the_log_goes_to_the_compaction,
        a_server_stops_at_its_cap, a_cap_below_what_is_stored_loses_nothing, caps_do_not_exceed_their_pool, a_wrong_cap_is_refused,
        a_cluster_stops_at_its_caps, a_cluster_survives_its_quotas, a_cap_in_the_file_names_a_directory_as_it_was_given,
        a_cluster_survives_hidden_quotas, a_voter_survives_the_quota_of_its_own_directory, unstable_inodes_are_named_and_fence_nothing,
        a_large_store_beyond_its_cap_takes_delete_markers, a_disk_that_returns_keeps_its_cap,
    ])
