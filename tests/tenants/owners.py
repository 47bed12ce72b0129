#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Targets and transforms have owners, and nothing passes to whoever takes a name later.

    tests/tenants/owners.py [CASE...]
"""
from tests.events.event_world import Hook, key_of
from tests.harness.form import Form
from tests.harness.inventories import configure
from tests.iam.iam_world import tenant, trust
from tests.tenants.tenant_world import (allow, arns, deny, equal, has, link, outcome, policy, read, refusal, root_of, run_cases,
                                        two_tenants, until, upgraded, user, verb, warnings_of, with_release)
from tests.transforms.transforms import Call, Function, add, ask, get, upper

B = {"Bucket": "bucket"}


def subscribe(caller, bucket, *targets, **more):
    rules = [{"QueueArn": f"arn:aws:sqs:::{name}", "Events": ["s3:ObjectCreated:*"]} for name in targets]
    caller.s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={"QueueConfigurations": rules}, **more)


def filled(caller, bucket="bucket"):
    caller.s3.create_bucket(Bucket=bucket)
    caller.s3.put_object(Bucket=bucket, Key="key", Body=b"stored")


def hand_over(old, new):
    old.s3.delete_object(**B, Key="key")
    old.s3.delete_bucket(**B)
    filled(new)


def a_target_serves_its_accounts(world):
    up, acme, beta = two_tenants(world)
    hook = Hook()

    def target(*options, code=0):
        return verb(up, "target", "add", "hook", "webhook", hook.url, "--replace", *options, code=code)

    def shown():
        return verb(up, "target", "list")["targets"][0]

    def write_until_refused():
        until("the target says why", lambda: acme.s3.put_object(**B, Key="probe") and "may not use" in (shown()["error"] or ""))

    filled(acme)
    filled(beta, "betas")
    target()
    has(warnings_of(up, "hook"), "open to every account")
    has(target("--accounts=acme,nobody", code=1), "nobody")
    equal([target("--accounts=acme")["accounts"], target()["accounts"], warnings_of(up, "hook")], [["acme"], ["acme"], ""])
    equal(refusal(lambda: subscribe(beta, "betas", "hook")), refusal(lambda: subscribe(beta, "betas", "absent")), "as if absent")
    equal(*(refusal(lambda name=name: subscribe(beta, "betas", name, SkipDestinationValidation=True)) for name in ("hook", "absent")))
    subscribe(acme, "bucket", "hook")
    target("--accounts=beta")
    write_until_refused()
    acme.s3.put_object(**B, Key="kept")
    target("--accounts=*")
    until("the event that waited", lambda: "kept" in map(key_of, hook.records()) and not shown()["error"])
    target("--accounts=beta")
    write_until_refused()
    acme.s3.put_object(**B, Key="dropped")
    subscribe(acme, "bucket")
    until("nothing waits", lambda: shown()["waiting"] == 0)
    equal("dropped" in map(key_of, hook.records()), False, "an event of a deleted rule")
    subscribe(beta, "betas", "hook")
    has(verb(up, "target", "remove", "hook", code=1), "betas")
    verb(up, "target", "remove", "hook", "--force")


def a_removed_target_leaves_no_reader(world):
    world.form = Form.SERVER
    up, acme, beta = two_tenants(world)
    verb(up, "target", "add", "hook", "webhook", Hook().url)
    for caller, bucket in ((acme, "bucket"), (beta, "betas")):
        filled(caller, bucket)
        subscribe(caller, bucket, "hook")
    verb(up, "target", "remove", "hook", "--force")
    equal(up.stop(), 0, "exit status")  # a running server delivers for another second
    up = world.up(world.dirs(1))
    acme, beta = acme.at(up.port), beta.at(up.port)
    acme.s3.put_object(**B, Key="key")
    subscribe(acme, "bucket")
    beta.s3.delete_object(Bucket="betas", Key="key")
    beta.s3.delete_bucket(Bucket="betas")
    equal(verb(up, "journal")["readers"], [], "readers")


def the_audits_target_is_no_tenants(world):
    up, acme, _ = two_tenants(world, "--audit-target", "audit")
    words = ["target", "add", "audit", "webhook", Hook().url]
    has(verb(up, *words, "--accounts=acme", code=1), "audit's target")
    equal(verb(up, *words)["accounts"], ["root"])
    filled(acme)
    filled(root_of(up), "roots")
    equal(outcome(lambda: subscribe(acme, "bucket", "audit")), "InvalidArgument")
    subscribe(root_of(up), "roots", "audit")


class Purge(Call):
    """A mock of a cache."""

    def handle(self):
        self.server.calls.append(self.rfile.readline().split()[1].decode())
        while self.rfile.readline().strip():
            pass
        self.whole(b"", "Connection: close")


def a_purge_stays_in_its_bucket(world):
    up, acme, _ = two_tenants(world)
    cache = Function(None)
    cache.RequestHandlerClass = Purge
    verb(up, "target", "add", "cdn", "purge", cache.url.removesuffix("/f"))
    filled(acme)
    subscribe(acme, "bucket", "cdn")
    for key in ("../other/k", "a/../../other/k", "a//./../../other", "..\\other", "a/../b", "..b"):
        acme.s3.put_object(**B, Key=key)
    until("all are sent", lambda: verb(up, "target", "list")["targets"][0]["waiting"] == 0)
    equal(set(cache.calls), {"/bucket/", "/bucket/a/../b", "/bucket/..b"})


def a_transform_serves_its_accounts(world):
    up, acme, beta = two_tenants(world)
    add(up, "upper", upper, "--accounts=acme")
    filled(acme)
    equal(get(link(acme), "upper").body, b"STORED", "by name")
    verb(up, "transform", "bind", "upper", "bucket")
    hand_over(acme, acme)
    equal(link(acme).get("bucket", "key").body, b"STORED", "the same account's new bucket")
    hand_over(acme, beta)
    equal([link(beta).get("bucket", "key").body, get(link(beta), "upper").code], [b"stored", get(link(beta), "absent").code])
    beta.s3.copy_object(**B, Key="copy", CopySource="bucket/key")
    has(verb(up, "transform", "bind", "upper", "bucket", code=1), "--accounts")


def one_account_cannot_hold_all_calls(world):
    up, acme, beta = two_tenants(world)
    function = add(up, "f", lambda call: call.stay() if call.context["bucket"] == "bucket" else upper(call), "--parallel=2",
                   "--timeout=15m")
    filled(beta)
    filled(acme, "acmes")
    held = [ask(link(beta), "f") for _ in range(2)]
    until("both calls are held", lambda: len(function.calls) == len(held))
    equal([get(link(beta), "f").code, link(acme).request("GET", "/acmes/key", "transform=f").body], ["SlowDown", b"STORED"])


def a_new_user_inherits_nothing_by_name(world):
    up, acme, _ = two_tenants(world)
    filled(acme)
    kms = acme.client("kms")
    key = kms.create_key()["KeyMetadata"]["Arn"]
    role = acme.iam.create_role(RoleName="role", AssumeRolePolicyDocument=trust(acme.keys["arn"]))["Role"]["Arn"]

    def grant(arn):
        text = policy(allow("s3:GetObject", arns("bucket"), Principal={"AWS": arn}))
        acme.s3.put_bucket_policy(**B, Policy=text)
        equal(acme.s3.get_bucket_policy(**B)["Policy"], text, "the text")
        acme.iam.update_assume_role_policy(RoleName="role", PolicyDocument=trust(arn))
        kms.put_key_policy(KeyId=key, PolicyName="default", Policy=policy(allow("kms:*", Principal={"AWS": [arn, acme.keys["arn"]]})))

    def may(caller):
        return [read(caller, "bucket", "key") == "ok", outcome(caller.sts.assume_role, RoleArn=role, RoleSessionName="any") == "ok",
                outcome(caller.client("kms").describe_key, KeyId=key) == "ok"]

    for make, arn in ((lambda: tenant(up, "bob"), "arn:aws:iam:::user/bob"), (lambda: user(up, "bob", "--account=acme"), None)):
        bob = make()
        grant(arn or bob.keys["arn"])
        equal([may(bob), warnings_of(up, "bucket")], [[True] * 3, ""], "the user who is named")
        verb(up, "user", "delete", "bob")
        bob = make()
        acme.iam.tag_role(RoleName="role", Tags=[{"Key": "record", "Value": "rewritten"}])
        equal(may(bob), [False] * 3, "a new user of that name")
        has(warnings_of(up, "bucket"), "names a deleted user")
        grant(arn or bob.keys["arn"])
        equal(may(bob), [True] * 3, "once the policies are put again")
        verb(up, "user", "delete", "bob")
    for element in ("Principal", "NotPrincipal"):
        bob = user(up, element, "--account=acme", "--policy=readwrite")
        acme.s3.put_bucket_policy(**B, Policy=policy(deny("s3:GetObject", arns("bucket"), **{element: {"AWS": bob.keys["arn"]}})))
        verb(up, "user", "delete", element)
        equal(read(user(up, element, "--account=acme", "--policy=readwrite"), "bucket", "key"), "AccessDenied", f"a Deny with {element}")


def an_inventory_does_not_follow_its_destinations_name(world):
    up, acme, beta = two_tenants(world, "--lifecycle-day", "2s")
    filled(acme)
    acme.s3.create_bucket(Bucket="reports")
    configure(link(acme), "bucket", "all")
    until("a report", lambda: link(acme).list_all("reports"))

    def is_deleted():
        for key in link(acme).list_all("reports"):
            acme.s3.delete_object(Bucket="reports", Key=key)
        return outcome(acme.s3.delete_bucket, Bucket="reports") == "ok"

    until("the destination is deleted", is_deleted)
    beta.s3.create_bucket(Bucket="reports")
    beta.s3.put_bucket_policy(Bucket="reports",
                              Policy=policy(allow("s3:PutObject", arns("reports"), Principal={"Service": "s3.amazonaws.com"})))
    until("a job fails", lambda: any("another account than" in (job["why"] or "") for job in verb(up, "job", "list")["jobs"]))
    equal(link(beta).list_all("reports"), [], "the stranger's bucket")


def bindings_of_the_release_get_owners(world):
    world.form = Form.SERVER
    with with_release():
        up, acme, beta = two_tenants(world)
        filled(acme)
        add(up, "upper", upper)
        verb(up, "transform", "bind", "upper", "bucket")
        acme.s3.put_bucket_policy(**B, Policy=policy(allow("s3:GetObject", arns("bucket"), Principal={"AWS": beta.keys["arn"]})))
    up, acme, beta = upgraded(world, up, acme, beta)
    until("it has an owner", lambda: verb(up, "transform", "list")["transforms"][0]["paths"][0]["accounts"] == ["acme"])
    equal(link(beta).get("bucket", "key").body, b"STORED", "the binding and the policy")
    has(warnings_of(up, "bucket"), "by name only")
    hand_over(acme, beta)
    equal(link(beta).get("bucket", "key").body, b"stored", "another account's bucket")


def an_inventory_between_accounts_needs_both(world):
    up, acme, beta = two_tenants(world, "--lifecycle-day", "2s")
    filled(acme)
    beta.s3.create_bucket(Bucket="reports")
    beta.s3.put_bucket_policy(Bucket="reports",
                              Policy=policy(allow("s3:PutObject", arns("reports"), Principal={"Service": "s3.amazonaws.com"})))
    configure(link(acme), "bucket", "all")

    def refused():
        return {job["id"] for job in verb(up, "job", "list")["jobs"] if "suspended or deleted" in (job["why"] or "")}

    verb(up, "account", "suspend", "beta")
    until("a job fails", refused)
    files = up.s3().list_all("reports")
    verb(up, "account", "resume", "beta")
    until("reports arrive again", lambda: up.s3().list_all("reports") != files)
    earlier = refused()
    verb(up, "account", "delete", "acme", "--force")
    until("another job fails", lambda: refused() - earlier)


if __name__ == "__main__":
    run_cases("owners", [a_target_serves_its_accounts, the_audits_target_is_no_tenants, a_purge_stays_in_its_bucket,
                         a_transform_serves_its_accounts, one_account_cannot_hold_all_calls, a_new_user_inherits_nothing_by_name,
                         an_inventory_does_not_follow_its_destinations_name, bindings_of_the_release_get_owners,
                         an_inventory_between_accounts_needs_both, a_removed_target_leaves_no_reader])
