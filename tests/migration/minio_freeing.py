#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The status of an import from MinIO's drives, and `cairn migrate reclaim`, also on a full disk and with a crash at each step.

    tests/migration/minio_freeing.py [--list | CASE...]
"""
import itertools
import os
import random
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness import real_disks
from tests.harness.counter import NeedsPrivilege, equal, true
from tests.harness.preload import preloaded
from tests.harness.server_world import has, run_cases
from tests.harness.waiting import until
from tests.migration.drives_world import OLDEST, REMOTE, DrivesMinio, assert_snapshot, finish, snapshot, write_history
from tests.migration.migration_world import KMS_KEY, MIB, client, code_of, fill

SEED = int(os.environ.get("SEED", "1"))
RECLAIM = ("migrate", "reclaim", REMOTE)


def trap(world, kill_at="", **variables):
    """`kill_at` is "CALL TEXT NUMBER"."""
    variables |= dict(zip(("TRAP_CALL", "TRAP_TEXT", "TRAP_NUMBER"), kill_at.split(), strict=False))
    return preloaded(world.base, Path(__file__).with_name("call_trap.c")) | variables


def import_of(up):
    return up.status()["migrations"]["minio_drives"]


def notices(up):
    return {notice["id"]: notice for notice in up.status()["notices"]}


def files_of(minio, bucket="*"):
    """MinIO's files below a bucket, without the drive."""
    return {str(path.relative_to(drive)) for drive in minio.drives for folder in drive.glob(bucket) if folder.name[0] != "."
            for path in folder.rglob("*") if not path.is_dir()}


def keys_left(minio):
    return sorted(name.split("/", 1)[1].removesuffix("/xl.meta") for name in files_of(minio) if name.endswith("/xl.meta"))


def put_keys(minio, keys, size=300_000):
    bodies = {key: os.urandom(size) for key in keys}
    minio.boto.create_bucket(Bucket="bucket")
    for key, body in bodies.items():
        minio.boto.put_object(Bucket="bucket", Key=key, Body=body)
    return bodies


def assert_bodies(s3, bodies, what):
    equal([row["Key"] for row in s3.list_objects_v2(Bucket="bucket").get("Contents", [])], sorted(bodies), f"the keys {what}")
    for key, body in bodies.items():
        true(s3.get_object(Bucket="bucket", Key=key)["Body"].read() == body, f"the bytes of {key} {what}")


def assert_minio_is_refused(minio):
    """On one drive it exits, and on several it waits for them for ever."""
    def lasting_files():
        return {path: digest for path, (_, digest) in minio.fingerprint().items() if digest and not {"tmp", "tmp-old"} & set(path.parts)}
    before = lasting_files()
    Path(minio.log_path).write_bytes(b"")
    minio.process = minio.spawn(minio.command())
    until(lambda: f"MinIO gives up: {minio.log_tail()}",
          lambda: minio.process.poll() is not None or Path(minio.log_path).read_text(errors="replace").count("Waiting for a minimum") >= 3)
    minio.stop()
    equal(lasting_files(), before, "the files after MinIO has tried to start")


def frees_everything(minio):
    fill(minio.boto, kms_key=KMS_KEY)
    write_history(minio.boto, "history", SEED, 40)
    expected = snapshot(minio.boto)
    up = minio.cairn()
    before = files_of(minio)
    has(up.run(*RECLAIM, status=1).stderr, ["never start", "SSE-C", "--force"], "the refusal")
    equal(files_of(minio), before, "the files without --force")
    up.ask(*RECLAIM, "--force", "--accept-weaker", "--wait")
    equal([path for drive in minio.drives for path in drive.glob("[!.]*/*")], [], "what is left in MinIO's buckets")
    assert_minio_is_refused(minio)
    equal(import_of(up)["minio_has_written"], False, "a refused start counts as a write")
    up.stop()
    up = minio.cairn()
    has(up.run("migrate", "start", REMOTE, "--prune", status=1).stderr, "would delete the copies", "the refusal to prune")
    has(up.run("migrate", "abandon", REMOTE, status=1).stderr, "only copy", "the warning")
    finish(up)
    assert_snapshot(up.boto, expected, "after freeing")


