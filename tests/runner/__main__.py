"""Installs and builds what tests need, and runs them with pytest. See docs/internals/testing.md.

  quick, lint, ci    the fixed tiers of make test, make lint and .ci/run
  full               the suites of the full tier that have no current result
  PART..., GROUP...  those of some of its parts (short, long, release) or groups
  changed            the suites that cover the changed files, within a time budget
  rotation           the share of suites that CI chooses for this commit, within a time budget
  durations          run nothing; write the durations of the recorded passes to tests/durations.toml
"""
import argparse
import collections
import itertools
import os
import subprocess
import sys
import tempfile
import textwrap
import time

from tests.harness.form import UnknownForm, chosen_form
from tools.dev.lint import source_files

from . import catalog, coverage, durations, preparation, records, selection
from .catalog import Suite
from .records import State
from .tally import Tally

# With a parent-death signal, pytest and its suites end even if this process is killed.
PYTEST = ["setpriv", "--pdeathsig", "TERM", catalog.PYTHON, "-B", "-m", "pytest", "--quiet", "--install"]


class UsageError(Exception):
    pass


def add_failure(text: str) -> None:
    tally = Tally.load()
    tally.failures.append(text)
    tally.save()


def run_pytest(*options: str) -> None:
    failures_before = len(Tally.load().failures)
    sys.stdout.flush()
    process = subprocess.Popen([*PYTEST, *options], cwd=catalog.ROOT)
    try:
        status = process.wait()
    except KeyboardInterrupt:  # pytest got it too, and cleans up
        process.wait()
        raise
    if status != 0 and len(Tally.load().failures) == failures_before:
        add_failure(f"pytest ended with status {status}")


def run_suites(suites: list[Suite], *options: str) -> None:
    run_pytest(*(f"--suite={suite.name}" for suite in suites), *options)


def print_names(heading: str, suites: list[Suite]) -> None:
    if suites:
        print(textwrap.fill(f"{heading}: {' '.join(suite.name for suite in suites)}", 130, subsequent_indent="    "))


def run_within(suites: list[Suite], options: argparse.Namespace) -> None:
    lacking = list(filter(selection.lacks_micromamba, suites))
    waiting = [suite for suite in suites if suite not in lacking]
    print_names("Left out because micromamba is not installed", lacking)
    if options.list:
        print("".join(f"{suite.name:32} about {suite.minutes:g} min\n" for suite in waiting), end="")
        return
    if lacking:
        tally = Tally.load()
        tally.not_run += [f"{suite.name}: micromamba is not installed" for suite in lacking]
        tally.save()
    preparation.build_program(waiting)
    deadline = time.monotonic() + 60 * options.minutes
    while batch := selection.next_batch(waiting, (deadline - time.monotonic()) / 60):
        print_names("== Running", batch)
        run_suites(batch, f"--deadline={deadline}")
        waiting = [suite for suite in waiting if suite not in batch]
    unfinished = Tally.load().unfinished
    print_names("Stopped when the time was up", [suite for suite in suites if suite.name in unfinished])
    print_names(f"Did not fit into {options.minutes:g} minutes", waiting)
    if waiting or unfinished:
        print('To run any of them without a time budget: make test SUITE="NAME..."')


def without_current_pass(suites: list[Suite], options: argparse.Namespace) -> list[Suite]:
    if options.again:
        return suites
    tree = coverage.digest_of_tree() if options.exact else None
    return [suite for suite in suites if records.state_of(suite, records.load(suite), tree) is not State.PASSED]


def run_changed(options: argparse.Namespace) -> None:
    if not source_files.is_clone(catalog.ROOT):
        raise UsageError("git can read no history here, so the changes are unknown; name the suites with make test SUITE=...")
    try:
        changed, which = selection.changed_files(options.base)
    except subprocess.CalledProcessError:
        raise UsageError(f"cannot compare with {options.base or 'the previous commit'}; name a commit with BASE=...") from None
    covering = selection.by_relevance(changed)
    needed = without_current_pass(covering, options)
    print(f"Files changed {which}: {len(changed)}. Suites that cover them: {len(covering)}.")
    print_names("Already passed with these changes", [suite for suite in covering if suite not in needed])
    run_within(needed, options)


def run_rotation(options: argparse.Namespace) -> None:
    commit = records.current_commit().removesuffix("-dirty")
    print(f"The rotating share of commit {commit}:")
    run_within(selection.rotation(commit), options)


