"""Error documents, refused credentials in the Authorization header, and operations that S3 answers with an error by nature."""
import datetime
import hashlib
import re

from tests.harness.s3http import EMPTY, S3
from tests.s3.s3_world import answered, case, equal, true

UTC = datetime.timezone.utc
SIGNING = "API_sigv4-header-based-auth"


def stored(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    return f"/{bucket}/k"


# ---- the document ----

@case("GetObject", "an error is application/xml: Error without a namespace, with Code, Message, RequestId and HostId", "API_Error")
def document(world):
    response = answered(world.raw.request("GET", f"/{world.bucket()}/nothing"), 404, "NoSuchKey")
    equal(response.headers["content-type"], "application/xml", "Content-Type")
    true(re.match(rb'<\?xml version="1\.0" encoding="UTF-8"\?>\s*<Error><Code>', response.body), f"start: {response.body[:100]}")
    true(response.value("Message"), "Message")
    equal((response.value("RequestId"), response.value("HostId")),
          (response.headers["x-amz-request-id"], response.headers["x-amz-id-2"]), "the ids of the headers")


@case("GetObject", "NoSuchKey names the Key, whatever characters it has", "API_Error")
def document_key(world):
    response = answered(world.raw.request("GET", f"/{world.bucket()}/a%26b%3Cc%3E%22d%22"), 404, "NoSuchKey")
    equal(response.value("Key"), 'a&b<c>"d"', "Key")


@case("GetObject", "NoSuchBucket names the BucketName", "API_Error")
def document_bucket(world):
    equal(answered(world.raw.request("GET", "/case-not-there/k"), 404, "NoSuchBucket").value("BucketName"), "case-not-there", "BucketName")


@case("HeadObject", "an error of HEAD has status and headers and no body", "API_HeadObject")
def document_head(world):
    response = answered(world.raw.request("HEAD", f"/{world.bucket()}/nothing"), 404)
    true(response.headers.get("x-amz-request-id"), "x-amz-request-id")


@case("GetObject", "after an error the connection goes on", "Choice")
def document_keep_alive(world):
    s3 = world.raw
    s3.connect()
    sock, path = s3.sock, f"/{world.bucket()}/nothing"
    for _ in range(3):
        answered(s3.request("GET", path), 404, "NoSuchKey")
    equal(s3.sock is sock, True, "the same connection")


# ---- methods and subresources ----

for method, path in (("POST", "/k"), ("PATCH", "/k"), ("PATCH", ""), ("TRACE", "/k")):
    @case("PutObject", f"{method} {'on an object' if path else 'on a bucket'} without a subresource is 405 MethodNotAllowed", "API_Error")
    def method_wrong(world, method=method, path=path):
        response = answered(world.raw.request(method, f"/{world.bucket()}{path}"), 405, "MethodNotAllowed")
        equal((response.value("Method"), response.value("ResourceType")), (method, "OBJECT" if path else "BUCKET"), "elements")


@case("GetObject", "?versions, which only buckets have, is 400 InvalidRequest", "API_Error")
def versions_of_a_key(world):
    answered(world.raw.request("GET", stored(world), "versions"), 400, "InvalidRequest")


@case("PutObject", "a method that HTTP does not have is 400 InvalidHttpMethod; they are upper-case", "API_Error")
def method_unknown(world):
    for method in ("BREW", "get"):
        answered(world.raw.request(method, stored(world)), 400, "InvalidHttpMethod")


TAKEN = {"location": "GET", "versions": "GET", "versioning": "GET, PUT", "acl": "GET, PUT", "tagging": "DELETE, GET, PUT",
         "policy": "DELETE, GET, PUT"}
for query, methods in TAKEN.items():
    @case("HeadBucket", f"HEAD ?{query} is 405, and Allow names the methods that there are: {methods}", "API_Error")
    def method_allowed(world, query=query, methods=methods):
        equal(answered(world.raw.request("HEAD", "/" + world.bucket(), query), 405).headers.get("allow"), methods, "Allow")


@case("GetObjectTorrent", "of a bucket is 400 RequestTorrentOfBucketError", "API_Error")
def torrent_bucket(world):
    answered(world.raw.request("GET", "/" + world.bucket(), "torrent="), 400, "RequestTorrentOfBucketError")


@case("GetBucketLogging", "of a key is 400 NoLoggingStatusForKey", "API_Error")
def logging_key(world):
    answered(world.raw.request("GET", stored(world), "logging="), 400, "NoLoggingStatusForKey")


for operation, method, path, query in (("GetObjectTorrent", "GET", "object", "torrent="), ("CreateSession", "GET", "bucket", "session="),
                                       ("WriteGetObjectResponse", "POST", "/WriteGetObjectResponse", "")):
    @case(operation, "is 501 NotImplemented with the whole error document", "Choice", differs="not offered on purpose")
    def never_offered(world, operation=operation, method=method, path=path, query=query):
        target = stored(world)
        path = {"object": target, "bucket": target[:-2]}.get(path, path)
        refusal = answered(world.raw.request(method, path, query), 501, "NotImplemented")
        equal(refusal.value("Message"), f"{operation} is not supported.", "Message")


@case("ListDirectoryBuckets", "is an empty list, never the operation that a request without its parameter is", "Choice",
      differs="there are no directory buckets")
def not_mistaken(world):
    world.bucket()
    equal(answered(world.raw.request("GET", "/", "max-directory-buckets=1"), 200).values("Name"), [], "buckets")


# ---- what would narrow an operation that does not know it ----

for operation, name, value in (("CopyObject", "x-amz-copy-source-range", "bytes=0-0"), ("CopyObject", "x-amz-if-match-size", "9"),
                               ("PutObject", "x-amz-if-match-size", "9"), ("PutObject", "x-amz-copy-source-range", "bytes=0-0")):
    @case(operation, f"{name} is 501 NotImplemented, for the whole object would be written", "Choice")
    def narrowed(world, operation=operation, name=name, value=value):
        path = stored(world)
        headers = {name: value, **({"x-amz-copy-source": stored(world)} if operation == "CopyObject" else {})}
        before = world.raw.request("HEAD", path).headers["last-modified"]
        equal(answered(world.raw.request("PUT", path, headers=headers), 501, "NotImplemented").value("Header"), name, "Header")
        equal(world.raw.request("HEAD", path).headers["last-modified"], before, "Last-Modified")


@case("PutObject", "?append&position=N of Ceph is 501 NotImplemented, for the end would take the place of the whole", "Choice")
def appended(world):
    path = stored(world)
    answered(world.raw.request("PUT", path, "append&position=1", b"more"), 501, "NotImplemented")


@case("AbortMultipartUpload", "partNumber is 400 InvalidArgument: no part is deleted alone", "Choice")
def part_aborted(world):
    path = stored(world)
    query = "uploadId=" + answered(world.raw.request("POST", path, "uploads"), 200).value("UploadId")
    answered(world.raw.request("DELETE", path, query + "&partNumber=1"), 400, "InvalidArgument")
    answered(world.raw.request("GET", path, query), 200)


@case("DeleteBucket", "versionId is 400 InvalidArgument: a version of an empty key is no bucket", "Choice")
def bucket_version(world):
    path = "/" + world.bucket()
    answered(world.raw.request("DELETE", path + "/", "versionId=null"), 400, "InvalidArgument")
    answered(world.raw.request("HEAD", path), 200)


@case("CreateMultipartUpload", "a body where none belongs is 400 UnexpectedContent, without effect", "API_Error")
def body_unexpected(world):
    path = stored(world)
    answered(world.raw.request("POST", path, "uploads=", b"<a/>"), 400, "UnexpectedContent")
    equal(world.raw.request("GET", path[:-2], "uploads=").values("UploadId"), [], "uploads")


# ---- signatures in the Authorization header ----

def signed(world, path, change=None, when=None, s3=None, **headers):
    """GET with an Authorization header that change(text) has altered."""
    s3 = s3 or world.raw
    headers = s3.sign("GET", path, "", {k.replace("_", "-"): v for k, v in headers.items()}, EMPTY, when)
    if change:
        headers["authorization"] = change(headers["authorization"])
    return s3.raw(s3.head("GET", path, headers))


@case("GetObject", "without credentials, on what is not public: 403 AccessDenied", "API_Error")
def anonymous(world):
    s3, path = world.raw, stored(world)
    answered(s3.raw(s3.head("GET", path, {"host": "127.0.0.1"})), 403, "AccessDenied")


@case("GetObject", "an access key that nobody has is 403 InvalidAccessKeyId, with the key", "API_Error")
def unknown_key(world):
    s3 = S3("127.0.0.1", world.server.port, "AKIANOBODYATALL00000", "x")
    equal(answered(signed(world, stored(world), s3=s3), 403, "InvalidAccessKeyId").value("AWSAccessKeyId"), "AKIANOBODYATALL00000",
          "element")


@case("GetObject", "a wrong secret is 403 SignatureDoesNotMatch, with the string to sign and the canonical request", "API_Error")
def wrong_secret(world):
    s3, path = S3("127.0.0.1", world.server.port, world.server.access, "wrong"), stored(world)
    response = answered(signed(world, path, s3=s3), 403, "SignatureDoesNotMatch")
    equal((response.value("AWSAccessKeyId"), response.value("SignatureProvided")), (world.server.access, s3.last_signature), "elements")
    canonical = (f"GET\n{path}\n\nhost:127.0.0.1:{s3.port}\nx-amz-content-sha256:{EMPTY}\nx-amz-date:{s3.last_stamp}\n\n"
                 f"host;x-amz-content-sha256;x-amz-date\n{EMPTY}")
    equal(response.value("CanonicalRequest"), canonical, "CanonicalRequest")
    to_sign = f"AWS4-HMAC-SHA256\n{s3.last_stamp}\n{s3.last_scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"
    equal(response.value("StringToSign"), to_sign, "StringToSign")
    equal(bytes.fromhex(response.value("StringToSignBytes")).decode(), to_sign, "StringToSignBytes")
    equal(bytes.fromhex(response.value("CanonicalRequestBytes")).decode(), canonical, "CanonicalRequestBytes")


for minutes in (-16, 16):
    @case("GetObject", f"a date {abs(minutes)} minutes {'ago' if minutes < 0 else 'ahead'} is 403 RequestTimeTooSkewed", "API_Error")
    def skewed(world, minutes=minutes):
        response = answered(signed(world, stored(world), when=datetime.datetime.now(UTC) + datetime.timedelta(minutes=minutes)), 403,
                            "RequestTimeTooSkewed")
        true(re.match(r"\d{8}T\d{6}Z$", response.value("RequestTime")), "RequestTime: " + response.value("RequestTime"))
        true(re.match(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$", response.value("ServerTime")), "ServerTime: " + response.value("ServerTime"))
        equal(response.value("MaxAllowedSkewMilliseconds"), "900000", "MaxAllowedSkewMilliseconds")


@case("GetObject", "a scope with another region is 400 AuthorizationHeaderMalformed with our Region, which SDKs then sign for", SIGNING)
def other_region(world):
    s3 = S3("127.0.0.1", world.server.port, world.server.access, world.server.secret, region="eu-west-1")
    response = answered(signed(world, stored(world), s3=s3), 400, "AuthorizationHeaderMalformed")
    equal((response.value("Region"), response.value("Message")),
          ("us-east-1", "The authorization header is malformed; the region 'eu-west-1' is wrong; expecting 'us-east-1'"), "elements")


for what, change in (("another service", lambda a: a.replace("/s3/", "/ec2/")), ("another end", lambda a: a.replace("aws4_request",
                                                                                                                    "aws3_request")),
                     ("another date", lambda a: re.sub(r"/\d{8}/", "/20130524/", a)), ("four parts", lambda a: a.replace("/us-east-1", "")),
                     ("six parts", lambda a: a.replace("/us-east-1", "/us-east-1/a"))):
    @case("GetObject", f"a Credential with {what} is 400 AuthorizationHeaderMalformed", SIGNING)
    def credential_wrong(world, change=change):
        answered(signed(world, stored(world), change), 400, "AuthorizationHeaderMalformed")

for part in ("Credential", "SignedHeaders", "Signature"):
    @case("GetObject", f"an Authorization header without {part} is 400 AuthorizationHeaderMalformed", SIGNING)
    def part_missing(world, part=part):
        answered(signed(world, stored(world), lambda a: re.sub(rf",? ?{part}=[^,]*", "", a)), 400, "AuthorizationHeaderMalformed")


@case("GetObject", "the parts of the Authorization header may stand without spaces between them", SIGNING)
def no_spaces(world):
    answered(signed(world, stored(world), lambda a: a.replace(", ", ",")), 200)


@case("GetObject", "an x-amz-* header that was not signed is 403 AccessDenied, named in HeadersNotSigned", SIGNING)
def header_unsigned(world):
    s3, path = world.raw, stored(world)
    headers = {**s3.sign("GET", path, "", {}, EMPTY), "x-amz-meta-a": "1", "x-amz-tagging": "a=b"}
    response = answered(s3.raw(s3.head("GET", path, headers)), 403, "AccessDenied")
    equal(response.value("HeadersNotSigned"), "x-amz-meta-a, x-amz-tagging", "HeadersNotSigned")


@case("GetObject", "x-amz-content-sha256 need not be among the signed headers: its value is part of what is signed", SIGNING)
def payload_unsigned(world):
    s3, path = world.raw, stored(world)
    headers = s3.sign("GET", path, "", {}, EMPTY)
    stamp = s3.last_stamp
    canonical = f"GET\n{path}\n\nhost:{headers['host']}\nx-amz-date:{stamp}\n\nhost;x-amz-date\n{EMPTY}"
    headers["authorization"] = s3.authorization(canonical, "host;x-amz-date")
    answered(s3.raw(s3.head("GET", path, headers)), 200)
    answered(s3.raw(s3.head("GET", path, {**headers, "x-amz-content-sha256": "UNSIGNED-PAYLOAD"})), 403, "SignatureDoesNotMatch")


@case("GetObject", "without x-amz-content-sha256: 400 InvalidRequest", SIGNING)
def payload_missing(world):
    s3, path = world.raw, stored(world)
    headers = s3.sign("GET", path, "", {}, EMPTY)
    del headers["x-amz-content-sha256"]
    answered(s3.raw(s3.head("GET", path, headers)), 400, "InvalidRequest")


for value in ("nonsense", "", "E3B0C44298FC1C149AFBF4C8996FB92427AE41E4649B934CA495991B7852B8"):
    @case("GetObject", f"x-amz-content-sha256: {value[:9] or '(empty)'} is 400 InvalidArgument", SIGNING)
    def payload_invalid(world, value=value):
        answered(world.raw.request("GET", stored(world), headers={"x-amz-content-sha256": value}, payload=value or " "), 400,
                 "InvalidArgument")


@case("GetObject", "without any date: 403 AccessDenied", SIGNING)
def date_missing(world):
    s3, path = world.raw, stored(world)
    headers = s3.sign("GET", path, "", {}, EMPTY)
    del headers["x-amz-date"]
    response = answered(s3.raw(s3.head("GET", path, headers)), 403, "AccessDenied")
    equal(response.value("Message"), "AWS authentication requires a valid Date or x-amz-date header", "Message")


@case("GetObject", "the Date header serves where there is no x-amz-date", SIGNING)
def date_header(world):
    s3, path = world.raw, stored(world)
    headers = s3.sign("GET", path, "", {}, EMPTY)
    now = datetime.datetime.strptime(s3.last_stamp, "%Y%m%dT%H%M%SZ").strftime("%a, %d %b %Y %H:%M:%S GMT")
    names = "date;host;x-amz-content-sha256"
    canonical = f"GET\n{path}\n\ndate:{now}\nhost:{headers['host']}\nx-amz-content-sha256:{EMPTY}\n\n{names}\n{EMPTY}"
    del headers["x-amz-date"]
    answered(s3.raw(s3.head("GET", path, {**headers, "date": now, "authorization": s3.authorization(canonical, names)})), 200)


for what, text, status, code in (("of signature version 2 without a signature", "AWS AKIA", 400, "InvalidArgument"),
                                 ("of another scheme", "Basic YTpi", 400, "InvalidArgument"),
                                 ("that is empty", "", 403, "AccessDenied"),
                                 ("of nothing but AWS4-HMAC-SHA256", "AWS4-HMAC-SHA256", 400, "AuthorizationHeaderMalformed"),
                                 ("of signature version 4A", "AWS4-ECDSA-P256-SHA256 Credential=a/b", 501, "NotImplemented")):
    @case("GetObject", f"an Authorization header {what} is {status} {code}", SIGNING)
    def scheme(world, text=text, status=status, code=code):
        answered(signed(world, stored(world), lambda a: text), status, code)


@case("GetObject", "credentials in the header and in the query at once are 400 InvalidArgument", SIGNING)
def two_forms(world):
    s3, path = world.raw, stored(world)
    answered(s3.raw(s3.head("GET", s3.presign("GET", path, 60), s3.sign("GET", path, "", {}, EMPTY))), 400, "InvalidArgument")


@case("GetObject", "a session token with a permanent key is 400 InvalidToken", "API_Error")
def token_with_permanent_key(world):
    answered(signed(world, stored(world), x_amz_security_token="never-issued"), 400, "InvalidToken")


for name, value in (("spaces inside", "a   b"), ("spaces at the ends", "  a b  "), ("a comma", "a,b")):
    @case("GetObject", f"signed headers with {name} are taken in their canonical form", SIGNING)
    def canonical_headers(world, value=value):
        answered(signed(world, stored(world), x_amz_meta_a=value), 200)


@case("GetObject", "query parameters are signed sorted by name, those without a value with an empty one", SIGNING)
def canonical_query(world):
    answered(world.raw.request("GET", stored(world), "zz=1&b=%2F&B=~&a=%20x&a=1&flag&response-content-type=a%2Fb"), 200)


# ---- which refusal comes first ----

def refusal(world, method, path, headers=None, body=b"", spoil=False):
    s3 = world.raw
    headers = s3.sign(method, path, "", headers or {}, hashlib.sha256(body).hexdigest())
    if spoil:
        headers["authorization"] = headers["authorization"][:-4] + "0000"
    return s3.raw(s3.head(method, path, {**headers, "content-length": str(len(body))}) + body)


@case("GetObject", "a wrong signature comes before a bucket that is not there", "Choice")
def order_signature(world):
    answered(refusal(world, "GET", "/case-not-there/k", spoil=True), 403, "SignatureDoesNotMatch")


@case("GetObject", "a bucket name that is not valid comes before a wrong signature", "Choice")
def order_name(world):
    answered(refusal(world, "GET", "/Not_Valid/k", spoil=True), 400, "InvalidBucketName")


@case("PutObject", "a bucket that is not there comes before headers that are not valid", "Choice")
def order_bucket(world):
    answered(refusal(world, "PUT", "/case-not-there/k", {"x-amz-storage-class": "NONE_SUCH"}), 404, "NoSuchBucket")


@case("PutObject", "an expected owner that differs comes before headers that are not valid", "Choice")
def order_owner(world):
    headers = {"x-amz-expected-bucket-owner": "999999999999", "x-amz-storage-class": "NONE_SUCH"}
    answered(refusal(world, "PUT", stored(world), headers), 403, "AccessDenied")


@case("PutObject", "headers that are not valid come before a digest that does not fit", "Choice")
def order_headers(world):
    headers = {"x-amz-storage-class": "NONE_SUCH", "content-md5": "1B2M2Y8AsgTpgAmY7PhCfg=="}
    answered(refusal(world, "PUT", stored(world), headers, b"body"), 400, "InvalidStorageClass")


@case("PutObject", "a precondition that fails comes before a digest that does not fit", "Choice")
def order_precondition(world):
    headers = {"if-none-match": "*", "content-md5": "1B2M2Y8AsgTpgAmY7PhCfg=="}
    answered(refusal(world, "PUT", stored(world), headers, b"body"), 412, "PreconditionFailed")


@case("GetObject", "an unknown access key comes before a region that is not the server's", "Choice")
def order_key(world):
    s3 = S3("127.0.0.1", world.server.port, "AKIANOBODY", "s", region="eu-west-1")
    equal(answered(s3.request("GET", "/"), 403, "InvalidAccessKeyId").value("AWSAccessKeyId"), "AKIANOBODY", "AWSAccessKeyId")


for operation, method, query in (("UploadPart", "PUT", "partNumber=1&uploadId=x"), ("ListParts", "GET", "uploadId=x"),
                                 ("CompleteMultipartUpload", "POST", "uploadId=x"), ("AbortMultipartUpload", "DELETE", "uploadId=x")):
    @case(operation, "a bucket that is not there, and a caller who may not, come before an upload that cannot be", "Choice")
    def order_upload(world, method=method, query=query):
        listed = b"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>e</ETag></Part></CompleteMultipartUpload>"
        body, path = listed if method == "POST" else b"", stored(world)
        answered(world.raw.request(method, "/case-not-there/k", query, body), 404, "NoSuchBucket")
        answered(world.user("stranger").raw.request(method, path, query, body), 403, "AccessDenied")
        answered(world.raw.request(method, path, query, body), 404, "NoSuchUpload")


@case("CompleteMultipartUpload", "a body that is not well-formed comes before an upload that is not there", "Choice")
def order_list(world):
    for upload_id in ("x", "0" * 32):
        answered(world.raw.request("POST", stored(world), "uploadId=" + upload_id, b"<Complete"), 400, "MalformedXML")


@case("PutObjectAcl", "a body or a canned ACL that is not valid comes before a key that is not there", "Choice")
def order_acl(world):
    path = f"/{world.bucket()}/nothing"
    answered(world.raw.request("PUT", path, "acl", b"<AccessControlPolicy>"), 400, "MalformedACLError")
    answered(world.raw.request("PUT", path, "acl", headers={"x-amz-acl": "none-such"}), 400, "InvalidArgument")
    answered(world.raw.request("PUT", path, "acl"), 400, "MissingSecurityHeader")


@case("DeleteObjects", "an empty body comes before a digest that is missing: 400 MissingRequestBodyError", "API_Error")
def order_empty(world):
    answered(world.raw.request("POST", "/" + world.bucket(), "delete"), 400, "MissingRequestBodyError")
