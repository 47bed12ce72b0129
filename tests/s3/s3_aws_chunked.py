"""aws-chunked bodies: signed and unsigned chunks, trailers, and every way in which they can be broken."""
import base64
import hashlib
import socket

from tests.harness.s3http import quote
from tests.s3.checksum_values import ALGORITHMS, FULL, header, text
from tests.s3.s3_world import answered, case, equal, refused, true

PAGE = "sigv4-streaming"
TRAILERS = "sigv4-streaming-trailers"
HEADER = "sigv4-auth-using-authorization-header"
SIGNED = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
SIGNED_TRAILER = SIGNED + "-TRAILER"
UNSIGNED_TRAILER = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
BODY = bytes(range(256)) * 800  # 200 KiB: several chunks
CRC = ("x-amz-checksum-crc32", text("CRC32", BODY))


def unsigned(data, size=65536, trailer=CRC, end=b"\r\n"):
    pieces = [data[at:at + size] for at in range(0, len(data), size)]
    body = b"".join(b"%x\r\n%b\r\n" % (len(piece), piece) for piece in pieces) + b"0\r\n"
    return body + (f"{trailer[0]}:{trailer[1]}\r\n".encode() if trailer else b"") + end


class Chunked:
    """One request whose body is made after its head is signed."""

    def __init__(self, world, bucket, mode, data=BODY, key="k", query="", **headers):
        self.client, self.path, self.query = world.raw, f"/{bucket}/{key}", query
        lines = {"content-encoding": "aws-chunked", "x-amz-decoded-content-length": str(len(data))}
        if mode.endswith("TRAILER"):
            lines["x-amz-trailer"] = CRC[0]
        lines.update({name.replace("_", "-"): value for name, value in headers.items()})
        self.headers = self.client.sign("PUT", self.path, query, {n: v for n, v in lines.items() if v is not None}, mode)

    def send(self, body, length=None):
        headers = {**self.headers, "content-length": str(len(body) if length is None else length)}
        return self.client.raw(self.client.head("PUT", self.path + (f"?{self.query}" if self.query else ""), headers) + body, "PUT")


def stored(world, bucket, key="k"):
    return world.s3.get_object(Bucket=bucket, Key=key)["Body"].read()


def gone(world, bucket):
    refused("404", 404, world.s3.head_object, Bucket=bucket, Key="k")


def each(behaviour):
    def add(function):
        for name in ALGORITHMS:
            def run(world, name=name):
                function(world, name)
            run.__name__, run.__module__ = f"{function.__name__}_{name.lower()}", __name__
            case("PutObject", behaviour.format(name), TRAILERS)(run)
        return function
    return add


# ---- each checksum in a trailer ----

@each("a {} in the trailer of signed chunks is compared and stored")
def signed_trailer(world, name):
    bucket = world.bucket()
    for value, status, code in ((text(name, b"other"), 400, "BadDigest"), (text(name, BODY), 200, "")):
        request = Chunked(world, bucket, SIGNED_TRAILER, x_amz_trailer=header(name))
        answer = answered(request.send(request.client.chunks(BODY, trailer=(header(name), value))), status, code)
    equal((answer.headers.get(header(name)), answer.headers.get("x-amz-checksum-type")), (text(name, BODY), FULL), "checksum")
    true(stored(world, bucket) == BODY, "the object is not what was sent")


@each("a {} in the trailer of unsigned chunks is compared and stored")
def unsigned_trailer(world, name):
    bucket = world.bucket()
    for value, status, code in ((text(name, b"other"), 400, "BadDigest"), (text(name, BODY), 200, "")):
        request = Chunked(world, bucket, UNSIGNED_TRAILER, x_amz_trailer=header(name))
        answer = answered(request.send(unsigned(BODY, trailer=(header(name), value))), status, code)
    equal((answer.headers.get(header(name)), answer.headers.get("x-amz-checksum-type")), (text(name, BODY), FULL), "checksum")
    true(stored(world, bucket) == BODY, "the object is not what was sent")


