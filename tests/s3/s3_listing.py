"""Listings of objects, versions and uploads: order, prefixes, delimiters, markers, encoding, pages."""
import re
import urllib.parse

from tests.s3.access_cases import anonymous
from tests.s3.s3_world import answered, case, equal, refused, true

V1, V2, VERSIONS, UPLOADS = "API_ListObjects", "API_ListObjectsV2", "API_ListObjectVersions", "API_ListMultipartUploads"
TREE = ["a", "b/1", "b/2", "b/c/3", "c", "d/4", "e"]


def filled(world, keys=tuple(TREE), versioning=None):
    bucket = world.bucket(versioning=versioning)
    for key in keys:
        answered(world.raw.put(bucket, key, b"x"), 200)
    return bucket


def keys(page):
    return [o["Key"] for o in page.get("Contents", [])], [p["Prefix"] for p in page.get("CommonPrefixes", [])]


def raw_list(world, bucket, query):
    return world.raw.request("GET", f"/{bucket}", query)


def pages(function, bucket, size, **options):
    """Each page of v1 or v2 as [keys and prefixes in byte order]."""
    out, v2 = [], function.__name__ == "list_objects_v2"
    while len(out) < 50:
        page = function(Bucket=bucket, MaxKeys=size, **options)
        contents, prefixes = keys(page)
        out.append(sorted(contents + prefixes))
        if not page["IsTruncated"]:
            return out
        if v2:
            options["ContinuationToken"] = page["NextContinuationToken"]
        else:
            options["Marker"] = page.get("NextMarker") or contents[-1]
    raise AssertionError("the pages do not end")


# ---- both versions of ListObjects ----

def both(behaviour, source="API_ListObjectsV2", differs=""):
    """The case for ListObjects and for ListObjectsV2; the function gets boto3's method."""
    def add(function):
        for operation, method in (("ListObjects", "list_objects"), ("ListObjectsV2", "list_objects_v2")):
            def run(world, method=method):
                function(world, getattr(world.s3, method))
            run.__name__, run.__module__ = f"{function.__name__}", function.__module__
            case(operation, behaviour, V1 if method == "list_objects" and source == V2 else source, differs)(run)
        return function
    return add


@both("keys in the byte order of UTF-8")
def byte_order(world, listing):
    names = ["B", "a", "a b", "a-", "a/", "ab", "é", "日本", "\U0001f600", "\uffee"]
    bucket = filled(world, names)
    equal(keys(listing(Bucket=bucket))[0], sorted(names, key=lambda k: k.encode()), "keys")


@both("an entry has Key, LastModified in the whole seconds of HeadObject, ETag, Size and StorageClass")
def entry(world, listing):
    bucket = filled(world, ["k"])
    got = listing(Bucket=bucket)["Contents"][0]
    head = world.s3.head_object(Bucket=bucket, Key="k")
    equal((got["Key"], got["ETag"], got["Size"], got["StorageClass"], got["LastModified"]),
          ("k", head["ETag"], 1, "STANDARD", head["LastModified"]), "entry")


@both("an entry names the algorithm and the type of the object's checksum, not its value")
def entry_checksum(world, listing):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x", ChecksumAlgorithm="SHA1")
    got = raw_list(world, bucket, "list-type=2" if listing.__name__ == "list_objects_v2" else "")
    equal((got.value("ChecksumAlgorithm"), got.value("ChecksumType"), got.values("ChecksumSHA1")), ("SHA1", "FULL_OBJECT", []), "entry")


@both("an empty bucket has no entries")
def empty_bucket(world, listing):
    got = listing(Bucket=world.bucket())
    equal((keys(got), got["IsTruncated"], got["MaxKeys"]), (([], []), False, 1000), "listing")


@both("a bucket that is not there is 404 NoSuchBucket")
def no_bucket(world, listing):
    refused("NoSuchBucket", 404, listing, Bucket="case-not-there")


@both("prefix: keys that begin with it")
def by_prefix(world, listing):
    bucket = filled(world)
    equal([keys(listing(Bucket=bucket, Prefix=p))[0] for p in ("b", "b/", "b/c", "x", "")],
          [["b/1", "b/2", "b/c/3"], ["b/1", "b/2", "b/c/3"], ["b/c/3"], [], TREE], "keys")


