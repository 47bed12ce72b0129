"""Tags of objects: the three operations, the x-amz-tagging header of writes, limits, versions."""
import hashlib

from tests.harness.s3http import md5_base64
from tests.s3.s3_world import answered, case, equal, refused, true

PUT, GET, DELETE, RULES = "API_PutObjectTagging", "API_GetObjectTagging", "API_DeleteObjectTagging", "userguide/object-tagging"


def tag_set(**tags):
    return {"TagSet": [{"Key": key, "Value": value} for key, value in tags.items()]}


def tags(world, bucket, key="k", **options):
    return {t["Key"]: t["Value"] for t in world.s3.get_object_tagging(Bucket=bucket, Key=key, **options)["TagSet"]}


def tagged(world, versioning=None, **wanted):
    """A bucket whose object `k` has these tags."""
    bucket = world.bucket(versioning=versioning)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x", Tagging="&".join(f"{k}={v}" for k, v in wanted.items()))
    return bucket


def raw_put(world, bucket, inner, key="k", query="tagging"):
    text = f'<Tagging xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><TagSet>{inner}</TagSet></Tagging>'.encode()
    return world.raw.request("PUT", f"/{bucket}/{key}", query, text, {"Content-MD5": md5_base64(text)})


def element(key, value):
    return f"<Tag><Key>{key}</Key><Value>{value}</Value></Tag>"


# ---- the operations ----

@case("PutObjectTagging", "GetObjectTagging returns the set that was put", PUT)
def put_and_get(world):
    bucket = tagged(world)
    world.s3.put_object_tagging(Bucket=bucket, Key="k", Tagging=tag_set(project="cairn", stage="test"))
    equal(tags(world, bucket), {"project": "cairn", "stage": "test"}, "tags")


@case("PutObjectTagging", "the set is replaced as a whole", PUT)
def put_replaces(world):
    bucket = tagged(world, a="1", b="2")
    world.s3.put_object_tagging(Bucket=bucket, Key="k", Tagging=tag_set(c="3"))
    equal(tags(world, bucket), {"c": "3"}, "tags")


@case("PutObjectTagging", "an empty set clears the tags", PUT)
def put_nothing(world):
    bucket = tagged(world, a="1")
    world.s3.put_object_tagging(Bucket=bucket, Key="k", Tagging=tag_set())
    equal(tags(world, bucket), {}, "tags")


@case("GetObjectTagging", "an object without tags has an empty TagSet", GET)
def get_none(world):
    bucket = tagged(world)
    got = answered(world.raw.request("GET", f"/{bucket}/k", "tagging"), 200)
    true(b"<Tagging " in got.body and b"<TagSet></TagSet>" in got.body, f"an empty set: {got.body}")


@case("DeleteObjectTagging", "204, and the tags are gone", DELETE)
def delete(world):
    bucket = tagged(world, a="1")
    answered(world.raw.request("DELETE", f"/{bucket}/k", "tagging"), 204)
    equal(tags(world, bucket), {}, "tags")


@case("DeleteObjectTagging", "of an object without tags is 204", DELETE)
def delete_none(world):
    answered(world.raw.request("DELETE", f"/{tagged(world)}/k", "tagging"), 204)


for OPERATION, METHOD, SOURCE in (("GetObjectTagging", "GET", GET), ("PutObjectTagging", "PUT", PUT),
                                  ("DeleteObjectTagging", "DELETE", DELETE)):
    def send(world, bucket, method, key="k", query="tagging"):
        return raw_put(world, bucket, "", key, query) if method == "PUT" else world.raw.request(method, f"/{bucket}/{key}", query)

    @case(OPERATION, "of a key that is not there is 404 NoSuchKey", SOURCE)
    def of_nothing(world, method=METHOD):
        answered(send(world, world.bucket(), method), 404, "NoSuchKey")

    @case(OPERATION, "of a bucket that is not there is 404 NoSuchBucket", SOURCE)
    def of_no_bucket(world, method=METHOD):
        answered(send(world, "case-not-there", method), 404, "NoSuchBucket")

    @case(OPERATION, "of a version that is not there is 404 NoSuchVersion", SOURCE)
    def of_no_version(world, method=METHOD):
        answered(send(world, tagged(world, "Enabled"), method, query="tagging&versionId=" + "0" * 32), 404, "NoSuchVersion")

    @case(OPERATION, "of a delete marker, named or current, is 405 MethodNotAllowed", "userguide/DeleteMarker")
    def of_marker(world, method=METHOD):
        bucket = tagged(world, "Enabled")
        marker = world.s3.delete_object(Bucket=bucket, Key="k")["VersionId"]
        for query in ("tagging", "tagging&versionId=" + marker):
            got = answered(send(world, bucket, method, query=query), 405, "MethodNotAllowed")
            equal(got.headers.get("x-amz-delete-marker"), "true", "x-amz-delete-marker")

    @case(OPERATION, "works on the version that versionId names, and returns x-amz-version-id", SOURCE)
    def of_version(world, method=METHOD):
        bucket = tagged(world, "Enabled", old="1")
        old = world.s3.head_object(Bucket=bucket, Key="k")["VersionId"]
        new = world.s3.put_object(Bucket=bucket, Key="k", Body=b"y", Tagging="new=1")["VersionId"]
        got = send(world, bucket, method, query="tagging&versionId=" + old)
        equal(got.headers.get("x-amz-version-id"), old, "x-amz-version-id")
        equal(tags(world, bucket, VersionId=old), {"old": "1"} if method == "GET" else {}, "tags of the old version")
        equal((tags(world, bucket), tags(world, bucket, VersionId=new)), ({"new": "1"},) * 2, "tags of the new one")


