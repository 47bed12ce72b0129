"""Object ownership: who owns what others write into a bucket, and buckets without ACLs."""
from tests.s3.access_cases import ACL_PAGE, ALL_USERS, add, anonymous, grants, outcome
from tests.s3.s3_world import answered, case, equal, refused

PAGE = "userguide/about-object-ownership"
PUT, GET, DELETE = "API_PutBucketOwnershipControls", "API_GetBucketOwnershipControls", "API_DeleteBucketOwnershipControls"
ENFORCED, PREFERRED, WRITER = "BucketOwnerEnforced", "BucketOwnerPreferred", "ObjectWriter"
FULL = "bucket-owner-full-control"


def controls(ownership):
    return {"Rules": [{"ObjectOwnership": ownership}]}


def shared(world, ownership=None):
    """A bucket of alice's that bob may write into, by policy."""
    alice, bob = world.user("alice"), world.user("bob")
    bucket = world.bucket(alice.client, **({"ObjectOwnership": ownership} if ownership else {}))
    alice.client.put_bucket_policy(Bucket=bucket, Policy=(
        f'{{"Version":"2012-10-17","Statement":{{"Effect":"Allow","Principal":{{"CanonicalUser":"{bob.canonical_id}"}},'
        f'"Action":["s3:PutObject","s3:PutObjectAcl"],"Resource":"arn:aws:s3:::{bucket}/*"}}}}'))
    return bucket


def owner_of(world, bucket):
    listed = world.user("alice").client.list_objects_v2(Bucket=bucket, FetchOwner=True)["Contents"]
    names = {world.user(name).canonical_id: name for name in ("alice", "bob")}
    return names.get(listed[0]["Owner"]["ID"], listed[0]["Owner"]["ID"])


# ---- who owns ----

for ownership, acl, owner in ((None, None, "bob"), (WRITER, None, "bob"), (WRITER, FULL, "bob"), (PREFERRED, None, "bob"),
                              (PREFERRED, "private", "bob"), (PREFERRED, FULL, "alice"), (ENFORCED, None, "alice"), (ENFORCED, FULL, "alice")):
    def owns(world, ownership=ownership, acl=acl, owner=owner):
        bucket = shared(world, ownership)
        world.user("bob").client.put_object(Bucket=bucket, Key="k", Body=b"x", **({"ACL": acl} if acl else {}))
        equal(owner_of(world, bucket), owner, "owner")
    add(__name__, "PutObject", f"{'the writer' if owner == 'bob' else 'the bucket owner'} owns an object written with "
        f"{acl or 'no ACL'} where ownership is {ownership or 'not set'}", PAGE, owns)


@case("GetObject", "the bucket's owner does not read what another account owns", PAGE)
def foreign_unread(world):
    bucket = shared(world)
    world.user("bob").client.put_object(Bucket=bucket, Key="k", Body=b"x")
    equal((outcome(world.user("alice").client, "GetObject", bucket), outcome(world.user("bob").client, "GetObject", bucket)),
          ("denied", "allowed"), "alice and bob")


@case("GetObject", "bucket-owner-read lets the bucket's owner read, not more", ACL_PAGE)
def owner_read(world):
    bucket, alice = shared(world), world.user("alice").client
    world.user("bob").client.put_object(Bucket=bucket, Key="k", Body=b"x", ACL="bucket-owner-read")
    equal([outcome(alice, operation, bucket) for operation in ("GetObject", "GetObjectAcl", "PutObjectAcl")],
          ["allowed", "denied", "denied"], "alice")


@case("GetObjectAcl", "bucket-owner-full-control grants the bucket's owner FULL_CONTROL", ACL_PAGE)
def owner_full(world):
    bucket, alice, bob = shared(world), world.user("alice"), world.user("bob")
    bob.client.put_object(Bucket=bucket, Key="k", Body=b"x", ACL=FULL)
    answer = alice.client.get_object_acl(Bucket=bucket, Key="k")
    equal((answer["Owner"]["ID"], grants(answer)),
          (bob.canonical_id, {("CanonicalUser", who.canonical_id, "FULL_CONTROL") for who in (alice, bob)}), "ACL")


