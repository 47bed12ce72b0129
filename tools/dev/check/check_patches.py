#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Each patch still applies to the tree, and in one place only. A planted defect (tests/sim/planted/) says what finds it, too."""
import os
import re
import subprocess

from tools.dev.check import tree

FOUND_BY = re.compile(r"\S.*\nFound by: (?:sim|crash|chaos|wire|rig|source \w+|drives \w+|unit (\w+))\n\n(?:diff --git|---) a/")
REMEDY = "make the same change to the code of today, and put `git diff -U1` of it below the patch's first lines"


def applies(path: str, *options: str) -> bool:
    return subprocess.run(["git", "-C", tree.ROOT, "apply", "--check", *options, path], capture_output=True, check=False).returncode == 0


def fits_once(patch: str) -> bool:
    """The lines that each hunk looks for stand in its file no second time."""
    for part in re.split(r"^--- a/", patch, flags=re.M)[1:]:
        name, rest = part.split("\n", 1)
        for hunk in re.split(r"^@@.*\n", rest, flags=re.M)[1:]:
            old = "".join(line[1:] + "\n" for line in hunk.splitlines() if line[:1] in ("", " ", "-"))
            if ("\n" + tree.text(name)).count("\n" + old) > 1:
                return False
    return True


def main() -> None:
    findings = []
    programs = {os.path.basename(path)[:-2] for path in tree.files("_test.c")}
    for path in tree.files(".patch"):
        patch = tree.text(path)
        head = FOUND_BY.match(patch)
        if path.startswith("tests/sim/planted/") and (not head or (head[1] and head[1] not in programs)):
            findings.append((path, 1, "does not begin with a sentence and 'Found by: WAY' (tests/sim/run_planted.sh)"))
        elif not applies(path):
            is_there = applies(path, "--reverse")
            findings.append((path, 1, "is in the tree: git apply --reverse" if is_there else f"does not apply any more: {REMEDY}"))
        elif applies(path, "--reverse") or not fits_once(patch):
            findings.append((path, 1, "fits in several places: give it more context (`git diff -U3`)"))
    tree.finish(findings)


main()
