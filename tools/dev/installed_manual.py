#!/usr/bin/env python3
"""Writes the manual's pages for share/doc/cairn, with links that work there. The installation runs this.

    tools/dev/installed_manual.py FOLDER

A link to a file that is not installed becomes text that names the file in the source tree.
"""
import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LINK = re.compile(r"\[([^\[\]]*)\]\((?!\w+:)([^)#\s]+)(#[^)\s]*)?\)")
OUTSIDE_PAGES = {"README.md": "README", "SECURITY.md": "SECURITY.md"}
INSTALLED_BY_CMAKE = ((r"docs/(?!man\b)(.*)", r"\1"), (r"LICENSE", "LICENSE"), (r"deploy/(as-code/.*\.(?:yaml|tf))", r"examples/\1"),
                      (r"tests/encryption/(open_(?:object|credentials)\.py)", r"examples/\1"))


def installed_path(source: str) -> str | None:
    for pattern, path in INSTALLED_BY_CMAKE:
        if found := re.fullmatch(pattern, source):
            return found.expand(path)
    return OUTSIDE_PAGES.get(source)


def installed_text(source: str, installed: str) -> str:
    def rewritten(link: re.Match[str]) -> str:
        label, target, anchor = link.groups("")
        target = os.path.normpath(os.path.join(os.path.dirname(source), target))
        if path := installed_path(target):
            return f"[{label}]({os.path.relpath(path, os.path.dirname(installed) or '.')}{anchor})"
        if not (ROOT / target).exists():  # code that only looks like a link
            return link[0]
        return label if target in label else f"{label} (`{target}` in the source)"
    return LINK.sub(rewritten, (ROOT / source).read_text(encoding="utf-8"))


def main() -> None:
    for source in [*OUTSIDE_PAGES, *(str(path.relative_to(ROOT)) for path in ROOT.glob("docs/**/*.md"))]:
        if installed := installed_path(source):
            page = Path(sys.argv[1], installed)
            page.parent.mkdir(parents=True, exist_ok=True)
            page.write_text(installed_text(source, installed), encoding="utf-8")


if __name__ == "__main__":
    main()
