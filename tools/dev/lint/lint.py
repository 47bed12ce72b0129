#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Runs the linters on every file that is new since the release 97b3db3.

    tools/dev/lint/lint.py [--quick] [--list] [--write-exempt]

clang-tidy reads C, ruff reads Python, and shellcheck reads scripts. mypy reads Python outside tests/. A file that existed in that
release is exempt, also after a move. Files that are not committed are included. tsc and Biome read all of console/.
A linter is not run again on content that it has passed.
"""
import argparse
import functools
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from tools.dev.lint import content_cache, exemptions, source_files

HERE = Path(__file__).resolve().parent
PROJECT = HERE.parents[2]
PYTHON_TOOLS = PROJECT / "build" / "lint"
CONSOLE_INPUTS = ("console/", "server/admin/openapi/", "tools/dev/admin_api.py")  # the types of the admin API are generated
SHEBANGS = {"python": re.compile(rb"#!.*\bpython"), "shell": re.compile(rb"#!.*\b(ba|da)?sh\b")}
SUFFIXES = {".c": "c", ".h": "c", ".py": "python", ".sh": "shell", ".ts": "typescript", ".tsx": "typescript"}
MEANINGFUL_FLAG = re.compile(r"-(D|U|I|O|W(?!error$)|std|include)")


@dataclass(frozen=True)
class Check:
    """One run of a linter."""
    command: list[str]
    settings: str
    digest_inputs: Callable[[], str]
    install: Callable[[], None] | None = None

    def cache_key(self) -> str:
        text = " ".join([*self.command, self.settings]).replace(str(PROJECT), "")
        return content_cache.digest(text, self.digest_inputs(), content_cache.package_versions("build", "lint"))


def language_of(name: str) -> str | None:
    path = Path(name)
    if path.suffix in SUFFIXES:
        return SUFFIXES[path.suffix]
    with path.open("rb") as file:
        first_line = file.readline(200)
    return next((language for language, shebang in SHEBANGS.items() if shebang.match(first_line)), None)


def install_console_tools() -> None:
    subprocess.run([PROJECT / "console" / "install.sh", "development"], check=True)


def install_python_tools() -> None:
    requirements, installed = HERE / "requirements.txt", PYTHON_TOOLS / "installed.txt"
    if installed.exists() and installed.read_bytes() == requirements.read_bytes():
        return
    print(f"lint: installing {requirements.relative_to(PROJECT)} into {PYTHON_TOOLS.relative_to(PROJECT)}", flush=True)
    subprocess.run([sys.executable, "-m", "venv", "--clear", PYTHON_TOOLS], check=True)
    subprocess.run([PYTHON_TOOLS / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile", "--no-deps",
                    "--only-binary", ":all:", "--requirement", requirements], check=True)
    shutil.copy(requirements, installed)


def text_of(*names: str) -> str:
    return "".join((PROJECT / name).read_text(encoding="utf-8") for name in names)


def flags_by_file(build: Path) -> dict[str, str]:
    subprocess.run([PROJECT / "tools/dev/build.sh", "release", "build.ninja"], check=True)
    entries = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    return {os.path.relpath(entry["file"], PROJECT): " ".join(filter(MEANINGFUL_FLAG.match, entry["command"].split())) for entry in entries}


def c_checks(names: list[str], is_quick: bool) -> Iterator[Check]:
    """For a header, or a file that is not built, clang-tidy takes the flags of a file nearby. Those of main.c stand for them here."""
    build = PROJECT / "build" / "release"
    flags, configuration = flags_by_file(build), text_of(".clang-tidy")
    checks = ["--checks=-clang-analyzer-*"] if is_quick else []
    for name in names:
        alone = ["--extra-arg=-Wno-unused-function", "--extra-arg=-Wno-empty-translation-unit"] if name.endswith(".h") else []
        yield Check(["clang-tidy-22", "--quiet", f"--config-file={PROJECT / '.clang-tidy'}", "-p", str(build), *checks, *alone, name],
                    configuration + flags.get(name, flags["main.c"]), functools.partial(content_cache.digest_of_c_file, Path(), name))


def reading(names: list[str]) -> Callable[[], str]:
    return functools.partial(content_cache.digest_of_files, Path(), names)


def python_checks(names: list[str], importable: list[str]) -> Iterator[Check]:
    settings = text_of("ruff.toml", "mypy.ini", "tools/dev/lint/requirements.txt")
    ruff = [str(PYTHON_TOOLS / "bin" / "ruff"), "check", "--quiet", "--no-cache", f"--config={PROJECT / 'ruff.toml'}"]
    yield Check([*ruff, *names], settings, reading(names), install_python_tools)
    source = [name for name in names if not name.startswith("tests/")]
    for folder in sorted({os.path.dirname(name) for name in source}):  # scripts of different folders may have the same name
        mypy = [str(PYTHON_TOOLS / "bin" / "mypy"), f"--config-file={PROJECT / 'mypy.ini'}",
                f"--cache-dir={Path('build', 'mypy-cache', folder or 'top')}"]
        yield Check([*mypy, *(name for name in source if os.path.dirname(name) == folder)], settings, reading(importable),
                    install_python_tools)


def all_checks(languages: dict[str, str | None], new: dict[str, list[str]], is_quick: bool) -> Iterator[Check]:
    if new["typescript"]:
        console = reading([name for name in languages if name.startswith(CONSOLE_INPUTS)])
        for script in ("types", "lint"):
            yield Check(["npm", "--prefix=console", "--silent", "run", script], "", console, install_console_tools)
    if new["python"]:
        yield from python_checks(new["python"], [name for name in languages if languages[name] == "python"])
    if new["shell"]:
        scripts = reading([name for name in languages if languages[name] == "shell"])
        yield Check(["shellcheck", "--external-sources", *new["shell"]], "", scripts)
    if new["c"]:
        yield from c_checks(new["c"], is_quick)


def findings_of(check: Check) -> str:
    tool = os.path.basename(check.command[0])
    if shutil.which(check.command[0]) is None:
        return f"{tool} is not installed: run tools/dev/install.sh lint\n"
    key = check.cache_key()
    done = subprocess.run(check.command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != 0:
        return f"{tool} failed:\n{done.stdout}"
    if check.cache_key() == key:  # no file was edited meanwhile
        content_cache.remember_pass(key)
    return ""


def run_checks(checks: list[Check]) -> str:
    needed = [check for check in checks if not content_cache.has_passed(check.cache_key())]
    print(f"lint: {len(needed)} checks to run, {len(checks) - len(needed)} cached", flush=True)
    for install in {check.install for check in needed if check.install}:
        install()
    content_cache.remove_unused_entries()
    with ThreadPoolExecutor(os.cpu_count()) as threads:
        return "".join(threads.map(findings_of, needed))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--list", action="store_true", help="print the files that are linted")
    parser.add_argument("--quick", action="store_true", help="leave out clang's static analyzer, which takes most of the time")
    parser.add_argument("--write-exempt", action="store_true", help=f"update {exemptions.LIST} after an old file was moved or deleted")
    parser.add_argument("--release", default=exemptions.RELEASE, help="the commit whose files are exempt (default: %(default)s)")
    parser.add_argument("--tree", default=PROJECT, help="lint the files of another folder")
    options = parser.parse_args()
    os.chdir(options.tree)
    languages = {name: language_of(name) for name in source_files.names(Path())}
    exempt = listed = exemptions.listed(Path())
    if exemptions.has_history(Path(), options.release):
        exempt = {name for name in exemptions.from_history(Path(), options.release) if languages.get(name)}
    elif options.write_exempt:
        parser.error(f"--write-exempt needs the history since {options.release}: run 'git fetch --unshallow' in a clone")
    if options.write_exempt:
        exemptions.write_list(Path(), exempt)
        return 0
    new = {kind: [name for name in languages if languages[name] == kind and name not in exempt] for kind in SUFFIXES.values()}
    if options.list:
        print("".join(f"{name}\n" for names in new.values() for name in names), end="")
        return 0
    findings = run_checks(list(all_checks(languages, new, options.quick)))
    if wrong := sorted(exempt ^ listed):
        findings += f"{exemptions.LIST} is wrong about {', '.join(wrong[:5])}: run tools/dev/lint/lint.py --write-exempt\n"
    counts = ", ".join(f"{len(names)} {language}" for language, names in new.items())
    print(f"{findings}lint: {'failed' if findings else 'clean'}; new files: {counts}")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