@both("delimiter: keys that hold it after the prefix fold into CommonPrefixes", "userguide/using-prefixes")
def by_delimiter(world, listing):
    bucket = filled(world)
    equal(keys(listing(Bucket=bucket, Delimiter="/")), (["a", "c", "e"], ["b/", "d/"]), "without a prefix")
    equal(keys(listing(Bucket=bucket, Delimiter="/", Prefix="b/")), (["b/1", "b/2"], ["b/c/"]), "with a prefix")


@both("a delimiter of several characters", "userguide/using-prefixes")
def long_delimiter(world, listing):
    bucket = filled(world, ["a--b--c", "a-b", "x--"])
    equal(keys(listing(Bucket=bucket, Delimiter="--")), (["a-b"], ["a--", "x--"]), "listing")


@both("a key that is the prefix itself is listed, not folded", "userguide/using-folders")
def folder_key(world, listing):
    bucket = filled(world, ["dir/", "dir/a"])
    equal(keys(listing(Bucket=bucket, Delimiter="/", Prefix="dir/")), (["dir/", "dir/a"], []), "inside")
    equal(keys(listing(Bucket=bucket, Delimiter="/")), ([], ["dir/"]), "above")


@both("an empty delimiter is none")
def empty_delimiter(world, listing):
    got = listing(Bucket=filled(world), Delimiter="")
    equal((keys(got), "Delimiter" in got), ((TREE, []), False), "listing")


@both("max-keys counts keys and common prefixes together, and IsTruncated says whether more follow")
def paged(world, listing):
    bucket = filled(world)
    equal(pages(listing, bucket, 3), [TREE[:3], TREE[3:6], TREE[6:]], "keys")
    equal(pages(listing, bucket, 2, Delimiter="/"), [["a", "b/"], ["c", "d/"], ["e"]], "with a delimiter")


@both("a page that ends with the last key is not truncated")
def exact_page(world, listing):
    equal(listing(Bucket=filled(world), MaxKeys=len(TREE))["IsTruncated"], False, "IsTruncated")


@both("max-keys=0 is empty and not truncated")
def no_keys(world, listing):
    got = listing(Bucket=filled(world), MaxKeys=0)
    equal((keys(got), got["IsTruncated"], got["MaxKeys"]), (([], []), False, 0), "listing")


@both("R2: max-keys above 1000 gives at most 1000 entries, and MaxKeys repeats it")
def many_keys(world, listing):
    equal(listing(Bucket=filled(world), MaxKeys=5000)["MaxKeys"], 5000, "MaxKeys")


for QUERY, OPERATION, SOURCE in (("", "ListObjects", V1), ("list-type=2&", "ListObjectsV2", V2),
                                 ("versions&", "ListObjectVersions", VERSIONS)):
    for VALUE in ("-1", "x"):
        @case(OPERATION, f"max-keys={VALUE} is 400 InvalidArgument", SOURCE)
        def bad_max(world, query=QUERY, value=VALUE):
            got = answered(raw_list(world, world.bucket(), f"{query}max-keys={value}"), 400, "InvalidArgument")
            equal((got.value("ArgumentName"), got.value("ArgumentValue")), ("max-keys", value), "elements")

    @case(OPERATION, "encoding-type other than url is 400 InvalidArgument", SOURCE)
    def bad_encoding(world, query=QUERY):
        for value in ("base64", ""):
            got = answered(raw_list(world, world.bucket(), f"{query}encoding-type={value}"), 400, "InvalidArgument")
            equal(got.value("ArgumentName"), "encoding-type", "ArgumentName")

    @case(OPERATION, "encoding-type=url encodes keys, prefixes and the delimiter, and is echoed", SOURCE)
    def encoded(world, query=QUERY):
        bucket = filled(world, ["a b+c/\u00e9", "a b+\x01"])
        got = answered(raw_list(world, bucket, query + "encoding-type=url&prefix=a%20b&delimiter=%2Fx"), 200)
        equal(got.value("EncodingType"), "url", "EncodingType")
        equal([urllib.parse.unquote(k.replace("+", " ")) for k in got.values("Key")], ["a b+\x01", "a b+c/\u00e9"], "keys")
        true("%2B" in got.values("Key")[0] and "%C3%A9" in got.values("Key")[1], "percent-encoded")
        equal((urllib.parse.unquote_plus(got.value("Prefix")), urllib.parse.unquote_plus(got.value("Delimiter"))), ("a b", "/x"), "echo")


