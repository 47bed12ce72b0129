#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Runs each tools/dev/check/check_NAME.py as one case. This is `make check`.

    tests/tools/checks_test.py [--newest] [--list | NAME...]

--newest is passed on to the checks: check_s3_model.py then fetches the newest botocore, which is not pinned.
"""
import subprocess
import sys
from pathlib import Path

from tests.harness.counter import Counter, Skip, choose, equal

ROOT = Path(__file__).resolve().parents[2]
CANNOT_LOOK = 77


def check(path, options):
    command = [sys.executable, "-B", path, *options]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode == CANNOT_LOOK:
        raise Skip(done.stdout.strip())
    print(done.stdout, end="")
    equal(done.returncode, 0, f"the status of {path.name}")


def main():
    checks = {path.stem.removeprefix("check_"): path for path in sorted(ROOT.glob("tools/dev/check/check_*.py"))}
    counter = Counter("check")
    options = [word for word in sys.argv[1:] if word == "--newest"]
    for name in choose(checks, [word for word in sys.argv[1:] if word not in options]):
        counter.case(name, check, checks[name], options)
    counter.finish()


if __name__ == "__main__":
    main()
