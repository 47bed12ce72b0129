#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The site of `make docs`: its links, and its navigation, search and diagrams in Chromium, opened from the disk.

    tests/tools/docs_site_test.py [--list | CASE...]

With CAIRN_SCREENSHOTS=FOLDER, the views are also photographed.
"""
import contextlib
import functools
import io
import os
import re
import tempfile
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

from tests.console.console_world import SCREENSHOTS, equal, expect, run_cases, true
from tools.dev.site import build_site

ROOT = Path(__file__).resolve().parents[2]
SITE = build_site.SITE


class Page(HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.ids, self.links, self.resources = {""}, set(), set()
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        self.ids.add(attributes.get("id"))
        addresses = {attributes[name] for name in ("href", "src") if name in attributes}
        (self.links if tag == "a" else self.resources).update(addresses)


@functools.cache
def is_built():
    build_site.install_tools()
    return build_site.build(ROOT, SITE)


def site():
    true(is_built(), "the site was not built")
    return SITE


def visit(world, name):
    """Any request that does not go to the site's own files is a problem."""
    address = site().as_uri()
    page = world.visit("about:blank")
    page.on("request", lambda request: request.url.startswith((address, "data:")) or world.problems.append(f"request for {request.url}"))
    page.goto(f"{address}/{name}")
    return page


def photograph(page, name):
    if SCREENSHOTS:
        page.screenshot(path=f"{SCREENSHOTS}/site-{name}.png")


def links_and_resources_stay_in_the_site(_world):
    pages = {path: Page(path) for path in site().rglob("*.html")}
    problems = []
    for path, page in pages.items():
        for address in page.resources | {link for link in page.links if not urlsplit(link).scheme}:
            parts = urlsplit(address)
            target = Path(os.path.normpath(path.parent / unquote(parts.path))) if parts.path else path
            is_there = not parts.netloc and target.is_relative_to(SITE) and target.is_file()
            if not is_there or (target in pages and unquote(parts.fragment) not in pages[target].ids):
                problems.append(f"{path.relative_to(SITE)}: {address}")
    for sheet in SITE.rglob("*.css"):
        problems += re.findall(r"""(?:url\(|@import )["']?(?:https?:)?//[^)]*""", sheet.read_text(encoding="utf-8"))
    equal(problems, [])


def navigation_follows_the_index(world):
    page = visit(world, "index.html")
    expect(page.locator("article h1")).to_contain_text("The Cairn manual")
    photograph(page, "index")
    index = (ROOT / "docs/README.md").read_text(encoding="utf-8")
    equal(page.locator(".sidebar-tree .toctree-l1 > a").all_text_contents(), re.findall(r"^## (.+)", index, re.M))
    shown = set(page.locator(".sidebar-tree a").evaluate_all("(links) => links.map((link) => link.href)"))
    manual = {(SITE / path.relative_to(ROOT)).with_suffix(".html").as_uri() for path in ROOT.glob("docs/*/**/*.md")}
    equal(manual - shown, set(), "pages that the navigation lacks")
    page.locator(".sidebar-tree").get_by_role("link", name="Start", exact=True).click()
    page.locator("article").get_by_role("link", name="Quick start").click()
    expect(page.locator(".sidebar-tree .current-page")).to_have_text("Quick start")
    photograph(page, "quick-start")


def search_finds_a_task(world):
    page = visit(world, "docs/README.html")
    page.get_by_role("textbox", name="Search").fill("replace a disk")
    page.keyboard.press("Enter")
    first = page.locator("#search-results li a").first
    expect(first).to_contain_text("Replace a disk")
    photograph(page, "search")
    first.click()
    expect(page.locator("article h1")).to_contain_text("Change hardware")
    page.get_by_role("textbox", name="Search").fill("failed disk")
    page.keyboard.press("Enter")
    expect(first).to_be_visible()
    true("/internals/" not in first.get_attribute("href"), "a page for contributors comes first")


def every_diagram_is_drawn(world):
    counts = {path: path.read_text(encoding="utf-8").count("```mermaid") for path in ROOT.glob("docs/**/*.md")}
    true(any(counts.values()), "the manual has no diagram")
    for path in filter(counts.get, counts):
        page = visit(world, path.relative_to(ROOT).with_suffix(".html"))
        drawn = page.locator(".diagram > svg[aria-roledescription]:not([aria-roledescription=error])")
        expect(drawn).to_have_count(counts[path])
        drawn.first.scroll_into_view_if_needed()
        photograph(page, path.stem)


def a_tested_behavior_leads_to_its_source(world):
    page = visit(world, Path("docs/internals/s3-behaviors.md").with_suffix(".html"))
    page.locator("#putobject tbody a.internal").first.click()
    expect(page.locator("article h1")).to_contain_text("tests/s3")
    source = ROOT / page.locator("article h1 code").text_content()
    true(page.locator("article pre").text_content().strip() == source.read_text(encoding="utf-8").strip(), f"the page is not {source}")
    photograph(page, "source")


def faults_fail_the_build(_world):
    build_site.install_tools()
    with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stderr(io.StringIO()) as messages:
        docs, result = Path(folder, "docs"), Path(folder, "site")
        docs.mkdir()
        (docs / "README.md").write_text("# Manual\n\n## Start\n\n- [One](one.md)\n- [Two](two.md)\n")
        (docs / "one.md").write_text("# One\n\n[a](two.md#lost-anchor) [b](../lost_file.txt) [c](lost-page.md)\n")
        (docs / "two.md").write_text("# Two\n")
        (docs / "unlisted.md").write_text("# Unlisted\n")
        true(not build_site.build(Path(folder), result) and not result.exists(), "the site was built")
    for name in ("lost-anchor", "lost_file.txt", "lost-page", "unlisted.md"):
        true(name in messages.getvalue(), f"{name} is not in: {messages.getvalue()}")


if __name__ == "__main__":
    run_cases("docs_site", [links_and_resources_stay_in_the_site, navigation_follows_the_index, search_finds_a_task, every_diagram_is_drawn,
                            a_tested_behavior_leads_to_its_source, faults_fail_the_build])
