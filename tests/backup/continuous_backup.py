#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The metadata backup on the storage nodes, as the status, the metrics and the disks show it."""
import random
import time

from tests.harness.counter import equal, true
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.recovery.stores import Cluster, ok, run_cases, take_space


def await_backup(cluster, what="has every change", condition=None):
    def look():
        status = cluster.ask("status")
        backup = status["metadata_backup"]
        is_complete = backup["state"] == "current" and backup["index"] == status["metadata_index"]
        return (condition(backup) if condition else is_complete) and backup
    return until(lambda: f"the backup {what}: {cluster.ask('status')['metadata_backup']}", look)


def written_bytes(cluster):
    return read_metric(cluster.leader().admin, "cairn_metadata_backup_written_bytes_total")


def it_is_on_by_default_and_encrypted(world):
    cluster = Cluster(world)
    ok(cluster.s3().put("probe", "a-telling-name", b"a telling text"))
    equal(await_backup(cluster)["tolerates"]["machines"], 1)
    true("metadata on the data disks: current" in cluster.run("status", "--verbose").stdout, "the status shows it")

    def has_text(process):
        return any(b"a telling text" in path.read_bytes()
                   for pattern in ("**/log-*", "**/segments/*") for path in process.home.glob(pattern))
    equal([has_text(process) for process in cluster.voters + cluster.nodes], [True, False, False, False], "who has the plaintext")
    equal(cluster.ask("fsck")["checked"]["shards"], 3, "shards of objects")
    equal(sum(disk["shards"] for disk in cluster.ask("disk", "list")["disks"]), 3, "shards that the disks count")


def it_rests_and_outlasts_an_election(world):
    cluster = Cluster(world, voters=3)
    before = await_backup(cluster)
    cluster.leader().kill()
    cluster.await_writes()
    equal(await_backup(cluster)["checkpoint_bytes"], before["checkpoint_bytes"], "the checkpoint")
    true(written_bytes(cluster) < before["checkpoint_bytes"], "the new leader has sent only the log")

    def rests():
        written = written_bytes(cluster)
        time.sleep(25)
        return written_bytes(cluster) == written
    until("nothing is written", rests, 200)


def it_leaves_drained_nodes(world):
    cluster = Cluster(world)
    await_backup(cluster)
    leaving = list(cluster.nodes)
    cluster.add_nodes(3)
    await_backup(cluster, "has gained parity", lambda backup: backup["tolerates"]["disks"] == 3)
    for node in leaving:
        cluster.insist("node", "drain", node.name)
    until("the drained disks are empty", lambda: sum(disk["used_bytes"] == 0 for disk in cluster.ask("disk", "list")["disks"]) == 3)
    equal(await_backup(cluster)["tolerates"]["disks"], 1)


def small_cluster(world):
    cluster = Cluster(world, nodes=0)
    for _ in range(3):
        node = cluster.machine("storage-node", 1)
        world.mount(node.disks[0], 256)
        token = cluster.ask("token", "create", "--role", "storage-node")["token"]
        cluster.nodes.append(node.start(*cluster.join_option(), "--token", token))
    cluster.await_disks()
    cluster.settle()
    return cluster


def fill(cluster, free_percent):
    ballast = [take_space(node.disks[0], free_percent) for node in cluster.nodes]
    until("the disks are full", lambda: all(disk["state"] == "full" for disk in cluster.ask("disk", "list")["disks"]))
    return ballast


def its_log_continues_on_full_disks(world):
    cluster = small_cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    await_backup(cluster)
    fill(cluster, 4.8)
    for number in range(5):
        ok(cluster.s3().put("probe", f"tiny{number}", b"in the metadata"))
        await_backup(cluster)
    cluster.lose_voters()
    cluster.restore_from_disks()
    until("the last write is back", lambda: cluster.s3().get("probe", "tiny4").body == b"in the metadata")


def a_stalled_backup_keeps_what_was_repacked(world):
    cluster = small_cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)
    bodies = {f"k{number}": random.randbytes(5000) for number in range(100)}
    for key, body in bodies.items():
        ok(cluster.s3().put("probe", key, body))
    until("they are packed", lambda: read_metric(cluster.leader().admin, "cairn_objects_packed_total") >= len(bodies))
    await_backup(cluster)
    ballast = fill(cluster, 3)
    for key in list(bodies)[10:]:
        ok(cluster.s3().request("DELETE", f"/probe/{key}"))
        del bodies[key]
    until("the others are unpacked", lambda: read_metric(cluster.leader().admin, "cairn_objects_unpacked_total") > 0)
    shard_count = sum(disk["shards"] for disk in cluster.ask("disk", "list")["disks"])
    ok(cluster.s3().request("DELETE", "/probe/probe"))
    until("a later deletion is freed", lambda: sum(disk["shards"] for disk in cluster.ask("disk", "list")["disks"]) < shard_count)
    cluster.lose_voters()
    for path in ballast:
        path.unlink()
    true("Missing time: up to" in cluster.restore_from_disks("--partial"), "it reports the gap")
    cluster.await_disks()
    cluster.await_writes()
    equal([key for key, body in bodies.items() if cluster.s3().get("probe", key).body != body], [], "unreadable objects")


def a_full_reserve_stops_it_but_not_deletions(world):
    cluster = small_cluster(world)
    before = await_backup(cluster)
    ballast = fill(cluster, 3)
    ok(cluster.s3().request("DELETE", "/probe/probe"))
    until("its shards are freed", lambda: not any(disk["shards"] for disk in cluster.ask("disk", "list")["disks"]))
    backup = cluster.ask("status")["metadata_backup"]
    equal((backup["state"], backup["lacks_deletions"], backup["checkpoint_bytes"]), ("behind", True, before["checkpoint_bytes"]))
    true("full" in cluster.advice("notices")["metadata_backup_behind"]["text"], "the notice gives the cause")
    equal(read_metric(cluster.leader().admin, "cairn_metadata_backup_current"), 0)
    for path in ballast:
        path.unlink()
    await_backup(cluster)


if __name__ == "__main__":
    run_cases("continuous_backup", [it_is_on_by_default_and_encrypted, it_rests_and_outlasts_an_election, it_leaves_drained_nodes,
                                    its_log_continues_on_full_disks, a_stalled_backup_keeps_what_was_repacked,
                                    a_full_reserve_stops_it_but_not_deletions])
