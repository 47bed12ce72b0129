"""Which files a suite covers: the paths of its `covers`, its script, and the modules that the script imports."""
import fnmatch
import functools
import re
from collections.abc import Collection

from tools.dev.lint import content_cache, source_files

from . import catalog
from .catalog import Suite

EVERYTHING = "*"
IMPORT = re.compile(r"^ *from ((?:tests|tools)[\w.]*) import (\([^)]*|.*)", re.M)


@functools.cache
def files() -> list[str]:
    return source_files.names(catalog.ROOT)


def matching(path: str, names: Collection[str]) -> set[str]:
    """A folder's README describes the code, so it is no part of what a test of the folder covers."""
    below = [name for name in fnmatch.filter(names, f"{path}/*") if not name.endswith("/README.md")]
    return {*fnmatch.filter(names, path), *below}


@functools.cache
def files_at(path: str) -> set[str]:
    return matching(path, files())


def paths_of(suite: Suite) -> list[str]:
    return suite.covers or next((other.covers for other in catalog.suites() if other.script == suite.script and other.covers), [])


@functools.cache
def test_code_of(suite: Suite) -> set[str]:
    covered = (name for path in paths_of(suite) if path.startswith("tests/") for name in files_at(path))
    waiting = [f"tests/{suite.script}", *(name for name in covered if name.endswith(".py"))]
    found = set(waiting)
    while waiting:
        added = _imports(waiting.pop()) - found
        found |= added
        waiting += added
    return found


def digest_of_inputs(suite: Suite) -> str:
    names = test_code_of(suite).union(*map(files_at, paths_of(suite)))
    return content_cache.digest(repr((suite.args, suite.env, suite.cases)), content_cache.digest_of_files(catalog.ROOT, names))


def digest_of_tree() -> str:
    return content_cache.digest_of_files(catalog.ROOT, files())


def relevance(suite: Suite, changed: set[str]) -> float:
    """The changed share of each of its paths, added up. So a suite that names a file comes before one that names its folder."""
    shares = [float(f"tests/{suite.script}" in changed), len(changed & test_code_of(suite)) / len(test_code_of(suite))]
    for path in paths_of(suite):
        if touched := matching(path, changed):  # deleted files count too
            shares.append(len(touched) / len(touched | files_at(path)))
    return sum(shares)


@functools.cache
def _imports(name: str) -> set[str]:
    """What follows `import` may be modules of a package, or names in a module."""
    candidates: set[str] = set()
    for module, imported in IMPORT.findall((catalog.ROOT / name).read_text(encoding="utf-8")):
        path = module.replace(".", "/")
        candidates |= {f"{path}.py", *(f"{path}/{word}.py" for word in re.findall(r"\w+", imported))}
    return candidates & files_at("*.py")
