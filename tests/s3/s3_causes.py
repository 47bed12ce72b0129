"""Errors that name their cause, and small details of AWS's answers."""
import datetime
import email.header

from tests.s3 import sdk
from tests.s3.s3_post_form import Form
from tests.s3.s3_world import answered, case, equal, true


def stored(world, **options):
    bucket = world.bucket(**options)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"0123456789")
    return bucket


def decoded(header):
    return email.header.decode_header(header)[0][0].decode()


def error_of(function, **arguments):
    try:
        function(**arguments)
    except sdk.ClientError as error:
        return error.response["Error"]
    raise AssertionError("it was not refused")


@case("PutBucketVersioning", "the message of MalformedXML names the element and the value", "Choice")
def malformed_xml_names_its_cause(world):
    bucket = world.bucket()
    for inside, words in (("<Status>Enabled</Status><Colour/>", ["Colour", "VersioningConfiguration"]),
                          ("<Status>Enabled</Status><Status>Enabled</Status>", ["at most 1", "Status"]),
                          ("<Status>On</Status>", ["Status", "On", "Suspended"]), ("<Status><On/></Status>", ["Status", "On"]),
                          ("Enabled", ["must hold elements", "Enabled"]), ("oops<Status/>", ["stray text", "oops"]),
                          ("\n<Status>Enabled</status>", ["line 2", "Status"]), ("<Status>R&D</Status>", ["Status"]),
                          ("<Status>&nbsp;</Status>", ["Status", "nbsp"]), ('<Status xmlns="urn:other"/>', ["urn:other"])):
        body = f"<VersioningConfiguration>{inside}</VersioningConfiguration>".encode()
        message = answered(world.raw.request("PUT", f"/{bucket}", "versioning=", body), 400, "MalformedXML").value("Message")
        true(message.startswith("The XML you provided") and all(word in message for word in words), f"{inside}: {message}")


@case("CompleteMultipartUpload", "NoSuchUpload and InvalidPartOrder have UploadId; a conflict has Key and Condition", "API_Error")
def upload_errors_name_their_subject(world):
    here = {"Bucket": world.bucket(), "Key": "k"}
    upload = world.s3.create_multipart_upload(**here)["UploadId"]
    parts = [{"PartNumber": number, "ETag": world.s3.upload_part(**here, UploadId=upload, PartNumber=number)["ETag"]} for number in (2, 1)]
    for upload_id, listed, code in ((upload, parts, "InvalidPartOrder"), ("absent", parts[:1], "NoSuchUpload")):
        error = error_of(world.s3.complete_multipart_upload, **here, UploadId=upload_id, MultipartUpload={"Parts": listed})
        equal((error["Code"], error["UploadId"]), (code, upload_id), "the error")
    body = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{parts[1]['ETag']}</ETag></Part></CompleteMultipartUpload>"
    conflict = answered(world.raw.request("POST", f"/{here['Bucket']}/k", f"uploadId={upload}", body.encode(),
                                          headers={"if-match": world.s3.put_object(**here)["ETag"]}), 409, "ConditionalRequestConflict")
    equal((conflict.value("Key"), conflict.value("Condition")), ("k", "If-Match"), "the conflict")


@case("GetObjectLockConfiguration", "the error of a bucket without Object Lock has BucketName", "API_Error")
def missing_lock_names_its_bucket(world):
    bucket = world.bucket()
    equal(error_of(world.s3.get_object_lock_configuration, Bucket=bucket)["BucketName"], bucket, "BucketName")


@case("PutObject", "tags that are separated by commas are InvalidArgument; a bad value is InvalidTag with TagValue", "API_Error")
def bad_tags_are_named(world):
    here = {"Bucket": world.bucket(), "Key": "k"}
    equal(error_of(world.s3.put_object, **here, Tagging="a=1,b=2")["Code"], "InvalidArgument", "commas")
    error = error_of(world.s3.put_object, **here, Tagging="a=1,2&b=3")
    equal((error["Code"], error["TagValue"]), ("InvalidTag", "1,2"), "a bad value")


