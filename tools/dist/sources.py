"""The libraries that Debian has no suitable static archive of, and that are therefore built from Debian 12's source packages.

The upstream tarball is pinned by its checksum. Of Debian's revision only the oldest acceptable one is named: the mirrors drop a revision
when a security fix replaces it, and a new build should contain that fix. The SBOM records the revision that was used.
"""
import functools
from dataclasses import dataclass
from pathlib import Path

from debian_archive import Archive
from steps import BUILD, DistError, file_digest, fresh_folder, run

FOLDER = BUILD / "sources"
SUITES = ["bookworm", "bookworm-security"]


@dataclass(frozen=True)
class Pin:
    least_version: str
    upstream_sha256: str
    licence: str


PINS = {
    "h2o": Pin("2.2.5+dfsg2-7", "a46894bd85da6528d4ad90ce0443b48118718296175061a1a1156e9e3af60a0d", "MIT"),
    "libisal": Pin("2.30.0-5", "f363f1be3d657d5676cef5253ee2233e60116e2fa9c9de86881185bf81e0e4b8", "BSD-3-Clause"),
    "curl": Pin("7.88.1-10+deb12u15", "cdb38b72e36bc5d33d5b8810f8018ece1baa29a8f215b4495e495ded82bbf3c7", "curl"),
}


def version_of(description: Path) -> str:
    return description.stem.split("_")[1]


def check_pin(description: Path, pin: Pin) -> None:
    """`description` is a .dsc file with its tarballs beside it."""
    if [file_digest(path) for path in description.parent.glob("*.orig.tar.?z")] != [pin.upstream_sha256]:
        raise DistError(f"the upstream tarball of {description.name} is not the one that tools/dist/sources.py pins")
    try:
        run("dpkg", "--compare-versions", version_of(description), "ge", pin.least_version)
    except DistError:
        raise DistError(f"the mirror offers {description.name}, which is older than {pin.least_version}") from None


@functools.cache
def _archive() -> Archive:
    return Archive(SUITES, "source")


@functools.cache
def fetch(name: str) -> tuple[Path, str]:
    """Unpacks the source with Debian's patches into build/sources/NAME. Returns that folder and the version."""
    description = _archive().download_source(name)
    check_pin(description, PINS[name])
    folder, version = FOLDER / name, version_of(description)
    stamp = folder / "cairn-version"
    if not stamp.exists() or stamp.read_text() != version:
        fresh_folder(folder).rmdir()
        run("dpkg-source", "--no-copy", "--extract", description, folder)
        stamp.write_text(version)
    return folder, version
