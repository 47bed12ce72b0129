#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Veeam's Smart Object Storage API against real servers. Veeam itself does not run: these requests imitate it.

    tests/clients/veeam.py [CASE...]
"""
import hashlib
import json
import os
import re
import time
from pathlib import Path
from xml.etree import ElementTree

from tests.cli.objects_world import Shell, digest
from tests.cluster.cluster_world import with_cluster
from tests.harness.any_store import any_store
from tests.harness.manual import blocks
from tests.harness.process import need, run
from tests.harness.s3http import S3
from tests.harness.server_world import ROOT, equal, has, run_cases, true
from tests.harness.waiting import until

FOLDER = ".system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/"
SYSTEM, CAPACITY = FOLDER + "system.xml", FOLDER + "capacity.xml"
VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def cairn(up, line):
    status, out, err = up.cli(*line.split())
    equal(status, 0, f"cairn {line}: {err}")
    return out


def user(up, line):
    made = cairn(up, f"user create {line}")
    return up.s3(made["access_key"], made["secret_key"])


def send(s3, method, path, query, text):
    return s3.request(method, path, query, text.encode(), {"content-md5": digest("md5", text.encode())})


def configure(s3, path, query, text):
    answer = send(s3, "PUT", path, query, text)
    true(answer.status in (200, 204), f"PUT {query}: {answer.body}")


def filled(s3, bucket, size=0):
    equal(s3.make_bucket(bucket).status, 200, "CreateBucket")
    if size:
        equal(s3.put(bucket, "data", bytes(size)).status, 200, "PUT")
    return s3


def capacity(s3, bucket="box"):
    """Returns Available and Used."""
    answer = s3.get(bucket, CAPACITY)
    equal(answer.status, 200, f"capacity.xml: {answer.body}")
    root = ElementTree.fromstring(answer.body)
    equal([root.tag, *(child.tag for child in root)], ["CapacityInfo", "Capacity", "Available", "Used"], "elements")
    total, available, used = (int(child.text) for child in root)
    equal(total, available + used, "Capacity")
    return available, used


def statuses(s3, bucket="box"):
    return {answer.status for key in (SYSTEM, CAPACITY) for answer in (s3.get(bucket, key), s3.stat(bucket, key))}


def disks_reported(s3, bucket="box"):
    until("the disks report their space", lambda: s3.get(bucket, CAPACITY).status != 503)
    return s3


def is_near_free_space(available, folder, data_disks):
    """Other programs write to the same file system."""
    space = os.statvfs(folder)
    expected = data_disks * (space.f_bavail - space.f_blocks / 20) * space.f_frsize
    true(0.85 * expected < available < 1.15 * expected, f"{available} bytes are available, expected about {expected}")


def the_documents(world):
    up = world.up(world.dirs(6))
    s3 = disks_reported(filled(up.s3(), "box"))
    root = ElementTree.fromstring(s3.get("box", SYSTEM).body)
    version = re.search(r"\d+\.\d+\.\d+", world.cairn("--version").stdout).group()
    equal([(each.tag, each.text) for each in root.iter()],
          [("SystemInfo", None), ("ProtocolVersion", '"1.0"'), ("ModelName", f'"Cairn {version}"'), ("ProtocolCapabilities", None),
           ("CapacityInfo", "true"), ("UploadSessions", "false"), ("IAMSTS", "false")], "system.xml")
    available, used = capacity(s3)
    equal(used, 0, "Used in an empty bucket")
    is_near_free_space(available, world.base, 4 / 6)  # the six directories share their space
    equal((s3.list_all("box"), statuses(s3, "none"), s3.get("box", FOLDER + "other.xml").status), ([], {404}, 404), "nothing else")
    equal(s3.request("DELETE", "/box").status, 204, "the bucket is still empty")


def ranges_and_conditions(world):
    up = any_store(world)
    s3 = disks_reported(filled(up.s3(), "box"))
    cairn(up, "quota set bucket box --size 1MB")
    for key in (SYSTEM, CAPACITY):
        whole = s3.get("box", key).body
        etag = f'"{hashlib.md5(whole).hexdigest()}"'
        for answer in (s3.get("box", key), s3.stat("box", key)):
            equal([answer.headers[name] for name in ("etag", "content-type", "content-length")],
                  [etag, "application/xml", str(len(whole))], "headers")
            has(answer.headers["last-modified"], "GMT")
        for headers, status, body in (
                ({"range": "bytes=5-20"}, 206, whole[5:21]), ({"range": "bytes=-7"}, 206, whole[-7:]),
                ({"range": "bytes=9-99999"}, 206, whole[9:]), ({"range": "bytes=0-"}, 206, whole), ({"range": "bytes=9999-"}, 416, None),
                ({"range": "bytes=1-2", "if-range": etag}, 206, whole[1:3]), ({"range": "bytes=1-2", "if-range": '"x"'}, 200, whole),
                ({"if-match": etag}, 200, whole), ({"if-match": '"x"'}, 412, None), ({"if-none-match": etag}, 304, b""),
                ({"if-modified-since": "Sat, 01 Jan 2000 00:00:00 GMT"}, 200, whole), ({"x-amz-checksum-mode": "ENABLED"}, 200, whole),
                ({"if-unmodified-since": "Sat, 01 Jan 2000 00:00:00 GMT"}, 412, None)):
            answer = s3.get("box", key, headers)
            equal((answer.status, None if body is None else answer.body), (status, body), f"{headers}")
        equal((s3.request("GET", f"/box/{key}", "partNumber=1").body, s3.request("GET", f"/box/{key}", "partNumber=2").status),
              (whole, 416), "parts")


def a_stored_object_comes_first(world):
    up = any_store(world)
    s3 = disks_reported(filled(up.s3(), "box"))
    configure(s3, "/box", "versioning", VERSIONING)
    configure(s3, "/box", "lifecycle", "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>"
                                       "<Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>")
    for key in (SYSTEM, CAPACITY):
        equal(s3.request("GET", f"/box/{key}", "versionId=null").status, 404, "it has no version")
        version = s3.put("box", key, b"mine").headers["x-amz-version-id"]
        equal((s3.get("box", key).body, s3.stat("box", key).headers["x-amz-version-id"]), (b"mine", version), "the stored object")
        marker = s3.delete("box", key).headers["x-amz-version-id"]
        answer = s3.get("box", key)
        equal((answer.status, answer.body[:5]), (200, b"<?xml"), "under a delete marker")
        equal({"x-amz-version-id", "x-amz-delete-marker", "x-amz-expiration"} & set(answer.headers), set(), "headers of stored objects")
        equal((s3.request("GET", f"/box/{key}", f"versionId={version}").body,
               s3.request("GET", f"/box/{key}", f"versionId={marker}").status), (b"mine", 405), "by version")
    equal(capacity(s3)[1], 8, "old versions count")


def capacity_follows_quotas(world):
    up = any_store(world)
    ann, bob = filled(user(up, "ann --policy readwrite"), "box", 1000), user(up, "bob --policy readwrite --account ann")
    filled(bob, "bobs", 200)
    filled(bob, "bobs-other", 30)
    root = disks_reported(up.s3())
    cairn(up, "quota set bucket box --objects 5 --soft-size 1GB")
    equal((ann.get("box", SYSTEM).value("CapacityInfo"), ann.get("box", CAPACITY).code), ("false", "NoSuchKey"), "without a size quota")
    cairn(up, "quota set account ann --size 1000000TB")
    equal((ann.get("box", SYSTEM).value("CapacityInfo"), capacity(ann)), ("true", (10**18 - 1230, 1000)), "the disks stay hidden")
    is_near_free_space(capacity(root)[0], world.base, 1)
    for line, available in (("account ann --size 9000", 7770), ("user bob --size 5000", 4770), ("bucket bobs --size 6000", 4770),
                            ("bucket bobs --size 700", 500), ("bucket bobs --size 100", 0)):
        cairn(up, f"quota set {line}")
        equal((capacity(bob, "bobs"), capacity(root, "bobs")), ((available, 200),) * 2, line)
    filled(user(up, "eve --policy readwrite"), "eves", 4000)
    equal(capacity(ann), (7770, 1000), "after another tenant's write")


def only_the_buckets_account_is_told(world):
    up = world.up(world.dirs(1), "--website-listen", "127.0.0.1:0")
    s3 = disks_reported(filled(up.s3(), "box", 5))
    for name, action, status in (("reader", "s3:GetObject", 200), ("lister", "s3:ListBucket", 403)):
        client, policy = user(up, f"{name} --account root"), Path(world.base, "policy.json")
        policy.write_text(json.dumps({"Statement": {"Effect": "Allow", "Action": action, "Resource": "*"}}))
        cairn(up, f"policy put own {policy} --user {name}")
        equal(statuses(client), {status}, action)
    stranger = user(up, "eve --policy readwrite")
    equal(statuses(stranger), {403}, "another account")
    configure(s3, "/box", "policy", json.dumps({"Statement": {
        "Effect": "Allow", "Principal": "*", "Action": ["s3:GetObject", "s3:ListBucket"],
        "Resource": ["arn:aws:s3:::box", "arn:aws:s3:::box/*"]}}))
    configure(s3, "/box", "website", "<WebsiteConfiguration><IndexDocument><Suffix>i</Suffix></IndexDocument></WebsiteConfiguration>")
    equal((stranger.get("box", "data").status, statuses(stranger)), (200, {404}), "another account in a public bucket")
    site = S3("127.0.0.1", int(re.search(r"websites\s+\S*:(\d+)", up.out).group(1)), "", "")
    for key, status in (("data", 200), (SYSTEM, 404), (CAPACITY, 404)):
        equal(s3.raw(f"GET /box/{key} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode()).status, status, f"anonymous: {key}")
        equal(site.raw(f"GET /{key} HTTP/1.1\r\nHost: box\r\n\r\n".encode()).status, status, f"website: {key}")


def a_migration_does_not_report_its_source(world):
    """The source is another Cairn, which has virtual objects of its own, as MinIO does."""
    old = any_store(world)
    disks_reported(filled(old.s3(), "box", 7000))
    up = world.up(world.dirs(1, first=2))
    cairn(up, f"remote add old http://127.0.0.1:{old.port} access-key={old.access} secret-key={old.secret} --accounts root")
    cairn(up, "migrate start old --paused")
    cairn(up, "quota set bucket box --size 9000")
    s3 = disks_reported(up.s3())
    equal(capacity(s3), (9000, 0), "nothing has arrived")
    configure(s3, "/box", "policy", json.dumps({"Statement": {
        "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::box/*"}}))
    stranger = user(up, "eve --policy readwrite")
    equal((len(stranger.get("box", "data").body), statuses(stranger)), (7000, {403}), "another account")


def at_a_clusters_gateways(_world):
    def case(cluster):
        filled(cluster.gateway_s3(0), "box", 3000)
        shown = cluster.ask("bucket", "show", "box")
        data_disks = int(re.search(r"(\d+)\+\d+", json.dumps(shown)).group(1))
        for number in (0, 1):
            s3 = disks_reported(cluster.gateway_s3(number))
            until("every node has reported", lambda s3=s3: capacity(s3)[0] > 0)
            is_near_free_space(capacity(s3)[0], cluster.base, data_disks)
        cluster.output("quota", "set", "bucket", "box", "--size", "5000")
        equal([capacity(cluster.gateway_s3(number)) for number in (0, 1)], [(2000, 3000)] * 2, "with a quota")
    with_cluster(case, nodes=3, disks=1, gateways=2)


def they_are_audited(world):
    audit = Path(world.base, "audit.json")
    up = any_store(world, "--audit-file", str(audit))
    s3 = disks_reported(filled(up.s3(), "box"))
    configure(s3, "/box", "versioning", VERSIONING)
    equal(statuses(user(up, "eve --account root")), {403}, "a user without a policy")
    equal(s3.get("box", SYSTEM, {"range": "bytes=0-4"}).body, b"<?xml", "a range")
    until("the audit has the requests", lambda: audit.read_text().count(SYSTEM) >= 3)


def plain_requests_that_veeam_needs(world):
    s3 = any_store(world).s3()
    equal(s3.request("PUT", "/box", headers={"x-amz-bucket-object-lock-enabled": "true"}).status, 200, "CreateBucket")
    soon, later = (time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() + days * 86400)) for days in (1, 10))
    for folder in ("Veeam/", "Veeam/Backup/"):
        equal(s3.put("box", folder, b"").status, 200, "a folder")
    equal(s3.request("GET", "/box", "delimiter=%2F&prefix=Veeam%2F").values("Prefix"), ["Veeam/", "Veeam/Backup/"], "folders")
    versions = [s3.put("box", "block", data, {
        "content-md5": digest("md5", data), "x-amz-object-lock-mode": "COMPLIANCE",
        "x-amz-object-lock-retain-until-date": f"{soon}Z"}).headers["x-amz-version-id"] for data in (b"old", b"new")]
    equal([s3.request("GET", "/box/block", f"versionId={each}").body for each in versions], [b"old", b"new"], "over a locked version")
    query = f"retention&versionId={versions[0]}"
    retention = "<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>{}.0000000Z</RetainUntilDate></Retention>"
    configure(s3, "/box/block", query, retention.format(later))
    has(s3.request("GET", "/box/block", query).value("RetainUntilDate"), later, "a Retention without a namespace")
    equal(send(s3, "PUT", "/box/block", query, retention.format(soon)).status, 403, "a shorter retention")
    equal(s3.request("DELETE", "/box/block", f"versionId={versions[0]}").status, 403, "a locked version")
    upload = "uploadId=" + s3.request("POST", "/box/parts", "uploads").value("UploadId")
    etag = send(s3, "PUT", "/box/parts", f"partNumber=1&{upload}", "part").headers["etag"]
    done = send(s3, "POST", "/box/parts", upload,
                f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>")
    equal(s3.request("DELETE", "/box/parts", f"versionId={done.headers['x-amz-version-id']}").status, 204, "a multipart version")
    equal(s3.request("GET", "/box", "prefix=parts&versions").values("Key"), [], "nothing is left of it")


def the_page_works_as_typed(world):
    need("aws")
    sh = Shell(world)
    disks_reported(sh.s3)
    sh.env |= {"AWS_ACCESS_KEY_ID": sh.up.access, "AWS_SECRET_ACCESS_KEY": sh.up.secret, "AWS_DEFAULT_REGION": "us-east-1",
               "AWS_EC2_METADATA_DISABLED": "true"}
    [block] = blocks("docs/guides/recipes.md", "Veeam")
    has(sh.run('aws() { command aws --endpoint-url "$CAIRN_ENDPOINT" "$@"; }\n' + block), "<Used>0</Used></CapacityInfo>")


def the_benchmark_runs(_world):
    printed = run([Path(ROOT, "tests/bench/veeam_load.py"), "--objects", 20, "--clients", 4, "--lock-seconds", 5], os.environ)
    equal(printed.count(": 20 objects"), 3, printed)


CASES = {case.__name__: case for case in (
    the_documents, ranges_and_conditions, a_stored_object_comes_first, capacity_follows_quotas, only_the_buckets_account_is_told,
    a_migration_does_not_report_its_source, at_a_clusters_gateways, they_are_audited, plain_requests_that_veeam_needs,
    the_page_works_as_typed, the_benchmark_runs)}

if __name__ == "__main__":
    run_cases("veeam", CASES)
