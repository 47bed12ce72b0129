"""GetObjectAttributes, and reads of one part."""
import base64
import hashlib
import json

from tests.harness.s3http import EMPTY
from tests.s3.access_cases import anonymous
from tests.s3.s3_world import answered, case, equal, refused, true

MIB5 = 5 << 20
ALL = ["ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize"]
HELLO_SHA256 = base64.b64encode(hashlib.sha256(b"hello").digest()).decode()


def multipart(world, bucket, key="k", sizes=(MIB5, 3), algorithm="SHA256", numbers=None, **options):
    """An object of parts 'a...', 'b...'; returns what Complete answered and the parts' bytes."""
    if algorithm:
        options["ChecksumAlgorithm"] = algorithm
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key=key, **options)["UploadId"]
    listing, bodies = [], []
    for at, size in enumerate(sizes):
        number = numbers[at] if numbers else at + 1
        bodies.append(bytes([97 + at % 26]) * size)
        with_sum = {"ChecksumAlgorithm": algorithm} if algorithm in ("SHA256", "SHA1", "CRC32") else {}
        part = world.s3.upload_part(Bucket=bucket, Key=key, UploadId=upload, PartNumber=number, Body=bodies[-1], **with_sum)
        listing.append({"PartNumber": number, "ETag": part["ETag"],
                        **{name: value for name, value in part.items()
                           if name.startswith("Checksum") and name != "ChecksumType" and with_sum}})
    done = world.s3.complete_multipart_upload(Bucket=bucket, Key=key, UploadId=upload, MultipartUpload={"Parts": listing})
    return done, bodies


def attributes(world, bucket, key="k", wanted=("ObjectParts",), **options):
    return world.s3.get_object_attributes(Bucket=bucket, Key=key, ObjectAttributes=list(wanted), **options)


