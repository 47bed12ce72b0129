"""Signature version 2: what boto3 still signs with by default, in headers, URLs and forms (S3-SURFACE 2.10)."""
import base64
import datetime
import hashlib
import hmac
import json
import time
import urllib.parse

from tests.s3.s3_post_form import BOUNDARY, part, send
from tests.s3.s3_region import endpoint
from tests.s3.s3_world import Config, answered, case, equal, s3_client, true

HEADER = "RESTAuthentication"
FORMS = "userguide/HTTPPOSTForms"
COVERED = ("acl", "delete", "metrics", "partNumber", "response-content-type", "uploadId", "uploads", "versionId", "versions")  # in use


def signature(secret, text):
    return base64.b64encode(hmac.new(secret.encode(), text.encode(), hashlib.sha1).digest()).decode()


def resource(path, query):
    """The path, and the parameters of the query that are signed."""
    pairs = [(name, urllib.parse.unquote(value), equals) for name, equals, value in (p.partition("=") for p in query.split("&") if p)]
    kept = "&".join(name + equals + value for name, value, equals in sorted(pairs) if name in COVERED)
    return path + ("?" + kept if kept else "")


def stored(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="a b/k", Body=b"content")
    return f"/{bucket}/a%20b/k"


def ask(world, method, target, body=b"", **headers):
    s3 = world.raw
    head = {"host": f"127.0.0.1:{s3.port}", **{k.replace("_", "-"): v for k, v in headers.items()}}
    if body or method in ("PUT", "POST"):
        head["content-length"] = str(len(body))
    return s3.raw(s3.head(method, target, head) + body, method)


def presigned(world, method, path, query="", seconds=60, lines="", md5="", kind=""):
    """lines: the x-amz-* ones of the text, whether they stand in the query or will be sent."""
    ends = str(int(time.time()) + seconds)
    text = "\n".join([method, md5, kind, ends, lines + resource(path, query)])
    own = f"AWSAccessKeyId={world.root.access}&Expires={ends}&Signature={urllib.parse.quote(signature(world.root.secret, text), safe='')}"
    return f"{path}?{query}{'&' if query else ''}{own}"


def signed(world, method, path, query="", body=b"", when=None, date_header="date", zone="GMT", **headers):
    when = when or datetime.datetime.now(datetime.timezone.utc)
    date = when.strftime("%a, %d %b %Y %H:%M:%S ") + zone
    headers = {**{name.replace("_", "-"): value for name, value in headers.items()}, date_header: date}
    lines = "".join(f"{name}:{headers[name]}\n" for name in sorted(headers) if name.startswith("x-amz-"))
    text = "\n".join([method, headers.get("content-md5", ""), headers.get("content-type", ""),
                      date if date_header == "date" else "", lines + resource(path, query)])
    headers["authorization"] = f"AWS {world.root.access}:{signature(world.root.secret, text)}"
    return ask(world, method, path + ("?" + query if query else ""), body, **headers)


# ---- boto3 ----

def default_boto(world, **s3):
    return s3_client(world.server.url, aws_access_key_id=world.root.access, aws_secret_access_key=world.root.secret,
                     config=Config(s3={"addressing_style": "path", **s3}))


@case("GetObject", "A1: a URL that boto3 presigns without being told a signature version works", HEADER)
def boto_get(world):
    path = stored(world)
    url = default_boto(world).generate_presigned_url("get_object", {"Bucket": path.split("/")[1], "Key": "a b/k",
                                                                    "ResponseContentType": "text/x; a=b"}, 60)
    true("AWSAccessKeyId=" in url, "boto3 signs otherwise now: " + url)
    answer = answered(ask(world, "GET", url[len(world.server.url):]), 200)
    equal((answer.body, answer.headers["content-type"]), (b"content", "text/x; a=b"), "answer")


