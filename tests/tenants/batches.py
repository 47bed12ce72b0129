#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A batch is charged for each item, and one account's batches cannot use up the memory that all share.

    tests/tenants/batches.py [CASE...]
"""
import contextlib
import io
import json
import re
import tarfile
import zipfile
from concurrent.futures import ThreadPoolExecutor

from tests.console.console_client import Console
from tests.harness.any_store import any_store
from tests.harness.form import Form
from tests.harness.paths import ROOT
from tests.harness.s3http import S3, md5_base64
from tests.tenants.tenant_world import equal, link, run_cases, tenant, true, until, verb

ITEMS = 12
KEYS = [f"key-{number}" for number in range(ITEMS)]
SNOWBALL = {"x-amz-meta-snowball-auto-extract": "true"}

# Each counts once. It names one object or bucket, or answers with a page or a set of decisions whose size has a fixed limit.
SINGLE = """
    ListBuckets CreateBucket HeadBucket DeleteBucket GetBucketLocation GetObject HeadObject DeleteObject CopyObject PostObject Preflight
    CreateMultipartUpload UploadPart UploadPartCopy CompleteMultipartUpload AbortMultipartUpload ListParts ListMultipartUploads GetPart
    GetObjectAttributes RestoreObject UpdateObjectEncryption ReplicateAttributes ListTagsForResource TagResource UntagResource
    GetBucketPolicyStatus ListenBucketNotification ReadBucketChanges DeleteBucketChangesReader
    GetObjectAnnotation ListObjectAnnotations ListDirectoryBuckets
    ListProviders SignIn SignInWithLdap StartOpenId SignInWithOpenId RenewSession GetSession SignOut CheckAccess ListPlaces
    GetArchiveOutcome CreateShareLink GetAccountUsage ListBucketGrants ListShareLinks RevokeShareLink ListOwnKeys CreateOwnKey UpdateOwnKey
    DeleteOwnKey ChangePassword CheckQuota
