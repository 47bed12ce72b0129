#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""OpenTelemetry traces: through gateway, storage nodes and voter of a real cluster; a collector that is away, or says no.

    tests/monitoring/traces.py [--real] [CASE...]

The collector is a mock that keeps what it is sent. With --real the first case sends to OpenTelemetry's own, built with Go (minutes, once).
"""
import http.server
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
import threading
import time

from tests.cluster.cluster_world import restart_with, with_cluster
from tests.harness import gomod
from tests.harness.ports import free_ports
from tests.harness.s3http import quote
from tests.harness.server import Server
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.store_client import ServerFailed
from tests.harness.waiting import until

HERE = os.path.dirname(os.path.abspath(__file__))
COLLECTOR = "v0.165.0"
SERVER, CLIENT, ERROR = 2, 3, 2
PARENT = "00f067aa0ba902b7"


def flat(documents):
    """The spans of OTLP documents, each with its attributes and its resource's as members."""
    def values(holder):
        return {a["key"]: next(iter(a["value"].values())) for a in holder.get("attributes", [])}
    return [{**span, **values(span), **values(group["resource"])} for document in documents for group in document["resourceSpans"]
            for scope in group["scopeSpans"] for span in scope["spans"]]


class MockCollector(http.server.ThreadingHTTPServer):
    """Answers `status`; keeps what it has answered with 200, and apart from that the rest."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.status, self.documents, self.refused = 200, [], []
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            document = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            status = self.server.status if (self.path, self.headers["Content-Type"]) == ("/v1/traces", "application/json") else 404
            (self.server.documents if status == 200 else self.server.refused).append(document)
            self.send_response(status)
            self.end_headers()

        def log_message(self, *_):
            pass

    def spans(self):
        """Each once: a batch whose answer came late is sent again."""
        return list({span["spanId"]: span for span in flat(list(self.documents))}.values())

    def has_refused(self, trace):
        return any(span["traceId"] == trace for span in flat(list(self.refused)))


def collector_program():
    return gomod.build_main("otelcol", COLLECTOR, os.path.join(HERE, "collector"), [
        f"go.opentelemetry.io/collector/otelcol@{COLLECTOR}", f"go.opentelemetry.io/collector/receiver/otlpreceiver@{COLLECTOR}",
        "github.com/open-telemetry/opentelemetry-collector-contrib/exporter/fileexporter@v0.165.1"])


class RealCollector:
    def __init__(self):
        program = collector_program()
        self.folder, (port,) = tempfile.mkdtemp(prefix="cairn-collector-"), free_ports(1)
        self.url, self.file = f"http://127.0.0.1:{port}", os.path.join(self.folder, "spans.json")
        with open(os.path.join(self.folder, "config.yaml"), "w", encoding="utf-8") as f:
            json.dump({"receivers": {"otlp": {"protocols": {"http": {"endpoint": f"127.0.0.1:{port}"}}}},
                       "exporters": {"file": {"path": self.file}},
                       "service": {"telemetry": {"metrics": {"level": "none"}, "logs": {"level": "warn"}},
                                   "pipelines": {"traces": {"receivers": ["otlp"], "exporters": ["file"]}}}}, f)
        self.process = subprocess.Popen([program, "--config", f"file:{f.name}"])

    def spans(self):
        if not os.path.exists(self.file):
            return []
        with open(self.file, encoding="utf-8") as f:
            return flat([json.loads(line) for line in f if line.endswith("\n")])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder)


def traced(s3, method, path, body=b"", flags="01"):
    """The id of the trace, and the answer."""
    trace = secrets.token_hex(16)
    return trace, s3.request(method, quote(path, "/"), body=body, headers={"traceparent": f"00-{trace}-{PARENT}-{flags}"})


def spans_of(collector, trace):
    """The request's span, which is sent last of those that it waited for, and the others."""
    def found():
        return [span for span in collector.spans() if span["traceId"] == trace]
    until("the span of the request", lambda: any(span.get("parentSpanId") == PARENT for span in found()))
    spans = found()
    (root,) = [span for span in spans if span["parentSpanId"] == PARENT]
    return root, [span for span in spans if span is not root]


def times(span):
    return int(span["startTimeUnixNano"]), int(span["endTimeUnixNano"])


def served_by(root, others):
    """{(service, instance, call)}, of spans that hang together as they must."""
    calls = {span["spanId"]: span for span in others if span["kind"] == CLIENT}
    served = [span for span in others if span["kind"] == SERVER]
    equal({(call["parentSpanId"], call["service.name"]) for call in calls.values()}, {(root["spanId"], "cairn-gateway")}, "parents of calls")
    for span in served:
        (begin, end), (asked, answered) = times(span), times(calls[span["parentSpanId"]])
        true(times(root)[0] <= asked <= begin < end <= answered, f"{span} lies within its call")
    return {(span["service.name"], span["service.instance.id"], span["name"]) for span in served}


