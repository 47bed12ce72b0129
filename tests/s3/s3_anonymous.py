"""Requests without credentials: what a stranger learns, and what he can do where he is let in."""
import json
import tempfile

from tests.s3.access_cases import ALL_USERS, OPERATIONS, add, anonymous, outcome, tried
from tests.s3.s3_buckets import fresh, tags
from tests.s3.s3_policy import document, statement
from tests.s3.s3_policy_access import unsigned
from tests.s3.s3_world import answered, case, equal, refused, true

PAGE = "userguide/acl-overview"
GET = "API_GetObject"
ANONYMOUS = "65a011a29cdf8ec533ec3d1ccaae921c"


def private(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"abc")
    return bucket


def open_to_all(world):
    bucket = world.bucket(ACL="public-read-write")
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"abc", ACL="public-read")
    return bucket


tried(__name__, "userguide/security_iam_service-with-iam", private, "anonymous", OPERATIONS, set(),
      "without credentials one %s do this in a bucket that nothing opens")


@case("ListBuckets", "without credentials it is 403 AccessDenied", "API_ListBuckets")
def buckets(world):
    refused("AccessDenied", 403, anonymous(world).list_buckets)


@case("CreateBucket", "without credentials it is 403 AccessDenied", "API_CreateBucket")
def create(world):
    refused("AccessDenied", 403, anonymous(world).create_bucket, Bucket="case-anonymous")


@case("GetObject", "a bucket that is not there is 404 NoSuchBucket without credentials too", GET)
def no_bucket(world):
    refused("NoSuchBucket", 404, anonymous(world).get_object, Bucket="case-there-is-none", Key="k")


for operation in ("GetObject", "HeadObject"):
    def missing_hidden(world, operation=operation):
        bucket = private(world)
        world.s3.delete_object(Bucket=bucket, Key="k")
        equal(outcome(anonymous(world), operation, bucket), "denied", operation)
    add(__name__, operation, "a missing key is 403 for who may not list the bucket", "API_" + operation, missing_hidden)


@case("GetObject", "a missing key is 404 NoSuchKey for who may list the bucket", GET)
def missing_shown(world):
    refused("NoSuchKey", 404, anonymous(world).get_object, Bucket=open_to_all(world), Key="nothing")


@case("GetObject", "who may read but not list learns nothing of missing keys", GET)
def missing_of_readers(world):
    bucket = private(world)
    world.s3.put_bucket_policy(Bucket=bucket, Policy=(
        '{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject",'
        f'"Resource":"arn:aws:s3:::{bucket}/*"}}}}'))
    equal(anonymous(world).get_object(Bucket=bucket, Key="k")["Body"].read(), b"abc", "body")
    refused("AccessDenied", 403, anonymous(world).get_object, Bucket=bucket, Key="nothing")


for name in ("ResponseContentType", "ResponseContentLanguage", "ResponseExpires", "ResponseCacheControl", "ResponseContentDisposition",
             "ResponseContentEncoding"):
    def override(world, name=name):
        refused("InvalidRequest", 400, anonymous(world).get_object, Bucket=open_to_all(world), Key="k",
                **{name: 0 if name == "ResponseExpires" else "gzip"})
    add(__name__, "GetObject", f"{name} is 400 InvalidRequest without credentials", GET, override)


@case("GetObject", "ranges and conditions work without credentials", GET)
def ranges(world):
    bucket, stranger = open_to_all(world), anonymous(world)
    answer = stranger.get_object(Bucket=bucket, Key="k", Range="bytes=1-")
    equal((answer["ResponseMetadata"]["HTTPStatusCode"], answer["Body"].read()), (206, b"bc"), "range")
    refused("304", 304, stranger.get_object, Bucket=bucket, Key="k", IfNoneMatch=answer["ETag"])


