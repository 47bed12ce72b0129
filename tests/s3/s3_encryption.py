"""Server-side encryption, as far as it goes over http. Customers' keys need TLS: tests/clients/client_encryption.py."""
import base64
import hashlib
import json

from tests.harness.s3http import md5_base64
from tests.s3.s3_website import fetch, site
from tests.s3.s3_world import answered, case, equal, refused, true

SSE = "x-amz-server-side-encryption"
GUIDE = "userguide/specifying-s3-encryption"
UPDATE = "API_UpdateObjectEncryption"
SIZES = (0, 100, 70000, 300000)  # inline, and more than one unit
KEY = bytes(range(32))
CUSTOMER = {f"{SSE}-customer-algorithm": "AES256", f"{SSE}-customer-key": base64.b64encode(KEY).decode(),
            f"{SSE}-customer-key-md5": md5_base64(KEY)}
NO_KEY = "arn:aws:kms:us-east-1:000000000000:key/00000000-0000-4000-8000-000000000000"


def by_default(world, bucket, **named):
    rule = {"ApplyServerSideEncryptionByDefault": named}
    world.s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [rule]})


def update(world, path, arn, more=""):
    body = f"<ObjectEncryption><SSE-KMS><KMSKeyArn>{arn}</KMSKeyArn></SSE-KMS></ObjectEncryption>".encode()
    return world.raw.request("PUT", path, "encryption=" + more, body, {"content-md5": md5_base64(body)})


@case("PutObject", "AES256 is named by PUT, HEAD and GET; the ETag is the MD5", GUIDE)
def sse_s3(world):
    bucket = world.bucket()
    for size in SIZES:
        body = world.random_bytes(size, size)
        put = world.s3.put_object(Bucket=bucket, Key="k", Body=body, ServerSideEncryption="AES256", Metadata={"a": "b"})
        head, got = world.s3.head_object(Bucket=bucket, Key="k"), world.s3.get_object(Bucket=bucket, Key="k")
        equal({(one["ServerSideEncryption"], one["ETag"]) for one in (put, head, got)}, {("AES256", f'"{hashlib.md5(body).hexdigest()}"')})
        true(got["Body"].read() == body and (head["ContentLength"], head["Metadata"]) == (size, {"a": "b"}), f"{size} bytes")


@case("PutObject", "without a header, a default or --encryption on, nothing is encrypted", GUIDE,
      differs="AWS encrypts all, as `--bucket-defaults aws` does")
def plain_unless_asked(world):
    true("ServerSideEncryption" not in world.s3.put_object(Bucket=world.bucket(), Key="k", Body=b"x"), "an encryption is named")


@case("PutObject", "headers of KMS beside AES256, or a customer's key beside either, are 400 InvalidArgument", "Choice")
def mixed_headers(world):
    bucket = world.bucket()
    for headers in ({SSE: "AES256", f"{SSE}-aws-kms-key-id": "k"}, {f"{SSE}-aws-kms-key-id": "k"}, {SSE: "AES256", **CUSTOMER}):
        answered(world.raw.request("PUT", f"/{bucket}/k", "", b"x", headers), 400, "InvalidArgument")
    equal(world.raw.list_all(bucket), [], "objects")


for OPERATION, METHOD in (("PutObject", "PUT"), ("GetObject", "GET"), ("HeadObject", "HEAD")):
    @case(OPERATION, "a customer's key over http is 400 InvalidArgument, whatever X-Forwarded-Proto a stranger sends",
          "userguide/ServerSideEncryptionCustomerKeys")
    def customer_key_over_http(world, method=METHOD):
        bucket = world.bucket()
        world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
        for more in ({}, {"x-forwarded-proto": "https"}):
            answer = world.raw.request(method, f"/{bucket}/k", headers={**CUSTOMER, **more})
            answered(answer, 400, "" if method == "HEAD" else "InvalidArgument")
            true(method == "HEAD" or b"secure connection" in answer.body, answer.body)


@case("PutBucketEncryption", "the default holds for uploads, parts and copies that come later, and for nothing else",
      "API_PutBucketEncryption")
def default_acts(world):
    bucket, s3 = world.bucket(), world.s3
    s3.put_object(Bucket=bucket, Key="before", Body=b"x")
    by_default(world, bucket, SSEAlgorithm="AES256")
    s3.put_object(Bucket=bucket, Key="put", Body=b"x")
    s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/before")
    upload = {"Bucket": bucket, "Key": "parts", "UploadId": s3.create_multipart_upload(Bucket=bucket, Key="parts")["UploadId"]}
    part = s3.upload_part(**upload, PartNumber=1, Body=b"x")
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    s3.delete_bucket_encryption(Bucket=bucket)
    s3.put_object(Bucket=bucket, Key="after", Body=b"x")
    got = {key: world.raw.get(bucket, key) for key in world.raw.list_all(bucket)}
    equal({key: (one.body, one.headers.get(SSE)) for key, one in got.items()},
          {"before": (b"x", None), "after": (b"x", None), **{key: (b"x", "AES256") for key in ("put", "copy", "parts")}})


