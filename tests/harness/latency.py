"""Limits on time. A test only prints them; `make bench-latency` enforces them, with one case at a time on a quiet machine."""
import contextlib
import os
import time
from collections.abc import Iterator


def expect(what: str, seconds: float, limit_seconds: float) -> None:
    print(f"latency: {what}: {seconds:.2f} s, limit {limit_seconds} s", flush=True)
    if os.environ.get("CAIRN_BENCH_LATENCY") and seconds >= limit_seconds:
        raise AssertionError(f"{what} took {seconds:.2f} s, and the limit is {limit_seconds} s")


@contextlib.contextmanager
def limit(what: str, limit_seconds: float) -> Iterator[None]:
    start = time.monotonic()
    yield
    expect(what, time.monotonic() - start, limit_seconds)