def one_drive(world):
    frees_everything(DrivesMinio(world, 1))


def four_drives_of_the_oldest_release(world):
    frees_everything(DrivesMinio(world, 4, package=OLDEST))


def the_guards_outlast_minios_files(world):
    minio = DrivesMinio(world, 1, has_key=False)
    bodies = put_keys(minio, ("key",))
    up = minio.cairn()
    up.ask(*RECLAIM, "--force", "--wait")
    up.stop()
    shutil.rmtree(minio.drives[0] / ".minio.sys")
    up = minio.cairn()
    has(up.run("migrate", "abandon", REMOTE, status=1).stderr, "only copy", "the warning")
    true(up.boto.get_object(Bucket="bucket", Key="key")["Body"].read() == bodies["key"], "the bytes of the freed key")


def only_what_is_proved_is_freed(world):
    minio = DrivesMinio(world, 1)
    bodies = put_keys(minio, ("bad-meta/below", "bad-meta", "changed", "damaged", "linked", "plain/below", "plain"))
    secret = {"Bucket": "bucket", "Body": b"secret", "ServerSideEncryption": "aws:kms", "SSEKMSKeyId": KMS_KEY}
    minio.boto.put_object(**secret, Key="kms/with-sum", ChecksumAlgorithm="CRC32")
    minio.boto.put_object(**secret, Key="plain/unproved")
    minio.stop()
    folder, outside = minio.drives[0] / "bucket", Path(world.dir("outside"))

    def flip(path, offset):
        data = bytearray(path.read_bytes())
        data[offset] ^= 8
        path.write_bytes(data)
    flip(folder / "bad-meta/xl.meta", 40)
    flip(next(folder.glob("damaged/*/part.1")), 100)
    (folder / "linked").symlink_to((folder / "linked").rename(outside / "linked"))
    beyond_link = sorted(outside.rglob("*"))
    up = minio.cairn()
    up.run("migrate", "status", "--wait", status=1)
    for key in ("bad-meta", "linked"):
        up.boto.put_object(Bucket="bucket", Key=key, Body=b"uploaded again")
    flip(next(folder.glob("changed/*/part.1")), 100)  # it has been copied, but cannot be compared any more
    has(up.run(*RECLAIM, "--force", "--wait", status=1).stdout, ["plain/unproved", "no checksum"], "the report")
    equal(keys_left(minio), ["bad-meta", "changed", "damaged", "plain/unproved"], "the keys that are kept")
    has(notices(up)["minio_files_kept"]["command"], "--accept-weaker", "the advice")
    up.run(*RECLAIM, "--accept-weaker", "--wait", status=1)
    equal(keys_left(minio), ["bad-meta", "changed", "damaged"], "the keys that no option frees")
    equal(sorted(outside.rglob("*")), beyond_link, "the files behind the link")
    for key in ("bad-meta/below", "changed", "plain", "plain/below"):
        true(up.boto.get_object(Bucket="bucket", Key=key)["Body"].read() == bodies[key], f"the bytes of {key}")


def less_parity_needs_the_option(world):
    minio = DrivesMinio(world, 4, has_key=False)
    bodies = put_keys(minio, ("deleted", "large", "overwritten"))
    minio.boto.put_object(Bucket="bucket", Key="small", Body=bodies.setdefault("small", b"inline"))
    up = minio.cairn("--erasure", "3+1")
    up.boto.put_object(Bucket="bucket", Key="overwritten", Body=b"new")
    up.boto.delete_object(Bucket="bucket", Key="deleted")
    bodies = {key: body for key, body in bodies.items() if key != "deleted"} | {"overwritten": b"new"}
    has(up.run(*RECLAIM, "--force", "--wait", status=1).stdout, ["parity of 1", "2 keys were kept"], "the report")
    equal(keys_left(minio), ["large", "small"], "the keys that are kept")
    up.ask(*RECLAIM, "--accept-weaker", "--wait")
    equal(files_of(minio), set(), "the files that are left")
    assert_bodies(up.boto, bodies, "after freeing")


