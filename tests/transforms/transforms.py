#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""GETs that pass through functions (docs/reference/events.md), with real processes, boto3 and functions that misbehave.

    tests/transforms/transforms.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import base64
import hashlib
import hmac
import http.client
import json
import os
import re
import select
import signal
import socket
import socketserver
import ssl
import subprocess
import sys
import threading
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import boto3
import botocore.config
import botocore.exceptions

from tests.cluster.cluster_world import with_cluster
from tests.harness.manual import blocks
from tests.harness.ports import free_port
from tests.harness.process import freeze
from tests.harness.s3http import S3, md5_base64
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import PATIENCE_SECONDS, until
from tests.quotas.quota_world import user
from tests.server.operate import certificate

MIB = 1 << 20
CHUNKED = "Transfer-Encoding: chunked"


class Call(socketserver.StreamRequestHandler):
    """One POST, to be answered byte by byte."""

    def handle(self):
        self.line = self.rfile.readline()
        self.headers = http.client.parse_headers(self.rfile)
        self.left = int(self.headers["content-length"])
        self.context = dict(urllib.parse.parse_qsl(self.headers["cairn-context"]))
        self.server.calls.append(self)
        self.server.answer(self)

    def read(self, most=None):
        data = self.rfile.read(self.left if most is None else min(most, self.left))
        self.left -= len(data)
        return data

    def head(self, *lines, status=200):
        self.wfile.write("\r\n".join([f"HTTP/1.1 {status} Status", *lines, "", ""]).encode("latin-1"))

    def chunk(self, data):
        self.wfile.write(b"%x\r\n%b\r\n" % (len(data), data))

    def whole(self, body, *lines, status=200):
        self.head(f"Content-Length: {len(body)}", *lines, status=status)
        self.wfile.write(body)

    def stay(self):
        """Reads nothing, until the gateway has closed or reset the connection."""
        poll = select.poll()
        poll.register(self.connection, select.POLLRDHUP)
        poll.poll()
        self.server.dropped.append(self)


class Function(socketserver.ThreadingTCPServer):
    daemon_threads, request_queue_size = True, 64

    def __init__(self, answer, tls=None):
        super().__init__(("127.0.0.1", 0), Call)
        self.answer, self.calls, self.dropped = answer, [], []
        self.url = f"http{'s' if tls else ''}://127.0.0.1:{self.server_address[1]}/f"
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*tls)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *more):
        if not isinstance(sys.exception(), OSError):  # else the gateway has had enough
            super().handle_error(*more)


def upper(call):
    call.whole(call.read().upper())


def echo(call):
    call.head(CHUNKED)
    while data := call.read(256 << 10):
        call.chunk(data)
    call.chunk(b"")


