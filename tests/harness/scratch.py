"""Temporary folders of servers under test, and the logs in them, which a failing case prints.

A case has usually removed its folders by the time its exception is reported, so remove() keeps the ends of the logs.
"""
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

LAST_LINES = 15
EARLIER_WARNINGS = 10
LOG_BYTES_MAX = 1 << 20
LOG_NAME = re.compile(r"log|.*\.err|(?!\d+\.).*\.log")  # 000123.log is a write-ahead log of RocksDB

_folders: list[str] = []
_logs_of_removed: list[str] = []


def make(prefix: str) -> str:
    """A sandbox's folder needs no prefix, and paths must stay short: Unix sockets and the server's messages have little room."""
    is_in_sandbox = os.path.basename(tempfile.gettempdir()).startswith("cairn-")
    folder = tempfile.mkdtemp(prefix="" if is_in_sandbox else prefix)
    _folders.append(folder)
    return folder


def remove(folder: str) -> None:
    """CAIRN_TEST_KEEP=1 keeps the folder."""
    if folder in _folders:
        _folders.remove(folder)
        _logs_of_removed.append(_logs_in(folder))
    if os.environ.get("CAIRN_TEST_KEEP"):
        print(f"kept {folder}", file=sys.stderr)
    else:
        shutil.rmtree(folder, ignore_errors=True)


def forget_removed() -> None:
    _logs_of_removed.clear()


def logs() -> str:
    """The logs of the folders that exist, and of those removed since forget_removed()."""
    return "".join([*_logs_of_removed, *map(_logs_in, list(_folders))])


def _logs_in(folder: str) -> str:
    found = []
    for parent, folders, files in os.walk(folder):
        if len(Path(parent).relative_to(folder).parts) == 2:  # FOLDER/cluster/PROCESS/log is the deepest
            folders.clear()
        found += [Path(parent, name) for name in files if LOG_NAME.fullmatch(name)]
    return "".join(_excerpt(path) for path in sorted(found) if path.is_file())


def _excerpt(path: Path) -> str:
    """The last lines, and the warnings before them: the reason for a 503 is often further up."""
    try:
        with path.open("rb") as file:
            file.seek(max(0, path.stat().st_size - LOG_BYTES_MAX))
            lines = file.read().decode(errors="replace").splitlines()
    except OSError as error:
        lines = [str(error)]
    warnings = [line for line in lines[:-LAST_LINES] if re.search(r"level=(warn|error|fatal) ", line)]
    shown = warnings[-EARLIER_WARNINGS:] + lines[-LAST_LINES:]
    return f"---- {path}\n" + "".join(f"    {line[:400]}\n" for line in shown) if shown else ""
