"""Remembers which checks have passed, by a digest of everything that they read. All checkouts of a user share it.

An entry is an empty file named after the digest, so it cannot be half written. Failures are never remembered.
"""
import contextlib
import functools
import hashlib
import os
import re
import shutil
import subprocess
import time
from collections.abc import Iterable
from pathlib import Path

PACKAGE_LIST = Path(__file__).resolve().parents[1] / "packages.txt"
KEEP_SECONDS = 30 * 24 * 3600
INCLUDE = re.compile(rb'^[ \t]*#[ \t]*include[ \t]*["<]([^">\n]+)', re.M)


def folder() -> Path:
    default = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "cairn"
    return Path(os.environ.get("CAIRN_CHECK_CACHE") or default) / "passed"


def digest(*texts: str) -> str:
    return hashlib.sha256(os.fsencode("\0".join(texts))).hexdigest()


def digest_of_files(root: Path, names: Iterable[str]) -> str:
    return digest(*(f"{name} {_digest_of_file(root, name)}" for name in sorted(names)))


def digest_of_c_file(root: Path, name: str) -> str:
    """Of the file and all files of the tree that it may include. package_versions() stands for the system's headers."""
    found, waiting = {name}, [name]
    while waiting:
        added = _includes(root, waiting.pop()) - found
        found |= added
        waiting += added
    return digest_of_files(root, found)


@functools.cache
def package_versions(*sections: str) -> str:
    """Of the C library and these sections of tools/dev/packages.txt. Without dpkg they are unknown, and no entry is ever used again."""
    if shutil.which("dpkg-query") is None:
        return os.urandom(16).hex()
    packages, section = ["libc6-dev", "gcc"], ""
    for word in re.findall(r"^[^#\s]+", PACKAGE_LIST.read_text(encoding="utf-8"), re.M):
        if word.startswith("["):
            section = word.strip("[]")
        elif section in sections:
            packages.append(word)
    return subprocess.run(["dpkg-query", "--show", *packages], capture_output=True, text=True, check=False).stdout


def has_passed(key: str) -> bool:
    try:
        os.utime(folder() / key)
    except OSError:
        return False
    return True


def remember_pass(key: str) -> None:
    with contextlib.suppress(OSError):  # a read-only home only costs time
        folder().mkdir(parents=True, exist_ok=True)
        (folder() / key).touch()


def forget_pass(key: str) -> None:
    with contextlib.suppress(OSError):
        (folder() / key).unlink()


def remove_unused_entries() -> None:
    for entry in folder().glob("[0-9a-f]" * 64):
        with contextlib.suppress(OSError):
            if entry.stat().st_mtime < time.time() - KEEP_SECONDS:
                entry.unlink()


def _digest_of_file(root: Path, name: str) -> str:
    """Follows edits, so that a caller can compare digests from before and after its check."""
    path = os.path.join(root, name)
    try:
        status = os.stat(path)
        return _digest_of_version(path, status.st_ctime_ns, status.st_size)
    except FileNotFoundError:
        return "deleted"


@functools.cache
def _digest_of_version(path: str, _changed_ns: int, _size: int) -> str:
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


@functools.cache
def _includes(root: Path, name: str) -> frozenset[str]:
    named = map(os.fsdecode, INCLUDE.findall((root / name).read_bytes()))
    places = (os.path.normpath(os.path.join(base, included)) for included in named for base in ("", os.path.dirname(name)))
    return frozenset(place for place in places if (root / place).is_file())
