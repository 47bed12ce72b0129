"""The last result of each suite in this checkout, one file each in build/test-results."""
import json
import os
import re
import time
from collections.abc import Mapping
from dataclasses import asdict, dataclass, fields
from enum import StrEnum

from tools.dev.lint import content_cache, source_files

from . import catalog, coverage
from .catalog import Suite
from .results import Result

FOLDER = catalog.ROOT / "build" / "test-results"
# With these a suite tests another program or form of store, or runs with other seeds or sizes than its own.
# CAIRN_FIRST_SEED is not among them: CI always sets it, a range of seeds proves as much wherever it begins, and no cached suite uses it.
OVERRIDES = re.compile(r"CAIRN_(\w*BINARY|IMAGE|DIST_CHECKOUT|BOTOCORE|PACKED|RELEASES|STEPS|WRITES|OBJECTS|SIMULATION|TEST_FORM)|"
                       r"CLUSTER_(FAULTS|MOVE|VERSIONS)|RANDOM_REQUESTS|PLANTED_\w+|(?!CAIRN_FIRST_SEED$)\w+_SEEDS?")


class State(StrEnum):
    PASSED = "passed"
    INCOMPLETE = "incomplete"  # some of its tests need a privilege
    FAILED = "failed"
    STALE = "stale"
    MISSING = "missing"


@dataclass(frozen=True)
class Record:
    result: str  # one of the first three states
    commit: str
    seconds: int  # from the start of its first case to the end of its last
    inputs: str  # the digests of what it covers, and of all files
    tree: str


def load(suite: Suite) -> Record | None:
    path = FOLDER / f"{suite.name}.json"
    try:
        record = Record(**json.loads(path.read_bytes()))
        if any(type(getattr(record, field.name)) is not field.type for field in fields(Record)):
            raise ValueError("a field has the wrong type")
        if record.result not in (State.PASSED, State.INCOMPLETE, State.FAILED):
            raise ValueError("the result is unknown")
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, RecursionError) as error:
        print(f"{path.relative_to(catalog.ROOT)} is damaged and is ignored: {error}")
        return None
    return record


def save(suite: Suite, record: Record) -> None:
    new = FOLDER / f"{suite.name}.{os.getpid()}.new"
    try:
        FOLDER.mkdir(parents=True, exist_ok=True)
        new.write_text(json.dumps(asdict(record), indent=1) + "\n", encoding="utf-8")
        new.replace(FOLDER / f"{suite.name}.json")
    except OSError as error:
        print(f"The result of {suite.name} could not be recorded: {error}")


def state_of(suite: Suite, record: Record | None, required_tree: str | None = None) -> State:
    if record is None:
        return State.MISSING
    if record.result == State.FAILED:
        return State.FAILED
    if record.inputs != coverage.digest_of_inputs(suite) or required_tree not in (None, record.tree):
        return State.STALE
    return State(record.result)


def current_commit() -> str:
    if not source_files.is_clone(catalog.ROOT):
        return "unknown"
    commit = source_files.git(catalog.ROOT, "rev-parse", "--short=12", "HEAD").strip()
    return commit + ("-dirty" if source_files.git(catalog.ROOT, "--no-optional-locks", "status", "--porcelain") else "")


class Recorder:
    """Records a failure at once, and a pass only when the last case of a whole suite has ended. Make it before the build."""

    def __init__(self, cases: Mapping[Suite, list[str]], whole: set[Suite]) -> None:
        self.cases, self.whole = cases, whole
        self.results: dict[Suite, list[Result]] = {suite: [] for suite in cases}
        self.began: dict[Suite, float] = {}
        self.commit, self.tree = current_commit(), coverage.digest_of_tree()
        self.inputs = {suite: coverage.digest_of_inputs(suite) for suite in cases}
        self.overrides = sorted(filter(OVERRIDES.fullmatch, os.environ))

    def is_cached(self, suite: Suite) -> bool:
        return suite.cached and not self.overrides and content_cache.has_passed(self._cache_key(suite))

    def is_finished(self, suite: Suite) -> bool:
        return len(self.results[suite]) == len(self.cases[suite])

    def add(self, suite: Suite, result: Result) -> None:
        results = self.results[suite]
        results.append(result)
        began = time.monotonic() - result.seconds
        self.began[suite] = min(began, self.began.get(suite, began))
        if self.overrides or not (result.failures or self.is_finished(suite)):
            return
        if any(each.failures for each in results):
            self._save(suite, State.FAILED)
            if suite.cached:
                content_cache.forget_pass(self._cache_key(suite))
            return
        if coverage.digest_of_inputs(suite) != self.inputs[suite]:  # edited meanwhile, so it is unknown which version passed
            return
        state = State.INCOMPLETE if any(each.not_run for each in results) else State.PASSED
        if suite in self.whole:
            self._save(suite, state)
        if suite.cached and state is State.PASSED and _fixed_cases(suite) <= set(self.cases[suite]):
            content_cache.remember_pass(self._cache_key(suite))

    def _save(self, suite: Suite, state: State) -> None:
        seconds = round(time.monotonic() - self.began[suite])
        save(suite, Record(state.value, self.commit, seconds, self.inputs[suite], self.tree))

    def _cache_key(self, suite: Suite) -> str:
        content = self.tree if suite.build else self.inputs[suite]  # any file may go into the program
        versions = content_cache.package_versions("build", *suite.packages)
        return content_cache.digest(suite.name, *sorted(_fixed_cases(suite)), content, versions)


def _fixed_cases(suite: Suite) -> set[str]:
    return {name for tier in catalog.FIXED_TIERS if suite.share_in(tier) for name in catalog.cases_in(suite, tier)}
