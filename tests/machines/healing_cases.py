"""How a cluster of machines that run one command grows, shrinks, heals and restarts."""
import os
import shutil
import signal
import subprocess

from tests.harness.counter import NeedsPrivilege, equal
from tests.harness.waiting import until
from tests.machines.client import BUCKET, ONE_CALL, S3_PORT, SHAPES, STREAMED, Client
from tests.machines.cluster import ADMIN_PORT
from tests.machines.founding_cases import fill_single_server, refusal
from tests.machines.load import Load
from tests.machines.loop_disk import shut_down
from tests.machines.machine import insert, pull
from tests.machines.rig import ACCESS_KEY, SECRET_KEY
from tests.machines.supervised import (SERVER, add_disk, await_log, children_of, log_of, publish_names, running_machines, stopped_machines,
                                       wipe)
from tests.machines.survival import assert_ok, assert_readable, without


def disk_ids(cluster):
    return {disk["path"]: disk["id"] for row in cluster.listing().values() for disk in row["disks"]}


def await_new_disk(cluster, disk, ids):
    until(f"{disk} is replaced", lambda: disk_ids(cluster).get(str(disk)) not in (None, ids[str(disk)]))
    cluster.await_complete()


def each_disk_is_lost_in_turn():
    with running_machines("2,2,2") as cluster, cluster.under_load(), Load(cluster.machines, [ONE_CALL], 1) as load:
        cluster.await_mirrors()
        ids, voters = disk_ids(cluster), cluster.voter_ids()
        for disk in [disk for machine in cluster.machines for disk in machine.disks]:
            pull(disk)
            insert(disk)
            await_new_disk(cluster, disk, ids)
            cluster.await_mirrors()
        equal(cluster.voter_ids(), voters, "the voters")
        load.finish()
        assert_ok(load.results)
        cluster.kill_all()
        cluster.start_all()


def the_only_disk_of_a_running_machine_is_replaced():
    with running_machines("1,1,1") as cluster, cluster.under_load():
        ids, disk = disk_ids(cluster), cluster.leader().disks[0]
        pull(disk)
        insert(disk)
        await_new_disk(cluster, disk, ids)
        cluster.kill_all()
        cluster.start_all()


def a_voter_leaves_a_disk_that_returns_errors():
    with stopped_machines("2,2,2") as cluster:
        machine = cluster.machines[0]
        disk, image = machine.disks[0], machine.folder / "image"
        subprocess.run(["mkfs.ext4", "-q", image, "5G"], check=True, capture_output=True)
        if subprocess.run(["mount", "-o", "loop", image, disk], check=False).returncode != 0:
            raise NeedsPrivilege("there is no loop device")
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        cluster.await_mirrors()
        with cluster.under_load():
            ids, voter = disk_ids(cluster), cluster.voter_ids()["m1"]
            shut_down(disk)
            until("m1 has one mirror", lambda: cluster.voter_mirrors().get("m1") == 1)
            subprocess.run(["umount", "--lazy", disk], check=True)  # uncovers an empty disk
            await_new_disk(cluster, disk, ids)
            cluster.await_mirrors()
            equal(cluster.voter_ids()["m1"], voter, "the voter")


def a_voter_with_damaged_data_joins_anew():
    with running_machines("2,2,2") as cluster, cluster.under_load():
        machine, voter = cluster.machines[1], cluster.voter_ids()["m2"]
        machine.kill()
        for metadata in machine.folder.glob("*/voter/metadata"):
            shutil.rmtree(metadata)
        machine.start()
        until("m2 has a new voter", lambda: cluster.voter_ids().get("m2") not in (None, voter))


def a_bare_mount_point_is_not_a_replacement():
    with running_machines("2,2,2", "--repair-wait", "5s") as cluster, cluster.under_load():
        machine, ids = cluster.machines[0], disk_ids(cluster)
        disk = machine.disks[0]
        machine.stop()
        shelf = pull(disk)
        machine.start()
        await_log(machine, "dir_not_used", "not mounted")
        cluster.await_status("the disk is marked failed", lambda status: any(row["placement"] == "out" for row in status["disks"]))
        until("the voters are complete", lambda: len(cluster.voter_ids()) == 3 and (machine.disks[1] / "voter/identity").exists())
        equal(list(disk.iterdir()), [], "files below the mount point")
        insert(disk, shelf)
        cluster.await_complete()
        equal(disk_ids(cluster), ids, "the disks")
        cluster.kill_all()  # both of its disks have a voter's data now
        cluster.start_all()
        cluster.await_complete()
        pull(disk)
        cluster.await_offline(machine)
        cluster.command("disk", "replace", "--for", f"m1:{disk}")


