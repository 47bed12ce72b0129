"""What the tests of replication share: stores that keep their ports, a link that can be cut, rules, and what makes two buckets equal."""
import datetime
import functools
import hashlib
import os
import socket
import threading

import boto3
import botocore.config
import botocore.exceptions
import botocore.utils

from tests.cluster.cluster_world import Cluster
from tests.harness.s3http import md5_base64
from tests.harness.server import Server
from tests.harness.server_world import equal, true
from tests.harness.waiting import PATIENCE_SECONDS, until

MIB = 1 << 20


def days(count):
    return datetime.datetime.now(datetime.UTC).replace(microsecond=0) + datetime.timedelta(days=count)


def add_content_md5(params, **_):
    body, headers = params["body"], params["headers"]
    if "Content-MD5" in headers or any(name.lower().startswith(("x-amz-checksum-", "x-amz-sdk-checksum-")) for name in headers):
        return
    headers["Content-MD5"] = botocore.utils.calculate_md5(body)


def client(port, access, secret):
    """Uploads carry Content-MD5, which Object Lock requires. An object gets a checksum only if the test asks for one."""
    config = botocore.config.Config(s3={"addressing_style": "path"}, retries={"max_attempts": 0}, proxies={},
                                    read_timeout=PATIENCE_SECONDS, request_checksum_calculation="when_required",
                                    response_checksum_validation="when_required")
    session = boto3.session.Session()
    for operation in ("PutObject", "UploadPart"):
        session.events.register(f"before-call.s3.{operation}", add_content_md5)
    return session.client("s3", endpoint_url=f"http://127.0.0.1:{port}", aws_access_key_id=access, aws_secret_access_key=secret,
                          region_name="us-east-1", config=config)


def code_of(call, **arguments):
    try:
        call(**arguments)
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]
    return None


class PartnerCommands:
    """What replication adds to a store of any form."""

    @functools.cached_property
    def boto(self):
        """A boto3 client that does not retry."""
        return client(self.port, *self.keys)

    def remote(self, name, url, keys, *more):
        return self.ask("remote", "add", name, url, f"access-key={keys[0]}", f"secret-key={keys[1]}", *more)

    def destination(self, bucket="bucket"):
        return self.ask("replication", "status", bucket)["destinations"][0]

    def becomes(self, state, bucket="bucket"):
        def there():
            rows = self.ask("replication", "status", bucket)["destinations"]
            return all(row["state"] == state for row in rows) and rows[0]
        return until(lambda: f"{bucket} is {state}: {self.destination(bucket)}", there)


class Partner(PartnerCommands, Server):
    """A running server with three directories, whose root keys follow from its name."""

    def __init__(self, world, name, *options):
        disks = [world.dir(f"{name}{i}") for i in range(3)]
        super().__init__(disks, options, name=name, world=world, keys=(f"{name}-root", f"{name}-root-secret"))
        self.start()

    def is_ready(self):
        """The banner is enough, because some cases start a store that cannot take writes."""
        return "  access key" in self.log

    def stop(self):
        equal(super().stop(), 0, f"exit status; {self.log[-3000:]}")
        return 0


class PartnerCluster(PartnerCommands, Cluster):
    pass


class Link:
    """Carries TCP to a port, until it is cut: then what is open ends and nothing new is taken."""

    def __init__(self, port):
        self.to, self.is_cut, self.open, self.bytes = port, False, set(), 0
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=64)
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.watch = lambda _bytes: True  # of what goes to the port; False ends that connection
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            near = self.listener.accept()[0]
            try:
                true(not self.is_cut, "cut")
                far = socket.create_connection(("127.0.0.1", self.to))
            except (OSError, AssertionError):
                near.close()
                continue
            for one, other in ((near, far), (far, near)):
                one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.open.add(one)
                threading.Thread(target=self.carry, args=(one, other, one is near), daemon=True).start()

    def carry(self, source, target, goes_there):
        try:
            while (data := source.recv(1 << 18)) and (not goes_there or self.watch(data)):
                self.bytes += len(data)
                target.sendall(data)
        except OSError:
            pass
        self.end(source, target)
        self.open.discard(source)
        source.close()

    @staticmethod
    def end(*ends):
        for end in ends:
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def cut(self, is_cut=True):
        self.is_cut = is_cut
        self.end(*(list(self.open) if is_cut else []))


