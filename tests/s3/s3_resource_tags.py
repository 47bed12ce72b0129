"""Tags of buckets through S3 Control: what Terraform's AWS provider and Crossplane ask for every bucket."""
import urllib.parse

from tests.s3.s3_world import answered, case, equal, refused, true
from tests.s3.sdk import SESSION, Config

PAGE = "API_control_%sResource"
LIST, TAG, UNTAG = "API_control_ListTagsForResource", PAGE % "Tag", PAGE % "Untag"


def ask(user, method, bucket, query="", body=b"", account=None, **headers):
    headers = {"x-amz-account-id": account or user.shown.get("account", "0" * 12), **headers}
    return user.raw.request(method, "/v20180820/tags/" + urllib.parse.quote(f"arn:aws:s3:::{bucket}", safe=""), query, body, headers)


def request(*tags):
    inner = "".join(f"<Tag><Key>{key}</Key><Value>{value}</Value></Tag>" for key, value in tags)
    return (f'<TagResourceRequest xmlns="http://awss3control.amazonaws.com/doc/2018-08-20/"><Tags>{inner}</Tags>'
            "</TagResourceRequest>").encode()


def tagged(world, *tags, owner="alice"):
    s3 = world.user(owner).client
    bucket = world.bucket(s3)
    if tags:
        s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": [{"Key": key, "Value": value} for key, value in tags]})
    return bucket


def tags_of(world, bucket):
    answer = answered(ask(world.user("alice"), "GET", bucket), 200)
    return list(zip(answer.values("Key"), answer.values("Value")))


@case("ListTagsForResource", "the tags of a bucket, also where it has none", LIST)
def listed(world):
    equal(tags_of(world, tagged(world, ("team", "data"), ("a", ""))), [("team", "data"), ("a", "")], "tags")
    answer = answered(ask(world.user("alice"), "GET", tagged(world)), 200)
    true(b"<ListTagsForResourceResult" in answer.body and b"<Tags></Tags>" in answer.body, "an empty list")


@case("TagResource", "204: new tags are added, others get a new value, and the rest stays", TAG)
def added(world):
    bucket = tagged(world, ("team", "data"), ("cost", "1"))
    answered(ask(world.user("alice"), "POST", bucket, "", request(("cost", "2"), ("new", "x"))), 204)
    equal(tags_of(world, bucket), [("team", "data"), ("cost", "2"), ("new", "x")], "tags")
    equal(len(world.user("alice").client.get_bucket_tagging(Bucket=bucket)["TagSet"]), 3, "GetBucketTagging")


@case("UntagResource", "204: the tags of tagKeys are removed, and those that are not there are no error", UNTAG)
def removed(world):
    bucket, alice = tagged(world, ("team", "data"), ("a b", "1"), ("c", "2")), world.user("alice")
    answered(ask(alice, "DELETE", bucket, "tagKeys=a%20b&tagKeys=none&tagKeys=team"), 204)
    equal(tags_of(world, bucket), [("c", "2")], "tags")
    answered(ask(alice, "DELETE", bucket, "tagKeys=c"), 204)
    refused("NoSuchTagSet", 404, alice.client.get_bucket_tagging, Bucket=bucket)


@case("TagResource", "the rules for tags are those of PutBucketTagging: nothing changes after a refusal", TAG)
def refusals(world):
    bucket, alice = tagged(world, *((f"k{i}", "") for i in range(50))), world.user("alice")
    for body, code in ((request(("more", "")), "BadRequest"), (request(("aws:x", "")), "InvalidTag"),
                       (request(("a", "1"), ("a", "2")), "InvalidTag"),
                       (b"<TagResourceRequest/>", "MalformedXML"), (b"", "MissingRequestBodyError")):
        answered(ask(alice, "POST", bucket, "", body), 400, code)
    answered(ask(alice, "POST", bucket, "", request(("k7", "new"))), 204)
    equal(len(tags_of(world, bucket)), 50, "tags")


@case("ListTagsForResource", "a bucket that is not there is 404 NoSuchBucket, another's 403, and so is a wrong account id; "
      "root may send any", LIST)
def strangers(world):
    bucket, alice = tagged(world, ("a", "1")), world.user("alice")
    missing = answered(ask(alice, "GET", "no-such-bucket-here"), 404, "NoSuchBucket")
    true(b"<ErrorResponse><Error><Code>" in missing.body, "errors stand where SDKs of S3 Control look for them")
    answered(ask(world.user("bob"), "GET", bucket), 403, "AccessDenied")
    answered(ask(alice, "GET", bucket, account="123456789012"), 403, "AccessDenied")
    answered(ask(world.root, "GET", bucket, account="123456789012"), 200)
    open_bucket = tagged(world, ("a", "1"))
    alice.client.put_bucket_policy(Bucket=open_bucket, Policy=(
        f'{{"Statement":{{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"arn:aws:s3:::{open_bucket}*"}}}}'))
    path = "/v20180820/tags/" + urllib.parse.quote(f"arn:aws:s3:::{open_bucket}", safe="")
    answered(world.raw.raw(world.raw.head("GET", path, {"host": "a", "x-amz-account-id": alice.shown["account"]})), 403, "MissingAuthenticationToken")


@case("ListTagsForResource", "SDKs ask ACCOUNT.DOMAIN: it is no bucket of that name, with a base domain and without one", LIST)
def hosts(world):
    bucket, alice = tagged(world, ("a", "1")), world.user("alice")
    number = alice.shown["account"]
    for host in (f"{number}.s3.cairn.test", f"{number}.localhost", "s3.cairn.test", f"127.0.0.1:{world.server.port}"):
        equal(answered(ask(alice, "GET", bucket, host=host), 200).value("Key"), "a", host)


@case("TagResource", "botocore's s3control reads what it wrote", TAG)
def botocore(world):
    bucket, alice = tagged(world), world.user("alice")
    control = SESSION.create_client("s3control", endpoint_url=world.server.url, region_name="us-east-1", aws_access_key_id=alice.access,
                                    aws_secret_access_key=alice.secret, config=Config(retries={"max_attempts": 1}))
    named = {"AccountId": alice.shown["account"], "ResourceArn": f"arn:aws:s3:::{bucket}"}

    def by_address(request, **_):  # the account's label stands before an address that no name server knows
        request.url = request.url.replace(f"//{named['AccountId']}.", "//")
    control.meta.events.register("before-sign.s3-control", by_address)
    control.tag_resource(**named, Tags=[{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "2"}])
    control.untag_resource(**named, TagKeys=["a"])
    equal(control.list_tags_for_resource(**named)["Tags"], [{"Key": "b", "Value": "2"}], "tags")
    refused("NoSuchBucket", 404, control.list_tags_for_resource, **{**named, "ResourceArn": "arn:aws:s3:::no-such-bucket-here"})
