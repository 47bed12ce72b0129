"""Server-side encryption through real clients, over TLS. Each case looks at what the server has stored, beside what the client says."""
import os
import random
import re
import subprocess

from tests.clients import client_boto3_newest, client_rclone_current
from tests.harness.conda import programs
from tests.harness.counter import Skip, equal, true
from tests.harness.paths import python_path
from tests.harness.process import fill_tree, need, run as execute, same_tree
from tests.harness.pypi import environment
from tests.harness.s3http import md5_base64
from tests.harness.sealed import CUSTOMER, KEY, kms_key, stored_as

HERE = os.path.dirname(os.path.abspath(__file__))
TLS = True
MIB = 1 << 20
BIG = random.Random(1).randbytes(9 * MIB)  # two parts for aws-cli


def bucket(server, name):
    equal(server.s3().make_bucket(name).status, 200, "bucket")
    return name


def is_big(body, what):
    true(body == BIG, f"{what}: {len(body)} other bytes")


def awscli(server, arn):
    if not os.path.exists("/usr/bin/aws"):
        raise Skip("Debian's awscli is not installed")
    name, env = bucket(server, "aws"), dict(server.client_environment(), AWS_CA_BUNDLE=server.cert)

    def cp(*words):
        execute(["/usr/bin/aws", "--endpoint-url", server.url, "s3", "cp", "--only-show-errors", *words], env, cwd=server.base)

    cp("big", "s3://aws/s3", "--sse")
    cp("big", "s3://aws/c", "--sse-c", "--sse-c-key", KEY)  # no copy: it would send this key with its HEAD of the source, a 400
    cp("s3://aws/c", "s3://aws/kms", "--sse-c-copy-source", "--sse-c-copy-source-key", KEY, "--sse", "aws:kms", "--sse-kms-key-id", arn)
    cp("s3://aws/c", "aws.back", "--sse-c", "--sse-c-key", KEY)
    execute(["cmp", "big", "aws.back"], env, cwd=server.base)
    for key, *mode in ("s3", "AES256"), ("c", "SSE-C"), ("kms", "aws:kms", arn):
        is_big(stored_as(server, name, key, *mode), key)


def rclone(server, arn, is_current):
    """It compares the ETag of what it has uploaded with the MD5, unless its options say that it is none."""
    program = os.path.join(environment("rclone", [client_rclone_current.PACKAGE]), "rclone") if is_current else need("rclone")
    name = bucket(server, "rclone-current" if is_current else "rclone")
    source = os.path.join(server.base, name)
    fill_tree(source, 4, [0, 5000, 150000, 6 * MIB])
    for folder, mode, options in (("s3", ["AES256"], {"SERVER_SIDE_ENCRYPTION": "AES256"}),
                                  ("kms", ["aws:kms", arn], {"SERVER_SIDE_ENCRYPTION": "aws:kms", "SSE_KMS_KEY_ID": arn}),
                                  ("c", ["SSE-C"], {"SSE_CUSTOMER_ALGORITHM": "AES256", "SSE_CUSTOMER_KEY": KEY})):
        options.update(PROVIDER="Other", ENV_AUTH="true", ENDPOINT=server.url, CHUNK_SIZE="5M", UPLOAD_CUTOFF="5M")
        env = dict(server.client_environment(), RCLONE_RETRIES="1", **{f"RCLONE_S3_{option}": value for option, value in options.items()})
        remote = f":s3:{name}/{folder}"
        execute([program, "sync", source, remote], env)
        said = subprocess.run([program, "check", source, remote], env=env, capture_output=True, text=True, check=False)
        true(said.returncode == 0 and "4 matching files" in said.stderr and "could not be checked" not in said.stderr, said.stderr)
        execute([program, "sync", remote, f"{source}-{folder}"], env)
        same_tree(source, f"{source}-{folder}")
        stored_as(server, name, f"{folder}/d0/sub dir/file-3.bin", *mode)


def restic(server, arn):
    """It has no option for this: the bucket's default does it."""
    name, source = bucket(server, "restic"), os.path.join(server.base, "restic")
    rule = f"<SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>{arn}</KMSMasterKeyID>"
    body = (f"<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>{rule}</ApplyServerSideEncryptionByDefault>"
            "<BucketKeyEnabled>true</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>").encode()
    equal(server.s3().request("PUT", "/restic", "encryption=", body, {"content-md5": md5_base64(body)}).status, 200, "default")
    env = dict(server.client_environment(), RESTIC_REPOSITORY=f"s3:{server.url}/restic", RESTIC_PASSWORD="test-only")
    fill_tree(source, 2, [5, 4000, 200000, 3 * MIB])
    for words in ["init"], ["backup", "."], ["restore", "latest", "--verify", "--target", source + ".back"]:
        execute([need("restic"), "--no-cache", *words], env, cwd=source)
    same_tree(source, source + ".back")
    for key in server.s3().list_all(name):
        stored_as(server, name, key, "aws:kms", arn)


