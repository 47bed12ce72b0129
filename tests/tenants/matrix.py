#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Every call of every protocol, by a stranger, another tenant, a user without rights and a suspended account.

The calls are generated from the program's tables, so a new one is covered at once. Most cases end by sending the same requests with the
right to do so, which shows that they are well formed and that the comparison of the state notices them.

    tests/tenants/matrix.py [CASE...]
"""
import json
import re
import urllib.parse

import urllib3

from tests.harness.s3http import md5_base64
from tests.replication.replica_world import Partner
from tests.tenants.matrix_calls import actions, admin_routes, call, mc_open, mc_routes, mc_seal, site_enum, site_seal
from tests.tenants.matrix_victim import SECRET, Victim
from tests.tenants.tenant_world import allow, equal, policy, root_of, run_cases, true, unsigned, until, verb

# These two are refused only once they have a body.
BODIES = {"DeleteObjects": b"<Delete><Object><Key>good</Key></Object></Delete>",
          "PutAccountPublicAccessBlock": b"<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls>"
                                         b"</PublicAccessBlockConfiguration>"}
NEED_NO_RIGHT = {"GetCallerIdentity", "GetSessionToken", "ListLoginProviders"}
# Answers to a well-formed request whose subject is in another state, or cannot exist here.
STATE_ERRORS = r"AlreadyExists|DeleteConflict|NoSuchEntity|Console logins and instance profiles"


def reveals(answer):
    return SECRET in f"{answer.body} {answer.headers}"


def changes(before, after):
    return {name: (before[name], after[name]) for name in after if before[name] != after[name]}


def check_outsiders(victim, attempt):
    """attempt(caller) yields (name, answer, whether it is a refusal) for each request. Returns the unchanged state."""
    before = victim.state()
    for who, caller in victim.outsiders.items():
        equal([f"{name}: {answer}" for name, answer, is_refused in attempt(caller) if not is_refused or reveals(answer)], [], who)
    equal(changes(before, victim.state()), {}, "the state")
    return before


def s3_operations_refuse_outsiders(world):
    victim = Victim(world)
    true(len(victim.operations) > 90, "the table is read")

    def attempt(caller):
        for row in victim.operations:
            body = BODIES.get(row.name, b"")
            headers = {**victim.headers_of(row), **({"content-md5": md5_base64(body)} if body else {})}
            answer = call(victim.up.port, caller, row.method, row.path, row.selector, headers, body)
            yield row.name, answer, answer.status == 403 or (row.name, answer.status) == ("CreateBucket", 409) or \
                (row.name == "DeleteObjects" and answer.values("Code") == ["AccessDenied"])
    check_outsiders(victim, attempt)


def forms_refuse_outsiders(world):
    victim = Victim(world)

    def attempt(caller):
        for key, version in (("good", "s3v4"), ("new", "s3v4"), ("good", "s3")):
            fields = {"key": key}
            if caller is not None:
                fields = caller.client("s3", signature_version=version).generate_presigned_post("victim", key)["fields"]
            body, content_type = urllib3.encode_multipart_formdata({**fields, "file": ("file", b"changed")})
            answer = unsigned(victim.up.port, "POST", "/victim", {"content-type": content_type}, body)
            yield key, answer, answer.status == 403
    before = check_outsiders(victim, attempt)
    equal([answer.status for _, answer, _ in attempt(victim.owner)], [204] * 3, "the owner")
    true(changes(before, victim.own_state()), "the owner's changes are seen")


def destructiveness(action):
    """An order in which each action still finds its subject."""
    patterns = ("Update(User|Group)$", "Remove|Detach|Delete", "Delete(User|Group|Role|Policy|OpenIDConnectProvider)$|DisableKey$",
                "Schedule", "Cancel")
    return max((rank for rank, pattern in enumerate(patterns, 1) if re.match(pattern, action)), default=0)


def iam_sts_and_kms_refuse_outsiders(world):
    victim = Victim(world)
    calls = [(service, action) for service in ("sts", "kms", "iam") for action in sorted(actions(service), key=destructiveness)]
    tenant = victim.outsiders.pop("another tenant")

    def attempt(caller):
        for service, action in calls:
            answer = victim.act(caller, service, action)
            is_open = action in NEED_NO_RIGHT if caller is victim.outsiders["a user without rights"] else action == "ListLoginProviders"
            yield action, answer, 400 <= answer.status < 500 or is_open
    before = check_outsiders(victim, attempt)

    # Plain names mean a tenant's own things. It calls first without such things, and then creates namesakes of the victim's.
    for service, action in [row for row in calls if not row[1].startswith("Create")] + calls:
        answer, given = victim.act(tenant, service, action), victim.arguments_of(service, action)
        is_foreign = (victim.account in str(given) or "AccessKeyId" in given) and action not in NEED_NO_RIGHT
        true(400 <= answer.status < 500 if is_foreign else victim.account not in str(answer.body), f"{action}: {answer}")
        true(not reveals(answer), f"{action}: {answer}")
    equal(changes(before, victim.own_state()), {}, "the state after another tenant")

    failed = {action: answer.body for action, answer, _ in attempt(victim.owner) if answer.status != 200}
    equal({action: body for action, body in failed.items()
           if not re.search(STATE_ERRORS, body.decode()) and not action.startswith("AssumeRoleWith")}, {}, "the owner")
    true(len(failed) < 22, f"too many of the owner's calls fail: {list(failed)}")
    true(len(changes(before, victim.own_state())) > 25, "the owner's changes are seen")


def admin_routes_refuse_outsiders(world):
    victim = Victim(world)
    body = b'{"name":"acme","bucket":"victim","user":"acme","enabled":false,"suspended":true,"force":true}'

    def attempt(caller):
        for method, path, _ in admin_routes():
            answer = call(victim.up.admin_port, caller, method, path, "bucket=victim&name=acme", body=body if method == "POST" else b"")
            yield f"{method} {path}", answer, answer.status == 403
    before = check_outsiders(victim, attempt)
    for command in ("quota set account acme --size=1", "rate set account beta --requests=9", "account limits acme --buckets=5"):
        verb(victim.up, *command.split())
        before, earlier = victim.state(), before
        true(changes(earlier, before), f"'{command}' is seen")


def mc_admin_refuses_outsiders(world):
    victim = Victim(world)
    theirs, routes = f"{victim.account}/theirs", mc_routes()
    verb(victim.up, "key", "create", theirs, "--name", SECRET)

    def send(caller, method, name, seals_body):
        query = {**dict.fromkeys(("user", "users", "group", "name", "userOrGroup", "accessKey"), theirs), "bucket": "victim",
                 "policyName": "readwrite", "isGroup": "false", "status": "disabled", "action": "restart", "all": "true",
                 "key": "notify_webhook"}
        body = json.dumps({"user": theirs, "targetUser": theirs, "policies": ["readonly"], "secretKey": "changed-secret",
                           "status": "enabled", "newStatus": "off", "quota": 1, "size": 1, "quotatype": "hard", "accessKey": "planted"})
        if "service-account" in name or "access-key" in name:
            query["accessKey"] = victim.arguments["iam"]["AccessKeyId"]
        elif name.endswith("key/create"):
            query["key-id"] = name.replace("/", "-")
        elif name == "add-user":
            query["accessKey"] = "acme"
        body = {"add-canned-policy": policy(allow("*")), "idp-config/": "client_id=changed",
                "set-config-kv": "notify_webhook:planted enable=off", "del-config-kv": "notify_webhook:planted",
                "update-group-members": json.dumps({"group": theirs, "members": [theirs], "isRemove": True})}.get(name, body).encode()
        if seals_body and caller is not None:
            body = mc_seal(caller.secret, body)
        path = "/minio/admin/v3/" + name + ("openid/theirs" if name.endswith("/") else "")
        has_body = seals_body or method in ("PUT", "POST")
        return call(victim.up.port, caller, method, path, urllib.parse.urlencode(query), body=body if has_body else b"")

    def attempt(caller):
        for method, name, seals_body in [*routes, ("GET", "trace", False)]:
            answer = send(caller, method, name, seals_body)
            yield name, answer, answer.status == 403 or (answer.status == 404 and b"XMinioInvalidIAMCredentials" in answer.body)
    before = check_outsiders(victim, attempt)
    root = root_of(victim.up)
    for caller in (victim.outsiders["another tenant"], root):
        listed = call(victim.up.port, caller, "GET", "/minio/admin/v3/list-access-keys-bulk", "all=true")
        equal(SECRET.encode() in mc_open(caller.secret, listed.body), caller is root, "whether the list of all keys has the victim's")

    # mc cannot name a tenant's provider, and a restart would end the test.
    repeated = [row for row in routes if not row[1].startswith(("service", "idp-config", "idp/ldap"))]
    answers = {name: send(root, method, name, seals_body)
               for method, name, seals_body in sorted(repeated, key=lambda row: (row[0] == "DELETE", "remove" in row[1]))}
    equal({name: answer.status for name, answer in answers.items() if answer.status >= 300},
          {"add-user": 409, "remove-canned-policy": 409}, "root (the user is not one of mc's, and the policy is in use)")
    true(changes(before, victim.state()), "root's changes are seen")


def site_messages_refuse_outsiders(world):
    """The messages are even sealed with the standby's root secret, so only their signature keeps them out."""
    victim = Victim(world)
    first, far = victim.up, Partner(world, "far")
    asks, scopes = site_enum("site_ask"), site_enum("site_scope")
    owner = verb(first, "account", "show", "acme")["canonical_id"].encode()
    names = {"IDENTITIES": f"user/{victim.account}/theirs".encode(), "BUCKETS": b"victim", "BLOCKS": owner, "LIMITS": owner,
             "DOCUMENTS": b"\2"}
    verb(first, "remote", "add", "far", f"http://127.0.0.1:{far.port}", f"access-key={far.access}", f"secret-key={far.secret}")
    verb(first, "site", "add", "far")
    until("the standby has everything", lambda: verb(far, "site", "status")["cursor"])
    sender, receiver = (bytes.fromhex(verb(up, "site", "status")["other_site"]) for up in (far, first))
    equal(first.stop(), 0, "exit status")  # it would repair any damage
    victim.up = far

    def send(caller, ask, scope, beat):
        body = site_seal(far.secret, asks[ask], sender + receiver, beat, scopes[scope], names[scope])
        return call(far.port, caller, "POST", "/_cairn/site", f"from={sender.hex()}", body=body)
    beat = next(beat for beat in range(1000) if send(root_of(far), "CHECK", "BUCKETS", beat).status == 200)

    def attempt(caller):
        for ask in asks:
            for scope in scopes:
                answer = send(caller, ask, scope, beat)
                yield f"{ask} {scope}", answer, answer.status == 403
    before = check_outsiders(victim, attempt)
    for scope in ("IDENTITIES", "LIMITS", "DOCUMENTS"):
        equal(send(root_of(far), "REMOVE", scope, beat).status, 200, scope)
        before, earlier = victim.state(), before
        true(changes(earlier, before), f"root's change of {scope} is seen")


if __name__ == "__main__":
    run_cases("matrix", [s3_operations_refuse_outsiders, forms_refuse_outsiders, iam_sts_and_kms_refuse_outsiders,
                         admin_routes_refuse_outsiders, mc_admin_refuses_outsiders, site_messages_refuse_outsiders])