@case("ListObjects", "marker: keys after it", V1)
def v1_marker(world):
    bucket = filled(world)
    got = world.s3.list_objects(Bucket=bucket, Marker="b/2")
    equal((keys(got)[0], got["Marker"]), (TREE[3:], "b/2"), "keys and echo")
    equal(keys(world.s3.list_objects(Bucket=bucket, Marker="b/11"))[0], TREE[2:], "a marker that is no key")


@case("ListObjects", "P5: NextMarker is on every truncated page, a key or a common prefix", V1,
      differs="AWS sends it only with a delimiter")
def v1_next_marker(world):
    bucket = filled(world)
    equal(raw_list(world, bucket, "max-keys=2").value("NextMarker"), TREE[1], "without a delimiter")
    equal(raw_list(world, bucket, "").values("NextMarker"), [], "of the last page")
    got = raw_list(world, bucket, "max-keys=2&delimiter=%2F")
    equal(got.value("NextMarker"), "b/", "with a delimiter")


@case("ListObjects", "a common prefix that the marker has passed is not listed again", V1)
def v1_marker_in_group(world):
    got = world.s3.list_objects(Bucket=filled(world), Delimiter="/", Marker="b/1")
    equal(keys(got), (["c", "e"], ["d/"]), "listing")


@case("ListObjects", "every entry has its owner", V1)
def v1_owner(world):
    got = world.s3.list_objects(Bucket=filled(world, ["k"]))["Contents"][0]["Owner"]["ID"]
    equal(len(got), 64, "canonical id")


@case("ListObjects", "E3: who has no account is not told whose the objects are", V1)
def v1_owner_hidden(world):
    bucket = world.bucket(ACL="public-read")
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    stranger = anonymous(world)
    for listed in (stranger.list_objects(Bucket=bucket), stranger.list_objects_v2(Bucket=bucket, FetchOwner=True)):
        equal([(entry["Key"], "Owner" in entry) for entry in listed["Contents"]], [("k", False)], "entries")


@case("ListObjectsV2", "Owner only with fetch-owner=true", V2)
def v2_owner(world):
    bucket = filled(world, ["k"])
    got = [world.s3.list_objects_v2(Bucket=bucket, FetchOwner=wish)["Contents"][0].get("Owner") is not None for wish in (False, True)]
    equal(got, [False, True], "Owner")


@case("ListObjectsV2", "KeyCount is the number of keys and common prefixes of the page", V2)
def v2_key_count(world):
    bucket = filled(world)
    equal([world.s3.list_objects_v2(Bucket=bucket, Delimiter="/", MaxKeys=n)["KeyCount"] for n in (0, 2, 1000)], [0, 2, 5], "KeyCount")


@case("ListObjectsV2", "start-after: keys after it, and echoed; with a continuation token the token wins", V2)
def v2_start_after(world):
    bucket = filled(world)
    got = world.s3.list_objects_v2(Bucket=bucket, StartAfter="b/2", MaxKeys=2)
    equal((keys(got)[0], got["StartAfter"]), (TREE[3:5], "b/2"), "keys and echo")
    more = world.s3.list_objects_v2(Bucket=bucket, StartAfter="a", ContinuationToken=got["NextContinuationToken"])
    equal((keys(more)[0], more["ContinuationToken"]), (TREE[5:], got["NextContinuationToken"]), "the next page")
    equal("StartAfter" in more, False, "echo of what did not count")


@case("ListObjectsV2", "a continuation token that is empty or none of ours is 400 InvalidArgument", "Choice")
def v2_bad_token(world):
    bucket = world.bucket()
    for token in ("", "abc"):
        answered(raw_list(world, bucket, "list-type=2&continuation-token=" + token), 400, "InvalidArgument")


