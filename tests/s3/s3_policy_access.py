"""What bucket policies allow and forbid, over the wire: principals, actions, resources, every condition operator and the keys of S3.

Most cases ask without a signature, for then nothing but the bucket's policy can allow. The documents themselves: s3_policy.py.
"""
import base64
import datetime
import hashlib
import re

from tests.s3.s3_policy import PUT, document, good, statement
from tests.s3.s3_post_form import BOUNDARY, part
from tests.s3.s3_world import answered, case, equal, refused

OPERATORS = "iam/reference_policies_elements_condition_operators"
SETS = "iam/reference_policies_condition-single-vs-multi-valued-context-keys"
GLOBAL = "iam/reference_policies_condition-keys"
KEYS = "userguide/amazon-s3-policy-keys"
LOGIC = "iam/reference_policies_evaluation-logic"
PRINCIPAL = "iam/reference_policies_elements_principal"
CROSS = "iam/reference_policies_evaluation-logic-cross-account"
VARIABLES = "iam/reference_policies_variables"
ACTION, NOT_ACTION = "iam/reference_policies_elements_action", "iam/reference_policies_elements_notaction"
RESOURCE, NOT_RESOURCE = "iam/reference_policies_elements_resource", "iam/reference_policies_elements_notresource"


def unsigned(world, method, path, query="", headers=None, body=b""):
    s3 = world.raw
    target = path + ("?" + query if query else "")
    whole = {"host": f"127.0.0.1:{world.server.port}", "content-length": str(len(body)), **(headers or {})}
    return s3.raw(s3.head(method, target, whole) + body, method)


def world_of(world, *statements):
    """A bucket with the object `a` and these statements, made from functions of its name."""
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="a", Body=b"abc")
    world.s3.put_bucket_policy(Bucket=bucket, Policy=document(*[make(bucket) for make in statements]))
    return bucket


def named(function, behaviour):
    function.__name__ = re.sub(r"\W+", "_", behaviour.lower()).strip("_")
    return function


def asks(action="GetObject", headers=None, query=""):
    """A request, as (method, key, query, headers)."""
    method, key = {"GetObject": ("GET", "/a"), "PutObject": ("PUT", "/new"), "ListBucket": ("GET", ""),
                   "DeleteObject": ("DELETE", "/a")}[action]
    return method, key, query, headers or {}


