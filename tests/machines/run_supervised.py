#!/usr/bin/env python3
"""Cases on clusters whose machines each run `cairn server --cluster`. CAIRN_BINARY names another program.

    tests/machines/run_supervised.py [--list | CASE...]
"""
import sys

import import_paths  # noqa: F401
import access_cases
import distance_cases
import founding_cases
import healing_cases
import repair_traffic
from counter import Counter, choose

if __name__ == "__main__":
    counter = Counter("supervised")
    modules = (healing_cases, access_cases, founding_cases, repair_traffic, distance_cases)
    cases = {case.__name__: case for module in modules for case in module.CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
