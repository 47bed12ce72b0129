"""Public access blocks of buckets and accounts, and buckets whose requesters pay."""
from tests.s3.access_cases import ALL_USERS, AUTHENTICATED, add, anonymous, outcome
from tests.s3.s3_post_form import Form
from tests.s3.s3_world import answered, case, equal, refused

PAGE = "userguide/access-control-block-public-access"
PUT, GET, DELETE = "API_PutPublicAccessBlock", "API_GetPublicAccessBlock", "API_DeletePublicAccessBlock"
PAYER = "userguide/RequesterPaysBuckets"
FLAGS = ("BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets")


def flags(*on):
    return {flag: flag in on for flag in FLAGS}


def policy(bucket, principal='"*"', action="s3:GetObject"):
    return (f'{{"Version":"2012-10-17","Statement":{{"Effect":"Allow","Principal":{principal},"Action":"{action}",'
            f'"Resource":"arn:aws:s3:::{bucket}/*"}}}}')


def blocked(world, *on, owner="alice", **options):
    """A bucket of alice's with an object k; these flags are set after the options took effect."""
    s3 = world.user(owner).client
    bucket = world.bucket(s3)
    s3.put_object(Bucket=bucket, Key="k", Body=b"abc", **options)
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=flags(*on))
    return bucket, s3


# ---- the document ----

@case("GetPublicAccessBlock", "without a block it is 404 NoSuchPublicAccessBlockConfiguration", GET)
def none(world):
    refused("NoSuchPublicAccessBlockConfiguration", 404, world.s3.get_public_access_block, Bucket=world.bucket())


for flag in FLAGS:
    def comes_back(world, flag=flag):
        bucket = world.bucket()
        world.s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=flags(flag))
        equal(world.s3.get_public_access_block(Bucket=bucket)["PublicAccessBlockConfiguration"], flags(flag), "block")
    add(__name__, "PutPublicAccessBlock", f"{flag} comes back", PUT, comes_back)


@case("GetPublicAccessBlock", "a flag that was not sent is false", PUT)
def absent_flags(world):
    bucket = world.bucket()
    for sent in ({"IgnorePublicAcls": True}, {}):
        world.s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=sent)
        equal(world.s3.get_public_access_block(Bucket=bucket)["PublicAccessBlockConfiguration"], flags(*sent), "block")


@case("DeletePublicAccessBlock", "204, and public ACLs work again", DELETE)
def removed(world):
    bucket, s3 = blocked(world, *FLAGS, ACL="public-read")
    equal(s3.delete_public_access_block(Bucket=bucket)["ResponseMetadata"]["HTTPStatusCode"], 204, "status")
    refused("NoSuchPublicAccessBlockConfiguration", 404, s3.get_public_access_block, Bucket=bucket)
    equal(outcome(anonymous(world), "GetObject", bucket), "allowed", "GetObject")


@case("PutPublicAccessBlock", "a flag that is neither true nor false is 400 MalformedXML", PUT)
def malformed(world):
    body = b"<PublicAccessBlockConfiguration><BlockPublicAcls>maybe</BlockPublicAcls></PublicAccessBlockConfiguration>"
    answered(world.raw.request("PUT", "/" + world.bucket(), "publicAccessBlock", body), 400, "MalformedXML")


# ---- BlockPublicAcls ----

