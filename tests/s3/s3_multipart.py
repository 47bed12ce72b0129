"""Multipart uploads: create, parts, Complete and its checks, Abort, and the two listings of them."""
import base64
import hashlib
import json
import zlib

from tests.s3.access_cases import anonymous
from tests.s3.s3_world import answered, case, equal, refused, true

CREATE, PART, COMPLETE = "API_CreateMultipartUpload", "API_UploadPart", "API_CompleteMultipartUpload"
ABORT, PARTS, LIMITS = "API_AbortMultipartUpload", "API_ListParts", "userguide/qfacts"
MIB = 1 << 20
BIG = b"a" * 5 * MIB  # the least that a part before the last may have


class Upload:
    """One upload of the key `k` in a bucket of its own."""

    def __init__(self, world, bucket=None, **options):
        self.world, self.bucket = world, bucket or world.bucket()
        self.target = {"Bucket": self.bucket, "Key": "k"}
        self.id = world.s3.create_multipart_upload(**self.target, **options)["UploadId"]
        self.done = []

    def part(self, number, body, **options):
        got = self.world.s3.upload_part(**self.target, UploadId=self.id, PartNumber=number, Body=body, **options)
        self.done.append((number, got["ETag"]))
        return got["ETag"]

    def raw(self, method, query="", body=b"", headers=None, path=None):
        return self.world.raw.request(method, path or f"/{self.bucket}/k", query or "uploadId=" + self.id, body, headers)

    def complete(self, parts=None, headers=None, extra=""):
        """parts: [(number, etag)]; default: those that were uploaded."""
        listed = "".join(f"<Part><PartNumber>{n}</PartNumber><ETag>{tag}</ETag>{extra}</Part>"
                         for n, tag in (self.done if parts is None else parts))
        return self.raw("POST", body=f"<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>".encode(), headers=headers)

    def content(self):
        return self.world.s3.get_object(**self.target)["Body"].read()


# ---- create ----

@case("CreateMultipartUpload", "answers Bucket, Key and UploadId", CREATE)
def create(world):
    bucket = world.bucket()
    got = answered(world.raw.request("POST", f"/{bucket}/a%20b", "uploads="), 200)
    equal((got.value("Bucket"), got.value("Key"), bool(got.value("UploadId"))), (bucket, "a b", True), "elements")


@case("CreateMultipartUpload", "metadata, headers and storage class of the object are those given here", CREATE)
def create_with_properties(world):
    upload = Upload(world, Metadata={"a": "b"}, ContentType="text/css", CacheControl="private", StorageClass="STANDARD_IA")
    upload.part(1, b"x")
    answered(upload.complete(headers={"x-amz-meta-a": "other", "Content-Type": "text/xml"}), 200)
    got = world.s3.head_object(**upload.target)
    equal((got["Metadata"], got["ContentType"], got["CacheControl"], got["StorageClass"]),
          ({"a": "b"}, "text/css", "private", "STANDARD_IA"), "properties")


@case("CreateMultipartUpload", "the key appears only with CompleteMultipartUpload", "userguide/mpuoverview")
def nothing_before_complete(world):
    upload = Upload(world)
    upload.part(1, b"x")
    refused("NoSuchKey", 404, world.s3.get_object, **upload.target)
    answered(upload.complete(), 200)
    equal(upload.content(), b"x", "content")


@case("CreateMultipartUpload", "several uploads of one key at once: the last Complete wins", "userguide/mpuoverview")
def uploads_side_by_side(world):
    one = Upload(world)
    two = Upload(world, one.bucket)
    one.part(1, b"one")
    two.part(1, b"two")
    answered(two.complete(), 200)
    answered(one.complete(), 200)
    equal((one.id != two.id, one.content()), (True, b"one"), "ids and content")


@case("CreateMultipartUpload", "in a bucket that is not there is 404 NoSuchBucket", CREATE)
def create_nowhere(world):
    refused("NoSuchBucket", 404, world.s3.create_multipart_upload, Bucket="case-not-there", Key="k")


@case("CreateMultipartUpload", "user metadata over 2 KB is 400 MetadataTooLarge", "userguide/UsingMetadata")
def create_too_much_metadata(world):
    refused("MetadataTooLarge", 400, world.s3.create_multipart_upload, Bucket=world.bucket(), Key="k", Metadata={"a": "b" * 2048})


# ---- parts ----

