#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What applications and their proxies send and expect, beyond the SDKs' plain calls.

    tests/clients/applications.py [CASE...]
"""
import concurrent.futures
import http.client
import os
import socket
import subprocess
import time
import urllib.parse

from tests.harness.form import Form
from tests.harness.paths import binary
from tests.harness.store_client import read_metric
from tests.tenants.tenant_world import allow, deny, equal, has, link, member, outcome, run_cases, true, two_tenants, until

HERE = {"Bucket": "bucket", "Key": "k"}
WRITE_DEADLINE_SECONDS = 20


def begin(world, *options):
    up, acme, _ = two_tenants(world, *options)
    acme.s3.create_bucket(Bucket="bucket")
    acme.s3.put_object(**HERE, Body=b"data")
    return up, acme


def an_acl_that_admits_nobody_needs_no_right(world):
    _, acme = begin(world)
    s3 = member(acme, "registry", allow(["s3:PutObject", "s3:GetObject"])).s3
    for acl, expected in (("private", "ok"), ("bucket-owner-full-control", "ok"), ("public-read", "AccessDenied")):
        equal([outcome(s3.put_object, **HERE, ACL=acl), outcome(s3.create_multipart_upload, **HERE, ACL=acl),
               outcome(s3.copy_object, Bucket="bucket", Key="copy", CopySource="bucket/k", ACL=acl)], [expected] * 3, acl)
    equal(outcome(s3.put_object, **HERE, ACL="private", GrantRead="uri=http://acs.amazonaws.com/groups/global/AllUsers"), "AccessDenied",
          "with a grant")
    equal(outcome(s3.put_object_acl, **HERE, ACL="private"), "AccessDenied", "PutObjectAcl itself")


def the_initiator_lists_and_aborts_an_upload(world):
    _, acme = begin(world)
    first, second = (member(acme, name, allow("s3:PutObject")).s3 for name in ("first", "second"))
    denied = member(acme, "denied", allow("s3:PutObject"), deny(["s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"])).s3
    for initiator, caller, expected in ((first, first, "ok"), (first, second, "AccessDenied"), (denied, denied, "AccessDenied")):
        upload = {**HERE, "UploadId": initiator.create_multipart_upload(**HERE)["UploadId"]}
        equal([outcome(caller.list_parts, **upload), outcome(caller.abort_multipart_upload, **upload)], [expected] * 2, "list and abort")


def an_empty_session_token_is_ignored(world):
    _, acme = begin(world)
    equal([link(acme).request("GET", "/bucket/k", headers={"x-amz-security-token": token}).status for token in ("", "x")], [200, 400],
          "GET")


def the_bypass_header_needs_its_right_only_with_object_lock(world):
    _, acme = begin(world)
    acme.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    s3 = member(acme, "cleaner", allow("s3:DeleteObject")).s3
    for bucket, expected in (("bucket", "ok"), ("locked", "AccessDenied")):
        equal(outcome(s3.delete_object, Bucket=bucket, Key="k", BypassGovernanceRetention=True), expected, bucket)
        answer = s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "k"}]}, BypassGovernanceRetention=True)
        equal(answer.get("Errors", [{"Code": "ok"}])[0]["Code"], expected, f"DeleteObjects in {bucket}")


def a_copy_in_place_applies_the_default_encryption(world):
    _, acme = begin(world)
    for encryption in ({}, {"ServerSideEncryption": "AES256"}, {"ServerSideEncryption": "aws:kms"}):
        acme.s3.put_object(**HERE, Body=b"data", **encryption)
        equal(outcome(acme.s3.copy_object, **HERE, CopySource="bucket/k"), "InvalidRequest", "without a default")
    acme.s3.put_object(**HERE, Body=b"data")
    for mode in ("aws:kms", "AES256", "AES256"):
        acme.s3.put_bucket_encryption(Bucket="bucket", ServerSideEncryptionConfiguration={
            "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": mode}}]})
        acme.s3.copy_object(**HERE, CopySource="bucket/k")
        got = acme.s3.get_object(**HERE)
        equal((got["ServerSideEncryption"], got["Body"].read()), (mode, b"data"), "the copy")


def listed_headers_are_ignored(world):
    _, acme = begin(world, "--ignore-headers", "x-amz-one, X-Amz-Two")
    equal([link(acme).request("PUT", "/bucket/k", headers={f"x-amz-{name}": "1"}).status for name in ("one", "two", "tw")], [200, 200, 501],
          "PUT")


def options_that_cannot_work_are_refused(world):
    for words, cause in ((["--ignore-headers", "x-amz-one,x-amz-object-lock-mode"], "x-amz-object-lock-mode"),
                         (["--ignore-headers", "x-amz-*"], "x-amz-*"),
                         (["--client-address-header", "X-Forwarded-For"], "needs --trusted-proxies"),
                         (["--client-address-header", "Forwarded", "--trusted-proxies", "::1"], "plain addresses")):
        done = subprocess.run([binary(), "server", *words, *world.dirs(1)], capture_output=True, text=True, timeout=60, check=False)
        has(done.stderr, cause)


def passes(caller, headers):
    """Does the request pass in S3, IAM and KMS? All three must agree."""
    outcomes = set()
    for service, action in (("s3", "list_buckets"), ("iam", "list_users"), ("kms", "list_keys")):
        client = caller.client(service)
        client.meta.events.register("before-send", lambda request, **_: request.headers.update(headers))
        outcomes.add(outcome(getattr(client, action)).removesuffix("Exception"))
    true(outcomes in ({"ok"}, {"AccessDenied"}), f"{headers}: {outcomes}")
    return outcomes == {"ok"}


def conditions_see_the_client_behind_a_trusted_proxy(world):
    world.form = Form.SERVER
    named = ("--client-address-header", "X-Forwarded-For")
    up, acme = begin(world, "--trusted-proxies", "127.0.0.1,10.0.0.0/8", *named)
    secure = member(acme, "secure", allow("*"), deny("*", Condition={"Bool": {"aws:SecureTransport": "false"}}))
    inside = member(acme, "inside", allow("*", Condition={"IpAddress": {"aws:SourceIp": ["192.0.2.0/24", "2001:db8::/32"]}}))
    for schemes, expected in (("https", True), ("http", False), ("https, http", False), ("", False)):
        equal(passes(secure, {"X-Forwarded-Proto": schemes}), expected, schemes)
    for hops, expected in (("192.0.2.7", True), ("198.51.100.9, 192.0.2.7:4711, 10.1.2.3", True), ("[2001:db8::1]:443", True),
                           ("192.0.2.7, 198.51.100.9", False), ("192.0.2.7, unknown", False), ("192.0.2.0/24", False)):
        equal(passes(inside, {"X-Forwarded-For": hops}), expected, hops)
    forged = {"X-Forwarded-Proto": "https", "X-Forwarded-For": "192.0.2.7"}
    for options, expected in ((("127.0.0.1",), [True, False]), (("10.0.0.0/8", *named), [False, False])):
        equal(up.stop(), 0, "exit status")
        up = world.up(world.dirs(1), "--trusted-proxies", *options)
        equal([passes(caller.at(up.port), forged) for caller in (secure, inside)], expected, str(options))


def slow_downloads_finish_and_stopped_ones_are_cut(world):
    up, acme = begin(world)
    body = os.urandom(24 << 20)
    acme.s3.put_object(**HERE, Body=body)
    url = urllib.parse.urlsplit(acme.s3.generate_presigned_url("get_object", HERE))

    def ask():
        connection = http.client.HTTPConnection("127.0.0.1", up.port, timeout=120)
        connection.request("GET", f"{url.path}?{url.query}")
        return connection

    def download(head_start):
        answer = ask().getresponse()
        got = answer.read(head_start)  # a player fills its buffer first, which makes the kernel's grow
        for _ in range(2 * (3 * WRITE_DEADLINE_SECONDS + 5)):
            got += answer.read(4096)
            time.sleep(0.5)
        return got + answer.read() == body

    stopped = ask()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        equal(list(pool.map(download, (1, 4 << 20))), [True, True], "downloads at 8 KiB/s are whole")
    until("the client that does not read is cut", lambda: stopped.sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) != 0)


def unsent_bytes_count_for_the_memory_of_downloads(world):
    """The object is read in one piece, which has left the reader while it waits for the client."""
    up, acme = begin(world)
    acme.s3.put_object(**HERE, Body=os.urandom(1 << 20), ACL="public-read")

    def held_bytes():
        return read_metric(f"127.0.0.1:{up.admin_port}", "cairn_download_budget_used_bytes")
    with socket.socket() as stopped:
        stopped.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        stopped.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)  # keeps the server's send buffer small
        stopped.connect(("127.0.0.1", up.port))
        stopped.sendall(b"GET /bucket/k HTTP/1.1\r\nHost: h\r\n\r\n")
        has(stopped.recv(12).decode(), "200")
        true(held_bytes() >= 1 << 20, "the piece counts")
    until("it is given back", lambda: held_bytes() == 0)


if __name__ == "__main__":
    run_cases("applications", [slow_downloads_finish_and_stopped_ones_are_cut, an_acl_that_admits_nobody_needs_no_right,
                               the_initiator_lists_and_aborts_an_upload, an_empty_session_token_is_ignored,
                               the_bypass_header_needs_its_right_only_with_object_lock, a_copy_in_place_applies_the_default_encryption,
                               listed_headers_are_ignored, options_that_cannot_work_are_refused,
                               conditions_see_the_client_behind_a_trusted_proxy, unsent_bytes_count_for_the_memory_of_downloads])