def a_dead_machine_is_replaced_under_its_name():
    with running_machines("2,2,2") as cluster, cluster.under_load():
        dead = cluster.leader()
        assert "stop it first" in cluster.try_command("machine", "replace", dead.name).stderr
        assert "can be replaced" in cluster.try_command("machine", "remove", dead.name).stderr
        for is_really_lost in (False, True):
            dead.kill()
            advice = cluster.await_status("it is offline", lambda status: "machine_offline" in status.problems).problems
            assert "disk_offline" not in advice
            cluster.command("machine", "replace", dead.name, "--dry-run")
            equal(cluster.listing()[dead.name]["state"], "offline", "its state after a dry run")
            cluster.command(*advice["machine_offline"]["command"].split()[1:])
            assert "machine_replacing" in cluster.status().problems
            shelves = wipe(dead) if is_really_lost else []
            dead.start()
            cluster.await_complete()
        with without(cluster, cluster.others(dead)[0]) as survivors:
            cluster.check_samples(survivors)
        dead.stop()
        assert "removed from the cluster, or replaced" in refusal(dead, [*cluster.words(dead)[:3], *shelves])
        dead.start()


def an_absent_voter_is_replaced_by_another_machine():
    with running_machines("2,2,2,2", "--repair-wait", "5s", "--erasure", "4+2") as cluster, cluster.under_load():
        (spare,), away = cluster.in_position("non-voter"), cluster.leader()
        away.network.unplug()
        until("the spare machine votes instead", lambda: set(cluster.voter_ids()) == {other.name for other in cluster.others(away)})
        until("the cut-off machine says whom it misses", lambda: spare.name in cluster.status([away]).error)
        away.network.plug()
        await_log(away, "voter_set_aside")
        cluster.await_complete()
        spare.kill()
        cluster.machines.remove(spare)
        cluster.await_offline(spare)
        cluster.command("machine", "remove", spare.name)


def a_spare_machine_replaces_one_of_five_voters():
    with running_machines("1,1,1,1,1,1,1", "--repair-wait", "5s", "--erasure", "2+1") as cluster, cluster.under_load():
        leaving = cluster.leader()
        cluster.command("machine", "remove", leaving.name)
        leaving.wait_for_exit(SERVER)
        cluster.machines.remove(leaving)
        cluster.await_complete()
        away = cluster.leader()
        away.network.unplug()
        until("the other five machines vote", lambda: set(cluster.voter_ids()) == {other.name for other in cluster.others(away)})
        away.network.plug()
        cluster.await_complete()


def one_server_grows_to_five_machines_and_shrinks_to_four():
    with stopped_machines("2,2,2,3x1024,1x8192") as cluster:
        first, later = cluster.machines[1], cluster.machines[3:]
        del cluster.machines[3:]
        fill_single_server(cluster, first)
        cluster.start_all()
        cluster.await_complete()
        cluster.await_status("the scheme suits three machines", lambda status: status["erasure"] == "4+2")
        with cluster.under_load():
            for machine in later:
                cluster.machines.append(machine)
                cluster.start(machine)
                cluster.await_complete()
            grown = cluster.machines[0]
            grown.stop()
            add_disk(grown)
            cluster.start(grown, listed=[grown])  # a shorter list removes nothing
            cluster.await_complete()
            leaving = cluster.leader()
            cluster.command("machine", "remove", leaving.name)
            leaving.wait_for_exit(SERVER)
            assert "event=role_failed" not in log_of(leaving), "the removal of its voter is logged as a failure"
            cluster.machines.remove(leaving)
            cluster.await_complete()
            with without(cluster, cluster.leader()) as survivors:
                cluster.check_samples(survivors)
        wipe(leaving)
        cluster.machines.append(leaving)
        cluster.start(leaving)
        cluster.await_complete()


