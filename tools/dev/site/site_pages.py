"""Collects the Markdown that Sphinx turns into the site.

Pages keep their paths in the repository, and each file or folder that they link to becomes a page under its own path plus ".md".
Sphinx finds those without the suffix, so no link has to be rewritten.
"""
import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

INDEX = "docs/README.md"
GENERATED_ENDINGS = {"docs/internals/s3-behaviors.md": "tools/dev/s3_table.py"}
IMAGES = (".png", ".svg", ".jpg")
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]+)")
LISTED_PAGE = re.compile(r"^(?:- |\| ).*?\[([^\]]+)\]\(([^)#\s]+\.md)\)", re.M)
HEADING = re.compile(r"^(#{2,3}) (.+)\n", re.M)
# Pages outside the manual are reached by links only, so that source code does not crowd the navigation and the search results.
OUTSIDE_MANUAL = "---\norphan: true\nnosearch: true\n---\n"


@dataclass
class Section:
    """A heading of the index, with the pages that it lists as (title, path)."""
    title: str
    path: str
    entries: list[tuple[str, str]] = field(default_factory=list)


def resolve(page: str, link: str) -> str:
    return os.path.normpath(os.path.join(os.path.dirname(page), link))


def contents(entries: list[tuple[str, str]], option: str) -> str:
    lines = "".join(f"{title} </{path}>\n" for title, path in entries)
    return f"\n```{{toctree}}\n{option}\n\n{lines}```\n"


def sections_of(index: str) -> list[Section]:
    """The first section is the index itself."""
    sections = [Section("", INDEX)]
    chapter = sections[0]
    parts = HEADING.split(index)
    for marks, title, text in zip(parts[1::3], parts[2::3], parts[3::3], strict=True):
        entries = [(name.replace("`", ""), resolve(INDEX, link)) for name, link in LISTED_PAGE.findall(text)]
        section = Section(title, f"docs/contents/{len(sections)}.md", entries)
        parent = sections[0] if marks == "##" else chapter
        parent.entries.append((title, section.path))
        chapter = section if marks == "##" else chapter
        sections.append(section)
    return sections


def subpages(page: str, text: str, listed: set[str]) -> list[tuple[str, str]]:
    """The pages of NAME/ that NAME.md or NAME/README.md links to, unless the index lists them itself."""
    folder = page.removesuffix("/README.md").removesuffix(".md")
    linked = dict.fromkeys(resolve(page, link) for link in LINK.findall(text))
    return [("", path) for path in linked if os.path.dirname(path) == folder and path.endswith(".md") and path not in listed]


def add_navigation(pages: dict[str, str]) -> set[str]:
    """Returns the pages that the navigation contains."""
    index, *sections = sections_of(pages[INDEX])
    listed = {INDEX} | {path for section in (index, *sections) for _, path in section.entries}
    waiting = sorted(listed & pages.keys())
    while waiting:
        page = waiting.pop(0)
        entries = index.entries if page == INDEX else subpages(page, pages[page], listed)
        pages[page] += contents(entries, ":hidden:") if entries else ""
        waiting += [path for _, path in entries if path in pages and path not in listed]
        listed |= {path for _, path in entries}
    for section in sections:
        pages[section.path] = f"---\nnosearch: true\n---\n# {section.title}\n{contents(section.entries, ':titlesonly:')}"
    return listed


def source_page(root: Path, name: str) -> str:
    path = root / name
    if path.is_file():
        text = path.read_text(encoding="utf-8")
        fence = "```" + max(re.findall("`+", text), key=len, default="")
        return f"# `{name}`\n\n{fence}\n{text}\n{fence}\n"
    entries = sorted(entry for entry in path.iterdir() if entry.name not in ("__pycache__", "node_modules", ".env"))
    rows = [f"- [README.md](/{name}/README.md)" if entry.name == "README.md" else f"- `{entry.name}{'/' * entry.is_dir()}`"
            for entry in entries]
    return f"# `{name}/`\n\nThis folder of the source tree contains:\n\n" + "\n".join(rows) + "\n"


def read_pages(root: Path) -> tuple[dict[str, str], set[str]]:
    """The manual and all that its links lead to: the pages by their paths, and the paths of images."""
    pages: dict[str, str] = {}
    images: set[str] = set()
    waiting = [str(path.relative_to(root)) for path in root.glob("docs/**/*.md")]
    while waiting:
        name = waiting.pop()
        page = name if name.endswith(".md") else f"{name}.md"
        if page in pages or name.startswith(("..", "/")) or not (root / name).exists():
            continue  # Sphinx reports a link that leads nowhere, with its page and line.
        if name.endswith(IMAGES):
            images.add(name)
        elif name != page:
            pages[page] = source_page(root, name)
            waiting.append(f"{name}/README.md")
        else:
            pages[page] = (root / name).read_text(encoding="utf-8") + generated_ending(root, name)
            waiting += [resolve(name, link) for link in LINK.findall(pages[page])]
    return pages, images


def generated_ending(root: Path, page: str) -> str:
    if page not in GENERATED_ENDINGS:
        return ""
    return "\n" + subprocess.run([sys.executable, root / GENERATED_ENDINGS[page]], stdout=subprocess.PIPE, text=True, check=True).stdout


def collect(root: Path, target: Path) -> None:
    pages, images = read_pages(root)
    listed = add_navigation(pages)
    for name in (*pages, *images):
        (target / name).parent.mkdir(parents=True, exist_ok=True)
    for name in images:
        shutil.copyfile(root / name, target / name)
    for name, text in pages.items():
        # A page of the manual that the navigation lacks gets no such header, and so fails the build.
        in_manual = name in listed or (name.startswith("docs/") and (root / name).is_file())
        (target / name).write_text(text if in_manual else OUTSIDE_MANUAL + text, encoding="utf-8")
