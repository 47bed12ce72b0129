#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The Files page: browsing, deleting, sharing, versions, locks and shards."""
import datetime
import json
import re
import shutil
import time
import urllib.request
import zipfile

from tests.console.console_world import equal, expect, run_cases, true, until
from tests.console.files_page import BUCKET, button, choose, dialog, downloaded, link, names, pick, uploads, with_bucket

MOCK_MILLION = """() => {
    const real = window.fetch;
    window.fetch = async (url, options) => {
        if (!url.includes("prefix=million")) return real(url, options);
        const first = Number(url.match(/start-after=million%2F(\\d+)/)?.[1] ?? -1) + 1;
        const row = (_, index) => `<Contents><Key>million/${String(first + index).padStart(6, "0")}</Key></Contents>`;
        return new Response(`<Page><IsTruncated>${first < 999000}</IsTruncated>${Array.from({length: 1000}, row).join("")}</Page>`);
    };
}"""
SCROLL_ROWS = """async (list, count) => {
    for (let row = 0; row < count; row += 4) {
        list.scrollTop += 4 * list.querySelector("tbody tr").offsetHeight;
        await new Promise(requestAnimationFrame);
    }
}"""


def delete_selection(page, is_typed=False):
    button(page, "Delete").click()
    if is_typed:
        page.get_by_label("Type “delete”").fill("delete")
    button(dialog(page, "Delete"), "Delete").click()


def read_link(url):
    return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url).read()


def a_new_user_makes_a_bucket_uploads_and_shares(world):
    page = world.open(world.server(disks=1))
    link(page, "Create your first bucket").click()
    page.get_by_label("Bucket name").fill(BUCKET)
    button(dialog(page, "Create a bucket"), "Create bucket").click()
    link(page, "Upload files").click()
    pick(page, {"name": "notes.txt", "mimeType": "text/plain", "buffer": b"hello"})
    expect(uploads(page)).to_contain_text("Uploaded 1 file")
    choose(page, "Actions for notes.txt", "Share")
    button(page, "Create link").click()
    equal(read_link(page.get_by_label("Link", exact=True).input_value()), b"hello")
    button(page, "Done").click()

    link(page, "Overview").click()
    expect(link(page, "Get an access key")).to_be_visible()
    expect(uploads(page)).to_be_hidden()


def files_are_found_downloaded_shared_and_deleted(world):
    store = world.server()
    files = {"budget.csv": b"a,b", "notes.txt": b"hello", "logo.png": bytes(48000), "trips/a.jpg": b"a", "trips/old/b.jpg": b"b"}
    s3 = with_bucket(store, files)
    page = world.open(store, "files")
    expect(link(page, BUCKET)).to_be_visible()
    world.check(page, "files-buckets")
    link(page, BUCKET).click()
    expect(names(page)).to_have_text(["trips", "budget.csv", "logo.png", "notes.txt"])
    world.check(page, "files-folder")
    button(page, "Size").click()
    expect(names(page)).to_have_text(["trips", "budget.csv", "notes.txt", "logo.png"])

    name, path = downloaded(page, lambda: choose(page, "Actions for notes.txt", "Download"))
    equal((name, path.read_bytes()), ("notes.txt", b"hello"))
    name, path = downloaded(page, lambda: choose(page, "Actions for trips", "Download"))
    equal((name, zipfile.ZipFile(path).namelist()), ("trips.zip", ["trips/a.jpg", "trips/old/b.jpg"]))
    equal(page.get_by_role("alert").count(), 0, "errors after downloads")

    choose(page, "Actions for notes.txt", "Share")
    page.get_by_label("Expires after").select_option(label="7 days")
    button(page, "Create link").click()
    url = page.get_by_label("Link", exact=True).input_value()
    true("X-Amz-Expires=604800" in url, url)
    equal(read_link(url), b"hello")
    world.check(page, "files-share")
    button(page, "Done").click()

    page.get_by_label("Select trips").click()
    page.get_by_label("Select notes.txt").click(modifiers=["Shift"])
    button(page, "Delete").click()
    question = dialog(page, "Delete 3 items?")
    expect(question).to_contain_text("4 files (10 B) will be deleted. This bucket does not keep versions")
    expect(button(question, "Delete")).to_be_disabled()
    world.check(page, "files-delete")
    button(question, "Cancel").click()
    delete_selection(page, is_typed=True)
    expect(names(page)).to_have_text(["logo.png"])

    button(page, "New folder").click()
    page.get_by_label("Folder name").fill("drafts")
    page.keyboard.press("Enter")
    expect(page.get_by_text("This folder is empty")).to_be_visible()
    world.check(page, "files-empty")
    equal(s3.list_all(BUCKET), ["drafts/", "logo.png"])
    world.go(page, "files/absent")
    expect(page.get_by_role("alert")).to_contain_text("This bucket does not exist")


