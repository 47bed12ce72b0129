"""Runs the processes of suites side by side, each in a sandbox, and hands their results to one thread."""
import copy
import queue
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from . import admin_responses, catalog
from .catalog import Suite
from .results import RESULT_LINE, Reader, Result

LOGS = catalog.ROOT / "build" / "test-logs"
SANDBOX = [sys.executable, "-I", "-S", str(Path(__file__).with_name("sandbox.py"))]
TEARDOWN_SECONDS = 120  # a case that has timed out gets this long to report it, before its process is stopped


class OutOfTime(Exception):
    pass


def seconds_until(deadline: float | None) -> float | None:
    return None if deadline is None else max(0, deadline - time.monotonic())


@dataclass
class Job:
    """One process."""
    suite: Suite
    names: list[str]

    def command(self) -> list[str]:
        return self.suite.command(*([] if self.suite.process == "script" else self.names))

    def runs_alone(self) -> bool:
        alone = self.suite.alone
        return alone if isinstance(alone, bool) else any(name in alone for name in self.names)

    def log(self) -> Path:
        is_one_of_several = self.suite.process == "case" or self.suite.processes > 1
        return LOGS / (f"{self.suite.name}.{self.names[0]}.log" if is_one_of_several else f"{self.suite.name}.log")


def jobs_for(suite: Suite, names: list[str]) -> list[Job]:
    count = len(names) if suite.process == "case" else min(suite.processes, len(names))
    return [Job(suite, names[first::count]) for first in range(count)]


class Pool:
    """Leaving the `with` block stops whatever still runs, and waits until it is cleaned up."""

    def __init__(self, width: int) -> None:
        self.threads = ThreadPoolExecutor(width)
        self.finished: queue.Queue[tuple[Suite, str, Result] | BaseException] = queue.Queue()
        self.lock = threading.Lock()
        self.running: dict[subprocess.Popen[str], tuple[Suite, Reader]] = {}  # under the lock, as is the next
        self.is_stopping = False

    def __enter__(self) -> "Pool":
        LOGS.mkdir(parents=True, exist_ok=True)
        return self

    def __exit__(self, *_: object) -> None:
        with self.lock:
            self.is_stopping = True
            for process in self.running:
                _interrupt(process)
        self.threads.shutdown(cancel_futures=True)

    def results(self, jobs: list[Job], deadline: float | None) -> Iterator[tuple[Suite, str, Result]]:
        """Jobs that need the machine to themselves come first, one after the other."""
        batches = [[job] for job in jobs if job.runs_alone()] + [[job for job in jobs if not job.runs_alone()]]
        for batch in batches:
            for job in batch:
                self.threads.submit(self._run_reporting, job)
            for _ in range(sum(len(job.names) for job in batch)):
                try:
                    outcome = self.finished.get(timeout=seconds_until(deadline))
                except queue.Empty:
                    yield from self._results_so_far()
                    raise OutOfTime from None
                if isinstance(outcome, BaseException):
                    raise outcome
                yield outcome

    def _results_so_far(self) -> list[tuple[Suite, str, Result]]:
        """A test that is stopped may have failed already. What it reports after the interruption means nothing."""
        with self.lock:
            running = [(suite, name, copy.deepcopy(reader.current))
                       for suite, reader in self.running.values() for name in reader.waiting[:1]]
        results = {(suite, name): result for suite, name, result in running if result.failures}
        while not self.finished.empty():
            outcome = self.finished.get()
            if isinstance(outcome, BaseException):
                raise outcome
            results[outcome[:2]] = outcome[2]
        return [(suite, name, result) for (suite, name), result in results.items()]

    def _run_reporting(self, job: Job) -> None:
        try:
            for name, result in self._run(job):
                self.finished.put((job.suite, name, result))
        except BaseException as error:  # results() would wait for ever
            self.finished.put(error)

    def _run(self, job: Job) -> Iterator[tuple[str, Result]]:
        reader = Reader(job.names, lines_are_optional=job.suite.process == "script")
        shapes = admin_responses.prepare(job.log().stem)
        environment = {**job.suite.environment(), admin_responses.VARIABLE: str(shapes), **job.suite.env}
        with self.lock:
            if self.is_stopping:
                return
            # In a session of its own, so that it survives a kill of our process group and can clean up.
            process = subprocess.Popen([*SANDBOX, *job.command()], env=environment, cwd=catalog.ROOT, stdin=subprocess.PIPE, text=True,
                                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace", start_new_session=True)
            self.running[process] = job.suite, reader
        assert process.stdout is not None
        watchdog = Watchdog(process, int(environment["CAIRN_TEST_TIMEOUT"]))
        with process, job.log().open("w", encoding="utf-8", buffering=1) as log:
            for line in process.stdout:
                if line == "\n":
                    continue
                log.write(line)
                if RESULT_LINE.match(line):
                    watchdog.feed()
                yield from reader.read(line)
            status = process.wait()
        problem = watchdog.stop()
        reader.current.failures += admin_responses.check(shapes)
        yield from reader.finish(status, problem)
        with self.lock:
            del self.running[process]


class Watchdog:
    """A case times itself out, with a traceback. This stops a process that hangs between cases, or that is not Python."""

    def __init__(self, process: subprocess.Popen[str], case_seconds: int) -> None:
        self.process, self.seconds = process, case_seconds + min(TEARDOWN_SECONDS, 2 * case_seconds)
        self.fed, self.is_stopped, self.problem = threading.Event(), False, ""
        if case_seconds:
            threading.Thread(target=self._watch, daemon=True).start()

    def feed(self) -> None:
        self.fed.set()

    def stop(self) -> str:
        """Returns why it interrupted the process, if it did."""
        self.is_stopped = True
        self.feed()
        return self.problem

    def _watch(self) -> None:
        while self.fed.wait(self.seconds):
            self.fed.clear()
            if self.is_stopped:
                return
        self.problem = f"stopped after {self.seconds} s without a result"
        _interrupt(self.process)


def _interrupt(sandbox: subprocess.Popen[str]) -> None:
    assert sandbox.stdin is not None
    sandbox.stdin.close()
