"""The matrix of credentials: every operation x ten forms x five validities, each with the one answer that is right.

Rightly signed requests go to a bucket that is not there, so that they pass the door and do nothing; the others to a real object,
which must be as it was afterwards (the caller looks).
"""
import base64
import datetime
import hashlib
import hmac
import json
import os
import re

from tests.harness.s3http import EMPTY, S3, quote, signing_key
from tests.harness.server_world import ROOT

TABLE = os.path.join(ROOT, "gateway", "s3", "s3_operations.h")
ROW = re.compile(r'X\((\w+), "(\w+)", "(\w+)", (\w+), "([^"]*)", "([^"]*)", "([^"]*)", (\d), (true|false), "[^"]*"\)')
NOWHERE = "auth-nowhere"
VALUES = {"list-type": "2", "partNumber": "1", "uploadId": "0" * 32, "select-type": "2", "id": "a", "annotationName": "a",
          "reader": "a", "max-directory-buckets": "1"}
SIGNED_BY_V2 = set("""accelerate acl analytics cors defaultObjectAcl delete inventory lifecycle location logging metrics notification
    object-lock partNumber policy replication requestPayment response-cache-control response-content-disposition response-content-encoding
    response-content-language response-content-type response-expires restore select select-type storageClass tagging torrent uploadId
    uploads versionId versioning versions website""".split())
VALIDITIES = ("valid", "bad signature", "no signature", "bad key", "expired")
BOUNDARY = "b0undary"

# Each operation once: what the right credentials lead to. An operation without a line here fails the test.
NO_BUCKET = """
    HeadBucket DeleteBucket GetBucketLocation ListObjects ListObjectsV2 ListMultipartUploads ListObjectVersions DeleteObjects
    PutObject GetObject HeadObject DeleteObject CopyObject AppendObject RenameObject RestoreObject SelectObjectContent
    CreateMultipartUpload UploadPart UploadPartCopy CompleteMultipartUpload AbortMultipartUpload ListParts
    GetObjectAttributes GetObjectTorrent GetPart PutObjectTagging GetObjectTagging DeleteObjectTagging PutObjectAcl GetObjectAcl
    PutObjectRetention GetObjectRetention PutObjectLegalHold GetObjectLegalHold UpdateObjectEncryption
    PutObjectAnnotation GetObjectAnnotation ListObjectAnnotations DeleteObjectAnnotation PostObject Preflight CreateSession
    ListTagsForResource TagResource UntagResource
    ListenBucketNotification ReadBucketChanges DeleteBucketChangesReader ReplicateAttributes GetBucketArchive
    PutBucketVersioning GetBucketVersioning PutBucketTagging GetBucketTagging DeleteBucketTagging PutBucketAcl GetBucketAcl
    PutBucketCors GetBucketCors DeleteBucketCors PutBucketWebsite GetBucketWebsite DeleteBucketWebsite
    PutBucketOwnershipControls GetBucketOwnershipControls DeleteBucketOwnershipControls
    PutPublicAccessBlock GetPublicAccessBlock DeletePublicAccessBlock
    PutBucketPolicy GetBucketPolicy DeleteBucketPolicy GetBucketPolicyStatus PutObjectLockConfiguration GetObjectLockConfiguration
    PutBucketRequestPayment GetBucketRequestPayment PutBucketAccelerateConfiguration GetBucketAccelerateConfiguration
    PutBucketEncryption GetBucketEncryption DeleteBucketEncryption
    PutBucketLifecycleConfiguration GetBucketLifecycleConfiguration DeleteBucketLifecycle
    PutBucketNotificationConfiguration GetBucketNotificationConfiguration PutBucketLogging GetBucketLogging
    PutBucketReplication GetBucketReplication DeleteBucketReplication PutBucketAbac GetBucketAbac
    PutBucketDefaultStorageClass GetBucketDefaultStorageClass
    PutBucketInventoryConfiguration GetBucketInventoryConfiguration DeleteBucketInventoryConfiguration ListBucketInventoryConfigurations
    PutBucketAnalyticsConfiguration GetBucketAnalyticsConfiguration DeleteBucketAnalyticsConfiguration ListBucketAnalyticsConfigurations
    PutBucketMetricsConfiguration GetBucketMetricsConfiguration DeleteBucketMetricsConfiguration ListBucketMetricsConfigurations
    PutBucketIntelligentTieringConfiguration GetBucketIntelligentTieringConfiguration DeleteBucketIntelligentTieringConfiguration
    ListBucketIntelligentTieringConfigurations
    CreateBucketMetadataConfiguration GetBucketMetadataConfiguration DeleteBucketMetadataConfiguration
    UpdateBucketMetadataInventoryTableConfiguration UpdateBucketMetadataJournalTableConfiguration
    UpdateBucketMetadataAnnotationTableConfiguration
    CreateBucketMetadataTableConfiguration GetBucketMetadataTableConfiguration DeleteBucketMetadataTableConfiguration"""
