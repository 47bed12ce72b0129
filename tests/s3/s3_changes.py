"""What reads a bucket's journal on the S3 port. More of the feed, and events: tests/events."""
import http.client
import json

from tests.s3.s3_world import answered, case, equal


def feed(world, bucket, query, method="POST"):
    return world.raw.request(method, f"/{bucket}", "changes=&reader=r" + query)


@case("ReadBucketChanges", "a reader gets what changed since it was made, until it acknowledges that", "Choice",
      differs="Cairn's own: docs/reference/events.md")
def read(world):
    bucket = world.bucket()
    answered(feed(world, bucket, ""), 200)
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    pages = [json.loads(answered(feed(world, bucket, ""), 200).body) for _ in range(2)]
    equal([[(change["what"], change["key"]) for change in page["changes"]] for page in pages], [[("put", "k")]] * 2, "changes")
    equal(json.loads(feed(world, bucket, f"&ack={pages[0]['cursor']}").body)["changes"], [], "after the acknowledgement")


@case("DeleteBucketChangesReader", "204; of one that is not there 404 NoSuchReader", "Choice",
      differs="Cairn's own: docs/reference/events.md")
def remove(world):
    bucket = world.bucket()
    answered(feed(world, bucket, ""), 200)
    answered(feed(world, bucket, "", "DELETE"), 204)
    answered(feed(world, bucket, "", "DELETE"), 404, "NoSuchReader")


@case("ListenBucketNotification", "a line for each event that fits, from the answer's head on; reads alone are 400", "Choice",
      differs="MinIO's, for mc watch")
def listen(world):
    bucket, raw = world.bucket(), world.raw
    answered(raw.request("GET", f"/{bucket}", "events=s3%3AObjectAccessed%3A%2A"), 400, "InvalidArgument")
    query = "events=s3%3AObjectCreated%3A%2A&events=s3%3AObjectAccessed%3A%2A&prefix=a&suffix=z"
    watch = http.client.HTTPConnection(raw.host, raw.port, timeout=30)
    watch.request("GET", f"/{bucket}?{query}", headers=raw.sign("GET", f"/{bucket}", query, {}, "UNSIGNED-PAYLOAD"))
    lines = watch.getresponse()
    for key in ("a", "z", "a to z"):
        world.s3.put_object(Bucket=bucket, Key=key, Body=b"")
    record = next(records for line in lines if (records := json.loads(line)["Records"]))[0]
    watch.close()
    equal((record["eventName"], record["s3"]["object"]["key"]), ("s3:ObjectCreated:Put", "a to z"), "the first event")
