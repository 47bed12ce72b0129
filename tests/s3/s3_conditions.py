"""Conditional requests: reads by the precedence table, writes and deletes decided at commit, and races."""
import concurrent.futures
import email.utils
import hashlib
import itertools
import threading
import time

from tests.harness.s3http import md5_base64
from tests.s3.s3_world import answered, case, equal, refused, true

MINUTE = 60
READS, WRITES, DELETES = "API_GetObject", "userguide/conditional-writes", "userguide/conditional-deletes"


def etag(body):
    return f'"{hashlib.md5(body).hexdigest()}"'


def http_date(seconds):
    return email.utils.formatdate(seconds, usegmt=True)


def put(world, bucket, body=b"x", key="k", **headers):
    """A raw PUT; header names with _ for -."""
    return world.raw.put(bucket, key, body, {name.replace("_", "-"): value for name, value in headers.items()})


def marked(world, bucket, key="k"):
    """The key's current version is a delete marker."""
    world.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    world.s3.put_object(Bucket=bucket, Key=key, Body=b"x")
    world.s3.delete_object(Bucket=bucket, Key=key)


def content(world, bucket, key="k"):
    return world.s3.get_object(Bucket=bucket, Key=key)["Body"].read()


# ---- reads ----

# Each header given so that it asks for: True what holds, False what does not, None: not given.
GIVEN = {
    "if-match": {True: '"{etag}"', False: '"00000000000000000000000000000000"'},
    "if-unmodified-since": {True: "after", False: "before"},
    "if-none-match": {True: '"00000000000000000000000000000000"', False: '"{etag}"'},
    "if-modified-since": {True: "before", False: "after"},
}


def conditions(holds, tag, modified):
    """Headers for {name: True, False or None}."""
    headers = {}
    for name, wish in holds.items():
        if wish is not None:
            text = GIVEN[name][wish].replace("{etag}", tag)
            text = http_date(modified) if text == "after" else text  # the object's own second: not modified since
            headers[name] = http_date(modified - MINUTE) if text == "before" else text
    return headers


def wanted_status(match, unmodified, none_match, modified):
    """The table of the AWS page, in its order of precedence."""
    if match is False or (match is None and unmodified is False):
        return 412
    if none_match is False or (none_match is None and modified is False):
        return 304
    return 200


def read_all(world, method, query="", bucket=None):
    bucket = bucket or world.bucket()
    if not query:
        world.s3.put_object(Bucket=bucket, Key="k", Body=b"conditional")
    head = world.raw.request("HEAD", f"/{bucket}/k", query)
    modified = email.utils.parsedate_to_datetime(head.headers["last-modified"]).timestamp()
    raw = world.raw
    for holds in itertools.product((None, True, False), repeat=4):
        headers = conditions(dict(zip(GIVEN, holds)), head.headers["etag"].strip('"'), modified)
        got = raw.request(method, f"/{bucket}/k", query, headers=headers)
        equal(got.status, wanted_status(*holds), f"status of {headers}")


for READ in ("GET", "HEAD"):
    @case("GetObject" if READ == "GET" else "HeadObject",
          "all combinations of If-Match, If-Unmodified-Since, If-None-Match and If-Modified-Since follow their precedence", READS)
    def all_read_conditions(world, method=READ):
        read_all(world, method)


@case("GetObject", "conditions are those of the version that versionId names", READS)
def read_conditions_of_a_version(world):
    bucket = world.bucket(versioning="Enabled")
    version = world.s3.put_object(Bucket=bucket, Key="k", Body=b"old")["VersionId"]
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"new")
    read_all(world, "GET", "versionId=" + version, bucket)


ROWS = [
    ("If-Match true and If-Unmodified-Since false: 200", {"if-match": True, "if-unmodified-since": False}, 200, ""),
    ("If-Match that does not match: 412 PreconditionFailed", {"if-match": False}, 412, "PreconditionFailed"),
    ("If-Unmodified-Since false: 412 PreconditionFailed", {"if-unmodified-since": False}, 412, "PreconditionFailed"),
    ("If-None-Match that matches wins over If-Modified-Since: 304", {"if-none-match": False, "if-modified-since": True}, 304, ""),
    ("If-None-Match that does not match wins over If-Modified-Since: 200", {"if-none-match": True, "if-modified-since": False},
     200, ""),
    ("If-Modified-Since false: 304", {"if-modified-since": False}, 304, ""),
]
for NAME, HOLDS, STATUS, CODE in ROWS:
    @case("GetObject", NAME, READS)
    def read_row(world, holds=HOLDS, status=STATUS, code=CODE):
        bucket = world.bucket()
        world.s3.put_object(Bucket=bucket, Key="k", Body=b"row")
        modified = world.s3.head_object(Bucket=bucket, Key="k")["LastModified"].timestamp()
        got = answered(world.raw.get(bucket, "k", conditions(holds, hashlib.md5(b"row").hexdigest(), modified)), status, code)
        equal(got.value("Condition").lower() if status == 412 else "", list(holds)[0] if status == 412 else "", "Condition")


