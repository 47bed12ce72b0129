#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Event notification with real processes and real webhooks. Brokers: run_brokers.py.

    tests/events/events.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import base64
import hashlib
import hmac
import json
import os
import re
import select
import socket
import threading
import time

from tests.cluster.cluster_world import with_cluster
from tests.events.event_world import Hook, configure, key_of, records_of, rule, through_faults
from tests.harness.any_store import any_store
from tests.harness.form import Form
from tests.harness.s3http import md5_base64
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.quotas.quota_world import user

VERSIONED = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
ALL = ("ObjectCreated:*", "ObjectRemoved:*", "ObjectTagging:*", "ObjectAcl:Put", "ObjectRetention:Put", "MultipartUpload:*",
       "LifecycleExpiration:*", "LifecycleTransition")


def ok(answer):
    true(answer.status // 100 == 2, f"{answer}")
    return answer


def begin(world, hook, *settings, options=(), rules=None):
    up = any_store(world, *options, disks=3)
    arn = up.ask("target", "add", "hook", "webhook", hook.url, *settings)["arn"]
    s3 = up.s3()
    ok(s3.make_bucket("bucket"))
    ok(configure(s3, "bucket", rule(arn, *(rules or ()), name="all")))
    return up, s3, arn


def shown(up, name="hook"):
    return next(row for row in up.ask("target", "list")["targets"] if row["name"] == name)


def put_document(s3, path, query, body):
    return ok(s3.request("PUT", path, query, body, {"content-md5": md5_base64(body)}))


def the_message_is_awss(world):
    hook = Hook()
    up, s3, arn = begin(world, hook)
    equal(arn, "arn:cairn:sqs:us-east-1:hook:webhook", "ARN")
    began = time.time()
    put = ok(user(up, "ann", "--account", "root").put("bucket", "a b/ü+x.txt", b"hello"))
    ok(s3.delete("bucket", "a b/ü+x.txt"))
    ok(s3.delete("bucket", "never there"))
    equal(s3.put("bucket", "refused", b"x", {"if-match": '"nothing"'}).status, 404, "a request that fails")
    ok(s3.put("bucket", "last", b""))
    made, removed, absent, last = sorted(hook.records(4), key=lambda record: record["s3"]["object"]["sequencer"])
    equal({name: hook.taken[0][name] for name in ("Service", "Event", "Bucket")},
          {"Service": "Amazon S3", "Event": "s3:TestEvent", "Bucket": "bucket"}, "the first message")
    owner = s3.request("GET", "/bucket", "acl=").value("ID")
    true(re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", made["eventTime"]) and
         made["eventTime"] >= time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(began)), made["eventTime"])
    equal(made, {
        "eventVersion": "2.1", "eventSource": "aws:s3", "awsRegion": "us-east-1", "eventTime": made["eventTime"],
        "eventName": "ObjectCreated:Put", "userIdentity": {"principalId": "ann"}, "requestParameters": {"sourceIPAddress": "127.0.0.1"},
        "responseElements": {name: put.headers[name] for name in ("x-amz-request-id", "x-amz-id-2")},
        "s3": {"s3SchemaVersion": "1.0", "configurationId": "all",
               "bucket": {"name": "bucket", "ownerIdentity": {"principalId": owner}, "arn": "arn:aws:s3:::bucket"},
               "object": {"key": "a+b/%C3%BC%2Bx.txt", "size": 5, "eTag": hashlib.md5(b"hello").hexdigest(),
                          "sequencer": made["s3"]["object"]["sequencer"]}}}, "the record")
    equal((removed["eventName"], sorted(removed["s3"]["object"]), key_of(last)), ("ObjectRemoved:Delete", ["key", "sequencer"], "last"), "others")
    equal((absent["eventName"], key_of(absent)), ("ObjectRemoved:Delete", "never there"), "the delete of a missing key")
    until("counted", lambda: (shown(up)["delivered"], shown(up)["waiting"]) == (4, 0))
    equal(up.stop(), 0, "exit status")


