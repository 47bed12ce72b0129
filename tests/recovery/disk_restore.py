#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn recovery restore` and `rehearse`, from the backup on the data disks."""
import random
import re
import shutil
import time

from tests.harness.counter import equal, true
from tests.harness.s3http import S3
from tests.harness.waiting import until
from tests.recovery.machine_cluster import VOTER_PORT_DISTANCE, MachineCluster
from tests.recovery.model import Model
from tests.recovery.stores import Cluster, ok, restored_moment, run_cases, says


def used(cluster):
    cluster.run("recovery", "export", cluster.recovery_file)
    model = Model(cluster, random.Random(1))
    model.work(30)
    model.upload(cluster.s3())
    return model


def the_disks_restore_everything(world):
    cluster = Cluster(world)
    model = used(cluster)
    model.clone()
    keys = [cluster.ask("user", "create", name, "--account", "root", "--policy", "readonly") for name in ("kept", "revoked")]
    cluster.run("user", "disable", "revoked")
    says(cluster.recovery("rehearse", "--scratch", world.folder), "The rehearsal succeeded")
    equal(list(world.folder.glob("cairn-rehearsal-*")), [])
    before = time.time()
    model.put_object(cluster.s3())
    cluster.await_backup()
    cluster.lose_voters()
    printed = cluster.restore_from_disks()
    true(before - 0.001 <= restored_moment(printed) <= time.time(), printed)
    true(f"Not fenced: the gateway {cluster.gateways[0].name}" in printed and printed.count("Not fenced") == 1, printed)
    cluster.await_disks()
    cluster.await_writes()
    model.check()
    cluster.salvage()
    model.check()
    host, port = cluster.endpoint().split(":")
    equal([S3(host, int(port), key["access_key"], key["secret_key"]).get("probe", "probe").status for key in keys], [200, 403])


def a_second_restore_continues_the_first(world):
    cluster = Cluster(world)
    model = used(cluster)
    for _ in range(2):
        cluster.run("ca", "rotate", "--wait", "2m")
        model.work(20)
        cluster.await_backup()
        cluster.lose_voters()
        for node in cluster.nodes:
            node.kill().start().ready()
        cluster.restore_from_disks()
        cluster.salvage()
        cluster.await_writes()
        model.check()


def bad_input_changes_nothing(world):
    cluster, other = Cluster(world), Cluster(world, "other", nodes=0)
    used(cluster)
    other.run("recovery", "export", other.recovery_file)
    cluster.await_backup()
    voter = cluster.machine("metadata")
    says(cluster.restore_onto(voter, status=1), "a voter of this cluster is running")
    cluster.voters[0].kill()
    cluster.recovery_file = other.recovery_file
    says(cluster.restore_onto(voter, status=1), "does not belong to the cluster of these keys")
    true(not voter.data.exists(), "nothing is written")
    cluster.voters[0].start()
    cluster.settle()


def a_former_voter_is_refused(world):
    cluster = Cluster(world, nodes=4)
    model = used(cluster)
    cluster.await_backup()
    former, absent = cluster.voters[0].kill(), cluster.nodes[-1].kill()
    true(f"Not fenced: the storage node {absent.name}" in cluster.restore_from_disks("--partial"), "the absent node is named")
    absent.start(*cluster.join_option())
    cluster.salvage()
    cluster.await_writes()
    model.work(20)
    cluster.voters[0].kill()
    former.start().ready()
    for member in cluster.nodes + cluster.gateways:
        member.kill().start("--join", former.listen)
    time.sleep(8)  # several heartbeats
    true('"nodes_running": 0' in world.run("status", "--json", "--admin", former.admin, status=None).stdout, "no storage node follows it")
    true(not cluster.gateways[0].is_ready(), "no gateway follows it")
    cluster.restart_around(cluster.voters[0])
    cluster.await_writes()
    model.check()


def a_damaged_log_ends_the_restore(world):
    cluster = Cluster(world)
    cluster.run("recovery", "export", cluster.recovery_file)

    def segments_after(key):
        ok(cluster.s3().put("probe", key, random.randbytes(8000)))
        cluster.await_backup()
        return {path: len(path.read_bytes().rstrip(b"\0")) for node in cluster.nodes for path in node.home.glob("**/segments/*")}
    starts, ends = segments_after("before"), segments_after("damaged")
    segments_after("after")
    cluster.lose_voters()
    for path, end in ends.items():
        with path.open("r+b") as file:
            file.seek(starts.get(path, 0) + 64)  # the previous frame may end with zeros
            file.write(b"x" * (end - file.tell()))
    true("The log is damaged" in cluster.restore_from_disks(), "it says so")
    equal([cluster.s3().get("probe", key).status for key in ("before", "damaged", "after")], [200, 404, 404])


