"""The libraries that are built from Debian's source packages: libraft, and those that Debian has no suitable static archive of.

The upstream tarball is pinned by its checksum. Of Debian's revision only the oldest acceptable one is named: the mirrors drop a revision
when a security fix replaces it, and a new build should contain that fix. The SBOM records the revision that was used.
"""
import functools
from dataclasses import dataclass
from pathlib import Path

from tools.dev.dist.debian_archive import Archive
from tools.dev.dist.steps import BUILD, DistError, file_digest, fresh_folder, run

FOLDER = BUILD / "sources"
SUITES = {12: ["bookworm", "bookworm-security"], 13: ["trixie", "trixie-security"]}
DEBIAN = 13  # the release that the libraries come from


@dataclass(frozen=True)
class Pin:
    least_version: str
    upstream_sha256: str
    licence: str
    debian: int = DEBIAN


PINS = {
    "h2o": Pin("2.2.5+dfsg2-7", "a46894bd85da6528d4ad90ce0443b48118718296175061a1a1156e9e3af60a0d", "MIT", debian=12),  # 13 lacks it
    "libisal": Pin("2.31.1-1.1", "e1d5573a4019738243b568ab1e1422e6ab7557c5cae33cc8686944d327ad6bb4", "BSD-3-Clause"),
    "libmpack": Pin("1.0.5-4", "4ce91395d81ccea97d3ad4cb962f8540d166e59d3e2ddce8a22979b49f108956", "MIT"),
    "curl": Pin("8.14.1-2+deb13u7", "6766ada7101d292b42b8b15681120acd68effa4a9660935853cf6d61f0d984d4", "curl"),
    "raft": Pin("0.22.1-1", "7e45b6f24f3671c9bfd5b146814493f87cb2e560712bd469c1f5969a4b94291a",
                "LGPL-3.0-only WITH LGPL-3.0-linking-exception"),
}


def version_of(description: Path) -> str:
    return description.stem.split("_")[1]


def check_pin(description: Path, pin: Pin) -> None:
    """`description` is a .dsc file with its tarballs beside it."""
    if [file_digest(path) for path in description.parent.glob("*.orig.tar.?z")] != [pin.upstream_sha256]:
        raise DistError(f"the upstream tarball of {description.name} is not the one that tools/dev/dist/sources.py pins")
    try:
        run("dpkg", "--compare-versions", version_of(description), "ge", pin.least_version)
    except DistError:
        raise DistError(f"the mirror offers {description.name}, which is older than {pin.least_version}") from None


@functools.cache
def _archive(debian: int) -> Archive:
    return Archive(SUITES[debian], "source")


@functools.cache
def fetch(name: str) -> tuple[Path, str]:
    """Unpacks the source with Debian's patches into build/sources/NAME. Returns that folder and the version."""
    description = _archive(PINS[name].debian).download_source(name)
    check_pin(description, PINS[name])
    folder, version = FOLDER / name, version_of(description)
    stamp = folder / "cairn-version"
    if not stamp.exists() or stamp.read_text() != version:
        fresh_folder(folder).rmdir()
        run("dpkg-source", "--no-copy", "--extract", description, folder)
        stamp.write_text(version)
    return folder, version
