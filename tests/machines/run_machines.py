#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Fixed cases on clusters of a few machines. CAIRN_BINARY names another program.

    [CAIRN_TEST_FORM=cluster|roles] tests/machines/run_machines.py [--list | CASE...]
"""
import sys

from tests.harness.counter import Counter, choose
from tests.machines import exemption_cases, interruption_cases, layout_cases, link_cases, status_cases, upgrade_cases
from tests.machines.deployment import rig_form

# The upgrades come first: building the earlier release may need the network, which the first rig leaves for good.
MODULES = (upgrade_cases, link_cases, interruption_cases, status_cases, layout_cases, exemption_cases)

if __name__ == "__main__":
    counter, form = Counter("machines"), rig_form()
    cases = {case.__name__: case for module in MODULES for case in module.CASES}
    for name in choose(list(cases), sys.argv[1:]):
        failed_before = counter.failed
        counter.case(name, cases[name])
        if counter.failed > failed_before:
            print(f"To repeat it: CAIRN_TEST_FORM={form} tests/machines/run_machines.py {name}")
    counter.finish()
