"""Directories that are not what they seem: bare mount points, typing errors, files of another user, and disks that hang."""
import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

from tests.harness import process
from tests.harness.counter import NeedsPrivilege, NotApplicable, equal
from tests.harness.waiting import until
from tests.machines.client import S3_PORT, Client
from tests.machines.founding_cases import refusal
from tests.machines.healing_cases import await_new_disk, disk_ids
from tests.machines.layout import Layout
from tests.machines.machine import insert, pull
from tests.machines.rig import FOLDER, Rig
from tests.machines.separate_roles import SeparateRoles
from tests.machines.supervised import SERVER, assert_unformatted, await_log, children_of, log_of, running_machines, stopped_machines

SERVICE_USER = 1234


def bare_mount_points_found_no_second_cluster():
    with running_machines("2,2,2") as cluster:
        cluster_id = cluster.status()["cluster_id"]
        cluster.kill_all()
        shelves = {disk: pull(disk) for machine in cluster.machines for disk in machine.disks}
        cluster.start_all()
        for machine in cluster.machines:
            await_log(machine, "which is not mounted", f"cairn machine replace {machine}", "--allow-system-disk")
        assert_unformatted(*cluster.machines)
        for disk, shelf in shelves.items():
            insert(disk, shelf)
        equal(cluster.await_complete()["cluster_id"], cluster_id, "the cluster's id")
        cluster.check_samples()

        cluster.kill_all()
        for disk in shelves:
            pull(disk)
        cluster.start_all("--allow-system-disk")
        assert cluster.await_complete()["cluster_id"] != cluster_id


def a_single_server_starts_no_second_store():
    with stopped_machines("2,1") as cluster:
        machine = cluster.machines[0]
        machine.arguments[SERVER] = words = [SERVER, "--s3-listen", f"0.0.0.0:{S3_PORT}", *machine.disks]
        machine.start()
        until("it has a bucket", lambda: Client(machine).make_bucket("first").status == 200)
        machine.stop()
        shelves = {disk: pull(disk) for disk in machine.disks}
        assert "its disk is not mounted" in (said := refusal(machine, words, status=1)) and "--allow-system-disk" in said, said
        assert_unformatted(machine)
        for disk, shelf in shelves.items():
            insert(disk, shelf)
        machine.start()
        until("it has the same bucket", lambda: Client(machine).request("HEAD", "/first").status == 200)
        machine.stop()
        for disk in machine.disks:
            pull(disk)
        machine.arguments[SERVER] = [*words, "--allow-system-disk"]
        machine.start()
        until("it is a new store", lambda: Client(machine).request("HEAD", "/first").status == 404)


def a_storage_node_formats_no_mount_point():
    with Rig(Layout("2,2,2")) as rig:
        cluster = SeparateRoles(rig)
        cluster.install()
        cluster.await_healthy()
        machine = cluster.machines[1]
        disk = machine.disks[0]
        machine.stop("storage-node")
        shelf = pull(disk)
        machine.start("storage-node")
        cluster.await_status("only that disk is offline", lambda status: status.fields and len(status["disks_away"]) == 1)
        equal(list(disk.iterdir()), [], "files below the mount point")
        insert(disk, shelf)
        cluster.await_healthy()


def bare_mount_points_join_only_as_a_replacement():
    with running_machines("1,1,1") as cluster:
        machine = cluster.machines[2]
        machine.kill()
        pull(machine.disks[0])
        machine.start()
        await_log(machine, "which is not mounted")
        cluster.await_offline(machine)
        assert_unformatted(machine)
        cluster.command("machine", "replace", machine.name)
        cluster.await_complete()
        cluster.check_samples()


def a_new_directory_on_the_system_disk_needs_an_option():
    if os.stat("/var/tmp").st_dev != os.stat("/").st_dev:
        raise NotApplicable("/var/tmp is not on the system disk")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder, stopped_machines("2,2,2") as cluster:
        machine, stray = cluster.machines[1], Path(folder, "disk3")
        machine.disks.append(stray)
        cluster.start_all()
        await_log(machine, "machine_waits", str(stray), "on the system disk", "--allow-system-disk")
        machine.kill()
        machine.disks.pop()
        assert_unformatted(*cluster.machines)
        cluster.start(machine)
        cluster.await_complete()

        machine.stop()
        machine.disks.append(stray)
        cluster.start(machine)
        await_log(machine, "dir_not_used", str(stray), "on the system disk", "--allow-system-disk")
        until("it serves", lambda: cluster.probe(machine) == 200)
        assert not stray.exists()
        machine.stop()
        cluster.start(machine, "--allow-system-disk")
        await_log(machine, "dir_not_mounted", str(stray))
        cluster.await_complete()
        machine.stop()
        cluster.start(machine)
        cluster.await_complete()


