"""Where fetched programs are kept, and the lock that lets suites ask for the same one side by side."""
import fcntl
import functools
import os
from collections.abc import Callable
from pathlib import Path
from typing import Concatenate, ParamSpec, TypeVar

BUILD = Path(__file__).resolve().parents[2] / "build"
CACHE = str(BUILD / "clients")

Rest = ParamSpec("Rest")
Fetched = TypeVar("Fetched")


def one_at_a_time(fetch: Callable[Concatenate[str, Rest], Fetched]) -> Callable[Concatenate[str, Rest], Fetched]:
    """The function's first argument names what it fetches. Calls with the same one take turns, in all processes of this checkout."""
    @functools.wraps(fetch)
    def locked(name: str, /, *args: Rest.args, **options: Rest.kwargs) -> Fetched:
        (BUILD / "locks").mkdir(parents=True, exist_ok=True)
        with (BUILD / "locks" / f"{fetch.__name__}-{os.path.basename(name)}").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            return fetch(name, *args, **options)
    return locked
