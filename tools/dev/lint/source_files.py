"""The files of a source tree, in a clone or in an unpacked archive."""
import subprocess
import tempfile
from pathlib import Path


def is_clone(root: Path) -> bool:
    """An archive that was unpacked inside another repository is not one, nor is a clone that git refuses to read."""
    question = ["git", "rev-parse", "--verify", "HEAD"]
    return (root / ".git").exists() and subprocess.run(question, cwd=root, capture_output=True, check=False).returncode == 0


def git(root: Path, *words: str, environment: dict[str, str] | None = None) -> str:
    return subprocess.run(["git", *words], cwd=root, env=environment, stdout=subprocess.PIPE, text=True, errors="surrogateescape",
                          check=True).stdout


def names(root: Path) -> list[str]:
    """What git tracks or would track, sorted and relative to `root`."""
    listing = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    if is_clone(root):
        listed = git(root, *listing)
    else:
        with tempfile.TemporaryDirectory() as empty:  # git applies .gitignore only with a repository
            git(root, "init", "--quiet", "--bare", empty)
            listed = git(root, f"--git-dir={empty}", "--work-tree=.", *listing)
    return sorted(name for name in set(listed.split("\0")) if (root / name).is_file())
