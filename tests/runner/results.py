"""Turns the output of one process of a suite into a result for each test. tests/harness/counter.py defines the lines."""
import re
import time
from collections.abc import Iterator
from dataclasses import dataclass, field

RESULT_LINE = re.compile(r"(ok|FAILED|SKIPPED|NOT-RUN|N/A) [^:]+: (.*)")
CLOSING_LINE = re.compile(r"suite [^:]+: \d+ passed, ")


@dataclass
class Result:
    """A test is one case, or a series of cases that depend on each other, such as those of one client."""
    passed: int = 0
    failures: list[str] = field(default_factory=list)
    not_run: list[str] = field(default_factory=list)
    not_applicable: int = 0
    output: list[str] = field(default_factory=list)
    seconds: float = 0

    def record(self, label: str, text: str) -> None:
        match label:
            case "ok":
                self.passed += 1
            case "FAILED":
                self.failures.append(text)
            case "SKIPPED":
                self.failures.append(f"a component is missing: {text}")
            case "NOT-RUN":
                self.not_run.append(text)
            case "N/A":
                self.not_applicable += 1

    @property
    def is_counted(self) -> bool:
        return bool(self.passed or self.failures or self.not_run)


class Reader:
    """A line that names a test completes it. The last test also gets the rest of the output, and the exit status."""

    def __init__(self, names: list[str], *, lines_are_optional: bool = False) -> None:
        self.waiting = list(names)
        self.lines_are_optional = lines_are_optional
        self.current = Result()
        self.started = time.monotonic()
        self.has_result = self.has_failure = self.has_closed = False

    def read(self, line: str) -> Iterator[tuple[str, Result]]:
        self.current.output.append(line)
        self.has_closed |= bool(CLOSING_LINE.match(line))
        match = RESULT_LINE.match(line)
        if match is None:
            return
        self.current.record(match[1], match[2])
        self.has_result = True
        self.has_failure |= match[1] == "FAILED"
        name = re.split(r"[ :]", match[2], maxsplit=1)[0]
        if len(self.waiting) > 1 and name in self.waiting:
            yield self._complete(name)

    def finish(self, status: int, problem: str = "") -> Iterator[tuple[str, Result]]:
        """`problem` says why the process was stopped, if it was."""
        last = self.current
        if problem:
            last.failures.append(problem)
        elif status != 0 and not (status == 1 and self.has_failure and self.has_closed):  # that failure is counted already
            last.failures.append(f"the suite ended with status {status}")
        elif self.has_result and not self.has_closed:
            last.failures.append("the suite ended before its closing line")
        elif not self.has_result and self.lines_are_optional:
            last.passed = 1
        elif not last.is_counted and not last.not_applicable:
            last.failures.append("the suite ended without a result for this test")
        label, reason = ("NOT-RUN", last.not_run[-1]) if last.not_run and not last.failures else ("FAILED", "the suite ended early")
        yield self._complete(self.waiting[0])
        for name in list(self.waiting):
            self.current.record(label, f"{name}: {reason}")
            yield self._complete(name)

    def _complete(self, name: str) -> tuple[str, Result]:
        result, now = self.current, time.monotonic()
        result.seconds = now - self.started
        self.waiting.remove(name)
        self.current, self.started = Result(), now
        return name, result
