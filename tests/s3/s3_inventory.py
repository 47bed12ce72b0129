"""Where an inventory may be written, and who may ask for that. What its files say: tests/jobs/inventory.py."""
import json

from tests.harness.inventories import configuration, delivered
from tests.s3.s3_world import User, answered, case, equal, true

PUT = "PutBucketInventoryConfiguration"
SERVICE = {"Service": "s3.amazonaws.com"}
AT_ONCE = "AWS takes it, and delivers nothing"


def put(user, bucket, status, code="", **options):
    answered(user.raw.request("PUT", f"/{bucket}", "id=x&inventory=", configuration("x", **options)), status, code)
    equal(user.raw.request("DELETE", f"/{bucket}", "id=x&inventory=").status, 204 if status == 204 else 404, "delete")


def statement(effect, principal, resource, action="s3:PutObject", **condition):
    return ({"Effect": effect, "Principal": principal, "Action": action, "Resource": f"arn:aws:s3:::{resource}"}
            | ({"Condition": condition} if condition else {}))


def policy_put(client, bucket, *statements):
    client.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": list(statements)}))


def member(world, name):
    """Of root's account, with no rights of his own."""
    user = User(world, world.server.ask("user", "create", name, "--account", "root"))
    return user, {"AWS": user.shown["arn"]}


@case(PUT, "boto3 puts one, and its manifest comes", "userguide/storage-inventory-location")
def inventory_acts(world):
    bucket, target = world.bucket(), world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    world.s3.put_bucket_inventory_configuration(Bucket=bucket, Id="x", InventoryConfiguration={
        "Destination": {"S3BucketDestination": {"Bucket": f"arn:aws:s3:::{target}", "Format": "CSV", "AccountId": "000000000000"}},
        "IsEnabled": True, "Id": "x", "IncludedObjectVersions": "Current", "Schedule": {"Frequency": "Daily"}})
    world.server.ask("lifecycle", "confirm-day")  # the planner looks at once
    equal(len(delivered(world.raw, f"{bucket}/x/", target)[2]), 1, "data files")


@case(PUT, "a destination that is not there, or no bucket's name, is 400 InvalidS3DestinationBucket", "Choice")
def inventory_without_destination(world):
    bucket = world.bucket()
    for target in ("not-there", f"{bucket}/prefix", "", "b" * 64):
        put(world.root, bucket, 400, "InvalidS3DestinationBucket", target=target)
    put(world.root, bucket, 204, target="not-there", enabled=False)


@case(PUT, "a prefix with which no key can be is 400 InvalidArgument", "Choice")
def inventory_long_prefixes(world):
    bucket = world.bucket()
    room = 1024 - len(f"/{bucket}/x/data/.parquet") - 36
    put(world.root, bucket, 204, target=bucket, prefix="p" * room, only="ü" * 512)
    put(world.root, bucket, 400, "InvalidArgument", target=bucket, prefix="p" * (room + 1))
    put(world.root, bucket, 400, "InvalidArgument", target=bucket, only="ü" * 513)


@case(PUT, "AccountId is that of the destination's owner, else 403", "API_InventoryS3BucketDestination", AT_ONCE)
def inventory_of_another_owner(world):
    bucket = world.bucket()
    put(world.root, bucket, 403, "AccessDenied", target=bucket, more="<AccountId>123456789012</AccountId>")


@case(PUT, "within an account the caller needs s3:PutObject for its files, and the destination no policy", "Choice",
      "AWS wants a policy for its service, and nothing of the caller")
def inventory_within_an_account(world):
    bucket, target = world.bucket(), world.bucket()
    user, who = member(world, "inventory-member")
    policy_put(world.s3, bucket, statement("Allow", who, bucket, "s3:PutInventoryConfiguration"))
    put(user, bucket, 403, "AccessDenied", target=target)
    policy_put(world.s3, target, statement("Allow", who, f"{target}/his/*"), statement("Allow", who, f"{target}/*.csv.gz"),
               statement("Allow", SERVICE, f"{target}/*"))
    put(user, bucket, 204, target=target, prefix="his")
    put(user, bucket, 403, "AccessDenied", target=target, prefix="not-his")
    policy_put(world.s3, target, statement("Deny", SERVICE, f"{target}/*"))
    put(world.root, bucket, 403, "AccessDenied", target=target)


@case(PUT, "another account's bucket must allow the service s3.amazonaws.com, by aws:SourceArn and aws:SourceAccount; else 403",
      "userguide/example-bucket-policies", AT_ONCE)
def inventory_between_accounts(world):
    ann = world.user("ann")
    bucket, other, target = world.bucket(ann.client), world.bucket(ann.client), world.bucket()
    put(ann, bucket, 403, "AccessDenied", target=target)
    policy_put(world.s3, target, statement("Allow", "*", f"{target}/*"))
    put(ann, bucket, 403, "AccessDenied", target=target)
    for account, status, code in (("123456789012", 403, "AccessDenied"), (ann.shown["arn"].split(":")[4], 204, "")):
        policy_put(world.s3, target, statement("Allow", SERVICE, f"{target}/*", ArnLike={"aws:SourceArn": f"arn:aws:s3:::{bucket}"},
                                               StringEquals={"aws:SourceAccount": account, "s3:x-amz-acl": "bucket-owner-full-control"}),
                   statement("Deny", "*", f"{target}/*", Bool={"aws:SecureTransport": "false"}))
        put(ann, bucket, status, code, target=target)
    put(ann, other, 403, "AccessDenied", target=target)


@case(PUT, "s3:InventoryAccessibleOptionalFields has the fields that are asked for", "userguide/example-bucket-policies")
def inventory_fields_by_policy(world):
    bucket = world.bucket()
    user, who = member(world, "inventory-fields")
    action, key = "s3:PutInventoryConfiguration", "s3:InventoryAccessibleOptionalFields"
    policy_put(world.s3, bucket, statement("Allow", who, bucket, action), statement("Allow", who, f"{bucket}/*"),
               statement("Deny", who, bucket, action, **{"ForAnyValue:StringEquals": {key: ["ObjectOwner"]}}))
    put(user, bucket, 204, target=bucket, fields=["Size"])
    put(user, bucket, 403, "AccessDenied", target=bucket, fields=["Size", "ObjectOwner"])
    answer = world.user("ann").raw.request("PUT", f"/{bucket}", "id=x&inventory=", configuration("x", enabled=False))
    true(answer.status == 403, f"a stranger's: {answer}")
