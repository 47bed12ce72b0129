"""Clients that use many features at random, and a model of everything that was acknowledged to them."""
import base64
import contextlib
import copy
import hashlib
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace

from tests.harness.counter import equal, true
from tests.harness.s3http import Broken, md5_base64, quote
from tests.harness.waiting import until
from tests.recovery.stores import ok

INLINE_BYTES_MAX, TIERED_BYTES_MIN = 8192, 1024
SMALL_SIZES, LARGE_SIZES = (0, 100, 3000, 8000), (9000, 70000, 300000, 1200000)
SSE = "x-amz-server-side-encryption"
BEHIND_TLS = {"x-forwarded-proto": "https"}  # SSE-C requires it; the test poses as the trusted proxy
ROTATED_KEY = "current.log"
RETAIN_UNTIL = "2099-01-01T00:00:00Z"
VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
LIFECYCLE = ("<LifecycleConfiguration><Rule><ID>old</ID><Filter><Prefix>expiring/</Prefix></Filter><Status>Enabled</Status>"
             "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>")


def configure(s3, path, query, document):
    return s3.request("PUT", path, query, document.encode(), {"content-md5": md5_base64(document.encode())})


def delete_prefix(s3, bucket, prefix):
    keys = s3.list_all(bucket, prefix)
    for first in range(0, len(keys), 1000):
        s3.delete_all(bucket, keys[first:first + 1000])


def tagging(value):
    return f"<Tagging><TagSet><Tag><Key>t</Key><Value>{value}</Value></Tag></TagSet></Tagging>"


@dataclass(eq=False)
class Version:
    bucket: str
    key: str
    id: str
    digest: str
    tags: list                                       # every value since the last backup; the last one is current
    shown: dict = field(default_factory=dict)        # headers that a GET must have
    customer_key: dict = field(default_factory=dict)
    is_restorable: bool = True                       # it is in the backup, or the docs promise that a salvage finds it
    is_renamed: bool = False                         # since the last backup
    is_deleted: bool = False
    acknowledged: float = field(default_factory=time.time)

    def request(self, s3, method, query="", **more):
        query = "&".join(filter(None, [query, self.id and f"versionId={quote(self.id)}"]))
        return s3.request(method, f"/{self.bucket}/{quote(self.key, safe='/')}", query, **more)

    def read(self, s3):
        return self.request(s3, "GET", headers={**self.customer_key, **BEHIND_TLS})

    def has_bytes_of(self, response):
        return response.status == 200 and hashlib.sha256(response.body).hexdigest() == self.digest

    def tag(self, s3):
        return ok(self.request(s3, "GET", "tagging")).value("Value")

    def check(self, s3):
        response = self.read(s3)
        if self.is_deleted:
            equal(response.status, 404, f"the status of {self}")
            return
        true(self.has_bytes_of(response), f"{self} reads as {response!r}")
        equal({name: response.headers.get(name) for name in self.shown}, self.shown, f"the headers of {self}")
        equal(self.tag(s3), self.tags[-1], f"the tag of {self}")


