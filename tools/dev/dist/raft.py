"""Builds libraft from its pinned source, for the self-contained program and for Debian 12, whose own libraft is too old."""
import fcntl
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from tools.dev.dist import sources
from tools.dev.dist.steps import BUILD, fresh_folder, run, write

PREFIX = BUILD / "libraft"
DESCRIPTION = """Name: raft
Description: The core of libraft
Version: {version}
libdir=${{pcfiledir}}/..
Libs: -L${{libdir}} -lraft
Cflags: -I${{pcfiledir}}/../../include
"""


def build(archive_folder: Path, header_folder: Path, flags: str, *options: str) -> None:
    """Only its core: Cairn does the I/O itself. libtool cannot work below a path with a space, which the checkout's may have."""
    with tempfile.TemporaryDirectory() as folder:
        work = Path(folder, "raft")
        shutil.copytree(sources.fetch("raft")[0], work)
        run("autoreconf", "--install", cwd=work)
        run(work / "configure", *options, "--disable-shared", "--disable-uv", "--disable-fixture", "--without-lz4",
            f"CFLAGS=-O2 {flags} -ffile-prefix-map={work}=raft", cwd=work)
        run("make", f"-j{os.cpu_count()}", "libraft.la", cwd=work)
        shutil.copy(work / ".libs/libraft.a", archive_folder)
        shutil.copy(work / "include/raft.h", header_folder)


def install() -> Path:
    """Fills PREFIX, unless it has the pinned version. Several build folders may be configured at once."""
    version = sources.PINS["raft"].least_version.split("-")[0]
    description, text = PREFIX / "lib/pkgconfig/raft.pc", DESCRIPTION.format(version=version)
    BUILD.mkdir(exist_ok=True)
    with PREFIX.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not description.exists() or description.read_text() != text:
            build(fresh_folder(PREFIX / "lib"), fresh_folder(PREFIX / "include"), "-fPIC -D_FORTIFY_SOURCE=2")
            write(description, text)
    return PREFIX


def environment() -> dict[str, str]:
    """The variables with which pkg-config finds the libraft that the build uses, once a build folder has been configured."""
    if subprocess.run(["pkg-config", "--exists", "raft >= 0.22"], check=False).returncode == 0:
        return {}
    return {"PKG_CONFIG_PATH": str(PREFIX / "lib/pkgconfig")}
