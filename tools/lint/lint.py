#!/usr/bin/env python3
"""Runs the linters on every file that is new since the release 97b3db3.

    tools/lint/lint.py [--quick] [--list]

clang-tidy reads C, ruff reads Python, and shellcheck reads scripts. mypy reads Python outside tests/. A file that existed in that
release is exempt, also after a move. It works on the checkout of the current directory, and includes files that are not committed.
tsc and Biome read all of console/.
"""
import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
PROJECT = HERE.parents[1]
RELEASE = "97b3db3"
PYTHON_TOOLS = PROJECT / "build" / "lint"
SHEBANGS = {"python": re.compile(rb"#!.*\bpython"), "shell": re.compile(rb"#!.*\b(ba|da)?sh\b")}
SUFFIXES = {".c": "c", ".h": "c", ".py": "python", ".sh": "shell", ".ts": "typescript", ".tsx": "typescript"}


def git(*words: str, environment: dict[str, str] | None = None) -> str:
    return subprocess.run(["git", *words], env=environment, stdout=subprocess.PIPE, text=True, check=True).stdout


def baseline(release: str) -> str:
    if subprocess.run(["git", "merge-base", "--is-ancestor", release, "HEAD"], capture_output=True, check=False).returncode == 0:
        return release
    oldest = git("rev-list", "--max-parents=0", "HEAD").split()[-1]
    print(f"NOTE lint: this clone's history lacks {release}, so every file of its oldest commit is exempt. "
          "'git fetch --unshallow' gets the history.", file=sys.stderr)
    return oldest


def uncommitted_moves() -> str:
    """A copy of the index gets the untracked files, so that a plain `mv` is recognized as well as `git mv`."""
    with tempfile.TemporaryDirectory() as folder:
        index = shutil.copy(git("rev-parse", "--git-path", "index").strip(), folder)
        environment = {**os.environ, "GIT_INDEX_FILE": index}
        git("add", "--all", "--intent-to-add", environment=environment)
        return git("diff", "--name-status", "-z", "-M", "-l0", "--diff-filter=RD", "HEAD", environment=environment)


def exempt_files(base: str) -> set[str]:
    """Follows moves commit by commit. After enough edits a file no longer resembles what it was in the release."""
    exempt = set(git("ls-tree", "-r", "-z", "--name-only", base).split("\0"))
    history = git("log", "--reverse", "--topo-order", "--format=", "--name-status", "-z", "-M", "-l0", "--diff-filter=RD", f"{base}..HEAD")
    fields = iter(filter(None, (history + uncommitted_moves()).split("\0")))
    for status in fields:
        source = next(fields)
        target = next(fields) if status.startswith("R") else None
        if source in exempt:
            exempt.remove(source)
            exempt.update([target] if target else [])
    return exempt


def language_of(name: str) -> str | None:
    path = Path(name)
    if path.suffix in SUFFIXES:
        return SUFFIXES[path.suffix]
    with path.open("rb") as file:
        first_line = file.readline(200)
    return next((language for language, shebang in SHEBANGS.items() if shebang.match(first_line)), None)


def new_files(release: str) -> dict[str, list[str]]:
    """By language."""
    present = set(git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"))
    found: dict[str, list[str]] = {"c": [], "python": [], "shell": [], "typescript": []}
    for name in sorted(present - exempt_files(baseline(release))):
        if os.path.isfile(name) and (language := language_of(name)):
            found[language].append(name)
    return found


def install_python_tools() -> None:
    requirements, installed = HERE / "requirements.txt", PYTHON_TOOLS / "installed.txt"
    if installed.exists() and installed.read_bytes() == requirements.read_bytes():
        return
    print(f"lint: installing {requirements.relative_to(PROJECT)} into {PYTHON_TOOLS.relative_to(PROJECT)}", flush=True)
    subprocess.run([sys.executable, "-m", "venv", "--clear", PYTHON_TOOLS], check=True)
    subprocess.run([PYTHON_TOOLS / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile", "--no-deps",
                    "--only-binary", ":all:", "--requirement", requirements], check=True)
    shutil.copy(requirements, installed)


def compile_commands() -> str:
    """For a header, or a file that was never built, clang-tidy takes the flags of the nearest file that was."""
    subprocess.run([PROJECT / "tools" / "build.sh", "release", "build.ninja"], check=True)
    return str(PROJECT / "build" / "release")


def commands(files: dict[str, list[str]], is_quick: bool) -> Iterator[list[str]]:
    if files["typescript"]:
        subprocess.run([PROJECT / "console" / "install.sh", "development"], check=True)
        yield ["npm", "--prefix=console", "--silent", "run", "types"]
        yield ["npm", "--prefix=console", "--silent", "run", "lint"]
    database = compile_commands() if files["c"] else ""
    checks = ["--checks=-clang-analyzer-*"] if is_quick else []
    for name in files["c"]:
        alone = ["--extra-arg=-Wno-unused-function", "--extra-arg=-Wno-empty-translation-unit"] if name.endswith(".h") else []
        yield ["clang-tidy", "--quiet", f"--config-file={PROJECT / '.clang-tidy'}", "-p", database, *checks, *alone, name]
    if files["shell"]:
        yield ["shellcheck", "--external-sources", *files["shell"]]
    if files["python"]:
        install_python_tools()
        yield [str(PYTHON_TOOLS / "bin" / "ruff"), "check", "--quiet", "--no-cache", f"--config={PROJECT / 'ruff.toml'}", *files["python"]]
    source = [name for name in files["python"] if not name.startswith("tests/")]
    for folder in sorted({os.path.dirname(name) for name in source}):  # scripts of different folders may have the same name
        yield [str(PYTHON_TOOLS / "bin" / "mypy"), f"--config-file={PROJECT / 'mypy.ini'}",
               f"--cache-dir={Path('build', 'mypy-cache', folder or 'top')}", *(name for name in source if os.path.dirname(name) == folder)]


def findings_of(command: list[str]) -> str:
    tool = os.path.basename(command[0])
    if shutil.which(command[0]) is None:
        return f"{tool} is not installed: run tools/install.sh lint\n"
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return f"{tool} failed:\n{done.stdout}" if done.returncode != 0 else ""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--list", action="store_true", help="print the files that are linted")
    parser.add_argument("--quick", action="store_true", help="leave out clang's static analyzer, which takes most of the time")
    parser.add_argument("--release", default=RELEASE, help="the commit whose files are exempt (default: %(default)s)")
    options = parser.parse_args()
    os.chdir(git("rev-parse", "--show-toplevel").strip())
    files = new_files(options.release)
    if options.list:
        print("".join(f"{name}\n" for names in files.values() for name in names), end="")
        return 0
    with ThreadPoolExecutor(os.cpu_count()) as threads:
        findings = "".join(threads.map(findings_of, commands(files, options.quick)))
    counts = ", ".join(f"{len(names)} {language}" for language, names in files.items())
    print(f"{findings}lint: {'failed' if findings else 'clean'}; new files: {counts}")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
