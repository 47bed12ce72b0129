#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""What the tree refers to is there: files and folders that code and pages name, functions of files (`DIR/FILE.c`: `function()`), sections
of pages by title (docs/NAME.md, "Title") and by number, behaviours of the S3 port by their ids (S3-SURFACE E12), and the links of Markdown
with their #anchors."""
import fnmatch
import functools
import os
import re
from collections.abc import Iterator

from tools.dev.check import tree

FILES = tree.files()
FOLDERS = {"/".join(name.split("/")[:depth]) for name in FILES for depth in range(1, name.count("/") + 1)}
KNOWN = {*FILES, *FOLDERS, *(os.path.splitext(name)[0] for name in FILES)}  # "gateway/s3/documents/s3_cors" means the .c and the .h
NAMES = {os.path.basename(name) for name in FILES}
DATA = re.compile(r"tests/fuzz/corpus/|tests/golden/[0-9a-f]+/|tests/tools/cycles_test.py|docs/images/|LICENSE")  # refers to nothing
SURFACE = "docs/internals/s3-surface.md"
# A data directory and the admin port have a metadata/ too, and former manuals a features/;
# docs/index.html is a key in the tests of websites.
ELSEWHERE = re.compile(r"metadata/[\w/-]+|features/[a-z-]+\.md|docs/\w+(?:\.html)?")
# The console and its tests name admin routes without their prefix, and some of those begin like a folder.
ROUTES = set(re.findall(r'"/admin/v1/([^"]+)"', tree.text("server/admin/admin_routes.def")))
PLACEHOLDER = re.compile(r"NAME|AREA|COMMIT")

GAP = r"[\s*#]+"  # between words, also over the line end of a comment
PATH = re.compile(r"(?<![\w./~$}-])([\w-]+)/[\w./*-]*[\w*]")
BARE = re.compile(r"`([\w-]+\.(?:c|h|py|sh|md))`|(?<![\w./>\])-])([a-z]\w*_\w*\.(?:c|h|py))(?![\w(.\[=])")
TITLE = re.compile(rf'(?<![\w./-])([\w./-]+\.md)[`)\]]*,?{GAP}"([^"]+)"')
ITEM = r"(?:\d+(?:\.\d+)*|[ABEPR]\d+)\b"
NUMBER = re.compile(rf"(docs/[\w/-]+\.md|S3-SURFACE){GAP}(?:section{GAP})?({ITEM}(?:(?:,{GAP}|{GAP}and{GAP}|-){ITEM})*)")
FUNCTIONS = re.compile(r"`([\w/-]+\.[ch])`: (`\w+\(\)`(?:, `\w+\(\)`)*)")  # a file, and functions that stand in it
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]+))?\)")


@functools.cache
def headings(page: str) -> list[str]:
    text = re.sub(r"^```.*?^```", "", tree.text(page), flags=re.M | re.S)
    return [re.sub(r"[`*]", "", title) for title in re.findall(r"^#+ +(.+?) *$", text, re.M)]


@functools.cache
def titles(page: str) -> list[str]:
    """Headings, and the bold words that a paragraph begins with."""
    return headings(page) + re.findall(r"^\*\*(.+?)\*\*", tree.text(page), re.M)


@functools.cache
def anchors(page: str) -> set[str]:
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in headings(page)}


@functools.cache
def items(page: str) -> set[str]:
    """Numbers of sections, and ids of behaviours: (E12), (B9, E26)."""
    ids = re.findall(r"\b[ABEPR]\d+\b", tree.text(page))
    return {title.split(" ")[0].rstrip(".") for title in headings(page)} | set(ids)


def place(name: str, path: str) -> str:
    """What the file `name` means by `path`: something in its own folder, or in the tree."""
    beside = os.path.normpath(os.path.join(os.path.dirname(name), path))
    return beside if beside in KNOWN else path


def is_there(path: str, known: set[str]) -> bool:
    """Patterns too: client_*.py, client_NAME.py."""
    return path in known or bool(fnmatch.filter(known, PLACEHOLDER.sub("*", path)))


def missing(name: str, text: str) -> Iterator[tuple[int, str]]:
    """Places in the text of a file that name what is not there."""
    for match in PATH.finditer(text):
        is_ours = match[1] in FOLDERS or (name.endswith(".md") and place(name, match[1]) in FOLDERS)
        if is_ours and match[0] not in ROUTES and not ELSEWHERE.fullmatch(match[0]) and not is_there(place(name, match[0]), KNOWN):
            yield match.start(), f"there is no {match[0]}"
    for match in BARE.finditer(text):
        is_library = text[match.start() - 1:match.start()] == "<" or text[:match.start()].endswith("\nthird ")
        if not is_library and not is_there(match[1] or match[2], NAMES):
            yield match.start(), f"no file is called {match[1] or match[2]}"
    for match in TITLE.finditer(text):
        page, title = place(name, match[1]), re.sub(GAP, " ", match[2])
        if page in KNOWN and not any(title in known for known in titles(page)):
            yield match.start(), f'{page} has no section "{title}"'
    for match in NUMBER.finditer(text):
        page = SURFACE if match[1] == "S3-SURFACE" else match[1]
        for item in re.findall(ITEM, match[2]) if page in KNOWN else []:
            if item not in items(page):
                yield match.start(), f"{page} has no {item}"
    for match in FUNCTIONS.finditer(text) if name.endswith(".md") else []:
        path = place(name, match[1])
        for function in re.findall(r"\w+(?=\()", match[2]) if path in KNOWN else []:
            if not re.search(rf"^\w.*\b{function}\(", tree.text(path), re.M):
                yield match.start(), f"{path} has no {function}()"
    for match in LINK.finditer(text) if name.endswith(".md") else []:
        target = os.path.normpath(os.path.join(os.path.dirname(name), match[1])) if match[1] else name
        if target not in KNOWN:
            yield match.start(), f"there is no {match[1]}"
        elif match[2] and match[2] not in anchors(target):
            yield match.start(), f"{target} has no #{match[2]}"


def main() -> None:
    findings = []
    for name in FILES:
        text = "" if DATA.match(name) else tree.text(name)
        findings += [(name, text.count("\n", 0, at) + 1, sentence) for at, sentence in missing(name, text)]
    tree.finish(findings)


main()
