#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""`make dist` in a clone of the last commit, and each of its files used as docs/guides/install.md says. It needs Debian 12 on amd64.

    tests/packages/dist_test.py [--list | CASE...]

CAIRN_DIST_CHECKOUT=FOLDER takes a checkout in which `make dist` has already run.
"""
import contextlib
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path
from unittest import mock

from tests.harness import conda, past_program
from tests.harness.counter import Counter, NeedsPrivilege, choose, equal, true
from tests.harness.paths import binary
from tests.harness.tls_server import TlsServer
from tests.packages.dist_world import BUILD_SECONDS, ROOT, Dist, ServerOf, check_it_stores, check_objects, run, write_objects
from tests.packages.publishing import the_release_page_publishes
from tools.dev.dist import packages, sources
from tools.dev.dist.libraries import Component
from tools.dev.dist.program import Program

LAST_RELEASE = "9f40cb2a"
CONFFILE_RELEASE = "34b47c5"  # its package has cairn.ini as a conffile
RUNNERS = {"amd64": [], "arm64": ["qemu-aarch64", "-L", "/usr/aarch64-linux-gnu"]}
SYSTEM_DISKS = [f"/var/lib/cairn/d{number}" for number in range(1, 7)]


def checksums_cover_every_file(dist):
    checked = run("sha256sum", "--check", "SHA256SUMS", cwd=dist.folder)
    patterns = ["*_image.tar", "*.x86_64.rpm", "*.aarch64.rpm"]
    patterns += [f"*_{architecture}.{suffix}" for architecture in RUNNERS for suffix in ("tar.gz", "deb", "cdx.json")]
    equal(sorted(checked.splitlines()), sorted(f"{dist.file(pattern).name}: OK" for pattern in patterns))


def needs_only_glibc_2_34(dist):
    for architecture in RUNNERS:
        program = dist.unpacked(architecture) / "bin/cairn"
        elf = run("readelf", "--wide", "--dynamic", "--version-info", "--segments", program)
        equal(sorted(re.findall(r"\(NEEDED\).*\[(lib.+)\]", elf)), ["libc.so.6", "libm.so.6"])
        equal(max(map(int, re.findall(r"GLIBC_2\.(\d+)", elf))), 34, "the highest version of glibc")
        true(re.search(r"GNU_STACK.* RW ", elf) and "NOW PIE" in elf and "RUNPATH" not in elf, f"not hardened: {elf}")
        equal(re.findall(r" [TW] (\w+)", run("nm", "--dynamic", program)), [], "exported functions")
        true(bytes(dist.checkout) + b"/" not in program.read_bytes(), "the program contains the path of its build")


def sbom_and_licences_name_what_is_linked_in(dist):
    for architecture, runner in RUNNERS.items():
        prefix = dist.unpacked(architecture)
        components = json.loads(dist.file(f"*_{architecture}.cdx.json").read_text())["components"]
        listed = {component["name"]: component["version"] for component in components if component["purl"].startswith("pkg:deb/")}
        bundled = {component["name"].lstrip("@").replace("/", "-") for component in components if component["purl"].startswith("pkg:npm/")}
        equal(len({component["bom-ref"] for component in components}), len(components), "distinct components")
        true({"preact", "noble-hashes", "uplot"} <= bundled, bundled)
        printed = run(*runner, prefix / "bin/cairn", "version", "--verbose").split("Linked in:\n")[1].split("\n\n")[0]
        equal(dict(line.split() for line in printed.splitlines()), listed)
        true({"h2o", "libisal", "rocksdb", "openssl", "libxml2", "raft", "curl"} <= set(listed), listed)
        equal({component["name"] for component in components if component["purl"].endswith("debian-12")}, {"gcc-12", "h2o"})
        true(listed["openssl"].startswith("3.5.") and listed["curl"].startswith("8.") and listed["rocksdb"].startswith("9."), listed)
        true(f"OpenSSL {listed['openssl'].split('-')[0]} ".encode() in (prefix / "bin/cairn").read_bytes(), "another OpenSSL is linked in")
        for name in [*(f"{name}.txt" for name in [*listed, *bundled]), "common-licenses/Apache-2.0", "common-licenses/LGPL-3"]:
            true("copyright" in (prefix / "share/doc/cairn/licenses" / name).read_text().lower(), name)


def check_stand_ins(dist, architecture, runner):
    first, second = (run(*runner, dist.checkout / f"build/dist-work/{architecture}/program/stand_ins_probe").splitlines() for _ in range(2))
    caught = "caught: Invalid argument: Error parsing write_buffer_size:stoull"
    equal(first[:3], [caught, caught, "composed e9, folded 436, letter 1"])
    true(first[3] != second[3], "arc4random repeats itself")


def exceptions_pass_through_the_stand_ins(dist):
    for architecture, runner in RUNNERS.items():
        check_stand_ins(dist, architecture, runner)


def runs_on_the_glibc_of_rhel_9(dist):
    libraries = Path(conda.programs("sysroot_linux-64=2.34")).parent / "x86_64-conda-linux-gnu/sysroot/lib64"
    loader = [libraries / "ld-linux-x86-64.so.2", "--library-path", libraries]
    true(re.search(r"glibc +2\.34\n", run(*loader, dist.program, "version", "--verbose")), "another glibc was loaded")
    check_stand_ins(dist, "amd64", loader)
    check_it_stores([*loader, dist.program])


def check_exchange(programs):
    """Two of the six disks are gone by then, so the reader also decodes the writer's parity."""
    for writer, reader in (programs, reversed(programs)):
        with ServerOf(writer) as server:
            write_objects(server, "shared")
            equal(server.restart(), 0, "exit status")
            write_objects(server, "later")
            equal(server.stop(), 0, "exit status")
            for disk in server.disks[-2:]:
                shutil.rmtree(disk)
            true(list(Path(server.base).rglob("*.sst")), "RocksDB has written no table")
            server.program = reader
            check_objects(server.start(), "shared")
            check_objects(server, "later")


