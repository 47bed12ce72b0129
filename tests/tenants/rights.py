#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Rights end when they are taken away: suspended and deleted accounts, and streams. Policies mean what they mean on AWS.

    tests/tenants/rights.py [CASE...]
"""
import os
import re

from tests.harness.form import Form
from tests.harness.s3http import EMPTY
from tests.tenants.tenant_world import (ROOT, Broken, Caller, account_of, allow, arns, deny, equal, file_of, has, link, member, open_bucket,
                                        outcome, policy, read, root_of, run_cases, true, two_tenants, unsigned, until, user, verb,
                                        warnings_of, with_release)

WATCH = "events=s3%3AObjectCreated%3A%2A"


def a_suspended_account_is_stopped(world):
    up, acme, beta = two_tenants(world)
    open_bucket(acme, "shop", "s3:GetObject")
    worker = member(acme, "worker", allow("*"))
    session = worker.session(worker.sts.get_session_token())
    callers = (acme, worker, session, beta, root_of(up))

    def reads():
        return [read(caller, "shop", "k") for caller in callers] + [unsigned(up.port, "GET", "/shop/k").status]
    equal(reads(), ["ok"] * 5 + [200], "before")
    true(verb(up, "account", "suspend", "acme")["suspended"], "the answer")
    equal(reads(), ["InvalidAccessKeyId"] * 3 + ["AccessDenied", "ok", 403], "while it is suspended")
    equal(outcome(worker.iam.create_user, UserName="more"), "InvalidClientTokenId", "IAM")
    equal({row["name"]: row["suspended"] for row in verb(up, "account", "list")["accounts"]}, {"root": False, "acme": True, "beta": False},
          "list")
    has(verb(up, "account", "suspend", "root", code=1), "cannot be suspended")
    has(verb(up, "account", "suspend", "nobody", code=1), "no account")
    verb(up, "account", "resume", verb(up, "account", "show", "acme")["account"])
    equal(reads(), ["ok"] * 5 + [200], "afterwards")


def the_buckets_of_a_deleted_account_are_closed(world):
    up, acme, beta = two_tenants(world)
    open_bucket(acme, "shop", ["s3:GetObject", "s3:PutObject"])
    beta.s3.create_bucket(Bucket="loot")
    verb(up, "account", "delete", "acme", "--force")
    equal([unsigned(up.port, "GET", "/shop/k").status, unsigned(up.port, "PUT", "/shop/new", body=b"x").status], [403, 403], "a stranger")
    equal([read(beta, "shop", "k"), outcome(beta.s3.copy_object, Bucket="loot", Key="k", CopySource="shop/k")], ["AccessDenied"] * 2,
          "a tenant")
    equal(read(root_of(up), "shop", "k"), "ok", "root")


def request_begin(caller, method, path, query, headers=None):
    raw = link(caller)
    headers = {**(headers or {}), **({"x-amz-security-token": caller.token} if caller.token else {})}
    raw.connect().sendall(raw.head(method, f"{path}?{query}", {**raw.sign(method, path, query, headers, EMPTY), "content-length": 0}))
    return raw


def stream_read(raw, wanted=None):
    """Reads until `wanted` has come, or else until the stream ends. Returns all that came."""
    seen = b""
    try:
        while (wanted is None or wanted not in seen) and not seen.endswith(b"\r\n0\r\n\r\n") and (piece := raw.sock.recv(65536)):
            seen += piece
    except ConnectionResetError:
        pass
    return seen


def watch_status(caller, bucket):
    raw = request_begin(caller, "GET", f"/{bucket}", WATCH)
    status = int(stream_read(raw, b"\r\n").split()[1])
    raw.close()
    return status


def streams_end_with_their_right(world):
    up, acme, beta = two_tenants(world)
    open_bucket(acme, "feed", "s3:ListenBucketNotification")
    acme.s3.create_bucket(Bucket="own")
    users = {name: member(acme, name, allow("s3:*"), allow("sts:*")) for name in ("deleted", "denied", "stays")}
    session = users["deleted"].session(users["deleted"].sts.get_session_token())
    watches = {name: request_begin(caller, "GET", f"/{bucket}", WATCH) for name, caller, bucket in (
        ("deleted", users["deleted"], "own"), ("session", session, "own"), ("denied", users["denied"], "own"),
        ("stays", users["stays"], "own"), ("foreign", beta, "feed"))}
    for name, raw in watches.items():
        has(stream_read(raw, b"Records").decode(), "200 OK", name)
    equal(link(users["denied"]).request("POST", "/own", "changes=&reader=r").status, 200, "a reader")
    waiting = request_begin(users["denied"], "POST", "/own", "changes=&reader=r&wait=50")

    acme.iam.delete_access_key(UserName="deleted", AccessKeyId=users["deleted"].access)
    acme.iam.put_user_policy(UserName="denied", PolicyName="own", PolicyDocument=policy(allow("s3:GetObject")))
    acme.s3.delete_bucket_policy(Bucket="feed")
    equal(waiting.read_response("POST").status, 403, "a reader that waits")
    stays = watches.pop("stays")
    for name, raw in watches.items():
        until(f"the watch '{name}' ends", lambda raw=raw: has_ended(raw))
    acme.s3.put_object(Bucket="own", Key="later", Body=b"")
    true(b"later" in stream_read(stays, b"later"), "a watch that has kept its right")

    operator = user(up, "operator", "--account", "root", "--policy", "cairn/OnCall")
    verb(up, "policy", "put", "trace", file_of(world, policy(allow("cairn:TraceRead"))), "--user", "operator")
    trace = request_begin(operator, "GET", "/minio/admin/v3/trace", "s3=true", {"user-agent": "madmin-go"})
    has(stream_read(trace, b"\r\n\r\n").decode(), "200 OK", "mc admin trace")
    verb(up, "user", "disable", "operator")
    until("the trace ends", lambda: has_ended(trace))


def has_ended(raw):
    try:
        piece = raw.sock.recv(65536)
    except (ConnectionResetError, Broken):
        return True
    return piece == b"" or piece.endswith(b"0\r\n\r\n")


def own_account_policy(owner, bucket):
    return policy(allow("s3:*", arns(bucket), Principal={"AWS": f"arn:aws:iam::{account_of(owner)}:root"}))


def naming_the_own_account_grants_its_users_nothing(world):
    up, acme, _ = two_tenants(world)
    observer = user(up, "observer", "--account", "root", "--policy", "cairn/Observer")
    for owner, nobody, bucket in ((acme, member(acme, "nobody"), "tenants"), (root_of(up), observer, "roots")):
        owner.s3.create_bucket(Bucket=bucket)
        owner.s3.put_object(Bucket=bucket, Key="k", Body=b"data")
        text = own_account_policy(owner, bucket)
        owner.s3.put_bucket_policy(Bucket=bucket, Policy=text)
        equal(owner.s3.get_bucket_policy(Bucket=bucket)["Policy"], text, "the policy, to the byte")
        equal([read(nobody, bucket, "k"), outcome(nobody.s3.delete_bucket_policy, Bucket=bucket), read(owner, bucket, "k")],
              ["AccessDenied", "AccessDenied", "ok"], bucket)


def limited_key(up, action):
    return Caller(up.port, verb(up, "key", "create", "acme", "--policy", file_of(up.world, policy(allow(action)))))


def partial_wildcards_allow_only_actions_of_aws(world):
    up, acme, beta = two_tenants(world)
    acme.s3.create_bucket(Bucket="own")
    for number, (action, status) in enumerate((("s3:List*", 403), ("s3:*Notification", 403), ("s3:*", 200), ("*", 200),
                                               (["s3:List*", "s3:ListenBucketNotification"], 200))):
        open_bucket(acme, f"open{number}", action)
        equal([watch_status(member(acme, f"user{number}", allow(action)), "own"), watch_status(beta, f"open{number}")], [status] * 2,
              str(action))
    equal(watch_status(member(acme, "denied", allow("s3:*"), deny("s3:List*")), "own"), 403, "a Deny")
    text = policy(allow("s3:List*"))
    verb(up, "policy", "put", "listing", file_of(world, text))
    equal(watch_status(user(up, "lister", "--account", "acme", "--policy", "listing"), "own"), 403, "a managed policy")
    equal(warnings_of(up, "listing"), "", "the report")
    reader = user(up, "reader", "--account", "acme", "--policy", "aws/AmazonS3ReadOnlyAccess")
    equal([outcome(reader.s3.list_objects, Bucket="own"), watch_status(reader, "own")], ["ok", 200], "a built-in policy, as released")
    for action, status in (("s3:List*", 403), ("s3:*", 200)):
        session = acme.session(acme.sts.get_federation_token(Name="guest", Policy=policy(allow(action))))
        for name, caller in (("key", limited_key(up, action)), ("session", session)):
            equal([outcome(caller.s3.list_objects, Bucket="own"), watch_status(caller, "own")], ["ok", status], f"{action} of a {name}")


def policies_of_the_release_keep_their_meaning(world):
    world.form = Form.SERVER
    with with_release():
        up, acme, _ = two_tenants(world)
        nobody, lister = member(acme, "nobody"), member(acme, "lister", allow("s3:List*"))
        key = limited_key(up, "s3:List*")
        for bucket in ("shared", "plain"):
            acme.s3.create_bucket(Bucket=bucket)
            acme.s3.put_object(Bucket=bucket, Key="k", Body=b"data")
        acme.s3.put_bucket_policy(Bucket="shared", Policy=own_account_policy(acme, "shared"))
        verb(up, "bucket", "snapshot", "plain", "frozen", "--wait")
        equal(up.stop(), 0, "exit status")
    up = world.up(world.dirs(1))
    acme, nobody, lister = (caller.at(up.port) for caller in (acme, nobody, lister))
    name = f"{account_of(acme)}/lister"
    acme.iam.tag_user(UserName="lister", Tags=[{"Key": "record", "Value": "rewritten"}])
    equal([read(nobody, "shared", "k"), watch_status(lister, "plain")], ["ok", 200], "after the upgrade")
    has(warnings_of(up, "shared"), "names its own account")
    has(warnings_of(up, name), "partial wildcard")
    equal([watch_status(limited_key(up, "s3:List*"), "plain"), watch_status(key.at(up.port), "plain")], [403, 200], "a new and an old key")
    has(warnings_of(up, "acme"), "partial wildcard")
    equal(outcome(acme.s3.put_bucket_acl, Bucket="frozen", ACL="public-read"), "AccessDenied", "an older snapshot")
    acme.s3.put_bucket_policy(Bucket="shared", Policy=own_account_policy(acme, "shared"))
    acme.iam.put_user_policy(UserName="lister", PolicyName="own", PolicyDocument=policy(allow("s3:List*")))
    equal([read(nobody, "shared", "k"), watch_status(lister, "plain")], ["AccessDenied", 403], "once they are put again")
    equal([warnings_of(up, "shared"), warnings_of(up, name)], ["", ""], "the report")


def a_deny_that_cannot_match_is_reported(world):
    up, acme, _ = two_tenants(world)
    rows = [
        (deny("s3:GetObject", "arn:aws:s3:::bucket/* "), "stray blank"),
        (deny("s3:GetObject", "arn:aws:s3::: bucket/*"), "stray blank"),
        (deny(" s3:GetObject"), "stray blank"),
        (deny("s3:GetObject", "arn:aws:s3::bucket/*"), "does not have the form"),
        (deny("s3:GetObject", "arn:aws:s3:us-east-1::bucket/*"), "does not have the form"),
        (deny("s3:GetObject", Condition={"Bool": {"aws:SecureTransprot": "false"}}), "condition keys"),
        (deny("s3:DeleteObject", "arn:aws:s3:::bucket"), "needs a resource"),
        (deny("s3:GetObject", "arn:s3:::bucket/*"), "does not have the form"),
        (deny("s3:GetObject", "arn:aws:s4:::bucket/*"), "unknown partition or service"),
        (deny("*", "arn:asw:s3:::bucket/*"), "unknown partition or service"),
        (deny("s3:GetObject", Condition={"Bool": {"asw:SecureTransport": "false"}}), "condition keys"),
        (deny("s3:GetObject", Condition={"Null": {"aws:Typo": "false"}}), "condition keys"),
        (deny("s3:GetObject", Condition={"ForAnyValue:StringNotEquals": {"aws:Typo": "x"}}), "condition keys"),
        (deny("s3:ListBucket", "arn:aws:s3:::bucket/*"), "without a slash"),
        *((deny("s3:GetObject", Condition={operator: {"aws:Typo": "true"}}), None)
          for operator in ("StringNotEquals", "BoolIfExists", "Null", "ForAllValues:StringEquals")),
        ({"Effect": "Deny", "NotAction": " s3:GetObject", "NotResource": "arn:aws:s3::bucket/*"}, None),
        (deny("s3:ListBucket", [*arns("bucket"), "arn:*:s3:::other"]), None),
        (deny("s3:GetObject", Condition={"StringEquals": {"jwt:sub": "x", "login.example.com:sub": "x"}}), None),
        (deny("ec2:RunInstances", "arn:aws:ec2:*:*:instance/*", Condition={"StringEquals": {"ec2:InstanceType": "x"}}), None),
        (deny("s3:*", "arn:aws:s3:::bucket"), None),
        (deny("s3:GetObject", ["arn:aws:s3:::bucket/my files/*", "arn:aws:s3:::*", "arn:aws:s3:*"]), None),
        (deny("kms:Decrypt", Condition={"StringEquals": {"kms:ViaService": "s3"}}), None),
    ]
    for number, (statement, words) in enumerate(rows):
        said = verb(up, "policy", "put", f"p{number}", file_of(world, policy(statement))).get("warnings", [])
        if words is None:
            equal([said, warnings_of(up, f"p{number}")], [[], ""], str(statement))
        else:
            has(" ".join(said), words, str(statement))
            has(warnings_of(up, f"p{number}"), words, str(statement))
    has(up.cli("policy", "put", "p0", file_of(world, policy(rows[0][0])), json_wanted=False)[1], "Warning: statement 1")
    equal(outcome(acme.iam.create_policy, PolicyName="p", PolicyDocument=policy(rows[3][0])), "MalformedPolicyDocument", "IAM, as on AWS")


def the_manuals_boundary_keeps_data_private(world):
    with open(os.path.join(ROOT, "docs", "guides", "tenants.md"), encoding="utf-8") as file:
        text = re.search(r"echo '([^']*)' \| cairn policy put private", file.read())[1]
    up, acme, _ = two_tenants(world)
    verb(up, "policy", "put", "private", file_of(world, text))
    acme.s3.create_bucket(Bucket="bucket")
    acme.s3.put_object(Bucket="bucket", Key="k", Body=b"data")
    verb(up, "policy", "bound", "private", "--user", "acme")
    equal([outcome(acme.s3.put_object_acl, Bucket="bucket", Key="k", ACL="public-read", **version)
           for version in ({}, {"VersionId": "null"})], ["AccessDenied"] * 2, "ACLs")
    equal(read(acme, "bucket", "k"), "ok", "a read")


if __name__ == "__main__":
    run_cases("rights", [a_suspended_account_is_stopped, the_buckets_of_a_deleted_account_are_closed, streams_end_with_their_right,
                         naming_the_own_account_grants_its_users_nothing, partial_wildcards_allow_only_actions_of_aws,
                         policies_of_the_release_keep_their_meaning, a_deny_that_cannot_match_is_reported,
                         the_manuals_boundary_keeps_data_private])
