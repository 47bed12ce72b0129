#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Edits that lose no work: conditions on revisions, and previews of draft lifecycle rules.

    tests/console/edits.py [CASE...]
"""
import hashlib
from concurrent.futures import ThreadPoolExecutor

from tests.console.api_world import Admin, run_cases
from tests.harness.any_store import any_store
from tests.harness.s3http import md5_base64
from tests.iam.iam_world import trust
from tests.tenants.tenant_world import allow, arns, equal, has, link, outcome, policy, root_of, two_tenants, versioned

EDITORS = 6


def lifecycle(days):
    return ("<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter><Prefix>logs/</Prefix></Filter>"
            f"<Expiration><Days>{days}</Days></Expiration></Rule></LifecycleConfiguration>")


def sha256(text):
    return hashlib.sha256(text.encode()).hexdigest()


def race(save):
    """The sorted results of editors who all save at once."""
    with ThreadPoolExecutor(EDITORS) as pool:
        return sorted(pool.map(save, range(2, 2 + EDITORS)))


def one_editor_of_a_bucket_wins(world):
    up = any_store(world)
    root, admin = root_of(up), Admin(up.admin_port, up)
    versioned(root, "shop")
    own_url = f"http://127.0.0.1:{up.port}"
    target = admin.call("targets", {"name": "hook", "kind": "webhook", "settings": {"url": own_url}})["arn"]
    admin.call("remotes", {"name": "far", "default": True, "settings": {"url": own_url, "access-key": up.access, "secret-key": up.secret}})

    def change(method, query, revision, text=""):
        headers = {"x-cairn-if-revision": revision, "content-md5": md5_base64(text.encode())}
        return link(root).request(method, "/shop", query, text.encode(), headers).status

    def revision_of(query):
        return link(root).request("GET", "/shop", query).headers.get("x-cairn-revision", "none")

    def check(query, success, text):
        equal(change("PUT", query, sha256("other"), text(1)), 412, f"{query} does not exist")
        equal([change("PUT", query, "none", text(1)) for _ in range(2)], [success, 412], f"creating {query} twice")
        first = revision_of(query)
        equal(race(lambda n: change("PUT", query, first, text(n))), [success] + [412] * (EDITORS - 1), query)
        if query != "notification":
            equal([change("DELETE", query, first), change("DELETE", query, revision_of(query))], [412, 204], f"deleting {query}")
            equal(revision_of(query), "none", f"{query} afterwards")

    check("policy", 204, lambda n: policy(allow("s3:GetObject", arns("shop"), Principal="*", Sid=f"S{n}")))
    check("lifecycle", 200, lifecycle)
    check("metrics&id=m", 204, lambda n: f"<MetricsConfiguration><Id>m</Id><Filter><Prefix>{n}</Prefix></Filter></MetricsConfiguration>")
    check("notification", 200, lambda n: f"<NotificationConfiguration><QueueConfiguration><Id>{n}</Id><Queue>{target}</Queue>"
          "<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>")
    check("replication", 200, lambda n: f"<ReplicationConfiguration><Role></Role><Rule><ID>{n}</ID><Prefix></Prefix><Status>Enabled"
          "</Status><Destination><Bucket>arn:aws:s3:::copy</Bucket></Destination></Rule></ReplicationConfiguration>")
    equal([change("PUT", "lifecycle", bad, lifecycle(1)) for bad in ("", "*", "a" * 65)], [400] * 3, "malformed revisions")
    equal(change("DELETE", "", "none"), 400, "an operation without revisions")


def one_editor_of_a_policy_wins(world):
    up, acme, _ = two_tenants(world)
    admin, one_winner = Admin(up.admin_port, up), [200] + [412] * (EDITORS - 1)

    def check(holder, **show):
        def save(n, revision):
            text = policy(allow("s3:*", Sid=f"S{n}"))
            return admin.send("policies", {"name": "p", "policy": text, "if_revision": revision, **holder}).status
        equal([save(1, revision) for revision in (7, "none", "none")], [400, 200, 412], "creating it")
        first = admin.call("policies/show", name="p", **show)["revision"]
        equal(race(lambda n: save(n, first)), one_winner, f"a policy of {holder}")
    check({})
    check({"user": "acme"}, key="user/acme")

    admin.call("roles", {"name": "etl", "trust_user": "acme"})
    role = {"name": "etl", "if_revision": admin.call("roles/show", name="etl")["revision"]}
    equal(race(lambda n: admin.send("roles/trust", {**role, "trust": trust(acme.keys["arn"], Sid=f"S{n}")}).status), one_winner, "trust")

    key = admin.call("/admin/v1/kms/keys", {})
    edit = {"key": key["id"], "action": "policy", "if_revision": sha256(key["policy"])}
    equal(race(lambda n: admin.send("/admin/v1/kms/keys/change",
                                    {**edit, "policy": policy(allow("kms:*", Principal="*", Sid=f"S{n}"))}).status),
          one_winner, "a key policy")


def tenants_have_revisions_in_iam(world):
    _, acme, _ = two_tenants(world)
    rights = [policy(allow("s3:*", Sid=sid)) for sid in "AB"]
    trusts = [trust(acme.keys["arn"], Sid=sid) for sid in "AB"]
    acme.iam.create_role(RoleName="etl", AssumeRolePolicyDocument=trusts[0])
    acme.iam.put_role_policy(RoleName="etl", PolicyName="p", PolicyDocument=rights[0])
    arn = acme.iam.create_policy(PolicyName="p", PolicyDocument=rights[0])["Policy"]["Arn"]
    condition = {}
    acme.iam.meta.events.register("before-call.iam.*", lambda params, **_: params["body"].update(condition))
    for call, texts, names in ((acme.iam.put_role_policy, rights, {"RoleName": "etl", "PolicyName": "p"}),
                               (acme.iam.update_assume_role_policy, trusts, {"RoleName": "etl"}),
                               (acme.iam.create_policy_version, rights, {"PolicyArn": arn, "SetAsDefault": True})):
        condition["IfRevision"] = sha256(texts[0])
        equal([outcome(call, PolicyDocument=texts[1], **names) for _ in range(2)], ["ok", "PreconditionFailed"], str(names))


def draft_rules_are_previewed(world):
    up = any_store(world)
    admin, s3 = Admin(up.admin_port, up), up.s3()
    s3.make_bucket("shop")
    for key in ("logs/a", "kept"):
        s3.put("shop", key, b"x")

    def preview(body, days):
        return [row for page in admin.pages("lifecycle/preview", body, name="shop", days=days) for row in page["versions"]]
    draft = preview({"rules": lifecycle(5)}, 7)
    equal([(row["key"], row["action"], row["rule"]) for row in draft], [("logs/a", "expire", "old")], "within a week")
    equal(preview({"rules": lifecycle(5)}, 3), [], "within three days")
    equal(s3.request("GET", "/shop", "lifecycle").status, 404, "nothing is stored")
    equal([admin.send("lifecycle/preview", {"rules": bad}, name="shop").status for bad in (None, "", "<a")], [400] * 3, "bad rules")
    has(admin.send("lifecycle/preview", {"rules": lifecycle(-1)}, name="shop").body.decode(), "Days")
    s3.request("PUT", "/shop", "lifecycle", lifecycle(5).encode(), {"content-md5": md5_base64(lifecycle(5).encode())})
    equal(preview(None, 7), draft, "the same rules when they are stored")


if __name__ == "__main__":
    run_cases("edits", [one_editor_of_a_bucket_wins, one_editor_of_a_policy_wins, tenants_have_revisions_in_iam, draft_rules_are_previewed])
