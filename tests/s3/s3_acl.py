"""Access control lists: canned ones, grants, groups, headers and documents; what each lets others do."""
from tests.s3.access_cases import (ACL_PAGE, ALL_USERS, AUTHENTICATED, BUCKET_OPERATIONS, LOG_DELIVERY, OBJECT_OPERATIONS, add, anonymous,
                                   grants, outcome, tried)
from tests.s3.s3_world import answered, case, equal, refused, true

LISTS = {"HeadBucket", "ListObjects", "ListObjectsV2", "ListObjectVersions", "ListMultipartUploads"}
WRITES = {"PutObject", "CreateMultipartUpload"}
READS = {"GetObject", "HeadObject"}
PUT_BUCKET, PUT_OBJECT = "API_PutBucketAcl", "API_PutObjectAcl"


def owned(world, **options):
    """A bucket of alice's with her object k: she is no root, so that ACLs say all there is."""
    alice = world.user("alice").client
    bucket = world.bucket(alice)
    alice.put_object(Bucket=bucket, Key="k", Body=b"abc", **options)
    return bucket


# ---- canned ACLs: who may do what ----

def bucket_canned(acl):
    def make(world):
        bucket = owned(world)
        world.user("alice").client.put_bucket_acl(Bucket=bucket, ACL=acl)
        return bucket
    return make


def object_canned(acl):
    return lambda world: owned(world, ACL=acl)


for acl, others, strangers in (("private", set(), set()), ("public-read", LISTS, LISTS),
                               ("public-read-write", LISTS | WRITES, LISTS | WRITES), ("authenticated-read", LISTS, set()),
                               ("log-delivery-write", set(), set())):
    tried(__name__, ACL_PAGE, bucket_canned(acl), "bob", BUCKET_OPERATIONS, others, f"another account %s do this in a bucket that is {acl}")
    tried(__name__, ACL_PAGE, bucket_canned(acl), "anonymous", BUCKET_OPERATIONS, strangers - {"CreateMultipartUpload"},
          f"without credentials one %s do this in a bucket that is {acl}")

for acl, others, strangers in (("private", set(), set()), ("public-read", READS, READS), ("public-read-write", READS, READS),
                               ("authenticated-read", READS, set())):
    tried(__name__, ACL_PAGE, object_canned(acl), "bob", OBJECT_OPERATIONS, others, f"another account %s do this with an object that is {acl}")
    tried(__name__, ACL_PAGE, object_canned(acl), "anonymous", OBJECT_OPERATIONS, strangers,
          f"without credentials one %s do this with an object that is {acl}")


# ---- each permission, granted to one account ----

def bucket_grant(permission):
    def make(world):
        bucket = owned(world)
        grantee = f'id="{world.user("bob").canonical_id}"'
        world.user("alice").client.put_bucket_acl(Bucket=bucket, **{"Grant" + permission: grantee})
        return bucket
    return make


def object_grant(permission):
    def make(world):
        return owned(world, **{"Grant" + permission: f'id="{world.user("bob").canonical_id}"'})
    return make


for permission, allowed in (("Read", LISTS), ("Write", WRITES), ("ReadACP", {"GetBucketAcl"}), ("WriteACP", {"PutBucketAcl"}),
                            ("FullControl", LISTS | WRITES | {"GetBucketAcl", "PutBucketAcl"})):
    tried(__name__, ACL_PAGE, bucket_grant(permission), "bob", BUCKET_OPERATIONS, allowed,
          f"an account with {permission} on the bucket %s do this")

for permission, allowed in (("Read", READS), ("ReadACP", {"GetObjectAcl"}), ("WriteACP", {"PutObjectAcl"}),
                            ("FullControl", READS | {"GetObjectAcl", "PutObjectAcl"})):
    tried(__name__, ACL_PAGE, object_grant(permission), "bob", OBJECT_OPERATIONS, allowed,
          f"an account with {permission} on the object %s do this")


@case("PutBucketAcl", "a grant to one account is none to another", ACL_PAGE)
def grant_is_personal(world):
    equal(outcome(world.user("carol").client, "ListObjects", bucket_grant("Read")(world)), "denied", "carol")


# ---- WRITE on a bucket ----

@case("PutObject", "who has WRITE on the bucket does not replace objects of others", ACL_PAGE)
def write_keeps_others(world):
    bucket = bucket_grant("Write")(world)
    refused("AccessDenied", 403, world.user("bob").client.put_object, Bucket=bucket, Key="k", Body=b"x")