@case("PutObjectTagging", "makes no version, and leaves Last-Modified and ETag alone", RULES)
def no_new_version(world):
    bucket = tagged(world, "Enabled")
    before = world.s3.list_object_versions(Bucket=bucket)["Versions"]
    world.s3.put_object_tagging(Bucket=bucket, Key="k", Tagging=tag_set(a="1"))
    equal(world.s3.list_object_versions(Bucket=bucket)["Versions"], before, "versions")


# ---- rules ----

FITS = [("ten tags", {f"k{n}": "v" for n in range(10)}), ("a key of 128 and a value of 256 characters", {"k" * 128: "v" * 256}),
        ("an empty value", {"a": ""}), ("letters, digits, space and + - = . _ : / @", {"aZ9 +-=._:/@": "aZ9 +-=._:/@"}),
        ("letters of other scripts", {"größe": "日本"}), ("keys that differ in letter case", {"a": "1", "A": "2"})]
for NAME, SET in FITS:
    @case("PutObjectTagging", f"takes {NAME}", RULES)
    def rule_fits(world, wanted=SET):
        bucket = tagged(world)
        world.s3.put_object_tagging(Bucket=bucket, Key="k", Tagging=tag_set(**wanted))
        equal(tags(world, bucket), wanted, "tags")


BREAKS = [("more than ten tags", "".join(element(f"k{n}", "v") for n in range(11)), "BadRequest"),
          ("a key twice", element("a", "1") + element("a", "2"), "InvalidTag"), ("an empty key", element("", "1"), "InvalidTag"),
          ("a key of 129 characters", element("k" * 129, "v"), "InvalidTag"),
          ("a value of 257 characters", element("k", "v" * 257), "InvalidTag"),
          ("a key that begins with aws:", element("aws:a", "1"), "InvalidTag"),
          ("a character that no tag has", element("a", "?"), "InvalidTag"),
          ("an emoji", element("a", "\U0001f600"), "InvalidTag"),
          ("a tag without Value", "<Tag><Key>a</Key></Tag>", "MalformedXML"),
          ("a tag without Key", "<Tag><Value>a</Value></Tag>", "MalformedXML"),
          ("an unknown element", "<Label>a</Label>", "MalformedXML")]
for NAME, INNER, CODE in BREAKS:
    @case("PutObjectTagging", f"{NAME}: 400 {CODE}, and the tags stay", RULES)
    def rule_breaks(world, inner=INNER, code=CODE):
        bucket = tagged(world, old="1")
        answered(raw_put(world, bucket, inner), 400, code)
        equal(tags(world, bucket), {"old": "1"}, "tags")


@case("PutObjectTagging", "an empty body is 400 MissingRequestBodyError", PUT)
def no_body(world):
    answered(world.raw.request("PUT", f"/{tagged(world)}/k", "tagging"), 400, "MissingRequestBodyError")


# ---- writes ----

@case("PutObject", "x-amz-tagging: tags as a URL query", "API_PutObject")
def put_with_tags(world):
    bucket = world.bucket()
    answered(world.raw.put(bucket, "k", b"x", {"x-amz-tagging": "a=1&b%20c=d%2Be+f&g"}), 200)
    equal(tags(world, bucket), {"a": "1", "b c": "d+e f", "g": ""}, "tags")


HEADERS = [("a key twice", "a=1&a=2", "InvalidArgument"), ("a broken escape", "a=%zz", "InvalidArgument"),
           ("= alone (B15)", "=", "InvalidArgument"),
           ("more than ten tags", "&".join(f"k{n}=v" for n in range(11)), "BadRequest"),
           ("a key that begins with aws:", "aws:a=1", "InvalidTag"),
           ("a key of 129 characters", "k" * 129 + "=v", "InvalidTag")]