def a_failed_download_leaves_the_console_open(world):
    store = world.server(disks=1)
    with_bucket(store, {"notes": b"hello"})
    page = world.open(store, f"files/{BUCKET}")
    page.route(lambda url: url.startswith(f"{store.url}/{BUCKET}"), lambda route: route.abort())  # a mock of a filtering proxy
    choose(page, "Actions for notes", "Download")
    expect(page.get_by_role("alert")).to_contain_text(f"The download did not start. Files come from {store.url}.")


def hostile_names_stay_text(world):
    store = world.server()
    shown = {name: name for name in ("<img src=x onerror=alert(1)>", "\"it's\" a+b %2F?#&", "..", "é" * 512)}
    shown |= {"photo\u202egnp.exe": "photo⟨U+202E⟩gnp.exe", "a\x01\nb": "a⟨U+0001⟩⟨U+000A⟩b"}
    s3 = with_bucket(store, {key: text.encode() for key, text in shown.items()} | {"/./deep": b"deep"})
    page = world.open(store, f"files/{BUCKET}")
    expect(names(page)).to_have_count(7)
    world.check(page, "files-hostile")
    for text in shown.values():
        link(page, text).click()
        expect(page.get_by_role("region", name="Preview")).to_have_text(text)
        equal(downloaded(page, button(page, "Download").click)[1].read_text(), text)
        if len(text) == 512:
            world.check(page, "files-long-name")
        page.keyboard.press("Escape")
    for name in ("/", ".", "deep"):
        link(page.get_by_role("table"), name).click()
    equal(downloaded(page, button(page, "Download").click)[1].read_text(), "deep")
    world.go(page, f"files/{BUCKET}")
    expect(names(page)).to_have_count(7)
    page.get_by_label("Select all").click()
    delete_selection(page, is_typed=True)
    expect(page.get_by_text("This bucket is empty")).to_be_visible()
    equal(s3.list_all(BUCKET), [])


def a_folder_of_several_pages_is_searched_and_emptied(world):
    store = world.server(disks=1)
    keys = [f"log-{number:04}" for number in range(1100)]
    # The first page ends with a folder.
    s3 = with_bucket(store, dict.fromkeys([*keys, "log-0998/a", "log-0998/b", "other"], b""), locked=True)
    page = world.open(store, f"files/{BUCKET}")
    button(page, "List all").click()
    expect(page.get_by_text("1,102 items", exact=True)).to_be_visible()
    page.get_by_label("Search by name").fill("log-105")
    button(page, "Starts with").click()
    expect(names(page)).to_have_text(keys[1050:1060])
    page.get_by_label("Search by name").fill("log")
    expect(page.get_by_text("1,000 items so far")).to_be_visible()
    names(page).first.press("End")
    expect(page.get_by_text("1,101 items", exact=True)).to_be_visible()
    page.get_by_label("Select all").click()
    delete_selection(page)
    expect(page.get_by_text("No name starts with this text")).to_be_visible()
    equal(s3.list_all(BUCKET), ["other"])

    page.get_by_label("Show deleted").click()
    button(page, "List all").click()
    expect(page.get_by_text("1,101 items", exact=True)).to_be_visible()
    page.get_by_label("Select all").click()
    button(page, "Delete").click()
    page.get_by_label("Permanently delete all versions").check()
    page.get_by_label("Type “delete”").fill("delete")
    button(dialog(page, "Delete everything that starts with log?"), "Delete").click()
    expect(page.get_by_text("No name starts with this text")).to_be_visible()
    equal(s3.request("GET", f"/{BUCKET}", "versions=").values("Key"), ["other"])


