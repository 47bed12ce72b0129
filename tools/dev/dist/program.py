"""A built program, ready to be packaged: the self-contained one of `make dist`, or this machine's build/release/cairn."""
import re
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path

from tools.dev.dist import notices, raft, sources
from tools.dev.dist.debian_archive import host_architecture, host_release
from tools.dev.dist.libraries import PROCESSORS, Component, Libraries
from tools.dev.dist.steps import BUILD, ROOT, DistError, run, say, version

GLIBC_FLOOR = "2.34"
GLIBC_FILES = {"libc.so.6", "libm.so.6", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}
DIST_RELEASE = "bookworm"
DIST_WORK = BUILD / "dist-work"


@dataclass(frozen=True)
class Program:
    build_folder: Path
    architecture: str
    release: str  # of Debian, whose libraries it was built with
    components: list[Component] = field(default_factory=list)  # empty unless it is self-contained

    @property
    def file_stem(self) -> str:
        return f"cairn_{version()}_{self.architecture}"

    @property
    def processor(self) -> str:
        return PROCESSORS[self.architecture]

    def install(self, root: Path, prefix: str) -> None:
        """Installs what tools/dev/cmake/install.cmake lists, with the licences of the libraries that are linked in."""
        run("env", f"DESTDIR={root}", "cmake", "--install", self.build_folder, "--strip", "--prefix", prefix)
        documents = root / prefix.lstrip("/") / "share/doc/cairn"
        if self.components:
            notices.write_licences(documents, {component.name: component.copyright_file for component in self.components})
            notices.write_sbom(documents / "sbom.cdx.json", self.architecture, self.components)
            return
        is_raft_ours = f"={raft.PREFIX}/" in (self.build_folder / "CMakeCache.txt").read_text()
        copyright_files = {"raft": (sources.FOLDER / "raft/debian" if is_raft_ours else Path("/usr/share/doc/libraft-dev")) / "copyright"}
        copyright_files |= {library.name: library.copyright_file for library in notices.console_libraries(self.build_folder)}
        if (self.build_folder / "libh2o_parts.a").exists():
            copyright_files["h2o"] = sources.FOLDER / "h2o/debian/copyright"
        notices.write_licences(documents, copyright_files)


def of_this_machine() -> Program:
    if not (BUILD / "release/cairn").exists():
        raise DistError("build/release/cairn is not built: run 'make build'")
    return Program(BUILD / "release", host_architecture(), host_release())


def check_needs_only_glibc(path: Path) -> None:
    dynamic = run("readelf", "--wide", "--dynamic", "--dyn-syms", path)
    floor = int(GLIBC_FLOOR.split(".")[1])
    extra = sorted(set(re.findall(r"\(NEEDED\).*\[(.+)\]", dynamic)) - GLIBC_FILES)
    extra += [symbol for symbol, minor in re.findall(r"(\w+@GLIBC_2\.(\d+))", dynamic) if int(minor) > floor]
    if extra:
        raise DistError(f"{path} needs more than glibc {GLIBC_FLOOR}: {', '.join(extra)}")


def check_symbols_are_unique(archives: list[Path], nm: str) -> None:
    """Shared libraries hide their internal names, and archives do not. The linker may then silently call the wrong function."""
    owners = defaultdict(set)
    for archive in archives:
        for symbol in re.findall(r"(?m)^\w+ [BDRT] (\S+)$", run(nm, "--extern-only", "--defined-only", archive)):
            owners[symbol].add(archive.name)
    clashes = [f"{symbol} ({', '.join(sorted(names))})" for symbol, names in owners.items() if len(names) > 1]
    if clashes:
        raise DistError(f"defined twice: {'; '.join(clashes)}. Rename ours, or extend RENAMED_SYMBOLS in tools/dev/dist/libraries.py")


def libraries_for(architecture: str) -> Libraries:
    if architecture not in PROCESSORS:
        raise DistError(f"cannot build for {architecture}: the architectures are {' and '.join(PROCESSORS)}")
    if host_release() != DIST_RELEASE:
        raise DistError("the self-contained program is built on Debian 12 only; elsewhere, 'make dist' uses a container")
    return Libraries(DIST_WORK / architecture / "libraries", architecture)


def build_against(libraries: Libraries) -> Path:
    """Returns the build folder."""
    architecture = libraries.architecture
    folder = DIST_WORK / architecture / "program"
    options = [*libraries.cmake_options(), f"-DCAIRN_STATIC_LIBRARIES={libraries.folder}"]
    if architecture != host_architecture():
        glibc = f"/usr/{libraries.triplet}"
        options.append(f"-DCMAKE_CROSSCOMPILING_EMULATOR=qemu-{libraries.processor};-L;{glibc};-E;LD_LIBRARY_PATH={glibc}/lib")
    say(f"building the program for {architecture}")
    run("cmake", "-S", ROOT, "-B", folder, *options)
    run("ninja", "--quiet", "-C", folder)
    run("ninja", "-C", folder, "-t", "cleandead")  # the archive of a former module would repeat the symbols of a current one
    check_symbols_are_unique([*folder.glob("*.a"), *libraries.folder.glob("lib/*.a")], f"{libraries.triplet}-nm")
    check_needs_only_glibc(folder / "cairn")
    return folder


def build_self_contained(libraries: Libraries) -> Program:
    components = libraries.update()
    folder = build_against(libraries)
    return Program(folder, libraries.architecture, DIST_RELEASE, components + notices.console_libraries(folder))


def build_to_try() -> Path:
    """The self-contained program for this machine. Only the first run needs the network, so its libraries may be out of date."""
    libraries = libraries_for(host_architecture())
    if not libraries.are_built():
        say("downloading the libraries; the first build takes several minutes on two cores")
        libraries.update()
    return build_against(libraries) / "cairn"
