"""Buckets whose ETags are no MD5: what they look like, that sums are still compared, and that real clients bear them."""
import base64
import hashlib
import os
import re
import time

from tests.harness.counter import equal, true
from tests.harness.process import fill_tree, need, run as execute, same_tree
from tests.harness.s3http import crc32_base64, md5_base64

SERVER_ARGS = ["--bucket-etag", "opaque"]
OPAQUE = re.compile(r'"[0-9a-f]{16}0{16}-(\d+)"')
PART = os.urandom(5 << 20)


def parts_of(etag):
    """None: it is not opaque."""
    match = OPAQUE.fullmatch(etag.replace("&quot;", '"'))
    return int(match.group(1)) if match else None


def md5_etag(body):
    return f'"{hashlib.md5(body).hexdigest()}"'


def uploads(s3):
    equal(s3.make_bucket("opaque").status, 200, "make bucket")
    for body in (b"", b"small", PART[:100000], PART):
        first, second = (s3.put("opaque", "k", body).headers["etag"] for _ in range(2))
        true(parts_of(first) == 0 and first != second, f"ETags of {len(body)} bytes: {first}, {second}")
        got = s3.get("opaque", "k", {"x-amz-checksum-mode": "ENABLED", "if-match": second})
        equal((got.body == body, got.headers["etag"], "x-amz-checksum-crc64nvme" in got.headers), (True, second, True), "get")
        equal(s3.put("opaque", "k", body, {"if-match": first}).status, 412, "a write over the one before")
        equal(s3.put("opaque", "k", body, {"content-md5": md5_base64(body)}).headers["etag"], md5_etag(body), "with Content-MD5")


def sums(s3):
    for name, of in (("content-md5", md5_base64), ("x-amz-checksum-md5", md5_base64), ("x-amz-checksum-crc32", crc32_base64),
                     ("x-amz-checksum-sha1", lambda body: base64.b64encode(hashlib.sha1(body).digest()).decode())):
        equal(s3.put("opaque", "sum", PART, {name: of(b"other")}).code, "BadDigest", f"a wrong {name}")
        equal(s3.put("opaque", "sum", PART, {name: of(PART)}).status, 200, f"the right {name}")


def multipart(s3):
    upload = s3.request("POST", "/opaque/parts", "uploads=").value("UploadId")
    etags = [s3.request("PUT", "/opaque/parts", f"partNumber={number}&uploadId={upload}", PART, headers).headers["etag"]
             for number, headers in ((1, {}), (2, {"content-md5": md5_base64(PART)}))]
    equal((parts_of(etags[0]), etags[1]), (0, md5_etag(PART)), "ETags of parts")
    shown = s3.request("GET", "/opaque/parts", f"uploadId={upload}").values("ETag")
    equal([etag.replace("&quot;", '"') for etag in shown], etags, "listed")

    def complete(listed):
        parts = "".join(f"<Part><PartNumber>{i + 1}</PartNumber><ETag>{etag}</ETag></Part>" for i, etag in enumerate(listed))
        return s3.request("POST", "/opaque/parts", f"uploadId={upload}",
                          f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode())
    equal(complete([md5_etag(PART)] * 2).code, "InvalidPart", "the MD5 in the place of an opaque ETag")
    etag = complete(etags).value("ETag")
    equal((parts_of(etag), complete(etags).value("ETag")), (2, etag), "complete, and again")
    true(s3.get("opaque", "parts").body == PART * 2, "bytes")


def copy_etag(s3, source, bucket):
    return s3.request("PUT", f"/{bucket}/copy", headers={"x-amz-copy-source": source}).value("ETag").replace("&quot;", '"')


def the_verb(server, s3):
    equal(s3.make_bucket("changes").status, 200, "make bucket")
    equal(server.ask("bucket", "show", "changes")["etag"], "opaque", "a new bucket")
    before = s3.put("changes", "before", PART).headers["etag"]
    equal(server.ask("bucket", "etag", "changes", "md5"), {"bucket": "changes", "etag": "md5"}, "the verb")
    equal(s3.put("changes", "after", PART).headers["etag"], md5_etag(PART), "the ETag of a new object")
    equal(s3.stat("changes", "before").headers["etag"], before, "that of one from before")
    equal(copy_etag(s3, "changes/before", "changes"), md5_etag(PART), "a copy into a bucket with MD5")
    equal(copy_etag(s3, "changes/before", "opaque"), before, "a copy into one without")
    equal(parts_of(copy_etag(s3, "opaque/parts", "opaque")), 0, "a copy of parts")
    server.ask("bucket", "etag", "changes", "opaque")
    equal(parts_of(s3.put("changes", "again", b"x").headers["etag"]), 0, "opaque again")
    job = server.ask("batch", "verify", "--from", "s3://changes", "--wait")
    equal((job["state"], job["failed"]), ("done", 0), "batch verify")


def clients(server):
    """Program: its words to sync a folder up, and down."""
    host = f"127.0.0.1:{server.port}"
    s3cmd = ["-c", os.devnull, f"--access_key={server.access}", f"--secret_key={server.secret}", f"--host={host}", f"--host-bucket={host}",
             "--no-ssl", "--region=us-east-1", "--multipart-chunk-size-mb=5", "sync"]
    rclone = ["--config=", "--retries=1", "--s3-provider=Other", "--s3-env-auth", f"--s3-endpoint={server.url}",
              "--s3-upload-cutoff=6M", "sync"]
    return {"aws": (["--endpoint-url", server.url, "s3", "sync"], "s3://"), "s3cmd": (s3cmd, "s3://"), "rclone": (rclone, ":s3:")}


def sync(server, s3, program):
    need(program)
    words, scheme = clients(server)[program]
    source, target = (os.path.join(server.base, f"{program}-{name}", "") for name in ("up", "down"))
    fill_tree(source, 3, [0, 3, 5000, 150000, 12 << 20])
    time.sleep(1)  # aws-cli takes a file of the same second as its object for the newer one
    up = [program, *words, source, f"{scheme}opaque/{program}/"]
    execute(up, server.client_environment())
    etags = s3.request("GET", "/opaque", f"list-type=2&prefix={program}").values("ETag")
    execute(up, server.client_environment())
    equal(s3.request("GET", "/opaque", f"list-type=2&prefix={program}").values("ETag"), etags, "ETags after a second sync")
    execute([program, *words, f"{scheme}opaque/{program}/", target], server.client_environment())
    same_tree(source, target)


def run(server, counter):
    s3 = server.s3()
    for case in (uploads, sums, multipart):
        counter.case(f"opaque ETags: {case.__name__}", case, s3)
    counter.case("opaque ETags: cairn bucket etag", the_verb, server, s3)
    for program in clients(server):
        counter.case(f"opaque ETags: {program} syncs", sync, server, s3, program)
