"""Prints a result line (tests/harness/counter.py) for each cmocka test in a JUnit report of ctest.

    ctest_cases.py SUITE REPORT

A program that is not made with cmocka, such as the replay of a fuzz corpus, is one test.
"""
import collections
import re
import sys
from collections.abc import Iterator
from xml.etree import ElementTree

# cmocka repeats failed and skipped tests in its summary, so only the first verdict after a test's RUN line counts.
TEST = re.compile(r"^\[ RUN      \] (.+)\n((?s:.*?))\[ +(OK|FAILED|SKIPPED) +\] \1$", re.M)
LABELS = {"OK": "ok", "FAILED": "FAILED", "SKIPPED": "SKIPPED"}
NOT_RUN = re.compile(r"\[ NOT RUN  \] (.+)")  # printed by tests/lib/not_run.h


def result(name: str, output: str, verdict: str) -> tuple[str, str]:
    if verdict == "SKIPPED" and (reason := NOT_RUN.search(output)):
        return "NOT-RUN", f"{name}: {reason[1]}"
    return LABELS[verdict], name


def results(program: ElementTree.Element) -> Iterator[tuple[str, str]]:
    name, status = program.get("name", ""), program.get("status")
    tests = [result(f"{name}.{test}", output, verdict) for test, output, verdict in TEST.findall(program.findtext("system-out", ""))]
    yield from tests
    if status == "run" and not tests:
        yield "ok", name
    elif status != "run" and all(label != "FAILED" for label, _ in tests):  # a crash, a leak, a time-out, or it did not start
        yield "FAILED", f"{name}: ctest says '{status}'"


def main() -> int:
    suite, report = sys.argv[1:]
    counts: collections.Counter[str] = collections.Counter()
    for program in ElementTree.parse(report).iter("testcase"):
        for label, text in results(program):
            counts[label] += 1
            print(f"{label} {suite}: {text}")
    print(f"suite {suite}: {counts['ok']} passed, {counts['FAILED']} failed, {counts['SKIPPED'] + counts['NOT-RUN']} skipped")
    return 1 if counts["FAILED"] or not counts else 0


if __name__ == "__main__":
    sys.exit(main())
