"""Libraries that are preloaded into a process to change its clock or its disks. Each function returns variables for that process."""
import os
import subprocess
from pathlib import Path

from tests.harness.paths import ROOT


def preloaded(folder: str | Path, source: Path) -> dict[str, str]:
    """Compiles the library into this folder, unless it is there."""
    library = Path(folder, f"{source.stem}.so")
    if not library.exists():
        subprocess.run(["cc", "-D_GNU_SOURCE=", "-shared", "-fPIC", "-O2", "-o", library, source], check=True)
    # ASan refuses to run after another library unless it is told to.
    return {"LD_PRELOAD": str(library), "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


def shifted_clock(folder: str | Path, seconds: int, while_exists: str | Path | None = None) -> dict[str, str]:
    """The wall clock is this far ahead, either always or while a file exists."""
    switch = {"CLOCK_SHIFT_FILE": str(while_exists)} if while_exists else {}
    return {**preloaded(folder, ROOT / "tests/chaos/clock_shift.c"), "CLOCK_SHIFT_S": str(seconds), **switch}


def slow_disk(folder: str | Path, switch: str | Path, syncs: bool = False) -> dict[str, str]:
    """While the file `switch` holds "MILLISECONDS DIRECTORY", the reads below that directory are slow, or its syncs instead."""
    kind = {"CAIRN_SLOW_SYNCS": "1"} if syncs else {}
    return {**preloaded(folder, ROOT / "tests/durability/slow_disk.c"), "CAIRN_SLOW_FILE": str(switch), **kind}


def sleeping_disks(folder: str | Path) -> dict[str, str]:
    """While a file DIR.asleep exists, the disk at DIR needs over ten seconds to spin up."""
    return preloaded(folder, ROOT / "tests/durability/sleeping_disk.c")


def leaping_time(folder: str | Path, switch: str | Path) -> dict[str, str]:
    """As many more seconds have passed as the file `switch` has bytes."""
    return {**preloaded(folder, ROOT / "tests/chaos/time_leap.c"), "TIME_LEAP_FILE": str(switch)}