def each_change_has_its_name(world):
    hook = Hook()
    up, s3, _ = begin(world, hook, "parallel=1", rules=ALL, options=("--lifecycle-day", "1s"))
    ok(s3.request("PUT", "/bucket", "versioning=", VERSIONED))
    put_document(s3, "/bucket", "object-lock=", b"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")
    first = ok(s3.put("bucket", "a", b"1")).headers["x-amz-version-id"]
    ok(s3.request("PUT", "/bucket/copy", headers={"x-amz-copy-source": "/bucket/a"}))
    put_document(s3, "/bucket/a", "tagging=", b"<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>")
    ok(s3.request("DELETE", "/bucket/a", "tagging="))
    for _ in range(2):  # the second one changes nothing
        ok(s3.request("PUT", "/bucket/a", "acl=", headers={"x-amz-acl": "public-read"}))
    put_document(s3, "/bucket/copy", "retention=", b"<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2099-01-01T00:00:00Z</RetainUntilDate></Retention>")
    ok(s3.multipart_put("bucket", "parts", [b"part"]))
    upload = s3.request("POST", "/bucket/left", "uploads=").value("UploadId")
    ok(s3.request("PUT", "/bucket/left", f"partNumber=2&uploadId={upload}", headers={"x-amz-copy-source": "/bucket/a"}))
    ok(s3.request("DELETE", "/bucket/left", f"uploadId={upload}"))
    marker = ok(s3.delete("bucket", "a")).headers["x-amz-version-id"]
    ok(s3.request("DELETE", "/bucket/a", f"versionId={first}"))
    body = b"<Delete><Object><Key>parts</Key></Object></Delete>"
    ok(s3.request("POST", "/bucket", "delete=", body, {"content-md5": md5_base64(body)}))
    ok(s3.put("bucket", "old/x", b"1"))
    ok(s3.put("bucket", "cold/x", bytes(200000)))
    put_document(s3, "/bucket", "lifecycle=", b"<LifecycleConfiguration><Rule><Status>Enabled</Status><Prefix>old/</Prefix><Expiration><Days>1</Days>"
                 b"</Expiration></Rule><Rule><Status>Enabled</Status><Prefix>cold/</Prefix><Transition><Days>1</Days><StorageClass>"
                 b"INTELLIGENT_TIERING</StorageClass></Transition></Rule></LifecycleConfiguration>")
    records = hook.records(17)
    equal([(record["eventName"], key_of(record)) for record in records[:15]], [
        ("ObjectCreated:Put", "a"), ("ObjectCreated:Copy", "copy"), ("ObjectTagging:Put", "a"), ("ObjectTagging:Delete", "a"),
        ("ObjectAcl:Put", "a"), ("ObjectRetention:Put", "copy"), ("MultipartUpload:PartUploaded", "parts"),
        ("ObjectCreated:CompleteMultipartUpload", "parts"), ("MultipartUpload:PartCopied", "left"), ("MultipartUpload:Aborted", "left"),
        ("ObjectRemoved:DeleteMarkerCreated", "a"), ("ObjectRemoved:Delete", "a"), ("ObjectRemoved:DeleteMarkerCreated", "parts"),
        ("ObjectCreated:Put", "old/x"), ("ObjectCreated:Put", "cold/x")], "events")
    equal([records[at]["s3"]["object"]["versionId"] for at in (0, 2, 10, 11)], [first, first, marker, first], "version ids")
    equal([records[8]["s3"]["object"][name] for name in ("uploadId", "partNumber")], [upload, 2], "of a part")
    equal(records[12]["userIdentity"]["principalId"], "root", "of DeleteObjects")
    by_rule = {record["eventName"]: record for record in records[15:17]}
    equal(sorted(by_rule), ["LifecycleExpiration:DeleteMarkerCreated", "LifecycleTransition"], "by rules")
    equal(by_rule["LifecycleTransition"]["lifecycleEventData"], {"transitionEventData": {"destinationStorageClass": "INTELLIGENT_TIERING"}}, "class")
    up.ask("fsck")