def a_cluster_of_one_grows_without_a_restart():
    with stopped_machines("1,1,1") as cluster:
        first, *later = cluster.machines
        del cluster.machines[1:]
        first.run(*cluster.words(first, "--init"))
        assert "without --init" in refusal(first, cluster.words(first, "--init"))
        cluster.start(first)
        await_log(first, "WARNING: This cluster has one machine")
        for machine, scheme in zip(later, ("1+1", "2+1"), strict=True):
            cluster.machines.append(machine)
            cluster.start(machine)
            cluster.await_status(f"new buckets use {scheme}", lambda status, scheme=scheme: status["erasure"] == scheme)
        cluster.await_complete()
        cluster.store_samples()
        equal(cluster.query("master-key", "status")["threshold"], 2, "shares that open the master key")
        refusal(first, ["credentials", *first.disks], status=1)


def readdress(cluster, machine):
    network = machine.network
    old, network.address = network.address, f"{network.address}0"
    for action, address in (("del", old), ("add", network.address)):
        subprocess.run([*network.prefix, "ip", "addr", action, f"{address}/24", "dev", "eth0"], check=True)
    publish_names(cluster.machines)


def names_get_new_addresses():
    with running_machines("2,2,2") as cluster, cluster.under_load():
        cluster.kill_all()
        for machine in cluster.machines:
            readdress(cluster, machine)
        cluster.start_all()
        cluster.await_complete()
        moved = cluster.machines[0]
        moved.network.unplug()
        cluster.await_offline(moved)
        readdress(cluster, moved)  # while it runs
        moved.network.plug()


def stop_during_an_upload(machine):
    class Stopping(Client):
        def send_body(self, body):
            super().send_body(body[:-1])
            machine.send(signal.SIGTERM)
            until("it takes no more connections", lambda: Client(machine).request("GET", "/").status != 200)
            super().send_body(body[-1:])
    write = Stopping(machine).write(f"last-of-{machine}", STREAMED)
    machine.wait_for_exit(SERVER)
    return write


def a_rolling_restart_fails_no_request():
    with running_machines("2,2,2") as cluster, cluster.under_load():
        for machine in cluster.machines * 2:
            cluster.command("machine", "ok-to-stop", machine.name, "--wait", "2m")
            others = cluster.others(machine)
            with Load(others, SHAPES[:-1], 0.2) as load:
                last = stop_during_an_upload(machine)
                verdict = cluster.try_command("machine", "ok-to-stop", others[0].name)
                assert verdict.returncode == 1 and "not a majority" in verdict.stdout and "could not be read" in verdict.stdout, verdict
                machine.start()
                load.await_writes(2)
            assert_ok([last, *load.results])
            assert_readable(others, [last])
        assert not any("role_failed" in log_of(machine) for machine in cluster.machines)


def a_lost_majority_is_recovered():
    with running_machines("2,2,2") as cluster:
        cluster.await_mirrors()
        survivor = cluster.leader()
        cluster.kill_all()
        for folder in [folder for machine in cluster.others(survivor) for folder in machine.folder.glob("*/voter")]:
            shutil.rmtree(folder)
        cluster.start_all()
        await_log(survivor, "its metadata is missing")
        await_log(cluster.others(survivor)[0], "cairn recovery restore")
        cluster.kill_all()
        survivor.run("metadata", "recover", "--data", survivor.disks[1] / "voter", "--i-accept-data-loss")
        cluster.start_all()
        cluster.await_complete()
        cluster.check_samples()


def machines_exchange_their_names():
    with running_machines("2,2,2") as cluster:
        cluster.kill_all()
        shelves = [[pull(disk) for disk in machine.disks] for machine in cluster.machines]
        for machine, others in zip(cluster.machines, shelves[1:] + shelves[:1], strict=True):
            for disk, shelf in zip(machine.disks, others, strict=True):
                insert(disk, shelf)
        cluster.start_all()
        cluster.await_complete()
        cluster.check_samples()


def a_mistyped_option_costs_no_voter():
    with stopped_machines("1,1,1") as cluster:
        machine = cluster.machines[0]
        config = machine.folder / "cairn.ini"
        config.write_text("[server]\n")
        cluster.options = ["--config", config]
        cluster.start_all()
        cluster.await_complete()
        voters = cluster.voter_ids()
        config.write_text("[server]\nregoin = x\n")
        os.kill(children_of(machine)["metadata"], signal.SIGKILL)
        until("the voter has failed several times", lambda: log_of(machine).count("event=role_failed") > 5)
        config.write_text("[server]\n")
        cluster.await_complete()
        equal(cluster.voter_ids(), voters, "the voters")


