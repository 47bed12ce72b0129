#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Second copies do no harm: those of a whole server, of its metadata, and of a restored object."""
import pathlib
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.tiering.move_checks import assert_bodies, await_held, await_no_local_data, await_sweeps, delete_all, is_ownership_known
from tests.tiering.restore_world import restore_and_wait
from tests.tiering.tier_world import MIB, ClusterStore, equal, has, put_parts, run_cases, tiered, true, until


def restart(store, dirs):
    store.stop()
    store.disks = dirs
    store.start()


def a_copy_of_a_server_spares_the_original(world):
    store, remote = tiered(world, "--keep-deleted", "0")
    bodies = {"shared": store.put("shared", MIB)}
    store.move()
    until("the class is watched", lambda: is_ownership_known(store.admin))
    store.stop()
    original, copy = store.disks, [f"{path}-copy" for path in store.disks]
    for source, target in zip(original, copy, strict=True):
        subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)
    store.start()
    bodies["own"] = store.put("own", MIB)
    store.move()
    restart(store, copy)
    store.put("own", MIB)
    store.move()
    equal(len(remote.bundles()), 3, "bundles")
    until("the copy is recognized", lambda: "original" in store.text("metadata", "backup-destinations"))
    delete_all(store, bodies)
    await_sweeps(store.admin)
    has(store.text("class", "list"), "cairn class claim")
    restart(store, original)
    assert_bodies(store, bodies)
    until("the original has noticed the copy", lambda: "tier_deletions_held" in store.advice())
    restart(store, copy)
    store.ask("metadata", "forget-backups", "original")
    until("the copy has deleted its bundles", lambda: len(remote.bundles()) == 1)


def an_overtaken_backup_starts_again(world):
    store, remote = tiered(world, store_type=lambda world: ClusterStore(world, voters=1, gateways=1))
    keys = dict(zip(("CAIRN_ACCESS_KEY", "CAIRN_SECRET_KEY", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), store.keys + remote.keys,
                    strict=True))
    remote.boto.create_bucket(Bucket="backups")
    command = ("metadata", "backup", "--to", "s3://backups/site", "--endpoint", remote.link.url, "--admin", store.admin)
    first = {}

    def is_first_upload(method, path):
        connection = threading.current_thread()
        return method == "PUT" and path.startswith("/backups/") and first.setdefault("connection", connection) is connection

    with ThreadPoolExecutor(1) as pool:
        remote.link.hold(is_first_upload)
        slow = pool.submit(world.cairn, *command, env=keys)
        await_held(remote)
        equal(world.cairn(*command, env=keys).returncode, 0, "the status of the fast backup")
        (before,) = store.ask("metadata", "backup-destinations")["destinations"]
        remote.link.release()
        equal(slow.result().returncode, 0, slow.result().stderr)
    (after,) = store.ask("metadata", "backup-destinations")["destinations"]
    equal(after["oldest_index"], before["oldest_index"], "the oldest index")


def a_lost_restored_copy_is_read_from_the_remote(world):
    store, _ = tiered(world, "--archive")
    bodies = {"plain": store.put("plain", 5 * MIB), "sealed": store.put("sealed", MIB, ServerSideEncryption="AES256"),
              "small": store.put("small", 3000, ServerSideEncryption="AES256")}
    put_parts(store.boto, "bucket", "parts", [bodies["plain"], b"end"])
    bodies["parts"] = bodies["plain"] + b"end"
    store.move()
    await_no_local_data(store)
    for key in bodies:
        restore_and_wait(store.boto, key)
    for segment in [file for path in store.disks for file in pathlib.Path(path, "segments").iterdir()]:
        with segment.open("r+b") as file:
            file.write(bytes(min(segment.stat().st_size, 64 * MIB)))
    assert_bodies(store, bodies)
    true(store.get("plain", Range="bytes=70000-") == bodies["plain"][70000:], "a range")
    equal(store.get("parts", PartNumber=2), b"end", "a part")
    until("fsck names the objects", lambda: "restored_copy_unreadable" in store.attempt("fsck", "--json").stdout)
    for key, body in bodies.items():
        store.boto.copy_object(Bucket="bucket", Key="copy", CopySource=f"bucket/{key}")
        true(store.get("copy") == body, f"the copy of {key}")
    store.move(to="STANDARD")
    assert_bodies(store, bodies)
    until("nothing is unreadable", lambda: "data_unreadable" not in store.advice())


CASES = (a_copy_of_a_server_spares_the_original, an_overtaken_backup_starts_again, a_lost_restored_copy_is_read_from_the_remote)

if __name__ == "__main__":
    run_cases("tiering_copies", {case.__name__: case for case in CASES})