@case("GetObject", "304 has no body, and carries ETag, Last-Modified, Cache-Control and Expires", READS)
def not_modified(world):
    bucket = world.bucket(versioning="Enabled")
    version = world.s3.put_object(Bucket=bucket, Key="k", Body=b"x", CacheControl="max-age=60")["VersionId"]
    got = answered(world.raw.get(bucket, "k", {"If-None-Match": etag(b"x")}), 304)
    equal((got.body, got.headers.get("etag"), got.headers.get("cache-control"), "last-modified" in got.headers,
           got.headers.get("x-amz-version-id")), (b"", etag(b"x"), "max-age=60", True, version), "answer")


FORMS = [("*", 200), ("{}", 200), ('"{}"', 200), ('"no", "{}"', 200), ('"no","other"', 412), ("no", 412)]
for FORM, STATUS in FORMS:
    @case("GetObject", f"If-Match: {FORM.replace('{}', 'ETag')} is {STATUS}", READS)
    def match_form(world, form=FORM, status=STATUS):
        bucket = world.bucket()
        world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
        equal(world.raw.get(bucket, "k", {"If-Match": form.replace("{}", hashlib.md5(b"x").hexdigest())}).status, status, "status")


def lines_sent(world, method, target, name, *values):
    """A request with a line of this header for each value."""
    client = world.raw
    headers = client.sign(method, target, "", {}, "UNSIGNED-PAYLOAD")
    lines = "".join(f"{name}: {value}\r\n" for value in values).encode()
    return client.raw(client.head(method, target, headers)[:-2] + lines + b"\r\n", method)


LINES = [("If-Match", 200, 412), ("If-None-Match", 304, 200)]
for HEADER, FOUND, OTHER in LINES:
    @case("GetObject", f"several lines of {HEADER} are one list", "Choice")
    def lines_are_a_list(world, header=HEADER, found=FOUND, other=OTHER):
        bucket = world.bucket()
        put(world, bucket)
        for values, status in ((('"no"', etag(b"x")), found), ((etag(b"x"), '"no"'), found), (('"no"', '"other"'), other)):
            equal(lines_sent(world, "GET", f"/{bucket}/k", header, *values).status, status, f"{values}")


@case("DeleteObject", "several lines of If-Match are a list: 501 NotImplemented, as in one line", "Choice")
def delete_of_a_list(world):
    bucket = world.bucket()
    put(world, bucket)
    answered(lines_sent(world, "DELETE", f"/{bucket}/k", "If-Match", etag(b"x"), '"other"'), 501, "NotImplemented")
    equal(content(world, bucket), b"x", "content")


@case("GetObject", "If-None-Match: * of an object that is there is 304", READS)
def none_match_any(world):
    bucket = world.bucket()
    put(world, bucket)
    answered(world.raw.get(bucket, "k", {"If-None-Match": "*"}), 304)


@case("GetObject", "a date that does not parse is ignored", "API_GetObject")
def bad_date(world):
    bucket = world.bucket()
    put(world, bucket)
    for name in ("If-Modified-Since", "If-Unmodified-Since"):
        answered(world.raw.get(bucket, "k", {name: "yesterday"}), 200)


@case("GetObject", "If-Modified-Since in the future is ignored", "Choice")
def future_date(world):
    bucket = world.bucket()
    put(world, bucket)
    answered(world.raw.get(bucket, "k", {"If-Modified-Since": http_date(time.time() + 24 * 60 * MINUTE)}), 200)


@case("GetObject", "a key that is not there is 404, whatever the condition", READS)
def condition_of_nothing(world):
    bucket = world.bucket()
    for name in ("If-Match", "If-None-Match"):
        answered(world.raw.get(bucket, "k", {name: "*"}), 404, "NoSuchKey")


