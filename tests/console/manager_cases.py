#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The everyday tasks of the Files page, each as root, as a tenant's administrator and as a user with one prefix."""
import dataclasses
import datetime
import functools
import time
import zipfile
from pathlib import Path
from typing import Any

from tests.console.api_world import Admin
from tests.console.console_client import Console, fetch
from tests.console.console_world import VIEWPORTS, World, equal, expect, run_cases, until
from tests.console.files_page import BUCKET, button, choose, dialog, downloaded, link, names, pick, picture, uploads, with_bucket
from tests.console.files_roles import HOME, Role, for_each_role, prefix_statements, role_of, tenant_of
from tests.harness.s3http import S3
from tests.iam.iam_world import allow, member, policy, root_of
from tests.replication.replica_world import replicate, rule, status, versioned

# A listing of 60,000 keys whose sizes grow. With `window.holdAt`, the page that begins there never arrives.
MOCK_LISTING = """() => {
    const real = window.fetch;
    window.fetch = async (url, options) => {
        if (!url.includes("prefix=many")) return real(url, options);
        const first = Number(url.match(/(?:start-after=many%2F|continuation-token=)(\\d+)/)?.[1] ?? -1) + 1;
        if (first === window.holdAt) await new Promise((_, reject) => options.signal.addEventListener("abort", reject));
        const row = (_, at) => `<Contents><Key>many/${String(first + at).padStart(5, "0")}</Key><Size>${first + at}</Size></Contents>`;
        const more = `<IsTruncated>${first < 59000}</IsTruncated><NextContinuationToken>${first + 999}</NextContinuationToken>`;
        return new Response(`<Page>${more}${Array.from({length: 1000}, row).join("")}</Page>`);
    };
}"""


def row(page: Any, name: str) -> Any:
    return page.get_by_role("row").filter(has=link(page, name))


def local_file(store: Any, name: str, size: int = 1) -> Path:
    path = Path(store.base, name)
    path.write_bytes(bytes(size))
    return path


@for_each_role
def names_are_found_and_sizes_added_up(role: Role) -> None:
    role.put({"Invoice-March.pdf": bytes(10), "2040/invoices/": b"", "2040/invoices/april.pdf": bytes(2048), "2040/march/a": bytes(1024),
              "photos/cafe\u0301.jpg": bytes(5)})
    page = role.open()
    button(page, "Calculate the size of photos").click()
    expect(row(page, "photos")).to_contain_text("5 B")
    role.check(page, "files-sizes")
    button(page, "Calculate sizes").click()
    expect(page.locator(".files-total")).to_have_text("3 KiB in 4 files")
    expect(row(page, "2040")).to_contain_text("3 KiB")
    button(page, "Size").click()
    expect(names(page)).to_have_text(["photos", "2040", "Invoice-March.pdf"])
    for text, found in (("MARCH", ["2040/march", "Invoice-March.pdf"]), ("café", ["photos/cafe\u0301.jpg"]),
                        ("es/apr", ["2040/invoices/april.pdf"]), ("nothing", []), ("CAFE", ["photos/cafe\u0301.jpg"]),
                        ("*.pdf", ["Invoice-March.pdf", "2040/invoices/april.pdf"]), ("invoice", ["2040/invoices", "Invoice-March.pdf"])):
        page.get_by_label("Search by name").fill(text)
        expect(names(page)).to_have_text(found)
    expect(page.locator(".files-count")).to_have_text("2 matches among 5 files")
    role.check(page, "files-search")
    link(page, "2040/invoices").click()
    expect(names(page)).to_have_text(["april.pdf"])


@for_each_role
def a_folder_of_several_pages_is_sorted_and_downloaded(role: Role) -> None:
    s3 = S3("127.0.0.1", role.store.port, role.owner.access, role.owner.secret)
    for number in range(1100):
        equal(s3.put(role.bucket, f"{HOME}log-{number:04}", bytes(number == 1050)).status, 200)
    page = role.open()
    for _ in range(2):
        button(page, "Size").click()
    expect(names(page).first).to_have_text("log-1050")
    expect(page.locator(".files-count")).to_have_text("1,100 items")
    page.get_by_label("Select all").click()
    page.get_by_label("Select log-1050").click()
    equal(len(zipfile.ZipFile(downloaded(page, button(page, "Download").click)[1]).namelist()), 1099)


