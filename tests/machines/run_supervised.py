#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Cases on clusters whose machines each run `cairn server --cluster`. CAIRN_BINARY names another program.

    tests/machines/run_supervised.py [--list | CASE...]
"""
import sys

from tests.harness.counter import Counter, choose
from tests.machines import access_cases, distance_cases, founding_cases, healing_cases, repair_traffic, rig_cases

if __name__ == "__main__":
    counter = Counter("supervised")
    modules = (healing_cases, access_cases, founding_cases, repair_traffic, distance_cases, rig_cases)
    cases = {case.__name__: case for module in modules for case in module.CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