@case("PutObject", "A1: a URL of boto3's default holds ACL and metadata, which take effect", HEADER)
def boto_put(world):
    bucket = world.bucket()
    url = default_boto(world).generate_presigned_url("put_object", {"Bucket": bucket, "Key": "k", "Metadata": {"a": "b c"}}, 60)
    answered(ask(world, "PUT", url[len(world.server.url):], b"new"), 200)
    head = world.s3.head_object(Bucket=bucket, Key="k")
    equal((head["Metadata"], head["ContentLength"], head.get("Expires")), ({"a": "b c"}, 3, None), "object")


@case("PostObject", "A1: a form that boto3 makes without being told a signature version is taken", FORMS)
def boto_post(world):
    bucket = world.bucket()
    made = default_boto(world).generate_presigned_post(bucket, "a/${filename}")
    true("AWSAccessKeyId" in made["fields"], "boto3 signs otherwise now")
    for change, status, code in (({}, 204, ""), ({"signature": "AAAA"}, 403, "SignatureDoesNotMatch"),
                                 ({"key": "b/k"}, 403, "AccessDenied"), ({"AWSAccessKeyId": "AKIANOBODY"}, 403, "InvalidAccessKeyId")):
        fields = {**made["fields"], **change}
        body = b"".join(part(name, value.encode()) for name, value in fields.items()) + part("file", b"hello", "b.txt")
        answered(send(world, bucket, body + f"--{BOUNDARY}--\r\n".encode()), status, code)
    equal(world.s3.get_object(Bucket=bucket, Key="a/b.txt")["Body"].read(), b"hello", "object")


# ---- URLs ----

for operation, method, status in (("GetObject", "GET", 200), ("HeadObject", "HEAD", 200), ("PutObject", "PUT", 200),
                                  ("DeleteObject", "DELETE", 204)):
    @case(operation, "A1: works with a URL of signature version 2", HEADER)
    def each_method(world, method=method, status=status):
        path = stored(world)
        answered(ask(world, method, presigned(world, method, path), b"new" if method == "PUT" else b""), status)
        answered(ask(world, "GET" if method != "GET" else "PUT", presigned(world, method, path)), 403, "SignatureDoesNotMatch")


@case("GetObject", "A1: a URL of version 2 with another key, version or response header is 403 SignatureDoesNotMatch", HEADER)
def altered(world):
    path = stored(world)
    url = presigned(world, "GET", path)
    for changed in (url.replace("/k?", "/l?"), url + "&versionId=null", url + "&response-content-type=a",
                    url.replace("Signature=", "Signature=a")):
        answer = answered(ask(world, "GET", changed), 403, "SignatureDoesNotMatch")
    for name in ("AWSAccessKeyId", "StringToSign", "SignatureProvided", "StringToSignBytes"):
        true(answer.value(name), f"no element {name}")
    answered(ask(world, "GET", url + "&x-id=GetObject"), 200)


@case("GetObject", "A1: an expired URL of version 2 is 403 AccessDenied with Expires and ServerTime", HEADER)
def expired(world):
    answer = answered(ask(world, "GET", presigned(world, "GET", stored(world), seconds=-2)), 403, "AccessDenied")
    true(answer.value("Expires") and answer.value("ServerTime"), "elements")


@case("GetObject", "A1: a URL of version 2 without one of its three parameters is 403 AccessDenied", HEADER)
def parameter_missing(world):
    path = stored(world)
    url = presigned(world, "GET", path)
    for name in ("AWSAccessKeyId", "Expires", "Signature"):
        query = "&".join(p for p in url.split("?")[1].split("&") if not p.startswith(name + "="))
        answered(ask(world, "GET", f"{path}?{query}"), 403, "AccessDenied")


