"""Collects the headers and static archives that the self-contained program is built from, in one folder for each architecture.

They are Debian 13's: its own static archives, or built here from the sources that sources.py pins. The compiler and glibc are Debian 12's.
"""
import os
import shutil
from dataclasses import dataclass
from pathlib import Path

from tools.dev.dist import raft, sources
from tools.dev.dist.debian_archive import Archive, Package
from tools.dev.dist.steps import ROOT, DistError, file_digest, fresh_folder, run, say, write

PROCESSORS = {"amd64": "x86_64", "arm64": "aarch64"}
C_FLAGS = f"-fPIE -fstack-protector-strong -D_FORTIFY_SOURCE=2 -ffile-prefix-map={ROOT}=."
GCC_LICENCE = "GPL-3.0-or-later WITH GCC-exception-3.1"


@dataclass(frozen=True)
class StaticPackage:
    name: str
    archives: str
    licence: str
    copyright_package: str = ""  # if the copyright file is in another package
    only_on: str = ""


STATIC_PACKAGES = [
    StaticPackage("libarchive-dev", "archive", "BSD-2-Clause AND BSD-3-Clause"),
    StaticPackage("libargon2-dev", "argon2", "CC0-1.0 OR Apache-2.0"),
    StaticPackage("libbz2-dev", "bz2", "bzip2-1.0.6", copyright_package="libbz2-1.0"),
    StaticPackage("libhighwayhash-dev", "highwayhash", "Apache-2.0"),
    StaticPackage("libhiredis-dev", "hiredis", "BSD-3-Clause"),
    StaticPackage("libicu-dev", "icuuc", "Unicode-3.0 AND ICU"),
    StaticPackage("libipsec-mb-dev", "IPSec_MB", "BSD-3-Clause", only_on="amd64"),
    StaticPackage("libjansson-dev", "jansson", "MIT"),
    StaticPackage("liblz4-dev", "lz4", "BSD-2-Clause"),
    StaticPackage("liblzma-dev", "lzma", "0BSD"),
    StaticPackage("libminizip-dev", "minizip", "Zlib"),
    StaticPackage("libncurses-dev", "ncurses tinfo", "X11", copyright_package="libtinfo6"),
    StaticPackage("libnghttp2-dev", "nghttp2", "MIT"),
    StaticPackage("librocksdb-dev", "rocksdb", "(Apache-2.0 OR GPL-2.0-only) AND BSD-3-Clause"),
    StaticPackage("libsnappy-dev", "snappy", "BSD-3-Clause"),
    StaticPackage("libssl-dev", "ssl crypto", "Apache-2.0"),
    StaticPackage("libstdc++-14-dev", "stdc++", GCC_LICENCE, copyright_package="gcc-14-base"),
    StaticPackage("libuv1-dev", "uv", "MIT"),
    StaticPackage("libxml2-dev", "xml2", "MIT"),
    StaticPackage("libxxhash-dev", "xxhash", "BSD-2-Clause"),
    StaticPackage("libyaml-dev", "yaml", "MIT"),
    StaticPackage("libzstd-dev", "zstd", "BSD-3-Clause OR GPL-2.0-only"),
    StaticPackage("zlib1g-dev", "z", "Zlib"),
]
# These libraries are loaded at run time (features/remote/library.h), so only their headers are used: Debian 12's, to fit the older
# libraries too.
HEADER_PACKAGES = ["libldap-dev", "libmosquitto-dev", "libnats-dev", "libpq-dev", "librabbitmq-dev", "librdkafka-dev"]
# Internal names that another library defines too. tools/dev/dist/program.py fails if there are more.
RENAMED_SYMBOLS = {"crypto": ["gf_mul"]}
# The headers of glibc 2.38 redirect these to variants that differ only in accepting binary numbers such as 0b1. The archives get the
# names that compiling them against glibc 2.34 would give. Any other new function fails the link, or the check in program.py.
C23_FUNCTIONS = {"strtol": "strtol", "strtoll": "strtoll", "strtoul": "strtoul", "strtoull": "strtoull", "sscanf": "__isoc99_sscanf"}