def decided(world, behaviour, bucket, request, allowed):
    method, key, query, headers = request
    response = unsigned(world, method, f"/{bucket}{key}", query, headers)
    equal((response.status // 100, response.code), (2, "") if allowed else (4, "AccessDenied"), f"{behaviour}: {request}")


def condition(operator, key, value, meets, fails, page=OPERATORS, action="GetObject", behaviour=None, besides=()):
    """An Allow with this condition lets the requests `meets` pass and refuses `fails`. besides: what the request needs too."""
    text = behaviour or f"{operator} on {key}"

    def check(world):
        resource = "arn:aws:s3:::{}" if action == "ListBucket" else "arn:aws:s3:::{}/*"
        bucket = world_of(world, lambda b: statement(b, Action=["s3:" + action, *besides], Resource=resource.format(b),
                                                     Condition={operator: {key: value}}))
        for request in meets:
            decided(world, text, bucket, request, True)
        for request in fails:
            decided(world, text, bucket, request, False)
    case({"ListBucket": "ListObjectsV2"}.get(action, action), text, page)(named(check, "if_" + text))


def referer(*values):
    return [asks(headers={"referer": value}) for value in values]


def agent(*values):
    return [asks(headers={"user-agent": value}) for value in values]


NONE = [asks()]
condition("StringEquals", "aws:Referer", ["http://a/", "http://b/"], referer("http://b/"), referer("http://B/", "http://b/c") + NONE)
condition("StringNotEquals", "aws:Referer", ["http://a/", "http://b/"], referer("http://c/") + NONE, referer("http://a/", "http://b/"))
condition("StringEqualsIgnoreCase", "aws:Referer", "http://a/", referer("HTTP://A/"), referer("http://b/") + NONE)
condition("StringNotEqualsIgnoreCase", "aws:Referer", "http://a/", referer("http://b/") + NONE, referer("HTTP://A/"))
condition("StringLike", "aws:Referer", "http://*.example.com/?", referer("http://www.example.com/a"),
          referer("http://www.example.com/") + NONE)
condition("StringNotLike", "aws:Referer", "http://*.example.com/*", referer("http://example.org/") + NONE,
          referer("http://www.example.com/"))
condition("StringEqualsIfExists", "aws:Referer", "http://a/", referer("http://a/") + NONE, referer("http://b/"))
condition("Null", "aws:Referer", "true", NONE, referer("http://a/"), behaviour="Null true: the key must be absent")
condition("Null", "aws:Referer", "false", referer("http://a/"), NONE, behaviour="Null false: the key must be there")
condition("Bool", "aws:SecureTransport", "false", NONE, [], behaviour="Bool on aws:SecureTransport: plain HTTP")
condition("Bool", "aws:SecureTransport", "true", [], NONE, behaviour="Bool on aws:SecureTransport: HTTPS is asked for")
condition("BinaryEquals", "aws:UserAgent", "YWJj", agent("abc"), agent("abd", "YWJj"))
condition("IpAddress", "aws:SourceIp", ["192.0.2.0/24", "127.0.0.0/8"], NONE, [], behaviour="IpAddress: one of the ranges holds the client")
condition("IpAddress", "aws:SourceIp", ["192.0.2.0/24", "2001:db8::/32"], [], NONE, behaviour="IpAddress: no range holds the client")
condition("NotIpAddress", "aws:SourceIp", "192.0.2.0/24", NONE, [], behaviour="NotIpAddress: the range does not hold the client")
condition("NotIpAddress", "aws:SourceIp", "127.0.0.1", [], NONE, behaviour="NotIpAddress: the range holds the client")
condition("ArnLike", "aws:SourceArn", "arn:aws:s3:::*", [], NONE, behaviour="ArnLike: a request without the key does not meet it")
condition("ArnNotLike", "aws:SourceArn", "arn:aws:s3:::*", NONE, [], behaviour="ArnNotLike: a request without the key meets it")


def listing(*queries):
    return [asks("ListBucket", query=query) for query in queries]


for operator, value, meets, fails in (
        ("NumericEquals", "10", ["10"], ["9", "11"]), ("NumericNotEquals", 10, ["9"], ["10"]),
        ("NumericLessThan", "10", ["9"], ["10"]), ("NumericLessThanEquals", "10", ["9", "10"], ["11"]),
        ("NumericGreaterThan", "10", ["11", "100"], ["10"]), ("NumericGreaterThanEquals", "10", ["10", "100"], ["9"])):
    without = [] if "Not" in operator else listing("list-type=2")
    condition(operator, "s3:max-keys", value, listing(*[f"list-type=2&max-keys={n}" for n in meets]),
              listing(*[f"list-type=2&max-keys={n}" for n in fails]) + without, OPERATORS, "ListBucket")

PAST, FUTURE = "2020-01-01T00:00:00Z", "2090-01-01T00:00:00Z"
for operator, good_value, bad_value in (
        ("DateGreaterThan", PAST, FUTURE), ("DateGreaterThanEquals", PAST, FUTURE), ("DateLessThan", FUTURE, PAST),
        ("DateLessThanEquals", FUTURE, PAST), ("DateNotEquals", PAST, None), ("DateEquals", None, PAST)):
    for value, meets in ((good_value, NONE), (bad_value, [])):
        if value:
            words = f"a time {'past' if value == PAST else 'to come'} is {'met' if meets else 'not met'}"
            condition(operator, "aws:CurrentTime", value, meets, [] if meets else NONE, behaviour=f"{operator} on aws:CurrentTime: {words}")
condition("DateLessThan", "aws:EpochTime", "3786912000", NONE, [], GLOBAL, behaviour="aws:EpochTime is compared as a date")
condition("NumericLessThan", "aws:EpochTime", "1577836800", [], NONE, GLOBAL, behaviour="aws:EpochTime is compared as a number")
condition("StringEquals", "aws:RequestedRegion", "us-east-1", NONE, [], GLOBAL)
condition("StringEquals", "aws:PrincipalType", "Anonymous", NONE, [], GLOBAL, behaviour="aws:PrincipalType of a request without signature")

condition("StringEquals", "s3:prefix", ["", "home/"], listing("list-type=2&prefix=", "prefix=home%2F"),
          listing("prefix=home", "list-type=2"), KEYS, "ListBucket")
condition("StringLike", "s3:prefix", "home/*", listing("prefix=home/ann"), listing("prefix=homes", "prefix="), KEYS, "ListBucket")
condition("StringEquals", "s3:delimiter", "/", listing("delimiter=/", "delimiter=%2F&list-type=2"),
          listing("delimiter=-", ""), KEYS, "ListBucket")


def putting(*headers):
    return [asks("PutObject", one) for one in headers]


def header_key(name, value, other):
    """A key that is named as its header is."""
    condition("StringEquals", "s3:" + name, value, putting({name: value}), putting({name: other}, {}), KEYS, "PutObject")


header_key("x-amz-storage-class", "STANDARD", "STANDARD_IA")
header_key("x-amz-website-redirect-location", "/b", "/c")
condition("StringEquals", "s3:if-none-match", "*", putting({"if-none-match": "*"}), putting({}), KEYS, "PutObject",
          behaviour="s3:if-none-match enforces conditional writes")
TAGS = "userguide/tagging-and-policies"
for operator, key, value, meets, fails in (
        ("StringEquals", "s3:RequestObjectTag/team", "red", ["team=red&a=b"], ["team=blue", "a=red"]),
        ("ForAllValues:StringLike", "s3:RequestObjectTagKeys", ["team", "cost*"], ["team=a&cost1=b"], ["team=a&other=b"]),
        ("ForAnyValue:StringEquals", "s3:RequestObjectTagKeys", ["team", "cost"], ["a=b&cost=c"], ["a=b"])):
    condition(operator, key, value, putting(*[{"x-amz-tagging": tags} for tags in meets]),
              putting(*[{"x-amz-tagging": tags} for tags in fails]), TAGS, "PutObject", besides=["s3:PutObjectTagging"])


@case("GetObject", "s3:ExistingObjectTag sees the tags that the object has", TAGS)
def existing_object_tag(world):
    bucket = world_of(world, lambda b: statement(b, Condition={"StringEquals": {"s3:ExistingObjectTag/public": "yes"}}))
    world.s3.put_object(Bucket=bucket, Key="open", Body=b"x", Tagging="public=yes")
    equal(unsigned(world, "GET", f"/{bucket}/open").status, 200, "tagged")
    answered(unsigned(world, "GET", f"/{bucket}/a"), 403, "AccessDenied")


@case("GetObject", "several conditions must all be met", LOGIC)
def conditions_are_joined(world):
    both = {"StringEquals": {"aws:Referer": "http://a/", "aws:UserAgent": "x"}, "IpAddress": {"aws:SourceIp": "127.0.0.1"}}
    bucket = world_of(world, lambda b: statement(b, Condition=both))
    sent = {"referer": "http://a/", "user-agent": "x"}
    decided(world, "both", bucket, asks(headers=sent), True)
    for name, value in sent.items():
        decided(world, "one", bucket, asks(headers={name: value}), False)


# ---- statements ----

def decides(operation, behaviour, page, makes, *rows):
    """makes: statements; rows: (request, allowed)."""
    def check(world):
        bucket = world_of(world, *makes)
        for request, allowed in rows:
            decided(world, behaviour, bucket, request, allowed)
    case(operation, behaviour, page)(named(check, "when_" + behaviour))


def of(**changed):
    return lambda bucket: statement(bucket, **{name: value.format(bucket) if value and name.endswith("Resource") else value
                                               for name, value in changed.items()})


READ, WRITE, LIST, DELETE = asks(), asks("PutObject"), asks("ListBucket"), asks("DeleteObject")
decides("GetObject", "an Allow for everybody lets unsigned requests read, and nothing else", "userguide/example-bucket-policies", [of()],
        (READ, True), (WRITE, False), (LIST, False), (DELETE, False))
decides("GetObject", "{AWS: *} is everybody, too", PRINCIPAL, [of(Principal={"AWS": "*"})], (READ, True))
decides("GetObject", "an Allow for a service is none for others", PRINCIPAL, [of(Principal={"Service": "logging.s3.amazonaws.com"})],
        (READ, False))
decides("GetObject", "an explicit Deny wins over an Allow, in any order", LOGIC, [of(Effect="Deny", Resource="arn:aws:s3:::{}/a*"), of()],
        (READ, False))
decides("GetObject", "a wildcard in Action", ACTION, [of(Action="s3:Get*")], (READ, True), (WRITE, False))
decides("GetObject", "? in Action is one character", ACTION, [of(Action="s3:?etObject")], (READ, True), (WRITE, False))
decides("PutObject", "a list of actions", ACTION, [of(Action=["s3:PutObject", "s3:DeleteObject"])],
        (READ, False), (WRITE, True), (DELETE, True))
decides("PutObject", "NotAction is every other action", NOT_ACTION, [of(Action=None, NotAction="s3:Get*")],
        (READ, False), (WRITE, True))
decides("GetObject", "a resource is compared by case", RESOURCE, [of(Resource="arn:aws:s3:::{}/A")], (READ, False))
decides("GetObject", "NotResource is every other resource", NOT_RESOURCE,
        [of(Resource=None, NotResource="arn:aws:s3:::{}/b*")], (READ, True))
decides("GetObject", "NotResource leaves out what it names", NOT_RESOURCE,
        [of(Resource=None, NotResource="arn:aws:s3:::{}/a")], (READ, False))
decides("GetObject", "a variable in Resource stands for its value", VARIABLES, [of(Resource="arn:aws:s3:::{}/${{aws:UserAgent}}")],
        (asks(headers={"user-agent": "a"}), True), (asks(headers={"user-agent": "b"}), False), (asks(headers={"user-agent": "*"}), False))
decides("GetObject", "the default of a variable stands in where there is no value", VARIABLES,
        [of(Resource="arn:aws:s3:::{}/${{aws:Referer, 'a'}}")], (READ, True), (asks(headers={"referer": "b"}), False))
decides("GetObject", "${*} is an asterisk, no wildcard", VARIABLES, [of(Resource="arn:aws:s3:::{}/${{*}}")], (READ, False))


@case("GetObject", "a wildcard in Resource crosses slashes", RESOURCE)
def wildcard_crosses_slashes(world):
    bucket = world_of(world, of(Resource="arn:aws:s3:::{}/public/*.txt"))
    for key, status in (("public/a.txt", 200), ("public/x/y.txt", 200), ("public/a.jpg", 403), ("private/a.txt", 403)):
        world.s3.put_object(Bucket=bucket, Key=key, Body=b"x")
        equal(unsigned(world, "GET", f"/{bucket}/{key}").status, status, key)


@case("GetObject", "before version 2012-10-17 a variable is plain text", "iam/reference_policies_elements_version")
def old_version_has_no_variables(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="x", Body=b"x")
    text = document(statement(bucket, Resource=f"arn:aws:s3:::{bucket}/${{aws:UserAgent}}"), Version="2008-10-17")
    world.s3.put_bucket_policy(Bucket=bucket, Policy=text)
    answered(unsigned(world, "GET", f"/{bucket}/x", headers={"user-agent": "x"}), 403, "AccessDenied")


@case("GetObject", "a missing key is 404 for who may list the bucket, else 403", "API_GetObject")
def missing_key(world):
    bucket = world_of(world, of())
    answered(unsigned(world, "GET", f"/{bucket}/none"), 403, "AccessDenied")
    world.s3.put_bucket_policy(Bucket=bucket, Policy=document(
        statement(bucket), statement(bucket, Action="s3:ListBucket", Resource=f"arn:aws:s3:::{bucket}")))
    answered(unsigned(world, "GET", f"/{bucket}/none"), 404, "NoSuchKey")


@case("GetObject", "A12: that is s3:ListBucket with s3:prefix = the key, whatever the request's query says", "API_GetObject")
def missing_key_by_prefix(world):
    bucket = world.bucket()
    listing = statement(bucket, Action="s3:ListBucket", Resource=f"arn:aws:s3:::{bucket}",
                        Condition={"StringLike": {"s3:prefix": "public/*"}})
    world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket), listing))
    for method in ("GET", "HEAD"):
        answered(unsigned(world, method, f"/{bucket}/public/none"), 404, "NoSuchKey" if method == "GET" else "")
        for query in ("", "prefix=public/"):
            answered(unsigned(world, method, f"/{bucket}/private", query), 403, "AccessDenied" if method == "GET" else "")
    answered(unsigned(world, "GET", f"/{bucket}", "prefix=public/"), 200)
    answered(unsigned(world, "GET", f"/{bucket}", "prefix=private/"), 403, "AccessDenied")