@case("GetObjectAttributes", "ETag comes without quotes", "API_GetObjectAttributes")
def etag_is_bare(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    equal(attributes(world, bucket, wanted=["ETag"])["ETag"], "5d41402abc4b2a76b9719d911017c592", "ETag")


@case("GetObjectAttributes", "ObjectSize is the size in bytes", "API_GetObjectAttributes")
def size(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    equal(attributes(world, bucket, wanted=["ObjectSize"])["ObjectSize"], 5, "ObjectSize")


@case("GetObjectAttributes", "StorageClass is given, for STANDARD too", "API_GetObjectAttributes")
def storage_class(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="a", Body=b"hello")
    world.s3.put_object(Bucket=bucket, Key="b", Body=b"hello", StorageClass="STANDARD_IA")
    equal([attributes(world, bucket, key, ["StorageClass"])["StorageClass"] for key in "ab"], ["STANDARD", "STANDARD_IA"],
          "StorageClass")


@case("GetObjectAttributes", "Checksum holds the value that came with the object, and its type", "API_GetObjectAttributes")
def checksum(world):
    bucket = world.bucket()
    world.raw.put(bucket, "k", b"hello", {"x-amz-checksum-sha256": HELLO_SHA256})
    answer = world.raw.request("GET", f"/{bucket}/k", "attributes", headers={"x-amz-object-attributes": "Checksum"})
    equal((answer.value("ChecksumSHA256"), answer.value("ChecksumType")), (HELLO_SHA256, "FULL_OBJECT"), "Checksum")


@case("GetObjectAttributes", "an object uploaded without a checksum has a CRC64NVME", "userguide/checking-object-integrity")
def checksum_default(world):
    bucket = world.bucket()
    world.raw.put(bucket, "k", b"123456789")
    answer = world.raw.request("GET", f"/{bucket}/k", "attributes", headers={"x-amz-object-attributes": "Checksum"})
    equal((answer.value("ChecksumCRC64NVME"), answer.value("ChecksumType")), ("rosUhgp5mIg=", "FULL_OBJECT"), "Checksum")


@case("GetObjectAttributes", "only what was asked for is answered", "API_GetObjectAttributes")
def only_requested(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    got = attributes(world, bucket, wanted=["ObjectSize"])
    true(not {"ETag", "Checksum", "ObjectParts", "StorageClass"} & set(got), f"more than ObjectSize: {got}")


@case("GetObjectAttributes", "all attributes may be asked for at once", "API_GetObjectAttributes")
def all_at_once(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    got = attributes(world, bucket, wanted=ALL)
    true({"ETag", "Checksum", "StorageClass", "ObjectSize"} <= set(got), f"something is missing: {got}")


@case("GetObjectAttributes", "an object that was uploaded whole has no ObjectParts", "API_GetObjectAttributes")
def no_parts(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    true("ObjectParts" not in attributes(world, bucket, wanted=ALL), "ObjectParts of an object without parts")


@case("GetObjectAttributes", "Last-Modified is that of the object", "API_GetObjectAttributes")
def last_modified(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    equal(attributes(world, bucket)["LastModified"], world.s3.head_object(Bucket=bucket, Key="k")["LastModified"], "LastModified")


@case("GetObjectAttributes", "preconditions hold as for GetObject: 412 and 304", "API_GetObjectAttributes")
def preconditions(world):
    bucket = world.bucket()
    tag = world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")["ETag"]
    old, new = "Thu, 01 Jan 2015 00:00:00 GMT", world.raw.stat(bucket, "k").headers["last-modified"]
    for headers, status, code in (({"If-Match": tag, "If-Unmodified-Since": old}, 200, ""),
                                  ({"If-Match": '"other"'}, 412, "PreconditionFailed"),
                                  ({"If-Unmodified-Since": old}, 412, "PreconditionFailed"),
                                  ({"If-None-Match": tag, "If-Modified-Since": old}, 304, ""),
                                  ({"If-Modified-Since": new}, 304, "")):
        answered(world.raw.request("GET", f"/{bucket}/k", "attributes", headers={"x-amz-object-attributes": "ETag", **headers}), status, code)


@case("GetObjectAttributes", "B25: without x-amz-object-attributes, or with an empty one, it is 400 InvalidRequest",
      "API_GetObjectAttributes")
def header_required(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    for headers in ({}, {"x-amz-object-attributes": ""}):
        answer = world.raw.request("GET", f"/{bucket}/k", "attributes", headers=headers)
        equal((answer.status, answer.code), (400, "InvalidRequest"), headers)


@case("GetObjectAttributes", "an unknown attribute is 400 InvalidArgument", "API_GetObjectAttributes")
def unknown_attribute(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    for names in ("Colour", "ETag,Colour", "ETag,", "etag"):
        answer = world.raw.request("GET", f"/{bucket}/k", "attributes", headers={"x-amz-object-attributes": names})
        equal((answer.status, answer.code), (400, "InvalidArgument"), names)


@case("GetObjectAttributes", "x-amz-object-attributes may be given several times", "API_GetObjectAttributes")
def header_repeated(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    client, path = world.raw, f"/{bucket}/k"
    headers = client.sign("GET", path, "attributes", {"x-amz-object-attributes": "ETag,ObjectSize"}, EMPTY)
    head = client.head("GET", path + "?attributes", headers)
    answer = client.raw(head.replace(b"ETag,ObjectSize", b"ETag\r\nx-amz-object-attributes: ObjectSize"))
    equal((answer.status, answer.value("ETag"), answer.value("ObjectSize")), (200, "5d41402abc4b2a76b9719d911017c592", "5"), "answer")


@case("GetObjectAttributes", "a key that is not there is 404 NoSuchKey", "API_GetObjectAttributes")
def missing_key(world):
    refused("NoSuchKey", 404, attributes, world, world.bucket())


@case("GetObjectAttributes", "a bucket that is not there is 404 NoSuchBucket", "API_GetObjectAttributes")
def missing_bucket(world):
    refused("NoSuchBucket", 404, attributes, world, "case-there-is-none")


@case("GetObjectAttributes", "versionId names a version, and the answer names it", "API_GetObjectAttributes")
def of_a_version(world):
    bucket = world.bucket(versioning="Enabled")
    first = world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")["VersionId"]
    second = world.s3.put_object(Bucket=bucket, Key="k", Body=b"more")["VersionId"]
    got = [attributes(world, bucket, wanted=["ObjectSize"], VersionId=version) for version in (first, second)]
    equal([(one["ObjectSize"], one["VersionId"]) for one in got], [(5, first), (4, second)], "versions")
    equal(attributes(world, bucket, wanted=["ObjectSize"])["VersionId"], second, "the current one")


@case("GetObjectAttributes", "where the current version is a delete marker it is 404 with x-amz-delete-marker", "API_GetObjectAttributes")
def current_is_a_marker(world):
    bucket = world.bucket(versioning="Enabled")
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    world.s3.delete_object(Bucket=bucket, Key="k")
    answer = world.raw.request("GET", f"/{bucket}/k", "attributes", headers={"x-amz-object-attributes": "ETag"})
    equal((answer.status, answer.code, answer.headers.get("x-amz-delete-marker")), (404, "NoSuchKey", "true"), "answer")


@case("GetObjectAttributes", "a delete marker named by its version is 405 MethodNotAllowed", "API_GetObjectAttributes")
def marker_by_version(world):
    bucket = world.bucket(versioning="Enabled")
    marker = world.s3.delete_object(Bucket=bucket, Key="k")["VersionId"]
    refused("MethodNotAllowed", 405, attributes, world, bucket, VersionId=marker)


@case("GetObjectAttributes", "ObjectParts of a composite upload lists each part with its size and checksum",
      "userguide/checking-object-integrity")
def parts_listed(world):
    bucket = world.bucket()
    _, bodies = multipart(world, bucket)
    parts = attributes(world, bucket)["ObjectParts"]
    wanted = [{"PartNumber": at + 1, "Size": len(body), "ChecksumSHA256": base64.b64encode(hashlib.sha256(body).digest()).decode()}
              for at, body in enumerate(bodies)]
    equal((parts["TotalPartsCount"], parts["Parts"]), (2, wanted), "parts")


@case("GetObjectAttributes", "the composite checksum stands without the number of parts", "userguide/checking-object-integrity")
def composite_without_suffix(world):
    bucket = world.bucket()
    done, _ = multipart(world, bucket)
    equal(done["ChecksumSHA256"], "gDrP5FwCfWjU1qVqWfAgL+dUtgwH0Gl3tgBARzkxMWI=-2", "Complete")
    got = attributes(world, bucket, wanted=["Checksum"])["Checksum"]
    equal(got["ChecksumSHA256"], "gDrP5FwCfWjU1qVqWfAgL+dUtgwH0Gl3tgBARzkxMWI=", "checksum")


@case("GetObjectAttributes", "ObjectParts of an upload without additional checksums is their number alone", "API_GetObjectAttributesParts")
def parts_counted(world):
    bucket = world.bucket()
    multipart(world, bucket, algorithm=None)
    equal(attributes(world, bucket)["ObjectParts"], {"TotalPartsCount": 2}, "ObjectParts")


@case("GetObjectAttributes", "parts come in pages of x-amz-max-parts, each after x-amz-part-number-marker", "API_GetObjectAttributes")
def parts_paged(world):
    bucket = world.bucket()
    multipart(world, bucket, sizes=(MIB5, MIB5, 7))
    first = attributes(world, bucket, MaxParts=2)["ObjectParts"]
    second = attributes(world, bucket, MaxParts=2, PartNumberMarker=first["NextPartNumberMarker"])["ObjectParts"]
    equal([part["PartNumber"] for part in first["Parts"]], [1, 2], "first page")
    equal([part["PartNumber"] for part in second["Parts"]], [3], "second page")
    equal([(page["IsTruncated"], page["PartNumberMarker"], page["NextPartNumberMarker"], page["MaxParts"], page["TotalPartsCount"])
           for page in (first, second)], [(True, 0, 2, 2, 3), (False, 2, 3, 2, 3)], "pages")


@case("GetObjectAttributes", "E24: a marker behind the last part gives an empty page, whose next marker is 0", "API_GetObjectAttributes")
def parts_behind_the_end(world):
    bucket = world.bucket()
    multipart(world, bucket)
    page = attributes(world, bucket, PartNumberMarker=2)["ObjectParts"]
    equal((page.get("Parts", []), page["IsTruncated"], page["TotalPartsCount"], page["NextPartNumberMarker"]), ([], False, 2, 0), "page")


@case("GetObjectAttributes", "x-amz-max-parts above 1000 is 1000, and no number is 400 InvalidArgument", "API_GetObjectAttributes")
def max_parts(world):
    bucket = world.bucket()
    multipart(world, bucket)
    equal(attributes(world, bucket, MaxParts=5000)["ObjectParts"]["MaxParts"], 1000, "MaxParts")
    for name in ("x-amz-max-parts", "x-amz-part-number-marker"):
        for value in ("-1", "many", "1.5"):
            answer = world.raw.request("GET", f"/{bucket}/k", "attributes",
                                       headers={"x-amz-object-attributes": "ObjectParts", name: value})
            equal((answer.status, answer.code), (400, "InvalidArgument"), f"{name}: {value}")


@case("GetObjectAttributes", "takes s3:GetObject and s3:GetObjectAttributes, of a version the two for versions", "API_GetObjectAttributes")
def permissions(world):
    bucket, user = world.bucket(versioning="Enabled"), world.user("reader")
    version = world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")["VersionId"]
    for options, actions in (({}, ("GetObject", "GetObjectAttributes")),
                             ({"VersionId": version}, ("GetObjectVersion", "GetObjectVersionAttributes"))):
        for allowed in (actions[:1], actions[1:], actions):
            statement = {"Effect": "Allow", "Principal": {"CanonicalUser": user.canonical_id},
                         "Action": [f"s3:{name}" for name in allowed], "Resource": f"arn:aws:s3:::{bucket}/*"}
            world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
            call = dict(Bucket=bucket, Key="k", ObjectAttributes=["ObjectSize"], **options)
            if allowed == actions:
                equal(user.client.get_object_attributes(**call)["ObjectSize"], 5, "ObjectSize")
            else:
                refused("AccessDenied", 403, user.client.get_object_attributes, **call)


# ---- partNumber ----

@case("GetObject", "partNumber gives one part, with 206, its range and the number of parts", "API_GetObject")
def get_part(world):
    bucket = world.bucket()
    _, bodies = multipart(world, bucket)
    for at, body in enumerate(bodies):
        got = world.s3.get_object(Bucket=bucket, Key="k", PartNumber=at + 1)
        begin = sum(len(one) for one in bodies[:at])
        equal((got["ResponseMetadata"]["HTTPStatusCode"], got["PartsCount"], got["ContentLength"], got["ContentRange"]),
              (206, 2, len(body), f"bytes {begin}-{begin + len(body) - 1}/{MIB5 + 3}"), f"part {at + 1}")
        true(got["Body"].read() == body, "the part's bytes")


@case("HeadObject", "partNumber describes one part, with 206 and the number of parts", "API_HeadObject")
def head_part(world):
    bucket = world.bucket()
    multipart(world, bucket)
    got = world.s3.head_object(Bucket=bucket, Key="k", PartNumber=2)
    equal((got["ResponseMetadata"]["HTTPStatusCode"], got["PartsCount"], got["ContentLength"]), (206, 2, 3), "part")


@case("HeadObject", "without partNumber the number of parts is not told", "API_HeadObject")
def head_whole(world):
    bucket = world.bucket()
    multipart(world, bucket)
    got = world.s3.head_object(Bucket=bucket, Key="k")
    true("PartsCount" not in got, "x-amz-mp-parts-count without partNumber")
    equal((got["ResponseMetadata"]["HTTPStatusCode"], got["ContentLength"]), (200, MIB5 + 3), "object")


@case("GetObject", "part 1 of an object that was uploaded whole is all of it", "API_GetObject")
def part_of_a_whole(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    got = world.s3.get_object(Bucket=bucket, Key="k", PartNumber=1)
    equal((got["Body"].read(), got["ContentRange"], got["ResponseMetadata"]["HTTPStatusCode"]), (b"hello", "bytes 0-4/5", 206), "part")
    true("PartsCount" not in got, "x-amz-mp-parts-count of an object without parts")


@case("GetObject", "a part without bytes is an empty answer", "Choice")
def empty_part(world):
    bucket = world.bucket()
    multipart(world, bucket, sizes=(MIB5, 0))
    for method in ("GET", "HEAD"):
        answer = world.raw.request(method, f"/{bucket}/k", "partNumber=2")
        equal((answer.status, answer.body, answer.headers.get("content-length"), answer.headers.get("x-amz-mp-parts-count"),
               answer.headers.get("content-range")), (200, b"", "0", "2", None), method)


@case("GetObject", "a part number beyond the parts is 416 InvalidPartNumber", "API_GetObject")
def part_beyond(world):
    bucket = world.bucket()
    multipart(world, bucket)
    world.s3.put_object(Bucket=bucket, Key="whole", Body=b"hello")
    for key, number in (("k", 3), ("k", 10000), ("whole", 2)):
        answer = world.raw.request("GET", f"/{bucket}/{key}", f"partNumber={number}")
        equal((answer.status, answer.code, answer.value("PartNumberRequested")), (416, "InvalidPartNumber", str(number)), key)


@case("HeadObject", "a part number beyond the parts is 416", "API_HeadObject")
def head_part_beyond(world):
    bucket = world.bucket()
    multipart(world, bucket)
    equal(world.raw.request("HEAD", f"/{bucket}/k", "partNumber=3").status, 416, "status")


@case("GetObject", "a part number that is not 1 to 10000 is 400 InvalidArgument", "API_GetObject")
def part_number_invalid(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    for number in ("0", "10001", "-1", "one", ""):
        answer = world.raw.request("GET", f"/{bucket}/k", f"partNumber={number}")
        equal((answer.status, answer.code), (400, "InvalidArgument"), number)


@case("GetObject", "preconditions and access come before a partNumber that is not there", "API_GetObject")
def part_number_after_conditions(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x", ACL="public-read")
    for headers, status in (({"if-match": "no"}, 412), ({"if-none-match": "*"}, 304), ({}, 416)):
        equal(world.raw.request("GET", f"/{bucket}/k", "partNumber=2", headers=headers).status, status, f"with {headers}")
    refused("InvalidPartNumber", 416, anonymous(world).get_object, Bucket=bucket, Key="k", PartNumber=2)


@case("GetObject", "partNumber together with Range is 400 InvalidRequest", "API_GetObject")
def part_and_range(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"hello")
    answer = world.raw.request("GET", f"/{bucket}/k", "partNumber=1", headers={"range": "bytes=0-1"})
    equal((answer.status, answer.code), (400, "InvalidRequest"), "answer")


@case("GetObject", "partNumber works on a version", "API_GetObject")
def part_of_a_version(world):
    bucket = world.bucket(versioning="Enabled")
    done, _ = multipart(world, bucket)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"newer")
    got = world.s3.get_object(Bucket=bucket, Key="k", PartNumber=2, VersionId=done["VersionId"])
    equal((got["Body"].read(), got["PartsCount"], got["VersionId"]), (b"bbb", 2, done["VersionId"]), "part")


@case("GetObject", "with checksum mode, a part of a composite upload comes with its own checksum", "userguide/checking-object-integrity")
def part_checksum(world):
    bucket = world.bucket()
    _, bodies = multipart(world, bucket)
    answer = world.raw.request("GET", f"/{bucket}/k", "partNumber=2", headers={"x-amz-checksum-mode": "ENABLED"})
    equal((answer.headers.get("x-amz-checksum-sha256"), answer.headers.get("x-amz-checksum-type")),
          (base64.b64encode(hashlib.sha256(bodies[1]).digest()).decode(), "COMPOSITE"), "checksum")


@case("GetObject", "with checksum mode, a part of an upload with a full-object checksum comes without one",
      "userguide/checking-object-integrity")
def part_of_full_object(world):
    bucket = world.bucket()
    multipart(world, bucket, algorithm=None)
    answer = world.raw.request("GET", f"/{bucket}/k", "partNumber=2", headers={"x-amz-checksum-mode": "ENABLED"})
    equal([name for name in answer.headers if name.startswith("x-amz-checksum")], [], "checksum headers")
