#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Durability: kills, lost disks, full disks, flipped bits, failed system calls. Fails on any loss.

    tests/durability/run_durability.py [--kill-rounds N] [--long] [NAME...]

NAME: kill9 disk_loss enospc corruption inject (default: all). CAIRN_SEED replays a printed seed.
"""
import argparse
import importlib

from tests.durability.faults_common import Counter
from tests.harness.counter import choose

PROGRAMS = ["kill9", "disk_loss", "corruption", "enospc", "inject"]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kill-rounds", type=int, default=10)
    parser.add_argument("--long", action="store_true")
    parser.add_argument("--list", action="store_true", help="print the names")
    parser.add_argument("names", nargs="*", default=PROGRAMS)
    options = parser.parse_args()
    counter = Counter("durability")
    for name in choose(PROGRAMS, ["--list"] if options.list else options.names):
        module = importlib.import_module("tests.durability." + name)
        print(f"-- {name}", flush=True)
        argument = options.kill_rounds if name == "kill9" else options.long
        try:
            module.run(counter, argument)
        except Exception as error:  # a program that cannot go on has failed; the others still run
            counter.fail(name, error)
    counter.finish()


main()
