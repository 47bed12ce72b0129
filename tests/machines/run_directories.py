#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The cases of directory_cases.py. CAIRN_BINARY names another program.

    tests/machines/run_directories.py [--list | CASE...]
"""
import sys

from tests.harness.counter import Counter, choose
from tests.machines import directory_cases

if __name__ == "__main__":
    counter = Counter("supervised_directories")
    cases = {case.__name__: case for case in directory_cases.CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