@case("GetObject", "a condition is looked at before Range", READS)
def condition_before_range(world):
    bucket = world.bucket()
    put(world, bucket, b"12")
    answered(world.raw.get(bucket, "k", {"If-Match": "no", "Range": "bytes=9-"}), 412, "PreconditionFailed")
    answered(world.raw.get(bucket, "k", {"If-None-Match": "*", "Range": "bytes=0-0"}), 304)
    answered(world.raw.get(bucket, "k", {"If-Match": etag(b"12"), "Range": "bytes=0-0"}), 206)


RANGES = [("the ETag", '"{}"', True), ("another ETag", '"no"', False), ("a weak ETag", 'W/"{}"', False), ("Last-Modified", "{date}", True),
          ("another date", "Thu, 01 Jan 2015 00:00:00 GMT", False)]
for NAME, TEXT, HOLDS in RANGES:
    @case("GetObject", f"Range with If-Range that is {NAME}: {'206 with the range' if HOLDS else '200 with everything'}", "Choice")
    def if_range(world, text=TEXT, holds=HOLDS):
        body = b"0123456789" * 100000
        bucket = world.bucket()
        put(world, bucket, body)
        text = text.replace("{date}", world.raw.stat(bucket, "k").headers["last-modified"]).replace("{}", hashlib.md5(body).hexdigest())
        got = world.raw.get(bucket, "k", {"Range": "bytes=3-5", "If-Range": text})
        equal((got.status, got.body == (b"345" if holds else body)), (206 if holds else 200, True), "answer")


# ---- writes: the same table for the three operations that end in an object ----

def by_put(world, bucket, headers, body=b"written"):
    return world.raw.put(bucket, "k", body, headers)


def by_copy(world, bucket, headers, body=b"written"):
    world.s3.put_object(Bucket=bucket, Key="source", Body=body)
    return world.raw.request("PUT", f"/{bucket}/k", headers={**headers, "x-amz-copy-source": f"/{bucket}/source"})


def by_complete(world, bucket, headers, body=b"written"):
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    tag = world.s3.upload_part(Bucket=bucket, Key="k", UploadId=upload, PartNumber=1, Body=body)["ETag"]
    text = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{tag}</ETag></Part></CompleteMultipartUpload>"
    return world.raw.request("POST", f"/{bucket}/k", "uploadId=" + upload, text.encode(), headers)


WRITERS = {"PutObject": by_put, "CopyObject": by_copy, "CompleteMultipartUpload": by_complete}
OLD = etag(b"old")
#        what                                         before    headers                               status  code
MATRIX = [
    ("If-None-Match: * of a key that is not there writes", None, {"If-None-Match": "*"}, 200, ""),
    ("If-None-Match: * of a key that is there is 412", "old", {"If-None-Match": "*"}, 412, "PreconditionFailed"),
    ("If-None-Match: * over a delete marker writes", "marker", {"If-None-Match": "*"}, 200, ""),
    ("If-Match with the current ETag writes", "old", {"If-Match": OLD}, 200, ""),
    ("If-Match with the ETag without quotes writes", "old", {"If-Match": OLD.strip('"')}, 200, ""),
    ("If-Match with another ETag is 412", "old", {"If-Match": etag(b"other")}, 412, "PreconditionFailed"),
    ("If-Match of a key that is not there is 404 NoSuchKey", None, {"If-Match": OLD}, 404, "NoSuchKey"),
    ("If-Match over a delete marker is 404 NoSuchKey", "marker", {"If-Match": OLD}, 404, "NoSuchKey"),
    ("If-Match: * of a key that is there writes", "old", {"If-Match": "*"}, 200, ""),
    ("If-Match: * of a key that is not there is 404 NoSuchKey", None, {"If-Match": "*"}, 404, "NoSuchKey"),
    ("B18: If-Match and If-None-Match together are 501 NotImplemented", "old", {"If-Match": OLD, "If-None-Match": "*"}, 501,
     "NotImplemented"),
    ("P1: If-None-Match with the current ETag is 412", "old", {"If-None-Match": OLD}, 412, "PreconditionFailed"),
    ("P1: If-None-Match with another ETag writes", "old", {"If-None-Match": etag(b"other")}, 200, ""),
    ("P1: If-None-Match with an ETag writes where no key is", None, {"If-None-Match": OLD}, 200, ""),
    ("P1: If-None-Match with an ETag writes over a delete marker", "marker", {"If-None-Match": OLD}, 200, ""),
    ("If-None-Match with several ETags is 501 NotImplemented", "old", {"If-None-Match": f"{OLD}, {OLD}"}, 501, "NotImplemented"),
]
for (OPERATION, WRITER), (NAME, BEFORE, HEADERS, STATUS, CODE) in itertools.product(WRITERS.items(), MATRIX):
    @case(OPERATION, NAME, "userguide/conditional-writes")
    def conditional_write(world, write=WRITER, before=BEFORE, headers=HEADERS, status=STATUS, code=CODE):
        bucket = world.bucket()
        if before == "marker":
            marked(world, bucket)
        elif before:
            world.s3.put_object(Bucket=bucket, Key="k", Body=before.encode())
        answered(write(world, bucket, headers), status, code)
        if status == 200:
            equal(content(world, bucket), b"written", "content")
        elif before == "old":
            equal(content(world, bucket), b"old", "content")
        else:
            refused("NoSuchKey", 404, world.s3.get_object, Bucket=bucket, Key="k")


