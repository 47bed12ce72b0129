"""Headers that are stored with an object, headers that a request asks for, and those that every answer has."""
import email.header
import email.utils
import re
import time

from tests.harness.s3http import md5_base64, quote
from tests.s3.s3_world import answered, case, equal, refused, true

SYSTEM = {"cache-control": "max-age=60, private", "content-disposition": 'attachment; filename="a b.txt"', "content-encoding": "gzip",
          "content-language": "de-DE, en", "content-type": "text/plain; charset=utf-8", "expires": "Thu, 01 Dec 2033 16:00:00 GMT"}


def put(world, headers=None, body=b"x", status=200, code=""):
    path = f"/{world.bucket()}/k"
    answered(world.raw.request("PUT", path, body=body, headers=headers), status, code)
    return path


def kept(world, headers):
    """Those of the headers that HEAD gives back, as it does."""
    got = answered(world.raw.request("HEAD", put(world, headers)), 200).headers
    return {name.lower(): got[name.lower()] for name in headers if name.lower() in got}


# ---- stored headers ----

for name, value in SYSTEM.items():
    @case("PutObject", f"{name.title()} is stored and comes back with GET and HEAD", "userguide/UsingMetadata")
    def system_kept(world, name=name, value=value):
        path = put(world, {name: value})
        for method in ("GET", "HEAD"):
            equal(world.raw.request(method, path).headers.get(name), value, method)


@case("PutObject", "Expires is kept as it was sent, a date or not", "API_PutObject")
def expires_any(world):
    equal(kept(world, {"expires": "soon"}), {"expires": "soon"}, "Expires")


@case("PutObject", "an empty system header counts as absent", "Choice")
def system_empty(world):
    headers = world.raw.request("HEAD", put(world, {"cache-control": "", "content-language": ""})).headers
    equal([n for n in ("cache-control", "content-language") if n in headers], [], "headers")


@case("PutObject", "system headers of more than 2 KB together are 400 MetadataTooLarge", "userguide/UsingMetadata")
def system_too_large(world):
    put(world, {"cache-control": "a" * 1100, "content-disposition": "b" * 1100}, status=400, code="MetadataTooLarge")


@case("PutObject", "x-amz-website-redirect-location is stored, and HEAD shows it", "API_PutObject")
def redirect_kept(world):
    for value in ("/other", "http://example.com/a", "https://example.com/a"):
        equal(kept(world, {"x-amz-website-redirect-location": value}), {"x-amz-website-redirect-location": value}, "header")


@case("PutObject", "x-amz-website-redirect-location that is no address is 400 InvalidRedirectLocation", "API_PutObject")
def redirect_bad(world):
    put(world, {"x-amz-website-redirect-location": "elsewhere"}, status=400, code="InvalidRedirectLocation")


# ---- user metadata ----

@case("PutObject", "x-amz-meta-* comes back, names in lower case", "userguide/UsingMetadata")
def meta_kept(world):
    path = put(world, {"X-Amz-Meta-Color": "Blue", "x-amz-meta-size": "4 x 5"})
    got = world.raw.request("GET", path).headers
    equal({n: v for n, v in got.items() if n.startswith("x-amz-meta-")}, {"x-amz-meta-color": "Blue", "x-amz-meta-size": "4 x 5"},
          "metadata")


for what, value in (("empty", ""), ("with signs", "a=b; c,d/e:f?g&h"), ("with quotes", "\"a\" 'b'"),
                    ("that looks like RFC 2047 but is not", "=?x?")):
    @case("PutObject", f"a metadata value {what} comes back as it was", "userguide/UsingMetadata")
    def meta_value(world, value=value):
        equal(kept(world, {"x-amz-meta-a": value}), {"x-amz-meta-a": value}, "value")


@case("PutObject", "metadata headers of one name are joined with commas, in order", "userguide/UsingMetadata")
def meta_joined(world):
    s3, path = world.raw, f"/{world.bucket()}/k"
    headers = s3.sign("PUT", path, "", {"x-amz-meta-a": "1,2"}, "UNSIGNED-PAYLOAD")
    del headers["x-amz-meta-a"]
    head = s3.head("PUT", path, {**headers, "content-length": "0"})[:-2] + b"x-amz-meta-a: 1\r\nX-Amz-Meta-A: 2\r\n\r\n"
    answered(s3.raw(head), 200)
    equal(world.raw.request("HEAD", path).headers["x-amz-meta-a"], "1,2", "value")


