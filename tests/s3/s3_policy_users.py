"""Bucket and identity policies together: users of the owner's account and of others, named in every way that a principal can be."""
import json

from tests.s3.s3_policy import PUT, document, statement
from tests.s3.s3_policy_access import CROSS, KEYS, LOGIC, PRINCIPAL, VARIABLES, named, of, world_of
from tests.s3.s3_world import User, case, equal, refused

NOT_PRINCIPAL = "iam/reference_policies_elements_notprincipal"


def user_with(world, name, policy=None, account=None):
    """A user whom one case alone uses; policy: statements of his own."""
    arguments = ["--account", account] if account else []
    user = User(world, world.server.ask("user", "create", name, *arguments))
    if policy:
        path = f"{world.server.base}/{name}.json"
        with open(path, "w", encoding="utf-8") as file:
            json.dump({"Version": "2012-10-17", "Statement": policy}, file)
        world.server.ask("policy", "put", "own", path, "--user", name)
    return user


def reads(user, bucket, allowed, key="a"):
    if allowed:
        equal(user.client.get_object(Bucket=bucket, Key=key)["ContentLength"], 3, "object")
    else:
        refused("AccessDenied", 403, user.client.get_object, Bucket=bucket, Key=key)


def principal(behaviour, who):
    """who(shown): the principal that means Bob; Carol is somebody else."""
    def check(world):
        bob, carol = world.user("bob"), world.user("carol")
        bucket = world_of(world, of(Principal=who(bob.shown)))
        reads(bob, bucket, True)
        reads(carol, bucket, False)
    case("GetObject", behaviour, PRINCIPAL)(named(check, "principal_" + behaviour))


principal("a user's ARN as principal", lambda shown: {"AWS": shown["arn"]})
principal("an account's number as principal", lambda shown: {"AWS": shown["account"]})
principal("an account's root ARN as principal", lambda shown: {"AWS": f"arn:aws:iam::{shown['account']}:root"})
principal("a canonical user id as principal", lambda shown: {"CanonicalUser": shown["canonical_id"]})
principal("a list of principals", lambda shown: {"AWS": [f"arn:aws:iam::{'0' * 12}:root", shown["arn"]]})


def condition(behaviour, operator, key, value):
    """value(shown): what Bob has there, and Carol has not."""
    def check(world):
        bob, carol = world.user("bob"), world.user("carol")
        bucket = world_of(world, of(Condition={operator: {key: value(bob.shown)}}))
        reads(bob, bucket, True)
        reads(carol, bucket, False)
    case("GetObject", behaviour, "iam/reference_policies_condition-keys")(named(check, "if_" + behaviour))


condition("aws:username is the user's name", "StringEquals", "aws:username", lambda shown: shown["name"])
condition("aws:userid is the user's id", "StringEquals", "aws:userid", lambda shown: shown["user_id"])
condition("aws:PrincipalArn is the user's ARN", "ArnEquals", "aws:PrincipalArn", lambda shown: shown["arn"])
condition("aws:PrincipalAccount is the user's account", "StringEquals", "aws:PrincipalAccount", lambda shown: shown["account"])


@case("PutBucketPolicy", "an account that is not known here may be a principal, and makes nothing public", PRINCIPAL)
def foreign_account(world):
    bucket = world.bucket()
    for who in ("123456789012", "arn:aws:iam::111122223333:root", ["arn:aws:iam::111122223333:root", "444455556666"]):
        world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket, Principal={"AWS": who})))
        equal(world.s3.get_bucket_policy_status(Bucket=bucket)["PolicyStatus"], {"IsPublic": False}, "status")


@case("PutBucketPolicy", "a user or canonical id that does not exist is MalformedPolicy", PRINCIPAL)
def unknown_principal(world):
    bucket = world.bucket()
    for who in ({"AWS": "arn:aws:iam::123456789012:user/nobody"}, {"CanonicalUser": "0123456789abcdef" * 4}):
        text = document(statement(bucket, Principal=who))
        error = refused("MalformedPolicy", 400, world.s3.put_bucket_policy, Bucket=bucket, Policy=text)
        equal(error["Error"]["Message"].partition(" (")[0], "Invalid principal in policy", "message")


