#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`cairn bench` with HTTPS, multipart uploads and ranges: against a real server, and against a mock that gives wrong responses."""
import contextlib
import http.server
import json
import threading

from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.tls_server import TlsServer

ODD_SIZE = (11 << 20) + 13
MOCK_KEYS = {"CAIRN_ACCESS_KEY": "access", "CAIRN_SECRET_KEY": "secret-key"}


def bench(world, words, env, status=0):
    done = world.cairn("bench", "--concurrency", "2", "--json", *words.split(), env=env)
    equal(done.returncode, status, f"{words}: {done.stdout}{done.stderr}")
    return json.loads(done.stdout) if done.stdout else done.stderr


def variables(server):
    return {"CAIRN_ACCESS_KEY": server.access, "CAIRN_SECRET_KEY": server.secret, "CAIRN_ENDPOINT": server.url}


def parts_and_ranges_over_https(world):
    with TlsServer() as server:
        env = {**variables(server), "CAIRN_CA": server.cert}
        objects = f"--size {ODD_SIZE} --objects 3 --keep"
        equal(bench(world, f"put {objects} --part-size {(5 << 20) + 1}", env)["requests"], 3, "uploads")
        equal(server.s3().request("GET", "/cairn-bench", "list-type=2").body.count(b"-3&quot;"), 3, "objects of three parts")
        read = f"get {objects} --prepared --verify"
        equal(bench(world, read, env)["requests"], 3, "whole objects")
        equal(bench(world, f"{read} --range-size 70001", env)["requests"], 3, "random ranges")
        equal(bench(world, f"{read} --range-size 1MB --range-order sequential", env)["requests"], 3 * 12, "sequential ranges")
        server.s3().request("PUT", "/cairn-bench/bench/000000000001", body=bytes(ODD_SIZE))
        has(bench(world, f"{read} --range-size 100", env, 1)["failure"], "object 1: status 206 with wrong bytes", "a replaced object")
        equal(bench(world, "mixed --size 0 --part-size 5MiB --objects 40", env)["requests"], 40, "empty objects")


def certificates_are_verified(world):
    with TlsServer() as server:
        env = variables(server)
        true(bench(world, f"put --objects 1 --ca {server.cert}", env)["https"], "the report names HTTPS")
        has(bench(world, "put", env, 1), "unknown CA", "without --ca")
        has(bench(world, f"put --ca {server.log_path}", env, 2), "cannot read a PEM certificate", "not a certificate")
        # 127.1 resolves to the server's address, but is not a name in its certificate.
        has(bench(world, f"put --ca {server.cert} --endpoint https://127.1:{server.port}", env, 1), "another host", "another name")


@contextlib.contextmanager
def mock_s3(created="<UploadId>a/b</UploadId>", etag='"1"'):
    """A mock that ignores Range, and reports an error in the 200 that completes an upload. Yields variables and the requests so far."""
    requests = []

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def respond(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            requests.append(f"{self.command} {self.path.partition('?')[2]}")
            body = created if self.path.endswith("?uploads") else "<Error>InternalError</Error>"
            status = "200 OK"
            if self.path == "/cairn-bench":  # as SeaweedFS answers a bucket's owner
                status, body = "409 Conflict", "<Code>BucketAlreadyExists</Code>"
            self.wfile.write(f"HTTP/1.1 {status}\r\nETag: {etag}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

        do_GET = do_PUT = do_POST = do_DELETE = respond

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield {**MOCK_KEYS, "CAIRN_ENDPOINT": f"http://127.0.0.1:{server.server_port}"}, requests
        finally:
            server.shutdown()


def wrong_responses_fail(world):
    part, complete, abort = "PUT partNumber=1&uploadId=a%2Fb", "POST uploadId=a%2Fb", "DELETE uploadId=a%2Fb"
    for fault, expected in (({}, [part, complete, abort]), ({"etag": ""}, [part, abort]), ({"etag": "x" * 128}, [part, abort]),
                            ({"created": "<UploadId>a"}, []), ({"created": "<UploadId></UploadId>"}, []),
                            ({"created": f"<UploadId>{'/' * 400}</UploadId>"}, [])):
        with mock_s3(**fault) as (env, requests):
            report = bench(world, "put --objects 1 --part-size 5MiB --keep", env, 1)
            equal((report["requests"], report["failed"], requests[2:]), (0, 1, expected), str(fault))
    with mock_s3() as (env, _):
        has(bench(world, "get --objects 1 --range-size 28", env, 1)["failure"], "without the requested range", "a 200 for a range")


def bad_options_send_nothing(world):
    with mock_s3() as (env, requests):
        for words, message in (("put --part-size 1MiB", "at least 5MiB"), ("put --part-size many", "not a size"),
                               ("put --range-size 1", "only with get"), ("get --range-size 0", "from 1 byte"),
                               ("get --range-size 4097", "object size"), ("get --range-order random", "needs --range-size"),
                               ("get --range-size 1 --range-order up", "sequential")):
            has(bench(world, words, env, 2), message, words)
        equal(requests, [], "requests")


if __name__ == "__main__":
    run_cases("load_generator", {case.__name__: case for case in (
        parts_and_ranges_over_https, certificates_are_verified, wrong_responses_fail, bad_options_send_nothing)})
