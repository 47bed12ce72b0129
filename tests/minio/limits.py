"""Requests at the edge of what S3 allows, for differential.py. Exact mode answers each as MinIO does, or its row is in the manual."""
import json
import os
import socket
import urllib.parse

import boto3

from tests.harness.s3http import crc32_base64, quote
from tests.minio.minio_side import ANONYMOUS, ROOT, policy_of, secret_of, statement

BUCKET = "/limits"


def prepare(side):
    side.must("PUT", BUCKET)
    side.must("PUT", f"{BUCKET}/public", body="text")
    side.must("PUT", BUCKET, "policy", json.dumps(policy_of(statement("Allow", "GetObject", "limits/public", Principal={"AWS": ["*"]}))))
    side.add_user("limits", "readwrite")


def request(method, path, query="", body="", headers=None, who=ROOT):
    return lambda side: side.send(who, method, BUCKET + path, query, body, headers).status < 300


def download_link(side):
    return side.send(ANONYMOUS, "GET", f"{BUCKET}/public", "response-content-disposition=attachment").headers.get("content-disposition")


def stream_was_stored(side, headers, payload, encode, data):
    s3 = side.clients[ROOT]
    headers = {**headers, "content-encoding": "aws-chunked", "x-amz-decoded-content-length": str(len(data))}
    signed = s3.sign("PUT", f"{BUCKET}/stream", "", headers, payload)
    body = encode(s3)
    response = s3.raw(s3.head("PUT", f"{BUCKET}/stream", {**signed, "content-length": str(len(body))}) + body)
    s3.close()
    return response.status == 200 and side.must("GET", f"{BUCKET}/stream").body == data


def small_unsigned_chunks(side):
    pieces = [os.urandom(1400) for _ in range(3)]
    data = b"".join(pieces)
    body = b"".join(b"%x\r\n%s\r\n" % (len(piece), piece) for piece in pieces)
    body += f"0\r\nx-amz-checksum-crc32:{crc32_base64(data)}\r\n\r\n".encode()
    return stream_was_stored(side, {"x-amz-trailer": "x-amz-checksum-crc32"}, "STREAMING-UNSIGNED-PAYLOAD-TRAILER", lambda _: body, data)