@case("GetObject", "a user of another account needs an Allow of the bucket and one of his own", CROSS)
def both_sides(world):
    bare = user_with(world, "both-sides")
    bucket = world_of(world, of(Principal={"AWS": bare.shown["arn"]}))
    reads(bare, bucket, False)
    reads(world.user("bob"), world_of(world, of(Principal={"AWS": bare.shown["arn"]})), False)
    able = user_with(world, "both-sides-too", [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}])
    reads(able, bucket, False)
    reads(able, world_of(world, of(Principal={"AWS": able.shown["arn"]})), True)


@case("GetObject", "in the owner's account an Allow of either side is enough", LOGIC)
def one_side(world):
    bare = user_with(world, "one-side", account="root")
    able = user_with(world, "one-side-too", [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}], "root")
    bucket = world_of(world, of(Principal={"AWS": bare.shown["arn"]}))
    reads(bare, bucket, True)
    reads(able, bucket, True)
    refused("AccessDenied", 403, able.client.put_object, Bucket=bucket, Key="b", Body=b"x")


@case("GetObject", "a Deny of the bucket wins over an Allow of the user's own", LOGIC)
def deny_of_the_bucket(world):
    able = user_with(world, "denied-there", [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}], "root")
    reads(able, world_of(world, of(Effect="Deny", Principal={"AWS": able.shown["arn"]})), False)
    reads(able, world_of(world, of(Effect="Deny", Principal={"AWS": world.user("bob").shown["arn"]})), True)