def configurations_are_checked(world):
    hook = Hook()
    up, s3, arn = begin(world, hook)
    before = s3.request("GET", "/bucket", "notification=").body
    for what, code, rules in (
            ("an unknown event", "InvalidArgument", [rule(arn, "ObjectCreated:Sing")]),
            ("an unknown read", "InvalidArgument", [rule(arn, "ObjectAccessed:List")]),
            ("nobody's ARN", "InvalidArgument", [rule(arn.replace("hook:", "other:", 1))]),
            ("another kind", "InvalidArgument", [rule(arn.replace("webhook", "kafka"))]),
            ("another region", "InvalidArgument", [rule(arn.replace("us-east-1", "eu-west-1"))]),
            ("overlap", "InvalidArgument", [rule(arn, prefix="a", suffix=".jpg"), rule(arn, "ObjectCreated:Put", prefix="ab", suffix="g")]),
            ("one id twice", "InvalidArgument", [rule(arn, name="x", prefix="a"), rule(arn, name="x", prefix="b")]),
            ("two prefixes", "InvalidArgument", [rule(arn, prefix="a", suffix="b").replace("suffix", "Prefix")]),
            ("another filter", "InvalidArgument", [rule(arn, prefix="a").replace("prefix", "infix")]),
            ("too many", "InvalidArgument", [rule(arn, prefix=f"{i:03}") for i in range(101)]),
            ("no event", "MalformedXML", [f"<QueueConfiguration><Queue>{arn}</Queue></QueueConfiguration>"]),
            ("EventBridge", "NotImplemented", ["<EventBridgeConfiguration/>"])):
        equal(configure(s3, "bucket", *rules).code, code, what)
    equal(s3.request("GET", "/bucket", "notification=").body, before, "after refusals")

    other = Hook()
    up.ask("target", "add", "other", "webhook", other.url, "format=minio")
    ok(configure(s3, "bucket", rule("arn:minio:sqs::other:webhook", prefix="m/"), rule(arn, name="jpg", prefix="p/", suffix=".jpg"),
                 rule("arn:aws:sns:us-east-1:000000000000:hook", name="png", prefix="p/", suffix=".png", element="Topic"),
                 rule("arn:aws:lambda:us-east-1:000000000000:function:hook", name="f", prefix="f/", element="CloudFunction"),
                 headers={"x-amz-skip-destination-validation": "true"}))
    stored = s3.request("GET", "/bucket", "notification=")
    true(len(stored.values("Id")) == 4 and stored.values("Name")[:3] == ["Prefix", "Prefix", "Suffix"], f"{stored.body}")
    for key in ("p/1.gif", "x.jpg", "p/1.jpg", "p/1.png", "m/1", "f/1"):
        ok(s3.put("bucket", key, b""))
    equal(sorted((record["s3"]["configurationId"], key_of(record)) for record in hook.records(3)),
          [("f", "f/1"), ("jpg", "p/1.jpg"), ("png", "p/1.png")], "by their rules")
    other.records(1)
    equal([(message["EventName"], message["Key"]) for message in other.taken], [("s3:ObjectCreated:Put", "bucket/m/1")], "as MinIO")
    true(len(hook.taken) <= 4, "no second test message")

    has(up.output("target", "remove", "other", status=1), "the bucket bucket sends events to it")
    ok(configure(s3, "bucket"))
    equal(s3.request("GET", "/bucket", "notification=").values("Id"), [], "switched off")
    up.ask("target", "remove", "other")
    until("the journal is gone", lambda: up.ask("journal")["readers"] == [] and up.status()["journal"]["bytes"] == 0)


