"""Buckets as such: ListBuckets, CreateBucket, HeadBucket, DeleteBucket, GetBucketLocation, and what a new bucket's documents say."""
import re
import secrets

from tests.harness.s3http import quote
from tests.s3.s3_world import answered, case, equal, refused, true

NAMESPACE = b'xmlns="http://s3.amazonaws.com/doc/2006-03-01/"'
ACCOUNT = "000000000000"
HEX64 = re.compile(r"[0-9a-f]{64}$")


def fresh(start="case-"):
    return start + secrets.token_hex(8)


def created(world, start, count):
    names = [f"{start}{i}" for i in range(count)]
    for name in reversed(names):
        world.s3.create_bucket(Bucket=name)
    return names


def stranger(world):
    """An account that is not root's."""
    return world.user("stranger")


def listed(world, query):
    """Raw: Debian's boto3 does not know the parameters of ListBuckets."""
    return answered(world.raw.request("GET", "/", query), 200)


# ---- ListBuckets ----

@case("ListBuckets", "buckets come sorted by name, with their creation dates", "API_ListBuckets")
def buckets_sorted(world):
    names = created(world, fresh() + "-", 3)
    shown = [b["Name"] for b in world.s3.list_buckets()["Buckets"]]
    equal(shown, sorted(shown), "order")
    equal([n for n in shown if n in names], names, "the new ones")
    true(all("CreationDate" in b for b in world.s3.list_buckets()["Buckets"]), "a bucket without CreationDate")


