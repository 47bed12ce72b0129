#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""docs/internals/assumptions.md: each test that it names is there, and the versions that it was read in are those that are installed. Another
version is no failure: it is said, and somebody has to look."""
import os
import re
import subprocess

from tools.dev.check import tree
from tools.dev.dist import raft

PAGE = "docs/internals/assumptions.md"
HEADING = re.compile(r"^## .*: (\S+) (\d[\w., ]*)$", re.M)


def installed(package: str) -> str:
    """By pkg-config; empty where it is not there."""
    done = subprocess.run(["pkg-config", "--modversion", package], capture_output=True, text=True, check=False,
                          env=os.environ | raft.environment())
    return done.stdout.strip()


def missing_tests(page: str) -> list[tuple[str, int, str]]:
    """Names in the last column that no test program has."""
    tests = "".join(tree.text(path) for path in tree.files(".c", ".py") if path.startswith("tests/"))
    found = []
    for number, line in enumerate(page.split("\n"), 1):
        cells = line.split(" | ")
        for name in re.findall(r"`(\w+)`", cells[-1]) if len(cells) == 3 else []:
            if not re.search(rf"\b{name}\b", tests):
                found.append((PAGE, number, f"no test is called {name}"))
    return found


def main() -> None:
    page = tree.text(PAGE)
    findings = missing_tests(page)
    if findings:
        tree.finish(findings)
    others = [f"{package} {installed(package) or 'none'} is installed, {PAGE} was read in {version}"
              for package, version in HEADING.findall(page) if installed(package) not in version.split(", ")]
    if others:
        print("NOTE", "; ".join(others))


main()
