"""What the status and the health checks say about closed ports and machines that are cut off."""
from tests.harness import latency
from tests.harness.counter import equal
from tests.harness.waiting import until
from tests.machines import agreement, background, faults, placement
from tests.machines.client import ONE_CALL, Client
from tests.machines.deployment import running_cluster
from tests.machines.layout import Layout
from tests.machines.survival import assert_readable, assert_survives, store


def the_status_is_not_ok_while_no_gateway_can_read():
    with running_cluster(Layout("2,2,2")) as cluster:
        writes = store(cluster.machines, [ONE_CALL])
        with faults.all_ports_closed(cluster):
            equal(set(agreement.failing_gateways(cluster, writes)), set(cluster.machines), "the gateways that fail")
            status = cluster.await_status("failing gateways are a problem", lambda status: "gateway_failing" in status.problems)
            assert not status.is_ok, status
            equal(status.tolerance()[1], 0, "machines that may fail without a loss of service")
            equal(cluster.try_command("status", "--wait", "2s", "--spread").returncode, 1, "the exit code of status --wait")
            until("no gateway is ready", lambda: all(cluster.probe(machine) == 503 for machine in cluster.machines))
            equal(Client(cluster.machines[0]).write("unsafe", ONE_CALL).status, 503, "a write that reaches only one machine")
        cluster.await_healthy()
        assert_readable(cluster.machines, writes)


def _close_one_port(verdict):
    with running_cluster(Layout("4,4,4")) as cluster:
        bad = cluster.machines[2]
        address = cluster.storage_address(bad)
        expected = {(other.name, "gateway", bad.name, "storage-node", address) for other in cluster.others(bad)}

        def links(status):
            return {(link["from"], link["from_role"], link["to"], link["to_role"], link["address"]) for link in status.failing_links}
        with placement.repair_paused(cluster):
            with faults.closed_port(cluster, bad, verdict):
                writes = store(cluster.others(bad))
                status = cluster.await_status(f"both gateways report {address}", lambda status: expected <= links(status))
                equal({link["address"] for link in status.failing_links}, {address}, "the addresses that are blamed")
                assert "link_failing" in status.advice, status
                assert address in cluster.command("status", "--verbose"), "the text of the status does not name the port"
            assert_survives(cluster, writes, cluster.machines[1])
        cluster.await_healthy()


def a_port_that_drops_is_named():
    _close_one_port("drop")


def a_port_that_rejects_is_named():
    _close_one_port(faults.REJECT)


def a_gateway_that_is_cut_off_is_not_ready():
    with running_cluster(Layout("2,2,2")) as cluster:
        for fault in (faults.cut_from_leader, faults.cable):
            bad, voters = cluster.in_position("follower")[0], cluster.voters()
            with fault(cluster, bad) as effect, latency.limit("until a gateway that is cut off is not ready", 10):
                agreement.assert_readiness(cluster, effect, voters)
            cluster.await_healthy()
            store([bad], [ONE_CALL])


def gateways_stay_ready_during_an_election():
    with running_cluster(Layout("2,2,2")) as cluster:
        leader = cluster.leader()
        with faults.killed(cluster, leader):
            writes = background.start(store, cluster.others(leader), [ONE_CALL])

            def has_written():
                equal([cluster.probe(machine) for machine in cluster.others(leader)], [200, 200], "/readyz during the election")
                return writes.done() and writes.result()
            until("both gateways write under a new leader", has_written, pause_seconds=0.05)


def the_status_comes_from_the_majority():
    with running_cluster(Layout("2,2,2")) as cluster:
        bad = cluster.leader()
        majority = cluster.others(bad)
        with faults.cable(cluster, bad):
            until(f"the majority holds {bad} offline", lambda: cluster.status(majority).offline_machines == {bad.name})
            store(majority, [ONE_CALL])
            status = cluster.status([bad, *majority])
            assert status.offline_machines == {bad.name}, f"with {bad} as the first address: {status}"
            alone = cluster.try_command("status", through=[bad])
            assert "metadata recover" not in alone.stdout + alone.stderr, f"one voter advises a recovery: {alone.stdout}{alone.stderr}"


CASES = [the_status_is_not_ok_while_no_gateway_can_read, a_port_that_drops_is_named, a_port_that_rejects_is_named,
         a_gateway_that_is_cut_off_is_not_ready, gateways_stay_ready_during_an_election, the_status_comes_from_the_majority]