@case("UploadPart", "answers the MD5 of the part as its ETag", PART)
def part_etag(world):
    equal(Upload(world).part(1, b"part"), f'"{hashlib.md5(b"part").hexdigest()}"', "ETag")


@case("UploadPart", "without partNumber it is 405 MethodNotAllowed, without uploadId 400 InvalidArgument", PART)
def part_incomplete(world):
    upload = Upload(world)
    path = f"/{upload.bucket}/k"
    answered(world.raw.request("PUT", path, "uploadId=" + upload.id, b"x"), 405, "MethodNotAllowed")
    answered(world.raw.request("PUT", path, "partNumber=1", b"x"), 400, "InvalidArgument")


@case("UploadPart", "the same number again replaces the part", PART)
def part_replaced(world):
    upload = Upload(world)
    old = upload.part(1, b"old")
    new = upload.part(1, b"new")
    answered(upload.complete([(1, old)]), 400, "InvalidPart")
    answered(upload.complete([(1, new)]), 200)
    equal(upload.content(), b"new", "content")


for NUMBER in ("0", "10001", "-1", "x", "", "1.5"):
    @case("UploadPart", f"partNumber={NUMBER} is 400 InvalidArgument", LIMITS)
    def bad_part_number(world, number=NUMBER):
        upload = Upload(world)
        got = answered(upload.raw("PUT", f"partNumber={number}&uploadId={upload.id}", b"x"), 400, "InvalidArgument")
        equal(got.value("ArgumentName"), "partNumber", "ArgumentName")


@case("UploadPart", "part numbers from 1 to 10000 in any order, with gaps", LIMITS)
def part_numbers(world):
    upload = Upload(world)
    last, first = upload.part(10000, b"last"), upload.part(7, BIG)
    answered(upload.complete([(7, first), (10000, last)]), 200)
    equal(upload.content()[-5:], b"alast", "the end")


for NAME, ID in (("unknown", "0" * 32), ("of another form", "no-upload"), ("empty", "")):
    @case("UploadPart", f"an upload id that is {NAME} is 404 NoSuchUpload", PART)
    def part_of_nothing(world, upload_id=ID):
        upload = Upload(world)
        answered(upload.raw("PUT", f"partNumber=1&uploadId={upload_id}", b"x"), 404, "NoSuchUpload")


@case("UploadPart", "the upload of another key is 404 NoSuchUpload", PART)
def part_of_another_key(world):
    upload = Upload(world)
    answered(upload.raw("PUT", f"partNumber=1&uploadId={upload.id}", b"x", path=f"/{upload.bucket}/other"), 404, "NoSuchUpload")


@case("UploadPart", "more than 5 GiB is 400 EntityTooLarge, before the body is sent", LIMITS)
def part_too_large(world):
    upload = Upload(world)
    raw = world.raw
    headers = raw.sign("PUT", f"/{upload.bucket}/k", f"partNumber=1&uploadId={upload.id}",
                       {"content-length": str((5 << 30) + 1), "expect": "100-continue"}, "UNSIGNED-PAYLOAD")
    got = answered(raw.raw(raw.head("PUT", f"/{upload.bucket}/k?partNumber=1&uploadId={upload.id}", headers), "PUT"), 400, "EntityTooLarge")
    equal((got.value("ProposedSize"), got.value("MaxSizeAllowed")), (str((5 << 30) + 1), str(5 << 30)), "elements")


@case("UploadPart", "a wrong Content-MD5 is 400 BadDigest, and the part is not kept", PART)
def part_bad_md5(world):
    upload = Upload(world)
    answered(upload.raw("PUT", f"partNumber=1&uploadId={upload.id}", b"x", {"Content-MD5": "1B2M2Y8AsgTpgAmY7PhCfg=="}), 400, "BadDigest")
    equal("Parts" in world.s3.list_parts(**upload.target, UploadId=upload.id), False, "parts")


# ---- complete ----

@case("CompleteMultipartUpload", "answers Location, Bucket, Key and the ETag: MD5 of the parts' MD5s, '-' and their count", COMPLETE)
def complete(world):
    upload = Upload(world)
    upload.part(1, BIG)
    upload.part(2, b"bbb")
    got = answered(upload.complete(), 200)
    equal((got.value("Bucket"), got.value("Key"), got.value("ETag")), (upload.bucket, "k", '"06a6ca67e53064f3f30a42ee29a62f5d-2"'),
          "elements")
    equal(got.value("Location"), f"{world.server.url}/{upload.bucket}/k", "Location")