@case("ListBuckets", "the answer is a ListAllMyBucketsResult with the Owner's canonical id", "API_ListBuckets")
def buckets_document(world):
    response = answered(world.raw.request("GET", "/"), 200)
    true(b"<ListAllMyBucketsResult " + NAMESPACE + b">" in response.body, f"root: {response.body[:200]}")
    true(HEX64.match(response.value("ID")), f"Owner/ID: {response.value('ID')}")
    true(re.match(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$", response.value("CreationDate") or "2026-01-01T00:00:00.000Z"), "CreationDate")


@case("ListBuckets", "prefix limits the answer to names that begin with it, and is echoed", "API_ListBuckets")
def buckets_prefix(world):
    start = fresh() + "-"
    names = created(world, start, 2)
    got = listed(world, f"prefix={start}")
    equal((got.values("Name"), got.value("Prefix")), (names, start), "answer")
    equal(listed(world, f"prefix={fresh()}").values("Name"), [], "of a prefix that nothing has")


@case("ListBuckets", "max-buckets cuts the answer into pages, and ContinuationToken leads to the next", "API_ListBuckets")
def buckets_pages(world):
    start = fresh() + "-"
    names, seen, token = created(world, start, 5), [], ""
    for count in (2, 2, 1):
        page = listed(world, f"prefix={start}&max-buckets=2" + (f"&continuation-token={quote(token)}" if token else ""))
        equal(len(page.values("Name")), count, "page")
        seen += page.values("Name")
        token = page.value("ContinuationToken")
    equal((seen, token), (names, ""), "all pages")


@case("ListBuckets", "the last full page has no ContinuationToken", "API_ListBuckets")
def buckets_last_page(world):
    start = fresh() + "-"
    names = created(world, start, 2)
    page = listed(world, f"prefix={start}&max-buckets=2")
    equal((page.values("Name"), page.value("ContinuationToken")), (names, ""), "page")


for value in ("0", "10001", "-1", "x", ""):
    @case("ListBuckets", f"max-buckets={value or '(empty)'} is 400 InvalidArgument: it is a number from 1 to 10000", "API_ListBuckets")
    def buckets_max(world, value=value):
        answered(world.raw.request("GET", "/", f"max-buckets={value}"), 400, "InvalidArgument")


@case("ListBuckets", "a continuation-token that S3 did not give is 400 InvalidArgument", "API_ListBuckets")
def buckets_token(world):
    answered(world.raw.request("GET", "/", "continuation-token=never"), 400, "InvalidArgument")


@case("ListBuckets", "E6: an empty continuation-token begins at the beginning", "API_ListBuckets")
def buckets_empty_token(world):
    names = sorted(world.bucket() for _ in range(2))
    answer = answered(world.raw.request("GET", "/", "continuation-token=&prefix=case-"), 200)
    equal([name for name in answer.values("Name") if name in names], names, "buckets")


@case("ListBuckets", "BucketRegion is in the answer when the request has a parameter, and only then; E11: BucketArn always",
      "API_ListBuckets")
def buckets_region(world):
    name = fresh()
    world.s3.create_bucket(Bucket=name)
    answer = world.raw.request("GET", "/", f"bucket-region=us-east-1&prefix={name}")
    equal([answer.value(element) for element in ("Name", "BucketRegion", "BucketArn")], [name, "us-east-1", f"arn:aws:s3:::{name}"],
          "with bucket-region")
    answer = world.raw.request("GET", "/")
    equal((answer.value("BucketRegion"), f"arn:aws:s3:::{name}" in answer.values("BucketArn")), ("", True), "without any parameter")


@case("ListBuckets", "x-id in the query is ignored", "API_ListBuckets")
def buckets_x_id(world):
    answered(world.raw.request("GET", "/", "x-id=ListBuckets"), 200)


for method in ("PUT", "POST", "DELETE", "HEAD", "OPTIONS"):
    @case("ListBuckets", f"{method} on the service itself is 405 MethodNotAllowed", "API_Error")
    def service_method(world, method=method):
        answered(world.raw.request(method, "/"), 405, "" if method == "HEAD" else "MethodNotAllowed")


# ---- CreateBucket ----

@case("CreateBucket", "the answer is 200 with Location: /bucket, x-amz-bucket-arn (A13) and no body", "API_CreateBucket")
def create_answer(world):
    name = fresh()
    response = answered(world.raw.request("PUT", f"/{name}"), 200)
    equal((response.headers["location"], response.headers["x-amz-bucket-arn"], response.body), ("/" + name, f"arn:aws:s3:::{name}", b""),
          "answer")


@case("CreateBucket", "again by its owner in us-east-1: 200, and what is in the bucket stays", "API_CreateBucket")
def create_again(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    world.s3.create_bucket(Bucket=bucket)
    equal(world.s3.get_object(Bucket=bucket, Key="k")["Body"].read(), b"x", "content")


@case("CreateBucket", "E12: again by its owner, with tags: 409 BucketAlreadyOwnedByYou, and the tags stay; an empty list is none",
      "API_CreateBucket")
def create_again_tagged(world):
    name = fresh()
    answered(world.raw.request("PUT", f"/{name}", body=tags(("team", "a"))), 200)
    for sent in (("team", "a"), ("team", "b")):
        answered(world.raw.request("PUT", f"/{name}", body=tags(sent)), 409, "BucketAlreadyOwnedByYou")
    answered(world.raw.request("PUT", f"/{name}", body=tags()), 200)
    equal(world.s3.get_bucket_tagging(Bucket=name)["TagSet"], [{"Key": "team", "Value": "a"}], "TagSet")


@case("CreateBucket", "again by its owner, with a lock or an ownership that the bucket has not: 409, for it does not get them",
      "API_CreateBucket")
def create_again_with_more(world):
    plain, locked = world.bucket(), world.bucket(ObjectLockEnabledForBucket=True)
    lock = {"x-amz-bucket-object-lock-enabled": "true"}
    for headers in (lock, {"x-amz-object-ownership": "BucketOwnerEnforced"}):
        answered(world.raw.request("PUT", f"/{plain}", headers=headers), 409, "BucketAlreadyOwnedByYou")
    answered(world.raw.request("PUT", f"/{locked}", headers=lock), 200)


@case("CreateBucket", "a name that another account has is 409 BucketAlreadyExists", "API_CreateBucket")
def create_taken(world):
    bucket = world.bucket()
    refused("BucketAlreadyExists", 409, stranger(world).client.create_bucket, Bucket=bucket)


def configuration(inner, root="CreateBucketConfiguration", extra=' xmlns="http://s3.amazonaws.com/doc/2006-03-01/"'):
    return f"<{root}{extra}>{inner}</{root}>".encode()


for what, body in (("an empty CreateBucketConfiguration", configuration("")),
                   ("an empty LocationConstraint", configuration("<LocationConstraint/>")),
                   ("a body without namespace", configuration("", extra="")),
                   ("a body with the https namespace", configuration("", extra=' xmlns="https://s3.amazonaws.com/doc/2006-03-01/"')),
                   ("a body with a byte order mark", b"\xef\xbb\xbf" + configuration(""))):
    @case("CreateBucket", f"{what} is accepted, and the bucket is in the endpoint's region", "API_CreateBucket")
    def create_body(world, body=body):
        name = fresh()
        answered(world.raw.request("PUT", f"/{name}", body=body), 200)
        equal(world.raw.request("HEAD", f"/{name}").headers["x-amz-bucket-region"], "us-east-1", "region")


@case("CreateBucket", "LocationConstraint with the endpoint's own region is accepted", "API_CreateBucket",
      differs="AWS refuses the name us-east-1 as a constraint")
def create_own_region(world):
    answered(world.raw.request("PUT", f"/{fresh()}", body=configuration("<LocationConstraint>us-east-1</LocationConstraint>")), 200)


@case("CreateBucket", "LocationConstraint of another region is 400 IllegalLocationConstraintException", "API_Error")
def create_other_region(world):
    name = fresh()
    refused("IllegalLocationConstraintException", 400, world.s3.create_bucket, Bucket=name,
            CreateBucketConfiguration={"LocationConstraint": "eu-west-1"})
    refused("404", 404, world.s3.head_bucket, Bucket=name)


@case("CreateBucket", "LocationConstraint that is no region is 400 InvalidLocationConstraint", "API_Error")
def create_no_region(world):
    refused("InvalidLocationConstraint", 400, world.s3.create_bucket, Bucket=fresh(),
            CreateBucketConfiguration={"LocationConstraint": "atlantis"})


for what, body in (("that is not well-formed", b"<CreateBucketConfiguration>"), ("of another root", configuration("", "Tagging")),
                   ("that is no XML", b"region=eu"), ("with a DTD", b"<!DOCTYPE a []>" + configuration(""))):
    @case("CreateBucket", f"a body {what} is 400 MalformedXML, and no bucket is made", "API_Error")
    def create_malformed(world, body=body):
        name = fresh()
        answered(world.raw.request("PUT", f"/{name}", body=body), 400, "MalformedXML")
        answered(world.raw.request("HEAD", f"/{name}"), 404)


def tags(*pairs):
    return configuration("<Tags>" + "".join(f"<Tag><Key>{k}</Key><Value>{v}</Value></Tag>" for k, v in pairs) + "</Tags>")


@case("CreateBucket", "the bucket begins with the tags of the request", "API_CreateBucket")
def create_tagged(world):
    name = fresh()
    answered(world.raw.request("PUT", f"/{name}", body=tags(("team", "a b"), ("cost", ""))), 200)
    equal(world.s3.get_bucket_tagging(Bucket=name)["TagSet"], [{"Key": "team", "Value": "a b"}, {"Key": "cost", "Value": ""}], "TagSet")


for what, code, pairs in (("the same key twice", "InvalidTag", [("a", "1"), ("a", "2")]), ("a key that begins with aws:", "InvalidTag",
                                                                                           [("aws:a", "1")]),
                          ("more than 50 of them", "BadRequest", [(f"k{i}", "") for i in range(51)])):
    @case("CreateBucket", f"tags with {what} are 400 {code}, and no bucket is made", "API_CreateBucket")
    def create_tagged_badly(world, code=code, pairs=pairs):
        name = fresh()
        answered(world.raw.request("PUT", f"/{name}", body=tags(*pairs)), 400, code)
        answered(world.raw.request("HEAD", f"/{name}"), 404)


REGIONAL = {"x-amz-bucket-namespace": "account-regional"}


@case("CreateBucket", "x-amz-bucket-namespace: account-regional takes names that end in the account, the region and -an",
      "userguide/gpbucketnamespaces")
def create_regional(world):
    name = f"{fresh()}-{ACCOUNT}-us-east-1-an"
    answered(world.raw.request("PUT", f"/{name}", headers=REGIONAL), 200)
    answered(world.raw.request("HEAD", f"/{name}"), 200)


for what, end in (("no such end", ""), ("another account", "-111122223333-us-east-1-an"), ("another region", f"-{ACCOUNT}-eu-west-1-an")):
    @case("CreateBucket", f"x-amz-bucket-namespace: account-regional and a name with {what} is 400 InvalidBucketName",
          "userguide/gpbucketnamespaces")
    def create_regional_badly(world, end=end):
        answered(world.raw.request("PUT", f"/{fresh()}{end}", headers=REGIONAL), 400, "InvalidBucketName")


@case("CreateBucket", "in the global namespace a name that ends in -an is 400 InvalidBucketName", "userguide/bucketnamingrules")
def create_global_an(world):
    for headers in ({}, {"x-amz-bucket-namespace": "global"}):
        answered(world.raw.request("PUT", f"/{fresh()}-an", headers=headers), 400, "InvalidBucketName")


@case("CreateBucket", "another x-amz-bucket-namespace is 400 InvalidArgument", "API_CreateBucket")
def create_namespace_unknown(world):
    answered(world.raw.request("PUT", f"/{fresh()}", headers={"x-amz-bucket-namespace": "mine"}), 400, "InvalidArgument")


@case("CreateBucket", "a body of more than 1 MiB is 400 MaxMessageLengthExceeded", "API_Error")
def create_large(world):
    answered(world.raw.request("PUT", f"/{fresh()}", body=configuration(" " * (1 << 20))), 400, "MaxMessageLengthExceeded")


@case("CreateBucket", "the new bucket is in ListBuckets at once", "API_CreateBucket")
def create_listed(world):
    name = world.bucket()
    equal(listed(world, f"prefix={name}").values("Name"), [name], "list")


@case("CreateBucket", "a wrong Content-MD5 is 400 BadDigest, and no bucket is made", "API_Error")
def create_digest(world):
    name = fresh()
    answered(world.raw.request("PUT", f"/{name}", body=configuration(""), headers={"content-md5": "1B2M2Y8AsgTpgAmY7PhCfg=="}), 400,
             "BadDigest")
    answered(world.raw.request("HEAD", f"/{name}"), 404)


# ---- HeadBucket ----

@case("HeadBucket", "200 with x-amz-bucket-region, x-amz-access-point-alias: false and (E11) x-amz-bucket-arn, without a body",
      "API_HeadBucket")
def head_answer(world):
    bucket = world.bucket()
    response = answered(world.raw.request("HEAD", "/" + bucket), 200)
    equal([response.headers.get(n) for n in ("x-amz-bucket-region", "x-amz-access-point-alias", "x-amz-bucket-arn", "content-type")],
          ["us-east-1", "false", f"arn:aws:s3:::{bucket}", "application/xml"], "headers")


@case("HeadBucket", "a bucket that is not there is 404 without a body", "API_HeadBucket")
def head_missing(world):
    refused("404", 404, world.s3.head_bucket, Bucket=fresh())


@case("HeadBucket", "a name that no bucket can have is 400 without a body", "API_HeadBucket")
def head_bad_name(world):
    answered(world.raw.request("HEAD", "/Bad_Name"), 400)


@case("HeadBucket", "a bucket of another account is 403, with x-amz-bucket-region all the same", "API_HeadBucket")
def head_foreign(world):
    response = answered(stranger(world).raw.request("HEAD", "/" + world.bucket()), 403)
    equal(response.headers.get("x-amz-bucket-region"), "us-east-1", "x-amz-bucket-region")


# ---- DeleteBucket ----

@case("DeleteBucket", "204 without a body, and the bucket is gone", "API_DeleteBucket")
def delete_answer(world):
    bucket = world.bucket()
    response = answered(world.raw.request("DELETE", "/" + bucket), 204)
    equal((response.body, "content-type" in response.headers), (b"", False), "body and Content-Type")
    refused("404", 404, world.s3.head_bucket, Bucket=bucket)


@case("DeleteBucket", "a bucket with an object in it is 409 BucketNotEmpty", "API_DeleteBucket")
def delete_full(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"")
    error = refused("BucketNotEmpty", 409, world.s3.delete_bucket, Bucket=bucket)["Error"]
    equal(error.get("BucketName"), bucket, "BucketName")
    world.s3.delete_object(Bucket=bucket, Key="k")
    world.s3.delete_bucket(Bucket=bucket)


@case("DeleteBucket", "a bucket that is not there is 404 NoSuchBucket", "API_DeleteBucket")
def delete_missing(world):
    name = fresh()
    error = refused("NoSuchBucket", 404, world.s3.delete_bucket, Bucket=name)["Error"]
    equal(error.get("BucketName"), name, "BucketName")


@case("DeleteBucket", "multipart uploads in progress do not keep a bucket from being deleted", "API_DeleteBucket")
def delete_with_upload(world):
    bucket = world.bucket()
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    world.s3.delete_bucket(Bucket=bucket)
    refused("NoSuchBucket", 404, world.s3.list_parts, Bucket=bucket, Key="k", UploadId=upload)


@case("DeleteBucket", "the name can be used again, and the new bucket is empty", "API_DeleteBucket")
def delete_and_again(world):
    bucket = world.bucket()
    world.s3.delete_bucket(Bucket=bucket)
    world.s3.create_bucket(Bucket=bucket)
    equal(world.s3.list_objects_v2(Bucket=bucket)["KeyCount"], 0, "KeyCount")


@case("DeleteBucket", "a bucket of another account is 403 AccessDenied", "API_DeleteBucket")
def delete_foreign(world):
    bucket = world.bucket()
    refused("AccessDenied", 403, stranger(world).client.delete_bucket, Bucket=bucket)
    world.s3.head_bucket(Bucket=bucket)


# ---- GetBucketLocation ----

@case("GetBucketLocation", "in us-east-1 the LocationConstraint is empty", "API_GetBucketLocation")
def location_empty(world):
    bucket = world.bucket()
    response = answered(world.raw.request("GET", "/" + bucket, "location="), 200)
    true(re.search(rb"<LocationConstraint " + re.escape(NAMESPACE) + rb"\s*(/>|></LocationConstraint>)", response.body), f"{response.body}")
    equal(world.s3.get_bucket_location(Bucket=bucket)["LocationConstraint"], None, "as boto3 reads it")


@case("GetBucketLocation", "of a bucket that is not there is 404 NoSuchBucket", "API_GetBucketLocation")
def location_missing(world):
    refused("NoSuchBucket", 404, world.s3.get_bucket_location, Bucket=fresh())


# ---- expected owner ----

OWNED = (("HeadBucket", "HEAD", "", ""), ("GetBucketLocation", "GET", "", "location="), ("ListObjectsV2", "GET", "", "list-type=2"),
         ("ListObjects", "GET", "", ""), ("ListObjectVersions", "GET", "", "versions="), ("ListMultipartUploads", "GET", "", "uploads="),
         ("GetBucketVersioning", "GET", "", "versioning="), ("DeleteBucket", "DELETE", "", ""), ("GetObject", "GET", "/k", ""),
         ("HeadObject", "HEAD", "/k", ""), ("PutObject", "PUT", "/k", ""), ("DeleteObject", "DELETE", "/k", ""),
         ("CreateMultipartUpload", "POST", "/k", "uploads="))
for operation, method, key, query in OWNED:
    @case(operation, "x-amz-expected-bucket-owner that names another account is 403 AccessDenied, without effect",
          "userguide/bucket-owner-condition")
    def owner_differs(world, method=method, key=key, query=query):
        bucket = world.bucket()
        world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
        headers = {"x-amz-expected-bucket-owner": "999999999999"}
        answered(world.raw.request(method, f"/{bucket}{key}", query, headers=headers), 403, "" if method == "HEAD" else "AccessDenied")
        equal(world.s3.get_object(Bucket=bucket, Key="k")["Body"].read(), b"x", "content")


@case("HeadBucket", "x-amz-expected-bucket-owner with the owner's account id is 200", "userguide/bucket-owner-condition")
def owner_fits(world):
    answered(world.raw.request("HEAD", "/" + world.bucket(), headers={"x-amz-expected-bucket-owner": ACCOUNT}), 200)


for value in ("12345", "12345678901x", "1234567890123"):
    @case("GetObject", f"x-amz-expected-bucket-owner: {value} is no account id: 400 InvalidBucketOwnerAWSAccountID", "API_Error")
    def owner_malformed(world, value=value):
        response = world.raw.request("GET", f"/{world.bucket()}/k", headers={"x-amz-expected-bucket-owner": value})
        answered(response, 400, "InvalidBucketOwnerAWSAccountID")


# ---- what a new bucket answers for each of its documents: Terraform and others read them all after CreateBucket ----

ABSENT = (("GetBucketCors", "cors", "NoSuchCORSConfiguration"), ("GetBucketWebsite", "website", "NoSuchWebsiteConfiguration"),
          ("GetBucketLifecycleConfiguration", "lifecycle", "NoSuchLifecycleConfiguration"),
          ("GetBucketReplication", "replication", "ReplicationConfigurationNotFoundError"),
          ("GetBucketEncryption", "encryption", "ServerSideEncryptionConfigurationNotFoundError"),
          ("GetObjectLockConfiguration", "object-lock", "ObjectLockConfigurationNotFoundError"),
          ("GetBucketTagging", "tagging", "NoSuchTagSet"), ("GetBucketPolicy", "policy", "NoSuchBucketPolicy"),
          ("GetBucketPolicyStatus", "policyStatus", "NoSuchBucketPolicy"),
          ("GetPublicAccessBlock", "publicAccessBlock", "NoSuchPublicAccessBlockConfiguration"),
          ("GetBucketOwnershipControls", "ownershipControls", "OwnershipControlsNotFoundError"))
for operation, query, code in ABSENT:
    @case(operation, f"of a new bucket: 404 {code}", f"API_{operation}")
    def absent_of_new(world, query=query, code=code):
        answered(world.raw.request("GET", "/" + world.bucket(), query), 404, code)

DEFAULTS = (("GetBucketVersioning", "versioning", "VersioningConfiguration", ""),
            ("GetBucketAccelerateConfiguration", "accelerate", "AccelerateConfiguration", ""),
            ("GetBucketRequestPayment", "requestPayment", "RequestPaymentConfiguration", "<Payer>BucketOwner</Payer>"),
            ("GetBucketLogging", "logging", "BucketLoggingStatus", ""),
            ("GetBucketNotificationConfiguration", "notification", "NotificationConfiguration", ""),
            ("GetBucketLocation", "location", "LocationConstraint", ""))
for operation, query, root, content in DEFAULTS:
    @case(operation, f"of a new bucket: 200 {root} with {content or 'nothing in it'}", f"API_{operation}")
    def default_of_new(world, query=query, root=root, content=content):
        body = answered(world.raw.request("GET", "/" + world.bucket(), query), 200).body.decode()
        equal(re.sub(r'^<\?.*\?>\s*', "", body), f'<{root} xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{content}</{root}>', "document")
