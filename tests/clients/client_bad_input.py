"""Bad input over raw sockets: each gets its S3 error, nothing is stored, nothing is lost, the server goes on."""
import datetime
import hashlib
import os
import resource
import socket

from tests.harness import latency
from tests.harness.counter import NeedsPrivilege, equal, true
from tests.harness.s3http import Broken, EMPTY, crc32_base64, md5_base64, quote
from tests.harness.waiting import PATIENCE_SECONDS, until

B = "bad-input"
HELD = "cairn_download_budget_used_bytes"
TIMEOUTS = "cairn_http_timeouts_total"
STREAM = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"


class Suite:
    def __init__(self, server, counter):
        self.server, self.counter = server, counter
        self.s3 = server.s3(timeout=PATIENCE_SECONDS)
        self.good = os.urandom(70000)

    def refused(self, response, code, status):
        equal((response.status, response.code), (status, code), "answer")
        true("x-amz-request-id" in response.headers, "no request id")

    def absent(self, key="victim"):
        """Nothing came to be, and what was there is as it was; asked over a new connection."""
        s3 = self.server.s3()
        equal(s3.get(B, key).code, "NoSuchKey", f"{key} after a refusal")
        true(s3.get(B, "good").body == self.good, "the object that was there has changed")
        s3.close()

    def signed_head(self, method, path, headers, payload, query=""):
        headers = self.s3.sign(method, path, query, headers, payload)
        return self.s3.head(method, path + ("?" + query if query else ""), headers)

    def send(self, data, method="GET"):
        """One response to bytes on a connection of their own, then that connection's end."""
        response = self.s3.raw(data, method)
        self.s3.close()
        return response


def run(server, counter):
    t = Suite(server, counter)
    equal(t.s3.make_bucket(B).status, 200, "make bucket")
    equal(t.s3.put(B, "good", t.good).status, 200, "put")
    for function in (signatures, duplicate_credentials, time_and_dates, body_lengths, wrong_digests, chunk_signatures, chunk_framing,
                     trailers, xml_bodies, keys, paths, ranges_and_numbers, heads, framing, bodies_where_none_belongs, methods,
                     pipelining, expect_continue, no_length, idle_connections, client_that_stops_reading, clients_that_stop_reading,
                     client_that_vanishes):
        counter.case("bad input: " + function.__name__.replace("_", " "), function, t)
        counter.case(f"bad input: alive after {function.__name__.replace('_', ' ')}", alive, t)


def alive(t):
    true(t.server.alive(), "the server has ended: " + t.server.log_tail())
    s3 = t.server.s3()
    equal(s3.put(B, "alive", b"yes").status, 200, "put")
    equal(s3.get(B, "alive").body, b"yes", "get")
    true(s3.get(B, "good").body == t.good, "the object that was there has changed")
    s3.close()


def signatures(t):
    path = f"/{B}/victim"
    for spoil, code, status in (
            (lambda h: h.update(authorization=h["authorization"][:-4] + "0000"), "SignatureDoesNotMatch", 403),
            (lambda h: h.pop("authorization"), "AccessDenied", 403),
            (lambda h: h.update(authorization="AWS4-HMAC-SHA256 nonsense"), "AuthorizationHeaderMalformed", 400),
            (lambda h: h.update(authorization=h["authorization"].replace("us-east-1", "eu-west-1")),
             "AuthorizationHeaderMalformed", 400),
            (lambda h: h.update(authorization=h["authorization"].replace("aws4_request", "aws5_request")),
             "AuthorizationHeaderMalformed", 400),
            (lambda h: h.update(authorization=h["authorization"].replace(t.s3.access, "NOBODY")), "InvalidAccessKeyId", 403),
            (lambda h: h.update(authorization="AWS AK:c2lnbmF0dXJl"), "InvalidAccessKeyId", 403),
            (lambda h: h.update({"x-amz-meta-later": "unsigned"}), "AccessDenied", 403)):
        headers = t.s3.sign("PUT", path, "", {"content-length": "3"}, hashlib.sha256(b"abc").hexdigest())
        spoil(headers)
        t.refused(t.send(t.s3.head("PUT", path, headers) + b"abc"), code, status)
    t.absent()


