#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The IAM API with boto3: each action, its errors, and tenants who see only their own.

    tests/iam/iam.py [CASE...]
"""
import json
import os
import re

from tests.harness.any_store import any_store
from tests.harness.server_world import equal, run_cases, true
from tests.harness.waiting import until
from tests.iam.iam_world import ROOT_ACCOUNT, Caller, account_of, allow, member, outcome, policy, root_of, tags, tenant, trust, user, verb

CANNED = "arn:aws:iam::aws:policy/"
READS = policy(allow("s3:ListAllMyBuckets"))
NOTHING = policy(allow("s3:GetObject", "arn:aws:s3:::nowhere/*"))


def acme(world):
    up = any_store(world)
    return up, tenant(up, "acme")


def paged(call, member_name, field=None, **arguments):
    """The whole list, read one member at a time."""
    found, marker = [], {}
    while True:
        page = call(MaxItems=1, **marker, **arguments)
        equal(len(page[member_name]), 1, "members of a page")
        found += [one[field] if field else one for one in page[member_name]]
        if not page["IsTruncated"]:
            return found
        marker = {"Marker": page["Marker"]}


def errors(*rows):
    for call, arguments, code in rows:
        equal(outcome(call, **arguments), code, f"{call.__name__} {arguments}")


def policy_put(world, up, name, text):
    path = os.path.join(world.dir("policies"), "policy.json")
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    verb(up, "policy", "put", name, path)


def users_and_their_keys(world):
    up, admin = acme(world)
    iam, number = admin.iam, account_of(admin)
    bob = member(admin, "bob", allow("s3:ListAllMyBuckets"), Path="/web/")
    shown = iam.get_user(UserName="BOB")["User"]
    equal((shown["Arn"], shown["Path"]), (f"arn:aws:iam::{number}:user/web/bob", "/web/"), "bob")
    true(re.fullmatch("AIDA[A-Z2-7]{17}", shown["UserId"]) and re.fullmatch("AKIA[A-Z2-7]{16}", bob.access), "ids")
    equal(verb(up, "user", "show", f"{number}/bob")["arn"], shown["Arn"], "the operator's view")
    user(up, "carl", "--account", "acme")
    equal(sorted(paged(iam.list_users, "Users", "UserName")), ["acme", "bob", "carl"], "with those whom the operator made")
    equal(paged(iam.list_users, "Users", "UserName", PathPrefix="/web"), ["bob"], "by path")
    equal((iam.get_user()["User"]["UserName"], root_of(up).iam.get_user()["User"]["Arn"]), ("acme", f"arn:aws:iam::{ROOT_ACCOUNT}:root"),
          "self")

    true("LastUsedDate" not in iam.get_access_key_last_used(AccessKeyId=bob.access)["AccessKeyLastUsed"], "a new key")
    equal(outcome(bob.s3.list_buckets), "ok", "his key")
    until("the use of his key is noted",
          lambda: "LastUsedDate" in iam.get_access_key_last_used(AccessKeyId=bob.access)["AccessKeyLastUsed"])
    his = {"UserName": "bob", "AccessKeyId": bob.access}
    for status, wanted in (("Inactive", "InvalidAccessKeyId"), ("Active", "ok")):
        iam.update_access_key(Status=status, **his)
        equal((outcome(bob.s3.list_buckets), paged(iam.list_access_keys, "AccessKeyMetadata", "Status", UserName="bob")),
              (wanted, [status]),
              status)
    equal([outcome(iam.create_access_key) for _ in range(16)], ["ok"] * 15 + ["LimitExceeded"], "the caller's own keys")
    errors((iam.create_user, {"UserName": "Carl"}, "EntityAlreadyExists"), (iam.create_user, {"UserName": "Root"}, "InvalidInput"),
           (iam.create_user, {"UserName": "a/b"}, "ValidationError"), (iam.create_user, {"UserName": "x" * 65}, "ValidationError"),
           (iam.create_user, {"UserName": "x", "Path": "/a"}, "ValidationError"), (iam.get_user, {"UserName": "x"}, "NoSuchEntity"),
           (iam.delete_user, {"UserName": "bob"}, "DeleteConflict"), (iam.update_access_key, {**his, "Status": "On"}, "ValidationError"),
           (iam.delete_access_key, {**his, "UserName": "carl"}, "NoSuchEntity"), (iam.list_users, {"MaxItems": 1001}, "ValidationError"),
           (iam.delete_user, {"UserName": "acme"}, "UnmodifiableEntity"),
           (iam.update_user, {"UserName": "acme", "NewUserName": "x"}, "UnmodifiableEntity"),
           (iam.update_user, {"UserName": "bob", "NewUserName": "carl"}, "EntityAlreadyExists"),
           (iam.get_login_profile, {"UserName": "bob"}, "NoSuchEntity"),
           (iam.create_instance_profile, {"InstanceProfileName": "x"}, "InvalidAction"))
    for call, name in ((iam.list_mfa_devices, "MFADevices"), (iam.list_ssh_public_keys, "SSHPublicKeys"),
                       (iam.list_signing_certificates, "Certificates"),
                       (iam.list_service_specific_credentials, "ServiceSpecificCredentials")):
        equal(call(UserName="bob")[name], [], name)

    iam.update_user(UserName="bob", NewUserName="rob", NewPath="/")
    equal((bob.sts.get_caller_identity()["Arn"], outcome(iam.get_user, UserName="bob")),
          (f"arn:aws:iam::{number}:user/rob", "NoSuchEntity"),
          "renamed")
    verb(up, "quota", "set", "user", f"{number}/rob", "--size", "1GB")
    verb(up, "rate", "set", "key", bob.access, "--requests", "100")
    errors((iam.update_user, {"UserName": "rob", "NewUserName": "bob"}, "EntityTemporarilyUnmodifiable"))
    iam.delete_access_key(UserName="rob", AccessKeyId=bob.access)
    equal(outcome(bob.s3.list_buckets), "InvalidAccessKeyId", "a deleted key")
    iam.delete_user_policy(UserName="rob", PolicyName="own")
    iam.delete_user(UserName="rob")
    equal((verb(up, "quota", "list")["quotas"], verb(up, "rate", "list")["rates"]), ([], []), "limits end with him")
    true("/iam/CreateAccessKey" in up.log and bob.secret not in up.log, "the log tells of changes, without secrets")


def users_groups_and_roles_hold_policies(world):
    _, admin = acme(world)
    iam, bob = admin.iam, member(admin, "bob")
    arn = iam.create_policy(PolicyName="reads", Path="/p/", PolicyDocument=READS)["Policy"]["Arn"]
    iam.create_group(GroupName="first")
    iam.update_group(GroupName="first", NewGroupName="web")
    iam.add_user_to_group(GroupName="web", UserName="bob")
    role = iam.create_role(RoleName="job", AssumeRolePolicyDocument=trust(bob.keys["arn"]))["Role"]["Arn"]
    session = bob.session(bob.sts.assume_role(RoleArn=role, RoleSessionName="one"))
    for kind, name, who in (("user", "bob", bob), ("group", "web", bob), ("role", "job", session)):
        def do(action, kind=kind, name=name, **arguments):
            return getattr(iam, action.format(kind))(**{f"{kind.title()}Name": name}, **arguments)

        seen = [outcome(who.s3.list_buckets)]
        for action, arguments in (("attach_{}_policy", {"PolicyArn": arn}), ("detach_{}_policy", {"PolicyArn": arn}),
                                  ("put_{}_policy", {"PolicyName": "b", "PolicyDocument": READS}),
                                  ("delete_{}_policy", {"PolicyName": "b"})):
            do(action, **arguments)
            seen.append(outcome(who.s3.list_buckets))
        equal(seen, ["AccessDenied", "ok", "AccessDenied", "ok", "AccessDenied"], kind)
        for one in ("b", "a"):
            do("put_{}_policy", PolicyName=one, PolicyDocument=NOTHING)
        for one in (arn, arn, CANNED + "IAMReadOnlyAccess"):
            do("attach_{}_policy", PolicyArn=one)
        equal(paged(do, "PolicyNames", action="list_{}_policies"), ["a", "b"], "its own")
        equal(do("get_{}_policy", PolicyName="a")["PolicyDocument"], json.loads(NOTHING), "the document")
        equal(paged(do, "AttachedPolicies", "PolicyArn", action="list_attached_{}_policies"), [arn, CANNED + "IAMReadOnlyAccess"],
              "attached")
        equal(paged(do, "AttachedPolicies", "PolicyName", action="list_attached_{}_policies", PathPrefix="/p/"), ["reads"], "by path")
        errors((do, {"action": "delete_{}"}, "DeleteConflict"), (do, {"action": "get_{}_policy", "PolicyName": "c"}, "NoSuchEntity"),
               (do, {"action": "attach_{}_policy", "PolicyArn": arn + "x"}, "NoSuchEntity"),
               (do, {"action": "detach_{}_policy", "PolicyArn": CANNED + "readonly"}, "NoSuchEntity"),
               (do, {"action": "put_{}_policy", "PolicyName": "c", "PolicyDocument": "{"}, "MalformedPolicyDocument"))
        for one in (arn, CANNED + "IAMReadOnlyAccess"):
            do("detach_{}_policy", PolicyArn=one)
        for one in ("a", "b"):
            do("delete_{}_policy", PolicyName=one)

    for one in (arn, CANNED + "readonly"):
        iam.attach_user_policy(UserName="bob", PolicyArn=one)
        iam.attach_role_policy(RoleName="job", PolicyArn=one)
        first = iam.list_entities_for_policy(PolicyArn=one, MaxItems=1)
        rest = iam.list_entities_for_policy(PolicyArn=one, Marker=first["Marker"])
        equal([[len(page[f"Policy{x}s"]) for x in ("Group", "Role", "User")] for page in (first, rest)], [[0, 1, 0], [0, 0, 1]],
              "who has it")
        equal(iam.list_entities_for_policy(PolicyArn=one, EntityFilter="User")["PolicyRoles"], [], "only users")
        equal(iam.get_policy(PolicyArn=one)["Policy"]["AttachmentCount"], 2, "how many")
    equal(paged(iam.list_policies, "Policies", "PolicyName", OnlyAttached=True), ["AdministratorAccess", "readonly", "reads"], "in use")
    equal(paged(iam.list_policies, "Policies", "Arn", Scope="Local"), [arn], "the account's")
    equal(paged(iam.get_group, "Users", "UserName", GroupName="web"), ["bob"], "members")
    equal(paged(iam.list_groups_for_user, "Groups", "GroupName", UserName="bob") + paged(iam.list_groups, "Groups", "GroupName"),
          ["web"] * 2,
          "groups")
    summary = iam.get_account_summary()["SummaryMap"]
    equal([summary[x] for x in ("Users", "Groups", "Roles", "Policies", "Providers")], [2, 1, 1, 1, 0], "the summary")
    errors((iam.delete_policy, {"PolicyArn": arn}, "DeleteConflict"), (iam.delete_group, {"GroupName": "web"}, "DeleteConflict"),
           (iam.add_user_to_group, {"GroupName": "web", "UserName": "x"}, "NoSuchEntity"),
           (iam.remove_user_from_group, {"GroupName": "web", "UserName": "bob"}, "ok"), (iam.delete_group, {"GroupName": "web"}, "ok"))


def policies_have_versions(world):
    up, admin = acme(world)
    iam, bob = admin.iam, member(admin, "bob")
    its = {"PolicyArn": iam.create_policy(PolicyName="p", PolicyDocument=NOTHING, Description="a <b>")["Policy"]["Arn"]}
    iam.attach_user_policy(UserName="bob", **its)

    def may():
        return iam.get_policy(**its)["Policy"]["DefaultVersionId"], outcome(bob.s3.list_buckets), outcome(bob.iam.list_users)

    everything = policy(allow("*"))
    iam.create_policy_version(PolicyDocument=READS, **its)
    equal(may(), ("v1", "AccessDenied", "AccessDenied"), "a version that is not in force")
    iam.set_default_policy_version(VersionId="v2", **its)
    equal(may(), ("v2", "ok", "AccessDenied"), "chosen")
    iam.create_policy_version(PolicyDocument=everything, SetAsDefault=True, **its)
    equal(may(), ("v3", "ok", "ok"), "* is IAM too")
    policy_put(world, up, f"{account_of(admin)}/p", everything)
    equal(may(), ("v4", "ok", "AccessDenied"), "the operator's * is not")
    equal([outcome(iam.create_policy_version, PolicyDocument=READS, **its) for _ in range(3)], ["ok", "ok", "LimitExceeded"], "five")
    equal(paged(iam.list_policy_versions, "Versions", "VersionId", **its), ["v6", "v5", "v4", "v2", "v1"], "versions")
    equal(iam.get_policy_version(VersionId="v1", **its)["PolicyVersion"]["Document"], json.loads(NOTHING), "the first")
    equal(iam.get_policy(**its)["Policy"]["Description"], "a <b>", "the description")
    iam.detach_user_policy(UserName="bob", **its)
    errors((iam.delete_policy_version, {**its, "VersionId": "v4"}, "DeleteConflict"), (iam.delete_policy, its, "DeleteConflict"),
           (iam.get_policy_version, {**its, "VersionId": "v3"}, "NoSuchEntity"),
           (iam.create_policy, {"PolicyName": "P", "PolicyDocument": READS}, "EntityAlreadyExists"),
           (iam.create_policy, {"PolicyName": "ReadOnly", "PolicyDocument": READS}, "InvalidInput"),
           (iam.create_policy, {"PolicyName": "q", "PolicyDocument": trust("*")}, "MalformedPolicyDocument"),
           (iam.create_policy, {"PolicyName": "q", "PolicyDocument": READS + " " * 20480}, "LimitExceeded"),
           (iam.create_policy_version, {"PolicyArn": CANNED + "readonly", "PolicyDocument": everything}, "UnmodifiableEntity"),
           *((iam.delete_policy_version, {**its, "VersionId": f"v{n}"}, "ok") for n in (1, 2, 5, 6)),
           (iam.delete_policy, its, "ok"), (iam.get_policy, its, "NoSuchEntity"))


def providers_and_tags(world):
    _, admin = acme(world)
    iam, made = admin.iam, {"Url": "https://issuer.example/realm/", "ClientIDList": ["a"], "ThumbprintList": ["a" * 40]}
    arn = iam.create_open_id_connect_provider(Tags=tags(a="1"), **made)["OpenIDConnectProviderArn"]
    equal(arn, f"arn:aws:iam::{account_of(admin)}:oidc-provider/issuer.example/realm", "its ARN")
    its = {"OpenIDConnectProviderArn": arn}
    iam.add_client_id_to_open_id_connect_provider(ClientID="b", **its)
    iam.remove_client_id_from_open_id_connect_provider(ClientID="a", **its)
    iam.update_open_id_connect_provider_thumbprint(ThumbprintList=["b" * 40], **its)
    shown = iam.get_open_id_connect_provider(**its)
    equal([shown[x] for x in made], ["issuer.example/realm", ["b"], ["b" * 40]], "the provider")
    equal(iam.list_open_id_connect_providers()["OpenIDConnectProviderList"], [{"Arn": arn}], "the list")

    iam.create_user(UserName="bob", Tags=tags(a="1"))
    iam.create_role(RoleName="job", AssumeRolePolicyDocument=trust("*"), Tags=tags(a="1"))
    own = iam.create_policy(PolicyName="p", PolicyDocument=READS, Tags=tags(a="1"))["Policy"]["Arn"]
    for kind, named in (("user", {"UserName": "bob"}), ("role", {"RoleName": "job"}), ("policy", {"PolicyArn": own}),
                        ("open_id_connect_provider", its)):
        tag, untag, listed = (getattr(iam, x.format(kind)) for x in ("tag_{}", "untag_{}", "list_{}_tags"))
        equal(listed(**named)["Tags"], tags(a="1"), f"a new {kind}")
        tag(Tags=tags(c="", A="é", b="2"), **named)
        untag(TagKeys=["B", "x"], **named)
        if kind not in ("user", "role"):
            equal(paged(listed, "Tags", "Key", **named), ["A", "a", "b", "c"], f"the case-sensitive keys of a {kind}")
            untag(TagKeys=["a", "b"], **named)
        equal(paged(listed, "Tags", **named), tags(A="é", c=""), kind)
        errors((tag, {**named, "Tags": tags(**{f"k{n}": "" for n in range(49)})}, "LimitExceeded"),
               (tag, {**named, "Tags": tags(**{"aws:x": ""})}, "InvalidInput"))
    errors((iam.create_open_id_connect_provider, made, "EntityAlreadyExists"),
           (iam.create_open_id_connect_provider, {**made, "Url": "http://plain.example"}, "InvalidInput"),
           (iam.update_open_id_connect_provider_thumbprint, {**its, "ThumbprintList": ["z" * 41]}, "InvalidInput"),
           (iam.delete_open_id_connect_provider, its, "ok"), (iam.get_open_id_connect_provider, its, "NoSuchEntity"))


def a_large_page_ends_early(world):
    iam = acme(world)[1].iam
    for number in range(20):
        iam.create_role(RoleName=f"r{number:02}", AssumeRolePolicyDocument=trust("*") + " " * 20000)  # three bytes each in an answer
    pages = list(iam.get_paginator("list_roles").paginate())
    equal((len(pages), [x["RoleName"] for page in pages for x in page["Roles"]]), (2, [f"r{n:02}" for n in range(20)]), "roles")


def tenants_see_their_own(world):
    up, one = acme(world)
    other, root = tenant(up, "zeta"), root_of(up)
    bobs = [member(admin, "bob", allow("s3:*")) for admin in (one, other, root)]
    equal(len({bob.keys["arn"] for bob in bobs}), 3, "one name in three accounts")
    equal([sorted(x["UserName"] for x in admin.iam.list_users()["Users"]) for admin in (one, other, root)],
          [["acme", "bob"], ["bob", "zeta"], ["bob"]], "users")
    ones, roots = (admin.iam.create_policy(PolicyName="p", PolicyDocument=READS)["Policy"]["Arn"] for admin in (one, root))
    iam = other.iam
    for call, arguments in ((iam.get_user, {"UserName": "acme"}), (iam.create_access_key, {"UserName": "acme"}),
                            (iam.get_policy, {"PolicyArn": ones}), (iam.delete_policy, {"PolicyArn": ones}),
                            (iam.attach_user_policy, {"UserName": "bob", "PolicyArn": ones}),
                            (iam.attach_user_policy, {"UserName": "bob", "PolicyArn": roots}),
                            (iam.put_user_permissions_boundary, {"UserName": "bob", "PermissionsBoundary": roots}),
                            (iam.get_access_key_last_used, {"AccessKeyId": one.access}),
                            (iam.simulate_principal_policy, {"PolicySourceArn": bobs[0].keys["arn"], "ActionNames": ["s3:GetObject"]})):
        errors((call, arguments, "NoSuchEntity"))
    equal([x["UserName"] for x in iam.list_entities_for_policy(PolicyArn=CANNED + "AdministratorAccess")["PolicyUsers"]], ["zeta"],
          "canned")
    iam.put_user_policy(UserName="zeta", PolicyName="more", PolicyDocument=policy(allow("cairn:*")))
    equal(up.cli("user", "list", env={"CAIRN_ACCESS_KEY": other.access, "CAIRN_SECRET_KEY": other.secret})[0], 1, "he is no operator")

    one.s3.create_bucket(Bucket="ones")
    one.s3.put_object(Bucket="ones", Key="a", Body=b"x")
    equal(other.s3.list_buckets()["Buckets"], [], "buckets")
    equal([outcome(bob.s3.get_object, Bucket="ones", Key="a") for bob in bobs], ["ok", "AccessDenied", "AccessDenied"], "before")
    one.s3.put_bucket_policy(Bucket="ones", Policy=policy(allow("s3:GetObject", "arn:aws:s3:::ones/*",
                                                                Principal={"AWS": bobs[1].keys["arn"]})))
    equal([outcome(x.s3.get_object, Bucket="ones", Key="a") for x in (*bobs, other)], ["ok", "ok", "AccessDenied", "AccessDenied"], "after")
    point = up.s3().request("PUT", "/v20180820/accesspoint/ones", "", b"<a/>", {"x-amz-account-id": ROOT_ACCOUNT})
    equal(point.status, 501, "an access point")


def who_may_is_said_by_policies(world):
    _, admin = acme(world)
    iam, web = admin.iam, f"arn:aws:iam::{account_of(admin)}:user/web/*"
    limit = iam.create_policy(PolicyName="limit", PolicyDocument=READS)["Policy"]["Arn"]
    lead = member(admin, "lead", allow("iam:GetUser", web), allow("iam:UpdateUser", web),
                  allow(["iam:CreateUser", "iam:CreateAccessKey"], web, Condition={"StringEquals": {"iam:PermissionsBoundary": limit}}),
                  allow("iam:TagUser", web, Condition={"StringEquals": {"aws:RequestTag/team": "web"}}),
                  allow("iam:AttachUserPolicy", web, Condition={"ArnEquals": {"iam:PolicyARN": CANNED + "readwrite"},
                                                                "StringEquals": {"iam:ResourceTag/team": "web"}})).iam
    new = {"UserName": "bob", "Path": "/web/", "PermissionsBoundary": limit}
    attach = {"UserName": "bob", "PolicyArn": CANNED + "readwrite"}
    errors((lead.create_user, {**new, "Path": "/"}, "AccessDenied"),
           (lead.create_user, {"UserName": "bob", "Path": "/web/"}, "AccessDenied"),
           (lead.create_user, {**new, "Tags": tags(team="db")}, "AccessDenied"), (lead.create_user, new, "ok"),
           (lead.attach_user_policy, attach, "AccessDenied"), (lead.tag_user, {"UserName": "bob", "Tags": tags(team="web")}, "ok"),
           (lead.attach_user_policy, {**attach, "PolicyArn": CANNED + "IAMFullAccess"}, "AccessDenied"),
           (lead.attach_user_policy, attach, "ok"),
           (lead.update_user, {"UserName": "bob", "NewPath": "/db/"}, "AccessDenied"), (lead.list_users, {}, "AccessDenied"),
           (iam.delete_policy, {"PolicyArn": limit}, "DeleteConflict"))
    bob = Caller(admin.port, lead.create_access_key(UserName="bob")["AccessKey"])
    equal((outcome(bob.s3.list_buckets), outcome(bob.s3.create_bucket, Bucket="his")), ("ok", "AccessDenied"), "within his boundary")
    iam.delete_user_permissions_boundary(UserName="bob")
    equal(outcome(bob.s3.create_bucket, Bucket="his"), "ok", "without it")
    errors((iam.update_user, {"UserName": "bob", "NewUserName": "rob"}, "EntityTemporarilyUnmodifiable"))

    def refusal():
        try:
            return lead.get_user(UserName="secret")
        except lead.exceptions.ClientError as error:
            return error.response["Error"]
    before = refusal()
    iam.create_user(UserName="secret", Path="/db/")
    equal((before["Code"], refusal()), ("AccessDenied", before), "that he exists is not told")
    guest = admin.sts.get_federation_token(Name="guest", Policy=policy(allow("iam:*")))
    equal([outcome(admin.session(x).iam.list_users) for x in (admin.sts.get_session_token(), guest)], ["AccessDenied"] * 2, "sessions")


def a_tenant_stays_within_the_operators_boundary(world):
    up, admin = acme(world)
    iam, free = admin.iam, member(admin, "free")
    policy_put(world, up, "plan", policy(allow(["iam:*", "sts:*", "s3:ListAllMyBuckets"])))
    verb(up, "policy", "bound", "readwrite", "--user", "acme", code=1)
    verb(up, "policy", "bound", "plan", "--user", "acme")
    verb(up, "policy", "attach", "plan", "--user", "acme")
    equal(verb(up, "user", "show", "acme")["boundary"], "plan", "the operator's view")
    plan, wider = f"arn:aws:iam::{ROOT_ACCOUNT}:policy/plan", CANNED + "AdministratorAccess"
    bob = member(admin, "bob", allow("*"))
    role = iam.create_role(RoleName="job", AssumeRolePolicyDocument=trust(bob.keys["arn"]), PermissionsBoundary=plan)["Role"]["Arn"]
    iam.attach_role_policy(RoleName="job", PolicyArn=wider)
    session = bob.session(bob.sts.assume_role(RoleArn=role, RoleSessionName="one"))
    for who in (admin, bob, session, member(session, "carl", allow("*"))):
        equal((outcome(who.s3.list_buckets), outcome(who.s3.create_bucket, Bucket="more")), ("ok", "AccessDenied"), "passed on")
    errors((iam.delete_user_permissions_boundary, {"UserName": "acme"}, "AccessDenied"),
           (iam.put_role_permissions_boundary, {"RoleName": "job", "PermissionsBoundary": wider}, "AccessDenied"),
           (iam.create_user, {"UserName": "x", "PermissionsBoundary": wider}, "AccessDenied"),
           (iam.create_policy_version, {"PolicyArn": plan, "PolicyDocument": READS}, "NoSuchEntity"),
           (iam.detach_user_policy, {"UserName": "acme", "PolicyArn": plan}, "AccessDenied"),
           (iam.create_access_key, {"UserName": free.keys["UserName"]}, "AccessDenied"))
    verb(up, "policy", "unbound", "plan", "--user", "acme")
    equal(outcome(admin.s3.create_bucket, Bucket="more"), "ok", "without it")
    errors((iam.delete_user_permissions_boundary, {"UserName": "bob"}, "AccessDenied"))


def simulations_say_what_requests_get(world):
    _, admin = acme(world)
    iam, objects = admin.iam, "arn:aws:s3:::lake/"
    bob = member(admin, "bob", allow("s3:GetObject", objects + "*"))
    admin.s3.create_bucket(Bucket="lake")
    his = {"Principal": {"AWS": bob.keys["arn"]}}
    admin.s3.put_bucket_policy(Bucket="lake", Policy=policy(allow("s3:PutObject", objects + "in", **his),
                                                            {**allow("s3:GetObject", objects + "in", **his), "Effect": "Deny"}))
    asked = {"PolicySourceArn": bob.keys["arn"], "ActionNames": ["s3:GetObject", "s3:PutObject"],
             "ResourceArns": [objects + "in", objects + "out"]}
    said = paged(iam.simulate_principal_policy, "EvaluationResults", **asked)
    equal([(x["EvalDecision"], [s["SourcePolicyId"] for s in x["MatchedStatements"]]) for x in said],
          [("explicitDeny", ["ResourcePolicy"]), ("allowed", ["own"]), ("allowed", ["ResourcePolicy"]), ("implicitDeny", [])], "simulated")
    admin.s3.put_object(Bucket="lake", Key="out", Body=b"x")
    equal([outcome(call, Bucket="lake", Key=key) for call in (bob.s3.get_object, bob.s3.put_object) for key in ("in", "out")],
          ["AccessDenied", "ok", "ok", "AccessDenied"], "for real")
    more = iam.simulate_principal_policy(PolicyInputList=[policy(allow("s3:*"))], **asked)
    equal(more["EvaluationResults"][3]["EvalDecision"], "allowed", "with a further policy")

    def custom(address, **more):
        inside = policy(allow("iam:GetUser", Condition={"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}))
        entries = [{"ContextKeyName": "aws:SourceIp", "ContextKeyValues": [address], "ContextKeyType": "ip"}] if address else []
        return iam.simulate_custom_policy(PolicyInputList=[inside], ActionNames=["iam:GetUser"], ContextEntries=entries,
                                          **more)["EvaluationResults"][0]["EvalDecision"]
    equal([custom("127.0.0.9"), custom("10.0.0.1"), custom(None), custom("127.0.0.9", PermissionsBoundaryPolicyInputList=[READS])],
          ["allowed"] + ["implicitDeny"] * 3, "custom")
    errors((iam.simulate_custom_policy, {"PolicyInputList": ["{"], "ActionNames": ["s3:GetObject"]}, "InvalidInput"),
           (iam.simulate_principal_policy, {**asked, "ActionNames": ["s3:*"]}, "InvalidInput"))


CASES = {case.__name__: case for case in (
    users_and_their_keys, users_groups_and_roles_hold_policies, policies_have_versions, providers_and_tags, a_large_page_ends_early,
    tenants_see_their_own, who_may_is_said_by_policies, a_tenant_stays_within_the_operators_boundary,
    simulations_say_what_requests_get)}

if __name__ == "__main__":
    run_cases("iam", CASES)
