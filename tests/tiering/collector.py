#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A bundle is deleted from its remote once nothing can need it, and no sooner."""

from tests.harness.preload import shifted_clock
from tests.tiering.move_checks import assert_bodies, await_bundles, await_held, await_sweeps, delete_all, only
from tests.tiering.tier_world import MIB, CairnRemote, ClusterStore, equal, has, run_cases, tiered, true, until


def move_and_delete(store, key="key", to="COLD"):
    store.put(key, MIB)
    store.move(f"bucket/{key}", to)
    delete_all(store, [key])


def clones_and_snapshots_keep_a_bundle(world):
    store, remote = tiered(world, "--keep-deleted", "0")
    bodies = {"large": store.put("large", MIB), "small": store.put("small", 20_000)}
    store.ask("bucket", "clone", "bucket", "hot", "--wait")
    store.move()
    store.ask("bucket", "clone", "bucket", "clone", "--wait")
    store.ask("bucket", "snapshot", "bucket", "snapshot", "--wait")
    for deleted, left in (("bucket", "clone"), ("clone", "snapshot")):
        delete_all(store, bodies, deleted)
        move_and_delete(store, "witness")
        await_bundles(store, remote, 2)
        assert_bodies(store, bodies, left)
    store.move("snapshot", "STANDARD")
    await_bundles(store, remote, 0)
    for bucket in ("hot", "snapshot"):
        assert_bodies(store, bodies, bucket)


def a_read_keeps_a_bundle(world):
    store, remote = tiered(world, "--keep-deleted", "0")
    body = store.put("key", 60 * MIB)
    store.move()
    stream = store.boto.get_object(Bucket="bucket", Key="key")["Body"]
    delete_all(store, ["key"])
    await_sweeps(store.admin)
    true(stream.read() == body, "the download is complete")
    await_bundles(store, remote, 0)


def a_wrong_clock_does_not_end_the_delay(world):
    store, remote = tiered(world)
    move_and_delete(store)
    await_sweeps(store.admin)
    store.stop()
    remote.stop()
    clock = shifted_clock(world.base, 30 * 86400)
    remote_ahead = world.up(remote.disks, s3=f"127.0.0.1:{remote.port}", env=clock)  # otherwise it would refuse the store's signatures
    ahead = world.up(store.disks, env=clock)
    await_sweeps(f"127.0.0.1:{ahead.admin_port}")
    ahead.stop()
    remote_ahead.stop()
    remote.start()
    store.start()
    await_sweeps(store.admin)
    equal(remote.link.sent("DELETE"), [], "deletions")
    store.define("--keep-deleted", "1s")
    await_bundles(store, remote, 0)


def a_put_that_arrives_late_is_deleted(world):
    """The test's own PUT stands in for the late one."""
    store, remote = tiered(world, "--keep-deleted", "0")
    store.put("key", MIB)
    remote.link.refuse(only("PUT"), 504, "GatewayTimeout")
    store.move(status=1)
    key = until("the first deletion", lambda: remote.link.sent("DELETE"))[0].removeprefix("/tier/")
    await_sweeps(store.admin)
    equal(len(remote.link.sent("DELETE")), 1, "deletions during the first day")
    remote.boto.put_object(Bucket="tier", Key=key, Body=b"late")
    store.stop()
    store.args = ("--lifecycle-day", "1s")
    store.start()
    await_bundles(store, remote, 0)


def a_failing_remote_holds_up_no_other(world):
    store, remote = tiered(world, "--keep-deleted", "0")
    other = CairnRemote(world, name="other")
    store.connect(other, name="other")
    store.define("--keep-deleted", "0", name="OTHER", remote="other")
    remote.link.hold(only("DELETE"))
    move_and_delete(store)
    await_held(remote)
    move_and_delete(store, to="OTHER")
    until("the other tier is empty", lambda: not other.bundles())
    remote.link.refuse(only("DELETE"), 403, "AccessDenied")
    remote.link.release()
    until("the refusal is logged", lambda: "tier_delete_failed" in store.log)
    remote.link.heal()
    await_bundles(store, remote, 0)


def backups_keep_bundles(world):
    store, remote = tiered(world, "--keep-deleted", "0", store_type=lambda world: ClusterStore(world, voters=1, gateways=1))
    keys = dict(zip(("CAIRN_ACCESS_KEY", "CAIRN_SECRET_KEY", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), store.keys + remote.keys,
                    strict=True))

    def back_up(status=0):
        done = world.cairn("metadata", "backup", "--to", "s3://backups/site", "--endpoint", remote.url, "--admin", store.admin, env=keys)
        equal(done.returncode, status, done.stderr)
        return done.stdout

    def assert_kept(count):
        await_sweeps(store.admin)
        equal(len(remote.bundles()), count, "bundles")

    back_up(status=1)
    equal(store.ask("metadata", "backup-destinations")["destinations"], [], "destinations after a backup to a missing bucket")
    remote.boto.create_bucket(Bucket="backups")
    for key in ("first", "second"):
        store.put(key, MIB)
    store.move()
    has(back_up(), "--keep")
    oldest = next(key for key in remote.bundles("backups") if "/backups/" in key)
    delete_all(store, ["first"])
    assert_kept(2)
    back_up()
    delete_all(store, ["second"])
    assert_kept(2)
    remote.boto.delete_object(Bucket="backups", Key=oldest)
    back_up()
    await_bundles(store, remote, 1)
    assert_kept(1)
    name = f"{remote.url}/backups/site/"
    has(store.text("metadata", "backup-destinations"), name)
    has(store.text("class", "list"), f"a metadata backup in {name}")
    has(store.text("metadata", "forget-backups", "elsewhere", status=1), "no such backup destination")
    has(store.text("metadata", "forget-backups", "x" * 2000, status=1), "1024")
    has(store.text("recovery", "backup", "--forget", name), name)
    await_bundles(store, remote, 0)


CASES = (clones_and_snapshots_keep_a_bundle, a_read_keeps_a_bundle, a_wrong_clock_does_not_end_the_delay,
         a_put_that_arrives_late_is_deleted, a_failing_remote_holds_up_no_other, backups_keep_bundles)

if __name__ == "__main__":
    run_cases("tiering_collector", {case.__name__: case for case in CASES})
