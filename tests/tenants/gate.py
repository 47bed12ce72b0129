#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The gate of all protocols: rates, the memory budget of bodies, the audit record; and the budget of policy evaluation.

    tests/tenants/gate.py [CASE...]
"""
import base64
import hashlib
import json
import os
import pathlib
import select
import socket

from tests.harness.form import Form
from tests.harness.query_api import query
from tests.tenants.tenant_world import (S3, Caller, account_of, allow, deny, equal, has, link, member, outcome, policy, read, refusal,
                                        run_cases, true, two_tenants, until, verb)

BODY_BYTES = 128 << 10
BODIES_IN_BUDGET = (64 << 20) // BODY_BYTES
COSTLY = ["arn:aws:s3:::*?x*"] * 200  # each reads all of a long key and does not match: an eighth of the budget
LONG_KEY = "a" * 1000


def rates_apply_to_every_protocol(world):
    up, acme, beta = two_tenants(world)
    kms, agent = acme.client("kms"), {"user-agent": "madmin-go"}
    calls = {
        "IAM": lambda: outcome(acme.iam.list_users) == "Throttling",
        "STS": lambda: outcome(acme.sts.get_caller_identity) == "Throttling",
        "KMS": lambda: outcome(kms.list_keys) == "ThrottlingException",
        "mc admin": lambda: b"1 requests a second" in link(acme).request("GET", "/minio/admin/v3/info", headers=agent).body,
        "site messages": lambda: b"1 requests a second" in link(acme).request("POST", "/_cairn/site", "from=0", b"x").body,
    }
    equal([name for name, is_throttled in calls.items() if is_throttled()], [], "throttled without a rate")
    verb(up, "rate", "set", "account", "acme", "--requests", "1")
    for name, is_throttled in calls.items():
        until(f"{name} is throttled", is_throttled, pause_seconds=0)
    equal({outcome(beta.iam.list_users) for _ in range(20)}, {"ok"}, "another account")
    admin = S3("127.0.0.1", up.admin_port, acme.access, acme.secret)
    equal({admin.request("GET", "/admin/v1/status").status for _ in range(20)}, {403}, "the admin port has no rate")


def unfinished_bodies_share_a_budget(world):
    up, acme, _ = two_tenants(world, "--threads", "1")
    head = f"POST / HTTP/1.1\r\nHost: h\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: {BODY_BYTES}\r\n\r\n".encode()
    connections, answers = [], select.poll()
    for _ in range(BODIES_IN_BUDGET + 100):
        connections.append(socket.create_connection(("127.0.0.1", up.port), timeout=120))
        connections[-1].sendall(head + b"x" * (BODY_BYTES - 1))
        answers.register(connections[-1], select.POLLIN)
    until("the bodies beyond the budget are refused", lambda: len(answers.poll(0)) >= 100)
    first = b""
    while b"</ErrorResponse>" not in first and (piece := connections[0].recv(4096)):
        first += piece
    has(first.decode(), "<Code>Throttling</Code>", "the oldest")
    has(first.decode(), "limit of 64 MiB", "the oldest")
    large = policy(*[allow("s3:GetObject", f"arn:aws:s3:::bucket/{number}/*") for number in range(200)])
    equal(outcome(acme.iam.create_policy, PolicyName="large", PolicyDocument=large), "ok", "a large call that is sent whole")
    for connection in connections:
        connection.close()
    equal(up.stop(), 0, "exit status")


def the_caller_cannot_blank_the_audit(world):
    audit = os.path.join(world.base, "audit.log")
    up, acme, _ = two_tenants(world, "--audit-log", audit)
    name, path = "p" * 120 + "-policy", "/" + "d" * 500 + "/"
    acme.iam.create_user(UserName="target")
    arn = acme.iam.create_policy(PolicyName=name, Path=path, PolicyDocument=policy(allow("s3:*")))["Policy"]["Arn"]
    padding = {f"{start}{number}Name": "x" * 300 for number in range(20) for start in ("x-amz-", "UserName.")}
    query(link(acme), "iam", Action="AttachUserPolicy", **padding, UserName="target", PolicyArn=arn)
    admin = S3("127.0.0.1", up.admin_port, up.access, up.secret)
    for length, status in ((50, 400), (300, 200)):
        body = {**{f"pad{number}": "x" * length for number in range(40)}, "name": "beta", "enabled": False}
        equal(admin.request("POST", "/admin/v1/users/state", body=json.dumps(body).encode()).status, status, "a padded admin call")
    with open(audit, encoding="utf-8") as file:
        attach, _, state = file.read().splitlines()[-3:]
    for words in ("AttachUserPolicy", "target", name, "user/acme"):
        has(attach, words, "the record")
    has(state, "beta", "the record")
    has(state, "enabled", "the record")


def all_policies_of_a_request_share_one_budget(world):
    _, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    for key in (LONG_KEY, "short"):
        acme.s3.put_object(Bucket="bucket", Key=key, Body=b"data")
    costly = member(acme, "costly", allow("s3:*"), *[deny("s3:*", COSTLY)] * 3)
    equal(read(costly, "bucket", LONG_KEY), "ok", "one policy that is within the budget")
    for number in range(5):
        acme.iam.put_user_policy(UserName="costly", PolicyName=f"p{number}", PolicyDocument=policy(*[deny("s3:*", COSTLY)] * 3))
    code, message = refusal(costly.s3.get_object, Bucket="bucket", Key=LONG_KEY)
    equal(code, "AccessDenied", "six of them")
    has(message, "limit of 2000000 steps")
    equal(read(costly, "bucket", "short"), "ok", "a request that costs little")


def costly_decisions_are_those_of_cheap_ones(world):
    """With a long key, the same policies are evaluated on a worker thread."""
    world.form = Form.SERVER
    up, acme, beta = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    acme.s3.put_bucket_policy(Bucket="bucket", Policy=policy(
        allow(["s3:GetObject*", "s3:PutObject*", "s3:DeleteObject"], "arn:aws:s3:::bucket/*", Principal={"AWS": account_of(beta)})))
    caller = member(beta, "caller", deny("s3:*", COSTLY[:50]),
                    allow("s3:*", Condition={"StringEquals": {"aws:ResourceAccount": account_of(acme)}}),
                    deny("s3:PutObject", Condition={"StringEquals": {"s3:RequestObjectTag/a": "bad"}}),
                    deny(["s3:GetObjectTagging", "s3:DeleteObject"], "arn:aws:s3:::bucket/*7"))
    for stem in ("a", LONG_KEY):
        equal([outcome(caller.s3.put_object, Bucket="bucket", Key=stem, Tagging=tags) for tags in ("a=good", "a=bad", "")],
              ["ok", "AccessDenied", "ok"], "PUT")
        for end in "67":
            acme.s3.put_object(Bucket="bucket", Key=stem + end, Tagging="a=b")
        equal([caller.s3.get_object(Bucket="bucket", Key=stem + end).get("TagCount") for end in "67"], [1, None], "the count of tags")
        equal(read(caller, "bucket", stem + "8"), "AccessDenied", "an absent key, without s3:ListBucket")
        deleted = caller.s3.delete_objects(Bucket="bucket", Delete={"Objects": [{"Key": f"{stem}{number}"} for number in range(200)]})
        equal([error["Key"] for error in deleted["Errors"]], [f"{stem}{number}" for number in range(7, 200, 10)], "DeleteObjects")
        threads = {path.read_text().strip() for path in pathlib.Path(f"/proc/{up.process.pid}/task").glob("*/comm")}
        equal(any(name.startswith("costly") for name in threads), stem == LONG_KEY, "the worker threads have started")
    equal(up.stop(), 0, "exit status")


def costly_work_ends_with_its_client(world):
    audit = pathlib.Path(world.base, "audit.json")
    up, acme, _ = two_tenants(world, "--audit-file", str(audit))
    acme.s3.create_bucket(Bucket="bucket")
    acme.s3.put_object(Bucket="bucket", Key="last")
    raw = link(member(acme, "caller", allow("s3:*"), *[deny("s3:*", COSTLY)] * 4))
    keys = [*(f"{number}{LONG_KEY}" for number in range(999)), "last"]
    body = ("<Delete>" + "".join(f"<Object><Key>{key}</Key></Object>" for key in keys) + "</Delete>").encode()
    headers = {"content-length": str(len(body)), "content-md5": base64.b64encode(hashlib.md5(body).digest()).decode()}
    with socket.create_connection(("127.0.0.1", up.port), timeout=120) as connection:
        connection.sendall(raw.head("POST", "/bucket?delete=", raw.sign("POST", "/bucket", "delete=", headers, "UNSIGNED-PAYLOAD")) + body)
    until("the request is given up", lambda: "SlowDown" in audit.read_text())
    equal(read(acme, "bucket", "last"), "ok", "the last key")


def costly_key_policies_are_evaluated_whole(world):
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="bucket")
    key, context = acme.client("kms").create_key()["KeyMetadata"]["Arn"], "kms:EncryptionContext:aws:s3:arn"
    caller = member(acme, "caller", allow("*"), deny("kms:*", Condition={"StringLike": {context: [*COSTLY, "*7"]}}))
    equal([outcome(caller.s3.put_object, Bucket="bucket", Key=LONG_KEY + end, ServerSideEncryption="aws:kms", SSEKMSKeyId=key)
           for end in "67"], ["ok", "AccessDenied"], "PUT")
    equal(read(caller, "bucket", LONG_KEY + "6"), "ok", "GET")
    equal(up.stop(), 0, "exit status")


def a_standby_audits_what_it_is_sent(world):
    audit = pathlib.Path(world.base, "audit.log")
    standby = world.up(world.dirs(1, first=2), "--audit-log", str(audit))
    up, acme, _ = two_tenants(world)
    acme.s3.create_bucket(Bucket="mirrored")
    verb(up, "remote", "add", "far", f"http://127.0.0.1:{standby.port}", f"access-key={standby.access}", f"secret-key={standby.secret}")
    verb(up, "site", "add", "far")
    until("the records", lambda: all(word in audit.read_text() for word in ("/_cairn/site", "join", "acme", "mirrored")))
    true(acme.secret not in audit.read_text(), "no secret is recorded")


def a_simulation_has_a_budget(world):
    _, acme, _ = two_tenants(world)
    asked = {"ActionNames": ["s3:GetObject"], "ResourceArns": [f"arn:aws:s3:::b/{number}{LONG_KEY}" for number in range(40)],
             "MaxItems": 1000}
    pages = list(acme.iam.get_paginator("simulate_custom_policy").paginate(
        PolicyInputList=[policy(allow("s3:*"), *[deny("s3:*", COSTLY)] * 4)], **asked))
    true(len(pages) > 1, "a costly page ends early")
    equal([result["EvalDecision"] for page in pages for result in page["EvaluationResults"]], ["allowed"] * 40, "the results of all pages")
    code, message = refusal(acme.iam.simulate_custom_policy, PolicyInputList=[policy(*[deny("s3:*", COSTLY)] * 4)] * 3,
                            ActionNames=["s3:GetObject"], ResourceArns=asked["ResourceArns"][:1])
    equal(code, "PolicyEvaluation", "one result beyond the budget")
    has(message, "limit of 2000000 steps")


def a_simulation_does_not_consult_foreign_buckets(world):
    _, acme, beta = two_tenants(world)
    arn = f"arn:aws:iam::{account_of(beta)}:user/beta"
    for owner, bucket in ((acme, "foreign"), (beta, "own")):
        owner.s3.create_bucket(Bucket=bucket)
        owner.s3.put_bucket_policy(Bucket=bucket, Policy=policy(deny("s3:GetObject", f"arn:aws:s3:::{bucket}/secret/*", Principal="*")))

    def decision(caller: Caller, resource):
        return caller.iam.simulate_principal_policy(PolicySourceArn=arn, ActionNames=["s3:GetObject"],
                                                    ResourceArns=[f"arn:aws:s3:::{resource}"])["EvaluationResults"][0]["EvalDecision"]
    equal([decision(beta, f"foreign/{key}") for key in ("secret/k", "other/k")], [decision(beta, "absent/k")] * 2, "a foreign bucket")
    equal(decision(beta, "own/secret/k"), "explicitDeny", "an own bucket")


if __name__ == "__main__":
    run_cases("gate", [rates_apply_to_every_protocol, unfinished_bodies_share_a_budget, the_caller_cannot_blank_the_audit,
                       all_policies_of_a_request_share_one_budget, costly_decisions_are_those_of_cheap_ones, a_simulation_has_a_budget,
                       costly_key_policies_are_evaluated_whole, costly_work_ends_with_its_client, a_standby_audits_what_it_is_sent,
                       a_simulation_does_not_consult_foreign_buckets])