@case("DeleteObject", "who has WRITE on the bucket does not delete objects of others", ACL_PAGE)
def write_does_not_delete(world):
    equal(outcome(world.user("bob").client, "DeleteObject", bucket_grant("Write")(world)), "denied", "DeleteObject")


@case("DeleteObject", "who has WRITE on the bucket deletes his own objects", ACL_PAGE)
def write_deletes_own(world):
    bucket, bob = bucket_grant("Write")(world), world.user("bob").client
    bob.put_object(Bucket=bucket, Key="mine", Body=b"1")
    bob.put_object(Bucket=bucket, Key="mine", Body=b"2")
    bob.delete_object(Bucket=bucket, Key="mine")
    refused("NoSuchKey", 404, world.user("alice").client.get_object, Bucket=bucket, Key="mine")


@case("DeleteObject", "the bucket's owner deletes objects that others own", ACL_PAGE)
def owner_deletes_all(world):
    bucket, alice = bucket_grant("Write")(world), world.user("alice").client
    world.user("bob").client.put_object(Bucket=bucket, Key="his", Body=b"1")
    alice.delete_object(Bucket=bucket, Key="his")
    equal([entry["Key"] for entry in alice.list_objects_v2(Bucket=bucket)["Contents"]], ["k"], "keys")


# ---- documents that come back ----

def shown(world, acl, *wanted, page=ACL_PAGE):
    """The grants that this canned ACL stands for, besides the owner's FULL_CONTROL."""
    def check_bucket(world):
        alice = world.user("alice")
        bucket = bucket_canned(acl)(world)
        equal(grants(alice.client.get_bucket_acl(Bucket=bucket)), {("CanonicalUser", alice.canonical_id, "FULL_CONTROL"), *wanted}, "grants")
    add(__name__, "GetBucketAcl", f"{acl} is shown as its grants", page, check_bucket)


for name, entries in (("private", ()), ("public-read", [("Group", ALL_USERS, "READ")]),
                      ("public-read-write", [("Group", ALL_USERS, "READ"), ("Group", ALL_USERS, "WRITE")]),
                      ("authenticated-read", [("Group", AUTHENTICATED, "READ")]),
                      ("log-delivery-write", [("Group", LOG_DELIVERY, "WRITE"), ("Group", LOG_DELIVERY, "READ_ACP")])):
    shown(None, name, *entries)


@case("GetBucketAcl", "a bucket's ACL begins as its owner's FULL_CONTROL", "API_GetBucketAcl")
def bucket_default(world):
    alice = world.user("alice")
    answer = alice.client.get_bucket_acl(Bucket=world.bucket(alice.client))
    equal((answer["Owner"]["ID"], grants(answer)), (alice.canonical_id, {("CanonicalUser", alice.canonical_id, "FULL_CONTROL")}), "ACL")


@case("GetObjectAcl", "an object's ACL begins as its owner's FULL_CONTROL", "API_GetObjectAcl")
def object_default(world):
    alice = world.user("alice")
    answer = alice.client.get_object_acl(Bucket=owned(world), Key="k")
    equal((answer["Owner"]["ID"], grants(answer)), (alice.canonical_id, {("CanonicalUser", alice.canonical_id, "FULL_CONTROL")}), "ACL")


@case("GetObjectAcl", "a key that is not there is 404 NoSuchKey", "API_GetObjectAcl")
def object_missing(world):
    refused("NoSuchKey", 404, world.s3.get_object_acl, Bucket=world.bucket(), Key="nothing")


@case("PutObjectAcl", "a key that is not there is 404 NoSuchKey", PUT_OBJECT)
def put_missing(world):
    refused("NoSuchKey", 404, world.s3.put_object_acl, Bucket=world.bucket(), Key="nothing", ACL="private")


@case("PutObjectAcl", "it replaces the whole ACL", PUT_OBJECT)
def object_replaced(world):
    alice, bucket = world.user("alice"), owned(world, ACL="public-read")
    alice.client.put_object_acl(Bucket=bucket, Key="k", ACL="authenticated-read")
    equal(grants(alice.client.get_object_acl(Bucket=bucket, Key="k")),
          {("CanonicalUser", alice.canonical_id, "FULL_CONTROL"), ("Group", AUTHENTICATED, "READ")}, "grants")


