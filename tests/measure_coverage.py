#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Reports the lines and branches of the product that tests reach, by folder. This is `make coverage`.

It runs the C tests, which are called "unit" here, and the short suites that test the ordinary program. The report is in
build/coverage/report: folders.md, the functions that never ran in unreached.txt, and every line in html/.
"""
import argparse
import collections
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from tests.runner import catalog
from tests.runner.catalog import ROOT

BUILD = ROOT / "build" / "coverage"
COUNTS, REPORT = BUILD / "counts", BUILD / "report"
PASSED = COUNTS / "passed.txt"
C_TESTS = "unit"
BATCH_SUITES = 12  # enough to keep the cores busy, while an interruption loses little
TOTALS = ("LH", "LF", "BRH", "BRF")  # LCOV's names for the lines that were hit and found, and for the branches


@dataclass
class SourceFile:
    path: str
    totals: collections.Counter[str] = field(default_factory=collections.Counter)
    unreached: list[str] = field(default_factory=list)


def default_suites() -> list[str]:
    """The others build programs of their own, or test the repository's tools."""
    return [C_TESTS, *(suite.name for suite in catalog.suites() if suite.part == "short" and suite.build == ["release cairn"])]


def prepare_counts() -> None:
    """Some tests run the server as another user, who must be able to count too."""
    COUNTS.mkdir(exist_ok=True)
    PASSED.touch()
    subprocess.run([BUILD / "cairn", "version"], check=True)
    subprocess.run(["chmod", "-R", "a+rwX", COUNTS], check=True)


def batches_of(names: list[str]) -> Iterator[tuple[list[str], list[str]]]:
    """The names of each batch, and its command."""
    if C_TESTS in names:
        yield [C_TESTS], ["tests/run_unit.sh", "coverage"]
    suites = [name for name in names if name != C_TESTS]
    for first in range(0, len(suites), BATCH_SUITES):
        batch = suites[first:first + BATCH_SUITES]
        yield batch, ["tests/run.sh", "--suites", *batch]


def run_tests(names: list[str]) -> list[str]:
    """Returns the names in the batches that failed."""
    failed = []
    for batch, command in batches_of(names):
        if subprocess.run(command, env=os.environ | {"CAIRN_BINARY": str(BUILD / "cairn")}, check=False).returncode != 0:
            failed += batch
            continue
        with PASSED.open("a", encoding="utf-8") as file:
            print(*batch, file=file)
    return failed


def read_lcov(lines: Iterable[str]) -> Iterator[SourceFile]:
    source = SourceFile("")
    for line in lines:
        key, _, value = line.partition(":")
        if key == "SF":
            source = SourceFile(os.path.relpath(value))
        elif key in TOTALS:
            source.totals[key] = int(value)
        elif key == "FNDA" and value.startswith("0,") and source.path.endswith(".c"):  # each user of a header has its own copies
            source.unreached.append(value[2:].rpartition(":")[2])
        elif key == "end_of_record":
            yield source


def folder_of(path: str) -> str:
    folders = path.split("/")[:-1] or [path]
    return "/".join(folders[:2])


def table_of(sources: list[SourceFile]) -> str:
    folders: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)
    for source in sources:
        folders[folder_of(source.path)] += source.totals
    rows = [*sorted(folders.items()), ("**all**", sum(folders.values(), collections.Counter[str]()))]
    return "| folder | lines | reached | branches | reached |\n|---|--:|--:|--:|--:|\n" + "".join(
        f"| {name} | {totals['LF']:,} | {totals['LH'] / max(1, totals['LF']):.1%} | {totals['BRF']:,} | "
        f"{totals['BRH'] / max(1, totals['BRF']):.1%} |\n" for name, totals in rows)


def write_report() -> None:
    shutil.rmtree(REPORT, ignore_errors=True)
    REPORT.mkdir()
    merged = REPORT / "counts.profdata"
    subprocess.run(["llvm-profdata-22", "merge", "--sparse", *COUNTS.glob("*.profraw"), f"--output={merged}"], check=True)
    # The program holds only the objects that something refers to. The tests' library holds all but main.c.
    inputs = [str(BUILD / "cairn"), f"--object={BUILD}/tests/libcairn_shared.so", f"--instr-profile={merged}",
              f"--compilation-dir={ROOT}", "--ignore-filename-regex=^/usr/|/build/coverage/"]
    lcov = subprocess.run(["llvm-cov-22", "export", "--format=lcov", *inputs], stdout=subprocess.PIPE, text=True, check=True).stdout
    sources = list(read_lcov(lcov.splitlines()))
    if not any(source.totals["LH"] for source in sources) or not all(os.path.isfile(source.path) for source in sources):
        sys.exit("llvm-cov reports no line as reached, or names files that do not exist")
    subprocess.run(["llvm-cov-22", "show", "--format=html", "--show-branches=count", f"--output-dir={REPORT}/html", *inputs], check=True)
    (REPORT / "folders.md").write_text(table_of(sources), encoding="utf-8")
    (REPORT / "unreached.txt").write_text("".join(f"{source.path}: {name}()\n" for source in sources for name in source.unreached),
                                          encoding="utf-8")
    print(f"\n{table_of(sources)}\nThe details are in {REPORT.relative_to(ROOT)}.")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suites", nargs="*", metavar="SUITE", help="only these suites of tests/suites.toml")
    parser.add_argument("--resume", action="store_true", help="keep the counts so far, and leave out the suites that have passed")
    options = parser.parse_args()
    if unknown := set(options.suites) - {suite.name for suite in catalog.suites()}:
        parser.error(f"there is no suite '{min(unknown)}'")
    if subprocess.run(["tools/dev/build.sh", "coverage", "cairn", "cairn_shared"], check=False).returncode != 0:
        return 1
    if not options.resume:
        shutil.rmtree(COUNTS, ignore_errors=True)
    prepare_counts()
    passed = PASSED.read_text(encoding="utf-8").split()
    failed = run_tests([name for name in options.suites or default_suites() if name not in passed])
    write_report()
    if failed:
        print(f"A test failed in one of these suites, so the figures may be too low: {' '.join(failed)}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