@case("PutObject", "what is uploaded without credentials belongs to nobody in particular", "userguide/about-object-ownership")
def owner(world):
    bucket = open_to_all(world)
    anonymous(world).put_object(Bucket=bucket, Key="new", Body=b"x")
    listed = world.s3.list_objects_v2(Bucket=bucket, FetchOwner=True)["Contents"]
    equal({entry["Key"]: entry["Owner"]["ID"] == ANONYMOUS for entry in listed}, {"k": False, "new": True}, "owners")


@case("PutObject", "with enforced ownership an anonymous upload belongs to the bucket's owner", "userguide/about-object-ownership")
def owner_enforced(world):
    bucket = world.bucket(ObjectOwnership="BucketOwnerEnforced")
    world.s3.put_bucket_policy(Bucket=bucket, Policy=(
        '{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":"*","Action":"s3:PutObject",'
        f'"Resource":"arn:aws:s3:::{bucket}/*"}}}}'))
    anonymous(world).put_object(Bucket=bucket, Key="new", Body=b"x")
    listed = world.s3.list_objects_v2(Bucket=bucket, FetchOwner=True)["Contents"][0]
    equal(listed["Owner"]["ID"], world.s3.get_bucket_acl(Bucket=bucket)["Owner"]["ID"], "owner")


@case("DeleteObjects", "each key is decided by itself", "API_DeleteObjects")
def deletes(world):
    bucket = open_to_all(world)
    anonymous(world).put_object(Bucket=bucket, Key="new", Body=b"x")
    answer = anonymous(world).delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "k"}, {"Key": "new"}, {"Key": "none"}]})
    equal(([entry["Key"] for entry in answer["Deleted"]], [(entry["Key"], entry["Code"]) for entry in answer["Errors"]]),
          (["new", "none"], [("k", "AccessDenied")]), "answer")


@case("CopyObject", "who may not read the source does not copy it", "API_CopyObject")
def copies(world):
    source, target = private(world), world.bucket(world.user("bob").client)
    refused("AccessDenied", 403, world.user("bob").client.copy_object, Bucket=target, Key="k", CopySource=f"{source}/k")


@case("CopyObject", "whether a source is there is not told to who may not list its bucket", "API_CopyObject")
def copies_hidden(world):
    source, target = private(world), world.bucket(world.user("bob").client)
    refused("AccessDenied", 403, world.user("bob").client.copy_object, Bucket=target, Key="k", CopySource=f"{source}/nothing")


@case("CreateBucket", "tags need s3:TagResource, an ownership setting s3:PutBucketOwnershipControls, ACLs but private s3:PutBucketAcl",
      "API_CreateBucket")
def create_needs(world):
    kate = world.user("kate")
    for action, headers, more in (("s3:TagResource", {}, tags(("a", "b"))), ("s3:PutBucketAcl", {"x-amz-acl": "public-read"}, b""),
                                  ("s3:PutBucketOwnershipControls", {"x-amz-object-ownership": "ObjectWriter"}, b"")):
        with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
            json.dump({"Version": "2012-10-17", "Statement": {"Effect": "Deny", "Action": action, "Resource": "*"}}, file)
            file.flush()
            world.server.ask("policy", "put", "less", file.name, "--user", "kate")
        answered(kate.raw.request("PUT", "/" + fresh(), "", more, headers), 403, "AccessDenied")
        answered(kate.raw.request("PUT", "/" + fresh(), headers={"x-amz-acl": "private"}), 200)


@case("ListBuckets", "it lists the buckets of the caller's account", "API_ListBuckets")
def own_buckets(world):
    bob, alice = world.user("bob").client, world.user("alice").client
    his, hers = world.bucket(bob), world.bucket(alice)
    listed = [entry["Name"] for entry in bob.list_buckets()["Buckets"]]
    true(his in listed and hers not in listed, "his alone")
    equal(bob.list_buckets()["Owner"]["ID"], world.user("bob").canonical_id, "owner")


