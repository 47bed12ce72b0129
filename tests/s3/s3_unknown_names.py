"""Headers and query names that S3 may have tomorrow: a write that has one is refused, a read is answered."""
from tests.s3.s3_post_form import BOUNDARY, part, send
from tests.s3.s3_world import answered, case, equal, true


@case("Every operation", "a write with an x-amz- header that nobody here knows is 501 NotImplemented with its name", "Choice")
def unknown_header_of_a_write(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"old")
    new = {"x-amz-object-lock-until-sunset": "ON"}
    for method, target, body in (("PUT", "k", b"new"), ("DELETE", "k", b""), ("PUT", "k?tagging", b"<Tagging><TagSet/></Tagging>"),
                                 ("POST", "k?uploads", b""), ("DELETE", "", b"")):
        path, _, query = f"/{bucket}/{target}".partition("?")
        refused = world.raw.request(method, path, query, body, new)
        equal((refused.status, refused.code, refused.value("Header")), (501, "NotImplemented", "x-amz-object-lock-until-sunset"), target)
    equal(world.s3.get_object(Bucket=bucket, Key="k")["Body"].read(), b"old", "the object")


@case("PostObject", "a form with an x-amz- field that nobody here knows is 501 NotImplemented with its name", "Choice")
def unknown_field(world):
    bucket = world.bucket()
    world.s3.put_bucket_acl(Bucket=bucket, ACL="public-read-write")
    for name, status, code in (("x-amz-object-lock-until-sunset", 501, "NotImplemented"), ("x-amz-meta-sunset", 204, "")):
        body = part("key", b"k") + part(name, b"ON") + part("file", b"x", "f") + f"--{BOUNDARY}--\r\n".encode()
        equal(answered(send(world, bucket, body), status, code).value("Header"), name if code else "", "name")


@case("Every operation", "a read with an x-amz- header that nobody here knows is answered without it, and counted", "Choice")
def unknown_header_of_a_read(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    before = world.server.metric("cairn_s3_ignored_headers_total")
    for method, target in (("GET", "/k"), ("HEAD", "/k"), ("GET", "")):
        equal(world.raw.request(method, f"/{bucket}{target}", headers={"x-amz-season": "winter"}).status, 200, f"{method} {target}")
    true(world.server.metric("cairn_s3_ignored_headers_total") >= before + 3, "the metric")


@case("DeleteBucket", "with a query name that only listings have (prefix) it is 501 NotImplemented: the bucket stays", "Choice",
      "AWS ignores the name and deletes the bucket")
def names_of_listings(world):
    bucket = world.bucket()
    refused = world.raw.request("DELETE", f"/{bucket}", "prefix=old%2F")
    equal((refused.status, refused.code, refused.value("Parameter")), (501, "NotImplemented", "prefix"))
    equal(world.raw.request("HEAD", f"/{bucket}").status, 200, "the bucket")
