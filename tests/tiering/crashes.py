#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Kills the server at the steps of the tables in features/tiering/README.md. Nothing may be lost, and nothing may stay behind."""
import os

from tests.tiering.move_checks import (assert_bodies, assert_class, await_bundles, await_held, await_no_local_data, await_sweeps,
                                       delete_all, only, put_many, start_move)
from tests.tiering.tier_world import MIB, equal, put_parts, run_cases, tiered, until


def quick_tier(world):
    return tiered(world, "--keep-deleted", "0", options=("--lifecycle-day", "2s"))


def crash(store, remote):
    """A request that the link holds is lost."""
    store.kill()
    remote.link.cut()
    remote.link.heal()
    store.start()


def assert_completed(store, remote, job, bodies):
    store.ask("job", "wait", job)
    assert_class(store, "COLD")
    await_no_local_data(store)
    until("only live bundles are left", lambda: (tier := store.tier())["bundles"] == len(remote.bundles()) and not tier["deleted_bundles"])
    equal(store.tier()["live_bytes"], sum(map(len, bodies.values())), "live bytes")
    assert_bodies(store, bodies)
    store.ask("fsck")
    delete_all(store, bodies)
    await_bundles(store, remote, 0)


def move_killed_before(world, verb):
    store, remote = quick_tier(world)
    bodies = put_many(store, 1, 2 * MIB, "large/") | put_many(store, 20, 5000)
    remote.link.hold(only(verb))
    job = start_move(store)
    await_held(remote)
    assert_class(store, "STANDARD")
    crash(store, remote)
    assert_completed(store, remote, job, bodies)


def move_1_row_opened(world):
    move_killed_before(world, "PUT")


def move_2_and_3_stored(world):
    """Step 3 only reads, so it leaves the same state as step 2."""
    move_killed_before(world, "GET")


def move_4_some_versions_moved(world):
    """The kill races with the remaining commands. If they win, this repeats the case of step 5."""
    store, remote = quick_tier(world)
    bodies = put_many(store, 990, 1100)
    remote.link.hold(only("GET"))
    job = start_move(store)
    await_held(remote)
    remote.link.release()
    until("a version has moved", lambda: store.boto.head_object(Bucket="bucket", Key=min(bodies)).get("StorageClass"), pause_seconds=0.001)
    crash(store, remote)
    print("moved before the kill:", store.tier()["live_bytes"] // 1100)
    assert_completed(store, remote, job, bodies)


def move_5_half_of_a_version_moved(world):
    store, remote = quick_tier(world)
    parts = [os.urandom(5 * MIB) for _ in range(3)]
    put_parts(store.boto, "bucket", "key", parts)
    remote.link.hold(lambda *request: only("PUT")(*request) and len(remote.link.sent("PUT")) > 1)
    job = start_move(store)
    await_held(remote)
    assert_class(store, "STANDARD")
    assert_bodies(store, {"key": b"".join(parts)})
    crash(store, remote)
    assert_completed(store, remote, job, {"key": b"".join(parts)})
    equal(len(remote.link.sent("PUT")), len(parts) + 1, "uploads")


def move_back_half_done(world):
    store, remote = quick_tier(world)
    parts = [os.urandom(5 * MIB) for _ in range(2)]
    put_parts(store.boto, "bucket", "key", parts)
    store.move()
    last = remote.link.sent("PUT")[-1]
    remote.link.hold(lambda _method, path: path == last)
    job = start_move(store, to="STANDARD")
    await_held(remote)
    crash(store, remote)
    store.ask("job", "wait", job)
    await_bundles(store, remote, 0)
    assert_bodies(store, {"key": b"".join(parts)})


def delete_1_and_2_closed_and_dated(world):
    store, remote = quick_tier(world)
    store.define("--keep-deleted", "1d")
    bodies = {"key": store.put("key", MIB)}
    remote.link.hold(only("GET"))
    job = start_move(store)
    await_held(remote)
    crash(store, remote)
    until("the abandoned bundle is closed", lambda: store.tier()["deleted_bundles"])
    crash(store, remote)
    await_sweeps(store.admin)
    crash(store, remote)
    equal(remote.link.sent("DELETE"), [], "deletions during the delay")
    store.define("--keep-deleted", "0")
    assert_completed(store, remote, job, bodies)


def deletion_held(world):
    store, remote = quick_tier(world)
    store.put("key", MIB)
    store.move()
    remote.link.hold(only("DELETE"))
    delete_all(store, ["key"])
    await_held(remote)
    return store, remote


def delete_3_condemned(world):
    store, remote = deletion_held(world)
    crash(store, remote)
    await_bundles(store, remote, 0)


def delete_4_deleted(world):
    store, remote = deletion_held(world)
    store.kill()
    remote.boto.delete_object(Bucket="tier", Key=await_held(remote))
    remote.link.heal()
    store.start()
    await_bundles(store, remote, 0)


CASES = (move_1_row_opened, move_2_and_3_stored, move_4_some_versions_moved, move_5_half_of_a_version_moved, move_back_half_done,
         delete_1_and_2_closed_and_dated, delete_3_condemned, delete_4_deleted)

if __name__ == "__main__":
    run_cases("tiering_crashes", {case.__name__: case for case in CASES})