for NAME, TEXT, CODE in HEADERS:
    @case("PutObject", f"x-amz-tagging with {NAME}: 400 {CODE}, and nothing is written", "API_PutObject")
    def put_with_wrong_tags(world, text=TEXT, code=CODE):
        bucket = world.bucket()
        answered(world.raw.put(bucket, "k", b"x", {"x-amz-tagging": text}), 400, code)
        refused("NoSuchKey", 404, world.s3.get_object, Bucket=bucket, Key="k")


@case("PutObject", "an overwrite does not keep the tags of the object before", RULES)
def overwrite_drops_tags(world):
    bucket = tagged(world, a="1")
    world.raw.put(bucket, "k", b"y")
    equal(tags(world, bucket), {}, "tags")


@case("GetObject", "x-amz-tagging-count is the number of tags, and absent without any", "API_GetObject")
def tagging_count(world):
    bucket = tagged(world, a="1", b="2")
    equal(world.s3.get_object(Bucket=bucket, Key="k")["TagCount"], 2, "TagCount")
    world.raw.put(bucket, "k", b"y")
    equal("x-amz-tagging-count" in world.raw.get(bucket, "k").headers, False, "header")


@case("HeadObject", "x-amz-tagging-count is the number of tags", "API_HeadObject")
def head_tagging_count(world):
    equal(world.raw.stat(tagged(world, a="1"), "k").headers.get("x-amz-tagging-count"), "1", "header")


@case("CreateMultipartUpload", "x-amz-tagging gives the object its tags", "API_CreateMultipartUpload")
def multipart_tags(world):
    bucket = world.bucket()
    target = {"Bucket": bucket, "Key": "k"}
    upload = world.s3.create_multipart_upload(**target, Tagging="a=1&b=2")["UploadId"]
    part = world.s3.upload_part(**target, UploadId=upload, PartNumber=1, Body=b"x")["ETag"]
    world.s3.complete_multipart_upload(**target, UploadId=upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part}]})
    equal((tags(world, bucket), world.s3.get_object(**target)["TagCount"]), ({"a": "1", "b": "2"}, 2), "tags")


@case("CreateMultipartUpload", "x-amz-tagging with a wrong tag is 400 InvalidTag", "API_CreateMultipartUpload")
def multipart_wrong_tags(world):
    refused("InvalidTag", 400, world.s3.create_multipart_upload, Bucket=world.bucket(), Key="k", Tagging="aws:a=1")


# ---- copies ----

COPIES = [("the source's tags are copied by default", {}, {"a": "1"}),
          ("x-amz-tagging-directive COPY copies the source's tags", {"TaggingDirective": "COPY"}, {"a": "1"}),
          ("x-amz-tagging-directive REPLACE takes those of x-amz-tagging", {"TaggingDirective": "REPLACE", "Tagging": "b=2"}, {"b": "2"}),
          ("x-amz-tagging-directive REPLACE without x-amz-tagging: no tags", {"TaggingDirective": "REPLACE"}, {}),
          ("x-amz-metadata-directive REPLACE leaves the tags to be copied", {"MetadataDirective": "REPLACE"}, {"a": "1"})]
for NAME, OPTIONS, WANTED in COPIES:
    @case("CopyObject", NAME, "API_CopyObject")
    def copied_tags(world, options=OPTIONS, wanted=WANTED):
        bucket = tagged(world, a="1")
        world.s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/k", **options)
        equal(tags(world, bucket, "copy"), wanted, "tags")


@case("CopyObject", "the tags of the version that is copied, not of the current one", "API_CopyObject")
def copied_version_tags(world):
    bucket = tagged(world, "Enabled", old="1")
    old = world.s3.head_object(Bucket=bucket, Key="k")["VersionId"]
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"y", Tagging="new=1")
    world.s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/k?versionId={old}")
    equal((tags(world, bucket, "copy"), world.s3.head_object(Bucket=bucket, Key="copy")["ETag"]),
          ({"old": "1"}, f'"{hashlib.md5(b"x").hexdigest()}"'), "copy")


@case("PutObjectTagging", "changes of a copy's tags leave the source's alone", RULES)
def copy_is_its_own(world):
    bucket = tagged(world, a="1")
    world.s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/k")
    world.s3.put_object_tagging(Bucket=bucket, Key="copy", Tagging=tag_set(b="2"))
    equal(tags(world, bucket), {"a": "1"}, "tags of the source")
