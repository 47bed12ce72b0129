#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""server/admin/openapi describes exactly the routes that the server has, and the reference page is generated from it.

check_routes.py --write regenerates the page's list of routes.
"""
import sys
import textwrap
from pathlib import Path

from tools.dev import admin_api
from tools.dev.admin_api import Json
from tools.dev.check import tree

PAGE = "docs/reference/admin-api.md"
ROUTES = "server/admin/admin_routes.def"
SOURCES = "server/admin/openapi"
BEGIN, END = "<!-- routes: tools/dev/check/check_routes.py --write -->\n", "<!-- end of routes -->\n"
LINE_WIDTH = 140


def row(name: str, source: Json, route: admin_api.Route) -> str:
    method, path = name.split()
    action = "root only" if route.action == "root" else f"`{route.action}`"
    place = "" if route.place == "leader" else f" Answered by the {route.place}."
    return f"| `{method} {admin_api.PREFIX}{path}` | {action} | {source['summary']}{place} |"


def section(file: str, subject: Json, routes: dict[str, admin_api.Route]) -> str:
    """A description of several lines is Markdown with its own line breaks."""
    text = subject.get("description", "").strip()
    introduction = text if "\n" in text else textwrap.fill(text, LINE_WIDTH, break_on_hyphens=False)
    rows = [row(name, source, routes[name]) for name, source in subject["routes"].items() if name in routes]
    parts = [f"### {subject['title']}", introduction, f"Parameters, responses and errors: [{file}](../../{SOURCES}/{file})",
             "\n".join(["| route | required action | description |", "|---|---|---|", *rows])]
    return "\n\n".join(filter(None, parts)) + "\n\n"


def line_of(file: str, text: str) -> int:
    return int(tree.text(file).partition(text)[0].count("\n") + 1)


def main() -> None:
    try:
        admin_api.document()
    except admin_api.DescriptionError as error:
        sys.exit(f"{SOURCES}: {error}")
    routes = admin_api.server_routes()
    subjects = {file: subject for file, subject in admin_api.subjects().items() if "routes" in subject}
    described = {name: f"{SOURCES}/{file}" for file, subject in subjects.items() for name in subject["routes"]}
    findings = [(ROUTES, line_of(ROUTES, name.replace(" ", f'", "{admin_api.PREFIX}') + '"'), f"describe {name} in {SOURCES}")
                for name in routes if name not in described]
    findings += [(file, line_of(file, f"{name}:"), f"the server has no route {name}")
                 for name, file in described.items() if name not in routes]

    head, rest = tree.text(PAGE).split(BEGIN)
    old, tail = rest.split(END)
    new = "".join(section(file, subject, routes) for file, subject in sorted(subjects.items(), key=lambda item: item[1]["title"]))
    if "--write" in sys.argv:
        Path(tree.ROOT, PAGE).write_text(head + BEGIN + new + END + tail, encoding="utf-8")
    elif new != old:
        findings.append((PAGE, line_of(PAGE, BEGIN), "the list of routes is out of date: run tools/dev/check/check_routes.py --write"))
    tree.finish(findings)


if __name__ == "__main__":
    main()