def a_copy_that_lacks_a_disk_is_not_enough(world):
    minio = DrivesMinio(world, 4, has_key=False)
    bodies = put_keys(minio, ("key",))
    up = minio.cairn()
    up.ask("migrate", "status", "--wait")
    up.stop()
    before, drive = files_of(minio), minio.drives[3]
    away = (drive / ".cairn").rename(Path(world.base, "away"))
    up = minio.cairn()
    up.ask(*RECLAIM, "--force", "--accept-weaker")
    until("the job waits or ends", lambda: "migration_trouble" in notices(up) or files_of(minio) != before)
    equal(files_of(minio), before, "the files while a disk is away")
    up.stop()
    shutil.rmtree(drive / ".cairn", ignore_errors=True)
    away.rename(drive / ".cairn")
    up = minio.cairn()
    up.wait_repaired()
    up.ask(*RECLAIM, "--wait")
    equal(files_of(minio), set(), "the files that are left")
    assert_bodies(up.boto, bodies, "at the end")


def a_loss_that_nobody_has_noticed_is_found_first(world):
    """A read needs only the data shards, so it misses the loss for the keys whose parity was on that disk."""
    minio = DrivesMinio(world, 4, has_key=False)
    bodies = put_keys(minio, [f"key{number}" for number in range(12)], size=2 * MIB)
    up = minio.cairn()
    up.ask("migrate", "status", "--wait")
    up.stop()
    for segment in (minio.drives[3] / ".cairn/segments").iterdir():
        segment.unlink()
    up = minio.cairn()
    until("the repair has let every key be freed", lambda: up.attempt(*RECLAIM, "--force", "--wait").returncode == 0)
    equal(files_of(minio), set(), "the files that are left")
    up.stop()
    folder = Path(world.base, "out")  # from the two disks that must be enough
    done = world.cairn("export", *minio.drives[2:], "--to", folder, "--scratch", world.base, "--partial")
    equal({path.name: path.read_bytes() == bodies[path.name] for path in folder.glob("objects/bucket/*")}, dict.fromkeys(bodies, True),
          f"the keys that survive the loss of two disks, after {done.stderr!r}")


def status_tells_of_drives_and_writes(world):
    minio = DrivesMinio(world, 4, has_key=False)
    bodies = put_keys(minio, ("one", "two"))
    for name in ("ann", "Ann"):
        minio.mc("admin", "user", "add", "old", name, "long-secret")
    hang = Path(world.base, "hang")
    up = minio.cairn(**trap(world, TRAP_HANG=str(hang)))
    has(up.text("migrate", "status", "--wait"), ["under way", "room for", "skipped 1 item", "case", "Next: cairn migrate verify"])
    has(" ".join(up.text("status").split()), ["drives is under way", "delete MinIO's files", "cairn migrate verify"], "the status")
    true("migrating" not in notices(up), "nobody is told to keep MinIO running")
    up.ask("migrate", "verify", REMOTE)
    equal(import_of(up)["next"], f"cairn migrate finish {REMOTE}", "the next step")

    hang.touch()
    has(notices(up)["minio_drives_missing"]["text"], "do not answer", "the notice about a drive that hangs")
    hang.unlink()
    hidden = (minio.drives[3] / ".minio.sys").rename(minio.drives[3] / ".hidden")
    equal(import_of(up)["missing_drives"], 1, "the missing drives")
    has(up.run(*RECLAIM, "--force", status=1).stderr, "all of MinIO's drives", "the refusal")
    hidden.rename(minio.drives[3] / ".minio.sys")

    minio.start()
    minio.boto.put_object(Bucket="bucket", Key="later", Body=bodies.setdefault("later", b"later"))
    has(up.run(*RECLAIM, "--force", "--accept-writes", status=1).stderr, "MinIO is running", "the refusal")
    minio.stop()
    has(notices(up)["minio_has_written"]["text"], "Freeing is stopped", "the notice")
    equal(import_of(up)["next"], f"cairn migrate verify {REMOTE}", "the next step")
    has(up.run("migrate", "finish", REMOTE, "--no-recheck", status=1).stderr, "since the comparison began", "the refusal")
    has(up.run(*RECLAIM, "--force", status=1).stderr, "--accept-writes", "the refusal")
    up.ask(*RECLAIM, "--force", "--accept-writes", "--accept-weaker", "--wait")
    finish(up)
    assert_bodies(up.boto, bodies, "at the end")
    equal(sorted(name for name in notices(up) if name.startswith("minio")), ["minio_import_finished", "minio_import_skipped"], "notices")
    has(notices(up)["minio_import_finished"]["text"], "MinIO ran meanwhile", "the last notice")
    hang.touch()
    equal(sorted(name for name in notices(up) if name.startswith("minio")), ["minio_drives_missing", "minio_import_skipped"], "notices")
    hang.unlink()
    until("the drives answer", lambda: "minio_import_finished" in notices(up))
    for drive in minio.drives[:2]:
        (drive / ".minio.sys").rename(drive / ".hidden")
    true("minio_import_finished" not in notices(up), "the status advises deleting files that it cannot check")
    has(notices(up)["minio_drives_missing"]["text"], "unknown whether MinIO has run", "the notice without half of the drives")


