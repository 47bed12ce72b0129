"""Object lock: the bucket's configuration and default retention, retention and legal holds of versions, what they forbid."""
import datetime
import json
import time

from tests.harness import waiting  # several cases have a variable named until
from tests.harness.s3http import md5_base64
from tests.s3.document_cases import tree
from tests.s3.s3_world import answered, case, equal, refused, true

LOCK, CONFIGURE = "userguide/object-lock", "API_PutObjectLockConfiguration"
RETENTION, HOLD = "API_PutObjectRetention", "API_PutObjectLegalHold"
LOCKS = "userguide/object-lock-managing"
UNKNOWN = "0" * 32


def soon(**delta):
    return (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(**delta)).replace(microsecond=0)


def iso(when):
    return when.strftime("%Y-%m-%dT%H:%M:%SZ")


def locked_bucket(world, mode=None, **period):
    bucket = world.bucket(ObjectLockEnabledForBucket=True)
    if mode:
        world.s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=configuration(mode, **period))
    return bucket


def configuration(mode=None, **period):
    rule = {"Rule": {"DefaultRetention": {"Mode": mode, **period}}} if mode else {}
    return {"ObjectLockEnabled": "Enabled", **rule}


def put(world, bucket, headers=None, key="k", body=b"x"):
    """A version with lock headers; its id."""
    got = answered(world.raw.put(bucket, key, body, {"Content-MD5": md5_base64(body), **(headers or {})}), 200)
    return got.headers["x-amz-version-id"]


def retained(mode, until):
    return {"x-amz-object-lock-mode": mode, "x-amz-object-lock-retain-until-date": iso(until)}


def held(mode):
    return {"x-amz-object-lock-mode": mode, "x-amz-object-lock-event-hold": "ON"}


def near(text, **delta):
    """A date of an answer is that time from now, but for what the request took."""
    got = datetime.datetime.fromisoformat(text.replace("Z", "+00:00"))
    true(abs(got - soon(**delta)) < datetime.timedelta(seconds=60), f"{text} is {delta} from now")


def document(world, bucket, query, text, headers=None):
    path = f"/{bucket}" if query == "object-lock" else f"/{bucket}/k"
    return world.raw.request("PUT", path, query, text.encode(), {"Content-MD5": md5_base64(text.encode()), **(headers or {})})


def retention(mode, until, more=""):
    date = f"<RetainUntilDate>{iso(until)}</RetainUntilDate>" if until else ""
    return f"<Retention><Mode>{mode}</Mode>{date}{more}</Retention>"


def event(status, period=""):
    return f"<EventHold>{status}</EventHold>" + (f"<EventHoldDuration>{period}</EventHoldDuration>" if period else "")


def delete(world, bucket, version, bypass=False):
    headers = {"x-amz-bypass-governance-retention": "true"} if bypass else {}
    return world.raw.request("DELETE", f"/{bucket}/k", "versionId=" + version, headers=headers)


# ---- the bucket ----

@case("CreateBucket", "x-amz-bucket-object-lock-enabled: true turns object lock and versioning on", "API_CreateBucket")
def create_locked(world):
    bucket = locked_bucket(world)
    got = world.s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"]
    equal((got, world.s3.get_bucket_versioning(Bucket=bucket)["Status"]), ({"ObjectLockEnabled": "Enabled"}, "Enabled"), "bucket")


@case("GetObjectLockConfiguration", "of a bucket without lock is 404 ObjectLockConfigurationNotFoundError",
      "API_GetObjectLockConfiguration")
def no_configuration(world):
    refused("ObjectLockConfigurationNotFoundError", 404, world.s3.get_object_lock_configuration, Bucket=world.bucket())


for MODE, PERIOD in (("GOVERNANCE", {"Days": 30}), ("COMPLIANCE", {"Years": 2})):
    @case("PutObjectLockConfiguration", f"a default retention {MODE} of {PERIOD} comes back", CONFIGURE)
    def default_comes_back(world, mode=MODE, period=PERIOD):
        bucket = locked_bucket(world, mode, **period)
        equal(world.s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"], configuration(mode, **period),
              "configuration")


