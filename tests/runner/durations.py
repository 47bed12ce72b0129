"""Copies the durations of the recorded passes into tests/durations.toml, and drops the estimates that they replace."""
import re

from . import catalog, records

HEADING = """# Minutes from the start of a suite's first case to the end of its last, on two 2 GHz cores while other suites run beside it.
# Builds and downloads before its start are not counted. Written by tests/run.sh durations.
"""


def without_estimate(tables: str, name: str) -> str:
    return re.sub(rf"(^\[{name}\]\n(?:.+\n)*?)minutes = .*\n", r"\1", tables, flags=re.M)


def write() -> None:
    minutes = catalog.measured_minutes()
    for suite in catalog.suites():
        if (record := records.load(suite)) and record.result == records.State.PASSED:
            minutes[suite.name] = max(0.1, round(record.seconds / 60, 1))
    measured = sorted(suite.name for suite in catalog.suites() if suite.name in minutes)
    catalog.DURATIONS.write_text(HEADING + "".join(f"{name} = {minutes[name]}\n" for name in measured), encoding="utf-8")
    path = catalog.TESTS / "suites.toml"
    tables = path.read_text(encoding="utf-8")
    for name in measured:
        tables = without_estimate(tables, name)
    path.write_text(tables, encoding="utf-8")
    print(f"{len(measured)} of {len(catalog.suites())} suites are measured. If one has changed its part, run tools/dev/suite_table.py.")
