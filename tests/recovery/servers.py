#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Each way out of trouble for `cairn server`: full disks, lost disks, and a standby that fell behind.

    tests/recovery/servers.py [CASE...]
"""
import itertools
import random
import shlex
import shutil

from tests.console.console_client import Console
from tests.harness import past_program
from tests.harness.counter import equal, true
from tests.harness.waiting import until
from tests.recovery.clusters import RELEASED
from tests.recovery.model import VERSIONING, Model, configure, delete_prefix, tagging
from tests.recovery.stores import ACCESS, MIB, SECRET, Single, ok, run_cases, take_space

BEFORE_KEY_SHARES = "fccdcf1"


def with_objects(server):
    model = Model(server, random.Random(1))
    model.work(40)
    return model


def on_small_disks(world, count=3):
    server = Single(world, "s", count)
    for disk in server.disks:
        world.mount(disk, 200)
    return server


def fill(model, size):
    """Returns the status of the first refusal."""
    s3 = model.store.s3()
    while (response := model.try_put(s3, "plain", model.name("fill"), size, {})).status == 200:
        pass
    return response.status


def mirrors(server):
    return {mirror["path"] for mirror in server.ask("status")["mirrors"] if mirror["state"] == "current"}


def start_without(server, disks):
    server.kill()
    for disk in disks:
        shutil.rmtree(disk)
    server.up(*itertools.chain.from_iterable(("--start-without", disk) for disk in disks))


# ---- full disks ----

def a_full_server_reads_deletes_and_restarts(world):
    """With a third disk, the metadata could move there between two requests, and have room for a moment."""
    server = on_small_disks(world, 2).up()
    model = with_objects(server)
    equal([fill(model, 4 * MIB), fill(model, 7000)], [507, 507], "the refusals")
    s3 = server.s3()
    true(all(shutil.disk_usage(disk).free > 5 * MIB for disk in server.disks), "most of the reserve is left")
    for disk in server.disks:  # from here on, no checkpoint makes room again
        take_space(disk, 3.5)
    equal(fill(model, 900), 507, "the refusal of the smallest objects")
    existing = model.pick(lambda version: version.key.startswith("fill")).key
    for what, response in {"a bucket": s3.request("PUT", "/another"), "a marker for no object": s3.delete("locked", "absent"),
                           "tags": configure(s3, f"/plain/{existing}", "tagging", tagging("new")),
                           "an upload": s3.request("POST", "/plain/parts", "uploads"),
                           "a copy": s3.put("plain", "copy", b"", {"x-amz-copy-source": f"/plain/{existing}"})}.items():
        equal(response.status, 507, what)
    true("full" in server.run("bucket", "clone", "plain", "clone", status=1).stderr, "a clone is refused")
    console = Console(f"http://{server.admin}/", {"access_key": ACCESS, "secret_key": SECRET}).session()
    ok(console.admin("status"))
    console.call("SignOut")
    ok(s3.delete("locked", s3.list_all("locked")[0]))
    for disk in server.disks:
        (disk / "ballast").unlink()
    s3 = server.up().s3()
    model.check()
    delete_prefix(s3, "plain", "fill")
    until("writes are accepted again", lambda: s3.put("plain", "again", bytes(MIB)).status == 200)


def deletes_and_revocations_may_use_all_of_the_reserve(world):
    server = on_small_disks(world).up()
    s3 = server.s3()
    ok(s3.request("PUT", "/suspended"))
    ok(configure(s3, "/suspended", "versioning", VERSIONING.replace("Enabled", "Suspended")))
    ok(s3.put("suspended", "key", b"x"))
    server.run("user", "create", "carol")
    for disk in server.disks:
        take_space(disk, 2)
    names = (f"user{number}" for number in itertools.count())
    until("new users are refused", lambda: "full" in server.run("user", "create", next(names), status=None).stderr)
    s3 = server.up(env={"CAIRN_DEFAULT_USERS": f"dave:{SECRET}:readonly"}).s3()
    server.run("user", "disable", "carol")
    ok(s3.delete("suspended", "key"))
    equal(s3.delete("suspended", "absent").status, 507, "a marker for no object")


def a_store_that_the_release_filled_starts_with_a_new_directory(world):
    server = on_small_disks(world)
    current, server.program = server.program, past_program.program_of(RELEASED)
    model = with_objects(server.up())
    fill(model, 4 * MIB)
    fill(model, 7000)
    true(min(shutil.disk_usage(disk).free for disk in server.disks) < MIB, "the release has used up the reserve")
    server.program = current
    server.disks.append(server.home / "added")
    world.mount(server.disks[-1], 1024)
    s3 = server.up().s3()
    model.check()
    delete_prefix(s3, "plain", "fill")
    equal(server.up().s3().list_all("plain", "fill"), [], "what is left")
    until("writes are accepted again", lambda: server.s3().put("plain", "again", bytes(MIB)).status == 200)


def the_metadata_leaves_a_full_disk(world):
    server = Single(world, "s", 4, "--erasure", "2+1")
    world.mount(server.disks[0], 200)
    model = with_objects(server.up())
    true(str(server.disks[0]) in mirrors(server), "the small disk has a mirror")
    ballast = take_space(server.disks[0], 2.9)
    until("the mirror has moved", lambda: str(server.disks[0]) not in mirrors(server))
    equal(len(mirrors(server)), 2, "mirrors")
    model.work(20)
    ballast.unlink()
    server.up()
    model.check()


# ---- lost disks ----

def the_status_ends_with_the_command_that_repairs(world):
    server = Single(world, "it's here", 6).up()
    model = with_objects(server)
    equal((server.ask("status")["state"], list(server.advice("notices"))), ("ok", ["no_machine_tolerance", "recovery_file"]),
          "state and notices")
    server.lose(server.disks[2])
    equal(server.ask("repair", "run")["disks_given_up"], 0, "disks given up without a spare")
    program, *words = shlex.split(server.run("status", "--verbose").stdout.splitlines()[-1])
    equal([program, *words[:2]], ["cairn", "disk", "replace"], "the last line")
    world.run(*words)
    server.run("status", "--wait", "2m")
    model.check()


def a_spare_disk_is_used_after_the_repair_wait(world):
    server = Single(world, "s", 4, "--erasure", "2+1", "--repair-wait", "5s").up()
    model = with_objects(server)
    moved = server.lose(server.disks[0])
    until("the data is at full strength", lambda: server.ask("status")["state"] == "ok")
    true("disk_offline" in server.advice("notices"), "the lost disk is still mentioned")
    moved.rename(server.disks[0])
    until("the disk is used again", lambda: all(disk["placement"] == "in" for disk in server.ask("disk", "list")["disks"]))
    server.lose(server.disks[1])
    until("the data is at full strength again", lambda: server.ask("status")["state"] == "ok")
    server.run("disk", "replace", server.disks[1])
    server.run("status", "--wait", "2m")
    model.check()


def an_empty_directory_is_a_spare_but_an_empty_mount_point_is_not(world):
    server = Single(world, "s", 3, "--repair-wait", "5s").up()
    model = with_objects(server)
    server.lose(server.disks[0])
    server.disks.append(server.home / "spare")
    for disk in (server.disks[0], server.disks[3]):
        disk.mkdir()
    server.up().run("status", "--wait", "2m")
    equal({disk["path"] for disk in server.ask("disk", "list")["disks"]}, set(map(str, server.disks[1:])), "the disks")
    model.check()


def copies_written_during_an_outage_are_recoded(world):
    server = Single(world, "s", 3).up()
    model = Model(server, random.Random(1))
    moved = server.lose(server.disks[2])
    model.put(server.s3(), "plain", "large", [3 * MIB], {})
    true(server.ask("status")["stripes_by_strength"]["smaller_code"] > 0, "the copies do not count as the full code")
    moved.rename(server.disks[2])
    server.run("status", "--wait", "2m")
    true(all(disk["shards"] > 0 for disk in server.ask("disk", "list")["disks"]), "every disk has a shard")
    model.check()


def the_metadata_is_as_strong_as_the_strongest_class(world):
    server = Single(world, "s", 6).up()
    model, first_mirrors = Model(server, random.Random(1)), mirrors(server)
    server.run("class", "set", "SAFE", "2+4")
    model.put(server.s3(), "plain", "safe", [MIB], {"x-amz-storage-class": "SAFE"})
    until("there are five mirrors", lambda: len(mirrors(server)) == 5)
    ok(server.s3().request("PUT", "/afterwards"))  # answered only when the new mirrors are recorded
    start_without(server, first_mirrors)
    model.check()


def key_shares_are_as_strong_as_data_of_a_removed_class(world):
    server = Single(world, "s", 6)
    current, server.program = server.program, past_program.program_of(BEFORE_KEY_SHARES)
    server.options = []  # that release has no trusted proxies
    body, s3 = random.Random(1).randbytes(MIB), server.up().s3()
    ok(s3.request("PUT", "/old"))
    server.run("class", "set", "SAFE", "2+4", program=server.program)
    ok(s3.put("old", "safe", body, {"x-amz-storage-class": "SAFE"}))
    server.run("class", "remove", "SAFE", program=server.program)
    server.program = current
    server.up().run("status", "--wait", "2m")
    ok(server.s3().request("PUT", "/afterwards"))
    start_without(server, server.disks[:3])
    true(server.s3().get("old", "safe").body == body, "the object is intact")


def new_root_keys_ask_for_a_new_recovery_file(world):
    server = Single(world, "s", 3).up()
    server.run("recovery", "export", "first")
    server.run("master-key", "rotate")
    equal(list(server.up().advice("notices")), ["no_machine_tolerance"], "notices after a rotation of the master key")
    world.root_keys["CAIRN_ROOT_SECRET_KEY"] = world.env["CAIRN_SECRET_KEY"] = world.env["CAIRN_SECRET_KEY"][::-1]
    true("earlier root keys" in server.up().run("recovery", "check", "first").stdout, "the check names the old keys")
    equal(list(server.advice("notices")), ["no_machine_tolerance", "recovery_file"], "notices with new root keys")
    server.run("recovery", "export", "second")
    equal(list(server.advice("notices")), ["no_machine_tolerance"], "notices after the export")


def owners_have_display_names(world):
    server = Single(world, "s", 1).up()
    user = server.ask("user", "create", "carol", "--display-name", "Carol", "--policy", "readwrite")
    carol = server.s3()
    carol.access, carol.secret = user["access_key"], user["secret_key"]
    ok(carol.request("PUT", "/hers"))
    ok(carol.put("hers", "key", b"x"))
    upload = ok(carol.request("POST", "/hers/key", "uploads")).value("UploadId")
    equal(carol.request("GET", "/").values("DisplayName"), ["Carol"], "ListBuckets")
    for path, query, count in [("", "", 1), ("", "list-type=2&fetch-owner=true", 1), ("", "versions", 1), ("", "uploads", 2),
                               ("", "acl", 2), ("/key", "acl", 2), ("/key", f"uploadId={upload}", 2)]:
        root = server.up().s3()  # after a restart, the gateway has to look the account up
        equal(ok(root.request("GET", f"/hers{path}", query)).values("DisplayName"), ["Carol"] * count, f"{path}?{query}")


# ---- sites ----

def all_versions(store, bucket):
    listed = ok(store.s3().request("GET", f"/{bucket}", "versions"))
    equal(listed.value("IsTruncated"), "false", "IsTruncated")
    return list(zip(listed.values("Key"), listed.values("VersionId"), listed.values("IsLatest"), strict=True))


def a_standby_behind_the_journal_repeats_the_deletes(world):
    first, standby = Single(world, "first", 1).up(), Single(world, "standby", 1).up()
    s3 = first.s3()
    for bucket in ("plain", "versions"):
        ok(s3.request("PUT", f"/{bucket}"))
    ok(configure(s3, "/versions", "versioning", VERSIONING))
    first.add_remote("far", standby)
    first.run("site", "add", "far")
    keys = [f"a b+{number:03}" for number in range(700)]  # several pages of keys, and of one key's versions
    for key in keys:
        ok(s3.put("plain", key, b"old"))
    ids = [ok(s3.put("versions", "deep", b"x")).headers["x-amz-version-id"] for _ in range(450)]
    marker = ok(s3.delete("versions", "deep")).headers["x-amz-version-id"]
    first.await_standby()
    standby.kill()
    first.run("journal", "limit", "--age", "2s")
    for version in [marker, *ids[::7]]:
        ok(s3.request("DELETE", "/versions/deep", f"versionId={version}"))
    s3.delete_all("plain", keys[:300:3] + keys[400:])
    for key in (keys[0], keys[1], "z"):
        ok(s3.put("plain", key, b"new"))
    until("the journal has dropped the changes", lambda: first.ask("site", "status")["deletes_lost"] >= 466)
    first.run("journal", "limit", "--age", "7d")
    standby.up()
    first.await_standby()
    equal(first.ask("site", "status")["deletes_lost"], 0, "deletes that may be lost")
    standby.run("site", "promote", "--force")
    for bucket in ("plain", "versions"):
        equal(set(all_versions(standby, bucket)) ^ set(all_versions(first, bucket)), set(), f"the differences in {bucket}")
    equal(standby.s3().get("plain", keys[1]).body, b"new", "an overwritten object")


def a_standby_behind_the_journal_deletes_a_bucket(world):
    first, standby = Single(world, "first", 1).up(), Single(world, "standby", 1).up()
    s3, keys = first.s3(), [f"key{number}" for number in range(450)]
    first.add_remote("far", standby)
    first.run("site", "add", "far")
    for bucket in ("deleted", "reused"):
        ok(s3.request("PUT", f"/{bucket}"))
        for key in keys:
            ok(s3.put(bucket, key, b"old"))
    first.await_standby()
    standby.kill()
    first.run("journal", "limit", "--age", "2s")
    (cursor,) = [reader["cursor"] for reader in first.ask("journal", "list")["readers"] if reader["bucket"] == "reused"]
    for bucket in ("deleted", "reused"):
        s3.delete_all(bucket, keys)
    ok(s3.request("DELETE", "/deleted"))
    until("the journal has dropped the changes", lambda: first.ask("site", "status")["deletes_lost"] >= 900)
    until(lambda: f"the mirror has passed the gap: {first.ask('journal', 'list')}",
          lambda: [reader["cursor"] for reader in first.ask("journal", "list")["readers"] if reader["bucket"] == "reused"] != [cursor])
    ok(s3.request("DELETE", "/reused"))
    ok(s3.request("PUT", "/reused"))
    ok(s3.put("reused", keys[0], b"new"))
    first.run("journal", "limit", "--age", "7d")
    standby.up()
    first.await_standby()
    standby.run("site", "promote", "--force")
    equal(standby.s3().request("GET", "/").values("Name"), ["reused"], "the standby's buckets")
    equal((standby.s3().list_all("reused"), standby.s3().get("reused", keys[0]).body), (keys[:1], b"new"), "the new bucket")


if __name__ == "__main__":
    run_cases("recovery", [
        a_standby_behind_the_journal_repeats_the_deletes, a_full_server_reads_deletes_and_restarts,
        a_store_that_the_release_filled_starts_with_a_new_directory, the_metadata_leaves_a_full_disk,
        the_status_ends_with_the_command_that_repairs, a_spare_disk_is_used_after_the_repair_wait,
        an_empty_directory_is_a_spare_but_an_empty_mount_point_is_not, copies_written_during_an_outage_are_recoded,
        the_metadata_is_as_strong_as_the_strongest_class, key_shares_are_as_strong_as_data_of_a_removed_class, owners_have_display_names,
        a_standby_behind_the_journal_deletes_a_bucket, new_root_keys_ask_for_a_new_recovery_file,
        deletes_and_revocations_may_use_all_of_the_reserve,
    ])