@case("PutObjectLockConfiguration", "without Rule the default retention is removed, and the lock stays", CONFIGURE)
def default_removed(world):
    bucket = locked_bucket(world, "GOVERNANCE", Days=1)
    world.s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=configuration())
    equal(world.s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"], configuration(), "configuration")


@case("PutObjectLockConfiguration", "turns the lock of an existing versioned bucket on", CONFIGURE)
def enabled_later(world):
    bucket = world.bucket(versioning="Enabled")
    world.s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=configuration())
    equal(world.s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"], configuration(), "configuration")


@case("PutObjectLockConfiguration", "of a bucket whose versioning is not Enabled is 409 InvalidBucketState", CONFIGURE)
def lock_needs_versioning(world):
    for versioning in (None, "Suspended"):
        refused("InvalidBucketState", 409, world.s3.put_object_lock_configuration, Bucket=world.bucket(versioning=versioning),
                ObjectLockConfiguration=configuration())


@case("PutBucketVersioning", "cannot be suspended with object lock: 409 InvalidBucketState", "userguide/object-lock")
def lock_keeps_versioning(world):
    bucket = locked_bucket(world)
    refused("InvalidBucketState", 409, world.s3.put_bucket_versioning, Bucket=bucket, VersioningConfiguration={"Status": "Suspended"})
    world.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    equal(world.s3.get_bucket_versioning(Bucket=bucket)["Status"], "Enabled", "Status")


RULES = [("both Days and Years", "<Mode>GOVERNANCE</Mode><Days>1</Days><Years>1</Years>", "MalformedXML"),
         ("neither Days nor Years", "<Mode>GOVERNANCE</Mode>", "MalformedXML"),
         ("an unknown Mode", "<Mode>NONE</Mode><Days>1</Days>", "MalformedXML"),
         ("no Mode", "<Days>1</Days>", "MalformedXML"), ("0 Days", "<Mode>GOVERNANCE</Mode><Days>0</Days>", "InvalidArgument"),
         ("-1 Years", "<Mode>GOVERNANCE</Mode><Years>-1</Years>", "InvalidArgument"),
         ("more than 36,500 Days", "<Mode>GOVERNANCE</Mode><Days>36501</Days>", "InvalidArgument"),
         ("more than 100 Years", "<Mode>GOVERNANCE</Mode><Years>101</Years>", "InvalidArgument")]
for NAME, INNER, CODE in RULES:
    @case("PutObjectLockConfiguration", f"a default retention with {NAME} is 400 {CODE}", "API_DefaultRetention")
    def wrong_default(world, inner=INNER, code=CODE):
        text = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>" \
               f"{inner}</DefaultRetention></Rule></ObjectLockConfiguration>"
        answered(document(world, locked_bucket(world), "object-lock", text), 400, code)


@case("PutObjectLockConfiguration", "ObjectLockEnabled other than Enabled is 400 MalformedXML", CONFIGURE)
def wrong_enabled(world):
    text = "<ObjectLockConfiguration><ObjectLockEnabled>Disabled</ObjectLockEnabled></ObjectLockConfiguration>"
    answered(document(world, locked_bucket(world), "object-lock", text), 400, "MalformedXML")


QUERIES = [("PutObjectLockConfiguration", "object-lock",
            "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"),
           ("PutObjectRetention", "retention", "<Retention/>"),
           ("PutObjectLegalHold", "legal-hold", "<LegalHold><Status>ON</Status></LegalHold>")]
for OPERATION, QUERY, TEXT in QUERIES:
    @case(OPERATION, "without Content-MD5 or a checksum it is 400 InvalidRequest", "API_" + OPERATION)
    def needs_integrity(world, query=QUERY, text=TEXT):
        bucket = locked_bucket(world)
        put(world, bucket)
        path = f"/{bucket}" if query == "object-lock" else f"/{bucket}/k"
        answered(world.raw.request("PUT", path, query, text.encode()), 400, "InvalidRequest")


# ---- default retention ----

@case("PutObject", "a new version gets the bucket's default retention, counted from its creation", LOCK)
def default_applies(world):
    for period, days in (({"Days": 3}, 3), ({"Years": 1}, 365)):
        bucket = locked_bucket(world, "GOVERNANCE", **period)
        put(world, bucket)
        got = world.s3.head_object(Bucket=bucket, Key="k")
        away = (got["ObjectLockRetainUntilDate"] - got["LastModified"]).total_seconds()
        equal((got["ObjectLockMode"], round(away / 86400)), ("GOVERNANCE", days), "retention")


@case("PutObject", "its own retention wins over the bucket's default", LOCK)
def own_retention_wins(world):
    bucket, until = locked_bucket(world, "COMPLIANCE", Days=1), soon(hours=1)
    put(world, bucket, retained("GOVERNANCE", until))
    got = world.s3.get_object_retention(Bucket=bucket, Key="k")["Retention"]
    equal((got["Mode"], got["RetainUntilDate"]), ("GOVERNANCE", until), "retention")


@case("PutObjectLockConfiguration", "a new default leaves the versions that are there as they are", LOCK)
def default_is_not_retroactive(world):
    bucket = locked_bucket(world)
    put(world, bucket)
    world.s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=configuration("COMPLIANCE", Days=1))
    refused("NoSuchObjectLockConfiguration", 404, world.s3.get_object_retention, Bucket=bucket, Key="k")