def architectures_read_each_others_data(dist):
    check_exchange([[*runner, dist.unpacked(architecture) / "bin/cairn"] for architecture, runner in RUNNERS.items()])


def source_build_and_package_read_each_others_data(dist):
    """The source build has Debian 12's RocksDB 7.8, and the package has 9."""
    check_exchange([[binary()], [dist.program]])


def check_package_serves(system):
    equal(system.sh("stat -c '%U:%G %a' /etc/cairn /etc/cairn/cairn.ini /var/lib/cairn").splitlines(),
          ["root:cairn 750", "root:cairn 640", "cairn:cairn 700"])
    check_it_stores([*system.enter("cairn"), "/usr/bin/cairn"], disks=[], args=["--config", "/etc/cairn/cairn.ini", *SYSTEM_DISKS])


def check_deb(dist, release):
    with dist.debian(release) as system:
        system.install(dist.file("*_amd64.deb"))
        check_package_serves(system)
        equal(system.sh("cairn version --verbose").count("not installed"), 7, "six libraries and the CA certificates")
        system.sh("dpkg --remove cairn; test ! -e /usr/bin/cairn; test -e /etc/cairn/cairn.ini")
        true("warning" not in system.sh("dpkg --purge cairn 2>&1"), "dpkg warns")
        system.sh(f"test ! -e /etc/cairn; test -d {SYSTEM_DISKS[0]}; getent passwd cairn")
        system.install(dist.file("*_amd64.deb"), "--install-recommends")
        details = system.sh("cairn version --verbose")
        true("not installed" not in details, details)
        true("warning" not in system.sh("dpkg --install /cairn.deb 2>&1"), "dpkg warns")
        equal(system.sh("dpkg --audit; dpkg --verify cairn"), "")


def deb_on_debian_12(dist):
    check_deb(dist, "bookworm")


def deb_on_debian_13(dist):
    check_deb(dist, "trixie")


def released_deb(commit, script, *arguments):
    released = Path(past_program.program_of(commit)).parents[2]
    packer = released / "tools" / "dist" / "program.py"  # it expects libraft's licence in a package that Debian 12 lacks
    if packer.exists():
        packer.write_text(packer.read_text().replace("/usr/share/doc/libraft-dev", str(sources.fetch("raft")[0] / "debian")))
    return released / run(released / "tools" / script, *arguments, cwd=released).strip()


def last_released_deb():
    return released_deb(LAST_RELEASE, "dist/dist.py", "deb")