@case("CompleteMultipartUpload", "Location is the address by which the object was asked for: virtual-hosted style", COMPLETE)
def complete_location(world):
    upload = Upload(world)
    host = f"{upload.bucket}.s3.cairn.test"
    text = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{upload.part(1, b'x')}</ETag></Part></CompleteMultipartUpload>"
    got = answered(world.raw.request("POST", "/k", "uploadId=" + upload.id, text.encode(), {"host": host}), 200)
    equal(got.value("Location"), f"http://{host}/k", "Location")


@case("CompleteMultipartUpload", "an object of one part has an ETag that ends in -1", COMPLETE)
def complete_one(world):
    upload = Upload(world)
    upload.part(1, b"x")
    equal(upload.complete().value("ETag"), f'"{hashlib.md5(hashlib.md5(b"x").digest()).hexdigest()}-1"', "ETag")


@case("CompleteMultipartUpload", "ETags of parts are taken with and without quotes", COMPLETE)
def complete_bare_etag(world):
    upload = Upload(world)
    answered(upload.complete([(1, upload.part(1, b"x").strip('"'))]), 200)


@case("CompleteMultipartUpload", "parts that are not listed are left out", COMPLETE)
def complete_some(world):
    upload = Upload(world)
    upload.part(1, b"one")
    two = upload.part(2, b"two")
    answered(upload.complete([(2, two)]), 200)
    equal(upload.content(), b"two", "content")


BODIES = [("E19: no part", "<CompleteMultipartUpload></CompleteMultipartUpload>", "InvalidRequest"),
          ("a part without ETag", "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber></Part></CompleteMultipartUpload>",
           "MalformedXML"),
          ("another root", "<Complete></Complete>", "MalformedXML"), ("broken XML", "<CompleteMultipartUpload>", "MalformedXML"),
          ("E19: no body", "", "InvalidRequest"),
          ("part number 0", "<CompleteMultipartUpload><Part><PartNumber>0</PartNumber><ETag>x</ETag></Part></CompleteMultipartUpload>",
           "InvalidArgument")]
for NAME, TEXT, CODE in BODIES:
    @case("CompleteMultipartUpload", f"{NAME} is 400 {CODE}", COMPLETE)
    def complete_body(world, text=TEXT, code=CODE):
        upload = Upload(world)
        upload.part(1, b"x")
        answered(upload.raw("POST", body=text.encode()), 400, code)


@case("CompleteMultipartUpload", "E19: without a part list, an upload that is not there is 404 NoSuchUpload", COMPLETE)
def complete_no_list(world):
    upload = Upload(world)
    upload.part(1, b"x")
    answered(upload.complete(), 200)
    for body in (b"", b"<CompleteMultipartUpload/>"):
        answered(upload.raw("POST", body=body), 404, "NoSuchUpload")
        answered(upload.raw("POST", "uploadId=" + "0" * 32, body), 404, "NoSuchUpload")


@case("CompleteMultipartUpload", "numbers that do not ascend are 400 InvalidPartOrder", COMPLETE)
def complete_order(world):
    upload = Upload(world)
    one, two = upload.part(1, BIG), upload.part(2, b"x")
    answered(upload.complete([(2, two), (1, one)]), 400, "InvalidPartOrder")
    answered(upload.complete([(1, one), (1, one)]), 400, "InvalidPartOrder")
    answered(upload.complete([(1, one), (2, two)]), 200)


@case("CompleteMultipartUpload", "a part that was never uploaded is 400 InvalidPart", COMPLETE)
def complete_missing(world):
    upload = Upload(world)
    tag = upload.part(1, b"x")
    got = answered(upload.complete([(3, tag)]), 400, "InvalidPart")
    equal((got.value("PartNumber"), got.value("UploadId")), ("3", upload.id), "elements")


@case("CompleteMultipartUpload", "an ETag that is not the part's is 400 InvalidPart", COMPLETE)
def complete_wrong_etag(world):
    upload = Upload(world)
    upload.part(1, b"x")
    answered(upload.complete([(1, hashlib.md5(b"y").hexdigest())]), 400, "InvalidPart")