def through_all_roles(cluster, collector):
    restart_with(cluster, "gateway1", "--traces-endpoint", collector.url, "--traces-one-in", "0")
    s3, body, key = cluster.s3(), os.urandom(3 << 20), 'a "b"/<ü>'
    equal(s3.make_bucket("bucket").status, 200, "make bucket")
    nodes = cluster.ask("node", "list")["nodes"]
    ids = {role: {node["id"] for node in nodes if node["role"] == role} for role in ("metadata", "storage-node", "gateway")}
    began = time.time_ns()
    put_trace, put = traced(s3, "PUT", f"/bucket/{key}", body)
    _, unsampled = traced(s3, "GET", f"/bucket/{key}", flags="00")
    get_trace, get = traced(s3, "GET", f"/bucket/{key}")
    equal((put.status, unsampled.status, get.body == body), (200, 200, True), "answers")

    root, others = spans_of(collector, put_trace)
    equal((root["name"], root["kind"], root["aws.s3.key"], root["aws.request_id"], root["http.request.body.size"]),
          ("PutObject", SERVER, key, put.headers["x-amz-request-id"], str(len(body))), "the PUT")
    equal({root["service.instance.id"]}, ids["gateway"], "its process")
    true(began - 10**9 < times(root)[0] < times(root)[1] < time.time_ns() + 10**9, f"its times are of now: {times(root)}")
    served = served_by(root, others)
    takers = {node for service, node, call in served if (service, call) == ("cairn-storage-node", "NODE_SHARD_WRITE")}
    true(len(takers) >= 2 and takers <= ids["storage-node"], f"nodes that took shards: {served}")
    equal({node for service, node, call in served if (service, call) == ("cairn-metadata", "META_PROPOSE")}, ids["metadata"], "the voter")

    root, others = spans_of(collector, get_trace)
    equal((root["name"], root["http.response.body.size"]), ("GetObject", str(len(body))), "the GET")
    equal({service for service, _, _ in served_by(root, others)}, {"cairn-metadata", "cairn-storage-node"}, "who served it")
    equal({span["traceId"] for span in collector.spans()}, {put_trace, get_trace}, "traces")

    for name in ("node1", "node2", "node3"):
        cluster.tool("kill", name)
    trace, lost = traced(s3, "GET", f"/bucket/{key}")
    equal(lost.status, 503, "a GET without storage nodes")
    root, others = spans_of(collector, trace)
    equal(root["status"]["code"], ERROR, "its span")
    true(any(span.get("status", {}).get("code") == ERROR and "cairn.disk" in span for span in others), f"a failed call names its disk: {others}")


def a_trace_goes_through_gateway_nodes_and_voter(_world):
    with RealCollector() if IS_REAL else MockCollector() as collector:
        with_cluster(lambda cluster: through_all_roles(cluster, collector), nodes=3, disks=1, gateways=1)


def spans_wait_for_the_collector_and_requests_do_not(_world):
    with MockCollector() as collector, Server(1, ["--traces-endpoint", collector.url + "/v1/traces", "--traces-one-in", "1"]) as server:
        s3 = server.s3()
        collector.status = 503
        equal(s3.make_bucket("bucket").status, 200, "a request while the collector is away")
        until("it is asked", lambda: collector.refused)
        collector.status = 200
        until("the span that waited", lambda: any(span["name"] == "CreateBucket" for span in collector.spans()))
        root = next(span for span in collector.spans() if span["name"] == "CreateBucket")
        equal((root.get("parentSpanId"), root["service.name"]), (None, "cairn-server"), "a trace of its own")

        collector.status = 400
        refused, _ = traced(s3, "OPTIONS", "/")
        until("it refuses", lambda: collector.has_refused(refused))
        collector.status = 200
        last, missing = traced(s3, "GET", "/bucket/none")
        equal(server.stop(), 0, "exit status")
        root, _ = spans_of(collector, last)
        equal((missing.status, root["cairn.error_code"], root.get("status")), (404, "NoSuchKey", None), "the client's error is no failure")
        equal([span for span in collector.spans() if span["traceId"] == refused], [], "what was refused is not sent again")
        has(server.log_tail(100), "event=spans_not_taken", "the log")


def a_url_that_cannot_be_right_stops_the_start(_world):
    for url in ("collector:4318", "grpc://127.0.0.1:4317", "http://ann:secret@127.0.0.1:4318"):
        try:
            with Server(1, ["--traces-endpoint", url]):
                raise AssertionError(f"it starts with {url}")
        except ServerFailed as failure:
            has(str(failure), "--traces-endpoint: must be the URL of a collector", url)


IS_REAL = "--real" in sys.argv
CASES = {case.__name__: case for case in (a_trace_goes_through_gateway_nodes_and_voter, spans_wait_for_the_collector_and_requests_do_not,
                                          a_url_that_cannot_be_right_stops_the_start)}

if __name__ == "__main__":
    sys.argv = [word for word in sys.argv if word != "--real"]
    run_cases("traces", CASES)
