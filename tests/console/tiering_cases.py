#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Storage classes, archived files and their cost in a browser, with a second Cairn as the remote.

    tests/console/tiering_cases.py [CASE...]
"""
from tests.console.console_world import expect, run_cases
from tests.console.files_page import BUCKET, button, choose, dialog, link, with_bucket
from tests.harness.waiting import until


def add_classes(world, page):
    button(page, "Add local class").click()
    form = dialog(page, "Add local class")
    form.get_by_label("Name").fill("COPIES")
    form.get_by_label("Erasure scheme").fill("1+1")
    button(form, "Save class").click()
    expect(page.get_by_role("row", name="COPIES")).to_contain_text("1+1")

    button(page, "Add remote class").click()
    form = dialog(page, "Add remote class")
    form.get_by_label("Name", exact=True).fill("COPIES")
    expect(form).to_contain_text("already exists")
    for label, value in (("Name", "COLD"), ("Bucket", "absent"), ("Price per GiB-month", "730000")):
        form.get_by_label(label, exact=True).fill(value)
    form.get_by_label("Remote", exact=True).select_option("far")
    form.get_by_label("Archive").check()
    button(form, "Test and save").click()
    expect(form).to_contain_text("NoSuchBucket")
    world.check(page, "classes-add")
    form.get_by_label("Bucket").fill("tier")
    button(form, "Test and save").click()
    expect(page.get_by_role("row", name="COLD")).to_contain_text("After a restore")


def restore_file(world, page):
    world.go(page, f"files/{BUCKET}?key=notes.txt&tab=shards")
    expect(page.get_by_role("table", name="Pieces at a remote")).to_contain_text("tier/")
    world.check(page, "file-tiered")
    link(dialog(page, "notes.txt"), "Overview").click()
    expect(page.get_by_text("This file is archived")).to_be_visible()
    expect(button(dialog(page, "notes.txt"), "Download")).to_be_disabled()
    world.check(page, "file-archived")
    button(page, "Restore").click()
    button(dialog(page, "Restore from the archive"), "Restore").click()
    expect(page.get_by_text("It can be read until")).to_be_visible()
    expect(page.get_by_text("an archived line").first).to_be_visible()
    expect(button(dialog(page, "notes.txt"), "Download")).to_be_enabled()


def a_file_is_archived_and_restored(world):
    store, remote = world.server(), world.server()
    remote.s3().make_bucket("tier")
    with_bucket(store, {"notes.txt": b"an archived line\n" * 10_000})
    store.admin_request("POST", "remotes",
                        {"name": "far", "settings": {"url": f"http://127.0.0.1:{remote.s3().port}", "access-key": remote.access,
                                                                "secret-key": remote.secret}})
    page = world.open(store, "cluster/classes")
    add_classes(world, page)
    store.admin_request("POST", "jobs", {"kind": "change-class", "source": {"bucket": BUCKET}, "class": "COLD"})
    until("the file has moved", lambda: store.admin_request("GET", "classes")["classes"][-1]["versions"] == 1)
    expect(page.get_by_role("row", name="COLD")).to_contain_text("KiB")
    world.check(page, "classes")
    choose(page, "Actions for COLD", "Remove")
    button(page, "Remove class").click()
    expect(page.get_by_role("dialog")).to_contain_text("holds data at its remote")
    button(page, "Cancel").click()

    world.go(page, "usage")
    expect(page.get_by_role("columnheader", name="At remotes")).to_be_visible()
    expect(page.get_by_role("row", name=BUCKET).last).to_contain_text(f"{store.admin_request('GET', 'usage')['usage'][0]['cost']:.2f}")
    world.check(page, "usage-tiered")
    restore_file(world, page)


run_cases("console_tiering", [a_file_is_archived_and_restored])
