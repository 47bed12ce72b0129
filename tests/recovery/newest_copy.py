#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The five commands of `cairn recovery`, and the released commands beside them."""
import random
import re
import shutil

from tests.console.console_client import Console, fetch
from tests.harness.counter import equal, true
from tests.harness.preload import shifted_clock
from tests.harness.waiting import until
from tests.recovery.machine_cluster import MachineCluster
from tests.recovery.model import Model, configure
from tests.recovery.stores import Cluster, Single, ok, run_cases, says

INVENTORY = ("<InventoryConfiguration><Id>all</Id><IsEnabled>true</IsEnabled><Destination><S3BucketDestination>"
             "<Bucket>arn:aws:s3:::probe</Bucket><Format>CSV</Format></S3BucketDestination></Destination>"
             "<Schedule><Frequency>Daily</Frequency></Schedule><IncludedObjectVersions>All</IncludedObjectVersions>"
             "</InventoryConfiguration>")
LARGE = 100000


def machines(world, name="c"):
    cluster = MachineCluster(world, name, 0)
    cluster.run("recovery", "export", cluster.recovery_file)
    return cluster


def user_create(store, name):
    key = store.ask("user", "create", name, "--account", "root", "--policy", "readonly")
    return key["access_key"], key["secret_key"]


def schedule(store):
    store.add_remote("vault", store.world.vault, "--accounts", "root")
    store.run("recovery", "backup", "--remote", "vault", "--to", f"s3://backups/{store.home.name}")


def remote_words(store):
    return ["--from", f"s3://backups/{store.home.name}", "--endpoint", f"http://{store.world.vault.endpoint()}"]


def advice(store):
    status = store.ask("status")
    return {row["id"]: row for row in status["problems"] + status["notices"]}


def chosen(printed):
    return re.search(r"^  (.*) \(the newest\)$", printed, re.M)[1]


def leave_a_lagging_voter(cluster):
    """Returns its machine, the model, and a key that it does not know to be revoked."""
    model, keys, survivor = Model(cluster, random.Random(1)), user_create(cluster, "leaked"), cluster.nodes[-1]
    model.work(10)
    put_back = cluster.save_voter(survivor)
    cluster.settle()
    model.work(30)
    model.upload(cluster.s3())
    cluster.run("user", "disable", "leaked")
    cluster.await_backup()
    cluster.lose_voters()
    put_back()
    return survivor, model, keys


def nothing_is_lost(cluster, model, revoked_keys):
    cluster.finish()
    cluster.settle()
    model.check()
    equal(cluster.s3(*revoked_keys).get("probe", "probe").status, 403, "the status for a revoked key")


def the_backup_wins_over_a_lagging_voter(world):
    cluster = machines(world)
    survivor, model, keys = leave_a_lagging_voter(cluster)
    printed = cluster.restore_from_disks()
    true(f"the voter of {survivor.name}" in printed and "the data disks" in chosen(printed), printed)
    nothing_is_lost(cluster, model, keys)
    true("access_review" not in advice(cluster), "no review is needed")


def a_current_voter_wins_over_the_backup(world):
    cluster = machines(world)
    model, keys = Model(cluster, random.Random(2)), user_create(cluster, "leaked")
    model.work(30)
    survivor = cluster.leader()
    cluster.run("user", "disable", "leaked")
    cluster.lose_voters(but=survivor)
    printed = cluster.restore_from_disks()
    true(f"the voter of {survivor.name}" in printed, printed)
    nothing_is_lost(cluster, model, keys)


def a_surviving_role_is_read_and_fenced(world):
    cluster = Cluster(world, voters=3)
    cluster.run("recovery", "export", cluster.recovery_file)
    model, survivor = Model(cluster, random.Random(3)), cluster.leader()
    voter, spare, lost = cluster.machine("metadata"), *(voter for voter in cluster.voters if voter is not survivor)
    lost.kill()
    says(cluster.restore_onto(voter, status=1), "majority")
    model.work(30)
    spare.kill()
    until("the storage nodes have lost the leader", lambda: "may have newer metadata" in cluster.restore_onto(voter, status=1).stderr)
    true(f"Stop the voter at {survivor.listen}" in cluster.restore_from_disks("--partial"), "it names the survivor")
    spare.start()
    cluster.salvage()
    cluster.await_writes()
    model.check()