@case("ListObjectsV2", "a token goes on where it was when the keys of its page have been deleted", V2)
def v2_token_lasts(world):
    bucket = filled(world)
    token = world.s3.list_objects_v2(Bucket=bucket, MaxKeys=3)["NextContinuationToken"]
    for key in TREE[:4]:
        world.raw.delete(bucket, key)
    equal(keys(world.s3.list_objects_v2(Bucket=bucket, ContinuationToken=token))[0], TREE[4:], "keys")


@case("ListObjectsV2", "list-type other than 2 is 400 InvalidArgument", "API_ListObjectsV2")
def v2_type(world):
    for value in ("", "1", "3", "bogus"):
        response = answered(raw_list(world, world.bucket(), "list-type=" + value), 400, "InvalidArgument")
        equal((response.value("ArgumentName"), response.value("ArgumentValue")), ("list-type", value), "elements")


@case("ListObjects", "start-after, which belongs to ListObjectsV2, is 400 InvalidArgument", "API_ListObjects")
def v1_start_after(world):
    for value in ("b", ""):
        refusal = answered(raw_list(world, world.bucket(), "start-after=" + value), 400, "InvalidArgument")
        equal(refusal.value("ArgumentName"), "start-after", "ArgumentName")


@case("ListObjectsV2", "a write is in the listing as soon as it is answered", "userguide/Welcome")
def consistent(world):
    bucket = world.bucket()
    for n in range(20):
        world.raw.put(bucket, f"{n:02}", b"x")
        equal(world.s3.list_objects_v2(Bucket=bucket)["KeyCount"], n + 1, "keys")


# ---- ListObjectVersions ----

def rows(got):
    """(key, id) of versions and markers in document order."""
    found = re.findall(rb"<(?:Version|DeleteMarker)><Key>([^<]*)</Key><VersionId>([^<]*)</VersionId>", got.body)
    return [(key.decode(), version.decode()) for key, version in found]


def version_pages(world, bucket, size, query=""):
    out, marker = [], ""
    while len(out) < 50:
        got = answered(raw_list(world, bucket, f"versions&max-keys={size}{query}{marker}"), 200)
        out.append((rows(got), got.body.count(b"<CommonPrefixes>")))
        if got.value("IsTruncated") != "true":
            return out
        marker = "&key-marker=" + urllib.parse.quote(got.value("NextKeyMarker"))
        if got.value("NextVersionIdMarker"):
            marker += "&version-id-marker=" + got.value("NextVersionIdMarker")
    raise AssertionError("the pages do not end")


def versioned(world):
    """Two keys: five versions of the first with a marker and a null version among them, two of the second."""
    bucket = world.bucket()
    made = {"a": [], "b": []}
    world.s3.put_object(Bucket=bucket, Key="a", Body=b"null")
    made["a"].append("null")
    world.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for key, what in (("a", "put"), ("b", "put"), ("a", "delete"), ("a", "put"), ("b", "delete"), ("a", "put")):
        act = world.s3.put_object if what == "put" else world.s3.delete_object
        made[key].append(act(Bucket=bucket, Key=key)["VersionId"])
    return bucket, [("a", v) for v in reversed(made["a"])] + [("b", v) for v in reversed(made["b"])]


@case("ListObjectVersions", "keys ascend, and the versions and delete markers of a key stand newest first", VERSIONS)
def version_order(world):
    bucket, wanted = versioned(world)
    got = answered(raw_list(world, bucket, "versions"), 200)
    equal((rows(got), got.values("IsLatest")), (wanted, ["true"] + ["false"] * 4 + ["true", "false"]), "versions")


@case("ListObjectVersions", "a version has ETag, Size, StorageClass, Owner and LastModified; a delete marker has only the last two",
      VERSIONS)
def version_elements(world):
    bucket = world.bucket(versioning="Enabled")
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"123")
    world.s3.delete_object(Bucket=bucket, Key="k")
    got = world.s3.list_object_versions(Bucket=bucket)
    version, marker = got["Versions"][0], got["DeleteMarkers"][0]
    equal((version["Size"], version["StorageClass"], len(version["ETag"]), len(version["Owner"]["ID"])), (3, "STANDARD", 34, 64), "version")
    equal(sorted(marker), ["IsLatest", "Key", "LastModified", "Owner", "VersionId"], "marker")


