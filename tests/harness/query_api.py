"""Calls of IAM and STS over a connection of s3http, where boto3 is too slow or not there."""
import hashlib
import hmac
import urllib.parse

from tests.harness.counter import equal
from tests.harness.s3http import signing_time

VERSIONS = {"iam": "2010-05-08", "sts": "2011-06-15"}


def query(link, service, **parameters):
    """The answer, which must be 200."""
    body = urllib.parse.urlencode({"Version": VERSIONS[service], **parameters}).encode()
    stamp, host = signing_time().strftime("%Y%m%dT%H%M%SZ"), f"{link.host}:{link.port}"
    scope = f"{stamp[:8]}/us-east-1/{service}/aws4_request"
    canonical = f"POST\n/\n\nhost:{host}\nx-amz-date:{stamp}\n\nhost;x-amz-date\n{hashlib.sha256(body).hexdigest()}"
    key = ("AWS4" + link.secret).encode()
    for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"):
        key = hmac.digest(key, part.encode(), "sha256")
    headers = {"host": host, "x-amz-date": stamp, "content-type": "application/x-www-form-urlencoded", "content-length": len(body),
               "authorization": f"AWS4-HMAC-SHA256 Credential={link.access}/{scope}, SignedHeaders=host;x-amz-date, Signature={key.hex()}"}
    answer = link.raw(link.head("POST", "/", headers) + body, "POST", fresh=False)
    equal(answer.status, 200, f"{parameters}: {answer.body}")
    return answer
