"""Quotas as clients of S3 meet them. The verbs, several gateways and rates: tests/quotas/quotas.py."""
import json

from tests.s3.s3_post_form import Form
from tests.s3.s3_world import answered, case, equal, refused, true

PART = b"p" * (5 << 20)


def limited(world, *limits, **options):
    bucket = world.bucket(**options)
    world.server.ask("quota", "set", "bucket", bucket, *limits)
    return bucket


def used(world, bucket):
    quota = world.server.ask("quota", "show", "bucket", bucket)["quotas"][0]
    return quota["bytes"], quota["objects"]


def exceeded(response, scope="bucket", unit="bytes"):
    answered(response, 403, "QuotaExceeded")
    equal((response.value("QuotaScope"), response.value("QuotaUnit")), (scope, unit), "which quota")
    return response


def begin(world, bucket, key="k"):
    return world.s3.create_multipart_upload(Bucket=bucket, Key=key)["UploadId"]


def part(world, bucket, upload, number, body=b"", headers=None):
    return world.raw.request("PUT", f"/{bucket}/k", f"partNumber={number}&uploadId={upload}", body, headers)


def complete(world, bucket, upload, etag):
    body = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
    return world.raw.request("POST", f"/{bucket}/k", f"uploadId={upload}", body.encode())


@case("PutObject", "a quota is reached to the byte; one more is 403 QuotaExceeded, which says which quota and what to do", "Choice")
def quota_of_bytes(world):
    bucket = limited(world, "--size", "2KiB")
    answered(world.raw.put(bucket, "a", bytes(1536)), 200)
    refusal = exceeded(world.raw.put(bucket, "b", bytes(513)))
    equal(refusal.value("Message"), "The quota of the bucket has no room for this write: 1.5 KiB of 2.0 KiB are used. Ask the operator "
          "for a larger quota, or delete what you no longer need. Old versions and unfinished uploads count too, but an old version may "
          "be the only copy of a deleted object.", "message")
    equal((refusal.value("QuotaLimit"), refusal.value("QuotaUsed"), refusal.value("BucketName")), ("2048", "1536", bucket), "figures")
    answered(world.raw.get(bucket, "b"), 404, "NoSuchKey")
    answered(world.raw.put(bucket, "b", bytes(512)), 200)
    refused("QuotaExceeded", 403, world.s3.put_object, Bucket=bucket, Key="c", Body=b"x")


@case("PutObject", "at a quota of objects a new key is refused, and one that is there may be replaced", "Choice")
def quota_of_objects(world):
    bucket = limited(world, "--objects", "1")
    answered(world.raw.put(bucket, "a", b"x"), 200)
    true("1 of 1 objects are used" in exceeded(world.raw.put(bucket, "b", b""), unit="objects").value("Message"), "message")
    answered(world.raw.put(bucket, "a", b"longer"), 200)


@case("PutObject", "old versions count for a quota of bytes, until they are deleted by their id", "Choice")
def quota_of_versions(world):
    bucket = limited(world, "--size", "15", versioning="Enabled")
    version = answered(world.raw.put(bucket, "a", bytes(10)), 200).headers["x-amz-version-id"]
    answered(world.raw.delete(bucket, "a"), 204)
    exceeded(world.raw.put(bucket, "a", bytes(10)))
    world.s3.delete_object(Bucket=bucket, Key="a", VersionId=version)
    answered(world.raw.put(bucket, "a", bytes(10)), 200)


