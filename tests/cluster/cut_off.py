#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What operators and load balancers see of a process that is cut off from its cluster.

    tests/cluster/cut_off.py [CASE...]
"""
import contextlib
import http.client
import http.server
import json
import os
import subprocess
import threading

from tests.chaos.chaos_cluster import BINARY, ChaosCluster
from tests.chaos.links import DROP, both_ways
from tests.chaos.stream_links import StreamLinks
from tests.harness import latency, scratch
from tests.harness.s3http import S3, md5_base64
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until


@contextlib.contextmanager
def running_cluster():
    folder = scratch.make("cairn-cut-off-")
    links = StreamLinks(folder)
    cluster = ChaosCluster(os.path.join(folder, "c"), links, voters=3, nodes=3, disks=1, gateways=2)
    cluster.process("gateway2")["options"] = ["--cache", os.path.join(folder, "cache"), "--cache-size", "16MiB"]
    try:
        cluster.up(lambda name: None)
        yield cluster
    finally:
        for process in cluster.state["processes"]:
            cluster.kill(process["name"])
        links.close()
        scratch.remove(folder)


def page(cluster, name, path, port="admin"):
    with contextlib.closing(http.client.HTTPConnection(cluster.process(name)[port])) as connection:
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def leader_among(cluster, names):
    def leaders():
        return [name for name in names if "\ncairn_metadata_leader 1" in page(cluster, name, "/metrics")[1]]
    return until("a voter leads", leaders)[0]


def leader_first(cluster):
    leader = leader_among(cluster, cluster.names("metadata"))
    return sorted(cluster.names("metadata"), key=lambda name: name != leader)


def run(cluster, names, *words, status=0):
    admins = ",".join(cluster.process(name)["admin"] for name in names)
    done = subprocess.run([BINARY, *words, "--admin", admins], env=cluster.environment(), capture_output=True, text=True, check=False)
    equal(done.returncode, status, f"cairn {words}: {done.stderr}")
    return done.stdout + done.stderr


def commands_find_the_majority(_world):
    with running_cluster() as cluster:
        deposed, *others = voters = leader_first(cluster)
        run(cluster, others, "status")
        cluster.links.harm(DROP, both_ways([deposed], others))
        leader_among(cluster, others)
        until("the majority knows its leader", lambda: all(page(cluster, name, "/readyz") == (200, "ready\n") for name in others))
        run(cluster, voters, "status")
        run(cluster, voters, "user", "create", "ann")
        members = json.loads(run(cluster, voters, "metadata", "list", "--json"))["members"]
        true(any(member["leads"] and member["name"] in others for member in members), f"the majority's view: {members}")
        told = run(cluster, [deposed, "gateway1"], "status", status=1)
        true("no leader" in told and "metadata recover" not in told, told)

        for name in others:
            cluster.stop(name)
        told = run(cluster, voters[::-1], "status", status=1)
        true("no leader" in told and "metadata recover" not in told, told)


class MockVoter(http.server.BaseHTTPRequestHandler):
    """It seems healthy until its first request, which fails with the server's `error`."""

    def answer(self):
        self.rfile.read(int(self.headers.get("content-length", 0)))
        if self.path == "/readyz":
            status, body = 200, "ready\nmetadata: no leader\n" if self.server.requests else "ready\n"
        else:
            self.server.requests += 1
            status, body = 503, json.dumps({"error": self.server.error})
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body.encode())

    do_GET = do_POST = answer


def requests_at_two_mocks(error, *words):
    servers = [http.server.HTTPServer(("127.0.0.1", 0), MockVoter) for _ in range(2)]
    for server in servers:
        server.error, server.requests = error, 0
        threading.Thread(target=server.serve_forever, daemon=True).start()
    done = subprocess.run([BINARY, *words, "--admin", ",".join(f"127.0.0.1:{server.server_port}" for server in servers)],
                          env=dict(os.environ, CAIRN_ACCESS_KEY="mock", CAIRN_SECRET_KEY="mock-secret"), capture_output=True, text=True,
                          check=False)
    for server in servers:
        server.shutdown()
        server.server_close()
    has(done.stderr, error, "the message")
    return [server.requests for server in servers]


def a_change_is_repeated_only_if_it_was_not_made(_world):
    unknown = "the leader did not answer, but may have carried out the request"
    equal(requests_at_two_mocks(unknown, "repair", "pause"), [1, 0], "a change with an unknown outcome")
    equal(requests_at_two_mocks(unknown, "status"), [1, 1], "a read")
    equal(requests_at_two_mocks("the metadata has no leader: waiting for m2", "repair", "pause"), [1, 1], "a change that no leader saw")


def await_readiness(cluster, name, status):
    until(f"/readyz of {name} is {status}", lambda: page(cluster, name, "/readyz")[0] == status)


def a_gateway_without_a_leader_is_not_ready(_world):
    with running_cluster() as cluster:
        for name, voters in (("gateway1", leader_first(cluster)[:1]), ("gateway2", cluster.names("metadata"))):
            cluster.links.harm(DROP, both_ways([name], voters))
            with latency.limit("a gateway notices that it is cut off", 10):
                await_readiness(cluster, name, 503)
            has(page(cluster, name, "/readyz")[1], "no leader answers", "the reason")
            has(page(cluster, name, "/metrics")[1], "\ncairn_ready 0", "the metric")
            equal([page(cluster, name, f"/minio/health/{check}", "listen")[0] for check in ("live", "ready")], [200, 503], "MinIO's checks")
            equal([page(cluster, name, path)[0] for path in ("/healthz", "/")], [200, 200], "liveness and the console")
            cluster.links.heal()
            await_readiness(cluster, name, 200)


def a_gateway_with_stale_reads_stays_ready(_world):
    tags = b"<Tagging><TagSet><Tag><Key>cairn:max-stale-seconds</Key><Value>300</Value></Tag></TagSet></Tagging>"
    with running_cluster() as cluster:
        host, port = cluster.process("gateway2")["listen"].split(":")
        s3 = S3(host, int(port), cluster.state["access_key"], cluster.state["secret_key"])
        s3.make_bucket("bucket")
        s3.request("PUT", "/bucket", "tagging", tags, {"content-md5": md5_base64(tags)})
        s3.put("bucket", "key", b"cached")
        until("the lookup is cached", lambda: "age" in s3.get("bucket", "key").headers)
        cluster.links.harm(DROP, both_ways(["gateway2"], cluster.names("metadata")))
        equal(page(cluster, "gateway2", "/minio/health/cluster", "listen")[0], 503, "the cut has taken effect")
        cluster.links.harm(DROP, both_ways(["gateway1"], cluster.names("metadata")))
        await_readiness(cluster, "gateway1", 503)
        equal(page(cluster, "gateway2", "/readyz")[0], 200, "the caching gateway, which was cut off earlier")


CASES = [commands_find_the_majority, a_change_is_repeated_only_if_it_was_not_made, a_gateway_without_a_leader_is_not_ready,
         a_gateway_with_stale_reads_stays_ready]

if __name__ == "__main__":
    run_cases("cut_off", {case.__name__: case for case in CASES})