@case("PutObject", "into a bucket with a default retention needs Content-MD5 or a checksum: 400 InvalidRequest", "API_PutObject")
def default_needs_integrity(world):
    bucket = locked_bucket(world, "GOVERNANCE", Days=1)
    answered(world.raw.put(bucket, "k", b"x"), 400, "InvalidRequest")
    put(world, bucket)


@case("CompleteMultipartUpload", "the object gets the bucket's default retention", LOCK)
def default_of_multipart(world):
    bucket = locked_bucket(world, "GOVERNANCE", Days=1)
    target = {"Bucket": bucket, "Key": "k"}
    upload = world.s3.create_multipart_upload(**target)["UploadId"]
    part = world.s3.upload_part(**target, UploadId=upload, PartNumber=1, Body=b"x")["ETag"]
    world.s3.complete_multipart_upload(**target, UploadId=upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part}]})
    equal(world.s3.get_object_retention(**target)["Retention"]["Mode"], "GOVERNANCE", "Mode")


@case("CopyObject", "the source's lock is not copied; the copy gets the default of its bucket", "API_CopyObject")
def lock_not_copied(world):
    bucket, other = locked_bucket(world), locked_bucket(world, "GOVERNANCE", Days=1)
    put(world, bucket, {"x-amz-object-lock-legal-hold": "ON", **retained("COMPLIANCE", soon(seconds=60))})
    for target in (bucket, other):
        world.s3.copy_object(Bucket=target, Key="copy", CopySource=f"{bucket}/k")
    got = [world.s3.head_object(Bucket=target, Key="copy") for target in (bucket, other)]
    equal([(g.get("ObjectLockMode"), g.get("ObjectLockLegalHoldStatus")) for g in got], [(None, None), ("GOVERNANCE", None)], "locks")


# ---- locks in the headers of writes ----

def by_put(world, bucket, headers):
    return world.raw.put(bucket, "k", b"x", {"Content-MD5": md5_base64(b"x"), **headers})


def by_copy(world, bucket, headers):
    world.raw.put(bucket, "source", b"x", {"Content-MD5": md5_base64(b"x")})
    return world.raw.request("PUT", f"/{bucket}/k", headers={"x-amz-copy-source": f"{bucket}/source", **headers})


def by_upload(world, bucket, headers):
    got = world.raw.request("POST", f"/{bucket}/k", "uploads=", headers=headers)
    if got.status != 200:
        return got
    part = {"PartNumber": 1, "ETag": world.s3.upload_part(Bucket=bucket, Key="k", UploadId=got.value("UploadId"), PartNumber=1,
                                                          Body=b"x")["ETag"]}
    world.s3.complete_multipart_upload(Bucket=bucket, Key="k", UploadId=got.value("UploadId"), MultipartUpload={"Parts": [part]})
    return got