def duplicate_credentials(t):
    path = f"/{B}/good"
    headers = t.s3.sign("GET", path, "", {}, EMPTY)
    head = t.s3.head("GET", path, headers)
    twice = head[:-2] + f"authorization: {headers['authorization']}\r\n\r\n".encode()
    response = t.send(twice)
    t.refused(response, "InvalidArgument", 400)
    target = t.s3.presign("GET", path, 60)
    response = t.send(t.s3.head("GET", target, headers))
    t.refused(response, "InvalidArgument", 400)


def time_and_dates(t):
    path = f"/{B}/good"
    now = datetime.datetime.now(datetime.timezone.utc)
    for minutes in (-20, 20):
        t.refused(t.s3.request("GET", path, when=now + datetime.timedelta(minutes=minutes)), "RequestTimeTooSkewed", 403)
    old = t.s3.presign("GET", path, 60, when=now - datetime.timedelta(minutes=5))
    t.refused(t.send(t.s3.head("GET", old, {"host": f"127.0.0.1:{t.s3.port}"})), "AccessDenied", 403)
    for seconds in (604801, -5):
        bad = t.s3.presign("GET", path, seconds)
        t.refused(t.send(t.s3.head("GET", bad, {"host": f"127.0.0.1:{t.s3.port}"})), "AuthorizationQueryParametersError", 400)
    headers = t.s3.sign("GET", path, "", {}, EMPTY)
    headers["x-amz-date"] = "yesterday"
    response = t.send(t.s3.head("GET", path, headers))
    t.refused(response, "AccessDenied", 403)


def body_lengths(t):
    body = os.urandom(200000)
    head = t.signed_head("PUT", f"/{B}/victim", {"content-length": str(len(body))}, hashlib.sha256(body).hexdigest())
    sock = t.s3.connect()
    sock.sendall(head + body[:100000])
    sock.shutdown(socket.SHUT_WR)  # shorter than declared
    try:
        response = t.s3.read_response()
        t.refused(response, "IncompleteBody", 400)
    except Broken:
        pass  # a server may close without a word: the client has hung up
    t.s3.close()
    t.absent()
    longer = t.signed_head("PUT", f"/{B}/victim", {"content-length": "10"}, hashlib.sha256(body[:20]).hexdigest())
    t.refused(t.send(longer + body[:20]), "XAmzContentSHA256Mismatch", 400)
    t.absent()


def wrong_digests(t):
    path = f"/{B}/victim"
    t.refused(t.s3.request("PUT", path, body=b"abc", payload=hashlib.sha256(b"abd").hexdigest()),
              "XAmzContentSHA256Mismatch", 400)
    for headers, code in (({"content-md5": md5_base64(b"abd")}, "BadDigest"), ({"content-md5": "abc"}, "InvalidDigest"),
                          ({"x-amz-checksum-crc32": crc32_base64(b"abd")}, "BadDigest"),
                          ({"x-amz-checksum-crc32": "?"}, "InvalidRequest"),
                          ({"x-amz-checksum-crc32": crc32_base64(b"abc"), "x-amz-checksum-sha1": "bm8="}, "InvalidRequest")):
        t.refused(t.s3.request("PUT", path, body=b"abc", headers=headers), code, 400)
    big = os.urandom(3 << 20)
    t.refused(t.s3.request("PUT", path, body=big, headers={"content-md5": md5_base64(b"")}), "BadDigest", 400)
    t.refused(t.s3.request("PUT", path, body=b"abc", payload="no-such-value"), "InvalidArgument", 400)
    t.absent()


def chunked(t, data, size=65536, payload=STREAM, trailer=None, spoil=None, edit=None, declared=None, extra=None):
    """A chunk-signed PUT of `victim`; edit changes the framed body before it is sent."""
    headers = {"x-amz-decoded-content-length": str(len(data) if declared is None else declared),
               "content-encoding": "aws-chunked", **(extra or {})}
    headers = t.s3.sign("PUT", f"/{B}/victim", "", headers, payload)
    body = t.s3.chunks(data, size, trailer, spoil)
    if edit:
        body = edit(body)
    headers["content-length"] = str(len(body))
    return t.send(t.s3.head("PUT", f"/{B}/victim", headers) + body)


