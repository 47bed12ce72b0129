"""RestoreObject without an archival class. tests/tiering/restores.py has the cases that need one."""
from tests.s3.s3_world import answered, case

PAGE = "API_RestoreObject"


def restore(world, bucket, inside="<Days>1</Days>", query=""):
    return world.raw.request("POST", f"/{bucket}/k", "restore=" + query, f"<RestoreRequest>{inside}</RestoreRequest>".encode())


def holding(world, **options):
    bucket = world.bucket(**options)
    answered(world.raw.put(bucket, "k", b"x"), 200)
    return bucket


@case("RestoreObject", "an object that is not archived is 403 InvalidObjectState", PAGE)
def not_archived(world):
    answered(restore(world, holding(world)), 403, "InvalidObjectState")


@case("RestoreObject", "a missing key or version is 404, and the id of a delete marker is 405", "Choice")
def nothing_to_restore(world):
    answered(restore(world, world.bucket()), 404, "NoSuchKey")
    bucket = holding(world, versioning="Enabled")
    marker = world.s3.delete_object(Bucket=bucket, Key="k")["VersionId"]
    answered(restore(world, bucket), 404, "NoSuchKey")
    answered(restore(world, bucket, query=f"&versionId={marker}"), 405, "MethodNotAllowed")
    answered(restore(world, bucket, query="&versionId=null"), 404, "NoSuchVersion")


@case("RestoreObject", "Days must be given and between 1 and 30,000, and Tier must be one of the three", "Choice")
def bad_restore_requests(world):
    bucket = holding(world)
    for inside, code in (("", "InvalidRequest"), ("<Days>0</Days>", "InvalidArgument"), ("<Days>30001</Days>", "InvalidArgument"),
                         ("<Days>soon</Days>", "MalformedXML"),
                         ("<Days>1</Days><GlacierJobParameters><Tier>Fast</Tier></GlacierJobParameters>", "MalformedXML")):
        answered(restore(world, bucket, inside), 400, code)
    answered(world.raw.request("POST", f"/{bucket}/k", "restore="), 400, "MissingRequestBodyError")


@case("RestoreObject", "a SELECT request is 501 NotImplemented", "Choice")
def select_restore(world):
    answered(restore(world, holding(world), "<Type>SELECT</Type>"), 501, "NotImplemented")
