"""Program s3 of libs3, the library for C: it signs with version 2 alone, headers and URLs."""
import os
import urllib.error
import urllib.request

from tests.harness.counter import equal, true
from tests.harness.process import need, run as execute

B, KEY = "libs3-b", "dir/ü&=(1).txt"  # of a copy's source it encodes nothing


def run(server, counter):
    if not counter.case("libs3: installed", need, "s3"):
        return
    env = dict(server.client_environment(), S3_ACCESS_KEY_ID=server.access, S3_SECRET_ACCESS_KEY=server.secret,
               S3_HOSTNAME=f"127.0.0.1:{server.port}", LC_ALL="C.UTF-8")
    s3, body = server.s3(), os.urandom((6 << 20) + 1)

    def call(*arguments, error=None):
        """What it said; its status is 0 whatever happens."""
        said = execute(["sh", "-c", 'exec s3 --unencrypted --retries 0 "$@" 2>&1', "s3", *arguments], env, cwd=server.base)
        true(error in said if error else "ERROR" not in said, said)
        return said

    def put_get():
        call("create", B)
        with open(os.path.join(server.base, "file"), "wb") as f:
            f.write(body)
        call("put", f"{B}/{KEY}", "filename=file", "contentType=text/x", "x-amz-meta-colour=red")
        stored = s3.get(B, KEY)
        true(stored.body == body, "bytes stored")
        equal((stored.headers["content-type"], stored.headers["x-amz-meta-colour"]), ("text/x", "red"), "headers")
        call("get", f"{B}/{KEY}", "filename=back", "startByte=5", "byteCount=1000000")
        with open(os.path.join(server.base, "back"), "rb") as f:
            true(f.read() == body[5:1000005], "bytes of a range")
        call("get", f"{B}/none", "filename=none", error="ErrorNoSuchKey")

    def lists():
        call("put", f"{B}/top", "filename=/dev/null", "contentLength=0")
        true("USA" in call("test", B) and B in call("list"), "bucket")
        shown = call("list", B, "delimiter=/")
        true("Common Prefix: dir/" in shown and "\ntop " in shown and KEY not in shown, shown)
        true(KEY in call("list", B, "prefix=dir/", "allDetails=1"), "not listed")

    def copy():
        call("copy", f"{B}/{KEY}", f"{B}/copy", "cannedAcl=public-read")
        true(s3.get(B, "copy").body == body, "bytes of the copy")
        equal(fetch(f"{server.url}/{B}/copy")[0], 200, "without credentials")

    def url():
        signed = call("gqs", f"{B}/{KEY}").strip()
        true("AWSAccessKeyId=" in signed, signed)
        true(fetch(signed) == (200, body), "bytes by URL")
        equal(fetch(signed.replace(".txt", ".png"))[0], 403, "another key")

    def delete():
        for name in (KEY, "top", "copy"):
            call("delete", f"{B}/{name}")
        call("delete", B)
        equal(s3.request("GET", "/").values("Name"), [], "buckets")

    for name, function in (("put, get, range", put_get), ("listings", lists), ("copy, for everybody", copy), ("signed URL", url),
                           ("delete", delete)):
        counter.case(f"libs3: {name}", function)


def fetch(url):
    try:
        with urllib.request.urlopen(url, timeout=30) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()