def chunk_signatures(t):
    data = os.urandom(200000)
    for number in (0, 1, 3, 4):
        t.refused(chunked(t, data, spoil=number), "SignatureDoesNotMatch", 403)
        t.absent()
    def flip(body):
        return body[:5000] + bytes([body[5000] ^ 1]) + body[5001:]
    t.refused(chunked(t, data, edit=flip), "SignatureDoesNotMatch", 403)
    t.absent()
    equal(chunked(t, data).status, 200, "the same, right")
    s3 = t.server.s3()
    true(s3.get(B, "victim").body == data, "bytes of the chunked upload")
    equal(s3.delete(B, "victim").status, 204, "delete")


def chunk_framing(t):
    data = os.urandom(100000)
    t.refused(chunked(t, data, declared=99999), "IncompleteBody", 400)
    t.refused(chunked(t, data, declared=100001), "IncompleteBody", 400)
    t.refused(chunked(t, data, size=4096), "InvalidChunkSizeError", 403)
    for edit in (lambda b: b"zz" + b[2:], lambda b: b"ffffffffffffffffff" + b[5:], lambda b: b.replace(b"\r\n", b"\n", 1)):
        response = chunked(t, data, edit=edit)
        t.refused(response, "IncompleteBody", 400)
    headers = t.s3.sign("PUT", f"/{B}/victim", "", {"content-encoding": "aws-chunked"}, STREAM)
    body = t.s3.chunks(data)
    headers["content-length"] = str(len(body))
    t.refused(t.send(t.s3.head("PUT", f"/{B}/victim", headers) + body), "MissingContentLength", 411)
    t.absent()


def trailers(t):
    data = os.urandom(100000)
    mode, named = STREAM + "-TRAILER", {"x-amz-trailer": "x-amz-checksum-crc32"}
    good = ("x-amz-checksum-crc32", crc32_base64(data))
    t.refused(chunked(t, data, payload=mode, trailer=("x-amz-checksum-crc32", crc32_base64(b"other")), extra=named),
              "BadDigest", 400)
    t.refused(chunked(t, data, payload=mode, trailer=("x-amz-checksum-sha1", "x"), extra=named), "MalformedTrailerError", 400)
    t.refused(chunked(t, data, payload=mode, trailer=good, extra=named,
                      edit=lambda b: b.replace(b"trailer-signature:", b"trailer-signature:00")[:-6] + b"\r\n\r\n"),
              "SignatureDoesNotMatch", 403)
    t.absent()
    equal(chunked(t, data, payload=mode, trailer=good, extra=named).status, 200, "the same, right")
    t.server.s3().delete(B, "victim")


def post(t, key, query, body, headers=None):
    return t.s3.request("POST", f"/{B}" + (f"/{key}" if key else ""), query, body, headers)


def delete_many(t, body):
    return post(t, "", "delete=", body, {"content-md5": md5_base64(body)})


def refused_while_sending(t, ask):
    """The answer to a body that is far larger than what is still read behind a refusal (256 KiB): a balancer that is sending
    when the gateway closes may drop it (docs/reference/cluster.md), so that behind one the client asks again."""
    for _ in range(5 if t.server.balanced else 0):
        try:
            return ask()
        except Broken:
            t.s3.close()
    return ask()


def xml_bodies(t):
    for body in (b"", ):
        response = delete_many(t, body)
        equal((response.status, response.code), (400, "MissingRequestBodyError"), "empty body")
    for body in (b"<Delete>", b"not xml", b"<Delete></Wrong>", b"<Delete/>", b"<Other><Object><Key>good</Key></Object></Other>",
                 b"<Delete><Object></Object></Delete>", b"\xff\xfe<Delete/>",
                 b"<Delete><Object><Key>" + b"<a>" * 5000 + b"</Key></Object></Delete>",
                 b'<!DOCTYPE d [<!ENTITY x "good">]><Delete><Object><Key>&x;</Key></Object></Delete>',
                 b'<!DOCTYPE d SYSTEM "file:///etc/passwd"><Delete><Object><Key>good</Key></Object></Delete>',
                 b'<!DOCTYPE d [<!ENTITY a "aaaaaaaaaa"><!ENTITY b "&a;&a;&a;&a;&a;&a;&a;&a;">]>'
                 b"<Delete><Object><Key>&b;</Key></Object></Delete>"):
        t.refused(delete_many(t, body), "MalformedXML", 400)
    response = refused_while_sending(t, lambda: delete_many(t, b"<Delete>" + b" " * (3 << 20) + b"</Delete>"))
    t.s3.close()
    equal((response.status, response.code), (400, "MaxMessageLengthExceeded"), "3 MiB of XML")
    t.refused(post(t, "", "delete=", b"<Delete><Object><Key>good</Key></Object></Delete>"), "InvalidRequest", 400)
    upload = post(t, "mp", "uploads=", b"").value("UploadId")
    t.refused(post(t, "mp", "uploadId=" + quote(upload), b"<CompleteMultipartUpload/>"), "InvalidRequest", 400)
    for body in (b"<CompleteMultipartUpload><Part/></CompleteMultipartUpload>", b"x"):
        t.refused(post(t, "mp", "uploadId=" + quote(upload), body), "MalformedXML", 400)
    t.s3.request("DELETE", f"/{B}/mp", "uploadId=" + quote(upload))
    response = t.s3.request("PUT", "/bad-location", body=b"<CreateBucketConfiguration><LocationConstraint>mars</LocationConstraint>"
                            b"</CreateBucketConfiguration>")
    true(response.status == 400 and "LocationConstraint" in response.code, f"location: {response}")


