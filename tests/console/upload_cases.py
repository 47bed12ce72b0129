#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Uploads from the Files page. Faults of the network are mocks in the page; the server is real."""
import random
from pathlib import Path

from tests.console.console_world import LAN_HOST, equal, expect, run_cases, true, until
from tests.console.files_page import BUCKET, button, dialog, drop, link, names, pick, uploads, with_bucket

TWO_PARTS = random.Random(1).randbytes(17 << 20)
# Each fault is [text in the URL, kind], and strikes one request.
MOCK_NETWORK = """(faults) => {
    const {open, send} = XMLHttpRequest.prototype;
    Object.assign(window, {faults, sent: []});
    XMLHttpRequest.prototype.open = function (method, url) { this.url = url; open.call(this, method, url); };
    XMLHttpRequest.prototype.send = function (body) {
        sent.push(this.url);
        const index = faults.findIndex(([text]) => this.url.includes(text));
        const kind = index < 0 ? "none" : faults.splice(index, 1)[0][1];
        if (kind === "lose the response") Object.defineProperty(this, "status", {value: 0});
        if (kind !== "hold") return send.call(this, kind === "corrupt" ? new Blob(["flipped", body.slice(7)]) : body);
        window.release = () => send.call(this, body);
        this.abort = () => this.onloadend();
    };
}"""


def write(store, name, body):
    path = Path(store.base, "desktop", name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(body)
    return path


def open_uploads(s3):
    return s3.request("GET", f"/{BUCKET}", "uploads=").values("Key")


def files_and_folders_are_dropped_over_plain_http(world):
    store = world.server()
    s3 = with_bucket(store)
    store.console_url = store.console_url.replace("127.0.0.1", LAN_HOST)
    # A directory reader returns 100 entries at a time.
    files = {f"trip/day/{number}.txt": str(number).encode() for number in range(105)} | {"trip/<b> \"a+é\" %41?#": b"odd", "zero": b""}
    desktop = [write(store, name, body) for name, body in files.items()][-1].parent
    (desktop / "trip/empty").mkdir()
    page = world.open(store, f"files/{BUCKET}")
    drop(page, desktop / "trip", desktop / "zero")
    expect(uploads(page)).to_contain_text("Uploaded 108 files")
    expect(names(page)).to_have_text(["trip", "zero"])
    equal({key: s3.get(BUCKET, key).body for key in s3.list_all(BUCKET)}, files | {"trip/empty/": b""})
    equal(s3.stat(BUCKET, "trip/day/1.txt").headers["content-type"], "text/plain")
    pick(page, write(store, "picked/inner/file", b"picked").parents[1], "Upload a folder")
    expect(link(page, "picked")).to_be_visible()
    equal(s3.get(BUCKET, "picked/inner/file").body, b"picked")
    button(uploads(page), "Dismiss").click()
    expect(uploads(page)).to_be_hidden()


def nothing_is_overwritten_unasked(world):
    store = world.server()
    s3 = with_bucket(store, {"small": b"old", "large": b"old"})
    page = world.open(store, f"files/{BUCKET}")
    page.evaluate(MOCK_NETWORK, [["raced?partNumber=2", "hold"], ["/lost", "lose the response"]])
    files = {"small": b"new", "lost": b"new", "large": TWO_PARTS, "raced": TWO_PARTS}
    pick(page, [write(store, name, body) for name, body in files.items()])
    expect(uploads(page)).to_contain_text("Uploaded 1 of 4 files")
    until("a part is held", lambda: page.evaluate("'release' in window"))
    world.check(page, "files-uploading")
    s3.put(BUCKET, "raced", b"old")
    page.evaluate("release()")
    expect(uploads(page)).to_contain_text("3 files already exist")
    button(page, "Replace small").click()
    expect(dialog(page, "Replace 1 file?")).to_contain_text("The current contents will be lost")
    equal(s3.get(BUCKET, "small").body, b"old")
    button(page, "Replace").click()
    button(page, "Skip all").click()
    expect(uploads(page)).to_contain_text("Uploaded 2 files")
    equal([s3.get(BUCKET, key).body for key in files], [b"new", b"new", b"old", b"old"])
    until("the skipped upload is aborted", lambda: not open_uploads(s3))


def a_damaged_part_is_refused_and_sent_again(world):
    store = world.server()
    s3 = with_bucket(store)
    page = world.open(store, f"files/{BUCKET}")
    page.evaluate(MOCK_NETWORK, [["partNumber=2", "corrupt"]] * 5)
    pick(page, write(store, "large", TWO_PARTS))
    button(page, "Retry large").click()
    expect(uploads(page)).to_contain_text("Uploaded 1 file")
    true(s3.get(BUCKET, "large").body == TWO_PARTS, "the stored bytes")
    equal([sum(f"partNumber={part}" in url for url in page.evaluate("sent")) for part in (1, 2)], [1, 6], "requests for each part")


def an_upload_is_canceled_and_another_outlasts_a_restart(world):
    store = world.server()
    s3 = with_bucket(store)
    page = world.open(store, f"files/{BUCKET}")
    page.evaluate(MOCK_NETWORK, [["partNumber=2", "hold"]] * 2)
    path = write(store, "large", TWO_PARTS)
    pick(page, path)
    expect(uploads(page)).to_contain_text("16 MiB of 17 MiB")
    equal(open_uploads(s3), ["large"])
    button(page, "Stop all uploads").click()
    button(page, "Stop uploads").click()
    expect(uploads(page)).to_be_hidden()
    equal((open_uploads(s3), s3.list_all(BUCKET)), ([], []))

    pick(page, path)
    expect(uploads(page)).to_contain_text("16 MiB of 17 MiB")
    link(page, "My access keys").click()
    store.kill()
    page.evaluate("release()")
    expect(page.get_by_text("The server is not responding")).to_be_visible()
    store.start()
    expect(uploads(page)).to_contain_text("Uploaded 1 file")
    true(s3.get(BUCKET, "large").body == TWO_PARTS, "the stored bytes")


def a_refusal_names_its_cause(world):
    store = world.server()
    with_bucket(store)
    store.ask("quota", "set", "bucket", BUCKET, "--size", "1MiB")
    page = world.open(store, f"files/{BUCKET}/{'x' * 1000}")
    pick(page, [write(store, "large", TWO_PARTS[:15 << 20]), write(store, "y" * 30, b"")])
    expect(uploads(page)).to_contain_text("2 files failed")
    expect(uploads(page)).to_contain_text("at most 1,024 bytes")
    expect(uploads(page)).to_contain_text("quota")
    world.check(page, "files-upload-failed")


if __name__ == "__main__":
    run_cases("console_uploads", [
        files_and_folders_are_dropped_over_plain_http, nothing_is_overwritten_unasked, a_damaged_part_is_refused_and_sent_again,
        an_upload_is_canceled_and_another_outlasts_a_restart, a_refusal_names_its_cause])