@case("PutObjectAcl", "with a versionId it changes that version alone, and the answer names it", PUT_OBJECT)
def of_a_version(world):
    bucket = world.bucket(versioning="Enabled")
    first = world.s3.put_object(Bucket=bucket, Key="k", Body=b"1")["VersionId"]
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"2")
    answer = world.s3.put_object_acl(Bucket=bucket, Key="k", VersionId=first, ACL="public-read")
    equal(answer["ResponseMetadata"]["HTTPHeaders"].get("x-amz-version-id"), first, "x-amz-version-id")
    equal((len(world.s3.get_object_acl(Bucket=bucket, Key="k", VersionId=first)["Grants"]),
           len(world.s3.get_object_acl(Bucket=bucket, Key="k")["Grants"])), (2, 1), "grants")


@case("PutObjectAcl", "the ACL of an object does not change its Last-Modified or ETag", PUT_OBJECT)
def no_new_object(world):
    bucket = owned(world)
    before = world.s3.head_object(Bucket=bucket, Key="k")
    world.s3.put_object_acl(Bucket=bucket, Key="k", ACL="public-read")
    after = world.s3.head_object(Bucket=bucket, Key="k")
    equal((after["LastModified"], after["ETag"]), (before["LastModified"], before["ETag"]), "object")


@case("PutObject", "overwriting an object leaves nothing of its ACL", ACL_PAGE)
def overwritten(world):
    bucket, alice = owned(world, ACL="public-read"), world.user("alice").client
    alice.put_object(Bucket=bucket, Key="k", Body=b"new")
    equal(outcome(anonymous(world), "GetObject", bucket), "denied", "GetObject")


@case("CopyObject", "the ACL is not copied", "API_CopyObject")
def not_copied(world):
    bucket, alice = owned(world, ACL="public-read"), world.user("alice").client
    alice.copy_object(Bucket=bucket, Key="copy", CopySource={"Bucket": bucket, "Key": "k"})
    equal(len(alice.get_object_acl(Bucket=bucket, Key="copy")["Grants"]), 1, "grants")


@case("CopyObject", "x-amz-acl gives the copy an ACL of its own", "API_CopyObject")
def copy_with_acl(world):
    bucket, alice = owned(world), world.user("alice").client
    alice.copy_object(Bucket=bucket, Key="copy", CopySource={"Bucket": bucket, "Key": "k"}, ACL="public-read")
    equal(anonymous(world).get_object(Bucket=bucket, Key="copy")["Body"].read(), b"abc", "body")