def keys(t):
    t.refused(t.s3.put(B, "k" * 1025, b""), "KeyTooLongError", 400)
    for key in ("k" * 1024, "..", "../up", "a/../b", "a//b", "/", "//", "a/./b", " ", "\x01", "\x1f\x7f", "a\nb", "a\rb"):
        equal(t.s3.put(B, key, key.encode()).status, 200, f"put {key[:10]!r}")
    for key in ("k" * 1024, "..", "../up", "a/../b", "a//b", "/", "//", "a/./b", " ", "\x01", "\x1f\x7f", "a\nb", "a\rb"):
        equal(t.s3.get(B, key).body, key.encode(), f"get {key[:10]!r}")
    listing = t.s3.request("GET", f"/{B}", "list-type=2&encoding-type=url")
    equal(listing.status, 200, "list with url encoding")
    true(b"\x01" not in listing.body, "a raw control character in XML")
    for key in ("k" * 1024, "..", "../up", "a/../b", "a//b", "/", "//", "a/./b", " ", "\x01", "\x1f\x7f", "a\nb", "a\rb"):
        equal(t.s3.delete(B, key).status, 204, f"delete {key[:10]!r}")
    # %2F is a slash, and lower-case hex is the same byte
    equal(t.s3.put(B, "s/l", b"1").status, 200, "put")
    equal(t.s3.request("GET", f"/{B}/s%2Fl").body, b"1", "%2F")
    equal(t.s3.request("GET", f"/{B}/%73%2fl").body, b"1", "%73%2f")
    t.s3.delete(B, "s/l")


def paths(t):
    for path in (f"/{B}/%ff%fe", f"/{B}/%c3%28", f"/{B}/bad%zz", f"/{B}/cut%4", f"/{B}/over%c0%afslash"):
        response = t.send(t.s3.head("GET", path, t.s3.sign("GET", path.replace("%zz", "").replace("%4", ""), "", {}, EMPTY)))
        t.refused(response, "InvalidURI", 400)
    t.refused(t.s3.request("PUT", f"/{B}/nul%00byte", body=b"n"), "InvalidURI", 400)
    t.refused(t.s3.request("GET", "/UPPER.Case_bucket/x"), "InvalidBucketName", 400)
    t.refused(t.s3.request("GET", "/no-such-bucket-here/x"), "NoSuchBucket", 404)
    t.refused(t.s3.request("GET", f"/{B}", "session="), "NotImplemented", 501)
    response = t.s3.request("GET", f"/{B}", "acl=&policy=")
    t.refused(response, "InvalidArgument", 400)


