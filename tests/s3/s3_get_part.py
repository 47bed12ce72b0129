"""GetPart: the parts of an upload, while it is under way and once it has become an object."""
import hashlib
import json

from tests.s3.s3_world import answered, case, equal, true

PAGE = "API_GetPart"
FIRST = bytes(range(256)) * (5 << 12)  # 5 MiB, the least that is not the last part
LAST = b"the last part"


def begin(world, bucket, key="k", **more):
    return world.s3.create_multipart_upload(Bucket=bucket, Key=key, **more)["UploadId"]


def send(world, bucket, upload, number, body, key="k"):
    sent = world.s3.upload_part(Bucket=bucket, Key=key, UploadId=upload, PartNumber=number, Body=body)
    return {"PartNumber": number, "ETag": sent["ETag"]}


def complete(world, bucket, upload, parts, key="k"):
    return world.s3.complete_multipart_upload(Bucket=bucket, Key=key, UploadId=upload, MultipartUpload={"Parts": parts}).get("VersionId")


def part(world, bucket, upload, number, headers=None, key="k", client=None):
    return (client or world.raw).request("GET", f"/{bucket}/{key}", f"part=&partNumber={number}&uploadId={upload}", headers=headers)


def etag(body):
    return f'"{hashlib.md5(body).hexdigest()}"'


@case("GetPart", "a part that was uploaded is there while the upload is under way, and after it: IN_PROGRESS, COMPLETED", PAGE)
def before_and_after(world):
    bucket = world.bucket()
    upload = begin(world, bucket)
    parts = [send(world, bucket, upload, 1, FIRST), send(world, bucket, upload, 2, LAST)]
    for status in ("IN_PROGRESS", "COMPLETED"):
        for number, body in ((1, FIRST), (2, LAST)):
            got = answered(part(world, bucket, upload, number), 200)
            true(got.body == body, f"{status}: the bytes of part {number}")
            equal((got.headers["x-amz-multipart-upload-status"], got.headers["etag"], got.headers["content-length"]),
                  (status, etag(body), str(len(body))), f"part {number}")
        if status == "IN_PROGRESS":
            answered(world.raw.request("GET", f"/{bucket}/k"), 404, "NoSuchKey")
            complete(world, bucket, upload, parts)


@case("GetPart", "a part that is uploaded again is the new one", PAGE)
def replaced(world):
    bucket = world.bucket()
    upload = begin(world, bucket)
    for body in (b"before", b"after"):
        send(world, bucket, upload, 1, body)
        equal(answered(part(world, bucket, upload, 1), 200).body, body, "bytes")


@case("GetPart", "Range counts in the part: 206 with Content-Range, 416 beyond it", PAGE)
def ranges(world):
    bucket = world.bucket()
    upload = begin(world, bucket)
    parts = [send(world, bucket, upload, 1, FIRST), send(world, bucket, upload, 2, LAST)]
    for _ in range(2):
        for text, first, last in (("bytes=4-7", 4, 7), ("bytes=-4", 9, 12), ("bytes=4-", 4, 12)):
            got = answered(part(world, bucket, upload, 2, {"Range": text}), 206)
            equal((got.body, got.headers["content-range"]), (LAST[first:last + 1], f"bytes {first}-{last}/{len(LAST)}"), text)
        got = answered(part(world, bucket, upload, 1, {"Range": "bytes=5242870-"}), 206)
        equal(got.body, FIRST[-10:], "the end of the first part")
        refusal = answered(part(world, bucket, upload, 2, {"Range": "bytes=13-"}), 416, "InvalidRange")
        equal(refusal.value("ActualObjectSize"), str(len(LAST)), "ActualObjectSize")
        if parts:
            complete(world, bucket, upload, parts)
            parts = []


