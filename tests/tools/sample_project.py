"""A copy of the test runner with small made-up suites, for the runner's own tests."""
import os
import shutil
import subprocess
import textwrap
from pathlib import Path

from tests.harness.counter import equal, true
from tests.harness.waiting import until
from tests.runner import catalog
from tests.runner.catalog import ROOT

SUITE = """import os, subprocess, sys, time
from tests.harness import scratch
from tests.harness.counter import *
{cases}
CASES = {{name: case for name, case in globals().items() if getattr(case, "__module__", "") == "__main__"}}
counter = Counter("sample")
for name in choose(CASES, sys.argv[1:]):
    counter.case(name, CASES[name])
counter.finish()
"""
LEAVES_A_DAEMON = """
    def leaves_a_daemon():
        folder = scratch.make("server-")
        {mount}
        daemon = subprocess.run("setsid sleep 1000 >/dev/null 2>&1 & echo $!", shell=True, capture_output=True, text=True).stdout
        open("started.new", "w").write(folder + " " + daemon)
        os.rename("started.new", "started")
        time.sleep({seconds})
"""


class Project:
    command = (catalog.PYTHON, "-B", "-m", "pytest")

    def __init__(self, folder, cases, settings=""):
        self.folder = Path(folder)
        for name in ("tests/runner", "tests/harness", "tools/dev/lint", "tools/dev/check"):
            shutil.copytree(ROOT / name, self.folder / name)
        for name in ("tests/__init__.py", "tests/conftest.py", "tests/run.sh", "tools/dev/packages.txt", "pytest.ini", ".gitignore",
                     "tools/dev/python", "tools/dev/requirements.txt", ".python-version"):
            shutil.copy(ROOT / name, self.folder / name)
        (self.folder / "build").mkdir()
        (self.folder / "build/python").symlink_to(ROOT / "build/python")
        (self.folder / "tools/dev/install.sh").symlink_to(shutil.which("true"))  # a mock: the packages are there
        (self.folder / "tests" / "sample.py").write_text(SUITE.format(cases=textwrap.dedent(cases)), encoding="utf-8")
        (self.folder / "tests/durations.toml").touch()
        (self.folder / "tests/suites.toml").write_text(f'[sample]\nscript = "sample.py"\nbuild = []\n{settings}', encoding="utf-8")

    def start(self, *words, **variables):
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("CAIRN_", "PYTEST_", "PYTHONPATH"))}
        environment |= {"CAIRN_CHECK_CACHE": str(self.folder / "build" / "cache"), **variables}
        return subprocess.Popen([*self.command, *(words or ["--suite=sample"])], cwd=self.folder, env=environment,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)

    def ends_with(self, count, status, *words, **variables):
        """Returns the output."""
        process = self.start(*words, **variables)
        output = process.communicate()[0]
        equal((output.splitlines()[-1], process.returncode), (count, status), output)
        return output

    def what_was_started(self):
        folder, daemon = until("the case has started", lambda: next(self.folder.glob("started"), None)).read_text().split()
        return Path(folder), Path("/proc", daemon)


def contains(output, *texts):
    for text in texts:
        true(text in output, f"{text!r} is not in:\n{output}")