@case("PutObject", "a metadata value in RFC 2047 form comes back in that form", "userguide/UsingMetadata")
def meta_unicode(world):
    text = email.header.Header("schöne Grüße ☃", "utf-8").encode()
    got = kept(world, {"x-amz-meta-a": text})["x-amz-meta-a"]
    equal(str(email.header.make_header(email.header.decode_header(got))), "schöne Grüße ☃", "decoded")


@case("PutObject", "a metadata value in plain UTF-8 comes back in RFC 2047 form", "userguide/UsingMetadata")
def meta_utf8(world):
    s3, path = world.raw, f"/{world.bucket()}/k"
    headers = s3.sign("PUT", path, "", {"x-amz-meta-a": "Grüße"}, "UNSIGNED-PAYLOAD")
    answered(s3.raw(s3.head("PUT", path, {**headers, "content-length": "0"})), 200)
    got = world.raw.request("HEAD", path).headers["x-amz-meta-a"]
    equal((got.isascii(), str(email.header.make_header(email.header.decode_header(got)))), (True, "Grüße"), "value")


@case("GetObject", "E15: metadata that is not ASCII comes as =?UTF-8?Q?...?=, with control characters as B", "API_GetObject")
def meta_encoded(world):
    sent = {"x-amz-meta-a": "=?UTF-8?B?AAECAwQK?=", "x-amz-meta-b": "=?UTF-8?B?R3LDvMOfZQ==?=", "x-amz-meta-c": "plain"}
    got = world.raw.request("HEAD", put(world, sent)).headers
    equal([got.get(n) for n in (*sent, "x-amz-missing-meta")], ["=?UTF-8?B?AAECAwQK?=", "=?UTF-8?Q?Gr=C3=BC=C3=9Fe?=", "plain", None],
          "headers")


@case("PutObject", "2 KB of metadata, names and values together, are accepted", "userguide/UsingMetadata")
def meta_most(world):
    put(world, {"x-amz-meta-ab": "v" * 1000, "x-amz-meta-cd": "v" * 1044})


@case("PutObject", "the 2 KB of metadata may be nearly all name", "userguide/UsingMetadata")
def meta_long_name(world):
    headers = {"x-amz-meta-" + "n" * 2047: "v"}
    equal(kept(world, headers), headers, "headers")


@case("PutObject", "one byte more than 2 KB of metadata is 400 MetadataTooLarge", "userguide/UsingMetadata")
def meta_too_large(world):
    headers = {"x-amz-meta-ab": "v" * 1000, "x-amz-meta-cd": "v" * 1045}
    response = answered(world.raw.request("PUT", f"/{world.bucket()}/k", headers=headers), 400, "MetadataTooLarge")
    equal((response.value("Size"), response.value("MaxSizeAllowed")), ("2049", "2048"), "elements")


# ---- storage class ----

@case("PutObject", "without x-amz-storage-class the class is STANDARD, and GET and HEAD do not name it", "API_GetObject")
def class_standard(world):
    for headers in ({}, {"x-amz-storage-class": "STANDARD"}):
        equal("x-amz-storage-class" in world.raw.request("HEAD", put(world, headers)).headers, False, "header")


for name in ("REDUCED_REDUNDANCY", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR", "SNOW",
             "EXPRESS_ONEZONE", "FSX_OPENZFS", "FSX_ONTAP"):
    @case("PutObject", f"x-amz-storage-class: {name} is shown by HEAD and in listings", "API_PutObject")
    def class_kept(world, name=name):
        path = put(world, {"x-amz-storage-class": name})
        equal(world.raw.request("HEAD", path).headers.get("x-amz-storage-class"), name, "header")
        equal(world.s3.list_objects_v2(Bucket=path.split("/")[1])["Contents"][0]["StorageClass"], name, "list")


@case("PutObject", "R5: x-amz-storage-class is answered, unless it is STANDARD", "API_PutObject")
def class_answered(world):
    bucket = world.bucket()
    for name, wanted in (("STANDARD_IA", "STANDARD_IA"), ("STANDARD", None)):
        got = answered(world.raw.put(bucket, "k", b"x", {"x-amz-storage-class": name}), 200)
        equal(got.headers.get("x-amz-storage-class"), wanted, name)


