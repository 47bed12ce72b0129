#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""A struct whose comment says "Written by FILE.c" is assigned to in that file only. The others read it, or call the file's functions."""
import os
import re

from tools.dev.check import tree

OWNED = re.compile(r"/\*((?:(?!\*/).)*?Written by (\w+\.c)(?:(?!\*/).)*)\*/\s*struct (\w+) \{", re.S)
STRUCT = re.compile(r"struct (\w+) \{(.*?)\n\}", re.S)
FIELD = re.compile(r"\bstruct (\w+) (\*?)(\w+)(?:\[\w+\])?(?:, \*?(\w+))?;")
POINTER = re.compile(r"\bstruct (\w+) \*(\w+)\b")
CHAIN = r"(\w+(?:(?:->|\.)\w+(?:\[[^\]\n]*\])?)+)"
WRITES = [re.compile(CHAIN + r"\s*(?:=(?!=)|[-+|]=|\+\+|--)"), re.compile(r"(?:\+\+|--)" + CHAIN),
          re.compile(r"atomic_(?:store|exchange|fetch_\w+)\(&" + CHAIN)]


def parts():
    """Of each folder: {struct: owner}, {struct: {field: (struct, "*" of a pointer)}}."""
    folders = {}
    for path in tree.files(".h"):
        owners, fields = folders.setdefault(os.path.dirname(path), ({}, {}))
        for match in OWNED.finditer(tree.text(path)):
            owners[match.group(3)] = match.group(2)
        for name, body in STRUCT.findall(tree.code(path)):
            fields[name] = {field: (kind, star) for kind, star, *names in FIELD.findall(body) for field in names if field}
    return {folder: found for folder, found in folders.items() if found[0]}


def owner_of(chain, pointers, owners, fields):
    """Who may assign to the last member of `voter->log.phase`; None: anybody."""
    names = re.sub(r"\[[^\]]*\]", "", chain).replace("->", ".").split(".")
    kind, star = pointers.get(names[0]), "*"
    owner = None
    for name in names[1:]:
        owner = owners.get(kind, owner)
        kind, star = fields.get(kind, {}).get(name, (None, ""))
    return owner if star else owners.get(kind, owner)


def main():
    findings = []
    for folder, (owners, fields) in parts().items():
        for path in tree.files(".c"):
            if os.path.dirname(path) != folder:
                continue
            line = 1
            for function in re.split(r"(?<=\n}\n)", tree.code(path)):
                pointers = {name: kind for kind, name in POINTER.findall(function)}
                for match in (m for pattern in WRITES for m in pattern.finditer(function)):
                    owner = owner_of(match.group(1), pointers, owners, fields)
                    if owner not in (None, os.path.basename(path)):
                        number = line + function.count("\n", 0, match.start(1))
                        findings.append((path, number, f"{match.group(1)} is written by {owner} only"))
                line += function.count("\n")
    tree.finish(findings)


main()
