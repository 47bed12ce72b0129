#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A copy of a store deletes nothing at a remote, and a store that was not copied goes on deleting.

    tests/tiering/tier_ownership.py [CASE...]
"""
import shutil
import subprocess

from tests.harness.counter import NeedsPrivilege
from tests.harness.past_program import program_of
from tests.harness.paths import binary
from tests.harness.store_client import read_metric
from tests.recovery.stores import ACCESS, MIB, SECRET, Cluster, Single, ok, run_cases
from tests.tiering.tiers import FaultLink, boto, equal, is_probe, true, until

RELEASED = "5b02ddc"
CP, RSYNC = ["cp", "-a", "--sparse=always"], ["rsync", "-aSHAX"]
REFLINK = ["cp", "-a", "--reflink=always"]
HELD = "tier_deletions_held"


def is_record(path):
    return "/cairn-probe-owner-" in path


def is_record_put(method, path):
    return method == "PUT" and is_record(path)


def leader_of(store):
    return store.leader() if isinstance(store, Cluster) else store


def await_owned(store):
    until("the store may delete", lambda: 'cairn_tier_owned{class="COLD"} 1' in leader_of(store).page("/metrics")[1])


def await_held(store):
    until("deletions are held", lambda: HELD in store.run("status", "--json", status=None).stdout)


class Tier:
    """Gives the store a class with the objects a, b and c, each in its own bundle."""

    def __init__(self, store):
        self.s3 = boto(store.world.vault)
        self.link = FaultLink(int(store.world.vault.endpoint().rpartition(":")[2]))
        self.s3.create_bucket(Bucket="tier")
        store.run("remote", "add", "far", self.link.url, f"access-key={ACCESS}", f"secret-key={SECRET}")
        store.run("class", "set", "COLD", "--remote", "far", "--bucket", "tier", "--keep-deleted", "0")
        ok(store.s3().request("PUT", "/bucket"))
        for key in "abc":
            ok(store.s3().put("bucket", key, bytes(MIB)))
        store.change_class("bucket", "COLD")
        until("the class is watched", lambda: "cairn_tier_failing" in leader_of(store).page("/metrics")[1])
        if store.program == binary():
            await_owned(store)

    def names(self):
        return [row["Key"] for row in self.s3.list_objects_v2(Bucket="tier")["Contents"]]

    def await_bundles(self, count):
        until(f"{count} bundles are left", lambda: sum(not is_probe(key) for key in self.names()) == count)

    def assert_spared(self, store, key):
        """Deletes at once, before the store can have heard from any other."""
        ok(store.s3().delete("bucket", key))
        await_held(store)
        admin = leader_of(store).admin
        sweeps = read_metric(admin, "cairn_tier_sweeps_total")
        until("the collector has run", lambda: read_metric(admin, "cairn_tier_sweeps_total") >= sweeps + 5)
        equal(self.link.sent("DELETE"), [], "deletions")


def copy_files(source, target, command=CP):
    subprocess.run([*command, f"{source}/.", target], check=True)


def move_by_copying(folder):
    old = folder.rename(folder.with_suffix(".old"))
    copy_files(old, folder)
    shutil.rmtree(old)


def on_image(world, name, image_of=None, kind="ext4"):
    """A stopped server on a new file system, or on an image of another server's."""
    server = Single(world, name, 1)
    image, (disk,) = server.home / "image", server.disks
    if image_of:
        subprocess.run(["sync", "--file-system", image_of.disks[0]], check=True)
        subprocess.run([*CP, image_of.home / "image", image], check=True)
    else:
        subprocess.run(["truncate", "--size", "1G", image], check=True)
        subprocess.run([f"mkfs.{kind}", "-q", image], check=True, capture_output=True)
    disk.mkdir()
    if subprocess.run(["mount", "-o", "loop", image, disk], check=False, capture_output=True).returncode != 0:
        raise NeedsPrivilege(f"there is no loop device, or no {kind}")
    world.mounts.append(disk)
    return server


def copies_with_the_same_inodes_are_recognized(world):
    """The original is switched off. The superblock is the first file on each new file system, so its inode repeats."""
    first = Single(world, "first", 1).up().kill()

    def copied(source, name, command):
        server = on_image(world, name)
        shutil.copy(source.disks[0] / "disk", server.disks[0])
        copy_files(source.disks[0], server.disks[0], command)
        return server
    original = copied(first, "original", CP).up()
    tier = Tier(original)
    original.kill()
    for command in (CP, [*RSYNC, "--inplace"]):
        copy = copied(original, command[0], command)
        equal(*[(server.disks[0] / "disk").stat().st_ino for server in (original, copy)], "the inodes")
        tier.assert_spared(copy.up(), "a")
        true("files were copied" in copy.kill().log(), "the files give it away")


def only_copies_are_held(world, kind, copiers):
    """The original comes back on another device, as after a reboot. It is switched off while its copies run."""
    original = on_image(world, "original", kind=kind)
    (mounted,) = original.disks
    original.disks = [mounted / "store"]
    if kind == "btrfs":
        subprocess.run(["btrfs", "-q", "subvolume", "create", *original.disks], check=True)
    tier = Tier(original.up())
    original.kill()
    subprocess.run(["umount", mounted], check=True)
    elsewhere = on_image(world, "elsewhere", kind=kind)  # takes the free loop device
    subprocess.run(["mount", "-o", "loop", original.home / "image", mounted], check=True)
    await_owned(original.up())
    true(HELD not in original.kill().log(), "no alarm")
    copy_files(original.disks[0], elsewhere.disks[0], RSYNC)
    copies = [elsewhere]
    for command in copiers:
        copies.append(Single(world, command[0], 1))
        copies[-1].disks = [mounted / command[0]]
        subprocess.run([*command, *original.disks, *copies[-1].disks], check=True)
    for copy in copies:
        tier.assert_spared(copy.up(), "a")
        true("files were copied" in copy.kill().log(), f"the files give {copy.disks} away")


