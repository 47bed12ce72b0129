"""Lets pytest collect and run the suites of tests/suites.toml.

A suite is a program that runs in processes of its own. Some enter namespaces or replace the botocore that they import, so they cannot
share pytest's interpreter. pytest selects the cases, runner/pool.py runs them side by side, and each is reported when it has ended.
"""
import contextlib
import os
import sys
from collections.abc import Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

sys.dont_write_bytecode = True

from tests.harness.form import UnknownForm, chosen_form  # noqa: E402
from tests.runner import catalog, preparation  # noqa: E402
from tests.runner.catalog import CatalogError, Suite  # noqa: E402
from tests.runner.pool import OutOfTime, Pool, jobs_for  # noqa: E402
from tests.runner.preparation import PreparationError  # noqa: E402
from tests.runner.records import Recorder  # noqa: E402
from tests.runner.results import Result  # noqa: E402
from tests.runner.tally import Tally  # noqa: E402

OUTPUT_LINES = 400
TALLY = pytest.StashKey[Tally]()
CHOSEN = pytest.StashKey[list[Suite]]()


class CaseFailed(Exception):
    pass


class Case(pytest.Item):
    def __init__(self, *, suite: Suite, description: str, **arguments: Any) -> None:
        super().__init__(**arguments)
        self.suite, self.result = suite, Result()
        self.extra_keyword_matches.add(description)

    def runtest(self) -> None:
        """Reports the result that pytest_runtestloop has stored."""
        if self.result.failures:
            raise CaseFailed
        self.add_report_section("call", "stdout", "".join(self.result.output))
        if self.result.not_run:
            pytest.skip("; ".join(self.result.not_run))

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        if not isinstance(excinfo.value, CaseFailed):
            return super().repr_failure(excinfo, style)
        output = [line for line in self.result.output if not line.startswith("ok ")]
        if len(output) > OUTPUT_LINES:
            output[OUTPUT_LINES // 2:-OUTPUT_LINES // 2] = ["[...] build/test-logs has all of it.\n"]
        again = f"To repeat it: pytest {self.nodeid}"
        return "\n".join([*self.result.failures, "", "".join(output), again])

    def reportinfo(self) -> tuple[Path, int, str]:
        return self.path, 0, f"{self.suite.name}: {self.name}"


class SuiteCases(pytest.Collector):
    def __init__(self, *, suite: Suite, **arguments: Any) -> None:
        super().__init__(**arguments)
        self.suite = suite

    def collect(self) -> Iterator[Case]:
        try:
            cases = catalog.cases_in(self.suite, self.config.option.tier)
        except CatalogError as error:
            raise self.CollectError(str(error)) from None
        for name, description in cases.items():
            yield Case.from_parent(self, name=name, suite=self.suite, description=description)


class Script(pytest.File):
    def collect(self) -> Iterator[SuiteCases]:
        for suite in self.config.stash[CHOSEN]:
            if suite.path == self.path:
                yield SuiteCases.from_parent(self, name=suite.name, suite=suite)


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("cairn")
    group.addoption("--tier", choices=[*catalog.FIXED_TIERS, *catalog.PARTS, *catalog.groups()],
                    help="quick, lint, ci, or a part or group of the full tier. The default is quick, without a path or --suite.")
    group.addoption("--suite", action="append", default=[], choices=[suite.name for suite in catalog.suites()], metavar="NAME",
                    help="a suite of tests/suites.toml; may be repeated")
    group.addoption("--jobs", type=int, default=3 * len(os.sched_getaffinity(0)),
                    help="how many processes of suites run at once. The default is three for each core, since most of them wait.")
    group.addoption("--deadline", type=float, help="stop the suites at this time of the monotonic clock; tests/run.sh sets it")
    group.addoption("--install", action="store_true", help="first install the Debian packages that the suites need")


def pytest_sessionstart(session: pytest.Session) -> None:
    config, options = session.config, session.config.option
    paths = [Path(config.invocation_params.dir, word.split("::")[0]).resolve() for word in options.file_or_dir]
    paths = [path for path in paths if path not in (catalog.ROOT, catalog.TESTS)]
    if not (options.tier or options.suite or paths):
        options.tier = "quick"
    if options.jobs < 1:
        raise pytest.UsageError("--jobs must be at least 1")
    try:
        chosen_form()
    except UnknownForm as error:
        raise pytest.UsageError(str(error)) from None
    named = {*options.suite, *(word.split("::")[1] for word in options.file_or_dir if "::" in word)}

    def is_chosen(suite: Suite) -> bool:
        if options.suite and suite.name not in options.suite:
            return False
        if paths and not any(suite.path.is_relative_to(path) for path in paths):
            return False
        return bool(suite.share_in(options.tier)) if options.tier else suite.name in named or not suite.variant
    config.stash[CHOSEN] = list(filter(is_chosen, catalog.suites()))
    config.stash[TALLY] = Tally.load()


@pytest.hookimpl(tryfirst=True)
def pytest_collection(session: pytest.Session) -> None:
    chosen = session.config.stash[CHOSEN]
    if session.config.option.install:
        try:
            preparation.install(chosen)
        except PreparationError as error:
            give_up(session.config, error)
    with ThreadPoolExecutor(os.cpu_count()) as threads:  # fills the cache; SuiteCases.collect reports an error
        for suite in chosen:
            threads.submit(catalog.cases_in, suite, session.config.option.tier)


@pytest.hookimpl(hookwrapper=True)
def pytest_collect_file(file_path: Path, parent: pytest.Collector) -> Generator[None, Any, None]:
    """Replaces pytest's own collector, which would import the script."""
    outcome = yield
    is_script = any(suite.path == file_path for suite in parent.config.stash[CHOSEN])
    outcome.force_result([Script.from_parent(parent, path=file_path)] if is_script else [])


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session: pytest.Session) -> bool | None:
    config = session.config
    if session.testsfailed:
        config.stash[TALLY].failures += ["a suite could not be collected"] * session.testsfailed
    if session.testsfailed or config.option.collectonly:
        return None  # pytest's own loop handles both
    cases = {(item.suite, item.name): item for item in session.items if isinstance(item, Case)}
    names = {suite: [name for of_suite, name in cases if of_suite is suite] for suite in config.stash[CHOSEN]}
    suites = [suite for suite in names if names[suite]]
    if config.option.deadline:  # the most important ones were named first
        suites.sort(key=lambda suite: config.option.suite.index(suite.name))
    recorder = Recorder(names, {suite for suite in suites if is_whole(suite, names[suite], config.option.tier)})
    if recorder.overrides:
        print(f"The results are not recorded, because {recorder.overrides[0]} is set.")
    if config.option.tier in catalog.FIXED_TIERS:
        for suite in list(filter(recorder.is_cached, suites)):
            config.stash[TALLY].notes.append(f"CACHED {suite.name} has passed with the same files, and is not counted")
            suites.remove(suite)
    try:
        with contextlib.closing(results_of({suite: names[suite] for suite in suites}, config)) as results:
            for suite, name, result in results:
                recorder.add(suite, result)
                report(cases[suite, name], result)
                if session.shouldfail:
                    raise session.Failed(session.shouldfail)
    except PreparationError as error:
        give_up(config, error)
    except OutOfTime:
        config.stash[TALLY].unfinished += [suite.name for suite in suites if not recorder.is_finished(suite)]
    return True