@case("ListObjectVersions", "objects of a bucket without versioning have VersionId null", VERSIONS)
def versions_of_plain(world):
    equal(rows(raw_list(world, filled(world, ["a", "b"]), "versions")), [("a", "null"), ("b", "null")], "versions")


@case("ListObjectVersions", "NextKeyMarker and NextVersionIdMarker are the last entry's Key and VersionId", VERSIONS)
def next_markers(world):
    for versioning in (None, "Enabled"):
        bucket = filled(world, ["a", "b", "c"], versioning)
        got = answered(raw_list(world, bucket, "versions&max-keys=2"), 200)
        equal((got.value("NextKeyMarker"), got.value("NextVersionIdMarker")), rows(got)[-1], "markers")


for SIZE in (1, 2, 3, 4, 6, 7):
    @case("ListObjectVersions", f"pages of {SIZE} that cut inside a key show every version once", VERSIONS)
    def version_cuts(world, size=SIZE):
        bucket, wanted = versioned(world)
        got = [page for page, _ in version_pages(world, bucket, size)]
        equal(got, [wanted[at:at + size] for at in range(0, len(wanted), size)], "pages")


@case("ListObjectVersions", "key-marker alone goes on after all versions of that key", VERSIONS)
def key_marker(world):
    bucket, wanted = versioned(world)
    got = answered(raw_list(world, bucket, "versions&key-marker=a"), 200)
    equal((rows(got), got.value("KeyMarker")), (wanted[5:], "a"), "versions")


@case("ListObjectVersions", "key-marker with version-id-marker goes on after that version", VERSIONS)
def both_markers(world):
    bucket, wanted = versioned(world)
    for at in range(5):
        got = raw_list(world, bucket, "versions&key-marker=a&version-id-marker=" + wanted[at][1])
        equal((rows(got), got.value("VersionIdMarker")), (wanted[at + 1:], wanted[at][1]), f"after {at}")


@case("ListObjectVersions", "version-id-marker without key-marker, empty, or none at all is 400 InvalidArgument; "
      "B25: the last is told first", VERSIONS)
def bad_version_marker(world):
    bucket, wanted = versioned(world)
    for query in ("version-id-marker=" + wanted[0][1], "key-marker=a&version-id-marker=", "key-marker=a&version-id-marker=none"):
        answered(raw_list(world, bucket, "versions&" + query), 400, "InvalidArgument")


@case("ListObjectVersions", "prefix and delimiter fold keys with all their versions", VERSIONS)
def version_delimiter(world):
    bucket = filled(world, ["a", "b/1", "b/1", "b/2", "c"], "Enabled")
    got = world.s3.list_object_versions(Bucket=bucket, Delimiter="/")
    equal(([v["Key"] for v in got["Versions"]], [p["Prefix"] for p in got["CommonPrefixes"]]), (["a", "c"], ["b/"]), "folded")
    got = world.s3.list_object_versions(Bucket=bucket, Prefix="b/")
    equal([v["Key"] for v in got["Versions"]], ["b/1", "b/1", "b/2"], "by prefix")


@case("ListObjectVersions", "pages with a delimiter count a common prefix once", VERSIONS)
def version_delimiter_pages(world):
    bucket = filled(world, ["a", "a", "b/1", "b/1", "b/2", "c"], "Enabled")
    got = version_pages(world, bucket, 2, "&delimiter=%2F")
    equal([(len(page), prefixes) for page, prefixes in got], [(2, 0), (1, 1)], "pages")


@case("ListObjectVersions", "max-keys=0 is empty and not truncated", VERSIONS)
def version_none(world):
    got = answered(raw_list(world, filled(world, ["a"]), "versions&max-keys=0"), 200)
    equal((rows(got), got.value("IsTruncated")), ([], "false"), "listing")


@case("ListObjectVersions", "a page goes on in its place when the marker's version has been deleted", "Choice")
def version_marker_deleted(world):
    bucket, wanted = versioned(world)
    for at in (0, 2, 4):  # the newest, one in the middle, the null version
        page = raw_list(world, bucket, f"versions&max-keys={at + 1}")
        marker = f"&key-marker=a&version-id-marker={page.value('NextVersionIdMarker')}"
        equal(rows(raw_list(world, bucket, "versions" + marker)), wanted[at + 1:], f"after {at}")
    page = raw_list(world, bucket, "versions&max-keys=5")
    world.s3.delete_object(Bucket=bucket, Key="a", VersionId="null")
    marker = f"&key-marker=a&version-id-marker={page.value('NextVersionIdMarker')}"
    equal(rows(raw_list(world, bucket, "versions" + marker)), wanted[5:], "after the null version")


