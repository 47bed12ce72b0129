"""Who may do what: operations to try as somebody, and cases made from tables of them."""
import re

from tests.s3.s3_world import case, equal
from tests.s3.sdk import UNSIGNED, ClientError, Config, s3_client

ACL_PAGE = "userguide/acl-overview"
ALL_USERS = "http://acs.amazonaws.com/groups/global/AllUsers"
AUTHENTICATED = "http://acs.amazonaws.com/groups/global/AuthenticatedUsers"
LOG_DELIVERY = "http://acs.amazonaws.com/groups/s3/LogDelivery"


def anonymous(world):
    """A client without credentials."""
    config = Config(signature_version=UNSIGNED, s3={"addressing_style": "path"}, retries={"max_attempts": 1})
    return s3_client(world.server.url, config=config)


def somebody(world, name):
    return anonymous(world) if name == "anonymous" else world.user(name).client


BUCKET_OPERATIONS = {
    "HeadBucket": lambda s3, bucket: s3.head_bucket(Bucket=bucket),
    "ListObjects": lambda s3, bucket: s3.list_objects(Bucket=bucket),
    "ListObjectsV2": lambda s3, bucket: s3.list_objects_v2(Bucket=bucket),
    "ListObjectVersions": lambda s3, bucket: s3.list_object_versions(Bucket=bucket),
    "ListMultipartUploads": lambda s3, bucket: s3.list_multipart_uploads(Bucket=bucket),
    "PutObject": lambda s3, bucket: s3.put_object(Bucket=bucket, Key="new", Body=b"new"),
    "CreateMultipartUpload": lambda s3, bucket: s3.create_multipart_upload(Bucket=bucket, Key="new"),
    "GetBucketAcl": lambda s3, bucket: s3.get_bucket_acl(Bucket=bucket),
    "PutBucketAcl": lambda s3, bucket: s3.put_bucket_acl(Bucket=bucket, ACL="private"),
    "GetBucketLocation": lambda s3, bucket: s3.get_bucket_location(Bucket=bucket),
}
OBJECT_OPERATIONS = {
    "GetObject": lambda s3, bucket: s3.get_object(Bucket=bucket, Key="k")["Body"].read(),
    "HeadObject": lambda s3, bucket: s3.head_object(Bucket=bucket, Key="k"),
    "GetObjectAcl": lambda s3, bucket: s3.get_object_acl(Bucket=bucket, Key="k"),
    "PutObjectAcl": lambda s3, bucket: s3.put_object_acl(Bucket=bucket, Key="k", ACL="private"),
    "GetObjectTagging": lambda s3, bucket: s3.get_object_tagging(Bucket=bucket, Key="k"),
    "DeleteObject": lambda s3, bucket: s3.delete_object(Bucket=bucket, Key="k"),
}
OPERATIONS = {**BUCKET_OPERATIONS, **OBJECT_OPERATIONS}


def outcome(s3, operation, bucket):
    """"allowed" or "denied"; any other failure is one of the test."""
    try:
        OPERATIONS[operation](s3, bucket)
    except ClientError as error:
        answer = (error.response["ResponseMetadata"]["HTTPStatusCode"], error.response["Error"]["Code"])
        if answer in ((403, "AccessDenied"), (403, "403")):  # HEAD has no body
            return "denied"
        raise
    return "allowed"


def add(module, operation, behaviour, page, check):
    """One generated case; its name is made from what it says."""
    check.__name__ = re.sub(r"\W+", "_", f"{operation} {behaviour}".lower()).strip("_")
    check.__module__ = module
    case(operation, behaviour, page)(check)


def tried(module, page, make, who, operations, allowed, behaviour):
    """For each operation one case: `who` tries it in the bucket that make(world) gives. behaviour: with %s for "may" or "may not"."""
    for operation in operations:
        wanted = "allowed" if operation in allowed else "denied"

        def check(world, operation=operation, wanted=wanted):
            equal(outcome(somebody(world, who), operation, make(world)), wanted, f"{operation} by {who}")
        add(module, operation, behaviour % ("may" if wanted == "allowed" else "may not"), page, check)


def grants(acl):
    """What an answer of Get...Acl grants: {(type, who, permission)}."""
    return {(grant["Grantee"]["Type"], grant["Grantee"].get("ID") or grant["Grantee"].get("URI"), grant["Permission"])
            for grant in acl["Grants"]}
