#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The status names the links that a proxy cuts, and no others.

    tests/cluster/failing_links.py [CASE...]
"""
import http.client
import json

from tests.chaos.links import DROP, RESET, both_ways
from tests.chaos.stream_links import StreamLinks
from tests.cluster.status_world import BODY, advice, cluster_of, run
from tests.harness.past_program import program_of
from tests.harness.server_world import equal, has, true
from tests.harness.waiting import until


def proxied_cluster(world, **shape):
    return cluster_of(world, StreamLinks(world.base), **shape)


def outages(status):
    return {(link["from"], link["to"]) for link in status.get("failing_links", []) if link["state"] in ("unreachable", "stalled")}


def await_outages(cluster, links):
    return cluster.shows(f"the links {links}", lambda status: outages(status) == set(links))


def await_health(cluster, gateway, wanted):
    def answer():
        connection = http.client.HTTPConnection(cluster.process(gateway)["listen"])
        try:
            connection.request("GET", "/minio/health/cluster")
            return connection.getresponse().status
        finally:
            connection.close()
    until(f"the health check of {gateway} answers {wanted}", lambda: answer() == wanted)


def a_gateway_without_storage_nodes_is_named(world):
    with proxied_cluster(world, voters=1, gateways=2) as cluster:
        cluster.begin("4+2")
        cluster.await_put("old")
        address = cluster.process("node1")["advertise"]
        cluster.links.harm(DROP, [("gateway1", "node1")])
        status = await_outages(cluster, [("gateway1", "node1")])
        true({"from": "gateway1", "from_role": "gateway", "to": "node1", "to_role": "storage-node", "address": address,
              "state": "unreachable"} in status["failing_links"], f"the link is among {status['failing_links']}")
        equal(advice(status, "problems"), ["link_failing"], "problems while the gateway serves")
        has(cluster.run("status", "--verbose"),
            f"The storage node node1 at {address} is running, but cannot be reached from gateway gateway1.")
        await_health(cluster, "gateway1", 200)

        cluster.links.harm(RESET, [("gateway1", "node2")])
        status = await_outages(cluster, [("gateway1", "node1"), ("gateway1", "node2")])
        equal(status["failing_gateways"], [{"name": "gateway1", "reads": False, "writes": False, "reaches_leader": True}], "gateways")
        await_health(cluster, "gateway1", 503)
        await_health(cluster, "gateway2", 200)
        equal((cluster.s3().get("bucket", "old").status, cluster.s3().put("bucket", "new", BODY).status), (503, 503), "what clients get")
        cluster.await_metric("cairn_gateways_failing 1")
        cluster.await_metric('cairn_links_failing{state="unreachable"} 2')

        cluster.links.heal()
        cluster.shows("no trouble", lambda status: status["state"] == "ok" and not status["failing_links"])
        await_health(cluster, "gateway1", 200)
        has("".join(line for line in cluster.log("gateway1").splitlines() if address in line), ["link_failed", "link_recovered"])


def a_gateway_without_the_leader_is_named(world):
    with proxied_cluster(world) as cluster:
        cluster.begin("4+2")
        leader = until("a leader", cluster.leader)
        cluster.links.harm(DROP, both_ways(["gateway1"], [leader]))
        status = await_outages(cluster, [("gateway1", leader)])
        equal((status["state"], advice(status, "problems")), ("degraded", ["gateway_failing", "link_failing"]), "the status")
        await_health(cluster, "gateway1", 503)
        cluster.links.heal()
        cluster.run("status", "--wait", "120s")

        one, other = (name for name in cluster.names("metadata") if name != leader)
        links = [(one, other), (other, one), ("node1", one), ("gateway1", one)]
        cluster.links.harm(RESET, links)
        equal(await_outages(cluster, links)["failing_gateways"], [], "gateways that fail without a follower")
        await_health(cluster, "gateway1", 200)


def no_other_machine_may_stop_while_a_link_is_down(world):
    with proxied_cluster(world, voters=1, gateways=2) as cluster:
        cluster.begin("4+2")
        cluster.await_put("old")
        cluster.run("machine", "ok-to-stop", "node2", "--wait", "120s")
        cluster.links.harm(DROP, [("gateway1", "node1")])
        await_outages(cluster, [("gateway1", "node1")])
        has(cluster.run("machine", "ok-to-stop", "node2", code=1), "gateway1 cannot reach node1")
        cluster.run("machine", "ok-to-stop", "gateway1")
        cluster.links.heal()
        cluster.run("machine", "ok-to-stop", "node2", "--wait", "120s")


def a_process_that_was_stopped_is_no_failing_link(world):
    with proxied_cluster(world) as cluster:
        cluster.begin("4+2")

        def has_logged(event):
            equal(outages(cluster.status() or {}), set(), "failing links")
            return all(event in cluster.log(name) for name in ("gateway1", "node1"))
        cluster.kill("voter3")
        cluster.kill("node3")
        until("the others miss the voter", lambda: has_logged("link_failed"))
        cluster.heal()
        until("they find it again", lambda: has_logged("link_recovered") and (cluster.status() or {}).get("state") == "ok")


def links_that_only_repair_needs_are_named(world):
    with proxied_cluster(world, voters=1, nodes=4, disks=1) as cluster:
        cluster.begin("2+1")
        for number in range(20):
            cluster.await_put(f"key{number}")
        cluster.kill("gateway1")  # it would take the work
        links = both_ways(cluster.names("storage-node"), cluster.names("storage-node"))
        cluster.links.harm(RESET, links)
        cluster.run("node", "drain", "node4")
        true(outages(cluster.shows("failing links", outages)) <= set(links), "only those links are named")
        cluster.links.heal()
        await_outages(cluster, [])


def a_half_upgraded_cluster_reports_what_it_can(world):
    with proxied_cluster(world, gateways=2) as cluster:
        for process in cluster.state["processes"]:
            process["binary"] = program_of("5b02ddc")
        cluster.begin("4+2")
        true("Can lose" not in cluster.run("status", "--verbose"), "an old leader has no figures")
        for name in ("gateway1", "node2", "voter1", "voter2", "voter3"):
            cluster.kill(name)
            if name != "voter3":
                del cluster.process(name)["binary"]
            else:
                until("an upgraded voter leads", cluster.leader)
            cluster.start(cluster.process(name))
            cluster.run("status", "--wait", "120s")
        until("the leader has reconnected to the old voter",
              lambda: all(row["reachable"] for row in json.loads(cluster.run("metadata", "list", "--json"))["members"]))
        has(cluster.run("durability", "rule", "disk", code=1), "not all voters")
        cluster.links.harm(RESET, [("gateway1", "node1"), ("gateway1", "voter3")])
        await_outages(cluster, [("gateway1", "node1"), ("gateway1", "voter3")])
        equal([cluster.s3(name).put("bucket", name, BODY).status for name in ("gateway1", "gateway2")], [200, 200], "writes")
        cluster.kill("voter3")
        del cluster.process("voter3")["binary"]
        cluster.start(cluster.process("voter3"))
        cluster.run("durability", "rule", "disk")
        equal(cluster.s3("gateway2").put("bucket", "later", BODY).status, 200, "a write through the old gateway")


if __name__ == "__main__":
    run("failing_links", a_gateway_without_storage_nodes_is_named, a_gateway_without_the_leader_is_named,
        a_process_that_was_stopped_is_no_failing_link, links_that_only_repair_needs_are_named, a_half_upgraded_cluster_reports_what_it_can,
        no_other_machine_may_stop_while_a_link_is_down)