def small_signed_chunks(side):
    data = os.urandom(3 << 20)  # large enough to be hashed in lanes
    return stream_was_stored(side, {}, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD", lambda s3: s3.chunks(data, 700), data)


def huge_put_may_continue(side):
    s3 = side.clients[ROOT]
    headers = s3.sign("PUT", f"{BUCKET}/huge", "", {"content-length": str(6 << 30)}, "UNSIGNED-PAYLOAD")
    with socket.create_connection((s3.host, s3.port), timeout=60) as connection, connection.makefile("rb") as answer:
        connection.sendall(s3.head("PUT", f"{BUCKET}/huge", {**headers, "expect": "100-continue"}))
        return b" 100 " in answer.readline()


def lifecycle(rule):
    return request("PUT", "", "lifecycle", f"<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status>{rule}</Rule>"
                                           "</LifecycleConfiguration>")


def keeps_versions(count):
    return lifecycle("<Filter/><NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>"
                     f"<NewerNoncurrentVersions>{count}</NewerNoncurrentVersions></NoncurrentVersionExpiration>")


def assumes_role(arn):
    def ask(side):
        client = boto3.client("sts", endpoint_url=f"http://127.0.0.1:{side.store.port}", region_name="us-east-1",
                              aws_access_key_id="limits", aws_secret_access_key=secret_of("limits"))
        try:
            return bool(client.assume_role(RoleArn=arn, RoleSessionName="any")["Credentials"]["SessionToken"])
        except client.exceptions.ClientError:
            return False
    return ask


def tags(count, value="v"):
    return request("PUT", "/tagged", headers={"x-amz-tagging": urllib.parse.urlencode({f"k{i}": value for i in range(count)})})


def user_policy(size):
    """Each resource gains a second one when it is adapted."""
    def ask(side):
        resources = " ".join(f"bucket-{number:05}/*" for number in range(size // 30))
        text = json.dumps(policy_of(statement("Allow", "GetObject ListBucket", resources)), separators=(",", ":"))
        return side.send(ROOT, "PUT", "/minio/admin/v3/add-canned-policy", "name=large", text).status == 200
    return ask


def small_first_part(side):
    path = f"{BUCKET}/parts"
    upload = "uploadId=" + quote(side.must("POST", path, "uploads").value("UploadId"))
    etags = [side.must("PUT", path, f"partNumber={number}&{upload}", "x").headers["etag"] for number in (1, 2)]
    parts = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>" for number, etag in enumerate(etags, 1))
    return side.send(ROOT, "POST", path, upload, f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>").status == 200


def deletes(count, extra=""):
    return request("POST", "", "delete", f"<Delete>{extra}{'<Object><Key>missing</Key></Object>' * count}</Delete>")


EXPIRES = "<Expiration><Days>7</Days></Expiration>"
PROBES = {  # by name: the request, and the row of the manual if the answers differ
    "small unsigned chunks": (small_unsigned_chunks, None),
    "small signed chunks": (small_signed_chunks, None),
    "a public download link": (download_link, None),
    "a PUT of 6 GiB": (huge_put_may_continue, "One PUT above 5 GiB"),
    "a rule without a filter": (lifecycle(EXPIRES), None),
    "a rule with two filters": (lifecycle(f"<Prefix>a</Prefix><Filter><Prefix>b</Prefix></Filter>{EXPIRES}"), None),
    "a rule of zero days": (lifecycle("<Filter/><Expiration><Days>0</Days></Expiration>"), None),
    "a rule that keeps 100 versions": (keeps_versions(100), None),
    "a rule that keeps 200 versions": (keeps_versions(200), "A lifecycle rule that keeps over 100 versions"),
    "DelMarkerExpiration": (lifecycle("<Filter/><DelMarkerExpiration><Days>7</Days></DelMarkerExpiration>"), "`DelMarkerExpiration`"),
    "a made-up role": (assumes_role("arn:aws:iam::123456789012:role/anything"), None),
    "a missing role of root's account": (assumes_role("arn:aws:iam::000000000000:role/gone"), "AssumeRole with a missing role"),
    "a policy of 19 KB": (user_policy(19000), None),
    "a policy of 22 KB": (user_policy(22000), None),
    "10 tags": (tags(10), None),
    "11 tags": (tags(11), None),
    "a tag of 257 characters": (tags(1, "v" * 257), None),
    "2,000 bytes of metadata": (request("PUT", "/meta", headers={"x-amz-meta-a": "v" * 2000}), None),
    "3,000 bytes of metadata": (request("PUT", "/meta", headers={"x-amz-meta-a": "v" * 3000}), None),
    "a key of 1,000 bytes": (request("PUT", "/abcdefghi" * 100), None),
    "a key of 1,100 bytes": (request("PUT", "/abcdefghi" * 110), None),
    "an unknown x-amz header": (request("PUT", "/header", headers={"x-amz-made-up": "1"}), "An unknown `x-amz-` header in a write"),
    "an unknown parameter": (request("GET", "/public", "made-up=1"), None),
    "an unknown storage class": (request("PUT", "/class", headers={"x-amz-storage-class": "MADE_UP"}), None),
    "a malformed range": (request("GET", "/public", headers={"range": "bytes=a-b"}), None),
    "a range beyond the end": (request("GET", "/public", headers={"range": "bytes=10-20"}), None),
    "a malformed date in a condition": (request("GET", "/public", headers={"if-modified-since": "never"}), None),
    "max-keys above 1,000": (request("GET", "", "list-type=2&max-keys=5000"), None),
    "a negative max-keys": (request("GET", "", "list-type=2&max-keys=-1"), None),
    "a small first part": (small_first_part, None),
    "deleting 1,000 keys": (deletes(1000), None),
    "deleting 1,001 keys": (deletes(1001), None),
    "an unknown XML element": (deletes(1, "<MadeUp>1</MadeUp>"), "An unknown XML element"),
    "prefixes without versions": (request("PUT", "", "versioning", "<VersioningConfiguration><Status>Enabled</Status><ExcludedPrefixes>"
                                          "<Prefix>tmp/</Prefix></ExcludedPrefixes></VersioningConfiguration>"),
                                  "Versioning with excluded prefixes or folders"),
}
