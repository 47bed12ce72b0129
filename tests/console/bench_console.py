#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Measures the console in Chromium against a real server: the tab's memory during uploads, and its frames and searches in a huge folder.
It also compares the renaming of a folder with `cairn mv`.

Each upload has a new browser and a new server with one directory. The search and the scrolling share theirs, but not their tab. A size
of 0 skips a measurement. Writes the section "Console" of the summary report. Fails if the tab's peak exceeds 500 MB during an upload or
300 MB during the search, or if the first matches take more than a second.
"""
import argparse
import contextlib
import os
import re
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from tests.bench import document
from tests.console.console_world import ROOT, World, equal, launch, true
from tests.console.files_page import BUCKET, button, choose, drop, names, with_bucket
from tests.console.plain_tab import PlainTab
from tests.harness.paths import binary

TAB_MB_MAX = 500
SEARCH_TAB_MB_MAX = 300
FIRST_MATCH_MS_MAX = 1000
SEARCH_TEXT = "777"  # The names are numbers, so every page has a match.
STALL_MS = 100
SAMPLE_MS = 1000
TEXT_OF = "(selector) => document.querySelector(selector)?.textContent ?? ''"
# It scrolls in every frame, and every `jumpFrames` frames moves as if the scroll bar had been dragged.
RECORD_FRAMES = """([stepPx, jumpFrames]) => {
    const list = document.querySelector(".files-scroller");
    const gaps = window.gaps = [];
    let previous = performance.now();
    const frame = () => {
        if (window.gaps !== gaps) return;
        const now = performance.now();
        gaps.push(now - previous);
        previous = now;
        const end = list.scrollHeight - list.clientHeight;
        if (jumpFrames && gaps.length % jumpFrames === 0) list.scrollTop = end * ((gaps.length * 0.618034) % 1);
        else list.scrollTop = (list.scrollTop + stepPx) % end;
        requestAnimationFrame(frame);
    };
    requestAnimationFrame(frame);
}"""
# Returns the milliseconds from typing to the frame that shows a match.
TIME_SEARCH = """async (text) => {
    const field = document.querySelector("input[type=search]");
    const began = performance.now();
    field.value = text;
    field.dispatchEvent(new Event("input"));
    while (!/^[1-9][\\d,]* match/.test(document.querySelector(".files-count")?.textContent)) await new Promise(requestAnimationFrame);
    await new Promise(requestAnimationFrame);
    return performance.now() - began;
}"""


def megabytes(pid, file, field):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        found = re.search(rf"^{field}:\s+(\d+) kB", Path(f"/proc/{pid}/{file}").read_text(), re.M)
        return int(found[1]) * 1024 / 1e6 if found else 0
    return 0


class Watch:
    """Follows the memory of a browser with one tab."""

    def __init__(self, world, page):
        self.page, self.devtools = page, world.browser.new_browser_cdp_session()
        self.tab_mb = self.browser_mb = 0
        self.sample()
        self.before_mb, self.began = self.tab_mb, time.monotonic()

    def sample(self):
        processes = self.devtools.send("SystemInfo.getProcessInfo")["processInfo"]
        peaks = [megabytes(each["id"], "status", "VmHWM") for each in processes if each["type"] == "renderer"]
        self.tab_mb = max(self.tab_mb, *peaks)  # The kernel's mark can be reset while Chromium runs.
        self.browser_mb = max(self.browser_mb, sum(megabytes(each["id"], "smaps_rollup", "Pss") for each in processes))
        true(self.tab_mb > 0, "the tab's memory can be read")

    def wait(self, is_done):
        while not is_done():
            equal(self.page.evaluate(TEXT_OF, "[role=alert]"), "", "the page's error")
            self.page.wait_for_timeout(SAMPLE_MS)
            self.sample()

    def row(self, name):
        self.sample()
        return [name, time.monotonic() - self.began, self.before_mb, self.tab_mb, self.browser_mb]


@contextlib.contextmanager
def new_world():
    with contextlib.ExitStack() as cleanup:
        world = World(launch(cleanup), cleanup)
        store = world.server(disks=1)
        with_bucket(store)
        yield world, store
        equal(world.problems, [], "page errors")


def upload(name, count, size):
    with new_world() as (world, store):
        folder = Path(store.base, "source")
        folder.mkdir()
        for number in range(count):
            with open(folder / f"{number:06}.bin", "wb") as file:
                file.write(os.urandom(min(size, 1 << 20)))
                file.truncate(size)  # The rest is a hole, which takes no disk space.
        page = world.open(store, f"files/{BUCKET}")
        watch = Watch(world, page)
        drop(page, folder)
        watch.wait(lambda: f"Uploaded {count:,} file" in page.evaluate(TEXT_OF, ".files-uploads"))
        stored = store.admin_request("GET", "buckets/show", query=f"name={BUCKET}")
        equal((stored["objects"], stored["bytes"]), (count, count * size), "what the server has")
        return watch.row(name)


def frames(watch, name, motion, seconds, is_done=lambda: True):
    began = time.monotonic()
    watch.page.evaluate(RECORD_FRAMES, motion)
    watch.wait(lambda: time.monotonic() - began >= seconds and is_done())
    gaps = sorted(watch.page.evaluate("() => { const recorded = gaps; gaps = null; return recorded; }"))
    return [name, time.monotonic() - began, len(gaps), gaps[len(gaps) // 2], gaps[len(gaps) * 99 // 100], gaps[-1],
            sum(gap > STALL_MS for gap in gaps)]


def fill(store, count):
    subprocess.run([binary(), "bench", "put", "--bucket", BUCKET, "--prefix", "huge/", "--size", "10B", "--objects", str(count),
                    "--concurrency", "64", "--sign", "unsigned", "--keep", "--endpoint", store.url],
                   env=store.client_environment(), stdout=subprocess.DEVNULL, check=True)


def search(world: World, store: Any, count: int) -> tuple[list[Any], float]:
    page = PlainTab(world.browser, f"{store.console_url}#/files/{BUCKET}/huge")
    page.sign_in(store.keys)
    page.wait_for(".files-scroller .row-link")
    watch = Watch(world, page)
    first_match_ms = page.evaluate(TIME_SEARCH, SEARCH_TEXT)
    watch.wait(lambda: "so far" not in page.evaluate(TEXT_OF, ".files-count"))
    summary = page.evaluate(TEXT_OF, ".files-count")
    true(summary.endswith(f"among {count:,} files"), summary)
    row = watch.row(f"Search: {summary}")
    page.close()
    return row, first_match_ms


def scroll(world, store, count, seconds):
    page = world.open(store, f"files/{BUCKET}/huge")
    names(page).first.wait_for()
    watch = Watch(world, page)
    rows = [frames(watch, "100 pixels a frame, from the top", [100, 0], seconds)]
    button(page, "List all").evaluate_all("(buttons) => buttons[0]?.click()")  # Scrolling may have listed a small folder.
    rows.append(frames(watch, "The same while the whole folder is listed", [100, 0], 1,
                       lambda: "so far" not in page.evaluate(TEXT_OF, ".files-count")))
    equal(page.evaluate(TEXT_OF, ".files-count"), f"{count:,} items")
    rows.append(frames(watch, "The same with a jump every 30 frames", [100, 30], seconds))
    return watch.row(f"Scrolling through {count:,} objects"), rows


def rename(count, rounds):
    """Seconds of `cairn mv` and of the console for one folder, in turns."""
    with new_world() as (world, store):
        s3 = store.s3()
        for number in range(count):
            equal(s3.put(BUCKET, f"console-0/{number:06}", bytes(1024)).status, 200)
        page = world.open(store, f"files/{BUCKET}")
        environment = store.client_environment() | {"CAIRN_ENDPOINT": store.url}
        pairs = []
        for turn in range(rounds):
            began = time.monotonic()
            subprocess.run([binary(), "mv", "--recursive", f"s3://{BUCKET}/console-{turn}/", f"s3://{BUCKET}/command-{turn}/"],
                           env=environment, check=True, capture_output=True)
            command_seconds = time.monotonic() - began
            page.reload()
            choose(page, f"Actions for command-{turn}", "Rename")
            page.get_by_label("Name", exact=True).fill(f"console-{turn + 1}")
            began = time.monotonic()
            page.keyboard.press("Enter")
            page.get_by_text(f"Renamed {count:,} files.").wait_for(timeout=0)
            pairs.append((command_seconds, time.monotonic() - began))
            equal(len(s3.list_all(BUCKET)), count)
    shares = sorted(command / console for command, console in pairs)
    command, console = (statistics.median(seconds) for seconds in zip(*pairs, strict=True))
    return [f"Renaming a folder of {count:,} files took {console:.1f} s in the console and {command:.1f} s with `cairn mv` (medians of "
            f"{rounds} turns). The console had {statistics.median(shares):.2f} of the command's speed, from {shares[0]:.2f} to "
            f"{shares[-1]:.2f}. The goal is a third.", ""]


def table(headers, rows):
    lines = [headers, ["---"] * len(headers), *([name, *(f"{number:,.0f}" for number in numbers)] for name, *numbers in rows)]
    return [*(f"| {' | '.join(cells)} |" for cells in lines), ""] if rows else []


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--large-mib", type=int, default=5120, help="the size of the large upload")
    parser.add_argument("--files", type=int, default=10_000, help="the number of files of 16 KiB in the other upload")
    parser.add_argument("--objects", type=int, default=1_000_000, help="the number of objects in the folder")
    parser.add_argument("--seconds", type=int, default=20, help="the duration of each kind of scrolling")
    parser.add_argument("--renamed", type=int, default=3000, help="the number of files in the renamed folder")
    options = parser.parse_args()
    memory, scrolling = [], []
    if options.large_mib:
        memory.append(upload(f"Upload of {options.large_mib:,} MiB", 1, options.large_mib << 20))
    if options.files:
        memory.append(upload(f"Upload of {options.files:,} files of 16 KiB", options.files, 16 << 10))
    upload_peak_mb = max((peak_mb for *_, peak_mb, _ in memory), default=0)
    search_peak_mb, first_match_ms, searching = 0, 0, []
    if options.objects:
        with new_world() as (world, store):
            fill(store, options.objects)
            row, first_match_ms = search(world, store, options.objects)
            memory.append(row)
            search_peak_mb = row[3]
            searching = [f"The search showed its first matches {first_match_ms:,.0f} ms after the last key stroke. The goals are "
                         f"{FIRST_MATCH_MS_MAX:,} ms and {SEARCH_TAB_MB_MAX} MB.", ""]
            if options.seconds:
                row, scrolling = scroll(world, store, options.objects, options.seconds)
                memory.append(row)
    lines = ["## Console", "", document.source("make bench-console", ROOT), "",
             "The tab's memory is the peak resident size of its process, including code that it shares. The browser's is the highest sum",
             "of its processes' proportional sizes, sampled each second. Chromium draws without a GPU. Except in the search, the tab",
             "also holds Playwright's copies of the responses.", "",
             *table(["Task", "Seconds", "Tab before, MB", f"Tab's peak, MB (goal for uploads: {TAB_MB_MAX})", "Whole browser, MB"], memory),
             *searching, *(rename(options.renamed, 5) if options.renamed else []),
             *table(["Scrolling", "Seconds", "Frames", "Median, ms", "p99, ms", "Longest, ms", f"Over {STALL_MS} ms"], scrolling)]
    print("\n".join(lines))
    document.replace(lines)
    if upload_peak_mb > TAB_MB_MAX:
        sys.exit(f"The tab used more than {TAB_MB_MAX} MB during an upload.")
    if search_peak_mb > SEARCH_TAB_MB_MAX or first_match_ms > FIRST_MATCH_MS_MAX:
        sys.exit("The search missed one of its goals.")


if __name__ == "__main__":
    main()