def a_search_of_a_mock_listing_can_be_stopped(world: World) -> None:
    """The listing is a mock in the page. `make bench-console` searches a real one."""
    store = world.server(disks=1)
    with_bucket(store)
    page = world.open(store, "files")
    page.evaluate(MOCK_LISTING)
    page.evaluate("window.holdAt = 2000")
    world.go(page, f"files/{BUCKET}/many?search=777")
    count = page.locator(".files-count")
    expect(names(page).first).to_have_text("00777")
    world.check(page, "files-searching")
    button(page, "Stop").click()
    expect(count).to_contain_text("stopped early")
    expect(names(page)).to_have_text(["00777", "01777"])
    page.evaluate("window.holdAt = -1")
    button(page, "Start again").click()
    expect(count).to_have_text(f"{sum('777' in f'{number:05}' for number in range(60000))} matches among 60,000 files")
    page.get_by_label("Search by name").fill("")
    expect(count).to_contain_text("items so far")
    button(page, "Size").click()
    expect(count).to_have_text("The first 50,000 of 60,000 items")
    button(page, "Size").click()
    expect(names(page).first).to_have_text("59999")


@for_each_role
def a_selection_is_one_archive_that_says_what_it_lacks(role: Role) -> None:
    files = {"a+b &name=%41\né": b"odd", "deeds/one": b"1", "deeds/deep/two": b"2", "gone": b"3", "left out": b"4"}
    role.put(files)
    page = role.open()
    page.get_by_label("Select all").click()
    page.get_by_label("Select left out").click()
    with page.expect_response(lambda response: "GetArchiveOutcome" in (response.request.post_data or "") and "finished" in response.text()):
        name, path = downloaded(page, button(page, "Download").click)
    with zipfile.ZipFile(path) as archive:
        equal((name, [archive.read(entry) for entry in archive.namelist()]), ("team.zip", [b"odd", b"2", b"1", b"3"]))
    equal(page.get_by_role("dialog").count() + page.get_by_role("alert").count(), 0, "messages about a complete archive")
    role.owner.s3.delete_object(Bucket=role.bucket, Key=f"{HOME}gone")
    downloaded(page, button(page, "Download").click)
    expect(dialog(page, "team.zip is incomplete")).to_contain_text("It lacks 1 of 4 files")
    role.check(page, "files-archive-incomplete")
    button(page, "OK").click()
    role.owner.s3.put_bucket_policy(Bucket=role.bucket, Policy=policy(
        allow("s3:GetObject", f"arn:aws:s3:::{role.bucket}/{HOME}deeds/deep/*", Effect="Deny", Principal="*")))
    downloaded(page, lambda: choose(page, "Actions for deeds", "Download"))
    expect(dialog(page, "deeds.zip is incomplete")).to_contain_text("AccessDenied")


@for_each_role
def metadata_is_edited(role: Role) -> None:
    kept = {"ContentLanguage": "de", "ServerSideEncryption": "AES256", "StorageClass": "STANDARD_IA"}
    role.put({"page": b"<p>"}, ContentType="text/plain", ContentDisposition="inline", Metadata={"old": "x", "stage": "draft"},
             Tagging="team=legal", **kept)
    page = role.open()
    link(page, "page").click()
    button(page, "Edit metadata").click()
    form = dialog(page, "Edit metadata")
    for label, text in {"Content type": "text/html", "Cache control": "public, max-age=60", "Content disposition": "",
                        "Key of entry 1": "the author", "Value of entry 1": "Zoë 日本"}.items():
        form.get_by_label(label).fill(text)
    button(form, "Save metadata").click()
    expect(form.get_by_role("alert")).to_contain_text("“the author” cannot be a key")
    form.get_by_label("Key of entry 1").fill("Author")
    role.check(page, "files-metadata")
    button(form, "Save metadata").click()
    expect(page.get_by_role("definition").filter(has_text="Zoë 日本")).to_be_visible()
    head = role.head("page")
    wanted = kept | {"ContentType": "text/html", "CacheControl": "public, max-age=60", "ContentDisposition": None}
    equal({field: head.get(field) for field in wanted}, wanted)
    equal((sorted(head["Metadata"]), role.tags("page"), role.files()), (["author", "stage"], {"team": "legal"}, {"page": b"<p>"}))

    button(page, "Edit metadata").click()
    form.get_by_label("Content type").fill("text/x-stale")
    role.put({"page": b"newer"})
    button(form, "Save metadata").click()
    expect(form.get_by_role("alert")).to_contain_text("Someone else has changed this file")
    equal(role.files(), {"page": b"newer"})


