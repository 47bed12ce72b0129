"""Shows that the rig reaches and watches the roles that a supervisor starts. Otherwise, its other cases could pass for no reason."""
import os
import signal
from pathlib import Path

from tests.harness.counter import equal
from tests.harness.waiting import until
from tests.machines import faults
from tests.machines.supervised import SERVER, children_of, running_machines


def _state(pid):
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]


def faults_hit_the_supervisor_and_every_role():
    with running_machines("1,1,1") as cluster:
        machine = cluster.machines[0]
        pids = [machine.processes[SERVER].pid, *children_of(machine).values()]
        with faults.frozen(cluster, machine):
            equal([_state(pid) for pid in pids], ["T"] * 4, "the states of a frozen machine's processes")
        assert "T" not in map(_state, pids), "a process is still frozen"
        with faults.killed(cluster, machine):
            equal([pid for pid in pids if Path(f"/proc/{pid}").exists()], [], "processes of a killed machine")
        cluster.await_complete()
        equal(cluster.hidden_crashes(), [], "crashes")


def _end_gateway(cluster, machine, number):
    pid = children_of(machine)["gateway"]
    os.kill(pid, number)
    until("there is a new gateway", lambda: children_of(machine).get("gateway") not in (None, pid))
    cluster.await_complete()


def a_role_that_is_restarted_is_noticed():
    with running_machines("1,1,1") as cluster:
        first, second, third = cluster.machines
        _end_gateway(cluster, first, signal.SIGTERM)
        equal(cluster.hidden_crashes(), ["gateway on m1 was restarted"], "crashes after an exit with status 0")

        _end_gateway(cluster, second, signal.SIGKILL)
        assert any(crash.startswith("m2 logged") for crash in cluster.hidden_crashes()), cluster.hidden_crashes()

        pid = children_of(third)["gateway"]
        third.send(signal.SIGSTOP)  # The supervisor gets no chance to log the exit.
        os.kill(pid, signal.SIGTERM)
        until("the gateway has ended", lambda: _state(pid) == "Z" and len(os.listdir(f"/proc/{pid}/task")) == 1)
        third.kill()
        assert "a role on m3 exited with 0" in cluster.hidden_crashes(), cluster.hidden_crashes()


CASES = [faults_hit_the_supervisor_and_every_role, a_role_that_is_restarted_is_noticed]