@case("GetObject", "no Allow of the bucket's policy reaches objects of other accounts", PAGE)
def policy_stops(world):
    alice, bob = world.user("alice").client, world.user("bob").client
    bucket = shared(world)
    bob.put_object(Bucket=bucket, Key="k", Body=b"x")
    alice.put_object(Bucket=bucket, Key="own", Body=b"y")
    alice.put_bucket_policy(Bucket=bucket, Policy=(
        '{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject",'
        f'"Resource":"arn:aws:s3:::{bucket}/*"}}}}'))
    equal(anonymous(world).get_object(Bucket=bucket, Key="own")["Body"].read(), b"y", "alice's object")
    equal(outcome(anonymous(world), "GetObject", bucket), "denied", "bob's object")


@case("PutBucketOwnershipControls", "with BucketOwnerEnforced the bucket's owner owns what others wrote before", PAGE)
def enforced_later(world):
    bucket, alice = shared(world), world.user("alice").client
    world.user("bob").client.put_object(Bucket=bucket, Key="k", Body=b"x")
    alice.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls=controls(ENFORCED))
    equal(outcome(alice, "GetObject", bucket), "allowed", "GetObject")


@case("ListObjectsV2", "with BucketOwnerEnforced listings name the bucket's owner, whoever wrote or uploads", PAGE)
def enforced_listed(world):
    bucket, alice, bob = shared(world), world.user("alice"), world.user("bob").client
    bob.put_object(Bucket=bucket, Key="k", Body=b"x")
    bob.create_multipart_upload(Bucket=bucket, Key="u")
    alice.client.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls=controls(ENFORCED))
    equal(owner_of(world, bucket), "alice", "owner")
    equal([found["Owner"]["ID"] for found in (alice.client.list_object_versions(Bucket=bucket)["Versions"]
                                              + alice.client.list_multipart_uploads(Bucket=bucket)["Uploads"])],
          [alice.canonical_id] * 2, "owners of the version and of the upload")


# ---- the document ----

@case("GetBucketOwnershipControls", "without controls it is 404 OwnershipControlsNotFoundError", GET)
def none(world):
    refused("OwnershipControlsNotFoundError", 404, world.s3.get_bucket_ownership_controls, Bucket=world.bucket())


for value in (ENFORCED, PREFERRED, WRITER):
    def comes_back(world, value=value):
        bucket = world.bucket()
        world.s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls=controls(value))
        equal(world.s3.get_bucket_ownership_controls(Bucket=bucket)["OwnershipControls"], controls(value), "controls")
    add(__name__, "PutBucketOwnershipControls", f"{value} comes back as it was put", PUT, comes_back)

    def from_header(world, value=value):
        bucket = world.bucket(ObjectOwnership=value)
        equal(world.s3.get_bucket_ownership_controls(Bucket=bucket)["OwnershipControls"], controls(value), "controls")
    add(__name__, "CreateBucket", f"x-amz-object-ownership: {value} is the bucket's ownership control", "API_CreateBucket", from_header)


@case("CreateBucket", "another x-amz-object-ownership is 400 InvalidArgument", "API_CreateBucket")
def header_unknown(world):
    answered(world.raw.request("PUT", "/case-wrong-ownership", "", b"", {"x-amz-object-ownership": "Nobody"}), 400, "InvalidArgument")


@case("DeleteBucketOwnershipControls", "204, and the bucket has none any more", DELETE)
def removed(world):
    bucket = world.bucket(ObjectOwnership=PREFERRED)
    equal(world.s3.delete_bucket_ownership_controls(Bucket=bucket)["ResponseMetadata"]["HTTPStatusCode"], 204, "status")
    refused("OwnershipControlsNotFoundError", 404, world.s3.get_bucket_ownership_controls, Bucket=bucket)


RULE = "<Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule>"
for behaviour, inner in (("no rule is 400 MalformedXML", ""), ("two rules are 400 MalformedXML", RULE * 2),
                         ("another value is 400 MalformedXML", "<Rule><ObjectOwnership>Nobody</ObjectOwnership></Rule>")):
    def malformed(world, inner=inner):
        body = f"<OwnershipControls>{inner}</OwnershipControls>".encode()
        answered(world.raw.request("PUT", "/" + world.bucket(), "ownershipControls", body), 400, "MalformedXML")
    add(__name__, "PutBucketOwnershipControls", behaviour, PUT, malformed)


# ---- buckets without ACLs ----

def without_acls(world):
    bucket = world.bucket(ObjectOwnership=ENFORCED)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    return bucket


