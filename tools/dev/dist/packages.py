"""Packs a program as a tarball, a .deb or an .rpm. `work` is an empty folder, and the result goes into `out`."""
import gzip
import shutil
from pathlib import Path

from tools.dev.dist.program import GLIBC_FLOOR, Program
from tools.dev.dist.steps import ROOT, file_digest, fresh_folder, make_tar, revision, run, source_epoch, version, write

DEBIAN = ROOT / "deploy/debian"
SCRIPTS = ("postinst", "prerm", "postrm")


def make_tarball(program: Program, work: Path, out: Path) -> Path:
    """Its one top folder is to be unpacked as /usr/local, which the units name."""
    program.install(work, "/usr/local")
    (work / "usr/local").rename(work / program.file_stem)
    target = out / f"{program.file_stem}.tar.gz"
    make_tar(target, work, program.file_stem)
    return target


def _install_for_package(program: Program, root: Path) -> None:
    program.install(root, "/usr")
    (root / "etc/cairn").mkdir(parents=True)
    for page in list(root.glob("usr/share/man/*/*")):
        packed = page.with_name(f"{page.name}.gz")
        if page.is_symlink():
            packed.symlink_to(f"{page.readlink()}.gz")
        else:
            packed.write_bytes(gzip.compress(page.read_bytes(), mtime=0))
        page.unlink()


def _fill(template: Path, values: dict[str, str]) -> str:
    text = template.read_text()
    for name, value in values.items():
        text = text.replace(f"@{name}@", value)
    return text


def library_depends(program: Program, work: Path) -> str:
    """The packages of the shared libraries that the program needs, as a Depends line."""
    if program.components:
        return f"libc6 (>= {GLIBC_FLOOR})"
    write(work / "debian/control", "Source: cairn\n\nPackage: cairn\nArchitecture: any\n")  # dpkg-shlibdeps insists on one
    return run("dpkg-shlibdeps", "-O", program.build_folder / "cairn", cwd=work).strip().removeprefix("shlibs:Depends=")


def recommends() -> str:
    """The packages of what the program looks for at run time."""
    return (DEBIAN / "control.in").read_text().split("\nRecommends: ")[1].splitlines()[0]


def make_deb(program: Program, work: Path, out: Path) -> Path:
    root = fresh_folder(work / "tree")
    _install_for_package(program, root)
    shutil.copyfile(DEBIAN / "copyright", root / "usr/share/doc/cairn/copyright")
    files = sorted(path for path in root.rglob("*") if path.is_file() and not path.is_symlink())
    write(root / "DEBIAN/md5sums", "".join(f"{file_digest(path, 'md5')}  {path.relative_to(root)}\n" for path in files))
    write(root / "DEBIAN/control", _fill(DEBIAN / "control.in", {
        "VERSION": version(), "REVISION": revision(), "ARCHITECTURE": program.architecture, "DEPENDS": library_depends(program, work),
        "SIZE": str(sum(path.stat().st_size // 1024 + 1 for path in files))}))
    for name in SCRIPTS:
        write(root / "DEBIAN" / name, (DEBIAN / name).read_text(), 0o755)
    target = out / f"cairn_{version()}-{revision()}_{program.architecture}.deb"
    run("env", f"SOURCE_DATE_EPOCH={source_epoch()}", "dpkg-deb", "--root-owner-group", "-Zxz", "-z1", "--build", root, target)
    return target


def make_rpm(program: Program, work: Path, out: Path) -> Path:
    root = fresh_folder(work / "tree")
    _install_for_package(program, root)
    shutil.rmtree(root / "usr/share/zsh/vendor-completions")  # Debian's folder
    scripts = {name.upper(): (DEBIAN / name).read_text().replace("%", "%%") for name in SCRIPTS}
    write(work / "cairn.spec", _fill(ROOT / "deploy/rpm/cairn.spec.in", {
        "VERSION": version(), "REVISION": revision(), "GLIBC": GLIBC_FLOOR, **scripts}))
    run("env", f"SOURCE_DATE_EPOCH={source_epoch()}", "rpmbuild", "-bb", "--target", f"{program.processor}-linux", "--buildroot", root,
        "--define", f"_topdir {work}", "--dbpath", work / "database", work / "cairn.spec")
    built = next(work.glob("RPMS/*/*.rpm"))
    return Path(shutil.move(built, out / built.name))