@case("PutObject", "a 412 names the header that failed in Condition", WRITES)
def condition_is_named(world):
    bucket = world.bucket()
    put(world, bucket)
    equal(put(world, bucket, If_None_Match="*").value("Condition"), "If-None-Match", "Condition")
    equal(put(world, bucket, If_Match="no").value("Condition"), "If-Match", "Condition")


for OPERATION, WRITER in WRITERS.items():
    @case(OPERATION, "P1: If-None-Match with an ETag is 501 where ACLs are off, as in buckets with the defaults of AWS", WRITES)
    def none_match_without_acls(world, write=WRITER):
        bucket = world.bucket(ObjectOwnership="BucketOwnerEnforced")
        got = answered(write(world, bucket, {"If-None-Match": OLD}), 501, "NotImplemented")
        equal(got.value("Header"), "If-None-Match", "Header")
        answered(write(world, bucket, {"If-None-Match": "*"}), 200)


@case("PutObject", "a condition that is not offered is named in Header", "API_Error")
def refused_condition_is_named(world):
    got = answered(put(world, world.bucket(), If_Match=f"{OLD}, {OLD}"), 501, "NotImplemented")
    equal(got.value("Header"), "If-Match", "Header")


@case("PutObject", "only the current version counts for If-Match", WRITES)
def only_current_counts(world):
    bucket = world.bucket(versioning="Enabled")
    put(world, bucket, b"one")
    put(world, bucket, b"two")
    answered(put(world, bucket, b"three", If_Match=etag(b"one")), 412, "PreconditionFailed")
    answered(put(world, bucket, b"three", If_Match=etag(b"two")), 200)


@case("CreateMultipartUpload", "conditions are not looked at: they belong to CompleteMultipartUpload", WRITES)
def create_ignores_conditions(world):
    bucket = world.bucket()
    put(world, bucket)
    answered(world.raw.request("POST", f"/{bucket}/k", "uploads=", headers={"If-None-Match": "*"}), 200)


@case("CompleteMultipartUpload", "E4: a condition that holds is 409 ConditionalRequestConflict where the key was written or deleted after "
      "the upload began", WRITES)
def complete_conflict(world):
    for versioning, condition in (("Enabled", {"If-None-Match": "*"}), (None, {"If-Match": OLD})):
        bucket = world.bucket(versioning=versioning)
        upload = world.s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
        tag = world.s3.upload_part(Bucket=bucket, Key="k", UploadId=upload, PartNumber=1, Body=b"x")["ETag"]
        put(world, bucket, b"old")
        if versioning:
            world.s3.delete_object(Bucket=bucket, Key="k")
        text = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{tag}</ETag></Part></CompleteMultipartUpload>".encode()
        for _ in range(2):  # the upload stays, and is of no more use with that condition
            answered(world.raw.request("POST", f"/{bucket}/k", "uploadId=" + upload, text, condition), 409, "ConditionalRequestConflict")
        answered(world.raw.request("POST", f"/{bucket}/k", "uploadId=" + upload, text), 200)


@case("CompleteMultipartUpload", "after a 412 the upload is still there", "Choice")
def upload_survives_412(world):
    bucket = world.bucket()
    put(world, bucket, b"old")
    answered(by_complete(world, bucket, {"If-None-Match": "*"}), 412, "PreconditionFailed")
    upload = world.s3.list_multipart_uploads(Bucket=bucket)["Uploads"][0]["UploadId"]
    equal(len(world.s3.list_parts(Bucket=bucket, Key="k", UploadId=upload)["Parts"]), 1, "parts")