@each("a trailer that is no {} is 400 InvalidRequest, and nothing is stored")
def trailer_malformed(world, name):
    bucket = world.bucket()
    request = Chunked(world, bucket, UNSIGNED_TRAILER, x_amz_trailer=header(name))
    answered(request.send(unsigned(BODY, trailer=(header(name), text(name, BODY)[:-2]))), 400, "InvalidRequest")
    gone(world, bucket)


@case("UploadPart", "a checksum may stand in the trailer, signed or not", TRAILERS)
def part_trailer(world):
    bucket = world.bucket()
    for name in ALGORITHMS:
        upload = world.raw.request("POST", f"/{bucket}/k", "uploads=", headers={"x-amz-checksum-algorithm": name}).value("UploadId")
        query, trailer = f"partNumber=1&uploadId={quote(upload)}", (header(name), text(name, BODY))
        request = Chunked(world, bucket, UNSIGNED_TRAILER, query=query, x_amz_trailer=header(name))
        equal(answered(request.send(unsigned(BODY, trailer=trailer)), 200).headers.get(header(name)), trailer[1], "unsigned")
        request = Chunked(world, bucket, SIGNED_TRAILER, query=query, x_amz_trailer=header(name))
        equal(answered(request.send(request.client.chunks(BODY, trailer=trailer)), 200).headers.get(header(name)), trailer[1], "signed")


# ---- signed chunks ----

@case("PutObject", "signed chunks are taken", PAGE)
def signed_chunks(world):
    bucket = world.bucket()
    for data in (b"", b"x", BODY):
        request = Chunked(world, bucket, SIGNED, data)
        answered(request.send(request.client.chunks(data)), 200)
        true(stored(world, bucket) == data, f"{len(data)} bytes are not what was sent")


@case("PutObject", "a chunk with a wrong signature is 403 SignatureDoesNotMatch, and nothing is stored", PAGE)
def chunk_signature(world):
    bucket = world.bucket()
    for spoiled in (0, 2, 4):  # the first, one in the middle, the last of no bytes
        request = Chunked(world, bucket, SIGNED)
        answered(request.send(request.client.chunks(BODY, spoil=spoiled)), 403, "SignatureDoesNotMatch")
    gone(world, bucket)


