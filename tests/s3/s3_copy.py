"""CopyObject and UploadPartCopy: source forms, directives, what is copied and what is not, ranges."""
import datetime
import hashlib
import itertools
import json

from tests.s3.s3_world import answered, case, equal, refused, true

COPY, PART = "API_CopyObject", "API_UploadPartCopy"
MIB = 1 << 20


def copy(world, bucket, source, headers=None, key="copy"):
    return world.raw.request("PUT", f"/{bucket}/{key}", headers={"x-amz-copy-source": source, **(headers or {})})


def source(world, body=b"source", **options):
    """A bucket with the object `k` in it."""
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=body, **options)
    return bucket


def head(world, bucket, key="copy"):
    return world.s3.head_object(Bucket=bucket, Key=key)


def content(world, bucket, key="copy"):
    return world.s3.get_object(Bucket=bucket, Key=key)["Body"].read()


@case("CopyObject", "the answer has the ETag and LastModified of the new object", COPY)
def copy_answers(world):
    bucket = source(world)
    got = world.s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/k")["CopyObjectResult"]
    equal((got["ETag"], content(world, bucket)), (f'"{hashlib.md5(b"source").hexdigest()}"', b"source"), "copy")
    equal(got["LastModified"], head(world, bucket)["LastModified"], "LastModified")


@case("CopyObject", "from another bucket", COPY)
def copy_across(world):
    bucket, other = source(world), world.bucket()
    answered(copy(world, other, f"/{bucket}/k"), 200)
    equal(content(world, other), b"source", "content")


SOURCES = [("with a leading slash", "/{}/dir/k%20%2B1"), ("without a leading slash", "{}/dir/k%20%2B1"),
           ("with %2F for slashes", "{}%2Fdir%2Fk%20%2B1"), ("with a plus sign for a space", "{}/dir/k+%2B1")]
for NAME, FORM in SOURCES:
    @case("CopyObject", f"x-amz-copy-source {NAME}", COPY)
    def source_form(world, form=FORM):
        bucket = world.bucket()
        world.s3.put_object(Bucket=bucket, Key="dir/k +1", Body=b"found")
        answered(copy(world, bucket, form.format(bucket)), 200)
        equal(content(world, bucket), b"found", "content")


ACCESS_POINT = "arn:aws:s3:us-east-1:123456789012:accesspoint/mine/object/k"
WRONG = [("that is the ARN of an access point", ACCESS_POINT, 400, "InvalidRequest"),
         ("that is such an ARN as boto3 encodes it", ACCESS_POINT.replace(":", "%3A"), 400, "InvalidRequest"),
         ("without a key", "{}", 400, "InvalidArgument"), ("with an empty key", "{}/", 400, "InvalidArgument"),
         ("empty", "", 400, "InvalidArgument"), ("with a broken escape", "{}/k%zz", 400, "InvalidArgument"),
         ("with an empty versionId", "{}/k?versionId=", 400, "InvalidArgument"),
         ("with a versionId that is none", "{}/k?versionId=none", 400, "InvalidArgument"),
         ("of a key that is not there", "{}/nothing", 404, "NoSuchKey"),
         ("of a bucket that is not there", "case-not-there/k", 404, "NoSuchBucket"),
         ("of a version that is not there", "{}/k?versionId=" + "0" * 32, 404, "NoSuchVersion"),
         ("with a bucket name that is none (B17)", "No_Bucket/k", 400, "InvalidArgument"),
         ("of a version with an id of another server (P3)", "{}/k?versionId=7f1c9b1e-52f0-4d0f-9a37-1f0f5dbb7c55", 404, "NoSuchVersion")]
for NAME, FORM, STATUS, CODE in WRONG:
    @case("CopyObject", f"x-amz-copy-source {NAME} is {STATUS} {CODE}", COPY)
    def wrong_source(world, form=FORM, status=STATUS, code=CODE):
        bucket = source(world)
        answered(copy(world, bucket, form.format(bucket)), status, code)
        refused("404", 404, world.s3.head_object, Bucket=bucket, Key="copy")


