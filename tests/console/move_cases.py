#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Renaming, moving and copying in the Files page. Faults of the network are mocks in the browser; the server is real."""
import base64
import datetime
from collections.abc import Callable
from typing import Any

from tests.console.console_world import World, equal, expect, run_cases, true, until
from tests.console.files_page import BUCKET, button, choose, dialog, downloaded, link, names, with_bucket
from tests.console.files_roles import HOME, Role, for_each_role, role_of
from tests.harness.s3http import md5_base64

DRESSED = {"ContentType": "text/x-plan", "CacheControl": "max-age=60", "Metadata": {"stage": "draft"}, "Tagging": "team=legal",
           "ServerSideEncryption": "AES256"}


def is_dressed(role: Role, name: str, bucket: str | None = None) -> None:
    head = role.head(name, bucket)
    found = {field: head.get(field) for field in DRESSED} | {"Tagging": role.tags(name, bucket)}
    equal(found, DRESSED | {"Tagging": {"team": "legal"}}, name)


def submit(page: Any, kind: str, destination: str | None = None, name: str | None = None) -> None:
    form = dialog(page, kind)
    if destination is not None:
        form.get_by_label("Destination").fill(destination)
    if name is not None:
        form.get_by_label("Name", exact=True).fill(name)
    button(form, kind).click()


def act(page: Any, row: str, kind: str, destination: str | None = None, name: str | None = None) -> None:
    choose(page, f"Actions for {row}", kind)
    submit(page, kind, destination, name)


def leftovers(page: Any) -> Any:
    return page.get_by_role("table", name="Files that were not").locator("td")


def intercept(page: Any, is_wanted: Callable[[Any], bool], handle: Callable[[Any], None]) -> None:
    page.route(lambda url: "api/s3?" in url, lambda route: handle(route) if is_wanted(route.request) else route.fallback())


@for_each_role
def files_and_folders_are_renamed_moved_and_copied(role: Role) -> None:
    odd = "a+b %2F?#&\né"
    role.put({"plan.txt": b"plan", f"trips/{odd}": b"odd", "trips/old/b": b"b"}, **DRESSED)
    role.put({"notes": b"notes", "trips/": b"", "archive/": b""})
    page = role.open()
    choose(page, "Actions for plan.txt", "Rename")
    role.check(page, "files-rename")
    submit(page, "Rename", name="final.txt")
    expect(page.get_by_text("Renamed 1 file.")).to_be_visible()
    act(page, "trips", "Rename", name="travel")
    expect(names(page)).to_have_text(["archive", "travel", "final.txt", "notes"])
    act(page, "notes", "Copy", name="notes 2")
    expect(link(page, "notes 2")).to_be_visible()

    for name in ("travel", "final.txt"):
        page.get_by_label(f"Select {name}").click()
    role.check(page, "files-selection")
    button(page, "Move").click()
    expect(button(dialog(page, "Move"), "archive")).to_be_visible()
    role.check(page, "files-move")
    button(dialog(page, "Move"), "archive").click()
    submit(page, "Move")
    expect(names(page)).to_have_text(["archive", "notes", "notes 2"])
    archive = {"archive/": b"", "archive/final.txt": b"plan", "archive/travel/": b"", f"archive/travel/{odd}": b"odd",
               "archive/travel/old/b": b"b"}
    equal(role.files(), archive | {"notes": b"notes", "notes 2": b"notes"})
    is_dressed(role, "archive/final.txt")

    act(page, "notes", "Copy", f"s3://{role.other_bucket}/{HOME}")
    expect(dialog(page, "Copy")).to_be_hidden()
    act(page, "archive", "Move", f"{role.other_bucket}/{HOME}")
    expect(names(page)).to_have_text(["notes", "notes 2"])
    equal(role.files(role.other_bucket), archive | {"notes": b"notes"})
    is_dressed(role, f"archive/travel/{odd}", role.other_bucket)