@case("GetObject", "a version is read with s3:GetObjectVersion, not with s3:GetObject", "API_GetObject")
def version_needs_its_own_action(world):
    bucket = world.bucket(versioning="Enabled")
    version = world.s3.put_object(Bucket=bucket, Key="a", Body=b"x")["VersionId"]
    world.s3.put_bucket_policy(Bucket=bucket, Policy=good(bucket))
    answered(unsigned(world, "GET", f"/{bucket}/a", f"versionId={version}"), 403, "AccessDenied")
    world.s3.put_bucket_policy(Bucket=bucket, Policy=document(
        statement(bucket, Action="s3:GetObjectVersion", Condition={"StringEquals": {"s3:VersionId": version}})))
    equal(unsigned(world, "GET", f"/{bucket}/a", f"versionId={version}").status, 200, "the version that s3:VersionId names")
    answered(unsigned(world, "GET", f"/{bucket}/a"), 403, "AccessDenied")


for DENIED, QUERY in (("s3:DeleteObject", "versionId=null"), ("s3:DeleteObjectVersion", "")):
    @case("DeleteObject", f"in a bucket without versions a Deny of {DENIED} holds for a delete with{'' if QUERY else 'out'} versionId, too",
          "API_DeleteObject")
    def delete_denied(world, denied=DENIED, query=QUERY):
        bucket = world.bucket()
        world.s3.put_object(Bucket=bucket, Key="a", Body=b"x")
        world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket, Action="s3:*"),
                                                                  statement(bucket, Effect="Deny", Action=denied)))
        bob = world.user("bob")
        answered(bob.raw.request("DELETE", f"/{bucket}/a", query), 403, "AccessDenied")
        version = {"VersionId": "null"} if query else {}
        answer = bob.client.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "a", **version}]})
        equal([error["Code"] for error in answer.get("Errors", [])], ["AccessDenied"], "DeleteObjects")