ROUTES = {**{name: (404, "NoSuchBucket") for name in NO_BUCKET.split()}, "ListBuckets": (200, ""), "CreateBucket": (200, ""),
          "ListDirectoryBuckets": (200, ""),
          "WriteGetObjectResponse": (501, "NotImplemented"), "PutAccountPublicAccessBlock": (400, "MissingRequestBodyError"),
          "GetAccountPublicAccessBlock": (404, "NoSuchPublicAccessBlockConfiguration"), "DeleteAccountPublicAccessBlock": (204, "")}


class Row:
    """One line of the operation table, and how to ask for it."""

    def __init__(self, groups, bucket):
        self.name, self.method, self.resource = groups[1], groups[2], groups[3]
        self.query, self.query_two, self.header = groups[4], groups[5], groups[6]
        self.offered, self.bucket = groups[8] == "true", bucket

    def path_in(self, bucket):
        return {"SERVICE": "/", "BUCKET": f"/{bucket}", "OBJECT": f"/{bucket}/good", "ANY": f"/{bucket}/good",
                "RESPONSE": "/WriteGetObjectResponse", "ACCOUNT": "/v20180820/configuration/publicAccessBlock",
                "TAGGED": f"/v20180820/tags/arn%3Aaws%3As3%3A%3A%3A{bucket}"}[self.resource]

    @property
    def path(self):
        return self.path_in(self.bucket)

    @property
    def selector(self):
        needed = {"GetPart": "partNumber"}.get(self.name, "")
        return "&".join(f"{q}={VALUES.get(q, '')}" for q in (self.query, self.query_two, needed) if q)

    @property
    def headers(self):
        values = {"x-amz-copy-source": f"/{self.bucket}/good", "content-type": f"multipart/form-data; boundary={BOUNDARY}",
                  "x-amz-write-offset-bytes": "0", "x-amz-account-id": "0" * 12}
        needed = {"GetObjectAttributes": {"x-amz-object-attributes": "ETag"}}.get(self.name, {})
        return {self.header: values[self.header]} if self.header else needed


def rows(bucket):
    with open(TABLE, encoding="ascii") as f:
        return [Row(match.groups(), bucket) for match in ROW.finditer(f.read())]


# ---- the forms: (row, path, validity) -> target, headers, body ----

def now(validity, minutes=20):
    return datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(minutes=minutes if validity == "expired" else 0)


def spoilt(signature):
    return signature[:-1] + ("0" if signature[-1] != "0" else "1")


def in_header(payload):
    def ask(s3, row, path, validity):
        chunks = {"x-amz-decoded-content-length": "0"} if payload.startswith("STREAMING") else {}
        trailer = {"x-amz-trailer": "x-amz-checksum-crc32"} if payload.endswith("TRAILER") else {}
        headers = s3.sign(row.method, path, row.selector, {**row.headers, **chunks, **trailer}, payload, now(validity))
        if validity == "bad signature":
            headers["authorization"] = spoilt(headers["authorization"])
        elif validity == "no signature":
            headers["authorization"] = headers["authorization"].split(", Signature=")[0]
        return path + ("?" + row.selector if row.selector else ""), headers, b""
    return ask


def in_query(s3, row, path, validity):
    amz = [f"{n}={quote(v)}" for n, v in row.headers.items() if n.startswith("x-amz-")]  # counts as the header of that name
    target = s3.presign(row.method, path, 60, now(validity), "&".join(amz + ([row.selector] if row.selector else [])))
    if validity == "bad signature":
        target = spoilt(target)
    elif validity == "no signature":
        target = target.split("&X-Amz-Signature=")[0]
    return target, {n: v for n, v in row.headers.items() if not n.startswith("x-amz-")}, b""


