"""Presigned URLs: credentials in the query (signature version 4)."""
import datetime
import hashlib
import re

from tests.harness.s3http import S3, crc32_base64, md5_base64, quote
from tests.s3.s3_world import answered, case, equal, refused, true

PAGE = "API_sigv4-query-string-auth"
UTC = datetime.timezone.utc


def stored(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="a b/k", Body=b"content")
    return f"/{bucket}/a%20b/k"


def ask(world, method, target, body=b"", **headers):
    """The target as it stands, with a Host header and no credentials besides."""
    s3 = world.raw
    head = {"host": f"127.0.0.1:{s3.port}", **{k.replace("_", "-"): v for k, v in headers.items()}}
    if body or method in ("PUT", "POST"):
        head["content-length"] = str(len(body))
    return s3.raw(s3.head(method, target, head) + body, method)


def presigned(world, method, path, seconds=60, query="", age=0, s3=None):
    return (s3 or world.raw).presign(method, path, seconds, datetime.datetime.now(UTC) - datetime.timedelta(seconds=age), query)


for operation, method, status in (("GetObject", "GET", 200), ("HeadObject", "HEAD", 200), ("PutObject", "PUT", 200), ("DeleteObject",
                                                                                                                      "DELETE", 204)):
    @case(operation, "works with a presigned URL and no other credentials", PAGE)
    def each_method(world, method=method, status=status):
        path = stored(world)
        answered(ask(world, method, presigned(world, method, path), b"new" if method == "PUT" else b""), status)
        got = world.raw.request("GET", path)
        then = {"PUT": (200, b"new"), "DELETE": (404, b"")}.get(method, (200, b"content"))
        equal((got.status, got.body if got.status == 200 else b""), then, "then")


@case("ListObjectsV2", "works with a presigned URL, its parameters signed along", PAGE)
def listing(world):
    bucket = stored(world).split("/")[1]
    target = presigned(world, "GET", f"/{bucket}", query="list-type=2&prefix=a%20b%2F")
    equal(answered(ask(world, "GET", target), 200).value("Key"), "a b/k", "Key")


@case("PutObject", "multipart upload works through presigned URLs", PAGE)
def multipart(world):
    path = f"/{world.bucket()}/k"
    upload = answered(ask(world, "POST", presigned(world, "POST", path, query="uploads=")), 200).value("UploadId")
    part = answered(ask(world, "PUT", presigned(world, "PUT", path, query=f"partNumber=1&uploadId={upload}"), b"part"), 200)
    body = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{part.headers['etag']}</ETag></Part></CompleteMultipartUpload>"
    answered(ask(world, "POST", presigned(world, "POST", path, query=f"uploadId={upload}"), body.encode()), 200)
    equal(world.raw.request("GET", path).body, b"part", "content")


@case("GetObject", "a URL that boto3 makes works, with response-* parameters signed along", PAGE)
def boto_url(world):
    path = stored(world)
    url = world.s3.generate_presigned_url("get_object", {"Bucket": path.split("/")[1], "Key": "a b/k", "ResponseContentType": "text/x"}, 60)
    response = answered(ask(world, "GET", url[len(world.server.url):]), 200)
    equal((response.body, response.headers["content-type"]), (b"content", "text/x"), "answer")


for method in ("HEAD", "PUT", "DELETE"):
    @case("GetObject", f"a URL for GET is no URL for {method}: 403 SignatureDoesNotMatch", PAGE)
    def other_method(world, method=method):
        path = stored(world)
        answered(ask(world, method, presigned(world, "GET", path)), 403, "" if method == "HEAD" else "SignatureDoesNotMatch")
        equal(world.raw.request("GET", path).body, b"content", "content")


for what, change in (("another key", lambda u: u.replace("/k?", "/l?")), ("a parameter more", lambda u: u + "&versionId=null"),
                     ("a shorter signature", lambda u: u[:-1]), ("a longer signature", lambda u: u + "0"), ("a longer life", lambda u: u.replace("Expires=60", "Expires=600")), ("a changed signature",
                                                                                           lambda u: u[:-4] + "0000"),
                     ("other parameters in another letter case", lambda u: u.replace("x-id=a", "X-Id=a"))):
    @case("GetObject", f"a URL with {what} is 403 SignatureDoesNotMatch", PAGE)
    def altered(world, change=change):
        answered(ask(world, "GET", change(presigned(world, "GET", stored(world), query="x-id=a"))), 403, "SignatureDoesNotMatch")


