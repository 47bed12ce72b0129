#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Each way out of trouble for a cluster, by itself. drill.py mixes them.

    tests/recovery/clusters.py [CASE...]
"""
import json
import random
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.encryption.open_credentials import crc32c
from tests.harness import past_program
from tests.harness.counter import equal, true
from tests.harness.paths import binary
from tests.harness.preload import shifted_clock
from tests.harness.process import freeze
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.recovery.drill import VOTER_FILES
from tests.recovery.model import LARGE_SIZES, SSE, Model
from tests.recovery.stores import DAY_S, MIB, Cluster, new_address, ok, run_cases, take_space
from tests.upgrade.versions import level_ours

RELEASED = "34b47c5"  # the same program as 97b3db3, and built for other suites already


def with_objects(cluster):
    model = Model(cluster, random.Random(1))
    model.work(20)
    return model


def back_up(cluster, model):
    cluster.back_up()
    model.backed_up()


def await_drained(cluster, nodes):
    """Asks for these nodes by name: a new disk shows no shards either, until its next heartbeat."""
    def is_drained():
        shards = {disk["node"]: disk["shards"] for disk in cluster.ask("disk", "list")["disks"]}
        return all(shards[node.name] == 0 for node in nodes) and cluster.ask("rebalance", "plan")["extents_to_move"] == 0
    until("the drained disks are empty", is_drained)


# ---- elections ----

def a_majority_elects_a_voter_that_it_never_heard_of(world):
    cluster = Cluster(world, voters=3, nodes=0)
    leader = cluster.leader()
    absent, replaced = [voter for voter in cluster.voters if voter is not leader]
    absent.kill()
    added = cluster.add_voter()
    cluster.remove_voter(replaced)
    leader.kill()
    absent.start()
    equal(cluster.leader().name, added.name, "the leader")
    ok(cluster.s3().request("PUT", "/afterwards"))


def a_dead_standby_is_not_promoted(world):
    cluster = Cluster(world, nodes=0)
    standby = cluster.join("metadata").ready().kill()
    cluster.run("metadata", "promote", standby.name, status=1)
    ok(cluster.s3().request("PUT", "/afterwards"))
    standby.start()
    cluster.insist("metadata", "promote", standby.name)


def a_voter_without_a_majority_says_whom_it_waits_for(world):
    cluster = Cluster(world, voters=3, nodes=0)
    alone, *others = [voter.kill() for voter in cluster.voters]
    alone.start()
    until("the admin port is open", lambda: alone.page("/readyz")[0] == 503)
    told = cluster.run("status", status=1).stderr
    true(all(other.name in told or other.listen in told for other in others), told)
    others[0].start()
    alone.ready()


# ---- restores ----

def an_old_recovery_file_restores_everything(world):
    cluster = Cluster(world)
    true("recovery_file" in cluster.advice("notices"), "the status asks for a recovery file")
    cluster.run("recovery", "export", cluster.recovery_file)
    true("recovery_file" not in cluster.advice("notices"), "the status no longer asks")
    model = with_objects(cluster)
    cluster.run("ca", "rotate", "--wait", "2m")
    back_up(cluster, model)
    cluster.run("kms", "key", "rotate", model.kms_keys[0])
    model.create_key()
    model.work(60)
    cluster.run("recovery", "check", cluster.recovery_file)
    _, report = cluster.restore()
    true(report["objects_set_aside"] > 0, f"renamed objects are kept: {report}")
    model.restored(report)
    cluster.run("metadata", "salvage", "--discard")
    model.check()


def the_files_of_a_replaced_voter_restore_an_upgraded_cluster(world):
    cluster = Cluster(world, program=past_program.program_of(RELEASED))
    first, saved = cluster.voters[0], cluster.home / "saved"
    saved.mkdir(mode=0o700)
    for name in VOTER_FILES:
        shutil.copy2(first.data / name, saved)
    model = with_objects(cluster)
    cluster.program = world.vault.program
    for member in cluster.members():
        member.kill().program = cluster.program
        member.start().ready()
    until("the level is raised", lambda: f"level={level_ours()}" in first.log())
    for _ in range(2):
        cluster.add_voter()
    first.kill()
    cluster.remove_voter(first)
    cluster.settle()
    back_up(cluster, model)
    model.work(20)
    cluster.lose_voters()
    shutil.copytree(saved, first.data)
    cluster.rebuild(first)
    model.restored(cluster.start_restored(first))
    model.check()


def a_restore_follows_shards_to_newer_nodes(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    model = with_objects(cluster)
    with ThreadPoolExecutor(8) as pool:  # more than a page of a disk's list
        list(pool.map(lambda number: model.put(cluster.s3(), "plain", f"many{number}", [140000], {}), range(1100)))
    absent = cluster.nodes[0].kill()
    model.work(10)  # written in a smaller code, which is replaced after the backup
    back_up(cluster, model)
    absent.start()
    cluster.add_nodes(3)
    cluster.settle()
    for node in cluster.nodes[:2]:
        cluster.run("node", "drain", node.name)
    cluster.await_moves()
    await_drained(cluster, cluster.nodes[:2])
    model.work(20)
    cluster.lose_voters()
    voter = cluster.machine("metadata")
    cluster.rebuild(voter, "--recovery-file", cluster.recovery_file, "--listen", voter.listen, "--name", voter.name)
    cluster.restart_around(voter)
    true("process_unknown" in cluster.advice("problems"), "the status names the newer nodes")
    true("newer than the backup" in cluster.run("metadata", "salvage", "--discard", status=1).stderr, "the salvage waits for them")
    true(cluster.ask("repair", "status")["paused"], "repair is paused")
    report = cluster.salvage()
    true(report["extents_relocated"] >= 1100, f"the report: {report}")
    true(not cluster.ask("repair", "status")["paused"], "repair has resumed")
    model.restored(report)
    equal(cluster.ask("metadata", "salvage", "--discard")["extents_relocated"], 0, "what a second salvage relocates")
    cluster.settle()
    cluster.nodes[-1].kill()
    model.check()


def a_restore_tells_the_codes_of_a_recoded_extent_apart(world):
    cluster = Cluster(world, nodes=4, code="3+1")
    cluster.run("recovery", "export", cluster.recovery_file)
    model = Model(cluster, random.Random(1))
    absent = cluster.nodes[3].kill()
    until("the node is offline", lambda: cluster.ask("status")["disks_away"])
    for number in range(20):
        if number == 10:
            back_up(cluster, model)
        model.put(cluster.s3(), "plain", f"key{number}", [600000], {})
    cluster.gateways[0].kill()  # old shards are kept for as long as it may be reading them
    absent.start()
    until("the extents are recoded", lambda: cluster.ask("status")["stripes_by_strength"]["smaller_code"] == 0)
    cluster.nodes[0].kill()
    until("only the stopped node has old shards",
          lambda: all(disk["shards"] <= 21 for disk in cluster.ask("disk", "list")["disks"] if disk["state"] == "online"))
    cluster.lose_voters()
    voter = cluster.machine("metadata")
    cluster.rebuild(voter, "--recovery-file", cluster.recovery_file, "--listen", voter.listen, "--name", voter.name)
    cluster.restart_around(voter)
    cluster.run("repair", "resume")
    until("repair has tried the old records", lambda: cluster.ask("repair", "status")["failed_extents"] >= 10)
    equal(cluster.salvage()["extents_relocated"], 10, "relocated extents")
    model.check()
    cluster.run("metadata", "salvage", "--discard")
    cluster.insist("fsck")
    model.check()


def a_second_salvage_does_not_undo_deletes(world):
    cluster = Cluster(world, nodes=4)
    cluster.run("recovery", "export", cluster.recovery_file)
    model = Model(cluster, random.Random(1))
    back_up(cluster, model)
    for number in range(30):
        model.put(cluster.s3(), "plain", f"key{number}", [9000], {})  # so small that each shard is a whole copy
    cluster.gateways[0].kill()  # old shards are kept for as long as it may be reading them
    cluster.run("node", "drain", cluster.nodes[0].name)
    cluster.await_moves()
    cluster.restore()
    check_that_deletes_last(cluster, model)


def check_that_deletes_last(cluster, model):
    model.check()
    for version in model.versions:
        ok(version.request(cluster.s3(), "DELETE"))
        version.is_deleted = True
    until("the recorded shards are freed", lambda: cluster.ask("status")["gc_items"] == 0)
    equal(cluster.ask("metadata", "salvage", "--discard")["objects_back"], 0, "what a second salvage recovers")
    model.check()


def restore_without(cluster, absent):
    """Up to the salvage."""
    for node in absent:
        cluster.nodes.remove(node.kill())
    cluster.lose_voters()
    voter = cluster.machine("metadata")
    cluster.rebuild(voter, "--recovery-file", cluster.recovery_file, "--listen", voter.listen, "--name", voter.name)
    cluster.restart_around(voter)
    cluster.gateways[0].ready()


def bring_back(cluster, nodes):
    cluster.nodes += [node.start(*cluster.join_option()) for node in nodes]
    cluster.await_disks()


def moved_shards_survive_a_partial_salvage(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    model = Model(cluster, random.Random(1))
    for number in range(300):
        model.put(cluster.s3(), "plain", f"key{number}", [9000, 400000], {})
    back_up(cluster, model)
    cluster.run("repair", "pause")
    cluster.nodes += [cluster.join("storage-node", 1) for _ in range(2)]
    cluster.await_disks()
    for node in cluster.nodes[:2]:
        cluster.run("node", "drain", node.name)
    cluster.run("repair", "resume")
    until("shards are moving", lambda: cluster.ask("repair", "status")["extents_under_way"] > 0)
    back_up(cluster, model)
    await_drained(cluster, cluster.nodes[:2])
    targets = cluster.nodes[3:]
    restore_without(cluster, targets)
    cluster.run("metadata", "salvage", "--partial")
    bring_back(cluster, targets)
    checks = read_metric(cluster.voters[0].admin, "cairn_repair_checks_total")
    until("the leader has worked by the old records",
          lambda: read_metric(cluster.voters[0].admin, "cairn_repair_checks_total") >= checks + 8)
    cluster.salvage()
    model.check()


def a_partial_salvage_notices_extents_without_any_shard(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    model = Model(cluster, random.Random(1))
    for number in range(30):
        model.put(cluster.s3(), "plain", f"key{number}", [400000], {})
    cluster.run("repair", "pause")
    targets = [cluster.join("storage-node", 1) for _ in range(3)]
    cluster.nodes += targets
    cluster.await_disks()
    for node in cluster.nodes[:3]:
        cluster.run("node", "drain", node.name)
    back_up(cluster, model)
    cluster.run("repair", "resume")
    await_drained(cluster, cluster.nodes[:3])
    restore_without(cluster, targets)
    true(cluster.ask("metadata", "salvage", "--partial")["extents_incomplete"] >= 30, "the salvage counts them")
    cluster.run("repair", "resume")
    bring_back(cluster, targets)
    checks = read_metric(cluster.voters[0].admin, "cairn_repair_checks_total")
    until("the leader has worked by the old records",
          lambda: read_metric(cluster.voters[0].admin, "cairn_repair_checks_total") >= checks + 8)
    cluster.salvage()
    model.check()


def a_voter_that_was_behind_recovers_moved_and_newer_objects(world):
    cluster = Cluster(world, voters=3)
    model = Model(cluster, random.Random(1))
    for number in range(100):
        model.put(cluster.s3(), "plain", f"key{number}", [9000, 400000], {})
    cluster.run("repair", "pause")
    cluster.nodes += [cluster.join("storage-node", 1) for _ in range(2)]
    cluster.await_disks()
    for node in cluster.nodes[:2]:
        cluster.run("node", "drain", node.name)
    until("all voters are up to date", lambda: cluster.ask("status")["metadata_replicas_behind"] == 0)
    leader = cluster.leader()
    behind = next(voter for voter in cluster.voters if voter is not leader)
    cluster.run("repair", "resume")
    cluster.voters.remove(behind.kill())
    await_drained(cluster, cluster.nodes[:2])
    newer = {f"newer{number}": random.randbytes(400000) for number in range(10)}
    for key, body in newer.items():
        ok(cluster.s3().put("probe", key, body))
    recover(cluster, behind)
    await_automatic_salvage(cluster)
    model.check()
    cluster.salvage()
    model.check()
    for key, body in newer.items():
        true(ok(cluster.s3().get("probe", key)).body == body, f"the contents of {key}")


def recover(cluster, survivor, *options):
    cluster.voters = [voter for voter in cluster.voters if voter.kill() is not survivor]
    cluster.lose_voters()
    cluster.world.run("metadata", "recover", "--data", survivor.data, "--i-accept-data-loss")
    cluster.voters = [survivor.start(*options).ready()]


def await_automatic_salvage(cluster):
    until("the salvage has run by itself", lambda: not cluster.ask("status")["needs_salvage"])
    cluster.await_writes()


def a_recovery_does_not_commit_a_failed_put(world):
    cluster = Cluster(world)
    body = random.randbytes(400000)
    ok(cluster.s3().put("probe", "key", body))
    s3 = cluster.s3()
    headers = s3.sign("PUT", "/probe/key", "", {"content-length": "400000"}, "UNSIGNED-PAYLOAD", None)
    with socket.create_connection(tuple(cluster.endpoint().split(":"))) as upload:
        upload.sendall(s3.head("PUT", "/probe/key", {**headers, "expect": "100-continue"}))
        true(b" 100 " in upload.recv(4096), "the gateway asks for the body")
        cluster.voters[0].kill()
        upload.sendall(bytes(400000))
        true(b" 503 " in upload.recv(4096), "the PUT fails in the outage")
    recover(cluster, cluster.voters[0])
    await_automatic_salvage(cluster)
    true(ok(cluster.s3().get("probe", "key")).body == body, "the acknowledged contents are still there")
    cluster.run("status", "--wait", "2m")
    cluster.insist("fsck")
    true("shards_kept" in cluster.advice("notices"), "the status says that shards are kept")
    true(cluster.ask("metadata", "salvage", "--existing-only", "--discard")["extents"] > 0, "the failed PUT's shards were kept")
    true("shards_kept" not in cluster.advice("notices"), "the notice has ended")
    true(ok(cluster.s3().get("probe", "key")).body == body, "the discard has not changed the object")


def a_recovery_keeps_shards_that_need_a_newer_node(world):
    cluster = Cluster(world, voters=3)
    leader = cluster.leader()
    behind = next(voter for voter in cluster.voters if voter is not leader)
    cluster.run("repair", "pause")
    until("all voters are up to date", lambda: cluster.ask("status")["metadata_replicas_behind"] == 0)
    cluster.voters.remove(behind.kill())
    newer = [cluster.join("storage-node", 1) for _ in range(2)]
    cluster.nodes += newer
    cluster.await_disks()
    bodies = {}

    def write_more():
        key, body = f"key{len(bodies)}", random.randbytes(400000)
        ok(cluster.s3().put("probe", key, body))
        bodies[key] = body
        return all(disk["shards"] >= 20 for disk in cluster.ask("disk", "list")["disks"])
    until("the newer nodes have shards", write_more)
    for node in newer:
        (node.kill().data / "identity").unlink()
    recover(cluster, behind)
    await_automatic_salvage(cluster)
    for node in newer:
        node.start(*cluster.join_option(), "--token", cluster.ask("token", "create", "--role", node.role)["token"])
    cluster.salvage()
    cluster.gateways[0].kill().start(*cluster.join_option()).ready()
    for key, body in bodies.items():
        true(ok(cluster.s3().get("probe", key)).body == body, f"the contents of {key}")


def a_recovery_keeps_newer_kms_keys(world):
    cluster = Cluster(world, voters=3)
    cluster.run("kms", "key", "create", "doomed")
    cluster.run("kms", "key", "schedule-delete", "doomed", "--days", "7")
    leader = cluster.leader()
    behind = next(voter for voter in cluster.voters if voter is not leader)
    cluster.voters.remove(behind.kill())
    cluster.run("kms", "key", "create", "alias/newer")
    states = sorted(key["state"] for key in cluster.ask("kms", "key", "list")["keys"])
    body = random.randbytes(400000)
    ok(cluster.s3().put("probe", "key", body, {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": "alias/newer"}))
    recover(cluster, behind)
    await_automatic_salvage(cluster)
    cluster.salvage()
    equal(sorted(key["state"] for key in cluster.ask("kms", "key", "list")["keys"]), states, "the states of the keys")
    cluster.gateways[0].kill().start(*cluster.join_option()).ready()
    true(ok(cluster.s3().get("probe", "key")).body == body, "the contents")


def a_recovery_repairs_a_node_that_was_lost_too(world):
    cluster = Cluster(world, nodes=4)
    model = with_objects(cluster)
    cluster.nodes.pop().kill()
    recover(cluster, cluster.voters[0], "--repair-wait", "5s")
    await_automatic_salvage(cluster)
    until("the lost shards are rebuilt", lambda: cluster.ask("status")["degraded_stripes"] == 0)
    lost = next(disk for disk in cluster.ask("disk", "list")["disks"] if disk["state"] != "online")
    cluster.insist("node", "remove", lost["node"])
    cluster.run("status", "--wait", "2m")
    cluster.insist("fsck")
    model.check()


def the_mirror_continues_after_a_recovery_at_either_site(world):
    first, standby = Cluster(world), Cluster(world, "standby")
    ok(standby.s3().delete("probe", "probe"))
    ok(standby.s3().request("DELETE", "/probe"))
    first.add_remote("far", standby)
    first.run("site", "add", "far")
    for number, site in enumerate([first, standby]):
        first.await_standby()
        recover(site, site.voters[0])
        site.run("status", "--wait", "2m")
        first.await_writes()
        body = random.randbytes(400000)
        ok(first.s3().put("probe", f"key{number}", body))
        first.await_standby()
        true(ok(standby.s3().get("probe", f"key{number}")).body == body, "the standby has the new object")


def last_node_of_a_group(cluster):
    bundle = cluster.recovery_file.with_name("bundle.tar.gz")
    cluster.run("support", "bundle", "--output", bundle)
    with tarfile.open(bundle) as files:
        topology = json.load(files.extractfile(next(name for name in files.getnames() if name.endswith("topology.json"))))
    last = topology["groups"][0]["disks"][-1]  # among equally good groups, a salvage takes the first
    path = next(disk["path"] for disk in topology["disks"] if disk["id"] == last)
    return next(node for node in cluster.nodes if path in map(str, node.disks))


def a_later_salvage_records_the_shards_of_a_returned_disk(world):
    cluster = Cluster(world, nodes=4)
    cluster.run("recovery", "export", cluster.recovery_file)
    model = Model(cluster, random.Random(1))
    back_up(cluster, model)
    for number in range(120):
        model.put(cluster.s3(), "plain", f"key{number}", [9000], {})
    absent = [last_node_of_a_group(cluster)]  # a salvage assigns missing shards to the first free disk, which must be a wrong one
    restore_without(cluster, absent)
    cluster.run("repair", "pause")  # stands for a long queue
    cluster.run("metadata", "salvage", "--partial")
    bring_back(cluster, absent)
    true(cluster.salvage()["extents_relocated"] > 0, "the salvage records shards of the returned disk")
    cluster.run("repair", "resume")
    cluster.settle()
    check_that_deletes_last(cluster, model)


def a_disk_that_joins_during_a_salvage_is_not_forgotten(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    model = with_objects(cluster)
    back_up(cluster, model)
    cluster.add_nodes(1)
    late = cluster.nodes[3]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda number: model.put(cluster.s3(), "plain", f"many{number}", [9000], {}), range(300)))
    restore_without(cluster, [late])
    cluster.await_disks()
    until("the keys are restored", lambda: not cluster.ask("status")["kms_keys_pending"])
    (late.data / "identity").unlink()
    token = cluster.ask("token", "create", "--role", late.role)["token"]
    freeze(cluster.nodes[0].child.pid)  # the salvage waits for its list
    with ThreadPoolExecutor(1) as pool:
        salvage = pool.submit(cluster.run, "metadata", "salvage", "--partial", status=None)
        until("the salvage has begun", lambda: "/metadata/salvage" in cluster.voters[0].log())
        cluster.nodes.append(late.start(*cluster.join_option(), "--token", token))
        until("the disk has joined", lambda: "disk_joins" in cluster.voters[0].log())
        cluster.nodes[0].child.send_signal(signal.SIGCONT)
        true(salvage.result().returncode == 0 or "have joined" in salvage.result().stderr, f"the salvage says: {salvage.result().stderr}")
    true(cluster.ask("status")["needs_salvage"], "the status still asks for a salvage")
    cluster.salvage()
    model.check()


def no_key_copy_is_written_to_a_swapped_disk(world):
    cluster = Cluster(world, nodes=4)
    for node in cluster.nodes:  # each is a race with the node, which soon notices the swap
        disk = node.disks[0]
        disk.rename(disk.with_suffix(".lost"))
        disk.mkdir()
        cluster.run("kms", "key", "create", f"alias/{node.name}")
        true(not (disk / "key-copies").exists(), "the new directory has no key copies")


def processes_that_return_after_the_salvage_say_what_to_do(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    model = with_objects(cluster)
    back_up(cluster, model)
    cluster.add_nodes(1)
    node, gateway = cluster.nodes.pop().kill(), cluster.join("gateway").ready().kill()
    cluster.restore()
    gateway.start(*cluster.join_option())
    until(lambda: f"the gateway names the remedy: {gateway.log()}", lambda: "delete the file 'identity'" in gateway.log())
    (node.data / "identity").unlink()
    cluster.nodes.append(node.start(*cluster.join_option(), "--token", cluster.ask("token", "create", "--role", node.role)["token"]))
    until("the status asks for another salvage", lambda: "needs_salvage" in cluster.advice("notices"))
    cluster.salvage()
    model.check()


def a_file_from_the_middle_of_a_rotation_restores(world):
    cluster = Cluster(world)
    model = with_objects(cluster)
    absent = cluster.join("gateway").ready().kill()
    cluster.run("ca", "rotate")
    cluster.run("recovery", "export", cluster.recovery_file)
    cluster.run("node", "remove", absent.name)
    until("the rotation is over", lambda: all((member.data / "ca.pem").read_text().count("BEGIN") == 1 for member in cluster.members())
          and cluster.ask("ca", "status")["phase"] == "settled")
    back_up(cluster, model)
    cluster.restore()
    model.check()


def the_files_of_a_voter_restore_after_a_rotation(world):
    cluster = Cluster(world, nodes=0)
    cluster.run("ca", "rotate", "--wait", "2m")
    cluster.back_up()
    voter = cluster.voters[0].kill()
    shutil.rmtree(voter.data / "metadata")
    for path in (voter.data / name for name in VOTER_FILES):
        intact = path.read_bytes()
        path.write_bytes(intact[:len(intact) // 2])
        refused = cluster.rebuild(voter, status=None)
        true(refused.returncode != 0 and path.name in refused.stderr, f"with a damaged {path.name}: {refused}")
        path.write_bytes(intact)
    cluster.rebuild(voter)
    cluster.start_restored(voter)
    ok(cluster.s3().request("PUT", "/afterwards"))


def concurrent_versions_of_one_key_are_all_salvaged(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    model = Model(cluster, random.Random(1))
    back_up(cluster, model)
    together = threading.Barrier(10)

    def write(s3):
        for number in range(15):
            together.wait()
            model.put(s3, "locked", f"key{number}", [20000], {})
    with ThreadPoolExecutor(together.parties) as pool:
        list(pool.map(write, [cluster.s3() for _ in range(together.parties)]))
    cluster.restore()
    cluster.run("metadata", "salvage", "--discard")
    model.check()


def concurrent_objects_of_several_extents_are_salvaged(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    model = Model(cluster, random.Random(1))
    back_up(cluster, model)
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda _: model.put(cluster.s3(), "locked", "key", [65 * MIB], {}), range(3)))
    equal(cluster.restore()[1]["objects_back"], 3, "objects that came back")
    model.check()


def the_copies_of_a_destroyed_key_are_destroyed(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    cluster.run("kms", "key", "create", "doomed")
    cluster.back_up()
    cluster.run("kms", "key", "schedule-delete", "doomed", "--days", "7")

    def largest_copy(node):
        return max(path.stat().st_size for path in (node.disks[0] / "key-copies").iterdir() if not path.suffix)
    empty_bytes_max = 110  # the name, the revision and the checksum
    true(all(largest_copy(node) > empty_bytes_max for node in cluster.nodes), "every disk has the key")
    absent, voter, later = cluster.nodes[0].kill(), cluster.voters[0], shifted_clock(world.base, 8 * DAY_S)
    voter.kill().start(env=later).ready()
    until("the jump of the clock is noticed", lambda: "lifecycle_day_waits" in voter.log())
    cluster.run("lifecycle", "confirm-day", env=later)
    voter.kill().start(env=later)
    until("the key is destroyed", lambda: "kms_key_destroyed" in voter.log())
    absent.start()
    until("no disk has the key", lambda: all(largest_copy(node) <= empty_bytes_max for node in cluster.nodes))
    cluster.restore()
    equal([key for key in cluster.ask("kms", "key", "list")["keys"] if key["state"] == "enabled"], [], "keys that a restore enables")


def a_restore_keeps_the_last_state_of_kms_keys(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    cluster.run("user", "create", "carol")
    model = Model(cluster, random.Random(1))
    model.create_key()
    reprieved, disabled = model.kms_keys
    kept, hidden = [model.put(cluster.s3(), "plain", key, LARGE_SIZES, {SSE: "aws:kms", f"{SSE}-aws-kms-key-id": key})
                    for key in model.kms_keys]
    cluster.run("kms", "key", "schedule-delete", reprieved, "--days", "7")
    cluster.back_up()
    cluster.run("kms", "key", "cancel-delete", reprieved)
    cluster.run("kms", "key", "enable", reprieved)
    cluster.run("kms", "key", "disable", disabled)
    printed, _ = cluster.restore()
    true("carol" in printed, f"the rebuild lists access keys that may be out of date: {printed}")
    until("the key whose deletion was cancelled works", lambda: kept.has_bytes_of(kept.read(cluster.s3())))
    until("the disabled key is refused", lambda: hidden.read(cluster.s3()).code == "KMS.DisabledException")


def wrong_files_are_refused_before_anything_is_written(world):
    cluster, other = Cluster(world, nodes=0), Cluster(world, "other", nodes=0)
    for each in (cluster, other):
        each.run("recovery", "export", each.recovery_file)
    cluster.back_up()
    text = cluster.recovery_file.read_bytes()
    cluster.recovery_file.write_bytes(text.replace(b"\n", b" \r\n").rstrip())  # as an editor or a password manager may leave it
    cluster.run("recovery", "check", cluster.recovery_file)
    middle = len(text) // 2
    damaged = {"empty": b"", "cut": text[:middle], "flipped": text[:middle] + bytes([text[middle] ^ 1]) + text[middle + 1:],
               "foreign": other.recovery_file.read_bytes()}
    voter = cluster.machine("metadata")
    for name, contents in damaged.items():
        path = world.folder / name
        path.touch(mode=0o600)
        path.write_bytes(contents)
        for done in (cluster.run("recovery", "check", path, status=None),
                     cluster.rebuild(voter, "--recovery-file", path, "--listen", voter.listen, status=None)):
            true(done.returncode in (1, 2) and str(path) in done.stderr, f"{name}: {done}")
        equal(list(voter.data.glob("*")), [], f"what the file '{name}' has left")


def an_export_says_that_it_lacks_a_damaged_authority(world):
    cluster = Cluster(world, nodes=0)
    data = cluster.voters[0].data
    true("certificate authority" not in world.run("credentials", "--export", cluster.recovery_file, data).stderr, "no warning")
    (data / "ca.key").write_text("damaged")
    partial = world.folder / "partial"
    done = world.run("credentials", "--export", partial, data)
    true("lacks the certificate authority" in done.stderr, f"the warning: {done}")
    equal(["ca_key=" in path.read_text() for path in (cluster.recovery_file, partial)], [True, False], "which file has the key")


def a_killed_rebuild_can_be_run_again(world):
    cluster = Cluster(world, nodes=0)
    cluster.run("recovery", "export", cluster.recovery_file)
    cluster.gateways[0].ready()
    ok(cluster.s3().request("PUT", "/kept"))
    cluster.back_up()
    cluster.lose_voters()
    for rename in range(1, 100):  # each step of a rebuild ends with a rename
        voter = cluster.machine("metadata")
        options = ["--recovery-file", cluster.recovery_file, "--listen", voter.listen, "--name", voter.name]
        killed = subprocess.run(["strace", "-f", "-o", "/dev/null", "-e", f"inject=/^rename:signal=KILL:when={rename}", voter.program,
                                 "metadata", "rebuild", "--from", *cluster.backup_place(), "--data", voter.data, *options,
                                 "--i-accept-data-loss"], env=world.env, capture_output=True, check=False)
        if killed.returncode == 0:
            break
        cluster.rebuild(voter, *options)
        cluster.voters = [voter.start().ready()]
        equal(cluster.ask("status")["buckets"], 1, f"buckets after a kill at rename {rename}")
        voter.kill()
    true(5 < rename < 99, f"the rebuild ended before rename {rename}")


# ---- addresses, clocks and certificates ----

def a_cluster_moves_to_new_addresses(world):
    cluster = Cluster(world, voters=3)
    model = with_objects(cluster)
    cluster.move()
    model.check()
    equal(len(cluster.ask("node", "list")["nodes"]), len(cluster.members()), "processes in the map")


def nodes_change_their_addresses_many_times(world):
    cluster = Cluster(world, nodes=8)
    model = with_objects(cluster)
    for _ in range(9):
        for node in cluster.nodes:
            node.kill().listen = new_address()
            node.start()
        cluster.settle()
    model.check()


def a_node_that_counts_as_online_takes_commands(world):
    cluster = Cluster(world)
    node = cluster.nodes[0].kill()

    def states():
        cluster.run("scrub", "start", status=None)  # each failure makes the leader wait longer before it connects again
        return {disk["state"] for disk in cluster.ask("disk", "list")["disks"]}
    until("the node is offline", lambda: "absent" in states(), pause_seconds=0.01)
    node.start()
    until("the node is online", lambda: states() == {"online"}, pause_seconds=0.01)
    cluster.run("scrub", "start")


def a_voter_recovers_from_a_clock_that_was_ahead(world):
    cluster = Cluster(world)
    model = with_objects(cluster)
    voter = cluster.voters[0]
    certificate = (voter.data / "node.pem").read_text()
    voter.kill().start(env=shifted_clock(world.base, 100 * DAY_S))
    until("it has issued itself a certificate", lambda: (voter.data / "node.pem").read_text() != certificate)
    for member in cluster.members():
        member.kill().start()
    cluster.settle()
    model.check()


def a_gateway_with_a_wrong_clock_is_not_ready(world):
    cluster = Cluster(world)
    gateway = cluster.gateways[0].kill().start(env=shifted_clock(world.base, 3600))
    until("the gateway blames its clock", lambda: gateway.page("/readyz")[1].startswith("not ready\nclock"))
    equal(gateway.page("/readyz")[0], 503, "the status of /readyz")
    until("the status names the clock", lambda: "clock_off" in cluster.advice("problems"))
    gateway.kill()
    until("the status misses the gateway", lambda: "no_gateway" in cluster.advice("problems"))
    equal(cluster.ask("status")["state"], "degraded", "the state")


def the_authority_is_rotated_while_clients_work(world):
    cluster = Cluster(world, voters=3)
    model = with_objects(cluster)
    before = (cluster.voters[0].data / "ca.pem").read_text()
    true("\ncairn_ca_expiry_seconds " in cluster.voters[0].page("/metrics")[1], "the expiry is a metric")
    absent = cluster.join("gateway").ready().kill()
    cluster.run("ca", "rotate")
    until("the rotation waits for the stopped gateway", lambda: cluster.ask("ca", "status")["waiting_for"] == [absent.name])
    cluster.run("node", "remove", absent.name)
    until("nobody trusts the old authority",
          lambda: model.work(3) or all(before not in (member.data / "ca.pem").read_text() for member in cluster.members()))
    cluster.gateways.append(cluster.join("gateway").ready())
    for member in cluster.members():
        member.kill().start()
    cluster.settle()
    model.check()


def a_removed_gateway_gets_no_secrets(world):
    cluster = Cluster(world, nodes=0)
    gateway = cluster.gateways[0].ready().kill()
    cluster.run("node", "remove", gateway.name)
    given = cluster.voters[0].log().count("credentials_given")
    gateway.start()
    until("the gateway is refused", lambda: "was removed from the cluster" in gateway.log())
    true(not gateway.is_ready(), "it does not serve")
    equal(cluster.voters[0].log().count("credentials_given"), given, "how often credentials were given")


def answer_to_hello(node, caller):
    """Opens a connection as `caller` does (docs/formats/rpc.md). Returns the text of a refusal, or an empty one."""
    identity = dict(line.split("=", 1) for line in (caller.data / "identity").read_text().splitlines() if "=" in line)
    hello = struct.pack("<HH16s16sBH", 1, 2, bytes.fromhex(identity["cluster"]), bytes.fromhex(identity["node"]), 0, level_ours())
    header = struct.pack("<4sHBxQHHIIHHII4x", b"CRC1", 2, 1, 0, 0, 0, len(hello), 0, 0, 0, 0, crc32c(hello))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(caller.data / "ca.pem")
    context.load_cert_chain(caller.data / "node.pem", caller.data / "node.key")
    with context.wrap_socket(socket.create_connection(tuple(node.listen.split(":")))) as connection, connection.makefile("rb") as answer:
        connection.sendall(header + struct.pack("<I", crc32c(header)) + hello)
        (text_bytes,) = struct.unpack_from("<H", answer.read(48), 30)
        return answer.read(text_bytes).decode()


def storage_nodes_refuse_a_removed_gateway(world):
    cluster = Cluster(world)
    removed, node = cluster.join("gateway").ready(), cluster.nodes[0]
    equal(answer_to_hello(node, removed), "", "the refusal of a member")
    absent = cluster.nodes[1].kill()
    cluster.run("node", "remove", removed.name)
    absent.start().ready()
    until("every node refuses it", lambda: all("removed" in answer_to_hello(each, removed) for each in cluster.nodes))
    until("it is not ready", lambda: "removed" in removed.page("/readyz")[1])
    until("the node has stored that", (node.data / "removed-gateways").exists)
    cluster.voters[0].kill()
    node.kill().start().ready()
    true("removed" in answer_to_hello(node, removed), "it is refused after a start without a voter")
    equal(answer_to_hello(node, cluster.gateways[0]), "", "the refusal of the other gateway")


def gateways_leave_the_map_after_their_certificates_have_expired(world):
    cluster = Cluster(world)
    voter = cluster.voters[0]
    revoked = cluster.join("gateway").ready().kill()
    voter.kill().start("--certificate-life", "1h").ready()
    killed, removed = [cluster.join("gateway").ready().kill() for _ in range(2)]
    renewed = cluster.join("gateway").ready().kill()
    voter.kill().start().ready()
    renewed.start(env=shifted_clock(world.base, 50 * 60))
    until("the certificate is renewed", lambda: "certificate_renewed" in renewed.log())
    renewed.kill()
    cluster.run("node", "remove", revoked.name)
    cluster.run("node", "remove", removed.name)
    until("a node refuses it", lambda: "removed" in answer_to_hello(cluster.nodes[0], removed))

    def ids():
        return {node["name"]: node["id"] for node in cluster.ask("node", "list")["nodes"]}
    before = ids()
    world.env.update(shifted_clock(world.base, 10 * DAY_S))
    for member in cluster.members():
        member.kill().start()
    voter.ready()
    cluster.run("lifecycle", "confirm-day", status=None)
    token = cluster.ask("token", "create", "--role", "gateway")["token"]
    equal(before.keys() - ids().keys(), {killed.name, removed.name}, "what has left the map")
    revoked.start()
    until("a removed gateway with a valid certificate is refused", lambda: "was removed" in revoked.log())

    key = (removed.data / "node.key").read_text()
    used_token = removed.child.args[removed.child.args.index("--token") + 1]
    removed.start(*cluster.join_option(), "--token", used_token)
    until("its old token is refused", lambda: not removed.is_running() and "the token was used" in removed.log())
    equal((removed.data / "node.key").read_text(), key, "its key after a refused join")
    removed.start(*cluster.join_option(), "--token", token).ready()
    removed.kill().start().ready()
    true(ids()[removed.name] != before[removed.name], "it has joined as a new process")


def gateways_join_at_every_step_of_an_upgrade(world):
    cluster = Cluster(world, nodes=0, program=past_program.program_of("5b02ddc"))
    old_gateway, leader = cluster.gateways[0].ready(), cluster.voters[0]
    cluster.program = binary()
    standby = cluster.join("metadata").ready()
    for upgraded in (None, leader, old_gateway):
        if upgraded is not None:
            upgraded.kill().program = cluster.program
            upgraded.start().ready()
        if upgraded is old_gateway:
            until("the level is raised", lambda: f"level={level_ours()}" in leader.log())
        token = cluster.ask("token", "create", "--role", "gateway")["token"]
        cluster.machine("gateway").start("--join", standby.listen, "--token", token).ready()
    equal(sum(node["role"] == "gateway" for node in cluster.ask("node", "list")["nodes"]), 4, "the gateways in the map")


def a_storage_node_drops_only_revocations_that_the_map_has_lacked_for_a_year(world):
    cluster = Cluster(world)
    node, gateway = cluster.nodes[0].kill(), cluster.gateways[0]
    restored = bytes.fromhex(next(row["id"] for row in cluster.ask("node", "list")["nodes"] if row["name"] == gateway.name))

    def entry(node_id, days):
        start = struct.pack("<16s8xI", node_id, days * 24)
        return start + struct.pack("<I", crc32c(start))
    file = node.data / "removed-gateways"
    file.write_bytes(entry(restored, 367) + entry(b"r" * 16, 366) + entry(b"o" * 16, 367))
    node.start().ready()
    until("the list has shrunk", lambda: file.read_bytes() == restored + entry(b"r" * 16, 366))
    true("removed" in answer_to_hello(node, gateway), "a removal that the voters have lost is still in force")


# ---- limits ----

def a_tenth_voter_is_refused_before_it_joins(world):
    cluster = Cluster(world, nodes=0)
    for _ in range(8):
        cluster.join("metadata").ready()
    extra = cluster.join("metadata")
    until(lambda: f"the refusal names the limit: {extra.log()}", lambda: "at most 9" in extra.log())
    true(extra.name not in [node["name"] for node in cluster.ask("node", "list")["nodes"]], "it is not in the map")


def the_charts_attendant_replaces_one_of_five_voters(world):
    cluster = Cluster(world, voters=5, nodes=0)
    voter, before = cluster.voters[-1], {member["node"] for member in cluster.ask("metadata", "list")["members"]}
    token = cluster.ask("token", "create", "--role", "metadata")["token"]
    shutil.rmtree(voter.kill().data)
    voter.start(*cluster.join_option(), "--token", token).ready()

    def is_replaced():
        members = cluster.ask("metadata", "list")["members"]
        return [member["role"] for member in members] == ["voter"] * 5 and {member["node"] for member in members} != before
    attend = [cluster.program, "cluster", "attend", "--data", voter.data, "--beacon", new_address(), "--admin", cluster.admin]
    with subprocess.Popen(attend, env={**world.env, **world.root_keys}) as attendant:
        try:
            until("the new voter has taken the place of the lost one", is_replaced)
        finally:
            attendant.terminate()


def a_full_leader_hands_over(world):
    cluster = Cluster(world, voters=3, nodes=0, voter_megabytes=160)
    full = cluster.leader()
    take_space(full.data.parent, 2.9)
    until("another voter leads", lambda: cluster.leader() is not full)
    until("the status names the full voter", lambda: "voter_full" in cluster.advice("problems"))
    until("the new leader has heard all voters", lambda: cluster.ask("status")["metadata_replicas_behind"] == 0)
    ok(cluster.s3().request("PUT", "/afterwards"))
    take_space(next(voter for voter in cluster.voters if voter not in (full, cluster.leader())).data.parent, 2.9)
    until("a full majority refuses writes", lambda: cluster.s3().put("afterwards", "small", b"x").status == 507)
    ok(cluster.s3().delete("afterwards", "small"))


if __name__ == "__main__":
    run_cases("recovery", [
        a_partial_salvage_notices_extents_without_any_shard,
        moved_shards_survive_a_partial_salvage, a_later_salvage_records_the_shards_of_a_returned_disk,
        a_disk_that_joins_during_a_salvage_is_not_forgotten, a_voter_that_was_behind_recovers_moved_and_newer_objects,
        a_recovery_does_not_commit_a_failed_put, a_recovery_keeps_shards_that_need_a_newer_node, a_recovery_keeps_newer_kms_keys,
        a_recovery_repairs_a_node_that_was_lost_too, the_mirror_continues_after_a_recovery_at_either_site,
        a_second_salvage_does_not_undo_deletes, no_key_copy_is_written_to_a_swapped_disk,
        a_restore_tells_the_codes_of_a_recoded_extent_apart, processes_that_return_after_the_salvage_say_what_to_do,
        a_restore_follows_shards_to_newer_nodes, a_file_from_the_middle_of_a_rotation_restores,
        the_files_of_a_voter_restore_after_a_rotation, a_tenth_voter_is_refused_before_it_joins,
        nodes_change_their_addresses_many_times,
        a_majority_elects_a_voter_that_it_never_heard_of, a_dead_standby_is_not_promoted, a_voter_without_a_majority_says_whom_it_waits_for,
        an_old_recovery_file_restores_everything, the_files_of_a_replaced_voter_restore_an_upgraded_cluster,
        a_restore_keeps_the_last_state_of_kms_keys, wrong_files_are_refused_before_anything_is_written, a_killed_rebuild_can_be_run_again,
        a_cluster_moves_to_new_addresses, a_voter_recovers_from_a_clock_that_was_ahead, a_gateway_with_a_wrong_clock_is_not_ready,
        the_authority_is_rotated_while_clients_work, a_removed_gateway_gets_no_secrets, a_full_leader_hands_over,
        a_node_that_counts_as_online_takes_commands, concurrent_versions_of_one_key_are_all_salvaged,
        an_export_says_that_it_lacks_a_damaged_authority, storage_nodes_refuse_a_removed_gateway,
        concurrent_objects_of_several_extents_are_salvaged, the_copies_of_a_destroyed_key_are_destroyed,
        gateways_leave_the_map_after_their_certificates_have_expired, gateways_join_at_every_step_of_an_upgrade,
        a_storage_node_drops_only_revocations_that_the_map_has_lacked_for_a_year, the_charts_attendant_replaces_one_of_five_voters,
    ])