def ranges_and_numbers(t):
    for text in ("bytes=70000-", "bytes=99999999999999999999-", "bytes=-0"):
        t.refused(t.s3.get(B, "good", {"range": text}), "InvalidRange", 416)
    for text in ("bytes=", "bytes=a-b", "bytes=5-1", "chars=1-2", "bytes=1-2,3-4"):
        response = t.s3.get(B, "good", {"range": text})
        equal((response.status, len(response.body)), (200, 70000), text)
    for query, code in (("partNumber=0", "InvalidArgument"), ("partNumber=x", "InvalidArgument"),
                        ("partNumber=10001", "InvalidArgument"), ("list-type=3", "InvalidArgument")):
        target = f"/{B}" + ("/good" if "part" in query else "")
        t.refused(t.s3.request("GET", target, query), code, 400)
    for query in ("max-keys=-1", "max-keys=abc", "encoding-type=base64", "list-type=2&continuation-token=zz",
                  "list-type=2&continuation-token=", "prefix=" + "a" * 1025, "list-type=2&start-after=" + "a" * 1025,
                  "delimiter=" + "a" * 1025, "marker=" + "a" * 1025, "uploads&key-marker=" + "a" * 1025,
                  "versions&prefix=" + "a" * 1025):
        t.refused(t.s3.request("GET", f"/{B}", query), "InvalidArgument", 400)
    equal(t.s3.request("GET", f"/{B}", "prefix=" + "a" * 1024).status, 200, "a prefix as long as a key")
    t.refused(t.s3.request("PUT", f"/{B}/x", "partNumber=1&uploadId=none", b"x"), "NoSuchUpload", 404)
    for source, code, status in (("", "InvalidArgument", 400), ("noslash", "InvalidArgument", 400),
                                 (f"{B}/none", "NoSuchKey", 404)):
        t.refused(t.s3.request("PUT", f"/{B}/victim", headers={"x-amz-copy-source": source}), code, status)
    t.absent()


def heads(t):
    response = t.s3.request("GET", f"/{B}/good", headers={f"x-h{i}": "v" * 1000 for i in range(65)})
    t.s3.close()
    t.refused(response, "RequestHeaderSectionTooLarge", 400)
    response = t.send(b"GET /" + b"a" * 70000 + b" HTTP/1.1\r\nHost: x\r\n\r\n")
    t.refused(response, "RequestHeaderSectionTooLarge", 400)
    t.refused(t.s3.request("PUT", f"/{B}/victim", headers={"x-amz-meta-a": "v" * 2100}), "MetadataTooLarge", 400)
    response = t.send(b"GET / HTTP/1.1\r\n" + b"".join(b"a%d: b\r\n" % i for i in range(500)) + b"Host: x\r\n\r\n")
    t.refused(response, "RequestHeaderSectionTooLarge", 400)
    for raw in (b"GET / HTTP/1.1\r\nHost: x\r\nbad header\r\n\r\n", b"GET / HTTP/1.1\r\nHost : x\r\n\r\n", b"\x16\x03\x01\x00\xff\r\n\r\n",
                b"GET / HTTP/9.9\r\nHost: x\r\n\r\n", b"GARBAGE\r\n\r\n", b"GET / HTTP/1.1\r\nHost: x\r\na: \x00b\r\n\r\n"):
        try:
            response = t.send(raw)
            true(400 <= response.status < 600, f"{raw[:30]!r}: {response}")
        except Broken:
            pass  # closed without a word: fine for what is no HTTP


def framing(t):
    """Ambiguous framing is refused and the connection closes, so that nothing can hide behind it."""
    inner = b"GET / HTTP/1.1\r\nHost: smuggled\r\n\r\n"
    base = f"PUT /{B}/victim HTTP/1.1\r\nHost: 127.0.0.1\r\n".encode()
    for extra in (b"Content-Length: 5\r\nTransfer-Encoding: chunked\r\n", b"Content-Length: 5\r\nContent-Length: 6\r\n",
                  b"Content-Length: 5, 5\r\n", b"Content-Length: +5\r\n", b"Content-Length: -5\r\n", b"Content-Length: 0x5\r\n",
                  b"Content-Length: 99999999999999999999999\r\n", b"Transfer-Encoding: gzip, chunked\r\n",
                  b"Transfer-Encoding: chunked\r\nTransfer-Encoding: identity\r\n", b"Transfer-Encoding: xchunked\r\n",
                  b"Transfer-Encoding:\x0bchunked\r\n", b"Content-Length: 5\r\n continued\r\n"):
        sock = t.s3.connect()
        t.s3.keep_open = True  # the server has to close
        sock.sendall(base + extra + b"\r\n0\r\n\r\n" + inner)
        response = t.s3.read_response()
        equal(response.status, 400, f"{extra!r}")
        try:
            more = t.s3.read_response()
            raise AssertionError(f"{extra!r}: the connection went on with {more}")
        except Broken as end:
            true("timed out" not in str(end), f"{extra!r}: the connection stays open")
        t.s3.keep_open = False
        t.s3.close()
    t.absent()


