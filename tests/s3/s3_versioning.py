"""Versioning: states of a bucket, versions and delete markers under every operation, null versions."""
import hashlib
import time

from tests.harness.s3http import md5_base64
from tests.s3.s3_world import answered, case, equal, refused, true

UNKNOWN = "0" * 32  # the form of an id, and no version's


def key_of(bucket, key="k"):
    return {"Bucket": bucket, "Key": key}


def put(world, bucket, body=b"x", key="k", **options):
    return world.s3.put_object(Bucket=bucket, Key=key, Body=body, **options).get("VersionId")


def state(world, bucket, status):
    world.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})


def stack(world, bucket):
    """All versions and markers, newest first, as the document has them: (key, id, 'V' or 'D', latest)."""
    page = world.s3.list_object_versions(Bucket=bucket)
    rows = [(v["Key"], v["VersionId"], "V", v["IsLatest"], v["LastModified"]) for v in page.get("Versions", [])]
    rows += [(v["Key"], v["VersionId"], "D", v["IsLatest"], v["LastModified"]) for v in page.get("DeleteMarkers", [])]
    return [row[:4] for row in rows]


def body(world, bucket, key="k", **options):
    return world.s3.get_object(Bucket=bucket, Key=key, **options)["Body"].read()


def raw_put(world, bucket, text, headers=None):
    return world.raw.request("PUT", f"/{bucket}", "versioning=", text.encode(), headers)


def config(inner):
    return f'<VersioningConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{inner}</VersioningConfiguration>'


# ---- the bucket's state ----

@case("GetBucketVersioning", "a bucket that never had versioning has no Status", "API_GetBucketVersioning")
def never_set(world):
    got = world.s3.get_bucket_versioning(Bucket=world.bucket())
    equal(("Status" in got, "MFADelete" in got), (False, False), "elements")


@case("PutBucketVersioning", "Enabled and Suspended are returned by GetBucketVersioning", "API_PutBucketVersioning")
def both_states(world):
    bucket = world.bucket()
    for status in ("Enabled", "Suspended", "Enabled"):
        state(world, bucket, status)
        equal(world.s3.get_bucket_versioning(Bucket=bucket)["Status"], status, "Status")


@case("PutBucketVersioning", "Suspended may be the first state", "API_PutBucketVersioning")
def suspended_first(world):
    bucket = world.bucket(versioning="Suspended")
    equal(world.s3.get_bucket_versioning(Bucket=bucket)["Status"], "Suspended", "Status")


@case("PutBucketVersioning", "B20: a Status that is neither Enabled nor Suspended is 400 MalformedXML", "API_Error")
def wrong_status(world):
    bucket = world.bucket()
    for status in ("enabled", "Disabled", ""):
        answered(raw_put(world, bucket, config(f"<Status>{status}</Status>")), 400, "MalformedXML")


@case("PutBucketVersioning", "no Status is 400 IllegalVersioningConfigurationException", "API_Error")
def no_status(world):
    answered(raw_put(world, world.bucket(), config("")), 400, "IllegalVersioningConfigurationException")


@case("PutBucketVersioning", "an empty body is 400 MissingRequestBodyError", "API_Error")
def empty_body(world):
    answered(raw_put(world, world.bucket(), ""), 400, "MissingRequestBodyError")


@case("PutBucketVersioning", "a body that is not well-formed is 400 MalformedXML", "API_Error")
def broken_body(world):
    answered(raw_put(world, world.bucket(), "<VersioningConfiguration><Status>Enabled"), 400, "MalformedXML")


@case("PutBucketVersioning", "MfaDelete Disabled is accepted", "API_PutBucketVersioning")
def mfa_disabled(world):
    bucket = world.bucket()
    answered(raw_put(world, bucket, config("<Status>Enabled</Status><MfaDelete>Disabled</MfaDelete>")), 200)
    equal(world.s3.get_bucket_versioning(Bucket=bucket)["Status"], "Enabled", "Status")


@case("PutBucketVersioning", "MfaDelete Enabled is refused with 501, and nothing changes", "Choice")
def mfa_enabled(world):
    bucket = world.bucket()
    answered(raw_put(world, bucket, config("<Status>Enabled</Status><MfaDelete>Enabled</MfaDelete>")), 501, "NotImplemented")
    equal("Status" in world.s3.get_bucket_versioning(Bucket=bucket), False, "Status")