def machines_restore_with_their_key_shares(world):
    cluster = MachineCluster(world, "c", 0)
    model = used(cluster)
    says(cluster.recovery("rehearse", "--scratch", world.folder), "The rehearsal succeeded")
    says(cluster.recovery("restore", status=1), "a voter of this cluster is running")
    cluster.lose_voters()
    alone = cluster.nodes[0]
    second_disk = alone.disks.pop()
    alone.start()
    until("it waits", lambda: alone.page("/readyz")[0] == 503)
    says(cluster.recovery("restore", status=1), "too few key shares")
    alone.kill().disks.append(second_disk)
    cluster.start_without_leader(cluster.nodes)
    cluster.recovery("restore", env={**world.root_keys, "CAIRN_ROOT_SECRET_KEY": "another-secret-key"}, status=1)
    true("Every storage node and gateway now refuses" in cluster.restore_from_disks(), "all are fenced")
    cluster.salvage()
    cluster.settle()
    model.check()
    until("there are three voters again", lambda: len(cluster.voters) == 3)


def missing_data_disks_need_a_decision(world):
    cluster = MachineCluster(world, "c", 0)
    cluster.run("recovery", "export", cluster.recovery_file)
    ok(cluster.s3().put("probe", "small", b"in the metadata"))
    cluster.await_backup()
    until("the backup has its full parity", lambda: cluster.ask("status")["metadata_backup"]["tolerates"]["disks"] >= 2)
    cluster.lose_voters()
    for machine in cluster.nodes[:2]:
        shutil.rmtree(machine.disks[0])
    cluster.start_without_leader(cluster.nodes)
    says(cluster.recovery("restore", status=1), f"{cluster.nodes[0].disks[0]} does not answer")
    cluster.restore_from_disks("--partial")
    cluster.await_writes()
    equal(cluster.s3().get("probe", "small").body, b"in the metadata")


def a_replaced_machine_cannot_restore(world):
    cluster = MachineCluster(world, "c", 0)
    cluster.run("recovery", "export", cluster.recovery_file)
    ok(cluster.s3().put("probe", "small", b"in the metadata"))
    replaced = cluster.nodes[0].kill()
    for disk in replaced.disks:
        shutil.copytree(disk, disk.with_suffix(".former"))
    cluster.replace(replaced)
    cluster.settle()
    cluster.await_backup()
    cluster.lose_voters()
    for disk in replaced.disks:
        shutil.rmtree(disk)
        disk.with_suffix(".former").rename(disk)
    cluster.start_without_leader(cluster.nodes)
    says(cluster.recovery("restore", "--partial", status=1), "or replaced: run this on another machine")
    replaced.kill()
    cluster.nodes.reverse()
    cluster.recovery("restore", "--partial", "--recovery-file", cluster.recovery_file)
    until("the object is served", lambda: cluster.nodes[0].page("/readyz")[0] == 200)
    equal(cluster.s3().get("probe", "small").body, b"in the metadata")


def a_machine_returns_with_a_former_voter(world):
    cluster = MachineCluster(world, "c", 0)
    model = used(cluster)
    cluster.await_backup()
    *present, absent = (machine.kill() for machine in cluster.nodes)
    former = (absent.data / "identity").read_text()
    for machine in present:
        shutil.rmtree(machine.data)
    cluster.start_without_leader(present)
    says(cluster.recovery("restore", "--recovery-file", cluster.recovery_file, "--partial", env={}),
         f"Not fenced: the gateway {absent.name}")
    absent.start()
    cluster.salvage()
    cluster.settle()
    model.check()
    true((absent.data / "identity").read_text() != former, "it has a new voter")


def rebuild_third_voter(cluster):
    """From a backup that lacks the object 'later'. The machine stays stopped."""
    cluster.run("recovery", "export", cluster.recovery_file)
    cluster.back_up()
    ok(cluster.s3().put("probe", "later", b"x"))
    machine = cluster.nodes[2]
    shutil.rmtree(machine.kill().data)
    cluster.rebuild(machine, "--recovery-file", cluster.recovery_file, "--name", machine.name,
                    "--listen", f"{machine.host}:{cluster.ports[0] + VOTER_PORT_DISTANCE}")
    return machine


