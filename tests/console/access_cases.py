#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The console's pages for access and for a user's own keys. Operators use the admin API, and tenants use IAM and KMS."""
import json

from tests.console.access_steps import (MARKUP, MARKUP_SHOWN, act, act_from_menu, button, choose, deny, dialog, edit_against_rival, field,
                                        fill, finish, keys_of, link, new_tenant, new_user, put, shows, submit, take_key)
from tests.console.console_world import equal, expect, run_cases, true
from tests.iam.iam_world import account_of, allow, member, outcome, policy, root_of
from tests.iam.mock_issuer import CLIENT, MockIssuer


def open_as_root(world, route):
    store = world.server(disks=1)
    return store, root_of(store), world.open(store, route)


def open_as_tenant(world, route):
    store = world.server(disks=1)
    tenant = new_tenant(store)
    return store, tenant, world.open(store, route, keys_of(tenant))


def shows_state(page, state):
    expect(page.locator(".page-header")).to_contain_text(state)


def an_application_gets_a_key_in_the_buckets_account(world):
    store, root, page = open_as_root(world, "access")
    tenant = new_tenant(store)
    root.s3.create_bucket(Bucket="photos")
    tenant.s3.create_bucket(Bucket="lake")
    store.admin_request("POST", "kms/keys", {"alias": "lake", "account": "research"})
    tenant.s3.put_bucket_encryption(Bucket="lake", ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "alias/lake"}}]})
    link(page, "Create user").click()
    submit(page, {"Name": MARKUP, "Bucket": "lake", "Folder": "in*"})
    shows(page, "Use only letters")
    fill(dialog(page), {"Name": "backup"})
    shows(page, "joins the account research")
    world.check(page, "access-create-user")
    submit(page)
    shows(page, "shown only once")
    page.keyboard.press("Escape")
    world.check(page, "access-secret")
    backup = take_key(page, store)
    equal([put(backup, "lake", "in*/a"), put(backup, "lake", "inbox/a"), put(backup, "photos")],
          ["ok", "AccessDenied", "AccessDenied"], "writes")
    equal([outcome(backup.s3.list_objects_v2, Bucket="lake", Prefix=prefix) for prefix in ("in*/", "")], ["ok", "AccessDenied"], "listings")
    expect(link(page, "lake-in-read-write")).to_be_visible()

    link(page, "Grant access").click()
    fill(page, {"Bucket": "photos"})
    shows(page, "This bucket belongs to another account")
    world.check(page, "access-grant")
    button(page, "Grant access").click()
    expect(link(page, "photos-read-write")).to_be_visible()
    world.check(page, "access-user")
    link(page, "Simulate a request").click()
    simulate(page, {"Action": "s3:PutObject", "Resource": "photos/a"}, "cannot open another account's bucket")

    world.go(page, "access/users/backup")
    session = backup.session(backup.sts.get_session_token())
    act_from_menu(page, "End sessions")
    true(put(session, "lake", "in*/a") != "ok", "the session has ended")
    act_from_menu(page, "Disable")
    equal(put(backup, "lake", "in*/a"), "InvalidAccessKeyId", "a disabled user")
    choose(page, "Enable")
    shows_state(page, "Active")
    equal(put(backup, "lake", "in*/a"), "ok", "an enabled user")

    button(page, "Create access key").click()
    page.get_by_label("Only one bucket or folder").check()
    submit(page, {"Expires": "In 1 day", "Bucket": "lake", "Access level": "Read only"})
    reader = take_key(page, store)
    equal((outcome(reader.s3.get_object, Bucket="lake", Key="in*/a"), put(reader, "lake", "in*/a")), ("ok", "AccessDenied"), "a reader")
    choose(page, "Show restriction", f"Actions for {reader.access}")
    shows(page, "arn:aws:s3:::lake/*")