def a_start_as_root_is_cured_with_chown():
    with stopped_machines("2,2,2") as cluster:
        machine = cluster.machines[2]
        program = shutil.copy(machine.program, FOLDER / "cairn")
        FOLDER.chmod(0o755)
        as_root = machine.network.prefix
        as_user = [*as_root, "setpriv", f"--reuid={SERVICE_USER}", f"--regid={SERVICE_USER}", "--clear-groups"]
        try:
            for disk in machine.disks:
                os.chown(disk, SERVICE_USER, SERVICE_USER)
        except OSError as error:
            raise NeedsPrivilege("there is no second user") from error
        machine.program, machine.network.prefix = program, as_user
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        ids = disk_ids(cluster)
        machine.stop()
        machine.network.prefix = as_root
        machine.start()
        cluster.await_complete()
        machine.stop()
        machine.network.prefix = as_user
        said = refusal(machine, cluster.words(machine), status=1)
        assert f"{machine.disks[0]}/machine" in said and "replace" not in said, said
        process.run(["sh", "-c", said.split("`")[1]], machine.environment)
        machine.start()
        cluster.await_complete()
        equal(disk_ids(cluster), ids, "the disks")
        cluster.check_samples()

        machine.stop()
        voter = next(machine.folder.glob("*/voter"))
        process.run(["chown", "-R", "0", voter], machine.environment)
        said = refusal(machine, cluster.words(machine), status=1)
        assert str(voter) in said and f"chown -R {SERVICE_USER}" in said, said

        for disk in machine.disks:  # the bare mount points belong to root
            pull(disk)
        machine.start()
        await_log(machine, "machine_waits", "If a disk belongs there, mount it")


@contextlib.contextmanager
def disk_that_can_hang(disk):
    """Covers the disk with a FUSE file system, whose calls hang while the yielded driver is stopped."""
    process.need("bindfs")
    if not os.access("/dev/fuse", os.W_OK):
        raise NeedsPrivilege("there is no /dev/fuse")
    driver = subprocess.Popen(["bindfs", "-f", "--multithreaded", pull(disk), disk], start_new_session=True)
    try:
        until("bindfs has mounted the disk", disk.is_mount)
        yield driver
    finally:
        process.kill_group(driver)


def a_disk_that_hangs_stops_no_healing():
    with stopped_machines("2,2,2") as cluster, disk_that_can_hang(cluster.machines[0].disks[1]) as driver:
        machine, other = cluster.machines[:2]
        disk = machine.disks[1]
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        cluster.await_mirrors()
        ids, voter = disk_ids(cluster), cluster.voter_ids()[other.name]
        driver.send_signal(signal.SIGSTOP)
        await_log(machine, "dir_not_used", "does not answer")

        gateway = children_of(machine)["gateway"]
        os.kill(gateway, signal.SIGKILL)
        until("the gateway is restarted", lambda: children_of(machine).get("gateway") not in (None, gateway))
        until("its voter goes on without that disk", lambda: cluster.voter_mirrors().get(machine.name) == 1)
        for folder in other.folder.glob("*/voter"):
            shutil.rmtree(folder)
        until("the leader has replaced a lost voter", lambda: cluster.voter_ids().get(other.name) not in (None, voter))

        subprocess.run(["umount", "--lazy", "--no-canonicalize", disk], check=True)
        insert(disk)
        until("the new disk is formatted", lambda: log_of(machine).count("dir_formatted") == 3)
        process.kill_group(driver)
        await_new_disk(cluster, disk, ids)
        cluster.check_samples()


def a_disk_that_hangs_at_a_start_holds_up_no_other():
    with stopped_machines("2,2,2") as cluster, disk_that_can_hang(cluster.machines[1].disks[1]) as driver:
        machine = cluster.machines[1]
        cluster.start_all()
        cluster.await_complete()
        machine.kill()
        cluster.await_offline(machine)
        driver.send_signal(signal.SIGSTOP)
        machine.start()
        until("its other disk is online", lambda: [disk["path"] for disk in cluster.listing()[machine.name]["disks"] if disk["online"]]
              == [str(machine.disks[0])], pause_seconds=1)
        driver.send_signal(signal.SIGCONT)
        cluster.await_complete()


CASES = [a_single_server_starts_no_second_store, a_storage_node_formats_no_mount_point, bare_mount_points_found_no_second_cluster,
         bare_mount_points_join_only_as_a_replacement,
         a_new_directory_on_the_system_disk_needs_an_option, a_start_as_root_is_cured_with_chown, a_disk_that_hangs_stops_no_healing,
         a_disk_that_hangs_at_a_start_holds_up_no_other]
