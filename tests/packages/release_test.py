#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What tells releases apart: the commit in the program, the table of releases, and the workflows.

    tests/packages/release_test.py [--list | CASE...]
"""
import os
import re
import shutil
import sys
import tempfile
import tomllib
from pathlib import Path

import yaml

from tests.cluster.cluster_world import Cluster, with_cluster
from tests.harness import conda
from tests.harness.counter import Counter, choose, equal, true
from tests.harness.paths import binary
from tests.harness.store_client import read_metric
from tests.harness.waiting import until
from tests.packages.dist_world import ROOT, run

SMALL_PROJECT = """cmake_minimum_required(VERSION 3.25)
project(cairn C)
include_directories(.)
add_compile_definitions(CAIRN_VERSION="1.2.3")
add_library(base common/base/build_id.c)
link_libraries(base)
add_executable(cairn main.c)
add_executable(other main.c)
include(tools/dev/cmake/commit.cmake)
"""
SMALL_MAIN = '#include "common/base/build_id.h"\n#include <stdio.h>\nint main(void) { puts(build_id()); }\n'


def git(folder: Path, *arguments: str | Path) -> str:
    return str(run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments, cwd=folder)).strip()


def commit(folder: Path) -> str:
    git(folder, "commit", "--allow-empty", "--no-gpg-sign", "--message=test")
    return git(folder, "rev-parse", "HEAD")[:12]


def make_repository(folder: Path, *files: str) -> str:
    run("cp", "--parents", *files, folder, cwd=ROOT)
    git(folder, "init")
    git(folder, "add", ".")
    return commit(folder)


def every_kind_of_tree_knows_its_commit(folder: Path) -> None:
    script = "tools/dev/source_commit.sh"
    first = make_repository(folder, script, ".gitattributes")
    git(folder, "worktree", "add", "worktree")
    git(folder, "archive", "--prefix=archive/", "--output=archive.tar", "HEAD")
    run("tar", "-xf", "archive.tar", cwd=folder)
    shutil.copytree(folder / "tools", folder / "copy/tools")
    second = commit(folder)
    equal([run(folder / tree / script).strip() for tree in (".", "worktree", "archive", "copy")], [second, first, first, ""])
    (folder / "git").symlink_to("/bin/false")
    for change in (["status"], ["pack-refs", "--all"], ["checkout", "--detach"]):
        git(folder, *change)
        equal(run(folder / script, env={"PATH": f"{folder}:{os.environ['PATH']}"}).strip(), second, f"without git, after {change}")


def a_commit_rebuilds_one_file_and_one_program(folder: Path) -> None:
    make_repository(folder, "tools/dev/source_commit.sh", "tools/dev/cmake/commit.cmake", "common/base/build_id.c",
                    "common/base/build_id.h")
    (folder / "CMakeLists.txt").write_text(SMALL_PROJECT)
    (folder / "main.c").write_text(SMALL_MAIN)
    run("cmake", "-G", "Ninja", "-B", "out", cwd=folder)

    def build() -> list[str]:
        return [Path(path).name for path in re.findall(r"(?:Building|Linking) .* (\S+)", run("ninja", cwd=folder / "out"))]
    build()
    equal(build(), [], "without a change")
    second = commit(folder)
    equal(build(), ["build_commit.c.o", "cairn"])
    equal([run(folder / "out" / name) for name in ("cairn", "other")], [f"1.2.3+{second}\n", "1.2.3\n"])


def a_cluster_shows_its_commits(_folder: Path) -> None:
    """The commit is not compared with HEAD, which may have moved since the build."""
    details = run(binary(), "version", "--verbose")
    pattern = "([0-9a-f]{12})" if run(ROOT / "tools/dev/source_commit.sh") else "unknown()"
    [(version, built, level)] = re.findall(rf"^cairn ([\d.]+)\ncommit {pattern}\nformat level (\d+)\n", details)

    def check(cluster: Cluster) -> None:
        def builds() -> set[tuple[str, str, int]]:
            return {(node["version"], node["commit"], node["level"]) for node in cluster.ask("node", "list")["nodes"]}
        until(lambda: f"every process reports its build: {builds()}", lambda: builds() == {(version, built, int(level))})
        heading, *rows = cluster.output("node", "list").splitlines()
        equal({row[heading.index("COMMIT"):] for row in rows}, {built})
        equal(read_metric(cluster.process("gateway1")["admin"], f'cairn_build_info{{version="{version}",commit="{built}"}}'), 1)
    with_cluster(check, nodes=3, disks=1, gateways=1)


def a_new_level_needs_a_new_version(folder: Path) -> None:
    script, table, chart = "tools/dev/check/check_release.py", "docs/reference/releases.md", "deploy/helm/cairn/Chart.yaml"
    make_repository(folder, script, table, chart, "tools/dev/check/tree.py",
                    "tools/dev/lint/source_files.py", "common/base/level.c")
    (folder / "common/base/level.c").write_text("#define LEVEL_OURS 22u\n")
    released = "| 7.9.0 | 21 | abcdef1 |\n"
    for version, rows, complaint in (("7.9.0", released, "the first row must be"),
                                     ("7.9.0", "| 7.9.0 | 22 | none |\n" + released, "needs a version above 7.9.0"),
                                     ("7.9.0", "| 7.9.0 | 22 | abcdef1 |\n", "each level needs its own version"),
                                     ("7.10.0", "| 7.10.0 | 22 | none |\n| 7.9.0 | 21 | none |\n", "must name its commit"),
                                     ("7.10.0", "| 7.10.0 | 22 | none |\n" + released, "does not name version 7.10.0")):
        (folder / "CMakeLists.txt").write_text(f"project(cairn VERSION {version} LANGUAGES C)\n")
        (folder / table).write_text(rows + "| 7.8.0 | 20 | abcdef0 |\n")
        true(complaint in run(script, cwd=folder, status=1), complaint)
    run(script, "--write", cwd=folder)
    true("\nversion: 7.10.0\nappVersion: 7.10.0\n" in (folder / chart).read_text(), "the chart's version")


def a_bad_revision_is_refused(_folder: Path) -> None:
    for revision in ("0", "1-2", "two"):
        output = run("sh", "-c", "tools/dev/dist/dist.py deb 2>&1", cwd=ROOT, env=os.environ | {"CAIRN_REVISION": revision}, status=1)
        true("CAIRN_REVISION must be" in output, output)


def sanitizers_cover_the_header_parser(folder: Path) -> None:
    run("cmake", "--preset=asan", "-B", folder, cwd=ROOT)
    run("ninja", "-C", folder, "h2o_parts")
    symbols = run("nm", folder / "libh2o_parts.a")
    true("__asan_report_load" in symbols and "__ubsan_handle" in symbols, symbols)
    true("libh2o.so" not in (folder / "build.ninja").read_text(), "the system's library is linked too")


def the_weekly_workflow_has_every_group(_folder: Path) -> None:
    suites = tomllib.loads((ROOT / "tests/suites.toml").read_text())
    workflow = yaml.safe_load((ROOT / ".github/workflows/full.yml").read_text())
    equal(set(workflow["jobs"]["full"]["strategy"]["matrix"]["group"]), {suite["group"] for suite in suites.values() if "group" in suite})


def workflows_pass_actionlint(_folder: Path) -> None:
    run(Path(conda.programs("actionlint"), "actionlint"), *ROOT.glob(".github/workflows/*.yml"), cwd=ROOT)


CASES = (every_kind_of_tree_knows_its_commit, a_commit_rebuilds_one_file_and_one_program, a_cluster_shows_its_commits,
         a_new_level_needs_a_new_version, a_bad_revision_is_refused, sanitizers_cover_the_header_parser,
         the_weekly_workflow_has_every_group, workflows_pass_actionlint)


def main() -> None:
    counter, cases = Counter("release"), {case.__name__: case for case in CASES}
    for name in choose(cases, sys.argv[1:]):
        with tempfile.TemporaryDirectory() as folder:
            counter.case(name, cases[name], Path(folder))
    counter.finish()


if __name__ == "__main__":
    main()