def rules_are_those_of_the_changes_time(world):
    """Also across a restart, and where the bucket is gone before the target comes."""
    world.form = Form.SERVER
    hook = Hook(up=False)
    up, s3, arn = begin(world, hook)
    for name, prefix in (("as", "a"), ("bs", "b")):
        ok(configure(s3, "bucket", rule(arn, name=name, prefix=prefix)))
        for key in "ab":
            ok(s3.put("bucket", key, b""))
    for key in "ab":
        ok(s3.delete("bucket", key))
    ok(s3.request("DELETE", "/bucket"))
    has(until("it is said", lambda: up.status()["targets_failing"])[0]["error"], "connect")
    has(up.output("status", "--verbose"), "Target        hook has been failing since")
    up.ask("fsck")
    up.kill()
    up = world.up(world.dirs(3))
    hook.start()
    equal([(record["s3"]["configurationId"], record["eventName"], key_of(record)) for record in hook.records(3)],
          [("as", "ObjectCreated:Put", "a"), ("bs", "ObjectCreated:Put", "b"), ("bs", "ObjectRemoved:Delete", "b")], "events")
    until("nothing is left", lambda: up.ask("journal")["readers"] == [] and shown(up)["failing_since"] is None)


def signed_and_as_cloudevents(world):
    world.form = Form.SERVER
    hook, key = Hook(), os.urandom(24)
    path = os.path.join(world.base, "secret")
    with open(path, "wb") as file:
        file.write(b"\xef\xbb\xbfwhsec_" + base64.b64encode(key) + b"\r\n")
    hook.url += "?code=hidden-code"
    up, s3, _ = begin(world, hook, "format=cloudevents", f"secret=@{path}", "authorization=Bearer hidden-token")
    ok(s3.put("bucket", "a b", b"x"))
    until("two messages", lambda: len(hook.taken) == 2)
    target, headers, body = hook.seen[1]
    signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    equal((target, headers["webhook-signature"], headers["authorization"], headers["content-type"]),
          ("/hook?code=hidden-code", "v1," + base64.b64encode(hmac.digest(key, signed, "sha256")).decode(), "Bearer hidden-token",
           "application/cloudevents+json"), "the request")
    event = json.loads(body)
    equal([event[name] for name in ("specversion", "id", "source", "type", "subject")],
          ["1.0", headers["webhook-id"], "aws:s3.us-east-1.bucket", "com.amazonaws.s3.ObjectCreated:Put", "a b"], "the envelope")
    said = up.log + up.output("target", "list") + json.dumps(up.ask("target", "list"))
    up.stop()
    stored = b""
    for folder, _, files in os.walk(world.dir("d1")):
        for name in files:
            with open(os.path.join(folder, name), "rb") as file:
                stored += file.read(8 << 20)
    true("hidden-" not in said and b"hidden-" not in stored and b"127.0.0.1:%d/hook" % hook.port in stored, "secrets are shown, or lie open")


def the_verbs(world):
    hook = Hook()
    up = world.up(world.dirs(3))
    has(up.output("target", "list"), "There are no targets")
    for words, said in ((["a b", "webhook", hook.url], "name must be 1 to 64"), (["t", "pigeon", hook.url], "webhook, lambda"),
                        (["t", "webhook", "ftp://127.0.0.1/x"], "must look like https://"),
                        (["t", "webhook", "nonsense"], "must look like"),
                        (["t", "webhook", "http://me:secret@127.0.0.1/"], "as settings"), (["t", "kafka", "kafka://127.0.0.1:1"], "TOPIC"),
                        (["t", "webhook", hook.url, "colour=red"], "no setting 'colour'"), (["t", "webhook", hook.url, "format=xml"], "one of"),
                        (["t", "webhook", hook.url, "timeout=0"], "positive integer"),
                        (["t", "webhook", hook.url, "authorization=a\nb"], "one line"),
                        (["t", "redis", "redis://127.0.0.1:1"], "needs stream=")):
        has(up.output("target", "add", *words, status=1), said)
    has(up.output("target", "add", "t", "webhook", hook.url, "secret", status=2), "SETTING=VALUE")
    away = Hook(up=False)
    has(up.output("target", "add", "t", "webhook", away.url), "arn:cairn:sqs:us-east-1:t:webhook")
    has(up.output("target", "test", "t", status=1), "connect")
    has(up.output("target", "add", "t", "webhook", hook.url, status=1), "--replace")
    up.ask("target", "add", "t", "webhook", hook.url, "--replace")
    has(up.output("target", "test", "t"), "accepted a test message")
    equal([message["Event"] for message in hook.taken], ["s3:TestEvent"], "messages")
    has(up.output("target", "test", "nobody", status=1), "no target 'nobody'")
    with open(f"/proc/{up.process.pid}/maps") as maps:
        equal(re.findall(r"lib(?:rdkafka|nats|rabbitmq|pq|mosquitto)\.so", maps.read()), [], "libraries that no target needs")
    up.ask("target", "remove", "t")
    equal(up.ask("target", "list")["targets"], [], "targets")