@case("AbortMultipartUpload", "who began an upload may list its parts and abort it", "userguide/mpuoverview")
def initiator(world):
    bucket, stranger = open_to_all(world), anonymous(world)
    bob = world.user("bob").client
    upload = bob.create_multipart_upload(Bucket=bucket, Key="m")["UploadId"]
    refused("AccessDenied", 403, stranger.list_parts, Bucket=bucket, Key="m", UploadId=upload)
    refused("AccessDenied", 403, stranger.abort_multipart_upload, Bucket=bucket, Key="m", UploadId=upload)
    bob.list_parts(Bucket=bucket, Key="m", UploadId=upload)
    bob.abort_multipart_upload(Bucket=bucket, Key="m", UploadId=upload)
    refused("NoSuchUpload", 404, world.s3.list_parts, Bucket=bucket, Key="m", UploadId=upload)


@case("ListParts", "who began an upload needs no permission of the bucket for that", "userguide/mpuoverview")
def initiator_by_policy(world):
    alice, bob, carol = (world.user(name) for name in ("alice", "bob", "carol"))
    bucket = world.bucket(alice.client)
    alice.client.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket, Action="s3:PutObject")))
    upload = bob.client.create_multipart_upload(Bucket=bucket, Key="m")["UploadId"]
    refused("AccessDenied", 403, carol.client.list_parts, Bucket=bucket, Key="m", UploadId=upload)
    refused("AccessDenied", 403, carol.client.abort_multipart_upload, Bucket=bucket, Key="m", UploadId=upload)
    bob.client.list_parts(Bucket=bucket, Key="m", UploadId=upload)
    bob.client.abort_multipart_upload(Bucket=bucket, Key="m", UploadId=upload)


@case("ListParts", "where the bucket's owner gets every object, Initiator is still who began the upload, and may abort it", "API_ListParts")
def initiator_enforced(world):
    alice, bob = world.user("alice"), world.user("bob")
    bucket = world.bucket(alice.client, ObjectOwnership="BucketOwnerEnforced")
    alice.client.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket, Action="s3:PutObject")))
    upload = bob.client.create_multipart_upload(Bucket=bucket, Key="m")["UploadId"]
    for listed in (bob.client.list_parts(Bucket=bucket, Key="m", UploadId=upload),
                   alice.client.list_multipart_uploads(Bucket=bucket)["Uploads"][0]):
        equal((listed["Initiator"]["ID"], listed["Owner"]["ID"]), (bob.canonical_id, alice.canonical_id), "initiator, owner")
    bob.client.abort_multipart_upload(Bucket=bucket, Key="m", UploadId=upload)


@case("CreateMultipartUpload", "without credentials it is 403, whatever the bucket allows", "userguide/mpuoverview")
def anonymous_upload(world):
    bucket = world.bucket(ACL="public-read-write")
    world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket, Action="s3:PutObject")))
    error = refused("AccessDenied", 403, anonymous(world).create_multipart_upload, Bucket=bucket, Key="m")["Error"]
    true(error["Message"].startswith("CreateMultipartUpload is never open to anonymous users"), "it says why (B1)")


@case("ListParts", "B25: without credentials an unknown upload is 403 AccessDenied, whatever the bucket allows", "API_ListParts")
def anonymous_parts(world):
    bucket = world.bucket()
    world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket, Action="s3:ListMultipartUploadParts")))
    refused("AccessDenied", 403, anonymous(world).list_parts, Bucket=bucket, Key="m", UploadId="0" * 32)
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key="m")["UploadId"]
    anonymous(world).list_parts(Bucket=bucket, Key="m", UploadId=upload)


@case("CopyObject", "without credentials it is 403, whatever the buckets allow", "API_CopyObject")
def anonymous_copy(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket, Action=["s3:GetObject", "s3:PutObject"])))
    refused("AccessDenied", 403, anonymous(world).copy_object, Bucket=bucket, Key="copy", CopySource=f"{bucket}/k")
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key="m")["UploadId"]
    refused("AccessDenied", 403, anonymous(world).upload_part_copy, Bucket=bucket, Key="m", UploadId=upload, PartNumber=1,
            CopySource=f"{bucket}/k")


