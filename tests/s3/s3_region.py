"""A server of another region than us-east-1, and one for every region: each of its own, started by the first case that asks."""
import atexit
import secrets

from tests.harness.s3http import S3
from tests.harness.server import Server
from tests.s3.s3_world import answered, case, equal
from tests.s3.sdk import s3_client

STARTED = {}


def endpoint(*args):
    """An S3 client of a server with these options."""
    if args not in STARTED:
        STARTED[args] = Server(disks=1, args=args).start()
        atexit.register(STARTED[args].close)
    server = STARTED[args]
    return S3("127.0.0.1", server.port, server.access, server.secret, region="eu-west-1")


def irish():
    return endpoint("--region", "eu-west-1")


def made(s3, location=None):
    name = "case-" + secrets.token_hex(8)
    constraint = f"<CreateBucketConfiguration><LocationConstraint>{location}</LocationConstraint></CreateBucketConfiguration>"
    return name, s3.request("PUT", f"/{name}", body=constraint.encode() if location else b"")


for location in ("eu-west-1", "EU"):
    @case("CreateBucket", f"at the endpoint of eu-west-1, LocationConstraint {location} is accepted", "API_CreateBucket")
    def constraint_own(_, location=location):
        name, response = made(irish(), location)
        answered(response, 200)
        equal(irish().request("GET", f"/{name}", "location=").value("LocationConstraint"), "", "no second element")
        equal(b">eu-west-1</LocationConstraint>" in irish().request("GET", f"/{name}", "location=").body, True, "GetBucketLocation")


@case("GetBucketLocation", "outside us-east-1 the LocationConstraint is the region's name", "API_GetBucketLocation")
def location_named(_):
    name, _ = made(irish())
    equal(b">eu-west-1</LocationConstraint>" in answered(irish().request("GET", f"/{name}", "location="), 200).body, True, "text")


@case("HeadBucket", "x-amz-bucket-region is the region of the bucket", "API_HeadBucket")
def head_region(_):
    name, _ = made(irish())
    equal(irish().request("HEAD", f"/{name}").headers["x-amz-bucket-region"], "eu-west-1", "header")


@case("CreateBucket", "outside us-east-1, again by its owner is 409 BucketAlreadyOwnedByYou", "API_CreateBucket")
def create_again(_):
    name, _ = made(irish())
    answered(irish().request("PUT", f"/{name}"), 409, "BucketAlreadyOwnedByYou")


@case("CreateBucket", "outside us-east-1 a request without LocationConstraint makes a bucket of the endpoint's region", "Choice",
      differs="AWS answers 400 IllegalLocationConstraintException")
def constraint_absent(_):
    answered(made(irish())[1], 200)


for location in ("us-west-2", "atlantis", "aws-global"):
    @case("CreateBucket", f"E43: outside us-east-1, LocationConstraint {location} is 400 IllegalLocationConstraintException", "API_Error")
    def constraint_other(_, location=location):
        answered(made(irish(), location)[1], 400, "IllegalLocationConstraintException")


@case("ListBuckets", "a signature for us-east-1 at another region's endpoint is 400 AuthorizationHeaderMalformed with its Region",
      "API_Error")
def signed_elsewhere(_):
    s3 = irish()
    s3.region = "us-east-1"
    equal(answered(s3.request("GET", "/"), 400, "AuthorizationHeaderMalformed").value("Region"), "eu-west-1", "Region")


for operation in ("get_object", "head_object", "put_object", "delete_object"):
    @case("".join(word.title() for word in operation.split("_")),
          "botocore set to another region finds the right one from the refusal, and goes on",
          "API_Error")
    def redirected(world, operation=operation):
        bucket = world.bucket()
        world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
        elsewhere = s3_client(world.server.url, "eu-west-1", aws_access_key_id=world.server.access,
                              aws_secret_access_key=world.server.secret, config=world.s3.meta.config)
        getattr(elsewhere, operation)(Bucket=bucket, Key="k")


@case("HeadBucket", "a signature for another region is 400 with x-amz-bucket-region", "API_HeadBucket")
def head_signed_elsewhere(world):
    s3 = world.root.raw  # a new one: the region is not for others
    s3.region = "eu-west-1"
    equal(answered(s3.request("HEAD", "/" + world.bucket()), 400).headers.get("x-amz-bucket-region"), "us-east-1", "header")


@case("ListBuckets", "with --any-region a signature for any region is accepted", "Choice", differs="AWS has one region for each endpoint")
def signed_anywhere(_):
    for region in ("eu-west-1", "auto", "us-east-1"):
        s3 = endpoint("--any-region")
        s3.region = region
        answered(s3.request("GET", "/"), 200)
