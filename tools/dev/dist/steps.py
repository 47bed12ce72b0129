"""What every step of packaging uses: running a tool, folders, checksums and the time that goes into archives."""
import functools
import hashlib
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
BUILD = ROOT / "build"
OUTPUT_SHOWN_CHARACTERS = 6000


class DistError(Exception):
    """A failure whose text tells the user the cause."""


def say(text: str) -> None:
    print(f"cairn: {text}", file=sys.stderr, flush=True)


def run(*arguments: str | Path, cwd: Path = ROOT) -> str:
    """Returns the standard output. Nothing is shown unless the tool fails."""
    if shutil.which(arguments[0]) is None:
        raise DistError(f"{arguments[0]} is not installed (docs/reference/install.md)")
    done = subprocess.run(arguments, cwd=cwd, env=os.environ | {"LC_ALL": "C"}, stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, check=False)
    if done.returncode != 0:
        raise DistError(f"{' '.join(map(str, arguments))} failed:\n{(done.stdout + done.stderr)[-OUTPUT_SHOWN_CHARACTERS:]}")
    return done.stdout


def fresh_folder(path: Path) -> Path:
    if path.exists():
        shutil.rmtree(path)
    path.mkdir(parents=True)
    return path


def write(path: Path, text: str, mode: int = 0o644) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    path.chmod(mode)


def file_digest(path: Path, algorithm: str = "sha256") -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, algorithm).hexdigest()


@functools.cache
def source_epoch() -> int:
    """SOURCE_DATE_EPOCH or the time of the last commit, so that the same tree gives the same archives."""
    if "SOURCE_DATE_EPOCH" in os.environ:
        return int(os.environ["SOURCE_DATE_EPOCH"])
    try:
        return int(run("git", "log", "-1", "--format=%ct"))
    except DistError:
        return int(time.time())


def version() -> str:
    return (ROOT / "CMakeLists.txt").read_text().split("project(cairn VERSION ")[1].split()[0]


def revision() -> str:
    """A rebuild of the same version needs a higher one, or package managers do not take it for an upgrade."""
    text = os.environ.get("CAIRN_REVISION") or "1"
    if not re.fullmatch(r"[1-9][0-9]*", text):
        raise DistError(f"CAIRN_REVISION must be a whole number of 1 or more, not '{text}'")
    return text


def source_commit() -> str:
    return run(ROOT / "tools/dev/source_commit.sh").strip()


def source_time() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(source_epoch()))


def make_tar(target: Path, folder: Path, *members: str) -> None:
    """Everything in it belongs to root. The suffix of the target chooses the compression."""
    run("tar", "-C", folder, "--sort=name", "--owner=0", "--group=0", "--numeric-owner", f"--mtime=@{source_epoch()}", "-caf", target,
        *(members or ["."]))