@case("PutObject", "what is written without credentials is the bucket owner's to read when x-amz-acl says so", "userguide/acl-overview")
def anonymous_object(world):
    alice, stranger = world.user("alice").client, anonymous(world)
    bucket = world.bucket(alice, ACL="public-read-write")
    stranger.put_object(Bucket=bucket, Key="new", Body=b"x")
    equal(stranger.get_object(Bucket=bucket, Key="new")["Body"].read(), b"x", "body")
    refused("AccessDenied", 403, alice.get_object, Bucket=bucket, Key="new")
    stranger.put_object(Bucket=bucket, Key="new", Body=b"y", ACL="bucket-owner-full-control")
    equal(alice.get_object(Bucket=bucket, Key="new")["Body"].read(), b"y", "body")


# S3-SURFACE A5: what the policy of an open bucket gives to nobody who has no account.
NEVER = {
    "PutBucketAcl": ("PUT", "", "acl", {"x-amz-acl": "public-read"}, b""),
    "PutObjectAcl": ("PUT", "/k", "acl", {"x-amz-acl": "public-read"}, b""),
    "GetBucketOwnershipControls": ("GET", "", "ownershipControls", {}, b""),
    "PutBucketOwnershipControls": ("PUT", "", "ownershipControls", {}, b"<OwnershipControls><Rule><ObjectOwnership>BucketOwnerPreferred"
                                                                       b"</ObjectOwnership></Rule></OwnershipControls>"),
    "DeleteBucketOwnershipControls": ("DELETE", "", "ownershipControls", {}, b""),
}
for operation, request in NEVER.items():
    @case(operation, "A5: without credentials it is 403, whatever the bucket allows", "userguide/security_iam_service-with-iam")
    def never(world, request=request):
        method, key, query, headers, body = request
        bucket = world.bucket(ObjectOwnership="ObjectWriter", GrantFullControl=f'uri="{ALL_USERS}"')
        world.s3.put_object(Bucket=bucket, Key="k", Body=b"x", GrantFullControl=f'uri="{ALL_USERS}"')
        world.s3.put_bucket_policy(Bucket=bucket, Policy=document(
            statement(bucket, Action="s3:*", Resource=[f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"])))
        before = world.s3.get_bucket_acl(Bucket=bucket)["Grants"], world.s3.get_object_acl(Bucket=bucket, Key="k")["Grants"]
        answered(unsigned(world, method, f"/{bucket}{key}", query, headers, body), 403, "AccessDenied")
        equal((world.s3.get_bucket_acl(Bucket=bucket)["Grants"], world.s3.get_object_acl(Bucket=bucket, Key="k")["Grants"]), before, "ACLs")
        equal(world.s3.get_bucket_ownership_controls(Bucket=bucket)["OwnershipControls"]["Rules"], [{"ObjectOwnership": "ObjectWriter"}],
              "ownership")
        answered(world.user("bob").raw.request(method, f"/{bucket}{key}", query, body, headers), 204 if method == "DELETE" else 200)


@case("GetObject", "a partNumber that is not there is told to who may read the object, and to nobody else", GET)
def part_missing(world):
    shown, listed = world.bucket(), world.bucket(ACL="public-read")
    world.s3.put_object(Bucket=shown, Key="k", Body=b"abc", ACL="public-read")
    world.s3.put_object(Bucket=listed, Key="k", Body=b"abc")
    refused("InvalidPartNumber", 416, anonymous(world).get_object, Bucket=shown, Key="k", PartNumber=2)
    refused("AccessDenied", 403, anonymous(world).get_object, Bucket=listed, Key="k", PartNumber=2)


@case("GetObject", "x-amz-expected-bucket-owner is checked without credentials too", GET)
def expected(world):
    refused("AccessDenied", 403, anonymous(world).get_object, Bucket=open_to_all(world), Key="k", ExpectedBucketOwner="123456789012")


@case("GetObject", "an operation that is not offered is 403 without credentials", "Choice")
def not_offered(world):
    answered(unsigned(world, "GET", f"/{open_to_all(world)}/k", "torrent"), 403, "AccessDenied")
