#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Scheduled, encrypted metadata backups at a remote, and restores from them."""
import concurrent.futures
import itertools
import json
import random
import shutil
import signal
import time
from pathlib import Path

from tests.harness.counter import equal, true
from tests.harness.process import freeze
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.recovery.model import Model
from tests.recovery.stores import MIB, Cluster, Single, ok, run_cases, take_space


def schedule(store, *options, remote="vault", to="s3://backups/site", **expected):
    return store.run("metadata", "schedule", "--remote", remote, "--to", to, *options, **expected)


def place(world):
    return ["--from", "s3://backups/site", "--endpoint", f"http://{world.vault.endpoint()}"]


def backup_names(world):
    return [row["name"] for row in json.loads(world.run("metadata", "backups", *place(world), "--json").stdout)["backups"]]


def problem(store):
    return store.ask("metadata", "schedule")["schedule"]["error"] or ""


def backed_up(store):
    store.run("recovery", "export", store.home / "recovery.txt")
    store.add_remote("vault", store.world.vault)
    model = Model(store, random.Random(1))
    model.work(30)
    schedule(store)
    model.backed_up()
    return model


def restore(server, *options, file="recovery.txt", **expected):
    return server.world.run("recovery", "restore", *place(server.world), "--recovery-file", server.home / file, *options,
                            *server.disks, **expected)


def lose_metadata(server):
    for disk in server.kill().disks:
        shutil.rmtree(disk / "metadata")


def a_server_restores_and_salvages(world):
    server = Single(world, "s", 3).up()
    model = backed_up(server)
    model.create_key()
    model.work(40)
    server.run("class", "set", "SAFER", "1+2")
    model.put(server.s3(), "plain", "of a later class", [MIB], {"x-amz-storage-class": "SAFER"})
    restore(server, status=1)
    true("may be newer" in restore(server.kill(), status=1).stderr, "existing metadata is not replaced")
    stale = shutil.copytree(server.disks[2] / "metadata", world.folder / "stale")
    lose_metadata(server)
    world.vault.run("recovery", "export", server.home / "other.txt")
    true("another store" in restore(server, file="other.txt", status=1).stderr, "wrong keys are refused")
    restore(server)
    stale.rename(server.disks[2] / "metadata")
    true("needs_salvage" in server.up("--recovery-file", server.home / "recovery.txt").advice("notices"), "the status asks for it")
    model.restored(server.ask("metadata", "salvage"))
    server.run("metadata", "salvage", "--discard")
    server.up().run("status", "--wait", "1m")
    true(server.ask("status")["metadata_replicas"] >= 2, "the metadata is mirrored again")
    model.check()
    server.insist("fsck")
    until("the schedule is paused", lambda: "restored" in problem(server))
    time.sleep(5)  # it looks at the schedule every two seconds
    equal(len(backup_names(world)), 1)
    schedule(server)
    equal(len(backup_names(world)), 2)


def a_failed_restore_removes_only_what_it_fetched(world):
    server = Single(world, "s", 3).up()
    model, vault = backed_up(server), world.vault.s3()
    lose_metadata(server)

    def files():
        return {path: path.is_file() and path.read_bytes() for disk in server.disks for path in disk.rglob("*") if path.name != "lock"}
    before = files()
    pieces = {key: ok(vault.get("backups", key)).body for key in vault.list_all("backups", "")}
    largest = max(pieces, key=lambda key: len(pieces[key]))
    ok(vault.put("backups", largest, pieces[largest][:-64] + bytes(64)))
    true("cannot be decrypted" in restore(server, status=1).stderr, "the damage is named")
    equal({path for path, _ in files().items() ^ before.items()}, set(), "changed files")
    ok(vault.put("backups", largest, pieces[largest]))
    restore(server)
    model.restored(server.up("--recovery-file", server.home / "recovery.txt").ask("metadata", "salvage"))
    model.check()


def tiered_objects_outlive_every_disk(world):
    server = Single(world, "s", 3).up()
    server.run("recovery", "export", server.home / "recovery.txt")
    server.add_remote("vault", world.vault)
    for s3, bucket in ((world.vault.s3(), "tier"), (server.s3(), "plain"), (server.s3(), "local")):
        ok(s3.make_bucket(bucket))
    ok(server.s3().put("local", "lost", bytes(MIB)))
    server.run("class", "set", "COLD", "--remote", "vault", "--bucket", "tier")
    schedule(server)
    ok(server.s3().put("plain", "later", body := random.randbytes(MIB)))
    server.change_class("plain", "COLD")
    for disk in server.kill().disks:
        shutil.rmtree(disk)
    true("--partial" in restore(server, status=1).stderr, "they may only be unmounted")
    restore(server, "--partial")
    server.up("--recovery-file", server.home / "recovery.txt").run("metadata", "salvage")
    true(ok(server.s3().get("plain", "later")).body == body, "the object has its contents")
    ok(server.s3().delete("local", "lost"))
    server.run("metadata", "salvage", "--discard")
    server.insist("fsck")
    server.up().run("status", "--wait", "1m")