def locked_drives_do_not_hide_minios_later_writes(world):
    minio = DrivesMinio(world, 1, has_key=False)
    put_keys(minio, ("key",))
    minio.boto.create_bucket(Bucket="done")
    up = minio.cairn()
    up.ask("migrate", "status", "--wait")
    for step in ("verify", "finish"):
        up.ask("migrate", step, REMOTE, "done")
    minio.start()
    minio.boto.put_object(Bucket="done", Key="later", Body=b"only MinIO has it")
    minio.stop()
    has(notices(up)["minio_has_written"]["text"], "already finished", "the notice while a bucket is open")
    has(up.run(*RECLAIM, "bucket", "--force", status=1).stderr, "finished buckets", "the refusal")
    up.ask(*RECLAIM, "bucket", "--force", "--accept-writes", "--wait")
    for step in ("verify", "finish"):
        up.ask("migrate", step, REMOTE, "bucket")
    has(notices(up)["minio_has_written"]["text"], "only copy", "the notice at the end")
    up.stop()
    export = world.cairn("export", *minio.drives, "--to", f"{world.base}/out", "--scratch", world.base)
    equal(export.returncode, 1, "the exit status of the export")
    has(Path(world.base, "out/unreadable.jsonl").read_text(), '"done"', "what the export lacks")


def freeing_stops_while_it_is_unsafe(world):
    minio = DrivesMinio(world, 4, has_key=False)
    bodies = put_keys(minio, [f"key{number}" for number in range(3)])
    up = minio.cairn(**trap(world, kill_at="renameat cairn-freed 1"))
    up.attempt(*RECLAIM, "--force", "--accept-weaker")
    equal(up.wait_for_end(), -signal.SIGKILL, "the end before the first key is freed")
    system = minio.drives[2] / ".minio.sys"
    lockout, times, before = (system / "format.json").read_bytes(), (system / "tmp").stat(), files_of(minio)
    shutil.copy(system / "format.json.cairn", system / "format.json")
    (system / "tmp/upload").mkdir()  # as a MinIO in another container would

    def await_stop(cause):
        until(f"freeing stops because {cause}", lambda: cause in notices(up).get("migration_trouble", {}).get("text", ""))
        equal(files_of(minio), before, f"the files while {cause}")
    up = minio.cairn("--accept-minio-writes")
    await_stop("MinIO has written")
    os.utime(system / "tmp", ns=(times.st_atime_ns, times.st_mtime_ns))
    await_stop("MinIO could start")
    hidden = system.rename(system.with_name(".hidden"))
    (hidden / "format.json").write_bytes(lockout)
    await_stop("drives of MinIO are missing")
    hidden.rename(system)
    until("everything is freed", lambda: not files_of(minio))
    assert_bodies(up.boto, bodies, "at the end")