@case("CompleteMultipartUpload", "a part under 5 MiB that is not the last is 400 EntityTooSmall", COMPLETE)
def complete_small(world):
    upload = Upload(world)
    upload.part(1, BIG[1:])
    upload.part(2, b"x")
    got = answered(upload.complete(), 400, "EntityTooSmall")
    equal((got.value("ProposedSize"), got.value("MinSizeAllowed"), got.value("PartNumber")), (str(5 * MIB - 1), str(5 * MIB), "1"),
          "elements")


@case("CompleteMultipartUpload", "the last part may be empty", "Choice")
def complete_empty_last(world):
    upload = Upload(world)
    upload.part(1, b"")
    answered(upload.complete(), 200)
    equal(upload.content(), b"", "content")


@case("CompleteMultipartUpload", "x-amz-mp-object-size that is not the size is 400 InvalidRequest", COMPLETE)
def complete_size(world):
    upload = Upload(world)
    upload.part(1, b"123")
    answered(upload.complete(headers={"x-amz-mp-object-size": "4"}), 400, "InvalidRequest")
    answered(upload.complete(headers={"x-amz-mp-object-size": "-1"}), 400, "InvalidRequest")  # B9
    answered(upload.complete(headers={"x-amz-mp-object-size": "3"}), 200)


@case("CompleteMultipartUpload", "sent again it gets the same answer", COMPLETE)
def complete_twice(world):
    upload = Upload(world, world.bucket(versioning="Enabled"))
    upload.part(1, b"x")
    one, two = upload.complete(), upload.complete()
    equal((two.status, two.value("ETag"), two.headers["x-amz-version-id"]),
          (200, one.value("ETag"), one.headers["x-amz-version-id"]), "answer")
    equal(len(world.s3.list_object_versions(Bucket=upload.bucket)["Versions"]), 1, "versions")


@case("CompleteMultipartUpload", "A10: sent again it is 404 NoSuchUpload once its object was deleted; the answer has no checksum", COMPLETE)
def complete_twice_deleted(world):
    for versioning in (None, "Enabled"):
        upload = Upload(world, world.bucket(versioning=versioning))
        upload.part(1, b"x")
        equal(answered(upload.complete(), 200).value("ChecksumType"), "FULL_OBJECT", "the first answer")
        got = answered(upload.complete(), 200)
        equal((got.value("ChecksumType"), got.value("ChecksumCRC64NVME")), ("", ""), "the second answer")
        version = {"VersionId": got.headers["x-amz-version-id"]} if versioning else {}
        world.s3.delete_object(**upload.target, **version)
        answered(upload.complete(), 404, "NoSuchUpload")


@case("CompleteMultipartUpload", "sent again with another list is 404 NoSuchUpload", COMPLETE)
def complete_twice_differently(world):
    upload = Upload(world)
    upload.part(1, b"x")
    answered(upload.complete(), 200)
    answered(upload.complete([(1, hashlib.md5(b"y").hexdigest())]), 404, "NoSuchUpload")


@case("CompleteMultipartUpload", "afterwards the upload takes no part and lists none (404), and an abort removes nothing", COMPLETE)
def after_complete(world):
    upload = Upload(world)
    upload.part(1, b"x")
    answered(upload.complete(), 200)
    answered(upload.raw("PUT", f"partNumber=1&uploadId={upload.id}", b"x"), 404, "NoSuchUpload")
    answered(upload.raw("GET"), 404, "NoSuchUpload")
    answered(upload.raw("DELETE"), 204)
    answered(upload.complete(), 200)  # which it is only while the object exists


@case("CompleteMultipartUpload", "of an upload that is not there is 404 NoSuchUpload", COMPLETE)
def complete_nothing(world):
    upload = Upload(world)
    tag = upload.part(1, b"x")
    upload.id = "0" * 32
    answered(upload.complete([(1, tag)]), 404, "NoSuchUpload")


# ---- checksums of parts ----

def crc32(body):
    return base64.b64encode(zlib.crc32(body).to_bytes(4, "big")).decode()


@case("CreateMultipartUpload", "x-amz-checksum-algorithm is echoed, with the type that it implies", CREATE)
def create_algorithm(world):
    got = world.s3.create_multipart_upload(Bucket=world.bucket(), Key="k", ChecksumAlgorithm="CRC32")
    headers = got["ResponseMetadata"]["HTTPHeaders"]
    equal((headers.get("x-amz-checksum-algorithm"), headers.get("x-amz-checksum-type")), ("CRC32", "COMPOSITE"), "headers")