@case("DeleteObject", "x-amz-mfa is accepted: no bucket has MFA delete", "Choice")
def mfa_header(world):
    bucket = world.bucket(versioning="Enabled")
    version = put(world, bucket)
    answered(world.raw.request("DELETE", f"/{bucket}/k", "versionId=" + version, headers={"x-amz-mfa": "serial 123456"}), 204)
    equal(stack(world, bucket), [], "versions")


@case("PutBucketVersioning", "a wrong Content-MD5 is 400 BadDigest", "API_PutBucketVersioning")
def wrong_md5(world):
    text = config("<Status>Enabled</Status>")
    answered(raw_put(world, world.bucket(), text, {"Content-MD5": "1B2M2Y8AsgTpgAmY7PhCfg=="}), 400, "BadDigest")


@case("PutBucketVersioning", "a bucket that does not exist is 404 NoSuchBucket", "API_Error")
def versioning_of_nothing(world):
    refused("NoSuchBucket", 404, world.s3.put_bucket_versioning, Bucket="case-that-is-not-there",
            VersioningConfiguration={"Status": "Enabled"})
    refused("NoSuchBucket", 404, world.s3.get_bucket_versioning, Bucket="case-that-is-not-there")


# ---- writes ----

@case("PutObject", "without versioning there is no x-amz-version-id", "API_PutObject")
def put_unversioned(world):
    bucket = world.bucket()
    equal(put(world, bucket), None, "VersionId of PUT")
    equal(world.s3.get_object(**key_of(bucket)).get("VersionId"), None, "VersionId of GET")


@case("PutObject", "each PUT into a versioned bucket makes a version with an id of its own",
      "userguide/AddingObjectstoVersioningEnabledBuckets")
def put_enabled(world):
    bucket = world.bucket(versioning="Enabled")
    one, two = put(world, bucket, b"one"), put(world, bucket, b"two")
    true(one and two and one != two and "null" not in (one, two), f"ids {one} {two}")
    equal([body(world, bucket, VersionId=v) for v in (one, two)], [b"one", b"two"], "bodies by version")
    equal(body(world, bucket), b"two", "current")


@case("PutObject", "a PUT into a suspended bucket makes the null version", "userguide/AddingObjectstoVersionSuspendedBuckets")
def put_suspended(world):
    bucket = world.bucket(versioning="Suspended")
    put(world, bucket)
    equal(stack(world, bucket), [("k", "null", "V", True)], "versions")


@case("PutObject", "A4: into a suspended bucket it answers no x-amz-version-id; GET and HEAD say null", "API_PutObject")
def put_suspended_unnamed(world):
    bucket = world.bucket(versioning="Suspended")
    equal("x-amz-version-id" in answered(world.raw.put(bucket, "k", b"x"), 200).headers, False, "PutObject")
    for got in (world.raw.get(bucket, "k"), world.raw.stat(bucket, "k")):
        equal(got.headers.get("x-amz-version-id"), "null", "reads")


@case("CompleteMultipartUpload", "A4: into a suspended bucket it answers no x-amz-version-id", "API_CompleteMultipartUpload")
def complete_suspended_unnamed(world):
    target = {"Bucket": world.bucket(versioning="Suspended"), "Key": "k"}
    upload = world.s3.create_multipart_upload(**target)["UploadId"]
    part = world.s3.upload_part(**target, UploadId=upload, PartNumber=1, Body=b"x")["ETag"]
    got = world.s3.complete_multipart_upload(**target, UploadId=upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part}]})
    equal("VersionId" in got, False, "VersionId")


@case("PutObject", "a PUT into a suspended bucket replaces the null version", "userguide/AddingObjectstoVersionSuspendedBuckets")
def put_suspended_again(world):
    bucket = world.bucket(versioning="Suspended")
    put(world, bucket, b"one")
    put(world, bucket, b"two")
    equal(stack(world, bucket), [("k", "null", "V", True)], "versions")
    equal(body(world, bucket, VersionId="null"), b"two", "body")