def a_bad_webhook_holds_up_itself_alone(world):
    good, elsewhere = Hook(), Hook()
    up, s3, arn = begin(world, good)
    listeners = {name: socket.create_server(("127.0.0.1", 0)) for name in ("never", "garbage")}

    def babble():
        while True:
            with listeners["garbage"].accept()[0] as connection:
                connection.sendall(b"\xff\x00 no HTTP at all\r\n\r\n")
    threading.Thread(target=babble, daemon=True).start()
    urls = {name: f"http://127.0.0.1:{listener.getsockname()[1]}/" for name, listener in listeners.items()}
    urls["moved"] = Hook(lambda *_: (307, {"location": elsewhere.url})).url
    picky = Hook(lambda _, message: 200 if "Records" in message and key_of(message["Records"][0]) != "picky/2" else 400)
    urls["picky"] = picky.url
    arns = {name: up.ask("target", "add", name, "webhook", url, "parallel=1", "timeout=600")["arn"] for name, url in urls.items()}
    ok(configure(s3, "bucket", rule(arn, prefix="good/"), *(rule(arns[name], prefix=name + "/") for name in arns)))
    for name in (*arns, "good"):
        for i in range(1, 4):
            ok(s3.put("bucket", f"{name}/{i}", b""))
    equal(len(good.records(3)), 3, "the good one's")
    until("each says why", lambda: all(shown(up, name)["error"] for name in ("garbage", "moved", "picky")))
    has(shown(up, "moved")["error"], "redirects are not followed")
    equal(([key_of(record) for record in picky.records(1)], elsewhere.seen), (["picky/1"], []), "what has come")
    has(up.output("target", "skip", "picky", "bucket"), "picky/2")
    equal([key_of(record) for record in picky.records(2)], ["picky/1", "picky/3"], "after the skip")
    equal(shown(up, "picky")["dropped"], 1, "counted")
    until("the one that never answers is called", lambda: select.select([listeners["never"]], [], [], 0)[0])
    equal(up.stop(), 0, "exit status")  # stop() gives up long before the 600 s of that call are over


def a_refused_event_holds_up_its_bucket_alone(world):
    hook = Hook(lambda _, message: 200 if "Records" in message and key_of(message["Records"][0]) != "bad" else 400)
    up, s3, arn = begin(world, hook, "parallel=1")
    ok(s3.make_bucket("other"))
    ok(configure(s3, "other", rule(arn)))
    for key in ("bad", "behind"):
        ok(s3.put("bucket", key, b""))
    for i in range(300):
        ok(s3.put("other", f"{i:03}", b""))
    equal([key_of(record) for record in hook.records(300)], [f"{i:03}" for i in range(300)], "the other bucket's")
    equal((up.log.count("event=target_fails"), up.log.count("event=target_back")), (1, 0), "lines of the log")