def with_an_emptied_pack(store):
    """One small object is backed up in a pack, and then is alone in the metadata. Returns the model and that version."""
    store.run("recovery", "export", store.home / "recovery.txt")
    store.add_remote("vault", store.world.vault)
    model, s3 = Model(store, random.Random(1)), store.s3()
    survivor, *others = [model.put(s3, "plain", f"small{number:02}", [8000]) for number in range(40)]
    until("the objects are packed", lambda: store.ask("explain", "plain", survivor.key)["extents"])
    schedule(store)
    model.backed_up()
    for version in others:
        equal(version.request(s3, "DELETE").status, 204, f"the delete of {version}")
        version.is_deleted = True
    until("the survivor is unpacked", lambda: not store.ask("explain", "plain", survivor.key)["extents"])
    until("the other packs are freed", lambda: store.ask("status")["gc_items"] <= 1)
    store.await_collector()
    return model, survivor


def an_unpacked_object_survives_a_restore(world):
    server = Single(world, "s", 3).up()
    model, survivor = with_an_emptied_pack(server)
    server.up().await_collector()
    lose_metadata(server)
    restore(server)
    model.restored(server.up("--recovery-file", server.home / "recovery.txt").ask("metadata", "salvage"))
    survivor.check(server.s3())
    model.check()


def a_repacked_object_releases_its_pack(world):
    server = Single(world, "s", 3).up()
    model, survivor = with_an_emptied_pack(server)
    for number in range(40):
        model.put(server.s3(), "plain", f"then{number:02}", [8000])
    until("the old pack is freed", lambda: server.ask("status")["gc_items"] == 0)
    until("the others are packed too", lambda: server.ask("explain", "plain", "then15")["extents"])
    lose_metadata(server)
    restore(server)
    model.restored(server.up("--recovery-file", server.home / "recovery.txt").ask("metadata", "salvage"))
    survivor.check(server.s3())
    model.check()


def a_kept_pack_blocks_no_drain_and_expires_with_its_backup(world):
    cluster = Cluster(world, nodes=4)
    model, _ = with_an_emptied_pack(cluster)
    equal(cluster.ask("status")["gc_items"], 1, "kept packs")
    for disk in cluster.ask("disk", "list")["disks"][:2]:  # One of any two has a shard of the pack.
        cluster.nodes.append(cluster.join("storage-node", 1))
        path = str(cluster.nodes[-1].disks[0])
        until("the new disk is online", lambda path=path: any(
            (row["path"], row["state"]) == (path, "online") for row in cluster.ask("disk", "list")["disks"]))
        cluster.run("disk", "drain", disk["id"])
        cluster.insist("disk", "remove", disk["id"])
    cluster.run("status", "--wait", "1m")
    cluster.insist("fsck")
    schedule(cluster, "--every", "2s", "--keep", "2s")
    until("the pack is freed", lambda: cluster.ask("status")["gc_items"] == 0)
    model.check()


def with_many_packs(world, disk_count):
    """Returns a server on small disks, and the keys of the objects that its backup has in packs."""
    server = Single(world, "s", disk_count)
    for disk in server.disks:
        world.mount(disk, 200)
    server.up().add_remote("vault", world.vault)
    s3, keys = server.s3(), [f"small{number:04}" for number in range(2000)]
    ok(s3.make_bucket("plain"))
    for key in keys:
        ok(s3.put("plain", key, random.randbytes(8000)))
    until("they are packed", lambda: read_metric(server.admin, "cairn_objects_packed_total") >= len(keys) - 40)
    schedule(server)
    return server, keys


def thin_out(server, keys):
    s3 = server.s3()
    for number, key in enumerate(keys):
        if number % 5 < 3:
            ok(s3.delete("plain", key))
    until("the others are unpacked", lambda: read_metric(server.admin, "cairn_objects_unpacked_total") >= 700)
    until("they are packed again", lambda: read_metric(server.admin, "cairn_objects_packed_total") >= len(keys) + 700)
    true("event=packs_given_up" in server.log(), "the log warns")


