"""Compares what a cluster says about itself with what its clients experience, while a fault lasts."""
from tests.harness.waiting import until
from tests.machines import background, faults
from tests.machines.client import ONE_CALL, Client
from tests.machines.load import new_key

REPORT_SECONDS = 60  # in addition to the time that the fault has already lasted
OBSERVATIONS = 3


def has_majority(voters, effect):
    """Whether some voter still reaches a majority. One fault can prevent that only if there are fewer than three."""
    alive = [voter for voter in voters if voter.is_running]
    return any(sum(not effect.separates(voter, other) for other in alive) > len(voters) / 2 for voter in alive)


def running(cluster):
    return [machine for machine in cluster.machines if machine.is_running]


def failing_gateways(cluster, references):
    """The first failed request of each running gateway that cannot read these older objects, or cannot write."""
    def first_error(client):
        for reference in references:
            if not (read := client.read(reference.key, reference.shape)).ok:
                return read
        write = client.write(new_key(ONE_CALL), ONE_CALL)
        return None if write.ok else write
    probes = {machine: background.start(first_error, Client(machine)) for machine in running(cluster)}
    return {machine: probe.result() for machine, probe in probes.items() if probe.result()}


def assert_named(cluster, effect, voters):
    """Two voters need the link between them for a majority. If it is unreliable, the command may say that there is no leader instead."""
    may_lack_leader = len(voters) == 2 and not effect.is_steady
    suspects, status = " or ".join(map(str, effect.suspects)), None

    def is_reported():
        nonlocal status
        status = cluster.status()
        return any(map(status.names, effect.suspects)) or (may_lack_leader and "the metadata has no leader" in status.error)
    until(lambda: f"the status names {suspects}; the last answer was: {status}", is_reported, REPORT_SECONDS, pause_seconds=0.5)


def assert_outages_reported(cluster, effect, references):
    """Under a fault that comes and goes, a gateway counts as failing only if it fails in every observation."""
    always_failing = set(cluster.machines)
    for _ in range(OBSERVATIONS):
        unreported = _unreported_failures(cluster, effect, references)
        assert not (unreported and effect.is_steady), f"the status reports no outage, despite {list(unreported.values())}"
        always_failing &= unreported.keys()
    assert not always_failing, f"the status reports no outage, although {always_failing} failed {OBSERVATIONS} times in a row"


def _unreported_failures(cluster, effect, references):
    def is_alarming():
        status = cluster.status()
        assert status.fields or not effect.is_steady, f"a majority of the voters is connected, but there is {status}"
        return status.reports_outage or not status.fields
    failures = {} if is_alarming() else failing_gateways(cluster, references)
    return {} if failures and is_alarming() else failures


def assert_readiness(cluster, effect, voters):
    """Exactly the gateways that can reach the leader are ready, and all are alive."""
    seen = expected = None

    def agrees():
        nonlocal seen, expected
        leader = cluster.leader() if has_majority(voters, effect) else None
        expected = {machine: 503 if leader is None or effect.separates(machine, leader) else 200 for machine in running(cluster)}
        seen = {machine: cluster.probe(machine) for machine in expected}
        return seen == expected
    until(lambda: f"/readyz answers {expected}, and not {seen}", agrees, REPORT_SECONDS)
    for machine in running(cluster):
        assert cluster.probe(machine, "/healthz") == 200, f"the gateway of {machine} fails its liveness check"


def assert_further_loss_tolerated(cluster, effect, references, victim):
    """If the status says that another machine may fail, one does. Some gateway must serve, and all that the fault has spared."""
    if min(cluster.status().tolerance()) == 0:
        return
    with faults.killed(cluster, victim):
        cluster.await_status(f"a leader notices the loss of {victim}, which the status allowed",
                             lambda status: victim.name in status.offline_machines, REPORT_SECONDS)
        failures = failing_gateways(cluster, references)
        serves = len(failures) < len(running(cluster)) and failures.keys() <= set(effect.suspects)
        assert serves, f"the status allowed the loss of a machine, but without {victim}: {list(failures.values())}"