def versioned(s3, bucket="bucket", lock=False):
    s3.create_bucket(Bucket=bucket, **({"ObjectLockEnabledForBucket": True} if lock else {}))
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})


def status(name, is_enabled):
    return f"<{name}><Status>{'Enabled' if is_enabled else 'Disabled'}</Status></{name}>"


def rule(remote, bucket="bucket", match="", priority=1, everything=False, existing=False, more=""):
    """everything: markers, deletes of versions, changes of replicas."""
    return (f"<Rule><Priority>{priority}</Priority><Filter>{match}</Filter><Status>Enabled</Status>"
            f"<SourceSelectionCriteria>{status('ReplicaModifications', everything)}</SourceSelectionCriteria>"
            f"{status('ExistingObjectReplication', existing)}{status('DeleteMarkerReplication', everything)}"
            f"{status('DeleteReplication', everything)}"
            f"<Destination><Bucket>arn:cairn:replication::{remote}:{bucket}</Bucket>{more}</Destination></Rule>")


def rules_put(raw, *rules, bucket="bucket"):
    body = f"<ReplicationConfiguration>{''.join(rules)}</ReplicationConfiguration>".encode()
    return raw.request("PUT", f"/{bucket}", "replication=", body, {"content-md5": md5_base64(body)})


def replicate(raw, *rules, bucket="bucket"):
    answer = rules_put(raw, *rules, bucket=bucket)
    equal(answer.status, 200, f"rules: {answer}")


def upload(s3, key, sizes, bucket="bucket", **more):
    begun = s3.create_multipart_upload(Bucket=bucket, Key=key, **more)["UploadId"]
    algorithm = {name: value for name, value in more.items() if name == "ChecksumAlgorithm"}
    parts = []
    for number, size in enumerate(sizes, 1):
        part = s3.upload_part(Bucket=bucket, Key=key, UploadId=begun, PartNumber=number, Body=os.urandom(size), **algorithm)
        parts.append({"PartNumber": number,
                      **{name: value for name, value in part.items() if name in ("ETag", f"Checksum{more.get('ChecksumAlgorithm')}")}})
    return s3.complete_multipart_upload(Bucket=bucket, Key=key, UploadId=begun, MultipartUpload={"Parts": parts})["VersionId"]


SAME = ("ETag", "ContentLength", "ContentType", "CacheControl", "ContentDisposition", "Metadata", "ObjectLockMode",
        "ObjectLockRetainUntilDate",
        "ObjectLockLegalHoldStatus", "ChecksumCRC32", "ChecksumSHA256", "StorageClass")


def version_of(s3, bucket, key, version):
    got = s3.get_object(Bucket=bucket, Key=key, VersionId=version)
    head = s3.head_object(Bucket=bucket, Key=key, VersionId=version, ChecksumMode="ENABLED")
    tags = s3.get_object_tagging(Bucket=bucket, Key=key, VersionId=version)["TagSet"]
    return {"bytes": hashlib.sha256(got["Body"].read()).hexdigest(), "tags": sorted((tag["Key"], tag["Value"]) for tag in tags),
            **{name: head[name] for name in SAME if name in head}}


def content(s3, bucket="bucket", page=1000):
    """{key: its versions}, with all that can be read of each. boto3 lists markers apart, so they are put in order by their times."""
    keys = {}
    for listed in s3.get_paginator("list_object_versions").paginate(Bucket=bucket, PaginationConfig={"PageSize": page}):
        for row in listed.get("Versions", []) + listed.get("DeleteMarkers", []):
            seen = version_of(s3, bucket, row["Key"], row["VersionId"]) if "ETag" in row else {"marker": True}
            keys.setdefault(row["Key"], []).append({"id": row["VersionId"], "time": row["LastModified"], "latest": row["IsLatest"], **seen})
    return {key: sorted(rows, key=lambda row: "marker" in row) for key, rows in keys.items()}


def assert_equal(one, other, what):
    equal(sorted(one), sorted(other), f"{what}: keys")
    for key, versions in one.items():
        equal([row["id"] for row in other[key]], [row["id"] for row in versions], f"{what}: versions of {key}")
        for row, copy in zip(versions, other[key]):
            equal(copy, row, f"{what}: a version of {key}")
