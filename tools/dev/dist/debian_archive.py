"""Fetches packages of any Debian release and architecture from the mirror that this machine uses.

apt runs with a state folder of its own, so it checks Debian's signatures as usual, needs no root and changes nothing on the machine.
"""
import os
import platform
import re
from dataclasses import dataclass
from pathlib import Path

from tools.dev.dist.steps import BUILD, ROOT, DistError, fresh_folder, run, say


@dataclass(frozen=True)
class Package:
    """A downloaded .deb."""
    path: Path

    def field(self, name: str) -> str:
        return run("dpkg-deb", "--show", f"--showformat=${{{name}}}", self.path)

    def extract(self, root: Path) -> None:
        run("bash", "-o", "pipefail", "-c", 'dpkg-deb --fsys-tarfile "$0" | tar -xp --keep-directory-symlink -C "$1"', self.path, root)


def host_release() -> str:
    system = platform.freedesktop_os_release()
    return system.get("DEBIAN_CODENAME", system.get("VERSION_CODENAME", ""))


def host_architecture() -> str:
    return run("dpkg", "--print-architecture").strip()


def source_entry(suite: str) -> str:
    """The machine's own entry for Debian, or for its security archive, rewritten for another suite."""
    suffix = "-security" if suite.endswith("-security") else ""
    try:
        entry = run(ROOT / "tools/dev/apt_source.sh", "/etc/apt", host_release() + suffix, suite)
    except DistError:
        if not suffix:
            raise
        say("warning: apt has no source for Debian's security archive, so fixes since the last point release are left out")
        return ""
    return re.sub(r"(?im)^Architectures:.*\n", "", entry)


class Archive:
    """Some suites for one architecture, or for "source". The lists of packages are updated when it is created."""

    def __init__(self, suites: list[str], architecture: str) -> None:
        self.folder = BUILD / "apt" / "_".join([*suites, architecture])
        for name in ("lists/partial", "archives/partial", "empty"):
            (self.folder / name).mkdir(parents=True, exist_ok=True)
        entries = "\n".join(source_entry(suite) for suite in suites)
        if architecture == "source":
            entries = entries.replace("Types: deb\n", "Types: deb-src\n")
            architecture = host_architecture()
        (self.folder / "debian.sources").write_text(entries)
        (self.folder / "status").touch()
        settings = {
            "Dir::State": self.folder, "Dir::State::status": self.folder / "status", "Dir::Cache": self.folder,
            "Dir::Cache::pkgcache": "pkgcache.bin", "Dir::Etc::sourcelist": self.folder / "debian.sources",
            "Dir::Etc::sourceparts": self.folder / "empty", "Dir::Etc::preferences": os.devnull,
            "Dir::Etc::preferencesparts": self.folder / "empty", "APT::Architecture": architecture, "APT::Architectures": architecture,
            "APT::Install-Recommends": "false", "Acquire::Languages": "none", "Acquire::GzipIndexes": "false", "Acquire::Retries": "3",
        }
        cleared = ("APT::Update", "APT::Default-Release", "APT::Architectures", "Acquire::IndexTargets::deb::DEP-11")
        lines = [f"#clear {name};\n" for name in cleared] + [f'{name} "{value}";\n' for name, value in settings.items()]
        (self.folder / "apt.conf").write_text("".join(lines))
        self._apt_get("update", "--error-on=any")

    def _apt_get(self, *arguments: str, cwd: Path = ROOT) -> str:
        return run("apt-get", "-c", self.folder / "apt.conf", "-qq", *arguments, cwd=cwd)

    def download(self, names: list[str]) -> list[Package]:
        """The current version of each package, without its dependencies. apt keeps a file whose checksum is right."""
        listed = self._apt_get("download", "--print-uris", *names, cwd=self.folder / "empty")
        files = sorted(line.split()[1] for line in listed.splitlines())
        if len(files) != len(set(names)):
            raise DistError(f"apt offers {files} for {names}")
        downloads = self.folder / "downloads"
        downloads.mkdir(exist_ok=True)
        self._apt_get("download", *names, cwd=downloads)
        return [Package(downloads / file) for file in files]

    def resolve(self, depends: str) -> list[str]:
        """The packages that an empty system needs in order to satisfy a Depends line."""
        return re.findall(r"(?m)^Inst (\S+)", self._apt_get("satisfy", "--simulate", depends))

    def download_source(self, name: str) -> Path:
        """Returns the .dsc file; the tarballs are beside it."""
        folder = fresh_folder(self.folder / "downloads" / name)
        self._apt_get("source", "--download-only", "--only-source", name, cwd=folder)
        return next(folder.glob("*.dsc"))
