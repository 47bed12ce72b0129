"""The one way for a test to wait: for a state, and never for a number of seconds."""
import os
import time
from collections.abc import Callable
from typing import TypeVar

# Only a test that fails waits this long, so the limit can be generous enough for any machine.
PATIENCE_SECONDS = int(os.environ.get("CAIRN_TEST_PATIENCE_SECONDS", "120"))

Found = TypeVar("Found")


class NotReached(AssertionError):
    pass


def until(what: str | Callable[[], str], condition: Callable[[], Found], seconds: float = PATIENCE_SECONDS,
          pause_seconds: float = 0.25) -> Found:
    """Returns the first true value of condition(). `what` describes the state; a function is called only on failure.

    The pauses start short and grow to pause_seconds, so a quick change is seen soon and a slow one costs little processor time.
    """
    deadline = time.monotonic() + seconds
    pause = 0.01
    while True:
        is_last_try = time.monotonic() > deadline  # decided first: a process that was paused still looks once more
        if found := condition():
            return found
        if is_last_try:
            raise NotReached(f"not within {seconds} s: {what() if callable(what) else what}")
        time.sleep(pause)
        pause = min(pause * 1.5, pause_seconds)
