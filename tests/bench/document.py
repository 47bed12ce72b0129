"""Writes benchmark reports under build/bench-reports. Each tool replaces its own section of the summary and leaves the others.
Detailed figures go to one page per tool in the folder `details` beside the summary.
"""
import datetime
import functools
import os
import platform
import re
import subprocess

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
REPORTS = os.path.join(ROOT, "build", "bench-reports")
PERFORMANCE = os.path.join(REPORTS, "summary.md")


def replace(lines, path=PERFORMANCE):
    """lines[0] is the heading, `# ...` of the head or `## ...`; what stands there up to the next `## ` goes. A new one comes last."""
    text = ""
    if os.path.exists(path):
        with open(path, encoding="utf-8") as f:
            text = f.read()
    parts = [part for part in re.split(r"^(?=## )", text, flags=re.M) if part]
    place = next((i for i, part in enumerate(parts) if part.startswith(lines[0] + "\n")), len(parts))
    parts[place:place + 1] = ["\n".join(lines)]
    os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
    with open(path, "w", encoding="utf-8") as f:
        f.write("\n\n".join(part.strip("\n") for part in parts) + "\n")
    print(f"wrote {lines[0].lstrip('# ')!r} of {path}")


def write_raw(name, lines, page=PERFORMANCE):
    """The page details/NAME.md beside `page`, all of it. Returns a link to it."""
    path = os.path.join(os.path.dirname(page), "details", f"{name}.md")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as f:
        f.write("\n".join(lines) + "\n")
    print(f"wrote {path}")
    return f"[details/{name}.md](details/{name}.md)"


def source(command, data=None):
    """Where figures come from, in one line; data: a folder on the disk that was measured."""
    return f"`{command}`, commit {commit()}, {datetime.date.today()}" + (f"; {machine(data)}." if data else ".")


def machine(data):
    """Processor, memory, kernel, and the file system of a folder."""
    cpu = "unknown"
    with open("/proc/cpuinfo", encoding="ascii", errors="replace") as f:
        for line in f:
            if line.startswith("model name"):
                cpu = line.split(":", 1)[1].strip()
                break
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") >> 30
    system = subprocess.run(["stat", "-f", "-c", "%T", data], capture_output=True, text=True).stdout.strip()
    return f"{cpu}, {os.cpu_count()} CPUs, {memory} GiB memory, Linux {platform.release()}, {system}"


@functools.cache
def commit():
    """The commit that is measured, with "-dirty" if the tree has local changes."""
    return subprocess.run(["git", "-C", ROOT, "describe", "--always", "--dirty", "--abbrev=12"], capture_output=True,
                          text=True).stdout.strip()