def check_upgrade(dist, old_deb):
    with dist.debian("bookworm") as system:
        system.install(old_deb)
        edited = system.sh("echo '# edited' >>/etc/cairn/cairn.ini; cat /etc/cairn/cairn.ini")
        with ServerOf([*system.enter("cairn"), "/usr/bin/cairn"], disks=[], args=SYSTEM_DISKS) as server:
            write_objects(server, "old")
            system.install(dist.file("*_amd64.deb"))
            equal(server.restart(), 0, "exit status")
            check_objects(server, "old")
        true((system.root / "usr/bin/cairn").read_bytes() == dist.program.read_bytes(), "the program was not replaced")
        equal(system.sh("cat /etc/cairn/*"), edited)
        system.install(old_deb)
        equal(system.sh("cat /etc/cairn/*"), edited, "after going back")


def upgrade_keeps_an_edited_configuration(dist):
    check_upgrade(dist, released_deb(CONFFILE_RELEASE, "package_deb.sh"))


def upgrade_from_the_last_release(dist):
    check_upgrade(dist, last_released_deb())


def run_on_machines(dist, case, first_deb, releases):
    new_deb = dist.file("*_amd64.deb")
    with contextlib.ExitStack() as stack:
        systems = [stack.enter_context(dist.debian(release)) for release in releases]
        for system in systems:
            system.sh("apt-get install -y --no-install-recommends systemd dbus")
            system.install(first_deb)
            system.install(new_deb, "--no-install-recommends --download-only")  # the test machines cannot reach Debian's archive
            shutil.copy(first_deb, system.root / "old.deb")
            shutil.copy(new_deb, system.root / "new.deb")
        print(run_suite("tests/packages/installed_machines.py", case, *(system.root for system in systems)))


def three_machines_form_a_cluster(dist):
    run_on_machines(dist, "three_machines_form_a_cluster", dist.file("*_amd64.deb"), ["bookworm", "trixie", "trixie"])


def a_cluster_upgrades_under_load(dist):
    run_on_machines(dist, "a_cluster_upgrades_under_load", last_released_deb(), ["bookworm"] * 3)


def a_server_upgrades_under_load(dist):
    run_on_machines(dist, "a_server_upgrades_under_load", last_released_deb(), ["bookworm"])


def cluster_rolls_back_before_the_level_rises(dist):
    """The last release has an older RocksDB and OpenSSL."""
    run_suite("tests/upgrade/versions.py", "a_cluster_rolls_back", CAIRN_BINARY=dist.program)


def a_rebuild_upgrades(dist):
    """The same program is packed with the next revision. Neither apt nor rpm is told to reinstall."""
    version, revision = run("dpkg-deb", "--field", dist.file("*_amd64.deb"), "Version").split("-")
    following = str(int(revision) + 1)
    library = Component("mock", "1", "MIT", ROOT / "LICENSE")  # marks the program as self-contained
    built = Program(dist.checkout / "build/dist-work/amd64/program", "amd64", "bookworm", [library])
    with dist.debian("trixie") as system, mock.patch.dict(os.environ, CAIRN_REVISION=following):
        system.install(dist.file("*_amd64.deb"))
        deb = packages.make_deb(built, dist.scratch / "rebuilt-deb", system.root)
        true("1 upgraded" in system.sh(f"apt-get install -y --no-install-recommends /{deb.name}"), "apt did not upgrade")
        equal(system.sh("dpkg-query -W cairn").split(), ["cairn", f"{version}-{following}"])
        rpm = ["rpm", "--root", system.root, "--dbpath", "/var/lib/rpm"]
        for package in (dist.file("*.x86_64.rpm"), packages.make_rpm(built, dist.scratch / "rebuilt-rpm", dist.scratch)):
            run(*rpm, "--upgrade", "--nodeps", package)
        equal(run(*rpm, "--query", "cairn"), f"cairn-{version}-{following}.x86_64\n")


def rpm_installs_and_goes(dist):
    """rpm and the scripts are real, but the system is Debian, so the dependencies are not resolved."""
    package = dist.file("*.x86_64.rpm")
    with dist.debian("trixie") as system:
        system.sh("apt-get install -y passwd")
        rpm = ["rpm", "--root", system.root, "--dbpath", "/var/lib/rpm"]
        run(*rpm, "--install", "--nodeps", package)
        true("glibc >= 2.34" in run(*rpm, "--query", "--requires", "cairn"), "the package does not ask for glibc")
        edited = system.sh("echo '# edited' >>/etc/cairn/cairn.ini; cat /etc/cairn/cairn.ini")
        run(*rpm, "--reinstall", "--nodeps", package)
        check_package_serves(system)
        run(*rpm, "--erase", "cairn")
        equal(system.sh("find /usr -name '*cairn*'; cat /etc/cairn/*"), edited)