def a_released_command_leaves_the_better_backup(world):
    cluster = machines(world)
    survivor, model, keys = leave_a_lagging_voter(cluster)
    says(world.run("metadata", "recover", "--data", survivor.data, "--i-accept-data-loss"), "cairn recovery restore")
    cluster.start_all()
    until("the automatic salvage has run", lambda: cluster.listing() and "shards_kept" in advice(cluster))
    cluster.await_writes()
    cluster.await_backup()
    until("the status names the newer backup", lambda: "newer_backup" in advice(cluster))
    true("access_review" in advice(cluster), "a review is needed")
    better = cluster.ask("status")["restore"]["newer_backup"]["name"]
    cluster.lose_voters()
    cluster.start_without_leader(cluster.nodes)
    refusal = cluster.recovery("restore", status=1)
    says(refusal, "different histories")
    says(refusal, f"--backup {better}")
    cluster.restore_from_disks("--backup", re.search(r"'--backup (\S+)' or", refusal.stderr)[1])
    cluster.salvage()
    until("it still names the newer backup", lambda: (cluster.ask("status")["restore"]["newer_backup"] or {}).get("name") == better)
    cluster.lose_voters()
    cluster.restore_from_disks("--backup", better)
    nothing_is_lost(cluster, model, keys)
    cluster.finish("--discard", "--access-reviewed")
    until(lambda: f"nothing is left: {advice(cluster)}", lambda: not {"newer_backup", "restore_leftovers"} & set(advice(cluster)))
    cluster.insist("fsck")


def a_salvage_undoes_no_later_request(world):
    cluster = machines(world)
    cluster.back_up()
    bodies = {key: random.randbytes(LARGE) for key in ("untouched", "deleted", "replaced", "replaced and deleted")}
    for key, body in bodies.items():
        ok(cluster.s3().put("probe", key, body))
    cluster.await_backup()
    cluster.lose_voters()
    true("lacks changes from the data disks" in cluster.restore_from_disks(*remote_words(cluster)), "it warns of the newer copy")
    cluster.await_disks()
    cluster.await_writes()
    s3 = cluster.s3()
    for key in ("replaced", "replaced and deleted"):
        ok(s3.put("probe", key, b"new"))
    for key in ("deleted", "replaced and deleted"):
        ok(s3.delete("probe", key))
    for _ in range(2):
        cluster.salvage()
        equal([s3.get("probe", key).status for key in bodies], [200, 404, 200, 404])
        equal([s3.get("probe", key).body for key in ("untouched", "replaced")], [bodies["untouched"], b"new"])


def finish_resumes_what_a_trial_leaves_paused(world):
    cluster = machines(world)
    Model(cluster, random.Random(4)).work(10)
    ok(configure(cluster.s3(), "/plain", "id=all&inventory", INVENTORY))
    schedule(cluster)
    says(cluster.run("recovery", "finish"), "never restored")
    checked = cluster.run("recovery", "check", cluster.recovery_file, "--backups", "--scratch", world.folder)
    says(checked, "The rehearsal succeeded")
    says(checked, "Complete backups: 1")
    cluster.await_backup()
    cluster.lose_voters()
    true("at the remote vault" in cluster.restore_from_disks(), "it finds the remote by itself")
    cluster.await_disks()
    equal(advice(cluster)["needs_salvage"]["command"], "cairn recovery finish")
    refusal = cluster.run("recovery", "finish", status=None)
    true(refusal.returncode != 0, "without a terminal, it needs --yes")
    for text in ("the lifecycle rules of plain", "the inventory all of plain", "backups to s3://backups/c/"):
        says(refusal, text)
    cluster.salvage()
    equal(advice(cluster)["restore_on_hold"]["command"], "cairn recovery finish")
    cluster.finish()
    ok(cluster.s3().put("plain", "expiring/late", b"x"))
    equal(cluster.admin_request("GET", "recovery")["paused"],
          {"lifecycle": [], "inventories": [], "backups": None, "remote_classes": False, "mirror": None})
    cluster.run("recovery", "backup", "--now")
    equal(advice(cluster)["restore_leftovers"]["command"], "cairn recovery finish --discard")
    cluster.finish("--discard")
    cluster.settle()
    true(not [name for name in advice(cluster) if "restore" in name or "salvage" in name], f"{advice(cluster)}")