@case("PutObject", "E35: x-amz-storage-class: OUTPOSTS is 400 InvalidStorageClass, and named", "API_PutObject")
def class_outposts(world):
    got = answered(world.raw.put(world.bucket(), "k", b"x", {"x-amz-storage-class": "OUTPOSTS"}), 400, "InvalidStorageClass")
    equal(got.value("StorageClassRequested"), "OUTPOSTS", "element")


for name in ("GLACIER", "DEEP_ARCHIVE"):
    @case("PutObject", f"x-amz-storage-class: {name} is 400 InvalidStorageClass", "Choice", differs="AWS accepts the upload")
    def class_archived(world, name=name):
        put(world, {"x-amz-storage-class": name}, status=400, code="InvalidStorageClass")


for name in ("standard", "NEVER_HEARD_OF", ""):
    @case("PutObject", f"x-amz-storage-class: {name or '(empty)'} is 400 InvalidStorageClass", "API_Error")
    def class_unknown(world, name=name):
        put(world, {"x-amz-storage-class": name}, status=400, code="InvalidStorageClass")


# ---- headers that the request asks for ----

for name, value in (("content-type", "text/html"), ("content-language", "fr"), ("expires", "Thu, 01 Dec 2033 16:00:00 GMT"),
                    ("cache-control", "no-cache"),
                    ("content-disposition", 'attachment; filename="ä.txt"'), ("content-encoding", "br")):
    @case("GetObject", f"response-{name} in the query replaces the header {name.title()}", "API_GetObject")
    def override(world, name=name, value=value):
        path = put(world, SYSTEM)
        for method in ("GET", "HEAD"):
            got = answered(world.raw.request(method, path, f"response-{name}={quote(value)}"), 200)
            equal(got.headers[name].encode("latin-1").decode(), value, method)
        equal(world.raw.request("HEAD", path).headers[name], SYSTEM[name], "what is stored")


@case("GetObject", "response-* holds for a 206 too, and leaves the other headers alone", "API_GetObject")
def override_range(world):
    got = world.raw.request("GET", put(world, SYSTEM), "response-content-type=a%2Fb", headers={"range": "bytes=0-0"})
    equal((got.status, got.headers["content-type"], got.headers["cache-control"]), (206, "a/b", SYSTEM["cache-control"]), "answer")


@case("GetObject", "response-* of another header than the six that AWS names is 400 InvalidArgument", "API_GetObject")
def override_unknown(world):
    path = put(world)
    refusal = answered(world.raw.request("GET", path, "response-etag=a"), 400, "InvalidArgument")
    equal((refusal.value("ArgumentName"), refusal.value("ArgumentValue")), ("response-etag", "a"), "elements")
    answered(world.raw.request("HEAD", path, "response-etag=a"), 400)


@case("GetObject", "response-* with a line end in it is 400 InvalidArgument", "Choice")
def override_injection(world):
    answered(world.raw.request("GET", put(world), "response-content-type=a%0D%0Ax-evil:%201"), 400, "InvalidArgument")


SSE = "x-amz-server-side-encryption"
for OPERATION, METHOD in (("GetObject", "GET"), ("HeadObject", "HEAD")):
    @case(OPERATION, "a header that asks for encryption is 400 InvalidRequest", f"API_{OPERATION}")
    def read_encryption(world, method=METHOD):
        for value in ("AES256", "aws:kms"):
            answered(world.raw.request(method, put(world), headers={SSE: value}), 400, "" if method == "HEAD" else "InvalidRequest")


@case("GetObject", "an object with Content-Encoding: gzip comes as it was stored, whatever the client accepts", "userguide/UsingMetadata")
def encoding_as_stored(world):
    path = put(world, {"content-encoding": "gzip"}, b"no gzip at all")
    for accept in ("identity", "gzip"):
        got = world.raw.request("GET", path, headers={"accept-encoding": accept})
        equal((got.body, got.headers["content-encoding"]), (b"no gzip at all", "gzip"), accept)


# ---- headers of every answer ----

@case("ListBuckets", "documents are application/xml, with an XML declaration", "API_ListBuckets")
def documents_xml(world):
    got = answered(world.raw.request("GET", "/"), 200)
    equal((got.headers["content-type"], got.body[:38]), ("application/xml", b'<?xml version="1.0" encoding="UTF-8"?>'), "answer")


