#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Cases on machines of `cairn server --cluster` that answer, but do not work. CAIRN_BINARY names another program.

    tests/machines/run_verdicts.py [--list | CASE...]
"""
import sys

from tests.harness.counter import Counter, choose
from tests.machines import copy_cases, verdict_cases

if __name__ == "__main__":
    counter = Counter("verdicts")
    cases = {case.__name__: case for module in (verdict_cases, copy_cases) for case in module.CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