def revoked_access_waits_for_a_review(world):
    server = Single(world, "s", 4).up()
    recovery_file = world.folder / "recovery.txt"
    ok(server.s3().request("PUT", "/probe"))
    ok(server.s3().put("probe", "probe", b"x"))
    keys = user_create(server, "leaked")
    session = Console(server.console_url, {"access_key": server.access, "secret_key": server.secret}).session()
    link = session.call("CreateShareLink", Bucket="probe", Key="probe")["url"]
    ok(fetch(link))
    schedule(server)
    server.run("recovery", "export", world.folder / "online.txt")
    server.run("recovery", "check", world.folder / "online.txt", "--backups", "--scratch", world.folder, *remote_words(server))
    server.run("user", "disable", "leaked")
    server.kill()
    for disk in server.disks:
        shutil.rmtree(disk / "metadata", ignore_errors=True)
    world.run("recovery", "export", recovery_file, *server.disks)
    says(world.run("recovery", "restore", *remote_words(server), "--recovery-file", recovery_file, "--root-only", *server.disks),
         "Missing time:")
    for options in (["--recovery-file", recovery_file], []):
        server.up(*options)
        equal([client.get("probe", "probe").status for client in (server.s3(), server.s3(*keys))], [200, 503])
        true(session.s3("GET", "/probe/probe").status in (400, 403), "the console session has ended")
        equal(fetch(link).status, 503, "the status of root's share link")
    true("access_review" in server.advice("problems"), "the status asks for a review")
    other_keys = user_create(server, "other")
    server.run("user", "disable", "leaked")
    server.run("recovery", "finish", "--access-reviewed")
    until("others are served", lambda: server.s3(*other_keys).get("probe", "probe").status == 200)
    equal(server.s3(*keys).get("probe", "probe").status, 403)
    true("access_review" not in advice(server) and server.ask("status")["restore"]["on_hold"], "it may still be a trial")
    server.run("recovery", "finish", "--yes")
    says(server.run("recovery", "finish"), "Recovered")  # disks may have returned


def an_unreadable_source_is_named(world):
    cluster = machines(world)
    schedule(cluster)
    vault = world.vault.s3()
    largest = max(vault.list_all("backups", "c/"), key=lambda key: len(vault.get("backups", key).body))
    ok(vault.put("backups", largest, bytes(len(vault.get("backups", largest).body))))
    says(cluster.run("recovery", "check", cluster.recovery_file, "--backups", "--scratch", world.folder, status=1), "FAILED")
    cluster.await_backup()
    broken = cluster.nodes[1]
    cluster.lose_voters(but=broken)
    for path in broken.data.glob("metadata/**/*"):
        if path.is_file():
            path.write_bytes(b"damaged")
    world.vault.kill()
    cluster.start_all()
    until("the machines answer", lambda: all(machine.page("/readyz")[0] == 503 for machine in cluster.nodes))
    refusal = cluster.recovery("restore", status=1)
    says(refusal, f"the voter of {broken.name} may have newer metadata")
    says(refusal, "at the remote vault")
    cluster.recovery("restore", "--partial")
    cluster.finish()
    cluster.await_writes()


def a_newer_remote_backup_that_is_damaged_is_named(world):
    cluster = machines(world)
    schedule(cluster)
    cluster.run("metadata", "backup", "--to", *cluster.backup_place(), env=shifted_clock(world.base, 600))
    vault = world.vault.s3()
    [manifest] = [key for key in vault.list_all("backups", "c/") if key.endswith(".json")]
    ok(vault.put("backups", manifest, b"damaged"))
    cluster.await_backup()
    cluster.lose_voters()
    printed = cluster.restore_from_disks()
    true(manifest.rpartition("/")[2] in printed, printed)