@case("PutObject", "A1: beside a URL of version 2 an unsigned x-amz-* header or Content-Type is 403 SignatureDoesNotMatch", HEADER)
def header_unsigned(world):
    path = stored(world)
    for headers in ({"x_amz_acl": "public-read"}, {"content_type": "text/html"}):
        answered(ask(world, "PUT", presigned(world, "PUT", path), b"x", **headers), 403, "SignatureDoesNotMatch")
    answered(ask(world, "PUT", presigned(world, "PUT", path), b"x", cache_control="no-store"), 200)
    answered(ask(world, "PUT", presigned(world, "PUT", path, lines="x-amz-acl:private\n", kind="text/html"), b"x", x_amz_acl="private",
                 content_type="text/html"), 200)


@case("PutObject", "A1: x-amz-* parameters of a URL of version 2 count as headers, those of HTTP do not", HEADER)
def header_in_query(world):
    path = f"/{world.bucket()}/k"
    target = presigned(world, "PUT", path, "X-Amz-Meta-B=2&x-amz-meta-a=1%202&If-None-Match=*", lines="x-amz-meta-a:1 2\nx-amz-meta-b:2\n")
    for _ in range(2):
        answered(ask(world, "PUT", target, b"x"), 200)
    head = world.raw.request("HEAD", path).headers
    equal((head.get("x-amz-meta-a"), head.get("x-amz-meta-b"), head.get("expires")), ("1 2", "2", None), "headers")


for name in ("retention", "legal-hold"):
    @case("PutObject", f"a URL of version 2 for an upload is no URL for ?{name}, which it does not sign: 403 AccessDenied", "Choice")
    def grown(world, name=name):
        answered(ask(world, "PUT", presigned(world, "PUT", stored(world)) + "&" + name, b"<a/>"), 403, "AccessDenied")


for operation, query in (("ListObjects", ""), ("ListObjectsV2", "list-type=2"), ("ListObjectVersions", "versions")):
    @case(operation, "a URL of version 2 for a listing can be paged, but is none for the objects' metadata: 400 InvalidRequest", "Choice")
    def listing_grown(world, query=query):
        url = presigned(world, "GET", "/" + stored(world).split("/")[1], query)
        equal(answered(ask(world, "GET", url + "&prefix=a&max-keys=1&encoding-type=url&_=1"), 200).value("Prefix"), "a", "prefix")
        equal(answered(ask(world, "GET", url + "&metadata=true"), 400, "InvalidRequest").value("Parameter"), "metadata", "parameter")


@case("ListParts", "a URL of version 2 for the list of parts is none for their contents: 403 AccessDenied", "Choice")
def parts_grown(world):
    path = f"/{world.bucket()}/k"
    upload = answered(signed(world, "POST", path, "uploads"), 200).value("UploadId")
    answered(signed(world, "PUT", path, f"partNumber=1&uploadId={upload}", b"part"), 200)
    url = presigned(world, "GET", path, f"uploadId={upload}")
    answered(ask(world, "GET", url + "&max-parts=1"), 200)
    answered(ask(world, "GET", url + "&part=1"), 403, "AccessDenied")


@case("GetObject", "a URL of version 2 for one version is none for the current one, though `&` may stand in a value: 403 "
      "SignatureDoesNotMatch", "Choice")
def merged(world):
    bucket = world.bucket(versioning="Enabled")
    old = world.s3.put_object(Bucket=bucket, Key="k", Body=b"old")["VersionId"]
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"new")
    url = presigned(world, "GET", f"/{bucket}/k", f"response-content-type=a/b&versionId={old}")
    equal(answered(ask(world, "GET", url), 200).body, b"old", "content")
    answered(ask(world, "GET", url.replace("&versionId=", "%26versionId%3D")), 403, "SignatureDoesNotMatch")
    answered(ask(world, "GET", presigned(world, "GET", f"/{bucket}/k", "response-content-type=a%26b%3Dc")), 200)


