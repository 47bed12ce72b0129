#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn speedtest` on clusters of both kinds. So that one run covers both, two cases have separate roles as their default."""
import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor

from tests.harness import past_program
from tests.harness.counter import Counter, choose, equal
from tests.harness.form import Form
from tests.machines import faults
from tests.machines.deployment import rig_form, running_cluster
from tests.machines.layout import Layout
from tests.machines.rig import PROGRAM
from tests.machines.supervised import running_machines

SMALL = ["--duration", "1s", "--size", "256KiB", "--concurrency", "2", "--space", "16MiB"]
MBIT = 20


def _assert_refused(cluster, cause, *words):
    done = cluster.try_command("speedtest", *SMALL, *words)
    assert done.returncode == 1 and cause in done.stderr, done


def a_speedtest_names_a_throttled_machine():
    with running_machines("2,2,2") as cluster:
        slow, objects = cluster.in_position("follower")[0], cluster.status()["objects"]
        cluster.await_healthy()
        with faults.slow_link(cluster, slow, MBIT):
            report = cluster.query("speedtest", *SMALL)
        equal((len(report["disks"]), len(report["links"]), len(report["get"]["gateways"])), (6, 3, 3), "disks, links and gateways")
        equal([row["name"] for row in report["outliers"] if row["kind"] == "machine"], [slow.name], f"outliers of {report}")
        equal([(row["kind"], row["name"]) for row in report["bottlenecks"]], [("machine", slow.name)] * 2, f"bottlenecks of {report}")
        rates = [link["bytes_per_second"] for link in report["links"] if slow.name in (link["from"], link["to"])]
        assert max(rates) < 1.1 * MBIT * 1e6 / 8, f"more than the link can carry: {rates}"
        equal(cluster.status()["objects"], objects, "objects")
        cluster.check_samples()


def the_next_leader_cleans_up_after_a_speedtest():
    with running_cluster(Layout("2,2,2"), rig_form(Form.ROLES)) as cluster, ThreadPoolExecutor() as pool:
        equal(len(cluster.query("speedtest", "links", *SMALL)["links"]), 3, "links")
        client = pool.submit(cluster.try_command, "speedtest", "s3", "--duration", "60s", "--size", "1KiB", "--concurrency", "1")
        cluster.await_status("the test writes", lambda status: status["objects"] > 0)
        cluster.leader().kill()
        assert "clean up by themselves" in client.result().stderr, client.result()
        cluster.await_status("the bucket is gone", lambda status: (status["buckets"], status["objects"]) == (1, 0))
        _assert_refused(cluster, "the store is degraded")


def a_speedtest_spares_a_full_machine():
    with running_cluster(Layout("2x256,2x256,2x256"), rig_form(Form.ROLES)) as cluster:
        full = cluster.machines[1]
        cluster.fill(full)
        _assert_refused(cluster, "the store is nearly full")
        report = json.loads(cluster.try_command("speedtest", "disks", *SMALL, "--force", "--json").stdout)
        equal([(disk["node"], disk["error"]) for disk in report["disks"] if "error" in disk],
              [(full.name, "it has too little free space for a test")] * 2, "disks that were not measured")


def a_speedtest_waits_for_the_end_of_an_upgrade():
    """The earlier release has only separate roles."""
    released = os.environ.get("CAIRN_OLD_BINARY") or past_program.program_of("5b02ddc")
    with running_cluster(Layout("2,2,2"), Form.ROLES, program=released) as cluster:
        cluster.rig.program = PROGRAM
        _assert_refused(cluster, "earlier release", "--force")
        for machine in cluster.voters():
            machine.stop("metadata")
            machine.program = PROGRAM
            machine.start("metadata")
            cluster.await_connected()
        _assert_refused(cluster, "some processes run an earlier release", "--force")


# The upgrade comes first: building the earlier release may need the network, which the first rig leaves for good.
CASES = (a_speedtest_waits_for_the_end_of_an_upgrade, a_speedtest_names_a_throttled_machine, the_next_leader_cleans_up_after_a_speedtest,
         a_speedtest_spares_a_full_machine)

if __name__ == "__main__":
    counter = Counter("speedtest_machines")
    cases = {case.__name__: case for case in CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
