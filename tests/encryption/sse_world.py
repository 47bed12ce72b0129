"""The modes of encryption as headers, for the suites of this folder. Customers' keys go over http: the test is its own trusted proxy."""
import base64
import hashlib
import os
import random

from tests.harness.server_world import equal

SSE = "x-amz-server-side-encryption"
PROXIED = ("--trusted-proxies", "127.0.0.1")
UNIT = 65520  # bytes of an object in one sealed unit
MIB = 1 << 20


def b64(data):
    return base64.b64encode(data).decode()


def customer(key, prefix=SSE):
    return {f"{prefix}-customer-algorithm": "AES256", f"{prefix}-customer-key": b64(key),
            f"{prefix}-customer-key-md5": b64(hashlib.md5(key).digest()), "x-forwarded-proto": "https"}


class Mode:
    """`write`: the headers that ask for it; `read`, `source`: those that a read or a copy of it needs; `told`: what answers say."""

    def __init__(self, name, algorithm=None, arn=None, bucket_key=False, key=None):
        self.name, self.arn, self.key = name, arn, key
        self.write = {SSE: algorithm} if algorithm else {}
        if arn:
            self.write[f"{SSE}-aws-kms-key-id"] = arn
        if bucket_key:
            self.write[f"{SSE}-bucket-key-enabled"] = "true"
        self.told, self.read, self.source = dict(self.write), {}, {}
        if key:
            self.write = self.read = customer(key)
            self.source = customer(key, "x-amz-copy-source-server-side-encryption")
            self.told = {name: value for name, value in self.read.items() if name.endswith(("-algorithm", "-md5"))}
        self.is_sealed = bool(self.write)
        self.has_md5 = not arn and not key

    def __repr__(self):
        return self.name


PLAIN = Mode("plain")
S3_MODE = Mode("SSE-S3", "AES256")


def customer_mode(seed):
    return Mode(f"SSE-C {seed}", key=hashlib.sha256(seed.encode()).digest())


def key_create(up, *words):
    """The ARN of a new key of the built-in KMS."""
    code, key, err = up.cli("kms", "key", "create", *words)
    equal(code, 0, f"a key: {err}")
    return key["arn"]


def bytes_of(name, size):
    """Without any period: bytes from a wrong place are other bytes."""
    return random.Random(name).randbytes(size)


def kms_modes(arn):
    return [Mode("SSE-KMS", "aws:kms", arn), Mode("SSE-KMS with a bucket key", "aws:kms", arn, bucket_key=True),
            Mode("DSSE", "aws:kms:dsse", arn)]


def told(answer):
    return {name: value for name, value in answer.headers.items() if name.startswith(SSE)}


def ok(answer, what, status=200):
    equal(answer.status, status, f"{what}: {answer}")
    return answer


def refused(answer, status, code, what):
    equal((answer.status, answer.code), (status, code), f"{what}: {answer}")


def copy(s3, source, target, headers):
    return s3.request("PUT", f"/{target}", headers={"x-amz-copy-source": f"/{source}", **headers})


class Upload:
    def __init__(self, s3, path, mode, headers=None):
        self.s3, self.path, self.mode, self.etags = s3, f"/{path}", mode, {}
        self.created = ok(s3.request("POST", self.path, "uploads=", headers={**mode.write, **(headers or {})}), f"create {mode}")
        self.id = self.created.value("UploadId")

    def send(self, number, body=b"", headers=None):
        return self.s3.request("PUT", self.path, f"partNumber={number}&uploadId={self.id}", body, headers)

    def part(self, number, body):
        answer = ok(self.send(number, body, self.mode.read), f"part of {self.mode}")
        self.etags[number] = answer.headers["etag"]
        return answer

    def part_copy(self, number, source, mode, first, length):
        headers = {"x-amz-copy-source": f"/{source}", "x-amz-copy-source-range": f"bytes={first}-{first + length - 1}"}
        answer = ok(self.send(number, headers={**headers, **mode.source, **self.mode.read}), f"part of {self.mode} from {mode}")
        self.etags[number] = answer.value("ETag")
        return answer

    def complete(self):
        parts = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>" for number, etag in sorted(self.etags.items()))
        body = f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()
        return ok(self.s3.request("POST", self.path, f"uploadId={self.id}", body), f"complete {self.mode}")


def document_put(s3, path, query, text):
    body = text.encode()
    return s3.request("PUT", f"/{path}", query, body, {"content-md5": b64(hashlib.md5(body).digest())})


def default_put(s3, bucket, algorithm="AES256", key=None, more=""):
    named = f"<KMSMasterKeyID>{key}</KMSMasterKeyID>" if key else ""
    rule = f"<ApplyServerSideEncryptionByDefault><SSEAlgorithm>{algorithm}</SSEAlgorithm>{named}</ApplyServerSideEncryptionByDefault>{more}"
    root = "ServerSideEncryptionConfiguration"
    return document_put(s3, bucket, "encryption=", f"<{root}><Rule>{rule}</Rule></{root}>")


def update(s3, path, arn, bucket_key=False, query=""):
    text = f"<SSE-KMS><KMSKeyArn>{arn}</KMSKeyArn><BucketKeyEnabled>{str(bucket_key).lower()}</BucketKeyEnabled></SSE-KMS>"
    return document_put(s3, path, "encryption=" + query, f"<ObjectEncryption>{text}</ObjectEncryption>")


def files_with(folders, needle):
    """The files below these folders in which the bytes stand."""
    found = []
    for folder in folders:
        for base, _, names in os.walk(folder):
            for name in names:
                try:
                    with open(os.path.join(base, name), "rb") as f:
                        found += [os.path.join(base, name)] if needle in f.read() else []
                except FileNotFoundError:  # the server has removed it meanwhile
                    pass
    return found
