#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Jobs on sealed objects: class moves without a key, copies, `batch reencrypt`, and what the store writes itself.

    tests/encryption/jobs.py [CASE...]

CAIRN_PACKED=1: also with small objects in packs, for which it waits. Cases that take longer are in jobs_long.py.
CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import hashlib
import json
import os

from tests.encryption.jobs_world import CUSTOMER, HELD, begin, key_make, put, same, segment_files, shapes, smalls
from tests.encryption.sse_world import MIB, PLAIN, S3_MODE, UNIT, b64, default_put, document_put, files_with, kms_modes, ok, told
from tests.harness.inventories import configure, csv_rows, delivered
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.jobs.inventory import ended
from tests.jobs.jobs import ask, batch, codes, counts, extents, list_write, moment, report_lines, tags_of
from tests.jobs.lifecycle import class_of, rule, rules_put, versioned, versions
from tests.upkeep.packing import clean, packed

PACKED = 40 if os.environ.get("CAIRN_PACKED") else 0  # objects of each mode


def classes_change_without_a_key(world):
    """Twice, and once by a rule; with a customer's key, and one that is disabled. What is packed leaves its pack."""
    up, s3 = begin(world, world.dirs(6), "bucket", options=("--lifecycle-day", "1s"))
    kms = kms_modes(key_make(up))[0]
    modes = {"bucket/c/": CUSTOMER, "bucket/k/": kms}
    wanted = {mode: smalls(s3, place, mode, PACKED) | shapes(s3, place, mode) for place, mode in modes.items()}
    count = sum(map(len, wanted.values()))
    packed(up, PACKED * 9 // 8)  # in the order of keys, and not the last thirty

    def offsets():
        return [extent["offset"] for extent in ask(up, "explain", "bucket", "c/parts")["extents"]]
    equal(offsets(), [3 * UNIT - 1, 0], "references")
    for name, code in (("CHEAP", "5+1"), ("WIDE", "3+3"), ("GLACIER", "2+2")):
        ask(up, "class", "set", name, code)
    ask(up, "kms", "key", "disable", kms.arn)
    for name, code in (("CHEAP", "5+1"), ("WIDE", "3+3")):
        equal(counts(batch(up, "change-class", "--from", "s3://bucket", "--class", name)), ("done", count, {}), "change-class")
        equal((codes(up, "bucket", "c/parts"), codes(up, "bucket", "k/large")), ((name, {code}),) * 2, "codes")
        same(s3, wanted[CUSTOMER], CUSTOMER)
    equal(offsets(), [UNIT - 1, 0], "references that have moved")
    job = batch(up, "verify", "--from", "s3://bucket", status=1)
    equal((counts(job), job["customer_key"]), (("done", 0, {"no_key": count // 2}), count // 2), "verify without keys")
    ask(up, "kms", "key", "enable", kms.arn)
    rules_put(s3, "bucket", rule("cold", "<Transition><Days>0</Days><StorageClass>GLACIER</StorageClass></Transition>", "<Prefix>k/p</Prefix>"))
    until("the rule has acted", lambda: class_of(s3, "bucket", "k/parts") == "GLACIER")
    equal(codes(up, "bucket", "k/parts"), ("GLACIER", {"2+2"}), "code by a rule")
    equal(counts(batch(up, "verify", "--from", "s3://bucket/k/")), ("done", count // 2, {}), "verify")
    same(s3, {path: body for path, body in wanted[kms].items() if path != "bucket/k/parts"}, kms)
    clean(up)
    equal(up.stop(), 0, "end")


def copies_get_the_default_or_say_so(world):
    dirs = world.dirs(3)
    up, s3 = begin(world, dirs, "bucket", "bare", "kept")
    first, second = kms_modes(key_make(up))[0], kms_modes(key_make(up))[1]
    modes = {"bucket/c/": CUSTOMER, "bucket/k/": first, "bucket/p/": PLAIN}
    wanted = {mode: smalls(s3, place, mode, PACKED) | shapes(s3, place, mode) for place, mode in modes.items()}
    each = len(wanted[PLAIN])
    packed(up, PACKED * 17 // 8)
    ok(default_put(s3, "kept", "aws:kms", second.arn, "<BucketKeyEnabled>true</BucketKeyEnabled>"), "default")
    equal(counts(batch(up, "tag", "--from", "s3://bucket/k/", "--tags", "a=1")), ("done", each, {}), "tag")
    job = batch(up, "copy", "--from", "s3://bucket", "--to", "s3://kept")
    equal((counts(job), job["as_is"]), (("done", 3 * each, {}), each), "copy to a bucket that encrypts")
    equal((extents(up, "kept", "k/parts"), tags_of(s3, "kept", "k/tiny")), (extents(up, "bucket", "k/parts"), {"a": "1"}), "by reference")
    equal(batch(up, "copy", "--from", "s3://bucket", "--to", "s3://bare")["as_is"], 0, "copy to one that does not")
    for mode, objects in wanted.items():
        same(s3, objects, CUSTOMER if mode is CUSTOMER else second, "bucket/", "kept/")
        same(s3, objects, mode, "bucket/", "bare/")
    equal(counts(batch(up, "verify", "--from", "s3://kept")), ("done", 2 * each, {}), "verify, with ETags that are no MD5")

    ok(default_put(s3, "bucket"), "default")
    job = ask(up, "bucket", "clone", "bucket", "clone", "--wait")
    equal((counts(job), job["as_is"], told(put(s3, "clone/new", b"x", PLAIN))), (("done", 3 * each, {}), each, S3_MODE.told), "clone")
    has(up.cli("job", "show", str(job["id"]), json_wanted=False)[1], f"{each} of the processed objects do not use their", "job show")
    equal(counts(batch(up, "rename", "s3://clone/c/", "s3://clone/renamed/")), ("done", each, {}), "rename")
    same(s3, wanted[CUSTOMER], CUSTOMER, "bucket/c/", "clone/renamed/")
    same(s3, wanted[first], first, "bucket/", "clone/")

    versioned(s3, "past")
    put(s3, "past/k", b"first", first)
    ok(s3.delete("past", "k"), "delete", 204)
    equal(counts(batch(up, "restore-version", "--from", "s3://past")), ("done", 1, {}), "restore-version")
    same(s3, {"past/k": b"first"}, first)
    since = moment()
    put(s3, "past/k", b"second", CUSTOMER)
    equal(counts(batch(up, "undo", "--since", since, "s3://past")), ("done", 1, {}), "undo")
    same(s3, {"past/k": b"first"}, first)
    ask(up, "kms", "key", "disable", second.arn)
    job = batch(up, "copy", "--from", "s3://past", "--to", "s3://kept/past/", status=1)
    equal((job["state"], second.arn in job["why"], s3.list_all("kept", "past/")), ("failed", True, []), f"a disabled default: {job}")
    clean(up)
    equal(up.stop(), 0, "end")


def reencrypt_moves_no_bytes(world):
    dirs = world.dirs(3)
    up, s3 = begin(world, dirs, "bucket")
    first, (second, shared, double) = kms_modes(key_make(up))[0], kms_modes(key_make(up, "second"))
    wanted = shapes(s3, "bucket/s/", S3_MODE) | shapes(s3, "bucket/k/", first)
    customers = shapes(s3, "bucket/c/", CUSTOMER)

    def state():
        return segment_files(dirs), s3.request("GET", "/bucket", "versions=").body, extents(up, "bucket", "s/parts")
    before = state()
    true(sum(size for size, _ in before[0].values()) > 20 * MIB, f"the segments: {before[0]}")
    equal(ask(up, "batch", "reencrypt", "bucket/s/", "--dry-run")["done"], 0, "what is up to date")
    ask(up, "kms", "cluster-key", "rotate")
    put(s3, "bucket/s/tiny", wanted["bucket/s/tiny"], S3_MODE)
    before = state()
    job = batch(up, "reencrypt", "bucket")
    equal((counts(job), job["customer_key"], job["encryption"]["mode"]), (("done", 9, {}), 5, "keep"), "rotation")
    equal((ask(up, "explain", "bucket", "s/large")["encryption"], ask(up, "explain", "bucket", "k/large")["encryption"]),
          ({"mode": "SSE-S3", "key": None, "bucket_key": False, "generation": 2},
           {"mode": "SSE-KMS", "key": first.arn, "bucket_key": False, "generation": None}), "explain")
    has(up.cli("explain", "bucket", "k/large", json_wanted=False)[1], ["SSE-KMS, key " + first.arn, "(encrypted)"], "explain")

    ok(default_put(s3, "bucket", "aws:kms", "alias/second"), "default")
    for words, mode in (((), second), (("--bucket-key",), shared), (("--mode", "dsse"), double), (("--key", first.arn), first),
                        (("--mode", "keep"), first), (("--mode", "sse-s3"), S3_MODE)):
        equal(counts(batch(up, "reencrypt", "s3://bucket", *words)), ("done", 10, {}), f"reencrypt {words}")
        same(s3, {path: body for path, body in wanted.items() if len(body) < MIB}, mode)
    for mode in (first, second):
        ask(up, "kms", "key", "disable", mode.arn)
    same(s3, wanted, S3_MODE)
    same(s3, customers, CUSTOMER)
    equal(state(), before, "bytes of segments, the listing and extents")

    for words, said in ((("--mode", "sse-c"), "sse-s3, sse-kms"), (("--mode", "sse-s3", "--key", "k"), "requires sse-kms"),
                        (("--mode", "dsse", "--bucket-key"), "only sse-kms"), (("--class", "C"), "does not take"),
                        (("--bucket-key", "--no-bucket-key"), "either")):
        code, _, err = up.cli("batch", "reencrypt", "bucket", *words)
        true(code != 0 and said in err, f"{words}: {code} {err}")
    job = batch(up, "reencrypt", "bucket", "--key", "alias/none", status=1)
    equal((job["state"], job["seen"]), ("failed", 0), f"a key that is not there: {job}")
    clean(up)
    equal(up.stop(), 0, "end")


def locks_and_plain_objects(world):
    dirs = world.dirs(1)
    up, s3 = begin(world, dirs, "bucket", "reports")
    first, second = kms_modes(key_make(up))[0], kms_modes(key_make(up))[0]
    versioned(s3, "locked", {"x-amz-bucket-object-lock-enabled": "true"})
    held = put(s3, "locked/k", b"held", first, HELD).headers["x-amz-version-id"]
    put(s3, "locked/k", b"free", first)
    equal(counts(batch(up, "reencrypt", "locked")), ("done", 2, {}), "a rotation under a lock")
    job = batch(up, "reencrypt", "locked", "--key", second.arn, status=1)
    equal((counts(job), job["samples"]), (("done", 1, {"locked": 1}), [f"locked,k,{held},locked"]), "another key under a lock")
    equal(told(s3.request("GET", "/locked/k", f"versionId={held}")), first.told, "what is held")
    ok(default_put(s3, "locked", "aws:kms", second.arn), "default")
    ok(document_put(s3, "locked", "object-lock=", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
                    "<DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"), "lock")
    put(s3, "reports/k", b"copied", first)
    equal(batch(up, "copy", "--from", "s3://reports", "--to", "s3://locked/copy/")["as_is"], 1, "a copy that is locked at once")
    same(s3, {"locked/copy/k": b"copied"}, first)

    wanted = shapes(s3, "bucket/", PLAIN)
    summed = {"x-amz-tagging": "a=tag-of-a-plain-one", "x-amz-checksum-sha256": b64(hashlib.sha256(wanted["bucket/tiny"]).digest())}
    put(s3, "bucket/tiny", wanted["bucket/tiny"], PLAIN, summed)

    def described(name):
        headers = s3.request("HEAD", f"/bucket/{name}", headers={"x-amz-checksum-mode": "ENABLED"}).headers
        return [headers.get(header) for header in ("etag", "content-type", "x-amz-checksum-sha256")], tags_of(s3, "bucket", name)

    def times():
        return [ask(up, "explain", "bucket", name)["last_modified"] for name in ("tiny", "parts")]
    before = described("tiny"), described("large"), times()
    code, out, _ = up.cli("batch", "reencrypt", "bucket", "--wait", json_wanted=False)
    equal(code, 1, "plain objects are no failure")
    has(out, ["5 plain", "--seal", "bucket,large,null,plain"], "what is said of plain objects")
    equal(counts(batch(up, "reencrypt", "bucket", "--seal")), ("done", 5, {}), "--seal")
    same(s3, wanted, S3_MODE)
    equal((described("tiny"), described("large"), times()), before, "what stays")
    equal(described("parts")[0][0], f'"{hashlib.md5(wanted["bucket/parts"]).hexdigest()}"', "the ETag of what had parts")
    equal((counts(batch(up, "reencrypt", "bucket")), counts(batch(up, "verify", "--from", "s3://bucket"))), (("done", 0, {}), ("done", 5, {})), "after")

    versioned(s3, "past")
    older = [put(s3, "past/k", body, PLAIN).headers["x-amz-version-id"] for body in (b"one", b"two")]
    job = batch(up, "reencrypt", "past", "--seal", "--key", first.arn, "--report", "s3://reports", status=1)
    plain = [line for line in report_lines(s3, job) if line.endswith(",plain")]
    equal((counts(job), plain), (("done", 1, {"plain": 2}), sorted(f"past,k,{version},plain" for version in older)), "--seal with versions")
    batch(up, "delete", "--from", list_write(world, "\n".join(plain)))
    same(s3, {"past/k": b"two"}, first)
    equal(len(versions(s3, "past")), 1, "versions that are left")

    ok(s3.request("PUT", "/paused"), "a bucket")
    put(s3, "paused/k", b"null", PLAIN)
    for state, path in (("Enabled", "paused/k"), ("Suspended", "paused/other")):
        document = f"<VersioningConfiguration><Status>{state}</Status></VersioningConfiguration>"
        ok(document_put(s3, "paused", "versioning=", document), state)
        put(s3, path, b"newer", PLAIN)
    job = batch(up, "reencrypt", "paused", "--seal", status=1)
    equal(s3.request("GET", "/paused/k", "versionId=null").body, b"null", "the null version below another")
    equal(counts(job), ("done", 1, {"plain": 2}), "--seal while versioning is suspended")
    same(s3, {"paused/other": b"newer"}, S3_MODE)
    clean(up)
    equal(up.stop(), 0, "end")


def own_files_are_sealed(world):
    """Inventories, reports and access logs; a key serves them only for an account that may use it."""
    dirs = world.dirs(1)
    up, s3 = begin(world, dirs, "bucket", "reports", "logs", options=("--encryption", "on", "--access-log-interval", "1s"))
    kms, shared, double = kms_modes(key_make(up))
    modes = {"SSE-S3": S3_MODE, "SSE-KMS": kms, "shared": shared, "DSSE-KMS": double, "SSE-C": CUSTOMER}
    made = ask(up, "user", "create", "ann", "--policy", "readwrite")
    ann = up.s3(made["access_key"], made["secret_key"])
    for bucket in ("anns", "anns-reports"):
        ok(ann.make_bucket(bucket), "make bucket")
    for client, bucket, target in ((s3, "bucket", "logs"), (ann, "anns", "anns-reports")):
        ok(default_put(client, target, "aws:kms", kms.arn), "default")
        ok(document_put(client, bucket, "logging=", f"<BucketLoggingStatus><LoggingEnabled><TargetBucket>{target}</TargetBucket>"
                        "<TargetPrefix>log/</TargetPrefix></LoggingEnabled></BucketLoggingStatus>"), "logging")
    for name, mode in modes.items():
        put(s3, f"bucket/{name}", b"x", mode)
    ok(ann.put("anns", "k", b"x"), "put")

    def named(arn):
        return f"<Encryption><SSE-KMS><KeyId>{arn}</KeyId></SSE-KMS></Encryption>"
    configure(s3, "bucket", "named", fields=["EncryptionStatus", "BucketKeyStatus"], more=named(kms.arn))
    configure(s3, "bucket", "s3", target="logs", more="<Encryption><SSE-S3/></Encryption>")
    configure(s3, "bucket", "default")
    configure(ann, "anns", "borrowed", target="anns-reports")
    equal(configure(ann, "anns", "x", 403, target="anns-reports", more=named(kms.arn)).code, "AccessDenied", "another's key")
    equal(configure(s3, "bucket", "x", 400, more=named("alias/none")).code, "KMS.NotFoundException", "no key")
    configure(s3, "bucket", "x", 400, more=named(kms.arn).replace("<SSE-KMS>", "<SSE-S3/><SSE-KMS>"))
    job = ended(up, "borrowed")
    equal((job["state"], "kms:GenerateDataKey" in job["why"]), ("failed", True), f"another's key as a default: {job}")
    for name, target, mode in (("s3", "logs", S3_MODE), ("default", "reports", S3_MODE), ("named", "reports", kms)):
        folder = f"bucket/{name}/"
        key, manifest, files = delivered(s3, folder, target)
        equal([told(s3.stat(target, name)) for name in s3.list_all(target, folder)], [mode.told] * 4, f"files of {folder}")
    equal({row["Key"]: (row["EncryptionStatus"], row["BucketKeyStatus"]) for row in csv_rows(manifest, files)},
          {name: ("SSE-KMS", "ENABLED") if name == "shared" else (name, "DISABLED") for name in modes}, "rows")

    job = batch(up, "verify", "--from", f"s3://reports/{key}", "--report", "s3://logs/of")
    equal((counts(job), job["customer_key"]), (("done", 4, {}), 1), "a batch from a sealed inventory")
    summary = s3.get("logs", job["report"]["prefix"] + "report.json")
    equal((json.loads(summary.body)["done"], told(summary), len(report_lines(s3, job))), (4, kms.told, 5), "its report")
    job = batch(up, "verify", "--from", list_write(world, f"bucket,{'x' * 900}\n" * 200), "--report", "s3://logs/of", status=1)
    equal(len(report_lines(s3, job)), 200, "a report in extents")
    logged = s3.get("logs", until("a log is delivered", lambda: s3.list_all("logs", "log/"))[0])
    equal((b" REST.PUT." in logged.body, told(logged)), (True, kms.told), "an access log")
    until("Ann's log is dropped", lambda: "access_log_dropped" in up.log)
    equal((ann.list_all("anns-reports"), files_with(dirs, b",customer_key\n") + files_with(dirs, b" REST.PUT.")), ([], []), "what is written")
    ok(s3.request("PUT", f"/reports/{key}", body=b"{}", headers=CUSTOMER.write), "put")
    has(up.cli("batch", "verify", "--from", f"s3://reports/{key}")[2], "SSE-C", "a manifest with a customer's key")
    equal(up.stop(), 0, "end")


CASES = (classes_change_without_a_key, copies_get_the_default_or_say_so, reencrypt_moves_no_bytes, locks_and_plain_objects,
         own_files_are_sealed)

if __name__ == "__main__":
    run_cases("encryption-jobs", {case.__name__: case for case in CASES})
