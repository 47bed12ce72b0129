#!/usr/bin/env python3
"""Readers can find the manual's pages: from its index, and from the paths that release 0.9.0 prints.

That release names these pages in its messages, man pages and chart, and these sections in its alerts and examples.
Each must contain a link; check_references.py verifies where the links lead.
"""
import re

import tree

RELEASED_PAGES = (
    "ADMIN-API", "AS-CODE", "AUDIT", "CHANGES", "CONFIGURATION", "COSI", "EDGE", "EVENTS", "FEDERATION", "FROM-MINIO",
    "IDENTITIES", "INVENTORY", "KMS", "KUBERNETES", "MASTER-KEY", "MONITORING", "QUOTAS", "REPLICATION", "SITES", "TRANSFORMS",
)
RELEASED_SECTIONS = (
    "Runbooks", "A balancer", "A process is down", "Open files run out", "A certificate ends", "Requests fail or are slow",
    "Overload", "Space runs out", "A quota is full", "A disk is lost", "Data is not at full strength",
    "A check is late or has findings", "Voters are in trouble", "Changes wait or are lost", "Records of a log are lost",
    "A key service fails", "Lifecycle rules", "Rules do not fit",
)
OPERATIONS = "docs/OPERATIONS.md"
INDEX = "docs/README.md"
INDEXED = re.compile(r"docs/((?:start|concepts|operate|features|reference|internals)/[^/]+)")


def main() -> None:
    pages = tree.files(".md")
    findings = []
    for page in (f"docs/{name}.md" for name in RELEASED_PAGES):
        if page not in pages or "](" not in tree.text(page):
            findings.append((page, 1, "a released program names this page, so it must link to its successor"))
    operations = tree.text(OPERATIONS)
    for title in RELEASED_SECTIONS:
        if "](" not in operations.partition(f"\n## {title}\n")[2].partition("\n## ")[0]:
            findings.append((OPERATIONS, 1, f"a released program names the section '{title}', so it must link to its successor"))
    index = tree.text(INDEX)
    for page in pages:
        if (found := INDEXED.fullmatch(page)) and f"]({found[1]})" not in index:
            findings.append((INDEX, 1, f"the index does not link to {found[1]}"))
    tree.finish(findings)


main()