@case("CopyObject", "E7: x-amz-copy-source may be the URL of the source, and a policy sees bucket and key of it", COPY)
def source_url(world):
    bucket = source(world)
    url = f"{world.server.url}/{bucket}/k"
    answered(copy(world, bucket, url), 200)
    answered(world.raw.get(bucket, "copy"), 200)
    statement = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{bucket}/*",
                 "Condition": {"StringLike": {"s3:x-amz-copy-source": f"{bucket}/*"}}}
    world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    answered(copy(world, bucket, url), 403, "AccessDenied")


@case("CopyObject", "A4: in a suspended bucket it answers x-amz-version-id: null, and no x-amz-copy-source-version-id", COPY)
def copy_suspended(world):
    bucket = world.bucket(versioning="Suspended")
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    got = answered(copy(world, bucket, bucket + "/k"), 200)
    equal((got.headers.get("x-amz-version-id"), got.headers.get("x-amz-copy-source-version-id")), ("null", None), "headers")


@case("CopyObject", "into a bucket that is not there is 404 NoSuchBucket", COPY)
def copy_to_nowhere(world):
    answered(copy(world, "case-not-there", source(world) + "/k"), 404, "NoSuchBucket")


# ---- directives ----

FULL = {"ContentType": "text/plain", "CacheControl": "no-cache", "ContentLanguage": "de", "ContentDisposition": "inline",
        "ContentEncoding": "identity", "Metadata": {"colour": "red"}}


@case("CopyObject", "metadata and system headers are copied by default, and with x-amz-metadata-directive COPY", COPY)
def metadata_copied(world):
    bucket = source(world, **FULL)
    for directive in ({}, {"MetadataDirective": "COPY"}):
        world.s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/k", Metadata={"colour": "blue"}, **directive)
        got = head(world, bucket)
        equal({name: got.get(name) for name in FULL}, FULL, "headers")


@case("CopyObject", "x-amz-metadata-directive REPLACE takes metadata and system headers from the request, as a whole", COPY)
def metadata_replaced(world):
    bucket = source(world, **FULL)
    world.s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/k", MetadataDirective="REPLACE",
                         Metadata={"size": "xl"}, ContentType="image/png")
    got = head(world, bucket)
    equal((got["Metadata"], got["ContentType"], got.get("CacheControl")), ({"size": "xl"}, "image/png", None), "headers")


for HEADER in ("x-amz-metadata-directive", "x-amz-tagging-directive", "x-amz-object-annotation-directive"):
    @case("CopyObject", f"another value of {HEADER} is 400 InvalidArgument", COPY)
    def wrong_directive(world, header=HEADER):
        bucket = source(world)
        answered(copy(world, bucket, bucket + "/k", {header: "MERGE"}), 400, "InvalidArgument")


@case("CopyObject", "x-amz-object-annotation-directive COPY and EXCLUDE are accepted: no object has annotations", COPY)
def annotation_directive(world):
    bucket = source(world)
    for directive in ("COPY", "EXCLUDE"):
        answered(copy(world, bucket, bucket + "/k", {"x-amz-object-annotation-directive": directive}), 200)


@case("CopyObject", "the storage class is not copied: STANDARD unless the request names one", COPY)
def class_not_copied(world):
    bucket = source(world, StorageClass="STANDARD_IA")
    answered(copy(world, bucket, bucket + "/k"), 200)
    equal(head(world, bucket).get("StorageClass"), None, "class of the copy")
    answered(copy(world, bucket, bucket + "/k", {"x-amz-storage-class": "ONEZONE_IA"}), 200)
    equal(head(world, bucket).get("StorageClass"), "ONEZONE_IA", "class of the copy")


@case("CopyObject", "the website redirect is not copied", COPY)
def redirect_not_copied(world):
    bucket = source(world, WebsiteRedirectLocation="/elsewhere")
    equal(head(world, bucket, "k")["WebsiteRedirectLocation"], "/elsewhere", "of the source")
    answered(copy(world, bucket, bucket + "/k"), 200)
    equal(head(world, bucket).get("WebsiteRedirectLocation"), None, "of the copy")


# ---- onto itself ----

@case("CopyObject", "onto itself without a change is 400 InvalidRequest", COPY)
def onto_itself(world):
    bucket = source(world)
    answered(copy(world, bucket, bucket + "/k", key="k"), 400, "InvalidRequest")


CHANGES = [("new metadata", {"x-amz-metadata-directive": "REPLACE", "x-amz-meta-a": "b"}),
           ("a storage class", {"x-amz-storage-class": "STANDARD_IA"}),
           ("a website redirect", {"x-amz-website-redirect-location": "/a"}),
           ("a checksum algorithm", {"x-amz-checksum-algorithm": "SHA256"})]
for NAME, HEADERS in CHANGES:
    @case("CopyObject", f"onto itself with {NAME} changes the object in place", COPY)
    def onto_itself_changed(world, headers=HEADERS):
        bucket = source(world)
        answered(copy(world, bucket, bucket + "/k", headers, "k"), 200)
        equal(content(world, bucket, "k"), b"source", "content")


# ---- delete markers ----

@case("CopyObject", "a source whose current version is a delete marker is 404 NoSuchKey", COPY)
def marker_as_source(world):
    bucket = world.bucket(versioning="Enabled")
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    marker = world.s3.delete_object(Bucket=bucket, Key="k")["VersionId"]
    answered(copy(world, bucket, bucket + "/k"), 404, "NoSuchKey")
    answered(copy(world, bucket, f"{bucket}/k?versionId={marker}"), 400, "InvalidRequest")


@case("CopyObject", "a delete marker named by its versionId is 400 InvalidRequest", COPY)
def marker_by_id_as_source(world):
    bucket = world.bucket(versioning="Enabled")
    marker = world.s3.delete_object(Bucket=bucket, Key="k")["VersionId"]
    answered(copy(world, bucket, f"{bucket}/k?versionId={marker}"), 400, "InvalidRequest")


@case("CopyObject", "versionId=null copies the null version", COPY)
def null_as_source(world):
    bucket = source(world, b"null version")
    world.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"newer")
    got = answered(copy(world, bucket, f"{bucket}/k?versionId=null"), 200)
    equal(("x-amz-copy-source-version-id" in got.headers, content(world, bucket)), (False, b"null version"), "source")


@case("CopyObject", "from a bucket without versioning there is no x-amz-copy-source-version-id", COPY)
def no_source_version(world):
    bucket = source(world)
    equal("x-amz-copy-source-version-id" in copy(world, bucket, bucket + "/k").headers, False, "header")


# ---- conditions of the source ----

def http_date(when):
    return when.strftime("%a, %d %b %Y %H:%M:%S GMT")


@case("CopyObject", "all combinations of the four x-amz-copy-source-if-* headers: what is 304 on a read is 412 here", COPY)
def source_conditions(world):
    bucket = source(world)
    modified = head(world, bucket, "k")["LastModified"]
    same, before = http_date(modified), http_date(modified - datetime.timedelta(minutes=1))
    tag = hashlib.md5(b"source").hexdigest()
    given = [("if-match", tag, "no"), ("if-unmodified-since", same, before), ("if-none-match", "no", tag),
             ("if-modified-since", before, same)]
    for holds in itertools.product((None, True, False), repeat=4):
        headers = {"x-amz-copy-source-" + name: good if wish else bad for (name, good, bad), wish in zip(given, holds)
                   if wish is not None}
        match, unmodified, none_match, changed = holds
        fails = match is False or (match is None and unmodified is False) or none_match is False or \
            (none_match is None and changed is False)
        got = copy(world, bucket, bucket + "/k", headers)
        equal((got.status, got.code), (412, "PreconditionFailed") if fails else (200, ""), f"answer to {headers}")


@case("CopyObject", "x-amz-source-expected-bucket-owner of another account is 403 AccessDenied", COPY)
def source_owner(world):
    bucket = source(world)
    answered(copy(world, bucket, bucket + "/k", {"x-amz-source-expected-bucket-owner": "999999999999"}), 403, "AccessDenied")


# ---- data ----

def multipart(world, bucket, key, parts):
    target = {"Bucket": bucket, "Key": key}
    upload = world.s3.create_multipart_upload(**target)["UploadId"]
    done = [{"PartNumber": n, "ETag": world.s3.upload_part(**target, UploadId=upload, PartNumber=n, Body=part)["ETag"]}
            for n, part in enumerate(parts, 1)]
    return world.s3.complete_multipart_upload(**target, UploadId=upload, MultipartUpload={"Parts": done})


@case("CopyObject", "the copy of a multipart object is a single part: its ETag is the MD5 of the content", COPY)
def copy_of_multipart(world):
    bucket = world.bucket()
    parts = [b"a" * 5 * MIB, b"bbb"]
    true(multipart(world, bucket, "k", parts)["ETag"].endswith('-2"'), "the source's ETag")
    got = world.s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/k")["CopyObjectResult"]
    equal(got["ETag"], f'"{hashlib.md5(b"".join(parts)).hexdigest()}"', "ETag")
    equal(hashlib.md5(content(world, bucket)).hexdigest(), got["ETag"].strip('"'), "content")


@case("CopyObject", "the copy stays when its source is deleted or overwritten", COPY)
def copy_is_its_own(world):
    body = bytes(range(256)) * 4096
    bucket = source(world, body)
    answered(copy(world, bucket, bucket + "/k"), 200)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"other")
    world.s3.delete_object(Bucket=bucket, Key="k")
    equal(hashlib.md5(content(world, bucket)).hexdigest(), hashlib.md5(body).hexdigest(), "content")


@case("CopyObject", "an empty object", COPY)
def copy_empty(world):
    bucket = source(world, b"")
    answered(copy(world, bucket, bucket + "/k"), 200)
    equal(head(world, bucket)["ContentLength"], 0, "length")


@case("CopyObject", "a body is 400 UnexpectedContent", "API_CopyObject")
def copy_with_body(world):
    bucket = source(world)
    got = world.raw.request("PUT", f"/{bucket}/copy", body=b"x", headers={"x-amz-copy-source": bucket + "/k"})
    answered(got, 400, "UnexpectedContent")


# ---- parts ----

def begin(world, bucket, key="copy"):
    return world.s3.create_multipart_upload(Bucket=bucket, Key=key)["UploadId"]


def copy_part(world, bucket, upload, headers, number=1, key="copy"):
    headers = {"x-amz-copy-source": f"{bucket}/k", **headers}
    return world.raw.request("PUT", f"/{bucket}/{key}", f"partNumber={number}&uploadId={upload}", headers=headers)


@case("UploadPartCopy", "without a range the whole source becomes the part", PART)
def part_of_whole(world):
    bucket = source(world, b"0123456789")
    got = answered(copy_part(world, bucket, begin(world, bucket), {}), 200)
    equal((got.value("ETag"), "T" in got.value("LastModified")), (f'"{hashlib.md5(b"0123456789").hexdigest()}"', True), "result")


@case("UploadPartCopy", "E25: the answer has a checksum where the upload has an algorithm, and else none", PART)
def part_checksum(world):
    bucket = source(world, b"0123456789")
    algorithm = {"ChecksumAlgorithm": "CRC64NVME"}
    named = world.s3.create_multipart_upload(Bucket=bucket, Key="copy", **algorithm)["UploadId"]
    equal(["<Checksum" in answered(copy_part(world, bucket, upload, {}), 200).body.decode() for upload in (begin(world, bucket), named)],
          [False, True], "checksums")


RANGES = [("bytes=0-9", b"0123456789"), ("bytes=0-0", b"0"), ("bytes=3-5", b"345"), ("bytes=9-9", b"9")]
for RANGE, WANTED in RANGES:
    @case("UploadPartCopy", f"x-amz-copy-source-range {RANGE} of ten bytes", PART, "AWS allows a range only of sources over 5 MB")
    def part_range(world, text=RANGE, wanted=WANTED):
        bucket = source(world, b"0123456789")
        got = answered(copy_part(world, bucket, begin(world, bucket), {"x-amz-copy-source-range": text}), 200)
        equal(got.value("ETag"), f'"{hashlib.md5(wanted).hexdigest()}"', "ETag")


BAD_RANGES = [("bytes=0-", "InvalidArgument"), ("bytes=-3", "InvalidArgument"), ("0-3", "InvalidArgument"),
              ("bytes=3-1", "InvalidArgument"),
              ("bytes=0-1,3-4", "InvalidArgument"), ("bytes=0-10", "InvalidArgument"), ("bytes=10-10", "InvalidArgument")]  # the last two: B13
for RANGE, CODE in BAD_RANGES:
    @case("UploadPartCopy", f"x-amz-copy-source-range {RANGE} of ten bytes is 400 {CODE}", PART)
    def bad_part_range(world, text=RANGE, code=CODE):
        bucket = source(world, b"0123456789")
        got = answered(copy_part(world, bucket, begin(world, bucket), {"x-amz-copy-source-range": text}), 400, code)
        equal((got.value("ArgumentName"), got.value("ArgumentValue")), ("x-amz-copy-source-range", text), "elements")


@case("UploadPartCopy", "of an upload that is not there is 404 NoSuchUpload", PART)
def part_of_no_upload(world):
    answered(copy_part(world, source(world), "0" * 32, {}), 404, "NoSuchUpload")


@case("UploadPartCopy", "a part number outside 1 to 10000 is 400 InvalidArgument", PART)
def part_number_of_copy(world):
    bucket = source(world)
    for number in (0, 10001):
        answered(copy_part(world, bucket, begin(world, bucket), {}, number), 400, "InvalidArgument")


@case("UploadPartCopy", "a condition of the source that does not hold is 412 PreconditionFailed", PART)
def part_condition(world):
    bucket = source(world)
    upload = begin(world, bucket)
    answered(copy_part(world, bucket, upload, {"x-amz-copy-source-if-match": "no"}), 412, "PreconditionFailed")
    answered(copy_part(world, bucket, upload, {"x-amz-copy-source-if-none-match": hashlib.md5(b"source").hexdigest()}), 412,
             "PreconditionFailed")


@case("UploadPartCopy", "of an older version, with x-amz-copy-source-version-id", PART)
def part_of_version(world):
    bucket = world.bucket(versioning="Enabled")
    old = world.s3.put_object(Bucket=bucket, Key="k", Body=b"old")["VersionId"]
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"new")
    got = answered(copy_part(world, bucket, begin(world, bucket), {"x-amz-copy-source": f"{bucket}/k?versionId={old}"}), 200)
    equal((got.headers["x-amz-copy-source-version-id"], got.value("ETag")), (old, f'"{hashlib.md5(b"old").hexdigest()}"'), "source")


@case("UploadPartCopy", "parts copied from ranges and parts uploaded make one object", PART)
def mixed_parts(world):
    body = bytes(range(256)) * 4096 * 6
    bucket = source(world, body)
    upload = begin(world, bucket)
    first = copy_part(world, bucket, upload, {"x-amz-copy-source-range": f"bytes=0-{5 * MIB - 1}"}).value("ETag")
    last = world.s3.upload_part(Bucket=bucket, Key="copy", UploadId=upload, PartNumber=2, Body=b"end")["ETag"]
    world.s3.complete_multipart_upload(Bucket=bucket, Key="copy", UploadId=upload, MultipartUpload={
        "Parts": [{"PartNumber": 1, "ETag": first}, {"PartNumber": 2, "ETag": last}]})
    equal(hashlib.md5(content(world, bucket)).hexdigest(), hashlib.md5(body[:5 * MIB] + b"end").hexdigest(), "content")


@case("CopyObject", "a date of x-amz-copy-source-if-(un)modified-since that cannot be read is 400 InvalidArgument: nothing is copied",
      "Choice")
def unreadable_date(world):
    bucket = world.bucket()
    world.raw.put(bucket, "source", b"x")
    for name in ("modified", "unmodified"):
        headers = {"x-amz-copy-source": f"{bucket}/source", f"x-amz-copy-source-if-{name}-since": "yesterday"}
        answered(world.raw.request("PUT", f"/{bucket}/k", headers=headers), 400, "InvalidArgument")
    answered(world.raw.request("HEAD", f"/{bucket}/k"), 404)
