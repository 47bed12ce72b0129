#!/usr/bin/env python3
"""Each folder of the program has a README with a table "file, what it does", made from the first sentence of each file.

check_rooms.py --write brings the tables up to date, and begins a README where a folder has none.
"""
import collections
import os
import re
import sys

import tree

ROOMS = ("common/", "erasure/", "gateway/", "jobs/", "journal/", "metadata/", "remote/", "server/", "storage-node/", "tools/",
         "upkeep/", "identity/", "kms/", "replication/", "secrets/", "service/", "telemetry/")
BEGIN, END = "<!-- files: tools/check/check_rooms.py --write -->\n", "<!-- end of files -->\n"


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


def table(paths: list[str]) -> str:
    """Of the files of one folder: a header and its .c file are one row."""
    stems = collections.defaultdict(list)
    for path in paths:
        stems[path[:-2]].append(path)
    rows = ["| file | what it does |", "|---|---|"]
    for stem, files in sorted(stems.items()):
        what = next((text for text in map(purpose, sorted(files, reverse=True)) if text), "")
        name = os.path.basename(stem) + (files[0][-2:] if len(files) == 1 else "")
        rows.append(f"| `{name}` | {what.replace('|', chr(92) + '|')} |")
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
        rows = table(paths)
        new = head + BEGIN + rows + END + rest.split(END, 1)[1]
        findings += [(readme, 1, f"no file begins with what it does: {row}") for row in rows.splitlines() if re.search(r"->|\|  \|$", row)]
        if "--write" in sys.argv:
            with open(full, "w", encoding="utf-8") as file:
                file.write(new)
        elif not os.path.isfile(full) or new != tree.text(readme):
            findings.append((readme, 1, "its table of files is not today's: tools/check/check_rooms.py --write"))
    tree.finish(findings)


if __name__ == "__main__":
    main()
