"""The suites of tests/suites.toml, and which of their cases belong to which tier."""
import functools
import os
import subprocess
import tomllib
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal

ROOT = Path(__file__).resolve().parents[2]
TESTS = ROOT / "tests"
PYTHON = str(ROOT / "build/python/bin/python3")  # made by tools/dev/python
FIXED_TIERS = ("quick", "lint", "ci")
PARTS = ("short", "long", "release")
LONG_MINUTES = 10
DURATIONS = TESTS / "durations.toml"
WHOLE = "all"  # the name of the only test of a script that cannot list its cases


class CatalogError(Exception):
    pass


@dataclass(frozen=True, eq=False)
class Suite:
    """One table of tests/suites.toml, which explains the fields."""
    name: str
    script: str
    about: str = ""
    args: list[str] = field(default_factory=list)
    env: dict[str, str] = field(default_factory=dict)
    process: Literal["case", "suite", "script"] = "case"
    processes: int = 1
    cases: list[str] = field(default_factory=list)
    variant: bool = False
    group: str = ""
    for_release: bool = False
    quick: bool | list[str] = False
    not_quick: list[str] = field(default_factory=list)
    lint: bool | list[str] = False
    ci: bool | list[str] = False
    packages: list[str] = field(default_factory=list)
    build: list[str] = field(default_factory=lambda: ["release cairn"])
    prepare: list[str] = field(default_factory=list)
    alone: bool | list[str] = False
    timeout: int = 600
    covers: list[str] = field(default_factory=list)
    minutes: float = 0.5
    cached: bool = False

    @property
    def path(self) -> Path:
        return TESTS / self.script

    @property
    def part(self) -> str:
        """Its part of the full tier, if it has one."""
        if not self.group:
            return ""
        if self.for_release:
            return "release"
        return "long" if self.minutes >= LONG_MINUTES else "short"

    def command(self, *words: str) -> list[str]:
        interpreter = [PYTHON] if self.path.suffix == ".py" else []
        return [*interpreter, str(self.path), *self.args, *words]

    def environment(self) -> dict[str, str]:
        defaults = {"CAIRN_TEST_TIMEOUT": str(self.timeout), "PYTHONUNBUFFERED": "1"}
        return {**defaults, **os.environ, "PYTHONPATH": str(ROOT), **self.env}

    def share_in(self, tier: str) -> bool | list[str]:
        """True for all its cases, or their names."""
        return {"quick": self.quick, "lint": self.lint, "ci": self.ci}.get(tier, tier in (self.part, self.group))


def measured_minutes() -> dict[str, float]:
    return tomllib.loads(DURATIONS.read_text(encoding="utf-8"))


@functools.cache
def suites() -> list[Suite]:
    tables = tomllib.loads((TESTS / "suites.toml").read_text(encoding="utf-8"))
    for name, minutes in measured_minutes().items():
        if name in tables:
            tables[name]["minutes"] = minutes
    return [Suite(name, **fields) for name, fields in tables.items()]


def groups() -> list[str]:
    return list(dict.fromkeys(suite.group for suite in suites() if suite.group))


@functools.cache
def cases_of(suite: Suite) -> dict[str, str]:
    """The names of a suite's cases, each with a description that `pytest -k` also searches."""
    if suite.process == "script":
        return {WHOLE: ""}
    listed = _listed(suite)
    named = [*suite.cases, *suite.not_quick]
    named += [name for share in (*map(suite.share_in, FIXED_TIERS), suite.alone) if isinstance(share, list) for name in share]
    if unknown := [name for name in named if name not in listed]:
        raise CatalogError(f"tests/suites.toml names {', '.join(unknown)} for {suite.name}, but {suite.script} has no such case")
    if suite.cases:
        return {name: listed[name] for name in suite.cases}
    if suite.variant:
        return listed
    taken = {name for other in suites() if other.script == suite.script and not other.variant for name in other.cases}
    return {name: description for name, description in listed.items() if name not in taken}


def cases_in(suite: Suite, tier: str | None) -> dict[str, str]:
    """The tier "ci" runs after "quick", so it leaves out what that one has run."""
    share = suite.share_in(tier) if tier else True
    # Listing takes as long as a short case, and a script fails by itself on a name that it does not know.
    cases = dict.fromkeys(share, "") if isinstance(share, list) else cases_of(suite)
    done = cases_in(suite, "quick") if tier == "ci" and suite.quick else {}
    left_out = suite.not_quick if tier == "quick" else done
    return {name: description for name, description in cases.items() if name not in left_out}


def _listed(suite: Suite) -> dict[str, str]:
    # Cases are listed before anything is built. A script that needs the program for it must fail in a built checkout too.
    environment = {**suite.environment(), "CAIRN_BINARY": str(ROOT / "build" / "not-built-yet")}
    done = subprocess.run(suite.command("--list"), env=environment, cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, timeout=suite.timeout, check=False)
    rows = [line.removeprefix("case ").partition(" ") for line in done.stdout.splitlines() if line.startswith("case ")]
    if done.returncode != 0 or not rows:
        raise CatalogError(f"{suite.script} --list failed. Are its packages installed? Try: tools/dev/install.sh "
                           f"{' '.join(['test', *suite.packages])}\n{done.stdout}{done.stderr}")
    return {name: description for name, _, description in rows}
