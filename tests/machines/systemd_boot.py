#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Three machines that boot real systemd and run the shipped cairn-server.service, with disks and addresses that come late.

    tests/machines/systemd_boot.py [--list | CASE...]
"""
import contextlib
import json
import re
import sys

from tests.harness.counter import Counter, choose, equal, true
from tests.harness.paths import ROOT
from tests.harness.waiting import until
from tests.machines.containers import SHELF, containers_on
from tests.machines.layout import Layout
from tests.machines.loop_disk import XFS, loop_devices
from tests.machines.network_cases import run_on
from tests.machines.rig import ACCESS_KEY, SECRET_KEY, Rig
from tests.machines.supervised import SupervisedCluster
from tests.machines.survival import store

UNIT = "cairn-server"
DIRECTORIES = ("/srv/cairn/d1", "/srv/cairn/d2")
NO_ADDRESS = ("not in the list", "addresses yet")


def boot(containers):
    for container in containers:
        container.power_on()
    for container in containers:
        container.await_boot()


def power_off(containers):
    for container in containers:
        container.power_off()
    for container in containers:
        container.await_off()


def mount_disks(container, directories=DIRECTORIES):
    for directory in directories:
        container.run(f"mount --bind {SHELF}/{container.machine.disks[DIRECTORIES.index(directory)].name} {directory}")


def change_addresses(containers, verb):
    """A network namespace outlives its container, so this also works while that is off."""
    for container in containers:
        run_on(container.machine, "ip", "address", verb, f"{container.machine.network.address}/24", "dev", "eth0")


def set_up(container, listed, mount_point_owner):
    """The steps of docs/guides/install.md. With nobody listed, it is a single server."""
    form = f"cluster = {','.join(listed)}" if listed else "s3-listen = 0.0.0.0:9000\nadmin-listen = 0.0.0.0:9001"
    container.run(f"mkdir -p {' '.join(DIRECTORIES)}; chown {mount_point_owner}: {' '.join(DIRECTORIES)}")
    mount_disks(container)
    container.path("/etc/cairn/cairn.ini").write_text(f"[server]\n{form}\ndir = /srv/cairn/d{{1...2}}\n")
    container.run(f"""install -o cairn -g cairn -m 700 -d {' '.join(DIRECTORIES)}
        install -m 600 /dev/null /etc/cairn/root-keys
        printf '%s\\n' CAIRN_ROOT_ACCESS_KEY={ACCESS_KEY} CAIRN_ROOT_SECRET_KEY={SECRET_KEY} >/etc/cairn/root-keys
        systemctl enable --now {UNIT}""")


def shown_status(container):
    return container.run(f"systemctl status --full --lines=0 {UNIT}", status=None)


def status_line(container):
    """Fails if systemd has given up: a unit that it will restart is `activating`."""
    shown = shown_status(container)
    true(re.search(r"Active: (active|activating) ", shown), f"{container} has given up: {shown}{container.journal('--lines=20')}")
    return "".join(re.findall(r'Status: "(.*)"', shown))


def await_cause(container, *texts):
    until(lambda: f"systemctl status on {container} says {texts}: {shown_status(container)}{container.journal('--lines=20')}",
          lambda: all(text in status_line(container) for text in texts), pause_seconds=1)


def assert_recovered(container):
    until(lambda: f"{container} no longer shows a cause: {shown_status(container)}", lambda: not status_line(container), pause_seconds=1)
    equal(container.run(f"systemctl show --value --property=NRestarts {UNIT}").strip(), "0", f"restarts of the unit on {container}")


def assert_bare(containers):
    written = [path for container in containers for directory in DIRECTORIES for path in container.path(directory).iterdir()]
    equal(written, [], "files below the bare mount points")


def await_serving(cluster):
    """Returns the cluster's id, once all disks serve."""
    disk_count = len(cluster.machines) * len(DIRECTORIES)
    cluster.await_status("every disk serves", lambda status: status.is_ok and len(status["disks"]) == disk_count)
    return cluster.await_healthy()["cluster_id"]


@contextlib.contextmanager
def powered_off_cluster(mount_point_owner="cairn", is_listed_by_address=False):
    """Yields the containers of a cluster with objects. After the block, that cluster must come back without anybody's help."""
    with Rig(Layout("2,2,2")) as rig:
        cluster = SupervisedCluster(rig)  # first, because the containers copy its /etc/hosts
        with containers_on(rig) as containers:
            listed = [machine.network.address if is_listed_by_address else machine.name for machine in rig.machines]
            boot(containers)
            for container in containers:
                set_up(container, listed, mount_point_owner)
            cluster_id = await_serving(cluster)
            cluster.store_samples()
            power_off(containers)
            yield containers
            equal(await_serving(cluster), cluster_id, "the cluster's id")
            cluster.check_samples()
            store(rig.machines)
            for container in containers:
                assert_recovered(container)
            power_off(containers)
            assert_bare(containers)


def await_missing_disks(containers):
    for container in containers:
        await_cause(container, "/srv/cairn/d", "not mounted")
    assert_bare(containers)


