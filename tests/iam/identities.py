#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Users, access keys, policies and groups, made by admin verbs and used at the S3 port, of `cairn server` and of a cluster.

    tests/iam/identities.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files.
"""
import json
import os
import random
import re
import time

from tests.cluster.cluster_world import with_cluster
from tests.harness.any_store import any_store
from tests.harness.s3http import S3
from tests.harness.server_world import ROOT, equal, has, run_cases, true
from tests.harness.waiting import until

ALLOW_ALL = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]})
DENY_PUT = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "s3:PutObject", "Resource": "*"}]})
ENDS_S = 1.0  # what is disabled or taken away ends within it


def ask(up, *words, code=0, env=None):
    """A verb with --json; what it printed, or its complaint."""
    status, out, err = up.cli(*words, env=env)
    equal(status, code, f"cairn {words}: {out} {err}")
    return out if code == 0 else err


def client(up, shown):
    return up.s3(shown["access_key"], shown["secret_key"])


def status_of(s3, path="/"):
    answer = s3.request("GET", path)
    return answer.status, answer.code


def until_status(s3, wanted, what, path="/"):
    """Not just once, and for every request that is sent after ENDS_S, however long its answer takes."""
    start = time.monotonic()

    def has_changed():
        is_late = time.monotonic() - start > ENDS_S
        status = status_of(s3, path)
        true(status == wanted or not is_late, f"{what}: still {status} after {ENDS_S} s")
        return status == wanted
    until(what, has_changed, pause_seconds=0.02)
    equal(status_of(s3, path), wanted, what)


def users_are_made_and_shown(world):
    dirs = world.dirs(3)
    up = world.up(dirs)
    ann = ask(up, "user", "create", "ann", "--display-name", "Ann Ä", "--email", "ann@example.com", "--policy", "readwrite")
    true(re.fullmatch("[0-9a-f]{64}", ann["canonical_id"]) and re.fullmatch("[A-Z2-7]{20}", ann["access_key"]) and
         re.fullmatch("[A-Za-z0-9]{40}", ann["secret_key"]) and re.fullmatch("[0-9]{12}", ann["account"]), f"shapes: {ann}")
    equal((ann["name"], ann["display_name"], ann["email"], ann["arn"], ann["policies"]),
          ("ann", "Ann Ä", "ann@example.com", f"arn:aws:iam::{ann['account']}:user/ann", ["readwrite"]), "ann")
    equal(status_of(client(up, ann)), (200, ""), "a request with a new key")
    bob = ask(up, "user", "create", "bob", "--account", "ann")
    equal([bob[x] for x in ("account", "canonical_id", "display_name", "email")],
          [ann[x] for x in ("account", "canonical_id", "display_name", "email")], "one account")
    carl = ask(up, "user", "create", "carl", "--account", "root")
    equal((carl["account"], carl["display_name"]), ("000000000000", "root"), "root's account")
    status, out, _ = up.cli("user", "create", "dora", json_wanted=False)
    equal(status, 0, "user create for a person")
    has(out, ["has no permissions yet", "cairn policy attach readwrite --user dora", "shown only now"])
    for words, wanted in (
            (("user", "create", "ANN"), "there is a user 'ANN' already"),
            (("user", "create", "eve", "--email", "ANN@example.com"), "another user has this e-mail address"),
            (("user", "create", "eve", "--email", "nobody"), "NAME@DOMAIN"),
            (("user", "create", "eve", "--account", "bob"), "not a user who owns an account"),
            (("user", "create", "eve", "--account", "ann", "--email", "e@e"), "uses that account's"),
            (("user", "create", "eve", "--policy", "none"), "cairn policy list"),
            (("user", "create", "root"), "choose another name"),
            (("user", "create", "e/ve"), "a user name must have"),
            (("user", "show", "eve"), "there is no user 'eve'"),
            (("user", "delete", "ann"), "other identities are in this user's account: bob"),
            (("user", "disable", "eve"), "cairn user list")):
        has(ask(up, *words, code=1), wanted, f"cairn {words}")
    names = [u["name"] for u in ask(up, "user", "list")["users"]]
    equal(names, ["ann", "bob", "carl", "dora"], "users")
    up.stop()
    up = world.up(dirs)  # all of it is in the metadata
    equal([u["name"] for u in ask(up, "user", "list")["users"]], names, "users after a restart")
    equal(status_of(client(up, ann)), (200, ""), "a key after a restart")
    for name in ("bob", "ann"):
        ask(up, "user", "delete", name)
    equal(status_of(client(up, ann)), (403, "InvalidAccessKeyId"), "the key of a deleted user")


def keys_come_and_go(world):
    up = any_store(world, disks=3)
    secret_path = os.path.join(world.base, "secret")
    ann = ask(up, "user", "create", "ann", "--policy", "readwrite")
    with open(secret_path, "w", encoding="utf-8") as file:
        file.write("an-old-secret\n")
    ask(up, "key", "create", "ann", "--access-key", "old-key", "--secret-key-file", secret_path)
    ask(up, "key", "create", "ann", "--access-key", "older-key", env={"CAIRN_NEW_SECRET_KEY": "another-secret"})
    old, older = up.s3("old-key", "an-old-secret"), up.s3("older-key", "another-secret")
    equal([status_of(old), status_of(older)], [(200, "")] * 2, "keys that clients had")
    equal(status_of(up.s3("old-key", "another-secret"))[1], "SignatureDoesNotMatch", "the secret of another key")
    has(ask(up, "key", "create", "ann", "--access-key", "x-key", code=2), "--secret-key-file", "no secret")
    has(ask(up, "key", "create", "ann", "--access-key", "old-key", code=1, env={"CAIRN_NEW_SECRET_KEY": "another-secret"}),
        "already in use", "a key twice")
    has(ask(up, "key", "create", "ann", "--access-key", up.access, code=1, env={"CAIRN_NEW_SECRET_KEY": "another-secret"}),
        "already in use", "the key of root")
    ask(up, "key", "disable", "old-key")
    equal(status_of(old), (403, "InvalidAccessKeyId"), "a disabled key, at once in this process")
    equal(status_of(older), (200, ""), "the user's other key")
    ask(up, "key", "enable", "old-key")
    equal(status_of(old), (200, ""), "an enabled key")
    ask(up, "key", "delete", "old-key")
    equal(status_of(old), (403, "InvalidAccessKeyId"), "a deleted key")
    for life in (3, 15, 75):  # an answer that arrives after the key's end proves nothing, whatever it is
        asked = time.monotonic()
        short = ask(up, "key", "create", "ann", "--expires", f"{life}s")
        made, fresh = time.monotonic(), status_of(client(up, short))
        if time.monotonic() - asked < life - 1:
            break
        ask(up, "key", "delete", short["access_key"])
    equal(fresh, (200, ""), "a key that has not expired")
    time.sleep(max(0, made + life + 0.1 - time.monotonic()))
    equal(status_of(client(up, short)), (403, "InvalidAccessKeyId"), "a key that has expired")
    equal({k["access_key"]: k["state"] for k in ask(up, "key", "list", "ann")["keys"]},
          {ann["access_key"]: "enabled", "older-key": "enabled", short["access_key"]: "expired"}, "keys")
    ask(up, "user", "disable", "ann")
    equal([status_of(older), status_of(client(up, ann))], [(403, "InvalidAccessKeyId")] * 2, "keys of a disabled user")
    ask(up, "user", "enable", "ann")
    equal(status_of(older), (200, ""), "keys of an enabled user")


def policies_and_groups_decide(world):
    up = any_store(world, disks=3)
    path = os.path.join(world.base, "policy.json")
    ann = client(up, ask(up, "user", "create", "ann"))
    equal(ann.make_bucket("anns-bucket").code, "AccessDenied", "a user without a policy")
    ask(up, "policy", "attach", "readwrite", "--user", "ann")
    equal(ann.make_bucket("anns-bucket").status, 200, "a user with readwrite")
    equal(ann.put("anns-bucket", "k", b"x").status, 200, "a user with readwrite")
    has(ask(up, "user", "delete", "ann", code=1), "this user has buckets: anns-bucket", "delete of a user with a bucket")
    with open(path, "w", encoding="utf-8") as file:
        file.write(DENY_PUT)
    ask(up, "policy", "put", "no-put", path)
    ask(up, "group", "create", "readers")
    ask(up, "policy", "attach", "no-put", "--group", "readers")
    equal(ann.put("anns-bucket", "k", b"x").status, 200, "before the user is in the group")
    ask(up, "group", "add", "readers", "ann")
    equal(ann.put("anns-bucket", "k", b"x").code, "AccessDenied", "a Deny by the group")
    equal(ann.get("anns-bucket", "k").body, b"x", "what the Deny leaves")
    has(ask(up, "group", "delete", "readers", code=1), "has members")
    has(ask(up, "policy", "delete", "no-put", code=1), "cairn policy detach")
    equal(ask(up, "group", "list")["groups"][0]["members"], ["ann"], "members")
    ask(up, "group", "remove", "readers", "ann")
    equal(ann.put("anns-bucket", "k", b"x").status, 200, "out of the group")
    ask(up, "policy", "put", "own", path, "--user", "ann")
    equal(ann.put("anns-bucket", "k", b"x").code, "AccessDenied", "a Deny of the user's own")
    equal(ask(up, "policy", "show", "own", "--user", "ann")["policy"], json.loads(DENY_PUT), "the user's own policy")
    ask(up, "policy", "delete", "own", "--user", "ann")
    equal(ann.put("anns-bucket", "k", b"x").status, 200, "without it")
    with open(path, "w", encoding="utf-8") as file:
        file.write(ALLOW_ALL.replace("Allow", "Permit"))
    has(ask(up, "policy", "put", "wrong", path, code=1), "Invalid effect", "a policy that makes no sense")
    with open(path, "w", encoding="utf-8") as file:
        file.write(ALLOW_ALL)
    has(ask(up, "policy", "put", "readwrite", path, code=1), "built in", "a built-in policy")
    ask(up, "user", "delete", "ann", "--force")
    equal(up.s3().get("anns-bucket", "k").body, b"x", "root looks after what is left")


def simulations_agree_with_requests(world):
    """`cairn policy simulate` says what the S3 port does, and which statement is why."""
    up = any_store(world, disks=3)
    owner = client(up, ask(up, "user", "create", "owner", "--policy", "readwrite"))
    guest = client(up, ask(up, "user", "create", "guest", "--policy", "readonly"))
    equal(owner.make_bucket("shared").status, 200, "make bucket")
    equal([owner.put("shared", key, b"x").status for key in ("open/a", "shut/a", "shut/b")], [200] * 3, "put")
    policy = {"Version": "2012-10-17", "Statement": [
        {"Sid": "Guests", "Effect": "Allow", "Principal": {"AWS": "arn:aws:iam:::user/guest"}, "Action": "s3:*Object",
         "Resource": "arn:aws:s3:::shared/*"},
        {"Sid": "Shut", "Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::shared/shut/*",
         "Condition": {"StringNotEquals": {"aws:Referer": "here"}}}]}
    equal(owner.request("PUT", "/shared", "policy=", json.dumps(policy).encode()).status, 204, "put policy")
    nobody = up.s3("none", "none")
    for name, s3 in (("owner", owner), ("guest", guest), ("root", up.s3()), ("-", nobody)):
        for method, action in (("GET", "s3:GetObject"), ("PUT", "s3:PutObject")):
            for key in ("open/a", "shut/a"):
                head = s3.head(method, f"/shared/{key}", {"host": "h", "content-length": "0"})
                answer = s3.raw(head) if name == "-" else s3.request(method, f"/shared/{key}")
                told = ask(up, "policy", "simulate", name, action, f"shared/{key}")
                equal(told["allowed"], answer.status == 200, f"{name} {action} {key}: {told}, {answer}")
    told = ask(up, "policy", "simulate", "guest", "s3:GetObject", "arn:aws:s3:::shared/shut/b")  # not overwritten by the guest
    equal([(p["policy"], p["says"], p.get("statement"), p.get("sid")) for p in told["policies"]],
          [("readonly", "allow", 1, ""), ("bucket policy", "deny", 2, "Shut")], "what each policy says")
    equal(ask(up, "policy", "simulate", "guest", "s3:GetObject", "shared/shut/b", "aws:Referer=here")["allowed"], True, "with a key")
    equal([ask(up, "policy", "simulate", who, "s3:GetObject", "shared/none").get("why") for who in ("-", "guest", "root")],
          ["nothing allows it", None, "root may do what no Deny forbids"], "a key that is not there")
    equal(ask(up, "policy", "simulate", "guest", "s3:ListBucket", "shared")["why"],
          "it belongs to another account, which does not allow it", "what only his own policy allows")
    status, out, _ = up.cli("policy", "simulate", "guest", "s3:GetObject", "shared/shut/b", json_wanted=False)
    equal(status, 0, "for a person")
    has(out, ["Denied: s3:GetObject on arn:aws:s3:::shared/shut/b: denied by the bucket's policy", "bucket shared", "2 Shut"])
    for words, wanted in ((("eve", "s3:GetObject", "shared/a"), "there is no user 'eve'"),
                          (("guest", "s3:Read", "shared/a"), "not an S3 action"),
                          (("guest", "s3:GetObject", "none/a"), "there is no bucket 'none'"),
                          (("guest", "s3:GetObject", "b" * 64), "can have at most 63 bytes"),
                          (("guest", "s3:GetObject", "shared/" + "k" * 1025), "can have at most 63 bytes, and a key at most 1024")):
        has(ask(up, "policy", "simulate", *words, code=1), wanted, f"simulate {words}")


def paths_of_the_admin_api():
    """Every signed path that docs/reference/admin-api.md names."""
    with open(os.path.join(ROOT, "docs", "reference", "admin-api.md"), encoding="utf-8") as file:
        found = re.findall(r"^\| `(GET|POST) (/admin/v1/[a-z/-]+)", file.read(), re.M)
    true(len(found) > 30, f"paths: {found}")
    return found


def rights(s3s, buckets):
    """What each may do, as a table of statuses."""
    return [(s3.get(bucket, "k").status, s3.put(bucket, "probe", b"").status, s3.request("GET", f"/{bucket}", "policy=").status)
            for s3 in s3s for bucket in buckets]


def nobody_raises_his_own_rights(world):
    """The admin port is root's; and whatever a user sends, he may do afterwards what he could before."""
    up = any_store(world, disks=3)
    owner = client(up, ask(up, "user", "create", "owner", "--policy", "readwrite"))
    reader = client(up, ask(up, "user", "create", "reader", "--account", "owner", "--policy", "readonly"))
    stranger = client(up, ask(up, "user", "create", "stranger", "--policy", "consoleAdmin"))
    for shown in (reader, stranger):
        admin = S3("127.0.0.1", up.admin_port, shown.access, shown.secret)
        for method, path in paths_of_the_admin_api():
            body = json.dumps({"name": "readwrite", "user": "reader", "group": "g", "enabled": True}).encode() if method == "POST" else b""
            equal(admin.request(method, path, body=body).status, 403, f"{method} {path} by a user")
    for name in ("one", "two"):
        equal(owner.make_bucket(f"bucket-{name}").status, 200, "make bucket")
        equal(owner.put(f"bucket-{name}", "k", b"x").status, 200, "put")
    buckets = ["bucket-one", "bucket-two"]
    before = rights([reader, stranger], buckets)
    policy = json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": ["arn:aws:s3:::bucket-one", "arn:aws:s3:::bucket-one/*"]}]})
    attempts = [("PUT", "/bucket-one", "policy=", policy), ("DELETE", "/bucket-one", "policy=", ""), ("PUT", "/bucket-one", "", ""),
                ("PUT", "/bucket-one/k", "acl=", ""), ("PUT", "/bucket-one", "acl=", ""), ("DELETE", "/bucket-one", "", ""),
                ("DELETE", "/bucket-one", "publicAccessBlock=", ""), ("PUT", "/bucket-two/k", "", "y"), ("DELETE", "/bucket-two/k", "", ""),
                ("DELETE", "/bucket-one", "ownershipControls=", ""), ("POST", "/", "Action=AttachUserPolicy&Version=2010-05-08", "")]
    seed = int(os.environ.get("CAIRN_TEST_SEED", random.randrange(1 << 30)))
    draw = random.Random(seed)
    for _ in range(300):
        method, path, query, body = draw.choice(attempts)
        s3 = draw.choice([reader, stranger])
        headers = {"x-amz-acl": "public-read-write"} if "acl" in query or draw.random() < 0.2 else {}
        answer = s3.request(method, path, query, body=body.encode(), headers=headers)
        true(answer.status >= 400, f"seed {seed}: {method} {path}?{query} by one who may not: {answer}")
    equal(rights([reader, stranger], buckets), before, f"rights after all that (seed {seed})")


def holding(folder, secrets):
    """Files below it that have one of the texts."""
    found = []
    for place, _, files in os.walk(folder):
        for name in files:
            with open(os.path.join(place, name), "rb") as file:
                data = file.read()
            found += [os.path.join(place, name) for secret in secrets if secret.encode() in data]
    return found


def secrets_are_in_no_file(world):
    """A key's secret is in no log, no answer but the first, and not in clear on any disk."""
    dirs, audit = world.dirs(3), os.path.join(world.base, "audit")
    up = world.up(dirs, "--audit-log", audit)
    canary = "canary-7f3d0c5e9b1a"
    made = ask(up, "user", "create", "ann", "--policy", "readwrite")
    ask(up, "key", "create", "ann", "--access-key", "bird", env={"CAIRN_NEW_SECRET_KEY": canary})
    has(ask(up, "key", "create", "nobody", "--access-key", "bird2", code=1, env={"CAIRN_NEW_SECRET_KEY": canary}), "no user")
    equal(status_of(up.s3("bird", canary)), (200, ""), "the canary's key")
    equal(status_of(up.s3("bird", canary + "x"))[0], 403, "a wrong secret")
    secrets = [canary, made["secret_key"]]
    for words in (("user", "list"), ("user", "show", "ann"), ("key", "list"), ("policy", "list"), ("status", "--verbose")):
        true(not any(s in json.dumps(ask(up, *words)) for s in secrets), f"a secret in the answer of {words}")
    bundle = os.path.join(world.base, "bundle.tar")
    equal(up.cli("support", "bundle", "--output", bundle + ".gz", json_wanted=False)[0], 0, "support bundle")
    equal(os.system(f"gunzip {bundle}.gz"), 0, "gunzip")
    equal(holding(world.base, secrets), [], "files with a secret, while it runs")
    equal(up.stop(), 0, "stop")  # what was in memory only is written
    equal(holding(world.base, secrets), [], "files with a secret")
    with open(audit, encoding="utf-8") as file:
        has(file.read(), ["bird", "not shown", "/admin/v1/keys"], "the audit log")
    true(len(holding(world.base, ["credentials"])) > 0, "the search finds nothing at all")


def a_key_is_known_at_every_gateway(_world):
    with_cluster(gateways, nodes=3, disks=1, gateways=2)


def gateways(cluster):
    def verb(*words):
        return cluster.ask(*words)

    def clients(shown):
        found = [cluster.gateway_s3(0), cluster.gateway_s3(1)]
        for s3 in found:
            s3.access, s3.secret = shown["access_key"], shown["secret_key"]
        return found

    for number in range(5):
        s3s = clients(verb("user", "create", f"user{number}", "--policy", "readwrite"))
        equal([status_of(s3) for s3 in s3s], [(200, "")] * 2, "a new key, at once")
    key = s3s[0].access
    for action, wanted in (("disable", (403, "InvalidAccessKeyId")), ("enable", (200, ""))):
        verb("key", action, key)
        for s3 in s3s:
            until_status(s3, wanted, f"key {action}")
    verb("user", "delete", "user4")
    for s3 in s3s:
        until_status(s3, (403, "InvalidAccessKeyId"), "a deleted user")
    # Without metadata nobody can say whether there is such a key: worth another try. Root is known.
    cluster.tool("kill", "voter1")
    equal(status_of(s3s[0])[0], 503, "an unknown key without a voter")
    cluster.tool("start", "voter1")
    cluster.await_whole()
    equal(status_of(s3s[0]), (403, "InvalidAccessKeyId"), "an unknown key")
    equal(holding(cluster.base, [s3s[0].secret]), [], "files with a secret")


CASES = {case.__name__: case for case in (
    users_are_made_and_shown, keys_come_and_go, policies_and_groups_decide, simulations_agree_with_requests, nobody_raises_his_own_rights,
    secrets_are_in_no_file, a_key_is_known_at_every_gateway)}

if __name__ == "__main__":
    run_cases("identities", CASES)
