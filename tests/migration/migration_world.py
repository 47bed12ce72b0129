"""What the tests of migration share: real sources behind a link that can be cut, and a server or a cluster as the target.

    def case(world):
        source, target = Minio(world), Target(world)    # or CairnSource(world), ClusterTarget(world)
        target.connect(source)                          # the remote "old", through source.link
        fill(source.boto)
        target.ask("migrate", "start", "old", "--wait")
        assert_same_bucket(source.boto, target.boto)

`boto` is a boto3 client that does not retry and does not use the link. Everything stops when the case ends.
"""
import base64
import os
import re
import subprocess
import threading

import botocore.exceptions
import botocore.handlers

from tests.cluster.cluster_world import Cluster
from tests.harness.conda import programs
from tests.harness.ports import free_port
from tests.harness.process import kill_group, run
from tests.harness.server_world import equal, has, true  # noqa: F401
from tests.harness.store_client import port_of
from tests.harness.waiting import until
from tests.migration.bucket_comparison import assert_same_bucket, bucket_content, version_rows  # noqa: F401
from tests.replication import replica_world
from tests.replication.replica_world import MIB, Link, Partner, code_of, days, versioned

KMS_KEY = "source-key"
# MinIO accepts all of these. It refuses keys with "//", with "." or ".." as a segment, or with a segment of more than 255 bytes.
ODD_KEYS = ("odd/a b+c&d=e?f#g%41", "odd/ü/€/😀", "odd/<tag>\"quoted\"'", "odd/ spaces ", "odd/tab\tand\nline", "odd/control\x01",
            "odd/back\\slash", "odd/" + "/".join(["k" * 200] * 4))
REQUEST_LINE = re.compile(rb"([A-Z]+) (/\S*) HTTP/1\.1\r\n")


def client(port, access, secret):
    """Sends no "Expect: 100-continue". When MinIO answers an empty PUT directly, botocore misreads the connection's next response."""
    s3 = replica_world.client(port, access, secret)
    s3.meta.events.unregister("before-call.s3", botocore.handlers.add_expect_header)
    return s3


class SourceLink(Link):
    """A link that records the requests to the source, and can hold chosen ones back."""

    def __init__(self, port):
        super().__init__(port)
        self.requests, self.held = [], []  # of (method, path with query)
        self.holds, self.changed = None, threading.Condition()
        self.watch = self.on_bytes

    def on_bytes(self, data):
        if line := REQUEST_LINE.match(data):
            request = (line[1].decode(), line[2].decode())
            with self.changed:
                self.requests.append(request)
                if self.holds and self.holds(*request):
                    self.held.append(request)
                    self.changed.wait_for(lambda: not (self.holds and self.holds(*request)))
                    self.held.remove(request)
        return True

    def hold(self, condition):
        """Requests for which condition(method, path) is true wait in `held`, until release() or another condition."""
        with self.changed:
            self.holds = condition
            self.changed.notify_all()

    def release(self):
        self.hold(None)

    def assert_only_read(self):
        equal([request for request in self.requests if request[0] not in ("GET", "HEAD")], [], "requests that change the source")