@for_each_role
def nothing_is_replaced_unasked(role: Role) -> None:
    for target, bucket in ((f"{role.bucket}/{HOME}to", role.bucket), (f"{role.other_bucket}/{HOME}to", role.other_bucket)):
        role.put({"deeds/": b"", "deeds/free": b"new", "deeds/taken": b"new"})
        role.put({"to/deeds/": b"", "to/deeds/taken": b"old"}, bucket)
        page = role.open()
        choose(page, "Actions for deeds", "Move")
        page.get_by_label("Destination").fill(target)
        expect(page.get_by_text("the two will be merged")).to_be_visible()
        submit(page, "Move")
        expect(leftovers(page)).to_have_text([f"{HOME}deeds/taken", "The destination already has a file with this name."])
        equal((role.files()["deeds/taken"], role.files(bucket)["to/deeds/taken"]), (b"new", b"old"))
        role.check(page, "files-not-moved")
        button(page, "Replace 1 existing file").click()
        button(dialog(page, "Replace 1 file?"), "Replace").click()
        expect(names(page)).to_have_text(["to"])
        equal(role.files(bucket), {"to/deeds/": b"", "to/deeds/free": b"new", "to/deeds/taken": b"new"})


def impossible_moves_are_refused(world: World) -> None:
    role = role_of(world, world.server(disks=1), "member")
    files = {"a/a/a/x": b"deep", "a/a/x": b"middle", "b/x": b"b"}
    role.put(files)
    page, home = role.open(), f"{role.bucket}/{HOME}"
    act(page, "a", "Move")
    expect(page.get_by_text("This is where it already is")).to_be_visible()
    for destination, name, reason in ((f"{home}a/a", "a", "cannot be moved or copied into itself"), (home, "..", "cannot contain a slash"),
                                      (home, "n" * 1020, "at most 1,024 bytes"), ("absent", "a", "This bucket does not exist"),
                                      (f"{home}../b", "a", "name cannot be empty")):
        dialog(page, "Move").get_by_label("Destination").fill(destination)
        dialog(page, "Move").get_by_label("Name", exact=True).fill(name)
        expect(page.get_by_text(reason)).to_be_visible()
        submit(page, "Move")
    submit(page, "Move", f"{role.bucket}/private")
    expect(leftovers(page)).to_contain_text([f"{HOME}a/a/a/x", "permission", f"{HOME}a/a/x", "permission"])
    button(page, "Done").click()

    page.get_by_label("Search by name").fill("x")
    expect(names(page)).to_have_text(list(files))
    page.get_by_label("Select all").click()
    button(page, "Move").click()
    submit(page, "Move", f"{home}new")
    expect(page.get_by_text("Two of the selected items are named “x”")).to_be_visible()
    button(page, "Cancel").click()
    equal(role.files(), files)

    world.go(page, f"files/{home}a")
    expect(names(page)).to_have_text(["a"])
    act(page, "a", "Move", home)
    expect(leftovers(page)).to_contain_text([f"{HOME}a/a/a/x", "inside the selection"])
    equal(role.files(), {"a/a/a/x": b"deep", "a/x": b"middle", "b/x": b"b"})


