#!/usr/bin/env -S PYTHONPATH=. /usr/bin/python3 -B
"""Fixed cases on clusters of a few machines. CAIRN_BINARY names another program.

    tests/machines/run_machines.py [--list | CASE...]
"""
import sys

from tests.harness.counter import Counter, choose
from tests.machines import exemption_cases, interruption_cases, layout_cases, link_cases, status_cases, upgrade_cases

# The upgrades come first: building the earlier release may need the network, which the first rig leaves for good.
MODULES = (upgrade_cases, link_cases, interruption_cases, status_cases, layout_cases, exemption_cases)

if __name__ == "__main__":
    counter = Counter("machines")
    cases = {case.__name__: case for module in MODULES for case in module.CASES}
    for name in choose(list(cases), sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()
