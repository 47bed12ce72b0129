"""PutObject, GetObject, HeadObject and DeleteObject without versions: bodies, digests, ranges, part numbers."""
import email.utils
import hashlib
import time

from tests.harness.s3http import EMPTY, crc32_base64, md5_base64
from tests.s3.s3_world import answered, case, equal, refused, true

DATA = bytes(range(256)) * 4  # 1024 bytes, each place tells its offset modulo 256
UNSIGNED = "UNSIGNED-PAYLOAD"
SIGNED_CHUNKS = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
UNSIGNED_TRAILER = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"


def stored(world, body=DATA, key="k", **options):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key=key, Body=body, **options)
    return f"/{bucket}/{key}"


def sent(world, path, body, payload, declared=None, **headers):
    """A PUT with exactly these bytes; headers as keywords with _ for -; declared: Content-Length, '' for none."""
    s3 = world.raw
    headers = s3.sign("PUT", path, "", {k.replace("_", "-"): v for k, v in headers.items()}, payload)
    if declared != "":
        headers["content-length"] = str(len(body) if declared is None else declared)
    return s3.raw(s3.head("PUT", path, headers) + body)


# ---- PutObject ----

for size in (0, 1, 1000, 65536, 5 << 20):
    @case("PutObject", f"{size} bytes come back as they were sent; the ETag is their MD5 in lower-case hex, quoted", "API_PutObject")
    def put_sizes(world, size=size):
        body = (DATA * (size // len(DATA) + 1))[:size]
        path = f"/{world.bucket()}/k"
        put = answered(world.raw.request("PUT", path, body=body), 200)
        got = answered(world.raw.request("GET", path), 200)
        equal(got.body == body, True, "content")
        wanted = '"' + hashlib.md5(body).hexdigest() + '"'
        equal((put.headers["etag"], got.headers["etag"], got.headers["content-length"]), (wanted, wanted, str(size)), "headers")


@case("PutObject", "the answer has an empty body", "API_PutObject")
def put_empty_answer(world):
    response = answered(world.raw.request("PUT", f"/{world.bucket()}/k", body=b"x"), 200)
    equal((response.body, response.headers.get("content-length")), (b"", "0"), "body")


@case("PutObject", "an overwrite replaces content, headers and metadata as a whole", "API_PutObject")
def put_replaces(world):
    path = stored(world, ContentType="text/plain", CacheControl="no-cache", Metadata={"a": "1"})
    answered(world.raw.request("PUT", path, body=b"new"), 200)
    got = answered(world.raw.request("GET", path), 200)
    equal((got.body, got.headers["content-type"]), (b"new", "binary/octet-stream"), "new object")
    equal([n for n in got.headers if n == "cache-control" or n.startswith("x-amz-meta-")], [], "headers of the old one")


@case("PutObject", "into a bucket that is not there: 404 NoSuchBucket", "API_Error")
def put_no_bucket(world):
    refused("NoSuchBucket", 404, world.s3.put_object, Bucket="case-not-there-at-all", Key="k", Body=b"")


@case("PutObject", "neither Content-Length nor a decoded length: 411 MissingContentLength", "API_Error")
def put_no_length(world):
    answered(sent(world, f"/{world.bucket()}/k", b"", EMPTY, declared=""), 411, "MissingContentLength")


def in_chunks(body, size=100000):
    pieces = [body[at:at + size] for at in range(0, len(body), size)]
    return b"".join(b"%x\r\n%b\r\n" % (len(piece), piece) for piece in pieces) + b"0\r\n\r\n"


for size in (0, 1, 70000, 131072, 131073, 262144, 262145, 5 << 20, 20000001):
    @case("PutObject", f"P6: {size} bytes in plain HTTP chunks, whose length nothing announces, come back as they were sent", "Choice",
          differs="AWS: 411 MissingContentLength")
    def put_open(world, size=size):
        body = world.random_bytes(size, size)
        bucket = world.bucket()
        path = f"/{bucket}/k"
        got = answered(sent(world, path, in_chunks(body), UNSIGNED, declared="", transfer_encoding="chunked"), 200)
        equal(got.headers["etag"], f'"{hashlib.md5(body).hexdigest()}"', "ETag")
        got = answered(world.raw.request("GET", path), 200)
        equal((got.headers["content-length"], got.body == body), (str(size), True), "GetObject")
        answered(world.raw.request("PUT", f"/{bucket}/copy", headers={"x-amz-copy-source": f"{bucket}/k"}), 200)
        answered(world.raw.request("DELETE", path), 204)
        if size > 10:
            got = answered(world.raw.request("GET", f"/{bucket}/copy", headers={"range": f"bytes={size // 2}-"}), 206)
            equal(got.body == body[size // 2:], True, "the end of a copy")


@case("UploadPart", "P6: a part may come in plain HTTP chunks, whose length nothing announces", "Choice",
      differs="AWS: 411 MissingContentLength")
def part_open(world):
    target = {"Bucket": world.bucket(), "Key": "k"}
    upload = world.s3.create_multipart_upload(**target)["UploadId"]
    headers = world.raw.sign("PUT", f"/{target['Bucket']}/k", f"partNumber=1&uploadId={upload}", {"transfer-encoding": "chunked"}, UNSIGNED)
    head = world.raw.head("PUT", f"/{target['Bucket']}/k?partNumber=1&uploadId={upload}", headers)
    tag = answered(world.raw.raw(head + in_chunks(DATA * 1000)), 200).headers["etag"]
    world.s3.complete_multipart_upload(**target, UploadId=upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": tag}]})
    equal(world.s3.get_object(**target)["Body"].read() == DATA * 1000, True, "body")


@case("PutObject", "P6: a body in plain HTTP chunks that breaks off is 400 IncompleteBody, and nothing is stored", "Choice")
def put_open_broken(world):
    path = f"/{world.bucket()}/k"
    answered(sent(world, path, in_chunks(DATA * 1000)[:-7] + b"zz\r\n", UNSIGNED, declared="", transfer_encoding="chunked"), 400, "IncompleteBody")
    equal(world.raw.request("HEAD", path).status, 404, "the key")


@case("PutObject", "more than 5 GiB announced: 400 EntityTooLarge, before the body is read", "API_Error")
def put_too_large(world):
    response = answered(sent(world, f"/{world.bucket()}/k", b"", UNSIGNED, declared=(5 << 30) + 1), 400, "EntityTooLarge")
    equal((response.value("ProposedSize"), response.value("MaxSizeAllowed")), (str((5 << 30) + 1), str(5 << 30)), "elements")


@case("PutObject", "a body shorter than Content-Length is 400 IncompleteBody, and what was there stays", "API_Error")
def put_short(world):
    import socket
    path = stored(world)
    s3 = world.raw
    head = s3.head("PUT", path, {**s3.sign("PUT", path, "", {}, UNSIGNED), "content-length": "100"})
    sock = s3.connect()
    sock.sendall(head + b"half")
    sock.shutdown(socket.SHUT_WR)
    answered(s3.read_response(), 400, "IncompleteBody")
    s3.close()
    equal(world.raw.request("GET", path).body, DATA, "content")


@case("PutObject", "Content-MD5 of the body is accepted", "API_PutObject")
def put_md5(world):
    answered(world.raw.request("PUT", f"/{world.bucket()}/k", body=DATA, headers={"content-md5": md5_base64(DATA)}), 200)


@case("PutObject", "Content-MD5 of something else is 400 BadDigest, and what was there stays", "API_Error")
def put_md5_wrong(world):
    path = stored(world)
    response = answered(world.raw.request("PUT", path, body=b"new", headers={"content-md5": md5_base64(b"other")}), 400, "BadDigest")
    equal((response.value("ExpectedDigest"), response.value("CalculatedDigest")), (hashlib.md5(b"other").hexdigest(), md5_base64(b"new")),
          "elements")
    equal(world.raw.request("GET", path).body, DATA, "content")


for what, value in (("no base64", "@@@@"), ("base64 of 15 bytes", "A" * 20), ("hex", "d41d8cd98f00b204e9800998ecf8427e"), ("empty", "")):
    @case("PutObject", f"Content-MD5 that is {what} is 400 InvalidDigest", "API_Error")
    def put_md5_invalid(world, value=value):
        answered(world.raw.request("PUT", f"/{world.bucket()}/k", body=b"", headers={"content-md5": value}), 400, "InvalidDigest")


@case("PutObject", "x-amz-content-sha256 that is not the body's hash is 400 XAmzContentSHA256Mismatch with both hashes",
      "API_sigv4-header-based-auth")
def put_sha_wrong(world):
    path = stored(world)
    response = answered(world.raw.request("PUT", path, body=b"new", payload=hashlib.sha256(b"other").hexdigest()), 400,
                        "XAmzContentSHA256Mismatch")
    equal([response.value(n + "ComputedContentSHA256") for n in ("Client", "S3")],
          [hashlib.sha256(b).hexdigest() for b in (b"other", b"new")], "hashes")
    equal(world.raw.request("GET", path).body, DATA, "content")


@case("PutObject", "UNSIGNED-PAYLOAD leaves the body out of the signature", "API_sigv4-header-based-auth")
def put_unsigned(world):
    path = f"/{world.bucket()}/k"
    answered(world.raw.request("PUT", path, body=DATA, payload=UNSIGNED), 200)
    equal(world.raw.request("GET", path).body, DATA, "content")


@case("PutObject", "signed chunks: the object is their data, and Content-Encoding: aws-chunked is not stored", "API_sigv4-streaming")
def put_signed_chunks(world):
    path, s3, body = f"/{world.bucket()}/k", world.raw, DATA * 100
    headers = s3.sign("PUT", path, "", {"x-amz-decoded-content-length": str(len(body)), "content-encoding": "aws-chunked"}, SIGNED_CHUNKS)
    wire = s3.chunks(body)
    answered(s3.raw(s3.head("PUT", path, {**headers, "content-length": str(len(wire))}) + wire), 200)
    got = answered(world.raw.request("GET", path), 200)
    equal((got.body == body, got.headers.get("content-encoding")), (True, None), "object")


@case("PutObject", "signed chunks: a chunk that was changed is 403 SignatureDoesNotMatch, and what was there stays", "API_sigv4-streaming")
def put_spoilt_chunk(world):
    path, s3, body = stored(world), world.raw, DATA * 100
    headers = s3.sign("PUT", path, "", {"x-amz-decoded-content-length": str(len(body))}, SIGNED_CHUNKS)
    wire = s3.chunks(body, spoil=1)
    answered(s3.raw(s3.head("PUT", path, {**headers, "content-length": str(len(wire))}) + wire), 403, "SignatureDoesNotMatch")
    equal(world.raw.request("GET", path).body, DATA, "content")


def trailer_put(world, path, body, name="x-amz-checksum-crc32", value=None, announced="x-amz-checksum-crc32", encoding="aws-chunked"):
    wire = b"%x\r\n%b\r\n0\r\n" % (len(body), body) + f"{name}:{crc32_base64(body) if value is None else value}\r\n\r\n".encode()
    return sent(world, path, wire, UNSIGNED_TRAILER, x_amz_decoded_content_length=str(len(body)), x_amz_trailer=announced,
                content_encoding=encoding)


@case("PutObject", "unsigned chunks with a checksum trailer: the checksum is verified and stored", "API_sigv4-streaming-trailers")
def put_trailer(world):
    path = f"/{world.bucket()}/k"
    put = answered(trailer_put(world, path, DATA), 200)
    equal(put.headers.get("x-amz-checksum-crc32"), crc32_base64(DATA), "checksum of the answer")
    got = world.raw.request("GET", path, headers={"x-amz-checksum-mode": "ENABLED"})
    equal((got.body, got.headers.get("x-amz-checksum-crc32")), (DATA, crc32_base64(DATA)), "object")


@case("PutObject", "a wrong checksum in the trailer is 400 BadDigest, and what was there stays", "API_sigv4-streaming-trailers")
def put_trailer_wrong(world):
    path = stored(world)
    answered(trailer_put(world, path, b"new", value=crc32_base64(b"other")), 400, "BadDigest")
    equal(world.raw.request("GET", path).body, DATA, "content")


@case("PutObject", "a trailer other than the one in x-amz-trailer is 400 MalformedTrailerError", "API_sigv4-streaming-trailers")
def put_trailer_name(world):
    answered(trailer_put(world, f"/{world.bucket()}/k", DATA, name="x-amz-checksum-crc32c"), 400, "MalformedTrailerError")


@case("PutObject", "of Content-Encoding: aws-chunked,gzip only gzip is stored", "API_sigv4-streaming")
def put_trailer_encoding(world):
    path = f"/{world.bucket()}/k"
    for encoding in ("aws-chunked,gzip", "gzip,aws-chunked", "gzip, aws-chunked"):
        answered(trailer_put(world, path, DATA, encoding=encoding), 200)
        equal(world.raw.request("HEAD", path).headers.get("content-encoding"), "gzip", encoding)


@case("PutObject", "chunks without x-amz-decoded-content-length are 411 MissingContentLength", "API_sigv4-streaming")
def put_chunks_no_length(world):
    answered(sent(world, f"/{world.bucket()}/k", b"0\r\n\r\n", UNSIGNED_TRAILER, x_amz_trailer="x-amz-checksum-crc32"), 411,
             "MissingContentLength")


@case("PutObject", "chunks with less data than x-amz-decoded-content-length are 400 IncompleteBody", "API_sigv4-streaming")
def put_chunks_short(world):
    wire = b"1\r\nx\r\n0\r\n" + f"x-amz-checksum-crc32:{crc32_base64(b'x')}\r\n\r\n".encode()
    response = sent(world, f"/{world.bucket()}/k", wire, UNSIGNED_TRAILER, x_amz_decoded_content_length="2",
                    x_amz_trailer="x-amz-checksum-crc32")
    answered(response, 400, "IncompleteBody")


@case("PutObject", "a chunk under 8192 bytes that is not the last is 403 InvalidChunkSizeError", "API_sigv4-streaming")
def put_chunks_small(world):
    s3, path, body = world.raw, f"/{world.bucket()}/k", DATA * 16
    headers = s3.sign("PUT", path, "", {"x-amz-decoded-content-length": str(len(body))}, SIGNED_CHUNKS)
    wire = s3.chunks(body, size=8191)
    answered(s3.raw(s3.head("PUT", path, {**headers, "content-length": str(len(wire))}) + wire), 403, "InvalidChunkSizeError")


@case("PutObject", "Expect: 100-continue is answered with 100 before the body when the upload can go on", "API_PutObject")
def put_expect(world):
    s3, path = world.raw, f"/{world.bucket()}/k"
    headers = {**s3.sign("PUT", path, "", {}, UNSIGNED), "content-length": "4", "expect": "100-continue"}
    sock = s3.connect()
    sock.sendall(s3.head("PUT", path, headers))
    equal(sock.recv(12), b"HTTP/1.1 100", "interim answer")
    sock.sendall(b"body")
    while b"\r\n\r\n" not in s3.rest:
        s3.rest += sock.recv(100)
    s3.rest = s3.rest.split(b"\r\n\r\n", 1)[1]
    answered(s3.read_response(), 200)
    s3.close()


@case("PutObject", "another expectation than 100-continue is ignored", "Choice")
def put_expect_other(world):
    s3, path = world.raw, f"/{world.bucket()}/k"
    for expect in ("200", ""):
        headers = {**s3.sign("PUT", path, "", {}, UNSIGNED), "content-length": "4", "expect": expect}
        answered(s3.raw(s3.head("PUT", path, headers) + b"body"), 200)


@case("PutObject", "Expect: 100-continue is answered with the refusal when there is one", "API_PutObject")
def put_expect_refused(world):
    s3, path = world.raw, "/case-not-there-at-all/k"
    headers = {**s3.sign("PUT", path, "", {}, UNSIGNED), "content-length": "4", "expect": "100-continue"}
    sock = s3.connect()
    sock.sendall(s3.head("PUT", path, headers))
    answered(s3.read_response(), 404, "NoSuchBucket")
    s3.close()


@case("PutObject", "a body that does not go on for 20 seconds is 400 RequestTimeout, and nothing is stored", "API_Error")
def put_stalled(world):
    s3, path = world.raw, f"/{world.bucket()}/k"
    sock = s3.connect()
    sock.sendall(s3.head("PUT", path, {**s3.sign("PUT", path, "", {}, UNSIGNED), "content-length": "4"}) + b"bod")
    equal(answered(s3.read_response(), 400, "RequestTimeout").headers["connection"], "close", "Connection")
    answered(world.raw.request("GET", path), 404, "NoSuchKey")


# ---- GetObject, HeadObject ----

@case("HeadObject", "the headers are those of GetObject, the body is empty", "API_HeadObject")
def head_as_get(world):
    path = stored(world, ContentType="text/plain", Metadata={"a": "1"}, CacheControl="no-store", ContentLanguage="de")
    volatile = ("date", "x-amz-request-id", "x-amz-id-2")
    got, head = [answered(world.raw.request(m, path), 200) for m in ("GET", "HEAD")]
    equal(*[{n: v for n, v in r.headers.items() if n not in volatile} for r in (head, got)], "headers")


@case("GetObject", "Accept-Ranges: bytes, Content-Length and the default Content-Type binary/octet-stream", "API_GetObject")
def get_headers(world):
    got = world.raw.request("GET", stored(world))
    equal([got.headers.get(n) for n in ("accept-ranges", "content-length", "content-type")], ["bytes", "1024", "binary/octet-stream"],
          "headers")


@case("GetObject", "Last-Modified is the time of the upload, in the form of RFC 7231", "API_GetObject")
def get_modified(world):
    before = int(time.time())
    text = world.raw.request("GET", stored(world)).headers["last-modified"]
    when = email.utils.parsedate_to_datetime(text).timestamp()
    true(before - 1 <= when <= time.time() + 1 and text.endswith(" GMT"), f"Last-Modified: {text}")


for operation, method in (("GetObject", "GET"), ("HeadObject", "HEAD")):
    @case(operation, "a key that is not there is 404, and so is one that only begins a key", f"API_{operation}")
    def get_missing(world, method=method):
        bucket = stored(world, key="folder/k").split("/")[1]
        for key in ("other", "folder", "folder/", "folder/k/"):
            answered(world.raw.request(method, f"/{bucket}/{key}"), 404, "" if method == "HEAD" else "NoSuchKey")


@case("HeadObject", "a bucket that is not there is 404 without a body", "API_HeadObject")
def head_no_bucket(world):
    refused("404", 404, world.s3.head_object, Bucket="case-not-there-at-all", Key="k")


for text, first, last in (("bytes=0-0", 0, 0), ("bytes=0-9", 0, 9), ("bytes=100-1023", 100, 1023), ("bytes=100-", 100, 1023),
                          ("bytes=-1", 1023, 1023), ("bytes=-24", 1000, 1023), ("bytes=-5000", 0, 1023), ("bytes=1000-5000", 1000, 1023),
                          ("bytes=0-", 0, 1023), ("bytes=1023-1023", 1023, 1023)):
    for operation, method in (("GetObject", "GET"), ("HeadObject", "HEAD")):
        @case(operation, f"Range: {text} of 1024 bytes is 206 with bytes {first}-{last}", f"API_{operation}")
        def range_part(world, text=text, first=first, last=last, method=method):
            got = answered(world.raw.request(method, stored(world), headers={"range": text}), 206)
            equal((got.headers["content-range"], got.headers["content-length"]), (f"bytes {first}-{last}/1024", str(last + 1 - first)),
                  "headers")
            equal(got.body, DATA[first:last + 1] if method == "GET" else b"", "body")

for text in ("bytes=1024-", "bytes=1024-2000", "bytes=5000-6000", "bytes=-0"):
    @case("GetObject", f"Range: {text} of 1024 bytes is 416 InvalidRange with the real size", "API_Error")
    def range_outside(world, text=text):
        got = answered(world.raw.request("GET", stored(world), headers={"range": text}), 416, "InvalidRange")
        equal((got.value("RangeRequested"), got.value("ActualObjectSize")), (text, "1024"), "elements")
        equal(got.headers.get("content-range"), "bytes */1024", "Content-Range")

for text in ("bytes=0-", "bytes=0-0", "bytes=-0"):
    @case("GetObject", f"Range: {text} of an empty object is 416 InvalidRange", "API_Error")
    def range_empty(world, text=text):
        answered(world.raw.request("GET", stored(world, b""), headers={"range": text}), 416, "InvalidRange")

for operation, method in (("GetObject", "GET"), ("HeadObject", "HEAD")):
    @case(operation, "A9: the last bytes of an empty object are 200 with nothing", f"API_{operation}")
    def range_empty_end(world, method=method):
        got = answered(world.raw.request(method, stored(world, b""), headers={"range": "bytes=-13"}), 200)
        equal((got.body, got.headers["content-length"], "content-range" in got.headers), (b"", "0", False), "answer")

    @case(operation, "E9: with checksum mode, a range that covers the whole object is 206 with its checksum", f"API_{operation}")
    def range_whole_checksum(world, method=method):
        path = stored(world)
        for text, has in (("bytes=0-5000", True), ("bytes=-1024", True), ("bytes=1-", False), ("bytes=0-1022", False)):
            got = answered(world.raw.request(method, path, headers={"range": text, "x-amz-checksum-mode": "ENABLED"}), 206)
            sums = {name for name in got.headers if name.startswith("x-amz-checksum-crc")}  # which, the SDK has chosen
            equal((len(sums), "x-amz-checksum-type" in got.headers), (int(has), has), text)

for text in ("bytes=9-0", "bytes=a-b", "bytes=", "bytes=-", "bytes", "lines=0-1", "bytes=0-1,3-4", "0-1", "bytes=1 - 2"):
    @case("GetObject", f"Range: {text} is ignored: 200 with the whole object", "API_GetObject")
    def range_ignored(world, text=text):
        got = answered(world.raw.request("GET", stored(world), headers={"range": text}), 200)
        equal((got.body, "content-range" in got.headers), (DATA, False), "answer")


@case("GetObject", "a range that spans extents has just its bytes", "API_GetObject")
def range_large(world):
    body = b"".join(i.to_bytes(4, "big") for i in range(3 << 20))  # 12 MiB, every place different
    path = stored(world, body)
    for first, last in ((0, 9), (1 << 20, (9 << 20) + 3), ((12 << 20) - 7, (12 << 20) - 1)):
        got = answered(world.raw.request("GET", path, headers={"range": f"bytes={first}-{last}"}), 206)
        equal(got.body == body[first:last + 1], True, f"bytes {first}-{last}")


@case("GetObject", "partNumber=1 of an object that was put in one piece is 206 with all of it", "API_GetObject")
def part_one(world):
    got = answered(world.raw.request("GET", stored(world), "partNumber=1"), 206)
    equal((got.body, got.headers["content-range"], "x-amz-mp-parts-count" in got.headers), (DATA, "bytes 0-1023/1024", False), "answer")


@case("GetObject", "partNumber beyond the last part is 416 InvalidPartNumber", "API_GetObject")
def part_beyond(world):
    got = answered(world.raw.request("GET", stored(world), "partNumber=2"), 416, "InvalidPartNumber")
    equal((got.value("ActualPartCount"), got.value("PartNumberRequested")), ("1", "2"), "elements")

for value in ("0", "10001", "-1", "x", ""):
    @case("GetObject", f"partNumber={value or '(empty)'} is 400 InvalidArgument: it is a number from 1 to 10000", "API_GetObject")
    def part_bad(world, value=value):
        got = answered(world.raw.request("GET", stored(world), f"partNumber={value}"), 400, "InvalidArgument")
        equal(got.value("ArgumentName"), "partNumber", "ArgumentName")


@case("GetObject", "partNumber together with Range is 400 InvalidRequest", "API_GetObject")
def part_and_range(world):
    answered(world.raw.request("GET", stored(world), "partNumber=1", headers={"range": "bytes=0-1"}), 400, "InvalidRequest")


# ---- DeleteObject ----

@case("DeleteObject", "204 without a body, and the object is gone", "API_DeleteObject")
def delete_answer(world):
    path = stored(world)
    response = answered(world.raw.request("DELETE", path), 204)
    equal((response.body, [n for n in ("content-type", "x-amz-version-id", "x-amz-delete-marker") if n in response.headers]), (b"", []),
          "answer")
    answered(world.raw.request("GET", path), 404, "NoSuchKey")


@case("DeleteObject", "a key that is not there is 204 too", "API_DeleteObject")
def delete_missing(world):
    answered(world.raw.request("DELETE", f"/{world.bucket()}/nothing"), 204)


@case("DeleteObject", "in a bucket that is not there: 404 NoSuchBucket", "API_Error")
def delete_no_bucket(world):
    refused("NoSuchBucket", 404, world.s3.delete_object, Bucket="case-not-there-at-all", Key="k")


@case("DeleteObject", "deleting a/ leaves a/b and a", "API_DeleteObject")
def delete_one_only(world):
    bucket = world.bucket()
    for key in ("a", "a/", "a/b"):
        world.s3.put_object(Bucket=bucket, Key=key, Body=b"x")
    world.s3.delete_object(Bucket=bucket, Key="a/")
    equal([o["Key"] for o in world.s3.list_objects_v2(Bucket=bucket)["Contents"]], ["a", "a/b"], "keys")


@case("DeleteObject", "a write is seen by every read after it: GET, HEAD, list", "userguide/Welcome")
def consistent(world):
    bucket = world.bucket()
    for i in range(30):
        world.s3.put_object(Bucket=bucket, Key="k", Body=str(i).encode())
        equal(world.s3.get_object(Bucket=bucket, Key="k")["Body"].read(), str(i).encode(), "after PUT")
        equal(world.s3.list_objects_v2(Bucket=bucket)["KeyCount"], 1, "list after PUT")
        world.s3.delete_object(Bucket=bucket, Key="k")
        refused("404", 404, world.s3.head_object, Bucket=bucket, Key="k")
        equal(world.s3.list_objects_v2(Bucket=bucket)["KeyCount"], 0, "list after DELETE")
