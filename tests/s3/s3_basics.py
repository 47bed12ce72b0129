"""Objects without versions: what every other area stands on."""
from tests.s3.s3_world import case, equal, refused


@case("PutObject", "the last write wins, and its ETag is the MD5 of the content", "API_PutObject")
def last_write_wins(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"one")
    put = world.s3.put_object(Bucket=bucket, Key="k", Body=b"two")
    got = world.s3.get_object(Bucket=bucket, Key="k")
    equal(got["Body"].read(), b"two", "body")
    equal((put["ETag"], got["ETag"]), ('"b8a9f715dbb64fd5c56e7783c6820a61"',) * 2, "ETag")


@case("GetObject", "a key that is not there is 404 NoSuchKey", "API_GetObject")
def missing_key(world):
    refused("NoSuchKey", 404, world.s3.get_object, Bucket=world.bucket(), Key="nothing")