@case("DeleteObjects", "s3:VersionId is the version that the entry names", KEYS)
def version_of_an_entry(world):
    bucket = world.bucket(versioning="Enabled")
    kept, other = (world.s3.put_object(Bucket=bucket, Key="a", Body=b"x")["VersionId"] for _ in range(2))
    world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(
        bucket, Effect="Deny", Action="s3:DeleteObjectVersion", Condition={"StringEquals": {"s3:VersionId": kept}})))
    refused("AccessDenied", 403, world.s3.delete_object, Bucket=bucket, Key="a", VersionId=kept)
    answer = world.s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "a", "VersionId": v} for v in (kept, other)]})
    equal([error["VersionId"] for error in answer.get("Errors", [])], [kept], "refused")


@case("CopyObject", "s3:VersionId is the version that is copied", KEYS)
def version_of_a_source(world):
    bucket = world.bucket(versioning="Enabled")
    secret, other = (world.s3.put_object(Bucket=bucket, Key="a", Body=b"x")["VersionId"] for _ in range(2))
    world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(
        bucket, Effect="Deny", Action="s3:GetObjectVersion", Condition={"StringEquals": {"s3:VersionId": secret}})))
    refused("AccessDenied", 403, world.s3.copy_object, Bucket=bucket, Key="b", CopySource=f"{bucket}/a?versionId={secret}")
    world.s3.copy_object(Bucket=bucket, Key="b", CopySource=f"{bucket}/a?versionId={other}")


