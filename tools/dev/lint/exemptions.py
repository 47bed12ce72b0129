"""Which files existed in the release 97b3db3, and so are not linted.

The history is the authority. Shallow clones and archives lack it and use the committed list, which a full clone keeps correct.
"""
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from tools.dev.lint.source_files import git, is_clone

RELEASE = "97b3db3"
LIST = "tools/dev/lint/exempt.txt"
HEADING = "# The files that are not linted. Written by tools/dev/lint/lint.py --write-exempt.\n"


def listed(root: Path) -> set[str]:
    if not (root / LIST).exists():
        return set()
    return {line for line in (root / LIST).read_text(encoding="utf-8").splitlines() if line and not line.startswith("#")}


def write_list(root: Path, names: set[str]) -> None:
    (root / LIST).parent.mkdir(parents=True, exist_ok=True)
    (root / LIST).write_text(HEADING + "".join(f"{name}\n" for name in sorted(names)), encoding="utf-8")


def has_history(root: Path, release: str) -> bool:
    question = ["git", "merge-base", "--is-ancestor", release, "HEAD"]
    return is_clone(root) and subprocess.run(question, cwd=root, capture_output=True, check=False).returncode == 0


def from_history(root: Path, release: str) -> set[str]:
    """Follows moves commit by commit. After enough edits a file no longer resembles what it was in the release."""
    exempt = set(git(root, "ls-tree", "-r", "-z", "--name-only", release).split("\0"))
    history = git(root, "log", "--reverse", "--topo-order", "--format=", "--name-status", "-z", "-M", "-l0", "--diff-filter=RD",
                  f"{release}..HEAD")
    fields = iter(filter(None, (history + _uncommitted_moves(root)).split("\0")))
    for status in fields:
        source = next(fields)
        target = next(fields) if status.startswith("R") else None
        if source in exempt:
            exempt.remove(source)
            exempt.update([target] if target else [])
    return exempt


def _uncommitted_moves(root: Path) -> str:
    """A copy of the index gets the untracked files, so that a plain `mv` is recognized as well as `git mv`."""
    with tempfile.TemporaryDirectory() as folder:
        index = shutil.copy(root / git(root, "rev-parse", "--git-path", "index").strip(), folder)
        environment = {**os.environ, "GIT_INDEX_FILE": index}
        git(root, "add", "--all", "--intent-to-add", environment=environment)
        return git(root, "diff", "--name-status", "-z", "-M", "-l0", "--diff-filter=RD", "HEAD", environment=environment)