class ForeignSource:
    """Another product's server, which comes back on the same port. A subclass provides command() and variables()."""

    def __init__(self, world, name, keys=None):
        self.world, self.port, self.keys = world, free_port(), keys or (f"{name}-root", f"{name}-root-secret")
        self.folder, self.log_path = world.dir(name), os.path.join(world.base, f"{name}.log")
        self.url, self.boto, self.link = f"http://127.0.0.1:{self.port}", client(self.port, *self.keys), SourceLink(self.port)
        self.process = None
        world.cleanup.callback(self.stop)
        self.start()

    def spawn(self, command):
        with open(self.log_path, "ab") as log:
            return subprocess.Popen(command, env=self.world.environment(self.variables()), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                    cwd=self.folder, start_new_session=True)

    def configure(self):
        """Whatever the running server needs before it accepts the keys."""

    def start(self):
        self.process = self.spawn(self.command())
        self.configure()
        until(lambda: f"the source serves: {self.log_tail()}", self.serves)

    def log_tail(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return log.read()[-2000:]

    def serves(self):
        true(self.process.poll() is None, f"the source has ended: {self.log_tail()}")
        try:
            return code_of(self.boto.list_buckets) is None
        except botocore.exceptions.BotoCoreError:
            return False

    def stop(self):
        if self.process is not None and self.process.poll() is None:
            kill_group(self.process)


class Minio(ForeignSource):
    """A real MinIO from conda-forge, with versioning, Object Lock and the KMS key KMS_KEY."""

    def __init__(self, world, name="minio", scans=False):
        self.scans = scans  # its count of keys then depends on the moment of the scan
        self.kms_secret = base64.b64encode(os.urandom(32)).decode()
        super().__init__(world, name)

    def command(self):
        return [os.path.join(programs("minio-server"), "minio"), "server", "--address", f"127.0.0.1:{self.port}", self.folder]

    def variables(self):
        return {"MINIO_ROOT_USER": self.keys[0], "MINIO_ROOT_PASSWORD": self.keys[1], "MINIO_BROWSER": "off", "MINIO_UPDATE": "off",
                "MINIO_KMS_SECRET_KEY": f"{KMS_KEY}:{self.kms_secret}", "_MINIO_SCANNER": "on" if self.scans else "off"}

    def mc(self, *words):
        """Runs mc in the world's folder, with this server as the alias "old"."""
        alias = {"MC_HOST_old": f"http://{self.keys[0]}:{self.keys[1]}@127.0.0.1:{self.port}"}
        return run([os.path.join(programs("minio-client"), "mc"), *words], self.world.environment(alias), cwd=self.world.base)


class CairnSource(Partner):
    def __init__(self, world, *options, name="source"):
        super().__init__(world, name, *options)
        self.link = SourceLink(self.port)


class TargetCommands:
    def connect(self, source, *settings, name="old"):
        return self.ask("remote", "add", name, source.link.url, f"access-key={source.keys[0]}", f"secret-key={source.keys[1]}", *settings)


class Target(TargetCommands, Partner):
    """`cairn server`. After stop() or kill(), start() brings it back on the same S3 port."""

    def __init__(self, world, *options, name="target"):
        super().__init__(world, name, *options)


class ClusterTarget(TargetCommands, Cluster):
    """Three voters, four storage nodes and two gateways. tool("kill" or "start", NAME) controls them."""

    def __init__(self, world, **shape):
        super().__init__(**{"nodes": 4, "disks": 1, "voters": 3, **shape}, world=world)
        self.timeout, self.ports = 300, [port_of(gateway) for gateway in self.gateway_addresses]
        self.boto = client(self.port, *self.keys)


def put_parts(s3, bucket, key, bodies, **settings):
    """A multipart upload. `bodies` is a list, or a dictionary by part number."""
    upload = {"Bucket": bucket, "Key": key, "UploadId": s3.create_multipart_upload(Bucket=bucket, Key=key, **settings)["UploadId"]}
    algorithm = {name: value for name, value in settings.items() if name == "ChecksumAlgorithm"}
    kept, parts = ("ETag", f"Checksum{settings.get('ChecksumAlgorithm')}"), []
    for number, body in bodies.items() if isinstance(bodies, dict) else enumerate(bodies, 1):
        answer = s3.upload_part(**upload, PartNumber=number, Body=body, **algorithm)
        parts.append({"PartNumber": number, **{name: answer[name] for name in kept if name in answer}})
    return s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})


def fill(s3, bucket="bucket", kms_key=None):
    """Creates a bucket with Object Lock, and objects of every kind in it. For MinIO, pass kms_key=KMS_KEY."""
    def put(key, size=100, **settings):
        s3.put_object(Bucket=bucket, Key=key, Body=os.urandom(size), **settings)

    versioned(s3, bucket, lock=True)
    for size in (0, 1, 5000, 300_000, MIB + 1):
        put("sizes", size)
    for key in ("deleted", "revived"):
        put(key)
        s3.delete_object(Bucket=bucket, Key=key)
    put("revived")
    put("described", ContentType="text/plain", CacheControl="max-age=60", ContentDisposition="inline", ContentLanguage="en",
        ContentEncoding="gzip", Expires=days(3), Metadata={"color": "blue"}, Tagging="team=data&stage=raw%20files")
    put("locked/governance", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=days(2))
    put("locked/compliance", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=days(1))
    put("locked/held", ObjectLockLegalHoldStatus="ON")
    put("checksum/crc32", ChecksumAlgorithm="CRC32")
    put("checksum/sha256", ChecksumAlgorithm="SHA256")
    put("encrypted/s3", ServerSideEncryption="AES256")
    if kms_key:
        put("encrypted/kms", ServerSideEncryption="aws:kms", SSEKMSKeyId=kms_key)
    put_parts(s3, bucket, "parts/one", [b"a single part"])
    put_parts(s3, bucket, "parts/uneven", [os.urandom(size) for size in (5 * MIB + 7, 5 * MIB, 11)])
    put_parts(s3, bucket, "parts/checksum", [os.urandom(5 * MIB), b"end"], ChecksumAlgorithm="CRC32")
    put_parts(s3, bucket, "parts/encrypted", [os.urandom(5 * MIB), b"end"], ServerSideEncryption="AES256")
    put("folder/", 0)
    for key in ODD_KEYS:
        put(key)