for operation, behaviour, call in (
        ("PutObject", "with a public canned ACL", lambda s3, b: s3.put_object(Bucket=b, Key="n", Body=b"", ACL="public-read")),
        ("PutObject", "with authenticated-read", lambda s3, b: s3.put_object(Bucket=b, Key="n", Body=b"", ACL="authenticated-read")),
        ("PutObject", "with a grant to AllUsers", lambda s3, b: s3.put_object(Bucket=b, Key="n", Body=b"", GrantRead=f'uri="{ALL_USERS}"')),
        ("CopyObject", "with a public canned ACL",
         lambda s3, b: s3.copy_object(Bucket=b, Key="n", CopySource=f"{b}/k", ACL="public-read")),
        ("CreateMultipartUpload", "with a public canned ACL", lambda s3, b: s3.create_multipart_upload(Bucket=b, Key="n", ACL="public-read")),
        ("PutObjectAcl", "with a public canned ACL", lambda s3, b: s3.put_object_acl(Bucket=b, Key="k", ACL="public-read")),
        ("PutBucketAcl", "with a public canned ACL", lambda s3, b: s3.put_bucket_acl(Bucket=b, ACL="public-read-write")),
        ("PutBucketAcl", "with a document that grants to AuthenticatedUsers", lambda s3, b: s3.put_bucket_acl(
            Bucket=b, AccessControlPolicy={"Owner": s3.get_bucket_acl(Bucket=b)["Owner"],
                                           "Grants": [{"Grantee": {"Type": "Group", "URI": AUTHENTICATED}, "Permission": "READ"}]}))):
    def blocks(world, call=call):
        bucket, s3 = blocked(world, "BlockPublicAcls")
        refused("AccessDenied", 403, call, s3, bucket)
    add(__name__, operation, f"{behaviour} is 403 AccessDenied under BlockPublicAcls", PAGE, blocks)


@case("PostObject", "a public acl field is 403 AccessDenied under BlockPublicAcls", PAGE)
def form_blocked(world):
    bucket, _ = blocked(world, "BlockPublicAcls")
    answered(Form(world, bucket, user=world.user("alice"), acl="public-read").send(), 403, "AccessDenied")
    answered(Form(world, bucket, user=world.user("alice"), acl="private").send(), 204)


@case("PostObject", "the acl field needs s3:PutObjectAcl", "userguide/using-with-s3-policy-actions")
def form_needs_acl(world):
    bucket, alice = blocked(world)
    alice.put_bucket_policy(Bucket=bucket, Policy=policy(bucket, action="s3:PutObjectAcl").replace("Allow", "Deny"))
    answered(Form(world, bucket, user=world.user("alice"), acl="public-read").send(), 403, "AccessDenied")
    answered(Form(world, bucket, user=world.user("alice")).send(), 204)


@case("PutObject", "an ACL that is not public passes BlockPublicAcls", PAGE)
def private_passes(world):
    bucket, s3 = blocked(world, "BlockPublicAcls")
    s3.put_object(Bucket=bucket, Key="n", Body=b"", GrantRead=f'id="{world.user("bob").canonical_id}"')
    equal(len(s3.get_object_acl(Bucket=bucket, Key="n")["Grants"]), 1, "grants")


@case("PutPublicAccessBlock", "BlockPublicAcls leaves the ACLs that are there", PAGE)
def acls_stay(world):
    bucket, _ = blocked(world, "BlockPublicAcls", ACL="public-read")
    equal(outcome(anonymous(world), "GetObject", bucket), "allowed", "GetObject")


# ---- IgnorePublicAcls ----

@case("GetObject", "IgnorePublicAcls takes the effect of public grants away", PAGE)
def ignored(world):
    bucket, _ = blocked(world, "IgnorePublicAcls", ACL="public-read")
    equal((outcome(anonymous(world), "GetObject", bucket), outcome(world.user("bob").client, "GetObject", bucket)),
          ("denied", "denied"), "GetObject")


@case("GetObject", "IgnorePublicAcls leaves grants to accounts", PAGE)
def grants_stay(world):
    bob = world.user("bob")
    bucket, _ = blocked(world, "IgnorePublicAcls", GrantRead=f'id="{bob.canonical_id}"')
    equal(outcome(bob.client, "GetObject", bucket), "allowed", "GetObject")


@case("PutObject", "a public ACL is taken under IgnorePublicAcls, and has no effect", PAGE)
def taken(world):
    bucket, s3 = blocked(world, "IgnorePublicAcls")
    s3.put_object(Bucket=bucket, Key="k", Body=b"x", ACL="public-read")
    equal(outcome(anonymous(world), "GetObject", bucket), "denied", "GetObject")


@case("GetObjectAcl", "public grants are hidden under IgnorePublicAcls", PAGE)
def hidden(world):
    bucket, s3 = blocked(world, "IgnorePublicAcls", ACL="public-read")
    equal(len(s3.get_object_acl(Bucket=bucket, Key="k")["Grants"]), 1, "grants")


# ---- policies ----

