#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The manual lists MinIO's extensions as the gateway treats them. check_minio_extensions.py --write regenerates the table."""
import re
import sys
from pathlib import Path

from tools.dev.check import tree

PAGE = "docs/reference/minio-extensions.md"
EXTENSIONS = "gateway/s3/minio_extensions.def"
BEGIN, END = "<!-- extensions: tools/dev/check/check_minio_extensions.py --write -->\n", "<!-- end of extensions -->\n"
SCOPES = {"ALWAYS": "Yes", "NEVER": "No", "SNOWBALL": "In PutObject", "DELETE_BUCKET": "In DeleteBucket"}


def table() -> str:
    rows = ["| Parameter or header | Accepted | Notes |", "|---|---|---|"]
    for place, name, scope, text in re.findall(r'^EXTENSION\((\w+),\s+"(.+?)",\s+(\w+),\s+"(.+)"\)', tree.text(EXTENSIONS), re.M):
        notes = re.sub(r" '(.+?)'", r" `\1`", text)
        rows.append(f"| `{'?' if place == 'PARAMETER' else ''}{name}` | {SCOPES[scope]} | {notes} |")
    return "\n".join(rows) + "\n"


def main() -> None:
    head, rest = tree.text(PAGE).split(BEGIN)
    old, tail = rest.split(END)
    findings = []
    if "--write" in sys.argv:
        Path(tree.ROOT, PAGE).write_text(head + BEGIN + table() + END + tail, encoding="utf-8")
    elif table() != old:
        findings.append((PAGE, head.count("\n") + 2, "the table is out of date: run tools/dev/check/check_minio_extensions.py --write"))
    tree.finish(findings)


if __name__ == "__main__":
    main()