@case("PutObject", "who is not of the bucket's account is told which quota it is, but no figures", "Choice")
def quota_for_strangers(world):
    bucket = limited(world, "--size", "1")
    statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{bucket}/*"}
    world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": [statement]}))
    refusal = exceeded(world.user("alice").raw.put(bucket, "a", b"xx"))
    equal((refusal.values("QuotaLimit"), refusal.values("QuotaUsed"), "are used" in refusal.value("Message")), ([], [], False), "figures")


@case("DeleteObject", "a quota below what is stored stops writes, not reads, tags and deletes", "Choice")
def quota_below_what_is_stored(world):
    bucket = world.bucket()
    for key in "abc":
        answered(world.raw.put(bucket, key, bytes(100)), 200)
    world.server.ask("quota", "set", "bucket", bucket, "--size", "150")
    exceeded(world.raw.put(bucket, "d", b""))
    equal((world.raw.get(bucket, "a").body, world.raw.list_all(bucket)), (bytes(100), list("abc")), "reads")
    world.s3.put_object_tagging(Bucket=bucket, Key="a", Tagging={"TagSet": [{"Key": "k", "Value": "v"}]})
    answered(world.raw.delete(bucket, "a"), 204)
    exceeded(world.raw.put(bucket, "d", b"x"))
    world.raw.delete_all(bucket, ["b"])
    answered(world.raw.put(bucket, "d", bytes(50)), 200)


@case("PostObject", "a form beyond a quota is 403 QuotaExceeded", "Choice")
def quota_of_a_form(world):
    bucket = limited(world, "--size", "2MiB")
    exceeded(Form(world, bucket, bytes((2 << 20) + 1)).send())
    answered(Form(world, bucket, bytes(2 << 20)).send(), 204)  # though the form is longer than that


@case("CopyObject", "a copy counts for the quotas of where it goes, though it shares its source's data", "Choice")
def quota_of_a_copy(world):
    source, bucket = world.bucket(), limited(world, "--size", "6MiB")
    answered(world.raw.put(source, "a", PART), 200)
    answered(world.raw.request("PUT", f"/{bucket}/a", headers={"x-amz-copy-source": f"/{source}/a"}), 200)
    exceeded(world.raw.request("PUT", f"/{bucket}/b", headers={"x-amz-copy-source": f"/{source}/a"}))
    itself = {"x-amz-copy-source": f"/{bucket}/a", "x-amz-metadata-directive": "REPLACE"}
    answered(world.raw.request("PUT", f"/{bucket}/a", headers=itself), 200)


@case("CreateMultipartUpload", "none is begun while a quota is exceeded", "Choice")
def quota_of_a_new_upload(world):
    bucket = world.bucket()
    answered(world.raw.put(bucket, "a", b"xx"), 200)
    world.server.ask("quota", "set", "bucket", bucket, "--size", "1")
    exceeded(world.raw.request("POST", f"/{bucket}/k", "uploads="))


@case("UploadPart", "parts count for a quota from when they are stored until their upload is aborted", "Choice")
def quota_of_parts(world):
    bucket = limited(world, "--size", "6MiB")
    upload = begin(world, bucket)
    answered(part(world, bucket, upload, 1, PART), 200)
    exceeded(part(world, bucket, upload, 2, PART))
    exceeded(world.raw.put(bucket, "other", PART))
    equal(used(world, bucket), (len(PART), 0), "used")
    world.s3.abort_multipart_upload(Bucket=bucket, Key="k", UploadId=upload)
    answered(world.raw.put(bucket, "other", PART), 200)


@case("UploadPartCopy", "a part beyond a quota is 403 QuotaExceeded", "Choice")
def quota_of_a_copied_part(world):
    bucket = limited(world, "--size", "6MiB")
    answered(world.raw.put(bucket, "a", PART), 200)
    upload, source = begin(world, bucket), {"x-amz-copy-source": f"/{bucket}/a"}
    exceeded(part(world, bucket, upload, 1, headers=source))
    answered(part(world, bucket, upload, 1, headers={**source, "x-amz-copy-source-range": f"bytes=0-{(1 << 20) - 1}"}), 200)
    exceeded(part(world, bucket, upload, 2, headers={**source, "x-amz-copy-source-range": "bytes=0-0"}))


@case("CompleteMultipartUpload", "its bytes are counted once; beyond a quota of objects it is refused, and the upload stays", "Choice")
def quota_of_a_complete(world):
    bucket = limited(world, "--size", "5MiB", "--objects", "1")
    upload = begin(world, bucket)
    etag = answered(part(world, bucket, upload, 1, PART), 200).headers["etag"]
    answered(world.raw.put(bucket, "first", b""), 200)
    exceeded(complete(world, bucket, upload, etag), unit="objects")
    answered(world.raw.delete(bucket, "first"), 204)
    answered(complete(world, bucket, upload, etag), 200)
    equal(used(world, bucket), (len(PART), 1), "used")
