#!/usr/bin/env python3
"""Updates the tables of docs/reference/metrics.md and docs/reference/log-events.md from the C sources.

    tools/dev/telemetry_pages.py [--check]

A metric's row comes entirely from its declaration. An event's level and fields come from the calls that log it; its explanation
is written in the page. With --check nothing is written, and the exit status is 1 if a page is out of date.
"""
import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
METRICS_PAGE = "docs/reference/metrics.md"
EVENTS_PAGE = "docs/reference/log-events.md"
METRICS_HEAD = "| Metric | Type | Meaning |\n|---|---|---|\n"
EVENTS_HEAD = "| Event | Level | Fields | Meaning and action |\n|---|---|---|---|\n"

NAME = r"(?P<name>(?:cairn|process)_\w+)"
TYPE = r"(?P<type>counter|gauge|histogram)"
HELP = r'(?P<help>[A-Z0-9][^"\\]*\.)'
DECLARATIONS = (  # Each has the prefix that the code adds to the name.
    ("", re.compile(rf'"{NAME}",\s*(?:"{TYPE}",\s*)?"{HELP}"')),
    ("", re.compile(rf"# HELP {NAME} {HELP}\\n# TYPE \w+ {TYPE}")),
    ("cairn_disk_", re.compile(rf'GAUGE\("(?P<name>\w+)", "{TYPE}", \w+,\s*"{HELP}"')),
)
NOT_METRICS = {"cairn_events", "cairn_disk_"}  # A PostgreSQL table, and the prefix above.
STATEMENT = re.compile(r'(?:"(?:\\.|[^"\\])*"|[^;"])*')
EVENT = re.compile(r"(?:LOG_(?P<level>[A-Z]+)\(\s*)?log_event\((?P<names>[^,;]*)|voter_event\([^,;]*,(?P<voter_names>[^,;]*)")


@dataclass
class Event:
    levels: set[str] = field(default_factory=set)
    fields: set[str] = field(default_factory=set)


def sources() -> Iterator[str]:
    """The server's C files, with adjacent string literals joined."""
    for folder in sorted(ROOT.iterdir()):
        if folder.is_dir() and folder.name not in ("build", "data", "tests", "tools") and not folder.name.startswith("."):
            for path in sorted(folder.rglob("*.c")):
                yield re.sub(r'"\n\s*"', "", path.read_text(encoding="utf-8"))


def metric_rows(texts: list[str], problems: list[str]) -> str:
    rows, mentioned = {}, set()
    for text in texts:
        mentioned |= set(re.findall(r'"(cairn_\w+)', text))
        for prefix, pattern in DECLARATIONS:
            for found in pattern.finditer(text):
                name = prefix + found["name"]
                kind = found["type"] or ("counter" if name.endswith("_total") else "gauge")
                rows[name] = f"| `{name}` | {kind} | {found['help']} |\n"
    for name in sorted(mentioned - NOT_METRICS - rows.keys()):
        if re.sub(r"_(bucket|sum|count)$", "", name) not in rows:
            problems.append(f"{METRICS_PAGE}:1: {name} is not declared with a help sentence directly after its name and type")
    return "".join(rows[name] for name in sorted(rows))


def event_names(text: str, call: re.Match[str]) -> list[str]:
    """The names that a call logs. A variable `event` is set in the same function, or is that function's last parameter."""
    argument = call["names"] or call["voter_names"]
    if argument.strip(" )") == "event":
        function = list(re.finditer(r"^\w[^(\n]*\b(\w+)\(", text[:call.start()], re.MULTILINE))[-1]
        assigned = re.findall(r"\*event = ([^;]*)", text[function.start():call.start()])
        argument = " ".join(assigned or re.findall(rf'\b{function[1]}\([^;"]*("\w+")\)', text))
    return re.findall(r'"(\w+)"', argument)


def logged_events(texts: list[str]) -> dict[str, Event]:
    events: dict[str, Event] = defaultdict(Event)
    for text in texts:
        for found in EVENT.finditer(text) if "_event(" in text else ():
            if found["level"] == "DEBUG":
                continue
            statement = STATEMENT.match(text, found.start())
            assert statement is not None
            fields = set(re.findall(r'\blog_(?!event)\w+\(\s*"(\w+)",', statement[0]))
            if "log_error_of(" in statement[0]:
                fields.add("error")
            if found["voter_names"]:  # The voter's owner logs all its events in one form.
                levels, fields = ["WARN"], {"path", "reason"}
            elif found["level"]:
                levels = [found["level"]]
            else:  # The fields are collected first, and logged later in the function. Batches are informational.
                levels = re.findall(r"LOG_LEVEL_(\w+)", text[found.end():].partition("\n}")[0]) or ["INFO"]
            for name in event_names(text, found):
                events[name].levels |= {level.lower() for level in levels}
                events[name].fields |= fields
    return events


def event_rows(texts: list[str], problems: list[str]) -> str:
    page = (ROOT / EVENTS_PAGE).read_text(encoding="utf-8")
    meanings = dict(re.findall(r"^\| `(\w+)` \|[^|]*\|[^|]*\| (.*) \|$", page, re.MULTILINE))
    rows = []
    for name, event in sorted(logged_events(texts).items()):
        if not meanings.get(name):
            problems.append(f"{EVENTS_PAGE}:1: the event {name} needs an explanation in the last column of its row")
        rows.append(f"| `{name}` | {', '.join(sorted(event.levels))} | {', '.join(sorted(event.fields))} | {meanings.get(name, '')} |\n")
    return "".join(rows)


def main() -> None:
    if sys.argv[1:] not in ([], ["--check"]):
        sys.exit(__doc__)
    texts = list(sources())
    problems: list[str] = []
    for page, head, rows in ((METRICS_PAGE, METRICS_HEAD, metric_rows), (EVENTS_PAGE, EVENTS_HEAD, event_rows)):
        old = (ROOT / page).read_text(encoding="utf-8")
        new = old.partition(head)[0] + head + rows(texts, problems)
        if not sys.argv[1:]:
            (ROOT / page).write_text(new, encoding="utf-8")
        elif new != old:
            problems.append(f"{page}:1: is out of date: run tools/dev/telemetry_pages.py")
    for problem in problems:
        print(problem)
    sys.exit(1 if problems else 0)


if __name__ == "__main__":
    main()
