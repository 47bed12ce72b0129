"""Inventories as a client has them: configurations, manifests that are checked against their files, and rows from S3's own listing."""
import base64
import csv
import gzip
import hashlib
import io
import json
import urllib.parse
import xml.etree.ElementTree as ElementTree

from tests.harness.counter import equal, true
from tests.harness.s3http import md5_base64, quote
from tests.harness.waiting import until

FIELDS = ("Size LastModifiedDate ETag StorageClass IsMultipartUploaded ReplicationStatus EncryptionStatus ObjectLockRetainUntilDate "
          "ObjectLockMode ObjectLockLegalHoldStatus BucketKeyStatus ChecksumAlgorithm ObjectAccessControlList ObjectOwner "
          "LifecycleExpirationDate").split()
ODD_KEYS = ["a b", "a+b", "a,b", 'a"b', "a%2Fb", "größe/ü", "line\nbreak"]
RETAINED = "2099-01-02T03:04:05.000Z"
EXPIRES = "2098-01-01T00:00:00.000Z"


def configuration(name, target="reports", form="CSV", versions="Current", fields=(), prefix="", only="", often="Daily",
                  enabled=True, more=""):
    return (f"<InventoryConfiguration><Destination><S3BucketDestination><Bucket>arn:aws:s3:::{target}</Bucket><Format>{form}</Format>"
            f"{f'<Prefix>{prefix}</Prefix>' if prefix else ''}{more}</S3BucketDestination></Destination>"
            f"<IsEnabled>{str(enabled).lower()}</IsEnabled>{f'<Filter><Prefix>{only}</Prefix></Filter>' if only else ''}<Id>{name}</Id>"
            f"<IncludedObjectVersions>{versions}</IncludedObjectVersions>"
            f"<OptionalFields>{''.join(f'<Field>{field}</Field>' for field in fields)}</OptionalFields>"
            f"<Schedule><Frequency>{often}</Frequency></Schedule></InventoryConfiguration>").encode()


def configure(s3, bucket, name, status=204, **options):
    answer = s3.request("PUT", f"/{bucket}", f"id={name}&inventory=", configuration(name, **options))
    equal(answer.status, status, f"inventory {name} of {bucket}: {answer.body}")
    return answer


def document_put(s3, path, query, text):
    answer = s3.request("PUT", path, query, text.encode(), {"content-md5": md5_base64(text.encode())})
    true(answer.status in (200, 204), f"{query} of {path}: {answer.body}")


def delivered(s3, folder, target="reports", seconds=120):
    """The key of the newest manifest below this folder, the manifest, and its files by key; all as their MD5s say."""
    sums = until(f"a manifest in {folder}", lambda: [key for key in s3.list_all(target, folder) if key.endswith("/manifest.checksum")],
                 seconds)
    key = sums[-1].removesuffix("checksum") + "json"
    text = s3.get(target, key).body
    equal(s3.get(target, sums[-1]).body.decode().strip(), hashlib.md5(text).hexdigest(), "manifest.checksum")
    manifest = json.loads(text)
    files = {entry["key"]: s3.get(target, entry["key"]).body for entry in manifest["files"]}
    equal([{"key": name, "size": len(body), "MD5checksum": hashlib.md5(body).hexdigest()} for name, body in files.items()],
          manifest["files"], "files of the manifest")
    return key, manifest, files


def csv_rows(manifest, files):
    names = manifest["fileSchema"].split(", ")
    rows = [dict(zip(names, line, strict=True)) for body in files.values()
            for line in csv.reader(io.StringIO(gzip.decompress(body).decode()))]
    return [row | {"Key": urllib.parse.unquote_plus(row["Key"])} for row in rows]