def locks_quotas_and_keys_leave_files_in_place(world: World) -> None:
    role = role_of(world, world.server(disks=1), "tenant")
    role.keep_versions()
    role.owner.s3.put_object_lock_configuration(Bucket=role.bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    tomorrow = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
    key = role.owner.client("kms").create_key()["KeyMetadata"]["Arn"]
    role.put({"deeds/held": b"held"}, ObjectLockLegalHoldStatus="ON")
    role.put({"deeds/retained": b"retained"}, ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=tomorrow)
    role.put({"deeds/small": b"small", "deeds/vast": bytes(2 << 20)}, ServerSideEncryption="aws:kms", SSEKMSKeyId=key)
    role.store.ask("quota", "set", "bucket", role.other_bucket, "--size", "1MiB")
    page = role.open()
    act(page, "deeds", "Move", f"{role.other_bucket}/{HOME}")
    expect(leftovers(page)).to_contain_text(["held", "legal hold", "retained", "Retention", "vast", "quota"])
    equal((list(role.files()), role.files(role.other_bucket)), (["deeds/held", "deeds/retained", "deeds/vast"], {"deeds/small": b"small"}))
    equal(role.head("deeds/small", role.other_bucket)["SSEKMSKeyId"], key)
    with page.expect_download() as download:
        button(page, "Save the list").click()
    equal([line.split("\t")[0] for line in download.value.path().read_text().splitlines()], [HOME + name for name in role.files()])
    button(page, "Done").click()
    act(page, "deeds", "Rename", name="papers")
    expect(leftovers(page)).to_contain_text(["held", "legal hold", "retained", "Retention"])
    equal((list(role.files()), role.head("papers/vast")["SSEKMSKeyId"]), (["deeds/held", "deeds/retained", "papers/vast"], key))


def a_file_with_a_customer_key_is_renamed_but_not_copied(world: World) -> None:
    store, key = world.server(disks=1, args=["--trusted-proxies", "127.0.0.1"]), bytes(32)
    customer = "x-amz-server-side-encryption-customer"
    headers = {f"{customer}-algorithm": "AES256", f"{customer}-key": base64.b64encode(key).decode(), f"{customer}-key-md5": md5_base64(key),
               "x-forwarded-proto": "https"}
    s3 = with_bucket(store)
    equal(s3.put(BUCKET, "secret", b"text", headers).status, 200)
    page = world.open(store, f"files/{BUCKET}")
    act(page, "secret", "Rename", name="hidden")
    act(page, "hidden", "Copy", name="twin")
    expect(leftovers(page)).to_contain_text(["hidden", "SSE-C"])
    equal((s3.list_all(BUCKET), s3.get(BUCKET, "hidden", headers).body), (["hidden"], b"text"))


def a_source_that_changes_is_kept(world: World) -> None:
    role = role_of(world, world.server(disks=1), "member")
    role.put({"deeds/before-copy": b"old", "deeds/before-delete": b"old", "deeds/quiet": b"old"})
    page = role.open()

    def change(route: Any) -> None:
        role.put({f"deeds/{route.request.url.rpartition('/')[2]}": b"new"})
        route.fallback()

    steps = (("PUT", "before-copy"), ("DELETE", "before-delete"))
    intercept(page, lambda request: (request.method, request.url.rpartition("/")[2]) in steps, change)
    act(page, "deeds", "Move", f"{role.other_bucket}/{HOME}")
    expect(leftovers(page)).to_contain_text(["before-copy", "Someone changed it", "before-delete", "a copy of its earlier state"])
    equal(role.files(), {"deeds/before-copy": b"new", "deeds/before-delete": b"new"})
    equal(role.files(role.other_bucket), {"deeds/before-delete": b"old", "deeds/quiet": b"old"})


def an_interrupted_move_loses_nothing(world: World) -> None:
    role = role_of(world, world.server(disks=1), "member")
    files = {f"deeds/{number:02}": str(number).encode() for number in range(12)}
    role.put(files)
    page = role.open()
    held: list[Any] = []
    intercept(page, lambda request: request.method == "DELETE", lambda route: held.append(route))

    def move_until_held() -> None:
        act(page, "deeds", "Move", f"{role.other_bucket}/{HOME}")
        until("four files wait between their copy and their deletion", lambda: page.evaluate("1") and len(held) == 4)

    move_until_held()
    role.check(page, "files-moving")
    button(page, "Stop").click()
    while held:
        held.pop().fallback()
    expect(page.get_by_text("8 files were not moved")).to_be_visible()
    equal((list(role.files(role.other_bucket)), list(role.files())), (list(files)[:4], list(files)[4:]))
    button(page, "Done").click()

    move_until_held()
    page.route("**/api/**", lambda route: route.abort())
    for route in held:
        route.abort()
    page.close()
    equal((list(role.files(role.other_bucket)), list(role.files())), (list(files)[:8], list(files)[4:]), "after the tab was closed")

    page = role.open()
    act(page, "deeds", "Move", f"{role.other_bucket}/{HOME}")
    button(page, "Replace 4 existing files").click()
    button(dialog(page, "Replace 4 files?"), "Replace").click()
    expect(page.get_by_text("This folder is empty")).to_be_visible()
    equal(role.files(role.other_bucket), files)


def a_move_goes_on_in_the_background(world: World) -> None:
    role = role_of(world, world.server(disks=1), "member")
    role.put({f"deeds/{number}": b"new" for number in range(9)} | {"other": b"other"})
    role.put({"deeds/8": b"old"}, role.other_bucket)
    page = role.open()
    held: list[Any] = []
    intercept(page, lambda request: request.method == "DELETE" and request.url.endswith("deeds/0"), lambda route: held.append(route))
    act(page, "deeds", "Move", f"{role.other_bucket}/{HOME}")
    panel = page.get_by_role("region", name="Move deeds")
    expect(panel).to_contain_text("Moved 7 of 9 files")
    act(page, "other", "Rename", name="second")
    expect(page.get_by_role("region", name="Rename other")).to_contain_text("Waiting")
    role.check(page, "files-moves-waiting")
    link(page, "My access keys").click()
    expect(page.get_by_role("heading", name="My access keys")).to_be_visible()
    held.pop().fallback()
    expect(page.get_by_text("Renamed 1 file.")).to_be_visible()
    equal(page.get_by_role("dialog").count(), 0, "dialogs on another page")
    button(panel, "Show why").click()
    expect(leftovers(page)).to_contain_text(["deeds/8", "already has a file"])
    equal(role.files(), {"deeds/8": b"new", "second": b"other"})


def a_rename_survives_a_lost_response(world: World) -> None:
    role = role_of(world, world.server(disks=1), "member")
    role.put({"draft": b"text"})
    page = role.open()
    lost: list[int] = []

    def lose(route: Any) -> None:
        lost.append(route.fetch().status)
        route.abort()

    intercept(page, lambda request: "renameObject" in request.url and not lost, lose)
    act(page, "draft", "Rename", name="final")
    expect(page.get_by_text("Renamed 1 file.")).to_be_visible()
    equal((lost, role.files()), ([200], {"final": b"text"}))


def everything_in_a_folder_of_several_pages_is_moved(world: World) -> None:
    store = world.server(disks=1)
    files = [f"{number:04}" for number in range(1010)]
    s3 = with_bucket(store, {f"old/{name}": b"" for name in ["", *files]})
    page = world.open(store, f"files/{BUCKET}/old")
    page.get_by_label("Select all").click()
    expect(page.get_by_text("All selected")).to_be_visible()
    button(page, "Move").click()
    submit(page, "Move", BUCKET)  # The folder's own marker would have an empty key there.
    expect(page.get_by_text("Moved 1,010 files.")).to_be_visible(timeout=300_000)
    expect(dialog(page, "Move")).to_be_hidden()
    equal(s3.list_all(BUCKET), [*files, "old/"])


def a_gateway_of_a_cluster_does_the_same(world: World) -> None:
    store = world.cluster()
    s3 = with_bucket(store, {"deeds/a": b"a", "gone": b"gone"})
    s3.put(BUCKET, "logo", b"logo", {"x-amz-acl": "public-read", "x-amz-server-side-encryption": "AES256", "x-amz-tagging": "a=b"})
    page = world.open(store, f"files/{BUCKET}")
    act(page, "logo", "Rename", name="icon")
    expect(page.get_by_role("row").filter(has=link(page, "icon"))).to_contain_text("Public")
    page.get_by_label("Select all").click()
    s3.delete(BUCKET, "gone")
    downloaded(page, button(page, "Download").click)
    expect(dialog(page, "is incomplete")).to_contain_text("It lacks 1 of 3 files")


def a_file_above_five_gibibytes_is_moved(world: World) -> None:
    """Its parts share one extent, so it takes little space."""
    role = role_of(world, world.server(disks=1), "member")
    s3, piece, count = role.owner.s3, bytes(range(256)) * (1 << 18), 81
    role.put({"piece": piece}, ServerSideEncryption="AES256")
    huge = {"Bucket": role.bucket, "Key": f"{HOME}huge"}
    upload = huge | {"UploadId": s3.create_multipart_upload(**huge, **DRESSED)["UploadId"]}
    parts = [{"PartNumber": number, "ETag": s3.upload_part_copy(**upload, PartNumber=number, CopySource=f"{role.bucket}/{HOME}piece")
              ["CopyPartResult"]["ETag"]} for number in range(1, count + 1)]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
    page = role.open()
    act(page, "huge", "Rename", name="vast")
    expect(names(page)).to_have_text(["piece", "vast"])
    act(page, "vast", "Move", f"{role.other_bucket}/{HOME}")
    expect(names(page)).to_have_text(["piece"], timeout=600_000)
    is_dressed(role, "vast", role.other_bucket)
    size = role.head("vast", role.other_bucket)["ContentLength"]
    true(size == count * len(piece) > 5 << 30, f"the size is {size}")
    equal(s3.get_object(Bucket=role.other_bucket, Key=f"{HOME}vast", Range="bytes=-256")["Body"].read(), bytes(range(256)))


if __name__ == "__main__":
    run_cases("console_moves", [
        files_and_folders_are_renamed_moved_and_copied, nothing_is_replaced_unasked, impossible_moves_are_refused,
        locks_quotas_and_keys_leave_files_in_place, a_source_that_changes_is_kept, an_interrupted_move_loses_nothing,
        a_rename_survives_a_lost_response, everything_in_a_folder_of_several_pages_is_moved, a_gateway_of_a_cluster_does_the_same,
        a_file_with_a_customer_key_is_renamed_but_not_copied, a_file_above_five_gibibytes_is_moved, a_move_goes_on_in_the_background])