def end_majority(cluster):
    """Stops the first machine, while the third is stopped."""
    first, second = cluster.nodes[:2]
    until("the leader misses the third", lambda: any(row["state"] == "offline" for row in cluster.listing()))
    before = len(second.log())
    first.kill()
    until("the leader is gone", lambda: "has no leader that this machine reaches" in second.log()[before:])


def a_rebuilt_voter_is_refused_while_there_is_a_leader(world):
    cluster = MachineCluster(world, "c", 0)
    cluster.join_nodes(2)
    mistaken = rebuild_third_voter(cluster)
    until("the leader misses it", lambda: any(row["state"] == "offline" for row in cluster.listing()))
    mistaken.start()
    until("it decides", lambda: re.search("rebuilt_voter_refused|metadata_restored", mistaken.log()))
    true("metadata_restored" not in mistaken.log(), "it runs that voter")
    cluster.settle()
    equal(len(list(mistaken.data.with_name("voter.forked").glob("*/metadata"))), 1, "archived voters")
    for machine in cluster.nodes:
        machine.kill()
    cluster.start_all()
    for machine in cluster.nodes:
        cluster.gateways = [machine.ready()]
        ok(cluster.s3().get("probe", "later"))


def machines_without_a_voter_follow_a_rebuild_and_outvote_a_survivor(world):
    cluster = MachineCluster(world, "c", 0)
    cluster.join_nodes(1)
    rebuilt = rebuild_third_voter(cluster)
    end_majority(cluster)
    shutil.rmtree(cluster.nodes[0].data)
    cluster.nodes[0].start()
    rebuilt.start()
    for machine in cluster.nodes:
        until("it follows", lambda machine=machine: "metadata_restored" in machine.log())
    cluster.await_disks()


def a_mistaken_rebuild_is_undone_as_the_reference_says(world):
    cluster = MachineCluster(world, "c", 0)
    cluster.join_nodes(1)
    mistaken = rebuild_third_voter(cluster)
    outvoted = cluster.nodes[1]
    removed = outvoted.data.with_name("voter.removed")
    end_majority(cluster)
    mistaken.start()
    until("a good voter is set aside", removed.exists)
    for machine in cluster.nodes:
        machine.kill()
    for machine in cluster.voters:
        shutil.rmtree(machine.data)
    removed.rename(outvoted.data)
    world.run("metadata", "recover", "--data", outvoted.data, "--i-accept-data-loss")
    cluster.start_all()
    cluster.await_disks()
    cluster.insist("recovery", "finish", "--yes")
    cluster.settle()
    for machine in cluster.nodes:
        cluster.gateways = [machine.ready()]
        ok(cluster.s3().get("probe", "later"))
    cluster.await_writes()


def a_mistaken_rebuild_does_not_roll_the_others_back(world):
    cluster = MachineCluster(world, "c", 0)
    first, second, _ = cluster.nodes
    mistaken = rebuild_third_voter(cluster)
    end_majority(cluster)
    mistaken.start()
    until("it runs that voter", lambda: "metadata_restored" in mistaken.log())
    until("the gateway without a leader has called that voter",
          lambda: re.search(r"(the metadata was restored, and the gateway|event=metadata_restored).*process=gateway", second.log()))
    first.start()
    until("the conflict is reported", lambda: "it has restored the metadata" in first.log())
    for machine in (first, second):
        true("metadata_restored" not in machine.log(), f"{machine.name} has followed the mistaken voter")
        cluster.gateways = [machine.ready()]
        ok(cluster.s3().get("probe", "later"))


if __name__ == "__main__":
    run_cases("disk_restore", [the_disks_restore_everything, a_second_restore_continues_the_first, bad_input_changes_nothing,
                               a_former_voter_is_refused, a_damaged_log_ends_the_restore, machines_restore_with_their_key_shares,
                               missing_data_disks_need_a_decision, a_replaced_machine_cannot_restore,
                               a_machine_returns_with_a_former_voter, a_mistaken_rebuild_does_not_roll_the_others_back,
                               a_rebuilt_voter_is_refused_while_there_is_a_leader, a_mistaken_rebuild_is_undone_as_the_reference_says,
                               machines_without_a_voter_follow_a_rebuild_and_outvote_a_survivor])
