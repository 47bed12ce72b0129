"""Bucket policies as documents: what is taken, what is refused and how, what counts as public. What they allow: s3_policy_access.py."""
import json
import re

from tests.s3.access_cases import anonymous, outcome
from tests.s3.document_cases import delete, get, put
from tests.s3.s3_world import answered, case, equal, refused, true

PUT = "API_PutBucketPolicy"
GRAMMAR = "iam/reference_policies_grammar"
PRINCIPAL, EFFECT = "iam/reference_policies_elements_principal", "iam/reference_policies_elements_effect"
PUBLIC = "userguide/access-control-block-public-access"


def statement(bucket, **changed):
    """A statement that anybody may read objects by; an element that is None is left out."""
    whole = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*", **changed}
    return {name: value for name, value in whole.items() if value is not None}


def document(*statements, **changed):
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements), **changed})


def good(bucket):
    return document(statement(bucket))


@case("PutBucketPolicy", "204, and GetBucketPolicy returns the text as it was sent", PUT)
def policy_comes_back(world):
    bucket = world.bucket()
    text = good(bucket).replace(", ", " ,\n ")
    answered(put(world, bucket, "policy", text), 204)
    back = answered(get(world, bucket, "policy"), 200)
    equal(back.body.decode(), text, "policy")
    equal(back.headers["content-type"], "application/json", "Content-Type")


@case("PutBucketPolicy", "a new policy replaces the whole old one", PUT)
def policy_is_replaced(world):
    bucket = world.bucket()
    world.s3.put_bucket_policy(Bucket=bucket, Policy=good(bucket))
    text = document(statement(bucket, Effect="Deny", Action="s3:DeleteObject"))
    world.s3.put_bucket_policy(Bucket=bucket, Policy=text)
    equal(world.s3.get_bucket_policy(Bucket=bucket)["Policy"], text, "policy")


@case("PutBucketPolicy", "x-amz-confirm-remove-self-bucket-access: true is accepted", PUT)
def policy_with_confirmation(world):
    bucket = world.bucket()
    world.s3.put_bucket_policy(Bucket=bucket, Policy=good(bucket), ConfirmRemoveSelfBucketAccess=True)


@case("PutBucketPolicy", "a bucket that is not there is 404 NoSuchBucket", PUT)
def policy_of_no_bucket(world):
    refused("NoSuchBucket", 404, world.s3.put_bucket_policy, Bucket="no-such-bucket-here", Policy=good("no-such-bucket-here"))


@case("PutBucketPolicy", "a Content-MD5 that does not fit is BadDigest, and nothing is stored", PUT)
def policy_digest(world):
    bucket = world.bucket()
    wrong = {"content-md5": "1B2M2Y8AsgTpgAmY7PhCfg=="}
    answered(put(world, bucket, "policy", good(bucket), wrong), 400, "BadDigest")
    answered(get(world, bucket, "policy"), 404, "NoSuchBucketPolicy")


@case("PutBucketPolicy", "without Content-MD5 or a checksum it is taken: minio-go and mc send none", "Choice")
def policy_no_digest(world):
    bucket = world.bucket()
    answered(world.raw.request("PUT", f"/{bucket}", "policy", good(bucket).encode()), 204)
    equal(get(world, bucket, "policy").body.decode(), good(bucket), "policy")


@case("PutBucketPolicy", "20 KB are taken, one byte more is MalformedPolicy", "userguide/bucket-policies")
def policy_size(world):
    bucket = world.bucket()
    text = good(bucket)
    answered(put(world, bucket, "policy", text + " " * (20480 - len(text))), 204)
    answered(put(world, bucket, "policy", text + " " * (20481 - len(text))), 400, "MalformedPolicy")


@case("GetBucketPolicy", "a bucket without a policy is 404 NoSuchBucketPolicy", "API_GetBucketPolicy")
def no_policy(world):
    error = refused("NoSuchBucketPolicy", 404, world.s3.get_bucket_policy, Bucket=world.bucket())
    equal(error["Error"]["Message"], "The bucket policy does not exist", "message")


@case("GetBucketPolicy", "a bucket that is not there is 404 NoSuchBucket", "API_GetBucketPolicy")
def get_policy_of_no_bucket(world):
    refused("NoSuchBucket", 404, world.s3.get_bucket_policy, Bucket="no-such-bucket-here")


@case("DeleteBucketPolicy", "204, and then there is none", "API_DeleteBucketPolicy")
def policy_deleted(world):
    bucket = world.bucket()
    world.s3.put_bucket_policy(Bucket=bucket, Policy=good(bucket))
    answered(delete(world, bucket, "policy"), 204)
    answered(get(world, bucket, "policy"), 404, "NoSuchBucketPolicy")


