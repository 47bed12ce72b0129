#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What root, a tenant's administrator and a user with one prefix see of an account's storage in the console."""
from types import SimpleNamespace

from tests.console.access_steps import (MARKUP, act, act_from_menu, button, choose, dialog, field, fill, finish, keys_of, link, new_tenant,
                                        new_user, put, shows, submit, take_key)
from tests.console.console_world import equal, expect, run_cases, until
from tests.iam.iam_world import allow, member, outcome, policy

MIB = 1 << 20
PHOTOS = {"Bucket": "photos"}


def research(world):
    """A tenant with the buckets photos and logs, its user ann who has only photos/ann/, and another account."""
    store = world.server(disks=1)
    owner = new_tenant(store)
    for bucket in ("photos", "logs"):
        owner.s3.create_bucket(Bucket=bucket)
    for key in ("ann/a", "hr/pay", "www/index.html"):
        owner.s3.put_object(**PHOTOS, Key=key, Body=b"x" * 1024)
    store.s3().make_bucket("roots-own")
    ann = member(owner, "ann", allow("s3:*", "arn:aws:s3:::photos/ann/*"), allow("s3:ListAllMyBuckets"),
                 allow(["s3:ListBucket", "s3:ListBucketMultipartUploads"], "arn:aws:s3:::photos",
                       Condition={"StringLike": {"s3:prefix": "ann/*"}}))
    return SimpleNamespace(store=store, owner=owner, ann=ann, admins={"root": store.keys, "tenant": keys_of(owner)})


def stat(page, label):
    return page.locator(".stat", has=page.get_by_text(label, exact=True)).locator(".stat-value")


def row(page, text):
    return page.get_by_role("row").filter(has_text=text)