def editing_metadata_keeps_the_acl_and_the_lock(world: World) -> None:
    role = role_of(world, world.server(disks=1), "tenant")
    role.keep_versions()
    role.owner.s3.put_object_lock_configuration(Bucket=role.bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    tomorrow = datetime.datetime.now(datetime.UTC).replace(microsecond=0) + datetime.timedelta(days=1)
    lock = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": tomorrow, "ObjectLockLegalHoldStatus": "ON"}
    role.put({"logo": b"logo"}, ACL="public-read", **lock)
    page = role.open()
    link(page, "logo").click()
    button(page, "Edit metadata").click()
    page.get_by_label("Content type").fill("image/png")
    button(page, "Save metadata").click()
    expect(page.get_by_text("The metadata was saved.")).to_be_visible()
    equal({field: role.head("logo").get(field) for field in lock}, lock)
    equal(fetch(page.get_by_label("Public URL").input_value()).headers["Content-Type"], "image/png")


@for_each_role
def uploads_store_only_what_was_chosen(role: Role) -> None:
    page = role.open(has_files=False)
    pick(page, [local_file(role.store, "small"), local_file(role.store, "large", 17 << 20)])
    expect(uploads(page)).to_contain_text("Uploaded 2 files")
    equal([role.head(name).get("CacheControl") for name in ("small", "large")], [None, None])

    role.owner.s3.put_bucket_policy(Bucket=role.bucket, Policy=policy(
        allow("s3:PutObject", f"arn:aws:s3:::{role.bucket}/*", Effect="Deny", Principal="*",
              Condition={"StringNotEquals": {"s3:x-amz-server-side-encryption": "AES256"}})))
    pick(page, [local_file(role.store, "small 2"), local_file(role.store, "large 2", 17 << 20)])
    expect(uploads(page)).to_contain_text("2 files failed")
    role.check(page, "files-upload-refused")
    button(uploads(page), "Upload options").click()
    page.get_by_label("Encryption").select_option("AES256")
    page.get_by_label("Storage class").fill("STANDARD_IA")
    page.get_by_label("Cache control").fill("max-age=60")
    role.check(page, "files-upload-options")
    button(page, "Save and retry").click()
    expect(uploads(page)).to_contain_text("Uploaded 2 files")
    for head in (role.head("small 2"), role.head("large 2")):
        equal((head["ServerSideEncryption"], head["StorageClass"], head["CacheControl"]), ("AES256", "STANDARD_IA", "max-age=60"))
    page.reload()
    button(page, "New folder").click()
    page.get_by_label("Folder name").fill("drafts")
    page.keyboard.press("Enter")
    expect(page.get_by_text("This folder is empty")).to_be_visible()


@for_each_role
def a_deleted_folder_is_restored(role: Role) -> None:
    role.keep_versions()
    role.put({"deeds/a": b"first", "deeds/long gone": b"gone", "live/kept": b"kept", "live/lost": b"lost"})
    files = {"deeds/a": b"second", "deeds/deep/er/b": b"b"}
    role.put(files, Metadata={"stage": "draft"})
    for name in ("deeds/long gone", "live/lost"):
        role.owner.s3.delete_object(Bucket=role.bucket, Key=HOME + name)
    moment = int(time.time()) + 2  # Deletions in adjacent seconds count as one.
    until("the moment has passed", lambda: time.time() > moment + 0.01)
    page = role.open()
    choose(page, "Actions for deeds", "Delete")
    button(dialog(page, "Delete"), "Delete").click()
    expect(names(page)).to_have_text(["live"])
    page.get_by_label("Show deleted").click()
    expect(row(page, "deeds")).to_contain_text("Deleted")
    expect(row(page, "live")).not_to_contain_text("Deleted")
    choose(page, "Actions for deeds", "Restore")
    form = dialog(page, "Restore deeds")
    expect(form).to_contain_text("2 files (7 B)")
    form.get_by_label("Files to restore").select_option(label="All deleted files (3 files)")
    expect(form).to_contain_text("3 files (11 B)")
    form.get_by_label("Files to restore").select_option(label="The last deletion (2 files)")
    expect(form).to_contain_text("2 files (7 B)")
    role.check(page, "files-restore-folder")
    button(form, "Restore").click()
    expect(page.get_by_text("Restored 2 files.")).to_be_visible()
    expect(row(page, "deeds")).not_to_contain_text("Deleted")
    equal((role.files(), role.head("deeds/a")["Metadata"]), (files | {"live/kept": b"kept"}, {"stage": "draft"}))
    choose(page, "Actions for live", "Restore")
    button(dialog(page, "Restore live"), "Restore").click()
    expect(page.get_by_text("Restored 1 file.")).to_be_visible()


def versions_of(role: Role) -> list[tuple[str, str, Any]]:
    listed = role.owner.s3.list_object_versions(Bucket=role.bucket)
    return [(each["Key"], each["VersionId"], each["LastModified"]) for each in listed["Versions"] + listed.get("DeleteMarkers", [])]


def delete_row(page: Any, name: str) -> None:
    choose(page, f"Actions for {name}", "Delete")
    button(dialog(page, "Delete"), "Delete").click()


@for_each_role
def a_restore_takes_no_quota_or_checks_it_first(role: Role) -> None:
    role.keep_versions()
    files = {f"deeds/{number}": bytes(100 << 10) for number in range(10)}
    role.put(files)
    role.store.ask("quota", "set", "bucket", role.bucket, "--size", "1500KiB")
    before = versions_of(role)
    page = role.open()
    delete_row(page, "deeds")
    expect(page.get_by_text("All files here are deleted")).to_be_visible()
    role.check(page, "files-all-deleted")
    if role.name == "member":
        button(page, "Undo").click()
        expect(dialog(page, "Undo the deletion")).to_contain_text("The quota has no room for copies of 10 files")
        button(page, "Done").click()
    link(page, "Show deleted files").click()
    choose(page, "Actions for deeds", "Restore")
    form = dialog(page, "Restore deeds")
    if role.name == "member":
        expect(form).to_contain_text("The quota has no room")
        expect(button(form, "Restore")).to_be_disabled()
        role.check(page, "files-restore-no-room")
        equal(role.files(), {}, "no part of the folder was copied")
        return
    button(form, "Restore").click()
    expect(page.get_by_text("Restored 10 files.")).to_be_visible()
    equal((role.files(), versions_of(role)), (files, before))


@for_each_role
def undo_restores_exactly_its_deletion(role: Role) -> None:
    role.keep_versions()
    role.owner.s3.put_object_lock_configuration(Bucket=role.bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    role.put(dict.fromkeys(["deeds/a\n&b", "deeds/c & ", "deeds/earlier", "deeds/newer", "deeds/twice"], b"old"))
    role.put({"deeds/held": b"old"}, ObjectLockLegalHoldStatus="ON")
    held = {"Bucket": role.bucket, "Key": f"{HOME}deeds/held", "VersionId": role.head("deeds/held")["VersionId"]}
    page = role.open()
    role.owner.s3.delete_object(Bucket=role.bucket, Key=f"{HOME}deeds/earlier")
    delete_row(page, "deeds")
    expect(page.get_by_text("Deleted 5 files.")).to_be_visible()
    role.put({"deeds/newer": b"new"})
    role.owner.s3.delete_object(Bucket=role.bucket, Key=f"{HOME}deeds/twice")
    button(page, "Undo").click()
    expect(dialog(page, "Undo the deletion").locator("td")).to_contain_text(["newer", "A newer version", "twice", "deleted it too"])
    role.check(page, "files-undo-left")
    equal(role.files(), {"deeds/a\n&b": b"old", "deeds/c & ": b"old", "deeds/held": b"old", "deeds/newer": b"new"})
    equal(role.owner.s3.get_object_legal_hold(**held)["LegalHold"]["Status"], "ON")


def a_deletion_that_destroys_offers_no_undo(world: World) -> None:
    role = role_of(world, world.server(disks=1), "tenant")
    role.put({"plain": b"1", "suspended": b"2"})
    page = role.open()
    delete_row(page, "plain")
    expect(names(page)).to_have_text(["suspended"])
    role.owner.s3.put_bucket_versioning(Bucket=role.bucket, VersioningConfiguration={"Status": "Suspended"})
    delete_row(page, "suspended")
    expect(names(page)).to_have_count(0)
    expect(page.get_by_text("Deleted 1 file.").last).to_be_visible()
    equal(button(page, "Undo").count(), 0)


def a_restore_never_removes_a_new_file_with_its_markers_id(world: World) -> None:
    role = role_of(world, world.server(disks=1), "tenant")
    role.keep_versions()
    role.put({"plan": b"old", "other": b""})
    role.owner.s3.put_bucket_versioning(Bucket=role.bucket, VersioningConfiguration={"Status": "Suspended"})
    role.owner.s3.delete_object(Bucket=role.bucket, Key=f"{HOME}plan")
    page = role.open()

    def write_first(route: Any) -> None:
        if route.request.method in ("PUT", "DELETE"):
            role.put({"plan": b"new"})
        route.fallback()

    page.route(lambda url: "api/s3?" in url, write_first)
    page.get_by_label("Show deleted").click()
    choose(page, "Actions for plan", "Restore")
    expect(dialog(page, "Restore plan")).to_contain_text("A newer version")
    equal(role.files()["plan"], b"new")


def a_restored_file_returns_to_its_replica(world: World) -> None:
    store, far = world.server(disks=1), world.server(disks=1)
    there = root_of(far).s3
    versioned(there)
    store.ask("remote", "add", "far", f"http://127.0.0.1:{far.port}", f"access-key={far.keys[0]}", f"secret-key={far.keys[1]}")
    role = role_of(world, store, "root")
    role.keep_versions()
    deny = allow("s3:GetReplicationConfiguration", Effect="Deny")
    blind = dataclasses.replace(role, user=member(role.owner, "blind", allow("s3:*"), deny))
    everything = rule("far", everything=True)
    only_markers = everything.replace(status("DeleteReplication", True), "")

    def is_there(name: str) -> bool:
        return there.list_objects_v2(Bucket="bucket", Prefix=HOME + name)["KeyCount"] == 1

    for name, who, text, copies in (("a", role, only_markers, 1), ("b", blind, only_markers, 1), ("c", role, everything, 0)):
        replicate(store.s3(), text, bucket=role.bucket)
        role.put({name: b"1"})
        until("the file is replicated", functools.partial(is_there, name))
        before = len(versions_of(role))
        page = who.open()
        delete_row(page, name)
        until("the deletion is replicated", lambda name=name: not is_there(name))
        button(page, "Undo").click()
        expect(page.get_by_text("Restored 1 file.")).to_be_visible()
        until(f"{name} is back at the replica", functools.partial(is_there, name))
        equal(len(versions_of(role)), before + 2 * copies, "a copy leaves the marker")
        world.contexts.pop().close()


def pictures_have_thumbnails_and_neighbors(world: World) -> None:
    store = world.server(disks=1)
    photos = {f"photo-{number:03}.png": picture(120, 80, number) for number in range(100)}
    with_bucket(store, {"a-fake.png": b"text", "a-large.png": picture() + bytes(8 << 20), "a-vast.png": picture(8000, 7000)} | photos)
    page = world.open(store, "files")
    fetched: list[str] = []
    page.on("request", lambda request: fetched.append(request.url.rpartition("/")[2]) if request.url.endswith(".png") else None)
    world.go(page, f"files/{BUCKET}")
    expect(row(page, "photo-005.png").locator("img")).to_be_visible()
    world.check(page, "files-thumbnails")
    equal([row(page, name).locator("img").count() for name in ("a-fake.png", "a-large.png", "a-vast.png")], [0, 0, 0])
    equal([name in fetched for name in ("a-vast.png", "a-large.png", "photo-099.png")], [True, False, False], "what was downloaded")
    link(page, "photo-000.png").click()
    button(page, "Next file").click()
    expect(page.get_by_alt_text("Preview of photo-001.png")).to_be_visible()
    world.check(page, "files-next")
    page.keyboard.press("ArrowRight")
    expect(dialog(page, "photo-002.png")).to_be_visible()
    button(page, "Previous file").click()
    expect(dialog(page, "photo-001.png")).to_be_visible()


def a_search_result_keeps_its_name_on_a_phone(world: World) -> None:
    store = world.server(disks=1)
    with_bucket(store, {"holidays of the family/summer of 2040/Switzerland/Zürich.txt": b"1"})
    page = world.open(store, f"files/{BUCKET}?search=zurich")
    expect(names(page)).to_have_count(1)
    world.check(page, "files-search-long")
    page.set_viewport_size(VIEWPORTS["phone"])
    expect(page.get_by_text("Zürich.txt", exact=True)).to_be_in_viewport(ratio=1)


def the_compression_saving_is_shown(world: World) -> None:
    store = world.server(disks=1)
    s3 = with_bucket(store)
    page = world.open(store, f"buckets/{BUCKET}")
    expect(page.get_by_text("Private", exact=True)).to_be_visible()
    Admin(store.admin_port, root_of(store)).call("buckets/compression", {"bucket": BUCKET, "compression": "on"})
    s3.put(BUCKET, "log", b"the same line again\n" * 200_000)
    page.reload()
    expect(page.get_by_text("Compression saves")).to_contain_text("of 3.8 MiB")
    world.check(page, "bucket-saving")
    for route in (f"files/{BUCKET}?key=log", "usage"):
        world.go(page, route)
        expect(page.get_by_role("heading", name="log" if "key" in route else "Usage and cost")).to_be_visible()
        expect(page.get_by_text("Saved by compression")).to_be_visible()
        world.check(page, f"{route[:5]}-saving")


def a_rename_warns_of_links_and_dead_ones_are_explained(world: World) -> None:
    store = world.server(disks=1)
    with_bucket(store, {"apple.txt": b"apple", "pear.txt": b"pear"})
    root = Console(store.console_url, {"access_key": store.keys[0], "secret_key": store.keys[1]}).session()
    moved, revoked, _ = (root.call("CreateShareLink", Bucket=BUCKET, Key=key) for key in ("apple.txt", "pear.txt", "pear.txt"))
    root.call("RevokeShareLink", LinkId=revoked["id"])
    page = world.open(store, f"files/{BUCKET}")
    choose(page, "Actions for apple.txt", "Rename")
    expect(page.get_by_text("1 of your share links will stop working")).to_be_visible()
    world.check(page, "files-rename-shared")
    page.keyboard.type("Äpfel\n")
    expect(link(page, "Äpfel.txt")).to_be_visible()
    world.go(page, "links")
    expect(page.get_by_role("row").filter(has_text="Does not work")).to_contain_text([f"{BUCKET}/apple.txt"])
    world.check(page, "links-dead")
    for dead, cause in ((moved, "renamed, moved or deleted"), (revoked, "was revoked")):
        page.goto(dead["url"])
        expect(page.locator("body")).to_contain_text(cause)
        equal(fetch(dead["url"], headers={"Accept": "text/html, */*"}).headers["Content-Type"], "application/xml", "for a program")


def a_user_changes_the_password(world: World) -> None:
    store = world.server(disks=1)
    Admin(store.admin_port, root_of(store)).call("users", {"name": "ann", "access_key": "ann", "secret_key": "chosen-by-admin"})
    page = world.open(store, "keys", keys=("ann", "chosen-by-admin"))
    page.get_by_role("button", name="Your account").click()
    page.get_by_role("menuitem", name="Change password").click()
    form = dialog(page, "Change password")
    for old, repeated, error in (("chosen-by-admin", "her-own-typo", "differ"), ("a-wrong-guess", "her-own-secret", "is wrong"),
                                 ("chosen-by-admin", "her-own-secret", None)):
        for label, text in {"Current password": old, "New password": "her-own-secret", "Repeat the new password": repeated}.items():
            form.get_by_label(label, exact=True).fill(text)
        if not error:
            world.check(page, "password")
            page.set_viewport_size(VIEWPORTS["phone"])
        button(form, "Change password").click()
        if error:
            expect(form.get_by_role("alert")).to_contain_text(error)
    expect(page.get_by_text("Your password was changed.")).to_be_visible()
    page.reload()
    expect(page.get_by_role("heading", name="My access keys")).to_be_visible()
    equal(store.s3("ann", "chosen-by-admin").request("GET", "/").code, "SignatureDoesNotMatch")


@for_each_role
def public_files_are_marked(role: Role) -> None:
    role.put({"www/a b+é.txt": b"page", "private": b"private"})
    role.put({"logo": b"logo"}, ACL="public-read")
    role.owner.s3.put_bucket_policy(Bucket=role.bucket, Policy=policy(
        allow("s3:GetObject", f"arn:aws:s3:::{role.bucket}/{HOME}www/*", Principal="*")))
    page = role.open()
    marked = page.get_by_role("row").filter(has=page.get_by_text("Public", exact=True)).get_by_role("link")
    expect(marked).to_have_text(["www", "logo"])
    role.check(page, "files-public")
    link(page, "www").click()
    expect(page.locator(".page-header")).to_contain_text("Public")
    link(page, "a b+é.txt").click()
    equal(fetch(page.get_by_label("Public URL").input_value()).body, b"page")
    role.check(page, "files-public-url")
    role.world.go(page, f"files/{role.bucket}/{HOME}")
    expect(marked).to_have_text(["www", "logo"])
    role.owner.s3.put_public_access_block(Bucket=role.bucket, PublicAccessBlockConfiguration={"IgnorePublicAcls": True})
    button(page, "Refresh").click()
    expect(marked).to_have_text(["www"])


def users_land_where_they_may_work(world: World) -> None:
    store = world.server(disks=1)
    with_bucket(store, {"welcome": b"hello"})
    acme = tenant_of(store, "acme")
    for bucket in ("books", "drop", "hidden"):
        acme.s3.create_bucket(Bucket=bucket)
    acme.s3.put_object(Bucket="books", Key=f"{HOME}ledger")

    keys = store.ask("bucket", "allow", BUCKET, "--user", "clerk", "--read", "--write", "--endpoint", store.url)
    expect(names(world.open(store, keys=(keys["access_key"], keys["secret_key"])))).to_have_text(["welcome"])

    page = world.open(store, "buckets/books/access", keys=(acme.access, acme.secret))
    page.get_by_role("button", name="Give an application access").click()
    page.get_by_role("dialog").get_by_role("textbox").first.fill("app")
    page.keyboard.press("Enter")
    keys = [page.get_by_label(label, exact=True).input_value() for label in ("Access key", "Secret key")]
    expect(names(world.open(store, keys=keys))).to_have_text(["team"])

    analyst = member(acme, "analyst", *prefix_statements("books"), allow("s3:PutObject", "arn:aws:s3:::drop/inbox/*"))
    page = world.open(store, keys=(analyst.access, analyst.secret))
    places = page.get_by_role("table", name="Your folders").get_by_role("link")
    expect(places).to_have_text(["books/team", "drop/inbox"])
    world.check(page, "files-places")
    link(page, "drop/inbox").click()
    expect(page.get_by_text("You can upload files here")).to_be_visible()
    world.check(page, "files-upload-only")
    pick(page, local_file(store, "report"))
    expect(uploads(page)).to_contain_text("Uploaded 1 file")
    world.go(page, "files/books")
    expect(places).to_have_text(["books/team"])
    world.check(page, "files-part-of-bucket")
    places.click()
    expect(names(page)).to_have_text(["ledger"])


if __name__ == "__main__":
    run_cases("console_manager", [
        names_are_found_and_sizes_added_up, a_folder_of_several_pages_is_sorted_and_downloaded, a_search_of_a_mock_listing_can_be_stopped,
        a_selection_is_one_archive_that_says_what_it_lacks, metadata_is_edited, editing_metadata_keeps_the_acl_and_the_lock,
        uploads_store_only_what_was_chosen, a_deleted_folder_is_restored, public_files_are_marked, users_land_where_they_may_work,
        a_restore_takes_no_quota_or_checks_it_first, undo_restores_exactly_its_deletion, a_deletion_that_destroys_offers_no_undo,
        pictures_have_thumbnails_and_neighbors, a_search_result_keeps_its_name_on_a_phone, the_compression_saving_is_shown,
        a_rename_warns_of_links_and_dead_ones_are_explained, a_user_changes_the_password,
        a_restore_never_removes_a_new_file_with_its_markers_id, a_restored_file_returns_to_its_replica])