@case("DeleteBucketPolicy", "204 also where there was none", "API_DeleteBucketPolicy")
def no_policy_deleted(world):
    answered(delete(world, world.bucket(), "policy"), 204)


@case("GetBucketPolicyStatus", "a bucket without a policy is 404 NoSuchBucketPolicy", "API_GetBucketPolicyStatus")
def no_policy_no_status(world):
    refused("NoSuchBucketPolicy", 404, world.s3.get_bucket_policy_status, Bucket=world.bucket())


def taken(behaviour, page, make):
    """make(bucket): a policy."""
    def check(world):
        bucket = world.bucket()
        answered(put(world, bucket, "policy", make(bucket)), 204)
    check.__name__ = "takes_" + re.sub(r"\W+", "_", behaviour.lower()).strip("_")
    case("PutBucketPolicy", behaviour, page)(check)


def malformed(behaviour, message, make, page=GRAMMAR):
    def check(world):
        bucket = world.bucket()
        response = answered(put(world, bucket, "policy", make(bucket)), 400, "MalformedPolicy")
        true(f"<Message>{message}".encode() in response.body, f"{message} in {response.body}")
        answered(get(world, bucket, "policy"), 404, "NoSuchBucketPolicy")
    check.__name__ = "refuses_" + re.sub(r"\W+", "_", behaviour.lower()).strip("_")
    case("PutBucketPolicy", behaviour + ": MalformedPolicy", page)(check)


def one(**changed):
    return lambda bucket: document(statement(bucket, **changed))


def acting(resource, action="s3:GetObject"):
    return lambda bucket: document(statement(bucket, Action=action, Resource=resource.format(bucket)))


taken("a single statement may stand without a list", GRAMMAR,
      lambda b: json.dumps({"Version": "2008-10-17", "Id": "x", "Statement": {"Sid": "a b", **statement(b)}}))
taken("Version may be absent", GRAMMAR, lambda b: json.dumps({"Statement": [statement(b)]}))
taken("NotPrincipal, NotAction and NotResource are elements", GRAMMAR, lambda b: document(
    {"Effect": "Deny", "NotPrincipal": {"AWS": "*"}, "NotAction": "s3:Get*", "NotResource": f"arn:aws:s3:::{b}/a"}))
taken("names of actions are case-insensitive", "iam/reference_policies_elements_action", one(Action="S3:getobject"))
taken("a service principal is a principal", PRINCIPAL, one(Principal={"Service": "logging.s3.amazonaws.com"}))

malformed("text that is no JSON", "Policies must be valid JSON and the first byte must be '{'", lambda b: "policy")


@case("PutBucketPolicy", "of text that is no JSON the answer says line and column", "Choice")
def flaw(world):
    bucket = world.bucket()
    for text, where in ((good(bucket).replace('"Effect"', '\n "Effect"').replace("}]}", "},]}"), "line 2, column"),
                        ("{\n  // a comment\n}", "line 2, column 3")):
        refused = answered(put(world, bucket, "policy", text), 400, "MalformedPolicy")
        true(refused.value("Detail").startswith(where), f"Detail of {text}: {refused.body}")


malformed("text after the document", "Policies must be valid JSON and the first byte must be '{'", lambda b: good(b) + "}")
malformed("an element that stands twice", "Policies must be valid JSON and the first byte must be '{'",
          lambda b: good(b).replace('"Effect": "Allow"', '"Effect": "Allow", "Effect": "Deny"'))
malformed("a Version that does not exist", "The policy must contain a valid version string",
          lambda b: document(statement(b), Version="2020-01-01"), "iam/reference_policies_elements_version")
malformed("no Statement", "Missing required field Statement", lambda b: '{"Version": "2012-10-17"}')
malformed("an empty list of statements", "Could not parse the policy: Statement is empty!", lambda b: document())
malformed("an unknown element of the document", "Unknown field Statements", lambda b: document(statement(b), Statements=[]))
malformed("an unknown element of a statement", "Unknown field Actions", one(Actions="s3:*"))
malformed("a statement without Effect", "Missing required field Effect", one(Effect=None), EFFECT)
malformed("an Effect that is neither Allow nor Deny", "Invalid effect: allow", one(Effect="allow"), EFFECT)
malformed("a statement without Principal", "Missing required field Principal", one(Principal=None), PRINCIPAL)
malformed("NotPrincipal with Allow", "Allow with NotPrincipal is not allowed.", one(Principal=None, NotPrincipal={"AWS": "*"}),
          "iam/reference_policies_elements_notprincipal")