def bodies_where_none_belongs(t):
    """In HTTP chunks: the connection goes on behind a short one, and what is in one is never taken for a request."""
    chunked = {"transfer-encoding": "chunked"}
    get = t.signed_head("GET", f"/{B}/good", {}, EMPTY)
    head = t.signed_head("GET", f"/{B}/good", chunked, "UNSIGNED-PAYLOAD")
    sock = t.s3.connect()
    sock.sendall(head + b"0\r\n\r\n" + get)
    equal([t.s3.read_response().body for _ in range(2)], [t.good] * 2, "an empty body, and the next request")
    t.s3.close()
    inner = t.signed_head("DELETE", f"/{B}/good", {}, EMPTY)
    for size in (len(inner), len(inner) + 1000000):  # all there with the head, or still to come
        sock = t.s3.connect()
        t.s3.keep_open = True
        listing = t.signed_head("GET", f"/{B}", chunked, "UNSIGNED-PAYLOAD")
        sock.sendall(listing + b"%x\r\n" % size + inner + b" " * (size - len(inner)) + b"\r\n0\r\n\r\n" + get)
        equal(t.s3.read_response().status, 200, "the listing")
        try:
            equal(t.s3.read_response().body, t.good, "the request behind the body")
        except Broken as end:
            true("timed out" not in str(end), "the connection stays open")
        t.s3.keep_open = False
        t.s3.close()
    t.absent()


def methods(t):
    for method, code, status in (("PATCH", "MethodNotAllowed", 405), ("TRACE", "MethodNotAllowed", 405), ("BREW", "InvalidHttpMethod",
                                                                                                          400)):
        response = t.send(t.s3.head(method, f"/{B}/good", t.s3.sign(method, f"/{B}/good", "", {}, EMPTY)))
        t.refused(response, code, status)
    t.refused(t.s3.request("DELETE", "/"), "MethodNotAllowed", 405)


def pipelining(t):
    wanted = [b"1", b"22", b"333"]
    for i, body in enumerate(wanted):
        equal(t.s3.put(B, f"pipe{i}", body).status, 200, "put")
    data = b"".join(t.s3.head("GET", f"/{B}/pipe{i}", t.s3.sign("GET", f"/{B}/pipe{i}", "", {}, EMPTY)) for i in range(3))
    sock = t.s3.connect()
    sock.sendall(data)
    equal([t.s3.read_response().body for _ in wanted], wanted, "bodies in order")
    t.s3.close()


def expect_continue(t):
    body = os.urandom(100000)
    head = t.signed_head("PUT", f"/{B}/expected", {"content-length": str(len(body)), "expect": "100-continue"},
                         hashlib.sha256(body).hexdigest())
    sock = t.s3.connect()
    sock.sendall(head)
    sock.settimeout(PATIENCE_SECONDS)
    interim = sock.recv(1000)
    true(interim.startswith(b"HTTP/1.1 100 "), f"no 100: {interim[:60]!r}")
    sock.sendall(body)
    equal(t.s3.read_response().status, 200, "status")
    headers = t.s3.sign("PUT", f"/{B}/victim", "", {"content-length": "1000000000", "expect": "100-continue"}, "UNSIGNED-PAYLOAD")
    headers["authorization"] = headers["authorization"][:-4] + "0000"
    t.refused(t.send(t.s3.head("PUT", f"/{B}/victim", headers)), "SignatureDoesNotMatch", 403)
    t.absent()


def no_length(t):
    t.refused(t.send(t.signed_head("PUT", f"/{B}/victim", {}, EMPTY)), "MissingContentLength", 411)
    response = t.send(t.signed_head("PUT", f"/{B}/victim", {"content-length": str(6 << 30)}, "UNSIGNED-PAYLOAD"))
    t.refused(response, "EntityTooLarge", 400)
    t.absent()