# ---- ListMultipartUploads ----

def uploading(world, names):
    bucket = world.bucket()
    return bucket, [(name, world.s3.create_multipart_upload(Bucket=bucket, Key=name)["UploadId"]) for name in names]


@case("ListMultipartUploads", "by key, and the uploads of a key by time of initiation", UPLOADS)
def upload_order(world):
    bucket, made = uploading(world, ["b", "a", "b", "a"])
    got = world.s3.list_multipart_uploads(Bucket=bucket)["Uploads"]
    equal([(u["Key"], u["UploadId"]) for u in got], sorted(made, key=lambda u: u[0]), "uploads")


@case("ListMultipartUploads", "an upload has Initiated, StorageClass, Owner and Initiator", UPLOADS)
def upload_elements(world):
    bucket = world.bucket()
    world.s3.create_multipart_upload(Bucket=bucket, Key="k", StorageClass="STANDARD_IA")
    got = world.s3.list_multipart_uploads(Bucket=bucket)["Uploads"][0]
    equal((got["StorageClass"], len(got["Owner"]["ID"]), len(got["Initiator"]["ID"]), "Initiated" in got), ("STANDARD_IA", 64, 64, True),
          "entry")


@case("ListMultipartUploads", "max-uploads cuts pages, which go on by both markers", UPLOADS)
def upload_pages(world):
    bucket, made = uploading(world, ["a", "a", "a", "b", "c"])
    seen, markers = [], {}
    while True:
        page = world.s3.list_multipart_uploads(Bucket=bucket, MaxUploads=2, **markers)
        seen.append([(u["Key"], u["UploadId"]) for u in page["Uploads"]])
        if not page["IsTruncated"]:
            break
        markers = {"KeyMarker": page["NextKeyMarker"], "UploadIdMarker": page["NextUploadIdMarker"]}
    equal(seen, [made[:2], made[2:4], made[4:]], "pages")


@case("ListMultipartUploads", "key-marker alone: keys after it; upload-id-marker alone is ignored", UPLOADS)
def upload_markers(world):
    bucket, made = uploading(world, ["a", "a", "b"])
    got = world.s3.list_multipart_uploads(Bucket=bucket, KeyMarker="a")["Uploads"]
    equal([u["Key"] for u in got], ["b"], "after the key")
    got = world.s3.list_multipart_uploads(Bucket=bucket, UploadIdMarker=made[0][1])["Uploads"]
    equal(len(got), 3, "with the id alone")


@case("ListMultipartUploads", "E23: NextKeyMarker and NextUploadIdMarker are on the last page too, Prefix only where one was asked for",
      UPLOADS)
def upload_last_markers(world):
    bucket, made = uploading(world, ["a", "b"])
    got = world.s3.list_multipart_uploads(Bucket=bucket, MaxUploads=1)
    equal((got["IsTruncated"], got["NextKeyMarker"], got["NextUploadIdMarker"]), (True, *made[0]), "first page")
    got = world.s3.list_multipart_uploads(Bucket=bucket, UploadIdMarker=made[0][1])
    equal((got["IsTruncated"], got["NextKeyMarker"], got["NextUploadIdMarker"], got.get("UploadIdMarker")), (False, *made[1], ""), "all")
    got = raw_list(world, world.bucket(), "uploads")
    equal([got.values(name) for name in ("NextKeyMarker", "NextUploadIdMarker", "Prefix")], [[""], [""], []], "of no uploads")
    equal(raw_list(world, bucket, "uploads&prefix=a").value("Prefix"), "a", "Prefix")


@case("ListParts", "E24: NextPartNumberMarker of an upload without parts is 0", "API_ListParts")
def no_parts(world):
    bucket, made = uploading(world, ["a"])
    got = answered(world.raw.request("GET", f"/{bucket}/a", "uploadId=" + made[0][1]), 200)
    equal((got.values("PartNumber"), got.value("NextPartNumberMarker"), got.value("IsTruncated")), ([], "0", "false"), "answer")