malformed("a statement without Action", "Missing required field Action", one(Action=None))
malformed("a statement without Resource", "Missing required field Resource", one(Resource=None))
malformed("Action beside NotAction", "Invalid policy syntax.", one(NotAction="s3:PutObject"))
for who, label in (("alice", "a bare name as principal"), ({"AWS": "alice"}, "a name that is no ARN as principal"),
                   ({"AWS": "arn:aws:iam::123456789012:user/*"}, "a wildcard in a principal's ARN"),
                   ({"CanonicalUser": "1234"}, "a canonical id of the wrong length"), ({"Users": "*"}, "an unknown kind of principal")):
    malformed(label, "Invalid principal in policy", one(Principal=who), PRINCIPAL)
malformed("an action that does not exist", "Policy has invalid action", one(Action="s3:ReadObject"))
malformed("an action of another service", "Policy has invalid action", one(Action="ec2:RunInstances"))
malformed("a resource of another bucket", "Policy has invalid resource", acting("arn:aws:s3:::other-{}/*"))
malformed("a resource that is no ARN", "Policy has invalid resource", acting("{}/*"))
malformed("an action on objects where only the bucket is named", "Action does not apply to any resource(s) in statement",
          acting("arn:aws:s3:::{}"), "userguide/security_iam_service-with-iam")
malformed("an action on the bucket where only objects are named", "Action does not apply to any resource(s) in statement",
          acting("arn:aws:s3:::{}/*", "s3:ListBucket"), "userguide/security_iam_service-with-iam")
OPERATORS = "iam/reference_policies_elements_condition_operators"
malformed("an unknown condition operator", "Invalid Condition type : StringEqual",
          one(Condition={"StringEqual": {"aws:Referer": "a"}}), OPERATORS)
malformed("an unknown condition key", "Policy has an invalid condition key", one(Condition={"StringEquals": {"s3:colour": "a"}}), OPERATORS)
malformed("an address range that is none", "Policy has an invalid condition value",
          one(Condition={"IpAddress": {"aws:SourceIp": "10.0.0.0/40"}}), OPERATORS)
malformed("B22: a condition key that no action of the statement has",
          "Conditions do not apply to combination of actions and resources in statement",
          one(Condition={"StringLike": {"s3:prefix": "a/*"}}), "userguide/security_iam_service-with-iam")
for operator, value in (("StringLike", "10.0.*"), ("Null", "true")):
    malformed(f"B22: an aws:SourceIp that is no address, under {operator}", "Policy has an invalid condition value",
              one(Condition={operator: {"aws:SourceIp": value}}), OPERATORS)


@case("PutBucketPolicy", "P7: a Resource may be a pattern that covers this bucket too, and still speaks of this one only", "Choice",
      differs="AWS: 400 MalformedPolicy")
def pattern_of_buckets(world):
    bucket, other = world.bucket(), world.bucket()
    for name in (bucket, other):
        world.s3.put_object(Bucket=name, Key="k", Body=b"x")
    for resource in ("arn:aws:s3:::*", "arn:aws:s3:::*/*"):
        world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket, Resource=resource)))
        equal([outcome(anonymous(world), "GetObject", name) for name in (bucket, other)], ["allowed", "denied"], resource)


def status(behaviour, is_public, **changed):
    def check(world):
        bucket = world.bucket()
        world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket, **changed)))
        equal(world.s3.get_bucket_policy_status(Bucket=bucket)["PolicyStatus"], {"IsPublic": is_public}, "status")
    check.__name__ = "status_" + re.sub(r"\W+", "_", behaviour.lower()).strip("_")
    case("GetBucketPolicyStatus", behaviour, PUBLIC)(check)


def when(operator, key, value):
    return {"Condition": {operator: {key: value}}}


status("Principal * is public", True)
status("Principal {AWS: *} is public", True, Principal={"AWS": "*"})
status("a Deny alone is not public", False, Effect="Deny")
status("a service principal is not public", False, Principal={"Service": "cloudtrail.amazonaws.com"})
status("a fixed aws:SourceVpc makes it non-public", False, **when("StringEquals", "aws:SourceVpc", "vpc-91237329"))
status("a wildcard in aws:SourceVpc leaves it public", True, **when("StringLike", "aws:SourceVpc", "vpc-*"))
status("a range of addresses makes it non-public", False, **when("IpAddress", "aws:SourceIp", "203.0.113.0/24"))
status("a very broad range of addresses leaves it public", True, **when("IpAddress", "aws:SourceIp", "0.0.0.0/1"))
status("a condition on aws:Referer leaves it public", True, **when("StringLike", "aws:Referer", "https://example.com/*"))
