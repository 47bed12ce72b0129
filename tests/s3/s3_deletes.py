"""DeleteObjects: entries, versions and delete markers, quiet, limits, errors by entry."""
from tests.harness.s3http import md5_base64, quote
from tests.s3.s3_world import answered, case, equal, true

DELETE = "API_DeleteObjects"


def send(world, bucket, inner, headers=None, integrity=True):
    text = f'<Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{inner}</Delete>'.encode()
    return world.raw.request("POST", f"/{bucket}", "delete=", text, {**({"Content-MD5": md5_base64(text)} if integrity else {}),
                                                                     **(headers or {})})


def entry(key, version=None):
    return f"<Object><Key>{key}</Key>{f'<VersionId>{version}</VersionId>' if version else ''}</Object>"


def filled(world, *keys, versioning=None):
    bucket = world.bucket(versioning=versioning)
    for key in keys:
        answered(world.raw.put(bucket, key, b"x"), 200)
    return bucket


def left(world, bucket):
    return [o["Key"] for o in world.s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


@case("DeleteObjects", "deletes the listed keys and names each in Deleted, in the order of the request", DELETE)
def deletes(world):
    bucket = filled(world, "a", "b", "c")
    got = answered(send(world, bucket, entry("c") + entry("a")), 200)
    equal((got.values("Key"), left(world, bucket)), (["c", "a"], ["b"]), "deleted and left")


@case("DeleteObjects", "R3: a key that is listed twice is reported once; with versioning each adds a marker", DELETE)
def deletes_twice(world):
    inner = entry("b") + entry("a") + entry("b") + entry("a", "null") + entry("b")
    got = answered(send(world, filled(world, "a", "b", "c"), inner), 200)
    equal(got.values("Key"), ["b", "a", "a"], "Deleted")
    bucket = filled(world, "a", versioning="Enabled")
    got = answered(send(world, bucket, entry("a") * 2), 200)
    equal((got.values("Key"), len(world.s3.list_object_versions(Bucket=bucket)["DeleteMarkers"])), (["a", "a"], 2), "markers")


@case("DeleteObjects", "B10: BadDigest of a document shows both digests in base64", DELETE)
def deletes_digest(world):
    got = answered(send(world, world.bucket(), entry("a"), {"Content-MD5": md5_base64(b"other")}), 400, "BadDigest")
    text = f'<Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{entry("a")}</Delete>'.encode()
    equal((got.value("ExpectedDigest"), got.value("CalculatedDigest")), (md5_base64(b"other"), md5_base64(text)), "elements")


@case("DeleteObjects", "a key that is not there is Deleted", DELETE)
def deletes_nothing(world):
    got = answered(send(world, world.bucket(), entry("nothing")), 200)
    equal((got.values("Key"), b"<Error>" in got.body), (["nothing"], False), "answer")


@case("DeleteObjects", "Quiet true: only errors are named", DELETE)
def quiet(world):
    bucket = filled(world, "a")
    got = answered(send(world, bucket, "<Quiet>true</Quiet>" + entry("a")), 200)
    equal((b"<Deleted>" in got.body, left(world, bucket)), (False, []), "answer")
    got = answered(send(world, bucket, "<Quiet>true</Quiet>" + "<Object><Key>a</Key><ETag>x</ETag></Object>"), 200, "NoSuchKey")
    equal(got.values("Key"), ["a"], "errors")


@case("DeleteObjects", "1,000 keys in one request", DELETE)
def a_thousand(world):
    bucket = world.bucket()
    keys = [f"key-{n:04}" for n in range(1000)]
    for key in keys[::100]:
        world.raw.put(bucket, key, b"x")
    got = answered(send(world, bucket, "".join(map(entry, keys))), 200)
    equal((got.values("Key"), left(world, bucket)), (keys, []), "deleted and left")


for COUNT in (0, 1001):
    @case("DeleteObjects", f"{COUNT} keys are 400 MalformedXML, and nothing is deleted", DELETE)
    def wrong_count(world, count=COUNT):
        bucket = filled(world, "0")
        answered(send(world, bucket, "".join(entry(n) for n in range(count))), 400, "MalformedXML")
        equal(left(world, bucket), ["0"], "left")


BAD = [("an entry without Key", "<Object><VersionId>null</VersionId></Object>", "MalformedXML"),
       ("an unknown element", "<Thing/>", "MalformedXML"),
       ("an empty ETag, which would match anything,", "<Object><Key>a</Key><ETag></ETag></Object>", "MalformedXML"),
       ("a Quiet that is neither true nor false", "<Quiet>x</Quiet>" + entry("a"), "MalformedXML")]
for NAME, INNER, CODE in BAD:
    @case("DeleteObjects", f"{NAME} is 400 {CODE}", DELETE)
    def bad_document(world, inner=INNER, code=CODE):
        answered(send(world, world.bucket(), inner), 400, code)


@case("DeleteObjects", "without Content-MD5 or a checksum it is 400 InvalidRequest", DELETE)
def no_integrity(world):
    bucket = filled(world, "a")
    answered(send(world, bucket, entry("a"), integrity=False), 400, "InvalidRequest")
    equal(left(world, bucket), ["a"], "left")


@case("DeleteObjects", "a Content-MD5 of another body is 400 BadDigest, and nothing is deleted", DELETE)
def bad_digest(world):
    bucket = filled(world, "a")
    answered(send(world, bucket, entry("a"), {"Content-MD5": md5_base64(b"other")}), 400, "BadDigest")
    equal(left(world, bucket), ["a"], "left")


@case("DeleteObjects", "of a bucket that is not there is 404 NoSuchBucket", DELETE)
def no_bucket(world):
    answered(send(world, "case-not-there", entry("a")), 404, "NoSuchBucket")


@case("DeleteObjects", "keys with characters of XML, spaces and line ends", DELETE)
def odd_keys(world):
    keys = ["a&b<c>", " a ", "\u00fc/\u65e5", "a\rb"]
    bucket = world.bucket()
    for key in keys:
        answered(world.raw.request("PUT", f"/{bucket}/{quote(key)}", body=b"x"), 200)
    text = "".join(entry(k.replace("&", "&amp;").replace("<", "&lt;").replace("\r", "&#13;")) for k in keys)
    got = answered(send(world, bucket, text), 200)
    equal((got.values("Key"), left(world, bucket)), (keys, []), "deleted and left")


# ---- versions ----

@case("DeleteObjects", "in a versioned bucket an entry without VersionId makes a delete marker, and names it", DELETE)
def makes_markers(world):
    bucket = filled(world, "a", versioning="Enabled")
    got = answered(send(world, bucket, entry("a")), 200)
    marker = world.s3.list_object_versions(Bucket=bucket)["DeleteMarkers"][0]
    equal((got.value("DeleteMarker"), got.value("DeleteMarkerVersionId"), got.value("VersionId")), ("true", marker["VersionId"], ""),
          "entry")


@case("DeleteObjects", "an entry with VersionId removes that version", DELETE)
def removes_version(world):
    bucket = filled(world, "a", "a", versioning="Enabled")
    new, old = [v["VersionId"] for v in world.s3.list_object_versions(Bucket=bucket)["Versions"]]
    got = answered(send(world, bucket, entry("a", old)), 200)
    equal((got.value("VersionId"), got.value("DeleteMarker")), (old, ""), "entry")
    equal([v["VersionId"] for v in world.s3.list_object_versions(Bucket=bucket)["Versions"]], [new], "versions left")


@case("DeleteObjects", "an entry that names a delete marker removes it: DeleteMarker is true, DeleteMarkerVersionId its id", DELETE)
def removes_marker(world):
    bucket = filled(world, "a", versioning="Enabled")
    marker = world.s3.delete_object(Bucket=bucket, Key="a")["VersionId"]
    got = answered(send(world, bucket, entry("a", marker)), 200)
    equal((got.value("VersionId"), got.value("DeleteMarker"), got.value("DeleteMarkerVersionId")), (marker, "true", marker), "entry")
    equal(left(world, bucket), ["a"], "the object is back")


@case("DeleteObjects", "all versions of a key in one request", DELETE)
def removes_all_versions(world):
    bucket = filled(world, *["a"] * 20, versioning="Enabled")
    versions = [v["VersionId"] for v in world.s3.list_object_versions(Bucket=bucket)["Versions"]]
    answered(send(world, bucket, "".join(entry("a", v) for v in versions)), 200)
    equal("Versions" in world.s3.list_object_versions(Bucket=bucket), False, "versions left")
    world.s3.delete_bucket(Bucket=bucket)


@case("DeleteObjects", "VersionId null removes the null version", DELETE)
def removes_null(world):
    bucket = filled(world, "a")
    answered(send(world, bucket, entry("a", "null")), 200)
    equal(left(world, bucket), [], "left")


@case("DeleteObjects", "a VersionId that is none is the Error InvalidArgument of its entry, and the others are deleted", "Choice")
def wrong_version(world):
    bucket = filled(world, "a", "b")
    got = answered(send(world, bucket, entry("a", "none") + entry("b")), 200, "InvalidArgument")
    equal((got.values("Key"), left(world, bucket)), (["a", "b"], ["a"]), "entries and left")
    true(got.body.index(b"<Error>") < got.body.index(b"<Deleted>"), "order of the request")


@case("DeleteObjects", "a Key of 1025 bytes is the Error KeyTooLongError of its entry, and the others are deleted", DELETE)
def long_key(world):
    bucket = filled(world, "a")
    got = answered(send(world, bucket, entry("k" * 1025) + entry("a")), 200, "KeyTooLongError")
    equal((got.values("Key"), left(world, bucket)), (["k" * 1025, "a"], []), "entries and left")