def is_whole(suite: Suite, names: list[str], tier: str | None) -> bool:
    return (tier is None or suite.share_in(tier) is True) and set(names) == set(catalog.cases_of(suite))


def results_of(names: dict[Suite, list[str]], config: pytest.Config) -> Generator[tuple[Suite, str, Result], None, None]:
    deadline = config.option.deadline
    preparation.build(names, deadline)
    lacking = preparation.prepare(names, deadline)
    for suite, problem in lacking.items():
        for name in names[suite]:
            yield suite, name, Result(failures=[f"{name}: {problem}"])
    with Pool(config.option.jobs) as pool:
        yield from pool.results([job for suite in names if suite not in lacking for job in jobs_for(suite, names[suite])], deadline)


def report(case: Case, result: Result) -> None:
    case.result = result
    case.config.stash[TALLY].add(case.suite.name, result)
    if not result.is_counted:
        case.session.testscollected -= 1
        case.ihook.pytest_deselected(items=[case])
        return
    case.ihook.pytest_runtest_protocol(item=case, nextitem=None)
    if result.failures and case.config.option.verbose <= 0:  # the details come at the end, which may be minutes away
        print(f"\nFAILED {case.nodeid}", flush=True)


def give_up(config: pytest.Config, error: PreparationError) -> None:
    config.stash[TALLY].failures.append(str(error))
    pytest.exit(str(error), returncode=pytest.ExitCode.TESTS_FAILED)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, None]:
    outcome = yield
    if isinstance(item, Case) and call.when == "call":
        outcome.get_result().duration = item.result.seconds


def pytest_sessionfinish(session: pytest.Session, exitstatus: int) -> None:
    tally = session.config.stash[TALLY]
    if exitstatus != pytest.ExitCode.OK and not tally.failures:
        tally.failures.append(f"the run did not complete: {pytest.ExitCode(exitstatus).name}")


def pytest_unconfigure(config: pytest.Config) -> None:
    """This comes after pytest's own summary, so the count is the last line."""
    if TALLY not in config.stash or config.option.collectonly:
        return
    config.stash[TALLY].save()
    if not os.environ.get("CAIRN_TEST_TALLY"):  # otherwise tests/run.sh prints it, once for all its runs
        print("\n".join(config.stash[TALLY].lines()))