@case("DeleteBucketMetricsConfiguration", "a URL of version 2, which does not sign `id`, is 403 AccessDenied", "Choice")
def other_id(world):
    path = f"/{world.bucket()}"
    answered(ask(world, "DELETE", presigned(world, "DELETE", path) + "&metrics&id=a"), 403, "SignatureDoesNotMatch")
    url = presigned(world, "DELETE", path, "metrics&id=a")
    answered(ask(world, "DELETE", url), 403, "AccessDenied")


@case("UntagResource", "a URL of version 2, which does not sign `tagKeys`, is 403 AccessDenied", "Choice")
def other_tag(world):
    path = f"/v20180820/tags/arn%3Aaws%3As3%3A%3A%3A{world.bucket()}"
    url = presigned(world, "DELETE", path, "tagKeys=a", lines="x-amz-account-id:000000000000\n")
    answered(ask(world, "DELETE", url, x_amz_account_id="000000000000"), 403, "AccessDenied")


@case("GetObject", "a URL of version 2 does not say when it was signed: a policy that limits s3:signatureAge denies it", "Choice")
def age_unknown(world):
    path = stored(world)
    bucket = path.split("/")[1]
    answered(ask(world, "GET", presigned(world, "GET", path, seconds=10 ** 8)), 200)
    world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": {
        "Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": f"arn:aws:s3:::{bucket}/*",
        "Condition": {"NumericGreaterThan": {"s3:signatureAge": 600000}}}}))
    answered(ask(world, "GET", presigned(world, "GET", path, seconds=10 ** 8)), 403, "AccessDenied")
    answered(signed(world, "GET", path), 200)


# ---- headers ----

@case("PutObject", "A1: an Authorization header of version 2 works, with Date or x-amz-date, and with a numeric zone", HEADER)
def in_header(world):
    path = f"/{world.bucket()}/k"
    for date_header in ("date", "x-amz-date"):
        for zone in ("GMT", "+0000", "-0000"):
            answered(signed(world, "PUT", path, body=b"x", date_header=date_header, zone=zone, x_amz_meta_a="1", content_type="a/b"), 200)
    east = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=90)
    answered(signed(world, "GET", path, when=east, zone="+0130"), 200)
    answered(signed(world, "GET", path.rsplit("/", 1)[0], "acl"), 200)


@case("GetObject", "A1: an Authorization header of version 2 whose date is 16 minutes off is 403 RequestTimeTooSkewed", HEADER)
def skewed(world):
    when = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(minutes=16)
    answered(signed(world, "GET", stored(world), when=when), 403, "RequestTimeTooSkewed")


@case("CompleteMultipartUpload", "A1: a multipart upload works with signature version 2", HEADER)
def multipart(world):
    path = f"/{world.bucket()}/k"
    upload = answered(signed(world, "POST", path, "uploads"), 200).value("UploadId")
    tag = answered(signed(world, "PUT", path, f"partNumber=1&uploadId={upload}", b"part"), 200).headers["etag"]
    body = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{tag}</ETag></Part></CompleteMultipartUpload>".encode()
    answered(signed(world, "POST", path, f"uploadId={upload}", body), 200)
    equal(answered(signed(world, "GET", path), 200).body, b"part", "content")


@case("CreateBucket", "A1: boto3 makes, lists and deletes a bucket with signature_version='s3'", HEADER)
def boto_bucket(world):
    client = s3_client(world.server.url, aws_access_key_id=world.root.access, aws_secret_access_key=world.root.secret,
                       config=Config(signature_version="s3", s3={"addressing_style": "path"}))
    client.create_bucket(Bucket="case-version-two")
    client.put_object(Bucket="case-version-two", Key="a b", Body=b"x", ACL="private")
    equal([entry["Key"] for entry in client.list_objects(Bucket="case-version-two")["Contents"]], ["a b"], "keys")
    client.delete_object(Bucket="case-version-two", Key="a b")
    client.delete_bucket(Bucket="case-version-two")


