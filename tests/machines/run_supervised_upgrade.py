#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Machines of the first release with `cairn server --cluster`, beside those of this build. CAIRN_OLD_BINARY saves building it.

    tests/machines/run_supervised_upgrade.py [--list | CASE...]
"""
import os
import shutil
import sys

from tests.harness import past_program
from tests.harness.counter import Counter, choose, equal
from tests.harness.waiting import until
from tests.machines.client import BUCKET, INLINE
from tests.machines.healing_cases import disk_ids
from tests.machines.rig import PROGRAM
from tests.machines.supervised import log_of, stopped_machines
from tests.machines.survival import assert_readable, store

RELEASE = "9f40cb2a"
PACKED_COUNT = 150  # through each machine: enough to make its gateway open its own links


def released_program():
    return os.environ.get("CAIRN_OLD_BINARY") or past_program.program_of(RELEASE)


def restart_with(cluster, machine, program):
    cluster.command("machine", "ok-to-stop", machine.name, "--wait", "2m")
    machine.stop()
    machine.program = program
    machine.start()
    cluster.await_complete()


def store_packed(cluster):
    writes = store(cluster.machines, [INLINE] * PACKED_COUNT)
    until("the small objects are packed", lambda: cluster.query("explain", BUCKET, writes[len(writes) // 2].key).get("extents"))
    return writes


def a_loaded_cluster_is_upgraded_machine_by_machine():
    released = released_program()
    with stopped_machines("2,2,1") as cluster:
        for machine in cluster.machines:
            machine.program = released
        cluster.start_all()
        cluster.await_complete()
        cluster.store_samples()
        packed, voters, disks = store_packed(cluster), cluster.voter_ids(), disk_ids(cluster)
        with cluster.under_load():
            first, *others = cluster.machines
            for program in (PROGRAM, released, PROGRAM):
                restart_with(cluster, first, program)
            for machine in others:
                assert all(len(list(each.folder.glob("*/voter"))) == 1 for each in cluster.machines), "a voter has spread too early"
                assert_readable(cluster.machines, packed)
                restart_with(cluster, machine, PROGRAM)
            until("the voters with two disks have mirrors", lambda: cluster.voter_mirrors() == {"m1": 2, "m2": 2, "m3": 1})
        assert_readable(cluster.machines, packed)
        equal((cluster.voter_ids(), disk_ids(cluster)), (voters, disks), "the voters and disks")
        assert not any("role_failed" in log_of(machine) or "machine_record_damaged" in log_of(machine) for machine in cluster.machines)


def machines_of_both_releases_found_a_cluster_and_replace_a_voter():
    released = released_program()
    for released_count in (1, 2):  # A founder of this build would choose a format level that they cannot join.
        with stopped_machines("1,1,1") as cluster:
            for machine in cluster.machines[:released_count]:
                machine.program = released
            cluster.start_all()
            cluster.await_complete()
            victim, voter = cluster.machines[1], cluster.voter_ids()["m2"]
            shutil.rmtree(victim.disks[0] / "voter")
            until("m2 has a new voter", lambda cluster=cluster, voter=voter: cluster.voter_ids().get("m2") not in (None, voter))
            cluster.await_complete()


if __name__ == "__main__":
    counter = Counter("supervised_upgrade")
    cases = {case.__name__: case
             for case in (a_loaded_cluster_is_upgraded_machine_by_machine, machines_of_both_releases_found_a_cluster_and_replace_a_voter)}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