@case("ListMultipartUploads", "prefix and delimiter", UPLOADS)
def upload_prefix(world):
    bucket, _ = uploading(world, ["a", "b/1", "b/2", "c"])
    got = world.s3.list_multipart_uploads(Bucket=bucket, Delimiter="/")
    equal(([u["Key"] for u in got["Uploads"]], [p["Prefix"] for p in got["CommonPrefixes"]]), (["a", "c"], ["b/"]), "folded")
    got = world.s3.list_multipart_uploads(Bucket=bucket, Prefix="b/")
    equal([u["Key"] for u in got["Uploads"]], ["b/1", "b/2"], "by prefix")


@case("ListMultipartUploads", "max-uploads=0 is empty; a negative one is 400 InvalidArgument", "Choice")
def upload_max(world):
    bucket, _ = uploading(world, ["a"])
    got = answered(raw_list(world, bucket, "uploads&max-uploads=0"), 200)
    equal((got.values("UploadId"), got.value("IsTruncated")), ([], "false"), "none")
    answered(raw_list(world, bucket, "uploads&max-uploads=-1"), 400, "InvalidArgument")


@case("ListMultipartUploads", "encoding-type=url encodes keys, prefixes and markers, and is echoed", UPLOADS)
def upload_encoding(world):
    bucket, _ = uploading(world, ["a+b/1", "a+b/2", "a+b"])
    got = answered(raw_list(world, bucket, "uploads&encoding-type=url&prefix=a%2B&delimiter=%2F&max-uploads=1"), 200)
    equal((got.value("EncodingType"), got.value("Key"), got.value("Prefix"), got.value("NextKeyMarker")), ("url", "a%2Bb", "a%2B", "a%2Bb"),
          "elements")
    answered(raw_list(world, bucket, "uploads&encoding-type=base64"), 400, "InvalidArgument")


@case("ListMultipartUploads", "pages with a delimiter: NextKeyMarker may be a common prefix", UPLOADS)
def upload_delimiter_pages(world):
    bucket, _ = uploading(world, ["a/1", "a/2", "b", "c/1"])
    seen, markers = [], {}
    while len(seen) < 10:
        page = world.s3.list_multipart_uploads(Bucket=bucket, MaxUploads=1, Delimiter="/", **markers)
        seen.append([u["Key"] for u in page.get("Uploads", [])] + [p["Prefix"] for p in page.get("CommonPrefixes", [])])
        if not page["IsTruncated"]:
            break
        markers = {"KeyMarker": page["NextKeyMarker"], "UploadIdMarker": page["NextUploadIdMarker"]}
    equal(seen, [["a/"], ["b"], ["c/"]], "pages")


@case("ListMultipartUploads", "of a bucket that is not there is 404 NoSuchBucket", UPLOADS)
def uploads_of_no_bucket(world):
    refused("NoSuchBucket", 404, world.s3.list_multipart_uploads, Bucket="case-not-there")


@case("ListObjectVersions", "of a bucket that is not there is 404 NoSuchBucket", VERSIONS)
def versions_of_no_bucket(world):
    refused("NoSuchBucket", 404, world.s3.list_object_versions, Bucket="case-not-there")


@case("ListObjectVersions", "boto3's paginator shows every version and marker once", VERSIONS)
def version_paginator(world):
    bucket, wanted = versioned(world)
    pages = world.s3.get_paginator("list_object_versions").paginate(Bucket=bucket, PaginationConfig={"PageSize": 2})
    found = [(v["Key"], v["VersionId"]) for page in pages for v in page.get("Versions", []) + page.get("DeleteMarkers", [])]
    equal(sorted(found), sorted(wanted), "versions")


@case("ListObjectsV2", "boto3's paginator shows 2,500 keys once each, in order", V2)
def many_pages(world):
    bucket = world.bucket()
    names = [f"k{n:04}" for n in range(2500)]
    raw = world.raw
    for name in names:
        raw.put(bucket, name, b"")
    found = [o["Key"] for page in world.s3.get_paginator("list_objects_v2").paginate(Bucket=bucket) for o in page["Contents"]]
    equal(found, names, "keys")