# ---- races ----

def race(world, requests, threads, send):
    """Statuses of `requests` calls of send(client, n) from as many clients as threads, which start together."""
    start_line = threading.Barrier(threads)

    def run(mine):
        client = world.root.raw
        start_line.wait(timeout=60)
        statuses = [send(client, n).status for n in mine]
        client.close()
        return statuses
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        shares = [range(start, requests, threads) for start in range(threads)]
        return [status for statuses in pool.map(run, shares) for status in statuses]


@case("PutObject", "of 1,000 clients that write at once with If-None-Match: * exactly one wins, and the others get 412", WRITES)
def one_winner(world):
    bucket = world.bucket()
    statuses = race(world, 1000, 1000, lambda client, n: client.put(bucket, "k", b"writer %d" % n, {"If-None-Match": "*"}))
    equal((statuses.count(200), statuses.count(412)), (1, 999), "statuses")


@case("PutObject", "concurrent writes with the same If-Match: exactly one wins each round", WRITES)
def one_winner_of_each_round(world):
    bucket = world.bucket()
    put(world, bucket, b"start")
    for turn in range(5):
        tag = world.s3.head_object(Bucket=bucket, Key="k")["ETag"]
        statuses = race(world, 40, 20, lambda client, n: client.put(bucket, "k", b"%d/%d" % (turn, n), {"If-Match": tag}))
        equal((statuses.count(200), statuses.count(412)), (1, 39), "statuses")


@case("CompleteMultipartUpload", "of many concurrent ones with If-None-Match: * exactly one wins", WRITES)
def one_complete_wins(world):
    bucket = world.bucket()
    bodies = []
    for n in range(20):
        upload = world.s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
        tag = world.s3.upload_part(Bucket=bucket, Key="k", UploadId=upload, PartNumber=1, Body=b"%d" % n)["ETag"]
        bodies.append((upload, f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{tag}</ETag></Part>"
                               "</CompleteMultipartUpload>".encode()))
    statuses = race(world, 20, 20, lambda client, n: client.request("POST", f"/{bucket}/k", "uploadId=" + bodies[n][0], bodies[n][1],
                                                                    {"If-None-Match": "*"}))
    equal((statuses.count(200), statuses.count(412)), (1, 19), "statuses")


# ---- deletes ----

DELETE_MATRIX = [
    ("If-Match with the current ETag deletes", "old", {"If-Match": OLD}, 204, ""),
    ("If-Match: * of a key that is there deletes", "old", {"If-Match": "*"}, 204, ""),
    ("If-Match with another ETag is 412", "old", {"If-Match": etag(b"other")}, 412, "PreconditionFailed"),
    ("If-Match of a key that is not there is 404 NoSuchKey", None, {"If-Match": OLD}, 404, "NoSuchKey"),
    ("If-Match: * of a key that is not there is 404 NoSuchKey", None, {"If-Match": "*"}, 404, "NoSuchKey"),
    ("If-Match over a delete marker is 404 NoSuchKey", "marker", {"If-Match": "*"}, 404, "NoSuchKey"),
    ("x-amz-if-match-size of a key that is not there is 204", None, {"x-amz-if-match-size": "3"}, 204, ""),
    ("x-amz-if-match-last-modified-time of a key that is not there is 204", None,
     {"x-amz-if-match-last-modified-time": http_date(1)}, 204, ""),
]
for NAME, BEFORE, HEADERS, STATUS, CODE in DELETE_MATRIX:
    @case("DeleteObject", NAME, DELETES)
    def conditional_delete(world, before=BEFORE, headers=HEADERS, status=STATUS, code=CODE):
        bucket = world.bucket()
        if before == "marker":
            marked(world, bucket)
        elif before:
            world.s3.put_object(Bucket=bucket, Key="k", Body=before.encode())
        answered(world.raw.request("DELETE", f"/{bucket}/k", headers=headers), status, code)
        equal(world.s3.list_objects_v2(Bucket=bucket)["KeyCount"], 1 if before == "old" and status != 204 else 0, "keys left")


@case("DeleteObject", "x-amz-if-match-size: another size is 412, the object's own deletes", "API_DeleteObject",
      "AWS has it for directory buckets only")
