"""Runs Cairn on test machines that boot Debian systems with systemd, in which dist_test.py has installed a package.

    python3 -m tests.packages.installed_machines CASE SYSTEM...

Each system has that package as /old.deb, and the one to upgrade to as /new.deb. This is a process of its own, because a rig leaves the
network for good.
"""
import contextlib
import re
import sys
import time
from pathlib import Path

from tests.harness.counter import Counter, equal, true
from tests.harness.waiting import until
from tests.machines.client import BUCKET, COPIED, INLINE, NO_ANSWER, ONE_CALL, STREAMED, Client
from tests.machines.cluster import ADMIN_PORT
from tests.machines.containers import containers_on
from tests.machines.layout import Layout
from tests.machines.load import Load
from tests.machines.rig import Rig
from tests.machines.supervised import SAMPLES, SupervisedCluster
from tests.machines.survival import assert_ok, assert_readable, store
from tests.machines.systemd_boot import DIRECTORIES, UNIT, boot, power_off, set_up

SHAPES = [INLINE, COPIED, ONE_CALL, STREAMED]
DISKS = " ".join(DIRECTORIES)


def install(container, package):
    before = container.run("cairn version")
    container.run(f"DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends --allow-downgrades {package} </dev/null")
    true(container.run("cairn version") != before, f"{container} still has {before}")


def assert_runs_the_installed_program(container):
    container.run(f"cmp /usr/bin/cairn /proc/$(systemctl show --value --property=MainPID {UNIT})/exe")


def report(load):
    print(f"{len(load.acknowledged())} acknowledged writes; {len(load.errors())} of {len(load.results)} requests failed")


@contextlib.contextmanager
def booted_cluster(systems):
    with Rig(Layout("2,2,2")) as rig:
        cluster = SupervisedCluster(rig)  # first, because the containers copy its /etc/hosts
        with containers_on(rig, systems) as containers:
            boot(containers)
            for container in containers:
                set_up(container, [machine.name for machine in rig.machines], "root")
            cluster.await_complete()
            cluster.store_samples()
            yield cluster, containers
            power_off(containers)
            equal([line for each in containers for line in each.journal().splitlines() if "event=role_failed" in line], [], "crashes")


def three_machines_form_a_cluster(systems):
    with booted_cluster(systems) as (cluster, (_, lost, _)), cluster.under_load():
        lost.run(f"systemctl kill --signal=KILL {UNIT}; systemctl stop {UNIT}")  # or systemd would start it again
        cluster.await_offline(lost.machine)
        cluster.check_samples(cluster.others(lost.machine))
        cluster.writes += store(cluster.others(lost.machine), SAMPLES)
        lost.run(f"systemctl start {UNIT}")


def change_release(cluster, container, package):
    """The steps of docs/guides/upgrade.md. No request may fail at the other machines."""
    with Load(cluster.others(container.machine), SHAPES, interval_seconds=0.2) as load:
        cluster.command("machine", "ok-to-stop", container.machine.name, "--wait", "2m")
        install(container, package)
        assert_runs_the_installed_program(container)
        cluster.await_complete()
        load.await_writes(len(SHAPES))
    report(load)
    assert_ok(load.results)
    cluster.writes += load.acknowledged()


def a_cluster_upgrades_under_load(systems):
    """Two machines are upgraded and rolled back, and then all are upgraded."""
    with booted_cluster(systems) as (cluster, containers), cluster.under_load():
        def level():
            return cluster.query("metadata", "list")["level"]

        old_level = level()
        for package in ("/new.deb", "/old.deb", "/new.deb"):
            for container in containers[:-1]:
                change_release(cluster, container, package)
            equal(level(), old_level, "the level while one machine has the last release")
            cluster.check_samples()
        change_release(cluster, containers[-1], "/new.deb")
        new_level = max(node["level"] for node in cluster.query("node", "list")["nodes"])
        true(new_level > old_level, f"the new release still has the level {old_level}")
        until(f"the level rises to {new_level}", lambda: level() == new_level)
        cluster.writes += store(cluster.machines, SAMPLES)


def await_ready(container):
    until(lambda: f"the server is ready: {container.journal('--lines=20')}",
          lambda: Client(container.machine, ADMIN_PORT).request("GET", "/readyz").status == 200)


def upgrade_server(container):
    """Returns the acknowledged writes. Requests may fail only while the package restarts the server."""
    with Load([container.machine] * 3, SHAPES, interval_seconds=0.2) as load:
        load.await_writes(20)
        stopped_at = time.monotonic()
        install(container, "/new.deb")
        ready_at = time.monotonic()
        assert_runs_the_installed_program(container)
        load.await_writes(20)
    report(load)
    interrupted = [each for each in load.errors() if each.ended > stopped_at and each.began < ready_at]
    assert_ok([each for each in load.results if each not in interrupted or each.status not in (NO_ANSWER, 503)])
    return load.acknowledged()


def assert_old_release_is_refused(container, writes):
    """It has opened the metadata by then, so the new release must still find everything."""
    container.run(f"systemctl stop {UNIT}")
    install(container, "/old.deb")
    container.run(f"systemctl start {UNIT}", status=1)
    container.run(f"systemctl stop {UNIT}")
    until("the log names both levels", lambda: re.search(r"is at level \d+ and this program", container.journal("--lines=20")))
    install(container, "/new.deb")
    container.run(f"systemctl start {UNIT}")
    assert_readable([container.machine], writes)


def a_server_upgrades_under_load(systems):
    """It then returns to the last release from a copy of its directories."""
    with Rig(Layout("2,1")) as rig, containers_on(rig, systems) as (container,):
        machine = container.machine
        boot([container])
        set_up(container, [], "root")
        await_ready(container)
        equal(Client(machine).make_bucket(BUCKET).status, 200, "CreateBucket")
        writes = store([machine], SAMPLES)
        container.run(f"systemctl stop {UNIT}; cp -a /srv/cairn /var/copy; systemctl start {UNIT}")
        later_writes = upgrade_server(container)
        assert_readable([machine], writes + later_writes)
        assert_old_release_is_refused(container, writes + later_writes)
        container.run(f"systemctl stop {UNIT}")
        install(container, "/old.deb")
        container.run(f"find {DISKS} -mindepth 1 -delete; cp -aT /var/copy /srv/cairn; systemctl start {UNIT}")
        assert_readable([machine], writes + store([machine], SAMPLES))
        power_off([container])


CASES = (three_machines_form_a_cluster, a_cluster_upgrades_under_load, a_server_upgrades_under_load)

if __name__ == "__main__":
    name, *roots = sys.argv[1:]
    counter = Counter("installed_machines")
    counter.case(name, {case.__name__: case for case in CASES}[name], [Path(root) for root in roots])
    counter.finish()
