#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Readers can find the manual's pages: from its index, and in the packages from the paths that release 0.9.0 prints."""
import re

from tools.dev import moved_pages
from tools.dev.check import tree

INDEX = "docs/README.md"
INDEXED = re.compile(r"docs/((?:start|concepts|operate|features|reference|internals)/[^/]+)")
LINK = re.compile(r"\]\(([^)#]+)#?([^)]*)\)")


def has_heading(page: str, anchor: str) -> bool:
    return anchor in (title.lower().replace(" ", "-") for title in re.findall(r"^#+ (.+)", tree.text(page), re.M))


def main() -> None:
    pages = tree.files(".md")
    findings = []
    for name, text in moved_pages.pages().items():
        for target, anchor in LINK.findall(text):
            if f"docs/{target}" not in pages or (anchor and not has_heading(f"docs/{target}", anchor)):
                findings.append(("tools/dev/moved_pages.py", 1, f"{name} links to {target}#{anchor}, which does not exist"))
    index = tree.text(INDEX)
    for page in pages:
        if (found := INDEXED.fullmatch(page)) and f"]({found[1]})" not in index:
            findings.append((INDEX, 1, f"the index does not link to {found[1]}"))
    tree.finish(findings)


main()