def anonymous_status(store, key):
    return store.s3().raw(f"GET /photos/{key} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()).status


def begin_upload(caller, key, size):
    upload = caller.s3.create_multipart_upload(**PHOTOS, Key=key)["UploadId"]
    caller.s3.upload_part(**PHOTOS, Key=key, UploadId=upload, PartNumber=1, Body=b"x" * size)


def uploads(caller):
    return [upload["Key"] for upload in caller.s3.list_multipart_uploads(**PHOTOS).get("Uploads", [])]


def sizes_quotas_and_public_access_are_shown(world):
    it = research(world)
    it.store.admin_request("POST", "quotas", {"scope": "account", "name": "research", "max_bytes": 10 * MIB})
    it.owner.s3.put_bucket_policy(**PHOTOS, Policy=policy(allow("s3:GetObject", "arn:aws:s3:::photos/www/*", Principal="*")))
    begin_upload(it.owner, "big", 8 * MIB)
    for name, keys in it.admins.items():
        page = world.open(it.store, "buckets", keys)
        expect(row(page, "photos")).to_contain_text("Public")
        expect(row(page, "photos")).to_contain_text("3 KiB")
        expect(row(page, "logs")).to_contain_text("Private")
        world.check(page, f"tenant-buckets-{name}")
        link(page, "photos").click()
        expect(stat(page, "Objects")).to_have_text("3")
        for text in ("Public", "of 10 MiB", "This bucket has unfinished uploads"):
            shows(page, text)
        world.check(page, f"tenant-bucket-{name}")

    page.get_by_role("link", name="Usage", exact=True).click()
    expect(stat(page, "Size")).to_have_text("3 KiB")
    expect(stat(page, "Unfinished uploads")).to_have_text("8 MiB")
    expect(page.get_by_role("table", name="Buckets").get_by_role("link")).to_have_text(["photos", "logs"])
    world.check(page, "tenant-usage")

    page = world.open(it.store, "buckets", keys_of(it.ann))
    expect(page.get_by_role("columnheader")).to_contain_text(["Name", "Created"])
    expect(page.get_by_role("main")).not_to_contain_text("KiB")
    expect(page.get_by_role("link", name="Usage", exact=True)).to_have_count(0)
    link(page, "photos").click()
    expect(page.get_by_role("navigation", name="Bucket").get_by_role("link")).to_have_text(["Settings", "Uploads"])
    expect(page.get_by_role("main").get_by_role("heading", level=2)).to_have_text(["Connection"])
    expect(page.locator("main .stat, main .badge")).to_have_count(0)

    app = member(it.owner, "app", allow("s3:*", ["arn:aws:s3:::photos", "arn:aws:s3:::photos/*"]))
    page = world.open(it.store, "buckets", keys_of(app))
    expect(row(page, "photos")).to_contain_text("3 KiB")
    expect(row(page, "logs")).to_have_count(0)
    world.check(page, "tenant-one-bucket")


def unfinished_uploads_are_listed_and_aborted(world):
    it = research(world)
    for name, keys in it.admins.items():
        for key in ("one a+b", "two", MARKUP):
            begin_upload(it.owner, key, 2048)
        page = world.open(it.store, "buckets/photos/uploads", keys)
        expect(row(page, "one a+b")).to_contain_text("2 KiB")
        world.check(page, f"tenant-uploads-{name}")
        act(page, "Abort one a+b")
        equal(uploads(it.owner), [MARKUP, "two"], "after one was aborted")
        act(page, "Abort all shown")
        shows(page, "There are no unfinished uploads")
        equal(uploads(it.owner), [], "after all were aborted")

    begin_upload(it.owner, "hr/big", 1)
    begin_upload(it.ann, "ann/big", 1)
    page = world.open(it.store, "buckets/photos/uploads", keys_of(it.ann))
    expect(row(page, "ann/big")).to_be_visible()
    field(page, "Folder").fill("hr")
    button(page, "Show uploads").click()
    shows(page, "You may not list the unfinished uploads of this folder")
    field(page, "Folder").fill("/ann")
    button(page, "Show uploads").click()
    expect(row(page, "/big")).to_have_count(1)
    world.check(page, "tenant-uploads-prefix")
    act(page, "Abort ann/big")
    equal(uploads(it.owner), ["hr/big"], "what the user left")

    it.owner.s3.create_multipart_upload(Bucket="logs", Key="half")
    page = world.open(it.store, "files/logs", keys_of(it.owner))
    link(page, "unfinished uploads").click()
    expect(row(page, "half")).to_be_visible()


def publishing_a_folder_revives_no_grant(world):
    it = research(world)
    for name, keys in it.admins.items():
        clerk = new_user(it.store, name + "s-clerk", account="research")
        it.owner.s3.put_bucket_policy(**PHOTOS, Policy=policy(allow("s3:GetObject", "arn:aws:s3:::photos/hr/*",
                                                                    Principal={"AWS": clerk.keys["arn"]})))
        it.store.admin_request("POST", "users/delete", {"name": clerk.keys["name"]})
        clerk = new_user(it.store, clerk.keys["name"], account="research")
        page = world.open(it.store, "buckets/photos/access", keys)
        button(page, "Allow public downloads").click()
        fill(dialog(page), {"Folder": "/"})
        shows(page, "Enter the name of a folder")
        finish(page, {"Folder": "/www"})
        equal([anonymous_status(it.store, key) for key in ("www/index.html", "hr/pay")], [200, 403], "without keys")
        equal(outcome(clerk.s3.get_object, **PHOTOS, Key="hr/pay"), "AccessDenied", "the new holder of the name")
        world.go(page, f"access/users/{clerk.keys['name']}")
        expect(row(page, "photos/hr/*")).to_contain_text("earlier holder")


def a_users_page_shows_where_rights_come_from(world):
    it = research(world)
    it.owner.iam.create_group(GroupName="readers")
    it.owner.iam.attach_group_policy(GroupName="readers", PolicyArn="arn:aws:iam::aws:policy/readonly")
    for name, keys in it.admins.items():
        page = world.open(it.store, "buckets/photos/access", keys)
        button(page, "Give an application access").click()
        submit(page, {"User name": name + "s-app"})
        take_key(page, it.store)
        it.owner.iam.add_user_to_group(GroupName="readers", UserName=name + "s-app")
        world.go(page, f"access/users/{name}s-app")
        expect(page.get_by_role("table", name="Statements of bucket policies").get_by_role("link")).to_have_text(["photos"] * 2)
        expect(page.get_by_role("table", name="Policies of groups")).to_contain_text("readonly")
        world.check(page, f"tenant-rights-{name}")


def users_get_chosen_passwords_and_a_second_administrator_works(world):
    it = research(world)
    for name, keys in it.admins.items():
        page = world.open(it.store, "access/users?create=1", keys)
        dialog(page).get_by_label("An existing policy").check()
        dialog(page).get_by_label("Choose a password").check()
        fill(dialog(page), {"Name": name + "s-colleague", "Password": "short"})
        shows(page, "Use 8 to 128")
        fill(dialog(page), {"Password": "correct-horse"})
        field(dialog(page), "Policy").select_option("cairn/Administrator" if name == "root" else "arn:aws:iam::aws:policy/readwrite")
        world.check(page, f"tenant-password-{name}")
        submit(page)
        made = take_key(page, it.store)
        equal((made.secret, made.access == "roots-colleague"), ("correct-horse", name == "root"), "the keys")
    equal(put(made, "photos"), "ok", "the tenant's user")
    page = world.open(it.store, "access/accounts/research", ("roots-colleague", "correct-horse"))
    expect(page.get_by_role("navigation", name="Main").get_by_role("link", name="Cluster")).to_be_visible()
    act_from_menu(page, "Suspend")
    shows(page, "Suspended")


def suspending_pauses_lifecycle_rules_by_default(world):
    it = research(world)
    rule = {"ID": "old", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 30}}
    it.owner.s3.put_bucket_lifecycle_configuration(**PHOTOS, LifecycleConfiguration={"Rules": [rule]})
    page = world.open(it.store, "access/accounts/research")
    choose(page, "Suspend")
    world.check(page, "tenant-suspend")
    finish(page)
    shows(page, "Lifecycle rules paused")
    world.go(page, "buckets/photos/lifecycle")
    shows(page, "These rules are paused")
    world.check(page, "tenant-paused")
    world.go(page, "access/accounts/research")
    choose(page, "Resume")
    shows(page, "Active")
    choose(page, "Suspend")
    dialog(page).get_by_label("Pause its lifecycle rules").uncheck()
    finish(page)
    shows(page, "Lifecycle rules running")
    choose(page, "Pause lifecycle rules")
    shows(page, "Lifecycle rules paused")