def deleting_small_objects_frees_a_full_server(world):
    server, keys = with_many_packs(world, 3)
    for disk in server.disks:
        take_space(disk, 8)
    s3, names = server.s3(), (f"ballast{number}" for number in itertools.count())
    for size in (MIB, 100000):
        while (status := s3.put("plain", next(names), bytes(size)).status) == 200:
            pass
    equal(status, 507, "the refusal")
    thin_out(server, keys)
    until("writes resume", lambda: s3.put("plain", "again", bytes(200000)).status == 200)


def deleting_small_objects_frees_some_full_disks(world):
    """Clients can still write with less parity, but the packer cannot."""
    server, keys = with_many_packs(world, 6)
    for disk in server.disks[3:]:
        take_space(disk, 8)
    s3, names = server.s3(), (f"ballast{number}" for number in itertools.count())

    def is_written_narrower():
        ok(s3.put("plain", key := next(names), bytes(MIB)))
        return len(server.ask("explain", "plain", key)["extents"][0]["shards"]) <= 3
    until("three disks are full", is_written_narrower)
    thin_out(server, keys)


def on_six_small_disks(world):
    """Returns a server, its disks that hold metadata, and the others."""
    server = Single(world, "s", 6)
    for disk in server.disks:
        world.mount(disk, 200)
    server.disks = [disk / "cairn" for disk in server.disks]  # A mount point cannot be renamed.
    mirrors = {row["path"] for row in server.up().ask("status")["mirrors"]}
    return server, [disk for disk in server.disks if str(disk) in mirrors], [disk for disk in server.disks if str(disk) not in mirrors]


def fill(server, disks):
    ballasts = [take_space(disk.parent, 1) for disk in disks]
    until("the disks are full", lambda: sum(row["state"] == "full" for row in server.ask("status")["disks"]) == len(disks))
    return ballasts


def restore_after_an_outage(server, model, lost):
    server.kill()
    for path in lost:
        path.rename(path.with_suffix(""))
    for disk in server.disks:
        (disk.parent / "ballast").unlink(missing_ok=True)
        shutil.rmtree(disk / "metadata", ignore_errors=True)
    restore(server)
    model.restored(server.up("--recovery-file", server.home / "recovery.txt").ask("metadata", "salvage"))


def an_outage_beside_a_full_disk_costs_no_kept_pack(world):
    """The packer has no room now, but it has as soon as the two disks are back."""
    server, _, (full, *absent) = on_six_small_disks(world)
    model, survivor = with_an_emptied_pack(server)
    fill(server, [full])
    lost = [server.lose(disk) for disk in absent]
    server.await_collector()
    true("event=packs_given_up" not in server.log(), "the pack is kept")
    restore_after_an_outage(server, model, lost)
    survivor.check(server.s3())


def a_backup_follows_a_pack_that_is_given_up(world):
    """The shard on the offline disk cannot be freed, but the pack is lost all the same. A restart does not cancel the backup."""
    server, mirrors, others = on_six_small_disks(world)
    model, survivor = with_an_emptied_pack(server)
    moment_ms = server.ask("status")["remote_backup"]["moment_ms"]
    lost = [server.lose(mirrors[-1])]
    until("the metadata has a new copy", lambda: "event=metadata_mirror_joined" in server.log())
    world.vault.kill()
    ballasts = fill(server, others)
    until("the early backup has failed", lambda: problem(server))
    equal(server.log().count("event=packs_given_up"), 1, "warnings")
    server.kill()
    for ballast in ballasts:
        ballast.unlink()
    world.vault.up()
    server.up()
    until("there is a later backup", lambda: (server.ask("status")["remote_backup"]["moment_ms"] or 0) > moment_ms)
    equal(server.log().count("event=packs_given_up"), 1, "warnings after the restart")
    restore_after_an_outage(server, model, lost)
    survivor.check(server.s3())


def a_crash_while_a_pack_is_given_up_cancels_no_backup(world):
    """The freed pack leaves the collector's queue, so nothing would ask for the backup again."""
    server, _, others = on_six_small_disks(world)
    model, survivor = with_an_emptied_pack(server)
    moment_ms = server.ask("status")["remote_backup"]["moment_ms"]
    ballasts = [take_space(disk.parent, 1) for disk in others]
    until("the pack is given up", lambda: "event=packs_given_up" in server.log())
    until("it has left the queue", lambda: server.ask("status")["gc_items"] == 0)
    server.kill()
    for ballast in ballasts:
        ballast.unlink()
    server.up()
    until("there is a later backup", lambda: (server.ask("status")["remote_backup"]["moment_ms"] or 0) > moment_ms)
    restore_after_an_outage(server, model, [])
    survivor.check(server.s3())