@case("UploadPart", "without the checksum of a COMPOSITE upload is 400 InvalidRequest", "Choice")
def part_without_checksum(world):
    upload = Upload(world, ChecksumAlgorithm="SHA256")
    answered(upload.raw("PUT", f"partNumber=1&uploadId={upload.id}", b"x"), 400, "InvalidRequest")


@case("CompleteMultipartUpload", "of a COMPOSITE upload must list each part's checksum: 400 InvalidRequest", COMPLETE)
def complete_without_checksums(world):
    upload = Upload(world, ChecksumAlgorithm="CRC32")
    answered(upload.raw("PUT", f"partNumber=1&uploadId={upload.id}", b"x", {"x-amz-checksum-crc32": crc32(b"x")}), 200)
    tag = hashlib.md5(b"x").hexdigest()
    answered(upload.complete([(1, tag)]), 400, "InvalidRequest")
    answered(upload.complete([(1, tag)], extra=f"<ChecksumCRC32>{crc32(b'y')}</ChecksumCRC32>"), 400, "InvalidPart")
    got = answered(upload.complete([(1, tag)], extra=f"<ChecksumCRC32>{crc32(b'x')}</ChecksumCRC32>"), 200)
    equal((got.value("ChecksumType"), got.value("ChecksumCRC32")[-2:]), ("COMPOSITE", "-1"), "checksum")


# ---- abort ----

@case("AbortMultipartUpload", "204; the upload and its parts are gone", ABORT)
def abort(world):
    upload = Upload(world)
    upload.part(1, b"x")
    answered(upload.raw("DELETE"), 204)
    answered(upload.raw("GET"), 404, "NoSuchUpload")
    answered(upload.complete(), 404, "NoSuchUpload")
    equal("Uploads" in world.s3.list_multipart_uploads(Bucket=upload.bucket), False, "uploads")


@case("AbortMultipartUpload", "of an upload that is not there is 404 NoSuchUpload", ABORT)
def abort_nothing(world):
    upload = Upload(world)
    answered(upload.raw("DELETE"), 204)
    answered(upload.raw("DELETE"), 404, "NoSuchUpload")


@case("AbortMultipartUpload", "x-amz-if-match-initiated-time: another time is 412, the upload's own aborts, and again is 204", ABORT,
      "AWS has it for directory buckets only")
def abort_by_time(world):
    upload = Upload(world)
    started = world.s3.list_multipart_uploads(Bucket=upload.bucket)["Uploads"][0]["Initiated"]
    name = "x-amz-if-match-initiated-time"
    answered(upload.raw("DELETE", headers={name: "Thu, 01 Jan 2015 00:00:00 GMT"}), 412, "PreconditionFailed")
    for _ in range(2):
        answered(upload.raw("DELETE", headers={name: started.strftime("%a, %d %b %Y %H:%M:%S GMT")}), 204)


@case("DeleteBucket", "uploads in progress do not keep a bucket", "Choice")
def bucket_with_uploads(world):
    upload = Upload(world)
    upload.part(1, b"x")
    world.s3.delete_bucket(Bucket=upload.bucket)


# ---- ListParts ----

@case("ListParts", "parts ascend, with size, ETag, time, storage class, owner and initiator", PARTS)
def list_parts(world):
    upload = Upload(world)
    upload.part(3, b"333")
    upload.part(1, b"1")
    got = world.s3.list_parts(**upload.target, UploadId=upload.id)
    equal([(p["PartNumber"], p["Size"], p["ETag"]) for p in got["Parts"]],
          [(1, 1, f'"{hashlib.md5(b"1").hexdigest()}"'), (3, 3, f'"{hashlib.md5(b"333").hexdigest()}"')], "parts")
    equal((got["Bucket"], got["Key"], got["UploadId"], got["StorageClass"], got["IsTruncated"], got["MaxParts"], got["PartNumberMarker"]),
          (upload.bucket, "k", upload.id, "STANDARD", False, 1000, 0), "head")
    true(got["Owner"]["ID"] and got["Initiator"]["ID"] and got["Parts"][0]["LastModified"], "owner, initiator, time")


@case("ListParts", "B25: without credentials an upload that is not there is 403, whatever the bucket allows", PARTS)
def list_parts_anonymous(world):
    bucket = world.bucket()
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]}
    world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    refused("AccessDenied", 403, anonymous(world).list_parts, Bucket=bucket, Key="k", UploadId="0" * 32)
    refused("NoSuchUpload", 404, world.s3.list_parts, Bucket=bucket, Key="k", UploadId="0" * 32)