@case("PutObject", "a PUT into a suspended bucket keeps versions that have ids", "userguide/AddingObjectstoVersionSuspendedBuckets")
def put_suspended_keeps(world):
    bucket = world.bucket(versioning="Enabled")
    old = put(world, bucket, b"old")
    state(world, bucket, "Suspended")
    put(world, bucket, b"new")
    equal(stack(world, bucket), [("k", "null", "V", True), ("k", old, "V", False)], "versions")
    equal(body(world, bucket, VersionId=old), b"old", "old version")


@case("PutObject", "a null version below others is replaced, wherever it stands", "userguide/AddingObjectstoVersionSuspendedBuckets")
def null_in_the_middle(world):
    bucket = world.bucket()
    put(world, bucket, b"null one")
    state(world, bucket, "Enabled")
    middle = put(world, bucket, b"middle")
    equal(stack(world, bucket), [("k", middle, "V", True), ("k", "null", "V", False)], "before")
    state(world, bucket, "Suspended")
    put(world, bucket, b"null two")
    equal(stack(world, bucket), [("k", "null", "V", True), ("k", middle, "V", False)], "after")
    equal(body(world, bucket, VersionId="null"), b"null two", "null version")


@case("PutObject", "an object from before versioning is the null version, and stays when it is overwritten",
      "userguide/Versioning")
def before_versioning(world):
    bucket = world.bucket()
    put(world, bucket, b"before")
    state(world, bucket, "Enabled")
    equal(world.s3.get_object(**key_of(bucket))["VersionId"], "null", "VersionId of GET")
    put(world, bucket, b"after")
    equal(body(world, bucket, VersionId="null"), b"before", "null version")


@case("CopyObject", "a copy into a versioned bucket returns the new version's id", "API_CopyObject")
def copy_makes_a_version(world):
    bucket = world.bucket(versioning="Enabled")
    source = put(world, bucket, b"data")
    copy = world.s3.copy_object(Bucket=bucket, Key="copy", CopySource={"Bucket": bucket, "Key": "k"})
    equal(copy["CopySourceVersionId"], source, "source version")
    equal(world.s3.head_object(**key_of(bucket, "copy"))["VersionId"], copy["VersionId"], "new version")


@case("CopyObject", "an older version copied onto its key becomes the current one", "userguide/RestoringPreviousVersions")
def restore_by_copy(world):
    bucket = world.bucket(versioning="Enabled")
    old = put(world, bucket, b"old")
    put(world, bucket, b"new")
    copy = world.s3.copy_object(Bucket=bucket, Key="k", CopySource={"Bucket": bucket, "Key": "k", "VersionId": old})
    equal(body(world, bucket), b"old", "current")
    equal((len(stack(world, bucket)), copy["CopySourceVersionId"]), (3, old), "versions and source")