@case("PutObject", "a changed byte anywhere in a large signed body is refused, with or without chunks and encryption", PAGE)
def large_signed_bodies(world):
    data = world.random_bytes((3 << 20) + 70001, 1)
    modes = ((SIGNED, 403, "SignatureDoesNotMatch"), (hashlib.sha256(data).hexdigest(), 400, "XAmzContentSHA256Mismatch"))
    for mode, status, code in modes:
        for encryption in (None, "AES256"):
            bucket = world.bucket()
            request = Chunked(world, bucket, mode, data, content_encoding=None, x_amz_server_side_encryption=encryption)
            body = request.client.chunks(data) if mode == SIGNED else data
            for at in (1000, len(body) // 2, len(body) - 1000):
                answered(request.send(body[:at] + bytes([body[at] ^ 1]) + body[at + 1:]), status, code)
            gone(world, bucket)
            equal(answered(request.send(body), 200).headers.get("etag"), f'"{hashlib.md5(data).hexdigest()}"', "ETag")
            true(stored(world, bucket) == data, "the object is not what was sent")


@case("PutObject", "a wrong chunk signature is reported even if the connection ends before the body does", PAGE)
def wrong_signature_before_cut(world):
    bucket, data = world.bucket(), BODY * 5
    for spoil, status, code in ((None, 400, "IncompleteBody"), (0, 403, "SignatureDoesNotMatch")):
        request = Chunked(world, bucket, SIGNED, data)
        body = request.client.chunks(data, spoil=spoil)
        head = request.client.head("PUT", request.path, {**request.headers, "content-length": str(len(body))})
        connection = request.client.connect()
        connection.sendall(head + body[:70000])
        connection.shutdown(socket.SHUT_WR)
        answered(request.client.read_response(), status, code)
        request.client.close()
    gone(world, bucket)


@case("PutObject", "B5: a refused chunk or trailer shows what was to be signed, and the canonical request", PAGE)
def refused_chunk_shows(world):
    bucket = world.bucket()
    request = Chunked(world, bucket, SIGNED_TRAILER)
    body = request.client.chunks(BODY, trailer=CRC)
    for spoiled, first in ((request.client.chunks(BODY, spoil=1), "AWS4-HMAC-SHA256-PAYLOAD\n"),
                           (body[:-5] + (b"0" if body[-5:-4] != b"0" else b"1") + body[-4:], "AWS4-HMAC-SHA256-TRAILER\n")):
        answer = answered(request.send(spoiled), 403, "SignatureDoesNotMatch")
        true(answer.value("StringToSign").startswith(first), "StringToSign: " + answer.value("StringToSign"))
        true(answer.value("CanonicalRequest").startswith("PUT\n"), "CanonicalRequest: " + answer.value("CanonicalRequest"))
        equal(bytes.fromhex(answer.value("StringToSignBytes")).decode(), answer.value("StringToSign"), "StringToSignBytes")
        equal((answer.value("AWSAccessKeyId"), len(answer.value("SignatureProvided"))), (world.root.access, 64), "elements")


@case("PutObject", "B5: a chunk without its signature, or with something else beside it, is 400 IncompleteBody", PAGE)
def chunk_unsigned(world):
    bucket = world.bucket()
    answered(Chunked(world, bucket, SIGNED).send(unsigned(BODY, trailer=None)), 400, "IncompleteBody")
    for old, new in ((b"chunk-signature=", b"chunk-signature=;a="), (b"\r\n", b";a=b\r\n")):
        request = Chunked(world, bucket, SIGNED)
        answered(request.send(request.client.chunks(BODY).replace(old, new, 1)), 400, "IncompleteBody")
    gone(world, bucket)


@case("PutObject", "A11: blanks may stand around the signs in the size line of a signed chunk", PAGE)
def chunk_blanks(world):
    request = Chunked(world, world.bucket(), SIGNED, b"x")
    answered(request.send(request.client.chunks(b"x").replace(b";chunk-signature=", b" ; chunk-signature = ")), 200)


@case("PutObject", "chunks in another order do not fit their signatures: 403 SignatureDoesNotMatch", PAGE)
def chunk_order(world):
    bucket = world.bucket()
    request = Chunked(world, bucket, SIGNED)
    body = request.client.chunks(BODY)
    length = len(b"10000;chunk-signature=") + 64 + 2 + 65536 + 2
    answered(request.send(body[length:2 * length] + body[:length] + body[2 * length:]), 403, "SignatureDoesNotMatch")


@case("PutObject", "a trailer with a wrong signature is 403 SignatureDoesNotMatch", TRAILERS)
def trailer_signature(world):
    bucket = world.bucket()
    request = Chunked(world, bucket, SIGNED_TRAILER)
    body = request.client.chunks(BODY, trailer=CRC)
    answered(request.send(body[:-5] + (b"0" if body[-5:-4] != b"0" else b"1") + body[-4:]), 403, "SignatureDoesNotMatch")
    gone(world, bucket)


@case("PutObject", "a signed trailer without its signature is 400 MalformedTrailerError", TRAILERS)
def trailer_unsigned(world):
    request = Chunked(world, world.bucket(), SIGNED_TRAILER)
    body = request.client.chunks(BODY, trailer=CRC)
    answered(request.send(body[:body.rindex(b"x-amz-trailer-signature")] + b"\r\n"), 400, "MalformedTrailerError")


# ---- trailers ----

@case("PutObject", "a trailer that was announced and does not come is 400 MalformedTrailerError", TRAILERS)
def trailer_missing(world):
    bucket = world.bucket()
    answered(Chunked(world, bucket, UNSIGNED_TRAILER).send(unsigned(BODY, trailer=None)), 400, "MalformedTrailerError")
    gone(world, bucket)


@case("PutObject", "a trailer of another name than announced is 400 MalformedTrailerError", TRAILERS)
def trailer_renamed(world):
    body = unsigned(BODY, trailer=("x-amz-checksum-sha256", text("SHA256", BODY)))
    answered(Chunked(world, world.bucket(), UNSIGNED_TRAILER).send(body), 400, "MalformedTrailerError")


@case("PutObject", "a trailer that no x-amz-trailer announces is 400 MalformedTrailerError", TRAILERS)
def trailer_not_announced(world):
    answered(Chunked(world, world.bucket(), UNSIGNED_TRAILER, x_amz_trailer=None).send(unsigned(BODY)), 400, "MalformedTrailerError")


@case("PutObject", "A2: unsigned chunks need no trailer: the checksum of a header counts, else CRC64NVME", TRAILERS)
def no_trailer(world):
    bucket = world.bucket()
    answer = answered(Chunked(world, bucket, UNSIGNED_TRAILER, x_amz_trailer=None).send(unsigned(BODY, trailer=None)), 200)
    equal(answer.headers.get("x-amz-checksum-crc64nvme"), text("CRC64NVME", BODY), "checksum")
    for data, status, code in ((b"other", 400, "BadDigest"), (BODY, 200, "")):
        request = Chunked(world, bucket, UNSIGNED_TRAILER, x_amz_trailer=None, x_amz_checksum_sha1=text("SHA1", data))
        answered(request.send(unsigned(BODY, trailer=None)), status, code)
    true(stored(world, bucket) == BODY, "the object is not what was sent")


@case("PutObject", "A2: the signature of a trailer that x-amz-trailer does not name is 400 IncompleteBody", TRAILERS)
def trailer_signature_alone(world):
    request = Chunked(world, world.bucket(), SIGNED_TRAILER, x_amz_trailer=None)
    body = request.client.chunks(BODY, trailer=CRC)
    line = f"{CRC[0]}:{CRC[1]}\r\n".encode()
    answered(request.send(body.replace(line, b"")), 400, "IncompleteBody")


@case("PutObject", "A11: the end of a chunked body is read leniently", TRAILERS)
def lenient_end(world):
    bucket = world.bucket()
    wrong = f"{CRC[0]}:AAAAAA==\r\n".encode()
    for what, body in (("no empty line", unsigned(BODY, end=b"")), ("more behind the end", unsigned(BODY, end=b"\r\nmore")),
                       ("a trailer sent twice", unsigned(BODY).replace(b"\r\n0\r\n", b"\r\n0\r\n" + wrong))):
        answer = Chunked(world, bucket, UNSIGNED_TRAILER).send(body)
        equal((answer.status, answer.code), (200, ""), what)
    for names in (CRC[0] + ",", CRC[0] + ",,", CRC[0] + ", "):
        answered(Chunked(world, bucket, UNSIGNED_TRAILER, x_amz_trailer=names).send(unsigned(BODY)), 200)
    answered(Chunked(world, bucket, UNSIGNED_TRAILER, x_amz_trailer="," + CRC[0]).send(unsigned(BODY)), 400, "InvalidRequest")


@case("PutObject", "B3: two checksums in x-amz-trailer are 400 InvalidRequest", TRAILERS)
def two_trailers(world):
    request = Chunked(world, world.bucket(), UNSIGNED_TRAILER, x_amz_trailer=CRC[0] + ",x-amz-checksum-sha1")
    answered(request.send(unsigned(BODY)), 400, "InvalidRequest")


@case("PutObject", "B6: x-amz-sdk-checksum-algorithm that the trailer disagrees with is 400 InvalidRequest, and names it", TRAILERS)
def other_algorithm(world):
    request = Chunked(world, world.bucket(), UNSIGNED_TRAILER, x_amz_sdk_checksum_algorithm="SHA256")
    answer = answered(request.send(unsigned(BODY)), 400, "InvalidRequest")
    true("x-amz-sdk-checksum-algorithm" in answer.value("Message"), "Message: " + answer.value("Message"))


@case("PutObject", "B3: x-amz-trailer with a payload that has none is 400 MalformedTrailerError", TRAILERS)
def trailer_without_mode(world):
    request = Chunked(world, world.bucket(), SIGNED, x_amz_trailer=CRC[0])
    answered(request.send(request.client.chunks(BODY)), 400, "MalformedTrailerError")


@case("PutObject", "x-amz-trailer may name only a checksum: else 400 InvalidRequest", TRAILERS)
def trailer_of_another_kind(world):
    request = Chunked(world, world.bucket(), UNSIGNED_TRAILER, x_amz_trailer="x-amz-meta-a")
    answered(request.send(unsigned(BODY, trailer=("x-amz-meta-a", "b"))), 400, "InvalidRequest")


@case("PutObject", "a checksum in a header and another in the trailer are 400 InvalidRequest", TRAILERS)
def header_and_trailer(world):
    request = Chunked(world, world.bucket(), UNSIGNED_TRAILER, x_amz_checksum_sha1=text("SHA1", BODY))
    answered(request.send(unsigned(BODY)), 400, "InvalidRequest")


@case("PutObject", "a trailer line that ends in LF alone is taken, as older clients send it", "Choice")
def trailer_line_feed(world):
    bucket = world.bucket()
    body = unsigned(BODY, trailer=None, end=f"{CRC[0]}:{CRC[1]}\n\r\n\r\n".encode())
    answered(Chunked(world, bucket, UNSIGNED_TRAILER).send(body), 200)


# ---- lengths and framing ----

@case("PutObject", "without x-amz-decoded-content-length it is 411 MissingContentLength", PAGE)
def no_decoded_length(world):
    request = Chunked(world, world.bucket(), SIGNED, x_amz_decoded_content_length=None)
    answered(request.send(request.client.chunks(BODY)), 411, "MissingContentLength")


@case("PutObject", "chunks of more or fewer bytes than x-amz-decoded-content-length are 400 IncompleteBody", PAGE)
def decoded_length_differs(world):
    bucket = world.bucket()
    for length in (len(BODY) - 1, len(BODY) + 1, 0):
        request = Chunked(world, bucket, UNSIGNED_TRAILER, x_amz_decoded_content_length=str(length))
        answered(request.send(unsigned(BODY)), 400, "IncompleteBody")
    gone(world, bucket)


@case("PutObject", "a chunk under 8192 bytes that is not the last is 403 InvalidChunkSizeError", PAGE)
def small_chunk(world):
    bucket = world.bucket()
    request = Chunked(world, bucket, SIGNED)
    answer = answered(request.send(request.client.chunks(BODY, 8191)), 403, "InvalidChunkSizeError")
    equal((answer.value("Chunk"), answer.value("BadChunkSize")), ("2", "8191"), "details")  # B25: the chunk after the short one
    answered(Chunked(world, bucket, UNSIGNED_TRAILER).send(unsigned(BODY, 8191)), 403, "InvalidChunkSizeError")
    answered(Chunked(world, bucket, UNSIGNED_TRAILER).send(unsigned(BODY, 8192)), 200)


@case("PutObject", "chunks that are not framed as such are 400 IncompleteBody", PAGE)
def broken_framing(world):
    bucket = world.bucket()
    good = unsigned(BODY)
    for what, body in (("no size", good.replace(b"10000\r\n", b"\r\n", 1)), ("no number", good.replace(b"10000", b"xyz", 1)),
                       ("no line break behind the data", good[:7 + 65536] + good[9 + 65536:]), ("no end", good[:7 + 65536 + 2]),
                       ("not chunked at all", BODY)):
        answer = Chunked(world, bucket, UNSIGNED_TRAILER).send(body)
        equal((answer.status, answer.code), (400, "IncompleteBody"), what)
    gone(world, bucket)


@case("PutObject", "aws-chunked inside Transfer-Encoding: chunked is taken", PAGE)
def both_kinds_of_chunks(world):
    bucket = world.bucket()
    request = Chunked(world, bucket, UNSIGNED_TRAILER)
    body, client = unsigned(BODY), request.client
    pieces = [body[at:at + 50000] for at in range(0, len(body), 50000)] + [b""]
    head = client.head("PUT", request.path, {**request.headers, "transfer-encoding": "chunked"})
    answered(client.raw(head + b"".join(b"%x\r\n%b\r\n" % (len(piece), piece) for piece in pieces), "PUT"), 200)
    true(stored(world, bucket) == BODY, "the object is not what was sent")


# ---- what else the head says ----

@case("PutObject", "aws-chunked is no part of the object's Content-Encoding", PAGE)
def content_encoding(world):
    bucket = world.bucket()
    for sent, kept in (("deflate, gzip,aws-chunked", "deflate, gzip"),
                       ("aws-chunked", None), ("gzip,aws-chunked", "gzip"), ("aws-chunked, gzip", "gzip"), ("gzip", "gzip"), (None, None),
                       ("deflate, gzip", "deflate, gzip")):
        request = Chunked(world, bucket, SIGNED, content_encoding=sent)
        answered(request.send(request.client.chunks(BODY)), 200)
        equal(world.raw.stat(bucket, "k").headers.get("content-encoding"), kept, f"Content-Encoding: {sent}")


@case("PutObject", "Content-MD5 is that of the decoded bytes", PAGE)
def content_md5(world):
    bucket = world.bucket()
    for data, status, code in ((BODY, 200, ""), (b"other", 400, "BadDigest")):
        request = Chunked(world, bucket, SIGNED, content_md5=base64.b64encode(hashlib.md5(data).digest()).decode())
        answered(request.send(request.client.chunks(BODY)), status, code)


@case("PutObject", "a checksum in a header is that of the decoded bytes", PAGE)
def header_checksum(world):
    bucket = world.bucket()
    for data, status, code in ((BODY, 200, ""), (b"other", 400, "BadDigest")):
        request = Chunked(world, bucket, SIGNED, x_amz_checksum_sha256=text("SHA256", data))
        answered(request.send(request.client.chunks(BODY)), status, code)


@case("PutObject", "an x-amz-content-sha256 that is neither a hash nor a known word is 400 InvalidArgument", HEADER)
def unknown_payload(world):
    answered(Chunked(world, world.bucket(), "STREAMING-SOMETHING").send(BODY), 400, "InvalidArgument")


@case("PutObject", "a body that is not the one whose hash was signed is 400 XAmzContentSHA256Mismatch", HEADER)
def payload_hash(world):
    bucket = world.bucket()
    answer = answered(world.raw.request("PUT", f"/{bucket}/k", body=BODY, payload=hashlib.sha256(b"other").hexdigest()), 400,
                      "XAmzContentSHA256Mismatch")
    equal(answer.value("S3ComputedContentSHA256"), hashlib.sha256(BODY).hexdigest(), "what S3 computed")
    gone(world, bucket)


@case("PutObject", "UNSIGNED-PAYLOAD leaves the body unsigned", HEADER)
def unsigned_payload(world):
    bucket = world.bucket()
    answered(world.raw.request("PUT", f"/{bucket}/k", body=BODY, payload="UNSIGNED-PAYLOAD"), 200)


@case("PutObject", "SigV4A chunks are 501 NotImplemented", "Choice")
def sigv4a_chunks(world):
    answered(Chunked(world, world.bucket(), "STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD").send(BODY), 501, "NotImplemented")