def delete_by_size(world):
    bucket = world.bucket()
    put(world, bucket, b"123")
    got = answered(world.raw.request("DELETE", f"/{bucket}/k", headers={"x-amz-if-match-size": "4"}), 412, "PreconditionFailed")
    equal(got.value("Condition"), "x-amz-if-match-size", "Condition")
    answered(world.raw.request("DELETE", f"/{bucket}/k", headers={"x-amz-if-match-size": "3"}), 204)


@case("DeleteObject", "x-amz-if-match-last-modified-time: another time is 412, the object's own deletes", "API_DeleteObject",
      "AWS has it for directory buckets only")
def delete_by_time(world):
    bucket = world.bucket()
    put(world, bucket)
    modified = world.raw.stat(bucket, "k").headers["last-modified"]
    answered(world.raw.request("DELETE", f"/{bucket}/k", headers={"x-amz-if-match-last-modified-time": http_date(1)}), 412,
             "PreconditionFailed")
    answered(world.raw.request("DELETE", f"/{bucket}/k", headers={"x-amz-if-match-last-modified-time": modified}), 204)


@case("DeleteObject", "If-Match together with versionId is 501 NotImplemented", "Choice")
def condition_with_version(world):
    bucket = world.bucket(versioning="Enabled")
    version = world.s3.put_object(Bucket=bucket, Key="k", Body=b"old")["VersionId"]
    answered(world.raw.request("DELETE", f"/{bucket}/k", "versionId=" + version, headers={"If-Match": OLD}), 501, "NotImplemented")
    equal(content(world, bucket), b"old", "content")


@case("DeleteObject", "in a versioned bucket a condition that holds makes a delete marker", DELETES)
def conditional_marker(world):
    bucket = world.bucket(versioning="Enabled")
    put(world, bucket, b"old")
    got = answered(world.raw.request("DELETE", f"/{bucket}/k", headers={"If-Match": OLD}), 204)
    equal(got.headers.get("x-amz-delete-marker"), "true", "x-amz-delete-marker")


def delete_entry(world, bucket, inner, quiet=False):
    text = f"<Delete>{'<Quiet>true</Quiet>' if quiet else ''}{inner}</Delete>".encode()
    return world.raw.request("POST", f"/{bucket}", "delete=", text, {"Content-MD5": md5_base64(text)})


ENTRIES = [
    ("an entry's ETag that is the current one deletes", "old", f"<ETag>{OLD}</ETag>", ""),
    ("an entry's ETag * of a key that is there deletes", "old", "<ETag>*</ETag>", ""),
    ("an entry's ETag that is another one is PreconditionFailed", "old", "<ETag>no</ETag>", "PreconditionFailed"),
    ("an entry's ETag of a key that is not there is NoSuchKey", None, "<ETag>no</ETag>", "NoSuchKey"),
    ("an entry's Size that is another one is PreconditionFailed", "old", "<Size>4</Size>", "PreconditionFailed"),
    ("an entry's Size that is the object's deletes", "old", "<Size>3</Size>", ""),
    ("an entry's Size of a key that is not there is Deleted", None, "<Size>3</Size>", ""),
    ("an entry's LastModifiedTime that is another one is PreconditionFailed", "old",
     "<LastModifiedTime>Thu, 01 Jan 2015 00:00:00 GMT</LastModifiedTime>", "PreconditionFailed"),
]
for NAME, BEFORE, INNER, CODE in ENTRIES:
    @case("DeleteObjects", NAME, "API_ObjectIdentifier")
    def conditional_entry(world, before=BEFORE, inner=INNER, code=CODE):
        bucket = world.bucket()
        if before:
            put(world, bucket, before.encode())
        got = answered(delete_entry(world, bucket, f"<Object><Key>k</Key>{inner}</Object>"), 200, code)
        equal((b"<Deleted>" in got.body, b"<Error>" in got.body), (not code, bool(code)), "elements")


@case("DeleteObject", "of many concurrent deletes with If-Match exactly one wins in a bucket without versioning", DELETES)
def one_delete_wins(world):
    bucket = world.bucket()
    put(world, bucket, b"old")
    statuses = race(world, 100, 20, lambda client, n: client.request("DELETE", f"/{bucket}/k", headers={"If-Match": OLD}))
    equal((statuses.count(204), statuses.count(404)), (1, 99), "statuses")
    true(world.s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0, "nothing is left")
