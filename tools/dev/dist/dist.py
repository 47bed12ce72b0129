#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Makes Cairn's packages, and prints the path of each file. The Makefile installs what this needs; see docs/reference/install.md.

    tools/dev/dist/dist.py all [ARCHITECTURE...]      the self-contained program in every form, in build/dist (amd64 and arm64 by default)
    tools/dev/dist/dist.py program                    only that program, for this machine
    tools/dev/dist/dist.py deb                        build/release/cairn as a package for this Debian release, in build/deb
    tools/dev/dist/dist.py image                      build/release/cairn as an image, in build/image; its files stay in build/image/rootfs
    tools/dev/dist/dist.py cosi ARCHITECTURE FOLDER   the files in FOLDER as the image of the COSI driver, beside FOLDER
    tools/dev/dist/dist.py h2o                        only fetch the source of h2o, for tools/dev/cmake/h2o.cmake
    tools/dev/dist/dist.py raft                       only build libraft in build/libraft, for tools/dev/cmake/raft.cmake

CAIRN_REVISION is the revision of the .deb and .rpm, 1 by default.
"""
import os
import sys
import tempfile
from pathlib import Path

from tools.dev.dist import image_root, notices, oci, packages, program, raft, sources
from tools.dev.dist.libraries import PROCESSORS
from tools.dev.dist.steps import BUILD, ROOT, DistError, file_digest, fresh_folder, revision, say, version, write


def make_all(architectures: list[str], work: Path) -> list[Path]:
    """build/dist is replaced only when everything has been made."""
    libraries = {architecture: program.libraries_for(architecture) for architecture in architectures}
    out = fresh_folder(work / "out")
    roots = {architecture: work / architecture for architecture in architectures}
    for architecture, root in roots.items():
        built = program.build_self_contained(libraries[architecture])
        say(f"packing {architecture}")
        for pack in (packages.make_tarball, packages.make_deb, packages.make_rpm):
            pack(built, fresh_folder(work / "step"), out)
        notices.write_sbom(out / f"{built.file_stem}.cdx.json", architecture, built.components)
        image_root.make(built, fresh_folder(work / "step"), root)
    oci.pack("cairn", roots, work, out / f"cairn_{version()}_image.tar")
    write(out / "SHA256SUMS", "".join(f"{file_digest(path)}  {path.name}\n" for path in sorted(out.iterdir())))
    return sorted(out.replace(fresh_folder(BUILD / "dist")).iterdir())


def make_image(work: Path) -> Path:
    built = program.of_this_machine()
    out = fresh_folder(BUILD / "image")
    target = out / f"{built.file_stem}.tar"
    image_root.make(built, work, out / "rootfs")
    oci.pack("cairn", {built.architecture: out / "rootfs"}, work, target)
    return target


def make(arguments: list[str], work: Path) -> list[Path]:
    match arguments:
        case ["all", *architectures]:
            return make_all(architectures or list(PROCESSORS), work)
        case ["program"]:
            return [program.build_to_try()]
        case ["deb"]:
            return [packages.make_deb(program.of_this_machine(), work, fresh_folder(BUILD / "deb"))]
        case ["image"]:
            return [make_image(work)]
        case ["cosi", architecture, folder]:
            root = Path(folder).resolve()
            target = root.with_name(f"cairn-cosi_{version()}_{architecture}.tar")
            oci.pack("cairn-cosi", {architecture: root}, work, target)
            return [target]
        case ["h2o"]:
            return [sources.fetch("h2o")[0]]
        case ["raft"]:
            return [raft.install()]
    sys.exit(__doc__)


def main() -> None:
    os.umask(0o022)
    BUILD.mkdir(exist_ok=True)
    try:
        revision()  # refuses a bad one before the build
        with tempfile.TemporaryDirectory(dir=BUILD, prefix="packing-") as work:
            for path in make(sys.argv[1:], Path(work)):
                print(os.path.relpath(path, ROOT))
    except DistError as error:
        sys.exit(f"cairn: {error}")


if __name__ == "__main__":
    main()
