#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""No top-level folders include each other, directly or through others, and no folders of features do. No rule of layers.txt allows it."""
import collections
import graphlib
import itertools
import re

from tools.dev.check import tree

INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*"([^"]+)"', re.M)

Finding = tuple[str, int, str]


def folders_between(source: str, target: str) -> tuple[str, str]:
    """An include within features leads from one feature to another. Any other leads from one top-level folder to another."""
    depth = 2 if source.startswith("features/") and target.startswith("features/") else 1
    return "/".join(source.split("/")[:depth]), "/".join(target.split("/")[:depth])


def includes_by_folders() -> dict[tuple[str, str], list[Finding]]:
    includes = collections.defaultdict(list)
    for path in tree.files(".c", ".h", ".def"):
        text = tree.text(path)
        for match in INCLUDE.finditer(text):
            source, target = folders_between(path, match[1])
            if source != target:
                includes[source, target].append((path, text.count("\n", 0, match.start()) + 1, match[1]))
    return includes


def main() -> None:
    includes = includes_by_folders()
    order: graphlib.TopologicalSorter[str] = graphlib.TopologicalSorter()
    for source, target in includes:
        order.add(target, source)
    try:
        order.prepare()
    except graphlib.CycleError as error:
        cycle = error.args[1]
        rarest = min((includes[step] for step in itertools.pairwise(cycle)), key=len)  # most likely the new one
        tree.finish([(path, line, f'"{header}" closes a cycle: {" -> ".join(cycle)}') for path, line, header in rarest])


main()