@case("PutObjectLegalHold", "an empty body is 400 MalformedXML", "API_Error")
def legal_hold_without_body(world):
    equal(error_of(world.s3.put_object_legal_hold, Bucket=stored(world, ObjectLockEnabledForBucket=True), Key="k")["Code"], "MalformedXML",
          "code")


@case("UploadPartCopy", "a range that starts beyond the source's end is 400 InvalidRequest", "API_Error")
def copy_range_starts_beyond(world):
    here = {"Bucket": stored(world), "Key": "k"}
    equal(error_of(world.s3.upload_part_copy, **here, UploadId=world.s3.create_multipart_upload(**here)["UploadId"], PartNumber=1,
                   CopySource=here, CopySourceRange="bytes=100-200")["Code"], "InvalidRequest", "code")


@case("GetObject", "Range with an invalid partNumber is 400 InvalidRequest", "API_Error")
def range_with_bad_part(world):
    answered(world.raw.request("GET", f"/{stored(world)}/k", "partNumber=0", headers={"range": "bytes=0-1"}), 400, "InvalidRequest")


@case("PutObject", "which error comes first: two checksums, two kinds of encryption, a missing length", "API_Error")
def first_of_two_errors(world):
    path, sse = f"/{world.bucket()}/k", "x-amz-server-side-encryption"
    for headers, code in (({"x-amz-trailer": "x-amz-checksum-crc32", "x-amz-checksum-crc32": "AAAAAA=="}, "InvalidRequest"),
                          ({"x-amz-trailer": "x-amz-checksum-crc32,x-amz-checksum-sha1"}, "InvalidRequest"),
                          ({sse: "AES256", f"{sse}-customer-algorithm": "other"}, "InvalidArgument")):
        answered(world.raw.request("PUT", path, headers=headers), 400, code)
    answered(world.raw.raw(world.raw.head("PUT", path, world.raw.sign("PUT", path, "", {}, "1" * 64)), "PUT"), 411, "MissingContentLength")


@case("PutObject", "aws-chunked is stored if the body is not in chunks, and so is an encoded word that cannot be decoded", "API_PutObject")
def unused_encodings_are_kept(world):
    path, headers = f"/{world.bucket()}/k", {"content-encoding": "gzip, aws-chunked", "x-amz-meta-a": "=?UTF-8?B?=GGG?="}
    answered(world.raw.request("PUT", path, headers=headers), 200)
    got = world.raw.request("HEAD", path).headers
    equal([got["content-encoding"], decoded(got["x-amz-meta-a"])], list(headers.values()), "headers")


@case("PostObject", "Content-Disposition becomes Latin-1, and encoded words in metadata stay text", "RESTObjectPOST")
def form_fields_as_headers(world):
    bucket, word = world.bucket(), "=?UTF-8?Q?abc?="
    fields = {"key": "k", "Content-Disposition": "caf\u00e9\u2014menu", "x-amz-meta-a": word}
    answered(Form(world, bucket, **fields).send(), 204)
    got = world.s3.head_object(Bucket=bucket, Key="k")
    equal((got["ContentDisposition"], decoded(got["Metadata"]["a"])), ("caf\u00e9 menu", word), "the object")


@case("CreateMultipartUpload", "x-amz-abort-date and x-amz-abort-rule-id name the lifecycle rule, also in ListParts",
      "API_CreateMultipartUpload")
def abort_headers(world):
    bucket = world.bucket()
    world.s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [
        {"ID": "tidy", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 3}}]})
    created = world.s3.create_multipart_upload(Bucket=bucket, Key="tmp/k")
    initiated = world.s3.list_multipart_uploads(Bucket=bucket)["Uploads"][0]["Initiated"]
    due = initiated.replace(hour=0, minute=0, second=0, microsecond=0) + datetime.timedelta(days=4)
    for answer in (created, world.s3.list_parts(Bucket=bucket, Key="tmp/k", UploadId=created["UploadId"])):
        equal((answer["AbortRuleId"], answer["AbortDate"]), ("tidy", due), "the headers")
    true("AbortDate" not in world.s3.create_multipart_upload(Bucket=bucket, Key="other"), "a key that no rule covers")
