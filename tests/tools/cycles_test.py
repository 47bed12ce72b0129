#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`make check` reports planted cycles of includes.

    tests/tools/cycles_test.py [--list | CASE...]
"""
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness.counter import Counter, choose, equal
from tests.harness.paths import ROOT
from tests.tools.sample_project import contains

CHECK = "tools/dev/check/check_cycles.py"
LAYERED = {"server/a.c": ["tools/b.h", "features/jobs/c.h"], "server/d.c": ["tools/b.h"], "tools/b.h": ["features/remote/e.h"],
           "tools/f.h": ["features/remote/e.h"], "features/jobs/c.h": ["features/remote/e.h"],
           "features/jobs/rules/g.h": ["features/jobs/c.h", "features/remote/e.h"], "features/remote/e.h": ["common/h.h"]}


def findings_with(planted):
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["cp", "--parents", CHECK, "tools/dev/check/tree.py", "tools/dev/lint/source_files.py", folder], cwd=ROOT,
                       check=True)
        for name, headers in (LAYERED | planted).items():
            Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
            Path(folder, name).write_text("".join(f'#include "{header}"\n' for header in headers))
        done = subprocess.run([CHECK], cwd=folder, capture_output=True, text=True, check=False)
    equal((done.returncode, done.stderr), (1 if done.stdout else 0, ""), "the status and the errors")
    return done.stdout


def layers_pass():
    equal(findings_with({}), "", "the findings")


def two_top_level_folders():
    contains(findings_with({"tools/new.c": ["common/h.h", "server/a.h"]}), 'tools/new.c:2: "server/a.h" closes a cycle')


def two_features():
    contains(findings_with({"features/remote/pool/new.c": ["features/jobs/c.h"]}), "features/remote/pool/new.c:1", "features/jobs ->")


def three_folders():
    contains(findings_with({"common/new.def": ["tools/b.h"]}), "common -> tools", "tools -> features", "features -> common")


def main():
    cases = {case.__name__: case for case in (layers_pass, two_top_level_folders, two_features, three_folders)}
    counter = Counter("cycles")
    for name in choose(cases, sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()


if __name__ == "__main__":
    main()
