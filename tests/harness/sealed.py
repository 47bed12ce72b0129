"""What the clients of encryption share: a customer's key, a key of the KMS, and a look at what the server has made of a request."""
import base64
import hashlib

from tests.harness.counter import equal, true
from tests.harness.s3http import md5_base64

SSE = "x-amz-server-side-encryption"
KEY = hashlib.sha256(b"a customer").hexdigest()[:32]  # printable: some clients take it as a word
KEY_BASE64 = base64.b64encode(KEY.encode()).decode()
CUSTOMER = {f"{SSE}-customer-algorithm": "AES256", f"{SSE}-customer-key": KEY_BASE64, f"{SSE}-customer-key-md5": md5_base64(KEY.encode())}


def kms_key(server):
    """The ARN of a new one."""
    return server.ask("kms", "key", "create")["arn"]


def stored_as(server, bucket, key, algorithm, arn=None):
    """Gives its bytes. algorithm: as the header has it, or SSE-C: then it must not open without the key."""
    s3 = server.s3()
    got = s3.get(bucket, key)
    if algorithm == "SSE-C":
        equal((got.status, got.code), (400, "InvalidRequest"), f"{key} without the customer's key")
        got = s3.get(bucket, key, CUSTOMER)
    else:
        equal((got.headers.get(SSE), got.headers.get(f"{SSE}-aws-kms-key-id")), (algorithm, arn), f"encryption of {key}")
    true(got.status == 200, f"{key}: {got}")
    return got.body
