#!/usr/bin/env -S PYTHONPATH=. /usr/bin/python3 -B
"""The metadata backup on the storage nodes, as the status, the metrics and the disks show it."""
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
    true("metadata on the data disks: current" in cluster.run("status").stdout, "the status shows it")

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


def full_disks_stop_it_but_not_deletions(world):
    cluster = Cluster(world, nodes=0)
    for _ in range(3):
        node = cluster.machine("storage-node", 1)
        world.mount(node.disks[0], 256)
        token = cluster.ask("token", "create", "--role", "storage-node")["token"]
        cluster.nodes.append(node.start(*cluster.join_option(), "--token", token))
    cluster.await_disks()
    cluster.settle()
    before = await_backup(cluster)
    ballast = [take_space(node.disks[0], 3) for node in cluster.nodes]
    until("the disks are full", lambda: all(disk["state"] == "full" for disk in cluster.ask("disk", "list")["disks"]))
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
                                    full_disks_stop_it_but_not_deletions])