@case("DeleteObjects", "each key is decided by itself", "API_DeleteObjects")
def keys_of_delete_objects(world):
    bucket = world_of(world, of(Action="s3:DeleteObject", Resource="arn:aws:s3:::{}/a"))
    body = b"<Delete><Object><Key>a</Key></Object><Object><Key>b</Key></Object></Delete>"
    digest = base64.b64encode(hashlib.md5(body).digest()).decode()
    response = answered(unsigned(world, "POST", f"/{bucket}", "delete", {"content-md5": digest}, body), 200, "AccessDenied")
    equal(re.findall(rb"<(Deleted|Error)><Key>(.)</Key>", response.body), [(b"Deleted", b"a"), (b"Error", b"b")], "keys")


@case("PutBucketPolicy", "a Deny holds for the owner, too", LOGIC)
def deny_holds_for_the_owner(world):
    bucket = world_of(world, of(Effect="Deny"))
    refused("AccessDenied", 403, world.s3.get_object, Bucket=bucket, Key="a")
    world.s3.put_object(Bucket=bucket, Key="a", Body=b"x")


@case("PutBucketPolicy", "no policy keeps root from reading, replacing and deleting it", PUT)
def root_keeps_the_policy(world):
    bucket = world_of(world, of(Effect="Deny", Action="s3:*", Resource="arn:aws:s3:::{}"))
    refused("AccessDenied", 403, world.s3.list_objects_v2, Bucket=bucket)
    text = world.s3.get_bucket_policy(Bucket=bucket)["Policy"]
    world.s3.put_bucket_policy(Bucket=bucket, Policy=text)
    world.s3.delete_bucket_policy(Bucket=bucket)
    world.s3.list_objects_v2(Bucket=bucket)


@case("PutBucketPolicy", "no policy keeps a user from that of a bucket of his own account", PUT)
def owner_keeps_the_policy(world):
    alice = world.user("alice").client
    bucket = world.bucket(alice)
    text = document(statement(bucket, Effect="Deny", Action="s3:*", Resource=f"arn:aws:s3:::{bucket}"))
    alice.put_bucket_policy(Bucket=bucket, Policy=text)
    refused("AccessDenied", 403, alice.list_objects_v2, Bucket=bucket)
    equal(alice.get_bucket_policy(Bucket=bucket)["Policy"], text, "policy")
    alice.put_bucket_policy(Bucket=bucket, Policy=text)
    refused("AccessDenied", 403, world.user("bob").client.delete_bucket_policy, Bucket=bucket)
    alice.delete_bucket_policy(Bucket=bucket)
    alice.list_objects_v2(Bucket=bucket)


@case("DeleteBucketPolicy", "what the policy allowed is refused at once", "API_DeleteBucketPolicy")
def deleted_policy_allows_nothing(world):
    bucket = world_of(world, of())
    decided(world, "before", bucket, READ, True)
    world.s3.delete_bucket_policy(Bucket=bucket)
    decided(world, "after", bucket, READ, False)


@case("GetBucketPolicy", "without a signature it is 403 unless the policy allows it", "API_GetBucketPolicy")
def policy_is_not_public(world):
    bucket = world_of(world, of())
    answered(unsigned(world, "GET", f"/{bucket}", "policy"), 403, "AccessDenied")


@case("GetBucketPolicy", "who is allowed to, but not of the owner's account, gets 405 MethodNotAllowed", "API_GetBucketPolicy")
def policy_is_the_owners(world):
    bucket = world_of(world, of(Action=["s3:GetBucketPolicy", "s3:PutBucketPolicy", "s3:DeleteBucketPolicy", "s3:GetBucketPolicyStatus"],
                                Resource="arn:aws:s3:::{}"))
    answered(unsigned(world, "GET", f"/{bucket}", "policy"), 405, "MethodNotAllowed")
    answered(unsigned(world, "PUT", f"/{bucket}", "policy", body=b"{}"), 405, "MethodNotAllowed")
    answered(unsigned(world, "DELETE", f"/{bucket}", "policy"), 405, "MethodNotAllowed")
    answered(unsigned(world, "GET", f"/{bucket}", "policyStatus"), 200)


# ---- signatures ----

@case("GetObject", "s3:authType tells presigned requests from signed ones", KEYS)
def auth_type(world):
    bucket = world_of(world, of(Effect="Deny", Condition={"StringNotEquals": {"s3:authType": "REST-HEADER"}}))
    answered(world.raw.get(bucket, "a"), 200)
    presigned(world, bucket, 403)


def presigned(world, bucket, status, age_seconds=0):
    when = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(seconds=age_seconds)
    raw = world.raw
    target = raw.presign("GET", f"/{bucket}/a", 3600, when)
    equal(raw.raw(raw.head("GET", target, {"host": f"127.0.0.1:{world.server.port}"})).status, status, "presigned")


@case("GetObject", "s3:signatureAge limits how old a presigned URL may be", KEYS)
def signature_age(world):
    bucket = world_of(world, of(Effect="Deny", Condition={"NumericGreaterThan": {"s3:signatureAge": 600000}}))
    presigned(world, bucket, 200, 300)
    presigned(world, bucket, 403, 900)


