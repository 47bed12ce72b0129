#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`make lint` passes on this tree, each of its tools fails on a planted fault, and exactly the old files are exempt.

    tests/tools/lint_test.py [--list | CASE...]
"""
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness.counter import Counter, choose, equal, true

ROOT = Path(__file__).resolve().parents[2]
LINT = [sys.executable, ROOT / "tools/dev/lint/lint.py"]
USE_AFTER_FREE = """#include <stdlib.h>
int first(int *numbers);
int first(int *numbers)
{
    int found = *numbers;
    free(numbers);
    return %s;
}
"""
FAULTY_SCRIPT = "#!/bin/sh\n" + "".join(f"rm $1/file{number}\n" for number in range(20))


class Repository:
    """A repository whose first commit stands for the release."""

    def __init__(self, folder):
        self.folder = Path(folder)
        self.git("init")
        self.write(".gitignore", "/build/\n")
        self.write("old.sh", FAULTY_SCRIPT)
        self.commit()
        self.release = self.git("rev-parse", "HEAD").strip()
        self.lint("--write-exempt")
        self.commit()

    def git(self, *words):
        settings = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        return subprocess.run(["git", *settings, *words], cwd=self.folder, capture_output=True, text=True, check=True).stdout

    def write(self, name, text):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(text, encoding="utf-8")

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message", "a change")

    def lint(self, *words):
        environment = {**os.environ, "CAIRN_CHECK_CACHE": str(self.folder / "build" / "cache")}
        return subprocess.run([*LINT, "--release", self.release, "--tree", self.folder, *words], env=environment, capture_output=True,
                              text=True, check=False)

    def linted(self):
        done = self.lint("--list")
        equal(done.returncode, 0, done.stderr)
        return done.stdout.split()

    def finds(self, name, faulty, correct, *words):
        self.write(name, faulty)
        done = self.lint()
        true(done.returncode == 1 and all(word in done.stdout for word in words), f"{words} in {done.stdout}{done.stderr}")
        self.write(name, correct)
        done = self.lint()
        equal(done.returncode, 0, f"without the fault: {done.stdout}{done.stderr}")


def this_tree_passes_the_analyzer(_repository):
    equal(subprocess.run(LINT, check=False).returncode, 0, "the status of the linters")


def clang_tidy_finds_a_use_after_free(repository):
    repository.finds("new.c", USE_AFTER_FREE % "found + *numbers", USE_AFTER_FREE % "found", "clang-tidy-22 failed", "unix.Malloc")


def the_quick_run_keeps_the_other_checks(repository):
    repository.write("new.c", "#define TWICE(x) x * 2\n" + USE_AFTER_FREE % "found + *numbers")
    output = repository.lint("--quick").stdout
    true("macro-parentheses" in output and "unix.Malloc" not in output, output)


def clang_tidy_reads_headers(repository):
    repository.finds("new.h", "#define TWICE(x) x * 2\n", "#define TWICE(x) ((x) * 2)\n", "clang-tidy-22 failed", "macro-parentheses")


def ruff_finds_an_undefined_name(repository):
    source = "def show(text):\n    print(%s)\n"  # without annotations, which a test does not need
    repository.finds(Path("tests", "new.py"), source % "txet", source % "text", "ruff failed", "F821")


def mypy_finds_a_wrong_type(repository):
    source = "def size(text: str) -> int:\n    return %s\n"
    repository.finds("new.py", source % "text", source % "len(text)", "mypy failed", "return-value")


def shellcheck_finds_an_unquoted_variable(repository):
    repository.finds("new", "#!/bin/sh\nrm $1\n", '#!/bin/sh\nrm "$1"\n', "shellcheck failed", "SC2086")


def tsc_and_biome_find_faults_in_the_console(repository):
    for name in ("package.json", "tsconfig.json", "biome.json"):
        repository.write(f"console/{name}", (ROOT / "console" / name).read_text())
    (repository.folder / "console" / "node_modules").symlink_to(ROOT / "console" / "node_modules")
    # The planted file needs no generated types, and this repository has nothing to generate them from.
    subprocess.run(["npm", "pkg", "set", "scripts.api-types=true"], cwd=repository.folder / "console", check=True)
    source = "export const isEmpty = (text%s) => text %s \"\";\n"
    repository.finds(Path("console", "src", "new.ts"), source % ("", "=="), source % (": string", "==="), "TS7006", "noDoubleEquals")


def an_old_file_stays_exempt_through_moves_and_edits(repository):
    (repository.folder / "old.sh").rename(repository.folder / "moved.sh")
    equal(repository.linted(), [], "after a move that is not committed")
    repository.commit()
    repository.write("moved.sh", "#!/bin/sh\necho $1 has nothing of the old text\n")
    repository.commit()
    repository.git("mv", "moved.sh", "moved-again.sh")
    repository.commit()
    equal(repository.linted(), [], "after a move, a rewrite and another move")
    repository.write("old.sh", "#!/bin/sh\n")
    repository.write("copy.sh", FAULTY_SCRIPT)
    equal(repository.linted(), ["copy.sh", "old.sh"], "a copy, and a new file with an old name")


def lint_fails_in_a_shallow_clone_and_in_an_archive(repository):
    repository.write("new.sh", FAULTY_SCRIPT)
    repository.commit()
    repository.git("clone", "--depth=1", repository.folder.as_uri(), "build/shallow")
    repository.folder /= "build/shallow"
    repository.write("build/ignored.sh", FAULTY_SCRIPT)
    repository.finds("new.sh", FAULTY_SCRIPT, "#!/bin/sh\n", "In new.sh")
    shutil.rmtree(repository.folder / ".git")
    repository.finds("new.sh", FAULTY_SCRIPT, "#!/bin/sh\n", "In new.sh")


def a_new_file_cannot_be_listed_as_exempt(repository):
    repository.write("new.sh", "#!/bin/sh\n")
    repository.finds("tools/dev/lint/exempt.txt", "new.sh\nold.sh\n", "old.sh\n", "is wrong about new.sh")


def a_pass_is_cached_until_an_included_file_changes(repository):
    repository.write("inner.h", "#define DIVISOR 2\n")
    repository.write("outer.h", '#include "inner.h"\n')
    repository.write("new.c", '#include "outer.h"\nint part(int whole);\nint part(int whole) { return whole / DIVISOR; }\n')
    for counts in "3 checks to run, 0 cached", "0 checks to run, 3 cached":
        done = repository.lint()
        true(done.returncode == 0 and counts in done.stdout, done.stdout + done.stderr)
    for _ in range(2):  # a failure is never cached
        repository.finds("inner.h", "#define DIVISOR 0\n", "#define DIVISOR 2\n", "new.c", "by zero")


def main():
    cases = {case.__name__: case for case in (
        lint_fails_in_a_shallow_clone_and_in_an_archive, a_new_file_cannot_be_listed_as_exempt,
        a_pass_is_cached_until_an_included_file_changes,
        clang_tidy_finds_a_use_after_free, clang_tidy_reads_headers, ruff_finds_an_undefined_name,
        mypy_finds_a_wrong_type, shellcheck_finds_an_unquoted_variable, tsc_and_biome_find_faults_in_the_console,
        an_old_file_stays_exempt_through_moves_and_edits, the_quick_run_keeps_the_other_checks, this_tree_passes_the_analyzer)}
    counter = Counter("lint")
    for name in choose(cases, sys.argv[1:]):
        with tempfile.TemporaryDirectory() as folder:
            counter.case(name, cases[name], Repository(folder))
    counter.finish()


if __name__ == "__main__":
    main()
