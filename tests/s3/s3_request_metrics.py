"""What metrics configurations count, as /metrics of all gateways together says it."""
import re
import urllib.request

from tests.harness.s3http import S3
from tests.s3.document_cases import delete, put
from tests.s3.s3_configuration_ids import TAG, metrics
from tests.s3.s3_world import answered, case, equal

SOURCE = "userguide/metrics-configurations"


def counted(world, bucket, name):
    """{kind, status, received_bytes or sent_bytes: number} of what is not 0; None where no gateway has that configuration."""
    found, opener = {}, urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for admin in world.server.gateway_admins:
        with opener.open(f"http://{admin}/metrics", timeout=20) as answer:
            text = answer.read().decode()
        line = rf'^cairn_bucket_(\w+)_total{{bucket="{bucket}",id="{name}"(?:,\w+="(\w+)")?}} (\d+)$'
        for family, label, number in re.findall(line, text, re.MULTILINE):
            found[label or family] = found.get(label or family, 0) + int(number)
    return {key: number for key, number in found.items() if number} if found else None


def four_times(world):
    """Clients that reach each gateway: a balancer that serves others too may send four requests to the same one."""
    return [world.server.gateway_s3(i % len(world.server.gateway_addresses)) for i in range(4)]


def configured(world, inside=""):
    bucket = world.bucket()
    answered(put(world, bucket, "metrics&id=m", metrics("m", inside)), 204)
    return bucket


@case("PutBucketMetricsConfiguration", "without a filter it counts the bucket's requests by kind, errors and bytes in /metrics", SOURCE,
      differs="Prometheus, not CloudWatch")
def metrics_of_a_bucket(world):
    bucket, other = configured(world), world.bucket()
    answers = [world.raw.get(bucket, "none"), world.raw.put(bucket, "a", bytes(100)), world.raw.get(bucket, "a"),
               world.raw.request("GET", f"/{bucket}", "list-type=2"), world.raw.request("GET", f"/{bucket}", "versioning="),
               world.raw.stat(bucket, "a"), world.raw.request("POST", f"/{bucket}/a", "uploads="), world.raw.delete(bucket, "a")]
    answered(world.raw.put(other, "a", b"x"), 200)
    equal(counted(world, bucket, "m"), {"put": 1, "get": 2, "head": 1, "list": 1, "other": 1, "post": 1, "delete": 1, "4xx": 1,
                                        "received_bytes": 100, "sent_bytes": sum(len(answer.body) for answer in answers)}, "counters")
    equal(counted(world, other, "m"), None, "a bucket without one")


@case("PutBucketMetricsConfiguration", "with a prefix it counts requests for single objects below it", SOURCE)
def metrics_of_a_prefix(world):
    bucket = configured(world, "<Filter><Prefix>in/</Prefix></Filter>")
    for key, size in (("in/a", 300000), ("in", 5), ("out/in/a", 7)):
        answered(world.raw.put(bucket, key, bytes(size)), 200)
        answered(world.raw.get(bucket, key), 200)
    world.raw.list_all(bucket, "in/")
    equal(counted(world, bucket, "m"), {"put": 1, "get": 1, "received_bytes": 300000, "sent_bytes": 300000}, "counters")


@case("PutBucketMetricsConfiguration", "with tags it counts requests for objects and uploads that have all of them, or get them", SOURCE)
def metrics_of_tags(world):
    bucket = configured(world, f"<Filter><And><Prefix>in/</Prefix>{TAG}<Tag><Key>l</Key><Value>w</Value></Tag></And></Filter>")
    for key, tags in (("in/a", "l=w&more=1&k=v"), ("in/b", "k=v"), ("in/c", "k=v&l=x"), ("in/d", ""), ("out", "k=v&l=w")):
        path, tagging = f"/{bucket}/{key}", {"x-amz-tagging": tags} if tags else {}
        answered(world.raw.put(bucket, key, b"12345", tagging), 200)
        answered(world.raw.stat(bucket, key), 200)
        answered(world.raw.request("PUT", f"{path}-copy", headers={"x-amz-copy-source": path}), 200)
        answered(world.raw.delete(bucket, key), 204)
        upload = answered(world.raw.request("POST", path, "uploads=", headers=tagging), 200).value("UploadId")
        answered(world.raw.request("PUT", path, f"partNumber=1&uploadId={upload}", b"123"), 200)
    got = counted(world, bucket, "m")
    del got["sent_bytes"]
    equal(got, {"put": 3, "head": 1, "delete": 1, "post": 1, "received_bytes": 8}, "counters")


@case("PutBucketMetricsConfiguration", "a wrong signature counts as 4xx, at a gateway that has served the bucket", "Choice")
def metrics_of_refusals(world):
    bucket = configured(world, "<Filter><Prefix>in/</Prefix></Filter>")
    stranger = S3("127.0.0.1", world.server.port, world.root.access, "wrong")
    for _ in range(4):  # each gateway behind the balancer
        world.root.raw.list_all(bucket)
    answered(stranger.get(bucket, "in/a"), 403, "SignatureDoesNotMatch")
    equal(counted(world, bucket, "m")["4xx"], 1, "4xx")


@case("DeleteBucketMetricsConfiguration", "its counters go with the bucket's next request; those of others count on", "Choice")
def metrics_end(world):
    bucket = configured(world, "<Filter><Prefix>a</Prefix></Filter>")
    answered(put(world, bucket, "metrics&id=goes", metrics("goes")), 204)
    answered(world.raw.put(bucket, "a", b"x"), 200)
    equal(counted(world, bucket, "goes"), {"put": 1, "received_bytes": 1}, "before")
    answered(delete(world, bucket, "metrics&id=goes"), 204)
    for s3 in four_times(world):
        answered(s3.put(bucket, "a", b"x"), 200)
    equal((counted(world, bucket, "goes"), counted(world, bucket, "m")), (None, {"put": 5, "received_bytes": 5}), "after")
    answered(world.raw.delete(bucket, "a"), 204)
    world.s3.delete_bucket(Bucket=bucket)
    for s3 in four_times(world):
        answered(s3.get(bucket, "a"), 404, "NoSuchBucket")
    equal(counted(world, bucket, "m"), None, "after the bucket")


@case("PutBucketMetricsConfiguration", "all of 1,000 count, however long their filters", "Choice")
def metrics_of_many(world):
    bucket = world.bucket()
    tags = "".join(f"<Tag><Key>{i}</Key><Value>{'v' * 256}</Value></Tag>" for i in range(10))  # more than one answer of the metadata
    for number in range(999):
        answered(put(world, bucket, f"metrics&id={number}", metrics(number, f"<Filter><And><Prefix>x</Prefix>{tags}</And></Filter>")), 204)
    answered(put(world, bucket, "metrics&id=last", metrics("last")), 204)
    answered(world.raw.put(bucket, "a", b"x"), 200)
    equal((counted(world, bucket, "0"), counted(world, bucket, "last")), ({}, {"put": 1, "received_bytes": 1}), "counters")
