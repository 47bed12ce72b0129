#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Calls to other services (docs/reference/outbound.md). AWS, the proxy and the collector are mocks; the other stores are real servers.

    tests/remotes/outbound.py [CASE...]
"""
import base64
import contextlib
import gzip
import http.client
import json
import os
import socket
import subprocess
import time

from tests.events import event_world
from tests.harness.preload import shifted_clock
from tests.harness.s3http import md5_base64
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until
from tests.remotes.outbound_mocks import KEYS, MockService, s3_answer, tunnel_to
from tests.replication.replica_world import MIB, Partner, client, code_of, content, days, replicate, rule, upload, versioned
from tests.replication.replication import B, keys, put, state

SIGNED = (f"access-key={KEYS[0]}", f"secret-key={KEYS[1]}")
ACCOUNT = "111122223333"


def said(store, *words):
    return "".join(store.cli(*words, json_wanted=False)[1:])


def source(world, *options):
    here = Partner(world, "here", *options)
    versioned(here.boto)
    return here


def aws_rules_put(store, role="service-role/s3crr_role", **changes):
    minutes = {"Minutes": 15}
    destination = {"Bucket": "arn:aws:s3:::bucket", "Account": ACCOUNT, "AccessControlTranslation": {"Owner": "Destination"},
                   "ReplicationTime": {"Status": "Enabled", "Time": minutes}, "Metrics": {"Status": "Enabled", "EventThreshold": minutes}}
    rules = {"Role": f"arn:aws:iam::123456789012:role/{role}", "Rules": [{
        "ID": "all", "Priority": 1, "Filter": {"Prefix": ""}, "Status": "Enabled", "DeleteMarkerReplication": {"Status": "Disabled"},
        "Destination": {**destination, **changes}}]}
    store.boto.put_bucket_replication(**B, ReplicationConfiguration=rules)
    return rules


def backups_list(world, endpoint, **env):
    return world.cairn("metadata", "backups", "--from", "s3://bucket/site", "--endpoint", endpoint,
                       env={"AWS_ACCESS_KEY_ID": KEYS[0], "AWS_SECRET_ACCESS_KEY": KEYS[1], "no_proxy": "127.0.0.1", **env})


def lambda_and_kms_are_signed_as_aws_wants(world):
    key = base64.b64encode(bytes(32)).decode()
    here, aws = source(world), MockService(lambda _: (200, {}, json.dumps({"Plaintext": key, "CiphertextBlob": key}).encode()))
    here.ask("target", "add", "resize", "lambda", aws.url, "function=resize:live", *SIGNED, "session-token=the-token")
    here.ask("target", "test", "resize")
    here.ask("kms", "service", "add", "cloud", "aws", aws.url, "region=eu-west-1", "session-token=the-token", *SIGNED)
    here.ask("kms", "key", "create", "outer", "--service", "cloud", "--remote-key", "k")
    equal({(one.target, one.is_signed(), one.headers["x-amz-security-token"]) for one in aws.seen},
          {("/2015-03-31/functions/resize%3Alive/invocations", True, "the-token"), ("/", True, "the-token")}, "requests")
    true("the-token" not in json.dumps(here.ask("kms", "status")), "the token is secret")

    aws.answer = lambda _: (400, {}, b'{"__type": "AccessDeniedException", "Message": "not this key"}')
    equal(code_of(put, s3=here.boto, key="a", ServerSideEncryption="aws:kms", SSEKMSKeyId="alias/outer"), "KMS.DisabledException",
          "one key")
    true("key_service_fails" not in here.log, "a refused key is not an outage")


def every_caller_takes_a_proxy(world):
    service = MockService(lambda _: (418, {}, b'{"message": "a teapot"}'))
    proxy = MockService(tunnel_to(service.port))
    url, via = f"http://localhost:{service.port}", f"proxy=http://ann:sesame@127.0.0.1:{proxy.port}"
    here = source(world, "--forbid-targets", "::1/128")
    here.ask("transform", "add", "far", url, via)
    put(here.boto, "a")
    here.s3().request("GET", "/bucket/a", "transform=far")
    equal((len(proxy.seen), len(service.seen)), (1, 1), "a transform")
    here.ask("target", "add", "cache", "purge", url, via)
    has(said(here, "target", "test", "cache"), "a teapot")
    equal((len(proxy.seen), service.seen[-1].method), (2, "PURGE"), "a purge")
    for command, words in ((["target"], ["webhook", url]), (["remote"], [url, *SIGNED]), (["idp"], ["oidc", url, "client-id=c"]),
                           (["kms", "service"], ["aws", url, "region=r", *SIGNED])):
        before = len(proxy.seen)
        has(said(here, *command, "add", "far", *words, "proxy=nonsense"), "HOST:PORT")
        true("sesame" not in json.dumps(here.ask(*command, "add", "far", *words, via)), f"{command} shows the password")
        has(said(here, *command, "test", "far"), ["418", "a teapot"])
        true(len(proxy.seen) > before, f"{command} has bypassed the proxy")
    equal({(one.method, one.target, one.headers["Proxy-Authorization"]) for one in proxy.seen},
          {("CONNECT", f"127.0.0.1:{service.port}", "Basic " + base64.b64encode(b"ann:sesame").decode())}, "the address that was checked")
    equal({(one.headers["Host"], one.headers["Proxy-Authorization"]) for one in service.seen},
          {(f"localhost:{service.port}", None)}, "heads")


def a_proxy_weakens_no_filter(world):
    service, proxy = MockService(), MockService()
    here = source(world, "--tenant-issuer-proxy", proxy.url)
    here.ask("user", "create", "acme")
    issuer = ["idp", "add", "theirs", "oidc", f"https://localhost:{service.port}", "client-id=c", "--account", "acme"]
    has(said(here, *issuer, f"proxy={proxy.url}"), "root's account")
    has(said(here, "idp", "test", here.ask(*issuer)["name"]), "not public")
    for name, ranges, words in (("both", "127.0.0.1/32,::1/128", "its address is"), ("proxy", "127.0.0.1/32", "address of its proxy is")):
        store = Partner(world, name, "--forbid-targets", ranges)
        store.ask("target", "add", "far", "webhook", f"http://localhost:{service.port}", f"proxy={proxy.url}")
        has(said(store, "target", "test", "far"), f"{words} blocked by --forbid-targets")
    equal(service.seen + proxy.seen, [], "requests")


def s3_requests_are_as_aws_wants(world):
    here, aws = source(world), MockService(s3_answer)  # it is its own proxy, so that the names need not exist
    has(said(here, "remote", "add", "aws", aws.url, *SIGNED, "addressing=virtual"), "needs a host name")
    here.remote("aws", "http://s3.test:80", KEYS, "addressing=virtual", "session-token=the-token", f"proxy={aws.url}", "--default")
    aws_rules_put(here)
    put(here.boto, "empty", b"")
    here.ask("bucket", "etag", "bucket", "opaque")
    put(here.boto, "opaque", os.urandom(3 * MIB), ChecksumAlgorithm="CRC32")
    upload(here.boto, "parts", (5 * MIB, 1))
    here.becomes("current")
    puts = [one for one in aws.seen if one.method == "PUT"]
    equal(len(puts), 4, "uploads")
    for one in puts:
        equal(one.headers["Content-MD5"], md5_base64(one.body), f"the checksum of {one.target}")
        equal(one.headers["x-amz-expected-bucket-owner"], ACCOUNT, "Account")
        equal(one.headers["x-amz-acl"], None if "uploadId" in one.target else "bucket-owner-full-control", "AccessControlTranslation")
    listed = backups_list(world, "http://s3.test:80", http_proxy=aws.url, AWS_SESSION_TOKEN="the-token", AWS_S3_ADDRESSING_STYLE="virtual")
    equal(listed.returncode, 0, listed.stderr)
    equal({(one.headers["Host"], one.is_signed(), one.headers["x-amz-security-token"]) for one in aws.seen},
          {("bucket.s3.test", True, "the-token")}, "requests")


def a_200_must_hold_its_result(world):
    here = source(world)
    aws = MockService(lambda one: (200, {}, b"  \n") if one.method == "POST" and "uploadId" in one.target else s3_answer(one))
    here.remote("aws", aws.url, KEYS)
    replicate(here.s3(), rule("aws"))
    upload(here.boto, "parts", (1,))
    has(here.becomes("waiting")["error"], "200 without a result")
    equal(state(here.boto, "parts"), "PENDING", "without a result")
    aws.answer = s3_answer
    put(here.boto, "/kept")
    here.becomes("current")
    equal((state(here.boto, "parts"), state(here.boto, "/kept")), ("COMPLETED", "COMPLETED"), "with a result; a service that keeps slashes")
    aws.answer = lambda _: (200, {}, b"<html>Welcome</html>")
    has(backups_list(world, aws.url).stderr, "200 without a result")
    aws.answer = lambda _: (400, {}, b"<Error><Code>InvalidRequest</Code><Message>Its own words.</Message></Error>")
    has(backups_list(world, aws.url).stderr, "400 InvalidRequest: Its own words.")


def retry_after_is_heeded(world):
    def throttling():
        mock = MockService()
        mock.answer = lambda one: (429, {"Retry-After": "2"}, b"") if one is mock.seen[0] else s3_answer(one)
        return mock
    mocks = {name: throttling() for name in ("collector", "webhook", "remote", "backup", "issuer")}
    here = source(world, "--traces-endpoint", mocks["collector"].url, "--traces-one-in", "1")
    here.remote("far", mocks["remote"].url, KEYS)
    replicate(here.s3(), rule("far"))
    arn = here.ask("target", "add", "hook", "webhook", mocks["webhook"].url)["arn"]
    event_world.configure(here.s3(), "bucket", event_world.rule(arn))
    put(here.boto, "a")
    equal(backups_list(world, mocks["backup"].url).returncode, 0, "the second attempt")
    here.ask("idp", "add", "corp", "oidc", mocks["issuer"].url, "client-id=c", "timeout=30")
    said(here, "idp", "test", "corp")
    until("second attempts", lambda: all(len(mock.seen) >= 2 for mock in mocks.values()))
    equal([name for name, mock in mocks.items() if mock.seen[1].time - mock.seen[0].time < 1.99], [], "called again too soon")


def certificate_make(world):
    tls = [os.path.join(world.base, name) for name in ("collector.pem", "collector.key")]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=collector",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-out", tls[0], "-keyout", tls[1]], check=True, capture_output=True)
    return tls


def a_wrong_certificate_is_not_an_absent_server(world):
    untrusted, other = MockService(tls=certificate_make(world)), MockService(lambda _: (200, {}, b'{"targets": []}'))
    env = {"CAIRN_ACCESS_KEY": KEYS[0], "CAIRN_SECRET_KEY": KEYS[1]}
    done = world.cairn("target", "list", "--admin", f"{untrusted.url},{other.url}", env=env)
    equal((done.returncode, other.seen), (1, []), "the exit code, and requests to the next address")
    has(done.stderr, "certificate")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        done = world.cairn("target", "list", "--admin", f"https://127.0.0.1:{closed.getsockname()[1]},{other.url}", env=env)
    equal(done.returncode, 0, done.stderr)


def a_collector_gets_only_the_retries_of_otlp(world):
    tls = certificate_make(world)
    statuses = iter((502, 404))
    collector = MockService(lambda _: (next(statuses, 200), {}, b""), tls)
    proxy = MockService(tunnel_to(collector.port))
    here = source(world, "--traces-endpoint", collector.url, "--traces-one-in", "1", "--traces-ca-file", tls[0],
                  "--traces-proxy", proxy.url)
    until("the first batch", lambda: collector.seen)
    put(here.boto, "a")
    until("three requests", lambda: len(collector.seen) >= 3)
    first, second, third = (one.body for one in collector.seen[:3])
    equal((first == second, second == third, bool(proxy.seen)), (True, False, True), "again after 502; after 404; through the proxy")


def a_bad_service_holds_up_only_itself(world):
    def endless(piece, pause):
        def answer(request):
            request.connection.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            while True:
                request.connection.sendall(piece)
                time.sleep(pause)
        return answer
    bad = {"slow": (endless(b" ", 0.1), "in time"), "huge": (endless(bytes(MIB), 0), "longer than"),
           "garbage": (lambda one: one.connection.sendall(b"\x1b[2J\xff" * 99), "HTTP")}
    here, there = source(world), Partner(world, "there")
    versioned(there.boto)
    here.remote("well", there.url, there.keys)
    for name, (answer, _) in bad.items():
        url = MockService(answer).url
        here.remote(name, url, KEYS, "timeout=1")
        here.ask("kms", "service", "add", name, "vault", url, "token=t")
    replicate(here.s3(), *(rule(name, priority=number) for number, name in enumerate([*bad, "well"])))
    put(here.boto, "a")
    until("the sound remote has it", lambda: keys(there.boto) == ["a"])
    here.wait_status("each is named", lambda status: {row["name"] for row in status["key_services_failing"] if row["error"]} == set(bad)
                        == {row["remote"] for row in status["replication_troubled"] if bad[row["remote"]][1] in row["error"]})
    here.stop()


def rules_for_aws_go_to_the_default_remote(world):
    here, there, other = source(world), Partner(world, "there"), MockService(s3_answer)
    versioned(there.boto)
    here.remote("far", there.url, there.keys)
    equal(code_of(aws_rules_put, store=here), "InvalidRequest", "without a default")
    here.remote("other", other.url, KEYS, "--default")
    here.remote("far", there.url, there.keys, "--replace", "--default")
    here.remote("far", there.url, there.keys, "--replace")
    equal({row["name"]: row["default"] for row in here.ask("remote", "list")["remotes"]}, {"far": True, "other": False}, "defaults")
    equal(code_of(aws_rules_put, store=here, Account="1"), "InvalidArgument", "not an account")
    aws_rules_put(here, role="other")
    equal(here.destination()["remote"], "other", "a role that names a remote")
    equal(aws_rules_put(here), here.boto.get_bucket_replication(**B)["ReplicationConfiguration"], "read back")
    put(here.boto, "a")
    shown = here.becomes("current")
    equal((keys(there.boto), shown["threshold_seconds"], shown["late"]), (["a"], 900, False), "in time")
    here.remote("far", there.url, there.keys, "--replace", "--no-default", "bandwidth=10kB")
    equal(code_of(aws_rules_put, store=here), "InvalidRequest", "no default any more")
    here.stop()
    here.start()  # so that the bandwidth holds at once
    put(here.boto, "slow", os.urandom(5 * MIB))
    here.stop()
    later = shifted_clock(world.base, 1000)
    up = world.up(here.disks, env={**later, "CAIRN_ROOT_ACCESS_KEY": here.keys[0], "CAIRN_ROOT_SECRET_KEY": here.keys[1]})
    up.access, up.secret = here.keys
    has(up.cli("status", "--verbose", env=later, json_wanted=False)[1], "later than its rules allow")


def the_default_remote_respects_accounts(world):
    here, aws = Partner(world, "here"), MockService(s3_answer)
    acme = here.ask("user", "create", "acme", "--policy", "readwrite")
    here.ask("user", "create", "beta")
    here.boto = client(here.port, acme["access_key"], acme["secret_key"])
    versioned(here.boto)
    here.remote("theirs", aws.url, KEYS, "--accounts", "beta", "--default")
    equal(code_of(aws_rules_put, store=here), "InvalidRequest", "a default that is not for this account")
    here.remote("open", aws.url, KEYS, "--default")
    equal(code_of(aws_rules_put, store=here, role="theirs"), "InvalidRequest", "a named remote is not replaced by the default")
    aws_rules_put(here)
    equal(here.destination()["remote"], "open", "the remote")


def replicas_go_below_an_earlier_copy(world):
    here, there = Partner(world, "here"), Partner(world, "there")
    for store in (here, there):
        versioned(store.boto, lock=True)
    for number in range(12):
        for key in "abc":
            put(here.boto, key, bytes([number]))
    put(there.boto, "a", Tagging="a=b", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=days(1))
    put(there.boto, "b", os.urandom(MIB), ServerSideEncryption="AES256")
    upload(there.boto, "c", (5 * MIB, 1))
    put(there.boto, "c")
    before = content(there.boto)
    here.remote("far", there.url, there.keys)
    replicate(here.s3(), rule("far", existing=True))
    equal(until("the end of the walk", lambda: (row := here.destination())["state"] in ("current", "incomplete") and row)["failed"], 0,
          "failed")
    after = content(there.boto, page=2)
    for key, originals in content(here.boto).items():
        equal(after[key][:-12], before[key], f"what {key} had")
        equal(after[key][-12:], [{**row, "latest": False} for row in originals], f"the replicas of {key}")
    equal(code_of(there.boto.delete_object, **B, Key="a", VersionId=before["a"][0]["id"]), "AccessDenied", "the lock")
    there.ask("fsck")


def a_clone_keeps_a_key_that_gets_a_replica(world):
    here, there = source(world), Partner(world, "there")
    versioned(there.boto)
    put(here.boto, "z", b"older")
    put(there.boto, "z", b"newer")
    for number in range(100):
        put(there.boto, f"a{number}")
    job = str(there.ask("bucket", "clone", "bucket", "clone", "--rate", "10")["id"])
    equal(there.ask("job", "pause", job)["state"], "paused", "the clone")
    here.remote("far", there.url, there.keys)
    replicate(here.s3(), rule("far", existing=True))
    until("the replica", lambda: len(there.boto.list_object_versions(**B, Prefix="z")["Versions"]) == 2)
    there.ask("job", "resume", job)
    until("the end of the clone", lambda: there.ask("job", "show", job)["state"] == "done")
    equal(there.boto.get_object(Bucket="clone", Key="z")["Body"].read(), b"newer", "the key in the clone")


def status_names_a_collector_an_issuer_and_a_transform(world):
    def failing():
        return {row["kind"]: row["error"] for row in here.status()["services_failing"]}

    def part(value):
        return base64.urlsafe_b64encode(json.dumps(value).encode()).decode().rstrip("=")

    service = MockService(lambda _: (503, {}, b'{"message": "out of order"}'))
    here = source(world, "--traces-endpoint", service.url, "--traces-one-in", "1")
    here.ask("transform", "add", "shrink", service.url)
    here.ask("idp", "add", "corp", "oidc", service.url, "client-id=c", "policy=readonly")
    put(here.boto, "a")
    here.s3().request("GET", "/bucket/a", "transform=shrink")
    claims = {"iss": service.url, "aud": "c", "sub": "s", "exp": int(time.time()) + 600}
    token = ".".join(part(value) for value in ({"alg": "RS256"}, claims, "signature"))
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", here.port)) as sts:
        sts.request("POST", "/", f"Action=AssumeRoleWithWebIdentity&Version=2011-06-15&WebIdentityToken={token}",
                    {"Content-Type": "application/x-www-form-urlencoded"})
        has(sts.getresponse().read().decode(), "IDPCommunicationError")
    until("each is named", lambda: set(failing()) == {"collector", "issuer", "transform"})
    has(said(here, "status", "--verbose"), ["collector traces", "issuer corp", "transform shrink", "503: out of order"])
    service.answer = lambda _: (200, {}, b"fine")
    equal(here.s3().request("GET", "/bucket/a", "transform=shrink").body, b"fine", "the transform")
    until("those that have recovered are gone", lambda: set(failing()) == {"issuer"})


def logs_hold_no_password_or_token(world):
    proxy = MockService()
    via = f"http://ann:sesame@127.0.0.1:{proxy.port}"
    here = source(world, "--traces-endpoint", proxy.url, "--traces-proxy", via, "--tenant-issuer-proxy", via)
    secrets = (*SIGNED, "session-token=sesame")
    for command, words in ((["target"], ["lambda", proxy.url, *secrets]), (["remote"], [proxy.url, *secrets]), (["transform"], [proxy.url]),
                           (["idp"], ["oidc", proxy.url, "client-id=c"]), (["kms", "service"], ["aws", proxy.url, "region=r", *secrets])):
        here.ask(*command, "add", "far", *words, f"proxy={via}")
    bundle = os.path.join(world.base, "bundle.tar.gz")
    said(here, "support", "bundle", "--output", bundle)
    with gzip.open(bundle) as file:
        true(b"sesame" not in file.read(), "the support bundle holds the password")
    true("sesame" not in here.log, "the log holds the password")


CASES = {case.__name__: case for case in (
    lambda_and_kms_are_signed_as_aws_wants, every_caller_takes_a_proxy, a_proxy_weakens_no_filter, s3_requests_are_as_aws_wants,
    a_200_must_hold_its_result, retry_after_is_heeded, a_collector_gets_only_the_retries_of_otlp, a_bad_service_holds_up_only_itself,
    rules_for_aws_go_to_the_default_remote, the_default_remote_respects_accounts, replicas_go_below_an_earlier_copy,
    a_clone_keeps_a_key_that_gets_a_replica, status_names_a_collector_an_issuer_and_a_transform, logs_hold_no_password_or_token,
    a_wrong_certificate_is_not_an_absent_server)}

if __name__ == "__main__":
    run_cases("outbound", CASES)