def every_kind(s3, bucket):
    """A bucket in which each column has more than one value."""
    equal((s3.make_bucket(bucket).status, s3.put(bucket, "null", b"from before versions").status), (200, 200), "make bucket")
    document_put(s3, f"/{bucket}", "versioning=", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
    document_put(s3, f"/{bucket}", "object-lock=",
                 "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")
    document_put(s3, f"/{bucket}", "lifecycle=", "<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status><Filter><Tag><Key>t</Key>"
                 f"<Value>1</Value></Tag></Filter><Expiration><Date>{EXPIRES}</Date></Expiration></Rule></LifecycleConfiguration>")
    special = {"locked": {"x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": RETAINED},
               "held": {"x-amz-object-lock-legal-hold": "ON"}, "open": {"x-amz-acl": "public-read"}, "tagged": {"x-amz-tagging": "t=1"},
               "cold": {"x-amz-storage-class": "STANDARD_IA"},
               "summed": {"x-amz-checksum-sha256": base64.b64encode(hashlib.sha256(b"summed").digest()).decode()}}
    for key in [*ODD_KEYS, *special, "twice", "twice", "hidden"]:
        answer = s3.put(bucket, key, key.encode(), {"content-md5": md5_base64(key.encode()), **special.get(key, {})})
        equal(answer.status, 200, f"put of {key}: {answer.body}")
    equal((s3.put(bucket, "empty", b"").status, s3.delete(bucket, "hidden").status), (200, 204), "put, delete")
    equal(s3.multipart_put(bucket, "parts", [b"only"]).status, 200, "upload")


def _children(element):
    return {child.tag.rpartition("}")[2]: child.text or "" for child in element.iter()}


def _details(s3, bucket, listed):
    path, version = f"/{bucket}/{quote(listed['Key'], '/')}", f"versionId={listed['VersionId']}"
    headers = s3.request("HEAD", path, version).headers
    grants = [_children(grant) for grant in ElementTree.fromstring(s3.request("GET", path, f"acl=&{version}").body).iterfind(".//{*}Grant")]
    grants = [({"uri": grant["URI"], "type": "Group"} if "URI" in grant else {"canonicalId": grant["ID"], "type": "CanonicalUser"})
              | {"permission": grant["Permission"]} for grant in grants]
    return {"Size": listed["Size"], "ETag": listed["ETag"].strip('"'), "StorageClass": listed["StorageClass"],
            "IsMultipartUploaded": str(listed["Key"] == "parts").lower(), "EncryptionStatus": "NOT-SSE", "BucketKeyStatus": "DISABLED",
            "ObjectLockRetainUntilDate": RETAINED if listed["Key"] == "locked" else "",
            "ObjectLockMode": headers.get("x-amz-object-lock-mode", ""), "ChecksumAlgorithm": listed.get("ChecksumAlgorithm", ""),
            "ObjectLockLegalHoldStatus": headers.get("x-amz-object-lock-legal-hold", ""), "ObjectOwner": listed["ID"],
            "ObjectAccessControlList": {"version": "2022-11-10", "status": "AVAILABLE", "grants": grants},
            "LifecycleExpirationDate": EXPIRES if listed["Key"] == "tagged" else ""}


def rows_wanted(s3, bucket):
    """Of every_kind(), with all versions and fields, as CSV has them; but the ACL is decoded."""
    rows = []
    for element in ElementTree.fromstring(s3.request("GET", f"/{bucket}", "versions=").body):
        kind, listed = element.tag.rpartition("}")[2], _children(element)
        if kind in ("Version", "DeleteMarker"):
            rows.append({"Bucket": bucket, "Key": listed["Key"], "VersionId": listed["VersionId"].replace("null", ""),
                         "IsLatest": listed["IsLatest"], "IsDeleteMarker": str(kind == "DeleteMarker").lower()} | dict.fromkeys(FIELDS, "")
                        | {"LastModifiedDate": listed["LastModified"]} | (_details(s3, bucket, listed) if kind == "Version" else {}))
    return rows


def same_rows(got, wanted):
    """got: as CSV has them."""
    def order(row):
        return row["Key"], row["VersionId"]
    equal(len(got), len(wanted), "rows")
    for row, other in zip(sorted(got, key=order), sorted(wanted, key=order)):
        acl = row["ObjectAccessControlList"]
        equal(row | {"ObjectAccessControlList": acl and json.loads(base64.b64decode(acl))}, other, f"row of {other['Key']!r}")