def mc(server, arn):
    name, program = bucket(server, "mcs"), os.path.join(programs("minio-client"), "mc")
    env = dict(server.client_environment(), MC_HOST_m=server.url.replace("://", f"://{server.access}:{server.secret}@"))
    key_id, customer = arn.rpartition("/")[2], f"m/mcs/c={KEY.encode().hex()}"

    def run_mc(*words):
        return execute([program, "--quiet", *words], env, cwd=server.base)

    run_mc("cp", "--enc-s3", "m/mcs/s3", "big", "m/mcs/s3")
    run_mc("cp", "--enc-c", customer, "big", "m/mcs/c")
    run_mc("cp", "--enc-c", customer, "--enc-kms", f"m/mcs/kms={key_id}", "m/mcs/c", "m/mcs/kms")
    run_mc("cp", "--enc-c", customer, "m/mcs/c", "mc.back")
    execute(["cmp", "big", "mc.back"], env, cwd=server.base)
    for key, *mode in ("s3", "AES256"), ("c", "SSE-C"), ("kms", "aws:kms", arn):
        is_big(stored_as(server, name, key, *mode), key)
    for words, told, mode in ((["set", "sse-s3"], "sse-s3", ["AES256"]), (["set", "sse-kms", key_id], key_id, ["aws:kms", arn]),
                              (["clear"], None, [None])):
        run_mc("encrypt", *words, "m/mcs")
        true(told is None or told in run_mc("encrypt", "info", "m/mcs"), f"encrypt info after {words}")
        run_mc("cp", "cert.pem", "m/mcs/default")
        stored_as(server, name, "default", *mode)


def nextcloud(server, _):
    """An imitation: the requests of its primary storage with sse_c_key, as remembered; neither it nor the SDK for PHP runs here. Every
    call has the key, Complete too; files are read by open ranges, and copied on the server."""
    name, s3 = bucket(server, "nextcloud"), server.s3()
    path, source = f"/{name}/urn%3Aoid%3A1", {header.replace("x-amz-", "x-amz-copy-source-"): value for header, value in CUSTOMER.items()}

    def call(method, target, query="", body=b"", headers=None):
        answer = s3.request(method, target, query, body, {**CUSTOMER, **(headers or {})})
        true(answer.status // 100 == 2, f"{method} {query}: {answer.body[:300]}")
        return answer

    upload = "uploadId=" + call("POST", path, "uploads=", headers={"x-amz-acl": "private"}).value("UploadId")
    etags = [call("PUT", path, f"partNumber={i + 1}&{upload}", BIG[i * 5 * MIB:][:5 * MIB]).headers["etag"] for i in range(2)]
    equal(call("GET", path, upload).values("PartNumber"), ["1", "2"], "parts")
    parts = "".join(f"<Part><PartNumber>{i + 1}</PartNumber><ETag>{etag}</ETag></Part>" for i, etag in enumerate(etags))
    call("POST", path, upload, f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode())
    equal(call("HEAD", path).headers["content-length"], str(len(BIG)), "size")
    true(call("GET", path, headers={"range": "bytes=5242879-"}).body == BIG[5242879:], "after a seek")
    call("PUT", f"/{name}/copy", headers={"x-amz-copy-source": path, **source})
    equal(s3.request("DELETE", path).status, 204, "delete")
    is_big(stored_as(server, name, "copy", "SSE-C"), "the copy")


def boto3(server, counter, arn):
    found = []
    if counter.case("encryption: boto3 is fetched", lambda: found.append(environment("boto3-newest", client_boto3_newest.PACKAGES))):
        text = execute([os.path.join(found[0], "python3"), os.path.join(HERE, "boto_encryption.py"), arn, kms_key(server)],
                       dict(server.client_environment(), AWS_CA_BUNDLE=server.cert, **python_path()), status=None)
        print(text, end="", flush=True)
        match = re.search(r"^cases: (\d+) passed, (\d+) failed, (\d+) skipped$", text, re.MULTILINE)
        if counter.case("encryption: boto3 comes to its end", lambda: true(match is not None, text[-1500:])):
            counter.add(*(int(n) for n in match.groups()))


def run(server, counter):
    with open(os.path.join(server.base, "big"), "wb") as file:
        file.write(BIG)
    arn = kms_key(server)
    boto3(server, counter, arn)
    for name, *call in [("rclone", rclone, False), ("mc", mc), ("Nextcloud's requests, imitated", nextcloud), ("aws-cli", awscli),
                        ("a current rclone", rclone, True), ("restic", restic)]:
        counter.case(f"encryption: {name}", call[0], server, arn, *call[1:])
