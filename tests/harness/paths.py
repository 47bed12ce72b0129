"""Where the repository and its program are, and how another Python finds its modules."""
import os
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def python_path(*first: str) -> dict[str, str]:
    """The environment variable for a child process that imports from `tests`, and before that from these folders."""
    return {"PYTHONPATH": os.pathsep.join([*first, str(ROOT)])}


def binary() -> str:
    """The program under test. The path is absolute, because servers and commands run in the folder of their case."""
    return os.path.abspath(os.environ.get("CAIRN_BINARY", ROOT / "build" / "release" / "cairn"))
