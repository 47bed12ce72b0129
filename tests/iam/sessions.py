#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Temporary keys of users and of root, and the Query protocol itself, with boto3.

    tests/iam/sessions.py [CASE...]
"""
import http.client
import re
import string
import urllib.error
import urllib.request

from tests.harness.any_store import any_store
from tests.harness.form import Form
from tests.harness.server_world import equal, has, run_cases, true
from tests.iam.iam_world import ROOT_ACCOUNT, Caller, allow, outcome, policy, root_of, user, verb

FORM = {"Content-Type": "application/x-www-form-urlencoded"}


def team(world):
    up = any_store(world)
    root = root_of(up)
    root.s3.create_bucket(Bucket="lake")
    for key in ("mine/a", "theirs/a"):
        root.s3.put_object(Bucket="lake", Key=key, Body=b"x")
    return up, root, user(up, "ann", "--account", "root", "--policy", "readwrite")


def reads(caller):
    return [outcome(caller.s3.get_object, Bucket="lake", Key=key) for key in ("mine/a", "theirs/a")]


def fetched(url, data=None, headers=None):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(urllib.request.Request(url, data, headers or {})) as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code


def a_user_is_himself_for_a_while(world):
    up, root, ann = team(world)
    equal(root.sts.get_caller_identity()["Arn"], f"arn:aws:iam::{ROOT_ACCOUNT}:root", "root")
    session = ann.session(ann.sts.get_session_token(DurationSeconds=900))
    true(re.fullmatch("ASIA[A-Z2-7]{16}", session.access), session.access)
    equal(session.sts.get_caller_identity()["Arn"], ann.keys["arn"], "the session")
    equal(reads(session), ["ok", "ok"], "reads")
    equal(outcome(session.sts.get_session_token), "AccessDenied", "a session of a session")
    for version in ("s3v4", "s3"):
        s3 = session.client("s3", signature_version=version)
        equal(fetched(s3.generate_presigned_url("get_object", {"Bucket": "lake", "Key": "mine/a"})), 200, f"a URL, {version}")
        form = s3.generate_presigned_post("lake", "posted")
        fields = {**form["fields"], "file": "x"}
        body = "".join(f'--b\r\nContent-Disposition: form-data; name="{k}"\r\n\r\n{v}\r\n' for k, v in fields.items()) + "--b--\r\n"
        equal(fetched(form["url"], body.encode(), {"Content-Type": "multipart/form-data; boundary=b"}), 204, f"a form, {version}")
    verb(up, "policy", "detach", "readwrite", "--user", "ann")
    equal(reads(session), ["AccessDenied"] * 2, "what the user has lost")
    verb(up, "key", "disable", ann.access)
    equal(reads(session), ["InvalidAccessKeyId"] * 2, "without the key that asked for it")
    verb(up, "user", "delete", "ann")
    user(up, "ann", "--account", "root", "--policy", "readwrite")
    equal(reads(session), ["InvalidAccessKeyId"] * 2, "another user of the name")


def a_policy_of_the_session_only_takes_away(world):
    up, root, ann = team(world)
    mine = policy(allow("s3:GetObject", "arn:aws:s3:::lake/mine/*"))
    no_role = {"RoleArn": "arn:xxx:xxx:xxx:xxxx", "RoleSessionName": "any"}
    hers = allow("s3:GetObject", "arn:aws:s3:::lake/*", Principal={"AWS": ann.keys["arn"]})
    root.s3.put_bucket_policy(Bucket="lake", Policy=policy(hers))
    for caller in (ann, root):
        limited = caller.session(caller.sts.assume_role(Policy=mine, **no_role))
        equal(reads(limited), ["ok", "AccessDenied"], "limited to a prefix, whatever the bucket gives the user")
    nobody = user(up, "bob", "--account", "root")
    equal(reads(nobody.session(nobody.sts.assume_role(Policy=policy(allow("*")), **no_role))), ["AccessDenied"] * 2, "more than he has")
    equal(outcome(ann.sts.get_federation_token, Name="guest"), "AccessDenied", "a guest of one who may not have any")
    answer = root.sts.get_federation_token(Name="guest", Policy=mine)
    equal(answer["FederatedUser"]["Arn"], f"arn:aws:sts::{ROOT_ACCOUNT}:federated-user/guest", "a guest")
    equal(reads(root.session(answer)), ["ok", "AccessDenied"], "a guest")
    equal(reads(root.session(root.sts.get_federation_token(Name="guest"))), ["AccessDenied"] * 2, "a guest without a policy")
    tagged = policy(allow("s3:GetObject", "arn:aws:s3:::lake/${aws:PrincipalTag/team}/*"))
    answer = root.sts.get_federation_token(Name="guest", Policy=tagged, Tags=[{"Key": "Team", "Value": "theirs"}])
    equal(reads(root.session(answer)), ["AccessDenied", "ok"], "by a tag of the session")
    equal(outcome(root.sts.get_federation_token, Name="guest", Policy="{"), "MalformedPolicyDocument", "no policy")
    large = policy(allow("s3:GetObject", [f"arn:aws:s3:::lake/{n:0100}" for n in range(100)]))
    equal(outcome(root.sts.get_federation_token, Name="guest", Policy=large), "PackedPolicyTooLarge", "more than a token holds")


def the_account_in_a_bucket_policy_is_not_every_session(world):
    _, root, ann = team(world)
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ann.keys["arn"]}})
    role = root.iam.create_role(RoleName="empty", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    session = ann.session(ann.sts.assume_role(RoleArn=role, RoleSessionName="one"))
    root.s3.put_bucket_policy(Bucket="lake", Policy=policy(allow("s3:GetObject", "arn:aws:s3:::lake/mine/*", Principal={"AWS": role}),
                                                           allow("s3:GetObject", "arn:aws:s3:::lake/*", Principal={"AWS": ROOT_ACCOUNT})))
    equal(reads(session), ["ok", "AccessDenied"], "a role without policies")


def tokens_are_not_forged(world):
    world.form = Form.SERVER
    up, root, ann = team(world)
    one, other = (ann.sts.get_session_token()["Credentials"] for _ in range(2))
    token = one["SessionToken"]
    changed = [token[:at] + next(c for c in string.ascii_letters if c != token[at]) + token[at + 1:] for at in (0, 40, len(token) - 1)]
    for forged in (*changed, token[:-1], token + "A", other["SessionToken"]):
        equal(reads(Caller(up.port, {**one, "SessionToken": forged}))[0], "InvalidToken", "a token that is not the key's")
    equal(reads(Caller(up.port, {**one, "SessionToken": None}))[0], "InvalidAccessKeyId", "without the token")
    equal(reads(Caller(up.port, {**one, "SecretAccessKey": "wrong"}))[0], "SignatureDoesNotMatch", "without the secret")
    equal(reads(Caller(up.port, {**ann.keys, "SessionToken": token}))[0], "InvalidToken", "beside a permanent key")
    roots = root.session(root.sts.get_session_token())
    equal(up.cli("status", env={"CAIRN_ACCESS_KEY": roots.access, "CAIRN_SECRET_KEY": roots.secret})[0], 1, "root's session as operator")
    true(token not in up.log and one["SecretAccessKey"] not in up.log and one["AccessKeyId"] in up.log, "the log tells the access key alone")
    up.stop()
    again = world.up(world.dirs(1), env={"CAIRN_ROOT_ACCESS_KEY": root.access, "CAIRN_ROOT_SECRET_KEY": "another-secret-key"})
    equal([reads(x.at(again.port))[0] for x in (Caller(0, one), roots)], ["ok", "InvalidAccessKeyId"], "after a start with other root keys")
    foreign = world.up(world.dirs(1, first=2))
    equal(reads(Caller(foreign.port, one))[0], "InvalidToken", "at another cluster")


def the_protocol_has_its_own_errors(world):
    up, _, ann = team(world)

    def posted(body, target="/", headers=FORM):
        connection = http.client.HTTPConnection("127.0.0.1", up.port, timeout=60)
        connection.request("POST", target, body, headers)
        answer = connection.getresponse()
        text = answer.read().decode()
        connection.close()
        return answer.status, re.search("<Code>(.*)</Code>", text).group(1), text

    sts = "Version=2011-06-15&Action="
    for body, wanted in ((sts + "GetCallerIdentity", (403, "MissingAuthenticationToken")), (sts + "Fly%3C", (400, "InvalidAction")),
                         ("Version=2011-06-15", (400, "MissingAction")), ("Action=GetCallerIdentity", (400, "MissingParameter")),
                         ("Version=1&Action=GetCallerIdentity", (400, "InvalidAction")), (sts + "%zz", (400, "MalformedQueryString")),
                         (sts + "%00", (400, "MalformedQueryString")), (sts + "A&Action=B", (400, "MalformedQueryString")),
                         (sts + "GetSessionToken&TokenCode=123456", (400, "ValidationError"))):
        status, code, text = posted(body)
        equal((status, code), wanted, body)
        has(text, ["<ErrorResponse xmlns=", "<Type>Sender</Type>", "<RequestId>"])
    equal(posted(b"", "/?" + sts + "GetCallerIdentity", {})[:2], (403, "MissingAuthenticationToken"), "parameters in the query")
    equal(outcome(Caller(up.port, {**ann.keys, "secret_key": "wrong"}).sts.get_caller_identity), "SignatureDoesNotMatch", "a wrong secret")
    equal(outcome(Caller(up.port, {**ann.keys, "access_key": "NOBODY"}).sts.get_caller_identity), "InvalidClientTokenId", "an unknown key")
    equal(outcome(ann.sts.get_session_token, DurationSeconds=129601), "ValidationError", "too long")
    equal(fetched(ann.sts.generate_presigned_url("get_caller_identity", HttpMethod="GET")), 200, "a presigned question")


CASES = {case.__name__: case for case in (
    a_user_is_himself_for_a_while, a_policy_of_the_session_only_takes_away, the_account_in_a_bucket_policy_is_not_every_session,
    tokens_are_not_forged, the_protocol_has_its_own_errors)}

if __name__ == "__main__":
    run_cases("sessions", CASES)