class Model:
    def __init__(self, store, generator):
        self.store, self.random = store, generator
        self.versions, self.kms_keys, self.count = [], [], 0
        ok(store.s3().request("PUT", "/plain"))
        ok(store.s3().request("PUT", "/locked", headers={"x-amz-bucket-object-lock-enabled": "true"}))
        ok(configure(store.s3(), "/plain", "lifecycle", LIFECYCLE))
        self.create_key()

    def name(self, prefix):
        self.count += 1
        return f"{prefix}{self.count}"

    def pick(self, condition):
        found = [version for version in self.versions if not version.is_deleted and not version.is_renamed and condition(version)]
        return self.random.choice(found) if found else None

    def create_key(self):
        self.kms_keys.append("alias/" + self.name("key"))
        self.store.run("kms", "key", "create", self.kms_keys[-1])

    def body(self, size):
        return self.random.randbytes(size)

    def encryption(self):
        mode = self.random.choice(["none", "AES256", "aws:kms", "aws:kms:dsse", "customer"])
        if mode == "customer":
            key = self.random.randbytes(32)
            return {f"{SSE}-customer-algorithm": "AES256", f"{SSE}-customer-key": base64.b64encode(key).decode(),
                    f"{SSE}-customer-key-md5": md5_base64(key)}
        if mode.startswith("aws:kms"):
            return {SSE: mode, f"{SSE}-aws-kms-key-id": self.random.choice(self.kms_keys[-2:])}
        return {} if mode == "none" else {SSE: mode}

    def try_put(self, s3, bucket, key, size, headers):
        body, tag = self.body(size), self.name("tag")
        response = s3.put(bucket, key, body, {**headers, **BEHIND_TLS, "x-amz-tagging": f"t={tag}", "content-md5": md5_base64(body)})
        if response.status == 200:
            shown = {name: headers.get(name) for name in (SSE, "x-amz-object-lock-mode", "x-amz-object-lock-legal-hold") if name in headers}
            self.versions.append(Version(bucket, key, response.headers.get("x-amz-version-id", ""), hashlib.sha256(body).hexdigest(), [tag],
                                         {**shown, "etag": response.headers["etag"]},
                                         {name: value for name, value in headers.items() if "-customer-" in name},
                                         is_restorable=size > INLINE_BYTES_MAX))
        return response

    def put(self, s3, bucket, key, sizes=SMALL_SIZES + LARGE_SIZES, headers=None):
        ok(self.try_put(s3, bucket, key, self.random.choice(sizes), self.encryption() if headers is None else headers))
        return self.versions[-1]

    # ---- what clients do ----

    def put_object(self, s3):
        self.put(s3, "plain", self.name("a b/object"))

    def overwrite(self, s3):
        if old := self.pick(lambda version: version.bucket == "plain"):
            self.versions.remove(old)
            self.put(s3, "plain", old.key, LARGE_SIZES)

    def put_version(self, s3):
        lock = self.random.choice([{}, {"x-amz-object-lock-legal-hold": "ON"},
                                   {"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": RETAIN_UNTIL}])
        self.put(s3, "locked", f"document{self.random.randrange(4)}", headers={**self.encryption(), **lock})

    def begin_upload(self, s3):
        """Returns a function that completes it."""
        key, tag, body = self.name("parts"), self.name("tag"), self.body(self.random.choice(LARGE_SIZES))
        path = f"/locked/{key}"
        query = "uploadId=" + ok(s3.request("POST", path, "uploads", headers={"x-amz-tagging": f"t={tag}"})).value("UploadId")
        etag = ok(s3.request("PUT", path, f"partNumber=1&{query}", body, {"content-md5": md5_base64(body)})).headers["etag"]
        parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"

        def complete(client):
            version_id = ok(client.request("POST", path, query, parts.encode())).headers["x-amz-version-id"]
            self.versions.append(Version("locked", key, version_id, hashlib.sha256(body).hexdigest(), [tag], is_restorable=False))
        return complete

    def upload(self, s3):
        self.begin_upload(s3)(s3)

    def add_marker(self, s3):
        ok(s3.delete("locked", f"document{self.random.randrange(4)}"))

    def put_expiring(self, s3):
        ok(s3.put("plain", self.name("expiring/"), bytes(20000)))

    def rotate_log(self, s3):
        version = self.put(s3, "plain", ROTATED_KEY, LARGE_SIZES, self.random.choice([{}, {SSE: "AES256"}]))
        self.rename(s3, version, self.name("log"))

    def rename(self, s3, version, key):
        ok(s3.request("PUT", f"/plain/{key}", "renameObject", headers={"x-amz-rename-source": f"/plain/{version.key}"}))
        version.key, version.is_renamed = key, True

    def retag(self, s3):
        if version := self.pick(lambda _: True):
            version.tags.append(self.name("tag"))
            body = tagging(version.tags[-1]).encode()
            ok(version.request(s3, "PUT", "tagging", body=body, headers={"content-md5": md5_base64(body)}))

    def delete(self, s3):
        if version := self.pick(lambda _: True):
            is_locked = any("object-lock" in name for name in version.shown)
            equal(version.request(s3, "DELETE").status, 403 if is_locked else 204, f"the delete of {version}")
            version.is_deleted = not is_locked

    def clone(self):
        bucket = self.name("clone")
        self.store.run("bucket", "clone", "plain", bucket, "--wait")
        sources = [version for version in self.versions if version.bucket == "plain" and not version.is_deleted]
        self.versions += [Version(bucket, source.key, "", source.digest, source.tags[-1:], source.shown, source.customer_key,
                                  is_restorable=False) for source in sources]

    def work(self, count):
        s3 = self.store.s3()
        operations = {self.put_object: 4, self.put_version: 5, self.rotate_log: 3, self.overwrite: 1, self.add_marker: 1,
                      self.put_expiring: 1, self.retag: 2, self.delete: 3, self.upload: 1}
        for operation in self.random.choices(list(operations), list(operations.values()), k=count):
            operation(s3)

    @contextlib.contextmanager
    def writing(self, also_allowed=None):
        """Another client writes versions meanwhile. Its requests may fail; those that were acknowledged join the model at the end."""
        other, is_over = copy.copy(self), threading.Event()
        other.random, other.versions, other.kms_keys = random.Random(self.random.random()), [], self.kms_keys[:]

        def write():
            while not is_over.wait(0.3):
                with contextlib.suppress(OSError, Broken):
                    response = other.try_put(self.store.s3(), "locked", "meanwhile", other.random.choice(SMALL_SIZES + LARGE_SIZES[:3]),
                                             other.encryption())
                    true(response.status in (200, 503, 507, also_allowed) or response.code == "RequestTimeTooSkewed",
                         f"the answer is {response!r}")
        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write)
            try:
                yield
            finally:
                is_over.set()
            writer.result()
        self.versions += other.versions

    # ---- what must be true ----

    def check(self):
        s3 = self.store.s3()
        for version in self.versions:
            version.check(s3)

    def check_kept(self, versions):
        """A rejoin has moved them to its private bucket."""
        s3, bucket = self.store.s3(), self.store.ask("site", "status")["kept"]["bucket"]
        keys = {key.split("/", 1)[1].rpartition(".")[0]: key for key in s3.list_all(bucket, "")}
        for version in versions:
            equal(version.read(s3).status, 404, f"the status of {version}")
            replace(version, bucket=bucket, key=keys[f"unmirrored/{version.bucket}/{version.key}"], id="").check(s3)

    def check_replication(self, other):
        """A new version reaches the bucket's replication destination, under its id."""
        version = self.put(self.store.s3(), "locked", "replicated", LARGE_SIZES, {})
        until("a new version is replicated", lambda: version.has_bytes_of(version.read(other.s3())))

    def backed_up(self):
        for version in self.versions:
            version.tags, version.is_restorable, version.is_renamed = version.tags[-1:], True, False

    def restored_until(self, moment):
        """Everything earlier must be exactly as it was, without a salvage."""
        s3 = self.store.s3()
        for version in self.versions:
            if version.acknowledged < moment:
                version.check(s3)
                version.is_restorable = True

    def tiered(self, buckets):
        """A bundle describes its versions, however they were made."""
        s3 = self.store.s3()
        for version in self.versions:
            if version.bucket in buckets and not version.is_deleted:
                response = ok(version.read(s3))
                equal(response.headers.get("x-amz-storage-class"), "COLD", f"the class of {version}")
                if len(response.body) >= TIERED_BYTES_MIN:
                    version.is_restorable = True

    def find_renamed(self, s3, version, report):
        """A rename is undone. The contents are under their first key, or where the salvage says that it has kept them."""
        if version.has_bytes_of(version.read(s3)):  # it moved to the tier under its new key
            return
        places = [("plain", ROTATED_KEY)] + [finding["kept_as"].removeprefix("s3://").split("/", 1) for finding in report["findings"]
                                             if finding["key"] == ROTATED_KEY and finding["kept_as"]]
        found = next((place for place in places if version.has_bytes_of(s3.get(*place))), None)
        true(found, f"the contents of {version} are in none of {places}")
        wanted = version.key
        version.bucket, version.key = found
        if version.key == ROTATED_KEY:
            self.rename(s3, version, wanted)

    def restored(self, report):
        """Accepts the losses that "What a restore loses" in docs/reference/restore.md states, and no others."""
        s3 = self.store.s3()
        for version in list(self.versions):
            if version.is_deleted:
                true(version.request(s3, "DELETE").status in (204, 404), f"{version} can be deleted again")
            elif version.is_renamed:
                self.find_renamed(s3, version, report)
            elif not version.is_restorable and version.read(s3).status == 404:
                self.versions.remove(version)
            else:
                if (response := version.read(s3)).status != 200:
                    options = ["--version-id", version.id] if version.id else []
                    print(self.store.run("explain", version.bucket, version.key, *options, status=None).stdout)
                    raise AssertionError(f"{version} reads as {response!r}; the salvage reported {report}")
                true(version.tag(s3) in version.tags, f"{version} has a tag that it never had")
                version.tags.append(version.tag(s3))
        delete_prefix(s3, "plain", "expiring/")
        wanted = {f"s3://{version.bucket}/{version.key}" for version in self.versions}
        for place in {finding["kept_as"] for finding in report["findings"] if finding["kept_as"]} - wanted:
            ok(s3.delete(*place.removeprefix("s3://").split("/", 1)))  # it was overwritten, and may have no shards left
