"""What the suites of the KMS share: callers with boto3's kms client, objects under a key, metrics."""
import json
import os
import re
import urllib.error
import urllib.request

import botocore.auth
import botocore.awsrequest
import botocore.credentials
import botocore.exceptions

from tests.harness.any_store import any_store
from tests.harness.server_world import true
from tests.iam.iam_world import root_of


def kms_of(who):
    if "kms" not in who.clients:
        who.clients["kms"] = who.client("kms", parameter_validation=False)
    return who.clients["kms"]


def raw(who, action, body):
    """(status, answer), for what Debian's boto3 does not know or would not send. body: bytes, or what becomes JSON."""
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    headers = {"X-Amz-Target": "TrentService." + action, "Content-Type": "application/x-amz-json-1.1"}
    request = botocore.awsrequest.AWSRequest("POST", f"http://127.0.0.1:{who.port}/", headers, data)
    botocore.auth.SigV4Auth(botocore.credentials.Credentials(who.access, who.secret, who.token), "kms", "us-east-1").add_auth(request)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(urllib.request.Request(request.url, data, dict(request.headers)), timeout=60) as answer:
            return answer.status, json.load(answer)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def complaint(call, **arguments):
    """"STATUS CODE: message", or "ok"."""
    try:
        call(**arguments)
    except botocore.exceptions.ClientError as error:
        said = error.response
        return f"{said['ResponseMetadata']['HTTPStatusCode']} {said['Error']['Code']}: {said['Error']['Message']}"
    return "ok"


def put(who, name, key=None, **more):
    named = {"SSEKMSKeyId": key} if key else {}
    return complaint(who.s3.put_object, Bucket="lake", Key=name, Body=name.encode(), ServerSideEncryption="aws:kms", **named, **more)


def get(who, name):
    def read():
        true(who.s3.get_object(Bucket="lake", Key=name)["Body"].read() == name.encode(), f"the bytes of {name}")
    return complaint(read)


def lake(world, *options):
    up = any_store(world, *options)
    root = root_of(up)
    root.s3.create_bucket(Bucket="lake")
    return up, root


def metric(up, name):
    found = re.search(rf"^{re.escape(name)} (\d+)$", up.http("/metrics")[1], re.MULTILINE)
    true(found, f"no metric {name}")
    return int(found.group(1))


def file_of(world, text):
    path = os.path.join(world.base, f"file{len(os.listdir(world.base))}")
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path
