#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Which suites tests/run.sh chooses, and which results it remembers.

    tests/tools/selection_test.py [--list | CASE...]
"""
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import tomllib

from tests.harness.counter import Counter, choose, equal, true
from tests.runner import catalog, selection
from tests.tools.sample_project import LEAVES_A_DAEMON, Project, contains

CASES = """
    def one(): pass
    def two(): true(not os.path.exists("broken"), "it is broken")
"""
ONE_SUITE = 'group = "main"\ncovers = ["store"]\nminutes = 0.01\n'
HANGS_AFTER_ONE = "\n    def one(): pass" + LEAVES_A_DAEMON.format(mount="", seconds=1000)


def another(name, path, minutes=0.5):
    return f'[{name}]\nscript = "sample.py"\nbuild = []\ngroup = "main"\ncovers = ["{path}"]\nminutes = {minutes}\n'


class Clone(Project):
    command = ("tests/run.sh",)

    def __init__(self, folder, cases=CASES, settings=ONE_SUITE):
        super().__init__(folder, cases, settings)
        self.edit("store/disk.c", "store/index.c", "web/page.c")
        self.git("init")
        self.commit()
        self.record = self.folder / "build" / "test-results" / "sample.json"

    def git(self, *words):
        settings = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        return subprocess.run(["git", *settings, *words], cwd=self.folder, capture_output=True, text=True, check=True).stdout

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message", "a change")

    def edit(self, *names):
        for name in names:
            (self.folder / name).parent.mkdir(exist_ok=True)
            with (self.folder / name).open("a") as file:
                file.write(f"# {name}\n")

    def passes(self, count, *words, **variables):
        return self.ends_with(f"{count} passed, 0 failed, 0 skipped", 0, *words, **variables)

    def listing(self, *words):
        process = self.start(*words, "--list")
        output = process.communicate()[0]
        equal(process.returncode, 0, output)
        return output

    def chosen(self, *words):
        return [line.split()[0] for line in self.listing("changed", *words).splitlines() if line.endswith(" min")]


def the_full_tier_resumes_with_what_is_stale(folder):
    clone = Clone(folder, settings=ONE_SUITE + another("web", "web"))
    contains(clone.passes(4, "full"), "Missing: sample web", "2 of 2 suites have a current pass, 2 of them")
    contains(clone.listing("full"), clone.git("rev-parse", "HEAD")[:12])
    clone.passes(0, "full")
    clone.edit("web/page.c")
    contains(clone.passes(2, "full"), "Stale: web\n", "2 of 2 suites have a current pass, 1 of them")
    contains(clone.passes(2, "full", "--exact"), "Stale: sample\n")
    clone.passes(4, "main", "--again")
    clone.edit("tests/harness/counter.py")
    contains(clone.listing("full"), "Stale: sample web")


def parts_follow_the_measured_durations(folder):
    clone = Clone(folder, settings=ONE_SUITE + another("slow", "web", 30) + another("package", "web") + "for_release = true\n")

    def suites_by_part():
        return [clone.listing(part).splitlines()[0].removeprefix("Missing: ").split() for part in catalog.PARTS]
    equal(suites_by_part(), [["sample"], ["slow"], ["package"]], "the parts")
    clone.passes(2, "long")
    equal(clone.start("durations").wait(), 0, "the status")
    equal(list(tomllib.loads((clone.folder / "tests/durations.toml").read_text())), ["slow"], "the measured suites")
    tables = tomllib.loads((clone.folder / "tests/suites.toml").read_text())
    equal([name for name in tables if "minutes" in tables[name]], ["sample", "package"], "the estimates that are left")
    contains(clone.listing("short"), "1 of 2 suites have a current pass")


def only_a_whole_run_clears_a_failure(folder):
    clone = Clone(folder, settings=ONE_SUITE + 'quick = ["two"]')
    clone.passes(2, "full")
    clone.edit("broken")
    clone.ends_with("0 passed, 1 failed, 0 skipped", 1, "quick")
    (clone.folder / "broken").unlink()
    clone.passes(1, "quick")
    clone.passes(1, "full", PYTEST_ADDOPTS="-k two")
    contains(clone.passes(2, "full", CAIRN_BINARY="another"), "not recorded")
    contains(clone.passes(2, "full"), "Failed: sample", "1 of 1 suites")


def a_skipped_test_leaves_its_suite_incomplete(folder):
    clone = Clone(folder, 'def needs_root(): raise NeedsPrivilege("only root may mount")')
    contains(clone.ends_with("0 passed, 0 failed, 1 skipped", 0, "full"), "Incomplete: sample")


def a_suite_whose_files_change_meanwhile_is_not_recorded(folder):
    clone = Clone(folder, 'def edits(): open("store/disk.c", "a").write("more")')
    clone.passes(1, "full")
    true(not clone.record.exists(), "it was recorded")


def a_damaged_record_is_ignored(folder):
    clone = Clone(folder)
    clone.passes(2, "full")
    good = clone.record.read_bytes()
    changed = [json.dumps(json.loads(good) | change).encode() for change in ({"seconds": None}, {"result": "fine"}, {"extra": 1})]
    for damaged in b"", good[:-9], b"\xff\0\xfe", b"[]", b"null", b"{}", b"[" * 100000, *changed:
        clone.record.write_bytes(damaged)
        contains(clone.listing("full"), "sample.json is damaged and is ignored", "Missing: sample")
    contains(clone.passes(2, "full"), "1 of 1 suites")


def an_interrupted_suite_is_not_recorded(folder):
    first = another("first", "web") + 'cases = ["one"]\nvariant = true\nalone = true'
    clone = Clone(folder, HANGS_AFTER_ONE, ONE_SUITE + 'process = "suite"\n' + first)
    for number in signal.SIGINT, signal.SIGKILL:
        process = clone.start("full")
        clone.what_was_started()
        os.killpg(process.pid, number)
        process.communicate()
        true(process.returncode != 0, "an interrupted run has passed")
        contains(clone.listing("full"), "Missing: sample\n", "1 of 2 suites")
        (clone.folder / "started").unlink()


def changes_choose_the_most_relevant_suites_first(folder):
    clone = Clone(folder, settings=ONE_SUITE + another("web", "web") + another("long", "store", 30) + another("disk", "*disk.c"))
    clone.edit("store/disk.c")
    equal(clone.chosen(), ["disk", "sample", "long"], "before the commit")
    clone.commit()
    contains(clone.passes(4, "changed"), "in the last commit", "Did not fit into 20 minutes: long")
    equal(clone.chosen(), ["long"], "what is left")
    (clone.folder / "web/page.c").unlink()
    equal(clone.chosen(), ["web"], "for a deleted file")
    equal(clone.chosen("--base=HEAD~1"), ["web", "long"], "since an earlier commit")
    clone.commit()
    clone.edit("store/new.c")
    equal(clone.chosen(), ["sample", "long"], "for a new file")
    clone.ends_with("tests/run.sh: error: cannot compare with nothing; name a commit with BASE=...", 2, "changed", "--base=nothing")


def the_time_budget_stops_a_suite(folder):
    clone = Clone(folder, "def hangs(): time.sleep(1000)")
    clone.edit("store/disk.c")
    contains(clone.passes(0, "changed", "--minutes=0.1"), "Stopped when the time was up: sample")
    true(not clone.record.exists(), "it was recorded")


def the_time_budget_hides_no_failure(folder):
    clone = Clone(folder, "def fails(): equal(1, 2)\ndef hangs(): time.sleep(1000)", ONE_SUITE + 'process = "script"')
    clone.edit("store/disk.c")
    clone.ends_with("0 passed, 1 failed, 0 skipped", 1, "changed", "--minutes=0.5")
    contains(clone.listing("full"), "Failed: sample")


def a_cached_suite_runs_when_its_files_change(folder):
    clone = Clone(folder, settings=ONE_SUITE + "lint = true\ncached = true")
    clone.passes(2, "lint")
    contains(clone.passes(0, "lint"), "CACHED sample")
    clone.edit("store/disk.c")
    clone.passes(2, "lint")
    clone.edit("broken")  # which it does not cover
    clone.ends_with("1 passed, 1 failed, 0 skipped", 1, "--suites", "sample")
    for _ in range(2):
        clone.ends_with("1 passed, 1 failed, 0 skipped", 1, "lint")


def an_unclaimed_folder_fails_the_check(folder):
    clone = Clone(folder, settings='covers = ["*", "store", "tools", "gone"]')
    done = subprocess.run(["tools/dev/check/check_suites.py"], cwd=clone.folder, capture_output=True, text=True, check=False)
    equal((done.returncode, len(done.stdout.splitlines())), (1, 2), done.stdout + done.stderr)
    contains(done.stdout, "no suite claims web", "no file matches gone")


def the_rotation_reaches_every_suite_that_fits(_folder):
    equal(selection.rotation("abc"), selection.rotation("abc"), "the same commit")
    reached = {suite for commit in range(3000) for suite in selection.next_batch(selection.rotation(str(commit)), 10)}
    always = {suite for suite in catalog.suites() if any(suite.share_in(tier) is True for tier in catalog.FIXED_TIERS)}
    equal([suite.name for suite in catalog.suites() if suite.part and suite.minutes <= 10 and suite not in reached | always], [], "missed")


def batches_keep_the_order_and_the_budget(_folder):
    for seed in range(2000):
        draw = random.Random(seed)
        waiting = [catalog.Suite(str(number), "", minutes=draw.choice([0.5, 2, 9, 30])) for number in range(draw.randrange(12))]
        minutes = draw.uniform(-1, 40)
        batch, fitting = selection.next_batch(waiting, minutes), [suite for suite in waiting if suite.minutes <= minutes]
        equal(batch, fitting[:max(1, len(batch))], f"seed {seed}")
        true(not batch or sum(suite.minutes for suite in batch) <= minutes, f"seed {seed}: over the budget")


def the_first_seed_reaches_suites_and_keeps_records_and_the_cache(folder):
    case = 'def sees_the_seed(): assert __import__("os").environ["CAIRN_FIRST_SEED"] == "7"'
    clone = Clone(folder, case, ONE_SUITE + "lint = true\ncached = true")
    contains(clone.passes(1, "full", CAIRN_FIRST_SEED="7", CLUSTER_SEED="7"), "not recorded")
    contains(clone.passes(1, "full", CAIRN_FIRST_SEED="7"), "1 of 1 suites")
    contains(clone.passes(0, "lint", CAIRN_FIRST_SEED="8"), "CACHED sample")


def main():
    cases = {case.__name__: case for case in (
        the_time_budget_hides_no_failure, the_first_seed_reaches_suites_and_keeps_records_and_the_cache,
        the_full_tier_resumes_with_what_is_stale, only_a_whole_run_clears_a_failure, a_skipped_test_leaves_its_suite_incomplete,
        a_suite_whose_files_change_meanwhile_is_not_recorded, a_damaged_record_is_ignored, an_interrupted_suite_is_not_recorded,
        changes_choose_the_most_relevant_suites_first, the_time_budget_stops_a_suite, a_cached_suite_runs_when_its_files_change,
        parts_follow_the_measured_durations,
        an_unclaimed_folder_fails_the_check, the_rotation_reaches_every_suite_that_fits, batches_keep_the_order_and_the_budget)}
    counter = Counter("selection")
    for name in choose(cases, sys.argv[1:]):
        with tempfile.TemporaryDirectory() as folder:
            counter.case(name, cases[name], folder)
    counter.finish()


if __name__ == "__main__":
    main()