def a_directory_below_its_mount_point_is_replaced():
    with stopped_machines("2,2,2") as cluster:
        machine = cluster.machines[0]
        mount = machine.disks[1]
        disk = machine.disks[1] = mount / "cairn/data"
        disk.mkdir(parents=True)
        cluster.start_all()
        cluster.await_complete()
        ids = disk_ids(cluster)
        machine.kill()
        pull(mount)
        insert(mount)
        machine.start()
        await_log(machine, "dir_not_used", "create the directory")
        until("it serves without that disk", lambda: cluster.probe(machine) == 200)
        disk.mkdir(parents=True)
        await_new_disk(cluster, disk, ids)


def assert_copy_is_noticed(layout):
    """The leader has lost the folder that it started with. In the copy, one of its followers is late."""
    with stopped_machines(f"{layout},1") as cluster:
        remote = cluster.machines.pop()
        remote.arguments[SERVER] = [SERVER, "--s3-listen", f"0.0.0.0:{S3_PORT}", *remote.disks]
        remote.start()
        if len(cluster.machines) == 1:
            cluster.machines[0].run(*cluster.words(cluster.machines[0], "--init"))
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        until("the remote has a bucket", lambda: Client(remote).make_bucket("tier").status == 200)
        cluster.command("remote", "add", "far", f"http://{remote.network.address}:{S3_PORT}", f"access-key={ACCESS_KEY}",
                        f"secret-key={SECRET_KEY}")
        cluster.command("class", "set", "COLD", "--remote", "far", "--bucket", "tier")
        cluster.command("batch", "change-class", f"s3://{BUCKET}", "--class", "COLD", "--wait")

        def await_gauge(name):
            line = f'cairn_tier_{name}{{class="COLD"}} 1'.encode()
            until(name, lambda: line in Client(cluster.leader(), ADMIN_PORT).request("GET", "/metrics/voter").body, pause_seconds=0.5)
        await_gauge("owned")
        cluster.await_mirrors()
        ids, leader = disk_ids(cluster), cluster.leader()
        pull(leader.disks[0])
        insert(leader.disks[0])
        await_new_disk(cluster, leader.disks[0], ids)
        cluster.await_mirrors()

        def checks():
            return log_of(remote).count("op=GetObject bucket=tier key=cairn-probe-owner")
        checks_before = checks()
        until("the leader has checked its files since", lambda: checks() >= checks_before + 2, pause_seconds=0.5)
        await_gauge("owned")
        cluster.kill_all()
        for machine in cluster.machines:
            for shelf, disk in zip(wipe(machine), machine.disks, strict=True):
                subprocess.run(["cp", "-a", "--sparse=always", f"{shelf}/.", disk], check=True)
        followers = [machine for machine in cluster.machines if machine is not leader]
        for machine in [leader, *followers[1:]]:
            cluster.start(machine)
        until("the copy is noticed", lambda: any("tier_deletions_held" in log_of(machine) for machine in cluster.machines))
        for machine in followers[:1]:
            cluster.start(machine)
        cluster.await_complete()
        await_gauge("deletions_held")
        cluster.check_samples()


def copied_machines_delete_nothing_at_a_tier():
    assert_copy_is_noticed("2,2,2")


def a_copied_cluster_of_one_deletes_nothing_at_a_tier():
    assert_copy_is_noticed("3")


CASES = [machines_exchange_their_names, a_mistyped_option_costs_no_voter, a_directory_below_its_mount_point_is_replaced,
         each_disk_is_lost_in_turn, the_only_disk_of_a_running_machine_is_replaced, a_voter_leaves_a_disk_that_returns_errors,
         a_voter_with_damaged_data_joins_anew, a_bare_mount_point_is_not_a_replacement, a_dead_machine_is_replaced_under_its_name,
         an_absent_voter_is_replaced_by_another_machine, one_server_grows_to_five_machines_and_shrinks_to_four,
         a_spare_machine_replaces_one_of_five_voters,
         a_cluster_of_one_grows_without_a_restart, names_get_new_addresses, a_rolling_restart_fails_no_request,
         a_lost_majority_is_recovered, copied_machines_delete_nothing_at_a_tier, a_copied_cluster_of_one_deletes_nothing_at_a_tier]
