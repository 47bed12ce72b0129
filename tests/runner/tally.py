"""The end of a run: its slowest suites, what failed or did not run, and the count."""
import json
import os
from dataclasses import asdict, dataclass, field
from pathlib import Path

from .results import Result

SLOWEST_SUITES = 10
FAILURES_SHOWN = 40


@dataclass
class Tally:
    """Runs that name the same file in CAIRN_TEST_TALLY add up, so that a series of tiers ends with one count."""
    passed: int = 0
    failures: list[str] = field(default_factory=list)
    not_run: list[str] = field(default_factory=list)
    unfinished: list[str] = field(default_factory=list)  # suites that a time budget stopped
    notes: list[str] = field(default_factory=list)
    seconds: dict[str, float] = field(default_factory=dict)

    @classmethod
    def load(cls) -> "Tally":
        path = os.environ.get("CAIRN_TEST_TALLY")
        return cls(**json.loads(Path(path).read_text(encoding="utf-8") or "{}")) if path else cls()

    def save(self) -> None:
        if path := os.environ.get("CAIRN_TEST_TALLY"):
            Path(path).write_text(json.dumps(asdict(self)), encoding="utf-8")

    def add(self, suite: str, result: Result) -> None:
        self.passed += result.passed
        self.failures += [f"{suite}: {text}" for text in result.failures]
        self.not_run += [f"{suite}: {text}" for text in result.not_run]
        self.notes += [line.strip() for line in result.output if line.startswith("NOTE ")]
        self.seconds[suite] = self.seconds.get(suite, 0) + result.seconds

    def lines(self) -> list[str]:
        slowest = sorted(self.seconds, key=self.seconds.__getitem__, reverse=True)[:SLOWEST_SUITES]
        return [*(["", "The slowest suites, by the sum of their cases:"] if slowest else []),
                *(f"{self.seconds[suite]:7.0f} s  {suite}" for suite in slowest),
                *self.notes,
                *(f"NOT RUN {text}" for text in self.not_run),
                *(f"FAILED {text[:300]}" for text in self.failures[:FAILURES_SHOWN]),
                f"{self.passed} passed, {len(self.failures)} failed, {len(self.not_run)} skipped"]