for OPERATION, WRITE in (("PutObject", by_put), ("CopyObject", by_copy), ("CreateMultipartUpload", by_upload)):
    @case(OPERATION, "x-amz-object-lock-* give the version its retention and legal hold, which GET and HEAD show", "API_" + OPERATION)
    def lock_by_headers(world, write=WRITE):
        bucket, until = locked_bucket(world), soon(seconds=60)
        answered(write(world, bucket, {"x-amz-object-lock-legal-hold": "ON", **retained("GOVERNANCE", until)}), 200)
        for function in (world.s3.head_object, world.s3.get_object):
            got = function(Bucket=bucket, Key="k")
            equal((got["ObjectLockMode"], got["ObjectLockRetainUntilDate"], got["ObjectLockLegalHoldStatus"]),
                  ("GOVERNANCE", until, "ON"), "lock")

    @case(OPERATION, "x-amz-object-lock-* for a bucket without lock is 400 InvalidRequest", "API_" + OPERATION)
    def lock_without_bucket(world, write=WRITE):
        for headers in (retained("GOVERNANCE", soon(days=1)), {"x-amz-object-lock-legal-hold": "ON"}):
            answered(write(world, world.bucket(versioning="Enabled"), headers), 400, "InvalidRequest")

    @case(OPERATION, "x-amz-object-lock-event-hold keeps the version until it is released, which GET and HEAD show", "API_" + OPERATION)
    def event_hold_by_headers(world, write=WRITE):
        bucket = locked_bucket(world)
        answered(write(world, bucket, {"x-amz-object-lock-event-hold-duration-days": "30", **held("COMPLIANCE")}), 200)
        for method in ("HEAD", "GET"):
            got = answered(world.raw.request(method, f"/{bucket}/k"), 200)
            equal({name[18:]: value for name, value in got.headers.items() if name.startswith("x-amz-object-lock-") and "until" not in name},
                  {"mode": "COMPLIANCE", "event-hold": "ON", "event-hold-duration-days": "30"}, "lock")
            near(got.headers["x-amz-object-lock-retain-until-date"], days=30)
        answered(delete(world, bucket, got.headers["x-amz-version-id"], bypass=True), 403, "AccessDenied")

    @case(OPERATION, "an event hold without mode or duration is 400 InvalidRequest, and nothing is stored", LOCKS)
    def event_hold_wrong(world, write=WRITE):
        bucket = locked_bucket(world)
        for headers in ({"x-amz-object-lock-event-hold": "ON"}, {"x-amz-object-lock-event-hold-duration-days": "1"}, held("GOVERNANCE")):
            answered(write(world, bucket, headers), 400, "InvalidRequest")
        answered(world.raw.request("HEAD", f"/{bucket}/k"), 404)


@case("PutObject", "with x-amz-object-lock-* needs Content-MD5 or a checksum: 400 InvalidRequest", "API_PutObject")
def lock_needs_integrity(world):
    bucket = locked_bucket(world)
    answered(world.raw.put(bucket, "k", b"x", retained("GOVERNANCE", soon(days=1))), 400, "InvalidRequest")
    answered(world.raw.put(bucket, "k", b"x", {"x-amz-object-lock-legal-hold": "ON"}), 400, "InvalidRequest")


WRONG = [("a mode without a date", {"x-amz-object-lock-mode": "GOVERNANCE"}),
         ("a date without a mode", {"x-amz-object-lock-retain-until-date": iso(soon(days=9))}),
         ("an unknown mode", {**retained("NONE", soon(days=9))}), ("a date that has passed", retained("GOVERNANCE", soon(days=-1))),
         ("a date that is none", {"x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": "soon"}),
         ("a legal hold that is neither ON nor OFF", {"x-amz-object-lock-legal-hold": "yes"})]
for NAME, HEADERS in WRONG:
    @case("PutObject", f"x-amz-object-lock-* with {NAME} is 400 InvalidArgument", "API_PutObject")
    def wrong_lock(world, headers=HEADERS):
        answered(by_put(world, locked_bucket(world), headers), 400, "InvalidArgument")


HIDDEN = [("s3:GetObjectTagging", ["x-amz-tagging-count"]), ("s3:GetObjectLegalHold", ["x-amz-object-lock-legal-hold"]),
          ("s3:GetObjectRetention", ["x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date"])]
for ACTION, NAMES in HIDDEN:
    @case("GetObject", f"{' and '.join(NAMES)} only for who may do {ACTION}", "API_GetObject")
    def hidden_header(world, action=ACTION, names=NAMES):
        bucket = locked_bucket(world)
        put(world, bucket, {"x-amz-tagging": "a=1", "x-amz-object-lock-legal-hold": "ON", **retained("GOVERNANCE", soon(days=1))})
        statement = {"Effect": "Deny", "Principal": "*", "Action": action, "Resource": f"arn:aws:s3:::{bucket}/*"}
        world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
        everything = {name for _, some in HIDDEN for name in some}
        for method in ("GET", "HEAD"):
            got = world.raw.request(method, f"/{bucket}/k")
            equal(everything - set(got.headers), set(names), f"headers that {method} leaves out")


# ---- what a lock forbids ----

@case("DeleteObject", "a version under COMPLIANCE retention is 403 AccessDenied, whatever the bypass", LOCK)
def compliance_holds(world):
    bucket = locked_bucket(world)
    version = put(world, bucket, retained("COMPLIANCE", soon(seconds=60)))
    for bypass in (False, True):
        got = answered(delete(world, bucket, version, bypass), 403, "AccessDenied")
        true("object lock" in got.value("Message"), f"the message names the lock: {got.value('Message')}")
    equal(world.s3.head_object(Bucket=bucket, Key="k")["VersionId"], version, "it is still there")