@case("ListParts", "max-parts cuts pages, and part-number-marker goes on after them", PARTS)
def list_parts_pages(world):
    upload = Upload(world)
    for number in (2, 4, 6, 8, 10):
        upload.part(number, b"x")
    seen, marker = [], 0
    while True:
        page = world.s3.list_parts(**upload.target, UploadId=upload.id, MaxParts=2, PartNumberMarker=marker)
        seen.append([p["PartNumber"] for p in page["Parts"]])
        if not page["IsTruncated"]:
            break
        marker = page["NextPartNumberMarker"]
    equal(seen, [[2, 4], [6, 8], [10]], "pages")


@case("ListParts", "max-parts that is not a number from 0 on is 400 InvalidArgument", PARTS)
def list_parts_bad_max(world):
    upload = Upload(world)
    for text in ("-1", "x"):
        answered(upload.raw("GET", f"uploadId={upload.id}&max-parts={text}"), 400, "InvalidArgument")


@case("ListParts", "part-number-marker that is not a number is 400 InvalidArgument", PARTS)
def list_parts_bad_marker(world):
    upload = Upload(world)
    answered(upload.raw("GET", f"uploadId={upload.id}&part-number-marker=x"), 400, "InvalidArgument")


# ---- reading parts ----

@case("GetObject", "partNumber is that part: 206 with its range and x-amz-mp-parts-count", "API_GetObject")
def get_part(world):
    upload = Upload(world)
    upload.part(1, BIG)
    upload.part(2, b"bbb")
    answered(upload.complete(), 200)
    got = world.s3.get_object(**upload.target, PartNumber=2)
    equal((got["ResponseMetadata"]["HTTPStatusCode"], got["Body"].read(), got["PartsCount"], got["ContentRange"]),
          (206, b"bbb", 2, f"bytes {5 * MIB}-{5 * MIB + 2}/{5 * MIB + 3}"), "part")


@case("GetObject", "partNumber beyond the parts is 416 InvalidPartNumber", "API_GetObject")
def get_no_part(world):
    upload = Upload(world)
    upload.part(1, b"x")
    answered(upload.complete(), 200)
    answered(upload.raw("GET", "partNumber=2"), 416, "InvalidPartNumber")


@case("GetObject", "A3: partNumber counts the parts of the finished object, whatever numbers they were uploaded under", "API_GetObject")
def get_part_of_gaps(world):
    upload = Upload(world)
    upload.part(2, BIG)
    upload.part(5, b"bbb")
    answered(upload.complete(), 200)
    equal(world.s3.head_object(**upload.target, PartNumber=1)["ContentLength"], 5 * MIB, "the first")
    equal(answered(upload.raw("GET", "partNumber=2"), 206).body, b"bbb", "the second")
    for number in (3, 5):
        got = answered(upload.raw("GET", f"partNumber={number}"), 416, "InvalidPartNumber")
        equal(got.value("ActualPartCount"), "2", "ActualPartCount")


for operation, method in (("GetObject", "GET"), ("HeadObject", "HEAD")):
    @case(operation, "E9: with checksum mode, the only part of an upload comes with the checksum of the object", f"API_{operation}")
    def get_only_part(world, method=method):
        upload = Upload(world)
        upload.part(1, b"bbb")
        answered(upload.complete(), 200)
        got = answered(upload.raw(method, "partNumber=1", headers={"x-amz-checksum-mode": "ENABLED"}), 206)
        equal((got.headers.get("x-amz-checksum-crc64nvme"), got.headers.get("x-amz-checksum-type")), ("T+DOAYWjqTs=", "FULL_OBJECT"),
              "checksum")


@case("GetObject", "partNumber together with Range is 400 InvalidRequest", "API_GetObject")
def get_part_and_range(world):
    bucket = world.bucket()
    world.raw.put(bucket, "k", b"x")
    answered(world.raw.request("GET", f"/{bucket}/k", "partNumber=1", headers={"Range": "bytes=0-0"}), 400, "InvalidRequest")


@case("HeadObject", "partNumber gives the size of that part", "API_HeadObject")
def head_part(world):
    upload = Upload(world)
    upload.part(1, BIG)
    upload.part(2, b"bbb")
    answered(upload.complete(), 200)
    got = world.s3.head_object(**upload.target, PartNumber=1)
    equal((got["ContentLength"], got["PartsCount"]), (5 * MIB, 2), "part")