def late_disks_are_waited_for(mount_point_owner="cairn"):
    """The unit could write below these mount points."""
    with powered_off_cluster(mount_point_owner) as containers:
        boot(containers)
        await_missing_disks(containers)
        for container in containers:
            mount_disks(container)


def late_disks_are_waited_for_on_mount_points_of_root():
    late_disks_are_waited_for("root")


def disks_may_come_one_by_one():
    with powered_off_cluster() as containers:
        boot(containers)
        await_missing_disks(containers)
        for container in containers:
            mount_disks(container, DIRECTORIES[:1])
        for container in containers:
            await_cause(container, f"the metadata needs {DIRECTORIES[1]}")
        assert_bare(containers)
        for container in containers:
            mount_disks(container, DIRECTORIES[1:])


def late_addresses_are_waited_for():
    with powered_off_cluster(is_listed_by_address=True) as containers:
        change_addresses(containers, "del")
        boot(containers)
        for container in containers:
            mount_disks(container)
        for container in containers:
            await_cause(container, *NO_ADDRESS)
        change_addresses(containers, "add")


def disks_may_come_after_late_addresses():
    with powered_off_cluster() as containers:
        change_addresses(containers, "del")
        boot(containers)
        for container in containers:
            await_cause(container, *NO_ADDRESS)
        change_addresses(containers, "add")
        await_missing_disks(containers)
        for container in containers:
            mount_disks(container)


def manual_override():
    [line] = re.findall(r"(?m)^    (ReadWritePaths=.*)", (ROOT / "docs/reference/install.md").read_text())
    return f"[Service]\n{line}\n"


def disk_states(container):
    disks = json.loads(container.run(f"CAIRN_ACCESS_KEY={ACCESS_KEY} CAIRN_SECRET_KEY={SECRET_KEY} cairn disk list --json"))["disks"]
    return sorted(disk["state"] for disk in disks)


def await_disks(container, *states):
    until(lambda: f"the disks are {states}: {container.journal('--lines=20')}", lambda: disk_states(container) == sorted(states),
          pause_seconds=1)


def a_dead_disk_does_not_stop_the_unit():
    """A single server with the manual's line for /mnt. An XFS disk shuts down, is mounted again, dies again and is left out."""
    with Rig(Layout("3,1")) as rig:
        machine = rig.machines[0]
        with loop_devices([path.with_suffix(".image") for path in machine.disks], XFS) as devices, containers_on(rig) as (container, _):
            container.devices = devices
            boot([container])
            for number, device in enumerate(container.devices, 1):
                container.run(f"mkdir -p /mnt/d{number}; mount {device} /mnt/d{number}; chown cairn: /mnt/d{number}")
            container.path("/etc/cairn/cairn.ini").write_text("[server]\ndir = /mnt/d{1...3}\n")
            container.path("/etc/cairn/root-keys").write_text(f"CAIRN_ROOT_ACCESS_KEY={ACCESS_KEY}\nCAIRN_ROOT_SECRET_KEY={SECRET_KEY}\n")
            container.path(f"/etc/systemd/system/{UNIT}.service.d").mkdir()
            container.path(f"/etc/systemd/system/{UNIT}.service.d/override.conf").write_text(manual_override())
            container.run(f"systemctl daemon-reload; systemctl start {UNIT}; xfs_io -x -c shutdown /mnt/d1")
            until("the disk is released", lambda: "disk_released" in container.journal(), pause_seconds=1)
            until("it can be unmounted", lambda: "free" in container.run("umount /mnt/d1 && echo free", status=None), pause_seconds=1)
            container.run(f"mount {container.devices[0]} /mnt/d1")
            await_disks(container, "online", "online", "online")
            for step in ("xfs_io -x -c shutdown /mnt/d2", "umount --lazy /mnt/d2", "rmdir /mnt/d2"):
                container.run(f"{step}; systemctl restart {UNIT}")
                await_disks(container, "absent", "online", "online")
            power_off([container])


def the_units_let_a_thread_lower_its_priority():
    """The calls of common/io/thread_priority.c, under each unit's own restrictions."""
    command = "/usr/bin/chrt --batch 0 nice sh -c 'nice >/var/lib/cairn/nice'"
    with Rig(Layout("1,1")) as rig, containers_on(rig) as (container, _):
        boot([container])
        for unit in sorted((ROOT / "deploy/systemd").glob("*.service")):
            probe = re.sub(r"(?m)^ExecStart=.*", f"ExecStart={command}", unit.read_text())
            container.path("/etc/systemd/system/probe.service").write_text(probe.replace("Type=notify", "Type=oneshot"))
            shown = container.run("systemctl daemon-reload; systemctl start probe; cat /var/lib/cairn/nice; rm /var/lib/cairn/nice")
            equal(shown.strip(), "10", f"the nice value under {unit.name}")
        power_off([container])


CASES = [late_disks_are_waited_for, late_disks_are_waited_for_on_mount_points_of_root, disks_may_come_one_by_one,
         late_addresses_are_waited_for, disks_may_come_after_late_addresses, a_dead_disk_does_not_stop_the_unit,
         the_units_let_a_thread_lower_its_priority]

if __name__ == "__main__":
    counter = Counter("systemd_boot")
    cases = {case.__name__: case for case in CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
