"""Runs the cases of a suite and prints one result line for each. tests/runner reads these lines:

    ok SUITE: NAME (1.2 s)
    FAILED SUITE: NAME: REASON       after its traceback and the servers' logs
    SKIPPED SUITE: NAME: REASON      a component is missing; pytest reports this as a failure
    NOT-RUN SUITE: NAME: REASON      this user or kernel does not allow the case
    N/A SUITE: NAME: REASON          the case belongs to another configuration, and is not counted
    NOTE TEXT                        not a result; it is repeated at the end of the run
"""
import contextlib
import os
import signal
import sys
import threading
import time
import traceback

from tests.harness import scratch

CASE_SECONDS = int(os.environ.get("CAIRN_TEST_TIMEOUT", "0"))  # set by pytest; 0 is no limit


class Skip(Exception):
    """A program or package that the case needs is missing."""
    label = "SKIPPED"


class NeedsPrivilege(Skip):
    """The case needs root, or a feature of the kernel. Nothing that can be installed would help."""
    label = "NOT-RUN"


class NotApplicable(Skip):
    """The case cannot apply to this client or this kind of server, on any machine."""
    label = "N/A"


class TimedOut(BaseException):
    """Not an Exception, so that a polling loop that ignores errors cannot swallow it."""


@contextlib.contextmanager
def time_limit(seconds):
    """A case inside another one has a limit of its own, and the outer limit starts again after it."""
    if not seconds or threading.current_thread() is not threading.main_thread():
        yield
        return

    def expire(*_):
        raise TimedOut(f"no result after {seconds} s")
    signal.signal(signal.SIGALRM, expire)
    is_nested = signal.alarm(seconds) > 0
    try:
        yield
    finally:
        signal.alarm(seconds if is_nested else 0)


class Counter:
    def __init__(self, suite):
        self.suite, self.passed, self.failed, self.skipped = suite, 0, 0, 0

    def case(self, name, function, *args):
        """Runs one case and returns whether it passed. Every exception except Skip is a failure."""
        start = time.monotonic()
        scratch.forget_removed()
        try:
            with time_limit(CASE_SECONDS):
                function(*args)
        except Skip as reason:
            self.skip(name, reason)
            return False
        except (Exception, TimedOut) as error:  # a test must not take the rest with it
            self.fail(name, error)
            return False
        self.passed += 1
        self.say("ok", f"{name} ({time.monotonic() - start:.1f} s)")
        return True

    def skip(self, name, reason):
        if not isinstance(reason, NotApplicable):
            self.skipped += 1
        self.say(reason.label, f"{name}: {reason}")

    def fail(self, name, error):
        self.failed += 1
        print("".join(traceback.format_exception(error)) + scratch.logs(), end="")
        self.say("FAILED", f"{name}: {type(error).__name__}: {error}"[:500])

    def say(self, label, text):
        line = " ".join(text.splitlines())
        start = "" if sys.stdout.isatty() else "\n"  # a child process may have left its last line unfinished
        sys.stdout.write(f"{start}{label} {self.suite}: {line}\n")  # in one write, since other threads print too
        sys.stdout.flush()

    def add(self, passed, failed, skipped):
        """Results of another program, whose lines the caller has printed."""
        self.passed += passed
        self.failed += failed
        self.skipped += skipped
        if failed:
            print(scratch.logs(), end="", flush=True)

    def finish(self):
        """Prints the closing line; ends the process."""
        print(f"suite {self.suite}: {self.passed} passed, {self.failed} failed, {self.skipped} skipped", flush=True)
        sys.exit(1 if self.failed else 0)


def choose(names, wanted):
    """The names that the command line asks for, or all of them. With --list it prints them and ends: pytest collects that."""
    if wanted == ["--list"]:
        print("".join(f"case {name}\n" for name in names), end="")
        sys.exit(0)
    unknown = [name for name in wanted if name not in names]
    if unknown:
        sys.exit(f"there is no case {', '.join(unknown)}; the cases are {', '.join(names)}")
    return [name for name in names if not wanted or name in wanted]


def equal(got, wanted, what="value"):
    if got != wanted:
        raise AssertionError(f"{what}: got {got!r}, wanted {wanted!r}")


def true(condition, what):
    if not condition:
        raise AssertionError(what)