@case("UploadPart", "to a policy, parts and the complete have the encryption of their upload", "userguide/UsingServerSideEncryption")
def policy_sees_the_upload(world):
    bucket, s3 = world.bucket(), world.s3
    s3.put_object(Bucket=bucket, Key="source", Body=b"x")
    plain, sealed = ({"Bucket": bucket, "Key": "k", "UploadId": s3.create_multipart_upload(Bucket=bucket, Key="k", **named)["UploadId"]}
                     for named in ({}, {"ServerSideEncryption": "AES256"}))
    early = {"Parts": [{"PartNumber": 1, "ETag": s3.upload_part(**plain, PartNumber=1, Body=b"x")["ETag"]}]}
    deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {**deny, "Condition": {"StringNotEquals": {f"s3:{SSE}": "AES256"}}}, {**deny, "Condition": {"Null": {f"s3:{SSE}": "true"}}}]}))
    refused("AccessDenied", 403, s3.create_multipart_upload, Bucket=bucket, Key="k")
    s3.upload_part(**sealed, PartNumber=1, Body=b"y")
    copied = s3.upload_part_copy(**sealed, PartNumber=1, CopySource=f"{bucket}/source")["CopyPartResult"]
    for _ in range(2):  # as after a lost answer
        s3.complete_multipart_upload(**sealed, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": copied["ETag"]}]})
    equal(world.raw.get(bucket, "k").body, b"x", "object")
    refused("AccessDenied", 403, s3.upload_part, **plain, PartNumber=1, Body=b"x")
    refused("AccessDenied", 403, s3.complete_multipart_upload, **plain, MultipartUpload=early)


@case("CopyObject", "a copy is encrypted as its own request says, not as its source is; onto itself too", "API_CopyObject")
def copy_chooses(world):
    bucket, body = world.bucket(), world.random_bytes(200000, 1)
    world.s3.put_object(Bucket=bucket, Key="k", Body=body)
    for target, named in (("k", {"ServerSideEncryption": "AES256"}), ("plain", {})):
        world.s3.copy_object(Bucket=bucket, Key=target, CopySource=f"{bucket}/k", **named)
        got = world.s3.get_object(Bucket=bucket, Key=target)
        equal((got.get("ServerSideEncryption"), got["Body"].read() == body), (named.get("ServerSideEncryption"), True), target)


@case("GetObject", "website: pages with SSE-S3 are served, with their types and redirects", "userguide/WebsiteHosting")
def sealed_pages(world):
    bucket, body = site(world), world.random_bytes(100000, 2)
    by_default(world, bucket, SSEAlgorithm="AES256")
    for key, text in (("index.html", body), ("error.html", b"sorry")):
        world.s3.put_object(Bucket=bucket, Key=key, Body=text, ContentType="text/html")
    world.s3.put_object(Bucket=bucket, Key="old", WebsiteRedirectLocation="https://example.org/new")
    for path, wanted in (("/", (200, "text/html", body)), ("/none", (404, "text/html", b"sorry"))):
        status, headers, text = fetch(world, bucket, path)
        true((status, headers["content-type"], text) == wanted, f"{path}: {status} {headers}")
    status, headers, _ = fetch(world, bucket, "/old")
    equal((status, headers.get("location")), (301, "https://example.org/new"), "redirect")


@case("PutObject", "aws:kms answers with the ARN of the key that an alias or id names; an unknown one is 400 KMS.NotFoundException",
      "userguide/specifying-kms-encryption")
def kms_key_by_any_name(world):
    bucket = world.bucket()
    key = world.server.ask("kms", "key", "create", f"alias/{bucket}")
    asked = {"Bucket": bucket, "Key": "k", "Body": b"x", "ServerSideEncryption": "aws:kms"}
    for name in f"alias/{bucket}", key["id"], key["arn"]:
        equal(world.s3.put_object(**asked, SSEKMSKeyId=name)["SSEKMSKeyId"], key["arn"], name)
    refused("KMS.NotFoundException", 400, world.s3.put_object, **asked, SSEKMSKeyId=NO_KEY)


@case("UpdateObjectEncryption", "SSE-S3 becomes SSE-KMS, of the version that is named; bytes, ETag and time stay", UPDATE)
def update_of_a_version(world):
    bucket, arn = world.bucket(versioning="Enabled"), world.server.ask("kms", "key", "create")["arn"]
    old, _ = (world.s3.put_object(Bucket=bucket, Key="k", Body=body, ServerSideEncryption="AES256")["VersionId"] for body in (b"1", b"2"))
    before = world.raw.request("GET", f"/{bucket}/k", f"versionId={old}")
    answered(update(world, f"/{bucket}/k", arn, f"&versionId={old}"), 200)
    after = world.raw.request("GET", f"/{bucket}/k", f"versionId={old}")
    equal((after.body, after.headers[SSE], after.headers[f"{SSE}-aws-kms-key-id"]), (b"1", "aws:kms", arn), "that version")
    for name in "etag", "last-modified":
        equal(after.headers[name], before.headers[name], name)
    equal(world.raw.get(bucket, "k").headers[SSE], "AES256", "the current one")


@case("UpdateObjectEncryption", "an object that is not encrypted is 400 InvalidRequest; one that is not there 404 NoSuchKey", UPDATE)
def update_of_plain(world):
    bucket = world.bucket()
    answered(update(world, f"/{bucket}/k", NO_KEY), 404, "NoSuchKey")
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    answered(update(world, f"/{bucket}/k", NO_KEY), 400, "InvalidRequest")


@case("UpdateObjectEncryption", "an alias or an id in the place of the ARN is 400 InvalidRequest", UPDATE)
def update_needs_arn(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x", ServerSideEncryption="AES256")
    for name in ("alias/a", NO_KEY.rpartition("/")[2]):
        answered(update(world, f"/{bucket}/k", name), 400, "InvalidRequest")