def a_running_minio_is_locked_out(world):
    """One in another container cannot be seen, so the lockout itself must stop it."""
    minio = DrivesMinio(world, 4, has_key=False)
    put_keys(minio, ("key",))
    minio.cairn().ask(*RECLAIM, "--force", "--wait")
    lockout = (minio.drives[0] / ".minio.sys/format.json").read_bytes()
    for drive in minio.drives:
        shutil.copy(drive / ".minio.sys/format.json.cairn", drive / ".minio.sys/format.json")
    minio.start()
    minio.boto.put_object(Bucket="bucket", Key="before", Body=b"")
    for drive in minio.drives:
        (drive / "draft").write_bytes(lockout)
        (drive / "draft").rename(drive / ".minio.sys/format.json")
    until("MinIO refuses writes", lambda: code_of(minio.boto.put_object, Bucket="bucket", Key="after", Body=b"") is not None)


def nearly_full(world, drive_count, large_bytes=0):
    """The drives share a file system that is 90% full, and MinIO's files take several times what is free."""
    if not real_disks.offered():
        raise NeedsPrivilege("this user may not mount a file system")
    disk = real_disks.RealDisk(os.path.dirname(world.dir("unused", make=False)))
    world.mounts.append(disk.path)
    minio, rng = DrivesMinio(world, drive_count, has_key=False), random.Random(SEED)
    minio.boto.create_bucket(Bucket="bucket")
    minio.boto.put_bucket_versioning(Bucket="bucket", VersioningConfiguration={"Status": "Enabled"})
    minio.mc("admin", "user", "add", "old", "bob", "bob-secret")
    minio.mc("admin", "policy", "attach", "old", "readwrite", "--user", "bob")
    for number in range(160):
        place = {"Bucket": "bucket", "Key": f"folder{number % 5}/key{number % 80}"}
        minio.boto.put_object(**place, Body=rng.randbytes(rng.choice((100, 600_000, 700_000))))
        if number % 17 == 0:
            minio.boto.delete_object(**place)
    if large_bytes > 0:
        minio.boto.put_object(Bucket="bucket", Key="a-large-one", Body=rng.randbytes(large_bytes))
    expected = snapshot(minio.boto)
    minio.stop()
    usage = shutil.disk_usage(disk.path)
    subprocess.run(["fallocate", "-l", str(usage.free - usage.total // 10), os.path.join(disk.path, "ballast")], check=True)
    return minio, expected


def a_full_disk_under_clients(world):
    minio, expected = nearly_full(world, 4)
    up = minio.cairn()
    until("the import is counted, and waits", lambda: import_of(up)["is_counted"] and "migration_trouble" in notices(up))
    state = import_of(up)
    true(not state["fits"] and state["needed_bytes"] > 50 * MIB > state["room_bytes"], f"it does not fit: {state}")
    has(up.text("migrate", "status"), ["does not fit", f"Next: cairn migrate reclaim {REMOTE}"], "the status")
    has(" ".join(up.text("status").split()), ["does not fit", "way back", "cairn migrate reclaim"], "the status")
    true(0 < up.status()["capacity"]["room_bytes"] < 20 * MIB, "the room for clients")
    up.boto.create_bucket(Bucket="clients")
    up.boto.put_object(Bucket="clients", Key="before", Body=os.urandom(MIB // 4))
    for key in ("folder1/key1", "folder2/key2"):
        for version in expected["bucket"].pop(key):
            up.boto.delete_object(Bucket="bucket", Key=key, VersionId=version["id"])

    def listed():
        return [row["VersionId"] for row in up.boto.list_object_versions(Bucket="bucket")["Versions"]]
    versions, current = listed(), [row["Key"] for row in up.boto.list_objects_v2(Bucket="bucket")["Contents"]]
    with ThreadPoolExecutor() as pool:
        freeing = pool.submit(up.ask, *RECLAIM, "--force", "--wait")
        while not freeing.done():
            equal(listed(), versions, "the listing while files are freed")
            up.boto.put_object(Bucket="clients", Key="meanwhile", Body=b"small")
            equal({code_of(up.boto.head_object, Bucket="bucket", Key=key) for key in current}, {None}, "reads while files are freed")
        freeing.result()
    equal(files_of(minio), set(), "the files that are left")
    finish(up)
    assert_snapshot(up.boto, expected | {"clients": snapshot(up.boto)["clients"]}, "after freeing")


def a_key_that_is_larger_than_the_room(world):
    minio, expected = nearly_full(world, 1, large_bytes=30 * MIB)
    up = minio.cairn()
    has(up.run(*RECLAIM, "--force", "--wait", status=1).stdout, ["a-large-one", "no_room"], "the report")
    equal(keys_left(minio), ["a-large-one"], "the keys that are kept")
    assert_snapshot(up.boto, expected, "with one key left")
    (minio.drives[0].parent / "ballast").unlink()
    up.ask(*RECLAIM, "--wait")
    finish(up)


def first_start_killed_at_each_sync(minio):
    """Each attempt begins anew, and is followed by a start that must complete it."""
    for number in itertools.count(1):
        up = minio.world.spawn(minio.drives, "--compat", "minio-exact",
                               env=minio.shared_variables() | trap(minio.world, kill_at=f"sync .cairn {number}"))
        until("it dies or serves", lambda up=up: up.process.poll() is not None or "  access key" in up.out, pause_seconds=0.02)
        has_served = "  access key" in up.out
        up.kill()
        up = minio.cairn()
        true(client(up.port, "bob", "bob-secret").list_objects_v2(Bucket="bucket")["KeyCount"] > 0, f"bob's listing after sync {number}")
        equal(import_of(up)["skipped_count"], 0, f"what was skipped after sync {number}")
        up.kill()
        if has_served:
            return number
        minio.forget_cairn()


def a_crash_at_each_step_of_the_first_start(world):
    minio, expected = nearly_full(world, 1)
    before = minio.fingerprint()
    true(first_start_killed_at_each_sync(minio) > 5, "the trap works")
    assert_snapshot(minio.cairn().boto, expected, "after the crashes")
    equal(minio.fingerprint(), before, "MinIO's files")


def a_crash_at_each_step_of_freeing(world):
    minio, expected = nearly_full(world, 4)
    minio.cairn().stop()
    for step in ("renameat format.json 1", "renameat format.json 2", "renameat format.json 4",  # MinIO is locked out
                 "sync .cairn 60", "sync .cairn 90",  # shards and commits of the copy
                 "renameat cairn-freed 2", "renameat cairn-freed 7", "sync /bucket/ 2", "unlinkat /part. 3", "unlinkat cairn-freed 2",
                 "unlinkat /bucket/ 40"):
        up = minio.cairn(**trap(world, kill_at=step)) if "format" in step or "sync .cairn" in step else None
        if up is None:  # it may die before it serves, while it completes what the last crash has left
            up = world.spawn(minio.drives, "--compat", "minio-exact", env=minio.shared_variables() | trap(world, kill_at=step))
        else:
            up.attempt(*RECLAIM, "--force", "--accept-weaker")
        equal(up.wait_for_end(), -signal.SIGKILL, f"the end at {step}")
        lockouts = [drive / ".minio.sys/format.json" for drive in minio.drives]
        texts = [path.read_bytes() for path in lockouts]
        lockouts[0].write_bytes(b"{}" if b"cairn" in texts[0] else texts[0])  # so that nothing more is freed during the check
        up = minio.cairn()
        assert_snapshot(up.boto, expected, f"after a crash at {step}")
        up.kill()
        lockouts[0].write_bytes(texts[0])
    up = minio.cairn()
    up.ask("migrate", "status", "--wait")
    equal(files_of(minio), set(), "the files that are left")
    finish(up)
    assert_snapshot(up.boto, expected, "at the end")


if __name__ == "__main__":
    run_cases("minio_freeing", {case.__name__: case for case in (
        one_drive, four_drives_of_the_oldest_release, only_what_is_proved_is_freed, less_parity_needs_the_option,
        a_copy_that_lacks_a_disk_is_not_enough, status_tells_of_drives_and_writes, freeing_stops_while_it_is_unsafe,
        a_full_disk_under_clients, a_key_that_is_larger_than_the_room, the_guards_outlast_minios_files,
        a_loss_that_nobody_has_noticed_is_found_first, a_running_minio_is_locked_out, locked_drives_do_not_hide_minios_later_writes,
        a_crash_at_each_step_of_the_first_start, a_crash_at_each_step_of_freeing)})