@case("PutObject", "B2: beside a signature of version 2 x-amz-content-sha256 is free text, compared with the body's hash", HEADER)
def payload_value(world):
    path = f"/{world.bucket()}/k"
    right = hashlib.sha256(b"body").hexdigest()
    for value in (right, right.upper(), "UNSIGNED-PAYLOAD"):
        answered(signed(world, "PUT", path, body=b"body", x_amz_content_sha256=value), 200)
    for value in (right[:-1] + ("0" if right[-1] != "0" else "1"), "anything"):
        answer = answered(signed(world, "PUT", path, body=b"body", x_amz_content_sha256=value), 400, "XAmzContentSHA256Mismatch")
        equal((answer.value("ClientComputedContentSHA256"), answer.value("S3ComputedContentSHA256")), (value, right), "hashes")
    stream = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
    answered(signed(world, "PUT", path, body=b"body", x_amz_content_sha256=stream), 411, "MissingContentLength")
    answer = answered(signed(world, "PUT", path, body=b"body", x_amz_content_sha256=stream, x_amz_decoded_content_length="3"), 400,
                      "IncompleteBody")
    equal((answer.value("NumberBytesExpected"), answer.value("NumberBytesProvided")), ("3", "4"), "lengths")
    answered(signed(world, "PUT", path, body=b"body", x_amz_content_sha256="anything", content_md5="x"), 400, "InvalidDigest")
    answered(signed(world, "GET", path, x_amz_content_sha256="anything"), 200)


@case("CopyObject", "B2: x-amz-content-sha256 is compared with the hash of nothing, also where an empty body is chunked", HEADER)
def payload_value_of_nothing(world):
    path = stored(world)
    lines = f"x-amz-content-sha256:anything\nx-amz-copy-source:{path}\n"
    head = {"host": f"127.0.0.1:{world.server.port}", "x-amz-content-sha256": "anything", "x-amz-copy-source": path}
    for length, body in (({"content-length": "0"}, b""), ({"transfer-encoding": "chunked"}, b"0\r\n\r\n")):
        request = world.raw.head("PUT", presigned(world, "PUT", path + "2", lines=lines), {**head, **length}) + body
        answered(world.raw.raw(request, "PUT"), 400, "XAmzContentSHA256Mismatch")


# ---- forms ----

@case("PostObject", "A1: a form of version 2 without AWSAccessKeyId or signature is 400 InvalidArgument, which names it", FORMS)
def form_fields(world):
    bucket = world.bucket()
    policy = base64.b64encode(json.dumps({"expiration": "2099-01-01T00:00:00Z", "conditions": [{"bucket": bucket}, {"key": "k"}]}).encode())
    fields = {"key": "k", "policy": policy.decode(), "AWSAccessKeyId": world.root.access,
              "signature": signature(world.root.secret, policy.decode())}
    for missing, status, code in ((None, 204, ""), ("signature", 400, "InvalidArgument"), ("AWSAccessKeyId", 400, "InvalidArgument")):
        body = b"".join(part(name, value.encode()) for name, value in fields.items() if name != missing) + part("file", b"x", "f")
        answer = answered(send(world, bucket, body + f"--{BOUNDARY}--\r\n".encode()), status, code)
        equal(answer.value("ArgumentName"), missing or "", "ArgumentName")


# ---- the option ----

@case("GetObject", "A1: with --signature-v2 off all of version 2 is 400 InvalidRequest", "Choice", differs="AWS always accepts it")
def switched_off(_):
    off = endpoint("--signature-v2", "off")
    off.region = "us-east-1"
    head = {"host": f"127.0.0.1:{off.port}"}
    answered(off.raw(off.head("GET", f"/case/k?AWSAccessKeyId={off.access}&Expires=4000000000&Signature=A", head)), 400, "InvalidRequest")
    answered(off.raw(off.head("GET", "/case/k", {**head, "authorization": f"AWS {off.access}:A"})), 400, "InvalidRequest")
    answered(off.request("GET", "/"), 200)