def every_row_of_a_mock_million_can_be_reached(world):
    """The listing is a mock in the page. `make bench-console` scrolls through a real one."""
    store = world.server(disks=1)
    with_bucket(store)
    page = world.open(store, "files")
    page.evaluate(MOCK_MILLION)
    world.go(page, f"files/{BUCKET}/million")
    button(page, "List all").click()
    for tenth in range(1, 10):
        expect(page.locator(".files-count")).to_have_text(re.compile(rf"^(1,000,000 items|[{tenth}-9]\d\d,000 items so far)$"))
    expect(page.locator(".files-count")).to_have_text("1,000,000 items")
    names(page).first.focus()
    for key, name in (("End", "999999"), ("ArrowUp", "999998"), ("Home", "000000")):
        page.keyboard.press(key)
        expect(link(page, name)).to_be_focused()
        expect(link(page, name)).to_be_in_viewport(ratio=1)
    page.locator(".files-scroller").evaluate("(list) => { list.scrollTop = (list.scrollHeight - list.clientHeight) / 2 }")
    middle = link(page, "500000")
    middle.hover()
    before = middle.bounding_box()["y"]
    # A busy Chromium drops some simulated wheel events. The list only listens to the scrolling that they cause.
    page.locator(".files-scroller").evaluate("(list) => list.scrollBy(0, 100)")
    until("a short scroll moves the rows pixel for pixel", lambda: abs(middle.bounding_box()["y"] - before + 100) <= 1)
    true(names(page).count() < 50, "only the rows near the view are drawn")

    page.locator(".files-scroller").evaluate(SCROLL_ROWS, 400)
    devtools = page.context.new_cdp_session(page)
    devtools.send("HeapProfiler.collectGarbage")
    nodes = devtools.send("Memory.getDOMCounters")["nodes"]
    true(nodes < 4000, f"rows that left the view are freed: {nodes} nodes remain, and a row has 20")


def versions_and_deleted_files_are_restored(world):
    store = world.server()
    key = "plan +1?.txt"
    s3 = with_bucket(store, locked=True)
    s3.put(BUCKET, key, b"first", {"x-amz-server-side-encryption": "AES256", "x-amz-meta-stage": "draft"})
    s3.put(BUCKET, key, b"second")
    s3.put(BUCKET, f"{key}.bak", b"other")
    page = world.open(store, f"files/{BUCKET}")
    choose(page, f"Actions for {key}", "Versions")
    rows = page.get_by_role("table", name="Versions").locator("tbody tr")
    button(page, "Restore").click()
    button(page, "Restore version").click()
    expect(rows).to_have_count(3)
    got = s3.get(BUCKET, key)
    equal((got.body, got.headers["x-amz-server-side-encryption"], got.headers["x-amz-meta-stage"]), (b"first", "AES256", "draft"))
    world.check(page, "files-versions")
    rows.nth(1).get_by_role("link").click()
    expect(page.get_by_role("region", name="Preview")).to_have_text("second")
    page.go_back()
    rows.nth(1).get_by_role("button", name="Actions").click()
    page.get_by_role("menuitem", name="Delete permanently").click()
    button(page, "Delete version").click()
    expect(rows).to_have_count(2)

    delete_selection(page)
    expect(names(page)).to_have_text([f"{key}.bak"])
    page.get_by_label("Show deleted").click()
    choose(page, f"Actions for {key}", "Restore")
    expect(page.get_by_text("Restored 1 file.")).to_be_visible()
    equal(s3.get(BUCKET, key).body, b"first")
    choose(page, f"Actions for {key}", "Delete")
    page.get_by_label("Permanently delete all versions").check()
    expect(dialog(page, "Delete")).to_contain_text("2 versions (10 B)")
    button(page, "Delete").click()
    expect(names(page)).to_have_text([f"{key}.bak"])
    equal(s3.request("GET", f"/{BUCKET}", "versions=").values("Key"), [f"{key}.bak"])


