"""The requests of the differential test. Each can be sent to either side, because it finds version and upload ids there."""
import dataclasses
import re

from tests.migration.migration_world import KMS_KEY
from tests.minio.minio_side import ROOT

BUCKETS = ("app-data", "app-versions", "secrets", "guarded")
KEYS = ("top", "pub/a", "pub/b", "private/a", "home/user0/a", "home/user1/a")
PREFIXES = ("", "", "pub/", "private/", "home/", "home/user0/", "/pub/")
TAGS = "<Tagging><TagSet><Tag><Key>keep</Key><Value>{}</Value></Tag></TagSet></Tagging>"
EXPIRY = ("<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter><Prefix>old/</Prefix></Filter>"
          "<Expiration><Days>300</Days></Expiration></Rule></LifecycleConfiguration>")
UPLOAD_HEADERS = ({}, {}, {"x-amz-acl": "public-read"}, {"x-amz-tagging": "keep=yes"}, {"x-amz-meta-color": "blue"},
                  {"x-amz-grant-read": 'uri="http://acs.amazonaws.com/groups/global/AllUsers"'}, {"x-amz-server-side-encryption": "AES256"},
                  {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": KMS_KEY})
# Name: method, query, body and headers.
ON_OBJECT = {"get": ("GET", ""), "head": ("HEAD", ""), "delete": ("DELETE", ""), "get_tags": ("GET", "tagging"),
             "put_tags": ("PUT", "tagging", TAGS.format("no")), "delete_tags": ("DELETE", "tagging"),
             "get_attributes": ("GET", "attributes", "", {"x-amz-object-attributes": "ObjectSize"}), "get_acl": ("GET", "acl"),
             "put_acl": ("PUT", "acl", "", {"x-amz-acl": "private"}), "publish": ("PUT", "acl", "", {"x-amz-acl": "public-read"})}
ON_BUCKET = {"head_bucket": ("HEAD", ""), "location": ("GET", "location"), "get_policy": ("GET", "policy"),
             "get_versioning": ("GET", "versioning"), "get_bucket_tags": ("GET", "tagging"), "list_uploads": ("GET", "uploads"),
             "put_bucket_tags": ("PUT", "tagging", TAGS.format("yes")), "get_lifecycle": ("GET", "lifecycle"),
             "put_lifecycle": ("PUT", "lifecycle", EXPIRY), "get_bucket_acl": ("GET", "acl"), "create_again": ("PUT", ""),
             "publish_bucket": ("PUT", "acl", "", {"x-amz-acl": "public-read-write"}), "get_events": ("GET", "notification")}
LISTINGS = {"list": "list-type=2&", "list_v1": "", "list_versions": "versions&"}
ON_UPLOAD = ("begin", "part", "list_parts", "abort", "complete")
OPERATIONS = (*ON_OBJECT, *ON_BUCKET, *LISTINGS, *ON_UPLOAD, "copy", "delete_many", "list_buckets", "create_bucket", "put_policy",
              *["put", "get"] * 5, "copy", "list", "delete")


def versions_of(side, bucket, key):
    """(id, whether it is a delete marker), newest first."""
    text = side.must("GET", f"/{bucket}", f"versions&prefix={key}").body.decode()
    return [(version, kind != "Version") for kind, version in re.findall(r"<(Version|DeleteMarker)>.*?<VersionId>(.*?)<", text, re.DOTALL)]


@dataclasses.dataclass(frozen=True)
class Request:
    who: str
    operation: str
    bucket: str
    key: str
    version: int | None  # counted from the newest
    prefix: str
    source: str
    body: str
    headers: dict

    @classmethod
    def draw(cls, random, identities):
        def key():
            return random.choice(("", "", "", "", "/")) + random.choice(KEYS)
        operation = random.choice(OPERATIONS)
        names_version = (operation in ON_OBJECT and ON_OBJECT[operation][1] != "acl") or operation == "delete_many"
        return cls(random.choice(identities), operation, random.choice(BUCKETS), key(),
                   random.choice((None, None, 0, 1)) if names_version else None, random.choice(PREFIXES),
                   f"/{random.choice(BUCKETS)}/{key()}", f"body {random.random()}", random.choice(UPLOAD_HEADERS))

    @property
    def path(self):
        return f"/{self.bucket}/{self.key}"

    def send(self, side):
        if self.operation in ON_OBJECT:
            method, query, *rest = ON_OBJECT[self.operation]
            version = self.version_id(side)
            return side.send(self.who, method, self.path, "&".join(filter(None, (query, version and f"versionId={version}"))), *rest)
        if self.operation in ON_BUCKET:
            method, *rest = ON_BUCKET[self.operation]
            return side.send(self.who, method, f"/{self.bucket}", *rest)
        if self.operation in LISTINGS:
            return side.send(self.who, "GET", f"/{self.bucket}", f"{LISTINGS[self.operation]}prefix={self.prefix}")
        return self.upload_step(side) if self.operation in ON_UPLOAD else getattr(self, self.operation)(side)

    def version_ids(self, side):
        return [version for version, is_marker in versions_of(side, self.bucket, self.key.lstrip("/")) if not is_marker]

    def version_id(self, side):
        ids = self.version_ids(side) if self.version is not None else []
        return ids[self.version % len(ids)] if ids else None

    def put(self, side):
        return side.send(self.who, "PUT", self.path, "", self.body, self.headers)

    def copy(self, side):
        if self.source.replace("//", "/") == self.path.replace("//", "/"):
            return self.put(side)
        return side.send(self.who, "PUT", self.path, headers={"x-amz-copy-source": self.source})

    def delete_many(self, side):
        version = self.version_id(side)
        entry = f"<Key>{self.key}</Key>" + (f"<VersionId>{version}</VersionId>" if version else "")
        return side.send(self.who, "POST", f"/{self.bucket}", "delete", f"<Delete><Object>{entry}</Object></Delete>")

    def list_buckets(self, side):
        return side.send(self.who, "GET", "/")

    def create_bucket(self, side):
        response = side.send(self.who, "PUT", "/app-new", headers={"x-amz-acl": "public-read-write"})
        if response.status == 200:
            side.must("DELETE", "/app-new")
        return response

    def put_policy(self, side):
        return side.send(self.who, "PUT", f"/{self.bucket}", "policy", side.must("GET", f"/{self.bucket}", "policy").body.decode())

    def upload_step(self, side):
        """The identity begins the upload if it may, and root does the other steps."""
        response = side.send(self.who, "POST", self.path, "uploads")
        query = "uploadId=" + (response.value("UploadId") or side.must("POST", self.path, "uploads").value("UploadId"))
        if self.operation == "complete":
            etag = side.must("PUT", self.path, f"partNumber=1&{query}", self.body).headers["etag"]
            parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
            response = side.send(self.who, "POST", self.path, query, parts)
        elif self.operation == "part":
            response = side.send(self.who, "PUT", self.path, f"partNumber=1&{query}", self.body)
        elif self.operation != "begin":
            response = side.send(self.who, "DELETE" if self.operation == "abort" else "GET", self.path, query)
        side.send(ROOT, "DELETE", self.path, query)
        return response