def idle_connections(t):
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = 7000 if t.server.balanced else 10000  # the balancer takes 8,000
    if hard < wanted + 200:
        raise NeedsPrivilege(f"this machine allows {hard} file descriptors, {wanted + 200} are needed")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    socks = []
    try:
        for _ in range(wanted):
            socks.append(socket.create_connection(("127.0.0.1", t.server.port), timeout=PATIENCE_SECONDS))
        alive(t)
    finally:
        for sock in socks:
            sock.close()
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def client_that_stops_reading(t):
    size = 200 << 20
    body = os.urandom(1 << 20) * 200
    equal(t.s3.request("PUT", f"/{B}/large", body=body, payload="UNSIGNED-PAYLOAD").status, 200, "put")
    del body
    before = t.server.memory_bytes()
    socks = []
    for _ in range(8):
        sock = socket.create_connection(("127.0.0.1", t.server.port), timeout=PATIENCE_SECONDS)
        sock.sendall(t.signed_head("GET", f"/{B}/large", {}, EMPTY))
        sock.recv(1000)
        socks.append(sock)
    # While it sends all of it to one more client, a server without a limit would read all of it for these too.
    equal(len(t.s3.get(B, "large").body), size, "bytes for a client that reads")
    alive(t)
    grown = t.server.memory_bytes() - before
    for sock in socks:
        sock.close()
    true(grown < 8 * (64 << 20), f"8 readers that stopped cost {grown >> 20} MiB (objects of {size >> 20} MiB)")
    t.s3.delete(B, "large")


def clients_that_stop_reading(t):
    """200 of them hold all the memory for downloads; others go on, and each is cut and gives back what it held."""
    body = os.urandom(1 << 20) * 32
    equal(t.s3.request("PUT", f"/{B}/large", body=body, payload="UNSIGNED-PAYLOAD").status, 200, "put")
    socks, timeouts = [], t.server.metric(TIMEOUTS)
    try:
        for _ in range(200):
            sock = socket.socket()
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            sock.settimeout(PATIENCE_SECONDS)
            sock.connect(("127.0.0.1", t.server.port))
            sock.sendall(t.signed_head("GET", f"/{B}/large", {}, EMPTY))
            socks.append(sock)
        until("they hold more than 200 MiB", lambda: t.server.metric(HELD) > 200 << 20)
        s3 = t.server.s3(timeout=PATIENCE_SECONDS)
        for i in range(5):
            with latency.limit("a GET beside clients that do not read", 18):
                true(s3.get(B, "large").body == body, f"get {i} while others do not read")
        # Once nobody needs their memory, the rest is cut for making no progress. A load balancer has acknowledged megabytes of each
        # response, which earns it the full five minutes of a slow reader (common/http/tcp_progress.h).
        until(lambda: f"the {t.server.metric(HELD) >> 20} MiB that they hold are given back", lambda: t.server.metric(HELD) == 0,
              PATIENCE_SECONDS + (300 if t.server.balanced else 0), pause_seconds=1)
        timeouts = t.server.metric(TIMEOUTS) - timeouts
        if not t.server.balanced:  # divided between two gateways, they need not use up the memory of either
            true(timeouts < len(socks), "none had to give way: the gets waited until the others were cut for their silence")
        for sock in socks:
            true(read_until_cut(sock) < len(body), "one that did not read got everything")
    finally:
        for sock in socks:
            sock.close()
    t.s3.close()  # it has been idle for longer than a balancer keeps a connection
    t.s3.delete(B, "large")


def read_until_cut(sock):
    """Bytes that were still on their way; the end must come at once."""
    got = 0
    try:
        while data := sock.recv(1 << 16):
            got += len(data)
    except ConnectionError:
        pass
    return got


def client_that_vanishes(t):
    for _ in range(20):
        head = t.signed_head("PUT", f"/{B}/victim", {"content-length": str(50 << 20)}, "UNSIGNED-PAYLOAD")
        sock = t.s3.connect()
        sock.sendall(head + os.urandom(5 << 20))
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\x01\x00\x00\x00\x00\x00\x00\x00")
        t.s3.close()  # RST
    until("the server has ended their uploads", lambda: t.server.metric("cairn_upload_budget_used_bytes") == 0)
    t.absent()

    def used():
        return sum(d["used_bytes"] - d["dead_bytes"] for d in t.server.ask("disk", "list")["disks"])
    until(lambda: f"what 20 clients wrote of 100 MiB is freed; {used() >> 20} MiB are in use", lambda: used() < 60 << 20, pause_seconds=1)
    t.absent()