def finds_the_certificates_of_each_distribution(dist):
    """The places of RHEL and SUSE are imitated in a Debian system, which gets the program from the tarball."""
    with dist.debian("trixie") as system, TlsServer() as server, TlsServer() as stranger:
        run("tar", "-xf", dist.file("*_amd64.tar.gz"), "--strip-components=1", "--no-overwrite-dir", "-C", system.root / "usr/local")
        shutil.copy(stranger.cert, system.root / "stranger.pem")
        status = f"CAIRN_ACCESS_KEY={server.access} CAIRN_SECRET_KEY={server.secret} cairn status {' '.join(server.admin_words()[:2])}"
        for name in ("etc/ssl/certs/ca-certificates.crt", "etc/ssl/ca-bundle.pem", "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"):
            bundle = system.root / name
            bundle.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(stranger.cert, bundle)
            system.sh(status, status=1)
            shutil.copy(server.cert, bundle)
            system.sh(status)
        system.sh(f"{status} --ca /stranger.pem")  # the system's authorities count beside it


def image_has_both_architectures(dist):
    with tarfile.open(dist.file("*_image.tar")) as image:
        def blob(descriptor):
            body = image.extractfile("blobs/" + descriptor["digest"].replace(":", "/")).read()
            equal((f"sha256:{hashlib.sha256(body).hexdigest()}", len(body)), (descriptor["digest"], descriptor["size"]))
            return body
        manifests = json.loads(blob(json.load(image.extractfile("index.json"))["manifests"][0]))["manifests"]
        equal([entry["platform"]["architecture"] for entry in manifests], list(RUNNERS))
        arm = json.loads(blob(manifests[1]))
        equal(json.loads(blob(arm["config"]))["architecture"], "arm64")
        with tempfile.TemporaryDirectory() as root:
            subprocess.run(["tar", "-xz", "-C", root], input=blob(arm["layers"][0]), check=True)
            details = run("qemu-aarch64", "-L", root, f"{root}/usr/bin/cairn", "version", "--verbose")
    true("not installed" not in details, details)


def run_suite(script, *cases, **variables):
    output = run(sys.executable, ROOT / script, *cases, env={**os.environ, **variables}, timeout=BUILD_SECONDS)
    if not_run := re.search(r"^NOT-RUN (.*)", output, re.M):
        raise NeedsPrivilege(not_run[1])
    true(re.search(r" [1-9]\d* passed, 0 failed, 0 skipped", output), output[-2000:])
    return output


def image_passes_its_suite(dist):
    run_suite("tests/packages/image_test.py", CAIRN_IMAGE=dist.file("*_image.tar"))


def program_passes_the_s3_suite(dist):
    run_suite("tests/s3/run_s3.py", CAIRN_BINARY=dist.program)


def program_reaches_brokers_and_a_directory(dist):
    """With TLS, for which their libraries bring a second OpenSSL into the process."""
    run_suite("tests/events/run_brokers.py", "nats_alone", "mqtt_alone", "redis_alone", "postgresql_alone", "amqp_alone",
              CAIRN_BINARY=dist.program)
    run_suite("tests/iam/federation.py", "people_of_a_directory_log_in", CAIRN_BINARY=dist.program)


CASES = (checksums_cover_every_file, needs_only_glibc_2_34, sbom_and_licences_name_what_is_linked_in, exceptions_pass_through_the_stand_ins,
         runs_on_the_glibc_of_rhel_9, architectures_read_each_others_data, source_build_and_package_read_each_others_data,
         deb_on_debian_12, deb_on_debian_13, the_release_page_publishes,
         upgrade_keeps_an_edited_configuration, upgrade_from_the_last_release, cluster_rolls_back_before_the_level_rises,
         three_machines_form_a_cluster, a_cluster_upgrades_under_load, a_server_upgrades_under_load,
         a_rebuild_upgrades, rpm_installs_and_goes, finds_the_certificates_of_each_distribution,
         image_has_both_architectures, image_passes_its_suite, program_passes_the_s3_suite, program_reaches_brokers_and_a_directory)


def main():
    counter, cases = Counter("dist"), {case.__name__: case for case in CASES}
    chosen = choose(cases, sys.argv[1:])
    with tempfile.TemporaryDirectory() as scratch:
        dist = Dist(Path(scratch))
        if counter.case("make dist", dist.build):
            for name in chosen:
                counter.case(name, cases[name], dist)
    counter.finish()


if __name__ == "__main__":
    main()