def has_unread_request(store):
    port = int(store.endpoint().rpartition(":")[2])
    rows = map(str.split, Path("/proc/net/tcp").read_text().splitlines()[1:])
    return any(local.endswith(f":{port:04X}") and int(queues.partition(":")[2], 16) > 0 for _, local, _, _, queues, *_ in rows)


def a_running_backup_neither_delays_freeing_nor_replaces_the_early_one(world):
    """It might have begun before the pack was emptied."""
    server, _, others = on_six_small_disks(world)
    with_an_emptied_pack(server)
    server.add_remote("vault", world.vault, "timeout=600", "--replace")
    freeze(world.vault.child.pid)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            running = pool.submit(server.run, "recovery", "backup", "--now")
            until("the backup has begun", lambda: has_unread_request(world.vault))
            fill(server, others)
            until("the pack is freed", lambda: server.ask("status")["gc_items"] == 0)
        finally:
            world.vault.child.send_signal(signal.SIGCONT)
        running.result()
    until("the early backup follows", lambda: len(backup_names(world)) == 3)


def old_backups_expire_while_clients_write(world):
    server = Single(world, "s", 1).up()
    model, vault = backed_up(server), world.vault.s3()
    for number in range(700):
        ok(server.s3().put("plain", f"a-telling-name-{number}", random.randbytes(8000), {"x-amz-storage-class": "STANDARD_IA"}))
    schedule(server)

    def stored():
        return {key: ok(vault.get("backups", key)).body for key in vault.list_all("backups", "")}
    before, names = stored(), backup_names(world)
    true(not any(b"a-telling-name" in body for body in before.values()), "it is encrypted")
    schedule(server)
    true(sum(len(body) for key, body in stored().items() if key not in before) < MIB, "only new files are sent")
    schedule(server, "--every", "1s", "--keep", "4s")
    with model.writing():
        until("the first backups are gone", lambda: not set(names) & set(backup_names(world)))
    now_ms = time.time() * 1000
    until("there is a later backup", lambda: server.ask("status")["remote_backup"]["moment_ms"] > now_ms)
    equal(read_metric(server.admin, "cairn_remote_backup_interval_seconds"), 1)
    lose_metadata(server)
    for name in backup_names(world):
        shutil.rmtree(server.disks[0] / "metadata", ignore_errors=True)
        restore(server, "--backup", name)
    server.up()
    model.check()


def problems_are_reported(world):
    server, copy = Single(world, "s", 1).up(), Single(world, "copy", 1)
    backed_up(server)
    for options in (["--every", "often"], ["--keep", "1m"], ["--keep", "0"], ["--off"]):
        true(schedule(server, *options, status=None).returncode != 0, f"{options} is refused")
    true("--off" in server.run("remote", "remove", "vault", status=1).stderr, "the remote stays")
    for wrong in ({"remote": "none"}, {"to": "s3://backups/a b"}, {"to": "s3://missing"}):
        schedule(server, **wrong, status=1)
    true("remote_backup_fails" in server.advice("notices"), "the status says so")
    schedule(server, "--every", "1s", "--keep", "all")
    shutil.copytree(server.kill().disks[0], copy.disks[0])
    count = len(backup_names(world))
    server.up()
    until("the original has gone on", lambda: len(backup_names(world)) > count + 1)
    copy.up()
    until("the copy notices", lambda: "a copy of this store" in problem(copy))
    equal(server.ask("metadata", "schedule", "--off"), {"schedule": None})
    server.run("remote", "remove", "vault")


def a_cluster_restores_from_the_remote(world):
    cluster = Cluster(world)
    model = backed_up(cluster)
    model.work(20)
    cluster.lose_voters()
    cluster.restore_from_disks(*place(world))
    model.restored(cluster.salvage())
    model.check()


if __name__ == "__main__":
    run_cases("remote_backup", [a_server_restores_and_salvages, tiered_objects_outlive_every_disk, old_backups_expire_while_clients_write,
                                problems_are_reported, a_cluster_restores_from_the_remote, a_failed_restore_removes_only_what_it_fetched,
                                an_unpacked_object_survives_a_restore, a_repacked_object_releases_its_pack,
                                a_kept_pack_blocks_no_drain_and_expires_with_its_backup, deleting_small_objects_frees_a_full_server,
                                deleting_small_objects_frees_some_full_disks, an_outage_beside_a_full_disk_costs_no_kept_pack,
                                a_backup_follows_a_pack_that_is_given_up, a_crash_while_a_pack_is_given_up_cancels_no_backup,
                                a_running_backup_neither_delays_freeing_nor_replaces_the_early_one])
