#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What tenants may see of their own storage, edits that keep dead grants dead, and the policy of a second administrator.

    tests/tenants/storage.py [CASE...]
"""
import hashlib
import itertools
import json

from tests.cluster.cluster_world import with_cluster
from tests.console.console_client import FORM, Console
from tests.harness.preload import shifted_clock
from tests.iam.iam_world import trust
from tests.iam.mock_issuer import CLIENT
from tests.tenants.tenant_world import (Caller, allow, arns, deny, equal, file_of, has, link, member, open_bucket, outcome, policy, read,
                                        root_of, run_cases, true, two_tenants, unsigned, user, verb)

EVERYONE = {"Principal": "*"}
ALL_USERS = "uri=http://acs.amazonaws.com/groups/global/"


def console_of(up, caller):
    url = up.console_url
    return Console(url, {"access_key": caller.access, "secret_key": caller.secret}).session()


def rows_of(console, *names):
    return console.call("ListBucketStorage", **{f"Buckets.member.{number}": name for number, name in enumerate(names, 1)})["buckets"]


def edit_policy(caller, bucket, change):
    """Reads the policy, and stores change(statements) on the condition that it is still the same."""
    stored = link(caller).request("GET", f"/{bucket}", "policy=")
    text = policy(*change(json.loads(stored.body)["Statement"]))
    return link(caller).request("PUT", f"/{bucket}", "policy=", text.encode(), {"x-cairn-if-revision": stored.headers["x-cairn-revision"]})


def grant(caller, folder, **more):
    return allow("s3:GetObject", f"arn:aws:s3:::books/{folder}/*", Principal={"AWS": caller.keys["arn"]}, **more)


def an_edit_keeps_a_dead_grant_dead(world):
    up, acme, beta = two_tenants(world)
    acme.s3.create_bucket(Bucket="books")
    for key in ("hr/pay", "own/a", "www/a"):
        acme.s3.put_object(Bucket="books", Key=key, Body=b"")
    clerk, partner = user(up, "clerk", "--account=acme"), member(beta, "partner", allow("s3:*"))
    acme.s3.put_bucket_policy(Bucket="books", Policy=policy(grant(clerk, "hr"), grant(partner, "hr", Sid="Partner")))
    verb(up, "user", "delete", "clerk")
    clerk = user(up, "clerk", "--account=acme")

    def reads():
        return [read(clerk, "books", key) == "ok" for key in ("hr/pay", "own/a")]

    published = allow("s3:GetObject", "arn:aws:s3:::books/www/*", **EVERYONE)
    equal(edit_policy(acme, "books", lambda old: [published, *old]).status, 204, "an edit of another statement")
    equal(reads(), [False, False], "the new holder of the name")
    equal((read(partner, "books", "hr/pay"), unsigned(up.port, "GET", "/books/www/a").status), ("ok", 200), "the other statements")
    grants = console_of(up, acme).call("ListBucketGrants", Arn=clerk.keys["arn"])["grants"]
    equal(grants, [{"bucket": "books", "statement": grant(clerk, "hr"), "dead": True}], "what the user's page shows")
    for change in (lambda old: [*old, grant(clerk, "own", Sid="Own")], lambda _: [grant(clerk, "*")]):
        has(edit_policy(acme, "books", change).body.decode(), ["MalformedPolicy", "earlier holder"])
    equal(edit_policy(acme, "books", lambda _: [grant(clerk, "own", Sid="Own")]).status, 204, "a grant in place of the dead one")
    equal(reads(), [False, True], "after that")


def a_refused_edit_reveals_no_user_of_another_account(world):
    _, acme, beta = two_tenants(world)
    acme.s3.create_bucket(Bucket="books")
    acme.s3.put_object(Bucket="books", Key="own/a", Body=b"")
    named = {"AWS": beta.keys["arn"].replace("/beta", "/guess")}
    acme.s3.put_bucket_policy(Bucket="books", Policy=policy(allow("s3:GetObject", "arn:aws:s3:::books/hr/*", Principal=named)))
    guessed = member(beta, "guess", allow("s3:*"))
    equal(edit_policy(acme, "books", lambda _: [grant(guessed, "own")]).status, 204, "an edit of the dead grant")
    equal(read(guessed, "books", "own/a"), "AccessDenied", "the later holder")


def edits_of_trust_and_key_policies_keep_dead_grants_dead(world):
    up, acme, _ = two_tenants(world)
    names = [user(up, "bob", "--account=acme").keys["arn"], acme.keys["arn"]]
    trust_text, key_text = trust(names), policy(allow("kms:*", Principal={"AWS": names}))
    role = acme.iam.create_role(RoleName="role", AssumeRolePolicyDocument=trust_text)["Role"]["Arn"]
    key = acme.client("kms").create_key(Policy=key_text)["KeyMetadata"]["Arn"]
    verb(up, "user", "delete", "bob")
    bob = user(up, "bob", "--account=acme")

    def with_parameter(service, operation, add):
        client = acme.client(service)
        client.meta.events.register(f"before-call.{service}.{operation}", lambda params, **_: params.update(body=add(params["body"])))
        return client

    def revision(text):
        return hashlib.sha256(text.encode()).hexdigest()

    iam = with_parameter("iam", "UpdateAssumeRolePolicy", lambda body: {**body, "IfRevision": revision(trust_text)})
    kms = with_parameter("kms", "PutKeyPolicy", lambda body: json.dumps({**json.loads(body), "IfRevision": revision(key_text)}).encode())
    equal([outcome(iam.update_assume_role_policy, RoleName="role", PolicyDocument=trust(names[0])),
           outcome(kms.put_key_policy, KeyId=key, PolicyName="default", Policy=policy(allow("kms:*", Principal={"AWS": names[::-1]})))],
          ["MalformedPolicyDocument", "MalformedPolicyDocumentException"], "changed statements")
    iam.update_assume_role_policy(RoleName="role", PolicyDocument=trust_text)
    kms.put_key_policy(KeyId=key, PolicyName="default", Policy=key_text)
    name = f"{acme.keys['account']}/role"
    edit = {"name": name, "trust": trust_text, "if_revision": verb(up, "role", "show", name)["revision"]}
    equal(console_of(up, root_of(up)).admin("roles/trust", edit).status, 200, "an operator's edit")
    equal([outcome(bob.sts.assume_role, RoleArn=role, RoleSessionName="any"), outcome(bob.client("kms").describe_key, KeyId=key)],
          ["AccessDenied", "AccessDeniedException"], "the new user")


def figures_follow_the_right_to_list(world):
    up, acme, beta = two_tenants(world)
    for owner, bucket, size in ((acme, "books", 10), (acme, "secret", 200), (beta, "betas", 3000)):
        owner.s3.create_bucket(Bucket=bucket)
        owner.s3.put_object(Bucket=bucket, Key="home/a", Body=b"x" * size)
    beta.s3.put_bucket_policy(Bucket="betas", Policy=policy(allow("s3:*", arns("betas"), **EVERYONE)))
    root = console_of(up, root_of(up))
    for scope, name in (("account", "acme"), ("bucket", "books"), ("account", "beta")):
        equal(root.admin("quotas", {"scope": scope, "name": name, "max_bytes": 5000}).status, 200, "a quota")

    def seen(caller):
        """The size of books, the scopes of its quotas, and the size of the account."""
        console = console_of(up, caller)
        row = rows_of(console, "books")[0]
        return row.get("bytes"), sorted(quota["scope"] for quota in row.get("quotas", [])), console.attempt("GetAccountUsage").get("bytes")

    def seen_with(*statements):
        return seen(member(acme, f"user{len(acme.iam.list_users()['Users'])}", *statements))

    nothing = (None, [], None)
    equal(seen(acme), (10, ["account", "bucket"], 210), "the administrator")
    equal(seen_with(allow("s3:ListBucket", arns("books"))), (10, ["bucket"], None), "a user with one bucket")
    equal(seen_with(allow("s3:*"), deny("s3:ListBucket", arns("secret"))), (10, ["bucket"], None), "a user who lacks one bucket")
    equal(seen_with(allow("s3:ListAllMyBuckets"), allow("s3:ListBucket", Condition={"StringLike": {"s3:prefix": "home/*"}})), nothing,
          "a user with one prefix")
    for action in ("cairn:SettingRead", "s3:ListBucket", "s3:ListBucketVersions"):
        equal(seen_with(allow("s3:*"), deny(action)), nothing, f"a Deny of {action}")
    for action in ("s3:GetBucketPolicy", "s3:GetBucketPolicyStatus"):
        denied = member(acme, action.removeprefix("s3:"), allow("s3:*"), deny(action))
        true("exposure" not in rows_of(console_of(up, denied), "books")[0], f"a Deny of {action} does not hide public access")

    console = console_of(up, acme)
    equal(rows_of(console, "betas", "missing", "x" * 999), [{"name": "betas"}, {"name": "missing"}, {"name": "x" * 999}], "other buckets")
    usage = console.call("GetAccountUsage", Days=1)
    equal(([quota["name"] for quota in usage["quotas"]], [point["bytes"] for point in usage["history"]][-1], len(usage["history"])),
          (["acme"], 210, 24), "the account's usage")
    equal([console.outcome("GetAccountUsage", Days=days) for days in (0, 366, "x")], ["ValidationError"] * 3, "bad periods")
    equal(console.outcome("ListBucketStorage", **{f"Buckets.member.{number}": "books" for number in range(1, 102)}), "ValidationError")


def history_has_only_the_own_account(world):
    dirs, earlier = world.dirs(1), shifted_clock(world.base, -3 * 3600)
    up = world.up(dirs, env=earlier)
    keys = up.cli("account", "create", "acme", env=earlier)[1]
    as_acme = {**earlier, "CAIRN_ACCESS_KEY": keys["access_key"], "CAIRN_SECRET_KEY": keys["secret_key"]}
    for bucket, size, env in (("roots", 900, earlier), ("acmes", 7, as_acme)):
        for words in (("bucket", "create", bucket), ("cp", file_of(world, "x" * size), f"s3://{bucket}/a")):
            status, _, error = up.cli(*words, "--endpoint", f"http://127.0.0.1:{up.port}", env=env, json_wanted=False)
            equal(status, 0, error)
    equal(up.cli("usage", env=earlier)[0], 0, "a report, which takes a sample")
    equal(up.stop(), 0, "exit status")
    up = world.up(dirs)
    acme = Caller(up.port, keys)
    acme.s3.put_object(Bucket="acmes", Key="b", Body=b"xyz")
    sizes = [point["bytes"] for point in console_of(up, acme).call("GetAccountUsage", Days=1)["history"]]
    equal([size for size, _ in itertools.groupby(sizes)], [0, 7, 10], "the sizes over time")


def public_means_what_an_anonymous_client_gets(world):
    up, acme, beta = two_tenants(world)
    console = console_of(up, acme)
    open_bucket(acme, "shop", "s3:GetObject")
    everything = allow("s3:GetObject", arns("shop"), **EVERYONE)

    def check(exposure, status, what):
        shown = [rows_of(console, "shop")[0]["exposure"], verb(up, "bucket", "show", "shop")["exposure"],
                 verb(up, "bucket", "list")["buckets"][0]["exposure"]]
        equal((shown, unsigned(up.port, "GET", "/shop/k").status), ([exposure] * 3, status), what)

    for exposure, status, what, *statements in (
            ("private", 403, "a Deny that cancels the grant", everything, deny("s3:GetObject", arns("shop"), **EVERYONE)),
            ("conditional", 200, "one address", {**everything, "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.1/32"}}}),
            ("conditional", 200, "two patterns that overlap", allow("s3:GetObject", "arn:aws:s3:::shop/*k", **EVERYONE),
             {"Effect": "Deny", "Action": "s3:GetObject", "NotResource": "arn:aws:s3:::shop/k*", **EVERYONE}),
            ("private", 403, "a harmless action", allow("s3:GetBucketLocation", arns("shop"), **EVERYONE)),
            ("public", 200, "one key", allow("s3:GetObject", "arn:aws:s3:::shop/k", **EVERYONE))):
        acme.s3.put_bucket_policy(Bucket="shop", Policy=policy(*statements))
        check(exposure, status, what)
    acme.s3.put_public_access_block(Bucket="shop", PublicAccessBlockConfiguration={"RestrictPublicBuckets": True})
    check("private", 403, "a block")
    acme.s3.delete_public_access_block(Bucket="shop")
    verb(up, "account", "suspend", "acme")
    equal(verb(up, "bucket", "show", "shop")["exposure"], "private", "a suspended account")
    verb(up, "account", "resume", "acme")
    acme.s3.delete_bucket_policy(Bucket="shop")
    acme.s3.put_bucket_acl(Bucket="shop", GrantRead=ALL_USERS + "AuthenticatedUsers")
    check("accounts", 403, "an ACL for all who sign")
    equal(outcome(beta.s3.list_objects_v2, Bucket="shop"), "ok", "another account")


def grants_are_shown_only_from_readable_policies(world):
    up, acme, beta = two_tenants(world)
    app = member(acme, "app")
    for owner, bucket in ((acme, "books"), (acme, "secret"), (beta, "betas")):
        owner.s3.create_bucket(Bucket=bucket)
        owner.s3.put_bucket_policy(Bucket=bucket, Policy=policy(allow("s3:GetObject", arns(bucket), Principal={"AWS": app.keys["arn"]})))

    def buckets(caller, arn=app.keys["arn"]):
        answer = console_of(up, caller).attempt("ListBucketGrants", Arn=arn)
        return [row["bucket"] for row in answer["grants"]] if answer["code"] == "ok" else answer["code"]

    equal([buckets(root_of(up)), buckets(acme)], [["betas", "books", "secret"], ["books", "secret"]], "an operator and the administrator")
    equal(buckets(member(acme, "half", allow("iam:GetUser"), allow("s3:GetBucketPolicy", arns("books")))), ["books"], "one readable policy")
    denied = member(acme, "denied", allow("*"), deny("cairn:IdentityRead"))
    equal([buckets(app), buckets(beta), buckets(beta, app.keys["arn"] + "x"), buckets(denied)],
          ["AccessDenied"] * 4, "without the right, from another account, and with a Deny")


def a_second_administrator_is_made_only_on_purpose(world):
    up, acme, _ = two_tenants(world)
    second = console_of(up, user(up, "second", "--account=root", "--policy=cairn/Administrator"))
    equal(second.keys["user"]["admin_actions"], console_of(up, root_of(up)).keys["user"]["admin_actions"], "the operator actions")
    equal([second.admin("users", {"name": "made"}).status, second.s3("PUT", "/lake").status], [200, 200], "a user and a bucket")

    own = acme.iam.create_policy(PolicyName="Administrator", PolicyDocument=policy(allow("s3:GetObject")))["Policy"]["Arn"]
    worker = member(acme, "worker")
    acme.iam.attach_user_policy(UserName="worker", PolicyArn=own)
    equal(outcome(worker.s3.create_bucket, Bucket="mine"), "AccessDenied", "a tenant's policy with the same short name")
    acme.iam.attach_user_policy(UserName="worker", PolicyArn="arn:aws:iam::aws:policy/Administrator")
    equal(console_of(up, worker).admin("status").status, 403, "the built-in policy outside root's account")
    true(second.admin("policies", {"name": "cairn/Administrator", "policy": policy(allow("s3:*"))}).status >= 400, "it was replaced")
    has(verb(up, "idp", "add", "mock", "oidc", "https://issuer.test", f"client-id={CLIENT}", "policy=cairn/Administrator", code=1),
        "cairn idp attach")


def a_tenant_chooses_a_secret(world):
    up, acme, _ = two_tenants(world)
    acme.iam.create_user(UserName="ann")

    def create(secret):
        form = f"Action=CreateAccessKey&Version=2010-05-08&UserName=ann&SecretAccessKey={secret}"
        return console_of(up, acme).send("aws", "iam", "POST", "/", form.encode(), FORM)

    equal([create(secret).status for secret in ("", "short", "with+a+space", "x" * 129)], [400] * 4, "bad secrets")
    keys = {"access_key": create("correct-horse").values("AccessKeyId")[0], "secret_key": "correct-horse"}
    has(Caller(up.port, keys).sts.get_caller_identity()["Arn"], "user/ann")
    true("correct-horse" not in up.log, "the secret is in the log")


def through_a_gateway(cluster):
    url = cluster.shown["consoles"][0]
    root = Console(url, cluster.shown).session()
    keys = json.loads(root.admin("users", {"name": "acme", "policy": "aws/AdministratorAccess"}).body)
    acme = Console(url, keys).session()
    text = policy(allow("s3:GetObject", arns("books"), Principal={"AWS": keys["arn"]}), allow("s3:ListBucket", arns("books"), **EVERYONE))
    writes = (("/books", b""), ("/books/a", b"four"), ("/books?policy=", text.encode()))
    equal([acme.s3("PUT", target, body).status for target, body in writes], [200, 200, 204], "a bucket")
    row, grants = rows_of(acme, "books")[0], acme.call("ListBucketGrants", Arn=keys["arn"])["grants"]
    equal((row["bytes"], row["exposure"], acme.call("GetAccountUsage")["bytes"], len(grants)), (4, "public", 4, 1), "the figures")


def a_gateway_without_a_voter_answers(_world):
    with_cluster(through_a_gateway, nodes=3, disks=1, gateways=1)


if __name__ == "__main__":
    run_cases("storage", [an_edit_keeps_a_dead_grant_dead, a_refused_edit_reveals_no_user_of_another_account,
                          edits_of_trust_and_key_policies_keep_dead_grants_dead, figures_follow_the_right_to_list,
                          history_has_only_the_own_account, public_means_what_an_anonymous_client_gets,
                          grants_are_shown_only_from_readable_policies,
                          a_second_administrator_is_made_only_on_purpose, a_tenant_chooses_a_secret, a_gateway_without_a_voter_answers])