def ok(answer):
    true(answer.status // 100 == 2, f"{answer} {answer.body[:300]}")
    return answer


def begin(world, *options, **more):
    up = world.up(world.dirs(3), *options, **more)
    s3 = up.s3()
    ok(s3.make_bucket("bucket"))
    ok(s3.put("bucket", "key", b"stored"))
    return up, s3


def end(up):
    """A sanitizer that has found something makes it another status."""
    equal(up.stop(), 0, f"exit status: {up.log[-3000:]}")


def add(up, name, answer, *words):
    function = Function(answer)
    up.ask("transform", "add", name, function.url, *words)
    return function


def get(s3, name, key="key", more="", headers=None):
    return s3.request("GET", f"/bucket/{key}", f"transform={name}{more}", headers=headers)


def refused(answer, status, code, what="answer"):
    equal((answer.status, answer.code), (status, code), what)


def ask(s3, name, key="key"):
    """The connection, on which the request is sent."""
    connection = http.client.HTTPConnection(s3.host, s3.port, timeout=PATIENCE_SECONDS)
    connection.request("GET", s3.presign("GET", f"/bucket/{key}", 600, query=f"transform={name}"))
    return connection


def is_cut(response):
    try:
        response.read()
    except (http.client.IncompleteRead, ConnectionResetError):
        return True
    return False


def metric(up, name):
    return int(re.search(rf"^{re.escape(name)} (\d+)$", up.http("/metrics")[1], re.MULTILINE)[1])


def results(up):
    until("no transform is under way", lambda: metric(up, "cairn_transforms_active") == 0)
    counts = re.findall(r'^cairn_transforms_total\{result="(\w+)"\} (\d+)$', up.http("/metrics")[1], re.MULTILINE)
    return {result: int(count) for result, count in counts if count != "0"}


def client(up, version="s3v4"):
    config = botocore.config.Config(signature_version=version, retries={"total_max_attempts": 1}, proxies={})
    return boto3.client("s3", endpoint_url=f"http://127.0.0.1:{up.port}", aws_access_key_id=up.access, aws_secret_access_key=up.secret,
                        region_name="us-east-1", config=config)


def error_of(call, **arguments):
    try:
        call(**arguments)
    except botocore.exceptions.ClientError as error:
        return error.response["ResponseMetadata"]["HTTPStatusCode"], error.response["Error"]["Code"], error.response["Error"]["Message"]
    raise AssertionError(f"no error of {arguments}")


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def the_manuals_function_serves_boto3(world):
    [source] = blocks("docs/guides/events.md", "Transform downloads", "python")
    [naming] = blocks("docs/reference/events.md", "Transforms", "python")
    up, _ = begin(world)
    port, plain, named = free_port(), client(up), client(up)
    exec(naming, {"s3": named})  # noqa: S102
    with subprocess.Popen([sys.executable, "-c", source, str(port)], stderr=subprocess.DEVNULL) as function:
        try:
            until("the function listens", lambda: listens(port))
            has(up.output("transform", "add", "redact", f"http://127.0.0.1:{port}/"), "?transform=redact")
            for count in (0, 1, 5000, 300000):  # nothing, in its record, in copies, in stripes
                plain.put_object(Bucket="bucket", Key="a/b", Body=b"pin 1234\n" * count, ContentType="text/plain", Metadata={"pin": "1"})
                got = named.get_object(Bucket="bucket", Key="a/b", ChecksumMode="ENABLED")
                true(got["Body"].read() == b"pin ####\n" * count, f"{count} lines")
                equal((got["ContentType"], got["Metadata"], [name for name in got if name.startswith(("ETag", "Checksum"))]),
                      ("text/plain", {}, []), "what is said of the answer")
            equal(plain.get_object(Bucket="bucket", Key="a/b")["Body"].read()[:8], b"pin 1234", "without the name")
            has(up.output("transform", "bind", "redact", "bucket/a/"), "bucket/a/")
            equal(plain.get_object(Bucket="bucket", Key="a/b")["Body"].read()[:8], b"pin ####", "below the path")
            equal(error_of(plain.download_file, Bucket="bucket", Key="a/b", Filename=os.path.join(world.base, "file"))[0], 501, "in ranges")
        finally:
            function.kill()
    add(up, "redact", lambda call: (call.read(), call.whole(b"", "x-amz-fwd-status: 451", "x-amz-fwd-error-code: NotForYou",
                                                            "x-amz-fwd-error-message: Ask <Ann> & Bob")), "--replace")
    equal(error_of(plain.get_object, Bucket="bucket", Key="a/b"), (451, "NotForYou", "Ask <Ann> & Bob"), "the function's own error")
    equal(results(up), {"ok": 5, "refused": 1}, "metrics")
    end(up)


def what_function_and_client_are_told(world):
    up, s3 = begin(world)
    function = add(up, "f", lambda call: call.whole(
        call.read().upper(), "Content-Type: a/plain", "x-amz-fwd-header-content-type: a/forwarded", "Content-Language: de",
        'x-amz-fwd-header-ETag: "its"', "x-amz-meta-by: f", "Set-Cookie: a=b", "x-amz-fwd-header-Location: /", "x-amz-fwd-status: 200",
        "x-amz-fwd-header-Content-Length: 1"), "secret=hush-hush", "authorization=Bearer token")
    ok(s3.request("PUT", "/bucket", "versioning=", b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))
    first = ok(s3.put("bucket", "ä &b", b"one", {"content-type": "a/b", "content-encoding": "br", "cache-control": "max-age=9"})).headers
    second = ok(s3.put("bucket", "ä &b", b"two")).headers
    key, version = urllib.parse.quote("ä &b"), first["x-amz-version-id"]
    got = ok(s3.raw(s3.head("GET", s3.presign("GET", f"/bucket/{key}", 60, query=f"transform=f&versionId={version}&transform-w=2%0A0&o=1"),
                            {"host": f"{s3.host}:{s3.port}"})))
    told = {name: value for name, value in got.headers.items() if name not in ("server", "date", "x-amz-request-id", "x-amz-id-2")}
    equal((got.body, told), (b"ONE", {"content-type": "a/forwarded", "content-language": "de", "etag": '"its"', "x-amz-meta-by": "f",
                                     "accept-ranges": "none", "x-amz-version-id": version, "content-length": "3"}), "the answer")
    call, sent = function.calls[0], function.calls[0].headers
    equal(call.context, {"bucket": "bucket", "key": "ä &b", "version": version, "etag": first["etag"].strip('"'),
                         "principal": "arn:aws:iam::000000000000:root", "transform-w": "2\n0"}, "context")
    signed = f"{got.headers['x-amz-request-id']}.{sent['webhook-timestamp']}.{sent['cairn-context']}".encode()
    equal([sent[name] for name in ("webhook-signature", "authorization", "content-type", "content-encoding")],
          ["v1," + base64.b64encode(hmac.digest(b"hush-hush", signed, "sha256")).decode(), "Bearer token", "a/b", "br"], "headers")
    equal(get(s3, "f", key, "&response-content-type=a%2Fmine").headers["content-type"], "a/mine", "an override")
    equal(s3.request("GET", "/bucket/key", "lambdaArn=arn%3Aminio%3As3-object-lambda%3A%3Af%3Awebhook").body, b"STORED", "as MinIO asks")
    for headers in ({"if-none-match": second["etag"]}, {"if-match": second["etag"]},
                    {"if-modified-since": s3.stat("bucket", "ä &b").headers["last-modified"]}):
        equal(get(s3, "f", key, headers=headers).body, b"TWO", f"{headers}")

    calls = len(function.calls)
    refused(get(s3, "f", key, headers={"if-match": first["etag"]}), 412, "PreconditionFailed")
    refused(get(s3, "f", headers={"range": "bytes=0-1"}), 501, "NotImplemented")
    refused(get(s3, "f", more="&partNumber=1"), 501, "NotImplemented")
    equal(s3.request("HEAD", "/bucket/key", "transform=f").status, 501, "HEAD")
    refused(get(s3, "f", "absent"), 404, "NoSuchKey")
    refused(get(s3, "g"), 404, "LambdaNotFound")
    for query in ("transform=", "transform=f&transform=f", "lambdaArn=f", "lambdaArn=arn%3Aminio%3As3-object-lambda%3A%3A%3Awebhook"):
        refused(s3.request("GET", "/bucket/key", query), 400, "InvalidArgument", query)
    for name in ("f", "g"):
        refused(get(user(up, f"ann-{name}"), name), 403, "AccessDenied", "of another account")
    url = urllib.parse.urlsplit(client(up, "s3").generate_presigned_url("get_object", {"Bucket": "bucket", "Key": "key"}))
    host = {"host": url.netloc}
    refused(s3.raw(s3.head("GET", f"{url.path}?{url.query}&transform=f", host)), 400, "InvalidRequest", "version 2")
    refused(s3.raw(s3.head("GET", s3.presign("GET", "/bucket/key", 60, query="transform=f").replace("transform=f&", ""), host)),
            403, "SignatureDoesNotMatch", "a URL that has lost the name")
    ok(s3.put("bucket", "public", b"x", {"x-amz-acl": "public-read"}))
    equal(s3.raw(s3.head("GET", "/bucket/public?transform=f", host)).body, b"x", "anonymous")
    up.ask("transform", "bind", "f", "bucket/key")
    refused(s3.raw(s3.head("GET", f"{url.path}?{url.query}&transform-redact=off", host)), 400, "InvalidRequest", "a parameter that is added")
    equal(len(function.calls), calls, "calls for what was refused")
    true("hush-hush" not in up.log + up.output("transform", "list") + json.dumps(up.ask("transform", "list")), "the secret is shown")
    end(up)


def a_bound_path_gives_no_stored_byte(world):
    site = free_port()
    up, s3 = begin(world, "--website-listen", f"127.0.0.1:{site}")
    function = add(up, "upper", upper)
    add(up, "same", echo)
    for key in ("in/a", "in/deep/a", "inn"):
        ok(s3.put("bucket", key, b"stored", {"x-amz-acl": "public-read"}))
    upload = ok(s3.request("POST", "/bucket/in/parts", "uploads=")).value("UploadId")
    ok(s3.request("PUT", "/bucket/in/parts", f"partNumber=1&uploadId={upload}", b"stored"))
    website = b"<WebsiteConfiguration><IndexDocument><Suffix>i</Suffix></IndexDocument><ErrorDocument><Key>in/a</Key></ErrorDocument>"
    website += b"</WebsiteConfiguration>"
    ok(s3.request("PUT", "/bucket", "website=", website, {"content-md5": md5_base64(website)}))
    source = {"x-amz-copy-source": "/bucket/in/a"}
    ways = {"GetPart": lambda: s3.request("GET", "/bucket/in/parts", f"part=&partNumber=1&uploadId={upload}"),
            "CopyObject": lambda: s3.request("PUT", "/bucket/out", headers=source),
            "UploadPartCopy": lambda: s3.request("PUT", "/bucket/in/parts", f"partNumber=2&uploadId={upload}", headers=source),
            "another transform": lambda: get(s3, "same", "in/a"),
            "RenameObject": lambda: s3.request("PUT", "/bucket/moved", "renameObject=", headers={"x-amz-rename-source": "/bucket/in/a"})}

    def page(path):
        answer = S3("127.0.0.1", site, "", "").raw(s3.head("GET", path, {"host": "bucket"}))
        return answer.status, answer.headers.get("x-amz-error-code") or answer.body

    up.ask("transform", "bind", "upper", "s3://bucket/in/")
    up.ask("transform", "bind", "same", "bucket/in/deep")
    equal([s3.get("bucket", key).body for key in ("in/a", "in/deep/a", "inn")], [b"STORED", b"stored", b"stored"], "by the longest path")
    equal(get(s3, "upper", "in/a").body, b"STORED", "named too")
    equal([page("/in/a"), page("/in/a?transform=same"), page("/absent")], [(200, b"STORED")] * 2 + [(403, b"STORED")], "the website")
    for way, request in ways.items():
        refused(request(), 403, "AccessDenied", way)
    equal((s3.get("bucket", "in/a", {"range": "bytes=0-"}).status, s3.stat("bucket", "in/a").status, s3.stat("bucket", "in/b").status),
          (501, 501, 404), "a range, and HEAD")
    ok(s3.request("PUT", "/bucket/in/copy", headers={"x-amz-copy-source": "/bucket/key"}))
    function.answer = lambda call: (call.read(), call.whole(b"", status=404))
    equal(page("/in/a"), (404, "LambdaNotFound"), "a page and its error document that both fail")
    function.answer = lambda call: (call.read(), call.whole(b"", "x-amz-fwd-status: 410", "x-amz-fwd-error-code: Gone"))
    equal(page("/in/a"), (410, "Gone"), "a page that the function refuses")
    function.answer = upper

    has(up.output("transform", "remove", "upper", status=1), "unbind")
    has(up.output("transform", "bind", "same", "bucket/in/", status=1), "--replace")
    has(up.output("transform", "unbind", "same", "bucket/in/", status=1), "not bound")
    has(up.output("transform", "bind", "upper", "buckt/in/", status=1), "no bucket 'buckt'")
    end(up)
    up = world.up(world.dirs(3))
    s3 = up.s3()
    equal(s3.get("bucket", "in/a").body, b"STORED", "after a restart")
    equal(up.ask("transform", "unbind", "upper", "bucket/in/")["paths"], [], "paths")
    up.ask("transform", "remove", "upper")
    equal([(row["name"], row["paths"]) for row in up.ask("transform", "list")["transforms"]],
          [("same", [{"bucket": "bucket", "prefix": "in/deep", "accounts": ["root"]}])], "what is left")
    for request in ways.values():
        ok(request())
    end(up)


def a_sealed_object_is_opened_for_the_function(world):
    up, s3 = begin(world, "--trusted-proxies", "127.0.0.1")
    function, key, sse = add(up, "upper", upper), os.urandom(32), "x-amz-server-side-encryption"
    customer = {f"{sse}-customer-algorithm": "AES256", f"{sse}-customer-key": base64.b64encode(key).decode(),
                f"{sse}-customer-key-md5": md5_base64(key), "x-forwarded-proto": "https"}
    for write, read in ({sse: "AES256"}, {}), (customer, customer):
        for body in b"stored", b"stored" * 50000:
            ok(s3.put("bucket", "key", body, {**write, "content-type": "text/x-sealed"}))
            true(ok(get(s3, "upper", headers=read)).body == body.upper(), f"{len(body)} bytes")
            equal(function.calls[-1].headers["content-type"], "text/x-sealed", "type")
    told = [str(call.headers) + repr(call.context) for call in function.calls]
    true(not any(customer[f"{sse}-customer-key"] in text for text in told), "the function is told the customer's key")
    refused(get(s3, "upper"), 400, "InvalidRequest", "without the key")
    equal(len(function.calls), 4, "calls")
    end(up)


def bad_answers_are_errors(world):
    up, s3 = begin(world)
    elsewhere, invalid = Function(upper), (400, "LambdaInvalidResponse")
    function = add(up, "f", upper, "--max-answer", "100", "--max-object", "1KiB")

    def head(*lines, status=200):
        return "\r\n".join([f"HTTP/1.1 {status} Status", *lines, "", ""]).encode("latin-1")

    empty = "Content-Length: 0"
    answers = [
        (b"", (500, "LambdaResponseNotReceived")), (b"\x00\xffgarbage\r\n\r\n", invalid), (b"HTTP/1.1 2x0\r\n\r\n", invalid),
        (head(f"Location: {elsewhere.url}", empty, status=307), invalid), (head(status=204), invalid), (head(status=101), invalid),
        (head() + b"until the end", invalid), (head("Content-Length: 1", CHUNKED) + b"0\r\n\r\n", invalid),
        (head("Content-Length: 1", "Content-Length: 2") + b"ab", invalid), (head("Content-Length: -1"), invalid),
        (head("Content-Length: 101"), invalid), (head(CHUNKED) + b"65\r\n" + bytes(101) + b"\r\n0\r\n\r\n", invalid),
        (head(empty, "x-amz-meta-a: \x01"), invalid), (head(empty, "a b: c"), invalid), (head(empty, "a: " + "b" * 17000), invalid),
        (head(empty, *["a: b"] * 100), invalid), (head(empty, "x-amz-fwd-status: 302"), invalid),
        (head(empty, "x-amz-fwd-status: four"), invalid), (head(empty, "x-amz-fwd-error-code: NoStatus"), invalid),
        (head(empty, "x-amz-fwd-status: 400", "x-amz-fwd-error-code: <a>"), invalid),
        (head("Content-Length: 5"), (500, "ResponseInterrupted")), (head(CHUNKED) + b"zz\r\n", (500, "ResponseInterrupted")),
        (head(empty, status=401), (403, "LambdaPermissionError")), (head(empty, status=404), (404, "LambdaNotFound")),
        (head(empty, status=429), (503, "SlowDown")), (head(empty, status=502), (500, "LambdaRuntimeError")),
        (head(empty, "x-amz-fwd-status: 404", "x-amz-fwd-error-code: NoSuchKey", status=500), (404, "NoSuchKey")),
        (head(status=103) + head(CHUNKED) + b"0\r\nTrailer: a\r\n\r\n", (200, "")), (head("Content-Length: 100") + bytes(100), (200, "")),
    ]
    for said, (status, code) in answers:
        function.answer = lambda call, said=said: (call.read(), call.wfile.write(said))
        refused(get(s3, "f"), status, code, f"{said[:100]}")
    equal((elsewhere.calls, results(up)), ([], {"ok": 2, "refused": 1, "failed": len(answers) - 3}), "redirected, and metrics")
    ok(s3.put("bucket", "large", bytes(1025)))
    refused(get(s3, "f", "large"), 400, "EntityTooLarge")

    for framing, first, rest in (("Content-Length: 9", b"begun", b""), (CHUNKED, b"5\r\nbegun\r\n", b""),
                                 (CHUNKED, b"5\r\nbegun\r\n", b"60\r\n" + bytes(96) + b"\r\n0\r\n\r\n")):
        seen, said = threading.Event(), head(framing) + first
        function.answer = lambda call, said=said, rest=rest, seen=seen: (
            call.read(), call.wfile.write(said), seen.wait(PATIENCE_SECONDS), call.wfile.write(rest))
        response = ask(s3, "f").getresponse()
        equal((response.status, response.read(5)), (200, b"begun"), "the beginning")
        seen.set()
        true(is_cut(response), f"{framing}, then {len(rest)} bytes: taken for whole")
    until("the log says why", lambda: "transform f: The function's response" in up.log)
    end(up)


def a_silent_function_holds_up_its_own_requests_alone(world):
    up, s3 = begin(world)
    ok(s3.put("bucket", "large", bytes(24 * MIB)))
    silent = add(up, "silent", Call.stay, "--parallel", "2", "--timeout", "15m")
    add(up, "late", Call.stay, "--timeout", "1s")
    add(up, "upper", upper, "--parallel", "1")

    def drip(call):
        call.head(CHUNKED)
        for _ in range(300):
            call.chunk(b".")
            time.sleep(0.1)
        call.chunk(b"")

    add(up, "drip", drip, "--timeout", "1s")
    began = time.monotonic()
    waiting, late, dripping = [ask(s3, "silent"), ask(s3, "silent", "large")], ask(s3, "late", "large"), ask(s3, "drip").getresponse()
    until("both are called", lambda: len(silent.calls) == 2)
    refused(get(s3, "silent"), 503, "SlowDown")
    equal([get(up.s3(), "upper").body for _ in range(20)], [b"STORED"] * 20, "another function, whose place is free each time")
    equal(len(s3.get("bucket", "large").body), 24 * MIB, "a plain GET")
    response = late.getresponse()
    equal((response.status, b"<Code>LambdaTimeout<" in response.read(), time.monotonic() - began >= 1), (500, True, True), "in time")
    true(dripping.status == 200 and is_cut(dripping), "an answer that passes its time is taken for whole")
    for connection in waiting:
        connection.close()
    equal(results(up), {"ok": 20, "failed": 2, "busy": 1, "abandoned": 2}, "after the clients have left")
    until("the function is let go", lambda: "key" in [call.context["key"] for call in silent.dropped])

    for lines, status in (((), 200), (("x-amz-fwd-status: 403",), 403)):
        silent.answer = lambda call, lines=lines: (call.whole(b"enough", *lines), call.stay())
        equal(get(s3, "silent", "large").status, status, "an answer before the object is read")
    silent.answer = lambda call: (call.head(CHUNKED), call.chunk(b"enough"), call.chunk(b""), call.stay())
    equal(get(s3, "silent", "large").body, b"enough", "the same in chunks")
    old = s3.head("GET", s3.presign("GET", "/bucket/large", 60, query="transform=silent"), {"host": f"{s3.host}:{s3.port}"})
    refused(s3.raw(old.replace(b"HTTP/1.1", b"HTTP/1.0")), 400, "InvalidRequest", "chunks for a client that has none")
    end(up)


def large_objects_pass_in_flat_memory(world):
    up, s3 = begin(world, env={"ASAN_OPTIONS": "quarantine_size_mb=1"})
    part, count = os.urandom(8 * MIB), 20
    ok(s3.put("bucket", "part", part))
    upload = ok(s3.request("POST", "/bucket/large", "uploads=")).value("UploadId")
    tags = [ok(s3.request("PUT", "/bucket/large", f"partNumber={number + 1}&uploadId={upload}",
                          headers={"x-amz-copy-source": "/bucket/part"})).value("ETag") for number in range(count)]
    parts = "".join(f"<Part><PartNumber>{number + 1}</PartNumber><ETag>{tag}</ETag></Part>" for number, tag in enumerate(tags))
    ok(s3.request("POST", "/bucket/large", f"uploadId={upload}", f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()))
    function = add(up, "echo", echo)

    def resident():
        with open(f"/proc/{up.process.pid}/status", encoding="ascii") as status:
            return int(re.search(r"VmRSS:\s+(\d+)", status.read())[1]) << 10

    true(get(s3, "echo", "part").body == part, "a part")
    before, most = resident(), 0
    response = ask(s3, "echo", "large").getresponse()

    def is_held_up():
        """The function has read nothing while the gateway sent the whole object to another client."""
        left = function.calls[-1].left
        equal(len(s3.get("bucket", "large").body), count * len(part), "a plain GET beside it")
        return function.calls[-1].left == left

    until("the function reads no more", is_held_up)
    true(function.calls[-1].left > count * len(part) // 2, "the function has run ahead of the client")
    for number in range(count):
        most = max(most, resident())
        true(response.read(len(part)) == part, f"part {number}")
    equal(response.read(), b"", "the end")
    true(most - before < 64 * MIB, f"{(most - before) // MIB} MiB more for an object of {count * 8}")

    add(up, "digest", lambda call: call.whole(hashlib.sha256(call.read()).digest()))
    equal(get(s3, "digest", "part").body, hashlib.sha256(part).digest(), "a function that reads all first")
    add(up, "more", lambda call: (call.read(), call.whole(bytes(32 * MIB))), "--timeout", "2s")
    slow, leaving = ask(s3, "more").getresponse(), ask(s3, "echo", "large")
    leaving.getresponse().read(MIB)
    leaving.close()
    time.sleep(2.2)  # longer than the function's time
    equal(len(slow.read()), 32 * MIB, "the client's time is not the function's")
    equal(results(up), {"ok": 4, "abandoned": 1}, "metrics")
    end(up)


def a_stop_lets_an_answer_end(world):
    up, s3 = begin(world)
    go_on = threading.Event()
    add(up, "f", lambda call: (call.read(), call.head(CHUNKED), call.chunk(b"begun"), go_on.wait(PATIENCE_SECONDS),
                               call.chunk(b" and"), call.chunk(b"")))
    silent = add(up, "silent", Call.stay, "--timeout", "15m")
    response, leaving = ask(s3, "f").getresponse(), ask(s3, "silent")
    until("called", lambda: silent.calls)
    up.process.send_signal(signal.SIGTERM)
    until("the port is closed", lambda: not listens(up.port))
    leaving.close()
    until("the call of the client that has left ends", lambda: silent.dropped)  # not by the stop's deadline, which would cut both
    go_on.set()
    equal(response.read(), b"begun and", "the answer")
    equal(up.process.wait(PATIENCE_SECONDS), 0, f"exit status: {up.log[-3000:]}")

    go_on.clear()
    up = world.up(world.dirs(3))
    response = ask(up.s3(), "f").getresponse()
    up.stop(signal.SIGKILL)
    true(is_cut(response), "the answer of a server that died is taken for whole")


def addresses_and_settings_are_checked(world):
    up, s3 = begin(world)
    cert, key = certificate(world, "function")
    plain, secure = add(up, "plain", upper), Function(upper, (cert, key))
    up.ask("transform", "add", "trusted", secure.url + "?token=hidden", f"ca-file={cert}")
    up.ask("transform", "add", "untrusted", secure.url)
    equal((get(s3, "trusted").body, secure.calls[0].line), (b"STORED", b"POST /f?token=hidden HTTP/1.1\r\n"), "over TLS")
    refused(get(s3, "untrusted"), 400, "LambdaInvocationFailed")
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        up.ask("transform", "add", "away", f"http://127.0.0.1:{deaf.getsockname()[1]}/")
        answer = get(s3, "away")
    refused(answer, 400, "LambdaInvocationFailed")
    true(b"127.0.0.1" not in answer.body and "hidden" not in up.output("transform", "list") + up.log, "a URL is told")
    for words, said in ((["a b", plain.url], "name of 1 to 64"), (["plain", plain.url], "--replace"),
                        (["t", "ftp://127.0.0.1/"], "must look like"),
                        (["t", plain.url, "timeout=5"], "no setting 'timeout'"), (["t", plain.url, "secret=whsec_!"], "base64"),
                        (["t", plain.url, "--timeout", "16m"], "1 to 900"), (["t", plain.url, "--parallel", "0"], "1 to 256"),
                        (["t", plain.url, "--max-answer", "much"], "takes a size")):
        status, _, err = up.cli("transform", "add", *words)
        true(status != 0 and said in err, f"{words}: {status} {err}")
    end(up)

    up = world.up(world.dirs(3), "--forbid-targets", "127.0.0.0/8,::1")
    up.ask("transform", "add", "named", plain.url.replace("127.0.0.1", "localhost"))
    for name in ("plain", "named"):
        refused(get(up.s3(), name), 400, "LambdaInvocationFailed", name)
    equal(plain.calls, [], "calls of a forbidden address")
    end(up)
    has(up.log, "--forbid-targets")


def every_gateway_goes_by_a_path_at_once(_world):
    def run(cluster):
        ok(cluster.gateway_s3(0).make_bucket("bucket"))
        ok(cluster.gateway_s3(0).put("bucket", "key", b"stored"))
        cluster.output("transform", "add", "upper", Function(upper).url)
        s3, pid = cluster.gateway_s3(1), cluster.process("gateway2")["pid"]
        equal(get(s3, "upper").body, b"STORED", "at the second gateway")
        with ThreadPoolExecutor(1) as pool:
            freeze(pid)
            try:
                cluster.output("transform", "bind", "upper", "bucket")
                waiting = pool.submit(s3.get, "bucket", "key")
                equal(cluster.gateway_s3(0).get("bucket", "key").body, b"STORED", "at the first gateway")
            finally:
                os.kill(pid, signal.SIGCONT)
            equal(waiting.result().body, b"STORED", "at a gateway that has heard nothing")

    with_cluster(run, nodes=3, disks=1, voters=1)


CASES = {case.__name__: case for case in (
    the_manuals_function_serves_boto3, what_function_and_client_are_told, a_bound_path_gives_no_stored_byte, bad_answers_are_errors,
    a_silent_function_holds_up_its_own_requests_alone, large_objects_pass_in_flat_memory, a_stop_lets_an_answer_end,
    addresses_and_settings_are_checked, a_sealed_object_is_opened_for_the_function, every_gateway_goes_by_a_path_at_once)}

if __name__ == "__main__":
    run_cases("transforms", CASES)
