"""Parts of the manual's pages, for the tests that type them."""
import re
from pathlib import Path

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