""".split()
SETTING = re.compile(r"(Put|Get|Delete|List)(Bucket|Object|Account)?(Versioning|Tagging|Acl|Cors|OwnershipControls|PublicAccessBlock"
                     r"|Website|Retention|LegalHold|RequestPayment|Policy|Encryption|Lifecycle|Replication|Logging|Abac|DefaultStorageClass"
                     r"|\w*Configurations?)")


def tar_of(keys, size=1):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for key in keys:
            info = tarfile.TarInfo(key)
            info.size = size
            archive.addfile(info, io.BytesIO(bytes(size)))
    return packed.getvalue()


def ok(response):
    equal(response.status, 200, f"{response}")
    return response


def archive_names(s3, form=None):
    method = "GET" if form is None else "POST"
    return zipfile.ZipFile(io.BytesIO(ok(s3.request(method, "/shop", "cairn-archive=", (form or "").encode())).body)).namelist()


def delete(s3):
    body = ("<Delete>" + "".join(f"<Object><Key>{key}</Key></Object>" for key in KEYS) + "</Delete>").encode()
    equal(ok(s3.request("POST", "/shop", "delete=", body, {"Content-MD5": md5_base64(body)})).body.count(b"<Deleted>"), ITEMS, "deleted")


def rename(console, source, target):
    entries = ",".join(f"{target.format(key)},{source.format(key)},{source.format(key)}" for key in KEYS)
    headers = {"x-amz-rename-source": KEYS[0], "x-amz-cairn-renames": entries}
    equal(json.loads(ok(console.s3("PUT", "/shop/any?renameObject=", b"", headers)).body), [True] * ITEMS, "renamed")


def batches(s3, console):
    """For each operation, its requests with ITEMS items. The first fills the bucket, and the last empties it."""
    def listing(query):
        return [lambda: equal(ok(s3.request("GET", "/shop", query + "metadata=true")).values("Key"), sorted(KEYS), "the listed keys")]
    return {
        "PutObject": [lambda: ok(s3.put("shop", "all.tar", tar_of(KEYS), SNOWBALL))],
        "ListObjects": listing(""),
        "ListObjectsV2": listing("list-type=2&"),
        "ListObjectVersions": listing("versions=&"),
        "GetBucketArchive": [lambda: equal(len(archive_names(s3)), ITEMS, "the entries of a folder"),
                             lambda: equal(len(archive_names(s3, "&".join(f"name={key}" for key in KEYS))), ITEMS, "those of a selection"),
                             lambda: archive_names(s3, "&".join(f"name=no-{key}" for key in KEYS)),
                             lambda: archive_names(s3, "&".join(f"name=no-{key}/" for key in KEYS))],
        "CheckPublic": [lambda: console.call("CheckPublic", Bucket="shop", Keys=json.dumps(KEYS))],
        "ListBucketStorage": [lambda: console.call("ListBucketStorage", **{f"Buckets.member.{n + 1}": "shop" for n in range(ITEMS)})],
        "RenameObject": [lambda: rename(console, "{}", "{}-new"), lambda: rename(console, "{}-new", "{}")],
        "DeleteObjects": [lambda: delete(s3)],
    }


def operations():
    of_s3 = re.findall(r'X\(\w+, +"(\w+)",.*, +true, +"', (ROOT / "gateway/s3/s3_operations.h").read_text())
    of_console = re.findall(r'\{ \{ "(\w+)", run_', (ROOT / "server/console/console_actions.c").read_text())
    true(len(of_s3) > 80 and len(of_console) > 20, "the tables were read")
    return of_s3 + of_console


def charged(up):
    with contextlib.closing(S3("127.0.0.1", up.admin_port, up.access, up.secret)) as admin:
        metrics = admin.request("GET", "/metrics").body.decode()
    found = re.findall(r'^cairn_rate_used_total\{[^}]*"requests"[^}]*\} (\d+)', metrics, re.M)
    return sum(map(int, found)) if found else None


def rate_set(up, requests):
    verb(up, "rate", "set", "account", "acme", "--requests", str(requests))
    until("the rate is in force", lambda: charged(up) is not None)


def new_server(world, *options):
    """One gateway, whose metrics show all that was charged."""
    up = any_store(world, "--compat", "minio-exact", *options, form=Form.SERVER)
    acme = tenant(up, "acme")
    link(acme).make_bucket("shop")
    return up, acme


def every_operation_says_how_it_is_charged(world):
    up, acme = new_server(world)
    console = Console(f"http://127.0.0.1:{up.admin_port}/", {"access_key": acme.access, "secret_key": acme.secret}).session()
    requests = batches(link(acme), console)
    others = sorted(name for name in operations() if not SETTING.fullmatch(name))
    equal(others, sorted([*SINGLE, *requests]), "the operations: a new one is a batch if its caller chooses how many keys it looks up")
    rate_set(up, 10000)
    for name, calls in requests.items():
        for call in calls:
            before = charged(up)
            call()
            equal(charged(up) - before, ITEMS, f"the requests that {name} counts for")


def a_slow_account_leaves_room_for_the_archives_of_others(world):
    up, acme = new_server(world, "--memory", "256MiB")
    beta = link(tenant(up, "beta"))
    beta.make_bucket("other")
    large = tar_of([f"key-{number}" for number in range(2000)], 15 << 10)  # 30 MiB, of the 32 that an archive may have
    rate_set(up, 5)

    def upload(prefix):
        with contextlib.closing(link(acme)) as s3:
            s3.timeout = 600
            headers = {**SNOWBALL, "x-amz-meta-minio-snowball-prefix": prefix}
            return until("the rate admits it", lambda: (answer := s3.put("shop", "all.tar", large, headers)).status == 200 and answer)

    with ThreadPoolExecutor() as pool:
        uploads = []
        for prefix in ("a", "b"):
            uploads.append(pool.submit(upload, prefix))
            until("it is being unpacked", lambda prefix=prefix: up.s3().stat("shop", f"{prefix}/key-0").status == 200)
        try:
            ok(beta.put("other", "all.tar", tar_of(KEYS, 1 << 20), SNOWBALL))
            true(not any(call.done() for call in uploads), "the slow account still holds its memory")
        finally:
            verb(up, "rate", "remove", "account", "acme")
    for call in uploads:
        call.result()


if __name__ == "__main__":
    run_cases("tenant_batches", [every_operation_says_how_it_is_charged, a_slow_account_leaves_room_for_the_archives_of_others])