@case("PutBucketPolicy", "a public policy is 403 AccessDenied under BlockPublicPolicy", PAGE)
def policy_blocked(world):
    bucket, s3 = blocked(world, "BlockPublicPolicy")
    refused("AccessDenied", 403, s3.put_bucket_policy, Bucket=bucket, Policy=policy(bucket))


@case("GetObject", "RestrictPublicBuckets shuts outsiders out of a bucket with a public policy", PAGE)
def restricted(world):
    bucket, s3 = blocked(world)
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(bucket))
    open_before = outcome(anonymous(world), "GetObject", bucket)
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=flags("RestrictPublicBuckets"))
    equal((open_before, outcome(anonymous(world), "GetObject", bucket), outcome(world.user("bob").client, "GetObject", bucket),
           outcome(s3, "GetObject", bucket)), ("allowed", "denied", "denied", "allowed"), "before; stranger, bob and alice")


@case("GetObject", "RestrictPublicBuckets leaves other accounts what a policy that is not public gives them", PAGE)
def not_restricted(world):
    bob = world.user("bob")
    bucket, s3 = blocked(world, "RestrictPublicBuckets")
    s3.put_bucket_policy(Bucket=bucket, Policy=policy(bucket, f'{{"CanonicalUser":"{bob.canonical_id}"}}'))
    equal(outcome(bob.client, "GetObject", bucket), "allowed", "GetObject")


# ---- of an account ----

CONTROL = "API_control_%sPublicAccessBlock"
PATH = "/v20180820/configuration/publicAccessBlock"


def account(world, name, method, *on, number=None):
    """Asks about the block of that user's account; each case has an account of its own."""
    user = world.user(name)
    inner = "".join(f"<{flag}>true</{flag}>" for flag in on)
    body = (f'<PublicAccessBlockConfiguration xmlns="http://awss3control.amazonaws.com/doc/2018-08-20/">{inner}'
            "</PublicAccessBlockConfiguration>").encode() if method == "PUT" else b""
    return user.raw.request(method, PATH, "", body, {"x-amz-account-id": number or user.shown["account"]})


@case("GetAccountPublicAccessBlock", "without a block it is 404 NoSuchPublicAccessBlockConfiguration", CONTROL % "Get")
def account_none(world):
    answered(account(world, "dora", "GET"), 404, "NoSuchPublicAccessBlockConfiguration")


@case("GetAccountPublicAccessBlock", "without a signature it is 403 MissingAuthenticationToken", "API_Error")
def account_unsigned(world):
    s3 = world.raw
    answered(s3.raw(s3.head("GET", PATH, {"host": "a", "x-amz-account-id": world.user("dora").shown["account"]})), 403,
             "MissingAuthenticationToken")


@case("GetAccountPublicAccessBlock", "other operations of S3 Control are 501 NotImplemented", "Choice", differs="not offered")
def account_others(world):
    dora = world.user("dora")
    for path in ("/v20180820/jobs", "/v20180820/tags/arn%3Aaws%3As3%3Aus-east-1%3A1%3Astorage-lens-group%2Fb"):
        answered(dora.raw.request("GET", path, headers={"x-amz-account-id": dora.shown["account"]}), 501, "NotImplemented")


@case("PutAccountPublicAccessBlock", "SDKs ask ACCOUNT.DOMAIN: it is no bucket of that name", CONTROL % "Put")
def account_host(world):
    dora = world.user("dora")
    number = dora.shown["account"]
    headers = {"x-amz-account-id": number, "host": f"{number}.s3.cairn.test"}
    body = b"<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>"
    answered(dora.raw.request("PUT", PATH, "", body, headers), 200)
    equal(answered(dora.raw.request("GET", PATH, headers=headers), 200).value("BlockPublicAcls"), "true", "BlockPublicAcls")
    answered(dora.raw.request("DELETE", PATH, headers=headers), 204)


@case("PutAccountPublicAccessBlock", "what was put comes back; flags that were left out are false", CONTROL % "Put")
def account_returns(world):
    answered(account(world, "emil", "PUT", "IgnorePublicAcls"), 200)
    answer = answered(account(world, "emil", "GET"), 200)
    equal([answer.value(flag) for flag in FLAGS], ["false", "true", "false", "false"], "flags")