def copies_on_xfs_are_recognized(world):
    only_copies_are_held(world, "xfs", [REFLINK])


def copies_and_snapshots_on_btrfs_are_recognized(world):
    only_copies_are_held(world, "btrfs", [REFLINK, ["btrfs", "-q", "subvolume", "snapshot"]])


def an_image_and_its_original_stop_until_one_is_chosen(world):
    original = on_image(world, "original").up()
    tier = Tier(original)
    image = on_image(world, "image", image_of=original.kill())
    original.up()
    tier.assert_spared(image.up(), "a")
    tier.assert_spared(original, "b")
    true("files were copied" not in image.log(), "only the remote can tell")
    ok(original.s3().get("bucket", "a"))
    ok(image.s3().get("bucket", "b"))
    true("--yes" in original.run("class", "claim", status=2).stderr, "a claim needs a confirmation")
    true(original.ask("class", "claim", "--yes")["was_held"], "the claim")
    tier.await_bundles(2)
    ok(original.s3().get("bucket", "a"))
    equal([HELD in store.advice("notices") for store in (original, image)], [False, True], "who is held")


def crashes_and_a_new_disk_raise_no_alarm(world):
    server = Single(world, "server", 3).up()
    tier = Tier(server)
    tier.link.hold(is_record_put)
    server.up()
    until("the record is noted, but not written", lambda: tier.link.held)
    late = tier.link.held[0]
    server.kill()
    tier.link.hold(lambda _, path: path is late[1])
    move_by_copying(server.disks[0])
    await_owned(server.up())
    server.kill()
    tier.link.release()
    server.up()
    for key in "abc":
        ok(server.s3().delete("bucket", key))
    tier.await_bundles(0)
    server.insist("class", "remove", "COLD")
    server.run("remote", "add", "renamed", tier.link.url, f"access-key={ACCESS}", f"secret-key={SECRET}")
    server.run("class", "set", "COLD", "--remote", "renamed", "--bucket", "tier")
    await_owned(server.up())
    true(HELD not in server.log(), "no alarm")


def a_claim_overrides_a_full_remote_and_a_damaged_record(world):
    server = Single(world, "server", 1).up()
    tier = Tier(server)
    record = next(key for key in tier.names() if is_record(f"/{key}"))
    for key, left, cause in (("a", 2, "InsufficientStorage"), ("b", 1, "newer release")):
        server.kill()
        if key == "a":
            tier.link.refuse(lambda method, _: method == "PUT")
        else:
            tier.link.heal()
            tier.s3.put_object(Bucket="tier", Key=record, Body=b"noise")
        ok(server.up().s3().delete("bucket", key))
        true(cause in until("the status says why", lambda: server.advice("notices").get("tier_owner_unknown"))["text"], cause)
        equal(read_metric(server.admin, "cairn_tier_owned"), 0, "the permit")
        server.run("class", "claim", "--yes")
        tier.await_bundles(left)


def an_upgrade_raises_no_alarm_and_an_older_copy_does(world):
    server, copy = Single(world, "server", 1), Single(world, "copy", 1)
    server.program = program_of(RELEASED)
    tier = Tier(server.up())
    copy_files(server.kill().disks[0], copy.disks[0])
    server.program = binary()
    tier.link.refuse(lambda method, path: method == "GET" and is_record(path), 403, "AccessDenied")  # keys that may list only a prefix
    await_owned(server.up())
    tier.link.heal()
    true(HELD not in server.kill().log(), "no alarm")
    tier.assert_spared(copy.up(), "a")
    true("files were copied" in copy.log(), "the inodes of the earlier release count")


def only_a_majority_of_copied_voters_is_a_copy(world):
    cluster = Cluster(world, voters=3, program=program_of(RELEASED))
    tier = Tier(cluster)
    for member in cluster.members():
        member.kill().program = cluster.program = binary()
        member.start(*cluster.join_option()).ready()
        if member is cluster.voters[-1]:
            until("a repack is refused", lambda: "need level 12" in cluster.run("batch", "repack", "s3://bucket", status=1).stderr)
    await_owned(cluster)
    former = cluster.leader().kill()
    move_by_copying(former.data)
    cluster.leader()
    former.start().ready()
    cluster.settle()
    cluster.add_voter()
    cluster.remove_voter(cluster.leader())
    await_owned(cluster)
    true(HELD not in cluster.advice("notices"), "no alarm after an upgrade, elections, a moved voter and a replaced one")
    for voter in cluster.voters:
        voter.kill()
    for voter in cluster.voters:
        move_by_copying(voter.data)
        voter.start()
    cluster.settle()
    tier.assert_spared(cluster, "a")
    cluster.run("class", "claim", "--yes")
    tier.await_bundles(2)


if __name__ == "__main__":
    run_cases("tier_ownership", [
        copies_with_the_same_inodes_are_recognized, an_image_and_its_original_stop_until_one_is_chosen,
        copies_on_xfs_are_recognized, copies_and_snapshots_on_btrfs_are_recognized,
        crashes_and_a_new_disk_raise_no_alarm, a_claim_overrides_a_full_remote_and_a_damaged_record,
        an_upgrade_raises_no_alarm_and_an_older_copy_does, only_a_majority_of_copied_voters_is_a_copy,
    ])
