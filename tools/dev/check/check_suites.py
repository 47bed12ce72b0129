#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Every source folder is claimed by a suite of tests/suites.toml, and every claimed path exists."""
import os

from tests.runner import catalog, coverage
from tools.dev.check import tree

CATALOG = "tests/suites.toml"
SOURCE = (".c", ".h", ".def", ".py", ".sh", ".ts", ".tsx", ".go", ".cmake", ".yaml", ".yml")


def main() -> None:
    findings = [(CATALOG, 1, f"{suite.name} covers nothing") for suite in catalog.suites() if not coverage.paths_of(suite)]
    paths = sorted({path for suite in catalog.suites() for path in suite.covers} - {coverage.EVERYTHING})
    findings += [(CATALOG, 1, f"no file matches {path}") for path in paths if not coverage.files_at(path)]
    claimed = {name for path in paths for name in coverage.files_at(path)}
    unclaimed = {os.path.dirname(name): name for name in tree.files(*SOURCE) if name not in claimed and not name.startswith("tests/")}
    findings += [(name, 1, f"no suite claims {folder or name}: add it to a `covers` in {CATALOG}") for folder, name in unclaimed.items()]
    tree.finish(findings)


main()
