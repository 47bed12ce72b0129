"""The largest requests that AWS's limits allow, again and again: the server's memory does not follow them."""
import concurrent.futures

from tests.harness.s3http import md5_base64
from tests.s3.s3_world import answered, case, equal, true

LIMITS = "userguide/qfacts"
PARTS, KEYS, CONNECTIONS = 10000, 1000, 16
MORE, ALLOWED_MIB = 30, 16  # a request keeps nothing: 30 of a megabyte each would show


def stays_flat(world, send):
    for _ in range(5):  # what is allocated once
        send()
    before = world.server.memory_bytes()
    for _ in range(MORE):
        send()
    grown = (world.server.memory_bytes() - before) >> 20
    true(grown < ALLOWED_MIB, f"{MORE} requests cost {grown} MiB")


def from_many_connections(world, count, send):
    """[send(client, n) for n in range(count)], in order."""
    def run(first):
        client = world.root.raw
        answers = [(n, send(client, n)) for n in range(first, count, CONNECTIONS)]
        client.close()
        return answers
    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        return [answer for _, answer in sorted(pair for pairs in pool.map(run, range(CONNECTIONS)) for pair in pairs)]


@case("CompleteMultipartUpload", "with 10,000 parts takes memory for one request only", LIMITS)
def complete_of_10000_parts(world):
    """Parts of one byte, so each Complete reads all 10,000 and refuses them."""
    bucket = world.bucket()
    upload = world.s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    etags = from_many_connections(world, PARTS, lambda client, n: client.request(
        "PUT", f"/{bucket}/k", f"partNumber={n + 1}&uploadId={upload}", b"x").headers["etag"])
    parts = "".join(f"<Part><PartNumber>{n + 1}</PartNumber><ETag>{tag}</ETag></Part>" for n, tag in enumerate(etags))
    body = f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()
    stays_flat(world, lambda: answered(world.raw.request("POST", f"/{bucket}/k", "uploadId=" + upload, body), 400, "EntityTooSmall"))


@case("DeleteObjects", "of 1,000 locked versions takes memory for one request only", LIMITS)
def deletes_of_1000_locked(world):
    bucket = world.bucket(ObjectLockEnabledForBucket=True)
    world.s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}})
    digest = {"Content-MD5": md5_base64(b"x")}
    versions = from_many_connections(
        world, KEYS, lambda client, n: client.put(bucket, f"key-{n}", b"x", digest).headers["x-amz-version-id"])
    objects = {"Objects": [{"Key": f"key-{n}", "VersionId": version} for n, version in enumerate(versions)]}

    def refused_all():
        errors = world.s3.delete_objects(Bucket=bucket, Delete=objects).get("Errors", [])
        equal([error["Code"] for error in errors], ["AccessDenied"] * KEYS, "errors")
    stays_flat(world, refused_all)
