"""What the cases and the benchmark of the Files page share."""
from pathlib import Path
import struct
import zlib

from tests.console.console_world import equal, expect

BUCKET = "media"


def with_bucket(store, files=None, locked=False):
    """Returns a client. Object lock also turns versioning on."""
    s3 = store.s3()
    equal(s3.request("PUT", f"/{BUCKET}", headers={"x-amz-bucket-object-lock-enabled": "true"} if locked else {}).status, 200)
    for key, body in (files or {}).items():
        equal(s3.put(BUCKET, key, body).status, 200, key)
    return s3


def button(scope, name):
    return scope.get_by_role("button", name=name, exact=True)


def link(scope, name):
    return scope.get_by_role("link", name=name, exact=True)


def dialog(page, title):
    return page.get_by_role("dialog", name=title)


def names(page):
    return page.locator(".files-scroller .row-link")


def uploads(page):
    return page.get_by_role("region", name="Uploads")


def choose(page, menu, item):
    button(page, menu).click()
    page.get_by_role("menuitem", name=item).click()


def downloaded(page, start):
    with page.expect_download() as download:
        start()
    return download.value.suggested_filename, Path(download.value.path())


def pick(page, paths, item="Upload files"):
    with page.expect_file_chooser() as chooser:
        choose(page, "Upload", item)
    chooser.value.set_files(paths)


def drop(page, *paths):
    """Drags real files into the window, as the desktop would."""
    expect(button(page, "Upload")).to_be_visible()
    devtools = page.context.new_cdp_session(page)
    data = {"items": [], "files": [str(path) for path in paths], "dragOperationsMask": 1}
    for step in ("dragEnter", "dragOver", "drop"):
        devtools.send("Input.dispatchDragEvent", {"type": step, "x": 500, "y": 300, "data": data})


def picture(width=1, height=1, shade=0):
    """A grey PNG file."""
    def chunk(body):
        return struct.pack(">I", len(body) - 4) + body + struct.pack(">I", zlib.crc32(body))
    rows = (b"\0" + bytes([shade]) * width) * height
    parts = (b"IHDR" + struct.pack(">2I5B", width, height, 8, 0, 0, 0, 0), b"IDAT" + zlib.compress(rows), b"IEND")
    return b"\x89PNG\r\n\x1a\n" + b"".join(map(chunk, parts))
