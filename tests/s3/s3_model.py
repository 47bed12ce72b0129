"""Nothing that SDKs can send is ignored.

Every header and query parameter that the newest service model has for an operation is sent with a value that means nothing, and must
change the answer. What does not is in one of the two tables: every text has a meaning there, or none has, and why. A name that a newer
model brings is in neither, so its case fails until the server takes it or refuses it.
"""
import glob
import gzip
import json
import os
import re

from tests.harness.pypi import environment
from tests.harness.s3http import md5_base64, quote
from tests.harness.server_world import ROOT
from tests.s3.s3_world import case, equal, true

NEWEST = "botocore==1.45.15"
NONSENSE = "~nonsense~"
OLDER_NAMES = {"GetBucketLifecycle", "GetBucketNotification", "PutBucketLifecycle", "PutBucketNotification"}  # of requests that have two

ANY_TEXT = {  # other cases show what they do
    "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Type", "Expires",
    "If-Match", "If-Modified-Since", "If-None-Match", "If-Unmodified-Since", "Range",  # a date or range that is none counts as absent
    "x-amz-copy-source-if-match", "x-amz-copy-source-if-modified-since", "x-amz-copy-source-if-none-match",
    "x-amz-copy-source-if-unmodified-since", "x-amz-rename-source-if-match", "x-amz-rename-source-if-none-match", "x-amz-client-token",
    "annotation-prefix", "delimiter", "key-marker", "marker", "prefix", "start-after", "upload-id-marker",
    "response-cache-control", "response-content-disposition", "response-content-encoding", "response-content-language",
    "response-content-type", "response-expires",
    "fetch-owner", "x-amz-bypass-governance-retention", "x-amz-checksum-mode", "x-amz-request-payer",  # one word switches them on
}
WITHOUT_EFFECT = {
    "x-amz-bucket-object-lock-token": "object lock can be enabled without asking AWS for it",
    "x-amz-confirm-remove-self-bucket-access": "the owner can replace every policy",
    "x-amz-mfa": "MFA delete cannot be enabled",
    "x-amz-optional-object-attributes": "only RestoreStatus adds something; tests/tiering has that one",
    "x-amz-skip-destination-validation": "all but true leaves the test message on; tests/events has that one",
}

BODIES = {  # of what is refused without one before its parameters are looked at
    "CompleteMultipartUpload": b"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>a</ETag></Part></CompleteMultipartUpload>",
    "PutObjectLegalHold": b"<LegalHold><Status>OFF</Status></LegalHold>", "PutObjectRetention": b"<Retention/>",
    "PutObjectTagging": b"<Tagging><TagSet/></Tagging>",
    "RestoreObject": b"<RestoreRequest><Days>1</Days></RestoreRequest>",
    "UpdateObjectEncryption": b"<ObjectEncryption><SSE-KMS><KMSKeyArn>arn:aws:kms:r:0:key/k</KMSKeyArn></SSE-KMS></ObjectEncryption>",
}

UPLOADS = {"CompleteMultipartUpload": {"ChecksumAlgorithm": "CRC32"}}  # without one it takes no checksums (A6)
OBJECTS = {"UpdateObjectEncryption": {"ServerSideEncryption": "AES256"}}  # a plain one is refused as a bad header is


def model():
    folder = os.path.dirname(environment("botocore-newest", [NEWEST]))
    path, = glob.glob(os.path.join(folder, "lib", "*", "site-packages", "botocore", "data", "s3", "2006-03-01", "service-2.json.gz"))
    with gzip.open(path) as file:
        return json.load(file)


def inputs(found, operation):
    """{name on the wire: "header" or "querystring"}, and the names that must be there."""
    shape = found["shapes"][operation["input"]["shape"]] if "input" in operation else {"members": {}}
    members = {name: member for name, member in shape["members"].items() if member.get("location") in ("header", "querystring")}
    return ({member["locationName"]: member["location"] for member in members.values()},
            {members[name]["locationName"] for name in shape.get("required", []) if name in members})


def sent(world, bucket, operation, values):
    """The answer to the operation with these values."""
    target, _, query = operation["http"]["requestUri"].partition("?")
    target = target.replace("{Bucket}", bucket).replace("{Key+}", "k")
    body = BODIES.get(operation["name"], b"")
    names, headers = [query] if query else [], {"content-md5": md5_base64(body)} if body else {}
    for name, (place, value) in values.items():
        if place == "header":
            headers[name.lower()] = value
        else:
            names.append(f"{name}={quote(value)}")
    answer = world.raw.request(operation["http"]["method"], target, "&".join(names), body, headers)
    return answer.status, answer.code


@case("Every operation", "it is answered or 501 NotImplemented, never taken for another one", "Choice")
def nothing_mistaken(_world):
    with open(os.path.join(ROOT, "gateway", "s3", "s3_operations.h"), encoding="utf-8") as file:
        known = set(re.findall(r'^    X\(\w+, "(\w+)"', file.read(), re.M))
    equal(sorted(set(model()["operations"]) - known - OLDER_NAMES), [], "operations that the router does not know")


