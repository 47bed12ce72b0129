"""RenameObject. Debian's botocore is older than the operation: the requests are made by hand."""
import email.utils
import json
import time

from tests.s3.s3_world import answered, case, equal, true

PAGE = "API_RenameObject"
PAST = "Sat, 01 Jan 2000 00:00:00 GMT"
OTHER = '"' + "0" * 32 + '"'


def rename(raw, bucket, source, target, **headers):
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    return raw.request("PUT", f"/{bucket}/{target}", "renameObject=", headers={"x-amz-rename-source": source, **named})


def holding(world, *keys, **options):
    bucket = world.bucket(**options)
    for key in keys:
        answered(world.raw.put(bucket, key, key.encode()), 200)
    return bucket


def contents(world, bucket):
    return {key: world.raw.get(bucket, key).body.decode() for key in world.raw.list_all(bucket)}


@case("RenameObject", "bytes, ETag, Last-Modified, headers and tags go to the new key, and the old one is gone", PAGE,
      "AWS offers it in directory buckets only")
def moves(world):
    bucket = holding(world, "b")
    for body in (b"", b"small", bytes(range(256)) * 2000):
        answered(world.raw.put(bucket, "a ü+", body, {"x-amz-meta-m": "1", "x-amz-tagging": "t=1", "content-type": "text/x-test"}), 200)
        before = world.raw.stat(bucket, "a ü+").headers
        time.sleep(0 if body else 1.1)
        equal(answered(rename(world.raw, bucket, "a%20%C3%BC%2B", "b"), 200).body, b"", "answer")
        got = world.raw.get(bucket, "b")
        same = ("etag", "last-modified", "x-amz-meta-m", "content-type", "x-amz-tagging-count")
        equal((got.body, [got.headers[name] for name in same]), (body, [before[name] for name in same]), "the object")
        equal(world.raw.list_all(bucket), ["b"], "keys")


@case("RenameObject", "an object in parts keeps them", PAGE)
def parts(world):
    bucket = world.bucket()
    answered(world.raw.multipart_put(bucket, "a", [bytes(5 << 20), b"end"]), 200)
    answered(rename(world.raw, bucket, f"/{bucket}/a", "b"), 200)
    equal(world.raw.request("GET", f"/{bucket}/b", "partNumber=2").body, b"end", "a part")


@case("RenameObject", "with versions: a new version at the destination, a delete marker above the source", "Choice")
def versions(world):
    bucket = holding(world, "a", "b", versioning="Enabled")
    made = answered(rename(world.raw, bucket, "a", "b"), 200).headers["x-amz-version-id"]
    listed = world.s3.list_object_versions(Bucket=bucket)
    equal([(entry["Key"], entry["IsLatest"]) for entry in listed["Versions"]], [("a", False), ("b", True), ("b", False)], "versions")
    equal(([entry["Key"] for entry in listed["DeleteMarkers"]], listed["Versions"][1]["VersionId"]), (["a"], made), "marker and id")
    equal(contents(world, bucket), {"b": "a"}, "objects")
    answered(rename(world.raw, bucket, "a", "c"), 404, "NoSuchKey")


@case("RenameObject", "conditions of source and destination: 412, and nothing has changed", PAGE)
def conditions(world):
    bucket = holding(world, "a", "b")
    etags = {key: world.raw.stat(bucket, key).headers["etag"] for key in "ab"}
    now = email.utils.formatdate(usegmt=True)
    for prefix, key in (("x_amz_rename_source_", "a"), ("", "b")):
        for name, value in (("if_match", OTHER), ("if_none_match", etags[key]), ("if_none_match", "*"), ("if_unmodified_since", PAST),
                            ("if_modified_since", now)):
            answered(rename(world.raw, bucket, "a", "b", **{prefix + name: value}), 412, "PreconditionFailed")
        answered(rename(world.raw, bucket, "a", "b", **{prefix + "if_modified_since": "soon"}), 400, "InvalidArgument")
    answered(rename(world.raw, bucket, "a", "c", if_match="*"), 412, "PreconditionFailed")
    equal(contents(world, bucket), {"a": "a", "b": "b"}, "objects")
    answered(rename(world.raw, bucket, "a", "b", if_match=etags["b"], x_amz_rename_source_if_match=etags["a"]), 200)
    answered(rename(world.raw, bucket, "b", "c", if_none_match="*", x_amz_rename_source_if_modified_since=PAST), 200)
    equal(contents(world, bucket), {"c": "a"}, "objects")


@case("RenameObject", "a client token again: 200 and no effect; with other parameters IdempotencyParameterMismatch", PAGE)
def token(world):
    bucket = holding(world, "a")
    sent = {"x_amz_client_token": "once", "if_none_match": "*"}
    for _ in range(2):
        answered(rename(world.raw, bucket, "a", "b", **sent), 200)
    answered(world.raw.put(bucket, "a", b"newer"), 200)
    answered(rename(world.raw, bucket, "a", "b", **sent), 200)
    answered(rename(world.raw, bucket, "a", "c", **sent), 400, "IdempotencyParameterMismatch")
    answered(rename(world.raw, bucket, "nope", "c", x_amz_client_token="another"), 404, "NoSuchKey")
    equal(contents(world, bucket), {"a": "newer", "b": "a"}, "objects")


@case("RenameObject", "no source, another bucket, a version, the key itself and a token that is too long are 400", "Choice")
def refusals(world):
    bucket = holding(world, "a")
    for source, code in (("", "InvalidArgument"), ("/other/a", "InvalidRequest"), (f"/{bucket}x/a", "InvalidRequest"),
                         ("a?versionId=null", "InvalidArgument"), ("%zz", "InvalidArgument"), ("b", "InvalidRequest")):
        answered(rename(world.raw, bucket, source, "b"), 400, code)
    answered(rename(world.raw, bucket, "a", "b", x_amz_client_token="x" * 65), 400, "InvalidArgument")
    equal(contents(world, bucket), {"a": "a"}, "objects")


@case("RenameObject", "it takes s3:GetObject and s3:DeleteObject on the source and s3:PutObject on the destination", "Choice")
def permissions(world):
    bucket, ann = holding(world, "a"), world.user("ann")
    needs = [("s3:GetObject", "a*"), ("s3:DeleteObject", "a*"), ("s3:PutObject", "b")]

    def allow(given):
        world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": {"CanonicalUser": ann.canonical_id}, "Action": action, "Resource": f"arn:aws:s3:::{bucket}/{key}"}
            for action, key in given]}))

    for lacking in needs:
        allow([need for need in needs if need != lacking])
        answered(rename(ann.raw, bucket, "a", "b"), 403, "AccessDenied")
    allow(needs)
    answered(rename(ann.raw, bucket, "absent", "b"), 403, "AccessDenied")  # she may not list
    answered(rename(ann.raw, bucket, "a", "b", if_unmodified_since=PAST), 403, "AccessDenied")  # nor read the destination
    answered(rename(ann.raw, bucket, "a", "b"), 200)
    true(contents(world, bucket) == {"b": "a"}, "it was not renamed")