def manage_identities(world, store, owner, page, view):
    owner.s3.create_bucket(Bucket="lake")
    link(page, "Create policy").click()
    fill(page, {"Bucket": "lake", "Access level": "Upload only"})
    button(page, "Create policy").click()
    shows(page, "To use this policy")
    world.go(page, "access/users?create=1")
    page.get_by_label("An existing policy").check()
    page.get_by_label("Let the user create").check()
    submit(page, {"Name": "analyst", "Policy": "readonly"})
    first = take_key(page, store)
    equal((outcome(first.s3.list_objects_v2, Bucket="lake"), put(first, "lake")), ("ok", "AccessDenied"), "a reader")
    expect(link(page, "own-keys")).to_be_visible()
    button(page, "Create access key").click()
    submit(page)
    analyst = take_key(page, store)
    act_from_menu(page, "Disable", menu=f"Actions for {first.access}")
    equal(put(first, "lake"), "InvalidAccessKeyId", "a disabled key")
    act_from_menu(page, "Revoke", menu=f"Actions for {first.access}")
    equal(len(owner.iam.list_access_keys(UserName="analyst")["AccessKeyMetadata"]), 1, "keys")
    act(page, "Set boundary", {"Policy": "lake-upload"})
    equal(outcome(analyst.s3.list_objects_v2, Bucket="lake"), "AccessDenied", "outside the boundary")
    act(page, "Remove boundary")
    equal(outcome(analyst.s3.list_objects_v2, Bucket="lake"), "ok", "without the boundary")
    act(page, "Detach readonly")
    equal(outcome(analyst.s3.list_objects_v2, Bucket="lake"), "AccessDenied", "without the policy")

    world.go(page, "access/groups?create=1")
    finish(page, {"Name": "writers"})
    act(page, "Attach policy", {"Policy": "lake-upload"})
    act(page, "Add member", {"User": "analyst"})
    equal(put(analyst, "lake"), "ok", "a member")
    world.check(page, f"{view}-group")
    link(page, "analyst").click()
    act(page, "Remove writers")
    equal(put(analyst, "lake"), "AccessDenied", "a former member")
    act(page, "Add to group", {"Group": "writers"})

    world.go(page, "access/roles?create=1")
    fill(dialog(page), {"Name": "loader", "Description": MARKUP + "x" * 900, "User": "analyst"})
    world.check(page, f"{view}-create-role")
    finish(page)
    link(page, "Grant access").click()
    fill(page, {"Bucket": "lake"})
    button(page, "Grant access").click()
    act(page, "Change duration", {"Longest session": "2 hours"})
    shows(page, MARKUP_SHOWN)
    world.check(page, f"{view}-role")
    arn = owner.iam.get_role(RoleName="loader")["Role"]["Arn"]
    loader = analyst.session(analyst.sts.assume_role(RoleArn=arn, RoleSessionName="night", DurationSeconds=7200))
    equal(put(loader, "lake"), "ok", "the role's session")
    act(page, "Delete lake-read-write")
    equal(put(loader, "lake"), "AccessDenied", "without the inline policy")
    edit_against_rival(page, "Trust policy", {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": account_of(owner)}},
                       lambda text: owner.iam.update_assume_role_policy(RoleName="loader", PolicyDocument=text),
                       lambda: owner.iam.get_role(RoleName="loader")["Role"]["AssumeRolePolicyDocument"])

    for section, name in (("roles", "loader"), ("groups", "writers"), ("users", "analyst")):
        world.go(page, f"access/{section}/{name}")
        shows_state(page, name)
        act_from_menu(page, "Delete")
        true(name not in json.dumps(store.admin_request("GET", section)), f"{name} is gone")


def an_operator_manages_identities(world):
    manage_identities(world, *open_as_root(world, "access/policies"), "access")


def a_tenant_manages_identities(world):
    store, tenant, page = open_as_tenant(world, "access/policies")
    manage_identities(world, store, tenant, page, "tenant")
    expect(link(page, "Accounts")).to_have_count(0)
    deputy = world.open(store, "access/users/research", keys_of(member(tenant, "deputy", allow("iam:*"))))
    choose(deputy, "Delete")
    submit(deputy)
    expect(dialog(deputy).get_by_role("alert")).to_be_visible()
    equal(put(tenant, "lake"), "ok", "the owner cannot be deleted, and keeps their key and policy")


def two_operators_edit_one_policy(world):
    store, _, page = open_as_root(world, "access/policies?create=1")

    def write(text):
        store.admin_request("POST", "policies", {"name": "shared", "policy": text})

    def read():
        return store.admin_request("GET", "policies/show", query="name=shared")["policy"]

    write(policy(allow("s3:GetObject")))
    button(page, "JSON").click()
    fill(page, {"Policy document": policy(deny("s3:GetObject", "arn:aws:s3:::lake")), "Name": "shared"})
    button(page, "Create policy").click()
    shows(page, "already exists")
    equal(read()["Statement"], [allow("s3:GetObject")], "creating does not overwrite")
    fill(page, {"Name": "futile"})
    button(page, "Create policy").click()
    shows(page, "may not do what you intend")
    act(page, "Delete")
    expect(link(page, "shared")).to_be_visible()
    expect(link(page, "futile")).to_have_count(0)
    link(page, "shared").click()
    edit_against_rival(page, "Policy document", allow("s3:*"), write, read, lambda: world.check(page, "access-conflict"))

    fill(page, {"Policy document": policy(allow("s3:PutObject"))})
    store.admin_request("POST", "policies/delete", {"name": "shared"})
    button(page, "Save").click()
    button(page, "Save my version").click()
    expect(field(page, "Their version")).to_have_count(0)
    equal(read()["Statement"], [allow("s3:PutObject")], "a draft outlives the policy's deletion")


def two_administrators_of_a_tenant_edit_one_policy(world):
    _, tenant, page = open_as_tenant(world, "access")
    iam, text = tenant.iam, policy(allow("s3:GetObject"))
    arn = iam.create_policy(PolicyName="shared", Path="/team/", PolicyDocument=text)["Policy"]["Arn"]

    def write(document):
        iam.create_policy_version(PolicyArn=arn, PolicyDocument=document, SetAsDefault=True)

    def read():
        version = iam.get_policy(PolicyArn=arn)["Policy"]["DefaultVersionId"]
        return iam.get_policy_version(PolicyArn=arn, VersionId=version)["PolicyVersion"]["Document"]

    write(text)
    write(text)
    link(page, "Policies").click()
    link(page, "shared").click()
    edit_against_rival(page, "Policy document", allow("s3:*"), write, read)
    fill(page, {"Policy document": text})
    button(page, "Save").click()
    shows(page, "version v1 must be deleted")
    finish(page)
    expect(button(page, "Discard changes")).to_have_count(0)
    equal(read(), json.loads(text), "the sixth version")
    act(page, "Delete")
    equal(outcome(iam.get_policy, PolicyArn=arn), "NoSuchEntity", "a policy is deleted with its versions")

    member(tenant, "analyst", allow("s3:GetObject"))
    inline = {"UserName": "analyst", "PolicyName": "own"}
    world.go(page, "access/users/analyst/policies/own")
    edit_against_rival(page, "Policy document", allow("s3:*"), lambda document: iam.put_user_policy(**inline, PolicyDocument=document),
                       lambda: iam.get_user_policy(**inline)["PolicyDocument"])


def simulate(page, fields, *texts):
    fill(page, fields)
    button(page, "Simulate").click()
    for text in texts:
        shows(page, text)


def the_simulator_shows_the_statement_that_decided(world):
    store = world.server(disks=1)
    for view, owner in (("access", root_of(store)), ("tenant", new_tenant(store))):
        bucket, iam = f"{view}-lake", owner.iam
        arn = f"arn:aws:s3:::{bucket}"
        owner.s3.create_bucket(Bucket=bucket)
        owner.s3.put_bucket_policy(Bucket=bucket, Policy=policy(*(deny("s3:GetObject", f"{arn}/{sid}/*", Principal="*", Sid=sid)
                                                                  for sid in ("Old", "Payroll"))))
        # Three policies have the name "own".
        member(owner, "analyst", allow("s3:ListBucket", Sid="Reports", Condition={"StringLike": {"s3:prefix": "reports/*"}}))
        managed = iam.create_policy(PolicyName="own", PolicyDocument=policy(allow("s3:*Object", Sid="Managed")))["Policy"]["Arn"]
        iam.attach_user_policy(UserName="analyst", PolicyArn=managed)
        iam.create_group(GroupName="staff")
        iam.add_user_to_group(GroupName="staff", UserName="analyst")
        iam.put_group_policy(GroupName="staff", PolicyName="own",
                             PolicyDocument=policy(allow("s3:GetBucketAcl"), deny("s3:Delete*", Sid="Keep")))

        page = world.open(store, f"access/simulator?user=analyst&action=s3:GetObject&resource={arn}/a", keys_of(owner))
        shows(page, '"Sid": "Managed"')
        simulate(page, {"Resource": f"{bucket}/Payroll/{MARKUP}"}, "Statement 2 of the policy of the bucket", '"Sid": "Payroll"')
        simulate(page, {"Action": "s3:DeleteObject", "Resource": f"{bucket}/a"}, "of the group “staff” denies this", '"Sid": "Keep"')
        world.check(page, f"{view}-simulator")
        simulate(page, {"Action": "s3:ListBucket", "Resource": bucket}, "allows it", "Denied")
        page.get_by_text("Conditions", exact=True).click()
        simulate(page, {"Condition keys": "s3:prefix=reports/"}, "Allowed", '"Sid": "Reports"')
        iam.put_user_permissions_boundary(UserName="analyst", PermissionsBoundary=managed)
        simulate(page, {}, "Denied", "permissions boundary")
        simulate(page, {"Who": "nobody"})
        expect(page.get_by_role("alert")).to_contain_text("nobody")


def an_account_is_created_limited_suspended_and_deleted(world):
    store, _, page = open_as_root(world, "access/accounts?create=1")
    submit(page, {"Name": "research", "Display name": MARKUP})
    tenant = take_key(page, store)
    tenant.s3.create_bucket(Bucket="lake")
    equal(put(tenant, "lake"), "ok", "the administrator")
    act(page, "Edit Quota", {"Size limit": "1.5", "Object limit": "4"})
    shows(page, "of 1.5 GiB")
    equal(store.admin_request("GET", "quotas/account", query="name=research")["quotas"][0]["max_objects"], 4, "the quota")
    shows(page, MARKUP_SHOWN)
    world.check(page, "access-account")
    act(page, "Edit Quota", {"Size limit": "", "Object limit": ""})
    shows(page, "The account can use all free space")
    act_from_menu(page, "Suspend")
    equal(put(tenant, "lake"), "InvalidAccessKeyId", "a suspended account")
    choose(page, "Resume")
    shows_state(page, "Active")
    equal(put(tenant, "lake"), "ok", "a resumed account")
    choose(page, "Delete")
    shows(page, "1 bucket will stay")
    finish(page, {"Type “research” to confirm": "research"})
    equal([row["name"] for row in store.admin_request("GET", "accounts")["accounts"]], ["root"], "accounts")


def start_issuer(world):
    issuer = world.cleanup.enter_context(MockIssuer())
    world.cleanup.callback(issuer.shutdown)
    return issuer


def providers_are_managed_with_a_mock_issuer(world):
    issuer = start_issuer(world)
    store, root, page = open_as_root(world, "access/providers?create=1")

    def stored():
        return store.admin_request("GET", "idps/show", query="name=company")

    submit(page, {"Name": "company"})
    fill(dialog(page), {"Issuer URL": issuer.url, "Client IDs": CLIENT, "Client ID of this console": CLIENT, "Client secret": "mock"})
    world.check(page, "access-add-provider")
    page.get_by_text("More settings").click()
    finish(page, {"Other settings as JSON": '{"timeout": "20"}'})
    act(page, "Attach policy", {"Group name": MARKUP, "Policy": "readonly"})
    equal(stored()["mappings"], [{"group": MARKUP, "policies": ["readonly"]}], "the mapping")
    with page.expect_request(lambda request: "idps/set" in request.url) as sent:
        act(page, "Edit settings", {"Claim with the groups": "teams"})
    equal(json.loads(sent.value.post_data)["settings"], {"groups-claim": "teams"}, "the secret is not replaced by its placeholder")
    equal([stored()["settings"][name] for name in ("timeout", "groups-claim")], ["20", "teams"], "settings")
    button(page, "Run test").click()
    shows(page, "6 signing keys")
    world.check(page, "access-provider")

    world.go(page, "access/roles?create=1")
    finish(page, {"Name": "job", "Who may assume the role": "A workload with an OpenID Connect token", "Identity provider": "company",
                  "Subject": "nightly"})
    role = {"RoleArn": store.admin_request("GET", "roles/show", query="name=job")["arn"], "RoleSessionName": "job"}
    equal([outcome(root.sts.assume_role_with_web_identity, **role, WebIdentityToken=issuer.token(sub=subject))
           for subject in ("nightly", "other")], ["ok", "AccessDenied"], "the role trusts one subject")
    world.go(page, "access/providers/company")
    act(page, "Detach readonly")
    act_from_menu(page, "Disable")
    equal((stored()["mappings"], stored()["state"]), ([], "disabled"), "the provider")
    act_from_menu(page, "Remove")

    link(page, "Add provider").click()
    page.get_by_label("LDAP or Active Directory").check()
    submit(page, {"Name": "company"})
    finish(page, {"Server URLs": f"ldap://{issuer.name}", "User search base": "ou=people"})  # Nothing connects to it.
    act(page, "Attach policy", {"Group DN": "CN=Analysts", "Policy": "readonly"})
    equal((stored()["type"], len(stored()["mappings"])), ("ldap", 1), "a directory")
    act_from_menu(page, "Remove")

    page = world.open(store, "access/providers?create=1", keys_of(new_tenant(store)))
    finish(page, {"Issuer URL": f"https://{issuer.name}/staff", "Client IDs": "one, two"})
    act(page, "Edit settings", {"Client IDs": "two,three"})
    equal([row["settings"]["client-id"] for row in store.admin_request("GET", "idps")["providers"]], ["two,three"], "the tenant's provider")
    act_from_menu(page, "Remove")
    equal(store.admin_request("GET", "idps")["providers"], [], "providers")


def manage_kms_key(world, store, owner, page, view):
    finish(page, {"Alias": "reports", "Description": MARKUP})
    kms = owner.client("kms")
    key = kms.describe_key(KeyId="alias/reports")["KeyMetadata"]["KeyId"]

    def stored(*names):
        return [store.admin_request("GET", "kms/keys/show", query=f"name={key}")[name] for name in names]

    owner.s3.create_bucket(Bucket="plain")
    owner.s3.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
    encrypted, held = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": key}, {"ObjectLockLegalHoldStatus": "ON"}
    retained = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": "2099-01-01T00:00:00Z"}
    for options in [encrypted | held, held, *[encrypted] * 50, encrypted | retained]:  # A tenant's count takes two pages.
        owner.s3.put_object(Bucket="vault", Key="report", Body=b"x", **options)

    act(page, "Rotate now")
    act_from_menu(page, "Automatic rotation", {"Days between rotations": "100"})
    act_from_menu(page, "Add alias", {"Alias": "finance"})
    act(page, "Remove alias/reports")
    equal(stored("versions", "rotate_days", "aliases"), [2, 100, ["alias/finance"]], "the key")
    edit_against_rival(page, "Key policy", allow("kms:*", Principal={"AWS": f"arn:aws:iam::{account_of(owner)}:root"}),
                       lambda text: kms.put_key_policy(KeyId=key, PolicyName="default", Policy=text), lambda: json.loads(*stored("policy")))
    world.check(page, f"{view}-kms-key")
    choose(page, "Disable")
    shows(page, "This key protects 2 locked versions")
    expect(button(page, "Disable key")).to_be_disabled()
    finish(page, {"Type “finance” to confirm": "finance"})
    equal(stored("state"), ["disabled"], "the state")
    choose(page, "Delete")
    fill(dialog(page), {"Type “finance” to confirm": "finance"})
    if view == "tenant":
        shows(page, "cannot be examined while its key is disabled")
        expect(button(page, "Schedule deletion")).to_be_disabled()
        field(page, "Continue without the full count").check()
    else:
        shows(page, "This key protects 2 locked versions")
    world.check(page, f"{view}-kms-delete")
    finish(page)
    equal(stored("state"), ["pending-deletion"], "the state")
    button(page, "Cancel deletion").click()
    button(page, "Enable").click()
    shows_state(page, "Active")
    equal(stored("state"), ["enabled"], "the key is back")
    link(page, "KMS keys").click()
    expect(link(page, "finance")).to_be_visible()


def an_operator_sees_locked_versions_before_a_kms_key_goes(world):
    store, root, page = open_as_root(world, "access/kms?create=1")
    manage_kms_key(world, store, root, page, "access")
    before = store.admin_request("GET", "kms")["cluster_key"]["generation"]
    act(page, "Rotate")
    equal(store.admin_request("GET", "kms")["cluster_key"]["generation"], before + 1, "the cluster key")
    world.check(page, "access-kms")


def a_tenant_sees_locked_versions_before_a_kms_key_goes(world):
    manage_kms_key(world, *open_as_tenant(world, "access/kms?create=1"), "tenant")


def an_operator_who_may_only_read_is_offered_no_change(world):
    store = world.server(disks=1)
    new_tenant(store)
    new_user(store, "n" * 64, account="research", policy="readwrite")
    page = world.open(store, "access", keys_of(new_user(store, "on-call", account="root", policy="cairn/OnCall")))
    for tab in ("Groups", "Roles", "Policies", "Access keys", "Accounts", "Identity providers", "Users"):
        link(page, tab).click()
        expect(link(page, tab)).to_have_attribute("aria-current", "page")
        world.check(page, f"access-list-{tab.split()[-1].lower()}")
        expect(page.locator("main :is(.button-primary, [role=alert], [aria-haspopup])")).to_have_count(0)
    expect(link(page, "KMS keys")).to_have_count(0)
    link(page, "research").click()
    expect(button(page, "Copy access key")).to_be_visible()
    expect(page.locator("main .card .button:not([aria-label^=Copy])")).to_have_count(0)
    button(page, "Actions").click()
    expect(page.get_by_role("menuitem")).to_have_text(["End sessions"])


def users_make_and_revoke_their_own_keys(world):
    store, root, page = open_as_root(world, "keys")
    root.s3.create_bucket(Bucket="lake")
    button(page, "Create access key").click()
    submit(page)
    equal(put(take_key(page, store), "lake"), "ok", "a further key of root")

    analyst = member(root, "analyst", allow("s3:*", "arn:aws:s3:::lake/*"))
    world.go(page, "access/users/analyst/grant")
    button(page, "Own keys").click()
    button(page, "Grant access").click()
    expect(link(page, "own-keys")).to_be_visible()
    page = world.open(store, "keys", keys_of(analyst))
    expect(page.get_by_role("link", name="Access", exact=True)).to_have_count(0)
    button(page, "Create access key").click()
    page.get_by_label("Only one bucket or folder").check()
    fill(dialog(page), {"Name": MARKUP, "Expires": "In 7 days", "Bucket": "lake", "Folder": "inbox"})
    world.check(page, "keys-create")
    submit(page)
    key = take_key(page, store)
    menu = f"Actions for {key.access}"
    equal((put(key, "lake", "inbox/a"), put(key, "lake")), ("ok", "AccessDenied"), "a restricted key")
    shows(page, MARKUP_SHOWN)
    shows(page, "in 7 days")
    world.check(page, "keys")
    act_from_menu(page, "Disable", menu=menu)
    equal(put(key, "lake", "inbox/a"), "InvalidAccessKeyId", "a disabled key")
    choose(page, "Enable", menu)
    shows(page, "The key was enabled")
    restricted = world.open(store, "keys", keys_of(key))
    shows(restricted, "You cannot create keys")
    expect(button(restricted, "Create access key")).to_have_count(0)
    act_from_menu(page, "Revoke", menu=menu)
    equal(put(key, "lake", "inbox/a"), "InvalidAccessKeyId", "a revoked key")
    choose(page, "Revoke", f"Actions for {analyst.access}")
    shows(page, "You signed in with this key")


def a_user_of_a_mock_issuer_makes_a_key_that_expires(world):
    store = world.server(disks=1)
    root_of(store).s3.create_bucket(Bucket="lake")
    store.admin_request("POST", "policies", {"name": "own-keys", "policy": policy(allow("cairn:OwnKeyWrite"))})
    store.admin_request("POST", "idps", {"name": "company", "type": "oidc", "settings": {
        "url": start_issuer(world).url, "client-id": CLIENT, "console-client": CLIENT, "policy": "readwrite,own-keys", "key-days": "10"}})
    page = world.visit(f"{store.console_url}#/keys")
    button(page, "Continue with company").click()
    button(page, "Create access key").click()
    submit(page, {"Expires": "In 10 days, the longest allowed"})
    key = take_key(page, store)
    equal(put(key, "lake"), "ok", "the key")
    shows(page, "in 10 days")
    act_from_menu(page, "Revoke", menu=f"Actions for {key.access}")
    equal(put(key, "lake"), "InvalidAccessKeyId", "a revoked key")


if __name__ == "__main__":
    run_cases("console_access", [
        an_application_gets_a_key_in_the_buckets_account, an_operator_manages_identities, a_tenant_manages_identities,
        two_operators_edit_one_policy, two_administrators_of_a_tenant_edit_one_policy, the_simulator_shows_the_statement_that_decided,
        an_account_is_created_limited_suspended_and_deleted, providers_are_managed_with_a_mock_issuer,
        an_operator_sees_locked_versions_before_a_kms_key_goes, a_tenant_sees_locked_versions_before_a_kms_key_goes,
        an_operator_who_may_only_read_is_offered_no_change, users_make_and_revoke_their_own_keys,
        a_user_of_a_mock_issuer_makes_a_key_that_expires])
