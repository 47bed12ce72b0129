"""The program of an earlier commit, built from the repository's history into build/previous/COMMIT."""
import contextlib
import fcntl
import os
import re
import shutil
import subprocess
from collections.abc import Iterator

from counter import Skip

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
FOLDER = os.path.join(ROOT, "build", "previous")


def build(folder: str, preset: str, target: str) -> str:
    """With the compiler's cache that build/release has, if it has one. Returns the program's path."""
    env = dict(os.environ)
    with open(os.path.join(ROOT, "build", "release", "CMakeCache.txt"), encoding="utf-8") as file:
        env.update(re.findall(r"^(CMAKE_C_COMPILER_LAUNCHER):\w+=(.+)$", file.read(), re.M))
    done = subprocess.run([os.path.join(folder, "tools", "build.sh"), preset, target], env=env, capture_output=True, text=True,
                          check=False)
    if done.returncode != 0:
        raise RuntimeError(f"build of {target} in {folder}: {(done.stdout + done.stderr)[-2000:]}")
    return os.path.join(folder, "build", preset, target)


@contextlib.contextmanager
def alone(commit: str) -> Iterator[None]:
    """Suites that run side by side ask for the same programs."""
    os.makedirs(FOLDER, exist_ok=True)
    with open(os.path.join(FOLDER, commit[:7] + ".lock"), "w", encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def source_of(commit: str) -> str:
    folder = os.path.join(FOLDER, commit[:7])
    with alone(commit):
        if not os.path.exists(folder):
            source_take(commit, folder)
    return folder


def source_take(commit: str, folder: str) -> None:
    history = subprocess.run(["git", "-C", ROOT, "archive", commit], capture_output=True, check=False) if shutil.which("git") else None
    if history is None or history.returncode != 0:
        raise Skip(f"the history of the repository is not here: no commit {commit} to build an earlier program from")
    os.makedirs(folder + ".new")
    subprocess.run(["tar", "-x", "-C", folder + ".new"], input=history.stdout, check=True)
    os.rename(folder + ".new", folder)


def program_of(commit: str) -> str:
    folder = source_of(commit)
    with alone(commit):
        return build(folder, "release", "cairn")