def in_form(s3, row, path, validity):
    until = (now(validity) + datetime.timedelta(minutes=10)).strftime("%Y-%m-%dT%H:%M:%S.000Z")
    conditions = [["starts-with", "$" + name, ""] for name in ("bucket", "key", "x-amz-date", "x-amz-credential", "x-amz-algorithm")]
    text = base64.b64encode(json.dumps({"expiration": until, "conditions": conditions}).encode()).decode()
    stamp = now(validity).strftime("%Y%m%dT%H%M%SZ")
    fields = {"key": "good", "policy": text, "x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-date": stamp,
              "x-amz-credential": f"{s3.access}/{stamp[:8]}/{s3.region}/s3/aws4_request",
              "x-amz-signature": hmac.new(signing_key(s3.secret, stamp[:8], s3.region), text.encode(), hashlib.sha256).hexdigest()}
    if validity == "bad signature":
        fields["x-amz-signature"] = spoilt(fields["x-amz-signature"])
    elif validity == "no signature":
        del fields["x-amz-signature"]
    body = "".join(f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="{n}"\r\n\r\n{v}\r\n' for n, v in fields.items())
    body += f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\nx\r\n--{BOUNDARY}--\r\n'
    headers = {**row.headers, "content-type": f"multipart/form-data; boundary={BOUNDARY}"}
    return path + ("?" + row.selector if row.selector else ""), headers, body.encode()


def version_two(s3, row, path, headers, date):
    """The signature of version 2: base64 with a + or / or two, and = at its end."""
    lines = "".join(f"{name}:{headers[name]}\n" for name in sorted(headers) if name.startswith("x-amz-"))
    query = "&".join(sorted((p for p in row.selector.split("&") if p.split("=")[0] in SIGNED_BY_V2), key=lambda p: p.split("=")[0]))
    text = f"{row.method}\n\n{headers.get('content-type', '')}\n{date}\n{lines}{path}" + ("?" + query if query else "")
    return base64.b64encode(hmac.new(s3.secret.encode(), text.encode(), hashlib.sha1).digest()).decode()


def in_header_v2(s3, row, path, validity):
    date = now(validity).strftime("%a, %d %b %Y %H:%M:%S GMT")
    signature = version_two(s3, row, path, row.headers, date)
    text = f"AWS {s3.access}" + {"bad signature": ":A" + signature, "no signature": ""}.get(validity, ":" + signature)
    return path + ("?" + row.selector if row.selector else ""), {**row.headers, "date": date, "authorization": text}, b""


def in_query_v2(s3, row, path, validity):
    ends = str(int(now(validity).timestamp()) + 60)
    signature = version_two(s3, row, path, row.headers, ends)
    parts = [row.selector] if row.selector else []
    parts += [f"{n}={quote(v)}" for n, v in row.headers.items() if n.startswith("x-amz-")]
    parts += [f"AWSAccessKeyId={s3.access}", f"Expires={ends}"]
    if validity != "no signature":
        parts.append("Signature=" + quote(("A" if validity == "bad signature" else "") + signature))
    return path + "?" + "&".join(parts), {n: v for n, v in row.headers.items() if not n.startswith("x-amz-")}, b""


def anonymous(_, row, path, validity):
    """No credentials; or a part of some, which makes none."""
    part = {"bad signature": "X-Amz-Signature=" + "0" * 64, "bad key": "X-Amz-Credential=NOBODY",
            "expired": "X-Amz-Expires=1"}.get(validity, "")
    query = "&".join(p for p in (row.selector, part) if p)
    token = {"x-amz-security-token": "t"} if validity == "no signature" else {}
    return path + ("?" + query if query else ""), {**row.headers, **token}, b""


SIGNED = {"bad signature": (403, "SignatureDoesNotMatch"), "no signature": (400, "AuthorizationHeaderMalformed"),
          "bad key": (403, "InvalidAccessKeyId"), "expired": (403, "RequestTimeTooSkewed")}
PRESIGNED = {**SIGNED, "no signature": (400, "AuthorizationQueryParametersError"), "expired": (403, "AccessDenied")}
POSTED = {**SIGNED, "no signature": (400, "InvalidArgument"), "expired": (403, "AccessDenied")}
DENIED = {validity: (403, "AccessDenied") for validity in VALIDITIES}
UNEXPECTED = (400, "UnexpectedContent")
PARTS = {**DENIED, "bad signature": PRESIGNED["no signature"], "bad key": PRESIGNED["no signature"]}
FORMS = {
    "hash of the body": (in_header(EMPTY), SIGNED),
    "unsigned body": (in_header("UNSIGNED-PAYLOAD"), SIGNED),
    "signed chunks": (in_header("STREAMING-AWS4-HMAC-SHA256-PAYLOAD"), SIGNED),
    "signed chunks and trailer": (in_header("STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"), SIGNED),
    "unsigned chunks and trailer": (in_header("STREAMING-UNSIGNED-PAYLOAD-TRAILER"), SIGNED),
    "presigned URL": (in_query, PRESIGNED),
    "form upload": (in_form, POSTED),
    "signature version 2": (in_header_v2, {**SIGNED, "no signature": (400, "InvalidArgument")}),
    "URL of version 2": (in_query_v2, {**SIGNED, "no signature": (403, "AccessDenied"), "expired": (403, "AccessDenied")}),
    "anonymous": (anonymous, PARTS),
}


def answer(row, form, validity):
    """The right answer; None: another suite's (a preflight has no credentials, a form no header)."""
    is_form = row.name == "PostObject"
    if row.offered and (row.name == "Preflight" or (is_form and form != "form upload")):
        return None
    if row.resource in ("ACCOUNT", "TAGGED") and (form == "form upload" or (form, validity) == ("anonymous", "valid")):
        return 403, "MissingAuthenticationToken"  # S3 Control takes nobody without a signature
    if form == "form upload" and not (is_form and row.offered):
        return DENIED[validity]  # fields of a body are no credentials anywhere else
    if validity in FORMS[form][1]:
        return FORMS[form][1][validity]
    named = {parameter.split("=")[0] for parameter in row.selector.split("&") if parameter}
    if form.endswith("version 2") and row.name in ("GetBucketArchive", "UpdateObjectEncryption"):
        return 400, "InvalidRequest"
    narrowing = {"list-type", "id"} if row.method == "GET" else set()
    if form == "URL of version 2" and not named <= SIGNED_BY_V2 | narrowing:
        return 403, "AccessDenied"  # anybody could have put that parameter there
    return ROUTES[row.name] if row.offered else (501, "NotImplemented")


def check(server, row):
    """All forms and validities of one operation; the answers that were others than wanted."""
    wrong = []
    good = server.s3()
    nobody = S3(good.host, good.port, "NOBODY", good.secret)
    for form, (build, _) in FORMS.items():
        for validity in VALIDITIES:
            wanted = answer(row, form, validity)
            if wanted is None:
                continue
            passes = validity == "valid" and wanted[0] != 403
            path = row.path_in(NOWHERE if passes else row.bucket)
            target, headers, body = build(nobody if validity == "bad key" else good, row, path, validity)
            headers = {"host": f"{good.host}:{good.port}", **headers}
            if body or row.method in ("PUT", "POST"):
                headers["content-length"] = str(len(body))
            response = good.raw(good.head(row.method, target, headers) + body, row.method)
            if wanted == ROUTES["CreateBucket"] and row.name == "CreateBucket":
                good.request("DELETE", "/" + NOWHERE)
            if passes and "chunks" in form and row.name in ("CreateBucket", "PutAccountPublicAccessBlock"):
                wanted = (400, "IncompleteBody")  # without its last chunk: past the door, and refused there
            got = (response.status, response.code)
            if body and row.name != "PostObject" and got in (UNEXPECTED, (UNEXPECTED[0], "")):
                continue  # a stranger's body where none belongs
            if got != (wanted[0], "" if row.method == "HEAD" else wanted[1]):
                wrong.append(f"{row.name}, {form}, {validity}: got {response.status} {response.code}, wanted {wanted[0]} {wanted[1]}")
    good.close()
    return wrong