@case("CompleteMultipartUpload", "into a versioned bucket it returns the new version's id", "API_CompleteMultipartUpload")
def complete_makes_a_version(world):
    bucket = world.bucket(versioning="Enabled")
    old = put(world, bucket, b"old")
    upload = world.s3.create_multipart_upload(**key_of(bucket))["UploadId"]
    etag = world.s3.upload_part(**key_of(bucket), UploadId=upload, PartNumber=1, Body=b"part")["ETag"]
    done = world.s3.complete_multipart_upload(**key_of(bucket), UploadId=upload,
                                              MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
    equal(stack(world, bucket), [("k", done["VersionId"], "V", True), ("k", old, "V", False)], "versions")


# ---- deletes ----

@case("DeleteObject", "without versioning the object is removed, and no version header is sent", "API_DeleteObject")
def delete_unversioned(world):
    bucket = world.bucket()
    put(world, bucket)
    gone = world.s3.delete_object(**key_of(bucket))
    equal((gone.get("VersionId"), gone.get("DeleteMarker"), stack(world, bucket)), (None, None, []), "answer and versions")


@case("DeleteObject", "in a versioned bucket it adds a delete marker and returns its id", "userguide/DeletingObjectVersions")
def delete_makes_a_marker(world):
    bucket = world.bucket(versioning="Enabled")
    version = put(world, bucket)
    gone = world.s3.delete_object(**key_of(bucket))
    true(gone["DeleteMarker"] and gone["VersionId"] != version, "a marker of its own")
    equal(sorted(stack(world, bucket)), sorted([("k", gone["VersionId"], "D", True), ("k", version, "V", False)]), "versions")


@case("DeleteObject", "of a key that was never there it adds a delete marker too", "userguide/DeleteMarker")
def delete_of_nothing_makes_a_marker(world):
    bucket = world.bucket(versioning="Enabled")
    gone = world.s3.delete_object(**key_of(bucket))
    equal(stack(world, bucket), [("k", gone["VersionId"], "D", True)], "versions")


@case("DeleteObject", "each delete adds a marker", "userguide/DeleteMarker")
def markers_stack(world):
    bucket = world.bucket(versioning="Enabled")
    one = world.s3.delete_object(**key_of(bucket))["VersionId"]
    two = world.s3.delete_object(**key_of(bucket))["VersionId"]
    equal(stack(world, bucket), [("k", two, "D", True), ("k", one, "D", False)], "versions")


@case("DeleteObject", "in a suspended bucket it removes the null version and adds a null marker",
      "userguide/DeletingObjectsfromVersioningSuspendedBuckets")
def delete_suspended(world):
    bucket = world.bucket(versioning="Enabled")
    old = put(world, bucket)
    state(world, bucket, "Suspended")
    put(world, bucket, b"null")
    gone = world.s3.delete_object(**key_of(bucket))
    equal((gone["DeleteMarker"], gone["VersionId"]), (True, "null"), "answer")
    equal(sorted(stack(world, bucket)), sorted([("k", "null", "D", True), ("k", old, "V", False)]), "versions")


@case("DeleteObject", "in a suspended bucket a null marker replaces a null marker",
      "userguide/DeletingObjectsfromVersioningSuspendedBuckets")
def delete_suspended_twice(world):
    bucket = world.bucket(versioning="Suspended")
    for _ in range(2):
        world.s3.delete_object(**key_of(bucket))
    equal(stack(world, bucket), [("k", "null", "D", True)], "versions")


@case("DeleteObject", "with versionId it removes that version for good, and returns its id", "userguide/DeletingObjectVersions")
def delete_version(world):
    bucket = world.bucket(versioning="Enabled")
    one, two = put(world, bucket, b"one"), put(world, bucket, b"two")
    gone = world.s3.delete_object(**key_of(bucket), VersionId=one)
    equal((gone["VersionId"], gone.get("DeleteMarker")), (one, None), "answer")
    equal(stack(world, bucket), [("k", two, "V", True)], "versions")
    refused("NoSuchVersion", 404, world.s3.get_object, **key_of(bucket), VersionId=one)


@case("DeleteObject", "the next version becomes current when the current one is removed by its id",
      "userguide/DeletingObjectVersions")
def delete_current_version(world):
    bucket = world.bucket(versioning="Enabled")
    one, two = put(world, bucket, b"one"), put(world, bucket, b"two")
    world.s3.delete_object(**key_of(bucket), VersionId=two)
    equal((body(world, bucket), stack(world, bucket)), (b"one", [("k", one, "V", True)]), "current")


@case("DeleteObject", "removing a delete marker by its id brings the object back", "userguide/RemDelMarker")
def delete_marker_by_id(world):
    bucket = world.bucket(versioning="Enabled")
    put(world, bucket, b"back")
    marker = world.s3.delete_object(**key_of(bucket))["VersionId"]
    gone = world.s3.delete_object(**key_of(bucket), VersionId=marker)
    equal((gone["DeleteMarker"], gone["VersionId"]), (True, marker), "answer")
    equal(body(world, bucket), b"back", "current")


@case("DeleteObject", "versionId=null removes the null version", "userguide/DeletingObjectsfromVersioningSuspendedBuckets")
def delete_null(world):
    bucket = world.bucket()
    put(world, bucket)
    state(world, bucket, "Enabled")
    new = put(world, bucket)
    gone = world.s3.delete_object(**key_of(bucket), VersionId="null")
    equal((gone["VersionId"], stack(world, bucket)), ("null", [("k", new, "V", True)]), "answer and versions")


@case("DeleteObject", "versionId=null removes the object of a bucket without versioning", "API_DeleteObject")
def delete_null_unversioned(world):
    bucket = world.bucket()
    put(world, bucket)
    world.s3.delete_object(**key_of(bucket), VersionId="null")
    refused("NoSuchKey", 404, world.s3.get_object, **key_of(bucket))


@case("DeleteObject", "a version that is not there is 204, and nothing is removed", "API_DeleteObject")
def delete_unknown_version(world):
    bucket = world.bucket(versioning="Enabled")
    version = put(world, bucket)
    answered(world.raw.request("DELETE", f"/{bucket}/k", "versionId=" + UNKNOWN), 204)
    equal(stack(world, bucket), [("k", version, "V", True)], "versions")


@case("DeleteBucket", "old versions and delete markers keep a bucket: 409 BucketNotEmpty", "API_DeleteBucket")
def bucket_with_versions(world):
    bucket = world.bucket(versioning="Enabled")
    marker = world.s3.delete_object(**key_of(bucket))["VersionId"]
    refused("BucketNotEmpty", 409, world.s3.delete_bucket, Bucket=bucket)
    world.s3.delete_object(**key_of(bucket), VersionId=marker)
    world.s3.delete_bucket(Bucket=bucket)


# ---- reads ----

@case("GetObject", "a version by its id, with x-amz-version-id", "userguide/RetrievingObjectVersions")
def get_version(world):
    bucket = world.bucket(versioning="Enabled")
    one = put(world, bucket, b"one", Metadata={"n": "1"})
    put(world, bucket, b"two!", Metadata={"n": "2"})
    got = world.s3.get_object(**key_of(bucket), VersionId=one)
    equal((got["VersionId"], got["Body"].read(), got["Metadata"], got["ETag"]),
          (one, b"one", {"n": "1"}, f'"{hashlib.md5(b"one").hexdigest()}"'), "version")


@case("HeadObject", "a version by its id", "userguide/RetMetaOfObjVersion")
def head_version(world):
    bucket = world.bucket(versioning="Enabled")
    one = put(world, bucket, b"one")
    put(world, bucket, b"longer")
    got = world.s3.head_object(**key_of(bucket), VersionId=one)
    equal((got["VersionId"], got["ContentLength"]), (one, 3), "version")


@case("GetObject", "a range of an older version", "API_GetObject")
def get_version_range(world):
    bucket = world.bucket(versioning="Enabled")
    one = put(world, bucket, b"0123456789")
    put(world, bucket, b"other")
    got = world.s3.get_object(**key_of(bucket), VersionId=one, Range="bytes=-3")
    equal((got["Body"].read(), got["ContentRange"]), (b"789", "bytes 7-9/10"), "range")


@case("GetObject", "the current version is a delete marker: 404 NoSuchKey with x-amz-delete-marker and the marker's id",
      "userguide/DeleteMarker")
def get_behind_marker(world):
    bucket = world.bucket(versioning="Enabled")
    put(world, bucket)
    marker = world.s3.delete_object(**key_of(bucket))["VersionId"]
    got = answered(world.raw.get(bucket, "k"), 404, "NoSuchKey")
    equal((got.headers.get("x-amz-delete-marker"), got.headers.get("x-amz-version-id")), ("true", marker), "headers")


@case("HeadObject", "the current version is a delete marker: 404 with x-amz-delete-marker", "API_HeadObject")
def head_behind_marker(world):
    bucket = world.bucket(versioning="Enabled")
    marker = world.s3.delete_object(**key_of(bucket))["VersionId"]
    got = answered(world.raw.stat(bucket, "k"), 404)
    equal((got.headers.get("x-amz-delete-marker"), got.headers.get("x-amz-version-id")), ("true", marker), "headers")


@case("GetObject", "a delete marker by its id is 405 MethodNotAllowed with x-amz-delete-marker, Last-Modified and Allow: DELETE",
      "API_GetObject")
def get_marker(world):
    bucket = world.bucket(versioning="Enabled")
    put(world, bucket)
    marker = world.s3.delete_object(**key_of(bucket))["VersionId"]
    got = answered(world.raw.request("GET", f"/{bucket}/k", "versionId=" + marker), 405, "MethodNotAllowed")
    equal([got.headers.get(n) for n in ("x-amz-delete-marker", "x-amz-version-id", "allow")], ["true", marker, "DELETE"],
          "headers")
    true(got.headers.get("last-modified", "").endswith("GMT"), "Last-Modified")
    equal((got.value("Method"), got.value("ResourceType")), ("GET", "DeleteMarker"), "elements")


@case("HeadObject", "a delete marker by its id is 405 with x-amz-delete-marker and Last-Modified", "API_HeadObject")
def head_marker(world):
    bucket = world.bucket(versioning="Enabled")
    marker = world.s3.delete_object(**key_of(bucket))["VersionId"]
    got = answered(world.raw.request("HEAD", f"/{bucket}/k", "versionId=" + marker), 405)
    equal((got.headers.get("x-amz-delete-marker"), "last-modified" in got.headers), ("true", True), "headers")


@case("GetObject", "the null marker of a suspended bucket by versionId=null is 405", "userguide/DeleteMarker")
def get_null_marker(world):
    bucket = world.bucket(versioning="Suspended")
    world.s3.delete_object(**key_of(bucket))
    got = answered(world.raw.request("GET", f"/{bucket}/k", "versionId=null"), 405, "MethodNotAllowed")
    equal(got.headers.get("x-amz-version-id"), "null", "id")


@case("GetObject", "a version that is not there is 404 NoSuchVersion", "API_Error")
def get_unknown_version(world):
    for versioning in (None, "Enabled"):
        bucket = world.bucket(versioning=versioning)
        put(world, bucket)
        got = answered(world.raw.request("GET", f"/{bucket}/k", "versionId=" + UNKNOWN), 404, "NoSuchVersion")
        equal((got.value("Key"), got.value("VersionId")), ("k", UNKNOWN), "elements")
        answered(world.raw.request("HEAD", f"/{bucket}/k", "versionId=" + UNKNOWN), 404)


@case("GetObject", "the version of another key is 404 NoSuchVersion", "API_Error")
def get_version_of_another(world):
    bucket = world.bucket(versioning="Enabled")
    version = put(world, bucket)
    put(world, bucket, key="other")
    refused("NoSuchVersion", 404, world.s3.get_object, **key_of(bucket, "other"), VersionId=version)


@case("GetObject", "versionId=null without a null version is 404 NoSuchVersion", "API_Error")
def get_no_null(world):
    bucket = world.bucket(versioning="Enabled")
    put(world, bucket)
    refused("NoSuchVersion", 404, world.s3.get_object, **key_of(bucket), VersionId="null")


@case("GetObject", "versionId=null of an object without versioning is that object", "userguide/Versioning")
def get_null_unversioned(world):
    bucket = world.bucket()
    put(world, bucket, b"plain")
    equal(body(world, bucket, VersionId="null"), b"plain", "body")


FOREIGN = {"MinIO": "7f1c9b1e-52f0-4d0f-9a37-1f0f5dbb7c55",
           "AWS": "3HL4kqtJlcpXroDTDmJ.rmSpXd3dIbrH", "versitygw": "01ARZ3NDEKTSV4RRFFQ69G5FAV"}
for SERVER, ID in FOREIGN.items():
    @case("GetObject", f"P3: a versionId in the form of {SERVER} is that of a version which is not there", "Choice")
    def foreign_version(world, version=ID):
        bucket = world.bucket(versioning="Enabled")
        put(world, bucket)
        path = f"/{bucket}/k"
        for query in ("", "tagging&", "attributes&"):
            answered(world.raw.request("GET", path, f"{query}versionId={version}", headers={"x-amz-object-attributes": "ETag"}), 404,
                     "NoSuchVersion")
        answered(world.raw.request("DELETE", path, "versionId=" + version), 204)
        text = f"<Delete><Object><Key>k</Key><VersionId>{version}</VersionId></Object></Delete>".encode()
        got = answered(world.raw.request("POST", f"/{bucket}", "delete", text, {"Content-MD5": md5_base64(text)}), 200)
        equal((got.value("VersionId"), got.value("Code")), (version, ""), "DeleteObjects")
        answered(world.raw.get(bucket, "k"), 200)


@case("GetObject", "P2: an empty versionId counts as absent, of reads, tags, locks and attributes", "Choice", differs="AWS: 400")
def empty_version(world):
    bucket = world.bucket(versioning="Enabled")
    put(world, bucket, b"one")
    put(world, bucket, b"two")
    path = f"/{bucket}/k"
    equal(answered(world.raw.request("GET", path, "versionId="), 200).body, b"two", "body")
    answered(world.raw.request("HEAD", path, "versionId="), 200)
    answered(world.raw.request("GET", path, "attributes&versionId=", headers={"x-amz-object-attributes": "ETag"}), 200)
    text = b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
    answered(world.raw.request("PUT", path, "tagging&versionId=", text, {"Content-MD5": md5_base64(text)}), 200)
    equal(answered(world.raw.request("GET", path, "tagging&versionId="), 200).value("Key"), "a", "tags")


@case("GetObject", "a versionId that is none is 400 InvalidArgument, of DeleteObject an empty one too", "API_Error")
def malformed_version(world):
    bucket = world.bucket(versioning="Enabled")
    put(world, bucket)
    for method, texts in (("GET", ("no-such-form", "NULL", "0" * 31)), ("DELETE", ("no-such-form", "", "NULL", "0" * 31))):
        for text in texts:
            got = answered(world.raw.request(method, f"/{bucket}/k", "versionId=" + text), 400, "InvalidArgument")
            equal((got.value("ArgumentName"), got.value("ArgumentValue")), ("versionId", text), "elements")


@case("PutObject", "Last-Modified of the versions of a key never goes back", "userguide/Versioning")
def versions_in_order(world):
    bucket = world.bucket(versioning="Enabled")
    for n in range(5):
        put(world, bucket, str(n).encode())
    page = world.s3.list_object_versions(Bucket=bucket)["Versions"]
    times = [v["LastModified"] for v in page]
    equal((times, [v["IsLatest"] for v in page]), (sorted(times, reverse=True), [True] + [False] * 4), "order")


@case("ListObjects", "shows current versions only, and no key whose current version is a delete marker",
      "userguide/list-obj-version-enabled-bucket")
def plain_listing(world):
    bucket = world.bucket(versioning="Enabled")
    for key in ("a", "a", "b", "c"):
        put(world, bucket, key=key)
    world.s3.delete_object(**key_of(bucket, "b"))
    for function in (world.s3.list_objects, world.s3.list_objects_v2):
        equal([o["Key"] for o in function(Bucket=bucket)["Contents"]], ["a", "c"], "keys")


@case("PutBucketVersioning", "suspending keeps every version", "userguide/VersioningWorkflows")
def suspending_keeps(world):
    bucket = world.bucket(versioning="Enabled")
    versions = [put(world, bucket, b"%d" % n) for n in range(3)]
    state(world, bucket, "Suspended")
    equal([body(world, bucket, VersionId=v) for v in versions], [b"0", b"1", b"2"], "bodies")


@case("PutObject", "a version keeps its Last-Modified when a newer one comes", "userguide/Versioning")
def old_times_stay(world):
    bucket = world.bucket(versioning="Enabled")
    one = put(world, bucket, b"one")
    before = world.s3.head_object(**key_of(bucket), VersionId=one)["LastModified"]
    time.sleep(1.1)
    put(world, bucket, b"two")
    equal(world.s3.head_object(**key_of(bucket), VersionId=one)["LastModified"], before, "Last-Modified")


for OPERATION, METHOD, QUERY, HEADERS in (("PutObject", "PUT", "", {}), ("CopyObject", "PUT", "", {"x-amz-copy-source": "/bucket/key"}),
                                          ("CreateMultipartUpload", "POST", "uploads=&", {})):
    @case(OPERATION, "does not accept a versionId: 400 InvalidArgument", "API_Error")
    def write_of_version(world, method=METHOD, query=QUERY, headers=HEADERS):
        bucket = world.bucket(versioning="Enabled")
        version = put(world, bucket)
        answered(world.raw.request(method, f"/{bucket}/k", f"{query}versionId={version}", headers=headers), 400, "InvalidArgument")
        equal(len(stack(world, bucket)), 1, "versions")
