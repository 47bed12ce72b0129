#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The migration page in a browser, with a second Cairn as the source. One case writes an archive in the form of MinIO's export.

    tests/console/migration_cases.py [CASE...]
"""
import io
import json
import zipfile

from tests.console.console_world import equal, expect, run_cases
from tests.harness.s3http import S3


def button(scope, name):
    return scope.get_by_role("button", name=name, exact=True)


def user_archive():
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        files = {"users": {"backup": {"secretKey": "backup-secret", "status": "enabled"}}, "policies": {}, "groups": {}, "svcaccts": {},
                 "user_mappings": {"backup": {"version": 1, "policy": "reader"}}, "group_mappings": {}}
        files["policies"]["reader"] = {"Statement": [{"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::*"]}]}
        for name, content in files.items():
            archive.writestr(f"iam-assets/{name}.json", json.dumps(content))
    return {"name": "old-iam-info.zip", "mimeType": "application/zip", "buffer": packed.getvalue()}


def show_plan(page, source):
    page.get_by_role("link", name="Plan a migration").click()
    button(page, "New remote").click()
    dialog = page.get_by_role("dialog")
    for label, value in (("Name", "old"), ("URL", f"http://127.0.0.1:{source.s3().port}"), ("Access key", source.access),
                         ("Secret key", source.secret)):
        dialog.get_by_label(label, exact=True).fill(value)
    expect(dialog.get_by_label("Accounts that may use it")).to_have_value("root")
    button(dialog, "Add remote").click()
    expect(dialog).to_have_count(0)
    button(page, "Show plan").click()


def plan_and_start(world, page, source):
    show_plan(page, source)
    expect(page.get_by_text("The data fits")).to_be_visible()
    expect(page.get_by_role("checkbox", name="taken")).to_be_disabled()
    expect(button(page, "Migrate 2 buckets")).to_be_disabled()
    page.get_by_label("Migrate without what cannot be carried over").check()
    page.get_by_label("Start paused").check()
    world.check(page, "migration-plan")
    button(page, "Migrate 2 buckets").click()


def copy_and_finish(world, page, source):
    row = page.get_by_role("row").filter(has_text="photos")
    button(row, "Resume").click()
    button(row, "Verify").click()
    source.s3().put("photos", "late", b"late")
    button(page, "Start comparison").click()
    expect(page.get_by_text("1 version differs from the source")).to_be_visible()
    world.check(page, "migration-list")
    row.get_by_role("link").click()
    expect(page.get_by_role("dialog")).to_contain_text("photos,late,")
    page.keyboard.press("Escape")
    for scope, name in ((row, "Copy again"), (row, "Verify"), (page, "Start comparison"), (row, "Finish")):
        button(scope, name).click()
    expect(page.get_by_role("dialog")).to_contain_text("Not proved")
    source.s3().request("DELETE", "/photos/first")
    button(page, "Finish migration").click()
    expect(page.get_by_role("dialog")).to_contain_text("The migration was not finished: 1 version differs")
    world.check(page, "migration-finish")
    button(page, "Cancel").click()
    expect(row).to_contain_text("Differs")
    button(page, "Actions for photos").click()
    page.get_by_role("menuitem", name="Copy and prune").click()
    page.get_by_label("to confirm").fill("photos")
    for scope, name in ((page, "Copy and prune"), (row, "Verify"), (page, "Start comparison"), (row, "Finish"), (page, "Finish migration")):
        button(scope, name).click()
    expect(row).to_contain_text("Finished")
    button(page, "Actions for site").click()
    page.get_by_role("menuitem", name="Abandon").click()
    page.get_by_label("to confirm").fill("site")
    button(page, "Abandon migration").click()
    expect(page.get_by_role("row").filter(has_text="site")).to_contain_text("Abandoned")


def a_store_moves_in(world):
    source, store = world.server(), world.server()
    for bucket in ("photos", "site", "taken"):
        source.s3().make_bucket(bucket)
        source.s3().put(bucket, "first", bytes(50_000))
    source.s3().request("PUT", "/site", "acl", headers={"x-amz-acl": "public-read"})
    store.s3().make_bucket("taken")
    page = world.open(store, "migration")
    plan_and_start(world, page, source)
    copy_and_finish(world, page, source)

    page.get_by_role("link", name="Import users").click()
    page.get_by_label("Archive").set_input_files(user_archive())
    world.check(page, "migration-archive")
    button(page, "Preview import").click()
    expect(page.get_by_role("row").filter(has_text="backup")).to_contain_text("New")
    equal(store.admin_request("GET", "users")["users"], [], "users after the preview")
    world.check(page, "migration-users")
    button(page, "Import 2 items").click()
    expect(page.get_by_text("The import created 2 items")).to_be_visible()
    equal(S3("127.0.0.1", store.s3().port, "backup", "backup-secret").get("photos", "late").body, b"late", "a read with the old keys")


def a_count_that_does_not_advance_stops(world):
    """The count's answers are a mock, of a source whose two pages lead to each other."""
    def answer(route):
        counts = dict.fromkeys(("objects", "versions", "bytes", "archived", "unusable_ids"), 0)
        route.fulfill(json={**counts, "next": "b" if "after=a" in route.request.url else "a"})
    source = world.server()
    source.s3().make_bucket("photos")
    page = world.open(world.server(), "migration")
    page.route(lambda url: "migrations/count" in url, answer)
    show_plan(page, source)
    expect(page.get_by_text("The source's listing of photos does not advance.")).to_be_visible()


run_cases("console_migration", [a_store_moves_in, a_count_that_does_not_advance_stops])
