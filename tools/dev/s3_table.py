#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Makes the tables of docs/internals/s3-behaviors.md out of the operation table and the wire tests, so that they say nothing else.

    tools/dev/s3_table.py           prints them; `make docs` adds them to that page
    tools/dev/s3_table.py --check   fails when a supported operation has no test, or when docs/internals/s3-surface.md
                                says "not implemented" of an operation that is answered, or does not of one that is not

Operations: gateway/s3/s3_operations.h. Behaviours: the lines `@case(operation, behaviour, source, differs="...")` of
tests/s3/s3_*.py.
"""
import glob
import importlib
import os
import re
import sys
import unittest.mock

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
AWS = "https://docs.aws.amazon.com/"
BOOKS = {"API_": "AmazonS3/latest/API/", "sigv4-": "AmazonS3/latest/API/", "REST": "AmazonS3/latest/API/",
         "ErrorResponses": "AmazonS3/latest/API/", "userguide/": "AmazonS3/latest/", "iam/": "IAM/latest/UserGuide/"}


def operations():
    """[(name, offered)] in the order of the table."""
    with open(os.path.join(ROOT, "gateway", "s3", "s3_operations.h"), encoding="utf-8") as file:
        rows = re.findall(r'^    X\(\w+, "(\w+)",.*?, \d, (true|false), "[^"]*"\)', file.read(), re.M)
    return [(name, offered == "true") for name, offered in rows]


def cases():
    """{operation: [(behaviour, source, differs, file, function)]}. The modules are loaded, not run: no client library is needed."""
    found = {}
    folder = os.path.join(ROOT, "tests", "s3")
    sys.modules["tests.s3.sdk"] = unittest.mock.MagicMock()
    for path in sorted(glob.glob(os.path.join(folder, "s3_*.py"))):
        importlib.import_module("tests.s3." + os.path.basename(path)[:-3])
    for module, operation, behaviour, source, differs, function in sys.modules["tests.s3.s3_world"].CASES:
        found.setdefault(operation, []).append((behaviour, source, differs, module.removeprefix("tests.s3.") + ".py", function.__name__))
    return found


def link(source):
    for start, book in BOOKS.items():
        if source.startswith(start):
            page = source.removeprefix("iam/")
            return f"[{page.removeprefix('userguide/')}]({AWS}{book}{page}.html)"
    return source


def made():
    by_operation, lines = CASES, []
    known = [name for name, _ in operations()]
    lines += ["| operation | supported | behaviours tested |", "|---|---|---|"]
    for name, offered in operations():
        lines.append(f"| {f'[{name}](#{name.lower()})' if name in by_operation else name} | {'yes' if offered else '501 NotImplemented'} "
                     f"| {len(by_operation.get(name, []))} |")
    for name in known + sorted(set(by_operation) - set(known)):
        if name in by_operation:
            lines += ["", f"### {name}", "", "| behaviour | source | test | where it differs from AWS |", "|---|---|---|---|"]
            for behaviour, source, differs, file, function in by_operation[name]:
                cell = behaviour.replace("|", "\\|")
                lines.append(f"| {cell} | {link(source)} | [{function}](../../tests/s3/{file}) | {differs.replace('|', chr(92) + '|')} |")
    return "\n".join(["## Operations", "", *lines])


def wrongly_marked() -> list[str]:
    """Operations whose "(not implemented)" or "refused on purpose" in the specification is not what the operation table says."""
    with open(os.path.join(ROOT, "docs", "internals", "s3-surface.md"), encoding="utf-8") as file:
        rows = dict(re.findall(r"^\| (\w+) \|[^|]*\|[^|]*\| (.*)$", file.read(), re.M))
    signs = ("(not implemented)", "refused on purpose")
    return [name for name, offered in operations() if name in rows and offered == rows[name].startswith(signs)]


CASES = cases()


def main():
    if "--check" not in sys.argv:
        print(made())
        return
    missing = [name for name, offered in operations() if offered and name not in CASES]
    if missing:
        sys.exit(f"tests/s3: no case for {', '.join(missing)}")
    if wrongly_marked():
        sys.exit(f'docs/internals/s3-surface.md, "3. Operations": wrong "(not implemented)" mark: {", ".join(wrongly_marked())}')


main()