@case("PutObject", "s3:signatureversion and s3:x-amz-content-sha256 can forbid unsigned payloads", KEYS)
def signature_of_the_payload(world):
    bucket = world_of(world, of(Effect="Deny", Action="s3:PutObject", Condition={
        "StringEquals": {"s3:signatureversion": "AWS4-HMAC-SHA256", "s3:x-amz-content-sha256": "UNSIGNED-PAYLOAD"}}))
    answered(world.raw.put(bucket, "b", b"x"), 200)
    answered(world.raw.request("PUT", f"/{bucket}/b", body=b"x", payload="UNSIGNED-PAYLOAD"), 403, "AccessDenied")


@case("CopyObject", "s3:x-amz-copy-source limits where a copy comes from", KEYS)
def copy_source(world):
    source = world_of(world, of())
    world.s3.put_object(Bucket=source, Key="public/a", Body=b"x")
    bucket = world_of(world, lambda b: statement(b, Effect="Deny", Action="s3:PutObject", Condition={
        "StringNotLike": {"s3:x-amz-copy-source": f"{source}/public/*"}}))
    world.s3.copy_object(Bucket=bucket, Key="b", CopySource=f"{source}/public/a")
    refused("AccessDenied", 403, world.s3.copy_object, Bucket=bucket, Key="b", CopySource=f"{source}/a")


@case("CopyObject", "s3:x-amz-copy-source is the bucket and the key, whatever the version", KEYS)
def copy_source_version(world):
    bucket = world_of(world, lambda b: statement(b, Effect="Deny", Action="s3:PutObject", Condition={
        "StringEquals": {"s3:x-amz-copy-source": f"{b}/a"}}))
    for version in ("", "?versionId=null"):
        refused("AccessDenied", 403, world.s3.copy_object, Bucket=bucket, Key="b", CopySource=f"{bucket}/a{version}")


@case("CopyObject", "s3:RequestObjectTag is a tag that the copy gets: x-amz-tagging counts with REPLACE alone", KEYS)
def copy_request_tags(world):
    bucket = world_of(world, of(Effect="Deny", Action="s3:PutObject", Condition={
        "StringNotEquals": {"s3:RequestObjectTag/team": "blue"}}))
    copy = {"Bucket": bucket, "Key": "b", "CopySource": f"{bucket}/a", "Tagging": "team=blue"}
    refused("AccessDenied", 403, world.s3.copy_object, **copy)
    world.s3.copy_object(**copy, TaggingDirective="REPLACE")


@case("CopyObject", "s3:x-amz-metadata-directive can forbid new metadata", KEYS)
def metadata_directive(world):
    bucket = world_of(world, of(Effect="Deny", Action="s3:PutObject",
                                Condition={"StringEquals": {"s3:x-amz-metadata-directive": "REPLACE"}}))
    world.s3.copy_object(Bucket=bucket, Key="b", CopySource=f"{bucket}/a")
    refused("AccessDenied", 403, world.s3.copy_object, Bucket=bucket, Key="b", CopySource=f"{bucket}/a", MetadataDirective="REPLACE")


@case("PutObject", "s3:object-lock-mode, -legal-hold and -remaining-retention-days see the lock that is asked for",
      "userguide/object-lock-managing")
def object_lock_keys(world):
    bucket = world.bucket(ObjectLockEnabledForBucket=True)

    def put(allowed, mode="GOVERNANCE", days=5, **options):
        until = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)
        lock = {"ObjectLockMode": mode, "ObjectLockRetainUntilDate": until, **options} if mode else options
        arguments = {"Bucket": bucket, "Key": "a", "Body": b"x", "ChecksumAlgorithm": "SHA256", **lock}
        if allowed:
            world.s3.put_object(**arguments)
        else:
            refused("AccessDenied", 403, world.s3.put_object, **arguments)
    for condition_of, good_lock, bad_lock in (
            ({"NumericGreaterThan": {"s3:object-lock-remaining-retention-days": "10"}}, {"days": 5}, {"days": 20}),
            ({"StringEquals": {"s3:object-lock-mode": "COMPLIANCE"}}, {}, {"mode": "COMPLIANCE", "days": 0.001}),
            ({"StringEquals": {"s3:object-lock-legal-hold": "ON"}}, {}, {"mode": None, "ObjectLockLegalHoldStatus": "ON"})):
        world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(
            bucket, Effect="Deny", Action=["s3:PutObject", "s3:PutObjectRetention", "s3:PutObjectLegalHold"], Condition=condition_of)))
        put(True, **good_lock)
        put(False, **bad_lock)


for key, value, meets, fails in (
        ("s3:x-amz-acl", "bucket-owner-full-control", "bucket-owner-full-control", "public-read"),
        ("s3:x-amz-acl", ["private", "bucket-owner-read"], "private", "public-read-write")):
    condition("StringEquals", key, value, putting({"x-amz-acl": meets}), putting({"x-amz-acl": fails}, {}), KEYS, "PutObject",
              f"s3:x-amz-acl demands {meets}", ["s3:PutObjectAcl"])