@case("DeleteObject", "a version under GOVERNANCE retention is 403 AccessDenied without x-amz-bypass-governance-retention", LOCK)
def governance_holds(world):
    bucket = locked_bucket(world)
    version = put(world, bucket, retained("GOVERNANCE", soon(days=1)))
    answered(delete(world, bucket, version), 403, "AccessDenied")
    answered(delete(world, bucket, version, bypass=True), 204)


@case("DeleteObject", "a version under legal hold is 403 AccessDenied, whatever the bypass, until the hold is OFF", LOCK)
def hold_holds(world):
    bucket = locked_bucket(world)
    version = put(world, bucket, {"x-amz-object-lock-legal-hold": "ON"})
    for bypass in (False, True):
        answered(delete(world, bucket, version, bypass), 403, "AccessDenied")
    world.s3.put_object_legal_hold(Bucket=bucket, Key="k", LegalHold={"Status": "OFF"})
    answered(delete(world, bucket, version), 204)


@case("DeleteObject", "a version whose retention has ended can be deleted", LOCK)
def retention_ends(world):
    bucket, seconds = locked_bucket(world), 6
    while True:  # a delete that was answered after the end says nothing, so a slow machine gets a longer retention
        end = soon(seconds=seconds)
        version = put(world, bucket, retained("COMPLIANCE", end))
        early = delete(world, bucket, version)
        if time.time() < end.timestamp():
            break
        seconds *= 2
    answered(early, 403, "AccessDenied")

    def is_deleted():
        asked, answer = time.time(), delete(world, bucket, version)
        if answer.status == 204:
            return True
        answered(answer, 403, "AccessDenied")
        true(asked < end.timestamp() + 0.5, "it is refused after its retention has ended")
        return False
    waiting.until("the version is deleted", is_deleted)
    true(time.time() >= end.timestamp(), "it was deleted before its retention ended")


@case("DeleteObject", "P4: x-amz-bypass-governance-retention means nothing in a bucket without object lock", "API_DeleteObject",
      differs="AWS: 400 InvalidArgument")
def bypass_without_lock(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    world.s3.delete_object(Bucket=bucket, Key="k", BypassGovernanceRetention=True)
    refused("404", 404, world.s3.head_object, Bucket=bucket, Key="k")


@case("DeleteObject", "without versionId a locked object gets a delete marker, and the marker can be deleted", LOCK)
def marker_over_lock(world):
    bucket = locked_bucket(world, "COMPLIANCE", Days=1)
    bucket_without_default = locked_bucket(world)
    put(world, bucket_without_default, {"x-amz-object-lock-legal-hold": "ON"})
    for name in (bucket, bucket_without_default):
        marker = world.s3.delete_object(Bucket=name, Key="k")
        equal(marker["DeleteMarker"], True, "DeleteMarker")
        answered(delete(world, name, marker["VersionId"]), 204)


@case("PutObject", "over a locked version just adds a version", LOCK)
def overwrite_of_locked(world):
    bucket = locked_bucket(world)
    old = put(world, bucket, {"x-amz-object-lock-legal-hold": "ON"}, body=b"old")
    put(world, bucket, body=b"new")
    equal(world.s3.get_object(Bucket=bucket, Key="k", VersionId=old)["Body"].read(), b"old", "the locked version")


@case("PutObject", "a version from before the lock has no retention, whatever the default", LOCK)
def older_than_the_lock(world):
    bucket = world.bucket()
    world.s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    world.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    world.s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=configuration("COMPLIANCE", Days=1))
    answered(world.raw.request("GET", f"/{bucket}/k", "retention"), 404, "NoSuchObjectLockConfiguration")
    equal(delete(world, bucket, "null").status, 204, "status")


@case("DeleteObject", "a delete marker gets no default retention, and can be deleted", LOCK)
def marker_is_free(world):
    bucket = locked_bucket(world, "COMPLIANCE", Days=1)
    marker = world.s3.delete_object(Bucket=bucket, Key="k")["VersionId"]
    equal(delete(world, bucket, marker).status, 204, "status")


@case("DeleteObjects", "a locked version is the Error AccessDenied of its entry, and the others are deleted", LOCK)
def deletes_and_locks(world):
    bucket = locked_bucket(world)
    locked, free = put(world, bucket, retained("GOVERNANCE", soon(days=1))), put(world, bucket)
    objects = {"Objects": [{"Key": "k", "VersionId": v} for v in (locked, free)]}
    got = world.s3.delete_objects(Bucket=bucket, Delete=objects)
    equal(([(e["Code"], e["VersionId"]) for e in got["Errors"]], [d["VersionId"] for d in got["Deleted"]]),
          ([("AccessDenied", locked)], [free]),
          "entries")
    got = world.s3.delete_objects(Bucket=bucket, Delete=objects, BypassGovernanceRetention=True)
    equal("Errors" in got, False, "errors with the bypass")


