#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What botocore signs when nobody tells it how: URLs and forms of every addressing style. Run by client_boto3_defaults.py, with
CAIRN_ENDPOINT, keys and CAIRN_DOMAIN, a base domain of the server, in the environment.

    boto_defaults.py boto3      Debian's botocore
    boto_defaults.py current    the one inside the current aws-cli (found by PYTHONPATH)
"""
import os
import socket
import sys
import urllib.error
import urllib.parse
import urllib.request

WHICH = sys.argv[1]
if WHICH == "current":
    import awscli.botocore  # noqa: F401  it puts itself in the place of `botocore`

from botocore import __version__  # noqa: E402
from botocore.config import Config  # noqa: E402
from botocore.session import Session  # noqa: E402

from tests.harness.counter import Counter, equal, true

ENDPOINT, DOMAIN = urllib.parse.urlsplit(os.environ["CAIRN_ENDPOINT"]), os.environ["CAIRN_DOMAIN"]
KEY, BODY = "dir/a b+c&ü=%20.txt", b"content\n" * 1000
# Debian's signs the list-type of version 2 as part of the path, which is right nowhere.
LIST = "list_objects" if WHICH == "boto3" else "list_objects_v2"
SESSION, BOUNDARY = Session(), "b0undary"


def resolve(host, *rest, real=socket.getaddrinfo, **named):
    """Names in the server's domain are this machine."""
    return real(ENDPOINT.hostname if host.endswith(DOMAIN) else host, *rest, **named)


def fetch(url, method="GET", body=None, headers=None):
    """Status, headers, body."""
    headers = headers if headers is not None else {"Content-Type": ""} if body else {}  # urllib would make up a type
    try:
        with urllib.request.urlopen(urllib.request.Request(url, body, headers, method=method), timeout=30) as response:
            return response.status, response.headers, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.headers, error.read()


def form(fields, body):
    parts = [f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n' for name, value in fields.items()]
    head = f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n'
    return ("".join(parts) + head).encode() + body + f"\r\n--{BOUNDARY}--\r\n".encode()


def urls(client, bucket):
    def sign(operation, **named):
        return client.generate_presigned_url(operation, Params={"Bucket": bucket, **named}, ExpiresIn=60)

    equal(fetch(sign("put_object", Key=KEY, Metadata={"colour": "red"}), "PUT", BODY)[0], 200, "PUT")
    url = sign("get_object", Key=KEY, ResponseContentType="text/x; charset=utf-8")
    status, headers, body = fetch(url)
    equal((status, headers["content-type"], headers["x-amz-meta-colour"]), (200, "text/x; charset=utf-8", "red"), "GET")
    true(body == BODY, "bytes")
    equal(fetch(url.replace("a%20b", "other"))[0], 403, "another key")
    equal(fetch(url, "DELETE")[0], 403, "another method")
    equal(fetch(sign("head_object", Key=KEY), "HEAD")[0], 200, "HEAD")
    listed = fetch(sign(LIST, Prefix="dir/"))
    true(listed[0] == 200 and listed[2].count(b"<Key>") == 1, f"listing: {listed[0]} {listed[2][:500]}")
    equal(fetch(sign("delete_object", Key=KEY), "DELETE")[0], 204, "DELETE")
    equal(fetch(sign("get_object", Key=KEY))[0], 404, "GET after DELETE")
    return url


def post(client, bucket):
    made = client.generate_presigned_post(bucket, "form/${filename}", Fields={"acl": "private", "Content-Type": "text/x"}, ExpiresIn=60,
                                          Conditions=[{"acl": "private"}, {"Content-Type": "text/x"}, ["content-length-range", 1, 100]])
    headers = {"Content-Type": "multipart/form-data; boundary=" + BOUNDARY}
    for body, status in ((b"posted", 204), (b"x" * 101, 400)):
        answer = fetch(made["url"], "POST", form(made["fields"], body), headers)
        equal(answer[0], status, f"POST, which said {answer[2][:500]}")
    got = client.get_object(Bucket=bucket, Key="form/f")
    equal((got["Body"].read(), got["ContentType"]), (b"posted", "text/x"), "object")
    client.delete_object(Bucket=bucket, Key="form/f")


def style(host, config, bucket):
    client = SESSION.create_client("s3", endpoint_url=f"http://{host}:{ENDPOINT.port}", config=config)
    client.create_bucket(Bucket=bucket)
    url = urls(client, bucket)
    post(client, bucket)
    client.delete_bucket(Bucket=bucket)
    true("AWSAccessKeyId=" in url, "botocore signs otherwise now: " + url)
    is_virtual = config is not None and config.s3["addressing_style"] == "virtual"
    equal(urllib.parse.urlsplit(url).hostname, f"{bucket}.{host}" if is_virtual else host, "host")


def main():
    print("botocore", __version__)
    socket.getaddrinfo = resolve
    counter = Counter(f"defaults of {WHICH}")
    for host in (ENDPOINT.hostname, DOMAIN):
        for name in (None, "auto", "path") + (("virtual",) if host == DOMAIN else ()):
            config = Config(s3={"addressing_style": name}) if name else None
            for bucket in ("plain-bucket", "dotted.bucket"):
                counter.case(f"{host}, style {name or 'not given'}, {bucket}", style, host, config, bucket)
    print(f"cases: {counter.passed} passed, {counter.failed} failed, {counter.skipped} skipped")


main()
