#!/usr/bin/env -S PYTHONPATH=. /usr/bin/python3 -B
"""The everyday tasks of the Files page, each as root, as a tenant's administrator and as a user with one prefix."""
import datetime
import time
import zipfile
from pathlib import Path
from typing import Any

from tests.console.console_client import fetch
from tests.console.console_world import World, equal, expect, run_cases, until
from tests.console.files_page import BUCKET, button, choose, dialog, downloaded, link, names, pick, uploads, with_bucket
from tests.console.files_roles import HOME, Role, for_each_role, prefix_statements, role_of, tenant_of
from tests.harness.s3http import S3
from tests.iam.iam_world import allow, member, policy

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
                        ("es/apr", ["2040/invoices/april.pdf"]), ("nothing", []), ("invoice", ["2040/invoices", "Invoice-March.pdf"])):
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
    moment = int(time.time()) + 1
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
    expect(form).to_contain_text("3 files (11 B)")
    form.get_by_label("Only files deleted since").fill(f"{datetime.datetime.fromtimestamp(moment, datetime.UTC):%FT%T}".removesuffix(":00"))
    expect(form).to_contain_text("2 files (7 B)")
    role.check(page, "files-restore-folder")
    button(form, "Restore").click()
    expect(page.get_by_text("Restored 2 files.")).to_be_visible()
    expect(row(page, "deeds")).not_to_contain_text("Deleted")
    equal((role.files(), role.head("deeds/a")["Metadata"]), (files | {"live/kept": b"kept"}, {"stage": "draft"}))
    choose(page, "Actions for live", "Restore")
    button(dialog(page, "Restore live"), "Restore").click()
    expect(page.get_by_text("Restored 1 file.")).to_be_visible()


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
        uploads_store_only_what_was_chosen, a_deleted_folder_is_restored, public_files_are_marked, users_land_where_they_may_work])