def forbidden_ranges_get_nothing(world):
    world.form = Form.SERVER
    hook = Hook()
    hook.url = hook.url.replace("127.0.0.1", "localhost")
    has(world.cairn("server", "--forbid-targets", "10.0.0.0/33", world.dir("d1")).stderr, "not a list of address ranges")
    up, s3, _ = begin(world, hook, options=("--forbid-targets", "127.0.0.0/8,::1"))
    ok(s3.put("bucket", "a", b""))
    up.ask("target", "add", "redis", "redis", f"redis://127.0.0.1:{hook.port}", "stream=s")
    up.ask("target", "add", "kafka", "kafka", f"kafka://127.0.0.1:{hook.port}/t", "timeout=1")
    for name in ("hook", "redis", "kafka"):
        has(up.output("target", "test", name, status=1), "--forbid-targets")
    equal(hook.seen, [], "requests")


def a_function_is_tried_three_times(world):
    """Against a mock of Lambda's Invoke; AWS's emulator is in run_brokers.py."""
    function = Hook(lambda _, message: (200, {"x-amz-function-error": "Unhandled"} if key_of(message["Records"][0]) == "bad" else {}))
    up = any_store(world, disks=3)
    arn = up.ask("target", "add", "f", "lambda", function.url.removesuffix("/hook"), "function=thumbs", "access-key=AK",
               "secret-key=SK")["arn"]
    s3 = up.s3()
    for bucket in ("one", "two"):
        ok(s3.make_bucket(bucket))
        ok(configure(s3, bucket, rule(arn, element="CloudFunction")))
        for key in ("bad", "good"):
            ok(s3.put(bucket, key, b""))
    for bucket in ("one", "two"):
        equal([key_of(record) for record in function.records(8) if record["s3"]["bucket"]["name"] == bucket],
              ["bad", "bad", "bad", "good"], "invocations")
    path, headers, _ = function.seen[0]
    equal(path, "/2015-03-31/functions/thumbs/invocations", "path")
    has(headers["authorization"], "/us-east-1/lambda/aws4_request")
    until("counted", lambda: (shown(up, "f")["passed_over"], shown(up, "f")["delivered"]) == (2, 2))


def beyond_the_limit_the_oldest_go(world):
    hook = Hook(up=False)
    up, s3, _ = begin(world, hook, "parallel=1")
    up.ask("journal", "limit", "--size", "64KiB")
    for i in range(600):
        ok(s3.put("bucket", f"{i:03}", b""))
    until("within its limit", lambda: up.ask("journal")["readers"][0]["journal_bytes"] <= 65536)
    reader = up.ask("journal")["readers"][0]
    true(reader["dropped"] > 0 and reader["dropped"] + reader["waiting"] == 600, f"{reader}")
    until("the alarm", lambda: "\ncairn_journal_readers_behind 1\n" in up.http("/metrics")[1] and "journal unread" in up.output("status"))
    has(up.log, "event=changes_dropped bucket=bucket")
    hook.start()
    equal([key_of(record) for record in hook.records(reader["waiting"])], [f"{i:03}" for i in range(reader["dropped"], 600)], "the newest")
    until("it stays counted", lambda: (shown(up)["dropped"], shown(up)["waiting"]) == (reader["dropped"], 0))
    equal(len(records_of(hook.taken)), reader["waiting"], "events")


def through_kills_in_a_cluster(_world):
    hook = Hook(lambda *_: time.sleep(0.002) or 200, up=False)
    with_cluster(lambda cluster: through_faults(cluster, "hook", hook, ["webhook", hook.url], writes=4000), nodes=3, disks=1, voters=3)


CASES = {case.__name__: case for case in (
    the_message_is_awss, each_change_has_its_name, configurations_are_checked, rules_are_those_of_the_changes_time,
    signed_and_as_cloudevents, the_verbs, a_bad_webhook_holds_up_itself_alone, a_refused_event_holds_up_its_bucket_alone,
    forbidden_ranges_get_nothing, a_function_is_tried_three_times,
    beyond_the_limit_the_oldest_go, through_kills_in_a_cluster)}

if __name__ == "__main__":
    run_cases("events", CASES)
