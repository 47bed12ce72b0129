#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Builds the manual as a web site in build/docs. This is `make docs`. A broken link or anchor fails the build."""
import hashlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from tools.dev.site import site_pages

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
TOOLS = ROOT / "build/site-tools"
SITE = ROOT / "build/docs"
PYTHON_LEAST = (3, 14)
MERMAID = "@mermaid-js/tiny@12.4.0"
MERMAID_SHA256 = "3cdf7c097d6c27ff134023e2ee41289663f35382a1b5591295d82df43bcce97b"
MERMAID_FILES = {"package/dist/mermaid.tiny.js": "mermaid.js", "package/LICENSE": "mermaid.LICENSE.txt"}
ENTRY_PAGE = """<!doctype html>
<meta charset="utf-8">
<meta http-equiv="refresh" content="0; url=docs/README.html">
<title>The Cairn manual</title>
<a href="docs/README.html">The Cairn manual</a>
"""


def fetch_mermaid(folder: Path) -> None:
    folder.mkdir()
    subprocess.run(["npm", "pack", "--loglevel=error", "--prefer-offline", MERMAID], cwd=folder, stdout=subprocess.DEVNULL, check=True)
    (package,) = folder.glob("*.tgz")
    if hashlib.sha256(package.read_bytes()).hexdigest() != MERMAID_SHA256:
        sys.exit(f"docs: {MERMAID} does not have the expected checksum")
    with tarfile.open(package) as archive:
        for member, name in MERMAID_FILES.items():
            contents = archive.extractfile(member)
            assert contents is not None
            (folder / name).write_bytes(contents.read())
    package.unlink()


def install_tools() -> None:
    requirements, stamp = HERE / "requirements.txt", TOOLS / "installed"
    wanted = f"{requirements.read_text(encoding='utf-8')}{MERMAID}\n"
    if stamp.exists() and stamp.read_text(encoding="utf-8") == wanted:
        return
    if sys.version_info < PYTHON_LEAST:
        sys.exit("docs: the site needs Python {}.{} or later".format(*PYTHON_LEAST))
    print(f"docs: installing Sphinx and Mermaid into {TOOLS.relative_to(ROOT)}", flush=True)
    subprocess.run([sys.executable, "-m", "venv", "--clear", TOOLS], check=True)
    subprocess.run([TOOLS / "bin/pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile", "--no-deps",
                    "--only-binary", ":all:", "--requirement", requirements], check=True)
    fetch_mermaid(TOOLS / "static")
    stamp.write_text(wanted, encoding="utf-8")


def build(root: Path, site: Path) -> bool:
    """Builds the manual of the source tree at root. If that fails, Sphinx has said why, and an existing site stays as it was."""
    with tempfile.TemporaryDirectory(prefix="cairn-docs-") as scratch:
        pages, html = Path(scratch, "pages"), Path(scratch, "html")
        site_pages.collect(root, pages)
        done = subprocess.run([TOOLS / "bin/python3", "-B", "-m", "sphinx", "--quiet", "--fail-on-warning", "--jobs=auto",
                               f"--conf-dir={HERE}", f"--doctree-dir={scratch}/parsed", pages, html],
                              stderr=subprocess.PIPE, text=True, check=False)
        print(done.stderr.replace(f"{pages}/", ""), end="", file=sys.stderr)
        if done.returncode != 0:
            return False
        shutil.copytree(TOOLS / "static", html / "_static", dirs_exist_ok=True)
        (html / "index.html").write_text(ENTRY_PAGE, encoding="utf-8")
        shutil.rmtree(site, ignore_errors=True)
        shutil.move(html, site)
    return True


def main() -> None:
    install_tools()
    print("docs: building the site", flush=True)
    if not build(ROOT, SITE):
        sys.exit("docs: the site was not built")
    print(f"docs: open {SITE}/index.html")


if __name__ == "__main__":
    main()
