"""Runs Cairn on test machines, each from its own Debian system in which dist_test.py has installed a package.

    python3 -m tests.packages.installed_machines CASE NEW_DEB SYSTEM...

It is a process of its own, because a rig leaves the network for good. systemd does not run, so the test restarts the processes.
"""
import json
import sys
import time
from pathlib import Path

from tests.harness.counter import Counter, equal, true
from tests.harness.form import Form
from tests.harness.waiting import until
from tests.machines.checked_workload import CheckedWorkload
from tests.machines.client import BUCKET, COPIED, INLINE, NO_ANSWER, ONE_CALL, STREAMED, Client
from tests.machines.cluster import ADMIN_PORT
from tests.machines.deployment import running_cluster
from tests.machines.layout import Layout
from tests.machines.load import Load
from tests.machines.rig import Rig
from tests.machines.supervised import SAMPLES, SERVER, SupervisedCluster
from tests.machines.survival import assert_ok, assert_readable, store
from tests.packages.dist_world import System

THREE_MACHINES = Layout("2,2,2")
SHAPES = [INLINE, COPIED, ONE_CALL, STREAMED]
LAUNCHER = """#!/bin/sh
exec unshare --mount sh -ec '
    touch "$0/etc/hosts"
    for path in /proc /sys /dev /run /etc/hosts; do mount --rbind $path "$0$path"; done
    exec chroot "$0" /usr/bin/cairn "$@"' {root} "$@"
"""


def program_in(system):
    """Stands for the system's /usr/bin/cairn, which sees the rig's disks but neither the checkout nor this machine's libraries."""
    launcher = system.root / "launcher"
    launcher.write_text(LAUNCHER.format(root=system.root))
    launcher.chmod(0o755)
    return launcher


def programs_of(systems):
    programs = [program_in(system) for system in systems]
    return {"program": programs[0], "machine_programs": programs}


def install(system, deb, machine):
    before = machine.run("version", "--verbose")
    system.install(deb)
    true(machine.run("version", "--verbose") != before, f"{machine} still has {before}")


def report(load):
    print(f"{len(load.acknowledged())} acknowledged writes; {len(load.errors())} of {len(load.results)} requests failed")


def three_machines_form_a_cluster(_deb, systems):
    with Rig(THREE_MACHINES, **programs_of(systems)) as rig:
        cluster = SupervisedCluster(rig)
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        lost = cluster.machines[1]
        with cluster.under_load():
            lost.kill()
            cluster.await_offline(lost)
            cluster.check_samples(cluster.others(lost))
            cluster.writes += store(cluster.others(lost), SAMPLES)
            lost.start()


def await_new_level(cluster):
    def cluster_level():
        return json.loads(Client(cluster.leader(), ADMIN_PORT).request("GET", "/admin/v1/metadata").body)["level"]

    program_level = max(node["level"] for node in cluster.query("node", "list")["nodes"])
    until(f"the cluster has the level {program_level}", lambda: cluster_level() == program_level)


def a_cluster_upgrades_under_load(deb, systems):
    """No request may fail at an upgraded gateway. A gateway of 0.9.0 may refuse an upload when a storage node stops.

    That release has only separate roles.
    """
    with running_cluster(THREE_MACHINES, Form.ROLES, **programs_of(systems)) as cluster:
        writes, upgraded = store(cluster.machines, SAMPLES), []
        with CheckedWorkload(cluster, seed=1) as workload:
            for machine, system in zip(cluster.machines, systems, strict=True):
                with Load(cluster.others(machine), SHAPES, interval_seconds=0.2) as load:
                    install(system, deb, machine)
                    machine.stop()
                    load.await_writes(len(SHAPES))
                    machine.start()
                    cluster.await_healthy()
                    load.await_writes(len(SHAPES))
                report(load)
                assert_ok([each for each in load.results if each.machine in upgraded or (each.method, each.status) != ("PUT", 503)])
                writes += load.acknowledged()
                upgraded.append(machine)
            await_new_level(cluster)
            writes += store(cluster.machines, SAMPLES)
        workload.check()
        assert_readable(cluster.machines, writes)


def a_server_upgrades_under_load(deb, systems):
    with Rig(Layout("6,1"), **programs_of(systems[:1])) as rig:
        machine = rig.machines[0]

        def start():
            machine.start()
            until("the server is ready", lambda: Client(machine, ADMIN_PORT).request("GET", "/readyz").status == 200)

        address = machine.network.client_address
        machine.arguments[SERVER] = [SERVER, "--s3-listen", f"{address}:9000", "--admin-listen", f"{address}:{ADMIN_PORT}", *machine.disks]
        start()
        equal(Client(machine).make_bucket(BUCKET).status, 200, "CreateBucket")
        writes = store([machine], SAMPLES)
        with Load([machine] * 3, SHAPES, interval_seconds=0.2) as load:
            load.await_writes(20)
            install(systems[0], deb, machine)
            stopped_at = time.monotonic()
            machine.stop()
            start()
            ready_at = time.monotonic()
            load.await_writes(20)
        report(load)
        interrupted = [each for each in load.errors() if each.ended > stopped_at and each.began < ready_at]
        assert_ok([each for each in load.results if each not in interrupted or each.status not in (NO_ANSWER, 503)])
        assert_readable([machine], writes + load.acknowledged())


CASES = (three_machines_form_a_cluster, a_cluster_upgrades_under_load, a_server_upgrades_under_load)

if __name__ == "__main__":
    name, new_deb, *roots = sys.argv[1:]
    counter = Counter("installed_machines")
    counter.case(name, {case.__name__: case for case in CASES}[name], new_deb, [System(Path(root)) for root in roots])
    counter.finish()
