#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The guides stay few and short, and readers can find every page: from an index, and from the paths that released programs print."""
import os
import re

from tools.dev import moved_pages
from tools.dev.check import tree

GUIDE_COUNT_MAX = 26
GUIDE_WORDS_MAX = 2_000
ALL_GUIDES_WORDS_MAX = 45_000
INDEX = "docs/README.md"
INDEX_OF_FOLDER = {"docs/guides": INDEX, "docs/reference": INDEX, "docs/internals": "docs/internals/README.md"}
FOLDERS = ("docs/guides/", "docs/reference/", "docs/internals/", "docs/formats/")
LINK = re.compile(r"\]\(([^)#]+)#?([^)]*)\)")

Finding = tuple[str, int, str]


def has_heading(page: str, anchor: str) -> bool:
    return anchor in (title.lower().replace(" ", "-") for title in re.findall(r"^#+ (.+)", tree.text(page), re.M))


def links(page: str, text: str) -> list[tuple[str, str]]:
    """The paths in the repository that a page links to, with their anchors."""
    return [(os.path.normpath(os.path.join(os.path.dirname(page), target)), anchor) for target, anchor in LINK.findall(text)]


def links_to(page: str, target: str) -> bool:
    return target in dict(links(page, tree.text(page)))


def guide_findings(pages: list[str]) -> list[Finding]:
    words = {page: len(tree.text(page).split()) for page in pages if page.startswith("docs/guides/")}
    findings = []
    if len(words) > GUIDE_COUNT_MAX:
        findings.append((INDEX, 1, f"there are {len(words)} guides, and {GUIDE_COUNT_MAX} are allowed: add a section to an existing one"))
    if sum(words.values()) > ALL_GUIDES_WORDS_MAX:
        findings.append((INDEX, 1, f"the guides have {sum(words.values())} words, and {ALL_GUIDES_WORDS_MAX} are allowed"))
    for guide, count in words.items():
        reference = f"docs/reference/{os.path.basename(guide)}"
        if count > GUIDE_WORDS_MAX:
            findings.append((guide, 1, f"it has {count} words, and {GUIDE_WORDS_MAX} are allowed: move details to {reference}"))
        if not links_to(guide, reference):
            findings.append((guide, 1, f"it does not link to its reference page, {reference}"))
    return findings


def index_findings(pages: list[str]) -> list[Finding]:
    findings = []
    for page in pages:
        index = INDEX_OF_FOLDER.get(os.path.dirname(page))
        if page.startswith("docs/") and page != INDEX and not page.startswith(FOLDERS):
            findings.append((page, 1, f"the manual's pages belong in {', '.join(FOLDERS)}"))
        if index and page != index and not links_to(index, page):
            findings.append((index, 1, f"the index does not link to {page}"))
    return findings


def moved_page_findings(pages: list[str]) -> list[Finding]:
    findings = []
    for name, text in moved_pages.pages().items():
        if f"docs/{name}" in pages:
            findings.append((f"docs/{name}", 1, "tools/dev/moved_pages.py overwrites this page in the packages"))
        for target, anchor in links(f"docs/{name}", text):
            if target not in pages or (anchor and not has_heading(target, anchor)):
                findings.append(("tools/dev/moved_pages.py", 1, f"{name} links to {target}#{anchor}, which does not exist"))
    return findings


def main() -> None:
    pages = tree.files(".md")
    tree.finish(guide_findings(pages) + index_findings(pages) + moved_page_findings(pages))


main()
