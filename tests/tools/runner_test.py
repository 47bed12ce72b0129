#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The test runner itself: what it counts, what a failure shows, and what an interrupted run leaves behind.

    tests/tools/runner_test.py [--list | CASE...]

Most cases run the real pytest, with a copy of tests/conftest.py and tests/runner, on a small made-up suite.
"""
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

from tests.harness import ports
from tests.harness.counter import Counter, NeedsPrivilege, choose, equal, true
from tests.harness.waiting import until
from tests.runner import catalog, ctest_cases
from tests.runner.results import Reader
from tests.tools.sample_project import LEAVES_A_DAEMON, Project, contains

TESTS = Path(__file__).resolve().parents[1]


def a_failure_shows_its_traceback_and_the_servers_log(folder):
    output = Project(folder, """
        def passes(): pass
        def fails():
            folder = scratch.make("server-")
            open(folder + "/server.log", "w").write("level=error event=the_reason\\n")
            try:
                equal(1, 2)
            finally:
                scratch.remove(folder)
    """).ends_with("1 passed, 1 failed, 0 skipped", 1)
    contains(output, "Traceback", "in fails", "in equal", "event=the_reason", "The slowest suites")


def a_case_times_out_and_the_next_one_runs(folder):
    output = Project(folder, """
        def hangs():
            while True:
                try:
                    time.sleep(1000)
                except Exception:
                    pass
        def passes(): pass
    """, 'process = "suite"\ntimeout = 3').ends_with("1 passed, 1 failed, 0 skipped", 1)
    contains(output, "TimedOut", "in hangs")


def a_missing_component_fails_and_a_missing_privilege_is_named(folder):
    project = Project(folder, """
        def passes(): pass
        def needs_root(): raise NeedsPrivilege("only root may mount")
        def is_for_another_client(): raise NotApplicable("boto3 only")
        def lacks_a_program(): raise Skip("no haproxy")
    """)
    contains(project.ends_with("1 passed, 1 failed, 1 skipped", 1), "a component is missing: lacks_a_program")
    output = project.ends_with("1 passed, 0 failed, 1 skipped", 0, "--suite=sample", "-k", "not lacks")
    contains(output, "NOT RUN sample: needs_root: only root may mount")


def a_suite_that_ends_early_fails_its_remaining_cases(folder):
    Project(folder, """
        def passes(): pass
        def exits(): os._exit(0)
        def is_not_reached(): pass
    """, 'process = "suite"').ends_with("1 passed, 2 failed, 0 skipped", 1)


def a_case_that_exits_halfway_fails(folder):
    Project(folder, """
        def exits():
            counter.case("its first step", lambda: None)
            os._exit(0)
    """).ends_with("1 passed, 1 failed, 0 skipped", 1)


def a_note_of_a_passing_case_is_shown(folder):
    output = Project(folder, 'def passes(): print("NOTE a library has changed")').ends_with("1 passed, 0 failed, 0 skipped", 0)
    contains(output, "NOTE a library has changed")


def an_unfinished_line_hides_no_result(folder):
    Project(folder, 'def passes(): subprocess.run(["printf", "no newline"])').ends_with("1 passed, 0 failed, 0 skipped", 0)


def the_tiers_take_their_cases(folder):
    project = Project(folder, "def one(): pass\ndef two(): pass\ndef three(): pass", 'quick = ["one"]\nci = true\ngroup = "rest"')
    for tier, count in ("quick", 1), ("ci", 2), ("rest", 3), ("short", 3):
        project.ends_with(f"{count} passed, 0 failed, 0 skipped", 0, f"--tier={tier}")
    (project.folder / "tests/suites.toml").write_text('[sample]\nscript = "sample.py"\nbuild = []\nquick = true\nnot_quick = ["two"]')
    project.ends_with("2 passed, 0 failed, 0 skipped", 0, "--tier=quick")


def a_tier_cannot_name_a_case_that_is_gone(folder):
    project = Project(folder, "def one(): pass", 'quick = ["renamed"]')
    contains(project.ends_with("0 passed, 1 failed, 0 skipped", 1, "--tier=quick"), "there is no case renamed")
    contains(project.ends_with("0 passed, 1 failed, 0 skipped", 2), "names renamed for sample")


def a_divided_suite_runs_each_case_once(folder):
    project = Project(folder, "def one(): pass\ndef two(): pass\ndef three(): equal(1, 2)", 'process = "suite"\nprocesses = 2')
    project.ends_with("2 passed, 1 failed, 0 skipped", 1)
    equal(len(list(project.folder.glob("build/test-logs/*"))), 2, "processes")


def a_case_that_runs_alone_ends_before_the_others_begin(folder):
    Project(folder, """
        def other(): true(os.path.exists("ended"), "it has begun too early")
        def heavy():
            time.sleep(1)
            open("ended", "w").close()
    """, 'alone = ["heavy"]').ends_with("2 passed, 0 failed, 0 skipped", 0)


def a_daemon_ends_with_its_case(folder):
    project = Project(folder, LEAVES_A_DAEMON.format(mount="", seconds=0))
    project.ends_with("1 passed, 0 failed, 0 skipped", 0)
    equal([path for path in project.what_was_started() if path.exists()], [], "left behind")


def interrupt(folder, number, mount=""):
    project = Project(folder, LEAVES_A_DAEMON.format(mount=mount, seconds=1000))
    process = project.start()
    files, daemon = project.what_was_started()
    true(daemon.exists() and files.exists(), "the daemon runs")
    equal(str(files) in (daemon / "mounts").read_text(), bool(mount), "whether the case has a mount")
    true(str(files) not in Path("/proc/self/mounts").read_text(), "the case's mount is visible outside")
    os.killpg(process.pid, number)
    process.communicate()
    true(process.returncode != 0, "an interrupted run has passed")
    until("the daemon and its files are gone", lambda: not daemon.exists() and not files.exists())


def nothing_is_left_after_ctrl_c(folder):
    interrupt(folder, signal.SIGINT)


def nothing_is_left_after_kill_9(folder):
    interrupt(folder, signal.SIGKILL)


def no_mount_is_left(folder):
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode != 0:
        raise NeedsPrivilege("mounting needs root")
    interrupt(folder, signal.SIGKILL, 'subprocess.run(["mount", "-t", "tmpfs", "tmpfs", folder], check=True)')


def two_processes_get_different_ports(_folder):
    def overlap(ours, call):
        theirs = subprocess.run([sys.executable, "-B", "-c", f"from tests.harness import ports; print(*{call})"], cwd=catalog.ROOT,
                                capture_output=True, text=True, check=True).stdout
        return set(ours) & set(map(int, theirs.split()))
    # With so many, processes that merely drew at random would nearly always meet.
    equal(overlap(ports.free_ports(300), "ports.free_ports(300)"), set(), "ports")
    equal(overlap([ports.cluster_ports()[0] for _ in range(20)], "(ports.cluster_ports()[0] for _ in range(20))"), set(), "blocks")


def every_suite_is_in_the_full_tier(_folder):
    """A script that runs cases is in tests/suites.toml with a part, so that no test is left out by oversight."""
    in_a_part = {suite.path for suite in catalog.suites() if suite.part}
    runs_cases = re.compile(r"^\s*(run_cases\(|[\w.]*counter\.finish\(\))", re.M)
    scripts = {path for path in TESTS.glob("*/*.py") if os.access(path, os.X_OK) and runs_cases.search(path.read_text(encoding="utf-8"))}
    true(len(scripts) > 50, f"only {len(scripts)} scripts were found")
    equal(sorted(map(str, scripts - in_a_part)), [], "scripts that no part runs")


def any_output_gives_each_test_one_result(_folder):
    for seed in range(2000):
        draw, names = random.Random(seed), ["a", "b", "c"]
        lines = [f"{draw.choice(['ok', 'ok', 'FAILED', 'SKIPPED', 'NOT-RUN', 'N/A', 'noise'])} suite: {draw.choice([*names, 'other'])}\n"
                 for _ in range(draw.randrange(6))]
        reader, status = Reader(names), draw.choice([0, 0, 1, 139])
        results = [result for line in lines for result in reader.read(line)] + list(reader.finish(status))
        equal(sorted(name for name, _ in results), names, f"seed {seed}: tests")
        equal(sum(result.passed for _, result in results), sum(line.startswith("ok") for line in lines), f"seed {seed}: passed")
        must_fail = status != 0 or any(line.startswith(("FAILED", "SKIPPED")) for line in lines)
        true(not must_fail or any(result.failures for _, result in results), f"seed {seed}: a failure was lost")


def a_c_program_counts_by_its_tests(_folder):
    def results(status, output):
        program = ElementTree.Element("testcase", name="p", status=status)
        ElementTree.SubElement(program, "system-out").text = output
        return [(label, text.partition(":")[0]) for label, text in ctest_cases.results(program)]
    passes = "[ RUN      ] a\nseed 1\nseed 2\n[       OK ] a\n"
    equal(results("run", passes), [("ok", "p.a")])
    equal(results("fail", passes + "[ RUN      ] b\n[  FAILED  ] b\n[  FAILED  ] b\n"), [("ok", "p.a"), ("FAILED", "p.b")])
    equal(results("fail", passes + "[ RUN      ] crashes\n"), [("ok", "p.a"), ("FAILED", "p")])
    equal(results("run", "12 inputs replayed\n"), [("ok", "p")])
    equal(results("notrun", ""), [("FAILED", "p")])


def a_c_test_is_not_run_only_with_a_reason(folder):
    def outcome(output):
        suite = ElementTree.Element("testsuite")
        ElementTree.SubElement(ElementTree.SubElement(suite, "testcase", name="p", status="run"), "system-out").text = output
        report = os.path.join(folder, "report.xml")
        ElementTree.ElementTree(suite).write(report)
        done = subprocess.run([sys.executable, "-B", ctest_cases.__file__, "unit", report], capture_output=True, text=True, check=False)
        reader = Reader(["unit"])
        for line in done.stdout.splitlines():
            list(reader.read(line))
        (_, result), = reader.finish(done.returncode)
        return result.not_run, result.failures
    explained = "[ RUN      ] a\n[ NOT RUN  ] it needs root\n[  SKIPPED ] a\n"
    bare = "[ RUN      ] b\n[  SKIPPED ] b\n"
    equal(outcome(explained + "[  SKIPPED ] 1 test(s), listed below:\n[  SKIPPED ] a\n"), (["p.a: it needs root"], []))
    equal(outcome(explained + bare), (["p.a: it needs root"], ["a component is missing: p.b"]))
    equal(outcome(explained.replace(" SKIPPED ", " FAILED  ")), ([], ["p.a"]), "a teardown that fails")


def main():
    cases = {case.__name__: case for case in (
        a_failure_shows_its_traceback_and_the_servers_log, a_case_times_out_and_the_next_one_runs,
        a_missing_component_fails_and_a_missing_privilege_is_named, a_suite_that_ends_early_fails_its_remaining_cases,
        a_case_that_exits_halfway_fails, a_note_of_a_passing_case_is_shown, an_unfinished_line_hides_no_result,
        the_tiers_take_their_cases, a_tier_cannot_name_a_case_that_is_gone, a_daemon_ends_with_its_case, nothing_is_left_after_ctrl_c,
        nothing_is_left_after_kill_9, no_mount_is_left, two_processes_get_different_ports, every_suite_is_in_the_full_tier,
        any_output_gives_each_test_one_result, a_c_program_counts_by_its_tests, a_divided_suite_runs_each_case_once,
        a_c_test_is_not_run_only_with_a_reason, a_case_that_runs_alone_ends_before_the_others_begin)}
    counter = Counter("runner")
    for name in choose(cases, sys.argv[1:]):
        with tempfile.TemporaryDirectory() as folder:
            counter.case(name, cases[name], folder)
    counter.finish()


if __name__ == "__main__":
    main()