@case("GetObject", "the order of the parameters does not matter", PAGE)
def order(world):
    path, query = presigned(world, "GET", stored(world)).split("?")
    answered(ask(world, "GET", path + "?" + "&".join(reversed(query.split("&")))), 200)


# ---- time ----

@case("GetObject", "after X-Amz-Expires seconds: 403 AccessDenied with X-Amz-Expires, Expires and ServerTime", PAGE)
def expired(world):
    response = answered(ask(world, "GET", presigned(world, "GET", stored(world), 60, age=65)), 403, "AccessDenied")
    equal((response.value("Message"), response.value("X-Amz-Expires")), ("Request has expired", "60"), "elements")
    for name in ("Expires", "ServerTime"):
        true(re.match(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$", response.value(name)), f"{name}: {response.value(name)}")


@case("GetObject", "a URL may be used again until it expires, also hours after it was made", PAGE)
def lives_on(world):
    target = presigned(world, "GET", stored(world), 604800, age=500000)
    for _ in range(2):
        answered(ask(world, "GET", target), 200)


@case("GetObject", "a URL dated more than 15 minutes ahead is 403 AccessDenied: Request is not yet valid", PAGE)
def early(world):
    response = answered(ask(world, "GET", presigned(world, "GET", stored(world), age=-1000)), 403, "AccessDenied")
    equal(response.value("Message"), "Request is not yet valid", "Message")
    true(re.match(r"\d{13}$", response.value("X-Amz-Date")), "X-Amz-Date: " + response.value("X-Amz-Date"))


@case("GetObject", "B25: a URL with X-Amz-Expires=0 has expired: 403 AccessDenied", PAGE)
def expires_at_once(world):
    answered(ask(world, "GET", presigned(world, "GET", stored(world), 0)), 403, "AccessDenied")


for value in ("604801", "-1", "x", ""):
    @case("GetObject", f"X-Amz-Expires={value or '(empty)'} is 400 AuthorizationQueryParametersError: it is at most 604800", PAGE)
    def expires_invalid(world, value=value):
        answered(ask(world, "GET", presigned(world, "GET", stored(world), value)), 400, "AuthorizationQueryParametersError")


# ---- parameters ----

for name in ("X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-SignedHeaders", "X-Amz-Signature"):
    @case("GetObject", f"a URL without {name} is 400 AuthorizationQueryParametersError", PAGE)
    def parameter_missing(world, name=name):
        target = re.sub(rf"&?{name}=[^&]*", "", presigned(world, "GET", stored(world), query="x-id=a"))
        answered(ask(world, "GET", target), 400, "AuthorizationQueryParametersError")


for name, old, new in (("X-Amz-Algorithm", "AWS4-HMAC-SHA256", "AWS4-HMAC-SHA1"), ("service", "%2Fs3%2F", "%2Fec2%2F"),
                       ("end of the scope", "aws4_request", "aws4"),
                       ("X-Amz-Date", "Z&", "&")):
    @case("GetObject", f"a URL with a wrong {name} is 400 AuthorizationQueryParametersError", PAGE)
    def parameter_wrong(world, old=old, new=new):
        answered(ask(world, "GET", presigned(world, "GET", stored(world)).replace(old, new, 1)), 400, "AuthorizationQueryParametersError")


@case("GetObject", "a URL for another region is 400 AuthorizationQueryParametersError with our Region", PAGE)
def other_region(world):
    s3 = S3("127.0.0.1", world.server.port, world.server.access, world.server.secret, region="eu-west-1")
    response = answered(ask(world, "GET", presigned(world, "GET", stored(world), s3=s3)), 400, "AuthorizationQueryParametersError")
    equal((response.value("Region"), response.value("Message")),
          ("us-east-1", "Error parsing the X-Amz-Credential parameter; the region 'eu-west-1' is wrong; expecting 'us-east-1'"), "elements")


@case("GetObject", "a URL of an access key that nobody has is 403 InvalidAccessKeyId", PAGE)
def unknown_key(world):
    target = presigned(world, "GET", stored(world), s3=S3("127.0.0.1", world.server.port, "NOBODY", "x"))
    answered(ask(world, "GET", target), 403, "InvalidAccessKeyId")


@case("GetObject", "B23: a URL of SigV4A is 400 AuthorizationQueryParametersError", PAGE)
def sigv4a(world):
    target = presigned(world, "GET", stored(world)).replace("AWS4-HMAC-SHA256", "AWS4-ECDSA-P256-SHA256")
    answered(ask(world, "GET", target), 400, "AuthorizationQueryParametersError")


@case("GetObject", "B23: X-Amz-Security-Token with a permanent key is 400 InvalidToken, told before the signature", PAGE)
def token(world):
    path = stored(world)
    answered(ask(world, "GET", presigned(world, "GET", path, query="X-Amz-Security-Token=t")), 400, "InvalidToken")
    answered(ask(world, "GET", presigned(world, "GET", path) + "&X-Amz-Security-Token=t"), 400, "InvalidToken")


@case("GetObject", "E39: a URL with %2F before the bucket is 403 SignatureDoesNotMatch", PAGE)
def slash_first(world):
    answered(ask(world, "GET", presigned(world, "GET", "/%2F" + stored(world)[1:])), 403, "SignatureDoesNotMatch")


# ---- bodies ----

for operation, method, status in (("GetObject", "GET", 200), ("HeadObject", "HEAD", 200), ("DeleteObject", "DELETE", 204)):
    @case(operation, "E2: a body that comes with it is ignored, with a presigned URL and with a signed header", PAGE)
    def body_ignored(world, method=method, status=status):
        for body in (b"{}", b"x" * 200000):
            path = stored(world)
            answered(ask(world, method, presigned(world, method, path), body), status)
            path = stored(world)
            answered(world.raw.request(method, path, body=body), status)
        path = stored(world)
        head = {"host": f"127.0.0.1:{world.raw.port}", "transfer-encoding": "chunked"}
        target = presigned(world, method, path)
        answered(world.raw.raw(world.raw.head(method, target, head) + b"2\r\n{}\r\n2\r\n{}\r\n0\r\n\r\n", method), status)


@case("GetObject", "E2: after an ignored body the connection serves the next request", PAGE)
def body_ignored_and_on(world):
    path = stored(world)
    s3 = world.root.raw  # a client of its own: the next cases must not keep their connections open
    s3.keep_open = True
    for fresh in (True, False, False):
        head = s3.head("GET", presigned(world, "GET", path), {"host": f"127.0.0.1:{s3.port}", "content-length": "2"})
        equal(s3.raw(head + b"{}", fresh=fresh).body, b"content", "content")


@case("GetObject", "A7: x-amz-content-sha256 of a GET is signed and not compared, but must have a known form", PAGE)
def read_hash(world):
    path = stored(world)
    other = hashlib.sha256(b"something").hexdigest()
    for payload in (other, other.upper(), "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"):
        answered(world.raw.request("GET", path, payload=payload), 200)
    answered(world.raw.request("GET", path, payload="something"), 400, "InvalidArgument")


@case("PutObject", "A7: x-amz-content-sha256 may be in upper case", PAGE)
def upper_hash(world):
    path = stored(world)
    answered(world.raw.request("PUT", path, body=b"x", payload=hashlib.sha256(b"x").hexdigest().upper()), 200)
    answered(world.raw.request("PUT", path, body=b"y", payload=hashlib.sha256(b"x").hexdigest().upper()), 400, "XAmzContentSHA256Mismatch")


@case("PutObject", "B25: the wrong hash of an empty body is told before the missing bucket: 400 XAmzContentSHA256Mismatch", PAGE)
def empty_hash(world):
    answered(world.raw.request("PUT", "/case-is-not-there/k", payload=hashlib.sha256(b"x").hexdigest()), 400, "XAmzContentSHA256Mismatch")


@case("PutObject", "B2: in a URL, and without a signature, x-amz-content-sha256 is free text, compared with the body's hash", PAGE)
def free_payload(world):
    path = stored(world)
    target = world.raw.presign("PUT", path, 60, query="X-Amz-Content-Sha256=anything", payload="anything")
    answer = answered(ask(world, "PUT", target, b"x"), 400, "XAmzContentSHA256Mismatch")
    equal(answer.value("ClientComputedContentSHA256"), "anything", "ClientComputedContentSHA256")
    answered(ask(world, "GET", presigned(world, "GET", path), x_amz_content_sha256="UNSIGNED-PAYLOAD"), 200)


@case("GetObject", "A8: a request may be dated by a Date header with a numeric zone", "sigv4-auth-using-authorization-header")
def numeric_zone(world):
    path, s3 = stored(world), world.raw
    now = datetime.datetime.now(UTC)
    for zone in ("+0000", "-0000", "GMT"):
        names, empty = "date;host;x-amz-content-sha256", hashlib.sha256(b"").hexdigest()
        date, host = now.strftime("%a, %d %b %Y %H:%M:%S ") + zone, f"127.0.0.1:{s3.port}"
        s3.last_stamp = now.strftime("%Y%m%dT%H%M%SZ")
        s3.last_scope = f"{s3.last_stamp[:8]}/{s3.region}/s3/aws4_request"
        block = f"date:{date}\nhost:{host}\nx-amz-content-sha256:{empty}\n"
        authorization = s3.authorization("\n".join(["GET", path, "", block, names, empty]), names)
        answered(ask(world, "GET", path, date=date, x_amz_content_sha256=empty, authorization=authorization), 200)


# ---- headers ----

@case("PutObject", "headers that were not signed and are no x-amz-* are taken as they come", PAGE)
def header_free(world):
    path = stored(world)
    answered(ask(world, "PUT", presigned(world, "PUT", path), b"x", content_type="text/plain", cache_control="no-store"), 200)
    equal(world.raw.request("HEAD", path).headers["content-type"], "text/plain", "Content-Type")


@case("PutObject", "an x-amz-* header that the URL does not sign is 403 AccessDenied, named in HeadersNotSigned", PAGE)
def header_unsigned(world):
    response = answered(ask(world, "PUT", presigned(world, "PUT", stored(world)), b"x", X_Amz_Acl="public-read"), 403, "AccessDenied")
    equal(response.value("HeadersNotSigned"), "x-amz-acl", "HeadersNotSigned")  # B21: in lower case


@case("PutObject", "x-amz-content-sha256 may come unsigned, with the value that the URL was signed for", PAGE)
def header_payload(world):
    target = presigned(world, "PUT", stored(world))
    answered(ask(world, "PUT", target, b"x", x_amz_content_sha256="UNSIGNED-PAYLOAD"), 200)
    answered(ask(world, "PUT", target, b"x", x_amz_content_sha256=hashlib.sha256(b"x").hexdigest()), 403, "SignatureDoesNotMatch")


@case("PutObject", "x-amz-* parameters of the URL count as the headers of that name", PAGE)
def header_in_query(world):
    path = f"/{world.bucket()}/k"
    target = presigned(world, "PUT", path, query="x-amz-meta-color=blue&X-Amz-Storage-Class=STANDARD_IA")
    answered(ask(world, "PUT", target, b"x"), 200)
    got = world.raw.request("HEAD", path).headers
    equal((got.get("x-amz-meta-color"), got.get("x-amz-storage-class")), ("blue", "STANDARD_IA"), "headers")


@case("PutObject", "a checksum in the URL counts as the header: it is stored, and another body is 400 BadDigest", PAGE)
def checksum_in_query(world):
    path = f"/{world.bucket()}/k"
    target = presigned(world, "PUT", path, query=f"x-amz-checksum-crc32={quote(crc32_base64(b'content'))}")
    answered(ask(world, "PUT", target, b"another"), 400, "BadDigest")
    answered(ask(world, "PUT", target, b"content"), 200)
    got = world.raw.request("HEAD", path, headers={"x-amz-checksum-mode": "ENABLED"}).headers
    equal(got.get("x-amz-checksum-crc32"), crc32_base64(b"content"), "checksum")


@case("PutObject", "a URL made without a body may hold the checksum of no bytes beside x-amz-sdk-checksum-algorithm: it is no checksum",
      "userguide/using-presigned-url")
def checksum_by_default(world):
    path = f"/{world.bucket()}/k"
    query = f"x-amz-checksum-crc32={quote(crc32_base64(b''))}&x-amz-sdk-checksum-algorithm=CRC32"
    answered(ask(world, "PUT", presigned(world, "PUT", path, query=query), b"content"), 200)
    equal(world.raw.request("GET", path).body, b"content", "content")


@case("PutObject", "a header that boto3 signs into a URL must be sent with it", PAGE)
def header_signed(world):
    bucket = world.bucket()
    url = world.s3.generate_presigned_url("put_object", {"Bucket": bucket, "Key": "k", "ContentType": "text/x"}, 60)
    target = url[len(world.server.url):]
    answered(ask(world, "PUT", target, b"x"), 403, "SignatureDoesNotMatch")
    answered(ask(world, "PUT", target, b"x", content_type="text/x"), 200)


@case("PutObject", "X-Amz-Content-Sha256 in the URL binds the body: another one is 400 XAmzContentSHA256Mismatch", PAGE)
def payload_in_query(world):
    path, digest = stored(world), hashlib.sha256(b"this").hexdigest()
    target = world.raw.presign("PUT", path, 60, query=f"X-Amz-Content-Sha256={digest}", payload=digest)
    answered(ask(world, "PUT", target, b"that"), 400, "XAmzContentSHA256Mismatch")
    answered(ask(world, "PUT", target, b"this"), 200)


# ---- HTTP's own headers as parameters ----

@case("PutObject", "If-None-Match=* in the URL counts as the header: a URL that only creates replaces nothing", PAGE)
def create_only(world):
    path = stored(world)
    response = answered(ask(world, "PUT", presigned(world, "PUT", path, query="If-None-Match=*"), b"other"), 412, "PreconditionFailed")
    equal(response.value("Condition"), "If-None-Match", "Condition")
    equal(world.raw.request("GET", path).body, b"content", "content")
    answered(ask(world, "PUT", presigned(world, "PUT", path + "2", query="if-none-match=%2A"), b"new"), 200)


for operation, method in (("PutObject", "PUT"), ("DeleteObject", "DELETE")):
    @case(operation, "If-Match=ETAG in the URL counts as the header", PAGE)
    def match_in_query(world, method=method):
        path = stored(world)
        etag = quote(world.raw.request("HEAD", path).headers["etag"])
        answered(ask(world, method, presigned(world, method, path, query="If-Match=%22" + "0" * 32 + "%22")), 412, "PreconditionFailed")
        equal(world.raw.request("GET", path).body, b"content", "content")
        answered(ask(world, method, presigned(world, method, path, query=f"If-Match={etag}")), 200 if method == "PUT" else 204)


@case("CompleteMultipartUpload", "If-None-Match=* in the URL counts as the header", PAGE)
def complete_in_query(world):
    path = stored(world)
    upload = answered(world.raw.request("POST", path, "uploads"), 200).value("UploadId")
    etag = world.raw.request("PUT", path, f"partNumber=1&uploadId={upload}", b"part").headers["etag"]
    body = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>".encode()
    target = presigned(world, "POST", path, query=f"uploadId={upload}&If-None-Match=*")
    answered(ask(world, "POST", target, body), 412, "PreconditionFailed")


@case("PutObject", "Content-MD5 and Content-Length in the URL bind the body", PAGE)
def digest_in_query(world):
    path = stored(world)
    target = presigned(world, "PUT", path, query=f"Content-MD5={quote(md5_base64(b'this'))}")
    answered(ask(world, "PUT", target, b"that"), 400, "BadDigest")
    answered(ask(world, "PUT", target, b"this"), 200)
    target = presigned(world, "PUT", path, query="Content-Length=4")
    answered(ask(world, "PUT", target, b"longer"), 403, "AccessDenied")
    answered(ask(world, "PUT", target, b"four"), 200)


@case("PutObject", "headers that are stored with the object may stand in the URL", PAGE)
def system_in_query(world):
    path = f"/{world.bucket()}/k"
    wanted = {"content-type": "text/x", "cache-control": "no-store", "content-disposition": "inline", "content-encoding": "gzip",
              "content-language": "de", "expires": "Thu, 01 Dec 2033 16:00:00 GMT"}
    query = "&".join(f"{name.title()}={quote(value)}" for name, value in wanted.items())
    answered(ask(world, "PUT", presigned(world, "PUT", path, query=query), b"x"), 200)
    got = world.raw.request("HEAD", path).headers
    equal({name: got.get(name) for name in wanted}, wanted, "headers")


@case("GetObject", "Range and the conditions of a read may stand in the URL", PAGE)
def read_in_query(world):
    path = stored(world)
    etag = quote(world.raw.request("HEAD", path).headers["etag"])
    for query, status, body in (("Range=bytes%3D1-3", 206, b"ont"), (f"If-None-Match={etag}", 304, b""),
                                ("If-Modified-Since=Thu%2C%2001%20Jan%202026%2000%3A00%3A00%20GMT", 200, b"content"),
                                (f"Range=bytes%3D1-3&If-Range={etag}", 206, b"ont"), ("Range=bytes%3D1-3&If-Range=%22x%22", 200, b"content")):
        response = ask(world, "GET", presigned(world, "GET", path, query=query))
        equal((response.status, response.body), (status, body), query)
    answered(ask(world, "GET", presigned(world, "GET", path, query="If-Match=%22x%22")), 412, "PreconditionFailed")


@case("GetObject", "headers that a write would store mean nothing, in the URL or beside it", "Choice")
def stored_of_read(world):
    target = presigned(world, "GET", stored(world), query="Content-Type=text%2Fx&Cache-Control=no-store")
    answered(ask(world, "GET", target, content_type="text/y", cache_control="no-cache"), 200)


@case("PutObject", "of a header that is stored with the object, the one that is sent counts, whatever the URL says", "Choice")
def stored_header_against_query(world):
    path = stored(world)
    target = presigned(world, "PUT", path, query="Content-Type=application%2Foctet-stream&Cache-Control=no-store")
    answered(ask(world, "PUT", target, b"x", content_type="image/png"), 200)
    got = world.raw.request("HEAD", path).headers
    equal((got["content-type"], got["cache-control"]), ("image/png", "no-store"), "headers")


@case("PutObject", "any other header that is sent and says otherwise than the URL is 403 AccessDenied", "Choice")
def header_against_query(world):
    path = stored(world)
    for query, header, value in (("If-Match=%2A", "if-match", '"x"'), ("If-None-Match=%2A", "if-none-match", ""),
                                 ("Content-MD5=eA%3D%3D", "content-md5", "eQ==")):
        target = presigned(world, "PUT", path, query=query)
        response = answered(ask(world, "PUT", target, b"other", **{header: value}), 403, "AccessDenied")
        equal(response.value("Header"), header, "Header")
    equal(world.raw.request("GET", path).body, b"content", "content")
    answered(ask(world, "PUT", presigned(world, "PUT", path, query="Content-Type=text%2Fx"), b"x", content_type="text/x"), 200)


@case("PutObject", "a parameter that counts as a header and comes twice is 400 AuthorizationQueryParametersError", "Choice")
def twice_in_query(world):
    target = presigned(world, "PUT", stored(world), query="If-Match=%2A&if-match=%22x%22")
    answered(ask(world, "PUT", target, b"x"), 400, "AuthorizationQueryParametersError")


@case("PutObject", "only a presigned URL has headers in its query: elsewhere such names mean nothing", "Choice")
def query_of_others(world):
    path = stored(world)
    answered(world.raw.request("PUT", path, "If-None-Match=%2A&Content-Type=text%2Fx", b"x"), 200)
    equal(world.raw.request("HEAD", path).headers["content-type"], "binary/octet-stream", "Content-Type")


@case("GetObject", "a bucket that is not there is 404 NoSuchBucket", PAGE)
def missing_bucket(world):
    answered(ask(world, "GET", presigned(world, "GET", "/case-not-there/k")), 404, "NoSuchBucket")
    refused("404", 404, world.s3.head_bucket, Bucket="case-not-there")
