#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Each folder of the program has a README with a table that describes its files.

check_rooms.py --write adds and removes rows, and creates a README where a folder has none. A new row starts with the first sentence of
its file. Existing descriptions are kept, so they can be edited in the README.
"""
import collections
import os
import re
import sys

from tools.dev.check import tree

ROOMS = ("common/", "erasure/", "features/", "gateway/", "metadata/", "server/", "storage-node/", "tools/", "upkeep/")
BEGIN, END = "<!-- files: tools/dev/check/check_rooms.py --write -->\n", "<!-- end of files -->\n"


def purpose(path: str) -> str:
    """The first sentence of the comment that a file begins with, without the file's name; "" where there is none."""
    match = re.match(r'(?:#include "[^"\n]+"\n\n?)?/\*(.*?)\*/', tree.text(path), re.S)
    if not match:
        return ""
    text = re.sub(r"\n *\* ?", "\n", match.group(1)).strip()
    text = re.sub(r"\s+", " ", text.split("\n\n")[0])
    text = re.sub(r"^[a-z0-9_]+ - ", "", text)
    sentence = re.match(r".*?[.:](?= [A-Z`]|$)", text)
    return (sentence.group(0) if sentence else text).rstrip(".:")


def descriptions(rows: str) -> dict[str, str]:
    """The descriptions in an existing table, by file name without its suffix."""
    return dict(re.findall(r"^\| `(\w+)(?:\.[ch])?` \| (.+) \|$", rows, re.M))


def table(paths: list[str], kept: dict[str, str]) -> str:
    """Of the files of one folder: a header and its .c file are one row."""
    stems = collections.defaultdict(list)
    for path in paths:
        stems[path[:-2]].append(path)
    rows = ["| file | what it does |", "|---|---|"]
    for stem, files in sorted(stems.items()):
        comments = (text.replace("|", "\\|") for text in map(purpose, sorted(files, reverse=True)) if text)
        what = kept.get(os.path.basename(stem)) or next(comments, "")
        name = os.path.basename(stem) + (files[0][-2:] if len(files) == 1 else "")
        rows.append(f"| `{name}` | {what} |")
    return "\n".join(rows) + "\n"


def main() -> None:
    folders = collections.defaultdict(list)
    findings = []
    for path in tree.files(".c", ".h"):
        if path.startswith(ROOMS):
            folders[os.path.dirname(path)].append(path)
    for folder, paths in folders.items():
        readme = os.path.join(folder, "README.md")
        full = os.path.join(tree.ROOT, readme)
        text = tree.text(readme) if os.path.isfile(full) else f"# {folder}\n\n{BEGIN}{END}"
        if BEGIN not in text:
            text = text.rstrip("\n") + f"\n\n## Files\n{BEGIN}{END}"
        head, rest = text.split(BEGIN, 1)
        old_rows, tail = rest.split(END, 1)
        rows = table(paths, descriptions(old_rows))
        new = head + BEGIN + rows + END + tail
        findings += [(readme, 1, f"this row needs a description: {row}") for row in rows.splitlines() if re.search(r"->|\|  \|$", row)]
        if "--write" in sys.argv:
            with open(full, "w", encoding="utf-8") as file:
                file.write(new)
        elif not os.path.isfile(full) or new != tree.text(readme):
            findings.append((readme, 1, "its table of files is out of date: run tools/dev/check/check_rooms.py --write"))
    tree.finish(findings)


if __name__ == "__main__":
    main()