@case("GetPart", "x-amz-checksum-mode: the checksum that the part was uploaded with", PAGE)
def checksum(world):
    bucket = world.bucket()
    upload = begin(world, bucket, ChecksumAlgorithm="SHA256")
    sent = world.s3.upload_part(Bucket=bucket, Key="k", UploadId=upload, PartNumber=1, Body=LAST, ChecksumAlgorithm="SHA256")
    mode = {"x-amz-checksum-mode": "ENABLED"}
    for _ in range(2):
        got = answered(part(world, bucket, upload, 1, mode), 200)
        equal(got.headers["x-amz-checksum-sha256"], sent["ChecksumSHA256"], "checksum")
        true("x-amz-checksum-sha256" not in answered(part(world, bucket, upload, 1), 200).headers, "not asked for")
        true("x-amz-checksum-sha256" not in answered(part(world, bucket, upload, 1, {**mode, "Range": "bytes=0-1"}), 206).headers, "a range")
        if _ == 0:
            complete(world, bucket, upload, [{"PartNumber": 1, "ETag": sent["ETag"], "ChecksumSHA256": sent["ChecksumSHA256"]}])


@case("GetPart", "an unknown or aborted upload is 404 NoSuchUpload, a part that it has not is 404 NoSuchPart", PAGE)
def absent(world):
    bucket = world.bucket()
    upload = begin(world, bucket)
    first = send(world, bucket, upload, 1, LAST)
    answered(part(world, bucket, upload, 2), 404, "NoSuchPart")
    answered(part(world, bucket, upload, 1, key="other"), 404, "NoSuchUpload")
    answered(part(world, bucket, "unknown", 1), 404, "NoSuchUpload")
    answered(part(world, bucket, upload, 0), 400, "InvalidArgument")
    answered(part(world, bucket, upload, 10001), 400, "InvalidArgument")
    answered(part(world, "no-such-bucket-here", upload, 1), 404, "NoSuchBucket")
    complete(world, bucket, upload, [first])
    answered(part(world, bucket, upload, 2), 404, "NoSuchPart")
    answered(world.raw.request("DELETE", f"/{bucket}/k"), 204)
    answered(part(world, bucket, upload, 1), 404, "NoSuchUpload")
    upload = begin(world, bucket)
    send(world, bucket, upload, 1, LAST)
    world.s3.abort_multipart_upload(Bucket=bucket, Key="k", UploadId=upload)
    answered(part(world, bucket, upload, 1), 404, "NoSuchUpload")


@case("GetPart", "parts keep the numbers that they were uploaded under, also those of an older version", "Choice",
      differs="AWS does not serve parts of an upload whose numbers have gaps")
def gaps(world):
    bucket = world.bucket(versioning="Enabled")
    upload = begin(world, bucket)
    version = complete(world, bucket, upload, [send(world, bucket, upload, 2, FIRST), send(world, bucket, upload, 7, LAST)])
    world.raw.put(bucket, "k", b"newer")
    got = answered(part(world, bucket, upload, 7), 200)
    equal((got.body, got.headers["x-amz-version-id"]), (LAST, version), "part 7")
    answered(part(world, bucket, upload, 1), 404, "NoSuchPart")


def allow(world, bucket, user, *actions):
    world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": {"CanonicalUser": user.canonical_id}, "Action": list(actions), "Resource": f"arn:aws:s3:::{bucket}/*"}]}))


for VERSIONING, READ in ((None, "s3:GetObject"), ("Enabled", "s3:GetObjectVersion")):
    @case("GetPart", f"versioning {VERSIONING}: needs {READ}, and s3:GetIncompleteUpload while the upload is under way", PAGE)
    def permissions(world, versioning=VERSIONING, read=READ):
        user, bucket = world.user("alice"), world.bucket(versioning=versioning)
        upload = begin(world, bucket)
        first = send(world, bucket, upload, 1, LAST)
        answers = {}
        for status in ("under way", "finished"):
            for actions in ((read,), ("s3:GetIncompleteUpload",), (read, "s3:GetIncompleteUpload")):
                allow(world, bucket, user, *actions)
                answers[status, actions] = part(world, bucket, upload, 1, client=user.raw).status
            if status == "under way":
                complete(world, bucket, upload, [first])
        equal(list(answers.values()), [403, 403, 200, 200, 403, 200], str(answers))