@case("CreateMultipartUpload", "x-amz-acl is that of the object to be", "API_CreateMultipartUpload")
def multipart_acl(world):
    bucket, alice = owned(world), world.user("alice").client
    upload = alice.create_multipart_upload(Bucket=bucket, Key="m", ACL="public-read")["UploadId"]
    part = alice.upload_part(Bucket=bucket, Key="m", UploadId=upload, PartNumber=1, Body=b"part")
    alice.complete_multipart_upload(Bucket=bucket, Key="m", UploadId=upload,
                                    MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    equal(anonymous(world).get_object(Bucket=bucket, Key="m")["Body"].read(), b"part", "body")


@case("CreateBucket", "x-amz-acl is the new bucket's ACL", "API_CreateBucket")
def create_with_acl(world):
    bucket = world.bucket(world.user("alice").client, ACL="public-read")
    equal(outcome(anonymous(world), "ListObjects", bucket), "allowed", "ListObjects")


@case("CreateBucket", "x-amz-grant-read is a grant of the new bucket's ACL", "API_CreateBucket")
def create_with_grant(world):
    bob = world.user("bob")
    bucket = world.bucket(world.user("alice").client, GrantRead=f'id="{bob.canonical_id}"')
    equal((outcome(bob.client, "ListObjects", bucket), outcome(anonymous(world), "ListObjects", bucket)), ("allowed", "denied"), "ListObjects")


@case("CreateBucket", "created again by its owner a bucket has the ACL of the new request", "API_CreateBucket")
def create_again(world):
    bucket = world.bucket(ACL="public-read")
    world.s3.create_bucket(Bucket=bucket)
    private = outcome(anonymous(world), "ListObjects", bucket)
    world.s3.create_bucket(Bucket=bucket, ACL="public-read")
    equal((private, outcome(anonymous(world), "ListObjects", bucket)), ("denied", "allowed"), "ListObjects")


# ---- grantees ----

def document(world, owner, *entries):
    """An AccessControlPolicy of alice's, as XML."""
    xsi = 'xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"'
    listed = "".join(f'<Grant><Grantee {xsi} xsi:type="{kind}">{inner}</Grantee><Permission>{permission}</Permission></Grant>'
                     for kind, inner, permission in entries)
    return (f'<AccessControlPolicy xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Owner><ID>{owner}</ID></Owner>'
            f"<AccessControlList>{listed}</AccessControlList></AccessControlPolicy>").encode()


def put_acl(world, body, headers=None):
    bucket = owned(world)
    return bucket, world.user("alice").raw.request("PUT", f"/{bucket}", "acl", body, headers or {})


@case("PutBucketAcl", "a document grants to a CanonicalUser by ID", PUT_BUCKET)
def by_id(world):
    bob, alice = world.user("bob"), world.user("alice")
    bucket, answer = put_acl(world, document(world, alice.canonical_id, ("CanonicalUser", f"<ID>{bob.canonical_id}</ID>", "READ")))
    answered(answer, 200)
    equal(outcome(bob.client, "ListObjects", bucket), "allowed", "ListObjects")


@case("PutBucketAcl", "a document grants to a Group by URI", PUT_BUCKET)
def by_group(world):
    bucket, answer = put_acl(world, document(world, world.user("alice").canonical_id, ("Group", f"<URI>{ALL_USERS}</URI>", "READ")))
    answered(answer, 200)
    equal(outcome(anonymous(world), "ListObjects", bucket), "allowed", "ListObjects")


@case("PutBucketAcl", "a grant by e-mail address is stored as the account's canonical id", PUT_BUCKET)
def by_email(world):
    bob, alice = world.user("bob"), world.user("alice")
    bucket, answer = put_acl(world, document(world, alice.canonical_id,
                                             ("AmazonCustomerByEmail", f"<EmailAddress>{bob.email}</EmailAddress>", "READ")))
    answered(answer, 200)
    true(("CanonicalUser", bob.canonical_id, "READ") in grants(alice.client.get_bucket_acl(Bucket=bucket)), "bob's grant is shown")


@case("GetBucketAcl", "a grantee is shown with a display name", "API_GetBucketAcl")
def display_names(world):
    bob = world.user("bob")
    answer = world.user("alice").client.get_bucket_acl(Bucket=bucket_grant("Read")(world))
    equal([grant["Grantee"].get("DisplayName") for grant in answer["Grants"]], [bob.display_name], "names")


# ---- refusals ----

ALICE = "<alice>"  # stands for her canonical id
FULL = ("CanonicalUser", f"<ID>{ALICE}</ID>", "FULL_CONTROL")

for behaviour, owner, entries, code, status in (
        ("an address that no account has is 400 UnresolvableGrantByEmailAddress", ALICE,
         [("AmazonCustomerByEmail", "<EmailAddress>nobody@example.com</EmailAddress>", "READ")], "UnresolvableGrantByEmailAddress", 400),
        ("an unknown canonical id is 400 InvalidArgument", ALICE, [("CanonicalUser", f"<ID>{'0' * 64}</ID>", "READ")], "InvalidArgument", 400),
        ("an unknown group is 400 InvalidArgument", ALICE, [("Group", "<URI>http://example.com/all</URI>", "READ")], "InvalidArgument", 400),
        ("another permission is 400 MalformedACLError", ALICE, [("CanonicalUser", f"<ID>{ALICE}</ID>", "EXECUTE")], "MalformedACLError", 400),
        ("another type of grantee is 400 MalformedACLError", ALICE, [("Robot", f"<ID>{ALICE}</ID>", "READ")], "MalformedACLError", 400),
        ("a grantee without a name is 400 MalformedACLError", ALICE, [("CanonicalUser", "", "READ")], "MalformedACLError", 400),
        ("more than 100 grants are 400 MalformedACLError", ALICE, [FULL] * 101, "MalformedACLError", 400),
        ("an owner that is not the bucket's is 403 AccessDenied", "0" * 64, [FULL], "AccessDenied", 403),
        ("E38: an owner whose id cannot be one is 400 InvalidArgument", "alice", [FULL], "InvalidArgument", 400)):
    def refuses(world, owner=owner, entries=entries, code=code, status=status):
        body = document(world, owner, *entries).replace(ALICE.encode(), world.user("alice").canonical_id.encode())
        bucket, answer = put_acl(world, body)
        answered(answer, status, code)
        equal(len(world.user("alice").client.get_bucket_acl(Bucket=bucket)["Grants"]), 1, "grants after a refusal")
    add(__name__, "PutBucketAcl", behaviour, PUT_BUCKET, refuses)

for behaviour, body, headers, code in (
        ("what is no XML is 400 MalformedACLError", b"<AccessControlPolicy>", {}, "MalformedACLError"),
        ("another document is 400 MalformedACLError", b"<Tagging><TagSet/></Tagging>", {}, "MalformedACLError"),
        ("an unknown canned ACL is 400 InvalidArgument", b"", {"x-amz-acl": "public"}, "InvalidArgument"),
        ("a canned ACL together with grants is 400 InvalidRequest", b"",
         {"x-amz-acl": "private", "x-amz-grant-read": f'uri="{ALL_USERS}"'}, "InvalidRequest"),
        ("B16: that is told before the grants are read", b"", {"x-amz-acl": "private", "x-amz-grant-read": "everybody"}, "InvalidRequest"),
        ("B16: a document without Owner is 400 MalformedACLError", b"<AccessControlPolicy><AccessControlList/></AccessControlPolicy>", {},
         "MalformedACLError"),
        ("a header grant that cannot be read is 400 InvalidArgument", b"", {"x-amz-grant-read": "everybody"}, "InvalidArgument"),
        ("neither a document nor a header is 400 MissingSecurityHeader", b"", {}, "MissingSecurityHeader"),
        ("a document together with x-amz-acl is 400 UnexpectedContent", b"<AccessControlPolicy/>", {"x-amz-acl": "private"},
         "UnexpectedContent")):
    def refuses_raw(world, body=body, headers=headers, code=code):
        answered(put_acl(world, body, headers)[1], 400, code)
    add(__name__, "PutBucketAcl", behaviour, PUT_BUCKET, refuses_raw)


for operation, key in (("PutObject", "/k"), ("CreateBucket", "")):
    @case(operation, "x-amz-acl together with x-amz-grant-* is 400 InvalidRequest", f"API_{operation}")
    def canned_and_grants(world, key=key):
        headers = {"x-amz-acl": "private", "x-amz-grant-read": f'uri="{ALL_USERS}"'}
        path = f"/{world.bucket()}{key or '-new'}"
        answered(world.raw.request("PUT", path, "", b"", headers), 400, "InvalidRequest")


for operation, method, current in (("GetObjectAcl", "GET", (404, "NoSuchKey")), ("PutObjectAcl", "PUT", (405, "MethodNotAllowed"))):
    @case(operation, f"E18: of a delete marker is 405 where it is named, and {current[0]} {current[1]} where it is current",
          "userguide/DeleteMarker")
    def acl_of_marker(world, method=method, current=current):
        bucket = world.bucket(versioning="Enabled")
        marker = world.s3.delete_object(Bucket=bucket, Key="k")["VersionId"]
        headers = {"x-amz-acl": "private"} if method == "PUT" else {}
        answered(world.raw.request(method, f"/{bucket}/k", "acl", headers=headers), *current)
        answered(world.raw.request(method, f"/{bucket}/k", "acl&versionId=" + marker, headers=headers), 405, "MethodNotAllowed")


@case("PutObject", "an unknown canned ACL is 400 InvalidArgument", "API_PutObject")
def put_unknown(world):
    answered(world.raw.request("PUT", f"/{world.bucket()}/k", "", b"x", {"x-amz-acl": "everybody"}), 400, "InvalidArgument")


@case("PutObject", "x-amz-grant-* take several grantees of each kind", "API_PutObject")
def several_grantees(world):
    bob, carol = world.user("bob"), world.user("carol")
    bucket = owned(world, GrantRead=f'id="{bob.canonical_id}", emailAddress="{carol.email}"', GrantReadACP=f'uri="{AUTHENTICATED}"')
    equal([outcome(who.client, operation, bucket) for who in (bob, carol) for operation in ("GetObject", "GetObjectAcl")],
          ["allowed"] * 4, "bob and carol")


@case("CopyObject", "tags are copied by who may read them there and set them here", "API_CopyObject")
def copy_of_tags(world):
    alice, bob = world.user("alice").client, world.user("bob")
    bucket = world.bucket(alice)
    alice.put_object(Bucket=bucket, Key="k", Body=b"abc", Tagging="a=1", GrantRead=f'id="{bob.canonical_id}"')
    target = {"Bucket": world.bucket(bob.client), "Key": "copy", "CopySource": f"{bucket}/k"}
    refused("AccessDenied", 403, bob.client.copy_object, **target)
    bob.client.copy_object(**target, TaggingDirective="REPLACE")
    equal(bob.client.get_object_tagging(Bucket=target["Bucket"], Key="copy")["TagSet"], [], "tags")
