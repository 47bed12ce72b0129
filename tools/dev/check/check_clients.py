#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The table of tested clients names every client test and every recipe, with the versions that the tests pin.

Debian chooses the versions of its packages. Those are compared on Debian 12, for the packages that are installed or on offer.
"""
import platform
import re
import subprocess

from tools.dev.check import tree

TABLE = "docs/reference/tested-clients.md"
RECIPES = "docs/reference/recipes.md"
ROW = re.compile(r"\| [^|]+ \| (?P<version>\S+) \| (?P<source>\S+) \| `(?P<package>\S+)` \| (?P<tests>[^|]+) \|")
# These test a feature, with the tests' own client or with clients that have a row.
FEATURE_TESTS = {"auth_matrix", "bad_input", "encryption", "gateways", "opaque_etags", "random_requests", "smoke"}
PINS = {
    "PyPI": [r'"{package}(\[\S+\])?=={version}"'],
    "conda-forge": [r'"{package}": "{version}"'],
    "npm": [r'"{package}": "{version}"', r'"{package}", "{version}"'],
    "Go": [r'"v{version}", "{package}"'],
    "Maven": [r':{package}:{version}"', r'(?s)VERSION = "{version}".*<groupId>{package}<'],
}


def debian_versions(packages: list[str]) -> dict[str, str]:
    """Without Debian's epoch and revision."""
    if platform.freedesktop_os_release().get("VERSION_CODENAME") != "bookworm":
        return {}
    listing = subprocess.run(["apt-cache", "policy", *packages], env={"LC_ALL": "C"}, capture_output=True, text=True, check=True).stdout
    return dict(re.findall(r"^(\S+):\n.*\n +Candidate: (?:\d+:)?([\d.]+)", listing, re.M))


def is_pinned(row: re.Match[str], sources: list[str]) -> bool:
    patterns = [pin.format(package=re.escape(row["package"]), version=re.escape(row["version"])) for pin in PINS.get(row["source"], [])]
    return any(re.search(pattern, source) for pattern in patterns for source in sources)


def main() -> None:
    rows = {number: row for number, line in enumerate(tree.text(TABLE).splitlines(), 1) if (row := ROW.fullmatch(line))}
    files = [name for name in tree.files(".py", "package.json") if name.startswith(("tests/clients/", "tests/harness/"))]
    sources = [tree.text(name) for name in files]
    offered = debian_versions([row["package"] for row in rows.values() if row["source"] == "Debian"])
    findings = []
    for number, row in rows.items():
        package, version = row["package"], row["version"]
        if row["source"] == "Debian" and offered.get(package, version) != version:
            findings.append((TABLE, number, f"Debian 12 has {package} {offered[package]}, not {version}"))
        if row["source"] != "Debian" and not is_pinned(row, sources):
            findings.append((TABLE, number, f"tests/clients does not pin {package} {version} from {row['source']}"))
    tests = {found[1] for name in files if (found := re.search(r"/client_(\w+)\.py$", name))} - FEATURE_TESTS
    titles = [part.partition("\n")[0] for part in tree.text(RECIPES).split("\n## ")[1:] if "```" in part]
    tests |= {f"[recipe](recipes.md#{title.lower().replace(' ', '-')})" for title in titles}
    listed = {test for row in rows.values() for test in row["tests"].split(", ")}
    findings += [(TABLE, 1, f"no row names the test {test}") for test in sorted(tests - listed)]
    findings += [(TABLE, 1, f"there is no test {test}") for test in sorted(listed - tests)]
    tree.finish(findings)


main()
