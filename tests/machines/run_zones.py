#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The cases of witness_cases.py and zone_cases.py. CAIRN_BINARY names another program.

    tests/machines/run_zones.py [--list | CASE...]
"""
import sys

from tests.harness.counter import Counter, choose
from tests.machines import witness_cases, zone_cases

if __name__ == "__main__":
    counter = Counter("zones")
    cases = {case.__name__: case for case in (*witness_cases.CASES, *zone_cases.CASES)}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