def discarded_shards_do_not_fail_the_last_check(world):
    cluster = machines(world)
    model = Model(cluster, random.Random(5))
    cluster.back_up()
    model.upload(cluster.s3())
    cluster.lose_voters()
    cluster.restore_from_disks(*remote_words(cluster))
    cluster.finish()
    cluster.settle()
    cluster.insist("fsck")
    says(cluster.run("recovery", "finish", "--yes", "--discard"), "Discarded   the rest of")


def what_an_abandoned_restore_left_is_removed(world):
    cluster = machines(world)
    model, machine = Model(cluster, random.Random(6)), cluster.nodes[0]
    model.work(10)
    machine.kill()
    leftover = shutil.copytree(machine.data, machine.data.with_name("voter.restored"))
    machine.start()
    until("the copy is removed", lambda: not leftover.exists())
    cluster.settle()
    model.check()


def a_later_rollback_is_not_reported_as_lossless(world):
    cluster = machines(world)

    def is_backup_current():
        """A new cluster commits entries of its own, also while await_backup() waits for an earlier one."""
        status = cluster.ask("status")
        return status["metadata_backup"]["index"] >= status["metadata_index"]
    until("the backup has every entry", is_backup_current)
    cluster.lose_voters()
    printed = cluster.restore_from_disks() + cluster.finish("--discard")
    true("Lost        Nothing" in printed, f"the restore was current: {printed}")
    cluster.settle()
    until("there are three voters again", lambda: len(cluster.voters) == 3)
    put_backs = [cluster.save_voter(machine) for machine in cluster.nodes]
    cluster.settle()
    for number in range(5):  # the disks hear of changes about every second
        ok(cluster.s3().put("probe", f"lost{number}", b"x"))
        cluster.await_backup()
    cluster.lose_voters()
    for put_back in put_backs:
        put_back()
    cluster.start_all()
    until("the rollback is noticed", lambda: cluster.listing() and cluster.ask("status")["needs_salvage"])
    equal(cluster.salvage()["restore_was_current"], False)


def a_wrong_clock_does_not_choose_the_backup(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    cluster.run("metadata", "backup", "--to", *cluster.backup_place(), env=shifted_clock(world.base, 600))
    ok(cluster.s3().put("probe", "later", b"x"))
    cluster.back_up()
    cluster.restore()
    ok(cluster.s3().get("probe", "later"))


def a_password_manager_may_reformat_the_file(world):
    server, path = Single(world, "s", 1).up(), world.folder / "recovery.txt"
    cluster = Cluster(world, nodes=0)
    for store in (server, cluster):
        store.run("recovery", "export", path)
        lines = path.read_text().splitlines()
        for text in ("\ufeff" + "\r\n".join(lines), "\n".join(f"\t  {line} " for line in lines),
                     "\n\n".join(line for line in lines if not line.startswith("#"))):
            path.write_text(text)
            store.run("recovery", "check", path)
        path.write_text("\n".join(lines[:-2]))
        store.run("recovery", "check", path, status=1)
        path.unlink()


if __name__ == "__main__":
    run_cases("newest_copy", [the_backup_wins_over_a_lagging_voter, a_current_voter_wins_over_the_backup,
                              a_surviving_role_is_read_and_fenced, a_released_command_leaves_the_better_backup,
                              a_salvage_undoes_no_later_request, finish_resumes_what_a_trial_leaves_paused,
                              revoked_access_waits_for_a_review, an_unreadable_source_is_named,
                              a_newer_remote_backup_that_is_damaged_is_named, discarded_shards_do_not_fail_the_last_check,
                              what_an_abandoned_restore_left_is_removed,
                              a_later_rollback_is_not_reported_as_lossless, a_wrong_clock_does_not_choose_the_backup,
                              a_password_manager_may_reformat_the_file])
