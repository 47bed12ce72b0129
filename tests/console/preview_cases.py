#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Previews on the Files page. Chromium and DuckDB write the sample files."""
import gzip
import subprocess
from pathlib import Path

from tests.console.console_world import equal, expect, pypi, run_cases, true
from tests.console.files_page import BUCKET, with_bucket

RECORD_VIDEO = """async () => {
    const canvas = document.body.appendChild(document.createElement("canvas"));
    const painter = setInterval(() => canvas.getContext("2d").fillRect(0, 0, 300, 150), 50);
    const recorder = new MediaRecorder(canvas.captureStream(), {mimeType: "video/webm"});
    const pieces = [];
    recorder.ondataavailable = ({data}) => data.size > 0 && pieces.push(data) === 3 && recorder.stop();
    await new Promise((done) => { recorder.onstop = done; recorder.start(100); });
    clearInterval(painter);
    return [...new Uint8Array(await new Blob(pieces).arrayBuffer())];
}"""
ROWS = """select range as id, '<b>sensor ' || range as name, date '2040-01-01' as day, [range, 2] as readings, null::double as spare
          from range(5000)"""
CODECS = ("snappy", "gzip", "zstd")
SCRIPT = b"<script>console.log('the script ran')</script>"


def duckdb():
    return Path(pypi.environment("duckdb", ["duckdb==2.0.1"]), "python3")


def preview(world, page, key):
    world.go(page, f"files/{BUCKET}?key={key}")
    return page.get_by_role("dialog", name=key, exact=True)


def pictures_video_pdf_and_text_are_shown(world):
    store = world.server()
    studio = world.visit("data:text/html,<body style='height:95vh;background:linear-gradient(skyblue,wheat)'><h1>Annual report</h1>")
    s3 = with_bucket(store, {"picture": studio.screenshot(), "report": studio.pdf(), "clip": bytes(studio.evaluate(RECORD_VIDEO)),
                             "log": "Grüße\n".encode() * 20000, "binary": bytes(100), "empty": b"", "broken": b"GIF89a"})
    s3.put(BUCKET, "packed", gzip.compress(b"expanded " * 100000), {"content-encoding": "gzip"})
    page = world.open(store, "files")
    for key, text in (("log", "Grüße"), ("log", "Showing the first 128 KiB."), ("packed", "expanded"), ("binary", "Download this file"),
                      ("empty", "This file is empty."), ("broken", "could not load this file")):
        expect(preview(world, page, key)).to_contain_text(text)
    expect(preview(world, page, "clip").locator("video")).to_have_js_property("videoWidth", 300)
    expect(preview(world, page, "picture").locator("img")).to_have_js_property("naturalWidth", studio.viewport_size["width"])
    world.check(page, "files-picture")
    with page.expect_response(lambda response: response.url.startswith(store.url)) as framed:
        preview(world, page, "report")
    equal((framed.value.status, framed.value.headers["content-type"]), (200, "application/pdf"))
    world.check(page, "files-pdf")


def parquet_is_shown_as_a_table(world):
    store = world.server()
    sql = ";".join(f"copy ({ROWS}) to '{codec}' (format parquet, compression {codec})" for codec in CODECS)
    subprocess.run([duckdb(), "-c", "import duckdb, sys; duckdb.execute(sys.argv[1])", sql], cwd=store.base, check=True)
    with_bucket(store, {codec: Path(store.base, codec).read_bytes() for codec in CODECS} | {"cut": b"PAR1 and no footer"})
    page = world.open(store, "files")
    expect(preview(world, page, "cut")).to_contain_text("This Parquet file cannot be previewed")
    for codec in CODECS:
        shown = preview(world, page, codec)
        expect(shown).to_contain_text("Showing 50 of 5,000 rows and 5 of 5 columns.")
        expect(shown.locator("tbody tr").nth(7).locator("td")).to_have_text(["7", "<b>sensor 7", "2040-01-01", "[7,2]", "null"])
    world.check(page, "files-parquet")


def html_named_pdf_and_svg_with_a_script_run_nothing(world):
    store = world.server()
    s3 = with_bucket(store)
    s3.put(BUCKET, "page.pdf", b"<html>" + SCRIPT, {"content-type": "text/html"})
    s3.put(BUCKET, "both.pdf", b"%PDF-1.4\n<html>" + SCRIPT, {"content-type": "text/html"})
    drawing = b'<svg xmlns="http://www.w3.org/2000/svg" width="40" height="40">' + SCRIPT + b"</svg>"
    s3.put(BUCKET, "logo.svg", drawing, {"content-type": "image/svg+xml"})
    page = world.open(store, "files")
    messages = []
    page.context.on("console", lambda message: messages.append(message.text))
    expect(preview(world, page, "page.pdf").locator("pre")).to_have_text(f"<html>{SCRIPT.decode()}")
    with page.expect_response(lambda response: response.url.startswith(store.url)) as framed:
        preview(world, page, "both.pdf")
    equal(framed.value.headers["content-type"], "application/pdf")
    picture = preview(world, page, "logo.svg").locator("img")
    expect(picture).to_have_js_property("naturalWidth", 40)
    true(picture.get_attribute("src").startswith(store.url), "the picture comes from the S3 port")
    with page.expect_download():  # as with "Open image in new tab"
        picture.evaluate("(picture) => { location.href = picture.src }")
    true("the script ran" not in messages, "no script ran")
    with page.expect_console_message(lambda message: message.text == "the script ran"):  # The case would have noticed it.
        page.goto(f"data:image/svg+xml,{drawing.decode()}")


if __name__ == "__main__":
    run_cases("console_previews", [
        pictures_video_pdf_and_text_are_shown, parquet_is_shown_as_a_table, html_named_pdf_and_svg_with_a_script_run_nothing])