def a_website_is_set_up_and_keeps_its_rules(world):
    it = research(world)
    rules = [{"Condition": {"KeyPrefixEquals": "old/"}, "Redirect": {"ReplaceKeyPrefixWith": "new/"}}]
    for name, keys in it.admins.items():
        page = world.open(it.store, "buckets/photos/website", keys)
        button(page, "Edit Website").click()
        dialog(page).get_by_label("Serve this bucket's files").check()
        world.check(page, f"tenant-website-form-{name}")
        finish(page)
        shows(page, "Visitors cannot read this bucket")
        index = {"IndexDocument": it.owner.s3.get_bucket_website(**PHOTOS)["IndexDocument"]}
        it.owner.s3.put_bucket_website(**PHOTOS, WebsiteConfiguration={**index, "RoutingRules": rules})
        act(page, "Edit Website", {"Error page": "404.html"})
        stored = it.owner.s3.get_bucket_website(**PHOTOS)
        equal([stored["IndexDocument"], stored["ErrorDocument"], stored["RoutingRules"]],
              [{"Suffix": "index.html"}, {"Key": "404.html"}, rules], "the website")
        world.check(page, f"tenant-website-{name}")
        button(page, "Edit Website").click()
        dialog(page).get_by_label("Redirect every request").check()
        finish(page, {"Host name": "example.org", "Protocol": "https"})
        shows(page, "https://example.org")
        button(page, "Edit Website").click()
        field(dialog(page), "Off").check()
        finish(page)
        equal(outcome(it.owner.s3.get_bucket_website, **PHOTOS), "NoSuchWebsiteConfiguration", "a website that is off")


def access_logs_and_inventories_are_set_up(world):
    it = research(world)
    for name, keys in it.admins.items():
        page = world.open(it.store, "buckets/photos/reports", keys)
        button(page, "Edit Access log").click()
        dialog(page).get_by_label("Log the requests").check()
        submit(page, {"Destination bucket": "roots-own"})
        expect(dialog(page).get_by_role("alert")).to_be_visible()
        finish(page, {"Destination bucket": "logs", "Destination prefix": "photos/"})
        equal(it.owner.s3.get_bucket_logging(**PHOTOS)["LoggingEnabled"]["TargetPrefix"], "photos/", "the access log")

        button(page, "Add inventory").click()
        fill(dialog(page), {"Name": name, "Destination bucket": "logs"})
        world.check(page, f"tenant-inventory-{name}")
        finish(page)
        until("the inventory is written",
              lambda name=name: it.owner.s3.list_objects_v2(Bucket="logs", Prefix=f"photos/{name}/")["KeyCount"])
        act_from_menu(page, "Edit", {"Format": "Parquet"}, f"Actions for {name}")
        stored = it.owner.s3.get_bucket_inventory_configuration(**PHOTOS, Id=name)["InventoryConfiguration"]
        equal(stored["Destination"]["S3BucketDestination"],
              {"AccountId": it.owner.keys["account"], "Bucket": "arn:aws:s3:::logs", "Format": "Parquet"}, "the destination")
        world.check(page, f"tenant-reports-{name}")
        button(page, "Add inventory").click()
        submit(page, {"Name": name, "Destination bucket": "logs"})
        shows(page, "already has an inventory of this name")
        button(dialog(page), "Cancel").click()

        act_from_menu(page, "Delete", menu=f"Actions for {name}")
        shows(page, "This bucket has no inventories")
        button(page, "Edit Access log").click()
        dialog(page).get_by_label("Log the requests").uncheck()
        finish(page)
        equal(it.owner.s3.get_bucket_logging(**PHOTOS).get("LoggingEnabled"), None, "an access log that is off")


run_cases("console_tenants", [
    sizes_quotas_and_public_access_are_shown, unfinished_uploads_are_listed_and_aborted, publishing_a_folder_revives_no_grant,
    a_users_page_shows_where_rights_come_from, users_get_chosen_passwords_and_a_second_administrator_works,
    suspending_pauses_lifecycle_rules_by_default, a_website_is_set_up_and_keeps_its_rules, access_logs_and_inventories_are_set_up])