def enforced(operation, behaviour, page, call, code="AccessControlListNotSupported"):
    """call(s3, bucket) is refused with code, or passes where that is None."""
    def check(world):
        bucket = without_acls(world)
        if code is None:
            call(world.s3, bucket)
        else:
            refused(code, 400, call, world.s3, bucket)
    add(__name__, operation, behaviour, page, check)


for acl in ("private", "public-read", "authenticated-read", "bucket-owner-read"):
    enforced("PutObject", f"{acl} is 400 AccessControlListNotSupported where ACLs are off", PAGE,
             lambda s3, bucket, acl=acl: s3.put_object(Bucket=bucket, Key="k", Body=b"y", ACL=acl))
enforced("PutObject", "bucket-owner-full-control is taken where ACLs are off", PAGE,
         lambda s3, bucket: s3.put_object(Bucket=bucket, Key="k", Body=b"y", ACL=FULL), None)
enforced("PutObject", "a grant is 400 AccessControlListNotSupported where ACLs are off", PAGE,
         lambda s3, bucket: s3.put_object(Bucket=bucket, Key="k", Body=b"y", GrantRead=f'uri="{ALL_USERS}"'))
enforced("CreateMultipartUpload", "public-read is 400 AccessControlListNotSupported where ACLs are off", PAGE,
         lambda s3, bucket: s3.create_multipart_upload(Bucket=bucket, Key="k", ACL="public-read"))
enforced("CopyObject", "public-read is 400 AccessControlListNotSupported where ACLs are off", PAGE,
         lambda s3, bucket: s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/k", ACL="public-read"))
enforced("PutObjectAcl", "it is 400 AccessControlListNotSupported where ACLs are off", PAGE,
         lambda s3, bucket: s3.put_object_acl(Bucket=bucket, Key="k", ACL="public-read"))
enforced("PutBucketAcl", "it is 400 AccessControlListNotSupported where ACLs are off", PAGE,
         lambda s3, bucket: s3.put_bucket_acl(Bucket=bucket, ACL="public-read"))
enforced("PutBucketAcl", "a document with the owner's FULL_CONTROL is taken where ACLs are off", PAGE,
         lambda s3, bucket: s3.put_bucket_acl(Bucket=bucket, AccessControlPolicy={
             key: value for key, value in s3.get_bucket_acl(Bucket=bucket).items() if key in ("Owner", "Grants")}), None)


@case("GetObjectAcl", "where ACLs are off it shows the bucket owner's FULL_CONTROL", "API_GetObjectAcl")
def shown_enforced(world):
    bucket, alice = shared(world), world.user("alice")
    world.user("bob").client.put_object(Bucket=bucket, Key="k", Body=b"x", ACL="public-read")
    alice.client.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls=controls(ENFORCED))
    answer = alice.client.get_object_acl(Bucket=bucket, Key="k")
    equal((answer["Owner"]["ID"], grants(answer)), (alice.canonical_id, {("CanonicalUser", alice.canonical_id, "FULL_CONTROL")}), "ACL")


@case("GetObject", "ACLs have no effect while they are off, and have it again afterwards", PAGE)
def acls_sleep(world):
    bucket, stranger = world.bucket(), anonymous(world)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x", ACL="public-read")
    seen = [outcome(stranger, "GetObject", bucket)]
    world.s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls=controls(ENFORCED))
    seen.append(outcome(stranger, "GetObject", bucket))
    world.s3.delete_bucket_ownership_controls(Bucket=bucket)
    equal([*seen, outcome(stranger, "GetObject", bucket)], ["allowed", "denied", "allowed"], "before, meanwhile, after")


@case("PutBucketOwnershipControls",
      "BucketOwnerEnforced is 400 InvalidBucketAclWithObjectOwnership while the bucket's ACL grants to others", PAGE)
def acl_in_the_way(world):
    refused("InvalidBucketAclWithObjectOwnership", 400, world.s3.put_bucket_ownership_controls, Bucket=world.bucket(ACL="public-read"),
            OwnershipControls=controls(ENFORCED))


@case("CreateBucket", "public-read together with BucketOwnerEnforced is 400 InvalidBucketAclWithObjectOwnership", "API_CreateBucket")
def create_contradicts(world):
    refused("InvalidBucketAclWithObjectOwnership", 400, world.bucket, ACL="public-read", ObjectOwnership=ENFORCED)
