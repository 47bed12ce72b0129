#!/usr/bin/env -S PYTHONPATH=. /usr/bin/python3 -B
"""Three machines that boot real systemd and run the shipped cairn-server.service, with disks and addresses that come late.

    tests/machines/systemd_boot.py [--list | CASE...]
"""
import contextlib
import re
import sys

from tests.harness.counter import Counter, choose, equal, true
from tests.harness.waiting import until
from tests.machines.containers import SHELF, containers_on
from tests.machines.layout import Layout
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
    """The steps of docs/guides/install.md."""
    container.run(f"mkdir -p {' '.join(DIRECTORIES)}; chown {mount_point_owner}: {' '.join(DIRECTORIES)}")
    mount_disks(container)
    container.path("/etc/cairn/cairn.ini").write_text(f"[server]\ncluster = {','.join(listed)}\ndir = /srv/cairn/d{{1...2}}\n")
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


CASES = [late_disks_are_waited_for, late_disks_are_waited_for_on_mount_points_of_root, disks_may_come_one_by_one,
         late_addresses_are_waited_for, disks_may_come_after_late_addresses]

if __name__ == "__main__":
    counter = Counter("systemd_boot")
    cases = {case.__name__: case for case in CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