for what, method, path in (("success", "GET", "/"), ("an error", "GET", "/case-not-there-at-all"), ("an error without a body", "HEAD",
                                                                                                    "/case-not-there-at-all")):
    @case("ListBuckets", f"{what} carries x-amz-request-id, x-amz-id-2, Date and Server", "API_CommonResponseHeaders")
    def frame(world, method=method, path=path):
        before = time.time()
        headers = world.raw.request(method, path).headers
        true(re.match(r"[0-9A-Z]{16}$", headers.get("x-amz-request-id", "")), f"x-amz-request-id: {headers.get('x-amz-request-id')}")
        true(len(headers.get("x-amz-id-2", "")) >= 16, "x-amz-id-2")
        true(before - 5 < email.utils.parsedate_to_datetime(headers["date"]).timestamp() <= time.time(), f"Date: {headers['date']}")
        true(headers.get("server"), "Server")


@case("ListBuckets", "two requests have different request ids", "API_CommonResponseHeaders")
def frame_ids(world):
    ids = {world.raw.request("GET", "/").headers["x-amz-request-id"] for _ in range(20)}
    equal(len(ids), 20, "different ids")


@case("GetObject", "x-amz-request-payer is accepted, and not echoed where the owner pays", "userguide/ObjectsinRequesterPaysBuckets")
def payer(world):
    got = answered(world.raw.request("GET", put(world), headers={"x-amz-request-payer": "requester"}), 200)
    equal("x-amz-request-charged" in got.headers, False, "x-amz-request-charged")


@case("PutObject", "what SDKs add (amz-sdk-request, x-amz-user-agent, x-amzn-trace-id, signed or not) changes nothing", "API_PutObject")
def sdk_headers(world):
    put(world, {"x-amz-api-version": "2006-03-01",  # of the SDK for C++, and so of Arrow
                "x-amz-user-agent": "aws-sdk-js/3", "amz-sdk-request": "attempt=1; max=3", "amz-sdk-invocation-id": "a",
                "x-amzn-trace-id": "Root=1"})


@case("PutObject", "a head of more than 16 KB is 400 RequestHeaderSectionTooLarge", "API_Error", differs="AWS draws the line at 8 KB")
def head_too_large(world):
    headers = {f"x-more-{i}": "v" * 1000 for i in range(17)}
    answered(world.raw.request("GET", "/", headers=headers), 400, "RequestHeaderSectionTooLarge")


@case("PutObject", "a head of 8 KB is accepted", "API_Error")
def head_large(world):
    answered(world.raw.request("GET", "/", headers={f"x-more-{i}": "v" * 1000 for i in range(7)}), 200)


@case("PutObject", "metadata that boto3 sends comes back as it was given", "API_PutObject")
def meta_boto(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"", Metadata={"Mtime": "1700000000.5", "md5chksum": "abc=="})
    equal(world.s3.head_object(Bucket=bucket, Key="k")["Metadata"], {"mtime": "1700000000.5", "md5chksum": "abc=="}, "Metadata")
    refused("404", 404, world.s3.head_object, Bucket=bucket, Key="K")


# ---- HTTP's own headers on writes ----

def upload_part(world, path):
    return "partNumber=1&uploadId=" + answered(world.raw.request("POST", path, "uploads"), 200).value("UploadId")


for operation in ("PutObject", "UploadPart"):
    @case(operation, "a body that Content-Range calls a piece is 501 NotImplemented: it would take the place of the whole", "Choice")
    def piece(world, operation=operation):
        path = put(world, body=b"0123456789")
        query = upload_part(world, path) if operation == "UploadPart" else ""
        for value in ("bytes 4-6/10", "bytes 0-2/10", "bytes 0-2/*", "bytes 0-9/10", "bytes */3", "items 0-2/3", ""):
            got = answered(world.raw.request("PUT", path, query, b"abc", {"content-range": value}), 501, "NotImplemented")
            equal(got.value("Header"), "Content-Range", "Header")
        equal(world.raw.request("GET", path).body, b"0123456789", "content")
        answered(world.raw.request("PUT", path, query, b"abc", {"content-range": "bytes 0-2/3"}), 200)


