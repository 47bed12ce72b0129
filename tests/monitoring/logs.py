#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Access logs and the audit (docs/reference/monitor.md) with real processes.

    tests/monitoring/logs.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import gzip
import json
import os
import re
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

from tests.cluster.cluster_world import with_cluster
from tests.events.event_world import Hook
from tests.harness.ports import free_port
from tests.harness.s3http import S3, md5_base64
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import PATIENCE_SECONDS, until
from tests.quotas.quota_world import user

VERSIONED = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
FIELDS = ["owner", "bucket", "time", "address", "requester", "id", "operation", "key", "uri", "status", "error", "sent", "size", "total",
          "turnaround", "referer", "agent", "version", "host_id", "signature", "cipher", "auth", "host", "tls", "access_point", "acl"]


def ok(answer):
    true(answer.status // 100 == 2, f"{answer}")
    return answer


def document(s3, path, query, body, method="PUT"):
    body = body.encode() if isinstance(body, str) else body
    return s3.request(method, path, query, body, {"content-md5": md5_base64(body)})


def log_to(s3, bucket, target="logs", prefix="of/", more=""):
    return document(s3, f"/{bucket}", "logging=", f"<BucketLoggingStatus><LoggingEnabled><TargetBucket>{target}</TargetBucket>"
                    f"<TargetPrefix>{prefix}</TargetPrefix>{more}</LoggingEnabled></BucketLoggingStatus>")


def begin(world, *options):
    dirs = world.dirs(3)
    up = world.up(dirs, *options)
    s3 = up.s3()
    ok(s3.make_bucket("bucket"))
    ok(s3.make_bucket("logs"))
    return dirs, up, s3


def lines_of(s3, prefix=""):
    lines = []
    for key in s3.list_all("logs", prefix):
        body = ok(s3.get("logs", key)).body.decode("ascii")
        true(body.endswith("\n"), f"{key} ends with a whole line")
        for line in body.splitlines():
            fields = re.findall(r'\[[^\]]*\]|"[^"]*"|[^ ]+', line)
            equal((len(fields), " ".join(fields)), (len(FIELDS), line), "the fields of a line")
            lines.append(dict(zip(FIELDS, fields)))
    return lines


def metric(up, name):
    found = re.search(rf"^{re.escape(name)} (\d+)$", up.http("/metrics")[1], re.MULTILINE)
    true(found, f"{name} in /metrics")
    return int(found[1])


def deletion(*keys):
    return "<Delete>" + "".join(f"<Object><Key>{key}</Key></Object>" for key in keys) + "</Delete>"


def lines_are_awss_and_complete_at_a_stop(world):
    dirs, up, s3 = begin(world)
    ok(s3.make_bucket("other"))
    ok(s3.request("PUT", "/bucket", "versioning=", VERSIONED))
    owner = s3.request("GET", "/bucket", "acl=").value("ID")
    ok(log_to(s3, "bucket"))
    began = time.time()
    put = ok(user(up, "ann", "--account", "root").put("bucket", "a b/ü.txt", b"hello",
                                                      {"user-agent": 'say "hi" \\', "x-amz-acl": "public-read"}))
    put_seconds = range(int(began), int(time.time()) + 1)
    version = put.headers["x-amz-version-id"]
    ok(s3.get("bucket", "a b/ü.txt", {"range": "bytes=0-1", "referer": "http://site/page?X-Amz-Signature=abc123&a=1"}))
    equal(s3.get("bucket", "absent").status, 404, "a key that is not there")
    url = s3.presign("GET", "/bucket/a%20b/%C3%BC.txt", 60)
    ok(s3.raw(s3.head("GET", url, {"host": f"{s3.host}:{s3.port}"})))
    ok(s3.raw(s3.head("GET", "/bucket/a%20b/%C3%BC.txt", {"host": "anybody"})))
    ok(s3.request("PUT", "/other/copy", headers={"x-amz-copy-source": "/bucket/a%20b/%C3%BC.txt"}))
    ok(s3.request("PUT", "/bucket/back", headers={"x-amz-copy-source": "/other/copy"}))
    ok(s3.multipart_put("bucket", "parts", [b"part"]))
    ok(document(s3, "/bucket", "delete=", deletion("back", "parts", "k" * 1025), "POST"))
    ok(s3.request("GET", "/bucket", "requestPayment="))
    ok(s3.request("GET", "/bucket", "list-type=2"))
    equal(s3.list_all("logs"), [], "files before the hour is over")
    equal(up.stop(), 0, "exit status")

    s3 = world.up(dirs).s3()
    (key,) = s3.list_all("logs")
    true(re.fullmatch(r"of/\d{4}(-\d\d){5}-[0-9A-F]{16}", key), key)
    lines = lines_of(s3)
    key = "a%20b/%C3%BC.txt"
    got, wanted = [(line["operation"], line["key"][:20], line["status"], line["error"], line["size"]) for line in lines], [
        ("REST.PUT.OBJECT", key, "200", "-", "5"), ("REST.GET.OBJECT", key, "206", "-", "5"), ("REST.GET.OBJECT", "absent", "404", "NoSuchKey", "-"),
        ("REST.GET.OBJECT", key, "200", "-", "5"), ("REST.GET.OBJECT", key, "200", "-", "5"), ("REST.COPY.OBJECT_GET", key, "200", "-", "5"),
        ("REST.COPY.OBJECT", "back", "200", "-", "5"), ("REST.POST.UPLOADS", "parts", "200", "-", "-"), ("REST.PUT.PART", "parts", "200", "-", "4"),
        ("REST.POST.UPLOAD", "parts", "200", "-", "4"), ("REST.POST.MULTI_OBJECT_DELETE", "-", "200", "-", "-"),
        ("BATCH.DELETE.OBJECT", "back", "204", "-", "-"), ("BATCH.DELETE.OBJECT", "parts", "204", "-", "-"),
        ("BATCH.DELETE.OBJECT", "k" * 20, "400", "KeyTooLongError", "-"), ("REST.GET.REQUEST_PAYMENT", "-", "200", "-", "-"),
        ("REST.GET.BUCKET", "-", "200", "-", "-")]
    # A line is written after its response, so a request on another connection can overtake it.
    equal(sorted(got), sorted(wanted), "the lines")
    equal([row for row in got if row not in wanted[:5]], wanted[5:], "the order of the last connection's lines")
    [first], [ranged], [presigned], [anonymous] = ([line for line in lines if line[name] == value] for name, value in (
        ("operation", "REST.PUT.OBJECT"), ("status", "206"), ("auth", "QueryString"), ("host", "anybody")))
    true(first["time"] in [time.strftime("[%d/%b/%Y:%H:%M:%S +0000]", time.gmtime(second)) for second in put_seconds], first["time"])
    true(0 <= int(first["turnaround"]) <= int(first["total"]), f"{first}")
    equal(first, {**first, "owner": owner, "bucket": "bucket", "address": "127.0.0.1", "requester": "arn:aws:iam::000000000000:user/ann",
                  "id": put.headers["x-amz-request-id"], "uri": f'"PUT /bucket/{key} HTTP/1.1"', "sent": "-", "referer": '"-"',
                  "agent": '"say %22hi%22 %5C"', "version": version, "host_id": put.headers["x-amz-id-2"], "signature": "SigV4", "cipher": "-",
                  "auth": "AuthHeader", "tls": "-", "access_point": "-", "acl": "Yes"}, "the first line")
    equal((ranged["sent"], ranged["requester"], ranged["acl"], ranged["referer"]),
          ("2", owner, "-", '"http://site/page?X-Amz-Signature=XXXX&a=1"'), "a range")
    masked = re.sub("Signature=[0-9a-f]{64}", "Signature=XXXX", url)
    equal((presigned["auth"], presigned["uri"]), ("QueryString", f'"GET {masked} HTTP/1.1"'), "presigned")
    equal([anonymous[name] for name in ("requester", "signature", "auth", "host", "acl")], ["-", "-", "-", "anybody", "Yes"], "by an ACL")


def a_target_must_fit(world):
    _, up, s3 = begin(world)
    ok(user(up, "stranger").make_bucket("theirs"))
    for name in ("pays", "locked", "closed"):
        ok(s3.make_bucket(name))
    ok(document(s3, "/pays", "requestPayment=", "<RequestPaymentConfiguration><Payer>Requester</Payer></RequestPaymentConfiguration>"))
    ok(s3.request("PUT", "/locked", "versioning=", VERSIONED))
    ok(document(s3, "/locked", "object-lock=", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
                "<Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"))
    ok(document(s3, "/closed", "policy=", json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Deny", "Principal": {"Service": "logging.s3.amazonaws.com"}, "Action": "s3:PutObject", "Resource": "arn:aws:s3:::closed/*"}]})))
    for target, why in (("nowhere", "does not exist"), ("No Name", "not the name"), ("theirs", "another account"),
                        ("pays", "requester-pays"),
                        ("locked", "default retention"), ("closed", "denies")):
        answer = log_to(s3, "bucket", target)
        equal((answer.status, answer.code), (400, "InvalidTargetBucketForLogging"), target)
        has(answer.value("Message"), why)
    equal(log_to(s3, "bucket", prefix="p" * 1000).code, "InvalidArgument", "a prefix that leaves no room")
    equal(log_to(s3, "bucket", more="<TargetGrants><Grant/></TargetGrants>").code, "NotImplemented", "grants")
    made = up.ask("user", "create", "bob", "--account", "root")
    ok(document(s3, "/bucket", "policy=", json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::000000000000:user/bob"}, "Action": "s3:*", "Resource": "arn:aws:s3:::bucket"}]})))
    answer = log_to(up.s3(made["access_key"], made["secret_key"]), "bucket")
    equal(answer.status, 403, "by one who may not write there")
    has(answer.value("Message"), "s3:PutObject")
    equal(s3.request("GET", "/bucket", "logging=").values("TargetBucket"), [], "after all these")


def files_come_by_time_and_by_size(world):
    _, up, s3 = begin(world, "--access-log-interval", "1s")
    for source, stamp in (("EventTime", "00-00-00"), ("DeliveryTime", r"\d\d-\d\d-\d\d")):
        ok(log_to(s3, "bucket", prefix=f"{source}/", more=f"<TargetObjectKeyFormat><PartitionedPrefix><PartitionDateSource>{source}"
                  "</PartitionDateSource></PartitionedPrefix></TargetObjectKeyFormat>"))
        ok(s3.put("bucket", source, b""))
        key = until("a file", lambda source=source: s3.list_all("logs", source))[0]
        true(re.fullmatch(rf"{source}/000000000000/us-east-1/bucket/(\d{{4}})/(\d\d)/(\d\d)/\1-\2-\3-{stamp}-[0-9A-F]{{16}}", key), key)
    until("all is delivered", lambda: metric(up, "cairn_access_log_lines_waiting") == 0)
    for key in s3.list_all("logs"):
        ok(s3.delete("logs", key))
    ok(s3.request("DELETE", "/logs"))
    lost = metric(up, 'cairn_access_log_lines_total{result="lost"}')
    ok(s3.put("bucket", "unheard", b""))
    until("counted", lambda: metric(up, 'cairn_access_log_lines_total{result="lost"}') == lost + 1)
    has(up.log, "the target bucket does not exist")
    equal(up.stop(), 0, "exit status")

    up = world.up(world.dirs(3, first=4))
    s3 = up.s3()
    for bucket in ("bucket", "logs"):
        ok(s3.make_bucket(bucket))
    ok(log_to(s3, "bucket"))
    with ThreadPoolExecutor(4) as pool:  # 9 MiB of lines
        ids = list(pool.map(lambda own: [own.get("bucket", "x",
                                                 {"user-agent": "a" * 7000}).headers["x-amz-request-id"] for _ in range(320)],
                            [up.s3() for _ in range(4)]))
    until("a full file", lambda: s3.list_all("logs"))
    written = [line["id"] for line in lines_of(s3)]
    true(len(written) == len(set(written)) > 1000 and set(written) < {one for some in ids for one in some}, f"{len(written)} lines")
    equal(len(written) + metric(up, "cairn_access_log_lines_waiting"), 1280, "written and waiting")


def found(up, *words):
    return [json.loads(line) for line in up.output("audit", "find", "--json", *words).splitlines()]


def apart(answer):
    """Records of one millisecond are in no order: the next request begins in a later one."""
    time.sleep(0.002)
    return answer


def who_deleted_this_key(world):
    path = os.path.join(world.dir("audit"), "audit.json")
    dirs, up, s3 = begin(world, "--audit-file", path)
    ok(s3.request("PUT", "/bucket", "versioning=", VERSIONED))
    made = up.ask("user", "create", "ann", "--account", "root", "--policy", "readwrite")
    ann = up.s3(made["access_key"], made["secret_key"])
    ok(document(s3, "/bucket", "policy=", json.dumps({"Version": "2012-10-17", "Statement": [
        {"Sid": "Open", "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bucket/*"},
        {"Sid": "Keep", "Effect": "Deny", "Principal": "*", "Action": "s3:DeleteObject", "Resource": "arn:aws:s3:::bucket/kept"}]})))
    key = 'a "b"\n/ü'
    version = apart(ok(s3.put("bucket", key, b"12"))).headers["x-amz-version-id"]
    apart(ok(s3.raw(s3.head("GET", "/bucket/a%20%22b%22%0A/%C3%BC", {"host": "anybody"}))))
    marker = apart(ok(document(ann, "/bucket", "delete=", deletion("kept", key), "POST"))).value("DeleteMarkerVersionId")
    ok(ann.request("DELETE", "/bucket/a%20%22b%22%0A/%C3%BC", f"versionId={version}"))
    equal(apart(up.s3(made["access_key"], "wrong").get("bucket", "kept")).status, 403, "a wrong secret")
    equal(s3.raw(s3.head("PUT", "/bucket/kept", {"host": "anybody", "content-length": "0"})).status, 403, "nobody")
    url = s3.presign("GET", "/bucket/signed", 60)
    equal(s3.raw(s3.head("GET", url, {"host": f"{s3.host}:{s3.port}"})).status, 404, "presigned")
    up.ask("target", "add", "hook", "webhook", Hook().url, "secret=hush-hush")
    until("written", lambda: metric(up, 'cairn_audit_records_waiting{outlet="file"}') == 0)

    put, read, entry, removed = found(up, "--key", key)
    equal((put["operation"], put["version_id"], put["size"], put["principal"], put["decision"]),
          ("PutObject", version, 2, "arn:aws:iam::000000000000:root", {"effect": "Allow", "action": "s3:PutObject", "by": "root"}), "the PUT")
    equal((read["principal"], read["version_id"], read["sent"], read["decision"]),
          ("anonymous", version, 2, {"effect": "Allow", "action": "s3:GetObject", "by": "bucket-policy", "statement": 1, "sid": "Open"}), "the GET")
    equal(entry, {"id": entry["id"], "time": entry["time"], "node": "server", "kind": "entry", "operation": "DeleteObjects", "bucket": "bucket",
                  "key": key, "version_id": marker, "delete_marker": True, "status": 204, "principal": "arn:aws:iam::000000000000:user/ann",
                  "access_key": made["access_key"], "address": "127.0.0.1",
                  "decision": {"effect": "Allow", "action": "s3:DeleteObject", "by": "user-policy", "policy": "readwrite", "statement": 1}}, "the entry")
    equal((removed["version_id"], removed["decision"]["action"]), (version, "s3:DeleteObjectVersion"), "the version's end")
    denied, forged, nobody = found(up, "--key", "kept", "--refused")
    equal(denied["decision"], {"effect": "Deny", "action": "s3:DeleteObject", "by": "bucket-policy", "statement": 2, "sid": "Keep"}, "a Deny")
    equal((forged["error"], "principal" in forged, "decision" in forged), ("SignatureDoesNotMatch", False, False), "a wrong secret")
    equal(nobody["decision"], {"effect": "Deny", "action": "s3:PutObject", "by": "rule", "reason": "nothing allows it"}, "no Allow")
    shown = up.output("audit", "find", "--key", key, "--operation", "delete").splitlines()
    equal(len(shown), 2, "lines")
    true(re.search(rf"ann +127\.0\.0\.1 +204  DeleteObjects bucket/.*  delete marker {marker}  \(allowed by user-policy readwrite, statement 1\)$",
                   shown[0]), shown[0])
    equal([record["operation"] for record in found(up, "--operation", "/admin/")], ["/admin/v1/users", "/admin/v1/targets"], "admin changes")
    equal((len(found(up, "--user", "ann")), found(up, "--until", put["time"], "--key", key), found(up, "--since", removed["time"], "--key", key)[-1]),
          (4, [], removed), "by user and time")
    with open(path, "rb") as file:
        written = file.read()
    for secret in (made["secret_key"], "hush-hush", re.search("Signature=([0-9a-f]{64})", url)[1]):
        true(secret.encode() not in written, f"{secret} is in the file")
    equal(os.stat(path).st_mode & 0o777, 0o600, "its mode")

    with open(f"{path}.1.gz", "wb") as file:  # as logrotate does it
        file.write(gzip.compress(written))
    os.remove(path)
    ok(s3.put("bucket", key, b""))
    until("in a new file", lambda: len(found(up, "--key", key)) == 5)
    up.stop(signal.SIGKILL)
    with open(path, "ab") as file:
        file.write(b'{"id":"half')
    up = world.up(dirs, "--audit-file", path)
    ok(up.s3().put("bucket", key, b"last"))
    equal(up.stop(), 0, "exit status")
    status, out, err = up.cli("audit", "find", "--key", key, path, json_wanted=False)
    equal((status, len(out.splitlines()), err), (0, 2, "cairn: lines that are not audit records: 1\n"), "after a crash, without a server")
    world.refused(dirs, "--audit-file", "--audit-file", os.path.join(world.base, "no", "folder"))


def the_refusal_is_what_is_recorded(world):
    """Not the error document of a website, not what was allowed before, and no more of a key than a key can be."""
    path, port = os.path.join(world.dir("audit"), "audit.json"), free_port()
    _, up, s3 = begin(world, "--audit-file", path, "--website-listen", f"127.0.0.1:{port}")
    ok(s3.put("bucket", "error.html", b"no", {"x-amz-acl": "public-read"}))
    ok(s3.put("bucket", "secret", b"hush"))
    ok(document(s3, "/bucket", "website=", "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix></IndexDocument>"
                "<ErrorDocument><Key>error.html</Key></ErrorDocument></WebsiteConfiguration>"))
    answer = S3("127.0.0.1", port, "", "").raw(s3.head("GET", "/secret", {"host": "bucket", "user-agent": "browser"}))
    equal((apart(answer).status, answer.body), (403, b"no"), "the error document")
    ok(document(s3, "/bucket", "publicAccessBlock=", "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls>"
                "</PublicAccessBlockConfiguration>"))
    equal(apart(s3.put("bucket", "open", b"", {"x-amz-acl": "public-read"})).status, 403, "a public ACL")
    ok(document(s3, "/bucket", "delete=", deletion("k" * 100000), "POST"))
    until("written", lambda: len(found(up, "--refused")) == 3)
    page, blocked, entry = found(up, "--refused")
    equal((page["key"], page["decision"]["effect"], page["user_agent"]), ("secret", "Deny", "browser"), "the page")
    equal(blocked["decision"], {"effect": "Deny", "action": "s3:PutObject", "by": "rule", "reason": "public ACLs are blocked"}, "the block")
    equal((len(entry["key"]), entry["error"]), (1025, "KeyTooLongError"), "the long key")


def a_target_gets_the_audit_when_it_comes(world):
    hook = Hook(up=False)
    _, up, s3 = begin(world, "--audit-target", "siem")
    ids = [ok(s3.put("bucket", f"{number}", b"")).headers["x-amz-request-id"] for number in range(300)]
    until("said", lambda: "there is no target 'siem'" in up.log)
    # One call at a time: of parallel calls, some could fail just before the hook starts, and the others would then be repeated.
    up.ask("target", "add", "siem", "webhook", hook.url, "parallel=1")
    with socket.create_server(("127.0.0.1", hook.port)) as listener:  # one delivery is known to fail
        listener.settimeout(PATIENCE_SECONDS)
        listener.accept()[0].close()
    hook.start()
    until("delivered", lambda: metric(up, 'cairn_audit_records_waiting{outlet="target"}') == 0)
    ids.append(ok(s3.put("bucket", "last", b"")).headers["x-amz-request-id"])
    equal(up.stop(), 0, "exit status")
    equal(sorted(record["id"] for record in hook.messages() if record["operation"] == "PutObject"), sorted(ids), "the PUTs")


def what_is_lost_is_told(world):
    folder = world.dir("audit")
    path = os.path.join(folder, "audit.json")
    _, up, s3 = begin(world, "--audit-file", path, "--audit-target", "never")
    made = up.ask("user", "create", "ann", "--account", "root")  # who may do nothing: each key is refused at once
    ann = up.s3(made["access_key"], made["secret_key"])
    os.rename(folder, f"{folder}.away")
    ok(s3.put("bucket", "first", b""))
    until("said", lambda: re.search("audit_delayed.*outlet=file", up.log))
    body, rounds = deletion(*(f"{number:01000}" for number in range(1000))), 0
    while metric(up, 'cairn_audit_records_total{outlet="file",result="lost"}') == 0:
        ok(document(ann, "/bucket", "delete=", body, "POST"))
        rounds += 1
        true(rounds < 40, "more than 32 MiB wait")
    lost = metric(up, 'cairn_audit_records_total{outlet="file",result="lost"}')
    os.rename(f"{folder}.away", folder)
    until("written", lambda: metric(up, 'cairn_audit_records_waiting{outlet="file"}') == 0)
    equal(up.stop(), 0, "exit status")
    status, out, err = up.cli("audit", "find", "--operation", "DeleteObjects", path, json_wanted=False)
    equal((status, len(out.splitlines()) + lost, err), (0, rounds * 1001, f"cairn: these files say that {lost} records were lost\n"), "kept and lost")
    true(re.search("audit_lost.*outlet=target", up.log), "the target's loss is logged")


def each_gateway_delivers_its_lines(_world):
    def run(cluster):
        for bucket in ("bucket", "logs"):
            ok(cluster.gateway_s3(0).make_bucket(bucket))
        ok(log_to(cluster.gateway_s3(0), "bucket"))
        ids = [ok(cluster.gateway_s3(number % 2).put("bucket", f"{number}", b"x")).headers["x-amz-request-id"] for number in range(400)]
        for name in ("gateway1", "gateway2"):
            cluster.tool("stop", name)
            cluster.tool("start", name)
        equal((len(cluster.gateway_s3(0).list_all("logs")), sorted(line["id"] for line in lines_of(cluster.gateway_s3(0)))),
              (2, sorted(ids)), "files and lines")

    with_cluster(run, nodes=3, disks=1, voters=1)


CASES = {case.__name__: case for case in (
    lines_are_awss_and_complete_at_a_stop, a_target_must_fit, files_come_by_time_and_by_size, who_deleted_this_key,
    the_refusal_is_what_is_recorded,
    a_target_gets_the_audit_when_it_comes, what_is_lost_is_told, each_gateway_delivers_its_lines)}

if __name__ == "__main__":
    run_cases("logs", CASES)