def a_folder_is_returned_to_a_moment(world):
    store = world.server()
    s3 = with_bucket(store, dict.fromkeys(["site/changed", "site/gone, a+b", "site/same", "outside"], b"old"), locked=True)
    moment = int(time.time()) + 1
    until("the moment has passed", lambda: time.time() > moment + 0.01)
    for key in ("site/changed", "site/new", "outside"):
        s3.put(BUCKET, key, b"new")
    s3.delete(BUCKET, "site/gone, a+b")
    page = world.open(store, f"files/{BUCKET}/site")
    choose(page, "Folder actions", "Undo changes")
    page.get_by_label("Return to").fill(f"{datetime.datetime.fromtimestamp(moment, datetime.UTC):%FT%T}".removesuffix(":00"))
    button(page, "Preview").click()
    changes = page.get_by_role("table", name="Changes").locator("td")
    expect(changes).to_have_text(["changed", "Restored", "gone, a+b", "Restored", "new", "Deleted"])
    equal(s3.get(BUCKET, "site/changed").body, b"new", "after the preview")
    world.check(page, "files-undo")
    button(page, "Undo changes").click()
    expect(names(page)).to_have_text(["changed", "gone, a+b", "same"])
    equal([s3.get(BUCKET, key).body for key in ("site/changed", "outside")], [b"old", b"new"])


