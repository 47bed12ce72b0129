"""Parts of the manual's pages, for the tests that type them and compare their output."""
import re
from pathlib import Path

from tests.harness.counter import true

ROOT = Path(__file__).resolve().parents[2]
CODE = re.compile(r"^```.*?^```$", re.M | re.S)


def section(page: str, heading: str | None = None) -> str:
    """The text under a heading, with its subsections, or else the whole page. The page is a path in the repository."""
    text = (ROOT / page).read_text(encoding="utf-8")
    if heading is None:
        return text
    prose = CODE.sub(lambda code: " " * len(code[0]), text)  # comments in code look like headings
    [start] = re.finditer(rf"^(#+) {re.escape(heading)}$", prose, re.M)
    end = re.compile(rf"^#{{1,{len(start[1])}}} ", re.M).search(prose, start.end())
    return text[start.end():end.start() if end else None]


def blocks(page: str, heading: str | None = None, language: str = "sh") -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```$", section(page, heading), re.M | re.S)


def transcript(page: str, heading: str | None = None) -> list[tuple[str, str]]:
    """The commands that the page shows as "$ command", each with its output."""
    return re.findall(r"^    \$ (.*)\n((?:    (?!\$ ).*\n|\n(?=    (?!\$ )))*)", section(page, heading), re.M)


def wording(output: str) -> list[str]:
    """Its lines, without what differs from run to run: ids, numbers, their units and plurals, and the padding of columns."""
    output = re.sub(r"\b(?:[0-9a-f]{12,}|\d)(?:[\w:.-]*\w)?(?: (?:(?:[KMGT]i)?B|(?:second|minute|hour|day)s?)\b)?", "#", output)
    output = re.sub(r"(?<=[a-z])s\b", "", output)
    return [" ".join(line.split()) for line in output.splitlines()]


def assert_shown(shown: str, said: str) -> None:
    """The lines that the page shows were printed, in that order. "..." stands for anything."""
    remaining = iter(wording(said))
    for line in wording(shown):
        if line not in ("", "..."):
            expected = ".*".join(map(re.escape, line.split("...")))
            true(any(re.fullmatch(expected, printed) for printed in remaining), f"the page shows {line!r}, but the output is:\n{said}")
