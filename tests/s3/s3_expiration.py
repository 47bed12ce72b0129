"""x-amz-expiration: answers say when a lifecycle rule takes the current version away, and which one."""
import datetime
import email.utils

from tests.s3.s3_world import answered, case, equal, true

PAGE = "userguide/intro-lifecycle-rules"
DAY = datetime.timedelta(days=1)
RULES = [
    {"ID": "all of a", "Status": "Enabled", "Filter": {"Prefix": "a/"}, "Expiration": {"Days": 10}},
    {"ID": "tagged", "Status": "Enabled", "Filter": {"And": {"Prefix": "a/", "Tags": [{"Key": "t", "Value": "1"}]}}, "Expiration": {"Days": 3}},
    {"ID": "large", "Status": "Enabled", "Filter": {"And": {"Prefix": "a/", "ObjectSizeGreaterThan": 100}}, "Expiration": {"Days": 2}},
    {"ID": "off", "Status": "Disabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 1}},
    {"ID": "older", "Status": "Enabled", "Filter": {"Prefix": ""}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}},
]


def ruled(world, rules=None):
    bucket = world.bucket()
    world.s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules or RULES})
    return bucket


def wanted(world, bucket, key, days, rule):
    """So many days after it was written, at the next midnight."""
    written = world.s3.head_object(Bucket=bucket, Key=key)["LastModified"].astimezone(datetime.timezone.utc)
    end = written + days * DAY
    midnight = end.replace(hour=0, minute=0, second=0, microsecond=0) + (DAY if end.time() != datetime.time() else 0 * DAY)
    return f'expiry-date="{email.utils.format_datetime(midnight, usegmt=True)}", rule-id="{rule}"'


@case("PutObject", "x-amz-expiration names the rule that comes first, by prefix, tags and size; there is none where no rule is", PAGE)
def put(world):
    bucket = ruled(world)
    for key, body, tags, days, rule in (("a/1", b"x", "", 10, "all%20of%20a"), ("a/2", b"x", "t=1", 3, "tagged"),
                                        ("a/3", b"x" * 101, "t=1", 2, "large")):
        sent = world.s3.put_object(Bucket=bucket, Key=key, Body=body, Tagging=tags)
        equal(sent["Expiration"], wanted(world, bucket, key, days, rule), key)
    true("Expiration" not in world.s3.put_object(Bucket=bucket, Key="b", Body=b"x"), "an object that no rule is for")


@case("GetObject", "x-amz-expiration is that of the current version", PAGE)
@case("HeadObject", "x-amz-expiration is that of the current version", PAGE)
def read(world):
    bucket = ruled(world)
    world.s3.put_object(Bucket=bucket, Key="a/k", Body=b"x", Tagging="t=1")
    equal(world.s3.get_object(Bucket=bucket, Key="a/k")["Expiration"], wanted(world, bucket, "a/k", 3, "tagged"), "GET")
    equal(world.s3.head_object(Bucket=bucket, Key="a/k")["Expiration"], wanted(world, bucket, "a/k", 3, "tagged"), "HEAD")
    world.s3.put_object_tagging(Bucket=bucket, Key="a/k", Tagging={"TagSet": []})
    equal(world.s3.head_object(Bucket=bucket, Key="a/k")["Expiration"], wanted(world, bucket, "a/k", 10, "all%20of%20a"), "without the tag")
    world.s3.delete_bucket_lifecycle(Bucket=bucket)
    true("Expiration" not in world.s3.head_object(Bucket=bucket, Key="a/k"), "the rules are gone")


@case("CopyObject", "x-amz-expiration is that of the new object", PAGE)
def copy(world):
    bucket = ruled(world)
    world.s3.put_object(Bucket=bucket, Key="b", Body=b"x", Tagging="t=1")
    sent = world.s3.copy_object(Bucket=bucket, Key="a/k", CopySource=f"{bucket}/b")
    equal(sent["Expiration"], wanted(world, bucket, "a/k", 3, "tagged"), "copy")


@case("CompleteMultipartUpload", "x-amz-expiration is that of the new object, also by its tags and size", PAGE)
def complete(world):
    bucket = ruled(world)
    for size, tags, days, rule in ((1, "", 10, "all%20of%20a"), (1, "t=1", 3, "tagged"), (101, "", 2, "large")):
        upload = world.s3.create_multipart_upload(Bucket=bucket, Key="a/k", Tagging=tags, ServerSideEncryption="AES256")["UploadId"]
        etag = world.s3.upload_part(Bucket=bucket, Key="a/k", UploadId=upload, PartNumber=1, Body=b"x" * size)["ETag"]
        sent = world.s3.complete_multipart_upload(Bucket=bucket, Key="a/k", UploadId=upload,
                                                  MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
        equal(sent["Expiration"], wanted(world, bucket, "a/k", days, rule), "complete")


@case("GetObject", "x-amz-expiration of a rule with a date is that date", PAGE)
def dated(world):
    date = datetime.datetime(2046, 5, 1, tzinfo=datetime.timezone.utc)
    bucket = ruled(world, [{"ID": "r", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Date": date}}])
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    got = answered(world.raw.request("GET", f"/{bucket}/k"), 200)
    equal(got.headers.get("x-amz-expiration"), 'expiry-date="Tue, 01 May 2046 00:00:00 GMT", rule-id="r"', "header")
