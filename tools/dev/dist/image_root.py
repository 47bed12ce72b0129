"""The file system of the container image: the program, its libraries, and the tools that health checks and the Helm chart call.

Debian's packages are unpacked, not installed. That needs no root, works for any architecture, and leaves out the package manager.
"""
import os
import shutil
from pathlib import Path

from tools.dev.dist.debian_archive import Archive, Package, host_architecture
from tools.dev.dist.packages import library_depends, recommends
from tools.dev.dist.program import Program
from tools.dev.dist.steps import ROOT, fresh_folder, run, write

TOOLS = ["bash", "busybox", "ca-certificates", "curl", "ncurses-base", "openssl"]
SCRIPTS = {"entrypoint": "cairn-entrypoint", "healthcheck": "cairn-healthcheck", "mc": "mc"}
# Where start files that were written for MinIO's images expect them.
LINKS = {"minio": "cairn-entrypoint", "docker-entrypoint.sh": "cairn-entrypoint", "mc": "mc"}
UNUSED = ["usr/share/bash-completion", "usr/share/info", "usr/share/lintian", "usr/share/locale", "usr/share/man", "usr/share/zsh"]


def _unpack_debian(program: Program, work: Path, root: Path) -> None:
    archive = Archive([program.release, f"{program.release}-security"], program.architecture)
    needed = archive.resolve(", ".join([library_depends(program, work), recommends(), *TOOLS]))
    # Of the dependencies only libraries matter: the others serve installation scripts. gcc-N-base has libgcc's copyright file.
    libraries = [name for name in needed if name.startswith(("lib", "zlib", "gcc-"))]
    packages = archive.download(["base-files", *TOOLS, *libraries])
    for package in packages:
        package.extract(root)
    _write_package_list(root, packages)


def _write_package_list(root: Path, packages: list[Package]) -> None:
    """Vulnerability scanners read it."""
    entries = [run("dpkg-deb", "--field", package.path) + "Status: install ok installed\n" for package in packages]
    write(root / "var/lib/dpkg/status", "\n".join(entries))


def _remove_unused(root: Path) -> None:
    for name in UNUSED:
        shutil.rmtree(root / name, ignore_errors=True)
    for folder, _, names in os.walk(root / "usr/share/doc"):
        for name in set(names) - {"copyright"}:
            Path(folder, name).unlink()


def _link_busybox(program: Program, root: Path) -> None:
    libraries = root / f"usr/lib/{program.processor}-linux-gnu"
    emulator = [] if program.architecture == host_architecture() else [f"qemu-{program.processor}"]
    applets = run(*emulator, next(libraries.glob("ld-linux-*")), "--library-path", libraries, root / "usr/bin/busybox", "--list")
    for name in applets.split():
        if not os.path.lexists(root / "usr/bin" / name):
            (root / "usr/bin" / name).symlink_to("busybox")


def _trust_certificates(root: Path) -> None:
    """Leaves what update-ca-certificates would, so that a derived image can run it to add a CA."""
    shipped, trusted = root / "usr/share/ca-certificates", root / "etc/ssl/certs"
    certificates = sorted(shipped.rglob("*.crt"))
    for path in certificates:
        (trusted / f"{path.stem}.pem").symlink_to(os.path.relpath(path, trusted))
    run("openssl", "rehash", trusted)
    write(trusted / "ca-certificates.crt", "".join(path.read_text().rstrip() + "\n" for path in certificates))
    write(root / "etc/ca-certificates.conf", "".join(f"{path.relative_to(shipped)}\n" for path in certificates))
    fresh_folder(root / "usr/local/share/ca-certificates")


def _add_cairn(program: Program, work: Path, root: Path) -> None:
    installed = work / "installed"
    program.install(installed, "/usr")
    documents = fresh_folder(root / "usr/share/doc/cairn")
    shutil.move(installed / "usr/bin/cairn", root / "usr/bin")
    for path in (installed / "usr/share/doc/cairn").iterdir():
        if path.name in ("LICENSE", "licenses", "sbom.cdx.json"):
            shutil.move(path, documents)
    for source, name in SCRIPTS.items():
        write(root / "usr/local/bin" / name, (ROOT / "deploy/image" / source).read_text(), 0o755)
    for name, script in LINKS.items():
        (root / "usr/bin" / name).symlink_to(f"../local/bin/{script}")
    # Volumes may belong to the user cairn, so its ids must not change.
    write(root / "etc/passwd", "root:x:0:0:root:/root:/bin/bash\ncairn:x:100:101:Cairn:/var/lib/cairn:/bin/false\n"
                               "nobody:x:65534:65534:nobody:/nonexistent:/bin/false\n")
    write(root / "etc/group", "root:x:0:\ncairn:x:101:\nnogroup:x:65534:\n")
    write(root / "etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")
    write(root / "etc/cairn/cairn.ini", (installed / "usr/share/cairn/cairn.ini").read_text())
    for name in ("data", "var/lib/cairn"):
        fresh_folder(root / name).chmod(0o1777)


def make(program: Program, work: Path, root: Path) -> None:
    for name in ("bin", "lib", "lib64", "sbin"):
        (root / "usr" / name).mkdir(parents=True)
        (root / name).symlink_to(f"usr/{name}")
    (root / "var").mkdir()
    (root / "run").mkdir()
    (root / "var/run").symlink_to("../run")
    _unpack_debian(program, work, root)
    _remove_unused(root)
    _link_busybox(program, root)
    _trust_certificates(root)
    _add_cairn(program, work, root)