@case("GetObject", "a Deny of the user's own wins over an Allow of the bucket", LOGIC)
def deny_of_the_user(world):
    own = [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"},
           {"Effect": "Deny", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::*/a"}]
    able = user_with(world, "denied-here", own, "root")
    reads(able, world_of(world, of()), False)


@case("GetObject", "a Deny with NotPrincipal spares whom it names", NOT_PRINCIPAL)
def not_principal(world):
    bob, carol = world.user("bob"), world.user("carol")
    bucket = world_of(world, of(), lambda b: statement(b, Effect="Deny", Principal=None, NotPrincipal={
        "AWS": [bob.shown["arn"], f"arn:aws:iam::{bob.shown['account']}:root"]}))
    reads(bob, bucket, True)
    reads(carol, bucket, False)


@case("GetObject", "a Deny with NotPrincipal that names an account spares its root, not its other users", NOT_PRINCIPAL)
def not_principal_account(world):
    able = [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]
    one, other = user_with(world, "spared", able, "root"), user_with(world, "not-spared", able, "root")
    bucket = world_of(world, lambda b: statement(b, Effect="Deny", Principal=None, NotPrincipal={
        "AWS": [one.shown["arn"], f"arn:aws:iam::{one.shown['account']}:root"]}))
    reads(one, bucket, True)
    reads(other, bucket, False)
    equal(world.s3.get_object(Bucket=bucket, Key="a")["ContentLength"], 3, "the root's")


@case("PutObject", "${aws:username} gives each user a folder of his own", VARIABLES)
def own_folder(world):
    bob, carol = world.user("bob"), world.user("carol")
    bucket = world_of(world, of(Action=["s3:PutObject", "s3:GetObject"], Resource="arn:aws:s3:::{}/home/${{aws:username}}/*"))
    bob.client.put_object(Bucket=bucket, Key="home/bob/x", Body=b"abc")
    reads(bob, bucket, True, "home/bob/x")
    refused("AccessDenied", 403, carol.client.put_object, Bucket=bucket, Key="home/bob/x", Body=b"x")


@case("ListObjectsV2", "an identity policy can limit a listing to a prefix", "userguide/walkthrough1")
def listing_of_a_prefix(world):
    user = user_with(world, "lister", [{"Effect": "Allow", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::*",
                                        "Condition": {"StringLike": {"s3:prefix": ["${aws:username}/*"]}}}], "root")
    bucket = world.bucket()
    user.client.list_objects_v2(Bucket=bucket, Prefix="lister/a")
    refused("AccessDenied", 403, user.client.list_objects_v2, Bucket=bucket, Prefix="other/")
    refused("AccessDenied", 403, user.client.list_objects_v2, Bucket=bucket)


@case("PutBucketPolicy", "a user puts the policy of his own bucket, and nobody of another account does", PUT)
def policy_of_ones_own(world):
    bob, carol = world.user("bob"), world.user("carol")
    bucket = world.bucket(bob.client)
    everything = document(statement(bucket, Principal={"AWS": carol.shown["arn"]}, Action="s3:*", Resource=f"arn:aws:s3:::{bucket}"))
    refused("AccessDenied", 403, carol.client.put_bucket_policy, Bucket=bucket, Policy=everything)
    bob.client.put_bucket_policy(Bucket=bucket, Policy=everything)
    carol.client.list_objects_v2(Bucket=bucket)
    refused("MethodNotAllowed", 405, carol.client.put_bucket_policy, Bucket=bucket, Policy=everything)
    refused("MethodNotAllowed", 405, carol.client.get_bucket_policy, Bucket=bucket)
    refused("MethodNotAllowed", 405, carol.client.delete_bucket_policy, Bucket=bucket)


@case("PutBucketPolicy", "arn:aws:iam:::user/NAME names a user whatever his account", "Choice")
def principal_without_account(world):
    bob, carol = world.user("bob"), world.user("carol")
    bucket = world_of(world, of(Principal={"AWS": "arn:aws:iam:::user/bob"}))
    reads(bob, bucket, True)
    reads(carol, bucket, False)


@case("CreateBucket", "s3:x-amz-object-ownership demands a bucket without ACLs", "userguide/ensure-object-ownership")
def ownership_of_new_buckets(world):
    enforced = {"StringEquals": {"s3:x-amz-object-ownership": "BucketOwnerEnforced"}}
    user = user_with(world, "maker", [{"Effect": "Allow", "Action": "s3:CreateBucket", "Resource": "*", "Condition": enforced},
                                      {"Effect": "Allow", "Action": "s3:PutBucketOwnershipControls", "Resource": "*"}])
    world.bucket(user.client, ObjectOwnership="BucketOwnerEnforced")
    refused("AccessDenied", 403, world.bucket, user.client)
    refused("AccessDenied", 403, world.bucket, user.client, ObjectOwnership="ObjectWriter")


@case("GetObject", "s3:ResourceAccount and aws:ResourceAccount are the account of the bucket's owner", KEYS)
def account_of_the_bucket(world):
    bob = world.user("bob")
    for number, key in enumerate(("s3:ResourceAccount", "aws:ResourceAccount")):
        user = user_with(world, f"within{number}", [{"Effect": "Allow", "Action": "s3:*", "Resource": "*", "Condition": {
            "StringEquals": {key: bob.shown["account"]}}}], "bob")
        bucket = world.bucket(bob.client)
        bob.client.put_object(Bucket=bucket, Key="a", Body=b"abc")
        reads(user, bucket, True)
        reads(user, world_of(world, of()), False)


@case("CreateBucket", "s3:LocationConstraint in a user's own policy limits where buckets are made", KEYS)
def location_in_a_policy(world):
    allow = {"Effect": "Allow", "Action": "s3:*", "Resource": "*"}
    deny = {"Effect": "Deny", "Action": "s3:CreateBucket", "Resource": "*",
            "Condition": {"StringEquals": {"s3:LocationConstraint": "us-east-1"}}}
    settler = user_with(world, "settler", [allow, deny])
    body = b"<CreateBucketConfiguration><LocationConstraint>us-east-1</LocationConstraint></CreateBucketConfiguration>"
    equal(settler.raw.request("PUT", "/case-of-the-settler", "", body).code, "AccessDenied", "in the region that is forbidden")
    equal(settler.raw.request("PUT", "/case-of-the-settler").status, 200, "without a constraint")