def print_records(suites: list[Suite], options: argparse.Namespace) -> None:
    tree = coverage.digest_of_tree()
    by_state: dict[State, list[Suite]] = collections.defaultdict(list)
    on_this_tree = 0
    for suite in suites:
        record = records.load(suite)
        state = records.state_of(suite, record, tree if options.exact else None)
        by_state[state].append(suite)
        if record and state is State.PASSED and record.tree == tree:
            on_this_tree += 1
        if record and options.list:
            print(f"{suite.name:32} {state:10} {record.commit:18} {record.seconds:6} s")
    for state in (State.MISSING, State.STALE, State.INCOMPLETE, State.FAILED):
        print_names(state.capitalize(), by_state[state])
    print(f"{len(by_state[State.PASSED])} of {len(suites)} suites have a current pass, {on_this_tree} of them on exactly these files.")


def run_full_tier(suites: list[Suite], options: argparse.Namespace) -> None:
    print_records(suites, options)
    if options.list:
        return
    needed = without_current_pass(suites, options)
    for part, group in itertools.product(catalog.PARTS, catalog.groups()):
        if batch := [suite for suite in needed if (suite.part, suite.group) == (part, group)]:
            print(f"== {group}, {part}")
            run_suites(batch)
    if needed:
        print_records(suites, options)


def run(options: argparse.Namespace) -> None:
    if options.suites:
        by_name = {suite.name: suite for suite in catalog.suites()}
        if unknown := [name for name in options.suites if name not in by_name]:
            raise UsageError(f"there is no suite '{unknown[0]}'. The suites are: {' '.join(sorted(by_name))}")
        run_suites([by_name[name] for name in options.suites])
    for word in options.what:
        if word in catalog.FIXED_TIERS:
            run_pytest(f"--tier={word}")
        elif word == "changed":
            run_changed(options)
        elif word == "rotation":
            run_rotation(options)
        elif word == "durations":
            durations.write()
    if chosen := [suite for suite in catalog.suites() if suite.group and {"full", suite.part, suite.group} & set(options.what)]:
        run_full_tier(chosen, options)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/run.sh", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", nargs="*", metavar="WHAT")
    parser.add_argument("--suites", nargs="+", default=[], metavar="NAME", help="run these suites of tests/suites.toml, side by side")
    parser.add_argument("--base", metavar="COMMIT", help="changed: take all changes since this commit or branch")
    parser.add_argument("--minutes", type=float, default=20, help="the time budget, once the program is built (default: %(default)s)")
    parser.add_argument("--exact", action="store_true", help="a result is stale if any file has changed, covered or not")
    parser.add_argument("--again", action="store_true", help="ignore the recorded results")
    parser.add_argument("--list", action="store_true", help="run nothing; print the chosen suites, or the full tier's results")
    options = parser.parse_args()
    if not options.what and not options.suites:
        parser.error("say what to run")
    if unknown := set(options.what) - {*catalog.FIXED_TIERS, "full", "changed", "rotation", "durations", *catalog.PARTS, *catalog.groups()}:
        parser.error(f"there is no part '{min(unknown)}'. The parts are: {' '.join(catalog.PARTS)}. "
                     f"The groups are: {' '.join(catalog.groups())}")
    if not 0 < options.minutes <= 10000:
        parser.error("the time budget must be above 0 and at most 10000 minutes")
    if (options.again or options.exact) and set(options.what) & set(catalog.FIXED_TIERS):
        parser.error("--again and --exact do not apply to a fixed tier; --suites runs a suite even if it is cached")
    if options.list and (options.suites or set(options.what) & set(catalog.FIXED_TIERS)):
        parser.error("to list a fixed tier or a suite, use pytest --collect-only")
    return options


def main() -> int:
    if absent := [suite for suite in catalog.suites() if not suite.path.is_file()]:
        sys.exit(f"tests/suites.toml names {absent[0].script} for the suite {absent[0].name}, but there is no such file")
    options = parse_options()
    with tempfile.NamedTemporaryFile(prefix="cairn-tally-") as own_tally:
        os.environ.setdefault("CAIRN_TEST_TALLY", own_tally.name)
        failures_before = len(Tally.load().failures)
        try:
            chosen_form()
            run(options)
        except (UsageError, UnknownForm) as error:
            print(f"tests/run.sh: error: {error}", file=sys.stderr)
            return 2
        except preparation.PreparationError as error:
            add_failure(str(error))
        except KeyboardInterrupt:
            if len(Tally.load().failures) == failures_before:
                add_failure("the run was interrupted")
        tally = Tally.load()
    if not options.list and options.what != ["durations"]:
        print("\n".join(tally.lines()))
    return 1 if len(tally.failures) > failures_before else 0


if __name__ == "__main__":
    sys.exit(main())