@case("PutAccountPublicAccessBlock", "it holds for all buckets of the account", PAGE)
def account_holds(world):
    bucket, _ = blocked(world, owner="fred", ACL="public-read")
    before = outcome(anonymous(world), "GetObject", bucket)
    answered(account(world, "fred", "PUT", "IgnorePublicAcls"), 200)
    equal((before, outcome(anonymous(world), "GetObject", bucket)), ("allowed", "denied"), "GetObject")


@case("PutObject", "BlockPublicAcls of the account refuses public ACLs in each of its buckets", PAGE)
def account_blocks(world):
    bucket, s3 = blocked(world, owner="gina")
    answered(account(world, "gina", "PUT", "BlockPublicAcls"), 200)
    refused("AccessDenied", 403, s3.put_object, Bucket=bucket, Key="n", Body=b"", ACL="public-read")


@case("CreateBucket", "BlockPublicAcls of the account refuses a public ACL", PAGE)
def account_creates(world):
    answered(account(world, "hugo", "PUT", "BlockPublicAcls"), 200)
    refused("AccessDenied", 403, world.bucket, world.user("hugo").client, ACL="public-read")


@case("DeleteAccountPublicAccessBlock", "204, and the account has none any more", CONTROL % "Delete")
def account_removed(world):
    answered(account(world, "ines", "PUT", *FLAGS), 200)
    answered(account(world, "ines", "DELETE"), 204)
    answered(account(world, "ines", "GET"), 404, "NoSuchPublicAccessBlockConfiguration")


@case("GetAccountPublicAccessBlock", "that of another account is 403 AccessDenied", CONTROL % "Get")
def account_foreign(world):
    answered(account(world, "dora", "GET", number="000000000000"), 403, "AccessDenied")


# ---- request payment ----

def requester_pays(world):
    """A bucket of alice's that others may read, and pay for."""
    bucket, alice = blocked(world)
    alice.put_bucket_policy(Bucket=bucket, Policy=policy(bucket, '"*"', "s3:*Object"))
    alice.put_bucket_request_payment(Bucket=bucket, RequestPaymentConfiguration={"Payer": "Requester"})
    return bucket


@case("GetObject", "of a requester-pays bucket without x-amz-request-payer is 403 AccessDenied", PAYER)
def payer_missing(world):
    equal(outcome(world.user("bob").client, "GetObject", requester_pays(world)), "denied", "GetObject")


@case("GetObject", "with x-amz-request-payer: requester others read a requester-pays bucket, and are told that they are charged",
      PAYER)
def payer_named(world):
    answer = world.user("bob").client.get_object(Bucket=requester_pays(world), Key="k", RequestPayer="requester")
    equal((answer["Body"].read(), answer.get("RequestCharged")), (b"abc", "requester"), "body and RequestCharged")


@case("PutObject", "into a requester-pays bucket the answer says that the requester is charged", PAYER)
def payer_writes(world):
    answer = world.user("bob").client.put_object(Bucket=requester_pays(world), Key="n", Body=b"", RequestPayer="requester")
    equal(answer.get("RequestCharged"), "requester", "RequestCharged")


@case("GetObject", "the owner of a requester-pays bucket needs no header; where he sends it, it is echoed", PAYER)
def payer_owner(world):
    bucket, alice = requester_pays(world), world.user("alice").client
    equal(outcome(alice, "GetObject", bucket), "allowed", "GetObject")
    for options, charged in (({}, None), ({"RequestPayer": "requester"}, "requester")):
        equal(alice.get_object(Bucket=bucket, Key="k", **options).get("RequestCharged"), charged, options)


@case("GetObject", "a requester-pays bucket takes no anonymous requests", PAYER)
def payer_anonymous(world):
    refused("AccessDenied", 403, anonymous(world).get_object, Bucket=requester_pays(world), Key="k", RequestPayer="requester")


@case("GetObject", "x-amz-request-payer means nothing for a bucket whose owner pays", PAYER)
def payer_useless(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    equal(world.s3.get_object(Bucket=bucket, Key="k", RequestPayer="requester").get("RequestCharged"), None, "RequestCharged")