@case("PutObject", "Content-Range is compared with the decoded length of a body in chunks", "Choice")
def piece_chunked(world):
    s3, path = world.raw, put(world)
    for value, status in (("bytes 0-4/5", 200), ("bytes 0-4/9", 501)):
        headers = {"x-amz-decoded-content-length": "5", "content-range": value}
        headers = s3.sign("PUT", path, "", headers, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD")
        body = s3.chunks(b"whole")
        equal(s3.raw(s3.head("PUT", path, {**headers, "content-length": str(len(body))}) + body).status, status, value)


for operation, method, query, headers in (
        ("PutObject", "PUT", "", {}), ("UploadPart", "PUT", "part", {}), ("CopyObject", "PUT", "", {"x-amz-copy-source": "source"}),
        ("UploadPartCopy", "PUT", "part", {"x-amz-copy-source": "source"}), ("DeleteObject", "DELETE", "", {})):
    @case(operation, "Range is 400 InvalidArgument: it is for reads", "Choice" if operation != "CopyObject" else "API_CopyObject")
    def range_of_write(world, method=method, query=query, headers=headers):
        path, source = put(world, body=b"0123456789"), put(world, body=b"source")
        query = upload_part(world, path) if query else ""
        headers = {name: source for name in headers}
        answered(world.raw.request(method, path, query, headers={**headers, "range": "bytes=0-2"}), 400, "InvalidArgument")
        equal(world.raw.request("GET", path).body, b"0123456789", "content")


for operation, method, query, body in (
        ("PutObjectTagging", "PUT", "/k?tagging", b"<Tagging><TagSet/></Tagging>"), ("DeleteObjectTagging", "DELETE", "/k?tagging", b""),
        ("PutObjectAcl", "PUT", "/k?acl", b""), ("PutBucketPolicy", "PUT", "?policy", b"{}"), ("DeleteBucketPolicy", "DELETE", "?policy", b""),
        ("DeleteObjects", "POST", "?delete", b"<Delete><Object><Key>k</Key></Object></Delete>"), ("DeleteBucket", "DELETE", "", b"")):
    @case(operation, "If-Match, If-None-Match and their dates are 501 NotImplemented: no condition is judged here", "Choice")
    def condition_unjudged(world, method=method, query=query, body=body):
        path, _, query = (put(world)[:-2] + query).partition("?")
        for name, value in (("If-Match", '"x"'), ("If-None-Match", "*"), ("If-Modified-Since", "Thu, 01 Jan 2026 00:00:00 GMT"),
                            ("If-Unmodified-Since", "Thu, 01 Jan 2026 00:00:00 GMT")):
            headers = {name: value, "content-md5": md5_base64(body)}
            equal(answered(world.raw.request(method, path, query, body, headers), 501, "NotImplemented").value("Header"), name, "Header")


@case("PutObject", "a plain body of another length than x-amz-decoded-content-length is 400 IncompleteBody: it holds frames", "Choice")
def frames_unannounced(world):
    s3, path = world.raw, put(world, body=b"before")
    body = b"5\r\nwhole\r\n0\r\n\r\n"
    headers = {"content-encoding": "aws-chunked", "x-amz-decoded-content-length": "5"}
    answered(s3.request("PUT", path, "", body, headers, "UNSIGNED-PAYLOAD"), 400, "IncompleteBody")
    equal(s3.request("GET", path).body, b"before", "content")
    answered(s3.request("PUT", path, "", b"whole", headers, "UNSIGNED-PAYLOAD"), 200)


@case("PutObject", "a coding of the transfer that is not chunked alone is 400 BadRequest", "Choice")
def transfer_coding(world):
    s3, path = world.raw, put(world, body=b"before")
    headers = s3.sign("PUT", path, "", {"x-amz-decoded-content-length": "1"}, "UNSIGNED-PAYLOAD")
    for coding in ("gzip", "gzip, chunked", "identity"):
        answered(s3.raw(s3.head("PUT", path, {**headers, "transfer-encoding": coding}) + b"1\r\na\r\n0\r\n\r\n"), 400, "BadRequest")
    equal(s3.request("GET", path).body, b"before", "content")


# ---- encryption ----

@case("PutObject", "x-amz-server-side-encryption that no encryption has is 400 InvalidEncryptionAlgorithmError", "API_Error")
def encryption_unknown(world):
    for name, value in (("", "AES128"), ("", "aes256"), ("-customer-algorithm", "aws:kms")):
        put(world, {"x-amz-server-side-encryption" + name: value}, status=400, code="InvalidEncryptionAlgorithmError")