@case("PutObject", "s3:x-amz-grant-full-control demands a grant to the bucket's owner", KEYS)
def grant_keys(world):
    grant = f'id="{world.s3.list_buckets()["Owner"]["ID"]}"'
    bucket = world_of(world, lambda b: statement(b, Action=["s3:PutObject", "s3:PutObjectAcl"],
                                                 Condition={"StringEquals": {"s3:x-amz-grant-full-control": grant}}))
    decided(world, "grant", bucket, asks("PutObject", {"x-amz-grant-full-control": grant}), True)
    decided(world, "grant", bucket, asks("PutObject", {"x-amz-grant-read": grant}), False)
    decided(world, "grant", bucket, WRITE, False)
def denies(world, bucket, action, condition_of):
    world.s3.put_bucket_policy(Bucket=bucket, Policy=document(statement(bucket, Effect="Deny", Action=action, Condition=condition_of)))


@case("PutObjectTagging", "s3:RequestObjectTag/KEY and s3:RequestObjectTagKeys see the tags of the document",
      "userguide/tagging-and-policies")
def tags_of_a_document(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="a", Body=b"x")
    for condition_of in ({"StringNotEquals": {"s3:RequestObjectTag/stage": ["test", "live"]}},
                         {"ForAnyValue:StringNotEquals": {"s3:RequestObjectTagKeys": "stage"}}):
        denies(world, bucket, "s3:PutObjectTagging", condition_of)
        world.s3.put_object_tagging(Bucket=bucket, Key="a", Tagging={"TagSet": [{"Key": "stage", "Value": "test"}]})
        refused("AccessDenied", 403, world.s3.put_object_tagging, Bucket=bucket, Key="a", Tagging={"TagSet": [{"Key": "x", "Value": "y"}]})
        equal(world.s3.get_object_tagging(Bucket=bucket, Key="a")["TagSet"], [{"Key": "stage", "Value": "test"}], "tags")


@case("PutObjectRetention", "s3:object-lock-remaining-retention-days sees the date of the document", "userguide/object-lock-managing")
def retention_of_a_document(world):
    bucket = world.bucket(ObjectLockEnabledForBucket=True)
    world.s3.put_object(Bucket=bucket, Key="a", Body=b"x")
    denies(world, bucket, "s3:PutObjectRetention", {"NumericGreaterThan": {"s3:object-lock-remaining-retention-days": "10"}})

    def retain(days):
        until = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)
        world.s3.put_object_retention(Bucket=bucket, Key="a", Retention={"Mode": "GOVERNANCE", "RetainUntilDate": until})
    refused("AccessDenied", 403, retain, 20)
    retain(0.001)


@case("PutObjectLegalHold", "s3:object-lock-legal-hold sees the status of the document", "userguide/object-lock-managing")
def hold_of_a_document(world):
    bucket = world.bucket(ObjectLockEnabledForBucket=True)
    world.s3.put_object(Bucket=bucket, Key="a", Body=b"x")
    denies(world, bucket, "s3:PutObjectLegalHold", {"StringEquals": {"s3:object-lock-legal-hold": "ON"}})
    refused("AccessDenied", 403, world.s3.put_object_legal_hold, Bucket=bucket, Key="a", LegalHold={"Status": "ON"})
    world.s3.put_object_legal_hold(Bucket=bucket, Key="a", LegalHold={"Status": "OFF"})


# ---- conditional writes ----

WRITES = "userguide/conditional-writes"


def allows(*actions):
    return lambda bucket: statement(bucket, Action=["s3:" + name for name in actions], Resource=f"arn:aws:s3:::{bucket}/*")


@case("DeleteObject", "x-amz-if-match-size needs s3:GetObject besides s3:DeleteObject", WRITES)
def size_needs_read(world):
    bucket = world_of(world, allows("DeleteObject"))
    for key in "ab":  # there is no b
        answered(unsigned(world, "DELETE", f"/{bucket}/{key}", headers={"x-amz-if-match-size": "99"}), 403, "AccessDenied")


