"""Tags of buckets in conditions (S3-SURFACE 4.30)."""
import json

from tests.s3.s3_resource_tags import ask, request, tagged
from tests.s3.s3_world import answered, case, equal

PUT, GET = "API_PutBucketAbac", "API_GetBucketAbac"
GUIDE = "userguide/buckets-tagging-enable-abac"


def abac(world, bucket, status):
    return world.user("alice").raw.request("PUT", f"/{bucket}", "abac=", f"<AbacStatus><Status>{status}</Status></AbacStatus>".encode())


def deny(world, bucket, action, condition):
    world.user("alice").client.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": action, "Resource": f"arn:aws:s3:::{bucket}*", "Condition": condition}]}))


@case("GetBucketAbac", "Disabled where it was never set, else what was set", GET)
def status(world):
    bucket, raw = tagged(world), world.user("alice").raw
    equal(raw.request("GET", f"/{bucket}", "abac=").value("Status"), "Disabled", "of a new bucket")
    for wanted in ("Disabled", "Enabled", "Disabled"):
        answered(abac(world, bucket, wanted), 200)
        equal(raw.request("GET", f"/{bucket}", "abac=").value("Status"), wanted, "status")


@case("PutBucketAbac", "another status is MalformedXML", PUT)
def another_status(world):
    answered(abac(world, tagged(world), "On"), 400, "MalformedXML")


@case("PutBucketAbac", "aws:ResourceTag and s3:BucketTag see the bucket's tags while it is enabled, and only then", GUIDE)
def tags_decide(world):
    alice = world.user("alice")
    for key in ("aws:ResourceTag/stage", "s3:BucketTag/Stage"):
        bucket = tagged(world, ("team", "data"), ("stage", "frozen"))
        deny(world, bucket, ["s3:PutObject", "s3:ListBucket"], {"StringEquals": {key: "frozen"}})
        for wanted, status in (("Disabled", 200), ("Enabled", 403), ("Disabled", 200), ("Enabled", 403)):
            answered(abac(world, bucket, wanted), 200)
            equal((alice.raw.put(bucket, "k", b"x").status, alice.raw.request("GET", f"/{bucket}").status), (status, status), wanted)
        answered(ask(alice, "POST", bucket, "", request(("stage", "open"))), 204)
        answered(alice.raw.put(bucket, "k", b"x"), 200)


@case("PutBucketAbac", "while it is enabled PutBucketTagging and DeleteBucketTagging are 403 AccessDenied", GUIDE)
def older_calls(world):
    bucket, raw = tagged(world, ("team", "data")), world.user("alice").raw
    answered(abac(world, bucket, "Enabled"), 200)
    answered(raw.request("PUT", f"/{bucket}", "tagging=", b"<Tagging><TagSet/></Tagging>"), 403, "AccessDenied")
    answered(raw.request("DELETE", f"/{bucket}", "tagging="), 403, "AccessDenied")
    equal(raw.request("GET", f"/{bucket}", "tagging=").value("Value"), "data", "the tag")


@case("TagResource", "aws:RequestTag and aws:TagKeys see the tags that are sent; aws:TagKeys also those of UntagResource", GUIDE)
def sent_tags(world):
    alice, bucket = world.user("alice"), tagged(world, ("team", "data"), ("cost", "1"))
    deny(world, bucket, "s3:TagResource", {"StringEquals": {"aws:RequestTag/team": "root"}})
    answered(ask(alice, "POST", bucket, "", request(("team", "root"))), 403, "AccessDenied")
    answered(ask(alice, "POST", bucket, "", request(("team", "web"))), 204)
    deny(world, bucket, ["s3:TagResource", "s3:UntagResource"], {"ForAnyValue:StringEquals": {"aws:TagKeys": "team"}})
    answered(ask(alice, "POST", bucket, "", request(("cost", "2"), ("team", "x"))), 403, "AccessDenied")
    answered(ask(alice, "DELETE", bucket, "tagKeys=cost&tagKeys=team"), 403, "AccessDenied")
    answered(ask(alice, "DELETE", bucket, "tagKeys=cost"), 204)