@dataclass(frozen=True, order=True)
class Component:
    """A library in the program, under the name and version of Debian's source package or of its npm package."""
    name: str
    version: str
    licence: str
    copyright_file: Path
    is_from_npm: bool = False
    debian: int = sources.DEBIAN


def recipe() -> str:
    return " ".join(file_digest(Path(__file__).with_name(name)) for name in ("libraries.py", "raft.py", "sources.py"))


class Libraries:
    """tools/dev/cmake/static_deps.cmake reads the folder: usr/include, every archive in lib, and the list in components."""

    def __init__(self, folder: Path, architecture: str) -> None:
        self.folder, self.architecture = folder, architecture
        self.processor = PROCESSORS[architecture]
        self.triplet = f"{self.processor}-linux-gnu"
        self.wanted = [package for package in STATIC_PACKAGES if package.only_on in ("", architecture)]

    def cmake_options(self) -> list[str]:
        return ["-G", "Ninja", "-DCMAKE_SYSTEM_NAME=Linux", f"-DCMAKE_SYSTEM_PROCESSOR={self.processor}",
                f"-DCMAKE_C_COMPILER={self.triplet}-gcc", "-DCMAKE_BUILD_TYPE=Release", "-DCMAKE_C_FLAGS_RELEASE=-O2 -DNDEBUG"]

    def are_built(self) -> bool:
        """By this recipe, though Debian may have newer versions by now."""
        stamp = self.folder / "inputs"
        return stamp.exists() and stamp.read_text().endswith(recipe())

    def update(self) -> list[Component]:
        """Makes the folder again if Debian has a newer version of anything in it, or this recipe has changed."""
        names = [name for package in self.wanted for name in (package.name, package.copyright_package) if name]
        packages = Archive(sources.SUITES[sources.DEBIAN], self.architecture).download(names)
        packages += Archive(sources.SUITES[12], self.architecture).download(HEADER_PACKAGES)
        components = self._components(packages)
        inputs = "\n".join([*(package.path.name for package in packages), *(component.version for component in components),
                            recipe()])
        stamp = self.folder / "inputs"
        if not stamp.exists() or stamp.read_text() != inputs:
            say(f"building the libraries for {self.architecture}")
            self._unpack(packages)
            raft.build(self.folder / "lib", self.folder / "usr/include", C_FLAGS, f"--host={self.triplet}")
            self._build_isal()
            self._build_mpack()
            self._build_curl()
            write(self.folder / "components", "".join(f"{component.name} {component.version}\n" for component in components))
            write(stamp, inputs)
        return components

    def _components(self, packages: list[Package]) -> list[Component]:
        by_name = {package.field("Package"): package for package in packages}
        found = []
        for wanted in self.wanted:
            name = wanted.name
            found.append(Component(by_name[name].field("source:Package"), by_name[name].field("source:Version"), wanted.licence,
                                   self.folder / "usr/share/doc" / (wanted.copyright_package or name) / "copyright"))
        for name, pin in sources.PINS.items():
            folder, version = sources.fetch(name)
            found.append(Component(name, version, pin.licence, folder / "debian/copyright", debian=pin.debian))
        compiler_version = run(f"{self.triplet}-gcc", "--version").split("(Debian ")[1].split(")")[0]  # for libgcc
        found.append(Component("gcc-12", compiler_version, GCC_LICENCE, Path("/usr/share/doc/gcc-12-base/copyright"), debian=12))
        return sorted({component.name: component for component in found}.values())  # minizip is a part of zlib

    def _unpack(self, packages: list[Package]) -> None:
        fresh_folder(self.folder)
        for package in packages:
            package.extract(self.folder)
        include = self.folder / "usr/include"
        shutil.copytree(include / self.triplet, include, dirs_exist_ok=True)
        for header in include.rglob("*.h"):
            header.touch()  # a package's files have old times, which would hide an update from ninja
        fresh_folder(self.folder / "lib")
        for name in " ".join(package.archives for package in self.wanted).split():
            renames = [f"--redefine-sym={symbol}={name}_{symbol}" for symbol in RENAMED_SYMBOLS.get(name, [])]
            renames += [f"--redefine-sym=__isoc23_{function}={older}" for function, older in C23_FUNCTIONS.items()]
            [archive] = (self.folder / "usr/lib").rglob(f"lib{name}.a")
            run(f"{self.triplet}-objcopy", *renames, archive, self.folder / "lib" / archive.name)

    def _build_isal(self) -> None:
        work, archive = self.folder / "isal", self.folder / "lib/libisal.a"
        shutil.copytree(sources.fetch("libisal")[0], work)
        run("make", "-f", "Makefile.unx", f"-j{os.cpu_count()}", f"host_cpu={self.processor}", f"CC={self.triplet}-gcc {C_FLAGS}",
            f"AR={self.triplet}-ar", "lib", "isa-l.h", cwd=work)
        shutil.copy(work / "bin/isa-l.a", archive)
        shutil.copy(work / "isa-l.h", self.folder / "usr/include")
        shutil.copytree(work / "include", self.folder / "usr/include/isa-l")
        fastest = {"amd64": "gf_2vect_dot_prod_avx512", "arm64": "gf_2vect_dot_prod_neon"}[self.architecture]
        if f" T {fastest}\n" not in run(f"{self.triplet}-nm", archive):  # its makefile leaves out what the assembler seems not to know
            raise DistError(f"ISA-L was built without {fastest}")

    def _build_mpack(self) -> None:
        """Debian's archive is not position-independent. Cairn uses only the core, which reads tokens."""
        source, compiled = sources.fetch("libmpack")[0] / "src", self.folder / "mpack.o"
        run(f"{self.triplet}-gcc", "-O2", *C_FLAGS.split(), "-c", source / "core.c", "-o", compiled)
        run(f"{self.triplet}-ar", "rcD", self.folder / "lib/libmpack.a", compiled)
        shutil.copy(source / "core.h", self.folder / "usr/include/mpack.h")

    def _build_curl(self) -> None:
        """Debian's archive needs Kerberos, LDAP, SSH and more. features/remote/http/system_ca.h finds the CA certificates at run time."""
        source, work, include = sources.fetch("curl")[0], self.folder / "curl", self.folder / "usr/include"
        on = ["HTTP_ONLY", "CURL_USE_OPENSSL", "USE_NGHTTP2", "CURL_DISABLE_COOKIES"]
        off = ["BUILD_SHARED_LIBS", "BUILD_CURL_EXE", "BUILD_TESTING", "BUILD_EXAMPLES", "BUILD_LIBCURL_DOCS", "BUILD_MISC_DOCS",
               "ENABLE_CURL_MANUAL", "CURL_USE_PKGCONFIG", "CURL_USE_LIBSSH2", "CURL_USE_LIBPSL", "USE_LIBIDN2", "CURL_ZLIB", "CURL_BROTLI",
               "CURL_ZSTD", "PICKY_COMPILER"]
        for_openssl = f"{self.folder}/lib/libz.a {self.folder}/lib/libzstd.a"  # without them, curl's probes of OpenSSL fail to link
        run("cmake", "-S", source, "-B", work, *self.cmake_options(), f"-DCMAKE_C_FLAGS={C_FLAGS}", *(f"-D{name}=ON" for name in on),
            *(f"-D{name}=OFF" for name in off), "-DCURL_CA_BUNDLE=none", "-DCURL_CA_PATH=none", f"-DCMAKE_INCLUDE_PATH={include}",
            f"-DCMAKE_LIBRARY_PATH={self.folder}/lib", "-DOPENSSL_USE_STATIC_LIBS=ON", f"-DCMAKE_C_STANDARD_LIBRARIES={for_openssl}",
            "-DCMAKE_TRY_COMPILE_PLATFORM_VARIABLES=CMAKE_C_STANDARD_LIBRARIES")
        run("ninja", "--quiet", "-C", work, "libcurl_static")
        shutil.copy(work / "lib/libcurl.a", self.folder / "lib")
        shutil.copytree(source / "include/curl", include / "curl")
