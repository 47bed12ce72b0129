#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Operators at the admin port, roles, accounts and sessions on the command line, last use, the access report, MinIO's service accounts.

    tests/iam/operators.py [CASE...]
"""
import concurrent.futures
import json
import os
import re
import subprocess
import time

from tests.cluster.cluster_world import Cluster
from tests.console.console_client import Console
from tests.harness.any_store import any_store
from tests.harness.conda import programs
from tests.harness.preload import shifted_clock
from tests.harness.roles_store import Roles
from tests.harness.s3http import S3
from tests.harness.server_world import ROOT, equal, has, run_cases, true
from tests.harness.waiting import until
from tests.iam.iam_world import ROOT_ACCOUNT, Caller, allow, outcome, policy, root_of, tags, tenant, user, verb
from tests.tenants.tenant_world import deny, unsigned

DAY_S = 86400


def file_of(world, text):
    path = os.path.join(world.base, f"policy{len(os.listdir(world.base))}.json")
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def keys_of(who):
    return {"CAIRN_ACCESS_KEY": who.access, "CAIRN_SECRET_KEY": who.secret, **({"AWS_SESSION_TOKEN": who.token} if who.token else {})}


def refusal(up, who, *words):
    """What a verb complains of; "" if it is done."""
    return up.cli(*words, env=keys_of(who))[2]


def an_operator_may_what_his_policies_name(world):
    up = any_store(world)
    pat = user(up, "pat", "--account", "root", "--policy", "cairn/OnCall")
    equal([refusal(up, pat, *words) for words in (["status"], ["user", "list"], ["scrub", "start"])], [""] * 3, "on call")
    has(refusal(up, pat, "user", "create", "eve"), "user/pat may not cairn:IdentityWrite")
    true(re.search(r"admin_change.*/admin/v1/scrub.*user/pat", up.log), "the log says who")
    has(refusal(up, user(up, "tenant", "--policy", "cairn/OnCall"), "status"), ["not in root's account", "'cairn ls'"])
    up.run("group", "create", "night")
    up.run("group", "add", "night", "pat")
    has(up.output("user", "list"), "cairn/OnCall, night (group)")
    equal(["display name" in up.output("user", "show", name) for name in ("pat", "tenant")], [False, True], "whose account it is")
    has(refusal(up, Caller(0, {**pat.keys, "secret_key": "not-his-secret"}), "status"), "the keys were not accepted")
    has(refusal(up, Caller(0, {**pat.keys, "access_key": "AKIANOBODY"}), "status"), "the keys were not accepted")
    session = pat.session(pat.sts.get_session_token())
    equal(refusal(up, session, "status"), "", "his session")
    has(refusal(up, pat.session(root_of(up).sts.get_session_token()), "status"), "cairn:StatusRead")
    narrow = Caller(0, verb(up, "key", "create", "pat", "--policy", file_of(world, policy(allow("cairn:StatusRead")))))
    equal(refusal(up, narrow, "status"), "", "a key with a policy")
    has(refusal(up, narrow, "user", "list"), "the policy of the access key")

    sam = user(up, "sam", "--account", "root")
    for statement, may in ((allow("*"), False), (allow("cairn:*", Condition={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}}), False),
                           (allow("cairn:Status*", Condition={"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}), True)):
        verb(up, "policy", "put", "own", file_of(world, policy(statement)), "--user", "sam")
        equal(refusal(up, sam, "status") == "", may, str(statement))
    has(verb(up, "policy", "put", "typo", file_of(world, policy(allow("cairn:DiskReplase"))), code=1), "no such cairn: action")

    with open(os.path.join(ROOT, "server", "admin", "admin_routes.def"), encoding="utf-8") as file:
        routes = re.findall(r'ROUTE\("(\w+)", "(/admin/[^"]+)", \w+, \w+, MAY_(\w+)', file.read())
    true(len(routes) > 100, "routes")
    door = S3("127.0.0.1", up.admin_port, sam.access, sam.secret)
    for method, path, action in routes:
        true(method == "GET" or action != "STATUS_READ", f"{path} changes something")
        equal(door.request(method, path, body=b"{}" if method == "POST" else b"").status == 403, action != "STATUS_READ", f"{method} {path}")
    verb(up, "user", "disable", "pat")
    true(refusal(up, pat, "status") and refusal(up, session, "status"), "a disabled operator")
    equal(up.stop(), 0, "exit status")


def denying(up, *statements):
    verb(up, "policy", "put", "fence", file_of(up.world, policy(*statements)), "--user", "pat")


def a_deny_binds_the_admin_routes(world):
    up = any_store(world)
    pat, root = user(up, "pat", "--account", "root", "--policy", "cairn/Administrator"), root_of(up)
    door = S3("127.0.0.1", up.admin_port, pat.access, pat.secret)
    has_console = not isinstance(up, Roles)  # there, this is a voter's port
    console = Console(f"http://127.0.0.1:{up.admin_port}/", pat.keys).session() if has_console else None
    text, fence = policy(allow("s3:GetObject")), {"name": "fence", "user": "pat"}
    key, ann = verb(up, "kms", "key", "create", "old")["id"], {"user": "ann"}
    steps = [
        ("iam:CreateUser", "users", {"name": "ann", "account": "root"}),
        ("iam:CreateAccessKey", "keys", {**ann, "access_key": "anns-key", "secret_key": "anns-secret"}),
        ("iam:UpdateAccessKey", "keys/state", {"access_key": "anns-key", "enabled": False}),
        ("iam:CreateAccessKey", "keys/change", {"access_key": "anns-key", "secret_key": "another-secret"}),
        ("iam:DeleteAccessKey", "keys/delete", {"access_key": "anns-key"}),
        ("iam:CreatePolicy", "policies", {"name": "reads", "policy": text}),
        ("iam:CreatePolicyVersion", "policies", {"name": "reads", "policy": text}),
        ("iam:PutUserPolicy", "policies", {**ann, "name": "own", "policy": text}),
        ("iam:GetUserPolicy", "policies/show?key=user%2Fann&name=own", None),
        ("iam:DeleteUserPolicy", "policies/delete", {**ann, "name": "own"}),
        ("iam:PutUserPermissionsBoundary", "policies/bound", {**ann, "name": "reads"}),
        ("iam:DeleteUserPermissionsBoundary", "policies/unbound", {**ann, "name": "reads"}),
        ("iam:CreateGroup", "groups", {"name": "team"}),
        ("iam:AttachGroupPolicy", "policies/attach", {"group": "team", "name": "reads"}),
        ("iam:DetachGroupPolicy", "groups/state", {"name": "team", "enabled": False}),
        ("iam:AddUserToGroup", "groups/member", {**ann, "group": "team", "member": True}),
        ("iam:RemoveUserFromGroup", "groups/member", {**ann, "group": "team", "member": False}),
        ("iam:CreateRole", "roles", {"name": "etl", "trust_user": "ann"}),
        ("iam:UpdateAssumeRolePolicy", "roles/trust", {"name": "etl", "trust_user": "pat"}),
        ("iam:ListAccessKeys", "keys", None),
        ("iam:DeleteUser", "users/delete", {"name": "ann"}),
        ("kms:CreateKey", "kms/keys", {"alias": "new"}),
        ("kms:CreateAlias", "kms/aliases", {"alias": "other", "key": key}),
        ("kms:UpdateAlias", "kms/aliases", {"alias": "other", "key": "alias/new"}),
        ("kms:DeleteAlias", "kms/aliases/remove", {"alias": "other"}),
        *((f"kms:{action}", "kms/keys/change", {"key": key, "action": word}) for action, word in (
            ("RotateKeyOnDemand", "rotate"), ("EnableKeyRotation", "rotate-every"), ("DisableKeyRotation", "rotate-never"),
            ("DisableKey", "disable"), ("EnableKey", "enable"), ("ScheduleKeyDeletion", "schedule-delete"),
            ("CancelKeyDeletion", "cancel-delete")))]

    def call(route, body):
        path, _, query = route.partition("?")
        return door.request("POST" if body else "GET", f"/admin/v1/{path}", query, json.dumps(body).encode() if body else b"")

    for action, route, body in steps:
        denying(up, deny(action))
        for answer in [call(route, body), *([console.admin(route, body)] if console else [])]:
            equal((answer.status, action in answer.body.decode()), (403, True), f"{route} under a Deny of {action}: {answer.body}")
        denying(up, deny(sorted({other for other, _, _ in steps if other.startswith("kms:") and other != action} - {"kms:CreateAlias"}))
                if action.startswith("kms:") else deny("iam:TagUser"))
        equal(call(route, body).status, 200, f"{route} under a Deny of other actions")

    denying(up, deny(["iam:CreatePolicyVersion", "iam:DeletePolicy"]))
    for route in ("policies", "policies/delete"):
        for holder in ({"user": True}, {"group": {"a": 1}}, {"role": 1}):
            equal(call(route, {"name": "reads", "policy": text, **holder}).status, 403, f"{route} with {holder}, which it ignores")

    root.s3.create_bucket(Bucket="reports")
    sealed = verb(up, "kms", "key", "create", "reports")
    root.s3.put_object(Bucket="reports", Key="kms.csv.gz", Body=b"secret", ServerSideEncryption="aws:kms", SSEKMSKeyId=sealed["id"])
    root.s3.put_object(Bucket="reports", Key="plain.csv.gz", Body=b"open")
    outside_s3 = {"Null": {"kms:ViaService": "true"}}
    for statement, status in ((deny("kms:Decrypt", sealed["arn"]), 403), (deny("kms:Decrypt", Condition=outside_s3), 200)):
        denying(up, statement)
        equal([call(f"inventories/piece?bucket=reports&key={name}.csv.gz", None).status for name in ("kms", "plain")], [status, 200],
              f"an inventory's files under {statement}")

    root.iam.create_user(UserName="boss", Path="/board/")
    root.iam.create_user(UserName="vip", Tags=tags(guarded="yes"))
    user(up, "plain", "--account", "root")
    readwrite = {"ArnLike": {"iam:PolicyARN": "arn:aws:iam::*:policy/readwrite"}}
    denying(up, deny("iam:*", f"arn:aws:iam::{ROOT_ACCOUNT}:user/board/*"), deny("iam:AttachUserPolicy", Condition=readwrite),
            deny("iam:*", Condition={"StringEquals": {"aws:ResourceTag/guarded": "yes"}}), deny("*", "arn:aws:s3:::payroll/*"),
            deny("*", Condition={"NotIpAddress": {"aws:SourceIp": "127.0.0.0/8"}}))
    for name in ("boss", "BOSS", "vip", "plain"):
        by_iam = outcome(pat.iam.create_access_key, UserName=name) == "ok"
        equal((by_iam, refusal(up, pat, "key", "create", name) == ""), (name == "plain",) * 2, f"a key for {name}")
    equal([refusal(up, pat, "policy", "attach", name, "--user", "plain") == "" for name in ("READWRITE", "readonly")], [False, True])
    has(refusal(up, pat, "user", "create", "eve", "--policy", "readwrite"), "iam:AttachUserPolicy")
    has(refusal(up, pat.session(pat.sts.get_session_token()), "user", "delete", "boss"), "user/board/boss")
    has(refusal(up, pat, "key", "list"), "iam:ListAccessKeys")
    denying(up, deny("*", "arn:aws:s3:::payroll/*"), deny("*", Condition={"NotIpAddress": {"aws:SourceIp": "127.0.0.0/8"}}))
    equal(refusal(up, pat, "key", "list"), "", "Denies that concern neither IAM nor this client")

    denying(up, deny(["iam:*", "kms:*"]))
    equal(call("policies/delete", fence).status, 403, "removing the Deny")
    equal(refusal(up, pat, "status"), "", "a route without an equivalent")
    verb(up, "policy", "delete", "fence", "--user", "pat")
    verb(up, "kms", "key", "policy", key, file_of(world, policy(deny("kms:EnableKey", Principal="*"))))
    has(refusal(up, pat, "kms", "key", "enable", key), "kms:EnableKey")
    verb(up, "kms", "key", "enable", key)


def a_namesake_does_not_get_roots_keys(world):
    up = any_store(world, form="server")
    root = root_of(up)
    console = Console(f"http://127.0.0.1:{up.admin_port}/", root.keys).session()
    for name, account in (("Root-Service-Accounts", ["--account", "root"]), ("root-service-accounts", [])):
        user(up, name, *account)
        equal((console.call("ListOwnKeys")["keys"], root.iam.list_access_keys()["AccessKeyMetadata"]), ([], []), f"beside {name}")
        has(console.attempt("CreateOwnKey").get("error", ""), "already")
        equal(outcome(root.iam.create_access_key), "EntityAlreadyExists", f"a key for root beside {name}")
        verb(up, "user", "delete", name)
    console.call("CreateOwnKey")
    root.iam.create_access_key()
    equal(len(console.call("ListOwnKeys")["keys"]), 2, "root's keys once the name is free")


def reports_agree_with_requests(world):
    up = any_store(world)
    acme, other = tenant(up, "acme"), tenant(up, "other")
    acme.s3.create_bucket(Bucket="site")
    everything = "arn:aws:s3:::site/*"

    def compare(what):
        root_of(up).s3.put_object(Bucket="site", Key="k", ACL="bucket-owner-full-control")
        listed = unsigned(up.port, "GET", "/site").status == 200
        deleted = unsigned(up.port, "DELETE", "/site/k").status == 204
        rows = verb(up, "access", "report", "--bucket", "site")["access"]
        reported = {right for row in rows if row["kind"] == "everybody" for right in row["may"]}
        equal(("list" in reported, "delete" in reported), (listed, deleted), f"the report, {what}")
        simulated = [up.cli("policy", "simulate", who, action, place)[1]["allowed"]
                     for who, action, place in (("-", "s3:ListBucket", "site"), ("-", "s3:DeleteObject", "site/k"),
                                                ("other", "s3:ListBucket", "site"))]
        equal(simulated, [listed, deleted, outcome(other.s3.list_objects, Bucket="site") == "ok"], f"the simulation, {what}")
        equal(verb(up, "bucket", "show", "site")["public"], listed or deleted, f"the bucket's mark, {what}")
        return listed, deleted

    def under(*statements):
        acme.s3.put_bucket_policy(Bucket="site", Policy=policy(*statements))
        return compare(statements)

    deletes, lists = allow("s3:DeleteObject", everything, Principal="*"), allow("s3:ListBucket", "arn:aws:s3:::site", Principal="*")
    equal(under(deletes, deny("s3:DeleteObjectVersion", everything, Principal="*")), (False, False))
    equal(under(lists, deny("s3:ListBucket", "arn:aws:s3:::site", Principal="*")), (False, False))
    equal(under(lists, deletes), (True, True))
    verb(up, "account", "suspend", "acme")
    equal(compare("while the account is suspended"), (False, False))


def roles_accounts_and_revocations(world):
    up = any_store(world)
    root_of(up).s3.create_bucket(Bucket="lake")
    ann = user(up, "ann", "--account", "root")
    role = verb(up, "role", "create", "etl", "--trust-user", "ann", "--policy", "readwrite", "--max-session", "2h")
    equal(role["arn"], f"arn:aws:iam::{ROOT_ACCOUNT}:role/etl", "ARN")

    def assumed(name="job"):
        return ann.session(ann.sts.assume_role(RoleArn=role["arn"], RoleSessionName=name, DurationSeconds=7200))

    def writes(who):
        return outcome(who.s3.put_object, Bucket="lake", Key="k", Body=b"")

    first = assumed()
    equal(writes(first), "ok", "the role")
    verb(up, "policy", "put", "reads", file_of(world, policy(allow("s3:Get*"))))
    verb(up, "policy", "bound", "reads", "--role", "etl")
    equal(writes(first), "AccessDenied", "beyond its boundary")
    said = verb(up, "policy", "simulate", "role/etl", "s3:PutObject", "lake/k")
    equal((said["allowed"], [(p["of"], p["says"]) for p in said["policies"]]), (False, [("role", "allow"), ("boundary", "nothing")]), "simulate")
    verb(up, "policy", "unbound", "reads", "--role", "etl")
    other = assumed("other")
    verb(up, "session", "revoke", "--subject", "job")
    equal([writes(first), writes(other)], ["InvalidAccessKeyId", "ok"], "by name")
    for words in (["--role", "ETL"], ["--key", ann.access], ["--all"]):
        verb(up, "session", "revoke", *words)
        equal(writes(other), "InvalidAccessKeyId", str(words))
        other = assumed()
        equal(writes(other), "ok", f"a new one after {words}")
    equal([line["of"] for line in verb(up, "session", "list-revoked")["revocations"]], ["all"], "what --all has taken in")
    verb(up, "session", "revoke", "--all", "--user", "ann", code=2)
    verb(up, "session", "revoke", "--user", "nobody", code=1)
    user(up, "bob")
    verb(up, "role", "trust", "etl", "--trust-user", "bob")
    equal(outcome(assumed), "AccessDenied", "no longer trusted")
    verb(up, "role", "delete", "etl")
    equal(writes(other), "InvalidAccessKeyId", "a deleted role")

    made = verb(up, "account", "create", "acme")
    Caller(up.port, made).iam.create_user(UserName="dev")
    number = made["account"]
    equal(verb(up, "role", "create", "ci", "--account", "acme", "--trust-user", f"{number}/dev")["name"], f"{number}/ci", "a tenant's role")
    shown = verb(up, "account", "show", number)
    equal((shown["name"], shown["users"], shown["roles"]), ("acme", 2, 1), "account show")
    equal([a["name"] for a in verb(up, "account", "list")["accounts"]], ["root", "acme", "bob"], "account list")
    has(verb(up, "account", "delete", "acme", code=1), "Delete them first")
    verb(up, "user", "delete", f"{number}/dev")
    verb(up, "role", "delete", f"{number}/ci")
    verb(up, "account", "delete", number)


def the_report_names_the_statement(world):
    up = any_store(world)
    s3 = root_of(up).s3
    s3.create_bucket(Bucket="lake")
    s3.delete_public_access_block(Bucket="lake")
    user(up, "all", "--account", "root", "--policy", "readwrite")
    user(up, "home", "--account", "root")
    user(up, "outside", "--policy", "readwrite")
    partner = user(up, "partner").keys["account"]
    office = {"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}}
    verb(up, "policy", "put", "own", file_of(world, policy(allow("s3:GetObject", "arn:aws:s3:::lake/${aws:username}/*", Sid="Mine"),
                                                           allow("s3:PutObject", "arn:aws:s3:::la*", Condition=office))), "--user", "home")
    s3.put_bucket_policy(Bucket="lake", Policy=policy(allow("s3:GetObject", "arn:aws:s3:::lake/www/*", Principal="*"),
                                                      allow("s3:ListBucket", "arn:aws:s3:::lake", Principal={"AWS": partner})))
    anybody = {"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "sts:AssumeRole"}
    verb(up, "role", "create", "open", "--trust", file_of(world, policy(anybody)))
    everything = "read list write delete policy"
    rows = verb(up, "access", "report", "--bucket", "lake")["access"]
    equal([(r["kind"], r["name"], " ".join(r["may"]), r["on"], r["policy"], r["statement"], r["conditional"]) for r in rows], [
        ("everybody", "", "read", "lake/www/*", "", 1, False), ("root", "", everything, "lake/*", "", 0, False),
        ("user", "all", everything, "lake/*", "readwrite", 1, False), ("user", "home", "read", "lake/home/*", "own", 1, False),
        ("user", "home", "write", "lake/*", "own", 2, True), ("account", "partner", "list", "lake/*", "", 2, False)], "who reaches it")
    equal([(r["kind"], r["name"], r["statement"]) for r in verb(up, "access", "report", "--broad")["broad"]],
          [("policy", "readwrite", 1), ("role", "open", 1), ("bucket", "lake", 1)], "what allows much")
    door = S3("127.0.0.1", up.admin_port, up.access, up.secret)
    page = json.loads(door.request("GET", "/admin/v1/access/bucket", "after=user%2Fhome&name=lake").body)
    equal([r["name"] for r in page["access"]], ["partner"], "a later page")
    has(verb(up, "access", "report", "--bucket", "nowhere", code=1), "there is no bucket")


def idle_keys_are_found(world):
    dirs = world.dirs(1)
    up = world.up(dirs)
    busy, idle, gone = (user(up, name, "--account", "root", "--policy", "cairn/Observer") for name in ("busy", "idle", "gone"))
    equal(verb(up, "key", "show", gone.access)["last_used"], None, "before its use")
    outcome(gone.s3.list_buckets)
    until("a use is noted", lambda: verb(up, "key", "show", gone.access)["last_used"])
    verb(up, "key", "delete", gone.access)
    equal(up.cli("key", "create", "gone", "--access-key", gone.access, env={"CAIRN_NEW_SECRET_KEY": gone.secret})[0], 0, "the key again")
    equal(verb(up, "key", "show", gone.access)["last_used"], None, "its time went with the key")
    equal(verb(up, "access", "report")["noted_long_enough"], False, "on the first day")
    equal(up.stop(), 0, "exit status")
    later = shifted_clock(world.base, 91 * DAY_S)
    up = world.up(dirs, env=later)
    equal(up.cli("status", env={**later, **keys_of(busy)})[0], 0, "a use after 91 days")
    until("only the idle ones", lambda: [row["name"] for row in up.cli("access", "report", env=later)[1]["unused"]] == [gone.access, idle.access])
    equal(up.cli("access", "report", "--unused-for", "92d", env=later)[1]["unused"], [], "longer than there have been keys")


def service_accounts_with_mc(world):
    program = os.path.join(programs("minio-client"), "mc")
    up = any_store(world)
    root = root_of(up)
    root.s3.create_bucket(Bucket="lake")
    ann, bob = (user(up, name, "--account", "root", "--policy", "readwrite") for name in ("ann", "bob"))

    def mc(who, *words):
        login = {"url": f"http://127.0.0.1:{up.port}", "accessKey": who.access, "secretKey": who.secret, "sessionToken": who.token or "",
                 "api": "S3v4", "path": "auto"}
        with open(os.path.join(world.base, "config.json"), "w", encoding="utf-8") as file:
            json.dump({"version": "10", "aliases": {"m": login}}, file)
        done = subprocess.run([program, "-C", world.base, "--json", "admin", *words], env=world.environment({"NO_PROXY": "*"}),
                              capture_output=True, text=True, timeout=120, check=False)
        return json.loads(done.stdout.splitlines()[0]) if done.returncode == 0 else done.stdout

    def rights(who):
        return [outcome(who.s3.list_objects_v2, Bucket="lake"), outcome(who.s3.put_object, Bucket="lake", Key="k", Body=b"")]

    user(up, "root-service-accounts")
    has(mc(root, "accesskey", "create", "m"), "already")
    verb(up, "user", "delete", "root-service-accounts")
    has(mc(bob, "accesskey", "create", "m"), "access denied")
    verb(up, "policy", "put", "own-keys", file_of(world, policy(allow("cairn:OwnKeyWrite"))))
    for name in ("ann", "bob"):
        verb(up, "policy", "attach", "own-keys", "--user", name)
    end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 30 * DAY_S))
    made = mc(ann, "user", "svcacct", "add", "m", "ann", "--policy", file_of(world, policy(allow("s3:ListBucket"))), "--name", "lister",
              "--description", "only lists", "--expiry", end)
    true(isinstance(made, dict), f"svcacct add: {made}")
    lister = Caller(up.port, {"access_key": made["accessKey"], "secret_key": made["secretKey"]})
    equal(rights(lister), ["ok", "AccessDenied"], "a key with a policy")
    info = mc(ann, "user", "svcacct", "info", "m", lister.access)
    equal((info["name"], info["description"], info["expiration"], info["policy"]["Statement"][0]["Action"]),
          ("lister", "only lists", end, "s3:ListBucket"), "svcacct info, with the policy as it was written")
    equal(outcome(lister.s3.list_object_versions, Bucket="lake"), "ok", "what that policy also allows in MinIO")
    for who in (lister, ann.session(ann.sts.get_session_token())):
        has(mc(who, "accesskey", "create", "m"), "cairn:IdentityWrite")
    has(mc(Caller(0, verb(up, "key", "create", "ann", "--expires", "1d")), "accesskey", "create", "m"), "a key that expires")
    has(mc(bob, "user", "svcacct", "add", "m", "ann"), "other users' keys")
    for action in ("info", "disable", "rm"):
        has(mc(bob, "user", "svcacct", action, "m", lister.access), "service account is not found")
    has(json.dumps(mc(ann, "accesskey", "ls", "m", "--self")), lister.access)
    mc(ann, "accesskey", "edit", "m", lister.access, "--policy", file_of(world, policy(allow("s3:PutObject"))), "--secret-key", "another-secret")
    lister = Caller(up.port, {"access_key": lister.access, "secret_key": "another-secret"})
    equal(rights(lister), ["AccessDenied", "ok"], "after edit")
    mc(ann, "user", "svcacct", "rm", "m", lister.access)
    equal(rights(lister)[0], "InvalidAccessKeyId", "after rm")
    verb(up, "policy", "put", "none", file_of(world, policy({**allow("cairn:OwnKeyWrite"), "Effect": "Deny"})), "--user", "bob")
    has(mc(bob, "accesskey", "create", "m"), "access denied")


def in_a_cluster(world):
    cluster = Cluster(nodes=3, disks=1, gateways=2)
    try:
        made = cluster.ask("user", "create", "pat", "--account", "root", "--policy", "cairn/OnCall")
        pat = Caller(cluster.gateway_s3(0).port, made)
        session = pat.session(pat.sts.get_session_token())
        gateways = [session.at(cluster.gateway_s3(number).port) for number in (0, 1)]
        equal([outcome(at.sts.get_caller_identity) for at in gateways], ["ok"] * 2, "before")
        cluster.run("session", "revoke", "--user", "pat", env=keys_of(session))  # a voter knows him
        equal([outcome(at.sts.get_caller_identity) for at in gateways], ["InvalidClientTokenId"] * 2, "when the verb has returned")
        cluster.run("status", status=1, env=keys_of(session))
        boss = Caller(0, cluster.ask("user", "create", "boss", "--account", "root", "--policy", "cairn/Administrator"))
        both = [boss.at(cluster.gateway_s3(number).port).iam for number in (0, 1)]
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            for name in ("one", "two", "three"):
                calls = [pool.submit(outcome, iam.put_user_policy, UserName="pat", PolicyName=spelling,
                                     PolicyDocument=policy(allow("s3:GetObject")))
                         for iam, spelling in zip(both, (name, name.upper()), strict=True)]
                equal(sorted(call.result() for call in calls), ["EntityAlreadyExists", "ok"], "two gateways, two spellings")
    finally:
        cluster.close()


CASES = {case.__name__: case for case in (
    an_operator_may_what_his_policies_name, a_deny_binds_the_admin_routes, a_namesake_does_not_get_roots_keys, reports_agree_with_requests,
    roles_accounts_and_revocations, the_report_names_the_statement, idle_keys_are_found,
    service_accounts_with_mc, in_a_cluster)}

if __name__ == "__main__":
    run_cases("operators", CASES)
