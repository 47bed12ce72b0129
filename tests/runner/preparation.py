"""Installs, builds and fetches what suites need, before any of them starts. A compiler beside a cluster makes its timers fire."""
import subprocess
from collections.abc import Iterable

from . import catalog
from .catalog import Suite
from .pool import SANDBOX, OutOfTime, seconds_until

CALL = "import importlib, sys; m, _, f = sys.argv[1].rpartition('.'); getattr(importlib.import_module(m), f)(*sys.argv[2:])"


class PreparationError(Exception):
    pass


def install(suites: Iterable[Suite]) -> None:
    sections = dict.fromkeys(["build", "test", *(section for suite in suites for section in suite.packages)])
    # Not in a sandbox: sudo needs the terminal, and dpkg must not be killed.
    if subprocess.run([catalog.ROOT / "tools/dev/install.sh", *sections], check=False).returncode != 0:
        raise PreparationError("the packages could not be installed")


def build_program(suites: Iterable[Suite]) -> None:
    """Nearly every suite needs it, so it is no part of a time budget."""
    if any(suite.build for suite in suites):
        _build("release", {"cairn"}, None)


def build(suites: Iterable[Suite], deadline: float | None) -> None:
    targets: dict[str, set[str]] = {}
    for suite in suites:
        for preset, *names in map(str.split, suite.build):
            targets.setdefault(preset, set()).update(names)
    for preset, wanted in targets.items():
        _build(preset, wanted, deadline)


def prepare(suites: Iterable[Suite], deadline: float | None) -> dict[Suite, str]:
    """Returns the suites that lack something, each with the reason. The others can still run."""
    problems: dict[str, str] = {}
    lacking = {}
    for suite in suites:
        for call in suite.prepare:
            if call not in problems:
                problems[call] = _call(suite, call, deadline)
            if problems[call]:
                lacking[suite] = problems[call]
    return lacking


def _build(preset: str, targets: set[str], deadline: float | None) -> None:
    _run(f"building {preset}: {' '.join(sorted(targets))}", [str(catalog.ROOT / "tools/dev/build.sh"), preset, *sorted(targets)], deadline)


def _call(suite: Suite, call: str, deadline: float | None) -> str:
    try:
        _run(f"preparing {suite.name}: {call}", [catalog.PYTHON, "-B", "-c", CALL, *call.split()], deadline, suite.environment())
    except PreparationError as error:
        return str(error)
    return ""


def _run(what: str, command: list[str], deadline: float | None, environment: dict[str, str] | None = None) -> None:
    print(what, flush=True)
    # Leaving the block closes the sandbox's input, which stops the command if we were interrupted.
    with subprocess.Popen([*SANDBOX, *command], env=environment, cwd=catalog.ROOT, stdin=subprocess.PIPE,
                          start_new_session=True) as process:
        try:
            status = process.wait(seconds_until(deadline))
        except subprocess.TimeoutExpired:
            raise OutOfTime from None
        if status != 0:
            raise PreparationError(f"{what} failed; its output is at the start of this run")
