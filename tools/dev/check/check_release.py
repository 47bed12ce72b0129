#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""A new format level has a new version, and the files that repeat the version agree with CMakeLists.txt.

    tools/dev/check/check_release.py [--write]       --write updates those files
"""
import itertools
import re
import sys
from dataclasses import dataclass
from pathlib import Path

from tools.dev.check import tree

TABLE = "docs/reference/releases.md"
VERSION = r"\d+\.\d+\.\d+"
ROW = re.compile(rf"\| ({VERSION}) \| (\d+) \| (.*?) \|")
# The names of images and packages, the titles of man pages, and the chart.
COPY = re.compile(rf'(\bcairn(?:-cosi)?[:_-]|^\.TH .*"cairn |^(?:appVersion|version): ){VERSION}', re.MULTILINE)
COPIES_IN = ("README.md", "deploy/compose.yaml", "deploy/compose-cluster/compose.yaml", "deploy/helm/cairn/Chart.yaml",
             "docs/guides/", "docs/man/", "docs/reference/")
RELEASED_TWICE = ("0.9.0", 11)

Finding = tuple[str, int, str]


@dataclass(frozen=True)
class Release:
    line: int
    version: str
    level: int
    commit: str

    @property
    def numbers(self) -> list[int]:
        return [int(number) for number in self.version.split(".")]


def table_findings(page: str, version: str, level: int) -> list[Finding]:
    releases = [Release(number, row[1], int(row[2]), row[3]) for number, line in enumerate(page.split("\n"), 1) if (row := ROW.match(line))]
    if not releases or (releases[0].version, releases[0].level) != (version, level):
        return [(TABLE, 1, f"the first row must be version {version} at format level {level} (docs/internals/releasing.md)")]
    findings = []
    for newer, older in itertools.pairwise(releases):
        if newer.numbers <= older.numbers and (newer.version, newer.level) != RELEASED_TWICE:
            findings.append((TABLE, newer.line, f"format level {newer.level} needs a version above {older.version} in CMakeLists.txt"))
        if newer.level not in (older.level, older.level + 1):
            findings.append((TABLE, newer.line, f"level {newer.level} follows {older.level}: each level needs its own version and row"))
        if not re.fullmatch(r"[0-9a-f]{7,}", older.commit):
            findings.append((TABLE, older.line, f"{older.version} has a successor, so its row must name its commit"))
    return findings


def with_version(text: str, version: str) -> str:
    return COPY.sub(rf"\g<1>{version}", text)


def main() -> None:
    [version] = re.findall(rf"project\(cairn VERSION ({VERSION})", tree.text("CMakeLists.txt"))
    [level] = re.findall(r"#define LEVEL_OURS (\d+)", tree.text("common/base/level.c"))
    findings = table_findings(tree.text(TABLE), version, int(level))
    for path in tree.files():
        if not path.startswith(COPIES_IN):
            continue
        if "--write" in sys.argv:
            Path(tree.ROOT, path).write_text(with_version(tree.text(path), version), encoding="utf-8")
        findings += [(path, number, f"does not name version {version}: run tools/dev/check/check_release.py --write")
                     for number, line in enumerate(tree.text(path).split("\n"), 1) if line != with_version(line, version)]
    tree.finish(findings)


if __name__ == "__main__":
    main()