# ---- PutObjectRetention ----

@case("PutObjectRetention", "GetObjectRetention returns mode and date", RETENTION)
def retention_comes_back(world):
    bucket, until = locked_bucket(world), soon(days=1)
    put(world, bucket)
    world.s3.put_object_retention(Bucket=bucket, Key="k", Retention={"Mode": "GOVERNANCE", "RetainUntilDate": until})
    got = world.s3.get_object_retention(Bucket=bucket, Key="k")["Retention"]
    equal((got["Mode"], got["RetainUntilDate"]), ("GOVERNANCE", until), "retention")


@case("PutObjectRetention", "of the version that versionId names", RETENTION)
def retention_of_version(world):
    bucket = locked_bucket(world)
    old, _ = put(world, bucket), put(world, bucket)
    world.s3.put_object_retention(Bucket=bucket, Key="k", VersionId=old, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": soon(days=1)})
    refused("NoSuchObjectLockConfiguration", 404, world.s3.get_object_retention, Bucket=bucket, Key="k")
    equal(world.s3.get_object_retention(Bucket=bucket, Key="k", VersionId=old)["Retention"]["Mode"], "GOVERNANCE", "Mode")


# from, to (mode and days away), with the bypass?, refused?
CHANGES = [("COMPLIANCE may be extended", ("COMPLIANCE", 2), ("COMPLIANCE", 3), False, False),
           ("COMPLIANCE may not be shortened", ("COMPLIANCE", 2), ("COMPLIANCE", 1), False, True),
           ("COMPLIANCE may not be shortened with the bypass", ("COMPLIANCE", 2), ("COMPLIANCE", 1), True, True),
           ("COMPLIANCE may not become GOVERNANCE", ("COMPLIANCE", 2), ("GOVERNANCE", 3), True, True),
           ("COMPLIANCE may not be removed", ("COMPLIANCE", 2), None, True, True),
           ("GOVERNANCE may be extended", ("GOVERNANCE", 2), ("GOVERNANCE", 3), False, False),
           ("GOVERNANCE may not be shortened without the bypass", ("GOVERNANCE", 2), ("GOVERNANCE", 1), False, True),
           ("GOVERNANCE may be shortened with the bypass", ("GOVERNANCE", 2), ("GOVERNANCE", 1), True, False),
           ("GOVERNANCE may not be removed without the bypass", ("GOVERNANCE", 2), None, False, True),
           ("GOVERNANCE may be removed with the bypass", ("GOVERNANCE", 2), None, True, False),
           ("GOVERNANCE may become COMPLIANCE with the bypass", ("GOVERNANCE", 2), ("COMPLIANCE", 3), True, False)]
for NAME, BEFORE, AFTER, BYPASS, REFUSED in CHANGES:
    @case("PutObjectRetention", NAME + (": 403 AccessDenied" if REFUSED else ""), LOCK)
    def retention_change(world, before=BEFORE, after=AFTER, bypass=BYPASS, refuse=REFUSED):
        bucket = locked_bucket(world)
        put(world, bucket, retained(before[0], soon(days=before[1])))
        text = retention(after[0], soon(days=after[1])) if after else "<Retention/>"
        headers = {"x-amz-bypass-governance-retention": "true"} if bypass else {}
        answered(document(world, bucket, "retention", text, headers), *((403, "AccessDenied") if refuse else (200,)))
        got = world.raw.request("GET", f"/{bucket}/k", "retention")
        equal(got.value("Mode"), (before if refuse else after or ("",))[0], "Mode")


BODIES = [("a date that has passed", retention("GOVERNANCE", soon(days=-1)), "InvalidArgument"),
          ("an unknown Mode", retention("NONE", soon(days=9)), "MalformedXML"),
          ("no date", "<Retention><Mode>GOVERNANCE</Mode></Retention>", "MalformedXML"),
          ("an empty body", "", "MissingRequestBodyError")]
for NAME, TEXT, CODE in BODIES:
    @case("PutObjectRetention", f"{NAME} is 400 {CODE}", RETENTION)
    def wrong_retention(world, text=TEXT, code=CODE):
        bucket = locked_bucket(world)
        put(world, bucket)
        answered(document(world, bucket, "retention", text), 400, code)


# ---- legal hold ----

@case("PutObjectLegalHold", "ON and OFF come back from GetObjectLegalHold", HOLD)
def hold_comes_back(world):
    bucket = locked_bucket(world)
    put(world, bucket)
    for status in ("ON", "OFF"):
        world.s3.put_object_legal_hold(Bucket=bucket, Key="k", LegalHold={"Status": status})
        equal(world.s3.get_object_legal_hold(Bucket=bucket, Key="k")["LegalHold"]["Status"], status, "Status")


@case("PutObjectLegalHold", "is independent of the retention", LOCK)
def hold_and_retention(world):
    bucket, until = locked_bucket(world), soon(days=1)
    put(world, bucket, retained("GOVERNANCE", until))
    world.s3.put_object_legal_hold(Bucket=bucket, Key="k", LegalHold={"Status": "ON"})
    got = world.s3.head_object(Bucket=bucket, Key="k")
    equal((got["ObjectLockMode"], got["ObjectLockRetainUntilDate"], got["ObjectLockLegalHoldStatus"]), ("GOVERNANCE", until, "ON"), "lock")


@case("PutObjectLegalHold", "a Status that is neither ON nor OFF is 400 MalformedXML", HOLD)
def wrong_hold(world):
    bucket = locked_bucket(world)
    put(world, bucket)
    answered(document(world, bucket, "legal-hold", "<LegalHold><Status>MAYBE</Status></LegalHold>"), 400, "MalformedXML")


# ---- both ----

DOCUMENTS = {"retention": retention("GOVERNANCE", soon(days=1)), "legal-hold": "<LegalHold><Status>ON</Status></LegalHold>"}
for QUERY, NAME in (("retention", "ObjectRetention"), ("legal-hold", "ObjectLegalHold")):
    for METHOD in ("GET", "PUT"):
        def send(world, bucket, method, query, extra=""):
            text = DOCUMENTS[query].encode() if method == "PUT" else b""
            return world.raw.request(method, f"/{bucket}/k", query + extra, text, {"Content-MD5": md5_base64(text)} if text else {})

        @case(METHOD.title() + NAME, "in a bucket without lock is 400 InvalidRequest", f"API_{METHOD.title()}{NAME}")
        def without_lock(world, method=METHOD, query=QUERY):
            bucket = world.bucket(versioning="Enabled")
            world.raw.put(bucket, "k", b"x")
            answered(send(world, bucket, method, query), 400, "InvalidRequest")

        @case(METHOD.title() + NAME, "B12: the document is checked first, then the key, then whether the bucket has a lock",
              f"API_{METHOD.title()}{NAME}")
        def order_of_checks(world, method=METHOD, query=QUERY):
            bucket = world.bucket(versioning="Enabled")
            answered(send(world, bucket, method, query), 404, "NoSuchKey")
            if method == "PUT":
                text = b"<Wrong/>"
                answered(world.raw.request("PUT", f"/{bucket}/k", query, text, {"Content-MD5": md5_base64(text)}), 400, "MalformedXML")

        @case(METHOD.title() + NAME, "of a key that is not there is 404 NoSuchKey, of a version 404 NoSuchVersion",
              f"API_{METHOD.title()}{NAME}")
        def of_nothing(world, method=METHOD, query=QUERY):
            bucket = locked_bucket(world)
            answered(send(world, bucket, method, query), 404, "NoSuchKey")
            put(world, bucket)
            answered(send(world, bucket, method, query, "&versionId=" + UNKNOWN), 404, "NoSuchVersion")

        @case(METHOD.title() + NAME, "of a delete marker is 405 MethodNotAllowed", "userguide/DeleteMarker")
        def of_marker(world, method=METHOD, query=QUERY):
            bucket = locked_bucket(world)
            marker = world.s3.delete_object(Bucket=bucket, Key="k")["VersionId"]
            answered(send(world, bucket, method, query, "&versionId=" + marker), 405, "MethodNotAllowed")

    @case("Get" + NAME, "never set is 404 NoSuchObjectLockConfiguration", f"API_Get{NAME}")
    def never_set(world, query=QUERY):
        bucket = locked_bucket(world)
        put(world, bucket)
        answered(world.raw.request("GET", f"/{bucket}/k", query), 404, "NoSuchObjectLockConfiguration")


@case("DeleteBucket", "a locked version keeps its bucket: 409 BucketNotEmpty", LOCK)
def bucket_with_locked(world):
    bucket = locked_bucket(world)
    put(world, bucket, {"x-amz-object-lock-legal-hold": "ON"})
    refused("BucketNotEmpty", 409, world.s3.delete_bucket, Bucket=bucket)
    true(world.s3.head_object(Bucket=bucket, Key="k"), "it is still there")


# ---- event holds ----

@case("PutObjectRetention", "an event hold that is released leaves a date: the release and the duration", LOCK)
def event_hold_released(world):
    bucket = locked_bucket(world)
    version = put(world, bucket)
    answered(document(world, bucket, "retention", retention("GOVERNANCE", None, event("ON", "<Years>1</Years>"))), 200)
    got = answered(world.raw.request("GET", f"/{bucket}/k", "retention"), 200)
    equal((got.value("Mode"), got.value("EventHold"), got.value("Years")), ("GOVERNANCE", "ON", "1"), "held")
    near(got.value("RetainUntilDate"), days=365)
    answered(delete(world, bucket, version), 403, "AccessDenied")
    answered(document(world, bucket, "retention", retention("GOVERNANCE", None, event("OFF"))), 200)
    got = answered(world.raw.request("GET", f"/{bucket}/k", "retention"), 200)
    equal((got.value("Mode"), got.value("EventHold"), b"EventHoldDuration" in got.body), ("GOVERNANCE", "OFF", False), "released")
    near(got.value("RetainUntilDate"), days=365)
    answered(delete(world, bucket, version), 403, "AccessDenied")
    answered(delete(world, bucket, version, bypass=True), 204)


@case("PutObjectRetention", "the least date and the release with the duration: the later one counts", LOCK)
def event_hold_least_date(world):
    bucket = locked_bucket(world)
    put(world, bucket)
    answered(document(world, bucket, "retention", retention("GOVERNANCE", soon(days=90), event("ON", "<Days>1</Days>"))), 200)
    answered(document(world, bucket, "retention", retention("GOVERNANCE", None, event("OFF"))), 200)
    near(answered(world.raw.request("GET", f"/{bucket}/k", "retention"), 200).value("RetainUntilDate"), days=90)


@case("PutObjectRetention", "an event hold that is OFF, where none is ON and no date is given, is 400 InvalidRequest", LOCKS)
def event_hold_absent(world):
    bucket = locked_bucket(world)
    put(world, bucket)
    answered(document(world, bucket, "retention", retention("GOVERNANCE", None, event("OFF"))), 400, "InvalidRequest")
    answered(document(world, bucket, "retention", retention("GOVERNANCE", None, event("OFF", "<Days>1</Days>"))), 400, "InvalidRequest")
    answered(world.raw.request("GET", f"/{bucket}/k", "retention"), 404, "NoSuchObjectLockConfiguration")


@case("PutObjectLockConfiguration", "DefaultEventHold: new versions begin with an event hold, unless they bring a lock of their own", LOCK)
def event_hold_by_default(world):
    bucket = locked_bucket(world)
    text = ("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode>"
            "<Days>2</Days><DefaultEventHold><Days>5</Days></DefaultEventHold></DefaultRetention></Rule></ObjectLockConfiguration>")
    answered(document(world, bucket, "object-lock", text), 200)
    equal(tree(answered(world.raw.request("GET", f"/{bucket}", "object-lock"), 200).body), tree(text), "configuration")
    put(world, bucket)
    got = answered(world.raw.request("HEAD", f"/{bucket}/k"), 200)
    equal(got.headers["x-amz-object-lock-event-hold-duration-days"], "5", "duration")
    near(got.headers["x-amz-object-lock-retain-until-date"], days=5)
    put(world, bucket, retained("GOVERNANCE", soon(days=1)))
    true("x-amz-object-lock-event-hold" not in answered(world.raw.request("HEAD", f"/{bucket}/k"), 200).headers, "its own lock")


@case("PutObjectRetention", "a policy may bound event holds: s3:object-lock-event-hold and -duration-days", LOCKS)
def event_hold_conditions(world):
    bucket = locked_bucket(world)
    put(world, bucket)
    deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObjectRetention", "Resource": f"arn:aws:s3:::{bucket}/*"}
    world.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {**deny, "Condition": {"NumericLessThan": {"s3:object-lock-event-hold-duration-days": "90"}}},
        {**deny, "Condition": {"StringEquals": {"s3:object-lock-event-hold": "OFF"}}}]}))
    for wanted, *answer in ((event("ON", "<Days>89</Days>"), 403, "AccessDenied"), (event("ON", "<Years>1</Years>"), 200),
                            (event("OFF"), 403, "AccessDenied")):
        answered(document(world, bucket, "retention", retention("GOVERNANCE", None, wanted)), *answer)