def tags_and_locks_are_set(world):
    store = world.server()
    s3 = with_bucket(store, {"contract": b"signed"}, locked=True)
    page = world.open(store, f"files/{BUCKET}?key=contract&tab=tags")
    button(page, "Edit tags").click()
    page.get_by_label("Key of tag 1").fill("team")
    page.get_by_label("Value of tag 1").fill("legal")
    page.keyboard.press("Escape")
    button(page.get_by_role("dialog", name="Discard your changes?"), "Cancel").click()
    expect(page.get_by_label("Value of tag 1")).to_have_value("legal")
    s3.request("PUT", f"/{BUCKET}/contract", "tagging=", b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
    button(page, "Save tags").click()
    expect(page.get_by_role("alert")).to_contain_text("Someone else has changed the tags to: a=b")
    world.check(page, "files-tags")
    button(page, "Save tags").click()
    expect(page.get_by_role("definition")).to_have_text("legal")
    equal(s3.request("GET", f"/{BUCKET}/contract", "tagging=").values("Key"), ["team"])

    def lock():
        return [s3.stat(BUCKET, "contract").headers.get(f"x-amz-object-lock-{name}") for name in ("mode", "legal-hold")]

    link(page, "Retention").click()
    for name in ("Place hold", "Set retention", "Save"):
        button(page, name).click()
    until("the version is locked", lambda: lock() == ["GOVERNANCE", "ON"])
    expect(dialog(page, "Set retention")).to_be_hidden()
    world.check(page, "files-retention")
    for name in ("Release hold", "Release", "Remove", "Remove retention"):
        button(page, name).click()
    until("the version is free", lambda: lock() == [None, "OFF"])
    button(page, "Set retention").click()
    page.get_by_label("Compliance").check()
    button(page, "Save").click()
    page.get_by_label("Type “lock”").fill("lock")
    button(page, "Lock version").click()
    button(page, "Delete").click()
    page.get_by_label("Permanently delete all versions").check()
    button(dialog(page, "Delete"), "Delete").click()
    expect(page.get_by_role("alert")).to_contain_text("1 version could not be deleted")
    equal(link(page, "Why was this denied?").count(), 0, "links to the simulator, which knows nothing of locks")
    equal(lock(), ["COMPLIANCE", "OFF"])


def shards_are_drawn_on_their_disks(world):
    store = world.server()
    with_bucket(store, {"backup.tar": bytes(6 << 20), "tiny": b"x"})
    page = world.open(store, f"files/{BUCKET}?key=tiny&tab=shards")
    shards = page.get_by_role("list", name="Shards on disks").get_by_role("listitem")
    expect(shards.first).to_contain_text("In sync")
    world.go(page, f"files/{BUCKET}?key=backup.tar&tab=shards")
    expect(page.get_by_text("The file can survive the loss of 2 disks.")).to_be_visible()
    explained = store.admin_request("GET", "explain", query=f"bucket={BUCKET}&key=backup.tar")
    expect(shards).to_contain_text([shard["path"] for shard in explained["extents"][0]["shards"]])
    store.stop()
    shutil.rmtree(store.disks[-1])
    store.start()
    button(page, "Check again").click()
    expect(page.get_by_text("The file can survive the loss of 1 more disk.")).to_be_visible()
    expect(shards.filter(has_text="Verified")).to_have_count(5)
    world.check(page, "files-shards")


def a_cluster_takes_an_upload_and_names_its_nodes(world):
    store = world.cluster()
    with_bucket(store)
    page = world.open(store, f"files/{BUCKET}")
    pick(page, {"name": "backup.tar", "mimeType": "application/x-tar", "buffer": bytes(1 << 20)})
    link(page, "backup.tar").click()
    link(page, "Shards").click()
    explained = store.admin_request("GET", "explain", query=f"bucket={BUCKET}&key=backup.tar")
    expect(page.locator(".files-disk strong")).to_contain_text([shard["node"] for shard in explained["extents"][0]["shards"]])
    equal(downloaded(page, button(page, "Download").click)[1].stat().st_size, 1 << 20)


def a_user_with_one_folder_sees_what_is_allowed(world):
    store = world.server()
    with_bucket(store, {"team/report": b"text", "private/key": b"secret"})
    arn = f"arn:aws:s3:::{BUCKET}"
    statements = [{"Effect": "Allow", "Action": "s3:ListBucket", "Resource": arn, "Condition": {"StringLike": {"s3:prefix": "team/*"}}},
                  {"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject"], "Resource": f"{arn}/team/*"},
                  {"Effect": "Deny", "Action": "s3:PutObject", "Resource": f"{arn}/*.exe"}]
    user = store.admin_request("POST", "users", {"name": "analyst", "account": "root"})

    def grant(*more):
        policy = json.dumps({"Version": "2012-10-17", "Statement": [*statements, *more]})
        store.admin_request("POST", "policies", {"name": "team", "user": "analyst", "policy": policy})

    grant()
    page = world.open(store, "files", keys=(user["access_key"], user["secret_key"]))
    expect(names(page)).to_have_text(["report"])
    world.go(page, f"files/{BUCKET}/private")
    expect(page.get_by_text("This needs the permission s3:ListBucket.")).to_be_visible()
    world.check(page, "files-denied")
    expect(button(page, "Upload")).to_be_hidden()
    page.get_by_label("Bucket or folder").fill(f"{BUCKET}/team")
    button(page, "Open").click()
    expect(names(page)).to_have_text(["report"])
    world.go(page, "files")
    button(page, "Open by name").click()
    button(page, "Open").click()
    button(page, "Actions for report").click()
    expect(page.get_by_role("menuitem")).to_have_text(["Share", "Download", "Copy"])

    grant({"Effect": "Allow", "Action": "cairn:IdentityRead", "Resource": "*"})
    page.reload()
    pick(page, [{"name": name, "mimeType": "text/plain", "buffer": b"x"} for name in ("notes", "setup.exe")])
    expect(names(page)).to_have_text(["notes", "report"])
    link(uploads(page), "Why was this denied?").click()
    true("#/access/simulator?user=analyst&action=s3%3APutObject&resource=" in page.url and page.url.endswith("setup.exe"), page.url)


if __name__ == "__main__":
    run_cases("console_files", [
        a_new_user_makes_a_bucket_uploads_and_shares,
        files_are_found_downloaded_shared_and_deleted, hostile_names_stay_text, a_folder_of_several_pages_is_searched_and_emptied,
        every_row_of_a_mock_million_can_be_reached, versions_and_deleted_files_are_restored, a_folder_is_returned_to_a_moment,
        tags_and_locks_are_set, shards_are_drawn_on_their_disks, a_cluster_takes_an_upload_and_names_its_nodes,
        a_user_with_one_folder_sees_what_is_allowed, a_failed_download_leaves_the_console_open])