for OPERATION, METHOD in (("PutObject", "PUT"), ("DeleteObject", "DELETE")):
    @case(OPERATION, f"If-Match needs s3:GetObject besides s3:{OPERATION}", WRITES)
    def match_needs_read(world, operation=OPERATION, method=METHOD):
        headers = {"if-match": f'"{hashlib.md5(b"abc").hexdigest()}"'}
        bucket = world_of(world, allows(operation))
        answered(unsigned(world, method, f"/{bucket}/a", headers=headers), 403, "AccessDenied")
        equal(unsigned(world, method, f"/{bucket}/a").status // 100, 2, "without a condition")
        bucket = world_of(world, allows(operation, "GetObject"))
        equal(unsigned(world, method, f"/{bucket}/a", headers=headers).status // 100, 2, "with s3:GetObject")


@case("PutObject", "If-None-Match: * needs s3:PutObject alone", WRITES)
def none_match_needs_write(world):
    bucket = world_of(world, allows("PutObject"))
    for status, code in ((200, ""), (412, "PreconditionFailed")):
        answered(unsigned(world, "PUT", f"/{bucket}/new", headers={"if-none-match": "*"}), status, code)


@case("PutObject", "P1: If-None-Match with an ETag needs s3:GetObject besides s3:PutObject", "Choice")
def none_match_etag_needs_read(world):
    for value, actions, status, code in (("abc", ["PutObject"], 403, "AccessDenied"), ("other", ["PutObject"], 403, "AccessDenied"),
                                         ("abc", ["PutObject", "GetObject"], 412, "PreconditionFailed"),
                                         ("other", ["PutObject", "GetObject"], 200, "")):
        headers = {"if-none-match": f'"{hashlib.md5(value.encode()).hexdigest()}"'}
        answered(unsigned(world, "PUT", f"/{world_of(world, allows(*actions))}/a", headers=headers), status, code)


@case("PostObject", "an ETag in the field if-match or if-none-match needs s3:GetObject besides s3:PutObject", "Choice")
def form_match_needs_read(world):
    etag = f'"{hashlib.md5(b"abc").hexdigest()}"'
    for name, sent, status in (("if-match", etag, 204), ("if-none-match", '"other"', 204), ("if-none-match", etag, 412)):
        body = part("key", b"a") + part(name, sent.encode()) + part("file", b"x", "f") + f"--{BOUNDARY}--\r\n".encode()
        kind = {"content-type": f"multipart/form-data; boundary={BOUNDARY}"}
        answered(unsigned(world, "POST", "/" + world_of(world, allows("PutObject")), headers=kind, body=body), 403, "AccessDenied")
        bucket = world_of(world, allows("PutObject", "GetObject"))
        equal(unsigned(world, "POST", "/" + bucket, headers=kind, body=body).status, status, name)


def delete_entry(world, bucket, condition, headers=()):
    """The answer to DeleteObjects of a, from a stranger."""
    body = f"<Delete><Object><Key>a</Key>{condition}</Object></Delete>".encode()
    digest = base64.b64encode(hashlib.md5(body).digest()).decode()
    return unsigned(world, "POST", f"/{bucket}", "delete", {"content-md5": digest, **dict(headers)}, body)


@case("DeleteObjects", "an entry with an ETag or a size needs s3:GetObject besides s3:DeleteObject", WRITES)
def entry_match_needs_read(world):
    for condition in ("<ETag>*</ETag>", "<Size>3</Size>"):
        for actions, code in ((["DeleteObject"], "AccessDenied"), (["DeleteObject", "GetObject"], "")):
            answered(delete_entry(world, world_of(world, allows(*actions)), condition), 200, code)


@case("DeleteObjects", "s3:if-match is the ETag of the entry, not a header", "userguide/conditional-deletes")
def entry_demands_condition(world):
    bucket = world_of(world, allows("DeleteObject", "GetObject"),
                      of(Effect="Deny", Action="s3:DeleteObject", Condition={"Null": {"s3:if-match": "true"}}))
    answered(delete_entry(world, bucket, ""), 200, "AccessDenied")
    answered(delete_entry(world, bucket, "", {"if-match": "*"}), 501, "NotImplemented")
    answered(delete_entry(world, bucket, "<ETag>*</ETag>"), 200, "")


@case("PutObject", "P1: a policy that demands s3:if-none-match means `*`: with an ETag nothing is overwritten either, but 403 AccessDenied",
      "userguide/conditional-writes-enforce")
def etag_is_no_promise(world):
    bucket = world_of(world, of())
    denies(world, bucket, "s3:PutObject", {"Null": {"s3:if-none-match": "true"}})
    for condition, status, code in (("*", 412, "PreconditionFailed"), ('"other"', 403, "AccessDenied"), ("", 403, "AccessDenied")):
        answered(world.raw.request("PUT", f"/{bucket}/a", "", b"new", {"if-none-match": condition}), status, code)
    equal(world.raw.get(bucket, "a").body, b"abc", "object")


@case("PutObject", "a policy may demand If-None-Match of what creates an object: parts are spared by s3:ObjectCreationOperation",
      "userguide/conditional-writes-enforce")
def creation_demands_condition(world):
    bucket = world_of(world, of())
    denies(world, bucket, "s3:PutObject", {"Null": {"s3:if-none-match": "true"}, "Bool": {"s3:ObjectCreationOperation": "true"}})
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key="parts")["UploadId"]
    part = world.s3.upload_part(Bucket=bucket, Key="parts", UploadId=upload, PartNumber=1, Body=b"x")["ETag"]
    listing = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{part}</ETag></Part></CompleteMultipartUpload>".encode()
    requests = {"PutObject": ("PUT", "/new", "", b"x", {}), "CopyObject": ("PUT", "/copy", "", b"", {"x-amz-copy-source": f"/{bucket}/a"}),
                "CompleteMultipartUpload": ("POST", "/parts", "uploadId=" + upload, listing, {})}
    for name, (method, key, query, body, headers) in requests.items():
        equal(world.raw.request(method, f"/{bucket}{key}", query, body, headers).code, "AccessDenied", name)
        equal(world.raw.request(method, f"/{bucket}{key}", query, body, {**headers, "if-none-match": "*"}).status, 200, name)


@case("DeleteObject", "a policy may demand If-Match by s3:if-match", "userguide/conditional-deletes")
def delete_demands_condition(world):
    bucket = world_of(world, of())
    denies(world, bucket, "s3:DeleteObject", {"Null": {"s3:if-match": "true"}})
    answered(world.raw.request("DELETE", f"/{bucket}/a"), 403, "AccessDenied")
    answered(world.raw.request("DELETE", f"/{bucket}/a", headers={"if-match": "*"}), 204)
