#!/usr/bin/env python3
"""The reference of the admin API lists and describes exactly the routes that the server has.

check_routes.py --write regenerates the table. It keeps the descriptions, which are edited in the page.
"""
import re
import sys
from pathlib import Path

import tree

PAGE = "docs/reference/admin-api.md"
ROUTES = "server/admin/admin_routes.def"
ACTIONS = "gateway/access/policy/operator_action.c"
BEGIN, END = "<!-- routes: tools/check/check_routes.py --write -->\n", "<!-- end of routes -->\n"
PLACES = {"BY_LEADER": "leader", "BY_VOTER": "voter", "BY_EACH": "process"}


def table(descriptions: dict[str, str]) -> str:
    actions = {name: f"`cairn:{text}`" for name, text in re.findall(r'\[(MAY_\w+)\] = SERVICE "(\w+)"', tree.text(ACTIONS))}
    actions["MAY_ROOT_ONLY"] = "root only"
    routes = [[field.strip(' "\n') for field in row.split(",")] for row in re.findall(r"^ROUTE\(([^)]*)\)", tree.text(ROUTES), re.M)]
    rows = ["| route | answered by | required action | description |", "|---|---|---|---|"]
    for method, path, _, place, action, *_ in sorted(routes, key=lambda route: (route[1], route[0])):
        if place == "BY_NODE":  # internal RPC, not served over HTTP
            continue
        name = f"{method} {path}"
        rows.append(f"| `{name}` | {PLACES[place]} | {actions[action]} | {descriptions.get(name, '')} |")
    return "\n".join(rows) + "\n"


def main() -> None:
    head, rest = tree.text(PAGE).split(BEGIN)
    old, tail = rest.split(END)
    new = table(dict(re.findall(r"^\| `([^`]+)` \|[^|]*\|[^|]*\| (.+) \|$", old, re.M)))
    first_line = head.count("\n") + 2
    findings = [(PAGE, number, f"{row.split('`')[1]} needs a description")
                for number, row in enumerate(new.splitlines(), first_line) if re.search(r"\| +\|$", row)]
    if "--write" in sys.argv:
        Path(tree.ROOT, PAGE).write_text(head + BEGIN + new + END + tail, encoding="utf-8")
    elif new != old:
        findings.append((PAGE, first_line, "the table of routes is out of date: run tools/check/check_routes.py --write"))
    tree.finish(findings)


if __name__ == "__main__":
    main()