@case("Every operation", "no header and no query parameter that SDKs have for it is ignored", "Choice")
def nothing_ignored(world):
    found, ignored = model(), []
    for name, operation in found["operations"].items():
        places, required = inputs(found, operation)
        bucket = world.bucket(ObjectLockEnabledForBucket=True)
        world.s3.put_object(Bucket=bucket, Key="k", Body=b"x", **OBJECTS.get(name, {}))
        world.s3.put_object(Bucket=bucket, Key="source", Body=b"x")
        upload = world.s3.create_multipart_upload(Bucket=bucket, Key="k", **UPLOADS.get(name, {}))["UploadId"]
        usual = {"partNumber": "1", "uploadId": upload, "x-amz-copy-source": f"{bucket}/source", "x-amz-object-attributes": "ETag"}
        needed = {one: (places[one], usual.get(one, "a")) for one in required}
        if name == "PutObjectAcl":
            needed["x-amz-acl"] = ("header", "private")
        plain = sent(world, bucket, operation, needed)
        for one in set(places) - required - ANY_TEXT - set(WITHOUT_EFFECT) if plain[0] != 501 else ():
            if sent(world, bucket, operation, {**needed, one: (places[one], NONSENSE)}) == plain:
                ignored.append(f"{name}: {one} {plain}")
    equal(sorted(ignored), [], "ignored")


NO_TRUE_NONE = {"CreateSession", "GetObjectTorrent"}  # they ask for something that every bucket or object would have


@case("Every operation", "a read of a feature that Cairn lacks answers that there is none, not 501", "Choice")
def reads_are_answered(world):
    found, bucket, answers = model(), world.bucket(), {}
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    for name, operation in found["operations"].items():
        if operation["http"]["method"] in ("GET", "HEAD"):
            places, required = inputs(found, operation)
            values = {one: (places[one], "ETag" if one == "x-amz-object-attributes" else "a") for one in required}
            answers[name] = sent(world, bucket, operation, values)
    equal({name for name, (status, _) in answers.items() if status == 501}, NO_TRUE_NONE, "reads that are refused")


@case("ListObjectAnnotations", "is empty for every object, and 404 for a missing one", "Choice", differs="there are no annotations")
def no_annotations(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    equal(world.raw.request("GET", f"/{bucket}/k", "annotation").value("AnnotationCount"), "0", "annotations")
    equal(world.raw.request("GET", f"/{bucket}/missing", "annotation").code, "NoSuchKey", "those of a missing object")


for operation_name, key, selector, code in (
        ("GetObjectAnnotation", "/k", "annotation&annotationName=a", "NoSuchAnnotation"),
        ("GetBucketMetadataConfiguration", "", "metadataConfiguration", "MetadataConfigurationNotFound"),
        ("GetBucketMetadataTableConfiguration", "", "metadataTable", "MetadataConfigurationNotFound")):
    @case(operation_name, f"is 404 {code}", "Choice", differs="none can be created")
    def always_absent(world, key=key, selector=selector, code=code):
        bucket = world.bucket()
        world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
        answer = world.raw.request("GET", f"/{bucket}{key}", selector)
        equal((answer.status, answer.code), (404, code), "the answer")


def documents(shapes, member, name):
    """For each element and enumerated value below this member: its path, and XML that has it and what the model requires beside it."""
    shape = shapes[member["shape"]]
    name = member.get("locationName", name)
    if shape["type"] == "list":
        is_flat = shape.get("flattened") or member.get("flattened")
        item = {"shape": shape["member"]["shape"]} if is_flat else shape["member"]
        for path, text in documents(shapes, item, name if is_flat else "member"):
            yield (path, text) if is_flat else (f"{name}/{path}", f"<{name}>{text}</{name}>")
    elif shape["type"] == "structure":
        children = {child: one for child, one in shape["members"].items() if not one.get("xmlAttribute")}
        required = {child: next(documents(shapes, one, child))[1] for child, one in children.items() if child in shape.get("required", ())}
        yield name, f"<{name}>{''.join(required.values())}</{name}>"
        for child, one in children.items():
            others = "".join(text for other, text in required.items() if other != child)
            for path, text in documents(shapes, one, child):
                yield f"{name}/{path}", f"<{name}>{text}{others}</{name}>"
    else:
        plain = {"boolean": "true", "timestamp": "2040-01-01T00:00:00Z"}.get(shape["type"], "1")
        for value in shape.get("enum", [plain]):
            yield f"{name}={value}", f"<{name}>{value}</{name}>"


@case("Every operation", "no XML element or enumerated value of the model is called unknown", "Choice")
def no_element_is_unknown(world):
    found, unknown, count = model(), set(), 0
    bucket = world.bucket(ObjectLockEnabledForBucket=True)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x", ServerSideEncryption="AES256")
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    for name, operation in found["operations"].items():
        shape = found["shapes"][operation["input"]["shape"]] if "input" in operation else {}
        member = shape["members"][shape["payload"]] if "payload" in shape else None
        if member is None or found["shapes"][member["shape"]]["type"] != "structure":
            continue
        target, _, query = operation["http"]["requestUri"].partition("?")
        target = target.replace("{Bucket}", bucket).replace("{Key+}", "k")
        needed = [f"{one}={quote(upload) if one == 'uploadId' else 1}" for one in inputs(found, operation)[1]]
        for path, text in documents(found["shapes"], member, shape["payload"]):
            answer = world.raw.request(operation["http"]["method"], target, "&".join(filter(None, [query, *needed])), text.encode(),
                                       {"content-md5": md5_base64(text.encode())})
            count += 1
            if answer.code == "MalformedXML" and re.search(rb"is not an element of|must be one of|expected, not|hold a value", answer.body):
                unknown.add(f"{name} {path}")
    true(count > 500, f"only {count} documents were sent")
    equal(sorted(unknown), [], "called malformed")
